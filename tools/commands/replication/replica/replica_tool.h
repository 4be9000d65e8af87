/* SPDX-License-Identifier: Apache-2.0 */
/* replica_tool.h: `sdb replica`. Without libsdb-server, only `detach` works. */
#ifndef SDB_TOOLS_COMMANDS_REPLICATION_REPLICA_REPLICA_TOOL_H
#define SDB_TOOLS_COMMANDS_REPLICATION_REPLICA_REPLICA_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define REPLICA_STATUS_DETAILS                                                                     \
    "URL is a primary or a replica. 'sdb serve FILE --replica-of URL' starts a replica. The\n"     \
    "token comes from --token-file, $SDB_TOKEN or $SDB_TOKEN_FILE."
#define REPLICA_PROMOTE_DETAILS                                                                    \
    "URL is the replica. If its primary is running, that is fenced first and no commit is lost.\n" \
    "Otherwise it is fenced when it comes back. --force promotes a server whose primary refuses\n" \
    "to be fenced, or that has none. It needs an admin token."
#define REPLICA_REMOVE_DETAILS                                                                     \
    "URL is the primary, and NAME is as in 'sdb replica status'. Stop the replica first, or it\n"  \
    "registers again. It needs an admin token."
#define REPLICA_DETACH_DETAILS                                                                     \
    "The file of a replica or of a cluster's member refuses writes, and so does a backup of it.\n" \
    "This makes it an ordinary database. Its server must be stopped, and cannot rejoin with it.\n" \
    "A member's Raft log, FILE-raft, is first applied and then deleted."

int cmd_replica_status(struct tool *tool, const struct args *args);
int cmd_replica_promote(struct tool *tool, const struct args *args);
int cmd_replica_remove(struct tool *tool, const struct args *args);
int cmd_replica_detach(struct tool *tool, const struct args *args);

#endif
