/* SPDX-License-Identifier: Apache-2.0 */
/* compatibility_setting.c: the connection option that selects behaviors of earlier releases. */
#include "sql-lite-frontend/pragma/compatibility_setting.h"

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/schema/connection.h"

void sdb__compatibility_share(const sdb_sql *sql, sdb_db *db)
{
    atomic_store(&db->adopts_legacy, true);
    atomic_fetch_or(&db->legacy, sql->pragmas.legacy);
}

sdb_status sdb__compatibility_set(struct sdb_sql *sql, const char *name)
{
    uint64_t set;

    TRY(sdb__legacy_parse("compatibility", name ? name : "", &set));
    if (set != sql->pragmas.legacy) session_expire_plans(sql);
    sql->pragmas.legacy = set;
    for (int place = 0; place < DATABASES_MOST; place++) {
        sdb_db *db = sql->databases[place].db;

        if (db && atomic_load(&db->adopts_legacy)) sdb__compatibility_share(sql, db);
    }
    if (legacy(sql, LEGACY_STANDARD_WRITE_ORDER))
        (void)sdb_sql_feature(sql, SDB_FEATURE_STANDARD_ORDER, 1);
    return SDB_OK;
}

bool sdb__compatibility_has(const sdb_sql *sql, enum legacy_behavior behavior)
{
    return legacy(sql, behavior);
}

const char *sdb_sql_compatibility(const sdb_sql *sql)
{
    return sdb__legacy_set_name(sql->pragmas.legacy);
}

bool sdb__compatibility_hides_warning(const sdb_sql *sql, const char *message)
{
    return legacy(sql, LEGACY_FEWER_WARNINGS) && !sdb__dump_is_warning(message);
}
