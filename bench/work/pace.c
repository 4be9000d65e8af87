/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pace.c: rate limiting by virtual scheduling. Each operation moves a shared due time forward by
 * its cost, and its thread sleeps until then. After a stall, at most 100 ms are made up.
 */
#include "bench/work/pace.h"

#include <math.h>

enum { MS_NS = 1000000, BURST_NS = 100 * MS_NS, SLEEP_MAX_MS = 20 };

double bench_sine_rate(const bench_sine *sine, uint64_t elapsed_ms, double random)
{
    const double rate = sine->a * sin(sine->b * (double)elapsed_ms / 1000 + sine->c) + sine->d;

    return fmax(1, rate * (1 + sine->noise * random / 2));
}

uint64_t bench_pace_book(atomic_ullong *due_ns, uint64_t now_ns, uint64_t cost_ns)
{
    unsigned long long before = atomic_load(due_ns), after;

    do {
        after = (before + BURST_NS < now_ns ? now_ns - BURST_NS : before) + cost_ns;
    } while (!atomic_compare_exchange_weak(due_ns, &before, after));
    return after;
}

static bench_answer wait_for(bench_worker *worker, atomic_ullong *schedule, double seconds)
{
    bench_job *job = worker->job;
    const bool is_background = worker->writer && job->workload->kind == BENCH_KIND_MIXED;
    uint64_t now_ns = bench_now_ns() - job->start_ns;
    const uint64_t due_ns = bench_pace_book(schedule, now_ns, (uint64_t)fmin(seconds * 1e9, 1e16));

    for (; now_ns < due_ns; now_ns = bench_now_ns() - job->start_ns) {
        const uint64_t left_ms = (due_ns - now_ns) / MS_NS + 1;

        if (atomic_load(&job->stop) || (is_background && atomic_load(&job->reading) == 0)) break;
        if (bench_stage_poll(job->stage, 0) != BENCH_OK) return BENCH_FAILED;
        bench_sleep_ms(left_ms < SLEEP_MAX_MS ? (unsigned)left_ms : SLEEP_MAX_MS);
    }
    return BENCH_OK;
}

static double current_rate(const bench_job *job, uint64_t interval_ms, bool has_noise)
{
    const uint64_t step = (bench_now_ns() - job->start_ns) / MS_NS / interval_ms;
    const double random = (double)bench_generator_random(&job->draws, 0, step) * 0x1p-63 - 1;

    return bench_sine_rate(&job->stage->config->sine, step * interval_ms, has_noise ? random : 0);
}

bench_answer bench_pace_wait(bench_worker *worker, uint64_t reads, uint64_t writes)
{
    bench_job *job = worker->job;
    const bench_config *config = job->stage->config;
    const bench_generator *data = &config->generator;
    const size_t size = data->key_size + (job->workload->remove ? 0 : data->value_size);
    double write_rate = (double)config->write_rate;

    if (job->workload->graph && config->sine.paces_mix)
        return wait_for(worker, &job->read_due_ns,
                        1 / current_rate(job, config->sine.mix_interval_ms, true));
    if (reads && config->read_rate &&
        wait_for(worker, &job->read_due_ns, (double)reads / (double)config->read_rate) != BENCH_OK)
        return BENCH_FAILED;
    if (writes && config->sine.paces_writes)
        write_rate = current_rate(job, config->sine.write_interval_ms, false);
    if (!writes || write_rate == 0) return BENCH_OK;
    return wait_for(worker, &job->write_due_ns, (double)writes * (double)size / write_rate);
}
