/* SPDX-License-Identifier: Apache-2.0 */
/* writeset_rename.h: changes the keyspace ids in a settled write set, without copying it. */
#ifndef SDB_INDEX_KV_WRITESET_WRITESET_RENAME_H
#define SDB_INDEX_KV_WRITESET_WRITESET_RENAME_H

#include "index/kv/writeset/writeset.h"

/* May lower *keyspace, which is that of an operation. SDB_END leaves the operation out. */
typedef sdb_status (*keyspace_rename_fn)(void *context, enum op_code code, uint32_t *keyspace);

/*
 * Moves the operations of `from`, in their order, to `to`, which is new and has no index. That is
 * then settled too. Also after a failure, `from` can only be reset. Spilled ranges keep old ids.
 */
SDB_MUST_USE sdb_status sdb__writes_rename(struct write_set *from, struct write_set *to,
                                           keyspace_rename_fn fn, void *context);

#endif
