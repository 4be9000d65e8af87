/* SPDX-License-Identifier: Apache-2.0 */
/* disk_room.c: see core/disk_room.h. */
#include "index/kv/core/disk_room.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/disk_use.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/prepared_room.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/small_disk.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/lsm/lsm_room.h"
#include "index/kv/upkeep/disk_reserve.h"
#include "index/kv/upkeep/log_budget.h"

enum {
    CHECKPOINT_PAGES = 4, /* beside the page map: the catalog, the table of named snapshots */
    DROP_PAGES = 64,
    DELETE_PAGES = 96,
    DELETE_SHARE = 32, /* of the content, in addition */
    DELETE_SHARE_BYTES_MAX = 256 << 20,
    SMALL_PAGES = 12, /* a small database needs no more than these and SMALL_SHARE for either */
    SMALL_SHARE = 8,
    UNIT_SHARE = 2 * DELETE_SHARE, /* of the file and the free space */
    UNIT_BYTES_MIN = 128 << 10,
    ATTEMPTS_MAX = 4 /* other threads may make pages dirty between them */
};

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t sdb__disk_room_reserve(uint64_t page, uint64_t content, enum room_level level)
{
    const uint64_t small =
        lesser(SMALL_PAGES * page + content / SMALL_SHARE, CHECKPOINT_PAGES * page + content);
    const uint64_t deletions =
        lesser(DELETE_PAGES * page + lesser(content / DELETE_SHARE, DELETE_SHARE_BYTES_MAX), small);
    uint64_t bytes = CHECKPOINT_PAGES * page;

    if (level > ROOM_DROP) bytes += lesser(DROP_PAGES * page, small);
    if (level > ROOM_DELETE) bytes += deletions;
    return level > ROOM_MIXED ? bytes + deletions / 2 : bytes;
}

uint64_t sdb__disk_room_limit_unit(sdb_db *db, uint64_t bytes)
{
    const uint64_t disk_free = db->is_memory ? UINT64_MAX : sdb__io_free_space(db->file);
    uint64_t file_bytes = 0;

    if (disk_free / UNIT_SHARE >= bytes) return bytes;
    ASIDE(sdb__io_size(db->file, &file_bytes)); /* without it, the unit is only smaller */
    const uint64_t share = (disk_free + file_bytes) / UNIT_SHARE;

    return lesser(bytes, share > UNIT_BYTES_MIN ? share : UNIT_BYTES_MIN);
}

static uint64_t reserve_bytes(sdb_db *db, const struct disk_use *use, uint64_t content,
                              enum room_level level)
{
    if (MUTANT(no_disk_reserve)) return 0;
    return use->map_bytes + sdb__disk_room_reserve(sdb__pager_page_size(db->pager), content, level);
}

/* A handle without a log leaves room for that of the next handle. */
static uint64_t log_growth(struct wal *wal, uint64_t bytes)
{
    return wal ? sdb__wal_growth_bytes(wal, bytes) : UINT64_C(2) * WAL_SEGMENT_LEAST;
}

/* For the next checkpoint, and for a new log. */
static uint64_t owed_without_claim(const struct disk_use *use)
{
    return use->unwritten_bytes + use->map_bytes + log_growth(NULL, 0);
}

uint64_t sdb__disk_room_spare(sdb_db *db)
{
    const struct disk_use use = sdb__pager_disk_use(db->pager);
    const uint64_t reserve = reserve_bytes(db, &use, sdb__pager_content_bytes(db->pager), ROOM_ADD);
    const uint64_t owed = owed_without_claim(&use);

    return excess(sdb__io_free_space(db->file),
                  owed + excess(reserve, db->room.reserve_file_bytes)) / 2;
}

static bool measure(sdb_db *db, struct room_claim *claim, struct promised_room promised)
{
    struct disk_room *room = &db->room;
    struct wal *wal = atomic_load(&db->wal);
    /* In this order, a page that is being written counts twice rather than not at all. */
    const struct disk_use use = sdb__pager_disk_use(db->pager);
    const uint64_t disk_free = sdb__io_free_space(db->file), held = room->reserve_file_bytes;

    ASSERT_HELD(&db->commit_lock);
    sdb__log_budget_set(db, wal, disk_free);
    if (disk_free == UINT64_MAX) { /* unknown, or without a limit */
        room->credit = room->is_exhausted ? 0 : UINT64_MAX;
        room->free_bytes = room->total_bytes = 0;
        room->is_short = false;
        return !room->is_exhausted || claim->level < ROOM_ADD;
    }
    const uint64_t content = sdb__pager_content_bytes(db->pager);
    const uint64_t log = log_growth(wal, claim->log_bytes + promised.log_bytes);
    const uint64_t compaction = sdb__lsm_room_to_compact(db);
    const uint64_t unwritten = MUTANT(dirty_pages_need_no_room) ? 0 : use.unwritten_bytes;
    const uint64_t pages = excess(claim->page_bytes, use.frees_replaced ? claim->spill_bytes : 0);
    const uint64_t owed = unwritten + use.map_bytes + pages + promised.page_bytes + log;
    const uint64_t whole = reserve_bytes(db, &use, content, ROOM_ADD);

    claim->free_bytes = disk_free + use.gap_bytes;
    room->free_bytes = excess(claim->free_bytes + held, unwritten) + 1;
    room->total_bytes = room->free_bytes + content;
    const uint64_t returned = use.frees_replaced ? lesser(claim->replaced_bytes, pages) : 0;
    const enum room_level lender = claim->level < ROOM_REWRITE ? claim->level : ROOM_REWRITE;
    const uint64_t during = owed + excess(reserve_bytes(db, &use, content, lender), held);
    const uint64_t after = owed - returned + (claim->level >= ROOM_DELETE ? compaction : 0) +
                           excess(reserve_bytes(db, &use, content, claim->level), held);

    assert(claim->replaced_bytes <= claim->page_bytes);
    claim->owed_bytes = owed;
    claim->needed_bytes = during > after ? during : after;
    claim->uses_reserve = owed + excess(whole, held) + compaction > claim->free_bytes;
    const uint64_t spare = excess(claim->free_bytes, owed + excess(2 * (whole + compaction), held));

    room->is_short = !spare;
    room->credit = room->is_exhausted ? 0 : lesser(spare, excess(disk_free, log)) / 2;
    if (room->is_exhausted && claim->level == ROOM_ADD) return false;
    if (log <= disk_free) return claim->needed_bytes <= claim->free_bytes;
    claim->free_bytes = disk_free; /* the gaps are of no use to the log */
    return false;
}

bool sdb__disk_room_measure(sdb_db *db, struct room_claim *claim)
{
    if (!db->prepared.is_active) return measure(db, claim, (struct promised_room){0});
    if (!claim->counts_promised && measure(db, claim, sdb__prepared_room_bound(db, claim)) &&
        !disk_is_short(db))
        return true;
    return measure(db, claim, sdb__prepared_room_count(db, claim));
}

sdb_status sdb__disk_room_refuse(sdb_db *db, const struct room_claim *claim)
{
    static const char *const advice[] = {
        [ROOM_DROP] = "free some space on that disk",
        [ROOM_REWRITE] = "delete data or named snapshots, drop a table or a keyspace, or free some "
                         "space on that disk",
        [ROOM_DELETE] = "delete in smaller batches, drop an index, a table or a keyspace, or free "
                        "some space on that disk",
        [ROOM_MIXED] = "delete in smaller batches and vacuum, drop an index, a table or a "
                       "keyspace, or free some space on that disk",
        [ROOM_ADD] = "delete data, or free some space on that disk"};

    return sdb__status_system(
        ENOSPC, FAIL(SDB_FULL,
                     "%s: No space left on device: this change needs %" PRIu64 " KiB, including "
                     "the reserve for deletions, and %" PRIu64 " KiB are free: %s",
                     db->path, (claim->needed_bytes + 1023) / 1024, claim->free_bytes / 1024,
                     advice[claim->level]));
}

sdb_status sdb__disk_room_recover(sdb_db *db, const struct room_claim *claim, unsigned attempt)
{
    const bool may_use_file = claim->level < ROOM_ADD && db->room.reserve_file_bytes;

    if (attempt == ATTEMPTS_MAX ||
        (attempt && !may_use_file && !sdb__pager_dirty_bytes(db->pager)))
        return sdb__disk_room_refuse(db, claim);
    TRY(sdb__db_checkpoint(db, false));
    if (attempt && may_use_file) {
        (void)pthread_mutex_lock(&db->checkpoint_lock);
        sdb__disk_reserve_return(db);
        (void)pthread_mutex_unlock(&db->checkpoint_lock);
    }
    return SDB_OK;
}

sdb_status sdb__disk_room_require(sdb_db *db, enum room_level level, uint64_t page_bytes)
{
    struct room_claim claim = {level, .page_bytes = page_bytes};

    if (db->is_memory) return SDB_OK;
    for (unsigned attempt = 0;; attempt++) {
        (void)pthread_mutex_lock(&db->commit_lock);
        const bool fits =
            (page_bytes && disk_room_spend(db, page_bytes)) || sdb__disk_room_measure(db, &claim);

        (void)pthread_mutex_unlock(&db->commit_lock);
        if (fits) return SDB_OK;
        TRY(sdb__disk_room_recover(db, &claim, attempt));
    }
}

static bool share_disk(const sdb_db *a, const sdb_db *b)
{
    return a->device == b->device && (a->device || a->io == b->io);
}

static sdb_status measure_alone(sdb_db *db, struct room_claim *claim, bool makes_checkpoint)
{
    if (!sdb__share_hold(db)) return SDB_OK;
    const sdb_status status = makes_checkpoint ? sdb__db_checkpoint(db, false) : SDB_OK;

    (void)pthread_mutex_lock(&db->commit_lock);
    (void)sdb__disk_room_measure(db, claim);
    (void)pthread_mutex_unlock(&db->commit_lock);
    sdb__share_release(db);
    return status;
}

/* Returns the first database whose claim does not fit beside the others, or `count`. */
static unsigned find_crowded(sdb_db *const *dbs, struct room_claim *claims, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (!claims[i].owed_bytes) continue; /* not measured, or without a limit */
        for (unsigned j = 0; j < count; j++)
            if (j != i && share_disk(dbs[i], dbs[j]))
                claims[i].needed_bytes += claims[j].owed_bytes;
        if (claims[i].needed_bytes > claims[i].free_bytes) return i;
    }
    return count;
}

sdb_status sdb__disk_room_require_together(sdb_db *const *dbs, unsigned count)
{
    enum { BY_BOUND, BY_COUNT, AFTER_CHECKPOINT };
    struct room_claim claims[PARTICIPANTS_MAX];

    assert(count <= PARTICIPANTS_MAX);
    for (unsigned attempt = BY_BOUND;; attempt++) {
        for (unsigned i = 0; i < count; i++) {
            claims[i] = (struct room_claim){ROOM_DROP, .counts_promised = attempt > BY_BOUND};
            TRY(measure_alone(dbs[i], &claims[i], attempt == AFTER_CHECKPOINT));
        }
        const unsigned crowded = find_crowded(dbs, claims, count);

        if (crowded == count) return SDB_OK;
        claims[crowded].level = ROOM_MIXED; /* for the advice */
        if (attempt == AFTER_CHECKPOINT)
            return sdb__disk_room_refuse(dbs[crowded], &claims[crowded]);
    }
}

static sdb_status checkpoint_or_report(sdb_db *db)
{
    return sdb__background_result(db, SDB_BACKGROUND_CHECKPOINT, sdb__db_checkpoint(db, false));
}

void sdb__disk_room_reclaim(sdb_db *db)
{
    if (disk_is_short(db)) ASIDE(checkpoint_or_report(db));
}

/* If this fails, the space stays in the file, and the claim that misses it is refused. */
static void release_gaps(sdb_db *db)
{
    ASIDE(sdb__pager_release_gaps(db->pager));
}

bool sdb__disk_room_release(sdb_db *db)
{
    const uint64_t before = sdb__io_free_space(db->file);
    const bool had_file = db->room.reserve_file != NULL;

    ASSERT_HELD(&db->checkpoint_lock);
    sdb__disk_reserve_return(db);
    if (before == UINT64_MAX || (db->recovers_in_memory && !db_has_begun_commits(db)))
        return had_file; /* it may be writing to an overlay */
    const uint64_t gaps = sdb__pager_disk_use(db->pager).gap_bytes;

    release_gaps(db);
    return had_file || sdb__io_free_space(db->file) > before ||
           sdb__pager_disk_use(db->pager).gap_bytes > gaps;
}

void sdb__disk_room_after_checkpoint(sdb_db *db, sdb_status status, bool is_last)
{
    ASSERT_HELD(&db->checkpoint_lock);
    if (status == SDB_FULL) db->room.credit = 0;
    /* A quota may not show in the free space. Without a log, nothing else stops the commits. */
    if (status == SDB_OK || (status == SDB_FULL && db->is_unlogged))
        db->room.is_exhausted = status == SDB_FULL;
    if (status != SDB_OK || db->is_memory) return;
    if (disk_is_short(db)) release_gaps(db);
    if (is_last) return;
    if (disk_is_short(db)) ASIDE(sdb__share_remove_undo(db)); /* unless a snapshot needs it */
    const struct disk_use use = sdb__pager_disk_use(db->pager);
    const uint64_t content = sdb__pager_content_bytes(db->pager);

    sdb__disk_reserve_adjust(db, reserve_bytes(db, &use, content, ROOM_MIXED),
                             owed_without_claim(&use));
}

/* A replay writes what was in the cache, and what the file's gaps hold. It may use holes for it. */
void sdb__disk_room_before_replay(sdb_db *db)
{
    struct pager_stats stats;

    if (db->recovers_in_memory) return;
    sdb__pager_stats(db->pager, &stats);
    if (sdb__io_free_space(db->file) >=
        sdb__cache_bytes(db) + excess(stats.file_bytes, stats.used_bytes))
        return;
    release_gaps(db);
}
