/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shared_log.c: see shared_log.h.
 *
 * A retained segment is named after the LSN at which its valid records end, in place of its number.
 * Retained segments are never needed for recovery, so nothing here is synced.
 */
#include "index/kv/recovery/shared_log.h"

#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/sharing.h"
#include "wal/wal_internal.h"

/* A visit to each segment of one log, or to each retained one. */
struct segment_visit {
    sdb_db *db;
    const char *folder; /* NULL: the retained ones */
    uint64_t log_id, lsn;
    /* SDB_END stops the visits, and leaves segment.file open. */
    sdb_status (*visit)(struct segment_visit *v);
    struct wal_located segment;
    uint64_t number, skipped; /* from the segment's header */
    struct io_queue *queue;
    char path[WAL_PATH_MAX], retained[WAL_PATH_MAX];
};

/* Returns where a stream of a kind starts that has locked some LSN of a range, or else `end`. */
static uint64_t find_lock(sdb_db *db, enum stream_kind kind, uint64_t first, uint64_t end)
{
    const int64_t base = stream_lock_base(kind);
    struct flock lock;

    if (first >= end || MUTANT(streams_of_others_ignored) ||
        sdb__range_lock_find(db, base + (int64_t)first, (int64_t)(end - first), &lock) ||
        lock.l_type == F_UNLCK || lock.l_start < base)
        return end;
    return (uint64_t)(lock.l_start - base);
}

/* Returns where a stream starts that keeps some LSN of a range, or else `end`. */
static uint64_t find_stream(sdb_db *db, uint64_t first, uint64_t end)
{
    const uint64_t start = find_lock(db, STREAM_FIRM, first, end);

    if (start < end || !stream_keeps_log(db, STREAM_YIELDING)) return start;
    return find_lock(db, STREAM_YIELDING, first, end);
}

bool sdb__streams_exist(sdb_db *db)
{
    return db->inode && (find_lock(db, STREAM_FIRM, 0, STREAM_LSN_MAX) < STREAM_LSN_MAX ||
                         find_lock(db, STREAM_YIELDING, 0, STREAM_LSN_MAX) < STREAM_LSN_MAX);
}

uint64_t sdb__streams_oldest(sdb_db *db, uint64_t lsn)
{
    for (uint64_t start; db->inode && (start = find_stream(db, lsn - 1, lsn)) < lsn;) lsn = start;
    return lsn;
}

static sdb_status visit_segment(void *context, const char *name)
{
    struct segment_visit *v = context;
    struct wal_located *segment = &v->segment;
    uint8_t bytes[WAL_SEGMENT_HEADER];
    struct io_op op = {.kind = IO_READ, .memory = bytes, .size = sizeof bytes};
    struct wal_header header;
    uint64_t number;
    sdb_status status;

    if (!sdb__wal_format_number(name, &number)) return SDB_OK;
    if (!v->queue) TRY(sdb__io_queue_new(v->db->io, 1, &v->queue));
    TRY(sdb__wal_segment_path(v->folder ? v->folder : v->retained, number, v->path));
    status = sdb__io_open(v->db->io, v->path, 0, &op.file);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    status = sdb__io_run(v->queue, &op, 1);
    if (status == SDB_OK && op.done == op.size &&
        sdb__wal_format_get_header(bytes, &header) == SDB_OK &&
        (!v->folder || header.identity.log_id == v->log_id)) {
        *segment = (struct wal_located){op.file, header.first_lsn,
                                        v->folder ? wal_header_end(&header) : number,
                                        header.identity.log_id};
        v->number = header.number;
        v->skipped = header.skipped;
        status = v->visit(v);
    }
    if (status != SDB_END) sdb__io_close(op.file);
    return status;
}

static sdb_status visit_segments(struct segment_visit *v)
{
    sdb_status status;

    if (snprintf(v->retained, sizeof v->retained, "%s-changes", v->db->real_path) > WAL_FOLDER_MAX)
        return SDB_NOTFOUND;
    v->queue = NULL;
    status = sdb__io_folder_list(v->db->io, v->folder ? v->folder : v->retained, visit_segment, v);
    sdb__io_queue_free(v->queue);
    return status;
}

static sdb_status visit_log_folder(void *context, const char *folder)
{
    struct segment_visit *v = context;
    sdb_status status;

    v->folder = folder;
    status = visit_segments(v);
    v->folder = NULL;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static bool is_kept_by_stream(const struct segment_visit *v)
{
    const uint64_t first = v->segment.first_lsn, end = v->segment.end_lsn;

    if (find_stream(v->db, first, end) < end) return true;
    return v->skipped && first < end &&
           find_stream(v->db, first - v->skipped, end - v->skipped) < end - v->skipped;
}

static sdb_status remove_unless_kept(struct segment_visit *v)
{
    return is_kept_by_stream(v) ? SDB_OK : sdb__io_remove(v->db->io, v->path);
}

void sdb__streams_tidy(sdb_db *db)
{
    struct segment_visit v = {.db = db, .visit = remove_unless_kept};

    if (!db->inode) return;
    /* While there is a stream, an owner may be about to use the folder. */
    ASIDE(visit_segments(&v) == SDB_OK && !sdb__streams_exist(db)
              ? sdb__io_folder_remove(db->io, v.retained) : SDB_OK);
}

static sdb_status retain_if_kept(struct segment_visit *v)
{
    char target[WAL_PATH_MAX];
    sdb_status status;

    if (v->segment.end_lsn > v->db->lsn) v->segment.end_lsn = v->db->lsn;
    if (!is_kept_by_stream(v)) return SDB_OK;
    status = sdb__io_folder_make(v->db->io, v->retained);
    if (status != SDB_EXISTS) TRY(status);
    TRY(sdb__wal_segment_path(v->retained, v->segment.end_lsn, target));
    return sdb__io_rename(v->db->io, v->path, target);
}

void sdb__streams_retain(sdb_db *db, const char *folder, uint64_t log_id)
{
    struct segment_visit v = {.db = db, .folder = folder, .log_id = log_id,
                              .visit = retain_if_kept};

    if (!db->inode || db->recovers_in_memory) return;
    if (find_stream(db, 0, db->lsn) < db->lsn)
        ASIDE(folder ? visit_segments(&v)
                     : sdb__log_folders_each(db->io, db->real_path, visit_log_folder, &v));
    sdb__streams_tidy(db);
}

static sdb_status stop_at_lsn(struct segment_visit *v)
{
    return v->segment.first_lsn <= v->lsn && v->lsn < v->segment.end_lsn ? SDB_END : SDB_OK;
}

/* Segments only move from the log to the retained ones, so this order misses none. */
static sdb_status visit_all_segments(struct segment_visit *v)
{
    const sdb_status status = sdb__log_folders_each(v->db->io, v->db->real_path, visit_log_folder,
                                                    v);

    return status == SDB_OK || status == SDB_NOTFOUND ? visit_segments(v) : status;
}

sdb_status sdb__streams_locate(sdb_db *db, uint64_t log_id, uint64_t lsn, struct wal_located *out)
{
    struct segment_visit v = {.db = db, .log_id = log_id, .lsn = lsn, .visit = stop_at_lsn};
    const sdb_status status = visit_all_segments(&v);

    if (status != SDB_END) return status == SDB_OK ? SDB_NOTFOUND : status;
    *out = v.segment;
    return SDB_OK;
}

static sdb_status stop_after_skip(struct segment_visit *v)
{
    return v->number == 1 && v->segment.first_lsn - v->skipped == v->lsn ? SDB_END : SDB_OK;
}

sdb_status sdb__streams_skip(sdb_db *db, uint64_t log_id, uint64_t *lsn)
{
    struct segment_visit v = {.db = db, .log_id = log_id, .lsn = *lsn, .visit = stop_after_skip};
    const sdb_status status = visit_all_segments(&v);

    if (status != SDB_END) return status == SDB_NOTFOUND ? SDB_OK : status;
    sdb__io_close(v.segment.file);
    *lsn = v.segment.first_lsn;
    return SDB_OK;
}

static sdb_status stop_at_any(struct segment_visit *v)
{
    sdb__io_close(v->segment.file);
    return SDB_END;
}

bool sdb__streams_keep_old_logs(sdb_db *db)
{
    struct segment_visit v = {.db = db, .visit = stop_at_any};

    if (!db->inode) return false;
    sdb__streams_tidy(db);
    const sdb_status status = visit_segments(&v);

    return status != SDB_OK && status != SDB_NOTFOUND;
}
