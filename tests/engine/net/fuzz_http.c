/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_http.c: arbitrary bytes as requests to the server, or as the response to a client.
 *
 * Input that starts with "HTTP" is a response; with "HTTP/1.1 101", to a WebSocket handshake.
 * Parsing must give the same messages whether the bytes arrive at once or in pieces.
 */
#include <stdlib.h>

#include "engine/net/http_parser.h"
#include "engine/net/url.h"
#include "tests/engine/net/net_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Hashes the heads and bodies that are complete, with `step` more bytes available each time. */
static uint64_t parse_all(const uint8_t *data, size_t size, size_t step, bool is_response)
{
    static const struct http_limits limits = {100, 1000};
    size_t used = 0, available = 0, examined = 0;
    struct http_body body = {0};
    struct http_head head;
    uint64_t hash = 0;

    while (body.state != BODY_INVALID) {
        size_t taken = 0, piece = 0;

        if (body.state != BODY_DONE) {
            taken = sdb__http_body_next(&body, data + used, available - used, &piece);
        } else {
            int result = (is_response ? sdb__http_parse_response : sdb__http_parse_request)(
                data + used, available - used, &limits, &examined, &head);

            if (result > HTTP_INCOMPLETE) break;
            if (result == HTTP_COMPLETE) {
                body = is_response ? sdb__http_response_body(&head, false)
                                   : sdb__http_request_body(&head);
                taken = head.size;
                hash = hash * 31 + used + head.size * 7 + head.field_count;
            }
        }
        for (size_t i = 0; i < piece; i++) hash = hash * 31 + data[used + i];
        used += taken;
        if (taken) continue;
        if (available == size) break;
        available += step < size - available ? step : size - available;
    }
    return hash;
}

static void parse_as_url(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), value[16];
    struct net_address address;
    struct url url;

    if (!text) abort();
    if (sdb__url_parse(text, &url) == SDB_OK) (void)sdb__http_has_token(url.target, "a");
    (void)sdb__address_parse(text, &address);
    (void)sdb__url_query_get(text, "a", value, sizeof value, &size);
    (void)sdb__url_decode(text, strlen(text), true, text, &size);
    free(text);
}

static void note_closed(void *context, int code, const char *reason)
{
    (void)code, (void)reason;
    *(bool *)context = true;
}

static void ignore_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    (void)context, (void)type, (void)data, (void)size;
}

static void answer_client(const uint8_t *data, size_t size)
{
    static const struct ws_handler handler = {.message = ignore_message, .closed = note_closed};
    const struct http_client_options options = {.url = "http://localhost"};
    const struct ws_connect_options ws_options = {.url = "ws://localhost", .ws.protocol = "a"};
    struct canned_server server = {data, size, NULL};
    const struct http_fetch_options fetch = {0};
    struct http_response response;
    struct http_client *client;
    struct websocket *ws;
    bool is_closed = false;

    canned_listen(&server);
    if (size >= 12 && memcmp(data, "HTTP/1.1 101", 12) == 0) {
        MUST(sdb__ws_connect(world.server, &ws_options, &handler, &is_closed, &ws));
        RUN_UNTIL(is_closed);
        return;
    }
    MUST(sdb__http_client_new(world.server, &options, &client));
    if (sdb__http_fetch(client, &fetch, &response) == SDB_OK)
        world_require(response.body_size < size, "the body is part of the input");
    sdb__http_client_free(client);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const bool is_response = size >= 4 && memcmp(data, "HTTP", 4) == 0;
    struct raw_peer peer;

    if (!size) return 0;
    world_require(parse_all(data, size, size, is_response) ==
                      parse_all(data, size, 1 + size / 200, is_response),
                  "the split of the input does not matter");
    parse_as_url(data, size);
    world_open(WORLD_SIMULATED, 1, size % 2 ? 0 : 20 + size / 20);
    if (is_response) {
        answer_client(data, size);
    } else {
        world_serve(NULL);
        raw_connect(&peer);
        sdb__stream_write(peer.stream, data, size);
        sdb__stream_shutdown(peer.stream);
        while (peer.stream && peer.input.size < 20000 &&
               sdb__netsim_step(world.sim, sdb__netsim_now_ns(world.sim) + NET_SECOND))
            continue;
        raw_done(&peer);
    }
    world_close();
    return 0;
}
