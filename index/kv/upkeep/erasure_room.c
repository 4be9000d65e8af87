/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_room.c: keeps an erasure from writing more than the disk can take.
 *
 * The steps of a purge are commits. If no checkpoint could store their pages, the log could never
 * be removed, and the close would fail. So each step must fit before it commits.
 *
 * A purge that stops halfway keeps its output beside its input, which fills the disk for nothing.
 * So one that no user needs begins only with room for a copy of its whole keyspace.
 *
 * A purge counts only on the disk's free space, for its pages and its log. The log cannot use the
 * gaps in the file, and a gap may be a hole of which this handle does not know. An archive is
 * assumed to be on the same disk, where it keeps all of the log.
 */
#include <sys/resource.h>

#include "engine/base/status.h"
#include "index/kv/core/disk_room.h"
#include "wal/wal.h"

enum {
    PAGE_BYTES_PER_BYTE = 2, /* new pages may be half empty */
    SPARE_PAGES = 16,        /* for inner pages, the catalog and the page map */
    SPARE_SHARE = 8,         /* of the room, for the same and for prepared log segments */
    SPARE_LOG_BYTES = 2 * WAL_SEGMENT_LEAST /* the log grows by whole segments */
};

struct room {
    uint64_t free_bytes; /* on the disk */
    uint64_t gap_bytes;  /* unused in the file, and not known to be holes */
    uint64_t used_bytes, dirty_bytes, page_size;
    uint64_t limit_bytes; /* that the file may use beyond used_bytes (RLIMIT_FSIZE) */
};

/* An engine may hold locks here, so it asks only its pager. */
static sdb_status read_sizes(sdb_db *db, sdb_stats *out_stats)
{
    struct pager_stats own;

    *out_stats = (sdb_stats){.size = sizeof *out_stats};
    if (db->guest) return sdb_stat(db, out_stats);
    sdb__pager_stats(db->pager, &own);
    out_stats->page_size = sdb__pager_page_size(db->pager);
    out_stats->file_bytes = own.file_bytes;
    out_stats->used_bytes = own.used_bytes;
    out_stats->hole_bytes = own.hole_bytes;
    out_stats->dirty_pages = own.dirty_pages;
    return SDB_OK;
}

static sdb_status measure_room(sdb_db *db, struct room *out_room)
{
    struct rlimit limit;
    sdb_stats stats;

    TRY(read_sizes(db, &stats));
    const bool has_limit = getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;

    *out_room = (struct room){
        .free_bytes = sdb__io_free_space(db->file),
        .gap_bytes = excess(stats.file_bytes, stats.used_bytes + stats.hole_bytes),
        .used_bytes = stats.used_bytes,
        .dirty_bytes = stats.dirty_pages * stats.page_size,
        .page_size = stats.page_size,
        .limit_bytes = has_limit ? excess(limit.rlim_cur, stats.used_bytes) : UINT64_MAX};
    return SDB_OK;
}

/* The bytes that checkpoints can store beyond the dirty pages, in `disk_bytes` of the disk. */
static uint64_t page_room(const struct room *room, uint64_t disk_bytes)
{
    return excess(disk_bytes < room->limit_bytes ? disk_bytes : room->limit_bytes,
                  room->dirty_bytes);
}

/* The same after commits of `bytes` have been logged and archived. */
static uint64_t page_room_beside_log(const sdb_db *db, const struct room *room, uint64_t bytes)
{
    const uint64_t limit = db->options.log_limit_bytes;
    const uint64_t archived = db->archive || db->owner_archives ? bytes : 0;
    const uint64_t log = (bytes < limit ? bytes : limit) + archived;
    const uint64_t reserve = sdb__disk_room_reserve(room->page_size, room->used_bytes, ROOM_ADD);

    return page_room(room,
                     excess(room->free_bytes, log + log / SPARE_SHARE + SPARE_LOG_BYTES + reserve));
}

sdb_status sdb__erasure_room(sdb_db *db, uint64_t *out_bytes)
{
    struct room room;

    TRY(measure_room(db, &room));
    const bool has_bound = room.free_bytes <= UINT64_MAX - room.gap_bytes;

    *out_bytes = page_room(&room, has_bound ? room.free_bytes + room.gap_bytes : UINT64_MAX);
    return SDB_OK;
}

static bool fits_rewrite(const sdb_db *db, const struct room *room, uint64_t bytes)
{
    const uint64_t pages = page_room_beside_log(db, room, bytes);

    return pages - pages / SPARE_SHARE >= bytes;
}

/* Measuring a keyspace reads its inner pages, which is needless if the whole database would fit. */
static sdb_status can_rewrite(sdb_keyspace *keyspace, bool *out_fits)
{
    sdb_keyspace_stats own = {.size = sizeof own};
    sdb_db *db = keyspace->db;
    struct room room;

    TRY(measure_room(db, &room));
    *out_fits = fits_rewrite(db, &room, room.used_bytes + room.dirty_bytes);
    if (*out_fits) return SDB_OK;
    TRY(sdb_keyspace_stat(keyspace, &own));
    *out_fits = fits_rewrite(db, &room, own.page_bytes) ||
                fits_rewrite(db, &room, own.stored_bytes + room.dirty_bytes);
    return SDB_OK;
}

sdb_status sdb__erasure_purge_within_room(struct attachment *attachment, bool is_thorough)
{
    sdb_keyspace *keyspace = attachment->keyspace;
    const struct erasure *e = &keyspace->db->erasure;
    sdb_status status = SDB_OK;
    bool fits = true;

    if (!e->users && !e->has_guest_users) status = can_rewrite(keyspace, &fits);
    if (status != SDB_OK) return atomic_load(&keyspace->dropped) ? SDB_OK : status;
    attachment->lacks_room_to_rewrite = !fits;
    attachment->bounded_purges++;
    status = (is_thorough ? sdb__erasure_purge_thoroughly : attachment->purge)(attachment);
    attachment->bounded_purges--;
    return status;
}

sdb_status sdb__erasure_admit_step(struct attachment *attachment, uint64_t bytes)
{
    sdb_db *db = attachment->keyspace->db;
    struct room room;

    if (!attachment->bounded_purges) return SDB_OK;
    TRY(measure_room(db, &room));
    if (!attachment->lacks_room_to_rewrite &&
        page_room_beside_log(db, &room, bytes) >=
            bytes * PAGE_BYTES_PER_BYTE + SPARE_PAGES * room.page_size)
        return SDB_OK;
    return FAIL(SDB_FULL, "%s: no room to rewrite keyspace \"%s\" without its deleted data",
                db->path, attachment->keyspace->name);
}
