/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_value.h: converts a value on its way into a column.
 *
 * A column is a type and a policy, which schema/define.c derives from the options of its table. The
 * policy decides what happens to a value that the type cannot hold as it is:
 *
 *     POLICY_KEEP    stored without loss   columns without a type, and UNCHECKED tables
 *     POLICY_REFUSE  an error              STRICT, TYPED and series tables
 *     POLICY_ROUND   cast, as by ::        standard columns, and all lists and structs
 *
 * Every writer calls column_convert(), and knows nothing else about these kinds of table.
 */
#ifndef SDB_SQL_TYPES_STORED_VALUE_H
#define SDB_SQL_TYPES_STORED_VALUE_H

#include "sql-lite-frontend/schema/vector_column.h"

/* column_convert() for a column that has a type. */
SDB_MUST_USE sdb_status sdb__column_convert_typed(const struct column *column, struct arena *arena,
                                                  struct value *value);

/* Gives a value the form in which the column stores it. SDB_END: the column refuses it. */
SDB_MUST_USE static inline sdb_status column_convert(const struct column *column,
                                                     struct arena *arena, struct value *value)
{
    if (!column->strict.type)
        return sdb__value_apply(arena, (enum affinity)column->affinity, value);
    return sdb__column_convert_typed(column, arena, value);
}

/* Directly after SDB_END from column_convert(): fails with SDB_CONSTRAINT, and gives the reason. */
SDB_MUST_USE sdb_status sdb__column_refuse(const struct table *table, const struct column *column,
                                           const struct value *value);

#endif
