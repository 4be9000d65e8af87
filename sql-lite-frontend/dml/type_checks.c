/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_checks.c: validates what is written to the vector columns (schema/vector_column.h) of a
 * table that is not STRICT.
 *
 * As with a CHECK constraint, ignore_check_constraints turns that off, and an UPDATE is not held to
 * columns that it leaves alone. That keeps invalid rows usable after a copy from an older table.
 *
 * The dumps of SQLite and of earlier releases can hold such rows, and must load as they are.
 * So must a script that copies such a table in any other way. They get a warning (dump_mode.h).
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/schema/vector_column.h"

static bool may_change_column(const struct changer *c, unsigned column)
{
    if (c->kind != STATEMENT_UPDATE || c->writer->table->columns[column].generated) return true;
    for (unsigned i = 0; i < c->target_count; i++)
        if (c->targets[i] == (int)column) return true;
    return false;
}

void sdb__type_checks_plan(const struct changer *c)
{
    struct writer *w = c->writer;
    const unsigned count = w->table->column_count;

    if (w->eval.run->sql->pragmas.ignores_checks) return;
    for (unsigned i = 0; w->table->columns && i < count; i++) {
        if (!column_checks_vectors(&w->table->columns[i]) || !may_change_column(c, i)) continue;
        if (!w->type_checks) w->type_checks = sdb__plan_alloc(w->planner, count, sizeof(bool));
        if (w->type_checks) w->type_checks[i] = true;
    }
}

static sdb_status refuse_checked_value(struct writer *w, const struct column *column)
{
    char cause[200];

    (void)snprintf(cause, sizeof cause, "%s", sdb_errmsg());
    w->eval.run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "%s column %s.%s: %s; to store other data, change the column's "
                "type or set PRAGMA ignore_check_constraints = ON", column->type, w->table->name,
                column->name, cause);
}

sdb_status sdb__type_checks_run(struct writer *w)
{
    for (unsigned i = 0; i < w->table->column_count; i++) {
        const struct column *column = &w->table->columns[i];
        sdb_status status;

        if (!w->type_checks[i] || writer_may_hold_stand_in(w, i)) continue;
        status = sdb__vector_column_check(column, &w->eval.texts, w->row[i]);
        if (status != SDB_END)
            TRY(status);
        else if (sdb__dump_grants(w->eval.run->sql, w->table))
            sdb__dump_warn(w->eval.run->sql, w->table->name,
                           "a vector column holds a value that is no such vector");
        else
            return refuse_checked_value(w, column);
    }
    return SDB_OK;
}
