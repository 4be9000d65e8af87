/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_threads.c: futexes from condition variables.
 *
 * A waiter joins the FIFO queue of its word's bucket, and sleeps on a condition variable on its own
 * stack. It counts itself before it reads the word, and a waker changes the word before it reads
 * that count, so a wake-up without waiters takes no lock.
 *
 * Processes share no mutex, because one that dies would leave it locked: macOS has no robust
 * mutexes. They poll.
 */
#include <sys/random.h>

#include "engine/platform/futex.h"
#include "engine/platform/os_internal.h"

enum { BUCKET_COUNT = 61, POLL_FIRST_NS = 20000, POLL_MAX_NS = 1000000 };

struct futex_waiter {
    struct futex_waiter *next;
    const futex *word; /* NULL once it is woken */
    pthread_cond_t woken;
};

static struct futex_bucket {
    pthread_mutex_t mutex;
    struct futex_waiter *first;
    _Atomic unsigned count;
} buckets[BUCKET_COUNT];

static void reset_buckets(void)
{
    for (size_t i = 0; i < BUCKET_COUNT; i++)
        buckets[i] = (struct futex_bucket){.mutex = PTHREAD_MUTEX_INITIALIZER};
}

__attribute__((constructor(101))) static void init_buckets(void)
{
    reset_buckets();
    (void)pthread_atfork(NULL, NULL, reset_buckets);
}

static struct futex_bucket *bucket_of(const futex *word)
{
    return &buckets[(uintptr_t)word / sizeof *word % BUCKET_COUNT];
}

static struct futex_waiter **link_to(struct futex_bucket *bucket, const struct futex_waiter *waiter)
{
    struct futex_waiter **link = &bucket->first;

    while (*link && *link != waiter) link = &(*link)->next;
    return link;
}

bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns)
{
    struct futex_bucket *bucket = bucket_of(at);
    struct futex_waiter self = {.word = at};
    bool is_in_time = true;

    if (!sdb__os_cond_init(&self.woken)) return os_clock_ns(CLOCK_MONOTONIC) < deadline_ns;
    (void)pthread_mutex_lock(&bucket->mutex);
    bucket->count++;
    if (*at == seen) {
        *link_to(bucket, NULL) = &self;
        if (deadline_ns == FUTEX_FOREVER) (void)pthread_cond_wait(&self.woken, &bucket->mutex);
        else is_in_time = sdb__os_cond_wait(&self.woken, &bucket->mutex, os_timespec(deadline_ns));
        *link_to(bucket, &self) = self.next;
    }
    bucket->count--;
    (void)pthread_mutex_unlock(&bucket->mutex);
    (void)pthread_cond_destroy(&self.woken);
    return is_in_time || !self.word;
}

void sdb__futex_wake(futex *at, int count)
{
    struct futex_bucket *bucket = bucket_of(at);

    if (!atomic_fetch_add(&bucket->count, 0)) return; /* ordered after any change of the word */
    (void)pthread_mutex_lock(&bucket->mutex);
    for (struct futex_waiter *waiter = bucket->first; waiter && count; waiter = waiter->next) {
        if (waiter->word != at) continue;
        waiter->word = NULL;
        (void)pthread_cond_signal(&waiter->woken);
        count--;
    }
    (void)pthread_mutex_unlock(&bucket->mutex);
}

/* Sleeps for *pause_ns, which then doubles. False at the deadline. */
static bool pause_until(uint64_t deadline_ns, uint64_t *pause_ns)
{
    const uint64_t now_ns = os_clock_ns(CLOCK_MONOTONIC), left_ns = deadline_ns - now_ns;
    const struct timespec pause = os_timespec(left_ns < *pause_ns ? left_ns : *pause_ns);

    if (now_ns >= deadline_ns) return false;
    (void)nanosleep(&pause, NULL);
    if (2 * *pause_ns <= POLL_MAX_NS) *pause_ns *= 2;
    return true;
}

bool sdb__futex_wait_shared(futex *at, uint32_t seen, uint64_t timeout_ns)
{
    const uint64_t deadline_ns = os_clock_ns(CLOCK_MONOTONIC) + timeout_ns;
    uint64_t pause_ns = POLL_FIRST_NS;

    while (*at == seen && pause_until(deadline_ns, &pause_ns)) continue;
    return false;
}

bool sdb__futex_wake_shared(futex *at)
{
    (void)at;
    return false;
}

/* macOS has no pthread_mutex_timedlock. */
bool sdb__os_mutex_lock_within(pthread_mutex_t *mutex, uint64_t timeout_ns)
{
    const uint64_t deadline_ns = os_clock_ns(CLOCK_MONOTONIC) + timeout_ns;
    uint64_t pause_ns = POLL_FIRST_NS;

    while (pthread_mutex_trylock(mutex) != 0)
        if (!pause_until(deadline_ns, &pause_ns)) return false;
    return true;
}

long sdb__os_processor_count(pid_t pid)
{
    (void)pid;
    return sysconf(_SC_NPROCESSORS_ONLN);
}

ssize_t sdb__os_random(void *to, size_t size)
{
    enum { ENTROPY_MAX_BYTES = 256 };
    const size_t part = size < ENTROPY_MAX_BYTES ? size : ENTROPY_MAX_BYTES;

    return getentropy(to, part) == 0 ? (ssize_t)part : -1;
}
