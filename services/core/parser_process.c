/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parser_process.c: finds, starts, calls and ends the child.
 *
 * It installs no signal handler, and waits only for its own child. The host program may ignore
 * SIGCHLD or reap the child itself; a crash is then reported without its signal.
 */
#include "services/core/parser_process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/loop.h"

#define PARSER_PROGRAM "sdb-server/sdb-parser"

extern const char sdb__install_libdir[]; /* generated; see local.am */

/* ---- the socket --------------------------------------------------------------------------- */

/* Called after send() or recv() has moved nothing. Returns SDB_OK to try again. */
static sdb_status await_parser_socket(int fd, short events, ssize_t result, uint64_t deadline_ns)
{
    uint64_t now_ns;

    if (!result || (errno != EAGAIN && errno != EINTR)) return SDB_IO;
    now_ns = sdb__clock_now_ns();
    if (now_ns >= deadline_ns) return SDB_TIMEOUT;
    (void)poll(&(struct pollfd){.fd = fd, .events = events}, 1,
               deadline_ns == UINT64_MAX ? -1 : (int)((deadline_ns - now_ns) / NET_MS) + 1);
    return SDB_OK;
}

sdb_status sdb__parser_send(int fd, const void *data, size_t size, uint64_t deadline_ns)
{
    for (size_t at = 0; at < size;) {
        const ssize_t sent =
            send(fd, (const char *)data + at, size - at, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (sent > 0) at += (size_t)sent;
        else TRY(await_parser_socket(fd, POLLOUT, sent, deadline_ns));
    }
    return SDB_OK;
}

sdb_status sdb__parser_receive(int fd, void *data, size_t size, uint64_t deadline_ns)
{
    for (size_t at = 0; at < size;) {
        const ssize_t received = recv(fd, (char *)data + at, size - at, MSG_DONTWAIT);

        if (received > 0) at += (size_t)received;
        else TRY(await_parser_socket(fd, POLLIN, received, deadline_ns));
    }
    return SDB_OK;
}

/* ---- the program -------------------------------------------------------------------------- */

/*
 * Returns the path of the library or program that has this code, within `line`, or NULL. dladdr()
 * would give a path that depends on the working directory.
 */
static char *find_own_file(char line[PATH_MAX])
{
    const uintptr_t own = (uintptr_t)sdb__parser_call;
    FILE *maps = fopen("/proc/self/maps", "re");
    char *path = NULL, *end;

    if (!maps) return NULL;
    while (!path && fgets(line, PATH_MAX, maps))
        if (strtoull(line, &end, 16) <= own && *end == '-' && own < strtoull(end + 1, NULL, 16))
            path = strchr(line, '/');
    (void)fclose(maps);
    return path;
}

/* Looking beside the library lets an installation move, and a build tree run. */
static bool find_parser_beside(char out_path[PATH_MAX])
{
    char line[PATH_MAX], *folder = find_own_file(line), *last;
    struct stat facts;

    if (!folder) return false;
    *strrchr(folder, '/') = '\0';
    last = strrchr(folder, '/');
    if (last && strcmp(last, "/.libs") == 0) *last = '\0';
    /* In a folder such as /tmp, another user could have put it there. */
    return stat(folder, &facts) == 0 && !(facts.st_mode & S_ISVTX) &&
           snprintf(out_path, PATH_MAX, "%s/" PARSER_PROGRAM, folder) < PATH_MAX &&
           access(out_path, X_OK) == 0;
}

/* ---- the child ---------------------------------------------------------------------------- */

/* Returns an errno value. The child gets no variable that could hold a secret. */
static int spawn_with_actions(char *path, const posix_spawn_file_actions_t *actions, pid_t *out_pid)
{
    static const char kept[] = "LD_LIBRARY_PATH=";
    char *arguments[] = {path, NULL}, *variables[] = {NULL, NULL};
    posix_spawnattr_t attributes;
    sigset_t signals;
    int error = posix_spawnattr_init(&attributes);

    if (error) return error;
    for (char **each = environ; each && *each; each++)
        if (strncmp(*each, kept, strlen(kept)) == 0) variables[0] = *each;
    (void)sigemptyset(&signals);
    (void)posix_spawnattr_setsigmask(&attributes, &signals);
    (void)sigfillset(&signals);
    (void)posix_spawnattr_setsigdefault(&attributes, &signals);
    /* In a process group of its own, it does not get the terminal's Ctrl-C. */
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                    POSIX_SPAWN_SETPGROUP);
    error = posix_spawn(out_pid, path, actions, &attributes, arguments, variables);
    (void)posix_spawnattr_destroy(&attributes);
    return error;
}

static int spawn_on_socket(char *path, int fd, pid_t *out_pid)
{
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);

    if (error) return error;
    error = posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO);
    for (int output = STDOUT_FILENO; output <= STDERR_FILENO && !error; output++)
        error = posix_spawn_file_actions_addopen(&actions, output, "/dev/null", O_WRONLY, 0);
    if (!error) error = spawn_with_actions(path, &actions, out_pid);
    (void)posix_spawn_file_actions_destroy(&actions);
    return error;
}

/* The host program's signal handlers must not run in the child, so its signals stay blocked. */
static int fork_on_socket(const struct isolated_parser *parser, const int fds[2], pid_t *out_pid)
{
    sigset_t all, previous;
    int error;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &previous);
    *out_pid = fork();
    if (*out_pid == 0) {
        (void)close(fds[0]);
        sdb__parser_serve_forked(parser, fds[1]);
    }
    error = *out_pid < 0 ? errno : 0;
    (void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
    return error;
}

/* Returns the signal that ended the child, or 0. Either limit on CPU time counts as SIGPROF. */
static int reap_parser(struct parser_process *process)
{
    struct rusage usage = {0};
    int status = 0;

    /* If the host program has reaped it, the id may be another process's by now. */
    if (wait4(process->pid, &status, WNOHANG, &usage) == 0) {
        (void)kill(process->pid, SIGKILL);
        while (wait4(process->pid, &status, 0, &usage) < 0 && errno == EINTR) continue;
    }
    (void)close(process->fd);
    process->pid = 0;
    if (process->forked_for && usage.ru_utime.tv_sec + usage.ru_stime.tv_sec >= PARSER_CPU_SECONDS)
        return SIGPROF;
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

void sdb__parser_stop(struct parser_process *process)
{
    if (process->pid) (void)reap_parser(process);
}

/* Runs the program at `path`, or forks if that is NULL. */
static sdb_status start_child(struct parser_process *process, char *path,
                              const struct isolated_parser *parser, uint64_t deadline_ns)
{
    const char *name = path ? path : "a process for the parser";
    char greeting[sizeof PARSER_GREETING] = "";
    int fds[2], error;
    pid_t pid = 0;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0)
        return FAIL(SDB_IO, "cannot create a socket for the parser: %s", strerror(errno));
    error = path ? spawn_on_socket(path, fds[1], &pid) : fork_on_socket(parser, fds, &pid);
    (void)close(fds[1]);
    if (error) {
        (void)close(fds[0]);
        return FAIL(SDB_IO, "cannot start %s: %s%s", name, strerror(error),
                    error == ENOENT ? "; correct or unset SDB_PARSER" : "");
    }
    process->pid = pid;
    process->fd = fds[0];
    process->forked_for = path ? NULL : parser;
    process->start_ns = sdb__clock_now_ns();
    if (sdb__parser_receive(process->fd, greeting, sizeof greeting - 1, deadline_ns) == SDB_OK &&
        strcmp(greeting, PARSER_GREETING) == 0)
        return SDB_OK;
    sdb__parser_stop(process);
    return FAIL(SDB_IO, "%s did not start%s", name,
                path ? ", or is not of version " PACKAGE_VERSION : "");
}

/* An installed sdb-parser may belong to another release than a statically linked program. */
static sdb_status start_parser(struct parser_process *process, const struct isolated_parser *parser,
                               uint64_t deadline_ns)
{
    const char *given = secure_getenv("SDB_PARSER");
    char path[PATH_MAX];
    sdb_status status;

    if (given && *given) {
        (void)snprintf(path, sizeof path, "%s", given);
        return start_child(process, path, parser, deadline_ns);
    }
    if (!find_parser_beside(path))
        (void)snprintf(path, sizeof path, "%s/" PARSER_PROGRAM, sdb__install_libdir);
    ASIDE(status = start_child(process, path, parser, deadline_ns));
    return status == SDB_OK ? SDB_OK : start_child(process, NULL, parser, deadline_ns);
}

static bool has_replied_or_ended(const struct parser_process *process)
{
    return poll(&(struct pollfd){.fd = process->fd, .events = POLLIN}, 1, 0) != 0;
}

/* A child that ended while it was idle must not fail the next input. */
static bool needs_new_child(const struct parser_process *process, const struct parser_call *call)
{
    if (process->forked_for &&
        (process->forked_for != call->parser ||
         sdb__clock_now_ns() - process->start_ns > PARSER_FORK_SECONDS * NET_SECOND))
        return true;
    return has_replied_or_ended(process);
}

/* ---- calls -------------------------------------------------------------------------------- */

static sdb_status send_parser_request(int fd, const struct parser_call *call, uint64_t deadline_ns)
{
    struct parser_request request = {"", call->argument, call->max_memory, call->input.size};

    (void)snprintf(request.name, sizeof request.name, "%s", call->parser->name);
    TRY(sdb__parser_send(fd, &request, sizeof request, deadline_ns));
    return sdb__parser_send(fd, call->input.data, call->input.size, deadline_ns);
}

/* The time of the caller's work does not count against the child. */
static sdb_status work_until_reply(struct parser_process *process, size_t input_size,
                                   uint64_t *deadline_ns)
{
    const uint64_t start_ns = sdb__clock_now_ns();
    sdb_status status;

    do {
        status = process->work(process->work_context, input_size);
    } while (status == SDB_OK && !has_replied_or_ended(process));
    *deadline_ns += sdb__clock_now_ns() - start_ns;
    if (status == SDB_OK || status == SDB_END) return SDB_OK;
    sdb__parser_stop(process); /* its reply must not answer the next call */
    return status;
}

static sdb_status abandon_parser(struct parser_process *process, const char *name, sdb_status cause)
{
    const int number = reap_parser(process);

    if (cause == SDB_NOMEM) return cause;
    if (cause == SDB_LIMIT)
        return FAIL(cause, "the %s parser's result exceeds %d bytes", name, PARSER_MAX_OUTPUT);
    if (cause == SDB_TIMEOUT || number == SIGPROF)
        return FAIL(SDB_LIMIT, "the %s parser exceeded its time limit", name);
    if (!number) return FAIL(SDB_INVALID, "the %s parser crashed", name);
    return FAIL(SDB_INVALID, "the %s parser crashed with signal %d", name, number);
}

sdb_status sdb__parser_call(struct parser_process *process, const struct parser_call *call,
                            struct arena *arena, sdb_slice *out_reply)
{
    uint64_t deadline_ns = sdb__clock_now_ns() + PARSER_WAIT_SECONDS * NET_SECOND;
    struct parser_reply reply = {0};
    sdb_status status;
    char *data = NULL;

    if (process->pid && needs_new_child(process, call)) sdb__parser_stop(process);
    if (!process->pid) TRY(start_parser(process, call->parser, deadline_ns));
    status = send_parser_request(process->fd, call, deadline_ns);
    if (status == SDB_OK) {
        if (process->work) TRY(work_until_reply(process, call->input.size, &deadline_ns));
        status = sdb__parser_receive(process->fd, &reply, sizeof reply, deadline_ns);
    }
    if (status == SDB_OK && reply.size > PARSER_MAX_OUTPUT) status = SDB_LIMIT;
    if (status == SDB_OK) {
        data = sdb__arena_alloc(arena, reply.size + 1);
        status = data ? sdb__parser_receive(process->fd, data, reply.size, deadline_ns) : SDB_NOMEM;
    }
    if (status != SDB_OK) return abandon_parser(process, call->parser->name, status);
    data[reply.size] = '\0';
    *out_reply = (sdb_slice){data, reply.size};
    switch (reply.status) {
    case SDB_OK: return SDB_OK;
    case SDB_IO:
    case SDB_LIMIT: return FAIL((sdb_status)reply.status, "%.400s", data);
    case SDB_NOMEM:
        sdb__parser_stop(process);
        return FAIL(SDB_LIMIT, "the %s parser exceeded its memory limit", call->parser->name);
    default: return FAIL(SDB_INVALID, "%.400s", data);
    }
}
