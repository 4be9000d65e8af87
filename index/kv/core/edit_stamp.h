/* SPDX-License-Identifier: Apache-2.0 */
/*
 * edit_stamp.h: records when the keys of a synced keyspace change.
 *
 * While the keyspace "sdb/sync/NAME" exists, each write to NAME also stores a stamp there, in the
 * same transaction. services/replication/multileader/store turns stamps into versions. Each opening
 * of the database is a new actor, so copies of a file never share one. docs/format/sync.md has the
 * layout.
 */
#ifndef SDB_INDEX_KV_CORE_EDIT_STAMP_H
#define SDB_INDEX_KV_CORE_EDIT_STAMP_H

#include <sdb/versioned.h>

#include "index/kv/core/database.h"

#define SYNC_STATE_PREFIX "sdb/sync/"
#define RANGE_STAMP_KEY "d"
/* After a transaction has deleted this key, its writes get no stamps. Guests can do that too. */
#define NO_STAMPS_KEY "u"

enum { STAMP_TAG = 'e', STAMP_KEY_HEAD = 3 };
enum { STAMP_KEY_MAX = STAMP_KEY_HEAD + SDB_VERSIONED_KEY_MAX + sizeof(uint64_t) };
/* Content digests that stand for no particular value. */
enum { CONTENT_ABSENT = 0, CONTENT_MERGED = 1 };

/* The last write of a key by one actor. Big-endian, so that SDB_MERGE_MAX keeps the later one. */
struct edit_stamp {
    uint64_t counter, commit, unix_ms, content;
};

static inline uint64_t content_digest(sdb_slice value)
{
    return sdb__digest(value.data, value.size, 0) | 2;
}

/* Writes the prefix of a key's stamps, which the actor follows, and returns its size. */
size_t sdb__stamp_prefix(sdb_slice key, uint8_t out_prefix[STAMP_KEY_MAX]);

/* Starts or stops stamping after a keyspace was added or dropped. Under keyspace_lock. */
void sdb__stamps_link(sdb_keyspace *keyspace);

/* Adds a stamp and the operation to `txn`, or commits both if it is NULL. */
SDB_MUST_USE sdb_status sdb__stamped_change(sdb_txn *txn, sdb_keyspace *keyspace,
                                            const struct kv_op *op, bool is_large)
    __attribute__((cold));
/* Records the time of a range delete, if the keyspace is synced. */
SDB_MUST_USE sdb_status sdb__stamp_range(sdb_txn *txn, sdb_keyspace *keyspace);

#endif
