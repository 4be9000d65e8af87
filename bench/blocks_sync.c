/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocks_sync.c: contests of what threads wait with. Where nobody else is there an operation costs
 * what it always costs; with two threads, what it costs while the other is at it, too.
 */
#include "bench/blocks.h"

#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sdb/guard.h>
#include <sdb/lock.h>
#include <sdb/sync.h>

#if HAVE_CK
#include <ck_epoch.h>
#include <ck_ring.h>
#endif
#if HAVE_NSYNC
#include <nsync.h>
#endif
#if HAVE_URCU
#include <urcu/urcu-memb.h>
#endif
#if HAVE_GLIB
#include <glib.h>
#endif

enum { QUEUE = 1024 };

double blocks_run_two(struct work *w, void *(*body)(void *))
{
    uint64_t begin = sdb_clock_ns();
    pthread_t other;

    blocks_must(pthread_create(&other, NULL, body, w) == 0);
    (void)body(w);
    (void)pthread_join(other, NULL);
    return blocks_since(w, &begin);
}

/* Three operations of a lock: reading, writing, and reading by two threads. */
#define LOCK_RUN(name, read, write, end_read, end_write)                                           \
    static void *read_##name(void *context)                                                        \
    {                                                                                              \
        const struct work *w = context;                                                            \
                                                                                                   \
        for (uint64_t i = 0; i < w->count; i++) {                                                  \
            read;                                                                                  \
            end_read;                                                                              \
        }                                                                                          \
        return NULL;                                                                               \
    }                                                                                              \
    static void time_##name(struct work *w, double ns[OPS_MOST])                                   \
    {                                                                                              \
        uint64_t begin = sdb_clock_ns();                                                           \
                                                                                                   \
        (void)read_##name(w);                                                                      \
        ns[0] = blocks_since(w, &begin);                                                           \
        for (uint64_t i = 0; i < w->count; i++) {                                                  \
            write;                                                                                 \
            end_write;                                                                             \
        }                                                                                          \
        ns[1] = blocks_since(w, &begin);                                                           \
        ns[2] = blocks_run_two(w, read_##name);                                                    \
    }

static sdb_rwlock *rwlock;
LOCK_RUN(rwlock, (void)!sdb_rwlock_read(rwlock, SDB_FOREVER),
         (void)!sdb_rwlock_write(rwlock, SDB_FOREVER), sdb_rwlock_end(rwlock),
         sdb_rwlock_end(rwlock))

static void run_rwlock(struct work *w, double ns[OPS_MOST])
{
    blocks_must(sdb_rwlock_new(NULL, NULL, &rwlock) == SDB_OK);
    time_rwlock(w, ns);
    sdb_rwlock_free(rwlock);
}

static pthread_rwlock_t libc_lock = PTHREAD_RWLOCK_INITIALIZER;
LOCK_RUN(libc, (void)pthread_rwlock_rdlock(&libc_lock), (void)pthread_rwlock_wrlock(&libc_lock),
         (void)pthread_rwlock_unlock(&libc_lock), (void)pthread_rwlock_unlock(&libc_lock))

#if HAVE_NSYNC
static nsync_mu nsync_lock = NSYNC_MU_INIT;
LOCK_RUN(nsync, nsync_mu_rlock(&nsync_lock), nsync_mu_lock(&nsync_lock),
         nsync_mu_runlock(&nsync_lock), nsync_mu_unlock(&nsync_lock))
#else
#define time_nsync NULL
#endif

/* ---- epochs ------------------------------------------------------------------------------- */

static void run_epoch(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin;
    sdb_epoch *epoch;

    blocks_must(sdb_epoch_new(NULL, &epoch) == SDB_OK);
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) sdb_epoch_leave(epoch, sdb_epoch_enter(epoch));
    ns[0] = blocks_since(w, &begin);
    sdb_epoch_free(epoch);
}

#if HAVE_CK
static void run_ck_epoch(struct work *w, double ns[OPS_MOST])
{
    static ck_epoch_t epoch;
    static ck_epoch_record_t record;
    uint64_t begin;

    ck_epoch_init(&epoch);
    ck_epoch_register(&epoch, &record, NULL);
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) {
        ck_epoch_begin(&record, NULL);
        ck_epoch_end(&record, NULL);
    }
    ns[0] = blocks_since(w, &begin);
    ck_epoch_unregister(&record);
}
#else
#define run_ck_epoch NULL
#endif

#if HAVE_URCU
static void run_urcu(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin;

    urcu_memb_register_thread();
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) {
        urcu_memb_read_lock();
        urcu_memb_read_unlock();
    }
    ns[0] = blocks_since(w, &begin);
    urcu_memb_unregister_thread();
}
#else
#define run_urcu NULL
#endif

/* ---- semaphores --------------------------------------------------------------------------- */

static void run_semaphore(struct work *w, double ns[OPS_MOST])
{
    sdb_semaphore *semaphore;
    uint64_t begin;

    blocks_must(sdb_semaphore_new(NULL, 1, &semaphore) == SDB_OK);
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) {
        (void)sdb_semaphore_take(semaphore, 1, SDB_FOREVER);
        sdb_semaphore_give(semaphore, 1);
    }
    ns[0] = blocks_since(w, &begin);
    sdb_semaphore_free(semaphore);
}

static void run_libc_semaphore(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin = sdb_clock_ns();
    sem_t semaphore;

    (void)sem_init(&semaphore, 0, 1);
    for (uint64_t i = 0; i < w->count; i++) {
        (void)sem_wait(&semaphore);
        (void)sem_post(&semaphore);
    }
    ns[0] = blocks_since(w, &begin);
    (void)sem_destroy(&semaphore);
}

/* ---- queues ------------------------------------------------------------------------------- */

static sdb_queue *queue;

static void *put_all(void *context)
{
    const struct work *w = context;

    for (uint64_t i = 0; i < w->count; i++)
        blocks_must(sdb_queue_put(queue, &w->keys[i], 1, SDB_FOREVER) == 1);
    return NULL;
}

static void time_queue(struct work *w, int one_to_one, double ns[OPS_MOST])
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;
    uint64_t key, begin;
    pthread_t other;

    options.element_size = sizeof key;
    options.capacity = QUEUE;
    options.one_to_one = one_to_one;
    blocks_must(sdb_queue_new(NULL, &options, &queue) == SDB_OK);
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) {
        (void)sdb_queue_put(queue, &w->keys[i], 1, 0);
        (void)sdb_queue_take(queue, &key, 1, 0);
    }
    ns[0] = blocks_since(w, &begin);
    blocks_must(pthread_create(&other, NULL, put_all, w) == 0);
    for (uint64_t i = 0; i < w->count; i++) {
        blocks_must(sdb_queue_take(queue, &key, 1, SDB_FOREVER) == 1);
        w->sum += key;
    }
    (void)pthread_join(other, NULL);
    ns[1] = blocks_since(w, &begin);
    sdb_queue_free(queue);
}

static void run_queue(struct work *w, double ns[OPS_MOST]) { time_queue(w, 0, ns); }

static void run_pipe(struct work *w, double ns[OPS_MOST]) { time_queue(w, 1, ns); }

#if HAVE_CK
static _Alignas(64) ck_ring_t ring;
static _Alignas(64) ck_ring_buffer_t ring_buffer[QUEUE];
static _Alignas(64) bool is_one_to_one;

static inline bool put_ck(const uint64_t *key)
{
    return is_one_to_one ? ck_ring_enqueue_spsc(&ring, ring_buffer, key)
                         : ck_ring_enqueue_mpmc(&ring, ring_buffer, key);
}

static inline bool take_ck(const uint64_t **out_key)
{
    return is_one_to_one ? ck_ring_dequeue_spsc(&ring, ring_buffer, out_key)
                         : ck_ring_dequeue_mpmc(&ring, ring_buffer, out_key);
}

static void *put_all_ck(void *context)
{
    const struct work *w = context;

    for (uint64_t i = 0; i < w->count; i++)
        while (!put_ck(&w->keys[i])) (void)sched_yield();
    return NULL;
}

/* It never waits: who finds it full or empty lets others go on. */
static void run_ck_ring(struct work *w, double ns[OPS_MOST])
{
    uint64_t begin = sdb_clock_ns();
    const uint64_t *key = NULL;
    pthread_t other;

    ck_ring_init(&ring, QUEUE);
    for (uint64_t i = 0; i < w->count; i++) {
        (void)put_ck(&w->keys[i]);
        (void)take_ck(&key);
    }
    ns[0] = blocks_since(w, &begin);
    blocks_must(pthread_create(&other, NULL, put_all_ck, w) == 0);
    for (uint64_t i = 0; i < w->count; i++) {
        while (!take_ck(&key)) (void)sched_yield();
        w->sum += *key;
    }
    (void)pthread_join(other, NULL);
    ns[1] = blocks_since(w, &begin);
}

static void run_ck_pipe(struct work *w, double ns[OPS_MOST])
{
    is_one_to_one = true;
    run_ck_ring(w, ns);
    is_one_to_one = false;
}
#else
#define run_ck_ring NULL
#define run_ck_pipe NULL
#endif

/* ---- workers ------------------------------------------------------------------------------ */

enum { WORKERS = 2 };

static _Atomic uint64_t done;

static void do_task(void *context, sdb_status status)
{
    (void)context;
    atomic_fetch_add_explicit(&done, status == SDB_OK, memory_order_relaxed);
}

static void run_workers(struct work *w, double ns[OPS_MOST])
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
    sdb_task *tasks = calloc(w->count, sizeof *tasks);
    sdb_workers *workers;
    uint64_t begin;

    options.threads = WORKERS;
    blocks_must(tasks != NULL && sdb_workers_new(NULL, &options, &workers) == SDB_OK);
    begin = sdb_clock_ns();
    for (uint64_t i = 0; i < w->count; i++) {
        tasks[i].run = do_task;
        blocks_must(sdb_workers_give(workers, &tasks[i]) == SDB_OK);
    }
    sdb_workers_drain(workers);
    ns[0] = blocks_since(w, &begin);
    sdb_workers_free(workers);
    free(tasks);
}

#if HAVE_GLIB
static void do_glib_task(gpointer task, gpointer context)
{
    (void)task;
    (void)context;
    atomic_fetch_add_explicit(&done, 1, memory_order_relaxed);
}

static void run_glib_pool(struct work *w, double ns[OPS_MOST])
{
    GThreadPool *pool = g_thread_pool_new(do_glib_task, NULL, WORKERS, TRUE, NULL);
    uint64_t begin = sdb_clock_ns();

    for (uint64_t i = 0; i < w->count; i++) (void)g_thread_pool_push(pool, &w->keys[i], NULL);
    g_thread_pool_free(pool, FALSE, TRUE); /* waits for all */
    ns[0] = blocks_since(w, &begin);
}
#else
#define run_glib_pool NULL
#endif

const struct contest sync_contests[] = {
    {"rwlock", {"read", "write", "read, 2 threads"}, run_rwlock,
     {{"libc", time_libc}, {"nsync", time_nsync}}},
    {"epoch", {"enter and leave"}, run_epoch, {{"ck", run_ck_epoch}, {"liburcu", run_urcu}}},
    {"semaphore", {"take and give"}, run_semaphore, {{"libc", run_libc_semaphore}}},
    {"queue", {"put and take", "2 threads"}, run_queue, {{"ck", run_ck_ring}}},
    {"queue 1:1", {"put and take", "2 threads"}, run_pipe, {{"ck", run_ck_pipe}}},
    {"workers", {"task"}, run_workers, {{"glib", run_glib_pool}}},
    {.name = NULL}};
