/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_operators.c: the arithmetic, string and list operators. Integer overflow is an error. */
#include <math.h>

#include "engine/text/regex.h"
#include "sql-lite-frontend/expr/run_meter.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_temporal.h"
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"

/* ---- arithmetic --------------------------------------------------------------------------- */

static sdb_status compute_integers(struct cy_eval *e, enum cy_expr_kind kind, int64_t a, int64_t b,
                                   struct value *out)
{
    bool overflows;
    int64_t result;

    if (kind == X_ADD) {
        overflows = __builtin_add_overflow(a, b, &result);
    } else if (kind == X_SUBTRACT) {
        overflows = __builtin_sub_overflow(a, b, &result);
    } else if (kind == X_MULTIPLY) {
        overflows = __builtin_mul_overflow(a, b, &result);
    } else if (!b) {
        return CY_FAIL(e, CY_E_DIVISION, "division by zero");
    } else if (b == -1) { /* INT64_MIN / -1 traps */
        overflows = __builtin_mul_overflow(a, kind == X_DIVIDE ? -1 : 0, &result);
    } else {
        overflows = false;
        result = kind == X_DIVIDE ? a / b : a % b;
    }
    if (overflows) return CY_FAIL(e, CY_E_OVERFLOW, "the result does not fit in a 64-bit integer");
    *out = value_int(result);
    return SDB_OK;
}

static sdb_status compute(struct cy_eval *e, enum cy_expr_kind kind, const struct value *args,
                          struct value *out)
{
    double a, b;

    if (cy_is(&args[0], T_TEMPORAL) || cy_is(&args[1], T_TEMPORAL))
        return sdb__cy_temporal_operate(e, kind, args, out);
    for (int i = 0; i < 2; i++)
        TRY(sdb__cy_require(e, &args[i], T_NUMBER, "an arithmetic operand"));
    if (kind != X_POWER && args[0].type == VALUE_INT && args[1].type == VALUE_INT)
        return compute_integers(e, kind, args[0].i, args[1].i, out);
    a = cy_double(&args[0]);
    b = cy_double(&args[1]);
    *out = cy_float(kind == X_ADD        ? a + b
                    : kind == X_SUBTRACT ? a - b
                    : kind == X_MULTIPLY ? a * b
                    : kind == X_DIVIDE   ? a / b
                    : kind == X_MODULO   ? fmod(a, b) : pow(a, b));
    return SDB_OK;
}

static sdb_status apply_sign(struct cy_eval *e, enum cy_expr_kind kind, const struct value *v,
                             struct value *out)
{
    const struct value product[] = {*v, value_int(kind == X_NEGATE ? -1 : 1)};

    if (cy_is(v, T_DURATION)) return sdb__cy_temporal_operate(e, X_MULTIPLY, product, out);
    TRY(sdb__cy_require(e, v, T_NUMBER, "an arithmetic operand"));
    if (kind == X_NEGATE && v->type == VALUE_INT)
        return compute_integers(e, X_SUBTRACT, 0, v->i, out);
    *out = kind == X_NEGATE && v->type == VALUE_REAL ? cy_float(-v->r) : *v;
    return SDB_OK;
}

static sdb_status join_lists(struct cy_eval *e, const struct value *args, size_t count,
                             struct value *out)
{
    struct cy_array items = {0};

    for (size_t i = 0; i < count; i++)
        TRY(cy_type_of(&args[i]) == CY_LIST
                ? sdb__cy_array_add_range(e, &items, &args[i], 0, cy_count(&args[i]))
                : sdb__cy_array_add(e, &items, args[i]));
    return sdb__cy_pack(e, CY_LIST, items.items, items.count, out);
}

static sdb_status join_strings(struct cy_eval *e, struct value *parts, size_t count,
                               struct value *out)
{
    size_t size = 0;
    uint8_t *text;

    for (size_t i = 0; i < count; i++) {
        const struct value part = parts[i];

        TRY(sdb__cy_require(e, &part, T_SCALAR | T_TEMPORAL, "what is added to a string"));
        TRY(sdb__cy_to_string(e, &part, &parts[i]));
        size += parts[i].size;
    }
    TRY(sdb__cy_alloc(e, size, 1, &text));
    for (size_t i = 0, at = 0; i < count; at += parts[i++].size)
        if (parts[i].size) memcpy(text + at, parts[i].data, parts[i].size);
    *out = value_text(text, size);
    return SDB_OK;
}

static sdb_status add(struct cy_eval *e, const struct value *args, struct value *out)
{
    if (cy_is(&args[0], T_LIST) || cy_is(&args[1], T_LIST)) return join_lists(e, args, 2, out);
    if (cy_is(&args[0], T_STRING) || cy_is(&args[1], T_STRING))
        return join_strings(e, (struct value[]){args[0], args[1]}, 2, out);
    return compute(e, X_ADD, args, out);
}

/* ---- strings ------------------------------------------------------------------------------ */

static void forget_regex(const struct cy_context *context, struct cy_regex *entry)
{
    sdb__regex_free(entry->compiled);
    entry->compiled = NULL;
    sdb__buffer_done(context->run->allocator, &entry->pattern);
}

void sdb__cy_context_done(struct cy_context *context)
{
    for (unsigned i = 0; i < context->next_regex && i < CY_REGEX_CACHE; i++)
        forget_regex(context, &context->regexes[i]);
    context->next_regex = 0;
    for (unsigned i = 0; i < CY_ZONE_CACHE; i++) {
        sdb__time_zone_free(context->zones[i].rules);
        context->zones[i].rules = NULL;
    }
    sdb__cy_list_cache_done(context);
    sdb__cy_memos_done(context);
    sdb__cy_records_done(context);
    sdb__cy_decoded_done(context);
    sdb__cy_cache_done(context, &context->properties);
    sdb__cy_cache_done(context, &context->shared);
    sdb__cy_cache_done(context, &context->blockers);
    sdb__cy_cache_done(context, &context->sort_keys);
    context->sort_keys_are_full = false;
    sdb__buffer_done(context->run->allocator, &context->scratch);
    sdb__buffer_done(context->run->allocator, &context->postponed);
    context->run->memory -= context->postponed_bytes;
    context->postponed_bytes = 0;
}

static sdb_status find_regex(struct cy_eval *e, const struct value *pattern, struct regex **out)
{
    struct cy_context *context = e->context;
    const sdb_allocator *allocator = context->run->allocator;
    struct cy_regex *entry;
    sdb_status status;

    for (entry = context->regexes; entry < context->regexes + CY_REGEX_CACHE; entry++) {
        const struct value cached = value_text(entry->pattern.data, entry->pattern.size);

        *out = entry->compiled;
        if (entry->compiled && sdb__cy_equal(&cached, pattern)) return SDB_OK;
    }
    if (context->next_regex == 2 * CY_REGEX_CACHE) context->next_regex = CY_REGEX_CACHE;
    entry = &context->regexes[context->next_regex++ % CY_REGEX_CACHE];
    forget_regex(context, entry);
    TRY(sdb__buffer_append(allocator, &entry->pattern, pattern->data, pattern->size));
    status = sdb__regex_new(allocator, (sdb_slice){pattern->data, pattern->size}, REGEX_WHOLE,
                            &entry->compiled);
    *out = entry->compiled;
    return status == SDB_INVALID ? CY_FAIL(e, CY_E_VALUE, "%s", sdb_errmsg()) : status;
}

static sdb_status match_string(struct cy_eval *e, enum cy_expr_kind kind, const struct value *args,
                               struct value *out)
{
    const struct value *text = &args[0], *part = &args[1];
    struct regex *regex;
    bool found;

    if (!cy_is(text, T_STRING) || !cy_is(part, T_STRING)) return SDB_OK;
    if (kind == X_REGEX) {
        TRY(run_check(e->context->run));
        TRY(find_regex(e, part, &regex));
        TRY(sdb__regex_match(regex, (sdb_slice){text->data, text->size}, 0,
                             run_cancel(e->context->run), &found));
    } else if (!part->size || part->size > text->size) {
        found = !part->size;
    } else if (kind == X_CONTAINS) {
        found = memmem(text->data, text->size, part->data, part->size) != NULL;
    } else {
        found = memcmp(text->data + (kind == X_ENDS_WITH ? text->size - part->size : 0), part->data,
                       part->size) == 0;
    }
    *out = cy_bool(found);
    return SDB_OK;
}

/* ---- lists and maps ----------------------------------------------------------------------- */

sdb_status sdb__cy_find_in_slice(struct cy_eval *e, const struct value *item,
                                 const struct cy_slice *slice, struct value *out)
{
    sdb_status status;
    int result;

    *out = value_null();
    if (cy_is_null(&slice->list)) return SDB_OK;
    status = sdb__cy_search_slice(e->context, item, slice, &result);
    if (status == SDB_OK) *out = cy_truth(result);
    if (status != SDB_END) return status;
    result = 0;
    for (size_t i = slice->start; i < slice->end && result != 1; i++) {
        const struct value other = cy_item(&slice->list, i);
        const int equal = sdb__cy_equal(item, &other);

        TRY(cy_tick(e->context));
        if (equal) result = equal;
    }
    *out = cy_truth(result);
    return SDB_OK;
}

static sdb_status find_in_list(struct cy_eval *e, const struct value *args, struct value *out)
{
    TRY(sdb__cy_require(e, &args[1], T_LIST, "the operand after IN"));
    if (cy_is_null(&args[1])) return SDB_OK;
    return sdb__cy_find_in_slice(e, args, &(struct cy_slice){args[1], 0, cy_count(&args[1])}, out);
}

static sdb_status subscript(struct cy_eval *e, const struct value *args, struct value *out)
{
    struct cy_name key = {(const char *)args[1].data, args[1].size, 0};
    int64_t count, index;

    if (cy_is(&args[0], T_TEMPORAL) && cy_is(&args[1], T_STRING))
        return sdb__cy_temporal_field(e, &args[0], &key, out);
    TRY(sdb__cy_require(e, &args[0], T_LIST | T_KEYED, "a value with a subscript"));
    if (cy_is(&args[0], T_KEYED)) {
        if (cy_is(&args[1], T_STRING)) return sdb__cy_property(e, &args[0], &key, out);
        return CY_FAIL(e, CY_E_MAP_KEY, "a key must be a string, not %s",
                       sdb__cy_type_name(&args[1]));
    }
    TRY(sdb__cy_require(e, &args[1], T_INT, "the index of a list"));
    count = (int64_t)cy_count(&args[0]);
    index = args[1].i < 0 ? args[1].i + count : args[1].i;
    if (index >= 0 && index < count) *out = cy_item(&args[0], (size_t)index);
    return SDB_OK;
}

sdb_status sdb__cy_slice(struct cy_eval *e, const struct value *args, struct cy_slice *out)
{
    size_t bounds[2];

    *out = (struct cy_slice){value_null(), 0, 0};
    if (cy_is_null(&args[0]) || cy_is_null(&args[1]) || cy_is_null(&args[2])) return SDB_OK;
    TRY(sdb__cy_require(e, &args[0], T_LIST, "a value with a range"));
    for (int i = 0; i < 2; i++) {
        const int64_t count = (int64_t)cy_count(&args[0]);
        int64_t bound;

        TRY(sdb__cy_require(e, &args[1 + i], T_INT, "the index of a list"));
        bound = args[1 + i].i < 0 ? args[1 + i].i + count : args[1 + i].i;
        bounds[i] = (size_t)(bound < 0 ? 0 : bound > count ? count : bound);
    }
    *out = (struct cy_slice){args[0], bounds[0], bounds[bounds[0] < bounds[1]]};
    return SDB_OK;
}

static sdb_status copy_slice(struct cy_eval *e, const struct value *args, struct value *out)
{
    struct cy_array items = {0};
    struct cy_slice slice;

    TRY(sdb__cy_slice(e, args, &slice));
    if (cy_is_null(&slice.list)) return SDB_OK;
    TRY(sdb__cy_array_add_range(e, &items, &slice.list, slice.start, slice.end));
    return sdb__cy_pack(e, CY_LIST, items.items, items.count, out);
}

sdb_status sdb__cy_operate(struct cy_eval *e, enum cy_expr_kind kind, const struct value *args,
                           struct value *out)
{
    *out = value_null();
    if (kind == X_IN) return find_in_list(e, args, out);
    if (kind == X_NEGATE || kind == X_PLUS) return apply_sign(e, kind, &args[0], out);
    if (cy_is_null(&args[0]) || cy_is_null(&args[1])) return SDB_OK;
    switch (kind) {
    case X_INDEX: return subscript(e, args, out);
    case X_SLICE: return copy_slice(e, args, out);
    case X_ADD: return add(e, args, out);
    default: return (kind > X_IN ? match_string : compute)(e, kind, args, out);
    }
}
