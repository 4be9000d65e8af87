/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_credential_process.c: runs a profile's credential_process with /bin/sh, and reads its output.
 * Neither the command nor its error output reaches a message, since both may hold secrets.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sdb/guard.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_credentials.h"

enum { PROCESS_TIMEOUT_S = 60, PROCESS_POLL_MS = 25 };

struct key_process {
    struct s3_lookup *lookup;
    pid_t pid;  /* 0 once it has been waited for */
    int output; /* the read end of its pipe */
    uint64_t deadline_ns;
    struct buffer text;
};

/* The caller's blocked signals are not passed on. Returns an errno. */
static int spawn_unblocked(char *command, const posix_spawn_file_actions_t *actions, pid_t *out_pid)
{
    char shell[] = "/bin/sh", option[] = "-c";
    char *const arguments[] = {shell, option, command, NULL};
    posix_spawnattr_t attributes;
    sigset_t none;
    int error = posix_spawnattr_init(&attributes);

    if (error) return error;
    (void)sigemptyset(&none);
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    error = posix_spawn(out_pid, shell, actions, &attributes, arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);
    return error;
}

static int spawn_into_pipe(char *command, int output, pid_t *out_pid)
{
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);

    if (error) return error;
    error = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    if (!error)
        error = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (!error)
        error = posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    if (!error) error = spawn_unblocked(command, &actions, out_pid);
    (void)posix_spawn_file_actions_destroy(&actions);
    return error;
}

static sdb_status check_deadline(const struct key_process *process)
{
    TRY(process->lookup->cancel.check(process->lookup->cancel.context));
    if (sdb__clock_now_ns() < process->deadline_ns) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "it did not end within %d s", PROCESS_TIMEOUT_S);
}

static sdb_status read_output(struct key_process *process)
{
    for (;;) {
        struct pollfd wanted = {.fd = process->output, .events = POLLIN};
        char chunk[4096];
        ssize_t size;

        TRY(check_deadline(process));
        if (poll(&wanted, 1, PROCESS_POLL_MS) <= 0) continue;
        size = read(process->output, chunk, sizeof chunk);
        if (size < 0 && errno == EINTR) continue;
        if (size <= 0) return size ? FAIL(SDB_IO, "%s", strerror(errno)) : SDB_OK;
        if (process->text.size + (size_t)size > S3_CREDENTIAL_REPLY_MAX)
            return FAIL(SDB_IO, "it printed over %d bytes", S3_CREDENTIAL_REPLY_MAX);
        TRY(sdb__buffer_append(process->lookup->arena->allocator, &process->text, chunk,
                               (size_t)size));
    }
}

/* If the application ignores SIGCHLD or reaps all children, only the output tells the result. */
static sdb_status wait_for_exit(struct key_process *process)
{
    int state = 0;

    while (waitpid(process->pid, &state, WNOHANG) == 0) {
        TRY(check_deadline(process));
        sdb__clock_sleep_ns(SDB_MS_NS);
    }
    process->pid = 0;
    if (WIFSIGNALED(state)) return FAIL(SDB_DENIED, "it was ended by signal %d", WTERMSIG(state));
    if (!WEXITSTATUS(state)) return SDB_OK;
    return FAIL(SDB_DENIED, "its exit status was %d; run it in a shell to see why",
                WEXITSTATUS(state));
}

static sdb_status run_process(struct key_process *process)
{
    struct s3_lookup *lookup = process->lookup;
    char *command = sdb__s3_format(lookup->arena, "%s", lookup->config->source.command);
    int ends[2], error;
    pid_t pid = 0;

    if (!command) return SDB_NOMEM;
    if (pipe2(ends, O_CLOEXEC) != 0) return FAIL(SDB_IO, "%s", strerror(errno));
    process->output = ends[0];
    error = spawn_into_pipe(command, ends[1], &pid);
    (void)close(ends[1]);
    if (error) return FAIL(SDB_IO, "cannot start /bin/sh: %s", strerror(error));
    process->pid = pid;
    TRY(read_output(process));
    TRY(wait_for_exit(process));
    return sdb__s3_parse_keys(lookup->arena, process->text.data, process->text.size, true,
                              &lookup->keys);
}

sdb_status sdb__s3_ask_process(struct s3_lookup *lookup)
{
    struct key_process process = {
        .lookup = lookup, .output = -1,
        .deadline_ns = sdb__clock_now_ns() + PROCESS_TIMEOUT_S * SDB_SECOND_NS};
    const sdb_status status = run_process(&process);

    if (process.output >= 0) (void)close(process.output);
    if (process.pid && waitpid(process.pid, NULL, WNOHANG) == 0) {
        (void)kill(process.pid, SIGKILL);
        while (waitpid(process.pid, NULL, 0) < 0 && errno == EINTR) continue;
    }
    sdb__buffer_done(lookup->arena->allocator, &process.text);
    return status ? sdb__status_add(status, "the profile's credential_process failed") : SDB_OK;
}
