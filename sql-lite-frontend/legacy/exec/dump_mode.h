/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_mode.h: whether a transaction loads a text dump, which may hold what only old releases took.
 *
 * A dump that needs this says PRAGMA loading_dump = ON. Those of SQLite and of releases up to 0.5.0
 * have no such statement. So a dump is also *possible* in a transaction that begins after foreign
 * keys were turned off, with no write between. Only the meaning of statements counts, not their
 * spelling. Each exception gives a warning that names its table.
 */
#ifndef SDB_SQL_LEGACY_EXEC_DUMP_MODE_H
#define SDB_SQL_LEGACY_EXEC_DUMP_MODE_H

#include "sql-lite-frontend/schema/connection.h"

/* PRAGMA foreign_keys has been set, outside a transaction. */
void sdb__dump_note_foreign_keys(struct sdb_sql *sql);
/* PRAGMA dialect has been set for the main database. */
void sdb__dump_note_dialect(struct sdb_sql *sql, bool is_standard);
/* PRAGMA loading_dump. OFF also rules out a possible dump. */
void sdb__dump_declare(struct sdb_sql *sql, bool is_dump);

static inline bool dump_is_loading(const struct sdb_sql *sql)
{
    return sql->dump.mode != DUMP_NONE && sql->is_explicit;
}

/* Whether the open transaction has created the table. */
bool sdb__table_is_new(const struct sdb_sql *sql, const struct table *table);
/* Whether a dump is loading, and its transaction has created the table. */
bool sdb__dump_has_table(const struct sdb_sql *sql, const struct table *table);
/* Warns that a table or view has been allowed `what`, which is refused outside a dump. */
void sdb__dump_warn(struct sdb_sql *sql, const char *name, const char *what);

#endif
