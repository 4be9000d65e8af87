/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_sort_key.c: order-preserving compression of the sort keys of large lists and maps.
 *
 * A key keeps its first PLAIN_BYTES. The remainder of the first key that began so is their pivot.
 * Each remainder is written as its order relative to the pivot, the length of their common prefix,
 * and then the bytes after that prefix, compressed in the same way. A list that many rows have thus
 * gets a short key, which is cached by its stamp.
 *
 * Invariant: once a pivot has not fit in memory, none is added, so a key always has one encoding.
 */
#include <endian.h>

#include "engine/base/bytes.h"
#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

enum { PLAIN_BYTES = 256, SORT_ENTRY_BYTES = PLAIN_BYTES + 128 };

/* The cache takes at most 1/16 of the budget. */
static sdb_status cache_sort_bytes(struct cy_context *context, sdb_slice key, struct value *bytes)
{
    struct cy_value_cache *cache = &context->sort_keys;
    const struct run *run = context->run;
    const size_t size = key.size + bytes->size + cache->keys.count * SORT_ENTRY_BYTES;

    context->sort_keys_are_full |= cache->counted + size > run->memory_most / 16 ||
                                   run->memory + size > run->memory_most / 8 * 7;
    return context->sort_keys_are_full ? SDB_OK : sdb__cy_cache_add(context, cache, key, bytes);
}

/* Removes the common prefix from `rest`. A longer one sorts closer to the pivot. */
static sdb_status add_pivot_order(struct cy_context *context, const struct value *pivot,
                                  struct value *rest)
{
    const int order = compare_bytes(rest->data, rest->size, pivot->data, pivot->size);
    uint32_t common = 0;
    uint64_t code;

    while (common < rest->size && common < pivot->size && rest->data[common] == pivot->data[common])
        common++;
    code = htobe64(order > 0 ? UINT64_MAX - common : common);
    *rest = value_blob(rest->data + common, rest->size - common);
    return sdb__buffer_append(context->run->allocator, &context->scratch, &code, sizeof code);
}

static sdb_status compress_sort_key(struct cy_eval *e)
{
    struct cy_context *context = e->context;
    struct buffer *key = &context->scratch;
    struct value rest = value_blob(key->data, key->size);

    TRY(run_judge_size(context->run, key->size));
    TRY(sdb__cy_keep(e, &rest));
    for (key->size = 0; rest.size > PLAIN_BYTES;) {
        struct value pivot;

        TRY(sdb__buffer_append(context->run->allocator, key, rest.data, PLAIN_BYTES));
        pivot = rest = value_blob(rest.data + PLAIN_BYTES, rest.size - PLAIN_BYTES);
        if (key->size > 16 * (size_t)PLAIN_BYTES) break; /* bounds the cost of the look-ups */
        if (!sdb__cy_cache_find(&context->sort_keys, (sdb_slice){key->data, key->size}, &pivot)) {
            TRY(cache_sort_bytes(context, (sdb_slice){key->data, key->size}, &pivot));
            if (context->sort_keys_are_full) break;
        }
        TRY(add_pivot_order(context, &pivot, &rest));
    }
    return sdb__buffer_append(context->run->allocator, key, rest.data, rest.size);
}

sdb_status sdb__cy_sort_key(struct cy_eval *e, const struct value *v)
{
    struct cy_context *context = e->context;
    struct buffer *key = &context->scratch;
    const uint64_t stamp = cy_stamp(v);
    const sdb_slice identity = {&stamp, sizeof stamp};
    struct value known;

    key->size = 0;
    if (stamp && sdb__cy_cache_find(&context->sort_keys, identity, &known))
        return sdb__buffer_append(context->run->allocator, key, known.data, known.size);
    TRY(sdb__cy_key(context->run->allocator, key, v));
    if (key->size <= PLAIN_BYTES || !cy_is(v, T_CONTAINER)) return SDB_OK;
    TRY(compress_sort_key(e));
    known = value_blob(key->data, key->size);
    return stamp ? cache_sort_bytes(context, identity, &known) : SDB_OK;
}
