/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions_tree.h: the ordered index of the keys in the version store.
 *
 * It finds the keys that were changed after a given commit without visiting the others. The caller
 * owns the nodes and holds the version store's lock.
 */
#ifndef SDB_INDEX_KV_CORE_VERSIONS_TREE_H
#define SDB_INDEX_KV_CORE_VERSIONS_TREE_H

#include "index/btree/node.h"

struct version;

struct version_key {
    struct version_key *child[2], *parent; /* child[1] has the greater keys */
    uint64_t head;        /* node_word of the key; most comparisons need no more */
    uint64_t max_commit;  /* no version in this subtree has a later commit */
    uint32_t keyspace, key_size;
    uint32_t priority;    /* random; no child has a higher one */
    uint32_t tally;       /* index into versions.tallies */
    struct version *oldest, *newest;
    uint32_t count, kept; /* versions now, and after the last sweep */
    uint8_t key[];
};

/* Where a key that is not in the tree would be linked. */
struct version_slot {
    struct version_key *parent;
    bool right;
};

/* Where a walk starts, relative to a key. */
enum version_side {
    START_BEFORE_KEY,
    START_AFTER_KEY,
    START_AFTER_PREFIX /* after all keys that begin with it */
};

/* A walk over the keys of one keyspace that were changed after a snapshot. */
struct version_walk {
    uint32_t keyspace;
    uint64_t snapshot;
    bool backward;
    struct bytes start;
    enum version_side side;
    const struct bytes *end; /* forward: keys are < it; backward: >= it; NULL: no bound */
    struct bytes prefix;     /* the walk also ends at a key that does not begin with it */
    uint64_t steps;          /* incremented for each key that is visited */
};

static inline struct bytes version_key_bytes(const struct version_key *node)
{
    return (struct bytes){node->key, node->key_size};
}

/* Whether a key is greater than the position at which a walk starts. */
static inline bool version_is_after_start(const struct version_walk *walk, uint32_t keyspace,
                                          struct bytes key)
{
    int order;

    if (keyspace != walk->keyspace) return keyspace > walk->keyspace;
    if (walk->side == START_AFTER_PREFIX && key.size > walk->start.size)
        key.size = walk->start.size;
    order = compare_keys(key, walk->start);
    return order > 0 || (order == 0 && walk->side == START_BEFORE_KEY);
}

/* Whether a walk has not ended before this key. */
static inline bool version_is_before_end(const struct version_walk *walk, uint32_t keyspace,
                                         struct bytes key)
{
    const struct bytes prefix = walk->prefix;

    if (keyspace != walk->keyspace || key.size < prefix.size ||
        (prefix.size && memcmp(key.data, prefix.data, prefix.size) != 0))
        return false;
    return !walk->end || (compare_keys(key, *walk->end) < 0) != walk->backward;
}

const struct version_key *sdb__version_tree_find(const struct version_key *root, uint32_t keyspace,
                                                 struct bytes key);
/*
 * Finds a key that is about to get a version of `commit`, which is not earlier than any other. If
 * the result is NULL, *out_slot is valid until the tree changes.
 */
struct version_key *sdb__version_tree_touch(struct version_key *root, uint32_t keyspace,
                                            struct bytes key, uint64_t commit,
                                            struct version_slot *out_slot);
/* Links a node whose key, priority and max_commit are set. */
void sdb__version_tree_link(struct version_key **root, struct version_key *node,
                            struct version_slot slot);
void sdb__version_tree_unlink(struct version_key **root, struct version_key *node);

/*
 * The first and the following keys of a walk that were changed after walk->snapshot, or NULL. They
 * do not check where the walk ends, and may return keys of other keyspaces.
 */
const struct version_key *sdb__version_tree_first(const struct version_key *root,
                                                  struct version_walk *walk);
const struct version_key *sdb__version_tree_next(const struct version_key *node,
                                                 struct version_walk *walk);

#endif
