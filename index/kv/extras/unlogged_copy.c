/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unlogged_copy.c: copies a keyspace by scrubbed pages, or else by a bulk load of its entries.
 *
 * A B+tree is cloned page by page (btree_clone.h). The clone is given up if the tree changes after
 * the snapshot, has expiring values, or has a separator that may come from a deleted key. The tree
 * is then built from the snapshot's entries. An LSM keyspace is always loaded as one run, because
 * its older runs have deleted data.
 *
 * Costs: a read and a write of the keyspace, and at most twice that if a clone is given up.
 */
#include "index/kv/extras/unlogged_copy.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "engine/pager/uncached.h"
#include "index/btree/btree_build.h"
#include "index/btree/btree_clone.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/core/value_packing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/cursor.h"
#include "index/kv/txn/txn.h"

enum { POLL_BYTES = 256 << 10 };

/* The copy of one keyspace. */
struct keyspace_fill {
    struct btree_clone clone; /* first, for its callback */
    struct unlogged_copy *copy;
    sdb_keyspace *source, *target;
    struct packing value_packing;
    struct bulk bulk;
    struct btree_build build;
    struct buffer cell;
    uint64_t first_expiry;
    sdb_load *load;
};

typedef sdb_status (*add_entry_fn)(struct keyspace_fill *f, const struct kv_op *put);

static sdb_status count_copied(struct unlogged_copy *copy, uint64_t bytes)
{
    copy->done_bytes += bytes;
    if (copy->done_bytes - copy->polled_bytes < POLL_BYTES) return SDB_OK;
    copy->polled_bytes = copy->done_bytes;
    return copy->poll(copy->context, copy->done_bytes);
}

/* ---- single entries ----------------------------------------------------------------------- */

sdb_status sdb__apply_unlogged(sdb_db *db, const struct write_set *writes)
{
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->commit_lock);
    for (const struct write_chunk *at = writes->first; at && status == SDB_OK; at = at->next)
        status = sdb__apply(db, at->data, at->used, db->last_commit, false, NULL);
    db->changed = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

sdb_status sdb__flush_unlogged(sdb_db *db, struct write_set *writes)
{
    const sdb_status status = sdb__apply_unlogged(db, writes);

    sdb__writes_reset(writes);
    TRY(status);
    return atomic_load(&db->lsm_due) ? sdb__lsm_work(db) : SDB_OK;
}

static sdb_status add_to_batch(struct unlogged_copy *copy, const struct kv_op *put)
{
    TRY(sdb__writes_add_timed(&copy->batch, put, false));
    return copy->batch.bytes < POLL_BYTES ? SDB_OK : sdb__flush_unlogged(copy->to, &copy->batch);
}

sdb_status sdb__unlogged_copy_put(struct unlogged_copy *copy, sdb_keyspace *target, sdb_slice key,
                                  sdb_slice value)
{
    TRY(add_to_batch(copy, &(struct kv_op){.code = OP_PUT, .keyspace = target->tree.id,
                                           .key = bytes_of(key), .value = bytes_of(value)}));
    return count_copied(copy, key.size + value.size);
}

/* ---- pages -------------------------------------------------------------------------------- */

/* Any change after the snapshot has a version. */
bool sdb__may_clone_tree(const sdb_txn *from, const sdb_keyspace *source,
                         const sdb_keyspace *target)
{
    if (reads_as_guest(source, &from->snapshot) || source->lsm ||
        sdb__pager_page_size(source->db->pager) != sdb__pager_page_size(target->db->pager))
        return false;
    return MUTANT(changed_tree_cloned) ||
           !sdb__versions_touched(&source->db->versions, source->tree.id, (struct bytes){NULL, 0},
                                  NULL, from->snapshot.commit);
}

static bool is_clone_usable(const struct keyspace_fill *f)
{
    return !f->clone.has_remains && sdb__may_clone_tree(f->copy->from, f->source, f->target);
}

static sdb_status poll_clone(struct btree_clone *clone, uint64_t bytes)
{
    struct keyspace_fill *f = (struct keyspace_fill *)clone;

    return is_clone_usable(f) ? count_copied(f->copy, bytes) : SDB_END;
}

/* SDB_END: nothing was copied. */
static sdb_status clone_pages(struct keyspace_fill *f)
{
    sdb_db *db = f->target->db;
    sdb_status status;

    f->clone = (struct btree_clone){.allocator = db->allocator, .source = &f->source->tree,
                                    .target = &f->target->tree, .poll = poll_clone,
                                    .value_packing = f->value_packing};
    if (!is_clone_usable(f) || sdb__keyspace_may_expire(f->source)) return SDB_END;
    status = sdb__btree_clone_write(&f->clone);
    if (status == SDB_OK)
        status = is_clone_usable(f) ? sdb__btree_clone_install(&f->clone) : SDB_END;
    sdb__btree_clone_done(&f->clone);
    return status;
}

/* ---- bulk loads --------------------------------------------------------------------------- */

static sdb_status read_expiry(const sdb_cursor *cursor, sdb_slice key, uint64_t *out_expiry)
{
    const struct scan *scan = &cursor->scan;

    assert(cursor->on_scan);
    if (scan->remote) return sdb_expiry_get(cursor->txn, cursor->keyspace, key, out_expiry);
    *out_expiry = sdb__scan_value_expiry(scan_is_stacked(scan) ? sdb__lsm_scan_at(scan) : scan);
    return SDB_OK;
}

static sdb_status add_entries_of(struct keyspace_fill *f, sdb_cursor *cursor, add_entry_fn add)
{
    const bool may_expire = sdb__keyspace_may_expire(f->source);
    struct kv_op put = {.code = OP_PUT, .keyspace = f->target->tree.id};
    sdb_slice key, value;
    sdb_status status;

    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        if (may_expire) TRY(read_expiry(cursor, key, &put.time));
        put.key = bytes_of(key);
        put.value = bytes_of(value);
        TRY(add(f, &put));
        TRY(count_copied(f->copy, key.size + value.size));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status add_entries(struct keyspace_fill *f, add_entry_fn add)
{
    sdb_cursor *cursor;

    TRY(sdb_cursor_open(f->copy->from, f->source, NULL, &cursor));
    const sdb_status status = add_entries_of(f, cursor, add);

    sdb_cursor_close(cursor);
    return status;
}

static bool fits_leaf(const struct keyspace_fill *f, const struct kv_op *put)
{
    return sdb__op_is_inline(sdb__pager_page_size(f->target->db->pager), put);
}

static sdb_status add_to_tree(struct keyspace_fill *f, const struct kv_op *put)
{
    uint8_t head[NODE_EXPIRY_HEAD], reference[2 * sizeof(uint64_t)];
    const enum node_kind kind = fits_leaf(f, put) ? NODE_INLINE : NODE_EXTENT;
    struct bytes payload = put->value;

    if (kind == NODE_EXTENT) {
        uint64_t id;

        TRY(sdb__bulk_extent(&f->bulk, f->value_packing, payload.data, payload.size, &id));
        put_u64(reference, id);
        put_u64(reference + sizeof id, payload.size);
        payload = (struct bytes){reference, sizeof reference};
    }
    if (!put->time) return sdb__btree_build_add(&f->build, put->key, kind, payload);
    if (!f->first_expiry || put->time < f->first_expiry) f->first_expiry = put->time;
    head[0] = (uint8_t)kind;
    put_u64(head + 1, put->time);
    f->cell.size = 0;
    TRY(sdb__buffer_append(f->build.allocator, &f->cell, head, sizeof head));
    TRY(sdb__buffer_append(f->build.allocator, &f->cell, payload.data, payload.size));
    return sdb__btree_build_add(&f->build, put->key, NODE_EXPIRING,
                                (struct bytes){f->cell.data, f->cell.size});
}

static sdb_status build_tree(struct keyspace_fill *f)
{
    sdb_db *db = f->target->db;
    sdb_status status;

    f->bulk = (struct bulk){.pager = db->pager};
    f->build = (struct btree_build){.allocator = db->allocator, .bulk = &f->bulk,
                                    .id = f->target->tree.id};
    status = add_entries(f, add_to_tree);
    (void)pthread_mutex_lock(&db->commit_lock);
    if (status == SDB_OK && f->build.open)
        status = sdb__btree_build_into(&f->build, &f->target->tree);
    if (status == SDB_OK && f->first_expiry)
        status = sdb__keyspace_note_expiry(f->target, f->first_expiry);
    (void)pthread_mutex_unlock(&db->commit_lock);
    sdb__btree_build_done(&f->build);
    sdb__bulk_done(&f->bulk);
    sdb__buffer_done(db->allocator, &f->cell);
    return status;
}

/* A load would keep all large values in memory. */
static sdb_status add_to_run(struct keyspace_fill *f, const struct kv_op *put)
{
    if (!fits_leaf(f, put)) return add_to_batch(f->copy, put);
    return sdb_load_put_expiring(f->load, slice_of(put->key), slice_of(put->value), put->time);
}

static sdb_status load_run(struct keyspace_fill *f)
{
    TRY(sdb_load_begin(f->target, &f->load));
    const sdb_status status = add_entries(f, add_to_run);

    if (status == SDB_OK) return sdb__load_apply_unlogged(f->load);
    sdb_load_abort(f->load);
    return status;
}

sdb_status sdb__unlogged_copy_keyspace(struct unlogged_copy *copy, sdb_keyspace *source,
                                       sdb_keyspace *target)
{
    struct keyspace_fill f = {.copy = copy, .source = source, .target = target,
                              .value_packing = sdb__value_packing(copy->to, target->tree.id)};
    sdb_status status;

    assert(source->db == copy->from->db && target->db == copy->to);
    sdb__pager_bypass_cache(true);
    sdb__mapped_reads_suspend();
    status = target->lsm ? load_run(&f) : clone_pages(&f);
    if (status == SDB_END) status = build_tree(&f);
    sdb__mapped_reads_resume();
    sdb__pager_bypass_cache(false);
    return status == SDB_OK ? sdb__flush_unlogged(copy->to, &copy->batch) : status;
}
