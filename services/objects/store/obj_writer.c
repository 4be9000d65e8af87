/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_writer.c: writes the data of an object, and then commits it.
 *
 * Data that is too large to be inline is first recorded in OBJ_STAGED, and then written outside the
 * caller's transaction. That transaction may be older than the staging entry, so it never touches
 * it. It only writes the entry in OBJ_BLOBS, which the collector locks before it takes the data.
 */
#include "engine/base/mutant.h"
#include "services/objects/store/obj_shards.h"

enum { RENEW_AFTER_MS = OBJ_STAGING_LEASE_MS / 6 };

struct sdb_object_writer {
    sdb_db *db;
    const struct obj_hooks *hooks;
    uint64_t md5_state[OBJ_MD5_STATE_BYTES / sizeof(uint64_t)];
    uint8_t md5[MD5_SIZE];
    struct buffer block;
    struct obj_shards shards; /* its blob is also used for data in the database */
    struct obj_pin pin;
    bool is_staged, is_finished;
    sdb_status failure;
};

sdb_status sdb_object_writer_open(sdb_db *db, sdb_storage_class storage,
                                  sdb_object_writer **out_writer)
{
    sdb_object_writer *writer;

    if (!db || !out_writer) return FAIL(SDB_INVALID, "sdb_object_writer_open: an argument is NULL");
    TRY(sdb__obj_check_storage(storage));
    writer = sdb__mem_zalloc(db->allocator, 1, sizeof *writer);
    if (!writer) return SDB_NOMEM;
    writer->db = db;
    writer->shards.blob.storage = storage ? storage : SDB_STORAGE_DATABASE;
    writer->hooks = sdb__obj_hooks();
    writer->hooks->md5_begin(writer->md5_state);
    *out_writer = writer;
    return SDB_OK;
}

void sdb_object_writer_close(sdb_object_writer *writer)
{
    if (!writer) return;
    sdb__obj_unpin(&writer->pin);
    sdb__obj_shards_close(&writer->shards);
    sdb__obj_drives_close(writer->shards.drives);
    sdb__buffer_done(writer->db->allocator, &writer->block);
    sdb__mem_free(writer->db->allocator, writer);
}

sdb_db *sdb__obj_writer_db(const sdb_object_writer *writer)
{
    return writer->db;
}

/* ---- staging ------------------------------------------------------------------------------ */

static sdb_status require_staged(sdb_status lookup)
{
    if (lookup != SDB_NOTFOUND) return lookup;
    return FAIL(SDB_TIMEOUT, "the upload was idle for an hour, and its data has been reclaimed");
}

static sdb_status renew_lease(struct obj_store *store, void *context)
{
    sdb_object_writer *writer = context;
    struct obj_blob *blob = &writer->shards.blob, stored = *blob;

    if (writer->is_staged) TRY(require_staged(sdb__obj_load_blob(store, OBJ_STAGED, &stored)));
    /* Files must not outlive the entry that leads to them. Blocks follow it in the same log. */
    if (writer->shards.drives) sdb_txn_set_durability(store->txn, SDB_DURABILITY_FULL);
    blob->time_ms = store->now_ms;
    return sdb__obj_save_blob(store, OBJ_STAGED, blob);
}

static sdb_status begin_blob(sdb_object_writer *writer, uint64_t now_ms)
{
    struct obj_blob *blob = &writer->shards.blob;
    sdb_keyspace *keyspace;

    TRY(sdb_keyspace_open(writer->db, OBJ_KEYSPACE, 0, &keyspace));
    blob->id = sdb__obj_new_id(now_ms);
    writer->pin = (struct obj_pin){.blobs = blob, .count = 1};
    TRY(sdb__obj_pin(keyspace, &writer->pin));
    if (blob->storage == SDB_STORAGE_DATABASE) return SDB_OK;
    TRY(sdb__buffer_reserve(writer->db->allocator, &writer->block, OBJ_STRIPE_BYTES));
    TRY(sdb__obj_drives_open(writer->db, &writer->shards.drives));
    TRY(sdb__obj_require_drive_key(writer->shards.drives));
    blob->uses_late_key = writer->shards.drives->is_key_late;
    return sdb__obj_place(writer->shards.drives, blob);
}

/* A new object must survive the loss of at least one more drive. */
static sdb_status check_quorum(const struct obj_shards *shards)
{
    const unsigned count = obj_shard_count(shards->blob.storage);
    const unsigned written = count - obj_mask_size(shards->failed);
    const unsigned needed = count == OBJ_SHARDS ? OBJ_DATA_SHARDS + 1 : 2;

    if (written >= needed) return SDB_OK;
    return FAIL(SDB_IO, "only %u of %u drives are writable, and a write needs %u: %s", written,
                count, needed, shards->error);
}

static sdb_status commit_block(sdb_object_writer *writer, uint64_t block, sdb_slice data)
{
    struct obj_key key;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(writer->db, SDB_TXN_BATCH, &txn));
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    status = sdb_put(txn, writer->pin.model->keyspace,
                     obj_block_key(&key, writer->shards.blob.id, block), data);
    /* A large upload must not evict the database's pages from the kernel's cache. */
    sdb__pager_extents_uncached(writer->shards.blob.size >= OBJ_BLOCK_BYTES);
    if (status == SDB_OK) status = sdb_txn_commit(txn);
    else sdb_txn_abort(txn);
    sdb__pager_extents_uncached(false);
    return status;
}

/* For a blob on drives, `data` must be the writer's buffer. */
static sdb_status store_block(sdb_object_writer *writer, sdb_slice data)
{
    struct obj_blob *blob = &writer->shards.blob;
    const uint64_t now_ms = sdb__db_now_ms(writer->db), block = blob->size / OBJ_BLOCK_BYTES;

    if (!writer->is_staged) TRY(begin_blob(writer, now_ms));
    if (!writer->is_staged || now_ms - blob->time_ms > RENEW_AFTER_MS)
        TRY(sdb__obj_with(writer->db, NULL, NULL, OBJ_WRITE | OBJ_NO_SYNC, renew_lease, writer));
    writer->is_staged = true;
    writer->block.size = 0;
    blob->size += data.size;
    if (!writer->shards.drives) return commit_block(writer, block, data);
    sdb__obj_shards_write(&writer->shards, obj_all_shards(blob), block, writer->block.data);
    return check_quorum(&writer->shards);
}

static sdb_slice buffered(const sdb_object_writer *writer)
{
    return (sdb_slice){writer->block.data, writer->block.size};
}

static sdb_status append(sdb_object_writer *writer, const uint8_t *data, size_t size)
{
    for (size_t taken; size; data += taken, size -= taken) {
        const size_t room = OBJ_BLOCK_BYTES - writer->block.size;

        taken = size < room ? size : room;
        writer->hooks->md5_add(writer->md5_state, data, taken);
        if (taken == OBJ_BLOCK_BYTES && writer->shards.blob.storage == SDB_STORAGE_DATABASE) {
            TRY(store_block(writer, (sdb_slice){data, taken}));
            continue;
        }
        TRY(sdb__buffer_append(writer->db->allocator, &writer->block, data, taken));
        if (taken == room) TRY(store_block(writer, buffered(writer)));
    }
    return SDB_OK;
}

static sdb_status check_usable(const sdb_object_writer *writer)
{
    if (!writer) return FAIL(SDB_INVALID, "the writer is NULL");
    return writer->failure ? FAIL(writer->failure, "an earlier write has failed") : SDB_OK;
}

sdb_status sdb_object_write(sdb_object_writer *writer, const void *data, size_t size)
{
    TRY(check_usable(writer));
    if (writer->is_finished) return FAIL(SDB_INVALID, "the writer is finished");
    return writer->failure = append(writer, data, size);
}

static sdb_status finish_data(sdb_object_writer *writer)
{
    struct obj_shards *shards = &writer->shards;

    writer->is_finished = true;
    writer->hooks->md5_end(writer->md5_state, writer->md5);
    if (writer->block.size > (writer->is_staged ? 0 : SDB_OBJECT_INLINE_MAX))
        TRY(store_block(writer, buffered(writer)));
    if (!shards->drives || MUTANT(objects_skip_shard_sync)) return SDB_OK;
    for (size_t i = 0; i < OBJ_SHARDS; i++) /* lets the disks work in parallel */
        if (shards->files[i]) sdb__io_will_sync(shards->files[i], 0, shards->blob.size);
    sdb__obj_shards_apply(shards, obj_all_shards(&shards->blob), DRIVE_SYNC);
    return check_quorum(shards);
}

sdb_status sdb_object_writer_finish(sdb_object_writer *writer, uint8_t out_md5[16])
{
    TRY(check_usable(writer));
    if (!writer->is_finished) writer->failure = finish_data(writer);
    if (out_md5) memcpy(out_md5, writer->md5, MD5_SIZE);
    return writer->failure;
}

/* ---- committing --------------------------------------------------------------------------- */

/* Adds references to the writer's blob. Data that was not staged becomes a blob here. */
static sdb_status adopt_blob(struct obj_store *store, const sdb_object_writer *writer,
                             size_t references, struct obj_id *out_id)
{
    struct obj_blob blob = writer->shards.blob, staged = blob;
    struct obj_key key;

    if (writer->is_staged) {
        sdb_status status = sdb__obj_load_blob(store, OBJ_BLOBS, &blob);

        if (status == SDB_NOTFOUND)
            status = sdb__obj_reload_blob(store->keyspace, OBJ_STAGED, &staged);
        TRY(require_staged(status));
    } else {
        blob = (struct obj_blob){sdb__obj_new_id(store->now_ms), SDB_STORAGE_DATABASE,
                                 .size = writer->block.size};
        TRY(obj_put(store, obj_block_key(&key, blob.id, 0), buffered(writer)));
    }
    blob.references += references;
    *out_id = blob.id;
    return sdb__obj_save_blob(store, OBJ_BLOBS, &blob);
}

sdb_status sdb__obj_attach(struct obj_store *store, const sdb_object_writer *writer,
                           bool may_inline, struct obj_record *record)
{
    struct obj_segment segment = {0};

    record->storage = writer->shards.blob.storage;
    record->size = writer->shards.blob.size + writer->block.size;
    record->is_inline = may_inline && !writer->is_staged;
    memcpy(record->md5, writer->md5, MD5_SIZE);
    if (record->is_inline) return sdb__obj_save_content(store, record, buffered(writer));
    put_u64(segment.size, record->size);
    TRY(adopt_blob(store, writer, 1, &segment.blob));
    return sdb__obj_save_content(store, record, (sdb_slice){&segment, sizeof segment});
}

sdb_status sdb__obj_replace_data(struct obj_store *store, const sdb_object_writer *writer,
                                 struct obj_record *record)
{
    struct obj_segment *segments;
    uint64_t offset = 0;
    struct obj_id id;
    sdb_slice old;

    TRY(sdb__obj_load_content(store, record, &old));
    segments = sdb__arena_alloc(&store->arena, old.size);
    if (!segments) return SDB_NOMEM;
    memcpy(segments, old.data, old.size);
    TRY(adopt_blob(store, writer, old.size / sizeof *segments, &id));
    for (size_t i = 0; i < old.size / sizeof *segments; i++) {
        segments[i].blob = id;
        put_u64(segments[i].offset, offset);
        offset += get_u64(segments[i].size);
    }
    TRY(sdb__obj_release_content(store, record));
    return sdb__obj_save_content(store, record, (sdb_slice){segments, old.size});
}

struct object_commit {
    const sdb_object_writer *writer;
    sdb_object_options options;
    struct obj_record record;
};

static sdb_status commit_object(struct obj_store *store, void *context)
{
    struct object_commit *commit = context;

    TRY(sdb__obj_encode_attributes(&store->arena, &commit->options.attributes,
                                   &commit->record.attributes));
    TRY(sdb__obj_attach(store, commit->writer, true, &commit->record));
    return sdb__obj_add_version(store, &commit->options, &commit->record);
}

sdb_status sdb_object_writer_commit(sdb_object_writer *writer, sdb_txn *txn,
                                    const sdb_object_name *name, const sdb_object_options *options,
                                    sdb_object_result *out_result)
{
    struct object_commit commit = {.writer = writer};

    TRY(sdb__obj_copy_options(options, &commit.options, sizeof *options));
    TRY(sdb_object_writer_finish(writer, NULL));
    TRY(sdb__obj_with(writer->db, txn, name, OBJ_KEY | OBJ_WRITE, commit_object, &commit));
    sdb__obj_result(&commit.record, out_result);
    return SDB_OK;
}

sdb_status sdb_object_put(sdb_db *db, sdb_txn *txn, const sdb_object_name *name, sdb_slice data,
                          const sdb_object_options *options, sdb_object_result *out_result)
{
    sdb_object_writer *writer = NULL;
    sdb_object_options known;
    sdb_bucket bucket = {0};
    sdb_status status;

    TRY(sdb__obj_copy_options(options, &known, sizeof known));
    if (name && !name->is_private) TRY(sdb_bucket_get(db, txn, name->bucket, &bucket));
    TRY(sdb_object_writer_open(db, known.storage ? known.storage : bucket.storage, &writer));
    status = sdb_object_write(writer, data.data, data.size);
    if (status == SDB_OK) status = sdb_object_writer_commit(writer, txn, name, options, out_result);
    sdb_object_writer_close(writer);
    return status;
}
