/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_distinct.c: DISTINCT as a filter, which returns each new row at once, as SQLite does.
 *
 * Of sorted input it remembers only the last row. Otherwise, once memory is short, new rows go to
 * the database file (spillset.h), and are returned at the end, in the order of their columns.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/spillset.h"
#include "sql-lite-frontend/ops/operators.h"

struct distinct_op {
    struct op op;
    struct op *child;
    const uint8_t *collations;
    unsigned compared;
    struct spillset seen;
    bool in_order; /* equal rows are neighbours */
    struct buffer last; /* then the key of the last one */
    bool is_later; /* rows come out of the file, where it has put them */
};

static void distinct_close(struct op *op)
{
    struct distinct_op *d = (struct distinct_op *)op;

    sdb__spillset_done(&d->seen, op->eval.run);
    sdb__buffer_done(op->eval.run->allocator, &d->last);
    d->is_later = false;
}

static sdb_status distinct_open(struct op *op)
{
    distinct_close(op);
    return op_open(((struct distinct_op *)op)->child);
}

/* Is a row the first one with its key, and can be given now? */
static sdb_status is_first(struct distinct_op *d, unsigned row, bool *out)
{
    const struct buffer *key = &d->seen.key;
    const struct op *from = d->child;
    struct run *run = d->op.eval.run;

    *out = true;
    if (d->is_later) return SDB_OK;
    TRY(sdb__row_key(&d->seen.key, from, d->compared, d->collations, row));
    if (!d->in_order)
        return sdb__spillset_add(&d->seen, run, 0, from->bindings, from->width, row, out);
    *out = compare_bytes(key->data, key->size, d->last.data, d->last.size) != 0;
    if (!*out) return SDB_OK;
    d->last.size = 0;
    return sdb__buffer_append(run->allocator, &d->last, key->data, key->size);
}

/* The next batch in which rows are looked for. */
static sdb_status next_rows(struct distinct_op *d, unsigned want)
{
    sdb_status status = d->is_later ? SDB_END : op_next(d->child, want);

    if (status != SDB_END) return status;
    if (!d->is_later) sdb__keyset_done(&d->seen.keys, d->op.eval.run);
    d->is_later = true;
    status = spool_fill(&d->seen.more, d->child);
    if (status == SDB_END) sdb__spool_done(&d->seen.more);
    return status;
}

static sdb_status distinct_next(struct op *op, unsigned want)
{
    struct distinct_op *d = (struct distinct_op *)op;
    uint16_t rows[ROWS];
    unsigned count;
    bool first;

    do {
        TRY(next_rows(d, want));
        count = 0;
        for (unsigned row = 0; row < d->child->count; row++) {
            TRY(is_first(d, row, &first));
            if (first) rows[count++] = (uint16_t)row;
        }
        sdb__op_pack(d->child, rows, count);
    } while (!count);
    op->count = count;
    return SDB_OK;
}

struct op *sdb__op_distinct(struct planner *planner, struct op *child, unsigned width,
                            const uint8_t *collations, bool in_order)
{
    static const struct op_kind kind = {.name = "distinct", distinct_open, distinct_next,
                                         distinct_close};
    struct distinct_op *d = child ? sdb__op_new(planner, &kind, sizeof *d, 0, false) : NULL;

    if (!d) return NULL;
    sdb__op_pass(&d->op, child);
    d->child = child;
    d->compared = width;
    d->in_order = in_order;
    d->collations = collations;
    sdb__spillset_init(&d->seen, planner->run);
    return &d->op;
}
