/* SPDX-License-Identifier: Apache-2.0 */
/*
 * futex.h: sleeping until a number in memory changes.
 *
 * A waiter says which value he has seen; he sleeps only if it is still that one, so no wake-up
 * between looking and sleeping is lost. He may also wake for no reason: look again.
 */
#ifndef SDB_ENGINE_SYNC_FUTEX_H
#define SDB_ENGINE_SYNC_FUTEX_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

typedef _Atomic uint32_t futex;

enum { FUTEX_ALL = INT_MAX };
#define FUTEX_FOREVER UINT64_MAX

/*
 * Sleeps until woken if *at is `seen`. False: deadline_ns (sdb__clock_now_ns) has come, or
 * FUTEX_FOREVER.
 */
bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns);
/* Wakes as many as wait, up to `count`. Change the number first. */
void sdb__futex_wake(futex *at, int count);

/*
 * A fence in all threads of the process, for some microseconds of the caller's: so that those who
 * seldom sleep pay for the order of a store and a load, and not those who would wake them. Only
 * after sdb__fences_begin has said that the system can.
 */
bool sdb__fences_begin(void);
void sdb__fence_all(void);

#endif
