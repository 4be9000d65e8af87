/* SPDX-License-Identifier: Apache-2.0 */
/* new_keys.h: the form of the keys that a statement defines. */
#ifndef SDB_SQL_LEGACY_DDL_NEW_KEYS_H
#define SDB_SQL_LEGACY_DDL_NEW_KEYS_H

#include "sql-lite-frontend/exec/stmt_state.h"

/*
 * Chooses the form of a new index, or of the primary key if that is NULL, and sets the feature bit
 * that it needs. *out_text is NULL for the old form, and otherwise the table's text. A TIMESTAMP
 * key is old if all others of its database are, or if a member of the cluster needs that.
 */
SDB_MUST_USE sdb_status sdb__migrate_new_key(const struct sdb_sql *sql, int database,
                                             const struct table *table, const struct index *index,
                                             const char **out_text);
/* Remembers the form of each database's keys, which ALTER TABLE may drop and create again. */
void sdb__migrate_note_alter(struct sdb_sql *sql);
/* Gives an index that is about to be filled the duplicates flag, if that was requested. */
SDB_MUST_USE sdb_status sdb__migrate_new_index(struct sdb_stmt *stmt, const struct definition *d);

#endif
