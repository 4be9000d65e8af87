/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/shard_map.h: divides the keys of a keyspace into shards, and assigns each shard to a group.
 * Works without a database. A cluster keeps one map for each sharded keyspace
 * (docs/cluster/sharding.md).
 *
 * Every key has a position, and a shard is an interval of positions. With SDB_SHARD_HASH the
 * position is a slot from 0 to 65535, as 2 big-endian bytes. Otherwise it is the key itself.
 * Groups are numbered from 1. Results are the same on every machine and in every version.
 *
 * Any number of threads may read a map while none changes it. A failed change leaves it unchanged.
 */
#ifndef SDB_SHARD_MAP_H
#define SDB_SHARD_MAP_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_SHARD_MAX_SHARDS = 4096, /* in one map */
    SDB_SHARD_MAX_GROUPS = 256,
    SDB_SHARD_MAX_BOUNDARY = 256 /* bytes of a key at which a shard begins */
};

typedef enum sdb_shard_strategy {
    SDB_SHARD_HASH = 0,
    SDB_SHARD_RANGE = 1,
    SDB_SHARD_DIRECTORY = 2 /* the directory NAME holds the keys that begin with "NAME/" */
} sdb_shard_strategy;

typedef struct sdb_shard_map sdb_shard_map;

/* The slices are borrowed until sdb_shard_map_free. */
typedef struct sdb_shard {
    uint32_t id; /* from 1; unlike the index of a shard, it never changes */
    uint32_t group;
    sdb_slice start; /* inclusive; empty for the first shard */
    sdb_slice end;   /* exclusive; empty for the last shard */
} sdb_shard;

/*
 * Creates a map of `shard_count` equal shards, spread evenly over the groups 1 to `group_count`.
 * Only SDB_SHARD_HASH may start with more than one. A NULL allocator means malloc.
 * Errors: SDB_INVALID, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_new(const sdb_allocator *allocator,
                                                  sdb_shard_strategy strategy, uint32_t shard_count,
                                                  uint32_t group_count, sdb_shard_map **out_map);
SDB_API void sdb_shard_map_free(sdb_shard_map *map); /* NULL is allowed */

SDB_API size_t sdb_shard_map_count(const sdb_shard_map *map);
/* Returns the index of the shard that holds a key. Indexes follow the order of positions. */
SDB_API size_t sdb_shard_map_find(const sdb_shard_map *map, sdb_slice key);
/* Returns a shard, or zeros if `index` is out of range. */
SDB_API sdb_shard sdb_shard_map_get(const sdb_shard_map *map, size_t index);

/*
 * Each strategy has its own way to split. The new shard stays in its group, and *out_index is its
 * index. Errors: SDB_INVALID, SDB_LIMIT, SDB_NOMEM.
 */

/* SDB_SHARD_HASH: the upper half of a shard's slots becomes a new shard. */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_halve(sdb_shard_map *map, size_t index,
                                                    size_t *out_index);
/* SDB_SHARD_RANGE: makes a shard begin at `key`, unless one does already. */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_split(sdb_shard_map *map, sdb_slice key,
                                                    size_t *out_index);
/* SDB_SHARD_DIRECTORY: gives a directory its own shard, unless it has one. `name` has no '/'. */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_directory(sdb_shard_map *map, sdb_slice name,
                                                        size_t *out_index);

/* Assigns a shard to a group. Moving its data is the caller's job. Errors: SDB_INVALID. */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_assign(sdb_shard_map *map, size_t index,
                                                     uint32_t group);

/*
 * Plans the fewest moves after which the shard counts of the groups 1 to `group_count` differ by at
 * most 1. A consistent-hash ring (sdb/ring.h) chooses where each moved shard goes. `out_groups`
 * gets the group of each shard, by index. Errors: SDB_INVALID, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_shard_map_plan(const sdb_shard_map *map, uint32_t group_count,
                                                   uint32_t *out_groups);

#ifdef __cplusplus
}
#endif
#endif
