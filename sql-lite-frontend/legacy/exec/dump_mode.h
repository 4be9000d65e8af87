/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_mode.h: whether a transaction loads a text dump, which may hold what only old releases took.
 *
 * The exceptions for such a dump need PRAGMA loading_dump = ON, and each gives a warning that names
 * its table. Dumps of SQLite and of releases up to 0.5.0 lack the pragma. So a dump is *possible*
 * in a transaction that begins after foreign keys were turned off, with no write between. That
 * grants nothing, but an error then names the pragma.
 */
#ifndef SDB_SQL_LEGACY_EXEC_DUMP_MODE_H
#define SDB_SQL_LEGACY_EXEC_DUMP_MODE_H

#include "sql-lite-frontend/schema/connection.h"

#define DUMP_ADVICE "to load a dump that has this, run PRAGMA loading_dump = ON before it"

/* PRAGMA foreign_keys has been set, outside a transaction. */
void sdb__dump_note_foreign_keys(struct sdb_sql *sql);
/* PRAGMA dialect has been set for the main database. */
void sdb__dump_note_dialect(struct sdb_sql *sql, bool is_standard);
/* PRAGMA loading_dump. */
void sdb__dump_declare(struct sdb_sql *sql, bool is_dump);

static inline bool dump_is_loading(const struct sdb_sql *sql)
{
    return sql->dump.mode == DUMP_DECLARED && sql->is_explicit;
}

/* Whether the open transaction has created the table. */
bool sdb__table_is_new(const struct sdb_sql *sql, const struct table *table);
/*
 * Whether a dump is loading that has created `table`, which is NULL for a new view. If not, the
 * caller fails the statement, and its error names the pragma where a dump is possible.
 */
bool sdb__dump_grants(struct sdb_sql *sql, const struct table *table);
/* Warns that a table or view has been allowed `what`, which is refused outside a dump. */
void sdb__dump_warn(struct sdb_sql *sql, const char *name, const char *what);

#endif
