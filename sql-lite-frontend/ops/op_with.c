/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_with.c: the rows of a name in WITH, read by each of its uses, and perhaps by itself.
 *
 * Idea: rows are made when somebody has read all that there are. The first step is the select's
 *   first part; each further one is what the rest makes of the rows of the step before, which is
 *   all that a use within it sees. So a recursion that has no end may be read with a LIMIT.
 *   With an ORDER BY, which is that of a queue, a step is made of the one row that is its first.
 *   A select that does not read itself is read batch by batch.
 * Costs: memory for all rows that were read. When that is short, and they have one reader alone,
 *   those are forgotten that it has had; if they have several, all the rest is read at once, into
 *   the database file. What reads itself goes on there step by step (recursion.h).
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/op_with.h"
#include "sql-lite-frontend/ops/operators.h"

enum { COPIES_BYTES = 1 << 16 }; /* of rows that a queue has given, and still has itself */

struct with_op {
    struct op op;
    struct shared *shared;
    bool inner; /* a use within itself */
    size_t at;
};

static bool is_ordered(const struct shared *s) { return s->queue.heap.order_count > 0; }

static sdb_status add_row(struct shared *s, const struct op *from, unsigned row)
{
    struct run *run = from->eval.run;
    struct rowset *room = s->again ? given_room(&s->rows, run) : &s->rows.first;

    if (is_ordered(s)) return sdb__waiting_add(&s->queue, run, from->bindings, row);
    if (room) {
        TRY(sdb__rowset_add(room, run, from->bindings, row));
        s->rows.count++;
        return SDB_OK;
    }
    for (unsigned i = 0; i < s->rows.first.width; i++)
        s->row[i] = from->bindings[i].values[row & from->bindings[i].mask];
    return sdb__given_add(&s->rows, run, s->row);
}

static sdb_status add_rows(struct shared *s, const struct op *from)
{
    bool is_new = true;

    for (unsigned row = 0; row < from->count; row++) {
        if (s->distinct) {
            TRY(sdb__row_key(&s->key, from, from->width, s->collations, row));
            TRY(sdb__seen_add(&s->seen, from->eval.run, (sdb_slice){s->key.data, s->key.size},
                              &is_new));
        }
        if (is_new) TRY(add_row(s, from, row));
    }
    return SDB_OK;
}

/* Has all rows that are still to come wait in the file. */
static sdb_status read_rest(struct shared *s)
{
    struct op *from = s->first;
    sdb_status status;

    /* how large they are going to be is not known: twice as large as so far, say */
    sdb__rowfile_init(&s->rest, from->eval.run, s->rows.first.width,
                      2 * s->rows.first.counted / s->rows.count);
    while ((status = op_drain(from)) == SDB_OK)
        for (unsigned row = 0; row < from->count; row++)
            TRY(sdb__rowfile_add_row(&s->rest, from->bindings, row));
    s->done = status == SDB_END;
    return s->done ? SDB_OK : status;
}

/* The next batch of what does not read itself. */
static sdb_status read_more(struct shared *s)
{
    sdb_status status;

    if (s->readers > 1 && run_is_short(s->first->eval.run, s->rows.first.counted))
        return read_rest(s);
    if (!s->begun) TRY(op_open(s->first));
    s->begun = true;
    status = op_next(s->first, ROWS);
    s->done = status == SDB_END;
    return status == SDB_OK ? add_rows(s, s->first) : s->done ? SDB_OK : status;
}

/* Adds the rows of one step. What is kept outside of it is not made of the step before. */
static sdb_status run_step(struct shared *s, struct op *op)
{
    struct run *run = op->eval.run;
    const uint64_t outer = run->step;
    const bool of_outer = run->of_step;
    sdb_status status;

    s->busy = true;
    run->step = ++run->steps;
    status = op_open(op);
    while (status == SDB_OK && (status = op_drain(op)) == SDB_OK) status = add_rows(s, op);
    s->busy = false;
    if (MUTANT(step_outlives_its_recursion)) return status;
    run->step = outer;
    run->of_step = of_outer;
    return status;
}

/* Runs the recursive SELECTs over the rows of the last step. Returns SDB_END on success. */
static sdb_status recurse(struct shared *s)
{
    const size_t end = s->to;
    sdb_status status = SDB_END;

    if (!s->row_by_row) return run_step(s, s->again);
    for (; s->from < end && status == SDB_END; s->from++) {
        s->to = s->from + 1;
        status = run_step(s, s->again);
    }
    return status;
}

/* Makes more rows, or finds out that there are none. */
static sdb_status step(struct shared *s)
{
    struct run *run = s->first->eval.run;
    size_t from = s->rows.count;
    sdb_status status;

    if (!s->again) return read_more(s);
    if (s->begun && s->from == s->to) {
        s->done = true;
        return SDB_OK;
    }
    if (s->busy) return FAIL(SDB_INVALID, "multiple references to a recursive table");
    status = s->begun ? recurse(s) : run_step(s, s->first);
    if (status != SDB_END) return status;
    s->begun = true;
    if (is_ordered(s)) status = sdb__waiting_give(&s->queue, run, &s->rows);
    if (status != SDB_OK && status != SDB_END) return status;
    s->from = from;
    s->to = s->rows.count;
    s->done = s->from == s->to;
    return SDB_OK;
}

/*
 * The only reader has had all rows: forgets them, but for the last step's, if memory is short.
 */
static sdb_status forget(struct with_op *w)
{
    struct shared *s = w->shared;
    struct run *run = w->op.eval.run;
    size_t kept = s->again ? s->to - s->from : 0;
    bool is_short = run_is_tight(run) && s->rows.first.counted >= run->memory_most / 16;

    if (is_ordered(s) && s->rows.first.counted > COPIES_BYTES) is_short = true;
    if (s->readers != 1 || (!is_short && s->rows.count == s->rows.first.count) ||
        s->rows.count < 2 * kept)
        return SDB_OK;
    s->forgot = true;
    s->from = 0;
    s->to = w->at = kept;
    return sdb__given_forget(&s->rows, run, kept);
}

static void begin_anew(struct shared *s, const struct op *op)
{
    sdb__given_done(&s->rows, op->eval.run);
    sdb__rowfile_done(&s->rest);
    sdb__seen_done(&s->seen, op->eval.run);
    sdb__waiting_done(&s->queue, op->eval.run);
    sdb__buffer_done(op->eval.run->allocator, &s->key);
    s->run_in = 0;
}

static void with_close(struct op *op)
{
    struct shared *s = ((struct with_op *)op)->shared;

    if (!s) return;
    begin_anew(s, op);
    if (s->cells) sdb__cells_forget(s->cells);
}

static sdb_status with_open(struct op *op)
{
    struct with_op *w = (struct with_op *)op;
    struct shared *s = w->shared;
    bool same = true;

    if (s->cells && !w->inner) {
        cells_set(s->cells, 0);
        TRY(sdb__cells_same(s->cells, op->eval.run, &same));
    }
    if (!same || s->run_in != *s->epoch) {
        begin_anew(s, op);
        s->run_in = *s->epoch;
        s->begun = s->done = s->busy = s->forgot = false;
        s->from = s->to = 0;
    }
    /* Rows that a pinned CTE read later would reflect the statement's own changes. */
    while ((s->is_read_late || s->epoch != &op->eval.run->runs) && s->readers > 1 && !s->again &&
           !s->done)
        TRY(read_more(s));
    assert(!s->forgot || w->inner);
    w->at = w->inner ? s->from : 0;
    op->eval.run->of_step |= w->inner;
    return SDB_OK;
}

/* Rows before `end` that do not stay where they are. */
static sdb_status give_rest(struct with_op *w, unsigned want, size_t end)
{
    struct shared *s = w->shared;
    struct op *op = &w->op;
    const struct value *row;

    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < want && w->at < end; op->count++, w->at++) {
        if (op->eval.texts.used_bytes > op->eval.run->memory_most / 16 && op->count) break;
        TRY(s->again ? sdb__given_get(&s->rows, w->at, &row)
                     : sdb__rowfile_get(&s->rest, w->at - s->rows.count, &row));
        for (unsigned i = 0; i < op->width; i++) {
            op->bindings[i].values[op->count] = row[i];
            TRY(sdb__value_keep(&op->eval.texts, &op->bindings[i].values[op->count]));
        }
    }
    return op->count ? SDB_OK : SDB_END;
}

static sdb_status with_next(struct op *op, unsigned want)
{
    struct with_op *w = (struct with_op *)op;
    struct shared *s = w->shared;
    const struct rowset *first = &s->rows.first;
    size_t end;

    while (!w->inner && !s->done && w->at == s->rows.count) {
        TRY(forget(w));
        TRY(step(s));
    }
    end = w->inner ? s->to : s->rows.count + s->rest.count;
    if (w->at >= first->count) return w->at < end ? give_rest(w, want, end) : SDB_END;
    if (end > first->count) end = first->count;
    for (op->count = 0; op->count < want && w->at < end; op->count++, w->at++)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = first->rows[w->at][i];
    return op->count ? SDB_OK : SDB_END;
}

void sdb__with_pin(struct with *with, const uint64_t *epoch)
{
    struct shared *s = with->shared;

    if (s) s->epoch = epoch;
}

struct op *sdb__op_with_reader(struct planner *planner, const struct with *with, int number,
                               bool inner)
{
    static const struct op_kind kind = {.name = "with", with_open, with_next, with_close};
    struct with_op *w = sdb__op_new(planner, &kind, sizeof *w, with->fact_count, true);

    if (!w) return NULL;
    for (unsigned i = 0; i < with->fact_count; i++) {
        w->op.bindings[i].source = number;
        w->op.bindings[i].column = (int)i;
    }
    w->shared = with->shared;
    w->inner = inner;
    w->op.rows = 100;
    return &w->op;
}
