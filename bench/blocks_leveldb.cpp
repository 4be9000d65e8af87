/* SPDX-License-Identifier: Apache-2.0 */
/* blocks_leveldb.cpp: LevelDB's cache, which its interface for C does not let one use. */
#include "bench/blocks_cache.h"

#include <leveldb/cache.h>

static leveldb::Cache *cache;

static leveldb::Slice slice(const uint64_t *key)
{
    return {reinterpret_cast<const char *>(key), sizeof *key};
}

static void make(uint64_t keys) { cache = leveldb::NewLRUCache(keys); }

static void put(const uint64_t *key)
{
    cache->Release(cache->Insert(slice(key), cache, 1, [](const leveldb::Slice &, void *) {}));
}

static bool get(const uint64_t *key)
{
    leveldb::Cache::Handle *handle = cache->Lookup(slice(key));

    if (handle) cache->Release(handle);
    return handle != nullptr;
}

const some_cache leveldb_lru = {make, put, get, [] { delete cache; }};
