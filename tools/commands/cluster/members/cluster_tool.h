/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_tool.h: `sdb cluster`. */
#ifndef SDB_TOOLS_COMMANDS_CLUSTER_MEMBERS_CLUSTER_TOOL_H
#define SDB_TOOLS_COMMANDS_CLUSTER_MEMBERS_CLUSTER_TOOL_H

#include <sdb/client.h>

#include "tools/commands/server/serve_tool.h"

#define CLUSTER_STATUS_DETAILS                                                                     \
    "URL is any node, such as http://127.0.0.1:7070. It answers even without a quorum. The\n"      \
    "lag is the number of committed entries that a member lacks. The exit status is 1 if the\n"    \
    "node knows no leader. The token comes from --token-file, $SDB_TOKEN or $SDB_TOKEN_FILE."
#define CLUSTER_REMOVE_DETAILS                                                                     \
    "MEMBER is an id or an address from 'sdb cluster status'; the default is the node at URL.\n"   \
    "A running member then exits, and its file cannot rejoin. It needs an admin token."
#define CLUSTER_TRANSFER_DETAILS                                                                   \
    "MEMBER is an id or an address from 'sdb cluster status'. The default is the node at URL,\n"   \
    "or if that is the leader, the most current follower. It needs an admin token."
#define CLUSTER_DEMO_DETAILS                                                                       \
    "The nodes run on loopback without authentication, in a temporary folder. A node that you\n"   \
    "kill is restarted after 5 seconds. Ctrl-C stops the nodes and deletes the folder."

int cmd_cluster_status(struct tool *tool, const struct args *args);
int cmd_cluster_remove(struct tool *tool, const struct args *args);
int cmd_cluster_transfer(struct tool *tool, const struct args *args);
int cmd_cluster_demo(struct tool *tool, const struct args *args);

/* Shared by the commands in this folder. */
int cluster_connect(struct tool *tool, const struct args *args, sdb_client **out_client);
/* An sdb_row_fn that prints the first column as a line. */
int cluster_print_json(void *context, sdb_stmt *row);

#endif
