/* SPDX-License-Identifier: Apache-2.0 */
/* txn.h: changes within a transaction, and the keyspace locks that it holds. */
#ifndef SDB_INDEX_KV_TXN_H
#define SDB_INDEX_KV_TXN_H

#include "index/kv/read/read.h"

/* sdb_txn_commit after the hooks have written. `with` may be NULL. */
SDB_MUST_USE sdb_status sdb__txn_commit_with(sdb_txn *txn, struct commit_options *with);
/*
 * The status of a commit that has found one of its keyspaces dropped: SDB_CONFLICT, or SDB_BUSY for
 * a batch. It keeps the current message as the cause.
 */
SDB_MUST_USE sdb_status sdb__txn_lost_keyspace(const sdb_txn *txn);
/* The central part of a commit, which closes the snapshot but does not end the transaction. */
SDB_MUST_USE sdb_status sdb__txn_commit_writes(sdb_txn *txn, struct commit_options *options);

/*
 * Runs the hooks that precede a commit. If that fails the transaction must be aborted. Otherwise
 * commit it with sdb__txn_commit_with.
 */
SDB_MUST_USE sdb_status sdb__txn_before_commit(sdb_txn *txn);
/* Ends a transaction whose commit had returned SDB_END, now that its outcome is known. */
SDB_MUST_USE sdb_status sdb__txn_finish(sdb_txn *txn, sdb_status outcome);
/* Runs the hook that the calling thread has set with sdb_commit_hook_set, if there is one. */
SDB_MUST_USE sdb_status sdb__txn_run_thread_hook(sdb_txn *txn);

/* It ends: under snapshot_lock (numbers.c). */
void sdb__numbers_end_locked(sdb_txn *txn, bool may_have_committed);

/* SDB_CONFLICT if a claim keeps the owner of this snapshot from changing it. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__claim_judge_locked(const sdb_keyspace *keyspace,
                                                const struct snapshot *snapshot);
/* The same without the lock, of a keyspace that was dropped: perhaps by its claimant. */
SDB_MUST_USE sdb_status sdb__claim_judge(sdb_txn *txn, const sdb_keyspace *keyspace);
/* Ends the claims that a transaction has made behind a savepoint; 0: all. */
void sdb__claims_end(sdb_txn *txn, uint64_t savepoint, bool committed);
/*
 * Has a commit behind number `since`, which an open snapshot has, changed a key in a range (upper
 * NULL: without an end)? And the answer to who has met that (commit_validate.c). Under commit_lock.
 */
bool sdb__keyspace_touched(const sdb_keyspace *keyspace, struct bytes lower,
                           const struct bytes *upper, uint64_t since);
sdb_status sdb__keyspace_conflict(const sdb_keyspace *keyspace);

/*
 * Adds a change to the transaction, or (NULL) commits it by itself. `expiry`, of an OP_PUT: 0 for
 * none.
 */
SDB_MUST_USE sdb_status sdb__txn_change(sdb_txn *txn, sdb_keyspace *keyspace, enum op_code code,
                                        sdb_slice key, sdb_slice value, uint64_t expiry);

/* Refuses a change that can never be. `txn` NULL: one without a transaction. */
SDB_MUST_USE sdb_status sdb__txn_may_change(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                            sdb_slice value);

/* Sends a BEFORE event to the hooks, up to the first that fails. */
SDB_MUST_USE sdb_status sdb__txn_hooks_before(sdb_txn *txn, enum txn_hook_event event);
/* Sends any other event to a list of hooks. Keeps the thread's error message. */
void sdb__txn_hooks_after(struct txn_hook *hooks, enum txn_hook_event event);

#endif
