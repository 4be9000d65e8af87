/* SPDX-License-Identifier: Apache-2.0 */
/*
 * int_sequence.h: compressed sequences of 64-bit integers, which every column encoding builds on.
 *
 * A sequence is divided into blocks of VECTOR_ROWS values, which decode independently. Parsing
 * checks the whole structure, so decoding cannot fail. docs/format/column.md has the layout.
 */
#ifndef SDB_INDEX_COLUMN_ENCODING_INT_SEQUENCE_H
#define SDB_INDEX_COLUMN_ENCODING_INT_SEQUENCE_H

#include "engine/batch/vector.h"
#include "index/column/encoding/stream.h"

enum { SEGMENT_ROWS_MAX = 65536 };

/* These numbers are stored. An integer sequence has one of the first five. */
enum column_encoding {
    ENCODING_CONSTANT, ENCODING_BITPACK, ENCODING_DELTA, ENCODING_RLE, ENCODING_DICTIONARY,
    ENCODING_ALP, ENCODING_FSST, ENCODING_PLAIN, ENCODING_COUNT
};

/* An entry of the block directory: a base, an offset and a width. */
enum { INT_ENTRY_OFFSET = 8, INT_ENTRY_WIDTH = 12, INT_ENTRY_SIZE = 13, RUN_END_BITS = 10 };
enum { INT_DICTIONARY_MAX = 4096 };

/* Points into its input, which BITPACK_PADDING readable bytes must follow. */
struct int_sequence {
    uint8_t layout; /* enum column_encoding, of the codes if there is a dictionary */
    uint32_t count;
    int64_t constant;
    const uint8_t *directory, *data;
    const uint8_t *dictionary; /* little-endian values; NULL: there is none */
};

static inline unsigned block_count(uint32_t rows) { return (rows + VECTOR_ROWS - 1) / VECTOR_ROWS; }

static inline unsigned block_rows(uint32_t rows, unsigned block)
{
    const uint32_t left = rows - block * VECTOR_ROWS;

    return left < VECTOR_ROWS ? left : VECTOR_ROWS;
}

static inline struct selection select_first(unsigned count)
{
    return (struct selection){sdb__vector_all, count};
}

/* Appends 1 to SEGMENT_ROWS_MAX values in the encoding that suits them, and returns it. */
enum column_encoding sdb__ints_write(struct output *out, const int64_t *values, uint32_t count);
/* The same without trying a dictionary, for values that are small or distinct. */
enum column_encoding sdb__ints_write_direct(struct output *out, const int64_t *values,
                                            uint32_t count);

/* False: the input has failed. */
bool sdb__ints_parse(struct input *in, uint32_t count, struct int_sequence *out);
/* Whether all values lie between `low` and `high`, inclusive. */
bool sdb__ints_are_within(const struct int_sequence *ints, int64_t low, int64_t high);
/* Decodes at least the selected positions of a block. `out` has room for VECTOR_ROWS values. */
void sdb__ints_read(const struct int_sequence *ints, unsigned block, struct selection s,
                    int64_t *out);
/* The same for values that fit into 32 unsigned bits. */
void sdb__ints_read32(const struct int_sequence *ints, unsigned block, struct selection s,
                      uint32_t *out);

#endif
