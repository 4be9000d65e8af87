/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_param.c: where a parameter takes its type (type_param.h).
 *
 * It does so beside a typed value, in the statement's results, and wherever SQLite's meaning of its
 * plain value would be wrong. Beside the values of plain tables it stays plain, so that a program
 * finds what it stored there, and by the same indexes.
 *
 * A subquery passes parameters on as plain values, because they may be stored in the end. Its
 * column records their type in `param_type`, and is cast to it wherever a parameter would take it.
 */
#include "sql-lite-frontend/types/type_param.h"

#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/schema/schema.h"
#include "sql-lite-frontend/types/typed_value.h"

/* NULL: `x` is not a parameter that reads its plain value. */
static struct param_type *find_param(const struct parse *p, const struct expr *x)
{
    if (!p->param_types || !x || x->kind != EXPR_PARAM || x->column > p->params) return NULL;
    return &p->param_types[x->column - 1];
}

bool sdb__param_is_literal(const struct parse *p, const struct expr *x)
{
    return find_param(p, x) && x->is_standard;
}

static struct param_type *find_literal_param(const struct parse *p, const struct expr *x)
{
    return sdb__param_is_literal(p, x) ? find_param(p, x) : NULL;
}

static unsigned use_bound_type(struct param_type *param)
{
    param->plan_needs_type = true;
    param->planned.type = param->bound.type;
    param->planned.has_letter_t = param->bound.has_letter_t;
    return param->bound.type;
}

/* The type of a parameter, or of those that a subquery passes on as `x`. */
static unsigned given_type(const struct parse *p, const struct expr *x)
{
    struct param_type *param = find_param(p, x);

    return param ? use_bound_type(param) : x->param_type;
}

static bool is_scalar_type(unsigned type) { return type && type < PARAM_VECTOR; }

/* `classes` has a bit for each storage class that the caller tells from the others. */
static enum value_type use_bound_storage_among(struct param_type *param, unsigned classes)
{
    param->storages_needed |= (uint8_t)classes;
    param->planned.storage = param->bound.storage;
    return (enum value_type)param->bound.storage;
}

static enum value_type use_bound_storage(struct param_type *param)
{
    return use_bound_storage_among(param, UINT8_MAX);
}

void sdb__type_param(struct parse *p, struct expr *x)
{
    const struct param_type *param = find_param(p, x);
    struct strict type = strict_of(given_type(p, x));
    struct expr *cast;

    if (!is_scalar_type(type.type) || strict_is_own(x->strict)) return;
    if (type.type == STRICT_DECIMAL) type.flags = DECIMAL_COMPUTED;
    if (param) {
        x->column += p->params;
        sdb__expr_set_type(p, x, type);
        return;
    }
    cast = sdb__expr_clone(p, x);
    cast->param_type = STRICT_NONE;
    sdb__expr_coerce(p, &cast, type);
    if (p->status == SDB_OK) *x = *cast;
}

void sdb__type_param_storage(struct parse *p, struct expr *x)
{
    struct param_type *param = find_param(p, x);

    if (!param || use_bound_type(param)) return;
    /* Even a plain parameter's number must not sort after all numbers because it is text. */
    if (sdb__param_is_literal(p, x) || is_spelled_number(sdb__param_spelled_type(p, x)))
        x->value.type = (uint8_t)use_bound_storage(param);
}

void sdb__type_param_as_literal(struct parse *p, struct expr *x)
{
    struct param_type *param = find_literal_param(p, x);

    if (!param) return;
    sdb__type_param_storage(p, x);
    sdb__type_param(p, x);
    if (x->strict.type != STRICT_DECIMAL) return;
    /* The literal's precision would need a plan for each number of digits. */
    param->plan_needs_places = true;
    param->planned.places = param->bound.places;
    if (!param->bound.places) return;
    x->strict.precision = STRICT_PRECISION_PORTABLE;
    x->strict.places = (uint8_t)(param->bound.places - 1);
}

bool sdb__param_is_text(struct parse *p, const struct expr *x)
{
    struct param_type *param = find_literal_param(p, x);

    return param && use_bound_storage_among(param, 1U << VALUE_TEXT) == VALUE_TEXT;
}

bool sdb__param_is_null(struct parse *p, const struct expr *x)
{
    struct param_type *param = find_literal_param(p, x);

    if (!param || use_bound_storage_among(param, 1U << VALUE_NULL) != VALUE_NULL) return false;
    param->plan_is_incomplete |= param->is_unbound;
    return !param->is_unbound;
}

void sdb__type_param_as_text(struct parse *p, struct expr *x)
{
    const unsigned converted = 1U << VALUE_REAL | 1U << VALUE_BLOB;
    struct param_type *param = find_literal_param(p, x);

    if (param && use_bound_type(param))
        sdb__type_param(p, x);
    else if (param && 1U << use_bound_storage_among(param, converted) & converted)
        x->value.type = param->bound.storage;
}

void sdb__type_defer_error(struct parse *p, struct expr *x)
{
    if (p->status != SDB_INVALID || !p->param_types || !p->param_types->is_unbound || x->window)
        return;
    p->param_types->plan_is_incomplete = true;
    p->status = SDB_OK;
    p->wrong_at = NOWHERE;
    *x = (struct expr){.kind = EXPR_VALUE, .value = value_null(), .at = x->at};
}

static enum strict_type use_bound_spelling(struct param_type *param)
{
    param->plan_needs_spelling = true;
    param->planned_spelling = (uint8_t)sdb__spelled_type(param->value);
    return (enum strict_type)param->planned_spelling;
}

struct param_type *sdb__param_without_type(struct parse *p, const struct expr *x)
{
    struct param_type *param = find_param(p, x);

    return param && !use_bound_type(param) && !x->strict.type ? param : NULL;
}

bool sdb__params_spell_fraction(struct parse *p)
{
    for (int i = 0; p->param_types && i < p->params; i++) {
        const enum strict_type spelled = use_bound_spelling(&p->param_types[i]);

        if (spelled == STRICT_DECIMAL || spelled == STRICT_REAL) return true;
    }
    return false;
}

enum strict_type sdb__param_spelled_type(const struct parse *p, const struct expr *x)
{
    struct param_type *param = find_param(p, x);

    if (expr_is_text_literal(x)) return sdb__spelled_type(&x->value);
    if (!param || use_bound_type(param) || x->strict.type) return STRICT_NONE;
    return use_bound_spelling(param);
}

enum strict_type sdb__expr_spelled_type(const struct parse *p, const struct expr *x)
{
    if (x->kind == EXPR_PARAM && !sdb__param_is_literal(p, x)) return STRICT_NONE;
    return sdb__param_spelled_type(p, x);
}

void sdb__type_nested_param(struct parse *p, struct expr *x)
{
    const struct param_type *param = find_param(p, x);

    if (!param || !param->planned.nested.type || p->status != SDB_OK) return;
    p->status = sdb__nested_type_keep(p->arena, param->planned.nested);
    sdb__expr_set_type(p, x, param->planned.nested);
}

sdb_status sdb__param_set_nested(struct param_type *param, struct strict type)
{
    sdb__arena_reset(&param->owner);
    if (type.nested) TRY(sdb__nested_type_keep(&param->owner, type));
    param->bound.nested = type;
    return SDB_OK;
}

unsigned sdb__param_bound_type(struct parse *p, const struct expr *x)
{
    return given_type(p, x);
}

bool sdb__param_has_type(struct parse *p, const struct expr *x)
{
    return x->kind == EXPR_PARAM && given_type(p, x);
}

bool sdb__param_is_number(struct parse *p, const struct expr *x)
{
    struct param_type *param = find_param(p, x);

    return param && (use_bound_storage(param) == VALUE_INT || param->bound.storage == VALUE_REAL);
}

/* args[1] is the format of the elements in args[0]. */
static sdb_status tag_elements(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    struct embedding vector;

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_BLOB) return SDB_OK;
    TRY(sdb__embedding_read_raw((sdb_slice){out->data, out->size},
                                (enum embedding_format)args[1]->i, &vector));
    return sdb__embedding_tag(&vector, call->arena, out);
}

static void tag_column(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "vector", 2, 2, PURE, tag_elements};
    struct expr *format = sdb__expr_constant(p, value_int(x->param_type - PARAM_VECTOR));
    struct expr *call;

    x->param_type = STRICT_NONE;
    call = sdb__expr_internal_call(p, &f, sdb__expr_clone(p, x), strict_of(STRICT_ANY));
    if (p->status != SDB_OK) return;
    call->list = sdb__parse_add(p, call->list, format, (struct token){0});
    *x = *call;
}

void sdb__type_vector_param(struct parse *p, struct expr *x)
{
    unsigned position = 0;

    if (given_type(p, x) >= PARAM_VECTOR) {
        if (x->kind == EXPR_PARAM)
            x->column += p->params;
        else
            tag_column(p, x);
    }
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
    } else if (storage == VALUE_TEXT) {
        const struct strict spelled = strict_of(sdb__param_spelled_type(p, *at));

        if (strict_is_datetime(type) && strict_is_datetime(spelled))
            sdb__expr_coerce(p, at, spelled);
        else if (strict_is_own(type) && type.type != STRICT_JSON && !strict_is_nested(type) &&
                 (type.type == spelled.type ||
                  (type.type == STRICT_DECIMAL && spelled.type == STRICT_INTEGER)))
            sdb__expr_coerce(p, at, strict_of(type.type));
    }
}

/* ---- expressions that are made of parameters ------------------------------------------------ */

/* The parameters in an expression that has only parameters and literals as its values. */
struct given {
    struct strict type;       /* common to those that have one */
    struct param_type *param; /* the one that has it; NULL if there are several, or a subquery's */
    bool is_mixed;            /* some value does not have that type */
};

static void add_given_type(struct given *all, unsigned type, struct param_type *param)
{
    struct strict common = strict_of(type);

    all->param = all->type.type ? NULL : param;
    if (all->type.type && !sdb__type_common(all->type, common, &common))
        all->is_mixed = true;
    else
        all->type = strict_of(common.type);
}

/* A plain value fits a type if it is NULL, or a number beside a DECIMAL. */
static void add_plain_value(struct given *all, enum value_type storage)
{
    if (storage != VALUE_NULL && (storage > VALUE_REAL || all->type.type != STRICT_DECIMAL))
        all->is_mixed = true;
}

/* Returns false if `x` has other values. `checks` is for a second pass, which sets `is_mixed`. */
static bool add_given(const struct parse *p, const struct expr *x, bool checks, struct given *all)
{
    struct param_type *param = find_param(p, x);
    const unsigned type = given_type(p, x);
    unsigned position = 0;

    if (strict_is_own(x->strict)) return false;
    if (is_scalar_type(type)) {
        add_given_type(all, type, param);
        return true;
    }
    if (param || sdb__expr_is_literal(x)) {
        if (checks)
            add_plain_value(all, param ? use_bound_storage(param) : sdb__expr_literal(x).type);
        return true;
    }
    if (x->strict.type || !x->has_only_params) return false;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) (void)add_given(p, i->expr, checks, all);
    if (x->kind != EXPR_CASE && x->left) (void)add_given(p, x->left, checks, all);
    if (x->right) (void)add_given(p, x->right, checks, all);
    return true;
}

static bool is_given(const struct parse *p, const struct expr *x)
{
    return x && !strict_is_own(x->strict) &&
           (find_param(p, x) || is_scalar_type(x->param_type) || x->has_only_params ||
            sdb__expr_is_literal(x));
}

/* Its type is STRICT_NONE unless `x` is given, and has a parameter with a type. */
static struct given given_of(const struct parse *p, const struct expr *x)
{
    struct given all = {0};

    return x && add_given(p, x, false, &all) ? all : (struct given){0};
}

static void give_type(const struct typing *t, struct expr *x)
{
    unsigned position = 0;

    if (!is_given(t->p, x)) return;
    if (!x->has_only_params) {
        sdb__type_param(t->p, x);
        return;
    }
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) give_type(t, i->expr);
    if (x->kind != EXPR_CASE) give_type(t, x->left);
    give_type(t, x->right);
    x->has_only_params = false;
    if (!expr_is_arithmetic(x))
        sdb__type_choice(t, x);
    else if (expr_is_typed(x->left) || expr_is_typed(x->right))
        sdb__type_arithmetic(t, x);
}

/* Whether a DECIMAL may have more digits than a real, so that its plain value is text. */
static bool may_be_long(struct given given)
{
    return given.type.type == STRICT_DECIMAL &&
           (!given.param || use_bound_storage(given.param) == VALUE_TEXT);
}

/* Makes numbers of the long decimals among the branches of `x`, which also has other values. */
static void shorten_branches(struct parse *p, struct expr **at)
{
    struct expr *x = *at;
    unsigned position = 0;

    if (is_given(p, x)) {
        if (may_be_long(given_of(p, x))) *at = sdb__expr_plain_cast(p, x, AFFINITY_NUMERIC);
    } else if (!x->strict.type && sdb__expr_is_choice(x)) {
        for (struct item *i = x->list.first; i; i = i->next)
            if (sdb__choice_returns(x, position++)) shorten_branches(p, &i->expr);
        if (x->right) shorten_branches(p, &x->right);
    }
}

void sdb__type_assigned_integer(struct parse *p, struct expr **at)
{
    if (!(*at)->has_only_params && may_be_long(given_of(p, *at))) sdb__type_param(p, *at);
    sdb__operand_for_integer(p, at, false);
}

/* ---- operators ------------------------------------------------------------------------------ */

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

/* Whether text that is converted to `type` for an equality keeps the indexes that served it. */
static bool is_found_by_value(struct strict type, const struct expr *text)
{
    return type.type != STRICT_TIME && (type.type != STRICT_UUID || text->kind == EXPR_COLUMN);
}

/* Whether SQLite's comparison of the plain value with `other` could be wrong. */
static bool compares_by_type(const struct parse *p, struct given given, const struct expr *other,
                             bool orders)
{
    const struct strict declared = declared_type(other);
    const bool is_sure = is_certain(sdb__expr_type(other));

    if (strict_is_own(other->strict) || given_of(p, other).type.type) return true;
    if (p->is_standard && is_given(p, other) && sdb__expr_spelled_type(p, other) &&
        sdb__expr_spelled_type(p, other) != STRICT_TEXT)
        return true;
    if (p->is_standard && !is_given(p, other) && is_sure && declared.type == STRICT_TEXT &&
        (orders || is_found_by_value(given.type, other)))
        return true;
    if (given.type.type == STRICT_DECIMAL && sdb__expr_affinity(other) >= AFFINITY_NUMERIC)
        return is_sure && strict_is_integer(declared) && may_be_long(given);
    if (given.type.type == STRICT_DECIMAL)
        return declared.type == STRICT_TEXT || declared.type == STRICT_BLOB || may_be_long(given);
    if (given.param && given.param->bound.has_letter_t) return true;
    if (is_given(p, other)) return orders; /* ?1 = '' OR ... tests for an absent filter */
    if (orders || is_sure) {
        if (given.type.type == STRICT_INTERVAL ||
            sdb__type_relate(given.type, declared, NULL) == TYPES_UNRELATED)
            return true;
    }
    return strict_is_datetime(given.type) && other->kind != EXPR_COLUMN &&
           (other->strict.hint || is_sure);
}

static void type_compared(const struct typing *t, struct expr **at, const struct expr *other,
                          bool orders)
{
    const struct given given = given_of(t->p, *at);

    assert(*at && other);
    if (given.type.type && compares_by_type(t->p, given, other, orders))
        give_type(t, *at);
    else if (!is_given(t->p, *at) && declared_type(other).type != STRICT_TEXT)
        shorten_branches(t->p, at);
}

static void type_computed(const struct typing *t, struct expr *x, unsigned op,
                          const struct expr *other)
{
    const unsigned type = given_of(t->p, x).type.type;

    if (!type || type == STRICT_BOOLEAN) return;
    /* The plain value of a whole decimal is an integer, whose division would drop digits. */
    if (type != STRICT_DECIMAL || op == OP_DIV ||
        (other && !is_given(t->p, other) && is_certain(sdb__expr_strong_type(other))))
        give_type(t, x);
}

/* A branch of a CASE or coalesce(), beside one that is neither a parameter nor a literal. */
static void type_chosen(const struct typing *t, struct expr **at, const struct expr *other,
                        bool orders)
{
    const struct strict type = sdb__expr_strong_type(other);
    const unsigned own = given_of(t->p, *at).type.type;

    if (!own || own == STRICT_BOOLEAN) return;
    if (is_certain(type) && type.type != STRICT_TEXT)
        give_type(t, *at);
    else if (strict_is_number(declared_type(other)) ||
             sdb__expr_affinity(other) >= AFFINITY_NUMERIC || (orders && type.type != STRICT_TEXT))
        shorten_branches(t->p, at);
}

static void type_branches(const struct typing *t, struct expr *x)
{
    const struct expr *other = x->right && !is_given(t->p, x->right) ? x->right : NULL;
    const bool orders = sdb__expr_calls(x, " min max least greatest ");
    unsigned position = 0;

    for (const struct item *i = x->list.first; i && !other; i = i->next)
        if (sdb__choice_returns(x, position++) && !is_given(t->p, i->expr)) other = i->expr;
    position = 0;
    for (struct item *i = x->list.first; i; i = i->next) {
        if (!sdb__choice_returns(x, position++)) continue;
        if (other)
            type_chosen(t, &i->expr, other, orders);
        else if (orders)
            give_type(t, i->expr);
    }
    if (x->right && other) type_chosen(t, &x->right, other, orders);
    x->has_only_params = !other && !orders;
}

/* One column of the subquery of an IN, ANY or ALL. */
static void type_searched(const struct typing *t, struct expr **left, struct select *select,
                          unsigned column, bool orders)
{
    const struct fact *fact = &select->columns[column];
    const struct expr result = {.kind = EXPR_COLUMN, .strict = fact->strict,
                                .affinity = fact->own_affinity, .param_type = fact->param_type};
    struct expr ***slots;
    size_t count;

    type_compared(t, left, &result, orders);
    if (!is_scalar_type(result.param_type) ||
        !compares_by_type(t->p, given_of(t->p, &result), *left, orders))
        return;
    slots = sdb__column_slots(t->p, select, column, &count);
    for (size_t i = 0; i < count; i++) give_type(t, *slots[i]);
    if (count) sdb__column_set_type(select, column, sdb__type_unify(t, slots, count, true));
}

/* IN, ANY, BETWEEN, or the tests of a CASE with an operand. */
static void type_listed(const struct typing *t, struct expr *x)
{
    const bool has_results = sdb__expr_is_choice(x), orders = sdb__comparison_orders(x);
    unsigned column = 0;

    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        type_compared(t, &x->left, i->expr, orders);
        type_compared(t, &i->expr, x->left, orders);
    }
    if (!x->select) return;
    if (x->left->kind != EXPR_ROW && x->select->column_count)
        type_searched(t, &x->left, x->select, 0, orders);
    for (struct item *i = x->left->kind == EXPR_ROW ? x->left->list.first : NULL;
         i && column < x->select->column_count; i = i->next)
        type_searched(t, &i->expr, x->select, column++, orders);
}

void sdb__type_param_operands(const struct typing *t, struct expr *x)
{
    struct strict to;

    if (!t->p->param_types) return;
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        type_compared(t, &x->left, x->right, sdb__comparison_orders(x));
        type_compared(t, &x->right, x->left, sdb__comparison_orders(x));
    } else if (expr_is_arithmetic(x)) {
        type_computed(t, x->left, x->op, x->right);
        type_computed(t, x->right, x->op, x->left);
        x->has_only_params = is_given(t->p, x->left) && (!x->right || is_given(t->p, x->right)) &&
                             (given_of(t->p, x->left).type.type == STRICT_DECIMAL ||
                              given_of(t->p, x->right).type.type == STRICT_DECIMAL);
    } else if (x->kind == EXPR_CAST) {
        if (sdb__cast_target(x, &to) && strict_is_own(to)) give_type(t, x->left);
    } else if (x->kind == EXPR_SELECT) {
        if ((unsigned)x->column < x->select->column_count)
            x->param_type = x->select->columns[x->column].param_type;
    } else if (x->left && (x->kind == EXPR_IN || x->kind == EXPR_CASE)) {
        type_listed(t, x);
    } else if (sdb__expr_calls(x, " likely unlikely likelihood ")) {
        give_type(t, x->list.first->expr);
    }
    if (sdb__expr_is_choice(x)) type_branches(t, x);
}

/* ---- results -------------------------------------------------------------------------------- */

/* Lets inference see what a plain parameter holds, so that `units * ?` has a type without rows. */
static bool note_storage(void *p, struct expr *x)
{
    struct param_type *param = find_param(p, x);

    if (param) x->value.type = (uint8_t)use_bound_storage(param);
    return true;
}

void sdb__type_param_results(const struct typing *t, struct select *core)
{
    if (!t->p->param_types) return;
    for (struct item *i = core->result.first; i; i = i->next) {
        /* The cast must not change the name of the result. */
        if (i->expr->kind == EXPR_COLUMN && is_scalar_type(i->expr->param_type) && !i->name)
            i->name = i->expr->name;
        give_type(t, i->expr);
        if (!i->expr->strict.type) (void)sdb__expr_walk(i->expr, note_storage, t->p);
    }
    for (struct rows *row = core->values; row; row = row->next)
        for (struct item *i = row->items.first; i; i = i->next) give_type(t, i->expr);
}

static uint8_t param_type_of_slots(const struct parse *p, struct expr **const *slots, size_t count)
{
    const unsigned first = count ? given_type(p, *slots[0]) : STRICT_NONE;
    struct given all = {0};
    size_t same = 0;

    while (first >= PARAM_VECTOR && same < count && given_type(p, *slots[same]) == first) same++;
    if (same && same == count) return (uint8_t)first;
    for (size_t i = 0; i < count; i++)
        if (!add_given(p, *slots[i], false, &all)) return STRICT_NONE;
    for (size_t i = 0; i < count && all.type.type; i++) (void)add_given(p, *slots[i], true, &all);
    return all.is_mixed ? (uint8_t)STRICT_NONE : all.type.type;
}

void sdb__type_param_columns(struct parse *p, struct select *last)
{
    const struct item *item = last->values ? last->values->items.first : last->result.first;

    if (!p->param_types || last->is_stored) return;
    for (unsigned column = 0; item && p->status == SDB_OK; column++, item = item->next) {
        size_t count = 0;
        const bool may_have_type = is_given(p, item->expr) || item->expr->param_type;
        struct expr ***slots = may_have_type ? sdb__column_slots(p, last, column, &count) : NULL;
        const uint8_t type = param_type_of_slots(p, slots, count);

        for (struct select *arm = last; arm; arm = arm->before)
            arm->columns[column].param_type = type;
    }
}
