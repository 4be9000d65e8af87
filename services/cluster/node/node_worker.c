/* SPDX-License-Identifier: Apache-2.0 */
/* node_worker.c: a queue of jobs that run on a thread, or in timers of a simulated loop. */
#include "services/cluster/node/node_worker.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"

static void start_first(struct node_worker *worker)
{
    uint64_t random = 0;

    if (worker->has_thread) {
        (void)pthread_mutex_lock(&worker->lock);
        worker->handed = worker->first;
        (void)pthread_mutex_unlock(&worker->lock);
        (void)pthread_cond_signal(&worker->wake);
        return;
    }
    if (worker->max_delay_ns) sdb__loop_random(worker->loop, &random, sizeof random);
    sdb__timer_start(worker->loop, &worker->timer, random % (worker->max_delay_ns + 1));
}

void sdb__node_worker_submit(struct node_worker *worker, struct node_job *job)
{
    if (worker->is_stopped) return;
    job->is_active = true;
    job->next = NULL;
    if (worker->first) {
        worker->last->next = job;
        worker->last = job;
    } else {
        worker->first = worker->last = job;
        start_first(worker);
    }
}

static void run_job(struct node_worker *worker, const struct node_job *job)
{
    worker->status = job->run(job->context);
    if (worker->status != SDB_OK)
        (void)snprintf(worker->error, sizeof worker->error, "%s",
                       worker->status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
}

static void complete_first(void *context)
{
    struct node_worker *worker = context;
    struct node_job *job = worker->first;
    sdb_status status;

    if (worker->is_stopped) return;
    status = worker->status == SDB_OK ? SDB_OK : FAIL(worker->status, "%s", worker->error);
    worker->first = job->next;
    job->is_active = false;
    if (worker->first) start_first(worker);
    job->done(job->context, status);
}

static void run_in_timer(void *context)
{
    struct node_worker *worker = context;

    run_job(worker, worker->first);
    complete_first(worker);
}

static void *run_thread(void *context)
{
    struct node_worker *worker = context;

    sdb__thread_introduce(worker->name, false);
    for (;;) {
        const struct node_job *job;

        (void)pthread_mutex_lock(&worker->lock);
        while (!worker->handed && !worker->is_stopped)
            (void)pthread_cond_wait(&worker->wake, &worker->lock);
        job = worker->is_stopped ? NULL : worker->handed;
        worker->handed = NULL;
        (void)pthread_mutex_unlock(&worker->lock);
        if (!job) return NULL;
        run_job(worker, job);
        sdb__loop_post(worker->loop, &worker->completion);
    }
}

void sdb__node_worker_init(struct node_worker *worker, struct net_loop *loop, uint64_t max_delay_ns)
{
    worker->loop = loop;
    worker->max_delay_ns = max_delay_ns;
    worker->timer = (struct net_timer){.run = run_in_timer, .context = worker};
    worker->completion = (struct net_task){.run = complete_first, .context = worker};
}

sdb_status sdb__node_worker_start_thread(struct node_worker *worker, const char *name)
{
    worker->name = name;
    if (!sdb__cond_init(&worker->wake)) return sdb__thread_fail("a cluster member");
    (void)pthread_mutex_init(&worker->lock, NULL);
    worker->has_thread = sdb__thread_start(&worker->thread, run_thread, worker);
    if (worker->has_thread) return SDB_OK;
    (void)pthread_cond_destroy(&worker->wake);
    (void)pthread_mutex_destroy(&worker->lock);
    return sdb__thread_fail("a cluster member");
}

void sdb__node_worker_cancel(struct node_worker *worker)
{
    if (!worker->has_thread) {
        worker->is_stopped = true;
        sdb__timer_stop(worker->loop, &worker->timer);
        return;
    }
    (void)pthread_mutex_lock(&worker->lock);
    worker->is_stopped = true;
    (void)pthread_mutex_unlock(&worker->lock);
    (void)pthread_cond_signal(&worker->wake);
}

void sdb__node_worker_join(struct node_worker *worker)
{
    assert(worker->is_stopped);
    if (!worker->has_thread) return;
    (void)pthread_join(worker->thread, NULL);
    (void)pthread_cond_destroy(&worker->wake);
    (void)pthread_mutex_destroy(&worker->lock);
    worker->has_thread = false;
}

void sdb__node_worker_stop(struct node_worker *worker)
{
    sdb__node_worker_cancel(worker);
    sdb__node_worker_join(worker);
}
