/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_locks.c: mutexes, condition variables, reader-writer locks and futexes.
 *
 * The state is kept in glibc's own fields, so static initializers work, and the engine's assertions
 * can read the owner of a mutex. No lock is fair. A use that POSIX leaves undefined fails the run.
 */
#include <limits.h>
#include <linux/futex.h>

#include "tests/engine/sim/kernel/calls.h"

enum { DESTROYED = -1, SPURIOUS_ONE_IN = 200 };

/* ---- mutexes: __lock says that there may be waiters; __nusers is the lock's id ---- */

int sys_pthread_mutex_init(pthread_mutex_t *mutex, const pthread_mutexattr_t *attributes)
{
    return pthread_mutex_init(mutex, attributes);
}

int sys_pthread_mutex_destroy(pthread_mutex_t *mutex)
{
    if (mutex->__data.__owner) sim_fail("a mutex is destroyed while it is locked");
    mutex->__data.__kind = DESTROYED;
    return 0;
}

static bool try_mutex(pthread_mutex_t *mutex)
{
    const bool is_recursive = (mutex->__data.__kind & 3) == PTHREAD_MUTEX_RECURSIVE;

    if (mutex->__data.__kind < 0 || mutex->__data.__owner < 0)
        sim_fail("a mutex is locked after it was destroyed or freed");
    if (mutex->__data.__owner && !(is_recursive && mutex->__data.__owner == current->id))
        return false;
    mutex->__data.__owner = current->id;
    if (mutex->__data.__count++ == 0) lock_order_acquired(&mutex->__data.__nusers);
    return true;
}

static int lock_mutex(pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    if (deadline_ns == SIM_FOREVER && mutex->__data.__owner != current->id &&
        mutex->__data.__kind >= 0)
        lock_order_check(&mutex->__data.__nusers);
    while (!try_mutex(mutex)) {
        mutex->__data.__lock = 1;
        if (!thread_wait((struct wait){"a mutex", mutex, deadline_ns,
                                       .holder = &mutex->__data.__owner}))
            return ETIMEDOUT;
    }
    return 0;
}

static void unlock_mutex(pthread_mutex_t *mutex)
{
    if (mutex->__data.__owner != current->id)
        sim_fail("a mutex is unlocked by a thread that does not hold it");
    if (--mutex->__data.__count) return;
    mutex->__data.__owner = 0;
    lock_order_released(mutex->__data.__nusers);
    if (mutex->__data.__lock) sim_signal(mutex);
    mutex->__data.__lock = 0;
}

int sys_pthread_mutex_lock(pthread_mutex_t *mutex)
{
    const char *const site = __builtin_return_address(0);

    switch_point(site);
    (void)lock_mutex(mutex, SIM_FOREVER);
    switch_point(site + 1);
    return 0;
}

int sys_pthread_mutex_timedlock(pthread_mutex_t *mutex, const struct timespec *deadline)
{
    SWITCH_POINT();
    return lock_mutex(mutex, clock_deadline(CLOCK_REALTIME, deadline));
}

int sys_pthread_mutex_trylock(pthread_mutex_t *mutex)
{
    SWITCH_POINT();
    return try_mutex(mutex) ? 0 : EBUSY;
}

int sys_pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    unlock_mutex(mutex);
    SWITCH_POINT();
    return 0;
}

/* ---- condition variables: the first bytes hold the clock ---- */

int sys_pthread_cond_init(pthread_cond_t *cond, const pthread_condattr_t *attributes)
{
    clockid_t clock = CLOCK_REALTIME;

    if (attributes) (void)pthread_condattr_getclock(attributes, &clock);
    cond->__align = clock;
    return 0;
}

int sys_pthread_cond_destroy(pthread_cond_t *cond)
{
    if (wake_some(cond, 1)) sim_fail("a condition variable is destroyed while a thread waits");
    return 0;
}

static int wait_for_signal(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    bool is_signalled = true;

    unlock_mutex(mutex);
    if (sim_one_in(SPURIOUS_ONE_IN)) schedule();
    else is_signalled = thread_wait((struct wait){"a condition", cond, .deadline_ns = deadline_ns});
    (void)lock_mutex(mutex, SIM_FOREVER);
    return is_signalled ? 0 : ETIMEDOUT;
}

int sys_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    SWITCH_POINT();
    return wait_for_signal(cond, mutex, SIM_FOREVER);
}

int sys_pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                               const struct timespec *deadline)
{
    SWITCH_POINT();
    return wait_for_signal(cond, mutex, clock_deadline((clockid_t)cond->__align, deadline));
}

int sys_pthread_cond_signal(pthread_cond_t *cond)
{
    (void)wake_some(cond, 1);
    SWITCH_POINT();
    return 0;
}

int sys_pthread_cond_broadcast(pthread_cond_t *cond)
{
    sim_signal(cond);
    SWITCH_POINT();
    return 0;
}

/* ---- reader-writer locks, which prefer readers as glibc's do; __pad3 is the id ---- */

int sys_pthread_rwlock_init(pthread_rwlock_t *lock, const pthread_rwlockattr_t *attributes)
{
    return pthread_rwlock_init(lock, attributes);
}

int sys_pthread_rwlock_destroy(pthread_rwlock_t *lock)
{
    if (lock->__data.__readers || lock->__data.__cur_writer)
        sim_fail("a reader-writer lock is destroyed while it is locked");
    return 0;
}

static int lock_rwlock(pthread_rwlock_t *lock, bool writes, bool waits, const char *site)
{
    switch_point(site);
    if (waits) lock_order_check(&lock->__data.__pad3);
    while (lock->__data.__cur_writer || (writes && lock->__data.__readers)) {
        if (!waits) return EBUSY;
        lock->__data.__writers = 1; /* there are waiters */
        (void)thread_wait((struct wait){"a reader-writer lock", lock, SIM_FOREVER,
                                        .holder = &lock->__data.__cur_writer});
    }
    if (writes) lock->__data.__cur_writer = current->id;
    else lock->__data.__readers++;
    lock_order_acquired(&lock->__data.__pad3);
    switch_point(site + 1);
    return 0;
}

int sys_pthread_rwlock_rdlock(pthread_rwlock_t *lock)
{
    return lock_rwlock(lock, false, true, __builtin_return_address(0));
}

int sys_pthread_rwlock_tryrdlock(pthread_rwlock_t *lock)
{
    return lock_rwlock(lock, false, false, __builtin_return_address(0));
}

int sys_pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
    return lock_rwlock(lock, true, true, __builtin_return_address(0));
}

int sys_pthread_rwlock_trywrlock(pthread_rwlock_t *lock)
{
    return lock_rwlock(lock, true, false, __builtin_return_address(0));
}

int sys_pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    lock_order_released(lock->__data.__pad3);
    if (lock->__data.__cur_writer) lock->__data.__cur_writer = 0;
    else lock->__data.__readers--;
    if (lock->__data.__writers) sim_signal(lock);
    lock->__data.__writers = 0;
    SWITCH_POINT();
    return 0;
}

/* ---- futexes ---- */

long futex_call(uint32_t *word, int operation, uint32_t value, const struct timespec *timeout)
{
    const void *const key = operation & FUTEX_PRIVATE_FLAG ? word : mapping_key(word);
    uint64_t deadline_ns = SIM_FOREVER;

    switch (operation & ~FUTEX_PRIVATE_FLAG) {
    case FUTEX_WAKE: return wake_some(key, (int)value);
    case FUTEX_WAIT:
        if (timeout) deadline_ns = deadline_after(timespec_ns(timeout));
        break;
    case FUTEX_WAIT_BITSET:
        if (timeout) deadline_ns = clock_deadline(CLOCK_MONOTONIC, timeout);
        break;
    default: sim_fail("the simulator does not implement futex operation %d", operation);
    }
    if (*word != value) return fail_with(EAGAIN);
    if (sim_one_in(SPURIOUS_ONE_IN)) return fail_with(EINTR);
    return thread_wait((struct wait){"a futex", key, .deadline_ns = deadline_ns})
               ? 0 : fail_with(ETIMEDOUT);
}
