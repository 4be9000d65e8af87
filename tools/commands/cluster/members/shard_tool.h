/* SPDX-License-Identifier: Apache-2.0 */
/* shard_tool.h: the sharding commands of `sdb cluster`. */
#ifndef SDB_TOOLS_COMMANDS_CLUSTER_MEMBERS_SHARD_TOOL_H
#define SDB_TOOLS_COMMANDS_CLUSTER_MEMBERS_SHARD_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_SHARD_CHANGE (ACCEPT_CLIENT | ACCEPT(WAIT))

#define SHARD_WAIT_DETAILS                                                                         \
    "\nIt needs an admin token, and waits until no change is left. With --wait 0 it returns at\n"  \
    "once. The cluster continues the work in either case."
#define SHARD_LIST_DETAILS                                                                         \
    "Without KEYSPACE it lists the groups and the sharded keyspaces. Key counts are estimates.\n"  \
    "The exit status is 1 if a group has no leader."
#define SHARD_CREATE_DETAILS                                                                       \
    "STRATEGY is hash (the default), range or directory. All keyspaces share the groups. The\n"    \
    "first one creates a group for each node, with up to 3 replicas." SHARD_WAIT_DETAILS
#define SHARD_DROP_DETAILS "Reuse the name only after the drop has finished." SHARD_WAIT_DETAILS
#define SHARD_SPLIT_DETAILS                                                                        \
    "A hash keyspace takes the number of the shard to halve. A range keyspace takes the first\n"   \
    "key of the new shard. No data moves. It needs an admin token."
#define SHARD_MOVE_DETAILS                                                                         \
    "SHARD is a number from 'sdb cluster shards URL KEYSPACE', or a directory as NAME/. A move\n"  \
    "to the shard's current group cancels a move in progress." SHARD_WAIT_DETAILS
#define SHARD_PLACE_DETAILS                                                                        \
    "Each MEMBER is an id or an address from 'sdb cluster status'. The first is the preferred\n"   \
    "leader." SHARD_WAIT_DETAILS
#define SHARD_REBALANCE_DETAILS                                                                    \
    "Run it after adding nodes. It evens out the numbers of replicas, leaders and shards, and\n"   \
    "leaves directories in their groups." SHARD_WAIT_DETAILS

/* Runs the command that args->command names. */
int cmd_cluster_sharding(struct tool *tool, const struct args *args);

#endif
