/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_parallel.c: a table that is read by several threads.
 *
 * Idea: a scan that has read many rows goes on in rounds. In each, ranges of row numbers are read
 *   by as many threads as the database has for such work, and by the caller's: each has a copy of
 *   the scan, with filters and a transaction of its own that sees the same. What passes the filters
 *   is kept, and given in the order of the table; then comes the next round. So nobody above can
 *   tell the difference, and nothing runs while the caller does not wait for it.
 *   A range that has more than there is room for is gone on with when the rest of it is wanted.
 * Invariants: I1 a copy shares nothing that changes: its code computes into memory of its own. I2
 *   filters that run queries, or functions of the program's own, stay with one thread.
 * Costs: the rows of a round, some thousand for each thread; their texts are copied twice. Where
 *   most rows pass that takes what a second thread saves: then there have to be more.
 * Source: Leis et al., Morsel-driven parallelism, SIGMOD 2014, for their size.
 * Not here: ways by an index; transactions that may write.
 */
#include <string.h>
#include <sdb/sync.h>

#include "engine/base/status.h"
#include "index/kv/above.h"
#include "sql-lite-frontend/rowkey.h"
#include "sql-lite-frontend/scan.h"
#include "sql-lite-frontend/session.h"

enum { FEW_SEATS = 2 };
enum { MORSEL_BYTES = 1 << 19, MORSEL_MOST = 32768 /* rows */ }; /* that are read at once */
enum { MORSEL_ROWS = 4096, MORSELS_EACH = 2, SEATS_MOST = 16, MEMORY_LEAST = 64 << 20 };

/* What a thread needs for itself. */
struct seat {
    struct run run;
    struct scan_op scan;
    sdb_txn *txn;
};

/* Rows of a range that have passed; `more`: those from `low` on are still to be read. */
struct morsel {
    int64_t low, high;
    bool more;
    struct value **columns;
    size_t count, capacity;
    struct arena texts;
    uint64_t read;
};

struct parallel {
    const sdb_allocator *allocator;
    struct arena arena; /* of the copies */
    struct scan_op *of;
    sdb_workers *workers;
    struct seat *seats;
    unsigned seat_count;
    struct morsel *morsels;
    unsigned morsel_count, filled; /* filled: in this round */
    unsigned at_morsel;
    size_t at;
    int64_t next, last; /* numbers that are still to be read */
    uint64_t step;      /* numbers in a morsel */
    bool is_over;
};

/* ---- copies ------------------------------------------------------------------------------- */

/* Where the copy has what the scan has at `values`: its own columns, or what both read. */
static struct value *place_of(const struct scan_op *of, const struct scan_op *copy,
                              struct value *values)
{
    for (unsigned i = 0; i < of->op.width; i++)
        if (of->op.bindings[i].values == values) return copy->op.bindings[i].values;
    return values;
}

/* May another thread run it? */
static bool is_portable(const struct code *code)
{
    bool portable = !code->queries && !collation_is_own(code->collation);

    if (code->data)
        portable = portable && code->loop == sdb__eval_call &&
                   ((const struct function *)code->data)->purity == PURE;
    for (unsigned i = 0; i < code->arg_count; i++)
        portable = portable && is_portable(code->args[i]);
    return portable;
}

/* NULL: there is no memory. */
static struct code *copy_code(struct parallel *p, const struct scan_op *copy,
                              const struct code *code)
{
    struct code *own = sdb__arena_alloc(&p->arena, sizeof *own);

    if (!own) return NULL;
    *own = *code;
    own->args = sdb__arena_alloc(&p->arena, (code->arg_count + 1) * sizeof *own->args);
    own->out = code->run ? sdb__arena_alloc(&p->arena, (code->mask ? ROWS : 1) * sizeof *own->out)
                         : place_of(p->of, copy, code->out);
    for (unsigned i = 0; own->args && i < code->arg_count; i++) {
        own->args[i] = copy_code(p, copy, code->args[i]);
        if (!own->args[i]) return NULL;
    }
    return own->args && own->out ? own : NULL;
}

static sdb_status copy_columns(struct parallel *p, struct scan_op *copy)
{
    const struct op *from = &p->of->op;
    struct op *op = &copy->op;

    op->bindings = sdb__arena_alloc(&p->arena, (from->width + 1) * sizeof *op->bindings);
    copy->at = sdb__arena_alloc(&p->arena, (from->width + 1) * sizeof *copy->at);
    if (!op->bindings || !copy->at) return SDB_NOMEM;
    for (unsigned i = 0; i < from->width; i++) {
        op->bindings[i] = from->bindings[i];
        op->width = i; /* those before this one */
        op->bindings[i].values =
            op_is_twice(from, i) ? place_of(p->of, copy, from->bindings[i].values)
                              : sdb__arena_alloc(&p->arena, ROWS * sizeof(struct value));
        if (!op->bindings[i].values) return SDB_NOMEM;
    }
    op->width = from->width;
    return SDB_OK;
}

static sdb_status take_seat(struct parallel *p, struct seat *seat)
{
    const struct scan_op *of = p->of;
    struct run *run = of->op.eval.run;
    struct scan_op *copy = &seat->scan;

    TRY(sdb__txn_twin(table_txn(run, of->table), &seat->txn));
    seat->run = *run;
    seat->run.measures = false;
    seat->run.txns[of->table->database] = seat->txn;
    *copy = *of;
    copy->op.eval = (struct eval){&seat->run, {.allocator = p->allocator}};
    copy->cursor = NULL;
    copy->parallel = NULL;
    copy->alone = copy->helps = true;
    copy->lower = copy->upper = (struct buffer){0};
    TRY(copy_columns(p, copy));
    copy->filters = sdb__arena_alloc(&p->arena, (of->filter_count + 1) * sizeof *copy->filters);
    if (!copy->filters) return SDB_NOMEM;
    for (unsigned i = 0; i < of->filter_count; i++) {
        copy->filters[i] = copy_code(p, copy, of->filters[i]);
        if (!copy->filters[i]) return SDB_NOMEM;
    }
    return SDB_OK;
}

/* ---- rounds ------------------------------------------------------------------------------- */

/* Keeps the rows of a batch. */
static sdb_status keep_batch(const struct parallel *p, struct morsel *morsel, const struct op *op)
{
    size_t capacity = morsel->capacity;

    if (!op->count) return SDB_OK; /* none has passed so far */
    for (unsigned i = 0; i < op->width; i++) {
        struct value *to;

        if (op_is_twice(op, i)) continue;
        morsel->capacity = capacity; /* all columns grow together */
        TRY(sdb__mem_reserve(p->allocator, &morsel->columns[i], &morsel->capacity,
                             morsel->count + op->count, sizeof **morsel->columns));
        to = memcpy(morsel->columns[i] + morsel->count, op->bindings[i].values,
                    op->count * sizeof *to);
        for (unsigned k = 0; k < op->count; k++)
            if (value_is_bytes(&to[k])) TRY(sdb__value_keep(&morsel->texts, &to[k]));
    }
    morsel->count += op->count;
    return SDB_OK;
}

/* Reads a range as far as it may at once. What is there is good, whatever it answers. */
static sdb_status read_morsel(const struct parallel *p, struct morsel *morsel, struct seat *seat)
{
    struct op *op = &seat->scan.op;
    size_t most = MORSEL_BYTES / sizeof(struct value) / (op->width + 1);
    sdb_status status;

    morsel->count = 0;
    morsel->more = true;
    sdb__arena_reset(&morsel->texts);
    TRY(sdb__scan_between(&seat->scan, morsel->low, morsel->high));
    while ((status = op->kind->next(op, ROWS)) == SDB_OK) {
        TRY(keep_batch(p, morsel, op));
        if (seat->scan.last == morsel->high) break;
        morsel->low = seat->scan.last + 1;
        if (morsel->count > most || morsel->texts.used_bytes > MORSEL_BYTES ||
            seat->scan.seen > MORSEL_MOST)
            break;
    }
    morsel->read = seat->scan.seen;
    if (status == SDB_OK && seat->scan.last != morsel->high) return SDB_OK;
    morsel->more = status < SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/*
 * For a thread that helps. What fails is read again by the caller, if he comes there: so a query
 * that ends before fails no more than with one thread, and the sentence is his.
 */
static sdb_status help(void *context, size_t index, unsigned number)
{
    struct parallel *p = context;
    sdb_status status;

    ASIDE(status = read_morsel(p, &p->morsels[index], &p->seats[number]));
    return status == SDB_OK || p->morsels[index].more ? SDB_OK : status;
}

/* Has the next ranges read; and makes those after them larger or smaller, by what there was. */
static sdb_status read_round(struct parallel *p)
{
    sdb_fan fan = SDB_FAN_INIT;
    uint64_t read = 0;

    p->at_morsel = 0;
    p->at = 0;
    for (p->filled = 0; p->filled < p->morsel_count && !p->is_over; p->filled++) {
        struct morsel *morsel = &p->morsels[p->filled];

        morsel->low = p->next;
        p->is_over = (uint64_t)p->last - (uint64_t)p->next < p->step;
        morsel->high = p->is_over ? p->last : p->next + (int64_t)(p->step - 1);
        if (!p->is_over) p->next = morsel->high + 1;
    }
    fan.count = p->filled;
    fan.part = help;
    fan.context = p;
    fan.most_at_once = p->seat_count;
    TRY(sdb_fan_run(p->workers, &fan));
    for (unsigned i = 0; i < p->filled; i++) read += p->morsels[i].read;
    if (read < p->filled * (MORSEL_ROWS / 2) && p->step < UINT64_C(1) << 60) p->step *= 2;
    if (read > p->filled * (MORSEL_ROWS * 2) && p->step > 1) p->step /= 2;
    return SDB_OK;
}

sdb_status sdb__parallel_next(struct parallel *p, struct op *op)
{
    struct morsel *morsel;
    size_t left;

    op->count = 0;
    while (p->at_morsel == p->filled || p->at == p->morsels[p->at_morsel].count) {
        TRY(run_check(op->eval.run));
        morsel = &p->morsels[p->at_morsel];
        if (p->at_morsel < p->filled) {
            p->at = 0;
            if (morsel->more)
                TRY(read_morsel(p, morsel, &p->seats[0]));
            else
                p->at_morsel++;
            continue;
        }
        if (p->is_over) return SDB_END;
        TRY(read_round(p));
    }
    morsel = &p->morsels[p->at_morsel];
    left = morsel->count - p->at;
    op->count = left < ROWS ? (unsigned)left : ROWS;
    for (unsigned i = 0; i < op->width; i++)
        if (!op_is_twice(op, i))
            memcpy(op->bindings[i].values, morsel->columns[i] + p->at,
                   op->count * sizeof(struct value));
    p->at += op->count;
    return SDB_OK;
}

/* ---- beginning and end -------------------------------------------------------------------- */

void sdb__parallel_end(struct parallel *p)
{
    if (!p) return;
    for (unsigned i = 0; p->seats && i < p->seat_count; i++) {
        struct seat *seat = &p->seats[i];

        if (!seat->txn) continue;
        seat->scan.op.kind->close(&seat->scan.op);
        sdb__arena_done(&seat->scan.op.eval.texts);
        sdb_txn_abort(seat->txn);
    }
    for (unsigned i = 0; p->morsels && i < p->morsel_count; i++) {
        struct morsel *morsel = &p->morsels[i];

        for (unsigned k = 0; morsel->columns && k < p->of->op.width; k++)
            sdb__mem_free(p->allocator, morsel->columns[k]);
        sdb__mem_free(p->allocator, morsel->columns);
        sdb__arena_done(&morsel->texts);
    }
    sdb__mem_free(p->allocator, p->seats);
    sdb__mem_free(p->allocator, p->morsels);
    sdb__arena_done(&p->arena);
    sdb__mem_free(p->allocator, p);
}

/* The highest number that there is. */
static sdb_status find_end(struct parallel *p)
{
    const struct scan_op *s = p->of;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(p->seats[0].txn, s->table->keyspace, NULL, &cursor));
    status = sdb_cursor_last(cursor, &key, &value);
    if (status == SDB_OK) p->last = get_row_number(key.data);
    sdb_cursor_close(cursor);
    if (s->has_upper && p->last >= get_row_number(s->upper.data))
        p->last = get_row_number(s->upper.data) - 1;
    return status;
}

static sdb_status prepare(struct parallel *p)
{
    const struct scan_op *s = p->of;
    sdb_fan fan = SDB_FAN_INIT;

    TRY(sdb__db_scanners(s->op.eval.run->sql->databases[s->table->database].db, &p->workers));
    fan.count = SEATS_MOST;
    p->seat_count = sdb_fan_seats(p->workers, &fan);
    if (p->seat_count <= FEW_SEATS && 2 * s->passed > s->seen) return SDB_END;
    p->morsel_count = p->seat_count * MORSELS_EACH;
    p->seats = sdb__mem_zalloc(p->allocator, p->seat_count, sizeof *p->seats);
    p->morsels = sdb__mem_zalloc(p->allocator, p->morsel_count, sizeof *p->morsels);
    if (!p->seats || !p->morsels) return SDB_NOMEM;
    for (unsigned i = 0; i < p->morsel_count; i++) {
        p->morsels[i].texts.allocator = p->allocator;
        p->morsels[i].columns =
            sdb__mem_zalloc(p->allocator, s->op.width + 1, sizeof *p->morsels[i].columns);
        if (!p->morsels[i].columns) return SDB_NOMEM;
    }
    for (unsigned i = 0; i < p->seat_count; i++) TRY(take_seat(p, &p->seats[i]));
    return find_end(p);
}

sdb_status sdb__parallel_begin(struct scan_op *s, struct parallel **out)
{
    const struct run *run = s->op.eval.run;
    struct parallel *p;
    sdb_status status;

    for (unsigned i = 0; i < s->filter_count; i++)
        if (!is_portable(s->filters[i])) return SDB_END;
    if (run->memory_most < MEMORY_LEAST || s->last == INT64_MAX) return SDB_END;
    p = sdb__mem_zalloc(run->allocator, 1, sizeof *p);
    if (!p) return SDB_NOMEM;
    *p = (struct parallel){.allocator = run->allocator, .arena = {.allocator = run->allocator},
                           .of = s, .next = s->last + 1, .step = MORSEL_ROWS};
    status = prepare(p);
    if (status != SDB_OK) {
        sdb__parallel_end(p);
        return status;
    }
    p->is_over = p->next > p->last;
    *out = p;
    return SDB_OK;
}
