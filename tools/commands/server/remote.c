/* SPDX-License-Identifier: Apache-2.0 */
/* remote.c: finds the user's token, and connects. */
#include "tools/commands/server/remote.h"

#include <errno.h>
#include <sdb/server.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/keys.h"

/* The file has one token. White space and a byte order mark around it are ignored. */
static int read_token(const struct tool *tool, const char *path, char text[REMOTE_TOKEN_BYTES],
                      const char **out_token)
{
    static const char blanks[] = " \t\r\n";
    FILE *file = fopen(path, "re");
    size_t size, length;
    char *token;
    int error;

    if (!file) return tool_fail(tool, "cannot open %s: %s", path, strerror(errno));
    size = fread(text, 1, REMOTE_TOKEN_BYTES - 1, file);
    error = ferror(file) ? errno : 0;
    (void)fclose(file);
    if (error) return tool_fail(tool, "cannot read %s: %s", path, strerror(error));
    text[size] = '\0';
    token = text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
    token += strspn(token, blanks);
    length = strcspn(token, blanks);
    /* The contents of some other file must not be sent to the server. */
    if (length != SDB_TOKEN_TEXT - 1 || strncmp(token, "sdb_", 4) != 0 ||
        token + length + strspn(token + length, blanks) != text + size)
        return tool_fail(tool, "%s does not hold one token, in ASCII or UTF-8", path);
    token[length] = '\0';
    *out_token = token;
    return STATUS_DONE;
}

int remote_options(const struct tool *tool, const struct args *args, char text[REMOTE_TOKEN_BYTES],
                   sdb_client_options *out_options)
{
    sdb_client_options options = {.size = sizeof options,
                                  .token = getenv("SDB_TOKEN"),
                                  .ca_file = args_text(args, OPTION_TLS_CA),
                                  .certificate_file = args_text(args, OPTION_TLS_CERT),
                                  .key_file = args_text(args, OPTION_TLS_KEY),
                                  .is_cancelled = tool_poll_interrupt};
    const char *path = args_text(args, OPTION_TOKEN_FILE);

    if (options.token && !*options.token) options.token = NULL;
    if (!path && !options.token) path = getenv("SDB_TOKEN_FILE");
    if (path && *path && read_token(tool, path, text, &options.token)) return STATUS_FAILED;
    *out_options = options;
    return STATUS_DONE;
}

int remote_connect(struct tool *tool, const struct args *args, sdb_client **out_client)
{
    sdb_client_options options;
    char text[REMOTE_TOKEN_BYTES];

    if (remote_options(tool, args, text, &options)) return STATUS_FAILED;
    return remote_connect_with(tool, args, &options, out_client);
}

int remote_connect_with(struct tool *tool, const struct args *args,
                        const sdb_client_options *options, sdb_client **out_client)
{
    sdb_client *client = NULL;
    sdb_slice reply;
    sdb_status status = sdb_client_open(args->operand[0].text, options, &client);

    if (status != SDB_OK) return tool_fail_status(tool, status);
    sdb_client_on_warning(client, tool_warn, NULL);
    tool->path = args->operand[0].text;
    status = sdb_client_call(client, "GET", "/v1/whoami", (sdb_slice){NULL, 0}, &reply);
    if (status == SDB_OK && strstr(reply.data, "\"encrypted\":true")) keys_note_encrypted_server();
    if (status == SDB_OK) status = sdb_client_set_fence(client, args_text(args, OPTION_FENCE), 0);
    if (status == SDB_OK) {
        *out_client = client;
        return STATUS_DONE;
    }
    if (status == SDB_DENIED && !options->token && strstr(sdb_errmsg(), "token"))
        (void)tool_fail(tool, "the server needs a token; use --token-file FILE, or set SDB_TOKEN");
    else
        (void)tool_fail_status(tool, status);
    sdb_client_close(client);
    return STATUS_FAILED;
}

sdb_status remote_send_statement(sdb_client *client, sdb_client_statement statement, unsigned flags)
{
    const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1,
                                    .flags = flags};
    const sdb_status status = sdb_client_send(client, &query);

    return status == SDB_OK ? sdb_client_next_result(client) : status;
}

sdb_status remote_query_reply(sdb_slice reply, const char *select, sdb_row_fn fn, void *context)
{
    sdb_db *db = NULL;
    sdb_sql *sql = NULL;
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_open(":memory:", NULL, &db);

    if (status == SDB_OK) status = sdb_sql_open(db, NULL, &sql);
    if (status == SDB_OK) status = sdb_stmt_prepare(sql, select, SDB_SQL_WHOLE, &stmt, NULL);
    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, reply.data, reply.size);
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) (void)fn(context, stmt);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    (void)sdb_close(db);
    return status == SDB_END ? SDB_OK : status;
}

void remote_copy_column(char *to, size_t capacity, sdb_stmt *row, unsigned column)
{
    const sdb_slice text = sdb_stmt_text(row, column);

    (void)snprintf(to, capacity, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
}
