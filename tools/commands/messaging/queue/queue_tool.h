/* SPDX-License-Identifier: Apache-2.0 */
/* queue_tool.h: `sdb queue`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_QUEUE_QUEUE_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_QUEUE_QUEUE_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_QUEUE (ACCEPT(JSON) | ACCEPT_CLIENT)

#define QUEUE_DETAILS "DATABASE is a file, or the URL of a running server."
#define QUEUE_CREATE_DETAILS                                                                       \
    "JSON may set visibility_ms, max_attempts, retry_ms, max_retry_ms, ttl_ms, dedupe_ms,\n"       \
    "at_most_once, push_url, push_authorization and push_concurrency.\n" QUEUE_DETAILS
#define QUEUE_SEND_DETAILS                                                                         \
    "JSON may set priority (0 to 9), delay_ms, ttl_ms and dedupe_key.\n" QUEUE_DETAILS
#define QUEUE_RECEIVE_DETAILS                                                                      \
    "It takes one message unless --limit is given, and does not wait.\n" QUEUE_DETAILS

/* The rows of the command table. */
#define QUEUE_COMMANDS                                                                             \
    {"queue create", "DATABASE QUEUE [JSON]",                                                      \
     "Create a work queue, or replace its options",                                                \
     QUEUE_CREATE_DETAILS, ACCEPT_CLIENT, 2, 3, cmd_queue},                                        \
    {"queue list", "DATABASE",                                                                     \
     "List queues with their ready, delayed, leased and dead messages",                            \
     QUEUE_DETAILS, ACCEPT_QUEUE, 1, 1, cmd_queue},                                                \
    {"queue send", "DATABASE QUEUE BODY [JSON]",                                                   \
     "Send a message, and print its id",                                                           \
     QUEUE_SEND_DETAILS, ACCEPT_QUEUE, 3, 4, cmd_queue},                                           \
    {"queue receive", "DATABASE QUEUE",                                                            \
     "Lease messages: id, receipt, attempts and body",                                             \
     QUEUE_RECEIVE_DETAILS, ACCEPT_QUEUE | ACCEPT(LIMIT), 2, 2, cmd_queue},                        \
    {"queue ack", "DATABASE QUEUE RECEIPT",                                                        \
     "Acknowledge a message, which deletes it",                                                    \
     QUEUE_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_queue},                                               \
    {"queue nack", "DATABASE QUEUE RECEIPT [ERROR]",                                               \
     "Report a failed attempt",                                                                    \
     QUEUE_DETAILS, ACCEPT_CLIENT, 3, 4, cmd_queue},                                               \
    {"queue peek", "DATABASE QUEUE [dead]",                                                        \
     "List messages: id, state, attempts, body and last error",                                    \
     QUEUE_DETAILS, ACCEPT_QUEUE | ACCEPT(LIMIT), 2, 3, cmd_queue},                                \
    {"queue redrive", "DATABASE QUEUE [ID]",                                                       \
     "Make one dead letter, or all of them, ready again",                                          \
     QUEUE_DETAILS, ACCEPT_QUEUE, 2, 3, cmd_queue},                                                \
    {"queue purge", "DATABASE QUEUE all|dead",                                                     \
     "Delete all messages, or all dead letters",                                                   \
     QUEUE_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_queue},                                               \
    {"queue drop", "DATABASE QUEUE",                                                               \
     "Delete a queue and its messages",                                                            \
     QUEUE_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_queue}

/* Runs any of the subcommands. */
int cmd_queue(struct tool *tool, const struct args *args);

#endif
