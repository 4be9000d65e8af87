/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_sort.c: what needs rows in an order, or each of them once: ORDER BY, DISTINCT.
 *
 * Idea: see sortkeys.h. With a LIMIT only as many rows are kept, in a heap with the last of them
 *   at its top: most of the others are compared with that one, and forgotten. Where rows come by
 *   the first terms of the order, it ends with one that is behind that one by those.
 * DISTINCT gives its rows as they come: others do, and people rely on it. Of rows that come in
 *   order it remembers the last one alone.
 * What finds no room in memory goes on in the database file (spool.h): all rows of ORDER BY; of
 *   DISTINCT those that are new by then, which come at the end, in the order of their columns.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/sortkeys.h"
#include "sql-lite-frontend/exec/spillset.h"

/* ---- ORDER BY ----------------------------------------------------------------------------- */

struct sort_op {
    struct op op;
    struct op *child;
    struct rowset rows;
    struct sort_keys keys;
    struct spool spool;    /* all rows, once it has any */
    unsigned presorted;    /* terms by which they come */
    size_t at;
};

static void sort_close(struct op *op)
{
    struct sort_op *s = (struct sort_op *)op;

    sdb__spool_done(&s->spool);
    sdb__rowset_done(&s->rows, op->eval.run);
    sdb__sort_done(&s->keys, op->eval.run);
}

/* Copies the rows that are still wanted, and forgets the others. */
static sdb_status compact(struct sort_op *s)
{
    struct run *run = s->op.eval.run;
    struct rowset rows = s->rows;
    struct sort_keys keys = s->keys;
    sdb_status status = SDB_OK;

    sdb__rowset_init(&s->rows, run, rows.width);
    sdb__sort_init(&s->keys, run, keys.orders, keys.order_count);
    s->keys.last_first = true;
    sdb__sort_all(&keys); /* so that their new numbers say who came first */
    for (size_t i = 0; i < keys.count && status == SDB_OK; i++) {
        s->keys.made.size = 0;
        status = sdb__rowset_copy(&s->rows, run, rows.rows[keys.keys[i].row]);
        if (status == SDB_OK)
            status = sdb__buffer_append(run->allocator, &s->keys.made, keys.keys[i].data,
                                        keys.keys[i].size);
        if (status == SDB_OK) status = sdb__sort_push(&s->keys, run, (uint32_t)i);
    }
    sdb__rowset_done(&rows, run);
    sdb__sort_done(&keys, run);
    return status;
}

/* Keeps a row; of more than are wanted only the first ones. */
static sdb_status keep_row(struct sort_op *s, unsigned row)
{
    struct run *run = s->op.eval.run;
    uint32_t number = (uint32_t)s->rows.count;
    uint64_t most = s->op.most;

    TRY(sdb__sort_make(&s->keys, run, s->child->bindings, row));
    if (s->spool.sorter)
        return sdb__spool_add(&s->spool, run, (sdb_slice){s->keys.made.data, s->keys.made.size},
                              s->child->bindings, s->op.width, row);
    if (!most || s->keys.count < most) {
        TRY(sdb__rowset_add(&s->rows, run, s->child->bindings, row));
        return sdb__sort_add(&s->keys, run, number);
    }
    if (!s->keys.last_first) {
        s->keys.last_first = true;
        sdb__sort_heap(&s->keys);
    }
    if (!sdb__sort_is_before(&s->keys, number)) return SDB_OK;
    (void)sdb__sort_pop(&s->keys);
    TRY(sdb__rowset_add(&s->rows, run, s->child->bindings, row));
    TRY(sdb__sort_push(&s->keys, run, number));
    return s->rows.count >= 4 * most + 1000 ? compact(s) : SDB_OK;
}

/* END: no row that comes behind the batch can be among those that are wanted. */
static sdb_status may_go_on(struct sort_op *s)
{
    struct sort_keys *keys = &s->keys;

    if (!s->presorted || !keys->last_first || s->spool.sorter) return SDB_OK;
    TRY(sdb__sort_make_first(keys, s->op.eval.run, s->child->bindings, s->child->count - 1,
                             s->presorted));
    return keys->made.size <= keys->keys[0].size && !MUTANT(ties_left_unread) &&
                   memcmp(keys->made.data, keys->keys[0].data, keys->made.size) == 0
               ? SDB_OK : SDB_END;
}

static sdb_status sort_open(struct op *op)
{
    struct sort_op *s = (struct sort_op *)op;
    unsigned want = s->presorted && op->most && op->most < ROWS ? (unsigned)op->most + 1 : ROWS;
    sdb_status status;

    sort_close(op);
    s->at = 0;
    TRY(op_open(s->child));
    while ((status = op_read(s->child, want, !s->presorted)) == SDB_OK) {
        for (unsigned row = 0; row < s->child->count; row++) {
            TRY(keep_row(s, row));
            if (run_is_short(op->eval.run, s->rows.counted + s->keys.counted))
                TRY(sdb__sort_spill(&s->keys, op->eval.run, &s->rows, &s->spool));
        }
        if ((status = may_go_on(s)) != SDB_OK) break;
    }
    if (status != SDB_END) return status;
    sdb__sort_all(&s->keys);
    return SDB_OK;
}

static sdb_status sort_next(struct op *op, unsigned want)
{
    struct sort_op *s = (struct sort_op *)op;

    (void)want;
    if (s->spool.sorter) {
        sdb_status status = spool_fill(&s->spool, op);

        if (status == SDB_END) sort_close(op);
        return status;
    }
    for (op->count = 0; op->count < ROWS && s->at < s->keys.count; op->count++, s->at++)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = s->rows.rows[s->keys.keys[s->at].row][i];
    if (op->count) return SDB_OK;
    if (run_is_tight(op->eval.run)) sort_close(op);
    return SDB_END;
}

static void sort_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, ((const struct sort_op *)op)->presorted ? "SORT FOR RIGHT PART OF ORDER BY"
                                                              : "SORT FOR ORDER BY");
}

struct op *sdb__op_sort(struct planner *planner, struct op *child, const struct order *orders,
                        unsigned count, unsigned presorted, unsigned width)
{
    static const struct op_kind kind = {.name = "sort", sort_open, sort_next, sort_close,
                                         sort_describe};
    struct sort_op *s = child ? sdb__op_new(planner, &kind, sizeof *s, width, true) : NULL;

    if (!s) return NULL;
    sdb__op_name(&s->op, child);
    s->op.rows = child->rows;
    s->child = child;
    s->presorted = presorted;
    sdb__sort_init(&s->keys, planner->run, orders, count);
    sdb__rowset_init(&s->rows, planner->run, width);
    return &s->op;
}

/* ---- DISTINCT ----------------------------------------------------------------------------- */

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
