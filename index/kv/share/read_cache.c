/* SPDX-License-Identifier: Apache-2.0 */
/* read_cache.c: stamps, and the ring of records. See read_cache.h. */
#include "index/kv/share/read_cache.h"

#include <assert.h>
#include <sys/mman.h>

#include "engine/base/mutant.h"
#include "index/kv/core/range.h"
#include "index/kv/share/share_channel.h"

enum { CACHE_TAG_BITS = 8, CACHE_ALIGN = 8, CACHE_STAMPED_OPS_MAX = CACHE_HASHES / 16 };

struct read_cache *sdb__read_cache_create(struct descriptor *out_memory)
{
    struct read_cache *cache =
        sdb__shared_memory_create("sdb-cache", sizeof *cache, false, out_memory);

    if (!cache) return NULL;
    cache->floor = CACHE_DISABLED;
    cache->head = CACHE_ALIGN; /* position 0 means no record */
    return cache;
}

struct read_cache *sdb__read_cache_attach(int memory)
{
    return sdb__shared_memory_map(memory, sizeof(struct read_cache), false);
}

void sdb__read_cache_detach(struct read_cache *cache)
{
    if (cache) (void)munmap(cache, sizeof *cache);
}

/* ---- stamps ------------------------------------------------------------------------------- */

static uint64_t cache_hash(uint32_t keyspace, struct bytes key, bool is_group)
{
    return sdb__digest(key.data, key.size, (uint64_t)keyspace << 1 | is_group);
}

/* False if the keys are too many, or not all named. */
static bool stamp_each_key(struct read_cache *cache, const struct write_set *w, uint64_t commit)
{
    if (w->spill || w->count > CACHE_STAMPED_OPS_MAX) return false;
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        for (const uint8_t *at = chunk->data, *end = at + chunk->used; at < end;) {
            struct kv_op op = {0};

            at += sdb__op_read(at, end, &op);
            if (op.code != OP_PUT && op.code != OP_DEL && op.code != OP_MERGE) return false;
            atomic_store_explicit(
                &cache->stamps[cache_hash(op.keyspace, op.key, false) % CACHE_HASHES], commit,
                memory_order_release);
        }
    }
    return true;
}

void sdb__read_cache_stamp(struct read_cache *cache, const struct write_set *w, uint64_t commit)
{
    if (cache->floor != CACHE_DISABLED && !MUTANT(cached_value_outlives_commit) &&
        !stamp_each_key(cache, w, commit))
        cache->floor = commit;
}

bool sdb__read_cache_is_current(const struct read_cache *cache, const struct cache_key *k)
{
    return cache->floor <= k->commit &&
           cache->stamps[cache_hash(k->keyspace, k->key, false) % CACHE_HASHES] <= k->commit;
}

/* ---- records ------------------------------------------------------------------------------ */

static uint8_t cache_tag(uint64_t hash)
{
    return (uint8_t)(hash / CACHE_HASHES);
}

void sdb__read_cache_add(struct read_cache *cache, const struct cache_record *record)
{
    const size_t size = offsetof(struct cache_record, data) +
                        record->ends[record->is_group ? CACHE_GROUP_KEYS : 1];
    const uint64_t hash = cache_hash(record->keyspace,
                                     (struct bytes){record->data, record->ends[0]},
                                     record->is_group);
    const uint64_t position = atomic_fetch_add(&cache->head, size + -size % CACHE_ALIGN);
    _Atomic uint64_t *ways = cache->index[hash % CACHE_HASHES];
    const uint8_t tag = cache_tag(hash);
    const bool way = (uint8_t)ways[0] != tag && ((uint8_t)ways[1] == tag || ways[1] < ways[0]);

    assert(size <= sizeof *record);
    atomic_thread_fence(memory_order_release);
    memcpy(cache->ring + position % CACHE_RING_BYTES, record, size);
    ways[way] = position << CACHE_TAG_BITS | tag;
}

/* The position of the record that may have this hash, or 0. */
static uint64_t cached_position(const struct read_cache *cache, uint64_t hash)
{
    const _Atomic uint64_t *ways = cache->index[hash % CACHE_HASHES];
    const uint64_t entry = ways[(uint8_t)ways[0] != cache_tag(hash)];

    return (uint8_t)entry == cache_tag(hash) ? entry >> CACHE_TAG_BITS : 0;
}

bool sdb__read_cache_has_group(const struct read_cache *cache, uint32_t keyspace,
                               struct bytes first)
{
    return cached_position(cache, cache_hash(keyspace, first, true)) != 0;
}

/* Where a value was found. It counts only if the record is still intact after it was used. */
struct cache_hit {
    uint64_t position, commit;
    struct bytes value;
};

static bool find_cached(const struct read_cache *cache, uint32_t keyspace, struct bytes key,
                        bool is_group, unsigned place, struct cache_hit *hit)
{
    const volatile struct cache_record *record; /* it may be overwritten at any time */
    const uint8_t *data;
    size_t start, end;

    hit->position = cached_position(cache, cache_hash(keyspace, key, is_group));
    if (!hit->position) return false;
    data = cache->ring + hit->position % CACHE_RING_BYTES;
    record = (const void *)data;
    data += offsetof(struct cache_record, data);
    start = record->ends[place];
    end = record->ends[place + 1];
    if (record->keyspace != keyspace || record->is_group != is_group ||
        record->ends[0] != key.size || start < key.size || start >= end ||
        end > CACHE_RECORD_BYTES || compare_bytes(data, key.size, key.data, key.size) != 0)
        return false;
    hit->commit = record->commit;
    hit->value = (struct bytes){data + start, end - start};
    return true;
}

static bool take_cached(const struct read_cache *cache, struct cache_key k,
                        const struct cache_hit *hit, const sdb_allocator *allocator,
                        struct buffer *value)
{
    if (hit->commit < k.commit) k.commit = hit->commit;
    if (!sdb__read_cache_is_current(cache, &k) ||
        (value && sdb__buffer_set(allocator, value, hit->value) != SDB_OK))
        return false;
    atomic_thread_fence(memory_order_acquire);
    return cache->head - hit->position <= CACHE_RING_BYTES;
}

bool sdb__read_cache_get(const struct read_cache *cache, const struct cache_key *k,
                         const sdb_allocator *allocator, struct buffer *value)
{
    struct cache_hit hit;

    if (k->key.size == CACHE_GROUP_KEY_SIZE) {
        uint8_t first[CACHE_GROUP_KEY_SIZE];
        const unsigned place = cache_group_of(k->key.data, first);

        if (find_cached(cache, k->keyspace, (struct bytes){first, sizeof first}, true, place,
                        &hit) &&
            take_cached(cache, *k, &hit, allocator, value))
            return true;
    }
    return find_cached(cache, k->keyspace, k->key, false, 0, &hit) &&
           take_cached(cache, *k, &hit, allocator, value);
}
