/* SPDX-License-Identifier: Apache-2.0 */
/*
 * objects_backup.c: puts the blobs that are on drives into a cluster's backup, and takes them out.
 *
 * Blobs never change, and outlive their last reference by the grace period. A listing after the cut
 * therefore finds every blob of the cut, in use or released. A restore stores them in the database,
 * so the new cluster needs no drives, and never touches those of the old one.
 */
#include <stdlib.h>

#include "services/objects/http/objects_service.h"
#include "services/objects/store/obj_shards.h"

/* A blob's time is that of a node's clock when its commit began, so it may be this much older. */
enum { BLOB_SLACK_MS = 10 * 60 * 1000 };

struct blob_list {
    struct obj_blob *items;
    size_t count, capacity;
};

struct blob_export {
    sdb_db *db;
    struct blob_list listed, earlier; /* each is sorted by id */
    size_t at;
    uint64_t block;
    struct obj_shards shards;
    struct buffer buffer;
    struct obj_key key;
};

static int compare_blob_ids(const void *a, const void *b)
{
    return memcmp(&((const struct obj_blob *)a)->id, &((const struct obj_blob *)b)->id,
                  OBJ_ID_BYTES);
}

/* ---- Backing up ---- */

static void close_export_drives(struct blob_export *export)
{
    sdb__obj_shards_close(&export->shards);
    sdb__obj_drives_close(export->shards.drives);
    export->shards = (struct obj_shards){0};
}

static sdb_status list_table(struct blob_export *export, enum obj_table table, uint64_t since_ms)
{
    struct blob_list *list = &export->listed;
    struct obj_blob blob = {0};
    sdb_status status;

    while ((status = sdb__obj_next_blob(export->db, table, &blob)) == SDB_OK) {
        if (!obj_shard_count(blob.storage) || blob.time_ms + BLOB_SLACK_MS < since_ms) continue;
        TRY(sdb__mem_reserve(export->db->allocator, &list->items, &list->capacity, list->count + 1,
                             sizeof blob));
        list->items[list->count++] = blob;
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__objects_list_blobs(sdb_db *db, uint64_t since_ms, void **state)
{
    struct blob_export *export =
        *state ? *state : sdb__mem_zalloc(db->allocator, 1, sizeof *export);
    sdb_status status;

    if (!export) return SDB_NOMEM;
    *state = export;
    const struct blob_list spare = export->earlier;

    export->db = db;
    export->earlier = export->listed;
    export->listed = spare;
    export->listed.count = export->at = export->block = 0;
    close_export_drives(export);
    status = sdb__obj_drives_open(db, &export->shards.drives);
    if (status == SDB_NOTFOUND || (status == SDB_OK && !export->shards.drives->count))
        return SDB_OK;
    TRY(status);
    /* In this order, a blob that is released meanwhile is found at least once. */
    TRY(list_table(export, OBJ_BLOBS, since_ms));
    TRY(list_table(export, OBJ_RELEASED, since_ms ? since_ms : sdb__db_now_ms(db)));
    if (export->listed.count)
        qsort(export->listed.items, export->listed.count, sizeof(struct obj_blob),
              compare_blob_ids);
    return SDB_OK;
}

/* A scrub may have moved the shards since the listing. */
static sdb_status read_blob_block(struct blob_export *export, struct obj_blob *blob)
{
    struct obj_shards *shards = &export->shards;
    sdb_keyspace *keyspace = NULL;

    if (!export->block) sdb__obj_shards_close(shards);
    shards->blob = *blob;
    TRY(sdb__buffer_reserve(export->db->allocator, &export->buffer, OBJ_STRIPE_BYTES));
    if (sdb__obj_shards_read(shards, export->block, export->buffer.data) == SDB_OK) return SDB_OK;
    TRY(sdb_keyspace_open(export->db, OBJ_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    ASIDE(sdb__obj_reload_blob(keyspace, OBJ_BLOBS, blob));
    close_export_drives(export);
    shards->blob = *blob;
    TRY(sdb__obj_drives_open(export->db, &shards->drives));
    return sdb__obj_shards_read(shards, export->block, export->buffer.data);
}

static bool was_exported(const struct blob_export *export, const struct obj_blob *blob)
{
    return (export->at && compare_blob_ids(blob - 1, blob) == 0) ||
           (export->earlier.count && bsearch(blob, export->earlier.items, export->earlier.count,
                                             sizeof *blob, compare_blob_ids));
}

/*
 * A released blob may have been collected. In the rare case that a cut needs it, a restore fails.
 */
sdb_status sdb__objects_next_block(void *state, sdb_slice *out_key, sdb_slice *out_value)
{
    struct blob_export *export = state;

    for (; export->at < export->listed.count; export->at++, export->block = 0) {
        struct obj_blob *blob = &export->listed.items[export->at];
        sdb_status status;

        if (export->block * OBJ_BLOCK_BYTES >= blob->size || was_exported(export, blob)) continue;
        status = read_blob_block(export, blob);
        if (status == SDB_CORRUPT && !blob->references) continue;
        if (status != SDB_OK)
            return sdb__status_add(status < SDB_OK ? status : SDB_IO, "cannot read an object from "
                                   "its drives; see 'sdb objects maintain' and objects.grace");
        *out_value = (sdb_slice){export->buffer.data, obj_block_size(blob, export->block)};
        *out_key = obj_block_key(&export->key, blob->id, export->block++);
        return SDB_OK;
    }
    close_export_drives(export);
    return SDB_END;
}

void sdb__objects_free_export(void *state)
{
    struct blob_export *export = state;
    const sdb_allocator *allocator = export->db->allocator;

    close_export_drives(export);
    sdb__buffer_done(allocator, &export->buffer);
    sdb__mem_free(allocator, export->listed.items);
    sdb__mem_free(allocator, export->earlier.items);
    sdb__mem_free(allocator, export);
}

/* ---- Restoring ---- */

struct blob_import {
    sdb_db *pieces_db;
    sdb_keyspace *pieces;
    enum obj_table table;
    struct obj_blob blob;
    uint64_t block;
};

static sdb_status import_block(struct obj_store *store, void *context)
{
    const struct blob_import *import = context;
    sdb_status status = SDB_NOTFOUND;
    struct obj_key room;
    const sdb_slice key = obj_block_key(&room, import->blob.id, import->block);
    sdb_txn *txn = NULL;
    sdb_slice value = {NULL, 0};

    if (import->pieces) TRY(sdb_txn_begin(import->pieces_db, SDB_TXN_READ, &txn));
    if (txn) status = sdb_get(txn, import->pieces, key, &value);
    if (status == SDB_NOTFOUND ||
        (status == SDB_OK && value.size != obj_block_size(&import->blob, import->block)))
        status = FAIL(SDB_CORRUPT, "the backup lacks the data of an object that was on drives");
    if (status == SDB_OK) status = obj_put(store, key, value);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status save_imported_blob(struct obj_store *store, void *context)
{
    const struct blob_import *import = context;

    return sdb__obj_save_blob(store, import->table, &import->blob);
}

/* Only a blob in use needs its data. The collector deletes the records of the others. */
static sdb_status import_table(sdb_db *db, struct blob_import *import)
{
    struct obj_blob *blob = &import->blob;
    sdb_status status;

    while ((status = sdb__obj_next_blob(db, import->table, blob)) == SDB_OK) {
        if (!obj_shard_count(blob->storage)) continue;
        for (import->block = 0;
             import->table == OBJ_BLOBS && import->block * OBJ_BLOCK_BYTES < blob->size;
             import->block++)
            TRY(sdb__obj_with(db, NULL, NULL, OBJ_WRITE, import_block, import));
        blob->storage = SDB_STORAGE_DATABASE;
        memset(blob->drives, 0, sizeof blob->drives);
        TRY(sdb__obj_with(db, NULL, NULL, OBJ_WRITE, save_imported_blob, import));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status forget_drives(struct obj_store *store, void *context)
{
    static const enum obj_table rows[] = {OBJ_DRIVES, OBJ_OWNER, OBJ_LAST_FAILURE};
    struct obj_key key;

    (void)context;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const sdb_status status =
            sdb_del(store->txn, store->keyspace, obj_table_key(&key, rows[i]));

        if (status != SDB_NOTFOUND) TRY(status);
    }
    return SDB_OK;
}

sdb_status sdb__objects_absorb_blobs(sdb_db *db, sdb_db *pieces_db, sdb_keyspace *pieces)
{
    static const enum obj_table tables[] = {OBJ_BLOBS, OBJ_STAGED, OBJ_RELEASED, OBJ_GARBAGE};
    sdb_status status;

    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        TRY(import_table(db, &(struct blob_import){pieces_db, pieces, .table = tables[i]}));
    status = sdb__obj_with(db, NULL, NULL, OBJ_WRITE, forget_drives, NULL);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}
