/* SPDX-License-Identifier: Apache-2.0 */
/*
 * qualify.c: rewrites QUALIFY and DISTINCT ON as filters over subqueries.
 *
 *     SELECT DISTINCT ON (k) a FROM t QUALIFY q ORDER BY o
 *
 *     SELECT a FROM (SELECT *, row_number() OVER (PARTITION BY k ORDER BY o) AS n
 *                    FROM (SELECT a, o, k, q FROM t) WHERE q)
 *     WHERE n = 1 ORDER BY o
 *
 * Each level keeps the columns of the one below in their positions.
 */
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/grouped_columns.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/types/typing.h"

unsigned sdb__select_expose(struct parse *p, struct select *inner, struct expr *x)
{
    unsigned position = 0;

    if (p->status != SDB_OK) return 0;
    for (const struct item *i = inner->result.first; i; i = i->next, position++)
        if (sdb__expr_same(i->expr, x)) return position;
    inner->result = items_with(p, inner->result, x);
    return position;
}

static const unsigned *expose_terms(struct parse *p, struct select *inner, struct items terms)
{
    unsigned *positions = sdb__parse_array(p, terms.count, sizeof *positions), count = 0;

    for (const struct item *i = terms.first; positions && i; i = i->next)
        positions[count++] = sdb__select_expose(p, inner, i->expr);
    return positions;
}

/* A copy of `terms` that reads the columns at `positions` of the only source of `outer`. */
static struct items terms_over(struct parse *p, const struct select *outer, struct items terms,
                               const unsigned *positions)
{
    struct items list = {0};

    for (const struct item *i = terms.first; i && positions && p->status == SDB_OK; i = i->next) {
        list = items_with(p, list, sdb__source_column(p, outer->from.first, *positions++));
        list.last->descending = i->descending;
        list.last->nulls_first = i->nulls_first;
        list.last->nulls_last = i->nulls_last;
    }
    return list;
}

/* Makes `outer` return the first `width` columns of `inner`. */
static bool select_from_level(struct resolver *r, struct select *outer, struct select *inner,
                              unsigned width)
{
    struct source *source = sdb__parse_alloc(r->p, sizeof *source);

    if (r->p->status == SDB_OK) sdb__resolve_facts(r, inner);
    if (r->p->status != SDB_OK) return false;
    *source = (struct source){.select = inner, .number = r->next_source++, .at = inner->at,
                              .columns = inner->columns, .column_count = inner->column_count};
    outer->from = (struct sources){source, source, 1};
    for (unsigned i = 0; i < width; i++)
        outer->result = items_with(r->p, outer->result, sdb__source_column(r->p, source, i));
    return r->p->status == SDB_OK;
}

struct select *sdb__select_split(struct parse *p, struct select *core)
{
    struct select *inner = sdb__parse_alloc(p, sizeof *inner);

    *inner = (struct select){.result = core->result, .from = core->from, .where = core->where,
                             .group = core->group, .having = core->having, .at = core->at,
                             .windows = core->windows, .outer = core->outer, .of = core->of,
                             .names = core->names, .is_standard = core->is_standard};
    if (!core->before) inner->order = core->order;
    core->result = core->group = (struct items){0};
    core->where = core->having = core->qualify = core->distinct_on = NULL;
    core->windows = NULL;
    return inner;
}

void sdb__resolve_lowest_level(struct resolver *r, struct select *inner, struct expr *qualify,
                               const struct items *keys)
{
    /* Both systems that have DISTINCT ON prefer a value to NULL in ascending order. */
    for (struct item *i = inner->order.first; keys->count && i; i = i->next)
        i->nulls_last = !i->nulls_first;
    sdb__resolve_arm(r, inner);
    inner->may_aggregate = inner->aggregates || inner->group.count;
    inner->may_window = true;
    sdb__resolve_over(r, qualify, inner);
    sdb__resolve_terms(r, inner, keys, true);
    inner->may_aggregate = inner->may_window = false;
    sdb__match_group_terms(r->p, inner, qualify);
    for (const struct item *i = keys->first; i; i = i->next)
        sdb__match_group_terms(r->p, inner, i->expr);
    if (qualify && !inner->windowed)
        sdb__parse_fail(r->p, SDB_INVALID, qualify->at,
                        "QUALIFY needs a window function in the query; use WHERE or HAVING");
    if (r->p->status != SDB_OK) return;
    sdb__collation_check_clauses(r, inner);
    sdb__rewrite_special_joins(r, inner);
    sdb__ask_rows(r, inner);
}

/* Makes `core` return the first row of each partition of `ranked`. */
static void keep_first_rows(struct resolver *r, struct select *core, struct select *ranked,
                            struct window window, unsigned width)
{
    struct parse *p = r->p;
    struct expr *rank = sdb__parse_named_call(p, "row_number", (struct items){0}, core->at);
    struct window *own = sdb__parse_alloc(p, sizeof *own);
    unsigned position;
    bool exists;

    *own = window;
    rank->window = own;
    rank->owner = ranked;
    rank->function = sdb__function_find(NULL, "row_number", 0, &exists);
    ranked->windowed = true;
    position = sdb__select_expose(p, ranked, rank);
    if (!select_from_level(r, core, ranked, width)) return;
    core->where = sdb__parse_binary(p, OP_EQ, sdb__source_column(p, core->from.first, position),
                                    sdb__parse_constant(p, value_int(1), core->at));
}

void sdb__resolve_qualified(struct resolver *r, struct select *core)
{
    struct parse *p = r->p;
    struct expr *qualify = core->qualify;
    const struct items keys = core->distinct_on ? core->distinct_on->list : (struct items){0};
    struct select *inner = sdb__select_split(p, core);
    struct select *filtered = keys.count ? sdb__parse_alloc(p, sizeof *filtered) : core;
    const unsigned *order_positions, *key_positions;
    unsigned width, condition;
    struct items order;

    if (p->status != SDB_OK) return;
    sdb__resolve_lowest_level(r, inner, qualify, &keys);
    sdb__type_lenient_condition(p, &qualify);
    width = inner->result.count;
    order = inner->order;
    inner->order = (struct items){0};
    order_positions = expose_terms(p, inner, order);
    key_positions = expose_terms(p, inner, keys);
    condition = qualify ? sdb__select_expose(p, inner, qualify) : 0;
    if (!select_from_level(r, filtered, inner, keys.count ? inner->result.count : width)) return;
    if (qualify) filtered->where = sdb__source_column(p, filtered->from.first, condition);
    if (keys.count)
        keep_first_rows(r, core, filtered,
                        (struct window){.partition = terms_over(p, filtered, keys, key_positions),
                                        .order = terms_over(p, filtered, order, order_positions),
                                        .to.kind = BOUND_CURRENT}, width);
    if (!core->before) core->order = terms_over(p, core, order, order_positions);
    if (p->status == SDB_OK) sdb__resolve_facts(r, core);
}
