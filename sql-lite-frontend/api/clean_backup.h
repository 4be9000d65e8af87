/* SPDX-License-Identifier: Apache-2.0 */
/* clean_backup.h: what erasures and clean copies need to know of the SQL schema. */
#ifndef SDB_SQL_API_CLEAN_BACKUP_H
#define SDB_SQL_API_CLEAN_BACKUP_H

#include <sdb/sql.h>
#include <stdbool.h>

struct schema;

/*
 * The copy of VACUUM INTO, whose connection may be read-only. It is like sdb_backup_clean, but
 * returns SDB_END as sdb_backup_to_memory does.
 */
SDB_MUST_USE sdb_status sdb__backup_clean(sdb_db *db, bool may_write, const char *path,
                                          sdb_progress_fn progress, void *context);

/* Opens the data models of the database's tables and indexes, and changes nothing. */
SDB_MUST_USE sdb_status sdb__sql_open_models(sdb_db *db);

/* The schema that `txn` sees, parsed. Free *out_schema also after a failure. */
SDB_MUST_USE sdb_status sdb__sql_read_whole_schema(sdb_db *db, sdb_txn *txn,
                                                   struct schema **out_schema);
/* Visits the keyspaces that belong to SQL, until a visit returns another status than SDB_OK. */
typedef sdb_status (*keyspace_visit_fn)(void *context, sdb_keyspace *keyspace);
SDB_MUST_USE sdb_status sdb__sql_each_keyspace(sdb_db *db, keyspace_visit_fn visit, void *context);
/* Purges the open model of a copy. SDB_BUSY with a message: a transaction is in the way. */
SDB_MUST_USE sdb_status sdb__sql_purge_model(sdb_keyspace *keyspace);

/* True for a keyspace of a table or index, and of one that the schema lacks (session.c). */
bool sdb__keyspace_has_rows(const char *name);
bool sdb__keyspace_is_orphan(const struct schema *schema, int database, const char *name);
/* The length of a keyspace's name, without the suffix of an access method's extra keyspace. */
size_t sdb__keyspace_owner_length(const char *name);

/* What VACUUM of the main database does after sdb_kinds_vacuum, with the progress of sdb_vacuum. */
SDB_MUST_USE sdb_status sdb__sql_vacuum_and_erase(sdb_sql *sql, sdb_progress_fn progress,
                                                  void *context);

#endif
