/* SPDX-License-Identifier: Apache-2.0 */
/*
 * serve_output.c: blocking writes, and a watchdog thread that can end them.
 *
 * O_NONBLOCK is not an option, because it would also apply to the other processes that share the
 * pipe or terminal. To give up an output, the watchdog replaces its descriptor with /dev/null and
 * interrupts the threads that may be writing. Their writes then restart, and succeed.
 */
#include "tools/commands/server/serve_output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "tools/commands/server/supervision.h"

enum { TICK_MS = 250, STALL_TICKS = 2000 / TICK_MS, ENDING_TICKS = 10000 / TICK_MS };
enum { INTERRUPTION = SIGURG }; /* which is ignored by default */

struct watched_output {
    int fd;
    pthread_mutex_t lock; /* guards the next three */
    pthread_t writer;
    bool is_writing;
    uint64_t writes;
    uint64_t seen_writes; /* the watchdog owns the rest */
    unsigned stalled_ticks;
    bool is_given_up;
};

static struct {
    struct watched_output out, err;
    pthread_t main, watchdog, announcer;
    pthread_mutex_t lock;
    pthread_cond_t finished;
    bool is_finished; /* under the lock */
    atomic_bool is_ending;
    char *announcement; /* NULL unless the announcer was started */
    int announcement_error;
} outputs = {.out = {.fd = STDOUT_FILENO, .lock = PTHREAD_MUTEX_INITIALIZER},
             .err = {.fd = STDERR_FILENO, .lock = PTHREAD_MUTEX_INITIALIZER},
             .lock = PTHREAD_MUTEX_INITIALIZER, .finished = PTHREAD_COND_INITIALIZER};

/* ---- writing ------------------------------------------------------------------------------ */

static void accept_interruptions(void)
{
    static _Thread_local bool is_accepting;
    sigset_t signals;

    if (is_accepting) return;
    is_accepting = true;
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, INTERRUPTION);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
}

static void note_writing(struct watched_output *output, bool is_writing)
{
    (void)pthread_mutex_lock(&output->lock);
    output->writer = pthread_self();
    output->is_writing = is_writing;
    output->writes++;
    (void)pthread_mutex_unlock(&output->lock);
}

/* Both texts go out in one write if the output has room. Returns an errno value. */
static int write_watched(struct watched_output *output, const char *text, const char *end)
{
    struct iovec parts[] = {{(void *)text, strlen(text)}, {(void *)end, strlen(end)}};
    int error = 0;

    accept_interruptions();
    note_writing(output, true);
    while (!error && parts[0].iov_len + parts[1].iov_len) {
        const ssize_t result = writev(output->fd, parts, 2);
        size_t written = result > 0 ? (size_t)result : 0;

        if (result < 0 && errno == EAGAIN)
            (void)poll(&(struct pollfd){.fd = output->fd, .events = POLLOUT}, 1, TICK_MS);
        else if (result == 0 || (result < 0 && errno != EINTR))
            error = result ? errno : EIO;
        for (size_t i = 0; i < 2; i++) {
            const size_t size = written < parts[i].iov_len ? written : parts[i].iov_len;

            parts[i] = (struct iovec){(char *)parts[i].iov_base + size, parts[i].iov_len - size};
            written -= size;
        }
    }
    note_writing(output, false);
    return error;
}

void serve_output_log(void *context, const char *line)
{
    (void)context;
    (void)write_watched(&outputs.err, line, "\n"); /* a failure has nowhere to be reported */
}

static void *write_announcement(void *context)
{
    outputs.announcement_error = write_watched(&outputs.out, outputs.announcement, "");
    return context;
}

int serve_output_announce(const struct tool *tool, const char *text)
{
    outputs.announcement = strdup(text);
    if (!outputs.announcement) return tool_fail(tool, "out of memory");
    if (!supervision_start_thread(tool, &outputs.announcer, write_announcement, NULL))
        return STATUS_DONE;
    free(outputs.announcement);
    outputs.announcement = NULL;
    return STATUS_FAILED;
}

/* ---- the watchdog ------------------------------------------------------------------------- */

static void on_interruption(int number)
{
    (void)number;
}

static void give_up_output(struct watched_output *output)
{
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

    /* Without /dev/null, the writes fail instead. */
    if (null < 0 || dup2(null, output->fd) < 0) (void)close(output->fd);
    if (null >= 0) (void)close(null);
    output->is_given_up = true;
    if (output->is_writing) (void)pthread_kill(output->writer, INTERRUPTION);
    (void)pthread_kill(outputs.main, INTERRUPTION); /* it writes its errors with stdio */
}

static void watch_output(struct watched_output *output, bool is_overdue)
{
    struct pollfd room = {.fd = output->fd, .events = POLLOUT};

    if (output->is_given_up) return;
    const bool is_full = poll(&room, 1, 0) == 0;

    (void)pthread_mutex_lock(&output->lock);
    output->stalled_ticks =
        is_full && output->writes == output->seen_writes ? output->stalled_ticks + 1 : 0;
    output->seen_writes = output->writes;
    if (output->stalled_ticks >= STALL_TICKS || (is_full && is_overdue)) give_up_output(output);
    (void)pthread_mutex_unlock(&output->lock);
}

/* Returns false after serve_output_end. */
static bool await_tick(void)
{
    struct timespec until;

    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += TICK_MS * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000L;
    until.tv_nsec %= 1000000000L;
    (void)pthread_mutex_lock(&outputs.lock);
    while (!outputs.is_finished &&
           pthread_cond_timedwait(&outputs.finished, &outputs.lock, &until) == 0)
        continue;
    const bool goes_on = !outputs.is_finished;

    (void)pthread_mutex_unlock(&outputs.lock);
    return goes_on;
}

static void *run_output_watchdog(void *context)
{
    for (unsigned ticks = 0; await_tick();) {
        if (!outputs.is_ending && !tool_interrupted()) continue;
        ticks++;
        watch_output(&outputs.out, ticks >= ENDING_TICKS);
        watch_output(&outputs.err, ticks >= ENDING_TICKS);
    }
    return context;
}

int serve_output_begin(const struct tool *tool)
{
    struct sigaction action = {.sa_handler = on_interruption, .sa_flags = SA_RESTART};

    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(INTERRUPTION, &action, NULL);
    accept_interruptions();
    outputs.main = pthread_self();
    return supervision_start_thread(tool, &outputs.watchdog, run_output_watchdog, NULL);
}

void serve_output_limit_waits(void)
{
    outputs.is_ending = true;
}

void serve_output_end(void)
{
    serve_output_limit_waits();
    if (outputs.announcement) (void)pthread_join(outputs.announcer, NULL);
    free(outputs.announcement);
    (void)pthread_mutex_lock(&outputs.lock);
    outputs.is_finished = true;
    (void)pthread_cond_signal(&outputs.finished);
    (void)pthread_mutex_unlock(&outputs.lock);
    (void)pthread_join(outputs.watchdog, NULL);
    errno = outputs.announcement_error;
    if (errno) tool_output_failed();
}
