/* SPDX-License-Identifier: Apache-2.0 */
/* bench_main.c: runs the workloads of a command line on each engine, and prints the results. */
#include "bench/driver/bench_main.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/db_bench.h"
#include "bench/dice.h"
#include "bench/driver/differences.h"
#include "bench/driver/html_report.h"
#include "bench/driver/ownership.h"
#include "bench/measure.h"

enum { LARGE_VALUE_SIZE = 100000, LARGE_DIVISOR = 1000 };

struct run {
    bench_flags flags;
    bench_config config; /* of the current database: fill100K and --use_existing_db change it */
    bench_report report;
    bench_html html;
    FILE *notes;
    unsigned number; /* of the repetition, from 1 */
    bool has_head, has_failed;
};

static void fail(struct run *run, const bench_stage *stage, const char *step)
{
    run->has_failed = true;
    (void)fflush(stdout);
    if (run->flags.json || run->flags.program->compares)
        bench_report_failure(&run->report, stage->engine->name, &run->config, step, bench_errmsg());
    else
        (void)fprintf(stderr, "%s: %s: %s\n", run->report.program, step, bench_errmsg());
    (void)fprintf(run->notes, "%s failed in %s: %s\n", stage->engine->name, step, bench_errmsg());
}

static unsigned percent_of(const bench_generator *data)
{
    return data->random_percent ? data->random_percent : 50;
}

/* Values are verified against the data set that wrote them, so that one overrides the flags. */
static bench_answer resume(struct run *run, bench_stage *stage)
{
    const bench_config *asked = &run->flags.config;
    bench_generator *data = &run->config.generator;

    if (bench_ownership_read(stage, data, &run->config.codec) != BENCH_OK) return BENCH_FAILED;
    if (!bench_flags_given(&run->flags, "num reads")) run->config.reads = data->count;
    if (data->count != asked->generator.count ||
        data->key_size != asked->generator.key_size || run->config.codec != asked->codec ||
        data->value_size != asked->generator.value_size ||
        percent_of(data) != percent_of(&asked->generator))
        bench_note(run->notes, "the existing database sets --num=%" PRIu64 " --key_size=%zu "
                               "--value_size=%zu and the compression",
                   data->count, data->key_size, data->value_size);
    if (bench_stage_resume(stage) != BENCH_OK) return BENCH_FAILED;
    if (asked->reopens && !stage->verifies_direct)
        bench_note(run->notes, "without direct I/O, verification warms the kernel's cache");
    return BENCH_OK;
}

static void print_head(struct run *run, const bench_stage *stage)
{
    bool compresses = false;
    char version[64];

    if (run->flags.json) return;
    for (size_t i = 0; i < run->flags.engine_count; i++)
        compresses |= run->config.codec != BENCH_CODEC_NONE && run->flags.engines[i]->can_compress;
    if (!run->has_head) bench_db_bench_head(&run->config, compresses);
    run->has_head = true;
    stage->engine->version(version, sizeof version);
    if (!run->flags.program->compares) printf("Engine:  %s %s\n", stage->engine->name, version);
    if (run->flags.keep_db) printf("DB path: [%s]\n", stage->directory);
    (void)fflush(stdout);
}

static void choose_data_set(struct run *run, const bench_workload *workload)
{
    bench_config *config = &run->config;

    *config = run->flags.config;
    if (!workload->large) return;
    config->generator.value_size = LARGE_VALUE_SIZE;
    config->generator.count = (config->generator.count + LARGE_DIVISOR - 1) / LARGE_DIVISOR;
    if (!bench_flags_given(&run->flags, "reads")) config->reads = config->generator.count;
    bench_note(run->notes, "from %s to the next fill, --num is %" PRIu64 " and --value_size is %d",
               workload->name, config->generator.count, LARGE_VALUE_SIZE);
}

static bench_answer print_counters(struct run *run, bench_stage *stage, bool as_table)
{
    if (!stage->db) {
        bench_note(run->notes, "there are no statistics, because no database is open");
        return BENCH_OK;
    }
    if (bench_stage_count_begin(stage) != BENCH_OK || bench_stage_count_end(stage) != BENCH_OK)
        return BENCH_FAILED;
    bench_report_counters(&run->report, stage, as_table);
    if (as_table && !run->flags.json) bench_db_bench_totals(stage);
    return BENCH_OK;
}

static bench_answer settle(struct run *run, bench_stage *stage, const char *name)
{
    if (!stage->db) {
        bench_note(run->notes, "%s does nothing, because no database is open", name);
        return BENCH_OK;
    }
    if (bench_stage_count_begin(stage) != BENCH_OK || stage->engine->settle(stage->db) != BENCH_OK)
        return BENCH_FAILED;
    if (!run->flags.json) printf("%s(%s): finished\n", name, stage->directory);
    return bench_stage_count_end(stage);
}

/* Says what data a workload will find, and fills a database if it needs one. */
static bench_answer prepare_data(struct run *run, bench_stage *stage, const bench_workload *work)
{
    const bench_generator *data = &run->config.generator;

    if (!bench_workload_needs_fill(stage, work)) {
        if (!work->fresh && stage->db && stage->content.count[0] < data->count)
            bench_note(run->notes, "%s starts with %" PRIu64 " of the %" PRIu64 " keys", work->name,
                       stage->content.count[0], data->count);
        return BENCH_OK;
    }
    if (!stage->db)
        bench_note(run->notes, "a new database is filled before %s, outside the measured time: "
                               "%" PRIu64 " keys, %.1f MiB", work->name, data->count,
                   (double)data->count * (double)(data->key_size + data->value_size) / 1048576);
    if (run->flags.program->compares)
        bench_report_filled(&run->report, stage->engine->name, work->name, data->count);
    return bench_stage_fill(stage);
}

/* Whether the first workload after `at` that does more than print is a compaction. */
static bool compacts_after(const bench_flags *flags, size_t at)
{
    do at++;
    while (at < flags->workload_count && flags->workloads[at]->kind == BENCH_KIND_STATS);
    return at < flags->workload_count && flags->workloads[at]->kind == BENCH_KIND_COMPACT;
}

static bench_answer run_workload(struct run *run, bench_stage *stage, size_t at)
{
    const bench_flags *flags = &run->flags;
    const bench_workload *workload = flags->workloads[at];
    const bench_engine *engine = stage->engine;
    bench_result results[BENCH_SIDES_MAX];
    unsigned sides = 0;

    if ((workload->merges && !engine->merge) || (workload->levels && !engine->level) ||
        (workload->kind == BENCH_KIND_TRANSACTION && !engine->transaction_begin) ||
        (workload->kind == BENCH_KIND_COMPACT && !engine->compact) ||
        (workload->kind == BENCH_KIND_STATS && !engine->counters))
        return bench_fail("this workload is not available for %s", engine->name);
    if (workload->kind == BENCH_KIND_SETTLE) return settle(run, stage, workload->name);
    if (workload->levels && stage->db) return bench_report_levels(&run->report, stage);
    if (workload->kind == BENCH_KIND_STATS) return print_counters(run, stage, true);
    if (workload->fresh && flags->config.use_existing) {
        bench_note(run->notes, "%s is skipped, because --use_existing_db is set", workload->name);
        return BENCH_OK;
    }
    if (workload->fresh) choose_data_set(run, workload);
    if (workload->kind == BENCH_KIND_COMPACT && !stage->is_unsettled)
        bench_note(run->notes, "%s times only what is left: pending work was finished before it, "
                               "and may have compacted everything", workload->name);
    if (workload->graph && !bench_graph_has_ranges(&run->config.graph, &run->config.generator) &&
        bench_flags_given(flags, "keyrange_*"))
        bench_note(run->notes, "the --keyrange flags have no effect: the ranges need a positive, "
                               "finite weight, and at least 1 key each");
    stage->position = at;
    stage->compacts_next = engine->compact && compacts_after(flags, at);
    if (prepare_data(run, stage, workload) != BENCH_OK ||
        bench_workload_run(stage, workload, results, &sides) != BENCH_OK)
        return BENCH_FAILED;
    for (const bench_result *result = results; result < results + sides; result++) {
        if (!flags->json) bench_db_bench_result(&run->config, result, flags->histogram);
        if (flags->json || flags->program->compares)
            bench_report_result(&run->report, engine->name, run->number, &run->config, result);
        if (flags->report && bench_html_add(&run->html, engine->name, result) != BENCH_OK)
            return BENCH_FAILED;
    }
    if (workload->kind == BENCH_KIND_MIX && results[0].absent)
        bench_note(run->notes, "%" PRIu64 " operations of %s did not find their key",
                   results[0].absent, workload->name);
    bench_report_sum(&run->report, at, engine->name, &results[0]);
    run->report.sums[at].workload = workload->name;
    return fflush(stdout) == 0 ? BENCH_OK : bench_fail("cannot print: %s", strerror(errno));
}

/* sdb reads through its cache where it cannot map the file. Other engines do not report it. */
static bool is_unmapped(const bench_stage *stage)
{
    for (const bench_counter *counter = stage->totals.at; counter->name; counter++)
        if (strcmp(counter->name, "file.mapped.bytes") == 0) return counter->value == 0;
    return false;
}

/* After a failure, a database that is kept stays as it is. Any other is started afresh. */
static void run_workloads(struct run *run, bench_stage *stage)
{
    const bench_flags *flags = &run->flags;
    bool has_mapped = false;

    print_head(run, stage);
    for (size_t i = 0; i < flags->workload_count; i++) {
        const bench_answer answer = run_workload(run, stage, i);

        has_mapped |= stage->totals.at[0].name && !is_unmapped(stage);
        if (answer == BENCH_OK) continue;
        fail(run, stage, flags->workloads[i]->name);
        if (flags->keep_db || flags->program->cancelled()) return;
        bench_stage_done(stage);
        bench_stage_init(stage, &run->config, stage->engine);
    }
    if (run->config.mmap_read && !run->config.direct && !has_mapped && is_unmapped(stage))
        bench_note(run->notes, "--mmap_read had no effect: no workload of %s read through a "
                               "mapping", stage->engine->name);
    if (flags->statistics && stage->engine->counters &&
        print_counters(run, stage, false) != BENCH_OK)
        fail(run, stage, "statistics");
}

static void run_engine(struct run *run, const bench_engine *engine)
{
    bench_stage stage;

    run->config = run->flags.config;
    bench_stage_init(&stage, &run->config, engine);
    if (bench_ownership_claim(&stage) != BENCH_OK ||
        (run->config.use_existing && resume(run, &stage) != BENCH_OK))
        fail(run, &stage, "open");
    else
        run_workloads(run, &stage);
    if (!run->flags.keep_db)
        bench_stage_done(&stage);
    else if (bench_stage_keep(&stage) != BENCH_OK)
        fail(run, &stage, "close");
}

static void run_engines(struct run *run)
{
    const bench_flags *flags = &run->flags;
    const bool has_fields = flags->json || flags->program->compares;

    bench_note_differences(run->notes, flags);
    if (has_fields)
        bench_report_head(&run->report, &flags->config, flags->engines, flags->engine_count);
    for (run->number = 1; run->number <= flags->repeat; run->number++) {
        if (run->number > 1 && !bench_flags_given(flags, "seed")) {
            run->flags.config.generator.seed = ++run->flags.config.seed;
            memset(run->report.sums, 0, sizeof run->report.sums);
        }
        for (size_t i = 0; i < flags->engine_count; i++) {
            run_engine(run, flags->engines[i]);
            if (flags->program->cancelled()) return;
        }
    }
    if (has_fields) (void)bench_report_end(&run->report);
    run->has_failed |= run->report.differences > 0;
}

/* Returns all that was written to a stream, or NULL. */
static char *read_back(FILE *stream)
{
    const long size = ftell(stream);
    char *text = size < 0 || ferror(stream) ? NULL : calloc(1, (size_t)size + 1);

    if (text && fseek(stream, 0, SEEK_SET) == 0 &&
        fread(text, 1, (size_t)size, stream) == (size_t)size)
        return text;
    free(text);
    return NULL;
}

static bench_answer run_with_report(struct run *run, const char *const *arguments)
{
    const char *path = run->flags.report;
    bench_answer answer = BENCH_OK;
    char *notes;

    run->notes = path ? tmpfile() : fopen("/dev/null", "w");
    if (!run->notes) return bench_fail("cannot create a temporary file: %s", strerror(errno));
    if (path) answer = bench_html_open(&run->html, path, run->report.program, arguments);
    if (answer == BENCH_OK) run_engines(run);
    notes = path ? read_back(run->notes) : NULL;
    (void)fclose(run->notes);
    if (path && !notes) answer = bench_fail("cannot keep the notes: %s", strerror(errno));
    if (run->html.file && bench_html_close(&run->html, notes ? notes : "") != BENCH_OK)
        answer = BENCH_FAILED;
    free(notes);
    return answer;
}

/* The default directory has a predictable name in a shared place, so it must be the user's own. */
static bench_answer make_root(bench_flags *flags, bool *out_is_new)
{
    const char *temporary = getenv("TMPDIR");
    char *root = flags->config.root;
    struct stat info;

    if (flags->db)
        (void)snprintf(root, BENCH_DIRECTORY_SIZE, "%s", flags->db);
    else if (snprintf(root, BENCH_DIRECTORY_SIZE, "%s/%s%ld",
                      temporary && *temporary ? temporary : "/tmp",
                      flags->keep_db ? "sdb-bench-" : "sdb_bench.",
                      flags->keep_db ? (long)geteuid() : (long)getpid()) >= BENCH_DIRECTORY_SIZE)
        return bench_fail("$TMPDIR is too long; use --db");
    *out_is_new = access(root, F_OK) != 0;
    if (!flags->db) (void)mkdir(root, 0700);
    if (!bench_directory_make(root))
        return bench_fail("cannot create the directory %s: %s", root, strerror(errno));
    if (flags->db || (lstat(root, &info) == 0 && S_ISDIR(info.st_mode) && info.st_uid == geteuid()))
        return BENCH_OK;
    return bench_fail("%s is a link or belongs to another user; use --db", root);
}

int bench_main(const bench_program *program, const char *const *arguments)
{
    struct run run = {.report = {.program = program->name, .places = program->engines,
                                 .place_count = program->engine_count}};
    bench_flags *flags = &run.flags;
    bool is_new_root = false;
    bench_answer answer;

    if (bench_flags_parse(program, arguments, flags) != BENCH_OK) {
        (void)fprintf(stderr, "%s: %s\n", program->name, bench_errmsg());
        return 2;
    }
    if (flags->help) {
        bench_flags_help(program);
        return 0;
    }
    run.report.json = flags->json;
    flags->config.progress_bar =
        flags->progress && !flags->config.progress_s && isatty(STDERR_FILENO);
    answer = make_root(flags, &is_new_root);
    if (answer == BENCH_OK && flags->disk)
        run.has_failed = !program->measure_disk(&flags->config, flags->block_size, &run.report);
    else if (answer == BENCH_OK)
        answer = run_with_report(&run, arguments);
    if (answer != BENCH_OK) (void)fprintf(stderr, "%s: %s\n", program->name, bench_errmsg());
    if (is_new_root) (void)rmdir(flags->config.root);
    return answer != BENCH_OK || run.has_failed;
}
