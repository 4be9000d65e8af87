/* SPDX-License-Identifier: Apache-2.0 */
/* archive_reader.c: turns log objects into a gapless sequence of commits. */
#include "services/replication/archive/store/archive_reader.h"

#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/unlock.h"
#include "services/replication/archive/store/archive_cipher.h"

void sdb__log_reader_seek(struct log_reader *reader, uint64_t archive_id,
                          struct archive_cursor cursor, uint64_t commit)
{
    reader->archive_id = archive_id;
    reader->next = reader->resume = cursor;
    reader->commit = commit;
    reader->history = 0;
    reader->state = READER_JOINING;
}

void sdb__log_reader_done(struct log_reader *reader, const sdb_allocator *allocator)
{
    sdb__buffer_done(allocator, &reader->object);
    sdb__mem_free(allocator, reader->scratch);
    reader->scratch = NULL;
}

static sdb_status begin_commit(struct log_reader *reader, const struct archive_frame *frame)
{
    const uint64_t commit = get_u64(frame->bytes);

    if (reader->state == READER_SKIPPING || reader->state == READER_DELIVERING)
        return FAIL(SDB_CORRUPT, "a commit begins inside another");
    if (commit > reader->commit + 1)
        return FAIL(SDB_CORRUPT, "it has commit %" PRIu64 " where %" PRIu64 " was expected", commit,
                    reader->commit + 1);
    reader->state = commit <= reader->commit ? READER_SKIPPING : READER_DELIVERING;
    reader->open_commit_ms = get_u64(frame->bytes + 8);
    reader->resume = reader->next;
    return SDB_OK;
}

static sdb_status take_frame(void *context, const struct archive_frame *frame)
{
    struct log_reader *reader = context;

    if (frame->first)
        TRY(begin_commit(reader, frame));
    else if (reader->state == READER_BETWEEN)
        return FAIL(SDB_CORRUPT, "it continues a commit that has not begun");
    if (reader->state == READER_DELIVERING) {
        const sdb_status status = reader->deliver(reader->context, frame);

        reader->was_refused = status != SDB_OK;
        TRY(status);
        if (frame->last) {
            reader->commit++;
            reader->commit_ms = reader->open_commit_ms;
        }
    }
    if (frame->last) reader->state = READER_BETWEEN;
    return SDB_OK;
}

static sdb_status take_features(struct log_reader *reader, uint32_t features)
{
    const uint32_t needed = features & ~reader->features & ~(uint32_t)FILE_LOCAL_FEATURES;

    if (features & ~(uint32_t)(SUPERBLOCK_FEATURES | FEATURE_ENCRYPTED))
        return FAIL(SDB_INVALID, "its database has features %#" PRIx32 ": use a newer sdb",
                    features);
    if (needed) TRY(sdb__db_mark_feature(reader->db, needed));
    reader->features |= needed;
    return SDB_OK;
}

/* Decrypts the blocks in place, and takes their seal off *header. */
static sdb_status decrypt_object(struct log_reader *reader, struct archive_header *header)
{
    struct cipher *cipher = sdb__db_cipher(reader->db);
    struct cipher_label label;
    sdb_status status = SDB_CORRUPT;

    if (!cipher)
        return header->features & FEATURE_ENCRYPTED ? FAIL(SDB_WRONG_KEY, "it is encrypted")
                                                    : SDB_OK;
    label = archive_label(cipher, reader->object.data);
    if (header->size >= SEAL_BYTES && header->size == reader->object.size - ARCHIVE_HEADER_BYTES) {
        header->size -= SEAL_BYTES;
        status = cipher_unseal(cipher, &label, reader->object.data + ARCHIVE_HEADER_BYTES,
                               (size_t)header->size);
    }
    if (status != SDB_CORRUPT) return status;
    return FAIL(status, "it failed authentication: it is damaged, or has another data key");
}

static sdb_status take_object(struct log_reader *reader, const struct archive_header *header)
{
    struct archive_header plain = *header;

    if (header->archive_id != reader->archive_id)
        return FAIL(SDB_CONFLICT, "it belongs to the archive of another database");
    if (header->at.previous != reader->next.previous)
        return FAIL(SDB_CONFLICT, "it does not continue the object before it");
    if (header->kind != ARCHIVE_COMMITS) {
        /* The new writer sends an unfinished commit again from its start, or not at all. */
        reader->state = READER_BETWEEN;
        if (header->kind == ARCHIVE_HISTORY) reader->history = header->at.sequence;
        return SDB_OK;
    }
    if (reader->history)
        return FAIL(SDB_NOTFOUND, "it belongs to a history whose first checkpoint is missing");
    TRY(decrypt_object(reader, &plain));
    TRY(take_features(reader, header->features));
    TRY(sdb__archive_frames_walk(&plain, reader->object.data,
                                 reader->object.size - (size_t)(header->size - plain.size),
                                 reader->scratch, take_frame, reader));
    if (reader->commit < header->end.commit)
        return FAIL(SDB_CORRUPT, "it ends before commit %" PRIu64, header->end.commit);
    return SDB_OK;
}

sdb_status sdb__log_reader_step(struct log_reader *reader, struct bucket *bucket)
{
    struct object_read read = {.size = ARCHIVE_LOG_MAX + 1, .buffer = &reader->object};
    struct archive_header header;
    char key[ARCHIVE_KEY_BYTES];
    sdb_status status;

    if (!reader->scratch)
        reader->scratch = sdb__mem_alloc(bucket->store->allocator, ARCHIVE_BLOCK_MAX);
    if (!reader->scratch) return SDB_NOMEM;
    sdb__archive_log_key(reader->next.sequence, key);
    status = bucket->store->ops->get(bucket->store, key, &read, &bucket->cancel);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    TRY(sdb__bucket_decode_log(bucket, reader->next.sequence, reader->object.data,
                               reader->object.size, &header));
    reader->was_refused = false;
    status = take_object(reader, &header);
    if (status != SDB_OK) {
        sdb__log_reader_seek(reader, reader->archive_id, reader->resume, reader->commit);
        if (reader->was_refused && status != SDB_CORRUPT) return status;
        return sdb__bucket_blame(bucket, key, status);
    }
    reader->last = header;
    reader->next = archive_cursor_after(&header);
    if (reader->state != READER_DELIVERING && !reader->history) reader->resume = reader->next;
    return SDB_OK;
}
