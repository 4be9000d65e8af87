/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_check.c: the deep check of an R-tree.
 *
 * Sets are compared by digests that ignore order, so the check needs little memory. The nodes that
 * the trees reach must be exactly the stored ones. The entries minus the tombstones must be exactly
 * what a search returns, which fails if a tombstone has no entry in an earlier run.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

struct check {
    const struct rtree_io *io;
    struct rtree_guard guard;
    struct rtree_digest nodes;
    uint64_t bytes;
};

void sdb__rtree_digest_add(struct rtree_digest *digest, int64_t id, const int32_t *box,
                           unsigned columns)
{
    digest->count++;
    digest->sum += sdb__digest(box, columns * sizeof *box, (uint64_t)id);
}

static void digest_node_id(struct rtree_digest *digest, uint64_t id)
{
    digest->count++;
    digest->sum += sdb__digest(&id, sizeof id, 0);
}

static sdb_status check_node(struct check *check, const struct rtree_node *node,
                             struct rtree_digest *entries);

/* `box` is the one that the parent has for it; NULL for a root. */
static sdb_status check_stored_node(struct check *check, uint64_t id, const int32_t *box, int level,
                                    struct rtree_digest *entries)
{
    struct rtree *tree = check->io->tree;
    struct rtree_node *node;
    sdb_status status;

    TRY(rtree_poll(check->io));
    if (level) TRY(sdb__rtree_guard_visit(tree, &check->guard, id));
    TRY(sdb__rtree_read_node(check->io, id, &node));
    check->bytes += tree->value.size;
    digest_node_id(&check->nodes, id);
    if (box && node->level != level)
        status = sdb__rtree_wrong_level(tree);
    else if (box && memcmp(box, node->box, node->columns * sizeof *box) != 0)
        status = sdb__rtree_corrupt(tree, "a node's box differs from the one in its parent");
    else
        status = check_node(check, node, entries);
    sdb__mem_free(tree->allocator, node);
    return status;
}

static sdb_status check_node(struct check *check, const struct rtree_node *node,
                             struct rtree_digest *entries)
{
    int32_t box[RTREE_COLUMNS_MAX];

    for (unsigned slot = 0; slot < node->count; slot++) {
        rtree_node_get(node, slot, box);
        if (node->level)
            TRY(check_stored_node(check, (uint64_t)node->ids[slot], box, node->level - 1, entries));
        else
            sdb__rtree_digest_add(entries, node->ids[slot], box, node->columns);
    }
    return SDB_OK;
}

static sdb_status check_tree(struct check *check, const struct rtree_root *root,
                             struct rtree_digest *entries)
{
    uint64_t before = entries->count;

    if (root->id) TRY(check_stored_node(check, root->id, NULL, RTREE_ANY_LEVEL, entries));
    else if (root->count) TRY(check_node(check, root->pin.node, entries));
    if (entries->count - before == root->count) return SDB_OK;
    return sdb__rtree_corrupt(check->io->tree, "a tree has the wrong number of entries");
}

static sdb_status digest_node_keys(const struct rtree_io *io, struct rtree_digest *out)
{
    static const uint8_t prefix[1] = {RTREE_KEY_NODE};
    unsigned saved = sdb__model_untracked_begin(io->txn);
    sdb_cursor *cursor = NULL;
    sdb_slice key;
    sdb_status status = sdb_cursor_open(io->txn, io->tree->keyspace,
                                        &(sdb_range){.prefix = {prefix, sizeof prefix}}, &cursor);

    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK) {
        if (key.size != RTREE_KEY_SIZE) {
            status = sdb__rtree_corrupt(io->tree, "a node has an invalid key");
            break;
        }
        digest_node_id(out, __builtin_bswap64(get_u64((const uint8_t *)key.data + 1)));
        status = rtree_poll(io);
    }
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(io->txn, saved);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status digest_entry(const struct rtree_io *io, int64_t id, const int32_t *box,
                               void *digest)
{
    sdb__rtree_digest_add(digest, id, box, rtree_columns(&io->tree->shape));
    return SDB_OK;
}

static sdb_status check_view(struct check *check, const struct rtree_view *view,
                             struct rtree_report *out)
{
    struct rtree_digest entries = {0}, tombstones = {0}, stored = {0};
    const struct rtree *tree = check->io->tree;

    *out = (struct rtree_report){0};
    for (size_t i = 0; i < view->count; i++) {
        TRY(check_tree(check, &view->runs[i].tombstones, &tombstones));
        TRY(check_tree(check, &view->runs[i].entries, &entries));
        out->deltas += view->runs[i].id != RTREE_RUN_MAIN;
    }
    TRY(digest_node_keys(check->io, &stored));
    if (stored.count != check->nodes.count || stored.sum != check->nodes.sum)
        return sdb__rtree_corrupt(tree, "a node is unreachable or has more than one parent");
    TRY(sdb__rtree_each(check->io, digest_entry, &out->entries));
    if (out->entries.count != entries.count - tombstones.count ||
        out->entries.sum != entries.sum - tombstones.sum)
        return sdb__rtree_corrupt(tree, "its tombstones do not match its entries");
    out->nodes = stored.count;
    out->bytes = check->bytes;
    return SDB_OK;
}

sdb_status sdb__rtree_check(const struct rtree_io *io, struct rtree_report *out)
{
    struct check check = {.io = io};
    struct rtree_view *view;
    sdb_status status;

    io->tree->is_verified = false;
    sdb__rtree_forget_view(io->tree);
    TRY(sdb__rtree_view_for_search(io, &view));
    status = check_view(&check, view, out);
    sdb__rtree_guard_done(&check.guard);
    sdb__rtree_view_release(io->tree, view);
    return status;
}
