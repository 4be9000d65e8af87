/* SPDX-License-Identifier: Apache-2.0 */
/* type_text_number.c: see type_text_number.h. */
#include "sql-lite-frontend/types/type_text_number.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_operand.h"

bool sdb__expr_is_plain_number(const struct expr *x)
{
    const unsigned type = x->kind == EXPR_COLUMN && x->affinity >= AFFINITY_NUMERIC
                              ? certain_type(x) : sdb__expr_type(x).type;

    if (!type) return expr_is_standard_arithmetic(x) || sdb__expr_calls(x, " sum abs ");
    return type == STRICT_INT || type == STRICT_INTEGER || type == STRICT_REAL;
}

static bool is_no_fraction(void *p, struct expr *x)
{
    /* A column of a subquery may pass on any parameter. */
    if (x->kind == EXPR_COLUMN && strict_is_weak(x->strict)) return !sdb__params_spell_fraction(p);
    return !spells_fraction(p, x);
}

bool sdb__text_may_spell_fraction(struct parse *p, struct expr *x)
{
    return certain_type(x) == STRICT_TEXT && !sdb__expr_walk_deep(x, is_no_fraction, p);
}

void sdb__type_note_mixed_member(struct expr *x)
{
    const struct function *function = x->kind == EXPR_CALL ? x->function : NULL;
    unsigned position = 0;

    if (x->kind == EXPR_SELECT && (unsigned)x->column < x->select->column_count)
        x->is_mixed_member = x->select->columns[x->column].is_mixed_member;
    if (x->kind == EXPR_COLLATE) x->is_mixed_member = x->left->is_mixed_member;
    if (function && function->returns == RETURNS_FIRST && !function->scalar && !function->extreme &&
        x->list.first)
        x->is_mixed_member = x->list.first->expr->is_mixed_member;
    /* min() and max() have ordered their values by type, so a conversion would come too late. */
    if (!sdb__expr_is_choice(x) || (function && function->extreme)) return;
    x->is_mixed_member = x->right && x->right->is_mixed_member;
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        x->is_mixed_member |= i->expr->is_mixed_member && sdb__choice_returns(x, position);
}

void sdb__text_number_quantified(struct parse *p, struct expr *call)
{
    struct item *x = call->list.first;
    struct expr *list = x->next->expr;
    const struct strict element =
        list->strict.type == STRICT_LIST ? list_element_type(list->strict) : strict_of(STRICT_NONE);

    if (x->expr->is_mixed_member && strict_is_number(element))
        sdb__operand_convert(p, &x->expr, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
    else if (element.type == STRICT_ANY && list->kind != EXPR_PARAM &&
             sdb__expr_is_plain_number(x->expr) && sdb__expr_affinity(x->expr) < AFFINITY_NUMERIC)
        x->expr = sdb__expr_plain_cast(p, x->expr, AFFINITY_NUMERIC); /* for the elements too */
}

/* Text that is compared with a number must be one. It is not rounded, so '5.4' is not 5. */
static void compare_as_number(struct parse *p, bool orders, struct expr **at,
                              const struct expr *other)
{
    const unsigned type = certain_type(other);

    if (!sdb__expr_is_plain_number(other)) return;
    if ((*at)->is_mixed_member && has_any_type(*at)) {
        sdb__operand_convert(p, at, strict_of(STRICT_REAL),
                             orders ? OPERAND_REFUSED : OPERAND_ACCEPTED);
        return;
    }
    if (certain_type(*at) != STRICT_TEXT) return;
    const unsigned spelled = sdb__expr_spelled_type(p, *at);

    /* Without a type, the other side may be a real, or not a number after all. */
    if (type ? spells_fraction(p, *at) : spells_number(p, *at))
        sdb__operand_convert(p, at, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
    else if (type)
        sdb__expr_coerce(p, at, strict_of(type == STRICT_INTEGER && !spelled ? STRICT_DECIMAL
                                                                             : type));
    else if (orders && spelled && !sdb__expr_is_choice(other))
        sdb__expr_coerce(p, at, strict_of(STRICT_REAL));
}

void sdb__text_number_pair(const struct typing *t, const struct expr *x, struct expr **at,
                           struct expr **other)
{
    assert(*at && *other);
    if (expr_is_typed(*at) || expr_is_typed(*other)) return;
    sdb__type_param_storage(t->p, *at);
    sdb__type_param_storage(t->p, *other);
    compare_as_number(t->p, sdb__comparison_orders(x), at, *other);
}

/* Not through EXCEPT or INTERSECT, whose arms must be compared as they are. */
static bool returns_mixed_member(const struct select *select, unsigned column)
{
    for (const struct select *arm = select; arm; arm = arm->before)
        if (arm->compound >= COMPOUND_EXCEPT) return false;
    return select->columns[column].is_mixed_member;
}

void sdb__text_number_search(const struct typing *t, const struct expr *x, struct expr **left,
                             unsigned column)
{
    const enum operand_check check = sdb__comparison_orders(x) ? OPERAND_REFUSED : OPERAND_ACCEPTED;
    struct expr result = {.kind = EXPR_COLUMN};
    struct parse *p = t->p;
    struct expr ***slots;
    size_t count;

    if (column >= x->select->column_count) return;
    result.strict = x->select->columns[column].strict;
    if (expr_is_typed(&result)) return;
    sdb__type_param_storage(p, *left);
    const bool is_converted_text = certain_type(*left) == STRICT_TEXT &&
                                   ((*left)->kind != EXPR_COLUMN || check == OPERAND_REFUSED);

    if ((is_converted_text || (*left)->is_mixed_member) && sdb__expr_is_plain_number(&result))
        sdb__operand_convert(p, left, strict_of(STRICT_REAL), check);
    if (!sdb__expr_is_plain_number(*left) ||
        (certain_type(&result) != STRICT_TEXT && !returns_mixed_member(x->select, column)))
        return;
    slots = sdb__column_slots(p, x->select, column, &count);
    for (size_t i = 0; i < count; i++)
        sdb__operand_convert(p, slots[i], strict_of(STRICT_REAL), check);
    for (struct select *arm = x->select; arm; arm = arm->before) {
        arm->columns[column].strict = strict_of(STRICT_ANY);
        arm->columns[column].affinity = arm->columns[column].own_affinity = AFFINITY_NONE;
    }
}
