/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_cut.c: deleted ranges, cut out of all trees of an LSM keyspace.
 *
 * Idea: no tombstones: what a range covers is cut off each tree (index/btree/btree_cut.c), and a
 *   table of which nothing is left goes whole. A merge that is on its way reads what was there; the
 *   same is cut out of what it made, before anybody sees that.
 * Costs: the edges of each tree that the range may meet.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm_merge.h"

/* ---- merges ------------------------------------------------------------------------------- */

static sdb_status note_range(struct lsm_merge *m, struct bytes lower, const struct bytes *upper)
{
    const sdb_allocator *allocator = m->lsm->keyspace->db->allocator;
    struct merge_cut *cut = sdb__mem_zalloc(allocator, 1, sizeof *cut);

    if (!cut) return SDB_NOMEM;
    cut->next = m->cuts;
    m->cuts = cut;
    cut->has_upper = upper != NULL;
    TRY(sdb__buffer_append(allocator, &cut->lower, lower.data, lower.size));
    return upper ? sdb__buffer_append(allocator, &cut->upper, upper->data, upper->size) : SDB_OK;
}

static sdb_status forget_cut(void *context, uint64_t root)
{
    sdb_keyspace *keyspace = context;
    const struct btree cut = {.id = keyspace->tree.id, .root = root};

    return sdb__keyspace_note_cut(keyspace->db, &cut);
}

sdb_status sdb__lsm_catch_up(struct lsm_merge *m)
{
    sdb_keyspace *keyspace = m->lsm->keyspace;
    size_t first = keyspace->db->cut_count;

    for (const struct merge_cut *cut = m->cuts; cut && !MUTANT(merge_revives_a_range);
         cut = cut->next) {
        struct bytes upper = view(&cut->upper);

        for (size_t i = 0; i < m->table_count; i++)
            TRY(sdb__btree_cut(&m->tables[i]->tree, view(&cut->lower),
                               cut->has_upper ? &upper : NULL, sdb__btree_ignore, forget_cut,
                               keyspace));
    }
    return sdb__keyspace_keep_cuts(keyspace->db, first);
}

void sdb__lsm_cuts_done(struct lsm_merge *m)
{
    const sdb_allocator *allocator = m->lsm->keyspace->db->allocator;

    for (struct merge_cut *cut = m->cuts, *next; cut; cut = next) {
        next = cut->next;
        sdb__buffer_done(allocator, &cut->lower);
        sdb__buffer_done(allocator, &cut->upper);
        sdb__mem_free(allocator, cut);
    }
}

/* ---- tables ------------------------------------------------------------------------------- */

/* Are all keys that table `i` can have >= lower and < *upper? */
static bool is_covered(const struct lsm_run *run, size_t i, struct bytes lower,
                       const struct bytes *upper)
{
    const struct lsm_table *table = run->tables[i], *next;

    if (compare_bytes(table->lower, table->lower_size, lower.data, lower.size) < 0) return false;
    if (!upper) return true;
    if (i + 1 == run->count) return false;
    next = run->tables[i + 1];
    return compare_bytes(next->lower, next->lower_size, upper->data, upper->size) <= 0;
}

/* Makes a view without the tables of which a range leaves nothing. */
static sdb_status drop_covered(struct lsm *lsm, struct bytes lower, const struct bytes *upper)
{
    sdb_db *db = lsm->keyspace->db;
    const struct lsm_view *now = lsm->newest;
    struct lsm_view *view;
    size_t count = 0;
    sdb_status status = sdb__lsm_view_make(lsm, now->top, now->runs, now->count, now->from, &view);

    if (status != SDB_OK) return status;
    for (size_t i = 0; i < now->count; i++) {
        struct lsm_run run = view->runs[i];
        size_t left = 0;

        for (size_t k = 0; status == SDB_OK && k < now->runs[i].count; k++) {
            struct lsm_table *table = now->runs[i].tables[k];

            if (is_covered(&now->runs[i], k, lower, upper)) {
                run.bytes -= table->bytes;
                status = sdb__lsm_retire_table(db, table);
            } else {
                run.tables[left++] = table;
            }
        }
        run.count = left;
        sdb__lsm_run_sum(&run);
        if (left) view->runs[count++] = run;
    }
    view->count = count;
    if (status == SDB_OK)
        sdb__lsm_view_enter(lsm, view);
    else
        sdb__mem_free(db->allocator, view);
    return status;
}

/* Cuts the range out of all trees of the newest view. */
static sdb_status cut_trees(struct lsm *lsm, struct bytes lower, const struct bytes *upper,
                            btree_visit_fn visit, btree_cut_fn cut, void *context)
{
    const struct lsm_view *view = lsm->newest;

    TRY(sdb__btree_cut(&lsm->keyspace->tree, lower, upper, visit, cut, context));
    for (size_t i = 0; i < view->count; i++)
        for (size_t k = 0; k < view->runs[i].count; k++)
            TRY(sdb__btree_cut(&view->runs[i].tables[k]->tree, lower, upper, visit, cut, context));
    return SDB_OK;
}

sdb_status sdb__lsm_cut(sdb_keyspace *keyspace, struct bytes lower, const struct bytes *upper,
                        btree_visit_fn visit, btree_cut_fn cut, void *context)
{
    struct lsm *lsm = keyspace->lsm;
    sdb_status status = SDB_OK;

    atomic_fetch_add(&lsm->cuts, 1);
    if (!lsm->merge)
        status = drop_covered(lsm, lower, upper); /* a merge relies on finding its runs again */
    else if (note_range(lsm->merge, lower, upper) != SDB_OK)
        lsm->merge->is_void = true;
    if (status == SDB_OK) status = cut_trees(lsm, lower, upper, visit, cut, context);
    atomic_fetch_add(&lsm->cuts, 1);
    return status;
}

