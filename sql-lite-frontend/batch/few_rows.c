/* SPDX-License-Identifier: Apache-2.0 */
/* few_rows.c: reads ahead in a stream, returns those rows as a stream again, and sorts them. */
#include "sql-lite-frontend/batch/few_rows.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"

enum { FEW_BYTES_MAX = 16 << 10 }; /* of one input; they do not count as the statement's memory */

/* ---- as a stream ---------------------------------------------------------------------------- */

struct few_reader {
    const struct few_rows *few;
    unsigned first, next; /* of the batch, and after it */
    bool is_in_rest;
};

static sdb_status few_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct few_rows *few = scan;
    struct few_reader *reader = sdb__mem_alloc(few->allocator, sizeof *reader);

    (void)txn;
    if (!reader) return SDB_NOMEM;
    *reader = (struct few_reader){.few = few};
    *out_reader = reader;
    return SDB_OK;
}

static void few_close_reader(void *reader)
{
    sdb__mem_free(((struct few_reader *)reader)->few->allocator, reader);
}

static sdb_status few_seek(void *reader, uint64_t morsel)
{
    struct few_reader *r = reader;

    (void)morsel;
    assert(!r->is_in_rest); /* such a stream is read once */
    r->next = 0;
    return SDB_OK;
}

static sdb_status few_next(void *reader, struct selection *out)
{
    struct few_reader *r = reader;
    const struct few_rows *few = r->few;

    if (r->next < few->count) {
        r->first = r->next;
        r->next = few_rows_batch_end(few, r->first);
        *out = (struct selection){sdb__vector_all, r->next - r->first};
        return SDB_OK;
    }
    if (!few->rest) return SDB_END;
    if (r->is_in_rest) return sdb__row_source.next(few->rest, out);
    r->is_in_rest = true;
    *out = (struct selection){sdb__vector_all, few->rest->count};
    return SDB_OK;
}

static sdb_status few_read(void *reader, int column, struct selection s,
                           struct vector_buffer *buffer, struct vector *out)
{
    const struct few_reader *r = reader;

    if (r->is_in_rest) return sdb__row_source.read(r->few->rest, column, s, buffer, out);
    few_rows_gather(r->few, r->first, (unsigned)column, s, buffer, out);
    return SDB_OK;
}

const struct vector_source sdb__few_rows_source = {
    .open_reader = few_open_reader, .close_reader = few_close_reader,
    .seek = few_seek,               .next = few_next,                 .read = few_read};

struct vector_stream sdb__few_rows_stream(struct few_rows *few)
{
    assert(!few->rest);
    return (struct vector_stream){&sdb__few_rows_source, few, {few->count != 0, few->count, true},
                                  true};
}

/* ---- reading ahead -------------------------------------------------------------------------- */

/* The engine alone decides what becomes of subtypes, so values that have one count as too large. */
static size_t value_cost(const struct value *v)
{
    if (v->subtype || (v->type == VALUE_NULL && v->size)) return FEW_BYTES_MAX + 1;
    return sizeof *v + (value_is_bytes(v) ? v->size : 0);
}

/* Adds a row whose values have been set, and copies their text. */
static sdb_status keep_few_row(struct few_rows *few, struct value *row, struct arena *arena)
{
    for (unsigned i = 0; i < few->width; i++)
        if (value_is_bytes(&row[i])) TRY(sdb__value_keep(arena, &row[i]));
    few->rows[few->count++] = row;
    return SDB_OK;
}

/* SDB_END: the batch would exceed the limits, and has not been added. */
static sdb_status keep_row_batch(struct few_rows *few, const struct op *op, size_t *bytes,
                                 struct arena *arena)
{
    const unsigned width = few->width;
    const struct binding *b = op->bindings;

    if (few->count + op->count > FEW_ROWS_MAX) return SDB_END;
    for (unsigned row = 0; row < op->count; row++)
        for (unsigned i = 0; i < width; i++)
            if ((*bytes += value_cost(&b[i].values[row & b[i].mask])) > FEW_BYTES_MAX)
                return SDB_END;
    struct value *values = sdb__arena_alloc(arena, (op->count * width + 1) * sizeof *values);

    if (!values) return SDB_NOMEM;
    for (unsigned row = 0; row < op->count; row++, values += width) {
        for (unsigned i = 0; i < width; i++) values[i] = b[i].values[row & b[i].mask];
        TRY(keep_few_row(few, values, arena));
    }
    if (few->count) few->batch_ends |= UINT64_C(1) << (few->count - 1);
    return SDB_OK;
}

static sdb_status read_few_of_op(struct few_rows *few, struct vector_stream *stream,
                                 struct arena *arena)
{
    struct op *op = stream->scan;
    sdb_status status = sdb__row_source.seek(op, 0);
    size_t bytes = 0;

    while (status == SDB_OK && (status = op_drain(op)) == SDB_OK) {
        status = keep_row_batch(few, op, &bytes, arena);
        if (status != SDB_END) continue;
        few->rest = op;
        stream->source = &sdb__few_rows_source;
        stream->scan = few;
        return SDB_END;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status copy_few_rows(struct few_rows *few, const struct few_rows *from,
                                struct arena *arena)
{
    const unsigned width = few->width;
    size_t bytes = 0;

    assert(!from->rest && width <= from->width);
    if (from->count > FEW_ROWS_MAX) return SDB_END;
    for (unsigned row = 0; row < from->count; row++)
        for (unsigned i = 0; i < width; i++)
            if ((bytes += value_cost(&from->rows[row][i])) > FEW_BYTES_MAX) return SDB_END;
    struct value *values = sdb__arena_alloc(arena, (from->count * width + 1) * sizeof *values);

    if (!values) return SDB_NOMEM;
    for (unsigned row = 0; row < from->count; row++, values += width)
        TRY(keep_few_row(few, memcpy(values, from->rows[row], width * sizeof *values), arena));
    return SDB_OK;
}

sdb_status sdb__few_rows_read(struct few_rows *few, struct vector_stream *stream, unsigned width,
                              struct arena *arena)
{
    few_rows_init(few, width, arena->allocator);
    if (stream->source == &sdb__row_source) return read_few_of_op(few, stream, arena);
    if (stream->source == &sdb__few_rows_source) return copy_few_rows(few, stream->scan, arena);
    return SDB_END;
}

/* ---- sorting -------------------------------------------------------------------------------- */

static bool sorts_before(const struct sort_order *order, const struct value *a,
                         const struct value *b)
{
    for (const struct sort_term *term = order->terms; term < order->terms + order->count; term++) {
        const int sign = sort_term_compare(term, &a[term->column], &b[term->column]);

        if (sign) return sign < 0;
    }
    return false;
}

void sdb__few_rows_sort(struct few_rows *few, const struct sort_order *order, uint64_t most)
{
    for (unsigned i = 1; i < few->count; i++) {
        struct value *row = few->rows[i];
        unsigned low = 0, high = i;

        while (low < high) {
            const unsigned middle = (low + high) / 2;

            if (sorts_before(order, row, few->rows[middle])) high = middle;
            else low = middle + 1;
        }
        for (unsigned k = i; k > low; k--) few->rows[k] = few->rows[k - 1];
        few->rows[low] = row;
    }
    few->batch_ends = 0;
    if (most && most < few->count) few->count = (unsigned)most;
}
