/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_optimistic.c: from a key to its leaf without latching what lies above it.
 *
 * Idea: optimistic lock coupling: a parent is asked whether it still holds after the child has been
 * looked up, so the child was then what the parent says. Nothing is waited for and nothing written;
 * when something changed meanwhile, the descent begins again, and after TRIES of them is made with
 * latches (btree_find.c), as it is when anything looks wrong: only what is read under latches is
 * worth an error.
 * Invariants: I1 levels go down by one with each step, so that even bytes without sense end a
 *   descent. I2 nothing is told to a visitor that did not hold.
 * Costs: two loads a level beside the search. Not here: keys in layers, which are rare and long:
 *   they are sought under latches from the first page on.
 * Source: Leis et al., IEEE Data Eng. Bull. 2019, section 3.
 */
#include <stdalign.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "index/btree/btree_inner.h"

enum { TRIES = 16, INLINE_MOST = 0x3fff, COPIED_MOST = 4096, NO_GUESS = UINT16_MAX };
enum { STEP_MOST = 8 }; /* between keys that are taken for neighbours */
enum { GLANCED_MOST = 16384 }; /* bytes of a page that is read to the stack */

/* What becomes of a page that is neither cached nor mapped. Without either it is brought in. */
struct absent {
    uint64_t *missing; /* it is named here, and the descent ends */
    uint8_t *room;     /* a leaf may be read there, past the cache (sdb__optimistic_glance) */
};

static bool look_at_absent(const struct btree *tree, uint64_t id, const struct optimistic *parent,
                           struct absent absent, struct optimistic *out)
{
    const bool is_leaf = parent && node_level(seen_node(tree, parent)) == 1;

    if (parent && !sdb__optimistic_holds(tree->pager, parent)) return false;
    if (is_leaf && (absent.missing ? mapped_look_verified(tree->pager, id, out)
                                   : mapped_look(tree->pager, id, out))) {
        resident_ask(resident_of(tree->pager), out->data);
        return true;
    }
    if (absent.missing) {
        *absent.missing = id;
        return false;
    }
    if (absent.room && is_leaf && sdb__optimistic_glance(tree->pager, id, absent.room, out))
        return true;
    return sdb__optimistic_fetch(tree->pager, id) == SDB_OK &&
           sdb__optimistic_begin(tree->pager, id, out);
}

/* Looks at a page; at one that is not in memory only if `parent`, which leads to it, holds. */
static inline __attribute__((always_inline)) bool
look_at(const struct btree *tree, uint64_t id, const struct optimistic *parent,
        struct absent absent, struct optimistic *out)
{
    return sdb__optimistic_begin(tree->pager, id, out) ||
           look_at_absent(tree, id, parent, absent, out);
}

/* Goes down to the page for `key` at level `stop`, or to the root if that is lower. */
static INLINE bool descend_inline(const struct btree *tree, uint64_t root, struct bytes key,
                                  bool before, unsigned stop, struct absent absent,
                                  struct optimistic *out)
{
    struct optimistic at, child;
    struct node n;
    unsigned level, top;

    if (!look_at(tree, root, NULL, absent, &at)) return false;
    n = seen_node(tree, &at);
    level = top = node_level(n);
    for (; level > stop; level--) {
        uint64_t id = node_child(n, sdb__node_route(n, key, before));

        if (!look_at(tree, id, &at, absent, &child) || !sdb__optimistic_holds(tree->pager, &at))
            return false;
        at = child;
        n = seen_node(tree, &at);
        if (node_level(n) != level - 1 || node_tree(n) != tree->id) return false;
    }
    /* Looking ahead for missing pages is not an access, and would inflate the hit rate. */
    if (!absent.missing) sdb__optimistic_count(tree->pager, top - level + 1);
    *out = at;
    return true;
}

static bool descend(const struct btree *tree, uint64_t root, struct bytes key, bool before,
                    unsigned stop, struct absent absent, struct optimistic *out)
{
    return descend_inline(tree, root, key, before, stop, absent, out);
}

enum btree_copy sdb__btree_copy(const struct btree *tree, struct bytes key, struct buffer *to,
                                struct btree_expected *out_place)
{
    struct optimistic *leaf = &out_place->leaf;
    enum node_kind kind;
    bool found;

    if (tree->plain || key.size > btree_key_most(sdb__pager_page_size(tree->pager)) ||
        !descend_inline(tree, tree->root, key, false, 0, (struct absent){0}, leaf)) {
        leaf->id = PAGE_NONE;
        return BTREE_NOT_COPIED;
    }
    const struct node n = seen_node(tree, leaf);
    const unsigned slot = sdb__node_search(n, key, &found);

    out_place->slot = found ? slot : NO_GUESS;
    if (!found)
        return sdb__btree_holds(n, key, false) && sdb__optimistic_holds(tree->pager, leaf)
                   ? BTREE_ABSENT : BTREE_NOT_COPIED;
    const struct bytes payload = node_payload(n, slot, &kind);

    if (kind != NODE_INLINE || !payload.size || payload.size > to->capacity)
        return BTREE_NOT_COPIED;
    memcpy(to->data, payload.data, payload.size);
    to->size = payload.size;
    return sdb__optimistic_holds(tree->pager, leaf) ? BTREE_COPIED : BTREE_NOT_COPIED;
}

bool sdb__btree_see_leaf(const struct btree *tree, struct bytes key, bool before, uint8_t *room,
                         struct optimistic *out_leaf)
{
    for (unsigned i = 0; i < TRIES; i++) {
        if (!descend(tree, tree->root, key, before, 0, (struct absent){.room = room}, out_leaf))
            continue;
        if (sdb__btree_holds(seen_node(tree, out_leaf), key, before)) return true;
    }
    return false;
}

bool sdb__btree_see_inner(const struct btree *tree, struct bytes key, bool before,
                          uint64_t *missing, struct optimistic *out_node)
{
    struct node n;

    *missing = PAGE_NONE;
    if (!descend(tree, tree->root, key, before, 1, (struct absent){.missing = missing}, out_node))
        return false;
    n = seen_node(tree, out_node);
    return node_level(n) == 1 && sdb__btree_holds(n, key, before);
}

/* Latches the leaf exclusively, if what was seen above it still holds then. */
static bool latch_below(const struct btree *tree, const struct optimistic *parent,
                        struct bytes key, bool before, struct page *out_leaf)
{
    struct node n = seen_node(tree, parent);
    bool is_root = node_level(n) == 0;
    uint64_t id = is_root ? parent->id : node_child(n, sdb__node_route(n, key, before));

    if (!sdb__optimistic_holds(tree->pager, parent)) return false;
    if (sdb__pager_latch_exclusive(tree->pager, id, out_leaf) != SDB_OK) return false;
    n = node_of(tree, out_leaf);
    if ((is_root || sdb__optimistic_holds(tree->pager, parent)) && node_level(n) == 0 &&
        node_tree(n) == tree->id && sdb__btree_holds(n, key, before))
        return true;
    unlatch(tree, out_leaf, true);
    return false;
}

bool sdb__btree_latch_leaf(const struct btree *tree, uint64_t root, struct bytes key, bool before,
                           struct page *out_leaf)
{
    struct optimistic at;

    for (unsigned i = 0; i < TRIES; i++)
        if (descend(tree, root, key, before, 1, (struct absent){0}, &at) &&
            latch_below(tree, &at, key, before, out_leaf))
            return true;
    return false;
}

/* Only pages over 16 KiB have such a payload. Not inlined, to keep its copy off other stacks. */
static __attribute__((noinline)) bool visit_long(const struct btree *tree,
                                                 const struct optimistic *leaf, enum node_kind kind,
                                                 struct bytes payload, btree_visit_fn visit,
                                                 void *context, sdb_status *out_status)
{
    uint8_t copy[INLINE_MOST];
    struct btree_value value;

    memcpy(copy, payload.data, payload.size);
    if (!sdb__optimistic_holds(tree->pager, leaf)) return false;
    value = cell_value(kind, (struct bytes){copy, payload.size});
    *out_status = visit(context, &value);
    return sdb__optimistic_holds(tree->pager, leaf);
}

/*
 * Visits what a key has in a leaf; `slot`: where it may be, or NO_GUESS. False: the leaf is not the
 * key's, or changed meanwhile.
 */
static inline bool try_leaf(const struct btree *tree, const struct optimistic *leaf, unsigned slot,
                            struct bytes key, btree_visit_fn visit, void *context,
                            sdb_status *out_status)
{
    uint8_t copy[COPIED_MOST];
    struct bytes payload = {copy, 0};
    struct btree_value value;
    enum node_kind kind = NODE_INLINE;
    struct node n = seen_node(tree, leaf);
    bool found = node_has_at(n, slot, key) || (slot != NO_GUESS && MUTANT(guessed_slot_trusted));

    if (!found) slot = sdb__node_search(n, key, &found);
    /* A key that is here belongs here. */
    if (!found && !sdb__btree_holds(n, key, false)) return false;
    if (found) {
        payload = node_payload(n, slot, &kind);
        if (payload.size > sizeof copy)
            return visit_long(tree, leaf, kind, payload, visit, context, out_status);
        memcpy(copy, payload.data, payload.size);
        payload.data = copy;
    }
    if (!sdb__optimistic_holds(tree->pager, leaf)) return false;
    value = cell_value(kind, payload);
    *out_status = visit(context, found ? &value : NULL);
    return sdb__optimistic_holds(tree->pager, leaf);
}

/* One try at a get. False: something changed meanwhile. */
static bool try_get(const struct btree *tree, struct bytes key, btree_visit_fn visit,
                    void *context, struct absent absent, sdb_status *out_status)
{
    struct optimistic leaf;

    return descend(tree, tree->root, key, false, 0, absent, &leaf) &&
           try_leaf(tree, &leaf, NO_GUESS, key, visit, context, out_status);
}

/* The same with room for a leaf. Nobody is going to change one of a plain tree that he has read. */
static __attribute__((noinline)) bool try_glance(const struct btree *tree, struct bytes key,
                                                 btree_visit_fn visit, void *context,
                                                 sdb_status *out_status)
{
    alignas(64) uint8_t room[GLANCED_MOST / 2];

    return try_get(tree, key, visit, context, (struct absent){.room = room}, out_status);
}

static __attribute__((noinline)) bool try_long_glance(const struct btree *tree, struct bytes key,
                                                      btree_visit_fn visit, void *context,
                                                      sdb_status *out_status)
{
    alignas(64) uint8_t room[GLANCED_MOST];

    return try_get(tree, key, visit, context, (struct absent){.room = room}, out_status);
}

bool sdb__btree_see(const struct btree *tree, struct bytes key, btree_visit_fn visit,
                    void *context, sdb_status *out_status)
{
    const uint32_t page_size = sdb__pager_page_size(tree->pager);

    if (key.size > btree_key_most(page_size)) return false;
    if (tree->plain && page_size <= GLANCED_MOST &&
        (page_size < GLANCED_MOST ? try_glance : try_long_glance)(tree, key, visit, context,
                                                                  out_status))
        return true;
    for (unsigned i = 0; i < TRIES; i++)
        if (try_get(tree, key, visit, context, (struct absent){0}, out_status)) return true;
    return false;
}

enum btree_step sdb__btree_get_step(const struct btree *tree, struct bytes key,
                                    btree_visit_fn visit, void *context, uint64_t *out_missing,
                                    sdb_status *out_status)
{
    if (key.size > btree_key_most(sdb__pager_page_size(tree->pager))) return BTREE_HARD;
    *out_missing = PAGE_NONE;
    for (unsigned i = 0; i < TRIES; i++) {
        if (try_get(tree, key, visit, context, (struct absent){.missing = out_missing}, out_status))
            return BTREE_DONE;
        if (*out_missing != PAGE_NONE) return BTREE_MISSING;
    }
    return BTREE_HARD;
}

/* ---- several keys ------------------------------------------------------------------------- */

/* The id of the key's leaf, if *parent holds afterwards; or PAGE_NONE. */
static INLINE uint64_t leaf_below(const struct btree *tree, struct bytes key,
                                  struct optimistic *parent)
{
    uint64_t missing;
    struct node n;

    if (key.size > btree_key_most(sdb__pager_page_size(tree->pager))) return PAGE_NONE;
    if ((parent->id == PAGE_NONE || !sdb__btree_holds(seen_node(tree, parent), key, false)) &&
        !sdb__btree_see_inner(tree, key, false, &missing, parent)) {
        parent->id = PAGE_NONE;
        return PAGE_NONE;
    }
    n = seen_node(tree, parent);
    return node_child(n, sdb__node_route(n, key, false));
}

bool sdb__btree_see_below(const struct btree *tree, struct bytes key, struct optimistic *parent,
                          struct optimistic *out_leaf)
{
    return sdb__optimistic_begin(tree->pager, leaf_below(tree, key, parent), out_leaf) &&
           sdb__optimistic_holds(tree->pager, parent);
}

/* The same for a reader, which can also use a mapped leaf. */
static bool read_below(const struct btree *tree, struct bytes key, struct optimistic *parent,
                       struct optimistic *out_leaf)
{
    const uint64_t id = leaf_below(tree, key, parent);

    if (!sdb__optimistic_look(tree->pager, id, out_leaf) &&
        !mapped_look_verified(tree->pager, id, out_leaf))
        return false;
    resident_ask(resident_of(tree->pager), out_leaf->data);
    return sdb__optimistic_holds(tree->pager, parent);
}

/*
 * By how much a key's last byte is above that of the key before it, if all else is the same, and
 * that is little: as where an index leads to rows that were written together. Else 0.
 */
static unsigned step_to(const struct bytes *keys, unsigned i)
{
    size_t last = keys[i].size - 1;
    unsigned step;

    if (!i || !keys[i].size || keys[i - 1].size != keys[i].size) return 0;
    step = (unsigned)(keys[i].data[last] - keys[i - 1].data[last]);
    return step <= STEP_MOST && compare_bytes(keys[i].data, last, keys[i - 1].data, last) == 0
               ? step : 0;
}

/* Takes a key to lie so many slots behind the one before it, if that leaf has them. */
static bool follow(const struct btree *tree, struct btree_expected *place, unsigned step)
{
    const struct btree_expected *before = place - 1;

    if (before->leaf.id == PAGE_NONE ||
        before->slot + step >= node_count(seen_node(tree, &before->leaf)))
        return false;
    *place = (struct btree_expected){before->leaf, before->slot + step};
    node_ask(seen_node(tree, &place->leaf), place->slot);
    return true;
}

/* Where in the page that was seen a key will be. */
static void guess_slot(const struct btree *tree, struct bytes key, struct btree_expected *place)
{
    struct node n = seen_node(tree, &place->leaf);

    place->slot = sdb__node_guess(n, key);
    node_ask(n, place->slot);
    if (node_level(n) != 0 || node_tree(n) != tree->id) place->leaf.id = PAGE_NONE;
}

void sdb__btree_expect_keys(const struct btree *tree, const struct bytes *keys, unsigned count,
                            struct btree_expected *out_places)
{
    struct optimistic parent = {.id = PAGE_NONE};
    unsigned seen = 0;

    for (; seen < count; seen++) { /* the slot keeps the step meanwhile */
        out_places[seen].slot = step_to(keys, seen);
        if (!out_places[seen].slot &&
            !read_below(tree, keys[seen], &parent, &out_places[seen].leaf))
            break;
    }
    for (unsigned i = 0; i < seen; i++) {
        struct btree_expected *place = &out_places[i];

        if (place->slot && follow(tree, place, place->slot)) continue;
        if (!place->slot || read_below(tree, keys[i], &parent, &place->leaf))
            guess_slot(tree, keys[i], place);
        else
            place->leaf.id = PAGE_NONE;
    }
    for (unsigned i = seen; i < count; i++) out_places[i].leaf.id = PAGE_NONE;
    sdb__optimistic_count(tree->pager, seen);
}

sdb_status sdb__btree_get_expected(const struct btree *tree, const struct btree_expected *place,
                                   struct bytes key, btree_visit_fn visit, void *context)
{
    sdb_status status;

    if (place->leaf.id != PAGE_NONE &&
        try_leaf(tree, &place->leaf, place->slot, key, visit, context, &status))
        return status;
    return sdb__btree_get(tree, key, visit, context);
}
