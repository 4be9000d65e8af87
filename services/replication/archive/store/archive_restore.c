/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_restore.c: creates a database from a checkpoint and the log after it.
 *
 * Commits are applied in sorted batches, as in crash recovery, and without a log of their own. That
 * cannot be undone, so a commit in several frames is collected in a spill file until its end has
 * arrived. The result is verified under a temporary name, and then renamed.
 */
#include "services/replication/archive/store/archive_restore.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/remote/rados/rados_io.h"
#include "engine/text/timestamp.h"
#include "services/replication/archive/store/archive_files.h"
#include "services/replication/archive/store/archive_reader.h"
#include "services/replication/archive/store/folder_store.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/core/unlock.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/recovery/recover_batch.h"
#include "index/kv/verify/verify.h"
#include "index/kv/writeset/body.h"

enum { BATCH_BYTES = 8 << 20, SPILL_PART_BYTES = 256 * 1024 };

struct restore {
    sdb_restore_options options;
    const sdb_allocator *allocator;
    struct watched_bucket watched;
    struct checkpoint_list checkpoints;
    struct archive_checkpoint base;
    struct io *io;
    char *path;
    struct file_path part, spill_path;

    struct io_file *spill; /* its lock keeps two restores from one path */
    struct io_queue *queue;
    uint64_t spill_bytes;
    uint8_t spill_part[SPILL_PART_BYTES + SEAL_BYTES];

    sdb_db *db;
    struct log_reader reader;
    struct body body;
    struct recover_batch batch;
    bool has_reached; /* the target */
    bool log_ends_early;
};

/* ---- applying commits --------------------------------------------------------------------- */

static sdb_status check_cancelled(void *context)
{
    struct restore *restore = context;

    return bucket_check(&restore->watched.bucket);
}

static sdb_status apply_batch(struct restore *restore)
{
    if (restore->batch.commits == 0) return SDB_OK;
    TRY(sdb__recover_batch_seal(&restore->batch));
    TRY(sdb__recover_batch_apply(restore->db, &restore->batch, check_cancelled, restore));
    sdb__recover_batch_reset(&restore->batch, (size_t)2 * BATCH_BYTES);
    restore->db->changed = true;
    return SDB_OK;
}

static sdb_status add_part(struct restore *restore, const struct wal_part *part)
{
    struct body *body = &restore->body;
    sdb_status status = sdb__body_take(body, part);
    size_t count = 0;
    bool is_keyed = false;

    if (status == SDB_OK)
        status = sdb__recover_batch_judge(body->ops, body->size, &is_keyed, &count);
    if (status == SDB_CORRUPT)
        return FAIL(SDB_CORRUPT, "commit %" PRIu64 " contains an invalid operation", body->commit);
    TRY(status);
    if (!is_keyed || restore->batch.bodies.size + body->size > BATCH_BYTES)
        TRY(apply_batch(restore));
    TRY(sdb__recover_batch_take(&restore->batch, body->commit, body->time_ms, body->ops, body->size,
                                count));
    restore->batch.in_order = !is_keyed;
    return is_keyed ? SDB_OK : apply_batch(restore);
}

/* Writes or reads spill_part, which has `size` bytes of the commit from `at` on. */
static sdb_status move_spill_part(struct restore *restore, enum io_kind kind, uint64_t at,
                                  size_t size)
{
    const struct cipher_label label = {CIPHER_SPOOL, {at, restore->reader.commit + 1}};
    struct cipher *cipher = sdb__db_cipher(restore->db);
    const uint64_t offset = at + at / SPILL_PART_BYTES * cipher_overhead(cipher);
    const size_t stored = size + cipher_overhead(cipher);

    if (kind == IO_WRITE) {
        TRY(cipher_seal(cipher, &label, restore->spill_part, size));
        return sdb__io_write(restore->queue, restore->spill, restore->spill_part, stored, offset);
    }
    TRY(sdb__io_read(restore->queue, restore->spill, restore->spill_part, stored, offset));
    return cipher_unseal(cipher, &label, restore->spill_part, size);
}

static sdb_status spill_frame(struct restore *restore, const struct archive_frame *frame)
{
    size_t used = restore->spill_bytes % SPILL_PART_BYTES;

    for (size_t at = 0, size; at < frame->size; at += size) {
        const size_t room = SPILL_PART_BYTES - used;

        size = frame->size - at < room ? frame->size - at : room;
        memcpy(restore->spill_part + used, frame->bytes + at, size);
        restore->spill_bytes += size;
        used = restore->spill_bytes % SPILL_PART_BYTES;
        if (used == 0)
            TRY(move_spill_part(restore, IO_WRITE, restore->spill_bytes - SPILL_PART_BYTES,
                                SPILL_PART_BYTES));
    }
    if (!frame->last || used == 0) return SDB_OK;
    return move_spill_part(restore, IO_WRITE, restore->spill_bytes - used, used);
}

static sdb_status add_spilled_commit(struct restore *restore)
{
    struct wal_part part = {.bytes = restore->spill_part};

    for (uint64_t at = 0; !part.last; at += part.size) {
        part.first = at == 0;
        part.last = restore->spill_bytes - at <= SPILL_PART_BYTES;
        part.size = part.last ? (size_t)(restore->spill_bytes - at) : SPILL_PART_BYTES;
        TRY(move_spill_part(restore, IO_READ, at, part.size));
        TRY(add_part(restore, &part));
    }
    return SDB_OK;
}

static bool has_target_commit(const struct restore *restore)
{
    return restore->options.until_commit && restore->reader.commit >= restore->options.until_commit;
}

static sdb_status take_frame(void *context, const struct archive_frame *frame)
{
    struct restore *restore = context;
    const uint64_t until_ms = restore->options.until_ms;

    if (frame->first) {
        restore->has_reached =
            has_target_commit(restore) || (until_ms && get_u64(frame->bytes + 8) > until_ms);
        if (restore->has_reached) return SDB_END;
        if (frame->last)
            return add_part(restore, &(struct wal_part){0, frame->bytes, frame->size, true, true});
        restore->spill_bytes = 0;
    }
    TRY(spill_frame(restore, frame));
    return frame->last ? add_spilled_commit(restore) : SDB_OK;
}

/* ---- the log ------------------------------------------------------------------------------ */

/* A new history that has a checkpoint begins after the target, or that would have been the base. */
static bool is_past_target(const struct restore *restore)
{
    const struct checkpoint_list *list = &restore->checkpoints;

    return restore->reader.history &&
           list->items[list->count - 1].sequence > restore->reader.history;
}

static sdb_status explain_stop(const struct restore *restore, sdb_status status)
{
    char why[384];

    if (status != SDB_NOTFOUND && status != SDB_CORRUPT && status != SDB_CONFLICT) return status;
    (void)snprintf(why, sizeof why, "%s", sdb_errmsg());
    return FAIL(status, "the archive can be restored only up to commit %" PRIu64 ": %s; to restore "
                "what there is, use --until commit:%" PRIu64, restore->reader.commit, why,
                restore->reader.commit);
}

/* Reads the log up to the target, or up to what was its end at the start. */
static sdb_status replay(struct restore *restore)
{
    struct bucket *bucket = &restore->watched.bucket;
    struct log_reader *reader = &restore->reader;
    struct archive_header head;
    struct log_tail tail;

    if (has_target_commit(restore)) return SDB_OK;
    TRY(sdb__bucket_tail(bucket, reader->next.sequence - 1, &tail));
    if (!tail.last) return sdb__bucket_missing(bucket, reader->next.sequence - 1);
    restore->watched.phase = SDB_PHASE_REPLAY;
    bucket->done = 0;
    bucket->total = tail.cost;
    while (reader->next.sequence <= tail.last) {
        const uint64_t sequence = reader->next.sequence;
        const sdb_status status = sdb__log_reader_step(reader, bucket);

        if (restore->has_reached) return SDB_OK;
        if (status == SDB_END) return sdb__bucket_missing(bucket, sequence);
        TRY(status);
        if (is_past_target(restore) || (sequence < tail.last && has_target_commit(restore)))
            return SDB_OK;
        bucket->done += log_object_cost(reader->object.size);
        TRY(bucket_check(bucket));
    }
    TRY(sdb__bucket_log_header(bucket, tail.last, &head));
    if (!reader->history && head.end.commit == reader->commit)
        restore->db->history = archive_lineage(&head); /* so it can continue as the writer */
    return SDB_OK;
}

/* The time up to which the restored commits are known to be all that the database had. */
static uint64_t covered_until_ms(const struct restore *restore)
{
    const struct log_reader *reader = &restore->reader;
    uint64_t ms = reader->commit_ms;

    for (size_t i = 0; i < restore->checkpoints.count; i++) {
        const struct archive_checkpoint *checkpoint = &restore->checkpoints.items[i];

        if (reader->history && checkpoint->sequence > reader->history) break;
        if (checkpoint->commit <= reader->commit && checkpoint->created_ms > ms)
            ms = checkpoint->created_ms;
    }
    return ms;
}

/* The history has ended before a commit past the target. Fails if commits are known to be lost. */
static sdb_status check_coverage(struct restore *restore)
{
    const uint64_t until_ms = restore->options.until_ms, covered_ms = covered_until_ms(restore);
    char from[TIMESTAMP_TEXT_BYTES], to[TIMESTAMP_TEXT_BYTES];
    struct archive_header marker;

    if (until_ms && until_ms <= covered_ms) return SDB_OK;
    restore->log_ends_early = until_ms != 0;
    if (!restore->reader.history) return SDB_OK;
    TRY(sdb__bucket_log_header(&restore->watched.bucket, restore->reader.history, &marker));
    if (marker.salt == ARCHIVE_HISTORY_REQUESTED || marker.end.commit <= restore->reader.commit)
        return SDB_OK;
    restore->log_ends_early = true;
    if (restore->options.allows_partial) return SDB_OK;
    if (!until_ms)
        return FAIL(SDB_NOTFOUND, "%s has a gap after commit %" PRIu64 ": the commits up to %"
                    PRIu64 " were not archived; to restore what there is, use --until commit:%"
                    PRIu64 ", or --partial", restore->watched.bucket.store->url,
                    restore->reader.commit, marker.end.commit, restore->reader.commit);
    return FAIL(SDB_NOTFOUND, "the restore target is in a gap of %s: commits between %s and %s "
                "were not archived. Restore to the first of these times, or to a later checkpoint",
                restore->watched.bucket.store->url, sdb__timestamp_format_ms(covered_ms, from),
                sdb__timestamp_format_ms(marker.created_ms, to));
}

static sdb_status roll_forward(struct restore *restore)
{
    const sdb_status status = replay(restore);
    const sdb_restore_options *options = &restore->options;
    const bool lacks_commit = options->until_commit && !options->until_ms &&
                              !has_target_commit(restore);

    /* A damaged object may have been applied in part, so only a missing one can be accepted. */
    if (status != SDB_OK && (status != SDB_NOTFOUND || !options->allows_partial))
        return explain_stop(restore, status);
    if (lacks_commit && !options->allows_partial)
        return FAIL(SDB_NOTFOUND, "%s does not have commit %" PRIu64 ": the nearest before it is %"
                    PRIu64, restore->watched.bucket.store->url, options->until_commit,
                    restore->reader.commit);
    if (status != SDB_OK || lacks_commit)
        restore->log_ends_early = true;
    else if (!restore->has_reached && !has_target_commit(restore))
        TRY(check_coverage(restore));
    TRY(apply_batch(restore));
    atomic_store(&restore->db->visible, restore->db->last_commit);
    restore->db->changed = true;
    return SDB_OK;
}

/* ---- the whole restore -------------------------------------------------------------------- */

static sdb_status target_is_too_old(const struct restore *restore)
{
    const struct archive_checkpoint *oldest = &restore->checkpoints.items[0];
    char text[TIMESTAMP_TEXT_BYTES];

    return FAIL(SDB_NOTFOUND, "the restore target is before the oldest checkpoint of %s, which has "
                "commit %" PRIu64 " and the time %s", restore->watched.bucket.store->url,
                oldest->commit, sdb__timestamp_format_ms(oldest->created_ms, text));
}

/* The newest checkpoint that leads to the target commit in the history whose end is `last`. */
static const struct archive_checkpoint *base_in_history(const struct restore *restore,
                                                        const struct archive_header *last)
{
    const uint64_t target = restore->options.until_commit;

    for (size_t i = restore->checkpoints.count; i--;) {
        const struct archive_checkpoint *checkpoint = &restore->checkpoints.items[i];

        if (checkpoint->sequence <= last->history) break;
        if (checkpoint->sequence > last->at.sequence + 1 || checkpoint->commit > target) continue;
        return checkpoint->commit == target || last->end.commit >= target ? checkpoint : NULL;
    }
    return NULL;
}

/*
 * A history that began at an earlier state may end before the target commit, which an older one
 * has. If none has it, or a header cannot be read, the base stays, and the replay names the cause.
 */
static sdb_status choose_history(struct restore *restore)
{
    struct bucket *bucket = &restore->watched.bucket;
    struct archive_head head;
    struct archive_header *last = &head.header;
    sdb_status status = sdb__bucket_head(bucket, &head);

    while (status == SDB_OK) {
        const struct archive_checkpoint *base = base_in_history(restore, last);

        if (base) restore->base = *base;
        if (base || last->history <= restore->checkpoints.items[0].sequence ||
            last->history > last->at.sequence)
            break;
        status = sdb__bucket_log_header(bucket, last->history - 1, last);
    }
    return status == SDB_NOTFOUND || status == SDB_CORRUPT ? SDB_OK : status;
}

static sdb_status choose_base(struct restore *restore)
{
    const sdb_restore_options *options = &restore->options;
    const bool needs_commit =
        options->until_commit && !options->until_ms && !options->allows_partial;

    TRY(sdb__bucket_checkpoints(&restore->watched.bucket, &restore->checkpoints));
    if (restore->checkpoints.count == 0) return sdb__bucket_empty(&restore->watched.bucket);
    for (size_t i = restore->checkpoints.count; i--;) {
        restore->base = restore->checkpoints.items[i];
        if ((!options->until_commit || restore->base.commit <= options->until_commit) &&
            (!options->until_ms || restore->base.created_ms <= options->until_ms))
            return needs_commit && i > 0 ? choose_history(restore) : SDB_OK;
    }
    return target_is_too_old(restore);
}

static sdb_status fill(struct restore *restore)
{
    sdb_options options = SDB_OPTIONS_INIT;
    struct archive_header header;
    sdb_status status;

    /* Without locks, the open leaves a commit over attached databases for the log to finish. */
    options.flags = SDB_OPEN_NO_THREADS | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_LOCKS;
    options.cache_bytes = restore->options.cache_bytes;
    options.merge_operators = restore->options.merge_operators;
    options.merge_operator_count = restore->options.merge_operator_count;
    options.allocator = restore->allocator;
    options.encryption_key = restore->options.encryption_key;
    TRY(sdb__checkpoint_download(&restore->watched.bucket, restore->io, &restore->base,
                                 restore->part.text, &header));
    TRY(sdb__database_renew_id(restore->io, restore->part.text, options.encryption_key));
    TRY(sdb_open(restore->part.text, &options, &restore->db));
    sdb__log_archive_ignore(restore->db);
    restore->reader =
        (struct log_reader){.db = restore->db, .deliver = take_frame, .context = restore};
    sdb__log_reader_seek(&restore->reader, header.archive_id, header.at, header.end.commit);
    /* The header of a checkpoint is not signed, and a higher number would skip commits. */
    status = options.encryption_key && header.end.commit != restore->db->last_commit
                 ? FAIL(SDB_CORRUPT, "the header of a checkpoint does not match its contents")
                 : roll_forward(restore);
    if (status == SDB_OK) status = sdb__history_begin(restore->db);
    if (status == SDB_OK) return sdb_close(restore->db);
    ASIDE(sdb__db_kill(restore->db, status)); /* so that closing writes nothing */
    ASIDE(sdb_close(restore->db));
    return status;
}

static sdb_status verify(struct restore *restore)
{
    const struct verify what = {.allocator = restore->allocator,
                                .io = restore->io,
                                .progress = sdb__bucket_progress,
                                .context = &restore->watched.bucket,
                                .key = restore->options.encryption_key};
    sdb_status status;

    restore->watched.phase = SDB_PHASE_CHECK;
    status = sdb__check_path(what, restore->part.text, NULL);
    if (status != SDB_CORRUPT) return status;
    return FAIL(status, "the database restored from %s failed its integrity check",
                restore->watched.bucket.store->url);
}

static sdb_status expect_no_database(const struct restore *restore)
{
    static const char *const endings[] = {"", "-wal", "-new"};
    struct file_path path;
    bool exists;

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        TRY(sdb__path_join(&path, restore->path, endings[i], ""));
        TRY(sdb__path_exists(restore->io, path.text, &exists));
        if (exists)
            return FAIL(SDB_EXISTS, "%s already exists: restore to a new file", path.text);
    }
    return sdb__log_folders_expect_none(restore->io, restore->path);
}

/* The new files take their mode from the spill file. */
static sdb_status restrict_new_files(struct restore *restore)
{
    if (!sdb__io_is_native(restore->io)) return SDB_OK;
    TRY(sdb__archive_narrow_download(restore->watched.bucket.store->url, restore->spill_path.text));
    sdb__io_inherit_access(restore->io, restore->spill);
    return SDB_OK;
}

static sdb_status prepare(struct restore *restore, const char *path)
{
    int64_t holder;
    sdb_status status;

    TRY(sdb__io_new_for_path(path, IO_ACCESS_CREATE, SDB_BACKEND_POSIX, restore->allocator,
                             &restore->io));
    TRY(sdb__io_queue_new(restore->io, 1, &restore->queue));
    TRY(sdb__io_resolve(restore->io, restore->allocator, path, 0, &restore->path));
    TRY(sdb__path_join(&restore->part, restore->path, ".restoring", ""));
    TRY(sdb__path_join(&restore->spill_path, restore->part.text, "-spill", ""));
    TRY(expect_no_database(restore));
    TRY(choose_base(restore));
    TRY(sdb__io_open(restore->io, restore->spill_path.text, IO_OPEN_WRITE | IO_OPEN_CREATE,
                     &restore->spill));
    status = sdb__io_lock(restore->spill, IO_LOCK_EXCLUSIVE, &holder);
    return status == SDB_BUSY ? FAIL(status, "%s is already being restored", path) : status;
}

static sdb_status run(struct restore *restore)
{
    sdb_status status = sdb__database_remove(restore->io, restore->part.text); /* of a killed run */

    if (status == SDB_OK) status = restrict_new_files(restore);
    if (status == SDB_OK) status = fill(restore);
    if (status == SDB_OK) status = verify(restore);
    if (status == SDB_OK) status = expect_no_database(restore);
    if (status == SDB_OK) status = sdb__io_rename(restore->io, restore->part.text, restore->path);
    ASIDE(sdb__database_remove(restore->io, restore->part.text));
    ASIDE(sdb__io_remove(restore->io, restore->spill_path.text));
    return status == SDB_OK ? sdb__io_parent_sync(restore->io, restore->path) : status;
}

static void free_restore(struct restore *restore)
{
    sdb__log_reader_done(&restore->reader, restore->allocator);
    sdb__recover_batch_done(&restore->batch);
    sdb__body_done(&restore->body);
    sdb__io_close(restore->spill);
    sdb__io_queue_free(restore->queue);
    if (restore->io) sdb__io_free(restore->io);
    sdb__mem_free(restore->allocator, restore->checkpoints.items);
    sdb__mem_free(restore->allocator, restore->path);
    sdb__mem_free(restore->allocator, restore);
}

static sdb_status read_options(const sdb_restore_options *given, sdb_restore_options *out)
{
    if (!given) return SDB_OK;
    if (given->size < sizeof given->size)
        return FAIL(SDB_INVALID, "sdb_archive_restore: the size of the options is not set");
    memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    if (out->archive_folder || out->log_folder || out->until_lsn || out->history)
        return FAIL(SDB_INVALID, "a restore from an object store takes no log folder and no LSN, "
                                 "and finds the history by its target");
    return SDB_OK;
}

sdb_status sdb__archive_restore(struct object_store *store, const char *path,
                                const sdb_restore_options *options, sdb_restore_result *out_result)
{
    struct restore *restore = sdb__mem_zalloc(store->allocator, 1, sizeof *restore);
    sdb_status status;

    if (!restore) return SDB_NOMEM;
    restore->allocator = restore->batch.allocator = restore->body.allocator = store->allocator;
    status = read_options(options, &restore->options);
    sdb__bucket_watch(&restore->watched, store, restore->options.progress,
                      restore->options.progress_context);
    if (status == SDB_OK) status = prepare(restore, path);
    if (status == SDB_OK) status = run(restore);
    if (status == SDB_OK && out_result && out_result->size >= sizeof out_result->size) {
        const sdb_restore_result result = {.commits = restore->reader.commit - restore->base.commit,
                                           .commit = restore->reader.commit,
                                           .last_ms = restore->reader.commit_ms,
                                           .log_ends_early = restore->log_ends_early,
                                           .as_of_ms = restore->reader.commit_ms
                                                           ? restore->reader.commit_ms
                                                           : restore->base.created_ms};

        sdb__mem_give(out_result, &result, sizeof result);
    }
    free_restore(restore);
    return status;
}

sdb_status sdb_archive_restore(const char *url, const sdb_s3_options *s3, const char *path,
                               const sdb_restore_options *options, sdb_restore_result *out_result)
{
    struct object_store *store;
    sdb_status status;

    if (!url || !path || !*path) return FAIL(SDB_INVALID, "sdb_archive_restore: a path is missing");
    if (strcmp(path, ":memory:") == 0 || strstr(path, "://"))
        return FAIL(SDB_INVALID, "an archive is restored to a local file, not to %s", path);
    TRY(sdb__archive_store_open(url, s3, NULL, &store));
    status = sdb__archive_restore(store, path, options, out_result);
    store->ops->close(store);
    return status;
}
