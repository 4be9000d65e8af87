/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_common.c: the common type of the branches of a CASE, or the arms of a compound (typing.h).
 *
 * Branches without a common type are not an error, because SQLite programs write coalesce(day,
 * 'none'). Such values stay as they are, and the result is untyped.
 */
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_param.h"

static struct strict common_number_type(struct parse *p, struct expr **const *slots, size_t count)
{
    struct strict all = strict_decimal(1, 0);
    bool has_other = false;
    uint8_t flags = 0;

    for (size_t i = 0; i < count; i++) {
        const struct expr *x = *slots[i];
        struct strict type = sdb__expr_strong_type(x);
        struct value v;

        if (type.type == STRICT_BLOB) return strict_of(STRICT_NONE);
        flags |= type.flags & DECIMAL_COMPUTED;
        if (x->kind == EXPR_VALUE && type.type != STRICT_REAL) {
            has_other |= !sdb__literal_converts(p, x, strict_of(STRICT_DECIMAL), &v);
            type = sdb__decimal_type_of(x);
        }
        has_other = has_other || !sdb__type_common(all, type, &all);
    }
    if (has_other) return (struct strict){.type = STRICT_DECIMAL, .flags = flags | TYPE_UNCERTAIN};
    if (all.type == STRICT_DECIMAL) all.flags = flags;
    return all;
}

static struct strict common_datetime_type(struct parse *p, struct expr **const *slots, size_t count,
                                          bool compares)
{
    struct strict all = strict_of(STRICT_DATE);
    uint8_t every_form = TIME_OF_SERIES | TIME_PADDED;
    bool has_other = false, is_stored = true;

    for (size_t i = 0; i < count; i++) {
        const struct expr *x = *slots[i];
        struct strict type = x->strict;
        struct value v;

        if (expr_is_null_literal(x) && !strict_is_datetime(type)) continue;
        if (expr_is_text_literal(x) && sdb__literal_converts(p, x, all, &v))
            type.type = memchr(x->value.data, ':', x->value.size) ? STRICT_TIMESTAMP : STRICT_DATE;
        has_other |= !strict_is_datetime(type);
        if (type.hint) type.type = type.hint;
        if (strict_is_datetime(type)) (void)sdb__type_common(all, strict_of(type.type), &all);
        is_stored = is_stored && type.flags;
        every_form &= type.flags;
        if (compares && type.flags & TIME_OF_FILE) every_form = 0;
    }
    if (has_other) return (struct strict){.flags = TIME_UNCHECKED, .hint = all.type};
    /* Stored columns stay bare in a UNION ALL, so that filters still reach their indexes. */
    if (all.type == STRICT_TIMESTAMP)
        all.flags = every_form || !is_stored || compares ? every_form : (uint8_t)TIME_PADDED;
    return all;
}

static bool can_join_type(struct parse *p, const struct expr *x, struct strict type)
{
    struct value v;

    if (x->strict.type == type.type || expr_is_null_literal(x)) return true;
    if (type.type == STRICT_INTERVAL) return true; /* as plain text, it would sort wrongly */
    if (x->kind != EXPR_VALUE) return false;
    if (type.type == STRICT_BOOLEAN) return x->name && x->value.type == VALUE_INT; /* TRUE, FALSE */
    return expr_is_text_literal(x) && sdb__literal_converts(p, x, type, &v);
}

/* The type whose rules apply. */
static struct strict leading_type(struct expr **const *slots, size_t count)
{
    struct strict lead = {0};

    for (size_t i = 0; i < count && (!lead.type || lead.type == STRICT_BOOLEAN); i++) {
        const struct strict type = (*slots[i])->strict;

        if (expr_is_typed(*slots[i])) lead = strict_of(type.hint ? type.hint : type.type);
    }
    return lead;
}

/* Gives equal values the same text, although the values of some slots may not convert. */
static void convert_for_equality(struct parse *p, struct strict type, struct expr **const *slots,
                                 size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct expr *x = *slots[i];
        const enum type_relation relation = sdb__type_relate(type, sdb__expr_type(x), NULL);

        if (relation == TYPES_COMMON && strict_is_datetime(type))
            sdb__expr_coerce(p, slots[i], type);
        else if (relation != TYPES_BY_VALUE || x->kind == EXPR_VALUE)
            continue;
        else if (strict_is_datetime(type))
            sdb__time_convert(p, slots[i], type);
        else if (type.type == STRICT_UUID)
            sdb__operand_convert(p, slots[i], type, OPERAND_ACCEPTED);
    }
}

/*
 * Gives a decimal more places by adding a zero that has them. A cast would round a value with more
 * places than its type, which an UNCHECKED table can hold.
 */
static void widen_decimal(struct parse *p, struct expr **at, struct strict type)
{
    struct expr *zero = sdb__expr_constant(p, value_int(0)), *sum;

    sdb__expr_coerce(p, &zero, type);
    sum = sdb__expr_typed_op(p, TYPED_DECIMAL_ADD, type, *at, zero, NULL);
    if (p->status == SDB_OK) *at = sum;
}

struct strict sdb__type_unify(const struct typing *t, struct expr **const *slots, size_t count,
                              bool compares)
{
    struct parse *p = t->p;
    struct strict type = leading_type(slots, count);
    bool has_own = false, converts;

    if (!type.type || sdb__nested_unify(p, slots, count, &type)) return type;
    for (size_t i = 0; i < count; i++) has_own |= strict_is_own((*slots[i])->strict);
    for (size_t i = 0; i < count && has_own; i++) {
        sdb__type_promote(t, *slots[i], type);
        sdb__type_plain_param(p, slots[i], type);
    }
    if (p->status != SDB_OK) return strict_of(STRICT_NONE);
    converts = compares && has_own;
    if (type.type == STRICT_DECIMAL) {
        type = common_number_type(p, slots, count);
    } else if (strict_is_datetime(type)) {
        type = common_datetime_type(p, slots, count, compares);
        if (converts && type.hint) convert_for_equality(p, strict_of(type.hint), slots, count);
    } else {
        for (size_t i = 0; i < count; i++) {
            if (can_join_type(p, *slots[i], type)) continue;
            if (converts) convert_for_equality(p, type, slots, count);
            return strict_of(STRICT_NONE);
        }
    }
    for (size_t i = 0; i < count && type.type != STRICT_JSON; i++) {
        const struct strict own = (*slots[i])->strict;

        if (type.precision && own.precision && own.places < type.places) {
            widen_decimal(p, slots[i], type);
        } else if (!(type.flags & TYPE_UNCERTAIN)) {
            sdb__expr_coerce(p, slots[i], type);
        } else if ((*slots[i])->strict.type != STRICT_DECIMAL) {
            *slots[i] = sdb__expr_clone(p, *slots[i]);
            sdb__expr_set_type(p, *slots[i], type);
        }
    }
    return type;
}

/* ---- expressions that return an operand --------------------------------------------------- */

bool sdb__expr_is_choice(const struct expr *x)
{
    if (x->kind == EXPR_CASE) return x->op != OP_AND;
    return (x->kind == EXPR_CALL && x->function && x->function->returns == RETURNS_COMMON) ||
           sdb__expr_calls(x, " min max coalesce ifnull iif if nullif lag lead first_value "
                              "last_value nth_value ");
}

bool sdb__choice_returns(const struct expr *x, unsigned position)
{
    if (x->kind == EXPR_CASE) return position % 2;
    if (x->function->loop == sdb__eval_case) return position % 2 || position + 1 == x->list.count;
    return position < expr_arg_count(x) && (position != 1 || !x->function->window);
}

struct expr ***sdb__chosen_slots(struct parse *p, struct expr *x, size_t *out_count)
{
    struct expr ***slots = NULL;
    unsigned position = 0;

    *out_count = 0;
    if (sdb__expr_is_choice(x))
        slots = (struct expr ***)sdb__parse_array(p, x->list.count + 1, sizeof *slots);
    if (!slots) return NULL;
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) slots[(*out_count)++] = &i->expr;
    if (x->right) slots[(*out_count)++] = &x->right;
    return slots;
}

struct expr ***sdb__compared_slots(struct parse *p, struct expr *x, size_t *out_count)
{
    const bool is_pair = x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT;
    const bool has_results = sdb__expr_is_choice(x);
    struct expr ***slots = NULL;

    *out_count = 0;
    if (is_pair || (x->left && (x->kind == EXPR_IN || x->kind == EXPR_CASE)))
        slots = (struct expr ***)sdb__parse_array(p, x->list.count + 2, sizeof *slots);
    if (!slots) return NULL;
    slots[(*out_count)++] = &x->left;
    if (is_pair) slots[(*out_count)++] = &x->right;
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        slots[(*out_count)++] = &i->expr;
    return slots;
}

static void convert_ordered(struct parse *p, struct strict type, struct expr **at)
{
    struct value v;

    if (expr_is_null_literal(*at)) return;
    if ((*at)->strict.type == STRICT_JSON && type.type != STRICT_JSON)
        sdb__operand_read_json(p, at);
    if (type.type == STRICT_TIME || type.type == STRICT_INTERVAL)
        sdb__expr_coerce(p, at, type);
    else if ((*at)->kind != EXPR_VALUE || !strict_is_datetime(type) ||
             !sdb__literal_converts(p, *at, type, &v))
        sdb__operand_convert(p, at, type, OPERAND_REFUSED);
}

/* min(), max() and their like order their operands, so those that have no common type fail. */
static void unify_ordered(const struct typing *t, struct expr **const *slots, size_t count)
{
    struct strict all = {0};

    for (size_t i = 0; i < count && !all.type; i++)
        if (strict_is_own((*slots[i])->strict)) all = (*slots[i])->strict;
    if (sdb__nested_unify(t->p, slots, count, &all)) return;
    if (!all.type || all.flags & TYPE_UNCERTAIN) return;
    for (size_t i = 0; i < count; i++) {
        struct strict common;

        sdb__type_promote(t, *slots[i], all);
        sdb__type_plain_param(t->p, slots[i], all);
        if (sdb__type_relate(all, sdb__expr_type(*slots[i]), &common) == TYPES_UNRELATED) {
            if (!sdb__operand_is_lowest_bound(*slots[i]))
                sdb__type_refuse_comparison(t, all, slots[i]);
        } else if (common.type != STRICT_TEXT && common.type != STRICT_BLOB) {
            all = strict_of(common.type);
        }
    }
    for (size_t i = 0; i < count; i++)
        if (sdb__type_relate(all, sdb__expr_type(*slots[i]), NULL) == TYPES_BY_VALUE)
            convert_ordered(t->p, all, slots[i]);
}

/* Whether it is a nullif() that compares a typed value with text or an untyped value, as *out. */
static bool is_nullif_by_value(const struct expr *x, struct strict *out)
{
    const struct expr *first, *second;

    if (!x->list.first || !sdb__expr_calls(x, " nullif ")) return false;
    first = x->list.first->expr;
    second = x->list.last->expr;
    if ((!strict_is_own(first->strict) && !strict_is_own(second->strict)) ||
        first->kind == EXPR_VALUE || second->kind == EXPR_VALUE)
        return false;
    return sdb__type_relate(sdb__expr_type(first), sdb__expr_type(second), out) == TYPES_BY_VALUE &&
           (strict_is_own(*out) || strict_is_number(*out)) && out->type != STRICT_JSON;
}

void sdb__type_choice(const struct typing *t, struct expr *x)
{
    const bool compares = x->kind == EXPR_CALL && x->function->scalar && !x->function->loop;
    bool has_typed = expr_is_typed(x->right);
    struct strict first, type;
    struct expr ***slots;
    size_t count;

    for (struct item *i = x->list.first; i; i = i->next) has_typed |= expr_is_typed(i->expr);
    if (!has_typed || t->p->status != SDB_OK) return;
    if (is_nullif_by_value(x, &type)) {
        sdb__operand_nullif(t->p, x, strict_is_integer(type) && type.type != STRICT_BOOLEAN
                                         ? strict_of(STRICT_DECIMAL) : type);
        return;
    }
    slots = sdb__chosen_slots(t->p, x, &count);
    if (!slots) return;
    if (count > 1 && sdb__expr_calls(x, " min max least greatest ")) unify_ordered(t, slots, count);
    first = (*slots[0])->strict;
    type = count == 1 ? first : sdb__type_unify(t, slots, count, compares);
    if (strict_is_own(first) && strict_is_own(type) && !(type.flags & TYPE_UNCERTAIN) &&
        sdb__expr_calls(x, " nullif ")) { /* it compares in the common type, but returns its own */
        struct expr *call = sdb__expr_clone(t->p, x);

        sdb__expr_set_type(t->p, call, type);
        sdb__expr_coerce(t->p, &call, first);
        *x = *call;
    } else {
        sdb__expr_set_type(t->p, x, type);
    }
}
