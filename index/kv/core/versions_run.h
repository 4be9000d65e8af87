/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions_run.h: old versions that were spilled to the database file.
 *
 * A *run* has the versions of an interval of commits, sorted by key, in blocks. The blocks are
 * extents without an id, so checkpoints ignore them and a crash frees them. Only this process reads
 * them, so they are in its own byte order.
 *
 * Versions that are restored from an undo file (share/undo_file.h) are older than all others. They
 * are gathered in a store of their own, whose runs are then put first. The last of those keeps its
 * blocks in memory, because the file may be full or read-only.
 */
#ifndef SDB_INDEX_KV_CORE_VERSIONS_RUN_H
#define SDB_INDEX_KV_CORE_VERSIONS_RUN_H

#include "engine/base/mem.h"
#include "index/kv/core/versions.h"

/* Most programs never spill, so this code is optimized for size. */
#define RARE __attribute__((cold))

/* A position in a run: a key, and one of its versions. Zero-initialize it. */
struct run_cursor {
    size_t block; /* the loaded one + 1; 0: none */
    struct buffer bytes;
    size_t *offsets, key_count, offset_capacity; /* of the keys in the block */
    size_t at;
    bool has_key; /* false after either end */
    uint32_t keyspace;
    struct bytes key;
    const uint8_t *next_version, *end;
    struct buffer version; /* the struct version that was returned last */
};

enum run_user { RUN_READER /* under versions.run_lock */, RUN_MERGER, RUN_USERS };

enum run_place { RUN_IN_FILE, RUN_IN_MEMORY };

struct version_run {
    struct version_run *newer;
    struct run_block *blocks;
    size_t block_count, block_capacity;
    enum run_place place;
    struct arena fences; /* with RUN_IN_MEMORY also the blocks */
    uint64_t count, bytes, max_commit;
    unsigned level;          /* how often its versions were merged */
    struct version *extents; /* the versions of large values stay in memory, and own them */
    struct run_cursor cursors[RUN_USERS];
};

/* Set the first two fields, zero the rest, and free `block` afterwards. */
struct run_builder {
    const struct versions *store;
    struct version_run *run;
    struct buffer block;
    size_t key_offset; /* of the last key in it */
};

/* Keys must come in order, and the versions of a key from old to new. */
SDB_MUST_USE sdb_status sdb__version_run_add(struct run_builder *builder, uint32_t keyspace,
                                             struct bytes key, const struct version *version);
SDB_MUST_USE sdb_status sdb__version_run_finish(struct run_builder *builder);
void sdb__version_run_free(const struct versions *store, struct version_run *run);

/* Moves a cursor to the first key of a walk, or to the next one. They ignore where it ends. */
SDB_MUST_USE sdb_status sdb__version_run_seek(const struct versions *store, struct version_run *run,
                                              enum run_user user, const struct version_walk *walk);
SDB_MUST_USE sdb_status sdb__version_run_step(const struct versions *store, struct version_run *run,
                                              enum run_user user, bool backward);
/* The key's next version of a commit after `commit`, or NULL. Valid until the cursor is used. */
const struct version *sdb__version_run_after(struct run_cursor *cursor, uint64_t commit);

/* ---- all runs together (versions_spill.c) ------------------------------------------------- */

/*
 * Builds a run of the versions in memory and of the runs from `first` on (NULL: none), without
 * those that no snapshot reads. The store must not change meanwhile.
 */
SDB_MUST_USE sdb_status sdb__versions_build_run(struct sdb_db *db, const struct versions *v,
                                                struct version_run *first, enum run_place place,
                                                struct version_run **out_run);
/* sdb__versions_walk over the runs and memory, under the store's lock. */
SDB_MUST_USE sdb_status sdb__versions_walk_spilled(struct versions *v, struct version_walk *walk,
                                                   version_fn fn, void *context);
/* sdb__versions_read likewise. */
SDB_MUST_USE sdb_status sdb__versions_read_spilled(struct versions *v, uint32_t keyspace,
                                                   struct bytes key, uint64_t snapshot,
                                                   version_fn fn, void *context);

/* ---- restored versions (versions.c), under commit_lock ------------------------------------ */

/* sdb__versions_add for any store. */
SDB_MUST_USE sdb_status sdb__versions_add_to(struct sdb_db *db, struct versions *v,
                                             uint32_t keyspace, struct bytes key, uint64_t commit,
                                             const struct btree_value *old);
/* Moves all versions of `older` to the database's store, in which all are of later commits. */
SDB_MUST_USE sdb_status sdb__versions_prepend(struct sdb_db *db, struct versions *older);

#endif
