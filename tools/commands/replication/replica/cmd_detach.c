/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_detach.c: `sdb replica detach`. */
#include <sdb/replication.h>

#include "tools/commands/replication/replica/replica_tool.h"

int cmd_replica_detach(struct tool *tool, const struct args *args)
{
    sdb_replication_info info = {.size = sizeof info};
    sdb_status status;
    sdb_db *db = NULL;
    int done;

    if (serve_is_url(args->operand[0].text))
        return tool_misuse(tool, "detach needs the file of a stopped server, not a URL");
    done = tool_open(tool, args->operand[0].text, TOOL_WRITE, &db);
    if (done) return done;
    status = sdb_replication_peek(db, &info);
    if (status != SDB_NOTFOUND) status = sdb_replication_detach(db);
    return tool_close(tool, db, status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status));
}
