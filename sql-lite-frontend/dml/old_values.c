/* SPDX-License-Identifier: Apache-2.0 */
/* old_values.c: the columns that a change has to read. Values may be large or costly to compute. */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/schema/connection.h"

/* Whether nothing looks at a value of an ordinary table, and it is not written again either. */
static bool is_discarded(const struct changer *c, const struct change *change, int column)
{
    const struct table *table = c->writer->table;
    const struct sdb_sql *sql = c->writer->eval.run->sql;
    bool is_replaced = c->kind == STATEMENT_DELETE || c->kind == STATEMENT_CREATE_INDEX;

    if (table->without_rowid || column == table->rowid) return false;
    if (c->kind != STATEMENT_CREATE_INDEX &&
        (table->triggers || sql->references || sql->hooks.before_row || change->returning.count))
        return false;
    for (const struct index *i = table->indexes; i && !MUTANT(indexed_value_discarded);
         i = i->next) {
        if (i->where || i->has_expressions || i->spec) return false;
        for (unsigned k = 0; k < i->count; k++)
            if (i->parts[k].column == column) return false;
    }
    for (unsigned i = 0; c->kind == STATEMENT_UPDATE && i < c->target_count; i++)
        is_replaced = is_replaced || c->targets[i] == column;
    return is_replaced;
}

bool sdb__change_needs_old_value(const struct changer *c, const struct change *change,
                                 unsigned column)
{
    const struct table *table = c->writer->table;

    if (column == table->column_count) return true;
    if (!table->spec) return !is_discarded(c, change, (int)column);
    if (table->without_rowid && table->columns[column].is_key) return true;
    if (table->computes_hidden && table->columns[column].is_hidden) return false;
    if (table_has_engine(table))
        return c->kind != STATEMENT_DELETE || change->returning.count || table->triggers ||
               table->references || c->writer->eval.run->sql->hooks.before_row;
    return c->kind == STATEMENT_UPDATE ? !c->writer->assigned[column] : change->returning.count;
}
