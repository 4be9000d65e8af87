/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_frequency.c: mode() and approx_count_distinct(). Both have their result ready after each
 * row, for growing window frames. Their hash tables use linear probing, and are at most half full.
 */
#include <math.h>

#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/analytics/call_cache.h"

/* ---- mode --------------------------------------------------------------------------------- */

struct mode_entry {
    struct value value;
    uint64_t hash, rows;
    size_t arrival; /* of equally frequent values, the first to arrive wins */
};

struct mode_table {
    struct mode_entry **slots;
    const struct mode_entry *best;
    size_t capacity, count;
};

static sdb_status mode_grow(const struct call *call, struct mode_table *t)
{
    const struct mode_table old = *t;
    const size_t capacity = old.capacity ? 2 * old.capacity : 4;
    void *slots;

    TRY(sdb__state_array(call, capacity, sizeof(struct mode_entry *), &slots));
    t->slots = (struct mode_entry **)slots;
    t->capacity = capacity;
    for (size_t i = 0; i < old.capacity; i++) {
        uint64_t at;

        if (!old.slots[i]) continue;
        for (at = old.slots[i]->hash; t->slots[at & (capacity - 1)];) at++;
        t->slots[at & (capacity - 1)] = old.slots[i];
    }
    return SDB_OK;
}

static sdb_status mode_find_or_add(const struct call *call, struct mode_table *t,
                                   const struct value *v, struct mode_entry **out)
{
    uint64_t hash, at;

    if (2 * t->count == t->capacity) TRY(mode_grow(call, t));
    TRY(sdb__collated_hash(call, v, &hash));
    for (at = hash; (*out = t->slots[at & (t->capacity - 1)]) != NULL; at++) {
        int order;

        if ((*out)->hash != hash) continue;
        TRY(collate_compare(call->run, v, &(*out)->value, call->collation, &order));
        if (order == 0) return SDB_OK;
    }
    *out = sdb__arena_alloc(call->arena, sizeof **out);
    if (!*out) return SDB_NOMEM;
    **out = (struct mode_entry){*v, hash, 0, t->count++};
    t->slots[at & (t->capacity - 1)] = *out;
    return sdb__value_keep(call->arena, &(*out)->value);
}

static sdb_status step_mode(STEP_PARAMS)
{
    struct mode_table *t = state;
    struct mode_entry *entry;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(mode_find_or_add(call, t, args[0], &entry));
    entry->rows++;
    if (!t->best || entry->rows > t->best->rows ||
        (entry->rows == t->best->rows && entry->arrival < t->best->arrival))
        t->best = entry;
    return SDB_OK;
}

static sdb_status finish_mode(FINISH_PARAMS)
{
    const struct mode_table *t = state;

    if (t->best) *out = t->best->value;
    return SDB_OK;
}

/* ---- approx_count_distinct ---------------------------------------------------------------- */

enum { HLL_BITS = 14, HLL_REGISTERS = 1 << HLL_BITS, HLL_RANK_MAX = 64 - HLL_BITS };
enum { EXACT_DISTINCT_MAX = 1024 };

struct hyperloglog {
    uint8_t ranks[HLL_REGISTERS];
    uint32_t histogram[HLL_RANK_MAX + 1]; /* how many registers have each rank */
};

/* A set of hashes, which a HyperLogLog sketch replaces when that is smaller. */
struct distinct_counter {
    uint64_t *hashes;
    struct hyperloglog *sketch;
    uint32_t capacity, count;
};

static void distinct_add(struct distinct_counter *c, uint64_t hash)
{
    if (c->sketch) {
        const uint8_t rank = (uint8_t)(1 + __builtin_clzll(hash | HLL_REGISTERS));
        uint8_t *known = &c->sketch->ranks[hash % HLL_REGISTERS];

        if (rank <= *known) return;
        c->sketch->histogram[*known]--;
        c->sketch->histogram[rank]++;
        *known = rank;
        return;
    }
    for (uint64_t at = hash;; at++) {
        uint64_t *slot = &c->hashes[at & (c->capacity - 1)];

        if (*slot && *slot != hash) continue;
        c->count += !*slot;
        *slot = hash;
        return;
    }
}

static sdb_status distinct_grow(const struct call *call, struct distinct_counter *c)
{
    const struct distinct_counter old = *c;
    const uint32_t capacity = old.capacity ? 2 * old.capacity : 4;
    void *memory;

    if (old.count > EXACT_DISTINCT_MAX) {
        TRY(sdb__state_array(call, 1, sizeof *c->sketch, &memory));
        *c = (struct distinct_counter){.sketch = memory};
        c->sketch->histogram[0] = HLL_REGISTERS;
    } else {
        TRY(sdb__state_array(call, capacity, sizeof *c->hashes, &memory));
        *c = (struct distinct_counter){.hashes = memory, .capacity = capacity};
    }
    for (size_t i = 0; i < old.capacity; i++)
        if (old.hashes[i]) distinct_add(c, old.hashes[i]);
    return SDB_OK;
}

static sdb_status step_distinct_count(STEP_PARAMS)
{
    struct distinct_counter *c = state;
    uint64_t hash;

    if (args_have_null(args, count)) return SDB_OK;
    if (!c->sketch && !c->capacity) TRY(distinct_grow(call, c));
    TRY(sdb__collated_hash(call, args[0], &hash));
    distinct_add(c, hash);
    return 2 * c->count > c->capacity ? distinct_grow(call, c) : SDB_OK;
}

/* Ertl's estimator, which corrects for empty registers with a series instead of a bias table. */
static int64_t hyperloglog_estimate(const struct hyperloglog *h)
{
    const double m = HLL_REGISTERS;
    double power = h->histogram[0] / m, correction = power, sum = 0;

    for (int k = 0; k < 2 * HLL_BITS; k++) {
        power *= power;
        correction += ldexp(power, k);
    }
    for (int rank = HLL_RANK_MAX; rank; rank--) sum = (sum + h->histogram[rank]) / 2;
    return llround(m * m / (2 * M_LN2 * (sum + m * correction)));
}

static sdb_status finish_distinct_count(FINISH_PARAMS)
{
    const struct distinct_counter *c = state;

    *out = value_int(c->sketch ? hyperloglog_estimate(c->sketch) : c->count);
    return SDB_OK;
}

const struct function sdb__functions_frequency[] = {
    {PURE_AGGREGATE("approx_count_distinct", 1, step_distinct_count, finish_distinct_count,
                    struct distinct_counter, STRICT_INTEGER)},
    {PURE_AGGREGATE("mode", 1, step_mode, finish_mode, struct mode_table, RETURNS_FIRST)},
    {.name = NULL},
};
