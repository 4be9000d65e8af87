/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_topic.c: the subcommands of `sdb topic`, each of which is one SQL statement. */
#include "tools/commands/server/sql_command.h"
#include "tools/commands/messaging/topic/topic_tool.h"

#define MESSAGES "SELECT partition, offset, key, value, headers FROM "

static const struct sql_verb verbs[] = {
    {"create", TOOL_MAKE, 2, "SELECT topic_create(?, ?)", true},
    {"list", TOOL_READ, 0,
     "SELECT topic, count(*) AS partitions, sum(messages) AS messages, sum(bytes) AS bytes "
     "FROM topic_partitions() GROUP BY topic ORDER BY topic", false},
    {"publish", TOOL_WRITE, 3, "SELECT topic_publish(?, ?, ?) AS offset", false},
    {"read", TOOL_READ, 4, MESSAGES "topic_read(?, ?, ?) LIMIT coalesce(?, -1)", false},
    {"consume", TOOL_WRITE, 3, MESSAGES "topic_consume(?, ?, ?)", false},
    {"groups", TOOL_READ, 1, "SELECT * FROM topic_groups(?)", false},
    {"seek", TOOL_WRITE, 3, "SELECT topic_seek(?, ?, ?)", true},
    {"drop", TOOL_WRITE, 2,
     "SELECT CASE WHEN ?2 IS NULL THEN topic_drop(?1) ELSE topic_drop_group(?1, ?2) END", true}};

int cmd_topic(struct tool *tool, const struct args *args)
{
    return sql_command_dispatch(tool, args, verbs);
}
