/* SPDX-License-Identifier: Apache-2.0 */
/* windows_threads.c: POSIX threads from slim reader/writer locks, and clocks. */
#include "engine/platform/windows/windows_internal.h"

#include <process.h>

enum { NS_PER_MS = 1000000, NS_PER_TICK = 100, HIGH_RESOLUTION_TIMER = 2 };
enum { SHORT_WAIT_MS = 2, SHORT_WAIT_STEP_NS = 250000 };
enum { SYSTEM_STACK_BYTES = 192 * 1024 }; /* for guard pages, and for the loader and other DLLs */

/* ---- threads ------------------------------------------------------------------------------ */

/* A thread that has been neither joined nor detached. Its handle keeps its id from being reused. */
struct joinable {
    struct joinable *next;
    HANDLE handle;
    unsigned id;
    _Atomic int uses;
    void *(*body)(void *);
    void *value; /* the context, and then the result */
};

static SRWLOCK joinable_lock;
static struct joinable *joinable_threads;

static void release_thread(struct joinable *thread)
{
    if (--thread->uses == 0) free(thread);
}

static unsigned __stdcall run_thread(void *context)
{
    struct joinable *thread = context;

    thread->value = thread->body(thread->value);
    release_thread(thread);
    return 0;
}

/* A detached thread may still be exiting when its host unloads sdb, so the module is pinned. */
int pthread_create(pthread_t *out, const pthread_attr_t *stack, void *(*body)(void *),
                   void *context)
{
    struct joinable *thread = calloc(1, sizeof *thread);
    HMODULE module;

    if (!thread) return EAGAIN;
    (void)GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS | GET_MODULE_HANDLE_EX_FLAG_PIN,
                             (const void *)&joinable_lock, &module);
    *thread = (struct joinable){.uses = 2, .body = body, .value = context};
    const size_t bytes =
        stack && *stack ? *stack + SYSTEM_STACK_BYTES : sdb__os_thread_stack_bytes();
    HANDLE handle = (HANDLE)_beginthreadex(NULL, (unsigned)bytes, run_thread, thread,
                                           CREATE_SUSPENDED | STACK_SIZE_PARAM_IS_A_RESERVATION,
                                           &thread->id);

    if (!handle) {
        free(thread);
        return EAGAIN;
    }
    *out = thread->id;
    thread->handle = handle;
    AcquireSRWLockExclusive(&joinable_lock);
    thread->next = joinable_threads;
    joinable_threads = thread;
    ReleaseSRWLockExclusive(&joinable_lock);
    (void)ResumeThread(handle);
    return 0;
}

static int forget_thread(pthread_t id, bool waits, void **out_result)
{
    struct joinable **link = &joinable_threads, *thread;

    AcquireSRWLockExclusive(&joinable_lock);
    while (*link && (*link)->id != id) link = &(*link)->next;
    thread = *link;
    if (thread) *link = thread->next;
    ReleaseSRWLockExclusive(&joinable_lock);
    if (!thread) return ESRCH;
    if (waits) (void)WaitForSingleObject(thread->handle, INFINITE);
    if (out_result) *out_result = thread->value;
    (void)CloseHandle(thread->handle);
    release_thread(thread);
    return 0;
}

int pthread_join(pthread_t thread, void **out_result)
{
    return forget_thread(thread, true, out_result);
}

int pthread_detach(pthread_t thread)
{
    return forget_thread(thread, false, NULL);
}

pthread_t pthread_self(void)
{
    return GetCurrentThreadId();
}

int pthread_once(pthread_once_t *once, void (*run)(void))
{
    BOOL is_first;

    if (!InitOnceBeginInitialize((INIT_ONCE *)once, 0, &is_first, NULL)) return EINVAL;
    if (!is_first) return 0;
    run();
    return InitOnceComplete((INIT_ONCE *)once, 0, NULL) ? 0 : EINVAL;
}

int sched_yield(void)
{
    (void)SwitchToThread();
    return 0;
}

size_t sdb__os_thread_stack_bytes(void)
{
    return (size_t)8 << 20; /* the default is the program's, usually 1 MiB */
}

/* The lowest pages of the reservation are guard pages. */
struct os_stack sdb__os_stack(uintptr_t here)
{
    enum { GUARD_BYTES = 16 * 1024 };
    ULONG_PTR low, high;

    (void)here;
    GetCurrentThreadStackLimits(&low, &high);
    return (struct os_stack){low + GUARD_BYTES, high};
}

/* ---- locks -------------------------------------------------------------------------------- */

int pthread_mutex_init(pthread_mutex_t *mutex, const pthread_mutexattr_t *type)
{
    *mutex = (pthread_mutex_t){.is_recursive = type && *type == PTHREAD_MUTEX_RECURSIVE};
    return 0;
}

static int take_mutex(pthread_mutex_t *mutex, bool waits)
{
    if (!mutex->is_recursive || mutex->owner != GetCurrentThreadId()) {
        if (waits) AcquireSRWLockExclusive((SRWLOCK *)&mutex->lock);
        else if (!TryAcquireSRWLockExclusive((SRWLOCK *)&mutex->lock)) return EBUSY;
    }
    if (mutex->is_recursive && mutex->depth++ == 0) mutex->owner = GetCurrentThreadId();
    return 0;
}

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    return take_mutex(mutex, true);
}

int pthread_mutex_trylock(pthread_mutex_t *mutex)
{
    return take_mutex(mutex, false);
}

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    if (mutex->is_recursive && --mutex->depth) return 0;
    if (mutex->is_recursive) mutex->owner = 0;
    ReleaseSRWLockExclusive((SRWLOCK *)&mutex->lock);
    return 0;
}

int pthread_cond_init(pthread_cond_t *cond, const void *attributes)
{
    (void)attributes;
    cond->state = NULL;
    return 0;
}

bool sdb__os_cond_init(pthread_cond_t *cond)
{
    return pthread_cond_init(cond, NULL) == 0;
}

/* A timeout lasts until the system's next tick, up to 15.6 ms later, so a short wait polls. */
static void sleep_on(pthread_cond_t *cond, pthread_mutex_t *mutex, DWORD timeout_ms)
{
    const unsigned depth = mutex->depth;
    SRWLOCK *lock = (SRWLOCK *)&mutex->lock;

    mutex->depth = 0;
    if (depth) mutex->owner = 0;
    if (timeout_ms && timeout_ms <= SHORT_WAIT_MS) {
        ReleaseSRWLockExclusive(lock);
        (void)nanosleep(&(struct timespec){0, SHORT_WAIT_STEP_NS}, NULL);
        AcquireSRWLockExclusive(lock);
    } else {
        (void)SleepConditionVariableSRW((CONDITION_VARIABLE *)cond, lock, timeout_ms, 0);
    }
    if (depth) mutex->owner = GetCurrentThreadId();
    mutex->depth = depth;
}

int pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    sleep_on(cond, mutex, INFINITE);
    return 0;
}

bool sdb__os_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, struct timespec deadline)
{
    const uint64_t now_ns = os_clock_ns(CLOCK_MONOTONIC), end_ns = os_nanoseconds(deadline);
    const uint64_t left_ms = end_ns > now_ns ? (end_ns - now_ns - 1) / NS_PER_MS + 1 : 0;

    sleep_on(cond, mutex, left_ms < INT32_MAX ? (DWORD)left_ms : INT32_MAX);
    return os_clock_ns(CLOCK_MONOTONIC) < end_ns;
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *deadline)
{
    const uint64_t now_ns = os_clock_ns(CLOCK_REALTIME), end_ns = os_nanoseconds(*deadline);
    const uint64_t left_ns = end_ns > now_ns ? end_ns - now_ns : 0;

    return sdb__os_cond_wait(cond, mutex, os_timespec(os_clock_ns(CLOCK_MONOTONIC) + left_ns))
               ? 0 : ETIMEDOUT;
}

int pthread_cond_signal(pthread_cond_t *cond)
{
    WakeConditionVariable((CONDITION_VARIABLE *)cond);
    return 0;
}

int pthread_cond_broadcast(pthread_cond_t *cond)
{
    WakeAllConditionVariable((CONDITION_VARIABLE *)cond);
    return 0;
}

int pthread_rwlock_init(pthread_rwlock_t *lock, const void *attributes)
{
    (void)attributes;
    *lock = (pthread_rwlock_t)PTHREAD_RWLOCK_INITIALIZER;
    return 0;
}

/* A reader may lock again while a writer waits, which a slim lock does not allow. */
static int take_rwlock(pthread_rwlock_t *lock, bool writes, bool waits)
{
    bool is_free;

    (void)pthread_mutex_lock(&lock->mutex);
    while (!(is_free = writes ? lock->holders == 0 : lock->holders >= 0) && waits)
        (void)pthread_cond_wait(&lock->released, &lock->mutex);
    if (is_free) lock->holders += writes ? -1 : 1;
    (void)pthread_mutex_unlock(&lock->mutex);
    return is_free ? 0 : EBUSY;
}

int pthread_rwlock_rdlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, false, true);
}

int pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, true, true);
}

int pthread_rwlock_tryrdlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, false, false);
}

int pthread_rwlock_trywrlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, true, false);
}

int pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    (void)pthread_mutex_lock(&lock->mutex);
    lock->holders += lock->holders < 0 ? 1 : -1;
    if (lock->holders == 0) (void)pthread_cond_broadcast(&lock->released);
    return pthread_mutex_unlock(&lock->mutex);
}

/* ---- clocks ------------------------------------------------------------------------------- */

static uint64_t nanoseconds_of(FILETIME time, uint64_t origin)
{
    return (((uint64_t)time.dwHighDateTime << 32 | time.dwLowDateTime) - origin) * NS_PER_TICK;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    FILETIME now, unused, kernel, user;
    LARGE_INTEGER count, rate;

    if (clock == CLOCK_MONOTONIC) {
        (void)QueryPerformanceFrequency(&rate);
        (void)QueryPerformanceCounter(&count);
        *out = (struct timespec){count.QuadPart / rate.QuadPart,
                                 (long)(count.QuadPart % rate.QuadPart * 1000000000 /
                                        rate.QuadPart)};
    } else if (clock == CLOCK_REALTIME) {
        GetSystemTimePreciseAsFileTime(&now);
        *out = os_timespec(nanoseconds_of(now, WINDOWS_TICKS_AT_1970));
    } else if (clock == CLOCK_THREAD_CPUTIME_ID
                   ? GetThreadTimes(GetCurrentThread(), &unused, &unused, &kernel, &user)
                   : GetProcessTimes(GetCurrentProcess(), &unused, &unused, &kernel, &user)) {
        *out = os_timespec(nanoseconds_of(kernel, 0) + nanoseconds_of(user, 0));
    } else {
        return sdb__windows_fail();
    }
    return 0;
}

/* Sleep alone would last until the next tick of the system's clock, up to 15.6 ms. */
int nanosleep(const struct timespec *pause, struct timespec *out_left)
{
    const uint64_t ns = os_nanoseconds(*pause);
    const LARGE_INTEGER due = {.QuadPart = -(int64_t)(ns / NS_PER_TICK + 1)};
    HANDLE timer = CreateWaitableTimerExW(NULL, NULL, HIGH_RESOLUTION_TIMER, TIMER_ALL_ACCESS);

    (void)out_left;
    if (timer && SetWaitableTimer(timer, &due, 0, NULL, NULL, FALSE))
        (void)WaitForSingleObject(timer, INFINITE);
    else
        Sleep((DWORD)(ns / NS_PER_MS + 1));
    if (timer) (void)CloseHandle(timer);
    return 0;
}

int usleep(unsigned microseconds)
{
    const struct timespec pause = os_timespec(microseconds * UINT64_C(1000));

    return nanosleep(&pause, NULL);
}

/* The runtime knows only 1970 to 3000, and the calendar repeats after 400 years. */
struct tm *gmtime_r(const time_t *time, struct tm *out)
{
    const time_t cycle = INT64_C(146097) * 86400, within = (*time % cycle + cycle) % cycle;
    const time_t cycles = *time / cycle - (*time % cycle < 0);

    if (llabs(cycles) > INT_MAX / 401 || gmtime_s(out, &within) != 0)
        return errno = EOVERFLOW, NULL;
    out->tm_year += (int)cycles * 400;
    return out;
}

/* Years outside 1971 to 2097 take the rules of one whose days fall on the same weekdays. */
long sdb__os_local_offset(time_t time)
{
    const time_t year = 31557600, cycle = 28 * year;
    struct tm local;

    if (time < year || time > 128 * year) time = cycle + (time % cycle + cycle) % cycle;
    return localtime_s(&local, &time) == 0 ? (long)(_mkgmtime(&local) - time) : 0;
}
