/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_erase.c: zeroes the parts of the log's segments that recovery does not need.
 *
 * A reader starts at a given LSN and never looks at earlier records, so zeros there need no place
 * in the format. Each segment is opened anew, because a sync may close the log's own descriptor.
 */
#include "wal/wal_erase.h"

#include <assert.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "wal/wal_internal.h"

enum { ERASE_BYTES = 256 * 1024 }; /* in one write */

/* A failed sync may have dropped records that other threads wrote, so it ends the log. */
static sdb_status sync_erased(struct wal *wal, struct io_queue *queue, struct io_file *file)
{
    if (sdb__io_sync(queue, file) == SDB_OK) return SDB_OK;
    pthread_mutex_lock(&wal->mutex);
    sdb__wal_group_die_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    return SDB_IO;
}

/* Zeroes the LSNs [from, to), as far as they lie in the segment. */
static sdb_status erase_range(struct wal *wal, const struct wal_segment *segment, uint64_t from,
                              uint64_t to)
{
    struct io_queue *queue = NULL;
    struct io_file *file;
    char path[WAL_PATH_MAX];
    sdb_status status;
    uint8_t *zeros;

    if (from < segment->first_lsn) from = segment->first_lsn;
    if (to > wal_segment_end(segment)) to = wal_segment_end(segment);
    if (from >= to) return SDB_OK;
    TRY(sdb__wal_segment_path(wal->folder, segment->number, path));
    TRY(sdb__io_open(wal->io, path, IO_OPEN_WRITE, &file));
    zeros = sdb__mem_zalloc(wal->allocator, 1, to - from < ERASE_BYTES ? to - from : ERASE_BYTES);
    status = zeros ? sdb__io_queue_new(wal->io, 1, &queue) : SDB_NOMEM;
    for (; status == SDB_OK && from < to; from += ERASE_BYTES)
        status = sdb__io_write(queue, file, zeros,
                               to - from < ERASE_BYTES ? (size_t)(to - from) : ERASE_BYTES,
                               WAL_SEGMENT_HEADER + (from - segment->first_lsn));
    if (status == SDB_OK) status = sync_erased(wal, queue, file);
    sdb__io_queue_free(queue);
    sdb__mem_free(wal->allocator, zeros);
    sdb__io_close(file);
    return status;
}

/* The list grows meanwhile, but loses no segment, since only this thread trims it. */
static struct wal_segment *segment_after(struct wal *wal, const struct wal_segment *segment)
{
    struct wal_segment *next;

    pthread_mutex_lock(&wal->mutex);
    next = segment ? segment->next : wal->head;
    pthread_mutex_unlock(&wal->mutex);
    return next;
}

static sdb_status remove_spares_locked(struct wal *wal)
{
    for (unsigned i = 0; i < WAL_SPARES; i++) {
        char path[WAL_PATH_MAX];

        if (!wal->spares[i]) continue;
        TRY(sdb__wal_segment_path(wal->folder, wal->spares[i]->number, path));
        TRY(sdb__io_remove(wal->io, path));
        sdb__wal_segment_free(wal, wal->spares[i]);
        wal->spares[i] = NULL;
    }
    return SDB_OK;
}

sdb_status sdb__wal_stop_reuse(struct wal *wal)
{
    sdb_status status;
    uint64_t position;

    pthread_mutex_lock(&wal->mutex);
    while (wal->making) pthread_cond_wait(&wal->changed, &wal->mutex); /* it may have a spare */
    wal->avoids_reuse = true;
    position = wal->position;
    status = sdb__wal_group_alive_locked(wal);
    if (status == SDB_OK) status = remove_spares_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    TRY(status);
    for (struct wal_segment *s = segment_after(wal, NULL); s; s = segment_after(wal, s)) {
        if (s->has_stale_tail) TRY(erase_range(wal, s, position, UINT64_MAX));
        s->has_stale_tail = false;
    }
    return SDB_OK;
}

void sdb__wal_resume_reuse(struct wal *wal)
{
    pthread_mutex_lock(&wal->mutex);
    wal->avoids_reuse = false;
    pthread_mutex_unlock(&wal->mutex);
}

sdb_status sdb__wal_erase_before(struct wal *wal, uint64_t lsn)
{
    sdb_status status;
    bool has_lost_segments;

    assert(!wal->archive);
    pthread_mutex_lock(&wal->mutex);
    status = sdb__wal_group_alive_locked(wal);
    assert(lsn <= wal->durable);
    if (lsn > wal->erased_lsn) wal->erased_lsn = lsn; /* first, for streams that fall behind */
    has_lost_segments = wal->head->first_lsn > wal->zeroed_lsn && wal->head->number > 1;
    pthread_mutex_unlock(&wal->mutex);
    TRY(status);
    assert(!wal->trimmed);
    for (struct wal_segment *s = segment_after(wal, NULL); s; s = segment_after(wal, s))
        TRY(erase_range(wal, s, wal->zeroed_lsn, lsn));
    if (has_lost_segments) TRY(sdb__io_folder_sync(wal->io, wal->folder));
    if (lsn > wal->zeroed_lsn) wal->zeroed_lsn = lsn;
    return SDB_OK;
}
