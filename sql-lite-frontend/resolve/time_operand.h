/* SPDX-License-Identifier: Apache-2.0 */
/* time_operand.h: converts what is compared with a date or a timestamp, or refuses it. */
#ifndef SDB_SQL_RESOLVE_TIME_OPERAND_H
#define SDB_SQL_RESOLVE_TIME_OPERAND_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Flags beside the enum strict_type in the `strict` of an expression or a fact. */
enum {
    TIME_OF_SERIES = 0x40, /* its values are written as by sdb__time_format() */
    TIME_UNCHECKED = 0x80  /* times in any form, as in a column table that is not STRICT */
};

static inline uint8_t strict_without_flags(uint8_t strict)
{
    return (uint8_t)(strict & ~(TIME_OF_SERIES | TIME_UNCHECKED));
}

/* The `strict` of a reference to a column. */
uint8_t sdb__time_column_type(const struct table *table, const struct column *column);

/* Rewrites the operands of a resolved comparison, IN or CASE. Other expressions stay the same. */
void sdb__time_resolve(struct parse *p, struct expr *x);

/*
 * Turns a text into the stored form of a STRICT TIMESTAMP. The year comes first, and leading zeros
 * are optional. With `allows_period`, 2024 and 2024-03 mean the start of that year or month.
 * SDB_END: it is not a time, and is unchanged.
 */
SDB_MUST_USE sdb_status sdb__time_literal_parse(struct arena *arena, bool allows_period,
                                                struct value *v);

#endif
