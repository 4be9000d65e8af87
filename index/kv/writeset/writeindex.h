/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeindex.h: the keys that a transaction has changed: found by their hash, and put in order when
 * somebody goes over them.
 *
 * Idea: most transactions write, and look for single keys. To find each new key's place among the
 *   others would cost more than all else that is done with it, so entries lie in buckets. Who wants
 *   them in order (cursors, deleted ranges) has those of his keyspace sorted that came since the
 *   last time, and linked into a skip list.
 *   Most keys that are looked for are not there: each bucket has eight marks, one of which an entry
 *   sets, and these lie together, so that the processor has them at hand.
 * Invariants: I1 an entry in the list is in its bucket, too. I2 taking an entry out, and putting it
 *   back, needs no memory.
 * Costs: one or two buckets for each entry, 9 bytes each; in order 50 bytes more, and a sort.
 * Threads: one at a time.
 */
#ifndef SDB_INDEX_KV_WRITEINDEX_H
#define SDB_INDEX_KV_WRITEINDEX_H

#include <assert.h>
#include <string.h>
#include <sdb/kv.h>

#include "engine/base/bloom.h"
#include "engine/base/mem.h"
#include "engine/base/skiplist.h"
#include "index/kv/writeset/ops.h"

/* An operation that counts, and the next older one that does. */
struct write_link {
    uint8_t *at;
    struct write_link *before; /* NULL unless this one is a merge */
};

struct write_entry {
    struct write_link link;     /* the newest operation */
    struct write_entry *chain;  /* of the same bucket */
    uint32_t hash, keyspace;    /* a search reads no member after these */
    struct write_entry *later;  /* of those that are in no order yet */
    struct skip_node *node;     /* in the list; NULL: it is in no order yet */
    const uint8_t *key;         /* of its first operation */
    uint32_t key_size;
    bool removed;
    bool is_created; /* its first operation was not a deletion */
    bool is_visited; /* only during sdb__writes_revive and sdb__writes_list_undone */
};

enum { WRITE_GROUPS = 8 };

enum { BUCKET_BYTES = sizeof(struct write_entry *) + 1 };

struct write_index {
    struct write_entry **buckets; /* a power of two; NULL: none */
    uint8_t *marks;               /* of each bucket; behind the last one */
    size_t capacity, count;
    uint64_t keyspaces;           /* bit keyspace % 64: there are, or will be, entries of it */
    struct write_entry *fresh[WRITE_GROUPS]; /* in no order yet, by keyspace % WRITE_GROUPS */
    struct skiplist list;         /* behind each node a struct write_entry * */
};

/* Rowids and other keys of 8 bytes are mixed inline. The hash is never stored or sent. */
static inline uint32_t write_hash(uint32_t keyspace, struct bytes key)
{
    if (key.size == sizeof(uint64_t))
        return (uint32_t)bloom_mix(be64toh(get_u64(key.data)) ^ (uint64_t)keyspace << 40);
    return (uint32_t)sdb__digest(key.data, key.size, keyspace);
}

/* The operation at a link's place. */
static inline void writes_read_op(const uint8_t *at, struct kv_op *out_op)
{
    const size_t size_max = OP_HEAD_MOST + SDB_KEY_MAX + OP_TIMED_HEAD + (size_t)SDB_VALUE_MAX;
    const size_t size = sdb__op_read(at, at + size_max, out_op);

    assert(size);
    (void)size;
}

/* Compares with the newest operation, which the caller reads next: that saves a cache miss. */
static inline bool write_entry_is_for(const struct write_entry *entry, uint32_t keyspace,
                                      struct bytes key)
{
    struct kv_op op;

    if (entry->keyspace != keyspace) return false;
    writes_read_op(entry->link.at, &op);
    if (op.key.size != key.size) return false;
    if (key.size == sizeof(uint64_t)) return get_u64(op.key.data) == get_u64(key.data);
    return !key.size || memcmp(op.key.data, key.data, key.size) == 0;
}

static inline uint8_t write_bucket_mark(uint32_t hash)
{
    return (uint8_t)(1 << (hash >> 29));
}

/* The entry of a key in the chain that begins with `first`, or NULL. */
struct write_entry *sdb__write_chain_find(struct write_entry *first, uint32_t keyspace,
                                          struct bytes key, uint32_t hash);

static inline struct write_entry *sdb__write_index_find(const struct write_index *index,
                                                        uint32_t keyspace, struct bytes key,
                                                        uint32_t hash)
{
    const size_t place = hash & (index->capacity - 1);

    if (!index->count) return NULL;
    __builtin_prefetch(&index->buckets[place]); /* what is not there is often added next */
    if (!(index->marks[place] & write_bucket_mark(hash))) return NULL;
    return sdb__write_chain_find(index->buckets[place], keyspace, key, hash);
}
/* Has what finding the keys with these hashes will look at brought near, side by side. */
void sdb__write_index_expect(const struct write_index *index, const uint32_t *hashes,
                             unsigned count);
/* Adds buckets, which an index with as many entries as buckets needs for one more. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__write_index_grow(struct write_index *index, const sdb_allocator *a);
/* Adds an entry, whose link is set, for a key that has none. The key is borrowed. */
void sdb__write_index_add(struct write_index *index, struct write_entry *entry, uint32_t keyspace,
                          struct bytes key, uint32_t hash);
void sdb__write_index_remove(struct write_index *index, struct write_entry *entry);
/* Puts an entry back that was in order when it was removed. */
void sdb__write_index_restore(struct write_index *index, struct write_entry *entry);
/* Has a keyspace's entries be in the list; its nodes lie in the arena. SDB_NOMEM: some are not. */
SDB_MUST_USE sdb_status sdb__write_index_order(struct write_index *index, uint32_t keyspace,
                                               const sdb_allocator *a, struct arena *arena);
/* Forgets all entries, and memory beyond a little. */
void sdb__write_index_empty(struct write_index *index, const sdb_allocator *a);

static inline void write_index_note(struct write_index *index, uint32_t keyspace)
{
    index->keyspaces |= keyspace_bit(keyspace);
}

static inline bool write_index_may_have(const struct write_index *index, uint32_t keyspace)
{
    return index->keyspaces & keyspace_bit(keyspace);
}

/* The entry of a node of the list. */
static inline struct write_entry *write_entry_of(const struct skip_node *node)
{
    return *(struct write_entry *const *)(const void *)((const char *)node +
                                                        skip_node_size(node->levels));
}

#endif
