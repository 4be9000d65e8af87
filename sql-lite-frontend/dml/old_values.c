/* SPDX-License-Identifier: Apache-2.0 */
/* old_values.c: the columns that a change has to read. Values may be large or costly to compute. */
#include <string.h>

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
        (table->triggers || sql->pragmas.references || sql->hooks.before_row ||
         change->returning.count))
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

/* ---- chunked values ----------------------------------------------------------------------- */

static bool has_target(const int *targets, unsigned count, int column)
{
    for (unsigned i = 0; i < count; i++)
        if (targets[i] == column) return true;
    return false;
}

/* Whether an update of the change sets a column, which may be ROWID. */
static bool is_set(const struct changer *c, int column)
{
    if (column >= 0 && c->writer->table->columns[column].generated) return true;
    for (unsigned i = 0; i < c->upsert_count; i++)
        if (has_target(c->upserts[i].targets, c->upserts[i].upsert->sets.count, column))
            return true;
    return c->kind == STATEMENT_UPDATE && has_target(c->targets, c->target_count, column);
}

/* Whether updates neither change the entries of an index nor compare them. */
static bool leaves_index_alone(const struct changer *c, const struct index *index)
{
    if (c->kind == STATEMENT_DELETE || !index->spec || index->unique || index->where ||
        index->has_expressions || index->table->without_rowid || is_set(c, ROWID) ||
        is_set(c, index->table->rowid))
        return false;
    for (unsigned i = 0; i < index->count; i++)
        if (is_set(c, index->parts[i].column)) return false;
    return true;
}

/* Marks the columns that indexes and foreign keys need. A parent key has an index. */
static void note_keys(const struct changer *c, bool *needs)
{
    const struct table *table = c->writer->table;

    for (const struct index *i = table->indexes; i; i = i->next) {
        if (leaves_index_alone(c, i)) continue;
        for (unsigned k = 0; k < i->count; k++)
            if (i->parts[k].column >= 0) needs[i->parts[k].column] = true;
    }
    for (unsigned k = 0; k < table->key_count; k++) needs[table->key[k].column] = true;
    for (const struct reference *r = table->references; r; r = r->next)
        for (unsigned k = 0; k < r->count; k++)
            if (r->columns[k] >= 0) needs[r->columns[k]] = true;
}

void sdb__change_plan_stand_ins(struct changer *c, const struct source *target)
{
    struct writer *w = c->writer;
    const unsigned count = w->table->column_count;
    bool *needs;

    if (c->kind > STATEMENT_DELETE || c->is_view || w->table->spec ||
        w->eval.run->sql->hooks.before_row)
        return;
    needs = sdb__plan_alloc(w->planner, 2 * (size_t)count, sizeof *needs);
    if (!needs) return;
    sdb__writer_note_reads(w, target);
    memcpy(needs, w->reads, count * sizeof *needs);
    note_keys(c, needs);
    for (unsigned i = 0; w->changes && i < w->generated_count; i++)
        needs[w->generated[i].column] |= w->generated[i].may_drift; /* it may be written again */
    w->needs = needs;
    if (c->kind == STATEMENT_INSERT && !c->upsert_count) return;
    w->carries = needs + count;
    for (unsigned i = 0; i < count; i++) {
        if (needs[i]) continue;
        w->carries[i] = !is_set(c, (int)i);
        needs[i] = !w->carries[i] && c->upsert_count > 1; /* another DO UPDATE may keep it */
        if (c->searched) c->searched->columns[i].is_unread = true;
    }
}
