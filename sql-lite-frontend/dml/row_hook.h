/* SPDX-License-Identifier: Apache-2.0 */
/* row_hook.h: calls the connection's pre-update hook (sdb_sql_before_row). */
#ifndef SDB_SQL_DML_ROW_HOOK_H
#define SDB_SQL_DML_ROW_HOOK_H

#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/connection.h"

/* `old` is NULL for an insert, and is followed by its rowid. `row` is w->row, or NULL. */
SDB_MUST_USE sdb_status sdb__row_hook_write(const struct writer *w, const struct value *old,
                                            const struct value *row);
SDB_MUST_USE sdb_status sdb__row_hook_blob(struct sdb_sql *sql, const struct table *table,
                                           const struct value *old, int64_t rowid, int column);

/*
 * SQLite would report a change of a virtual table through its shadow tables. So a connection with
 * SQLite's callbacks (sdb_sql_on_sqlite_access) gets an update whose rows have no columns.
 */
void sdb__row_hook_virtual(const struct writer *w);

static inline sdb_status row_hook(const struct writer *w, const struct value *old,
                                  const struct value *row)
{
    return w->eval.run->sql->hooks.before_row ? sdb__row_hook_write(w, old, row) : SDB_OK;
}

#endif
