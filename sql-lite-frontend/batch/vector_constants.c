/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_constants.c: computes a run's constants, and uses them for ranges, lists and zone maps.
 *
 * A comparison of a column with a constant of any type accepts a range of integers, a range of
 * reals and a range of dates. Each is found by a binary search with the ordinary comparison of
 * values, so no conversion rule is written a second time.
 */
#include "sql-lite-frontend/batch/execution.h"

/* ---- ranges ------------------------------------------------------------------------------- */

#define INFINITY_BITS INT64_C(0x7ff0000000000000)

/* Reals are numbered in their order: by their bits, negated below zero. */
static double real_at(int64_t number)
{
    const int64_t bits = number < 0 ? -number : number;
    double r;

    memcpy(&r, &bits, sizeof r);
    return number < 0 ? -r : r;
}

static int compare_at(enum vector_type type, int64_t number, const struct value *constant)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct value own = type == VECTOR_REAL ? value_real(real_at(number)) : value_int(number);

    if (type == VECTOR_DATE) {
        sdb__vector_date_format(number, date);
        own = value_text(date, VECTOR_DATE_SIZE);
    }
    return sdb__value_compare(&own, constant, ORDERED_BYTES);
}

/* Removes the numbers below the constant, or above it if `sign` is -1; and the equal ones too. */
static void cut(struct int_range *range, enum vector_type type, const struct value *constant,
                int sign, bool cuts_equal)
{
    int64_t *moved = sign > 0 ? &range->low : &range->high;
    int64_t kept = sign > 0 ? range->high : range->low;

    if (range->low > range->high) return;
    if (sign * compare_at(type, kept, constant) < (int)cuts_equal) {
        *range = (struct int_range){1, 0};
        return;
    }
    while (*moved != kept) {
        const uint64_t distance =
            sign > 0 ? (uint64_t)kept - (uint64_t)*moved : (uint64_t)*moved - (uint64_t)kept;
        const int64_t middle = *moved + sign * (int64_t)(distance / 2);

        if (sign * compare_at(type, middle, constant) < (int)cuts_equal)
            *moved = middle + sign;
        else
            kept = middle;
    }
}

static void narrow_range(struct int_range *range, enum vector_type type, const struct node *node)
{
    const uint8_t op = node->tagged.op;

    if (node->kind == NODE_AND) {
        narrow_range(range, type, node->args[0]);
        narrow_range(range, type, node->args[1]);
    } else if (node->value.type == VALUE_NULL) {
        *range = (struct int_range){1, 0};
    } else {
        if (op != OP_LT && op != OP_LE) cut(range, type, &node->value, 1, op == OP_GT);
        if (op != OP_GT && op != OP_GE) cut(range, type, &node->value, -1, op == OP_LT);
    }
}

static void bind_range(struct node *node)
{
    struct int_range reals = {-INFINITY_BITS, INFINITY_BITS};

    node->ranges.ints = (struct int_range){INT64_MIN, INT64_MAX};
    node->ranges.dates = (struct int_range){VECTOR_DATE_MIN, VECTOR_DATE_MAX};
    narrow_range(&node->ranges.ints, VECTOR_INT, node->args[1]);
    narrow_range(&node->ranges.dates, VECTOR_DATE, node->args[1]);
    narrow_range(&reals, VECTOR_REAL, node->args[1]);
    node->ranges.reals = (struct real_range){real_at(reals.low), real_at(reals.high)};
}

/* ---- constants and lists ------------------------------------------------------------------ */

static sdb_status compute(struct execution *e, struct code *code, struct value *out)
{
    const struct value *value;
    sdb_status status;

    if (code->queries) sdb__vector_count_memory(e);
    status = sdb__code_value(code, &e->query->op->eval, &value);
    if (status != SDB_OK) return sdb__vector_nested_failure(e, status);
    *out = *value;
    return sdb__value_keep(&e->arena, out);
}

static sdb_status sort_list(struct execution *e, struct node *node)
{
    const struct group_layout layout = {1, 1, &node->tagged.collation, 0};
    const size_t size = sizeof(struct group_record) + sizeof(struct value);
    struct group_record **records =
        execution_alloc(e, node->list_count, sizeof(struct group_record *));
    uint8_t *memory = execution_alloc(e, node->list_count, size);

    if (!records || !memory) return SDB_NOMEM;
    for (unsigned i = 0; i < node->list_count; i++) {
        records[i] = (void *)(memory + i * size);
        records[i]->values[0] = node->list[i];
    }
    TRY(sdb__groups_sort(&layout, e->arena.allocator, records, node->list_count));
    for (unsigned i = 0; i < node->list_count; i++) node->list[i] = records[i]->values[0];
    return SDB_OK;
}

static sdb_status bind_list(struct execution *e, struct node *node)
{
    bool has_only_ints = true;

    node->list = execution_alloc(e, node->code_count, sizeof *node->list);
    node->list_count = 0;
    if (!node->list) return SDB_NOMEM;
    for (unsigned i = 0; i < node->code_count; i++) {
        struct value *v = &node->list[node->list_count];

        TRY(compute(e, node->codes[i], v));
        TRY(convert_for_comparison(&e->arena, node->tagged.affinity, v));
        if (v->type == VALUE_NULL) continue;
        has_only_ints = has_only_ints && v->type == VALUE_INT;
        node->list_count++;
    }
    node->is_int_list = has_only_ints && node->list_count;
    return sort_list(e, node);
}

sdb_status sdb__vector_bind_constants(struct execution *e)
{
    struct node *const nodes = e->query->nodes;

    for (struct node *node = nodes; node; node = node->next) {
        if (node->kind == NODE_CONSTANT) TRY(compute(e, node->code, &node->value));
        if (node->kind == NODE_IN) TRY(bind_list(e, node));
    }
    for (struct node *node = nodes; node; node = node->next) {
        if (node->kind == NODE_LIKE) TRY(sdb__like_prepare(e, node));
        if (node->kind != NODE_COMPARE || !node->has_bounds) continue;
        node->value = node->args[1]->value;
        TRY(convert_for_comparison(&e->arena, node->tagged.affinity, &node->value));
    }
    for (struct node *node = nodes; node; node = node->next)
        if (node->kind == NODE_RANGE) bind_range(node);
    return SDB_OK;
}

/* ---- zone maps ---------------------------------------------------------------------------- */

struct zone {
    const struct input *input;
    uint64_t morsel;
};

static bool get_bounds(struct zone zone, const struct node *column, struct vector_bounds *out)
{
    return zone.input->source->bounds(zone.input->scan, zone.morsel, column->slot->source_column,
                                      out);
}

/* Whether some value within the bounds may stand in the relation `op` to a constant. */
static bool may_compare(const struct vector_bounds *b, uint8_t op, const struct value *constant,
                        enum ordered_text order)
{
    const int low = b->min.type == VALUE_NULL ? -1 : sdb__value_compare(&b->min, constant, order);
    const int high = b->max.type == VALUE_NULL ? 1 : sdb__value_compare(&b->max, constant, order);

    if (!b->has_values || constant->type == VALUE_NULL) return false;
    /* Bounds are in byte order. They hold in another order only around a single value. */
    if (order != ORDERED_BYTES && sdb__value_compare(&b->min, &b->max, ORDERED_BYTES)) return true;
    switch (op) {
    case OP_LT: return low < 0;
    case OP_LE: return low <= 0;
    case OP_GT: return high > 0;
    case OP_GE: return high >= 0;
    default: return low <= 0 && high >= 0;
    }
}

static bool may_be_true(struct zone zone, const struct node *node)
{
    const enum ordered_text order = (enum ordered_text)node->tagged.collation;
    struct vector_bounds b;

    switch (node->kind) {
    case NODE_MEMO: return may_be_true(zone, node->args[0]);
    case NODE_RANGE: return may_be_true(zone, node->args[1]);
    case NODE_AND: return may_be_true(zone, node->args[0]) && may_be_true(zone, node->args[1]);
    case NODE_OR: return may_be_true(zone, node->args[0]) || may_be_true(zone, node->args[1]);
    case NODE_CONSTANT: return sdb__value_truth(&node->value) == 1;
    case NODE_TAGGED:
        if (node->tagged.op != OP_IS_NULL && node->tagged.op != OP_NOT_NULL) return true;
        if (!node->args[0]->slot || !get_bounds(zone, node->args[0], &b)) return true;
        return node->tagged.op == OP_IS_NULL ? b.has_nulls : b.has_values;
    default: break;
    }
    if (!node->has_bounds || !get_bounds(zone, node->args[0], &b)) return true;
    if (node->kind == NODE_COMPARE) return may_compare(&b, node->tagged.op, &node->value, order);
    for (unsigned i = 0; i < node->list_count; i++)
        if (may_compare(&b, OP_EQ, &node->list[i], order)) return true;
    return false;
}

/* Only integer keys are in the order of their values. */
static bool may_have_key(struct zone zone, const struct key_filter *filter)
{
    const struct int_range range = filter->index->range;
    const struct value low = value_int(range.low), high = value_int(range.high);
    struct vector_bounds b;

    if (!filter->index->count) return false;
    if (!filter->is_of_ints || !filter->key.node->slot || !get_bounds(zone, filter->key.node, &b))
        return true;
    if (!value_is_number(&b.min) || !value_is_number(&b.max)) return b.has_values;
    return may_compare(&b, OP_GE, &low, ORDERED_BYTES) &&
           may_compare(&b, OP_LE, &high, ORDERED_BYTES);
}

bool sdb__vector_morsel_may_match(const struct execution *e, unsigned relation, uint64_t morsel)
{
    const struct typed_query *q = e->query;
    const struct zone zone = {&e->inputs[relation], morsel};

    if (!zone.input->source->bounds) return true;
    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
        if (c->local == (int)relation && !may_be_true(zone, c->node)) return false;
    for (const struct key_filter *f = zone.input->key_filters; f; f = f->next)
        if (!may_have_key(zone, f)) return false;
    return true;
}
