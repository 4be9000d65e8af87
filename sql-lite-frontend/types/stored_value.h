/* SPDX-License-Identifier: Apache-2.0 */
/* stored_value.h: the values that a typed column accepts, and the form in which it stores them. */
#ifndef SDB_SQL_TYPES_STORED_VALUE_H
#define SDB_SQL_TYPES_STORED_VALUE_H

#include "sql-lite-frontend/schema/vector_column.h"

/* For a value that does not fit a column of an UNCHECKED table. SDB_END: it is refused too. */
SDB_MUST_USE sdb_status sdb__unchecked_take(struct strict type, struct arena *arena,
                                            struct value *value);

/* Casts a value to the type of a column of a standard table. SDB_END: it does not convert. */
SDB_MUST_USE sdb_status sdb__converting_take(const struct column *column, struct arena *arena,
                                             struct value *value);

/* Casts text to a list or struct type. SDB_END comes with a message. */
SDB_MUST_USE sdb_status sdb__nested_take(struct strict type, struct arena *arena,
                                         struct value *value);

/* sdb__strict_take for any column. For a vector, SDB_END comes with a message. */
SDB_MUST_USE static inline sdb_status column_take(const struct column *column, struct arena *arena,
                                                  struct value *value)
{
    struct embedding type;
    sdb_status status;

    if (!column_is_vector(column, &type)) {
        if (column->strict.nested) return sdb__nested_take(column->strict, arena, value);
        if (column->converts) return sdb__converting_take(column, arena, value);
        status = sdb__strict_take(column->strict, arena, value);
        if (status != SDB_END || !column->is_unchecked) return status;
        return sdb__unchecked_take(column->strict, arena, value);
    }
    status = sdb__embedding_cast(&type, arena, value);
    return status == SDB_INVALID ? SDB_END : status;
}

/* After SDB_END from column_take: fails with SDB_CONSTRAINT, and says why the value is refused. */
SDB_MUST_USE sdb_status sdb__column_refuse(const struct table *table, const struct column *column,
                                           const struct value *value);

/* Whether its declared type limits the values of a column although the table is not STRICT. */
static inline bool column_is_checked(const struct column *column)
{
    return column_checks_vectors(column);
}

/* Checks a value against such a type, and does not convert it. SDB_END comes with a message. */
SDB_MUST_USE static inline sdb_status column_check(const struct column *column, struct arena *arena,
                                                   struct value value)
{
    return sdb__vector_column_check(column, arena, value);
}

#endif
