/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_blob.h: the data of objects.
 *
 * The content of a version is its bytes (inline) or a manifest, which is a list of segments. A
 * segment is a range of a blob: immutable, reference-counted data in the database or in shards.
 */
#ifndef SDB_SERVICES_OBJECTS_STORE_OBJ_BLOB_H
#define SDB_SERVICES_OBJECTS_STORE_OBJ_BLOB_H

#include "services/objects/store/obj_store.h"

enum { OBJ_COPIES = 3, OBJ_DATA_SHARDS = 6, OBJ_PARITY_SHARDS = 3, OBJ_SHARDS = 9 };
enum { OBJ_STAGING_LEASE_MS = 3600 * 1000 };

struct obj_blob {
    struct obj_id id;
    sdb_storage_class storage;
    uint64_t size, references;
    uint64_t time_ms;           /* when it was staged or released */
    uint8_t drives[OBJ_SHARDS]; /* of each shard: a position in the drive table */
    bool uses_late_key;         /* see obj_drive_key.c */
};

/* As stored in a manifest. */
struct obj_segment {
    struct obj_id blob;
    uint8_t offset[8], size[8];
};

/* Keeps the collector of this handle away from blobs. */
struct obj_pin {
    const struct obj_blob *blobs;
    size_t count;
    struct model *model;
    struct obj_pin *previous, *next;
};

static inline unsigned obj_shard_count(sdb_storage_class storage)
{
    if (storage == SDB_STORAGE_ERASURE) return OBJ_SHARDS;
    return storage == SDB_STORAGE_REPLICATED ? OBJ_COPIES : 0;
}

static inline size_t obj_block_size(const struct obj_blob *blob, uint64_t block)
{
    const uint64_t rest = blob->size - block * OBJ_BLOCK_BYTES;

    return rest < OBJ_BLOCK_BYTES ? (size_t)rest : OBJ_BLOCK_BYTES;
}

static inline sdb_slice obj_block_key(struct obj_key *key, struct obj_id blob, uint64_t block)
{
    (void)obj_id_key(key, OBJ_BLOCKS, blob);
    return obj_key_number(key, block);
}

/* ---- obj_blob.c --------------------------------------------------------------------------- */

/* Loads the record of blob->id from a table. */
sdb_status sdb__obj_load_blob(struct obj_store *store, enum obj_table table, struct obj_blob *blob);
/* The same from the latest commit. */
sdb_status sdb__obj_reload_blob(sdb_keyspace *keyspace, enum obj_table table,
                                struct obj_blob *blob);
/* Replaces *blob with the one after blob->id, which is zero at first. SDB_END at the end. */
sdb_status sdb__obj_next_blob(sdb_db *db, enum obj_table table, struct obj_blob *blob);
sdb_status sdb__obj_save_blob(struct obj_store *store, enum obj_table table,
                              const struct obj_blob *blob);
/* Adds (1) or drops (-1) a reference for each segment. */
sdb_status sdb__obj_reference(struct obj_store *store, sdb_slice manifest, int sign);

/* The content is in the store's arena. */
sdb_status sdb__obj_load_content(struct obj_store *store, const struct obj_record *record,
                                 sdb_slice *out_content);
/* Stores the content under a new id, which it sets in the record. */
sdb_status sdb__obj_save_content(struct obj_store *store, struct obj_record *record,
                                 sdb_slice content);
sdb_status sdb__obj_release_content(struct obj_store *store, const struct obj_record *record);

sdb_status sdb__obj_pin(sdb_keyspace *keyspace, struct obj_pin *pin);
void sdb__obj_unpin(struct obj_pin *pin);
bool sdb__obj_is_pinned(sdb_db *db, struct obj_id id);
void sdb__obj_count_shard_error(sdb_db *db);

/* ---- obj_writer.c ------------------------------------------------------------------------- */

sdb_db *sdb__obj_writer_db(const sdb_object_writer *writer);
/* Sets a record's size, class and MD5 from a finished writer, and stores its content. */
sdb_status sdb__obj_attach(struct obj_store *store, const sdb_object_writer *writer,
                           bool may_inline, struct obj_record *record);
/* Replaces a manifest with one of equal segments in the data of a finished writer. */
sdb_status sdb__obj_replace_data(struct obj_store *store, const sdb_object_writer *writer,
                                 struct obj_record *record);

#endif
