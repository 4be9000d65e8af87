/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_connection.h: the state that http_server.c (input) and http_reply.c (output) share.
 *
 * An exchange is a request with its reply. The handler owns it, so it can outlive its connection.
 * The server's memory lives until its last connection and exchange are gone.
 */
#ifndef SDB_ENGINE_NET_HTTP_CONNECTION_H
#define SDB_ENGINE_NET_HTTP_CONNECTION_H

#include "engine/net/http_parser.h"
#include "engine/net/http_presence.h"
#include "engine/net/http_writer.h"
#include "engine/net/net_backend.h"

struct http_server {
    struct net_loop *loop;
    const sdb_allocator *allocator;
    struct http_server_options options;
    struct http_limits limits;
    size_t common_headers_size;
    struct net_listener *listener;
    struct net_address address;
    struct list_link connections;
    struct http_server_stats stats;
    size_t body_memory;
    size_t nested_count; /* of stats.connections: requests over HTTP/2 */
    bool is_draining, is_closed, offers_http2;
    void (*drained)(void *context);
    void *drained_context;
    struct net_task when_empty;
    uint64_t date_checked_ns, date_seconds;
    char date_line[HTTP_DATE_LINE_SIZE + 1];
    struct http_presence_options presence; /* its tick is 0 if clients are not checked */
    struct net_timer presence_timer;
};

struct http_connection {
    struct http_server *server;
    struct net_stream *stream; /* NULL after an upgrade */
    struct list_link link;
    struct http_exchange *exchange; /* the unfinished one, or NULL */
    struct http_body body;          /* without an exchange: the rest of an unread body */
    struct net_deadline deadline;
    size_t examined;      /* of an incomplete head; not 0 while the head timeout runs */
    size_t body_progress; /* since the body timeout was last restarted */
    bool in_data;         /* on_data is on the stack, and frees an upgraded connection */
    bool is_nested;       /* it is one request of an HTTP/2 connection */
    struct http2_session *http2; /* set if it is such a connection */
    uint64_t replied_ns; /* when its last reply ended; or 0 */
    /* When a large reply or a padded ping was sent that has reached the client; or 0. */
    uint64_t full_packet_ns;
    bool expects_large; /* the last reply whose size was unknown turned out to be large */
};

/* What is known of the client of one exchange. */
struct http_presence {
    uint64_t received_ns; /* when the request was complete */
    uint64_t proven_ns;   /* the client has promised to wait at this time or later; or 0 */
    uint64_t asked_ns;    /* when the last confirmation was sent */
    uint64_t pings, answers, confirming_ping;
    unsigned ticks_since_ping, silent_ticks;
    bool has_pings, is_wait, is_confirming, has_left;
    bool is_padded;        /* the last confirmation */
    bool has_unknown_size; /* it was confirmed with HTTP_UNKNOWN_REPLY */
};

struct http_exchange {
    struct http_request request;
    struct http_server *server;
    struct http_connection *connection; /* NULL once it is lost or has failed */

    http_body_piece *on_piece;
    http_body_done *on_body_done; /* set while the body is being read */
    void (*on_event)(struct http_request *request, enum http_event event);
    uint64_t max_body, body_received;
    struct buffer body;
    bool expects_continue, is_body_paused;

    struct buffer added_headers;
    bool has_bad_header, has_date, has_resource_policy, wants_close;
    bool is_chunked, omits_body, awaits_drain;
    int status; /* 0 until the reply is started */
    uint64_t announced, written;
    struct http_presence presence;

    struct http_header headers[]; /* followed by a copy of the head */
};

static inline struct http_exchange *exchange_of(const struct http_request *request)
{
    return (struct http_exchange *)request;
}

static inline bool http_exchange_reads_body(const struct http_exchange *exchange)
{
    return exchange->on_body_done && !exchange->is_body_paused;
}

/* http_presence.c. The first two may call the handler. */

/* Consumes the answers to pings that follow a complete request. */
size_t sdb__http_read_answers(struct http_connection *connection, const uint8_t *data, size_t size);
void sdb__http_note_hangup(struct http_exchange *exchange);
/* For a finished exchange that still has its connection. */
void sdb__http_note_reply(const struct http_exchange *exchange);

/* http_server.c */

/* Serves the one request of a nested stream, or aborts it. */
void sdb__http_serve_nested(struct http_server *server, struct net_stream *stream);
/* Frees the exchange, and closes its connection or moves on to the next request. */
void sdb__http_finish(struct http_exchange *exchange);
/* Frees a connection whose stream has closed or was handed over. */
void sdb__http_connection_free(struct http_connection *connection);
/* True if the request's body is too large or too uncertain to be skipped after the reply. */
bool sdb__http_body_blocks_reuse(const struct http_exchange *exchange);

/* http_reply.c */

/* Writes a complete error reply that announces the end of the connection. Returns its body size. */
size_t sdb__http_write_refusal(struct http_server *server, struct net_stream *stream, bool is_head,
                               int status, const char *message);

#endif
