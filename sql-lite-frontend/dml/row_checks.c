/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_checks.c: the constraints that concern only the row itself: types, NOT NULL and CHECK.
 *
 * The standard order checks the type and NOT NULL column by column. SQLite's order checks NOT NULL
 * for all stored columns, then for the generated ones, and then the types. It checks the types
 * earlier if generated columns or BEFORE triggers are to see the values.
 */
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/types/stored_value.h"

sdb_status sdb__writer_violation(const struct writer *w, enum conflict how, const char *kind,
                                 const char *columns)
{
    w->eval.run->broken = (uint8_t)how;
    return FAIL(SDB_CONSTRAINT, "%s constraint failed: %s.%s", kind, w->table->name, columns);
}

/* Converts a value to the type of its column. */
static INLINE sdb_status check_type(struct writer *w, unsigned column)
{
    const struct column *c = &w->table->columns[column];
    sdb_status status;

    if (c->strict.type && writer_may_hold_stand_in(w, column)) return SDB_OK;
    status = column_convert(c, &w->eval.texts, &w->row[column]);
    if (status != SDB_END) return status;
    w->eval.run->broken = CONFLICT_ABORT;
    return sdb__column_refuse(w->table, c, &w->row[column]);
}

sdb_status sdb__writer_check_types_early(struct writer *w)
{
    if (!w->has_sqlite_order) return SDB_OK;
    for (unsigned i = 0; i < w->table->column_count; i++)
        if (w->table->columns[i].strict.type && !w->table->columns[i].generated &&
            (int)i != w->table->rowid)
            TRY(check_type(w, i));
    return SDB_OK;
}

static bool has_forbidden_null(const struct writer *w, unsigned column)
{
    return w->row[column].type == VALUE_NULL && w->table->columns[column].not_null &&
           (int)column != w->table->rowid && !sdb__dump_excuses_null(w, column);
}

/* SDB_OK: the NULL is replaced by the default. SDB_END: the row is ignored. */
static sdb_status resolve_null(struct writer *w, unsigned column)
{
    const struct column *c = &w->table->columns[column];
    const enum conflict how = writer_policy(w, c->null_conflict);
    const struct value *value;

    if (how == CONFLICT_REPLACE && w->standards[column]) {
        TRY(sdb__code_value(w->standards[column], &w->eval, &value));
        w->row[column] = *value;
        if (value->type != VALUE_NULL) return sdb__writer_generate(w);
    }
    if (how == CONFLICT_IGNORE) TRY(sdb__dump_guard_null(w, column));
    return how == CONFLICT_IGNORE ? SDB_END : sdb__writer_violation(w, how, "NOT NULL", c->name);
}

/* The first column with a forbidden NULL in SQLite's order, or column_count. */
static unsigned find_null(const struct writer *w)
{
    const unsigned count = w->table->column_count;
    unsigned found = count;

    for (unsigned i = 0; i < count; i++) {
        if (!has_forbidden_null(w, i)) continue;
        if (!w->table->columns[i].generated) return i;
        if (found == count) found = i;
    }
    return found;
}

static sdb_status check_columns(struct writer *w)
{
    const unsigned count = w->table->column_count;
    unsigned i;

    while (w->has_sqlite_order && (i = find_null(w)) < count)
        TRY(resolve_null(w, i));
    for (i = 0; i < count; i++) {
        if ((int)i == w->table->rowid) continue;
        TRY(check_type(w, i));
        if (!has_forbidden_null(w, i)) continue;
        TRY(resolve_null(w, i));
        return check_columns(w); /* generated columns may have changed with it */
    }
    return SDB_OK;
}

static sdb_status check_expressions(struct writer *w)
{
    const struct check *check = w->table->checks;
    const struct value *value;

    for (unsigned i = 0; check; i++, check = check->next) {
        if (!w->checks[i]) continue;
        TRY(sdb__code_value(w->checks[i], &w->eval, &value));
        if (sdb__value_truth(value) != 0 || sdb__dump_excuses_check(w, check)) continue;
        if (w->conflict == CONFLICT_IGNORE) return SDB_END;
        w->eval.run->broken = (uint8_t)writer_policy(w, CONFLICT_DEFAULT);
        return FAIL(SDB_CONSTRAINT, "CHECK constraint failed: %s",
                    check->name ? check->name : check->text);
    }
    return SDB_OK;
}

static bool has_affinity(const struct value *value, unsigned affinity)
{
    if (affinity <= AFFINITY_BLOB || value->type == VALUE_BLOB) return true;
    if (affinity == AFFINITY_REAL) return value->type == VALUE_REAL && value->r != 0;
    return value->type == (affinity == AFFINITY_TEXT ? VALUE_TEXT : VALUE_INT);
}

/* Whether every value already has the form of its column, and is allowed there. */
static bool has_final_values(const struct writer *w)
{
    const struct table *table = w->table;

    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *column = &table->columns[i];
        const struct value *value = &w->row[i];

        if (column->strict.type ||
            (value->type == VALUE_NULL ? column->not_null : !has_affinity(value, column->affinity)))
            return false;
    }
    return true;
}

static APART sdb_status convert_and_check(struct writer *w, bool *out_skip)
{
    sdb_status status = sdb__writer_generate(w);

    if (status == SDB_OK && w->generated_count) status = sdb__writer_check_types_early(w);
    if (status == SDB_OK) status = check_columns(w);
    if (status == SDB_OK && w->type_checks) status = sdb__type_checks_run(w);
    if (status == SDB_OK) status = check_expressions(w);
    *out_skip = status == SDB_END;
    return *out_skip ? SDB_OK : status;
}

sdb_status sdb__writer_validate(struct writer *w, bool *out_skip)
{
    *out_skip = false;
    return w->generated_count || w->type_checks || w->table->checks || !has_final_values(w)
               ? convert_and_check(w, out_skip) : SDB_OK;
}
