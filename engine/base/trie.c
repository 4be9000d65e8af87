/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trie.c: changing a trie.
 *
 * Idea: an inner node stands where keys part, and has room for 4, 16, 48 or 256 ways. What keys
 *   have in common before they part is the node's prefix; what a key has to itself stands in its
 *   leaf.
 *
 *     "bar" "bat" "batch" "zoo"        ┌ b: (prefix "a") ┬ r: leaf "bar"
 *                                  root┤                 └ t: ends "bat" ─ c: leaf "batch"
 *                                      └ z: leaf "zoo"
 *
 * Invariants: I1 a node has at least two of: a child, another one, a key that ends in it. I2 of a
 *   prefix longer than TRIE_PREFIX the rest is read in a key below. I3 a change that finds no
 *   memory changes nothing; a node that could be smaller then stays as large as it is.
 * Costs: a cache miss for each time that keys part; some 40 to 60 bytes a key beside its own.
 * Source: Leis et al., The Adaptive Radix Tree, ICDE 2013; keys that begin with others have a place
 *   of their own here, so none needs an end mark. Not here: searches (trie_find.c), locks.
 */
#include "engine/base/trie.h"

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

static const uint16_t rooms[] = {4, 16, 48, 256};
static const size_t sizes[] = {sizeof(struct trie_node4), sizeof(struct trie_node16),
                               sizeof(struct trie_node48), sizeof(struct trie_node256)};
/* With so many children the next smaller kind will do, and has room for some more. */
static const uint16_t shrinks[] = {0, 3, 12, 37};

/* ---- children ----------------------------------------------------------------------------- */

/* Bytes and children of the two small kinds. */
static uint8_t *bytes_of(struct trie_node *n, trie_ref **out_children)
{
    if (n->kind == TRIE_4) {
        *out_children = ((struct trie_node4 *)n)->children;
        return ((struct trie_node4 *)n)->bytes;
    }
    *out_children = ((struct trie_node16 *)n)->children;
    return ((struct trie_node16 *)n)->bytes;
}

/* Adds a child to a node that has room and none for the byte. */
static void add_child(struct trie_node *n, uint8_t byte, trie_ref child)
{
    if (n->kind == TRIE_256) {
        ((struct trie_node256 *)n)->children[byte] = child;
    } else if (n->kind == TRIE_48) {
        struct trie_node48 *large = (struct trie_node48 *)n;
        unsigned place = 0;

        while (large->children[place]) place++;
        large->children[place] = child;
        large->places[byte] = (uint8_t)(place + 1);
    } else {
        trie_ref *children;
        uint8_t *bytes = bytes_of(n, &children);
        unsigned place = trie_place(bytes, n->count, byte);

        memmove(bytes + place + 1, bytes + place, n->count - place);
        memmove(children + place + 1, children + place, (n->count - place) * sizeof *children);
        bytes[place] = byte;
        children[place] = child;
    }
    n->count++;
}

static void remove_child(struct trie_node *n, uint8_t byte)
{
    n->count--;
    if (n->kind == TRIE_256) {
        ((struct trie_node256 *)n)->children[byte] = 0;
    } else if (n->kind == TRIE_48) {
        struct trie_node48 *large = (struct trie_node48 *)n;

        large->children[large->places[byte] - 1] = 0;
        large->places[byte] = 0;
    } else {
        trie_ref *children;
        uint8_t *bytes = bytes_of(n, &children);
        unsigned place = 0;

        while (bytes[place] != byte) place++;
        memmove(bytes + place, bytes + place + 1, n->count - place);
        memmove(children + place, children + place + 1, (n->count - place) * sizeof *children);
    }
}

/* Has a node of another kind in the place of this one. False: there is no memory. */
static bool change_kind(sdb_trie *t, trie_ref *at, enum trie_kind kind)
{
    const struct trie_node *old = trie_node(*at);
    struct trie_node *node = sdb__mem_zalloc(t->allocator, 1, sizes[kind]);
    unsigned byte;

    if (!node) return false;
    *node = *old;
    node->kind = kind;
    node->count = 0;
    for (trie_ref child = sdb__trie_next_child(old, 0, &byte); child;
         child = sdb__trie_next_child(old, byte + 1, &byte))
        add_child(node, (uint8_t)byte, child);
    sdb__mem_free(t->allocator, trie_node(*at));
    *at = (trie_ref)node;
    return true;
}

/* ---- putting ------------------------------------------------------------------------------ */

static struct trie_leaf *new_leaf(const sdb_trie *t, sdb_slice key, void *value)
{
    struct trie_leaf *leaf = sdb__mem_alloc(t->allocator, sizeof *leaf + key.size);

    if (!leaf) return NULL;
    leaf->value = value;
    leaf->size = key.size;
    if (key.size) memcpy(leaf->key, key.data, key.size);
    return leaf;
}

static void set_prefix(struct trie_node *n, const uint8_t *bytes, size_t size)
{
    n->prefix_size = (uint32_t)size;
    if (size) memcpy(n->prefix, bytes, size < TRIE_PREFIX ? size : TRIE_PREFIX);
}

/* Puts a leaf into a node with room, which stands at `depth` behind its prefix. */
static void hang_leaf(struct trie_node *n, struct trie_leaf *leaf, size_t depth)
{
    if (leaf->size == depth)
        n->end = leaf;
    else
        add_child(n, leaf->key[depth], (trie_ref)leaf | 1);
}

/* Parts what is at *at, of which the key has `same` bytes from `depth` on, from a new leaf. */
static bool part(sdb_trie *t, trie_ref *at, struct trie_leaf *leaf, size_t depth, size_t same)
{
    struct trie_node *node = sdb__mem_zalloc(t->allocator, 1, sizes[TRIE_4]);
    struct trie_leaf *old = trie_leaf(*at);

    if (!node) return false;
    set_prefix(node, leaf->key + depth, same);
    if (old) {
        hang_leaf(node, old, depth + same);
    } else {
        struct trie_node *below = trie_node(*at);
        const uint8_t *key = sdb__trie_first(*at)->key + depth + same;

        set_prefix(below, key + 1, below->prefix_size - same - 1);
        add_child(node, *key, *at);
    }
    hang_leaf(node, leaf, depth + same);
    *at = (trie_ref)node;
    return true;
}

/*
 * Finds where a key belongs: *at is a leaf of it, or what it has to be parted from (*out_same says
 * how many bytes behind *depth they share), or a node that it ends in or is a child of.
 */
static trie_ref *find_place(sdb_trie *t, sdb_slice key, size_t *depth, size_t *out_same)
{
    const uint8_t *bytes = key.data;
    trie_ref *at = &t->root;

    for (*depth = 0;; ++*depth) {
        struct trie_leaf *leaf = trie_leaf(*at);
        trie_ref *child;

        *out_same = 0;
        if (!*at) return at;
        if (leaf) {
            while (*depth + *out_same < key.size && *depth + *out_same < leaf->size &&
                   bytes[*depth + *out_same] == leaf->key[*depth + *out_same])
                ++*out_same;
            return at;
        }
        trie_ask(trie_node(*at));
        *out_same = sdb__trie_match(trie_node(*at), key, *depth);
        if (*out_same < trie_node(*at)->prefix_size) return at;
        *depth += *out_same;
        child = *depth < key.size ? trie_child(trie_node(*at), bytes[*depth]) : NULL;
        if (!child) return at;
        at = child;
    }
}

/* Puts a new leaf where find_place said. */
static bool put_leaf(sdb_trie *t, trie_ref *at, struct trie_leaf *leaf, size_t depth, size_t same)
{
    struct trie_node *node = trie_node(*at);

    if (!*at) {
        *at = (trie_ref)leaf | 1;
        return true;
    }
    if (trie_leaf(*at) || same < node->prefix_size) return part(t, at, leaf, depth, same);
    if (leaf->size > depth && node->count == rooms[node->kind] &&
        !change_kind(t, at, node->kind + 1))
        return false;
    hang_leaf(trie_node(*at), leaf, depth);
    return true;
}

/* The leaf of the key that find_place has looked for; NULL: it is not there. */
static struct trie_leaf *leaf_at(trie_ref ref, sdb_slice key, size_t depth, size_t same)
{
    struct trie_leaf *leaf = trie_leaf(ref);

    if (!leaf && ref && same == trie_node(ref)->prefix_size && depth == key.size)
        leaf = trie_node(ref)->end;
    return leaf && trie_leaf_is(leaf, key) ? leaf : NULL;
}

sdb_status sdb_trie_put(sdb_trie *t, sdb_slice key, void *value, void **out_old)
{
    struct trie_leaf *leaf;
    size_t depth, same;
    trie_ref *at;

    if (!t || !value) return FAIL(SDB_INVALID, "sdb_trie_put: the trie or the value is NULL");
    if (key.size > UINT32_MAX) return FAIL(SDB_LIMIT, "a trie key must be smaller than 4 GiB");
    at = find_place(t, key, &depth, &same);
    leaf = leaf_at(*at, key, depth, same);
    if (out_old) *out_old = leaf ? leaf->value : NULL;
    if (leaf) {
        leaf->value = value;
        return SDB_OK;
    }
    leaf = new_leaf(t, key, value);
    if (!leaf || !put_leaf(t, at, leaf, depth, same)) {
        sdb__mem_free(t->allocator, leaf);
        return SDB_NOMEM;
    }
    t->count++;
    return SDB_OK;
}

/* ---- removing ----------------------------------------------------------------------------- */

/* A node that has lost something: may it go, or be smaller? Its prefix begins at `depth`. */
static void settle(sdb_trie *t, trie_ref *at, size_t depth)
{
    struct trie_node *node = trie_node(*at);
    unsigned byte;
    trie_ref only;

    if (node->count + (node->end != NULL) > 1) {
        if (node->count <= shrinks[node->kind]) (void)change_kind(t, at, node->kind - 1);
        return;
    }
    only = node->end ? (trie_ref)node->end | 1 : sdb__trie_next_child(node, 0, &byte);
    if (!trie_leaf(only)) {
        size_t size = node->prefix_size + 1 + trie_node(only)->prefix_size;

        set_prefix(trie_node(only), sdb__trie_first(only)->key + depth, size);
    }
    *at = only;
    sdb__mem_free(t->allocator, node);
}

void *sdb_trie_del(sdb_trie *t, sdb_slice key)
{
    const uint8_t *bytes = key.data;
    trie_ref *at = &t->root, *above = NULL;
    size_t depth = 0, begins = 0; /* of the node above: where its prefix does */
    struct trie_leaf *leaf = NULL;
    void *value;

    while (*at && !(leaf = trie_leaf(*at))) {
        struct trie_node *node = trie_node(*at);

        above = at;
        begins = depth;
        depth += node->prefix_size;
        if (depth > key.size) return NULL;
        if (depth == key.size) {
            leaf = node->end;
            break;
        }
        at = trie_child(node, bytes[depth++]);
        if (!at) return NULL;
    }
    if (!*at || !leaf || !trie_leaf_is(leaf, key)) return NULL;
    if (!above)
        t->root = 0;
    else if (trie_node(*above)->end == leaf)
        trie_node(*above)->end = NULL;
    else
        remove_child(trie_node(*above), bytes[depth - 1]);
    if (above) settle(t, above, begins);
    value = leaf->value;
    sdb__mem_free(t->allocator, leaf);
    t->count--;
    return value;
}

/* ---- copies ------------------------------------------------------------------------------- */

/* Has a copy in the place of a node or a leaf. */
static bool copy(sdb_trie *t, trie_ref *at)
{
    struct trie_leaf *leaf = trie_leaf(*at);
    void *old = leaf ? (void *)leaf : (void *)trie_node(*at), *made;
    size_t size = leaf ? sizeof *leaf + leaf->size : sizes[trie_node(*at)->kind];

    made = sdb__mem_alloc(t->allocator, size);
    if (!made) return false;
    *at = (trie_ref)memcpy(made, old, size) | (*at & 1);
    sdb__mem_free(t->allocator, old);
    return true;
}

/* What a change in a node may touch beside it: its own key, and who would take its place. */
static bool copy_beside(sdb_trie *t, struct trie_node *node)
{
    trie_ref end = (trie_ref)node->end | 1, child;

    if (node->end && !copy(t, &end)) return false;
    node->end = trie_leaf(end);
    if (node->count > 2 || MUTANT(heir_of_a_node_not_copied)) return true;
    for (unsigned byte = 0; (child = sdb__trie_next_child(node, byte, &byte)) != 0; byte++)
        if (!trie_leaf(child) && !copy(t, trie_child(node, (uint8_t)byte))) return false;
    return true;
}

bool sdb__trie_copy_way(sdb_trie *t, sdb_slice key)
{
    const uint8_t *bytes = key.data;
    struct trie_node *last = NULL;
    size_t depth = 0;

    for (trie_ref *at = &t->root; at && *at;) {
        if (!copy(t, at)) return false;
        if (trie_leaf(*at)) break;
        last = trie_node(*at);
        depth += last->prefix_size;
        at = depth < key.size ? trie_child(last, bytes[depth++]) : NULL;
    }
    return !last || copy_beside(t, last);
}

/* ---- all of it ---------------------------------------------------------------------------- */

sdb_status sdb_trie_new(const sdb_allocator *allocator, sdb_trie **out_trie)
{
    sdb_trie *t;

    if (!out_trie) return FAIL(SDB_INVALID, "sdb_trie_new: out_trie is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    t = sdb__mem_zalloc(allocator, 1, sizeof *t);
    if (!t) return SDB_NOMEM;
    t->allocator = allocator;
    *out_trie = t;
    return SDB_OK;
}

/*
 * Without recursion, for a trie may be as deep as its longest key: the way back up stands in `end`.
 */
void sdb_trie_free(sdb_trie *t)
{
    struct trie_node *above = NULL, *node;
    trie_ref at;

    if (!t) return;
    for (at = t->root; at || above;) {
        unsigned byte;

        if (trie_leaf(at)) {
            sdb__mem_free(t->allocator, trie_leaf(at));
        } else if (at) {
            node = trie_node(at);
            sdb__mem_free(t->allocator, node->end);
            node->end = (struct trie_leaf *)(void *)above;
            above = node;
        }
        at = above ? sdb__trie_next_child(above, 0, &byte) : 0;
        if (at) {
            remove_child(above, (uint8_t)byte);
        } else if (above) {
            node = above;
            above = (struct trie_node *)(void *)node->end;
            sdb__mem_free(t->allocator, node);
        }
    }
    sdb__mem_free(t->allocator, t);
}

uint64_t sdb_trie_count(const sdb_trie *t)
{
    return t->count;
}
