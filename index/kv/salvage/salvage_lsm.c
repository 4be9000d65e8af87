/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_lsm.c: keeps outdated values out of an LSM keyspace that has lost part of a newer tree.
 *
 * The older trees have been copied already. Each of their keys in the range is withdrawn, to
 * lost+found/, if the lost part may have replaced or deleted it:
 *   - A table's filter knows all of its keys, with few false positives.
 *   - Without a filter, all keys are withdrawn if they fill only a few pages.
 *   - Otherwise that would cost far more than was lost, so only keys that are still legible in the
 *     damaged leaf are withdrawn. The caller reports the range as uncertain.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/extras/unlogged_copy.h"
#include "index/kv/salvage/salvage_copy.h"
#include "index/lsm/node_filter.h"

enum { SMALL_RANGE_PAGES = 4, RANGE_POLL_KEYS = 1024 };

struct withdrawal {
    struct salvage_copy *c;
    const struct salvage_loss *loss;
    enum { WITHDRAW_FILTERED, WITHDRAW_ALL, WITHDRAW_LEGIBLE } rule;
    struct buffer pages; /* the leaves of the filter, or the damaged leaf */
    bool has_slots;
    uint64_t bytes; /* of the entries in the range, as far as they were measured */
};

typedef sdb_status (*range_fn)(struct withdrawal *w, sdb_slice key, sdb_slice value);

/* `visit` ends the scan with SDB_END. */
static sdb_status scan_range(struct withdrawal *w, range_fn visit)
{
    const struct bytes clip = w->c->lower;
    const sdb_slice *upper = w->loss->upper;
    sdb_slice key = w->loss->lower, value;
    sdb_cursor *cursor = NULL;
    sdb_txn *txn;
    sdb_status status;

    if (compare_bytes(key.data, key.size, clip.data, clip.size) < 0)
        key = (sdb_slice){clip.data, clip.size};
    TRY(sdb_txn_begin(w->c->db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, w->c->keyspace, NULL, &cursor);
    if (status == SDB_OK) status = sdb_cursor_seek(cursor, key, &key, &value);
    for (uint64_t count = 1; status == SDB_OK; count++) {
        if (upper && compare_bytes(key.data, key.size, upper->data, upper->size) >= 0) break;
        status = visit(w, key, value);
        if (status == SDB_OK) status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK && count % RANGE_POLL_KEYS == 0)
            status = sdb__salvage_progress(w->c->s, 0);
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status append_filter_page(struct withdrawal *w, uint64_t id, uint32_t tree)
{
    struct salvage *s = w->c->s;
    const struct node n = {sdb__pack_room_page(s->room, 2), s->superblock.page_size};

    TRY(sdb__salvage_page(s, id, n.data));
    if (!sdb__filter_is_page(n.data) || node_tree(n) != tree || s->ids[id].is_doubtful)
        return SDB_CORRUPT;
    return sdb__buffer_append(s->options.allocator, &w->pages, n.data, n.size);
}

static sdb_status load_filter(struct withdrawal *w, const struct salvage_tree *tree)
{
    struct salvage *s = w->c->s;
    const struct node root = {sdb__pack_room_page(s->room, 0), s->superblock.page_size};

    TRY(sdb__salvage_page(s, tree->filter_root, root.data));
    if (!node_level(root)) return append_filter_page(w, tree->filter_root, tree->id);
    for (unsigned i = 0; i < node_count(root); i++)
        TRY(append_filter_page(w, node_child(root, i), tree->id));
    return SDB_OK;
}

static sdb_status measure_entry(struct withdrawal *w, sdb_slice key, sdb_slice value)
{
    const uint64_t limit = (uint64_t)SMALL_RANGE_PAGES * w->c->s->superblock.page_size;

    if (w->bytes > limit) { /* one entry is never too many */
        w->rule = WITHDRAW_LEGIBLE;
        return SDB_END;
    }
    w->bytes += key.size + value.size + NODE_SLOT + NODE_VALUE_HEAD;
    return SDB_OK;
}

/* A slot has the first 4 bytes of its suffix, so it tells a short one even if the cell is lost. */
static bool is_legible(const struct withdrawal *w, sdb_slice key)
{
    const struct node n = {w->pages.data, (uint32_t)w->pages.size};
    struct bytes suffix;

    if (key.size < w->loss->shared) return false;
    suffix = (struct bytes){(const uint8_t *)key.data + w->loss->shared,
                            key.size - w->loss->shared};
    if (!w->has_slots) return memmem(n.data, n.size, suffix.data, suffix.size) != NULL;
    for (unsigned i = 0; i < node_count(n); i++) {
        const struct bytes stored = node_suffix(n, i);

        if (stored.size == suffix.size && get_u32(node_slot(n, i)) == node_head(suffix) &&
            (suffix.size <= 4 || memcmp(stored.data, suffix.data, suffix.size) == 0))
            return true;
    }
    return false;
}

static sdb_status withdraw_entry(struct withdrawal *w, sdb_slice key, sdb_slice value)
{
    struct salvage_copy *c = w->c;
    const uint32_t page_size = c->s->superblock.page_size;
    struct salvage_withdrawn entry = {c->withdrawn, c->keyspace->tree.id,
                                      .key = {key.data, key.size}};

    if (MUTANT(recover_ignores_lost_newer_keys)) return SDB_OK;
    if (w->rule == WITHDRAW_LEGIBLE && !is_legible(w, key)) return SDB_OK;
    if (w->rule == WITHDRAW_FILTERED &&
        !sdb__filter_has(w->pages.data, (unsigned)(w->pages.size / page_size), page_size,
                         sdb__filter_hash(entry.key)))
        return SDB_OK;
    entry.key.data = sdb__salvage_keep(c->s, key.data, key.size);
    entry.value = (struct bytes){sdb__salvage_keep(c->s, value.data, value.size), value.size};
    c->withdrawn = sdb__salvage_keep(c->s, &entry, sizeof entry);
    if (!entry.key.data || !entry.value.data || !c->withdrawn) return SDB_NOMEM;
    return sdb__writes_add_timed(&c->writes, &(struct kv_op){.code = OP_DEL,
        .keyspace = entry.keyspace, .key = entry.key}, false);
}

/* SDB_CORRUPT: nothing tells which keys to withdraw. */
static sdb_status choose_rule(struct withdrawal *w, const struct salvage_tree *tree)
{
    struct salvage *s = w->c->s;
    const sdb_status status = load_filter(w, tree);

    w->rule = WITHDRAW_FILTERED;
    if (status != SDB_CORRUPT) return status;
    w->rule = WITHDRAW_ALL;
    TRY(scan_range(w, measure_entry));
    if (w->rule == WITHDRAW_ALL) return SDB_OK;
    TRY(sdb__buffer_reserve(s->options.allocator, &w->pages, s->superblock.page_size));
    w->pages.size = s->superblock.page_size;
    TRY(sdb__salvage_damaged_page(s, w->loss->leaf, w->pages.data));
    w->has_slots = sdb__salvage_has_slots((struct node){w->pages.data, s->superblock.page_size},
                                          w->loss->leaf);
    return SDB_OK;
}

sdb_status sdb__salvage_withdraw_older(void *context, const struct salvage_tree *tree,
                                       const struct salvage_loss *loss, bool *out_is_exact)
{
    struct withdrawal w = {context, .loss = loss};
    sdb_status status = sdb__flush_unlogged(w.c->db, &w.c->writes);

    if (status != SDB_OK) return status;
    status = choose_rule(&w, tree);
    if (status == SDB_OK) status = scan_range(&w, withdraw_entry);
    sdb__buffer_done(w.c->s->options.allocator, &w.pages);
    *out_is_exact = w.rule != WITHDRAW_LEGIBLE;
    return status == SDB_CORRUPT && !*out_is_exact ? SDB_OK : status;
}
