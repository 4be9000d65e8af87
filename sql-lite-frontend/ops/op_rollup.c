/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_rollup.c: grouping sets: each row as often as there are groups that it belongs to.
 *
 * Idea: rows by (a, b), by (a) and all together are grouped in one pass if each of them comes three
 *   times, with a level: the number of its set. The keys that the set lacks become NULL. The
 *   level is a key itself, for NULL may also be what a row has.
 * Costs: as if there were so many times as many rows; they are read once.
 * Not here: the total of no rows (op_stream_group.c, grouper.c).
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/extended.h"

struct rollup_op {
    struct op op;
    struct op *child;
    unsigned sets, level; /* level: of the next batch; `sets`: another one is read */
};

static sdb_status rollup_open(struct op *op)
{
    struct rollup_op *r = (struct rollup_op *)op;

    r->level = r->sets;
    return op_open(r->child);
}

static sdb_status rollup_next(struct op *op, unsigned want)
{
    struct rollup_op *r = (struct rollup_op *)op;
    struct value *levels = op->bindings[op->width - 1].values;

    if (r->level == r->sets) {
        TRY(op_next(r->child, want));
        sdb__op_copy(op, r->child);
        r->level = 0;
    }
    for (unsigned row = 0; row < op->count; row++) levels[row] = value_int(r->level);
    r->level++;
    return SDB_OK;
}

static void rollup_close(struct op *op)
{
    (void)op;
}

struct op *sdb__op_rollup(struct planner *planner, struct op *child, unsigned sets, int number)
{
    static const struct op_kind kind = {.name = "rollup", rollup_open, rollup_next, rollup_close};
    struct rollup_op *r = child ? sdb__op_new(planner, &kind, sizeof *r, child->width + 1, true)
                                : NULL;

    if (!r) return NULL;
    r->child = child;
    r->sets = sets;
    r->op.rows = child->rows * sets;
    sdb__op_side(&r->op, 0, child);
    r->op.bindings[child->width].source = number;
    return &r->op;
}

/* The first argument is an array with a value for each set. */
static sdb_status value_for_set(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    int64_t bits;

    (void)call;
    (void)count;
    assert((uint64_t)args[1]->i < args[0]->size / sizeof bits);
    memcpy(&bits, args[0]->data + (size_t)args[1]->i * sizeof bits, sizeof bits);
    *out = value_int(bits);
    return SDB_OK;
}

static struct expr *set_number_column(struct parse *p, int source, int column)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_COLUMN, .source = source, .column = column};
    return x;
}

struct expr *sdb__grouping_bits(struct parse *p, const struct select *core, const unsigned *terms,
                                unsigned count, int source, int column)
{
    static const struct function lookup = {.name = "value_for_set", 2, 2, PURE, value_for_set};
    uint64_t *bits = sdb__parse_array(p, core->rolled, sizeof *bits);
    struct expr *x = sdb__parse_constant(p, value_blob(bits, core->rolled * sizeof *bits), 0);
    struct items args = items_of_one(p, x);

    for (size_t set = 0; bits && set < core->rolled; set++)
        for (unsigned i = 0; i < count; i++)
            bits[set] = bits[set] << 1 | !core->sets[set * core->group.count + terms[i]];
    args = items_with(p, args, set_number_column(p, source, column));
    x = sdb__parse_named_call(p, lookup.name, args, 0);
    x->function = &lookup;
    return x;
}

struct items sdb__grouping_keys(struct parse *p, const struct select *core, int number)
{
    struct items keys = {0};

    for (const struct item *i = core->group.first; i; i = i->next) {
        struct items when = items_of_one(p, sdb__grouping_bits(p, core, &keys.count, 1, number, 0));
        struct expr *x = sdb__parse_alloc(p, sizeof *x);

        when = items_with(p, when, sdb__parse_constant(p, value_null(), 0));
        *x = (struct expr){.kind = EXPR_CASE, .list = when, .right = i->expr};
        keys = items_with(p, keys, x);
    }
    return items_with(p, keys, set_number_column(p, number, 0));
}
