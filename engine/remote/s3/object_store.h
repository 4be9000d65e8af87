/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object_store.h: a flat namespace of immutable objects, behind a table of operations.
 *
 * sdb__s3_open returns a store on the S3 API. A test can embed `struct object_store` as the first
 * member of its own structure and fill in a table. Keys are relative to the prefix of the store's
 * URL: the key "log/1" of s3://bucket/db is the object s3://bucket/db/log/1.
 *
 * Calls block, and any number of threads may call one store at the same time. Each call retries
 * transient failures (sdb_s3_options.max_attempts) behind the store's circuit breaker, so callers
 * need no retry loop for short outages. sdb/s3.h lists the errors. SDB_NOTFOUND and SDB_EXISTS also
 * leave a message that names the object. A write that fails may still have taken effect, or may
 * take effect later.
 */
#ifndef SDB_ENGINE_REMOTE_S3_OBJECT_STORE_H
#define SDB_ENGINE_REMOTE_S3_OBJECT_STORE_H

#include <stdbool.h>
#include <sdb/s3.h>

#include "engine/base/mem.h"

enum {
    OBJECT_KEY_MAX = 1024, /* bytes, with the prefix */
    OBJECT_ETAG_MAX = 127,
    OBJECT_UPLOAD_ID_MAX = 1023,
    OBJECT_WRITE_ID_SIZE = 33,
    OBJECT_PARTS_MAX = 10000,
    OBJECT_PART_MIN = 5 << 20 /* bytes of each part but the last */
};

/* Cancels one call. A NULL pointer to this structure means that nothing does. */
struct object_cancel {
    /* Polled at least every 50 ms. Any status but SDB_OK ends the call, and is its result. */
    sdb_status (*check)(void *context);
    void *context;
};

struct object_etag {
    char text[OBJECT_ETAG_MAX + 1]; /* opaque, without quotes; changes with the contents */
};

struct object_info {
    uint64_t size;        /* of the whole object */
    uint64_t modified_ms; /* since 1970, by the store's clock; may be rounded down to a second */
    struct object_etag etag;
};

/* What `get` reads, and where it stores the bytes. */
struct object_read {
    uint64_t offset;
    size_t size; /* at least 1. Fewer bytes are read only at the end of the object. */
    /*
     * Exactly one of these is set. `memory` has room for `size` bytes. `buffer` is emptied, then
     * grown as needed with the store's allocator; compare `done` with `info.size` to see whether
     * `size` was too small for the whole object.
     */
    void *memory;
    struct buffer *buffer;
    size_t done;             /* out: bytes read; 0 if `offset` is at or after the end */
    struct object_info info; /* out */
};

struct object_list {
    const char *prefix; /* of the keys; NULL means all */
    const char *after;  /* only keys that sort after this one; may be NULL */
    /*
     * Reports the keys that have a '/' after the prefix as one entry per folder, which ends in '/'
     * and has a zeroed `info`.
     */
    bool groups_folders;
    unsigned page_size; /* keys per request, 1 to 1,000; 0 means 1,000 */
    /*
     * Called for each key, in byte order, and may call the store. Returning SDB_END stops the
     * listing with SDB_OK; any other status but SDB_OK stops it with that status.
     */
    sdb_status (*visit)(void *context, const char *key, const struct object_info *info);
    void *context;
};

enum object_put_mode {
    OBJECT_REPLACE,
    /*
     * Returns SDB_EXISTS if the key exists. Of several racing calls exactly one succeeds. A retry
     * recognizes the object that an earlier attempt of the same call created, and returns SDB_OK.
     */
    OBJECT_CREATE
};

/* A multipart upload. Use struct object_writer instead of the four upload operations. */
struct object_upload {
    const char *key;
    enum object_put_mode mode; /* applies at the commit */
    char id[OBJECT_UPLOAD_ID_MAX + 1];
    char write_id[OBJECT_WRITE_ID_SIZE]; /* lets a retried commit recognize its object */
    bool is_staged;                      /* it goes to a temporary key, and the commit copies it */
};

struct object_store;

struct object_store_ops {
    void (*close)(struct object_store *store);
    /* These two return SDB_NOTFOUND if there is no such object. */
    sdb_status (*get)(struct object_store *store, const char *key, struct object_read *read,
                      const struct object_cancel *cancel);
    sdb_status (*head)(struct object_store *store, const char *key, struct object_info *out_info,
                       const struct object_cancel *cancel);
    /* Atomic and durable. The store verifies a checksum of the data. */
    sdb_status (*put)(struct object_store *store, const char *key, const void *data, size_t size,
                      enum object_put_mode mode, const struct object_cancel *cancel);
    /* Returns SDB_OK also if there is no such object. */
    sdb_status (*remove)(struct object_store *store, const char *key,
                         const struct object_cancel *cancel);
    sdb_status (*list)(struct object_store *store, const struct object_list *list,
                       const struct object_cancel *cancel);

    /* A store may leave the rest NULL. An object_writer then buffers everything for one `put`. */
    sdb_status (*upload_begin)(struct object_store *store, struct object_upload *upload,
                               const struct object_cancel *cancel);
    sdb_status (*upload_part)(struct object_store *store, const struct object_upload *upload,
                              unsigned number, const void *data, size_t size,
                              struct object_etag *out_etag, const struct object_cancel *cancel);
    sdb_status (*upload_commit)(struct object_store *store, const struct object_upload *upload,
                                const struct object_etag *parts, size_t count,
                                const struct object_cancel *cancel);
    sdb_status (*upload_abort)(struct object_store *store, const struct object_upload *upload,
                               const struct object_cancel *cancel);
    /*
     * Aborts the unfinished uploads under `prefix`, such as those of a killed process. Some stores
     * list only the uploads of an exact key, and expire the others themselves.
     */
    sdb_status (*abort_uploads)(struct object_store *store, const char *prefix,
                                const struct object_cancel *cancel);
};

struct object_store {
    const struct object_store_ops *ops;
    const sdb_allocator *allocator; /* not NULL */
    const char *url;                /* for messages: "s3://bucket/prefix", without a final '/' */
    size_t equal_part_size;         /* if it is not 0, the default size, and parts do not grow */
};

/*
 * Opens s3://BUCKET or s3://BUCKET/PREFIX. It reads the settings and loads the libraries, but sends
 * no request. `options` may be NULL; its `is_cancelled` applies to every call of the store. Free
 * *out_store with its `close`. SDB_INVALID, SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__s3_open(const char *url, const sdb_s3_options *options,
                                     struct object_store **out_store);
/* The same on the URL's whole bucket. *out_key points to the rest of `url`. */
SDB_MUST_USE sdb_status sdb__s3_open_bucket(const char *url, const sdb_s3_options *options,
                                            struct object_store **out_store, const char **out_key);

/*
 * Reads a range that lies within an object of known size and ETag. Returns SDB_IO if the object
 * has been replaced or deleted since.
 */
SDB_MUST_USE sdb_status sdb__object_read_exactly(struct object_store *store, const char *key,
                                                 const struct object_info *expected,
                                                 struct object_read *read,
                                                 const struct object_cancel *cancel);

/*
 * Checks that the store honours OBJECT_CREATE, with two PUTs and a DELETE of a random key that
 * begins with ".probe-". Returns SDB_INVALID if it does not, and then it cannot fence a writer.
 */
SDB_MUST_USE sdb_status sdb__object_store_probe(struct object_store *store,
                                                const struct object_cancel *cancel);

/*
 * Streams one object of unknown size, which becomes visible only at the commit. An object that
 * fits in one part is sent with one `put`. Set the first fields, zero the rest, and always end
 * with sdb__object_writer_done. One thread at a time uses a writer.
 */
struct object_writer {
    struct object_store *store;
    const char *key;                    /* borrowed */
    const struct object_cancel *cancel; /* borrowed; may be NULL */
    size_t part_size;                   /* 0 means 8 MiB; see `equal_part_size` */
    enum object_put_mode mode;          /* may change until the commit */

    struct buffer part;
    struct object_upload upload;
    struct object_etag *etags;
    size_t count, capacity;
    bool is_uploading, is_finished;
};

/* After an error of either call, only sdb__object_writer_done is allowed. */
SDB_MUST_USE sdb_status sdb__object_writer_write(struct object_writer *writer, const void *data,
                                                 size_t size);
SDB_MUST_USE sdb_status sdb__object_writer_commit(struct object_writer *writer);
/* Tries once to abort an upload that was not committed. Leaves sdb_errmsg() unchanged. */
void sdb__object_writer_done(struct object_writer *writer);

#endif
