/* SPDX-License-Identifier: Apache-2.0 */
/* export_table.c: `sdb export --table` and `--query`, as CSV, TSV, JSON, JSON Lines or xlsx. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "sql-lite-frontend/api/text_export.h"
#include "tools/commands/commands.h"
#include "tools/common/progress.h"
#include "tools/common/query.h"
#include "tools/common/target.h"
#include "tools/common/tool_feature.h"

struct table_export {
    struct tool *tool;
    const struct args *args;
    struct text_export text;
    sdb_stmt *stmt;
    struct target target;
    struct progress progress;
    int done; /* of the last write */
};

static sdb_status write_exported_text(void *context, const void *data, size_t size)
{
    struct table_export *job = context;

    progress_at(&job->progress, job->text.rows, 0);
    job->done = target_write(&job->target, data, size);
    return job->done ? SDB_CANCELLED : SDB_OK;
}

static void note_renamed_column(void *context, unsigned column, const char *name)
{
    const struct table_export *job = context;

    tool_note("sdb: column %u repeats the name %s, and is written as %s", column + 1,
              sdb_stmt_name(job->stmt, column), name);
}

static int write_rows(struct table_export *job)
{
    sdb_status status;

    if (job->text.format == EXPORT_XLSX && job->target.file && isatty(fileno(job->target.file)))
        return tool_misuse(job->tool, "xlsx is binary, and is not written to a terminal");
    status = sdb__export_text(&job->text, job->stmt);
    return status == SDB_OK || job->done ? job->done : tool_fail_status(job->tool, status);
}

static int take_table_options(struct table_export *job, const char *target)
{
    static const enum option_id others[] = {OPTION_KEY, OPTION_COLUMNS, OPTION_SQLITE,
                                            OPTION_DOCUMENTS};
    const struct args *args = job->args;
    const char *name = transfer_format(args, target);
    bool is_json;

    if (!*name && (strcmp(target, "-") == 0 || strncmp(target, "/dev/", 5) == 0)) name = "csv";
    if (!sdb__export_choose(&job->text, name))
        return tool_misuse(job->tool, "cannot export a table as '%s'; use --format csv, tsv, json, "
                           "jsonl, xlsx or parquet", *name ? name : target);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (args_has(args, others[i]))
            return tool_misuse(job->tool, "--%s does not apply to a table or query",
                               args_option_name(others[i]));
    if (job->text.format != EXPORT_CSV &&
        (args_has(args, OPTION_SEPARATOR) || args_has(args, OPTION_NO_HEADER)))
        return tool_misuse(job->tool, "--separator and --no-header apply only to csv and tsv");
    if (args_has(args, OPTION_COMPRESSION) ||
        args_any(args, "row-group,parquet-version,nanoseconds,geometry"))
        return tool_misuse(job->tool, "--geometry, --nanoseconds, --compression, --row-group and "
                           "--parquet-version apply only to parquet");
    if (args_has(args, OPTION_GUARD) && args_has(args, OPTION_RAW))
        return tool_misuse(job->tool, "--guard and --raw cannot be used together");
    is_json = job->text.format == EXPORT_JSON || job->text.format == EXPORT_JSON_LINES;
    job->text.is_exact = args_given(args, "exact");
    job->text.keeps_byte_types = args_given(args, "exact-blobs") || (job->text.is_exact && is_json);
    if (job->text.keeps_byte_types && !is_json)
        return tool_misuse(job->tool, "--exact-blobs applies only to json and jsonl");
    job->text.omits_header = args_has(args, OPTION_NO_HEADER);
    job->text.is_raw = args_has(args, OPTION_RAW);
    return export_separator(job->tool, args, &job->text.separator);
}

static void report_export(const struct table_export *job, double seconds)
{
    if (job->text.guarded)
        tool_note("sdb: %s %s like a spreadsheet formula and got a leading apostrophe, which sdb "
                  "import removes; --raw writes cells unchanged", tool_number(job->text.guarded),
                  job->text.guarded == 1 ? "cell looks" : "cells look");
    if (strcmp(job->target.name, "-") == 0) return;
    if (args_has(job->args, OPTION_JSON))
        (void)printf("{\"rows\":%llu,\"guarded\":%llu,\"seconds\":%.6f}\n",
                     (unsigned long long)job->text.rows, (unsigned long long)job->text.guarded,
                     seconds);
    else
        (void)printf("exported %s %s to %s: %s\n", tool_number(job->text.rows),
                     job->text.rows == 1 ? "row" : "rows", job->target.name,
                     tool_duration(seconds));
}

static int run_export(struct table_export *job, const char *target)
{
    int done = target_open_for(&job->target, job->tool, target, args_has(job->args, OPTION_FORCE),
                               job->stmt);
    double seconds;

    progress_begin(&job->progress, "exporting", PROGRESS_ROWS);
    if (!done) done = target_close(&job->target, write_rows(job));
    seconds = progress_end(&job->progress);
    if (!done) report_export(job, seconds);
    return done;
}

int export_table(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                 const char *target)
{
    struct table_export job = {
        .tool = tool, .args = args,
        .text = {.write = write_exported_text, .on_rename = note_renamed_column, .context = &job}};
    sdb_sql *sql = NULL;
    int done;

    if (features_require_transfer(tool, args, target)) return STATUS_FAILED;
    EACH_TOOL_WITH(feature, export_table)
        if (strcasecmp(transfer_format(args, target), (*feature)->table_format) == 0)
            return (*feature)->export_table(tool, db, args, table, target);
    done = take_table_options(&job, target);
    if (!done) done = query_open(tool, db, table, args_text(args, OPTION_QUERY), &sql, &job.stmt);
    if (!done) done = run_export(&job, target);
    sdb_stmt_free(job.stmt);
    sdb_sql_close(sql);
    return done;
}
