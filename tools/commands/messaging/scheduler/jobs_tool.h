/* SPDX-License-Identifier: Apache-2.0 */
/* jobs_tool.h: `sdb jobs`. */
#ifndef SDB_TOOLS_COMMANDS_MESSAGING_SCHEDULER_JOBS_TOOL_H
#define SDB_TOOLS_COMMANDS_MESSAGING_SCHEDULER_JOBS_TOOL_H

#include "tools/commands/server/serve_tool.h"

#define ACCEPT_JOBS (ACCEPT(JSON) | ACCEPT_CLIENT)

#define JOBS_DETAILS                                                                               \
    "DATABASE is a file, or the URL of a running server. Jobs run in 'sdb serve', in\n"            \
    "'sdb jobs work', or in your program. Times are printed in UTC."
#define JOBS_ADD_DETAILS                                                                           \
    "JSON has a schedule (at, in, every or cron) and an action (sql, queue, url or callback):\n"   \
    "{\"cron\": \"0 3 * * *\", \"time_zone\": \"Europe/Berlin\", \"sql\": \"ANALYZE\"}\n"          \
    JOBS_DETAILS
#define JOBS_WORK_DETAILS                                                                          \
    "It ends when no job is due. The failure of a job goes to its history, and does not\n"         \
    "change the exit status. HTTP jobs need 'sdb serve'."

/* Entries of the command table. */
#define JOBS_COMMANDS                                                                              \
    {"jobs add", "DATABASE NAME JSON", "Create or replace a scheduled job",                        \
     JOBS_ADD_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_jobs},                                             \
    {"jobs list", "DATABASE", "List jobs with their state and next run",                           \
     JOBS_DETAILS, ACCEPT_JOBS, 1, 1, cmd_jobs},                                                   \
    {"jobs show", "DATABASE NAME", "Show a job",                                                   \
     JOBS_DETAILS, ACCEPT_JOBS, 2, 2, cmd_jobs},                                                   \
    {"jobs history", "DATABASE NAME", "List the last attempts of a job, newest first",             \
     JOBS_DETAILS, ACCEPT_JOBS, 2, 2, cmd_jobs},                                                   \
    {"jobs pause", "DATABASE NAME", "Pause a job",                                                 \
     JOBS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_jobs},                                                 \
    {"jobs resume", "DATABASE NAME", "Resume a paused job",                                        \
     JOBS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_jobs},                                                 \
    {"jobs run", "DATABASE NAME", "Make a job due now",                                            \
     JOBS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_jobs},                                                 \
    {"jobs delete", "DATABASE NAME", "Delete a job and its history",                               \
     JOBS_DETAILS, ACCEPT_CLIENT, 2, 2, cmd_jobs},                                                 \
    {"jobs work", "FILE", "Run the SQL and queue jobs that are due, without a server",             \
     JOBS_WORK_DETAILS, 0, 1, 1, cmd_jobs},                                                        \
    {"jobs next", "CRON [ZONE]", "Print the next occurrences of a cron expression, in UTC",        \
     NULL, ACCEPT(JSON) | ACCEPT(LIMIT), 1, 2, cmd_jobs}

/* Runs any of the subcommands. */
int cmd_jobs(struct tool *tool, const struct args *args);

#endif
