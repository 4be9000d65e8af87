/* SPDX-License-Identifier: Apache-2.0 */
/* compatibility_setting.c: the connection option that selects the behavior of release 0.3.0. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/connection.h"

sdb_status sdb__compatibility_set(struct sdb_sql *sql, const char *name)
{
    const bool is_0_3 = name && strcmp(name, "0.3") == 0;

    if (!is_0_3 && (!name || strcmp(name, "0.4") != 0))
        return FAIL(SDB_INVALID, "compatibility must be '0.3' or '0.4'");
    if (is_0_3 != sql->pragmas.is_0_3) sql->settings++;
    sql->pragmas.is_0_3 = is_0_3;
    return SDB_OK;
}

const char *sdb_sql_compatibility(const sdb_sql *sql)
{
    return sql->pragmas.is_0_3 ? "0.3" : "0.4";
}
