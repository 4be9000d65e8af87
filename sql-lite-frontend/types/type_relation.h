/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_relation.h: how two types compare and combine.
 *
 * This is the only such rule. Comparisons, IN, joins, CASE, set operations, parameters and sets of
 * files all ask it, and differ only in how they apply the answer.
 */
#ifndef SDB_SQL_TYPES_TYPE_RELATION_H
#define SDB_SQL_TYPES_TYPE_RELATION_H

#include "sql-lite-frontend/parse/sql_type.h"

enum type_relation {
    TYPES_UNRELATED, /* no value of one means a value of the other */
    TYPES_BY_VALUE,  /* one is text or unknown: each of its values converts, or does not */
    TYPES_COMMON     /* all values of both convert to one type */
};

/*
 * Symmetric. *out is the type in which the two are compared, without flags; STRICT_NONE if they are
 * unrelated. `out` may be NULL.
 */
enum type_relation sdb__type_relate(struct strict a, struct strict b, struct strict *out);

/* Whether all values of both types convert to one type, which is then *out. */
static inline bool sdb__type_common(struct strict a, struct strict b, struct strict *out)
{
    return sdb__type_relate(a, b, out) == TYPES_COMMON;
}

/* The DECIMAL that holds two others, and `carry` more digits. */
struct strict sdb__decimal_type_union(struct strict a, struct strict b, unsigned carry);
/* The type of a result with so many digits, computed from two decimals. */
struct strict sdb__decimal_result_type(struct strict a, struct strict b, int precision, int places);
/* The DECIMAL that holds all values of a number type. Its scale varies unless that is exact. */
struct strict sdb__decimal_type_for(struct strict number);

#endif
