/* SPDX-License-Identifier: Apache-2.0 */
/* s3_http.h: one blocking HTTP exchange through libcurl, on a connection that is kept alive. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_HTTP_H
#define SDB_ENGINE_REMOTE_S3_S3_HTTP_H

#include "engine/remote/s3/s3_config.h"
#include "engine/remote/s3/sigv4.h"

/* libcurl's handles. One thread at a time uses a connection. Zero-initialize. */
struct s3_connection {
    void *easy, *multi;
};

struct s3_exchange {
    const struct s3_config *config;
    const char *method, *url;
    const char *const *header_lines;
    size_t header_count;
    const void *body; /* of a PUT or POST */
    size_t body_size;
    uint64_t timeout_ms; /* the longest time in which less than 1 KiB may be transferred */
    struct object_cancel cancel;
    bool avoids_proxy; /* a loopback endpoint always does */
    /* Receives the reply's body, after `head` is complete. An error ends the exchange. */
    sdb_status (*receive)(void *context, const void *data, size_t size);
    void *context;

    struct s3_reply_head head; /* out */
    bool is_transient;         /* out: after an error, whether another attempt may succeed */
};

/* Loads libcurl. SDB_INVALID if the build or the system does not have it. */
SDB_MUST_USE sdb_status sdb__s3_http_load(void);

/* Returns SDB_OK for a complete reply with any HTTP status. Call sdb__s3_http_load first. */
SDB_MUST_USE sdb_status sdb__s3_http_run(struct s3_connection *connection,
                                         struct s3_exchange *exchange);
void sdb__s3_connection_done(struct s3_connection *connection);

/* sdb__sigv4_hash, with the processor's SHA instructions if libcurl has loaded OpenSSL. */
void sdb__s3_hash_payload(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE]);

#endif
