/* SPDX-License-Identifier: Apache-2.0 */
/* create_as.h: the definition of a table that CREATE TABLE ... AS makes. */
#ifndef SDB_SQL_DDL_CREATE_AS_H
#define SDB_SQL_DDL_CREATE_AS_H

#include "sql-lite-frontend/exec/stmt_state.h"

/*
 * Writes the CREATE TABLE text for the columns of a resolved select. It is SQLite's, unless a
 * column has one of sdb's own types, which only a STRICT table keeps. The table is for `db`.
 */
SDB_MUST_USE sdb_status sdb__create_as_text(struct sdb_stmt *stmt, sdb_txn *txn, const char *name,
                                            const struct select *s, const char **out);

#endif
