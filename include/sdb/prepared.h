/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/prepared.h: prepared transactions, the participant's side of two-phase commit.
 *
 * A prepared transaction has been validated and stored under an id, but its changes are not
 * visible. It survives sdb_close, a crash, a backup and a failover, until any handle commits or
 * aborts it. It never times out.
 *
 * Meanwhile it locks the keys that it changes or guards and, if it is serializable, those that it
 * has read. A transaction that changes a locked key fails at its commit with SDB_CONFLICT, and so
 * does a serializable writer that has read a key which the prepared one changes. A batch, a change
 * without a transaction and sdb_keyspace_drop fail with SDB_BUSY. Readers never wait.
 *
 * All calls are thread-safe. Those that write wait for the disk, whatever the database's
 * durability. See docs/cluster/two-phase-commit.md, and sdb/coordinator.h for the other side.
 */
#ifndef SDB_PREPARED_H
#define SDB_PREPARED_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_PREPARED_ID_MAX 200u /* bytes of UTF-8, without control characters */
#define SDB_PREPARED_MAX 1024u   /* prepared transactions in a database */

/*
 * Prepares a SDB_TXN_WRITE transaction, which need not have changes. Like sdb_txn_commit, it ends
 * `txn` in every case, and has the same errors. After SDB_IO or SDB_IN_DOUBT the transaction may be
 * prepared. SDB_EXISTS: the id is in use. SDB_INVALID, SDB_LIMIT: see the limits above.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_prepare(sdb_txn *txn, const char *id);

/*
 * Commit or abort a prepared transaction. They never conflict. After a failure, such as a full
 * disk, repeat the call. SDB_NOTFOUND: no transaction has this id, perhaps because it has been
 * finished. SDB_BUSY: another call is preparing or finishing it.
 */
SDB_API SDB_MUST_USE sdb_status sdb_prepared_commit(sdb_db *db, const char *id);
SDB_API SDB_MUST_USE sdb_status sdb_prepared_abort(sdb_db *db, const char *id);

typedef struct sdb_prepared_info {
    size_t size;          /* set it to sizeof(sdb_prepared_info) */
    uint64_t prepared_ms; /* Unix time */
    uint64_t changes;     /* operations on keys */
    uint64_t bytes;       /* of those operations */
    char id[SDB_PREPARED_ID_MAX + 1];
} sdb_prepared_info;

/*
 * Finds the prepared transaction with the lowest id above `after`, which may be NULL or
 * out_info->id. SDB_END: there is none.
 */
SDB_API SDB_MUST_USE sdb_status sdb_prepared_next(sdb_db *db, const char *after,
                                                  sdb_prepared_info *out_info);

#ifdef __cplusplus
}
#endif
#endif
