/* SPDX-License-Identifier: Apache-2.0 */
/* pending_history.h: the first commit to a backup begins a new history (recovery/db_history.c). */
#ifndef SDB_INDEX_KV_CORE_PENDING_HISTORY_H
#define SDB_INDEX_KV_CORE_PENDING_HISTORY_H

#include <sdb/db.h>

/* Begins a pending history before the log is created. Under checkpoint_lock and commit_lock. */
SDB_MUST_USE sdb_status sdb__history_begin_pending(sdb_db *db);

#endif
