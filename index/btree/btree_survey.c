/* SPDX-License-Identifier: Apache-2.0 */
/* btree_survey.c: finds a page by its path, latching at most two at a time, and measures it. */
#include "index/btree/btree_survey.h"

#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/pager/space.h"
#include "index/btree/btree_inner.h"

/* What a slot leads to. The child of an inner node counts as a NODE_LAYER: it is a page. */
struct slot_target {
    enum node_kind kind;
    uint64_t id, value_bytes;
};

static struct slot_target target_of_slot(struct node n, unsigned slot)
{
    enum node_kind kind;
    struct bytes payload;

    if (node_level(n)) return (struct slot_target){NODE_LAYER, node_child(n, slot), 0};
    payload = node_payload(n, slot, &kind);
    (void)node_take_expiry(&kind, &payload);
    if (kind == NODE_INLINE) return (struct slot_target){kind, 0, payload.size};
    return (struct slot_target){kind, get_u64(payload.data),
                                kind == NODE_EXTENT ? get_u64(payload.data + 8) : 0};
}

static void survey_page(const struct btree *tree, const struct page *page, struct page_survey *out)
{
    const struct node n = node_of(tree, page);

    out->type = node_level(n) ? SURVEY_INTERNAL : SURVEY_LEAF;
    out->id = page->id;
    out->bytes = n.size;
    out->unused_bytes = sdb__node_room(n);
    if (node_level(n)) out->cells = node_count(n);
    for (unsigned i = 0; !node_level(n) && i < node_count(n); i++) {
        const struct slot_target target = target_of_slot(n, i);
        const uint64_t key_bytes = node_suffix(n, i).size, bytes = key_bytes + target.value_bytes;

        out->cells += target.kind != NODE_LAYER; /* a long key counts where it ends */
        out->payload_bytes += target.kind == NODE_INLINE ? bytes : key_bytes;
        if (bytes > out->max_payload_bytes) out->max_payload_bytes = bytes;
    }
}

/* Moves the latch to the page in a slot. Whatever the result, *page is latched afterwards. */
static sdb_status follow_slot(const struct btree *tree, unsigned long slot, struct page *page)
{
    const struct node n = node_of(tree, page);
    const unsigned level = node_level(n);
    struct slot_target target;
    struct page child;

    if (slot >= node_count(n)) return SDB_NOTFOUND;
    target = target_of_slot(n, (unsigned)slot);
    if (target.kind != NODE_LAYER) return SDB_NOTFOUND;
    if (target.id == page->id)
        return FAIL(SDB_CORRUPT, "page %llu points to itself: run sdb check, then restore a backup",
                    (unsigned long long)target.id);
    TRY(sdb__pager_latch_shared(tree->pager, target.id, &child));
    sdb__pager_unlatch_shared(tree->pager, page);
    *page = child;
    return sdb__btree_expect(tree, page, level ? level - 1 : node_level(node_of(tree, page)));
}

static sdb_status survey_child(const struct btree *tree, const char *parent, unsigned slot,
                               struct page *page, struct page_survey *out)
{
    for (char *end; parent[0] == '/' && parent[1]; parent = end)
        TRY(follow_slot(tree, strtoul(parent + 1, &end, 16), page));
    for (; slot < node_count(node_of(tree, page)); slot++) {
        const struct slot_target target = target_of_slot(node_of(tree, page), slot);

        if (target.kind == NODE_INLINE) continue;
        out->slot = slot;
        if (target.kind == NODE_LAYER) {
            TRY(follow_slot(tree, slot, page));
            survey_page(tree, page, out);
            return SDB_OK;
        }
        out->type = SURVEY_EXTENT;
        out->id = target.id;
        out->payload_bytes = target.value_bytes;
        out->unused_bytes = (SPACE_BLOCK - target.value_bytes % SPACE_BLOCK) % SPACE_BLOCK;
        out->bytes = out->payload_bytes + out->unused_bytes;
        return SDB_OK;
    }
    return SDB_NOTFOUND;
}

sdb_status sdb__btree_survey(const struct btree *tree, const char *parent, unsigned slot,
                             struct page_survey *out)
{
    sdb_status status = SDB_OK;
    struct page page;

    *out = (struct page_survey){.size = sizeof *out};
    if (!*parent && slot) return SDB_NOTFOUND;
    TRY(sdb__pager_latch_shared(tree->pager, tree->root, &page));
    if (*parent) status = survey_child(tree, parent, slot, &page, out);
    else survey_page(tree, &page, out);
    sdb__pager_unlatch_shared(tree->pager, &page);
    return status;
}
