/* SPDX-License-Identifier: Apache-2.0 */
/* net_loop.c: the turn of the event loop, its task lists, and listeners. */
#include <assert.h>
#include <stdio.h>
#include <sys/socket.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/net_backend.h"

#define ACCEPT_RETRY_NS (100 * NET_MS)

struct net_loop *sdb__loop_alloc(const sdb_allocator *allocator)
{
    struct net_loop *loop;

    if (!allocator) allocator = &sdb__mem_default;
    loop = sdb__mem_zalloc(allocator, 1, sizeof *loop);
    if (!loop) return NULL;
    loop->allocator = allocator;
    link_init(&loop->streams);
    link_init(&loop->listeners);
    link_init(&loop->stalls.streams);
    loop->poller = &loop->pollers[0];
    loop->poller_count = 1;
    sdb__poller_init(loop->poller, loop);
    (void)pthread_mutex_init(&loop->lock, NULL);
    (void)pthread_mutex_init(&loop->post_lock, NULL);
    return loop;
}

sdb_status sdb__loop_new(const sdb_allocator *allocator, enum net_backend backend,
                         struct net_loop **out_loop)
{
    struct net_loop *loop = sdb__loop_alloc(allocator);
    sdb_status status;

    if (!loop) return SDB_NOMEM;
    status = backend == NET_BACKEND_EPOLL ? sdb__epoll_attach(loop) : sdb__uring_attach(loop);
    if (status != SDB_OK && backend == NET_BACKEND_AUTO) {
        (void)snprintf(loop->fallback_reason, sizeof loop->fallback_reason, "%s", sdb_errmsg());
        status = sdb__epoll_attach(loop);
    }
    if (status != SDB_OK) {
        sdb__loop_free(loop);
        return status;
    }
    *out_loop = loop;
    return SDB_OK;
}

const char *sdb__loop_backend(const struct net_loop *loop) { return loop->ops->name; }

const char *sdb__loop_fallback_reason(const struct net_loop *loop)
{
    return loop->fallback_reason[0] ? loop->fallback_reason : NULL;
}

uint64_t sdb__loop_now_ns(const struct net_loop *loop)
{
    return loop->in_turn ? loop->now_ns : loop->ops->now_ns(loop);
}

uint64_t sdb__loop_unix_ns(const struct net_loop *loop) { return loop->ops->unix_ns(loop); }

void sdb__loop_random(struct net_loop *loop, void *out_bytes, size_t size)
{
    loop->ops->random(loop, out_bytes, size);
}

/* Tasks */

static void push_task(struct task_list *list, struct net_task *task)
{
    task->queued = true;
    task->next = NULL;
    if (list->head)
        list->tail->next = task;
    else
        list->head = task;
    list->tail = task;
}

static struct net_task *pop_task(struct task_list *list)
{
    struct net_task *task = list->head;

    if (task) {
        list->head = task->next;
        task->queued = false;
    }
    return task;
}

void sdb__loop_defer(struct net_loop *loop, struct net_task *task)
{
    if (!task->queued) push_task(&loop->deferred, task);
}

void sdb__loop_undefer(struct net_loop *loop, struct net_task *task)
{
    struct net_task **place = &loop->deferred.head, *previous = NULL;

    if (!task->queued) return;
    while (*place && *place != task) {
        previous = *place;
        place = &previous->next;
    }
    if (!*place) return;
    *place = task->next;
    if (loop->deferred.tail == task) loop->deferred.tail = previous;
    task->queued = false;
}

/* The wake-up is inside the lock because the task may be the one that lets the loop be freed. */
void sdb__loop_post(struct net_loop *loop, struct net_task *task)
{
    (void)pthread_mutex_lock(&loop->post_lock);
    if (!task->queued) {
        push_task(&loop->posted, task);
        if (atomic_fetch_add(&loop->posted_count, 1) == 0) loop->ops->wake(loop);
    }
    (void)pthread_mutex_unlock(&loop->post_lock);
}

/* Tasks that are posted meanwhile wait for the next turn, so they cannot starve the network. */
static void run_posted(struct net_loop *loop)
{
    for (size_t left = atomic_load(&loop->posted_count); left; left--) {
        struct net_task *task;

        (void)pthread_mutex_lock(&loop->post_lock);
        task = pop_task(&loop->posted);
        atomic_fetch_sub(&loop->posted_count, 1);
        (void)pthread_mutex_unlock(&loop->post_lock);
        if (task) run_callback(loop, "task", task->run, task->context);
    }
}

void sdb__loop_run_deferred(struct net_loop *loop)
{
    struct net_task *task;

    while ((task = pop_task(&loop->deferred))) run_callback(loop, "task", task->run, task->context);
}

/* Slow callbacks */

void sdb__loop_watch_callbacks(struct net_loop *loop, uint64_t limit_ns,
                               void (*report)(void *context, const struct slow_callback *callback),
                               void *context)
{
    loop->watch = (struct callback_watch){.limit_ns = limit_ns, .report = report,
                                          .context = context};
}

void sdb__loop_label_callback(struct net_loop *loop, const char *label)
{
    loop->watch.label = label;
}

void sdb__callback_end(struct net_loop *loop, uint64_t start_ns, const char *kind,
                       uintptr_t function)
{
    struct callback_watch *watch = &loop->watch;
    const uint64_t now_ns = sdb__clock_now_ns();
    const struct slow_callback callback = {kind, watch->label, function, now_ns - start_ns};

    if (!watch->limit_ns || callback.duration_ns < watch->limit_ns ||
        start_ns < watch->reported_ns)
        return;
    watch->reported_ns = now_ns;
    watch->report(watch->context, &callback);
}

/* Turns */

/* Runs no callback, so nothing can be written between the last deferred task and the sends. */
static void flush_streams(struct net_loop *loop)
{
    struct list_link *link;

    while ((link = link_pop(&loop->poller->dirty)))
        sdb__stream_flush(CONTAINER_OF(link, struct net_stream, dirty_link));
}

void sdb__loop_dispatch(struct net_loop *loop)
{
    sdb__timers_run(loop);
    run_posted(loop);
    if (MUTANT(net_sends_before_deferred_tasks)) flush_streams(loop);
    sdb__loop_run_deferred(loop);
    flush_streams(loop);
}

uint64_t sdb__loop_next_work_ns(const struct net_loop *loop)
{
    if (loop->deferred.head || poller_has_work(loop->poller) || atomic_load(&loop->posted_count))
        return 0;
    return loop->timers ? loop->timers->deadline_ns : NET_FOREVER;
}

/* The first thread watches the timers. Another one does so only for those that it would miss. */
static uint64_t limit_wait(struct net_loop *loop, uint64_t timeout_ns)
{
    const uint64_t work_ns = sdb__loop_next_work_ns(loop);
    uint64_t now_ns;

    if (loop->poller == loop->pollers) loop->first_wake_ns = work_ns;
    else if (work_ns && work_ns >= loop->first_wake_ns) return timeout_ns;
    if (work_ns == NET_FOREVER) return timeout_ns;
    now_ns = loop->ops->now_ns(loop);
    if (work_ns >= add_saturating(now_ns, timeout_ns)) return timeout_ns;
    return work_ns > now_ns ? work_ns - now_ns : 0;
}

sdb_status sdb__loop_run_turn(struct net_loop *loop, uint64_t timeout_ns)
{
    sdb_status status;

    if (loop->has_threads) sdb__loop_wake_others(loop);
    timeout_ns = limit_wait(loop, timeout_ns);
    loop->poller->is_woken = false;
    loop->in_turn = true;
    status = loop->ops->wait(loop, timeout_ns);
    loop->poller->turns++;
    if (status == SDB_OK && loop->has_threads) sdb__poller_take_requests(loop);
    if (status == SDB_OK) sdb__loop_dispatch(loop);
    loop->in_turn = false;
    return status;
}

static sdb_status run_first_turn(struct net_loop *loop, uint64_t timeout_ns)
{
    TRY(sdb__loop_run_turn(loop, timeout_ns));
    return loop->thread_status == SDB_OK ? SDB_OK
                                         : FAIL(loop->thread_status, "%s", loop->thread_error);
}

sdb_status sdb__loop_turn(struct net_loop *loop, uint64_t timeout_ns)
{
    sdb_status status;

    loop->is_single_turn = true;
    status = run_first_turn(loop, timeout_ns);
    loop->is_single_turn = false;
    if (status == SDB_OK && loop->ops->submit) loop->ops->submit(loop);
    return status;
}

sdb_status sdb__loop_run(struct net_loop *loop)
{
    while (!atomic_load(&loop->stop_requested)) TRY(run_first_turn(loop, NET_FOREVER));
    if (loop->ops->submit) loop->ops->submit(loop);
    atomic_store(&loop->stop_requested, false);
    return SDB_OK;
}

void sdb__loop_stop(struct net_loop *loop)
{
    atomic_store(&loop->stop_requested, true);
    loop->ops->wake(loop);
}

void sdb__loop_free(struct net_loop *loop)
{
    struct list_link *link;

    if (!loop) return;
    assert(loop->poller_count == 1);
    do { /* callbacks may open more streams and queue more tasks */
        for (link = loop->streams.next; link != &loop->streams; link = link->next)
            sdb__stream_abort(CONTAINER_OF(link, struct net_stream, link));
        run_posted(loop);
        sdb__loop_run_deferred(loop);
    } while (!link_is_alone(&loop->streams) || atomic_load(&loop->posted_count));
    while ((link = link_pop(&loop->listeners)))
        sdb__listener_close(CONTAINER_OF(link, struct net_listener, link));
    if (loop->ops) loop->ops->destroy(loop);
    if (loop->ws_codec) loop->free_ws_codec(loop);
    sdb__output_free_cache(loop);
    (void)pthread_mutex_destroy(&loop->post_lock);
    (void)pthread_mutex_destroy(&loop->lock);
    sdb__mem_free(loop->allocator, loop);
}

/* Listeners */

/* Returns true if the listener belongs to another thread, which will see the change. */
static bool leave_to_owner(struct net_listener *listener)
{
    link_remove(&listener->changed_link);
    if (listener->poller == listener->loop->poller) return false;
    link_append(&listener->poller->changed_listeners, &listener->changed_link);
    return true;
}

static void retry_accepting(void *context)
{
    struct net_listener *listener = context;

    listener->accepting = true;
    if (!leave_to_owner(listener)) listener->loop->ops->update_accepting(listener);
}

sdb_status sdb__listener_start(struct net_listener *listener)
{
    struct net_loop *loop = listener->loop;
    sdb_status status;

    listener->poller = loop->poller;
    link_init(&listener->changed_link);
    listener->accepting = true;
    listener->retry = (struct net_timer){.run = retry_accepting, .context = listener};
    status = loop->ops->listen(listener);
    if (status != SDB_OK) {
        sdb__mem_free(loop->allocator, listener);
        return status;
    }
    link_append(&loop->listeners, &listener->link);
    loop->ops->update_accepting(listener);
    return SDB_OK;
}

sdb_status sdb__listener_open(struct net_loop *loop, const struct net_listen_options *options,
                              struct net_listener **out_listener)
{
    struct net_listener *listener = sdb__mem_alloc(loop->allocator, sizeof *listener);

    if (!listener) return SDB_NOMEM;
    *listener = (struct net_listener){.loop = loop, .options = *options};
    TRY(sdb__listener_start(listener));
    *out_listener = listener;
    return SDB_OK;
}

const struct net_address *sdb__listener_address(const struct net_listener *listener)
{
    return &listener->options.address;
}

void sdb__listener_close(struct net_listener *listener)
{
    if (!listener) return;
    listener->accepting = false;
    listener->closed = true;
    link_remove(&listener->link);
    sdb__timer_stop(listener->loop, &listener->retry);
    if (leave_to_owner(listener)) (void)shutdown(listener->fd, SHUT_RDWR); /* frees the port now */
    else listener->loop->ops->unlisten(listener);
}

void sdb__listener_accepted(struct net_listener *listener, struct net_stream *stream)
{
    if (!sdb__stream_accept(stream, listener->options.tls)) return;
    listener->options.accepted(listener->options.context, stream);
    if (!stream->handler && sdb__stream_is_open(stream)) sdb__stream_abort(stream);
}

void sdb__listener_failed(struct net_listener *listener, int error)
{
    listener->accepting = false;
    listener->loop->ops->update_accepting(listener);
    sdb__timer_start(listener->loop, &listener->retry, ACCEPT_RETRY_NS);
    if (listener->options.failed) listener->options.failed(listener->options.context, error);
}
