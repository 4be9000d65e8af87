/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bench_flags.c: one table of flags, for both parsing and the help.
 *
 * As in gflags, a flag has one or two dashes, its value follows "=" or is the next argument, "-"
 * and "_" in a name are the same, and --noNAME clears a Boolean.
 */
#include "bench/driver/bench_flags.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "bench/driver/foreign_flags.h"
#include "bench/measure.h"

#define COUNT_MAX (UINT64_C(1) << 53)
#define MIB       (UINT64_C(1) << 20)

struct flag {
    const char *names; /* separated by spaces */
    const char *value; /* its name in the help; NULL for a Boolean */
    /* On failure, the message continues "--NAME ". */
    bench_answer (*take)(bench_flags *flags, const struct flag *flag, const char *text);
    size_t offset;
    uint64_t min, max;
    const char *help;
};

static const char standard_workloads[] =
    "fillseq,fillrandom,overwrite,readrandom,readmissing,readseq,readreverse,seekrandom,"
    "readwhilewriting,deleterandom,fillsync";

bool bench_name_matches(const char *patterns, const char *name)
{
    while (patterns && *patterns) {
        const size_t size = strcspn(patterns, " ");
        char pattern[BENCH_FLAG_NAME_SIZE];

        (void)snprintf(pattern, sizeof pattern, "%.*s", (int)size, patterns);
        if (fnmatch(pattern, name, 0) == 0) return true;
        patterns += size + (patterns[size] == ' ');
    }
    return false;
}

static void *field_of(bench_flags *flags, const struct flag *flag)
{
    return (char *)flags + flag->offset;
}

static bench_answer parse_boolean(const char *text, bool *out)
{
    *out = bench_name_matches("1 true True TRUE t yes y", text);
    if (*out || bench_name_matches("0 false False FALSE f no n", text)) return BENCH_OK;
    return bench_fail("must be 0, 1, false or true");
}

static bench_answer take_boolean(bench_flags *flags, const struct flag *flag, const char *text)
{
    return parse_boolean(text, field_of(flags, flag));
}

static bench_answer take_number(bench_flags *flags, const struct flag *flag, const char *text)
{
    static const char units[] = "KMG";
    const char *unit;
    unsigned shift = 0;
    uint64_t number;
    char *end;

    errno = 0;
    number = strtoull(text, &end, 10);
    unit = *end && strcmp(flag->value, "SIZE") == 0 ? strchr(units, *end) : NULL;
    if (unit) shift = 10 * (unsigned)(unit - units + 1);
    if (*text < '0' || *text > '9' || errno || end[unit != NULL] || number > flag->max >> shift ||
        number << shift < flag->min)
        return bench_fail("must be between %" PRIu64 " and %" PRIu64, flag->min, flag->max);
    *(uint64_t *)field_of(flags, flag) = number << shift;
    return BENCH_OK;
}

static bench_answer take_mib(bench_flags *flags, const struct flag *flag, const char *text)
{
    if (take_number(flags, flag, text) != BENCH_OK) return BENCH_FAILED;
    *(uint64_t *)field_of(flags, flag) *= MIB;
    return BENCH_OK;
}

static bench_answer parse_real(const char *text, double min, double max, double *out)
{
    char *end;
    const double number = strtod(text, &end);

    if (end == text || *end || !(number >= min && number <= max))
        return bench_fail("must be between %g and %g", min, max);
    *out = number;
    return BENCH_OK;
}

static bench_answer take_real(bench_flags *flags, const struct flag *flag, const char *text)
{
    return parse_real(text, -1e18, 1e18, field_of(flags, flag));
}

static bench_answer take_weight(bench_flags *flags, const struct flag *flag, const char *text)
{
    return parse_real(text, 0, 1e9, field_of(flags, flag));
}

static bench_answer take_percent(bench_flags *flags, const struct flag *flag, const char *text)
{
    double ratio = 0;

    if (parse_real(text, 0, 1, &ratio) != BENCH_OK) return BENCH_FAILED;
    *(unsigned *)field_of(flags, flag) = (unsigned)fmax(1, round(ratio * 100));
    return BENCH_OK;
}

static bench_answer take_text(bench_flags *flags, const struct flag *flag, const char *text)
{
    if (!*text || strlen(text) >= BENCH_DIRECTORY_SIZE)
        return bench_fail("must have 1 to %d bytes", BENCH_DIRECTORY_SIZE - 1);
    *(const char **)field_of(flags, flag) = text;
    return BENCH_OK;
}

/* A label is printed without quoting. */
static bench_answer take_label(bench_flags *flags, const struct flag *flag, const char *text)
{
    if (text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.")])
        return bench_fail("may contain only letters, digits, '-', '_' and '.'");
    return take_text(flags, flag, text);
}

static bench_answer take_policy(bench_flags *flags, const struct flag *flag, const char *text)
{
    if (strlen(text) >= sizeof flags->config.cache_policy) return bench_fail("is unknown");
    memcpy(field_of(flags, flag), text, strlen(text) + 1);
    return BENCH_OK;
}

static bench_answer take_codec(bench_flags *flags, const struct flag *flag, const char *text)
{
    static const char *const names[] = {"none", "zstd", "lz4"};

    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcasecmp(text, names[i]) != 0) continue;
        *(bench_codec *)field_of(flags, flag) = (bench_codec)i;
        return BENCH_OK;
    }
    return bench_fail("must be none, lz4 or zstd");
}

static bench_answer take_durability(bench_flags *flags, const struct flag *flag, const char *text)
{
    static const char *const names[] = {"none", "group", "full"};

    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(text, names[i]) != 0) continue;
        *(bench_durability *)field_of(flags, flag) = (bench_durability)i;
        return BENCH_OK;
    }
    return bench_fail("must be none, group or full");
}

static bench_answer take_sync(bench_flags *flags, const struct flag *flag, const char *text)
{
    bool syncs;

    if (parse_boolean(text, &syncs) != BENCH_OK) return BENCH_FAILED;
    return take_durability(flags, flag, syncs ? "full" : "none");
}

static bench_answer add_engine(bench_flags *flags, const char *name, size_t size)
{
    for (size_t i = 0; i < flags->program->engine_count; i++) {
        const bench_engine_place *place = &flags->program->engines[i];

        if (strlen(place->name) != size || memcmp(place->name, name, size) != 0) continue;
        if (!place->engine)
            return bench_fail("has %s, which was not built; install it and rerun configure",
                              place->name);
        flags->engines[flags->engine_count++] = place->engine;
        return BENCH_OK;
    }
    return bench_fail("has the unknown engine \"%.*s\"", (int)size, name);
}

static bench_answer add_workload(bench_flags *flags, const char *name, size_t size)
{
    const bench_workload *workload = bench_workload_find(name, size);

    if (!workload) return bench_fail("has the unknown workload \"%.*s\"", (int)size, name);
    flags->workloads[flags->workload_count++] = workload;
    return BENCH_OK;
}

static bench_answer take_list(bench_flags *flags, const struct flag *flag, const char *text)
{
    const size_t *count = field_of(flags, flag);

    for (text += strspn(text, ","); *text; text += strspn(text, ",")) {
        const size_t size = strcspn(text, ",");

        if (*count == BENCH_LIST_MAX) return bench_fail("takes at most %d names", BENCH_LIST_MAX);
        if ((count == &flags->engine_count ? add_engine : add_workload)(flags, text, size))
            return BENCH_FAILED;
        text += size;
    }
    return BENCH_OK;
}

#define AT(field)               offsetof(bench_flags, field), 0, 0
#define BOOLEAN(field)          NULL, take_boolean, AT(field)
#define NUMBER(field, min, max) "N", take_number, offsetof(bench_flags, field), min, max
#define SIZE(field, min, max)   "SIZE", take_number, offsetof(bench_flags, field), min, max

static const struct flag table[] = {
    {"engine", "LIST", take_list, AT(engine_count), "engines to run, of those built:"},
    {"benchmarks", "LIST", take_list, AT(workload_count), "workloads to run, in order"},
    {"db", "DIR", take_text, AT(db), "directory for the databases (in $TMPDIR)"},
    {"use_existing_db", BOOLEAN(config.use_existing), "use the database of an earlier run"},
    {"keep_db", BOOLEAN(keep_db), "leave the database for a later run"},
    {"num", NUMBER(config.generator.count, 1, COUNT_MAX), "entries in a full database (1000000)"},
    {"reads", NUMBER(config.reads, 0, COUNT_MAX), "operations per read workload (--num)"},
    {"writes", NUMBER(config.writes, 1, COUNT_MAX), "operations per write workload (--num)"},
    {"deletes", NUMBER(config.deletes, 1, COUNT_MAX), "operations per delete workload (--writes)"},
    {"duration", NUMBER(config.duration_s, 0, INT32_MAX), "seconds per random workload"},
    {"write_seconds", NUMBER(config.write_limit_s, 0, INT32_MAX),
     "end a random write workload early, after N seconds"},
    {"syncs", NUMBER(config.syncs, 0, UINT64_MAX), "writes in fillsync (--num / 100, min 1000)"},
    {"seconds", NUMBER(config.seconds, 0, UINT64_MAX), "duration of overwritesustained (300)"},
    {"seek_nexts nexts", NUMBER(config.nexts, 0, COUNT_MAX), "entries read after a seek (10)"},
    {"reverse_iterator", BOOLEAN(config.reverse), "step backward after a seek"},
    {"use_existing_keys", BOOLEAN(config.existing_keys), "get and seek only keys that exist"},
    {"readwritepercent", NUMBER(config.read_percent, 0, 100),
     "share of reads in readrandomwriterandom (90)"},
    {"transaction_sets", NUMBER(config.transaction_sets, 1, 9999),
     "entries that a transaction changes (2)"},
    {"benchmark_write_rate_limit", SIZE(config.write_rate, 0, COUNT_MAX),
     "bytes written a second (0: no limit)"},
    {"benchmark_read_rate_limit", NUMBER(config.read_rate, 0, COUNT_MAX),
     "reads a second (0: no limit)"},
    {"sine_write_rate", BOOLEAN(config.sine.paces_writes),
     "bytes written a second follow a sine wave"},
    {"sine_mix_rate", BOOLEAN(config.sine.paces_mix), "mixgraph's operations a second follow it"},
    {"sine_a", "X", take_real, AT(config.sine.a), "a in the wave a*sin(b*seconds+c)+d (1)"},
    {"sine_b", "X", take_real, AT(config.sine.b), "its b (1)"},
    {"sine_c", "X", take_real, AT(config.sine.c), "its c (0)"},
    {"sine_d", "X", take_real, AT(config.sine.d), "its d (1)"},
    {"sine_mix_rate_noise", "X", take_weight, AT(config.sine.noise),
     "relative width of the noise in mixgraph (0)"},
    {"sine_write_rate_interval_milliseconds", NUMBER(config.sine.write_interval_ms, 1, COUNT_MAX),
     "time between changes of the rate (10000)"},
    {"sine_mix_rate_interval_milliseconds", NUMBER(config.sine.mix_interval_ms, 1, COUNT_MAX),
     "time between changes of the rate (10000)"},
    {"key_size", SIZE(key_size, BENCH_KEY_MIN, BENCH_KEY_MAX), "bytes in a key (16)"},
    {"value_size", SIZE(value_size, BENCH_VALUE_MIN, BENCH_VALUE_MAX), "bytes in a value (100)"},
    {"compression_ratio", "X", take_percent, AT(config.generator.random_percent),
     "fraction that a value compresses to (0.5)"},
    {"seed", NUMBER(config.seed, 0, UINT64_MAX), "random seed (a new one for each run)"},
    {"threads", NUMBER(threads, 1, 512), "worker threads (1)"},
    {"batch_size batch", NUMBER(config.batch, 1, UINT64_MAX),
     "writes per commit, reads per snapshot (1)"},
    {"inflight", NUMBER(inflight, 1, 1024), "concurrent point reads per thread (1)"},
    {"repeat", NUMBER(repeat, 1, INT32_MAX), "runs, alternating between engines (1)"},
    {"sync", NULL, take_sync, AT(config.durability), "the same as --durability=full"},
    {"durability", "LEVEL", take_durability, AT(config.durability), "none, group or full (none)"},
    {"compression_type compression", "NAME", take_codec, AT(config.codec),
     "none, lz4 or zstd (none)"},
    {"cache_size cache", SIZE(config.cache_bytes, 0, MIB << 24), "bytes of cache (1G)"},
    {"cache_mb", "N", take_mib, offsetof(bench_flags, config.cache_bytes), 1, 1 << 24,
     "the same in MiB"},
    {"equal_memory", BOOLEAN(config.equal_memory),
     "the peers' memtables count in --cache_size, as sdb's do"},
    {"mmap_read", BOOLEAN(config.mmap_read), "read the file through a memory mapping"},
    {"cache_policy", "NAME", take_policy, AT(config.cache_policy),
     "s3fifo, sieve, clock, lru, lfu, fifo or tinylfu"},
    {"use_direct_reads direct", BOOLEAN(config.direct), "start cold, and use direct I/O"},
    {"write_buffer_size", SIZE(config.write_buffer_bytes, 4096, MIB << 24),
     "bytes of an LSM tree's memtable"},
    {"bloom_bits", NUMBER(bloom_bits, 0, 100), "filter bits per key (RocksDB only)"},
    {"disable_wal", BOOLEAN(config.disable_wal), "write no log, unless commits are durable"},
    {"rocksdb_options", "TEXT", take_text, AT(config.rocksdb_options),
     "an option string (RocksDB only)"},
    {"merge_operator", "NAME", take_text, AT(merge_operator), "mergerandom always uses put"},
    {"mix_get_ratio", "X", take_weight, AT(config.graph.get_ratio), "mixgraph: share of gets (1)"},
    {"mix_put_ratio", "X", take_weight, AT(config.graph.put_ratio), "mixgraph: share of puts (0)"},
    {"mix_seek_ratio", "X", take_weight, AT(config.graph.seek_ratio),
     "mixgraph: share of seeks (0)"},
    {"mix_max_scan_len", NUMBER(config.graph.max_scan_len, 1, INT32_MAX),
     "mixgraph: limit of a scan's length (10000)"},
    {"key_dist_a", "X", take_weight, AT(config.graph.key_dist_a),
     "mixgraph: a in the key distribution a*x^b"},
    {"key_dist_b", "X", take_real, AT(config.graph.key_dist_b), "mixgraph: its b (0: uniform)"},
    {"keyrange_num", NUMBER(config.graph.keyrange_num, 1, BENCH_RANGES_MAX),
     "mixgraph: key ranges (1)"},
    {"keyrange_dist_a", "X", take_real, AT(config.graph.keyrange_a),
     "mixgraph: a in a range's weight a*e^bx+c*e^dx"},
    {"keyrange_dist_b", "X", take_real, AT(config.graph.keyrange_b), "mixgraph: its b (0)"},
    {"keyrange_dist_c", "X", take_real, AT(config.graph.keyrange_c), "mixgraph: its c (0)"},
    {"keyrange_dist_d", "X", take_real, AT(config.graph.keyrange_d), "mixgraph: its d (0)"},
    {"iter_k", "X", take_real, AT(config.graph.iter_k),
     "mixgraph: Pareto shape of scan lengths (2.517)"},
    {"iter_sigma", "X", take_weight, AT(config.graph.iter_sigma), "mixgraph: its scale (14.236)"},
    {"iter_theta", "X", take_real, AT(config.graph.iter_theta), "mixgraph: its location (0)"},
    {"histogram", BOOLEAN(histogram), "print latency percentiles"},
    {"statistics", BOOLEAN(statistics), "print the engine's counters at the end"},
    {"progress_reports", BOOLEAN(progress), "show a progress bar on a terminal (1)"},
    {"stats_interval_seconds", NUMBER(config.progress_s, 0, INT32_MAX),
     "print a progress line every N seconds"},
    {"report", "FILE", take_text, AT(report), "write an HTML report with plots"},
    {"json", BOOLEAN(json), "print one JSON object per line"},
    {"label", "WORD", take_label, AT(config.label), "label of each result (-)"},
    {"disk", BOOLEAN(disk), "measure raw syncs and direct reads instead"},
    {"block_size", SIZE(block_size, 1, COUNT_MAX), "bytes per read of --disk (8192)"},
    {"undefok", "LIST", take_text, AT(undefok), "unknown flags that are not errors"},
    {"helpfull help", BOOLEAN(help), "print this list"},
    {0},
};

static bool is_available(const bench_program *program, const struct flag *flag)
{
    return program->measure_disk || !bench_name_matches("disk block_size", flag->names);
}

static const struct flag *find_flag(const char *name)
{
    for (const struct flag *flag = table; flag->names; flag++)
        if (bench_name_matches(flag->names, name)) return flag;
    return NULL;
}

/* Takes a flag that is not in the table. An unknown one is judged when --undefok is known. */
static bench_answer take_foreign(bench_flags *flags, const char *name, const char *value)
{
    const char *neutral = bench_foreign_flag_default(name);
    bool is_set;

    flags->given[flags->given_count].lacks_counterpart = true;
    flags->given[flags->given_count++].is_unknown = !neutral && !bench_foreign_flag_is_inert(name);
    if (!neutral || strcmp(value, neutral) == 0) return BENCH_OK;
    if (strcmp(neutral, "0") == 0 &&
        (strcmp(value, "0.0") == 0 || (parse_boolean(value, &is_set) == BENCH_OK && !is_set)))
        return BENCH_OK;
    return bench_fail("--%s is not supported, and ignoring it would change what the run means; "
                      "only --%s=%s is accepted", name, name, neutral);
}

static bool is_listed(const char *list, const char *name)
{
    while (list && *list) {
        const size_t size = strcspn(list, ",");

        if (strlen(name) == size && memcmp(list, name, size) == 0) return true;
        list += size + (list[size] == ',');
    }
    return false;
}

static bench_answer check_unknown(const bench_flags *flags)
{
    for (size_t i = 0; i < flags->given_count; i++) {
        const char *name = flags->given[i].name;

        if (flags->given[i].is_unknown && !is_listed(flags->undefok, name) &&
            !(strncmp(name, "no", 2) == 0 && is_listed(flags->undefok, name + 2)))
            return bench_fail("unknown or unsupported flag --%s; see %s --helpfull", name,
                              flags->program->name);
    }
    return BENCH_OK;
}

/* Takes the flag at **cursor, and advances past it and its value. */
static bench_answer take_flag(bench_flags *flags, const char *const **cursor)
{
    const char *argument = *(*cursor)++, *next = **cursor, *value = strchr(argument, '=');
    char *name = flags->given[flags->given_count].name, reason[256];
    const char *problem = "needs a value";
    const struct flag *flag;

    if (*argument != '-')
        return bench_fail("unexpected argument \"%s\"; name a directory with --db", argument);
    argument += 1 + (argument[1] == '-');
    (void)snprintf(name, BENCH_FLAG_NAME_SIZE, "%.*s", (int)strcspn(argument, "="), argument);
    for (char *dash = strchr(name, '-'); dash; dash = strchr(dash, '-')) *dash = '_';
    if (value)
        value++;
    else if (next && (*next != '-' || (next[1] >= '0' && next[1] <= '9')))
        value = *(*cursor)++;
    flag = find_flag(name);
    if (!flag && !value && strncmp(name, "no", 2) == 0) {
        flag = find_flag(name + 2);
        if (name[2] != '_' && (!flag || flag->value)) return take_foreign(flags, name + 2, "0");
        value = "0";
    }
    if (!flag) return take_foreign(flags, name, value ? value : "1");
    if (value && strcmp(value, "-1") == 0) {
        if (bench_name_matches("reads writes deletes bloom_bits", name)) return BENCH_OK;
        if (strcmp(name, "cache_size") == 0) value = "0";
    }
    if (value && !*value && bench_name_matches("db merge_operator undefok", name)) return BENCH_OK;
    flags->given_count++;
    if (value || !flag->value) {
        if (flag->take(flags, flag, value ? value : "1") == BENCH_OK) return BENCH_OK;
        problem = bench_errmsg();
    }
    (void)snprintf(reason, sizeof reason, "%s", problem);
    return bench_fail("--%s %s", name, reason);
}

/* Checks the flags against each other, and derives the defaults that depend on other flags. */
static bench_answer complete(bench_flags *flags)
{
    bench_config *config = &flags->config;
    const uint64_t num = config->generator.count;

    if (num > bench_generator_limit(flags->key_size))
        return bench_fail("--num must be at most %" PRIu64 " with this --key_size",
                          bench_generator_limit(flags->key_size));
    if (flags->disk && !flags->program->measure_disk) return bench_fail("--disk needs sdb_bench");
    if (flags->disk && flags->report) return bench_fail("--disk cannot write a --report");
    if (flags->disk && (flags->block_size > 65536 || flags->block_size % 4096 != 0))
        return bench_fail("--block_size must be a multiple of 4096, at most 65536");
    if (flags->inflight > 1 && config->batch > 1)
        return bench_fail("--inflight and --batch_size cannot be used together");
    if (config->graph.get_ratio + config->graph.put_ratio + config->graph.seek_ratio <= 0)
        return bench_fail("--mix_get_ratio, --mix_put_ratio and --mix_seek_ratio are all 0");
    if (config->use_existing && !flags->keep_db && bench_flags_given(flags, "*keep_db"))
        return bench_fail("--use_existing_db always keeps the database; remove --keep_db=0");
    flags->keep_db |= config->use_existing;
    config->in_place =
        !flags->program->compares || flags->keep_db || config->duration_s || config->writes;
    config->generator.key_size = flags->key_size;
    config->generator.value_size = flags->value_size;
    config->threads = (unsigned)flags->threads;
    config->inflight = (unsigned)flags->inflight;
    config->cache_bytes -= config->cache_bytes % MIB;
    flags->is_cache_raised = config->cache_bytes == 0;
    if (flags->is_cache_raised) config->cache_bytes = MIB;
    if (config->equal_memory && config->write_buffer_bytes > config->cache_bytes / 4)
        return bench_fail("with --equal_memory, --write_buffer_size must be at most a quarter of "
                          "--cache_size");
    if (!bench_flags_given(flags, "seed")) config->seed = bench_new_seed();
    config->generator.seed = config->seed;
    /* db_bench does not verify, so it starts a workload without the pages that this reads. */
    config->reopens = !flags->program->compares;
    config->is_paced = config->write_rate || config->read_rate || config->sine.paces_writes ||
                       config->sine.paces_mix;
    config->updates = config->writes > config->reads ? config->writes : config->reads;
    if (flags->workload_count == 0 &&
        take_list(flags, find_flag("benchmarks"), standard_workloads) != BENCH_OK)
        return BENCH_FAILED;
    for (size_t i = 0; i < flags->workload_count; i++) {
        config->transactions |= flags->workloads[i]->kind == BENCH_KIND_TRANSACTION;
        config->has_writes |= bench_workload_writes(flags->workloads[i]);
    }
    if (bench_flags_given(flags, "bloom_bits")) config->bloom_bits = &flags->bloom_bits;
    if (config->reads == 0) config->reads = num;
    if (config->syncs == 0) config->syncs = num / 100 > 1000 ? num / 100 : 1000;
    if (config->syncs > num) config->syncs = num;
    if (flags->engine_count == 0)
        flags->engines[flags->engine_count++] = flags->program->engines[0].engine;
    return BENCH_OK;
}

bench_answer bench_flags_parse(const bench_program *program, const char *const *arguments,
                               bench_flags *out_flags)
{
    *out_flags = (bench_flags){
        .program = program,
        .config = {.generator = {.count = 1000000}, .read_percent = 90, .transaction_sets = 2,
                   .sine = {.a = 1, .b = 1, .d = 1, .write_interval_ms = 10000,
                            .mix_interval_ms = 10000},
                   .graph = {.get_ratio = 1, .iter_k = 2.517, .iter_sigma = 14.236,
                             .max_scan_len = 10000, .keyrange_num = 1},
                   .batch = 1, .nexts = 10, .seconds = 300, .label = "-", .cache_bytes = 1024 * MIB,
                   .host = program->host, .cancelled = program->cancelled},
        .key_size = 16, .value_size = 100, .threads = 1, .inflight = 1, .repeat = 1,
        .block_size = 8192, .keep_db = !program->compares, .progress = true};
    if (!program->compares && *arguments && **arguments != '-' &&
        take_text(out_flags, find_flag("db"), *arguments++) != BENCH_OK)
        return bench_fail("DIR must have 1 to %d bytes", BENCH_DIRECTORY_SIZE - 1);
    while (*arguments) {
        if (out_flags->given_count == BENCH_FLAGS_MAX)
            return bench_fail("a command line may have at most %d flags", BENCH_FLAGS_MAX);
        if (take_flag(out_flags, &arguments) != BENCH_OK) return BENCH_FAILED;
    }
    return check_unknown(out_flags) == BENCH_OK ? complete(out_flags) : BENCH_FAILED;
}

bool bench_flags_given(const bench_flags *flags, const char *patterns)
{
    for (size_t i = 0; i < flags->given_count; i++)
        if (bench_name_matches(patterns, flags->given[i].name)) return true;
    return false;
}

void bench_flags_help(const bench_program *program)
{
    printf("usage: %s [--NAME=VALUE]...\n\n", program->name);
    for (const struct flag *flag = table; flag->names; flag++) {
        const int size = (int)strcspn(flag->names, " ");
        int width;

        if (!is_available(program, flag)) continue;
        width = printf("  --%.*s=%s", size, flag->names, flag->value ? flag->value : "0|1");
        printf("%s%*s%s", width < 30 ? "" : "\n", width < 30 ? 30 - width : 30, "", flag->help);
        if (flag->names[size]) printf("; also --%s", flag->names + size + 1);
        for (size_t i = 0; flag == find_flag("engine") && i < program->engine_count; i++)
            if (program->engines[i].engine) printf(" %s", program->engines[i].name);
        printf("\n");
    }
    printf("\nworkloads:\n");
    for (size_t i = 0; i < bench_workloads_count; i++)
        printf("  %-22s %s\n", bench_workloads[i].name, bench_workloads[i].text);
}
