/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_table.c: the definition of a keyspace table, and its writes. */
#include "sql-lite-frontend/models/keyspace/keyspace_table.h"

#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/method_args.h"

#define KEYSPACE_USAGE "keyspace(NAME [, key TEXT|BLOB] [, value TEXT|BLOB])"

static const char *const entry_column_names[] = {"key", "value"};

/* ---- definition --------------------------------------------------------------------------- */

sdb_status sdb__keyspace_table_name(const void *name, size_t size,
                                    char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    if (!size || size > SDB_KEYSPACE_NAME_MAX || memchr(name, '\0', size))
        return FAIL(SDB_INVALID, "a keyspace name is text of 1 to %u bytes", SDB_KEYSPACE_NAME_MAX);
    memcpy(out, name, size);
    out[size] = '\0';
    if (!sdb_keyspace_is_internal(out)) return SDB_OK;
    return FAIL(SDB_INVALID, "the keyspace %s is internal, and SQL cannot use it as a table", out);
}

sdb_status sdb__keyspace_table_validate(const struct instance *instance, enum entry_column column,
                                        sdb_slice bytes)
{
    const struct keyspace_table *table = instance->self;
    const char *name = entry_column_names[column];

    if (table->types[column] == VALUE_BLOB || !bytes.size || utf8_is_valid(bytes.data, bytes.size))
        return SDB_OK;
    if (!*table->name) return FAIL(SDB_INVALID, "a %s is not UTF-8 text; use keyspace_blobs", name);
    return FAIL(SDB_INVALID, "a %s of %s is not UTF-8 text; define the table with \"%s BLOB\"",
                name, instance->name, name);
}

/* Reads an argument such as "value BLOB". */
static sdb_status read_entry_type(struct keyspace_table *table, const char *argument)
{
    char column[8], type[8], rest;

    if (sscanf(argument, "%7s %7s %c", column, type, &rest) != 2) column[0] = '\0';
    for (unsigned i = ENTRY_KEY; i <= ENTRY_VALUE; i++) {
        if (ascii_casecmp(column, entry_column_names[i]) != 0) continue;
        table->types[i] = ascii_casecmp(type, "blob") == 0 ? VALUE_BLOB : VALUE_TEXT;
        if (table->types[i] == VALUE_BLOB || ascii_casecmp(type, "text") == 0) return SDB_OK;
    }
    return FAIL(SDB_INVALID, "unknown argument \"%.40s\"; expected " KEYSPACE_USAGE, argument);
}

static sdb_status read_keyspace_arguments(const struct instance *instance, bool is_new,
                                          struct keyspace_table *table)
{
    struct arena arena = {.allocator = instance->allocator};
    sdb_keyspace *keyspace;
    sdb_status status;
    const char *name;

    if (!instance->arg_count) return FAIL(SDB_INVALID, "expected " KEYSPACE_USAGE);
    if (instance->database == DATABASE_TEMP)
        return FAIL(SDB_INVALID, "a keyspace table cannot be temporary; to read without a "
                    "definition, use FROM keyspace('NAME')");
    name = argument_unquote(&arena, instance->args[0]);
    status = name ? sdb__keyspace_table_name(name, strlen(name), table->name) : SDB_NOMEM;
    sdb__arena_done(&arena);
    TRY(status);
    for (unsigned i = 1; i < instance->arg_count; i++)
        TRY(read_entry_type(table, instance->args[i]));
    if (!is_new) return SDB_OK;
    /* The first write creates the keyspace, so a dump can still create it with its own settings. */
    status = sdb_keyspace_open(instance->db, table->name, SDB_KEYSPACE_MUST_EXIST, &keyspace);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status declare_entries(struct instance *instance, const struct keyspace_table *table)
{
    char text[160];

    (void)snprintf(text, sizeof text, "CREATE TABLE x(key %s PRIMARY KEY, value %s, "
                   "keyspace TEXT HIDDEN, expiry_ms INTEGER HIDDEN) WITHOUT ROWID",
                   table->types[ENTRY_KEY] == VALUE_BLOB ? "BLOB" : "TEXT",
                   table->types[ENTRY_VALUE] == VALUE_BLOB ? "BLOB" : "TEXT");
    TRY(sdb__method_declare(instance, text));
    instance->self = sdb__mem_alloc(instance->allocator, sizeof *table);
    if (!instance->self) return SDB_NOMEM;
    memcpy(instance->self, table, sizeof *table);
    return SDB_OK;
}

static sdb_status open_keyspace_table(struct instance *instance, bool is_new)
{
    struct keyspace_table table = {.types = {VALUE_TEXT, VALUE_TEXT}};

    if (instance->keyspaces[0]) TRY(read_keyspace_arguments(instance, is_new, &table));
    return declare_entries(instance, &table);
}

static sdb_status open_keyspace_blobs(struct instance *instance, bool is_new)
{
    (void)is_new;
    return declare_entries(instance, &(struct keyspace_table){.types = {VALUE_BLOB, VALUE_BLOB}});
}

static void close_keyspace_table(struct instance *instance)
{
    sdb__mem_free(instance->allocator, instance->self);
}

/* ---- writing ------------------------------------------------------------------------------ */

/* A number is stored as its text. */
static sdb_status entry_bytes(const struct instance *instance, const struct value *row,
                              enum entry_column column, struct arena *arena, sdb_slice *out)
{
    struct value v = row[column];

    if (v.type == VALUE_NULL)
        return FAIL(SDB_CONSTRAINT, "NOT NULL constraint failed: %s.%s", instance->name,
                    entry_column_names[column]);
    TRY(sdb__value_apply(arena, AFFINITY_TEXT, &v));
    *out = (sdb_slice){v.data, v.size};
    return sdb__keyspace_table_validate(instance, column, *out);
}

/* An earlier change of the same statement may have removed the key. */
static sdb_status delete_old_entry(sdb_txn *txn, sdb_keyspace *keyspace, const struct value *key)
{
    const sdb_status status = sdb_del(txn, keyspace, (sdb_slice){key->data, key->size});

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status require_new_key(const struct instance *instance, sdb_keyspace *keyspace,
                                  sdb_slice key)
{
    uint64_t expiry_ms;
    const sdb_status status = sdb_expiry_get(instance->txn, keyspace, key, &expiry_ms);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: %s.key", instance->name);
}

/* Makes RETURNING agree with a later SELECT. */
static sdb_status return_stored_entry(const struct instance *instance, sdb_keyspace *keyspace,
                                      const struct method_change *change)
{
    const struct keyspace_table *table = instance->self;
    struct value *row = change->returned;
    uint64_t ttl_ms, expiry_ms;
    sdb_status status;

    for (unsigned i = ENTRY_KEY; i <= ENTRY_VALUE; i++) {
        TRY(sdb__value_apply(change->returned_texts, AFFINITY_TEXT, &row[i]));
        row[i] = table->types[i] == VALUE_BLOB ? value_blob(row[i].data, row[i].size)
                                               : value_text(row[i].data, row[i].size);
    }
    row[ENTRY_KEYSPACE] = value_text(table->name, strlen(table->name));
    if (change->kind == CHANGE_UPDATE || change->assigned[ENTRY_EXPIRY])
        return sdb__value_apply(change->returned_texts, AFFINITY_INTEGER, &row[ENTRY_EXPIRY]);
    TRY(sdb_keyspace_ttl(keyspace, &ttl_ms));
    if (!ttl_ms) return SDB_OK;
    status = sdb_expiry_get(instance->txn, keyspace,
                            (sdb_slice){row[ENTRY_KEY].data, row[ENTRY_KEY].size}, &expiry_ms);
    if (status == SDB_OK) row[ENTRY_EXPIRY] = entry_expiry_value(expiry_ms);
    return status == SDB_NOTFOUND ? SDB_OK : status; /* it has expired already */
}

static sdb_status put_new_entry(const struct instance *instance, sdb_keyspace *keyspace,
                                const struct method_change *change, struct arena *arena)
{
    const struct value *old = change->kind == CHANGE_UPDATE ? &change->old_rowid : NULL;
    struct value expiry = change->values[ENTRY_EXPIRY];
    sdb_slice key = {0}, value = {0};

    if (change->assigned[ENTRY_KEYSPACE])
        return FAIL(SDB_INVALID, "%s.keyspace is read-only", instance->name);
    TRY(entry_bytes(instance, change->values, ENTRY_KEY, arena, &key));
    TRY(entry_bytes(instance, change->values, ENTRY_VALUE, arena, &value));
    TRY(sdb__value_apply(arena, AFFINITY_INTEGER, &expiry));
    if (expiry.type != VALUE_NULL && (expiry.type != VALUE_INT || expiry.i <= 0))
        return FAIL(SDB_INVALID, "%s.expiry_ms must be NULL or a positive integer, a Unix time in "
                    "milliseconds", instance->name);
    if (!old || old->size != key.size || (key.size && memcmp(old->data, key.data, key.size) != 0)) {
        if (change->conflict != CONFLICT_REPLACE) TRY(require_new_key(instance, keyspace, key));
        if (old) TRY(delete_old_entry(instance->txn, keyspace, old));
    }
    if (!old && !change->assigned[ENTRY_EXPIRY])
        TRY(sdb_put(instance->txn, keyspace, key, value));
    else
        TRY(sdb_put_expiring(instance->txn, keyspace, key, value,
                             expiry.type == VALUE_NULL ? 0 : (uint64_t)expiry.i));
    return return_stored_entry(instance, keyspace, change);
}

static sdb_status check_changed_keys(const struct instance *instance,
                                     const struct method_change *change, struct arena *arena)
{
    const struct keyspace_table *table = instance->self;
    struct sql_use use = {SQL_USES_KEYS, table->name, .writes = true};

    if (change->kind != CHANGE_INSERT) {
        use.prefix = (sdb_slice){change->old_rowid.data, change->old_rowid.size};
        TRY(sdb__use_check(instance->sql, &use));
    }
    if (change->kind == CHANGE_DELETE) return SDB_OK;
    TRY(entry_bytes(instance, change->values, ENTRY_KEY, arena, &use.prefix));
    return sdb__use_check(instance->sql, &use);
}

static sdb_status write_keyspace_entry(struct instance *instance, struct method_change *change)
{
    const struct keyspace_table *table = instance->self;
    struct arena arena = {.allocator = instance->allocator};
    sdb_keyspace *keyspace;
    sdb_status status;

    if (!*table->name)
        return FAIL(SDB_INVALID, "the function keyspace only reads; to write, CREATE VIRTUAL TABLE "
                    "t USING keyspace(NAME)");
    status = check_changed_keys(instance, change, &arena);
    if (status == SDB_OK)
        status = sdb_keyspace_open(instance->db, table->name,
                                   change->kind == CHANGE_INSERT ? 0 : SDB_KEYSPACE_MUST_EXIST,
                                   &keyspace);
    if (status == SDB_OK)
        status = change->kind == CHANGE_DELETE
                     ? delete_old_entry(instance->txn, keyspace, &change->old_rowid)
                     : put_new_entry(instance, keyspace, change, &arena);
    sdb__arena_done(&arena);
    return status;
}

/* ---- descriptors -------------------------------------------------------------------------- */

#define KEYSPACE_TABLE_CALLBACKS                                                                   \
    .is_eponymous = true, .close = close_keyspace_table, .plan = sdb__keyspace_table_plan,         \
    .start = sdb__keyspace_table_start, .next = sdb__keyspace_table_next,                          \
    .close_cursor = sdb__keyspace_table_close_cursor

static const struct method keyspace_method = {
    .name = "keyspace", .shares_rows = true, .open = open_keyspace_table,
    .write = write_keyspace_entry, KEYSPACE_TABLE_CALLBACKS};
static const struct method keyspace_blobs_method = {
    .name = "keyspace_blobs", .is_eponymous_only = true, .open = open_keyspace_blobs,
    KEYSPACE_TABLE_CALLBACKS};

/* The entries are copied with their keyspace, so the table contributes no rows. */
static const sdb_table_copy keyspace_copy_steps = {
    .noun = "keyspace table", .rows = {"SELECT NULL, NULL WHERE 0", "", 2}};

static const struct data_kind keyspace_table_kind = {
    KIND_TABLE_FACTS("keyspace-tables"), .methods = KIND_NAMES("keyspace"),
    .copy = &keyspace_copy_steps};

const struct sql_feature sdb__feature_keyspace = {
    .kinds = FEATURE_KINDS(&keyspace_table_kind),
    .methods = FEATURE_METHODS(&keyspace_method, &keyspace_blobs_method),
};
