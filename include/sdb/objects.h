/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/objects.h: an object store with the data model of S3. docs/objects/objects.md is its manual.
 *
 * A function that takes `txn` works in that transaction, so a row and a file can share one commit.
 * With NULL it uses a transaction of its own. A failed call changes nothing. Any thread may call
 * these functions, but a writer or a reader belongs to one thread at a time.
 *
 * A missing bucket, object, version or upload is SDB_NOTFOUND. Strings in results are never NULL.
 */
#ifndef SDB_OBJECTS_H
#define SDB_OBJECTS_H

#include <sdb/kv.h>
#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_BUCKET_NAME_MAX = 63,
    SDB_BUCKET_CONFIG_MAX = 256 * 1024,
    SDB_OBJECT_KEY_MAX = 1024,
    SDB_OBJECT_METADATA_MAX = 100,          /* pairs */
    SDB_OBJECT_ATTRIBUTES_MAX = 24 * 1024,  /* bytes in all strings of sdb_object_attributes */
    SDB_OBJECT_INLINE_MAX = 64 * 1024,      /* up to this size, any class is kept in the database */
    SDB_OBJECT_PARTS_MAX = 10000,
    SDB_OBJECT_DRIVES_MAX = 255,
    SDB_OBJECT_ID_SIZE = 40                 /* holds an ETag, a version id or an upload id */
};

typedef enum sdb_storage_class {
    SDB_STORAGE_DEFAULT = 0, /* the bucket's class; for a bucket, SDB_STORAGE_DATABASE */
    SDB_STORAGE_DATABASE,
    SDB_STORAGE_REPLICATED, /* 3 copies; needs 3 drives */
    SDB_STORAGE_ERASURE     /* Reed-Solomon 6+3; needs 9 drives and ISA-L */
} sdb_storage_class;

/* The names are "database", "replicated" and "erasure". */
SDB_API const char *sdb_storage_class_name(sdb_storage_class storage);
SDB_API SDB_MUST_USE sdb_status sdb_storage_class_parse(const char *name,
                                                        sdb_storage_class *out_storage);

/* ---- buckets ------------------------------------------------------------------------------ */

typedef enum sdb_versioning {
    SDB_VERSIONING_OFF = 0,
    SDB_VERSIONING_ENABLED,
    SDB_VERSIONING_SUSPENDED /* old versions stay, and a write replaces the version "null" */
} sdb_versioning;

typedef struct sdb_bucket {
    char name[SDB_BUCKET_NAME_MAX + 1];
    uint64_t created_ms;
    sdb_versioning versioning;
    sdb_storage_class storage;
} sdb_bucket;

/* A name has 3 to 63 of a-z, 0-9, '-' and '.', with a letter or digit at each end. SDB_EXISTS. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_create(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                  sdb_storage_class storage);
/* Also aborts its uploads. SDB_CONSTRAINT if it still has a version or a delete marker. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_drop(sdb_db *db, sdb_txn *txn, const char *bucket);
SDB_API SDB_MUST_USE sdb_status sdb_bucket_get(sdb_db *db, sdb_txn *txn, const char *bucket,
                                               sdb_bucket *out_bucket);
/* Replaces *bucket with the one after bucket->name, which is "" at first. SDB_END at the end. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_next(sdb_db *db, sdb_txn *txn, sdb_bucket *bucket);
/* Sets the versioning state and the class of new objects. A zero leaves that one unchanged. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_update(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                  sdb_versioning versioning,
                                                  sdb_storage_class storage);
/* Counts all versions but delete markers, in constant time. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_usage(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                 uint64_t *out_objects, uint64_t *out_bytes);

/*
 * Stores a configuration document under a name of up to 63 bytes. An empty value removes it. Only
 * SDB_BUCKET_LIFECYCLE is validated and interpreted. It is a JSON array of up to 1,000 rules:
 *
 *   filter   id, enabled (true), prefix, min_size, max_size (both inclusive),
 *            tags ("a=1&b=2": each item must be among the object's)
 *   actions  expire_after_ms, expire_at_ms, noncurrent_expire_after_ms, keep_noncurrent,
 *            expire_delete_markers (false), abort_uploads_after_ms,
 *            transitions and noncurrent_transitions: [{after_ms or at_ms, storage, label}]
 */
#define SDB_BUCKET_LIFECYCLE "lifecycle"
SDB_API SDB_MUST_USE sdb_status sdb_bucket_config_set(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                      const char *name, sdb_slice value);
/* Needs a transaction. The value is borrowed as from sdb_get, and is empty if there is none. */
SDB_API SDB_MUST_USE sdb_status sdb_bucket_config_get(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                      const char *name, sdb_slice *out_value);

/* ---- objects ------------------------------------------------------------------------------ */

typedef struct sdb_object_name {
    const char *bucket;
    const char *key;     /* 1 to SDB_OBJECT_KEY_MAX bytes of UTF-8 */
    const char *version; /* NULL for the latest; ignored when a new version is written */
    /*
     * Private buckets are a separate namespace, which SQL, HTTP and S3 clients cannot reach. They
     * exist without being created, and have no versioning or configuration.
     */
    bool is_private;
} sdb_object_name;

typedef struct sdb_object_pair {
    const char *name, *value;
} sdb_object_pair;

/* Stored with an object. NULL means "". Control characters other than tab are refused. */
typedef struct sdb_object_attributes {
    const char *content_type;
    const char *checksum; /* not verified here; by convention "crc32:BASE64" */
    const char *acl, *owner;
    const char *tags;  /* "a=1&b=2" */
    const char *label; /* the client's name for the storage class, such as "STANDARD_IA" */
    const sdb_object_pair *metadata; /* by convention HTTP headers: "x-amz-meta-author" */
    size_t metadata_count;
} sdb_object_attributes;

/* One version of an object. Listings also use it for a common prefix, an upload or a part. */
typedef struct sdb_object {
    const char *key;
    char version[SDB_OBJECT_ID_SIZE]; /* "null" without versioning; for an upload, its id */
    char etag[SDB_OBJECT_ID_SIZE];    /* hex MD5 without quotes; multipart objects add "-PARTS" */
    uint64_t size, modified_ms;
    unsigned parts; /* 0 unless it came from a multipart upload; for a part, its number */
    sdb_storage_class storage;
    bool is_latest, is_delete_marker;
    bool is_prefix; /* only `key` is set */
    sdb_object_attributes attributes;
} sdb_object;

/* A condition is checked atomically with the write. If it does not hold: SDB_CONSTRAINT. */
typedef struct sdb_object_options {
    size_t size; /* sizeof(sdb_object_options) */
    sdb_object_attributes attributes;
    sdb_storage_class storage; /* for put, copy and sdb_multipart_begin; a writer has its own */
    const char *if_match;      /* an ETag without quotes, or "*"; SDB_NOTFOUND without an object */
    bool if_absent;
} sdb_object_options;

typedef struct sdb_object_result {
    char version[SDB_OBJECT_ID_SIZE], etag[SDB_OBJECT_ID_SIZE];
    uint64_t size, modified_ms;
    bool is_delete_marker; /* a delete has created or removed one */
} sdb_object_result;

/* From here on, `options` and `out_result` may be NULL. */

/* Stores an object that is in memory. It opens, fills and commits a writer. */
SDB_API SDB_MUST_USE sdb_status sdb_object_put(sdb_db *db, sdb_txn *txn,
                                               const sdb_object_name *name, sdb_slice data,
                                               const sdb_object_options *options,
                                               sdb_object_result *out_result);
/*
 * Removes the named version for good. Without one it removes the object or, if the bucket has
 * versioning, adds a delete marker. If nothing is there to remove, the result's version is "".
 */
SDB_API SDB_MUST_USE sdb_status sdb_object_delete(sdb_db *db, sdb_txn *txn,
                                                  const sdb_object_name *name,
                                                  const sdb_object_options *options,
                                                  sdb_object_result *out_result);
/*
 * The copy shares the data, unless its storage class differs. It has the attributes in `options`,
 * or those of the source if that is NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_object_copy(sdb_db *db, sdb_txn *txn,
                                                const sdb_object_name *from,
                                                const sdb_object_name *to,
                                                const sdb_object_options *options,
                                                sdb_object_result *out_result);
/* Replaces the attributes of a version. Its id, ETag and time stay. */
SDB_API SDB_MUST_USE sdb_status sdb_object_set_attributes(sdb_db *db, sdb_txn *txn,
                                                          const sdb_object_name *name,
                                                          const sdb_object_attributes *attributes);

/* ---- streaming ---------------------------------------------------------------------------- */

/*
 * A writer takes data of any size in about 2 MiB of memory. Up to SDB_OBJECT_INLINE_MAX bytes it
 * does no I/O. Beyond that it stages the data with commits of its own, and sdb_objects_collect
 * reclaims it if it never becomes an object. After a failed write, only closing is possible.
 */
typedef struct sdb_object_writer sdb_object_writer;

/* Pass the class of the bucket or the upload. SDB_STORAGE_DEFAULT means the database here. */
SDB_API SDB_MUST_USE sdb_status sdb_object_writer_open(sdb_db *db, sdb_storage_class storage,
                                                       sdb_object_writer **out_writer);
SDB_API SDB_MUST_USE sdb_status sdb_object_write(sdb_object_writer *writer, const void *data,
                                                 size_t size);
/* Ends the data and syncs the shards. Further calls only return the MD5. `out_md5` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_object_writer_finish(sdb_object_writer *writer,
                                                         uint8_t out_md5[16]);
/*
 * Finishes the writer if needed, and stores its data as an object in the transaction. It may be
 * called again, for example after a conflict.
 */
SDB_API SDB_MUST_USE sdb_status sdb_object_writer_commit(sdb_object_writer *writer, sdb_txn *txn,
                                                         const sdb_object_name *name,
                                                         const sdb_object_options *options,
                                                         sdb_object_result *out_result);
SDB_API void sdb_object_writer_close(sdb_object_writer *writer); /* never blocks; accepts NULL */

/* A reader outlives its transaction, and keeps its version through an overwrite or a delete. */
typedef struct sdb_object_reader sdb_object_reader;

enum {
    SDB_OBJECT_HEAD = 1 << 0,   /* only for sdb_object_info */
    SDB_OBJECT_MARKERS = 1 << 1 /* a delete marker opens as an empty object */
};

/* Reads only the database, and at most SDB_OBJECT_INLINE_MAX bytes of data. */
SDB_API SDB_MUST_USE sdb_status sdb_object_open(sdb_db *db, sdb_txn *txn,
                                                const sdb_object_name *name, unsigned flags,
                                                sdb_object_reader **out_reader);
/* Valid until the reader is closed. */
SDB_API const sdb_object *sdb_object_info(const sdb_object_reader *reader);
/*
 * Returns the bytes from `offset` to the end of their block, at most 1 MiB, borrowed until the next
 * call. SDB_END at the end of the object. SDB_CORRUPT if too many shards are lost.
 */
SDB_API SDB_MUST_USE sdb_status sdb_object_read(sdb_object_reader *reader, uint64_t offset,
                                                sdb_slice *out_data);
/* Locates a part, counted from 1. An object that was not uploaded in parts has one. */
SDB_API SDB_MUST_USE sdb_status sdb_object_part_range(const sdb_object_reader *reader,
                                                      unsigned part, uint64_t *out_offset,
                                                      uint64_t *out_size);
/* Appends a range of an object to a writer. */
SDB_API SDB_MUST_USE sdb_status sdb_object_write_from(sdb_object_writer *writer,
                                                      sdb_object_reader *reader, uint64_t offset,
                                                      uint64_t size);
SDB_API void sdb_object_close(sdb_object_reader *reader); /* never blocks; accepts NULL */

/* ---- listings ----------------------------------------------------------------------------- */

typedef enum sdb_listing {
    SDB_LIST_OBJECTS = 0,
    SDB_LIST_VERSIONS, /* with delete markers; newest first within a key */
    SDB_LIST_UPLOADS   /* oldest first within a key */
} sdb_listing;

/* The strings may be NULL. To continue a listing, pass the key and version of its last entry. */
typedef struct sdb_list_options {
    size_t size; /* sizeof(sdb_list_options) */
    sdb_listing what;
    const char *prefix;
    const char *delimiter; /* keys that contain it after the prefix form common prefixes */
    const char *after, *after_version;
    bool is_private;
} sdb_list_options;

/* `entry` is valid during the call. SDB_END stops the listing, which then returns SDB_OK. */
typedef sdb_status (*sdb_object_fn)(void *context, const sdb_object *entry);

/* Lists in byte order of the keys. */
SDB_API SDB_MUST_USE sdb_status sdb_object_list(sdb_db *db, sdb_txn *txn, const char *bucket,
                                                const sdb_list_options *options, sdb_object_fn fn,
                                                void *context);

/* ---- multipart uploads -------------------------------------------------------------------- */

/* The result's `version` is the upload id. The other functions take it as `upload->version`. */
SDB_API SDB_MUST_USE sdb_status sdb_multipart_begin(sdb_db *db, sdb_txn *txn,
                                                    const sdb_object_name *name,
                                                    const sdb_object_options *options,
                                                    sdb_object_result *out_result);
/* Opens a reader without data, whose sdb_object_info has the upload's attributes and class. */
SDB_API SDB_MUST_USE sdb_status sdb_multipart_open(sdb_db *db, sdb_txn *txn,
                                                   const sdb_object_name *upload,
                                                   sdb_object_reader **out_reader);
/* Like sdb_object_writer_commit, for the part `number`, from 1. `checksum` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_multipart_put(sdb_object_writer *writer, sdb_txn *txn,
                                                  const sdb_object_name *upload, unsigned number,
                                                  const char *checksum,
                                                  sdb_object_result *out_result);
/* Lists the parts whose number is above `after`. */
SDB_API SDB_MUST_USE sdb_status sdb_multipart_list(sdb_db *db, sdb_txn *txn,
                                                   const sdb_object_name *upload, unsigned after,
                                                   sdb_object_fn fn, void *context);

typedef struct sdb_object_part {
    unsigned number;
    const char *etag; /* NULL accepts any */
} sdb_object_part;

/*
 * Joins the parts into an object without copying data, and discards the others. Only the conditions
 * and the checksum of `options` are used. SDB_INVALID: a part is unknown, has another ETag or is
 * out of order. SDB_LIMIT: a part before the last is smaller than `min_part_size`.
 * Repeating a successful call returns the same result while its version is the latest.
 */
SDB_API SDB_MUST_USE sdb_status sdb_multipart_complete(sdb_db *db, sdb_txn *txn,
                                                       const sdb_object_name *upload,
                                                       const sdb_object_part *parts, size_t count,
                                                       uint64_t min_part_size,
                                                       const sdb_object_options *options,
                                                       sdb_object_result *out_result);
SDB_API SDB_MUST_USE sdb_status sdb_multipart_abort(sdb_db *db, sdb_txn *txn,
                                                    const sdb_object_name *upload);

/* ---- drives and maintenance --------------------------------------------------------------- */

/*
 * Sets the drives that take new shards, and stores the list in the database. A drive is a folder,
 * which is created if it is missing, or the URL of an sdb node, which only a server can reach. A
 * drive that is left out stays readable, and sdb_objects_scrub moves its shards to the others.
 */
SDB_API SDB_MUST_USE sdb_status sdb_objects_set_drives(sdb_db *db, const char *const *drives,
                                                       size_t count);
/*
 * Makes this database the owner of its drives. A copied, moved or restored one is not, so it never
 * deletes or moves shards: sdb_objects_collect frees only other data, and returns SDB_DENIED.
 * Call this only when the previous owner will not be used again.
 */
SDB_API SDB_MUST_USE sdb_status sdb_objects_claim_drives(sdb_db *db);

/* The three functions below add to the counts. A server runs them in the background. */
typedef struct sdb_objects_task {
    size_t size;              /* sizeof(sdb_objects_task) */
    uint64_t now_ms;          /* 0: the database's clock */
    uint64_t grace_ms;        /* how long removed data stays for readers in other processes */
    sdb_progress_fn progress; /* optional; can cancel */
    void *context;

    uint64_t expired, transitioned, aborted_uploads; /* by sdb_objects_apply_lifecycle */
    uint64_t collected_blobs;                        /* by sdb_objects_collect */
    /* By sdb_objects_scrub. A degraded blob is readable, but could not be fully repaired. */
    uint64_t scrubbed_bytes, repaired_shards, moved_shards, degraded_blobs, lost_blobs;
} sdb_objects_task;

SDB_API SDB_MUST_USE sdb_status sdb_objects_apply_lifecycle(sdb_db *db, sdb_objects_task *task);
/* Frees the data of removed objects, and of writers that were abandoned over an hour ago. */
SDB_API SDB_MUST_USE sdb_status sdb_objects_collect(sdb_db *db, sdb_objects_task *task);
/* Verifies every block on the drives, rebuilds bad shards, and moves misplaced ones. */
SDB_API SDB_MUST_USE sdb_status sdb_objects_scrub(sdb_db *db, sdb_objects_task *task);

#ifdef __cplusplus
}
#endif
#endif
