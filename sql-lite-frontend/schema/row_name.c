/* SPDX-License-Identifier: Apache-2.0 */
/* row_name.c: identifies a row by its rowid, or by its primary key as the row stores it. */
#include "sql-lite-frontend/schema/row_name.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"

enum { VALUE_BYTES_SHOWN = 40 };

__attribute__((format(printf, 2, 3))) static void append_to_name(struct row_name *name,
                                                                 const char *format, ...)
{
    const size_t used = strlen(name->text);
    va_list args;

    va_start(args, format);
    (void)vsnprintf(name->text + used, sizeof name->text - used, format, args);
    va_end(args);
}

static void append_key_value(struct row_name *name, const struct value *v)
{
    const int shown = v->size < VALUE_BYTES_SHOWN ? (int)v->size : VALUE_BYTES_SHOWN;

    if (v->type == VALUE_INT) {
        append_to_name(name, "%lld", (long long)v->i);
    } else if (v->type == VALUE_REAL) {
        char text[NUMERAL_MOST];

        (void)sdb__numeral_write(text, v->r);
        append_to_name(name, "%s", text);
    } else if (v->type == VALUE_TEXT) {
        append_to_name(name, "'%.*s'", shown, shown ? (const char *)v->data : "");
    } else if (v->type == VALUE_BLOB) {
        append_to_name(name, "x'");
        for (int i = 0; i < shown; i++) append_to_name(name, "%02x", v->data[i]);
        append_to_name(name, "'");
    } else {
        append_to_name(name, "NULL");
    }
}

static sdb_status fail_unreadable_row(const struct table *table)
{
    return FAIL(SDB_CORRUPT, "table \"%s\" has a missing or corrupt row", table->name);
}

static sdb_status name_row(struct chunked_row *row, struct arena *arena, struct row_name *out)
{
    const struct table *table = row->table;
    struct value *values = sdb__arena_alloc(arena, table->column_count * sizeof *values);
    sdb_slice record;
    const sdb_status status = sdb_get(row->txn, table->keyspace, row->key, &record);

    if (status == SDB_NOTFOUND || (!table->without_rowid && row->key.size != ROW_NUMBER_SIZE))
        return fail_unreadable_row(table);
    TRY(status);
    if (!values) return SDB_NOMEM;
    out->text[0] = '\0';
    if (table->without_rowid) TRY(sdb__row_decode(table, record, arena, values));
    else append_to_name(out, "(rowid %lld", (long long)get_row_number(row->key.data));
    for (unsigned i = 0; i < table->key_count; i++) {
        struct value *value = &values[table->key[i].column];

        TRY(sdb__chunks_load(row, arena, value));
        append_to_name(out, "%s", i ? ", " : "(");
        append_key_value(out, value);
    }
    append_to_name(out, ")");
    return SDB_OK;
}

sdb_status sdb__row_name(sdb_txn *txn, const struct table *table, sdb_slice key,
                         struct row_name *out)
{
    struct arena arena = {.allocator = sdb__db_allocator(sdb__keyspace_db(table->keyspace))};
    struct chunked_row row = {.txn = txn, .table = table, .key = key};
    const sdb_status status = name_row(&row, &arena, out);

    sdb__arena_done(&arena);
    return status;
}
