/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_value.c: any bytes as a compressed large value, and as a value to compress.
 *
 * The input starts with the value's size u24 and a byte that chooses a range. The rest is the
 * stored form, which is padded to whole blocks. If it decodes, each range must agree with the
 * whole. The rest is also repeated to that size and compressed, which must decode to the same.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/pager/value_codec.h"

enum { HEAD_BYTES = 4, VALUE_BYTES_MAX = 1 << 18 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool holds)
{
    if (!holds) abort();
}

static sdb_status read_stored(void *context, uint64_t offset, void *to, size_t size)
{
    const struct buffer *stored = context;

    must(offset % SPACE_BLOCK == 0 && offset + size <= stored->size);
    memcpy(to, stored->data + offset, size);
    return SDB_OK;
}

static sdb_status add_stored(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct buffer *stored = context;

    must(offset == stored->size);
    return sdb__buffer_append(&sdb__mem_default, stored, bytes, size);
}

/* Frees `stored`. `expected` is NULL if the bytes may be anything. */
static void decode(struct pack_room *room, struct buffer *stored, size_t size, uint8_t range,
                   const uint8_t *expected)
{
    while (stored->size % SPACE_BLOCK)
        must(sdb__buffer_append(&sdb__mem_default, stored, "", 1) == SDB_OK);
    const struct value_decoder decoder = {&sdb__mem_default, room,
                                          {read_stored, stored, stored->size}, size};
    const size_t offset = size * (range & 15U) / 16;
    const size_t part_size = 1 + (size - offset - 1) * (range >> 4U) / 15;
    uint8_t *whole = malloc(size), *part = malloc(part_size);
    uint64_t digest = 0, length = 0;

    must(whole && part);
    const sdb_status status = sdb__value_decode(&decoder, whole, &digest);
    const sdb_status of_part = sdb__value_decode_range(&decoder, offset, part_size, part);
    const sdb_status of_length = sdb__value_length(&decoder.source, &length);

    must(status == SDB_OK || (status == SDB_CORRUPT && !expected));
    must(sdb__value_decode(&decoder, NULL, &digest) == status);
    if (status == SDB_OK) {
        must(of_part == SDB_OK && memcmp(part, whole + offset, part_size) == 0);
        must(of_length == SDB_OK && digest == sdb__digest(stored->data, (size_t)length, 0));
        must(!expected || memcmp(whole, expected, size) == 0);
    }
    free(part);
    free(whole);
    sdb__buffer_done(&sdb__mem_default, stored);
}

static void round_trip(struct pack_room *room, const uint8_t *pattern, size_t pattern_size,
                       size_t size, uint8_t range)
{
    uint8_t *value = malloc(size);
    struct value_encoder encoder = {&sdb__mem_default, room,
                                    {.algorithm = range % 2 ? PACK_ZSTD : PACK_LZ4}, value,
                                    .size = size};
    struct buffer stored = {0};
    uint64_t digest;

    must(value != NULL);
    for (size_t at = 0; at < size; at += pattern_size)
        memcpy(value + at, pattern, size - at < pattern_size ? size - at : pattern_size);
    must(sdb__value_plan(&encoder, SDB_VALUE_MAX) == SDB_OK);
    must(sdb__value_emit(&encoder, add_stored, &stored, &digest) == SDB_OK);
    must(stored.size == encoder.length && digest == sdb__digest(stored.data, stored.size, 0));
    sdb__value_encoder_done(&encoder);
    decode(room, &stored, size, range, value);
    free(value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t value_size = size > HEAD_BYTES ? get_u32(data) % VALUE_BYTES_MAX : 0;
    struct buffer stored = {0};
    struct pack_room *room;

    if (value_size == 0) return 0;
    must(sdb__pack_room_new(&sdb__mem_default, PAGE_SIZE_LEAST, NULL, NULL, &room) == SDB_OK);
    must(sdb__buffer_append(&sdb__mem_default, &stored, data + HEAD_BYTES, size - HEAD_BYTES) ==
         SDB_OK);
    decode(room, &stored, value_size, data[3], NULL);
    round_trip(room, data + HEAD_BYTES, size - HEAD_BYTES, value_size, data[3]);
    sdb__pack_room_free(room);
    return 0;
}
