/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wakeup.c: passes commit signals to the event loop.
 *
 * In a cluster, the transaction of a write batch ends when it is proposed, before its changes can
 * be read. The callback therefore waits until the batch that is in flight has ended.
 */
#include "services/core/wakeup.h"

#include "services/core/server_parts.h"

static void check_batch(void *context)
{
    struct wakeup *wakeup = context;
    const struct batcher *batcher = &wakeup->server->parts->batcher;

    if (!wakeup->run) return;
    if (wakeup->server->node && batcher->batch.first && batcher->batches.value == wakeup->batch)
        sdb__timer_start(wakeup->server->loop, &wakeup->timer, NET_MS / 2);
    else
        wakeup->run(wakeup->context);
}

static void on_signal(void *context)
{
    struct wakeup *wakeup = context;

    if (wakeup->timer.active) check_batch(wakeup); /* or a stream of batches would starve it */
    wakeup->batch = wakeup->server->parts->batcher.batches.value;
    check_batch(wakeup);
}

static void post_signal(void *context)
{
    struct wakeup *wakeup = context;

    sdb__loop_post(wakeup->server->loop, &wakeup->task);
}

void sdb__wakeup_start(sdb_server *server, struct wakeup *wakeup, const char *channel,
                       void (*run)(void *context), void *context)
{
    *wakeup = (struct wakeup){.listener = {server->db, channel, post_signal, wakeup, NULL},
                              .server = server,
                              .task = {.run = on_signal, .context = wakeup},
                              .timer = {.run = check_batch, .context = wakeup},
                              .run = run,
                              .context = context};
    sdb__signal_listen(&wakeup->listener);
}

void sdb__wakeup_stop(struct wakeup *wakeup)
{
    if (!wakeup->run) return;
    sdb__signal_unlisten(&wakeup->listener);
    sdb__timer_stop(wakeup->server->loop, &wakeup->timer);
    wakeup->run = NULL;
}
