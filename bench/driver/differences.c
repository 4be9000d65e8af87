/* SPDX-License-Identifier: Apache-2.0 */
/* differences.c: what a user must know before comparing a result with db_bench's. */
#include "bench/driver/differences.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

void bench_note(FILE *notes, const char *format, ...)
{
    va_list arguments;

    (void)fflush(stdout);
    (void)fputs("note: ", stderr);
    for (int copy = 0; copy < 2; copy++) {
        FILE *out = copy ? notes : stderr;

        va_start(arguments, format);
        (void)vfprintf(out, format, arguments);
        va_end(arguments);
        (void)fputc('\n', out);
    }
}

static bool runs(const bench_flags *flags, const char *patterns)
{
    for (size_t i = 0; i < flags->workload_count; i++)
        if (bench_name_matches(patterns, flags->workloads[i]->name)) return true;
    return false;
}

static void note_engine(FILE *notes, const bench_flags *flags, const bench_engine *engine)
{
    const struct {
        const char *name, *hint;
        bool is_set;
    } tunables[] = {
        {"write_buffer_size", "it applies to --engine=sdb-lsm", flags->config.write_buffer_bytes},
        {"bloom_bits", "sdb-lsm sizes its own filters, and a B+tree has none",
         flags->config.bloom_bits != NULL},
        {"disable_wal", "it applies to sdb and RocksDB", flags->config.disable_wal},
        {"mmap_read", "it applies to sdb and RocksDB", flags->config.mmap_read},
        {"cache_policy", "it applies to sdb", flags->config.cache_policy[0] != '\0'},
        {"rocksdb_options", "it applies to RocksDB", flags->config.rocksdb_options != NULL}};

    for (size_t i = 0; i < sizeof tunables / sizeof *tunables; i++)
        if (tunables[i].is_set && !bench_name_matches(engine->tunables, tunables[i].name))
            bench_note(notes, "--%s has no effect on engine %s: %s", tunables[i].name, engine->name,
                       tunables[i].hint);
    if (flags->statistics && !engine->counters)
        bench_note(notes, "--statistics has no effect on engine %s", engine->name);
}

static void note_workloads(FILE *notes, const bench_flags *flags)
{
    const bench_config *config = &flags->config;

    if (config->disable_wal && config->durability != BENCH_DURABILITY_NONE)
        bench_note(notes, "--disable_wal has no effect: durable commits need the log");
    else if (config->disable_wal && runs(flags, "fillsync"))
        bench_note(notes, "--disable_wal has no effect on fillsync: durable commits need the log");
    if (config->mmap_read && config->direct)
        bench_note(notes, "--mmap_read has no effect with --use_direct_reads");
    else if (config->mmap_read && config->codec != BENCH_CODEC_NONE)
        bench_note(notes, "--mmap_read has no effect on compressed pages");
    if (runs(flags, "seekrandom*") && !bench_flags_given(flags, "*nexts"))
        bench_note(notes, "--seek_nexts defaults to %" PRIu64 "; in db_bench it defaults to 0",
                   config->nexts);
    if (runs(flags, "fillrandom") && runs(flags, "*read* seek* mix*"))
        bench_note(notes, "fillrandom takes each key once per pass; db_bench omits some keys");
    if (runs(flags, "mixgraph") && config->graph.put_ratio > 0)
        bench_note(notes, "mixgraph puts values of --value_size bytes; db_bench varies the size");
    if (runs(flags, "compact[01]"))
        bench_note(notes, "compact0 and compact1 run only the compactions that are due");
    if (runs(flags, "readwhilescanning"))
        bench_note(notes, "readwhilescanning gets 1/16 of the keys; db_bench gets all of them");
    if (config->transactions)
        bench_note(notes, "randomtransaction is always optimistic, and its sets share --num keys; "
                          "in db_bench each set has that many");
    if (config->existing_keys)
        bench_note(notes, "--use_existing_keys has no effect on writes and mixes");
    if (flags->merge_operator && strcmp(flags->merge_operator, "put") != 0)
        bench_note(notes, "--merge_operator=%s has no effect: mergerandom uses the operator put",
                   flags->merge_operator);
    for (size_t i = 0; config->duration_s && i < flags->workload_count; i++)
        if (!bench_workload_is_timed(flags->workloads[i], config))
            bench_note(notes, "--duration does not apply to %s", flags->workloads[i]->name);
        else if (flags->workloads[i]->mix.insert)
            bench_note(notes, "%s ends before --duration if it reaches --reads or --num operations",
                       flags->workloads[i]->name);
}

static bool is_ignored(const bench_flags *flags, size_t at)
{
    return flags->given[at].lacks_counterpart || strcmp(flags->given[at].name, "block_size") == 0;
}

/* One note names all flags without a counterpart, each once. */
static void note_ignored(FILE *notes, const bench_flags *flags)
{
    char names[BENCH_FLAGS_MAX * (BENCH_FLAG_NAME_SIZE + 2) + 1];
    size_t size = 0, count = 0;

    for (size_t i = 0; i < flags->given_count; i++) {
        size_t first = 0;

        while (strcmp(flags->given[first].name, flags->given[i].name) != 0) first++;
        if (first < i || !is_ignored(flags, i)) continue;
        size += (size_t)snprintf(names + size, sizeof names - size, " --%s", flags->given[i].name);
        count++;
    }
    if (count == 1) bench_note(notes, "%s has no effect: it is not supported", names + 1);
    if (count > 1)
        bench_note(notes, "%zu flags are not supported and have no effect:%s", count, names);
}

void bench_note_differences(FILE *notes, const bench_flags *flags)
{
    note_ignored(notes, flags);
    if (flags->config.seed == 0)
        bench_note(notes, "--seed=0 repeats its keys, unlike in db_bench; omit it for new ones");
    for (size_t i = 0; i < flags->engine_count; i++) note_engine(notes, flags, flags->engines[i]);
    if (flags->is_cache_raised) bench_note(notes, "--cache_size is raised to the minimum, 1 MiB");
    if (flags->threads > 1 && !flags->config.duration_s)
        bench_note(notes, "--num, --reads and --writes are totals over the %" PRIu64 " threads; in "
                          "db_bench each thread does that many", flags->threads);
    note_workloads(notes, flags);
}
