/* SPDX-License-Identifier: Apache-2.0 */
/* sql_command.c: runs the statement of a subcommand, and prints its rows. */
#include "tools/commands/server/sql_command.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <unistd.h>

#include "engine/text/utf8.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/api/front_end.h"
#include "tools/common/encode.h"
#include "tools/common/regexp_function.h"
#include "tools/output/render.h"
#include "tools/commands/server/remote.h"
#include "tools/commands/server/remote_statement.h"

enum { MAX_COLUMNS = 32, NUMBER_BYTES = REAL_TEXT_MAX };

/* Either `stmt` or `client` is set. */
struct result {
    const char *const *params;
    size_t param_count;
    const struct sql_take *take; /* may be NULL */
    bool is_row_unwritten;       /* the current one */
    sdb_sql *sql;
    sdb_stmt *stmt;
    sdb_client *client;
    struct render_column columns[MAX_COLUMNS];
    sdb_slice cells[MAX_COLUMNS];
    char numbers[MAX_COLUMNS][NUMBER_BYTES];
};

static sdb_status start_local(struct result *result, sdb_db *db, const char *sql)
{
    const char *const *params = result->params;
    sdb_status status = sdb_sql_open(db, NULL, &result->sql);

    if (status == SDB_OK) status = regexp_define(NULL, result->sql);
    if (status == SDB_OK)
        status = sdb_stmt_prepare(result->sql, sql, SDB_SQL_WHOLE, &result->stmt, NULL);
    for (unsigned i = 0; status == SDB_OK && i < result->param_count; i++)
        if (params[i])
            status = sdb_stmt_bind_text(result->stmt, i + 1, params[i], strlen(params[i]));
    return status;
}

/* Leaves the array open. */
static void add_params(struct bytebuf *json, const struct result *result)
{
    bytebuf_add_byte(json, '[');
    for (size_t i = 0; i < result->param_count; i++) {
        if (i) bytebuf_add_byte(json, ',');
        if (result->params[i]) encode_json(json, result->params[i], strlen(result->params[i]));
        else bytebuf_add_text(json, "null");
    }
}

static sdb_status start_remote(const struct result *result, const char *sql)
{
    struct bytebuf json = {0};
    sdb_status status;

    add_params(&json, result);
    bytebuf_add_byte(&json, ']');
    const sdb_client_statement statement = {sql, bytebuf_text(&json)};

    status = json.failed ? SDB_NOMEM : remote_send_statement(result->client, statement, 0);
    bytebuf_done(&json);
    return status;
}

static sdb_status next_row(const struct result *result)
{
    return result->stmt ? sdb_stmt_step(result->stmt) : sdb_client_next_row(result->client);
}

static void read_cell(struct result *result, unsigned i, bool is_json)
{
    sdb_stmt *stmt = result->stmt;
    const sdb_client_value value =
        stmt ? remote_value_of(stmt, i) : sdb_client_column(result->client, i);
    const bool is_bytes = value.type == SDB_TEXT || value.type == SDB_BLOB;
    char *text = result->numbers[i];

    if (value.type == SDB_INTEGER) (void)snprintf(text, NUMBER_BYTES, "%" PRId64, value.integer);
    else if (value.type == SDB_REAL && isfinite(value.real))
        (void)real_write_shortest(text, value.real, NOTATION_PRINTF);
    else if (value.type == SDB_REAL) (void)sdb__real_write_standard(text, value.real);
    else (void)snprintf(text, NUMBER_BYTES, "%s", is_json ? "null" : "");
    if (is_json || value.type != SDB_NULL) result->columns[i].number = !is_bytes;
    result->cells[i] = is_bytes ? value.bytes : (sdb_slice){text, strlen(text)};
}

static int print_rows(const struct tool *tool, struct result *result, bool is_json)
{
    sdb_stmt *stmt = result->stmt;
    sdb_status status = next_row(result);
    const unsigned count = result->take ? result->take->shown
                           : stmt       ? sdb_stmt_columns(stmt)
                                        : sdb_client_columns(result->client);
    /* A table holds rows back and cuts cells, which could lose messages. */
    const bool takes_messages = result->take != NULL;
    const bool is_on_screen = isatty(STDOUT_FILENO);
    const enum render_mode mode = is_json                                        ? RENDER_JSON
                                  : is_on_screen && count > 1 && !takes_messages ? RENDER_TABLE
                                  : is_on_screen || count > 1                    ? RENDER_LINE
                                                                                 : RENDER_RAW;
    struct render render;
    bool is_written = true;

    if (status != SDB_OK && status != SDB_END) return tool_fail_status(tool, status);
    if (count > MAX_COLUMNS) return tool_fail(tool, "the result has too many columns");
    for (unsigned i = 0; i < count; i++)
        result->columns[i].name =
            stmt ? sdb_stmt_name(stmt, i) : sdb_client_name(result->client, i);
    render_begin(&render, mode, result->columns, count, NULL, stdout);
    for (; status == SDB_OK && is_written && !tool_interrupted(); status = next_row(result)) {
        for (unsigned i = 0; i < count; i++) read_cell(result, i, is_json);
        is_written = render_row(&render, result->cells);
        if (!takes_messages) continue;
        tool_flush_output();
        if (is_written && !ferror(stdout)) continue;
        if (stmt) sdb__stmt_withhold_rows(stmt, 1);
        break;
    }
    result->is_row_unwritten = status == SDB_OK;
    is_written = render_end(&render, tool_interrupted()) && is_written;
    if (status != SDB_OK && status != SDB_END) return tool_fail_status(tool, status);
    return is_written && status == SDB_END ? STATUS_DONE : STATUS_FAILED;
}

/* Adds the parameters of a give-back for this row and each later one, each followed by a NUL. */
static sdb_status list_unwritten(const struct result *result, struct bytebuf *list)
{
    sdb_status status = SDB_OK;

    for (; status == SDB_OK; status = next_row(result)) {
        add_params(list, result);
        for (unsigned i = result->take->first_key; i <= result->take->last_key; i++) {
            bytebuf_add_byte(list, ',');
            remote_add_value(list, sdb_client_column(result->client, i));
        }
        bytebuf_add(list, "]", sizeof "]");
    }
    return status == SDB_END ? SDB_OK : status;
}

/* The command has already failed, so this only reports its own failure. */
static void give_back_unwritten(const struct tool *tool, const struct result *result)
{
    struct bytebuf list = {0};
    sdb_status status = list_unwritten(result, &list);

    assert(result->param_count > 0);
    if (status != SDB_OK)
        (void)tool_fail(tool, "messages were taken but not received: %s", sdb_errmsg());
    status = list.failed ? SDB_NOMEM : SDB_OK;
    for (size_t at = 0; status == SDB_OK && at < list.size; at += strlen(list.data + at) + 1) {
        const sdb_client_statement statement = {result->take->give_back, list.data + at};

        status = remote_send_statement(result->client, statement, 0);
        while (status == SDB_OK) status = next_row(result);
        /* A stale receipt is a constraint error: that message has already come back. */
        if (status == SDB_END || status == SDB_CONSTRAINT) status = SDB_OK;
    }
    if (status != SDB_OK)
        (void)tool_fail(tool, "the unwritten messages could not all be given back: %s",
                        list.failed ? "out of memory" : sdb_errmsg());
    bytebuf_done(&list);
}

/* An interrupt must not abandon a reply with messages, or their give-back. */
static int connect_to_take(struct tool *tool, const struct args *args, sdb_client **out_client)
{
    sdb_client_options options;
    char token[REMOTE_TOKEN_BYTES];

    if (remote_options(tool, args, token, &options)) return STATUS_FAILED;
    options.is_cancelled = NULL;
    return remote_connect_with(tool, args, &options, out_client);
}

static int run_statement(struct tool *tool, const struct args *args, enum tool_access access,
                         const char *sql, bool is_quiet, struct result *result)
{
    const char *place = args->operand[0].text;
    sdb_db *db = NULL;
    sdb_status status;
    int done;

    for (size_t i = 0; i < result->param_count; i++)
        if (result->params[i] && !utf8_is_valid(result->params[i], strlen(result->params[i])))
            return tool_misuse(tool, "an argument is not UTF-8");
    done = !tool_is_url(place) ? tool_open(tool, place, access, &db)
           : result->take      ? connect_to_take(tool, args, &result->client)
                               : remote_connect(tool, args, &result->client);
    if (done) return done;
    status = db ? start_local(result, db, sql) : start_remote(result, sql);
    while (is_quiet && status == SDB_OK) status = next_row(result);
    if (status == SDB_OK) done = print_rows(tool, result, args_has(args, OPTION_JSON));
    else if (status != SDB_END) done = tool_fail_status(tool, status);
    if (result->client && result->take && result->is_row_unwritten)
        give_back_unwritten(tool, result);
    sdb_stmt_free(result->stmt);
    sdb_sql_close(result->sql);
    sdb_client_close(result->client);
    return tool_close(tool, db, done);
}

int sql_command_run(struct tool *tool, const struct args *args, enum tool_access access,
                    const char *sql, const char *const *params, size_t count, bool is_quiet)
{
    struct result result = {.params = params, .param_count = count};

    return run_statement(tool, args, access, sql, is_quiet, &result);
}

static int run_verb(struct tool *tool, const struct args *args, const struct sql_verb *verb,
                    const struct sql_take *take)
{
    const char *params[SQL_VERB_PARAMS] = {0};
    struct result result = {.params = params, .param_count = verb->params, .take = take};
    char limit_text[24];
    uint64_t limit = 0;
    const int done = args_number(tool, args, OPTION_LIMIT, 1, &limit);

    if (done) return done;
    for (size_t i = 1; i < args->count; i++) params[i - 1] = args->operand[i].text;
    (void)snprintf(limit_text, sizeof limit_text, "%llu", (unsigned long long)limit);
    if (limit) params[verb->params - 1] = limit_text;
    return run_statement(tool, args, verb->access, verb->sql, verb->is_quiet, &result);
}

int sql_command_dispatch(struct tool *tool, const struct args *args, const struct sql_verb *verbs)
{
    const char *name = args->command->name;

    while (strcmp(verbs->name, name + strcspn(name, " ") + 1) != 0) verbs++;
    return run_verb(tool, args, verbs, NULL);
}

int sql_command_take(struct tool *tool, const struct args *args, const struct sql_take *take)
{
    return run_verb(tool, args, &take->verb, take);
}
