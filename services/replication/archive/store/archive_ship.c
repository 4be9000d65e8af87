/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_ship.c: packs durable commits into log objects, and appends them one at a time.
 *
 * Commits are read back from the write-ahead log, so committing threads do no work for the archive,
 * and the backlog takes disk space instead of memory. With one object in flight, the key that this
 * writer creates next is always the one that a new writer takes for its fence.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/replication/archive/store/archive_cipher.h"
#include "services/replication/archive/store/archive_handle.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/core/unlock.h"
#include "wal/wal_archive.h"

enum { BLOCK_BYTES = 256 * 1024 }; /* a block ends with the frame that reaches this size */
enum { PACK_STEPS = 16 };          /* in a round that follows one with more than a block of log */

_Static_assert(BLOCK_BYTES + ARCHIVE_FRAME_HEADER_MAX + ARCHIVE_PART_BYTES + WAL_RECORD_MAX <=
                   ARCHIVE_BLOCK_MAX,
               "the largest part fits in a block that is not full");

/* ---- log objects -------------------------------------------------------------------------- */

sdb_status sdb__log_writer_init(struct archive *archive)
{
    struct log_writer *writer = &archive->writer;

    if (writer->block) return SDB_OK;
    writer->block = sdb__mem_alloc(&archive->allocator, ARCHIVE_BLOCK_MAX + ARCHIVE_LOG_MAX);
    if (!writer->block) return SDB_NOMEM;
    writer->object = writer->block + ARCHIVE_BLOCK_MAX;
    return SDB_OK;
}

void sdb__log_writer_done(struct archive *archive)
{
    sdb__wal_stream_close(archive->writer.stream);
    sdb__mem_free(&archive->allocator, archive->writer.block);
    archive->writer = (struct log_writer){0};
}

void sdb__log_writer_continue(struct archive *archive, const struct archive_header *last)
{
    struct log_writer *writer = &archive->writer;

    archive_lock(archive);
    archive->last = *last;
    archive->request_ns = 0;
    archive->log_cost += log_object_cost(ARCHIVE_HEADER_BYTES + last->size);
    archive->counters.commit = last->end.commit;
    archive->counters.commit_ms = last->end.commit_ms;
    archive->counters.objects++;
    archive->counters.bytes += ARCHIVE_HEADER_BYTES + last->size;
    if (archive->role == SDB_ARCHIVE_WRITER) archive->shipper.needed_lsn = last->end.lsn;
    writer->header = archive->last;
    writer->header.at = archive_cursor_after(&archive->last);
    archive_publish(archive);
    writer->header.kind = ARCHIVE_COMMITS;
    writer->header.salt = sdb__random_seed();
    writer->object_size = ARCHIVE_HEADER_BYTES;
    writer->block_size = 0;
    writer->block_count = 0;
    writer->is_sealed = false;
}

static void end_block(struct log_writer *writer)
{
    if (writer->block_size == 0) return;
    writer->object_size += sdb__archive_block_encode(writer->block, writer->block_size,
                                                     writer->header.salt + writer->block_count++,
                                                     writer->object + writer->object_size);
    writer->block_size = 0;
}

static bool must_be_sent(const struct log_writer *writer)
{
    return writer->is_sealed ||
           writer->object_size + ARCHIVE_BLOCK_HEADER + ARCHIVE_BLOCK_MAX + SEAL_BYTES >
               ARCHIVE_LOG_MAX;
}

/* After a last part, the caller sets the LSN of the position. */
static void add_part(struct log_writer *writer, const struct wal_part *part, uint64_t log_id)
{
    const struct archive_frame frame = {part->bytes, part->size, part->first, part->last};

    writer->block_size += sdb__archive_frame_encode(&frame, writer->block + writer->block_size);
    if (writer->block_size >= BLOCK_BYTES) end_block(writer);
    if (part->first) writer->open_commit_ms = get_u64(part->bytes + 8);
    if (!part->last) return;
    writer->header.end.commit++;
    writer->header.end.commit_ms = writer->open_commit_ms;
    writer->header.end.log_id = log_id;
}

static bool is_next_commit(const struct log_writer *writer, const struct wal_part *part)
{
    return !part->first ||
           (part->size >= BODY_HEAD && get_u64(part->bytes) == writer->header.end.commit + 1);
}

sdb_status sdb__archive_set_fenced(struct archive *archive, sdb_status status)
{
    /* For good: another owner would accept commits. */
    if (sdb__share_hold_quietly(archive->db)) sdb__share_note_role(archive->db);
    sdb__archive_report(archive, WORK_LOG, status);
    sdb__archive_set_role(archive, SDB_ARCHIVE_FENCED);
    return status;
}

static sdb_status become_fenced(struct archive *archive, const struct archive_header *rival)
{
    const sdb_status status =
        FAIL(SDB_READONLY, "this writer is fenced: another one took over %s after commit %" PRIu64
             ", so %s accepts no more commits", archive->store->url, rival->end.commit,
             archive->handle->path);

    return sdb__archive_set_fenced(archive, status);
}

/* Does nothing if the object is empty. After an error, the same bytes are sent again. */
static sdb_status send_object(struct archive *archive, struct bucket *bucket)
{
    struct cipher *cipher = sdb__db_cipher(archive->db);
    struct log_writer *writer = &archive->writer;
    struct archive_header rival;
    struct superblock superblock;
    sdb_status status;

    if (!writer->is_sealed) {
        end_block(writer);
        if (writer->block_count == 0) return SDB_OK;
        /* A feature is stored before the first commit that needs it. */
        sdb__pager_pin(archive->db->pager, &superblock);
        sdb__pager_unpin(archive->db->pager);
        writer->header.features = superblock.features;
        writer->header.size = writer->object_size - ARCHIVE_HEADER_BYTES + cipher_overhead(cipher);
        writer->header.created_ms = sdb__clock_unix_ms();
        sdb__archive_header_encode(&writer->header, writer->object);
        if (cipher && !MUTANT(archive_ships_plain_text)) {
            const struct cipher_label label = archive_label(cipher, writer->object);

            TRY(cipher_seal(cipher, &label, writer->object + ARCHIVE_HEADER_BYTES,
                            writer->object_size - ARCHIVE_HEADER_BYTES));
        }
        writer->is_sealed = true;
        archive->request_ns = sdb__clock_now_ns();
    }
    status = sdb__bucket_append(bucket, &writer->header, writer->object, &rival);
    if (status == SDB_EXISTS) return become_fenced(archive, &rival);
    TRY(status);
    sdb__log_writer_continue(archive, &writer->header);
    sdb__archive_report(archive, WORK_LOG, SDB_OK);
    if (archive->close_deadline_ns)
        archive->close_deadline_ns =
            sdb__clock_now_ns() + archive->options.close_timeout_ms * ARCHIVE_MS_NS;
    return SDB_OK;
}

sdb_status sdb__archive_check_fence(struct archive *archive, struct bucket *bucket)
{
    struct archive_header rival;
    sdb_status status;

    archive->request_ns = sdb__clock_now_ns();
    status = sdb__bucket_log_header(bucket, archive->writer.header.at.sequence, &rival);
    archive->request_ns = 0;
    if (status == SDB_OK) return become_fenced(archive, &rival);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- logs of earlier handles -------------------------------------------------------------- */

struct old_logs {
    struct archive *archive;
    struct bucket *bucket;
    uint64_t log_id;
    bool store_failed;
};

static sdb_status add_old_part(void *context, const struct wal_part *part)
{
    struct old_logs *old = context;
    struct log_writer *writer = &old->archive->writer;
    sdb_status status = SDB_OK;

    if (!is_next_commit(writer, part)) return SDB_END;
    if (part->first && writer->header.end.log_id == old->log_id) writer->header.end.lsn = part->lsn;
    if (must_be_sent(writer)) status = send_object(old->archive, old->bucket);
    old->store_failed = status != SDB_OK;
    if (status == SDB_OK) add_part(writer, part, old->log_id);
    return status;
}

/* SDB_END: the log is damaged, or does not continue the archive. */
static sdb_status ship_old_log(struct old_logs *old, const struct wal_archived *log)
{
    struct archive *archive = old->archive;
    struct log_position *end = &archive->writer.header.end;
    const uint64_t from_lsn = end->log_id == log->identity.log_id ? end->lsn : log->first_lsn;
    struct wal_replay replay = {.end_lsn = from_lsn};
    struct wal_identity identity = log->identity;
    struct file_path path;
    const char *const folders[2] = {path.text, NULL};
    sdb_status status;

    TRY(sdb__path_join(&path, archive->folder.text, "/", log->name));
    old->log_id = log->identity.log_id;
    identity.cipher = sdb__db_cipher(archive->db);
    status = sdb__wal_replay_parts(archive->io, &archive->allocator, folders, &identity,
                                   from_lsn, ARCHIVE_PART_BYTES, add_old_part, NULL, old, &replay);
    if (end->log_id == old->log_id) end->lsn = replay.end_lsn;
    if (!old->store_failed && (status == SDB_NOTFOUND || status == SDB_CORRUPT)) return SDB_END;
    return status;
}

sdb_status sdb__archive_ship_old_logs(struct archive *archive, struct bucket *bucket)
{
    const struct log_position *end = &archive->writer.header.end;
    struct old_logs old = {.archive = archive, .bucket = bucket};
    struct wal_archived *logs = NULL;
    size_t count = 0;
    sdb_status status = sdb__wal_archive_list(archive->io, &archive->allocator,
                                              archive->folder.text, archive->state.database_id,
                                              &logs, &count);

    for (size_t i = 0; status == SDB_OK && i < count && !MUTANT(old_log_not_shipped); i++)
        if (logs[i].identity.log_id == end->log_id || logs[i].previous == end->log_id)
            status = ship_old_log(&old, &logs[i]);
    sdb__mem_free(&archive->allocator, logs);
    return status == SDB_OK || status == SDB_END ? send_object(archive, bucket) : status;
}

/* ---- the open log ------------------------------------------------------------------------- */

/* Packs the durable commits before `end_lsn`, and sends the objects that they fill. */
static sdb_status pack_log(struct archive *archive, struct bucket *bucket, uint64_t end_lsn)
{
    struct log_writer *writer = &archive->writer;
    sdb_db *db = archive->db;

    if (!writer->stream && writer->header.end.lsn < end_lsn)
        TRY(sdb__wal_stream_open(atomic_load(&db->wal), writer->header.end.lsn, ARCHIVE_PART_BYTES,
                                 &writer->stream));
    while (writer->header.end.lsn < end_lsn) {
        struct wal_streamed streamed;
        sdb_status status;

        if (must_be_sent(writer)) TRY(send_object(archive, bucket));
        status = sdb__wal_stream_next(writer->stream, &streamed);
        /* The next owner may not have recovered what was read from here on. */
        if (sdb__share_is_deposed(db)) return sdb__share_fail_deposed(db);
        if (status == SDB_END) break;
        TRY(status);
        if (!is_next_commit(writer, &streamed.part)) {
            sdb__wal_stream_rewind(writer->stream);
            return FAIL(SDB_CORRUPT, "the log of %s does not continue after commit %" PRIu64,
                        db->path, writer->header.end.commit);
        }
        add_part(writer, &streamed.part, db->log_id);
        if (streamed.part.last) writer->header.end.lsn = streamed.next_lsn;
    }
    return SDB_OK;
}

/* Ships at least the commits before `end_lsn`. */
static sdb_status ship_log(struct archive *archive, struct bucket *bucket, uint64_t end_lsn)
{
    if (archive->writer.is_sealed) TRY(send_object(archive, bucket));
    TRY(sdb_sync(archive->db));
    TRY(pack_log(archive, bucket, end_lsn));
    return send_object(archive, bucket);
}

/*
 * Spends most of a busy round packing commits as they become durable, so that its upload, or a
 * flush, can start at once. Returns true if the upload is due: a flush is waiting, or a PUT has
 * failed, whose object would look like a rival's fence. The upload reports any error.
 */
static bool pack_ahead(struct archive *archive, struct bucket *bucket, uint64_t begun_ns)
{
    for (unsigned step = 1; step < PACK_STEPS; step++) {
        if (sdb__archive_pause(archive, &archive->ship_thread, begun_ns,
                               archive_round_ms(archive) * step / PACK_STEPS, 0))
            return true;
        if (archive->ship_thread.is_stopping ||
            pack_log(archive, bucket, sdb__archive_log_end(archive->db)) != SDB_OK)
            break;
    }
    return archive->writer.is_sealed;
}

static sdb_status check_close_deadline(void *context)
{
    const struct archive *archive = context;
    const uint64_t deadline_ns = archive->close_deadline_ns;

    /* A request that ships nothing does not delay the close. */
    if (!deadline_ns || (archive->writer.is_sealed && sdb__clock_now_ns() < deadline_ns))
        return SDB_OK;
    return FAIL(SDB_CANCELLED, "%s did not reply within %u ms", archive->store->url,
                archive->options.close_timeout_ms);
}

static sdb_status ship_backlog(struct archive *archive, struct bucket *bucket)
{
    const uint64_t begun_ms = sdb__clock_unix_ms(), end_lsn = sdb__archive_log_end(archive->db);
    const bool is_idle = archive->shipper.needed_lsn >= end_lsn;

    if (!is_idle) TRY(ship_log(archive, bucket, end_lsn));
    archive_lock(archive);
    archive->current_ms = begun_ms;
    archive_unlock(archive);
    return is_idle ? sdb__archive_check_fence(archive, bucket) : SDB_OK;
}

/* Every round sends a request that would show a fence, even if no upload is due. */
void *sdb__archive_ship_thread(void *context)
{
    struct archive *archive = context;
    struct bucket bucket = {.store = archive->store, .cancel = {check_close_deadline, archive}};
    const uint64_t interval_ns = archive->options.interval_ms * ARCHIVE_MS_NS;
    uint64_t begun_ns = sdb__clock_now_ns(), due_ns = begun_ns + interval_ns;
    unsigned failures = 0;
    bool is_busy = false;

    sdb__thread_introduce("sdb-ship", false);
    sdb__archive_stand_by(archive);
    if (archive->role == SDB_ARCHIVE_WRITER) ASIDE(sdb__archive_tell_standbys(archive));
    while (archive->role == SDB_ARCHIVE_WRITER) {
        const uint64_t shipped_lsn = archive->shipper.needed_lsn;
        const bool is_urgent = (is_busy && pack_ahead(archive, &bucket, begun_ns)) ||
                               sdb__archive_pause(archive, &archive->ship_thread, begun_ns,
                                                  archive_round_ms(archive), failures);
        sdb_status status;

        if (archive->ship_thread.is_stopping || archive->role != SDB_ARCHIVE_WRITER) break;
        begun_ns = sdb__clock_now_ns();
        if (is_urgent) due_ns = begun_ns;
        status = sdb__archive_keep_file(archive);
        if (status == SDB_OK && begun_ns < due_ns)
            status = sdb__archive_check_fence(archive, &bucket);
        else if (status == SDB_OK && (status = ship_backlog(archive, &bucket)) == SDB_OK)
            due_ns = begun_ns + interval_ns;
        is_busy = status == SDB_OK && archive->shipper.needed_lsn - shipped_lsn > BLOCK_BYTES;
        if (status == SDB_CANCELLED && !archive->writer.is_sealed) continue;
        failures = status == SDB_OK ? 0 : failures + 1;
        if (archive->role == SDB_ARCHIVE_WRITER) sdb__archive_report(archive, WORK_LOG, status);
        sdb__archive_report(archive, WORK_STANDBYS, sdb__archive_tell_standbys(archive));
    }
    return NULL;
}
