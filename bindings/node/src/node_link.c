/* SPDX-License-Identifier: Apache-2.0 */
/* node_link.c: the background thread of a connection. */
#include "bindings/node/src/node_link.h"

#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/base/thread.h"
#include "services/messaging/queue/store/queue_watch.h"

enum { STACK_BYTES = 8 * 1024 * 1024 }; /* the deepest query needs about 3 MiB */

struct link *link_new(void)
{
    struct link *link = calloc(1, sizeof *link);

    if (!link) return NULL;
    if (!sdb__cond_init(&link->changed)) {
        free(link);
        return NULL;
    }
    (void)pthread_mutex_init(&link->mutex, NULL);
    return link;
}

static void signal_flag(struct link *link, bool *flag)
{
    (void)pthread_mutex_lock(&link->mutex);
    *flag = true;
    atomic_fetch_add(&link->wakeups, 1);
    (void)pthread_mutex_unlock(&link->mutex);
    sdb__futex_wake(&link->wakeups, 1);
}

void link_cancel(struct link *link)
{
    atomic_store(&link->is_cancelled, true);
    if (link->session.watch) sdb__queue_watch_stop(link->session.watch);
}

void link_free(struct link *link)
{
    link_cancel(link);
    signal_flag(link, &link->must_stop);
    if (link->has_thread) (void)pthread_join(link->thread, NULL);
    session_close(&link->session);
    (void)pthread_mutex_destroy(&link->mutex);
    (void)pthread_cond_destroy(&link->changed);
    free(link->session.reply.bytes.data);
    free(link->session.callback.bytes.data);
    free(link->request.data);
    free(link->inbox.data);
    free(link);
}

/* Returns false if the thread must stop instead. */
static bool await_turn(struct link *link)
{
    bool goes_on;

    (void)pthread_mutex_lock(&link->mutex);
    while (!link->is_threads_turn && !link->must_stop) {
        const uint32_t seen = atomic_load(&link->wakeups);

        (void)pthread_mutex_unlock(&link->mutex);
        (void)sdb__futex_wait(&link->wakeups, seen, FUTEX_FOREVER);
        (void)pthread_mutex_lock(&link->mutex);
    }
    goes_on = !link->must_stop;
    (void)pthread_mutex_unlock(&link->mutex);
    return goes_on;
}

/* Releases the mutex first, because the woken thread takes it at once. */
static void unlock_and_wake(struct link *link)
{
    const bool must_stop = link->must_stop;

    (void)pthread_mutex_unlock(&link->mutex);
    (void)pthread_cond_broadcast(&link->changed);
    if (!must_stop) link->wake(link);
}

static void post(struct link *link, struct wire_writer *message)
{
    (void)pthread_mutex_lock(&link->mutex);
    link->outbox = message;
    link->is_threads_turn = false;
    unlock_and_wake(link);
}

void link_report_slow(struct link *link)
{
    if (link->is_slow) return;
    (void)pthread_mutex_lock(&link->mutex);
    link->is_slow = link->has_slow_report = true;
    unlock_and_wake(link);
}

static void *serve_requests(void *context)
{
    struct link *link = context;

    while (await_turn(link)) {
        session_serve(&link->session, link->operation, &link->arguments);
        post(link, &link->session.reply);
    }
    return NULL;
}

bool link_resume(struct link *link)
{
    pthread_attr_t attributes;

    if (!link->has_thread && pthread_attr_init(&attributes) == 0) {
        (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
        link->has_thread = pthread_create(&link->thread, &attributes, serve_requests, link) == 0;
        (void)pthread_attr_destroy(&attributes);
    }
    if (link->has_thread) signal_flag(link, &link->is_threads_turn);
    return link->has_thread;
}

struct wire_writer *link_collect(struct link *link, uint64_t wait_ms, bool *out_is_slow)
{
    const uint64_t deadline_ns = wait_ms ? sdb__clock_now_ns() + wait_ms * 1000 * 1000 : 0;
    struct wire_writer *message;

    (void)pthread_mutex_lock(&link->mutex);
    while (wait_ms && link->is_threads_turn && !link->has_slow_report) {
        if (!sdb__cond_wait_until(&link->changed, &link->mutex, deadline_ns)) break;
    }
    message = link->outbox;
    link->outbox = NULL;
    *out_is_slow = link->has_slow_report;
    if (message != &link->session.callback) link->has_slow_report = false;
    (void)pthread_mutex_unlock(&link->mutex);
    return message;
}

sdb_slice link_call_back(struct link *link)
{
    post(link, &link->session.callback);
    if (!await_turn(link)) return (sdb_slice){NULL, 0};
    return (sdb_slice){link->inbox.data, link->inbox.size};
}
