/* SPDX-License-Identifier: Apache-2.0 */
/* topic_tool.h: `sdb topic`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_TOPIC_TOPIC_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_TOPIC_TOPIC_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_TOPIC (ACCEPT(JSON) | ACCEPT_DATABASE)

#define TOPIC_DETAILS "DATABASE is a file, or the URL of a running server."
#define TOPIC_CREATE_DETAILS                                                                       \
    "JSON may set partitions, max_message_bytes, retention_ms, retention_messages,\n"              \
    "retention_bytes, compact_after_ms and tombstone_ms.\n" TOPIC_DETAILS
#define TOPIC_CONSUME_DETAILS                                                                      \
    "It takes up to 100 messages unless --limit is given, and does not wait.\n" TOPIC_DETAILS
#define TOPIC_SEEK_DETAILS                                                                         \
    "JSON is {\"offset\": N}, {\"time_ms\": N} or {\"end\": true}. It applies to all partitions\n" \
    "unless it also has \"partition\".\n" TOPIC_DETAILS

/* Runs any of the subcommands except `consume`. */
int cmd_topic(struct tool *tool, const struct args *args);

#endif
