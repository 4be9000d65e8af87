/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_sql.c: SQL in the shell.
 *
 * Idea: a command whose first words begin a statement of SQL is one, and goes on until its
 *   semicolon. What `begin` begins is the transaction of both: SQL's, in which the other commands
 * work too.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/shell/shell.h"

/* The next word of a text, in small letters. */
static const char *next_word(const char *at, const char *end, char *word, size_t room)
{
    size_t size = 0;

    while (at < end && strchr(" \t\r\n", *at)) at++;
    for (; at < end && ((*at | 0x20) >= 'a' && (*at | 0x20) <= 'z'); at++)
        if (size + 1 < room) word[size++] = (char)(*at | 0x20);
    word[size] = '\0';
    return at;
}

static bool is_one_of(const char *word, const char *const *words)
{
    while (*words && strcmp(*words, word) != 0) words++;
    return *words != NULL;
}

bool shell_is_sql(const char *text, size_t size)
{
    static const char *const always[] = {"select", "insert", "update", "delete", "with", "values",
                                         "replace", "pragma", "release", "reindex", "end",
                                         "vacuum", "analyze", "attach", "detach", NULL};
    static const char *const defining[] = {"table", "index", "unique", "view", "temp", "temporary",
                                           "trigger", "virtual", NULL};
    static const char *const shared[] = {"begin", "commit", "rollback", "savepoint", NULL};
    char first[16], second[16];
    const char *end = text + size, *rest = next_word(text, end, first, sizeof first);
    const char *at = next_word(rest, end, second, sizeof second);

    if (!*first)
        return (at < end && *at == ';') ||
               (size > 1 && (memcmp(text, "--", 2) == 0 || memcmp(text, "/*", 2) == 0));
    if (strcmp(first, "create") == 0 || strcmp(first, "drop") == 0 || strcmp(first, "alter") == 0)
        return is_one_of(second, defining) ||
               (!*second && memchr(text, '\n', size)); /* the next line says what */
    if (strcmp(first, "explain") == 0 && !*second)
        return at < end ? *at == '(' : memchr(text, '\n', size) != NULL;
    if (strcmp(first, "explain") == 0)
        return strcmp(second, "query") == 0 || (at < end && *at == '(') ||
               (strcmp(second, first) != 0 && shell_is_sql(rest, (size_t)(end - rest)));
    /* the shell has commands of these names, which do the same */
    if (is_one_of(first, shared)) return memchr(text, ';', size) != NULL;
    return is_one_of(first, always);
}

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

int shell_sql_open(struct shell *shell)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_status status = SDB_OK;

    options.time_ms = shell->tool->statement_ms;
    if (!shell->sql) {
        status = sdb_sql_open(shell->db, &options, &shell->sql);
        if (status == SDB_OK) status = shell_functions(shell->sql);
    }
    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    sdb_sql_on_progress(shell->sql, at_work, shell);
    return STATUS_DONE;
}

int shell_sql_ready(struct shell *shell)
{
    int done = shell_sql_open(shell);

    if (done || !shell->txn || !shell->txn_reads) return done;
    return tool_fail(shell->tool, "`begin read` is not for SQL: rollback ends it");
}

void shell_sql_close(struct shell *shell)
{
    if (shell->sql && !shell->txn_reads) shell->txn = NULL; /* it was the connection's */
    sdb_sql_close(shell->sql);
    shell->sql = NULL;
}

sdb_status shell_sql_run(struct shell *shell, const char *statement)
{
    sdb_status status = sdb_sql_exec(shell->sql, statement, NULL, NULL);

    shell->txn = sdb_sql_txn(shell->sql);
    return status;
}

/* ---- rows --------------------------------------------------------------------------------- */

/* Runs one statement, and prints what it gives. */
static int run_one(struct shell *shell, sdb_stmt *stmt)
{
    sdb_status status = SDB_END;
    struct sheet sheet;
    bool good = true;

    if (sdb_stmt_columns(stmt)) sheet_begin(&sheet, &shell->style, stmt, stdout);
    progress_begin(&shell->progress, "working", PROGRESS_ROWS);
    shell->worked = 0;
    shell->waits = shell->interactive;
    while (good && !tool_interrupted() && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        end_waiting(shell);
        good = sheet_row(&sheet);
    }
    end_waiting(shell);
    if (sdb_stmt_columns(stmt)) good = sheet_end(&sheet) && good;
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
static bool is_plan(const sdb_stmt *stmt, const char *text)
{
    char first[16];

    if (sdb_stmt_columns(stmt) == 1) return false;
    text += strspn(text, " \t\r\n;");
    (void)next_word(text, text + strlen(text), first, sizeof first);
    return strcmp(first, "explain") == 0;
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

int shell_sql(struct shell *shell, const char *text)
{
    int done = shell_sql_ready(shell);
    sdb_stmt *stmt;
    size_t size;

    while (!done && *text && !tool_interrupted()) {
        sdb_status status = sdb_stmt_prepare(shell->sql, text, SDB_SQL_WHOLE, &stmt, &size);

        if (status != SDB_OK) {
            done = tool_fail_status(shell->tool, status);
            if (sdb_sql_wrong_at(shell->sql) != SDB_SQL_WHOLE)
                point_at(text, sdb_sql_wrong_at(shell->sql));
            break;
        }
        if (stmt && shell->expert) {
            shell->expert = false;
            done = shell_expert(shell, text, size);
        } else if (stmt && is_plan(stmt, text) && !shell->plans_as_rows &&
                   shell->style.mode != SHEET_JSON) {
            done = shell_plan_show(shell, stmt);
        } else if (stmt) {
            if (shell->plans) done = explain_first(shell, text, size);
            if (!done) done = run_one(shell, stmt);
        }
        sdb_stmt_free(stmt);
        shell->txn = sdb_sql_txn(shell->sql);
        text += size;
    }
    return done;
}
