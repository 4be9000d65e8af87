/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_codec.h: the stored form of a compressed large value.
 *
 * A value is cut into *pieces* of VALUE_PIECE bytes, which are compressed independently, so that a
 * range can be read alone. The stored form is a table with the offset of each piece and of the end,
 * followed by the pieces. Each starts with its algorithm. docs/format/file.md specifies the bytes.
 *
 * One thread uses an encoder or a decoder.
 */
#ifndef SDB_ENGINE_PAGER_VALUE_CODEC_H
#define SDB_ENGINE_PAGER_VALUE_CODEC_H

#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "engine/pager/pack.h"
#include "engine/pager/stored.h"

enum { VALUE_PIECE = 16384, VALUE_OFFSET_BYTES = 4, VALUE_PIECE_STORED_MIN = 2 };

static inline uint64_t value_piece_count(uint64_t size)
{
    return size / VALUE_PIECE + (size % VALUE_PIECE != 0);
}

static inline uint64_t value_table_bytes(uint64_t size)
{
    return (value_piece_count(size) + 1) * VALUE_OFFSET_BYTES;
}

/* True if `place` can be the extent of a value of `size` bytes. That bounds its expansion. */
static inline bool place_fits_value(const struct io_file *file, uint64_t place, uint64_t size)
{
    if (place_kind(place) == PLACE_EXTENT) return place_blocks(place) == stored_blocks(file, size);
    return place_is_packed_extent(place) && size != 0 && size <= SDB_VALUE_MAX &&
           value_table_bytes(size) + value_piece_count(size) * VALUE_PIECE_STORED_MIN <=
               place_bytes(place);
}

/* ---- encoding ----------------------------------------------------------------------------- */

/* Zero-initialize it, and set the first five members. */
struct value_encoder {
    const sdb_allocator *allocator;
    struct pack_room *room;
    struct packing how;
    const uint8_t *data;
    uint64_t size;
    uint64_t length;     /* of the stored form */
    struct buffer table;
    struct buffer kept;  /* the first of the compressed pieces */
};

/* Compresses the value, and sets `length`. SDB_END: that would exceed `max_length`. */
SDB_MUST_USE sdb_status sdb__value_plan(struct value_encoder *encoder, uint64_t max_length);

/*
 * Receives the stored form in order. Each part but the last has whole blocks and whole segments of
 * a sealed run. Zeros follow the last in memory, up to a multiple of SPACE_BLOCK.
 */
typedef sdb_status (*value_sink_fn)(void *context, uint64_t offset, uint8_t *bytes, size_t size);

/* Writes what was planned, and computes the digest of its `length` bytes. */
SDB_MUST_USE sdb_status sdb__value_emit(struct value_encoder *encoder, value_sink_fn sink,
                                        void *context, uint64_t *out_digest);
void sdb__value_encoder_done(struct value_encoder *encoder);

/* ---- decoding ----------------------------------------------------------------------------- */

/* The untrusted bytes of an extent. */
struct value_source {
    /* `offset` is a multiple of SPACE_BLOCK, and the range ends within `capacity`. */
    sdb_status (*read)(void *context, uint64_t offset, void *to, size_t size);
    void *context;
    uint64_t capacity; /* the data that its blocks can hold */
};

struct value_decoder {
    const sdb_allocator *allocator;
    struct pack_room *room;
    struct value_source source;
    uint64_t size; /* of the value: 1 to SDB_VALUE_MAX */
};

/* For a malformed value, these three return SDB_CORRUPT without a message. */

/* Reads the length of the stored form, which is what the extent's checksum covers. */
SDB_MUST_USE sdb_status sdb__value_length(const struct value_source *source, uint64_t *out_length);
/* Decodes all of the value into `to`, which may be NULL. The caller compares the digest. */
SDB_MUST_USE sdb_status sdb__value_decode(const struct value_decoder *decoder, void *to,
                                          uint64_t *out_digest);
/* Decodes a range of it, and reads only the pieces that it overlaps. */
SDB_MUST_USE sdb_status sdb__value_decode_range(const struct value_decoder *decoder,
                                                uint64_t offset, size_t size, void *to);

#endif
