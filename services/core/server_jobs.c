/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_jobs.c: runs jobs on sdb_workers, and returns their completions to the event loop.
 *
 * Jobs wait in one FIFO queue. A runner is a task of sdb_workers that takes jobs from it until it
 * is empty. There may be `workers` runners, plus one for each slow job, up to `max_workers`. Quick
 * jobs therefore share a few threads, and do not wait for the end of a slow one.
 *
 * The readers (reads.h) are a second pool of this kind, whose size is not a setting.
 */
#include <assert.h>
#include <sched.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/memory_limit.h"
#include "engine/base/processors.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/database.h"
#include "services/core/jobs.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#define SLOW_JOB_NS (4 * NET_MS)
#define SLOW_JOB_SLICE_NS (NET_MS / 5)
#define POOL_SHRINK_NS NET_SECOND

enum { MIN_DEFAULT_THREADS = 4, MIN_EXTRA_THREADS = 20, MAX_EXTRA_THREADS = 100 };
enum { EXTRA_READERS = 64 };

struct job_runner {
    sdb_task task;
    struct job_pool *pool;
    bool is_active;
    uint64_t start_ns; /* of its job; 0 without one */
};

/* ---- runners ------------------------------------------------------------------------------ */

#define COMMIT_STALL_NS (10 * NET_MS)

static _Thread_local uint64_t next_yield_ns;

/* True if commits have waited for some time without progress, as this thread has seen it. */
static bool are_commits_stalled(const sdb_db *db)
{
    static _Thread_local uint64_t seen, seen_ns;
    const uint64_t backlog = atomic_load(&db->commits_waiting) ? atomic_load(&db->commits) + 1 : 0;

    if (backlog && backlog == seen) return sdb__clock_now_ns() - seen_ns > COMMIT_STALL_NS;
    seen = backlog;
    seen_ns = sdb__clock_now_ns();
    return false;
}

/*
 * The kernel gives each busy thread some milliseconds, so behind many slow jobs the loop and the
 * quick jobs would wait long for a processor. A lower priority could not be raised again.
 * While commits are stalled, slow jobs sleep, so that the holder of the lock gets a processor.
 */
void sdb__job_yield(const sdb_server *server)
{
    const struct job_pool *pool = &server->parts->jobs;

    if (pool->size == pool->threads || sdb__clock_now_ns() < next_yield_ns) return;
    if (are_commits_stalled(server->db)) sdb__clock_sleep_ns(COMMIT_STALL_NS);
    else (void)sched_yield();
    next_yield_ns = sdb__clock_now_ns() + SLOW_JOB_SLICE_NS;
}

/* Returns NULL when the runner has ended. It may then be started again at once. */
static struct job *take_next_job(struct job_runner *runner)
{
    struct job_pool *pool = runner->pool;
    struct job *job;

    (void)pthread_mutex_lock(&pool->lock);
    job = pool->active <= pool->size ? pool->first : NULL;
    if (job) pool->first = job->next;
    else pool->active--;
    runner->is_active = job != NULL;
    runner->start_ns = job ? sdb__clock_now_ns() : 0;
    next_yield_ns = runner->start_ns + SLOW_JOB_NS;
    (void)pthread_mutex_unlock(&pool->lock);
    return job;
}

static void run_job(struct job *job)
{
    job->run(job->context);
    sdb__loop_post(job->server->loop, &job->completion);
}

static void run_queued_jobs(void *runner, sdb_status status)
{
    (void)status; /* tasks have no deadline, and the pool is drained before it is freed */
    for (struct job *job; (job = take_next_job(runner)) != NULL;) run_job(job);
}

/*
 * Queues `job` unless it is NULL, and starts a runner if there is room for one. It fails only if
 * the pool has no thread at all, and then queues nothing.
 */
static sdb_status feed_runners(struct job_pool *pool, struct job *job)
{
    struct job_runner *runner = NULL;
    sdb_status status;

    (void)pthread_mutex_lock(&pool->lock);
    if (job) {
        *(pool->first ? &pool->last->next : &pool->first) = job;
        pool->last = job;
    }
    if (pool->first && pool->active < pool->size) {
        for (runner = pool->runners; runner->is_active;) runner++;
        *runner = (struct job_runner){{.run = run_queued_jobs, .context = runner}, pool, true, 0};
        pool->active++;
    }
    (void)pthread_mutex_unlock(&pool->lock);
    if (!runner) return SDB_OK;
    status = sdb_workers_give(pool->workers, &runner->task);
    if (status == SDB_OK) return SDB_OK;
    assert(pool->first == job && pool->active == 1);
    pool->first = NULL;
    pool->active = 0;
    runner->is_active = false;
    return status;
}

/* ---- the size ----------------------------------------------------------------------------- */

static void watch_pool_size(struct job_pool *pool)
{
    const sdb_server *server = pool->server;

    if (pool->count > pool->size && pool->size < pool->max_threads && !pool->grow_timer.active)
        sdb__timer_start(server->loop, &pool->grow_timer, SLOW_JOB_NS / 2);
    if (pool->size > pool->threads && !pool->shrink_timer.active)
        sdb__timer_start(server->loop, &pool->shrink_timer, POOL_SHRINK_NS);
}

static void resize_pool(struct job_pool *pool, bool may_shrink)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    const unsigned old_size = pool->size;
    unsigned size = pool->threads;

    (void)pthread_mutex_lock(&pool->lock);
    for (unsigned i = 0; i < pool->max_threads && size < pool->max_threads; i++)
        size += pool->runners[i].start_ns && pool->runners[i].start_ns + SLOW_JOB_NS <= now_ns;
    if (may_shrink && pool->count <= pool->threads) size = pool->threads;
    if (size > old_size || may_shrink) pool->size = size;
    (void)pthread_mutex_unlock(&pool->lock);
    if (pool->size != old_size) sdb_workers_resize(pool->workers, pool->size);
    for (unsigned i = old_size; i < pool->size; i++) (void)feed_runners(pool, NULL);
    watch_pool_size(pool);
}

static void grow_pool(void *pool)
{
    resize_pool(pool, false);
}

static void shrink_pool(void *pool)
{
    resize_pool(pool, true);
}

static unsigned clamp_threads(uint64_t count, unsigned min, unsigned max)
{
    return count < min ? min : count > max ? max : (unsigned)count;
}

/* Each statement may fill sql.memory, so a small machine gets fewer threads. */
static unsigned default_extra_threads(const sdb_server *server)
{
    const uint64_t physical = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t usable = sdb__memory_default(physical, 1);

    return clamp_threads(usable / sdb__setting_number(server, "sql.memory"), MIN_EXTRA_THREADS,
                         MAX_EXTRA_THREADS);
}

static sdb_status choose_thread_counts(const sdb_server *server, struct job_pool *pool)
{
    const unsigned given = (unsigned)sdb__setting_number(server, "workers");
    unsigned max = (unsigned)sdb__setting_number(server, "max_workers");

    if (max && given > max)
        return FAIL(SDB_INVALID, "workers (%u) must not exceed max_workers (%u)", given, max);
    pool->threads = given ? given : clamp_threads(sdb__processor_count(), MIN_DEFAULT_THREADS,
                                                  SDB_WORKERS_MOST);
    if (!max) max = given ? given : pool->threads + default_extra_threads(server);
    pool->max_threads = clamp_threads(max, 1, SDB_WORKERS_MOST);
    pool->size = pool->threads = clamp_threads(pool->threads, 1, pool->max_threads);
    return SDB_OK;
}

static sdb_status start_pool(sdb_server *server, struct job_pool *pool)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;

    pool->grow_timer = (struct net_timer){.run = grow_pool, .context = pool};
    pool->shrink_timer = (struct net_timer){.run = shrink_pool, .context = pool};
    pool->runners = sdb__mem_zalloc(server->allocator, pool->max_threads, sizeof *pool->runners);
    if (!pool->runners) return SDB_NOMEM;
    options.threads = pool->threads;
    options.threads_most = pool->max_threads;
    return sdb_workers_new(server->allocator, &options, &pool->workers);
}

sdb_status sdb__jobs_init(sdb_server *server)
{
    struct job_pool *workers = &server->parts->jobs, *readers = &server->parts->readers;

    workers->server = readers->server = server;
    TRY(choose_thread_counts(server, workers));
    TRY(start_pool(server, workers));
    /* The loop and the writer need a processor too. */
    readers->threads = clamp_threads(sdb__processor_count() - 1, 1, SDB_WORKERS_MOST);
    readers->size = readers->threads;
    readers->max_threads = clamp_threads(readers->threads + EXTRA_READERS, 1, SDB_WORKERS_MOST);
    return start_pool(server, readers);
}

static void stop_pool(sdb_server *server, struct job_pool *pool)
{
    sdb__timer_stop(server->loop, &pool->grow_timer);
    sdb__timer_stop(server->loop, &pool->shrink_timer);
    if (pool->workers) sdb_workers_drain(pool->workers);
    sdb_workers_free(pool->workers);
    assert(!pool->first && !pool->active);
    sdb__mem_free(server->allocator, pool->runners);
    pool->workers = NULL;
    pool->runners = NULL;
}

void sdb__jobs_done(sdb_server *server)
{
    stop_pool(server, &server->parts->jobs);
    stop_pool(server, &server->parts->readers);
}

/* ---- jobs --------------------------------------------------------------------------------- */

bool sdb__jobs_cancelled(const sdb_server *server)
{
    return atomic_load_explicit(&server->parts->jobs.cancelled, memory_order_relaxed);
}

static void complete_job(void *context)
{
    struct job *job = context;

    job->pool->count--;
    job->done(job->context);
}

static void prepare_job(struct job_pool *pool, struct job *job)
{
    job->server = pool->server;
    job->pool = pool;
    job->next = NULL;
    job->completion = (struct net_task){.run = complete_job, .context = job};
}

sdb_status sdb__job_submit(sdb_server *server, struct job *job)
{
    struct job_pool *pool = &server->parts->jobs;
    const size_t max_queue = pool->max_queue;

    if (sdb__jobs_cancelled(server)) return FAIL(SDB_BUSY, "the server is shutting down");
    if (pool->count >= pool->max_threads + max_queue)
        return FAIL(SDB_BUSY, "the server is busy: %zu requests wait for a worker (max_queue)",
                    max_queue);
    prepare_job(pool, job);
    TRY(feed_runners(pool, job));
    pool->count++;
    watch_pool_size(pool);
    return SDB_OK;
}

/* Without a thread, as after the server has stopped, the loop has to run the job itself. */
static void queue_job(struct job *job)
{
    struct job_pool *pool = job->pool;
    bool was_forbidden;

    pool->count++;
    if (pool->workers && feed_runners(pool, job) == SDB_OK) {
        watch_pool_size(pool);
        return;
    }
    was_forbidden = sdb__thread_forbid_waits(false);
    run_job(job);
    (void)sdb__thread_forbid_waits(was_forbidden);
}

void sdb__job_queue(struct job_pool *pool, struct job *job)
{
    prepare_job(pool, job);
    queue_job(job);
}

void sdb__job_continue(sdb_server *server, struct job *job)
{
    sdb__job_queue(&server->parts->jobs, job);
}

static void complete_spawned_job(void *context)
{
    struct job *job = context;
    const sdb_allocator *allocator = job->server->allocator;

    complete_job(job);
    sdb__mem_free(allocator, job);
}

sdb_status sdb__job_spawn(sdb_server *server, void (*run)(void *context),
                          void (*done)(void *context), void *context)
{
    struct job *job = sdb__mem_alloc(server->allocator, sizeof *job);

    if (!job) return SDB_NOMEM;
    *job = (struct job){.run = run, .done = done, .context = context};
    prepare_job(&server->parts->jobs, job);
    job->completion.run = complete_spawned_job;
    queue_job(job);
    return SDB_OK;
}
