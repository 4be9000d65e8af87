/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cached_read.h: the only reads that an event loop may make. They never wait: if the answer is not
 * at hand they return SDB_BUSY, without a message, and the caller repeats the read on a thread that
 * may wait.
 */
#ifndef SDB_INDEX_KV_READ_CACHED_READ_H
#define SDB_INDEX_KV_READ_CACHED_READ_H

#include <sdb/kv.h>

/* Finds an existing keyspace. SDB_NOTFOUND has no message. SDB_BUSY: the handle is a guest. */
SDB_MUST_USE sdb_status sdb__keyspace_cached(sdb_db *db, const char *name,
                                             sdb_keyspace **out_keyspace);

/*
 * sdb_get_copy of a value that fits the buffer and lies in a cached page of a B+tree, unless the
 * key has old versions or is being changed. All other cases are SDB_BUSY.
 */
SDB_MUST_USE sdb_status sdb__get_cached(sdb_keyspace *keyspace, sdb_slice key, void *buffer,
                                        size_t capacity, size_t *out_size);

#endif
