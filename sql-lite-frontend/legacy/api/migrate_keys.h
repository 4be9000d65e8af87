/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_keys.h: moves the rows of a WITHOUT ROWID table to the keys that their values give. */
#ifndef SDB_SQL_LEGACY_API_MIGRATE_KEYS_H
#define SDB_SQL_LEGACY_API_MIGRATE_KEYS_H

#include "sql-lite-frontend/exec/stmt_state.h"

enum key_form { KEYS_CURRENT, KEYS_EXACT };

/* Roll back after a failure. SDB_CONSTRAINT names two rows that would get one key. */
SDB_MUST_USE sdb_status sdb__keys_move(struct run *run, const struct table *table,
                                       enum key_form form, bool *out_has_moved);
/* It only reads. SDB_CORRUPT: a row does not have its current key. */
SDB_MUST_USE sdb_status sdb__keys_compare(struct run *run, const struct table *table);

#endif
