/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_compare.c: comparisons with a typed operand (typing.h).
 *
 * type_relation.h says whether two types compare. The typed side then stays as it is, so that its
 * indexes and zone maps apply, and the other side is converted. A literal that does not convert is
 * refused, except '' and, in a test for equality with a time or a UUID, other placeholders.
 * type_operand.h handles all values that are not known yet.
 */
#include <math.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

struct comparison {
    const struct typing *t;
    bool orders; /* it is not a test for equality, and it may refuse a value */
};

static enum operand_check check_of(const struct comparison *c)
{
    return c->orders ? OPERAND_REFUSED : OPERAND_ACCEPTED;
}

bool sdb__call_loads_dump(const struct call *call)
{
    return call->run && call->run->sql && call->run->sql->dump.mode == DUMP_DECLARED;
}

enum { RETURNS_BOUND_WORD = 1, RETURNS_OTHER = 2 };

/* What `x` can return besides truth values and NULL. A word is text such as 'true' or 'yes'. */
static unsigned condition_returns(const struct parse *p, const struct expr *x)
{
    unsigned position = 0, all = 0;

    if (x->kind == EXPR_PARAM) {
        const enum strict_type spelled = sdb__expr_spelled_type(p, x);

        return spelled == STRICT_TEXT || spelled == STRICT_BOOLEAN ? RETURNS_BOUND_WORD : 0;
    }
    if (x->strict.type == STRICT_BOOLEAN || expr_is_null_literal(x)) return 0;
    if (x->strict.type || !sdb__expr_is_choice(x)) return RETURNS_OTHER;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) all |= condition_returns(p, i->expr);
    return x->right ? all | condition_returns(p, x->right) : all;
}

static bool is_standard_text(const struct expr *x)
{
    return x->is_standard && sdb__expr_type(x).type == STRICT_TEXT;
}

void sdb__type_lenient_condition(struct parse *p, struct expr **at)
{
    if (!*at || p->status != SDB_OK) return;
    if (is_standard_text(*at) || (*at)->strict.flags & TEXT_OF_FILE ||
        (p->param_types && (*at)->is_standard && condition_returns(p, *at) == RETURNS_BOUND_WORD))
        sdb__operand_convert(p, at, strict_of(STRICT_BOOLEAN), OPERAND_ACCEPTED);
}

void sdb__type_condition(struct parse *p, struct expr **at)
{
    if (*at && strict_is_nested((*at)->strict))
        sdb__parse_fail(p, SDB_INVALID, (*at)->at, "a list or struct is not a condition");
    if (*at && (*at)->kind == EXPR_PARAM && sdb__expr_spelled_type(p, *at) == STRICT_BOOLEAN)
        sdb__type_param_storage(p, *at);
    if (*at && is_standard_text(*at))
        sdb__expr_coerce(p, at, strict_of(STRICT_BOOLEAN));
    else
        sdb__type_lenient_condition(p, at);
}

void sdb__type_refuse_comparison(const struct typing *t, struct strict type, struct expr **at)
{
    char name[STRICT_NAME_MAX], other[STRICT_NAME_MAX];

    *at = sdb__expr_clone(t->p, *at);
    sdb__type_refuse(t, *at, "%s cannot be compared with %s; cast one of them",
                     sdb__strict_name(type, name), sdb__strict_name(sdb__expr_type(*at), other));
}

static void meet_literal(const struct comparison *c, struct strict type, struct expr **at)
{
    const struct typing *t = c->t;
    const struct strict plain = strict_of(type.type);
    /* Beside a BOOLEAN or a DECIMAL, a typo such as 'flase' or '0,00' would pass for one. */
    const bool is_placeholder =
        !c->orders && !strict_is_number(type) && sdb__value_is_placeholder(&(*at)->value);
    struct value v;

    if (!value_is_bytes(&(*at)->value) || !(*at)->value.size) return;
    if (sdb__literal_converts(t->p, *at, plain, &v)) {
        *at = sdb__expr_constant(t->p, v);
        (*at)->strict = strict_of(STRICT_ANY);
    } else if (!(type.flags & TYPE_UNCERTAIN) && t->p->status == SDB_OK && !is_placeholder) {
        const sdb_status status = sdb__typed_cast(t->p->arena, strict_of(STRICT_NONE), plain, &v);

        if (status == SDB_INVALID)
            sdb__type_refuse(t, *at = sdb__expr_clone(t->p, *at), "%s", sdb_errmsg());
        else
            t->p->status = status;
    }
}

static void wrap_as_decimal(struct parse *p, struct expr **at)
{
    if ((*at)->strict.type == STRICT_DECIMAL) return;
    *at = sdb__expr_clone(p, *at);
    sdb__expr_set_type(p, *at, (struct strict){.type = STRICT_DECIMAL, .flags = TYPE_UNCERTAIN});
}

/* TEXT affinity would not give a real its shortest text, which is the decimal that it means. */
static bool may_be_real_operand(const struct expr *x)
{
    if (sdb__expr_is_literal(x)) return sdb__expr_literal(x).type == VALUE_REAL;
    if (strict_is_dynamic(sdb__expr_type(x)) && sdb__expr_affinity(x) < AFFINITY_TEXT) return true;
    return (x->kind == EXPR_PARAM || sdb__expr_type(x).type == STRICT_REAL) &&
           sdb__expr_affinity(x) < AFFINITY_NUMERIC;
}

static void meet_decimal(const struct comparison *c, struct strict type, bool is_unknown,
                         struct expr **at)
{
    struct parse *p = c->t->p;
    const bool checks = is_unknown && c->orders && !(type.flags & TYPE_UNCERTAIN);

    if (may_be_real_operand(*at) || (checks && (*at)->kind != EXPR_VALUE))
        sdb__operand_convert(p, at, type, checks ? check_of(c) : OPERAND_ACCEPTED);
    if ((*at)->kind == EXPR_VALUE)
        meet_literal(c, type, at);
    else if (!sdb__expr_is_constant(*at) && sdb__expr_affinity(*at) < AFFINITY_NUMERIC)
        wrap_as_decimal(p, at); /* otherwise the affinity and collation of the DECIMAL suffice */
}

/* Whether *at may be a time or a number, such as coalesce(expires, 0), beside a number. */
static bool needs_number(const struct comparison *c, struct expr *const *at,
                         const struct expr *other)
{
    const struct strict type = sdb__expr_type(other);

    if (!c->orders || !(*at)->strict.hint) return false;
    /* 0 stands for a missing time, and sorts before all others. */
    if (other->kind == EXPR_VALUE && other->value.type == VALUE_INT && !other->value.i)
        return false;
    /* A column of a table may hold numbers, and its zone maps serve a constant bound. */
    if (sdb__expr_affinity(*at) >= AFFINITY_NUMERIC && sdb__expr_is_constant(other)) return false;
    return strict_is_number(type) || sdb__param_is_number(c->t->p, other) ||
           (expr_is_arithmetic(other) && !expr_is_typed(other));
}

static void meet_number(const struct comparison *c, struct expr **at, const struct expr *other)
{
    if (needs_number(c, at, other))
        sdb__operand_convert(c->t->p, at, strict_of(STRICT_REAL), check_of(c));
}

/* A computed number may turn out to be 0 too. A column stays an operand, for its indexes. */
static void meet_paired_number(const struct comparison *c, struct expr **at, struct expr **other)
{
    if ((*other)->kind == EXPR_COLUMN || strict_is_own((*other)->strict))
        meet_number(c, at, *other);
    else if (needs_number(c, at, *other))
        sdb__operand_order_with_number(c->t->p, at, other);
}

static bool is_not_column(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_COLUMN;
}

/* An integer column stays bare for its indexes, and its affinity would round a long decimal. */
static void meet_integer(const struct comparison *c, struct expr **at, const struct expr *other)
{
    if ((*at)->strict.type == STRICT_DECIMAL &&
        strict_is_integer(other->strict) && !(other->strict.flags & TYPE_UNCERTAIN) &&
        sdb__expr_affinity(other) >= AFFINITY_NUMERIC && sdb__expr_walk(*at, is_not_column, NULL))
        sdb__operand_for_integer(c->t->p, at, true);
}

/* JSON is compared as text with text, and as the scalar that it holds with any other type. */
static void meet_json(const struct comparison *c, struct expr **at, struct expr **other)
{
    struct parse *p = c->t->p;
    struct strict type;

    if ((*at)->strict.type != STRICT_JSON) return;
    sdb__type_param(p, *other);
    if (c->orders) sdb__type_plain_param(p, other, strict_of(STRICT_DECIMAL));
    type = sdb__expr_type(*other);
    if ((*other)->kind == EXPR_VALUE && (*other)->name && type.type == STRICT_INTEGER)
        (*other)->strict = type = strict_of(STRICT_BOOLEAN); /* TRUE, FALSE */
    if (type.type == STRICT_JSON || (!strict_is_own(type) && !strict_is_number(type))) return;
    sdb__operand_read_json(p, at);
    if (!strict_is_own(type)) sdb__operand_convert(p, at, type, check_of(c));
}

/* Converts *at, which is compared with a value of `type`. */
static void meet_type(const struct comparison *c, struct strict type, struct expr **at)
{
    const struct typing *t = c->t;
    struct parse *p = t->p;
    enum type_relation relation;
    bool is_unknown;

    if (p->status != SDB_OK || (!strict_is_own(type) && !type.hint)) return;
    if (sdb__expr_is_literal(*at))
        sdb__type_assigned_literal(p, *at, strict_of(type.type));
    else if (!type.hint || (*at)->kind != EXPR_PARAM)
        sdb__type_promote(t, *at, type);
    if (type.hint || (*at)->strict.type == type.type || expr_is_null_literal(*at)) return;
    relation = sdb__type_relate(type, sdb__expr_type(*at), NULL);
    is_unknown = relation == TYPES_BY_VALUE || sdb__expr_type(*at).type == STRICT_BLOB;
    if (strict_is_datetime(type) && (*at)->kind == EXPR_VALUE && !(*at)->strict.type &&
        (*at)->value.type != VALUE_BLOB)
        return; /* time_operand.c decides, and takes 2024 for a year */
    /* A blob equals nothing. */
    if (relation == TYPES_UNRELATED && (!is_unknown || c->orders)) {
        sdb__type_refuse_comparison(t, type, at);
    } else if (type.type == STRICT_DECIMAL) {
        meet_decimal(c, type, is_unknown, at);
    } else if (type.type == STRICT_JSON) { /* a numeric affinity reads the number in the JSON */
        if (c->orders && is_unknown && !sdb__expr_is_constant(*at) &&
            sdb__expr_affinity(*at) < AFFINITY_NUMERIC)
            sdb__operand_convert(p, at, type, OPERAND_REFUSED);
    } else if (strict_is_datetime(type)) {
        if (c->orders && is_unknown && !sdb__expr_is_constant(*at))
            sdb__operand_convert(p, at, type, OPERAND_REFUSED);
    } else if (strict_is_temporal(type)) {
        sdb__expr_coerce(p, at, type);
    } else if ((*at)->kind == EXPR_VALUE) {
        meet_literal(c, type, at);
    } else if (is_unknown) {
        sdb__operand_convert(p, at, type, check_of(c));
    }
}

static void meet_pair(const struct comparison *c, struct expr **left, struct expr **right)
{
    meet_json(c, left, right);
    meet_json(c, right, left);
    meet_integer(c, left, *right);
    meet_integer(c, right, *left);
    meet_type(c, (*left)->strict, right);
    meet_type(c, (*right)->strict, left);
    meet_paired_number(c, left, right);
    meet_paired_number(c, right, left);
}

static void meet_subquery(const struct comparison *c, struct expr **left, struct select *select,
                          unsigned column)
{
    struct parse *p = c->t->p;
    struct expr result = {.kind = EXPR_COLUMN}, *as_result = &result;
    struct strict own, other;
    struct expr ***slots;
    size_t count;

    if (column >= select->column_count) return;
    slots = sdb__column_slots(p, select, column, &count);
    result.strict = other = select->columns[column].strict;
    meet_json(c, left, &as_result);
    for (size_t i = 0; i < count && other.type == STRICT_JSON; i++) {
        meet_json(c, slots[i], left);
        select->columns[column].strict = (*slots[i])->strict;
    }
    if (select->columns[column].strict.type != other.type) {
        other = strict_of(STRICT_ANY);
        select->columns[column].affinity = select->columns[column].own_affinity = AFFINITY_NONE;
    }
    own = (*left)->strict;
    meet_type(c, other, left);
    meet_number(c, left, &result);
    if (!strict_is_own(own) || strict_is_own(other)) return;
    for (size_t i = 0; i < count; i++) {
        meet_type(c, own, slots[i]);
        if (own.type == STRICT_DECIMAL) wrap_as_decimal(p, slots[i]);
    }
    if (sdb__strict_collation(own) != ORDERED_BYTES) sdb__column_set_type(select, column, own);
}

static void meet_listed(const struct comparison *c, struct expr *x)
{
    const bool has_results = x->kind == EXPR_CASE && x->op != OP_AND;

    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        meet_json(c, &x->left, &i->expr);
        meet_json(c, &i->expr, &x->left);
        meet_integer(c, &i->expr, x->left);
        meet_number(c, &x->left, i->expr);
    }
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        if (strict_is_own(x->left->strict) || !strict_is_own(i->expr->strict)) continue;
        meet_type(c, i->expr->strict, &x->left);
        /* IN takes only the affinity and collation of its left side. */
        if (i->expr->strict.type == STRICT_DECIMAL) wrap_as_decimal(c->t->p, &x->left);
        break;
    }
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        meet_type(c, x->left->strict, &i->expr);
}

/* `stop - start` beside a number. Only 0 needs no unit. */
static void meet_difference(const struct typing *t, struct expr **at, struct expr **other)
{
    static const char no_time[] = "00:00:00";
    const struct expr *x = *at;

    if (x->strict.type != STRICT_INTERVAL || !strict_is_number(sdb__expr_type(*other))) return;
    while (x->kind == EXPR_COLLATE || x->kind == EXPR_CAST) x = x->left;
    if (x->kind != EXPR_CALL || x->function != &sdb__typed_ops[TYPED_TIME_DIFF]) return;
    if ((*other)->kind == EXPR_VALUE && (*other)->value.type == VALUE_INT && !(*other)->value.i)
        *other = sdb__expr_constant(t->p, value_text(no_time, sizeof no_time - 1));
}

bool sdb__comparison_orders(const struct expr *x)
{
    const unsigned op = x->kind == EXPR_IN ? (unsigned)x->column : x->op; /* of ANY and ALL */

    return (op >= OP_LT && op <= OP_GE) || (x->kind == EXPR_CASE && op == OP_AND);
}

void sdb__type_comparison(const struct typing *t, struct expr *x)
{
    const struct comparison c = {t, sdb__comparison_orders(x)};
    unsigned column = 0;

    if (x->kind == EXPR_BINARY) {
        meet_difference(t, &x->left, &x->right);
        meet_difference(t, &x->right, &x->left);
        meet_pair(&c, &x->left, &x->right);
    } else if (!x->select) {
        meet_listed(&c, x);
    } else if (x->left->kind != EXPR_ROW) {
        meet_subquery(&c, &x->left, x->select, 0);
    } else {
        for (struct item *i = x->left->list.first; i; i = i->next)
            meet_subquery(&c, &i->expr, x->select, column++);
    }
    if (t->p->status == SDB_OK) sdb__time_resolve(t, x);
}
