/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_table.h: keyspaces as SQL tables (docs/models/keyspaces.md).
 *
 * Such a table stores nothing. It looks its keyspace up by name whenever it needs it, because other
 * interfaces can create and drop the keyspace without changing the SQL schema.
 */
#ifndef SDB_SQL_MODELS_KEYSPACE_KEYSPACE_TABLE_H
#define SDB_SQL_MODELS_KEYSPACE_KEYSPACE_TABLE_H

#include "sql-lite-frontend/method/method.h"

/* ENTRY_KEYSPACE is the first hidden column, and so the argument of the table functions. */
enum entry_column { ENTRY_KEY, ENTRY_VALUE, ENTRY_KEYSPACE, ENTRY_EXPIRY };

struct keyspace_table {
    char name[SDB_KEYSPACE_NAME_MAX + 1]; /* empty for a table function */
    uint8_t types[2];                     /* of the key and the value: VALUE_TEXT or VALUE_BLOB */
};

static inline struct value entry_expiry_value(uint64_t ms)
{
    return ms ? value_int(ms > INT64_MAX ? INT64_MAX : (int64_t)ms) : value_null();
}

/* Copies a name that SQL may use. Internal keyspaces hold tokens and secrets, and are refused. */
SDB_MUST_USE sdb_status sdb__keyspace_table_name(const void *name, size_t size,
                                                 char out[SDB_KEYSPACE_NAME_MAX + 1]);
/* Fails unless the bytes are valid for the type of the key or the value. */
SDB_MUST_USE sdb_status sdb__keyspace_table_validate(const struct instance *instance,
                                                     enum entry_column column, sdb_slice bytes);

/* The callbacks of `struct method` that read. */
sdb_status sdb__keyspace_table_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__keyspace_table_start(struct instance *instance, const struct method_scan *scan,
                                     void **cursor);
sdb_status sdb__keyspace_table_next(void *cursor, struct method_batch *batch);
void sdb__keyspace_table_close_cursor(void *cursor);

#endif
