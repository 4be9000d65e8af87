/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_shared.c: one copy of a large value that many rows have.
 *
 * Operators that buffer rows would copy it for each. They get a reference instead, which is an
 * integer with a subtype. The copies stay until the statement ends, and take at most a quarter of
 * its memory. After that the rows keep their own values, with which they can spill.
 */
#include <assert.h>

#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

enum { REFERENCE_SUBTYPE = CY_SUBTYPE + CY_DURATION + 1, REPEATED_BYTES_MIN = 32 * 1024 };

sdb_status sdb__cy_share(struct cy_context *context, struct cy_repeats *repeats, struct value *v)
{
    struct cy_value_cache *cache = &context->shared;
    const uint64_t stamp = cy_stamp(v);
    size_t number;

    if (!stamp) return SDB_OK;
    number = cache->keys.count ? sdb__keyset_find(&cache->keys, &stamp, sizeof stamp) : SIZE_MAX;
    if (number == SIZE_MAX) {
        repeats->bytes = stamp == repeats->stamp ? repeats->bytes + v->size : 0;
        repeats->stamp = stamp;
        if (repeats->bytes < REPEATED_BYTES_MIN ||
            cache->counted + v->size > context->run->memory_most / 4 ||
            context->run->memory + v->size > context->run->memory_most / 8 * 7)
            return SDB_OK;
        number = cache->keys.count;
        TRY(sdb__cy_cache_add(context, cache, (sdb_slice){&stamp, sizeof stamp}, v));
    }
    *v = (struct value){.i = (int64_t)number, .type = VALUE_INT, .subtype = REFERENCE_SUBTYPE};
    return SDB_OK;
}

struct value sdb__cy_unshare(const struct cy_context *context, struct value v)
{
    if (v.subtype != REFERENCE_SUBTYPE) return v;
    assert((size_t)v.i < context->shared.keys.count);
    memcpy(&v, context->shared.values.data + (size_t)v.i * sizeof v, sizeof v);
    return v;
}

sdb_status sdb__cy_cache_add(struct cy_context *context, struct cy_value_cache *cache,
                             sdb_slice key, struct value *v)
{
    struct run *run = context->run;
    size_t number;
    bool is_new;

    if (!cache->arena.allocator) sdb__keyset_init(&cache->keys, run);
    cache->arena.allocator = run->allocator;
    TRY(sdb__value_keep(&cache->arena, v));
    TRY(sdb__buffer_append(run->allocator, &cache->values, v, sizeof *v));
    TRY(sdb__keyset_add(&cache->keys, run, key.data, key.size, &number, &is_new));
    assert(is_new);
    return sdb__run_hold(run, &cache->counted, cache->arena.used_bytes);
}

bool sdb__cy_cache_find(const struct cy_value_cache *cache, sdb_slice key, struct value *out)
{
    const size_t number = cache->keys.count ? sdb__keyset_find(&cache->keys, key.data, key.size)
                                            : SIZE_MAX;

    if (number != SIZE_MAX) memcpy(out, cache->values.data + number * sizeof *out, sizeof *out);
    return number != SIZE_MAX;
}

void sdb__cy_cache_done(struct cy_context *context, struct cy_value_cache *cache)
{
    if (!cache->arena.allocator) return;
    sdb__keyset_done(&cache->keys, context->run);
    sdb__buffer_done(cache->arena.allocator, &cache->values);
    sdb__arena_done(&cache->arena);
    context->run->memory -= cache->counted;
    *cache = (struct cy_value_cache){0};
}
