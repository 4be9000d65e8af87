/* SPDX-License-Identifier: Apache-2.0 */
/* doc_query.c: programs, dotted paths, trees of paths and sort orders. */
#include "index/document/query/doc_query.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"

sdb_slice sdb__doc_first_name(doc_ref v)
{
    struct doc_iter it = doc_iterate(v);

    return it.has_names && doc_next(&it) ? it.name : slice_of("");
}

bool sdb__doc_is_listed(sdb_slice name, const char *names)
{
    for (size_t size; *names; names += size + (names[size] == ' ')) {
        size = strcspn(names, " ");
        if (slice_equals(name, (sdb_slice){names, size})) return true;
    }
    return false;
}

sdb_status sdb__doc_check_names(doc_ref spec, const char *what, const char *names)
{
    if (!doc_is_object(spec))
        return FAIL(SDB_INVALID, "%s needs an object, got %s", what,
                    sdb__doc_type_name(doc_type(spec)));
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);)
        if (!sdb__doc_is_listed(it.name, names))
            return FAIL(SDB_INVALID, "unsupported argument of %s: %.*s (it takes: %s)", what,
                        SLICE_ARGS(it.name), names);
    return SDB_OK;
}

bool sdb__doc_is_true(doc_ref v)
{
    return !doc_is_nullish(v) && *v != TAG_FALSE && !(doc_is_number(v) && sdb__number_is_zero(v));
}

/* ---- programs ----------------------------------------------------------------------------- */

struct doc_cleanup {
    struct doc_cleanup *next;
    void (*fn)(void *context);
    void *context;
};

sdb_status sdb__doc_on_reset(struct doc_program *p, void (*fn)(void *context), void *context)
{
    struct doc_cleanup *cleanup = sdb__doc_alloc(p, sizeof *cleanup);

    if (!cleanup) return SDB_NOMEM;
    *cleanup = (struct doc_cleanup){p->cleanups, fn, context};
    p->cleanups = cleanup;
    return SDB_OK;
}

void sdb__doc_program_reset(struct doc_program *p)
{
    for (; p->cleanups; p->cleanups = p->cleanups->next) p->cleanups->fn(p->cleanups->context);
    sdb__arena_reset(&p->arena);
    sdb__arena_reset(&p->scratch);
    p->scope = NULL;
    p->zones = NULL;
    p->reads = NULL;
    p->shared = NULL;
    p->notes_reads = false;
    p->tree_nodes = p->regex_count = 0;
}

void sdb__doc_program_done(struct doc_program *p)
{
    const sdb_allocator *allocator = p->arena.allocator;

    sdb__doc_program_reset(p);
    sdb__arena_done(&p->arena);
    sdb__arena_done(&p->scratch);
    p->arena = p->scratch = (struct arena){.allocator = allocator};
}

void *sdb__doc_alloc(struct doc_program *p, size_t size)
{
    void *memory = sdb__arena_alloc(&p->arena, size);

    if (memory) return memset(memory, 0, size);
    (void)FAIL(SDB_NOMEM, "out of memory compiling a document query");
    return NULL;
}

sdb_status sdb__doc_program_parse(struct doc_program *p, const char *what, sdb_slice text,
                                  doc_ref *out)
{
    struct doc_builder b = {.arena = &p->arena};
    sdb_status status;

    *out = NULL;
    if (!text.data) return SDB_OK;
    if (text.size < 1024) { /* the encoding is rarely longer than the text */
        b.data = sdb__arena_alloc(&p->arena, text.size + 24);
        b.capacity = b.data ? text.size + 24 : 0;
    }
    status = sdb__doc_parse(&b, text, DOC_JSON_RELAXED);
    return status == SDB_OK ? sdb__doc_finish(&b, out) : sdb__status_add(status, "%s", what);
}

static sdb_status regex_flags(sdb_slice options, unsigned *out)
{
    *out = 0;
    for (size_t i = 0; i < options.size; i++) {
        switch (((const char *)options.data)[i]) {
        case 'i': *out |= REGEX_IGNORE_CASE; break;
        case 'm': *out |= REGEX_MULTILINE; break;
        case 's': *out |= REGEX_DOT_ALL; break;
        case 'x': *out |= REGEX_EXTENDED; break;
        case 'u': break;
        default:
            return FAIL(SDB_INVALID, "regular expression options must be among imsxu, got \"%.*s\"",
                        SLICE_ARGS(options));
        }
    }
    return SDB_OK;
}

static void free_regex(void *regex) { sdb__regex_free(regex); }

sdb_status sdb__doc_regex(struct doc_program *p, doc_ref pattern, doc_ref options,
                          struct regex **out)
{
    sdb_slice text, letters = {NULL, 0};
    struct regex *regex;
    unsigned flags;

    if (++p->regex_count > DOC_REGEXES_MAX)
        return FAIL(SDB_LIMIT, "a query may have at most %d regular expressions", DOC_REGEXES_MAX);
    if (doc_type(pattern) == DOC_REGEX) doc_regex_parts(pattern, &text, &letters);
    else if (doc_is_string(pattern)) text = doc_payload(pattern);
    else return FAIL(SDB_INVALID, "a pattern must be a string or a regular expression");
    if (options && (!doc_is_string(options) || letters.size))
        return FAIL(SDB_INVALID, "regular expression options must be a string, and given once");
    TRY(regex_flags(options ? doc_payload(options) : letters, &flags));
    TRY(sdb__regex_new(p->arena.allocator, text, flags, &regex));
    if (sdb__doc_on_reset(p, free_regex, regex) != SDB_OK) {
        sdb__regex_free(regex);
        return SDB_NOMEM;
    }
    *out = regex;
    return SDB_OK;
}

static sdb_status poll_host(void *context)
{
    const struct doc_env *env = context;

    return env->host->poll(env->host->context, env->arena->used_bytes);
}

bool sdb__doc_search_regex(struct doc_env *env, struct regex *regex, sdb_slice text, size_t start)
{
    bool is_found = false;

    env->steps |= 63; /* the pattern may be new, and compiling it can take long */
    if (doc_env_step(env))
        sdb__doc_fail(env, sdb__regex_match(regex, text, start,
                                            (struct cancel_check){poll_host, env}, &is_found));
    return is_found;
}

doc_ref sdb__doc_fail(struct doc_env *env, sdb_status status)
{
    if (env->status == SDB_OK) env->status = status;
    return NULL;
}

doc_ref sdb__doc_keep(struct doc_env *env, doc_ref v)
{
    const sdb_status status = sdb__doc_copy(env->arena, v, &v);

    return status == SDB_OK ? v : sdb__doc_fail(env, status);
}

/* ---- paths -------------------------------------------------------------------------------- */

static int32_t position_of(sdb_slice name)
{
    const char *digits = name.data;
    int32_t position = 0;

    if (!name.size || name.size > 9 || (name.size > 1 && *digits == '0')) return -1;
    for (size_t i = 0; i < name.size; i++) {
        if (!ascii_is_digit(digits[i])) return -1;
        position = position * 10 + (digits[i] - '0');
    }
    return position;
}

static sdb_status check_part(const struct doc_path *path, unsigned i, enum path_rule rule)
{
    const sdb_slice name = path->parts[i].name;

    if (rule == PATH_ANY) return SDB_OK;
    if (!name.size)
        return FAIL(SDB_INVALID, "the path \"%.*s\" has an empty name", SLICE_ARGS(path->text));
    if (!slice_is_operator(name) || sdb__doc_is_listed(name, i ? "$id $ref $db" : "") ||
        (rule == PATH_UPDATE && i &&
         (sdb__doc_is_listed(name, "$ $[]") || part_is_array_filter(name))))
        return SDB_OK;
    return FAIL(SDB_INVALID, "unsupported operator %.*s in the path \"%.*s\"", SLICE_ARGS(name),
                SLICE_ARGS(path->text));
}

sdb_status sdb__doc_path(struct doc_program *p, sdb_slice text, enum path_rule rule,
                         struct doc_path *out)
{
    const char *at = text.data, *end = at + text.size;
    unsigned numbers = 0;

    *out = (struct doc_path){.text = text, .count = 1};
    for (size_t i = 0; i < text.size; i++) out->count += at[i] == '.';
    if (out->count > DOC_PATH_PARTS_MAX)
        return FAIL(SDB_LIMIT, "a path may have at most %d parts", DOC_PATH_PARTS_MAX);
    out->parts = sdb__doc_alloc(p, out->count * sizeof *out->parts);
    if (!out->parts) return SDB_NOMEM;
    for (unsigned i = 0; i < out->count; i++) {
        const char *stop = i + 1 < out->count ? memchr(at, '.', (size_t)(end - at)) : end;
        const sdb_slice name = {at, (size_t)(stop - at)};

        out->parts[i] = (struct doc_part){name, position_of(name)};
        numbers += out->parts[i].position >= 0;
        TRY(check_part(out, i, rule));
        at = stop + (stop < end);
    }
    out->has_position = numbers > 0;
    if (numbers <= DOC_PATH_NUMBERS_MAX) return sdb__doc_note_read(p, out);
    return FAIL(SDB_LIMIT, "a path may have at most %d numeric parts", DOC_PATH_NUMBERS_MAX);
}

static bool walk_array(doc_ref array, const struct doc_path *path, unsigned from,
                       doc_visit_fn visit, void *context)
{
    int32_t position = 0;

    for (struct doc_iter it = doc_iterate(array); doc_next(&it); position++) {
        if (doc_is_object(it.value) && sdb__doc_walk(it.value, path, from, visit, context))
            return true;
        if (position != path->parts[from].position) continue;
        if (from + 1 == path->count ? visit(context, it.value, true)
                                    : doc_is_container(it.value) &&
                                          sdb__doc_walk(it.value, path, from + 1, visit, context))
            return true;
    }
    return false;
}

bool sdb__doc_walk(doc_ref v, const struct doc_path *path, unsigned from, doc_visit_fn visit,
                   void *context)
{
    for (; from < path->count && v; from++) {
        if (doc_is_array(v)) return walk_array(v, path, from, visit, context);
        v = sdb__doc_field(v, path->parts[from].name);
    }
    return visit(context, v, false);
}

doc_ref sdb__doc_follow(doc_ref v, const struct doc_path *path)
{
    for (unsigned i = 0; i < path->count; i++) v = sdb__doc_field(v, path->parts[i].name);
    return v;
}

static void add_changed_field(struct doc_builder *b, doc_ref old, const struct doc_path *path,
                              unsigned at, doc_ref value)
{
    const sdb_slice name = path->parts[at].name;

    if (at + 1 == path->count) {
        sdb__doc_add_field(b, name, value);
    } else if (!value && !doc_is_object(old)) {
        sdb__doc_add_field(b, name, old);
    } else {
        sdb__doc_add_name(b, name);
        sdb__doc_add_with(b, old, path, at + 1, value);
    }
}

void sdb__doc_add_with(struct doc_builder *b, doc_ref v, const struct doc_path *path, unsigned from,
                       doc_ref value)
{
    const size_t start = sdb__doc_open(b, TAG_OBJECT);
    bool was_found = false;

    for (struct doc_iter it = doc_iterate(v); it.has_names && doc_next(&it);) {
        if (was_found || !slice_equals(it.name, path->parts[from].name)) {
            sdb__doc_add_field(b, it.name, it.value);
            continue;
        }
        was_found = true;
        add_changed_field(b, it.value, path, from, value);
    }
    if (!was_found) add_changed_field(b, NULL, path, from, value);
    sdb__doc_close(b, start);
}

/* ---- trees -------------------------------------------------------------------------------- */

/* Numbers come first, by value. */
static bool part_precedes(const struct doc_part *a, const struct doc_part *b)
{
    if (a->position != b->position) return (uint32_t)a->position < (uint32_t)b->position;
    return compare_bytes(a->name.data, a->name.size, b->name.data, b->name.size) < 0;
}

struct doc_tree **sdb__doc_tree_slot(const struct doc_tree *node, sdb_slice name)
{
    for (uint64_t i = sdb__digest(name.data, name.size, 0);; i++) {
        struct doc_tree **slot = &node->slots[i & node->slot_mask];

        if (!*slot || slice_equals((*slot)->part.name, name)) return slot;
    }
}

/* The hash table is rebuilt whenever it is half full. */
static sdb_status append_child(struct doc_program *p, struct doc_tree *node, struct doc_tree *child)
{
    enum { LISTED_MAX = 15 };

    *(node->last ? &node->last->next : &node->first) = child;
    node->last = child;
    if (++node->child_count <= LISTED_MAX) return SDB_OK;
    if (node->child_count > node->slot_mask / 2) {
        node->slot_mask = 4 * node->child_count - 1;
        node->slots = (struct doc_tree **)sdb__doc_alloc(p, (node->slot_mask + 1) * sizeof(void *));
        if (!node->slots) return SDB_NOMEM;
        child = node->first;
    }
    assert(!(node->slot_mask & (node->slot_mask + 1)));
    for (; child; child = child->next) *sdb__doc_tree_slot(node, child->part.name) = child;
    return SDB_OK;
}

/* Takes `count` nodes from a list, and returns them sorted. */
static struct doc_tree *take_sorted(struct doc_tree **list, unsigned count)
{
    struct doc_tree *first = *list, **end = &first, *halves[2];

    if (count == 1) {
        *list = first->next;
        first->next = NULL;
        return first;
    }
    halves[0] = take_sorted(list, count / 2);
    halves[1] = take_sorted(list, count - count / 2);
    for (; halves[0] && halves[1]; end = &(*end)->next) {
        struct doc_tree **least = &halves[part_precedes(&halves[1]->part, &halves[0]->part)];

        *end = *least;
        *least = (*least)->next;
    }
    *end = halves[0] ? halves[0] : halves[1];
    return first;
}

sdb_status sdb__doc_tree_add(struct doc_program *p, struct doc_tree *root,
                             const struct doc_path *path, bool is_sorted,
                             struct doc_tree **out_leaf)
{
    for (unsigned i = 0; i < path->count; i++) {
        struct doc_tree *child = doc_tree_child(root, path->parts[i].name);

        if (child && (child->operation || i + 1 == path->count))
            return FAIL(SDB_INVALID, "the path \"%.*s\" conflicts with another one at \"%.*s\"",
                        SLICE_ARGS(path->text), SLICE_ARGS(child->part.name));
        if (!child) {
            if (++p->tree_nodes > DOC_TREE_NODES_MAX)
                return FAIL(SDB_LIMIT, "a query may project or update at most %d fields",
                            DOC_TREE_NODES_MAX);
            child = sdb__doc_alloc(p, sizeof *child);
            if (!child) return SDB_NOMEM;
            child->part = path->parts[i];
            root->is_sorted = is_sorted;
            TRY(append_child(p, root, child));
        }
        root = child;
    }
    *out_leaf = root;
    return SDB_OK;
}

void sdb__doc_tree_finish(struct doc_tree *node)
{
    struct doc_tree *unsorted = node->first;

    if (node->is_sorted && unsorted) node->first = take_sorted(&unsorted, node->child_count);
    for (struct doc_tree *child = node->first; child; child = child->next) {
        sdb__doc_tree_finish(child);
        node->creates |= child->creates;
    }
}

/* ---- sort orders -------------------------------------------------------------------------- */

sdb_status sdb__doc_order(struct doc_program *p, doc_ref spec, struct doc_order *out)
{
    const size_t count = sdb__doc_count(spec);

    if (!doc_is_object(spec) || !count)
        return FAIL(SDB_INVALID, "a sort order must be an object with at least one field");
    if (count > DOC_ORDER_FIELDS_MAX)
        return FAIL(SDB_LIMIT, "a sort order may have at most %d fields", DOC_ORDER_FIELDS_MAX);
    *out = (struct doc_order){.fields = sdb__doc_alloc(p, count * sizeof *out->fields)};
    if (!out->fields) return SDB_NOMEM;
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        struct doc_order_field *field = &out->fields[out->count++];
        const doc_ref meta = doc_get(it.value, "$meta");
        int64_t direction = -1;

        TRY(sdb__doc_path(p, it.name, PATH_FIELD, &field->path));
        field->is_text_score = doc_is_string(meta) && slice_is(doc_payload(meta), "textScore");
        if (!field->is_text_score &&
            (!sdb__number_exact(it.value, &direction) || (direction != 1 && direction != -1)))
            return FAIL(SDB_INVALID, "the sort direction of \"%.*s\" must be 1, -1 or "
                        "{\"$meta\":\"textScore\"}", SLICE_ARGS(it.name));
        field->is_descending = direction < 0;
    }
    return SDB_OK;
}

struct extreme {
    doc_ref value;
    bool is_descending;
};

static void keep_extreme(struct extreme *e, doc_ref v)
{
    if (!e->value || (e->is_descending ? sdb__doc_compare(v, e->value) > 0
                                       : sdb__doc_compare(v, e->value) < 0))
        e->value = v;
}

/* Unlike a filter, a sort counts an array element that lacks the path as null. */
static void find_extreme(struct extreme *e, doc_ref v, const struct doc_path *path, unsigned from)
{
    static const uint8_t undefined[] = {TAG_UNDEFINED};

    for (; v && from < path->count; from++) {
        const struct doc_part *part = &path->parts[from];

        if (doc_is_array(v) && part->position < 0) break;
        if (!doc_is_array(v)) {
            v = sdb__doc_field(v, part->name);
            continue;
        }
        v = sdb__doc_element(v, (size_t)part->position);
        if (v && from + 1 == path->count) {
            keep_extreme(e, doc_is_array(v) && !doc_payload(v).size ? undefined : v);
            return;
        }
    }
    if (!doc_is_array(v)) keep_extreme(e, v ? v : sdb__doc_null);
    else if (!doc_payload(v).size) keep_extreme(e, from == path->count ? undefined : sdb__doc_null);
    for (struct doc_iter it = doc_iterate(v); !it.has_names && doc_next(&it);) {
        if (from == path->count) keep_extreme(e, it.value);
        else find_extreme(e, doc_is_object(it.value) ? it.value : NULL, path, from);
    }
}

void sdb__doc_order_key(const struct doc_order *order, doc_ref document, double text_score,
                        struct doc_builder *key)
{
    for (unsigned i = 0; i < order->count; i++) {
        const struct doc_order_field *field = &order->fields[i];
        struct extreme extreme = {.is_descending = field->is_descending};
        const size_t start = key->size;
        struct doc_number score;

        if (field->is_text_score) extreme.value = number_of_double(&score, text_score);
        else find_extreme(&extreme, document, &field->path, 0);
        sdb__doc_add_sort_key(key, extreme.value);
        if (field->is_descending) doc_invert_key(key, start);
    }
}

/* Appends a string that holds the element's key, and then the element. */
static void add_keyed(struct doc_builder *b, doc_ref element, const struct doc_order *order,
                      bool is_descending)
{
    const size_t start = sdb__doc_open(b, TAG_STRING);

    for (unsigned i = 0; i < (order->count ? order->count : 1); i++) {
        const doc_ref v = order->count ? sdb__doc_follow(element, &order->fields[i].path) : element;
        const size_t part = b->size;

        sdb__doc_add_sort_key(b, v ? v : sdb__doc_null);
        if (order->count ? order->fields[i].is_descending : is_descending) doc_invert_key(b, part);
    }
    sdb__doc_close(b, start);
    sdb__doc_add(b, element);
}

doc_ref sdb__doc_sort_array(struct doc_env *env, doc_ref array, const struct doc_order *order,
                            bool is_descending)
{
    struct doc_builder keyed = {.arena = env->arena, .max_size = DOC_KEY_BYTES_MAX};
    struct doc_builder b = doc_env_builder(env);
    doc_ref *keys, at;
    size_t count;

    if (sdb__doc_list(env->arena, array, false, &keys, &count) != SDB_OK)
        return sdb__doc_fail(env, SDB_NOMEM);
    for (size_t i = 0; i < count; i++) add_keyed(&keyed, keys[i], order, is_descending);
    at = doc_env_finish(env, &keyed);
    if (!at) return sdb__doc_empty_array;
    for (size_t i = 0; i < count; i++) {
        keys[i] = at;
        at += doc_size(at);
        at += doc_size(at);
    }
    sdb__doc_sort(keys, keys + count, count);
    sdb__doc_open(&b, TAG_ARRAY);
    for (size_t i = 0; i < count; i++) sdb__doc_add(&b, keys[i] + doc_size(keys[i]));
    return doc_env_close(env, &b);
}
