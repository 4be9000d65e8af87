/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_vectors.c: read_csv() and read_json() as a source of vectors.
 *
 * Each chunk of the file is a morsel. A file without chunks is one morsel, which a second thread
 * parses while the connection's thread runs the query.
 */
#include "sql-lite-frontend/files/import/file_rows.h"

struct vector_file_scan {
    const sdb_reader *file;
    const bool *needed;
    struct file_watch watch;
    size_t chunk_count;
    const struct file_table *table;
};

struct chunk_reader {
    struct vector_file_scan *scan;
    sdb_reader *clone;
    struct read_ahead *ahead;
    const struct row_batch *batch;
    size_t chunk;
    struct arena nested_values; /* of the batch */
};

static sdb_status clone_file(struct vector_file_scan *scan, sdb_reader **out)
{
    return sdb__file_watch_status(
        &scan->watch, sdb__reader_clone(scan->file, scan->chunk_count > 1 ? NULL
                                                                          : sdb__file_watch_poll,
                                        &scan->watch, out));
}

static void close_scan(void *self)
{
    struct vector_file_scan *scan = self;

    sdb__file_watch_done(&scan->watch);
    sdb__mem_free(reader_options(scan->file)->allocator, scan);
}

static sdb_status open_scan(const struct vector_request *request, void **out_scan,
                            struct vector_scan_info *out_info)
{
    const struct file_table *table = request->instance->self;
    const sdb_reader *file = table->reader;
    struct vector_file_scan *scan = sdb__mem_alloc(reader_options(file)->allocator, sizeof *scan);
    sdb_reader *clone = NULL;
    sdb_status status;

    if (!scan) return SDB_NOMEM;
    *scan = (struct vector_file_scan){file, request->needed, {.run = request->run}, 1, table};
    status = file->mark_count ? clone_file(scan, &clone) : SDB_OK;
    if (clone) scan->chunk_count = sdb__chunks_count(file, clone);
    sdb_reader_close(clone);
    if (status != SDB_OK) {
        close_scan(scan);
        return status;
    }
    *out_scan = scan;
    *out_info = (struct vector_scan_info){scan->chunk_count, file->total_rows,
                                          scan->chunk_count > 1};
    return SDB_OK;
}

static sdb_status open_reader(void *self, sdb_txn *txn, void **out_reader)
{
    struct vector_file_scan *scan = self;
    struct chunk_reader *reader =
        sdb__mem_zalloc(reader_options(scan->file)->allocator, 1, sizeof *reader);

    (void)txn;
    if (!reader) return SDB_NOMEM;
    reader->scan = scan;
    reader->nested_values.allocator = reader_options(scan->file)->allocator;
    *out_reader = reader;
    return SDB_OK;
}

static void end_chunk(struct chunk_reader *reader)
{
    sdb__read_ahead_close(reader->ahead);
    sdb_reader_close(reader->clone);
    reader->ahead = NULL;
    reader->clone = NULL;
}

static void close_reader(void *self)
{
    struct chunk_reader *reader = self;

    end_chunk(reader);
    sdb__arena_done(&reader->nested_values);
    sdb__mem_free(reader_options(reader->scan->file)->allocator, reader);
}

static sdb_status seek_chunk(void *self, uint64_t chunk)
{
    struct chunk_reader *reader = self;
    struct vector_file_scan *scan = reader->scan;

    end_chunk(reader);
    reader->chunk = chunk;
    TRY(clone_file(scan, &reader->clone));
    if (scan->chunk_count > 1) {
        if (sdb__chunks_count(scan->file, reader->clone) != scan->chunk_count)
            return sdb__file_watch_status(&scan->watch, sdb__reader_fail_changed(reader->clone));
        sdb__chunks_seek(scan->file, reader->clone, chunk);
    }
    return sdb__read_ahead_open(reader->clone, scan->needed, true, &reader->ahead);
}

/* Other threads abandon their chunks after an error, so the file's first one is sought here. */
static sdb_status find_first_error(struct chunk_reader *reader)
{
    sdb_status status;

    end_chunk(reader);
    TRY(clone_file(reader->scan, &reader->clone));
    sdb__reader_select(reader->clone, reader->scan->needed);
    while ((status = sdb__reader_step(reader->clone)) == SDB_OK) continue;
    return status == SDB_END ? sdb__reader_fail_changed(reader->clone) : status;
}

static sdb_status next_batch(void *self, struct selection *out)
{
    struct chunk_reader *reader = self;
    struct vector_file_scan *scan = reader->scan;
    sdb_status status = sdb__read_ahead_next(reader->ahead, &reader->batch);

    sdb__arena_reset(&reader->nested_values);
    if (status == SDB_OK) *out = (struct selection){sdb__vector_all, reader->batch->count};
    if (status == SDB_CONSTRAINT && reader->chunk) status = find_first_error(reader);
    if (status == SDB_END && scan->chunk_count > 1)
        status = sdb__chunks_finish(scan->file, reader->clone, reader->chunk);
    return sdb__file_watch_status(&scan->watch, status);
}

static sdb_status read_column(void *self, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    struct chunk_reader *reader = self;
    struct vector_file_scan *scan = reader->scan;
    const struct row_batch *batch = reader->batch;

    *out = column < 0 ? (struct vector){.type = VECTOR_INT, .ints = (const int64_t *)batch->lines}
                      : batch->vectors[column];
    if (column < 0 || !strict_is_nested(scan->table->nested[column])) return SDB_OK;
    for (unsigned i = 0; i < s.count; i++) {
        struct value *v = &buffer->values[s.rows[i]];

        *v = out->values[s.rows[i]];
        TRY(sdb__file_watch_status(&scan->watch, sdb__file_nest(scan->table, (unsigned)column,
                                                                &reader->nested_values, v)));
    }
    sdb__vector_from_values(buffer->values, s, buffer, out);
    return SDB_OK;
}

const struct vector_source sdb__file_vectors = {
    .open = open_scan, .close = close_scan, .open_reader = open_reader,
    .close_reader = close_reader, .seek = seek_chunk, .next = next_batch, .read = read_column};
