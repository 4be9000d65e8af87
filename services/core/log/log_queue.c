/* SPDX-License-Identifier: Apache-2.0 */
/* log_queue.c: see log_queue.h. */
#include "services/core/log/log_queue.h"

#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"

enum { LINGER_NS = 1000000, KEPT_BYTES = 256 * 1024 };

struct log_queue {
    struct log_queue_options options;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t wake, batch_done;
    struct buffer waiting; /* lines, each with its NUL */
    uint64_t pushed_lines, delivered_lines;
    bool is_idle;     /* the thread sleeps without a deadline */
    bool is_hurried;  /* the thread must not linger */
    bool is_lagging;  /* a flush has timed out during this batch */
    bool has_refused; /* a line, since the thread took its batch */
    bool is_closing;
};

static void deliver_batch(const struct log_queue *queue, struct buffer *batch)
{
    for (size_t at = 0; at < batch->size;) {
        const char *line = (const char *)batch->data + at;

        at += strlen(line) + 1;
        queue->options.deliver(queue->options.context, line);
    }
    batch->size = 0;
    if (batch->capacity > KEPT_BYTES) sdb__buffer_done(queue->options.allocator, batch);
}

/* Returns false if the queue is closing and empty. */
static bool await_lines(struct log_queue *queue)
{
    ASSERT_HELD(&queue->lock);
    if (!queue->is_hurried && !queue->is_closing)
        (void)sdb__cond_wait_until(&queue->wake, &queue->lock, sdb__clock_now_ns() + LINGER_NS);
    queue->is_idle = true;
    while (!queue->waiting.size && !queue->is_closing)
        (void)pthread_cond_wait(&queue->wake, &queue->lock);
    queue->is_idle = queue->is_hurried = false;
    return queue->waiting.size != 0;
}

static void *run_log_queue(void *context)
{
    struct log_queue *queue = context;
    struct buffer batch = {0};

    sdb__thread_introduce("sdb-logger", false);
    (void)pthread_mutex_lock(&queue->lock);
    while (await_lines(queue)) {
        const struct buffer empty = batch;
        const uint64_t pushed_lines = queue->pushed_lines;
        const bool has_refused = queue->has_refused;

        batch = queue->waiting;
        queue->waiting = empty;
        queue->has_refused = false;
        (void)pthread_mutex_unlock(&queue->lock);
        if (has_refused) queue->options.has_room(queue->options.context);
        deliver_batch(queue, &batch);
        (void)pthread_mutex_lock(&queue->lock);
        queue->delivered_lines = pushed_lines;
        queue->is_lagging = false;
        (void)pthread_cond_broadcast(&queue->batch_done);
    }
    (void)pthread_mutex_unlock(&queue->lock);
    sdb__buffer_done(queue->options.allocator, &batch);
    return NULL;
}

static void hurry_log_thread(struct log_queue *queue)
{
    ASSERT_HELD(&queue->lock);
    queue->is_hurried = true;
    queue->is_idle = false;
    (void)pthread_cond_signal(&queue->wake);
}

bool sdb__log_queue_push(struct log_queue *queue, const char *line, size_t limit_bytes,
                         bool is_urgent)
{
    (void)pthread_mutex_lock(&queue->lock);
    const bool is_queued = queue->waiting.size < limit_bytes &&
                           sdb__buffer_append(queue->options.allocator, &queue->waiting, line,
                                              strlen(line) + 1) == SDB_OK;

    if (is_queued) queue->pushed_lines++;
    else queue->has_refused = true;
    if (is_queued && (is_urgent || queue->is_idle)) hurry_log_thread(queue);
    (void)pthread_mutex_unlock(&queue->lock);
    return is_queued;
}

void sdb__log_queue_flush(struct log_queue *queue, uint64_t deadline_ns)
{
    (void)pthread_mutex_lock(&queue->lock);
    const uint64_t pushed_lines = queue->pushed_lines;

    if (queue->waiting.size) hurry_log_thread(queue);
    while (queue->delivered_lines < pushed_lines && !queue->is_lagging)
        if (!sdb__cond_wait_until(&queue->batch_done, &queue->lock, deadline_ns))
            queue->is_lagging = queue->delivered_lines < pushed_lines;
    (void)pthread_mutex_unlock(&queue->lock);
}

void sdb__log_queue_drain(struct log_queue *queue)
{
    (void)pthread_mutex_lock(&queue->lock);
    const uint64_t pushed_lines = queue->pushed_lines;

    if (queue->waiting.size) hurry_log_thread(queue);
    while (queue->delivered_lines < pushed_lines)
        (void)pthread_cond_wait(&queue->batch_done, &queue->lock);
    (void)pthread_mutex_unlock(&queue->lock);
}

static void destroy_log_queue(struct log_queue *queue)
{
    (void)pthread_cond_destroy(&queue->wake);
    (void)pthread_cond_destroy(&queue->batch_done);
    (void)pthread_mutex_destroy(&queue->lock);
    sdb__buffer_done(queue->options.allocator, &queue->waiting);
    sdb__mem_free(queue->options.allocator, queue);
}

sdb_status sdb__log_queue_new(const struct log_queue_options *options, struct log_queue **out)
{
    struct log_queue *queue = sdb__mem_zalloc(options->allocator, 1, sizeof *queue);

    if (!queue) return SDB_NOMEM;
    queue->options = *options;
    const bool has_wake = sdb__cond_init(&queue->wake);

    if (!has_wake || !sdb__cond_init(&queue->batch_done)) {
        if (has_wake) (void)pthread_cond_destroy(&queue->wake);
        sdb__mem_free(options->allocator, queue);
        return FAIL(SDB_NOMEM, "cannot create a condition variable for the log");
    }
    (void)pthread_mutex_init(&queue->lock, NULL);
    if (!sdb__thread_start(&queue->thread, run_log_queue, queue)) {
        destroy_log_queue(queue);
        return sdb__thread_fail("the server's log");
    }
    *out = queue;
    return SDB_OK;
}

void sdb__log_queue_free(struct log_queue *queue)
{
    if (!queue) return;
    (void)pthread_mutex_lock(&queue->lock);
    queue->is_closing = true;
    hurry_log_thread(queue);
    (void)pthread_mutex_unlock(&queue->lock);
    (void)pthread_join(queue->thread, NULL);
    assert(queue->delivered_lines == queue->pushed_lines);
    destroy_log_queue(queue);
}
