/* SPDX-License-Identifier: Apache-2.0 */
/* s3_request.h: a signed S3 request, with its retries and its error message. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_REQUEST_H
#define SDB_ENGINE_REMOTE_S3_S3_REQUEST_H

#include <pthread.h>
#include <stdatomic.h>
#include <sdb/guard.h>

#include "engine/remote/s3/s3_credentials.h"
#include "engine/remote/s3/s3_http.h"
#include "engine/remote/s3/s3_xml.h"

enum { S3_IDLE_CONNECTIONS_MAX = 16, S3_QUERY_MAX = 6, S3_EXTRA_HEADERS_MAX = 2 };

/* What refusals have revealed about the bucket. */
struct s3_learned {
    int64_t clock_offset_ms;        /* the store's clock minus ours */
    char region[S3_REGION_MAX + 1]; /* empty while the configured one is right */
    bool needs_md5;                 /* as with Object Lock; other buckets are spared the cost */
};

struct s3_store {
    struct object_store base;
    struct arena arena; /* the strings */
    struct s3_config config;
    struct s3_key_cache keys;
    const char *bucket;
    const char *prefix; /* empty, or ends with '/' */
    int (*is_cancelled)(void *context);
    void *context;
    sdb_breaker *breaker;
    atomic_bool has_seen_bucket; /* a reply has shown that the bucket exists */

    pthread_mutex_t mutex; /* for the rest */
    struct s3_connection idle[S3_IDLE_CONNECTIONS_MAX];
    size_t idle_count;
    struct s3_learned learned;
    char last_failure[256]; /* why the breaker opened */
};

/* Set the inputs and zero the rest. */
struct s3_request {
    struct s3_store *store;
    const struct object_cancel *cancel;
    const char *verb; /* for messages: "cannot VERB s3://..." */
    const char *method;
    const char *key;    /* relative to the store's prefix */
    bool is_for_bucket; /* the key is used only in messages */
    bool creates_object; /* it takes the storage class and the encryption of the settings */
    /* Both arrays end at the first NULL name. */
    struct sigv4_pair query[S3_QUERY_MAX];
    struct sigv4_pair headers[S3_EXTRA_HEADERS_MAX]; /* If-None-Match comes first */
    const void *body;
    size_t body_size;
    unsigned timeout_factor;   /* 0 means 1 */
    bool is_cleanup;           /* one attempt, which sdb_s3_options.is_cancelled does not stop */
    struct object_read *read;  /* receives a successful reply's body, */
    const char *expected_root; /* or that is XML with this root; or neither, and it is ignored */

    struct s3_reply_head head;   /* out */
    struct s3_document document; /* out: free it with sdb__s3_request_done */
};

/*
 * Returns SDB_OK for a 2xx reply, SDB_NOTFOUND for a missing object or upload, SDB_EXISTS for a
 * failed precondition, SDB_END for a range past the end, or an error of sdb/s3.h.
 */
SDB_MUST_USE sdb_status sdb__s3_request_run(struct s3_request *request);
/* Needed after sdb__s3_request_run only if `expected_root` is set. */
void sdb__s3_request_done(struct s3_request *request);

/* Puts "cannot VERB URL: " before the thread's message. Returns `status`. */
sdb_status sdb__s3_request_fail(const struct s3_request *request, sdb_status status);

#endif
