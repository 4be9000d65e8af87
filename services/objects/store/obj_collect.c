/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_collect.c: garbage collection of blobs, in two phases.
 *
 * Marking moves a staged or released blob without references to OBJ_GARBAGE. Sweeping deletes its
 * data, and then that entry. A crash at any point leaves an entry for the next run.
 */
#include <sdb/encryption.h>

#include "engine/base/mutant.h"
#include "services/objects/store/obj_shards.h"

enum { BLOCKS_PER_COMMIT = 8 };

struct marking {
    enum obj_table table;
    uint64_t now_ms, delay_ms;
    bool purges_plain; /* plain shards of an encrypted database get no delay */
    struct obj_blob blob;
};

static sdb_status mark_blob(struct obj_store *store, void *context)
{
    const struct marking *marking = context;
    struct obj_blob blob = marking->blob;
    bool is_plain = false;
    struct obj_key key;
    sdb_status status;

    TRY(sdb__obj_load_blob(store, marking->table, &blob));
    status = sdb__obj_get(store, obj_id_key(&key, OBJ_BLOBS, blob.id));
    if (status == SDB_NOTFOUND && marking->table == OBJ_STAGED)
        status = sdb__obj_get(store, obj_id_key(&key, OBJ_RELEASED, blob.id));
    if (status == SDB_OK) return obj_delete(store, obj_id_key(&key, marking->table, blob.id));
    if (status != SDB_NOTFOUND) return status;
    if (marking->purges_plain) TRY(sdb__obj_has_plain_shards(store, &blob, &is_plain));
    if (!is_plain &&
        (marking->now_ms < blob.time_ms || marking->now_ms - blob.time_ms < marking->delay_ms))
        return SDB_END;
    if (!MUTANT(objects_collect_without_lock))
        TRY(sdb__model_lock_key(store->txn, store->keyspace, obj_id_key(&key, OBJ_BLOBS, blob.id)));
    TRY(obj_delete(store, obj_id_key(&key, OBJ_STAGED, blob.id)));
    TRY(obj_delete(store, obj_id_key(&key, OBJ_RELEASED, blob.id)));
    return sdb__obj_save_blob(store, OBJ_GARBAGE, &blob);
}

static sdb_status mark_table(sdb_db *db, const sdb_objects_task *task, enum obj_table table,
                             uint64_t delay_ms)
{
    struct marking marking = {table, task->now_ms ? task->now_ms : sdb__db_now_ms(db),
                              .delay_ms = delay_ms};
    sdb_status status;

    marking.purges_plain = sdb_is_encrypted(db) && sdb__obj_check_owner(db) == SDB_OK;
    while ((status = sdb__obj_next_blob(db, table, &marking.blob)) == SDB_OK) {
        TRY(sdb__obj_poll(task));
        if (sdb__obj_is_pinned(db, marking.blob.id)) continue;
        status = sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_NO_SYNC, mark_blob, &marking);
        if (status < SDB_OK && status != SDB_CONFLICT) return status;
    }
    return status == SDB_END ? SDB_OK : status;
}

struct sweep {
    struct obj_id id;
    bool is_done;
};

/* Small commits bound what open snapshots have to keep. */
static sdb_status delete_blocks(struct obj_store *store, void *context)
{
    struct sweep *sweep = context;
    struct obj_key key;
    const sdb_range range = {.prefix = obj_id_key(&key, OBJ_BLOCKS, sweep->id)};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice found;

    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    for (size_t i = 0; status == SDB_OK && i < BLOCKS_PER_COMMIT; i++) {
        status = sdb_cursor_next(cursor, &found, NULL);
        if (status == SDB_OK && found.size > sizeof key.bytes) status = obj_damaged();
        key.size = 0;
        if (status == SDB_OK) status = obj_delete(store, obj_key_add(&key, found.data, found.size));
    }
    sdb_cursor_close(cursor);
    sweep->is_done = status == SDB_END;
    return sweep->is_done ? obj_delete(store, obj_id_key(&key, OBJ_GARBAGE, sweep->id)) : status;
}

/* Returns SDB_END if an active drive is unavailable, so that a later run has to try again. */
static sdb_status delete_shards(sdb_db *db, const struct obj_blob *blob)
{
    struct obj_shards shards = {.blob = *blob, .is_maintenance = true};
    sdb_status status = SDB_OK;

    TRY(sdb_sync(db)); /* a power failure must not bring the object back */
    TRY(sdb__obj_drives_open(db, &shards.drives));
    sdb__obj_shards_apply(&shards, obj_all_shards(blob), DRIVE_REMOVE);
    sdb__obj_shards_remove_plain(&shards);
    for (size_t i = 0; i < OBJ_SHARDS; i++)
        if (shards.failed >> i & 1 && blob->drives[i] < shards.drives->count &&
            shards.drives->is_active[blob->drives[i]])
            status = SDB_END;
    sdb__obj_drives_close(shards.drives);
    return status;
}

static sdb_status sweep_blob(sdb_db *db, sdb_objects_task *task, const struct obj_blob *blob)
{
    TRY(sdb__obj_poll(task));
    if (sdb__obj_is_pinned(db, blob->id)) return SDB_END;
    if (obj_shard_count(blob->storage)) TRY(delete_shards(db, blob));
    for (struct sweep sweep = {.id = blob->id}; !sweep.is_done;)
        TRY(sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_NO_SYNC, delete_blocks, &sweep));
    task->collected_blobs++;
    return SDB_OK;
}

sdb_status sdb_objects_collect(sdb_db *db, sdb_objects_task *task)
{
    struct obj_blob blob = {0};
    sdb_status status;
    bool is_owner;

    TRY(sdb__obj_check_task(db, task));
    TRY(mark_table(db, task, OBJ_STAGED, OBJ_STAGING_LEASE_MS));
    TRY(mark_table(db, task, OBJ_RELEASED, task->grace_ms));
    is_owner = sdb__obj_check_owner(db) == SDB_OK;
    while ((status = sdb__obj_next_blob(db, OBJ_GARBAGE, &blob)) == SDB_OK) {
        status = is_owner || !obj_shard_count(blob.storage) ? sweep_blob(db, task, &blob)
                                                            : sdb__obj_poll(task);
        if (status < SDB_OK) return status;
    }
    if (status != SDB_END) return status;
    return is_owner ? SDB_OK : sdb__obj_check_owner(db);
}
