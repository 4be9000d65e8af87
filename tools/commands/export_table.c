/* SPDX-License-Identifier: Apache-2.0 */
/*
 * export_table.c: `sdb export --table` and `--query`, as CSV, TSV, JSON or JSON Lines.
 *
 * The output is meant to load again with the same types: booleans are true and false, reals keep
 * all their digits, and in CSV an empty cell is NULL while "" is empty text. Memory holds one row.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/commands/commands.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/progress.h"
#include "tools/common/query.h"
#include "tools/common/target.h"
#include "tools/common/tool_feature.h"
#include "tools/formats/jsonscan.h"
#include "tools/output/sheet.h"

enum { FLUSH_BYTES = 256 << 10 };
enum table_format { TABLE_CSV, TABLE_TSV, TABLE_JSON, TABLE_JSONL };

struct result_column {
    char *name; /* unique in the result */
    bool is_boolean, is_json;
};

struct table_export {
    struct tool *tool;
    const struct args *args;
    enum table_format format;
    char separator;
    sdb_stmt *stmt;
    struct result_column *columns;
    unsigned count;
    struct target target;
    struct bytebuf out;
    uint64_t rows, guarded;
};

/* ---- cells -------------------------------------------------------------------------------- */

/* Any common separator is quoted, so that a reader that guesses the separator is not misled. */
static bool needs_quotes(const char *text, size_t size, char separator)
{
    if (!size || text[0] == ' ' || text[size - 1] == ' ' || text[0] == '\357') return true;
    for (size_t i = 0; i < size; i++) {
        char byte = text[i];

        if (byte == separator || byte == '"' || byte == ',' || byte == ';' || byte == '|' ||
            (unsigned char)byte < ' ')
            return true;
    }
    return false;
}

static void add_csv_text(struct table_export *job, const char *text, size_t size)
{
    size_t from = job->out.size;

    if (needs_quotes(text, size, job->separator))
        bytebuf_add_quoted(&job->out, text, size, '"');
    else
        bytebuf_add(&job->out, text, size);
    if (args_has(job->args, OPTION_RAW) || !escape_needs_guard(text, size)) return;
    escape_guard_row(&job->out, from, job->separator);
    job->guarded++;
}

/* Numbers and booleans have the same form in all formats. Returns false for other values. */
static bool add_number(struct table_export *job, unsigned column, sdb_type type)
{
    if (type == SDB_REAL) {
        sheet_add_real(&job->out, sdb_stmt_real(job->stmt, column));
    } else if (type == SDB_INTEGER) {
        int64_t value = sdb_stmt_int(job->stmt, column);
        sdb_slice text = sdb_stmt_text(job->stmt, column);

        if (job->columns[column].is_boolean && (value == 0 || value == 1))
            bytebuf_add_text(&job->out, value ? "true" : "false");
        else
            bytebuf_add(&job->out, text.data, text.size);
    }
    return type == SDB_REAL || type == SDB_INTEGER;
}

static void add_csv_row(struct table_export *job)
{
    size_t from = job->out.size;

    for (unsigned i = 0; i < job->count; i++) {
        sdb_type type = sdb_stmt_type(job->stmt, i);
        sdb_slice text;

        if (i) bytebuf_add_byte(&job->out, job->separator);
        if (type == SDB_NULL || add_number(job, i, type)) continue;
        text = sdb_stmt_text(job->stmt, i);
        if (type == SDB_TEXT) {
            add_csv_text(job, text.data, text.size);
        } else {
            bytebuf_add_text(&job->out, "\\x");
            encode_hex(&job->out, text.data, text.size);
        }
    }
    /* Readers skip a blank line, so a row of one NULL is written as empty text. */
    bytebuf_add_text(&job->out, job->out.size == from ? "\"\"\n" : "\n");
}

/* The text of a JSON column, if it is an object or array. Line ends in it are white space. */
static bool add_nested_json(struct table_export *job, const char *name, sdb_slice text)
{
    const char *bytes = text.data;
    struct json_error error;

    if (!text.size || (*bytes != '{' && *bytes != '[') || !json_check(bytes, text.size, &error))
        return false;
    encode_json(&job->out, name, strlen(name));
    bytebuf_add_byte(&job->out, ':');
    for (size_t i = 0; i < text.size; i++)
        if (bytes[i] != '\n' && bytes[i] != '\r') bytebuf_add_byte(&job->out, bytes[i]);
    return true;
}

static void add_json_row(struct table_export *job)
{
    if (job->format == TABLE_JSON) bytebuf_add_text(&job->out, job->rows ? ",\n" : "\n");
    for (unsigned i = 0; i < job->count; i++) {
        const struct result_column *column = &job->columns[i];
        sdb_type type = sdb_stmt_type(job->stmt, i);

        bytebuf_add_byte(&job->out, i ? ',' : '{');
        if (type == SDB_TEXT || type == SDB_BLOB) {
            sdb_slice text = sdb_stmt_text(job->stmt, i);

            if (type == SDB_BLOB || !column->is_json || !add_nested_json(job, column->name, text))
                encode_json_member(&job->out, column->name, text.data, text.size);
            continue;
        }
        encode_json(&job->out, column->name, strlen(column->name));
        bytebuf_add_byte(&job->out, ':');
        if (!add_number(job, i, type)) bytebuf_add_text(&job->out, "null");
    }
    bytebuf_add_text(&job->out, job->format == TABLE_JSON ? "}" : "}\n");
}

/* ---- columns ------------------------------------------------------------------------------ */

/* Whether an earlier column has the name. A new name must also differ from later columns. */
static bool is_taken(const struct table_export *job, unsigned column, const char *name, bool is_new)
{
    for (unsigned i = 0; i < (is_new ? job->count : column); i++)
        if (strcmp(i < column ? job->columns[i].name : sdb_stmt_name(job->stmt, i), name) == 0)
            return true;
    return false;
}

/* Most JSON readers keep only one of two members with the same name. */
static char *unique_name(const struct table_export *job, unsigned column)
{
    const char *name = sdb_stmt_name(job->stmt, column);
    unsigned number = 1;
    char *renamed = NULL;

    if (job->format <= TABLE_TSV || !is_taken(job, column, name, false)) return strdup(name);
    for (unsigned i = 0; i < column; i++) number += strcmp(sdb_stmt_name(job->stmt, i), name) == 0;
    do {
        free(renamed);
        if (asprintf(&renamed, "%s_%u", name, number++) < 0) return NULL;
    } while (is_taken(job, column, renamed, true));
    tool_note("sdb: column %u repeats the name %s, and is written as %s", column + 1, name,
              renamed);
    return renamed;
}

static int describe_columns(struct table_export *job)
{
    job->columns = calloc(job->count, sizeof *job->columns);
    for (unsigned i = 0; job->columns && i < job->count; i++) {
        const char *declared = sdb_stmt_declared(job->stmt, i);
        struct result_column *column = &job->columns[i];

        column->is_boolean = declared && strncasecmp(declared, "BOOL", 4) == 0;
        column->is_json = declared && strncasecmp(declared, "JSON", 4) == 0;
        column->name = unique_name(job, i);
        if (!column->name) return tool_fail(job->tool, "out of memory");
    }
    return job->columns ? STATUS_DONE : tool_fail(job->tool, "out of memory");
}

static void add_header(struct table_export *job)
{
    if (job->format == TABLE_JSON) bytebuf_add_byte(&job->out, '[');
    if (job->format > TABLE_TSV || args_has(job->args, OPTION_NO_HEADER)) return;
    for (unsigned i = 0; i < job->count; i++) {
        if (i) bytebuf_add_byte(&job->out, job->separator);
        add_csv_text(job, job->columns[i].name, strlen(job->columns[i].name));
    }
    bytebuf_add_byte(&job->out, '\n');
}

/* ---- the command -------------------------------------------------------------------------- */

static int write_rows(struct table_export *job, struct progress *progress)
{
    sdb_status status = SDB_END;
    int done = STATUS_DONE;

    add_header(job);
    while (!done && (status = sdb_stmt_step(job->stmt)) == SDB_OK) {
        if (job->format <= TABLE_TSV)
            add_csv_row(job);
        else
            add_json_row(job);
        job->rows++;
        if (job->out.size < FLUSH_BYTES && !job->out.failed) continue;
        progress_at(progress, job->rows, 0);
        done = target_flush(&job->target, &job->out);
    }
    if (done) return done;
    if (status != SDB_END) return tool_fail_status(job->tool, status);
    if (job->format == TABLE_JSON) bytebuf_add_text(&job->out, job->rows ? "\n]\n" : "]\n");
    return target_flush(&job->target, &job->out);
}

static int take_table_options(struct table_export *job, const char *target)
{
    static const struct {
        const char *name;
        enum table_format format;
    } formats[] = {{"csv", TABLE_CSV},     {"tsv", TABLE_TSV},      {"json", TABLE_JSON},
                   {"jsonl", TABLE_JSONL}, {"ndjson", TABLE_JSONL}, {NULL, TABLE_CSV}};
    static const enum option_id others[] = {OPTION_KEY, OPTION_COLUMNS, OPTION_SQLITE,
                                            OPTION_DOCUMENTS};
    const struct args *args = job->args;
    const char *name = transfer_format(args, target);
    size_t i = 0;

    if (!*name && (strcmp(target, "-") == 0 || strncmp(target, "/dev/", 5) == 0)) name = "csv";
    while (formats[i].name && strcasecmp(formats[i].name, name) != 0) i++;
    if (!formats[i].name)
        return tool_misuse(job->tool, "cannot export a table as '%s'; use --format csv, tsv, json, "
                           "jsonl or parquet", *name ? name : target);
    job->format = formats[i].format;
    for (i = 0; i < sizeof others / sizeof *others; i++)
        if (args_has(args, others[i]))
            return tool_misuse(job->tool, "--%s does not apply to a table or query",
                               args_option_name(others[i]));
    if (job->format > TABLE_TSV &&
        (args_has(args, OPTION_SEPARATOR) || args_has(args, OPTION_NO_HEADER)))
        return tool_misuse(job->tool, "--separator and --no-header apply only to csv and tsv");
    if (args_has(args, OPTION_COMPRESSION) || args_any(args, "row-group,parquet-version"))
        return tool_misuse(job->tool, "--compression, --row-group and --parquet-version apply only "
                           "to parquet");
    if (args_has(args, OPTION_GUARD) && args_has(args, OPTION_RAW))
        return tool_misuse(job->tool, "--guard and --raw cannot be used together");
    job->separator = job->format == TABLE_TSV ? '\t' : ',';
    return export_separator(job->tool, args, &job->separator);
}

static void report_export(const struct table_export *job, double seconds)
{
    if (job->guarded)
        tool_note("sdb: %s %s like a spreadsheet formula and got a leading apostrophe, which sdb "
                  "import removes; --raw writes cells unchanged", tool_number(job->guarded),
                  job->guarded == 1 ? "cell looks" : "cells look");
    if (strcmp(job->target.name, "-") == 0) return;
    if (args_has(job->args, OPTION_JSON))
        (void)printf("{\"rows\":%llu,\"guarded\":%llu,\"seconds\":%.6f}\n",
                     (unsigned long long)job->rows, (unsigned long long)job->guarded, seconds);
    else
        (void)printf("exported %s %s to %s: %s\n", tool_number(job->rows),
                     job->rows == 1 ? "row" : "rows", job->target.name, tool_duration(seconds));
}

static int run_export(struct table_export *job, const char *target)
{
    struct progress progress;
    double seconds;
    int done;

    job->count = sdb_stmt_columns(job->stmt);
    job->out.limit = (size_t)16 << 30; /* the largest value with every byte escaped */
    done = describe_columns(job);
    if (!done)
        done = target_open(&job->target, job->tool, target, args_has(job->args, OPTION_FORCE));
    progress_begin(&progress, "exporting", PROGRESS_ROWS);
    if (!done) done = target_close(&job->target, write_rows(job, &progress));
    seconds = progress_end(&progress);
    if (!done) report_export(job, seconds);
    for (unsigned i = 0; job->columns && i < job->count; i++) free(job->columns[i].name);
    free(job->columns);
    bytebuf_done(&job->out);
    return done;
}

int export_table(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                 const char *target)
{
    struct table_export job = {.tool = tool, .args = args};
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
