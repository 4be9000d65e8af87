/* SPDX-License-Identifier: Apache-2.0 */
/*
 * uring_relay.c: see uring_relay.h.
 *
 * The thread submits what is in `requests` to a queue of its own, and puts what completes into
 * `replies`. While it has operations in flight it waits in the ring, so a new request starts at the
 * next completion. Otherwise it waits on the condition variable, and exits after IDLE_MS.
 */
#include "engine/io/uring_relay.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/thread.h"
#include "engine/io/io_choice.h"

enum { BATCH = 64, IDLE_MS = 1000, STACK_BYTES = 256 * 1024 };

struct op_list {
    struct io_op *head, *last;
};

struct uring_relay {
    struct io_queue *queue;      /* the caller's */
    struct io_queue *ring_queue; /* the thread's */
    size_t in_flight;            /* only the caller uses it */
    pthread_t thread;
    bool is_joinable;

    pthread_mutex_t mutex;
    pthread_cond_t has_requests, has_replies;
    struct op_list requests, replies;
    bool is_running, is_closing;
};

static void append_ops(struct op_list *list, struct io_op *const *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        ops[i]->next_ = NULL;
        *(list->head ? &list->last->next_ : &list->head) = ops[i];
        list->last = ops[i];
    }
}

static size_t take_ops(struct op_list *list, struct io_op *out_ops[BATCH])
{
    size_t count = 0;

    for (; list->head && count < BATCH; list->head = list->head->next_)
        out_ops[count++] = list->head;
    return count;
}

/* False if the thread should exit. */
static bool await_requests_locked(struct uring_relay *relay)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + IDLE_MS * UINT64_C(1000000);

    ASSERT_HELD(&relay->mutex);
    while (!relay->requests.head && !relay->is_closing &&
           sdb__cond_wait_until(&relay->has_requests, &relay->mutex, deadline_ns))
        continue;
    return relay->requests.head != NULL;
}

/* The caller wakes after the mutex is free. */
static void send_replies(struct uring_relay *relay, struct io_op *const *ops, size_t count)
{
    (void)pthread_mutex_lock(&relay->mutex);
    append_ops(&relay->replies, ops, count);
    (void)pthread_mutex_unlock(&relay->mutex);
    (void)pthread_cond_signal(&relay->has_replies);
}

static void *run_relay(void *context)
{
    struct uring_relay *relay = context;
    struct io_op *ops[BATCH];
    size_t in_ring = 0;

    sdb__thread_introduce("sdb-ring", false);
    sdb__io_allow_rings();
    (void)pthread_mutex_lock(&relay->mutex);
    while (in_ring || await_requests_locked(relay)) {
        size_t count = take_ops(&relay->requests, ops);
        const bool has_more = relay->requests.head != NULL;

        (void)pthread_mutex_unlock(&relay->mutex);
        if (count) sdb__io_submit(relay->ring_queue, ops, count);
        in_ring += count;
        count = sdb__io_wait(relay->ring_queue, ops, BATCH, has_more ? 0 : 1);
        in_ring -= count;
        if (count) send_replies(relay, ops, count);
        (void)pthread_mutex_lock(&relay->mutex);
    }
    relay->is_running = false;
    (void)pthread_mutex_unlock(&relay->mutex);
    return NULL;
}

struct uring_relay *sdb__relay_new(struct io_queue *queue)
{
    struct uring_relay *relay = sdb__mem_zalloc(queue->io->allocator, 1, sizeof *relay);

    if (!relay) return NULL;
    relay->queue = queue;
    (void)pthread_mutex_init(&relay->mutex, NULL);
    (void)sdb__cond_init(&relay->has_requests);
    (void)pthread_cond_init(&relay->has_replies, NULL);
    if (sdb__io_queue_new(queue->io, queue->depth, &relay->ring_queue) == SDB_OK) return relay;
    sdb__relay_free(relay);
    return NULL;
}

void sdb__relay_free(struct uring_relay *relay)
{
    if (!relay) return;
    assert(relay->in_flight == 0);
    (void)pthread_mutex_lock(&relay->mutex);
    relay->is_closing = true;
    (void)pthread_cond_signal(&relay->has_requests);
    (void)pthread_mutex_unlock(&relay->mutex);
    if (relay->is_joinable) (void)pthread_join(relay->thread, NULL);
    sdb__io_queue_free(relay->ring_queue);
    (void)pthread_cond_destroy(&relay->has_replies);
    (void)pthread_cond_destroy(&relay->has_requests);
    (void)pthread_mutex_destroy(&relay->mutex);
    sdb__mem_free(relay->queue->io->allocator, relay);
}

bool sdb__relay_submit(struct uring_relay *relay, struct io_op *const *ops, size_t count)
{
    (void)pthread_mutex_lock(&relay->mutex);
    if (!relay->is_running) {
        if (relay->is_joinable) (void)pthread_join(relay->thread, NULL); /* it has left the mutex */
        relay->is_joinable = relay->is_running =
            sdb__thread_start_small(&relay->thread, STACK_BYTES, run_relay, relay);
    }
    const bool is_started = relay->is_running;

    if (is_started) {
        append_ops(&relay->requests, ops, count);
        relay->in_flight += count;
    }
    (void)pthread_mutex_unlock(&relay->mutex);
    (void)pthread_cond_signal(&relay->has_requests);
    return is_started;
}

void sdb__relay_gather(struct uring_relay *relay, size_t least)
{
    if (!relay->in_flight) return;
    (void)pthread_mutex_lock(&relay->mutex);
    while (relay->replies.head || (relay->in_flight && relay->queue->done_count < least)) {
        struct io_op *op = relay->replies.head;

        if (!op) {
            (void)pthread_cond_wait(&relay->has_replies, &relay->mutex);
            continue;
        }
        relay->replies.head = op->next_;
        relay->in_flight--;
        sdb__io_append_done(relay->queue, op);
    }
    (void)pthread_mutex_unlock(&relay->mutex);
}
