/* SPDX-License-Identifier: Apache-2.0 */
/* get.h: sdb_get into the caller's memory. */
#ifndef SDB_INDEX_KV_READ_GET_H
#define SDB_INDEX_KV_READ_GET_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"

enum { SMALL_RECORD_MAX = 1024 }; /* a size for `room` that holds most rows of a table */

/*
 * sdb_get, or with `omits_large` sdb__get_unless_large. A value that fits is usually copied to
 * `room`, which never grows, and out_value->data is then room->data. Otherwise the transaction
 * lends it, as for sdb_get. The key must not lie in `room`.
 */
SDB_MUST_USE sdb_status sdb__get_into(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                      bool omits_large, struct buffer *room, sdb_slice *out_value);

#endif
