/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read_cache.h: values that guests have read, in memory that the owner writes and all guests map.
 *
 * A *record* has values as of one commit. A key's *stamp* is the last commit that changed any key
 * with its hash, and is set before that commit is visible. So a value is right for a snapshot if
 * its stamp is later than neither the record nor the snapshot, and commits never touch records.
 *
 * Keys of 8 bytes are usually rowids. Those that differ only in their last bits form a *group*,
 * which shares a record, so one miss brings the neighbours too.
 *
 * Records are appended to a ring. A reader takes no lock: it copies, and then checks that the ring
 * has not come round meanwhile. Absent keys, empty values and expiring ones are not cached.
 */
#ifndef SDB_INDEX_KV_SHARE_READ_CACHE_H
#define SDB_INDEX_KV_SHARE_READ_CACHE_H

#include "engine/io/descriptor.h"
#include "index/kv/core/database.h"

enum { CACHE_GROUP_KEYS = 32, CACHE_GROUP_KEY_SIZE = 8, CACHE_GROUP_VALUE_MAX = 255 };
enum { CACHE_RECORD_BYTES = 8192, CACHE_RING_BYTES = 16 << 20, CACHE_HASHES = 1 << 16 };

#define CACHE_DISABLED UINT64_MAX
#define LATEST_NONE UINT64_C(0)
#define LATEST_CHANGING UINT64_MAX

struct cache_record {
    uint64_t commit;
    uint32_t keyspace;
    uint16_t is_group;
    uint16_t ends[1 + CACHE_GROUP_KEYS]; /* in `data`: of the (first) key, then of each value */
    uint8_t data[CACHE_RECORD_BYTES];
};

/* Processes of the previous release map this too (PROTOCOL_VERSION). */
struct read_cache {
    _Atomic uint64_t latest, catalog_version; /* host_latest.c */
    _Atomic uint64_t stamps[CACHE_HASHES];
    _Atomic uint64_t floor;                   /* a stamp of every key, or CACHE_DISABLED */
    _Atomic uint64_t head;                    /* bytes ever appended to the ring */
    _Atomic uint64_t index[CACHE_HASHES][2];  /* a record's position, and a part of its hash */
    uint8_t ring[CACHE_RING_BYTES + sizeof(struct cache_record)];
};

/* A key as a snapshot sees it. */
struct cache_key {
    uint32_t keyspace;
    struct bytes key;
    uint64_t commit;
};

/* These two return NULL if the system refuses; then every read goes to the owner. */
struct read_cache *sdb__read_cache_create(struct descriptor *out_memory);
struct read_cache *sdb__read_cache_attach(int memory);
void sdb__read_cache_detach(struct read_cache *cache); /* NULL is allowed */

/* Before `commit`, which has these changes, becomes visible. */
void sdb__read_cache_stamp(struct read_cache *cache, const struct write_set *w, uint64_t commit);
/* True if no later commit has changed the key. */
bool sdb__read_cache_is_current(const struct read_cache *cache, const struct cache_key *k);
/* One thread at a time. */
void sdb__read_cache_add(struct read_cache *cache, const struct cache_record *record);
/* A hint: whether the group with this first key has had a record. */
bool sdb__read_cache_has_group(const struct read_cache *cache, uint32_t keyspace,
                               struct bytes first);
/* False on a miss. `value` may be NULL. */
bool sdb__read_cache_get(const struct read_cache *cache, const struct cache_key *k,
                         const sdb_allocator *allocator, struct buffer *value);

/* Writes the first key of the group of `key`, and returns the key's place in it. */
static inline unsigned cache_group_of(const uint8_t *key, uint8_t first[CACHE_GROUP_KEY_SIZE])
{
    const unsigned place = key[CACHE_GROUP_KEY_SIZE - 1] % CACHE_GROUP_KEYS;

    memcpy(first, key, CACHE_GROUP_KEY_SIZE);
    first[CACHE_GROUP_KEY_SIZE - 1] = (uint8_t)(key[CACHE_GROUP_KEY_SIZE - 1] - place);
    return place;
}

#endif
