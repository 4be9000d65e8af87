/* SPDX-License-Identifier: Apache-2.0 */
/* compatibility_setting.h: the option `compatibility` of a connection. */
#ifndef SDB_SQL_PRAGMA_COMPATIBILITY_SETTING_H
#define SDB_SQL_PRAGMA_COMPATIBILITY_SETTING_H

#include <sdb/sql.h>

#include "engine/legacy/behaviors.h"

/* `name` may be NULL, which is refused like any unknown name. */
SDB_MUST_USE sdb_status sdb__compatibility_set(sdb_sql *sql, const char *name);
/*
 * For a handle whose options the program cannot set. It gains the behaviors that the connection has
 * now, and those that any of its connections selects later.
 */
void sdb__compatibility_share(const sdb_sql *sql, sdb_db *db);
/* legacy(), for callers that do not see the fields of a connection. */
bool sdb__compatibility_has(const sdb_sql *sql, enum legacy_behavior behavior);
/* Whether the drop-in library and the packages leave a statement's warning out. */
bool sdb__compatibility_hides_warning(const sdb_sql *sql, const char *message);

#endif
