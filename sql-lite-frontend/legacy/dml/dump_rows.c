/* SPDX-License-Identifier: Apache-2.0 */
/* dump_rows.c: the rows that only a text dump may load (dump_rows.h). */
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* A dump creates its indexes after all rows. */
static bool has_created_index(const struct changer *changer)
{
    for (const struct index *i = changer->writer->table->indexes; i; i = i->next)
        if (i->origin == ORIGIN_CREATED) return true;
    return false;
}

static bool is_plain_insert(const struct sdb_stmt *stmt)
{
    const struct change *change = stmt->parse.statement->change;

    return stmt->parse.statement->kind == STATEMENT_INSERT && stmt->changer &&
           stmt->changer->writer && !change->upsert && !change->merge &&
           (change->conflict == CONFLICT_DEFAULT || change->conflict == CONFLICT_ABORT);
}

/* A dump has only the main database, and a table's rows follow its definition. */
static bool is_newest_table(const struct schema *schema, const struct table *table)
{
    const struct made_list *list = &schema->made[DATABASE_MAIN];

    for (size_t i = table->database == DATABASE_MAIN ? list->count : 0; i-- > 0;) {
        const struct entry *entry = &list->items[i].entry;

        if (list->items[i].state == DROPPED) continue;
        if (strcmp(entry->kind, "table") == 0 && strncmp(entry->name, "sqlite_", 7) != 0)
            return sdb__name_compare(entry->name, table->name) == 0;
    }
    return false;
}

/* Dumps write text with a NUL as a cast of a blob, or with ||. A name is TRUE or FALSE. */
static bool is_part_of_literal(void *context, struct expr *x)
{
    (void)context;
    return x->kind == EXPR_VALUE || x->kind == EXPR_NAME || x->kind == EXPR_UNARY ||
           x->kind == EXPR_CAST || (x->kind == EXPR_BINARY && x->op == OP_CONCAT);
}

static bool has_dumped_form(const struct sdb_stmt *stmt)
{
    const struct change *change = stmt->parse.statement->change;
    const struct select *rows = change->select;

    if (has_created_index(stmt->changer) || stmt->parse.params || change->with ||
        change->conflict != CONFLICT_DEFAULT || change->columns.count || change->returning.count ||
        change->packed || !rows || rows->before || !rows->values || rows->values->next)
        return false;
    for (const struct item *i = rows->values->items.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_part_of_literal, NULL)) return false;
    return is_newest_table(stmt->sql->schema, stmt->changer->writer->table);
}

/* Dumps also write to sqlite_schema, sqlite_sequence and virtual tables, in other forms. */
static bool may_write_other_rows(const struct sdb_stmt *stmt)
{
    const struct statement *statement = stmt->parse.statement;
    const struct writer *w = stmt->changer ? stmt->changer->writer : NULL;

    if (stmt->entries) return false;
    if (is_change(stmt))
        return !w || (!w->table->spec && strncmp(w->table->name, "sqlite_", 7) != 0);
    return statement->kind == STATEMENT_ALTER_TABLE ||
           (statement->kind == STATEMENT_CREATE_TABLE && statement->definition->select);
}

void sdb__dump_note_statement(const struct sdb_stmt *stmt)
{
    struct dump_state *dump = &stmt->sql->dump;
    const bool is_declared = dump->mode == DUMP_DECLARED;

    if (!stmt->sql->is_explicit) {
        *dump = (struct dump_state){0};
        return;
    }
    const bool has_form = !stmt->language && !stmt->sql->bulk &&
                          (stmt->parse.statement->kind == STATEMENT_CREATE_INDEX ||
                           (is_plain_insert(stmt) && (is_declared || has_dumped_form(stmt))));

    if (!has_form && may_write_other_rows(stmt)) dump->has_other_write = true;
    dump->has_statement = has_form && (is_declared || !dump->has_other_write);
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
    if (!x || compares_stored_operands(table, x)) return false;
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
static bool is_excused(const struct sdb_sql *sql, const struct table *table, const struct expr *x)
{
    return x && (sql->dump.mode == DUMP_DECLARED || sdb__expr_may_have_changed(table, x));
}

static bool has_changed_results(const struct sdb_sql *sql, const struct index *index)
{
    const struct table *table = index->table;

    for (const struct part *part = index->parts; part < index->parts + index->count; part++)
        if (is_excused(sql, table, part->column >= 0 ? table->columns[part->column].generated
                                                     : part->expr))
            return true;
    return is_excused(sql, table, index->where);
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

bool sdb__dump_excuses_check(const struct writer *w, const struct check *check)
{
    if (!dump_has_row_of(w) || !is_excused(w->eval.run->sql, w->table, check->expr)) return false;
    sdb__dump_warn(w->eval.run->sql, w->table->name, "a row fails a CHECK constraint that an "
                   "earlier release may have computed differently; PRAGMA integrity_check reports "
                   "it");
    return true;
}

bool sdb__dump_excuses_null(const struct writer *w, unsigned column)
{
    const struct column *c = &w->table->columns[column];

    if (!dump_has_row_of(w) || !is_excused(w->eval.run->sql, w->table, c->generated)) return false;
    sdb__dump_warn(w->eval.run->sql, w->table->name, "a generated column that an earlier release "
                   "may have computed differently is NULL; PRAGMA integrity_check reports it");
    return true;
}

sdb_status sdb__dump_admit_key(struct writer *w, const struct index *index, bool *collides)
{
    struct sdb_sql *sql = w->eval.run->sql;
    const struct table *table = w->table;
    const struct part *parts = index ? index->parts : table->key;
    bool was_distinct = index && has_changed_results(sql, index);

    TRY(sdb__writer_read_other(w));
    for (unsigned i = 0; i < (index ? index->count : table->key_count); i++)
        was_distinct |= is_spelled_differently(w, index, &parts[i]);
    if (!was_distinct) return SDB_OK;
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

/*
 * The dump mode does not count: a server's connections and Python's dumps have none. Neither does
 * the form of the row, since SQLite's dumps have calls in theirs.
 */
static bool may_be_dumped_row(const struct writer *w)
{
    const struct run *run = w->eval.run;

    return w->conflict == CONFLICT_DEFAULT && !w->upserts && !run->param_count &&
           !run->sql->trigger_depth && sdb__table_is_new(run->sql, w->table);
}

static void warn_of_dropped_row(const struct writer *w, const char *cause)
{
    char message[WARNING_BYTES];

    (void)snprintf(message, sizeof message, "ON CONFLICT drops a row of \"%.100s\" because of %s; "
                   "if this is a dump, its source had that row", w->table->name, cause);
    sdb_sql_warn(w->eval.run->sql, message);
}

void sdb__dump_meets_generated_null(const struct writer *w)
{
    if (may_be_dumped_row(w)) warn_of_dropped_row(w, "a generated column");
}

void sdb__dump_meets_key(const struct writer *w, const struct index *index)
{
    if (!may_be_dumped_row(w)) return;
    if (index && index_may_use_generated(index))
        warn_of_dropped_row(w, "a generated column");
    else if (may_have_old_times(w->table, index))
        warn_of_dropped_row(w, "an equal TIMESTAMP");
}
