/* SPDX-License-Identifier: Apache-2.0 */
/* type_text_number.c: see type_text_number.h. */
#include "sql-lite-frontend/types/type_text_number.h"

#include "engine/base/status.h"
#include "engine/text/json.h"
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

/* Whether it is a parameter, or may be one that a subquery passes on. */
static bool is_bound(const struct expr *x)
{
    return x->kind == EXPR_PARAM ||
           ((x->kind == EXPR_COLUMN || x->kind == EXPR_SELECT) && strict_is_weak(x->strict));
}

static bool is_not_text_param(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_PARAM || certain_type(x) != STRICT_TEXT;
}

/* Whether it is a choice such as coalesce(?, 0), whose text has not become a number. */
static bool may_choose_text_param(struct expr *x)
{
    return !x->strict.type && sdb__expr_is_choice(x) && !sdb__expr_type(x).type &&
           !sdb__expr_walk(x, is_not_text_param, NULL);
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

static const char cast_advice[] =
    "a quoted number in a member of type ANY would be compared as text; cast the member to DOUBLE";

static sdb_status refuse_numeral(const uint8_t *text, size_t size)
{
    struct value number;

    if (sdb__numeral_read(text, size, &number) != NUMERAL_WHOLE) return SDB_OK;
    return FAIL(SDB_INVALID, "%s", cast_advice);
}

static sdb_status refuse_quoted_number(const struct call *call, const struct value *const *args,
                                       unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    if (!call->run->adds_view_rows || out->type != VALUE_TEXT) return SDB_OK;
    return refuse_numeral(out->data, out->size);
}

static sdb_status refuse_quoted_element(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out)
{
    struct json_steps steps = {0};

    (void)call;
    (void)count;
    *out = *args[0];
    if (out->type != VALUE_TEXT || !sdb__json_whole(out->data, out->size, &steps.of) ||
        *steps.of.from != '[')
        return SDB_OK;
    while (sdb__json_next(&steps)) {
        const struct json element = steps.value;

        if (*element.from == '"')
            TRY(refuse_numeral(element.from + 1, (size_t)(element.to - element.from) - 2));
    }
    return SDB_OK;
}

static sdb_status refuse_new_element(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    *out = *args[0];
    return call->run->adds_view_rows ? refuse_quoted_element(call, args, count, out) : SDB_OK;
}

/* They stand where a query has a conversion. */
static const struct function member_checks[] = {
    [OPERAND_ACCEPTED] = {.name = "unquoted", 1, 1, PURE, refuse_quoted_number,
                          .only_checks = true},
    [OPERAND_REFUSED] = {.name = "unquoted", 1, 1, PURE, refuse_quoted_number,
                         .only_checks = true}};
static const struct function element_check = {.name = "unquoted", 1, 1, PURE,
                                              refuse_new_element, .only_checks = true};
static const struct function element_read_check = {.name = "unquoted", 1, 1, PURE,
                                                   refuse_quoted_element, .only_checks = true};

/*
 * Reads the quoted numbers of a member of type ANY as numbers. A maintained view must find the rows
 * again that it has stored without that, and so refuses only to add such rows.
 */
static void read_quoted_numbers(const struct typing *t, struct expr **at, enum operand_check check)
{
    assert(check == OPERAND_ACCEPTED || check == OPERAND_REFUSED);
    if (typing_corrects(t, NULL))
        sdb__operand_convert(t->p, at, strict_of(STRICT_REAL), check);
    else if (t->is_maintained)
        *at = sdb__expr_internal_call(t->p, &member_checks[check], *at, strict_of(STRICT_ANY));
}

bool sdb__text_number_unstored(struct parse *p, struct expr *x)
{
    struct expr *member;

    if (!sdb__expr_is_check(x)) return false;
    if (x->function == &element_check) x->function = &element_read_check;
    if (x->function->scalar != refuse_quoted_number) return false;
    member = x->list.first->expr;
    sdb__operand_convert(p, &member, strict_of(STRICT_REAL),
                         (enum operand_check)(x->function - member_checks));
    if (p->status == SDB_OK) *x = *member;
    return true;
}

void sdb__text_number_quantified(const struct typing *t, struct expr *call)
{
    struct item *x = call->list.first;
    struct expr *list = x->next->expr;
    const struct strict element =
        list->strict.type == STRICT_LIST ? list_element_type(list->strict) : strict_of(STRICT_NONE);

    if (x->expr->is_mixed_member && strict_is_number(element))
        read_quoted_numbers(t, &x->expr, OPERAND_ACCEPTED);
    else if (element.type != STRICT_ANY || list->kind == EXPR_PARAM ||
             !sdb__expr_is_plain_number(x->expr) || sdb__expr_affinity(x->expr) >= AFFINITY_NUMERIC)
        return;
    else if (typing_corrects(t, NULL))
        x->expr = sdb__expr_plain_cast(t->p, x->expr, AFFINITY_NUMERIC); /* for the elements too */
    else if (t->is_maintained)
        x->next->expr = sdb__expr_internal_call(t->p, &element_check, list, list->strict);
}

/*
 * Text that is compared with a number must be one. With a parameter on either side, other text
 * equals no number instead, so that a program can look for any key that it is given.
 */
static void compare_as_number(const struct typing *t, bool orders, struct expr **at,
                              const struct expr *other)
{
    struct parse *p = t->p;
    const unsigned type = certain_type(other);
    unsigned spelled;

    if ((*at)->is_mixed_member && has_any_type(*at) && sdb__expr_is_plain_number(other)) {
        read_quoted_numbers(t, at, orders ? OPERAND_REFUSED : OPERAND_ACCEPTED);
        return;
    }
    if (!sdb__expr_is_plain_number(other) ||
        (certain_type(*at) != STRICT_TEXT && !(orders && may_choose_text_param(*at))))
        return;
    spelled = sdb__expr_spelled_type(p, *at);
    if (!type) { /* it may be a real, or not a number after all */
        if (spells_number(p, *at))
            sdb__operand_convert(p, at, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
        else if (orders && t->origin == TYPING_STATEMENT && (spelled || !certain_type(*at)) &&
                 !sdb__expr_is_choice(other))
            sdb__expr_coerce(p, at, strict_of(STRICT_REAL));
    } else if ((!is_bound(*at) && !is_bound(other)) || (orders && !spells_number(p, *at))) {
        /* Only a literal is rounded to an integer, as in DuckDB. A bound '5.4' is not 5. */
        sdb__expr_coerce(p, at, strict_of(type == STRICT_INTEGER && !spelled ? STRICT_DECIMAL
                                                                             : type));
    } else {
        sdb__operand_convert(p, at, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
    }
}

static bool is_no_bound_value(void *context, struct expr *x)
{
    (void)context;
    return x->kind == EXPR_COLUMN || !is_bound(x);
}

static bool is_no_column_value(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_COLUMN;
}

/* Whether it is a parameter, or is computed from parameters and literals. */
static bool is_bound_constant(struct expr *x)
{
    return !sdb__expr_walk(x, is_no_bound_value, NULL) &&
           sdb__expr_walk_deep(x, is_no_column_value, NULL);
}

/* Whether it tests a text column for equality with a number that is bound, and has to find it. */
static bool looks_up_text(bool orders, const struct expr *column, struct expr *other)
{
    return !orders && column->kind == EXPR_COLUMN && column->affinity == AFFINITY_TEXT &&
           certain_type(column) == STRICT_TEXT && sdb__expr_is_plain_number(other) &&
           is_bound_constant(other);
}

void sdb__text_number_pair(const struct typing *t, const struct expr *x, struct expr **at,
                           struct expr **other)
{
    const bool orders = sdb__comparison_orders(x);

    assert(*at && *other);
    if (expr_is_typed(*at) || expr_is_typed(*other)) return;
    sdb__type_param_storage(t->p, *at);
    sdb__type_param_storage(t->p, *other);
    if (!looks_up_text(orders, *at, *other)) {
        compare_as_number(t, orders, at, *other);
    } else if (x->kind == EXPR_CASE || x->op == OP_NE || x->op == OP_IS_NOT) {
        sdb__operand_convert(t->p, at, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
    } else if (x->op == OP_EQ) { /* the affinity converts the column, and its index still applies */
        *other = sdb__expr_plain_cast(t->p, *other, AFFINITY_NUMERIC);
    }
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
    if (certain_type(*left) == STRICT_TEXT && sdb__expr_is_plain_number(&result) &&
        ((*left)->kind != EXPR_COLUMN || check == OPERAND_REFUSED))
        sdb__operand_convert(p, left, strict_of(STRICT_REAL), check);
    else if ((*left)->is_mixed_member && sdb__expr_is_plain_number(&result))
        read_quoted_numbers(t, left, check);
    if (!sdb__expr_is_plain_number(*left) ||
        (certain_type(&result) != STRICT_TEXT &&
         !(returns_mixed_member(x->select, column) && typing_corrects(t, cast_advice))))
        return;
    slots = sdb__column_slots(p, x->select, column, &count);
    for (size_t i = 0; i < count; i++)
        sdb__operand_convert(p, slots[i], strict_of(STRICT_REAL), check);
    for (struct select *arm = x->select; arm; arm = arm->before) {
        arm->columns[column].strict = strict_of(STRICT_ANY);
        arm->columns[column].affinity = arm->columns[column].own_affinity = AFFINITY_NONE;
    }
}
