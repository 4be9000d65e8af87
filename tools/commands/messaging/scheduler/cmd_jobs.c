/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_jobs.c: `sdb jobs`. Most verbs are one SQL statement, on a file or through a server. */
#include <sdb/scheduler.h>
#include <string.h>
#include <time.h>

#include "tools/commands/messaging/scheduler/jobs_tool.h"
#include "tools/commands/server/sql_command.h"
#include "tools/common/tool_feature.h"
#include "tools/common/regexp_function.h"

#define UTC(name) "strftime('%Y-%m-%dT%H:%M:%SZ', " name "_ms / 1000, 'unixepoch') AS " name
#define SUMMARY                                                                                    \
    "SELECT name, state, kind, coalesce(cron || ' ' || time_zone, 'every ' || iif(every_ms % "     \
    "1000, every_ms || 'ms', (every_ms / 1000) || 's'), 'once') AS schedule, " UTC("next")         \
    ", successes, failures, error"

static const struct verb {
    const char *name;
    enum tool_access access;
    const char *sql, *json_sql; /* ?1 and ?2 are the operands after DATABASE */
} verbs[] = {
    {"add", TOOL_MAKE, "SELECT job_schedule(?1, ?2)", NULL},
    {"pause", TOOL_WRITE, "SELECT job_pause(?1)", NULL},
    {"resume", TOOL_WRITE, "SELECT job_resume(?1)", NULL},
    {"run", TOOL_WRITE, "SELECT job_run_now(?1)", NULL},
    {"delete", TOOL_WRITE, "SELECT job_delete(name) FROM job_list(?1)", NULL},
    {"list", TOOL_READ, SUMMARY " FROM job_list()", "SELECT * FROM job_list()"},
    {"show", TOOL_READ, SUMMARY ", target, payload FROM job_list(?1)",
     "SELECT * FROM job_list(?1)"},
    {"history", TOOL_READ,
     "SELECT " UTC("scheduled") ", attempt, outcome, message, " UTC("started")
     ", ended_ms - started_ms AS duration_ms FROM job_history(?1)",
     "SELECT * FROM job_history(?1)"}};

static int print_occurrences(const struct tool *tool, const struct args *args)
{
    const char *zone = args->count > 1 ? args->operand[1].text : NULL;
    const char *quote = args_has(args, OPTION_JSON) ? "\"" : "";
    uint64_t time_ms = (uint64_t)time(NULL) * 1000, count = 5;
    const int misuse = args_number(tool, args, OPTION_LIMIT, 1, &count);

    for (; !misuse && count && !tool_interrupted() && !ferror(stdout); count--) {
        const sdb_status status = sdb_cron_next(args->operand[0].text, zone, time_ms, &time_ms);
        const time_t seconds = (time_t)(time_ms / 1000);
        struct tm parts;
        char text[32];

        if (status == SDB_END) break;
        if (status != SDB_OK) return tool_fail_status(tool, status);
        (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &parts));
        (void)printf("%s%s%s\n", quote, text, quote);
    }
    return misuse;
}

/* A failed attempt is recorded and retried, so it leaves the exit status alone. */
static void print_job_report(void *context, const char *job, int has_failed, const char *message)
{
    (void)context;
    tool_note("sdb: warning: job %s%s: %s", job, has_failed ? " failed" : "", message);
}

/* A locked or damaged job is reported, and the others still run. */
static int drain(const struct tool *tool, sdb_job_runner *runner)
{
    enum { MAX_ERRORS = 100 };
    int done = STATUS_DONE;

    sdb_job_runner_on_report(runner, print_job_report, NULL);
    for (unsigned errors = 0; !tool_interrupted();) {
        const sdb_status status = sdb_job_runner_step(runner, 0);

        if (status == SDB_OK) continue;
        if (status == SDB_TIMEOUT) return done;
        done = tool_fail_status(tool, status);
        if ((status != SDB_CONFLICT && status != SDB_CORRUPT) || ++errors == MAX_ERRORS)
            return done;
    }
    return tool_fail(tool, "interrupted");
}

static int run_due_jobs(struct tool *tool, const char *path)
{
    sdb_job_runner *runner = NULL;
    sdb_status status;
    sdb_db *db;
    int done;

    if (tool_is_url(path)) return tool_misuse(tool, "a server runs its jobs itself; give a file");
    done = tool_open(tool, path, TOOL_WRITE, &db);
    if (done) return done;
    const sdb_job_runner_options options = {.size = sizeof options, .prepare_sql = regexp_define};

    status = sdb_job_runner_open(db, &options, &runner);
    done = status == SDB_OK ? drain(tool, runner) : tool_fail_status(tool, status);
    sdb_job_runner_close(runner);
    return tool_close(tool, db, done);
}

int cmd_jobs(struct tool *tool, const struct args *args)
{
    const char *name = args->command->name + strlen("jobs ");
    const char *const params[] = {args->operand[1].text, args->operand[2].text};
    const struct verb *verb = verbs;

    if (strcmp(name, "next") == 0) return print_occurrences(tool, args);
    if (strcmp(name, "work") == 0) return run_due_jobs(tool, args->operand[0].text);
    while (strcmp(verb->name, name) != 0) verb++;
    return sql_command_run(tool, args, verb->access,
                           args_has(args, OPTION_JSON) ? verb->json_sql : verb->sql, params,
                           args->count - 1, verb->access != TOOL_READ);
}

static const struct command jobs_subcommands[] = {
    {"jobs add", "DATABASE NAME JSON", "Create or replace a scheduled job",
     JOBS_ADD_DETAILS, ACCEPT_DATABASE, 3, 3, cmd_jobs},
    {"jobs list", "DATABASE", "List jobs with their state and next run",
     JOBS_DETAILS, ACCEPT_JOBS, 1, 1, cmd_jobs},
    {"jobs show", "DATABASE NAME", "Show a job",
     JOBS_DETAILS, ACCEPT_JOBS, 2, 2, cmd_jobs},
    {"jobs history", "DATABASE NAME", "List the last attempts of a job, newest first",
     JOBS_DETAILS, ACCEPT_JOBS, 2, 2, cmd_jobs},
    {"jobs pause", "DATABASE NAME", "Pause a job",
     JOBS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_jobs},
    {"jobs resume", "DATABASE NAME", "Resume a paused job",
     JOBS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_jobs},
    {"jobs run", "DATABASE NAME", "Make a job due now",
     JOBS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_jobs},
    {"jobs delete", "DATABASE NAME", "Delete a job and its history",
     JOBS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_jobs},
    {"jobs work", "FILE", "Run the SQL and queue jobs that are due, without a server",
     JOBS_WORK_DETAILS, ACCEPT_FILE, 1, 1, cmd_jobs},
    {"jobs next", "CRON [ZONE]", "Print the next occurrences of a cron expression, in UTC",
     NULL, ACCEPT(JSON) | ACCEPT(LIMIT), 1, 2, cmd_jobs},
    {0},
};

const struct tool_feature tool_feature_jobs = {
    .commands = jobs_subcommands,
    .group = HELP_MESSAGING,
};
