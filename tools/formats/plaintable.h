/* SPDX-License-Identifier: Apache-2.0 */
/* plaintable.h: the definition of a table without what only sdb has, for SQLite to read. */
#ifndef SDB_TOOLS_PLAINTABLE_H
#define SDB_TOOLS_PLAINTABLE_H

#include <sdb/sql.h>

#include "tools/common/bytebuf.h"

/* Adds a CREATE TABLE of sqlite_schema to `out`; one that SQLite knows all of, as it is. */
void plaintable_write(struct bytebuf *out, const char *definition);
/* Adds statements that put a virtual table into sqlite_schema without calling its module. */
void plaintable_write_entry(struct bytebuf *out, const char *name, const char *definition);
/* Adds a query whose one value defines an ordinary table with the columns of a table or view. */
void plaintable_write_definition_query(struct bytebuf *out, const char *name);
bool plaintable_is_materialized(const char *definition);
/*
 * Whether a CREATE TABLE may have a vector, SERIAL or geography column without being STRICT. In
 * SQLite such a column holds any value, so its rows are copied under ignore_check_constraints.
 */
bool plaintable_has_checked_column(const char *definition);
/* Whether a definition is in the standard dialect, and so would mean something else in SQLite. */
bool plaintable_is_standard(const char *definition);
#define PLAINTABLE_STANDARD_MESSAGE                                                                \
    "%s is defined in the standard dialect, which SQLite lacks; export tables as CSV or Parquet"
/* Fails if a definition of `sql` could give other answers in a copy for SQLite. */
SDB_MUST_USE sdb_status plaintable_check_answers(sdb_sql *sql, const char *definition);

#endif
