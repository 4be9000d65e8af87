/* SPDX-License-Identifier: Apache-2.0 */
/* method_ddl.h: what access methods do for CREATE, ALTER, DROP and integrity checks. */
#ifndef SDB_SQL_DDL_METHOD_DDL_H
#define SDB_SQL_DDL_METHOD_DDL_H

#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/method/instance.h"

/* The page compression for the keyspace that a definition creates. */
sdb_compression sdb__method_compression(const struct sdb_sql *sql, const struct definition *d);
/* CREATE … USING, once the name and the table are checked. */
SDB_MUST_USE sdb_status sdb__method_create(struct sdb_stmt *stmt, const struct definition *d,
                                           const char *table);
/* DROP TABLE of a virtual table. */
SDB_MUST_USE sdb_status sdb__method_drop(struct sdb_stmt *stmt, const struct table *table);
/* Has the extra keyspaces of `first`, if there are any, dropped after the commit. */
SDB_MUST_USE sdb_status sdb__method_drop_keyspaces(struct sdb_stmt *stmt, int database,
                                                   const sdb_keyspace *first);
/* Called after the entry of a virtual table has got its new name. */
SDB_MUST_USE sdb_status sdb__method_rename(struct sdb_stmt *stmt, const struct table *table,
                                           const char *name);
/* Runs the checks of a virtual table, or of the indexes of a row table. */
SDB_MUST_USE sdb_status sdb__method_check(struct run *run, const struct table *table);
SDB_MUST_USE sdb_status sdb__method_check_index(struct run *run, const struct index *index);
/* Opens the instance of a table or index whose entry was just written. */
SDB_MUST_USE sdb_status sdb__method_open_new(struct sdb_stmt *stmt, const struct definition *d,
                                             const struct method *method);
/* CREATE TABLE, once its entry is written. */
SDB_MUST_USE sdb_status sdb__engine_create(struct sdb_stmt *stmt, const struct definition *d);
/* Adds a column of `wider` to a table; if `wider` is NULL, drops that column of the table. */
SDB_MUST_USE sdb_status sdb__engine_alter(struct sdb_stmt *stmt, const struct table *table,
                                          const struct table *wider, unsigned column);

#endif
