/* SPDX-License-Identifier: Apache-2.0 */
/* series_counter_watch.c: see series_counter_watch.h. Values are compared by a 64-bit hash. */
#include "sql-lite-frontend/models/series/series_counter_watch.h"

#include <math.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"

struct watched_column {
    const char *varying_name; /* NULL: all values equal the first */
    uint64_t first;
    bool has_bytes, has_fraction, has_repeat;
};

struct counter_watch {
    uint64_t *seen; /* hashes of the columns without a repeat, by open addressing; 0: free */
    size_t seen_count, seen_capacity;
    unsigned count;
    struct watched_column columns[];
};

/* Never 0. A whole real has the hash of its integer, and each column has other hashes. */
static uint64_t hash_watched(const struct value *v, unsigned column)
{
    const uint64_t seed = (uint64_t)column << 8 | (value_is_number(v) ? VALUE_INT : v->type);
    int64_t whole = v->type == VALUE_INT ? v->i : 0;

    if (value_is_bytes(v)) return sdb__digest(v->data, v->size, seed) | 1;
    if (v->type == VALUE_REAL) {
        if (v->r != trunc(v->r) || fabs(v->r) >= 0x1p63)
            return sdb__digest(&v->r, sizeof v->r, seed) | 1;
        whole = (int64_t)v->r;
    }
    return sdb__digest(&whole, sizeof whole, seed) | 1;
}

static uint64_t *find_hash_slot(uint64_t *slots, size_t capacity, uint64_t hash)
{
    size_t at = (size_t)(hash >> 1) & (capacity - 1);

    while (slots[at] && slots[at] != hash) at = (at + 1) & (capacity - 1);
    return &slots[at];
}

static sdb_status grow_seen(const struct call *call, struct counter_watch *w)
{
    const size_t capacity = w->seen_capacity ? 2 * w->seen_capacity : 8;
    uint64_t *slots;

    if (capacity * sizeof *slots > call->run->memory_most)
        return FAIL(SDB_LIMIT, "%s() has too many rows and columns in one group for the "
                    "statement's memory; " COUNTER_SUBQUERY_ADVICE, call->function->name);
    slots = sdb__arena_alloc(call->arena, capacity * sizeof *slots);
    if (!slots) return SDB_NOMEM;
    memset(slots, 0, capacity * sizeof *slots);
    for (size_t i = 0; i < w->seen_capacity; i++)
        if (w->seen[i]) *find_hash_slot(slots, capacity, w->seen[i]) = w->seen[i];
    w->seen = slots;
    w->seen_capacity = capacity;
    return SDB_OK;
}

static sdb_status watch_value(const struct call *call, struct counter_watch *w, unsigned column,
                              const struct value *name, const struct value *v)
{
    struct watched_column *c = &w->columns[column];
    const uint64_t hash = hash_watched(v, column);
    uint64_t *slot;

    if (!c->first) c->first = hash;
    if (hash != c->first && !c->varying_name) {
        c->varying_name = sdb__string_keep(call->arena, name->data, name->size);
        if (!c->varying_name) return SDB_NOMEM;
    }
    c->has_bytes |= value_is_bytes(v);
    c->has_fraction |= v->type == VALUE_REAL && v->r != trunc(v->r);
    if (c->has_bytes || c->has_fraction || c->has_repeat) return SDB_OK;
    if (2 * w->seen_count >= w->seen_capacity) TRY(grow_seen(call, w));
    slot = find_hash_slot(w->seen, w->seen_capacity, hash);
    c->has_repeat = *slot != 0;
    w->seen_count += !c->has_repeat;
    *slot = hash;
    return SDB_OK;
}

sdb_status sdb__counter_watch_add(const struct call *call, struct counter_watch **watch,
                                  const struct value *const *columns, unsigned count)
{
    if (!*watch) {
        const size_t size = sizeof **watch + count * sizeof(struct watched_column);

        *watch = sdb__arena_alloc(call->arena, size);
        if (!*watch) return SDB_NOMEM;
        memset(*watch, 0, size);
        (*watch)->count = count;
    }
    assert((*watch)->count == count && count <= WATCHED_COLUMNS_MAX);
    for (unsigned i = 0; i < count; i++, columns += 2)
        TRY(watch_value(call, *watch, i, columns[0], columns[1]));
    return SDB_OK;
}

sdb_status sdb__counter_watch_check(const struct call *call, const struct counter_watch *watch)
{
    for (const struct watched_column *c = watch->columns; c < watch->columns + watch->count; c++)
        if (c->varying_name && (c->has_bytes || (c->has_repeat && !c->has_fraction)))
            return FAIL(SDB_INVALID, "%s() may mix several counters, because column %.60s varies "
                        "within a group; group by it, or if it is no tag, "
                        COUNTER_SUBQUERY_ADVICE, call->function->name, c->varying_name);
    return SDB_OK;
}
