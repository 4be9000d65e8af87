/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_results.c: plans the result columns, DISTINCT and ORDER BY of a typed query.
 *
 * Expressions over the rows of FROM become outputs of the query itself. Those over groups or
 * windows are computed by a stage: a further typed query, whose only relation is that stream.
 */
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"

/* ---- projection --------------------------------------------------------------------------- */

static bool set_outputs(struct typed_query *q, struct expr *const *exprs, unsigned count)
{
    q->outputs = sdb__plan_alloc(q->planner, count, sizeof(struct node *));
    for (unsigned i = 0; q->outputs && i < count; i++)
        q->outputs[i] = sdb__vector_compile(q, exprs[i]);
    return sdb__vector_give_columns(q->planner, q->op, count);
}

static bool can_compile_all(const struct typed_query *q, struct expr *const *exprs, unsigned count)
{
    const bool feeds_operator = sdb__vector_feeds_operator(q->core);

    for (unsigned i = 0; i < count; i++) {
        if (feeds_operator ? sdb__vector_can_evaluate(exprs[i])
                           : sdb__vector_can_compile(q, exprs[i]))
            continue;
        if (feeds_operator)
            sdb__vector_explain_rows(q->planner, "RESULTS", "a user-defined collation");
        else
            sdb__vector_explain_expression(q->planner, "RESULTS", exprs[i]);
        return false;
    }
    return true;
}

static bool move_to_stage(void *context, struct expr *x)
{
    const struct relation *r = context;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < r->rows->width; i++) {
        if (r->rows->bindings[i].source != x->source || r->rows->bindings[i].column != x->column)
            continue;
        x->source = r->source->number;
        x->column = (int)i;
        break;
    }
    return true;
}

/* A query without outputs, whose relation has the columns of `input` as those of one new source. */
static struct typed_query *new_stage(struct typed_query *root, struct op *input)
{
    struct planner *planner = root->planner;
    struct typed_query *q = sdb__plan_alloc(planner, 1, sizeof *q);
    struct source *source = sdb__plan_alloc(planner, 1, sizeof *source);
    struct fact *columns = sdb__plan_alloc(planner, input->width, sizeof *columns);

    if (!q || !source || !columns) return NULL;
    for (unsigned i = 0; i < input->width; i++)
        columns[i] = (struct fact){.name = "", .used = true};
    *source = (struct source){.number = planner->next_source++, .columns = columns,
                              .column_count = input->width};
    q->planner = planner;
    q->root = root;
    q->core = root->core;
    q->reads_cte = root->reads_cte;
    q->is_volatile = root->is_volatile;
    q->is_drained = true;
    q->from = sdb__plan_alloc(planner, 1, sizeof *q->from);
    q->conditions = sdb__plan_alloc(planner, 1, sizeof *q->conditions);
    if (!q->from || !q->conditions) return NULL;
    *q->from = (struct from){.planner = planner, .cells = root->from->cells, .count = 1, .named = 1,
                             .sources = {source}};
    q->relations[0] = (struct relation){.source = source, .rows = input};
    return q;
}

/* A copy of an expression that reads the stage's relation. NULL: there is none, or no memory. */
static struct expr *copy_to_stage(struct typed_query *q, const struct expr *x)
{
    struct parse *p = q->planner->p;
    struct expr *copy = x && p->status == SDB_OK ? sdb__expr_copy(p, x) : NULL;

    if (p->status != SDB_OK) return NULL;
    (void)sdb__expr_walk_deep(copy, move_to_stage, q->relations);
    return copy;
}

static bool set_filter(struct typed_query *q, const struct expr *filter)
{
    q->conditions[q->condition_count++] = (struct condition){
        .node = sdb__vector_compile(q, filter), .needs = 1, .owner = -1, .local = 0};
    return q->conditions->node != NULL;
}

struct op *sdb__vector_project(struct typed_query *root, struct op *input,
                               struct expr *const *exprs, unsigned count, struct expr *filter)
{
    struct planner *planner = root->planner;
    struct typed_query *q;
    struct expr **moved;

    if (input == root->op && !root->aggregation && !filter) {
        const bool is_done = can_compile_all(root, exprs, count) && set_outputs(root, exprs, count);

        return is_done ? input : NULL;
    }
    q = new_stage(root, input);
    moved = sdb__plan_alloc(planner, count, sizeof(struct expr *));
    if (!q || !moved) return NULL;
    for (unsigned i = 0; i < count; i++) moved[i] = copy_to_stage(q, exprs[i]);
    filter = copy_to_stage(q, filter);
    if (planner->p->status != SDB_OK || !can_compile_all(q, moved, count)) return NULL;
    (void)sdb__op_as_source(input, q->relations->source->number);
    q->op = sdb__op_vector(q, q->from->count);
    if (!q->op || (filter && !set_filter(q, filter)) || !set_outputs(q, moved, count) ||
        !sdb__vector_plan_storage(q))
        return NULL;
    q->op->rows = input->rows;
    return q->op;
}

/* ---- the clauses after FROM and GROUP BY -------------------------------------------------- */

/* The result columns, and after them the further ones that the sort needs. */
struct result_list {
    struct expr **exprs;
    struct order *orders;
    unsigned count, order_count;
};

static unsigned find_or_add_result(struct result_list *list, struct expr *x)
{
    for (unsigned i = 0; i < list->count; i++)
        if (list->exprs[i] == x || sdb__expr_same(list->exprs[i], x)) return i;
    list->exprs[list->count] = x;
    return list->count++;
}

static bool list_results(struct typed_query *q, struct result_list *list)
{
    const struct select *core = q->core;
    const unsigned keys = q->aggregation ? q->aggregation->plan.layout.key_count : 0;
    bool is_written;

    list->exprs = sdb__plan_alloc(q->planner, core->result.count + core->order.count + keys,
                                  sizeof(struct expr *));
    list->orders = sdb__plan_alloc(q->planner, core->order.count + keys + 1, sizeof *list->orders);
    if (!list->exprs || !list->orders) return false;
    for (const struct item *i = core->result.first; i; i = i->next)
        list->exprs[list->count++] = i->expr;
    for (const struct item *i = core->order.first; i && !core->before; i = i->next)
        list->orders[list->order_count++] = (struct order){
            find_or_add_result(list, i->expr), (uint8_t)sdb__expr_collation(i->expr, &is_written),
            i->descending, i->nulls_last, i->nulls_first};
    return true;
}

/* Groups that tie are in the order of their keys. As terms, the keys replace a sort by them. */
static bool order_by_group_keys(struct typed_query *q, const struct op *groups,
                                struct result_list *list)
{
    const struct group_layout *layout = &q->aggregation->plan.layout;
    struct expr *keys = sdb__plan_alloc(q->planner, layout->key_count, sizeof *keys);

    for (unsigned i = 0; keys && i < layout->key_count; i++) {
        struct order order = {.collation = layout->collations[i]};
        bool is_known = false;

        keys[i] = (struct expr){.kind = EXPR_COLUMN, .source = groups->bindings[i].source,
                                .column = groups->bindings[i].column};
        order.column = find_or_add_result(list, &keys[i]);
        for (const struct order *o = list->orders; o < list->orders + list->order_count; o++)
            is_known |= o->column == order.column && o->collation == order.collation;
        if (!is_known) list->orders[list->order_count++] = order;
    }
    return keys != NULL;
}

/* Rows that tie, or all of them without ORDER BY, come in the order of their first appearance. */
static struct op *plan_distinct(struct typed_query *q, struct op *input, const uint8_t *collations,
                                struct result_list *list)
{
    const unsigned width = q->core->result.count;
    /* The row operator reads no more rows than a LIMIT needs. */
    const bool stops_early = q->core->limit && !list->order_count;
    struct op *op = stops_early ? NULL : sdb__vector_distinct(q, input, collations, width);

    if (!op) {
        sdb__vector_explain_rows(q->planner, "DISTINCT",
                                 stops_early ? "it can stop at its LIMIT"
                                             : "a user-defined collation");
        return sdb__op_distinct(q->planner, input, width, collations, false);
    }
    q->is_drained = true;
    list->orders[list->order_count] = (struct order){.column = list->count};
    if (!list->order_count)
        return sdb__vector_default_order(q->planner, op, list->orders, 1, width,
                                         &q->is_distinct_unordered);
    list->order_count++;
    return op;
}

/* Row operators compute results only for the rows that a LIMIT lets through. */
static bool needs_lazy_results(const struct select *core)
{
    if (!core->limit || core->order.count) return false;
    for (const struct item *i = core->result.first; i; i = i->next)
        if (sdb__expr_may_reject(i->expr)) return true;
    return !core->distinct;
}

struct op *sdb__vector_results(struct typed_query *q, struct op *input, const uint8_t *collations)
{
    const struct select *core = q->core;
    struct result_list list = {0};
    bool sorts_groups;
    struct op *op;

    if (!is_stream_of(input, q) || needs_lazy_results(core)) return NULL;
    if (!list_results(q, &list)) return NULL;
    sorts_groups = list.order_count && q->aggregation && !core->windowed && !core->distinct;
    if (sorts_groups && !order_by_group_keys(q, input, &list)) return NULL;
    op = sdb__vector_project(q, input, list.exprs, list.count, NULL);
    if (!op) return NULL;
    q->is_unordered |= sorts_groups;
    q->is_drained |= list.order_count > 0;
    if (core->distinct) op = plan_distinct(q, op, collations, &list);
    if (list.order_count)
        op = sdb__op_sort(q->planner, op, list.orders, list.order_count, 0, core->result.count);
    return op;
}
