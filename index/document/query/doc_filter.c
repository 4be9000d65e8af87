/* SPDX-License-Identifier: Apache-2.0 */
/* doc_filter.c: compiles filters. doc_match.c applies them. */
#include "index/document/query/doc_filter.h"

#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_geo.h"
#include "index/document/query/doc_schema.h"
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"

/* Where the next node goes. */
struct list {
    struct doc_program *program;
    struct doc_filter **end;
    struct doc_path path;
    bool is_top;       /* outside all logical operators but $and */
    bool is_in_array;  /* inside $elemMatch */
};

static sdb_status add_clauses(struct list *list, doc_ref spec);
static sdb_status add_operators(struct list *list, doc_ref spec);

static sdb_status add_node(struct list *list, enum filter_kind kind, doc_ref operand,
                           struct doc_filter **out)
{
    *out = sdb__doc_alloc(list->program, sizeof **out);
    if (!*out) return SDB_NOMEM;
    **out = (struct doc_filter){.kind = kind, .path = list->path, .operand = operand};
    if (list->program->notes_reads && kind >= FILTER_GEO) (*out)->program = list->program;
    *list->end = *out;
    list->end = &(*out)->next;
    return SDB_OK;
}

/* Adds a node, and starts the list of its children. */
static sdb_status add_group(struct list *list, enum filter_kind kind, struct list *out_children)
{
    struct doc_filter *node;

    TRY(add_node(list, kind, NULL, &node));
    *out_children = *list;
    out_children->end = &node->first;
    out_children->is_top = false;
    return SDB_OK;
}

static bool is_operator_object(doc_ref v)
{
    const sdb_slice name = sdb__doc_first_name(v);

    return slice_is_operator(name) && !slice_is(name, "$ref") && !slice_is(name, "$id") &&
           !slice_is(name, "$db");
}

/* ---- operators on a field ----------------------------------------------------------------- */

static sdb_status add_regex(struct list *list, doc_ref pattern, doc_ref options)
{
    sdb_slice text, letters = {NULL, 0};
    struct doc_filter *node;

    TRY(add_node(list, FILTER_REGEX, pattern, &node));
    TRY(sdb__doc_regex(list->program, pattern, options, &node->regex.compiled));
    if (doc_type(pattern) == DOC_REGEX) doc_regex_parts(pattern, &text, &letters);
    node->regex.has_options = letters.size || (options && doc_payload(options).size);
    return SDB_OK;
}

static sdb_status add_comparison(struct list *list, doc_ref operand, int kind)
{
    struct doc_filter *node;

    if (*operand == TAG_UNDEFINED) return FAIL(SDB_INVALID, "cannot compare with undefined");
    if (kind != FILTER_EQ && doc_type(operand) == DOC_REGEX)
        return FAIL(SDB_INVALID, "a regular expression cannot be the bound of a range");
    return add_node(list, (enum filter_kind)kind, operand, &node);
}

/* Also the form of Extended JSON 1, {"$regex": …, "$options": …}, which is usual in lists. */
static bool is_regex(doc_ref v)
{
    return doc_type(v) == DOC_REGEX ||
           (doc_get(v, "$regex") && sdb__doc_count(v) == 1u + (doc_get(v, "$options") != NULL));
}

/* {field: value} */
static sdb_status add_literal(struct list *list, doc_ref v)
{
    if (doc_is_object(v) && is_regex(v))
        return add_regex(list, doc_get(v, "$regex"), doc_get(v, "$options"));
    return doc_type(v) == DOC_REGEX ? add_regex(list, v, NULL) : add_comparison(list, v, FILTER_EQ);
}

static sdb_status add_in(struct list *list, doc_ref operand, int unused)
{
    struct doc_filter *node;
    struct list regexes = *list;

    (void)unused;
    if (!doc_is_array(operand)) return FAIL(SDB_INVALID, "$in and $nin need an array");
    TRY(add_node(list, FILTER_IN, operand, &node));
    regexes.end = &node->first;
    for (struct doc_iter it = doc_iterate(operand); doc_next(&it);) {
        if (is_regex(it.value))
            TRY(add_literal(&regexes, it.value));
        else if (is_operator_object(it.value) || *it.value == TAG_UNDEFINED)
            return FAIL(SDB_INVALID, "the list of $in or $nin cannot hold operators or undefined");
    }
    return sdb__doc_list(&list->program->arena, operand, true, &node->in.values, &node->in.count);
}

static sdb_status add_negation(struct list *list, doc_ref operand, int kind)
{
    struct list children;

    TRY(add_group(list, FILTER_NOR, &children));
    if (kind == FILTER_IN) return add_in(&children, operand, 0);
    if (doc_type(operand) == DOC_REGEX)
        return FAIL(SDB_INVALID, "$ne cannot take a regular expression; use $not");
    return add_comparison(&children, operand, kind);
}

static sdb_status add_not(struct list *list, doc_ref operand, int unused)
{
    struct list negated, conjuncts;

    (void)unused;
    TRY(add_group(list, FILTER_NOR, &negated));
    if (doc_type(operand) == DOC_REGEX) return add_regex(&negated, operand, NULL);
    if (!is_operator_object(operand))
        return FAIL(SDB_INVALID, "$not needs an object of operators or a regular expression");
    TRY(add_group(&negated, FILTER_AND, &conjuncts));
    return add_operators(&conjuncts, operand);
}

static sdb_status add_exists(struct list *list, doc_ref operand, int unused)
{
    struct doc_filter *node;
    struct list negated;

    (void)unused;
    if (sdb__doc_is_true(operand)) return add_node(list, FILTER_EXISTS, operand, &node);
    TRY(add_group(list, FILTER_NOR, &negated));
    return add_node(&negated, FILTER_EXISTS, operand, &node);
}

sdb_status sdb__doc_add_type_bit(uint32_t *types, doc_ref v)
{
    char excerpt[DOC_EXCERPT_SIZE];
    int64_t number = 0;
    const bool is_code = sdb__number_exact(v, &number);

    if (doc_is_string(v) && slice_is(doc_payload(v), "number")) {
        *types |= 1u << DOC_INT | 1u << DOC_LONG | 1u << DOC_DOUBLE | 1u << DOC_DECIMAL;
        return SDB_OK;
    }
    for (unsigned i = 1; i <= DOC_DECIMAL + 2; i++) {
        const enum doc_type type = i <= DOC_DECIMAL       ? (enum doc_type)i
                                   : i == DOC_DECIMAL + 1 ? DOC_MIN_KEY : DOC_MAX_KEY;

        if (is_code ? number == (type == DOC_MIN_KEY ? -1 : (int64_t)type)
                    : doc_is_string(v) && slice_is(doc_payload(v), sdb__doc_type_name(type))) {
            *types |= filter_type_bit(type);
            return SDB_OK;
        }
    }
    return FAIL(SDB_INVALID, "unknown type for $type: %s", sdb__doc_excerpt(v, excerpt));
}

static sdb_status add_type(struct list *list, doc_ref operand, int kind)
{
    struct doc_filter *node;

    TRY(add_node(list, (enum filter_kind)kind, operand, &node));
    if (!doc_is_array(operand)) return sdb__doc_add_type_bit(&node->types, operand);
    for (struct doc_iter it = doc_iterate(operand); doc_next(&it);)
        TRY(sdb__doc_add_type_bit(&node->types, it.value));
    return node->types ? SDB_OK : FAIL(SDB_INVALID, "$type needs at least one type");
}

static sdb_status add_size(struct list *list, doc_ref operand, int kind)
{
    struct doc_filter *node;
    int64_t size;

    if (!sdb__number_exact(operand, &size) || size < 0)
        return FAIL(SDB_INVALID, "$size needs a non-negative integer");
    TRY(add_node(list, (enum filter_kind)kind, operand, &node));
    node->size = (size_t)size;
    return SDB_OK;
}

static sdb_status add_mod(struct list *list, doc_ref operand, int kind)
{
    struct doc_filter *node;

    TRY(add_node(list, (enum filter_kind)kind, operand, &node));
    if (sdb__doc_count(operand) == 2 &&
        sdb__number_truncate(sdb__doc_element(operand, 0), &node->mod.divisor) &&
        sdb__number_truncate(sdb__doc_element(operand, 1), &node->mod.remainder) &&
        node->mod.divisor)
        return SDB_OK;
    return FAIL(SDB_INVALID, "$mod needs [divisor, remainder], with a divisor other than 0");
}

enum { BITS_SET = 1, BITS_ALL = 2 };

static sdb_status add_bits(struct list *list, doc_ref operand, int variant)
{
    struct doc_filter *node;
    int64_t n;
    bool is_valid = doc_is_array(operand) || doc_type(operand) == DOC_BINARY ||
                    (sdb__number_exact(operand, &n) && n >= 0);

    for (struct doc_iter it = doc_iterate(operand); doc_next(&it);)
        is_valid &= sdb__number_exact(it.value, &n) && n >= 0 && n <= INT32_MAX;
    if (!is_valid)
        return FAIL(SDB_INVALID, "a bit mask must be a non-negative integer, binary data or an "
                    "array of bit positions");
    TRY(add_node(list, FILTER_BITS, operand, &node));
    node->bits.wants_set = variant & BITS_SET;
    node->bits.wants_all = variant & BITS_ALL;
    return SDB_OK;
}

static bool is_logical(sdb_slice name)
{
    return slice_is(name, "$and") || slice_is(name, "$or") || slice_is(name, "$nor") ||
           slice_is(name, "$expr");
}

static sdb_status add_element_match(struct list *list, doc_ref operand, int unused)
{
    const bool is_value = is_operator_object(operand) && !is_logical(sdb__doc_first_name(operand));
    struct list children;

    (void)unused;
    if (!doc_is_object(operand)) return FAIL(SDB_INVALID, "$elemMatch needs an object");
    TRY(add_group(list, is_value ? FILTER_ELEMENT_VALUE : FILTER_ELEMENT_OBJECT, &children));
    children.path = (struct doc_path){.count = 0};
    children.is_in_array = true;
    return is_value ? add_operators(&children, operand) : add_clauses(&children, operand);
}

/* Whether one sorted list can stand for the equalities of a $all, which each scan the array. */
static bool is_long_plain_list(const struct list *list, doc_ref values)
{
    enum { SHORT_MAX = 16 };

    for (struct doc_iter it = doc_iterate(values); doc_next(&it);)
        if (doc_is_nullish(it.value) || is_regex(it.value) || is_operator_object(it.value))
            return false;
    return !list->is_in_array && sdb__doc_element(values, SHORT_MAX);
}

/* Two of the equalities stay, for indexes, upserts and the positional operator. */
static sdb_status add_long_all(struct list *list, doc_ref operand)
{
    struct doc_filter *node;
    size_t count;

    for (size_t i = 0; i < 2; i++) TRY(add_literal(list, sdb__doc_element(operand, i)));
    TRY(add_node(list, FILTER_ALL, operand, &node));
    TRY(sdb__doc_list(&list->program->arena, operand, true, &node->in.values, &count));
    for (size_t i = 0; i < count; i++)
        if (!i || sdb__doc_compare(node->in.values[node->in.count - 1], node->in.values[i]))
            node->in.values[node->in.count++] = node->in.values[i];
    return SDB_OK;
}

static sdb_status add_all(struct list *list, doc_ref operand, int unused)
{
    const bool has_matches = doc_get(sdb__doc_element(operand, 0), "$elemMatch");

    if (!doc_is_array(operand)) return FAIL(SDB_INVALID, "$all needs an array");
    if (!doc_payload(operand).size) return add_in(list, operand, unused);
    if (is_long_plain_list(list, operand)) return add_long_all(list, operand);
    for (struct doc_iter it = doc_iterate(operand); doc_next(&it);) {
        const doc_ref match = doc_get(it.value, "$elemMatch");

        if (has_matches ? !match : is_operator_object(it.value) && !is_regex(it.value))
            return FAIL(SDB_INVALID, "$all needs a list of values, or a list of $elemMatch");
        TRY(has_matches ? add_element_match(list, match, 0) : add_literal(list, it.value));
    }
    return SDB_OK;
}

static sdb_status add_geo(struct list *list, doc_ref operand, int is_within)
{
    struct doc_filter *node;

    TRY(add_node(list, FILTER_GEO, operand, &node));
    return sdb__doc_geo(list->program, slice_of(is_within ? "$geoWithin" : "$geoIntersects"),
                        operand, &node->geo);
}

static sdb_status add_near(struct list *list, doc_ref operand, int kind)
{
    const doc_ref point = doc_get(operand, "$geometry");
    struct doc_filter *node;

    if (!list->is_top)
        return FAIL(SDB_INVALID, "$near cannot be inside $or, $nor, $not or $elemMatch");
    if (point) TRY(sdb__doc_check_names(operand, "$near", "$geometry $minDistance $maxDistance"));
    TRY(add_node(list, (enum filter_kind)kind, operand, &node));
    return sdb__doc_geo_near(list->program, point, doc_get(operand, "$minDistance"),
                             doc_get(operand, "$maxDistance"), &node->geo);
}

static const struct field_operator {
    const char *name;
    sdb_status (*add)(struct list *list, doc_ref operand, int variant);
    int variant;
} field_operators[] = {
    {"$eq", add_comparison, FILTER_EQ},   {"$gt", add_comparison, FILTER_GT},
    {"$gte", add_comparison, FILTER_GTE}, {"$lt", add_comparison, FILTER_LT},
    {"$lte", add_comparison, FILTER_LTE}, {"$in", add_in, 0},
    {"$ne", add_negation, FILTER_EQ},     {"$nin", add_negation, FILTER_IN},
    {"$not", add_not, 0},                 {"$exists", add_exists, 0},
    {"$type", add_type, FILTER_TYPE},     {"$size", add_size, FILTER_SIZE},
    {"$mod", add_mod, FILTER_MOD},        {"$elemMatch", add_element_match, 0},
    {"$all", add_all, 0},                 {"$bitsAllSet", add_bits, BITS_ALL | BITS_SET},
    {"$bitsAllClear", add_bits, BITS_ALL}, {"$bitsAnySet", add_bits, BITS_SET},
    {"$bitsAnyClear", add_bits, 0},       {"$geoWithin", add_geo, true},
    {"$geoIntersects", add_geo, false},   {"$near", add_near, FILTER_NEAR},
    {"$nearSphere", add_near, FILTER_NEAR}, {NULL, NULL, 0}};

static sdb_status add_operators(struct list *list, doc_ref spec)
{
    const doc_ref pattern = doc_get(spec, "$regex"), options = doc_get(spec, "$options");

    if (pattern) TRY(add_regex(list, pattern, options));
    else if (options) return FAIL(SDB_INVALID, "$options needs a $regex");
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        const struct field_operator *op = field_operators;

        if (it.value == pattern || it.value == options) continue;
        while (op->name && !slice_is(it.name, op->name)) op++;
        if (!op->name)
            return FAIL(SDB_INVALID, "unsupported query operator: %.*s", SLICE_ARGS(it.name));
        TRY(op->add(list, it.value, op->variant));
    }
    return SDB_OK;
}

/* ---- clauses ------------------------------------------------------------------------------ */

static sdb_status add_logical(struct list *list, sdb_slice name, doc_ref operand)
{
    const bool is_and = slice_is(name, "$and");
    struct list branches, clauses;

    if (!doc_is_array(operand) || !doc_payload(operand).size)
        return FAIL(SDB_INVALID, "%.*s needs a non-empty array of filters", SLICE_ARGS(name));
    if (!is_and) TRY(add_group(list, slice_is(name, "$or") ? FILTER_OR : FILTER_NOR, &branches));
    for (struct doc_iter it = doc_iterate(operand); doc_next(&it);) {
        if (!is_and) TRY(add_group(&branches, FILTER_AND, &clauses));
        TRY(add_clauses(is_and ? list : &clauses, it.value));
    }
    return SDB_OK;
}

static sdb_status add_special(struct list *list, sdb_slice name, doc_ref operand)
{
    struct doc_filter *node;

    if (slice_is(name, "$comment")) return SDB_OK;
    if (slice_is(name, "$expr")) {
        if (list->is_in_array) return FAIL(SDB_INVALID, "$expr cannot be used inside $elemMatch");
        TRY(add_node(list, FILTER_EXPR, operand, &node));
        return sdb__doc_expr(list->program, operand, &node->expr);
    }
    if (slice_is(name, "$jsonSchema") && !list->is_in_array) {
        TRY(add_node(list, FILTER_SCHEMA, operand, &node));
        TRY(sdb__doc_note_read(list->program, NULL));
        sdb__doc_allow_reference(list->program->reads);
        return sdb__doc_schema(list->program, operand, &node->schema);
    }
    if (is_logical(name)) return add_logical(list, name, operand);
    if (!slice_is(name, "$text"))
        return FAIL(SDB_INVALID, "unsupported query operator: %.*s", SLICE_ARGS(name));
    TRY(sdb__doc_check_names(operand, "$text", "$search"));
    if (!list->is_top || !doc_is_string(doc_get(operand, "$search")))
        return FAIL(SDB_INVALID, "$text needs a $search string, and cannot be inside $or, $nor "
                    "or $elemMatch");
    return add_node(list, FILTER_TEXT, doc_get(operand, "$search"), &node);
}

static sdb_status add_clauses(struct list *list, doc_ref spec)
{
    if (!doc_is_object(spec))
        return FAIL(SDB_INVALID, "a filter must be an object, got %s",
                    sdb__doc_type_name(doc_type(spec)));
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it);) {
        list->path = (struct doc_path){.count = 0};
        if (slice_is_operator(it.name)) {
            TRY(add_special(list, it.name, it.value));
            continue;
        }
        TRY(sdb__doc_path(list->program, it.name, PATH_ANY, &list->path));
        sdb__doc_allow_reference(list->program->reads);
        TRY(is_operator_object(it.value) ? add_operators(list, it.value)
                                         : add_literal(list, it.value));
    }
    return SDB_OK;
}

sdb_status sdb__doc_filter(struct doc_program *p, doc_ref spec, struct doc_filter **out)
{
    struct list root = {.program = p, .end = out}, clauses;
    unsigned searches = 0;

    TRY(add_group(&root, FILTER_AND, &clauses));
    clauses.is_top = true;
    if (spec) TRY(add_clauses(&clauses, spec));
    for (const struct doc_filter *f = (*out)->first; f; f = f->next)
        searches += f->kind == FILTER_TEXT;
    return searches > 1 ? FAIL(SDB_INVALID, "a filter may have only one $text") : SDB_OK;
}

sdb_status sdb__doc_value_filter(struct doc_program *p, doc_ref spec, struct doc_filter **out)
{
    struct list root = {.program = p, .end = out, .is_in_array = true}, clauses;

    TRY(add_group(&root, FILTER_AND, &clauses));
    if (is_operator_object(spec) && !is_logical(sdb__doc_first_name(spec)))
        return add_operators(&clauses, spec);
    if (!doc_is_object(spec)) return add_literal(&clauses, spec);
    (*out)->kind = FILTER_ELEMENT_OBJECT;
    return add_clauses(&clauses, spec);
}

const struct doc_filter *sdb__doc_filter_find(const struct doc_filter *filter,
                                              enum filter_kind kind)
{
    const struct doc_filter *found = filter->kind == kind ? filter : NULL;

    for (const struct doc_filter *child = filter->first; child && !found; child = child->next)
        found = sdb__doc_filter_find(child, kind);
    return found;
}

sdb_status sdb__doc_refuse_searches(const struct doc_filter *filter, const char *where)
{
    const bool has_text = sdb__doc_filter_find(filter, FILTER_TEXT);

    if (!has_text && !sdb__doc_filter_find(filter, FILTER_NEAR)) return SDB_OK;
    return FAIL(SDB_INVALID, "%s cannot be used in %s", has_text ? "$text" : "$near", where);
}
