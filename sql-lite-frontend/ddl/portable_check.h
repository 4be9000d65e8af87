/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_check.h: whether a definition means the same in a copy for SQLite.
 *
 * SQLite lacks sdb's own types, so the copy holds their values as numbers and text. A view,
 * trigger, index, CHECK or generated column is copied as it is written, and SQLite would compute
 * `day + 30` or `price * 3` on those plain values.
 */
#ifndef SDB_SQL_DDL_PORTABLE_CHECK_H
#define SDB_SQL_DDL_PORTABLE_CHECK_H

#include <sdb/sql.h>

#include "sql-lite-frontend/parse/sql_type.h"

enum { PORTABLE_DIGITS_MAX = 15 };

/* Whether the copy holds a DECIMAL as a REAL, which keeps its digits and its order. */
static inline bool decimal_is_portable(struct strict type)
{
    return type.precision && type.precision <= PORTABLE_DIGITS_MAX;
}

/*
 * Checks the CREATE statement of a table, index, view or trigger of the main database.
 * SDB_INVALID: SQLite could give other answers; the message names the object, operand and type.
 * `host` is a running query: it keeps the schema current, and triggers are planned within it.
 */
SDB_MUST_USE sdb_status sdb__portable_check(sdb_stmt *host, const char *definition);

#endif
