/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_index.h: the build side of a hash join, which maps 64-bit keys to lists of row numbers.
 *
 * The distinct keys are numbered from 0. If their range is narrow, a bitmap holds them and a key's
 * number is its rank, the count of set bits before it. That is a perfect hash function which keeps
 * neighbouring keys in the same cache line. Otherwise a hash table with linear probing holds them.
 *
 * The set of keys alone is an exact join filter. The row lists are built only if the join probes.
 * After it is built, any number of threads may read an index.
 */
#ifndef SDB_ENGINE_BATCH_JOIN_INDEX_H
#define SDB_ENGINE_BATCH_JOIN_INDEX_H

#include "engine/batch/kernels.h"

struct join_index {
    const int64_t *keys;  /* the caller's, by entry */
    uint32_t count;       /* entries */
    uint32_t distinct;
    struct int_range range;
    struct rank_word *words; /* NULL: there is a hash table */
    struct join_slot *slots;
    unsigned shift; /* 64 minus the bits of a slot number */
    /* Key number n has the rows from rows[starts[n]] to before rows[starts[n + 1]]. */
    uint32_t *starts; /* NULL if keys are unique: then it has rows[n] */
    uint32_t *rows;
};

/* Indexes `count` keys, which must outlive it. Its memory is never freed: use a memory pool. */
SDB_MUST_USE sdb_status sdb__join_index_build(struct join_index *index, const sdb_allocator *a,
                                              const int64_t *keys, uint32_t count);
/* Builds the row lists, each in entry order. `rows` is by entry; NULL: entry i is row i. */
SDB_MUST_USE sdb_status sdb__join_index_list(struct join_index *index, const sdb_allocator *a,
                                             const uint32_t *rows);

/*
 * Selects the positions whose key is in the index, like a select kernel. Unless `out_numbers` is
 * NULL, it gets their key numbers, by position.
 */
unsigned sdb__join_index_find(const struct join_index *index, const int64_t *keys,
                              struct selection s, uint16_t *out, uint32_t *out_numbers);

/* A hash whose high bits depend on all bits of the key. */
static inline uint64_t key_hash(uint64_t key)
{
    key *= UINT64_C(0x9e3779b97f4a7c15);
    return (key ^ key >> 32) * UINT64_C(0xd6e8feb86659fd93);
}

#endif
