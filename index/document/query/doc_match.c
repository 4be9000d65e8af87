/* SPDX-License-Identifier: Apache-2.0 */
/* doc_match.c: applies compiled filters to documents. */
#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_filter.h"
#include "index/document/query/doc_geo.h"
#include "index/document/query/doc_schema.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"

struct test {
    const struct doc_filter *leaf;
    struct doc_env *env;
};

static bool match(const struct doc_filter *f, doc_ref v, bool is_element, struct doc_env *env);

static bool match_all(const struct doc_filter *first, doc_ref v, bool is_element,
                      struct doc_env *env)
{
    for (; first; first = first->next)
        if (!match(first, v, is_element, env)) return false;
    return true;
}

/* ---- tests of one value ------------------------------------------------------------------- */

/* Values of different types never match, except against MinKey and MaxKey. */
static bool test_comparison(enum filter_kind kind, doc_ref v, doc_ref operand)
{
    const bool is_inclusive = kind != FILTER_LT && kind != FILTER_GT;
    int order;

    if (doc_is_nullish(v)) {
        if (*operand == TAG_NULL) return is_inclusive;
        v = sdb__doc_null;
    }
    if (*v < TAG_SMALL_INT && *operand < TAG_SMALL_INT && kind == FILTER_EQ)
        return *v == *operand && slice_equals(doc_payload(v), doc_payload(operand));
    if (doc_is_integer(v) && doc_is_integer(operand)) {
        order = (doc_integer(v) > doc_integer(operand)) - (doc_integer(v) < doc_integer(operand));
    } else {
        if (sdb__doc_rank(v) != sdb__doc_rank(operand) && *operand != TAG_MIN_KEY &&
            *operand != TAG_MAX_KEY)
            return false;
        order = sdb__doc_compare(v, operand);
        if (order && doc_is_number(operand) && sdb__number_is_nan(order < 0 ? v : operand))
            return false;
    }
    if (!order) return is_inclusive;
    return order < 0 ? kind == FILTER_LT || kind == FILTER_LTE
                     : kind == FILTER_GT || kind == FILTER_GTE;
}

static bool test_regex(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    if (doc_type(v) == DOC_REGEX) return doc_is_identical(v, leaf->operand);
    if (sdb__doc_rank(v) != RANK_STRING || env->status != SDB_OK) return false;
    return sdb__doc_search_regex(env, leaf->regex.compiled, doc_payload(v), 0);
}

static bool test_in(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    if (sdb__doc_search(leaf->in.values, leaf->in.count, doc_is_nullish(v) ? sdb__doc_null : v) <
        leaf->in.count)
        return true;
    for (const struct doc_filter *regex = leaf->first; regex; regex = regex->next)
        if (test_regex(regex, v, env)) return true;
    return false;
}

/* `v` is binary data, or else the integer `n`, whose sign bit repeats forever. */
static bool has_bit(doc_ref v, int64_t n, uint64_t position)
{
    const sdb_slice bytes = doc_payload(v);

    if (doc_type(v) != DOC_BINARY) return (uint64_t)n >> (position < 63 ? position : 63) & 1;
    return position / 8 + 1 < bytes.size &&
           ((const uint8_t *)bytes.data)[position / 8 + 1] >> position % 8 & 1;
}

static bool test_bits(const struct doc_filter *leaf, doc_ref v)
{
    const doc_ref mask = leaf->operand;
    const bool wants_all = leaf->bits.wants_all, wants_set = leaf->bits.wants_set;
    int64_t n = 0, operand = 0;

    if (doc_type(v) != DOC_BINARY && !sdb__number_exact(v, &n)) return false;
    for (struct doc_iter it = doc_iterate(mask); doc_next(&it);)
        if (sdb__number_exact(it.value, &operand) &&
            (has_bit(v, n, (uint64_t)operand) == wants_set) != wants_all)
            return !wants_all;
    if (doc_is_array(mask)) return wants_all;
    for (uint64_t bit = sdb__number_exact(mask, &operand) ? 63 : 8 * doc_size(mask); bit--;)
        if (has_bit(mask, operand, bit) && (has_bit(v, n, bit) == wants_set) != wants_all)
            return !wants_all;
    return wants_all;
}

static bool test_elements(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    const bool is_value = leaf->kind == FILTER_ELEMENT_VALUE;

    if (!doc_is_array(v)) return false;
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);)
        if ((is_value || doc_is_container(it.value)) &&
            match_all(leaf->first, it.value, is_value, env))
            return true;
    return false;
}

static bool test_value(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    int64_t n;

    switch (leaf->kind) {
    case FILTER_IN: return test_in(leaf, v, env);
    case FILTER_REGEX: return test_regex(leaf, v, env);
    case FILTER_TYPE: return leaf->types & filter_type_bit(doc_type(v));
    case FILTER_MOD:
        return sdb__number_truncate(v, &n) &&
               (leaf->mod.divisor == -1 ? 0 : n % leaf->mod.divisor) == leaf->mod.remainder;
    case FILTER_BITS: return test_bits(leaf, v);
    case FILTER_EXISTS: return v != NULL;
    case FILTER_SIZE: return doc_is_array(v) && sdb__doc_count(v) == leaf->size;
    case FILTER_ELEMENT_VALUE: case FILTER_ELEMENT_OBJECT: return test_elements(leaf, v, env);
    default: return test_comparison(leaf->kind, v, leaf->operand);
    }
}

static bool visit(void *context, doc_ref v, bool is_element)
{
    const struct test *t = context;

    if (doc_is_array(v) && !is_element && t->leaf->kind < FILTER_EXISTS) {
        if (!doc_env_step(t->env)) return false;
        for (struct doc_iter it = doc_iterate(v); doc_next(&it);)
            if (test_value(t->leaf, it.value, t->env)) return true;
    }
    return test_value(t->leaf, v, t->env);
}

struct all_test {
    const struct doc_filter *leaf;
    bool *was_found;
    size_t missing;
};

static bool find_listed(void *context, doc_ref v, bool is_element)
{
    struct all_test *t = context;
    const size_t i = v ? sdb__doc_search(t->leaf->in.values, t->leaf->in.count, v) : SIZE_MAX;

    if (i < t->leaf->in.count && !t->was_found[i]) {
        t->was_found[i] = true;
        t->missing--;
    }
    for (struct doc_iter it = doc_iterate(v); !is_element && !it.has_names && doc_next(&it);)
        (void)find_listed(t, it.value, true);
    return !t->missing;
}

static bool test_all(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    struct all_test t = {leaf, sdb__arena_alloc(env->arena, leaf->in.count), leaf->in.count};

    if (!t.was_found) return sdb__doc_fail(env, FAIL(SDB_NOMEM, "out of memory in $all")) != NULL;
    memset(t.was_found, 0, leaf->in.count);
    return sdb__doc_walk(v, &leaf->path, 0, find_listed, &t);
}

/* ---- trees -------------------------------------------------------------------------------- */

static bool test_expression(const struct doc_filter *f, struct doc_env *env)
{
    /* Unlike the other tests, an expression or a schema recurses into the document. */
    const sdb_status status = sdb__doc_validate_stored(env->root, doc_size(env->root));

    if (status != SDB_OK) {
        sdb__doc_fail(env, status);
        return false;
    }
    if (f->kind == FILTER_SCHEMA) return sdb__doc_schema_accepts(f->schema, env->root, env, NULL);
    return sdb__doc_is_true(sdb__doc_eval(f->expr, env));
}

/* The result is the same for all documents that share the value. */
static bool match_shared(const struct doc_filter *leaf, struct doc_view *shared, doc_ref document,
                         struct doc_env *env)
{
    const struct doc_view *known = sdb__doc_find_derived(shared, leaf);
    bool matches;

    if (known) return sdb__doc_is_true(known->value);
    document = sdb__doc_unshare(leaf->program, document, env);
    matches = document && match(leaf, document, false, env);
    sdb__doc_keep_derived(shared, leaf, doc_of_bool(matches), env);
    return matches;
}

static bool match(const struct doc_filter *f, doc_ref v, bool is_element, struct doc_env *env)
{
    struct doc_view *shared = f->program ? sdb__doc_shared_on_path(f->program, v, &f->path) : NULL;
    struct test test = {f, env};

    if (shared) return match_shared(f, shared, v, env);
    switch (f->kind) {
    case FILTER_AND: return match_all(f->first, v, is_element, env);
    case FILTER_OR: case FILTER_NOR:
        for (const struct doc_filter *child = f->first; child; child = child->next)
            if (match(child, v, is_element, env)) return f->kind == FILTER_OR;
        return f->kind == FILTER_NOR;
    case FILTER_EXPR: case FILTER_SCHEMA: return test_expression(f, env);
    case FILTER_TEXT: case FILTER_NEAR: return true;
    case FILTER_GEO: return sdb__doc_geo_matches(f->geo, v, &f->path, env);
    case FILTER_ALL: return test_all(f, v, env);
    default: break;
    }
    if (!f->path.count) return visit(&test, v, is_element);
    if (!doc_is_array(v)) return sdb__doc_walk(v, &f->path, 0, visit, &test);
    /* $elemMatch reads a nested array as an object whose names are positions. */
    v = f->path.parts->position < 0 ? NULL : sdb__doc_element(v, (size_t)f->path.parts->position);
    return sdb__doc_walk(v, &f->path, 1, visit, &test);
}

bool sdb__doc_matches(const struct doc_filter *filter, doc_ref document, struct doc_env *env)
{
    env->root = document;
    return match(filter, document, false, env);
}

bool sdb__doc_value_matches(const struct doc_filter *filter, doc_ref v, struct doc_env *env)
{
    if (filter->kind == FILTER_ELEMENT_OBJECT && !doc_is_object(v)) return false;
    return match_all(filter->first, v, false, env);
}

bool sdb__doc_leaf_matches(const struct doc_filter *leaf, doc_ref v, struct doc_env *env)
{
    return visit(&(struct test){leaf, env}, v, false);
}
