/* SPDX-License-Identifier: Apache-2.0 */
/* shim_preupdate.h: shares a connection's one pre-update hook among several observers. */
#ifndef SDB_SQLITE3_EXT_SHIM_PREUPDATE_H
#define SDB_SQLITE3_EXT_SHIM_PREUPDATE_H

#include "sql-lite-frontend/sqlite3/shim.h"

/* Adds or removes an observer, if necessary. The caller holds the connection's mutex. */
void shim_observe_rows(sqlite3 *db, struct row_observer *observer, bool observes);

/* Such an update tells only which table has changed. */
static inline bool shim_is_virtual_update(const sdb_row_update *update)
{
    return update->new_row && !sdb_call_args(update->new_row);
}

#endif
