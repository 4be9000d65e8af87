/* SPDX-License-Identifier: Apache-2.0 */
/* dump_rows.c: the rows that only a text dump may load (dump_rows.h). */
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/schema/time_keys.h"

static bool is_plain_insert(const struct sdb_stmt *stmt)
{
    const struct change *change = stmt->parse.statement->change;

    return stmt->parse.statement->kind == STATEMENT_INSERT && stmt->changer &&
           stmt->changer->writer && !change->upsert && !change->merge &&
           (change->conflict == CONFLICT_DEFAULT || change->conflict == CONFLICT_ABORT);
}

void sdb__dump_note_statement(const struct sdb_stmt *stmt)
{
    struct dump_state *dump = &stmt->sql->dump;

    if (!stmt->sql->is_explicit) {
        *dump = (struct dump_state){0};
        return;
    }
    dump->lacks_exception = false;
    dump->has_statement =
        !stmt->language && !stmt->sql->bulk &&
        (stmt->parse.statement->kind == STATEMENT_CREATE_INDEX || is_plain_insert(stmt));
}

/* ---- what can have changed ---------------------------------------------------------------- */

static const struct column *named_column(const struct table *table, const struct expr *x)
{
    const int column = x->kind == EXPR_NAME ? sdb__table_column(table, x->name) : -1;

    return column >= 0 ? &table->columns[column] : NULL;
}

static bool is_stored_operand(const struct table *table, const struct expr *x)
{
    if (!x || x->kind == EXPR_VALUE) return true;
    return x->kind == EXPR_NAME && !(named_column(table, x) && named_column(table, x)->generated);
}

/* Whether a comparison converts `x`, a column or a literal, to the type of the column `other`. */
static bool is_converted_beside(const struct table *table, const struct expr *x,
                                const struct expr *other)
{
    const struct column *typed = x && other ? named_column(table, other) : NULL;

    if (!typed || !typed->strict.type || typed->strict.type == STRICT_TEXT) return false;
    if (x->kind == EXPR_VALUE)
        return x->value.type == VALUE_TEXT ||
               (x->value.type == VALUE_REAL && typed->strict.type == STRICT_DECIMAL);
    return named_column(table, x) && named_column(table, x)->strict.type != typed->strict.type;
}

static bool compares_stored_operands(const struct table *table, const struct expr *x)
{
    const bool compares = x->kind == EXPR_BINARY ? x->op >= OP_EQ && x->op <= OP_IS_NOT
                          : x->kind == EXPR_UNARY && (x->op == OP_IS_NULL || x->op == OP_NOT_NULL);

    return compares && is_stored_operand(table, x->left) && is_stored_operand(table, x->right);
}

static bool calls_simple_function(const struct expr *x)
{
    static const char *const names[] = {"abs", "length", "lower", "typeof", "upper"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (sdb__name_compare(x->name, names[i]) == 0) return true;
    return false;
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth of an expression */
bool sdb__expr_may_have_changed(const struct table *table, const struct expr *x)
{
    if (!x) return false;
    if (compares_stored_operands(table, x))
        return is_converted_beside(table, x->left, x->right) ||
               is_converted_beside(table, x->right, x->left);
    const struct column *column = named_column(table, x);

    if (column)
        return strict_is_own(column->strict) ||
               sdb__expr_may_have_changed(table, column->generated);
    if (x->kind == EXPR_CAST || (x->kind == EXPR_BINARY && x->op == OP_CONCAT) ||
        (x->kind == EXPR_CALL && !calls_simple_function(x)))
        return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__expr_may_have_changed(table, i->expr)) return true;
    return sdb__expr_may_have_changed(table, x->left) ||
           sdb__expr_may_have_changed(table, x->right);
}

/* A dump that states its need is believed. `x` may be NULL. */
static bool may_differ(const struct sdb_sql *sql, const struct table *table, const struct expr *x)
{
    return x && (sql->dump.mode == DUMP_DECLARED || sdb__expr_may_have_changed(table, x));
}

static bool has_changed_results(const struct sdb_sql *sql, const struct index *index)
{
    const struct table *table = index->table;

    for (const struct part *part = index->parts; part < index->parts + index->count; part++)
        if (may_differ(sql, table, part->column >= 0 ? table->columns[part->column].generated
                                                     : part->expr))
            return true;
    return may_differ(sql, table, index->where);
}

static bool may_have_old_times(const struct table *table, const struct index *index)
{
    return sdb__key_has_time(table, index) && table->policy != POLICY_KEEP &&
           sdb__time_keys_are_possible(table->text, true);
}

bool sdb__dump_key_may_have_changed(const struct sdb_sql *sql, const struct index *index)
{
    return may_have_old_times(index->table, index) || sdb__key_has_nocase(index->table, index) ||
           has_changed_results(sql, index);
}

/* Whether w->row and w->other, which are equal in a part, have different exact keys. */
static bool is_spelled_differently(const struct writer *w, const struct index *index,
                                   const struct part *part)
{
    if (part->column < 0) return false;
    const struct value *a = &w->row[part->column], *b = &w->other[part->column];

    if (a->type != VALUE_TEXT || b->type != VALUE_TEXT) return false;
    if (sdb__part_is_time(w->table, part))
        return a->size != b->size && may_have_old_times(w->table, index);
    for (size_t i = 0; part->collation == ORDERED_NOCASE && i < a->size && i < b->size; i++)
        if (ascii_to_lower(a->data[i]) != ascii_to_lower(b->data[i])) return true;
    return false;
}

/* ---- exceptions --------------------------------------------------------------------------- */

/* Whether a dump may store a row for which `x` now has a result that the table refuses. */
static bool excuses_result(const struct writer *w, const struct expr *x, const char *what)
{
    struct sdb_sql *sql = w->eval.run->sql;

    if (!dump_has_row_of(w) || !may_differ(sql, w->table, x) || !sdb__dump_grants(sql, w->table))
        return false;
    sdb__dump_warn(sql, w->table->name, what);
    return true;
}

bool sdb__dump_excuses_check(const struct writer *w, const struct check *check)
{
    return excuses_result(w, check->expr, "a row fails a CHECK constraint that an earlier release "
                          "may have computed differently; PRAGMA integrity_check reports it");
}

bool sdb__dump_excuses_null(const struct writer *w, unsigned column)
{
    return excuses_result(w, w->table->columns[column].generated, "a generated column that an "
                          "earlier release may have computed differently is NULL; PRAGMA "
                          "integrity_check reports it");
}

/* Whether w->row and w->other differ in a column from which an index is computed. */
static sdb_status find_other_input(struct writer *w, const struct index *index, bool *out)
{
    const struct table *table = w->table;
    bool *differs = sdb__arena_alloc(&w->eval.texts, (table->column_count + 1) * sizeof *differs);

    if (!differs) return SDB_NOMEM;
    for (unsigned i = 0; i < table->column_count; i++)
        differs[i] = (int)i == table->rowid || writer_may_hold_stand_in(w, i) ||
                     w->row[i].type != w->other[i].type ||
                     sdb__value_compare(&w->row[i], &w->other[i], ORDERED_BYTES) != 0;
    differs[table->column_count] = true;
    sdb__writer_mark_changes(w, NULL, 0, differs);
    *out = sdb__changes_reach_index(differs, index);
    return SDB_OK;
}

/* Whether the source of a dump can have had both w->row and the row w->other_key. */
static sdb_status may_have_been_distinct(struct writer *w, const struct index *index, bool *out)
{
    const struct part *parts = index ? index->parts : w->table->key;

    *out = false;
    TRY(sdb__writer_read_other(w));
    if (index && has_changed_results(w->eval.run->sql, index)) TRY(find_other_input(w, index, out));
    for (unsigned i = 0; i < (index ? index->count : w->table->key_count); i++)
        *out |= is_spelled_differently(w, index, &parts[i]);
    return SDB_OK;
}

sdb_status sdb__dump_admit_key(struct writer *w, const struct index *index, bool *collides)
{
    struct sdb_sql *sql = w->eval.run->sql;
    const struct table *table = w->table;
    bool was_distinct;

    TRY(may_have_been_distinct(w, index, &was_distinct));
    if (!was_distinct || !sdb__dump_grants(sql, table)) return SDB_OK;
    if (index ? index->state != INDEX_DUPLICATES : !table->has_exact_key) {
        sql->dump.equal_key = index ? index->id : table->id;
        sql->dump.equal_key_database = table->database;
        return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed in table %s", table->name);
    }
    *collides = false;
    sdb__dump_warn(sql, table->name, "two rows are equal in a unique key; PRAGMA integrity_check "
                   "names them");
    return SDB_OK;
}

/* ---- ON CONFLICT clauses ------------------------------------------------------------------ */

static bool inserts_one_row(const struct statement *statement)
{
    const struct select *rows = statement && statement->kind == STATEMENT_INSERT &&
                                        !statement->change->packed
                                    ? statement->change->select : NULL;

    return rows && !rows->before && rows->values && !rows->values->next;
}

/* The dump mode does not count, since Python's dumps have no pragma. */
static bool may_be_dumped_row(const struct writer *w)
{
    const struct run *run = w->eval.run;

    return w->conflict == CONFLICT_DEFAULT && !w->upserts && !w->is_updating && !run->param_count &&
           !run->sql->trigger_depth && run->sql->is_explicit &&
           inserts_one_row(w->planner->p->statement) && sdb__table_is_new(run->sql, w->table);
}

static sdb_status refuse_dropped_row(const struct writer *w, const char *constraint)
{
    w->eval.run->broken = CONFLICT_ABORT;
    w->eval.run->sql->dump.lacks_exception = false;
    return FAIL(SDB_CONSTRAINT, "%s constraint failed in the new table %.100s, whose ON CONFLICT "
                "clause would drop a row that SQLite or an earlier release may keep; write INSERT "
                "OR REPLACE or OR IGNORE to drop it, or " DUMP_ADVICE, constraint, w->table->name);
}

sdb_status sdb__dump_guard_null(const struct writer *w, unsigned column)
{
    const struct expr *x = w->table->columns[column].generated;

    return may_be_dumped_row(w) && may_differ(w->eval.run->sql, w->table, x)
               ? refuse_dropped_row(w, "NOT NULL") : SDB_OK;
}

sdb_status sdb__dump_guard_key(struct writer *w, const struct index *index)
{
    bool was_distinct = false;

    if (may_be_dumped_row(w)) TRY(may_have_been_distinct(w, index, &was_distinct));
    return was_distinct ? refuse_dropped_row(w, "UNIQUE") : SDB_OK;
}
