/* SPDX-License-Identifier: Apache-2.0 */
/*
 * skiplist.c
 *
 * Idea: a sorted list with express lanes; which entries stand in a lane is left to chance, so
 * nothing is ever rebalanced. A new entry is linked from the lowest lane up, each time by
 * exchanging the one pointer that leads past it: whoever looks finds it, or does not yet.
 *
 *     lane 1   ├──────────► c ─────────────► g ──►      e is new: first b→e in lane 0, then
 *     lane 0   ├─► a ─► b ─► c ─► d ─► f ──► g ──►      whatever lanes it has above
 *
 * Invariants: I1 each lane is sorted and a part of the lane below. I2 lanes at and above `levels`
 * are empty, or about to be counted. I3 an entry's own pointers are set before one leads to it.
 * Costs: about log4 n × 2 comparisons; 1.33 pointers an entry on average, and as many atomic
 * exchanges to insert it.
 * Source: Pugh, CACM 1990, with p = 1/4; Herlihy & Shavit, The Art of Multiprocessor Programming,
 * ch. 14, without what removing at the same time would take. Not here: memory for entries.
 */
#include "engine/base/skiplist.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"

struct skip_key {
    uint64_t head;
    const void *key;
    size_t size;
    uint32_t group;
};

static struct skip_key skip_key(uint32_t group, const void *key, size_t size)
{
    uint64_t head = 0;

    if (size) memcpy(&head, key, size < sizeof head ? size : sizeof head);
    return (struct skip_key){be64toh(head), key, size, group};
}

unsigned sdb__skip_height(struct skiplist *list)
{
    uint64_t state = atomic_fetch_add_explicit(&list->random, 1, memory_order_relaxed);
    uint64_t bits = random_next(&state);
    unsigned height = 1;

    while (height < SKIP_LEVELS && (bits & 3) == 0) {
        height++;
        bits >>= 2;
    }
    return height;
}

void sdb__skip_name(struct skip_node *node, uint32_t group, const void *key, size_t size)
{
    node->head = skip_key(group, key, size).head;
    node->key = key;
    node->key_size = size;
    node->group = group;
}

/* Below 0, 0 or above 0: where the node stands to a key. */
static inline int compare(const struct skip_node *node, const struct skip_key *key)
{
    if (node->group != key->group) return node->group < key->group ? -1 : 1;
    if (node->head != key->head) return node->head < key->head ? -1 : 1;
    return compare_bytes(node->key, node->key_size, key->key, key->size);
}

/* What leads on in a lane behind `at`; NULL: from the list's head. */
static inline struct skip_node *_Atomic *link_of(struct skiplist *list, struct skip_node *at,
                                                 unsigned level)
{
    return at ? &at->next[level] : &list->heads[level];
}

/* Lets the link lead to a node; false: it no longer leads to `next`, and was left alone. */
static inline bool set_link(struct skip_node *_Atomic *link, struct skip_node *next,
                            struct skip_node *node)
{
    if (MUTANT(neighbour_overwritten)) return atomic_store(link, node), true;
    return atomic_compare_exchange_strong_explicit(link, &next, node, memory_order_release,
                                                   memory_order_relaxed);
}

/* A node's key and its link may lie in two lines of memory. NULL is allowed. */
static inline void bring_near(const struct skip_node *node, unsigned level)
{
    __builtin_prefetch(node);
    __builtin_prefetch((const void *)((uintptr_t)node + skip_node_size(level)));
}

/*
 * Goes on from *at (NULL: the head) to the last node of the lane below the key, and returns the
 * next one, or NULL. `known` is not below it.
 */
static inline struct skip_node *advance(const struct skiplist *list, unsigned level,
                                        const struct skip_key *key, const struct skip_node *known,
                                        struct skip_node **at)
{
    for (;;) {
        struct skip_node *const _Atomic *links = *at ? (*at)->next : list->heads;
        struct skip_node *next = atomic_load_explicit(&links[level], memory_order_acquire);

        /* It is next, or the one below it is: both come from memory at the same time. */
        if (level)
            bring_near(atomic_load_explicit(&links[level - 1], memory_order_relaxed), level - 1);
        bring_near(next, level);
        if (!next || next == known || compare(next, key) >= 0) return next;
        *at = next;
    }
}

/* The first node >= the key, or NULL; *out_before is the last one below it, or NULL. */
static struct skip_node *descend(const struct skiplist *list, const struct skip_key *key,
                                 struct skip_node **out_before)
{
    struct skip_node *next = NULL;

    *out_before = NULL;
    for (unsigned level = atomic_load_explicit(&list->levels, memory_order_acquire); level-- > 0;)
        next = advance(list, level, key, next, out_before);
    return next;
}

struct skip_node *sdb__skip_seek(const struct skiplist *list, uint32_t group, const void *key,
                                 size_t size)
{
    const struct skip_key wanted = skip_key(group, key, size);
    struct skip_node *before;

    return descend(list, &wanted, &before);
}

struct skip_node *sdb__skip_seek_before(const struct skiplist *list, uint32_t group,
                                        const void *key, size_t size)
{
    const struct skip_key wanted = skip_key(group, key, size);
    struct skip_node *before;

    (void)descend(list, &wanted, &before);
    return before;
}

struct skip_node *sdb__skip_find(const struct skiplist *list, uint32_t group, const void *key,
                                 size_t size)
{
    const struct skip_key wanted = skip_key(group, key, size);
    struct skip_node *at = NULL, *next = NULL;

    for (unsigned level = atomic_load_explicit(&list->levels, memory_order_acquire); level-- > 0;) {
        next = advance(list, level, &wanted, next, &at);
        if (next && compare(next, &wanted) == 0) return next;
    }
    return NULL;
}

struct skip_node *sdb__skip_find_path(const struct skiplist *list, uint32_t group, const void *key,
                                      size_t size, struct skip_path *out_path)
{
    const struct skip_key wanted = skip_key(group, key, size);
    struct skip_node *at = NULL, *next = NULL;

    *out_path = (struct skip_path){{NULL}};
    for (unsigned level = atomic_load_explicit(&list->levels, memory_order_acquire); level-- > 0;) {
        next = advance(list, level, &wanted, next, &at);
        out_path->before[level] = at;
    }
    return next && compare(next, &wanted) == 0 ? next : NULL;
}

struct skip_node *sdb__skip_insert(struct skiplist *list, struct skip_node *node)
{
    struct skip_path path;
    struct skip_node *there = sdb__skip_find_path(list, node->group, node->key, node->key_size,
                                                  &path);

    return there ? there : sdb__skip_insert_at(list, node, &path);
}

struct skip_node *sdb__skip_insert_at(struct skiplist *list, struct skip_node *node,
                                      struct skip_path *path)
{
    const struct skip_key key = {node->head, node->key, node->key_size, node->group};
    unsigned levels = atomic_load_explicit(&list->levels, memory_order_relaxed);

    for (unsigned level = 0; level < node->levels; level++) {
        struct skip_node *next;

        do {
            /* Others come in between. */
            next = advance(list, level, &key, NULL, &path->before[level]);
            if (level == 0 && next && compare(next, &key) == 0) return next;
            atomic_store_explicit(&node->next[level], next, memory_order_relaxed);
        } while (!set_link(link_of(list, path->before[level], level), next, node));
    }
    while (levels < node->levels &&
           !atomic_compare_exchange_weak(&list->levels, &levels, node->levels));
    atomic_fetch_add_explicit(&list->count, 1, memory_order_relaxed);
    return node;
}

void sdb__skip_remove(struct skiplist *list, struct skip_node *node)
{
    unsigned levels = atomic_load_explicit(&list->levels, memory_order_relaxed);
    struct skip_path path;

    (void)sdb__skip_find_path(list, node->group, node->key, node->key_size, &path);
    for (unsigned level = node->levels; level-- > 0;) {
        struct skip_node *_Atomic *link = link_of(list, path.before[level], level);

        assert(atomic_load_explicit(link, memory_order_relaxed) == node);
        atomic_store_explicit(link, atomic_load_explicit(&node->next[level], memory_order_relaxed),
                              memory_order_release);
    }
    while (levels && !atomic_load_explicit(&list->heads[levels - 1], memory_order_relaxed))
        levels--;
    atomic_store_explicit(&list->levels, levels, memory_order_relaxed);
    atomic_fetch_sub_explicit(&list->count, 1, memory_order_relaxed);
}
