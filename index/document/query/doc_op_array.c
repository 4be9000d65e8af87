/* SPDX-License-Identifier: Apache-2.0 */
/* doc_op_array.c: operators on arrays, sets and objects. */
#include "index/document/query/doc_expr.h"
#include "index/document/value/doc_key.h"

static bool all_arrays(const struct doc_call *call, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++)
        if (!doc_is_array(call->args[i])) {
            sdb__doc_wrong_type(call, "an array", call->args[i]);
            return false;
        }
    return true;
}

static struct doc_builder start_array(const struct doc_call *call)
{
    struct doc_builder b = doc_env_builder(call->env);

    sdb__doc_open(&b, TAG_ARRAY);
    return b;
}

struct list {
    doc_ref *values;
    size_t count;
};

/* Empty after a failure. */
static struct list list_of(const struct doc_call *call, doc_ref array, bool is_sorted)
{
    struct list list = {NULL, 0};

    sdb__doc_fail(call->env,
                  sdb__doc_list(call->env->arena, array, is_sorted, &list.values, &list.count));
    return list;
}

/* The view of argument `i`, or NULL if the argument should be scanned. */
static struct doc_view *indexed_arg(const struct doc_call *call, unsigned i)
{
    return i < 2 && sdb__doc_view_is_indexed(call->views[i]) ? call->views[i] : NULL;
}

static int64_t count_of_first(const struct doc_call *call, struct doc_view *view)
{
    return (int64_t)(view ? sdb__doc_view_count(view, call->env) : sdb__doc_count(call->args[0]));
}

/* ---- arrays ------------------------------------------------------------------------------- */

static doc_ref run_size(const struct doc_call *call)
{
    if (!all_arrays(call, 0, 1)) return NULL;
    return sdb__doc_return_integer(call, count_of_first(call, indexed_arg(call, 0)));
}

static doc_ref run_is_array(const struct doc_call *call)
{
    return doc_of_bool(doc_is_array(call->args[0]));
}

/* The variant is the position, unless an argument gives it. */
static doc_ref run_element(const struct doc_call *call)
{
    int64_t position = call->variant;
    struct doc_view *view = indexed_arg(call, 0);

    if (!all_arrays(call, 0, 1) || !sdb__doc_integer_arg(call, 1, INT32_MIN, &position))
        return NULL;
    if (position < 0) position += count_of_first(call, view);
    if (position < 0) return NULL;
    return view ? sdb__doc_view_element(view, (size_t)position, call->env)
                : sdb__doc_element(call->args[0], (size_t)position);
}

static doc_ref run_concat(const struct doc_call *call)
{
    struct doc_builder b = start_array(call);

    if (!all_arrays(call, 0, call->count)) return NULL;
    for (unsigned i = 0; i < call->count; i++)
        doc_append(&b, doc_payload(call->args[i]).data, doc_payload(call->args[i]).size);
    return doc_env_close(call->env, &b);
}

/* Searches the argument number `array`. */
static int64_t index_of(const struct doc_call *call, unsigned array, doc_ref v, int64_t start,
                        int64_t end)
{
    struct doc_view *view = indexed_arg(call, array);
    int64_t i = 0;

    if (view) {
        i = sdb__doc_view_find(view, v, call->env);
        if (i < 0 || i >= start) return i < end ? i : -1;
        for (i = start; i < end && doc_env_step(call->env); i++) {
            const doc_ref element = sdb__doc_view_element(view, (size_t)i, call->env);

            if (!element) break;
            if (!sdb__doc_compare(element, v)) return i;
        }
        return -1;
    }
    for (struct doc_iter it = doc_iterate(call->args[array]);
         i < end && doc_next(&it) && doc_env_step(call->env); i++)
        if (i >= start && !sdb__doc_compare(it.value, v)) return i;
    return -1;
}

static doc_ref run_in(const struct doc_call *call)
{
    if (!all_arrays(call, 1, 2)) return NULL;
    return doc_of_bool(index_of(call, 1, call->args[0], 0, INT64_MAX) >= 0);
}

static doc_ref run_index_of(const struct doc_call *call)
{
    int64_t start = 0, end = INT64_MAX;

    if (!all_arrays(call, 0, 1) || !sdb__doc_integer_arg(call, 2, 0, &start) ||
        !sdb__doc_integer_arg(call, 3, 0, &end))
        return NULL;
    return sdb__doc_return_integer(call, index_of(call, 0, call->args[1], start, end));
}

static doc_ref run_slice(const struct doc_call *call)
{
    struct doc_builder b = start_array(call);
    int64_t start = 0, count = INT32_MAX, i = 0;
    struct doc_iter it = doc_iterate(call->args[0]);
    struct doc_view *view = indexed_arg(call, 0);

    if (!all_arrays(call, 0, 1) || !sdb__doc_integer_arg(call, 1, INT32_MIN, &start) ||
        !sdb__doc_integer_arg(call, 2, 1, &count))
        return NULL;
    if (start < 0) {
        start += count_of_first(call, view);
        if (start < 0) start = 0;
    } else if (call->count == 2) {
        count = start;
        start = 0;
    }
    if (view) {
        for (i = start; i < start + count && i < count_of_first(call, view); i++)
            sdb__doc_add(&b, sdb__doc_view_element(view, (size_t)i, call->env));
        return doc_env_close(call->env, &b);
    }
    for (; i < start + count && doc_next(&it); i++)
        if (i >= start) sdb__doc_add(&b, it.value);
    return doc_env_close(call->env, &b);
}

static doc_ref run_reverse(const struct doc_call *call)
{
    struct doc_builder b = start_array(call);
    struct list list;

    if (!all_arrays(call, 0, 1)) return NULL;
    list = list_of(call, call->args[0], false);
    while (list.count--) sdb__doc_add(&b, list.values[list.count]);
    return doc_env_close(call->env, &b);
}

static doc_ref run_range(const struct doc_call *call)
{
    struct doc_builder b = start_array(call);
    int64_t n = 0, end = 0, step = 1;

    if (!sdb__doc_integer_arg(call, 0, INT32_MIN, &n) ||
        !sdb__doc_integer_arg(call, 1, INT32_MIN, &end) ||
        !sdb__doc_integer_arg(call, 2, INT32_MIN, &step))
        return NULL;
    if (!step) return EVAL_FAIL(call->env, "the step of $range must not be 0");
    for (; (step > 0 ? n < end : n > end) && b.status == SDB_OK; n += step)
        sdb__doc_add_number(&b, n);
    return doc_env_close(call->env, &b);
}

/* The variant is the truth value that decides. */
static doc_ref run_quantifier(const struct doc_call *call)
{
    if (!all_arrays(call, 0, 1)) return NULL;
    for (struct doc_iter it = doc_iterate(call->args[0]); doc_next(&it);)
        if (sdb__doc_is_true(it.value) == call->variant) return doc_of_bool(call->variant);
    return doc_of_bool(!call->variant);
}

/* The arguments are the inputs, the defaults and useLongestLength. */
static doc_ref run_zip(const struct doc_call *call)
{
    const doc_ref defaults = call->args[1];
    const bool is_longest = sdb__doc_is_true(call->args[2]);
    const struct list inputs = list_of(call, call->args[0], false);
    struct doc_iter *its = sdb__arena_alloc(call->env->arena, (inputs.count + 1) * sizeof *its);
    struct doc_builder b = start_array(call);

    if (!its) return sdb__doc_fail(call->env, FAIL(SDB_NOMEM, "out of memory in $zip"));
    if (!all_arrays(call, 0, defaults ? 2 : 1)) return NULL;
    if (!inputs.count || (defaults && (!is_longest || sdb__doc_count(defaults) != inputs.count)))
        return EVAL_FAIL(call->env, "$zip needs inputs; defaults need useLongestLength, and one "
                         "value for each input");
    for (size_t i = 0; i < inputs.count; i++) {
        if (doc_is_nullish(inputs.values[i])) return sdb__doc_null;
        if (!doc_is_array(inputs.values[i]))
            return sdb__doc_wrong_type(call, "arrays", inputs.values[i]);
        its[i] = doc_iterate(inputs.values[i]);
    }
    while (b.status == SDB_OK) {
        const size_t row = sdb__doc_open(&b, TAG_ARRAY);
        struct doc_iter fill = doc_iterate(defaults);
        size_t present = 0;

        for (size_t i = 0; i < inputs.count; i++) {
            const bool has_default = doc_next(&fill), has_value = doc_next(&its[i]);

            present += has_value;
            sdb__doc_add(&b, has_value ? its[i].value : has_default ? fill.value : NULL);
        }
        sdb__doc_close(&b, row);
        if (is_longest ? present > 0 : present == inputs.count) continue;
        b.size = row;
        break;
    }
    return doc_env_close(call->env, &b);
}

static sdb_status compile_sort(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const doc_ref input = doc_get(spec, "input");
    int64_t direction = 0;

    TRY(sdb__doc_check_names(spec, "$sortArray", "input sortBy"));
    x->literal = doc_get(spec, "sortBy");
    x->compiled = sdb__doc_alloc(p, sizeof(struct doc_order));
    if (!x->compiled) return SDB_NOMEM;
    if (!input) return FAIL(SDB_INVALID, "$sortArray needs the argument input");
    if (!sdb__number_exact(x->literal, &direction) || (direction != 1 && direction != -1))
        TRY(sdb__doc_order(p, x->literal, x->compiled));
    TRY(sdb__doc_expr_reserve(p, x, 1));
    return sdb__doc_expr(p, input, &x->args[0]);
}

static doc_ref run_sort(const struct doc_call *call)
{
    const doc_ref by = call->expr->literal;

    if (!all_arrays(call, 0, 1)) return NULL;
    return sdb__doc_sort_array(call->env, call->args[0], call->expr->compiled,
                               doc_is_number(by) && sdb__doc_double(by) < 0);
}

/* ---- sets --------------------------------------------------------------------------------- */

/* Returns the elements of `array` that are in argument `other`, or those that are not. */
static doc_ref select_members(const struct doc_call *call, doc_ref array, unsigned other,
                              bool is_member)
{
    struct doc_view *view = indexed_arg(call, other);
    const struct list sorted = view ? (struct list){NULL, 0}
                                    : list_of(call, call->args[other], true);
    struct doc_builder b = start_array(call);

    for (struct doc_iter it = doc_iterate(array); doc_next(&it) && doc_env_step(call->env);) {
        const bool is_found =
            view ? sdb__doc_view_find(view, it.value, call->env) >= 0
                 : sdb__doc_search(sorted.values, sorted.count, it.value) < sorted.count;

        if (is_found == is_member) sdb__doc_add(&b, it.value);
    }
    return doc_env_close(call->env, &b);
}

/* Returns the elements of a large first argument that are in the second, without a scan. */
static doc_ref probe_members(const struct doc_call *call, struct doc_view *view)
{
    struct doc_builder b = start_array(call);

    for (struct doc_iter it = doc_iterate(call->args[1]);
         doc_next(&it) && doc_env_step(call->env);) {
        const int64_t found = sdb__doc_view_find(view, it.value, call->env);

        if (found >= 0) sdb__doc_add(&b, sdb__doc_view_element(view, (size_t)found, call->env));
    }
    return doc_env_close(call->env, &b);
}

enum { SET_UNION, SET_INTERSECTION, SET_DIFFERENCE };

static doc_ref run_set(const struct doc_call *call)
{
    struct doc_builder b = doc_env_builder(call->env);
    doc_ref set;

    if (!all_arrays(call, 0, call->count)) return NULL;
    set = call->variant == SET_UNION ? run_concat(call) : call->args[0];
    for (unsigned i = 1; call->variant != SET_UNION && i < call->count; i++)
        set = i == 1 && call->variant == SET_INTERSECTION &&
                      doc_size(call->args[0]) > doc_size(call->args[1]) && indexed_arg(call, 0)
                  ? probe_members(call, call->views[0])
                  : select_members(call, set, i, call->variant == SET_INTERSECTION);
    if (call->variant != SET_DIFFERENCE)
        set = sdb__doc_sort_array(call->env, set, &(struct doc_order){0}, false);
    sdb__doc_add_distinct(&b, set, call->env);
    return doc_env_finish(call->env, &b);
}

static bool is_subset(const struct doc_call *call, doc_ref a, unsigned b)
{
    return !sdb__doc_element(select_members(call, a, b, false), 0);
}

/* The variant is true for equality. */
static doc_ref run_subset(const struct doc_call *call)
{
    if (!all_arrays(call, 0, call->count)) return NULL;
    for (unsigned i = 1; i < call->count; i++)
        if (!is_subset(call, call->args[0], i) ||
            (call->variant && !is_subset(call, call->args[i], 0)))
            return sdb__doc_false;
    return sdb__doc_true;
}

/* ---- objects ------------------------------------------------------------------------------ */

static doc_ref run_object_to_array(const struct doc_call *call)
{
    struct doc_builder b = start_array(call);

    if (!doc_is_object(call->args[0])) return sdb__doc_wrong_type(call, "an object", call->args[0]);
    for (struct doc_iter it = doc_iterate(call->args[0]); doc_next(&it);) {
        const size_t pair = sdb__doc_open(&b, TAG_OBJECT);

        doc_add_key(&b, "k");
        sdb__doc_add_string(&b, it.name);
        sdb__doc_add_field(&b, slice_of("v"), it.value);
        sdb__doc_close(&b, pair);
    }
    return doc_env_close(call->env, &b);
}

static doc_ref run_array_to_object(const struct doc_call *call)
{
    const bool has_lists = doc_is_array(sdb__doc_element(call->args[0], 0));
    struct doc_builder b = doc_env_builder(call->env);

    if (!all_arrays(call, 0, 1)) return NULL;
    sdb__doc_open(&b, TAG_OBJECT);
    for (struct doc_iter it = doc_iterate(call->args[0]); doc_next(&it);) {
        const doc_ref name = has_lists ? sdb__doc_element(it.value, 0) : doc_get(it.value, "k");
        const doc_ref value = has_lists ? sdb__doc_element(it.value, 1) : doc_get(it.value, "v");

        if (!doc_is_string(name) || !value || sdb__doc_count(it.value) != 2)
            return EVAL_FAIL(call->env, "$arrayToObject needs elements that are all [name, value] "
                             "or all {k: name, v: value}");
        sdb__doc_add_field(&b, doc_payload(name), value);
    }
    return sdb__doc_merge_fields(doc_env_close(call->env, &b), call->env);
}

static sdb_status compile_get_field(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    if (!doc_get(spec, "input")) TRY(sdb__doc_note_read(p, NULL));
    if (doc_is_object(spec) && !slice_is_operator(sdb__doc_first_name(spec)))
        return sdb__doc_expr_args(p, x, spec);
    TRY(sdb__doc_expr_reserve(p, x, 2));
    return sdb__doc_expr(p, spec, &x->args[0]);
}

static doc_ref run_get_field(const struct doc_call *call)
{
    const doc_ref input = call->expr->args[1] ? call->args[1] : call->env->root;

    if (!doc_is_string(call->args[0])) return sdb__doc_wrong_type(call, "a string", call->args[0]);
    if (input && doc_is_nullish(input)) return sdb__doc_null;
    if (doc_is_object(input) && indexed_arg(call, 1)) {
        struct doc_view *field = sdb__doc_view_field(call->views[1], doc_payload(call->args[0]),
                                                     call->env);

        return doc_operand_value(doc_operand_of(field), call->env);
    }
    return sdb__doc_field(input, doc_payload(call->args[0]));
}

/* The arguments are the field, the input and, for $setField, the value. */
static doc_ref run_set_field(const struct doc_call *call)
{
    struct doc_builder b = doc_env_builder(call->env);
    struct doc_part part;

    if (!doc_is_string(call->args[0])) return sdb__doc_wrong_type(call, "a string", call->args[0]);
    if (doc_is_nullish(call->args[1])) return sdb__doc_null;
    if (!doc_is_object(call->args[1])) return sdb__doc_wrong_type(call, "an object", call->args[1]);
    part = (struct doc_part){doc_payload(call->args[0]), -1};
    sdb__doc_add_with(&b, call->args[1], &(struct doc_path){.parts = &part, .count = 1}, 0,
                      call->args[2]);
    return doc_env_finish(call->env, &b);
}

const struct doc_operator sdb__doc_ops_array[] = {
    {"$size", run_size, 1, 1, .flags = LAST_MAY_BE_STALE},
    {"$isArray", run_is_array, 1, 1, .flags = 0},
    {"$arrayElemAt", run_element, 2, 2, .flags = NULL_IF_ANY},
    {"$first", run_element, 1, 1, NULL_IF_ANY, .variant = 0},
    {"$last", run_element, 1, 1, NULL_IF_ANY, .variant = -1},
    {"$concatArrays", run_concat, 0, ANY_COUNT, .flags = NULL_IF_ANY},
    {"$in", run_in, 2, 2, .flags = LAST_MAY_BE_STALE},
    {"$indexOfArray", run_index_of, 2, 4, .flags = NULL_IF_FIRST},
    {"$slice", run_slice, 2, 3, .flags = NULL_IF_ANY},
    {"$reverseArray", run_reverse, 1, 1, .flags = NULL_IF_ANY},
    {"$range", run_range, 2, 3, .flags = 0},
    {"$allElementsTrue", run_quantifier, 1, 1, .variant = false},
    {"$anyElementTrue", run_quantifier, 1, 1, .variant = true},
    {"$zip", run_zip, 1, 3, .names = "inputs defaults useLongestLength"},
    {"$sortArray", run_sort, .flags = NULL_IF_ANY, .compile = compile_sort},
    {"$setUnion", run_set, 0, ANY_COUNT, NULL_IF_ANY, .variant = SET_UNION},
    {"$setIntersection", run_set, 0, ANY_COUNT, NULL_IF_ANY, .variant = SET_INTERSECTION},
    {"$setDifference", run_set, 2, 2, NULL_IF_ANY, .variant = SET_DIFFERENCE},
    {"$setIsSubset", run_subset, 2, 2, .variant = false},
    {"$setEquals", run_subset, 2, ANY_COUNT, .variant = true},
    {"$objectToArray", run_object_to_array, 1, 1, .flags = NULL_IF_ANY},
    {"$arrayToObject", run_array_to_object, 1, 1, .flags = NULL_IF_ANY},
    {"$getField", run_get_field, 1, 2, LAST_MAY_BE_STALE, 0, "field input", compile_get_field},
    {"$setField", run_set_field, 3, 3, .names = "field input value"},
    {"$unsetField", run_set_field, 2, 2, .names = "field input"},
    {.name = NULL}};
