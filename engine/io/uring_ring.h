/* SPDX-License-Identifier: Apache-2.0 */
/* uring_ring.h: creating and destroying io_uring rings, and probing for kernel support. */
#ifndef SDB_ENGINE_IO_URING_RING_H
#define SDB_ENGINE_IO_URING_RING_H

#include <liburing.h>
#include <sdb/status.h>
#include <stdbool.h>

#include "engine/io/descriptor.h"

struct kernel_ring {
    struct io_uring ring;
    struct descriptor descriptor;
};

/*
 * Creates a ring that a forked child does not inherit. Returns 0 or an errno; EOPNOTSUPP means that
 * the kernel lacks an operation that the backend needs.
 */
int sdb__uring_ring_open(struct kernel_ring *ring, unsigned depth);
void sdb__uring_ring_close(struct kernel_ring *ring);

/* Returns 0 if the process may use io_uring, otherwise an errno as above. Creates no ring. */
int sdb__uring_probe(void);

/* Records the message for such an errno and returns SDB_INVALID. */
sdb_status sdb__uring_fail(int error, bool falls_back);

#endif
