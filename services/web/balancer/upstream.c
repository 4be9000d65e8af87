/* SPDX-License-Identifier: Apache-2.0 */
/*
 * upstream.c: keep-alive connections to a back end.
 *
 * The most recently used one is taken first, so that surplus connections expire. The deadline
 * belongs to the connection, and a request therefore starts no timer.
 */
#include "engine/base/status.h"
#include "services/web/balancer/balancer_parts.h"

enum { MAX_IDLE = 1024 };

struct net_stream *sdb__upstream_detach(struct upstream *upstream)
{
    const struct backend_pool *pool = upstream->backend->pool;
    struct net_stream *stream = upstream->stream;

    upstream->backend->idle_count -= !link_is_alone(&upstream->link);
    link_remove(&upstream->link);
    sdb__timer_stop(pool_loop(pool), &upstream->deadline.timer);
    sdb__stream_set_handler(stream, NULL, NULL);
    sdb__mem_free(pool_allocator(pool), upstream);
    return stream;
}

void sdb__upstream_abort(struct upstream *upstream)
{
    sdb__stream_abort(sdb__upstream_detach(upstream));
}

static void close_connection(void *upstream)
{
    sdb__stream_close_idle(sdb__upstream_detach(upstream));
}

void sdb__upstream_close_idle(struct backend *backend)
{
    while (backend->idle_count)
        close_connection(CONTAINER_OF(backend->idle.next, struct upstream, link));
}

/* These bytes would be taken for the response to the next request. */
static size_t on_idle_data(void *context, uint8_t *data, size_t size) /* NOLINT(*-non-const-*) */
{
    (void)data;
    sdb__upstream_abort(context);
    return size;
}

static void on_idle_closed(void *context, sdb_status status)
{
    (void)status;
    sdb__upstream_abort(context);
}

void sdb__upstream_finish(struct upstream *upstream, bool is_reusable)
{
    static const struct net_stream_handler handler = {
        .data = on_idle_data, .eof = close_connection, .closed = on_idle_closed};
    struct backend *backend = upstream->backend;
    const uint64_t keepalive_ms = backend->pool->spec.keepalive_ms;

    if (!is_reusable || !keepalive_ms || backend->idle_count == MAX_IDLE || backend->is_draining ||
        backend_is_removed(backend)) {
        close_connection(upstream);
        return;
    }
    upstream->is_reused = true;
    upstream->timed_out = close_connection;
    upstream->context = upstream;
    link_append(&backend->idle, &upstream->link);
    backend->idle_count++;
    sdb__stream_set_handler(upstream->stream, &handler, upstream);
    sdb__stream_resume(upstream->stream);
    sdb__deadline_set(pool_loop(backend->pool), &upstream->deadline, keepalive_ms * NET_MS);
}

static void on_deadline(void *context)
{
    struct upstream *upstream = context;

    if (sdb__deadline_has_passed(pool_loop(upstream->backend->pool), &upstream->deadline))
        upstream->timed_out(upstream->context);
}

static struct upstream *take_idle(struct backend *backend)
{
    while (backend->idle_count) {
        struct upstream *upstream = CONTAINER_OF(backend->idle.previous, struct upstream, link);

        link_remove(&upstream->link);
        backend->idle_count--;
        if (sdb__stream_is_open(upstream->stream) && !upstream->stream->has_eof &&
            sdb__address_same_host(sdb__stream_peer(upstream->stream), backend_address(backend)))
            return upstream;
        close_connection(upstream);
    }
    return NULL;
}

static sdb_status open_connection(struct backend *backend, struct upstream **out_upstream)
{
    const struct net_connect_options options = sdb__backend_connect_options(backend);
    const struct backend_pool *pool = backend->pool;
    struct upstream *upstream = sdb__mem_zalloc(pool_allocator(pool), 1, sizeof *upstream);
    sdb_status status;

    if (!upstream) return FAIL(SDB_NOMEM, "out of memory");
    status = sdb__stream_connect(pool_loop(pool), &options, NULL, NULL, &upstream->stream);
    if (status != SDB_OK) {
        sdb__mem_free(pool_allocator(pool), upstream);
        return status;
    }
    upstream->backend = backend;
    upstream->deadline.timer = (struct net_timer){.run = on_deadline, .context = upstream};
    link_init(&upstream->link);
    pool->balancer->connects++;
    *out_upstream = upstream;
    return SDB_OK;
}

sdb_status sdb__upstream_take(struct backend *backend, bool may_reuse,
                              const struct net_stream_handler *handler,
                              void (*timed_out)(void *context), void *context,
                              struct upstream **out_upstream)
{
    struct upstream *upstream = may_reuse ? take_idle(backend) : NULL;

    if (!upstream) TRY(open_connection(backend, &upstream));
    upstream->timed_out = timed_out;
    upstream->context = context;
    sdb__stream_set_handler(upstream->stream, handler, context);
    *out_upstream = upstream;
    return SDB_OK;
}
