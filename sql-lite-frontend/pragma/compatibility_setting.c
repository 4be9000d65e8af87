/* SPDX-License-Identifier: Apache-2.0 */
/* compatibility_setting.c: the connection option that selects behaviors of earlier releases. */
#include "sql-lite-frontend/pragma/compatibility_setting.h"

#include "sql-lite-frontend/schema/connection.h"

bool sdb__compatibility_has(const sdb_sql *sql, enum legacy_behavior behavior)
{
    return legacy(sql, behavior);
}
