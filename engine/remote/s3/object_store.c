/* SPDX-License-Identifier: Apache-2.0 */
/* object_store.c: what works on any store: the probe, and the writer of large objects. */
#include "engine/remote/s3/object_store.h"

#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { DEFAULT_PART_SIZE = 8 << 20, PARTS_PER_SIZE = 1000 };

sdb_status sdb__object_store_probe(struct object_store *store, const struct object_cancel *cancel)
{
    char key[32];
    sdb_status status;

    (void)snprintf(key, sizeof key, ".probe-%016llx", (unsigned long long)sdb__random_seed());
    status = store->ops->put(store, key, "1", 1, OBJECT_CREATE, cancel);
    if (status != SDB_OK) return status > 0 ? SDB_PEER : status;
    status = store->ops->put(store, key, "2", 1, OBJECT_CREATE, cancel);
    if (status == SDB_EXISTS) return store->ops->remove(store, key, cancel);
    ASIDE(store->ops->remove(store, key, cancel));
    TRY(status);
    return FAIL(SDB_INVALID, "the store of %.200s ignores create-only PUTs (If-None-Match: *), so "
                             "it cannot keep two writers apart; for GCS, set SDB_S3_PROVIDER=gcs",
                store->url);
}

/* Parts double after every 1,000, so that 10,000 hold the 5 TB that S3 allows in an object. */
static size_t part_size(const struct object_writer *writer)
{
    if (!writer->store->ops->upload_begin) return SIZE_MAX;
    if (writer->store->equal_part_size)
        return writer->part_size ? writer->part_size : writer->store->equal_part_size;
    return (writer->part_size ? writer->part_size : DEFAULT_PART_SIZE)
           << (writer->count / PARTS_PER_SIZE < 9 ? writer->count / PARTS_PER_SIZE : 9);
}

static sdb_status send_part(struct object_writer *writer)
{
    struct object_store *store = writer->store;

    if (writer->count == OBJECT_PARTS_MAX)
        return FAIL(SDB_LIMIT, "cannot write %.150s/%.150s: an object has at most %d parts%s",
                    store->url, writer->key, OBJECT_PARTS_MAX,
                    store->equal_part_size ? "; increase SDB_S3_PART_MIB" : "");
    TRY(sdb__mem_reserve(store->allocator, (void *)&writer->etags, &writer->capacity,
                         writer->count + 1, sizeof *writer->etags));
    if (!writer->is_uploading) {
        writer->upload.key = writer->key;
        TRY(store->ops->upload_begin(store, &writer->upload, writer->cancel));
        writer->is_uploading = true;
    }
    TRY(store->ops->upload_part(store, &writer->upload, (unsigned)writer->count + 1,
                                writer->part.data, writer->part.size,
                                &writer->etags[writer->count], writer->cancel));
    writer->count++;
    writer->part.size = 0;
    return SDB_OK;
}

static sdb_status check_unfinished(const struct object_writer *writer)
{
    if (!writer->is_finished) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot write %.150s/%.150s: the writer has failed or committed",
                writer->store->url, writer->key);
}

sdb_status sdb__object_writer_write(struct object_writer *writer, const void *data, size_t size)
{
    TRY(check_unfinished(writer));
    writer->is_finished = true; /* stays so after an error, which leaves a gap in the data */
    for (size_t done = 0, step; done < size; done += step) {
        if (writer->part.size == part_size(writer)) TRY(send_part(writer));
        step = part_size(writer) - writer->part.size;
        if (step > size - done) step = size - done;
        TRY(sdb__buffer_append(writer->store->allocator, &writer->part, (const char *)data + done,
                               step));
    }
    writer->is_finished = false;
    return SDB_OK;
}

sdb_status sdb__object_writer_commit(struct object_writer *writer)
{
    struct object_store *store = writer->store;

    TRY(check_unfinished(writer));
    writer->is_finished = true;
    if (!writer->is_uploading)
        return store->ops->put(store, writer->key, writer->part.data, writer->part.size,
                               writer->mode, writer->cancel);
    TRY(send_part(writer));
    writer->upload.mode = writer->mode;
    TRY(store->ops->upload_commit(store, &writer->upload, writer->etags, writer->count,
                                  writer->cancel));
    writer->is_uploading = false;
    return SDB_OK;
}

void sdb__object_writer_done(struct object_writer *writer)
{
    struct object_store *store = writer->store;

    if (!store) return;
    if (writer->is_uploading) ASIDE(store->ops->upload_abort(store, &writer->upload, NULL));
    sdb__buffer_done(store->allocator, &writer->part);
    sdb__mem_free(store->allocator, writer->etags);
    *writer = (struct object_writer){0};
}

sdb_status sdb__object_read_exactly(struct object_store *store, const char *key,
                                    const struct object_info *expected, struct object_read *read,
                                    const struct object_cancel *cancel)
{
    const sdb_status status = store->ops->get(store, key, read, cancel);

    if (status < 0) return status;
    if (status == SDB_OK && read->done == read->size && read->info.size == expected->size &&
        (!strcmp(read->info.etag.text, expected->etag.text) || MUTANT(s3_mixes_versions)))
        return SDB_OK;
    return FAIL(SDB_IO, "cannot read %.150s/%.150s: the object was %s while it was being read",
                store->url, key, status == SDB_OK ? "replaced" : "deleted");
}
