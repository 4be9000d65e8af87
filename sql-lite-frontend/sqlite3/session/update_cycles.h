/* SPDX-License-Identifier: Apache-2.0 */
/*
 * update_cycles.h: applies updates that block each other, such as two that swap UNIQUE values.
 *
 * Their rows are deleted together, and inserted again with the new values and the same rowids.
 * Foreign key actions are off meanwhile. If an insert fails, all is undone and tried again without
 * that update, for a bounded number of rounds. The work is thus linear in the number of updates.
 *
 * A table with a trigger, or one that an ON UPDATE action refers to, is left alone: those would not
 * see an update.
 */
#ifndef SDB_SQLITE3_SESSION_UPDATE_CYCLES_H
#define SDB_SQLITE3_SESSION_UPDATE_CYCLES_H

#include "sql-lite-frontend/sqlite3/session/changeset.h"

/*
 * `changes` are encoded changes of `input`, a table of the main database, that have each violated a
 * constraint. Those that this call applies are removed from it.
 */
int shim_apply_update_cycles(sqlite3 *db, struct change_table *input, struct change_bytes *changes);

#endif
