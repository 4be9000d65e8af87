/* SPDX-License-Identifier: Apache-2.0 */
/* moved_file.h: handles whose file no longer has the name that they opened. */
#ifndef SDB_INDEX_KV_DB_MOVED_FILE_H
#define SDB_INDEX_KV_DB_MOVED_FILE_H

#include <sdb/db.h>

/* Sets sdb_path, and the name in messages, of a read-only handle that no other thread has yet. */
SDB_MUST_USE sdb_status sdb__db_set_path(sdb_db *db, const char *path, const char *name);

#endif
