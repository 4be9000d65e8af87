/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_threads.h: several threads for one loop, and reports of callbacks that block it.
 *
 * Each thread owns a share of the connections, and waits, receives, sends and makes TLS handshakes
 * for them in parallel with the others. Callbacks still run one at a time, under the loop's lock,
 * so their code needs no locks. It must not depend on which thread calls it.
 */
#ifndef SDB_ENGINE_NET_LOOP_THREADS_H
#define SDB_ENGINE_NET_LOOP_THREADS_H

#include "engine/net/loop.h"

enum { NET_THREADS_MAX = 16 };

/* Creates the back ends for `count` threads, the loop's own included. Not for a simulated loop. */
sdb_status sdb__loop_prepare_threads(struct net_loop *loop, unsigned count);
/*
 * Starts them, once. From now on only the caller may run turns, and the other threads run callbacks
 * only during those. After a failure, some may have started.
 */
sdb_status sdb__loop_start_threads(struct net_loop *loop);
/* Undoes both, on the same thread and before sdb__loop_free. It resets those threads' streams. */
void sdb__loop_stop_threads(struct net_loop *loop);

/* The threads that serve the loop, and how often one of them has run callbacks. */
unsigned sdb__loop_thread_count(const struct net_loop *loop);
uint64_t sdb__loop_thread_turns(const struct net_loop *loop, unsigned index);

struct slow_callback {
    const char *kind;   /* "stream", "timer" or "task" */
    const char *label;  /* the last one that it set, or NULL */
    uintptr_t function; /* its address */
    uint64_t duration_ns;
};

/* Calls `report` after each callback that takes at least `limit_ns`. 0 turns that off. */
void sdb__loop_watch_callbacks(struct net_loop *loop, uint64_t limit_ns,
                               void (*report)(void *context, const struct slow_callback *callback),
                               void *context);
/* Says what the running callback is doing, for such a report. The text must be static. */
void sdb__loop_label_callback(struct net_loop *loop, const char *label);

#endif
