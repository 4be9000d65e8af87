/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_install.c: new tables in the place of what they were made of.
 *
 * Idea: a new view is put together out of what the slice left of each run; the catalog is changed
 *   to the same. A table that the end of the slice cuts is there twice from then on: whole for
 *   those who read by older views, and clipped.
 * Invariants: I1 runs of a view are in the order of their age. I2 a table that has left the newest
 *   view is a cut-off tree in the catalog. I3 a range that was deleted meanwhile is cut out of the
 *   new tables before they are seen.
 * Costs: some puts into the catalog for each table that comes or goes.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm_merge.h"

enum { RESERVED = 64, RESERVED_EACH = 2, RESERVED_MOST = 512 }; /* pages; for each table */

/*
 * What a slice leaves of a run: its tables but [from, to), where `clipped` is what is left of
 * `to`.
 */
struct left {
    size_t from, to;
    struct lsm_table *clipped; /* NULL: that one stays as it is, or there is none */
};

/* Another table out of the same tree, which begins at `lower`. */
static struct lsm_table *clip(sdb_db *db, struct lsm_table *table, struct bytes lower)
{
    struct lsm_table *clipped = sdb__mem_alloc(db->allocator, sizeof *clipped);

    if (!clipped) return NULL;
    *clipped = *table;
    clipped->whole = table->whole ? table->whole : table;
    clipped->is_clipped = true;
    clipped->uses = 0;
    clipped->lower_size = lower.size;
    memcpy(clipped->lower, lower.data, lower.size);
    return clipped;
}

/* Finds out what is left of run number i of a merge. */
static sdb_status find_left(const struct lsm_merge *m, size_t i, struct left *out)
{
    const struct lsm_run *run = &m->view->runs[m->first + i];
    const struct lsm_part *last = &m->parts[m->part_count - 1];
    const struct lsm_table *table;

    *out = (struct left){.from = i + 1 == m->count ? m->kept : 0, .to = run->count};
    if (!last->has_end || last->scan.sources[i].status == SDB_END) return SDB_OK;
    out->to = sdb__lsm_run_find(run, last->end);
    if (out->to) out->to--;
    table = run->tables[out->to];
    if (compare_keys(lsm_lower(table), last->end) >= 0)
        return SDB_OK;
    out->clipped = clip(m->lsm->keyspace->db, run->tables[out->to], last->end);
    return out->clipped ? SDB_OK : SDB_NOMEM;
}

/* ---- the view ------------------------------------------------------------------------------- */

static void add_tables(struct lsm_run *run, struct lsm_table *const *tables, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        run->tables[run->count++] = tables[i];
        run->bytes += tables[i]->bytes;
    }
}

/* What is left of a run, and in the oldest one the new tables. */
static void make_run(const struct lsm_merge *m, size_t i, const struct left *left,
                     struct lsm_table **room, struct lsm_run *out)
{
    const struct lsm_run *old = &m->view->runs[m->first + i];
    size_t behind = left->to + (left->clipped != NULL);

    *out = (struct lsm_run){.level = old->level ? old->level : 1, .number = old->number,
                            .tables = room};
    if (i + 1 == m->count) {
        add_tables(out, old->tables, left->from);
        add_tables(out, m->tables, m->table_count);
    }
    if (left->clipped) add_tables(out, &left->clipped, 1);
    add_tables(out, old->tables + behind, old->count - behind);
}

/* The view in which all runs have what is left of them. */
static sdb_status make_view(const struct lsm_merge *m, const struct left *left, uint64_t newest,
                            struct lsm_view **out_view)
{
    const struct lsm_view *now = m->lsm->newest;
    const sdb_allocator *allocator = m->lsm->keyspace->db->allocator;
    /* since the merge began nothing but new runs have come, at the front */
    size_t first = m->first + now->count - m->view->count, behind = first + m->count;
    size_t count = first, table_count = m->table_count;
    struct lsm_run *runs = sdb__mem_alloc(allocator, now->count * sizeof *runs);
    struct lsm_table **tables, **room;
    sdb_status status = SDB_NOMEM;

    for (size_t i = 0; i < m->count; i++) table_count += m->view->runs[m->first + i].count;
    room = tables = sdb__mem_alloc(allocator, (table_count + 1) * sizeof(struct lsm_table *));
    if (runs && tables) {
        memcpy(runs, now->runs, first * sizeof *runs);
        for (size_t i = 0; i < m->count; i++) {
            make_run(m, i, &left[i], room, &runs[count]);
            room += runs[count].count;
            count += runs[count].count > 0;
        }
        memcpy(runs + count, now->runs + behind, (now->count - behind) * sizeof *runs);
        status = sdb__lsm_view_make(m->lsm, now->top, runs, count + now->count - behind,
                                    newest > now->from ? newest : now->from, out_view);
    }
    sdb__mem_free(allocator, tables);
    sdb__mem_free(allocator, runs);
    return status;
}

/* ---- the catalog ---------------------------------------------------------------------------- */

sdb_status sdb__lsm_retire_table(sdb_db *db, const struct lsm_table *table)
{
    const struct btree filter = lsm_filter_tree(table);

    TRY(sdb__lsm_forget_table(db, table));
    TRY(sdb__keyspace_keep_cut(db, &table->tree));
    return filter.root ? sdb__keyspace_keep_cut(db, &filter) : SDB_OK;
}

sdb_status sdb__lsm_retire(struct lsm *lsm)
{
    for (size_t i = 0; i < lsm->newest->count; i++)
        for (size_t k = 0; k < lsm->newest->runs[i].count; k++)
            TRY(sdb__lsm_retire_table(lsm->keyspace->db, lsm->newest->runs[i].tables[k]));
    return SDB_OK;
}

/* The new tables become some of the oldest run's. */
static sdb_status adopt(struct lsm_merge *m, uint64_t newest)
{
    const struct lsm_run *oldest = &m->view->runs[m->first + m->count - 1];
    sdb_db *db = m->lsm->keyspace->db;

    for (size_t i = 0; i < m->table_count; i++) {
        struct lsm_table *table = m->tables[i];

        table->number = m->lsm->next_number++;
        table->run = oldest->number;
        table->level = oldest->level ? oldest->level : 1;
        atomic_store(&table->frozen_at, newest);
        TRY(sdb__keyspace_lose_cut(db, table->tree.root));
        TRY(sdb__keyspace_lose_cut(db, table->filter_root));
        TRY(sdb__lsm_keep_table(db, table));
    }
    return SDB_OK;
}

static sdb_status change_catalog(struct lsm_merge *m, const struct left *left, uint64_t newest)
{
    sdb_db *db = m->lsm->keyspace->db;

    TRY(sdb__lsm_catch_up(m));
    for (size_t i = 0; i < m->count; i++) {
        const struct lsm_run *run = &m->view->runs[m->first + i];

        for (size_t k = left[i].from; k < left[i].to; k++)
            TRY(sdb__lsm_retire_table(db, run->tables[k]));
        if (left[i].clipped) TRY(sdb__lsm_keep_table(db, left[i].clipped));
    }
    return adopt(m, newest);
}

/* ---- both ----------------------------------------------------------------------------------- */

static sdb_status install(struct lsm_merge *m, struct left *left)
{
    uint64_t newest = atomic_load(&m->view->runs[m->first].tables[0]->frozen_at);
    struct lsm *lsm = m->lsm;
    sdb_db *db = lsm->keyspace->db;
    size_t tables = m->table_count; /* that come or go */
    struct lsm_view *view = NULL;
    sdb_status status = SDB_OK;

    for (size_t i = 0; status == SDB_OK && i < m->count; i++) status = find_left(m, i, &left[i]);
    if (status == SDB_OK) status = make_view(m, left, newest, &view);
    for (size_t i = 0; i < m->count; i++) tables += left[i].to - left[i].from;
    tables = RESERVED + RESERVED_EACH * tables;
    if (status == SDB_OK)
        status = sdb__pager_reserve(db->pager, tables < RESERVED_MOST ? tables : RESERVED_MOST);
    if (status == SDB_OK) {
        db->changed = true;
        status = change_catalog(m, left, newest);
        if (status != SDB_OK) status = sdb__db_kill(db, status); /* half of it has happened */
    }
    if (status != SDB_OK) {
        for (size_t i = 0; i < m->count; i++) sdb__mem_free(db->allocator, left[i].clipped);
        sdb__mem_free(db->allocator, view);
        return status;
    }
    sdb__lsm_view_enter(lsm, view);
    m->table_count = 0; /* they are the view's */
    return SDB_OK;
}

sdb_status sdb__lsm_install(struct lsm_merge *m)
{
    const sdb_allocator *allocator = m->lsm->keyspace->db->allocator;
    struct left *left = sdb__mem_zalloc(allocator, m->count, sizeof *left);
    sdb_status status = left ? install(m, left) : SDB_NOMEM;

    sdb__mem_free(allocator, left);
    return status;
}
