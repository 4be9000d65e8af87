/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_cypher.c: `sdb cypher FILE QUERY`.
 *
 * All statements are first prepared on an empty database in memory. A mistake in any of them is so
 * reported before one has run, and the file is opened for writing, or created, only if one writes.
 */
#include <sdb/hook.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sql-lite-frontend/schema/file_access.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/import_options.h"
#include "tools/common/lifetime.h"
#include "tools/commands/models/cypher/cypher_tool.h"
#include "tools/common/tool_feature.h"

const char cypher_details[] =
    "QUERY is one or more statements, separated by semicolons; - reads them from standard input.\n"
    "Each statement is a transaction of its own. The first write creates the file and the graph.\n"
    "--param gives the value of $NAME as JSON: --param age=30 --param 'name=\"Ann\"'.\n"
    "Rows are printed as a table, or with --json or --csv. In CSV, lists, maps and graph elements\n"
    "are JSON, and text that a spreadsheet would run as a formula gets a leading apostrophe,\n"
    "unless --raw is given. A summary of the changes goes to standard error.";

enum { WRAP_COLUMNS = 4096 }; /* where cells need not fit a screen side by side */

struct job {
    struct tool *tool;
    const struct args *args;
    sdb_cypher_options options;
    sdb_sql *sql;
    struct bytebuf text, row;
    bool is_trial; /* statements are prepared, but not run */
    bool writes;
};

/* ---- output ------------------------------------------------------------------------------- */

/* Appends a value that is not a string. */
static void add_bare(struct bytebuf *to, sdb_stmt *stmt, unsigned column)
{
    sdb_slice text;

    if (sdb_cypher_column_type(stmt, column) == SDB_CYPHER_BOOLEAN) {
        bytebuf_add_text(to, sdb_stmt_int(stmt, column) ? "true" : "false");
    } else if (sdb_stmt_type(stmt, column) == SDB_REAL) {
        encode_real(to, sdb_stmt_real(stmt, column));
    } else {
        text = sdb_stmt_text(stmt, column);
        bytebuf_add(to, text.data, text.size);
    }
}

static void add_json_row(struct bytebuf *to, sdb_stmt *stmt)
{
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        bytebuf_add_byte(to, i ? ',' : '{');
        sheet_add_json_member(to, stmt, i);
    }
    bytebuf_add_text(to, "}\n");
}

/* Null is an empty cell, and the empty string is "". */
static void add_csv_row(struct job *job, sdb_stmt *stmt, bool is_header)
{
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const char *name = sdb_stmt_name(stmt, i);
        const bool is_text = is_header || sdb_stmt_type(stmt, i) == SDB_TEXT;
        const sdb_slice text = is_header ? (sdb_slice){name, strlen(name)}
                               : is_text ? sdb_stmt_text(stmt, i) : (sdb_slice){NULL, 0};
        const unsigned char *bytes = text.data;
        bool needs_quotes = !text.size;

        if (i) bytebuf_add_byte(&job->row, ',');
        for (size_t at = 0; at < text.size; at++)
            needs_quotes |= bytes[at] <= ' ' || strchr(",;\"", bytes[at]);
        if (!is_text)
            add_bare(&job->row, stmt, i);
        else if (needs_quotes)
            bytebuf_add_quoted(&job->row, text.data, text.size, '"');
        else
            bytebuf_add(&job->row, text.data, text.size);
    }
    if (!args_has(job->args, OPTION_RAW)) escape_guard_row(&job->row, 0, ',');
    bytebuf_add_text(&job->row, job->row.size ? "\n" : "\"\"\n");
}

static bool print_row(struct job *job, sdb_stmt *stmt, bool is_header)
{
    bytebuf_clear(&job->row);
    if (args_has(job->args, OPTION_CSV))
        add_csv_row(job, stmt, is_header);
    else
        add_json_row(&job->row, stmt);
    if (job->row.failed) return !tool_fail(job->tool, "a row is too large to print");
    if (escape_write(stdout, job->row.data, job->row.size)) return true;
    tool_output_failed();
    return false;
}

static void print_summary(const sdb_stmt *stmt)
{
    static const char *const words[][3] = {
        {"node", "nodes", "created"},          {"node", "nodes", "deleted"},
        {"relationship", "relationships", "created"}, {"relationship", "relationships", "deleted"},
        {"property", "properties", "set"},     {"label", "labels", "added"},
        {"label", "labels", "removed"},        {"index", "indexes", "created"},
        {"index", "indexes", "dropped"}};
    struct bytebuf line = {0};

    for (int i = 0; i <= SDB_CYPHER_INDEXES_DROPPED; i++) {
        const uint64_t count = sdb_cypher_count(stmt, (sdb_cypher_counter)i);

        if (count)
            bytebuf_add_format(&line, "%s%s %s %s", line.size ? ", " : "", tool_number(count),
                               words[i][count != 1], words[i][2]);
    }
    tool_flush_output();
    tool_note("%s", line.size ? bytebuf_text(&line) : "no changes");
    bytebuf_done(&line);
}

/* ---- statements --------------------------------------------------------------------------- */

/* Reports an error, with its line and column counted from the start of the whole text. */
static int fail_at(const struct job *job, sdb_status status, const char *statement)
{
    const char *message = sdb_errmsg();
    unsigned long line, column;
    char *rest;

    if (strncmp(message, "line ", 5) != 0) return tool_fail_status(job->tool, status);
    line = strtoul(message + 5, &rest, 10);
    column = strtoul(rest + strlen(", column "), &rest, 10);
    for (const char *c = statement; line == 1 && c > job->text.data && c[-1] != '\n'; c--)
        column += (c[-1] & 0xc0) != 0x80;
    for (const char *c = job->text.data; c < statement; c++) line += *c == '\n';
    return tool_fail(job->tool, "line %lu, column %lu%s", line, column, rest);
}

static int bind_parameters(const struct job *job, sdb_stmt *stmt)
{
    for (unsigned number = 1; number <= sdb_stmt_params(stmt); number++) {
        const char *name = sdb_stmt_param_name(stmt, number) + 1, *json = NULL, *given;
        const size_t size = strlen(name);

        for (size_t i = 0; (given = args_nth(job->args, "param", i)); i++)
            if (strncmp(given, name, size) == 0 && given[size] == '=') json = given + size + 1;
        if (!json && cypher_is_plan(stmt)) continue; /* EXPLAIN needs no values */
        if (!json)
            return tool_misuse(job->tool, "$%s has no value; add --param %s=JSON", name, name);
        if (sdb_cypher_bind_json(stmt, number, json, strlen(json)) != SDB_OK)
            return tool_misuse(job->tool, "--param %s: %s; a string needs double quotes, as in "
                               "--param '%s=\"text\"'", name, sdb_errmsg(), name);
    }
    return STATUS_DONE;
}

static int run_statement(struct job *job, sdb_stmt *stmt, const char *text)
{
    const bool is_table = job->options.notation == SDB_CYPHER_DISPLAY && sdb_stmt_columns(stmt);
    struct sheet_style style = {.headers = !args_has(job->args, OPTION_NO_HEADER),
                                .headers_set = true, .null = "null"};
    sdb_status status = sdb_stmt_step(stmt);
    struct sheet sheet;
    bool good = true;

    sheet_choose(&style, SHEET_COLUMN);
    if (cypher_is_plan(stmt)) cypher_plan_style(&style);
    if (!isatty(STDOUT_FILENO) || sdb_stmt_columns(stmt) == 1) style.wrap = WRAP_COLUMNS;
    if (is_table) sheet_begin(&sheet, &style, stmt, stdout);
    if (status >= SDB_OK && sdb_stmt_columns(stmt) && style.headers &&
        args_has(job->args, OPTION_CSV))
        good = print_row(job, stmt, true);
    while (good && status == SDB_OK) {
        good = is_table ? sheet_row(&sheet) : print_row(job, stmt, false);
        if (good) status = sdb_stmt_step(stmt);
    }
    if (is_table) good = sheet_end(&sheet) && good;
    if (status < SDB_OK) return fail_at(job, status, text);
    if (!sdb_stmt_reads_only(stmt)) print_summary(stmt);
    return good ? STATUS_DONE : STATUS_FAILED;
}

static int run_all(struct job *job, sdb_db *db)
{
    const char *text = bytebuf_text(&job->text), *end = text + job->text.size;
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_status status;
    int done = STATUS_DONE;

    options.time_ms = job->tool->statement_ms;
    status = sdb_sql_open(db, &options, &job->sql);
    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    sdb_sql_on_progress(job->sql, tool_poll_interrupt, NULL);
    sdb_sql_on_warning(job->sql, tool_warn, NULL);
    sdb__file_access_reset(job->sql, false); /* the command opens the file read-only by itself */
    EACH_TOOL_WITH(feature, connect) /* for the notices of LOAD CSV */
        if (status == SDB_OK) status = (*feature)->connect(job->sql);
    if (status != SDB_OK) done = tool_fail_status(job->tool, status);
    for (size_t size = 0; !done && text < end; text += size) {
        sdb_stmt *stmt = NULL;

        status = sdb_cypher_prepare(job->sql, &job->options, text, (size_t)(end - text), &stmt,
                                    &size);
        if (status != SDB_OK) done = fail_at(job, status, text);
        if (!stmt) continue;
        job->writes |= !sdb_stmt_reads_only(stmt);
        done = bind_parameters(job, stmt);
        if (!done && !job->is_trial) done = run_statement(job, stmt, text);
        sdb_stmt_free(stmt);
    }
    sdb_sql_close(job->sql);
    return done;
}

static int read_query(struct job *job, const struct args *args, const struct word *query)
{
    if (strcmp(query->text, "-") != 0)
        bytebuf_add(&job->text, query->text, query->size);
    else if (import_read_text(job->tool, args, "-", &job->text))
        return STATUS_FAILED;
    return job->text.failed ? tool_fail(job->tool, "the query is too large") : STATUS_DONE;
}

static int check_options(struct tool *tool, const struct args *args)
{
    const char *given;

    if (args_has(args, OPTION_JSON) && args_has(args, OPTION_CSV))
        return tool_misuse(tool, "give --json or --csv, not both");
    for (size_t i = 0; (given = args_nth(args, "param", i)); i++)
        if (!strchr(given, '=')) return tool_misuse(tool, "--param takes NAME=JSON, got %s", given);
    return lifetime_duration(tool, args, OPTION_TIME_LIMIT, &tool->statement_ms);
}

static int run_trial(struct job *job)
{
    sdb_db *db;
    const sdb_status status = sdb_open(":memory:", NULL, &db);
    int done;

    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    job->is_trial = true;
    done = run_all(job, db);
    job->is_trial = false;
    return sdb_close(db) == SDB_OK ? done : STATUS_FAILED;
}

int cmd_cypher(struct tool *tool, const struct args *args)
{
    const bool is_table = !args_has(args, OPTION_JSON) && !args_has(args, OPTION_CSV);
    const char *path = args->operand[0].text;
    struct job job = {tool, args, .options = SDB_CYPHER_OPTIONS_INIT};
    sdb_db *db = NULL;
    int done = check_options(tool, args);

    job.options.graph = args_value(args, "graph");
    job.options.notation = is_table ? SDB_CYPHER_DISPLAY : SDB_CYPHER_JSON;
    if (!done) done = args_opening(tool, args);
    if (!done) done = read_query(&job, args, &args->operand[1]);
    if (!done) done = run_trial(&job);
    if (!done)
        done = tool_open(tool, path,
                         job.writes || strcmp(path, ":memory:") == 0 ? TOOL_MAKE : TOOL_READ, &db);
    if (!done) done = tool_close(tool, db, run_all(&job, db));
    bytebuf_done(&job.text);
    bytebuf_done(&job.row);
    return done;
}

static enum value_form cypher_value_form(const sdb_stmt *stmt, unsigned column)
{
    const sdb_cypher_type type = sdb_cypher_column_type(stmt, column);

    if (type == SDB_CYPHER_BOOLEAN) return FORM_BOOLEAN;
    return type == SDB_CYPHER_STRING ? FORM_SQL : FORM_JSON;
}

static void style_plans(const sdb_stmt *stmt, struct sheet_style *style)
{
    if (cypher_is_plan(stmt)) cypher_plan_style(style);
}

static const struct tool_language cypher_language = {
    .starts = cypher_starts,
    .prepare = cypher_shell_prepare,
    .adjust_style = style_plans,
    .line_comment = "//",
    .has_backslash_escapes = true,
};

static const struct command cypher_subcommands[] = {
    {"cypher", "FILE QUERY",
     "Run openCypher statements on a graph",
     cypher_details, ACCEPT_CYPHER, 2, 2, cmd_cypher},
    {0},
};

static const struct tool_option cypher_tool_options[] = {
    {"param", "NAME=JSON", "value of a query parameter; repeatable",
     .commands = "cypher", .is_repeatable = true, .rank = 30},
    {0},
};

const struct tool_feature tool_feature_cypher = {
    .options = cypher_tool_options,
    .commands = cypher_subcommands,
    .group = HELP_DATA,
    .language = &cypher_language,
    .value_form = cypher_value_form,
};
