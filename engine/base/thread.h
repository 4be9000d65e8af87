/* SPDX-License-Identifier: Apache-2.0 */
/*
 * thread.h
 *
 * The engine's own threads. They belong to a program that has signals of its own: none is ever
 * delivered to them, except those that a fault of their own raises.
 */
#ifndef SDB_ENGINE_BASE_THREAD_H
#define SDB_ENGINE_BASE_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/status.h>

#include "engine/platform/thread_self.h"

/* False if there can be no more threads. Join it; it is not detached. */
bool sdb__thread_start(pthread_t *out_thread, void *(*body)(void *context), void *context);
/* The same for a thread that needs only a small stack. */
bool sdb__thread_start_small(pthread_t *out_thread, size_t stack_bytes,
                             void *(*body)(void *context), void *context);
/* Records that no thread could be started for `purpose`. Returns SDB_NOMEM; sdb_errno is EAGAIN. */
sdb_status sdb__thread_fail(const char *purpose);
/* True in a thread that has lowered its priority with sdb__thread_introduce. */
bool sdb__thread_gives_way(void);

/*
 * A thread of the engine's says who it is: a name of up to 15 bytes, which top and perf show. If it
 * gives way, it gets a tenth of the time of others where there are more threads than processors; so
 * do the threads that it starts, and nothing can take it back. Systems that do not know this ignore
 * it.
 */
void sdb__thread_introduce(const char *name, bool gives_way);

/*
 * Marks the calling thread as an event loop, or ends that, and returns the previous state. Each
 * storage call that can wait asserts sdb__thread_may_wait. Such a thread also skips optional waits:
 * for a port that is in use, for the reader of the log, and for a writer with priority.
 */
bool sdb__thread_forbid_waits(bool is_forbidden);
bool sdb__thread_may_wait(void);

/* Makes a condition for sdb__cond_wait_until. False: the system has none left. */
bool sdb__cond_init(pthread_cond_t *cond);
/* pthread_cond_wait. False: the deadline, of sdb__clock_now_ns, has come. */
bool sdb__cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t deadline_ns);

/*
 * How often a thread that waits for another looks in place before it sleeps: for some microseconds,
 * as long as it takes to sleep and be woken.
 */
#ifndef LOOKS_MOST
#define LOOKS_MOST 6
#endif

/* Tells the processor that we wait in place; where it has no such hint, nothing. */
static inline void pause_briefly(void)
{
#if defined(SDB_SIMULATED)
    /* The atomic load beside it lets the simulator run another thread. */
#elif defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("yield");
#endif
}

/* Between two of these looks: each takes a line of memory from the thread that is waited for. */
static inline void pause_between_looks(void)
{
    for (unsigned i = 0; i < 32; i++) pause_briefly();
}

#endif
