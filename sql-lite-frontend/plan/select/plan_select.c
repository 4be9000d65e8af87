/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_select.c: a SELECT as operators: sources, groups, results, DISTINCT, ORDER BY, LIMIT.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/plan/unread_values.h"
#include "sql-lite-frontend/plan/select/window.h"
#include "sql-lite-frontend/plan/select/plan_asof.h"
#include "sql-lite-frontend/plan/select/plan_group.h"
#include "sql-lite-frontend/plan/select/window_limit.h"
#include "sql-lite-frontend/batch/vector_plan.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/exec/row_generator.h"

/* ---- results ------------------------------------------------------------------------------ */

enum { MANY_RUNS = 1000 };

/* The result's columns, and behind them what ORDER BY needs beside them. */
struct results {
    struct code **codes;
    struct order *orders;
    unsigned width, all;
};

static bool plan_results(struct planner *planner, const struct select *core,
                         const struct scope *scope, struct results *r)
{
    unsigned at = 0;
    bool written;

    r->width = r->all = core->result.count;
    r->codes = sdb__plan_codes(planner, &core->result, core->order.count, scope);
    r->orders = sdb__plan_alloc(planner, core->order.count, sizeof *r->orders);
    if (!r->codes || !r->orders) return false;
    if (core->before) return true; /* that is the compound's order */
    for (const struct item *o = core->order.first; o; o = o->next) {
        const struct item *i = core->result.first;
        unsigned column = 0;

        while (i && i->expr != o->expr && !sdb__expr_same(i->expr, o->expr)) {
            i = i->next;
            column++;
        }
        if (!i) {
            column = r->all++;
            if (sdb__compile(planner, o->expr, scope, &r->codes[column]) != SDB_OK) return false;
        }
        r->orders[at++] = (struct order){column, (uint8_t)sdb__expr_collation(o->expr, &written),
                                         o->descending, o->nulls_last, o->nulls_first};
    }
    return true;
}

static uint8_t *collations_of(struct planner *planner, const struct select *core, bool own)
{
    uint8_t *list = sdb__plan_alloc(planner, core->column_count, 1);

    for (unsigned i = 0; list && i < core->column_count; i++)
        list[i] = own ? core->columns[i].own_collation : core->columns[i].collation;
    return list;
}

/*
 * What results are made of; of a table whose largest row is asked for, only that. `is_limited`: the
 * core's LIMIT will be applied, and is not just a hint.
 */
static struct op *plan_rows(struct planner *planner, struct select *core, struct cells *cells,
                            bool is_limited, bool *out_ordered)
{
    const struct select *outer = planner->limited;
    struct select end;
    const bool is_end = sdb__plan_ends(planner, core, &end);
    struct op *op;

    planner->limited = is_end ? &end : is_limited ? core : NULL;
    op = sdb__plan_from(planner, is_end ? &end : core, cells, out_ordered);
    planner->limited = outer;
    if (!is_end) return op;
    if (*out_ordered) op = sdb__plan_limit(planner, op, &end, cells);
    *out_ordered = false;
    return op;
}

/* plan_results, which tells its subqueries how often they will run if that is known and large. */
static bool plan_results_of(struct planner *planner, const struct select *core, double rows,
                            const struct scope *scope, struct results *r)
{
    const double runs = planner->runs;
    const bool runs_often = planner->runs_often;
    bool planned;

    if (rows > MANY_RUNS && !core->limit) planner->runs = rows;
    planner->runs_often = rows > RUNS_FEW && !core->limit;
    planned = plan_results(planner, core, scope, r);
    planner->runs = runs;
    planner->runs_often = runs_often;
    return planned;
}

/*
 * ORDER BY. An approximate order is cut into pages as it comes, and then each page is sorted, so
 * that no row is on two of them. With `skips_offset` that takes the OFFSET out of the SELECT.
 */
static struct op *plan_sort(struct planner *planner, struct select *core, struct cells *cells,
                            struct op *op, const struct results *r, bool skips_offset)
{
    const unsigned count = core->order.count;

    if (!core->presorted || !core->is_approximate)
        return sdb__op_sort(planner, op, r->orders, count, core->presorted, r->width);
    op = sdb__op_sort(planner, op, r->orders, count, core->presorted, r->all);
    op = (skips_offset ? sdb__plan_limit : sdb__plan_first_rows)(planner, op, core, cells);
    if (skips_offset) core->offset = NULL;
    return sdb__op_sort(planner, op, r->orders, count, 0, r->width);
}

/* In SQLite's order, last_insert_rowid() follows the rows that a statement has inserted so far. */
static struct op *plan_projection(struct planner *planner, const struct select *core,
                                  struct op *rows, struct code **codes, unsigned count)
{
    if (planner->changers && planner->has_sqlite_order &&
        sdb__select_reads_last_rowid(&(struct select){.result = core->result}))
        return sdb__op_project_singly(planner, rows, codes, count);
    return sdb__op_project(planner, rows, codes, count);
}

/* The operators of plan_core. With `typed`, that query reads the sources, and may group them. */
static struct op *plan_clauses(struct planner *planner, struct select *core, struct cells *cells,
                               bool skips_offset, bool *out_ordered, struct typed_query *typed,
                               struct group_stage stage)
{
    struct gathering calls = {.planner = planner, .core = core};
    struct results r = {0};
    struct scope scope;
    struct code *having = NULL, **filters;
    struct op *op, *top;
    bool ordered = false;

    if (core->windowed && !sdb__windows_gather(&calls)) return NULL;
    op = typed            ? sdb__vector_from(typed)
         : core->windowed ? sdb__plan_window_input(&calls, cells, &ordered)
                          : plan_rows(planner, core, cells, !out_ordered, &ordered);
    if (!op) return NULL;
    if (core->aggregates || core->group.count)
        op = sdb__plan_groups(planner, core, op, cells, typed, !stage.plan);
    if (op && stage.plan) op = stage.plan(planner, stage.state, core, op, cells);
    if (stage.plan) ordered = false; /* it sorts the groups its own way */
    if (!op) return NULL;
    scope = (struct scope){op->bindings, op->width, cells};
    if (core->having) {
        filters = sdb__plan_alloc(planner, 1, sizeof *filters);
        if (!filters || sdb__compile(planner, core->having, &scope, &having) != SDB_OK) return NULL;
        filters[0] = having;
        op = sdb__op_filter(planner, op, filters, 1, NULL, 0);
    }
    if (core->windowed) {
        op = op ? sdb__plan_windows(&calls, op, cells, typed) : NULL;
        if (!op) return NULL;
        scope = (struct scope){op->bindings, op->width, cells};
    }
    if (op && typed && (top = sdb__vector_results(typed, op, collations_of(planner, core, true))))
        return top;
    if (!op || planner->p->status != SDB_OK) return NULL;
    if (!plan_results_of(planner, core, op->rows, &scope, &r)) return NULL;
    op = plan_projection(planner, core, op, r.codes, ordered ? r.width : r.all);
    if (out_ordered) *out_ordered = ordered;
    if (out_ordered && !ordered) return op;
    if (core->distinct)
        op = sdb__op_distinct(planner, op, r.width, collations_of(planner, core, true), ordered);
    if (core->order.count && !core->before && !ordered)
        op = plan_sort(planner, core, cells, op, &r, skips_offset);
    return op;
}

/*
 * One SELECT, or VALUES. With `out_ordered` its ORDER BY and DISTINCT are wishes, which hold if a
 * key or an index has that order: then it becomes true. `skips_offset`: the caller does not need
 * the rows before the OFFSET.
 */
static struct op *plan_core(struct planner *planner, struct select *core, struct cells *cells,
                            bool skips_offset, bool *out_ordered)
{
    const bool is_part = core->engine != ENGINE_ANY; /* it was rewritten with its whole */
    struct typed_query *typed = NULL;
    struct group_stage stage = {0};
    struct select *copy = NULL;
    struct op *op;
    bool has_vectors;

    if (core->generator) return core->generator->plan(planner, core->generator);
    if (core->values) return sdb__op_values(planner, core, &(struct scope){NULL, 0, cells});
    op = core->is_asof ? sdb__plan_asof(planner, core, cells) : NULL;
    if (op || (!is_part && !sdb__plan_views(planner, core))) return op;
    if (core->aggregates || core->group.count || core->windowed)
        EACH_FEATURE(feature)
            if ((*feature)->prepare_groups && !(*feature)->prepare_groups(planner, core, &stage))
                return NULL;
    if (!out_ordered && core->limit) sdb__plan_push_limit(planner, core);
    has_vectors = !out_ordered && sdb__vector_may_run(planner, core);
    EACH_FEATURE(feature)
        if (!is_part && (*feature)->rewrite && !(*feature)->rewrite(planner, core)) return NULL;
    if (has_vectors) typed = sdb__vector_analyze(planner, core, cells, &copy);
    if (planner->p->status != SDB_OK) return NULL;
    if (!typed) {
        const struct outlined *outer = planner->outlined;

        if (planner_optimizes(planner, OPTIMIZE_PUSHDOWN)) sdb__outline_sources(planner, core);
        sdb__index_note_compared(core);
        op = plan_clauses(planner, core, cells, skips_offset, out_ordered, NULL, stage);
        planner->outlined = outer;
        return op;
    }
    op = plan_clauses(planner, copy, cells, false, NULL, typed, stage);
    return op && sdb__vector_plan_storage(typed) ? op : NULL;
}

/* ---- compounds ---------------------------------------------------------------------------- */

/*
 * What ORDER BY and LIMIT of a compound want. Of each side of a UNION those are its own first rows
 * at most, to which a key or an index may lead. The sides of EXCEPT and INTERSECT are merged, if
 * they come in that order.
 */
struct firsts {
    const struct order *orders; /* NULL: all rows are wanted */
    unsigned count;
    struct expr *limit, *offset;
    bool distinct; /* equal rows count once */
};

/* The order in a side's own terms; empty: it has none that compare the same way. */
static struct items own_order(struct parse *p, const struct select *side, const struct firsts *of)
{
    struct items order = {0};
    bool written;

    for (const struct order *o = of->orders; o < of->orders + of->count; o++) {
        const struct item *i = side->result.first;

        for (unsigned k = 0; k < o->column; k++) i = i->next;
        if (sdb__expr_collation(i->expr, &written) != o->collation &&
            !MUTANT(side_ordered_its_own_way))
            return (struct items){0};
        order = sdb__parse_add(p, order, i->expr, (struct token){0});
        if (p->status != SDB_OK) return (struct items){0};
        order.last->descending = o->descending;
        order.last->nulls_first = o->nulls_first;
        order.last->nulls_last = o->nulls_last;
    }
    return order;
}

/* Its first rows; with `out_ordered` all of them, in that order if it comes so (plan_core). */
static struct op *plan_side(struct planner *planner, struct select *side, struct cells *cells,
                            const struct firsts *firsts, bool *out_ordered)
{
    struct items order = {0};
    struct select was;
    struct op *op;

    if (firsts->orders && !side->values && !side->aggregates && !side->group.count &&
        !side->windowed)
        order = own_order(planner->p, side, firsts);
    if (planner->p->status != SDB_OK) return NULL;
    if (!order.count) return plan_core(planner, side, cells, true, NULL);
    was = *side;
    side->before = NULL;
    side->order = order;
    side->limit = firsts->limit;
    side->offset = firsts->offset;
    side->distinct = side->distinct || firsts->distinct;
    op = plan_core(planner, side, cells, false, out_ordered);
    if (!out_ordered) op = sdb__plan_first_rows(planner, op, side, cells);
    side->before = was.before;
    side->order = was.order;
    side->limit = was.limit;
    side->offset = was.offset;
    side->distinct = was.distinct;
    return op;
}

/*
 * Has rows tie only if they are equal, byte by byte: columns that the order lacks come behind it,
 * as they do in what a compound gives. With other collations all rows are wanted.
 */
static void make_total(struct planner *planner, struct firsts *firsts, const struct select *of)
{
    struct order *orders =
        sdb__plan_alloc(planner, firsts->count + of->column_count, sizeof *orders);

    if (orders) memcpy(orders, firsts->orders, firsts->count * sizeof *orders);
    for (unsigned column = 0; orders && column < of->column_count; column++) {
        unsigned k = 0;

        while (k < firsts->count && orders[k].column != column) k++;
        if (k == firsts->count) orders[firsts->count++] = (struct order){.column = column};
        if (orders[k].collation != ORDERED_BYTES || of->columns[column].collation != ORDERED_BYTES)
            orders = NULL;
    }
    firsts->orders = orders;
}

/* Is all of it EXCEPT and INTERSECT? */
static bool may_merge(const struct select *last)
{
    while (last->before && last->compound >= COMPOUND_EXCEPT) last = last->before;
    return !last->before;
}

/*
 * All rows of such a compound. *out_ordered: they come in order, since those of the first side do;
 * another side is sorted for that if it is the smaller one.
 */
static struct op *plan_merged(struct planner *planner, struct select *last, struct cells *cells,
                              const struct firsts *firsts, bool *out_ordered)
{
    enum compound how = (enum compound)last->compound;
    struct op *left, *right;
    bool ordered = false;

    if (!last->before) return plan_side(planner, last, cells, firsts, out_ordered);
    left = plan_merged(planner, last->before, cells, firsts, out_ordered);
    if (!left) return NULL;
    right = plan_side(planner, last, cells, *out_ordered ? firsts : &(struct firsts){0}, &ordered);
    if (!right) return NULL;
    *out_ordered = *out_ordered && (ordered || right->rows < left->rows);
    if (!*out_ordered)
        return sdb__op_compound(planner, left, right, how, collations_of(planner, last, false));
    if (!ordered)
        right = sdb__op_sort(planner, right, firsts->orders, firsts->count, 0, right->width);
    return sdb__op_compound_in_order(planner, left, right, how, firsts->orders, firsts->count);
}

static struct op *plan_chain(struct planner *planner, struct select *last, struct cells *cells,
                             struct firsts firsts)
{
    const bool cannot_retry = planner->retry.is_impossible;
    struct op *left = NULL, *right;
    bool ordered = false;

    if (last->before && last->compound != COMPOUND_UNION_ALL) {
        firsts.distinct = !MUTANT(side_limited_with_doubles);
        if (last->compound != COMPOUND_UNION && !may_merge(last)) firsts.orders = NULL;
        if (firsts.orders) make_total(planner, &firsts, last);
    }
    if (firsts.orders && last->before && last->compound >= COMPOUND_EXCEPT) {
        const struct select bounds = {.limit = firsts.limit, .offset = firsts.offset};
        struct op *all = plan_merged(planner, last, cells, &firsts, &ordered);

        return ordered ? sdb__plan_first_rows(planner, all, &bounds, cells) : all;
    }
    if (last->before && !(left = plan_chain(planner, last->before, cells, firsts))) return NULL;
    planner->retry.is_impossible |= left != NULL;
    right = plan_side(planner, last, cells, &firsts, NULL);
    planner->retry.is_impossible = cannot_retry;
    return left ? sdb__op_compound(planner, left, right, (enum compound)last->compound,
                                   collations_of(planner, last, false))
                : right;
}

/* Tells the leading arms of an unordered UNION ALL that no more than its LIMIT is read of them. */
static void limit_arms(const struct select *last)
{
    if (!sdb__limit_is_fixed(last->limit) || !sdb__limit_is_fixed(last->offset)) return;
    for (const struct select *s = last; s->before; s = s->before)
        if (s->compound != COMPOUND_UNION_ALL) return;
    for (struct select *s = last->before; s; s = s->before) {
        s->limit = last->limit;
        s->offset = last->offset;
    }
}

struct op *sdb__plan_select(struct planner *planner, struct select *select, struct cells *cells,
                            int number)
{
    const struct order *orders = NULL;
    struct firsts firsts = {0};
    struct op *op;

    for (struct with *with = select->with; with; with = with->next) {
        with->around = cells;
        if (with->reaches) with->shared = NULL; /* that was made for others */
    }
    if (select->with && planner_optimizes(planner, OPTIMIZE_PUSHDOWN))
        sdb__note_unread_cte_columns(planner->p, select);
    if (select->before && select->order.count && !(orders = sdb__plan_orders(planner, select)))
        return NULL;
    if (orders && select->limit && sdb__limit_is_fixed(select->limit) &&
        sdb__limit_is_fixed(select->offset))
        firsts = (struct firsts){orders, select->order.count, select->limit, select->offset, false};
    if (select->before && select->limit && !orders) limit_arms(select);
    op = plan_chain(planner, select, cells, firsts);
    if (op && orders) op = sdb__op_sort(planner, op, orders, select->order.count, 0, op->width);
    return sdb__op_as_source(sdb__plan_limit(planner, op, select, cells), number);
}
