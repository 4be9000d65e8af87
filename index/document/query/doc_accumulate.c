/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_accumulate.c: the accumulators of $group, and the removal of duplicates.
 *
 * Doubles are summed with Neumaier's compensation, and variance uses Welford's method. $addToSet
 * and $mergeObjects append what they get, and remove duplicates whenever their size has doubled.
 */
#include <assert.h>
#include <math.h>
#include <sdb/table.h>

#include "index/document/query/doc_expr.h"
#include "index/document/value/doc_key.h"

bool sdb__doc_accumulator_kind(sdb_slice name, enum accumulator_kind *out)
{
    static const char *const names[] = {"$sum", "$avg", "$stdDevPop", "$stdDevSamp", "$min", "$max",
                                        "$first", "$last", "$push", "$addToSet", "$mergeObjects",
                                        "$count"};

    for (*out = ACC_SUM; *out <= ACC_COUNT; ++*out)
        if (slice_is(name, names[*out])) return true;
    return false;
}

/* ---- duplicates --------------------------------------------------------------------------- */

void sdb__doc_add_distinct(struct doc_builder *b, doc_ref array, struct doc_env *env)
{
    const size_t start = sdb__doc_open(b, TAG_ARRAY);
    doc_ref *sorted;
    size_t count;

    if (sdb__doc_list(env->arena, array, true, &sorted, &count) != SDB_OK) {
        sdb__doc_fail(env, SDB_NOMEM);
        return;
    }
    /* The sort is stable, so the search finds the first occurrence. */
    for (struct doc_iter it = doc_iterate(array); doc_next(&it) && doc_env_step(env);)
        if (sorted[sdb__doc_search(sorted, count, it.value)] == it.value) sdb__doc_add(b, it.value);
    sdb__doc_close(b, start);
}

doc_ref sdb__doc_merge_fields(doc_ref object, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);
    sdb_table *last = NULL; /* the last value of each name */
    sdb_status status = sdb_table_new(env->arena->allocator, &last);

    for (struct doc_iter it = doc_iterate(object); status == SDB_OK && doc_next(&it);)
        status = sdb_table_put(last, it.name, (void *)it.value, NULL);
    sdb__doc_open(&b, TAG_OBJECT);
    for (struct doc_iter it = doc_iterate(object); status == SDB_OK && doc_next(&it);)
        sdb__doc_add_field(&b, it.name, sdb_table_del(last, it.name));
    sdb_table_free(last);
    return status == SDB_OK ? doc_env_close(env, &b) : sdb__doc_fail(env, status);
}

/* ---- numbers ------------------------------------------------------------------------------ */

static void add_double(struct doc_accumulator *a, double x)
{
    const double old = a->total.sum, sum = old + x;

    if (isfinite(sum)) a->total.error += fabs(old) >= fabs(x) ? old - sum + x : x - sum + old;
    a->total.sum = sum;
    a->total.has_double = true;
}

static void add_number(struct doc_accumulator *a, doc_ref v)
{
    if (*v == TAG_DOUBLE) {
        add_double(a, sdb__doc_double(v));
        return;
    }
    if (!a->total.has_exact) sdb__number_of_integer(&a->total.exact, 0);
    a->total.has_exact = true;
    sdb__number_arith(&a->total.exact, ARITH_ADD, a->total.exact.bytes, v);
}

static doc_ref total_of(const struct doc_accumulator *a, struct doc_number *to)
{
    if (!a->total.has_double)
        return a->total.has_exact ? a->total.exact.bytes : sdb__number_of_integer(to, 0);
    number_of_double(to, a->total.sum + a->total.error);
    return a->total.has_exact ? sdb__number_arith(to, ARITH_ADD, a->total.exact.bytes, to->bytes)
                              : to->bytes;
}

static void add_sample(struct doc_accumulator *a, double x)
{
    const double delta = x - a->spread.mean;

    a->spread.mean += delta / (double)a->count;
    a->spread.squares += delta * (x - a->spread.mean);
}

/* Variances combine as in Chan, Golub and LeVeque (1979). */
void sdb__doc_accumulator_merge(struct doc_accumulator *a, const struct doc_accumulator *other,
                                enum accumulator_kind kind)
{
    assert(kind <= ACC_STDDEV_SAMP);
    if (!other->count) return;
    if (kind >= ACC_STDDEV_POP) {
        const double delta = other->spread.mean - a->spread.mean;
        const double share = (double)other->count / (double)(a->count + other->count);

        a->spread.squares += other->spread.squares + delta * delta * share * (double)a->count;
        a->spread.mean += delta * share;
    } else {
        if (other->total.has_exact) add_number(a, other->total.exact.bytes);
        if (other->total.has_double) add_double(a, other->total.sum);
        a->total.error += other->total.error;
    }
    a->count += other->count;
}

/* ---- values ------------------------------------------------------------------------------- */

/* Appends to the stored bytes, or replaces them. */
static void store(struct doc_accumulator *a, sdb_slice bytes, bool replaces, struct arena *arena,
                  struct doc_env *env)
{
    struct doc_builder b = {.arena = arena, .data = a->values.data, .capacity = a->values.capacity,
                            .size = replaces ? 0 : a->values.size};

    if (!b.capacity) { /* most groups are small */
        b.data = sdb__arena_alloc(arena, bytes.size + 8);
        b.capacity = b.data ? bytes.size + 8 : 0;
    }
    doc_append(&b, bytes.data, bytes.size);
    sdb__doc_fail(env, b.status);
    a->values.data = b.data;
    a->values.size = (uint32_t)b.size;
    a->values.capacity = (uint32_t)b.capacity;
}

static doc_ref collected(const struct doc_accumulator *a, enum accumulator_kind kind,
                         struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env), distinct = doc_env_builder(env);
    doc_ref all;

    sdb__doc_open(&b, kind == ACC_MERGE_OBJECTS ? TAG_OBJECT : TAG_ARRAY);
    doc_append(&b, a->values.data, a->values.size);
    all = doc_env_close(env, &b);
    if (!all || kind == ACC_PUSH) return all;
    if (kind == ACC_MERGE_OBJECTS) return sdb__doc_merge_fields(all, env);
    sdb__doc_add_distinct(&distinct, all, env);
    return doc_env_finish(env, &distinct);
}

static void collect(struct doc_accumulator *a, enum accumulator_kind kind, sdb_slice bytes,
                    struct arena *arena, struct doc_env *env)
{
    doc_ref compacted;

    store(a, bytes, false, arena, env);
    if (kind == ACC_PUSH || a->values.size < 2 * a->values.compacted_size + 1024) return;
    compacted = collected(a, kind, env);
    if (env->status != SDB_OK) return;
    store(a, doc_payload(compacted), true, arena, env);
    a->values.compacted_size = a->values.size;
}

static bool is_better(const struct doc_accumulator *a, enum accumulator_kind kind, doc_ref v)
{
    if (kind == ACC_LAST) return true;
    if (kind == ACC_FIRST) return !a->values.size;
    if (doc_is_nullish(v)) return false;
    if (!a->values.size) return true;
    return kind == ACC_MIN ? sdb__doc_compare(v, a->values.data) < 0
                           : sdb__doc_compare(v, a->values.data) > 0;
}

void sdb__doc_accumulate(struct doc_accumulator *a, enum accumulator_kind kind, doc_ref v,
                         struct arena *arena, struct doc_env *env)
{
    if (env->status != SDB_OK || (kind <= ACC_STDDEV_SAMP && !doc_is_number(v))) return;
    a->count++;
    switch (kind) {
    case ACC_COUNT: break;
    case ACC_SUM: case ACC_AVG: add_number(a, v); break;
    case ACC_STDDEV_POP: case ACC_STDDEV_SAMP: add_sample(a, sdb__doc_double(v)); break;
    case ACC_PUSH: case ACC_ADD_TO_SET:
        if (v) collect(a, kind, (sdb_slice){v, doc_size(v)}, arena, env);
        break;
    case ACC_MERGE_OBJECTS:
        if (doc_is_object(v)) collect(a, kind, doc_payload(v), arena, env);
        else if (!doc_is_nullish(v))
            EVAL_FAIL(env, "$mergeObjects needs objects, got %s", sdb__doc_type_name(doc_type(v)));
        break;
    default:
        if (!v) v = sdb__doc_null;
        if (is_better(a, kind, v)) store(a, (sdb_slice){v, doc_size(v)}, true, arena, env);
    }
}

doc_ref sdb__doc_accumulated(const struct doc_accumulator *a, enum accumulator_kind kind,
                             struct doc_env *env)
{
    const uint64_t freedom = a->count - (kind == ACC_STDDEV_SAMP && a->count);
    struct doc_number n, count;

    if (kind == ACC_LAST && a->values.shared) return a->values.shared;
    sdb__number_of_integer(&count, (int64_t)a->count);
    switch (kind) {
    case ACC_COUNT: return sdb__doc_keep(env, count.bytes);
    case ACC_SUM: return sdb__doc_keep(env, total_of(a, &n));
    case ACC_AVG:
        if (!a->count) return sdb__doc_null;
        sdb__number_arith(&n, ARITH_DIVIDE, total_of(a, &n), count.bytes);
        return sdb__doc_keep(env, n.bytes);
    case ACC_STDDEV_POP: case ACC_STDDEV_SAMP:
        if (!freedom) return sdb__doc_null;
        return sdb__doc_keep(env, number_of_double(&n, sqrt(a->spread.squares / (double)freedom)));
    case ACC_PUSH: case ACC_ADD_TO_SET: case ACC_MERGE_OBJECTS: return collected(a, kind, env);
    default: return a->values.size ? a->values.data : sdb__doc_null;
    }
}
