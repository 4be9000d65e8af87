/* SPDX-License-Identifier: Apache-2.0 */
/* op_merge_sets.c: EXCEPT and INTERSECT of two sorted inputs, which are read side by side. */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct beside_op {
    struct op op;
    struct op *left, *right;
    const struct order *orders;
    unsigned order_count;
    bool wants_met;     /* INTERSECT */
    unsigned at, count; /* in the batch of the right side, and its rows */
    unsigned size;      /* of the next batch of either */
    bool ended;         /* the right side has */
};

static sdb_status beside_open(struct op *op)
{
    struct beside_op *b = (struct beside_op *)op;

    b->at = b->count = b->size = 0;
    b->ended = false;
    TRY(op_open(b->left));
    return op_open(b->right);
}

/* Below 0: a row of the left side comes before the present one of the right. */
static int compare_sides(const struct beside_op *b, unsigned row)
{
    for (const struct order *o = b->orders; o < b->orders + b->order_count; o++) {
        const struct binding *l = &b->left->bindings[o->column];
        const struct binding *r = &b->right->bindings[o->column];
        const struct value *x = &l->values[row & l->mask], *y = &r->values[b->at & r->mask];
        int order = sdb__value_compare(x, y, ORDERED_BYTES);
        bool has_null = x->type == VALUE_NULL || y->type == VALUE_NULL;
        bool null_last = o->nulls_last || (o->descending && !o->nulls_first);

        if (order) return (has_null ? null_last : o->descending) ? -order : order;
    }
    return 0;
}

/* Batches grow: few rows may be enough, and many may be passed over. */
static sdb_status read_beside(struct beside_op *b, struct op *side)
{
    b->size += b->size < ROWS ? b->size + 1 : 0;
    return op_read(side, b->size, false);
}

/* Goes on in the right side up to a row of the left one. Has it that row, too? */
static sdb_status meet(struct beside_op *b, unsigned row, bool *out_met)
{
    int order = -1;

    while (!b->ended) {
        sdb_status status;

        while (b->at < b->count && (order = compare_sides(b, row)) > 0) b->at++;
        if (b->at < b->count) break;
        status = read_beside(b, b->right);
        if (status < SDB_OK) return status;
        b->ended = status == SDB_END;
        b->at = 0;
        b->count = b->right->count;
    }
    *out_met = order == 0;
    return SDB_OK;
}

static sdb_status beside_next(struct op *op, unsigned want)
{
    struct beside_op *b = (struct beside_op *)op;
    uint16_t rows[ROWS];
    unsigned count = 0;
    bool met;

    (void)want;
    while (!count) {
        if (b->ended && b->wants_met) return SDB_END;
        TRY(read_beside(b, b->left));
        for (unsigned row = 0; row < b->left->count; row++) {
            TRY(meet(b, row, &met));
            if (met == b->wants_met) rows[count++] = (uint16_t)row;
        }
    }
    sdb__op_pack(b->left, rows, count);
    op->count = count;
    return SDB_OK;
}

static void beside_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, ((const struct beside_op *)op)->wants_met ? "MERGE FOR INTERSECT"
                                                                : "MERGE FOR EXCEPT");
}

struct op *sdb__op_compound_in_order(struct planner *planner, struct op *left, struct op *right,
                                     enum compound how, const struct order *orders,
                                     unsigned count)
{
    static const struct op_kind kind = {.name = "beside", beside_open, beside_next,
                                         sdb__op_nothing, beside_describe};
    struct beside_op *b = left && right ? sdb__op_new(planner, &kind, sizeof *b, 0, false) : NULL;

    if (!b) return NULL;
    sdb__op_pass(&b->op, left);
    b->left = left;
    b->right = right;
    b->orders = orders;
    b->order_count = count;
    b->wants_met = how == COMPOUND_INTERSECT;
    return &b->op;
}
