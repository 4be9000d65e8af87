/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervisor.c: the thread that watches a workload. It reads the workers' counters at each tick, so
 * the measured loops never print or take a lock. A full timeline drops every other sample, which
 * bounds its size for a run of any length.
 */
#include "bench/driver/supervisor.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

enum { TICK_MS = 20, BAR_TICKS = 10, BAR_WIDTH = 20 };

static const uint64_t second_ns = 1000000000;

static void timeline_add(bench_timeline *timeline, struct bench_sample sample, uint64_t *stride)
{
    timeline->at[timeline->count++] = sample;
    if (timeline->count < BENCH_SAMPLES_MAX) return;
    timeline->count /= 2;
    for (size_t i = 0; i < timeline->count; i++) timeline->at[i] = timeline->at[2 * i + 1];
    *stride *= 2;
}

/* The last interval is joined to the one before it, because it may be too short to give a rate. */
static void timeline_end(bench_timeline *timeline, struct bench_sample end)
{
    while (timeline->count > 0 && timeline->at[timeline->count - 1].elapsed_ns >= end.elapsed_ns)
        timeline->count--;
    if (timeline->count > 0) timeline->count--;
    assert(timeline->count < BENCH_SAMPLES_MAX);
    timeline->at[timeline->count++] = end;
}

static void draw_bar(const bench_job *job, unsigned threads, struct bench_sample now)
{
    const uint64_t limit_s = job->workload->lasts ? job->stage->config->seconds : job->duration_s;
    const uint64_t total = job->operations * (job->workload->kind == BENCH_KIND_SCAN ? threads : 1);
    const double seconds = (double)now.elapsed_ns / 1e9, done = (double)now.operations;
    const double share = fmin(1, limit_s ? seconds / (double)limit_s : done / (double)total);

    (void)fprintf(stderr, "\r%-12s [%-*.*s] %3.0f%% %.0f ops/sec %.0f s\033[K", job->workload->name,
                  BAR_WIDTH, (int)(share * BAR_WIDTH), "####################", share * 100,
                  done / seconds, seconds);
}

static void print_interval(const bench_job *job, struct bench_sample last, struct bench_sample now)
{
    (void)fprintf(stderr, "... %s: finished %" PRIu64 " ops in %.1f seconds, now %.0f ops/sec\n",
                  job->workload->name, now.operations, (double)now.elapsed_ns / 1e9,
                  (double)(now.operations - last.operations) * 1e9 /
                      (double)(now.elapsed_ns - last.elapsed_ns));
}

static void watch(bench_job *job, bench_worker *workers, unsigned threads, uint64_t start_ns)
{
    const bench_config *config = job->stage->config;
    struct bench_sample printed = {0};
    uint64_t stride = 1;
    bool has_bar = false;

    for (uint64_t tick = 1; atomic_load(&job->running) > 0; tick++) {
        struct bench_sample now = {0};
        uint64_t seconds;

        bench_sleep_ms(TICK_MS);
        now.elapsed_ns = bench_now_ns() - start_ns;
        seconds = now.elapsed_ns / second_ns;
        for (unsigned i = 0; i < threads; i++) now.operations += atomic_load(&workers[i].published);
        if (job->duration_s && seconds >= job->duration_s) atomic_store(&job->stop, true);
        if (tick % stride == 0) timeline_add(&job->timeline, now, &stride);
        if (config->progress_s && seconds >= printed.elapsed_ns / second_ns + config->progress_s) {
            print_interval(job, printed, now);
            printed = now;
        }
        if (config->progress_bar && tick % BAR_TICKS == 0) {
            draw_bar(job, threads, now);
            has_bar = true;
        }
    }
    if (has_bar) (void)fputs("\r\033[K", stderr);
}

bench_answer bench_supervise(bench_job *job, bench_worker *workers, unsigned count,
                             bench_point *out_start)
{
    const unsigned measured = count - (job->workload->kind == BENCH_KIND_MIXED);
    struct bench_sample end = {0};
    unsigned started = 0;

    if (pthread_rwlock_init(&job->start, NULL) != 0) return bench_fail("cannot create a lock");
    pthread_rwlock_wrlock(&job->start);
    for (bench_worker *worker = workers; started < count; worker++, started++)
        if (pthread_create(&worker->thread, NULL, bench_worker_main, worker) != 0) break;
    atomic_store(&job->stop, started < count);
    while (atomic_load(&job->running) < started) bench_sleep_ms(1);
    *out_start = bench_measure_point();
    job->start_ns = out_start->wall_ns;
    pthread_rwlock_unlock(&job->start);
    watch(job, workers, measured, out_start->wall_ns);
    for (unsigned i = 0; i < started; i++) pthread_join(workers[i].thread, NULL);
    pthread_rwlock_destroy(&job->start);
    if (started < count) return bench_fail("cannot start thread %u of %u", started + 1, count);
    for (unsigned i = 0; i < count; i++)
        if (workers[i].answer != BENCH_OK) return bench_fail("%s", workers[i].error);
    for (unsigned i = 0; i < measured; i++) {
        const uint64_t elapsed_ns = workers[i].end_ns - out_start->wall_ns;

        end.operations += workers[i].done + workers[i].done_beside;
        if (elapsed_ns > end.elapsed_ns) end.elapsed_ns = elapsed_ns;
    }
    timeline_end(&job->timeline, end);
    return BENCH_OK;
}
