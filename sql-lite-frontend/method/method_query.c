/* SPDX-License-Identifier: Apache-2.0 */
/* method_query.c: queries that an access method runs inside a statement. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/method/drift.h"

sdb_status sdb__method_prepare(struct instance *instance, const char *text, sdb_stmt **out)
{
    return sdb__nested_text(instance->sql, text, strlen(text), out);
}

sdb_status sdb__method_step(struct run *run, sdb_stmt *stmt)
{
    struct sdb_sql *sql = run->sql;
    sdb_status status;

    if (stmt->steps || sql->methods.depth == METHOD_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "virtual tables read each other recursively, or more than %d "
                    "levels deep", METHOD_DEPTH_MAX);
    stmt->caller = run;
    sql->depth++;
    sql->methods.depth++;
    status = nested_next(stmt);
    sql->methods.depth--;
    sql->depth--;
    stmt->caller = NULL;
    return status;
}

const struct value *sdb__method_column(const sdb_stmt *stmt, unsigned column)
{
    return stmt_value_at(stmt, column);
}

/* ---- the keys of an index ----------------------------------------------------------------- */

/* NULL: columns hide all the names. */
static const char *rowid_name(const struct table *table)
{
    static const char *const names[] = {"rowid", "_rowid_", "oid"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (sdb__table_column(table, names[i]) < 0) return names[i];
    return NULL;
}

/* `keys` and `where` may be NULL. */
static sdb_status plan_query(struct opened *opened, const struct index *index, const char *keys,
                             const char *where, bool by_rowid, const char **out)
{
    struct sql_text t = {.allocator = opened->instance.allocator};

    sdb__text_add(&t, dialect_comment(
                          sdb__dialect_is_standard(index->text, strchr(index->text, 0), false)));
    sdb__text_add(&t, "SELECT ");
    sdb__text_add(&t, opened->rowid_name);
    if (keys) {
        sdb__text_add(&t, ", ");
        sdb__text_add(&t, keys);
    }
    sdb__text_add(&t, "\nFROM ");
    sdb__text_table(&t, index->table);
    sdb__text_add(&t, " NOT INDEXED WHERE (");
    sdb__text_add(&t, where ? where : "1");
    sdb__text_add(&t, "\n)");
    if (by_rowid) {
        sdb__text_add(&t, " AND ");
        sdb__text_add(&t, opened->rowid_name);
        sdb__text_add(&t, " = ?1");
    }
    return sdb__text_keep(&t, &opened->arena, out);
}

sdb_status sdb__method_plan_queries(struct opened *opened, const struct index *index)
{
    const char *keys = index->spec->keys_text, *where = index->spec->where_text;

    opened->rowid_name = rowid_name(index->table);
    if (!opened->rowid_name)
        return FAIL(SDB_INVALID, "index %s needs the rowid of %s, but columns are named rowid, "
                    "_rowid_ and oid", index->name, index->table->name);
    opened->key_values = sdb__arena_alloc(&opened->arena, index->count * sizeof(struct value));
    if (!opened->key_values) return SDB_NOMEM;
    TRY(plan_query(opened, index, keys, where, false, &opened->key_query));
    opened->instance.drift = sdb__index_drift(opened->instance.sql, index);
    if (opened->instance.drift & DRIFT_FILTER) where = NULL;
    TRY(plan_query(opened, index, keys, where, true, &opened->lookup_query));
    return plan_query(opened, index, NULL, where, false, &opened->rowid_query);
}

static sdb_status prepare_keys(struct opened *o, const char *query, sdb_stmt **out)
{
    TRY(sdb__method_prepare(&o->instance, query, out));
    /* Planned again at the first step, so that it computes the keys exactly as a writer does. */
    (*out)->reads_index_keys = true;
    (*out)->is_planned = false;
    return SDB_OK;
}

sdb_status sdb__method_read_keys(struct instance *instance, struct run *run, int64_t rowid,
                                 const struct value **out_keys)
{
    struct opened *o = (struct opened *)instance;
    sdb_status status;

    if (!o->key_lookup) TRY(prepare_keys(o, o->lookup_query, &o->key_lookup));
    sdb__arena_reset(&o->key_texts);
    TRY(nested_bind(o->key_lookup, 1, value_int(rowid)));
    status = sdb__method_step(run, o->key_lookup);
    for (unsigned i = 0; status == SDB_OK && i < instance->key_count; i++) {
        o->key_values[i] = *sdb__method_column(o->key_lookup, i + 1);
        status = sdb__value_keep(&o->key_texts, &o->key_values[i]);
    }
    nested_reset(o->key_lookup);
    *out_keys = o->key_values;
    return status == SDB_END ? SDB_NOTFOUND : status;
}

sdb_status sdb__method_rows_init(struct method_rows *rows, struct opened *opened, struct run *run)
{
    *rows = (struct method_rows){.opened = opened, .run = run};
    rows->keys = sdb__mem_zalloc(run->allocator, opened->instance.key_count, sizeof *rows->keys);
    return rows->keys ? prepare_keys(opened, opened->key_query, &rows->stmt) : SDB_NOMEM;
}

sdb_status sdb__method_rows_next(struct method_rows *rows, int64_t *out_rowid,
                                 const struct value **out_keys)
{
    sdb_status status = rows->is_over ? SDB_END : sdb__method_step(rows->run, rows->stmt);

    rows->is_over = status != SDB_OK;
    TRY(status);
    *out_rowid = sdb__method_column(rows->stmt, 0)->i;
    for (unsigned i = 0; i < rows->opened->instance.key_count; i++)
        rows->keys[i] = *sdb__method_column(rows->stmt, i + 1);
    *out_keys = rows->keys;
    return SDB_OK;
}

void sdb__method_rows_rewind(struct method_rows *rows)
{
    nested_reset(rows->stmt);
    rows->is_over = false;
}

void sdb__method_rows_done(struct method_rows *rows)
{
    nested_free(rows->stmt);
    sdb__mem_free(rows->run->allocator, rows->keys);
}

sdb_status sdb__method_index(const struct instance *instance, const struct run *run,
                             const struct index **out)
{
    struct table *table;

    assert(instance->method->is_index);
    TRY(sdb__schema_use(run->schema, instance->database, instance->table, &table));
    for (*out = table ? table->indexes : NULL; *out; *out = (*out)->next)
        if ((*out)->keyspace == instance->keyspaces[0]) return SDB_OK;
    return FAIL(SDB_INVALID, "no such index: %s", instance->name);
}

/* ---- telling drift from damage ------------------------------------------------------------ */

sdb_status sdb__method_judge_index(struct instance *instance, struct run *run, uint64_t entry_count,
                                   method_entry_fn find, void *context)
{
    struct opened *o = (struct opened *)instance;
    const struct index *index;
    uint64_t rows = 0, found = 0;
    sdb_status status;
    sdb_stmt *stmt;

    assert(instance->drift);
    TRY(prepare_keys(o, o->rowid_query, &stmt));
    while ((status = sdb__method_step(run, stmt)) == SDB_OK) {
        status = find(context, sdb__method_column(stmt, 0)->i);
        if (status < SDB_OK) break;
        rows++;
        found += status == SDB_OK;
    }
    nested_free(stmt);
    if (status != SDB_END) return status;
    if (found != entry_count || (found != rows && !(instance->drift & DRIFT_FILTER)))
        return FAIL(SDB_CORRUPT, "index %s does not have one entry for each row", instance->name);
    TRY(sdb__method_index(instance, run, &index));
    return sdb__drift_fail_index(index);
}
