/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replicating.h: the points at which a replicated database leaves the ordinary path.
 *
 * Unless it says otherwise, each function needs db->replication to be set. See
 * index/kv/replication/README.md.
 */
#ifndef SDB_INDEX_KV_CORE_REPLICATING_H
#define SDB_INDEX_KV_CORE_REPLICATING_H

#include <sdb/replication.h>

#include "index/kv/core/database.h"

static inline bool db_is_replicated(const sdb_db *db)
{
    return atomic_load_explicit(&db->replication, memory_order_relaxed) != NULL;
}

/* True if the database refuses local writes because it is replicated. For any handle. */
static inline bool db_is_follower(const sdb_db *db)
{
    return atomic_load_explicit(&db->is_follower, memory_order_acquire);
}

/* For any handle, once its catalog is loaded: makes a member's file refuse writes. */
SDB_MUST_USE sdb_status sdb__replication_protect(sdb_db *db);
/* For any handle that is being freed. */
void sdb__replication_free(sdb_db *db);

/* Returns SDB_READONLY, with a message that says where to write instead. */
SDB_MUST_USE sdb_status sdb__replication_refuse(sdb_db *db);

/* sdb__commit_with of a settled write set. With options->pending it may return SDB_END. */
SDB_MUST_USE sdb_status sdb__replication_commit(sdb_db *db, struct commit_options *options);

/*
 * Sets only `time_ms` and `label`, as of the last visible commit. Unlike sdb_replication_peek, it
 * takes no lock. For any handle; SDB_NOTFOUND if the database is not replicated.
 */
SDB_MUST_USE sdb_status sdb__replication_read_stored(sdb_db *db, sdb_replication_info *out_info);

/* False if the calling thread must not wait for a commit. For any handle. */
bool sdb__replication_may_block(const sdb_db *db);

/*
 * A transaction that used a data model has ended without committing. If another member may use its
 * ids again, what was cached under them is dropped.
 */
void sdb__replication_note_abort(sdb_db *db, uint64_t snapshot);

/* ---- pending commits, under commit_lock --------------------------------------------------- */

/* Whether one changes a key in the range, other than by a maintenance step. `upper` may be NULL. */
bool sdb__pending_touches(const sdb_keyspace *keyspace, struct bytes lower,
                          const struct bytes *upper);
/*
 * The value that they leave a key with at the time db->commit_ms. SDB_NOTFOUND: they delete it.
 * SDB_END: they do not change it. SDB_CONFLICT: it is known only when they have been applied.
 */
SDB_MUST_USE sdb_status sdb__pending_read(const sdb_keyspace *keyspace, struct bytes key,
                                          struct buffer *value, uint64_t *out_expiry);
/* The same for the size of a large value that does not expire. SDB_NOTFOUND for any other. */
SDB_MUST_USE sdb_status sdb__pending_large_size(const sdb_keyspace *keyspace, struct bytes key,
                                                uint64_t *out_size);
/*
 * The next key after *key that they put, and its value. Spilled commits are not searched. SDB_END
 * after the last.
 */
SDB_MUST_USE sdb_status sdb__pending_next(const sdb_keyspace *keyspace, struct bytes *key,
                                          struct bytes *out_value);

struct history_point;
struct kv_op;

/* For any database: adds the replicated part of the last commit, if any. */
void sdb__replication_point(sdb_db *db, struct history_point *point);
/* The same from a logged put to the keyspace of replication, if that stores its record. */
SDB_MUST_USE sdb_status sdb__replication_decode_point(const sdb_db *db, const struct kv_op *put,
                                                      struct history_point *point);

#endif
