/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions.h: old values that open snapshots still need.
 *
 * Trees hold only the newest committed state. A commit that changes a key while a snapshot older
 * than it is open puts here what the key had before. A reader with snapshot s takes the oldest
 * version whose commit is > s; if there is none, the tree's value is right. Both are looked at
 * under the latch of the key's leaf, under which commits change both: so they always fit together.
 */
#ifndef SDB_INDEX_KV_VERSIONS_H
#define SDB_INDEX_KV_VERSIONS_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/pager/pager.h"
#include "index/btree/btree.h"
#include "index/kv/core/versions_tree.h"

enum version_kind { VERSION_ABSENT, VERSION_INLINE, VERSION_EXTENT };

struct sdb_db;

/* What a key had before commit `commit` changed it. */
struct version {
    struct version *newer;      /* of the same key */
    struct version *previous, *next; /* in commit order, over all keys */
    struct version_key *key;
    uint64_t commit;
    enum version_kind kind;
    uint32_t size;              /* VERSION_INLINE: of data */
    struct extent extent;       /* VERSION_EXTENT: detached, ours to release */
    uint64_t expiry;            /* 0: none */
    uint8_t data[];
};

/* The version of a key in memory that a snapshot reads, or NULL. */
static inline const struct version *version_for_snapshot(const struct version_key *node,
                                                         uint64_t snapshot)
{
    const struct version *version = node->oldest;

    if (node->newest->commit <= snapshot) return NULL;
    while (version->commit <= snapshot) version = version->newer;
    return version;
}

enum { VERSION_TALLIES = 8192 };

struct versions {
    const sdb_allocator *allocator;
    struct pager *pager;
    pthread_rwlock_t lock;
    struct version_key *root;
    uint64_t random;
    struct version *oldest, *newest;
    _Atomic uint64_t count;          /* in memory and in runs */
    _Atomic uint64_t bytes;          /* in memory */
    _Atomic uint64_t oldest_commit;  /* pruning up to an earlier one frees nothing */
    _Atomic uint64_t spilled_commit; /* the last one in any run so far */
    struct version_run *runs;        /* the oldest (versions_run.h) */
    pthread_mutex_t run_lock;        /* for reading them; taken before `lock` */
    uint64_t max_commit;             /* of any version so far */
    uint64_t pruned;                 /* commits up to it may have lost some versions */
    int64_t bytes_until_sweep;       /* of all keys */
    uint64_t peak_bytes;             /* seen by such sweeps since memory was last given back */
    bool is_spilling;                /* the committer reads the store without its lock */
    _Atomic uint32_t tallies[VERSION_TALLIES]; /* keys in the tree, by their hashes */
};

/* `v` must be zeroed. */
void sdb__versions_init(struct versions *v, const sdb_allocator *allocator, struct pager *pager);
void sdb__versions_done(struct versions *v);

/*
 * Remembers what a key had (NULL: nothing) before `commit`. An extent is detached from its id and
 * kept. May free versions that no open snapshot reads, and takes snapshot_lock for that. May spill
 * the rest; if that fails, they stay in memory. Under commit_lock.
 */
SDB_MUST_USE sdb_status sdb__versions_add(struct sdb_db *db, uint32_t keyspace, struct bytes key,
                                          uint64_t commit, const struct btree_value *old);

/* Moves the versions in memory to the file. A failure changes nothing. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__versions_spill(struct sdb_db *db);

/* Drops the versions of commits <= limit: no snapshot is older. */
void sdb__versions_prune(struct versions *v, uint64_t limit);
/* Whether any are spilled. A run is dropped only as a whole, so it may have pruned ones too. */
bool sdb__versions_has_runs(struct versions *v);

/*
 * True if a commit after `since`, which an open snapshot has, changed this key; and the same for
 * any key >= lower and < *upper (or NULL). Also true if a spilled version cannot be read.
 */
bool sdb__versions_changed(struct versions *v, uint32_t keyspace, struct bytes key, uint64_t since);
bool sdb__versions_touched(struct versions *v, uint32_t keyspace, struct bytes lower,
                           const struct bytes *upper, uint64_t since);

/*
 * What the key had for a snapshot: called with a version under the store's lock, or with NULL when
 * the tree's value is right. What it says is the answer.
 */
typedef sdb_status (*version_fn)(void *context, struct bytes key, const struct version *version);
sdb_status sdb__versions_read(struct versions *v, uint32_t keyspace, struct bytes key,
                              uint64_t snapshot, version_fn fn, void *context);

/* False if sdb__versions_read would find no version. It takes no lock. */
bool sdb__versions_may_have(struct versions *v, uint32_t keyspace, struct bytes key,
                            uint64_t snapshot);

/*
 * Calls fn for each key of a walk, with the version that the snapshot reads, until it returns
 * something other than SDB_OK, which is then the result. Always takes the store's lock.
 */
sdb_status sdb__versions_walk(struct versions *v, struct version_walk *walk, version_fn fn,
                              void *context);

#endif
