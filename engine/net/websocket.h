/* SPDX-License-Identifier: Apache-2.0 */
/*
 * websocket.h: WebSocket (RFC 6455) with permessage-deflate (RFC 7692), as server and client.
 *
 * Handlers receive whole messages: reassembled, inflated and, for text, checked to be UTF-8. Pings
 * and the closing handshake are answered here. All functions are called on the loop's thread, and
 * none of them runs a callback before it returns.
 */
#ifndef SDB_ENGINE_NET_WEBSOCKET_H
#define SDB_ENGINE_NET_WEBSOCKET_H

#include "engine/net/http.h"

struct websocket;

enum ws_type { WS_TEXT = 1, WS_BINARY = 2 };

enum ws_close_code {
    WS_NORMAL = 1000,
    WS_GOING_AWAY = 1001,
    WS_PROTOCOL_ERROR = 1002,
    WS_UNSUPPORTED_DATA = 1003,
    WS_NO_STATUS = 1005, /* the peer's close frame had no code */
    WS_ABNORMAL = 1006,  /* the connection ended without a close frame */
    WS_INVALID_DATA = 1007,
    WS_POLICY_VIOLATION = 1008,
    WS_TOO_BIG = 1009,
    WS_INTERNAL_ERROR = 1011,
    WS_TRY_AGAIN_LATER = 1013
};

/* A limit of 0 selects the default. */
struct ws_options {
    size_t max_message_bytes; /* 1 MiB, also after inflating; closes with WS_TOO_BIG */
    /* 4 MiB. A send that finds more than this queued drops the peer with WS_POLICY_VIOLATION. */
    size_t max_queue_bytes;
    /* 30 s, or NET_FOREVER. A peer that is silent this long is pinged, and dropped after twice. */
    uint64_t heartbeat_ns;
    bool no_deflate;      /* neither offers nor accepts compression */
    const char *protocol; /* a subprotocol to offer, or to select if the client offers it */
};

/* Every callback but `message` may be NULL. */
struct ws_handler {
    /* `data` is valid during the call, and is not NUL-terminated. */
    void (*message)(void *context, enum ws_type type, const uint8_t *data, size_t size);
    /* A client's handshake has succeeded. */
    void (*opened)(void *context);
    /* The output has drained after sdb__ws_is_full was true. */
    void (*drained)(void *context);
    /*
     * The last callback, called exactly once; the connection is freed afterwards. The code and
     * reason are those of the side that closed first, or WS_ABNORMAL and an error message.
     */
    void (*closed)(void *context, int code, const char *reason);
};

/* True if the request asks for a WebSocket. The caller checks Origin and credentials. */
bool sdb__ws_is_upgrade(const struct http_request *request);

/*
 * Completes the handshake and finishes the request. On failure (SDB_INVALID, SDB_NOMEM, SDB_IO) it
 * also finishes it, with 400, 426 or 503, and makes no callback. `options` may be NULL. The
 * connection is independent of the HTTP server from here on.
 */
sdb_status sdb__ws_accept(struct http_request *request, const struct ws_options *options,
                          const struct ws_handler *handler, void *context,
                          struct websocket **out_ws);

struct ws_connect_options {
    const char *url;                   /* ws:// or wss:// */
    struct net_tls *tls;               /* these two as in http_client_options */
    const struct net_address *address;
    const struct http_header *headers; /* for the handshake, such as Authorization */
    size_t header_count;
    struct ws_options ws;
};

/* Starts to connect; `opened` or `closed` follows. If it fails at once, it makes no callback. */
sdb_status sdb__ws_connect(struct net_loop *loop, const struct ws_connect_options *options,
                           const struct ws_handler *handler, void *context,
                           struct websocket **out_ws);

/*
 * Queues a message. Text must be UTF-8. Returns false if the message was not queued, because the
 * connection is not open yet, is closing, or was just dropped for being slow.
 */
bool sdb__ws_send(struct websocket *ws, enum ws_type type, const void *data, size_t size);

/* A message that is framed once, and compressed at most once, for many connections of one loop. */
struct ws_broadcast;

/* Returns NULL without memory. */
struct ws_broadcast *sdb__ws_broadcast_new(struct net_loop *loop, enum ws_type type,
                                           const void *data, size_t size);
/* As sdb__ws_send. */
bool sdb__ws_broadcast_send(struct ws_broadcast *broadcast, struct websocket *ws);
/* Queued copies are still sent. NULL is allowed. */
void sdb__ws_broadcast_free(struct ws_broadcast *broadcast);

/* For producers that can wait, such as a change feed: if true, continue in `drained`. */
bool sdb__ws_is_full(const struct websocket *ws);
/* Stops or restarts `message` callbacks. The heartbeat does not drop a paused connection. */
void sdb__ws_pause(struct websocket *ws, bool paused);
/* Raises max_message_bytes, for example once the peer has authenticated. */
void sdb__ws_raise_max_message(struct websocket *ws, size_t bytes);

/*
 * Starts the closing handshake, and waits up to 5 seconds for the peer. No more messages are
 * delivered. The reason may be NULL, and is cut to 123 bytes at a character boundary.
 */
void sdb__ws_close(struct websocket *ws, int code, const char *reason);
/* Drops the connection at once. `closed` follows with WS_ABNORMAL. */
void sdb__ws_abort(struct websocket *ws);

#endif
