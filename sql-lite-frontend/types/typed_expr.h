/* SPDX-License-Identifier: Apache-2.0 */
/*
 * typed_expr.h: finds the types of resolved expressions, and builds typed ones.
 *
 * Errors go to `p`. A function that takes `struct expr **` replaces the node instead of changing
 * it, because BETWEEN and GROUP BY share nodes.
 */
#ifndef SDB_SQL_TYPES_TYPED_EXPR_H
#define SDB_SQL_TYPES_TYPED_EXPR_H

#include "sql-lite-frontend/parse/parse.h"
#include "sql-lite-frontend/schema/strict.h"
#include "sql-lite-frontend/types/typed_ops.h"

/*
 * The `places` of a weak INTEGER, REAL or TEXT. A weak type describes the values of an expression,
 * but does not select an operator, a function or the type of a new column. Stored SQL depends on
 * that: `price * floor(n)` is a REAL, and `day + mod(n, 7)` adds days.
 */
enum { PLACES_OF_WEAK_TYPE = 254 };

static inline bool strict_is_weak(struct strict t) { return t.places == PLACES_OF_WEAK_TYPE; }

static inline struct strict strict_unless_weak(struct strict t)
{
    return strict_is_weak(t) ? strict_of(STRICT_NONE) : t;
}

/* x->strict, or else the SQLite type that the expression is known or likely to have. */
struct strict sdb__expr_type(const struct expr *x);
/* The same without weak types. Use it where the type selects what the expression computes. */
struct strict sdb__expr_strong_type(const struct expr *x);
/* INTEGER, REAL or TEXT with `flags`; no type for the other affinities. */
struct strict sdb__type_of_affinity(enum affinity affinity, uint8_t flags);
/* Whether a call has the built-in function of its name, or a variant with the same code. */
bool sdb__call_is_builtin(const struct expr *x);
/* Whether `x` calls a built-in function among `names`, which are each between spaces. */
bool sdb__expr_calls(const struct expr *x, const char *names);

/* Casts *at, unless its values already have the form of `to`. */
void sdb__expr_coerce(struct parse *p, struct expr **at, struct strict to);
/* Sets the type, and wraps a DECIMAL or INTERVAL so that it compares like such a column. */
void sdb__expr_set_type(struct parse *p, struct expr *x, struct strict type);
/* Undoes that wrapping. */
const struct expr *sdb__expr_without_wrapper(const struct expr *x);

struct expr *sdb__expr_clone(struct parse *p, const struct expr *x); /* only the root */
struct expr *sdb__expr_constant(struct parse *p, struct value v);
/* SQLite's CAST. */
struct expr *sdb__expr_plain_cast(struct parse *p, struct expr *x, enum affinity affinity);
/* An operation on 1 to 3 operands; the others are NULL. Constants are folded if that succeeds. */
struct expr *sdb__expr_typed_op(struct parse *p, enum typed_op op, struct strict type,
                                struct expr *first, struct expr *second, struct expr *third);
/* Whether a literal converts to a type. If so, *out is the converted value. */
bool sdb__literal_converts(struct parse *p, const struct expr *x, struct strict to,
                           struct value *out);

static inline bool expr_is_null_literal(const struct expr *x)
{
    return x->kind == EXPR_VALUE && x->value.type == VALUE_NULL;
}

static inline bool expr_is_text_literal(const struct expr *x)
{
    return x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT && !x->strict.type;
}

static inline bool expr_is_arithmetic(const struct expr *x)
{
    return (x->op >= OP_ADD && x->op <= OP_REM) || x->op == OP_NEGATE || x->op == OP_PLUS;
}

/* Whether the rules for sdb's own types apply to an operation on `x`, which may be NULL. */
static inline bool expr_is_typed(const struct expr *x)
{
    return x && (strict_is_own(x->strict) || x->strict.hint);
}

#endif
