/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm.c: the views of a log-structured merge tree: what readers go by, and for how long.
 *
 * Idea: a view never changes. Whoever changes what there is makes another one, and the old one
 *   stays while somebody is at it, or a snapshot is open that the new one cannot serve.
 *
 *     views    from 0 ─── from 40 ─── from 70 (newest)      open snapshots: 55, 80
 *              goes       stays: 55                          80 reads by the newest
 *
 * Invariants: I1 a view's `from` is not below that of the view before it. I2 a table is in as many
 *   views as `uses` says; with the last one it is handed over to be freed (freeing.c), which its
 *   entry "c" in the catalog has been for since it left the newest view.
 * Costs: two short locks to enter and leave. Not here: what is merged (lsm_merge.c).
 */
#include "index/kv/lsm/lsm.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

/*
 * SEEK_BYTES are merged while a seek looks into one run more, at 300 MB and 200,000 a second. While
 * nothing is put a merge lasts, and goes on beside the seeks: then it is worth four times as much.
 */
enum { SEEK_BYTES = 1536, LASTING = 4, SEEKS_A_LOOK = 64 };
enum { GETS_A_SEEK = 64 }; /* a get asks a run's filter, in some 80 ns */

struct lsm_view *sdb__lsm_enter(struct lsm *lsm, const struct snapshot *snapshot)
{
    struct lsm_view *view;

    (void)pthread_mutex_lock(&lsm->lock);
    view = lsm->newest;
    while (snapshot && view->from > snapshot->commit && view->older &&
           !MUTANT(merged_view_for_old_snapshots))
        view = view->older;
    view->pins++;
    (void)pthread_mutex_unlock(&lsm->lock);
    return view;
}

void sdb__lsm_leave(struct lsm *lsm, struct lsm_view *view)
{
    (void)pthread_mutex_lock(&lsm->lock);
    view->pins--;
    (void)pthread_mutex_unlock(&lsm->lock);
}

/* Makes what sdb__lsm_run_find goes by. */
static void index_run(struct lsm_run *run)
{
    run->prefix = (struct bytes){NULL, 0};
    if (run->count < 2) return;
    run->prefix = lsm_lower(run->tables[1]);
    run->prefix.size = common_size(run->prefix, lsm_lower(run->tables[run->count - 1]));
    for (size_t i = 1; i < run->count; i++)
        run->words[i] = node_word_behind(lsm_lower(run->tables[i]), run->prefix.size);
}

void sdb__lsm_run_sum(struct lsm_run *run)
{
    index_run(run);
    run->entries = run->deleted = run->again = 0;
    run->stale_ms = UINT64_MAX;
    for (size_t i = 0; i < run->count; i++) {
        const struct lsm_table *table = run->tables[i];

        run->entries += table->entries;
        run->deleted += table->deleted;
        run->again += table->bytes / UINT8_MAX * (UINT8_MAX - table->new_part);
        if (table->stale_ms < run->stale_ms) run->stale_ms = table->stale_ms;
    }
}

sdb_status sdb__lsm_view_make(struct lsm *lsm, struct lsm_table *top, const struct lsm_run *runs,
                              size_t count, uint64_t from, struct lsm_view **out_view)
{
    size_t tables = 0, size = sizeof(struct lsm_view) + count * sizeof(struct lsm_run);
    struct lsm_table **at;
    struct lsm_view *view;
    uint64_t *words;

    for (size_t i = 0; i < count; i++) tables += runs[i].count;
    view = sdb__mem_alloc(lsm->keyspace->db->allocator,
                          size + tables * (sizeof *words + sizeof(struct lsm_table *)));
    if (!view) return SDB_NOMEM;
    *view = (struct lsm_view){.from = from, .top = top, .count = count};
    words = (uint64_t *)(void *)(view->runs + count);
    at = (struct lsm_table **)(void *)(words + tables);
    for (size_t i = 0; i < count; i++) {
        view->runs[i] = runs[i];
        view->bytes += runs[i].bytes;
        view->runs[i].tables = at;
        view->runs[i].words = words;
        for (size_t k = 0; k < runs[i].count; k++) *at++ = runs[i].tables[k];
        words += runs[i].count;
        sdb__lsm_run_sum(&view->runs[i]);
    }
    *out_view = view;
    return SDB_OK;
}

sdb_status sdb__lsm_view_with(struct lsm *lsm, struct lsm_table *top, const struct lsm_run *run,
                              uint64_t from, struct lsm_view **out_view)
{
    const sdb_allocator *allocator = lsm->keyspace->db->allocator;
    const struct lsm_view *now = lsm->newest;
    struct lsm_run *runs = sdb__mem_alloc(allocator, (now->count + 1) * sizeof *runs);
    sdb_status status;

    if (!runs) return SDB_NOMEM;
    runs[0] = *run;
    if (now->count) memcpy(runs + 1, now->runs, now->count * sizeof *runs);
    status = sdb__lsm_view_make(lsm, top, runs, now->count + 1, from, out_view);
    sdb__mem_free(allocator, runs);
    return status;
}

void sdb__lsm_view_enter(struct lsm *lsm, struct lsm_view *view)
{
    (void)pthread_mutex_lock(&lsm->lock);
    view->top->uses++;
    for (size_t i = 0; i < view->count; i++)
        for (size_t k = 0; k < view->runs[i].count; k++) {
            struct lsm_table *table = view->runs[i].tables[k];

            if (table->uses++ == 0 && table->whole) table->whole->uses++;
        }
    sdb__lsm_common_enter(lsm, view);
    view->older = lsm->newest;
    if (lsm->newest) lsm->newest->newer = view;
    lsm->newest = view;
    atomic_store(&lsm->stale_ms, view->count ? view->runs[view->count - 1].stale_ms : UINT64_MAX);
    (void)pthread_mutex_unlock(&lsm->lock);
}

size_t sdb__lsm_run_find(const struct lsm_run *run, struct bytes key)
{
    size_t shared = key.size < run->prefix.size ? key.size : run->prefix.size, low = 0;
    int order = compare_keys((struct bytes){key.data, shared}, run->prefix);
    uint64_t word = node_word_behind(key, shared);

    if (order > 0 || run->count == 0) return run->count;
    for (size_t count = order ? 1 : run->count; count > 1; count -= count / 2) {
        size_t middle = low + count / 2;
        bool has_begun = run->words[middle] < word;

        if (run->words[middle] == word)
            has_begun = compare_keys(lsm_lower(run->tables[middle]), key) <= 0;
        low += (middle - low) * has_begun;
    }
    return low ? low + 1 : compare_keys(lsm_lower(run->tables[0]), key) <= 0;
}

/* Finds the tables of the next runs that the key belongs to, and has their filters brought near. */
static void look_abreast(struct lsm_search *s)
{
    const struct lsm_view *view = s->view;

    if (s->run == 0) s->without = sdb__lsm_common_ask(view, s->hash);
    for (s->at = s->count = 0; s->run < view->count && s->count < LSM_ABREAST; s->run++) {
        const struct lsm_run *run = &view->runs[s->run];
        size_t place;

        if (lsm_is_without(run, s->without)) continue;
        place = sdb__lsm_run_find(run, s->key);
        if (place == 0) continue;
        __builtin_prefetch(&run->tables[place - 1]->filter);
        s->tables[s->count++] = run->tables[place - 1];
    }
    for (unsigned step = 0; step < FILTER_STEPS; step++)
        for (size_t i = 0; i < s->count; i++) {
            const struct lsm_table *table = s->tables[i];

            if (!table->live) sdb__filter_near(&table->filter, s->hash, step);
            else if (step == 0) sdb__live_near(table->live, s->hash);
        }
}

sdb_status sdb__lsm_table_ask(const struct lsm_table *table, uint64_t hash, bool *out_maybe)
{
    if (!table->live) return sdb__filter_ask(&table->filter, hash, out_maybe);
    *out_maybe = sdb__live_ask(table->live, hash);
    return SDB_OK;
}

struct lsm_table *sdb__lsm_next_table(struct lsm_search *s, uint64_t before, sdb_status *status)
{
    *status = SDB_OK;
    while (s->at < s->count || s->run < s->view->count) {
        struct lsm_table *table;
        bool maybe = true;

        if (s->at == s->count) look_abreast(s);
        if (s->at == s->count) continue;
        table = s->tables[s->at++];
        if (atomic_load_explicit(&table->frozen_at, memory_order_relaxed) >= before) continue;
        if (s->peeks && !table->live) s->missing = sdb__filter_missing(&table->filter, s->hash);
        if (s->missing != PAGE_NONE) return NULL;
        *status = sdb__lsm_table_ask(table, s->hash, &maybe);
        if (*status != SDB_OK) return NULL;
        if (maybe) return table;
    }
    return NULL;
}

size_t sdb__lsm_sought(const struct lsm *lsm, const struct lsm_run *runs, size_t count)
{
    uint64_t worth = atomic_load_explicit(&lsm->seeks, memory_order_relaxed) * SEEK_BYTES;
    uint64_t bytes = 0;
    size_t most = 0;

    if (atomic_load_explicit(&lsm->is_quiet, memory_order_relaxed)) worth *= LASTING;
    for (size_t i = 0; i < count; i++) {
        bytes += runs[i].bytes;
        if (i && worth * i >= bytes) most = i + 1;
    }
    return most;
}

/* A lost update costs less than a locked add would cost every seek. */
void sdb__lsm_note_seek(struct lsm *lsm, const struct lsm_view *view)
{
    sdb_db *db = lsm->keyspace->db;
    uint64_t seeks, put;

    if (view->count < 2) return;
    seeks = atomic_load_explicit(&lsm->seeks, memory_order_relaxed) + 1;
    atomic_store_explicit(&lsm->seeks, seeks, memory_order_relaxed);
    if (seeks % SEEKS_A_LOOK) return;
    put = atomic_load_explicit(&lsm->put_bytes, memory_order_relaxed);
    atomic_store_explicit(&lsm->is_quiet, atomic_exchange(&lsm->put_before, put) == put,
                          memory_order_relaxed);
    if (!db->has_workers || !db_is_writable(db) || !sdb__lsm_sought(lsm, view->runs, view->count))
        return;
    sdb__lsm_ask(db); /* not here: the reader may be a commit that has the lock */
}

void sdb__lsm_note_get(struct lsm *lsm, const struct lsm_view *view)
{
    static _Thread_local unsigned gets; /* of its own, or readers would wait for each other */

    if (view->count > 1 && ++gets % GETS_A_SEEK == 0) sdb__lsm_note_seek(lsm, view);
}

/* Bytes of what has no filter. */
static uint64_t unfiltered(const struct lsm *lsm, const struct lsm_view *view)
{
    uint64_t bytes = view->top->live ? 0 : atomic_load(&lsm->top_bytes);

    for (size_t i = 0; i < view->count; i++)
        if (!view->runs[i].level && !view->runs[i].tables[0]->live) bytes += view->runs[i].bytes;
    return bytes;
}

void sdb__lsm_note_blind(struct lsm *lsm, const struct lsm_view *view)
{
    uint64_t blind = atomic_load_explicit(&lsm->blind, memory_order_relaxed) + 1;
    sdb_db *db = lsm->keyspace->db;

    atomic_store_explicit(&lsm->blind, blind, memory_order_relaxed);
    if (blind % SEEKS_A_LOOK || !db->has_workers || !db_is_writable(db) ||
        blind * SEEK_BYTES < unfiltered(lsm, view))
        return;
    atomic_store(&lsm->blind, 0);
    if (!view->top->live) atomic_store(&lsm->wants_filter, true);
    sdb__lsm_ask(db);
}

static sdb_status note_found(void *context, const struct btree_value *value)
{
    *(bool *)context = value != NULL;
    return SDB_OK;
}

/* True if a search ends at this table: it has the key, lacks the page *out_id, or has failed. */
static bool ends_search(const struct lsm_table *table, struct bytes key, uint64_t *out_id)
{
    bool found = false;

    *out_id = sdb__btree_missing_to_read(&table->tree, key, false);
    return *out_id != PAGE_NONE ||
           sdb__btree_get(&table->tree, key, note_found, &found) != SDB_OK || found;
}

static uint64_t missing_below_top(struct lsm_search *search)
{
    const struct lsm_table *table;
    sdb_status status;
    uint64_t id;

    search->peeks = true;
    while ((table = sdb__lsm_next_table(search, UINT64_MAX, &status)) != NULL)
        if (ends_search(table, search->key, &id)) return id;
    return search->missing;
}

uint64_t sdb__lsm_missing(struct lsm *lsm, struct bytes key)
{
    struct lsm_view *view = sdb__lsm_enter(lsm, NULL);
    struct lsm_search search = lsm_search_of(view, key);
    const uint64_t id = missing_below_top(&search);

    sdb__lsm_leave(lsm, view);
    return id;
}

uint64_t sdb__lsm_missing_to_get(struct lsm *lsm, const struct snapshot *snapshot, struct bytes key)
{
    struct lsm_view *view = sdb__lsm_enter(lsm, snapshot);
    struct lsm_search search = lsm_search_of(view, key);
    const struct lsm_table *top = view->top;
    uint64_t id;

    if ((top->live && !sdb__live_ask(top->live, search.hash)) || !ends_search(top, key, &id))
        id = missing_below_top(&search);
    sdb__lsm_leave(lsm, view);
    if (id != PAGE_NONE || !atomic_load(&lsm->has_large)) return id;
    return sdb__btree_missing_to_read(&lsm->large->tree, key, false);
}

/* ---- the end of views --------------------------------------------------------------------- */

/* Takes a table off a view that goes, or off a table that was clipped of it. */
static void unuse(sdb_db *db, struct lsm_table *table, struct lsm_table **gone)
{
    struct lsm_table *whole;

    while (--table->uses == 0 && (whole = table->whole) != NULL) {
        sdb__mem_free(db->allocator, table); /* tree and filter are the other one's */
        table = whole;
    }
    if (table->uses) return;
    table->next = *gone;
    *gone = table;
}

void sdb__lsm_view_free(sdb_db *db, struct lsm_view *view, struct lsm_table **gone)
{
    sdb__lsm_common_leave(view);
    unuse(db, view->top, gone);
    for (size_t i = 0; i < view->count; i++)
        for (size_t k = 0; k < view->runs[i].count; k++) unuse(db, view->runs[i].tables[k], gone);
    sdb__mem_free(db->allocator, view);
}

/* Unlinks views that nobody needs; their tables, if no other view has them, come to *gone. */
static void drop_views(struct lsm *lsm, struct lsm_table **gone)
{
    sdb_db *db = lsm->keyspace->db;
    struct lsm_view *view, *older;

    (void)pthread_mutex_lock(&lsm->lock);
    for (view = lsm->newest->older; view; view = older) {
        older = view->older;
        if (view->pins || sdb__snapshot_between(db, view->from, view->newer->from)) continue;
        view->newer->older = older;
        if (older) older->newer = view->newer;
        sdb__lsm_view_free(db, view, gone);
    }
    (void)pthread_mutex_unlock(&lsm->lock);
}

void sdb__lsm_table_free(sdb_db *db, struct lsm_table *table)
{
    if (!table) return;
    sdb__filter_close(db->allocator, &table->filter);
    sdb__mem_free(db->allocator, table->live);
    sdb__mem_free(db->allocator, table);
}

void sdb__lsm_table_give_up(sdb_db *db, struct lsm_table *table)
{
    /* what finds no memory to be noted in is freed when the database is opened again */
    const struct btree filter = lsm_filter_tree(table);

    table->tree.plain |= table->has_short_keys; /* large values are not in a top */
    if (sdb__keyspace_note_cut(db, &table->tree) == SDB_OK && filter.root)
        (void)!sdb__keyspace_note_cut(db, &filter);
    sdb__lsm_table_free(db, table);
}

void sdb__lsm_release(struct lsm *lsm)
{
    struct lsm_table *gone = NULL, *next;

    drop_views(lsm, &gone);
    for (; gone; gone = next) {
        next = gone->next;
        sdb__lsm_table_give_up(lsm->keyspace->db, gone);
    }
}

/* Frees the filter of a top that nobody will look into, unless somebody does. */
static void drop_filter(struct lsm *lsm)
{
    struct live_filter *live = NULL;

    (void)pthread_mutex_lock(&lsm->lock);
    if (!lsm->newest->pins && !lsm->newest->older) {
        live = lsm->newest->top->live;
        lsm->newest->top->live = NULL;
    }
    (void)pthread_mutex_unlock(&lsm->lock);
    sdb__mem_free(lsm->keyspace->db->allocator, live);
}

void sdb__lsm_empty(struct lsm *lsm)
{
    struct lsm_view *view;

    if (lsm->merge) return;
    if (lsm->newest->count) {
        if (sdb__lsm_view_make(lsm, lsm->newest->top, NULL, 0, lsm->newest->from, &view) != SDB_OK)
            return;
        sdb__lsm_view_enter(lsm, view);
    }
    sdb__lsm_release(lsm);
    drop_filter(lsm);
}

/* ---- all trees ---------------------------------------------------------------------------- */

static sdb_status each_of_view(const struct lsm_view *view, lsm_tree_fn fn, void *context)
{
    TRY(fn(context, &view->top->tree));
    for (size_t i = 0; i < view->count; i++)
        for (size_t k = 0; k < view->runs[i].count; k++)
            TRY(fn(context, &view->runs[i].tables[k]->tree));
    return SDB_OK;
}

sdb_status sdb__keyspace_each_tree(sdb_keyspace *keyspace, lsm_tree_fn fn, void *context)
{
    struct lsm_view *view;
    sdb_status status;

    if (!keyspace->lsm) return fn(context, &keyspace->tree);
    view = sdb__lsm_enter(keyspace->lsm, NULL);
    status = each_of_view(view, fn, context);
    sdb__lsm_leave(keyspace->lsm, view);
    return status == SDB_OK ? fn(context, &keyspace->lsm->large->tree) : status;
}
