/* SPDX-License-Identifier: Apache-2.0 */
/* node_keepalive.c: the thread that watches the loop. It connects only when the loop is late. */
#include "services/cluster/node/node_keepalive.h"

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"

struct node_keepalive {
    const sdb_allocator *allocator;
    uint64_t heartbeat_ns;
    pthread_t thread;
    bool has_thread;
    struct net_loop *loop; /* the thread's, like the next three fields */
    struct peer_transport *transport;
    struct net_timer timer;
    struct buffer encoded;

    pthread_mutex_t lock;
    struct keepalive_report report;
    uint64_t reported_ns;
};

void sdb__keepalive_report(struct node_keepalive *keepalive, const struct keepalive_report *report)
{
    (void)pthread_mutex_lock(&keepalive->lock);
    keepalive->report = *report;
    keepalive->reported_ns = sdb__clock_now_ns();
    (void)pthread_mutex_unlock(&keepalive->lock);
}

static void check_loop(void *context)
{
    struct node_keepalive *keepalive = context;
    struct buffer *encoded = &keepalive->encoded;
    struct keepalive_report report;
    uint64_t stall_ns;

    sdb__timer_start(keepalive->loop, &keepalive->timer, keepalive->heartbeat_ns);
    (void)pthread_mutex_lock(&keepalive->lock);
    report = keepalive->report;
    stall_ns = sdb__clock_now_ns() - keepalive->reported_ns;
    (void)pthread_mutex_unlock(&keepalive->lock);
    if (stall_ns < 2 * keepalive->heartbeat_ns || stall_ns > report.max_stall_ns) return;
    encoded->size = 0;
    if (sdb__node_message_encode(keepalive->allocator, &report.message, encoded) != SDB_OK) return;
    for (size_t i = 0; i < report.count; i++)
        (void)sdb__peer_send(keepalive->transport, PEER_CHANNEL_KEEPALIVE, &report.members[i],
                             encoded->data, encoded->size);
}

static void *run_thread(void *context)
{
    struct node_keepalive *keepalive = context;

    sdb__thread_introduce("sdb-raft-alive", false);
    check_loop(keepalive);
    (void)sdb__loop_run(keepalive->loop); /* without this thread, a stall may cause an election */
    return NULL;
}

static void ignore_message(void *context, const struct peer_node *from, const uint8_t *data,
                           size_t size)
{
    (void)context;
    (void)from;
    (void)data;
    (void)size;
}

static sdb_status start_thread(struct node_keepalive *keepalive, const struct peer_transport *model)
{
    const struct peer_channel_options channel = {.message = ignore_message,
                                                 .max_queued = NET_HIGH_WATER};

    TRY(sdb__loop_new(keepalive->allocator, NET_BACKEND_EPOLL, &keepalive->loop));
    TRY(sdb__peer_open_sender(keepalive->loop, model, &keepalive->transport));
    sdb__peer_open_channel(keepalive->transport, PEER_CHANNEL_KEEPALIVE, &channel);
    keepalive->has_thread = sdb__thread_start(&keepalive->thread, run_thread, keepalive);
    return keepalive->has_thread ? SDB_OK : sdb__thread_fail("a cluster member");
}

sdb_status sdb__keepalive_start(const sdb_allocator *allocator,
                                const struct peer_transport *transport, uint64_t heartbeat_ns,
                                struct node_keepalive **out_keepalive)
{
    struct node_keepalive *keepalive = sdb__mem_zalloc(allocator, 1, sizeof *keepalive);
    sdb_status status;

    if (!keepalive) return SDB_NOMEM;
    keepalive->allocator = allocator;
    keepalive->heartbeat_ns = heartbeat_ns;
    keepalive->timer = (struct net_timer){.run = check_loop, .context = keepalive};
    (void)pthread_mutex_init(&keepalive->lock, NULL);
    status = start_thread(keepalive, transport);
    if (status == SDB_OK)
        *out_keepalive = keepalive;
    else
        sdb__keepalive_stop(keepalive);
    return status;
}

void sdb__keepalive_stop(struct node_keepalive *keepalive)
{
    if (!keepalive) return;
    if (keepalive->has_thread) {
        sdb__loop_stop(keepalive->loop);
        (void)pthread_join(keepalive->thread, NULL);
    }
    sdb__peer_close(keepalive->transport);
    sdb__loop_free(keepalive->loop);
    sdb__buffer_done(keepalive->allocator, &keepalive->encoded);
    (void)pthread_mutex_destroy(&keepalive->lock);
    sdb__mem_free(keepalive->allocator, keepalive);
}
