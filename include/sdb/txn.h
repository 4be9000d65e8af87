/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/txn.h: creating, dropping and renaming keyspaces inside a transaction, and locking reads.
 *
 *     sdb_txn_begin(db, SDB_TXN_WRITE, &txn);
 *     sdb_txn_keyspace_rename(txn, users, "users-old", &old);
 *     sdb_txn_keyspace_create(txn, "users", NULL, &fresh);
 *     sdb_put(txn, fresh, key, value);
 *     sdb_txn_commit(txn);                       all of it takes effect, or none
 *     sdb_keyspace_open(db, "users", 0, &users);
 *
 * Nothing is stored or visible to others before the commit, and savepoints undo these calls like
 * any other change. As with all calls on a transaction, they are for one thread at a time.
 *
 * A new keyspace has a *provisional* handle, which works only in calls that take its transaction.
 * Other calls with it return SDB_NOTFOUND, also after the commit: open the keyspace by name then.
 * If the transaction is aborted or its commit fails, the handle is freed and must not be used.
 *
 * Another transaction that has written to a dropped, renamed or replaced keyspace fails at its
 * commit with SDB_CONFLICT, and a batch with SDB_BUSY.
 *
 * Create, drop and rename need a SDB_TXN_WRITE transaction. If they fail, it is unchanged.
 *   SDB_INVALID  The database is replicated, or the keyspace belongs to SQL, a data model, a
 *                service or multi-leader sync. The commit may report this instead. Preparing the
 *                transaction (sdb/prepared.h) is refused in the same way, even if the change
 *                was rolled back to a savepoint.
 *   SDB_LIMIT    It has made SDB_TXN_KEYSPACE_CHANGES_MAX changes, including those that were rolled
 *                back. A rename counts as 2.
 */
#ifndef SDB_TXN_H
#define SDB_TXN_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_TXN_KEYSPACE_CHANGES_MAX 1024u

/*
 * Creates an empty keyspace. `name` and `options` are as for sdb_keyspace_make. SDB_EXISTS: the
 * name is in use. The commit returns SDB_CONFLICT if another one has taken the name meanwhile.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_keyspace_create(sdb_txn *txn, const char *name,
                                                        const sdb_keyspace_options *options,
                                                        sdb_keyspace **out_keyspace);

/*
 * Drops a keyspace, together with the transaction's writes to it. The transaction can use its name
 * again at once, and gets SDB_NOTFOUND for its handle. The commit returns SDB_CONFLICT if another
 * one has changed or dropped the keyspace since this transaction began.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_keyspace_drop(sdb_txn *txn, sdb_keyspace *keyspace);

/*
 * Creates `name` with the keyspace's options, copies its entries with their expiry times, and drops
 * it. Time and log space are proportional to its size. A compression dictionary is not copied.
 * *out_keyspace is the provisional handle of the result; `out_keyspace` may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_keyspace_rename(sdb_txn *txn, sdb_keyspace *keyspace,
                                                        const char *name,
                                                        sdb_keyspace **out_keyspace);

/*
 * Finds a keyspace by name as the transaction sees it: with its own changes, and even if a later
 * commit has dropped or replaced it. One that a later commit has created may be found, and is empty
 * in this snapshot. It also works in a read transaction, and on a replicated database.
 * SDB_NOTFOUND: there is none. SDB_INVALID: `txn` is a batch.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_keyspace_open(sdb_txn *txn, const char *name,
                                                      sdb_keyspace **out_keyspace);

/*
 * sdb_get with an optimistic lock, in a SDB_TXN_WRITE transaction. If the transaction writes
 * anything, its commit returns SDB_CONFLICT when another one has changed `key` since it began. That
 * also holds after SDB_NOTFOUND, and after a rollback to a savepoint. Nothing waits for the lock,
 * and two locks on a key do not conflict. SDB_READONLY: the transaction cannot write.
 */
SDB_API SDB_MUST_USE sdb_status sdb_get_for_update(sdb_txn *txn, sdb_keyspace *keyspace,
                                                   sdb_slice key, sdb_slice *out_value);

#ifdef __cplusplus
}
#endif
#endif
