/* SPDX-License-Identifier: Apache-2.0 */
/* dump_rows.c: recognizes a text dump, and the rows that only it may load (dump_rows.h). */
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

#include <string.h>

#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/legacy/exec/migrate_request.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"
#include "sql-lite-frontend/schema/schema_entry.h"

void sdb__dump_note_pragma(struct sdb_sql *sql, const char *pragma)
{
    if (!strstr(pragma, "PRAGMA foreign_keys=OFF")) return;
    sql->loads_dump = true;
    sql->migration.has_left_dump = false;
}

bool sdb__dump_has_table(const struct sdb_sql *sql, const struct table *table)
{
    if (!sql->loads_dump || !sql->is_explicit) return false;
    for (const struct loose *created = sql->loose; created; created = created->next)
        if (created->keyspace == table->keyspace) return true;
    return false;
}

/* A dump creates its indexes after all rows. */
static bool has_created_index(const struct changer *changer)
{
    for (const struct index *i = changer->writer->table->indexes; i; i = i->next)
        if (i->origin == ORIGIN_CREATED) return true;
    return false;
}

static bool is_dumped_row(const struct sdb_stmt *stmt)
{
    static const char head[] = "INSERT INTO \"";
    const struct change *change = stmt->parse.statement->change;
    const char *text = stmt->text, *end = text + stmt->size;
    const struct select *rows;

    if (stmt->parse.statement->kind != STATEMENT_INSERT || !stmt->changer ||
        !stmt->changer->writer || has_created_index(stmt->changer))
        return false;
    text = next_word(&text, end).text;
    rows = change->select;
    return (size_t)(end - text) >= sizeof head && memcmp(text, head, sizeof head - 1) == 0 &&
           !stmt->parse.params && !change->columns.count && !change->upsert &&
           !change->returning.count && rows && !rows->before && rows->values &&
           !rows->values->next;
}

/* Dumps also write to sqlite_sequence and to virtual tables, in other forms. */
static bool may_write_other_rows(const struct sdb_stmt *stmt)
{
    const struct statement *statement = stmt->parse.statement;
    const struct writer *w = stmt->changer ? stmt->changer->writer : NULL;

    if (is_change(stmt))
        return !w || (!w->table->spec && strncmp(w->table->name, "sqlite_", 7) != 0);
    return statement->kind == STATEMENT_ALTER_TABLE ||
           (statement->kind == STATEMENT_CREATE_TABLE && statement->definition->select);
}

void sdb__dump_note_statement(const struct sdb_stmt *stmt)
{
    struct migration_state *state = &stmt->sql->migration;
    const enum statement_kind kind = (enum statement_kind)stmt->parse.statement->kind;
    const bool has_form =
        !stmt->language && (kind == STATEMENT_CREATE_INDEX || is_dumped_row(stmt));

    if (!has_form && may_write_other_rows(stmt)) state->has_left_dump = true;
    state->is_dump_statement = has_form && !state->has_left_dump;
}

bool sdb__dump_excuses_check(const struct writer *w, const struct check *check)
{
    return dump_has_row_of(w) && sdb__comparisons_changed_in_check(w->eval.run->allocator,
                                                                   w->table->text, check->expr);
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

    if (!dump_has_row_of(w) || !sdb__migrate_may_request(sql)) return SDB_OK;
    if (sdb__key_has_current_time(w->table, index) && sdb__time_keys_may_be_old(w->table))
        return sdb__migrate_request(sql, KEY_KEEPS_ZEROS, w->table, index);
    if (index && index->state == INDEX_READY && has_changed_results(schema, index))
        return sdb__migrate_request(sql, KEY_HAS_DUPLICATES, w->table, index);
    return SDB_OK;
}
