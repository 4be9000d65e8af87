/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_among.c: the different values of a list or query that stands behind IN, as rows.
 *
 * Idea: they come as what they are compared with would have them, each once, in the order of keys.
 *   Joined with a table they lead to its rows (plan_among.c), and those come in the order of the
 *   index that is searched. Those that find no room in memory come behind them, out of the file.
 * Invariants: I1 what is nothing is not given: nothing equals it, except under IS. I2 they are
 *   computed again only when the outer values that they depend on change.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/exec/spillset.h"

struct among_op {
    struct op op;
    struct op *query;        /* NULL: a list, of: */
    struct code **codes;
    struct cells *cells;     /* the outer values that either needs */
    unsigned count;
    uint8_t affinity, collation;
    struct spillset set;
    struct rowset values;
    uint32_t *order;
    size_t at;
    struct since since;
};

static sdb_status add_value(struct among_op *a, const struct value *value)
{
    struct eval *e = &a->op.eval;
    struct value v = *value;
    const struct binding row = {.values = &v};
    bool is_new;

    if (v.type == VALUE_NULL) return SDB_OK;
    a->set.key.size = 0;
    TRY(sdb__value_apply(&e->texts, (enum affinity)a->affinity, &v));
    TRY(collate_key(e->run, &a->set.key, &v, a->collation));
    TRY(sdb__spillset_add(&a->set, e->run, a->values.counted, &row, 1, 0, &is_new));
    return is_new ? sdb__rowset_copy(&a->values, e->run, &v) : SDB_OK;
}

static void forget_values(struct among_op *a)
{
    struct run *run = a->op.eval.run;

    sdb__spillset_done(&a->set, run);
    sdb__rowset_done(&a->values, run);
    sdb__mem_free(run->allocator, a->order);
    a->order = NULL;
    a->since.run = 0;
}

static sdb_status find_values(struct among_op *a)
{
    struct eval *e = &a->op.eval;
    const struct value *value;
    sdb_status status;

    for (unsigned i = 0; i < a->count; i++) {
        TRY(sdb__code_value(a->codes[i], e, &value));
        TRY(add_value(a, value));
    }
    if (!a->query) return SDB_OK;
    TRY(op_open(a->query));
    while ((status = op_drain(a->query)) == SDB_OK) {
        const struct binding *from = &a->query->bindings[0];

        sdb__arena_reset(&e->texts);
        for (unsigned row = 0; row < a->query->count; row++)
            TRY(add_value(a, &from->values[row & from->mask]));
    }
    if (status < SDB_OK) return status;
    op_close(a->query);
    return SDB_OK;
}

static sdb_status among_open(struct op *op)
{
    struct among_op *a = (struct among_op *)op;
    bool outer, same;

    a->at = 0;
    cells_set(a->cells, 0);
    TRY(sdb__cells_same(a->cells, op->eval.run, &same));
    if ((same || MUTANT(key_list_not_recomputed)) && since_holds(&a->since, op->eval.run))
        return sdb__spool_seek(&a->set.more, NULL);
    forget_values(a);
    sdb__arena_reset(&op->eval.texts);
    outer = since_begin(&a->since, op->eval.run);
    TRY(find_values(a));
    TRY(sdb__keyset_order(&a->set.keys, op->eval.run->allocator, &a->order));
    since_made(&a->since, op->eval.run, outer);
    return SDB_OK;
}

static sdb_status among_next(struct op *op, unsigned want)
{
    struct among_op *a = (struct among_op *)op;

    for (op->count = 0; op->count < want && a->at < a->values.count; op->count++)
        op->bindings[0].values[op->count] = *a->values.rows[a->order[a->at++]];
    return op->count ? SDB_OK : spool_fill(&a->set.more, op);
}

static void among_close(struct op *op)
{
    struct among_op *a = (struct among_op *)op;

    forget_values(a);
    sdb__cells_forget(a->cells);
    a->at = 0;
}

struct op *sdb__op_among_new(struct planner *planner, const struct source *source,
                             struct cells *cells)
{
    static const struct op_kind kind = {.name = "among", among_open, among_next, among_close};
    const struct expr *x = source->among;
    const struct expr other = {.kind = EXPR_COLUMN, .affinity = source->columns[0].affinity,
                               .collation = source->columns[0].collation};
    const struct scope scope = {NULL, 0, cells};
    struct among_op *a = sdb__op_new(planner, &kind, sizeof *a, 1, true);

    if (!a) return NULL;
    a->cells = cells;
    a->affinity = (uint8_t)sdb__compare_affinity(x->left, &other);
    if (a->affinity == AFFINITY_REAL && !x->select)
        a->affinity = AFFINITY_NUMERIC; /* as in a comparison, which rounds no integer */
    a->collation = (uint8_t)sdb__compare_collation(x->left, &other);
    a->op.bindings[0].source = source->number;
    a->op.rows = source->among_rows;
    sdb__spillset_init(&a->set, planner->run);
    sdb__rowset_init(&a->values, planner->run, 1);
    if (x->select) return &a->op;
    a->count = x->list.count;
    a->codes = sdb__plan_codes(planner, &x->list, 0, &scope);
    return a->codes ? &a->op : NULL;
}

void sdb__among_query(struct op *among, struct op *query)
{
    ((struct among_op *)among)->query = query;
}
