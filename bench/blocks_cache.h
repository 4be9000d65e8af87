/* SPDX-License-Identifier: Apache-2.0 */
/* blocks_cache.h: a cache of keys of eight bytes as a contest has it, whosever it is. */
#ifndef SDB_BENCH_BLOCKS_CACHE_H
#define SDB_BENCH_BLOCKS_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct some_cache {
    void (*make)(uint64_t keys); /* with room for so many */
    void (*put)(const uint64_t *key);
    bool (*get)(const uint64_t *key); /* pins and unpins it */
    void (*free)(void);
};

extern const struct some_cache leveldb_lru;

#ifdef __cplusplus
}
#endif
#endif
