/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http.h: an HTTP/1.1 server and client (RFC 9110 and 9112) on the event loop.
 *
 * All functions are called on the loop's thread. To reply from another thread, post a task.
 */
#ifndef SDB_ENGINE_NET_HTTP_H
#define SDB_ENGINE_NET_HTTP_H

#include "engine/net/loop.h"

#define HTTP_UNKNOWN_LENGTH UINT64_MAX

enum { HTTP_MAX_HEADERS = 100 };

/* Received names are in lower case, and values have no surrounding white space. */
struct http_header {
    const char *name, *value;
};

/* Returns the value of the first header with this lower-case name, or NULL. */
const char *sdb__http_find_header(const struct http_header *headers, size_t count,
                                  const char *name);
/* True if a comma-separated list contains the token, in any case. `list` may be NULL. */
bool sdb__http_has_token(const char *list, const char *token);
/* The reason phrase of a status code, such as "Not Found". */
const char *sdb__http_reason(int status);

/*
 * Server
 *
 * `on_request` receives a request as soon as its head is complete. The handler then owns it until
 * it FINISHES it, exactly once, with sdb__http_reply, sdb__http_reply_error, sdb__http_end,
 * sdb__http_abort, sdb__http_upgrade or sdb__ws_accept. It may do so in a later turn. Until then
 * the request and its strings stay valid and may be read by any thread, even if the connection is
 * lost; output is then ignored. Pipelined requests are delivered one at a time.
 *
 * A handler that wants the body calls sdb__http_read_body or sdb__http_stream_body, which send
 * "100 Continue" if the client expects it. An unread body is skipped if it is small, and otherwise
 * closes the connection after the reply.
 */
struct http_server;

struct http_request {
    const char *method; /* any token; the handler answers 405 or 501 to those it does not know */
    const char *target; /* as received */
    const char *path;   /* percent-encoded; starts with '/', or is "*" for OPTIONS */
    const char *query;  /* after the '?', percent-encoded; "" if there is none */
    const char *host;   /* from an absolute target or the Host header; "" is possible in HTTP/1.0 */
    size_t path_size;
    const struct http_header *headers;
    size_t header_count;
    uint64_t content_length; /* 0 without a body; HTTP_UNKNOWN_LENGTH if it is chunked */
    int minor_version;
    bool is_head; /* reply as to a GET; the server omits the body */
    bool is_tls;
    struct net_address peer;
    uint64_t start_ns; /* sdb__loop_now_ns when the head was complete */
    /* Set by sdb__http_read_body, and followed by a NUL byte. */
    const char *body;
    size_t body_size;
    void *user; /* for the handler; initially NULL */
};

static inline const char *http_request_header(const struct http_request *request, const char *name)
{
    return sdb__http_find_header(request->headers, request->header_count, name);
}

/* A limit of 0 selects the default. Strings are borrowed for the life of the server. */
struct http_server_options {
    struct net_address address;
    struct net_tls *tls;
    bool reuse_port;

    void (*on_request)(void *context, struct http_request *request);
    /*
     * Optional, for logs and metrics: a request was finished. `request` is NULL if its head was
     * refused, and `status` is 0 if no reply was started. `body_bytes` counts the reply's body.
     */
    void (*on_finish)(void *context, const struct http_request *request, int status,
                      uint64_t body_bytes);
    void (*on_accept_error)(void *context, int error); /* optional; see net_listen_options */
    void *context;

    size_t max_target_bytes;  /* 8 KiB; 414 */
    size_t max_head_bytes;    /* 32 KiB, and HTTP_MAX_HEADERS fields; 431 */
    size_t max_body_memory;   /* 256 MiB for all bodies of sdb__http_read_body together; 503 */
    size_t max_connections;   /* unlimited; 503. Upgraded connections do not count. */
    uint64_t head_timeout_ns; /* 10 s from the first byte to the end of the head; 408 */
    uint64_t body_timeout_ns; /* 30 s for each 16 KiB of a body; 408 */
    uint64_t idle_timeout_ns; /* 5 minutes without a request; closes the connection */
    uint64_t send_timeout_ns; /* 60 s in which the client accepts nothing; closes it */

    const char *common_headers; /* optional lines for every reply, each ending in "\r\n" */
    bool json_errors;           /* errors are {"error":"message"} instead of plain text */
    bool has_no_listener;       /* all connections come from sdb__http_server_adopt */
};

/* Starts to listen. Fails like sdb__listener_open. */
sdb_status sdb__http_server_open(struct net_loop *loop, const struct http_server_options *options,
                                 struct http_server **out_server);
const struct net_address *sdb__http_server_address(const struct http_server *server);
/* Serves a stream that was accepted elsewhere. Aborts it without memory, or while draining. */
void sdb__http_server_adopt(struct http_server *server, struct net_stream *stream);

/*
 * Graceful shutdown: stops listening, closes idle connections, and closes the others after their
 * current reply. Calls `done` in a later turn, when no connection or request is left.
 */
void sdb__http_server_drain(struct http_server *server, void (*done)(void *context), void *context);
/*
 * Aborts all connections; call it before sdb__loop_free. Handlers are notified in the next turn, or
 * by sdb__loop_free, and must still finish their requests before the loop is gone. The callbacks in
 * the options are not called again. NULL is allowed.
 */
void sdb__http_server_close(struct http_server *server);

struct http_server_stats {
    size_t connections, active_requests; /* now */
    uint64_t accepted, requests, refused; /* totals; `refused` counts the server's own errors */
};

struct http_server_stats sdb__http_server_stats(const struct http_server *server);

/*
 * Called once when the body is complete. If `status` is not SDB_OK, the connection was lost or the
 * server has already answered (400, 408, 413, 503); the handler must still finish the request,
 * usually with sdb__http_abort. It is not called if the request is finished earlier.
 */
typedef void http_body_done(struct http_request *request, sdb_status status);
typedef void http_body_piece(struct http_request *request, const uint8_t *data, size_t size);

/*
 * Collects the body, up to `max_bytes`, in request->body. If there is no body, or it is refused at
 * once, `done` runs before this function returns.
 */
void sdb__http_read_body(struct http_request *request, size_t max_bytes, http_body_done *done);
/* The same, but passes the body to `piece` as it arrives. */
void sdb__http_stream_body(struct http_request *request, uint64_t max_bytes, http_body_piece *piece,
                           http_body_done *done);
/* Back-pressure for a streamed body. The body timeout does not run during a pause. */
void sdb__http_pause_body(struct http_request *request, bool paused);

enum http_event {
    HTTP_WRITABLE, /* the output has drained after sdb__http_write returned false */
    HTTP_HANGUP,   /* the client has stopped sending: it has probably left, but may still read */
    HTTP_CLOSED,   /* the connection is lost; not reported while a http_body_done is pending */
    HTTP_CONFIRMED /* only after sdb__http_confirm_client (http_presence.h) */
};

/* Sets a callback for the events of an unfinished request. It may finish the request. */
void sdb__http_watch(struct http_request *request,
                     void (*event)(struct http_request *request, enum http_event event));
/* True if output would be ignored. */
bool sdb__http_is_closed(const struct http_request *request);
/* True if HTTP_HANGUP or HTTP_CLOSED has happened, perhaps before sdb__http_watch was called. */
bool sdb__http_has_hung_up(const struct http_request *request);
struct net_loop *sdb__http_loop(const struct http_request *request);

/*
 * Adds a header to the reply, before it is started. Fails with SDB_NOMEM, or with SDB_INVALID for a
 * name that is not a token, a control character in the value, or a header that the server writes
 * itself (Content-Length, Transfer-Encoding, Connection). After a failure the reply becomes a 500,
 * so the caller may ignore the result.
 */
sdb_status sdb__http_add_header(struct http_request *request, const char *name, const char *value);
/* Closes the connection after this reply. */
void sdb__http_close_after(struct http_request *request);

/* Sends a whole reply and finishes the request. `content_type` may be NULL. The body is copied. */
void sdb__http_reply(struct http_request *request, int status, const char *content_type,
                     const void *body, size_t size);
/* The same with a message, in the format of the server's own errors. */
void sdb__http_reply_error(struct http_request *request, int status, const char *message);

/* Starts a streamed reply of `length` bytes, or a chunked one with HTTP_UNKNOWN_LENGTH. */
void sdb__http_begin(struct http_request *request, int status, const char *content_type,
                     uint64_t length);
/* Queues all the bytes. If it returns false, wait for an event, unless sdb__http_is_closed. */
bool sdb__http_write(struct http_request *request, const void *data, size_t size);
/* Finishes a streamed reply. If it is not of the announced length, the connection is closed. */
void sdb__http_end(struct http_request *request);
/* Finishes the request and closes the connection. A client sees a started reply as truncated. */
void sdb__http_abort(struct http_request *request);

/*
 * Replies "101 Switching Protocols" with the added headers, finishes the request, and returns the
 * stream, on which the caller sets a handler at once. Returns NULL, also finishing the request, if
 * the connection is lost or the request has a body.
 */
struct net_stream *sdb__http_upgrade(struct http_request *request, const char *protocol);

/*
 * Client
 *
 * A client keeps a pool of connections to one origin. Calls wait in FIFO order for a connection. A
 * call with an idempotent method and no streamed body is retried once if a reused connection closes
 * before the first byte of the response. Redirects are not followed.
 */
struct http_client;
struct http_call;

/* A limit of 0 selects the default. */
struct http_client_options {
    const char *url;     /* the origin; a path in it is ignored */
    struct net_tls *tls; /* for https; NULL trusts the system's certificates */
    /* Connects here instead of resolving the URL's host, which blocks in sdb__http_client_new. */
    const struct net_address *address;
    unsigned max_connections;    /* 8 */
    uint64_t connect_timeout_ns; /* 10 s */
    uint64_t idle_timeout_ns;    /* 60 s for an unused connection */
};

/* With a NULL loop the client creates its own, for sdb__http_fetch. */
sdb_status sdb__http_client_new(struct net_loop *loop, const struct http_client_options *options,
                                struct http_client **out_client);
/* Cancels the remaining calls, without callbacks; call it before sdb__loop_free. Accepts NULL. */
void sdb__http_client_free(struct http_client *client);

/* Everything is copied by the function that takes it. */
struct http_call_options {
    const char *method; /* NULL means GET */
    const char *target; /* encoded path and query; NULL means "/" */
    /* Host is added unless it is here. Content-Length and Transfer-Encoding are not allowed. */
    const struct http_header *headers;
    size_t header_count;
    const void *body;
    uint64_t body_size;   /* with `stream_body`, it may be HTTP_UNKNOWN_LENGTH */
    bool stream_body;     /* the body follows through sdb__http_call_write */
    bool expect_continue; /* holds the body until "100 Continue" arrives, or for 1 second */
    uint64_t timeout_ns;  /* longest time without progress; 0 means 60 s; or NET_FOREVER */
};

struct http_response {
    int status;
    const struct http_header *headers;
    size_t header_count;
    uint64_t content_length; /* or HTTP_UNKNOWN_LENGTH */
    const char *body;        /* only from sdb__http_fetch; followed by a NUL byte */
    size_t body_size;
    bool is_repeated; /* it answers a retry, and the first request may have taken effect too */
};

/* Every callback but `done` may be NULL. */
struct http_call_handler {
    /* The head of the final response, valid until `done` returns. */
    void (*response)(void *context, const struct http_response *response);
    void (*body)(void *context, const uint8_t *data, size_t size);
    /* A streamed body may start, or continue after sdb__http_call_write returned false. */
    void (*writable)(void *context);
    /*
     * The last callback; the call is freed afterwards. SDB_OK means a complete response with any
     * status code. SDB_PEER means a malformed or truncated one. See also net_stream_handler.closed.
     */
    void (*done)(void *context, sdb_status status);
    /*
     * If set, a 101 response ends the call here instead of in `done`. The callee owns the stream
     * and sets its handler. The request's headers must ask for the upgrade.
     */
    void (*upgraded)(void *context, const struct http_response *response,
                     struct net_stream *stream);
};

/* Fails with SDB_INVALID or SDB_NOMEM, and then makes no callback. `out_call` may be NULL. */
sdb_status sdb__http_call_start(struct http_client *client, const struct http_call_options *options,
                                const struct http_call_handler *handler, void *context,
                                struct http_call **out_call);
/* After the first `writable`: queues body bytes. Returns false if the caller should now wait. */
bool sdb__http_call_write(struct http_call *call, const void *data, size_t size);
/* Ends a streamed request body. */
void sdb__http_call_end(struct http_call *call);
/* Back-pressure for the response. The timeout does not run during a pause. */
void sdb__http_call_pause(struct http_call *call, bool paused);
/* Frees the call. No callback follows. */
void sdb__http_call_cancel(struct http_call *call);

struct http_fetch_options {
    struct http_call_options call; /* without `stream_body` */
    size_t max_body_bytes;         /* of a collected body; 0 means 64 MiB; SDB_LIMIT */
    /* Optional: receives the body instead. A status other than SDB_OK ends the fetch with it. */
    sdb_status (*body)(void *context, const struct http_response *response, const uint8_t *data,
                       size_t size);
    /* Optional: polled at least every 100 ms. True ends the fetch with SDB_CANCELLED. */
    bool (*is_cancelled)(void *context);
    void *context;
};

/*
 * Makes one call and runs the client's loop until it is done; not for use inside a callback. The
 * response is valid until the client's next fetch or its end.
 */
sdb_status sdb__http_fetch(struct http_client *client, const struct http_fetch_options *options,
                           struct http_response *out_response);

#endif
