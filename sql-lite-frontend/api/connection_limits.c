/* SPDX-License-Identifier: Apache-2.0 */
/* connection_limits.c: reading and setting the limits of a connection. */
#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"

uint64_t sdb_sql_limit(const sdb_sql *sql, sdb_limit which)
{
    return (unsigned)which < LIMITS ? sql->limits[which] : 0;
}

sdb_status sdb_sql_set_limit(sdb_sql *sql, sdb_limit which, uint64_t most)
{
    uint32_t highest[LIMITS];

    if (!sql) return FAIL(SDB_INVALID, "sdb_sql_set_limit: sql is NULL");
    if ((unsigned)which >= LIMITS)
        return FAIL(SDB_INVALID, "sdb_sql_set_limit: %d is not a valid sdb_limit", (int)which);
    sdb__limits_init(highest);
    if (most > highest[which]) most = highest[which];
    if (most != sql->limits[which]) session_expire_plans(sql);
    sql->limits[which] = (uint32_t)most;
    return SDB_OK;
}
