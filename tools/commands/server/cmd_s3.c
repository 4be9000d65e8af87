/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_s3.c: `sdb s3 env`, which prints the shell variables for a server's S3 API. */
#include "tools/commands/server/remote.h"
#include "tools/commands/server/serve_tool.h"

static const char *const variables[] = {"AWS_ENDPOINT_URL", "AWS_REGION", "AWS_ACCESS_KEY_ID",
                                        "AWS_SECRET_ACCESS_KEY"};

enum { VARIABLE_COUNT = sizeof variables / sizeof *variables, VALUE_SIZE = 300 };

static int copy_values(void *context, sdb_stmt *row)
{
    char(*values)[VALUE_SIZE] = context;

    for (unsigned i = 0; i < VARIABLE_COUNT; i++) remote_copy_column(values[i], VALUE_SIZE, row, i);
    return 0;
}

/* The output is meant for `eval`, so a value may not end its quotes. */
static bool is_safe(const char *value)
{
    for (; *value; value++)
        if (*value <= ' ' || *value > '~' || *value == '\'' || *value == '\\') return false;
    return true;
}

int cmd_s3_env(struct tool *tool, const struct args *args)
{
    char values[VARIABLE_COUNT][VALUE_SIZE] = {{0}};
    sdb_client *client = NULL;
    sdb_status status;
    sdb_slice reply;
    int done;

    if (!tool_is_url(args->operand[0].text))
        return tool_misuse(tool, "URL must be a server's, such as http://127.0.0.1:7070");
    done = remote_connect(tool, args, &client);
    if (done) return done;
    status = sdb_client_call(client, "GET", "/v1/s3/credentials", (sdb_slice){NULL, 0}, &reply);
    if (status == SDB_OK)
        status = remote_query_reply(reply, "SELECT ?1 ->> 'endpoint', ?1 ->> 'region', "
                                    "?1 ->> 'access_key_id', ?1 ->> 'secret_access_key'",
                                    copy_values, values);
    if (status == SDB_NOTFOUND) done = tool_fail(tool, "the server was started without --s3");
    else if (status != SDB_OK) done = tool_fail_status(tool, status);
    sdb_client_close(client);
    for (size_t i = 0; !done && i < VARIABLE_COUNT; i++)
        if (!is_safe(values[i])) done = tool_fail(tool, "the server sent a bad %s", variables[i]);
    for (size_t i = 0; !done && i < VARIABLE_COUNT; i++)
        (void)printf("export %s='%s'\n", variables[i], values[i]);
    return done;
}
