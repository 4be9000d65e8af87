/* SPDX-License-Identifier: Apache-2.0 */
/* cache_limit.h: changes the size of an object cache (sdb/cache.h) while it is in use. */
#ifndef SDB_ENGINE_SYNC_CACHE_LIMIT_H
#define SDB_ENGINE_SYNC_CACHE_LIMIT_H

#include <sdb/cache.h>

/*
 * Evicts what no longer fits: at once, or when it is unpinned. The number of shards stays the same.
 * Any thread may call it. After concurrent calls, each shard has its share of one of their sizes.
 */
void sdb__cache_set_limit(sdb_cache *cache, uint64_t bytes);

#endif
