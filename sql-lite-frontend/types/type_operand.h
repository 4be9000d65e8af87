/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_operand.h: operands of a comparison whose values, not their type, decide what they mean.
 *
 * Text, JSON and untyped values are converted one by one. A value that does not convert equals
 * nothing, and an ordering comparison refuses it, because SQLite would order it by storage class.
 */
#ifndef SDB_SQL_TYPES_TYPE_OPERAND_H
#define SDB_SQL_TYPES_TYPE_OPERAND_H

#include "sql-lite-frontend/types/typing.h"

/*
 * Wraps *at, which is compared with a value of `type`. That is any number, a BOOLEAN, a date or
 * timestamp, a UUID, or JSON.
 */
void sdb__operand_convert(struct parse *p, struct expr **at, struct strict type, bool orders);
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
