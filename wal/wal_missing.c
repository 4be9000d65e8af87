/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_missing.c: notices that another program has deleted or moved the segments of an open log.
 *
 * Writes to an open segment still succeed then, but no recovery would find them.
 */
#include "engine/io/backend.h"
#include "engine/io/file_state.h"
#include "wal/wal_internal.h"

void sdb__wal_note_missing(struct wal *wal)
{
    /* The successor of a deposed owner clears the folder for a log of its own. */
    if (!lease_is_revoked(&wal->io->lease)) atomic_store(&wal->is_missing, true);
}

void sdb__wal_check_current(struct wal *wal)
{
    if (sdb__io_is_native(wal->io) && sdb__io_file_state(wal->current->file).is_deleted)
        sdb__wal_note_missing(wal);
}

static uint64_t find_segment_number(struct wal *wal, uint64_t lsn)
{
    (void)pthread_mutex_lock(&wal->mutex);
    const struct wal_segment *segment = wal->head;

    while (segment != wal->current && wal_segment_end(segment) <= lsn) segment = segment->next;
    const uint64_t number = segment->number;

    (void)pthread_mutex_unlock(&wal->mutex);
    return number;
}

void sdb__wal_check_start(struct wal *wal, uint64_t lsn)
{
    char path[WAL_PATH_MAX];

    if (!sdb__io_is_native(wal->io)) return;
    const uint64_t number = find_segment_number(wal, lsn);

    if (sdb__wal_segment_path(wal->folder, number, path) != SDB_OK ||
        !sdb__io_is_absent(wal->io, path))
        return;
    /* A trim takes a segment off the list before it removes or renames the file. */
    if (find_segment_number(wal, lsn) == number) sdb__wal_note_missing(wal);
}

bool sdb__wal_is_missing(const struct wal *wal)
{
    return wal && atomic_load(&wal->is_missing);
}
