/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_socket.h: a WebSocket client, whose requests are queued on the streams that it opens. */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_SOCKET_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_SOCKET_H

#include "engine/net/websocket.h"
#include "services/protocols/hrana/hrana_stored.h"

struct hrana_message {
    struct list_link link;
    bool is_hello;
    enum hrana_type type;
    int32_t request_id, stream_id, cursor_id;
    uint64_t max_count;
    struct text_writer body; /* for HRANA_CALL_SINGLE; of a hello, the token */
};

struct hrana_socket {
    struct list_link link;
    struct hrana_service *service;
    struct websocket *ws; /* NULL once it has closed */
    struct net_address peer;
    struct credential credential; /* without a role until the hello */
    struct net_timer timer;       /* for the hello, and for a client that does not read */
    bool is_closing;
    struct list_link streams;
    size_t stream_count, queued_count, queued_bytes;
    size_t cursor_bytes, max_cursor_bytes; /* of the entries that the streams hold for a fetch */

    /* No other message is received while `incoming` is with a worker or waits for a check. */
    struct hrana_message *incoming;
    struct text_writer input;
    struct hrana_stored stored;
    sdb_status status; /* of reading `incoming` */
    char error[HRANA_MESSAGE_MAX];
    struct job job;
    struct durable_wait token_check;
};

/* hrana_socket.c */

/* Starts the closing handshake and abandons the streams. It does not free the socket. */
void sdb__hrana_socket_close(struct hrana_socket *socket, int code, const char *reason);
/* Applies back-pressure and shutdown. It frees a socket that has closed and has nothing left. */
void sdb__hrana_socket_settle(struct hrana_socket *socket);
/* Ends the JSON object with the request's id, sends it, and frees the writer. */
void sdb__hrana_respond(struct hrana_socket *socket, const struct hrana_message *request,
                        struct text_writer *members);
void sdb__hrana_respond_ok(struct hrana_socket *socket, const struct hrana_message *request);
void sdb__hrana_respond_error(struct hrana_socket *socket, const struct hrana_message *request,
                              const char *code, const char *message);
void sdb__hrana_message_free(struct hrana_message *message);

/* hrana_socket_stream.c */

/* Takes the message, unless it fails, which is a violation of the protocol. */
sdb_status sdb__hrana_streams_submit(struct hrana_socket *socket, struct hrana_message *message);
/* Continues the streams after the output has drained, or frees the idle ones of a closed socket. */
void sdb__hrana_streams_resume(struct hrana_socket *socket);
void sdb__hrana_streams_abandon(struct hrana_socket *socket);

#endif
