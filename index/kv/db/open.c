/* SPDX-License-Identifier: Apache-2.0 */
/*
 * open.c: opening, making and freeing a database; the handle's life and death.
 *
 * Idea: the file says whether there is a log to recover from; a handle begins one with its first
 * commit, and a clean close ends it. A new database is made under a marker (birth.h).
 * Invariants: I1 the file is locked before a byte of it is judged. I2 after a clean close the file
 *   alone is the database. I3 a dead handle changes nothing more on disk.
 * Costs: opening reads the catalog, and for an owner the page map; creating syncs three times.
 * Not here: closing (close.c), recovery (recover.c), checkpoints (checkpoint_run.c).
 */
#include <errno.h>
#include <inttypes.h>
#include <sdb/share.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/overlay.h"
#include "engine/pager/file_check.h"
#include "engine/pager/pager_erase.h"
#include "engine/remote/rados/rados_io.h"
#include "index/btree/btree_erase.h"
#include "index/btree/node_dense.h"
#include "index/kv/core/above.h"
#include "index/kv/core/birth.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/handle_state.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/shared_budget.h"
#include "index/kv/core/sharing.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/core/replace_lock.h"
#include "index/kv/recovery/shared_log.h"
#include "index/kv/share/share_board.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/core/unlock.h"

#ifndef PACKAGE_VERSION
#define PACKAGE_VERSION "0"
#endif

const char *sdb_version(void)
{
    return PACKAGE_VERSION;
}

static uint64_t read_wall_clock(void *db)
{
    return sdb__db_now_ms(db);
}

static void init_locks(sdb_db *db)
{
    sdb__expiry_clock_init(&db->expiry, read_wall_clock, db);
    (void)pthread_mutex_init(&db->reap_lock, NULL);
    (void)pthread_mutex_init(&db->checkpoint_lock, NULL);
    (void)pthread_mutex_init(&db->merge_lock, NULL);
    (void)pthread_mutex_init(&db->commit_lock, NULL);
    (void)pthread_mutex_init(&db->snapshot_lock, NULL);
    (void)pthread_mutex_init(&db->keyspace_lock, NULL);
    (void)pthread_mutex_init(&db->dead_lock, NULL);
    (void)pthread_mutex_init(&db->stream_lock, NULL);
    (void)pthread_mutex_init(&db->turns.mutex, NULL);
    (void)pthread_mutex_init(&db->listeners.lock, NULL);
    (void)pthread_cond_init(&db->snapshot_cond, NULL);
    sdb__worker_init(&db->checkpointer);
    sdb__worker_init(&db->keeper);
    sdb__worker_init(&db->reaper);
    sdb__worker_init(&db->tender);
    sdb__erasure_schedule_init(&db->erasure.schedule);
    sdb__maintenance_init(&db->maintenance);
    sdb__cache_requests_init(db);
}

static void done_locks(sdb_db *db)
{
    sdb__cache_requests_done(db);
    sdb__erasure_schedule_done(&db->erasure.schedule);
    sdb__worker_done(&db->tender);
    sdb__worker_done(&db->reaper);
    sdb__worker_done(&db->keeper);
    sdb__worker_done(&db->checkpointer);
    (void)pthread_cond_destroy(&db->snapshot_cond);
    (void)pthread_mutex_destroy(&db->listeners.lock);
    (void)pthread_mutex_destroy(&db->stream_lock);
    (void)pthread_mutex_destroy(&db->turns.mutex);
    (void)pthread_mutex_destroy(&db->dead_lock);
    (void)pthread_mutex_destroy(&db->keyspace_lock);
    (void)pthread_mutex_destroy(&db->snapshot_lock);
    (void)pthread_mutex_destroy(&db->commit_lock);
    (void)pthread_mutex_destroy(&db->merge_lock);
    (void)pthread_mutex_destroy(&db->checkpoint_lock);
    sdb__expiry_clock_done(&db->expiry);
    (void)pthread_mutex_destroy(&db->reap_lock);
}

/* path + suffix, with room for any suffix of a log. Owned. */
static char *with_suffix(const sdb_db *db, const char *suffix)
{
    size_t size = strlen(db->real_path) + strlen(suffix) + sizeof LOG_SUFFIX_LONGEST;
    char *text = sdb__mem_alloc(db->allocator, size);

    if (text) (void)snprintf(text, size, "%s%s", db->real_path, suffix);
    return text;
}

sdb_status sdb__db_new(const char *path, const sdb_options *options, sdb_db **out_db)
{
    sdb_db *db = sdb__mem_zalloc(options->allocator, 1, sizeof *db);

    if (!db) return SDB_NOMEM;
    *out_db = db;
    db->own_allocator = *options->allocator;
    db->allocator = &db->own_allocator;
    db->options = *options;
    db->options.allocator = db->allocator;
    db->readonly = (options->flags & SDB_OPEN_READONLY) != 0;
    sdb__budget_retain(options->memory_budget);
    init_locks(db);
    sdb__dictionaries_init(&db->dictionaries, db->allocator);
    sdb__versions_init(&db->versions, db->allocator, NULL);
    db->path = sdb__mem_strdup(db->allocator, path);
    TRY(sdb_trie_new(db->allocator, &db->names));
    if (options->merge_rate) {
        const sdb_rate rate = {SDB_RATE_QUEUE, options->merge_rate, SDB_SECOND_NS, UINT64_MAX};

        TRY(sdb_limiter_new(db->allocator, &rate, 1, &db->merge_pace));
    }
    db->merge_threads = options->flags & SDB_OPEN_NO_THREADS ? 1 : options->merge_threads;
    sdb__fork_watch_add(&db->fork_watch, sdb__db_after_fork, db);
    return db->path ? SDB_OK : SDB_NOMEM;
}

/* Frees a handle in any state of completion; writes nothing. */
void sdb__db_free(sdb_db *db)
{
    sdb_allocator allocator = db->own_allocator;
    sdb_db *parent = db->parent;

    sdb__fork_watch_remove(&db->fork_watch);
    sdb__filters_suspend(db);
    sdb__workers_stop(db);
    sdb__share_stop(db);
    sdb__replication_free(db);
    sdb__budget_leave(db);
    sdb__maintenance_done(&db->maintenance);
    sdb_workers_free(db->mergers);
    sdb_workers_free(db->scanners);
    sdb_limiter_free(db->merge_pace);
    sdb_breaker_free(db->archive_breaker);
    sdb__txns_done(db);
    sdb__prepared_done(db);
    sdb__versions_done(&db->versions);
    sdb__keyspaces_done(db);
    sdb__buffer_done(db->allocator, &db->reaping.place);
    sdb__buffer_done(db->allocator, &db->erasure.notes);
    sdb__io_close(db->room.reserve_file);
    sdb__wal_close(atomic_load(&db->wal));
    sdb__pager_close(db->pager);
    sdb__dicts_done(db);
    sdb__share_done(db);
    sdb__handle_states_free(db);
    sdb__range_lock_free(db->name_lock);
    if (!parent) sdb__io_close(db->file);
    if (db->owns_io) sdb__io_free(db->io);
    sdb__mem_free(db->allocator, db->archive);
    sdb__mem_free(db->allocator, db->old_log.folder);
    sdb__mem_free(db->allocator, db->wal_folder);
    sdb__mem_free(db->allocator, db->real_path);
    sdb__mem_free(db->allocator, db->path);
    sdb_memory_budget_free(db->options.memory_budget);
    done_locks(db);
    sdb__mem_free(&allocator, db);
    if (parent) sdb__named_closed(parent);
}

/* Resolves the paths that the handle will use for as long as it is open. */
static sdb_status resolve_paths(sdb_db *db)
{
    TRY(sdb__io_resolve(db->io, db->allocator, db->path, IO_RESOLVE_LINK, &db->real_path));
    if (db->options.archive_folder)
        TRY(sdb__io_resolve(db->io, db->allocator, db->options.archive_folder, IO_RESOLVE_FOLDER,
                            &db->archive));
    db->options.archive_folder = db->archive;
    db->wal_folder = with_suffix(db, "-wal"); /* until sdb__log_folder_begin chooses */
    return db->wal_folder ? SDB_OK : SDB_NOMEM;
}

struct pager_options sdb__db_pager_options(sdb_db *db)
{
    return (struct pager_options){.io = db->io, .file = db->file, .allocator = db->allocator,
                                  .cache_bytes = db->options.cache_bytes,
                                  .cache_most_bytes = db->options.cache_most_bytes,
                                  .on_pressure = db->budget_member ? sdb__budget_on_pressure : NULL,
                                  .cache_policy = db->options.cache_policy,
                                  .readonly = db->readonly, .verify = sdb__node_verify,
                                  .packing = sdb__packing_of_page, .packing_context = db,
                                  .dictionaries = &db->dictionaries, .floor = sdb__share_floor,
                                  .dense = &sdb__node_dense, .scrub = sdb__node_scrub};
}

/* Creates the pager and the catalog of an empty file, and stores nothing yet. */
static sdb_status begin_database(sdb_db *db, const struct superblock *first, bool has_marker)
{
    struct pager_options options = sdb__db_pager_options(db);

    options.discards_partial_file = has_marker; /* birth.h */
    options.is_unpublished = !has_marker;
    TRY(sdb__pager_create(&options, first, &db->pager));
    db->catalog = (struct btree){.pager = db->pager, .id = CATALOG_TREE};
    db->changed = true;
    db->next_keyspace = CATALOG_TREE + 1;
    return sdb__btree_make(db->pager, CATALOG_TREE, &db->catalog.root);
}

/* Writes an empty database into the empty file. */
static sdb_status make_database(sdb_db *db)
{
    struct superblock first = {.page_size = db->options.page_size};
    uint64_t id[2] = {sdb__random_seed(), sdb__random_seed()};

    memcpy(first.database_id, id, sizeof first.database_id);
    first.made_ms = sdb__pager_now_ms();
    TRY(begin_database(db, &first, true));
    return sdb__db_checkpoint(db, true);
}

sdb_status sdb__db_begin_unstored(sdb_db *db, const struct superblock *first)
{
    int64_t holder;

    sdb__log_archive_ignore(db);
    TRY(resolve_paths(db));
    TRY(sdb__io_open(db->io, db->real_path, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW,
                     &db->file));
    TRY(sdb__io_lock(db->file, IO_LOCK_EXCLUSIVE, &holder));
    TRY(sdb__birth_end(db->io, db->allocator, db->real_path)); /* of a file that has gone */
    TRY(sdb__db_unlock(db, true));
    TRY(begin_database(db, first, false));
    db->versions.pager = db->pager;
    db->last_commit = first->commit;
    atomic_store(&db->visible, first->commit);
    db->lsn = first->lsn;
    db->history = first->history;
    db->restored_ms = first->restored_ms;
    return SDB_OK;
}

/* Makes a database under its marker, which goes when the database is durable. */
static sdb_status make_with_marker(sdb_db *db)
{
    TRY(sdb__log_folders_remove(db->io, db->real_path, db->options.flags)); /* may be in use */
    sdb__streams_tidy(db); /* the retained segments of a deleted file */
    TRY(sdb__birth_begin(db->io, db->allocator, db->real_path));
    TRY(sdb__io_truncate(db->file, 0));
    TRY(make_database(db));
    return sdb__birth_end(db->io, db->allocator, db->real_path);
}

/*
 * The readable superblock says that there is no log, but the other one is damaged, and may have
 * been the newer and have named one. *log_id is left alone if there is none.
 */
static sdb_status find_log(sdb_db *db, uint64_t *log_id)
{
    struct wal_identity identity;
    sdb_status status = sdb__wal_find(db->io, db->old_log.folder,
                                      sdb__pager_superblock(db->pager)->database_id, db->lsn,
                                      &identity);

    if (status == SDB_OK) *log_id = identity.log_id;
    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status != SDB_CORRUPT || !(db->options.flags & SDB_OPEN_DISCARD_LOG)) return status;
    sdb__history_end(db);
    return SDB_OK;
}

sdb_status sdb__db_load(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);

    db->options.page_size = superblock->page_size;
    db->catalog = (struct btree){.pager = db->pager, .root = superblock->catalog_root,
                                .id = CATALOG_TREE};
    db->last_commit = superblock->commit;
    atomic_store(&db->visible, superblock->commit);
    db->lsn = superblock->lsn;
    db->history = superblock->history;
    db->restored_ms = superblock->restored_ms;
    return sdb__keyspaces_load(db);
}

/*
 * While there is a log the handle before has not ended cleanly, perhaps because the newest
 * superblock could not be made durable: then the one before it still needs the log, and its pages.
 */
static sdb_status confirm_superblock(sdb_db *db, uint64_t log_id)
{
    sdb_status status = SDB_OK;

    if (!log_id) status = sdb__log_folders_exist(db->io, db->real_path);
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    return MUTANT(failed_sync_believed) ? SDB_OK : sdb__pager_confirm(db->pager);
}

/* The commits that the file has of such a log still belong in its archive. */
static sdb_status ignore_hidden_log(sdb_db *db, uint64_t log_id)
{
    if (sdb__log_folder_is_hidden(db->old_log.folder)) {
        const sdb_status status = sdb__log_archive_end(db, db->old_log.folder, log_id, db->lsn);

        if (status != SDB_CORRUPT) TRY(status); /* a restore finds that gap */
    }
    return sdb__log_folder_ignore_hidden(db->io, db->allocator, db->real_path, &db->old_log.folder);
}

/* Opens what is there, recovering it if need be. SDB_END: see open_filled. */
static sdb_status open_database(sdb_db *db)
{
    struct pager_options options = sdb__db_pager_options(db);
    const struct superblock *superblock;
    const bool is_lazy = sdb__share_is_lazy_reader(db);
    uint64_t log_id;

    options.defers_map = is_lazy || db->readonly;
    TRY(sdb__pager_open(&options, &db->pager));
    TRY(sdb__db_load(db));
    TRY(sdb__pager_recall_erased(db->pager));
    sdb__erasure_load(db);
    superblock = sdb__pager_superblock(db->pager);
    log_id = superblock->log_id;
    db->old_log.superblock_slot = sdb__pager_slot(db->pager);
    if (is_lazy && sdb__db_needs_owner(db)) return SDB_END;
    if (log_id || sdb__pager_is_lame(db->pager))
        TRY(sdb__log_folder_find(db->io, db->allocator, db->file, db->path, superblock,
                                 &db->old_log.folder));
    else if (!(db->old_log.folder = with_suffix(db, "-wal")))
        return SDB_NOMEM;
    TRY(sdb__log_archive_adopt(db));
    if (is_lazy) return sdb__history_open(db);
    const bool must_keep_log = log_id && sdb__log_archive_is_unavailable(db);

    if (must_keep_log && !db->recovers_in_memory) return SDB_END;
    if (superblock->log_is_optional && !sdb__pager_is_lame(db->pager) && !must_keep_log &&
        (!db->archive || db->archive_is_adopted) && !sdb__streams_exist(db) &&
        !sdb__board_needs_log(db))
        TRY(ignore_hidden_log(db, log_id));
    if (!db->readonly) TRY(confirm_superblock(db, log_id));
    if (log_id == 0 && sdb__pager_is_lame(db->pager)) TRY(find_log(db, &log_id));
    if (!db->readonly || !log_id) sdb__share_loaded(db);
    if (db->readonly) return log_id ? SDB_END : SDB_OK;
    if (log_id) TRY(sdb__recover(db, log_id));
    else sdb__streams_retain(db, NULL, db->history);
    if (!db->recovers_in_memory)
        TRY(sdb__log_folders_remove(db->io, db->real_path, db->options.flags));
    if (log_id) return sdb__history_open(db);
    db->changed = sdb__pager_is_lame(db->pager); /* a crash tore a superblock: write both anew */
    if (db->changed) TRY(sdb__db_checkpoint(db, true));
    return sdb__history_open(db);
}

/* Runs a step of opening as a writer would, but with its writes kept in memory (deferred.c). */
static sdb_status run_in_memory(sdb_db *db, sdb_status (*step)(sdb_db *db))
{
    const bool readonly = db->readonly;
    sdb_status status;

    TRY(sdb__overlay_begin(db->file));
    db->recovers_in_memory = true;
    db->readonly = false;
    status = step(db);
    db->readonly = readonly;
    sdb__overlay_seal(db->file);
    atomic_store(&db->deferred, !readonly);
    return status;
}

sdb_status sdb__db_lock_file(sdb_db *db)
{
    int64_t holder = 0;
    sdb_status status = sdb__io_lock(db->file,
                                     db->readonly || MUTANT(writer_takes_a_readers_lock)
                                         ? IO_LOCK_SHARED : IO_LOCK_EXCLUSIVE, &holder);

    if (status == SDB_OK) return sdb__replace_check_current(db);
    if (status != SDB_BUSY || sdb_errno() == ENOTRECOVERABLE) return status;
    if (holder > 0)
        return FAIL(SDB_BUSY,
                    "%s is open in process %" PRId64
                    ": stop that process, or access the database through it",
                    db->path, holder);
    return FAIL(
        SDB_BUSY,
        "%s is open in another process: stop that process, or access the database through it",
        db->path);
}

/* The file has no database in it yet. */
static sdb_status open_empty(sdb_db *db)
{
    const unsigned flags = db->options.flags;

    if ((flags & (SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST)) && !(flags & SDB_OPEN_EMPTY_OK))
        return FAIL(SDB_INVALID, "%s is empty: no database has been created in it yet", db->path);
    TRY(sdb__db_unlock(db, true));
    return db->readonly ? run_in_memory(db, make_database) : make_with_marker(db);
}

/* Opens or makes the file of the handle. SDB_END: repeat it with `in_memory` set. */
static sdb_status open_file(sdb_db *db, bool in_memory)
{
    unsigned flags = db->options.flags, how = db->readonly ? 0 : IO_OPEN_WRITE;
    enum birth birth;
    uint64_t bytes;
    sdb_status status;

    if (!db->readonly && !(flags & SDB_OPEN_MUST_EXIST)) how |= IO_OPEN_CREATE;
    if (db->options.direct_io) how |= IO_OPEN_DIRECT;
    if (db->owns_io && flags & SDB_OPEN_NO_LOCKS) sdb__io_skip_locks(db->io);
    TRY(resolve_paths(db));
    TRY(sdb__io_open(db->io, db->real_path, how, &db->file));
    if (db->owns_io) sdb__io_inherit_access(db->io, db->file);
    if ((flags & SDB_OPEN_READONLY_FALLBACK) && !db->readonly &&
        sdb__io_is_write_protected(db->io, db->wal_folder))
        return FAIL(SDB_READONLY, "%s: its directory is write-protected", db->path);
    TRY((flags & SDB_OPEN_SHARED) && !(flags & SDB_OPEN_NO_LOCKS) ? sdb__share_join(db)
                                                                  : sdb__db_lock_file(db));
    if (db->guest) return SDB_OK;
    if (!db->is_memory) TRY(sdb__budget_join(db));
    TRY(sdb__io_size(db->file, &bytes));
    TRY(sdb__birth_judge(db->io, db->allocator, db->real_path, db->file, &birth));
    if ((bytes == 0 || birth != BIRTH_DONE) && sdb__share_is_lazy_reader(db)) return SDB_END;
    if (bytes == 0 || birth == BIRTH_CUT) return open_empty(db);
    if (flags & SDB_OPEN_MUST_MAKE) return FAIL(SDB_EXISTS, "%s already exists", db->path);
    TRY(sdb__db_unlock(db, false));
    if (in_memory) return run_in_memory(db, open_database);
    status = open_database(db);
    if (status == SDB_FULL ||
        (status == SDB_IO && (sdb_errno() == ENOSPC || sdb_errno() == EDQUOT)))
        return SDB_END;
    if (status != SDB_OK || birth == BIRTH_DONE || db->readonly) return status;
    return sdb__birth_end(db->io, db->allocator, db->real_path);
}

/* Everything after the choice of a backend. Takes the handle over: it is freed on failure. */
static sdb_status finish_open(sdb_db *db, bool in_memory, sdb_db **out_db)
{
    sdb_status status = open_file(db, in_memory);

    if (status == SDB_OK && db->guest) {
        sdb__erasure_watch_owner(db);
        *out_db = db;
        return SDB_OK;
    }
    db->versions.pager = db->pager;
    if (db->options.flags & SDB_OPEN_NO_THREADS)
        atomic_store(&db->last_sync_ns, sdb__clock_now_ns());
    if (sdb__share_was_overtaken(db)) status = SDB_END;
    if (status == SDB_OK) sdb__share_recovered(db);
    if (status == SDB_OK) status = sdb__replication_protect(db);
    if (status == SDB_OK) status = sdb__prepared_load(db);
    /* An owner that has come meanwhile may have been writing what seems damaged. */
    if (sdb__share_is_lazy_reader(db) &&
        (status == SDB_OK ? sdb__db_needs_owner(db) : status == SDB_CORRUPT))
        status = SDB_END;
    if (status == SDB_OK && !db->readonly && !sdb__share_is_lazy_reader(db))
        sdb__pager_watch_file(db->pager);
    if (status == SDB_OK) status = sdb__workers_start(db);
    if (status == SDB_OK) sdb__attached_recover(db);
    if (status == SDB_OK) status = sdb__keyspaces_tidy(db);
    if (status == SDB_OK) sdb__reaper_need(db);
    if (status == SDB_OK && db_is_writable(db)) sdb__lsm_tend(db);
    if (status != SDB_OK) {
        sdb__db_free(db);
        return status;
    }
    sdb__mmap_follow(db, db);
    sdb__budget_ready(db);
    sdb__share_ready(db);
    *out_db = db;
    return SDB_OK;
}

static enum io_access access_of(unsigned flags)
{
    if (flags & SDB_OPEN_READONLY) return IO_ACCESS_READ;
    return flags & SDB_OPEN_MUST_EXIST ? IO_ACCESS_WRITE : IO_ACCESS_CREATE;
}

/* The default backend uses io_uring only on sdb's own threads. */
static sdb_backend backend_of(const sdb_options *options)
{
    return options->backend == SDB_BACKEND_AUTO && (options->flags & SDB_OPEN_NO_THREADS)
               ? SDB_BACKEND_POSIX : options->backend;
}

/*
 * Opens once, with options that have been filled in; io NULL: a backend of its own. log_until: as
 * in the handle.
 */
static sdb_status open_once(struct io *io, const char *path, const sdb_options *filled,
                            struct log_shipper *shipper, uint64_t *log_until, bool in_memory,
                            sdb_db **out_db)
{
    sdb_db *db = NULL;
    sdb_status status = sdb__db_new(path, filled, &db);

    if (status == SDB_OK && !io) {
        db->is_memory = strcmp(path, ":memory:") == 0;
        if (db->is_memory) db->options.flags &= ~(unsigned)SDB_OPEN_NO_LOG;
        if (db->is_memory && filled->archive_folder)
            status = FAIL(SDB_INVALID, ":memory: has no log to archive");
    }
    if (status == SDB_OK && !io) {
        status = db->is_memory ? sdb__io_new_memory(db->allocator, &io)
                               : sdb__io_new_for_path(path, access_of(filled->flags),
                                                      backend_of(filled), db->allocator, &io);
        db->owns_io = status == SDB_OK;
    }
    if (status != SDB_OK) {
        if (db) sdb__db_free(db);
        return status;
    }
    db->io = io;
    db->shipper = shipper;
    db->log_until = log_until;
    return finish_open(db, in_memory, out_db);
}

/*
 * Where a commit of the log cannot be applied, all that came before it is, from the start again.
 * After SDB_END, the next attempt is not lazy, or else recovers in memory.
 */
static sdb_status open_filled(struct io *io, const char *path, const sdb_options *filled,
                              struct log_shipper *shipper, sdb_db **out_db)
{
    enum { REOPENS_MAX = 8 }; /* of a file that was replaced meanwhile */
    enum { RESTARTS_MAX = 1000 };
    uint64_t until = UINT64_MAX, before;
    unsigned reopens = 0, restarts = 0;
    bool discards = filled->flags & SDB_OPEN_DISCARD_LOG, in_memory = false;
    sdb_options options = *filled;
    sdb_status status;

    if (options.flags & SDB_OPEN_READONLY) options.flags &= ~SDB_OPEN_LAZY;
    do {
        before = until;
        status = open_once(io, path, &options, shipper, discards ? &until : NULL, in_memory,
                           out_db);
        if (status != SDB_END) continue;
        if (++restarts == RESTARTS_MAX)
            return FAIL(SDB_BUSY, "%s has changed during each of %d attempts to open it", path,
                        RESTARTS_MAX);
        in_memory = !(options.flags & SDB_OPEN_LAZY);
        options.flags &= ~SDB_OPEN_LAZY;
    } while (status == SDB_END || (status == SDB_CORRUPT && until < before) ||
             (status == SDB_BUSY && sdb_errno() == ESTALE && reopens++ < REOPENS_MAX));
    if (status == SDB_OK) (*out_db)->log_until = NULL;
    return status;
}

sdb_status sdb__db_open(struct io *io, const char *path, const sdb_options *options,
                        sdb_db **out_db)
{
    sdb_options filled;

    TRY(sdb__options_fill(options, &filled));
    return open_filled(io, path, &filled, NULL, out_db);
}

sdb_status sdb__db_open_shipped(const char *path, const sdb_options *options,
                                struct log_shipper *shipper, sdb_db **out_db)
{
    sdb_options filled;

    TRY(sdb__options_fill(options, &filled));
    return open_filled(NULL, path, &filled, shipper, out_db);
}

sdb_status sdb_open(const char *path, const sdb_options *options, sdb_db **out_db)
{
    sdb_options filled;
    sdb_status status;

    if (!path || !out_db) return FAIL(SDB_INVALID, "sdb_open: an argument is NULL");
    if (!*path) return FAIL(SDB_INVALID, "sdb_open: the path is empty");
    TRY(sdb__options_fill(options, &filled));
    status = open_filled(NULL, path, &filled, NULL, out_db);
    if (status != SDB_READONLY || !(filled.flags & SDB_OPEN_READONLY_FALLBACK)) return status;
    filled.flags |= SDB_OPEN_READONLY;
    if (access(path, F_OK) != 0) return status; /* it could not be created: that is the error */
    return open_filled(NULL, path, &filled, NULL, out_db);
}

sdb_status sdb_checkpoint(sdb_db *db)
{
    enum erasure_delay delay;

    if (!db) return FAIL(SDB_INVALID, "sdb_checkpoint: db is NULL");
    TRY(sdb__db_alive(db));
    if (db->readonly)
        return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    TRY(sdb__erasure_checkpoint(db, &delay));
    return sdb__erasure_report(db, delay);
}

const char *sdb_path(const sdb_db *db)
{
    return db->parent ? sdb_path(db->parent) : db->real_path;
}

int sdb_is_readonly(const sdb_db *db)
{
    return db->readonly;
}
