/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_variant.c: decodes the variant binary encoding to JSON.
 *
 * A value begins with a byte that holds its basic type in the low two bits, and a size or a
 * primitive type in the rest. Objects name their fields by index into a dictionary, the metadata.
 *
 * Offsets could make the items of a container overlap, and so expand a small value exponentially.
 * Every item takes at least one byte, so the decoder accepts no more items than there are bytes.
 */
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "engine/formats/parquet/parquet_json.h"
#include "engine/sync/stack.h"

enum { BASIC_PRIMITIVE, BASIC_SHORT_STRING, BASIC_OBJECT, BASIC_ARRAY };
enum { PRIMITIVE_NULL, PRIMITIVE_TRUE, PRIMITIVE_FALSE, PRIMITIVE_FIRST_TYPED };

struct span {
    const uint8_t *data;
    size_t size;
};

struct variant {
    struct json_writer *w;
    struct span name_offsets, names;
    unsigned offset_size;
    size_t items_left;
};

static sdb_status expect(bool is_valid)
{
    return is_valid ? SDB_OK : FAIL(SDB_CORRUPT, "a variant value is malformed");
}

static bool take(struct span *from, uint64_t size, struct span *out)
{
    if (size > from->size) return false;
    *out = (struct span){from->data, (size_t)size};
    *from = (struct span){from->data + size, from->size - (size_t)size};
    return true;
}

static uint64_t number_at(struct span array, size_t index, unsigned width)
{
    uint64_t n = 0;

    for (unsigned i = width; i--;) n = n << 8 | array.data[index * width + i];
    return n;
}

static bool take_number(struct span *from, unsigned width, uint64_t *out)
{
    struct span bytes;

    if (!take(from, width, &bytes)) return false;
    *out = number_at(bytes, 0, width);
    return true;
}

static sdb_status add_string(struct json_writer *w, struct span text)
{
    static const struct parquet_type type = {.physical = PHYSICAL_BYTE_ARRAY, .kind = KIND_TEXT};

    return sdb__parquet_json_value(w, &type, value_blob(text.data, text.size));
}

static sdb_status add_primitive(struct json_writer *w, unsigned id, struct span rest)
{
    static const char *const words[] = {"null", "true", "false"};
    /* From PRIMITIVE_FIRST_TYPED: physical type, kind, precision, scale and width. */
    static const struct parquet_type types[] = {
        {PHYSICAL_INT64, KIND_INTEGER, 0, 0, 1},   {PHYSICAL_INT64, KIND_INTEGER, 0, 0, 2},
        {PHYSICAL_INT64, KIND_INTEGER, 0, 0, 4},   {PHYSICAL_INT64, KIND_INTEGER, 0, 0, 8},
        {PHYSICAL_DOUBLE, KIND_REAL, 0, 0, 8},     {PHYSICAL_INT64, KIND_DECIMAL, 9, 0, 4},
        {PHYSICAL_INT64, KIND_DECIMAL, 18, 0, 8},  {PHYSICAL_FIXED, KIND_DECIMAL, 38, 0, 16},
        {PHYSICAL_INT32, KIND_DATE, 0, 0, 4},      {PHYSICAL_INT64, KIND_TIMESTAMP, 0, 6, 8},
        {PHYSICAL_INT64, KIND_TIMESTAMP, 0, 6, 8}, {PHYSICAL_FLOAT, KIND_REAL, 0, 0, 4},
        {PHYSICAL_BYTE_ARRAY, KIND_BLOB, 0, 0, 0}, {PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0, 0, 0},
        {PHYSICAL_INT64, KIND_TIME, 0, 6, 8},      {PHYSICAL_INT64, KIND_TIMESTAMP, 0, 9, 8},
        {PHYSICAL_INT64, KIND_TIMESTAMP, 0, 9, 8}, {PHYSICAL_FIXED, KIND_UUID, 0, 0, 16}};
    struct parquet_type type;
    uint64_t size, scale = 0, sign;
    struct span bytes = {0};
    uint8_t reversed[16];

    if (id < PRIMITIVE_FIRST_TYPED) return sdb__parquet_json_add(w, words[id], strlen(words[id]));
    if (id - PRIMITIVE_FIRST_TYPED >= sizeof types / sizeof *types)
        return FAIL(SDB_INVALID, "variant type %u is not supported", id);
    type = types[id - PRIMITIVE_FIRST_TYPED];
    size = type.width;
    if (type.kind == KIND_DECIMAL) {
        TRY(expect(take_number(&rest, 1, &scale) && scale <= 38));
        type.scale = (uint8_t)scale;
    }
    if ((!size && !take_number(&rest, 4, &size)) || !take(&rest, size, &bytes))
        return expect(false);
    if (!parquet_is_bytes(&type)) {
        sign = UINT64_C(1) << (8 * type.width - 1) % 64;
        return sdb__parquet_json_value(
            w, &type, value_int((int64_t)((number_at(bytes, 0, type.width) ^ sign) - sign)));
    }
    if (type.kind == KIND_DECIMAL) {
        for (unsigned i = 0; i < sizeof reversed; i++) reversed[i] = bytes.data[size - 1 - i];
        bytes.data = reversed;
    }
    return sdb__parquet_json_value(w, &type, value_blob(bytes.data, bytes.size));
}

static sdb_status add_name(const struct variant *v, uint64_t id)
{
    uint64_t from, to;

    TRY(expect(id + 1 < v->name_offsets.size / v->offset_size));
    from = number_at(v->name_offsets, id, v->offset_size);
    to = number_at(v->name_offsets, id + 1, v->offset_size);
    TRY(expect(from <= to && to <= v->names.size));
    TRY(add_string(v->w, (struct span){v->names.data + from, to - from}));
    return json_add_char(v->w, ':');
}

static sdb_status add_value(struct variant *v, struct span value, unsigned depth);

static sdb_status add_container(struct variant *v, bool is_object, unsigned header,
                                struct span rest, unsigned depth)
{
    const unsigned offset_size = (header & 3) + 1, id_size = is_object ? (header >> 2 & 3) + 1 : 0;
    const bool is_large = header >> (is_object ? 4 : 2) & 1;
    struct span ids = {0}, offsets = {0}, before;
    uint64_t count = 0;

    if (depth == PARQUET_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "a variant is nested more than %d levels deep", PARQUET_DEPTH_MAX);
    TRY(stack_check_level((int)depth));
    TRY(expect(take_number(&rest, is_large ? 4 : 1, &count) && take(&rest, count * id_size, &ids) &&
               take(&rest, (count + 1) * offset_size, &offsets)));
    TRY(json_add_char(v->w, is_object ? '{' : '['));
    for (size_t i = 0; i < count; i++) {
        struct span item = rest;

        if (i) TRY(json_add_char(v->w, ','));
        if (is_object) TRY(add_name(v, number_at(ids, i, id_size)));
        TRY(expect(take(&item, number_at(offsets, i, offset_size), &before)));
        TRY(add_value(v, item, depth + 1));
    }
    return json_add_char(v->w, is_object ? '}' : ']');
}

static sdb_status add_value(struct variant *v, struct span value, unsigned depth)
{
    struct span text = {0};
    uint64_t byte = 0;
    unsigned header;

    TRY(expect(v->items_left-- && take_number(&value, 1, &byte)));
    header = (unsigned)byte >> 2;
    if ((byte & 3) == BASIC_PRIMITIVE) return add_primitive(v->w, header, value);
    if ((byte & 3) != BASIC_SHORT_STRING)
        return add_container(v, (byte & 3) == BASIC_OBJECT, header, value, depth);
    TRY(expect(take(&value, header, &text)));
    return add_string(v->w, text);
}

sdb_status sdb__parquet_json_variant(struct json_writer *w, sdb_slice metadata, sdb_slice value)
{
    struct variant v = {.w = w, .names = {metadata.data, metadata.size}, .items_left = value.size};
    uint64_t header = 0, count = 0;

    TRY(expect(take_number(&v.names, 1, &header)));
    if ((header & 15) != 1)
        return FAIL(SDB_INVALID, "variant version %u is not supported", (unsigned)header & 15);
    v.offset_size = (unsigned)(header >> 6) + 1;
    TRY(expect(take_number(&v.names, v.offset_size, &count) &&
               take(&v.names, (count + 1) * v.offset_size, &v.name_offsets)));
    return add_value(&v, (struct span){value.data, value.size}, 0);
}
