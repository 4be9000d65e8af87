/* SPDX-License-Identifier: Apache-2.0 */
/*
 * typed_ops.h: the operations that the resolver substitutes for operators on sdb's own types.
 *
 * SQL cannot call them by name. In a plan each is an EXPR_CALL whose function is an element of
 * sdb__typed_ops, and whose `strict` is the result type. A NULL argument gives NULL.
 */
#ifndef SDB_SQL_TYPES_TYPED_OPS_H
#define SDB_SQL_TYPES_TYPED_OPS_H

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/parse/sql_type.h"

enum typed_op {
    TYPED_CAST, TYPED_TRY_CAST, /* (value, typed_cast_code()) */
    TYPED_ERROR,                /* (message): fails */
    TYPED_REQUIRE_NUMBER,
    TYPED_DECIMAL_ADD, TYPED_DECIMAL_SUB, TYPED_DECIMAL_MUL, TYPED_DECIMAL_REM, TYPED_DECIMAL_ABS,
    /* (decimal [, places]), in the order of enum decimal_rounding */
    TYPED_DECIMAL_ROUND, TYPED_DECIMAL_TRUNC, TYPED_DECIMAL_FLOOR, TYPED_DECIMAL_CEIL,
    TYPED_DATE_ADD, TYPED_DATE_SUB, /* (date, days) */
    TYPED_DATE_DIFF,
    TYPED_TIME_ADD, TYPED_TIME_SUB, /* (date, time or timestamp, interval, result type) */
    TYPED_TIME_DIFF,
    TYPED_INTERVAL_ADD, TYPED_INTERVAL_SUB, TYPED_INTERVAL_MUL, TYPED_INTERVAL_DIV,
    TYPED_TO_MICROS, TYPED_FROM_MICROS,     /* (value, its temporal type) */
    TYPED_INTERVAL_SUM, TYPED_INTERVAL_AVG, /* aggregates */
    TYPED_OP_COUNT
};

extern const struct function sdb__typed_ops[TYPED_OP_COUNT];

static inline int64_t typed_cast_code(struct strict from, struct strict to)
{
    const int source = from.flags & TYPE_UNCERTAIN ? STRICT_NONE : from.type;

    return source << 24 | to.type << 16 | to.precision << 8 | to.places;
}

#endif
