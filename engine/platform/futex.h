/* SPDX-License-Identifier: Apache-2.0 */
/*
 * futex.h: sleeping until a word in memory changes.
 *
 * A waiter passes the value that it has seen, and sleeps only while the word has that value, so no
 * wake-up is lost. Wake-ups may be spurious. Source: Drepper, Futexes Are Tricky, 2011.
 */
#ifndef SDB_ENGINE_PLATFORM_FUTEX_H
#define SDB_ENGINE_PLATFORM_FUTEX_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

typedef _Atomic uint32_t futex;

enum { FUTEX_ALL = INT_MAX };
#define FUTEX_FOREVER UINT64_MAX

/* Returns false at the deadline, which is a time of sdb__clock_now_ns or FUTEX_FOREVER. */
bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns);
/* Wakes up to `count` waiters. Change the word first. */
void sdb__futex_wake(futex *at, int count);

/*
 * The same for a word that processes share. Both return true only if the waker has woken the
 * waiter. The POSIX platform polls the word, and always returns false.
 */
bool sdb__futex_wait_shared(futex *at, uint32_t seen, uint64_t timeout_ns);
bool sdb__futex_wake_shared(futex *at);

/*
 * A memory fence in all threads of the process, which takes some microseconds. A thread that seldom
 * sleeps calls it so that its wakers need no fence. It is available if sdb__fences_begin succeeds.
 */
bool sdb__fences_begin(void);
void sdb__fence_all(void);

#endif
