/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/s3.h: settings for S3-compatible object stores, and streams that read or write one object.
 *
 *     sdb_s3_writer_open("s3://bucket/sales.csv", NULL, &writer);
 *     sdb_s3_writer_write(writer, data, size);
 *     sdb_s3_writer_commit(writer);
 *     sdb_s3_writer_close(writer);
 *
 * A URL is s3://BUCKET/KEY. The key is taken literally: it has no percent escapes and no query.
 * libcurl and expat are loaded at first use. A stream is used by one thread at a time.
 *
 * Errors of every call that sends a request. The message names the object and the cause, and never
 * contains a secret key or a session token.
 *   SDB_INVALID    a bad URL or setting, a missing bucket, or a missing library
 *   SDB_DENIED     the store rejected the credentials, or denied access
 *   SDB_IO         the store was unreachable, or sent a malformed reply
 *   SDB_TIMEOUT    the store did not reply in time
 *   SDB_PEER       the store replied with another error
 *   SDB_FULL       the store or the bucket's quota is full
 *   SDB_BUSY       the circuit breaker is open after repeated failures; nothing was sent
 *   SDB_CANCELLED  `is_cancelled` returned nonzero
 */
#ifndef SDB_S3_H
#define SDB_S3_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_s3_addressing {
    SDB_S3_ADDRESS_AUTO,   /* the profile's setting; else path style if an endpoint is set */
    SDB_S3_ADDRESS_PATH,   /* https://HOST/BUCKET/KEY */
    SDB_S3_ADDRESS_VIRTUAL /* https://BUCKET.HOST/KEY */
} sdb_s3_addressing;

/*
 * A field that is NULL or 0 is taken from the environment variable named beside it, then from the
 * profile in ~/.aws/credentials and ~/.aws/config, then from its default. Without keys there,
 * they come from a web identity, a credential_process, the container or the EC2 instance, and are
 * renewed; see docs/files/s3.md. Strings are copied. Begin with SDB_S3_OPTIONS_INIT.
 */
typedef struct sdb_s3_options {
    size_t size;                   /* sizeof(sdb_s3_options) */
    const char *endpoint;          /* AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL; default: Amazon S3 */
    const char *region;            /* AWS_REGION, AWS_DEFAULT_REGION; default: us-east-1 */
    const char *access_key_id;     /* AWS_ACCESS_KEY_ID */
    const char *secret_access_key; /* AWS_SECRET_ACCESS_KEY */
    const char *session_token;     /* AWS_SESSION_TOKEN */
    const char *profile;           /* AWS_PROFILE; default: "default" */
    const char *ca_bundle;         /* AWS_CA_BUNDLE: a PEM file; default: the system's */
    sdb_s3_addressing addressing;  /* SDB_S3_ADDRESSING: "path" or "virtual" */
    int is_anonymous;              /* SDB_S3_ANONYMOUS=1: unsigned requests, for public buckets */
    unsigned timeout_ms;           /* SDB_S3_TIMEOUT_MS: an attempt without progress; 10,000 */
    unsigned max_attempts;         /* AWS_MAX_ATTEMPTS: of one request, with the first; 5 */
    const sdb_allocator *allocator; /* NULL: malloc. Borrowed. */
    /* Polled at least every 50 ms during a request, on the calling thread. May be NULL. */
    int (*is_cancelled)(void *context);
    void *context;
} sdb_s3_options;

#ifdef __cplusplus
#define SDB_S3_OPTIONS_INIT                                                                        \
    sdb_s3_options{sizeof(sdb_s3_options), nullptr, nullptr, nullptr, nullptr, nullptr, nullptr,   \
                   nullptr, SDB_S3_ADDRESS_AUTO, 0, 0, 0, nullptr, nullptr, nullptr}
#else
#define SDB_S3_OPTIONS_INIT ((sdb_s3_options){.size = sizeof(sdb_s3_options)})
#endif

/* Returns 1 if `text` begins with "s3://", else 0. */
SDB_API int sdb_s3_is_url(const char *text);

typedef struct sdb_s3_reader sdb_s3_reader;

/*
 * Opens an object for sequential reading. `options` and `out_size` may be NULL. Free *out_reader
 * with sdb_s3_reader_close. Returns SDB_NOTFOUND, with a message, if there is no such object.
 */
SDB_API SDB_MUST_USE sdb_status sdb_s3_reader_open(const char *url, const sdb_s3_options *options,
                                                   sdb_s3_reader **out_reader, uint64_t *out_size);
/*
 * Reads up to `size` bytes. *out_size is 0 only at the end of the object. SDB_IO also means that
 * the object was replaced or deleted after it was opened.
 */
SDB_API SDB_MUST_USE sdb_status sdb_s3_reader_read(sdb_s3_reader *reader, void *data, size_t size,
                                                   size_t *out_size);
/* Goes back to the first byte of the same version of the object. */
SDB_API void sdb_s3_reader_rewind(sdb_s3_reader *reader);
SDB_API void sdb_s3_reader_close(sdb_s3_reader *reader); /* NULL is allowed */

typedef struct sdb_s3_writer sdb_s3_writer;

/*
 * Begins an object, which becomes visible, or replaces an older one, only at the commit. Data is
 * sent in parts of 5 MiB or more, and one part is held in memory. Free *out_writer with
 * sdb_s3_writer_close.
 */
SDB_API SDB_MUST_USE sdb_status sdb_s3_writer_open(const char *url, const sdb_s3_options *options,
                                                   sdb_s3_writer **out_writer);
/* Appends bytes. After an error, the writer can only be closed. SDB_LIMIT: over 10,000 parts. */
SDB_API SDB_MUST_USE sdb_status sdb_s3_writer_write(sdb_s3_writer *writer, const void *data,
                                                    size_t size);
SDB_API SDB_MUST_USE sdb_status sdb_s3_writer_commit(sdb_s3_writer *writer);
/* Commits with If-None-Match: *. Returns SDB_EXISTS, and keeps the object, if there is one. */
SDB_API SDB_MUST_USE sdb_status sdb_s3_writer_commit_new(sdb_s3_writer *writer);
/* Discards the uploaded parts unless the commit succeeded. NULL is allowed. */
SDB_API void sdb_s3_writer_close(sdb_s3_writer *writer);

#ifdef __cplusplus
}
#endif
#endif
