/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check.c: sdb_check and sdb_check_file.
 *
 * Idea: a check reads the file as if nobody had it open. On an open handle it walks a pinned
 * checkpoint, which stays as it is on disk while writers go on; of a closed file it takes the
 * shared lock that readers take.
 * Invariants: I1 locks of the handle are held for two small reads only. I2 nothing is written,
 *   except the checkpoint that an open handle makes first.
 * Costs: see verify.c. The log of an open handle is not read: it is being written, and the
 *   checkpoint made first holds what was in it. Not here: what is looked at (verify.c).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "engine/remote/rados/rados_io.h"
#include "index/kv/core/birth.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/sharing.h"
#include "index/kv/verify/verify.h"

static sdb_status judge_result(const sdb_check_result *result)
{
    if (!result || result->size >= sizeof result->size) return SDB_OK;
    return FAIL(SDB_INVALID, "sdb_check: set out_result->size to sizeof(sdb_check_result) first");
}

/* Verifies, and hands over as much of the result as the caller's structure holds. */
static sdb_status verify(const struct verify *what, sdb_check_result *out_result)
{
    sdb_check_result result = {.size = sizeof result};
    sdb_status status = sdb__verify(what, &result);

    if (!out_result || (status != SDB_OK && status != SDB_CORRUPT)) return status;
    result.size = out_result->size;
    memcpy(out_result, &result,
           result.size < sizeof result ? result.size : sizeof result);
    return status;
}

static sdb_status check_here(sdb_db *db, sdb_problem_fn report, sdb_progress_fn progress,
                             void *context, sdb_check_result *out_result)
{
    HEAP_LOCAL(struct verify_slots, slots, 1, db->allocator);
    struct superblock pinned;
    sdb_db *owner; /* of the file: its checkpoints write the superblocks */
    struct verify what = {.slots = slots, .pinned = &pinned, .report = report,
                          .progress = progress, .context = context};
    sdb_status status;

    if (!slots) return SDB_NOMEM;
    if (!db->readonly) TRY(sdb__db_checkpoint(db, false));
    what.allocator = db->allocator;
    what.io = db->io;
    what.file = db->file;
    what.alone = db->is_memory || (db->options.flags & SDB_OPEN_NO_THREADS);
    /* Superblocks are written by checkpoints, and by the first commit, which announces the log. */
    owner = db->parent ? db->parent : db;
    (void)pthread_mutex_lock(&owner->checkpoint_lock);
    (void)pthread_mutex_lock(&owner->commit_lock);
    sdb__pager_pin(db->pager, &pinned);
    sdb__pager_use_kept(db->pager);
    status = sdb__verify_look(db->io, db->file, slots);
    (void)pthread_mutex_unlock(&owner->commit_lock);
    (void)pthread_mutex_unlock(&owner->checkpoint_lock);
    if (status == SDB_OK) status = verify(&what, out_result);
    sdb__pager_unuse_kept(db->pager);
    sdb__pager_unpin(db->pager);
    return status;
}

sdb_status sdb_check(sdb_db *db, sdb_problem_fn report, sdb_progress_fn progress, void *context,
                     sdb_check_result *out_result)
{
    sdb_status status;

    if (!db) return FAIL(SDB_INVALID, "sdb_check: db is NULL");
    TRY(judge_result(out_result));
    TRY(sdb__db_alive(db));
    if (!sdb__share_stay_local(db))
        return sdb__guest_check(db, report, progress, context, out_result);
    status = check_here(db, report, progress, context, out_result);
    db_leave(db);
    return status;
}

/* SDB_INVALID for a file that is too short for superblocks, and does not begin as one either. */
static sdb_status judge_short(struct io *io, struct io_file *file)
{
    struct superblock_pair pair;
    sdb_status status = sdb__superblock_look(io, file, &pair);

    return status == SDB_CORRUPT ? SDB_OK : status; /* what is damaged is reported */
}

/* SDB_INVALID when the file is none, or none yet: empty, or its birth was cut short. */
static sdb_status judge_birth(struct io *io, const sdb_allocator *allocator, const char *path,
                              struct io_file *file)
{
    enum birth birth;
    uint64_t bytes;

    TRY(sdb__io_size(file, &bytes));
    if (bytes == 0)
        return FAIL(SDB_INVALID, "%s is empty: no database has been created in it yet", path);
    TRY(sdb__birth_judge(io, allocator, path, file, &birth));
    if (birth == BIRTH_CUT)
        return FAIL(SDB_INVALID,
                    "the creation of %s was interrupted, so it holds no database yet: open it to "
                    "create it again",
                    path);
    return bytes < SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE ? judge_short(io, file) : SDB_OK;
}

static sdb_status lock_shared(struct io_file *file)
{
    int64_t holder = 0;
    sdb_status status = sdb__io_lock(file, IO_LOCK_SHARED, &holder);

    if (status != SDB_BUSY) return status;
    if (holder > 0)
        return FAIL(SDB_BUSY,
                    "%s is open for writing in process %" PRId64
                    ": check it there, or stop that process",
                    sdb__io_path(file), holder);
    return FAIL(SDB_BUSY,
                "%s is open for writing in another process: check it there, or stop that process",
                sdb__io_path(file));
}

/* Checks an open file. `given_path` is the name by which the caller knows it. */
static sdb_status check_opened(struct verify what, const char *given_path,
                               sdb_check_result *out_result)
{
    HEAP_LOCAL(struct verify_slots, slots, 1, what.allocator);
    struct superblock_pair pair;
    struct superblock newest = {0};
    char *folder;
    sdb_status status;

    if (!slots) return SDB_NOMEM;
    what.shares = what.shares && sdb__io_is_native(what.io) && sdb__hold_take(what.file);
    if (what.shares && sdb__hold_meets_owner(what.file))
        return FAIL(SDB_BUSY, "%s is open for writing: check it through a handle", given_path);
    if (!what.shares) TRY(lock_shared(what.file));
    TRY(judge_birth(what.io, what.allocator, sdb__io_path(what.file), what.file));
    status = what.key ? sdb__superblock_unlock(what.io, what.file, what.key) : SDB_OK;
    if (status != SDB_CORRUPT) TRY(status); /* the check reports that */
    TRY(sdb__verify_look(what.io, what.file, slots));
    if (what.shares) sdb__hold_narrow(what.file);
    /* Without a readable superblock the check reports that, and there is no log to look for. */
    if (sdb__io_is_native(what.io) && sdb__superblock_look(what.io, what.file, &pair) == SDB_OK)
        newest = pair.slot[pair.newest];
    TRY(sdb__log_folder_find(what.io, what.allocator, what.file, given_path, &newest, &folder));
    what.slots = slots;
    what.log_folder = folder;
    status = verify(&what, out_result);
    sdb__mem_free(what.allocator, folder);
    return status;
}

sdb_status sdb__check_path(struct verify what, const char *path, sdb_check_result *out_result)
{
    char *real_path;
    sdb_status status;

    TRY(sdb__io_resolve(what.io, what.allocator, path, IO_RESOLVE_LINK, &real_path));
    status = sdb__io_open(what.io, real_path, 0, &what.file);
    sdb__mem_free(what.allocator, real_path);
    if (status != SDB_OK) return status;
    status = check_opened(what, path, out_result);
    sdb__io_close(what.file);
    return status;
}

sdb_status sdb__check_file(struct io *io, const sdb_allocator *allocator, const char *path,
                           sdb_problem_fn report, sdb_progress_fn progress, void *context,
                           sdb_check_result *out_result)
{
    return sdb__check_path((struct verify){.allocator = allocator, .io = io, .report = report,
                                           .progress = progress, .context = context,
                                           .alone = true}, path, out_result);
}

sdb_status sdb_check_file(const char *path, const sdb_options *options, sdb_problem_fn report,
                          sdb_progress_fn progress, void *context, sdb_check_result *out_result)
{
    struct verify what = {.report = report, .progress = progress, .context = context};
    sdb_options filled;
    sdb_status status;

    if (!path || !*path) return FAIL(SDB_INVALID, "sdb_check_file: the path is missing");
    if (strcmp(path, ":memory:") == 0)
        return FAIL(SDB_INVALID, ":memory: has no file: check it with sdb_check");
    TRY(judge_result(out_result));
    TRY(sdb__options_fill(options, &filled));
    TRY(sdb__io_new_for_path(path, IO_ACCESS_READ, filled.backend, filled.allocator, &what.io));
    what.allocator = filled.allocator;
    what.alone = filled.flags & SDB_OPEN_NO_THREADS;
    what.key = filled.encryption_key;
    what.shares = filled.flags & SDB_OPEN_SHARED;
    status = sdb__check_path(what, path, out_result);
    sdb__io_free(what.io);
    return status;
}
