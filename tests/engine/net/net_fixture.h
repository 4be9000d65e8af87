/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_fixture.h: a server host and a client host, and a raw TCP peer, for tests and fuzz targets.
 *
 * On a real back end both hosts are one loop on 127.0.0.1. All memory of the server host is
 * counted, and world_close aborts if any is left.
 */
#ifndef SDB_TESTS_ENGINE_NET_NET_FIXTURE_H
#define SDB_TESTS_ENGINE_NET_NET_FIXTURE_H

#include "engine/base/mem.h"
#include "engine/net/sim.h"
#include "tests/engine/net/net_routes.h"

enum world_kind { WORLD_SIMULATED, WORLD_EPOLL, WORLD_DEFAULT, WORLD_KINDS };

struct world {
    struct net_sim *sim; /* NULL on a real back end */
    struct net_loop *server, *client;
    struct net_address address, client_address; /* `address` gets the port of the server */
    struct http_server *http;
    struct routes routes;

    sdb_allocator allocator;
    size_t live_bytes, peak_bytes;
    size_t allocations, failing_allocation; /* that allocation fails; 0: none */
};

extern struct world world;

/* Aborts with the message of a failed call, also in a fuzz target. */
#define MUST(call) world_require((call) == SDB_OK, #call)
void world_require(bool holds, const char *what);

/* A simulated world has delays, and segments of up to `max_segment` bytes. */
void world_open(enum world_kind kind, uint64_t seed, size_t max_segment);
/* Starts an HTTP server with the test routes. `options` may be NULL. */
void world_serve(const struct http_server_options *options);
void world_close(void);

/* Runs one turn. Aborts if nothing happens for an hour of virtual or 20 seconds of real time. */
void world_turn(void);
#define RUN_UNTIL(condition)                                                                       \
    while (!(condition)) world_turn()

/* Collects what it receives, and closes when the other side does. */
struct raw_peer {
    struct net_stream *stream; /* NULL once closed */
    struct buffer input;
    sdb_status status;
};

void raw_connect(struct raw_peer *peer);
void raw_adopt(struct raw_peer *peer, struct net_stream *stream);
void raw_send(struct raw_peer *peer, const char *text);
/* The input as a string, without Date headers; valid until the next call. */
const char *raw_text(struct raw_peer *peer);
/* Resets the connection if it is open, and frees the input. */
void raw_done(struct raw_peer *peer);
/* Connects, sends the bytes and a FIN, and waits for the connection to close. */
void raw_exchange(struct raw_peer *peer, const void *data, size_t size);

/* Answers the first input of each connection with these bytes, then closes it. */
struct canned_server {
    const void *reply;
    size_t size;
    struct net_listener *listener;
};

void canned_listen(struct canned_server *server);

#define WS_HANDSHAKE                                                                               \
    "GET /ws HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n"     \
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
#define WS_DEFLATE_OFFER "Sec-WebSocket-Extensions: permessage-deflate\r\n"

#endif
