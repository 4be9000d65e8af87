/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_shards.h: the shards of one blob on their drives.
 *
 * A shard is a file with one piece of each block: a copy of it, a sixth of it, or parity. Sets of
 * shards are bit masks. A block buffer has OBJ_STRIPE_BYTES: the data, then room for the parity.
 */
#ifndef SDB_SERVICES_OBJECTS_STORE_OBJ_SHARDS_H
#define SDB_SERVICES_OBJECTS_STORE_OBJ_SHARDS_H

#include "engine/io/cipher.h"
#include "services/objects/store/obj_blob.h"

enum { OBJ_STRIPE_BYTES = OBJ_BLOCK_BYTES / OBJ_DATA_SHARDS * OBJ_SHARDS + OBJ_CHECKSUM_BYTES };

/* The drive table, and the means to reach the drives. A drive keeps its position for good. */
struct obj_drives {
    sdb_db *db;
    struct io *io;
    struct io_queue *queue;
    struct buffer stored;
    struct cipher *cipher; /* of the drive key; NULL: pieces are plain */
    bool is_key_late;      /* then it applies only to blobs with `uses_late_key` */
    struct buffer sealed;  /* a piece as it is stored */
    size_t count;
    const char *names[SDB_OBJECT_DRIVES_MAX];
    bool is_active[SDB_OBJECT_DRIVES_MAX];
};

/* Zero it, and set the first two fields. One instance either reads or writes. */
struct obj_shards {
    struct obj_drives *drives;
    struct obj_blob blob;
    bool is_maintenance; /* failures are not counted as shard errors */
    unsigned failed;
    struct io_file *files[OBJ_SHARDS];
    uint64_t run_ids[OBJ_SHARDS]; /* see drive_request */
    char error[200]; /* of the last failure */
};

static inline unsigned obj_all_shards(const struct obj_blob *blob)
{
    return (1u << obj_shard_count(blob->storage)) - 1;
}

static inline unsigned obj_mask_size(unsigned mask)
{
    return (unsigned)__builtin_popcount(mask);
}

/* ---- obj_drives.c ------------------------------------------------------------------------- */

sdb_status sdb__obj_drives_open(sdb_db *db, struct obj_drives **out_drives);
void sdb__obj_drives_close(struct obj_drives *drives); /* accepts NULL */
/* Sets blob->drives to the active drives that its id hashes to. */
sdb_status sdb__obj_place(const struct obj_drives *drives, struct obj_blob *blob);
/* `file` keeps a local file open between calls; the caller closes it. */
sdb_status sdb__obj_drive_call(struct obj_drives *drives, unsigned drive, struct io_file **file,
                               const struct drive_request *request);

/* ---- obj_drive_key.c ---------------------------------------------------------------------- */

/* Stores a new drive key if the database is encrypted. No shard has been written yet. */
sdb_status sdb__obj_create_drive_key(struct obj_store *store);
/* Sets drives->cipher if there is a drive key. */
sdb_status sdb__obj_load_drive_key(struct obj_store *store, struct obj_drives *drives);
/* Before shards are written: if only the database is encrypted, gives the drives a late key. */
sdb_status sdb__obj_require_drive_key(struct obj_drives *drives);
/* Whether a blob has shards that are not encrypted. */
sdb_status sdb__obj_has_plain_shards(struct obj_store *store, const struct obj_blob *blob,
                                     bool *out_is_plain);

/* ---- obj_owner.c -------------------------------------------------------------------------- */

/* Makes this database the owner of its drives. `context` is unused. */
sdb_status sdb__obj_save_owner(struct obj_store *store, void *context);
/* SDB_DENIED if this database is a copy, which must not remove shards. */
sdb_status sdb__obj_check_owner(sdb_db *db);

/* ---- obj_shards.c ------------------------------------------------------------------------- */

/* These two skip the shards in `failed`, and add those that fail. */
void sdb__obj_shards_write(struct obj_shards *shards, unsigned mask, uint64_t block,
                           uint8_t *buffer);
void sdb__obj_shards_apply(struct obj_shards *shards, unsigned mask,
                           enum drive_operation operation);
/* If the blob uses a late key, removes any plain shards that an interrupted scrub has left. */
void sdb__obj_shards_remove_plain(const struct obj_shards *shards);
/* Reads a block from as few shards as possible. SDB_CORRUPT if too few are intact. */
sdb_status sdb__obj_shards_read(struct obj_shards *shards, uint64_t block, uint8_t *buffer);
/* Checks a block in each shard that has not failed yet. */
void sdb__obj_shards_verify(struct obj_shards *shards, uint64_t block, uint8_t *buffer);
/* Closes the files, and forgets the failures. */
void sdb__obj_shards_close(struct obj_shards *shards);

/* ---- obj_erasure.c ------------------------------------------------------------------------ */

/* Must succeed before the other two are called. They work on 9 adjacent pieces. */
sdb_status sdb__obj_erasure_load(void);
void sdb__obj_erasure_encode(uint8_t *pieces, size_t piece_size);
/* Rebuilds the missing data pieces from exactly 6 intact pieces. */
void sdb__obj_erasure_decode(uint8_t *pieces, size_t piece_size, unsigned intact);

#endif
