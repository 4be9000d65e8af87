/* SPDX-License-Identifier: Apache-2.0 */
/* blob_row.c: finds the value of a blob handle, and decides whether it may be written. */
#include "sql-lite-frontend/api/blob_row.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/row_hook.h"

static bool is_not_blob_column(void *context, struct expr *x)
{
    const struct blob_row *row = context;

    return x->kind != EXPR_NAME || sdb__table_column(row->stored.table, x->name) != row->column;
}

static bool uses_blob_column(struct blob_row *row, struct expr *x)
{
    return x && !sdb__expr_walk(x, is_not_blob_column, row);
}

/* What kind of column it is, if more than the row would have to change with it; else NULL. */
static const char *find_blob_dependents(const struct sdb_sql *sql, struct blob_row *row)
{
    const struct table *table = row->stored.table;

    for (const struct index *i = table->indexes; i; i = i->next) {
        if (uses_blob_column(row, i->where)) return "indexed";
        for (unsigned k = 0; k < i->count; k++)
            if (i->parts[k].column == row->column || uses_blob_column(row, i->parts[k].expr))
                return "indexed";
    }
    for (const struct reference *r = table->references; r && sql->pragmas.references; r = r->next)
        for (unsigned k = 0; k < r->count; k++)
            if (r->columns[k] == row->column) return "foreign key";
    for (unsigned i = 0; i < table->column_count; i++)
        if (uses_blob_column(row, table->columns[i].generated)) return "generated-column source";
    return table->columns[row->column].generated ? "generated" : NULL;
}

static sdb_status find_blob_column(const struct sdb_sql *sql, const struct blob_place *place,
                                   bool writes, struct blob_row *row)
{
    const struct schema *schema = sql->schema;
    const int database = sdb__schema_database(schema, place->database);
    const char *dependents;
    struct table *table;

    if (database == DATABASES_MOST)
        return FAIL(SDB_INVALID, "no such table: %s.%s", place->database, place->table);
    TRY(sdb__schema_use(schema, database, place->table, &table));
    if (!table)
        return FAIL(SDB_INVALID, "no such table: %s.%s", place->database ? place->database : "main",
                    place->table);
    if (table->is_view) return FAIL(SDB_INVALID, "cannot open view: %s", place->table);
    if (table->spec) return FAIL(SDB_INVALID, "cannot open virtual table: %s", place->table);
    if (table->without_rowid)
        return FAIL(SDB_INVALID, "cannot open table without rowid: %s", place->table);
    row->stored.table = table;
    row->column = sdb__table_column(table, place->column);
    if (row->column < 0) return FAIL(SDB_INVALID, "no such column: \"%s\"", place->column);
    if (!writes) return SDB_OK;
    TRY(sdb__database_may_write(&sql->databases[table->database]));
    TRY(sdb__matviews_allow_blob(schema, table, row->column));
    dependents = find_blob_dependents(sql, row);
    return dependents ? FAIL(SDB_INVALID, "cannot open %s column for writing", dependents) : SDB_OK;
}

sdb_status sdb__blob_row_read(struct blob_row *row, sdb_txn *txn)
{
    static const char *const types[] = {"null", "integer", "real"};
    const struct table *table = row->stored.table;
    const struct value *value;
    sdb_slice record;
    sdb_status status;

    row->stored =
        (struct chunked_row){.txn = txn, .table = table, .key = {row->key, sizeof row->key}};
    status = sdb_get(txn, table->keyspace, row->stored.key, &record);
    if (status == SDB_NOTFOUND)
        return FAIL(SDB_NOTFOUND, "no such rowid: %lld", (long long)get_row_number(row->key));
    TRY(status);
    row->values = sdb__arena_alloc(&row->arena, table->column_count * sizeof *row->values);
    if (!row->values) return SDB_NOMEM;
    TRY(sdb__row_decode(table, record, &row->arena, row->values));
    value = &row->values[row->column];
    if (!value_is_bytes(value))
        return FAIL(SDB_INVALID, "cannot open value of type %s",
                    types[row->column == table->rowid ? VALUE_INT : value->type]);
    row->digest = sdb__blob_digest(value);
    return SDB_OK;
}

sdb_status sdb__blob_row_find(struct sdb_sql *sql, sdb_txn *const *txns,
                              const struct blob_place *place, bool writes, struct blob_row *row)
{
    TRY(sdb__session_schema(sql, txns));
    TRY(find_blob_column(sql, place, writes, row));
    put_row_number(row->key, place->rowid);
    return SDB_OK;
}

sdb_status sdb__blob_row_announce(struct sdb_sql *sql, struct blob_row *row)
{
    const struct table *table = row->stored.table;

    for (unsigned i = 0; i < table->column_count; i++)
        TRY(sdb__chunks_load(&row->stored, &row->arena, &row->values[i]));
    return sdb__row_hook_blob(sql, table, row->values, get_row_number(row->key), row->column);
}
