/* SPDX-License-Identifier: Apache-2.0 */
/*
 * obj_reader.c: reads an object one block at a time.
 *
 * Blobs are immutable, so a reader needs no snapshot. It copies the manifest and pins the blobs.
 */
#include "engine/base/digest.h"
#include "services/objects/store/obj_shards.h"

enum { OPEN_UPLOAD = 1 << 16, READ_HISTORY = 16384 };

struct sdb_object_reader {
    sdb_db *db;
    sdb_keyspace *keyspace;
    unsigned flags;
    struct arena arena;
    sdb_object info;
    sdb_slice content;
    struct obj_pin pin; /* has the blob of each segment; none if the content is inline */
    uint64_t *starts;   /* of each segment, then the size of the object */
    struct obj_shards shards;
    struct buffer buffer;
    bool has_block; /* `buffer` holds `block` of shards.blob */
    uint64_t block;
};

static sdb_status load_segments(struct obj_store *store, sdb_object_reader *reader)
{
    const struct obj_segment *segments = reader->content.data;
    const size_t count = reader->content.size / sizeof *segments;
    struct obj_blob *blobs = sdb__arena_alloc(&store->arena, count * sizeof *blobs);
    uint64_t *starts = sdb__arena_alloc(&store->arena, (count + 1) * sizeof *starts);

    if (!blobs || !starts) return SDB_NOMEM;
    starts[0] = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t size = get_u64(segments[i].size);
        sdb_status status;

        blobs[i].id = segments[i].blob;
        status = sdb__obj_load_blob(store, OBJ_BLOBS, &blobs[i]);
        if (status < SDB_OK) return status;
        if (status != SDB_OK || size > blobs[i].size || size > reader->info.size - starts[i] ||
            get_u64(segments[i].offset) > blobs[i].size - size)
            return obj_damaged();
        starts[i + 1] = starts[i] + size;
    }
    if (starts[count] != reader->info.size) return obj_damaged();
    reader->starts = starts;
    reader->pin = (struct obj_pin){.blobs = blobs, .count = count};
    return sdb__obj_pin(store->keyspace, &reader->pin);
}

static sdb_status load_object(struct obj_store *store, void *context)
{
    sdb_object_reader *reader = context;
    const size_t key_size = strlen(store->name.key) + 1;
    char *key = sdb__arena_alloc(&store->arena, key_size);
    struct obj_record record;

    if (!key) return SDB_NOMEM;
    memcpy(key, store->name.key, key_size);
    if (reader->flags & OPEN_UPLOAD) TRY(sdb__obj_find_upload(store, &record));
    else if (reader->flags & SDB_OBJECT_MARKERS) TRY(sdb__obj_find(store, &record));
    else TRY(sdb__obj_find_object(store, &record));
    TRY(sdb__obj_describe(&store->arena, key, &record, &reader->info));
    if (!record.is_marker && (!(reader->flags & SDB_OBJECT_HEAD) || record.parts)) {
        TRY(sdb__obj_load_content(store, &record, &reader->content));
        if (!record.is_inline) TRY(load_segments(store, reader));
    }
    reader->keyspace = store->keyspace;
    reader->arena = store->arena;
    store->arena = (struct arena){.allocator = reader->arena.allocator};
    return SDB_OK;
}

sdb_status sdb_object_open(sdb_db *db, sdb_txn *txn, const sdb_object_name *name, unsigned flags,
                           sdb_object_reader **out_reader)
{
    sdb_object_reader *reader;
    sdb_status status;

    if (!db || !out_reader) return FAIL(SDB_INVALID, "sdb_object_open: an argument is NULL");
    reader = sdb__mem_alloc(db->allocator, sizeof *reader);
    if (!reader) return SDB_NOMEM;
    *reader = (sdb_object_reader){db, .flags = flags, .arena.allocator = db->allocator};
    status = sdb__obj_with(db, txn, name, OBJ_KEY, load_object, reader);
    if (status == SDB_OK) *out_reader = reader;
    else sdb_object_close(reader);
    return status;
}

sdb_status sdb_multipart_open(sdb_db *db, sdb_txn *txn, const sdb_object_name *upload,
                              sdb_object_reader **out_reader)
{
    return sdb_object_open(db, txn, upload, SDB_OBJECT_HEAD | OPEN_UPLOAD, out_reader);
}

void sdb_object_close(sdb_object_reader *reader)
{
    if (!reader) return;
    sdb__obj_unpin(&reader->pin);
    sdb__obj_shards_close(&reader->shards);
    sdb__obj_drives_close(reader->shards.drives);
    sdb__buffer_done(reader->db->allocator, &reader->buffer);
    sdb__arena_done(&reader->arena);
    sdb__mem_free(reader->db->allocator, reader);
}

const sdb_object *sdb_object_info(const sdb_object_reader *reader)
{
    return &reader->info;
}

bool sdb__obj_is_in_memory(const sdb_object_reader *reader)
{
    return !reader->starts;
}

sdb_status sdb_object_part_range(const sdb_object_reader *reader, unsigned part,
                                 uint64_t *out_offset, uint64_t *out_size)
{
    if (!part || part > (reader->starts ? reader->pin.count : 1))
        return FAIL(SDB_NOTFOUND, "the object has no part %u", part);
    *out_offset = reader->starts ? reader->starts[part - 1] : 0;
    *out_size = reader->starts ? reader->starts[part] - *out_offset : reader->info.size;
    return SDB_OK;
}

/*
 * Records a read. A block of a large blob enters the kernel's cache only at its second read, so one
 * pass over a bucket evicts nothing. The history is a table of hashes that overwrite each other.
 */
static bool admit_to_cache(const struct obj_blob *blob, uint64_t block)
{
    static _Atomic uint32_t history[READ_HISTORY];
    const uint64_t hash = sdb__digest(&blob->id, sizeof blob->id, block);
    const uint32_t tag = (uint32_t)(hash >> 32);

    return blob->size < OBJ_BLOCK_BYTES ||
           atomic_exchange(&history[hash % READ_HISTORY], tag) == tag;
}

static sdb_status read_from_database(sdb_object_reader *reader)
{
    const struct obj_blob *blob = &reader->shards.blob;
    struct obj_key key;
    sdb_status status;
    sdb_txn *txn;

    /* Unlike sdb_get_copy, this reads a large value straight into the buffer. */
    TRY(sdb_txn_begin(reader->db, SDB_TXN_READ, &txn));
    sdb__pager_extents_uncached(!admit_to_cache(blob, reader->block));
    status = sdb__model_get(txn, reader->keyspace, obj_block_key(&key, blob->id, reader->block),
                            &reader->buffer);
    sdb__pager_extents_uncached(false);
    sdb_txn_abort(txn);
    if (status == SDB_NOTFOUND)
        return FAIL(SDB_IO, "the object's data has been reclaimed, or is not committed yet");
    TRY(status);
    return reader->buffer.size == obj_block_size(blob, reader->block) ? SDB_OK : obj_damaged();
}

static sdb_status read_from_drives(sdb_object_reader *reader)
{
    struct obj_shards *shards = &reader->shards;

    TRY(sdb__buffer_reserve(reader->db->allocator, &reader->buffer, OBJ_STRIPE_BYTES));
    for (;;) {
        struct obj_blob latest = shards->blob;
        sdb_status status;

        if (!shards->drives) TRY(sdb__obj_drives_open(reader->db, &shards->drives));
        status = sdb__obj_shards_read(shards, reader->block, reader->buffer.data);
        /* A scrub may have moved the shards since the reader was opened. */
        if (status == SDB_CORRUPT)
            ASIDE(sdb__obj_reload_blob(reader->keyspace, OBJ_BLOBS, &latest));
        if (memcmp(latest.drives, shards->blob.drives, OBJ_SHARDS) == 0 &&
            latest.uses_late_key == shards->blob.uses_late_key)
            return status;
        sdb__obj_shards_close(shards);
        sdb__obj_drives_close(shards->drives);
        *shards = (struct obj_shards){.blob = latest};
    }
}

static sdb_status load_block(sdb_object_reader *reader, const struct obj_blob *blob, uint64_t block)
{
    if (!reader->has_block || memcmp(&blob->id, &reader->shards.blob.id, OBJ_ID_BYTES) != 0) {
        sdb__obj_shards_close(&reader->shards);
        reader->shards.blob = *blob;
    } else if (block == reader->block) {
        return SDB_OK;
    }
    reader->has_block = false;
    reader->block = block;
    TRY(obj_shard_count(blob->storage) ? read_from_drives(reader) : read_from_database(reader));
    reader->has_block = true;
    return SDB_OK;
}

static size_t find_segment(const sdb_object_reader *reader, uint64_t offset)
{
    size_t low = 0, high = reader->pin.count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        *(reader->starts[middle] <= offset ? &low : &high) = middle;
    }
    return low;
}

sdb_status sdb_object_read(sdb_object_reader *reader, uint64_t offset, sdb_slice *out_data)
{
    const struct obj_segment *segments;
    uint64_t position, rest;
    size_t index;

    if (!reader || !out_data) return FAIL(SDB_INVALID, "sdb_object_read: an argument is NULL");
    if (offset >= reader->info.size) return SDB_END;
    if (!reader->content.data) return FAIL(SDB_INVALID, "the object was opened without its data");
    if (!reader->starts) {
        *out_data = (sdb_slice){(const char *)reader->content.data + offset,
                                reader->content.size - offset};
        return SDB_OK;
    }
    segments = reader->content.data;
    index = find_segment(reader, offset);
    position = get_u64(segments[index].offset) + offset - reader->starts[index];
    TRY(load_block(reader, &reader->pin.blobs[index], position / OBJ_BLOCK_BYTES));
    position %= OBJ_BLOCK_BYTES;
    rest = reader->starts[index + 1] - offset;
    *out_data = (sdb_slice){reader->buffer.data + position,
                            rest < OBJ_BLOCK_BYTES - position ? rest : OBJ_BLOCK_BYTES - position};
    return SDB_OK;
}

sdb_status sdb_object_write_from(sdb_object_writer *writer, sdb_object_reader *reader,
                                 uint64_t offset, uint64_t size)
{
    if (!reader || offset > reader->info.size || size > reader->info.size - offset)
        return FAIL(SDB_INVALID, "the range is outside the object");
    for (sdb_slice data = {0}; size; offset += data.size, size -= data.size) {
        TRY(sdb_object_read(reader, offset, &data));
        if (data.size > size) data.size = size;
        TRY(sdb_object_write(writer, data.data, data.size));
    }
    return SDB_OK;
}
