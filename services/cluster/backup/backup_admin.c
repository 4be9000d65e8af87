/* SPDX-License-Identifier: Apache-2.0 */
/* backup_admin.c: sdb_cluster_backup and sdb_cluster_restore: streams to and from files and S3. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/cluster/backup/backup_bucket.h"
#include "services/cluster/backup/backup_restore.h"
#include "services/cluster/shard/group_store.h"

enum { PIECE_BYTES = 1024 * 1024 };

static sdb_status report_progress(const sdb_cluster_options *options, uint64_t done, uint64_t total)
{
    if (!options->progress || !options->progress(options->context, done, total)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "interrupted");
}

static sdb_status fail_on_file(const char *verb, const char *path)
{
    const sdb_status status = errno == ENOSPC ? SDB_FULL : errno == ENOENT ? SDB_NOTFOUND : SDB_IO;

    return FAIL(status, "cannot %s %s: %s", verb, path, strerror(errno));
}

/* ---- Backing up ---- */

struct download {
    sdb_cluster_options options;
    const char *target;
    struct backup_reader reader; /* only verifies */
    sdb_s3_writer *object;
    int fd;
    uint64_t bytes;
    char part[NODE_PATH_MAX], error[512];
};

static sdb_status store_piece(struct download *download, sdb_slice piece)
{
    TRY(sdb__backup_read(&download->reader, piece));
    download->bytes += piece.size;
    if (download->object) TRY(sdb_s3_writer_write(download->object, piece.data, piece.size));
    while (!download->object && piece.size) {
        const ssize_t size = write(download->fd, piece.data, piece.size);

        if (size >= 0) piece = slice_after(piece, (size_t)size);
        else if (errno != EINTR) return fail_on_file("write", download->part);
    }
    return report_progress(&download->options, download->bytes, 0);
}

static sdb_status take_piece(void *context, sdb_slice piece, uint64_t total)
{
    struct download *download = context;
    const sdb_status status = store_piece(download, piece);

    (void)total;
    if (status != SDB_OK)
        (void)snprintf(download->error, sizeof download->error, "%s", sdb_errmsg());
    return status;
}

static sdb_status fetch_backup(sdb_client *client, struct download *download)
{
    const sdb_status status =
        sdb_client_download(client, "/v1/cluster/backup", take_piece, download);

    if (*download->error) return FAIL(status, "%s", download->error);
    if (status == SDB_NOTFOUND && !download->bytes)
        return FAIL(SDB_INVALID, "this server is not a member of a cluster, or is too old; to copy "
                                 "its one database, use 'sdb backup'");
    TRY(status);
    return sdb__backup_reader_finish(&download->reader);
}

static sdb_status target_exists(const char *target)
{
    return FAIL(SDB_EXISTS, "%s already exists", target);
}

static sdb_status back_up_to_object(sdb_client *client, struct download *download)
{
    TRY(sdb_s3_writer_open(download->target, download->options.s3, &download->object));
    TRY(fetch_backup(client, download));
    return sdb_s3_writer_commit_new(download->object);
}

static sdb_status name_backup(const struct download *download)
{
    struct io *io = NULL;
    struct stat facts;
    sdb_status status;

    if (fsync(download->fd) != 0) return fail_on_file("write", download->part);
    if (lstat(download->target, &facts) == 0) return target_exists(download->target);
    TRY(sdb__io_new(SDB_BACKEND_POSIX, &sdb__mem_default, &io));
    status = sdb__io_rename(io, download->part, download->target);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, download->target);
    sdb__io_free(io);
    return status;
}

static sdb_status back_up_to_file(sdb_client *client, struct download *download)
{
    struct stat facts;
    sdb_status status;

    if (strlen(download->target) > ASSEMBLY_MAX_PATH || strstr(download->target, "://"))
        return FAIL(SDB_INVALID, "the target must be a local path or an s3:// URL");
    if (lstat(download->target, &facts) == 0) return target_exists(download->target);
    (void)snprintf(download->part, sizeof download->part, "%s.part-XXXXXX", download->target);
    download->fd = mkostemp(download->part, O_CLOEXEC);
    if (download->fd < 0) return fail_on_file("create", download->target);
    status = fetch_backup(client, download);
    if (status == SDB_OK) status = name_backup(download);
    if (status != SDB_OK) (void)unlink(download->part);
    (void)close(download->fd);
    return status;
}

sdb_status sdb_cluster_backup(sdb_client *client, const char *target,
                              const sdb_cluster_options *options, sdb_cluster_result *out_result)
{
    struct download download = {.target = target, .reader.allocator = &sdb__mem_default};
    const struct backup_cut *end = &download.reader.end;
    sdb_status status;

    if (!client || !target) return FAIL(SDB_INVALID, "sdb_cluster_backup: an argument is NULL");
    TRY(sdb__cluster_options_copy(options, &download.options));
    download.reader.key = download.options.encryption_key;
    status = sdb_s3_is_url(target) ? back_up_to_object(client, &download)
                                   : back_up_to_file(client, &download);
    const sdb_cluster_result result = {.time_ms = end->time_ms, .bytes = download.bytes,
                                       .groups = end->group_count,
                                       .is_leaderless = end->kind == BACKUP_LEADERLESS};

    if (status == SDB_OK && out_result) sdb__mem_give(out_result, &result, sizeof result);
    sdb_s3_writer_close(download.object);
    sdb__backup_reader_done(&download.reader);
    return status;
}

/* ---- Restoring a backup ---- */

struct restore_job {
    sdb_cluster_options options;
    const char *source;
    struct restoration *restoration;
    sdb_cluster_result result;
    sdb_s3_reader *object;
    int fd;
    uint64_t total;
    struct cluster_bucket bucket;
};

static struct backup_reader reader_for(const struct restore_job *job)
{
    return (struct backup_reader){&sdb__mem_default, sdb__restoration_visit,
                                  .context = job->restoration, .key = job->options.encryption_key};
}

static sdb_status read_piece(struct restore_job *job, uint8_t *piece, size_t *out_size)
{
    ssize_t size;

    if (job->object) return sdb_s3_reader_read(job->object, piece, PIECE_BYTES, out_size);
    do size = read(job->fd, piece, PIECE_BYTES);
    while (size < 0 && errno == EINTR);
    if (size < 0) return fail_on_file("read", job->source);
    *out_size = (size_t)size;
    return SDB_OK;
}

static sdb_status read_backup(struct restore_job *job, struct backup_reader *reader, uint8_t *piece)
{
    for (size_t size = 1; size; job->result.bytes += size) {
        TRY(report_progress(&job->options, job->result.bytes, job->total));
        TRY(read_piece(job, piece, &size));
        const sdb_status status = sdb__backup_read(reader, (sdb_slice){piece, size});

        if (status != SDB_OK) return sdb__status_add(status, "%s", job->source);
    }
    if (sdb__backup_reader_finish(reader) == SDB_OK) return SDB_OK;
    return sdb__status_add(SDB_CORRUPT, "%s", job->source);
}

static sdb_status restore_backup(struct restore_job *job)
{
    struct backup_reader reader = reader_for(job);
    uint8_t *piece;
    sdb_status status;

    if (job->options.until_ms)
        return FAIL(SDB_INVALID, "%s is a backup of one moment; only an archive can be restored to "
                    "a time", job->source);
    piece = sdb__mem_alloc(&sdb__mem_default, PIECE_BYTES);
    status = piece ? read_backup(job, &reader, piece) : SDB_NOMEM;
    sdb__mem_free(&sdb__mem_default, piece);
    sdb__backup_reader_done(&reader);
    return status;
}

static sdb_status restore_from_file(struct restore_job *job)
{
    struct stat facts;
    sdb_status status;

    job->fd = open(job->source, O_RDONLY | O_CLOEXEC);
    if (job->fd < 0) return fail_on_file("read", job->source);
    if (fstat(job->fd, &facts) == 0) job->total = (uint64_t)facts.st_size;
    status = restore_backup(job);
    (void)close(job->fd);
    return status;
}

/* ---- Restoring an archive ---- */

static sdb_status check_restore(void *context)
{
    const struct restore_job *job = context;

    return report_progress(&job->options, job->bucket.read_bytes, 0);
}

static sdb_status apply_object(struct restore_job *job, const char *key)
{
    struct backup_reader reader = reader_for(job);
    const sdb_status status = sdb__cluster_bucket_read(&job->bucket, key, &reader);

    sdb__backup_reader_done(&reader);
    return status;
}

static sdb_status restore_archive(struct restore_job *job)
{
    const struct restoration *r = job->restoration;
    char key[CLUSTER_KEY_MAX], time[BACKUP_TIME_TEXT];
    struct bucket_survey survey;
    uint64_t last, bytes;

    TRY(sdb__cluster_bucket_survey(&job->bucket, r->until_ms, &survey));
    if (!survey.oldest.sequence)
        return FAIL(SDB_NOTFOUND, "there is no backup or archive of a cluster at %s", job->source);
    if (!survey.chosen.sequence)
        return FAIL(SDB_NOTFOUND, "the earliest time that %s can restore is %s", job->source,
                    sdb__backup_format_time(survey.oldest.time_ms, time));
    TRY(apply_object(job, sdb__cluster_backup_key(&survey.chosen, key)));
    TRY(sdb__cluster_bucket_tail(&job->bucket, survey.chosen.sequence, &last, &bytes));
    /* A later full backup proves that the increments before it were written. */
    if (last < survey.newest.sequence - 1) last = survey.newest.sequence - 1;
    for (uint64_t at = survey.chosen.sequence; at <= last && r->cut.time_ms < r->until_ms; at++) {
        const sdb_status status = apply_object(job, sdb__cluster_increment_key(at, key));

        if (status == SDB_CONFLICT || status == SDB_NOTFOUND || status == SDB_CORRUPT ||
            status == SDB_WRONG_KEY)
            return sdb__status_add(status == SDB_CONFLICT ? SDB_NOTFOUND : status,
                                   "cannot restore past %s",
                                   sdb__backup_format_time(r->cut.time_ms, time));
        TRY(status);
    }
    job->result.bytes = job->bucket.read_bytes;
    return SDB_OK;
}

/* The URL is a backup if it names an object, and otherwise the prefix of an archive. */
static sdb_status restore_from_store(struct restore_job *job)
{
    sdb_status status = sdb_s3_reader_open(job->source, job->options.s3, &job->object, &job->total);

    if (status == SDB_OK) status = restore_backup(job);
    sdb_s3_reader_close(job->object);
    if (job->object || (status != SDB_NOTFOUND && status != SDB_INVALID)) return status;
    TRY(sdb__s3_open(job->source, job->options.s3, &job->bucket.store));
    job->bucket.cancel = (struct object_cancel){check_restore, job};
    status = restore_archive(job);
    job->bucket.store->ops->close(job->bucket.store);
    return status;
}

sdb_status sdb_cluster_restore(const char *source, const char *path,
                               const sdb_cluster_options *options, sdb_cluster_result *out_result)
{
    struct restore_job job = {.source = source};
    sdb_status status;

    if (!source || !path) return FAIL(SDB_INVALID, "sdb_cluster_restore: an argument is NULL");
    TRY(sdb__cluster_options_copy(options, &job.options));
    status = sdb__restoration_new(path, job.options.until_ms ? job.options.until_ms : UINT64_MAX,
                                  &job.restoration);
    if (status == SDB_OK) {
        job.restoration->files.options = job.options;
        status = sdb_s3_is_url(source) ? restore_from_store(&job) : restore_from_file(&job);
    }
    if (status == SDB_OK) status = sdb__restoration_finish(job.restoration, &job.result);
    if (status == SDB_OK && out_result) sdb__mem_give(out_result, &job.result, sizeof job.result);
    sdb__restoration_free(job.restoration);
    return status;
}
