/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seen_keys.h: the keys that a transaction with snapshot isolation has read. A merge conflicts
 * only on such a key.
 *
 * A point read appends the key's 64-bit hash to a list. Consecutive steps of a cursor extend a
 * range, so a scan of any length takes constant memory. Nothing is sorted until a commit with a
 * merge asks.
 *
 * Memory is bounded, and errors are on the safe side. After SEEN_HASHES_MAX point reads, a Bloom
 * filter replaces the list. Ranges are widened when they exceed their limit (readset.h).
 *
 * One thread at a time. After an error, keys may be missing, and the set must be cleared.
 */
#ifndef SDB_INDEX_KV_SEEN_KEYS_H
#define SDB_INDEX_KV_SEEN_KEYS_H

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "index/btree/node.h"

enum { SEEN_HASHES_MAX = 1024 * 1024 };

struct seen_keys;

enum seen_answer {
    SEEN_NO,
    SEEN_YES,
    SEEN_IF_PRESENT /* a cursor has passed its place, and so read it if the snapshot has it */
};

static inline uint64_t seen_hash(uint32_t keyspace, struct bytes key)
{
    return sdb__digest(key.data, key.size, keyspace);
}

/* An array of such hashes in a buffer can be sorted, and then searched. */
void sdb__seen_hashes_sort(struct buffer *hashes);
bool sdb__seen_hashes_have(const struct buffer *hashes, uint64_t hash);

/* Returns NULL if there is no memory. */
struct seen_keys *sdb__seen_keys_new(const sdb_allocator *allocator);
/* Forgets all keys, and keeps only small buffers. */
void sdb__seen_keys_clear(struct seen_keys *seen);
void sdb__seen_keys_free(struct seen_keys *seen);

SDB_MUST_USE sdb_status sdb__seen_keys_add(struct seen_keys *seen, uint32_t keyspace,
                                           struct bytes key);
/* A cursor has moved from `from` to `to` in `steps` steps, which is negative for backwards. */
SDB_MUST_USE sdb_status sdb__seen_keys_add_steps(struct seen_keys *seen, uint32_t keyspace,
                                                 struct bytes from, struct bytes to, int steps);
/* The first call after an addition sorts the set. */
SDB_MUST_USE sdb_status sdb__seen_keys_find(struct seen_keys *seen, uint32_t keyspace,
                                            struct bytes key, enum seen_answer *out_answer);

#endif
