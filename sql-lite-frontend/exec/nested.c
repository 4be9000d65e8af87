/* SPDX-License-Identifier: Apache-2.0 */
/* nested.c */
#include "sql-lite-frontend/exec/nested.h"

#include "engine/base/status.h"
#include "engine/platform/os.h"

sdb_status sdb__nested_text(struct sdb_sql *sql, const char *text, size_t size, sdb_stmt **out)
{
    sdb_status status;

    sql->depth++;
    status = sdb__session_calls.prepare(sql, text, size, out, NULL);
    sql->depth--;
    return status;
}

sdb_status sdb__nested_prepare(struct sdb_sql *sql, struct sql_text *t, sdb_stmt **out)
{
    sdb_status status = t->status;

    if (status == SDB_OK)
        status = sdb__nested_text(sql, (const char *)t->buffer.data, t->buffer.size, out);
    sdb__buffer_done(t->allocator, &t->buffer);
    return status;
}

sdb_status sdb__nested_judge(struct sdb_sql *sql, struct sql_text *t, const struct trigger *trigger)
{
    sdb_stmt *stmt = NULL;
    sdb_status status;

    sql->is_judging = true;
    sql->judged = trigger;
    status = sdb__nested_prepare(sql, t, &stmt);
    sql->is_judging = false;
    nested_free(stmt);
    return status;
}

sdb_status sdb__nested_step(struct sdb_sql *sql, sdb_stmt *stmt)
{
    sdb_status status;

    if (++sql->depth > OS_NESTED_STATEMENTS_MAX + 1) /* the last action may look for a parent */
        status = FAIL(SDB_LIMIT, "too many levels of trigger recursion; foreign key actions "
                      "cascade more than %d levels deep", OS_NESTED_STATEMENTS_MAX);
    else
        status = nested_next(stmt);
    nested_reset(stmt);
    sql->depth--;
    return status;
}

sdb_status sdb__nested_run(struct sdb_sql *sql, struct sql_text *t)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb__nested_prepare(sql, t, &stmt);

    if (status == SDB_OK) status = sdb__nested_step(sql, stmt);
    nested_free(stmt);
    return status;
}
