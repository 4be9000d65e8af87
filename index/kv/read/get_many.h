/* SPDX-License-Identifier: Apache-2.0 */
/* get_many.h: the memory of sdb_get_many, for the end of a transaction. txn->many is not NULL. */
#ifndef SDB_INDEX_KV_READ_GET_MANY_H
#define SDB_INDEX_KV_READ_GET_MANY_H

#include <sdb/kv.h>

/* Releases the borrowed values, and keeps buffers of up to `kept_bytes` for a later transaction. */
void sdb__get_many_release(sdb_txn *txn, size_t kept_bytes);
/* Frees everything, and sets txn->many to NULL. */
void sdb__get_many_free(sdb_txn *txn);

#endif
