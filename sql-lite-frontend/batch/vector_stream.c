/* SPDX-License-Identifier: Apache-2.0 */
/* vector_stream.c: rows as a stream, a stream as rows, and reading a stream on several threads. */
#include "sql-lite-frontend/batch/vector_stream.h"

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/batch/few_rows.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/schema/connection.h"

/* Work is shared if it has this many times the rows after which a row scan is. */
enum { PARALLEL_FACTOR = 4 };

/* ---- row operators as a stream ------------------------------------------------------------ */

static sdb_status rows_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    (void)txn;
    *out_reader = scan;
    return SDB_OK;
}

static void rows_close_reader(void *reader) { (void)reader; }

static sdb_status rows_seek(void *reader, uint64_t morsel)
{
    struct op *op = reader;

    (void)morsel;
    op->most = 0;
    return op_open(op);
}

static sdb_status rows_next(void *reader, struct selection *out)
{
    struct op *op = reader;

    TRY(op_drain(op));
    *out = (struct selection){sdb__vector_all, op->count};
    return SDB_OK;
}

static sdb_status rows_read(void *reader, int column, struct selection s,
                            struct vector_buffer *buffer, struct vector *out)
{
    const struct binding *b = &((const struct op *)reader)->bindings[column];

    for (unsigned i = 0; !b->mask && i < s.count; i++) buffer->values[s.rows[i]] = *b->values;
    sdb__vector_from_values(b->mask ? b->values : buffer->values, s, buffer, out);
    return SDB_OK;
}

const struct vector_source sdb__row_source = {
    .open_reader = rows_open_reader, .close_reader = rows_close_reader,
    .seek = rows_seek,               .next = rows_next,                 .read = rows_read};

struct vector_stream sdb__stream_of_rows(struct op *op)
{
    return (struct vector_stream){&sdb__row_source, op, {.morsel_count = 1}, false};
}

bool sdb__op_has_vectors(const struct op *op) { return op_is_stream(op) || op->kind->open_stream; }

sdb_status sdb__open_stream(struct op *op, struct vector_stream *out)
{
    *out = sdb__stream_of_rows(op);
    if (op->kind->open_stream) return op->kind->open_stream(op, out);
    if (!op_is_stream(op)) return SDB_OK;
    op->most = 0;
    TRY(op_open(op));
    *out = ((const struct stream_op *)op)->stream;
    return SDB_OK;
}

/* ---- a stream as rows --------------------------------------------------------------------- */

struct stream_cursor {
    struct stream_batch batch; /* its selection has the rows that have not been returned */
    uint64_t next_morsel;
    bool is_in_morsel;
    struct vector vectors[];
};

void sdb__stream_op_close(struct op *op)
{
    struct stream_op *s = (struct stream_op *)op;
    struct stream_cursor *cursor = s->cursor;

    s->stream.source = NULL;
    s->cursor = NULL;
    s->few_returned = 0;
    if (!cursor) return;
    if (cursor->batch.reader) cursor->batch.source->close_reader(cursor->batch.reader);
    sdb__mem_free(op->eval.run->allocator, cursor->batch.buffers);
    sdb__mem_free(op->eval.run->allocator, cursor);
}

sdb_status sdb__stream_op_end(struct op *op, sdb_status status)
{
    if (status != SDB_OK) op_close(op);
    return status;
}

static sdb_status open_cursor(struct stream_op *s)
{
    const sdb_allocator *a = s->op.eval.run->allocator;
    const unsigned width = s->op.width;
    struct stream_batch *batch;

    s->cursor = sdb__mem_zalloc(a, 1, sizeof *s->cursor + width * sizeof(struct vector));
    if (!s->cursor) return SDB_NOMEM;
    batch = &s->cursor->batch;
    batch->source = s->stream.source;
    batch->buffers = sdb__mem_alloc(a, width * sizeof *batch->buffers + 1);
    if (!batch->buffers) return SDB_NOMEM;
    return batch->source->open_reader(s->stream.scan, NULL, &batch->reader);
}

/* Makes sure that the cursor has rows. SDB_END. */
static sdb_status fill_cursor(struct stream_op *s)
{
    struct stream_cursor *cursor;
    struct stream_batch *batch;

    if (!s->stream.source) return SDB_END;
    if (!s->cursor) TRY(open_cursor(s));
    cursor = s->cursor;
    batch = &cursor->batch;
    if (batch->selection.count) return SDB_OK;
    while (!batch->selection.count) {
        sdb_status status;

        if (cursor->is_in_morsel)
            status = batch->source->next(batch->reader, &batch->selection);
        else if (cursor->next_morsel < s->stream.info.morsel_count)
            status = batch->source->seek(batch->reader, cursor->next_morsel++);
        else
            return SDB_END;
        if (status < SDB_OK) return status;
        cursor->is_in_morsel = status == SDB_OK;
        if (status != SDB_OK) batch->selection.count = 0;
    }
    for (unsigned i = 0; i < s->op.width; i++) TRY(stream_read(batch, i, &cursor->vectors[i]));
    return SDB_OK;
}

static sdb_status take_few_rows(struct stream_op *s, unsigned want)
{
    const struct few_rows *few = s->stream.scan;
    struct op *op = &s->op;

    assert(!few->rest && !s->cursor);
    for (; op->count < want && s->few_returned < few->count; op->count++, s->few_returned++)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = few->rows[s->few_returned][i];
    return op->count ? SDB_OK : SDB_END;
}

static sdb_status take_rows(struct stream_op *s, unsigned want)
{
    struct op *op = &s->op;
    struct selection *left, part;

    if (s->stream.source == &sdb__few_rows_source) return take_few_rows(s, want);
    TRY(fill_cursor(s));
    left = &s->cursor->batch.selection;
    part = (struct selection){left->rows, left->count < want ? left->count : want};
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < op->width; i++)
        TRY(sdb__vector_to_values(&s->cursor->vectors[i], part, &op->eval.texts,
                                  op->bindings[i].values));
    op->count = part.count;
    *left = (struct selection){part.rows + part.count, left->count - part.count};
    return SDB_OK;
}

sdb_status sdb__stream_next_rows(struct op *op, unsigned want)
{
    op->count = 0;
    return sdb__stream_op_end(op, take_rows((struct stream_op *)op, want));
}

bool sdb__op_gives_vectors(const struct op *op) { return op_is_stream(op); }

sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                struct selection *out)
{
    struct stream_op *s = (struct stream_op *)op;

    if (!op_is_stream(op)) return SDB_NOTFOUND;
    TRY(sdb__stream_op_end(op, fill_cursor(s)));
    *out_columns = s->cursor->vectors;
    *out = s->cursor->batch.selection;
    s->cursor->batch.selection.count = 0;
    return SDB_OK;
}

/* ---- draining ----------------------------------------------------------------------------- */

struct drain {
    struct run *run;
    const struct stream_sink *sink;
    const uint64_t *morsels; /* NULL: in their own order */
    unsigned seats;
    struct stream_batch batches[STREAM_SEATS_MAX];
};

sdb_status sdb__stream_threads(struct run *run, uint64_t rows, sdb_workers **out)
{
    sdb_status status = SDB_END;

    *out = NULL;
    if (rows / PARALLEL_FACTOR >= run->morsel_work)
        status = session_scanners(run->sql, out);
    return status == SDB_END ? SDB_OK : status;
}

/* Only the connection's thread may call the progress handler. */
static sdb_status check_seat(const struct drain *d, unsigned seat)
{
    if (d->seats > 1 && (sdb_fan_is_stopped() ||
                         (seat && atomic_load_explicit(&d->run->watch->interrupted,
                                                       memory_order_relaxed))))
        return FAIL(SDB_CANCELLED, "interrupted");
    return seat ? SDB_OK : run_check(d->run);
}

static sdb_status drain_morsel(void *context, size_t index, unsigned seat)
{
    struct drain *d = context;
    const struct stream_sink *sink = d->sink;
    struct stream_batch batch = d->batches[seat];
    sdb_status status;

    batch.morsel = d->morsels ? d->morsels[index] : index;
    if (sink->skips && sink->skips(sink->context, batch.morsel, seat)) return SDB_OK;
    if (seat) sql_count(&d->run->sql->databases[DATABASE_MAIN].counters->morsels);
    status = batch.source->seek(batch.reader, batch.morsel);
    while (status == SDB_OK &&
           (status = batch.source->next(batch.reader, &batch.selection)) == SDB_OK) {
        TRY(check_seat(d, seat));
        if (batch.selection.count) TRY(sink->take(sink->context, &batch));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status open_seats(struct drain *d, const struct vector_stream *stream, unsigned wanted)
{
    while (d->seats < wanted && (!d->seats || d->seats < stream->info.morsel_count)) {
        struct stream_batch *batch = &d->batches[d->seats];
        const sdb_status status = stream->source->open_reader(stream->scan, NULL, &batch->reader);

        if (status != SDB_OK) return status == SDB_END && d->seats ? SDB_OK : status;
        batch->seat = d->seats++;
        batch->source = stream->source;
        batch->buffers =
            sdb__mem_alloc(d->run->allocator, d->sink->width * sizeof *batch->buffers + 1);
        if (!batch->buffers) return SDB_NOMEM;
    }
    return SDB_OK;
}

sdb_status sdb__stream_drain(struct run *run, const struct vector_stream *stream,
                             const struct stream_sink *sink)
{
    HEAP_LOCAL(struct drain, d, 1, run->allocator);
    sdb_workers *threads = NULL;
    sdb_fan fan = SDB_FAN_INIT;
    sdb_status status;

    if (!d) return SDB_NOMEM;
    *d = (struct drain){.run = run, .sink = sink,
                        .morsels = stream->info.is_parallel ? sink->morsels : NULL};
    if (stream->info.is_parallel) TRY(sdb__stream_threads(run, stream->info.rows, &threads));
    fan.count = stream->info.morsel_count;
    fan.part = drain_morsel;
    fan.context = d;
    fan.most_at_once = STREAM_SEATS_MAX;
    status = open_seats(d, stream, threads ? sdb_fan_seats(threads, &fan) : 1);
    if (status == SDB_OK && sink->begin) status = sink->begin(sink->context, d->seats);
    fan.most_at_once = d->seats;
    if (status == SDB_OK && d->seats > 1) status = sdb_fan_run(threads, &fan);
    for (size_t i = 0; d->seats == 1 && i < fan.count && status == SDB_OK; i++)
        status = drain_morsel(d, i, 0);
    for (unsigned i = 0; i < d->seats; i++) {
        stream->source->close_reader(d->batches[i].reader);
        sdb__mem_free(run->allocator, d->batches[i].buffers);
    }
    return status;
}
