/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_writer.c: column chunks, their statistics, and the footer.
 *
 * A whole chunk is in memory, so a dictionary is used for all of it or not at all. Every page has a
 * checksum.
 */
#include "engine/formats/parquet/parquet_writer.h"

#include <stdio.h>

#include "engine/base/bitpack.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_codec.h"
#include "engine/formats/parquet/parquet_crs.h"
#include "engine/formats/parquet/parquet_encode.h"
#include "engine/formats/parquet/parquet_geometry.h"

enum { PAGE_ROWS = 20480, PAGE_BYTES = 1 << 20 };
enum { DICTIONARY_BYTES_MAX = 1 << 20, DICTIONARY_VALUES_MAX = 1 << 15, DICTIONARY_SAMPLE = 8192 };
enum { STATISTIC_BYTES_MAX = 256 };

struct chunk {
    const struct parquet_type *type;
    const uint8_t *validity;
    const struct value *values;
    const struct parquet_level *levels; /* instead of `validity`; `rows` then counts these */
    struct parquet_level max;
    size_t rows, count;
    enum parquet_encoding encoding;
    size_t dictionary_count;
    uint64_t offset, data_offset, uncompressed_size;
};

/* The part of a chunk that is in w->page. */
struct page {
    enum parquet_page_type type;
    size_t rows, count, levels_size;
    size_t repeats, repetition_size; /* the levels that continue a row; bytes of `levels_size` */
};

static sdb_status emit(struct parquet_writer *w, const void *data, size_t size)
{
    w->offset += size;
    return size ? w->write(w->context, data, size) : SDB_OK;
}

/* ---- choosing an encoding ----------------------------------------------------------------- */

/* Returns the code of a value, which is the number of entries if the value is new. */
static uint32_t find_code(const struct chunk *c, uint32_t *slots, size_t mask,
                          const struct value *entries, const struct value *v)
{
    const bool is_bytes = parquet_is_bytes(c->type);
    const uint64_t hash = is_bytes ? sdb__digest(v->data, v->size, 0)
                                   : sdb__digest(&v->i, sizeof v->i, 0);

    for (size_t slot = hash & mask;; slot = (slot + 1) & mask) {
        const struct value *entry;

        if (!slots[slot]) slots[slot] = (uint32_t)c->dictionary_count + 1;
        if (slots[slot] > c->dictionary_count) return slots[slot] - 1;
        entry = &entries[slots[slot] - 1];
        if (is_bytes ? !compare_bytes(entry->data, entry->size, v->data, v->size)
                     : entry->i == v->i)
            return slots[slot] - 1;
    }
}

/* Fills w->dictionary and w->codes, and sets the encoding if they are smaller than PLAIN. */
static sdb_status try_dictionary(struct parquet_writer *w, struct chunk *c)
{
    const size_t capacity = c->count < DICTIONARY_VALUES_MAX ? c->count : DICTIONARY_VALUES_MAX;
    const size_t slot_count = (size_t)2 << bitpack_width(capacity - 1);
    size_t total = 0, size = 0;
    struct value *entries;
    uint32_t *codes, *slots;

    TRY(sdb__buffer_reserve(w->allocator, &w->slots, slot_count * sizeof *slots));
    TRY(sdb__buffer_reserve(w->allocator, &w->codes, c->count * sizeof *codes));
    TRY(sdb__buffer_reserve(w->allocator, &w->dictionary, capacity * sizeof *entries));
    slots = memset(w->slots.data, 0, slot_count * sizeof *slots);
    codes = (void *)w->codes.data;
    entries = (void *)w->dictionary.data;
    for (size_t i = 0; i < c->count; i++) {
        if (i == DICTIONARY_SAMPLE && c->dictionary_count > i - i / 8) return SDB_OK;
        total += plain_size(c->type, &c->values[i]);
        codes[i] = find_code(c, slots, slot_count - 1, entries, &c->values[i]);
        if (codes[i] < c->dictionary_count) continue;
        size += plain_size(c->type, &c->values[i]);
        if (c->dictionary_count == capacity || size > DICTIONARY_BYTES_MAX) return SDB_OK;
        entries[c->dictionary_count++] = c->values[i];
    }
    if (size + bitpack_size(c->count, bitpack_width(c->dictionary_count)) < total - total / 4)
        c->encoding = ENCODING_RLE_DICTIONARY;
    return SDB_OK;
}

/* Shared prefixes pay if a sample of neighbours begins with the same four bytes. */
static bool shares_prefixes(const struct chunk *c)
{
    const size_t sample = c->count < 256 ? c->count : 256;
    size_t shared = 0;

    for (size_t i = 1; i < sample; i++)
        shared += c->values[i].size >= 4 && c->values[i - 1].size >= 4 &&
                  get_u32(c->values[i].data) == get_u32(c->values[i - 1].data);
    return shared > sample / 2;
}

static sdb_status choose_encoding(struct parquet_writer *w, struct chunk *c)
{
    static const uint8_t version_2[] = {[PHYSICAL_BOOLEAN] = ENCODING_RLE,
                                        [PHYSICAL_INT32] = ENCODING_DELTA_BINARY_PACKED,
                                        [PHYSICAL_INT64] = ENCODING_DELTA_BINARY_PACKED,
                                        [PHYSICAL_FLOAT] = ENCODING_BYTE_STREAM_SPLIT,
                                        [PHYSICAL_DOUBLE] = ENCODING_BYTE_STREAM_SPLIT,
                                        [PHYSICAL_BYTE_ARRAY] = ENCODING_DELTA_LENGTH_BYTE_ARRAY,
                                        [PHYSICAL_FIXED] = ENCODING_PLAIN};

    c->encoding = w->is_version_2 && c->count ? version_2[c->type->physical] : ENCODING_PLAIN;
    if (c->encoding == ENCODING_DELTA_LENGTH_BYTE_ARRAY && shares_prefixes(c))
        c->encoding = ENCODING_DELTA_BYTE_ARRAY;
    return c->count && c->type->physical != PHYSICAL_BOOLEAN ? try_dictionary(w, c) : SDB_OK;
}

/* ---- pages -------------------------------------------------------------------------------- */

static void put_i32(struct thrift_writer *t, unsigned id, uint64_t n)
{
    sdb__thrift_put_int(t, id, THRIFT_I32, (int32_t)(uint32_t)n);
}

static void put_i64(struct thrift_writer *t, unsigned id, uint64_t n)
{
    sdb__thrift_put_int(t, id, THRIFT_I64, (int64_t)n);
}

static void put_page_details(struct thrift_writer *t, const struct chunk *c, const struct page *p)
{
    sdb__thrift_begin(t, p->type == PAGE_TYPE_DATA         ? HEADER_DATA
                         : p->type == PAGE_TYPE_DICTIONARY ? HEADER_DICTIONARY
                                                           : HEADER_DATA_V2);
    put_i32(t, V1_VALUES, p->rows);
    if (p->type == PAGE_TYPE_DICTIONARY) {
        put_i32(t, V1_ENCODING, ENCODING_PLAIN);
    } else if (p->type == PAGE_TYPE_DATA) {
        put_i32(t, V1_ENCODING, c->encoding);
        put_i32(t, V1_DEFINITION_ENCODING, ENCODING_RLE);
        put_i32(t, V1_REPETITION_ENCODING, ENCODING_RLE);
    } else {
        put_i32(t, V2_NULLS, p->rows - p->count);
        put_i32(t, V2_ROWS, p->rows - p->repeats);
        put_i32(t, V2_ENCODING, c->encoding);
        put_i32(t, V2_DEFINITION_BYTES, p->levels_size - p->repetition_size);
        put_i32(t, V2_REPETITION_BYTES, p->repetition_size);
    }
    sdb__thrift_end(t);
}

static sdb_status write_page(struct parquet_writer *w, struct chunk *c, const struct page *p)
{
    struct thrift_writer *t = &w->header;

    w->compressed.size = t->bytes.size = 0;
    TRY(sdb__buffer_append(w->allocator, &w->compressed, w->page.data, p->levels_size));
    TRY(sdb__parquet_compress(w->codec, w->level, w->page.data + p->levels_size,
                              w->page.size - p->levels_size, w->allocator, &w->compressed));
    sdb__thrift_begin(t, 0);
    put_i32(t, HEADER_TYPE, p->type);
    put_i32(t, HEADER_UNCOMPRESSED, w->page.size);
    put_i32(t, HEADER_COMPRESSED, w->compressed.size);
    put_i32(t, HEADER_CRC, sdb__parquet_crc(w->compressed.data, w->compressed.size));
    put_page_details(t, c, p);
    sdb__thrift_end(t);
    TRY(t->status);
    c->uncompressed_size += t->bytes.size + w->page.size;
    w->page.size = 0;
    TRY(emit(w, t->bytes.data, t->bytes.size));
    return emit(w, w->compressed.data, w->compressed.size);
}

static struct parquet_level level_at(const struct chunk *c, size_t i)
{
    return c->levels ? c->levels[i] : (struct parquet_level){0, c->validity[i / 8] >> i % 8 & 1};
}

static sdb_status encode_levels(struct parquet_writer *w, const struct chunk *c, size_t first,
                                struct page *p)
{
    uint32_t *levels;

    TRY(sdb__buffer_reserve(w->allocator, &w->levels, p->rows * sizeof *levels));
    levels = (void *)w->levels.data;
    if (c->max.repetition) {
        for (size_t i = 0; i < p->rows; i++) levels[i] = level_at(c, first + i).repetition;
        TRY(sdb__parquet_encode_rle(w->allocator, &w->page, levels, p->rows,
                                    bitpack_width(c->max.repetition), !w->is_version_2));
        p->repetition_size = w->page.size;
    }
    for (size_t i = 0; i < p->rows; i++) levels[i] = level_at(c, first + i).definition;
    return sdb__parquet_encode_rle(w->allocator, &w->page, levels, p->rows,
                                   bitpack_width(c->max.definition), !w->is_version_2);
}

/* Writes one data page from row *row and value *value, and moves both past it. */
static sdb_status write_data_page(struct parquet_writer *w, struct chunk *c, size_t *row,
                                  size_t *value)
{
    const size_t rows_max = w->page_rows ? w->page_rows : PAGE_ROWS;
    const bool has_codes = c->encoding == ENCODING_RLE_DICTIONARY;
    struct page p = {.type = w->is_version_2 ? PAGE_TYPE_DATA_V2 : PAGE_TYPE_DATA};

    for (size_t size = 0; *row < c->rows; ++*row, p.rows++) {
        const struct parquet_level level = level_at(c, *row);

        if (!level.repetition && (p.rows >= rows_max || size >= PAGE_BYTES)) break;
        p.repeats += level.repetition != 0;
        if (level.definition < c->max.definition) continue;
        if (!has_codes) size += plain_size(c->type, &c->values[*value + p.count]);
        if (size > INT32_MAX - INT32_MAX / 4)
            return FAIL(SDB_LIMIT, "a row is too large for a Parquet page of 1.5 GiB");
        p.count++;
    }
    TRY(encode_levels(w, c, *row - p.rows, &p));
    p.levels_size = w->is_version_2 ? w->page.size : 0;
    if (has_codes) {
        const uint8_t width = (uint8_t)bitpack_width((c->dictionary_count - 1) | 1);

        TRY(sdb__buffer_append(w->allocator, &w->page, &width, 1));
        TRY(sdb__parquet_encode_rle(w->allocator, &w->page,
                                    (const uint32_t *)(void *)w->codes.data + *value, p.count,
                                    width, false));
    } else {
        TRY(sdb__parquet_encode(w->allocator, &w->page, c->type, c->encoding, c->values + *value,
                                p.count));
    }
    *value += p.count;
    return write_page(w, c, &p);
}

/* ---- the metadata of a chunk -------------------------------------------------------------- */

/* The value of a FLOAT has its 32 bits in `i`. */
static double real_of_raw(const struct parquet_type *type, const struct value *v)
{
    const uint32_t bits = (uint32_t)v->i;
    float narrow;

    memcpy(&narrow, &bits, sizeof narrow);
    return type->physical == PHYSICAL_FLOAT ? narrow : v->r;
}

static bool is_less(const struct parquet_type *type, const struct value *a, const struct value *b)
{
    if (type->kind == KIND_REAL) return real_of_raw(type, a) < real_of_raw(type, b);
    if (!parquet_is_bytes(type)) return a->i < b->i;
    if (type->kind == KIND_DECIMAL && (a->data[0] ^ b->data[0]) & 0x80) return a->data[0] & 0x80;
    return compare_bytes(a->data, a->size, b->data, b->size) < 0;
}

static void put_bound(struct thrift_writer *t, unsigned id, const struct parquet_type *type,
                      struct value v)
{
    uint8_t bytes[8];

    if (parquet_is_bytes(type)) {
        sdb__thrift_put_binary(t, id, v.data, v.size);
        return;
    }
    /* The specification asks for the zero that includes the other. */
    if (type->kind == KIND_REAL && real_of_raw(type, &v) == 0)
        v.i = (int64_t)((uint64_t)(id == STATISTICS_MIN) << (8 * type->width - 1));
    put_u64(bytes, (uint64_t)v.i);
    sdb__thrift_put_binary(t, id, bytes, plain_size(type, &v));
}

static void put_statistics(struct thrift_writer *t, const struct chunk *c, bool is_ordered)
{
    const struct value *min = c->values, *max = c->values;

    for (size_t i = 1; is_ordered && i < c->count; i++) {
        if (is_less(c->type, max, &c->values[i]))
            max = &c->values[i];
        else if (is_less(c->type, &c->values[i], min))
            min = &c->values[i];
    }
    sdb__thrift_begin(t, META_STATISTICS);
    put_i64(t, STATISTICS_NULLS, c->rows - c->count);
    if (c->count && is_ordered && plain_size(c->type, min) <= STATISTIC_BYTES_MAX &&
        plain_size(c->type, max) <= STATISTIC_BYTES_MAX) {
        put_bound(t, STATISTICS_MAX, c->type, *max);
        put_bound(t, STATISTICS_MIN, c->type, *min);
    }
    sdb__thrift_end(t);
}

static void put_path(struct thrift_writer *t, const struct parquet_parent *parent, const char *name)
{
    if (parent) put_path(t, parent->parent, parent->name);
    sdb__thrift_put_binary(t, 0, name, strlen(name));
}

static void put_chunk(struct parquet_writer *w, const struct chunk *c,
                      const struct parquet_field *field)
{
    const bool has_dictionary = c->encoding == ENCODING_RLE_DICTIONARY;
    struct thrift_writer *t = &w->groups;

    sdb__thrift_begin(t, 0);
    put_i64(t, CHUNK_OFFSET, 0);
    sdb__thrift_begin(t, CHUNK_META);
    put_i32(t, META_TYPE, c->type->physical);
    sdb__thrift_put_list(t, META_ENCODINGS, THRIFT_I32,
                         1u + has_dictionary + (c->encoding != ENCODING_RLE));
    if (has_dictionary) put_i32(t, 0, ENCODING_PLAIN);
    put_i32(t, 0, ENCODING_RLE);
    if (c->encoding != ENCODING_RLE) put_i32(t, 0, c->encoding);
    sdb__thrift_put_list(t, META_PATH, THRIFT_BINARY, c->max.definition);
    put_path(t, field->parent, field->name);
    put_i32(t, META_CODEC, w->codec);
    put_i64(t, META_VALUES, c->rows);
    put_i64(t, META_UNCOMPRESSED, c->uncompressed_size);
    put_i64(t, META_COMPRESSED, w->offset - c->offset);
    put_i64(t, META_DATA_OFFSET, c->data_offset);
    if (has_dictionary) put_i64(t, META_DICTIONARY_OFFSET, c->offset);
    put_statistics(t, c, c->type->kind != KIND_INTERVAL && !field->geometry.kind);
    sdb__thrift_end(t);
    sdb__thrift_end(t);
}

static sdb_status write_chunk(struct parquet_writer *w, size_t rows, struct chunk c)
{
    const struct parquet_field *field = &w->fields[w->next_field];

    assert(!field->parent == !c.levels);
    c.type = &field->type;
    c.offset = w->offset;
    c.max.definition = 1;
    for (const struct parquet_parent *group = field->parent; group; group = group->parent) {
        c.max.definition++;
        if (group->is_repeated) c.max.repetition++;
    }
    TRY(choose_encoding(w, &c));
    if (c.encoding == ENCODING_RLE_DICTIONARY) {
        TRY(sdb__parquet_encode(w->allocator, &w->page, c.type, ENCODING_PLAIN,
                                (void *)w->dictionary.data, c.dictionary_count));
        TRY(write_page(w, &c, &(struct page){.type = PAGE_TYPE_DICTIONARY, c.dictionary_count}));
    }
    c.data_offset = w->offset;
    for (size_t row = 0, value = 0; row < c.rows;) TRY(write_data_page(w, &c, &row, &value));
    if (!w->next_field) {
        sdb__thrift_begin(&w->groups, 0);
        sdb__thrift_put_list(&w->groups, GROUP_CHUNKS, THRIFT_STRUCT, w->field_count);
    }
    put_chunk(w, &c, field);
    w->group_bytes += c.uncompressed_size;
    if (++w->next_field == w->field_count) {
        put_i64(&w->groups, GROUP_BYTES, w->group_bytes);
        put_i64(&w->groups, GROUP_ROWS, rows);
        sdb__thrift_end(&w->groups);
        w->rows += rows;
        w->group_count++;
        w->group_bytes = w->next_field = 0;
    }
    return w->groups.status;
}

sdb_status sdb__parquet_writer_add(struct parquet_writer *w, size_t rows, const uint8_t *validity,
                                   const struct value *values, size_t count)
{
    return write_chunk(w, rows, (struct chunk){.validity = validity, .values = values, .rows = rows,
                                               .count = count});
}

sdb_status sdb__parquet_writer_add_nested(struct parquet_writer *w, size_t rows,
                                          const struct parquet_level *levels, size_t level_count,
                                          const struct value *values, size_t count)
{
    return write_chunk(w, rows, (struct chunk){.levels = levels, .values = values,
                                               .rows = level_count, .count = count});
}

/* ---- the footer --------------------------------------------------------------------------- */

static void put_empty(struct thrift_writer *t, unsigned id)
{
    sdb__thrift_begin(t, id);
    sdb__thrift_end(t);
}

/* Writes both forms of the annotation. A timestamp's older form would claim that it is UTC. */
static void put_annotation(struct thrift_writer *t, const struct parquet_type *type, bool is_utc)
{
    static const uint8_t logical_types[KIND_BLOB + 1] = {
        [KIND_DECIMAL] = LOGICAL_DECIMAL, [KIND_DATE] = LOGICAL_DATE, [KIND_UUID] = LOGICAL_UUID,
        [KIND_TIMESTAMP] = LOGICAL_TIMESTAMP, [KIND_TEXT] = LOGICAL_STRING,
        [KIND_TIME] = LOGICAL_TIME, [KIND_JSON] = LOGICAL_JSON};

    if (type->kind == KIND_INTERVAL) put_i32(t, ELEMENT_CONVERTED, CONVERTED_INTERVAL);
    if (type->kind == KIND_JSON) put_i32(t, ELEMENT_CONVERTED, CONVERTED_JSON);
    if (!logical_types[type->kind]) return;
    if (type->kind == KIND_TEXT) put_i32(t, ELEMENT_CONVERTED, CONVERTED_UTF8);
    if (type->kind == KIND_DATE) put_i32(t, ELEMENT_CONVERTED, CONVERTED_DATE);
    if (type->kind == KIND_DECIMAL) {
        put_i32(t, ELEMENT_CONVERTED, CONVERTED_DECIMAL);
        put_i32(t, ELEMENT_SCALE, type->scale);
        put_i32(t, ELEMENT_PRECISION, type->precision);
    }
    sdb__thrift_begin(t, ELEMENT_LOGICAL);
    sdb__thrift_begin(t, logical_types[type->kind]);
    if (type->kind == KIND_DECIMAL) {
        put_i32(t, DECIMAL_TYPE_SCALE, type->scale);
        put_i32(t, DECIMAL_TYPE_PRECISION, type->precision);
    } else if (type->kind == KIND_TIMESTAMP || type->kind == KIND_TIME) {
        sdb__thrift_put_bool(t, TIME_TYPE_IS_UTC, is_utc);
        sdb__thrift_begin(t, TIME_TYPE_UNIT);
        put_empty(t, type->scale / 3u);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
    sdb__thrift_end(t);
}

static void put_spatial_type(struct thrift_writer *t, const struct parquet_geometry_field *geometry)
{
    const bool is_geography = geometry->kind == SPATIAL_GEOGRAPHY;
    char name[sizeof "srid:4294967295"] = "OGC:CRS84";
    const char *crs = geometry->projjson ? geometry->projjson : name;

    if (geometry->srid != PARQUET_SRID_DEFAULT)
        (void)snprintf(name, sizeof name, "srid:%u", (unsigned)geometry->srid);
    sdb__thrift_begin(t, ELEMENT_LOGICAL);
    sdb__thrift_begin(t, is_geography ? LOGICAL_GEOGRAPHY : LOGICAL_GEOMETRY);
    sdb__thrift_put_binary(t, SPATIAL_TYPE_CRS, crs, strlen(crs));
    if (is_geography) put_i32(t, SPATIAL_TYPE_ALGORITHM, ALGORITHM_SPHERICAL);
    sdb__thrift_end(t);
    sdb__thrift_end(t);
}

/* Writes the groups that begin with a field, outermost first. */
static void put_parents(struct thrift_writer *t, const struct parquet_parent *group, unsigned field)
{
    if (!group || group->first_field != field) return;
    put_parents(t, group->parent, field);
    sdb__thrift_begin(t, 0);
    put_i32(t, ELEMENT_REPETITION, group->is_repeated ? REPETITION_REPEATED : REPETITION_OPTIONAL);
    sdb__thrift_put_binary(t, ELEMENT_NAME, group->name, strlen(group->name));
    put_i32(t, ELEMENT_CHILDREN, group->child_count);
    if (group->is_list) {
        put_i32(t, ELEMENT_CONVERTED, CONVERTED_LIST);
        sdb__thrift_begin(t, ELEMENT_LOGICAL);
        put_empty(t, LOGICAL_LIST);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
}

static void put_schema(struct thrift_writer *t, const struct parquet_writer *w)
{
    static const char root[] = "schema";
    size_t elements = w->field_count + (size_t)1, columns = 0;

    for (unsigned i = 0; i < w->field_count; i++) {
        const struct parquet_parent *group = w->fields[i].parent;

        for (; group && group->first_field == i; group = group->parent) elements++;
        columns += !group;
    }
    sdb__thrift_put_list(t, FOOTER_SCHEMA, THRIFT_STRUCT, elements);
    sdb__thrift_begin(t, 0);
    sdb__thrift_put_binary(t, ELEMENT_NAME, root, sizeof root - 1);
    put_i32(t, ELEMENT_CHILDREN, columns);
    sdb__thrift_end(t);
    for (const struct parquet_field *f = w->fields; f < w->fields + w->field_count; f++) {
        put_parents(t, f->parent, (unsigned)(f - w->fields));
        sdb__thrift_begin(t, 0);
        put_i32(t, ELEMENT_TYPE, f->type.physical);
        if (f->type.physical == PHYSICAL_FIXED) put_i32(t, ELEMENT_LENGTH, f->type.width);
        put_i32(t, ELEMENT_REPETITION, REPETITION_OPTIONAL);
        sdb__thrift_put_binary(t, ELEMENT_NAME, f->name, strlen(f->name));
        if (f->geometry.kind)
            put_spatial_type(t, &f->geometry);
        else
            put_annotation(t, &f->type, f->is_utc);
        sdb__thrift_end(t);
    }
}

sdb_status sdb__parquet_writer_begin(struct parquet_writer *w)
{
    w->groups.allocator = w->header.allocator = w->allocator;
    TRY(sdb__parquet_codec_check(w->codec, true));
    return emit(w, PARQUET_MAGIC, PARQUET_MAGIC_SIZE);
}

static void put_entry(struct thrift_writer *t, const char *key, const void *value, size_t size)
{
    if (!size) return;
    sdb__thrift_begin(t, 0);
    sdb__thrift_put_binary(t, PAIR_KEY, key, strlen(key));
    sdb__thrift_put_binary(t, PAIR_VALUE, value, size);
    sdb__thrift_end(t);
}

static sdb_status put_metadata(struct thrift_writer *t, const struct parquet_writer *w)
{
    struct text_writer geo = {.allocator = w->allocator}, converted = geo;
    sdb_status status;
    size_t count;

    sdb__parquet_write_geo(&geo, w);
    sdb__parquet_write_converted(&converted, w);
    status = geo.failed || converted.failed ? SDB_NOMEM : SDB_OK;
    count = (size_t)(geo.buffer.size != 0) + (converted.buffer.size != 0);
    for (unsigned i = 0; i < w->field_count; i++) count += w->fields[i].type_hint != NULL;
    if (count) sdb__thrift_put_list(t, FOOTER_METADATA, THRIFT_STRUCT, count);
    for (const struct parquet_field *f = w->fields; f < w->fields + w->field_count; f++)
        if (f->type_hint) put_entry(t, f->hint_key, f->type_hint, strlen(f->type_hint));
    put_entry(t, GEOPARQUET_KEY, geo.buffer.data, geo.buffer.size);
    put_entry(t, CONVERTED_KEY, converted.buffer.data, converted.buffer.size);
    writer_done(&geo);
    writer_done(&converted);
    return status;
}

sdb_status sdb__parquet_writer_finish(struct parquet_writer *w)
{
    static const char creator[] = PARQUET_CREATOR PACKAGE_VERSION;
    struct thrift_writer *t = &w->header;
    uint8_t size[4];

    t->bytes.size = 0;
    sdb__thrift_begin(t, 0);
    put_i32(t, FOOTER_VERSION, w->is_version_2 ? 2 : 1);
    put_schema(t, w);
    put_i64(t, FOOTER_ROWS, w->rows);
    sdb__thrift_put_list(t, FOOTER_GROUPS, THRIFT_STRUCT, (size_t)w->group_count);
    sdb__thrift_put_raw(t, w->groups.bytes.data, w->groups.bytes.size);
    TRY(put_metadata(t, w));
    sdb__thrift_put_binary(t, FOOTER_CREATED_BY, creator, sizeof creator - 1);
    sdb__thrift_put_list(t, FOOTER_COLUMN_ORDERS, THRIFT_STRUCT, w->field_count);
    for (unsigned i = 0; i < w->field_count; i++) {
        sdb__thrift_begin(t, 0);
        put_empty(t, ORDER_BY_TYPE);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
    if (t->bytes.size > INT32_MAX)
        return FAIL(SDB_LIMIT, "the Parquet footer would exceed 2 GiB; use larger row groups");
    put_u32(size, (uint32_t)t->bytes.size);
    sdb__thrift_put_raw(t, size, sizeof size);
    sdb__thrift_put_raw(t, PARQUET_MAGIC, PARQUET_MAGIC_SIZE);
    TRY(t->status);
    return emit(w, t->bytes.data, t->bytes.size);
}

void sdb__parquet_writer_done(struct parquet_writer *w)
{
    struct buffer *buffers[] = {&w->groups.bytes, &w->header.bytes, &w->page,  &w->compressed,
                                &w->codes,        &w->levels,       &w->slots, &w->dictionary};

    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++)
        sdb__buffer_done(w->allocator, buffers[i]);
}
