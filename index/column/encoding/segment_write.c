/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segment_write.c: analyzes the values of a segment, computes its zone map, and encodes them.
 *
 * Among numbers, a NULL is stored as the value of its neighbour, so that it neither widens a block
 * nor breaks a run. Among strings it is stored as the empty string.
 */
#include <math.h>

#include "engine/base/status.h"
#include "index/column/encoding/segment.h"

enum { SKETCH_BITS = 1 << 16 };

sdb_status sdb__segment_reserve(const sdb_allocator *allocator, struct segment_builder *builder,
                                uint32_t count, size_t bytes)
{
    if (builder->count + count > builder->capacity) {
        const uint32_t capacity = UINT32_C(1) << bitpack_width((builder->count + count - 1) | 7);
        void *types = sdb__mem_resize(allocator, builder->types, capacity), *words;

        if (!types) return SDB_NOMEM;
        builder->types = types;
        words = sdb__mem_resize(allocator, builder->words, capacity * sizeof *builder->words);
        if (!words) return SDB_NOMEM;
        builder->words = words;
        builder->capacity = capacity;
    }
    if (builder->bytes.size + bytes > INT32_MAX)
        return FAIL(SDB_LIMIT, "a column segment exceeds the limit of %d bytes", INT32_MAX);
    return sdb__buffer_reserve(allocator, &builder->bytes,
                               builder->bytes.size + bytes + FSST_SYMBOL_MAX);
}

void sdb__segment_builder_done(const sdb_allocator *allocator, struct segment_builder *builder)
{
    sdb__mem_free(allocator, builder->types);
    sdb__mem_free(allocator, builder->words);
    sdb__buffer_done(allocator, &builder->bytes);
    *builder = (struct segment_builder){0};
}

/* ---- analysis ----------------------------------------------------------------------------- */

static bool parse_timestamp(const struct value *v, int64_t *out_seconds)
{
    if (v->size != TIMESTAMP_SIZE ||
        !sdb__vector_parse(VECTOR_TIMESTAMP, TIMESTAMP_TRIMMED, v->data, v->size, out_seconds))
        return false;
    *out_seconds /= 1000000;
    return true;
}

/* False: a value does not belong to the kind. */
static inline bool to_word(const struct value *v, enum segment_kind kind, int64_t *out)
{
    *out = v->i;
    switch (kind) {
    case SEGMENT_DATE: return sdb__vector_date_parse(v->data, v->size, out);
    case SEGMENT_TIMESTAMP: return parse_timestamp(v, out);
    case SEGMENT_NUMERIC:
        if (v->type == VALUE_REAL) return !vector_is_whole(v->r);
        *out = (struct value){.r = (double)v->i}.i;
        return fabs((double)v->i) < VECTOR_EXACT_LIMIT;
    default: return true;
    }
}

static bool to_words(const struct segment_builder *b, enum segment_kind kind, int64_t *words)
{
    uint32_t first = 0;
    int64_t word = 0;

    while (first < b->count && b->types[first] == VALUE_NULL) first++;
    for (uint32_t i = 0; i < b->count; i++) {
        const size_t row = i < first && first < b->count ? first : i;
        const struct value v = segment_builder_value(b, row);

        if (v.type != VALUE_NULL && !to_word(&v, kind, &word)) return false;
        words[i] = word;
    }
    return true;
}

/* Fills `words` for the kinds that are stored as numbers. */
static enum segment_kind choose_kind(const struct segment_builder *b, unsigned types,
                                     int64_t *words)
{
    switch (types & ~(1u << VALUE_NULL)) {
    case 0:
    case 1u << VALUE_INT: return to_words(b, SEGMENT_INT, words) ? SEGMENT_INT : SEGMENT_MIXED;
    case 1u << VALUE_REAL: return to_words(b, SEGMENT_REAL, words) ? SEGMENT_REAL : SEGMENT_MIXED;
    case 1u << VALUE_INT | 1u << VALUE_REAL:
        return to_words(b, SEGMENT_NUMERIC, words) ? SEGMENT_NUMERIC : SEGMENT_MIXED;
    case 1u << VALUE_TEXT:
        if (to_words(b, SEGMENT_DATE, words)) return SEGMENT_DATE;
        return to_words(b, SEGMENT_TIMESTAMP, words) ? SEGMENT_TIMESTAMP : SEGMENT_TEXT;
    default: return SEGMENT_MIXED;
    }
}

/* Linear counting (Whang et al., 1990): the share of empty bits gives the distinct count. */
static uint64_t estimate_distinct(const int64_t *words, uint32_t count)
{
    uint64_t bits[SKETCH_BITS / 64] = {0};
    unsigned used = 0;
    double estimate;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t hash = (uint64_t)words[i] * UINT64_C(0x9e3779b97f4a7c15);

        hash = (hash ^ hash >> 32) * UINT64_C(0xd6e8feb86659fd93) >> 48;
        bits[hash / 64] |= UINT64_C(1) << hash % 64;
    }
    for (size_t i = 0; i < SKETCH_BITS / 64; i++) used += (unsigned)__builtin_popcountll(bits[i]);
    estimate = used < SKETCH_BITS ? -SKETCH_BITS * log1p(-(double)used / SKETCH_BITS) : count;
    return estimate < 0.98 * count ? (uint64_t)(estimate + 0.5) : count;
}

/* The words of a kind sort as its values do, once the bits of negative doubles are inverted. */
static void bound_words(const struct segment_builder *b, const int64_t *words, bool are_reals,
                        struct vector_bounds *bounds)
{
    int64_t min = INT64_MAX, max = INT64_MIN;
    uint32_t min_row = 0, max_row = 0;

    for (uint32_t i = 0; i < b->count; i++) {
        const int64_t key = are_reals && words[i] < 0 ? words[i] ^ INT64_MAX : words[i];

        if (key <= min && b->types[i]) {
            min = key;
            min_row = i;
        }
        if (key >= max && b->types[i]) {
            max = key;
            max_row = i;
        }
    }
    bounds->min = segment_builder_value(b, min_row);
    bounds->max = segment_builder_value(b, max_row);
}

static inline int compare_values(const struct value *a, const struct value *b)
{
    if (a->type != VALUE_TEXT || b->type != VALUE_TEXT)
        return sdb__value_compare(a, b, ORDERED_BYTES);
    if (a->size && b->size && a->data[0] != b->data[0]) return a->data[0] - b->data[0];
    return compare_bytes(a->data, a->size, b->data, b->size);
}

/* A long minimum is cut. A long maximum is cut and then incremented, or else left unknown. */
static void bound_values(const struct segment_builder *b, struct segment_summary *summary)
{
    struct value min = value_null(), max = value_null();

    for (uint32_t i = 0; i < b->count; i++) {
        const struct value v = segment_builder_value(b, i);

        if (v.type == VALUE_NULL) continue;
        if (min.type == VALUE_NULL || compare_values(&v, &min) < 0) min = v;
        if (compare_values(&v, &max) > 0) max = v;
    }
    if (value_is_bytes(&min) && min.size > ZONE_TEXT_MAX) min.size = ZONE_TEXT_MAX;
    if (value_is_bytes(&max) && max.size > ZONE_TEXT_MAX) {
        max.data = memcpy(summary->max_text, max.data, ZONE_TEXT_MAX);
        for (max.size = ZONE_TEXT_MAX; max.size && max.data[max.size - 1] == UINT8_MAX;) max.size--;
        if (max.size)
            summary->max_text[max.size - 1]++;
        else
            max = value_null();
    }
    summary->bounds.min = min;
    summary->bounds.max = max;
}

/* ---- encoding ----------------------------------------------------------------------------- */

/* In a mixed segment a number is the 8 bytes of its word. */
static void write_strings(struct output *out, const struct segment_builder *b, int64_t *words,
                          struct segment_summary *summary)
{
    sdb_slice *strings = output_scratch(out, b->count, sizeof *strings);
    const sdb_slice empty = {b->bytes.data, 0};
    uint32_t distinct;

    if (!strings) return;
    for (uint32_t i = 0; i < b->count; i++) {
        const struct value v = segment_builder_value(b, i);

        if (value_is_number(&v)) put_u64(&words[i], (uint64_t)v.i);
        strings[i] = value_is_bytes(&v)    ? (sdb_slice){v.data, v.size}
                     : value_is_number(&v) ? (sdb_slice){&words[i], sizeof *words}
                                           : empty;
    }
    summary->encoding = (uint8_t)sdb__strings_write(out, strings, b->count, &distinct);
    summary->bounds.distinct = distinct ? distinct : b->count;
    bound_values(b, summary);
    sdb__mem_free(out->allocator, strings);
}

static void write_types(struct output *out, const struct segment_builder *b, bool only_nulls)
{
    int64_t *types = output_scratch(out, b->count, sizeof *types);

    if (!types) return;
    for (uint32_t i = 0; i < b->count; i++)
        types[i] = only_nulls ? b->types[i] == VALUE_NULL : b->types[i];
    (void)sdb__ints_write_direct(out, types, b->count);
    sdb__mem_free(out->allocator, types);
}

static void write_header(struct output *out, const struct segment_builder *b,
                         enum segment_kind kind, unsigned types, struct segment_summary *summary)
{
    struct vector_bounds *bounds = &summary->bounds;

    summary->kind = (uint8_t)kind;
    bounds->has_nulls = types & 1u << VALUE_NULL;
    bounds->has_values = types > 1u << VALUE_NULL;
    output_byte(out, kind);
    output_byte(out, bounds->has_nulls && kind != SEGMENT_MIXED);
    if (bounds->has_nulls || kind == SEGMENT_MIXED) write_types(out, b, kind != SEGMENT_MIXED);
}

static unsigned types_of(const struct segment_builder *b)
{
    unsigned types = 0;

    for (uint32_t i = 0; i < b->count; i++) types |= 1u << b->types[i];
    return types;
}

/* Fills `words` from text, and returns the scales that all of it has. */
static uint32_t to_coded_words(const struct segment_builder *b, int64_t *words)
{
    const enum vector_type type = segment_coded_type(b->coded_kind);
    uint32_t forms = UINT32_MAX, first = 0;
    int64_t word = 0;

    while (b->types[first] == VALUE_NULL) first++;
    for (uint32_t i = 0; i < b->count && forms; i++) {
        const struct value v = segment_builder_value(b, i < first ? first : i);

        if (v.type != VALUE_NULL) forms &= sdb__vector_forms(type, v.data, v.size, &word);
        words[i] = word;
    }
    return forms;
}

/* Divides times by the largest of 10^6, 10^3 and 1 that leaves no rest. Returns its exponent. */
static unsigned remove_zeros(int64_t *words, uint32_t count)
{
    unsigned exponent = 0;

    for (; exponent < 6; exponent += 3) {
        for (uint32_t i = 0; i < count; i++)
            if (words[i] % 1000) return exponent;
        for (uint32_t i = 0; i < count; i++) words[i] /= 1000;
    }
    return exponent;
}

bool sdb__segment_write_coded(struct output *out, const struct segment_builder *builder,
                              struct segment_summary *out_summary)
{
    const unsigned types = types_of(builder);
    const bool is_text = (types & ~(1u << VALUE_NULL)) == 1u << VALUE_TEXT;
    int64_t *words = is_text ? output_scratch(out, builder->count, sizeof *words) : NULL;
    const uint32_t forms = words ? to_coded_words(builder, words) : 0;
    struct vector_bounds *bounds = &out_summary->bounds;

    if (forms) {
        *out_summary = (struct segment_summary){0};
        write_header(out, builder, builder->coded_kind, types, out_summary);
        output_byte(out, (unsigned)__builtin_ctz(forms));
        output_byte(out, builder->coded_kind == SEGMENT_MICROS ? remove_zeros(words, builder->count)
                                                               : 0);
        out_summary->encoding = (uint8_t)sdb__ints_write(out, words, builder->count);
        bound_words(builder, words, false, bounds);
        bounds->distinct = estimate_distinct(words, builder->count);
    }
    if (forms && builder->coded_kind == SEGMENT_DECIMAL) {
        bounds->decimal_min = bounds->min;
        bounds->decimal_max = bounds->max;
        bound_values(builder, out_summary);
    }
    sdb__mem_free(out->allocator, words);
    return forms;
}

void sdb__segment_write(struct output *out, const struct segment_builder *builder,
                        struct segment_summary *out_summary)
{
    int64_t *words = output_scratch(out, builder->count, sizeof *words);
    struct vector_bounds *bounds = &out_summary->bounds;
    const unsigned types = types_of(builder);
    enum segment_kind kind;

    *out_summary = (struct segment_summary){0};
    if (!words) return;
    kind = choose_kind(builder, types, words);
    if (kind == SEGMENT_TEXT && builder->coded_kind &&
        sdb__segment_write_coded(out, builder, out_summary)) {
        sdb__mem_free(out->allocator, words);
        return;
    }
    write_header(out, builder, kind, types, out_summary);
    if (segment_has_strings(kind)) {
        write_strings(out, builder, words, out_summary);
    } else {
        const bool are_reals = kind == SEGMENT_REAL || kind == SEGMENT_NUMERIC;

        out_summary->encoding = (uint8_t)(are_reals ? sdb__reals_write(out, words, builder->count)
                                                    : sdb__ints_write(out, words, builder->count));
        bound_words(builder, words, are_reals, bounds);
        bounds->distinct = estimate_distinct(words, builder->count);
    }
    sdb__mem_free(out->allocator, words);
}
