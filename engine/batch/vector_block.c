/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_block.c: a block is a row count and then its columns. A column is a header, 8-byte words
 * with their masks or else tagged values with their text, and padding to a multiple of 8 bytes.
 */
#include "engine/batch/vector_block.h"

#include "engine/base/status.h"

struct block_column {
    uint8_t type, scale;
    bool has_nulls, has_is_int;
    uint32_t unused;
};

static size_t padded_to_words(size_t size) { return (size + 7) & ~(size_t)7; }

/* Appends `size` bytes for the caller to fill, and zeroed padding. NULL: there is no memory. */
static void *extend_block(const sdb_allocator *a, struct buffer *to, size_t size)
{
    const size_t padded = padded_to_words(size);
    uint8_t *start;

    if (sdb__buffer_reserve(a, to, to->size + padded + 1) != SDB_OK) return NULL;
    start = to->data + to->size;
    memset(start + size, 0, padded - size);
    to->size += padded;
    return start;
}

static sdb_status write_mask(const sdb_allocator *a, struct buffer *to, const uint8_t *mask,
                             struct selection s)
{
    uint8_t *bytes = extend_block(a, to, s.count);

    if (!bytes) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++) bytes[i] = mask[s.rows[i]];
    return SDB_OK;
}

static sdb_status write_words(const sdb_allocator *a, struct buffer *to, const struct vector *v,
                              struct selection s)
{
    int64_t *words = extend_block(a, to, s.count * sizeof *words);

    if (!words) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++) memcpy(&words[i], &v->ints[s.rows[i]], sizeof *words);
    if (v->nulls) TRY(write_mask(a, to, v->nulls, s));
    return v->type == VECTOR_NUMERIC && v->is_int ? write_mask(a, to, v->is_int, s) : SDB_OK;
}

static sdb_status write_values(const sdb_allocator *a, struct buffer *to, const struct vector *v,
                               struct selection s)
{
    const size_t start = to->size;
    struct value *values = extend_block(a, to, s.count * sizeof *values);
    size_t size = 0;
    uint8_t *text;

    if (!values) return SDB_NOMEM;
    TRY(sdb__vector_to_values(v, s, NULL, values));
    for (unsigned i = 0; i < s.count; i++) size += value_is_bytes(&values[i]) ? values[i].size : 0;
    text = extend_block(a, to, size);
    if (!text) return SDB_NOMEM;
    values = (void *)(to->data + start);
    for (struct value *value = values; value < values + s.count; value++) {
        if (!value_is_bytes(value)) continue;
        if (value->size) memcpy(text, value->data, value->size);
        text += value->size;
        value->data = NULL;
    }
    return SDB_OK;
}

sdb_status sdb__vector_block_write(const sdb_allocator *a, struct buffer *to,
                                   const struct vector *vectors, unsigned width, struct selection s)
{
    const uint64_t count = s.count;

    assert(to->size % 8 == 0);
    TRY(sdb__buffer_append(a, to, &count, sizeof count));
    for (const struct vector *v = vectors; v < vectors + width; v++) {
        const bool has_words = vector_has_words(v);
        struct block_column column = {.type = VECTOR_MIXED};

        if (has_words)
            column = (struct block_column){v->type, v->scale, v->nulls != NULL,
                                           v->type == VECTOR_NUMERIC && v->is_int, 0};
        TRY(sdb__buffer_append(a, to, &column, sizeof column));
        TRY(has_words ? write_words(a, to, v, s) : write_values(a, to, v, s));
    }
    return SDB_OK;
}

/* Returns the size of the values and their text. */
static size_t read_values(uint8_t *data, unsigned count, struct vector *out)
{
    struct value *values = (void *)data;
    size_t size = count * sizeof *values;
    bool is_text = true;

    for (unsigned i = 0; i < count; i++) {
        is_text &= values[i].type == VALUE_TEXT;
        if (!value_is_bytes(&values[i])) continue;
        values[i].data = data + size;
        size += values[i].size;
    }
    *out = (struct vector){.type = is_text ? VECTOR_TEXT : VECTOR_MIXED, .values = values};
    return padded_to_words(size);
}

size_t sdb__vector_block_read(uint8_t *data, unsigned width, struct vector *out,
                              unsigned *out_count)
{
    uint64_t count;
    size_t at = sizeof count;

    memcpy(&count, data, sizeof count);
    assert(count <= VECTOR_ROWS);
    *out_count = (unsigned)count;
    for (struct vector *v = out; v < out + width; v++) {
        struct block_column column;

        memcpy(&column, data + at, sizeof column);
        at += sizeof column;
        if (column.type == VECTOR_MIXED) {
            at += read_values(data + at, *out_count, v);
            continue;
        }
        *v = (struct vector){.type = column.type, .scale = column.scale,
                             .ints = (const void *)(data + at)};
        at += *out_count * sizeof(int64_t);
        if (column.has_nulls) v->nulls = data + at;
        at += column.has_nulls ? padded_to_words(*out_count) : 0;
        if (column.has_is_int) v->is_int = data + at;
        at += column.has_is_int ? padded_to_words(*out_count) : 0;
    }
    return at;
}
