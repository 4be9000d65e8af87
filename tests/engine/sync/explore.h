/* SPDX-License-Identifier: Apache-2.0 */
/*
 * explore.h: the steps of some threads in every order.
 *
 * Include it first, then the source under test itself, not its header alone: every atomic
 * operation, lock and wait in it becomes a step before which any thread may be next. explore() runs
 * a case again and again until it has seen each order in which a thread that could go on is kept
 * from it at most `switches` times. Waits may end early, and as late as their deadline lets them:
 * that counts as such a time.
 *
 * Not here: what processors and compilers reorder; that is for ThreadSanitizer to find.
 * Source: Musuvathi & Qadeer, Iterative context bounding, PLDI 2007.
 */
#ifndef SDB_TESTS_SYNC_EXPLORE_H
#define SDB_TESTS_SYNC_EXPLORE_H

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { EXPLORE_THREADS_MOST = 4 };

struct explore_case {
    unsigned threads, switches;
    void (*begin)(void);          /* makes what the threads share */
    void (*run)(unsigned thread); /* what each does */
    void (*end)(void);            /* judges what came of it, and frees it */
};

/* How many orders there were. Fails the test if all threads wait in one, or a claim is false. */
uint64_t explore(const struct explore_case *c);

/* ck_assert for what threads do: it tells the order, too. */
#define explore_claim(what) ((what) ? (void)0 : explore_fail(#what, __FILE__, __LINE__))
_Noreturn void explore_fail(const char *what, const char *file, int line);

/* ---- what sources call ------------------------------------------------------------------- */

#define LOOKS_MOST 0 /* looking again and again makes no new order (engine/base/thread.h) */

void explore_step(void);
int explore_yield(void);
int explore_lock(const void *lock);
int explore_unlock(const void *lock);
bool explore_wait(_Atomic uint32_t *at, uint32_t seen, uint64_t deadline_ns);
void explore_wake(_Atomic uint32_t *at, int count);

#ifdef __clang__
#define EXPLORE_LOAD(at) __c11_atomic_load(at, __ATOMIC_SEQ_CST)
#define EXPLORE_STORE(at, v) __c11_atomic_store(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_CHANGE(how, at, v) __c11_atomic_##how(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_EXCHANGE(at, v) __c11_atomic_exchange(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_COMPARE(at, old, v)                                                                \
    __c11_atomic_compare_exchange_strong(at, old, v, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)
#else
#define EXPLORE_LOAD(at) __atomic_load_n(at, __ATOMIC_SEQ_CST)
#define EXPLORE_STORE(at, v) __atomic_store_n(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_CHANGE(how, at, v) __atomic_##how(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_EXCHANGE(at, v) __atomic_exchange_n(at, v, __ATOMIC_SEQ_CST)
#define EXPLORE_COMPARE(at, old, v)                                                                \
    __atomic_compare_exchange_n(at, old, v, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)
#endif

#undef atomic_load
#undef atomic_load_explicit
#undef atomic_store
#undef atomic_store_explicit
#undef atomic_exchange
#undef atomic_fetch_add
#undef atomic_fetch_add_explicit
#undef atomic_fetch_sub
#undef atomic_fetch_sub_explicit
#undef atomic_fetch_or
#undef atomic_fetch_and
#undef atomic_compare_exchange_weak
#undef atomic_compare_exchange_strong
#undef atomic_compare_exchange_strong_explicit
#define atomic_load(at) (explore_step(), EXPLORE_LOAD(at))
#define atomic_load_explicit(at, order) atomic_load(at)
#define atomic_store(at, v) (explore_step(), EXPLORE_STORE(at, v))
#define atomic_store_explicit(at, v, order) atomic_store(at, v)
#define atomic_exchange(at, v) (explore_step(), EXPLORE_EXCHANGE(at, v))
#define atomic_fetch_add(at, v) (explore_step(), EXPLORE_CHANGE(fetch_add, at, v))
#define atomic_fetch_add_explicit(at, v, order) atomic_fetch_add(at, v)
#define atomic_fetch_sub(at, v) (explore_step(), EXPLORE_CHANGE(fetch_sub, at, v))
#define atomic_fetch_sub_explicit(at, v, order) atomic_fetch_sub(at, v)
#define atomic_fetch_or(at, v) (explore_step(), EXPLORE_CHANGE(fetch_or, at, v))
#define atomic_fetch_and(at, v) (explore_step(), EXPLORE_CHANGE(fetch_and, at, v))
#define atomic_compare_exchange_weak(at, old, v) (explore_step(), EXPLORE_COMPARE(at, old, v))
#define atomic_compare_exchange_strong(at, old, v) atomic_compare_exchange_weak(at, old, v)
#define atomic_compare_exchange_strong_explicit(at, old, v, good, bad)                             \
    atomic_compare_exchange_weak(at, old, v)

#define sched_yield explore_yield
#define pthread_mutex_lock(lock) explore_lock(lock)
#define pthread_mutex_unlock(lock) explore_unlock(lock)
#define sdb__futex_wait explore_wait
#define sdb__futex_wake explore_wake

#endif
