/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_queue.c: the subcommands of `sdb queue`, most of which are one SQL statement. */
#include "tools/commands/messaging/queue/queue_tool.h"
#include "tools/commands/server/sql_command.h"
#include "tools/common/tool_feature.h"

static const struct sql_verb verbs[] = {
    {"create", TOOL_MAKE, 2, "SELECT queue_create(?, ?)", true},
    {"list", TOOL_READ, 0, "SELECT name, ready, delayed, leased, dead FROM queue_list()", false},
    {"send", TOOL_WRITE, 3, "SELECT queue_send(?, ?, ?) AS id", false},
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

/* A message without a receipt has been deleted, and so is sent again. */
static int cmd_queue_receive(struct tool *tool, const struct args *args)
{
    static const struct sql_take take = {
        {"receive", TOOL_WRITE, 2,
         "SELECT id, receipt, attempts, body, priority, expires_ms - sent_ms AS ttl_ms "
         "FROM queue_receive(?, ?)", false},
        .shown = 4, .first_key = 1, .last_key = 5,
        .give_back = "SELECT CASE WHEN ?3 IS NULL THEN queue_send(?1, ?5, json_patch('{}', "
                     "json_object('priority', ?6, 'ttl_ms', ?7))) "
                     "ELSE queue_give_back(?1, ?3) END"};

    return sql_command_take(tool, args, &take);
}

static const struct command queue_subcommands[] = {
    {"queue create", "DATABASE QUEUE [JSON]",
     "Create a work queue, or replace its options",
     QUEUE_CREATE_DETAILS, ACCEPT_DATABASE, 2, 3, cmd_queue},
    {"queue list", "DATABASE",
     "List queues with their ready, delayed, leased and dead messages",
     QUEUE_DETAILS, ACCEPT_QUEUE, 1, 1, cmd_queue},
    {"queue send", "DATABASE QUEUE BODY [JSON]",
     "Send a message, and print its id",
     QUEUE_SEND_DETAILS, ACCEPT_QUEUE, 3, 4, cmd_queue},
    {"queue receive", "DATABASE QUEUE",
     "Lease messages: id, receipt, attempts and body",
     QUEUE_RECEIVE_DETAILS, ACCEPT_QUEUE | ACCEPT(LIMIT), 2, 2, cmd_queue_receive},
    {"queue work", "DATABASE QUEUE -- COMMAND [ARGUMENT...]",
     "Run a command for each message",
     QUEUE_WORK_DETAILS, ACCEPT_DATABASE | ACCEPT(LIMIT), 3, ARGS_MAX, cmd_queue_work},
    {"queue ack", "DATABASE QUEUE RECEIPT",
     "Acknowledge a message, which deletes it",
     QUEUE_DETAILS, ACCEPT_DATABASE, 3, 3, cmd_queue},
    {"queue nack", "DATABASE QUEUE RECEIPT [ERROR]",
     "Report a failed attempt",
     QUEUE_DETAILS, ACCEPT_DATABASE, 3, 4, cmd_queue},
    {"queue peek", "DATABASE QUEUE [dead]",
     "List messages: id, state, attempts, body and last error",
     QUEUE_DETAILS, ACCEPT_QUEUE | ACCEPT(LIMIT), 2, 3, cmd_queue},
    {"queue redrive", "DATABASE QUEUE [ID]",
     "Make one dead letter, or all of them, ready again",
     QUEUE_DETAILS, ACCEPT_QUEUE, 2, 3, cmd_queue},
    {"queue purge", "DATABASE QUEUE all|dead",
     "Delete all messages, or all dead letters",
     QUEUE_DETAILS, ACCEPT_DATABASE, 3, 3, cmd_queue},
    {"queue drop", "DATABASE QUEUE",
     "Delete a queue and its messages",
     QUEUE_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_queue},
    {0},
};

static const struct tool_option queue_options[] = {
    {"drain", NULL, "end when no message is ready", .commands = "queue work"},
    {0},
};

const struct tool_feature tool_feature_queue = {
    .options = queue_options,
    .commands = queue_subcommands,
    .group = HELP_MESSAGING,
};
