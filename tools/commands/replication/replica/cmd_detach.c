/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_detach.c: `sdb replica detach`, and the table of the replica commands. */
#include <sdb/cluster_admin.h>
#include <sdb/replication.h>

#include "tools/commands/replication/replica/replica_tool.h"
#include "tools/common/tool_feature.h"

static sdb_status detach_file(sdb_db *db)
{
#ifdef WITH_SERVER
    uint64_t commits = 0;
    const sdb_status status = sdb_cluster_detach(db, &commits);

    if (commits) tool_note("sdb: applied %s commits from the Raft log", tool_number(commits));
    return status;
#else
    return sdb_replication_detach(db);
#endif
}

int cmd_replica_detach(struct tool *tool, const struct args *args)
{
    sdb_status status;
    sdb_db *db = NULL;
    int done;

    if (tool_is_url(args->operand[0].text))
        return tool_misuse(tool, "detach needs the file of a stopped server, not a URL");
    done = tool_open(tool, args->operand[0].text, TOOL_WRITE, &db);
    if (done) return done;
    status = detach_file(db);
    return tool_close(tool, db, status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status));
}

static const struct command replica_subcommands[] = {
#ifdef WITH_SERVER
    {"replica status", "URL",
     "Show a server's role in replication, and the lag of replicas",
     REPLICA_STATUS_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_replica_status},
    {"replica promote", "URL",
     "Make a read replica the primary, and fence the old one",
     REPLICA_PROMOTE_DETAILS, ACCEPT(JSON) | ACCEPT(FORCE) | ACCEPT_CLIENT, 1, 1,
     cmd_replica_promote},
    {"replica remove", "URL NAME",
     "Make a primary forget a replica that is gone",
     REPLICA_REMOVE_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 2, 2, cmd_replica_remove},
#endif
    {"replica detach", "FILE",
     "Make the file of a replica or a cluster's member writable",
     REPLICA_DETACH_DETAILS, ACCEPT_FILE, 1, 1, cmd_replica_detach},
    {0},
};

static const struct tool_option replica_tool_options[] = {
    {"replica-of", "URL", "be a read replica of the server at this URL",
     .commands = "serve", .setting = "replica.of", .rank = 100},
    {"replication", "MODE", "as a primary: async, semi-sync or sync",
     .commands = "serve", .setting = "replication.mode", .rank = 100},
    {0},
};

const struct tool_feature tool_feature_replica = {
    .options = replica_tool_options,
    .commands = replica_subcommands,
    .group = HELP_REPLICATION,
};
