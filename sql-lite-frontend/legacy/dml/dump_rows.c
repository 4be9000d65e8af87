/* SPDX-License-Identifier: Apache-2.0 */
/* dump_rows.c: the rows that only a text dump may load (dump_rows.h). */
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/legacy/dml/old_time_key.h"
#include "sql-lite-frontend/legacy/exec/migrate_request.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"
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
           stmt->changer->writer && change->conflict == CONFLICT_DEFAULT && !change->upsert &&
           !change->merge;
}

/* SQLite's .dump --preserve-rowids lists the columns, with the rowid first. */
static bool has_dumped_form(const struct sdb_stmt *stmt)
{
    const struct change *change = stmt->parse.statement->change;
    const struct select *rows = change->select;

    return !has_created_index(stmt->changer) && !stmt->parse.params && !change->with &&
           (!change->columns.count || sdb__name_is_rowid(change->columns.first->name)) &&
           !change->returning.count && !change->packed && rows && !rows->before && rows->values &&
           !rows->values->next;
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

bool sdb__dump_excuses_check(const struct writer *w, const struct check *check)
{
    if (!dump_relaxes_constraints(w) ||
        !sdb__comparisons_changed_in_check(w->eval.run->allocator, w->table->text, check->expr))
        return false;
    sdb__dump_warn(w->eval.run->sql, w->table->name, "a row fails a CHECK constraint that an "
                   "earlier release computed differently; PRAGMA integrity_check reports it");
    return true;
}

sdb_status sdb__dump_warn_of_key(struct writer *w, const struct index *index, int64_t number)
{
    bool is_equal = false;

    if (!dump_relaxes_constraints(w)) return SDB_OK;
    if (!index && table_has_old_time_key(w->table))
        TRY(sdb__old_time_key_find(w, NULL, number, (sdb_slice){NULL, 0}, &is_equal));
    if (index && (index_has_old_time_key(index) || index->state == INDEX_DUPLICATES))
        TRY(sdb__entry_find_equal(w, index, number, (sdb_slice){NULL, 0}, &is_equal));
    if (is_equal)
        sdb__dump_warn(w->eval.run->sql, w->table->name, "two rows are equal in a unique key; "
                       "PRAGMA integrity_check names them");
    return SDB_OK;
}

/* Whether an earlier release may have computed other keys for an index. */
static bool has_changed_results(const struct schema *schema, const struct index *index)
{
    return sdb__lookup_entry(schema, index->table, index)->semantics_needed ||
           (sdb__lookup_entry(schema, index->table, NULL)->semantics_needed &&
            index_may_use_generated(index));
}

sdb_status sdb__dump_meets_key(const struct writer *w, const struct index *index)
{
    const struct schema *schema = w->eval.run->schema;
    struct sdb_sql *sql = w->eval.run->sql;

    if (!dump_relaxes_constraints(w) || !sdb__migrate_may_request(sql)) return SDB_OK;
    if (sdb__key_has_current_time(w->table, index) && sdb__time_keys_may_be_old(w->table))
        return sdb__migrate_request(sql, KEY_KEEPS_ZEROS, w->table, index);
    if (index && index->state == INDEX_READY && has_changed_results(schema, index))
        return sdb__migrate_request(sql, KEY_HAS_DUPLICATES, w->table, index);
    return SDB_OK;
}
