/* SPDX-License-Identifier: Apache-2.0 */
/* sync_copy.c: a file or a server as an endpoint of sdb/multileader.h. */
#include <sdb/kinds.h>

#include "tools/commands/replication/multileader/sync_tool.h"
#include "tools/commands/server/remote.h"
#include "tools/common/bytebuf.h"
#include "tools/common/encode.h"
#include "tools/common/tool_feature.h"

static sdb_status call(void *context, sdb_slice request, sdb_slice *out_reply)
{
    struct sync_copy *copy = context;
    sdb_status status;

    copy->tool->path = copy->name;
#ifdef WITH_SERVER
    if (copy->client)
        return sdb_client_call(copy->client, "POST", SDB_MULTILEADER_ROUTE, request, out_reply);
#endif
    status = sdb_multileader_serve(copy->db, request, &copy->reply);
    *out_reply = sdb_encoded_slice(&copy->reply);
    return status;
}

int sync_copy_open(struct tool *tool, const struct args *args, size_t operand,
                   enum tool_access access, struct sync_copy *copy)
{
    const int done = args_opening(tool, args);
    struct args own = *args;

    own.operand[0] = args->operand[operand];
    if (operand == 1 && args_given(args, "token-file-b"))
        own.option[OPTION_TOKEN_FILE] = args_word(args, "token-file-b");
    *copy = (struct sync_copy){{.call = call, .context = copy}, tool, .name = own.operand[0].text};
    if (done) return done;
    tool->path = copy->name;
    if (!tool_is_url(copy->name)) return tool_open(tool, copy->name, access, &copy->db);
#ifdef WITH_SERVER
    return remote_connect(tool, &own, &copy->client);
#else
    return features_require(tool, "url:", "http", "a server");
#endif
}

static void warn_not_synced(void *context, const char *message)
{
    const struct sync_copy *copy = context;

    tool_note("sdb: warning: %s: sync does not copy the %.*s", copy->name,
              (int)strcspn(message, "\n"), message);
}

#ifdef WITH_SERVER
static sdb_status warn_for_server(struct sync_copy *copy, const char *keyspace)
{
    struct bytebuf target = {0};
    sdb_status status = SDB_NOMEM;
    sdb_slice reply = {0};

    bytebuf_add_text(&target, SDB_MULTILEADER_ROUTE "/");
    encode_percent(&target, keyspace, strlen(keyspace), "");
    bytebuf_add_text(&target, "/omitted");
    if (!target.failed)
        status = sdb_client_call(copy->client, "GET", target.data, (sdb_slice){0}, &reply);
    bytebuf_done(&target);
    for (size_t at = 0; status == SDB_OK && at < reply.size;) {
        const char *line = (const char *)reply.data + at;

        warn_not_synced(copy, line);
        at += strcspn(line, "\n") + 1;
    }
    return status;
}
#endif

void sync_copy_warn(struct sync_copy *copy, const char *keyspace)
{
    sdb_status status = SDB_OK;

#ifdef WITH_SERVER
    if (copy->client && keyspace) status = warn_for_server(copy, keyspace);
    if (copy->client && !keyspace)
        warn_not_synced(copy, "server's tables, queues or other data outside plain keyspaces, if "
                        "it has any; use 'sdb backup' to copy them");
#endif
    if (copy->db)
        status = keyspace ? sdb_keyspace_omitted(copy->db, keyspace, warn_not_synced, copy)
                          : sdb_kinds_omitted(copy->db, SDB_COPY_SYNC, warn_not_synced, copy);
    if (status != SDB_OK)
        tool_note("sdb: warning: %s: cannot tell whether it has data that sync does not copy: %s",
                  copy->name, sdb_errmsg());
}

int sync_copy_close(struct sync_copy *copy, int done)
{
#ifdef WITH_SERVER
    sdb_client_close(copy->client);
#endif
    sdb_encoded_done(&copy->reply);
    if (!copy->db) return done;
    copy->tool->path = copy->name;
    return tool_close(copy->tool, copy->db, done);
}
