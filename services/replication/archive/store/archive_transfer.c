/* SPDX-License-Identifier: Apache-2.0 */
/* archive_transfer.c: streams a database file to a checkpoint object and back, block by block. */
#include "engine/base/status.h"
#include "services/replication/archive/store/archive_bucket.h"

/* One ranged GET. It holds several blocks, so that each request makes progress. */
enum { WINDOW_BYTES = 8 << 20 };

struct transfer {
    struct bucket *bucket;
    char key[ARCHIVE_KEY_BYTES];
    struct io_file *file;
    struct io_queue *queue;
    uint8_t *plain;   /* one block of the file */
    uint8_t *encoded; /* of the object */
};

static sdb_status transfer_init(struct transfer *transfer, struct bucket *bucket, struct io *io,
                                const struct archive_checkpoint *checkpoint, size_t encoded_bytes)
{
    *transfer = (struct transfer){.bucket = bucket};
    sdb__archive_checkpoint_key(checkpoint, transfer->key);
    transfer->plain = sdb__mem_alloc(bucket->store->allocator, ARCHIVE_BLOCK_MAX + encoded_bytes);
    if (!transfer->plain) return SDB_NOMEM;
    transfer->encoded = transfer->plain + ARCHIVE_BLOCK_MAX;
    return sdb__io_queue_new(io, 1, &transfer->queue);
}

static void transfer_done(struct transfer *transfer)
{
    sdb__io_queue_free(transfer->queue);
    sdb__mem_free(transfer->bucket->store->allocator, transfer->plain);
}

static sdb_status advance(struct bucket *bucket, uint64_t done, uint64_t total)
{
    bucket->done = done;
    bucket->total = total;
    return bucket_check(bucket);
}

static sdb_status send_blocks(struct transfer *transfer, struct object_writer *writer,
                              struct archive_header *header, uint64_t *out_bytes)
{
    uint64_t seed = header->salt;

    sdb__archive_header_encode(header, transfer->encoded);
    TRY(sdb__object_writer_write(writer, transfer->encoded, ARCHIVE_HEADER_BYTES));
    *out_bytes = ARCHIVE_HEADER_BYTES;
    for (uint64_t at = 0; at < header->size; at += ARCHIVE_BLOCK_MAX) {
        const uint64_t left = header->size - at;
        size_t size = left < ARCHIVE_BLOCK_MAX ? (size_t)left : ARCHIVE_BLOCK_MAX;

        TRY(advance(transfer->bucket, at, header->size));
        TRY(sdb__io_read(transfer->queue, transfer->file, transfer->plain, size, at));
        size = sdb__archive_block_encode(transfer->plain, size, seed++, transfer->encoded);
        TRY(sdb__object_writer_write(writer, transfer->encoded, size));
        *out_bytes += size;
    }
    return sdb__object_writer_commit(writer);
}

sdb_status sdb__checkpoint_upload(struct bucket *bucket, struct io *io, struct io_file *file,
                                  struct archive_header *header,
                                  struct archive_checkpoint *checkpoint)
{
    struct transfer transfer;
    struct object_writer writer = {.store = bucket->store, .key = transfer.key,
                                   .cancel = &bucket->cancel, .mode = OBJECT_CREATE};
    sdb_status status =
        transfer_init(&transfer, bucket, io, checkpoint, ARCHIVE_BLOCK_HEADER + ARCHIVE_BLOCK_MAX);

    transfer.file = file;
    if (status == SDB_OK) status = send_blocks(&transfer, &writer, header, &checkpoint->bytes);
    sdb__object_writer_done(&writer);
    transfer_done(&transfer);
    /* The key has the log position, time and commit, so an existing object holds the same state. */
    return status == SDB_EXISTS ? SDB_OK : status;
}

static sdb_status wrong_length(const struct transfer *transfer, const char *how)
{
    return sdb__bucket_blame(transfer->bucket, transfer->key, FAIL(SDB_CORRUPT, "it is %s", how));
}

/* Writes the whole blocks of a window. A block that it cuts starts the next window. */
static sdb_status receive_window(struct transfer *transfer, const struct archive_header *header,
                                 struct object_read *read, uint64_t *seed, uint64_t *written)
{
    size_t at = 0, used, size;
    sdb_status status;

    while ((status = sdb__archive_block_decode(transfer->encoded + at, read->done - at, *seed,
                                               transfer->plain, &used, &size)) == SDB_OK) {
        if (size > header->size - *written) return wrong_length(transfer, "too long");
        TRY(sdb__io_write(transfer->queue, transfer->file, transfer->plain, size, *written));
        *written += size;
        ++*seed;
        at += used;
    }
    if (status != SDB_END) return sdb__bucket_blame(transfer->bucket, transfer->key, status);
    read->offset += at;
    return at ? SDB_OK : wrong_length(transfer, "truncated");
}

static sdb_status receive_blocks(struct transfer *transfer, const struct archive_header *header)
{
    struct bucket *bucket = transfer->bucket;
    struct object_read read = {
        .offset = ARCHIVE_HEADER_BYTES, .size = WINDOW_BYTES, .memory = transfer->encoded};
    uint64_t seed = header->salt, written = 0;

    TRY(sdb__io_truncate(transfer->file, 0));
    while (written < header->size) {
        TRY(advance(bucket, written, header->size));
        TRY(bucket->store->ops->get(bucket->store, transfer->key, &read, &bucket->cancel));
        TRY(receive_window(transfer, header, &read, &seed, &written));
    }
    if (read.offset != read.info.size) return wrong_length(transfer, "too long");
    return sdb__io_sync(transfer->queue, transfer->file);
}

sdb_status sdb__checkpoint_download(struct bucket *bucket, struct io *io,
                                    const struct archive_checkpoint *checkpoint, const char *path,
                                    struct archive_header *out_header)
{
    struct transfer transfer;
    sdb_status status = transfer_init(&transfer, bucket, io, checkpoint, WINDOW_BYTES);

    if (status == SDB_OK) status = sdb__bucket_checkpoint_header(bucket, checkpoint, out_header);
    if (status == SDB_OK)
        status = sdb__io_open(io, path, IO_OPEN_WRITE | IO_OPEN_CREATE, &transfer.file);
    if (status == SDB_OK) status = receive_blocks(&transfer, out_header);
    sdb__io_close(transfer.file);
    transfer_done(&transfer);
    return status;
}
