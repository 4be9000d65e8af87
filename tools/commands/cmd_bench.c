/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_bench.c: `sdb bench`: what this machine does with sdb, in a table.
 *
 * Idea: the workloads of bench (workload.h), on sdb alone, each printed as soon as it was measured
 *   and verified.
 * Invariants: I1 what was made is removed, whatever failed or interrupted: work polls the flag that
 *   Ctrl-C sets, and ends through the same door as a failure.
 * Not here: the loops and the clock (bench/worker.c), the comparison with others (bench/peers.sh).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/driver/bench_main.h"
#include "bench/measure.h"
#include "bench/workload.h"
#include "tools/commands/commands.h"

extern const bench_engine bench_engine_sdb, bench_engine_sdb_lsm;

static const char *const workloads[] = {
    "fillseq", "fillrandom",  "overwrite",  "readrandom",   "readmissing",
    "readseq", "readreverse", "seekrandom", "deleterandom", "fillsync",
};

enum { WORKLOADS = sizeof workloads / sizeof *workloads, KEY_SIZE = 16, SYNCS_MAX = 2000 };
enum { VALUE_MIN = 16 };

/* Makes a folder of ours in `directory`, and its name config->root. */
static int root_make(const struct tool *tool, const char *directory, bench_config *config)
{
    int size = snprintf(config->root, sizeof config->root, "%s/sdb-bench.XXXXXX", directory);

    if (size < 0 || (size_t)size >= sizeof config->root)
        return tool_fail(tool, "directory name too long: %s", directory);
    if (mkdtemp(config->root) == NULL)
        return tool_fail(tool, "cannot create a directory in %s: %s", directory, strerror(errno));
    return STATUS_DONE;
}

static int config_read(struct tool *tool, const struct args *args, bench_config *config)
{
    const char *value_size = args_text(args, OPTION_VALUE_SIZE);
    uint64_t bytes = 100;
    uint64_t count = 500000;
    int done = args_opening(tool, args);

    if (!done) done = args_number(tool, args, OPTION_NUM, 1, &count);
    if (done) return done;
    if (value_size && !tool_parse_size(value_size, &bytes))
        return tool_misuse(tool, "--value-size must be a size such as 100 or 4K, got '%s'",
                           value_size);
    if (bytes < VALUE_MIN || bytes > BENCH_VALUE_MAX)
        return tool_misuse(tool, "--value-size must be between %d and %d bytes", VALUE_MIN,
                           BENCH_VALUE_MAX);
    if (count > bench_generator_limit(KEY_SIZE))
        return tool_misuse(tool, "--num must be at most %s",
                           tool_number(bench_generator_limit(KEY_SIZE)));
    *config = (bench_config){
        .generator = {.seed = 1, .count = count, .key_size = KEY_SIZE, .value_size = bytes},
        .seed = bench_new_seed(),
        .reads = count,
        .syncs = count < SYNCS_MAX * 100 ? (count + 99) / 100 : SYNCS_MAX,
        .nexts = 10,
        .batch = 1,
        .threads = 1,
        .inflight = 1,
        .label = "-",
        .cache_bytes = tool->options.cache_bytes,
        .cancelled = tool_interrupted,
        .progress_bar = isatty(STDERR_FILENO),
    };
    return STATUS_DONE;
}

static void head_print(const bench_config *config)
{
    const bench_generator *generator = &config->generator;
    char machine[256];

    bench_measure_machine(NULL, machine, sizeof machine);
    (void)printf("sdb %s; %s\n%s entries of %zu + %zu bytes\n\n"
                 "%-12s %14s %12s %12s %12s %12s\n",
                 sdb_version(), machine, tool_number(generator->count),
                 generator->key_size, generator->value_size, "workload", "operations/s", "p50",
                 "p99", "CPU each", "on disk");
    if (fflush(stdout) != 0) tool_output_failed();
}

static void result_print(const bench_result *result, bool json)
{
    double operations = result->operations > 0 ? (double)result->operations : 1;
    double rate = result->wall_ns > 0 ? operations * 1e9 / (double)result->wall_ns : 0;
    double p50 = (double)bench_histogram_percentile(&result->latency, 50);
    double p99 = (double)bench_histogram_percentile(&result->latency, 99);
    double cpu = (double)result->cpu_ns / operations;

    if (json)
        (void)printf("{\"workload\":\"%s\",\"operations\":%llu,\"ops_per_sec\":%.0f,"
                     "\"p50_us\":%.3f,\"p99_us\":%.3f,\"cpu_us_per_op\":%.3f,"
                     "\"disk_bytes\":%llu,\"written_bytes\":%llu}\n",
                     result->workload, (unsigned long long)result->operations, rate, p50 / 1e3,
                     p99 / 1e3, cpu / 1e3, (unsigned long long)result->disk_bytes,
                     (unsigned long long)result->written_bytes);
    else
        (void)printf("%-12s %14s %9.2f us %9.2f us %9.2f us %12s\n", result->workload,
                     tool_number((uint64_t)rate), p50 / 1e3, p99 / 1e3, cpu / 1e3,
                     tool_bytes(result->disk_bytes));
    if (fflush(stdout) != 0) tool_output_failed();
}

static int run_all(const struct tool *tool, const bench_config *config, bool json)
{
    static bench_result results[BENCH_SIDES_MAX];
    bench_stage stage;
    int status = STATUS_DONE;

    bench_stage_init(&stage, config, &bench_engine_sdb);
    for (size_t i = 0; i < WORKLOADS && status == STATUS_DONE; i++) {
        const bench_workload *workload = bench_workload_find(workloads[i], strlen(workloads[i]));
        unsigned sides = 0;

        if (bench_workload_run(&stage, workload, results, &sides) == BENCH_OK)
            result_print(&results[0], json);
        else
            status = tool_fail(tool, "%s: %s", workload->name, bench_errmsg());
    }
    bench_stage_done(&stage);
    return status;
}

int cmd_bench(struct tool *tool, const struct args *args)
{
    const char *directory = args->count > 0 ? args->operand[0].text : ".";
    bool json = args_has(args, OPTION_JSON);
    static bench_config config;
    int done = config_read(tool, args, &config);

    if (!done) done = root_make(tool, directory, &config);
    if (done) return done;
    if (!json) head_print(&config);
    done = run_all(tool, &config, json);
    if (!bench_directory_remove(config.root))
        done = tool_fail(tool, "cannot remove %s; delete it manually", config.root);
    return done;
}

bool cmd_bench_has_flags(const struct command *command, const struct word *words, size_t count)
{
    const struct tool_option *options[ARGS_OPTIONS_MAX];
    size_t option_count = args_options(command, options);

    for (size_t i = 0; i < count && strcmp(words[i].text, "--") != 0; i++) {
        const char *name = words[i].text + strspn(words[i].text, "-");
        size_t size = strcspn(name, "=");
        bool is_flag = name != words[i].text && size > 1 && *name >= 'a' && *name <= 'z';

        for (size_t k = 0; k < option_count && is_flag; k++)
            is_flag = strlen(options[k]->name) != size || memcmp(options[k]->name, name, size) != 0;
        if (is_flag) return true;
    }
    return false;
}

int cmd_bench_flags(struct tool *tool, const struct word *words, size_t count)
{
    static const bench_engine_place engines[] = {{"sdb", &bench_engine_sdb},
                                                 {"sdb-lsm", &bench_engine_sdb_lsm}};
    const bench_program program = {.name = "sdb bench",
                                   .engines = engines,
                                   .engine_count = sizeof engines / sizeof *engines,
                                   .cancelled = tool_interrupted};
    const char **arguments = calloc(count + 1, sizeof *arguments);
    int status = STATUS_DONE;

    if (!arguments) return tool_fail(tool, "out of memory");
    for (size_t i = 0; i < count && !status; i++) {
        arguments[i] = words[i].text;
        status = args_refuse_removed(tool, arguments[i]);
    }
    if (!status) status = bench_main(&program, arguments);
    free(arguments);
    return status;
}
