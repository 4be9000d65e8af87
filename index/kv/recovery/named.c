/* SPDX-License-Identifier: Apache-2.0 */
/*
 * named.c: snapshots with names (sdb/snapshot.h).
 *
 * Idea: a named snapshot is a checkpoint that the pager keeps (engine/pager/kept.h). Making one and
 * dropping one are checkpoints that change what is kept. Opening one gives a handle for reading
 * like any other, whose pager begins at the kept superblock instead of the newest one; it shares
 * file and backend with the handle that it was opened from.
 * A guest has no pager of the file. It opens a hidden *base* handle of the newest checkpoint, only
 * for its list of snapshots. In a shared file, opening and dropping both lock the name.
 * Invariants: I1 a snapshot holds all commits that were acknowledged before it was asked for, since
 *   the cut comes after them. I2 a handle outlives the snapshots opened from it.
 * Costs: a checkpoint for each change. Not here: which blocks are held (kept.c); snapshots of
 *   transactions (snapshot.c).
 */
#include <assert.h>
#include <string.h>

#include <sdb/snapshot.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/shared_budget.h"

enum { CACHE_SHARE = 2 * SDB_SNAPSHOTS_OPEN_MAX, BASE_TRIES_MAX = 5 };

static_assert(SDB_SNAPSHOTS_MAX == SUPERBLOCK_KEPT_MOST, "as many as the file can have");
static_assert(SDB_SNAPSHOT_NAME_MAX == PAGER_KEPT_NAME, "names as long as in the file");

static sdb_status judge_name(const char *name)
{
    const char *wrong;

    if (!*name) return FAIL(SDB_INVALID, "a snapshot needs a name");
    if (strlen(name) > SDB_SNAPSHOT_NAME_MAX)
        return FAIL(SDB_LIMIT, "a snapshot name can have at most %u bytes, got %zu",
                    SDB_SNAPSHOT_NAME_MAX, strlen(name));
    wrong = sdb__keyspace_judge_name((struct bytes){(const uint8_t *)name, strlen(name)});
    if (wrong)
        return FAIL(SDB_INVALID, "a snapshot name must be UTF-8 without control characters");
    return SDB_OK;
}

static sdb_status lock_snapshot_name(sdb_db *db, const char *name, short type,
                                     struct range_lock **lock)
{
    const int64_t byte = NAMED_BYTES + (int64_t)(sdb__digest(name, strlen(name), 0) % NAMED_HASHES);
    sdb_status status;

    if (!db->inode || MUTANT(snapshot_name_unlocked)) return SDB_OK;
    status = sdb__range_lock(db, lock, type, byte, 1);
    if (status != SDB_BUSY) return status;
    return FAIL(SDB_BUSY, "snapshot \"%s\" is %s", name,
                type == F_WRLCK ? "open: close it first" : "being dropped");
}

static sdb_status drop_snapshot(sdb_db *db, const char *name)
{
    struct range_lock *lock = NULL;
    sdb_status status = lock_snapshot_name(db, name, F_WRLCK, &lock);

    if (status == SDB_OK) status = sdb__db_checkpoint_kind(db, CHECKPOINT_LET_GO, name);
    sdb__range_lock_free(lock);
    if (status == SDB_OK) sdb__erasure_schedule(db);
    return status;
}

static sdb_status change(sdb_db *db, const char *name, enum checkpoint_kind kind)
{
    if (!db || !name) return FAIL(SDB_INVALID, "sdb_snapshot: an argument is NULL");
    TRY(sdb__db_alive(db));
    if (db->parent)
        return FAIL(SDB_READONLY,
                    "%s is open as of a snapshot: create and drop snapshots through the database's "
                    "own handle",
                    db->path);
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    if (kind == CHECKPOINT_KEEP) TRY(judge_name(name));
    if (db_is_guest(db))
        return GUEST_ADMIN(db, kind == CHECKPOINT_KEEP ? ADMIN_SNAPSHOT_MAKE : ADMIN_SNAPSHOT_DROP,
                           .name = name);
    if (kind == CHECKPOINT_LET_GO) return drop_snapshot(db, name);
    return sdb__db_checkpoint_kind(db, kind, name);
}

sdb_status sdb_snapshot_make(sdb_db *db, const char *name)
{
    return change(db, name, CHECKPOINT_KEEP);
}

sdb_status sdb_snapshot_drop(sdb_db *db, const char *name)
{
    return change(db, name, CHECKPOINT_LET_GO);
}

sdb_status sdb_snapshot_next(sdb_db *db, const char *after, sdb_snapshot_info *out_info)
{
    sdb_snapshot_info info = {0};
    struct pager_kept kept;

    if (!db || !out_info) return FAIL(SDB_INVALID, "sdb_snapshot_next: an argument is NULL");
    if (out_info->size < sizeof(size_t))
        return FAIL(SDB_INVALID, "sdb_snapshot_next: set out_info->size to "
                    "sizeof(sdb_snapshot_info) first");
    TRY(sdb__db_alive(db));
    if (db_is_guest(db))
        return GUEST_ADMIN(db, ADMIN_SNAPSHOT_NEXT, .name = after, .result = out_info);
    if (!sdb__pager_kept_next(db->pager, after, &kept)) return SDB_END;
    info.size = out_info->size;
    memcpy(info.name, kept.name, sizeof info.name);
    info.commit = kept.superblock.commit;
    info.made_ms = kept.kept_ms;
    memcpy(out_info, &info, info.size < sizeof info ? info.size : sizeof info);
    return SDB_OK;
}

/* Counts one more open snapshot, if there may be one. */
static sdb_status count_in(sdb_db *db)
{
    bool full;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    full = db->opened >= SDB_SNAPSHOTS_OPEN_MAX;
    if (!full) db->opened++;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    if (!full) return SDB_OK;
    return FAIL(SDB_LIMIT, "%s already has the maximum of %u open snapshots: close some", db->path,
                SDB_SNAPSHOTS_OPEN_MAX);
}

static void count_out(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->snapshot_lock);
    db->opened--;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

void sdb__named_closed(sdb_db *parent)
{
    count_out(parent);
    if (parent->is_snapshot_base) sdb__db_free(parent);
}

/* When a snapshot that is open was made. */
static uint64_t made_at(sdb_db *db, const char *name)
{
    struct pager_kept kept = {0};
    const char *after = NULL;

    while (sdb__pager_kept_next(db->pager, after, &kept) && strcmp(kept.name, name) != 0)
        after = kept.name;
    return kept.kept_ms;
}

/* A read-only handle on the parent's file, without a pager. May set *out_view though it fails. */
static sdb_status new_snapshot_view(sdb_db *db, uint64_t cache_bytes, sdb_db **out_view)
{
    sdb_options options = db->options;
    sdb_db *view = NULL;
    sdb_status status;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    options.cache_bytes = cache_bytes;
    options.cache_most_bytes = 0;
    options.archive_folder = NULL;
    TRY(count_in(db));
    status = sdb__db_new(db->path, &options, &view);
    if (!view) {
        count_out(db);
        return SDB_NOMEM;
    }
    view->parent = db;
    view->is_memory = db->is_memory;
    view->io = db->io;
    view->file = db->file;
    *out_view = view;
    return status;
}

/* SDB_END if `db` is a guest. If it becomes one, the view keeps its engine readable. */
static sdb_status open_named_view(sdb_db *db, const char *name, sdb_db **out_db)
{
    const uint64_t cache_bytes = sdb__budget_part(db, sdb__cache_bytes(db)) / CACHE_SHARE;
    sdb_db *view = NULL;
    sdb_status status = new_snapshot_view(db, cache_bytes, &view);

    if (status == SDB_OK && db->guest) status = SDB_END;
    if (status == SDB_OK)
        status = sdb__pager_open_kept(db->pager, name, cache_bytes, &view->dictionaries,
                                      &view->pager);
    if (status == SDB_OK) status = sdb__db_load(view);
    if (status != SDB_OK) {
        if (view) sdb__db_free(view);
        return status;
    }
    view->frozen_ms = made_at(db, name);
    sdb__expiry_clock_reset(&view->expiry);
    view->versions.pager = view->pager;
    *out_db = view;
    return SDB_OK;
}

static sdb_status open_through_base(sdb_db *db, const char *name, sdb_db **out_db)
{
    sdb_db *base = NULL;
    sdb_status status = new_snapshot_view(db, sdb__budget_part(db, db->options.cache_bytes), &base);

    if (status == SDB_OK) {
        const struct pager_options options = sdb__db_pager_options(base);
        unsigned tries = 0;

        do /* the owner may overwrite a checkpoint while its map is read */
            status = sdb__pager_open(&options, &base->pager);
        while (status == SDB_CORRUPT && ++tries < BASE_TRIES_MAX);
    }
    if (status == SDB_OK) status = open_named_view(base, name, out_db);
    if (status == SDB_OK)
        base->is_snapshot_base = true;
    else if (base)
        sdb__db_free(base);
    return status;
}

sdb_status sdb_snapshot_open(sdb_db *db, const char *name, sdb_db **out_db)
{
    struct range_lock *lock = NULL;
    sdb_status status;

    if (!db || !name || !out_db)
        return FAIL(SDB_INVALID, "sdb_snapshot_open: an argument is NULL");
    TRY(sdb__db_alive(db));
    (void)db_is_guest(db); /* an outdated engine has an outdated list */
    status = lock_snapshot_name(db, name, F_RDLCK, &lock);
    if (status == SDB_READONLY && !db->guest) status = SDB_OK; /* the pager protects it */
    if (status == SDB_OK) status = open_named_view(db, name, out_db);
    if (status == SDB_END) status = open_through_base(db, name, out_db);
    if (status == SDB_OK)
        (*out_db)->name_lock = lock;
    else
        sdb__range_lock_free(lock);
    return status;
}
