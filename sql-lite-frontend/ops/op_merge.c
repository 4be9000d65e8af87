/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_merge.c: merge join: both sides are read once, side by side.
 *
 * Idea: for each left row the right side goes on to the first row that is not before it. Those with
 *   its keys, a stretch, are paired where they lie in their batch. A stretch that reaches the end
 *   of the batch may go on, and be needed for the next left row again: it is copied (spool.h).
 *
 *     left   1 3 3 4 7 7       right   2 3 3 5 7 | 7 7 8       3 3: in place; 7 7 7: copied
 *
 *   The right side begins at the first left row, and anew at the present one once it has given
 *   whole batches in vain: so few rows on the left do not have all on the right be read.
 * Invariants: I1 rows are given in the order of the left side. I2 a batch is made of one batch of
 *   each side, whose texts it points to. I3 what is nothing is equal to none.
 * Costs: two or three comparisons a row; memory for one stretch, beyond that the file.
 * Source: Blasgen and Eswaran, Storage and access in relational data bases, IBM Syst. J. 1977.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/merge_join.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/spool.h"

enum { FIRST_BATCH = 4, IN_VAIN_MOST = 2 }; /* rows on the right; batches */

/* What is done next for the present left row. */
enum stage { STAGE_FIND, STAGE_BATCH, STAGE_COPIED };

struct merge_op {
    struct op op;
    struct op *left, *right;
    struct merging by;
    enum stage stage;
    unsigned at;            /* the left row */
    unsigned first, next, end; /* its stretch in the right batch */
    bool is_begun, right_is_over, is_over;
    struct rowlist stretch; /* that was copied, */
    struct rowset head;     /* and its first row; empty: there is none */
};

/* ---- comparing ---------------------------------------------------------------------------- */

static inline const struct value *left_value(const struct merge_op *m, const struct merge_key *key)
{
    return &key->left->values[m->at & key->left->mask];
}

static bool has_null(const struct merge_op *m)
{
    for (unsigned i = 0; i < m->by.count; i++)
        if (left_value(m, &m->by.keys[i])->type == VALUE_NULL) return true;
    return false;
}

/* Below 0: a row of the right batch comes before the present left one. */
static inline int compare(const struct merge_op *m, unsigned row)
{
    for (const struct merge_key *key = m->by.keys; key < m->by.keys + m->by.count; key++) {
        const struct value *x = &key->right->values[row], *y = left_value(m, key);
        int order = x->type == VALUE_INT && y->type == VALUE_INT
                        ? (x->i > y->i) - (x->i < y->i)
                        : sdb__value_compare(x, y, (enum ordered_text)key->collation);

        if (order) return key->descending ? -order : order;
    }
    return 0;
}

static bool fits_copied(const struct merge_op *m)
{
    for (const struct merge_key *key = m->by.keys; key < m->by.keys + m->by.count; key++)
        if (sdb__value_compare(&m->head.rows[0][key->right - m->right->bindings],
                               left_value(m, key), (enum ordered_text)key->collation) != 0)
            return false;
    return !MUTANT(merged_stretch_used_once);
}

/* ---- the right side ----------------------------------------------------------------------- */

static sdb_status read_right(struct merge_op *m)
{
    sdb_status status = op_read(m->right, FIRST_BATCH, false);

    m->first = 0;
    m->right_is_over = status == SDB_END;
    if (status != SDB_OK) m->right->count = 0;
    return m->right_is_over ? SDB_OK : status;
}

/* Reads on to a batch that does not end before the left row. */
static sdb_status catch_up(struct merge_op *m)
{
    for (unsigned in_vain = 0;; in_vain++) {
        if (!m->is_begun || (in_vain == IN_VAIN_MOST && m->by.cells->first && m->by.count == 1)) {
            cells_set(m->by.cells, m->at);
            TRY(op_open(m->right));
            m->is_begun = true;
        }
        TRY(read_right(m));
        if (m->right_is_over || compare(m, m->right->count - 1) >= 0) return SDB_OK;
    }
}

static void forget_stretch(struct merge_op *m)
{
    sdb__rowlist_done(&m->stretch, m->op.eval.run);
    sdb__rowset_done(&m->head, m->op.eval.run);
}

static sdb_status copy_stretch(struct merge_op *m)
{
    struct run *run = m->op.eval.run;

    TRY(sdb__rowset_add(&m->head, run, m->right->bindings, m->first));
    do {
        TRY(sdb__rowlist_add(&m->stretch, run, m->right->bindings, m->first));
        if (++m->first == m->right->count) TRY(read_right(m));
    } while (!m->right_is_over && compare(m, m->first) == 0);
    m->stage = STAGE_COPIED;
    return SDB_OK;
}

/* ---- pairs -------------------------------------------------------------------------------- */

/* Adds a row to the batch, with the columns of the left one; returns its number. */
static inline unsigned give_left(struct merge_op *m)
{
    const struct binding *from = m->left->bindings, *to = m->op.bindings;
    unsigned row = m->op.count++, at = m->at;

    for (unsigned i = m->left->width; i; i--, from++, to++)
        to->values[row] = from->values[at & from->mask];
    return row;
}

/* The left row goes with none. */
static void give_alone(struct merge_op *m)
{
    if (m->by.outer) {
        unsigned row = give_left(m);

        for (unsigned i = m->left->width; i < m->op.width; i++)
            m->op.bindings[i].values[row] = value_null();
    }
    m->at++;
}

static void give_from_batch(struct merge_op *m)
{
    const struct binding *from = m->right->bindings, *to = m->op.bindings + m->left->width;
    unsigned row = give_left(m), next = m->next++;

    for (unsigned i = m->right->width; i; i--, from++, to++) to->values[row] = from->values[next];
    if (m->next < m->end) return;
    m->stage = STAGE_FIND;
    m->at++;
}

static sdb_status give_copied(struct merge_op *m)
{
    const struct value *values;
    sdb_status status = sdb__rowlist_next(&m->stretch, &values);
    unsigned row;

    if (status == SDB_END) {
        m->stage = STAGE_FIND;
        m->at++;
        return SDB_OK;
    }
    TRY(status);
    row = give_left(m);
    for (unsigned i = 0; i < m->right->width; i++) {
        struct value *to = &m->op.bindings[m->left->width + i].values[row];

        *to = values[i];
        TRY(sdb__value_keep(&m->op.eval.texts, to));
    }
    return SDB_OK;
}

/* Looks for the left row's stretch in the right batch. END: the batch has to be given first. */
static sdb_status find_in_batch(struct merge_op *m)
{
    unsigned count = m->right->count;
    int order = -1;

    while (m->first < count && (order = compare(m, m->first)) < 0) m->first++;
    if (order < 0 && !m->right_is_over) return m->op.count ? SDB_END : catch_up(m);
    if (order) {
        m->is_over = m->right_is_over && !m->by.outer;
        give_alone(m);
        return SDB_OK;
    }
    m->next = m->first;
    m->end = m->first + 1;
    if (!m->by.unique) {
        while (m->end < count && compare(m, m->end) == 0) m->end++;
        if (m->end == count) return m->op.count ? SDB_END : copy_stretch(m);
    }
    m->stage = STAGE_BATCH;
    return SDB_OK;
}

/* Takes a step towards the next pair. END: the batch has to be given first (I2), or all is over. */
static sdb_status find(struct merge_op *m, unsigned want)
{
    if (m->at == m->left->count) {
        if (m->op.count) return SDB_END;
        m->at = 0;
        TRY(op_next(m->left, want));
    }
    if (has_null(m)) {
        give_alone(m);
        return SDB_OK;
    }
    if (m->head.count) {
        if (fits_copied(m)) {
            m->stage = STAGE_COPIED;
            return sdb__rowlist_rewind(&m->stretch);
        }
        forget_stretch(m);
    }
    return find_in_batch(m);
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status merge_next(struct op *op, unsigned want)
{
    struct merge_op *m = (struct merge_op *)op;
    sdb_status status = SDB_OK;

    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    while (status == SDB_OK && op->count < want && !m->is_over) {
        if (m->stage == STAGE_FIND)
            status = find(m, want);
        else if (m->stage == STAGE_COPIED)
            status = give_copied(m);
        if (m->stage == STAGE_BATCH) give_from_batch(m);
    }
    if (status < SDB_OK) return status;
    if (op->count) return SDB_OK;
    op_close(op);
    return SDB_END;
}

static void merge_close(struct op *op)
{
    struct merge_op *m = (struct merge_op *)op;

    forget_stretch(m);
    m->is_over = true;
}

static sdb_status merge_open(struct op *op)
{
    struct merge_op *m = (struct merge_op *)op;

    forget_stretch(m);
    m->stage = STAGE_FIND;
    m->at = m->first = m->left->count = m->right->count = 0;
    m->is_begun = m->right_is_over = m->is_over = false;
    return op_open(m->left);
}

static void merge_describe(const struct op *op, struct sql_text *to)
{
    (void)op;
    sdb__text_add(to, "MERGE FOR JOIN");
}

struct op *sdb__op_merge(struct planner *planner, struct op *left, struct op *right,
                         const struct merging *by)
{
    static const struct op_kind kind = {.name = "merge join", merge_open, merge_next, merge_close,
                                         merge_describe};
    struct merge_op *m = sdb__op_new(planner, &kind, sizeof *m, left->width + right->width, true);

    if (!m) return NULL;
    sdb__op_side(&m->op, 0, left);
    sdb__op_side(&m->op, left->width, right);
    m->left = left;
    m->right = right;
    m->by = *by;
    m->op.rows = left->rows > right->rows ? left->rows : right->rows;
    sdb__rowset_init(&m->stretch.rows, planner->run, right->width);
    sdb__rowset_init(&m->head, planner->run, right->width);
    return &m->op;
}
