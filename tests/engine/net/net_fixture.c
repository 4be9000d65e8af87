/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/engine/net/net_fixture.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

struct world world;

void world_require(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "failed: %s (%s)\n", what, sdb_errmsg());
    abort();
}

static void *counted_resize(void *context, void *memory, size_t size)
{
    (void)context;
    if (size && ++world.allocations == world.failing_allocation) return NULL;
    world.live_bytes -= malloc_usable_size(memory);
    if (!size) {
        free(memory);
        return NULL;
    }
    memory = realloc(memory, size); /* NOLINT(bugprone-suspicious-realloc-usage): aborts below */
    world_require(memory != NULL, "realloc");
    world.live_bytes += malloc_usable_size(memory);
    if (world.live_bytes > world.peak_bytes) world.peak_bytes = world.live_bytes;
    return memory;
}

void world_open(enum world_kind kind, uint64_t seed, size_t max_segment)
{
    const struct net_sim_faults faults = {
        .min_delay_ns = 50000, .max_delay_ns = NET_MS, .max_segment = max_segment};

    world = (struct world){.allocator = {counted_resize, NULL}};
    if (kind != WORLD_SIMULATED) {
        MUST(sdb__loop_new(&world.allocator,
                           kind == WORLD_EPOLL ? NET_BACKEND_EPOLL : NET_BACKEND_AUTO,
                           &world.server));
        MUST(sdb__address_parse("127.0.0.1:0", &world.address));
        world.client = world.server;
        return;
    }
    MUST(sdb__netsim_new(NULL, seed, &world.sim));
    sdb__netsim_set_faults(world.sim, &faults);
    MUST(sdb__address_parse("127.0.0.1:80", &world.address));
    MUST(sdb__address_parse("127.0.0.2:0", &world.client_address));
    MUST(sdb__netsim_add_host(world.sim, &world.allocator, &world.address, &world.server));
    MUST(sdb__netsim_add_host(world.sim, NULL, &world.client_address, &world.client));
}

void world_serve(const struct http_server_options *options)
{
    struct http_server_options own = options ? *options : (struct http_server_options){0};

    own.address = world.address;
    own.on_request = routes_handle;
    own.context = &world.routes;
    MUST(sdb__http_server_open(world.server, &own, &world.http));
    world.address = *sdb__http_server_address(world.http);
}

void world_close(void)
{
    if (world.routes.held) sdb__http_abort(world.routes.held);
    sdb__http_server_close(world.http);
    if (world.sim)
        sdb__netsim_free(world.sim);
    else
        sdb__loop_free(world.server);
    world_require(world.live_bytes == 0, "the server host frees all its memory");
}

void world_turn(void)
{
    uint64_t start_ns = sdb__loop_now_ns(world.client);

    if (world.sim) {
        world_require(sdb__netsim_step(world.sim, start_ns + 3600 * NET_SECOND),
                      "an event happens");
        return;
    }
    MUST(sdb__loop_turn(world.client, 20 * NET_SECOND));
    world_require(sdb__loop_now_ns(world.client) < start_ns + 20 * NET_SECOND, "an event happens");
}

static size_t collect(void *context, uint8_t *data, size_t size)
{
    MUST(sdb__buffer_append(&sdb__mem_default, &((struct raw_peer *)context)->input, data, size));
    return size;
}

static void note_closed(void *context, sdb_status status)
{
    struct raw_peer *peer = context;

    peer->stream = NULL;
    peer->status = status;
}

static const struct net_stream_handler raw_handler = {.data = collect, .closed = note_closed};

void raw_connect(struct raw_peer *peer)
{
    const struct net_connect_options options = {.address = world.address};

    *peer = (struct raw_peer){0};
    MUST(sdb__stream_connect(world.client, &options, &raw_handler, peer, &peer->stream));
}

void raw_adopt(struct raw_peer *peer, struct net_stream *stream)
{
    *peer = (struct raw_peer){.stream = stream};
    sdb__stream_set_handler(stream, &raw_handler, peer);
}

void raw_send(struct raw_peer *peer, const char *text)
{
    if (peer->stream) sdb__stream_write(peer->stream, text, strlen(text));
}

const char *raw_text(struct raw_peer *peer)
{
    static char text[8192];
    char *date;

    (void)snprintf(text, sizeof text, "%.*s", (int)peer->input.size,
                   peer->input.size ? (const char *)peer->input.data : "");
    while ((date = strstr(text, "Date: ")) && strchr(date, '\n')) {
        const char *rest = strchr(date, '\n') + 1;

        memmove(date, rest, strlen(rest) + 1);
    }
    return text;
}

void raw_done(struct raw_peer *peer)
{
    if (peer->stream) {
        sdb__stream_set_handler(peer->stream, NULL, NULL);
        sdb__stream_abort(peer->stream);
        peer->stream = NULL;
    }
    sdb__buffer_done(&sdb__mem_default, &peer->input);
}

void raw_exchange(struct raw_peer *peer, const void *data, size_t size)
{
    raw_connect(peer);
    sdb__stream_write(peer->stream, data, size);
    sdb__stream_shutdown(peer->stream);
    RUN_UNTIL(!peer->stream);
}

static struct canned_server *canned;

static size_t answer(void *context, uint8_t *data, size_t size)
{
    (void)data;
    sdb__stream_write(context, canned->reply, canned->size);
    sdb__stream_close(context);
    return size;
}

static void accept_canned(void *context, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {.data = answer};

    (void)context;
    sdb__stream_set_handler(stream, &handler, stream);
}

void canned_listen(struct canned_server *server)
{
    const struct net_listen_options options = {.address = world.address, .accepted = accept_canned};

    canned = server;
    MUST(sdb__listener_open(world.server, &options, &server->listener));
    world.address = *sdb__listener_address(server->listener);
}
