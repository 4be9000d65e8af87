/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_replica.c: `sdb replica status`, `promote` and `remove`, through a server's HTTP routes. */
#include <sdb/replica.h>

#include "tools/common/escape.h"
#include "tools/output/render.h"
#include "tools/commands/replication/replica/replica_tool.h"
#include "tools/commands/server/remote.h"

#define SELECT_FACTS                                                                               \
    "SELECT printf('%-18s %s', replace(substr(fullkey, 3), '\"', ''), iif(type IN ('true', "       \
    "'false'), type, atom)) FROM json_tree(json_remove(?, '$.replicas')) WHERE atom NOT NULL"

enum { REPLICA_COLUMNS = 7 };

/* The text comes from the server, so it must not reach the terminal as it is. */
static int print_line(void *context, sdb_stmt *row)
{
    const sdb_slice text = sdb_stmt_text(row, 0);

    (void)context;
    return !escape_write(stdout, text.data, text.size) || putchar('\n') == EOF;
}

/* The first row starts the table, so that a server without replicas gets none. */
static int print_replica(void *context, sdb_stmt *row)
{
    static const struct render_column columns[REPLICA_COLUMNS] = {
        {"replica", false},    {"state", false}, {"sequence", true},
        {"lag_commits", true}, {"lag_ms", true}, {"contact_ms", true}, {"format", false}};
    struct render *render = context;
    sdb_slice cells[REPLICA_COLUMNS];

    if (!render->out) render_begin(render, RENDER_TABLE, columns, REPLICA_COLUMNS, NULL, stdout);
    for (unsigned i = 0; i < REPLICA_COLUMNS; i++) cells[i] = sdb_stmt_text(row, i);
    return !render_row(render, cells);
}

static sdb_status print_status(sdb_slice reply)
{
    struct render render = {0};
    sdb_status status = remote_query_reply(reply, SELECT_FACTS, print_line, NULL);

    if (status == SDB_OK)
        status = remote_query_reply(
            reply, "SELECT value ->> 'name', value ->> 'state', value -> 'sequence', value -> "
                   "'lag_commits', value -> 'lag_ms', value -> 'contact_ms', ifnull(value ->> "
                   "'format', '?') FROM json_each(?, '$.replicas')", print_replica, &render);
    if (render.out) (void)render_end(&render, false);
    return status;
}

/* Each of the routes replies with the server's status. */
static int call(struct tool *tool, const struct args *args, const char *method, const char *target,
                const char *body)
{
    sdb_client *client;
    sdb_slice reply;
    sdb_status status;
    int done;

    if (!tool_is_url(args->operand[0].text))
        return tool_misuse(tool, "URL must be a server's address, such as http://127.0.0.1:7070");
    if (remote_connect(tool, args, &client)) return STATUS_FAILED;
    status = sdb_client_call(client, method, target, (sdb_slice){body, strlen(body)}, &reply);
    if (status == SDB_OK)
        status = args_has(args, OPTION_JSON)
                     ? remote_query_reply(reply, "SELECT json(?)", print_line, NULL)
                     : print_status(reply);
    done = status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
    sdb_client_close(client);
    return done;
}

int cmd_replica_status(struct tool *tool, const struct args *args)
{
    return call(tool, args, "GET", "/v1/replica", "");
}

int cmd_replica_promote(struct tool *tool, const struct args *args)
{
    return call(tool, args, "POST", "/v1/replica/promote",
                args_has(args, OPTION_FORCE) ? "{\"force\":true}" : "{}");
}

int cmd_replica_remove(struct tool *tool, const struct args *args)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:@-";
    const char *name = args->operand[1].text;
    char target[32 + SDB_REPLICA_NAME_MAX];

    if (!*name || name[strspn(name, allowed)] || strlen(name) > SDB_REPLICA_NAME_MAX)
        return tool_misuse(tool, "NAME must be a replica's name, as in 'sdb replica status'");
    (void)snprintf(target, sizeof target, "/v1/replica/replicas/%s", name);
    return call(tool, args, "DELETE", target, "");
}
