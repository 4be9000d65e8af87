/* SPDX-License-Identifier: Apache-2.0 */
/* dump_write.c: see dump_write.h. */
#include "sql-lite-frontend/legacy/api/dump_write.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/api/table_step.h"
#include "sql-lite-frontend/legacy/api/migrate.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

static sdb_status name_the_pragma(sdb_status status)
{
    struct step_outcome refusal = {0};

    TRY(sdb__step_note(&refusal, status));
    return FAIL(status, "%s; " DUMP_ADVICE, refusal.message);
}

sdb_status sdb__dump_write(struct sdb_stmt *stmt, sdb_status (*write)(struct sdb_stmt *stmt))
{
    struct sdb_sql *sql = stmt->sql;
    const uint64_t effects = sql->effects;
    sdb_status status;

    if (sql->depth || sql->running > 1) return write(stmt);
    sdb__dump_note_statement(stmt);
    do {
        sql->dump.equal_key = 0;
        status = write(stmt);
        if (status == SDB_OK || !sql->dump.equal_key || effects != sql->effects) break;
        status = sdb__migrate_allow_equal(sql, sql->dump.equal_key_database, sql->dump.equal_key);
    } while (status == SDB_OK);
    sql->dump.has_statement = false;
    return status != SDB_OK && sql->dump.lacks_exception ? name_the_pragma(status) : status;
}
