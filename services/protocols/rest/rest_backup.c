/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest_backup.c: GET /v1/backup.
 *
 * sdb_backup writes its superblocks last, so the copy is spooled to a file. That also keeps a slow
 * client from pinning a checkpoint. The file is unlinked at once, so that a crash frees its space.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/core/api_job.h"
#include "services/core/settings.h"
#include "services/protocols/rest/rest.h"

struct backup_spool {
    bool is_open;
    int fd;
    uint64_t sent_bytes;
    char folder[PATH_MAX], path[PATH_MAX + sizeof "/copy"];
};

static void claim_spool(struct backup_spool *spool)
{
    if (spool->is_open) return;
    spool->fd = open(spool->path, O_RDONLY | O_CLOEXEC);
    spool->is_open = spool->fd >= 0;
    if (spool->is_open) (void)unlink(spool->path);
}

static int on_spool_progress(void *context, uint64_t done, uint64_t total)
{
    struct api_job *job = context;

    (void)done;
    (void)total;
    claim_spool(job->data);
    return sdb__api_job_check(job) != SDB_OK;
}

/* A backup must not take the space that commits need. */
static sdb_status check_spool_room(const sdb_server *server, const char *folder)
{
    sdb_stats stats = {.size = sizeof stats};
    struct statvfs disk;
    uint64_t needed;

    TRY(sdb_stat(server->db, &stats));
    needed = stats.used_bytes + stats.log_bytes + sdb__setting_number(server, "ready.min_free");
    if (statvfs(folder, &disk) != 0 || !disk.f_blocks || disk.f_bavail * disk.f_frsize >= needed)
        return SDB_OK;
    return FAIL(SDB_FULL, "the server needs %" PRIu64 " free bytes at %s for a temporary copy, "
                "including ready.min_free; or run sdb backup on its file", needed, folder);
}

static sdb_status fill_spool(struct api_job *job)
{
    struct backup_spool *spool = job->data;
    struct stat file;

    TRY(check_spool_room(job->server, spool->folder));
    TRY(sdb_backup(job->server->db, spool->path, on_spool_progress, job));
    claim_spool(spool);
    if (!spool->is_open || fstat(spool->fd, &file) != 0)
        return FAIL(SDB_IO, "cannot open %s: %s", spool->path, strerror(errno));
    job->length = (uint64_t)file.st_size;
    return SDB_OK;
}

static sdb_status create_spool(struct api_job *job)
{
    struct backup_spool *spool = job->data;
    const char *path = sdb_path(job->server->db), *temporary = secure_getenv("TMPDIR");
    sdb_status status;

    if (*path == '/' && !sdb_is_readonly(job->server->db))
        (void)snprintf(spool->folder, sizeof spool->folder, "%s-sending-XXXXXX", path);
    else
        (void)snprintf(spool->folder, sizeof spool->folder, "%s/sdb-sending-XXXXXX",
                       temporary && *temporary ? temporary : "/tmp");
    if (!mkdtemp(spool->folder))
        return FAIL(SDB_IO, "cannot create %s: %s", spool->folder, strerror(errno));
    (void)snprintf(spool->path, sizeof spool->path, "%s/copy", spool->folder);
    job->timeout_ms = UINT64_MAX / NET_MS; /* the size of the database bounds the work */
    status = fill_spool(job);
    (void)unlink(spool->path);
    (void)rmdir(spool->folder);
    return status;
}

static sdb_status step_backup(struct api_job *job)
{
    struct backup_spool *spool = job->data;
    ssize_t size;

    if (!job->is_streaming) TRY(create_spool(job));
    TRY(sdb__buffer_reserve(job->out.allocator, &job->out.buffer, API_JOB_PART_BYTES));
    size = read(spool->fd, job->out.buffer.data, API_JOB_PART_BYTES);
    if (size <= 0) return FAIL(SDB_IO, "cannot read the backup: %s", strerror(size ? errno : EIO));
    job->out.buffer.size = (size_t)size;
    spool->sent_bytes += (size_t)size;
    return spool->sent_bytes < job->length ? SDB_OK : SDB_END;
}

static void release_spool(struct api_job *job)
{
    const struct backup_spool *spool = job->data;

    if (spool->is_open) (void)close(spool->fd);
}

const struct api_job_type sdb__rest_backup_job = {step_backup, release_spool,
                                                  sizeof(struct backup_spool), false};
