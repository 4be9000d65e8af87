/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_build.c: tables made out of entries that come in the order of their keys.
 *
 * Idea: a table is a tree with full pages (index/btree/btree_build.h) and a filter, written past
 *   the cache. It enters page map and catalog when it is whole.
 * Invariants: I1 whatever is made is a cut-off tree in the catalog from the instant at which it has
 *   pages: what a crash leaves of a merge is freed. I2 tables are parted only between keys that a
 *   short key parts.
 * Costs: some 100 ns an entry; commits wait for a table's pages to be entered, 0.1 ms.
 * Not here: which entries (lsm_merge.c).
 */
#include "index/kv/lsm/lsm_build.h"

#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/lsm/lsm_room.h"

enum { RESERVED = 64, PACED = 256 * 1024 };

void sdb__lsm_build_begin(struct lsm_build *b, sdb_keyspace *keyspace, unsigned filter_bits)
{
    sdb_db *db = keyspace->db;

    *b = (struct lsm_build){.keyspace = keyspace, .filter_bits = filter_bits,
                             .table_bytes = sdb__lsm_table_bytes(db), .bulk = {.pager = db->pager}};
    b->tree = (struct btree_build){.allocator = db->allocator, .bulk = &b->bulk,
                                   .id = keyspace->tree.id};
}

void sdb__lsm_build_lower(struct lsm_build *b, struct bytes lower)
{
    if (lower.size) memcpy(b->lower, lower.data, lower.size);
    b->lower_size = lower.size;
}

/* Makes the pages of table and filter the pager's, and enters both in the catalog as cut off. */
static sdb_status adopt(struct lsm_build *b, const struct lsm_table *table)
{
    const struct btree filter = lsm_filter_tree(table);
    sdb_db *db = b->keyspace->db;
    sdb_status status;

    TRY(sdb__disk_room_require(db, b->load ? ROOM_ADD : ROOM_REWRITE, 0));
    TRY(sdb__pager_reserve(db->pager, RESERVED));
    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__db_alive(db);
    if (status == SDB_OK) status = sdb__bulk_adopt(&b->bulk);
    if (status == SDB_OK) {
        db->changed = true;
        status = sdb__keyspace_keep_load(db, &table->tree, b->load);
        if (status == SDB_OK) status = sdb__keyspace_keep_load(db, &filter, b->load);
        if (status != SDB_OK) status = sdb__db_kill(db, status);
    }
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* Makes the table, and sets it beside the others. */
static sdb_status end_table(struct lsm_build *b)
{
    sdb_db *db = b->keyspace->db;
    struct lsm_table *table;
    sdb_status status;

    if (b->count == 0) return SDB_OK;
    TRY(sdb__mem_reserve(db->allocator, &b->tables, &b->table_capacity, b->table_count + 1,
                         sizeof *b->tables));
    table = sdb__mem_zalloc(db->allocator, 1, sizeof *table);
    if (!table) return SDB_NOMEM;
    table->lower_size = b->lower_size;
    memcpy(table->lower, b->lower, b->lower_size);
    table->entries = b->entries;
    table->bytes = b->bytes;
    table->deleted = b->deleted;
    table->stale_ms = sdb__halflife_end(&b->halflife);
    status = sdb__btree_build_end(&b->tree, &table->tree);
    if (status == SDB_OK)
        status = sdb__filter_make(db->allocator, &b->bulk, table->tree.id, b->hashes, b->count,
                                  b->filter_bits, &table->filter_root);
    if (status == SDB_OK) status = sdb__bulk_write(&b->bulk);
    if (status == SDB_OK) status = adopt(b, table);
    if (status != SDB_OK) {
        sdb__mem_free(db->allocator, table);
        return status;
    }
    sdb__lsm_common_add(b->common, b->hashes, b->count);
    b->tables[b->table_count++] = table;
    b->count = b->entries = b->bytes = b->deleted = b->shorter = 0;
    b->halflife = (struct halflife){0};
    return sdb__filter_open(db->allocator, db->pager, table->tree.id, table->filter_root,
                            &table->filter);
}

uint64_t sdb__lsm_table_bytes(const sdb_db *db)
{
    enum { DISK_SHARE = 256 };
    const uint64_t bytes =
        lsm_within_share(db->options.lsm_memory_bytes / 4, db->room.total_bytes, DISK_SHARE);

    return bytes < LSM_TABLE_BYTES ? bytes : LSM_TABLE_BYTES;
}

static bool is_over(void *build)
{
    const struct lsm_build *b = build;

    return atomic_load_explicit(&b->keyspace->db->closing, memory_order_relaxed) ||
           (b->stopped && atomic_load_explicit(b->stopped, memory_order_relaxed));
}

/* Waits until merges may write more; not for a load, which somebody waits for. */
static void keep_pace(struct lsm_build *b)
{
    sdb_db *db = b->keyspace->db;
    sdb_rate_answer answer;

    if (db->merge_pace && !b->load) {
        (void)sdb_limiter_take(db->merge_pace, b->unpaced, sdb__clock_now_ns(), &answer);
        (void)sdb__clock_sleep_unless(answer.wait_ns, is_over, b);
    }
    b->unpaced = 0;
}

/* Does the key begin as no other key of the table does? */
static bool is_new_prefix(const struct lsm_build *b, struct bytes last, struct bytes key)
{
    size_t size = b->keyspace->lsm->filter_prefix;

    return size && key.size >= size &&
           (b->count == 0 || last.size < size || memcmp(last.data, key.data, size) != 0);
}

sdb_status sdb__lsm_build_add(struct lsm_build *b, struct bytes key, enum node_kind kind,
                              struct bytes payload)
{
    const struct bytes last = {b->tree.last.data, b->tree.last.size};
    enum node_kind form = kind;
    struct bytes value = payload;
    uint64_t expiry;

    if (b->tree.open && compare_keys(last, key) >= 0)
        return FAIL(
            SDB_CORRUPT,
            "%s: tables of keyspace \"%s\" are out of order: run sdb check, then restore a backup",
            b->keyspace->db->path, b->keyspace->name);
    if (b->bytes + b->shorter >= b->table_bytes) {
        size_t size = separator_size(last, key);

        if (size <= LSM_LOWER_MOST) {
            TRY(end_table(b));
            sdb__lsm_build_lower(b, (struct bytes){key.data, size});
        }
    }
    TRY(sdb__mem_reserve(b->keyspace->db->allocator, &b->hashes, &b->capacity, b->count + 2,
                         sizeof *b->hashes));
    if (is_new_prefix(b, last, key))
        b->hashes[b->count++] = sdb__filter_hash(
            (struct bytes){key.data, b->keyspace->lsm->filter_prefix});
    b->hashes[b->count++] = sdb__filter_hash(key);
    b->entries++;
    expiry = node_take_expiry(&form, &value);
    b->deleted += expiry == EXPIRY_DELETED;
    sdb__halflife_add(&b->halflife, expiry ? expiry : HALFLIFE_NEVER);
    b->bytes += key.size + payload.size;
    b->unpaced += key.size + payload.size;
    if (b->unpaced >= PACED) keep_pace(b);
    return sdb__btree_build_add(&b->tree, key, kind, payload);
}

sdb_status sdb__lsm_build_finish(struct lsm_build *b)
{
    return end_table(b);
}

void sdb__lsm_build_discard(struct lsm_build *b)
{
    for (size_t i = 0; i < b->table_count; i++)
        sdb__lsm_table_give_up(b->keyspace->db, b->tables[i]);
    b->table_count = 0;
}

void sdb__lsm_build_done(struct lsm_build *b)
{
    const sdb_allocator *allocator = b->keyspace->db->allocator;

    sdb__btree_build_done(&b->tree);
    sdb__bulk_done(&b->bulk);
    sdb__mem_free(allocator, b->tables);
    sdb__mem_free(allocator, b->hashes);
}
