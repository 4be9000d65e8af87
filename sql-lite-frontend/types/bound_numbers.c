/* SPDX-License-Identifier: Apache-2.0 */
/* bound_numbers.c: see bound_numbers.h. */
#include "sql-lite-frontend/types/bound_numbers.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_text_number.h"

static bool is_no_param(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_PARAM;
}

bool sdb__expr_has_param(struct expr *x)
{
    return !sdb__expr_walk_deep(x, is_no_param, NULL);
}

/* Whether `x` may return bound text of another expression, as nullif(?, '') or a subquery does. */
static bool may_pass_bound_text(const struct parse *p, struct expr *x)
{
    if (!p->param_types || x->kind == EXPR_PARAM || certain_type(x) != STRICT_TEXT) return false;
    return (x->kind == EXPR_COLUMN && strict_is_weak(x->strict)) || sdb__expr_has_param(x);
}

/* Integers stay integers, and bound text becomes the integer or the real that it spells. */
static void read_each_number(struct parse *p, struct expr **const *slots, size_t count,
                             enum meeting meeting)
{
    for (size_t i = 0; i < count; i++) {
        if (may_pass_bound_text(p, *slots[i]) || is_bound_fraction(p, *slots[i]))
            sdb__operand_convert(p, slots[i], strict_of(STRICT_REAL),
                                 meeting == IN_ORDERING ? OPERAND_REFUSED : OPERAND_ACCEPTED);
        else
            sdb__expr_coerce(p, slots[i], strict_of(STRICT_INTEGER));
    }
}

/* A column of a subquery may pass on any parameter. */
static bool is_no_long_decimal(void *p, struct expr *x)
{
    if (x->kind == EXPR_COLUMN && strict_is_weak(x->strict))
        return !sdb__params_need_decimal(p, NULL);
    return x->kind != EXPR_PARAM || !sdb__params_need_decimal(p, x);
}

static struct strict computed_decimal(void)
{
    return (struct strict){.type = STRICT_DECIMAL, .flags = DECIMAL_COMPUTED};
}

static struct strict meet_integers(struct parse *p, struct expr **const *slots, size_t count,
                                   enum meeting meeting)
{
    bool may_have_fraction = false;

    if (meeting >= IN_PREFERENCE && is_bound_fraction(p, *slots[0])) return computed_decimal();
    for (size_t i = 0; i < count; i++) {
        if (!is_bound_fraction(p, *slots[i]) && !may_pass_bound_text(p, *slots[i])) continue;
        if ((!i || meeting != IN_NULLIF) && !sdb__expr_walk_deep(*slots[i], is_no_long_decimal, p))
            return computed_decimal();
        may_have_fraction = true;
    }
    if (!may_have_fraction) return strict_of(STRICT_INTEGER);
    read_each_number(p, slots, count, meeting);
    return strict_of(STRICT_NONE);
}

/* A value that no real holds is left as it is, unless text would then sort after all numbers. */
static struct strict meet_reals(struct parse *p, struct expr **const *slots, size_t count,
                                enum meeting meeting)
{
    bool has_text = false;

    for (size_t i = 0; i < count; i++) has_text |= certain_type(*slots[i]) == STRICT_TEXT;
    for (size_t i = 0; i < count; i++) {
        const bool may_stay = !has_text || (*slots[i])->is_output;

        if ((may_stay || meeting == IN_ORDERING) && sdb__param_has(p, *slots[i], EXCESS_DIGITS))
            return may_stay ? strict_of(STRICT_NONE) : computed_decimal();
    }
    return strict_of(STRICT_REAL);
}

struct strict sdb__bound_numbers_meet(struct parse *p, struct expr **const *slots, size_t count,
                                      struct strict type, enum meeting meeting)
{
    assert(count && (type.type == STRICT_REAL || type.type == STRICT_INTEGER));
    return type.type == STRICT_REAL ? meet_reals(p, slots, count, meeting)
                                    : meet_integers(p, slots, count, meeting);
}
