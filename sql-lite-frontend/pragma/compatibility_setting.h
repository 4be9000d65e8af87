/* SPDX-License-Identifier: Apache-2.0 */
/* compatibility_setting.h: the option `compatibility` of a connection. */
#ifndef SDB_SQL_PRAGMA_COMPATIBILITY_SETTING_H
#define SDB_SQL_PRAGMA_COMPATIBILITY_SETTING_H

#include <sdb/sql.h>

#include "engine/legacy/behaviors.h"

/* legacy(), for callers that do not see the fields of a connection. */
bool sdb__compatibility_has(const sdb_sql *sql, enum legacy_behavior behavior);

#endif
