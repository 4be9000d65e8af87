/* SPDX-License-Identifier: Apache-2.0 */
/* sql_command.h: a subcommand that is one SQL statement, on a file or through a running server. */
#ifndef SDB_TOOLS_COMMANDS_SERVER_SQL_COMMAND_H
#define SDB_TOOLS_COMMANDS_SERVER_SQL_COMMAND_H

#include "tools/commands/server/serve_tool.h"

/*
 * Runs `sql` on the file or URL in operand 0, and returns the exit status. ?1, ?2... are bound to
 * `params` as UTF-8 text, or to NULL for a NULL pointer. Unless `is_quiet`, it prints the rows as a
 * table on a terminal, as tab-separated lines elsewhere, or as JSON lines with --json.
 */
int sql_command_run(struct tool *tool, const struct args *args, enum tool_access access,
                    const char *sql, const char *const *params, size_t count, bool is_quiet);

enum { SQL_VERB_PARAMS = 4 };

/* The parameters are the operands after the database. --limit, if accepted, is the last one. */
struct sql_verb {
    const char *name; /* the second word of the subcommand */
    enum tool_access access;
    unsigned params;
    const char *sql;
    bool is_quiet;
};

/* Runs the verb of the parsed subcommand, which must be in the list. */
int sql_command_dispatch(struct tool *tool, const struct args *args, const struct sql_verb *verbs);

/*
 * A verb that takes messages. A server has committed before its rows are printed, so `give_back`
 * runs there for each row that could not be written. Its parameters are those of the verb, followed
 * by the row's columns from `first_key` to `last_key`.
 */
struct sql_take {
    struct sql_verb verb;
    unsigned shown; /* further columns are not printed */
    unsigned first_key, last_key;
    const char *give_back;
};

int sql_command_take(struct tool *tool, const struct args *args, const struct sql_take *take);

#endif
