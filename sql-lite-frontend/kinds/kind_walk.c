/* SPDX-License-Identifier: Apache-2.0 */
/* kind_walk.c: visits the keyspaces, tables and items of each kind of data, in one snapshot. */
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/keyspace_settings.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/kinds/kind_walk.h"

static sdb_status take_snapshot(struct kind_walk *walk)
{
    struct kind_scope *scope = &walk->scope;

    walk->owns_txn = !scope->txn;
    if (walk->owns_txn) TRY(sdb_txn_begin(scope->db, SDB_TXN_READ, &scope->txn));
    return sdb__keyspaces_seen(scope->txn, &walk->keyspaces, &walk->keyspace_count);
}

sdb_status sdb__walk_begin_db(struct kind_walk *walk, sdb_db *db)
{
    *walk = (struct kind_walk){.scope.db = db};
    return take_snapshot(walk);
}

sdb_status sdb__walk_begin(struct kind_walk *walk, sdb_sql *sql, const char *schema)
{
    *walk = (struct kind_walk){.scope.sql = sql};
    if (!sql) return FAIL(SDB_INVALID, "the connection is NULL");
    if (!schema) schema = "main";
    for (int i = 0; i < DATABASES_MOST; i++) {
        if (!sql->databases[i].name || sdb__name_compare(sql->databases[i].name, schema)) continue;
        walk->scope.db = sql->databases[i].db;
        walk->scope.txn = sql->txns[i];
        walk->scope.database = i;
        return walk->scope.db ? take_snapshot(walk) : SDB_OK; /* "temp" may not exist yet */
    }
    return FAIL(SDB_INVALID, "unknown database %s", schema);
}

sdb_status sdb__walk_end(struct kind_walk *walk, sdb_status status)
{
    if (walk->owns_txn) sdb_txn_abort(walk->scope.txn);
    for (size_t i = 0; i < walk->keyspace_count; i++) sdb__keyspace_release(walk->keyspaces[i]);
    if (walk->keyspaces) sdb__mem_free(sdb__db_allocator(walk->scope.db), walk->keyspaces);
    return status;
}

sdb_status sdb__walk_keyspaces(struct kind_walk *walk, const struct data_kind *kind,
                               kind_keyspace_fn *fn)
{
    const struct data_kind *owner = kind->host ? kind->host : kind;

    assert(!owner->host);
    walk->scope.kind = kind;
    for (size_t i = 0; owner->keyspaces && i < walk->keyspace_count; i++) {
        walk->scope.keyspace = walk->keyspaces[i];
        if (sdb__kind_of_keyspace(sdb_keyspace_name(walk->keyspaces[i])) == owner)
            TRY(fn(&walk->scope));
    }
    return SDB_OK;
}

sdb_status sdb__walk_all_keyspaces(struct kind_walk *walk, kind_keyspace_fn *fn)
{
    const struct data_kind *kind;

    for (int last = 0; last <= 1; last++)
        for (size_t i = 0; (kind = sdb__kind_at(i)); i++)
            if (kind->keyspaces && kind->is_restored_last == last)
                TRY(sdb__walk_keyspaces(walk, kind, fn));
    return SDB_OK;
}

sdb_status sdb__walk_tables(struct kind_walk *walk, kind_table_fn *fn)
{
    sdb_sql *sql = walk->scope.sql;
    struct schema *schema;
    sdb_status status;

    assert(sql);
    TRY(sdb__session_look(sql));
    schema = sql->schema;
    status = sdb__schema_parse(schema, NULL);
    schema->uses++;
    for (const struct table *table = schema->tables; table && status == SDB_OK; table = table->next)
        if (table->database == walk->scope.database && strncmp(table->name, "sqlite_", 7) != 0)
            status = fn(&walk->scope, table);
    sdb__schema_free(schema, sql->allocator);
    return status;
}

static sdb_status list_in_table(struct kind_scope *scope, const struct table *table)
{
    if (sdb__kind_of_table(table) == scope->kind) TRY(kind_item_named(scope, table->name));
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec && sdb__kind_of_method(index->spec->name) == scope->kind)
            TRY(kind_item_named(scope, index->name));
    return SDB_OK;
}

static sdb_status list_in_keyspace(struct kind_scope *scope)
{
    sdb_status status;

    if (scope->kind->list) return scope->kind->list(scope);
    if (scope->kind->catalog.size) return sdb__kind_list_names(scope, scope->kind->catalog);
    status = sdb__kind_has_entries(scope->txn, scope->keyspace);
    if (status == SDB_OK) return kind_item_named(scope, sdb_keyspace_name(scope->keyspace));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__walk_items(struct kind_walk *walk, const struct data_kind *kind,
                           sdb_kind_item_fn fn, void *context)
{
    struct kind_scope *scope = &walk->scope;
    sdb_status status;

    scope->kind = kind;
    scope->item = fn;
    scope->context = context;
    if (!scope->db) return SDB_OK;
    if (kind->methods)
        status = sdb__walk_tables(walk, list_in_table);
    else if (kind->keyspaces || kind->host)
        status = sdb__walk_keyspaces(walk, kind, list_in_keyspace);
    else
        status = kind->list(scope);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_kinds_list(sdb_sql *sql, const char *schema, const char *kind, sdb_kind_item_fn fn,
                          void *context)
{
    const struct data_kind *each, *only = NULL;
    struct kind_walk walk;
    sdb_status status;

    if (!fn) return FAIL(SDB_INVALID, "sdb_kinds_list: the callback is NULL");
    if (kind) TRY(sdb__kind_named(kind, &only));
    status = sdb__walk_begin(&walk, sql, schema);
    for (size_t i = 0; status == SDB_OK && (each = sdb__kind_at(i)); i++)
        if (!only || each == only) status = sdb__walk_items(&walk, each, fn, context);
    return sdb__walk_end(&walk, status);
}
