/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_owner.h: transactions that an upper layer owns and lends to the program.
 *
 * The owner keeps state beside the transaction, such as deferred checks and write buffers. So the
 * public calls that end a lent transaction, or use its savepoints, are passed to the owner.
 */
#ifndef SDB_INDEX_KV_CORE_TXN_OWNER_H
#define SDB_INDEX_KV_CORE_TXN_OWNER_H

#include <sdb/kv.h>
#include <stdbool.h>

struct txn_owner {
    /* False once the owner has begun to end the transaction. No other callback is then called. */
    bool (*holds)(const void *context, const sdb_txn *txn);
    /* Prepares instead if there is an id. It ends the transaction, unless the owner is using it. */
    sdb_status (*commit)(void *context, const char *prepared_id);
    /* False if the owner is using the transaction, and cannot end it now. */
    bool (*abort)(void *context);
    sdb_status (*set_savepoint)(void *context, uint64_t *out_savepoint);
    sdb_status (*roll_back_to)(void *context, uint64_t savepoint);
};

/* `owner` and `context` must outlive the transaction. */
void sdb__txn_set_owner(sdb_txn *txn, const struct txn_owner *owner, void *context);

/* As sdb_savepoint_set and sdb_savepoint_rollback, but they bypass the owner. */
SDB_MUST_USE sdb_status sdb__savepoint_set(sdb_txn *txn, uint64_t *out_savepoint);
SDB_MUST_USE sdb_status sdb__savepoint_rollback(sdb_txn *txn, uint64_t savepoint);

#endif
