/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_codec.c: compresses and decompresses large values in pieces. See value_codec.h.
 *
 * Blocks are allocated, and encrypted, for a known length. So the encoder first compresses all
 * pieces and then writes them. It keeps KEPT_BYTES of them, and compresses the others twice.
 *
 * Invariants: I1 a decoder writes only the range that it was asked for, whatever it reads.
 *   I2 a piece is stored compressed only if that is shorter, so its length tells its form.
 * Costs: up to 3 windows of memory, and KEPT_BYTES in an encoder, for a value of any size.
 */
#include "engine/pager/value_codec.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/digest.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"

enum { WINDOW_BYTES = 64 * SEGMENT_DATA_BYTES, PIECE_STORED_MAX = 1 + VALUE_PIECE };
enum { PIECE_SAVING_DIVISOR = 16, SKIPPED_PIECES_MAX = 15 };

#define KEPT_BYTES ((size_t)TUNABLE("kept_compressed_bytes", 16 << 20, 1))

static_assert(WINDOW_BYTES % SPACE_BLOCK == 0, "a window has whole blocks and whole segments");
static_assert((SDB_VALUE_MAX / VALUE_PIECE + 1) * VALUE_OFFSET_BYTES + SPACE_BLOCK <= WINDOW_BYTES,
              "any table fits into a window");

static size_t piece_size(uint64_t value_size, uint64_t piece)
{
    const uint64_t left = value_size - piece * VALUE_PIECE;

    return left < VALUE_PIECE ? (size_t)left : VALUE_PIECE;
}

static uint64_t table_entry(const uint8_t *table, uint64_t index)
{
    return get_u32(table + index * VALUE_OFFSET_BYTES);
}

/* ---- encoding ----------------------------------------------------------------------------- */

/* Returns the length of the compressed piece in `to`, or 0 if it saves too little. */
static size_t compress_piece(const struct value_encoder *e, uint64_t piece, uint8_t *to)
{
    const size_t size = piece_size(e->size, piece);
    const size_t packed = sdb__pack_bytes(e->room, e->how, e->data + piece * VALUE_PIECE, size,
                                          to + 1, size - 1 - size / PIECE_SAVING_DIVISOR);

    to[0] = e->how.algorithm;
    return packed ? 1 + packed : 0;
}

/* After each piece that does not shrink, about twice as many are stored without an attempt. */
sdb_status sdb__value_plan(struct value_encoder *e, uint64_t max_length)
{
    const uint64_t count = value_piece_count(e->size);
    const size_t kept_max = KEPT_BYTES;
    unsigned backoff = 0, skipped = 0;

    assert(e->size && e->size <= SDB_VALUE_MAX && max_length <= SDB_VALUE_MAX);
    e->length = value_table_bytes(e->size);
    TRY(sdb__buffer_reserve(e->allocator, &e->table, (size_t)e->length));
    e->table.size = (size_t)e->length;
    for (uint64_t piece = 0; piece < count; piece++) {
        const size_t size = piece_size(e->size, piece);
        size_t stored = 0;

        put_u32(e->table.data + piece * VALUE_OFFSET_BYTES, (uint32_t)e->length);
        if (skipped < backoff) {
            skipped++;
        } else {
            TRY(sdb__buffer_reserve(e->allocator, &e->kept, e->kept.size + 1 + size));
            stored = compress_piece(e, piece, e->kept.data + e->kept.size);
            if (e->kept.size < kept_max) e->kept.size += stored;
            if (stored) backoff = 0;
            else if (backoff < SKIPPED_PIECES_MAX) backoff = 2 * backoff + 1;
            skipped = 0;
        }
        e->length += stored ? stored : 1 + size;
        if (e->length > max_length) return SDB_END;
    }
    put_u32(e->table.data + count * VALUE_OFFSET_BYTES, (uint32_t)e->length);
    return SDB_OK;
}

/* Appends a piece to `out`, which has room for it. *kept_at is the next one in e->kept. */
static sdb_status emit_piece(const struct value_encoder *e, uint64_t piece, size_t *kept_at,
                             struct buffer *out)
{
    const size_t size = piece_size(e->size, piece);
    const size_t stored =
        (size_t)(table_entry(e->table.data, piece + 1) - table_entry(e->table.data, piece));
    uint8_t *to = out->data + out->size;

    assert(out->size + 1 + size <= out->capacity);
    if (stored == 1 + size) { /* I2 */
        to[0] = PACK_NONE;
        memcpy(to + 1, e->data + piece * VALUE_PIECE, size);
    } else if (*kept_at < e->kept.size) {
        memcpy(to, e->kept.data + *kept_at, stored);
        *kept_at += stored;
    } else if (compress_piece(e, piece, to) != stored) { /* both libraries are deterministic */
        return FAIL(SDB_NOMEM, "out of memory: cannot compress a large value");
    }
    out->size += stored;
    return SDB_OK;
}

static sdb_status emit_windows(const struct value_encoder *e, struct buffer *out,
                               value_sink_fn sink, void *context, struct digest *digest)
{
    const uint64_t count = value_piece_count(e->size);
    uint64_t offset = 0;
    size_t kept_at = 0;

    TRY(sdb__buffer_append(e->allocator, out, e->table.data, e->table.size));
    for (uint64_t piece = 0; piece < count; piece++) {
        TRY(emit_piece(e, piece, &kept_at, out));
        if (out->size <= WINDOW_BYTES) continue;
        sdb__digest_add(digest, out->data, WINDOW_BYTES);
        TRY(sink(context, offset, out->data, WINDOW_BYTES));
        offset += WINDOW_BYTES;
        out->size -= WINDOW_BYTES;
        memmove(out->data, out->data + WINDOW_BYTES, out->size);
    }
    assert(out->size && offset + out->size == e->length);
    sdb__digest_add(digest, out->data, out->size);
    memset(out->data + out->size, MUTANT(compressed_padding_not_zeroed) ? 'x' : 0, SPACE_BLOCK);
    return sink(context, offset, out->data, out->size);
}

sdb_status sdb__value_emit(struct value_encoder *e, value_sink_fn sink, void *context,
                           uint64_t *out_digest)
{
    const size_t window = e->length < WINDOW_BYTES ? (size_t)e->length : WINDOW_BYTES;
    struct buffer out = {0};
    struct digest digest;

    TRY(sdb__buffer_reserve(e->allocator, &out,
                            window + 1 + piece_size(e->size, 0) + SPACE_BLOCK));
    sdb__digest_begin(&digest);
    const sdb_status status = emit_windows(e, &out, sink, context, &digest);

    *out_digest = sdb__digest_end(&digest);
    sdb__buffer_done(e->allocator, &out);
    return status;
}

void sdb__value_encoder_done(struct value_encoder *e)
{
    sdb__buffer_done(e->allocator, &e->table);
    sdb__buffer_done(e->allocator, &e->kept);
}

/* ---- decoding ----------------------------------------------------------------------------- */

static bool is_last_block(const struct value_source *source, uint64_t length)
{
    return length <= source->capacity && source->capacity - length < SPACE_BLOCK;
}

static sdb_status read_block(const struct value_source *source, uint64_t offset, uint8_t *block)
{
    const uint64_t left = source->capacity - offset;

    return source->read(source->context, offset, block,
                        left < SPACE_BLOCK ? (size_t)left : SPACE_BLOCK);
}

sdb_status sdb__value_length(const struct value_source *source, uint64_t *out_length)
{
    uint8_t block[SPACE_BLOCK];

    if (source->capacity < value_table_bytes(1)) return SDB_CORRUPT;
    TRY(read_block(source, 0, block));
    const uint64_t table_bytes = get_u32(block), last = table_bytes - VALUE_OFFSET_BYTES;

    if (table_bytes < value_table_bytes(1) || table_bytes % VALUE_OFFSET_BYTES != 0 ||
        table_bytes > source->capacity)
        return SDB_CORRUPT;
    if (last >= SPACE_BLOCK) TRY(read_block(source, last - last % SPACE_BLOCK, block));
    *out_length = get_u32(block + last % SPACE_BLOCK);
    return *out_length > table_bytes && is_last_block(source, *out_length) ? SDB_OK : SDB_CORRUPT;
}

/* Bytes of the source that have been read. */
struct value_window {
    struct buffer bytes;
    uint64_t offset;
};

struct value_reader {
    const struct value_decoder *decoder;
    uint64_t offset, end; /* of the range of the value that is wanted */
    uint8_t *to;           /* may be NULL */
    struct digest *digest; /* NULL unless all of the value is wanted */
    struct value_window table, pieces; /* the first may hold some pieces too */
    struct buffer piece;               /* for one that does not go to `to` whole */
};

static const uint8_t *find_in_window(const struct value_window *window, uint64_t start,
                                     uint64_t end)
{
    return start >= window->offset && end <= window->offset + window->bytes.size
               ? window->bytes.data + (start - window->offset) : NULL;
}

/* Reads the blocks from `start` to `end`, as far as a window and the source go. */
static sdb_status fill_window(const struct value_decoder *d, struct value_window *window,
                              uint64_t start, uint64_t end)
{
    window->offset = start - start % SPACE_BLOCK;
    window->bytes.size = 0;
    end = (end + SPACE_BLOCK - 1) / SPACE_BLOCK * SPACE_BLOCK;
    if (end > d->source.capacity) end = d->source.capacity;
    if (end > window->offset + WINDOW_BYTES) end = window->offset + WINDOW_BYTES;
    assert(start < end);
    const size_t size = (size_t)(end - window->offset);

    TRY(sdb__buffer_reserve(d->allocator, &window->bytes, size));
    TRY(d->source.read(d->source.context, window->offset, window->bytes.data, size));
    window->bytes.size = size;
    return SDB_OK;
}

static sdb_status decode_piece(struct value_reader *r, uint64_t piece, const uint8_t *stored,
                               size_t stored_size)
{
    const struct value_decoder *d = r->decoder;
    const size_t size = piece_size(d->size, piece);
    const uint64_t start = piece * VALUE_PIECE;
    const uint64_t from = start > r->offset ? start : r->offset;
    const size_t wanted = (size_t)((start + size < r->end ? start + size : r->end) - from);
    const uint8_t *plain = stored + 1;

    if (stored[0] == PACK_NONE) {
        if (stored_size != 1 + size) return SDB_CORRUPT;
    } else if (r->to && wanted == size) {
        return sdb__unpack_bytes(d->room, stored[0], stored + 1, stored_size - 1,
                                 r->to + (from - r->offset), size);
    } else {
        TRY(sdb__buffer_reserve(d->allocator, &r->piece, size));
        TRY(sdb__unpack_bytes(d->room, stored[0], stored + 1, stored_size - 1, r->piece.data,
                              size));
        plain = r->piece.data;
    }
    if (r->to) memcpy(r->to + (from - r->offset), plain + (from - start), wanted); /* I1 */
    return SDB_OK;
}

static sdb_status decode_pieces(struct value_reader *r)
{
    const struct value_decoder *d = r->decoder;
    const uint64_t first = r->offset / VALUE_PIECE, count = value_piece_count(r->end) - first;
    const uint64_t table_bytes = value_table_bytes(d->size), capacity = d->source.capacity;
    const uint64_t entries = first * VALUE_OFFSET_BYTES, entries_end = value_table_bytes(r->end);

    if (table_bytes > capacity) return SDB_CORRUPT;
    TRY(fill_window(d, &r->table, entries, r->digest ? capacity : entries_end));
    const uint8_t *table = find_in_window(&r->table, entries, entries_end);

    assert(table);
    const uint64_t last_end = table_entry(table, count);

    if (last_end > capacity || table_entry(table, 0) < table_bytes ||
        (first == 0 && table_entry(table, 0) != table_bytes) ||
        (r->digest && !is_last_block(&d->source, last_end)))
        return SDB_CORRUPT;
    if (r->digest) sdb__digest_add(r->digest, table, (size_t)table_bytes);
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t start = table_entry(table, i), end = table_entry(table, i + 1);

        if (end < start + VALUE_PIECE_STORED_MIN || end > start + PIECE_STORED_MAX ||
            end > last_end)
            return SDB_CORRUPT;
        const uint8_t *stored = find_in_window(&r->table, start, end);

        if (!stored && !find_in_window(&r->pieces, start, end))
            TRY(fill_window(d, &r->pieces, start, last_end));
        if (!stored) stored = find_in_window(&r->pieces, start, end);
        assert(stored);
        if (r->digest) sdb__digest_add(r->digest, stored, (size_t)(end - start));
        TRY(decode_piece(r, first + i, stored, (size_t)(end - start)));
    }
    return SDB_OK;
}

static sdb_status run_reader(struct value_reader *r)
{
    const sdb_allocator *allocator = r->decoder->allocator;

    assert(r->offset < r->end && r->end <= r->decoder->size && r->decoder->size <= SDB_VALUE_MAX);
    const sdb_status status = decode_pieces(r);

    sdb__buffer_done(allocator, &r->table.bytes);
    sdb__buffer_done(allocator, &r->pieces.bytes);
    sdb__buffer_done(allocator, &r->piece);
    return status;
}

sdb_status sdb__value_decode(const struct value_decoder *d, void *to, uint64_t *out_digest)
{
    struct digest digest;

    sdb__digest_begin(&digest);
    TRY(run_reader(&(struct value_reader){d, 0, d->size, .to = to, .digest = &digest}));
    *out_digest = sdb__digest_end(&digest);
    return SDB_OK;
}

sdb_status sdb__value_decode_range(const struct value_decoder *d, uint64_t offset, size_t size,
                                   void *to)
{
    return size ? run_reader(&(struct value_reader){d, offset, offset + size, .to = to}) : SDB_OK;
}
