/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_checks.c: validates what is written to checked columns (dml/checked_column.h).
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
#include "sql-lite-frontend/dml/checked_column.h"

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
    const struct sdb_sql *sql = w->eval.run->sql;
    const unsigned count = w->table->column_count;
    struct parse *p = w->planner->p;

    if (sql->pragmas.ignores_checks) return;
    for (unsigned i = 0; w->table->columns && i < count && p->status == SDB_OK; i++) {
        enum column_check check = COLUMN_UNCHECKED;

        /* Other passes rewrite stored rows, as the migration does. */
        if (c->kind != STATEMENT_INSERT && c->kind != STATEMENT_UPDATE &&
            !column_checks_vectors(&w->table->columns[i]))
            continue;
        if (may_change_column(c, i))
            p->status = sdb__column_find_check(p->arena, w->planner->schema, w->table, i, &check);
        if (!check) continue;
        if (!w->type_checks) w->type_checks = sdb__plan_alloc(w->planner, count, 1);
        if (w->type_checks) w->type_checks[i] = (uint8_t)check;
    }
}

static sdb_status refuse_checked_value(struct writer *w, unsigned number)
{
    const struct column *column = &w->table->columns[number];
    const bool is_about_data = w->type_checks[number] == COLUMN_CHECK_VECTOR ||
                               w->type_checks[number] == COLUMN_CHECK_SPATIAL;
    char cause[200];

    (void)snprintf(cause, sizeof cause, "%s", sdb_errmsg());
    w->eval.run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "%s column %s.%s: %s%s", *column->type ? column->type : "generated",
                w->table->name, column->name, cause,
                is_about_data ? "; to store other data, change the column's type or set PRAGMA "
                                "ignore_check_constraints = ON" : "");
}

sdb_status sdb__type_checks_run(struct writer *w)
{
    static const char *const exceptions[] = {
        [COLUMN_CHECK_VECTOR] = "a vector column holds a value that is no such vector",
        [COLUMN_CHECK_SERIAL] = "a SERIAL column holds NULL",
        [COLUMN_CHECK_SPATIAL] = "a spatial column holds a value that does not fit its type",
        [COLUMN_CHECK_INTERVAL] = "a generated column without a type orders intervals as text"};

    for (unsigned i = 0; i < w->table->column_count; i++) {
        const enum column_check check = w->type_checks[i];
        sdb_status status;

        if (!check || writer_may_hold_stand_in(w, i)) continue;
        status = sdb__column_run_check(check, &w->table->columns[i], &w->eval.texts, w->row[i]);
        if (status != SDB_END)
            TRY(status);
        else if (sdb__dump_grants(w->eval.run->sql, w->table))
            sdb__dump_warn(w->eval.run->sql, w->table->name, exceptions[check]);
        else
            return refuse_checked_value(w, i);
    }
    return SDB_OK;
}
