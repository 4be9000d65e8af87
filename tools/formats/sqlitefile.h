/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlitefile.h: tables out of SQLite's files and into them, with all that stands on tables. Wants
 * libsqlite3, without which both functions fail, and say what does the same.
 */
#ifndef SDB_TOOLS_SQLITEFILE_H
#define SDB_TOOLS_SQLITEFILE_H

#include <sdb/kv.h>

#include "tools/common/tool.h"

/*
 * All of it in one transaction: an error leaves the database as it was. *db NULL: tool->path is
 * opened into it, once the source was found good. An object that sdb cannot hold is an error,
 * unless `keeps_going`.
 */
int sqlitefile_import(struct tool *tool, sdb_db **db, const char *source, bool keeps_going,
                      bool json);
/* Into a new file, which takes its name when it is whole; `force` replaces one that is there. */
int sqlitefile_export(struct tool *tool, sdb_db *db, const char *target, bool force, bool json);

#endif
