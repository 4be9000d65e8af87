/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_collation_keys.c: replaces user-defined collations by keys, on the connection's thread.
 *
 * Sorts and groupers run on several threads and know only the built-in collations. The key of a
 * text is another text, and any other value is its own key, so types keep their order.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/sort_input.h"

struct collation_keys_op {
    struct op op;
    struct op *child;
    struct order *sources; /* by added column */
    struct buffer key;
};

static sdb_status collation_keys_open(struct op *op)
{
    return op_open(((struct collation_keys_op *)op)->child);
}

static sdb_status make_collation_key(struct collation_keys_op *k, unsigned collation,
                                     struct value *value)
{
    if (value->type != VALUE_TEXT) return SDB_OK;
    k->key.size = 0;
    TRY(collate_key(k->op.eval.run, &k->key, value, collation));
    *value = value_text(k->key.data, k->key.size);
    return sdb__value_keep(&k->op.eval.texts, value);
}

static sdb_status collation_keys_next(struct op *op, unsigned want)
{
    struct collation_keys_op *k = (struct collation_keys_op *)op;

    TRY(op_next(k->child, want));
    sdb__arena_reset(&op->eval.texts);
    sdb__op_copy(op, k->child);
    for (unsigned i = k->child->width; i < op->width; i++) {
        const struct order *source = &k->sources[i - k->child->width];

        for (unsigned row = 0; row < op->count; row++) {
            op->bindings[i].values[row] = op->bindings[source->column].values[row];
            TRY(make_collation_key(k, source->collation, &op->bindings[i].values[row]));
        }
    }
    return SDB_OK;
}

static void collation_keys_close(struct op *op)
{
    sdb__buffer_done(op->eval.run->allocator, &((struct collation_keys_op *)op)->key);
}

struct op *sdb__op_collation_keys(struct planner *planner, struct op *child, struct order *orders,
                                  unsigned count)
{
    static const struct op_kind kind = {.name = "collation keys", collation_keys_open,
                                        collation_keys_next, collation_keys_close};
    struct collation_keys_op *k;
    struct order *sources;
    unsigned added = 0;

    for (unsigned i = 0; i < count; i++) added += collation_is_own(orders[i].collation);
    if (!added || !child) return child;
    sources = sdb__plan_alloc(planner, added, sizeof *sources);
    k = sdb__op_new(planner, &kind, sizeof *k, child->width + added, true);
    if (!k) return NULL;
    (void)sdb__op_as_source(&k->op, planner->next_source++);
    sdb__op_side(&k->op, 0, child);
    k->op.rows = child->rows;
    k->child = child;
    k->sources = sources;
    for (unsigned i = 0, column = child->width; i < count; i++) {
        if (!collation_is_own(orders[i].collation)) continue;
        *sources++ = orders[i];
        orders[i].column = column++;
        orders[i].collation = ORDERED_BYTES;
    }
    return &k->op;
}
