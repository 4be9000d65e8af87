/* SPDX-License-Identifier: Apache-2.0 */
/* supervision.c: signal handlers, the thread that reloads, and the datagrams of sd_notify(3). */
#include "tools/commands/server/supervision.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sdb/server_log.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { RETRY_MS = 50, RELOADING_RETRIES = 1000 / RETRY_MS };

static struct {
    sdb_server *_Atomic server; /* NULL unless it runs */
    bool (*reload)(void *context, sdb_server *server);
    void *context;
    sem_t hangups;
    pthread_t thread;
    const char *manager; /* $NOTIFY_SOCKET: a path, or @ and an abstract name */
    bool owes_ready;     /* the manager's queue was full at the start */
} supervised;

/* Returns an errno value, EAGAIN if the queue is full. A signal handler may call it. */
static int send_to_manager(const char *state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t size = supervised.manager ? strlen(supervised.manager) : 0;
    int fd, error = 0;

    if (!size) return 0;
    if (size >= sizeof address.sun_path) return ENAMETOOLONG;
    memcpy(address.sun_path, supervised.manager, size);
    if (*address.sun_path == '@') *address.sun_path = '\0';
    else if (*address.sun_path != '/') return EAFNOSUPPORT;
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return errno;
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT,
               (const struct sockaddr *)&address,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)) < 0)
        error = errno;
    (void)close(fd);
    return error;
}

static bool has_newer_state(void)
{
    if (sem_trywait(&supervised.hangups) != 0) return false;
    (void)sem_post(&supervised.hangups);
    return true;
}

static void log_manager_error(sdb_server *server, int error)
{
    if (error) sdb_server_log_error(server, "cannot write to $NOTIFY_SOCKET", strerror(error));
}

/* Retries while the manager's queue is full, but not past the next reload or the end. */
static void notify_manager(sdb_server *server, const char *state, uint64_t retries)
{
    int error;

    while ((error = send_to_manager(state)) == EAGAIN && retries-- && !has_newer_state())
        (void)poll(NULL, 0, RETRY_MS);
    log_manager_error(server, error);
}

static void on_server_signal(int number)
{
    const int saved_errno = errno;

    if (number == SIGHUP) {
        (void)sem_post(&supervised.hangups);
    } else {
        sdb_server_stop(supervised.server);
        (void)send_to_manager("STOPPING=1");
    }
    errno = saved_errno;
}

static void catch_server_signal(int number, int flags)
{
    struct sigaction action = {.sa_handler = on_server_signal, .sa_flags = flags};

    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(number, &action, NULL);
}

static void *reload_at_hangups(void *server)
{
    if (supervised.owes_ready) notify_manager(server, "READY=1", UINT64_MAX);
    for (;;) {
        struct timespec now;
        char state[64];

        if (sem_wait(&supervised.hangups) != 0) continue;
        if (!supervised.server) return NULL;
        (void)clock_gettime(CLOCK_MONOTONIC, &now);
        (void)snprintf(state, sizeof state, "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
                       (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000);
        notify_manager(server, state, RELOADING_RETRIES);
        notify_manager(server,
                       supervised.reload(supervised.context, server)
                           ? "READY=1\nSTATUS="
                           : "READY=1\nSTATUS=The last reload failed; see the log",
                       UINT64_MAX);
    }
}

int supervision_start_thread(const struct tool *tool, pthread_t *out_thread,
                             void *(*body)(void *context), void *context)
{
    sigset_t all, previous;
    int error;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &previous);
    error = pthread_create(out_thread, NULL, body, context);
    (void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
    return error ? tool_fail(tool, "cannot start a thread: %s", strerror(error)) : STATUS_DONE;
}

void supervision_prepare(void)
{
    supervised.manager = getenv("NOTIFY_SOCKET");
    (void)sem_init(&supervised.hangups, 0, 0);
    catch_server_signal(SIGHUP, SA_RESTART);
}

int supervision_start(const struct tool *tool, sdb_server *server,
                      bool (*reload)(void *context, sdb_server *server), void *context)
{
    int error;

    supervised.server = server;
    supervised.reload = reload;
    supervised.context = context;
    /*
     * A second signal of the same kind ends the process at once, which loses no commit. SIGINT is
     * taken even in a background job, where the shell ignores it.
     */
    catch_server_signal(SIGINT, (int)SA_RESETHAND);
    catch_server_signal(SIGTERM, (int)SA_RESETHAND);
    if (tool_interrupted()) sdb_server_stop(server);
    error = send_to_manager("READY=1");
    supervised.owes_ready = error == EAGAIN;
    if (!supervised.owes_ready) log_manager_error(server, error);
    if (!supervision_start_thread(tool, &supervised.thread, reload_at_hangups, server))
        return STATUS_DONE;
    supervised.server = NULL;
    return STATUS_FAILED;
}

void supervision_end(void)
{
    supervised.server = NULL;
    (void)sem_post(&supervised.hangups);
    (void)pthread_join(supervised.thread, NULL);
}
