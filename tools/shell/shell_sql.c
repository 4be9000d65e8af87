/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_sql.c: SQL in the shell.
 *
 * Idea: the transaction that `begin` starts is SQL's, and the key-value commands work in it too.
 * Not here: which commands are SQL, and where they end (reader.h).
 */
#include <sdb/connection.h>
#include <sdb/hook.h>
#include <sdb/locking.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "sql-lite-frontend/api/stmt_meaning.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "tools/commands/commands.h"
#include "tools/common/tool_feature.h"
#include "tools/shell/shell.h"

/* Shows a person that a statement is at work, until its first row; Ctrl-C ends it. */
static int at_work(void *context)
{
    enum { ROWS = 128 }; /* sdb_sql_on_progress */
    struct shell *shell = context;

    shell->worked += ROWS;
    if (shell->waits) progress_at(&shell->progress, shell->worked, 0);
    return tool_interrupted();
}

static void end_waiting(struct shell *shell)
{
    if (shell->waits) (void)progress_end(&shell->progress);
    shell->waits = false;
}

/* PRAGMA busy_timeout is another name for .timeout. */
static int busy_timeout(void *context, int ms)
{
    struct tool *tool = context;

    if (ms >= 0) tool->busy_ms = ms;
    return tool->busy_ms;
}

/* A file that is only write-protected restricts nothing. */
static void set_file_access(const struct shell *shell)
{
    if (shell->tool->allows_files) (void)sdb_sql_feature(shell->sql, SDB_FEATURE_FILES, 1);
    else sdb__file_access_reset(shell->sql, shell->asked_readonly);
}

int shell_sql_open(struct shell *shell)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_status status = SDB_OK;

    options.time_ms = shell->tool->statement_ms;
    options.busy_timeout = busy_timeout;
    options.context = shell->tool;
    if (!shell->sql) {
        status = sdb_sql_open(shell->db, &options, &shell->sql);
        if (status == SDB_OK) sdb_sql_use_locks(shell->sql);
        if (status == SDB_OK) set_file_access(shell);
        if (status == SDB_OK && shell->tool->distrusts_schema)
            (void)sdb_sql_feature(shell->sql, SDB_FEATURE_TRUSTED_SCHEMA, 0);
        if (status == SDB_OK) status = shell_functions(shell);
    }
    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    sdb_sql_on_progress(shell->sql, at_work, shell);
    sdb_sql_on_warning(shell->sql, tool_warn, NULL);
    sdb_sql_on_omission(shell->sql, kinds_note_omission, NULL);
    return STATUS_DONE;
}

/* If the schema cannot be read, the statement that is being scanned reports why. */
bool shell_is_standard(void *context)
{
    struct shell *shell = context;
    sdb_stmt *stmt = NULL;
    const struct shell_backend *backend = shell->tool->backend;
    bool is_standard;

    if (!shell->db || shell_sql_open(shell) != STATUS_DONE) return false;
    if (backend) return backend->is_standard(shell);
    if (sdb_stmt_prepare(shell->sql, "SELECT 1", SDB_SQL_WHOLE, &stmt, NULL) != SDB_OK)
        return false;
    is_standard = sdb_stmt_is_standard(stmt);
    sdb_stmt_free(stmt);
    return is_standard;
}

int shell_sql_ready(struct shell *shell)
{
    int done = shell_sql_open(shell);

    if (done || !shell->txn || !shell->txn_reads) return done;
    return tool_fail(shell->tool, "SQL cannot run inside 'begin read'; end it with rollback first");
}

void shell_sql_close(struct shell *shell)
{
    if (shell->sql && !shell->txn_reads) shell->txn = NULL; /* it was the connection's */
    /* .open and .restore replace the connection, which must not end the protection. */
    if (shell->sql)
        shell->tool->distrusts_schema =
            !sdb_sql_feature(shell->sql, SDB_FEATURE_TRUSTED_SCHEMA, -1);
    shell_vtab_forget(shell);
    shell_extensions_close(shell);
    sdb_sql_close(shell->sql);
    shell->sql = NULL;
}

sdb_status shell_sql_run(struct shell *shell, const char *statement)
{
    sdb_status status = sdb_sql_exec(shell->sql, statement, NULL, NULL);

    shell->txn = sdb_sql_txn(shell->sql);
    shell_unlock(shell);
    shell_vtab_forget(shell);
    return status;
}

/* ---- rows --------------------------------------------------------------------------------- */

/* Runs one statement, and prints what it gives. */
static int run_one(struct shell *shell, sdb_stmt *stmt)
{
    sdb_status status = shell_output_narrow(shell, stmt);
    struct sheet sheet = {0};
    bool good = true;

    if (status == SDB_OK) status = shell_lock(shell, stmt);
    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    if (sdb_stmt_columns(stmt)) sheet_begin(&sheet, &shell->style, stmt, stdout);
    progress_begin(&shell->progress, "working", PROGRESS_ROWS);
    shell->worked = 0;
    shell->waits = shell->interactive;
    while (good && !tool_interrupted() && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        if (!sheet.fits) end_waiting(shell); /* a fitted table appears after its last row */
        good = sheet_row(&sheet);
        if (sheet.pager_has_quit && sdb_stmt_reads_only(stmt)) break;
    }
    end_waiting(shell);
    shell_unlock(shell);
    sheet.has_failed = status < SDB_OK;
    if (sdb_stmt_columns(stmt)) good = sheet_end(&sheet) && good;
    if (status == SDB_CANCELLED && shell->interactive && tool_interrupted()) {
        if (!sheet.is_on_screen) (void)fputc('\n', stderr); /* after the terminal's ^C */
        return tool_fail(shell->tool, "interrupted");
    }
    if (status < SDB_OK) return tool_fail_status(shell->tool, status);
    return good && !tool_interrupted() ? STATUS_DONE : STATUS_FAILED;
}

/* Prints how the statement that a text begins with will run. */
static int explain_first(struct shell *shell, const char *text, size_t size)
{
    sdb_stmt *stmt;
    int done = STATUS_DONE;

    if (shell_plan_prepare(shell->sql, text, size, &stmt) == SDB_OK && stmt)
        done = shell_plan_show(shell, stmt);
    sdb_stmt_free(stmt);
    return done; /* what cannot be explained has no plan */
}

/* EXPLAIN gives a plan, which is a tree; or one value, which is JSON. */
static bool is_plan(const sdb_stmt *stmt)
{
    return sdb_stmt_columns(stmt) != 1 && sdb__stmt_meaning(stmt) == MEANS_EXPLAIN;
}

/* Shows the line with the mistake, and points at it. */
static void point_at(const char *text, size_t at)
{
    const char *begin = text + at, *end;
    char mark[200];
    size_t before = 0;

    while (begin > text && begin[-1] != '\n') begin--;
    end = begin + strcspn(begin, "\n");
    if (end - begin >= (ptrdiff_t)sizeof mark) return;
    for (const char *p = begin; p < text + at; p++)
        if ((*p & 0xc0) != 0x80) mark[before++] = *p == '\t' ? '\t' : ' ';
    mark[before] = '\0';
    tool_note("  %.*s", (int)(end - begin), begin);
    tool_note("  %s^", mark);
}

/* Returns `to`, and adds the lines up to it to the script's line number. */
static const char *move_to(struct tool *tool, const char *from, const char *to)
{
    for (; tool->line && from < to; from++) tool->line += *from == '\n';
    return to;
}

/* In a script, the line is the script's. */
int shell_fail_at(struct shell *shell, sdb_status status, const char *all, const char *text,
                  size_t at)
{
    const char *message = sdb_errmsg(), *reason = strstr(message, ": ");
    int done;

    if (at == SDB_SQL_WHOLE) return tool_fail_status(shell->tool, status);
    if (shell->tool->line && reason && strncmp(message, "line ", 5) == 0) {
        (void)move_to(shell->tool, text, text + at);
        done = tool_fail(shell->tool, "%s", reason + 2);
    } else {
        done = tool_fail_status(shell->tool, status);
    }
    point_at(all, (size_t)(text - all) + at);
    if (isatty(STDERR_FILENO)) shell_suggest_name(shell, message, text);
    return done;
}

/* Reports a statement that could not be prepared. */
static int fail_prepare(struct shell *shell, sdb_status status, const char *all, const char *text)
{
    return shell_fail_at(shell, status, all, text, sdb_sql_wrong_at(shell->sql));
}

/* Runs the statement in another language at *text, and moves *text past it. */
static int run_language(struct shell *shell, const struct tool_language *language, const char *all,
                        const char **text, const char *end)
{
    const struct sheet_style style = shell->style;
    const char *start = *text;
    sdb_stmt *stmt = NULL;
    size_t size = 0;
    sdb_status status = language->prepare(shell->sql, shell->style.mode == SHEET_JSON, &start,
                                          end, &stmt, &size);
    int done;

    (void)move_to(shell->tool, *text, start);
    if (status != SDB_OK) return fail_prepare(shell, status, all, start);
    done = stmt ? shell_parameters_bind(shell, stmt) : STATUS_DONE;
    if (stmt) language->adjust_style(stmt, &shell->style);
    if (stmt && !done) done = run_one(shell, stmt);
    shell->style = style;
    sdb_stmt_free(stmt);
    *text = move_to(shell->tool, start, start + size);
    return done;
}

/* Fails if the first word belongs to a language that this build lacks. */
static int require_language(const struct shell *shell, const char *text)
{
    char verb[16] = "";

    (void)sscanf(text, "%15[A-Za-z]", verb);
    return features_require(shell->tool, "shell:", verb, verb);
}

static int before_statement(struct shell *shell, const sdb_stmt *stmt)
{
    const enum stmt_meaning meaning = sdb__stmt_meaning(stmt);

    if (meaning == MEANS_VACUUM) shell_changes_save(shell);
    return shell->pending_vtabs && (meaning == MEANS_COMMIT || meaning == MEANS_PROTECT_SCHEMA)
               ? shell_vtab_finish(shell) : STATUS_DONE;
}

int shell_sql(struct shell *shell, const char *text)
{
    const char *all = text, *end = text + strlen(text);
    int done = shell_sql_ready(shell);
    sdb_stmt *stmt;
    size_t size;

    while (!done && !tool_interrupted()) {
        const struct tool_language *language;
        sdb_status status;

        text = move_to(shell->tool, text, reader_skip_comments(text));
        if (text == end) break;
        if (!shell->txn) shell_vtab_forget(shell);
        language = features_language(text, (size_t)(end - text));
        if (language) {
            done = run_language(shell, language, all, &text, end);
            continue;
        }
        if (sdb__schema_insert_values(text, end)) {
            if (shell_vtab_defer(shell, text, end, &size)) return STATUS_FAILED;
            text = move_to(shell->tool, text, text + size);
            continue;
        }
        status = sdb_stmt_prepare(shell->sql, text, (size_t)(end - text), &stmt, &size);
        if (status != SDB_OK && require_language(shell, text)) return STATUS_FAILED;
        if (status != SDB_OK) return fail_prepare(shell, status, all, text);
        if (stmt && (before_statement(shell, stmt) || shell_parameters_bind(shell, stmt))) {
            done = STATUS_FAILED;
        } else if (stmt && shell->expert) {
            shell->expert = false;
            done = shell_expert(shell, text, size);
        } else if (stmt && is_plan(stmt) && !shell->plans_as_rows &&
                   shell->style.mode != SHEET_JSON) {
            done = shell_plan_show(shell, stmt);
        } else if (stmt) {
            if (shell->plans) done = explain_first(shell, text, size);
            if (!done) done = run_one(shell, stmt);
        }
        sdb_stmt_free(stmt);
        done = shell_extensions_after(shell, done);
        shell->txn = sdb_sql_txn(shell->sql);
        text = move_to(shell->tool, text, text + size);
    }
    return done;
}
