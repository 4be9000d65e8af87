/* SPDX-License-Identifier: Apache-2.0 */
/*
 * generated.c: columns that are computed of others: name type AS (expression).
 *
 * All of them are stored, whether they are called STORED or VIRTUAL: an expression that is
 * deterministic says the same when a row is written as when it is read, and reading is what is done
 * more often. They are computed in an order in which each finds those that it needs.
 *
 * An update keeps a value that may drift (method/drift.h) unless it sets one of its inputs. A new
 * value would otherwise run foreign key actions, or replace other rows.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/date_guard.h"
#include "sql-lite-frontend/legacy/resolve/current_values.h"
#include "sql-lite-frontend/dml/entry_drift.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/types/stored_value.h"

struct needing {
    const struct writer *w;
    bool missing; /* a column that has not been computed yet */
};

static bool is_computed(const struct writer *w, int column)
{
    if (column < 0 || !w->table->columns[column].generated) return true;
    for (unsigned i = 0; i < w->generated_count; i++)
        if (w->generated[i].column == column) return true;
    return false;
}

static bool look_for_missing(void *context, struct expr *x)
{
    struct needing *n = context;

    if (x->kind == EXPR_NAME)
        n->missing = n->missing || !is_computed(n->w, sdb__table_column(n->w->table, x->name));
    return !n->missing;
}

void sdb__generated_plan(struct writer *w, struct resolver *r, struct select *over)
{
    const struct table *table = w->table;
    unsigned count = 0, before;

    for (unsigned i = 0; i < table->column_count; i++) count += table->columns[i].generated != NULL;
    if (count) w->generated = sdb__plan_alloc(w->planner, count, sizeof *w->generated);
    while (w->generated && w->generated_count < count && r->p->status == SDB_OK) {
        int left = -1;

        before = w->generated_count;
        for (unsigned i = 0; i < table->column_count; i++) {
            struct needing n = {w, false};

            if (is_computed(w, (int)i)) continue;
            left = (int)i;
            (void)sdb__expr_walk(table->columns[i].generated, look_for_missing, &n);
            if (n.missing) continue;
            w->generated[w->generated_count].code = sdb__writer_compile(
                w, sdb__guard_table_dates(w, r, &table->columns[i],
                                          sdb__resolve_generated(r, over, &table->columns[i])));
            w->generated[w->generated_count].is_kept =
                w->planner->run->sql->is_migrating && sdb__column_keeps_values(r->schema, table, i);
            w->generated[w->generated_count].may_drift =
                sdb__expr_may_drift(w->planner->run->sql, table->columns[i].generated);
            w->generated[w->generated_count++].column = (int)i;
        }
        if (w->generated_count == before)
            sdb__parse_fail(r->p, SDB_INVALID, 0, "generated column loop on \"%s\"",
                            table->columns[left].name);
    }
}

/* ---- what an update changes --------------------------------------------------------------- */

struct column_changes {
    const struct table *table;
    const bool *changes;
};

static bool is_unchanged_name(void *context, struct expr *x)
{
    const struct column_changes *of = context;
    int column;

    if (x->kind != EXPR_NAME) return true;
    column = sdb__table_column(of->table, x->name);
    if (column >= 0) return !of->changes[column];
    return !sdb__name_is_rowid(x->name) || !of->changes[of->table->column_count];
}

/* `x` is an unresolved expression of the table's definition, or NULL. */
static bool changes_expr(const struct table *table, const bool *changes, struct expr *x)
{
    return !sdb__expr_walk(x, is_unchanged_name, &(struct column_changes){table, changes});
}

bool sdb__changes_reach_parts(const struct table *table, const bool *changes,
                              const struct part *parts, unsigned count)
{
    for (const struct part *part = parts; part < parts + count; part++)
        if (part->expr ? changes_expr(table, changes, part->expr)
                       : changes[part->column >= 0 ? (unsigned)part->column : table->column_count])
            return true;
    return false;
}

bool sdb__changes_reach_index(const bool *changes, const struct index *index)
{
    return sdb__changes_reach_parts(index->table, changes, index->parts, index->count) ||
           changes_expr(index->table, changes, index->where);
}

void sdb__writer_mark_changes(const struct writer *w, const int *targets, unsigned count,
                              bool *changes)
{
    const struct table *table = w->table;

    for (unsigned i = 0; i < count; i++) {
        if (targets[i] >= 0) changes[targets[i]] = true;
        if (targets[i] != ROWID && targets[i] != table->rowid) continue;
        changes[table->column_count] = true;
        if (table->rowid >= 0) changes[table->rowid] = true;
    }
    for (unsigned i = 0; i < w->generated_count; i++) {
        const int column = w->generated[i].column;

        changes[column] |= changes_expr(table, changes, table->columns[column].generated);
    }
}

/* Marks what depends on the columns in w->changes. */
static void spread_changes(struct writer *w, const int *targets, unsigned count)
{
    const struct sdb_sql *sql = w->eval.run->sql;
    unsigned at = 0;

    sdb__writer_mark_changes(w, targets, count, w->changes);
    for (const struct index *i = w->table->indexes; w->drifts && i; i = i->next, at++)
        w->drifts[at].is_untouched = w->drifts[at].parts && i->unique && !i->spec &&
                                     !sdb__index_calls_program(sql, i) &&
                                     !sdb__changes_reach_index(w->changes, i);
}

void sdb__writer_note_targets(struct writer *w, const int *targets, unsigned count)
{
    const struct table *table = w->table;
    const struct sdb_sql *sql = w->eval.run->sql;

    assert(w->changes);
    w->targets = targets;
    memset(w->changes, 0, (table->column_count + 1) * sizeof *w->changes);
    for (unsigned i = 0; i < table->column_count; i++)
        w->changes[i] = sdb__expr_has_outside_input(sql, table->columns[i].generated);
    spread_changes(w, targets, count);
}

/* ---- computing ---------------------------------------------------------------------------- */

/* A value that the type refuses is left for the constraints, which come later. */
static sdb_status to_stored_form(struct writer *w, const struct column *column, struct value *v)
{
    const sdb_status status = column_convert(column, &w->eval.texts, v);

    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__writer_generate(struct writer *w)
{
    const struct table *table = w->table;
    const struct value *value;

    if (!w->generated_count && !table->triggers) return SDB_OK;
    for (unsigned i = 0; i < table->column_count; i++)
        if (!table->columns[i].generated && (int)i != table->rowid)
            TRY(to_stored_form(w, &table->columns[i], &w->row[i]));
    for (unsigned i = 0; i < w->generated_count; i++) {
        const int column = w->generated[i].column;
        const bool has_same_inputs = w->targets && w->is_updating && !w->changes[column];
        const struct value before = w->row[column];

        if (w->generated[i].may_drift && has_same_inputs) continue;
        const sdb_status status = sdb__code_value(w->generated[i].code, &w->eval, &value);

        if (status != SDB_OK && !(status_is_failed_value(status) && w->is_adding_column &&
                                  sdb__column_may_have_failed(table, column)))
            return status;
        w->row[column] = status == SDB_OK ? *value : value_null();
        TRY(to_stored_form(w, &table->columns[column], &w->row[column]));
        /* A pragma can change the result. The old bytes of a text or blob may not be at hand. */
        if (has_same_inputs && (before.type != w->row[column].type || value_is_bytes(&before) ||
                                sdb__value_compare(&before, &w->row[column], ORDERED_BYTES) != 0)) {
            w->changes[column] = true;
            spread_changes(w, NULL, 0);
        }
    }
    return SDB_OK;
}

sdb_status sdb__writer_regenerate(struct writer *w, bool *out_changed)
{
    struct run *run = w->eval.run;

    *out_changed = false;
    for (struct generating *g = w->generated; g && g < w->generated + w->generated_count; g++) {
        const struct column *column = &w->table->columns[g->column];
        struct value *stored = &w->row[g->column], fresh;
        const struct value *value = stored;

        if (g->is_kept) continue;
        run->now_ms = 0;
        run->sql->has_read_zone = false;
        const sdb_status status = sdb__code_value(g->code, &w->eval, &value);

        /* A constant is evaluated only once. */
        g->is_kept = run->now_ms || run->sql->has_read_zone;
        if (g->is_kept || status_is_failed_value(status)) continue;
        TRY(status);
        fresh = *value;
        TRY(to_stored_form(w, column, &fresh));
        *out_changed = *out_changed || fresh.type != stored->type ||
                       sdb__value_compare(&fresh, stored, ORDERED_BYTES) != 0;
        *stored = fresh;
    }
    return SDB_OK;
}
