/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_events.c: the subcommands of `sdb events`. Most are one SQL statement. */
#include <sdb/hook.h>
#include <sdb/projection.h>
#include <string.h>

#include "tools/common/source.h"
#include "tools/commands/messaging/events/events_tool.h"
#include "tools/commands/server/sql_command.h"
#include "tools/common/tool_feature.h"
#include "tools/common/regexp_function.h"

enum { MAX_PARAMETERS = 5 };

/* The parameters are the operands after the database, and then --limit or --if-version. */
static const struct events_verb {
    const char *name, *sql;
    enum tool_access access;
    bool is_quiet;
} verbs[] = {
    {"append", "SELECT events_append(?1, ?2, ?3, ?5, ?4) AS version", TOOL_MAKE, false},
    {"read", "SELECT * FROM events_read(?1, ?2) LIMIT coalesce(?3, -1)", TOOL_READ, false},
    {"log", "SELECT * FROM events_log(?1) LIMIT coalesce(?2, -1)", TOOL_READ, false},
    {"streams", "SELECT * FROM events_streams() LIMIT coalesce(?1, -1)", TOOL_READ, false},
    {"snapshot", "SELECT events_snapshot(?1, ?2, ?3)", TOOL_WRITE, true},
    {"delete", "SELECT events_delete(?1, ?2) AS deleted", TOOL_WRITE, false},
    {"define", "SELECT projection_define(?1, ?2)", TOOL_MAKE, true},
    {"projections", "SELECT name, state, inline, position, lag, error FROM projections_list()",
     TOOL_READ, false},
    {"rebuild", "SELECT projection_rebuild(?1)", TOOL_WRITE, true},
    {"retry", "SELECT projection_retry(?1)", TOOL_WRITE, true},
    {"skip", "SELECT projection_skip(?1)", TOOL_WRITE, true},
    {"drop", "SELECT projection_drop(?1)", TOOL_WRITE, true}};

static int read_definition(const struct tool *tool, const char *path, struct bytebuf *out)
{
    struct source source;
    const bool is_open = source_open(&source, path, false);
    const char *problem = NULL;
    int done;

    if (is_open) (void)source_read(&source, out, SDB_PROJECTION_DEFINITION_MAX + 1);
    if (!is_open || source.failed) problem = source.problem;
    else if (out->failed) problem = "out of memory";
    else if (out->size > SDB_PROJECTION_DEFINITION_MAX) problem = "larger than 256 KiB";
    else if (strlen(bytebuf_text(out)) != out->size) problem = "not JSON in UTF-8";
    done = problem ? tool_fail(tool, "%s: %s", path, problem) : STATUS_DONE;
    source_close(&source);
    return done;
}

int cmd_events(struct tool *tool, const struct args *args)
{
    const struct command *command = args->command;
    const enum option_id last = command->accepts & ACCEPT(LIMIT) ? OPTION_LIMIT : OPTION_IF_VERSION;
    const char *params[MAX_PARAMETERS] = {0};
    const struct events_verb *verb = verbs;
    size_t count = (size_t)command->most - 1;
    struct bytebuf definition = {0};
    uint64_t number = 0;
    int done = args_number(tool, args, last, 0, &number);

    while (strcmp(verb->name, command->name + strlen("events ")) != 0) verb++;
    for (size_t i = 1; i < args->count; i++) params[i - 1] = args->operand[i].text;
    if (command->accepts >> last & 1) params[count++] = args_text(args, last);
    if (strcmp(verb->name, "define") == 0) {
        done = read_definition(tool, args->operand[2].text, &definition);
        params[1] = bytebuf_text(&definition);
    }
    if (!done)
        done = sql_command_run(tool, args, verb->access, verb->sql, params, count, verb->is_quiet);
    bytebuf_done(&definition);
    return done;
}

int cmd_events_project(struct tool *tool, const struct args *args)
{
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;
    sdb_status status;
    int done = tool_is_url(args->operand[0].text)
                   ? tool_misuse(tool, "this needs a file; a server runs projections by itself")
                   : tool_open(tool, args->operand[0].text, TOOL_WRITE, &db);

    if (done) return done;
    status = sdb_sql_open(db, NULL, &sql);
    if (status == SDB_OK) status = regexp_define(NULL, sql);
    if (status == SDB_OK) {
        sdb_sql_on_progress(sql, tool_poll_interrupt, NULL);
        sdb_sql_on_warning(sql, tool_warn, NULL);
        status = sdb_projections_run(sql);
    }
    if (status != SDB_OK) done = tool_fail_status(tool, status);
    sdb_sql_close(sql);
    return tool_close(tool, db, done);
}

static const struct command events_subcommands[] = {
    {"events append", "DATABASE STREAM TYPE [JSON [ID]]",
     "Append an event, and print its version",
     EVENTS_APPEND_DETAILS, ACCEPT_EVENTS | ACCEPT(IF_VERSION), 3, 5, cmd_events},
    {"events read", "DATABASE STREAM [OPTIONS]",
     "Print the events of a stream",
     EVENTS_READ_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 2, 3, cmd_events},
    {"events log", "DATABASE [OPTIONS]",
     "Print all events in commit order",
     EVENTS_READ_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 1, 2, cmd_events},
    {"events streams", "DATABASE",
     "List event streams and their versions",
     EVENTS_DETAILS, ACCEPT_EVENTS | ACCEPT(LIMIT), 1, 1, cmd_events},
    {"events snapshot", "DATABASE STREAM VERSION JSON",
     "Store the state of a stream after a version",
     EVENTS_DETAILS, ACCEPT_DATABASE, 4, 4, cmd_events},
    {"events delete", "DATABASE STREAM",
     "Erase the events of a stream, and print their number",
     EVENTS_DETAILS, ACCEPT_EVENTS | ACCEPT(IF_VERSION), 2, 2, cmd_events},
    {"events define", "DATABASE NAME FILE",
     "Define or change a projection into SQL tables",
     EVENTS_DEFINE_DETAILS, ACCEPT_DATABASE, 3, 3, cmd_events},
    {"events projections", "DATABASE",
     "List projections: name, state, inline, position, lag, error",
     EVENTS_DETAILS, ACCEPT_EVENTS, 1, 1, cmd_events},
    {"events project", "FILE",
     "Bring all projections up to date, without a server",
     NULL, ACCEPT_READING, 1, 1, cmd_events_project},
    {"events rebuild", "DATABASE NAME",
     "Start to rebuild a projection beside the live one",
     EVENTS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_events},
    {"events retry", "DATABASE NAME",
     "Continue a failed projection",
     EVENTS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_events},
    {"events skip", "DATABASE NAME",
     "Skip the event that stopped a projection",
     EVENTS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_events},
    {"events drop", "DATABASE NAME",
     "Remove a projection and its tables",
     EVENTS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_events},
    {0},
};

const struct tool_feature tool_feature_events = {
    .commands = events_subcommands,
    .group = HELP_MESSAGING,
};
