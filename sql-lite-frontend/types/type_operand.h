/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_operand.h: operands of a comparison whose values, not their type, decide what they mean.
 *
 * Text, JSON and untyped values are converted one by one. A value that does not convert equals
 * nothing, and an ordering comparison refuses it, because SQLite would order it by storage class.
 */
#ifndef SDB_SQL_TYPES_TYPE_OPERAND_H
#define SDB_SQL_TYPES_TYPE_OPERAND_H

#include "sql-lite-frontend/types/spelled_keys.h"
#include "sql-lite-frontend/types/typing.h"

/* What a comparison does with a value that does not convert. */
enum operand_check {
    OPERAND_ACCEPTED,       /* it is a test for equality */
    OPERAND_REFUSED,        /* unless it stands for a missing bound, like the 0 in ifnull(day, 0) */
    OPERAND_CHECKS
};

/*
 * Wraps *at, which is compared with a value of `type`. That is any number, a BOOLEAN, a date or
 * timestamp, a UUID, or JSON.
 */
void sdb__operand_convert(struct parse *p, struct expr **at, struct strict type,
                          enum operand_check check);
/*
 * Makes `*time < *number` and the like compare the sign of their difference with 0. *time is
 * converted as for a number, unless *number is an open bound, before which no time sorts.
 */
void sdb__operand_order_with_number(struct parse *p, struct expr **time, struct expr **number);
/*
 * Whether a call runs while a dump is loading. Earlier releases refused no value in a definition,
 * so a dump can have rows that are refused now.
 */
bool sdb__call_loads_dump(const struct call *call);
/* Whether it is a literal such as 0, which programs write for "before all other values". */
bool sdb__operand_is_lowest_bound(const struct expr *x);
/* Whether it is a conversion that refuses no value. */
bool sdb__operand_is_respelling(const struct expr *x);
/* What `x` converts to a number, or NULL. Only text is changed by that. */
const struct expr *sdb__operand_number_input(const struct expr *x);
/* Whether it is a conversion to a date or timestamp. */
bool sdb__operand_is_time(const struct expr *x);
/* If `x` converts a column whose index can be searched for the results, sets *out_column. */
enum spelling sdb__operand_spelling(const struct expr *x, const struct expr **out_column);
/* Makes a call of nullif() compare its operands as values of `type`, where both convert. */
void sdb__operand_nullif(struct parse *p, struct expr *call, struct strict type);
/*
 * Lets the DECIMAL at *at meet an integer exactly, if it can have more digits than a real. A whole
 * one becomes an integer. With `compares`, any other becomes a real between the same two integers.
 */
void sdb__operand_for_integer(struct parse *p, struct expr **at, bool compares);
/* Makes JSON at *at an untyped value: its number, its word, or its string without the quotes. */
void sdb__operand_read_json(struct parse *p, struct expr **at);

#endif
