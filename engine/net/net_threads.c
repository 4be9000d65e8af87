/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_threads.c: the threads of a loop, each with a back end of its own.
 *
 * A thread holds the loop's lock except while it makes system calls or a TLS handshake. Taking the
 * lock makes its poller the current one, and its back end `loop->backend`.
 *
 * Invariants: I1 only a poller's own thread calls the back end for its streams and listeners, or
 *   frees them. Another thread adds them to the poller's lists, and wakes it. I2 a thread runs the
 *   deferred tasks and starts its sends without releasing the lock in between, so no byte is sent
 *   that was written by a callback whose deferred task has not run.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/net/net_socket.h"

/* A turn is often shorter than falling asleep and being woken. */
enum { LOCK_SPINS = 64 };

void sdb__poller_init(struct net_poller *poller, struct net_loop *loop)
{
    *poller = (struct net_poller){.loop = loop, .wake_fd = -1};
    link_init(&poller->dirty);
    link_init(&poller->released);
    link_init(&poller->changed_listeners);
}

static void become(struct net_loop *loop, struct net_poller *poller)
{
    loop->poller = poller;
    loop->backend = poller->backend;
}

struct net_poller *sdb__loop_unlock(struct net_loop *loop)
{
    struct net_poller *poller = loop->poller;

    if (!loop->has_threads) return NULL;
    (void)pthread_mutex_unlock(&loop->lock);
    return poller;
}

void sdb__loop_relock(struct net_poller *poller)
{
    struct net_loop *loop;
    unsigned spins = 0;

    if (!poller) return;
    loop = poller->loop;
    while (pthread_mutex_trylock(&loop->lock) != 0) {
        if (++spins == LOCK_SPINS) {
            (void)pthread_mutex_lock(&loop->lock);
            break;
        }
        pause_between_looks();
    }
    become(loop, poller);
    loop->in_turn = true;
    /* The last turn serves a program that has stopped, and whose callbacks may now wait. */
    if (loop->are_threads_stopping) (void)sdb__thread_forbid_waits(false);
}

struct net_poller *sdb__loop_choose_poller(struct net_loop *loop)
{
    struct net_poller *best = &loop->pollers[0];

    for (unsigned i = 1; loop->has_threads && i < loop->poller_count; i++)
        if (loop->pollers[i].stream_count < best->stream_count) best = &loop->pollers[i];
    return best;
}

static void wake_poller(struct net_poller *poller)
{
    if (!poller->is_woken) sdb__socket_wake(poller->wake_fd);
    poller->is_woken = true;
}

void sdb__loop_wake_others(struct net_loop *loop)
{
    for (unsigned i = 0; i < loop->poller_count; i++) {
        struct net_poller *poller = &loop->pollers[i];

        if (poller == loop->poller || MUTANT(net_other_thread_not_woken)) continue;
        /* The caller of sdb__loop_turn waits for any event, on whichever thread. */
        if (poller_has_work(poller) || (i == 0 && loop->is_single_turn)) wake_poller(poller);
    }
}

void sdb__poller_take_requests(struct net_loop *loop)
{
    struct list_link *link;

    while ((link = link_pop(&loop->poller->released)))
        loop->ops->close(CONTAINER_OF(link, struct net_stream, link));
    while ((link = link_pop(&loop->poller->changed_listeners))) {
        struct net_listener *listener = CONTAINER_OF(link, struct net_listener, changed_link);

        if (listener->closed) loop->ops->unlisten(listener);
        else loop->ops->update_accepting(listener);
    }
}

static void *serve_connections(void *context)
{
    struct net_poller *poller = context;
    struct net_loop *loop = poller->loop;
    sdb_status status = SDB_OK;

    sdb__thread_introduce("sdb-io", false);
    (void)sdb__thread_forbid_waits(true);
    sdb__loop_relock(poller);
    while (status == SDB_OK && !loop->are_threads_stopping)
        status = sdb__loop_run_turn(loop, NET_FOREVER);
    if (status != SDB_OK) {
        loop->thread_status = status;
        (void)snprintf(loop->thread_error, sizeof loop->thread_error, "%s", sdb_errmsg());
        wake_poller(&loop->pollers[0]);
    }
    (void)sdb__loop_unlock(loop);
    return NULL;
}

sdb_status sdb__loop_prepare_threads(struct net_loop *loop, unsigned count)
{
    assert(count <= NET_THREADS_MAX && !loop->has_threads && !loop->in_turn);
    if (count > 1 && !loop->ops->attach)
        return FAIL(SDB_INVALID, "a simulated loop has only one thread");
    loop->pollers[0].backend = loop->backend;
    while (loop->poller_count < count) {
        struct net_poller *poller = &loop->pollers[loop->poller_count];
        sdb_status status;

        sdb__poller_init(poller, loop);
        become(loop, poller);
        status = loop->ops->attach(loop);
        poller->backend = loop->backend;
        become(loop, &loop->pollers[0]);
        TRY(status);
        loop->poller_count++;
    }
    return SDB_OK;
}

sdb_status sdb__loop_start_threads(struct net_loop *loop)
{
    assert(!loop->has_threads && !loop->in_turn);
    if (loop->poller_count == 1) return SDB_OK;
    loop->has_threads = true;
    (void)pthread_mutex_lock(&loop->lock);
    for (unsigned i = 1; i < loop->poller_count; i++) {
        struct net_poller *poller = &loop->pollers[i];

        poller->has_thread = sdb__thread_start(&poller->thread, serve_connections, poller);
        if (!poller->has_thread) return sdb__thread_fail("serving connections");
    }
    return SDB_OK;
}

/* Closes the streams and listeners of a poller whose thread has ended, and frees its back end. */
static void retire_poller(struct net_loop *loop, struct net_poller *poller)
{
    bool has_streams = true;

    become(loop, poller);
    while (has_streams) { /* callbacks may open more */
        has_streams = false;
        for (struct list_link *link = loop->streams.next; link != &loop->streams;
             link = link->next) {
            struct net_stream *stream = CONTAINER_OF(link, struct net_stream, link);

            if (stream->poller != poller) continue;
            sdb__stream_abort(stream);
            has_streams = true;
        }
        sdb__loop_run_deferred(loop);
    }
    for (struct list_link *link = loop->listeners.next, *next; link != &loop->listeners;
         link = next) {
        struct net_listener *listener = CONTAINER_OF(link, struct net_listener, link);

        next = link->next;
        if (listener->poller == poller) sdb__listener_close(listener);
    }
    sdb__poller_take_requests(loop);
    loop->ops->destroy(loop);
}

void sdb__loop_stop_threads(struct net_loop *loop)
{
    if (loop->poller_count == 1) return;
    loop->are_threads_stopping = true;
    for (unsigned i = 1; i < loop->poller_count; i++) sdb__socket_wake(loop->pollers[i].wake_fd);
    (void)sdb__loop_unlock(loop);
    for (unsigned i = 1; i < loop->poller_count && loop->pollers[i].has_thread; i++)
        (void)pthread_join(loop->pollers[i].thread, NULL);
    loop->has_threads = loop->in_turn = false;
    for (; loop->poller_count > 1; loop->poller_count--)
        retire_poller(loop, &loop->pollers[loop->poller_count - 1]);
    become(loop, &loop->pollers[0]);
    sdb__poller_take_requests(loop);
}

unsigned sdb__loop_thread_count(const struct net_loop *loop)
{
    return loop->poller_count;
}

uint64_t sdb__loop_thread_turns(const struct net_loop *loop, unsigned index)
{
    assert(index < loop->poller_count);
    return loop->pollers[index].turns;
}
