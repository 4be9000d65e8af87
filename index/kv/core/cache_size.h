/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cache_size.h: the size of the page cache that SQL connections share.
 *
 * Each connection has one request, and the cache has the size of the largest. A connection that has
 * set no size requests options.cache_bytes, so no other one can take that from it. The result is at
 * least 1 MiB, and at most the larger of cache_bytes and cache_most_bytes.
 *
 * An in-memory database never goes below cache_bytes, because its evicted pages stay in memory.
 * A guest's requests apply to the engine that it opens when it becomes the owner.
 *
 * Any thread may call these functions, with no lock held. They may write dirty pages.
 */
#ifndef SDB_INDEX_KV_CORE_CACHE_SIZE_H
#define SDB_INDEX_KV_CORE_CACHE_SIZE_H

#include <pthread.h>
#include <sdb/db.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "index/kv/core/mmap_size.h"

enum { CACHE_DEFAULT_SIZE = 0, CACHE_BYTES_LEAST = 1024 * 1024 };

struct cache_requests {
    pthread_mutex_t lock;
    struct size_list sizes; /* those other than CACHE_DEFAULT_SIZE */
    size_t defaults;
    _Atomic bool keeps_default;
    _Atomic uint64_t bytes; /* the result */
    struct mmap_requests mmap;
};

void sdb__cache_requests_init(sdb_db *db);
void sdb__cache_requests_done(sdb_db *db);

/* Cannot fail for CACHE_DEFAULT_SIZE. */
SDB_MUST_USE sdb_status sdb__cache_request(sdb_db *db, uint64_t bytes);
void sdb__cache_withdraw(sdb_db *db, uint64_t bytes);
/* From now on, connections cannot shrink or empty the cache, or map the file. For untrusted SQL. */
void sdb__cache_keep_default(sdb_db *db);

/* options.cache_bytes, or less if the cache has shrunk. Memory beside the cache follows this. */
uint64_t sdb__cache_bytes(const sdb_db *db);
/*
 * How much a sort or a transaction keeps in memory before it spills, if its connection has made
 * `request`. It is `usual` if that is less, or if the disk might have no room for the difference.
 */
uint64_t sdb__cache_spill_bytes(sdb_db *db, uint64_t request, uint64_t usual);
/* Sets the size of a handle without connections, such as a guest's engine. */
void sdb__cache_resize(sdb_db *db, uint64_t bytes);
/* Evicts the pages that are not in use, and returns free memory to the system. */
void sdb__cache_release(sdb_db *db);

#endif
