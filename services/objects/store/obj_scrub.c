/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_scrub.c: verifies shards, rebuilds the bad ones, and moves them after a change of drives.
 *
 * A shard is repaired in place. Its intact pieces are rewritten with the same bytes, so concurrent
 * readers and crashes do no harm. A moved shard is removed after its new place is durable.
 *
 * Plain shards of an encrypted database are encrypted like a move of all of them, to other names.
 */
#include <sdb/encryption.h>

#include "services/objects/store/obj_shards.h"

enum {
    REPAIR_INTERVAL_MS = 3600 * 1000,
    FAILURE_RESOLUTION_MS = 60 * 1000, /* failures are recorded at most this often */
    COMMIT_MARGIN_MS = 10 * 60 * 1000  /* a scrub may miss a blob that failed this long before it */
};

struct scrub {
    sdb_db *db;
    sdb_objects_task *task;
    uint8_t *buffer;
    bool may_move;
    uint64_t start_ms, unrepaired_before;
    struct obj_shards source, target;
};

/* Assigns new drives to the shards whose drive is no longer among the blob's. Returns them. */
static unsigned plan_moves(const struct obj_drives *drives, struct obj_blob *blob)
{
    const unsigned count = obj_shard_count(blob->storage);
    struct obj_blob wanted = *blob;
    unsigned moved = 0, next = 0;

    if (sdb__obj_place(drives, &wanted) != SDB_OK) return 0; /* too few drives: all shards stay */
    for (unsigned i = 0; i < count; i++) {
        if (memchr(wanted.drives, blob->drives[i], count)) continue;
        while (memchr(blob->drives, wanted.drives[next], count)) next++;
        blob->drives[i] = wanted.drives[next];
        moved |= 1u << i;
    }
    return moved;
}

static bool uses_retired_drive(const struct obj_shards *shards)
{
    for (unsigned i = 0; i < obj_shard_count(shards->blob.storage); i++) {
        const unsigned drive = shards->blob.drives[i];

        if (drive < shards->drives->count && !shards->drives->is_active[drive]) return true;
    }
    return false;
}

static sdb_status load_current(struct obj_store *store, void *blob)
{
    return sdb__obj_load_blob(store, OBJ_BLOBS, blob);
}

/* Returns SDB_END if another scrub has moved the blob meanwhile. */
static sdb_status record_moves(struct obj_store *store, void *context)
{
    const struct scrub *scrub = context;
    struct obj_blob blob = scrub->source.blob;

    TRY(load_current(store, &blob));
    if (memcmp(blob.drives, scrub->source.blob.drives, OBJ_SHARDS) != 0 ||
        blob.uses_late_key != scrub->source.blob.uses_late_key)
        return SDB_END;
    blob.uses_late_key = scrub->target.blob.uses_late_key;
    for (size_t i = 0; i < OBJ_SHARDS; i++)
        if (!(scrub->target.failed >> i & 1)) blob.drives[i] = scrub->target.blob.drives[i];
    sdb_txn_set_durability(store->txn, SDB_DURABILITY_FULL);
    return sdb__obj_save_blob(store, OBJ_BLOBS, &blob);
}

static sdb_status rebuild(struct scrub *scrub, unsigned mask)
{
    const struct obj_drives *drives = scrub->target.drives;
    const struct obj_blob *blob = &scrub->target.blob;

    if (blob->storage == SDB_STORAGE_ERASURE) TRY(sdb__obj_erasure_load());
    for (size_t i = 0; i < OBJ_SHARDS; i++)
        if (mask >> i & 1 && blob->drives[i] < drives->count &&
            !drive_is_node(drives->names[blob->drives[i]]))
            ASIDE(sdb__obj_create_folder(scrub->db, drives->names[blob->drives[i]]));
    for (uint64_t block = 0; block * OBJ_BLOCK_BYTES < blob->size; block++) {
        TRY(sdb__obj_poll(scrub->task));
        TRY(sdb__obj_shards_read(&scrub->source, block, scrub->buffer));
        sdb__obj_shards_write(&scrub->target, mask, block, scrub->buffer);
    }
    sdb__obj_shards_apply(&scrub->target, mask, DRIVE_SYNC);
    return SDB_OK;
}

static void remove_shards(struct obj_shards *shards, unsigned mask)
{
    sdb__obj_shards_close(shards);
    sdb__obj_shards_apply(shards, mask, DRIVE_REMOVE);
}

/* The encrypted shards must survive one more loss, and be no fewer than the intact ones. */
static bool may_replace_plain_shards(const struct scrub *scrub, unsigned bad)
{
    const unsigned failed = obj_mask_size(scrub->target.failed);
    const bool is_erasure = scrub->target.blob.storage == SDB_STORAGE_ERASURE;

    return failed <= obj_mask_size(bad) &&
           failed < (is_erasure ? OBJ_PARITY_SHARDS : OBJ_COPIES - 1);
}

static sdb_status repair(struct scrub *scrub, unsigned bad, unsigned moved)
{
    const sdb_status rebuilt = rebuild(scrub, bad | moved);
    const unsigned written = (bad | moved) & ~scrub->target.failed;
    struct obj_blob current = scrub->source.blob;
    sdb_status status;

    if (rebuilt != SDB_CORRUPT) TRY(rebuilt);
    if (rebuilt == SDB_OK && current.uses_late_key != scrub->target.blob.uses_late_key &&
        !may_replace_plain_shards(scrub, bad)) {
        scrub->task->degraded_blobs++;
        return SDB_OK;
    }
    status = rebuilt == SDB_OK && moved & written
                 ? sdb__obj_with(scrub->db, NULL, NULL, OBJ_WRITE, record_moves, scrub)
                 : sdb__obj_with(scrub->db, NULL, NULL, 0, load_current, &current);
    if (status == SDB_NOTFOUND) remove_shards(&scrub->target, moved); /* deleted meanwhile */
    if (status != SDB_OK) return status < SDB_OK ? status : SDB_OK;
    if (rebuilt == SDB_CORRUPT) {
        scrub->task->lost_blobs++;
        return SDB_OK;
    }
    remove_shards(&scrub->source, moved & written);
    scrub->task->repaired_shards += obj_mask_size(bad & written);
    scrub->task->moved_shards += obj_mask_size(moved & written);
    scrub->task->degraded_blobs += scrub->target.failed || uses_retired_drive(&scrub->target);
    return SDB_OK;
}

static sdb_status check_blob(struct scrub *scrub)
{
    struct obj_shards *source = &scrub->source;
    unsigned moved = scrub->may_move ? plan_moves(source->drives, &scrub->target.blob) : 0;

    if (scrub->may_move && sdb_is_encrypted(scrub->db)) {
        TRY(sdb__obj_require_drive_key(source->drives));
        if (source->blob.uses_late_key) TRY(sdb_sync(scrub->db)); /* its record must be durable */
        sdb__obj_shards_remove_plain(source);
        scrub->target.blob.uses_late_key = source->drives->is_key_late;
        if (scrub->target.blob.uses_late_key != source->blob.uses_late_key)
            moved = obj_all_shards(&source->blob);
    }
    for (uint64_t block = 0; block * OBJ_BLOCK_BYTES < source->blob.size; block++) {
        TRY(sdb__obj_poll(scrub->task));
        sdb__obj_shards_verify(source, block, scrub->buffer);
        scrub->task->scrubbed_bytes += obj_block_size(&source->blob, block);
        if (source->failed == obj_all_shards(&source->blob)) break;
    }
    if (source->failed | moved) return repair(scrub, source->failed, moved);
    scrub->task->degraded_blobs += uses_retired_drive(source);
    return SDB_OK;
}

static sdb_status scrub_blob(struct scrub *scrub, const struct obj_blob *blob)
{
    struct obj_pin pin = {.blobs = blob, .count = 1};
    struct obj_drives *drives;
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb_keyspace_open(scrub->db, OBJ_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    TRY(sdb__obj_drives_open(scrub->db, &drives));
    scrub->source = scrub->target = (struct obj_shards){drives, *blob, .is_maintenance = true};
    status = sdb__obj_pin(keyspace, &pin);
    if (status == SDB_OK) status = check_blob(scrub);
    sdb__obj_unpin(&pin);
    sdb__obj_shards_close(&scrub->source);
    sdb__obj_shards_close(&scrub->target);
    sdb__obj_drives_close(drives);
    return status;
}

/* ---- scheduling --------------------------------------------------------------------------- */

static sdb_status save_time(struct obj_store *store, enum obj_table table)
{
    const uint64_t time = htole64(store->now_ms);
    struct obj_key key;

    return obj_put(store, obj_table_key(&key, table), (sdb_slice){&time, sizeof time});
}

/* A missing time is 0. */
static sdb_status load_time(struct obj_store *store, enum obj_table table, uint64_t *out_ms)
{
    struct obj_key key;
    const sdb_status status = sdb__obj_get(store, obj_table_key(&key, table));

    *out_ms = 0;
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (store->value.size != sizeof(uint64_t)) return obj_damaged();
    *out_ms = get_u64(store->value.data);
    return SDB_OK;
}

static sdb_status record_failure(struct obj_store *store, void *context)
{
    uint64_t failure_ms;

    (void)context;
    TRY(load_time(store, OBJ_LAST_FAILURE, &failure_ms));
    if (store->now_ms - failure_ms < FAILURE_RESOLUTION_MS) return SDB_OK;
    return save_time(store, OBJ_LAST_FAILURE);
}

sdb_status sdb__obj_request_repair(sdb_db *db)
{
    return sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_NO_SYNC, record_failure, NULL);
}

static sdb_status record_scrub(struct obj_store *store, void *context)
{
    const struct scrub *scrub = context;
    uint64_t failure_ms;
    struct obj_key key;

    TRY(save_time(store, OBJ_LAST_SCRUB));
    if (scrub->task->degraded_blobs + scrub->task->lost_blobs > scrub->unrepaired_before)
        return save_time(store, OBJ_LAST_FAILURE);
    TRY(load_time(store, OBJ_LAST_FAILURE, &failure_ms));
    if (!failure_ms || failure_ms + COMMIT_MARGIN_MS > scrub->start_ms) return SDB_OK;
    return obj_delete(store, obj_table_key(&key, OBJ_LAST_FAILURE));
}

/* Returns SDB_END if no scrub is due. */
static sdb_status check_due(struct obj_store *store, void *context)
{
    uint64_t interval_ms = *(const uint64_t *)context, scrub_ms, failure_ms;

    TRY(load_time(store, OBJ_LAST_SCRUB, &scrub_ms));
    TRY(load_time(store, OBJ_LAST_FAILURE, &failure_ms));
    if (failure_ms && interval_ms > REPAIR_INTERVAL_MS) interval_ms = REPAIR_INTERVAL_MS;
    return store->now_ms - scrub_ms >= interval_ms ? SDB_OK : SDB_END;
}

/* After an error the scrub runs, and reports it. */
bool sdb__obj_is_scrub_due(sdb_db *db, uint64_t interval_ms)
{
    return sdb__obj_with(db, NULL, NULL, 0, check_due, &interval_ms) <= SDB_OK;
}

sdb_status sdb_objects_scrub(sdb_db *db, sdb_objects_task *task)
{
    struct scrub scrub = {.db = db, .task = task};
    struct obj_blob blob = {0};
    sdb_status status;

    TRY(sdb__obj_check_task(db, task));
    status = sdb__obj_check_owner(db);
    if (status != SDB_DENIED) TRY(status);
    scrub.may_move = status == SDB_OK;
    scrub.start_ms = sdb__db_now_ms(db);
    scrub.unrepaired_before = task->degraded_blobs + task->lost_blobs;
    scrub.buffer = sdb__mem_alloc(db->allocator, OBJ_STRIPE_BYTES);
    if (!scrub.buffer) return SDB_NOMEM;
    do {
        status = sdb__obj_next_blob(db, OBJ_BLOBS, &blob);
        if (status == SDB_OK)
            status = obj_shard_count(blob.storage) ? scrub_blob(&scrub, &blob)
                                                   : sdb__obj_poll(task);
    } while (status == SDB_OK);
    sdb__mem_free(db->allocator, scrub.buffer);
    if (status == SDB_END)
        status = sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_NO_SYNC, record_scrub, &scrub);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}
