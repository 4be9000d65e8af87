/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_queue.h: a bounded queue of log lines, and the thread that passes them to a callback.
 *
 * The callback may block for any time, because it runs on that thread and under no lock. The thread
 * takes all waiting lines as one batch, so memory holds at most two times the limit of a push.
 */
#ifndef SDB_SERVICES_CORE_LOG_LOG_QUEUE_H
#define SDB_SERVICES_CORE_LOG_LOG_QUEUE_H

#include <stdbool.h>

#include "engine/base/mem.h"

struct log_queue;

struct log_queue_options {
    const sdb_allocator *allocator;
    void (*deliver)(void *context, const char *line);
    /* Called on the queue's thread when there is room again after a refused line. It may push. */
    void (*has_room)(void *context);
    void *context;
};

sdb_status sdb__log_queue_new(const struct log_queue_options *options, struct log_queue **out);
/* Delivers the remaining lines, however long that takes. Accepts NULL. */
void sdb__log_queue_free(struct log_queue *queue);

/*
 * Any thread. Copies a line, unless `limit_bytes` already wait or memory is short. A line that is
 * not urgent may wait 1 ms for others, so that a busy log does not cost a wakeup for each line.
 */
bool sdb__log_queue_push(struct log_queue *queue, const char *line, size_t limit_bytes,
                         bool is_urgent);
/*
 * Waits until the lines that were pushed so far are delivered, or until the deadline. After a
 * timeout, later calls do not wait until the callback has finished its batch.
 */
void sdb__log_queue_flush(struct log_queue *queue, uint64_t deadline_ns);
/* The same without a deadline, also after a timeout. */
void sdb__log_queue_drain(struct log_queue *queue);

#endif
