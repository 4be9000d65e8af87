/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tool.c
 *
 * Idea: one voice. Every message of the program goes through here, so that all of them name the
 *   file, the
 * line of the script, and end the same way.
 * Invariants: I1 nothing but facts reaches standard output. I2 the signal handler writes one flag
 *   and nothing else.
 * Source: the end by the same signal is what the GNU C library manual asks of a handler (24.4.2).
 * Not here: the text forms of data (encode.h, render.h) and the progress bar (progress.h).
 */
#include "index/kv/core/log_shipper.h"
#include "tools/common/tool.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <sdb/backup.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <sdb/convert.h>
#include <sdb/encryption.h>
#include <sdb/share.h>

#include "engine/base/status.h"
#include "engine/io/copy_access.h"
#include "engine/text/spelling.h"
#include "index/kv/extras/db_access.h"
#include "tools/common/escape.h"
#include "tools/common/progress.h"

/* ---- messages ----------------------------------------------------------------------------- */

/* A message may quote names and data, so control characters are escaped on a terminal. */
__attribute__((format(printf, 1, 0))) static void say(const char *format, va_list arguments)
{
    char *text;
    int size = vasprintf(&text, format, arguments);

    if (size < 0) {
        (void)fputs("out of memory", stderr);
        return;
    }
    (void)escape_write(stderr, text, (size_t)size);
    free(text);
}

static void say_where(const struct tool *tool, const char *path)
{
    tool_flush_output();
    (void)fputs("sdb: ", stderr);
    if (path && escape_write(stderr, path, strlen(path))) (void)fputs(": ", stderr);
    if (tool->script) (void)fprintf(stderr, "%s, ", tool->script);
    if (tool->line) (void)fprintf(stderr, "line %llu: ", (unsigned long long)tool->line);
}

int tool_fail(const struct tool *tool, const char *format, ...)
{
    va_list arguments;

    say_where(tool, tool->path);
    va_start(arguments, format);
    say(format, arguments);
    va_end(arguments);
    (void)fputc('\n', stderr);
    return STATUS_FAILED;
}

int tool_misuse(const struct tool *tool, const char *format, ...)
{
    va_list arguments;

    say_where(tool, NULL);
    va_start(arguments, format);
    say(format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "\nTry '%s%s%s'.\n", tool->in_shell ? ".help" : "sdb help",
                  tool->command ? " " : "", tool->command ? tool->command : "");
    return STATUS_MISUSED;
}

int tool_fail_status(const struct tool *tool, sdb_status status)
{
    const char *message = sdb_errmsg();
    size_t size = tool->path ? strlen(tool->path) : 0;

    if (!*message) message = sdb_status_text(status);
    /* Many of the library's sentences begin with the file's name; once is enough. */
    if (size && strncmp(message, tool->path, size) == 0 && message[size] &&
        strchr(": ", message[size])) {
        message += size;
        message += strspn(message, ": ");
    }
    return tool_fail(tool, "%s", message);
}

void tool_note(const char *format, ...)
{
    va_list arguments;

    tool_flush_output();
    va_start(arguments, format);
    say(format, arguments);
    va_end(arguments);
    (void)fputc('\n', stderr);
}

/* ---- databases ---------------------------------------------------------------------------- */

/* Shows how far a recovery is, if it takes long and somebody looks. */
static int show_opening(void *context, sdb_phase phase, uint64_t done, uint64_t total)
{
    if (phase == SDB_PHASE_COPY) ((struct progress *)context)->what = "waiting for the archive";
    if (phase == SDB_PHASE_REPLAY || phase == SDB_PHASE_COPY)
        progress_at(context, done, total);
    else
        progress_last(context, "writing recovered data");
    return tool_interrupted();
}

static sdb_status open_once(const struct tool *tool, const char *path, const sdb_options *options,
                            sdb_db **out_db)
{
    const char *archive = options->archive_folder;

    if (!archive || !(sdb_s3_is_url(archive) || is_folder_url(archive)))
        return sdb_open(path, options, out_db);
    assert(tool->open_archived); /* args_opening refuses the URL otherwise */
    return tool->open_archived(tool, path, options, out_db);
}

bool tool_is_url(const char *text)
{
    return strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0;
}

/* Pauses and returns true if the database was busy, and there is time for another attempt. */
static bool waits_to_retry(sdb_status status, double deadline)
{
    if (status != SDB_BUSY || tool_seconds() >= deadline || tool_interrupted()) return false;
    (void)nanosleep(&(struct timespec){0, 10 * 1000 * 1000}, NULL);
    return true;
}

/* Waits up to tool->busy_ms for another process to close the database. */
static sdb_status open_when_free(const struct tool *tool, const char *path,
                                 const sdb_options *options, sdb_db **out_db)
{
    double deadline = tool_seconds() + tool->busy_ms / 1000.0;
    sdb_status status;

    do status = open_once(tool, path, options, out_db);
    while (waits_to_retry(status, deadline));
    return status;
}

/* The handle is read-only, so that a file with data is left as it is. */
static bool is_unused_plain_file(const char *path)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *plain;
    bool is_unused;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_SHARED | SDB_OPEN_EMPTY_OK;
    options.backend = SDB_BACKEND_POSIX;
    if (access(path, W_OK) != 0 || sdb_open(path, &options, &plain) != SDB_OK) return false;
    is_unused = sdb_stat(plain, &stats) == SDB_OK && stats.commit_sequence == 0;
    return sdb_close(plain) == SDB_OK && is_unused;
}

/* Waits as long as the first PRAGMA key does for other processes to close the file. */
static sdb_status encrypt_unused_file(const struct tool *tool, const char *path)
{
    const int min_ms = SDB_SHARE_TIMEOUT_MS;
    double deadline = tool_seconds() + (tool->busy_ms > min_ms ? tool->busy_ms : min_ms) / 1000.0;
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;

    options.flags = SDB_OPEN_EMPTY_OK;
    do {
        if (sdb_file_is_encrypted(path)) return SDB_OK;
        status = sdb_rekey(path, &options, tool->options.encryption_key, SDB_REKEY_IF_UNUSED, NULL,
                           NULL);
    } while (waits_to_retry(status, deadline));
    /* Another process was first, with a key or with a commit. The open tells which. */
    return status == SDB_WRONG_KEY || status == SDB_EXISTS ? SDB_OK : status;
}

/*
 * A program that uses PRAGMA key has created a plain file before it gives its key. A command that
 * would have created the database encrypts such a file, if it has no commit.
 */
static sdb_status open_or_encrypt(const struct tool *tool, const char *path,
                                  const sdb_options *options, sdb_db **out_db)
{
    const bool may_be_plain = options->encryption_key && !sdb_file_is_encrypted(path);
    const bool creates = !(options->flags & SDB_OPEN_MUST_EXIST);
    sdb_status status = open_when_free(tool, path, options, out_db);

    if (status != SDB_WRONG_KEY || !may_be_plain || !creates) return status;
    status = is_unused_plain_file(path) ? encrypt_unused_file(tool, path) : SDB_OK;
    return status == SDB_OK ? open_when_free(tool, path, options, out_db) : status;
}

void tool_warn(void *context, const char *message)
{
    (void)context;
    tool_note("sdb: warning: %s", message);
}

void tool_note_skipped(void *context, const char *message)
{
    (void)context;
    tool_note("sdb: skipped %s", message);
}

/* Reads a SQLite file through a private copy. Commands that write refuse it. */
static int open_sqlite_file(const struct tool *tool, enum tool_access access, sdb_db **out_db)
{
    struct progress progress;
    const sdb_convert_options options = {sizeof options, SDB_CONVERT_SKIP_UNSUPPORTED,
                                         progress_report, tool_note_skipped, &progress};
    sdb_status status;

    if ((access != TOOL_READ && access != TOOL_SHELL) || tool->snapshot)
        return tool_fail(tool, "this is an SQLite database; run 'sdb convert %s' first",
                         tool->path);
    progress_begin(&progress, "reading the SQLite file", PROGRESS_PAGES);
    status = sdb_convert_open_with_key(tool->path, &options, tool->options.encryption_key, out_db);
    (void)progress_end(&progress);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

static uint64_t last_commit_of(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    return sdb_stat(db, &stats) == SDB_OK ? stats.commit_sequence : UINT64_MAX;
}

bool tool_stat_source(const char *place, struct stat *out)
{
    if (!place || strcmp(place, ":memory:") == 0) return false;
    if (!tool_is_url(place)) return stat(place, out) == 0;
    *out = (struct stat){.st_mode = S_IFREG | S_IRUSR | S_IWUSR};
    return true;
}

/* Of a regular file or a server. */
static bool stat_copied(const char *place, struct stat *out)
{
    return tool_stat_source(place, out) && S_ISREG(out->st_mode);
}

sdb_status tool_narrow_if_empty(sdb_db *db, const char *copied_from)
{
    struct stat source;

    if (!stat_copied(copied_from, &source) || sdb_is_readonly(db) || last_commit_of(db))
        return SDB_OK;
    return sdb__db_narrow_access(db, &source);
}

/* A database that gets its first data from tool->copied_from is as private as that. */
static sdb_status open_for_copy(const struct tool *tool, const char *path,
                                const sdb_options *options, sdb_db **out_db)
{
    struct stat source;

    if (!stat_copied(tool->copied_from, &source))
        return open_or_encrypt(tool, path, options, out_db);
    const mode_t mask = umask(S_IRWXG | S_IRWXO);

    (void)umask(mask | sdb__access_denied(&source, true));
    sdb_status status = open_or_encrypt(tool, path, options, out_db);

    (void)umask(mask);
    if (status != SDB_OK) return status;
    status = tool_narrow_if_empty(*out_db, tool->copied_from);
    if (status != SDB_OK) ASIDE(sdb_close(*out_db));
    return status;
}

int tool_open(struct tool *tool, const char *path, enum tool_access access, sdb_db **out_db)
{
    sdb_options options = tool->options;
    bool told = (options.flags & SDB_OPEN_READONLY) != 0;
    struct progress progress;
    sdb_db *db;
    sdb_status status;

    tool->path = path;
    if (sdb_convert_is_sqlite(path)) return open_sqlite_file(tool, access, out_db);
    progress_begin(&progress, "recovering", PROGRESS_BYTES);
    progress.next = progress.begun + 0.5;
    options.progress = show_opening;
    options.progress_context = &progress;
    if (access == TOOL_READ) options.flags |= SDB_OPEN_READONLY;
    if (access == TOOL_SHELL) options.flags |= SDB_OPEN_READONLY_FALLBACK;
    if (!(options.flags & SDB_OPEN_NO_LOG) || options.flags & SDB_OPEN_READONLY)
        options.flags |=
            SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS | (access == TOOL_SHELL ? SDB_OPEN_LAZY : 0);
    if (access == TOOL_READ || access == TOOL_WRITE || told) options.flags |= SDB_OPEN_MUST_EXIST;
    status = open_for_copy(tool, path, &options, &db);
    (void)progress_end(&progress);
    if ((status == SDB_BUSY || status == SDB_CORRUPT) && tool->tolerates_busy) {
        *out_db = NULL;
        return STATUS_DONE;
    }
    if (status == SDB_OK && tool->snapshot) {
        tool->beneath = db;
        status = sdb_snapshot_open(tool->beneath, tool->snapshot, &db);
        if (status != SDB_OK) return tool_close(tool, NULL, tool_fail_status(tool, status));
    }
    if (status != SDB_OK) return tool_fail_status(tool, status);
    *out_db = db;
    return STATUS_DONE;
}

int tool_close(struct tool *tool, sdb_db *db, int status)
{
    sdb_status closed = sdb_close(db);

    if (closed == SDB_OK) closed = sdb_close(tool->beneath);
    tool->beneath = NULL;
    if (closed == SDB_OK) return status;
    (void)tool_fail_status(tool, closed);
    return status == STATUS_DONE ? STATUS_FAILED : status;
}

/* ---- signals and the end ------------------------------------------------------------------ */

static volatile sig_atomic_t caught; /* the signal that came, or 0 */

static void on_signal(int number)
{
    caught = number;
}

/* Takes a signal over, unless whoever started the program had it ignored (as nohup does). */
static void take_signal(int number, const struct sigaction *action)
{
    struct sigaction before;

    if (sigaction(number, NULL, &before) == 0 && before.sa_handler == SIG_IGN) return;
    (void)sigaction(number, action, NULL);
}

/*
 * The interactive shell takes SIGINT even when it came ignored or blocked: a script's background
 * jobs get it so, and a terminal may well be opened below one.
 */
static void take_interrupt(bool interactive, const struct sigaction *action)
{
    sigset_t interrupt;

    if (!interactive) {
        take_signal(SIGINT, action);
        return;
    }
    (void)sigemptyset(&interrupt);
    (void)sigaddset(&interrupt, SIGINT);
    (void)sigaction(SIGINT, action, NULL);
    (void)pthread_sigmask(SIG_UNBLOCK, &interrupt, NULL);
}

void tool_catch_signals(bool interactive)
{
    struct sigaction action;

    memset(&action, 0, sizeof action);
    action.sa_handler = on_signal;
    action.sa_flags = interactive ? 0 : (int)SA_RESETHAND;
    (void)sigemptyset(&action.sa_mask);
    take_interrupt(interactive, &action);
    take_signal(SIGTERM, &action);
    take_signal(SIGHUP, &action);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN); /* a write past the file size limit fails like any other */
}

int tool_poll_interrupt(void *context)
{
    (void)context;
    return tool_interrupted();
}

bool tool_interrupted(void)
{
    return caught != 0;
}

void tool_interrupt(void)
{
    caught = SIGINT;
}

bool tool_told_to_end(void)
{
    return caught == SIGTERM || caught == SIGHUP;
}

static int
    output_errno; /* of the first write to standard output that failed; 0: none, or not known */

void tool_forget_interrupt(void)
{
    if (caught != SIGINT) return;
    caught = 0;
    clearerr(stdout); /* it may have come in the midst of a write, which then failed */
    output_errno = 0;
}

void tool_output_failed(void)
{
    if (!output_errno) output_errno = errno;
}

void tool_flush_output(void)
{
    int before = errno;

    if (fflush(stdout) != 0) tool_output_failed();
    /* A printf that failed last has left nothing to flush, only its errno. */
    if (ferror(stdout) && (errno == ENOSPC || errno == EDQUOT || errno == EFBIG || errno == EPIPE))
        tool_output_failed();
    errno = before;
}

int tool_take_output_error(void)
{
    int error;

    tool_flush_output();
    error = output_errno || !ferror(stdout) ? output_errno : EIO;
    output_errno = 0;
    clearerr(stdout);
    return error;
}

/* Whether standard output is a pipe that nobody reads any more. */
static bool output_is_closed(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};

    return poll(&out, 1, 0) == 1 && (out.revents & (POLLERR | POLLHUP));
}

int tool_finish(const struct tool *tool, int status)
{
    int number = caught;

    tool_flush_output();
    if (output_errno || ferror(stdout)) {
        if (output_errno == EPIPE || output_is_closed())
            number = SIGPIPE;
        else
            status = tool_fail(tool, "cannot write to standard output: %s",
                               strerror(output_errno ? output_errno : EIO));
    }
    if (number) {
        (void)signal(number, SIG_DFL);
        (void)raise(number);
    }
    return status;
}

/* ---- numbers ------------------------------------------------------------------------------ */

/* One of eight buffers in turn, so that a few results can stand in one message. */
static char *next_buffer(void)
{
    static char buffers[8][32];
    static unsigned next;

    return buffers[next++ % 8];
}

const char *tool_number(uint64_t number)
{
    char *to = next_buffer() + 31;
    int digits = 0;

    *to = '\0';
    do {
        if (digits && digits % 3 == 0) *--to = ',';
        *--to = (char)('0' + number % 10);
        number /= 10;
        digits++;
    } while (number);
    return to;
}

const char *tool_bytes(uint64_t bytes)
{
    static const char units[] = "KMGTPE";
    char *to = next_buffer();
    double size = (double)bytes / 1024;
    size_t unit = 0;

    if (bytes < 1024) {
        (void)snprintf(to, 32, "%llu bytes", (unsigned long long)bytes);
        return to;
    }
    while (size >= 1023.95 && units[unit + 1]) {
        size /= 1024;
        unit++;
    }
    (void)snprintf(to, 32, "%.1f %ciB", size, units[unit]);
    return to;
}

double tool_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

const char *tool_duration(double seconds)
{
    char *to = next_buffer();

    if (seconds < 1e-3)
        (void)snprintf(to, 32, "%.1f us", seconds * 1e6);
    else if (seconds < 1)
        (void)snprintf(to, 32, "%.1f ms", seconds * 1e3);
    else
        (void)snprintf(to, 32, "%.2f s", seconds);
    return to;
}

bool tool_parse_size(const char *text, uint64_t *out_bytes)
{
    static const char units[] = "KMGT";
    char *end;
    unsigned long long number;
    unsigned shift = 0;

    if (*text < '0' || *text > '9') return false;
    errno = 0;
    number = strtoull(text, &end, 10);
    if (errno) return false;
    if (*end) {
        const char *unit = strchr(units, *end >= 'a' ? *end - 32 : *end);

        if (!unit) return false;
        shift = 10 * (unsigned)(unit - units + 1);
        end++;
        if (strcmp(end, "iB") == 0) end += 2;
        if (strcmp(end, "B") == 0) end++;
    }
    if (*end || (shift && number > UINT64_MAX >> shift)) return false;
    *out_bytes = (uint64_t)number << shift;
    return true;
}

/* ---- names that were meant ---------------------------------------------------------------- */

const char *tool_nearest(const char *word, const char *const *names)
{
    const char *best = NULL;
    size_t size = strlen(word), best_distance = size > 4 ? 3 : 2;

    for (; *names; names++) {
        size_t distance = spelling_distance(word, *names);

        if (size > 2 && strncmp(word, *names, size) == 0) distance = fewer_edits(distance, 1);
        if (distance < best_distance) {
            best_distance = distance;
            best = *names;
        }
    }
    return best;
}

static bool is_of_word(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c >= 0x80;
}

bool tool_has_word(const char *text, const char *word)
{
    size_t size = strlen(word);

    for (const char *at = text; size && (at = strcasestr(at, word)) != NULL; at++)
        if (!is_of_word(at[size]) && (at == text || !is_of_word(at[-1]))) return true;
    return false;
}
