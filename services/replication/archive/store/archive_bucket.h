/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_bucket.h: the archive as it lies in an object store: listings, headers, the create-only
 * append, and transfers of checkpoints. Every error names the object.
 */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_BUCKET_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_BUCKET_H

#include "engine/io/io.h"
#include "engine/remote/s3/object_store.h"
#include "services/replication/archive/store/archive_format.h"

/* One thread's access to a store, with its own cancellation and progress. */
struct bucket {
    struct object_store *store;
    struct object_cancel cancel; /* `check` is not NULL */
    uint64_t done, total;        /* bytes of the running transfer, for `check` to report */
};

/* A bucket whose cancellation is a user's progress callback, which may be NULL. */
struct watched_bucket {
    struct bucket bucket;
    sdb_open_progress_fn progress;
    void *context;
    sdb_phase phase;
    uint64_t next_report_ns;
};

void sdb__bucket_watch(struct watched_bucket *watched, struct object_store *store,
                       sdb_open_progress_fn progress, void *context);

static inline sdb_status bucket_check(struct bucket *bucket)
{
    return bucket->cancel.check(bucket->cancel.context);
}

/* An sdb_progress_fn whose context is a bucket. */
int sdb__bucket_progress(void *bucket, uint64_t done, uint64_t total);

/* Puts the object's name before the message of a decoder, and returns `status`. */
sdb_status sdb__bucket_blame(const struct bucket *bucket, const char *key, sdb_status status);
/* Both return SDB_NOTFOUND with a message. */
sdb_status sdb__bucket_missing(const struct bucket *bucket, uint64_t sequence);
sdb_status sdb__bucket_empty(const struct bucket *bucket);

/* ---- the log ------------------------------------------------------------------------------ */

/* Decodes the header of log object `sequence`, and checks that it is that one. */
SDB_MUST_USE sdb_status sdb__bucket_decode_log(const struct bucket *bucket, uint64_t sequence,
                                               const uint8_t *object, size_t size,
                                               struct archive_header *out_header);
SDB_MUST_USE sdb_status sdb__bucket_log_header(struct bucket *bucket, uint64_t sequence,
                                               struct archive_header *out_header);

/* Visits the log objects from `first` on, in order. SDB_END from `fn` ends it with SDB_OK. */
typedef sdb_status (*bucket_log_fn)(void *context, uint64_t sequence, uint64_t bytes);
SDB_MUST_USE sdb_status sdb__bucket_walk_log(struct bucket *bucket, uint64_t first,
                                             bucket_log_fn fn, void *context);

/* What a log object adds to a restore. A request takes about as long as this many bytes. */
static inline uint64_t log_object_cost(uint64_t bytes)
{
    return bytes > 65536 ? bytes : 65536;
}

struct log_tail {
    uint64_t last; /* sequence number; 0 if there is no object */
    uint64_t cost; /* the sum of log_object_cost */
};

/* Lists the log objects from `first` on. */
SDB_MUST_USE sdb_status sdb__bucket_tail(struct bucket *bucket, uint64_t first,
                                         struct log_tail *out_tail);

/*
 * Creates the log object that `header` describes. `object` begins with the encoded header. It may
 * be repeated with the same bytes after any error. SDB_EXISTS: another writer has created that
 * object, and *out_rival is its header.
 */
SDB_MUST_USE sdb_status sdb__bucket_append(struct bucket *bucket,
                                           const struct archive_header *header,
                                           const uint8_t *object, struct archive_header *out_rival);

/* ---- checkpoints -------------------------------------------------------------------------- */

/* Oldest first. Zero it before the first use, and free `items` with the store's allocator. */
struct checkpoint_list {
    struct archive_checkpoint *items;
    size_t count, capacity;
};

SDB_MUST_USE sdb_status sdb__bucket_checkpoints(struct bucket *bucket,
                                                struct checkpoint_list *list);
/* The result is zeroed if there is none. */
SDB_MUST_USE sdb_status sdb__bucket_newest_checkpoint(struct bucket *bucket,
                                                      struct archive_checkpoint *out_checkpoint);
SDB_MUST_USE sdb_status sdb__bucket_checkpoint_header(struct bucket *bucket,
                                                      const struct archive_checkpoint *checkpoint,
                                                      struct archive_header *out_header);

/* The end of the archive. */
struct archive_head {
    struct archive_header header;         /* of the last log object; zeroed if there is none */
    struct archive_checkpoint checkpoint; /* the newest; zeroed if there is none */
    uint64_t log_cost;                    /* since that checkpoint */
};

SDB_MUST_USE sdb_status sdb__bucket_head(struct bucket *bucket, struct archive_head *out_head);

/* ---- archive_transfer.c ------------------------------------------------------------------- */

/* Uploads the file, which has header->size bytes, and sets checkpoint->bytes. */
SDB_MUST_USE sdb_status sdb__checkpoint_upload(struct bucket *bucket, struct io *io,
                                               struct io_file *file, struct archive_header *header,
                                               struct archive_checkpoint *checkpoint);
/* Writes the database of a checkpoint to `path`, which it replaces, and syncs it. */
SDB_MUST_USE sdb_status sdb__checkpoint_download(struct bucket *bucket, struct io *io,
                                                 const struct archive_checkpoint *checkpoint,
                                                 const char *path,
                                                 struct archive_header *out_header);

/* ---- archive_expiry.c --------------------------------------------------------------------- */

/*
 * Deletes the generations that are not needed to restore `cutoff_ms` or any later moment. It adds
 * the number of deleted objects to *deleted, also on failure. *out_newest is the newest checkpoint.
 */
SDB_MUST_USE sdb_status sdb__bucket_expire(struct bucket *bucket, uint64_t cutoff_ms,
                                           uint64_t *deleted,
                                           struct archive_checkpoint *out_newest);

#endif
