/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_checks.c: validates what is written to the vector columns of a table that is not STRICT.
 *
 * As with a CHECK constraint, ignore_check_constraints turns that off, and an UPDATE is not held to
 * columns that it leaves alone. Invalid rows that were copied from an older table so stay usable.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/vector_column.h"

static bool may_change_column(const struct changer *c, unsigned column)
{
    if (c->kind != STATEMENT_UPDATE || c->writer->table->columns[column].generated) return true;
    for (unsigned i = 0; i < c->target_count; i++)
        if (c->targets[i] == (int)column) return true;
    return false;
}

void sdb__vector_checks_plan(const struct changer *c)
{
    struct writer *w = c->writer;
    const unsigned count = w->table->column_count;

    if (w->eval.run->sql->ignores_checks) return;
    for (unsigned i = 0; w->table->columns && i < count; i++) {
        if (!column_checks_vectors(&w->table->columns[i]) || !may_change_column(c, i)) continue;
        if (!w->vector_checks) w->vector_checks = sdb__plan_alloc(w->planner, count, sizeof(bool));
        if (w->vector_checks) w->vector_checks[i] = true;
    }
}

sdb_status sdb__vector_checks_run(struct writer *w)
{
    for (unsigned i = 0; i < w->table->column_count; i++) {
        const struct column *column = &w->table->columns[i];
        sdb_status status;

        if (!w->vector_checks[i]) continue;
        status = sdb__vector_column_check(column, &w->eval.texts, w->row[i]);
        if (status == SDB_END) {
            w->eval.run->broken = CONFLICT_ABORT;
            return sdb__status_add(SDB_CONSTRAINT, "%s column %s.%s", column->type, w->table->name,
                                   column->name);
        }
        TRY(status);
    }
    return SDB_OK;
}
