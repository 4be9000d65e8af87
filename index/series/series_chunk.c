/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_chunk.c: the compressed form of up to CHUNK_ROWS rows of one series.
 *
 * A chunk is a header and a list of sections: the times, the operations if any is not a merge, and
 * one for each column. Every section starts with its size, so a query decodes only what it needs.
 */
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/series/series_rows.h"

enum encoding { ENCODING_INTEGER, ENCODING_DECIMAL, ENCODING_CORRECTED, ENCODING_XOR };
enum { ENCODING_MASK = 3, HAS_NULLS = 4, HAS_STATS = 8, EXPONENT_SHIFT = 4 };
enum { STATS_ROWS_MIN = 64, SECTION_SIZE_BYTES = 3, HEADER_MAX = 32 };
enum { WIDTH_MAX = ROLLUP_HEAD + ROLLUP_CELLS * SERIES_ROLLUP_METRICS_MAX };

sdb_status sdb__series_corrupt(const char *what)
{
    return FAIL(SDB_CORRUPT, "a time series is corrupt: %s; run sdb check and restore a backup",
                what);
}

static unsigned slot_of(const struct series_layout *layout, unsigned i)
{
    return layout->slots ? layout->slots[layout_metric(layout, i)] : layout_metric(layout, i);
}

static unsigned stored_column(const struct series_layout *layout, unsigned column)
{
    if (!layout->is_rollup) return slot_of(layout, column);
    if (column < ROLLUP_HEAD) return column;
    column -= ROLLUP_HEAD;
    return rollup_column(slot_of(layout, column / ROLLUP_CELLS)) + column % ROLLUP_CELLS;
}

static bool column_is_real(const struct series_layout *layout, unsigned column)
{
    if (!layout->is_rollup) return layout_metric_is_real(layout, column);
    if (column < ROLLUP_HEAD) return false;
    column -= ROLLUP_HEAD;
    return column % ROLLUP_CELLS >= ROLLUP_SUM &&
           layout_metric_is_real(layout, column / ROLLUP_CELLS);
}

/* ---- encoding ----------------------------------------------------------------------------- */

/* The values of a column without its NULLs. */
struct dense_column {
    const union series_cell *values;
    const uint8_t *nulls; /* NULL: it had none */
    size_t count, rows;
    bool wants_stats;
};

static uint8_t *put_column_head(uint8_t *to, const struct dense_column *c, unsigned flags,
                                unsigned exponent)
{
    to = codec_put(to, flags | (c->nulls ? HAS_NULLS : 0) | exponent << EXPONENT_SHIFT);
    if (!c->nulls) return to;
    to = codec_put(to, c->count);
    memset(to, 0, (c->rows + 7) / 8);
    for (size_t i = 0; i < c->rows; i++) to[i / 8] |= (uint8_t)(c->nulls[i] << i % 8);
    return to + (c->rows + 7) / 8;
}

static uint8_t *put_exact(uint8_t *to, const struct dense_column *c, enum encoding encoding,
                          unsigned exponent, const int64_t *values)
{
    int64_t min = values[0], max = values[0];
    bool has_stats = c->wants_stats && c->count >= STATS_ROWS_MIN;
    uint64_t sum = 0;

    for (size_t i = 0; has_stats && i < c->count; i++) {
        min = values[i] < min ? values[i] : min;
        max = values[i] > max ? values[i] : max;
        sum += (uint64_t)values[i];
    }
    has_stats = has_stats && min > -SCALED_LIMIT && max < SCALED_LIMIT;
    to = put_column_head(to, c, encoding | (has_stats ? HAS_STATS : 0), exponent);
    if (has_stats) {
        to = codec_put_signed(to, min);
        to = codec_put(to, (uint64_t)(max - min));
        to = codec_put(to, sum - (uint64_t)min * c->count);
    }
    return sdb__series_put_integers(to, values, c->count);
}

/* Stores the nearest decimals, and by how many doubles each value differs from its decimal. */
static uint8_t *put_corrected(uint8_t *to, const struct dense_column *c, unsigned exponent,
                              int64_t *scaled)
{
    to = put_column_head(to, c, ENCODING_CORRECTED, exponent);
    to = sdb__series_put_integers(to, scaled, c->count);
    for (size_t i = 0; i < c->count; i++) {
        const union series_cell decimal = {.r = codec_unscale(scaled[i], exponent)};

        scaled[i] = (int64_t)((uint64_t)c->values[i].i - (uint64_t)decimal.i);
    }
    return sdb__series_put_integers(to, scaled, c->count);
}

static uint8_t *put_reals(uint8_t *to, const struct dense_column *c, int64_t scaled[CHUNK_ROWS])
{
    unsigned exponent = 0;
    const enum decimal_fit fit = sdb__series_scale(c->values, c->count, &exponent, scaled);
    uint8_t *end = to, *other_end;

    if (fit == FIT_EXACT) end = put_exact(to, c, ENCODING_DECIMAL, exponent, scaled);
    if (fit == FIT_EXACT && (size_t)(end - to) <= 16 + 3 * c->count) return end;
    if (fit == FIT_CLOSE) end = put_corrected(to, c, exponent, scaled);
    other_end = sdb__series_put_xor(put_column_head(end, c, ENCODING_XOR, 0), c->values, c->count);
    if (fit != FIT_NONE && end - to <= other_end - end) return end;
    memmove(to, end, (size_t)(other_end - end));
    return to + (other_end - end);
}

struct encoding_room {
    int64_t integers[CHUNK_ROWS];
    union series_cell dense[CHUNK_ROWS];
};

static uint8_t *put_column(uint8_t *to, const struct series_layout *layout,
                           const struct series_rows *rows, unsigned column, size_t from,
                           size_t count, struct encoding_room *work)
{
    const uint8_t *nulls = rows_nulls(rows, column) + from;
    struct dense_column c = {rows_cells(rows, column) + from, NULL, count, count,
                             !layout->is_rollup};
    union series_cell *dense = work->dense;

    if (memchr(nulls, 1, count)) {
        c.count = 0;
        for (size_t i = 0; i < count; i++)
            if (!nulls[i]) dense[c.count++] = c.values[i];
        c.values = dense;
        c.nulls = nulls;
    }
    if (c.count == 0) return to;
    if (layout_is_string(layout, column))
        return sdb__series_put_strings(put_column_head(to, &c, ENCODING_INTEGER, 0), &rows->texts,
                                       c.values, c.count);
    return column_is_real(layout, column) ? put_reals(to, &c, work->integers)
                                          : put_exact(to, &c, ENCODING_INTEGER, 0, &c.values->i);
}

/* Returns where to write a section's contents, with room for two candidate encodings, or NULL. */
static uint8_t *begin_section(const sdb_allocator *allocator, struct buffer *out, size_t count)
{
    if (sdb__buffer_reserve(allocator, out, out->size + 4 * codec_size_max(count)) != SDB_OK)
        return NULL;
    return out->data + out->size + SECTION_SIZE_BYTES;
}

static void end_section(struct buffer *out, const uint8_t *end)
{
    uint8_t *start = out->data + out->size;
    const size_t size = (size_t)(end - start) - SECTION_SIZE_BYTES;
    uint8_t *contents = codec_put(start, size);

    memmove(contents, start + SECTION_SIZE_BYTES, size);
    out->size += (size_t)(contents - start) + size;
}

static sdb_status put_integer_section(const sdb_allocator *allocator, struct buffer *out,
                                      const int64_t *values, size_t count)
{
    uint8_t *at = begin_section(allocator, out, count);

    if (!at) return SDB_NOMEM;
    end_section(out, count ? sdb__series_put_integers(at, values, count) : at);
    return SDB_OK;
}

sdb_status sdb__series_chunk_encode(const struct series_layout *layout,
                                    const struct series_rows *rows, size_t from, size_t to,
                                    struct buffer *out)
{
    const size_t count = to - from;
    const int64_t first = rows->times[from];
    HEAP_LOCAL(struct encoding_room, work, 1, rows->allocator);
    bool has_ops = false;
    int64_t *integers;
    uint8_t *at;

    if (!work) return SDB_NOMEM;
    integers = work->integers;
    for (size_t i = from; i < to; i++) has_ops |= rows->ops[i] != SERIES_MERGE;
    TRY(sdb__buffer_reserve(rows->allocator, out, HEADER_MAX));
    at = codec_put(out->data, count << 1 | has_ops);
    at = codec_put(at, rows->width ? stored_column(layout, rows->width - 1) + 1 : 0);
    at = codec_put_signed(at, first);
    at = codec_put(at, time_between(first, rows->times[to - 1]));
    out->size = (size_t)(at - out->data);
    for (size_t i = 0; i < count; i++)
        integers[i] = (int64_t)time_between(first, rows->times[from + i]);
    TRY(put_integer_section(rows->allocator, out, integers, count > 2 ? count : 0));
    for (size_t i = 0; has_ops && i < count; i++) integers[i] = rows->ops[from + i];
    if (has_ops) TRY(put_integer_section(rows->allocator, out, integers, count));
    for (unsigned c = 0, stored = 0; c < rows->width; c++, stored++) {
        size_t room = count; /* in values; a string counts as one for every 8 bytes */

        for (; stored < stored_column(layout, c); stored++)
            TRY(put_integer_section(rows->allocator, out, NULL, 0));
        for (size_t i = from; layout_is_string(layout, c) && i < to; i++)
            room += cell_string(&rows->texts, rows_cells(rows, c)[i]).size / 8;
        at = begin_section(rows->allocator, out, room);
        if (!at) return SDB_NOMEM;
        end_section(out, put_column(at, layout, rows, c, from, count, work));
    }
    return SDB_OK;
}

/* ---- decoding ----------------------------------------------------------------------------- */

sdb_status sdb__series_chunk_open(const sdb_allocator *allocator, struct buffer *bytes,
                                  struct series_chunk *out)
{
    struct codec_input in;
    uint64_t head, width, span;

    TRY(sdb__buffer_reserve(allocator, bytes, bytes->size + BITPACK_PADDING));
    memset(bytes->data + bytes->size, 0, BITPACK_PADDING);
    in = (struct codec_input){bytes->data, bytes->data + bytes->size, false};
    head = codec_get(&in);
    width = codec_get(&in);
    out->first = codec_get_signed(&in);
    span = codec_get(&in);
    if (in.is_bad || head < 2 || head >> 1 > CHUNK_ROWS || width > WIDTH_MAX ||
        !time_is_valid(out->first) || span > time_between(out->first, TIME_MAX))
        return sdb__series_corrupt("a chunk has an invalid header");
    out->count = (size_t)(head >> 1);
    out->has_ops = head & 1;
    out->width = (unsigned)width;
    out->last = (int64_t)((uint64_t)out->first + span);
    out->body = in;
    return SDB_OK;
}

sdb_status sdb__series_chunk_copy(const sdb_allocator *allocator, sdb_slice value,
                                  struct buffer *bytes, struct series_chunk *out)
{
    bytes->size = 0;
    TRY(sdb__buffer_append(allocator, bytes, value.data, value.size));
    return sdb__series_chunk_open(allocator, bytes, out);
}

static struct codec_input next_section(struct codec_input *in)
{
    const uint64_t size = codec_get(in);
    const uint8_t *start = codec_take(in, size);

    return start ? (struct codec_input){start, start + size, false}
                 : (struct codec_input){in->end, in->end, true};
}

/* Walks the column sections in ascending order. */
struct column_walk {
    struct codec_input in;
    unsigned next, width;
};

/* The section of a stored column. It is empty if the column has only NULLs. */
static struct codec_input find_column(struct column_walk *walk, unsigned column)
{
    struct codec_input section = {walk->in.end, walk->in.end, false};

    for (; column < walk->width && walk->next <= column; walk->next++)
        section = next_section(&walk->in);
    return section;
}

struct column_head {
    enum encoding encoding;
    bool has_stats;
    const uint8_t *null_bits;
    struct series_column_stats stats; /* count and exponent are always set */
};

static bool get_column_head(struct codec_input *in, size_t rows, bool is_real,
                            struct column_head *out)
{
    uint64_t flags, count = rows;

    *out = (struct column_head){.has_stats = true};
    if (in->at == in->end) return !in->is_bad;
    flags = codec_get(in);
    if (flags & HAS_NULLS) {
        count = codec_get(in);
        out->null_bits = codec_take(in, (rows + 7) / 8);
    }
    if (flags >> EXPONENT_SHIFT > DECIMAL_EXPONENT_MAX || count == 0 || count > rows) return false;
    out->encoding = (enum encoding)(flags & ENCODING_MASK);
    out->has_stats = flags & HAS_STATS;
    out->stats.count = (int64_t)count;
    out->stats.exponent = (unsigned)(flags >> EXPONENT_SHIFT);
    if (out->has_stats) {
        const uint64_t min = (uint64_t)codec_get_signed(in);

        out->stats.min = (int64_t)min;
        out->stats.max = (int64_t)(min + codec_get(in));
        out->stats.sum = (int64_t)(min * count + codec_get(in));
    }
    return !in->is_bad && is_real == (out->encoding != ENCODING_INTEGER);
}

static bool get_values(struct codec_input *in, const struct column_head *head, bool keeps_scale,
                       union series_cell *cells)
{
    const size_t count = (size_t)head->stats.count;
    int64_t corrections[CHUNK_ROWS];

    if (head->encoding == ENCODING_XOR) return sdb__series_get_xor(in, count, cells);
    if (!sdb__series_get_integers(in, count, &cells->i)) return false;
    if (head->encoding == ENCODING_INTEGER || keeps_scale) return true;
    if (head->stats.exponent == 0)
        for (size_t i = 0; i < count; i++) cells[i].r = (double)cells[i].i;
    else
        for (size_t i = 0; i < count; i++)
            cells[i].r = codec_unscale(cells[i].i, head->stats.exponent);
    if (head->encoding == ENCODING_DECIMAL) return true;
    if (!sdb__series_get_integers(in, count, corrections)) return false;
    for (size_t i = 0; i < count; i++)
        cells[i].i = (int64_t)((uint64_t)cells[i].i + (uint64_t)corrections[i]);
    return true;
}

/* Moves the dense values to their rows, from the last to the first. */
static bool spread(const struct column_head *head, size_t rows, union series_cell *cells,
                   uint8_t *nulls)
{
    size_t left = (size_t)head->stats.count;

    while (rows-- > 0) {
        nulls[rows] = !head->null_bits || (head->null_bits[rows / 8] >> rows % 8 & 1);
        if (!nulls[rows] && left == 0) return false;
        cells[rows].i = nulls[rows] ? 0 : cells[--left].i;
    }
    return left == 0;
}

/* Appends to the column. SDB_CORRUPT has no message. */
static sdb_status get_column(struct codec_input in, size_t count,
                             const struct series_layout *layout, struct series_rows *rows,
                             unsigned column, struct series_form *out_form)
{
    union series_cell *cells = rows_cells(rows, column) + rows->count;
    uint8_t *nulls = rows_nulls(rows, column) + rows->count;
    struct column_head head;
    bool keeps_scale, has_nulls;

    if (!get_column_head(&in, count, column_is_real(layout, column), &head)) return SDB_CORRUPT;
    keeps_scale = out_form && head.encoding == ENCODING_DECIMAL;
    has_nulls = head.stats.count == 0 || head.null_bits;
    if (out_form)
        *out_form = (struct series_form){has_nulls,
                                         (int8_t)(keeps_scale ? (int)head.stats.exponent : -1)};
    if (head.stats.count && !get_values(&in, &head, keeps_scale, cells)) return SDB_CORRUPT;
    if (head.stats.count && layout_is_string(layout, column)) {
        TRY(sdb__series_adopt_strings(rows, NULL, column, 0, 0)); /* marks the column */
        TRY(sdb__series_get_strings(&in, rows, cells, (size_t)head.stats.count));
    }
    if (in.at != in.end || (has_nulls && !spread(&head, count, cells, nulls))) return SDB_CORRUPT;
    if (!has_nulls) memset(nulls, 0, count);
    return SDB_OK;
}

static bool get_times(const struct series_chunk *chunk, struct codec_input in, int64_t *times)
{
    const size_t count = chunk->count;
    bool is_sorted = true;

    times[count - 1] = (int64_t)time_between(chunk->first, chunk->last);
    times[0] = 0;
    if (count > 2 && !sdb__series_get_integers(&in, count, times)) return false;
    times[0] = (int64_t)((uint64_t)times[0] + (uint64_t)chunk->first);
    for (size_t i = 1; i < count; i++) {
        times[i] = (int64_t)((uint64_t)times[i] + (uint64_t)chunk->first);
        is_sorted &= times[i - 1] <= times[i];
    }
    return is_sorted && !in.is_bad && times[0] == chunk->first && times[count - 1] == chunk->last;
}

static bool get_ops(struct codec_input in, size_t count, uint8_t *ops)
{
    int64_t integers[CHUNK_ROWS];

    if (!sdb__series_get_integers(&in, count, integers)) return false;
    for (size_t i = 0; i < count; i++) {
        if (integers[i] < SERIES_MERGE || integers[i] > SERIES_DELETE) return false;
        ops[i] = (uint8_t)integers[i];
    }
    return true;
}

sdb_status sdb__series_chunk_decode(const struct series_chunk *chunk,
                                    const struct series_layout *layout, struct series_rows *rows,
                                    struct series_form *out_forms)
{
    struct column_walk walk = {chunk->body, 0, chunk->width};
    const size_t at = rows->count, count = chunk->count;

    TRY(sdb__series_rows_reserve(rows, count));
    memset(rows->ops + at, SERIES_MERGE, count);
    if (!get_times(chunk, next_section(&walk.in), rows->times + at) ||
        (chunk->has_ops && !get_ops(next_section(&walk.in), count, rows->ops + at)))
        return sdb__series_corrupt("a chunk has invalid times");
    for (unsigned c = 0; c < rows->width; c++) {
        const sdb_status status = get_column(find_column(&walk, stored_column(layout, c)), count,
                                             layout, rows, c, out_forms ? &out_forms[c] : NULL);

        if (status == SDB_CORRUPT) return sdb__series_corrupt("a chunk has an invalid column");
        TRY(status);
    }
    rows->count += count;
    return SDB_OK;
}

bool sdb__series_chunk_stats(const struct series_chunk *chunk, const struct series_layout *layout,
                             struct series_column_stats *out_stats)
{
    struct column_walk walk = {chunk->body, 0, chunk->width};

    if (chunk->has_ops || next_section(&walk.in).is_bad) return false;
    for (unsigned c = 0; c < layout_width(layout); c++) {
        struct codec_input in = find_column(&walk, stored_column(layout, c));
        struct column_head head;

        if (layout_is_string(layout, c)) in.at = in.end;
        if (!get_column_head(&in, chunk->count, column_is_real(layout, c), &head) ||
            !head.has_stats)
            return false;
        out_stats[c] = head.stats;
    }
    return true;
}
