/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_stage.c: writes a very large body into segments of its own, before it has its turn.
 *
 * A record's checksum depends on its LSN, and the LSNs after the last prepared segment are known in
 * advance. The *staged* segments start there, under names that no reader looks at. In its turn the
 * body gets its first record, the prepared segments are closed, and the staged ones are renamed:
 *
 *     ... commits  FIRST CLOSE | CLOSE | MIDDLE MIDDLE ... | MIDDLE ... LAST
 *                  current       tail    staged              staged
 *
 * Invariants: I1 the first record is durable before a staged segment has its name, so no crash
 *   leaves fragments without their beginning. I2 names become durable in order.
 * Costs: the rest of the prepared segments stays unused. The turn takes one sync, and one for each
 *   staged segment's name. If others fill the prepared segments meanwhile, the work was in vain.
 *   An encrypted log stages nothing: its records are encrypted as they are appended.
 */
#include "wal/wal_stage.h"

#include <assert.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "wal/wal_internal.h"
#include "wal/wal_reserve.h"

enum {
    STAGE_HEADROOM = 4 << 20, /* for the commits of others */
    STAGE_SYNC_BYTES = 2 << 20,
    STAGE_MIN_SEGMENTS = 8,
    STAGE_BYTES_PER_NAME = 1 << 20 /* appending so much takes about as long as syncing a name */
};

struct wal_stage {
    struct wal *wal;
    struct io_queue *queue;
    struct wal_segment *first, *last; /* NULL once they belong to the log */
    uint64_t number, first_lsn;       /* of the next segment */
    uint64_t left, end;               /* bytes of the body to come; the LSN after those written */
    wal_give_fn give;
    void *context;
    uint8_t record[WAL_RECORD_HEADER + WAL_RECORD_MAX];
};

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status create_staged_segment(struct wal_stage *stage)
{
    const struct wal *wal = stage->wal;
    const uint64_t needed = stage->left + stage->left / WAL_RECORD_MAX * WAL_RECORD_HEADER;
    const uint64_t bytes = (needed / WAL_SEGMENT_LEAST + 2) * WAL_SEGMENT_LEAST;
    const struct wal_header header = {wal->identity, stage->number, stage->first_lsn,
                                      bytes < wal->segment_bytes ? bytes : wal->segment_bytes,
                                      wal->previous, false, wal->skipped};
    struct wal_segment *segment = sdb__mem_zalloc(wal->allocator, 1, sizeof *segment);
    struct io_op allocation = {.kind = IO_ALLOCATE, .size = (size_t)header.file_bytes};
    char path[WAL_PATH_MAX];
    int64_t holder;

    if (!segment) return SDB_NOMEM;
    *(stage->first ? &stage->last->next : &stage->first) = segment;
    stage->last = segment;
    segment->number = stage->number++;
    segment->first_lsn = stage->end = stage->first_lsn;
    segment->file_bytes = header.file_bytes;
    stage->first_lsn = wal_segment_end(segment);
    TRY(sdb__wal_staged_path(wal->folder, segment->number, path));
    TRY(sdb__io_open(wal->io, path, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW, &segment->file));
    TRY(sdb__io_lock(segment->file, IO_LOCK_EXCLUSIVE, &holder));
    allocation.file = segment->file;
    TRY(sdb__io_run(stage->queue, &allocation, 1));
    sdb__wal_format_put_header(stage->record, &header);
    return sdb__io_write(stage->queue, segment->file, stage->record, WAL_SEGMENT_HEADER, 0);
}

/* The disk gets the records in small pieces, so that the syncs of others wait for little. */
static sdb_status write_staged_record(struct wal_stage *stage, size_t payload, enum wal_kind kind)
{
    struct io_file *file = stage->last->file;
    const uint64_t offset = WAL_SEGMENT_HEADER + (stage->end - stage->last->first_lsn);
    const size_t bytes = sdb__wal_format_seal(stage->record, payload, 0, kind, WAL_DURABLE_UNKNOWN,
                                              stage->wal->identity.log_id, stage->end);
    const uint64_t after = offset + bytes;

    assert(after <= stage->last->file_bytes);
    stage->end += bytes;
    TRY(sdb__io_write(stage->queue, file, stage->record, bytes, offset));
    if (after / STAGE_SYNC_BYTES == offset / STAGE_SYNC_BYTES) return SDB_OK;
    return sdb__io_sync(stage->queue, file);
}

static sdb_status fill_staged_segment(struct wal_stage *stage)
{
    size_t payload;

    TRY(create_staged_segment(stage));
    while (stage->left &&
           (payload = wal_cut(stage->wal, stage->first_lsn - stage->end, stage->left)) != 0) {
        TRY(stage->give(stage->context, stage->record + WAL_RECORD_HEADER, payload));
        stage->left -= payload;
        TRY(write_staged_record(stage, payload, stage->left ? WAL_KIND_MIDDLE : WAL_KIND_LAST));
    }
    if (stage->left && stage->first_lsn - stage->end >= WAL_RECORD_HEADER)
        TRY(write_staged_record(stage, 0, WAL_KIND_CLOSE));
    return sdb__io_sync(stage->queue, stage->last->file);
}

/* Returns false if another body is being staged. */
static bool claim_stage(struct wal_stage *stage)
{
    struct wal *wal = stage->wal;
    bool is_free;

    pthread_mutex_lock(&wal->mutex);
    while (wal->making) pthread_cond_wait(&wal->changed, &wal->mutex);
    is_free = !wal->is_staging;
    wal->is_staging = true;
    stage->number = wal->tail->number + 1;
    stage->first_lsn = wal_segment_end(wal->tail);
    pthread_mutex_unlock(&wal->mutex);
    return is_free;
}

struct wal_stage *sdb__wal_stage(struct wal *wal, uint64_t size, wal_give_fn give, void *context)
{
    const uint64_t segments = size / wal->segment_bytes;
    struct wal_stage *stage;
    sdb_status status;

    if (wal->writes_through || wal->packing || wal->identity.cipher || !segments ||
        segments > STAGE_MIN_SEGMENTS + wal->segment_bytes / STAGE_BYTES_PER_NAME ||
        sdb__wal_reserve(wal, wal->segment_bytes < STAGE_HEADROOM ? wal->segment_bytes
                                                                  : STAGE_HEADROOM) != SDB_OK)
        return NULL;
    stage = sdb__mem_zalloc(wal->allocator, 1, sizeof *stage);
    if (!stage) return NULL;
    stage->wal = wal;
    stage->left = size;
    stage->give = give;
    stage->context = context;
    if (!claim_stage(stage)) {
        sdb__mem_free(wal->allocator, stage);
        return NULL;
    }
    status = sdb__io_queue_new(wal->io, 1, &stage->queue);
    while (status == SDB_OK && stage->left) status = fill_staged_segment(stage);
    if (status == SDB_OK) return stage;
    sdb__wal_stage_free(stage);
    return NULL;
}

void sdb__wal_stage_free(struct wal_stage *stage)
{
    char path[WAL_PATH_MAX];
    struct wal *wal;

    if (!stage) return;
    wal = stage->wal;
    while (stage->first) {
        struct wal_segment *segment = stage->first;

        stage->first = segment->next;
        if (sdb__wal_staged_path(wal->folder, segment->number, path) == SDB_OK)
            ASIDE(sdb__io_remove(wal->io, path)); /* or else it goes with the log */
        sdb__wal_segment_free(wal, segment);
    }
    pthread_mutex_lock(&wal->mutex);
    wal->is_staging = false;
    pthread_mutex_unlock(&wal->mutex);
    sdb__io_queue_free(stage->queue);
    sdb__mem_free(wal->allocator, stage);
}

/* ---- appending ---------------------------------------------------------------------------- */

static sdb_status sync_first_record_locked(struct wal *wal)
{
    while (wal->leading || wal->syncing || wal->durable < wal->position) {
        TRY(sdb__wal_group_alive_locked(wal));
        if (wal->leading || wal->syncing) pthread_cond_wait(&wal->changed, &wal->mutex);
        else sdb__wal_group_lead_locked(wal, true);
    }
    return sdb__wal_group_alive_locked(wal);
}

static sdb_status name_staged_segments(const struct wal_stage *stage)
{
    const struct wal *wal = stage->wal;
    char from[WAL_PATH_MAX], to[WAL_PATH_MAX];

    for (const struct wal_segment *segment = stage->first; segment; segment = segment->next) {
        TRY(sdb__wal_staged_path(wal->folder, segment->number, from));
        TRY(sdb__wal_segment_path(wal->folder, segment->number, to));
        TRY(sdb__io_rename(wal->io, from, to));
        if (!MUTANT(staged_name_not_synced)) TRY(sdb__io_folder_sync(wal->io, wal->folder));
    }
    return SDB_OK;
}

/* Nothing was left to write or sync, so no leader has begun while the mutex was released. */
static void link_staged_segments_locked(struct wal_stage *stage)
{
    struct wal *wal = stage->wal;

    assert(!wal->leading && !wal->syncing && wal->position == stage->first->first_lsn);
    assert(wal->durable == wal->position); /* I1 */
    assert(stage->first->number == wal->tail->number + 1);
    wal->stats.segments += stage->last->number - wal->tail->number;
    wal->stats.written_bytes += stage->end - wal->position;
    wal->tail->next = stage->first;
    wal->current = wal->tail = stage->last;
    wal->position = wal->durable = stage->end;
    wal->written = wal->end = stage->end;
    wal->wants_segment = true;
    stage->first = stage->last = NULL;
}

sdb_status sdb__wal_stage_append(struct wal_stage *stage, struct wal_piece head, uint64_t *out_end)
{
    struct wal *wal = stage->wal;
    sdb_status status;

    assert(head.size && head.size <= WAL_STAGE_HEAD_MAX);
    pthread_mutex_lock(&wal->mutex);
    while (wal->making) pthread_cond_wait(&wal->changed, &wal->mutex);
    if (wal->tail->number + 1 != stage->first->number ||
        wal_segment_end(wal->tail) - wal->position < WAL_RECORD_MAX) {
        pthread_mutex_unlock(&wal->mutex);
        return SDB_END;
    }
    wal->making = true;
    status = sdb__wal_begin_staged_locked(wal, head);
    if (status == SDB_OK) status = sync_first_record_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    if (status == SDB_OK) status = name_staged_segments(stage);
    pthread_mutex_lock(&wal->mutex);
    if (status == SDB_OK) link_staged_segments_locked(stage);
    else sdb__wal_group_die_locked(wal);
    wal->making = false;
    pthread_cond_broadcast(&wal->changed);
    status = sdb__wal_group_alive_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    *out_end = stage->end;
    return status;
}
