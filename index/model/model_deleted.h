/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model_deleted.h: the deleted data that a data model still stores (struct model_type).
 *
 * A keyspace in which no model has been opened has none. Any thread may call these functions.
 */
#ifndef SDB_INDEX_MODEL_MODEL_DELETED_H
#define SDB_INDEX_MODEL_MODEL_DELETED_H

#include "index/model/model.h"

/* Only reads. SDB_OK: `txn` may see deleted data in the keyspace. SDB_END: it sees none. */
SDB_MUST_USE sdb_status sdb__model_find_deleted(sdb_txn *txn, sdb_keyspace *keyspace);

bool sdb__model_has_hints(sdb_keyspace *keyspace);
SDB_MUST_USE sdb_status sdb__model_recompute_hints(sdb_keyspace *keyspace, sdb_txn *txn,
                                                   model_put_fn put, void *context);
SDB_MUST_USE sdb_status sdb__model_replace_unused_names(sdb_keyspace *keyspace, sdb_txn *txn,
                                                        model_put_fn put, void *context);

#endif
