/* SPDX-License-Identifier: Apache-2.0 */
/* method_ddl.c: what access methods do for CREATE, DROP, RENAME and integrity checks. */
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/legacy/schema/impure_dates.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* ---- CREATE ------------------------------------------------------------------------------- */

sdb_compression sdb__method_compression(const struct sdb_sql *sql, const struct definition *d)
{
    const struct method *method = d && d->method ? sdb__method_of(sql, d->method, d->on != NULL)
                                                 : NULL;

    return method ? method->compression : SDB_COMPRESSION_NONE;
}

static sdb_status create_keyspaces(struct sdb_stmt *stmt, int database, const sdb_keyspace *first,
                                   unsigned count)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *keyspace;
    sdb_status status;

    for (unsigned i = 1; i <= count; i++) {
        sdb_db *db = stmt->sql->databases[database].db;

        sdb__method_keyspace_name(first, i, name);
        /* A crash during clean-up can leave one whose owner had the same name. */
        if (sdb__keyspace_open_held(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_OK) {
            status = sdb_keyspace_drop(keyspace);
            sdb__keyspace_release(keyspace);
            TRY(status);
        }
        /* Unlike sdb_keyspace_make, this also succeeds if a change of owner repeats the call. */
        TRY(sdb__keyspace_open_held(db, name, 0, &keyspace));
        status = sdb__session_loosen(stmt->sql, database, keyspace);
        sdb__keyspace_release(keyspace);
        TRY(status);
    }
    return SDB_OK;
}

/* For a method without `build`. */
static sdb_status insert_each(struct run *run, struct method_ref *ref, struct method_rows *rows)
{
    const struct value *keys;
    int64_t rowid;
    sdb_status status;

    while ((status = sdb__method_rows_next(rows, &rowid, &keys)) == SDB_OK)
        TRY(sdb__method_write_entry(run, ref, CHANGE_INSERT, rowid, keys, false));
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status fill_index(struct run *run, struct method_ref *ref, struct opened *o)
{
    const struct method *method = o->instance.method;
    struct method_rows rows;
    sdb_status status = sdb__method_rows_init(&rows, o, run);

    if (status == SDB_OK)
        status = method->build ? method->build(&o->instance, run, &rows)
                               : insert_each(run, ref, &rows);
    sdb__method_rows_done(&rows);
    return status;
}

/* A query reads the keys for fill_index. Only a writer refuses the clock and the time zone. */
static sdb_status check_dates(struct sdb_stmt *stmt, const struct index *index)
{
    const struct table *table = index->table;

    if (!sdb__entry_calls_date(&sdb__lookup_entry(stmt->sql->schema, table, index)->entry))
        return SDB_OK;
    return sdb__ddl_pass(stmt, STATEMENT_VERIFY, index->name, table->database, table->name);
}

static sdb_status open_new(struct sdb_stmt *stmt, struct method_ref *ref, unsigned extra_keyspaces)
{
    struct opened *o;
    sdb_status status;

    TRY(create_keyspaces(stmt, ref->table->database,
                         ref->index ? ref->index->keyspace : ref->table->keyspace,
                         extra_keyspaces));
    if (ref->index) TRY(check_dates(stmt, ref->index));
    TRY(sdb__instance_get(stmt->sql, ref, true, &o));
    status = sdb__instance_begin_write(o, instance_txn(&o->instance, &stmt->run));
    if (status == SDB_OK && ref->index) status = fill_index(&stmt->run, ref, o);
    sdb__instance_put(o);
    return status;
}

sdb_status sdb__method_create(struct sdb_stmt *stmt, const struct definition *d, const char *table)
{
    const struct database *database = &stmt->sql->databases[d->database];
    const struct method *method = sdb__method_find(stmt->sql, d->method->name, d->on != NULL);

    if (!method && d->on)
        return FAIL(SDB_INVALID, "no such index method: %s%s; leave out USING for a B-tree index",
                    d->method->name, sdb__feature_hint(d->method->name));
    if (!method || method->is_eponymous_only)
        return FAIL(SDB_INVALID, "no such module: %s%s", d->method->name,
                    sdb__feature_hint(d->method->name));
    TRY(sdb__database_may_write(database));
    TRY(sdb__txn_need_feature(stmt->run.txns[d->database], FEATURE_SQL_METHODS));
    /* Release 0.2.0 would take it for a bare definition, and copy it without its rows. */
    if (method->upgrade_advice)
        TRY(sdb__txn_need_feature(stmt->run.txns[d->database], FEATURE_SQL_TYPES));
    TRY(sdb__ddl_put_entry(stmt, d, table));
    return sdb__method_open_new(stmt, d, method);
}

sdb_status sdb__method_open_new(struct sdb_stmt *stmt, const struct definition *d,
                                const struct method *method)
{
    struct method_ref ref = {0};
    struct schema *schema;
    sdb_status status;

    TRY(sdb__ddl_reload(stmt));
    schema = stmt->sql->schema;
    TRY(sdb__schema_parse(schema, NULL));
    ref.index = d->on ? sdb__schema_index(schema, d->database, d->name) : NULL;
    ref.table = ref.index ? ref.index->table : sdb__schema_table(schema, d->database, d->name);
    schema->uses++; /* the method may create tables of its own */
    stmt->calls_method = true;
    status = open_new(stmt, &ref, method->extra_keyspaces);
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}

/* ---- DROP and RENAME ---------------------------------------------------------------------- */

sdb_status sdb__method_drop_keyspaces(struct sdb_stmt *stmt, int database,
                                      const sdb_keyspace *first)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    for (unsigned i = 1; i < METHOD_KEYSPACES_MAX; i++) {
        sdb_keyspace *keyspace;
        sdb_status status;

        sdb__method_keyspace_name(first, i, name);
        status = sdb__keyspace_seen_held(stmt->run.txns[database], name, &keyspace);
        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
        status = sdb__txn_claim(stmt->run.txns[database], keyspace);
        if (status == SDB_OK) status = sdb__session_loosen(stmt->sql, database, keyspace);
        sdb__keyspace_release(keyspace);
        TRY(status);
    }
    return SDB_OK;
}

static sdb_status call_drop(struct sdb_stmt *stmt, const struct table *table)
{
    const struct method *method = sdb__method_of(stmt->sql, table->spec, false);
    struct method_ref ref = {.table = table};
    struct opened *o;
    sdb_status status;

    /* A table whose data is all in its keyspaces can be dropped even if it does not open. */
    if (method && !method->drop) return SDB_OK;
    TRY(sdb__instance_get(stmt->sql, &ref, false, &o));
    o->busy++;
    if (o->users > 1)
        status = FAIL(SDB_BUSY, "database table is locked; finish the statements that read %s",
                      table->name);
    else
        status = o->instance.method->drop ? o->instance.method->drop(&o->instance) : SDB_OK;
    o->busy--;
    if (status == SDB_OK) {
        sdb__instance_leave_txn(o);
        sdb__instances_retire(stmt->sql, table->database, table->keyspace);
    }
    sdb__instance_put(o);
    return status;
}

/* The statement's plan keeps `table` alive, whatever the method does to the schema. */
sdb_status sdb__method_drop(struct sdb_stmt *stmt, const struct table *table)
{
    stmt->calls_method = true;
    TRY(call_drop(stmt, table));
    return sdb__ddl_drop_entry(stmt, table->database, table->id, table->keyspace);
}

sdb_status sdb__method_rename(struct sdb_stmt *stmt, const struct table *table, const char *name)
{
    struct method_ref ref = {.table = table};
    struct opened *o;
    sdb_status status = SDB_OK;

    TRY(sdb__instance_get(stmt->sql, &ref, false, &o));
    stmt->calls_method = true;
    o->busy++;
    if (o->instance.method->rename) status = o->instance.method->rename(&o->instance, name);
    o->busy--;
    if (status == SDB_OK) sdb__instances_retire(stmt->sql, table->database, table->keyspace);
    sdb__instance_put(o);
    return status;
}

/* ---- checks ------------------------------------------------------------------------------- */

static sdb_status run_check_of(struct run *run, struct opened *o)
{
    struct instance *instance = &o->instance;
    struct method_rows rows;
    sdb_status status;

    TRY(sdb__instance_begin_read(o, instance_txn(instance, run)));
    if (!instance->method->is_index) return instance->method->check(instance, run, NULL);
    status = sdb__method_rows_init(&rows, o, run);
    if (status == SDB_OK) status = instance->method->check(instance, run, &rows);
    sdb__method_rows_done(&rows);
    return status;
}

/* As in SQLite, a table whose module this connection lacks is skipped. */
static sdb_status check_one(struct run *run, struct method_ref ref)
{
    const struct method *method = sdb__method_of(run->sql, ref_spec(&ref), ref.index != NULL);
    struct opened *o;
    sdb_status status;

    if (method ? !method->check : !ref.index) return SDB_OK;
    if (method && sdb__method_predates(method, ref.table)) return SDB_OK;
    status = sdb__instance_get(run->sql, &ref, false, &o);
    if (status == SDB_OK) {
        status = o->instance.method->check ? run_check_of(run, o) : SDB_OK;
        sdb__instance_put(o);
        if (status == SDB_INVALID) status = SDB_CORRUPT; /* a stored value was rejected */
    }
    /* What cannot be opened, for lack of a tokenizer or an index method, may well be sound. */
    if (status != SDB_INVALID && status != SDB_CORRUPT) return status;
    return sdb__status_add(status, "%s %s", ref.index ? "index" : "table",
                           ref.index ? ref.index->name : ref.table->name);
}

sdb_status sdb__method_check(struct run *run, const struct table *table)
{
    if (table->spec) return check_one(run, (struct method_ref){.table = table});
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec && index->state != INDEX_STALE) TRY(sdb__method_check_index(run, index));
    return SDB_OK;
}

sdb_status sdb__method_check_index(struct run *run, const struct index *index)
{
    return check_one(run, (struct method_ref){.table = index->table, .index = index});
}

/* ---- table engines ------------------------------------------------------------------------ */

sdb_status sdb__engine_create(struct sdb_stmt *stmt, const struct definition *d)
{
    TRY(sdb__txn_need_feature(stmt->run.txns[d->database], FEATURE_SQL_ENGINES));
    return sdb__method_open_new(stmt, d, sdb__engine_find(d->method->name));
}

sdb_status sdb__engine_alter(struct sdb_stmt *stmt, const struct table *table,
                             const struct table *wider, unsigned column)
{
    const struct method *method = sdb__engine_find(table->spec->name);
    struct method_ref ref = {.table = table};
    struct opened *o;
    sdb_status status;

    if (wider && !method->add_column) return sdb__engine_refuse(table, "ADD COLUMN");
    if (!wider && !method->drop_column) return sdb__engine_refuse(table, "DROP COLUMN");
    TRY(sdb__instance_get(stmt->sql, &ref, false, &o));
    status = sdb__instance_begin_write(o, instance_txn(&o->instance, &stmt->run));
    if (status == SDB_OK && !wider) status = method->drop_column(&o->instance, column);
    for (; status == SDB_OK && wider && column < wider->column_count; column++)
        status = method->add_column(&o->instance, &wider->columns[column]);
    if (status == SDB_OK) sdb__instances_retire(stmt->sql, table->database, table->keyspace);
    sdb__instance_put(o);
    return status;
}
