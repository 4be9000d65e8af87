/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_client.h: HTTP/2 exchanges for unary gRPC calls, with nghttp2 on the loop's thread.
 *
 * Exchanges with one back end share a connection. Another is opened, up to 8, when all have reached
 * the server's stream limit. A connection closes after 60 idle seconds.
 */
#ifndef SDB_SERVICES_WEB_TRANSLATE_GRPC_CLIENT_H
#define SDB_SERVICES_WEB_TRANSLATE_GRPC_CLIENT_H

#include "engine/base/list.h"
#include "engine/net/http.h"
#include "services/web/translate/translate_text.h"

enum {
    GRPC_PREFIX_SIZE = 5, /* before a message: a compression flag and a big-endian length */
    GRPC_MAX_MESSAGE = 4 << 20,
    GRPC_MAX_METADATA = 32 << 10 /* of a response's headers and trailers together */
};

/* The owner initializes all three members. */
struct grpc_client {
    const sdb_allocator *allocator;
    struct net_loop *loop;
    struct list_link connections;
};

enum grpc_outcome {
    GRPC_ANSWERED,
    GRPC_UNREACHABLE, /* no connection was established */
    GRPC_REFUSED,     /* the server has certainly not processed the request */
    GRPC_RESET,       /* it has reset the stream for another reason */
    GRPC_BROKEN,      /* the connection was lost after the request was sent */
    GRPC_TOO_LARGE    /* the response exceeds a limit, or the available memory */
};

/* Zero it, and set the first group. What that points to is borrowed until the exchange is reset. */
struct grpc_exchange {
    struct arena *arena;
    sdb_slice request;
    struct net_task done; /* deferred when the outcome is known */

    enum grpc_outcome outcome;
    bool was_reused; /* the connection had received data before */
    struct http_header headers[HTTP_MAX_HEADERS]; /* ":status", other headers, then trailers */
    size_t header_count, first_trailer;
    struct buffer response;
    char problem[160]; /* unless it was answered */

    struct grpc_connection *connection; /* private from here on */
    struct list_link link;
    int32_t stream_id;
    size_t sent, metadata_size;
    uint64_t reads_before;
};

/* Any thread. Must succeed before an exchange starts. Fails with SDB_INVALID without nghttp2. */
sdb_status sdb__grpc_client_load(void);
/* Closes the connections. No exchange may be running. */
void sdb__grpc_client_done(struct grpc_client *client);

/* `headers` start with the pseudo-headers, and are copied. Every failure is an outcome. */
void sdb__grpc_exchange_start(struct grpc_client *client, struct grpc_exchange *exchange,
                              struct net_connect_options target, const struct http_header *headers,
                              size_t header_count);
/*
 * Cancels the exchange if it is running, and frees its response; it may then start again. With
 * `has_timed_out`, a connection that was silent all that time is not used for new exchanges.
 */
void sdb__grpc_exchange_reset(struct grpc_client *client, struct grpc_exchange *exchange,
                              bool has_timed_out);

#endif
