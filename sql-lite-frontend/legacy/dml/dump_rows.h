/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_rows.h: loads the rows of a text dump that an earlier release accepted and this one refuses.
 *
 * Such rows have keys that are equal only now, such as two spellings of a TIMESTAMP, or fail a
 * CHECK whose result has changed. A dump has no header, so it is known by its form:
 *
 *     PRAGMA foreign_keys=OFF;
 *     BEGIN TRANSACTION;
 *     CREATE TABLE t(...);
 *     INSERT INTO "t" VALUES(...);   one row, without parameters
 *     CREATE UNIQUE INDEX ...;
 *
 * The exceptions apply to these last two statements, for tables that the transaction has created.
 * They end with any other write to such a table. The key then takes a form that can hold the rows.
 */
#ifndef SDB_SQL_LEGACY_DML_DUMP_ROWS_H
#define SDB_SQL_LEGACY_DML_DUMP_ROWS_H

#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/connection.h"

/* Sets sql->loads_dump if the PRAGMA is the first line of a dump. */
void sdb__dump_note_pragma(struct sdb_sql *sql, const char *pragma);
/* While that is set, notes the form of a top-level statement that is about to write. */
void sdb__dump_note_statement(const struct sdb_stmt *stmt);

/* Whether the transaction that follows a dump's first line has created the table. */
bool sdb__dump_has_table(const struct sdb_sql *sql, const struct table *table);

/* Whether the exceptions apply to the row that is being written. */
static inline bool dump_has_row_of(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;

    return sql->migration.is_dump_statement && !sql->trigger_depth &&
           sdb__dump_has_table(sql, w->table);
}

/* Whether the row may fail this CHECK. */
bool sdb__dump_excuses_check(const struct writer *w, const struct check *check);
/*
 * The row collides in an index, or in its own key if that is NULL. Fails with a request to restart
 * the statement (legacy/api/migrate.h) if another form of that key could hold it.
 */
SDB_MUST_USE sdb_status sdb__dump_meets_key(const struct writer *w, const struct index *index);

#endif
