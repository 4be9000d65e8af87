/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subquery.c: a SELECT within an expression.
 *
 * Idea: its plan takes what it needs of the rows outside from cells. For each row of the batch they
 *   are set, and the plan is run if they differ from what they were; so one that needs nothing runs
 *   once, and one that needs a column in which values repeat runs once for each run of them.
 * The twin of one that needs nothing has no plan: it reads what the original has found.
 * For IN the rows are kept as keys, in the file if memory is short, and the others are looked up.
 * For ANY only the least and the greatest key are kept.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/exec/twin.h"

/* A key for IN. *out_whole: no part of it is nothing. */
static sdb_status make_key(struct subquery *q, struct eval *e, const struct value *const *values,
                           bool *out_whole)
{
    q->set.key.size = 0;
    *out_whole = true;
    for (unsigned i = 0; i < q->width; i++) {
        struct value v = *values[i];

        *out_whole = *out_whole && v.type != VALUE_NULL;
        TRY(sdb__value_apply(&e->texts, (enum affinity)q->affinities[i], &v));
        TRY(collate_key(e->run, &q->set.key, &v, q->collations[i]));
    }
    return SDB_OK;
}

static int compare_with_extreme(const struct subquery *q, int which)
{
    return compare_bytes(q->set.key.data, q->set.key.size, q->extremes[which].data,
                         q->extremes[which].size);
}

static sdb_status widen_extremes(struct subquery *q, const sdb_allocator *allocator)
{
    for (int which = 0; which < 2; which++) {
        if (q->extremes[which].size && (compare_with_extreme(q, which) > 0) != which) continue;
        q->extremes[which].size = 0;
        TRY(sdb__buffer_append(allocator, &q->extremes[which], q->set.key.data, q->set.key.size));
    }
    return SDB_OK;
}

static bool holds_for_any(const struct subquery *q)
{
    if (!q->extremes[0].size) return false;
    switch (q->comparison) {
    case OP_LT: return compare_with_extreme(q, 1) < 0;
    case OP_LE: return compare_with_extreme(q, 1) <= 0;
    case OP_GT: return compare_with_extreme(q, 0) > 0;
    case OP_GE: return compare_with_extreme(q, 0) >= 0;
    default: return compare_with_extreme(q, 0) != 0 || compare_with_extreme(q, 1) != 0;
    }
}

static sdb_status gather_keys(struct subquery *q, struct eval *e)
{
    const struct value **values = q->values;
    bool whole, is_new;

    for (unsigned row = 0; row < q->plan->count; row++) {
        for (unsigned i = 0; i < q->width; i++)
            values[i] = &q->plan->bindings[i].values[row & q->plan->bindings[i].mask];
        TRY(make_key(q, e, values, &whole));
        q->any = true;
        q->has_null = q->has_null || !whole;
        if (q->width > 1) TRY(sdb__rowlist_add(&q->rows, e->run, q->plan->bindings, row));
        if (!whole) continue;
        TRY(q->comparison ? widen_extremes(q, e->run->allocator)
                          : sdb__spillset_add(&q->set, e->run, 0, NULL, 0, 0, &is_new));
    }
    return SDB_OK;
}

static sdb_status refuse_second_row(const struct subquery *q)
{
    if (q->plan->count == 1) TRY(op_read(q->plan, 1, false));
    return FAIL(SDB_INVALID, "a scalar subquery returned more than one row; add LIMIT 1");
}

static sdb_status run_plan(struct subquery *q, struct eval *e)
{
    bool outer = since_begin(&q->since, e->run), all = q->kind == EXPR_IN;
    sdb_status status;

    q->any = q->has_null = false;
    q->extremes[0].size = q->extremes[1].size = 0;
    sdb__spillset_done(&q->set, e->run);
    sdb__rowlist_done(&q->rows, e->run);
    sdb__arena_reset(&q->arena);
    for (struct pick *p = &q->pick; p; p = p->next)
        p->found = q->kind == EXPR_SELECT ? value_null() : value_int(0);
    TRY(op_open(q->plan));
    while ((status = op_read(q->plan, all ? ROWS : 1, all)) == SDB_OK) {
        if (all) {
            TRY(gather_keys(q, e));
            continue;
        }
        for (struct pick *p = &q->pick; p; p = p->next) {
            p->found = q->kind == EXPR_EXISTS ? value_int(1) : *q->plan->bindings[p->column].values;
            TRY(sdb__value_keep(&q->arena, &p->found));
        }
        if (q->is_single) status = refuse_second_row(q);
        break;
    }
    if (status < SDB_OK) return status;
    op_close(q->plan);
    since_made(&q->since, e->run, outer);
    if (q->epoch) q->found_in = *q->epoch;
    return SDB_OK;
}

/* Is the result of the last run still valid, given the same outer values? */
static bool is_current(const struct subquery *q, struct run *run)
{
    if (q->epoch && !q->cells.first) return q->since.run && q->found_in == *q->epoch;
    return since_holds(&q->since, run) && !(q->live && q->cells.first);
}

/* Could the row be one of them, if what is nothing were something? END: no. */
static sdb_status may_be_one(struct subquery *q, struct eval *e, const struct value *const *values)
{
    const struct value *row;
    bool alike = false;

    if (q->width == 1) return q->any ? SDB_OK : SDB_END;
    TRY(sdb__rowlist_rewind(&q->rows));
    while (!alike) {
        TRY(sdb__rowlist_next(&q->rows, &row));
        alike = true;
        for (unsigned i = 0; i < q->width && alike; i++) {
            struct value x = *values[i], y = row[i];
            int order;

            if (x.type == VALUE_NULL || y.type == VALUE_NULL) continue;
            TRY(sdb__value_apply(&e->texts, (enum affinity)q->affinities[i], &x)); /* as in a key */
            TRY(sdb__value_apply(&e->texts, (enum affinity)q->affinities[i], &y));
            TRY(collate_compare(e->run, &x, &y, q->collations[i], &order));
            alike = order == 0;
        }
    }
    return SDB_OK;
}

/* END: it is not there. */
static sdb_status find_key(struct subquery *q)
{
    if (q->comparison) return holds_for_any(q) ? SDB_OK : SDB_END;
    if (!q->lent) return sdb__spillset_find(&q->set);
    return sdb__keyset_find(q->lent, q->set.key.data, q->set.key.size) != SIZE_MAX ? SDB_OK
                                                                                   : SDB_END;
}

static sdb_status look_up(struct subquery *q, struct code *code, struct eval *e, unsigned row,
                          struct value *out)
{
    const struct value **values = q->values;
    sdb_status status;
    bool whole;

    for (unsigned i = 0; i < q->width; i++) values[i] = code_at(code->args[i], row);
    TRY(make_key(q, e, values, &whole));
    status = whole ? find_key(q) : SDB_END;
    *out = value_int(status == SDB_OK);
    if (status == SDB_END && (!whole || q->has_null)) {
        status = may_be_one(q, e, values);
        if (status == SDB_OK) *out = value_null();
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__subquery_run(struct code *code, struct eval *e, const uint16_t *rows,
                             unsigned count)
{
    struct subquery *q = (struct subquery *)code->data;
    bool same;

    for (unsigned i = 0; i < code->arg_count; i++) TRY(code_run(code->args[i], e, rows, count));
    for (unsigned k = 0; k < count; k++) {
        cells_set(&q->cells, rows[k]);
        TRY(sdb__cells_same(&q->cells, e->run, &same));
        if (!same || !is_current(q, e->run)) TRY(run_plan(q, e));
        for (struct pick *p = &q->pick; p; p = p->next) {
            p->out[rows[k]] = p->found;
            /* the next row may need another value, in the same memory */
            if (q->cells.first && value_is_bytes(&p->found))
                TRY(sdb__value_keep(&e->texts, &p->out[rows[k]]));
        }
        if (q->kind == EXPR_IN) TRY(look_up(q, code, e, rows[k], &code->out[rows[k]]));
    }
    return SDB_OK;
}

void sdb__subqueries_close(struct subquery *list, struct run *run)
{
    for (struct subquery *q = list; q; q = q->next) {
        q->since.run = 0;
        sdb__cells_forget(&q->cells);
        sdb__arena_done(&q->arena);
        q->arena = (struct arena){.allocator = run->allocator};
        sdb__spillset_done(&q->set, run);
        sdb__rowlist_done(&q->rows, run);
        sdb__buffer_done(run->allocator, &q->extremes[0]);
        sdb__buffer_done(run->allocator, &q->extremes[1]);
    }
}

struct subquery *sdb__subquery_new(struct planner *planner, uint8_t kind, unsigned width)
{
    struct subquery *q = sdb__plan_alloc(planner, 1, sizeof *q);

    if (!q) return NULL;
    q->kind = kind;
    q->width = width;
    q->values = sdb__plan_alloc(planner, width, sizeof *q->values);
    q->arena.allocator = planner->run->allocator;
    sdb__spillset_init(&q->set, planner->run);
    sdb__rowset_init(&q->rows.rows, planner->run, width);
    q->next = planner->subqueries;
    planner->subqueries = q;
    return q->values ? q : NULL;
}

/* Has it found, for good, what other threads can read? */
static bool can_lend(const struct subquery *q, const struct run *run)
{
    return q->since.run == run->runs && !q->since.of_step && q->width <= 1 &&
           !q->set.more.sorter && !(q->width && collation_is_own(q->collations[0]));
}

void *sdb__twin_subquery(struct twin *t, const struct code *of, const struct code *code)
{
    const struct subquery *original = of->data;
    struct subquery *q = sdb__subquery_new(&t->planner, original->kind, original->width);

    if (!q || original->live || original->pick.next || original->comparison ||
        (original->cells.first ? q->kind == EXPR_IN : !can_lend(original, &t->run)))
        return sdb__twin_refuse(t);
    q->pick = (struct pick){.column = original->pick.column, .out = code->out};
    q->is_single = original->is_single;
    if (original->cells.first) {
        sdb__twin_cells(t, &original->cells, &q->cells);
        q->plan = sdb__twin_op(t, original->plan);
        return q;
    }
    q->since = original->since;
    q->pick.found = original->pick.found;
    q->lent = &original->set.keys;
    q->has_null = original->has_null;
    q->any = original->any;
    q->affinities = original->affinities;
    q->collations = original->collations;
    return q;
}

const struct cells *sdb__subquery_cells(const struct code *code)
{
    return &((const struct subquery *)code->data)->cells;
}

bool sdb__subquery_is_live(const struct code *code)
{
    return ((const struct subquery *)code->data)->live;
}

sdb_status sdb__compile_beside(struct planner *planner, const struct expr *x,
                               const struct code *before, struct code **out)
{
    struct subquery *q = (struct subquery *)before->data;
    struct value *values = sdb__plan_alloc(planner, before->mask ? ROWS : 1, sizeof *values);
    struct pick *pick = sdb__plan_alloc(planner, 1, sizeof *pick);

    *out = sdb__plan_alloc(planner, 1, sizeof **out);
    if (!values || !pick || !*out) return planner->p->status;
    *pick = (struct pick){.next = q->pick.next, .column = (unsigned)x->column, .out = values};
    q->pick.next = pick;
    **out = (struct code){.out = values, .mask = before->mask, .data = q, .queries = true};
    return SDB_OK;
}
