/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_lock.c: `sdb lock`: runs a command while it holds a lock.
 *
 * The lease is renewed after each fifth of its TTL. If no renewal has succeeded when a tenth is
 * left, the command is stopped, so that it is gone before another client can be granted the lock.
 */
#include <errno.h>
#include <inttypes.h>
#include <sdb/lock_client.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/text/duration.h"
#include "tools/common/lifetime.h"
#include "tools/commands/cluster/locks/child_process.h"
#include "tools/commands/cluster/locks/lock_tool.h"
#include "tools/commands/server/remote.h"
#include "tools/common/tool_feature.h"

enum { STATUS_NOT_ACQUIRED = 75, STATUS_LEASE_LOST = 76 };
enum { DEFAULT_TTL_MS = 15000, MAX_GRACE_MS = 10000, MAX_SLEEP_MS = 1000 };
enum { URL, NAME, COMMAND }; /* the operands */

struct locked_run {
    const struct tool *tool;
    const char *name;
    sdb_lock *lock;
    uint64_t ttl_ms, wait_ms, grace_ms;
    bool has_started;
};

static int is_cancelled(void *context)
{
    const struct locked_run *run = context;

    return run->has_started ? child_wait(0) : tool_interrupted();
}

static int read_durations(const struct args *args, struct locked_run *run)
{
    const char *wait = args_text(args, OPTION_WAIT);
    int done;

    run->ttl_ms = DEFAULT_TTL_MS;
    done = lifetime_option(run->tool, args, &run->ttl_ms);
    if (!done && !run->ttl_ms) done = tool_misuse(run->tool, "the --ttl of a lock cannot be none");
    run->grace_ms = run->ttl_ms / 10 < MAX_GRACE_MS ? run->ttl_ms / 10 : MAX_GRACE_MS;
    run->wait_ms = wait ? 0 : SDB_LOCK_FOREVER;
    if (done || !wait) return done;
    if (sdb__duration_parse_ms(wait, strlen(wait), 0, &run->wait_ms) && !run->wait_ms) return done;
    return lifetime_duration(run->tool, args, OPTION_WAIT, &run->wait_ms);
}

static int open_lock(const struct args *args, struct locked_run *run)
{
    char token[REMOTE_TOKEN_BYTES], host[65] = "", owner[96];
    sdb_client_options client;
    const sdb_lock_options options = {
        sizeof options, &client, run->ttl_ms,
        args_given(args, "owner") ? args_value(args, "owner") : owner};
    sdb_status status;

    if (remote_options(run->tool, args, token, &client)) return STATUS_FAILED;
    client.is_cancelled = is_cancelled;
    client.context = run;
    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(owner, sizeof owner, "%s:%d", host, (int)getpid());
    status = (args_given(args, "redlock") ? sdb_redlock_open : sdb_lock_open)(
        args->operand[URL].text, run->name, &options, &run->lock);
    if (status == SDB_INVALID) return tool_misuse(run->tool, "%s", sdb_errmsg());
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(run->tool, status);
}

static int acquire(const struct locked_run *run)
{
    const sdb_status status = sdb_lock_acquire(run->lock, run->wait_ms);

    if (status == SDB_OK) return STATUS_DONE;
    if (status == SDB_CANCELLED) return STATUS_FAILED;
    if (status == SDB_BUSY) {
        (void)tool_fail(run->tool, "lock \"%s\" is held by another client", run->name);
        return STATUS_NOT_ACQUIRED;
    }
    return tool_fail(run->tool, "cannot acquire lock \"%s\": %s%s", run->name, sdb_errmsg(),
                     status == SDB_DENIED ? " (see --token-file and $SDB_TOKEN)" : "");
}

static int start_command(const struct args *args, struct locked_run *run)
{
    const size_t count = args->count - COMMAND;
    char **argv = calloc(count + 1, sizeof *argv);
    char token[24];

    (void)snprintf(token, sizeof token, "%" PRIu64, sdb_lock_token(run->lock));
    for (size_t i = 0; argv && i < count; i++) argv[i] = (char *)args->rest[i].text;
    run->has_started = argv && setenv("SDB_LOCK_NAME", run->name, 1) == 0 &&
                       setenv("SDB_LOCK_TOKEN", token, 1) == 0 &&
                       setenv("SDB_FENCE", sdb_lock_fence(run->lock), 1) == 0 && child_start(argv);
    free(argv);
    return run->has_started ? STATUS_DONE
                            : tool_fail(run->tool, "cannot start the command: %s", strerror(errno));
}

/* Returns true when the command has ended, and false with a reason when the lease is lost. */
static bool renew_until_exit(const struct locked_run *run, char *reason, size_t capacity)
{
    const uint64_t renew_at_ms = run->ttl_ms - run->ttl_ms / 5;

    for (;;) {
        const uint64_t left_ms = sdb_lock_remaining_ms(run->lock);
        uint64_t sleep_ms = left_ms > renew_at_ms ? left_ms - renew_at_ms : 0;

        if (left_ms <= run->grace_ms) return false;
        if (!sleep_ms) {
            const sdb_status status = sdb_lock_renew(run->lock, left_ms - run->grace_ms);

            if (status == SDB_OK)
                *reason = '\0';
            else
                (void)snprintf(reason, capacity, "%s", sdb_errmsg());
            if (status == SDB_CONFLICT) return false;
            if (status != SDB_OK && status != SDB_TIMEOUT) sleep_ms = run->grace_ms / 4;
        }
        /* The sleep does not count the time for which the machine is suspended. */
        if (child_wait(sleep_ms < MAX_SLEEP_MS ? sleep_ms : MAX_SLEEP_MS)) return true;
    }
}

static int release(const struct locked_run *run, int done)
{
    const sdb_status status = sdb_lock_release(run->lock);

    if (status == SDB_OK) return done;
    if (status == SDB_CONFLICT) {
        (void)tool_fail(run->tool, "lost lock \"%s\" before the command ended", run->name);
        return STATUS_LEASE_LOST;
    }
    tool_note("cannot release lock \"%s\", which will expire: %s", run->name, sdb_errmsg());
    return done;
}

static int supervise(const struct locked_run *run)
{
    char reason[512] = "";
    uint64_t left_ms;

    if (renew_until_exit(run, reason, sizeof reason)) return release(run, child_status());
    left_ms = sdb_lock_remaining_ms(run->lock);
    /* Before the message, which may block. If the lease is over, haste no longer helps. */
    child_stop_all(left_ms ? left_ms : run->grace_ms);
    (void)tool_fail(run->tool, "lost lock \"%s\" and stopped the command: %s", run->name,
                    *reason ? reason : "the lease was not renewed in time");
    return STATUS_LEASE_LOST;
}

int cmd_lock(struct tool *tool, const struct args *args)
{
    struct locked_run run = {.tool = tool, .name = args->operand[NAME].text};
    int done;

    if (args->count == COMMAND)
        return tool_misuse(tool, "lock: missing command; usage: lock URL NAME -- COMMAND...");
    done = read_durations(args, &run);
    if (!done) done = open_lock(args, &run);
    if (!done) done = acquire(&run);
    if (!done) {
        done = start_command(args, &run);
        done = done ? release(&run, done) : supervise(&run);
    }
    sdb_lock_close(run.lock);
    return done;
}

static const struct command lock_subcommands[] = {
    {"lock", "URL NAME -- COMMAND...",
     "Run a command while holding a lock on a server",
     LOCK_DETAILS, ACCEPT_LOCK, 2, -1, cmd_lock},
    {0},
};

static const struct tool_option lock_tool_options[] = {
    {"owner", "TEXT", "label of the holder; by default HOST:PID",
     .commands = "lock", .after = OPTION_WAIT},
    {"redlock", NULL, "the URLs are independent servers; lock a majority",
     .commands = "lock", .after = OPTION_WAIT},
    {0},
};

const struct tool_feature tool_feature_lock = {
    .options = lock_tool_options,
    .commands = lock_subcommands,
    .group = HELP_SERVER,
};
