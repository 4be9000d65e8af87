/* SPDX-License-Identifier: Apache-2.0 */
/*
 * worker.c
 *
 * Idea: the measured loops, one for each kind of workload, the same for every engine.
 *
 * The clock. A loop of single operations reads it once an operation: the end of one is the
 * beginning of the next, so a latency includes making the key and the value and checking the answer
 * (about 30 ns), as db_bench's do. A batch is one operation of the clock. Scans are too quick for
 * that: there every 32nd step is timed alone, between two readings.
 *
 * Invariants:
 *   I1  Every worker passes the start lock exactly once, whatever failed before.
 *   I2  Which keys are read or written depends on the seed and the operation's index only, not on
 *       the number of threads: shares are ranges of indexes.
 *
 * Costs: a reading of the clock 25 ns, the histogram 3 ns; see generator.c for the rest.
 * Source: LevelDB's db_bench for the workloads and the chained clock.
 * Not here: what is right (stage.c), what is printed (report.c).
 */
#include "bench/worker.h"

#include "bench/inflight.h"
#include "bench/measure.h"
#include "bench/mix.h"
#include "bench/work/head_scan.h"
#include "bench/work/live_read.h"
#include "bench/work/multi_read.h"
#include "bench/work/pace.h"
#include "bench/work/transaction.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SCAN_SAMPLE = 32 };

static void lap(bench_histogram *histogram, uint64_t *since)
{
    uint64_t now = bench_now_ns();

    bench_histogram_add(histogram, now - *since);
    *since = now;
}

void bench_worker_lap(bench_worker *worker, uint64_t *since)
{
    lap(&worker->latency, since);
}

uint64_t bench_job_draw(const bench_job *job, uint64_t index)
{
    const bench_content *content = &job->stage->content;
    bool existing = job->stage->config->existing_keys;
    bench_generator draws = {.seed = job->draws.seed,
                             .count = existing ? bench_content_size(content) : content->total};
    uint64_t at = bench_generator_draw(&draws, index);

    if (job->workload->scans) at %= draws.count / 16 + 1;
    return (existing ? bench_content_code_at(content, at) : 2 * at) | job->workload->missing;
}

unsigned bench_worker_inflight(const bench_job *job)
{
    const bench_stage *stage = job->stage;

    if (job->workload->kind != BENCH_KIND_GET || stage->engine->queue == NULL) return 1;
    return stage->config->inflight;
}

static bench_answer loop_write(bench_worker *worker)
{
    bench_job *job = worker->job;
    bench_change change = {
        .order = &job->order,
        .generation = job->generation,
        .batch = job->batch,
        .remove = job->workload->remove,
        .merges = job->workload->merges,
        .appends = job->workload->fresh && job->workload->ascending &&
                   job->stage->config->threads == 1 && worker->quota == worker->to,
    };
    bool checkpoints = job->workload->checkpoints;
    uint64_t since = bench_now_ns();

    for (uint64_t at = worker->from, done = 0; bench_worker_continues(worker, done);) {
        uint64_t count = worker->to - at < change.batch ? worker->to - at : change.batch;
        unsigned epoch = checkpoints ? atomic_load(&job->checkpointer.epoch) : 0;
        bench_answer answer = bench_stage_poll(job->stage, worker->latency.count);

        if (answer != BENCH_OK) return answer;
        if (count > worker->quota - done) count = worker->quota - done;
        answer = bench_stage_change(job->stage, worker->session, &change, at, count, worker->key,
                                    worker->value);
        if (answer != BENCH_OK) return answer;
        at += count;
        done += count;
        if (at == worker->to) {
            at = worker->from;
            change.generation++;
        }
        if (checkpoints && bench_checkpointer_ran(&job->checkpointer, epoch)) {
            lap(&worker->beside, &since);
            worker->done_beside += count;
        } else {
            bench_worker_lap(worker, &since);
            worker->done += count;
        }
        if (bench_pace(worker, 0, count, &since) != BENCH_OK) return BENCH_FAILED;
    }
    return BENCH_OK;
}

/* The whole seconds that a writer has been at work. */
struct seconds {
    uint64_t begin_ns, count;
    uint64_t done; /* operations when the last of them ended */
};

static void count_seconds(bench_worker *worker, struct seconds *s, uint64_t now_ns)
{
    for (; now_ns - s->begin_ns >= (s->count + 1) * UINT64_C(1000000000); s->count++) {
        if (s->count == 0 || worker->done - s->done < worker->least_per_sec)
            worker->least_per_sec = worker->done - s->done;
        s->done = worker->done;
    }
}

/* Pass after pass over all entries: until the readers beside it are done, or the time is over. */
static bench_answer loop_write_while(bench_worker *worker)
{
    bench_job *job = worker->job;
    uint64_t total = job->stage->config->generator.count;
    bench_change change = {
        .order = &job->order,
        .generation = job->generation,
        .batch = job->stage->config->batch,
        .merges = job->workload->merges,
    };
    uint64_t since = bench_now_ns();
    struct seconds seconds = {.begin_ns = since};

    do {
        uint64_t at = worker->done % total;
        uint64_t count = total - at < change.batch ? total - at : change.batch;
        bench_answer answer = bench_stage_poll(job->stage, worker->latency.count);

        if (answer != BENCH_OK) return answer;
        change.generation = job->generation + worker->done / total;
        atomic_store(&job->newest, change.generation);
        answer = bench_stage_change(job->stage, worker->session, &change, at, count, worker->key,
                                    worker->value);
        if (answer != BENCH_OK) return answer;
        bench_worker_lap(worker, &since);
        count_seconds(worker, &seconds, since);
        worker->done += count;
        atomic_store_explicit(&worker->published, worker->done, memory_order_relaxed);
        if (bench_pace(worker, 0, count, &since) != BENCH_OK) return BENCH_FAILED;
    } while (job->workload->lasts
                 ? worker->done < job->stage->content.count[0] ||
                       seconds.count < job->stage->config->seconds
                 : !atomic_load(&job->stop) && atomic_load(&job->reading) > 0);
    return BENCH_OK;
}

bench_answer bench_worker_check(bench_worker *worker, uint64_t code, bench_answer answer,
                                bench_bytes value)
{
    const bench_stage *stage = worker->job->stage;

    if (worker->job->workload->kind == BENCH_KIND_MIXED)
        return bench_live_check(worker, code, answer, value);
    if (answer != BENCH_OK && answer != BENCH_END) return answer;
    worker->absent += answer == BENCH_END;
    worker->digest += bench_digest(worker->key, stage->config->generator.key_size, value.data,
                                   answer == BENCH_END ? 0 : value.size);
    return BENCH_OK;
}

static bench_answer loop_get(bench_worker *worker)
{
    const bench_stage *stage = worker->job->stage;
    const bench_engine *engine = stage->engine;
    const bench_generator *generator = &stage->config->generator;
    bool multi = worker->job->workload->multi;
    uint64_t batch = stage->config->batch;
    uint64_t in_batch = 0;
    uint64_t since = bench_now_ns();
    bench_answer answer = BENCH_OK;

    if (multi && engine->get_many) return bench_worker_read_many(worker);
    for (uint64_t i = worker->from;
         answer == BENCH_OK && bench_worker_continues(worker, worker->done); i++) {
        uint64_t code = bench_job_draw(worker->job, i);
        bench_bytes value = {.size = 0};

        answer = bench_stage_poll(stage, worker->done);
        if (answer != BENCH_OK) break;
        if (batch > 1 && in_batch == 0) {
            answer = engine->read_begin(worker->session);
            if (answer != BENCH_OK) return answer;
        }
        bench_generator_code_key(generator, code, worker->key);
        answer =
            engine->get(worker->session, (bench_bytes){worker->key, generator->key_size}, &value);
        answer = bench_worker_check(worker, code, answer, value);
        if (batch > 1 && ++in_batch == batch) {
            engine->read_end(worker->session);
            in_batch = 0;
        }
        worker->done++;
        if (multi && in_batch > 0) continue;
        bench_worker_lap(worker, &since);
        if (answer == BENCH_OK) answer = bench_pace(worker, multi ? batch : 1, 0, &since);
    }
    if (in_batch > 0) engine->read_end(worker->session);
    if (answer != BENCH_OK || !multi || in_batch == 0) return answer;
    bench_worker_lap(worker, &since);
    return bench_pace(worker, in_batch, 0, &since);
}

static bench_answer loop_scan(bench_worker *worker)
{
    const bench_engine *engine = worker->job->stage->engine;
    bool backward = worker->job->workload->backward;
    bench_move move = backward ? BENCH_LAST : BENCH_FIRST;
    bench_bytes none = {.size = 0};
    bench_answer answer = engine->cursor_open(worker->session);

    if (answer != BENCH_OK) return answer;
    for (uint64_t i = worker->from; i < worker->to; i++) {
        bool timed = i % SCAN_SAMPLE == 0;
        uint64_t since = timed ? bench_now_ns() : 0;
        bench_entry entry;

        if (timed) atomic_store_explicit(&worker->published, i, memory_order_relaxed);
        answer = bench_stage_poll(worker->job->stage, i);
        if (answer != BENCH_OK) break;
        answer = engine->cursor_move(worker->session, move, none, &entry);
        if (timed) bench_histogram_add(&worker->latency, bench_now_ns() - since);
        if (answer != BENCH_OK) break;
        worker->digest +=
            bench_digest(entry.key.data, entry.key.size, entry.value.data, entry.value.size);
        worker->done++;
        move = backward ? BENCH_PREV : BENCH_NEXT;
        if (!worker->writer) answer = bench_pace(worker, 1, 0, &since);
        if (answer != BENCH_OK) break;
    }
    engine->cursor_close(worker->session);
    return answer == BENCH_END ? BENCH_OK : answer;
}

/* The scanner beside the readers: pass after pass over all entries until they are done. */
static bench_answer loop_scan_while(bench_worker *worker)
{
    worker->from = 0;
    worker->to = bench_content_size(&worker->job->stage->content);
    do {
        uint64_t before = worker->digest;
        bench_answer answer = loop_scan(worker);

        if (answer != BENCH_OK) return answer;
        if (worker->digest - before != worker->job->scan_digest)
            return bench_fail("a full scan did not return the data that was written");
    } while (atomic_load_explicit(&worker->job->reading, memory_order_relaxed) > 0);
    return BENCH_OK;
}

/* One seek and its nexts; all are added to the digest. */
static bench_answer seek_once(bench_worker *worker, uint64_t index)
{
    const bench_stage *stage = worker->job->stage;
    const bench_generator *generator = &stage->config->generator;
    bench_move move = BENCH_SEEK;
    bench_bytes key = {worker->key, generator->key_size};
    bench_entry entry;
    uint64_t code = bench_job_draw(worker->job, index);

    if (worker->job->workload->kind == BENCH_KIND_MIXED)
        return bench_live_scan(worker, code, stage->config->nexts, stage->config->reverse);
    bench_generator_code_key(generator, code, worker->key);
    for (uint64_t i = 0; i <= stage->config->nexts; i++) {
        bench_answer answer = stage->engine->cursor_move(worker->session, move, key, &entry);

        if (answer == BENCH_END) return BENCH_OK; /* the digest tells if it was too early */
        if (answer != BENCH_OK) return answer;
        worker->digest +=
            bench_digest(entry.key.data, entry.key.size, entry.value.data, entry.value.size);
        worker->steps += i < stage->config->nexts;
        move = stage->config->reverse ? BENCH_PREV : BENCH_NEXT;
    }
    return BENCH_OK;
}

static bench_answer loop_seek(bench_worker *worker)
{
    const bench_stage *stage = worker->job->stage;
    uint64_t batch = stage->config->batch;
    uint64_t since = bench_now_ns();

    for (uint64_t at = worker->from; bench_worker_continues(worker, worker->done);) {
        uint64_t end = worker->to - at < batch ? worker->to : at + batch;
        bench_answer answer = bench_stage_poll(stage, worker->latency.count);

        if (answer == BENCH_OK) answer = stage->engine->cursor_open(worker->session);
        if (answer != BENCH_OK) return answer;
        for (; at < end && answer == BENCH_OK; at++) {
            answer = seek_once(worker, at);
            if (at + 1 == end || atomic_load(&worker->job->stop)) break;
            bench_worker_lap(worker, &since);
            worker->done++;
            if (answer == BENCH_OK) answer = bench_pace(worker, 1, 0, &since);
        }
        stage->engine->cursor_close(worker->session);
        if (answer != BENCH_OK) return answer;
        /* The last one of a cursor pays for opening and closing it. */
        bench_worker_lap(worker, &since);
        worker->done++;
        at++;
        if (bench_pace(worker, 1, 0, &since) != BENCH_OK) return BENCH_FAILED;
    }
    return BENCH_OK;
}

static bench_answer compact(bench_worker *worker)
{
    const bench_stage *stage = worker->job->stage;
    uint64_t since = bench_now_ns();
    bench_answer answer = stage->engine->compact(stage->db);

    bench_worker_lap(worker, &since);
    worker->done++;
    return answer;
}

static bench_answer loop(bench_worker *worker)
{
    switch (worker->job->workload->kind) {
    case BENCH_KIND_WRITE:
        return worker->job->workload->lasts ? loop_write_while(worker) : loop_write(worker);
    case BENCH_KIND_GET:
        return bench_worker_inflight(worker->job) > 1 ? bench_worker_queue(worker)
                                                      : loop_get(worker);
    case BENCH_KIND_SCAN:
        return worker->job->workload->heads ? bench_worker_scan_heads(worker) : loop_scan(worker);
    case BENCH_KIND_SEEK: return loop_seek(worker);
    case BENCH_KIND_COMPACT: return compact(worker);
    case BENCH_KIND_TRANSACTION: return bench_worker_transact(worker);
    case BENCH_KIND_SETTLE:
    case BENCH_KIND_STATS: break;
    case BENCH_KIND_MIX: return bench_worker_mix(worker);
    case BENCH_KIND_MIXED:
        if (!worker->writer) return (worker->job->workload->seeks ? loop_seek : loop_get)(worker);
        return worker->job->workload->scans ? loop_scan_while(worker) : loop_write_while(worker);
    }
    return bench_fail("unknown workload kind");
}

static bench_answer prepare(bench_worker *worker)
{
    bench_stage *stage = worker->job->stage;

    worker->key = malloc(BENCH_KEY_MAX);
    worker->value = malloc(stage->config->generator.value_size);
    if (worker->key == NULL || worker->value == NULL) return bench_fail("out of memory");
    return stage->engine->session_open(stage->db, &worker->session);
}

void *bench_worker_main(void *argument)
{
    bench_worker *worker = argument;
    bench_job *job = worker->job;
    uint64_t cpu;

    bench_histogram_init(&worker->latency);
    bench_histogram_init(&worker->beside);
    for (unsigned op = 0; op < BENCH_OPS; op++) bench_histogram_init(&worker->by_op[op]);
    worker->answer = prepare(worker);
    atomic_fetch_add(&job->running, 1);
    pthread_rwlock_rdlock(&job->start);
    pthread_rwlock_unlock(&job->start);
    cpu = bench_clock(CLOCK_THREAD_CPUTIME_ID);
    if (worker->answer == BENCH_OK) worker->answer = loop(worker);
    worker->end_ns = bench_now_ns();
    worker->cpu_ns = bench_clock(CLOCK_THREAD_CPUTIME_ID) - cpu;
    if (!worker->writer) atomic_fetch_sub(&job->reading, 1);
    if (worker->answer != BENCH_OK) {
        snprintf(worker->error, sizeof worker->error, "%s", bench_errmsg());
        atomic_store(&job->stop, true);
    }
    job->stage->engine->session_close(worker->session);
    free(worker->key);
    free(worker->value);
    atomic_fetch_sub(&job->running, 1);
    return NULL;
}
