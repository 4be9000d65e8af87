/* SPDX-License-Identifier: Apache-2.0 */
/* trie.h: what trie.c and trie_find.c share: the nodes of an adaptive radix tree (sdb/trie.h). */
#ifndef SDB_ENGINE_BASE_TRIE_H
#define SDB_ENGINE_BASE_TRIE_H

#include <stdbool.h>
#include <string.h>
#include <sdb/trie.h>

#include "engine/base/lanes.h"

enum { TRIE_PREFIX = 12 };

enum trie_kind { TRIE_4, TRIE_16, TRIE_48, TRIE_256 };

struct trie_leaf {
    void *value;
    size_t size;
    uint8_t key[];
};

/* A node's address; with the lowest bit set a leaf's. 0: nothing. */
typedef uintptr_t trie_ref;

struct trie_node {
    enum trie_kind kind;
    uint16_t count;         /* of children */
    uint8_t prefix[TRIE_PREFIX]; /* the first bytes of what all keys below have next */
    uint32_t prefix_size;   /* the others stand in any key below */
    struct trie_leaf *end;  /* the key that ends here; NULL: none */
};

struct trie_node4 {
    struct trie_node head;
    uint8_t bytes[4]; /* in order */
    trie_ref children[4];
};

struct trie_node16 {
    struct trie_node head;
    uint8_t bytes[16]; /* in order */
    trie_ref children[16];
};

struct trie_node48 {
    struct trie_node head;
    uint8_t places[256]; /* 1 + where the byte's child is; 0: it has none */
    trie_ref children[48];
};

struct trie_node256 {
    struct trie_node head;
    trie_ref children[256];
};

struct sdb_trie {
    const sdb_allocator *allocator;
    trie_ref root;
    uint64_t count;
};

static inline struct trie_leaf *trie_leaf(trie_ref ref)
{
    return ref & 1 ? (struct trie_leaf *)(ref - 1) : NULL;
}

static inline struct trie_node *trie_node(trie_ref ref)
{
    return (struct trie_node *)ref;
}

static inline bool trie_leaf_is(const struct trie_leaf *leaf, sdb_slice key)
{
    return leaf->size == key.size && (key.size == 0 || memcmp(leaf->key, key.data, key.size) == 0);
}

/* Has the children of a small node brought near, together with its head. */
static inline void trie_ask(const struct trie_node *node)
{
    __builtin_prefetch((const void *)((uintptr_t)node + 64));
    __builtin_prefetch((const void *)((uintptr_t)node + 128));
}

/* How many of a small node's bytes are below `byte` (0…256). Both kinds have 16 bytes there. */
static inline unsigned trie_place(const uint8_t *bytes, unsigned count, unsigned byte)
{
    unsigned from = byte > UINT8_MAX ? 0 : lanes_from(bytes, (uint8_t)byte);

    return (unsigned)__builtin_ctz(from | 1u << count);
}

/* Where the child for a byte is; NULL: there is none. */
static inline trie_ref *trie_child(struct trie_node *n, uint8_t byte)
{
    struct trie_node256 *all = (struct trie_node256 *)n;
    struct trie_node48 *many = (struct trie_node48 *)n;

    if (n->kind <= TRIE_16) {
        unsigned found = lanes_equal((const uint8_t *)(n + 1), byte) & ((1u << n->count) - 1);
        trie_ref *children = n->kind == TRIE_4 ? ((struct trie_node4 *)n)->children
                                               : ((struct trie_node16 *)n)->children;

        return found ? &children[__builtin_ctz(found)] : NULL;
    }
    if (n->kind == TRIE_48)
        return many->places[byte] ? &many->children[many->places[byte] - 1] : NULL;
    return all->children[byte] ? &all->children[byte] : NULL;
}

/* The child with the lowest byte >= `from` (0…256), and that byte; 0: there is none. */
trie_ref sdb__trie_next_child(const struct trie_node *node, unsigned from, unsigned *out_byte);
/* The first key below, in order. */
struct trie_leaf *sdb__trie_first(trie_ref ref);
/*
 * How many of the bytes that all keys below a node have next are the key's, which has them from
 * `depth` on.
 */
size_t sdb__trie_match(const struct trie_node *node, sdb_slice key, size_t depth);

/*
 * Replaces by copies all nodes that putting or removing a key would write to, and frees the
 * originals: with an allocator that puts that off, whoever has the old root reads on. False: there
 * is no memory.
 */
bool sdb__trie_copy_way(sdb_trie *trie, sdb_slice key);

#endif
