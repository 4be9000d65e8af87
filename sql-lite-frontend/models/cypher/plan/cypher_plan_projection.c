/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_plan_projection.c: WITH and RETURN, as SQL's projection, grouping, DISTINCT, sort, limit
 * and filter operators.
 *
 * Those operators compare values as SQL does. So each is given key columns that have Cypher's order
 * and equivalence, and carries the values beside them.
 */
#include "sql-lite-frontend/models/cypher/plan/cypher_plan.h"
#include "sql-lite-frontend/plan/select/plan_group.h"

bool sdb__cy_ignores_duplicates(const struct cy_clause *clause)
{
    for (unsigned i = 0; i < clause->items.count; i++)
        if (clause->items.at[i]->expr->is_random) return false;
    for (unsigned i = 0; i < clause->aggregates.count; i++) {
        const struct cy_expr *x = clause->aggregates.at[i]->expr;

        if (!x->flag && x->function->types) return false; /* only min and max have no fixed type */
    }
    return clause->is_distinct || clause->aggregates.count;
}

static struct code *code_of(struct cy_planner *p, const struct cy_stream *s,
                            const struct cy_expr *x, enum cy_code_kind kind)
{
    const struct scope scope = cy_scope_of(s);

    return sdb__cy_code(p, x, &scope, kind);
}

static struct code *code_of_variable(struct cy_planner *p, const struct cy_stream *s,
                                     struct cy_variable *variable, enum cy_code_kind kind)
{
    return code_of(p, s, sdb__cy_reference(p->c, variable, 0), kind);
}

/* Adds the grouping keys, or else the columns that contain aggregates. */
static void add_items(struct cy_planner *p, struct cy_columns *columns, const struct cy_stream *s,
                      const struct cy_clause *clause, bool keys)
{
    for (unsigned i = 0; i < clause->items.count; i++) {
        const struct cy_item *item = clause->items.at[i];

        if (item->is_key != keys) continue;
        if (item->expr->kind == X_VARIABLE && item->expr->variable == item->variable) continue;
        sdb__cy_add_column(p, columns, code_of(p, s, item->expr, CY_CODE_VALUE), item->variable);
    }
}

static void extend(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause,
                   struct cy_columns *columns)
{
    if (!columns->codes.count) return;
    sdb__cy_add_live(p, columns, s, clause->first);
    sdb__cy_project(p, s, columns);
}

/* Adds the columns that clause `number` or a later one uses. Returns whether any is converted. */
static bool add_live_as(struct cy_planner *p, struct cy_columns *columns, const struct cy_stream *s,
                        unsigned number, enum cy_code_kind kind)
{
    bool converts = false;

    for (const struct binding *b = s->op->bindings; b < s->op->bindings + s->op->width; b++) {
        struct cy_variable *v = cy_is_live(p, b, number) ? p->c->variables.at[b->column] : NULL;

        if (!v) continue;
        sdb__cy_add_column(p, columns, code_of_variable(p, s, v, kind), v);
        converts |= (v->types & T_CONTAINER) != 0;
    }
    return converts;
}

void sdb__cy_resolve_shared(struct cy_planner *p, struct cy_stream *s)
{
    struct cy_columns columns = {0};

    if (add_live_as(p, &columns, s, 0, CY_CODE_UNSHARE)) sdb__cy_project(p, s, &columns);
}

/* ---- grouping ----------------------------------------------------------------------------- */

/* `operand`: the variable that holds the first argument of a DISTINCT aggregate. */
static struct aggregate plan_aggregate(struct cy_planner *p, const struct cy_stream *s,
                                       const struct cy_expr *x, struct cy_variable *operand)
{
    struct cy_aggregate_call *site = sdb__cy_new(p->c, 1, sizeof *site);
    struct aggregate a = {.function = &site->function, .distinct = x->flag, .has_key = x->flag,
                          .args = sdb__cy_new(p->c, x->args.count + 1, sizeof(void *))};

    *site = (struct cy_aggregate_call){*x->function->aggregate, p->context, x};
    if (operand) a.args[a.arg_count++] = code_of_variable(p, s, operand, CY_CODE_KEY);
    for (unsigned i = 0; i < x->args.count; i++)
        a.args[a.arg_count++] = operand && !i ? code_of_variable(p, s, operand, CY_CODE_VALUE)
                                              : code_of(p, s, x->args.at[i], CY_CODE_VALUE);
    return a;
}

/* Computes the keys and the operands of DISTINCT, which are each needed as key and as value. */
static struct cy_variable **plan_inputs(struct cy_planner *p, struct cy_stream *s,
                                        const struct cy_clause *clause)
{
    struct cy_variable **operands = sdb__cy_new(p->c, clause->aggregates.count, sizeof(void *));
    struct cy_columns columns = {0};

    add_items(p, &columns, s, clause, true);
    for (unsigned i = 0; i < clause->aggregates.count; i++) {
        const struct cy_expr *x = clause->aggregates.at[i]->expr;

        if (!x->flag) continue;
        operands[i] = sdb__cy_variable(p->c, NULL, x->args.at[0]->types);
        sdb__cy_add_column(p, &columns, code_of(p, s, x->args.at[0], CY_CODE_VALUE), operands[i]);
    }
    extend(p, s, clause, &columns);
    return operands;
}

static void plan_grouping(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    struct cy_variable **operands = plan_inputs(p, s, clause);
    struct grouping by = {.count = clause->aggregates.count};
    struct cy_columns keys = {0}, values = {0};
    struct binding *b;

    for (unsigned i = 0; i < clause->items.count; i++) {
        struct cy_variable *v = clause->items.at[i]->variable;

        if (!clause->items.at[i]->is_key) continue;
        sdb__cy_add_column(p, &keys, code_of_variable(p, s, v, CY_CODE_KEY), NULL);
        sdb__cy_add_column(p, &values, code_of_variable(p, s, v, CY_CODE_SHARE), v);
    }
    by.keys = keys.codes.at;
    by.bare = values.codes.at;
    by.key_count = by.bare_count = keys.codes.count;
    by.collations = sdb__cy_new(p->c, by.key_count, 1);
    by.aggregates = sdb__cy_new(p->c, by.count, sizeof *by.aggregates);
    for (unsigned i = 0; i < by.count; i++)
        by.aggregates[i] = plan_aggregate(p, s, clause->aggregates.at[i]->expr, operands[i]);
    s->op = sdb__cy_add_op(p, sdb__plan_grouping(p->planner, s->op, &by, NULL));
    b = s->op->bindings + by.key_count;
    for (unsigned i = 0; i < by.count + values.variables.count; i++) {
        b[i].source = CY_SOURCE;
        b[i].column = i < by.count ? clause->aggregates.at[i]->variable->id
                                   : values.variables.at[i - by.count]->id;
    }
    if (by.key_count) sdb__cy_resolve_shared(p, s);
}

/* ---- the clause --------------------------------------------------------------------------- */

static void plan_distinct(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    struct cy_columns columns = {0};
    unsigned count;

    for (unsigned i = 0; i < clause->items.count; i++)
        sdb__cy_add_column(p, &columns,
                           code_of_variable(p, s, clause->items.at[i]->variable, CY_CODE_KEY),
                           NULL);
    if (!clause->items.count) /* WITH DISTINCT * without variables */
        sdb__cy_add_column(p, &columns, code_of(p, s, sdb__cy_expr(p->c, X_LITERAL, 0, NULL, NULL),
                                                CY_CODE_VALUE), NULL);
    count = columns.codes.count;
    extend(p, s, clause, &columns);
    sdb__cy_distinct(p, s, count);
}

static void plan_order(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    struct order *orders = sdb__cy_new(p->c, clause->orders.count, sizeof *orders);
    struct cy_columns columns = {0};
    unsigned width;

    (void)add_live_as(p, &columns, s, clause->last + 1, CY_CODE_SHARE);
    width = columns.codes.count;
    for (unsigned i = 0; i < clause->orders.count; i++) {
        const struct cy_item *item = clause->orders.at[i];

        orders[i] = (struct order){.column = width + i, .descending = item->is_descending,
                                   .nulls_last = !item->is_descending,
                                   .nulls_first = item->is_descending};
        sdb__cy_add_column(p, &columns, code_of(p, s, item->expr, CY_CODE_ORDER), NULL);
    }
    sdb__cy_project(p, s, &columns);
    s->op = sdb__cy_add_op(p, sdb__op_sort(p->planner, s->op, orders, clause->orders.count, 0,
                                           width));
}

void sdb__cy_plan_projection(struct cy_planner *p, struct cy_stream *s,
                             const struct cy_clause *clause)
{
    struct cy_columns columns = {0};

    if (clause->aggregates.count) plan_grouping(p, s, clause);
    add_items(p, &columns, s, clause, !clause->aggregates.count);
    extend(p, s, clause, &columns);
    if (clause->is_distinct) plan_distinct(p, s, clause);
    if (clause->orders.count) plan_order(p, s, clause);
    if (clause->skip || clause->limit) {
        struct code *limit = sdb__cy_count_code(p, clause->limit, s->has_writes ? s->op : NULL);

        s->op = sdb__cy_add_op(p, sdb__op_limit(p->planner, s->op, limit,
                                                sdb__cy_count_code(p, clause->skip, NULL), true));
    }
    if (clause->orders.count) sdb__cy_resolve_shared(p, s); /* LIMIT must follow the sort */
    sdb__cy_filter(p, s, &clause->where, clause->where != NULL);
}
