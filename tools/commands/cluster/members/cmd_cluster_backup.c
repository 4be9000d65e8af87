/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_cluster_backup.c: `sdb cluster backup`, `restore` and `recover`, on sdb/cluster_admin.h. */
#include <inttypes.h>
#include <sdb/cluster_admin.h>
#include <time.h>

#include "tools/commands/cluster/members/cluster_backup_tool.h"
#include "tools/commands/cluster/members/cluster_tool.h"
#include "tools/commands/commands.h"
#include "tools/common/escape.h"
#include "tools/common/keys.h"
#include "tools/common/progress.h"

struct cluster_task {
    struct progress progress;
    sdb_s3_options s3;
    sdb_cluster_options options;
    sdb_cluster_result result;
};

static void begin_task(const struct tool *tool, struct cluster_task *task, const char *what)
{
    task->s3 = SDB_S3_OPTIONS_INIT;
    task->s3.is_cancelled = tool_poll_interrupt;
    task->options = (sdb_cluster_options){sizeof task->options, &task->s3, progress_report,
                                          .context = &task->progress,
                                          .encryption_key = tool->options.encryption_key};
    task->result = (sdb_cluster_result){.size = sizeof task->result};
    progress_begin(&task->progress, what, PROGRESS_BYTES);
}

static void print_moment(uint64_t time_ms)
{
    const time_t seconds = (time_t)(time_ms / 1000);
    char text[32];
    struct tm tm;

    if (time_ms && gmtime_r(&seconds, &tm) && strftime(text, sizeof text, "%FT%T", &tm))
        (void)printf(" as of %s.%03uZ", text, (unsigned)(time_ms % 1000));
}

static int end_task(struct tool *tool, const struct args *args, struct cluster_task *task,
                    sdb_status status, const char *verb, const char *path)
{
    const sdb_cluster_result *result = &task->result;
    const double seconds = progress_end(&task->progress);

    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (args_has(args, OPTION_JSON)) {
        (void)printf("{\"time_ms\":%" PRIu64 ",\"bytes\":%" PRIu64 ",\"groups\":%u,"
                     "\"lost_groups\":%u,\"incomplete_pairs\":%" PRIu64 ",\"leaderless\":%s,"
                     "\"seconds\":%.6f}\n", result->time_ms, result->bytes, result->groups,
                     result->lost_groups, result->incomplete_pairs,
                     result->is_leaderless ? "true" : "false", seconds);
        return STATUS_DONE;
    }
    (void)printf("%s ", verb);
    (void)escape_write(stdout, path, strlen(path));
    print_moment(result->time_ms);
    if (result->is_leaderless) (void)printf(", with leaderless keyspaces");
    else (void)printf(", with %u shard group%s", result->groups, result->groups == 1 ? "" : "s");
    (void)printf(": %s\n", tool_duration(seconds));
    return STATUS_DONE;
}

int cmd_cluster_backup(struct tool *tool, const struct args *args)
{
    const char *target = args->operand[1].text;
    struct cluster_task task;
    sdb_client *client = NULL;
    int done = cluster_connect(tool, args, &client);

    if (done) return done;
    begin_task(tool, &task, "backing up");
    done = end_task(tool, args, &task,
                    sdb_cluster_backup(client, target, &task.options, &task.result),
                    "backed up to", target);
    sdb_client_close(client);
    return done;
}

/* Whether the source is encrypted shows only once it is read. True: try again. */
static bool ask_for_missing_key(struct tool *tool, struct cluster_task *task, sdb_status status)
{
    if (status != SDB_WRONG_KEY || !keys_ask_if_missing(tool)) return false;
    task->options.encryption_key = tool->options.encryption_key;
    return true;
}

int cmd_cluster_restore(struct tool *tool, const struct args *args)
{
    const char *path = args->operand[1].text, *until = args_text(args, OPTION_UNTIL);
    const char *new_key_file = args_value(args, "new-key-file");
    struct cluster_task task;
    sdb_encryption_key *new_key = NULL;
    uint64_t until_ms = 0;
    sdb_status status;
    int done;

    if (until && !restore_read_time(until, &until_ms))
        return tool_misuse(tool, "--until must be a time such as 2026-01-31T12:34:56.789Z or "
                                 "2026-01-31T14:34:56+02:00, got '%s'", until);
    if (new_key_file && keys_read_new(tool, new_key_file, "--new-key-file", &new_key))
        return STATUS_FAILED;
    begin_task(tool, &task, "restoring");
    task.options.until_ms = until_ms;
    task.options.new_encryption_key = new_key;
    do status = sdb_cluster_restore(args->operand[0].text, path, &task.options, &task.result);
    while (ask_for_missing_key(tool, &task, status));
    done = end_task(tool, args, &task, status, "restored", path);
    sdb_encryption_key_free(new_key);
    if (!done && task.result.time_ms < until_ms)
        tool_note("sdb: warning: the archive ends before %s; any later commits are missing", until);
    return done;
}

int cmd_cluster_recover(struct tool *tool, const struct args *args)
{
    const char *path = args->operand[0].text, *survivors[ARGS_MAX];
    struct cluster_task task;
    sdb_status status;
    int done;

    for (size_t i = 1; i < args->count; i++) survivors[i - 1] = args->operand[i].text;
    begin_task(tool, &task, "copying");
    task.options.accepts_loss = args_has(args, OPTION_FORCE);
    do status = sdb_cluster_recover(survivors, args->count - 1, path, &task.options, &task.result);
    while (ask_for_missing_key(tool, &task, status));
    done = end_task(tool, args, &task, status, "recovered", path);
    if (!done && task.result.lost_groups)
        tool_note("sdb: warning: %u of %u shard groups had no copy left, and are now empty",
                  task.result.lost_groups, task.result.groups);
    if (!done && task.result.incomplete_pairs)
        tool_note("sdb: warning: transactions or moves are incomplete in %" PRIu64 " pairs of "
                  "shard groups; the first node's log will name them",
                  task.result.incomplete_pairs);
    return done;
}
