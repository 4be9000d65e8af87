/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_param.c: where a parameter takes its type (type_param.h).
 *
 * It does so beside a typed value, in a result column, and wherever SQLite's meaning of its plain
 * value would be wrong. Beside the values of plain tables it stays plain, so that a program finds
 * what it stored there, and by the same indexes.
 */
#include "sql-lite-frontend/types/type_param.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"

/* NULL: `x` is not a parameter that reads its plain value. */
static struct param_type *find_param(const struct parse *p, const struct expr *x)
{
    if (!p->param_types || !x || x->kind != EXPR_PARAM || x->column > p->params) return NULL;
    return &p->param_types[x->column - 1];
}

static enum strict_type use_bound_type(struct param_type *param)
{
    param->plan_needs_type = true;
    param->planned.type = param->bound.type;
    return (enum strict_type)param->bound.type;
}

static enum value_type use_bound_storage(struct param_type *param)
{
    param->plan_needs_storage = true;
    param->planned.storage = param->bound.storage;
    return (enum value_type)param->bound.storage;
}

void sdb__type_param(struct parse *p, struct expr *x)
{
    struct param_type *param = find_param(p, x);
    struct strict type = strict_of(param ? use_bound_type(param) : STRICT_NONE);

    if (!strict_is_own(type)) return;
    if (type.type == STRICT_DECIMAL) type.flags = DECIMAL_COMPUTED;
    x->column += p->params;
    sdb__expr_set_type(p, x, type);
}

void sdb__type_vector_param(struct parse *p, struct expr *x)
{
    struct param_type *param = find_param(p, x);
    unsigned position = 0;

    if (param && use_bound_type(param) == STRICT_BLOB) x->column += p->params;
    if (!p->param_types || !sdb__expr_is_choice(x)) return;
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) sdb__type_vector_param(p, i->expr);
    if (x->right) sdb__type_vector_param(p, x->right);
}

void sdb__type_plain_param(struct parse *p, struct expr **at, struct strict type)
{
    struct param_type *param = find_param(p, *at);
    enum value_type storage;

    if (!param) return;
    storage = use_bound_storage(param);
    if (storage == VALUE_NULL) {
        *at = sdb__expr_constant(p, value_null());
    } else if (type.type == STRICT_DECIMAL && storage <= VALUE_REAL) {
        sdb__expr_coerce(p, at, storage == VALUE_INT
                                    ? sdb__decimal_type_for(strict_of(STRICT_INTEGER))
                                    : strict_of(STRICT_DECIMAL));
    }
}

/* ---- operands that are parameters ----------------------------------------------------------- */

/*
 * Whether `x` is a parameter or a literal, or chooses among those. If so, and one of them has a
 * type, *out is the first such parameter.
 */
static bool is_given(const struct parse *p, const struct expr *x, struct param_type **out)
{
    struct param_type *param = find_param(p, x);
    unsigned position = 0;

    if (param && strict_is_own(strict_of(use_bound_type(param))) && !*out) *out = param;
    if (param || sdb__expr_is_literal(x)) return true;
    if (x->strict.type || !x->list.first || !sdb__expr_is_choice(x)) return false;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++) && !is_given(p, i->expr, out)) return false;
    return !x->right || is_given(p, x->right, out);
}

static struct param_type *typed_param_of(const struct parse *p, const struct expr *x)
{
    struct param_type *param = NULL;

    return x && is_given(p, x, &param) ? param : NULL;
}

static void give_type(const struct typing *t, struct expr *x)
{
    const struct param_type *param = typed_param_of(t->p, x);
    unsigned position = 0;

    if (!param) return;
    if (x->kind == EXPR_PARAM) {
        sdb__type_param(t->p, x);
        return;
    }
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) give_type(t, i->expr);
    if (x->right) give_type(t, x->right);
    sdb__type_choice(t, x);
}

static bool is_given_or_typed(const struct parse *p, const struct expr *x)
{
    struct param_type *ignored = NULL;

    return strict_is_own(x->strict) || is_given(p, x, &ignored);
}

static bool is_certain(struct strict type)
{
    return !strict_is_dynamic(type) && !(type.flags & TYPE_UNCERTAIN);
}

/* The type that an operand has, or that a plain table declares for it. */
static struct strict declared_type(const struct expr *x)
{
    struct strict type = sdb__expr_type(x);

    type.flags = 0;
    return !type.type && expr_is_arithmetic(x) && x->op != OP_PLUS ? strict_of(STRICT_REAL) : type;
}

/* Whether SQLite's comparison of the plain value with `other` could be wrong. */
static bool compares_by_type(const struct parse *p, struct param_type *param,
                             const struct expr *other)
{
    const struct strict type = strict_of(param->bound.type), declared = declared_type(other);

    if (is_given_or_typed(p, other) || type.type == STRICT_INTERVAL ||
        sdb__type_relate(type, declared, NULL) == TYPES_UNRELATED)
        return true;
    if (type.type == STRICT_DECIMAL)
        return sdb__expr_affinity(other) < AFFINITY_NUMERIC &&
               (declared.type == STRICT_TEXT || use_bound_storage(param) == VALUE_TEXT);
    return strict_is_datetime(type) && other->kind != EXPR_COLUMN &&
           (other->strict.hint || is_certain(sdb__expr_type(other)));
}

/* The text of an interval has no useful order, but finds what it stored in a plain column. */
static bool finds_stored_interval(const struct expr *test, const struct param_type *param,
                                  const struct expr *other)
{
    const bool orders = test->kind == EXPR_BINARY ? test->op >= OP_LT && test->op <= OP_GE
                                                  : test->op == OP_AND;

    return param->bound.type == STRICT_INTERVAL && !orders && other->kind == EXPR_COLUMN &&
           !is_certain(sdb__expr_type(other));
}

static void type_compared(const struct typing *t, const struct expr *test, struct expr *x,
                          const struct expr *other)
{
    struct param_type *param = typed_param_of(t->p, x);

    if (param && !finds_stored_interval(test, param, other) && compares_by_type(t->p, param, other))
        give_type(t, x);
}

static void type_computed(const struct typing *t, struct expr *x, unsigned op,
                          const struct expr *other)
{
    const struct param_type *param = typed_param_of(t->p, x);

    if (!param || param->bound.type == STRICT_BOOLEAN) return;
    /* The plain value of a whole decimal is an integer, whose division would drop digits. */
    if (param->bound.type != STRICT_DECIMAL || !other || op == OP_DIV ||
        is_given_or_typed(t->p, other) || is_certain(sdb__expr_strong_type(other)))
        give_type(t, x);
}

/* A branch of a CASE or coalesce(), beside one that is neither a parameter nor a literal. */
static void type_chosen(const struct typing *t, struct expr **at, const struct expr *other)
{
    struct param_type *param = typed_param_of(t->p, *at);
    const struct strict type = sdb__expr_strong_type(other);

    if (!param || param->bound.type == STRICT_BOOLEAN) return;
    if (is_certain(type) && type.type != STRICT_TEXT)
        give_type(t, *at);
    else if (param->bound.type == STRICT_DECIMAL && use_bound_storage(param) == VALUE_TEXT &&
             (strict_is_number(declared_type(other)) ||
              sdb__expr_affinity(other) >= AFFINITY_NUMERIC))
        *at = sdb__expr_plain_cast(t->p, *at, AFFINITY_NUMERIC);
}

static void type_branches(const struct typing *t, struct expr *x)
{
    struct param_type *ignored = NULL;
    const struct expr *other = x->right && !is_given(t->p, x->right, &ignored) ? x->right : NULL;
    unsigned position = 0;

    for (const struct item *i = x->list.first; i && !other; i = i->next)
        if (sdb__choice_returns(x, position++) && !is_given(t->p, i->expr, &ignored))
            other = i->expr;
    position = 0;
    for (struct item *i = x->list.first; i && other; i = i->next)
        if (sdb__choice_returns(x, position++)) type_chosen(t, &i->expr, other);
    if (x->right && other) type_chosen(t, &x->right, other);
}

/* The list of IN, the bounds of BETWEEN, or the tests of a CASE with an operand. */
static void type_listed(const struct typing *t, struct expr *x)
{
    const bool has_results = sdb__expr_is_choice(x);

    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        type_compared(t, x, x->left, i->expr);
        type_compared(t, x, i->expr, x->left);
    }
    if (x->select && x->select->column_count == 1) {
        const struct fact *fact = x->select->columns;

        type_compared(t, x, x->left, &(struct expr){.kind = EXPR_COLUMN, .strict = fact->strict,
                                                    .affinity = fact->own_affinity});
    }
}

void sdb__type_param_operands(const struct typing *t, struct expr *x)
{
    if (!t->p->param_types) return;
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        type_compared(t, x, x->left, x->right);
        type_compared(t, x, x->right, x->left);
    } else if (expr_is_arithmetic(x)) {
        type_computed(t, x->left, x->op, x->right);
        type_computed(t, x->right, x->op, x->left);
    } else if (x->kind == EXPR_CAST) {
        struct strict to;

        if (sdb__cast_target(x, &to) && strict_is_own(to)) give_type(t, x->left);
    } else if (x->left && (x->kind == EXPR_IN || x->kind == EXPR_CASE)) {
        type_listed(t, x);
    }
    if (sdb__expr_is_choice(x)) type_branches(t, x);
}

/* Any subquery or CTE of such a statement may supply the values that it stores. */
static bool stores_in_plain_table(const struct statement *s)
{
    const struct table *table = s && s->change ? s->change->table->table : NULL;

    return table && s->kind != STATEMENT_DELETE && !table->strict && !table->is_typed;
}

void sdb__type_param_results(const struct typing *t, struct select *core)
{
    if (!t->p->param_types || core->has_plain_params || stores_in_plain_table(t->p->statement))
        return;
    for (struct item *i = core->result.first; i; i = i->next) give_type(t, i->expr);
    for (struct rows *row = core->values; row; row = row->next)
        for (struct item *i = row->items.first; i; i = i->next) give_type(t, i->expr);
}
