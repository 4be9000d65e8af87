/* SPDX-License-Identifier: Apache-2.0 */
/*
 * uring_relay.h: a thread that uses a ring on behalf of one that may not (io_choice.h).
 *
 * Direct I/O bypasses the page cache, so only a ring keeps several of its operations in flight.
 * A relay belongs to one queue, and is called by the thread that uses that queue.
 */
#ifndef SDB_ENGINE_IO_URING_RELAY_H
#define SDB_ENGINE_IO_URING_RELAY_H

#include "engine/io/backend.h"

struct uring_relay;

/* NULL if there is no memory. It starts no thread yet. */
struct uring_relay *sdb__relay_new(struct io_queue *queue);
/* Nothing may be in flight. NULL is allowed. */
void sdb__relay_free(struct uring_relay *relay);

/* Starts operations that have no links. False, with none started, if no thread can be had. */
bool sdb__relay_submit(struct uring_relay *relay, struct io_op *const *ops, size_t count);
/* Moves finished ones to the queue's done list, and waits until that holds `least` or all. */
void sdb__relay_gather(struct uring_relay *relay, size_t least);

#endif
