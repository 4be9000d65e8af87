/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_keep.c: rows that are read once and kept, to be found by a hash or given again and again.
 *
 * Idea: what a join or a query for each row looks for is found among rows in memory (finder.h).
 *   Those that find no room there are looked for in the database file (spool.h): a block has to be
 *   read for many of the rows outside then.
 * Invariants: I1 what is kept is good as long as the rows outside that it was made of are the same,
 *   in this run of the statement.
 */
#include "sql-lite-frontend/exec/join_search.h"
#include "sql-lite-frontend/ops/keep.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/finder.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/schema/connection.h"

enum { PASSES = 3 };
enum { UNINDEXED_OPENS = 16 }; /* so many scans of the rows cost about as much as their sort */

struct keep_op {
    struct op op;
    struct op *child;
    struct cells *cells;       /* what the child needs of rows outside */
    const struct hashing *by;  /* NULL: all rows are given */
    const struct hashing *planned_by; /* `by` until a speculative key fails */
    struct hashing certain;    /* then its other keys */
    bool lists_all;            /* a speculative probe has failed for the present row outside */
    struct code **filters;
    unsigned filter_count;
    struct rowset rows;
    struct finder found;       /* by their keys */
    struct since read;
    size_t count;              /* of all rows, with those in the file */
    struct value *numbers;     /* of the rows in the batch; NULL: nobody asks which were given */
    uint8_t *given;            /* a bit each */
    struct binding *in, *out;  /* what goes to the file, and comes back: columns, then `numbers` */
    bool rests;                /* those that were not given are next */
    size_t at;
    struct spool more;         /* rows that found no room in memory, by their keys */
    bool at_more, is_none;     /* they are next; what is looked for is equal to nothing */
    bool late, often;          /* sdb__keep_late: */
    unsigned passed;           /* how often, since the statement began; PASSES: enough */
    bool passes;               /* the child's rows are given as they come: */
    bool gave_up;              /* there is no room to keep them */
    bool for_batches;
    const struct join_search *search; /* NULL: there is none. Its keys read this operator's batch */
    struct range_index ranges;        /* of the rows in memory */
    struct range_cursor cursor;
    uint64_t ranges_counted;
    uint64_t tried, opens;            /* candidates, from when the rows were read to the index */
    bool has_tried_index, has_index, is_searching;
    uint8_t need;                     /* enum keep_need */
    uint32_t *matches, match_count;   /* of the search, from the last row to the first */
    bool if_short, has_ended; /* a pass has reached the end of the child */
    bool follows_writes;
    int64_t changes;                  /* the rows that were written before its own were read */
    unsigned open_rows;               /* of sdb__keep_after_a_scan; otherwise 0 */
    uint64_t passed_work;             /* what the passes have cost, in rows */
    uint64_t passed_rows, long_rows;  /* with if_short; the child has more than the second */
};

static sdb_slice found_key(const struct keep_op *k)
{
    return (sdb_slice){k->found.key.data, k->found.key.size};
}

static unsigned spooled_width(const struct keep_op *k)
{
    return k->op.width + (k->numbers != NULL);
}

static sdb_status spool_row(struct keep_op *k, unsigned row)
{
    bool whole = true;

    if (k->by) TRY(sdb__finder_key(&k->found, &k->op.eval, k->by->keys, row, &whole));
    if (!whole && !k->numbers) return SDB_OK;
    if (k->numbers) k->numbers[row] = value_int((int64_t)k->count - 1);
    return sdb__spool_add(&k->more, k->op.eval.run, found_key(k), k->in, spooled_width(k), row);
}

static sdb_status add_row(struct keep_op *k, unsigned row)
{
    struct run *run = k->op.eval.run;

    k->count++;
    if (k->more.sorter || run_is_short(run, k->rows.counted + finder_bytes(&k->found)))
        return spool_row(k, row);
    TRY(sdb__rowset_add(&k->rows, run, k->child->bindings, row));
    if (!k->by) return SDB_OK;
    return sdb__finder_add(&k->found, &k->op.eval, row, (uint32_t)(k->rows.count - 1));
}

static void forget_rows(struct keep_op *k)
{
    struct run *run = k->op.eval.run;

    sdb__rowset_done(&k->rows, run);
    sdb__finder_done(&k->found, run);
    sdb__spool_done(&k->more);
    if (k->search) sdb__arena_done(&k->ranges.arena);
    run->memory -= k->ranges_counted;
    k->ranges_counted = k->count = k->tried = k->opens = 0;
    k->has_index = k->has_tried_index = false;
}

/* False: it has failed. */
static bool speculate(struct keep_op *k, struct code *code, unsigned count)
{
    sdb_status status;

    ASIDE(status = code_run(code, &k->op.eval, sdb__all_rows, count));
    return status == SDB_OK;
}

/* Computes the keys or the probes of k->by for so many rows. SDB_END: a speculative one failed. */
static sdb_status compute_keys(struct keep_op *k, struct code **codes, unsigned count)
{
    const unsigned certain = k->by->count - k->by->speculative;

    sdb__arena_reset(&k->op.eval.texts);
    for (unsigned i = 0; i < certain; i++)
        TRY(code_run(codes[i], &k->op.eval, sdb__all_rows, count));
    for (unsigned i = certain; i < k->by->count; i++)
        if (!speculate(k, codes[i], count)) return SDB_END;
    return SDB_OK;
}

static void drop_speculative_keys(struct keep_op *k)
{
    assert(k->by == k->planned_by && k->by->speculative);
    k->certain = *k->by;
    k->certain.count -= k->certain.speculative;
    k->certain.speculative = 0;
    k->by = k->found.by = k->certain.count ? &k->certain : NULL;
}

static sdb_status read_child(struct keep_op *k)
{
    struct run *run = k->op.eval.run;
    sdb_status status;

    forget_rows(k);
    if (k->by && !run_is_tight(run)) TRY(sdb__finder_expect(&k->found, run, k->child->rows));
    TRY(op_open(k->child));
    while ((status = op_drain(k->child)) == SDB_OK) {
        if (k->by) status = compute_keys(k, k->by->keys, k->child->count);
        if (status == SDB_END && k->by->speculative) {
            drop_speculative_keys(k);
            return read_child(k);
        }
        TRY(status);
        if (k->by) sdb__finder_look(&k->found, k->by->keys, k->child->count);
        for (unsigned row = 0; row < k->child->count; row++) {
            k->gave_up = k->late && run_is_tight(run) && !sdb__run_has_file(run);
            if (k->if_short && k->count > k->passed_rows) k->long_rows = k->count;
            if (k->gave_up || (k->if_short && k->count > k->passed_rows)) {
                forget_rows(k);
                return SDB_OK;
            }
            TRY(add_row(k, row));
        }
    }
    k->op.stable = !k->more.sorter && !k->late;
    return status == SDB_END ? SDB_OK : status;
}

/* Reads the child's rows, unless they are those that are kept. */
static sdb_status ensure_read(struct keep_op *k)
{
    struct run *run = k->op.eval.run;
    bool same, outer;

    cells_set(k->cells, 0);
    TRY(sdb__cells_same(k->cells, run, &same));
    if (k->follows_writes && k->changes != run->changes + run->total_changes) same = false;
    if (same && since_holds(&k->read, run)) return SDB_OK;
    k->changes = run->changes + run->total_changes;
    outer = since_begin(&k->read, run);
    TRY(read_child(k));
    since_made(&k->read, run, outer);
    if (!k->numbers) return SDB_OK;
    sdb__mem_free(run->allocator, k->given);
    k->given = sdb__mem_zalloc(run->allocator, k->count / 8 + 1, 1);
    return k->given ? SDB_OK : SDB_NOMEM;
}

static void copy_row(struct keep_op *k, size_t number, unsigned to)
{
    for (unsigned i = 0; i < k->op.width; i++)
        k->op.bindings[i].values[to] = k->rows.rows[number][i];
    if (k->numbers) k->numbers[to].i = (int64_t)number;
}

/* SDB_END: the index does not fit into the memory that is left, or a key has failed. */
static sdb_status fill_index(struct keep_op *k)
{
    const struct search_key *keys = k->search->keys;
    struct eval *e = &k->op.eval;

    for (unsigned key = 0; key < RANGE_KEYS_MAX; key++) {
        if (!keys[key].own.code) continue;
        TRY(sdb__range_index_add_key(&k->ranges, key, keys[key].rule));
        for (uint32_t first = 0; first < k->ranges.rows; first += ROWS) {
            const unsigned count = k->ranges.rows - first < ROWS ? k->ranges.rows - first : ROWS;

            if (e->run->memory + k->ranges.arena.used_bytes > e->run->memory_most / 4 * 3)
                return SDB_END;
            sdb__arena_reset(&e->texts);
            for (unsigned row = 0; row < count; row++) copy_row(k, first + row, row);
            if (!speculate(k, keys[key].own.code, count)) return SDB_END;
            for (unsigned row = 0; row < count; row++)
                TRY(sdb__range_index_set(&k->ranges, key, first + row,
                                         *code_at(keys[key].own.code, row)));
        }
    }
    return sdb__range_index_build(&k->ranges);
}

/* With more matches than this, a scan is faster than sorting them, or soon meets the first. */
static uint32_t most_matches(const struct keep_op *k)
{
    const double rows = (double)k->rows.count;

    if (k->by) return (uint32_t)fmin((double)k->tried / (double)k->opens / 4, rows); /* of a key */
    return (uint32_t)(k->need == KEEP_FIRST ? fmin(rows / 8, 4 * sqrt(rows)) : rows / 8);
}

static sdb_status index_ranges(struct keep_op *k)
{
    struct run *run = k->op.eval.run;
    sdb_status status;

    k->has_tried_index = true;
    sdb__range_index_init(&k->ranges, run->allocator, (uint32_t)k->rows.count);
    k->matches = sdb__arena_alloc(&k->ranges.arena, most_matches(k) * sizeof *k->matches);
    status = k->matches ? fill_index(k) : SDB_NOMEM;
    k->has_index = status == SDB_OK;
    if (!k->has_index) sdb__arena_done(&k->ranges.arena);
    k->ranges_counted = k->has_index ? k->ranges.arena.used_bytes : 0;
    run->memory += k->ranges_counted;
    return status == SDB_END ? SDB_OK : status;
}

static int by_falling_number(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x < y) - (x > y);
}

/* False: there are too many. */
static bool sort_matches(struct keep_op *k)
{
    const uint32_t most = most_matches(k);

    k->match_count = 0;
    for (uint32_t row; (row = sdb__range_cursor_next(&k->ranges, &k->cursor)) != RANGE_END;) {
        if (k->match_count == most) return false;
        k->matches[k->match_count++] = row;
    }
    qsort(k->matches, k->match_count, sizeof *k->matches, by_falling_number);
    return true;
}

static uint32_t next_match(struct keep_op *k)
{
    if (k->need == KEEP_ANY && !k->by) return sdb__range_cursor_next(&k->ranges, &k->cursor);
    return k->match_count ? k->matches[--k->match_count] : RANGE_END;
}

static sdb_status begin_search(struct keep_op *k)
{
    const struct join_search *search = k->search;
    struct eval *e = &k->op.eval;

    if (k->rows.count < RANGE_INDEX_ROWS_MIN) return SDB_OK;
    if (!k->has_tried_index) {
        k->opens++;
        if (!k->by) k->tried += k->rows.count;
        if (k->tried >= UNINDEXED_OPENS * k->rows.count &&
            k->tried >= RANGE_INDEX_ROWS_MIN * k->opens)
            TRY(index_ranges(k));
    }
    if (!k->has_index) return SDB_OK;
    sdb__arena_reset(&e->texts);
    sdb__range_cursor_init(&k->ranges, &k->cursor);
    for (const struct search_bound *b = search->bounds; b < search->bounds + search->bound_count;
         b++) {
        if (!speculate(k, b->other.code, 1)) return SDB_OK;
        TRY(sdb__range_cursor_narrow(&k->ranges, &k->cursor, b->key, (enum range_test)b->test,
                                     *b->other.code->out, &e->texts));
    }
    k->is_searching = (k->need == KEEP_ANY && !k->by) || sort_matches(k);
    if (k->is_searching) k->at = next_match(k);
    return SDB_OK;
}

/* Each attempt to read all rows costs no more than the rows that were passed on since the last. */
static sdb_status try_to_keep(struct keep_op *k)
{
    const uint64_t known = k->long_rows;

    k->passes = k->passed_rows < 2 * known + ROWS && !k->has_ended;
    if (!k->passes) TRY(ensure_read(k));
    if (k->long_rows == known) return SDB_OK;
    k->passes = true;
    k->has_ended = false;
    k->read.run = 0;
    return SDB_OK;
}

static bool passes_more(const struct keep_op *k)
{
    return k->open_rows && k->by && !k->has_ended && (double)k->passed_work < k->child->rows;
}

static sdb_status keep_open(struct op *op)
{
    struct keep_op *k = (struct keep_op *)op;
    sdb_status status;
    uint32_t first;
    bool whole = true;

    k->passes = k->late && (k->gave_up || (!k->often && k->passed++ < PASSES) || passes_more(k));
    if (!k->passes) TRY(k->if_short ? try_to_keep(k) : ensure_read(k));
    if (k->passes || k->gave_up) {
        k->passes = true;
        k->passed_work += k->open_rows;
        cells_set(k->cells, 0);
        return op_open(k->child);
    }
    k->at = 0;
    k->at_more = k->is_none = k->is_searching = k->lists_all = false;
    if (!k->by) return k->search ? begin_search(k) : SDB_OK;
    status = compute_keys(k, k->by->probes, 1);
    k->lists_all = status == SDB_END && k->by->speculative;
    if (status != SDB_OK) return k->lists_all ? SDB_OK : status;
    TRY(sdb__finder_find(&k->found, &op->eval, k->by->probes, 1, &first));
    k->at = first;
    if (k->more.sorter) TRY(sdb__finder_key(&k->found, &op->eval, k->by->probes, 0, &whole));
    k->is_none = k->more.sorter && !whole;
    return k->search && first != NO_ROW ? begin_search(k) : SDB_OK;
}

/* Whether the next rows are those with the present key. */
static bool follows_key(const struct keep_op *k)
{
    return k->by && !k->rests && !k->lists_all;
}

/* Rows that are in the file. */
static sdb_status next_more(struct keep_op *k)
{
    const sdb_slice key = found_key(k);

    if (!k->more.sorter || k->is_none) return SDB_END;
    if (!k->at_more) TRY(sdb__spool_seek(&k->more, follows_key(k) ? &key : NULL));
    k->at_more = true;
    return sdb__spool_read(&k->more, k->out, spooled_width(k), &k->op.count);
}

/* The child's next rows. */
static sdb_status pass_rows(struct keep_op *k, unsigned want)
{
    const struct run *run = k->op.eval.run;
    const uint64_t before = run->rows_read + run->rows_tried;
    sdb_status status = op_next(k->child, want);
    const uint64_t visited = run->rows_read + run->rows_tried - before;

    if (status == SDB_END && k->by) k->passed = PASSES; /* all were read: now they are kept */
    k->has_ended = status == SDB_END;
    if (status != SDB_OK) return status;
    k->passed_rows += k->child->count;
    k->passed_work += visited > k->child->count ? visited : k->child->count;
    sdb__op_copy(&k->op, k->child);
    return SDB_OK;
}

/* The next of those that are kept. */
static sdb_status take_rows(struct keep_op *k)
{
    struct op *op = &k->op;

    for (op->count = 0; op->count < ROWS && k->at < k->rows.count; op->count++) {
        copy_row(k, k->at, op->count);
        k->at = k->is_searching && !k->rests ? next_match(k)
                : follows_key(k)             ? k->found.next[k->at]
                                             : k->at + 1;
    }
    op->eval.run->rows_tried += op->count;
    if (k->by && !k->has_tried_index) k->tried += op->count;
    return op->count ? SDB_OK : next_more(k);
}

static sdb_status keep_next(struct op *op, unsigned want)
{
    struct keep_op *k = (struct keep_op *)op;
    uint16_t rows[ROWS];
    unsigned count;

    do {
        TRY(k->passes ? pass_rows(k, want) : take_rows(k));
        count = op->count;
        memcpy(rows, sdb__all_rows, count * sizeof *rows);
        if (k->filter_count) sdb__arena_reset(&op->eval.texts);
        TRY(codes_filter(k->filters, k->filter_count, &op->eval, rows, &count));
        for (unsigned i = 0; k->numbers && i < count; i++)
            k->given[k->numbers[rows[i]].i / 8] |= (uint8_t)(1 << k->numbers[rows[i]].i % 8);
        if (k->filter_count) sdb__op_pack(op, rows, count);
    } while (!count);
    return SDB_OK;
}

/* The columns of an operator, and behind them the numbers of its rows. */
static struct binding *with_numbers(struct planner *planner, const struct op *of,
                                    struct value *numbers)
{
    struct binding *bindings = sdb__plan_alloc(planner, of->width + 1, sizeof *bindings);

    if (!bindings) return NULL;
    for (unsigned i = 0; i < of->width; i++) bindings[i] = of->bindings[i];
    bindings[of->width] = (struct binding){.values = numbers, .mask = UINT32_MAX};
    return bindings;
}

bool sdb__keep_marks(struct planner *planner, struct op *keep)
{
    struct keep_op *k = (struct keep_op *)keep;

    k->numbers = sdb__plan_alloc(planner, ROWS, sizeof *k->numbers);
    k->in = with_numbers(planner, k->child, k->numbers);
    k->out = with_numbers(planner, keep, k->numbers);
    return k->numbers && k->in && k->out;
}

sdb_status sdb__keep_reset(struct op *keep)
{
    struct keep_op *k = (struct keep_op *)keep;

    k->rests = false;
    TRY(ensure_read(k));
    memset(k->given, 0, k->count / 8 + 1);
    return SDB_OK;
}

sdb_status sdb__keep_rest(struct op *keep)
{
    struct keep_op *k = (struct keep_op *)keep;
    uint16_t rows[ROWS];
    unsigned count = 0;

    if (!k->rests) {
        k->rests = true;
        k->at = 0;
        k->at_more = k->is_none = false;
    }
    while (!count) {
        TRY(take_rows(k));
        for (uint16_t i = 0; i < keep->count; i++)
            if (!(k->given[k->numbers[i].i / 8] >> k->numbers[i].i % 8 & 1)) rows[count++] = i;
    }
    sdb__op_pack(keep, rows, count);
    return SDB_OK;
}

/* ---- for a batch -------------------------------------------------------------------------- */

sdb_status sdb__keep_find(struct op *keep, struct eval *e, unsigned count, uint32_t *first,
                          struct value *const **out_rows, const uint32_t **out_next)
{
    struct keep_op *k = (struct keep_op *)keep;

    TRY(ensure_read(k));
    TRY(sdb__finder_find(&k->found, e, k->by->probes, count, first));
    *out_rows = k->rows.rows;
    *out_next = k->found.next;
    return SDB_OK;
}

const struct finder *sdb__keep_finder(const struct op *keep)
{
    return &((const struct keep_op *)keep)->found;
}

bool sdb__keep_has_more(const struct op *keep)
{
    return ((const struct keep_op *)keep)->more.sorter != NULL;
}

sdb_status sdb__keep_more(struct op *keep, struct eval *e, unsigned row, bool begin)
{
    struct keep_op *k = (struct keep_op *)keep;
    bool whole;

    if (begin) {
        TRY(sdb__finder_key(&k->found, e, k->by->probes, row, &whole));
        k->is_none = !whole;
        k->at_more = false;
    }
    return next_more(k);
}

static void keep_close(struct op *op)
{
    struct keep_op *k = (struct keep_op *)op;
    const sdb_allocator *a = op->eval.run->allocator;

    forget_rows(k);
    sdb__mem_free(a, k->given);
    k->given = NULL;
    k->by = k->found.by = k->planned_by;
    sdb__cells_forget(k->cells);
    k->read.run = 0;
    k->passed_rows = k->passed_work = k->long_rows = k->passed = 0;
    k->gave_up = k->has_ended = false;
}

static void keep_describe(const struct op *op, struct sql_text *to)
{
    const struct keep_op *k = (const struct keep_op *)op;

    if (!k->for_batches)
        sdb__text_add(to, k->by ? "HASH FOR JOIN" : k->search ? "SORT FOR JOIN" : "KEEP FOR JOIN");
}

struct op *sdb__op_keep(struct planner *planner, struct op *child, struct cells *cells)
{
    static const struct op_kind keep = {.name = "keep", keep_open, keep_next, keep_close,
                                         keep_describe};
    struct keep_op *k = child ? sdb__op_new(planner, &keep, sizeof *k, child->width, true) : NULL;

    if (!k) return NULL;
    sdb__op_name(&k->op, child);
    k->child = child;
    k->in = child->bindings;
    k->out = k->op.bindings;
    k->cells = cells;
    k->op.stable = true;
    k->op.rows = child->rows;
    sdb__rowset_init(&k->rows, planner->run, child->width);
    sdb__finder_init(&k->found, planner->run, NULL);
    return &k->op;
}

void sdb__keep_for_batches(struct op *keep, const struct hashing *by)
{
    struct keep_op *k = (struct keep_op *)keep;

    assert(!by->speculative);
    k->by = k->found.by = k->planned_by = by;
    k->for_batches = true;
}

void sdb__keep_search(struct op *keep, const struct join_search *search, enum keep_need need)
{
    struct keep_op *k = (struct keep_op *)keep;

    k->search = search;
    k->need = (uint8_t)need;
}

void sdb__keep_if_short(struct op *keep)
{
    sdb__keep_late(keep, true);
    ((struct keep_op *)keep)->if_short = true;
}

void sdb__keep_after_a_scan(struct op *keep, unsigned open_rows)
{
    struct keep_op *k = (struct keep_op *)keep;

    assert(k->late && !k->if_short && open_rows);
    k->open_rows = open_rows;
}

void sdb__keep_late(struct op *keep, bool often)
{
    struct keep_op *k = (struct keep_op *)keep;

    if (!keep) return;
    k->late = true;
    k->often = often;
    k->op.stable = false; /* not while rows are passed on */
}

void sdb__keep_follow_writes(const struct planner *planner, struct op *keep)
{
    ((struct keep_op *)keep)->follows_writes = planner->live && planner->has_sqlite_order;
}

void sdb__keep_by(struct op *keep, const struct hashing *by, struct code **filters,
                  unsigned filter_count)
{
    struct keep_op *k = (struct keep_op *)keep;

    if (!keep) return;
    k->by = k->found.by = k->planned_by = by;
    k->filters = filters;
    k->filter_count = filter_count;
    if (by) k->op.rows = k->op.rows / 10 + 1;
}
