/* SPDX-License-Identifier: Apache-2.0 */
/* lock_tool.h: `sdb lock`. */
#ifndef SDB_TOOLS_COMMANDS_CLUSTER_LOCKS_LOCK_TOOL_H
#define SDB_TOOLS_COMMANDS_CLUSTER_LOCKS_LOCK_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_LOCK (ACCEPT(TTL) | ACCEPT(WAIT) | ACCEPT_CLIENT)

#define LOCK_DETAILS                                                                               \
    "Waits for the lock NAME, runs COMMAND without a shell, and releases the lock. URL is a\n"     \
    "server, or several nodes of a cluster separated by commas. The lease lasts for --ttl\n"       \
    "(15s) and is renewed while COMMAND runs. If it is lost, COMMAND and its descendants get\n"    \
    "SIGTERM, and then SIGKILL. COMMAND finds the fencing token in $SDB_LOCK_TOKEN, and the\n"     \
    "value for the header Sdb-Fence in $SDB_FENCE. Signals are passed on to it.\n\n"               \
    "The exit status is that of COMMAND, or 128 plus the signal that ended it. It is 75 if\n"      \
    "the lock was not free within --wait, 76 if the lease was lost, and 126 or 127 if\n"           \
    "COMMAND cannot be run."

int cmd_lock(struct tool *tool, const struct args *args);

#endif
