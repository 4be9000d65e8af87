/* SPDX-License-Identifier: Apache-2.0 */
/* queue_tool.h: `sdb queue`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_QUEUE_QUEUE_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_QUEUE_QUEUE_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_QUEUE (ACCEPT(JSON) | ACCEPT_DATABASE)

#define QUEUE_DETAILS "DATABASE is a file, or the URL of a running server."
#define QUEUE_CREATE_DETAILS                                                                       \
    "JSON may set visibility_ms, max_attempts, retry_ms, max_retry_ms, ttl_ms, dedupe_ms,\n"       \
    "at_most_once, push_url, push_authorization and push_concurrency.\n" QUEUE_DETAILS
#define QUEUE_SEND_DETAILS                                                                         \
    "JSON may set priority (0 to 9), delay_ms, ttl_ms and dedupe_key.\n" QUEUE_DETAILS
#define QUEUE_RECEIVE_DETAILS                                                                      \
    "It takes one message unless --limit is given, and does not wait.\n" QUEUE_DETAILS
#define QUEUE_WORK_DETAILS                                                                         \
    "COMMAND gets the body on standard input, and SDB_QUEUE, SDB_MESSAGE_ID, SDB_ATTEMPT and\n"    \
    "SDB_RECEIPT in its environment. Exit status 0 acknowledges the message, 65 makes it a dead\n" \
    "letter, and any other retries it. After SIGTERM, the worker ends when the command has.\n"     \
    QUEUE_DETAILS

int cmd_queue_work(struct tool *tool, const struct args *args);
/* Runs any other subcommand. */
int cmd_queue(struct tool *tool, const struct args *args);

#endif
