/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_tasks.c: backups and maintenance, which the server runs as the callback SDB_JOB_TASK.
 *
 * Any write token can define a job, so a job names no path, and cannot delete a backup: the
 * operator's settings decide both.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/turns.h"
#include "services/core/settings.h"
#include "services/core/sharded.h"
#include "services/messaging/scheduler/http/scheduler_service.h"

enum { BACKUP_NAME_SIZE = SDB_JOB_NAME_MAX + 96 };

struct task_run {
    const sdb_job_call *call;
    struct scheduler *scheduler;
    char problem[JOB_MESSAGE_SIZE]; /* the first that a check has found */
};

static int must_end_task(void *context, uint64_t done, uint64_t total)
{
    const struct task_run *run = context;

    (void)done;
    (void)total;
    return !run->scheduler->is_active ||
           sdb__expiry_now_ms(&run->scheduler->server->db->expiry) >= run->call->deadline_ms;
}

/* The names of one job's backups have the same length, and sort by time. */
static void name_backup(const char *job, uint64_t time_ms, char name[BACKUP_NAME_SIZE])
{
    struct tm parts = {0};

    (void)gmtime_r(&(time_t){(time_t)(time_ms / 1000)}, &parts);
    (void)snprintf(name, BACKUP_NAME_SIZE, "%s-%04d%02d%02dT%02d%02d%02d.%03uZ.sdb", job,
                   parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday, parts.tm_hour,
                   parts.tm_min, parts.tm_sec, (unsigned)(time_ms % 1000));
}

/* Whether `name` is that of a backup of the same job as `limit`, and of an earlier time. */
static bool is_earlier_backup(const char *name, const char *limit, size_t job_size)
{
    if (strlen(name) != strlen(limit) || strcmp(name, limit) >= 0) return false;
    for (size_t i = 0; name[i]; i++)
        if (name[i] != limit[i] &&
            (i < job_size || !ascii_is_digit(name[i]) || !ascii_is_digit(limit[i])))
            return false;
    return true;
}

static sdb_status remove_old_backups(const struct task_run *run, DIR *folder, uint64_t now_ms)
{
    const uint64_t keep_ms = sdb__setting_number(run->scheduler->server, "jobs.backup_retention");
    const struct dirent *entry;
    char limit[BACKUP_NAME_SIZE];

    if (!keep_ms || keep_ms > now_ms) return SDB_OK;
    name_backup(run->call->name, now_ms - keep_ms, limit);
    while ((entry = readdir(folder)) != NULL)
        if (is_earlier_backup(entry->d_name, limit, strlen(run->call->name)) &&
            unlinkat(dirfd(folder), entry->d_name, 0) != 0)
            return FAIL(SDB_IO, "cannot remove the old backup %s: %s", entry->d_name,
                        strerror(errno));
    return SDB_OK;
}

/* The folder may be on the disk that commits need. */
static sdb_status check_backup_room(const sdb_server *server, DIR *folder)
{
    sdb_stats stats = {.size = sizeof stats};
    struct statvfs disk;
    uint64_t needed;

    TRY(sdb_stat(server->db, &stats));
    needed = stats.used_bytes + stats.log_bytes + sdb__setting_number(server, "ready.min_free");
    if (fstatvfs(dirfd(folder), &disk) != 0 || !disk.f_blocks ||
        disk.f_bavail * disk.f_frsize >= needed)
        return SDB_OK;
    return FAIL(SDB_FULL, "jobs.backup_folder needs %" PRIu64 " free bytes, including "
                "ready.min_free", needed);
}

/* A file gets its name when it is complete. The next attempt replaces what a crash has left. */
static sdb_status write_backup(struct task_run *run, const char *folder_path, DIR *folder)
{
    sdb_server *server = run->scheduler->server;
    const uint64_t now_ms = sdb__clock_unix_ms();
    char name[BACKUP_NAME_SIZE], part[PATH_MAX];
    sdb_status status;

    if (snprintf(part, sizeof part, "%s/%s.part", folder_path, run->call->name) >= PATH_MAX)
        return FAIL(SDB_LIMIT, "jobs.backup_folder is too long");
    (void)unlink(part);
    TRY(check_backup_room(server, folder));
    name_backup(run->call->name, now_ms, name);
    status = sdb_backup(server->db, part, must_end_task, run);
    if (status == SDB_OK &&
        (renameat(AT_FDCWD, part, dirfd(folder), name) != 0 || fsync(dirfd(folder)) != 0))
        status = FAIL(SDB_IO, "cannot store the backup %s: %s", name, strerror(errno));
    if (status == SDB_OK) return remove_old_backups(run, folder, now_ms);
    (void)unlink(part);
    return status;
}

static sdb_status back_up(struct task_run *run)
{
    const char *path = sdb__setting_text(run->scheduler->server, "jobs.backup_folder");
    sdb_status status;
    DIR *folder;

    TRY(sdb__scheduler_check_task(run->scheduler, "backup"));
    folder = opendir(path);
    if (!folder) return FAIL(SDB_IO, "cannot open jobs.backup_folder: %s", strerror(errno));
    status = write_backup(run, path, folder);
    (void)closedir(folder);
    return status;
}

static void note_first_problem(void *context, const char *problem)
{
    struct task_run *run = context;

    if (!*run->problem) (void)snprintf(run->problem, sizeof run->problem, "%s", problem);
}

static sdb_status perform_task(const sdb_job_call *call)
{
    struct task_run run = {call, call->context, ""};
    sdb_db *db = run.scheduler->server->db;
    sdb_status status;

    if (!strcmp(call->payload, "backup")) status = back_up(&run);
    else if (!strcmp(call->payload, "vacuum")) status = sdb_vacuum(db, 0, must_end_task, &run);
    else if (!strcmp(call->payload, "checkpoint")) status = sdb_checkpoint(db);
    else if (!strcmp(call->payload, "check"))
        status = sdb_check(db, note_first_problem, must_end_task, &run, NULL);
    else status = FAIL(SDB_INVALID, "this version does not have the task");
    if (*run.problem) status = FAIL(SDB_CORRUPT, "%s", run.problem);
    if (status == SDB_CANCELLED)
        status = FAIL(status, "%s", run.scheduler->is_active ? "the task exceeded its timeout"
                                                             : "the server stopped running jobs");
    metric_add(&run.scheduler->attempts, 1);
    metric_add(&run.scheduler->failures, status != SDB_OK);
    return status;
}

sdb_status sdb__scheduler_check_task(const struct scheduler *scheduler, const char *task)
{
    bool is_sharded;

    if (strcmp(task, "backup") != 0) return SDB_OK;
    TRY(sdb__has_sharded_keyspace(scheduler->server, &is_sharded));
    if (is_sharded)
        return FAIL(SDB_INVALID, "a job cannot back up a sharded cluster; use sdb cluster backup");
    if (*sdb__setting_text(scheduler->server, "jobs.backup_folder")) return SDB_OK;
    return FAIL(SDB_INVALID, "a backup job needs the setting jobs.backup_folder");
}

static sdb_status run_first_task(struct scheduler *scheduler)
{
    static const sdb_job_callback callback = {SDB_JOB_TASK, perform_task};
    const sdb_job_runner_options options = {sizeof options, &callback, 1, .callbacks_only = 1,
                                            .context = scheduler};
    sdb_job_runner *runner;
    sdb_status status;

    TRY(sdb_job_runner_open(scheduler->server->db, &options, &runner));
    status = sdb_job_runner_step(runner, 0);
    sdb_job_runner_close(runner);
    return status == SDB_TIMEOUT ? SDB_OK : status;
}

sdb_status sdb__scheduler_task_is_running(const struct scheduler *scheduler, bool *out_is_running)
{
    sdb_db *db = scheduler->server->db;
    struct flock found = {.l_type = F_UNLCK};

    if (sdb__exclusion_is_possible(db)) TRY(sdb__range_lock_find(db, TASK_BYTE, 1, &found));
    *out_is_running = found.l_type != F_UNLCK;
    return SDB_OK;
}

sdb_status sdb__scheduler_run_task(struct scheduler *scheduler)
{
    sdb_db *db = scheduler->server->db;
    struct range_lock *lock = NULL;
    sdb_status status = SDB_OK;

    if (sdb__exclusion_is_possible(db)) status = sdb__range_lock(db, &lock, F_RDLCK, TASK_BYTE, 1);
    /* A deleted file takes no lock, and needs none: no other server can start on it. */
    if (status == SDB_OK || status == SDB_READONLY) status = run_first_task(scheduler);
    sdb__range_lock_free(lock);
    return status;
}
