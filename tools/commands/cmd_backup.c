/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cmd_backup.c
 *
 * Idea: a backup is a database; restoring is a checked copy of it under a new name. The copy is
 *   verified
 * before it takes the place of anything.
 * Invariants: I1 FILE is either as it was before, or the whole verified copy. I2 a database that
 *   another process has open is not replaced, nor one with a log that could belong to it left
 *   beside.
 * Costs: restore reads the backup twice and the copy once.
 * Not here: how a backup is taken while writers go on (sdb_backup), rolling one forward
 *   (forward.c).
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sdb/backup.h>
#include <sdb/encryption.h>
#include <sdb/replace.h>
#include <sdb/s3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/rados.h>

#include "engine/platform/os.h"
#include "engine/text/timestamp.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/recovery/db_history.h"
#include "tools/commands/commands.h"
#include "tools/common/files.h"
#include "tools/common/progress.h"

#define COPY_BYTES ((size_t)1 << 20)

/* ---- backup and checkpoint ---------------------------------------------------------------- */

/* About the size of a copy, for one that is not a local file. */
static uint64_t used_bytes(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    return sdb_stat(db, &stats) == SDB_OK ? stats.used_bytes : 0;
}

void backup_report(const char *target, uint64_t bytes, double seconds, bool json)
{
    if (json)
        (void)printf("{\"bytes\":%lld,\"seconds\":%.6f}\n", (long long)bytes, seconds);
    else
        (void)printf("backed up to %s: %s, %s\n", target, tool_bytes(bytes),
                     tool_duration(seconds));
}

static int write_backup(struct tool *tool, sdb_db *db, const char *target, bool json, bool is_clean)
{
    struct progress progress;
    struct stat facts;
    sdb_status status;
    double seconds;

    progress_begin(&progress, "backing up", PROGRESS_BYTES);
    status = (is_clean ? sdb_backup_clean : sdb_backup)(db, target, progress_report, &progress);
    seconds = progress_end(&progress);
    if (status == SDB_CANCELLED) return tool_fail(tool, "interrupted; no backup was created");
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (stat(target, &facts) != 0) facts.st_size = (off_t)used_bytes(db);
    backup_report(target, (uint64_t)facts.st_size, seconds, json);
    return kinds_report_omitted(tool, db, SDB_COPY_BACKUP);
}

int backup_to(struct tool *tool, sdb_db *db, const char *target, bool json)
{
    return write_backup(tool, db, target, json, false);
}

static int update_backup(struct tool *tool, sdb_db *db, const char *target, bool json)
{
    sdb_backup_result result = {.size = sizeof result};
    struct progress progress;
    sdb_status status;
    double seconds;

    progress_begin(&progress, "backing up", PROGRESS_BYTES);
    status = sdb_backup_incremental(db, target, progress_report, &progress, &result);
    seconds = progress_end(&progress);
    if (status == SDB_CANCELLED) return tool_fail(tool, "interrupted; the backup was not updated");
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (json)
        (void)printf("{\"commit\":%llu,\"copied_bytes\":%llu,\"reused_bytes\":%llu,"
                     "\"seconds\":%.6f}\n", (unsigned long long)result.commit,
                     (unsigned long long)result.copied_bytes,
                     (unsigned long long)result.reused_bytes, seconds);
    else
        (void)printf("backed up to %s as of commit %s: %s copied, %s reused, %s\n", target,
                     tool_number(result.commit), tool_bytes(result.copied_bytes),
                     tool_bytes(result.reused_bytes), tool_duration(seconds));
    return kinds_report_omitted(tool, db, SDB_COPY_BACKUP);
}

/* A clean backup removes the deleted rows of an archived database in that database. */
static int reopen_if_archived(struct tool *tool, const char *path, sdb_db **db)
{
    sdb_log_archive_info archive = {.size = sizeof archive};

    if (sdb_log_archive_stat(*db, &archive) != SDB_OK || !archive.location[0] ||
        archive.warning[0] || access(path, W_OK) != 0)
        return STATUS_DONE;
    const int done = tool_close(tool, *db, STATUS_DONE);

    return done ? done : tool_open(tool, path, TOOL_WRITE, db);
}

int cmd_backup(struct tool *tool, const struct args *args)
{
    const bool is_incremental = args_has(args, OPTION_INCREMENTAL);
    const bool is_clean = args_has(args, OPTION_CLEAN), json = args_has(args, OPTION_JSON);
    const char *target = args->operand[1].text;
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done && is_clean && is_incremental)
        return tool_misuse(tool, "--clean and --incremental cannot be used together");
    if (!done && tool_is_url(args->operand[0].text))
        return is_incremental || is_clean
                   ? tool_misuse(tool, "--%s needs the database's file, not a URL; run it on the "
                                       "server's machine", is_clean ? "clean" : "incremental")
                   : transfer_with_server(tool, args);
    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_READ, &db);
    if (!done && is_clean) done = reopen_if_archived(tool, args->operand[0].text, &db);
    if (done) return done;
    done = kinds_require_whole(tool, db, args);
    if (!done)
        done = is_incremental ? update_backup(tool, db, target, json)
                              : write_backup(tool, db, target, json, is_clean);
    return tool_close(tool, db, done);
}

int cmd_archive_forget(struct tool *tool, const struct args *args)
{
    const double begun = tool_seconds();
    sdb_status status;

    tool->path = args->operand[0].text;
    status = sdb_log_archive_forget(tool->path, &tool->options);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (args_has(args, OPTION_JSON))
        (void)printf("{\"seconds\":%.6f}\n", tool_seconds() - begun);
    else
        (void)printf("%s has no archive now\n", tool->path);
    return STATUS_DONE;
}

static void report_checkpoint(const sdb_stats *stats, double seconds, bool json)
{
    if (json) {
        (void)printf("{\"recovered_commits\":%llu,\"recovery_ms\":%llu,\"seconds\":%.6f}\n",
                     (unsigned long long)stats->recovered_commits,
                     (unsigned long long)stats->recovery_ms, seconds);
        return;
    }
    if (stats->recovered_commits)
        (void)printf("recovered %s commits from the log: %s\n",
                     tool_number(stats->recovered_commits),
                     tool_duration((double)stats->recovery_ms / 1e3));
    (void)printf("checkpoint written: %s\n", tool_duration(seconds));
}

int cmd_checkpoint(struct tool *tool, const struct args *args)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *db;
    sdb_status status;
    double begun;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_WRITE, &db);
    if (done) return done;
    begun = tool_seconds();
    status = sdb_checkpoint(db);
    if (status == SDB_OK) status = sdb_stat(db, &stats);
    if (status == SDB_OK)
        report_checkpoint(&stats, tool_seconds() - begun, args_has(args, OPTION_JSON));
    else
        done = tool_fail_status(tool, status);
    return tool_close(tool, db, done);
}

/* ---- restore ------------------------------------------------------------------------------ */

static const char *const log_endings[] = {"-sdblog", "-sdblog2", "-sdblog3", "-sdblog4", "-wal"};
enum { LOG_ENDINGS = sizeof log_endings / sizeof *log_endings };

struct restore {
    struct tool *tool;
    const char *backup, *file;
    char *part;  /* the copy until it is verified: FILE.part-PID */
    char *log;   /* see name_log */
    char *marker; /* FILE-new: FILE is one that nobody finished making */
};

static char *name_with(const char *path, const char *ending)
{
    size_t size = strlen(path) + strlen(ending) + 32;
    char *name = malloc(size);

    if (name) (void)snprintf(name, size, "%s%s", path, ending);
    return name;
}

static bool is_there(const char *path)
{
    struct stat facts;

    return lstat(path, &facts) == 0;
}

/* The first log that exists beside `path`, or else PATH-wal. */
static char *name_log(const char *path)
{
    for (size_t i = 0;; i++) {
        char *name = name_with(path, log_endings[i]);

        if (!name || i + 1 == LOG_ENDINGS || is_there(name)) return name;
        free(name);
    }
}

static int fail_errno(const struct restore *job, const char *path, const char *what)
{
    return tool_fail(job->tool, "%s %s: %s", path, what, strerror(errno));
}

struct verify {
    struct progress progress; /* first: it is the context of progress_report */
    const char *path;
};

static void verify_problem(void *context, const char *problem)
{
    const struct verify *verify = context;

    (void)fprintf(stderr, "sdb: %s: %s\n", verify->path, problem);
}

/* Whether a file that is not open is a sound database; says what is wrong. */
static int verify_file(const struct restore *job, const char *path, const char *what)
{
    struct verify verify = {.path = path};
    sdb_status status;

    progress_begin(&verify.progress, what, PROGRESS_PAGES);
    status =
        sdb_check_file(path, &job->tool->options, verify_problem, progress_report, &verify, NULL);
    (void)progress_end(&verify.progress);
    if (status == SDB_OK) return STATUS_DONE;
    if (status == SDB_CANCELLED) return tool_fail(job->tool, "interrupted; nothing was restored");
    if (status == SDB_CORRUPT)
        return tool_fail(job->tool, "%s is corrupt; nothing was restored", path);
    return tool_fail_status(job->tool, status);
}

static int copy_bytes(const struct restore *job, int from, int to, uint64_t total)
{
    struct progress progress;
    char *block = malloc(COPY_BYTES);
    uint64_t copied = 0;
    int done = STATUS_DONE;

    if (!block) return tool_fail(job->tool, "out of memory");
    progress_begin(&progress, "copying", PROGRESS_BYTES);
    while (!done) {
        ssize_t got = read(from, block, COPY_BYTES);

        if (got == 0) break;
        if (tool_interrupted())
            done = tool_fail(job->tool, "interrupted; nothing was restored");
        else if (got < 0 && errno != EINTR)
            done = fail_errno(job, job->backup, "cannot be read");
        for (ssize_t at = 0; !done && at < got;) {
            ssize_t put = write(to, block + at, (size_t)(got - at));

            if (put >= 0)
                at += put;
            else if (errno != EINTR)
                done = fail_errno(job, job->part, "cannot be written");
        }
        if (got > 0) progress_at(&progress, copied += (uint64_t)got, total);
    }
    (void)progress_end(&progress);
    free(block);
    if (!done && fsync(to) != 0) done = fail_errno(job, job->part, "cannot be written");
    return done;
}

static int copy_backup(const struct restore *job)
{
    struct stat facts;
    int from = open(job->backup, O_RDONLY | O_CLOEXEC), to = -1, done;

    if (from < 0 || fstat(from, &facts) != 0) {
        done = fail_errno(job, job->backup, "cannot be read");
        goto out;
    }
    to = open(job->part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    done = to < 0 ? fail_errno(job, job->part, "cannot be created")
                  : tool_keep_access(job->tool, to,
                                     access(job->file, F_OK) == 0 ? job->file : job->backup,
                                     &facts);
    if (!done) done = copy_bytes(job, from, to, (uint64_t)facts.st_size);
    if (to >= 0 && close(to) != 0 && !done) done = fail_errno(job, job->part, "cannot be written");
out:
    if (from >= 0) (void)close(from);
    return done;
}

void backup_sync_folder(const char *path)
{
    const size_t name_at = os_name_offset(path);
    char *folder = name_at ? strndup(path, name_at) : strdup(".");
    int fd = folder ? open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    if (fd >= 0) {
        (void)fsync(fd);
        (void)close(fd);
    }
    free(folder);
}

/* Removes a log: a folder of files, or nothing. */
static void remove_log(const char *path)
{
    DIR *folder = opendir(path);
    struct dirent *entry;

    if (!folder) return;
    while ((entry = readdir(folder)) != NULL)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
    (void)closedir(folder);
    (void)rmdir(path);
}

struct old_log {
    char name[PATH_MAX + 32], aside[PATH_MAX + 64];
};

static int replace_file_and_logs(const struct restore *job, bool force)
{
    struct old_log logs[LOG_ENDINGS];
    int done = STATUS_DONE;
    size_t moved = 0;

    for (size_t i = 0; i < LOG_ENDINGS && !done; i++) {
        struct old_log *log = &logs[moved];

        (void)snprintf(log->name, sizeof log->name, "%s%s", job->file, log_endings[i]);
        (void)snprintf(log->aside, sizeof log->aside, "%s%s.replaced-%ld", job->file,
                       log_endings[i], (long)getpid());
        if (!is_there(log->name)) continue;
        if (rename(log->name, log->aside) == 0) moved++;
        else done = fail_errno(job, log->name, "cannot be renamed");
    }
    if (!done && (force ? rename : tool_rename_new)(job->part, job->file) != 0)
        done = fail_errno(job, job->file, "cannot be replaced");
    if (!done) backup_sync_folder(job->file);
    for (size_t i = 0; i < moved; i++) {
        if (!done)
            remove_log(logs[i].aside);
        else if (rename(logs[i].aside, logs[i].name) != 0)
            done = fail_errno(job, logs[i].aside, "cannot be renamed back");
    }
    return done;
}

/*
 * The copy takes FILE's name. An old log is moved aside first and removed last: whenever this
 * stops, what is called FILE is a database with its own log or without one, never with another's.
 */
static int take_place(const struct restore *job, bool force)
{
    bool had_log = is_there(job->log);

    if (!force && (had_log || is_there(job->file))) return tool_fail_exists(job->tool, job->file);
    /* It says that FILE was never finished, and would have the next to open begin anew; so does its
     * being empty. */
    if (is_there(job->marker)) {
        if (truncate(job->file, 0) != 0 && errno != ENOENT)
            return fail_errno(job, job->file, "cannot be truncated");
        if (unlink(job->marker) != 0) return fail_errno(job, job->marker, "cannot be removed");
        backup_sync_folder(job->file);
    }
    return replace_file_and_logs(job, force);
}

/* Whether FILE may be made or replaced. */
static int check_target(const struct restore *job, bool force)
{
    struct stat backup, file;

    if (!is_there(job->file) && !is_there(job->log)) return STATUS_DONE;
    if (!force)
        return tool_fail(job->tool, "%s already exists; use --force to replace it",
                         is_there(job->file) ? job->file : job->log);
    if (stat(job->backup, &backup) == 0 && stat(job->file, &file) == 0 &&
        backup.st_ino == file.st_ino && backup.st_dev == file.st_dev)
        return tool_fail(job->tool,
                         "cannot restore to %s: it is the backup itself; choose another file",
                         job->file);
    return STATUS_DONE;
}

static int check_backup(const struct restore *job)
{
    char *log = name_log(job->backup);
    int done = STATUS_DONE;

    if (!log) return tool_fail(job->tool, "out of memory");
    if (is_there(log))
        done = tool_fail(job->tool,
                         "%s is not a backup: it is in use or was left by a crash, and its log is "
                         "in %s; create a backup with 'sdb backup'",
                         job->backup, log);
    free(log);
    return done ? done : verify_file(job, job->backup, "checking the backup");
}

/* A backup of an earlier release does not do this by itself when it is opened. */
static int begin_history(const struct restore *job)
{
    const sdb_status status = sdb__history_begin_file(job->part, job->tool->options.encryption_key);

    return status == SDB_OK ? STATUS_DONE : tool_fail_status(job->tool, status);
}

static int restore_locked(const struct restore *job, bool force)
{
    int done = check_backup(job);

    if (done) return done;
    if (sdb_file_is_encrypted(job->file) && !sdb_file_is_encrypted(job->backup))
        return tool_fail(job->tool, "%s is encrypted, and would be replaced by plain text; run "
                         "'sdb encrypt' on the backup, or restore it under another name",
                         job->file);
    done = copy_backup(job);
    if (!done) done = begin_history(job);
    if (!done) done = verify_file(job, job->part, "checking the copy");
    if (!done) done = take_place(job, force);
    if (done) (void)unlink(job->part);
    return done;
}

static int restore(const struct restore *job, bool force)
{
    int done = check_target(job, force);
    sdb_replace_lock *lock;
    sdb_status status;

    if (done) return done;
    status = sdb_replace_lock_take(job->file, &lock);
    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    /* A file that a process creates from now on is not locked, and must not be replaced. */
    done = restore_locked(job, force && (is_there(job->file) || is_there(job->log)));
    sdb_replace_lock_free(lock);
    return done;
}

int restore_file(struct tool *tool, const char *backup, const char *file, bool force)
{
    struct restore job = {.tool = tool, .backup = backup, .file = file};
    char ending[32];
    int done;

    if (sdb_rados_is_url(file))
        return tool_fail(tool, "a database in Ceph cannot be replaced; run 'sdb rados delete' and "
                               "then 'sdb restore'");
    (void)snprintf(ending, sizeof ending, ".part-%ld", (long)getpid());
    job.part = name_with(job.file, ending);
    job.log = name_log(job.file);
    job.marker = name_with(job.file, "-new");
    if (!job.part || !job.log || !job.marker)
        done = tool_fail(tool, "out of memory");
    else
        done = restore(&job, force);
    free(job.part);
    free(job.log);
    free(job.marker);
    return done;
}

static int report_restore(struct tool *tool, const char *backup, const char *file, double seconds,
                          bool json)
{
    char time[TIMESTAMP_TEXT_BYTES];
    uint64_t commit, written_ms;
    const sdb_status status = sdb__history_of_file(backup, &commit, &written_ms);

    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (json)
        (void)printf("{\"seconds\":%.6f,\"commit\":%llu,\"as_of_ms\":%llu}\n", seconds,
                     (unsigned long long)commit, (unsigned long long)written_ms);
    else
        (void)printf("restored %s from %s, checked before and after: %s, as of commit %s and %s\n",
                     file, backup, tool_duration(seconds), tool_number(commit),
                     sdb__timestamp_format_ms(written_ms, time));
    return STATUS_DONE;
}

int cmd_restore(struct tool *tool, const struct args *args)
{
    const char *backup = args->operand[0].text, *file = args->operand[1].text;
    double begun = tool_seconds();
    int done;

    if (args_has(args, OPTION_ARCHIVE) || args_has(args, OPTION_LOG) ||
        args_has(args, OPTION_UNTIL) || args_has(args, OPTION_HISTORY) || sdb_s3_is_url(backup) ||
        is_folder_url(backup) || sdb_rados_is_url(backup) ||
        (sdb_rados_is_url(file) && !args_has(args, OPTION_FORCE)))
        return restore_forward(tool, args);
    done = restore_file(tool, backup, file, args_has(args, OPTION_FORCE));
    return done ? done
                : report_restore(tool, backup, file, tool_seconds() - begun,
                                 args_has(args, OPTION_JSON));
}
