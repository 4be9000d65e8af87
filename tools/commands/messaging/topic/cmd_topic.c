/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_topic.c: the subcommands of `sdb topic`, each of which is one SQL statement. */
#include "tools/commands/server/sql_command.h"
#include "tools/commands/messaging/topic/topic_tool.h"
#include "tools/common/tool_feature.h"

#define MESSAGES "SELECT partition, offset, key, value, headers FROM "

static const struct sql_verb verbs[] = {
    {"create", TOOL_MAKE, 2, "SELECT topic_create(?, ?)", true},
    {"list", TOOL_READ, 0,
     "SELECT topic, count(*) AS partitions, sum(messages) AS messages, sum(bytes) AS bytes "
     "FROM topic_partitions() GROUP BY topic ORDER BY topic", false},
    {"publish", TOOL_WRITE, 3, "SELECT topic_publish(?, ?, ?) AS offset", false},
    {"read", TOOL_READ, 4, MESSAGES "topic_read(?, ?, ?) LIMIT coalesce(?, -1)", false},
    {"groups", TOOL_READ, 1, "SELECT * FROM topic_groups(?)", false},
    {"seek", TOOL_WRITE, 3, "SELECT topic_seek(?, ?, ?)", true},
    {"drop", TOOL_WRITE, 2,
     "SELECT CASE WHEN ?2 IS NULL THEN topic_drop(?1) ELSE topic_drop_group(?1, ?2) END", true}};

int cmd_topic(struct tool *tool, const struct args *args)
{
    return sql_command_dispatch(tool, args, verbs);
}

static int cmd_topic_consume(struct tool *tool, const struct args *args)
{
    static const struct sql_take take = {
        {"consume", TOOL_WRITE, 3, MESSAGES "topic_consume(?, ?, ?)", false},
        .shown = 5, .first_key = 0, .last_key = 1,
        .give_back = "SELECT topic_give_back(?1, ?2, ?4, ?5)"};

    return sql_command_take(tool, args, &take);
}

static const struct command topic_subcommands[] = {
    {"topic create", "DATABASE TOPIC [JSON]",
     "Create a partitioned topic, or replace its options",
     TOPIC_CREATE_DETAILS, ACCEPT_DATABASE, 2, 3, cmd_topic},
    {"topic list", "DATABASE",
     "List topics with their partitions, messages and bytes",
     TOPIC_DETAILS, ACCEPT_TOPIC, 1, 1, cmd_topic},
    {"topic publish", "DATABASE TOPIC VALUE [KEY]",
     "Publish a message, and print its offset",
     TOPIC_DETAILS, ACCEPT_TOPIC, 3, 4, cmd_topic},
    {"topic read", "DATABASE TOPIC [PARTITION [OFFSET]]",
     "Print messages: partition, offset, key, value and headers",
     TOPIC_DETAILS, ACCEPT_TOPIC | ACCEPT(LIMIT), 2, 4, cmd_topic},
    {"topic consume", "DATABASE TOPIC GROUP",
     "Commit a consumer group's next messages, and print them",
     TOPIC_CONSUME_DETAILS, ACCEPT_TOPIC | ACCEPT(LIMIT), 3, 3, cmd_topic_consume},
    {"topic groups", "DATABASE TOPIC",
     "List consumer groups: partition, offset, lag and member",
     TOPIC_DETAILS, ACCEPT_TOPIC, 2, 2, cmd_topic},
    {"topic seek", "DATABASE TOPIC GROUP JSON",
     "Move a consumer group to an offset, a time or the end",
     TOPIC_SEEK_DETAILS, ACCEPT_DATABASE, 4, 4, cmd_topic},
    {"topic drop", "DATABASE TOPIC [GROUP]",
     "Delete a topic, or one of its consumer groups",
     TOPIC_DETAILS, ACCEPT_DATABASE, 2, 3, cmd_topic},
    {0},
};

const struct tool_feature tool_feature_topic = {
    .commands = topic_subcommands,
    .group = HELP_MESSAGING,
};
