/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_compound.c: UNION, INTERSECT, EXCEPT.
 *
 * Idea: rows are found by all their columns as a key, and given in the order of these keys: others
 *   do, and people rely on it. UNION ALL gives one side, then the other.
 * Rows that find no room in memory go through the database file (spool.h), all of them, and are
 *   compared when they come back in their order.
 * Sides of EXCEPT and INTERSECT that come in the same order are read beside each other, and nothing
 *   is kept.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/spool.h"

enum { LEFT = 1, RIGHT = 2 };

struct compound_op {
    struct op op;
    struct op *left, *right;
    enum compound how;
    const uint8_t *collations;
    bool at_right;
    struct rowset rows;
    struct keyset keys;   /* key number n is row n's */
    struct buffer key;
    uint32_t *order;      /* of the rows that are given */
    size_t count, at;
    struct spool spool;   /* all rows of both sides, once it has any */
    struct value *row;    /* one of them: behind its columns the side that it is of */
    struct arena held;    /* what it points to */
    unsigned sides;       /* those that have rows with the same key; 0: there is none */
};

/* Gives rows of a set from *at on. */
static sdb_status give_rows(struct op *op, const struct rowset *set, const uint32_t *order,
                            size_t end, size_t *at)
{
    for (op->count = 0; op->count < ROWS && *at < end; op->count++, ++*at)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = set->rows[order ? order[*at] : *at][i];
    return op->count ? SDB_OK : SDB_END;
}

static void compound_close(struct op *op)
{
    struct compound_op *c = (struct compound_op *)op;
    const sdb_allocator *a = op->eval.run->allocator;

    sdb__rowset_done(&c->rows, op->eval.run);
    sdb__keyset_done(&c->keys, op->eval.run);
    sdb__spool_done(&c->spool);
    sdb__arena_done(&c->held);
    c->sides = 0;
    sdb__buffer_done(a, &c->key);
    sdb__mem_free(a, c->order);
    c->order = NULL;
}

/* Puts c->row into the file, as one of a side. */
static sdb_status put(struct compound_op *c, sdb_slice key, unsigned side)
{
    c->row[c->op.width] = value_int(side);
    return sdb__spool_add_values(&c->spool, c->op.eval.run, key, c->row, c->op.width + 1);
}

/* Puts all rows into the file; those of the right side are there as what they are the same as. */
static sdb_status move_out(struct compound_op *c)
{
    struct run *run = c->op.eval.run;
    uint8_t short_key[8];

    for (size_t i = 0; i < c->keys.count; i++) {
        if (c->op.width) memcpy(c->row, c->rows.rows[i], c->op.width * sizeof *c->row);
        TRY(put(c, sdb__keyset_key(&c->keys, i, short_key), LEFT));
    }
    sdb__rowset_done(&c->rows, run);
    sdb__keyset_done(&c->keys, run);
    return SDB_OK;
}

static sdb_status put_row(struct compound_op *c, const struct op *from, unsigned row, unsigned side)
{
    for (unsigned i = 0; i < from->width; i++)
        c->row[i] = from->bindings[i].values[row & from->bindings[i].mask];
    return put(c, (sdb_slice){c->key.data, c->key.size}, side);
}

/* Keeps the row whose key was made. Of those that are equal the last one stays in a UNION. */
static sdb_status keep_row(struct compound_op *c, const struct op *from, unsigned row)
{
    struct run *run = c->op.eval.run;
    size_t number;
    bool is_new;

    TRY(sdb__keyset_add(&c->keys, run, c->key.data, c->key.size, &number, &is_new));
    if (is_new) TRY(sdb__rowset_add(&c->rows, run, from->bindings, row));
    if (!is_new && c->how == COMPOUND_UNION)
        TRY(sdb__rowset_change(&c->rows, number, from->bindings, row));
    return run_is_short(run, c->rows.counted + c->keys.counted) ? move_out(c) : SDB_OK;
}

/* Reads a side. Of the right one of EXCEPT and INTERSECT it is only noted which rows it has. */
static sdb_status read_side(struct compound_op *c, struct op *side, uint8_t *met)
{
    sdb_status status;
    size_t number;

    TRY(op_open(side));
    while ((status = op_drain(side)) == SDB_OK)
        for (unsigned row = 0; row < side->count; row++) {
            TRY(sdb__row_key(&c->key, side, side->width, c->collations, row));
            if (c->spool.sorter) {
                TRY(put_row(c, side, row, side == c->left ? LEFT : RIGHT));
            } else if (met) {
                number = sdb__keyset_find(&c->keys, c->key.data, c->key.size);
                if (number != SIZE_MAX) met[number] = 1;
            } else {
                TRY(keep_row(c, side, row));
            }
        }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status order_rows(struct compound_op *c, const uint8_t *met)
{
    size_t count = 0;

    TRY(sdb__keyset_order(&c->keys, c->op.eval.run->allocator, &c->order));
    for (size_t i = 0; i < c->keys.count; i++)
        if (!met || met[c->order[i]] == (c->how == COMPOUND_INTERSECT))
            c->order[count++] = c->order[i];
    c->count = count;
    return SDB_OK;
}

static sdb_status compound_open(struct op *op)
{
    struct compound_op *c = (struct compound_op *)op;
    const sdb_allocator *a = op->eval.run->allocator;
    uint8_t *met = NULL;
    sdb_status status;

    compound_close(op);
    c->at = 0;
    c->at_right = false;
    if (c->how == COMPOUND_UNION_ALL) return op_open(c->left);
    TRY(read_side(c, c->left, NULL));
    if (c->how != COMPOUND_UNION) {
        met = sdb__mem_zalloc(a, c->keys.count + 1, 1);
        if (!met) return SDB_NOMEM;
    }
    status = read_side(c, c->right, met);
    if (status == SDB_OK) status = order_rows(c, met);
    sdb__mem_free(a, met);
    return status;
}

/* Gives the row that is held, if the sides that have it are the right ones. */
static sdb_status give_held(struct compound_op *c)
{
    struct op *op = &c->op;
    bool wanted = c->how == COMPOUND_UNION ? c->sides != 0
                  : c->how == COMPOUND_EXCEPT ? c->sides == LEFT : c->sides == (LEFT | RIGHT);

    for (unsigned i = 0; wanted && i < op->width; i++) {
        struct value *to = &op->bindings[i].values[op->count];

        *to = c->row[i];
        TRY(sdb__value_keep(&op->eval.texts, to));
    }
    op->count += wanted;
    c->sides = 0;
    return SDB_OK;
}

static sdb_status hold(struct compound_op *c, const struct value *row)
{
    sdb__arena_reset(&c->held);
    for (unsigned i = 0; i < c->op.width; i++) {
        c->row[i] = row[i];
        TRY(sdb__value_keep(&c->held, &c->row[i]));
    }
    return SDB_OK;
}

/* Rows that were put into the file: those that are equal come one behind the other. */
static sdb_status give_moved(struct compound_op *c)
{
    const struct value *row;
    sdb_slice key;

    sdb__arena_reset(&c->op.eval.texts);
    for (c->op.count = 0; c->op.count < ROWS;) {
        sdb_status status = sdb__spool_next(&c->spool, &key, &row);
        bool same = status == SDB_OK && c->sides &&
                    compare_bytes(key.data, key.size, c->key.data, c->key.size) == 0;

        if (!same) TRY(give_held(c));
        if (status == SDB_END) break;
        TRY(status);
        if (!same || c->how == COMPOUND_UNION) TRY(hold(c, row));
        c->sides |= (unsigned)row[c->op.width].i;
        if (same) continue;
        c->key.size = 0;
        TRY(sdb__buffer_append(c->op.eval.run->allocator, &c->key, key.data, key.size));
    }
    return c->op.count ? SDB_OK : SDB_END;
}

static sdb_status compound_next(struct op *op, unsigned want)
{
    struct compound_op *c = (struct compound_op *)op;
    struct op *side = c->at_right ? c->right : c->left;
    sdb_status status;

    if (c->how != COMPOUND_UNION_ALL) {
        status = c->spool.sorter ? give_moved(c)
                                 : give_rows(op, &c->rows, c->order, c->count, &c->at);
        if (status == SDB_END && run_is_tight(op->eval.run)) compound_close(op);
        return status;
    }
    status = op_next(side, want);
    if (status == SDB_END && !c->at_right) {
        c->at_right = true;
        side = c->right;
        TRY(op_open(side));
        status = op_next(side, want);
    }
    TRY(status);
    op->count = side->count;
    for (unsigned i = 0; i < op->width; i++)
        for (unsigned row = 0; row < op->count; row++)
            op->bindings[i].values[row] = side->bindings[i].values[row & side->bindings[i].mask];
    return SDB_OK;
}

struct op *sdb__op_compound(struct planner *planner, struct op *left, struct op *right,
                            enum compound how, const uint8_t *collations)
{
    static const struct op_kind kind = {.name = "compound", compound_open, compound_next,
                                         compound_close};
    struct compound_op *c;

    if (!left || !right) return NULL;
    c = sdb__op_new(planner, &kind, sizeof *c, left->width, true);
    if (!c) return NULL;
    sdb__op_name(&c->op, left);
    c->op.rows = left->rows + right->rows;
    c->left = left;
    c->right = right;
    c->how = how;
    c->collations = collations;
    c->row = sdb__plan_alloc(planner, left->width + 1, sizeof *c->row);
    if (!c->row) return NULL;
    c->held.allocator = planner->run->allocator;
    sdb__rowset_init(&c->rows, planner->run, left->width);
    sdb__keyset_init(&c->keys, planner->run);
    return &c->op;
}

/* ---- sides in order ----------------------------------------------------------------------- */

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
