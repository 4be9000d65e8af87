/* SPDX-License-Identifier: Apache-2.0 */
/*
 * open.c: opening, making, closing a database; the handle's life and death.
 *
 * Idea: the file says whether there is a log to recover from; a handle begins one with its first
 * commit, and a clean close ends it. A new database is made under a marker (birth.h).
 * Invariants: I1 the file is locked before a byte of it is judged. I2 after a clean close the file
 *   alone is the database. I3 a dead handle changes nothing more on disk.
 * Costs: opening reads the page map and the catalog; making syncs four times.
 * Not here: recovery (recover.c), checkpoints (checkpoint_run.c).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/btree/node_dense.h"
#include "index/kv/core/above.h"
#include "index/kv/core/birth.h"
#include "index/kv/txn/merge.h"
#include "index/kv/core/dict.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/packing.h"
#include "wal/wal_archive.h"

#ifndef PACKAGE_VERSION
#define PACKAGE_VERSION "0"
#endif

static const uint64_t megabyte = 1024 * 1024;

enum { TXN_MEMORY_LEAST = 4096, SCAN_THREADS_MOST = 16 };

const char *sdb_version(void)
{
    return PACKAGE_VERSION;
}

/* Four times what is written between checkpoints, within reason. */
static uint64_t default_log_limit(uint64_t checkpoint_bytes)
{
    if (checkpoint_bytes < megabyte / 4) return megabyte;
    return checkpoint_bytes < UINT64_MAX / 4 ? 4 * checkpoint_bytes : UINT64_MAX;
}

/* A sixth of the cache, for there may be two that are filled, and what is read needs the rest. */
static uint64_t default_lsm_memory(uint64_t cache_bytes)
{
    return cache_bytes / 6 < 64 * megabyte ? cache_bytes / 6 : 64 * megabyte;
}

/* One of `part` processors, at least 1. */
static unsigned default_threads(long part, unsigned most)
{
    long count = sysconf(_SC_NPROCESSORS_ONLN) / part;

    return count < 1 ? 1 : count > (long)most ? most : (unsigned)count;
}

/* Programs ask for more than there is, to say "all"; the kernel's cache of the file needs some. */
static uint64_t within_memory(uint64_t bytes)
{
    uint64_t half = (uint64_t)sysconf(_SC_PHYS_PAGES) / 2 * (uint64_t)sysconf(_SC_PAGESIZE);

    return bytes < half ? bytes : half;
}

sdb_status sdb__options_fill(const sdb_options *given, sdb_options *out)
{
    sdb_options o = {0};

    if (given) {
        if (given->size < sizeof(size_t) + sizeof(unsigned))
            return FAIL(SDB_INVALID, "options: size is not set: begin with SDB_OPTIONS_INIT");
        memcpy(&o, given, given->size < sizeof o ? given->size : sizeof o);
    }
    o.size = sizeof o;
    if (!o.page_size) o.page_size = 8192;
    if (!o.cache_bytes) o.cache_bytes = 256 * megabyte;
    if (o.cache_most_bytes) o.cache_most_bytes = within_memory(o.cache_most_bytes);
    if (!o.checkpoint_bytes) o.checkpoint_bytes = 256 * megabyte;
    if (!o.log_limit_bytes) o.log_limit_bytes = default_log_limit(o.checkpoint_bytes);
    if (!o.version_bytes) o.version_bytes = 1024 * megabyte;
    if (!o.txn_memory_bytes) o.txn_memory_bytes = 64 * megabyte;
    if (!o.lsm_memory_bytes) o.lsm_memory_bytes = default_lsm_memory(o.cache_bytes);
    if (!o.merge_threads) o.merge_threads = default_threads(2, LSM_PARTS_MOST);
    if (!o.scan_threads) o.scan_threads = default_threads(1, SCAN_THREADS_MOST);
    if (o.flags & SDB_OPEN_NO_THREADS) o.scan_threads = 1;
    if (!o.durability) o.durability = SDB_DURABILITY_FULL;
    if (!o.group_interval_ms) o.group_interval_ms = 100;
    if (!o.allocator) o.allocator = &sdb__mem_default;
    if (o.page_size < PAGE_SIZE_LEAST || o.page_size > PAGE_SIZE_MOST ||
        (o.page_size & (o.page_size - 1)) != 0)
        return FAIL(SDB_INVALID, "options: page size %u: it must be a power of two from %d to %d",
                    o.page_size, PAGE_SIZE_LEAST, PAGE_SIZE_MOST);
    if (o.cache_bytes < megabyte)
        return FAIL(SDB_INVALID, "options: a cache of %" PRIu64 " bytes: it must have at least "
                    "1 MiB", o.cache_bytes);
    if (o.log_limit_bytes < megabyte)
        return FAIL(SDB_INVALID, "options: a log limit of %" PRIu64 " bytes: it must be at least "
                    "1 MiB", o.log_limit_bytes);
    if (o.txn_memory_bytes < TXN_MEMORY_LEAST)
        return FAIL(SDB_INVALID, "options: %" PRIu64 " bytes of memory for a transaction: it must "
                    "be at least 4 KiB", o.txn_memory_bytes);
    if (o.lsm_memory_bytes < TXN_MEMORY_LEAST)
        return FAIL(SDB_INVALID, "options: %" PRIu64 " bytes of memory for what LSM keyspaces "
                    "gather: it must be at least 4 KiB", o.lsm_memory_bytes);
    if (o.merge_threads > LSM_PARTS_MOST)
        return FAIL(SDB_INVALID, "options: %u threads to merge with: at most %d", o.merge_threads,
                    LSM_PARTS_MOST);
    if (o.scan_threads > SCAN_THREADS_MOST)
        return FAIL(SDB_INVALID, "options: %u threads to read with: at most %d", o.scan_threads,
                    SCAN_THREADS_MOST);
    if (o.durability > SDB_DURABILITY_NONE || o.durability < SDB_DURABILITY_DEFAULT)
        return FAIL(SDB_INVALID, "options: durability %d is unknown", (int)o.durability);
    if (o.cache_policy > SDB_CACHE_TINYLFU || o.cache_policy < SDB_CACHE_DEFAULT)
        return FAIL(SDB_INVALID, "options: cache policy %d is unknown", (int)o.cache_policy);
    if (o.log_compression != SDB_COMPRESSION_NONE && o.log_compression != SDB_COMPRESSION_LZ4)
        return FAIL(SDB_INVALID, "options: the log can be compressed with LZ4 or not at all, not "
                    "with %d", (int)o.log_compression);
    if (o.archive_folder && !*o.archive_folder)
        return FAIL(SDB_INVALID, "options: the archive folder's name is empty");
    if (!o.allocator->resize)
        return FAIL(SDB_INVALID, "options: the allocator has no resize function");
    TRY(sdb__merge_judge_options(&o));
    *out = o;
    return SDB_OK;
}

sdb_status sdb__db_alive(sdb_db *db)
{
    int dead = atomic_load_explicit(&db->dead, memory_order_acquire);

    if (dead == SDB_OK) return SDB_OK;
    return FAIL((sdb_status)dead, "%s: the handle is dead (%s): close it and open it again",
                db->path, db->dead_text);
}

sdb_status sdb__db_kill(sdb_db *db, sdb_status status)
{
    if (status != SDB_CORRUPT && status != SDB_FULL && status != SDB_NOMEM) status = SDB_IO;
    (void)pthread_mutex_lock(&db->dead_lock);
    if (atomic_load(&db->dead) == SDB_OK) {
        (void)snprintf(db->dead_text, sizeof db->dead_text, "%s", sdb_errmsg());
        atomic_store_explicit(&db->dead, (int)status, memory_order_release);
    }
    (void)pthread_mutex_unlock(&db->dead_lock);
    return status;
}

static void init_locks(sdb_db *db)
{
    (void)pthread_mutex_init(&db->reap_lock, NULL);
    (void)pthread_mutex_init(&db->checkpoint_lock, NULL);
    (void)pthread_mutex_init(&db->merge_lock, NULL);
    (void)pthread_mutex_init(&db->commit_lock, NULL);
    (void)pthread_mutex_init(&db->snapshot_lock, NULL);
    (void)pthread_mutex_init(&db->keyspace_lock, NULL);
    (void)pthread_mutex_init(&db->dead_lock, NULL);
    (void)pthread_mutex_init(&db->stream_lock, NULL);
    (void)pthread_cond_init(&db->snapshot_cond, NULL);
    sdb__worker_init(&db->checkpointer);
    sdb__worker_init(&db->keeper);
    sdb__worker_init(&db->reaper);
    sdb__worker_init(&db->tender);
}

static void done_locks(sdb_db *db)
{
    sdb__worker_done(&db->tender);
    sdb__worker_done(&db->reaper);
    sdb__worker_done(&db->keeper);
    sdb__worker_done(&db->checkpointer);
    (void)pthread_cond_destroy(&db->snapshot_cond);
    (void)pthread_mutex_destroy(&db->stream_lock);
    (void)pthread_mutex_destroy(&db->dead_lock);
    (void)pthread_mutex_destroy(&db->keyspace_lock);
    (void)pthread_mutex_destroy(&db->snapshot_lock);
    (void)pthread_mutex_destroy(&db->commit_lock);
    (void)pthread_mutex_destroy(&db->merge_lock);
    (void)pthread_mutex_destroy(&db->checkpoint_lock);
    (void)pthread_mutex_destroy(&db->reap_lock);
}

/* path + suffix. Owned. */
static char *with_suffix(const sdb_db *db, const char *suffix)
{
    size_t size = strlen(db->path) + strlen(suffix) + 1;
    char *text = sdb__mem_alloc(db->allocator, size);

    if (text) (void)snprintf(text, size, "%s%s", db->path, suffix);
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
    init_locks(db);
    sdb__dictionaries_init(&db->dictionaries, db->allocator);
    sdb__versions_init(&db->versions, db->allocator, NULL);
    db->path = sdb__mem_strdup(db->allocator, path);
    if (db->path) db->wal_folder = with_suffix(db, "-wal");
    TRY(sdb_trie_new(db->allocator, &db->names));
    if (options->archive_folder)
        db->archive = sdb__mem_strdup(db->allocator, options->archive_folder);
    db->options.archive_folder = db->archive;
    if (options->merge_rate) {
        const sdb_rate rate = {SDB_RATE_QUEUE, options->merge_rate, SDB_SECOND_NS, UINT64_MAX};

        TRY(sdb_limiter_new(db->allocator, &rate, 1, &db->merge_pace));
    }
    db->merge_threads = options->flags & SDB_OPEN_NO_THREADS ? 1 : options->merge_threads;
    return db->wal_folder && (db->archive || !options->archive_folder) ? SDB_OK : SDB_NOMEM;
}

/* Frees a handle in any state of completion; writes nothing. */
void sdb__db_free(sdb_db *db)
{
    sdb_allocator allocator = db->own_allocator;
    sdb_db *parent = db->parent;

    sdb__workers_stop(db);
    sdb_workers_free(db->mergers);
    sdb_workers_free(db->scanners);
    sdb_limiter_free(db->merge_pace);
    sdb_breaker_free(db->archive_breaker);
    sdb__txns_done(db);
    sdb__versions_done(&db->versions);
    sdb__keyspaces_done(db);
    sdb__buffer_done(db->allocator, &db->reaping.place);
    sdb__wal_close(atomic_load(&db->wal));
    sdb__pager_close(db->pager);
    sdb__dicts_done(db);
    if (!parent) sdb__io_close(db->file);
    if (db->owns_io) sdb__io_free(db->io);
    sdb__mem_free(db->allocator, db->archive);
    sdb__mem_free(db->allocator, db->wal_folder);
    sdb__mem_free(db->allocator, db->path);
    done_locks(db);
    sdb__mem_free(&allocator, db);
    if (parent) sdb__named_closed(parent);
}

static struct pager_options pager_options(sdb_db *db)
{
    return (struct pager_options){.io = db->io, .file = db->file, .allocator = db->allocator,
                                  .cache_bytes = db->options.cache_bytes,
                                  .cache_most_bytes = db->options.cache_most_bytes,
                                  .cache_policy = db->options.cache_policy,
                                  .readonly = db->readonly, .verify = sdb__node_verify,
                                  .packing = sdb__packing_of_page, .packing_context = db,
                                  .dictionaries = &db->dictionaries,
                                  .dense = &sdb__node_dense};
}

/* Writes an empty database into the empty file. */
static sdb_status make_database(sdb_db *db)
{
    struct pager_options options = pager_options(db);
    struct superblock first = {.page_size = db->options.page_size};
    uint64_t id[2] = {sdb__random_seed(), sdb__random_seed()};

    memcpy(first.database_id, id, sizeof first.database_id);
    first.made_ms = sdb__pager_now_ms();
    TRY(sdb__pager_create(&options, &first, &db->pager));
    db->catalog = (struct btree){.pager = db->pager, .id = CATALOG_TREE};
    TRY(sdb__btree_make(db->pager, CATALOG_TREE, &db->catalog.root));
    db->changed = true;
    db->next_keyspace = CATALOG_TREE + 1;
    return sdb__db_checkpoint(db, true);
}

/* Makes a database under its marker, which goes when the database is durable. */
static sdb_status make_with_marker(sdb_db *db)
{
    TRY(sdb__wal_remove(db->io, db->wal_folder)); /* first, for it may be in use */
    TRY(sdb__birth_begin(db->io, db->allocator, db->path));
    TRY(sdb__io_truncate(db->file, 0));
    TRY(make_database(db));
    return sdb__birth_end(db->io, db->allocator, db->path);
}

/*
 * The readable superblock says that there is no log, but the other one is damaged, and may have
 * been the newer and have named one. *log_id is left alone if there is none.
 */
static sdb_status find_log(sdb_db *db, uint64_t *log_id)
{
    struct wal_identity identity;
    sdb_status status = sdb__wal_find(db->io, db->wal_folder,
                                      sdb__pager_superblock(db->pager)->database_id, db->lsn,
                                      &identity);

    if (status == SDB_OK) *log_id = identity.log_id;
    if (status == SDB_NOTFOUND ||
        (status == SDB_CORRUPT && (db->options.flags & SDB_OPEN_DISCARD_LOG)))
        return SDB_OK;
    return status;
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
    return sdb__keyspaces_load(db);
}

static sdb_status any_name(void *context, const char *name)
{
    (void)context;
    (void)name;
    return SDB_OK;
}

/*
 * While there is a log the handle before has not ended cleanly, perhaps because the newest
 * superblock could not be made durable: then the one before it still needs the log, and its pages.
 */
static sdb_status confirm_superblock(sdb_db *db, uint64_t log_id)
{
    sdb_status status = SDB_OK;

    if (!log_id) status = sdb__io_folder_list(db->io, db->wal_folder, any_name, NULL);
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    return MUTANT(failed_sync_believed) ? SDB_OK : sdb__pager_confirm(db->pager);
}

/* Opens what is there, recovering it if need be. */
static sdb_status open_database(sdb_db *db)
{
    struct pager_options options = pager_options(db);
    uint64_t log_id;

    TRY(sdb__pager_open(&options, &db->pager));
    TRY(sdb__db_load(db));
    log_id = sdb__pager_superblock(db->pager)->log_id;
    if (!db->readonly) TRY(confirm_superblock(db, log_id));
    if (log_id == 0 && sdb__pager_is_lame(db->pager)) TRY(find_log(db, &log_id));
    if (log_id && db->readonly)
        return FAIL(SDB_READONLY, "%s was not closed cleanly and must be recovered: open it once "
                    "for writing", db->path);
    if (log_id) return sdb__recover(db, log_id);
    if (db->readonly) return SDB_OK;
    TRY(sdb__wal_remove(db->io, db->wal_folder));
    db->changed = sdb__pager_is_lame(db->pager); /* a crash tore a superblock: write both anew */
    return db->changed ? sdb__db_checkpoint(db, true) : SDB_OK;
}

static sdb_status lock_file(sdb_db *db)
{
    int64_t holder = 0;
    sdb_status status = sdb__io_lock(db->file,
                                     db->readonly || MUTANT(writer_takes_a_readers_lock)
                                         ? IO_LOCK_SHARED : IO_LOCK_EXCLUSIVE, &holder);

    if (status != SDB_BUSY) return status;
    if (holder > 0)
        return FAIL(SDB_BUSY, "%s is open in process %" PRId64 ": end that process, or go through "
                    "it", db->path, holder);
    return FAIL(SDB_BUSY, "%s is open in another process: end that process, or go through it",
                db->path);
}

/* Opens or makes the file of the handle. */
static sdb_status open_file(sdb_db *db)
{
    unsigned flags = db->options.flags, how = db->readonly ? 0 : IO_OPEN_WRITE;
    enum birth birth;
    uint64_t bytes;

    if (!db->readonly && !(flags & SDB_OPEN_MUST_EXIST)) how |= IO_OPEN_CREATE;
    if (db->options.direct_io) how |= IO_OPEN_DIRECT;
    TRY(sdb__io_open(db->io, db->path, how, &db->file));
    TRY(lock_file(db));
    TRY(sdb__io_size(db->file, &bytes));
    TRY(sdb__birth_judge(db->io, db->allocator, db->path, db->file, &birth));
    if (bytes == 0 || birth == BIRTH_CUT) {
        if (!db->readonly && !(flags & SDB_OPEN_MUST_EXIST)) return make_with_marker(db);
        return FAIL(SDB_INVALID, "%s is empty: it is no sdb database yet", db->path);
    }
    if (flags & SDB_OPEN_MUST_MAKE) return FAIL(SDB_EXISTS, "%s exists already", db->path);
    TRY(open_database(db));
    if (birth == BIRTH_DONE || db->readonly) return SDB_OK;
    return sdb__birth_end(db->io, db->allocator, db->path);
}

/* Everything after the choice of a backend. Takes the handle over: it is freed on failure. */
static sdb_status finish_open(sdb_db *db, sdb_db **out_db)
{
    sdb_status status = open_file(db);

    db->versions.pager = db->pager;
    atomic_store(&db->last_sync_ns, sdb__clock_now_ns());
    if (status == SDB_OK) status = sdb__workers_start(db);
    if (status == SDB_OK) status = sdb__keyspaces_tidy(db);
    if (status == SDB_OK) sdb__reaper_need(db);
    if (status == SDB_OK) sdb__lsm_tend(db);
    if (status != SDB_OK) {
        sdb__db_free(db);
        return status;
    }
    *out_db = db;
    return SDB_OK;
}

/*
 * Opens once, with options that have been filled in; io NULL: a backend of its own. log_until: as
 * in the handle.
 */
static sdb_status open_once(struct io *io, const char *path, const sdb_options *filled,
                            uint64_t *log_until, sdb_db **out_db)
{
    sdb_db *db = NULL;
    sdb_status status = sdb__db_new(path, filled, &db);

    if (status == SDB_OK && !io) {
        db->is_memory = strcmp(path, ":memory:") == 0;
        if (db->is_memory && db->archive)
            status = FAIL(SDB_INVALID, ":memory: has no log that could be archived");
    }
    if (status == SDB_OK && !io) {
        status = db->is_memory ? sdb__io_new_memory(db->allocator, &io)
                               : sdb__io_new(filled->backend, db->allocator, &io);
        db->owns_io = status == SDB_OK;
    }
    if (status != SDB_OK) {
        if (db) sdb__db_free(db);
        return status;
    }
    db->io = io;
    db->log_until = log_until;
    return finish_open(db, out_db);
}

/* Where a commit of the log cannot be applied, all that came before it is, from the start again. */
static sdb_status open_filled(struct io *io, const char *path, const sdb_options *filled,
                              sdb_db **out_db)
{
    uint64_t until = UINT64_MAX, before;
    bool discards = filled->flags & SDB_OPEN_DISCARD_LOG;
    sdb_status status;

    do {
        before = until;
        status = open_once(io, path, filled, discards ? &until : NULL, out_db);
    } while (status == SDB_CORRUPT && until < before);
    if (status == SDB_OK) (*out_db)->log_until = NULL;
    return status;
}

sdb_status sdb__db_open(struct io *io, const char *path, const sdb_options *options,
                        sdb_db **out_db)
{
    sdb_options filled;

    TRY(sdb__options_fill(options, &filled));
    return open_filled(io, path, &filled, out_db);
}

sdb_status sdb_open(const char *path, const sdb_options *options, sdb_db **out_db)
{
    sdb_options filled;

    if (!path || !out_db) return FAIL(SDB_INVALID, "sdb_open: an argument is NULL");
    if (!*path) return FAIL(SDB_INVALID, "sdb_open: the path is empty");
    TRY(sdb__options_fill(options, &filled));
    return open_filled(NULL, path, &filled, out_db);
}

/* Archives what is still in the log. It must be there before the file says that there is none. */
static sdb_status archive_log(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);
    struct wal_identity identity = {.log_id = db->log_id};

    if (!db->archive || !wal) return SDB_OK;
    memcpy(identity.database_id, sdb__pager_superblock(db->pager)->database_id,
           sizeof identity.database_id);
    if (sdb__wal_sync(wal, sdb__wal_end(wal)) != SDB_OK) return sdb__db_kill(db, SDB_IO);
    return sdb__wal_archive_rest(db->io, db->allocator, db->wal_folder, &identity,
                                 sdb__wal_end(wal), db->archive);
}

/* The clean end: a checkpoint that needs no log, and no log. */
static sdb_status close_cleanly(sdb_db *db)
{
    struct wal *wal;
    sdb_status archived, kept;

    TRY(sdb__db_alive(db));
    if (db->readonly || db->is_memory) return SDB_OK;
    archived = archive_log(db);
    if (archived != SDB_CORRUPT) TRY(archived); /* else the log could not be replayed either */
    (void)pthread_mutex_lock(&db->commit_lock);
    kept = sdb__lsm_keep_all_figures(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(kept);
    TRY(sdb__db_checkpoint(db, true));
    TRY(archived);
    wal = atomic_exchange(&db->wal, NULL);
    sdb__wal_close(wal);
    if (wal) TRY(sdb__wal_remove(db->io, db->wal_folder));
    TRY(sdb__pager_shrink_file(db->pager));
    return db->options.flags & SDB_OPEN_KEEP_SPACE ? SDB_OK : sdb__pager_give_rest(db->pager);
}

sdb_status sdb_close(sdb_db *db)
{
    uint64_t open, opened;
    bool streaming;
    sdb_status status;

    if (!db) return SDB_OK;
    (void)pthread_mutex_lock(&db->snapshot_lock);
    open = db->transaction_count;
    opened = db->opened;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    if (open)
        return FAIL(SDB_BUSY, "%s: %" PRIu64 " transactions are still open: end them first (a "
                    "get queue counts as one)",
                    db->path, open);
    if (opened)
        return FAIL(SDB_BUSY, "%s: %" PRIu64 " snapshots of it are still open: close them first",
                    db->path, opened);
    (void)pthread_mutex_lock(&db->stream_lock);
    streaming = db->streams != NULL;
    (void)pthread_mutex_unlock(&db->stream_lock);
    if (streaming)
        return FAIL(SDB_BUSY, "%s: a change stream is still open: close it first", db->path);
    sdb__workers_stop(db);
    status = close_cleanly(db);
    sdb__db_free(db);
    return status;
}

sdb_status sdb_checkpoint(sdb_db *db)
{
    if (!db) return FAIL(SDB_INVALID, "sdb_checkpoint: db is NULL");
    TRY(sdb__db_alive(db));
    if (db->readonly)
        return FAIL(SDB_READONLY, "%s is open for reading only", db->path);
    return sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL);
}

/* ---- for the floors above ----------------------------------------------------------------- */

sdb_status sdb__db_grow_cache(sdb_db *db, uint64_t bytes)
{
    return sdb__pager_grow(db->pager, bytes);
}

uint64_t sdb__db_pages(const sdb_db *db)
{
    return sdb__pager_asked(db->pager);
}

const sdb_allocator *sdb__db_allocator(const sdb_db *db)
{
    return db->allocator;
}

const sdb_options *sdb__db_options(const sdb_db *db)
{
    return &db->options;
}

const char *sdb__db_path(const sdb_db *db)
{
    return db->path;
}

sdb_durability sdb__db_durability(const sdb_db *db)
{
    return db->options.durability;
}

bool sdb__db_is_readonly(const sdb_db *db)
{
    return db->readonly;
}

sdb_status sdb__db_scanners(sdb_db *db, sdb_workers **out)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
    sdb_workers *made, *there = atomic_load(&db->scanners);

    if (db->options.scan_threads < 2) return SDB_END;
    if (!there) {
        options.threads = db->options.scan_threads - 1;
        TRY(sdb_workers_new(db->allocator, &options, &made));
        if (atomic_compare_exchange_strong(&db->scanners, &there, made))
            there = made;
        else
            sdb_workers_free(made);
    }
    *out = there;
    return SDB_OK;
}

bool sdb__db_is_unused(const sdb_db *db)
{
    return sdb__snapshot_visible(db) == 0;
}

/* It is held open for reading meanwhile: so nobody commits between the look and the removal. */
sdb_status sdb__db_remove_unused(const sdb_allocator *allocator, const char *path)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_NO_THREADS;
    options.allocator = allocator;
    TRY(sdb_open(path, &options, &db));
    status = sdb__db_is_unused(db) ? sdb__io_remove(db->io, path)
                                   : FAIL(SDB_EXISTS, "%s is there, and has been written to", path);
    ASIDE(sdb_close(db));
    return status;
}

unsigned sdb__db_count_sql(sdb_db *db, int change)
{
    return atomic_fetch_add(&db->sql_connections, (unsigned)change);
}

void sdb__db_count_sql_commit(sdb_db *db)
{
    atomic_fetch_add_explicit(&db->sql_commits, 1, memory_order_release);
}

uint64_t sdb__db_sql_commits(const sdb_db *db)
{
    return atomic_load_explicit(&db->sql_commits, memory_order_acquire);
}
