/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vacuum.c: the file made as small as what is in it.
 *
 * First the keyspaces are repacked into fewer pages (repack.c). If an erasure is pending, its pass
 * over the trees follows, so that the blocks which it frees are given back too.
 * Idea: what stands in the last blocks is moved into gaps from the beginning of the file on, and a
 * checkpoint makes that last; then the file is cut. Each step moves at most as many blocks as are
 * free, so there is room for all of it. Where gaps are too small for what should go there (packed
 * pages have many sizes), a part of the file is emptied to its end first, and filled again without
 * gaps by the steps that follow.
 *
 *     ██·█·███··█████      step       ███████·████           █ in use, · free
 *                  └─┴─→ gaps              └ cut here
 *
 * What named snapshots hold stays where it is, and so does the end of the file before it. So does
 * what is damaged, or what the disk does not give: it is passed over, and told in the end.
 *
 * Invariants: I1 nothing is moved that a checkpoint would miss: pages change under commit_lock.
 *   I2 the number of steps is bounded, whatever others write meanwhile.
 * Costs: one read and one write of what moves; a checkpoint a step.
 * Not here: moving itself (engine/pager/move.c).
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/pager/space.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/leaked_trees.h"
#include "index/kv/core/sharing.h"
#include "index/kv/upkeep/repack.h"

enum {
    STEP_BYTES = 32 * 1024 * 1024,
    HOLE_BYTES = 64 * 1024,
    MOVES = 64,       /* pages that change under one locking */
    WINDOWS = 8,      /* parts of the file that are emptied one by one */
    SLACK_SHARE = 32, /* as little of the file may stay free */
    SLACK_PAGES = 8   /* or this much: what each checkpoint writes anew */
};

struct vacuum {
    sdb_db *db;
    uint64_t begun_end; /* blocks of the file at the beginning */
    uint64_t begun_free;
    unsigned steps;     /* that may still be made */
    bool is_short_of_room; /* repacking has stopped at a full disk */
    struct passed_over passed;
    sdb_progress_fn progress;
    void *context;
};

/* What to do with the status of a move: damage is noted, if it is to be. */
static sdb_status pass_over(sdb_db *db, uint64_t id, sdb_status status, struct passed_over *passed)
{
    if (!passed || (status != SDB_CORRUPT && status != SDB_IO)) return status;
    if (status == SDB_IO && !sdb__pager_is_unreadable(db->pager, id)) return status;
    if (passed->count++ == 0)
        (void)snprintf(passed->why, sizeof passed->why, "%s", sdb_errmsg());
    return SDB_OK;
}

/*
 * Reads pages while nobody waits. Those that the disk does not give, for which it may take seconds,
 * are passed over here, and taken off the list. Returns how many are left.
 */
static size_t read_pages(sdb_db *db, uint64_t *ids, size_t count, struct passed_over *passed)
{
    size_t left = 0;
    struct page page;

    for (size_t i = 0; i < count; i++) {
        sdb_status status = sdb__pager_latch_shared(db->pager, ids[i], &page);

        if (status == SDB_OK) sdb__pager_unlatch_shared(db->pager, &page);
        if (status != SDB_IO || pass_over(db, ids[i], status, passed) != SDB_OK)
            ids[left++] = ids[i];
    }
    return left;
}

sdb_status sdb__db_move_pages(sdb_db *db, uint64_t *ids, size_t count, struct passed_over *passed)
{
    sdb_status status = SDB_OK;

    count = read_pages(db, ids, count, passed);
    TRY(sdb__disk_room_require(db, ROOM_REWRITE, (count + 1) * sdb__pager_page_size(db->pager)));
    (void)pthread_mutex_lock(&db->commit_lock);
    db->changed = true;
    for (size_t i = 0; status == SDB_OK && i < count; i++)
        status = pass_over(db, ids[i], sdb__pager_move_page(db->pager, ids[i]), passed);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

static sdb_status move_extent(struct vacuum *v, uint64_t id)
{
    sdb_db *db = v->db;
    bool is_packed;

    TRY(sdb__disk_room_require(db, ROOM_REWRITE, sdb__pager_page_bytes(db->pager, id, &is_packed)));
    TRY(pass_over(db, id, sdb__pager_move_extent(db->pager, id), &v->passed));
    (void)pthread_mutex_lock(&db->commit_lock);
    db->changed = true; /* the next claim may need a checkpoint to free the old place */
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_OK;
}

/* Moves either the pages or the extents that begin in blocks [from, to). */
static sdb_status move_kind(struct vacuum *v, uint64_t from, uint64_t to, bool of_pages)
{
    sdb_db *db = v->db;
    struct pager_move moves[MOVES];
    uint64_t after = 0, pages[MOVES];
    size_t count;

    while ((count = sdb__pager_list_moves(db->pager, from, to, &after, moves, MOVES)) > 0) {
        size_t page_count = 0;

        for (size_t i = 0; i < count; i++) {
            if (moves[i].is_page != of_pages) continue;
            if (of_pages) pages[page_count++] = moves[i].id;
            else TRY(move_extent(v, moves[i].id));
        }
        TRY(sdb__db_move_pages(db, pages, page_count, &v->passed));
    }
    return SDB_OK;
}

/*
 * Moves what begins in blocks [from, to), and makes that last. Extents go first, to the large gaps.
 * The search then starts again, so that pages fill the gaps that it has passed.
 */
static sdb_status move_blocks(struct vacuum *v, uint64_t from, uint64_t to,
                              enum pager_placing placing)
{
    sdb_db *db = v->db;
    sdb_status status;

    sdb__pager_place(db->pager, placing);
    sdb__pager_move_map(db->pager, from, to);
    status = move_kind(v, from, to, false);
    sdb__pager_place(db->pager, placing);
    if (status == SDB_OK) status = move_kind(v, from, to, true);
    if (status == SDB_OK) status = sdb__db_checkpoint(db, false);
    sdb__pager_place(db->pager, PAGER_PLACE_NEXT);
    return status;
}

static sdb_status tell(const struct vacuum *v, uint64_t end)
{
    uint64_t given = end < v->begun_end ? v->begun_end - end : 0;
    uint64_t total = v->begun_free > given ? v->begun_free : given;

    if (!v->progress || !v->progress(v->context, given * SPACE_BLOCK, total * SPACE_BLOCK))
        return SDB_OK;
    return FAIL(SDB_CANCELLED, "the vacuum was cancelled; space already reclaimed stays reclaimed");
}

/* True when there is too little to gain. The file cannot end before what snapshots hold. */
static bool is_tight(sdb_db *db, uint64_t end, uint64_t used)
{
    uint64_t slack = SLACK_PAGES * (sdb__pager_page_size(db->pager) / SPACE_BLOCK);
    uint64_t held = sdb__pager_held_end(db->pager), least = held > used ? held : used;
    uint64_t gain = end > least ? end - least : 0;

    return gain <= slack || gain * SLACK_SHARE <= end;
}

/* Moves the end of the file into gaps until that does not make it shorter. */
static sdb_status fill_gaps(struct vacuum *v, bool *out_tight)
{
    uint64_t step = STEP_BYTES / SPACE_BLOCK, before = UINT64_MAX, end, used;

    if (step > v->db->options.cache_bytes / 4 / SPACE_BLOCK)
        step = v->db->options.cache_bytes / 4 / SPACE_BLOCK;
    for (;;) {
        sdb__pager_layout(v->db->pager, &end, &used);
        TRY(tell(v, end));
        *out_tight = is_tight(v->db, end, used);
        if (*out_tight || end >= before || v->steps == 0) return SDB_OK;
        before = end;
        v->steps--;
        TRY(move_blocks(v, end - (end - used < step ? end - used : step), UINT64_MAX,
                        PAGER_PLACE_FIRST));
    }
}

static void begin_moving(struct vacuum *v)
{
    uint64_t used;

    sdb__pager_layout(v->db->pager, &v->begun_end, &used);
    v->begun_free = v->begun_end - used;
    v->steps = 64 + (unsigned)(v->begun_end / (v->db->options.cache_bytes / 4 / SPACE_BLOCK)) * 4;
}

sdb_status sdb__vacuum_spill_space(sdb_db *db)
{
    const uint64_t spilled = atomic_load(&db->spilled_bytes) / SPACE_BLOCK;
    struct vacuum v = {.db = db};
    bool tight = false;

    if (!spilled || db->options.flags & SDB_OPEN_KEEP_SPACE) return SDB_OK;
    TRY(sdb__db_checkpoint(db, false));
    begin_moving(&v);
    if (v.begun_free > 2 * spilled) return SDB_OK; /* the cost is bounded by that of the spills */
    /* If the gaps were just too small, the first pass has left a few pages at the very end. */
    for (int pass = 0; pass < 2 && !tight; pass++) ASIDE(fill_gaps(&v, &tight));
    return sdb__db_alive(db);
}

static sdb_status run(struct vacuum *v)
{
    uint64_t end, used;
    bool tight;

    begin_moving(v);
    TRY(fill_gaps(v, &tight));
    sdb__pager_layout(v->db->pager, &end, &used);
    for (unsigned i = 0; !tight && i < WINDOWS && v->steps; i++) {
        TRY(move_blocks(v, used * i / WINDOWS, used * (i + 1) / WINDOWS, PAGER_PLACE_LAST));
        TRY(fill_gaps(v, &tight));
    }
    return SDB_OK;
}

static sdb_status erase_trees_if_on(struct vacuum *v)
{
    enum erasure_delay delay = DELAY_NONE; /* the erasure that follows finds it again */
    sdb_status status;

    if (!sdb__erasure_is_on(v->db)) return SDB_OK;
    if (!sdb__share_hold_quietly(v->db)) return sdb__share_fail_deposed(v->db);
    status = sdb__erase_trees(v->db, ERASURE_READER_WAIT_MS, v->progress, v->context, &delay);
    sdb__share_release(v->db);
    return status;
}

/* Repacking needs some room on the disk. Without it, the free space there is can still go back. */
static sdb_status repack(struct vacuum *v)
{
    sdb_status status;

    sdb__pager_place(v->db->pager, PAGER_PLACE_FIRST); /* so that few pages have to move again */
    status = sdb__db_repack(v->db, &v->passed, v->progress, v->context);
    if (status == SDB_OK) status = erase_trees_if_on(v);
    if (status == SDB_OK || status == SDB_FULL) {
        v->is_short_of_room = status == SDB_FULL;
        status = sdb__db_checkpoint(v->db, false);
    }
    sdb__pager_place(v->db->pager, PAGER_PLACE_NEXT);
    return status;
}

/* The gaps of an erased file can be used only after a checkpoint (pager_erase.h). */
static sdb_status checkpoint_first(sdb_db *db, unsigned flags)
{
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    if (!(flags & SDB_VACUUM_HOLES)) db->changed |= sdb__pager_superblock(db->pager)->is_erased;
    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return sdb__db_checkpoint(db, false);
}

static sdb_status vacuum_engine(sdb_db *db, unsigned flags, sdb_progress_fn progress, void *context)
{
    struct vacuum v = {.db = db, .progress = progress, .context = context};
    uint64_t holes;

    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    TRY(sdb__leaked_reclaim(db));
    TRY(checkpoint_first(db, flags));
    if (flags & SDB_VACUUM_HOLES) return sdb__pager_punch(db->pager, HOLE_BYTES, &holes);
    TRY(repack(&v));
    TRY(run(&v));
    if (v.is_short_of_room)
        return FAIL(SDB_FULL, "%s: free space was given back, but the disk had no room to repack "
                    "all data: run the vacuum again", db->path);
    if (v.passed.count == 0) return SDB_OK;
    return FAIL(SDB_CORRUPT,
                "%s: the vacuum skipped %" PRIu64
                " moves of corrupt data and moved everything else: %s",
                db->path, v.passed.count, v.passed.why);
}

static sdb_status vacuum_anywhere(sdb_db *db, unsigned flags, sdb_progress_fn progress,
                                  void *context)
{
    if (db_is_guest(db)) return GUEST_ADMIN(db, ADMIN_VACUUM, .a = flags);
    const sdb_status status = vacuum_engine(db, flags, progress, context);

    if (status != SDB_OK) ASIDE(sdb__erasure_abandon(db)); /* or the close would resume it */
    return status;
}

static sdb_status shrink(sdb_db *db, void *context)
{
    const struct vacuum *v = context;

    return vacuum_anywhere(db, 0, v->progress, v->context);
}

sdb_status sdb__vacuum_and_erase(sdb_db *db, sdb_progress_fn progress, void *context,
                                 enum erasure_delay *delay)
{
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    return sdb__erase_once(db, shrink, &(struct vacuum){.progress = progress, .context = context},
                           delay);
}

sdb_status sdb_vacuum(sdb_db *db, unsigned flags, sdb_progress_fn progress, void *context)
{
    if (!db) return FAIL(SDB_INVALID, "sdb_vacuum: db is NULL");
    TRY(sdb__db_alive(db));
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    return vacuum_anywhere(db, flags, progress, context);
}
