/* SPDX-License-Identifier: Apache-2.0 */
/* poller.c: the timer that starts the rounds of a poller. It runs only between them. */
#include "services/core/poller/poller.h"

#include <assert.h>

#include "services/core/log.h"

static void start_poller_round(void *context)
{
    struct poller *poller = context;

    assert(poller->is_enabled && !poller->is_in_round);
    poller->is_in_round = true;
    poller->is_due = false;
    if (poller->prepare) poller->prepare(poller->context);
    poller->reading =
        (struct server_read){.run = poller->read, .done = poller->done, .context = poller->context};
    sdb__read_submit(poller->server, &poller->reading);
}

void sdb__poller_wake_in(struct poller *poller, uint64_t delay_ms)
{
    struct net_loop *loop = poller->server->loop;
    const uint64_t now_ns = sdb__loop_now_ns(loop);
    uint64_t start_ns;

    if (!poller->is_enabled) return;
    if (delay_ms != POLLER_NEVER &&
        (!poller->is_due || now_ns + delay_ms * NET_MS < poller->due_ns)) {
        poller->is_due = true;
        poller->due_ns = now_ns + delay_ms * NET_MS;
    }
    if (!poller->is_due || poller->is_in_round) return;
    start_ns = poller->due_ns > poller->pause_end_ns ? poller->due_ns : poller->pause_end_ns;
    sdb__timer_start(loop, &poller->timer, start_ns > now_ns ? start_ns - now_ns : 0);
}

void sdb__poller_wake(void *poller)
{
    sdb__poller_wake_in(poller, 0);
}

void sdb__poller_enable(struct poller *poller, bool is_enabled)
{
    sdb__timer_stop(poller->server->loop, &poller->timer);
    poller->timer = (struct net_timer){.run = start_poller_round, .context = poller};
    poller->is_enabled = is_enabled;
    poller->pause_end_ns = 0;
    sdb__poller_wake(poller);
}

void sdb__poller_pause(struct poller *poller, uint64_t pause_ns)
{
    assert(poller->is_in_round);
    poller->pause_end_ns = sdb__loop_now_ns(poller->server->loop) + pause_ns;
}

void sdb__poller_finish(struct poller *poller, uint64_t delay_ms)
{
    assert(poller->is_in_round && !read_is_running(&poller->reading));
    poller->is_in_round = false;
    sdb__poller_wake_in(poller, delay_ms);
}

void sdb__poller_fail(struct poller *poller, sdb_status status, const char *message)
{
    if (status != SDB_READONLY)
        SERVER_LOG(poller->server, LEVEL_WARN, message, LOG_TEXT("status", sdb_status_name(status)),
                   LOG_TEXT("error", sdb_errmsg()));
    sdb__poller_pause(poller, POLLER_ERROR_PAUSE_MS * NET_MS);
    sdb__poller_finish(poller, 0);
}
