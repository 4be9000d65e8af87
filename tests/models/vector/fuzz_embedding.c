/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_embedding.c: any bytes as a vector's text, as its blob, and as the name of a column type.
 *
 * What is accepted must print as JSON that gives the same elements again, be at distance 0 from
 * itself, and have a valid code.
 */
#include <stdlib.h>

#include "index/ann/ann_code.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static bool succeeds(sdb_status status)
{
    require(status == SDB_OK || status == SDB_INVALID);
    return status == SDB_OK;
}

static void encode(const struct embedding *vector, struct arena *arena)
{
    const struct ann_shape shape =
        sdb__ann_shape(vector->format == EMBEDDING_BIT ? SPACE_BITS : SPACE_EUCLIDEAN,
                       vector->dimensions);
    struct ann_point point = {.values = sdb__arena_alloc(arena, shape.padded)};
    uint8_t *code = sdb__arena_alloc(arena, shape.code_bytes);
    struct ann_encoder encoder;

    require(code && point.values);
    require(sdb__ann_encoder_init(&encoder, &sdb__mem_default, &shape) == SDB_OK);
    require(sdb__ann_encode_query(&encoder, vector, &point) == SDB_OK);
    if (succeeds(sdb__ann_encode(&encoder, vector, code)))
        require(sdb__ann_code_is_valid(&shape, (sdb_slice){code, shape.code_bytes}));
    sdb__ann_encoder_done(&encoder, &sdb__mem_default);
}

static void exercise(struct value value, struct arena *arena)
{
    struct embedding vector, again;
    struct value text;
    double distance;

    if (!succeeds(sdb__embedding_read(&value, arena, &vector))) return;
    if (!succeeds(sdb__embedding_to_json(&vector, arena, &text))) return;
    if (vector.format != EMBEDDING_FLOAT8 && vector.format != EMBEDDING_BFLOAT16 &&
        succeeds(sdb__embedding_cast(&vector, arena, &text))) {
        require(sdb__embedding_read(&text, arena, &again) == SDB_OK);
        for (uint32_t i = 0; i < vector.dimensions; i++)
            require(sdb__embedding_at(&vector, i) == sdb__embedding_at(&again, i));
    }
    for (int format = EMBEDDING_FLOAT32; format <= EMBEDDING_BFLOAT16; format++)
        if (succeeds(sdb__embedding_write(&vector, (enum embedding_format)format, arena, &text)))
            require(sdb__embedding_read(&text, arena, &again) == SDB_OK &&
                    again.dimensions == vector.dimensions &&
                    sdb__embedding_check(&again) == SDB_OK);
    require(sdb__ann_distance(vector.format == EMBEDDING_BIT ? METRIC_HAMMING : METRIC_L2, &vector,
                              &vector, &distance) == SDB_OK && distance == 0);
    encode(&vector, arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    const char *name = sdb__string_keep(&arena, data, size);
    struct embedding type;

    if (name && sdb__embedding_find_type(name, &type))
        require(type.dimensions >= 1 && type.dimensions <= EMBEDDING_DIMENSIONS_MAX);
    if (name && !sdb__embedding_mentions_checked_type(name))
        require(!sdb__embedding_find_checked_type(name, &type));
    exercise(value_text(data, size), &arena);
    exercise(value_blob(data, size), &arena);
    sdb__arena_done(&arena);
    return 0;
}
