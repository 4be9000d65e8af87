/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions.c: the version store.
 *
 * Idea: a tree of keys (versions_tree.h), each with its versions from old to new, and one queue of
 * all versions in commit order. When the oldest snapshot ends, versions are pruned from the head
 * of the queue; a key's oldest version is always the first of its versions to get there.
 *
 *     snapshot at 5;  commits 6: a=1→2, 7: a=2→3, 8: a=3→4, b: none→9
 *     a: (6, "1") → (7, "2") → (8, "3")      b: (8, absent)      the snapshot reads a = 1, no b
 *
 * Only a snapshot at 6 would read (7, "2"), and none can be opened any more. When a key's chain
 * has doubled, a *sweep* frees such versions. So a row that is updated again and again beside an
 * old snapshot keeps a few versions, not one for each update.
 * When the whole store has doubled, all keys are swept, so a row that came and went after the
 * snapshot keeps only "absent". What is left is spilled (versions_run.h) as it nears a quarter of
 * version_bytes. The rest of that budget is a reserve for when the disk is full.
 *
 * Few keys have versions, and all readers would meet the writer at the store's lock. So the keys
 * are tallied by their hashes (a counting Bloom filter with one probe), and a reader that finds 0
 * there takes no lock.
 * Invariants: I1 commits along a key's versions and along the queue never decrease. I2 a key
 *   without versions is not in the tree. I3 a key is tallied before its leaf is unlatched, so a
 *   reader that sees the changed leaf sees the tally. I4 a key that was changed after an open
 *   snapshot has a version after it, which conflict checks need. I5 spilled_commit rises before the
 *   spilled keys leave the tallies.
 * Costs: one allocation for each version and each key; O(log n) to find a key, or only a hash for
 *   most keys without versions while there are a few thousand. A chain is O(open snapshots) long.
 * Source: the newest-to-oldest split of Neumann et al., SIGMOD 2015, with before-images kept beside
 * the tree.
 * Not here: deciding which commits leave versions (snapshot.c).
 */
#include "index/kv/core/versions.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/database.h"
#include "index/kv/core/versions_run.h"

enum { SPINS = 128 }; /* tries in place: closer together than LOOKS_MOST, which was slower */
/* A sweep reads the list of snapshots, so it waits for one new version for so many of them. */
enum { SNAPSHOTS_PER_VERSION = 8 };
enum { VERSION_SPILL_SHARE = 4, VERSION_MERGE_FAN = 8 };
#define VERSIONS_FREED_AT_ONCE TUNABLE("versions_freed_at_once", 4096, 1)
#define VERSION_SWEEP_MIN_BYTES TUNABLE("version_sweep_min_bytes", 4 << 20, 2048)
enum { VERSION_TRIM_MIN_BYTES = 16 << 20 };

void sdb__versions_init(struct versions *v, const sdb_allocator *allocator, struct pager *pager)
{
    v->allocator = allocator;
    v->pager = pager;
    v->random = (uint64_t)(uintptr_t)v;
    (void)pthread_rwlock_init(&v->lock, NULL);
    (void)pthread_mutex_init(&v->run_lock, NULL);
}

void sdb__versions_done(struct versions *v)
{
    sdb__versions_prune(v, UINT64_MAX);
    assert(!v->oldest && !v->root); /* I2 */
    (void)pthread_rwlock_destroy(&v->lock);
    (void)pthread_mutex_destroy(&v->run_lock);
}

/* The lock is held for far less time than it takes to fall asleep and be woken. */
static void lock_to_read(struct versions *v)
{
    for (unsigned i = 0; i < SPINS; i++, pause_briefly())
        if (pthread_rwlock_tryrdlock(&v->lock) == 0) return;
    (void)pthread_rwlock_rdlock(&v->lock);
}

static void lock_to_write(struct versions *v)
{
    for (unsigned i = 0; i < SPINS; i++, pause_briefly())
        if (pthread_rwlock_trywrlock(&v->lock) == 0) return;
    (void)pthread_rwlock_wrlock(&v->lock);
}

static uint32_t tally_index(uint32_t keyspace, struct bytes key)
{
    return (uint32_t)(sdb__digest(key.data, key.size, keyspace) % VERSION_TALLIES);
}

/* Under the lock, so no other thread writes. */
static void tally_locked(struct versions *v, const struct version_key *key, int change)
{
    _Atomic uint32_t *tally = &v->tallies[key->tally];

    atomic_store_explicit(tally,
                          atomic_load_explicit(tally, memory_order_relaxed) + (uint32_t)change,
                          memory_order_release);
}

static inline bool needs_runs(struct versions *v, uint64_t snapshot)
{
    return atomic_load_explicit(&v->spilled_commit, memory_order_acquire) > snapshot;
}

static inline bool may_have(struct versions *v, uint32_t keyspace, struct bytes key,
                            uint64_t snapshot)
{
    return atomic_load_explicit(&v->count, memory_order_acquire) &&
           (atomic_load_explicit(&v->tallies[tally_index(keyspace, key)], memory_order_acquire) ||
            (needs_runs(v, snapshot) && !MUTANT(spilled_key_not_looked_up))); /* I5 */
}

/* ---- adding and freeing ------------------------------------------------------------------- */

/* Finds or creates the node of a key that gets a version of `commit`. NULL without memory. */
static struct version_key *get_key(struct versions *v, uint32_t keyspace, struct bytes key,
                                   uint64_t commit)
{
    struct version_slot slot;
    struct version_key *node = sdb__version_tree_touch(v->root, keyspace, key, commit, &slot);

    if (node) return node;
    node = sdb__mem_alloc(v->allocator, sizeof *node + key.size);
    if (!node) return NULL;
    *node = (struct version_key){.head = node_word(key), .max_commit = commit,
                                 .keyspace = keyspace, .key_size = (uint32_t)key.size,
                                 .priority = (uint32_t)random_next(&v->random),
                                 .tally = tally_index(keyspace, key)};
    if (key.size) memcpy(node->key, key.data, key.size);
    sdb__version_tree_link(&v->root, node, slot);
    tally_locked(v, node, 1);
    atomic_fetch_add_explicit(&v->bytes, sizeof *node + key.size, memory_order_relaxed);
    return node;
}

static void drop_key(struct versions *v, struct version_key *key)
{
    assert(!key->oldest && !key->count);
    assert(v->tallies[key->tally] > 0); /* I3 */
    atomic_fetch_sub_explicit(&v->bytes, sizeof *key + key->key_size, memory_order_relaxed);
    tally_locked(v, key, -1);
    sdb__version_tree_unlink(&v->root, key);
    sdb__mem_free(v->allocator, key);
}

/*
 * A version of the old value, not yet linked. An extent is detached last, so that failing undoes
 * nothing.
 */
static sdb_status make_version(struct versions *v, uint64_t commit, const struct btree_value *old,
                               struct version **out)
{
    size_t size = old && !old->is_extent ? old->data.size : 0;
    struct version *version = sdb__mem_alloc(v->allocator, sizeof *version + size);
    sdb_status status = SDB_OK;

    if (!version) return SDB_NOMEM;
    *version = (struct version){.commit = commit, .size = (uint32_t)size,
                                .expiry = old ? old->expiry : 0,
                                .kind = !old ? VERSION_ABSENT
                                        : old->is_extent ? VERSION_EXTENT : VERSION_INLINE};
    if (size) memcpy(version->data, old->data.data, size);
    if (version->kind == VERSION_EXTENT)
        status = sdb__pager_extent_detach(v->pager, old->extent, old->size, &version->extent);
    if (status != SDB_OK) {
        sdb__mem_free(v->allocator, version);
        return status;
    }
    if (version->kind == VERSION_EXTENT && MUTANT(extent_of_a_version_released))
        sdb__pager_extent_release(v->pager, &version->extent);
    *out = version;
    return SDB_OK;
}

static void set_oldest_locked(struct versions *v, struct version *version)
{
    v->oldest = version;
    if (v->runs || version)
        atomic_store_explicit(&v->oldest_commit, v->runs ? v->runs->max_commit : version->commit,
                              memory_order_relaxed);
}

/* Appends a version to its key's chain and to the queue. */
static void link_version(struct versions *v, struct version_key *key, struct version *version)
{
    assert(!key->newest || key->newest->commit <= version->commit);
    if (version->commit > v->max_commit) v->max_commit = version->commit;
    version->key = key;
    *(key->newest ? &key->newest->newer : &key->oldest) = version;
    key->newest = version;
    key->count++;
    version->previous = v->newest;
    if (v->newest)
        v->newest->next = version;
    else
        set_oldest_locked(v, version);
    v->newest = version;
    atomic_fetch_add_explicit(&v->count, 1, memory_order_release);
    atomic_fetch_add_explicit(&v->bytes, sizeof *version + version->size, memory_order_relaxed);
}

/* Frees a version that is no longer in its key's chain. `heir`, if not NULL, keeps its extent. */
static void free_version(struct versions *v, struct version *version, struct version_run *heir)
{
    assert((version->previous ? version->previous->next : v->oldest) == version);
    assert(v->count > 0 && v->bytes >= sizeof *version + version->size);
    if (version->previous)
        version->previous->next = version->next;
    else
        set_oldest_locked(v, version->next);
    *(version->next ? &version->next->previous : &v->newest) = version->previous;
    atomic_fetch_sub_explicit(&v->bytes, sizeof *version + version->size, memory_order_relaxed);
    atomic_fetch_sub_explicit(&v->count, 1, memory_order_release);
    if (version->kind == VERSION_EXTENT && heir && !MUTANT(spilled_extent_released)) {
        version->newer = heir->extents;
        heir->extents = version;
        return;
    }
    if (version->kind == VERSION_EXTENT && !MUTANT(extent_of_a_version_released))
        sdb__pager_extent_release(v->pager, &version->extent);
    sdb__mem_free(v->allocator, version);
}

/*
 * Frees the versions of a key that no snapshot reads. A snapshot reads the first version whose
 * commit is later than its own. Snapshots that open from now on read only versions of commits that
 * are not visible yet. The key's oldest version is left to pruning.
 */
static void sweep(sdb_db *db, struct versions *v, struct version_key *key)
{
    struct version *unused = NULL, **link = &key->oldest, *last = key->oldest;
    const uint64_t visible = sdb__snapshot_visible(db);
    const struct snapshot *snapshot;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    snapshot = db->oldest; /* the first one that reads none of the versions before *link */
    while (*link && (*link)->commit <= visible) {
        struct version *version = *link;

        if (version == key->oldest ||
            (snapshot && snapshot->commit + MUTANT(sweep_frees_read_version) < version->commit)) {
            while (snapshot && snapshot->commit < version->commit) snapshot = snapshot->after;
            link = &version->newer;
            last = version;
            continue;
        }
        *link = version->newer;
        version->newer = unused;
        unused = version;
        key->count--;
    }
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    if (!*link) key->newest = last;
    assert(key->count > 0 && !key->newest->newer); /* I2, I4 */
    key->kept = key->count;
    for (struct version *next; unused; unused = next) {
        next = unused->newer;
        free_version(v, unused, NULL);
    }
}

static bool is_sweep_due(const sdb_db *db, const struct version_key *key)
{
    uint64_t snapshots = atomic_load_explicit(&db->snapshot_count, memory_order_relaxed);

    return key->count > 2 * (uint64_t)key->kept + 2 + snapshots / SNAPSHOTS_PER_VERSION;
}

/* Lets readers in now and then. A spill that begins meanwhile ends a pruning, which has no heir. */
static void free_versions_up_to(struct versions *v, uint64_t limit, struct version_run *heir)
{
    for (unsigned freed = 1; v->oldest && v->oldest->commit <= limit; freed++) {
        struct version *version = v->oldest;
        struct version_key *key = version->key;

        assert(key->oldest == version);
        key->oldest = version->newer;
        if (--key->count < key->kept) key->kept = key->count;
        if (!key->oldest) drop_key(v, key);
        free_version(v, version, heir);
        if (freed % VERSIONS_FREED_AT_ONCE) continue;
        if (!heir && v->pruned < limit && !MUTANT(half_pruned_commit_read)) v->pruned = limit;
        (void)pthread_rwlock_unlock(&v->lock);
        lock_to_write(v);
        if (v->is_spilling && !heir) return;
    }
}

/* ---- spilling ----------------------------------------------------------------------------- */

/* Unlinks a run and frees it. `heir` is as above. */
RARE static void drop_version_run(struct versions *v, struct version_run **link,
                                  struct version_run *heir)
{
    struct version_run *run = *link;

    *link = run->newer;
    while (heir && run->extents) {
        struct version *version = run->extents;

        run->extents = version->newer;
        version->newer = heir->extents;
        heir->extents = version;
    }
    atomic_fetch_sub(&v->count, run->count);
    sdb__version_run_free(v, run);
    set_oldest_locked(v, v->oldest);
}

/* The link to the runs that the next one absorbs: the levels that it would fill, like a carry. */
static struct version_run **find_full_levels(struct versions *v, unsigned fan, unsigned *out_level)
{
    struct version_run **link = &v->runs;
    unsigned level = 0;

    for (;; level++) {
        unsigned count = 1;

        for (const struct version_run *run = v->runs; run; run = run->newer)
            count += run->level == level;
        if (count < fan) break;
    }
    while (*link && (*link)->level >= level) link = &(*link)->newer;
    *out_level = level;
    return link;
}

RARE static sdb_status spill_versions(sdb_db *db, struct versions *v, enum run_place place)
{
    /* A run in memory absorbs none from the file. */
    const unsigned fan = place == RUN_IN_MEMORY ? UINT_MAX : VERSION_MERGE_FAN;
    struct version_run *run = NULL, **link;
    sdb_status status = SDB_OK;
    unsigned level;

    lock_to_write(v);
    v->is_spilling = true;
    (void)pthread_rwlock_unlock(&v->lock);
    link = find_full_levels(v, fan, &level);
    if (v->newest && (place == RUN_IN_MEMORY || db_is_writable(db)))
        status = sdb__versions_build_run(db, v, *link, place, &run);
    lock_to_write(v);
    if (run) {
        run->level = level;
        run->max_commit = v->max_commit;
        run->newer = *link;
        *link = run;
        if (place == RUN_IN_FILE) atomic_fetch_add(&db->spilled_bytes, run->bytes);
        atomic_fetch_add(&v->count, run->count);
        atomic_store(&v->spilled_commit, run->max_commit); /* I5 */
        while (run->newer) drop_version_run(v, &run->newer, run);
        free_versions_up_to(v, UINT64_MAX, run);
    }
    v->is_spilling = false;
    (void)pthread_rwlock_unlock(&v->lock);
    return status;
}

RARE sdb_status sdb__versions_spill(sdb_db *db)
{
    return spill_versions(db, &db->versions, RUN_IN_FILE);
}

RARE sdb_status sdb__versions_prepend(sdb_db *db, struct versions *older)
{
    struct versions *v = &db->versions;
    struct version_run **end = &older->runs;

    TRY(spill_versions(db, older, RUN_IN_MEMORY));
    while (*end) end = &(*end)->newer;
    lock_to_write(v);
    assert(!v->is_spilling && !older->oldest);
    assert(!v->oldest || v->oldest->commit > older->max_commit);
    *end = v->runs;
    v->runs = older->runs;
    older->runs = NULL;
    atomic_fetch_add(&v->count, atomic_exchange(&older->count, 0));
    if (v->max_commit < older->max_commit) v->max_commit = older->max_commit;
    if (v->spilled_commit < older->max_commit) atomic_store(&v->spilled_commit, older->max_commit);
    set_oldest_locked(v, v->oldest);
    (void)pthread_rwlock_unlock(&v->lock);
    return SDB_OK;
}

/* Sweeps all keys, spills if that leaves too much, and decides when to do so again. */
RARE static void shrink_versions(sdb_db *db, struct versions *v)
{
    const uint64_t visible = sdb__snapshot_visible(db);
    uint64_t half_share = db->options.version_bytes / VERSION_SPILL_SHARE / 2, growth;

    lock_to_write(v);
    if ((v->runs || v->oldest_commit <= visible) && v->bytes > v->peak_bytes)
        v->peak_bytes = v->bytes;
    for (const struct version *at = v->oldest; at && at->commit <= visible; at = at->next)
        if (at->newer && at->key->oldest == at) sweep(db, v, at->key);
    (void)pthread_rwlock_unlock(&v->lock);
    if (v->bytes > half_share) ASIDE(spill_versions(db, v, RUN_IN_FILE));
    growth = v->bytes > VERSION_SWEEP_MIN_BYTES ? v->bytes : VERSION_SWEEP_MIN_BYTES;
    v->bytes_until_sweep = (int64_t)(growth < half_share ? growth : half_share);
}

/* ---- commits and the end of snapshots ----------------------------------------------------- */

sdb_status sdb__versions_add_to(sdb_db *db, struct versions *v, uint32_t keyspace, struct bytes key,
                                uint64_t commit, const struct btree_value *old)
{
    struct version *version = NULL;
    struct version_key *node;
    sdb_status status;

    lock_to_write(v);
    node = get_key(v, keyspace, key, commit);
    status = node ? make_version(v, commit, old, &version) : SDB_NOMEM;
    if (status == SDB_OK) {
        link_version(v, node, version);
        v->bytes_until_sweep -= (int64_t)(sizeof *version + version->size + version->extent.size +
                                          sizeof *node + key.size);
        if (is_sweep_due(db, node)) sweep(db, v, node);
    } else if (node && !node->oldest) {
        drop_key(v, node);
    }
    (void)pthread_rwlock_unlock(&v->lock);
    if (v->bytes_until_sweep < 0) shrink_versions(db, v);
    return status;
}

sdb_status sdb__versions_add(sdb_db *db, uint32_t keyspace, struct bytes key, uint64_t commit,
                             const struct btree_value *old)
{
    return sdb__versions_add_to(db, &db->versions, keyspace, key, commit, old);
}

void sdb__versions_prune(struct versions *v, uint64_t limit)
{
    bool gives_back;

    if (MUTANT(version_pruned_too_early)) limit += limit < UINT64_MAX;
    if (atomic_load_explicit(&v->count, memory_order_acquire) == 0 ||
        atomic_load_explicit(&v->oldest_commit, memory_order_relaxed) > limit)
        return;
    lock_to_write(v);
    if (v->is_spilling) limit = 0; /* the commit prunes when it becomes visible */
    while (v->runs && v->runs->max_commit <= limit) {
        if (v->pruned < v->runs->max_commit) v->pruned = v->runs->max_commit;
        drop_version_run(v, &v->runs, NULL);
    }
    free_versions_up_to(v, limit, NULL);
    gives_back = v->peak_bytes >= VERSION_TRIM_MIN_BYTES && v->bytes < v->peak_bytes / 8;
    if (gives_back) v->peak_bytes = 0;
    (void)pthread_rwlock_unlock(&v->lock);
    if (gives_back) sdb__mem_trim(v->allocator);
}

bool sdb__versions_has_runs(struct versions *v)
{
    lock_to_read(v);
    const bool has_runs = v->runs != NULL;

    (void)pthread_rwlock_unlock(&v->lock);
    return has_runs;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Readers that queued for run_lock under the store's lock would never let a commit have that. */
static void add_run_lock(struct versions *v)
{
    (void)pthread_rwlock_unlock(&v->lock);
    (void)pthread_mutex_lock(&v->run_lock);
    lock_to_read(v);
}

/* The store's lock goes first, so that a waiting commit gets it before the next reader of runs. */
static sdb_status release_both_locks(struct versions *v, sdb_status status)
{
    (void)pthread_rwlock_unlock(&v->lock);
    (void)pthread_mutex_unlock(&v->run_lock);
    return status;
}

sdb_status sdb__versions_read(struct versions *v, uint32_t keyspace, struct bytes key,
                              uint64_t snapshot, version_fn fn, void *context)
{
    const struct version_key *node;
    sdb_status status;

    if (!may_have(v, keyspace, key, snapshot)) return fn(context, key, NULL);
    lock_to_read(v);
    if (needs_runs(v, snapshot)) {
        add_run_lock(v);
        status = sdb__versions_read_spilled(v, keyspace, key, snapshot, fn, context);
        return release_both_locks(v, status);
    }
    if (snapshot < v->pruned) snapshot = v->pruned; /* only for a reader without a snapshot */
    node = sdb__version_tree_find(v->root, keyspace, key);
    status = fn(context, key, node ? version_for_snapshot(node, snapshot) : NULL);
    (void)pthread_rwlock_unlock(&v->lock);
    return status;
}

bool sdb__versions_may_have(struct versions *v, uint32_t keyspace, struct bytes key,
                            uint64_t snapshot)
{
    return may_have(v, keyspace, key, snapshot);
}

sdb_status sdb__versions_walk(struct versions *v, struct version_walk *walk, version_fn fn,
                              void *context)
{
    const struct version_key *node;
    sdb_status status = SDB_OK;

    lock_to_read(v);
    if (needs_runs(v, walk->snapshot)) {
        add_run_lock(v);
        return release_both_locks(v, sdb__versions_walk_spilled(v, walk, fn, context));
    }
    node = sdb__version_tree_first(v->root, walk);
    while (status == SDB_OK && node &&
           version_is_before_end(walk, node->keyspace, version_key_bytes(node))) {
        status = fn(context, version_key_bytes(node), version_for_snapshot(node, walk->snapshot));
        if (status == SDB_OK) node = sdb__version_tree_next(node, walk);
    }
    (void)pthread_rwlock_unlock(&v->lock);
    return status;
}

static sdb_status stop_walk(void *context, struct bytes key, const struct version *version)
{
    (void)context;
    (void)key;
    return version ? SDB_END : SDB_OK;
}

bool sdb__versions_changed(struct versions *v, uint32_t keyspace, struct bytes key, uint64_t since)
{
    return sdb__versions_read(v, keyspace, key, since, stop_walk, NULL) != SDB_OK;
}

bool sdb__versions_touched(struct versions *v, uint32_t keyspace, struct bytes lower,
                           const struct bytes *upper, uint64_t since)
{
    struct version_walk walk = {.keyspace = keyspace, .snapshot = since, .start = lower,
                                .side = START_BEFORE_KEY, .end = upper};

    return atomic_load_explicit(&v->count, memory_order_acquire) &&
           sdb__versions_walk(v, &walk, stop_walk, NULL) != SDB_OK;
}
