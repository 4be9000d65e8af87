/* SPDX-License-Identifier: Apache-2.0 */
/* ws_connection.h: the state of a WebSocket, shared by its handshake, protocol and compression. */
#ifndef SDB_ENGINE_NET_WS_CONNECTION_H
#define SDB_ENGINE_NET_WS_CONNECTION_H

#include "engine/net/net_backend.h"
#include "engine/net/websocket.h"
#include "engine/net/ws_frame.h"
#include "engine/text/utf8.h"

enum ws_state {
    WS_CONNECTING,
    WS_OPEN,
    WS_CLOSE_SENT, /* waits for the peer's close frame */
    WS_ENDED       /* waits for the stream to close */
};

struct websocket {
    struct net_loop *loop;
    struct net_stream *stream; /* NULL during a client's handshake */
    const struct ws_handler *handler;
    void *context;
    enum ws_state state;
    bool is_client, is_paused, awaits_pong;
    size_t max_message, max_queue;
    uint64_t heartbeat_ns;
    struct net_deadline deadline; /* heartbeat or closing handshake */

    bool uses_deflate;
    size_t max_deflate_input; /* larger messages are sent uncompressed */

    struct ws_header frame; /* the data frame that is being received */
    uint64_t frame_offset;
    bool in_frame;
    uint8_t message_first; /* the first byte of the unfinished message's first frame, or 0 */
    struct utf8_checker utf8;
    struct buffer message; /* used only if the message arrives in pieces */

    uint8_t masks[32], masks_left; /* a client's unused random bytes */
    int close_code;                /* 0 until one side has closed */
    char close_reason[WS_MAX_CONTROL - 1];
    struct ws_handshake *handshake; /* of a client that is connecting */
};

/* ws_connection.c */

struct websocket *sdb__ws_alloc(struct net_loop *loop, const struct ws_options *options,
                                const struct ws_handler *handler, void *context);
/* Starts the protocol on a stream whose handshake is complete. */
void sdb__ws_start(struct websocket *ws, struct net_stream *stream);
/* Records what `closed` will report, unless that is already decided. */
void sdb__ws_set_outcome(struct websocket *ws, int code, const char *reason);
/* Calls `closed` and frees the connection. */
void sdb__ws_finish(struct websocket *ws);

/* ws_handshake.c */

/* Gives up a client's handshake. `closed` follows in a deferred task. */
void sdb__ws_cancel_handshake(struct websocket *ws);

/*
 * ws_deflate.c. Results are borrowed from the loop until sdb__ws_trim_codec or the next call of
 * the same function.
 */

/* Returns NULL if the data does not shrink, or without memory. */
const struct buffer *sdb__ws_deflate(struct net_loop *loop, const void *data, size_t size);
/* Returns 0 or a close code: WS_TOO_BIG, WS_INVALID_DATA, or WS_INTERNAL_ERROR without memory. */
int sdb__ws_inflate(struct net_loop *loop, const uint8_t *data, size_t size, size_t max_size,
                    const struct buffer **out_result);
/* Releases a result's memory if it is large. */
void sdb__ws_trim_codec(struct net_loop *loop, const struct buffer *result);

#endif
