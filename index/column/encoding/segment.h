/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segment.h: the values of one column in one row group, compressed.
 *
 * SQL values are dynamically typed, so the values themselves decide a segment's kind, and the
 * declared type only permits a coded kind. Every value reads back exactly as it was given.
 */
#ifndef SDB_INDEX_COLUMN_ENCODING_SEGMENT_H
#define SDB_INDEX_COLUMN_ENCODING_SEGMENT_H

#include "index/column/encoding/alp.h"
#include "index/column/encoding/string_sequence.h"

/* These numbers are stored. Each kind may also hold NULLs. */
enum segment_kind {
    SEGMENT_INT,
    SEGMENT_REAL,
    SEGMENT_NUMERIC,   /* integers below 2^53 and reals that are not whole, as doubles */
    SEGMENT_DATE,      /* text YYYY-MM-DD, as days */
    SEGMENT_TIMESTAMP, /* text YYYY-MM-DD HH:MM:SS, as seconds */
    SEGMENT_TEXT,
    SEGMENT_MIXED,     /* anything: a type and a byte string for each value */
    /* The coded kinds: text of one form, as the integers of a vector. */
    SEGMENT_MICROS,    /* VECTOR_TIMESTAMP */
    SEGMENT_DECIMAL,   /* VECTOR_DECIMAL */
    SEGMENT_KIND_COUNT
};

static inline bool segment_has_strings(unsigned kind)
{
    return kind == SEGMENT_TEXT || kind == SEGMENT_MIXED;
}

static inline enum vector_type segment_coded_type(unsigned kind)
{
    assert(kind == SEGMENT_MICROS || kind == SEGMENT_DECIMAL);
    return kind == SEGMENT_MICROS ? VECTOR_TIMESTAMP : VECTOR_DECIMAL;
}

enum { TIMESTAMP_SIZE = 19, DAY_SECONDS = 86400, ZONE_TEXT_MAX = 32 };

/* ---- writing ------------------------------------------------------------------------------ */

/* Uncompressed values. Zero-initialize it. */
struct segment_builder {
    uint8_t *types;      /* enum value_type */
    int64_t *words;      /* a number's bits; of a string, its offset in `bytes` << 32 | its size */
    uint32_t count, capacity;
    uint8_t coded_kind;  /* the coded kind that the segment may have; 0: none */
    struct buffer bytes; /* FSST_SYMBOL_MAX more bytes are allocated */
};

/* What the encoder found. The bounds point into the builder or into this struct. */
struct segment_summary {
    uint8_t kind, encoding;
    struct vector_bounds bounds;
    uint8_t max_text[ZONE_TEXT_MAX];
};

/* Makes room for `count` more values, whose strings have `bytes` bytes. */
SDB_MUST_USE sdb_status sdb__segment_reserve(const sdb_allocator *allocator,
                                             struct segment_builder *builder, uint32_t count,
                                             size_t bytes);
void sdb__segment_builder_done(const sdb_allocator *allocator, struct segment_builder *builder);

/* Appends a value, for which there is room. */
static inline void segment_add(struct segment_builder *builder, const struct value *v)
{
    builder->types[builder->count] = v->type;
    builder->words[builder->count++] =
        value_is_bytes(v) ? (int64_t)(builder->bytes.size << 32 | v->size) : v->type ? v->i : 0;
    if (!value_is_bytes(v) || !v->size) return;
    memcpy(builder->bytes.data + builder->bytes.size, v->data, v->size);
    builder->bytes.size += v->size;
}

/* Text points into the builder. */
static inline struct value segment_builder_value(const struct segment_builder *builder, size_t row)
{
    struct value v = {.i = builder->words[row], .type = builder->types[row]};

    if (value_is_bytes(&v)) {
        v.size = (uint32_t)builder->words[row];
        v.data = builder->bytes.data + (builder->words[row] >> 32);
    }
    return v;
}

/* Appends the encoding of 1 to SEGMENT_ROWS_MAX values. The result is in out->status. */
void sdb__segment_write(struct output *out, const struct segment_builder *builder,
                        struct segment_summary *out_summary);
/* The same only for builder->coded_kind. False, with nothing appended: it does not hold them. */
bool sdb__segment_write_coded(struct output *out, const struct segment_builder *builder,
                              struct segment_summary *out_summary);

/* ---- reading ------------------------------------------------------------------------------ */

/* A validated segment. It is one immutable allocation, which any number of threads may read. */
struct segment {
    size_t memory_bytes;
    uint32_t rows;
    uint8_t kind;
    bool has_nulls;
    uint8_t scale;              /* of the vectors of a timestamp or a coded kind, */
    int64_t unit;               /* whose elements are the stored integers times this */
    struct int_sequence nulls;  /* 1 for NULL; of a mixed segment, the types */
    struct real_sequence reals; /* its `ints` also serve the integer kinds */
    struct string_sequence strings;
    struct vector_dictionary dictionary;
};

/* Copies and validates. SDB_CORRUPT has no message. Free the result with sdb__mem_free. */
SDB_MUST_USE sdb_status sdb__segment_open(const sdb_allocator *allocator, sdb_slice stored,
                                          uint32_t rows, struct segment **out);
/*
 * Replaces a segment of text that a coded kind can hold by one of that kind, so that its text is
 * parsed only once. Tables of format 1 store no coded kinds. After a failure *segment is unchanged.
 */
SDB_MUST_USE sdb_status sdb__segment_recode(const sdb_allocator *allocator,
                                            struct segment **segment);
/*
 * Decodes at least the selected positions of a block. *out points into the segment, `buffer` and
 * `texts`, which is overwritten. Fails only with SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__segment_read(const struct segment *segment, unsigned block,
                                          struct selection s, struct vector_buffer *buffer,
                                          struct output *texts, struct vector *out);

#endif
