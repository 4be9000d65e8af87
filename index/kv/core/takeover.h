/* SPDX-License-Identifier: Apache-2.0 */
/*
 * takeover.h: what an owner records so that open writers can commit under the next owner.
 * See index/kv/share/README.md.
 */
#ifndef SDB_INDEX_KV_CORE_TAKEOVER_H
#define SDB_INDEX_KV_CORE_TAKEOVER_H

#include "index/kv/core/txn_state.h"

/* Publishes the snapshot of a new writer of the owner's own handle. It may take a newer one. */
void sdb__host_publish_writer(sdb_txn *txn);
/* Before a transaction with txn->holds_file changes anything: it needs an owner now. */
void sdb__share_before_change(sdb_txn *txn);
/* sdb_txn_begin for a caller that takes the write lock before any change. It ends no laziness. */
SDB_MUST_USE sdb_status sdb__txn_begin_lazily(sdb_db *db, unsigned flags, sdb_txn **out_txn);
/* Called when a transaction with txn->published ends. */
void sdb__host_unpublish_writer(sdb_txn *txn);
/* A transaction with txn->published has taken a new rowid. */
void sdb__host_note_rowid(sdb_txn *txn, const sdb_keyspace *keyspace, int64_t rowid);

/*
 * Ends a sdb__share_hold, but keeps guests from deposing the owner until sdb__share_unpin. Unlike a
 * hold, this does not delay an owner that resigns.
 */
void sdb__share_pin(sdb_db *db);
void sdb__share_unpin(sdb_db *db);
/*
 * Ends a sdb__share_hold, and keeps the owner from being deposed for good. Guests read the file
 * themselves while this process is stopped.
 */
void sdb__share_note_role(sdb_db *db);
/* For any handle. If it reads beside a stopped owner, waits for that, or returns SDB_BUSY. */
SDB_MUST_USE sdb_status sdb__share_admit_writer(sdb_db *db);
/* Whether a transaction of a writing handle reads the file in that way, and so cannot commit. */
bool sdb__txn_bypasses_owner(const sdb_txn *txn);

/*
 * If `writes` finishes a prepared transaction, calls `fn` for each keyspace that this has claimed
 * (prepared_locks.c). Under commit_lock.
 */
void sdb__prepared_each_claim(const sdb_db *db, const struct write_set *writes,
                              void (*fn)(const sdb_keyspace *keyspace));

/* Whether the file of a guest has an owner now, which may be the guest's own engine. */
bool sdb__guest_has_owner(sdb_db *db);

#endif
