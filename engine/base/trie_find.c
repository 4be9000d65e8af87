/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trie_find.c: searches in a trie.
 *
 * Idea: an exact search passes over what it cannot compare in the node, and compares the whole key
 *   at the end. One for the next key notes on its way down what comes behind it, and takes the last
 *   of these when the way ends. One for keys that come near has a row of distances for each letter,
 *   and turns back where all are too large.
 * Invariants: I1 nothing here recurses deeper than a key that is looked for is long.
 * Source: Leis et al. 2013; rows of distances over a trie as in Wagner & Fischer 1974.
 * Not here: changes (trie.c).
 */
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/base/trie.h"

/* ---- nodes -------------------------------------------------------------------------------- */

/* sdb__trie_next_child for the kinds with bytes in order. */
static trie_ref next_of_few(const uint8_t *bytes, const trie_ref *children, unsigned count,
                            unsigned from, unsigned *out_byte)
{
    unsigned i = trie_place(bytes, count, from);

    if (i == count) return 0;
    *out_byte = bytes[i];
    return children[i];
}

trie_ref sdb__trie_next_child(const struct trie_node *n, unsigned from, unsigned *out_byte)
{
    const struct trie_node256 *all = (const struct trie_node256 *)n;
    const struct trie_node48 *many = (const struct trie_node48 *)n;
    const struct trie_node16 *some = (const struct trie_node16 *)n;
    const struct trie_node4 *few = (const struct trie_node4 *)n;

    if (n->kind == TRIE_4)
        return next_of_few(few->bytes, few->children, n->count, from, out_byte);
    if (n->kind == TRIE_16)
        return next_of_few(some->bytes, some->children, n->count, from, out_byte);
    for (; from < 256; from++) {
        trie_ref child = n->kind == TRIE_256 ? all->children[from]
                         : many->places[from] ? many->children[many->places[from] - 1] : 0;

        if (!child) continue;
        *out_byte = from;
        return child;
    }
    return 0;
}

struct trie_leaf *sdb__trie_first(trie_ref ref)
{
    unsigned byte;

    while (!trie_leaf(ref)) {
        if (trie_node(ref)->end) return trie_node(ref)->end;
        ref = sdb__trie_next_child(trie_node(ref), 0, &byte);
    }
    return trie_leaf(ref);
}

size_t sdb__trie_match(const struct trie_node *n, sdb_slice key, size_t depth)
{
    size_t most = key.size - depth < n->prefix_size ? key.size - depth : n->prefix_size, same = 0;
    const uint8_t *bytes = (const uint8_t *)key.data + depth, *rest;

    while (same < most && same < TRIE_PREFIX && bytes[same] == n->prefix[same]) same++;
    if (same < TRIE_PREFIX || same == most) return same;
    rest = sdb__trie_first((trie_ref)n)->key + depth;
    while (same < most && bytes[same] == rest[same]) same++;
    return same;
}

/* ---- one key ------------------------------------------------------------------------------ */

void *sdb_trie_get(const sdb_trie *t, sdb_slice key)
{
    const uint8_t *bytes = key.data;
    trie_ref at = t->root;
    size_t depth = 0;

    while (at) {
        const struct trie_leaf *leaf = trie_leaf(at);
        trie_ref *child;

        if (!leaf) {
            trie_ask(trie_node(at));
            depth += trie_node(at)->prefix_size;
            if (depth > key.size) return NULL;
            if (depth == key.size) leaf = trie_node(at)->end;
            if (depth == key.size && !leaf) return NULL;
        }
        if (leaf) return trie_leaf_is(leaf, key) ? leaf->value : NULL;
        child = trie_child(trie_node(at), bytes[depth++]);
        at = child ? *child : 0;
    }
    return NULL;
}

void *sdb_trie_longest(const sdb_trie *t, sdb_slice text, size_t *out_size)
{
    const uint8_t *bytes = text.data;
    const struct trie_leaf *best = NULL;
    trie_ref at = t->root;

    for (size_t depth = 0; at; depth++) {
        const struct trie_leaf *leaf = trie_leaf(at);
        struct trie_node *node = trie_node(at);
        trie_ref *child;

        if (leaf) {
            if (leaf->size <= text.size && memcmp(leaf->key + depth, bytes + depth,
                                                  leaf->size - depth) == 0)
                best = leaf;
            break;
        }
        if (sdb__trie_match(node, text, depth) < node->prefix_size) break;
        depth += node->prefix_size;
        if (node->end) best = node->end;
        child = depth < text.size ? trie_child(node, bytes[depth]) : NULL;
        at = child ? *child : 0;
    }
    if (best && out_size) *out_size = best->size;
    return best ? best->value : NULL;
}

/* ---- the next key ------------------------------------------------------------------------- */

static int compare(const struct trie_leaf *leaf, sdb_slice key)
{
    size_t common = leaf->size < key.size ? leaf->size : key.size;
    int order = common ? memcmp(leaf->key, key.data, common) : 0;

    return order ? order : (leaf->size > key.size) - (leaf->size < key.size);
}

static struct trie_leaf *seek(const sdb_trie *t, sdb_slice key, bool behind)
{
    const uint8_t *bytes = key.data;
    trie_ref at = t->root, later = 0; /* what comes behind the way so far, nearest */

    for (size_t depth = 0; at; depth++) {
        struct trie_leaf *leaf = trie_leaf(at);
        struct trie_node *node = trie_node(at);
        size_t same;
        unsigned byte;
        trie_ref next;

        if (leaf) {
            int order = compare(leaf, key);

            if (order > 0 || (order == 0 && !behind)) return leaf;
            break;
        }
        same = sdb__trie_match(node, key, depth);
        if (same < node->prefix_size) { /* all below come before the key, or behind it */
            if (depth + same == key.size ||
                sdb__trie_first(at)->key[depth + same] > bytes[depth + same])
                return sdb__trie_first(at);
            break;
        }
        depth += same;
        if (depth == key.size) {
            if (node->end && !behind) return node->end;
            next = sdb__trie_next_child(node, 0, &byte);
            if (next) return sdb__trie_first(next);
            break;
        }
        next = sdb__trie_next_child(node, bytes[depth] + 1u, &byte);
        if (next) later = next;
        next = sdb__trie_next_child(node, bytes[depth], &byte);
        at = next && byte == bytes[depth] ? next : 0;
    }
    return later ? sdb__trie_first(later) : NULL;
}

int sdb_trie_seek(const sdb_trie *t, sdb_slice key, int behind, sdb_slice *out_key,
                  void **out_value)
{
    const struct trie_leaf *leaf = seek(t, key, behind != 0);

    if (!leaf) return 0;
    if (out_key) *out_key = (sdb_slice){leaf->key, leaf->size};
    if (out_value) *out_value = leaf->value;
    return 1;
}

/* ---- keys that come near ------------------------------------------------------------------ */

struct near {
    sdb_slice key;
    unsigned distance;
    sdb_trie_fn fn;
    void *context;
    uint16_t *rows; /* one of key.size + 1 distances for each letter of the way */
};

static uint16_t *row_of(const struct near *n, size_t depth)
{
    return n->rows + depth * (n->key.size + 1);
}

/*
 * Makes the row behind another letter: how far what was read is from each beginning of the key.
 * False: from all of them too far.
 */
static bool read_letter(const struct near *n, size_t depth, uint8_t letter)
{
    const uint16_t *above = row_of(n, depth);
    const uint8_t *bytes = n->key.data;
    uint16_t *row = row_of(n, depth + 1);
    bool is_near = false;

    row[0] = (uint16_t)(depth + 1);
    is_near = row[0] <= n->distance;
    for (size_t i = 0; i < n->key.size; i++) {
        uint16_t least = (uint16_t)(above[i] + (bytes[i] != letter));

        if (above[i + 1] + 1 < least) least = (uint16_t)(above[i + 1] + 1);
        if (row[i] + 1 < least) least = (uint16_t)(row[i] + 1);
        row[i + 1] = least;
        is_near = is_near || least <= n->distance;
    }
    return is_near;
}

/* Tells of a leaf whose rows have been made up to `depth`. Not 0: that is enough. */
static int tell(const struct near *n, const struct trie_leaf *leaf, size_t depth)
{
    unsigned distance;

    for (; depth < leaf->size; depth++)
        if (!read_letter(n, depth, leaf->key[depth])) return 0;
    distance = row_of(n, depth)[n->key.size];
    if (distance > n->distance) return 0;
    return n->fn(n->context, (sdb_slice){leaf->key, leaf->size}, leaf->value, distance);
}

/* As deep as rows are near: at most key.size + distance letters. */
static int walk(const struct near *n, trie_ref at, size_t depth)
{
    struct trie_node *node = trie_node(at);
    const uint8_t *key;
    unsigned byte;
    size_t end;

    if (trie_leaf(at)) return tell(n, trie_leaf(at), depth);
    key = sdb__trie_first(at)->key;
    for (end = depth + node->prefix_size; depth < end; depth++)
        if (!read_letter(n, depth, key[depth])) return 0;
    if (node->end) {
        int enough = tell(n, node->end, depth);

        if (enough) return enough;
    }
    for (trie_ref child = sdb__trie_next_child(node, 0, &byte); child;
         child = sdb__trie_next_child(node, byte + 1, &byte)) {
        int enough = read_letter(n, depth, (uint8_t)byte) ? walk(n, child, depth + 1) : 0;

        if (enough) return enough;
    }
    return 0;
}

sdb_status sdb_trie_near(const sdb_trie *t, sdb_slice key, unsigned distance, sdb_trie_fn fn,
                         void *context)
{
    struct near n = {key, distance, fn, context, NULL};

    if (!t || !fn) return FAIL(SDB_INVALID, "sdb_trie_near: an argument is NULL");
    if (key.size > SDB_TRIE_NEAR_MOST || distance > SDB_TRIE_NEAR_MOST)
        return FAIL(SDB_LIMIT,
                    "sdb_trie_near: the key size and the edit distance must each be at most %d",
                    SDB_TRIE_NEAR_MOST);
    if (!t->root) return SDB_OK;
    n.rows = sdb__mem_alloc(t->allocator, (key.size + distance + 2) * (key.size + 1) *
                                              sizeof *n.rows);
    if (!n.rows) return SDB_NOMEM;
    for (size_t i = 0; i <= key.size; i++) n.rows[i] = (uint16_t)i;
    (void)walk(&n, t->root, 0);
    sdb__mem_free(t->allocator, n.rows);
    return SDB_OK;
}
