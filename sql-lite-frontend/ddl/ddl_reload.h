/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_reload.h: keeps a connection's schema current while it runs CREATE and DROP statements. */
#ifndef SDB_SQL_DDL_DDL_RELOAD_H
#define SDB_SQL_DDL_DDL_RELOAD_H

#include "sql-lite-frontend/api/session.h"

/* Stores a new entry, or deletes entry->id if entry->kind is NULL. */
SDB_MUST_USE sdb_status sdb__ddl_write_entry(struct sdb_stmt *stmt, int database,
                                             const struct entry *entry);
/*
 * Like sdb__session_schema, but may change the loaded schema in place. Tables, indexes and triggers
 * that `stmt` points to stay allocated, but it must not be iterating over them or running a plan.
 */
SDB_MUST_USE sdb_status sdb__ddl_reload(struct sdb_stmt *stmt);

#endif
