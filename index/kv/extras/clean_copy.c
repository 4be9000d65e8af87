/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clean_copy.c: a copy of the entries that one snapshot sees, as a database of its own.
 *
 * The file cannot be copied as it is, because the unused bytes of its pages, their separators and
 * the older runs of an LSM keyspace have deleted data. So each keyspace is written again
 * (unlogged_copy.c). Data models also keep deleted rows in live entries, which the caller purges.
 *
 * The copy has the keyspace ids, the commit number and the log position of its source, and is a
 * backup like that of sdb_backup. If a keyspace is renamed or a purge commits, the source's log no
 * longer applies to it, so it gets a database id of its own.
 *
 * Invariants: I1 the source is only read. I2 the file has no superblock, and so is no database,
 *   before it is complete and closed. I3 a failure leaves no file.
 * Costs: a scan of the source, a write of the copy, and COPY_CACHE_BYTES of memory.
 */
#include "index/kv/extras/clean_copy.h"

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/io/overlay.h"
#include "engine/pager/backup_mark.h"
#include "engine/pager/pager_erase.h"
#include "engine/pager/partial_map.h"
#include "engine/pager/space.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/db/content_features.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/recovery/backup.h"

enum { COPY_CACHE_BYTES = 8 << 20, COPY_LOG_BYTES = 16 << 20 };
#define TEMPORARY_MEMORY_BYTES TUNABLE("temporary_db_memory_bytes", 256 << 20, 2 << 20)
enum { FREE_SHARE = 16 }; /* a copy with more free space than this part of it is vacuumed */

#define IMAGE_PATH "/image"

/* A keyspace of the source, with the settings that it had at the snapshot. */
struct copied_keyspace {
    sdb_keyspace *source; /* held */
    uint32_t id, packing;
    uint64_t ttl_ms, dictionary_bytes;
};

struct clean_copy {
    const struct clean_copy_options *options;
    const sdb_allocator *allocator;
    struct backup_source target; /* only its io and path */
    sdb_txn *txn;                /* on the source */
    struct superblock position; /* of its snapshot */
    struct copied_keyspace *keyspaces;
    size_t keyspace_count, keyspace_capacity;
    uint32_t next_keyspace;
    sdb_db *db; /* the copy */
    struct unlogged_copy fill;
    uint64_t total_bytes;
    bool has_renamed;
};

/* ---- the snapshot ------------------------------------------------------------------------- */

static struct copied_keyspace describe_source(sdb_keyspace *keyspace)
{
    const sdb_db *db = keyspace->db;
    const struct lsm *lsm = keyspace->lsm;
    struct copied_keyspace k = {keyspace, keyspace->tree.id, keyspace->state->packing,
                                atomic_load(&keyspace->state->ttl_ms), 0};

    if (lsm)
        k.packing |= ((uint32_t)SDB_ENGINE_LSM + lsm->strategy) << PACKING_ENGINE |
                     (uint32_t)lsm->filter_prefix << PACKING_PREFIX;
    for (size_t i = 0; i < db->dict_count; i++)
        if (db->dicts[i].keyspace == k.id) k.dictionary_bytes = db->dicts[i].size;
    return k;
}

static sdb_status list_source_keyspaces(struct clean_copy *c, sdb_db *db)
{
    ASSERT_HELD(&db->commit_lock);
    ASSERT_HELD(&db->keyspace_lock);
    TRY(sdb__mem_reserve(c->allocator, &c->keyspaces, &c->keyspace_capacity, db->keyspace_count,
                         sizeof *c->keyspaces));
    for (size_t i = 0; i < db->keyspace_count; i++) {
        sdb_keyspace *keyspace = db->keyspaces[i];

        if (atomic_load(&keyspace->dropped) || keyspace_is_hidden(keyspace) ||
            !keyspace->tree.pager)
            continue;
        sdb__keyspace_hold(keyspace);
        c->keyspaces[c->keyspace_count++] = describe_source(keyspace);
    }
    c->next_keyspace = db->next_keyspace;
    return SDB_OK;
}

/* Sets the fields that tell which database the copy is of, and as of when. */
static void note_position(struct superblock *s, sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    ASSERT_HELD(&db->commit_lock);
    sdb__pager_pin(db->pager, s);
    sdb__pager_unpin(db->pager);
    if (s->commit != db->last_commit) {
        s->commit = db->last_commit;
        s->lsn = wal ? sdb__wal_end(wal) : db->lsn;
        s->lsn_skipped = 0;
        s->history = wal && s->lsn > db->log_first ? db->log_id : db->history;
    }
    s->is_backup = true;
    s->sequence = s->log_id = s->directory_place = s->directory_checksum = s->chunks = 0;
    s->page_limit = s->catalog_root = s->end_block = 0;
    s->kept_place = s->kept_checksum = s->kept_count = s->features = 0;
    s->log_is_optional = s->owes_erasure = s->is_erased = false;
}

/* No commit comes between the snapshot and its description. SDB_END: `db` has become a guest. */
static sdb_status begin_reading(struct clean_copy *c, sdb_db *db)
{
    struct wal *wal;
    sdb_status status;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &c->txn));
    if (db->guest) return SDB_END;
    (void)pthread_mutex_lock(&db->commit_lock);
    sdb__snapshot_close(db, &c->txn->snapshot);
    sdb__snapshot_open(db, &c->txn->snapshot);
    note_position(&c->position, db);
    wal = atomic_load(&db->wal);
    (void)pthread_mutex_lock(&db->keyspace_lock);
    status = db->guest ? SDB_END : list_source_keyspaces(c, db);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(status);
    TRY(sdb__db_alive(db));
    TRY(sdb__pager_load_map(db->pager));
    c->total_bytes = sdb__pager_content_bytes(db->pager);
    /* The archive must not lose a commit that the copy has. */
    if (wal && db->archive && sdb__wal_sync(wal, c->position.lsn) != SDB_OK)
        return sdb__db_kill(db, SDB_IO);
    return SDB_OK;
}

static void end_reading(struct clean_copy *c)
{
    for (size_t i = 0; i < c->keyspace_count; i++) {
        sdb__keyspace_release(c->keyspaces[i].source);
        c->keyspaces[i].source = NULL;
    }
    sdb_txn_abort(c->txn);
    c->txn = NULL;
}

/* ---- entries ------------------------------------------------------------------------------ */

static sdb_status report_copied(void *context, uint64_t done_bytes)
{
    struct clean_copy *c = context;
    const struct clean_copy_options *o = c->options;

    if (c->total_bytes < done_bytes) c->total_bytes = done_bytes; /* it is only an estimate */
    if (!o->progress || !o->progress(o->context, done_bytes, c->total_bytes)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the backup was cancelled");
}

static sdb_status copy_one_keyspace(struct clean_copy *c, const struct copied_keyspace *k)
{
    const struct clean_copy_renaming *renaming = c->options->renaming;
    char renamed[SDB_KEYSPACE_NAME_MAX + 1];
    const char *text = renaming ? renamed : k->source->name;
    sdb_db *db = c->db;
    sdb_status status;

    if (renaming) renaming->name(c->options->purge_context, k->source->name, renamed);
    if (strcmp(text, k->source->name) != 0) c->has_renamed = true;
    const struct bytes name = {(const uint8_t *)text, strlen(text)};

    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__keyspace_apply_make(db, k->id, name, k->packing, db->last_commit);
    sdb_keyspace *target = sdb__keyspace_by_id(db, k->id);

    if (status == SDB_OK) status = sdb__keyspace_apply_ttl(target, k->ttl_ms);
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(status);
    status = renaming ? renaming->fill(c->options->purge_context, &c->fill, k->source, target)
                      : SDB_END;
    return status == SDB_END ? sdb__unlogged_copy_keyspace(&c->fill, k->source, target) : status;
}

static sdb_options options_of_copy(const sdb_db *source, uint32_t page_size)
{
    return (sdb_options){.size = sizeof(sdb_options), .allocator = source->allocator,
                         .flags = SDB_OPEN_NO_THREADS | SDB_OPEN_KEEP_SPACE |
                                  (source->options.flags & SDB_OPEN_SQLITE_NAMES),
                         .page_size = page_size, .cache_bytes = COPY_CACHE_BYTES,
                         .checkpoint_bytes = COPY_LOG_BYTES, .durability = SDB_DURABILITY_NONE,
                         .encryption_key = source->options.encryption_key};
}

static sdb_status create_copy(struct clean_copy *c, const sdb_db *source)
{
    sdb_options options = options_of_copy(source, c->position.page_size), filled;

    options.allocator = c->allocator;
    TRY(sdb__options_fill(&options, &filled));
    TRY(sdb__db_new(c->target.path, &filled, &c->db));
    c->db->io = c->target.io;
    return sdb__db_begin_unstored(c->db, &c->position);
}

static sdb_status fill_copy(struct clean_copy *c, sdb_db *source)
{
    const struct clean_copy_renaming *renaming = c->options->renaming;

    TRY(begin_reading(c, source));
    if (renaming) TRY(renaming->begin(c->options->purge_context, source, c->txn));
    TRY(create_copy(c, source));
    TRY(sdb__db_inherit_features(c->db, source));
    /* A split leaves bytes behind of entries that a purge may remove. */
    sdb__pager_set_erasing(c->db->pager, true);
    c->db->next_keyspace = c->next_keyspace;
    c->fill.from = c->txn;
    c->fill.to = c->db;
    TRY(report_copied(c, c->fill.done_bytes));
    for (size_t i = 0; i < c->keyspace_count; i++) TRY(copy_one_keyspace(c, &c->keyspaces[i]));
    return sdb__prepared_load(c->db);
}

/* ---- what is deleted but still in entries ------------------------------------------------- */

/* Upkeep reports an unreadable page as damage. For a backup, that would blame the source. */
static sdb_status require_no_delay(const sdb_db *copy, enum erasure_delay delay)
{
    if (delay == DELAY_NONE) return SDB_OK;
    if (delay == DELAY_DAMAGE && atomic_load(&copy->leaked))
        return FAIL(SDB_IO, "%s: a page of the copy cannot be read back: check its disk",
                    copy->path);
    return FAIL(delay == DELAY_DAMAGE ? SDB_CORRUPT : delay == DELAY_MEMORY ? SDB_NOMEM : SDB_BUSY,
                "the copy would have deleted data, because %s", sdb__erasure_cause(delay));
}

/* Entries that differ from those of the other members must not claim a place in their log. */
static sdb_status leave_replication(struct clean_copy *c)
{
    const sdb_keyspace *keyspace = atomic_load(&c->db->replication_keyspace);

    if (!keyspace) return SDB_OK;
    TRY(sdb__writes_add_range(&c->fill.batch, keyspace->tree.id, (struct bytes){NULL, 0}, NULL));
    return sdb__flush_unlogged(c->db, &c->fill.batch);
}

/* The source's dictionaries have samples of data that may be deleted by now. */
static sdb_status train_dictionaries(const struct clean_copy *c)
{
    for (size_t i = 0; i < c->keyspace_count; i++) {
        const struct copied_keyspace *k = &c->keyspaces[i];
        sdb_keyspace *keyspace = k->dictionary_bytes ? sdb__keyspace_by_id(c->db, k->id) : NULL;

        if (!keyspace) continue;
        const size_t bytes = k->dictionary_bytes < DICTIONARY_LEAST ? DICTIONARY_LEAST
                                                                    : (size_t)k->dictionary_bytes;
        const sdb_status status = sdb__keyspace_train_quickly(keyspace, bytes);

        if (status != SDB_NOTFOUND) TRY(status); /* none pays for the data that is left */
    }
    return SDB_OK;
}

static bool has_dictionaries(const struct clean_copy *c)
{
    for (size_t i = 0; i < c->keyspace_count; i++)
        if (c->keyspaces[i].dictionary_bytes) return true;
    return false;
}

static sdb_status vacuum_if_sparse(sdb_db *db)
{
    uint64_t end, used;

    TRY(sdb__db_checkpoint(db, false));
    sdb__pager_layout(db->pager, &end, &used);
    if (end - used <= end / FREE_SHARE) return SDB_OK;
    const sdb_status status = sdb_vacuum(db, 0, NULL, NULL);

    return status == SDB_CORRUPT ? sdb__status_add(SDB_IO, "the copy cannot be read back") : status;
}

static sdb_status erase_copy(struct clean_copy *c)
{
    enum erasure_delay delay = DELAY_NONE;
    sdb_db *db = c->db;

    /* Step 1 would also merge the models that have no deleted data, and so commit. */
    sdb__erasure_assume_scrubbed(db);
    TRY(c->options->purge(c->options->purge_context, &c->fill));
    const bool has_changed = c->has_renamed || db->last_commit != c->position.commit;

    if (has_changed) TRY(leave_replication(c));
    if (has_changed || has_dictionaries(c)) {
        TRY(sdb__erasure_checkpoint(db, &delay));
        TRY(require_no_delay(db, delay));
        TRY(train_dictionaries(c));
        if (!has_dictionaries(c)) sdb__erasure_assume_scrubbed(db); /* so the close says so */
    }
    TRY(vacuum_if_sparse(db));
    TRY(report_copied(c, c->total_bytes));
    assert(has_changed || db->last_commit == c->position.commit);
    if (has_changed) sdb__pager_renew_id(db->pager);
    return SDB_OK;
}

/* ---- the targets -------------------------------------------------------------------------- */

static void remove_copy(const struct backup_source *target, unsigned flags)
{
    ASIDE(sdb__log_folders_remove(target->io, target->path, flags));
    ASIDE(sdb__io_remove(target->io, target->path));
    ASIDE(sdb__io_parent_sync(target->io, target->path));
}

/* SDB_END: `source` has become a guest, and nothing was written. */
static sdb_status write_clean_copy(void *context, sdb_db *source)
{
    const unsigned flags = source->options.flags & SDB_OPEN_SQLITE_NAMES;
    struct clean_copy *c = context;
    sdb_status status;

    c->keyspace_count = 0;
    status = fill_copy(c, source);
    end_reading(c);
    const bool has_file = c->db && c->db->file;

    if (status == SDB_OK) status = sdb__db_checkpoint(c->db, true);
    if (status == SDB_OK) status = erase_copy(c);
    if (status == SDB_OK) status = sdb_close(c->db);
    else if (c->db) sdb__db_free(c->db);
    c->db = NULL;
    if (status == SDB_OK) status = sdb__io_parent_sync(c->target.io, c->target.path);
    if (status != SDB_OK && has_file) remove_copy(&c->target, flags);
    return status;
}

static sdb_status make_clean_copy(const struct backup_source *target,
                                  const struct clean_copy_options *options)
{
    sdb_db *db = target->db;
    struct clean_copy *c = sdb__mem_zalloc(db->allocator, 1, sizeof *c);
    sdb_status status;

    if (!c) return SDB_NOMEM;
    c->options = options;
    c->allocator = db->allocator;
    c->target = *target;
    c->fill.poll = report_copied;
    c->fill.context = c;
    sdb__writes_init(&c->fill.batch, c->allocator, false);
    status = db_reads_as_guest(db) ? SDB_END : write_clean_copy(c, db); /* a lazy one stays lazy */
    if (status == SDB_END) status = sdb__guest_read_file(db, write_clean_copy, c);
    sdb__writes_done(&c->fill.batch);
    sdb__mem_free(db->allocator, c->keyspaces);
    sdb__mem_free(db->allocator, c);
    return status;
}

sdb_status sdb__clean_copy_to_file(sdb_db *db, const char *path,
                                   const struct clean_copy_options *options)
{
    struct backup_source target;

    TRY(sdb__backup_target_open(db, path, &target));
    const sdb_status status = make_clean_copy(&target, options);

    sdb__backup_target_close(&target);
    return status;
}

static sdb_status read_image(struct io *io, struct io_file *file, sdb_image_fn allocate,
                             void *context)
{
    struct io_queue *queue;
    sdb_status status;
    uint64_t size;

    TRY(sdb__io_size(file, &size));
    void *memory = size == (size_t)size ? allocate(context, size) : NULL;

    if (!memory) return SDB_NOMEM;
    TRY(sdb__io_queue_new(io, 1, &queue));
    status = sdb__io_read(queue, file, memory, (size_t)size, 0);
    sdb__io_queue_free(queue);
    return status;
}

sdb_status sdb__clean_copy_to_memory(sdb_db *db, sdb_image_fn allocate, void *context,
                                     const struct clean_copy_options *options)
{
    struct io_file *file = NULL;
    sdb_status status;
    struct io *io;

    TRY(sdb__db_alive(db));
    TRY(sdb__io_new_memory(db->allocator, &io));
    status = make_clean_copy(&(struct backup_source){.db = db, .io = io, .path = IMAGE_PATH},
                             options);
    if (status == SDB_OK) status = sdb__io_open(io, IMAGE_PATH, 0, &file);
    if (status == SDB_OK) status = read_image(io, file, allocate, context);
    sdb__io_close(file);
    sdb__io_free(io);
    return status;
}

sdb_status sdb__temporary_db_open(sdb_db *like, sdb_db **out_db)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *db;

    TRY(sdb_stat(like, &stats));
    const sdb_options options = options_of_copy(like, (uint32_t)stats.page_size);

    TRY(sdb_open(":memory:", &options, &db));
    sdb_status status = sdb__overlay_begin(db->file);

    if (status == SDB_OK) status = sdb__db_inherit_features(db, like);
    if (status != SDB_OK) {
        ASIDE(sdb_close(db));
        return status;
    }
    sdb__overlay_limit_memory(db->file, (uint64_t)TEMPORARY_MEMORY_BYTES);
    *out_db = db;
    return SDB_OK;
}
