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

struct tree_walk {
    struct salvage *s;
    const struct salvage_tree *tree;
    uint8_t *key, *upper; /* WALK_KEY_ROOM bytes each */
    struct buffer value;
    unsigned depth;
    bool is_uncertain; /* the current subtree has been reported as that */
};

static sdb_status walk_page(struct tree_walk *w, uint64_t id, struct key_span span, bool is_leaf);

static sdb_status report_span(struct tree_walk *w, sdb_finding_type type, struct key_span span,
                              const char *message)
{
    const sdb_slice lower = {w->key, span.prefix + span.lower.size};
    sdb_slice upper = {w->upper, span.prefix};

    if (type == SDB_FINDING_UNCERTAIN && w->is_uncertain) return SDB_OK;
    w->is_uncertain |= type == SDB_FINDING_UNCERTAIN;
    if (!w->tree->keyspace && type != SDB_FINDING_REPAIRED) {
        w->s->has_bad_catalog = true;
        return sdb__salvage_report(w->s, (sdb_finding){type, .message =
            "the keyspace catalog is damaged: keyspaces may lack their name, settings or data"});
    }
    memcpy(w->upper, w->key, span.prefix);
    if (span.lower.size) memcpy(w->key + span.prefix, span.lower.data, span.lower.size);
    if (span.is_last) { /* the first key without the prefix */
        while (upper.size && ++w->upper[upper.size - 1] == 0) upper.size--;
    } else if (span.upper.size) {
        memcpy(w->upper + span.prefix, span.upper.data, span.upper.size);
        upper.size += span.upper.size;
    }
    return sdb__salvage_report(w->s, (sdb_finding){type, message, w->tree->keyspace, NULL,
                                                   lower.size ? &lower : NULL,
                                                   upper.size ? &upper : NULL});
}

static sdb_status report_lost(struct tree_walk *w, struct key_span span)
{
    return report_span(w, SDB_FINDING_LOST, span, w->tree->hides_older
        ? "a page is unreadable; keys in its range may be missing, outdated or undeleted"
        : "a page is unreadable");
}

static sdb_status walk_cell(struct tree_walk *w, struct node n, unsigned slot, size_t prefix)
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
        const sdb_status status =
            sdb__salvage_extent(w->s, get_u64(value.data), get_u64(value.data + 8), &w->value);

        /* The catalog's extents are dictionaries. The pages that need one report the loss. */
        if (status == SDB_CORRUPT && !w->tree->keyspace) return SDB_OK;
        if (status == SDB_CORRUPT)
            return report_span(w, SDB_FINDING_LOST, one_key, "a large value is unreadable");
        TRY(status);
        value = (struct bytes){w->value.data, w->value.size};
    }
    return w->tree->visit(w->tree->context, (struct bytes){w->key, size}, value, expiry);
}

/* `fences` has room for two keys of the node. */
static sdb_status walk_node(struct tree_walk *w, struct node n, size_t prefix, uint8_t *fences)
{
    uint8_t *upper = fences + n.size / 2;

    TRY(sdb__salvage_progress(w->s, 1));
    for (unsigned i = 0; i < node_count(n); i++) {
        struct key_span child = {prefix, {fences, 0}, node_upper(n), node_is_last(n)};

        if (!node_level(n)) {
            TRY(walk_cell(w, n, i, prefix));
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

/* `n` has room for two pages. */
static sdb_status read_and_walk(struct tree_walk *w, uint64_t id, struct key_span span,
                                bool is_leaf, struct node n)
{
    struct salvage_id *page = &w->s->ids[id];
    sdb_status status = sdb__salvage_page(w->s, id, n.data);
    const bool has_orphans = status == SDB_CORRUPT && !is_leaf && has_children(w, span);

    if (status == SDB_OK && node_tree(n) != w->tree->id) return report_lost(w, span);
    page->is_visited = true;
    if (status == SDB_CORRUPT && (page->is_unmapped || (w->tree->is_metadata && !has_orphans))) {
        status = sdb__salvage_guess_page(w->s, id, w->tree->id, n.data);
        if (status == SDB_OK && has_orphans && !node_level(n)) status = SDB_CORRUPT;
        if (status == SDB_OK)
            TRY(report_span(w, SDB_FINDING_UNCERTAIN, span,
                            "a page was taken without a checksum, and may be outdated or wrong"));
    }
    if (status == SDB_CORRUPT) return has_orphans ? walk_orphans(w, span) : report_lost(w, span);
    TRY(status);
    return walk_node(w, n, span.prefix, n.data + n.size);
}

static sdb_status walk_page(struct tree_walk *w, uint64_t id, struct key_span span, bool is_leaf)
{
    const bool was_uncertain = w->is_uncertain;
    struct node n = {.size = w->s->superblock.page_size};
    sdb_status status;

    if (id >= w->s->superblock.page_limit || w->s->ids[id].is_visited || w->depth == WALK_DEPTH_MAX)
        return report_lost(w, span);
    n.data = sdb__mem_alloc(w->s->options.allocator, (size_t)2 * n.size);
    if (!n.data) return SDB_NOMEM;
    w->depth++;
    status = read_and_walk(w, id, span, is_leaf, n);
    w->depth--;
    w->is_uncertain = was_uncertain;
    sdb__mem_free(w->s->options.allocator, n.data);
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
