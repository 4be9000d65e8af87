/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_room.c: keeps an erasure from writing more than the disk can take.
 *
 * The steps of a purge are commits. If no checkpoint could store their pages, the log could never
 * be removed, and the close would fail. So each step must fit before it commits.
 *
 * A purge that stops halfway keeps its output beside its input, which fills the disk for nothing.
 * So one that no user needs begins only with room for a copy of its whole keyspace.
 */
#include <sys/resource.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"

enum {
    PAGE_BYTES_PER_BYTE = 2, /* new pages may be half empty */
    SPARE_PAGES = 16,        /* for inner pages, the catalog and the page map */
    SPARE_SHARE = 8          /* of a keyspace, for the same and for the log */
};

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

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

static sdb_status measure_room(sdb_db *db, sdb_stats *stats, uint64_t *out_bytes)
{
    uint64_t room = sdb__io_free_space(db->file);
    struct rlimit limit;

    TRY(read_sizes(db, stats));
    const uint64_t gaps = minus(stats->file_bytes, stats->used_bytes + stats->hole_bytes);

    if (room <= UINT64_MAX - gaps) room += gaps;
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
        minus(limit.rlim_cur, stats->used_bytes) < room)
        room = minus(limit.rlim_cur, stats->used_bytes);
    *out_bytes = minus(room, stats->dirty_pages * stats->page_size);
    return SDB_OK;
}

sdb_status sdb__erasure_room(sdb_db *db, uint64_t *out_bytes)
{
    sdb_stats unused;

    return measure_room(db, &unused, out_bytes);
}

/* Measuring a keyspace reads its inner pages, which is needless if the whole database would fit. */
static sdb_status can_rewrite(sdb_keyspace *keyspace, bool *out_fits)
{
    sdb_keyspace_stats own = {.size = sizeof own};
    sdb_stats stats;
    uint64_t room;

    TRY(measure_room(keyspace->db, &stats, &room));
    const uint64_t dirty = stats.dirty_pages * stats.page_size;
    const uint64_t usable = room - room / SPARE_SHARE;

    *out_fits = usable >= stats.used_bytes + dirty;
    if (*out_fits) return SDB_OK;
    TRY(sdb_keyspace_stat(keyspace, &own));
    *out_fits = usable >= own.page_bytes || usable >= own.stored_bytes + dirty;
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
    sdb_stats stats;
    uint64_t room;

    if (!attachment->bounded_purges) return SDB_OK;
    TRY(measure_room(db, &stats, &room));
    if (!attachment->lacks_room_to_rewrite &&
        room >= bytes * PAGE_BYTES_PER_BYTE + (uint64_t)SPARE_PAGES * stats.page_size)
        return SDB_OK;
    return FAIL(SDB_FULL, "%s: no room to rewrite keyspace \"%s\" without its deleted data",
                db->path, attachment->keyspace->name);
}
