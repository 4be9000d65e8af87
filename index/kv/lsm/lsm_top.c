/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_top.c: what takes the changes of an LSM keyspace: frozen when it is full, and kept from
 * growing too fast.
 *
 * Idea: a full top becomes a table by a few entries in the catalog; nothing of it is copied.
 *   Commits pay for what they add to a top that should have been frozen: a little, then more, so
 *   that the rate falls by and by when merges do not keep up.
 * Invariants: I1 the catalog and the view that shows it change under one locking.
 * Costs: freezing takes some microseconds. Not here: merges (lsm_merge.c), who freezes
 *   (lsm_work.c).
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/lsm/lsm_room.h"
#include "index/kv/read/scan.h"

enum { RESERVED = 64, ENTRY_COST = 24, SMALL_ENTRY = 128 };
enum { FILTER_PART = 64 }; /* of a top's size: for entries of 100 bytes, 16 bits a key */

/* ---- tops --------------------------------------------------------------------------------- */

static uint64_t fill_bytes(const struct lsm *lsm)
{
    return lsm_step_bytes(lsm->keyspace->db, lsm->keyspace->db->options.lsm_memory_bytes);
}

bool sdb__lsm_is_full(const struct lsm *lsm)
{
    return atomic_load_explicit(&lsm->top_bytes, memory_order_relaxed) >= fill_bytes(lsm);
}

struct live_filter *sdb__lsm_live(const struct lsm *lsm)
{
    return sdb__live_new(lsm->keyspace->db->allocator, fill_bytes(lsm) / FILTER_PART);
}

/* The view that there will be when the top is frozen, with `top` in its place. */
static sdb_status make_view(struct lsm *lsm, struct lsm_table *top, struct lsm_view **out_view)
{
    struct lsm_table *old = lsm->newest->top;
    const struct lsm_run run = {.number = lsm->next_number, .count = 1, .tables = &old,
                                .bytes = atomic_load(&lsm->top_bytes)};

    return sdb__lsm_view_with(lsm, top, &run, lsm->newest->from, out_view);
}

/* What freezing changes in the file, and of the table that the top becomes. */
static sdb_status keep(struct lsm *lsm, uint64_t newest, uint64_t root)
{
    sdb_db *db = lsm->keyspace->db;
    struct lsm_table *old = lsm->newest->top;

    db->changed = true;
    old->number = old->run = lsm->next_number++;
    old->bytes = atomic_load(&lsm->top_bytes);
    atomic_store(&old->frozen_at, newest);
    TRY(sdb__lsm_keep_table(db, old));
    lsm->keyspace->tree.root = root;
    atomic_store(&lsm->keyspace->state->last_leaf, 0);
    TRY(sdb__lsm_keep_figures(lsm));
    return sdb__keyspace_keep(lsm->keyspace);
}

sdb_status sdb__lsm_freeze(struct lsm *lsm, uint64_t newest, struct live_filter *live)
{
    sdb_db *db = lsm->keyspace->db;
    struct lsm_table *top = sdb__mem_zalloc(db->allocator, 1, sizeof *top);
    struct lsm_view *view = NULL;
    sdb_status status = top ? make_view(lsm, top, &view) : SDB_NOMEM;

    if (!live) live = sdb__live_new(db->allocator, 0);
    if (top)
        top->live = live;
    else
        sdb__mem_free(db->allocator, live);
    if (status == SDB_OK) status = sdb__pager_reserve(db->pager, RESERVED);
    if (status == SDB_OK) {
        top->tree = lsm->newest->top->tree;
        atomic_store(&top->frozen_at, UINT64_MAX);
        top->stale_ms = UINT64_MAX;
        top->has_short_keys = true;
        status = sdb__btree_make(db->pager, top->tree.id, &top->tree.root);
    }
    if (status == SDB_OK) {
        status = keep(lsm, newest, top->tree.root);
        if (status != SDB_OK) status = sdb__db_kill(db, status); /* half of it has happened */
    }
    if (status != SDB_OK) {
        sdb__mem_free(db->allocator, view);
        sdb__lsm_table_free(db, top);
        return status;
    }
    sdb__lsm_view_enter(lsm, view);
    atomic_store(&lsm->top_bytes, 0);
    lsm->new_tombstones = 0;
    return SDB_OK;
}

/* ---- bulk loads --------------------------------------------------------------------------- */

/* An empty prefix is no bound, so an end that cannot be read only widens the span. */
static sdb_status find_load_end(struct lsm *lsm, const struct lsm_table *table, bool is_last)
{
    const struct snapshot any = {0};
    struct lsm_load_span *span = &lsm->load_span;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, lsm->keyspace, &any);
    sdb__scan_table(&scan, SCAN_TABLE, table);
    status = is_last ? sdb__scan_seek_before(&scan, NULL)
                     : sdb__scan_seek(&scan, (struct bytes){NULL, 0}, false);
    if (status == SDB_OK && scan.key.size) {
        span->sizes[is_last] = scan.key.size < LSM_LOAD_PREFIX ? scan.key.size : LSM_LOAD_PREFIX;
        memcpy(span->ends[is_last], scan.key.data, span->sizes[is_last]);
    }
    sdb__scan_done(&scan);
    return status;
}

void sdb__lsm_note_load(struct lsm *lsm, const struct lsm_run *run, uint64_t commit)
{
    lsm->load_span = (struct lsm_load_span){.since = lsm->loaded_at};
    lsm->loaded_at = commit;
    ASIDE(find_load_end(lsm, run->tables[0], false));
    ASIDE(find_load_end(lsm, run->tables[run->count - 1], true));
}

/* ---- gaps --------------------------------------------------------------------------------- */

void sdb__lsm_fill_gap(struct lsm *lsm, struct bytes key)
{
    (void)pthread_mutex_lock(&lsm->gap_lock);
    sdb__gaps_remove_key(&lsm->gaps, lsm->keyspace->tree.id, key);
    if (!lsm->gaps) atomic_store(&lsm->has_gaps, false);
    (void)pthread_mutex_unlock(&lsm->gap_lock);
}

void sdb__lsm_forget_gaps(struct lsm *lsm, uint64_t commit)
{
    (void)pthread_mutex_lock(&lsm->gap_lock);
    sdb__gaps_clear(&lsm->gaps);
    lsm->gaps_from = commit;
    (void)pthread_mutex_unlock(&lsm->gap_lock);
}

/* ---- pace --------------------------------------------------------------------------------- */

/*
 * From a quarter above what it is to be frozen at on, a top grows more slowly the larger it is:
 * 2 µs an entry at one and a half times, 18 at twice, 100 at three times. A larger entry counts
 * as several.
 */
void sdb__lsm_note_put(struct lsm *lsm, struct bytes key, size_t bytes)
{
    struct live_filter *live = lsm->newest->top->live;
    sdb_db *db = lsm->keyspace->db;
    uint64_t fill = fill_bytes(lsm), eighths, owed;
    uint64_t top = atomic_load_explicit(&lsm->top_bytes, memory_order_relaxed) + bytes + ENTRY_COST;

    if (live && !MUTANT(put_not_in_the_filter)) sdb__live_add(live, sdb__filter_hash(key));
    if (key.size > btree_key_most(sdb__pager_page_size(db->pager)) &&
        !MUTANT(layers_of_a_top_forgotten))
        lsm->newest->top->has_short_keys = false;
    atomic_store_explicit(&lsm->put_bytes, bytes +
                          atomic_load_explicit(&lsm->put_bytes, memory_order_relaxed),
                          memory_order_relaxed);
    atomic_store_explicit(&lsm->top_bytes, top, memory_order_relaxed);
    if (top < fill) return;
    atomic_store_explicit(&db->lsm_due, true, memory_order_relaxed);
    eighths = top * 8 / fill;
    if (eighths <= 10) return;
    owed = (eighths - 10) * (eighths - 10) * 500 * (1 + bytes / SMALL_ENTRY);
    if (db->has_workers) /* else the commit that merges waits, and no other */
        atomic_fetch_add_explicit(&db->lsm_debt_ns, owed, memory_order_relaxed);
}
