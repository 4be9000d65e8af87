/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_shell.c: the shell's back end for `sdb http://HOST:PORT`.
 *
 * The shell's output code reads rows from an sdb_stmt. Each row from the server is therefore bound
 * to a local query, SELECT ?1 AS "name", ..., so every output mode behaves as it does on a file.
 *
 * The server keeps no transaction open between requests. The statements between BEGIN and COMMIT
 * are collected here, and sent as one batch.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "tools/commands/server/remote.h"
#include "tools/commands/server/remote_statement.h"
#include "tools/commands/server/serve_tool.h"

struct remote_shell {
    struct shell_backend backend; /* first, so that tool->backend leads here */
    sdb_client *client;
    unsigned foreign_keys; /* an SDB_CLIENT_ flag, or 0 for the server's setting */
    struct remote_statement *pending;
    size_t count, capacity;
    bool is_interactive;
    bool knows_dialect, is_standard;
};

static struct remote_shell *remote_of(const struct shell *shell)
{
    return (struct remote_shell *)shell->tool->backend;
}

/* ---- results ------------------------------------------------------------------------------ */

static sdb_status prepare_mirror(struct shell *shell, sdb_stmt **out_stmt)
{
    const sdb_client *client = remote_of(shell)->client;
    struct bytebuf select = {0};
    sdb_status status = SDB_NOMEM;

    for (unsigned i = 0; i < sdb_client_columns(client); i++) {
        bytebuf_add_text(&select, i ? ", ? AS " : "SELECT ? AS ");
        bytebuf_add_quoted_text(&select, sdb_client_name(client, i), '"');
    }
    if (!select.failed)
        status = sdb_stmt_prepare(shell->sql, select.data, select.size, out_stmt, NULL);
    bytebuf_done(&select);
    return status;
}

static sdb_status bind_value(sdb_stmt *stmt, unsigned number, sdb_client_value value)
{
    switch (value.type) {
    case SDB_INTEGER: return sdb_stmt_bind_int(stmt, number, value.integer);
    case SDB_REAL: return sdb_stmt_bind_real(stmt, number, value.real);
    case SDB_TEXT: return sdb_stmt_bind_text(stmt, number, value.bytes.data, value.bytes.size);
    case SDB_BLOB: return sdb_stmt_bind_blob(stmt, number, value.bytes.data, value.bytes.size);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

/* Makes the server's next row the current row of `mirror`. */
static sdb_status step_mirror(sdb_client *client, sdb_stmt *mirror)
{
    sdb_status status = sdb_client_next_row(client);

    sdb_stmt_reset(mirror);
    for (unsigned i = 0; status == SDB_OK && i < sdb_client_columns(client); i++)
        status = bind_value(mirror, i + 1, sdb_client_column(client, i));
    return status == SDB_OK ? sdb_stmt_step(mirror) : status;
}

/* Passes the rows of the current result to `fn`, or prints them if it is NULL. */
static int consume_rows(struct shell *shell, sdb_row_fn fn, void *context)
{
    sdb_stmt *mirror = NULL;
    sdb_status status = prepare_mirror(shell, &mirror);
    struct sheet sheet;
    bool is_good = true;

    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    if (!fn) sheet_begin(&sheet, &shell->style, mirror, stdout);
    while (is_good && !tool_interrupted() &&
           (status = step_mirror(remote_of(shell)->client, mirror)) == SDB_OK)
        is_good = fn ? !fn(context, mirror) : sheet_row(&sheet);
    sheet.has_failed = status < SDB_OK;
    if (!fn) is_good = sheet_end(&sheet) && is_good;
    if (status != SDB_OK && status != SDB_END) (void)tool_fail_status(shell->tool, status);
    sdb_stmt_free(mirror);
    return is_good && status == SDB_END ? STATUS_DONE : STATUS_FAILED;
}

static int add_plan_step(void *context, sdb_stmt *row)
{
    struct bytebuf *values = context;
    const sdb_slice detail = sdb_stmt_text(row, 3);

    bytebuf_add_format(values, "%s(%" PRId64 ", %" PRId64 ", 0, ", values->size ? ", " : "VALUES ",
                       sdb_stmt_int(row, 0), sdb_stmt_int(row, 1));
    bytebuf_add_quoted(values, detail.data, detail.size, '\'');
    bytebuf_add_byte(values, ')');
    return 0;
}

static int print_plan(struct shell *shell)
{
    struct bytebuf values = {0};
    sdb_stmt *stmt = NULL;
    sdb_status status = SDB_NOMEM;
    int done = consume_rows(shell, add_plan_step, &values);

    if (!values.failed)
        status = sdb_stmt_prepare(shell->sql, bytebuf_text(&values), values.size, &stmt, NULL);
    if (!done && status != SDB_OK) done = tool_fail_status(shell->tool, status);
    if (!done && stmt) done = shell_plan_show(shell, stmt);
    sdb_stmt_free(stmt);
    bytebuf_done(&values);
    return done;
}

static int print_result(struct shell *shell, const struct remote_statement *statement)
{
    const unsigned columns = sdb_client_columns(remote_of(shell)->client);

    if (!columns) return STATUS_DONE;
    if (statement->kind == REMOTE_SQL && columns >= 4 && !shell->plans_as_rows &&
        shell->style.mode != SHEET_JSON && strncasecmp(statement->text.data, "explain", 7) == 0)
        return print_plan(shell);
    return consume_rows(shell, NULL, NULL);
}

/* ---- requests ----------------------------------------------------------------------------- */

static void discard_pending(struct remote_shell *remote)
{
    while (remote->count) remote_statement_done(&remote->pending[--remote->count]);
    remote->backend.in_transaction = false;
}

static int report_refusal(struct shell *shell, sdb_status status)
{
    const struct remote_shell *remote = remote_of(shell);
    const uint64_t line = shell->tool->line;
    size_t index, offset;
    int done;

    sdb_client_error_position(remote->client, &index, &offset);
    if (index >= remote->count) {
        done = tool_fail_status(shell->tool, status);
    } else {
        const struct remote_statement *failed = &remote->pending[index];

        shell->tool->line = failed->line;
        done = shell_fail_at(shell, status, failed->text.data, failed->text.data,
                             offset <= failed->text.size ? offset : SDB_SQL_WHOLE);
        shell->tool->line = line;
    }
    if (remote->backend.in_transaction)
        tool_note(status == SDB_IO || status == SDB_PEER || status == SDB_CANCELLED
                      ? "sdb: the transaction may or may not have been committed"
                      : "sdb: the transaction was rolled back");
    return done;
}

static int send_statements(struct shell *shell, const sdb_client_statement *statements)
{
    struct remote_shell *remote = remote_of(shell);
    const struct remote_statement *first = &remote->pending[0];
    const sdb_client_query query = {
        .size = sizeof query,
        .statements = statements,
        .count = remote->count,
        .flags = first->kind == REMOTE_CYPHER ? SDB_CLIENT_CYPHER : remote->foreign_keys,
        .graph = first->graph.size ? first->graph.data : NULL,
        .timeout_ms = shell->tool->statement_ms};
    sdb_status status = sdb_client_send(remote->client, &query);
    int done = status == SDB_OK ? STATUS_DONE : report_refusal(shell, status);

    for (size_t i = 0; !done && (status = sdb_client_next_result(remote->client)) == SDB_OK; i++)
        done = print_result(shell, &remote->pending[i < remote->count ? i : 0]);
    return done || status == SDB_END ? done : tool_fail_status(shell->tool, status);
}

static int send_pending(struct shell *shell)
{
    struct remote_shell *remote = remote_of(shell);
    sdb_client_statement *statements = calloc(remote->count + 1, sizeof *statements);
    int done = statements ? STATUS_DONE : tool_fail(shell->tool, "out of memory");

    for (size_t i = 0; statements && i < remote->count; i++) {
        const struct remote_statement *pending = &remote->pending[i];

        if (tool_has_word(bytebuf_text(&pending->text), "dialect")) remote->knows_dialect = false;
        statements[i] = (sdb_client_statement){bytebuf_text(&pending->text),
                                               pending->params.size ? pending->params.data : NULL};
    }
    if (statements && remote->count) done = send_statements(shell, statements);
    free(statements);
    discard_pending(remote);
    return done;
}

/* Takes over the statement's memory. */
static int add_pending(struct shell *shell, struct remote_statement *statement)
{
    struct remote_shell *remote = remote_of(shell);

    if (remote->count &&
        (statement->kind != remote->pending->kind ||
         strcmp(bytebuf_text(&statement->graph), bytebuf_text(&remote->pending->graph)) != 0))
        return tool_fail(shell->tool, "a transaction on a server has either SQL or Cypher for one "
                                      "graph; in SQL, use cypher() for the graph");
    if (remote->count == remote->capacity) {
        const size_t capacity = remote->capacity ? 2 * remote->capacity : 16;
        struct remote_statement *grown = reallocarray(remote->pending, capacity, sizeof *grown);

        if (!grown) return tool_fail(shell->tool, "out of memory");
        remote->pending = grown;
        remote->capacity = capacity;
    }
    remote->pending[remote->count++] = *statement;
    *statement = (struct remote_statement){.kind = REMOTE_SQL};
    return remote->backend.in_transaction ? STATUS_DONE : send_pending(shell);
}

static int run_statement(struct shell *shell, struct remote_statement *statement)
{
    struct remote_shell *remote = remote_of(shell);
    bool *in_transaction = &remote->backend.in_transaction;

    switch (statement->kind) {
    case REMOTE_BEGIN:
        if (*in_transaction)
            return tool_fail(shell->tool, "cannot start a transaction within a transaction");
        *in_transaction = true;
        if (shell->interactive)
            tool_note("sdb: the statements will run, and print their results, at COMMIT");
        return STATUS_DONE;
    case REMOTE_COMMIT:
    case REMOTE_ROLLBACK:
        if (!*in_transaction) return tool_fail(shell->tool, "no transaction is active");
        if (statement->kind == REMOTE_COMMIT) return send_pending(shell);
        discard_pending(remote);
        return STATUS_DONE;
    case REMOTE_PREPARE:
        if (!*in_transaction) return tool_fail(shell->tool, "no transaction is active");
        statement->kind = REMOTE_SQL;
        return add_pending(shell, statement) ? STATUS_FAILED : send_pending(shell);
    case REMOTE_FOREIGN_KEYS_ON:
    case REMOTE_FOREIGN_KEYS_OFF:
        if (!*in_transaction) /* where it has no effect, as on a file */
            remote->foreign_keys = statement->kind == REMOTE_FOREIGN_KEYS_ON
                                       ? SDB_CLIENT_FOREIGN_KEYS
                                       : SDB_CLIENT_NO_FOREIGN_KEYS;
        return STATUS_DONE;
    default: return add_pending(shell, statement);
    }
}

/* ---- the back end ------------------------------------------------------------------------- */

static int run_sql(struct shell *shell, const char *text)
{
    const char *end = text + strlen(text), *counted = text;
    int done = shell_sql_open(shell);

    remote_of(shell)->is_interactive = shell->interactive;
    while (!done && !tool_interrupted() && *(text = reader_skip_comments(text))) {
        struct remote_statement statement;

        for (; shell->tool->line && counted < text; counted++)
            shell->tool->line += *counted == '\n';
        done = remote_statement_read(shell, &text, end, &statement);
        if (!done) done = run_statement(shell, &statement);
        remote_statement_done(&statement);
    }
    return done;
}

static int query_rows(struct shell *shell, const char *text, sdb_row_fn fn, void *context)
{
    const sdb_client_statement statement = {text, NULL};
    const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1};
    sdb_client *client = remote_of(shell)->client;
    sdb_status status = sdb_client_send(client, &query);

    if (status == SDB_OK) status = sdb_client_next_result(client);
    if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    return consume_rows(shell, fn, context);
}

/* Asks how the server reads brackets. If that fails, the statement being scanned reports why. */
static bool has_lists(struct shell *shell)
{
    const sdb_client_statement probe = {"SELECT [1] FROM (SELECT 0 AS \"1\") AS t", NULL};
    const sdb_client_query query = {.size = sizeof query, .statements = &probe, .count = 1};
    struct remote_shell *remote = remote_of(shell);

    if (remote->knows_dialect || sdb_client_send(remote->client, &query) != SDB_OK)
        return remote->is_standard;
    while (sdb_client_next_result(remote->client) == SDB_OK) {
        while (sdb_client_next_row(remote->client) == SDB_OK) {
            remote->is_standard = sdb_client_column(remote->client, 0).type != SDB_INTEGER;
            remote->knows_dialect = true;
        }
    }
    return remote->is_standard;
}

static bool take_command(struct shell *shell, const struct args *args, int *out_status)
{
    /* These use only the client's state and files, or go through query_rows. */
    static const char *const usable[] = {
        ".bail",  ".cd",    ".echo",   ".exit",      ".explain", ".guard",  ".headers", ".help",
        ".indexes", ".mode", ".nullvalue", ".once",  ".output",  ".parameter", ".print", ".quit",
        ".read",  ".schema", ".separator", ".shell", ".show",    ".system", ".tables",  ".timer",
        ".width", ".edit",  ".maxrows", ".pager"};
    const char *name = args->command->name;

    for (size_t i = 0; i < sizeof usable / sizeof *usable; i++)
        if (strcmp(name, usable[i]) == 0) return false;
    if (!args->count && (strcmp(name, "begin") == 0 || strcmp(name, "commit") == 0 ||
                         strcmp(name, "rollback") == 0))
        *out_status = run_sql(shell, name);
    else
        *out_status = tool_fail(shell->tool, "%s works on a database file, not on a server", name);
    return true;
}

int remote_shell_open(struct tool *tool, const struct args *args)
{
    struct remote_shell *remote;

    /* Ignoring it would let a statement write. */
    if (tool->options.flags & SDB_OPEN_READONLY)
        return tool_misuse(tool, "--readonly does not apply to a server; use a read token");
    remote = calloc(1, sizeof *remote);
    if (!remote) return tool_fail(tool, "out of memory");
    if (remote_connect(tool, args, &remote->client)) {
        free(remote);
        return STATUS_FAILED;
    }
    remote->backend = (struct shell_backend){run_sql, query_rows, take_command, has_lists, false};
    tool->backend = &remote->backend;
    return STATUS_DONE;
}

int remote_shell_close(struct tool *tool, int status)
{
    struct remote_shell *remote = (struct remote_shell *)tool->backend;

    if (!remote) return status;
    if (remote->backend.in_transaction) {
        (void)tool_fail(tool, "the open transaction was rolled back");
        if (!status && !remote->is_interactive) status = STATUS_FAILED;
    }
    discard_pending(remote);
    sdb_client_close(remote->client);
    free(remote->pending);
    free(remote);
    tool->backend = NULL;
    return status;
}
