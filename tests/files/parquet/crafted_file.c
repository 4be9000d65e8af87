/* SPDX-License-Identifier: Apache-2.0 */
/* crafted_file.c: a minimal Parquet writer that shares only the Thrift code with sdb's. */
#include "tests/files/parquet/crafted_file.h"

#include "engine/base/bitpack.h"
#include "engine/formats/parquet/thrift.h"

struct crafting {
    struct thrift_writer data, chunks;
    int64_t rows;
    unsigned leaves;
};

static void put_i32(struct thrift_writer *t, unsigned id, int64_t n)
{
    sdb__thrift_put_int(t, id, THRIFT_I32, n);
}

static void put_word(struct thrift_writer *t, size_t n)
{
    uint8_t bytes[4];

    put_u32(bytes, (uint32_t)n);
    sdb__thrift_put_raw(t, bytes, sizeof bytes);
}

static int physical_of(const struct crafted_field *f)
{
    return f->physical ? f->physical : PHYSICAL_INT32;
}

/* In RLE, each level is a run of one. */
static void put_levels(struct thrift_writer *t, const char *digits, unsigned max, bool is_packed)
{
    const unsigned width = bitpack_width(max);
    const size_t count = digits ? strlen(digits) : 0;
    uint8_t bytes[64] = {0};

    if (!max) return;
    for (size_t bit = 0; is_packed && bit < count * width; bit++)
        bytes[bit / 8] |= ((digits[bit / width] - '0') >> (width - 1 - bit % width) & 1)
                          << (7 - bit % 8);
    for (size_t i = 0; !is_packed && i < count; i++) {
        bytes[2 * i] = 2;
        bytes[2 * i + 1] = (uint8_t)(digits[i] - '0');
    }
    if (!is_packed) put_word(t, 2 * count);
    sdb__thrift_put_raw(t, bytes, is_packed ? bitpack_size(count, width) : 2 * count);
}

static void put_page(struct thrift_writer *t, const struct crafted_field *f, bool is_dictionary,
                     int64_t count, sdb_slice body)
{
    const int levels = f->has_bit_packed_levels ? ENCODING_BIT_PACKED : ENCODING_RLE;

    sdb__thrift_begin(t, 0);
    put_i32(t, HEADER_TYPE, is_dictionary ? PAGE_TYPE_DICTIONARY : PAGE_TYPE_DATA);
    put_i32(t, HEADER_UNCOMPRESSED, f->uncompressed_size ? f->uncompressed_size : (int)body.size);
    put_i32(t, HEADER_COMPRESSED, (int64_t)body.size);
    sdb__thrift_begin(t, is_dictionary ? HEADER_DICTIONARY : HEADER_DATA);
    put_i32(t, V1_VALUES, count);
    put_i32(t, V1_ENCODING, is_dictionary ? ENCODING_PLAIN : f->encoding);
    if (!is_dictionary) put_i32(t, V1_DEFINITION_ENCODING, levels);
    if (!is_dictionary) put_i32(t, V1_REPETITION_ENCODING, levels);
    sdb__thrift_end(t);
    sdb__thrift_end(t);
    sdb__thrift_put_raw(t, body.data, body.size);
}

static void describe_chunk(struct crafting *c, const struct crafted_field *f, int64_t entries,
                           size_t offset)
{
    /* Old writers leave out the dictionary's header, which has at least 13 bytes. */
    const size_t size = c->data.bytes.size - offset - (f->dictionary.data ? 13 : 0);
    struct thrift_writer *t = &c->chunks;

    sdb__thrift_begin(t, 0);
    sdb__thrift_begin(t, CHUNK_META);
    put_i32(t, META_TYPE, physical_of(f));
    put_i32(t, META_CODEC, f->codec);
    sdb__thrift_put_int(t, META_VALUES, THRIFT_I64, entries);
    sdb__thrift_put_int(t, META_COMPRESSED, THRIFT_I64, (int64_t)size);
    sdb__thrift_put_int(t, META_DATA_OFFSET, THRIFT_I64, (int64_t)offset);
    sdb__thrift_put_int(t, META_DICTIONARY_OFFSET, THRIFT_I64, 0);
    if (f->old_min.data) {
        sdb__thrift_begin(t, META_STATISTICS);
        sdb__thrift_put_binary(t, STATISTICS_OLD_MAX, f->old_max.data, f->old_max.size);
        sdb__thrift_put_binary(t, STATISTICS_OLD_MIN, f->old_min.data, f->old_min.size);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
    if (f->is_encrypted) {
        sdb__thrift_begin(t, CHUNK_CRYPTO);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
}

static void put_leaf(struct crafting *c, const struct crafted_field *f, unsigned repetition,
                     unsigned definition)
{
    const int64_t entries = f->definitions ? (int64_t)strlen(f->definitions) : c->rows;
    const size_t offset = c->data.bytes.size;
    struct thrift_writer page = {.allocator = &sdb__mem_default};

    put_levels(&page, f->repetitions, repetition, f->has_bit_packed_levels);
    put_levels(&page, f->definitions, definition, f->has_bit_packed_levels);
    sdb__thrift_put_raw(&page, f->values.data, f->values.size);
    for (size_t i = 1; !f->values.data && i <= 16; i++) put_word(&page, i);
    if (f->dictionary.data) put_page(&c->data, f, true, f->dictionary_count, f->dictionary);
    put_page(&c->data, f, false, f->entries ? f->entries : entries,
             f->body.data ? f->body : (sdb_slice){page.bytes.data, page.bytes.size});
    describe_chunk(c, f, f->repetitions && f->entries ? f->entries : entries, offset);
    sdb__buffer_done(page.allocator, &page.bytes);
    c->leaves++;
}

/* Returns the field after the subtree of `f`. */
static const struct crafted_field *put_tree(struct crafting *c, const struct crafted_field *f,
                                            unsigned repetition, unsigned definition)
{
    const struct crafted_field *next = f + 1;

    repetition += f->repetition == REPETITION_REPEATED;
    definition += f->repetition != REPETITION_REQUIRED;
    if (!f->children) put_leaf(c, f, repetition, definition);
    for (int i = 0; i < f->children && next->name; i++)
        next = put_tree(c, next, repetition, definition);
    return next;
}

static void put_element(struct thrift_writer *t, const struct crafted_field *f)
{
    sdb__thrift_begin(t, 0);
    if (!f->children) put_i32(t, ELEMENT_TYPE, physical_of(f));
    if (f->length) put_i32(t, ELEMENT_LENGTH, f->length);
    put_i32(t, ELEMENT_REPETITION, f->repetition);
    sdb__thrift_put_binary(t, ELEMENT_NAME, f->name, strlen(f->name));
    if (f->children) put_i32(t, ELEMENT_CHILDREN, f->children);
    if (f->converted) put_i32(t, ELEMENT_CONVERTED, f->converted - 1);
    if (f->precision) put_i32(t, ELEMENT_SCALE, f->scale);
    if (f->precision) put_i32(t, ELEMENT_PRECISION, f->precision);
    if (f->logical) {
        sdb__thrift_begin(t, ELEMENT_LOGICAL);
        sdb__thrift_begin(t, (unsigned)f->logical);
        sdb__thrift_end(t);
        sdb__thrift_end(t);
    }
    sdb__thrift_end(t);
}

void craft_file(const struct crafted_field *fields, int64_t rows)
{
    struct crafting c = {
        {.allocator = &sdb__mem_default}, {.allocator = &sdb__mem_default}, rows, 0};
    struct crafted_field root = {.name = "root"};
    const struct crafted_field *end = fields;
    struct thrift_writer *t = &c.data;
    size_t footer;

    sdb__thrift_put_raw(t, PARQUET_MAGIC, PARQUET_MAGIC_SIZE);
    for (; end->name; root.children++) end = put_tree(&c, end, 0, 0);
    footer = t->bytes.size;
    sdb__thrift_begin(t, 0);
    sdb__thrift_put_list(t, FOOTER_SCHEMA, THRIFT_STRUCT, (size_t)(end - fields) + 1);
    put_element(t, &root);
    for (; fields < end; fields++) put_element(t, fields);
    sdb__thrift_put_list(t, FOOTER_GROUPS, THRIFT_STRUCT, 1);
    sdb__thrift_begin(t, 0);
    sdb__thrift_put_list(t, GROUP_CHUNKS, THRIFT_STRUCT, c.leaves);
    sdb__thrift_put_raw(t, c.chunks.bytes.data, c.chunks.bytes.size);
    sdb__thrift_put_int(t, GROUP_ROWS, THRIFT_I64, rows);
    sdb__thrift_end(t);
    sdb__thrift_end(t);
    put_word(t, t->bytes.size - footer);
    sdb__thrift_put_raw(t, PARQUET_MAGIC, PARQUET_MAGIC_SIZE);
    OK(t->status);
    save_file("f.parquet", t->bytes.data, t->bytes.size);
    sdb__buffer_done(t->allocator, &t->bytes);
    sdb__buffer_done(t->allocator, &c.chunks.bytes);
}
