/* SPDX-License-Identifier: Apache-2.0 */
/* topic_tool.h: `sdb topic`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_TOPIC_TOPIC_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_TOPIC_TOPIC_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_TOPIC (ACCEPT(JSON) | ACCEPT_CLIENT)

#define TOPIC_DETAILS "DATABASE is a file, or the URL of a running server."
#define TOPIC_CREATE_DETAILS                                                                       \
    "JSON may set partitions, max_message_bytes, retention_ms, retention_messages,\n"              \
    "retention_bytes, compact_after_ms and tombstone_ms.\n" TOPIC_DETAILS
#define TOPIC_CONSUME_DETAILS                                                                      \
    "It takes up to 100 messages unless --limit is given, and does not wait.\n" TOPIC_DETAILS
#define TOPIC_SEEK_DETAILS                                                                         \
    "JSON is {\"offset\": N}, {\"time_ms\": N} or {\"end\": true}. It applies to all partitions\n" \
    "unless it also has \"partition\".\n" TOPIC_DETAILS

#define TOPIC_COMMANDS                                                                             \
    {"topic create", "DATABASE TOPIC [JSON]",                                                      \
     "Create a partitioned topic, or replace its options",                                         \
     TOPIC_CREATE_DETAILS, ACCEPT_CLIENT, 2, 3, cmd_topic},                                        \
    {"topic list", "DATABASE",                                                                     \
     "List topics with their partitions, messages and bytes",                                      \
     TOPIC_DETAILS, ACCEPT_TOPIC, 1, 1, cmd_topic},                                                \
    {"topic publish", "DATABASE TOPIC VALUE [KEY]",                                                \
     "Publish a message, and print its offset",                                                    \
     TOPIC_DETAILS, ACCEPT_TOPIC, 3, 4, cmd_topic},                                                \
    {"topic read", "DATABASE TOPIC [PARTITION [OFFSET]]",                                          \
     "Print messages: partition, offset, key, value and headers",                                  \
     TOPIC_DETAILS, ACCEPT_TOPIC | ACCEPT(LIMIT), 2, 4, cmd_topic},                                \
    {"topic consume", "DATABASE TOPIC GROUP",                                                      \
     "Commit a consumer group's next messages, and print them",                                    \
     TOPIC_CONSUME_DETAILS, ACCEPT_TOPIC | ACCEPT(LIMIT), 3, 3, cmd_topic},                        \
    {"topic groups", "DATABASE TOPIC",                                                             \
     "List consumer groups: partition, offset, lag and member",                                    \
     TOPIC_DETAILS, ACCEPT_TOPIC, 2, 2, cmd_topic},                                                \
    {"topic seek", "DATABASE TOPIC GROUP JSON",                                                    \
     "Move a consumer group to an offset, a time or the end",                                      \
     TOPIC_SEEK_DETAILS, ACCEPT_CLIENT, 4, 4, cmd_topic},                                          \
    {"topic drop", "DATABASE TOPIC [GROUP]",                                                       \
     "Delete a topic, or one of its consumer groups",                                              \
     TOPIC_DETAILS, ACCEPT_CLIENT, 2, 3, cmd_topic}

/* Runs any of the subcommands. */
int cmd_topic(struct tool *tool, const struct args *args);

#endif
