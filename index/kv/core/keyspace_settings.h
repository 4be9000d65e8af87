/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_settings.h: what a logical copy needs to know of keyspaces, besides their entries. */
#ifndef SDB_INDEX_KV_CORE_KEYSPACE_SETTINGS_H
#define SDB_INDEX_KV_CORE_KEYSPACE_SETTINGS_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"

/*
 * Like sdb_keyspace_stat, but reads no page and fills only `engine`, `compression`, `level` and
 * `dictionaries`. The filter prefix is in bits 8 to 15 of `level`, so that the reply of a shared
 * database's owner keeps its size.
 */
SDB_MUST_USE sdb_status sdb__keyspace_brief(sdb_keyspace *keyspace, sdb_keyspace_stats *out_stats);

/*
 * The keyspaces that a transaction can read, also those dropped since it began, in the order of
 * their names. The caller releases each, and frees *out_list with the database's allocator.
 */
SDB_MUST_USE sdb_status sdb__keyspaces_seen(const sdb_txn *txn, sdb_keyspace ***out_list,
                                            size_t *out_count);

/* True if any process has used the keyspace as a data model, and so may have cached its data. */
bool sdb__keyspace_has_model(sdb_keyspace *keyspace);

#endif
