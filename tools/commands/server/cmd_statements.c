/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_statements.c: `sdb statements list` and `cancel`. */
#include <unistd.h>

#include "tools/commands/server/remote.h"
#include "tools/commands/server/serve_tool.h"
#include "tools/output/render.h"

static const struct render_column statement_columns[] = {
    {"id", true},    {"state", false},    {"duration_ms", true}, {"service", false},
    {"peer", false}, {"token_id", false}, {"text", false}};
enum { STATEMENT_COLUMNS = sizeof statement_columns / sizeof *statement_columns };

static int print_running_statement(void *render, sdb_stmt *row)
{
    sdb_slice cells[STATEMENT_COLUMNS];

    for (unsigned i = 0; i < STATEMENT_COLUMNS; i++) cells[i] = sdb_stmt_text(row, i);
    return !render_row(render, cells);
}

static sdb_status print_running_statements(sdb_slice reply, bool as_json)
{
    const enum render_mode mode = as_json                 ? RENDER_JSON
                                  : isatty(STDOUT_FILENO) ? RENDER_TABLE
                                                          : RENDER_LINE;
    struct render render;
    sdb_status status;

    render_begin(&render, mode, statement_columns, STATEMENT_COLUMNS, NULL, stdout);
    status = remote_query_reply(reply,
                                "SELECT value -> 'id', value ->> 'state', value -> 'duration_ms', "
                                "value ->> 'service', value ->> 'peer', value ->> 'token_id', "
                                "value ->> 'text' FROM json_each(?, '$.statements')",
                                print_running_statement, &render);
    (void)render_end(&render, false);
    return status;
}

int cmd_statements_list(struct tool *tool, const struct args *args)
{
    sdb_client *client;
    sdb_slice reply;
    sdb_status status;

    if (remote_connect(tool, args, &client)) return STATUS_FAILED;
    status = sdb_client_call(client, "GET", "/v1/statements", (sdb_slice){NULL, 0}, &reply);
    if (status == SDB_OK) status = print_running_statements(reply, args_has(args, OPTION_JSON));
    sdb_client_close(client);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

int cmd_statements_cancel(struct tool *tool, const struct args *args)
{
    enum { MAX_ID_DIGITS = 18 };
    const char *id = args->operand[1].text;
    sdb_client *client;
    sdb_status status;
    char target[64];

    if (!*id || strlen(id) > MAX_ID_DIGITS || id[strspn(id, "0123456789")])
        return tool_misuse(tool, "ID must be a number from 'sdb statements list'");
    if (remote_connect(tool, args, &client)) return STATUS_FAILED;
    (void)snprintf(target, sizeof target, "/v1/statements/%s/cancel", id);
    status = sdb_client_call(client, "POST", target, (sdb_slice){NULL, 0}, NULL);
    sdb_client_close(client);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}
