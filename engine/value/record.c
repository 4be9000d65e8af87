/* SPDX-License-Identifier: Apache-2.0 */
/* record.c */
#include "engine/value/record.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"

enum {
    KIND_NULL,
    KIND_ZERO,
    KIND_ONE,
    KIND_INT, /* of one byte */
    KIND_REAL = 11,
    KIND_LONG_TEXT,
    KIND_LONG_BLOB,
    KIND_TEXT,
    KIND_BLOB = 192,
    KIND_END = 256
};

enum { LONG = UINT16_MAX, QUICK_COLUMNS = 127 };
/* Offsets in a reference, which follows the size 0. */
enum { REFERENCE_SLOT_AT = 4, REFERENCE_DIGEST_AT = 6, REFERENCE_BYTES = 14 };
#define TEN(n) (n), (n) + 1, (n) + 2, (n) + 3, (n) + 4, (n) + 5, (n) + 6, (n) + 7, (n) + 8, (n) + 9
#define SIXTY(n) TEN(n), TEN((n) + 10), TEN((n) + 20), TEN((n) + 30), TEN((n) + 40), TEN((n) + 50)

/* Bytes that the data of a kind takes; LONG: they begin with how many they are. */
static const uint16_t sizes[] = {
    0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 8, LONG, LONG, /* up to KIND_LONG_BLOB */
    SIXTY(0), SIXTY(60), TEN(120), TEN(130), TEN(140), TEN(150), TEN(160), 170, 171, 172, 173,
    174, 175, 176, 177, SIXTY(0), 60, 61, 62, 63};
_Static_assert(sizeof sizes / sizeof *sizes == KIND_END, "each kind has a size");

/* How many bytes an integer needs. */
static unsigned int_size(int64_t i)
{
    uint64_t magnitude = (uint64_t)(i < 0 ? ~i : i);

    return magnitude ? (72 - (unsigned)__builtin_clzll(magnitude)) / 8 : 1;
}

static INLINE uint8_t kind_of(const struct value *v)
{
    switch (v->type) {
    case VALUE_NULL: return KIND_NULL;
    case VALUE_INT:
        if (v->i == 0 || v->i == 1) return (uint8_t)(KIND_ZERO + v->i);
        return (uint8_t)(KIND_INT - 1 + int_size(v->i));
    case VALUE_REAL: return KIND_REAL;
    case VALUE_TEXT:
        return v->size < KIND_BLOB - KIND_TEXT ? (uint8_t)(KIND_TEXT + v->size) : KIND_LONG_TEXT;
    default:
        return v->size < KIND_END - KIND_BLOB ? (uint8_t)(KIND_BLOB + v->size) : KIND_LONG_BLOB;
    }
}

/* Writes a value's data at `at`, where a number has eight bytes of room; returns its end. */
static INLINE uint8_t *put_data(uint8_t *at, uint8_t kind, const struct value *v)
{
    if (kind < KIND_INT) return at;
    if (kind <= KIND_REAL) { /* an integer's bytes, or a double's */
        put_u64(at, (uint64_t)v->i);
        return at + sizes[kind];
    }
    if (kind <= KIND_LONG_BLOB) at += sdb__varint_put(at, v->size);
    if (v->size) memcpy(at, v->data, v->size);
    return at + v->size;
}

static uint8_t *put_reference(uint8_t *at, const struct value *v)
{
    *at++ = 0;
    put_u32(at, v->size);
    put_u16(at + REFERENCE_SLOT_AT, v->spare);
    put_u64(at + REFERENCE_DIGEST_AT, (uint64_t)v->i);
    return at + REFERENCE_BYTES;
}

static INLINE sdb_status put_record(const sdb_allocator *a, struct buffer *to,
                                    const struct value *values, unsigned count, size_t limit,
                                    bool takes_references)
{
    size_t most = VARINT_MAX + count;
    uint8_t *kinds, *at;

    for (unsigned i = 0; i < count; i++)
        most += takes_references && value_is_reference(&values[i]) ? 1 + REFERENCE_BYTES
                : value_is_bytes(&values[i]) ? VARINT_MAX + (size_t)values[i].size : 8;
    if (most >= limit) return SDB_END;
    TRY(sdb__buffer_reserve(a, to, to->size + most));
    at = to->data + to->size;
    at += sdb__varint_put(at, count);
    kinds = at;
    at += count;
    for (unsigned i = 0; i < count; i++) {
        if (takes_references && value_is_reference(&values[i])) {
            kinds[i] = values[i].type == VALUE_TEXT ? KIND_LONG_TEXT : KIND_LONG_BLOB;
            at = put_reference(at, &values[i]);
            continue;
        }
        kinds[i] = kind_of(&values[i]);
        at = put_data(at, kinds[i], &values[i]);
    }
    to->size = (size_t)(at - to->data);
    return SDB_OK;
}

sdb_status sdb__record_put(const sdb_allocator *a, struct buffer *to, const struct value *values,
                           unsigned count)
{
    return sdb__record_put_small(a, to, values, count, SIZE_MAX);
}

sdb_status sdb__record_put_small(const sdb_allocator *a, struct buffer *to,
                                 const struct value *values, unsigned count, size_t limit)
{
    return put_record(a, to, values, count, limit, false);
}

sdb_status sdb__record_put_stored(const sdb_allocator *a, struct buffer *to,
                                  const struct value *values, unsigned count)
{
    return put_record(a, to, values, count, SIZE_MAX, true);
}

/*
 * The data of a column of some kind, which begins at `at`: its size, and in *out_head the bytes of
 * a size before it. SIZE_MAX: it is damaged.
 */
static inline size_t data_size(uint8_t kind, const uint8_t *at, const uint8_t *end,
                               size_t *out_head)
{
    uint64_t size;

    *out_head = 0;
    if (sizes[kind] != LONG) return sizes[kind];
    *out_head = sdb__varint_get(at, end, &size);
    return *out_head && size <= UINT32_MAX ? (size_t)size : SIZE_MAX;
}

static inline int64_t get_int(const uint8_t *at, size_t size)
{
    uint64_t wide = 0;
    unsigned shift = 64 - 8 * (unsigned)size;

    for (size_t i = size; i--;) wide = wide << 8 | at[i];
    return (int64_t)(wide << shift) >> shift;
}

static inline struct value get_value(uint8_t kind, const uint8_t *at, size_t size)
{
    double r;

    if (kind == KIND_NULL) return value_null();
    if (kind < KIND_INT) return value_int(kind - KIND_ZERO);
    if (kind < KIND_REAL) return value_int(get_int(at, size));
    if (kind == KIND_REAL) {
        uint64_t bits = get_u64(at);

        memcpy(&r, &bits, sizeof r);
        return value_real(r);
    }
    return kind == KIND_LONG_BLOB || kind >= KIND_BLOB ? value_blob(at, size)
                                                       : value_text(at, size);
}

/* False: the size is not one that a value can have. */
static bool get_reference(uint8_t kind, const uint8_t *at, struct value *out)
{
    *out = (struct value){.i = (int64_t)get_u64(at + REFERENCE_DIGEST_AT), .size = get_u32(at),
                          .type = kind == KIND_LONG_TEXT ? VALUE_TEXT : VALUE_BLOB,
                          .subtype = SUBTYPE_REFERENCE, .spare = get_u16(at + REFERENCE_SLOT_AT)};
    return out->size && out->size <= SDB_VALUE_MAX;
}

static INLINE bool get_columns(const void *record, size_t size, const struct record_columns *c,
                               size_t row, bool takes_references)
{
    const uint8_t *kinds = record, *end = kinds + size, *at;
    unsigned next = 0;
    uint64_t columns;
    size_t head = sdb__varint_get(kinds, end, &columns);

    if (!head || columns > size - head) return false;
    kinds += head;
    at = kinds + columns;
    for (uint64_t i = 0; next < c->count && i < columns; i++) {
        size_t data, passed = 0;
        bool is_reference;

        while (i < c->wanted[next] && i < columns && sizes[kinds[i]] != LONG)
            passed += sizes[kinds[i++]];
        if (passed > (size_t)(end - at)) return false;
        at += passed;
        if (i == columns) break;
        data = data_size(kinds[i], at, end, &head);
        is_reference = head && !data;
        if (is_reference) data = REFERENCE_BYTES;
        if (data > (size_t)(end - at) - head) return false;
        at += head;
        if (c->wanted[next] == i) {
            struct value *out = &c->out[next++][row];

            if (!is_reference) *out = get_value(kinds[i], at, data);
            else if (!takes_references || !get_reference(kinds[i], at, out)) return false;
        }
        at += data;
    }
    for (; next < c->count; next++) c->out[next][row] = c->missing[c->wanted[next]];
    return true;
}

/* sdb__record_get of any record, into out[…][row]. */
static APART bool get_any(const void *record, size_t size, const uint16_t *wanted, unsigned count,
                          const struct value *missing, struct value *const *out, size_t row)
{
    return get_columns(record, size, &(struct record_columns){wanted, count, missing, out}, row,
                       false);
}

bool sdb__record_get_stored(sdb_slice record, const struct record_columns *columns)
{
    return get_columns(record.data, record.size, columns, 0, true);
}

/*
 * The number, or nothing, whose data ends behind `end` of at least eight bytes. Without a branch
 * for its kind: that changes from row to row.
 */
static INLINE struct value get_number(uint8_t kind, const uint8_t *record, size_t end)
{
    uint64_t last = end >= 8 ? get_u64(record + end - 8) : get_u64(record) << 8 * (8 - end);
    int64_t i = (int64_t)last >> (64u - 8 * sizes[kind]) % 64;
    struct value v = {.i = (i & -(int64_t)(kind >= KIND_INT)) | (kind == KIND_ONE),
                      .type = (uint8_t)((kind != KIND_NULL) + (kind == KIND_REAL))};

    _Static_assert(VALUE_NULL == 0 && VALUE_INT == 1 && VALUE_REAL == 2, "types are counted");
    return SELDOM(v.r != v.r) && kind == KIND_REAL ? value_null() : v;
}

/*
 * Most records have all that is wanted, and nothing long before it. What is, seems to end behind
 * a record that is smaller than LONG.
 */
static INLINE bool get(const void *record, size_t size, const uint16_t *wanted, unsigned count,
                       const struct value *missing, struct value *const *out, size_t row)
{
    const uint8_t *bytes = record;
    size_t column = 0, end;

    if (SELDOM(size < 8 || size >= LONG || *bytes > QUICK_COLUMNS || *bytes >= size ||
               (count && wanted[count - 1] >= *bytes)))
        return get_any(record, size, wanted, count, missing, out, row);
    end = 1 + (size_t)*bytes;
    for (size_t i = 0; i < count; i++) {
        uint8_t kind;

        do end += sizes[kind = bytes[++column]];
        while (column <= wanted[i]);
        if (SELDOM(end > size)) return get_any(record, size, wanted, count, missing, out, row);
        if (kind <= KIND_REAL)
            out[i][row] = get_number(kind, bytes, end);
        else
            out[i][row] = (struct value){.data = bytes + end - sizes[kind], .size = sizes[kind],
                                         .type = kind < KIND_BLOB ? VALUE_TEXT : VALUE_BLOB};
    }
    return true;
}

bool sdb__record_get(const void *record, size_t size, const uint16_t *wanted, unsigned count,
                     const struct value *missing, struct value *const *out)
{
    return get(record, size, wanted, count, missing, out, 0);
}

bool sdb__records_get(const sdb_slice *records, unsigned rows, const uint16_t *wanted,
                      unsigned count, const struct value *missing, struct value *const *out)
{
    for (size_t k = 0; k < rows; k++)
        if (!get(records[k].data, records[k].size, wanted, count, missing, out, k)) return false;
    return true;
}

/* Moves *at past a column's size field, if it has one. A wanted reference is SDB_END. */
static sdb_status outline_data_size(const struct record_reader *reader, uint8_t kind,
                                    bool is_wanted, uint64_t *at, size_t *out_size)
{
    sdb_slice piece;
    size_t head;

    *out_size = sizes[kind];
    if (sizes[kind] == LONG) {
        if (*at >= reader->size) return SDB_END;
        TRY(reader->read(reader->context, *at, &piece));
        *out_size = data_size(kind, piece.data, (const uint8_t *)piece.data + piece.size, &head);
        if (*out_size == SIZE_MAX || (!*out_size && is_wanted)) return SDB_END;
        if (!*out_size) *out_size = REFERENCE_BYTES;
        *at += head;
    }
    return *at + *out_size > reader->size ? SDB_END : SDB_OK;
}

sdb_status sdb__record_outline(const struct record_reader *reader, const struct record_columns *c,
                               unsigned *out_found)
{
    uint8_t kinds[RECORD_PIECE_MIN];
    uint64_t columns, at;
    unsigned next = 0;
    sdb_slice piece;
    size_t head, size;

    TRY(reader->read(reader->context, 0, &piece));
    head = sdb__varint_get(piece.data, (const uint8_t *)piece.data + piece.size, &columns);
    if (!head || columns > piece.size - head || columns > sizeof kinds) return SDB_END;
    memcpy(kinds, (const uint8_t *)piece.data + head, (size_t)columns);
    at = head + columns;
    for (size_t i = 0; i < columns; i++, at += size) {
        const bool is_wanted = next < c->count && c->wanted[next] == i;

        TRY(outline_data_size(reader, kinds[i], is_wanted, &at, &size));
        if (!is_wanted) continue;
        if (kinds[i] <= KIND_REAL && size) TRY(reader->read(reader->context, at, &piece));
        *c->out[next] = get_value(kinds[i], piece.data, size);
        if (kinds[i] > KIND_REAL) c->out[next]->i = (int64_t)at;
        next++;
    }
    *out_found = next;
    for (; c->missing && next < c->count; next++) *c->out[next] = c->missing[c->wanted[next]];
    return at == reader->size ? SDB_OK : SDB_END;
}
