/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_param.h: parameters that are bound with a type.
 *
 * Such a parameter has two values. Its plain value is what a program would bind for SQLite: the
 * text as given, a number, or the bytes of a vector. Its typed value is in the canonical form of
 * its type. Of n parameters, number i has them in slots i and n + i of the run.
 *
 * An expression reads the plain value until a rule gives it its type. The plan then depends on that
 * type, which is recorded here, and the statement is planned again when the type changes.
 *
 * In the standard dialect a parameter stands for a literal, so the rules may also ask what they
 * would see in one: its storage class, and the type that its text spells.
 */
#ifndef SDB_SQL_TYPES_TYPE_PARAM_H
#define SDB_SQL_TYPES_TYPE_PARAM_H

#include "sql-lite-frontend/types/typing.h"

enum { PARAM_VECTOR = 64 }; /* plus its enum embedding_format, as the type of a parameter */

struct bound_type {
    uint8_t type;    /* enum strict_type, or a vector; STRICT_NONE for a plain value */
    uint8_t storage; /* enum value_type of the plain value; VALUE_REAL for any DECIMAL but text */
    bool has_letter_t; /* a timestamp as in ISO 8601, which does not sort among SQLite's */
    uint8_t places;    /* of a DECIMAL, plus 1; 0 if it has too many digits for a fixed scale */
    struct strict nested; /* instead of `type`; the plain value of a list or struct is typed */
};

struct param_type {
    struct bound_type bound, planned;
    struct arena owner; /* of bound.nested */
    const struct value *value; /* the plain one */
    uint8_t planned_spelling;  /* what sdb__spelled_type returned for it */
    uint8_t storages_needed;   /* the plan tells these classes from all others: 1 << value_type */
    bool plan_needs_type, plan_needs_spelling, plan_needs_places;
    uint16_t unusual_classes;  /* of the values that need a plan of their own (param_literal.h) */
    struct value literal;      /* the value that has such a plan, in its arena; or NULL */
    struct strict limit;       /* a DECIMAL that must hold the value, if it has a precision */
    const struct param_match *matches; /* see sdb__params_are_equal; in the plan's arena */
    bool is_unbound;           /* the plan is the first, which is made before anything is bound */
    bool plan_is_incomplete;   /* see sdb__type_defer_error */
};

/* The type that a text spells, or STRICT_TEXT. Any other value has STRICT_NONE. */
enum strict_type sdb__spelled_type(const struct value *v);

/* For a parameter with unusual classes or matches: whether its plan serves the bound value. */
bool sdb__param_fits_plan(const struct param_type *param);

static inline bool is_spelled_number(enum strict_type spelled)
{
    return spelled != STRICT_BOOLEAN && strict_is_number(strict_of(spelled));
}

/* Whether a new value of the same type may need another plan. */
static inline bool param_type_depends_on_value(const struct param_type *param)
{
    return param->plan_is_incomplete || param->unusual_classes || param->matches ||
           param->plan_needs_spelling;
}

static inline bool param_type_has_changed(const struct param_type *param)
{
    const struct bound_type *bound = &param->bound, *planned = &param->planned;

    return param->plan_is_incomplete || bound->nested.nested != planned->nested.nested ||
           (param->plan_needs_type &&
            (bound->type != planned->type || bound->has_letter_t != planned->has_letter_t)) ||
           (param->plan_needs_places && bound->places != planned->places) ||
           (bound->storage != planned->storage &&
            param->storages_needed & (1U << bound->storage | 1U << planned->storage)) ||
           ((param->unusual_classes || param->matches) && !sdb__param_fits_plan(param)) ||
           (param->plan_needs_spelling &&
            sdb__spelled_type(param->value) != param->planned_spelling);
}

/* Records that the bound value has a list or struct type, and keeps that type alive. */
SDB_MUST_USE sdb_status sdb__param_set_nested(struct param_type *param, struct strict type);
/* Gives `x` its type if it is a parameter that has one, other than a vector, or passes one on. */
void sdb__type_param(struct parse *p, struct expr *x);
/* Whether `x` is a parameter that stands for the literal of its value. `x` may be NULL. */
bool sdb__param_is_literal(const struct parse *p, const struct expr *x);
/* Lets inference see what `x` is bound to, if it is a parameter without a type. `x` may be NULL. */
void sdb__type_param_storage(struct parse *p, struct expr *x);
/* Gives a parameter the type of the literal that it stands for. `x` may be anything, or NULL. */
void sdb__type_param_as_literal(struct parse *p, struct expr *x);
/* Whether `x` is a parameter that is bound to text. Other values do not change the plan. */
bool sdb__param_is_text(struct parse *p, const struct expr *x);
/* The state of `x` if it is a parameter that is bound without a type; otherwise NULL. */
struct param_type *sdb__param_without_type(struct parse *p, const struct expr *x);
/* Whether any parameter is bound to text such as '9.99'. */
bool sdb__params_spell_fraction(struct parse *p);
/* sdb__param_is_text for NULL. The first plan gets false, and the first step plans again. */
bool sdb__param_is_null(struct parse *p, const struct expr *x);
/* Types a parameter that is assigned to a TEXT column. Rows with NULL do not change the plan. */
void sdb__type_param_as_text(struct parse *p, struct expr *x);
/*
 * After the type rules have failed at `x`. The first plan has only guessed the types of parameters,
 * so there `x` becomes NULL, and the first step plans again and finds out.
 */
void sdb__type_defer_error(struct parse *p, struct expr *x);
/* sdb__spelled_type of a literal, or of a parameter without a type; else STRICT_NONE. */
enum strict_type sdb__param_spelled_type(const struct parse *p, const struct expr *x);
/* The same, but a parameter counts only in the standard dialect. */
enum strict_type sdb__expr_spelled_type(const struct parse *p, const struct expr *x);
/* A list or struct has its type wherever it is used. */
void sdb__type_nested_param(struct parse *p, struct expr *x);
/* The same for a vector, which also may be a branch of a CASE or coalesce(). */
void sdb__type_vector_param(struct parse *p, struct expr *x);
/* Beside `type` in a CASE or a compound, NULL, a number, or text that spells one takes it. */
void sdb__type_plain_param(struct parse *p, struct expr **at, struct strict type);
/* Gives their types to the parameters among the operands of `x`, where that matters. */
void sdb__type_param_operands(const struct typing *t, struct expr *x);
/* The same for the results that a statement returns. */
void sdb__type_param_results(const struct typing *t, struct select *core);
/* Sets `param_type` in the columns of any other select, and of the arms before it. */
void sdb__type_param_columns(struct parse *p, struct select *last);
/* Lets an integer column take all digits of a whole DECIMAL, also of a parameter. */
void sdb__type_assigned_integer(struct parse *p, struct expr **at);
/* The type that the parameter `x` is bound with, as in struct bound_type. */
unsigned sdb__param_bound_type(struct parse *p, const struct expr *x);
/* Whether `x` is a parameter that is bound with a type, and has not been given it yet. */
bool sdb__param_has_type(struct parse *p, const struct expr *x);
/* Whether `x` is a parameter that is bound to a number. */
bool sdb__param_is_number(struct parse *p, const struct expr *x);

#endif
