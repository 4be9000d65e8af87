/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_copy.h: fills new keyspaces with the entries of another database. One thread. */
#ifndef SDB_INDEX_KV_EXTRAS_KEYSPACE_COPY_H
#define SDB_INDEX_KV_EXTRAS_KEYSPACE_COPY_H

#include <sdb/kv.h>
#include <stdbool.h>
#include <stdint.h>

struct keyspace_copy {
    sdb_txn *from, *to;
    bool may_skip_log, has_skipped_log;
};

/* Call it before the first keyspace is created in the database of `to`. */
void sdb__keyspace_copy_begin(struct keyspace_copy *copy, sdb_txn *from, sdb_txn *to);
/*
 * Copies keys and values, without expiries. `target` is new, and no other transaction may use it
 * until copy->to has committed. If that aborts, entries may stay, and the caller drops `target`.
 */
SDB_MUST_USE sdb_status sdb__keyspace_copy(struct keyspace_copy *copy, sdb_keyspace *source,
                                           sdb_keyspace *target);
/* Marks the file with the features of the copied data. It must succeed before copy->to commits. */
SDB_MUST_USE sdb_status sdb__keyspace_copy_finish(struct keyspace_copy *copy, uint32_t features);

#endif
