/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_request.c: see migrate_request.h. */
#include "sql-lite-frontend/legacy/exec/migrate_request.h"

#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"

bool sdb__migrate_may_request(const struct sdb_sql *sql)
{
    return sql->migration.may_restart && sql->migration.effects == sql->effects &&
           (sql->running == 1 || !sdb__is_called_by_writer(sql));
}

sdb_status sdb__migrate_request(struct sdb_sql *sql, enum table_change change,
                                const struct table *table, const struct index *index)
{
    assert(sdb__migrate_may_request(sql));
    sql->migration.request =
        (struct table_request){change, table->database, table->id, index ? index->id : 0};
    return FAIL(SDB_INVALID, "table \"%s\" must be migrated first: run REINDEX", table->name);
}
