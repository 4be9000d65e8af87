/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_walk.c: visits the readable cells of a damaged tree.
 *
 * The children of a damaged inner page are the orphans of its tree that lie within its key range.
 * Only the gaps between them are lost. No page is visited twice, which bounds the work.
 */
#include "engine/base/status.h"
#include "index/btree/btree.h"
#include "index/kv/salvage/salvage.h"

enum { WALK_DEPTH_MAX = 1024, WALK_KEY_ROOM = SDB_KEY_MAX + PAGE_SIZE_MOST };

/* The keys that a page should have, after the `prefix` bytes that lead to its layer. */
struct key_span {
    size_t prefix;
    struct bytes lower, upper;
    bool is_last;
};

/* A page that is being visited. */
struct walked_page {
    struct node node;
    uint8_t *fences;            /* room for two of its keys */
    enum salvage_trust *trusts; /* of each slot */
};

struct tree_walk {
    struct salvage *s;
    const struct salvage_tree *tree;
    uint8_t *key, *upper; /* WALK_KEY_ROOM bytes each */
    struct buffer value;
    unsigned depth;
    bool is_uncertain; /* the current subtree has been reported as that */
};

static sdb_status walk_page(struct tree_walk *w, uint64_t id, struct key_span span, bool is_leaf);

/* Puts the bounds of a span into w->key and w->upper. An empty bound means none. */
static void spell_span(struct tree_walk *w, struct key_span span, sdb_slice *out_lower,
                       sdb_slice *out_upper)
{
    *out_lower = (sdb_slice){w->key, span.prefix + span.lower.size};
    *out_upper = (sdb_slice){w->upper, span.prefix};
    memcpy(w->upper, w->key, span.prefix);
    if (span.lower.size) memcpy(w->key + span.prefix, span.lower.data, span.lower.size);
    if (span.is_last) { /* the first key without the prefix */
        while (out_upper->size && ++w->upper[out_upper->size - 1] == 0) out_upper->size--;
    } else if (span.upper.size) {
        memcpy(w->upper + span.prefix, span.upper.data, span.upper.size);
        out_upper->size += span.upper.size;
    }
}

static sdb_status report_span(struct tree_walk *w, sdb_finding_type type, struct key_span span,
                              const char *message)
{
    sdb_slice lower, upper;

    if (w->s->is_rehearsal || (type == SDB_FINDING_UNCERTAIN && w->is_uncertain)) return SDB_OK;
    w->is_uncertain |= type == SDB_FINDING_UNCERTAIN;
    if (!w->tree->keyspace && type != SDB_FINDING_REPAIRED) {
        w->s->has_bad_catalog = true;
        return sdb__salvage_report(w->s, (sdb_finding){type, .message =
            "the keyspace catalog is damaged: keyspaces may lack their name, settings or data"});
    }
    spell_span(w, span, &lower, &upper);
    return sdb__salvage_report(w->s, (sdb_finding){type, message, w->tree->keyspace, NULL,
                                                   lower.size ? &lower : NULL,
                                                   upper.size ? &upper : NULL});
}

/* `leaf` is the damaged page that held the span, or 0. */
static sdb_status lose_span(struct tree_walk *w, struct key_span span, uint64_t leaf,
                            const char *message)
{
    struct salvage_loss loss = {.leaf = leaf, .shared = span.prefix};
    const bool was_uncertain = w->is_uncertain;
    bool is_exact;
    sdb_slice upper;

    TRY(report_span(w, SDB_FINDING_LOST, span, message));
    if (!w->tree->hides_older) return SDB_OK;
    spell_span(w, span, &loss.lower, &upper);
    if (upper.size) loss.upper = &upper;
    if (!span.is_last) loss.shared += common_size(span.lower, span.upper);
    TRY(w->tree->lose(w->tree->context, w->tree, &loss, &is_exact));
    if (is_exact) return SDB_OK;
    TRY(report_span(w, SDB_FINDING_UNCERTAIN, span,
                    "recent changes are lost: some of these keys may be outdated or undeleted"));
    w->is_uncertain = was_uncertain;
    return SDB_OK;
}

static sdb_status report_lost(struct tree_walk *w, struct key_span span)
{
    return lose_span(w, span, 0, "a page is unreadable");
}

static sdb_status note_guess(struct tree_walk *w, size_t key_size, struct bytes value,
                             enum salvage_trust trust)
{
    const struct salvage_guess guess = {w->s->guesses, w->tree->id,
                                        {sdb__salvage_keep(w->s, w->key, key_size), key_size},
                                        sdb__digest(value.data, value.size, 0), trust};

    w->s->guesses = sdb__salvage_keep(w->s, &guess, sizeof guess);
    return guess.key.data && w->s->guesses ? SDB_OK : SDB_NOMEM;
}

enum salvage_trust sdb__salvage_trust(const struct salvage *s, uint32_t keyspace, sdb_slice key,
                                      sdb_slice value)
{
    for (const struct salvage_guess *guess = s->guesses; guess; guess = guess->next)
        if (guess->keyspace == keyspace &&
            compare_keys(guess->key, (struct bytes){key.data, key.size}) == 0 &&
            guess->digest == sdb__digest(value.data, value.size, 0))
            return guess->trust;
    return SALVAGE_CURRENT;
}

/* Reads the extent of a cell into w->value. SDB_END: the cell is to be left out. */
static sdb_status read_large_value(struct tree_walk *w, struct bytes payload, struct key_span key)
{
    const uint64_t id = get_u64(payload.data);
    sdb_status status = sdb__salvage_extent(w->s, id, get_u64(payload.data + 8), &w->value);

    if (w->tree->content == SALVAGE_CHUNKS && id < w->s->superblock.page_limit &&
        w->s->ids[id].is_doubtful && (status == SDB_OK || status == SDB_CORRUPT)) {
        w->s->has_unowned_chunks = true; /* its row will confirm it, or be reported */
        if (status != SDB_OK) return SDB_END;
        return note_guess(w, key.prefix, (struct bytes){w->value.data, w->value.size},
                          SALVAGE_UNCONFIRMED);
    }
    /* A guessed address is only as good as the checks that the value will have to pass. */
    if (status == SDB_OK && w->s->ids[id].is_lost && w->tree->content == SALVAGE_OPAQUE)
        status = SDB_CORRUPT;
    if (status == SDB_CORRUPT) {
        /* The catalog's extents are dictionaries. The pages that need one report the loss. */
        TRY(w->tree->keyspace ? lose_span(w, key, 0, "a large value is unreadable")
                              : sdb__salvage_add_damaged_dictionary(
                                    w->s, (struct bytes){w->key, key.prefix}, &w->value));
        return SDB_END;
    }
    return status;
}

static sdb_status walk_cell(struct tree_walk *w, struct node n, unsigned slot, size_t prefix,
                            enum salvage_trust trust)
{
    const size_t suffix = sdb__node_key(n, slot, w->key + prefix), size = prefix + suffix;
    const struct key_span one_key = {.prefix = size, .upper = {(const uint8_t *)"", 1}};
    enum node_kind kind;
    struct bytes value = node_payload(n, slot, &kind);
    const uint64_t expiry = node_take_expiry(&kind, &value);

    if (size > SDB_KEY_MAX || (kind == NODE_LAYER && !suffix)) return report_lost(w, one_key);
    if (kind == NODE_LAYER)
        return walk_page(w, get_u64(value.data),
                         (struct key_span){.prefix = size - 1, .is_last = true}, false);
    if (kind == NODE_EXTENT) {
        const sdb_status status = read_large_value(w, value, one_key);

        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        if (w->s->ids[get_u64(value.data)].is_doubtful && trust == SALVAGE_CURRENT)
            trust = SALVAGE_UNCONFIRMED;
        value = (struct bytes){w->value.data, w->value.size};
    }
    if (w->tree->content == SALVAGE_SCHEMA && trust != SALVAGE_CURRENT)
        TRY(note_guess(w, size, value, trust));
    return w->tree->visit(w->tree->context, (struct bytes){w->key, size}, value, expiry, trust);
}

static sdb_status walk_node(struct tree_walk *w, const struct walked_page *p, size_t prefix)
{
    const struct node n = p->node;
    uint8_t *fences = p->fences, *upper = fences + n.size / 2;

    TRY(sdb__salvage_progress(w->s, 1));
    for (unsigned i = 0; i < node_count(n); i++) {
        struct key_span child = {prefix, {fences, 0}, node_upper(n), node_is_last(n)};

        if (!node_level(n)) {
            TRY(walk_cell(w, n, i, prefix, p->trusts[i]));
            continue;
        }
        child.lower.size = sdb__node_key(n, i, fences);
        if (i + 1 < node_count(n)) {
            child.upper = (struct bytes){upper, sdb__node_key(n, i + 1, upper)};
            child.is_last = false;
        }
        TRY(walk_page(w, node_child(n, i), child, node_level(n) == 1));
    }
    return SDB_OK;
}

/* LSM tables, layers and deleted ranges share a tree number, so their orphans look alike. */
static bool are_orphans_ambiguous(const struct tree_walk *w)
{
    unsigned parents = w->s->has_bad_catalog;

    for (uint64_t id = 1; id < w->s->superblock.page_limit && parents < 2; id++) {
        const struct salvage_id *page = &w->s->ids[id];

        parents += page->may_be_inner && !page->is_intact && page->tree == w->tree->id;
    }
    return parents > 1;
}

static bool is_child(const struct tree_walk *w, const struct salvage_page *orphan,
                     struct key_span span)
{
    if (orphan->tree != w->tree->id || w->s->ids[orphan->id].is_visited) return false;
    if (orphan->is_last && !orphan->lower.size) return false; /* a root */
    return compare_keys(orphan->lower, span.lower) >= 0 &&
           (span.is_last || (!orphan->is_last && compare_keys(orphan->upper, span.upper) <= 0));
}

static bool has_children(const struct tree_walk *w, struct key_span span)
{
    for (size_t i = 0; i < w->s->orphans.count; i++)
        if (is_child(w, &w->s->orphans.items[i], span)) return true;
    return false;
}

static sdb_status walk_orphans(struct tree_walk *w, struct key_span rest)
{
    TRY(report_span(w, are_orphans_ambiguous(w) ? SDB_FINDING_UNCERTAIN : SDB_FINDING_REPAIRED,
                    rest, "an inner page is unreadable; its children were found by their keys"));
    for (size_t i = 0; i < w->s->orphans.count; i++) {
        const struct salvage_page *o = &w->s->orphans.items[i];

        if (!is_child(w, o, rest)) continue;
        if (compare_keys(rest.lower, o->lower) < 0)
            TRY(report_lost(w, (struct key_span){rest.prefix, rest.lower, o->lower, false}));
        TRY(walk_page(w, o->id, (struct key_span){rest.prefix, o->lower, o->upper, o->is_last},
                      o->level == 0));
        if (o->is_last) return SDB_OK;
        rest.lower = o->upper;
    }
    return rest.is_last || compare_keys(rest.lower, rest.upper) < 0 ? report_lost(w, rest) : SDB_OK;
}

/* An extent does not carry its id, so only a verified page map shows that it is the right one. */
static bool has_unmapped_extent(const struct salvage *s, struct node n)
{
    for (unsigned i = 0; !node_level(n) && i < node_count(n); i++) {
        enum node_kind kind;
        struct bytes payload = node_payload(n, i, &kind);

        (void)node_take_expiry(&kind, &payload);
        if (kind == NODE_EXTENT && get_u64(payload.data) < s->superblock.page_limit &&
            s->ids[get_u64(payload.data)].is_unmapped)
            return true;
    }
    return false;
}

static sdb_status walk_damaged_leaf(struct tree_walk *w, uint64_t id, struct key_span span,
                                    const struct walked_page *p)
{
    const struct node n = p->node;
    bool is_whole = false;

    sdb__node_init(n, 0, w->tree->id, id, span.lower, span.is_last ? NULL : &span.upper);
    if (w->tree->content != SALVAGE_OPAQUE && !span.prefix)
        TRY(sdb__salvage_cells(w->s, w->tree, id, n, p->trusts, &is_whole));
    w->s->has_unowned_chunks |= w->tree->content == SALVAGE_CHUNKS && !is_whole;
    if (!node_count(n)) return lose_span(w, span, id, "a page is unreadable");
    if (!is_whole) TRY(lose_span(w, span, id, "a page is damaged; entries may be missing"));
    if (is_whole || w->tree->keyspace) /* the catalog's two findings would have the same text */
        TRY(report_span(w, SDB_FINDING_UNCERTAIN, span,
                        "entries of a damaged page were taken without a checksum"));
    return walk_node(w, p, span.prefix);
}

static sdb_status read_and_walk(struct tree_walk *w, uint64_t id, struct key_span span,
                                bool is_leaf, const struct walked_page *p)
{
    const struct node n = p->node;
    struct salvage_id *page = &w->s->ids[id];
    const sdb_status status = sdb__salvage_page(w->s, id, n.data);

    if (status == SDB_OK && node_tree(n) != w->tree->id) return report_lost(w, span);
    page->is_visited = true;
    if (status == SDB_CORRUPT)
        return !is_leaf && has_children(w, span) ? walk_orphans(w, span)
                                                 : walk_damaged_leaf(w, id, span, p);
    TRY(status);
    if (sdb__salvage_was_partial(w->s, id))
        TRY(lose_span(w, span, 0, "some entries depend on the damaged part of a dictionary"));
    if (page->is_doubtful)
        TRY(report_span(w, SDB_FINDING_UNCERTAIN, span,
                        "a page was found without the page map, and may be outdated or wrong"));
    if (w->tree->content != SALVAGE_CHUNKS && has_unmapped_extent(w->s, n))
        TRY(report_span(w, SDB_FINDING_UNCERTAIN, span,
                        "large values were found through a damaged part of the page map"));
    for (unsigned i = 0; i < node_count(n); i++)
        p->trusts[i] = page->is_doubtful ? SALVAGE_UNCONFIRMED : SALVAGE_CURRENT;
    return walk_node(w, p, span.prefix);
}

static sdb_status walk_page(struct tree_walk *w, uint64_t id, struct key_span span, bool is_leaf)
{
    const bool was_uncertain = w->is_uncertain;
    const uint32_t size = w->s->superblock.page_size;
    struct walked_page p = {.node.size = size};
    sdb_status status;

    if (id >= w->s->superblock.page_limit || w->s->ids[id].is_visited || w->depth == WALK_DEPTH_MAX)
        return report_lost(w, span);
    p.trusts = sdb__mem_alloc(w->s->options.allocator,
                              size / NODE_SLOT * sizeof *p.trusts + (size_t)2 * size);
    if (!p.trusts) return SDB_NOMEM;
    p.node.data = (uint8_t *)(p.trusts + size / NODE_SLOT);
    p.fences = p.node.data + size;
    w->depth++;
    status = read_and_walk(w, id, span, is_leaf, &p);
    w->depth--;
    w->is_uncertain = was_uncertain;
    sdb__mem_free(w->s->options.allocator, p.trusts);
    return status;
}

sdb_status sdb__salvage_walk(struct salvage *s, const struct salvage_tree *tree)
{
    struct tree_walk w = {.s = s, .tree = tree};
    sdb_status status;

    w.key = sdb__mem_alloc(s->options.allocator, (size_t)2 * WALK_KEY_ROOM);
    if (!w.key) return SDB_NOMEM;
    w.upper = w.key + WALK_KEY_ROOM;
    status = walk_page(&w, tree->root, (struct key_span){.is_last = true}, false);
    sdb__buffer_done(s->options.allocator, &w.value);
    sdb__mem_free(s->options.allocator, w.key);
    return status;
}
