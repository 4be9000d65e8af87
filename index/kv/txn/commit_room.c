/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_room.c: bounds the pages that a commit makes dirty, and finds its level.
 *
 * Three bounds are tried in turn: a fixed cost for each operation, twice the content, and a count
 * of the distinct pages on the paths to its keys. Only the last reads pages, under commit_lock, and
 * it is needed only if the others exceed the free space.
 */
#include "index/kv/txn/commit_room.h"

#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "index/btree/btree_footprint.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/scan.h"

/* SQL drops a table by deleting its entry here. The keyspaces go in later commits. */
#define SQL_SCHEMA_NAME "sql/schema"

enum {
    CELL_BYTES = 24, /* beside a key and its value, at most */
    CUT_PAGES = 8,   /* at the two edges of a range, in one tree */
    DROP_PAGES = 2   /* the root, and the catalog */
};

static bool is_whole_keyspace(const struct kv_op *op)
{
    return op->code == OP_DROP || (op->code == OP_DELRANGE && !op->key.size && !op_upper(op));
}

static sdb_status each_op(const struct commit *c,
                          sdb_status (*fn)(void *context, const struct kv_op *op), void *context)
{
    if (c->catalog) TRY(sdb__commit_each_key(c->catalog, fn, context));
    return c->options->writes ? sdb__commit_each_key(c->options->writes, fn, context) : SDB_OK;
}

/* ---- the level ---- */

struct census {
    sdb_db *db;
    uint64_t drops, deletions, puts, put_bytes;
};

static sdb_status count_op(void *context, const struct kv_op *op)
{
    struct census *census = context;
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(census->db, op->keyspace);
    const bool is_schema = keyspace && strcmp(keyspace->name, SQL_SCHEMA_NAME) == 0;

    if (op->superseded || (keyspace && keyspace == census->db->receipts)) return SDB_OK;
    if (is_whole_keyspace(op) || (is_schema && op->code == OP_DEL)) {
        census->drops++;
    } else if (op->code == OP_DEL || op->code == OP_DELRANGE || op->code == OP_REAP) {
        census->deletions += !is_schema;
    } else if (!is_schema) {
        census->puts++;
        census->put_bytes += op->key.size + op->value.size;
    }
    return SDB_OK;
}

static sdb_status find_level(const struct commit *c, enum room_level *out_level)
{
    struct census census = {.db = c->db};

    TRY(each_op(c, count_op, &census));
    if (census.drops && !census.puts) *out_level = ROOM_DROP;
    else if ((census.drops || census.deletions > census.puts) &&
             census.put_bytes <= sdb__pager_page_size(c->db->pager))
        *out_level = ROOM_DELETE;
    else *out_level = census.drops || census.deletions ? ROOM_MIXED : ROOM_ADD;
    return SDB_OK;
}

/* ---- the pages ---- */

struct estimate {
    sdb_db *db;
    bool has_readers;
    struct btree_footprint footprint;
    uint64_t pages, cell_bytes; /* beside the footprint */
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
        e->cell_bytes += key.size + CELL_BYTES;
        status = sdb__btree_footprint_add(&e->footprint, &keyspace->tree, key, FOOTPRINT_REPLACE,
                                          key.size + CELL_BYTES);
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
    return lsm && e->has_readers ? add_tombstones(e, keyspace, op) : SDB_OK;
}

static sdb_status add_op(void *context, const struct kv_op *op)
{
    struct estimate *e = context;
    const uint32_t page_size = sdb__pager_page_size(e->db->pager);
    sdb_keyspace *keyspace = sdb__keyspace_by_id(e->db, op->keyspace);
    const bool is_put = op->code == OP_PUT || op->code == OP_MERGE;
    const bool is_large = op->code == OP_PUT && !sdb__op_is_inline(page_size, op);

    if (op->superseded) return SDB_OK;
    if (keyspace && keyspace->dropped) keyspace = NULL; /* validation will refuse the commit */
    if (op->code == OP_DELRANGE && keyspace) return add_range(e, keyspace, op);
    if (!is_put && op->code != OP_DEL && op->code != OP_REAP) {
        e->pages += DROP_PAGES;
        return SDB_OK;
    }
    const struct lsm *lsm = keyspace ? keyspace->lsm : NULL;
    const enum footprint_change change = is_put ? FOOTPRINT_PUT : FOOTPRINT_DELETE;
    const size_t cell_bytes = op->key.size + CELL_BYTES + (is_large ? 0 : op->value.size);

    if (is_put || lsm) e->cell_bytes += cell_bytes;
    if (!keyspace) return SDB_OK;
    if (lsm && (is_large || lsm->has_large))
        TRY(sdb__btree_footprint_add(&e->footprint, &lsm->large->tree, op->key, change,
                                     cell_bytes));
    return sdb__btree_footprint_add(&e->footprint, &keyspace->tree, op->key,
                                    lsm && !is_put ? FOOTPRINT_REPLACE : change,
                                    op->code == OP_MERGE ? page_size : cell_bytes);
}

static sdb_status count_pages(const struct commit *c, struct room_claim *claim)
{
    struct estimate e = {c->db, has_other_readers(c), {.allocator = c->db->allocator},
                         .pages = COMMIT_PAGES};
    const sdb_status status = each_op(c, add_op, &e);
    const struct footprint_pages pages = sdb__btree_footprint_pages(&e.footprint);
    const uint64_t page_size = sdb__pager_page_size(c->db->pager);

    claim->replaced_bytes = pages.rewritten * page_size;
    claim->page_bytes =
        claim->replaced_bytes + (e.pages + pages.added) * page_size + 2 * e.cell_bytes;
    sdb__btree_footprint_done(&e.footprint);
    return status;
}

sdb_status sdb__commit_measure_room(const struct commit *c, struct room_claim *claim)
{
    static const struct write_set none;
    sdb_db *db = c->db;
    const struct write_set *w = c->options->writes ? c->options->writes : &none;
    const struct write_set *catalog = c->catalog ? c->catalog : &none;
    const uint64_t page_size = sdb__pager_page_size(db->pager), bytes = w->bytes + catalog->bytes;
    const uint64_t all_pages = 2 * sdb__pager_content_bytes(db->pager) + COMMIT_PAGES * page_size;
    uint64_t pages = ((w->count + catalog->count) * PAGES_PER_OP + COMMIT_PAGES +
                      w->range_ops * PAGES_PER_RANGE) * page_size;

    ASSERT_HELD(&db->commit_lock);
    if (pages > all_pages || (w->range_ops && has_other_readers(c))) pages = all_pages;
    *claim = (struct room_claim){ROOM_ADD, .log_bytes = bytes,
                                 .page_bytes = pages + bytes * (SPACE_PER_OP_BYTE - 1)};
    if (!w->spill && disk_room_spend(db, claim->log_bytes + claim->page_bytes)) return SDB_OK;
    const bool fits = sdb__disk_room_measure(db, claim);

    if ((fits && !disk_is_short(db)) || c->kind->is_decided) return SDB_OK;
    TRY(find_level(c, &claim->level));
    if (fits) return SDB_OK;
    TRY(count_pages(c, claim));
    return sdb__disk_room_measure(db, claim) ? SDB_OK : SDB_END;
}
