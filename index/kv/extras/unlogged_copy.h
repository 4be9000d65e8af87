/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unlogged_copy.h: fills the keyspaces of a new database from a snapshot, without deleted data.
 *
 * Nothing is committed or logged, so the target keeps its commit number. One thread uses it.
 */
#ifndef SDB_INDEX_KV_EXTRAS_UNLOGGED_COPY_H
#define SDB_INDEX_KV_EXTRAS_UNLOGGED_COPY_H

#include <sdb/load.h>

#include "index/kv/writeset/writeset.h"

struct unlogged_copy {
    sdb_txn *from; /* has no changes */
    sdb_db *to;
    /* Called after every few hundred KiB. An error ends the copy. */
    sdb_status (*poll)(void *context, uint64_t done_bytes);
    void *context;
    struct write_set batch; /* the caller initializes and frees it */
    uint64_t done_bytes, polled_bytes;
};

/* Copies all entries to an empty keyspace. The source's leaves do not enter its cache. */
SDB_MUST_USE sdb_status sdb__unlogged_copy_keyspace(struct unlogged_copy *copy,
                                                    sdb_keyspace *source, sdb_keyspace *target);
/* Puts one entry. It may stay in the batch until sdb__flush_unlogged. */
SDB_MUST_USE sdb_status sdb__unlogged_copy_put(struct unlogged_copy *copy, sdb_keyspace *target,
                                               sdb_slice key, sdb_slice value);

/* True if `source` is a local B+tree that has exactly what `from` sees, in pages that fit. */
bool sdb__may_clone_tree(const sdb_txn *from, const sdb_keyspace *source,
                         const sdb_keyspace *target);

/* Applies operations as a part of the last commit. */
SDB_MUST_USE sdb_status sdb__apply_unlogged(sdb_db *db, const struct write_set *writes);
/* The same for a bulk load without large values, which it ends (load.c). */
SDB_MUST_USE sdb_status sdb__load_apply_unlogged(sdb_load *load);
/* Applies and resets a batch, and does the LSM work that is then due. */
SDB_MUST_USE sdb_status sdb__flush_unlogged(sdb_db *db, struct write_set *writes);

#endif
