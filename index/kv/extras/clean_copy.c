/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clean_copy.c: a copy of the entries that one snapshot sees, as a database of its own.
 *
 * Pages cannot be copied, because their unused bytes, their separators and the older runs of an LSM
 * keyspace have deleted data. So the entries are applied to a new file, as in log replay. Data
 * models also keep deleted rows in live entries until they merge, and are then purged in the copy.
 *
 * The copy has the keyspace ids, the commit number and the log position of its source, and is a
 * backup like that of sdb_backup. If a purge commits, the source's log no longer applies to it, so
 * it gets a database id of its own.
 *
 * Invariants: I1 the source is only read. I2 the file is no database before it has every entry, and
 *   from then on it owes an erasure until that is complete. I3 a failure leaves no file.
 * Costs: a scan of the source, a write of the copy, and COPY_CACHE_BYTES of memory.
 */
#include "index/kv/extras/clean_copy.h"

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/backup_mark.h"
#include "engine/pager/pager_erase.h"
#include "engine/pager/space.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/db/content_features.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/recovery/backup.h"

enum { COPY_CACHE_BYTES = 8 << 20, COPY_LOG_BYTES = 16 << 20, ENTRY_BATCH_BYTES = 256 << 10 };
enum { FREE_SHARE = 16 }; /* a copy with more free space than this part of it is vacuumed */

#define IMAGE_PATH "image"

/* A keyspace of the source, with the settings that it had at the snapshot. */
struct copied_keyspace {
    sdb_keyspace *source; /* held */
    uint32_t id, packing;
    uint64_t ttl_ms, dictionary_bytes;
};

struct clean_copy {
    const struct clean_copy_options *options;
    const sdb_allocator *allocator;
    bool is_temporary;
    sdb_txn *txn; /* on the source */
    struct superblock position; /* of its snapshot */
    struct copied_keyspace *keyspaces;
    size_t keyspace_count, keyspace_capacity;
    uint32_t next_keyspace;
    sdb_db *db; /* the copy */
    struct write_set batch;
    uint64_t done_bytes, total_bytes;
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

static sdb_status report_copied(struct clean_copy *c)
{
    const struct clean_copy_options *o = c->options;

    if (c->total_bytes < c->done_bytes) c->total_bytes = c->done_bytes; /* it was compressed */
    if (!o->progress || !o->progress(o->context, c->done_bytes, c->total_bytes)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the backup was cancelled");
}

static sdb_status store_batch(struct clean_copy *c)
{
    sdb_db *db = c->db;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->commit_lock);
    for (const struct write_chunk *at = c->batch.first; at && status == SDB_OK; at = at->next)
        status = sdb__apply(db, at->data, at->used, db->last_commit, false, NULL);
    db->changed = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    c->done_bytes += c->batch.bytes;
    sdb__writes_reset(&c->batch);
    TRY(status);
    if (atomic_load(&db->lsm_due)) TRY(sdb__lsm_work(db));
    return report_copied(c);
}

static sdb_status copy_from_cursor(struct clean_copy *c, sdb_keyspace *source, sdb_cursor *cursor)
{
    const bool may_expire = sdb__keyspace_may_expire(source);
    struct kv_op put = {.code = OP_PUT, .keyspace = source->tree.id};
    sdb_slice key, value;
    sdb_status status;

    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        if (may_expire) TRY(sdb_expiry_get(c->txn, source, key, &put.time));
        put.key = bytes_of(key);
        put.value = bytes_of(value);
        TRY(sdb__writes_add_timed(&c->batch, &put, false));
        if (c->batch.bytes >= ENTRY_BATCH_BYTES) TRY(store_batch(c));
    }
    return status == SDB_END ? store_batch(c) : status;
}

static sdb_status copy_one_keyspace(struct clean_copy *c, const struct copied_keyspace *k)
{
    const struct bytes name = {(const uint8_t *)k->source->name, strlen(k->source->name)};
    sdb_db *db = c->db;
    sdb_cursor *cursor;
    sdb_status status;

    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__keyspace_apply_make(db, k->id, name, k->packing, db->last_commit);
    if (status == SDB_OK)
        status = sdb__keyspace_apply_ttl(sdb__keyspace_by_id(db, k->id), k->ttl_ms);
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(status);
    TRY(sdb_cursor_open(c->txn, k->source, NULL, &cursor));
    status = copy_from_cursor(c, k->source, cursor);
    sdb_cursor_close(cursor);
    return status;
}

static sdb_status create_copy(struct clean_copy *c, const struct backup_source *source)
{
    const sdb_options *like = &source->db->options;
    sdb_options options = SDB_OPTIONS_INIT, filled;

    options.allocator = c->allocator;
    options.flags = SDB_OPEN_NO_THREADS | SDB_OPEN_KEEP_SPACE |
                    (like->flags & SDB_OPEN_SQLITE_NAMES);
    options.page_size = c->position.page_size;
    options.cache_bytes = COPY_CACHE_BYTES;
    options.checkpoint_bytes = COPY_LOG_BYTES;
    options.durability = SDB_DURABILITY_NONE;
    options.encryption_key = like->encryption_key;
    TRY(sdb__options_fill(&options, &filled));
    TRY(sdb__db_new(source->path, &filled, &c->db));
    c->db->io = source->io;
    c->db->is_memory = c->is_temporary;
    return sdb__db_begin_unstored(c->db, &c->position);
}

static sdb_status fill_copy(struct clean_copy *c, const struct backup_source *source)
{
    uint32_t features;

    TRY(begin_reading(c, source->db));
    TRY(sdb__db_content_features(source->db, &features));
    TRY(create_copy(c, source));
    sdb__pager_need_feature(c->db->pager, features);
    /* A split leaves bytes behind of entries that a purge may remove. */
    sdb__pager_set_erasing(c->db->pager, !c->is_temporary);
    c->db->next_keyspace = c->next_keyspace;
    TRY(report_copied(c));
    for (size_t i = 0; i < c->keyspace_count; i++) TRY(copy_one_keyspace(c, &c->keyspaces[i]));
    return sdb__prepared_load(c->db);
}

/* ---- what is deleted but still in entries ------------------------------------------------- */

static sdb_status require_no_delay(enum erasure_delay delay)
{
    if (delay == DELAY_NONE) return SDB_OK;
    return FAIL(delay == DELAY_DAMAGE ? SDB_CORRUPT : delay == DELAY_MEMORY ? SDB_NOMEM : SDB_BUSY,
                "the copy would have deleted data, because %s",
                delay == DELAY_MODEL ? "a prepared transaction keeps a table or index from merging"
                                     : sdb__erasure_cause(delay));
}

static sdb_status purge_copy(struct clean_copy *c)
{
    enum erasure_delay delay = DELAY_NONE;

    if (MUTANT(copy_not_purged)) return SDB_OK;
    TRY(c->options->open_models(c->db));
    TRY(sdb__erasure_purge(c->db, &delay));
    return require_no_delay(delay);
}

/* Entries that differ from those of the other members must not claim a place in their log. */
static sdb_status leave_replication(struct clean_copy *c)
{
    const sdb_keyspace *keyspace = atomic_load(&c->db->replication_keyspace);

    if (!keyspace) return SDB_OK;
    TRY(sdb__writes_add_range(&c->batch, keyspace->tree.id, (struct bytes){NULL, 0}, NULL));
    return store_batch(c);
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
        const sdb_status status =
            sdb_keyspace_train(keyspace, bytes, SDB_TRAIN_REWRITE, NULL, NULL, NULL);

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
    return end - used > end / FREE_SHARE ? sdb_vacuum(db, 0, NULL, NULL) : SDB_OK;
}

static sdb_status erase_copy(struct clean_copy *c)
{
    enum erasure_delay delay = DELAY_NONE;
    sdb_db *db = c->db;

    sdb__erasure_assume_scrubbed(db);
    TRY(purge_copy(c));
    const bool has_changed = db->last_commit != c->position.commit;

    if (has_changed) TRY(leave_replication(c));
    if (has_changed || has_dictionaries(c)) {
        TRY(sdb__erasure_checkpoint(db, &delay));
        TRY(require_no_delay(delay));
        TRY(train_dictionaries(c));
        if (!has_dictionaries(c)) sdb__erasure_assume_scrubbed(db); /* so the close says so */
    }
    TRY(vacuum_if_sparse(db));
    c->done_bytes = c->total_bytes;
    TRY(report_copied(c));
    if (has_changed) sdb__pager_renew_id(db->pager);
    return SDB_OK;
}

/* ---- the three targets -------------------------------------------------------------------- */

static void remove_copy(const struct backup_source *source, unsigned flags)
{
    ASIDE(sdb__log_folders_remove(source->io, source->path, flags));
    ASIDE(sdb__io_remove(source->io, source->path));
    ASIDE(sdb__io_parent_sync(source->io, source->path));
}

/* Leaves c->db open only if it is temporary and complete. */
static sdb_status write_clean_copy(const struct backup_job *job, const struct backup_source *source)
{
    const unsigned flags = source->db->options.flags & SDB_OPEN_SQLITE_NAMES;
    struct clean_copy *c = job->state;
    sdb_status status;

    c->keyspace_count = 0;
    status = fill_copy(c, source);
    end_reading(c);
    const bool has_file = c->db && c->db->file;

    if (status == SDB_OK) status = sdb__db_checkpoint(c->db, true);
    if (status == SDB_OK) status = c->is_temporary ? purge_copy(c) : erase_copy(c);
    if (status == SDB_OK && c->is_temporary) return SDB_OK;
    if (status == SDB_OK) status = sdb_close(c->db);
    else if (c->db) sdb__db_free(c->db);
    c->db = NULL;
    if (status == SDB_OK) status = sdb__io_parent_sync(source->io, source->path);
    if (status != SDB_OK && has_file) remove_copy(source, flags);
    return status;
}

/* `io` is NULL for the backend that `path` needs. `out_copy` is NULL unless it is temporary. */
static sdb_status make_clean_copy(sdb_db *db, struct io *io, const char *path,
                                  const struct clean_copy_options *options, sdb_db **out_copy)
{
    struct clean_copy *c = sdb__mem_zalloc(db->allocator, 1, sizeof *c);
    sdb_status status;

    if (!c) return SDB_NOMEM;
    c->options = options;
    c->allocator = db->allocator;
    c->is_temporary = out_copy != NULL;
    sdb__writes_init(&c->batch, c->allocator, false);
    status = sdb__backup_run(db, &(struct backup_job){.copy = write_clean_copy, .path = path,
                                                      .state = c, .only_reads = true, .io = io});
    if (status == SDB_OK && out_copy) *out_copy = c->db;
    sdb__writes_done(&c->batch);
    sdb__mem_free(db->allocator, c->keyspaces);
    sdb__mem_free(db->allocator, c);
    return status;
}

sdb_status sdb__clean_copy_to_file(sdb_db *db, const char *path,
                                   const struct clean_copy_options *options)
{
    return make_clean_copy(db, NULL, path, options, NULL);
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

    TRY(sdb__io_new_memory(db->allocator, &io));
    status = make_clean_copy(db, io, IMAGE_PATH, options, NULL);
    if (status == SDB_OK) status = sdb__io_open(io, IMAGE_PATH, 0, &file);
    if (status == SDB_OK) status = read_image(io, file, allocate, context);
    sdb__io_close(file);
    sdb__io_free(io);
    return status;
}

sdb_status sdb__clean_copy_open(sdb_db *db, const struct clean_copy_options *options,
                                sdb_db **out_copy)
{
    sdb_status status;
    struct io *io;

    TRY(sdb__io_new_memory(db->allocator, &io));
    status = make_clean_copy(db, io, IMAGE_PATH, options, out_copy);
    if (status == SDB_OK) (*out_copy)->owns_io = true;
    else sdb__io_free(io);
    return status;
}
