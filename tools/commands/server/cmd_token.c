/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_token.c: `sdb token create`, `list` and `revoke`, on a file or through a running server. */
#include <inttypes.h>
#include <sdb/server.h>
#include <time.h>
#include <unistd.h>

#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/lifetime.h"
#include "tools/output/render.h"
#include "tools/commands/server/remote.h"
#include "tools/commands/server/serve_tool.h"

/* Exactly one of the two is set. */
struct token_source {
    sdb_db *db;
    sdb_client *client;
};

static int open_source(struct tool *tool, const struct args *args, enum tool_access access,
                       struct token_source *out_source)
{
    const char *name = args->operand[0].text;

    *out_source = (struct token_source){NULL, NULL};
    if (tool_is_url(name)) return remote_connect(tool, args, &out_source->client);
    return tool_open(tool, name, access, &out_source->db);
}

static int close_source(struct tool *tool, struct token_source *source, sdb_status status)
{
    const int done = status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);

    sdb_client_close(source->client);
    return tool_close(tool, source->db, done);
}

/* ---- create ------------------------------------------------------------------------------- */

static int copy_token(void *out_token, sdb_stmt *row)
{
    remote_copy_column(out_token, SDB_TOKEN_TEXT, row, 0);
    return 0;
}

static sdb_status create_remotely(sdb_client *client, const char *name, sdb_role role,
                                  const char *scope, uint64_t ttl_ms,
                                  char out_token[SDB_TOKEN_TEXT])
{
    const char *rights = scope ? scope : sdb_role_name(role);
    struct bytebuf body = {0};
    sdb_status status = SDB_NOMEM;
    sdb_slice reply;

    /* A scope goes without a role, so a server that has no scopes refuses the request. */
    bytebuf_add_format(&body, "{\"%s\":", scope ? "scope" : "role");
    encode_json(&body, rights, strlen(rights));
    bytebuf_add_format(&body, ",\"name\":");
    encode_json(&body, name, strlen(name));
    if (ttl_ms) bytebuf_add_format(&body, ",\"ttl\":%" PRIu64, (ttl_ms - 1) / 1000 + 1);
    bytebuf_add_byte(&body, '}');
    if (!body.failed)
        status = sdb_client_call(client, "POST", "/v1/tokens", (sdb_slice){body.data, body.size},
                                 &reply);
    bytebuf_done(&body);
    if (status != SDB_OK) return status;
    return remote_query_reply(reply, "SELECT ? ->> 'token'", copy_token, out_token);
}

int cmd_token_create(struct tool *tool, const struct args *args)
{
    const sdb_role role = sdb_role_from_name(args_value(args, "role"));
    const char *name = args->operand[1].text, *scope = args_value(args, "scope");
    char token[SDB_TOKEN_TEXT] = "";
    struct token_source source;
    uint64_t ttl_ms = 0;
    sdb_status status;
    int done;

    if (scope && args_given(args, "role")) return tool_misuse(tool, "give --role or --scope");
    if (!scope && !role)
        return tool_misuse(tool, "--role must be given, as read, write or admin, or else --scope");
    done = lifetime_option(tool, args, &ttl_ms);
    if (!done) done = open_source(tool, args, TOOL_MAKE, &source);
    if (done) return done;
    status = !source.db ? create_remotely(source.client, name, role, scope, ttl_ms, token)
             : scope    ? sdb_token_create_scoped(source.db, name, scope, ttl_ms, token)
                        : sdb_token_create(source.db, name, role, ttl_ms, token);
    if (status == SDB_OK) (void)(escape_write(stdout, token, strlen(token)) && putchar('\n'));
    return close_source(tool, &source, status);
}

/* ---- list --------------------------------------------------------------------------------- */

static sdb_slice format_time(uint64_t unix_ms, char text[32])
{
    const time_t seconds = (time_t)(unix_ms / 1000);
    struct tm utc;

    if (!unix_ms) return (sdb_slice){"never", 5};
    return (sdb_slice){text, gmtime_r(&seconds, &utc) ? strftime(text, 32, "%FT%TZ", &utc) : 0};
}

/* A scope takes the place of the role. */
static int print_token(void *render, const sdb_token_info *info, const char *scope)
{
    const char *role = *scope ? scope : sdb_role_name(info->role);
    char created[32], expires[32];
    const sdb_slice cells[] = {{info->id, strlen(info->id)},
                               {role, strlen(role)},
                               format_time(info->created_ms, created),
                               format_time(info->expires_ms, expires),
                               {info->name, strlen(info->name)}};

    return !render_row(render, cells);
}

static int print_remote_token(void *render, sdb_stmt *row)
{
    sdb_token_info info = {.created_ms = (uint64_t)sdb_stmt_int(row, 3),
                           .expires_ms = (uint64_t)sdb_stmt_int(row, 4)};
    char role[8], scope[SDB_TOKEN_SCOPE_MAX + 1];

    remote_copy_column(info.id, sizeof info.id, row, 0);
    remote_copy_column(info.name, sizeof info.name, row, 1);
    remote_copy_column(role, sizeof role, row, 2);
    remote_copy_column(scope, sizeof scope, row, 5);
    info.role = sdb_role_from_name(role);
    return print_token(render, &info, scope);
}

static sdb_status list_remotely(sdb_client *client, struct render *render)
{
    sdb_slice reply;
    const sdb_status status =
        sdb_client_call(client, "GET", "/v1/tokens", (sdb_slice){NULL, 0}, &reply);

    if (status != SDB_OK) return status;
    return remote_query_reply(reply,
                              "SELECT value ->> 'id', value ->> 'name', value ->> 'role', "
                              "value ->> 'created_ms', value ->> 'expires_ms', "
                              "coalesce(value ->> 'scope', '') "
                              "FROM json_each(?, '$.tokens')", print_remote_token, render);
}

int cmd_token_list(struct tool *tool, const struct args *args)
{
    static const struct render_column columns[] = {
        {"id", false}, {"role", false}, {"created", false}, {"expires", false}, {"name", false}};
    const enum render_mode mode = args_has(args, OPTION_JSON) ? RENDER_JSON
                                  : isatty(STDOUT_FILENO)     ? RENDER_TABLE
                                                              : RENDER_LINE;
    struct token_source source;
    struct render render;
    sdb_status status;

    if (open_source(tool, args, TOOL_READ, &source)) return STATUS_FAILED;
    render_begin(&render, mode, columns, sizeof columns / sizeof *columns, NULL, stdout);
    status = source.db ? sdb_token_list_scopes(source.db, print_token, &render)
                       : list_remotely(source.client, &render);
    (void)render_end(&render, false);
    return close_source(tool, &source, status);
}

/* ---- revoke ------------------------------------------------------------------------------- */

int cmd_token_revoke(struct tool *tool, const struct args *args)
{
    const char *id = args->operand[1].text;
    struct token_source source;
    char target[64];

    if (strlen(id) != SDB_TOKEN_ID_TEXT - 1 || id[strspn(id, "0123456789abcdef")])
        return tool_misuse(tool, "ID must be the 16 digits after \"sdb_\", as in 'sdb token list'");
    if (open_source(tool, args, TOOL_WRITE, &source)) return STATUS_FAILED;
    (void)snprintf(target, sizeof target, "/v1/tokens/%s", id);
    return close_source(tool, &source,
                        source.db ? sdb_token_revoke(source.db, id)
                                  : sdb_client_call(source.client, "DELETE", target,
                                                    (sdb_slice){NULL, 0}, NULL));
}
