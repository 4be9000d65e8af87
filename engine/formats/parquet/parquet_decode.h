/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_decode.h: streaming decoders for the levels and values of a data page.
 *
 * A decoder keeps a constant amount of state, whatever counts the page claims. Its input must be
 * followed by BITPACK_PADDING readable bytes.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_DECODE_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_DECODE_H

#include "engine/base/bitpack.h"
#include "engine/formats/parquet/parquet_file.h"

/* The hybrid of run-length encoding and bit-packing. */
struct rle_decoder {
    const uint8_t *at, *end;
    const uint8_t *packed; /* the current run, or NULL if it repeats `value` */
    uint64_t left, index;  /* within the run */
    uint32_t value;
    uint8_t width;
    bool is_big_endian;    /* one run in the deprecated BIT_PACKED encoding */
};

static inline struct rle_decoder rle_decoder_of(const uint8_t *from, size_t size, unsigned width)
{
    return (struct rle_decoder){.at = from, .end = from + size, .width = (uint8_t)width};
}

/* False: the data ends early or is malformed. */
bool sdb__parquet_rle_get(struct rle_decoder *d, size_t count, uint32_t *out);

/* Consumes `count` values if they are all in one run of `value`. */
static inline bool rle_skip_run(struct rle_decoder *d, size_t count, uint32_t value)
{
    if (d->packed || d->left < count || d->value != value) return false;
    d->left -= count;
    return true;
}

/* DELTA_BINARY_PACKED. */
struct delta_decoder {
    const uint8_t *at, *end;
    const uint8_t *widths, *packed; /* of the block's remaining miniblocks; the current one */
    uint64_t left, last, min_delta;
    uint32_t miniblocks, miniblock_size, miniblocks_left, index;
    uint8_t width;
    bool has_first;
};

/* Zero-initialize it once; it keeps a buffer from page to page. */
struct value_decoder {
    const struct parquet_type *type;
    const uint8_t *at, *end;
    uint8_t encoding;
    size_t index, stride;   /* of PLAIN booleans and BYTE_STREAM_SPLIT */
    struct rle_decoder rle; /* dictionary codes, or booleans */
    struct delta_decoder deltas, prefixes;
    struct buffer previous; /* of DELTA_BYTE_ARRAY */
};

static inline bool decoder_has_codes(const struct value_decoder *d)
{
    return d->encoding == ENCODING_RLE_DICTIONARY;
}

/* SDB_INVALID: the encoding is unknown. SDB_CORRUPT: it does not apply to the type. */
SDB_MUST_USE sdb_status sdb__parquet_decoder_start(struct value_decoder *d,
                                                   const struct parquet_type *type,
                                                   int64_t encoding, const uint8_t *from,
                                                   size_t size);

/*
 * Each decodes the next `count` values, at most VECTOR_ROWS: dictionary codes below `limit`, raw
 * integers, or raw byte strings, which point into the page or into `texts`.
 */
SDB_MUST_USE sdb_status sdb__parquet_decode_codes(struct value_decoder *d, unsigned count,
                                                  uint32_t limit, uint32_t *out);
SDB_MUST_USE sdb_status sdb__parquet_decode_ints(struct value_decoder *d, unsigned count,
                                                 int64_t *out);
SDB_MUST_USE sdb_status sdb__parquet_decode_bytes(struct value_decoder *d, unsigned count,
                                                  struct arena *texts, struct value *out);

#endif
