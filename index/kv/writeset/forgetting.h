/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forgetting.h: dropping the deletions of keys that the same transaction has created.
 *
 * Such a deletion changes nothing if the transaction's snapshot lacks the key, and no older
 * operation on the key is kept for a savepoint or in a run. The write set checks the latter when it
 * compacts, spills or merges runs. It then asks the transaction (txn/forget.c) about the former.
 *
 * A forgotten key is neither logged nor applied, and causes no write conflict.
 */
#ifndef SDB_INDEX_KV_WRITESET_FORGETTING_H
#define SDB_INDEX_KV_WRITESET_FORGETTING_H

#include <sdb/kv.h>

#include "index/btree/node.h"

struct forgetting {
    sdb_txn *txn;            /* NULL: nothing is forgotten */
    struct key_probe *probe; /* NULL except during a pass */
    uint32_t first_hash;     /* write_hash of the key that the transaction has written first */
    uint32_t kept;           /* deletions that were kept although they change nothing */
};

/*
 * Whether the deletion of a created key may be dropped; false after any failure. Calls in key order
 * are the cheapest. sdb__forgetting_end_pass must follow before the transaction goes on.
 */
bool sdb__may_forget(struct forgetting *f, uint32_t keyspace, struct bytes key);
void sdb__forgetting_end_pass(struct forgetting *f);

/* Makes a transaction keep all further deletions, because other data rely on their conflicts. */
void sdb__txn_keep_deletions(sdb_txn *txn);

#endif
