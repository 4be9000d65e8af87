/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_hash.c: joins with rows that are kept, a batch at a time.
 *
 * Idea: what the rows of a batch are found by is computed and looked up for all of them, and the
 *   pairs are written column by column. Where few rows find another one, those are copied, and the
 *   next batch is read: whoever comes next should not be called for each of them.
 *
 *     left batch   1 2 3 4 5 …     next   - 17 - - 3 …     pairs   (2, 17) (2, 40) (5, 3)
 *
 * Invariants: I1 rows are given in the order of the left side, and those of one of its rows in the
 *   order in which they were kept. I2 what columns of the left side point to is its batch's, or
 *   copied.
 * Costs: some 10 ns for a row on the left that finds none, 5 more for each column of a pair.
 * Not here: conditions of a LEFT JOIN that are no equations, RIGHT and FULL JOIN (op_join.c).
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/keep.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/sieve.h"
#include "sql-lite-frontend/exec/spool.h"

enum { FORESEEN = 16, LINKS_FORESEEN = 32 }; /* left rows; and kept ones of each */
enum { NEAR_KEYS = 8192 };                   /* so few stay in the processor's caches */

struct hash_op {
    struct op op;
    struct op *left, *keep;
    const struct hashing *by;
    struct code **filters;
    unsigned filter_count;
    bool outer;
    struct op *sifted;          /* the scan that uses the sieve; NULL: none does */
    struct sieve sieve;
    struct eval probing;        /* of by->probes, until the next left batch */
    unsigned at;                /* the left row that is being joined */
    unsigned foreseen;          /* left rows whose chains are near */
    bool matched;               /* it went with some */
    bool in_file, file_begun;   /* rows that found no room in memory are next */
    unsigned file_at;
    bool is_over;
    uint32_t next[ROWS];        /* by left row, the kept one that it is joined with next */
    struct value *const *rows;  /* the kept ones */
    const uint32_t *behind;     /* by kept row */
};

static void drop_sieve(struct hash_op *h)
{
    if (h->sieve.lines) op_close(h->sifted); /* threads may be reading for it */
    if (h->sifted) sdb__sieve_done(&h->sieve, h->op.eval.run);
}

static sdb_status hash_open(struct op *op)
{
    struct hash_op *h = (struct hash_op *)op;

    h->at = h->left->count = 0;
    h->is_over = h->in_file = h->file_begun = h->matched = false;
    drop_sieve(h);
    return op_open(h->left);
}

/*
 * A chain of kept rows is read link by link, each far from the last one. Those of the next left
 * rows are gone along side by side first, so that they are waited for together.
 */
static void foresee_chains(struct hash_op *h)
{
    unsigned count = h->left->count - h->at < FORESEEN ? h->left->count - h->at : FORESEEN;
    uint32_t links[FORESEEN];

    memcpy(links, h->next + h->at, count * sizeof *links);
    for (unsigned steps = 0; count && steps < LINKS_FORESEEN; steps++) {
        unsigned left = 0;

        for (unsigned i = 0; i < count; i++) {
            if (links[i] == NO_ROW) continue;
            __builtin_prefetch(h->rows[links[i]]);
            links[left++] = h->behind[links[i]];
        }
        count = left;
    }
    h->foreseen = h->at + FORESEEN;
}

static sdb_status next_left(struct hash_op *h, unsigned want)
{
    h->at = h->foreseen = h->left->count = 0;
    TRY(op_next(h->left, want));
    sdb__arena_reset(&h->probing.texts);
    for (unsigned i = 0; i < h->by->count; i++)
        TRY(code_run(h->by->probes[i], &h->probing, sdb__all_rows, h->left->count));
    TRY(sdb__keep_find(h->keep, &h->probing, h->left->count, h->next, &h->rows, &h->behind));
    if (!h->sifted || h->sieve.lines || sdb__keep_has_more(h->keep) || run_is_tight(h->probing.run))
        return SDB_OK;
    return sdb__sieve_fill(&h->sieve, h->probing.run, sdb__keep_finder(h->keep));
}

/* Rows that go together; right: NULL: the left one goes with none. */
struct pairs {
    unsigned count;
    uint8_t left[ROWS];
    const struct value *right[ROWS];
};
_Static_assert(ROWS <= UINT8_MAX + 1, "a left row's number is a byte");

/* Finds pairs, up to `most`, until the left batch is over or the file has to be asked. */
static void find_pairs(struct hash_op *h, unsigned most, struct pairs *p)
{
    const struct finder *finder = sdb__keep_finder(h->keep);
    bool more = sdb__keep_has_more(h->keep);
    bool are_far = finder->used + finder->keys.count > NEAR_KEYS;

    for (p->count = 0; h->at < h->left->count && p->count < most;) {
        uint32_t row = h->next[h->at];

        if (row != NO_ROW) {
            if (are_far && h->at >= h->foreseen && h->behind[row] != NO_ROW) foresee_chains(h);
            p->right[p->count] = h->rows[row];
            __builtin_prefetch(h->rows[row]);
            h->next[h->at] = h->behind[row];
            h->matched = true;
        } else if (more) {
            h->in_file = true;
            return;
        } else if (h->matched || !h->outer) {
            h->matched = false;
            h->at++;
            continue;
        } else {
            p->right[p->count] = NULL;
            h->matched = true;
        }
        p->left[p->count++] = (uint8_t)h->at;
    }
}

/* Adds pairs to the batch. */
static void give_pairs(struct hash_op *h, const struct pairs *p)
{
    struct op *op = &h->op;

    for (unsigned i = 0; i < h->left->width; i++) {
        const struct binding *from = &h->left->bindings[i];
        struct value *to = op->bindings[i].values + op->count;

        for (unsigned k = 0; k < p->count; k++) to[k] = from->values[p->left[k] & from->mask];
    }
    for (unsigned i = 0; i < h->keep->width; i++) {
        struct value *to = op->bindings[h->left->width + i].values + op->count;

        for (unsigned k = 0; k < p->count; k++) to[k] = p->right[k] ? p->right[k][i] : value_null();
    }
    op->count += p->count;
    op->eval.run->rows_tried += p->count;
}

/* Adds one pair; `row`: of the batch that `keep` has of the file; ROWS: none. */
static sdb_status give_one(struct hash_op *h, unsigned row)
{
    struct op *op = &h->op;
    const struct pairs alone = {.count = 1, .left = {(uint8_t)h->at}};

    give_pairs(h, &alone);
    for (unsigned i = 0; row < ROWS && i < h->keep->width; i++) {
        struct value *to = op->bindings[h->left->width + i].values + op->count - 1;

        *to = h->keep->bindings[i].values[row];
        TRY(sdb__value_keep(&op->eval.texts, to));
    }
    return SDB_OK;
}

/* Joins the present left row with those in the file, as many as there is room for. */
static sdb_status join_file(struct hash_op *h)
{
    const struct op *keep = h->keep;
    sdb_status status = SDB_OK;

    while (h->op.count < ROWS) {
        if (!h->file_begun || h->file_at == keep->count) {
            status = sdb__keep_more(h->keep, &h->probing, h->at, !h->file_begun);
            h->file_begun = true;
            h->file_at = 0;
            if (status != SDB_OK) break;
        }
        h->matched = true;
        TRY(give_one(h, h->file_at++));
    }
    if (status != SDB_END) return status;
    if (h->outer && !h->matched) TRY(give_one(h, ROWS));
    h->in_file = h->file_begun = h->matched = false;
    h->at++;
    return SDB_OK;
}

/* Leaves of the rows behind `from` those of which the filters are true. */
static sdb_status filter(struct hash_op *h, unsigned from)
{
    uint16_t rows[ROWS];
    unsigned count = h->op.count - from;

    if (!count || !h->filter_count) return SDB_OK;
    memcpy(rows, sdb__all_rows, sizeof rows);
    TRY(codes_filter(h->filters, h->filter_count, &h->op.eval, rows + from, &count));
    sdb__op_pack(&h->op, rows, from + count);
    return SDB_OK;
}

/* Copies what rows of the batch point to on the left, before that goes. */
static sdb_status copy_left(struct hash_op *h, unsigned *copied)
{
    struct op *op = &h->op;

    for (unsigned i = 0; i < h->left->width && !h->left->stable; i++)
        for (unsigned k = *copied; k < op->count; k++) {
            struct value *value = &op->bindings[i].values[k];

            if (value_is_bytes(value)) TRY(sdb__value_keep(&op->eval.texts, value));
        }
    *copied = op->count;
    return SDB_OK;
}

/* Not inlined: its arrays must not be on the stack once for each table of a join. */
static APART sdb_status join_some(struct hash_op *h, unsigned from)
{
    struct pairs pairs;

    if (h->in_file) {
        TRY(join_file(h));
    } else {
        find_pairs(h, ROWS - from, &pairs);
        give_pairs(h, &pairs);
    }
    return filter(h, from);
}

static sdb_status hash_next(struct op *op, unsigned want)
{
    struct hash_op *h = (struct hash_op *)op;
    unsigned copied = 0;

    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    while (op->count < want && !h->is_over) {
        unsigned from = op->count;

        if (h->at == h->left->count) {
            sdb_status status;

            if (2 * from > ROWS) break;
            if (!MUTANT(joined_texts_not_copied)) TRY(copy_left(h, &copied));
            status = next_left(h, want);
            h->is_over = status == SDB_END;
            if (status < SDB_OK) return status;
            continue;
        }
        TRY(join_some(h, from));
    }
    if (op->count) return SDB_OK;
    if (run_is_tight(op->eval.run)) op_close(h->keep);
    return SDB_END;
}

static void hash_close(struct op *op)
{
    struct hash_op *h = (struct hash_op *)op;

    drop_sieve(h);
    sdb__arena_done(&h->probing.texts);
    h->probing.texts = (struct arena){.allocator = op->eval.run->allocator};
    h->at = h->left->count = 0;
    h->is_over = true;
}

static void hash_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, "HASH FOR JOIN");
    if (((const struct hash_op *)op)->sifted) sdb__text_add(to, " WITH BLOOM FILTER");
}

struct op *sdb__op_hash(struct planner *planner, struct op *left, struct op *keep,
                        const struct hashing *by, bool outer)
{
    static const struct op_kind kind = {.name = "hash join", hash_open, hash_next, hash_close,
                                         hash_describe};
    struct hash_op *h;

    if (!left || !keep) return NULL;
    h = sdb__op_new(planner, &kind, sizeof *h, left->width + keep->width, true);
    if (!h) return NULL;
    sdb__op_side(&h->op, 0, left);
    sdb__op_side(&h->op, left->width, keep);
    h->left = left;
    h->keep = keep;
    h->by = by;
    h->outer = outer;
    h->probing = (struct eval){planner->run, {.allocator = planner->run->allocator}};
    h->is_over = true;
    h->op.rows = left->rows * (keep->rows > 1 ? keep->rows : 1);
    return &h->op;
}

void sdb__hash_filters(struct op *join, struct code **filters, unsigned count)
{
    struct hash_op *h = (struct hash_op *)join;

    h->filters = filters;
    h->filter_count = count;
}

void sdb__hash_sift(struct op *join, struct op *scan, int column)
{
    struct hash_op *h = (struct hash_op *)join;
    enum affinity affinity = (enum affinity)h->by->affinities[0];

    if (affinity == AFFINITY_TEXT || affinity == AFFINITY_REAL) return; /* which change a number */
    if (h->by->matches_null[0]) return;
    if (sdb__scan_sift(scan, &h->sieve, column)) h->sifted = scan;
}
