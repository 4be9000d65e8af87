/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jsonpath_select.c: evaluates a query.
 *
 * The RFC applies each segment to a whole node list. Passing each selected node through the
 * remaining segments at once gives the same order without any list, and lets an existence test stop
 * at its first node.
 */
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/json.h"
#include "engine/text/regex.h"
#include "index/document/jsonpath/jsonpath_tree.h"

enum { CHECK_INTERVAL = 1 << 14, BYTES_A_STEP = 16, CACHED_REGEXES = 8 };
enum { MATCH_STEPS = 32, COMPILE_STEPS = 1024 }; /* about what those cost */

struct cached_regex {
    doc_ref pattern;     /* in the query or the document */
    unsigned flags;
    struct regex *regex; /* NULL: the pattern is not an I-Regexp */
};

struct evaluation {
    const struct jsonpath_visitor *visitor;
    doc_ref root;
    uint64_t steps, next_check;
    unsigned depth, compiled;
    struct cached_regex regexes[CACHED_REGEXES];
};

/* Where the nodes of a query go: to the visitor, or for a query in a filter, into this summary. */
struct sink {
    struct evaluation *e;
    uint64_t enough; /* 0: the visitor; else the query ends with SDB_END at this count */
    uint64_t count;
    doc_ref first;
};

/* A value in a filter. `ref` is NULL for the RFC's Nothing, and may point to `room`. */
struct operand {
    doc_ref ref;
    uint8_t room[9];
};

static sdb_status spend(struct evaluation *e, uint64_t steps)
{
    e->steps += steps;
    if (e->steps < e->next_check) return SDB_OK;
    if (e->steps > JSONPATH_STEPS_MAX)
        return FAIL(SDB_LIMIT, "the JSONPath query needs more than %d steps", JSONPATH_STEPS_MAX);
    e->next_check = e->steps + CHECK_INTERVAL;
    return e->visitor->check ? e->visitor->check(e->visitor->context) : SDB_OK;
}

static sdb_status count_children(struct evaluation *e, doc_ref v, size_t *out)
{
    *out = sdb__doc_count(v);
    return spend(e, *out + 1);
}

/* Finds the first field of a name. *out is NULL if there is none. */
static sdb_status find_field(struct evaluation *e, doc_ref object, sdb_slice name, doc_ref *out)
{
    struct doc_iter it = doc_iterate(doc_is_object(object) ? object : NULL);
    uint64_t steps = 1;

    for (*out = NULL; !*out && doc_next(&it); steps++)
        if (slice_equals(it.name, name)) *out = it.value;
    return spend(e, steps + name.size / BYTES_A_STEP);
}

/* ---- comparisons -------------------------------------------------------------------------- */

static sdb_status are_equal(struct evaluation *e, doc_ref a, doc_ref b, bool *out)
{
    struct doc_iter other = doc_iterate(b);
    size_t a_count, b_count;

    if (!doc_is_container(a) || doc_type(a) != doc_type(b)) {
        *out = a && b ? sdb__doc_compare(a, b) == 0 : a == b;
        return spend(e, doc_is_string(a) ? 1 + doc_size(a) / BYTES_A_STEP : 1);
    }
    TRY(count_children(e, a, &a_count));
    TRY(count_children(e, b, &b_count));
    *out = a_count == b_count;
    for (struct doc_iter it = doc_iterate(a); *out && doc_next(&it) && doc_next(&other);) {
        doc_ref partner = other.value;

        if (it.has_names && !slice_equals(it.name, other.name) && !MUTANT(jsonpath_ordered_fields))
            TRY(find_field(e, b, it.name, &partner));
        TRY(are_equal(e, it.value, partner, out));
    }
    return SDB_OK;
}

static bool is_less(doc_ref a, doc_ref b)
{
    return ((doc_is_number(a) && doc_is_number(b)) || (doc_is_string(a) && doc_is_string(b))) &&
           sdb__doc_compare(a, b) < 0;
}

static sdb_status compare(struct evaluation *e, enum term_kind kind, doc_ref a, doc_ref b,
                          bool *out)
{
    bool is_equal = false;

    TRY(are_equal(e, a, b, &is_equal));
    switch (kind) {
    case PATH_EQ: *out = is_equal; break;
    case PATH_NE: *out = !is_equal; break;
    case PATH_LT:
    case PATH_LE: *out = is_less(a, b) || (kind == PATH_LE && is_equal); break;
    default: *out = is_less(b, a) || (kind == PATH_GE && is_equal);
    }
    return SDB_OK;
}

/* ---- regular expressions ------------------------------------------------------------------ */

static sdb_status compile(struct evaluation *e, doc_ref pattern, unsigned flags,
                          struct cached_regex *slot)
{
    struct doc_builder b = {.allocator = e->visitor->allocator};
    sdb_status status;
    bool is_valid;

    sdb__regex_free(slot->regex);
    *slot = (struct cached_regex){pattern, flags, NULL};
    TRY(spend(e, COMPILE_STEPS + doc_size(pattern)));
    is_valid = sdb__jsonpath_translate_regex(&b, doc_payload(pattern));
    status = b.status;
    if (status == SDB_OK && is_valid)
        status = sdb__regex_new(b.allocator, doc_builder_bytes(&b), flags, &slot->regex);
    doc_builder_done(&b);
    return status;
}

static sdb_status match(struct evaluation *e, doc_ref subject, doc_ref pattern, unsigned flags,
                        bool *out)
{
    struct cached_regex *slot = e->regexes, *end = slot + CACHED_REGEXES;

    *out = false;
    if (!doc_is_string(subject) || !doc_is_string(pattern)) return SDB_OK;
    while (slot < end && (slot->pattern != pattern || slot->flags != flags)) slot++;
    if (slot == end) {
        slot = &e->regexes[e->compiled++ % CACHED_REGEXES];
        TRY(compile(e, pattern, flags, slot));
    }
    if (!slot->regex) return SDB_OK;
    TRY(spend(e, MATCH_STEPS + doc_size(subject) / BYTES_A_STEP));
    e->next_check = 0; /* a match may take far longer than its steps say */
    return sdb__regex_match(slot->regex, doc_payload(subject), 0,
                            (struct cancel_check){e->visitor->check, e->visitor->context}, out);
}

/* ---- filters ------------------------------------------------------------------------------ */

static sdb_status apply(struct sink *sink, const struct path_segment *segment,
                        const struct jsonpath_node *node);

static sdb_status summarize(struct evaluation *e, const struct path_term *term, doc_ref current,
                            uint64_t enough, struct sink *out)
{
    const struct jsonpath_node start = {.value = term->is_relative ? current : e->root};
    sdb_status status;

    *out = (struct sink){.e = e, .enough = enough};
    status = apply(out, term->query, &start);
    return status == SDB_END ? SDB_OK : status;
}

static void set_number(struct operand *out, uint64_t n)
{
    out->room[0] = TAG_LONG;
    put_u64(out->room + 1, n);
    out->ref = out->room;
}

static sdb_status measure(struct evaluation *e, struct operand *v)
{
    size_t length = 0;

    if (doc_is_string(v->ref)) {
        const sdb_slice text = doc_payload(v->ref);

        TRY(spend(e, text.size / BYTES_A_STEP));
        for (size_t i = 0; i < text.size; i++)
            length += (((const uint8_t *)text.data)[i] >> 6) != 2;
    } else if (doc_is_container(v->ref)) {
        TRY(count_children(e, v->ref, &length));
    } else {
        v->ref = NULL;
        return SDB_OK;
    }
    set_number(v, length);
    return SDB_OK;
}

static sdb_status value_of(struct evaluation *e, const struct path_term *term, doc_ref current,
                           struct operand *out)
{
    struct sink nodes;

    out->ref = term->literal;
    if (term->kind == PATH_LITERAL) return SDB_OK;
    if (term->kind == PATH_LENGTH) {
        TRY(value_of(e, term->operands, current, out));
        return measure(e, out);
    }
    TRY(summarize(e, term->kind == PATH_QUERY ? term : term->operands, current,
                  term->kind == PATH_COUNT ? UINT64_MAX : 2, &nodes));
    if (term->kind == PATH_COUNT)
        set_number(out, nodes.count);
    else
        out->ref = nodes.count == 1 ? nodes.first : NULL;
    return SDB_OK;
}

static sdb_status test_values(struct evaluation *e, const struct path_term *term, doc_ref current,
                              bool *out)
{
    struct operand a, b;

    TRY(value_of(e, term->operands, current, &a));
    TRY(value_of(e, term->operands->next, current, &b));
    if (term->kind >= PATH_EQ) return compare(e, term->kind, a.ref, b.ref, out);
    return match(e, a.ref, b.ref, term->kind == PATH_MATCH ? REGEX_WHOLE : 0, out);
}

static sdb_status test(struct evaluation *e, const struct path_term *term, doc_ref current,
                       bool *out)
{
    struct sink nodes;

    TRY(spend(e, 1));
    switch (term->kind) {
    case PATH_QUERY:
        TRY(summarize(e, term, current, 1, &nodes));
        *out = nodes.count != 0;
        return SDB_OK;
    case PATH_NOT:
        TRY(test(e, term->operands, current, out));
        *out = !*out;
        return SDB_OK;
    case PATH_AND:
    case PATH_OR:
        for (const struct path_term *operand = term->operands; operand; operand = operand->next) {
            TRY(test(e, operand, current, out));
            if (*out == (term->kind == PATH_OR)) break;
        }
        return SDB_OK;
    default: return test_values(e, term, current, out);
    }
}

/* ---- selectors ---------------------------------------------------------------------------- */

/* Applies `segment` to the children that pass `filter`, or to all if that is NULL. */
static sdb_status apply_to_children(struct sink *sink, const struct path_segment *segment,
                                    const struct jsonpath_node *node,
                                    const struct path_term *filter)
{
    struct jsonpath_node child = {.parent = node};

    for (struct doc_iter it = doc_iterate(node->value); doc_next(&it); child.index++) {
        bool passes = true;

        child.value = it.value;
        child.name = it.name;
        if (filter) TRY(test(sink->e, filter, it.value, &passes));
        if (passes) TRY(apply(sink, segment, &child));
    }
    return SDB_OK;
}

/* A negative index counts from the end. The result is clamped to [low, low + count]. */
static int64_t slice_bound(int64_t index, int64_t count, int64_t low)
{
    if (index < 0) index += count;
    return index < low ? low : index > low + count ? low + count : index;
}

static sdb_status select_slice(struct sink *sink, const struct path_selector *s,
                               const struct path_segment *rest, const struct jsonpath_node *node,
                               size_t count)
{
    const int64_t n = (int64_t)count, low = s->step < 0 ? -1 : 0;
    const int64_t end = s->has_end ? slice_bound(s->end, n, low) : low ? -1 : n;
    int64_t i = s->has_start ? slice_bound(s->start, n, low) : low ? n - 1 : 0;
    doc_ref *elements = sdb__mem_zalloc(sink->e->visitor->allocator, count, sizeof *elements);
    struct doc_iter it = doc_iterate(node->value);
    sdb_status status = SDB_OK;

    if (!elements) return SDB_NOMEM;
    for (size_t k = 0; k < count && doc_next(&it); k++) elements[k] = it.value;
    for (; status == SDB_OK && (low ? i > end : i < end); i += s->step)
        status = apply(sink, rest, &(struct jsonpath_node){node, elements[i], {0}, (size_t)i});
    sdb__mem_free(sink->e->visitor->allocator, (void *)elements);
    return status;
}

static sdb_status select_children(struct sink *sink, const struct path_selector *s,
                                  const struct path_segment *rest, const struct jsonpath_node *node)
{
    struct jsonpath_node child = {.parent = node, .name = s->name};
    size_t count = 0;

    if (s->kind == SELECT_ALL || s->kind == SELECT_FILTER)
        return apply_to_children(sink, rest, node, s->filter);
    if (s->kind == SELECT_NAME) {
        TRY(find_field(sink->e, node->value, s->name, &child.value));
    } else if (doc_is_array(node->value)) {
        if (s->kind == SELECT_SLICE || s->start < 0)
            TRY(count_children(sink->e, node->value, &count));
        if (s->kind == SELECT_SLICE)
            return s->step ? select_slice(sink, s, rest, node, count) : SDB_OK;
        child.index = (size_t)(s->start + (int64_t)count);
        if (child.index >= doc_size(node->value)) return SDB_OK;
        TRY(spend(sink->e, child.index));
        child.value = sdb__doc_element(node->value, child.index);
    }
    return child.value ? apply(sink, rest, &child) : SDB_OK;
}

static sdb_status deliver(struct sink *sink, const struct jsonpath_node *node)
{
    const struct jsonpath_visitor *visitor = sink->e->visitor;

    if (!sink->enough) return visitor->visit(visitor->context, node);
    if (!sink->count++) sink->first = node->value;
    return sink->count == sink->enough ? SDB_END : SDB_OK;
}

static sdb_status apply(struct sink *sink, const struct path_segment *segment,
                        const struct jsonpath_node *node)
{
    struct evaluation *e = sink->e;
    sdb_status status = SDB_OK;

    TRY(spend(e, 1));
    if (!segment) return deliver(sink, node);
    if (!doc_is_container(node->value)) return SDB_OK;
    if (e->depth == JSONPATH_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "the JSONPath query descends more than %d levels in all",
                    JSONPATH_DEPTH_MAX);
    TRY(stack_check_level((int)e->depth));
    e->depth++;
    for (const struct path_selector *s = segment->selectors; s && status == SDB_OK; s = s->next) {
        e->steps++;
        status = select_children(sink, s, segment->next, node);
    }
    if (status == SDB_OK && segment->is_descendant)
        status = apply_to_children(sink, segment, node, NULL);
    e->depth--;
    return status;
}

sdb_status sdb__jsonpath_select(const struct path_segment *query, doc_ref root,
                                const struct jsonpath_visitor *visitor)
{
    struct evaluation e = {.visitor = visitor, .root = root, .next_check = CHECK_INTERVAL};
    const sdb_status status = apply(&(struct sink){.e = &e}, query,
                                    &(struct jsonpath_node){.value = root});

    for (unsigned i = 0; i < CACHED_REGEXES; i++) sdb__regex_free(e.regexes[i].regex);
    return status;
}

/* ---- normalized paths --------------------------------------------------------------------- */

void sdb__jsonpath_print_location(struct doc_builder *b, const struct jsonpath_node *node)
{
    const uint8_t *name = node->name.data;
    char text[24];

    if (!node->parent) {
        doc_append_byte(b, '$');
        return;
    }
    sdb__jsonpath_print_location(b, node->parent);
    if (doc_is_array(node->parent->value)) {
        doc_append(b, text, (size_t)snprintf(text, sizeof text, "[%zu]", node->index));
        return;
    }
    doc_append(b, "['", 2);
    for (size_t i = 0; i < node->name.size; i++) {
        if (name[i] == '\'' || name[i] == '\\') doc_append_byte(b, '\\');
        if (name[i] < ' ')
            doc_append(b, text, sdb__json_escape(name[i], text));
        else
            doc_append_byte(b, name[i]);
    }
    doc_append(b, "']", 2);
}
