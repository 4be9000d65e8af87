/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_drive_key.c: the key that encrypts shards.
 *
 * It is a record of the database, and not the file's data key. So it reaches every member of a
 * cluster and every backup, and shards need not be rewritten when the data key changes. The record
 * is a key header whose raw key is all zeros: the database's own encryption protects it.
 *
 * A key is *late* if the drives were in use before the database was encrypted. Each blob then says
 * whether it is encrypted, and a scrub converts those that are not.
 */
#include <assert.h>
#include <sdb/encryption.h>

#include "index/kv/core/unlock.h"
#include "services/objects/store/obj_shards.h"

static_assert((int)OBJ_TRAILER_MAX == (int)SEAL_BYTES, "a seal fits after a piece");

static sdb_status open_drive_key(const uint8_t *header, struct cipher **out_cipher)
{
    static const uint8_t zeros[SDB_RAW_KEY_BYTES];
    sdb_encryption_key *key;
    sdb_status status;

    TRY(sdb_encryption_key_from_bytes(zeros, sizeof zeros, &key));
    status = key->open(key, header, out_cipher);
    sdb_encryption_key_free(key);
    return status == SDB_WRONG_KEY ? obj_damaged() : status;
}

static sdb_status create_key(struct obj_store *store, bool is_late)
{
    uint8_t value[KEY_HEADER_BYTES + 1] = {[KEY_HEADER_BYTES] = 1};
    struct cipher *cipher;
    struct obj_key key;
    sdb_status status;

    TRY(open_drive_key(NULL, &cipher));
    memcpy(value, cipher->header, KEY_HEADER_BYTES);
    status = obj_put(store, obj_table_key(&key, OBJ_DRIVE_KEY),
                     (sdb_slice){value, is_late ? sizeof value : KEY_HEADER_BYTES});
    explicit_bzero(value, sizeof value);
    cipher->close(cipher);
    return status;
}

sdb_status sdb__obj_create_drive_key(struct obj_store *store)
{
    return sdb__db_cipher(store->db) ? create_key(store, false) : SDB_OK;
}

static bool is_late_key(const struct buffer *record)
{
    return record->size == KEY_HEADER_BYTES + 1 && record->data[KEY_HEADER_BYTES] == 1;
}

sdb_status sdb__obj_load_drive_key(struct obj_store *store, struct obj_drives *drives)
{
    struct buffer header = {0};
    struct obj_key key;
    sdb_status status;

    if (drives->cipher) return SDB_OK;
    status =
        sdb__model_get(store->txn, store->keyspace, obj_table_key(&key, OBJ_DRIVE_KEY), &header);
    drives->is_key_late = is_late_key(&header);
    if (status == SDB_OK)
        status = header.size == KEY_HEADER_BYTES || drives->is_key_late
                     ? open_drive_key(header.data, &drives->cipher) : obj_damaged();
    if (header.data) explicit_bzero(header.data, header.size);
    sdb__buffer_done(store->db->allocator, &header);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status load_committed_key(struct obj_store *store, void *drives)
{
    return sdb__obj_load_drive_key(store, drives);
}

/* Another writer may have been first. */
static sdb_status add_late_key(struct obj_store *store, void *context)
{
    struct obj_drives *drives = context;

    TRY(sdb__obj_load_drive_key(store, drives));
    return drives->cipher ? SDB_OK : create_key(store, true);
}

sdb_status sdb__obj_require_drive_key(struct obj_drives *drives)
{
    if (drives->cipher || !drives->count || !sdb__db_cipher(drives->db)) return SDB_OK;
    TRY(sdb__obj_with(drives->db, NULL, NULL, OBJ_WRITE, add_late_key, drives));
    TRY(sdb__obj_with(drives->db, NULL, NULL, 0, load_committed_key, drives));
    return drives->cipher ? SDB_OK : obj_damaged();
}

sdb_status sdb__obj_has_plain_shards(struct obj_store *store, const struct obj_blob *blob,
                                     bool *out_is_plain)
{
    struct obj_key key;
    sdb_status status;

    *out_is_plain = obj_shard_count(blob->storage) && !blob->uses_late_key;
    if (!*out_is_plain) return SDB_OK;
    status = sdb__obj_get(store, obj_table_key(&key, OBJ_DRIVE_KEY));
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    *out_is_plain = is_late_key(&store->value);
    if (store->value.size) explicit_bzero(store->value.data, store->value.size);
    return SDB_OK;
}
