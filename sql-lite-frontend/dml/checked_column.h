/* SPDX-License-Identifier: Apache-2.0 */
/*
 * checked_column.h: columns that store values unconverted, but refuse some new ones.
 *
 * Their declaration promises something that SQLite, or an earlier release, did not enforce. Stored
 * rows may therefore fail the check, and stay readable.
 */
#ifndef SDB_SQL_DML_CHECKED_COLUMN_H
#define SDB_SQL_DML_CHECKED_COLUMN_H

#include "sql-lite-frontend/schema/schema.h"

enum column_check {
    COLUMN_UNCHECKED,
    COLUMN_CHECK_VECTOR,  /* schema/vector_column.h */
    COLUMN_CHECK_SERIAL,  /* a SERIAL that numbers no rows refuses NULL */
    COLUMN_CHECK_SPATIAL, /* a value must be the declared geometry or geography */
    COLUMN_CHECK_INTERVAL /* a generated column without a type would order its intervals as text */
};

#define UNTYPED_INTERVAL_PROBLEM                                                                   \
    "an INTERVAL would compare as text in a column without a type; declare the column INTERVAL, "  \
    "or cast the value to TEXT"

/* The check that the declared type calls for. It is never COLUMN_CHECK_INTERVAL. */
enum column_check sdb__column_declared_check(const struct table *table, unsigned column);
/* The check of a column of a table in `schema`. */
SDB_MUST_USE sdb_status sdb__column_find_check(struct arena *arena, const struct schema *schema,
                                               const struct table *table, unsigned column,
                                               enum column_check *out);
/* SDB_END, with a message that names the cause: the column refuses the value. */
SDB_MUST_USE sdb_status sdb__column_run_check(enum column_check check, const struct column *column,
                                              struct arena *arena, struct value value);
/* Checks the value that existing rows read in an added column. SDB_CONSTRAINT: it is refused. */
SDB_MUST_USE sdb_status sdb__column_check_default(enum column_check check,
                                                  const struct table *table,
                                                  const struct column *column, struct arena *arena);

#endif
