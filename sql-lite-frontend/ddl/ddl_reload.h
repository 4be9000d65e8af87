/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_reload.h: keeps a connection's schema current while it runs CREATE and DROP statements. */
#ifndef SDB_SQL_DDL_DDL_RELOAD_H
#define SDB_SQL_DDL_DDL_RELOAD_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* Stores a new entry, or deletes entry->id if entry->kind is NULL. */
SDB_MUST_USE sdb_status sdb__ddl_write_entry(struct sdb_stmt *stmt, int database,
                                             const struct entry *entry);
/*
 * Like sdb__session_schema, but may change the loaded schema in place. Tables, indexes and triggers
 * that `stmt` points to stay allocated, but it must not be iterating over them or running a plan.
 */
SDB_MUST_USE sdb_status sdb__ddl_reload(struct sdb_stmt *stmt);

/* Writes "sql/NAME/ID", with ".SERIAL" after it unless that is 0. */
void sdb__ddl_keyspace_name(const char *name, uint32_t id, unsigned serial,
                            char out[SDB_KEYSPACE_NAME_MAX + 1]);
/* Creates the keyspace of entry `id`. It is dropped again unless an entry that names it commits. */
SDB_MUST_USE sdb_status sdb__ddl_keyspace(struct sdb_stmt *stmt, int database, const char *name,
                                          uint32_t id, int engine, sdb_keyspace **out);
/* The same with a given name. SDB_EXISTS: it means another keyspace, now or for the snapshot. */
SDB_MUST_USE sdb_status sdb__ddl_named_keyspace(struct sdb_sql *sql, int database,
                                                const sdb_txn *txn, const char *name,
                                                const sdb_keyspace_options *options,
                                                sdb_keyspace **out);
/*
 * Rebuilds an index in new keyspaces, in sql->txns. This reloads the schema, so the caller must
 * hold a reference to the one that `index` belongs to.
 */
SDB_MUST_USE sdb_status sdb__ddl_reindex(struct sdb_sql *sql, const struct index *index);

/* Creates a trigger again, after its entry was dropped (ddl.c). */
SDB_MUST_USE sdb_status sdb__ddl_put_trigger(struct sdb_stmt *stmt, int database,
                                             const struct entry *old);
/* Fills a new table with the rows of its SELECT (ddl_pass.c). */
SDB_MUST_USE sdb_status sdb__ddl_fill_table(struct sdb_stmt *stmt, const struct definition *d);

#endif
