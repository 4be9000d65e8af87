/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_room.c: bounds the pages that a commit makes dirty, and finds its level.
 *
 * Three bounds are tried in turn: a fixed cost for each operation, twice the content, and a count
 * of the distinct pages on the paths to its keys. Only the last reads pages, under commit_lock, and
 * it is needed only if the others exceed the free space. If that fails too, the commit is put in
 * the order of its keys, because such keys fill their leaves.
 */
#include "index/kv/txn/commit_room.h"

#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/pager/space.h"
#include "index/btree/btree_footprint.h"
#include "index/kv/core/schema_keyspace.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/scan.h"
#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/spill.h"

enum {
    EXTENT_PAYLOAD_BYTES = 16, /* what a leaf has of a large value */
    LSM_PAYLOAD_BYTES = 14,    /* beside a value in a memtable, at most */
    SEAL_SHARE = 32,           /* of an encrypted large value, at most */
    SPILL_WASTE_SHARE = 8,     /* of its freed blocks, which may be too scattered for pages */
    STEP_GROWTH_SHARE = 8,     /* a step that adds less to what it replaces is a compaction */
    CUT_PAGES = 8,             /* at the two edges of a range, in one tree */
    DROP_PAGES = 2             /* the root, and the catalog */
};

static bool is_whole_keyspace(const struct kv_op *op)
{
    return op->code == OP_DROP || (op->code == OP_DELRANGE && !op->key.size && !op_upper(op));
}

struct commit_ops {
    const struct write_set *catalog, *writes;
};

static sdb_status each_op(void *source, op_visit_fn visit, void *context)
{
    const struct commit_ops *ops = source;

    if (ops->catalog) TRY(sdb__commit_each_key(ops->catalog, visit, context));
    return ops->writes ? sdb__commit_each_key(ops->writes, visit, context) : SDB_OK;
}

/* ---- the level ---- */

struct census {
    sdb_db *db;
    uint64_t drops, ranges, deletions, puts, put_bytes;
    uint64_t btree_deletions; /* of `deletions`; locks are among them, and delete nothing */
    uint64_t freed_bytes;     /* at least */
};

/* SQL drops a table by deleting its entry in the schema. The keyspaces go in later commits. */
static sdb_status count_op(void *context, const struct kv_op *op)
{
    struct census *census = context;
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(census->db, op->keyspace);
    const bool is_schema = keyspace && strcmp(keyspace->name, SCHEMA_KEYSPACE) == 0;

    if (op->superseded || (keyspace && keyspace == census->db->receipts)) return SDB_OK;
    if (is_whole_keyspace(op) || (is_schema && op->code == OP_DEL)) {
        census->drops++;
    } else if (op->code == OP_DEL || op->code == OP_DELRANGE || op->code == OP_REAP) {
        census->ranges += op->code == OP_DELRANGE;
        census->deletions += !is_schema;
        census->btree_deletions +=
            !is_schema && op->code != OP_DELRANGE && keyspace && !keyspace->lsm;
    } else if (!is_schema) {
        census->puts++;
        census->put_bytes += op->key.size + op->value.size;
    }
    return SDB_OK;
}

static sdb_status take_census(const struct commit *c, struct census *out_census)
{
    const struct write_set *prepared = sdb__prepared_changes(c->db, c->options->writes);
    struct commit_ops ops = {c->catalog, prepared ? prepared : c->options->writes};

    *out_census = (struct census){.db = c->db};
    return each_op(&ops, count_op, out_census);
}

static enum room_level level_of(const struct commit *c, const struct census *census)
{
    const uint64_t page_size = sdb__pager_page_size(c->db->pager), freed = census->freed_bytes;
    const bool deletes_rows = c->options->writes && c->options->writes->deletes_rows;
    const bool deletes_more =
        census->drops || census->deletions > census->puts || (census->ranges && deletes_rows);

    if (census->drops && !census->puts) return ROOM_DROP;
    if (c->is_step && freed && census->put_bytes <= freed + freed / STEP_GROWTH_SHARE + page_size)
        return ROOM_REWRITE;
    if ((deletes_more && census->put_bytes <= page_size) || freed > 2 * census->put_bytes)
        return ROOM_DELETE;
    return census->drops || census->deletions || deletes_rows ? ROOM_MIXED : ROOM_ADD;
}

/* ---- the pages ---- */

struct estimate {
    sdb_db *db;
    bool has_readers;
    struct btree_footprint footprint;
    uint64_t pages, extent_bytes; /* beside the footprint */
};

static bool has_other_readers(const struct commit *c)
{
    return c->db->snapshot_count > (c->options->snapshot != NULL);
}

/* For a reader, each key of the range is deleted by itself (delrange.c). */
static sdb_status add_tombstones(struct estimate *e, sdb_keyspace *keyspace, const struct kv_op *op)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    const struct bytes *upper = op_upper(op);
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    sdb__scan_limit(&scan, NULL, upper);
    for (status = sdb__scan_seek(&scan, op->key, false); status == SDB_OK;
         status = sdb__scan_next(&scan)) {
        const struct bytes key = {scan.key.data, scan.key.size};

        if (upper && compare_bytes(key.data, key.size, upper->data, upper->size) >= 0) break;
        status = sdb__btree_footprint_add(&e->footprint, &keyspace->tree, key, FOOTPRINT_REPLACE,
                                          LSM_PAYLOAD_BYTES);
        if (status != SDB_OK) break;
    }
    sdb__scan_done(&scan);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status add_range(struct estimate *e, sdb_keyspace *keyspace, const struct kv_op *op)
{
    const struct lsm *lsm = keyspace->lsm;

    if (is_whole_keyspace(op)) e->pages += lsm ? 2 * DROP_PAGES : DROP_PAGES;
    else e->pages += CUT_PAGES * (lsm ? lsm->newest->count + 1 + lsm->has_large : 1);
    /* While a merge runs, no table is dropped, so each gets a new root (lsm_cut.c). */
    for (size_t i = 0; lsm && lsm->merge && i < lsm->newest->count; i++)
        e->pages += lsm->newest->runs[i].count;
    if (lsm && e->has_readers) return add_tombstones(e, keyspace, op);
    return sdb__btree_footprint_cut(&e->footprint, &keyspace->tree, is_whole_keyspace(op));
}

/* `keyspace` is NULL if the commit creates it. */
static sdb_status add_key(struct estimate *e, const sdb_keyspace *keyspace, const struct kv_op *op)
{
    const struct btree created = {e->db->pager, PAGE_NONE, .id = op->keyspace};
    const struct lsm *lsm = keyspace ? keyspace->lsm : NULL;
    const bool is_put = op->code == OP_PUT || op->code == OP_MERGE;
    const bool is_large =
        op->code == OP_PUT && !sdb__op_is_inline(sdb__pager_page_size(e->db->pager), op);
    const size_t head_bytes = op->time ? NODE_EXPIRY_HEAD : 0;
    const size_t payload_bytes = head_bytes + (is_large ? EXTENT_PAYLOAD_BYTES : op->value.size);
    enum footprint_change change = op->code == OP_MERGE ? FOOTPRINT_EDIT : FOOTPRINT_PUT;

    if (!is_put) change = FOOTPRINT_DELETE;
    if (is_large) e->extent_bytes += op->value.size + op->value.size / SEAL_SHARE + SPACE_BLOCK;
    if (!lsm)
        return sdb__btree_footprint_add(&e->footprint, keyspace ? &keyspace->tree : &created,
                                        op->key, change, payload_bytes);
    if (is_large || lsm->has_large)
        TRY(sdb__btree_footprint_add(&e->footprint, &lsm->large->tree, op->key, change,
                                     head_bytes + EXTENT_PAYLOAD_BYTES));
    return sdb__btree_footprint_add(&e->footprint, &keyspace->tree, op->key,
                                    is_put ? change : FOOTPRINT_REPLACE,
                                    payload_bytes + LSM_PAYLOAD_BYTES);
}

static sdb_status add_op(void *context, const struct kv_op *op)
{
    struct estimate *e = context;
    sdb_keyspace *keyspace = sdb__keyspace_by_id(e->db, op->keyspace);

    if (op->superseded) return SDB_OK;
    if (keyspace && keyspace->dropped) keyspace = NULL; /* validation will refuse the commit */
    if (op->code == OP_DELRANGE && keyspace) return add_range(e, keyspace, op);
    if (op_is_keyed(op->code)) return add_key(e, keyspace, op);
    e->pages += DROP_PAGES;
    return SDB_OK;
}

static sdb_status count_pages(struct estimate *e, op_source_fn each, void *source,
                              struct room_claim *claim)
{
    const uint32_t page_size = sdb__pager_page_size(e->db->pager);

    e->footprint.allocator = e->db->allocator;
    const sdb_status status = each(source, add_op, e);
    const struct footprint_bytes bytes = sdb__btree_footprint_bytes(&e->footprint, page_size);

    claim->replaced_bytes = bytes.rewritten;
    claim->page_bytes = bytes.rewritten + bytes.added + (COMMIT_PAGES + e->pages) * page_size;
    sdb__btree_footprint_done(&e->footprint);
    return status;
}

sdb_status sdb__commit_count_later_pages(sdb_db *db, op_source_fn each, void *source,
                                         struct room_claim *claim)
{
    struct estimate e = {db, .has_readers = true};

    TRY(count_pages(&e, each, source, claim));
    claim->page_bytes += e.extent_bytes;
    return SDB_OK;
}

uint64_t sdb__commit_bound_pages(sdb_db *db, uint64_t pages, uint64_t bytes)
{
    const uint64_t page_size = sdb__pager_page_size(db->pager);
    const uint64_t all_pages = 2 * sdb__pager_content_bytes(db->pager) / page_size;

    return ((pages < all_pages ? pages : all_pages) + COMMIT_PAGES) * page_size +
           bytes * (SPACE_PER_OP_BYTE - 1);
}

/* Applying a spill frees its blocks, but not its large values. */
static uint64_t reusable_spill_bytes(const struct commit *c)
{
    const struct spill *spill = c->options->writes ? c->options->writes->spill : NULL;
    uint64_t bytes = 0;

    if (!spill || spill->pager != c->db->pager || c->kind->rereads_writes) return 0;
    for (size_t i = 0; i < spill->runs->count; i++)
        bytes += spill->runs->blocks[i].extent.size + spill->runs->blocks[i].more.size;
    return bytes - bytes / SPILL_WASTE_SHARE;
}

/* The leaves also show what the commit really deletes, which may change its level. */
static sdb_status measure_by_count(const struct commit *c, struct census census,
                                   struct room_claim *claim)
{
    struct commit_ops ops = {c->catalog, c->options->writes};
    struct estimate e = {c->db, .has_readers = has_other_readers(c)};

    claim->spill_bytes = reusable_spill_bytes(c);
    TRY(count_pages(&e, each_op, &ops, claim));
    if (!sdb__prepared_changes(c->db, c->options->writes)) {
        if (census.puts && census.btree_deletions > e.footprint.deleted_keys)
            census.deletions -= census.btree_deletions - e.footprint.deleted_keys;
        census.freed_bytes = e.footprint.freed_bytes;
        claim->level = level_of(c, &census);
    }
    return sdb__disk_room_measure(c->db, claim) ? SDB_OK : SDB_END;
}

sdb_status sdb__commit_measure_room(const struct commit *c, struct room_claim *claim)
{
    static const struct write_set none;
    sdb_db *db = c->db;
    const struct write_set *w = c->options->writes ? c->options->writes : &none;
    const struct write_set *catalog = c->catalog ? c->catalog : &none;
    const uint64_t bytes = w->bytes + catalog->bytes;
    uint64_t pages = (w->count + catalog->count) * PAGES_PER_OP + w->range_ops * PAGES_PER_RANGE;

    ASSERT_HELD(&db->commit_lock);
    if (w->range_ops && has_other_readers(c)) pages = UINT64_MAX;
    *claim = (struct room_claim){ROOM_ADD, .log_bytes = bytes, .writes = c->options->writes,
                                 .page_bytes = sdb__commit_bound_pages(db, pages, bytes)};
    if (!w->spill && !sdb__prepared_changes(db, w) &&
        disk_room_spend(db, claim->log_bytes + claim->page_bytes))
        return SDB_OK;
    const bool fits = sdb__disk_room_measure(db, claim);

    if ((fits && !disk_is_short(db)) || commit_is_decided(c)) return SDB_OK;
    struct census census;

    TRY(take_census(c, &census));
    claim->level = level_of(c, &census);
    if (fits) return SDB_OK;
    const sdb_status status = measure_by_count(c, census, claim);

    if (status != SDB_END || !c->options->writes) return status;
    TRY(sdb__writes_reorder(c->options->writes));
    return measure_by_count(c, census, claim);
}
