/* SPDX-License-Identifier: Apache-2.0 */
/* dump_rows.c: the rows that only a text dump may load (dump_rows.h). */
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/dml/old_time_key.h"
#include "sql-lite-frontend/legacy/exec/migrate_request.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/schema_entry.h"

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
    struct migration_state *state = &stmt->sql->migration;
    const bool is_declared = state->dump.mode == DUMP_DECLARED;

    if (!stmt->sql->is_explicit) {
        state->dump = (struct dump_state){0};
        return;
    }
    const bool has_form = !stmt->language &&
                          (stmt->parse.statement->kind == STATEMENT_CREATE_INDEX ||
                           (is_plain_insert(stmt) && (is_declared || has_dumped_form(stmt))));

    if (!has_form && may_write_other_rows(stmt)) state->dump.has_other_write = true;
    state->is_dump_statement = has_form && (is_declared || !state->dump.has_other_write);
}

static bool is_no_generated_column(void *context, struct expr *x)
{
    const struct table *table = *(const struct table **)context;

    for (unsigned i = 0; x->kind == EXPR_NAME && i < table->column_count; i++)
        if (table->columns[i].generated && sdb__name_compare(table->columns[i].name, x->name) == 0)
            return false;
    return true;
}

/* The rule is that of a partial index with the same condition. If memory is short, it is true. */
static bool is_check_corrected(const sdb_allocator *allocator, const struct table *table,
                               const struct check *check)
{
    struct sql_text text = {.allocator = allocator};
    struct arena arena = {.allocator = allocator};
    struct entry index = {.kind = "index"};
    sdb_status status;

    sdb__text_add(&text, "CREATE INDEX ");
    sdb__text_add(&text, dialect_comment(table->is_standard));
    sdb__text_add(&text, "i ON t(k) WHERE ");
    sdb__text_add(&text, check->text);
    ASIDE(status = sdb__text_keep(&text, &arena, &index.text));
    const bool is_corrected =
        status != SDB_OK || sdb__semantics_corrections(&index, table->text, true);

    sdb__arena_done(&arena);
    return is_corrected;
}

int sdb__dump_check_version(const sdb_allocator *allocator, const struct table *table,
                            const struct check *check)
{
    const struct entry own = {.kind = "table", .text = table->text};

    if (is_check_corrected(allocator, table, check) ||
        (!sdb__expr_walk(check->expr, is_no_generated_column, (void *)&table) &&
         sdb__semantics_corrections(&own, table->text, true)))
        return SEMANTICS_MODIFIERS;
    return sdb__comparisons_changed_in_check(allocator, table->text, check->expr)
               ? SEMANTICS_COMPARISONS : 0;
}

/* The last semantics version that has changed the keys of an index, or 0. */
static int version_of_keys(const struct schema *schema, const struct index *index)
{
    const int own = sdb__lookup_entry(schema, index->table, index)->semantics_needed;
    const int generated = index_may_use_generated(index)
                              ? sdb__lookup_entry(schema, index->table, NULL)->semantics_needed : 0;

    return own > generated ? own : generated;
}

/* Whether a dump is excused for results of this version. Release 0.4.0 lacked only the last. */
static bool excuses_version(const struct writer *w, int version)
{
    return version == SEMANTICS_MODIFIERS || (version && dump_relaxes_constraints(w));
}

bool sdb__dump_relaxes_index(const struct writer *w, const struct index *index)
{
    return dump_relaxes_constraints(w) ||
           (dump_has_row_of(w) && index && !index_has_old_time_key(index) &&
            excuses_version(w, version_of_keys(w->eval.run->schema, index)));
}

bool sdb__dump_excuses_check(const struct writer *w, const struct check *check)
{
    if (!dump_has_row_of(w) ||
        !excuses_version(w, sdb__dump_check_version(w->eval.run->allocator, w->table, check)))
        return false;
    sdb__dump_warn(w->eval.run->sql, w->table->name, "a row fails a CHECK constraint that an "
                   "earlier release computed differently; PRAGMA integrity_check reports it");
    return true;
}

sdb_status sdb__dump_warn_of_key(struct writer *w, const struct index *index, int64_t number)
{
    bool is_equal = false;

    if (!sdb__dump_relaxes_index(w, index)) return SDB_OK;
    if (!index && table_has_old_time_key(w->table))
        TRY(sdb__old_time_key_find(w, NULL, number, (sdb_slice){NULL, 0}, &is_equal));
    if (index && (index_has_old_time_key(index) || index->state == INDEX_DUPLICATES))
        TRY(sdb__entry_find_equal(w, index, number, (sdb_slice){NULL, 0}, &is_equal));
    if (is_equal)
        sdb__dump_warn(w->eval.run->sql, w->table->name, "two rows are equal in a unique key; "
                       "PRAGMA integrity_check names them");
    return SDB_OK;
}

static sdb_status request_other_key(const struct writer *w, const struct index *index)
{
    const struct schema *schema = w->eval.run->schema;
    struct sdb_sql *sql = w->eval.run->sql;

    if (!sdb__dump_relaxes_index(w, index) || !sdb__migrate_may_request(sql)) return SDB_OK;
    if (dump_relaxes_constraints(w) && sdb__key_has_current_time(w->table, index) &&
        sdb__time_keys_may_be_old(w->table))
        return sdb__migrate_request(sql, KEY_KEEPS_ZEROS, w->table, index);
    if (index && index->state == INDEX_READY && version_of_keys(schema, index))
        return sdb__migrate_request(sql, KEY_HAS_DUPLICATES, w->table, index);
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

sdb_status sdb__dump_meets_key(const struct writer *w, const struct index *index, enum conflict how)
{
    TRY(request_other_key(w, index));
    if ((how != CONFLICT_REPLACE && how != CONFLICT_IGNORE) || !may_be_dumped_row(w)) return SDB_OK;
    if (index && index_may_use_generated(index))
        warn_of_dropped_row(w, "a generated column");
    else if (sdb__key_has_current_time(w->table, index) && sdb__time_keys_may_be_old(w->table))
        warn_of_dropped_row(w, "an equal TIMESTAMP");
    return SDB_OK;
}
