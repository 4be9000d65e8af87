/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_join.c: for each row of the left side, those of the right side that go with it.
 *
 * Idea: the right side is opened for each row of the left one, whose values are in its cells, and
 *   gives only what fits: it is a scan by an index, or rows that are kept (op_keep.c). So any
 *   condition will do, and the order of the left side stays. Where it gives one row at most, a
 *   search by a unique key, it is asked once, and what it gave may be remembered (memo.h).
 *   Many searches are made by several threads, each for some rows of the left side (parallel.h).
 * Invariants: I1 rows of a batch come of one batch of the left side, whose texts they point to.
 * Not here: joins by equations alone, which are made a batch at a time (op_hash.c).
 */
#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ops/keep.h"
#include "sql-lite-frontend/exec/memo.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/exec/spool.h"

struct join_op {
    struct op op;
    struct op *left, *right;
    struct scope scope; /* of the left side */
    struct cells cells; /* its present row, for the right one */
    enum join_kind kind;
    unsigned at;        /* the left row */
    unsigned right_at, right_count; /* of the right batch, what is given next, and its rows */
    bool has_left, has_right; /* a left row is being joined; a right batch is there */
    bool asked;         /* it was the last one */
    bool live;          /* planner.live: what was found before says nothing */
    bool has_searched;  /* since it was closed */
    bool uses_memo;     /* for the present left row, or an earlier one */
    struct memo memo;
    const struct value *known; /* the right row, if it is a remembered one */
    bool matched;
    bool resting;       /* RIGHT: the left side is over, and what it did not meet is given */
    bool is_over;
    struct effort effort; /* of the right side, by left rows */
};

static sdb_status join_open(struct op *op)
{
    struct join_op *j = (struct join_op *)op;

    effort_end(&j->effort);
    j->has_left = j->has_right = false;
    j->at = j->left->count = 0;
    j->resting = j->is_over = false;
    if (j->kind & JOIN_RIGHT) TRY(sdb__keep_reset(j->right));
    return op_open(j->left);
}

/* Has the left batch have a row that was not joined yet. END. */
static sdb_status ready_left(struct join_op *j, unsigned want)
{
    if (j->at < j->left->count) return SDB_OK;
    j->at = j->left->count = 0;
    return op_next(j->left, want);
}

/* The next row of the left side. END also if a batch has to be given before it can be read. */
static sdb_status next_left(struct join_op *j, unsigned want)
{
    if (j->at >= j->left->count && j->op.count) return SDB_END;
    TRY(ready_left(j, want));
    cells_set(&j->cells, j->at);
    j->effort.size++;
    j->has_left = true;
    j->matched = false;
    j->known = NULL;
    /* The first search cannot have been made before, and is often the only one. */
    j->uses_memo = j->right->single && !j->live && j->has_searched;
    j->has_searched = true;
    j->asked = j->uses_memo && sdb__memo_find(&j->memo, j->op.eval.run, &j->cells, &j->known);
    if (!j->asked) return op_open(j->right);
    j->has_right = j->known != NULL;
    j->right_at = 0;
    j->right_count = 1;
    return SDB_OK;
}

/* The right side's next batch, for the present left row. */
static sdb_status next_right(struct join_op *j, unsigned want)
{
    uint64_t before = j->op.eval.run->work;
    sdb_status status = j->asked ? SDB_END : op_next(j->right, want);

    j->effort.work += j->op.eval.run->work - before;
    if (status < SDB_OK) return status;
    j->has_right = status == SDB_OK;
    j->right_at = 0;
    j->right_count = j->right->count;
    if (!j->right->single || j->asked) return status;
    j->asked = true;
    if (j->uses_memo) sdb__memo_add(&j->memo, j->right, j->has_right);
    return status;
}

/* Joins the present rows; the columns of one that is not there are nothing. */
static sdb_status give(struct join_op *j, bool with_left, bool with_right)
{
    struct op *op = &j->op;
    unsigned to = op->count++, i;

    for (i = 0; i < j->left->width; i++) {
        const struct binding *from = &j->left->bindings[i];

        op->bindings[i].values[to] = with_left ? from->values[j->at & from->mask] : value_null();
    }
    for (unsigned k = 0; k < j->right->width; k++, i++) {
        const struct binding *from = &j->right->bindings[k];
        struct value *value = &op->bindings[i].values[to];

        if (j->known && with_right) {
            *value = j->known[k];
            continue;
        }
        *value = with_right ? from->values[j->right_at & from->mask] : value_null();
        if (value_is_bytes(value) && !j->right->stable)
            TRY(sdb__value_keep(&op->eval.texts, value));
    }
    return SDB_OK;
}

/* Rows of the right side that no left one went with. */
static sdb_status give_rest(struct join_op *j)
{
    j->resting = true;
    TRY(sdb__keep_rest(j->right));
    for (j->right_at = 0; j->right_at < j->right->count; j->right_at++)
        TRY(give(j, false, true));
    return SDB_OK;
}

/* ---- by several threads ------------------------------------------------------------------- */

static sdb_status cut_left(struct op *op, struct morsel *morsel, uint64_t size)
{
    struct join_op *j = (struct join_op *)op;

    while (size && !sdb__morsel_is_full(morsel)) {
        unsigned count;

        TRY(ready_left(j, ROWS));
        count = j->left->count - j->at < size ? j->left->count - j->at : (unsigned)size;
        TRY(sdb__morsel_add(morsel, j->left->bindings, j->at, count));
        j->at += count;
        size -= count;
    }
    return SDB_OK;
}

static struct op *twin_with(const struct op *op, struct twin *t, struct op *left)
{
    const struct join_op *j = (const struct join_op *)op;
    struct cells *cells;
    struct op *join = sdb__op_join(&t->planner, sdb__twin_columns(t, j->left, left), NULL, j->kind,
                                   j->right->width, &cells);

    if (!join) return NULL;
    sdb__twin_cells(t, &j->cells, cells);
    sdb__join_right(join, sdb__twin_op(t, j->right));
    return join;
}

static struct op *join_twin(const struct op *op, struct twin *t)
{
    return twin_with(op, t, sdb__twin_op(t, ((const struct join_op *)op)->left));
}

/* Between two left rows. What is remembered is found sooner than it could be handed out. */
static bool wants_help(const struct join_op *j)
{
    return effort_is_due(&j->effort, j->op.eval.run) && j->memo.state != MEMO_KEEPS;
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status join_next(struct op *op, unsigned want)
{
    static const struct sharing sharing = {cut_left, twin_with};
    struct join_op *j = (struct join_op *)op;
    sdb_status status = SDB_OK;

    if (j->effort.parallel) return sdb__parallel_next(j->effort.parallel);
    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    if (j->resting) return give_rest(j);
    if (j->is_over) return SDB_END;
    sdb__memo_begin(&j->memo, op->eval.run);
    while (op->count < ROWS) {
        if (!j->has_left && wants_help(j)) {
            if (op->count) break;
            sdb__parallel_begin(&j->effort, op, &sharing, j->left->width);
            if (j->effort.parallel) return sdb__parallel_next(j->effort.parallel);
        }
        if (!j->has_left) {
            status = next_left(j, want);
            if (status == SDB_END && op->count) return SDB_OK;
            if (status == SDB_END && j->kind & JOIN_RIGHT) return give_rest(j);
            if (status == SDB_END && run_is_tight(op->eval.run)) op_close(j->right);
            j->is_over = status == SDB_END;
            TRY(status);
        }
        if (!j->has_right) {
            status = next_right(j, want);
            if (status < SDB_OK) return status;
            if (!j->has_right) {
                if (!j->matched && j->kind & JOIN_LEFT) TRY(give(j, true, false));
                j->has_left = false;
                j->at++;
                if (op->count >= want) return SDB_OK;
                continue;
            }
        }
        j->matched = true;
        while (j->right_at < j->right_count && op->count < ROWS) {
            TRY(give(j, true, true));
            j->right_at++;
        }
        j->has_right = j->right_at < j->right_count;
        if (op->count >= want) break;
    }
    return SDB_OK;
}

static void join_close(struct op *op)
{
    struct join_op *j = (struct join_op *)op;

    effort_end(&j->effort);
    j->has_left = false;
    if (j->uses_memo) sdb__memo_done(&j->memo, op->eval.run);
    j->uses_memo = j->has_searched = false;
}

struct op *sdb__op_join(struct planner *planner, struct op *left, struct cells *outer,
                        enum join_kind kind, unsigned right_width, struct cells **out_cells)
{
    static const struct op_kind join = {.name = "join", join_open, join_next, join_close,
                                         .twin = join_twin};
    struct join_op *j;

    if (!left) return NULL;
    j = sdb__op_new(planner, &join, sizeof *j, left->width + right_width, true);
    if (!j) return NULL;
    sdb__op_side(&j->op, 0, left);
    j->left = left;
    j->live = planner->live;
    j->kind = kind;
    j->scope = (struct scope){left->bindings, left->width, outer};
    j->cells.outside = &j->scope;
    *out_cells = &j->cells;
    return &j->op;
}

void sdb__join_right(struct op *join, struct op *right)
{
    struct join_op *j = (struct join_op *)join;

    if (!join || !right) return;
    assert(j->left->width + right->width <= j->op.width);
    j->op.width = j->left->width + right->width; /* a function may leave out unused columns */
    j->right = right;
    sdb__op_side(&j->op, j->left->width, right);
    j->op.is_lookup = j->left->is_lookup && right->is_lookup && !(j->kind & JOIN_RIGHT);
    j->op.rows = j->left->rows * (right->rows > 1 ? right->rows : 1);
}
