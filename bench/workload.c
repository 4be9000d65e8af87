/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workload.c
 *
 * Idea: a workload is a row of a table; running it is always the same: bring the database to where
 * the workload begins, let the threads go, measure, bring the database to rest, verify.
 *
 * Invariants:
 *   I1  After a run that succeeded, stage->content is what the database holds (stage.h), and for
 *       workloads that change it this was verified by reading it whole.
 *   I2  The checksum of a read is compared with the generator's before anybody sees it.
 *   I3  Nothing of preparing, settling or verifying is in the measured time. CPU, bytes written and
 *       bytes on disk are taken after settling, so that what was deferred counts.
 *   I4  A compaction that directly follows a change starts at once. It takes over the settling and
 *       the verification, which would otherwise do its work before its clock starts.
 *
 * Source: LevelDB's db_bench for the names; where ours differ, README.md says how.
 * Not here: the loops (worker.c).
 */
#include "bench/workload.h"

#include "bench/driver/supervisor.h"
#include "bench/measure.h"
#include "bench/mix.h"
#include "bench/work/head_scan.h"
#include "bench/work/transaction.h"
#include "bench/worker.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const bench_workload bench_workloads[] = {
    {.name = "fillseq",
     .text = "fill an empty database in key order",
     .kind = BENCH_KIND_WRITE,
     .fresh = true,
     .ascending = true},
    {.name = "fillrandom",
     .text = "fill an empty database in random order",
     .kind = BENCH_KIND_WRITE,
     .fresh = true},
    {.name = "filluniquerandom",
     .text = "the same as fillrandom",
     .kind = BENCH_KIND_WRITE,
     .fresh = true},
    {.name = "fillbatch",
     .text = "fillseq in batches of 1000",
     .kind = BENCH_KIND_WRITE,
     .batch = 1000,
     .fresh = true,
     .ascending = true},
    {.name = "fillsync",
     .text = "write --syncs random entries to an empty database, with durable commits",
     .kind = BENCH_KIND_WRITE,
     .fresh = true,
     .sync = true},
    {.name = "fill100K",
     .text = "fill an empty database with --num / 1000 values of 100,000 bytes",
     .kind = BENCH_KIND_WRITE,
     .fresh = true,
     .large = true},
    {.name = "mergerandom",
     .text = "merge a new value into every entry in random order",
     .kind = BENCH_KIND_WRITE,
     .merges = true},
    {.name = "overwrite",
     .text = "overwrite every entry in random order",
     .kind = BENCH_KIND_WRITE},
    {.name = "overwritesustained",
     .text = "overwrite repeatedly in one thread for --seconds",
     .kind = BENCH_KIND_WRITE,
     .lasts = true},
    {.name = "overwritecheckpoint",
     .text = "overwrite with checkpoints running half the time; report both phases",
     .kind = BENCH_KIND_WRITE,
     .checkpoints = true},
    {.name = "readrandom", .text = "read --reads random entries", .kind = BENCH_KIND_GET},
    {.name = "multireadrandom",
     .text = "read --reads random entries, --batch_size in each call",
     .kind = BENCH_KIND_GET,
     .multi = true},
    {.name = "readmissing",
     .text = "look up --reads random missing keys",
     .kind = BENCH_KIND_GET,
     .missing = true},
    {.name = "readseq",
     .text = "read --reads entries in key order, in each thread",
     .kind = BENCH_KIND_SCAN},
    {.name = "readtocache",
     .text = "read all entries in key order, in one thread",
     .kind = BENCH_KIND_SCAN,
     .whole = true},
    {.name = "readheads",
     .text = "read 8 bytes of every value in key order, in each thread; repeats for --duration",
     .kind = BENCH_KIND_SCAN,
     .heads = true},
    {.name = "readreverse",
     .text = "read --reads entries in reverse key order, in each thread",
     .kind = BENCH_KIND_SCAN,
     .backward = true},
    {.name = "seekrandom",
     .text = "seek to --reads random entries, and read --nexts entries after each",
     .kind = BENCH_KIND_SEEK},
    {.name = "readwhilewriting",
     .text = "readrandom in --threads, while one more thread overwrites",
     .kind = BENCH_KIND_MIXED},
    {.name = "readwhilemerging",
     .text = "readrandom, while one more thread merges",
     .kind = BENCH_KIND_MIXED,
     .merges = true},
    {.name = "multireadwhilewriting",
     .text = "multireadrandom, while one more thread overwrites",
     .kind = BENCH_KIND_MIXED,
     .multi = true},
    {.name = "seekrandomwhilewriting",
     .text = "seekrandom, while one more thread overwrites",
     .kind = BENCH_KIND_MIXED,
     .seeks = true},
    {.name = "seekrandomwhilemerging",
     .text = "seekrandom, while one more thread merges",
     .kind = BENCH_KIND_MIXED,
     .seeks = true,
     .merges = true},
    {.name = "readwhilescanning",
     .text = "readrandom on the first 1/16 of the keys, while another thread scans all",
     .kind = BENCH_KIND_MIXED,
     .scans = true},
    {.name = "deleterandom",
     .text = "delete every entry, in random order",
     .kind = BENCH_KIND_WRITE,
     .remove = true},
    {.name = "deleteseq",
     .text = "delete every entry, in key order",
     .kind = BENCH_KIND_WRITE,
     .ascending = true,
     .remove = true},
    {.name = "updaterandom",
     .text = "read-modify-writes, uniform",
     .kind = BENCH_KIND_MIX,
     .mix = {.modify = 100, .chooser = BENCH_UNIFORM}},
    {.name = "readrandomwriterandom",
     .text = "--readwritepercent reads, and otherwise updates, uniform",
     .kind = BENCH_KIND_MIX,
     .by_flag = true},
    {.name = "mixed",
     .text = "50% reads, 50% updates, uniform",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 50, .update = 50, .chooser = BENCH_UNIFORM}},
    {.name = "ycsba",
     .text = "YCSB A: 50% reads, 50% updates, zipfian",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 50, .update = 50, .chooser = BENCH_ZIPFIAN}},
    {.name = "ycsbb",
     .text = "YCSB B: 95% reads, 5% updates, zipfian",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 95, .update = 5, .chooser = BENCH_ZIPFIAN}},
    {.name = "ycsbc",
     .text = "YCSB C: reads, zipfian",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 100, .chooser = BENCH_ZIPFIAN}},
    {.name = "ycsbd",
     .text = "YCSB D: 95% reads of recent entries, 5% inserts",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 95, .insert = 5, .chooser = BENCH_LATEST}},
    {.name = "ycsbe",
     .text = "YCSB E: 95% scans of 1 to 100 entries (zipfian start), 5% inserts",
     .kind = BENCH_KIND_MIX,
     .mix = {.scan = 95, .insert = 5, .chooser = BENCH_ZIPFIAN}},
    {.name = "ycsbf",
     .text = "YCSB F: 50% reads, 50% read-modify-writes, zipfian",
     .kind = BENCH_KIND_MIX,
     .mix = {.read = 50, .modify = 50, .chooser = BENCH_ZIPFIAN}},
    {.name = "mixgraph",
     .text = "gets, puts and seeks in the proportions of the --mix flags",
     .kind = BENCH_KIND_MIX,
     .graph = true},
    {.name = "randomtransaction",
     .text = "transactions that increment --transaction_sets random entries",
     .kind = BENCH_KIND_TRANSACTION},
    {.name = "compact", .text = "compact the whole database", .kind = BENCH_KIND_COMPACT},
    {.name = "compactall", .text = "the same as compact", .kind = BENCH_KIND_COMPACT},
    {.name = "waitforcompaction",
     .text = "finish the compactions that are due, and write a checkpoint",
     .kind = BENCH_KIND_SETTLE},
    {.name = "flush", .text = "the same as waitforcompaction", .kind = BENCH_KIND_SETTLE},
    {.name = "compact0", .text = "the same as waitforcompaction", .kind = BENCH_KIND_SETTLE},
    {.name = "compact1", .text = "the same as waitforcompaction", .kind = BENCH_KIND_SETTLE},
    {.name = "levelstats",
     .text = "print the size of each level of an LSM tree",
     .kind = BENCH_KIND_STATS,
     .levels = true},
    {.name = "memstats", .text = "the same as stats", .kind = BENCH_KIND_STATS},
    {.name = "stats", .text = "print the engine's sizes and counters", .kind = BENCH_KIND_STATS},
};

const size_t bench_workloads_count = sizeof bench_workloads / sizeof bench_workloads[0];

const bench_workload *bench_workload_find(const char *name, size_t length)
{
    for (size_t i = 0; i < bench_workloads_count; i++) {
        const char *known = bench_workloads[i].name;

        if (strlen(known) == length && memcmp(known, name, length) == 0) return &bench_workloads[i];
    }
    return NULL;
}

bool bench_workload_is_timed(const bench_workload *workload, const bench_config *config)
{
    return config->duration_s > 0 && !workload->ascending && !workload->lasts &&
           (workload->kind != BENCH_KIND_SCAN || workload->heads) &&
           workload->kind != BENCH_KIND_COMPACT;
}

bool bench_workload_writes(const bench_workload *workload)
{
    const bench_kind kind = workload->kind;

    return kind == BENCH_KIND_WRITE || kind == BENCH_KIND_COMPACT || kind == BENCH_KIND_MIX ||
           kind == BENCH_KIND_TRANSACTION || (kind == BENCH_KIND_MIXED && !workload->scans);
}

bool bench_workload_needs_fill(const bench_stage *stage, const bench_workload *workload)
{
    const bench_content *content = &stage->content;

    if (workload->fresh || workload->kind == BENCH_KIND_TRANSACTION) return false;
    if (stage->db == NULL) return true;
    if (stage->config->in_place || workload->kind == BENCH_KIND_COMPACT ||
        content->count[0] < content->total)
        return false;
    /* A comparison of engines replaces a full database, so that all start with the same data. */
    if (!bench_content_is_full(content)) return true;
    if (workload->kind == BENCH_KIND_WRITE) return false;
    return workload->kind == BENCH_KIND_MIX ? content->is_timed : content->marks[0].used > 0;
}

static bench_answer precondition(bench_stage *stage, const bench_workload *workload)
{
    const bench_config *config = stage->config;
    bench_kind kind = workload->kind;

    assert(!bench_workload_needs_fill(stage, workload));
    if (workload->fresh || stage->db == NULL)
        return bench_stage_fresh(stage,
                                 workload->sync ? BENCH_DURABILITY_FULL : config->durability);
    if (config->existing_keys && bench_content_size(&stage->content) == 0 &&
        (kind == BENCH_KIND_GET || kind == BENCH_KIND_SEEK || kind == BENCH_KIND_MIXED))
        return bench_fail("--use_existing_keys needs a database that is not empty");
    assert(!stage->is_unsettled || kind == BENCH_KIND_COMPACT);
    return config->direct && !stage->is_unsettled ? bench_stage_cold(stage) : BENCH_OK;
}

static uint64_t operations_of(const bench_stage *stage, const bench_workload *workload)
{
    const bench_config *config = stage->config;
    uint64_t total = config->generator.count, size = bench_content_size(&stage->content);
    uint64_t updates = config->updates ? config->updates : config->reads;

    if (workload->remove && config->deletes) return config->deletes;
    if (workload->kind == BENCH_KIND_WRITE)
        return config->writes ? config->writes : workload->sync ? config->syncs : total;
    if (workload->kind == BENCH_KIND_COMPACT) return 1;
    if (workload->kind == BENCH_KIND_SCAN)
        return workload->whole || workload->heads || config->reads > size ? size : config->reads;
    if (workload->kind == BENCH_KIND_TRANSACTION) return updates;
    if (workload->kind != BENCH_KIND_MIX || workload->graph) return config->reads;
    if (workload->mix.insert > 0 || !config->in_place)
        return config->reads > total ? total : config->reads;
    return workload->by_flag || workload->mix.modify == 100 ? updates : config->reads;
}

static void job_init(bench_job *job, bench_stage *stage, const bench_workload *workload)
{
    const bench_config *config = stage->config;

    memset(job, 0, sizeof *job);
    job->stage = stage;
    job->workload = workload;
    job->draws = config->generator;
    job->draws.seed =
        bench_generator_random(&(bench_generator){.seed = config->seed}, 0, stage->position++);
    job->batch = workload->batch ? workload->batch : config->batch;
    job->generation = stage->content.newest + 1;
    atomic_init(&job->reading, config->threads);
    atomic_init(&job->newest, job->generation);
    bench_stage_order(stage, workload->ascending, &job->order);
    job->operations = operations_of(stage, workload);
    if (bench_workload_is_timed(workload, config))
        job->duration_s = config->duration_s;
    else if (workload->kind == BENCH_KIND_WRITE && !workload->ascending && !workload->lasts)
        job->duration_s = config->write_limit_s;
    if (workload->scans)
        job->scan_digest = bench_stage_digest(stage, 0, bench_content_size(&stage->content));
    if (workload->kind != BENCH_KIND_MIX) return;
    job->mix = workload->mix;
    if (workload->by_flag) {
        job->mix.read = (unsigned)config->read_percent;
        job->mix.update = 100 - job->mix.read;
    }
    /* The data set determines which keys are hot, and the job which of them are drawn. */
    bench_dice_init(&job->dice, &job->mix, &config->generator, &job->order);
    if (workload->graph) bench_dice_use_graph(&job->dice, &config->graph);
    job->dice.generator = &job->draws;
}

/* Deals the operations out to the workers; a scan is everybody's whole. */
static void job_deal(bench_job *job, bench_worker *workers, unsigned readers, unsigned count)
{
    uint64_t total = job->stage->config->generator.count;
    bool is_endless = bench_workload_is_timed(job->workload, job->stage->config);
    uint64_t operations = is_endless && !job->mix.insert ? UINT64_C(1) << 53 : job->operations;
    /* Writers share out the keys, so that the last value of each key is known. */
    uint64_t span =
        job->workload->kind == BENCH_KIND_WRITE && operations > total ? total : operations;

    for (unsigned i = 0; i < count; i++) {
        bench_worker *worker = &workers[i];

        worker->job = job;
        worker->writer = job->workload->kind == BENCH_KIND_WRITE || i >= readers;
        if (span == 0) continue;
        worker->from = span * i / readers;
        worker->to = span * (i + 1) / readers;
        worker->quota = (uint64_t)((unsigned __int128)operations * worker->to / span -
                                   (unsigned __int128)operations * worker->from / span);
        if (job->workload->kind == BENCH_KIND_SCAN) {
            worker->from = 0;
            worker->to = job->operations;
        }
    }
}

/* Adds up what workers[from…to) did. */
static void collect(bench_result *result, const bench_job *job, const bench_worker *workers,
                    unsigned from, unsigned to, uint64_t start_ns)
{
    uint64_t end_ns = start_ns;

    memset(result, 0, sizeof *result);
    bench_histogram_init(&result->latency);
    for (unsigned op = 0; op < BENCH_OPS; op++) bench_histogram_init(&result->by_op[op]);
    snprintf(result->workload, sizeof result->workload, "%s", job->workload->name);
    result->threads = to - from;
    result->batch = job->workload->kind == BENCH_KIND_MIX ? 1 : job->batch;
    result->inflight = bench_worker_inflight(job);
    result->io = bench_stage_io(job->stage);
    for (unsigned i = from; i < to; i++) {
        result->operations += workers[i].done;
        result->absent += workers[i].absent;
        result->steps += workers[i].steps;
        result->aborts += workers[i].aborts;
        result->least_per_sec += workers[i].least_per_sec;
        result->cpu_ns += workers[i].cpu_ns;
        result->checksum += workers[i].digest;
        if (workers[i].end_ns > end_ns) end_ns = workers[i].end_ns;
        bench_histogram_merge(&result->latency, &workers[i].latency);
        for (unsigned op = 0; op < BENCH_OPS; op++) {
            bench_histogram_merge(&result->by_op[op], &workers[i].by_op[op]);
            bench_histogram_merge(&result->latency, &workers[i].by_op[op]);
        }
    }
    result->wall_ns = end_ns - start_ns;
    result->caller_cpu_ns = result->cpu_ns;
}

/*
 * Of a workload with checkpoints: results[0] has the commits between them already, results[1] gets
 * those beside one. The time of each side is that of its commits.
 */
static void collect_beside(bench_result results[BENCH_SIDES_MAX], const bench_worker *workers,
                           unsigned count)
{
    bench_result *between = &results[0];
    bench_result *during = &results[1];
    uint64_t cpu_ns = between->cpu_ns;

    *during = *between;
    bench_histogram_init(&during->latency);
    during->operations = 0;
    for (unsigned i = 0; i < count; i++) {
        during->operations += workers[i].done_beside;
        bench_histogram_merge(&during->latency, &workers[i].beside);
    }
    between->wall_ns = between->latency.sum / count;
    during->wall_ns = during->latency.sum / count;
    between->cpu_ns = between->operations == 0 ? 0
                                               : cpu_ns * between->operations /
                                                     (between->operations + during->operations);
    between->caller_cpu_ns = between->cpu_ns;
    during->caller_cpu_ns = cpu_ns - between->cpu_ns;
}

/* Records `written` changes that cycled through the positions from…to-1 of the job's order. */
static bench_answer mark_share(const bench_job *job, uint64_t from, uint64_t to, uint64_t written)
{
    for (uint64_t i = 0; i < to - from && i < written; i++) {
        uint64_t generation = job->generation + (written - 1 - i) / (to - from);

        if (bench_content_mark(&job->stage->content, 2 * bench_order_at(&job->order, from + i),
                               job->workload->remove ? 0 : generation) != BENCH_OK)
            return BENCH_FAILED;
    }
    return BENCH_OK;
}

/* What the content is after the changes of a job. */
static bench_answer content_change(const bench_job *job, const bench_worker *workers,
                                   unsigned threads)
{
    bench_stage *stage = job->stage;
    const bench_workload *workload = job->workload;
    uint64_t total = stage->config->generator.count;
    bool cycles = workload->kind == BENCH_KIND_MIXED || workload->lasts;
    bench_answer answer = BENCH_OK;

    if (workload->kind == BENCH_KIND_COMPACT) return BENCH_OK;
    stage->content.is_timed |= cycles || job->duration_s;
    if (cycles) return mark_share(job, 0, total, workers[workload->lasts ? 0 : threads].done);
    if (workload->kind != BENCH_KIND_MIX) stage->content.order = job->order;
    if (workload->kind == BENCH_KIND_WRITE && !job->duration_s && job->operations == total &&
        stage->content.count[1] == 0) {
        bench_content_reset(&stage->content, total, workload->remove ? 0 : job->generation);
        /* An emptied database is comparable again, unless it has the data set of another run. */
        if (workload->remove) stage->content.is_timed = stage->config->use_existing;
        return BENCH_OK;
    }
    for (const bench_worker *w = workers; w < workers + threads && answer == BENCH_OK; w++)
        answer = workload->kind == BENCH_KIND_MIX ? bench_mix_content(stage, w)
                 : workload->kind == BENCH_KIND_TRANSACTION
                     ? bench_transaction_content(stage, w)
                     : mark_share(job, w->from, w->to, w->done + w->done_beside);
    return answer;
}

/* The digest of the get or seek with this index. Counts its key in *absent if it does not exist. */
static uint64_t read_digest(const bench_job *job, uint64_t index, uint64_t *absent)
{
    const bench_stage *stage = job->stage;
    const bench_config *config = stage->config;
    uint64_t code = bench_job_draw(job, index), size = bench_content_size(&stage->content);
    uint64_t nexts = job->workload->kind == BENCH_KIND_SEEK ? config->nexts : 0, rank;
    bool exists = bench_content_generation(&stage->content, code) != 0;
    unsigned char key[BENCH_KEY_MAX];

    *absent += !exists;
    if (!exists && job->workload->kind == BENCH_KIND_GET) {
        bench_generator_code_key(&config->generator, code, key);
        return bench_digest(key, config->generator.key_size, NULL, 0);
    }
    rank = bench_content_rank(&stage->content, code);
    if (rank == size) return 0;
    if (config->reverse)
        return bench_stage_digest(stage, rank > nexts ? rank - nexts : 0, rank + 1);
    return bench_stage_digest(stage, rank, nexts < size - rank ? rank + nexts + 1 : size);
}

static bench_answer reads_check(const bench_job *job, const bench_worker *workers,
                                bench_result *result)
{
    const bench_stage *stage = job->stage;
    uint64_t want = 0, absent = 0;

    if (job->workload->kind == BENCH_KIND_SCAN) {
        uint64_t first =
            job->workload->backward ? bench_content_size(&stage->content) - job->operations : 0;

        want = result->threads * bench_stage_digest(stage, first, first + job->operations);
    } else {
        for (const bench_worker *w = workers; w < workers + result->threads; w++) {
            for (uint64_t i = 0; i < w->done; i++) {
                if (bench_stage_poll(stage, i) != BENCH_OK) return BENCH_FAILED;
                want += read_digest(job, w->from + i, &absent);
            }
        }
    }
    if (job->workload->kind == BENCH_KIND_GET && result->absent != absent)
        return bench_fail("%" PRIu64 " keys were not found, expected %" PRIu64, result->absent,
                          absent);
    result->absent = absent;
    if (result->checksum == want) return BENCH_OK;
    return bench_fail("the data read has checksum %016" PRIx64 ", expected %016" PRIx64,
                      result->checksum, want);
}

/* Fills in what is known only when the database is at rest, and verifies. */
static bench_answer finish(bench_job *job, const bench_worker *workers, bench_result *results,
                           unsigned sides, const bench_point *start, bench_point end)
{
    bench_stage *stage = job->stage;
    bench_result *last = &results[sides - 1];
    bool scans = job->workload->scans;
    bool checkpoints = job->workload->checkpoints;
    bool changes = bench_workload_writes(job->workload);
    uint64_t disk_bytes;
    uint64_t digest;

    stage->is_unsettled =
        changes && stage->compacts_next && job->workload->kind != BENCH_KIND_COMPACT;
    if (changes && content_change(job, workers, results[0].threads) != BENCH_OK)
        return BENCH_FAILED;
    if (changes && !stage->is_unsettled) {
        if (bench_stage_settle(stage, &disk_bytes) != BENCH_OK) return BENCH_FAILED;
        end = bench_measure_point();
        last->pending_ns = stage->settle_ns;
    } else {
        if (bench_stage_count_end(stage) != BENCH_OK) return BENCH_FAILED;
        disk_bytes = bench_measure_disk(stage->directory);
    }
    last->written_bytes = end.written_bytes - start->written_bytes;
    last->read_bytes = end.read_bytes - start->read_bytes;
    for (unsigned i = 0; i < sides; i++) results[i].disk_bytes = disk_bytes;
    last->cpu_ns = end.cpu_ns - start->cpu_ns;
    if (sides > 1) {
        /* The engine's own threads work for the side that changes. */
        last->cpu_ns -= results[0].cpu_ns < last->cpu_ns ? results[0].cpu_ns : last->cpu_ns;
        snprintf(results[0].workload, sizeof results[0].workload, "%s.%s", job->workload->name,
                 checkpoints ? "between" : "read");
        snprintf(last->workload, sizeof last->workload, "%s.%s", job->workload->name,
                 checkpoints ? "during"
                 : scans     ? "scan"
                             : "write");
    }
    last->has_checksum = sides == 1 && !job->duration_s && !stage->is_unsettled &&
                         (!stage->content.is_timed || bench_content_size(&stage->content) == 0);
    if (scans || job->workload->heads) return BENCH_OK; /* every get and every pass was verified */
    if (stage->is_unsettled) return BENCH_OK;
    if (!changes) return reads_check(job, workers, last);
    if (bench_stage_verify(stage, &digest) != BENCH_OK) return BENCH_FAILED;
    last->checksum = digest;
    return BENCH_OK;
}

/* Runs the job with what has to run beside it. */
static bench_answer run_beside(bench_job *job, bench_worker *workers, unsigned count,
                               bench_point *out_start, bench_point *out_end)
{
    bench_stage *stage = job->stage;
    bool checkpoints = job->workload->checkpoints;
    const bench_host *host = stage->config->host;
    bench_pagecache keeper = {.running = false};
    bench_answer answer;

    if (bench_stage_count_begin(stage) != BENCH_OK) return BENCH_FAILED;
    if (stage->config->direct && host) {
        if (!host->cache_hold(&keeper, stage->directory, stage->config->cache_bytes))
            return bench_fail("cannot start the thread that limits the page cache");
        stage->keeper = &keeper;
    }
    answer = checkpoints ? bench_checkpointer_start(&job->checkpointer, stage) : BENCH_OK;
    if (answer == BENCH_OK) {
        answer = bench_supervise(job, workers, count, out_start);
        if (checkpoints && bench_checkpointer_stop(&job->checkpointer) != BENCH_OK)
            answer = BENCH_FAILED;
        *out_end = bench_measure_point();
    }
    stage->keeper = NULL;
    if (host) host->cache_release(&keeper);
    return answer;
}

bench_answer bench_workload_run(bench_stage *stage, const bench_workload *workload,
                                bench_result results[BENCH_SIDES_MAX], unsigned *out_sides)
{
    bool is_alone = workload->lasts || workload->whole || workload->kind == BENCH_KIND_COMPACT;
    unsigned threads = is_alone ? 1 : stage->config->threads;
    bool mixed = workload->kind == BENCH_KIND_MIXED;
    unsigned sides = mixed || workload->checkpoints ? 2 : 1;
    unsigned count = threads + (mixed ? 1 : 0);
    bench_worker *workers = NULL;
    bench_answer answer;
    bench_point start = {0};
    bench_point end = {0};
    bench_job job;

    if (precondition(stage, workload) != BENCH_OK) return BENCH_FAILED;
    workers = calloc(count, sizeof *workers);
    if (workers == NULL) return bench_fail("out of memory");
    job_init(&job, stage, workload);
    job_deal(&job, workers, threads, count);
    answer = workload->heads ? bench_head_scan_expected(stage, &job.scan_digest) : BENCH_OK;
    if (answer == BENCH_OK) answer = run_beside(&job, workers, count, &start, &end);
    if (answer == BENCH_OK) {
        collect(&results[0], &job, workers, 0, threads, start.wall_ns);
        if (mixed) collect(&results[1], &job, workers, threads, count, start.wall_ns);
        if (workload->checkpoints) collect_beside(results, workers, count);
        results[0].timeline = job.timeline;
        answer = finish(&job, workers, results, sides, &start, end);
        *out_sides = sides;
    }
    free(workers);
    return answer;
}
