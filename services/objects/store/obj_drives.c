/* SPDX-License-Identifier: Apache-2.0 */
/* obj_drives.c: the drive table, placement by rendezvous hashing, and shard files in folders. */
#include <limits.h>
#include <sdb/ring.h>
#include <stdio.h>
#include <stdlib.h>

#include "services/objects/store/obj_shards.h"

enum { DRIVE_NAME_MAX = 900, ACTIVE = '+', RETIRED = '-' };

/* ---- the table ---------------------------------------------------------------------------- */

static sdb_status load_table(struct obj_store *store, void *context)
{
    struct obj_drives *drives = context;
    struct buffer *stored = &drives->stored;
    struct obj_key key;
    const sdb_status status =
        sdb__model_get(store->txn, store->keyspace, obj_table_key(&key, OBJ_DRIVES), stored);

    drives->count = 0;
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (stored->size && stored->data[stored->size - 1]) return obj_damaged();
    for (size_t at = 0; at < stored->size; drives->count++) {
        const char *entry = (const char *)stored->data + at;

        if (drives->count == SDB_OBJECT_DRIVES_MAX || (*entry != ACTIVE && *entry != RETIRED))
            return obj_damaged();
        drives->is_active[drives->count] = *entry == ACTIVE;
        drives->names[drives->count] = entry + 1;
        at += strlen(entry) + 1;
    }
    return sdb__obj_load_drive_key(store, drives);
}

/* Folders are on the file system even if the database is in memory or on Ceph. */
static sdb_status new_drives(sdb_db *db, struct obj_drives **out_drives)
{
    struct obj_drives *drives = sdb__mem_zalloc(db->allocator, 1, sizeof *drives);
    sdb_status status = SDB_OK;

    if (!drives) return SDB_NOMEM;
    drives->db = db;
    if (strcmp(sdb__io_name(db->io), "simulated") == 0) drives->io = db->io;
    else status = sdb__io_new(SDB_BACKEND_POSIX, db->allocator, &drives->io);
    if (status == SDB_OK) status = sdb__io_queue_new(drives->io, 1, &drives->queue);
    if (status == SDB_OK) *out_drives = drives;
    else sdb__obj_drives_close(drives);
    return status;
}

sdb_status sdb__obj_drives_open(sdb_db *db, struct obj_drives **out_drives)
{
    struct obj_drives *drives;
    sdb_status status;

    TRY(new_drives(db, &drives));
    status = sdb__obj_with(db, NULL, NULL, 0, load_table, drives);
    if (status == SDB_OK) *out_drives = drives;
    else sdb__obj_drives_close(drives);
    return status;
}

void sdb__obj_drives_close(struct obj_drives *drives)
{
    if (!drives) return;
    sdb__io_queue_free(drives->queue);
    if (drives->io && drives->io != drives->db->io) sdb__io_free(drives->io);
    sdb__buffer_done(drives->db->allocator, &drives->stored);
    sdb__buffer_done(drives->db->allocator, &drives->sealed);
    if (drives->cipher) drives->cipher->close(drives->cipher);
    sdb__mem_free(drives->db->allocator, drives);
}

sdb_status sdb__obj_create_folder(sdb_db *db, const char *folder)
{
    struct obj_drives *drives;
    sdb_status status;

    TRY(new_drives(db, &drives));
    status = sdb__io_folder_make(drives->io, folder);
    if (status == SDB_OK) status = sdb__io_parent_sync(drives->io, folder);
    sdb__obj_drives_close(drives);
    return status == SDB_EXISTS ? SDB_OK : status;
}

static size_t find_drive(const struct obj_drives *drives, const char *name)
{
    size_t at = 0;

    while (at < drives->count && strcmp(drives->names[at], name) != 0) at++;
    return at;
}

static sdb_status activate(struct obj_drives *drives, struct arena *arena, const char *name)
{
    char resolved[PATH_MAX], *copy;
    size_t at, size;

    if (!name || !*name) return FAIL(SDB_INVALID, "the name of a drive is empty");
    /* A known drive may have failed, which must not keep the others from being used. */
    if (!drive_is_node(name) && find_drive(drives, name) == drives->count) {
        TRY(sdb__obj_create_folder(drives->db, name));
        if (sdb__io_is_native(drives->io)) {
            if (!realpath(name, resolved)) return FAIL(SDB_IO, "cannot resolve the path %s", name);
            name = resolved;
        }
    }
    size = strlen(name) + 1;
    at = find_drive(drives, name);
    if (at == SDB_OBJECT_DRIVES_MAX || size > DRIVE_NAME_MAX)
        return FAIL(SDB_LIMIT, "there are at most %d drives, retired ones included, with names "
                    "below %d bytes", SDB_OBJECT_DRIVES_MAX, DRIVE_NAME_MAX);
    if (drives->is_active[at]) return FAIL(SDB_INVALID, "drive %s is listed twice", name);
    copy = sdb__arena_alloc(arena, size);
    if (!copy) return SDB_NOMEM;
    drives->names[at] = memcpy(copy, name, size);
    drives->is_active[at] = true;
    drives->count += at == drives->count;
    return SDB_OK;
}

struct drive_change {
    const char *const *names;
    size_t count;
    struct obj_drives *drives;
};

static sdb_status change_table(struct obj_store *store, void *context)
{
    const struct drive_change *change = context;
    const sdb_allocator *allocator = store->db->allocator;
    struct obj_drives *drives = change->drives;
    struct buffer *value = &store->value;
    struct obj_key key;
    bool is_first;

    TRY(load_table(store, drives));
    is_first = !drives->count;
    memset(drives->is_active, 0, sizeof drives->is_active);
    for (size_t i = 0; i < change->count; i++)
        TRY(activate(drives, &store->arena, change->names[i]));
    for (size_t i = 0; i < drives->count; i++) {
        const char state = drives->is_active[i] ? ACTIVE : RETIRED;

        TRY(sdb__buffer_append(allocator, value, &state, 1));
        TRY(sdb__buffer_append(allocator, value, drives->names[i], strlen(drives->names[i]) + 1));
    }
    if (!compare_bytes(value->data, value->size, drives->stored.data, drives->stored.size))
        return SDB_OK;
    if (is_first) TRY(sdb__obj_save_owner(store, NULL));
    TRY(obj_delete(store, obj_table_key(&key, OBJ_LAST_SCRUB))); /* shards may have to move */
    if (is_first) TRY(sdb__obj_create_drive_key(store));
    return obj_put(store, obj_table_key(&key, OBJ_DRIVES), obj_value(store));
}

sdb_status sdb_objects_set_drives(sdb_db *db, const char *const *drives, size_t count)
{
    struct drive_change change = {drives, count, NULL};
    sdb_status status;

    if (!db || (count && !drives)) return FAIL(SDB_INVALID, "the database or the list is NULL");
    TRY(new_drives(db, &change.drives));
    status = sdb__obj_with(db, NULL, NULL, OBJ_WRITE | OBJ_CREATE, change_table, &change);
    sdb__obj_drives_close(change.drives);
    return status;
}

sdb_status sdb__obj_check_cluster_drives(sdb_db *db)
{
    struct obj_drives *drives;
    sdb_status status = sdb__obj_drives_open(db, &drives);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    for (size_t i = 0; status == SDB_OK && i < drives->count; i++)
        if (drives->is_active[i] && !drive_is_node(drives->names[i]))
            status = FAIL(SDB_INVALID, "in a cluster, each drive must be the URL of a node, but "
                          "the stored list has %s; set a new list", drives->names[i]);
    sdb__obj_drives_close(drives);
    return status;
}

/* ---- placement ---------------------------------------------------------------------------- */

sdb_status sdb__obj_check_drives(sdb_storage_class storage, size_t count)
{
    if (count < obj_shard_count(storage))
        return FAIL(SDB_INVALID, "storage class \"%s\" needs %u drives, but %zu are configured",
                    sdb_storage_class_name(storage), obj_shard_count(storage), count);
    return storage == SDB_STORAGE_ERASURE ? sdb__obj_erasure_load() : SDB_OK;
}

sdb_status sdb__obj_place(const struct obj_drives *drives, struct obj_blob *blob)
{
    sdb_ring_node nodes[SDB_OBJECT_DRIVES_MAX];
    uint8_t positions[SDB_OBJECT_DRIVES_MAX] = {0};
    size_t order[OBJ_SHARDS], count = 0;
    sdb_ring *ring;

    for (size_t i = 0; i < drives->count; i++) {
        if (!drives->is_active[i]) continue;
        positions[count] = (uint8_t)i;
        nodes[count++] = (sdb_ring_node){drives->names[i], 1};
    }
    TRY(sdb__obj_check_drives(blob->storage, count));
    TRY(sdb_ring_new(drives->db->allocator, SDB_RING_RENDEZVOUS, nodes, count, &ring));
    count = sdb_ring_order(ring, (sdb_slice){blob->id.bytes, OBJ_ID_BYTES}, order,
                           obj_shard_count(blob->storage));
    for (size_t i = 0; i < count; i++) blob->drives[i] = positions[order[i]];
    sdb_ring_free(ring);
    return SDB_OK;
}

/* ---- shard files -------------------------------------------------------------------------- */

static sdb_status call_folder(struct obj_drives *drives, const char *folder, struct io_file **file,
                              const struct drive_request *request)
{
    const enum drive_operation operation = request->operation;
    unsigned flags = operation == DRIVE_READ ? 0 : IO_OPEN_WRITE;
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/%s", folder, request->shard) >= (int)sizeof path)
        return FAIL(SDB_LIMIT, "the path of a drive is too long");
    if (operation == DRIVE_REMOVE) {
        const sdb_status status = sdb__io_remove(drives->io, path);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
        return sdb__io_folder_sync(drives->io, folder);
    }
    if (operation == DRIVE_WRITE && !request->offset) flags |= IO_OPEN_CREATE;
    if (!*file) TRY(sdb__io_open(drives->io, path, flags, file));
    if (operation == DRIVE_READ)
        return sdb__io_read(drives->queue, *file, request->data, request->size, request->offset);
    if (operation == DRIVE_WRITE)
        return sdb__io_write(drives->queue, *file, request->data, request->size, request->offset);
    TRY(sdb__io_sync(drives->queue, *file));
    return sdb__io_folder_sync(drives->io, folder);
}

sdb_status sdb__obj_drive_call(struct obj_drives *drives, unsigned drive, struct io_file **file,
                               const struct drive_request *request)
{
    if (drive >= drives->count) return FAIL(SDB_IO, "drive %u is unknown", drive);
    if (drive_is_node(drives->names[drive]))
        return sdb__obj_hooks()->call_node(drives->db, drives->names[drive], request);
    return call_folder(drives, drives->names[drive], file, request);
}

sdb_status sdb__obj_serve_drive(sdb_db *db, const char *folder, const struct drive_request *request)
{
    struct io_file *file = NULL;
    struct obj_drives *drives;
    sdb_status status;

    TRY(new_drives(db, &drives));
    status = call_folder(drives, folder, &file, request);
    sdb__io_close(file);
    sdb__obj_drives_close(drives);
    return status;
}
