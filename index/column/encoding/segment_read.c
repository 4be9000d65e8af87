/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segment_read.c: validates a stored segment, and decodes its blocks into typed vectors.
 *
 * The allocation of an open segment holds its struct, the entries of its dictionary if it has one,
 * its stored bytes, and the padding that the unpacking kernels may read.
 */
#include "engine/base/status.h"
#include "index/column/encoding/segment.h"

/* Unpacking rounds a count up to a multiple of 8, and may read past those values too. */
enum { PADDING = 2 * BITPACK_PADDING };

/* ---- opening ------------------------------------------------------------------------------ */

static bool parse_scale(struct input *in, struct segment *segment)
{
    const bool is_time = segment->kind == SEGMENT_MICROS;
    const unsigned scale = input_byte(in), exponent = input_byte(in);

    if (!input_require(in, is_time ? scale < 2 * TIMESTAMP_ZONED && exponent <= 6
                                   : scale <= VECTOR_SCALE_MAX && !exponent))
        return false;
    segment->scale = (uint8_t)scale;
    segment->unit = sdb__powers_of_ten[exponent];
    return true;
}

static bool parse_numbers(struct input *in, struct segment *segment)
{
    struct int_sequence *ints = &segment->reals.ints;
    int64_t per_day = 1;

    if (segment->kind == SEGMENT_REAL || segment->kind == SEGMENT_NUMERIC)
        return sdb__reals_parse(in, segment->rows, &segment->reals);
    segment->unit = segment->kind == SEGMENT_TIMESTAMP ? VECTOR_DAY_MICROS / DAY_SECONDS : 1;
    if (segment->kind >= SEGMENT_MICROS && !parse_scale(in, segment)) return false;
    if (!sdb__ints_parse(in, segment->rows, ints)) return false;
    if (segment->kind == SEGMENT_INT || segment->kind == SEGMENT_DECIMAL) return true;
    if (segment->kind != SEGMENT_DATE) per_day = VECTOR_DAY_MICROS / segment->unit;
    return sdb__ints_are_within(ints, VECTOR_DATE_MIN * per_day,
                                (VECTOR_DATE_MAX + 1) * per_day - 1);
}

static bool parse_segment(struct input in, struct segment *segment)
{
    unsigned has_nulls;
    bool is_mixed;

    segment->kind = (uint8_t)input_byte(&in);
    has_nulls = input_byte(&in);
    is_mixed = segment->kind == SEGMENT_MIXED;
    if (!input_require(&in, segment->kind < SEGMENT_KIND_COUNT && has_nulls <= !is_mixed))
        return false;
    segment->has_nulls = has_nulls;
    if ((has_nulls || is_mixed) &&
        (!sdb__ints_parse(&in, segment->rows, &segment->nulls) ||
         !sdb__ints_are_within(&segment->nulls, 0, is_mixed ? VALUE_BLOB : 1)))
        return false;
    if (segment_has_strings(segment->kind)
            ? !sdb__strings_parse(&in, segment->rows, &segment->strings)
            : !parse_numbers(&in, segment))
        return false;
    return input_is_finished(&in);
}

static bool has_dictionary(const struct segment *segment)
{
    return segment_has_strings(segment->kind) && segment->strings.encoding == ENCODING_DICTIONARY;
}

static sdb_status copy_and_parse(const sdb_allocator *allocator, sdb_slice stored, uint32_t rows,
                                 size_t entries, struct segment **out)
{
    const size_t head = sizeof **out + entries * sizeof(struct value);
    struct segment *segment = sdb__mem_alloc(allocator, head + stored.size + PADDING);
    uint8_t *copy;

    if (!segment) return SDB_NOMEM;
    copy = (uint8_t *)segment + head;
    *segment = (struct segment){.memory_bytes = head + stored.size, .rows = rows};
    memcpy(copy, stored.data, stored.size);
    memset(copy + stored.size, 0, PADDING);
    if (!parse_segment(input_of((sdb_slice){copy, stored.size}), segment)) {
        sdb__mem_free(allocator, segment);
        return SDB_CORRUPT;
    }
    *out = segment;
    return SDB_OK;
}

sdb_status sdb__segment_open(const sdb_allocator *allocator, sdb_slice stored, uint32_t rows,
                             struct segment **out)
{
    struct output unused = {.allocator = allocator};
    struct segment *segment;
    struct value *entries;
    uint32_t count;

    if (!stored.size || !rows || rows > SEGMENT_ROWS_MAX) return SDB_CORRUPT;
    TRY(copy_and_parse(allocator, stored, rows, 0, &segment));
    if (has_dictionary(segment)) {
        /* Only now is the size of the dictionary known. Such segments are small. */
        count = segment->strings.starts.count;
        sdb__mem_free(allocator, segment);
        TRY(copy_and_parse(allocator, stored, rows, count, &segment));
        entries = (struct value *)(segment + 1);
        for (unsigned b = 0; b < block_count(count); b++)
            (void)!sdb__strings_read(&segment->strings, b, select_first(block_rows(count, b)),
                                     &unused, entries + (size_t)b * VECTOR_ROWS);
        segment->dictionary = (struct vector_dictionary){entries, count,
                                                         sdb__vector_dictionary_id()};
    }
    *out = segment;
    return SDB_OK;
}

/* ---- decoding ----------------------------------------------------------------------------- */

static void read_integers(const struct segment *segment, unsigned block, struct selection s,
                          int64_t *out)
{
    const int64_t unit = segment->unit;

    sdb__ints_read(&segment->reals.ints, block, s, out);
    for (unsigned i = 0; unit > 1 && i < s.count; i++) out[s.rows[i]] *= unit;
}

/* Only a damaged segment has a number of another size, which then reads as 0. */
static struct value typed_value(struct value string, unsigned type)
{
    const int64_t word = string.size == sizeof word ? (int64_t)get_u64(string.data) : 0;

    switch (type) {
    case VALUE_NULL: return value_null();
    case VALUE_INT: return value_int(word);
    case VALUE_REAL: return value_real((struct value){.i = word}.r);
    default: string.type = (uint8_t)type; return string;
    }
}

static sdb_status read_mixed(const struct segment *segment, unsigned block, struct selection s,
                             struct output *texts, struct value *out)
{
    uint32_t numbers[VECTOR_ROWS];

    if (has_dictionary(segment)) {
        sdb__ints_read32(&segment->strings.codes, block, s, numbers);
        for (unsigned i = 0; i < s.count; i++)
            out[s.rows[i]] = segment->dictionary.entries[numbers[s.rows[i]]];
    } else {
        TRY(sdb__strings_read(&segment->strings, block, s, texts, out));
    }
    sdb__ints_read32(&segment->nulls, block, s, numbers);
    for (unsigned i = 0; i < s.count; i++)
        out[s.rows[i]] = typed_value(out[s.rows[i]], numbers[s.rows[i]]);
    return SDB_OK;
}

/* NULL: none of the selected positions is NULL. */
static const uint8_t *read_nulls(const struct segment *segment, unsigned block, struct selection s,
                                 uint8_t *out)
{
    uint32_t flags[VECTOR_ROWS], any = 0;
    uint8_t bytes[VECTOR_ROWS];

    sdb__ints_read32(&segment->nulls, block, s, flags);
    if (s.count == VECTOR_ROWS) { /* a fixed count lets the compiler use SIMD */
        for (unsigned i = 0; i < VECTOR_ROWS; i++) any |= flags[i];
        for (unsigned i = 0; i < VECTOR_ROWS; i++) bytes[i] = (uint8_t)flags[i];
        return any ? memcpy(out, bytes, VECTOR_ROWS) : NULL;
    }
    memset(out, 0, selection_end(s));
    for (unsigned i = 0; i < s.count; i++) {
        out[s.rows[i]] = (uint8_t)flags[s.rows[i]];
        any |= flags[s.rows[i]];
    }
    return any ? out : NULL;
}

sdb_status sdb__segment_read(const struct segment *segment, unsigned block, struct selection s,
                             struct vector_buffer *buffer, struct output *texts, struct vector *out)
{
    static const uint8_t vector_types[SEGMENT_KIND_COUNT] = {
        [SEGMENT_INT] = VECTOR_INT,             [SEGMENT_REAL] = VECTOR_REAL,
        [SEGMENT_NUMERIC] = VECTOR_NUMERIC,     [SEGMENT_DATE] = VECTOR_DATE,
        [SEGMENT_TIMESTAMP] = VECTOR_TIMESTAMP, [SEGMENT_TEXT] = VECTOR_TEXT,
        [SEGMENT_MIXED] = VECTOR_MIXED,         [SEGMENT_MICROS] = VECTOR_TIMESTAMP,
        [SEGMENT_DECIMAL] = VECTOR_DECIMAL};

    *out = (struct vector){.type = vector_types[segment->kind], .scale = segment->scale,
                           .ints = buffer->ints};
    if (segment->has_nulls) out->nulls = read_nulls(segment, block, s, buffer->nulls);
    switch (segment->kind) {
    case SEGMENT_REAL:
    case SEGMENT_NUMERIC: sdb__reals_read(&segment->reals, block, s, buffer); return SDB_OK;
    case SEGMENT_MIXED: return read_mixed(segment, block, s, texts, buffer->values);
    case SEGMENT_TEXT: break;
    default: read_integers(segment, block, s, buffer->ints); return SDB_OK;
    }
    if (!has_dictionary(segment))
        return sdb__strings_read(&segment->strings, block, s, texts, buffer->values);
    out->type = VECTOR_DICTIONARY;
    out->dictionary = &segment->dictionary;
    sdb__ints_read32(&segment->strings.codes, block, s, buffer->codes);
    return SDB_OK;
}
