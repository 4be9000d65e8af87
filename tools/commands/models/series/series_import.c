/* SPDX-License-Identifier: Apache-2.0 */
/* series_import.c: `sdb import FILE SOURCE.lp`. */
#include <sdb/series.h>
#include <string.h>
#include <unistd.h>

#include "engine/formats/tabular/import_config.h"
#include "tools/common/bytebuf.h"
#include "tools/common/import_options.h"
#include "tools/commands/models/series/series_transfer.h"

bool series_is_selected(const struct args *args)
{
    const char *path = args->operand[args->count - 1].text;

    if (args_has(args, OPTION_FORMAT)) return strcmp(args_text(args, OPTION_FORMAT), "influx") == 0;
    return args_given(args, "precision") || args_given(args, "skip-strings") ||
           sdb__path_has_extension(path, ".lp") || sdb__path_has_extension(path, ".line");
}

int series_precision(const struct tool *tool, const struct args *args, int64_t *out_ns)
{
    static const char *const names[] = {"ns", "us", "ms", "s"};
    const char *name = args_value(args, "precision");

    *out_ns = name ? 1 : 0;
    for (size_t i = 0; name && i < sizeof names / sizeof *names; i++, *out_ns *= 1000)
        if (strcmp(name, names[i]) == 0) return STATUS_DONE;
    return name ? tool_misuse(tool, "--precision must be ns, us, ms or s") : STATUS_DONE;
}

int series_refuse_options(const struct tool *tool, const struct args *args, option_set accepted)
{
    const char *other = args_other(args, accepted | ACCEPT_OPENING | ACCEPT(FORMAT) | ACCEPT(TABLE),
                                   "precision,skip-strings");

    if (other) return tool_misuse(tool, "--%s does not apply to line protocol", other);
    return args->count == 2 ? STATUS_DONE
                            : tool_misuse(tool, "line protocol needs a database and one file");
}

static void report(const struct args *args, const sdb_series_result *r, double seconds)
{
    if (args_has(args, OPTION_JSON)) {
        (void)printf("{\"rows\":%llu,\"values\":%llu,\"tables\":%llu,\"expired\":%llu,"
                     "\"skipped\":%llu,\"skipped_strings\":%llu,\"seconds\":%.6f}\n",
                     (unsigned long long)r->rows, (unsigned long long)r->values,
                     (unsigned long long)r->tables, (unsigned long long)r->expired_rows,
                     (unsigned long long)r->skipped_lines, (unsigned long long)r->skipped_strings,
                     seconds);
        return;
    }
    (void)printf("imported %s row%s into %s table%s: %s, %s values/s\n", tool_number(r->rows),
                 r->rows == 1 ? "" : "s", tool_number(r->tables), r->tables == 1 ? "" : "s",
                 tool_duration(seconds),
                 tool_number((uint64_t)((double)r->values / (seconds > 0 ? seconds : 1))));
    if (r->skipped_lines) tool_note("sdb: bad lines skipped: %s", tool_number(r->skipped_lines));
    if (r->skipped_strings)
        tool_note("sdb: string fields skipped: %s", tool_number(r->skipped_strings));
    if (r->expired_rows)
        tool_note("sdb: rows older than their table's retention, which only rollups keep: %s",
                  tool_number(r->expired_rows));
}

static int stop_if_interrupted(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    (void)done;
    (void)total;
    return tool_interrupted();
}

static int load(struct tool *tool, sdb_db *db, const struct args *args,
                const sdb_import_options *input, const sdb_series_options *options)
{
    struct import_feedback *feedback = input->context;
    const char *source = import_path(args->operand[1].text);
    sdb_series_result result = {.size = sizeof result};
    sdb_sql *sql = NULL;
    sdb_status status = sdb_sql_open(db, NULL, &sql);
    int done = STATUS_DONE;
    double seconds;

    if (status == SDB_OK) status = sdb_series_import(sql, source, input, options, &result);
    /* The process ends now, so the background thread would not get to it. */
    if (status == SDB_OK && sdb_series_compact(sql, stop_if_interrupted, NULL) != SDB_OK)
        tool_note("sdb: the rows are committed, but not yet compacted: %s", sdb_errmsg());
    seconds = progress_end(&feedback->progress);
    if (status == SDB_OK)
        report(args, &result, seconds);
    else if (status == SDB_CANCELLED)
        done = tool_fail(tool, "interrupted; nothing was imported");
    else
        done = tool_fail_status(tool, status);
    sdb_sql_close(sql);
    return done;
}

int series_import(struct tool *tool, const struct args *args)
{
    sdb_series_options options = SDB_SERIES_OPTIONS_INIT;
    const char *path = args->operand[0].text;
    const bool is_new = access(path, F_OK) != 0;
    struct import_feedback feedback;
    sdb_import_options input;
    sdb_db *db;
    int done = series_refuse_options(
        tool, args, ACCEPT_ENCODING | ACCEPT(KEEP_GOING) | ACCEPT(JSON));

    if (!done) done = args_opening(tool, args);
    if (!done) done = series_precision(tool, args, &options.precision_ns);
    if (!done) done = import_options_from_args(tool, args, &feedback, &input);
    if (!done) done = tool_open(tool, path, TOOL_MAKE, &db);
    if (done) return done;
    options.table = args_text(args, OPTION_TABLE);
    options.flags = args_given(args, "skip-strings") ? SDB_SERIES_SKIP_STRINGS : 0;
    done = load(tool, db, args, &input, &options);
    if (done && is_new) (void)unlink(path); /* while it is still locked */
    return tool_close(tool, db, done);
}
