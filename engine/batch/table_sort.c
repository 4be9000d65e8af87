/* SPDX-License-Identifier: Apache-2.0 */
/* table_sort.c: the two kinds of keys of the radix sort: byte strings, and fields of ordinals. */
#include "engine/batch/table_sort.h"

#include <math.h>

#include "engine/base/status.h"

/* ---- byte strings ------------------------------------------------------------------------- */

/* A window has whole bytes, and then in this many bits how many of them the string has. */
enum { LENGTH_BITS = 3, PREFETCH_ITEMS = 8 };

static size_t size_from(const struct value *string, uint64_t position)
{
    return string->size > position ? string->size - (size_t)position : 0;
}

static void prefetch_bytes(const void *context, uint64_t row, uint64_t position)
{
    const struct value *string = (const struct value *)context + row;

    if (string->size > position) __builtin_prefetch(string->data + position);
}

static bool skip_common_bytes(const void *context, struct radix_range *r, unsigned row_bits)
{
    const struct value *strings = context;
    const uint64_t mask = (UINT64_C(1) << row_bits) - 1;
    const struct value *first = &strings[r->items[0] & mask];
    const size_t first_size = size_from(first, r->position), at = (size_t)r->position;
    size_t common = first_size;
    bool are_equal = true;

    for (size_t i = 1; i < r->count && (common || are_equal); i++) {
        const struct value *string = &strings[r->items[i] & mask];
        const size_t size = size_from(string, at), most = size < common ? size : common;
        size_t same = 0;

        if (i + PREFETCH_ITEMS < r->count)
            prefetch_bytes(strings, r->items[i + PREFETCH_ITEMS] & mask, at);
        if (most && memcmp(string->data + at, first->data + at, most) == 0) same = most;
        while (same < most && string->data[at + same] == first->data[at + same]) same++;
        are_equal &= size == first_size && same == size;
        common = same;
    }
    r->position += common;
    return !are_equal;
}

static uint64_t fill_bytes(const void *context, struct radix_range r, unsigned row_bits)
{
    const struct value *strings = context;
    const uint64_t mask = (UINT64_C(1) << row_bits) - 1;
    const unsigned bytes = (64 - row_bits - LENGTH_BITS) / 8;

    for (size_t i = 0; i < r.count; i++) {
        const uint64_t row = r.items[i] & mask;
        const size_t left = size_from(&strings[row], r.position);
        const size_t size = left < bytes ? left : bytes;
        uint64_t window = 0;

        if (i + PREFETCH_ITEMS + PREFETCH_ITEMS < r.count) {
            __builtin_prefetch(&strings[r.items[i + PREFETCH_ITEMS + PREFETCH_ITEMS] & mask]);
            prefetch_bytes(strings, r.items[i + PREFETCH_ITEMS] & mask, r.position);
        }
        for (size_t k = 0; k < size; k++)
            window |= (uint64_t)strings[row].data[r.position + k] << (56 - 8 * k);
        r.items[i] = window | (uint64_t)size << (64 - 8 * bytes - LENGTH_BITS) | row;
    }
    return r.position + bytes;
}

/* ---- ranks -------------------------------------------------------------------------------- */

static struct value entry_at(const struct vector *v, uint32_t number, uint8_t *text)
{
    return v->type == VECTOR_DICTIONARY ? v->dictionary->entries[number]
                                        : sdb__vector_get(v, number, text);
}

/* Makes each entry a string that sorts by its bytes. They all point into `bytes`. */
static sdb_status encode_entries(const sdb_allocator *a, const struct vector *v, uint32_t count,
                                 unsigned collation, struct buffer *bytes, struct value *strings)
{
    uint8_t text[VECTOR_TEXT_MAX];
    size_t at = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct value entry = entry_at(v, i, text);
        const size_t before = bytes->size;

        TRY(sdb__value_ordered(a, bytes, &entry, (enum ordered_text)collation));
        strings[i] = value_blob(NULL, bytes->size - before);
    }
    for (uint32_t i = 0; i < count; at += strings[i++].size) strings[i].data = bytes->data + at;
    return SDB_OK;
}

/* Whether the entries other than NULL are all blobs, or all text in the BINARY collation. */
static bool sorts_by_bytes(const struct vector *v, unsigned collation)
{
    unsigned types = 0;

    if (v->type != VECTOR_DICTIONARY) return false;
    for (uint32_t i = 0; i < v->dictionary->count; i++) {
        const struct value *entry = &v->dictionary->entries[i];

        if (entry->type != VALUE_NULL || entry->size) types |= 1u << entry->type;
    }
    return types == 1u << VALUE_BLOB || (types == 1u << VALUE_TEXT && collation == ORDERED_BYTES);
}

static sdb_status rank_strings(const sdb_allocator *a, sdb_workers *threads,
                               const struct value *strings, uint32_t count, uint32_t **out)
{
    const struct radix_keys keys = {strings, skip_common_bytes, fill_bytes, prefetch_bytes, 0,
                                    UINT64_MAX};
    uint8_t *breaks = sdb__mem_alloc(a, (size_t)count + 1);
    uint32_t *order = NULL, rank = 0;
    sdb_status status = breaks ? sdb__radix_sort(a, threads, &keys, count, breaks, &order)
                               : SDB_NOMEM;

    if (status == SDB_OK && !(*out = sdb__mem_alloc(a, ((size_t)count + 1) * sizeof **out)))
        status = SDB_NOMEM;
    for (uint32_t i = 0; status == SDB_OK && i < count; i++) {
        rank += breaks[i] != BREAK_NONE;
        (*out)[order[i]] = rank;
    }
    sdb__mem_free(a, order);
    sdb__mem_free(a, breaks);
    return status;
}

sdb_status sdb__ordinals_make(const struct row_table *table, unsigned column, unsigned collation,
                              sdb_workers *threads, struct ordinals *out)
{
    const sdb_allocator *a = table->allocator;
    const struct vector *v = &table->columns[column].vector;
    const uint32_t count = v->type == VECTOR_DICTIONARY ? v->dictionary->count : table->rows;
    uint8_t text[VECTOR_TEXT_MAX];
    struct buffer bytes = {0};
    struct value *strings = NULL;
    sdb_status status = SDB_OK;

    *out = (struct ordinals){v, NULL, v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC, 0};
    if (out->is_real || vector_orders_as_ints(v, collation)) return SDB_OK;
    if (!sorts_by_bytes(v, collation)) {
        strings = sdb__mem_alloc(a, ((size_t)count + 1) * sizeof *strings);
        status = strings ? encode_entries(a, v, count, collation, &bytes, strings) : SDB_NOMEM;
    }
    if (status == SDB_OK)
        status = rank_strings(a, count > 16 * VECTOR_ROWS ? threads : NULL,
                              strings ? strings : v->dictionary->entries, count, &out->ranks);
    for (uint32_t i = 0; status == SDB_OK && i < count; i++)
        if (entry_at(v, i, text).type == VALUE_NULL) out->ranks[i] = 0;
    sdb__mem_free(a, strings);
    sdb__buffer_done(a, &bytes);
    return status;
}

/* ---- fields ------------------------------------------------------------------------------- */

enum { SCALED_PLACES_MAX = 6 };

/* The bits of one term: one for NULL if there is any, then ((ordinal ^ flip) - low) >> shift. */
struct key_field {
    struct ordinals ordinals;
    const struct sort_term *term;
    uint64_t flip, low;
    unsigned shift, bits;
    bool has_nulls;
    uint64_t first; /* its position in the key */
};

struct key_fields {
    const struct row_table *table;
    struct key_field *items;
    unsigned count;
    uint64_t bits;
};

static bool has_decimal_scale(const struct vector *v, uint32_t rows, uint32_t step, double scale)
{
    for (uint32_t row = 0; row < rows; row += step) {
        const double real = v->reals[row];

        if (v->nulls && v->nulls[row]) continue;
        if (!(fabs(real * scale) < 0x1p50) || (double)scale_real(real, scale) / scale != real)
            return false;
    }
    return true;
}

/* Reals with few decimal places, such as prices, need far fewer bits as scaled integers. */
static double find_decimal_scale(const struct vector *v, uint32_t rows)
{
    for (int places = 0; rows >= VECTOR_ROWS && places <= SCALED_PLACES_MAX; places++) {
        const double scale = (double)sdb__powers_of_ten[places];

        if (has_decimal_scale(v, rows, rows / 256, scale))
            return has_decimal_scale(v, rows, 1, scale) ? scale : 0;
    }
    return 0;
}

static sdb_status measure_field(void *context, size_t index, unsigned seat)
{
    const struct key_fields *fields = context;
    struct key_field *f = &fields->items[index];
    struct ordinals o = f->ordinals;
    const uint64_t flip = f->term->descending ? UINT64_MAX : 0;
    uint64_t low = UINT64_MAX, high = 0, any = 0, all = UINT64_MAX;
    bool has_nulls = false;

    (void)seat;
    if (o.is_real) f->ordinals.scale = o.scale = find_decimal_scale(o.vector, fields->table->rows);
    for (uint32_t row = 0, rows = fields->table->rows; row < rows; row++) {
        uint64_t n;

        if (ordinal_is_null(&o, row)) {
            has_nulls = true;
            continue;
        }
        n = ordinal_at(&o, row) ^ flip;
        low = n < low ? n : low;
        high = n > high ? n : high;
        any |= n;
        all &= n;
    }
    f->flip = flip;
    f->low = low;
    f->has_nulls = has_nulls;
    if (low >= high) return SDB_OK;
    f->shift = (unsigned)__builtin_ctzll(any ^ all);
    f->bits = 64 - (unsigned)__builtin_clzll((high - low) >> f->shift);
    return SDB_OK;
}

static bool skip_no_bits(const void *context, struct radix_range *r, unsigned row_bits)
{
    (void)row_bits;
    return r->position < ((const struct key_fields *)context)->bits;
}

/* Adds the bits of a field's value, which starts `offset` bits into the window, or before it. */
static void fill_field(const struct key_field *field, struct radix_range r, int offset,
                       uint64_t row_mask)
{
    const struct key_field f = *field;
    const unsigned left = 64 - f.bits + (offset < 0 ? (unsigned)-offset : 0);
    const unsigned right = offset > 0 ? (unsigned)offset : 0;
    const bool is_plain = !f.has_nulls && !f.ordinals.ranks && f.ordinals.scale == 0;
    const int64_t *words = f.ordinals.vector->ints;

    for (size_t i = 0; is_plain && i < r.count; i++) {
        const uint64_t n = ordinal_of_word(&words[r.items[i] & row_mask], f.ordinals.is_real);

        r.items[i] |= ((n ^ f.flip) - f.low) >> f.shift << left >> right & ~row_mask;
    }
    for (size_t i = 0; !is_plain && i < r.count; i++) {
        const uint32_t row = (uint32_t)(r.items[i] & row_mask);

        if (f.has_nulls && ordinal_is_null(&f.ordinals, row)) continue;
        r.items[i] |= ((ordinal_at(&f.ordinals, row) ^ f.flip) - f.low) >> f.shift << left >>
                          right & ~row_mask;
    }
}

static uint64_t fill_fields(const void *context, struct radix_range r, unsigned row_bits)
{
    const struct key_fields *fields = context;
    const uint64_t row_mask = (UINT64_C(1) << row_bits) - 1, end = r.position + 64 - row_bits;

    for (size_t i = 0; i < r.count; i++) r.items[i] &= row_mask;
    for (const struct key_field *f = fields->items; f < fields->items + fields->count; f++) {
        const uint64_t first = f->first + f->has_nulls;

        if (f->first >= end) break;
        for (size_t i = 0; f->has_nulls && f->first >= r.position && i < r.count; i++) {
            const bool is_null = ordinal_is_null(&f->ordinals, (uint32_t)(r.items[i] & row_mask));

            r.items[i] |=
                (uint64_t)(is_null == f->term->nulls_last) << 63 >> (f->first - r.position);
        }
        if (f->bits && first < end && first + f->bits > r.position)
            fill_field(f, r, (int)((int64_t)first - (int64_t)r.position), row_mask);
    }
    return end;
}

static void prefetch_fields(const void *context, uint64_t row, uint64_t position)
{
    const struct key_fields *fields = context;

    for (const struct key_field *f = fields->items; f < fields->items + fields->count; f++) {
        const struct vector *v = f->ordinals.vector;

        if (f->first >= position + 32) break;
        if (f[1].first <= position) continue;
        __builtin_prefetch(v->type == VECTOR_DICTIONARY ? (const void *)&v->codes[row]
                                                        : &v->ints[row]);
    }
}

static sdb_status make_fields(struct key_fields *fields, const struct sort_order *order,
                              sdb_workers *threads)
{
    sdb_fan fan = SDB_FAN_INIT;

    for (unsigned i = 0; i < order->count; i++) {
        const struct sort_term *term = fields->items[i].term = &order->terms[i];

        TRY(sdb__ordinals_make(fields->table, term->column, term->collation, threads,
                               &fields->items[i].ordinals));
    }
    fan.count = order->count;
    fan.part = measure_field;
    fan.context = fields;
    TRY(sdb_fan_run(threads, &fan));
    for (struct key_field *f = fields->items; f < fields->items + fields->count; f++) {
        f->first = fields->bits;
        fields->bits += f->has_nulls + f->bits;
    }
    fields->items[fields->count].first = fields->bits;
    return SDB_OK;
}

sdb_status sdb__table_sort(const struct row_table *table, const struct sort_order *order,
                           sdb_workers *threads, uint8_t *breaks, uint32_t **out_rows)
{
    const sdb_allocator *a = table->allocator;
    struct key_fields fields = {table, sdb__mem_zalloc(a, order->count + 1, sizeof *fields.items),
                                order->count, 0};
    sdb_status status;

    assert(order->partition_count <= order->peer_count && order->peer_count <= order->count);
    if (!fields.items) return SDB_NOMEM;
    status = make_fields(&fields, order, threads);
    if (status == SDB_OK) {
        const struct radix_keys keys = {&fields, skip_no_bits, fill_fields, prefetch_fields,
                                        fields.items[order->partition_count].first,
                                        fields.items[order->peer_count].first};

        status = sdb__radix_sort(a, threads, &keys, table->rows, breaks, out_rows);
    }
    for (unsigned i = 0; i < order->count; i++) sdb__mem_free(a, fields.items[i].ordinals.ranks);
    sdb__mem_free(a, fields.items);
    return status;
}
