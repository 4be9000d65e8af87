/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_constants.c: computes a run's constants and lists, and tests them against zone maps.
 *
 * A constant may be in a branch that no row takes. So if it fails, its error is kept in the nodes
 * that need it, and raised when one of them is computed for a row.
 */
#include <stdlib.h>

#include "sql-lite-frontend/batch/vector_calls.h"

/* ---- constants and lists ------------------------------------------------------------------ */

static sdb_status compute(struct execution *e, struct node *node, struct code *code,
                          struct value *out)
{
    const bool of_step = e->run->of_step;
    const struct value *value;
    sdb_status status;

    if (code->queries) sdb__vector_count_memory(e);
    status = sdb__code_value(code, &e->query->op->eval, &value);
    e->run->of_step |= of_step; /* a subquery that fails does not restore it */
    *out = value_null();
    /* A subquery may have left a CTE incomplete, which nothing must read afterwards. */
    if (status_rejects_value(status) && !(code->queries && e->query->reads_cte))
        return sdb__defer_error(&e->arena, status, &node->error);
    TRY(status);
    *out = *value;
    return sdb__value_keep(&e->arena, out);
}

static int compare_listed(const void *a, const void *b)
{
    return sdb__value_compare(a, b, (enum ordered_text)((const struct value *)a)->spare);
}

/* qsort passes no context, so each value carries the collation. */
static void sort_list(struct node *node)
{
    for (unsigned i = 0; i < node->list_count; i++) node->list[i].spare = node->tagged.collation;
    qsort(node->list, node->list_count, sizeof *node->list, compare_listed);
}

static sdb_status bind_list(struct execution *e, struct node *node)
{
    bool has_only_ints = true;

    node->list = execution_alloc(e, node->code_count, sizeof *node->list);
    node->list_count = 0;
    if (!node->list) return SDB_NOMEM;
    for (unsigned i = 0; i < node->code_count; i++) {
        struct value *v = &node->list[node->list_count];

        TRY(compute(e, node, node->codes[i], v));
        TRY(convert_for_comparison(&e->arena, node->tagged.affinity, v));
        if (v->type == VALUE_NULL) continue;
        has_only_ints = has_only_ints && v->type == VALUE_INT;
        node->list_count++;
    }
    node->is_int_list = has_only_ints && node->list_count;
    sort_list(node);
    return SDB_OK;
}

/* Most nodes read the values of their constant arguments without computing those nodes. */
static void inherit_error(struct node *node)
{
    if (node->kind == NODE_CASE || node->kind == NODE_COALESCE || node->kind == NODE_AND ||
        node->kind == NODE_OR)
        return;
    for (unsigned i = 0; i < node->arg_count && !node->error; i++)
        if (node->args[i]->kind == NODE_CONSTANT) node->error = node->args[i]->error;
}

sdb_status sdb__vector_bind_constants(struct execution *e)
{
    struct node *const nodes = e->query->nodes;

    for (struct node *node = nodes; node; node = node->next) {
        node->error = NULL;
        if (node->kind == NODE_CONSTANT) TRY(compute(e, node, node->code, &node->value));
        if (node->kind == NODE_IN) TRY(bind_list(e, node));
    }
    for (struct node *node = nodes; node; node = node->next) {
        inherit_error(node);
        if (node->kind == NODE_LIKE) TRY(sdb__like_prepare(e, node));
        sdb__vector_bind_periods(node);
        if (node->kind != NODE_COMPARE || node->args[1]->kind != NODE_CONSTANT) continue;
        node->value = node->args[1]->value;
        TRY(convert_for_comparison(&e->arena, node->tagged.affinity, &node->value));
    }
    return SDB_OK;
}

/* ---- hints for a source ------------------------------------------------------------------- */

enum { HINTS_MAX = 16 };

static void add_hints(const struct node *node, struct vector_hint *hints, unsigned *count)
{
    if (node->kind == NODE_MEMO || node->kind == NODE_AND) add_hints(node->args[0], hints, count);
    if (node->kind == NODE_RANGE || node->kind == NODE_AND) add_hints(node->args[1], hints, count);
    if (node->kind == NODE_COMPARE && node->has_bounds && !node->error &&
        node->tagged.collation == ORDERED_BYTES && *count < HINTS_MAX)
        hints[(*count)++] = (struct vector_hint){node->args[0]->slot->source_column,
                                                 (uint8_t)sdb__vector_accepted(node), node->value};
}

sdb_status sdb__vector_list_hints(struct execution *e, unsigned relation,
                                  struct vector_request *request)
{
    const struct typed_query *q = e->query;
    struct vector_hint *hints = execution_alloc(e, HINTS_MAX, sizeof *hints);

    if (!hints) return SDB_NOMEM;
    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
        if (c->local == (int)relation) add_hints(c->node, hints, &request->hint_count);
    request->hints = hints;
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
    const bool has_own = order == ORDERED_DECIMAL && b->decimal_min.type != VALUE_NULL;
    const struct value *min = has_own ? &b->decimal_min : &b->min;
    const struct value *max = has_own ? &b->decimal_max : &b->max;
    const int low = min->type == VALUE_NULL ? -1 : sdb__value_compare(min, constant, order);
    const int high = max->type == VALUE_NULL ? 1 : sdb__value_compare(max, constant, order);

    if (!b->has_values || constant->type == VALUE_NULL) return false;
    /* Bounds in byte order hold for timestamps, and in other orders only around a single value. */
    if (order != ORDERED_BYTES && order != ORDERED_TIMESTAMP && !has_own &&
        sdb__value_compare(min, max, ORDERED_BYTES))
        return true;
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

    if (node->error) return true;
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

/* For a morsel with one text in the key column, such as the tag of a series. */
static bool has_text_key(const struct key_filter *filter, const struct value *text)
{
    const int64_t key = sdb__bytes_key(text->data, text->size);
    uint16_t row;

    if (filter->key.rule.collation != ORDERED_BYTES || filter->key.rule.affinity > AFFINITY_TEXT)
        return true;
    return sdb__join_index_find(filter->index, &key, (struct selection){sdb__vector_all, 1}, &row,
                                NULL) != 0;
}

/* Only integer keys are in the order of their values. */
static bool may_have_key(struct zone zone, const struct key_filter *filter)
{
    const struct int_range range = filter->index->range;
    const struct value low = value_int(range.low), high = value_int(range.high);
    struct vector_bounds b;

    if (!filter->index->count) return false;
    if (!filter->key.node->slot || !get_bounds(zone, filter->key.node, &b)) return true;
    if (filter->key.rule.matches_null && b.has_nulls) return true; /* the bounds leave NULL out */
    if (b.min.type == VALUE_TEXT && !sdb__value_compare(&b.min, &b.max, ORDERED_BYTES))
        return has_text_key(filter, &b.min);
    if (!filter->is_of_ints) return true;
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
