/* SPDX-License-Identifier: Apache-2.0 */
/*
 * child_process.c: supervises the command of `sdb lock`.
 *
 * This process is a subreaper, so a descendant whose parent exits becomes its child. Every process
 * that the command has started can therefore be found by following the parents in /proc.
 */
#include "tools/commands/cluster/locks/child_process.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/common/tool.h"

enum { MAX_INHERITED = 64, MAX_DEPTH = 4096, POLL_MS = 10, MAX_KILL_ROUNDS = 200 };

static const int forwarded_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};

static volatile sig_atomic_t command_pid; /* 0 once it has been reaped */
static int command_status;
/* Children from before the command, such as the shell's process substitutions. */
static pid_t inherited[MAX_INHERITED];
static size_t inherited_count;

/* ---- descendants -------------------------------------------------------------------------- */

/* Returns 0 if the process is gone. */
static pid_t parent_of(pid_t pid)
{
    char text[256];
    const char *name_end;
    FILE *file;

    (void)snprintf(text, sizeof text, "/proc/%d/stat", (int)pid);
    file = fopen(text, "re");
    if (!file) return 0;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    name_end = strrchr(text, ')'); /* "PID (NAME) STATE PARENT ..." */
    return name_end && strlen(name_end) > 4 ? (pid_t)strtol(name_end + 4, NULL, 10) : 0;
}

static bool is_descendant(pid_t pid)
{
    for (unsigned depth = 0; pid > 1 && depth < MAX_DEPTH; depth++) {
        for (size_t i = 0; i < inherited_count; i++)
            if (inherited[i] == pid) return false;
        pid = parent_of(pid);
        if (pid == getpid()) return true;
    }
    return false;
}

/* Returns the next descendant in a listing of /proc, which may be NULL; or 0 at its end. */
static pid_t next_descendant(DIR *processes)
{
    for (const struct dirent *entry; processes && (entry = readdir(processes));) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (is_descendant(pid)) return pid;
    }
    return 0;
}

static void note_inherited_children(void)
{
    siginfo_t info;
    DIR *processes;

    if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) return;
    processes = opendir("/proc");
    for (pid_t pid; inherited_count < MAX_INHERITED && (pid = next_descendant(processes));)
        inherited[inherited_count++] = pid;
    if (processes) (void)closedir(processes);
}

/* Returns whether there was any. Signal 0 only looks. */
static bool signal_descendants(int number)
{
    DIR *processes = opendir("/proc");
    bool found = command_pid && kill(command_pid, number) == 0;

    for (pid_t pid; (pid = next_descendant(processes));)
        if (pid != command_pid && kill(pid, number) == 0) found = true;
    if (processes) (void)closedir(processes);
    return found;
}

/* ---- the command -------------------------------------------------------------------------- */

/* A key that is pressed on the terminal signals the whole group, and thus the command already. */
static void forward_signal(int number, siginfo_t *info, void *unused)
{
    const int error = errno;

    (void)unused;
    if (command_pid && (info->si_code != SI_KERNEL || number == SIGHUP))
        (void)kill(command_pid, number);
    errno = error;
}

static bool is_ignored(int number)
{
    struct sigaction action;

    return sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

static _Noreturn void run_command(char *const *argv, pid_t parent, const sigset_t *mask)
{
    int error;

    /* Without its supervisor, the command would run on after the lease. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(STATUS_FAILED);
    for (size_t i = 0; i < sizeof forwarded_signals / sizeof *forwarded_signals; i++)
        if (!is_ignored(forwarded_signals[i])) (void)signal(forwarded_signals[i], SIG_DFL);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)signal(SIGXFSZ, SIG_DFL);
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)execvp(argv[0], argv);
    error = errno;
    tool_note("cannot run %s: %s", argv[0], strerror(error));
    _exit(error == ENOENT ? STATUS_NOT_FOUND : STATUS_NOT_EXECUTABLE);
}

bool child_start(char *const *argv)
{
    struct sigaction action = {.sa_sigaction = forward_signal, .sa_flags = SA_SIGINFO};
    const pid_t parent = getpid();
    sigset_t all, mask;
    pid_t pid;
    int error;

    (void)signal(SIGCHLD, SIG_DFL);
    note_inherited_children();
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &mask);
    pid = fork();
    if (pid == 0) run_command(argv, parent, &mask);
    error = errno;
    if (pid > 0) {
        command_pid = pid;
        (void)sigemptyset(&action.sa_mask);
        for (size_t i = 0; i < sizeof forwarded_signals / sizeof *forwarded_signals; i++)
            (void)sigaction(forwarded_signals[i], &action, NULL);
        if (tool_interrupted()) (void)kill(pid, SIGTERM); /* a signal came just before */
    }
    (void)sigaddset(&mask, SIGCHLD);
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    errno = error;
    return pid > 0;
}

static void reap_children(void)
{
    int status;

    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != command_pid) continue;
        command_pid = 0;
        command_status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    }
}

/* Returns early after a signal, or when any child has ended. */
static void sleep_and_reap(uint64_t timeout_ms)
{
    const struct timespec timeout = {(time_t)(timeout_ms / 1000),
                                     (long)(timeout_ms % 1000) * 1000000};
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigtimedwait(&set, NULL, &timeout);
    reap_children();
}

bool child_wait(uint64_t timeout_ms)
{
    if (command_pid) sleep_and_reap(timeout_ms);
    return !command_pid;
}

int child_status(void)
{
    return command_status;
}

void child_stop_all(uint64_t grace_ms)
{
    const double deadline = tool_seconds() + (double)grace_ms / 1000;
    bool is_any_left = signal_descendants(SIGTERM);

    while (is_any_left && tool_seconds() < deadline) {
        sleep_and_reap(POLL_MS);
        is_any_left = signal_descendants(0);
    }
    for (unsigned i = 0; i < MAX_KILL_ROUNDS && signal_descendants(SIGKILL); i++)
        sleep_and_reap(POLL_MS);
}
