/* SPDX-License-Identifier: Apache-2.0 */
/* sql_connection.c: runs SQL on a client's handle, and judges the errors. */
#include "tests/engine/sim/workload/sql_connection.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

sdb_sql_options connection_options(const struct client *client)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;

    options.morsel_rows = (uint64_t)sim_knob_scale("morsel_rows", 4, 4096);
    /* A read-only handle cannot spill. */
    if (sim_flag("sql_low_memory", 25) && !client->is_readonly) options.memory_bytes = 1 << 20;
    return options;
}

bool connection_open(struct connection *connection, const sdb_sql_options *options)
{
    struct client *client = connection->client;

    if (connection->sql) return true;
    if (SUCCEEDS(client, sdb_sql_open(client->db, options, &connection->sql))) return true;
    connection->sql = NULL;
    return false;
}

void connection_close(struct connection *connection)
{
    sdb_sql_close(connection->sql);
    connection->sql = NULL;
}

/* A vacuum reports data that it could not read as corrupt. */
static bool is_unreadable(const struct statement *statement, sdb_status status)
{
    return status == SDB_CORRUPT && (world->faults & FAULT_DISK) &&
           strcmp(statement->text, "VACUUM") == 0 && strstr(sdb_errmsg(), "Input/output error");
}

sdb_status run_statement(struct connection *connection, const struct statement *statement)
{
    const int64_t *params = statement->params;
    sdb_stmt *stmt = NULL;
    sdb_status status;

    sim_trace("sql (%ld, %ld, %ld): %s", (long)params[0], (long)params[1], (long)params[2],
              statement->text);
    status = sdb_stmt_prepare(connection->sql, statement->text, SDB_SQL_WHOLE, &stmt, NULL);
    for (unsigned i = 0; status == SDB_OK && i < sdb_stmt_params(stmt); i++)
        status = sdb_stmt_bind_int(stmt, i + 1, params[i]);
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK)
        if (statement->on_row) statement->on_row(statement->context, stmt);
    if (status == SDB_END)
        status = SDB_OK;
    else if (status != statement->expected_error && !is_unreadable(statement, status))
        (void)succeeds(connection->client, statement->text, status);
    sdb_stmt_free(stmt);
    return status;
}

__attribute__((format(printf, 2, 0)))
static void format_text(struct statement *statement, const char *format, va_list arguments)
{
    if (vsnprintf(statement->text, SQL_TEXT_MAX, format, arguments) >= SQL_TEXT_MAX)
        sim_fail("a statement is too long: %s", format);
}

sdb_status run_sql(struct connection *connection, const char *format, ...)
{
    struct statement statement = {0};
    va_list arguments;

    va_start(arguments, format);
    format_text(&statement, format, arguments);
    va_end(arguments);
    return run_statement(connection, &statement);
}

struct integer_result {
    int64_t value;
    unsigned rows;
};

static void keep_integer(void *context, sdb_stmt *row)
{
    struct integer_result *result = context;

    result->value = sdb_stmt_int(row, 0);
    result->rows++;
}

bool query_integer(struct connection *connection, int64_t *out_value, const char *format, ...)
{
    struct integer_result result = {0};
    struct statement statement = {.on_row = keep_integer, .context = &result};
    va_list arguments;

    va_start(arguments, format);
    format_text(&statement, format, arguments);
    va_end(arguments);
    if (run_statement(connection, &statement) != SDB_OK) return false;
    if (result.rows != 1)
        sim_fail("%s: %u rows instead of 1: %s", connection->client->name, result.rows,
                 statement.text);
    *out_value = result.value;
    return true;
}

void roll_back(struct connection *connection)
{
    if (sdb_sql_txn(connection->sql) && run_sql(connection, "ROLLBACK") != SDB_OK)
        connection_close(connection);
}
