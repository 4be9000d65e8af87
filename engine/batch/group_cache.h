/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_cache.h: an array in front of a group table, indexed by the keys themselves.
 *
 * It applies while each key is a dictionary code or an integer in a narrow window, and the product
 * of their ranges is small. Rows that hit it need no hash and no comparison. It is emptied when a
 * dictionary changes or a window has to grow.
 */
#ifndef SDB_ENGINE_BATCH_GROUP_CACHE_H
#define SDB_ENGINE_BATCH_GROUP_CACHE_H

#include "engine/batch/vector.h"

enum { GROUP_CACHED_KEYS_MAX = 8 };

struct key_window {
    uint8_t type, scale;
    uint64_t base; /* the smallest integer, or the dictionary's id */
    uint32_t size; /* NULL has this code; 0: there is no window */
};

/* Zero-initialize it, and set `max_entries`. */
struct group_cache {
    uint32_t *entries; /* a group's number plus 1; 0: unknown */
    size_t capacity, max_entries;
    uint64_t rows_seen;      /* since the dictionaries last changed */
    uint64_t dictionary_ids; /* their sum */
    unsigned pause; /* batches for which it is not tried again */
    struct key_window windows[GROUP_CACHED_KEYS_MAX];
};

/*
 * Sets out_indexes[row] to each selected row's index into cache->entries. SDB_END: the cache does
 * not apply to these keys. Otherwise it fails only with SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__group_cache_index(struct group_cache *cache, const sdb_allocator *a,
                                               const struct vector *keys, unsigned key_count,
                                               struct selection s, uint32_t *out_indexes);

static inline void group_cache_forget(struct group_cache *cache) { cache->windows[0].size = 0; }

#endif
