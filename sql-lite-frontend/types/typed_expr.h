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

/* x->strict, or else the SQLite type that the expression is known or likely to have. */
struct strict sdb__expr_type(const struct expr *x);
/* Whether `x` calls a built-in function among `names`, which are each between spaces. */
bool sdb__expr_calls(const struct expr *x, const char *names);

/* Casts *at, unless its values already have the form of `to`. */
void sdb__expr_coerce(struct parse *p, struct expr **at, struct strict to);
/* Sets the type, and wraps a DECIMAL or INTERVAL so that it compares like such a column. */
void sdb__expr_set_type(struct parse *p, struct expr *x, struct strict type);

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
