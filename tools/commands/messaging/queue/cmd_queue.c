/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_queue.c: the subcommands of `sdb queue`, each of which is one SQL statement. */
#include "tools/commands/messaging/queue/queue_tool.h"
#include "tools/commands/server/sql_command.h"

static const struct sql_verb verbs[] = {
    {"create", TOOL_MAKE, 2, "SELECT queue_create(?, ?)", true},
    {"list", TOOL_READ, 0, "SELECT name, ready, delayed, leased, dead FROM queue_list()", false},
    {"send", TOOL_WRITE, 3, "SELECT queue_send(?, ?, ?) AS id", false},
    {"receive", TOOL_WRITE, 2, "SELECT id, receipt, attempts, body FROM queue_receive(?, ?)",
     false},
    {"ack", TOOL_WRITE, 2, "SELECT queue_ack(?, ?)", true},
    {"nack", TOOL_WRITE, 3, "SELECT queue_nack(?, ?, ?)", true},
    {"peek", TOOL_READ, 3,
     "SELECT id, state, attempts, body, error FROM queue_messages(?, coalesce(?, 'all')) "
     "LIMIT coalesce(?, -1)", false},
    {"redrive", TOOL_WRITE, 2,
     "SELECT CASE WHEN ?2 IS NULL THEN queue_redrive(?1) ELSE queue_redrive(?1, ?2) END "
     "AS redriven", false},
    {"purge", TOOL_WRITE, 2, "SELECT queue_purge(?, ?)", true},
    {"drop", TOOL_WRITE, 1, "SELECT queue_drop(?)", true}};

int cmd_queue(struct tool *tool, const struct args *args)
{
    return sql_command_dispatch(tool, args, verbs);
}
