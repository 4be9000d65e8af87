/* SPDX-License-Identifier: Apache-2.0 */
/*
 * requests.h: idempotent retries. A table maps the idempotency key of a request to its result.
 *
 *     status = sdb__request_load(table, txn, key, fingerprint, &result);
 *     if (status == SDB_NOTFOUND) { do the work; sdb__request_record(table, txn, key, ...); }
 *
 * The table is the keyspace "sdb/requests", and a row is written in the request's own transaction.
 * It is therefore replicated and included in snapshots, and exists exactly if the request has
 * committed. Of two concurrent requests with one key, the second fails with SDB_CONFLICT, and finds
 * the row when it runs again.
 *
 * The table keeps at least the newest `max_rows` rows that are less than a day old. Older ones are
 * deleted in batches by later requests. Any thread may call these functions.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_REQUESTS_H
#define SDB_SERVICES_CLUSTER_NODE_REQUESTS_H

#include <sdb/kv.h>
#include <stdbool.h>

enum { REQUEST_KEY_MAX = 512, REQUEST_RESULT_MAX = 1024 * 1024, REQUEST_DEFAULT_ROWS = 100000 };

/* A node has one (sdb__node_requests). For another database, zero one and set `db`. */
struct request_table {
    sdb_db *db;
    uint64_t max_rows;               /* 0 means REQUEST_DEFAULT_ROWS */
    _Atomic uint64_t last_restore_ms; /* when a snapshot last replaced the table, or 0 */
};

/* Creates the keyspace if it is missing, with a blocking commit. A node does so at bootstrap. */
sdb_status sdb__request_table_create(struct request_table *table);

/*
 * Looks a key up in a SDB_TXN_WRITE transaction. `fingerprint` is a hash of the request. Returns
 * SDB_OK with the first result, borrowed as by sdb_get, or SDB_NOTFOUND. Fails with SDB_CONSTRAINT
 * if the key was used with another fingerprint, or SDB_LIMIT if it is empty or too long.
 */
sdb_status sdb__request_load(struct request_table *table, sdb_txn *txn, sdb_slice key,
                             uint64_t fingerprint, sdb_slice *out_result);

/* Adds the row to the transaction. Fails with SDB_LIMIT if the key or the result is too long. */
sdb_status sdb__request_record(struct request_table *table, sdb_txn *txn, sdb_slice key,
                               uint64_t fingerprint, sdb_slice result, uint64_t unix_ms);

#endif
