/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_routes.h: the HTTP handler of the tests, the fuzz targets and net_peer.
 *
 *   /echo          replies with the collected body, up to ROUTES_MAX_BODY
 *   /relay         streams the body back as it arrives, with back-pressure
 *   /stream?N      streams N bytes of routes_pattern, chunked
 *   /later         replies from a timer, after 10 ms
 *   /hold          stores the request in `held`, for the test to finish
 *   /header?VALUE  adds the decoded value as a header
 *   /ws            a WebSocket that echoes
 *   anything else  replies "METHOD HOST PATH QUERY"
 */
#ifndef SDB_TESTS_ENGINE_NET_NET_ROUTES_H
#define SDB_TESTS_ENGINE_NET_NET_ROUTES_H

#include "engine/net/websocket.h"

enum { ROUTES_MAX_BODY = 4 * 1024 * 1024, ROUTES_MAX_SOCKETS = 8 };

struct routes {
    unsigned requests;
    struct http_request *held;
    uint64_t streamed; /* bytes that /stream has produced */
    struct ws_options ws_options;
    struct websocket *sockets[ROUTES_MAX_SOCKETS]; /* the first ones; NULL once closed */
    unsigned opened, closed;
    int close_code; /* of the last one that closed */
};

/* `context` is a zero-initialized struct routes. */
void routes_handle(void *context, struct http_request *request);

static inline uint8_t routes_pattern(uint64_t at) { return (uint8_t)('a' + (at + at / 251) % 26); }

#endif
