/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ddl_reload.c: decides whether a schema change can be applied in place (schema_update.c).
 *
 * A running statement relies on the schema that it was planned for. If there is one, the connection
 * reads a new schema, which that statement does not hold, and later changes update that one. Idle
 * statements are no obstacle: they are planned again before they next run.
 */
#include "sql-lite-frontend/ddl/ddl_reload.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/legacy/ddl/dump_dates.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/schema/session_calls.h"

sdb_status sdb__ddl_write_entry(struct sdb_stmt *stmt, int database, const struct entry *entry)
{
    if (dump_is_loading(stmt->sql)) TRY(sdb__dump_allow_dates(stmt, database, entry));
    return sdb__schema_write_logged(stmt->sql->databases[database].db, stmt->run.txns[database],
                                    stmt->sql->schema, database, entry);
}

/* Whether only the connection, `stmt` and idle statements hold the schema. */
static bool is_exclusive(const struct sdb_stmt *stmt)
{
    const struct schema *schema = stmt->sql->schema;
    unsigned uses = 1;

    for (const struct sdb_stmt *s = stmt->sql->stmts; s && uses < schema->uses; s = s->next)
        uses += s->planner.schema == schema && (s == stmt || (s->state == STMT_READY && !s->steps));
    return uses == schema->uses;
}

sdb_status sdb__ddl_reload(struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;

    if (sql->schema->log.changes.size && sql->schema->attached == sql->attached) {
        sdb__session_calls.drop_plans(sql);
        if (is_exclusive(stmt)) {
            if (!MUTANT(plan_outlives_schema_update)) session_expire_plans(sql);
            session_doubt_schema(sql);
            TRY(sdb__schema_apply_log(sql->databases, stmt->run.txns, sql->schema));
        }
    }
    return sdb__session_schema(sql, stmt->run.txns);
}
