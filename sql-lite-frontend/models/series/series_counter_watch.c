/* SPDX-License-Identifier: Apache-2.0 */
/* series_counter_watch.c: see series_counter_watch.h. Values are compared by a 64-bit hash. */
#include "sql-lite-frontend/models/series/series_counter_watch.h"

#include <math.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"

struct watched_column {
    const char *varying_name; /* NULL: all values equal the first */
    uint64_t first;
    bool has_bytes, has_fraction;
};

struct counter_watch {
    unsigned count;
    struct watched_column columns[];
};

/* Never 0. A whole real has the hash of its integer. */
static uint64_t hash_watched(const struct value *v)
{
    const uint64_t seed = value_is_number(v) ? VALUE_INT : v->type;
    int64_t whole = v->type == VALUE_INT ? v->i : 0;

    if (value_is_bytes(v)) return sdb__digest(v->data, v->size, seed) | 1;
    if (v->type == VALUE_REAL) {
        if (v->r != trunc(v->r) || fabs(v->r) >= 0x1p63)
            return sdb__digest(&v->r, sizeof v->r, seed) | 1;
        whole = (int64_t)v->r;
    }
    return sdb__digest(&whole, sizeof whole, seed) | 1;
}

static sdb_status watch_value(const struct call *call, struct watched_column *c,
                              const struct value *name, const struct value *v)
{
    const uint64_t hash = hash_watched(v);

    if (!c->first) c->first = hash;
    if (hash != c->first && !c->varying_name) {
        c->varying_name = sdb__string_keep(call->arena, name->data, name->size);
        if (!c->varying_name) return SDB_NOMEM;
    }
    c->has_bytes |= value_is_bytes(v);
    c->has_fraction |= v->type == VALUE_REAL && v->r != trunc(v->r);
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
        TRY(watch_value(call, &(*watch)->columns[i], columns[0], columns[1]));
    return SDB_OK;
}

sdb_status sdb__counter_watch_check(const struct call *call, const struct counter_watch *watch)
{
    for (const struct watched_column *c = watch->columns; c < watch->columns + watch->count; c++)
        if (c->varying_name && (c->has_bytes || !c->has_fraction))
            return FAIL(SDB_INVALID, "%s() may mix several counters, because column %.60s varies "
                        "within a group; group by it, or if it is no tag, "
                        COUNTER_SUBQUERY_ADVICE, call->function->name, c->varying_name);
    return SDB_OK;
}
