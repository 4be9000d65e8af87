/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_hook.h: callbacks that tie an upper layer's state, such as a write buffer, to a transaction.
 *
 * A hook stays attached until the transaction ends, even across a savepoint rollback. It then
 * gets exactly one of the two final events, in which it may free itself. A transaction that was
 * inherited through fork() sends no events.
 */
#ifndef SDB_INDEX_KV_CORE_TXN_HOOK_H
#define SDB_INDEX_KV_CORE_TXN_HOOK_H

#include <sdb/kv.h>
#include <stdbool.h>

enum txn_hook_event {
    TXN_BEFORE_COMMIT,    /* may write; an error aborts the transaction and is the result */
    TXN_BEFORE_SAVEPOINT, /* may write; an error fails sdb_savepoint_set */
    TXN_AFTER_ROLLBACK,   /* to a savepoint */
    TXN_COMMITTED,        /* final: the transaction is gone, and the database is still open */
    TXN_ABORTED           /* final, as TXN_COMMITTED is; also sent after a failed commit */
};

struct txn_hook {
    const void *owner; /* the key for sdb__txn_hook_find */
    /* The result counts only for the two BEFORE events. */
    sdb_status (*notify)(struct txn_hook *hook, enum txn_hook_event event);
    struct txn_hook *next; /* private */
};

/* Attaches a hook, which the caller owns. One that is added during an event misses that event. */
void sdb__txn_hook_add(sdb_txn *txn, struct txn_hook *hook);
/* The transaction's hook with this owner, or NULL. */
struct txn_hook *sdb__txn_hook_find(const sdb_txn *txn, const void *owner);

#endif
