/* SPDX-License-Identifier: Apache-2.0 */
/* s3_stream.c: the public reader and writer of sdb/s3.h. */
#include "engine/base/status.h"
#include "engine/remote/s3/object_store.h"

/* Ranges grow with the offset, since many readers want only a sample. */
enum { READ_MIN = 256 << 10, READ_MAX = 8 << 20 };

/* One object in a store that is opened on its whole bucket. */
struct s3_object {
    struct object_store *store;
    char *key;
};

struct sdb_s3_reader {
    struct s3_object object;
    struct object_info info;
    uint64_t offset;      /* of the next range */
    struct buffer range;  /* the last one */
    size_t used;          /* bytes of it that the caller has read */
};

struct sdb_s3_writer {
    struct s3_object object;
    struct object_writer writer;
};

/* Frees a reader or a writer, which begins with its object. */
static void free_stream(struct s3_object *object)
{
    struct object_store *store = object->store;

    sdb__mem_free(store->allocator, object->key);
    sdb__mem_free(store->allocator, object);
    store->ops->close(store);
}

/* Allocates a zeroed reader or writer of `size` bytes. */
static sdb_status new_stream(const char *url, const sdb_s3_options *options, size_t size,
                             struct s3_object **out_object)
{
    struct object_store *store;
    struct s3_object *object;
    const char *key;

    TRY(sdb__s3_open_bucket(url, options, &store, &key));
    if (!*key || key[strlen(key) - 1] == '/') {
        store->ops->close(store);
        return FAIL(SDB_INVALID, "%.200s names a bucket or a folder, not an object", url);
    }
    object = sdb__mem_zalloc(store->allocator, 1, size);
    if (!object) {
        store->ops->close(store);
        return SDB_NOMEM;
    }
    *object = (struct s3_object){store, sdb__mem_strdup(store->allocator, key)};
    if (!object->key) {
        free_stream(object);
        return SDB_NOMEM;
    }
    *out_object = object;
    return SDB_OK;
}

sdb_status sdb_s3_reader_open(const char *url, const sdb_s3_options *options,
                              sdb_s3_reader **out_reader, uint64_t *out_size)
{
    struct s3_object *object;
    sdb_s3_reader *reader;
    sdb_status status;

    if (!out_reader) return FAIL(SDB_INVALID, "sdb_s3_reader_open: out_reader is NULL");
    TRY(new_stream(url, options, sizeof *reader, &object));
    reader = (sdb_s3_reader *)object;
    status = object->store->ops->head(object->store, object->key, &reader->info, NULL);
    if (status != SDB_OK) {
        free_stream(object);
        return status;
    }
    if (out_size) *out_size = reader->info.size;
    *out_reader = reader;
    return SDB_OK;
}

static sdb_status read_next_range(sdb_s3_reader *reader)
{
    const uint64_t left = reader->info.size - reader->offset;
    const uint64_t size = reader->offset < READ_MAX ? reader->offset + READ_MIN : READ_MAX;
    struct object_read read = {.offset = reader->offset, .buffer = &reader->range,
                               .size = (size_t)(left < size ? left : size)};
    const sdb_status status = sdb__object_read_exactly(reader->object.store, reader->object.key,
                                                       &reader->info, &read, NULL);

    reader->used = 0;
    if (status != SDB_OK) reader->range.size = 0;
    reader->offset += reader->range.size;
    return status;
}

sdb_status sdb_s3_reader_read(sdb_s3_reader *reader, void *data, size_t size, size_t *out_size)
{
    if (!reader || !data || !size || !out_size)
        return FAIL(SDB_INVALID, "sdb_s3_reader_read: an argument is NULL or 0");
    if (reader->used == reader->range.size && reader->offset < reader->info.size)
        TRY(read_next_range(reader));
    if (size > reader->range.size - reader->used) size = reader->range.size - reader->used;
    if (size) memcpy(data, reader->range.data + reader->used, size);
    reader->used += size;
    *out_size = size;
    return SDB_OK;
}

void sdb_s3_reader_rewind(sdb_s3_reader *reader)
{
    if (reader) reader->offset = reader->used = reader->range.size = 0;
}

void sdb_s3_reader_close(sdb_s3_reader *reader)
{
    if (!reader) return;
    sdb__buffer_done(reader->object.store->allocator, &reader->range);
    free_stream(&reader->object);
}

sdb_status sdb_s3_writer_open(const char *url, const sdb_s3_options *options,
                              sdb_s3_writer **out_writer)
{
    struct s3_object *object;

    if (!out_writer) return FAIL(SDB_INVALID, "sdb_s3_writer_open: out_writer is NULL");
    TRY(new_stream(url, options, sizeof **out_writer, &object));
    *out_writer = (sdb_s3_writer *)object;
    (*out_writer)->writer = (struct object_writer){.store = object->store, .key = object->key};
    return SDB_OK;
}

sdb_status sdb_s3_writer_write(sdb_s3_writer *writer, const void *data, size_t size)
{
    if (!writer || (!data && size))
        return FAIL(SDB_INVALID, "sdb_s3_writer_write: an argument is NULL");
    return sdb__object_writer_write(&writer->writer, data, size);
}

sdb_status sdb_s3_writer_commit(sdb_s3_writer *writer)
{
    if (!writer) return FAIL(SDB_INVALID, "sdb_s3_writer_commit: the writer is NULL");
    return sdb__object_writer_commit(&writer->writer);
}

sdb_status sdb_s3_writer_commit_new(sdb_s3_writer *writer)
{
    if (!writer) return FAIL(SDB_INVALID, "sdb_s3_writer_commit_new: the writer is NULL");
    writer->writer.mode = OBJECT_CREATE;
    return sdb__object_writer_commit(&writer->writer);
}

void sdb_s3_writer_close(sdb_s3_writer *writer)
{
    if (!writer) return;
    sdb__object_writer_done(&writer->writer);
    free_stream(&writer->object);
}
