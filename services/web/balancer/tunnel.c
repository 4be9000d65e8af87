/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tunnel.c: copies bytes between a client and a back end, for TCP listeners and WebSockets.
 *
 * One side pauses while the other is full. The end of one direction is passed on as a FIN, and the
 * other direction continues. The client is not read until a back end has accepted the connection,
 * so trying another one loses nothing.
 */
#include "services/web/balancer/balancer_parts.h"
#include "services/core/log.h"

struct tunnel_side {
    struct tunnel *tunnel;
    struct tunnel_side *other;
    struct net_stream *stream;
    bool has_ended;
};

struct tunnel {
    struct tunnel_side client, upstream;
    struct backend_pool *pool;
    struct backend_pick pick;
    struct pool_waiter waiter;
    struct net_deadline deadline;
    bool is_connected, holds_server;
};

static void connect_backend(struct tunnel *tunnel);

static void close_side(const struct tunnel_side *side)
{
    if (!side->stream) return;
    sdb__stream_set_handler(side->stream, NULL, NULL);
    sdb__stream_close(side->stream);
}

static void close_tunnel(struct tunnel *tunnel)
{
    struct backend_pool *pool = tunnel->pool;

    close_side(&tunnel->client);
    close_side(&tunnel->upstream);
    sdb__timer_stop(pool_loop(pool), &tunnel->deadline.timer);
    sdb__backend_cancel_wait(pool, &tunnel->waiter);
    sdb__backend_release(&tunnel->pick, BACKEND_ABANDONED);
    if (tunnel->holds_server) sdb__server_release(pool->balancer->server);
    pool->balancer->tunnels--;
    sdb__mem_free(pool_allocator(pool), tunnel);
    sdb__backend_pool_release(pool);
}

static void log_refusal(const struct backend_pool *pool, const char *reason)
{
    pool->balancer->errors++;
    SERVER_LOG(pool->balancer->server, LEVEL_WARN, "cannot proxy a connection",
               LOG_TEXT("pool", pool->name), LOG_TEXT("error", reason));
}

/* After a failure to connect: picks the next back end, or closes the tunnel and returns false. */
static bool pick_next(struct tunnel *tunnel)
{
    if (sdb__backend_next_address(&tunnel->pick, sdb_errmsg())) return true;
    if (tunnel->pick.attempts <= tunnel->pool->spec.retries &&
        sdb__backend_pick_again(&tunnel->pick, sdb__stream_peer(tunnel->client.stream), NULL,
                                false))
        return true;
    log_refusal(tunnel->pool, sdb_errmsg());
    sdb__backend_release(&tunnel->pick, BACKEND_FAILED);
    close_tunnel(tunnel);
    return false;
}

static void postpone_deadline(struct tunnel *tunnel)
{
    sdb__deadline_set(pool_loop(tunnel->pool), &tunnel->deadline,
                      tunnel->pool->spec.tunnel_timeout_ms * NET_MS);
}

static void start_copying(struct tunnel *tunnel)
{
    const uint64_t timeout_ns = tunnel->pool->spec.tunnel_timeout_ms * NET_MS;

    tunnel->is_connected = true;
    sdb__stream_set_send_timeout(tunnel->client.stream, timeout_ns);
    sdb__stream_set_send_timeout(tunnel->upstream.stream, timeout_ns);
    sdb__stream_resume(tunnel->client.stream);
    postpone_deadline(tunnel);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    const struct tunnel_side *side = context;

    sdb__stream_write(side->other->stream, data, size);
    if (sdb__stream_is_full(side->other->stream)) sdb__stream_pause(side->stream);
    postpone_deadline(side->tunnel);
    return size;
}

static void on_connected(void *context)
{
    struct tunnel *tunnel = ((struct tunnel_side *)context)->tunnel;

    sdb__backend_report(&tunnel->pick, BACKEND_SUCCEEDED);
    start_copying(tunnel);
}

static void on_drained(void *context)
{
    sdb__stream_resume(((struct tunnel_side *)context)->other->stream);
}

static void on_eof(void *context)
{
    struct tunnel_side *side = context;

    side->has_ended = true;
    if (side->other->has_ended)
        close_tunnel(side->tunnel);
    else
        sdb__stream_shutdown(side->other->stream);
}

static void on_closed(void *context, sdb_status status)
{
    struct tunnel_side *side = context;
    struct tunnel *tunnel = side->tunnel;

    (void)status;
    side->stream = NULL;
    if (tunnel->is_connected || side == &tunnel->client)
        close_tunnel(tunnel);
    else if (pick_next(tunnel))
        connect_backend(tunnel);
}

static void on_deadline(void *context)
{
    struct tunnel *tunnel = context;

    if (sdb__deadline_has_passed(pool_loop(tunnel->pool), &tunnel->deadline)) close_tunnel(tunnel);
}

static const struct net_stream_handler handler = {
    .data = on_data, .connected = on_connected, .drained = on_drained, .eof = on_eof,
    .closed = on_closed};

static void connect_backend(struct tunnel *tunnel)
{
    struct net_connect_options options;

    do {
        options = sdb__backend_connect_options(tunnel->pick.backend);
        tunnel->pool->balancer->connects++;
    } while (sdb__stream_connect(pool_loop(tunnel->pool), &options, &handler, &tunnel->upstream,
                                 &tunnel->upstream.stream) != SDB_OK &&
             pick_next(tunnel));
}

static void pick_first(void *context)
{
    struct tunnel *tunnel = context;

    if (sdb__backend_pick(tunnel->pool, sdb__stream_peer(tunnel->client.stream), NULL,
                          &tunnel->pick) == SDB_OK) {
        connect_backend(tunnel);
    } else if (!sdb__backend_wait(tunnel->pool, &tunnel->waiter)) {
        log_refusal(tunnel->pool, sdb_errmsg());
        close_tunnel(tunnel);
    }
}

static struct tunnel *new_tunnel(struct backend_pool *pool, struct net_stream *client)
{
    const bool is_full = pool->balancer->tunnels >= pool->balancer->server->max_connections;
    struct tunnel *tunnel = is_full ? NULL : sdb__mem_alloc(pool_allocator(pool), sizeof *tunnel);

    if (!tunnel) {
        log_refusal(pool, is_full ? "max_connections is reached" : "out of memory");
        sdb__stream_abort(client);
        return NULL;
    }
    *tunnel = (struct tunnel){.client = {tunnel, &tunnel->upstream, client, false},
                              .upstream = {tunnel, &tunnel->client, NULL, false},
                              .pool = pool,
                              .waiter.task = {.run = pick_first, .context = tunnel},
                              .deadline.timer = {.run = on_deadline, .context = tunnel}};
    link_init(&tunnel->waiter.link);
    sdb__backend_pool_retain(pool);
    pool->balancer->tunnels++;
    sdb__stream_set_handler(client, &handler, &tunnel->client);
    sdb__stream_pause(client);
    return tunnel;
}

void sdb__tunnel_connect(struct backend_pool *pool, struct net_stream *client)
{
    struct tunnel *tunnel = new_tunnel(pool, client);

    if (!tunnel) return;
    tunnel->holds_server = true;
    sdb__server_hold(pool->balancer->server);
    pick_first(tunnel);
}

void sdb__tunnel_join(struct backend_pick *pick, struct net_stream *client,
                      struct net_stream *upstream)
{
    struct tunnel *tunnel = client ? new_tunnel(pick->backend->pool, client) : NULL;

    if (!tunnel) {
        sdb__stream_abort(upstream);
        sdb__backend_release(pick, BACKEND_ABANDONED);
        return;
    }
    tunnel->pick = *pick;
    pick->backend = NULL;
    tunnel->upstream.stream = upstream;
    sdb__stream_set_handler(upstream, &handler, &tunnel->upstream);
    start_copying(tunnel);
}
