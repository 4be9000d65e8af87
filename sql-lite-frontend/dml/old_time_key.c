/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_time_key.c: uniqueness in a WITHOUT ROWID table with an old TIMESTAMP key (time_keys.h).
 *
 * Such a table cannot be migrated while two of its rows have equal primary keys. It stays
 * writable, and accepts no further duplicates: a writer looks for its key with each number of
 * trailing zeros. That costs up to 10 seeks for each TIMESTAMP part and stored prefix.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/exec/stored_key.h"
#include "sql-lite-frontend/schema/row_name.h"
#include "sql-lite-frontend/schema/time_keys.h"

#define LONGEST_TIME "0000-00-00 00:00:00.000000000"

enum { POINT_AT = sizeof "0000-00-00 00:00:00" - 1 };

static bool is_key_of_row(const struct buffer *key, sdb_slice row)
{
    return compare_bytes(key->data, key->size, row.data, row.size) == 0;
}

/* SDB_END: no row's key begins with w->key. */
static sdb_status seek_key_prefix(const struct writer *w, sdb_cursor *cursor)
{
    sdb_slice key;

    TRY(sdb_cursor_seek(cursor, (sdb_slice){w->key.data, w->key.size}, &key, NULL));
    return key.size >= w->key.size && memcmp(key.data, w->key.data, w->key.size) == 0 ? SDB_OK
                                                                                      : SDB_END;
}

/* Completes w->key from part `at` on, to that of an equal row other than `own`. SDB_END: none. */
/* NOLINTNEXTLINE(misc-no-recursion): one level for each part of the key */
static sdb_status complete_equal_key(struct writer *w, sdb_cursor *cursor, unsigned at,
                                     sdb_slice own)
{
    const struct table *table = w->table;
    const size_t prefix_size = w->key.size;
    char padded[] = LONGEST_TIME;
    sdb_status status = SDB_END;
    struct value v;
    bool is_time;

    if (at == table->key_count) return is_key_of_row(&w->key, own) ? SDB_END : SDB_OK;
    v = w->row[table->key[at].column];
    is_time = part_is_old_time(table, &table->key[at]) && v.type == VALUE_TEXT &&
              v.size >= POINT_AT && v.size < sizeof padded;
    if (is_time)
        v = value_text(memcpy(padded, v.data, v.size), ordered_timestamp_size(v.data, v.size));
    do {
        w->key.size = prefix_size;
        TRY(stored_key_add(w->eval.run, table, table->keyspace, &w->key, &table->key[at], &v));
        status = seek_key_prefix(w, cursor);
        if (status == SDB_OK) status = complete_equal_key(w, cursor, at + 1, own);
        v.size += v.size == POINT_AT ? 2 : 1;
    } while (status == SDB_END && is_time && v.size < sizeof padded);
    return status;
}

/* Leaves the key of that row in w->key, which is undefined after SDB_END. */
static sdb_status find_equal_row(struct writer *w, sdb_slice own)
{
    sdb_cursor *cursor;
    sdb_status status;

    w->key.size = 0;
    TRY(sdb_cursor_open(writer_txn(w), w->table->keyspace, NULL, &cursor));
    status = complete_equal_key(w, cursor, 0, own);
    sdb_cursor_close(cursor);
    return status;
}

/* Writes and deletes the key without zeros, so that two transactions that add it conflict. */
static sdb_status lock_trimmed_key(struct writer *w, sdb_slice own)
{
    const struct table *table = w->table;

    w->key.size = 0;
    for (const struct part *part = table->key; part < table->key + table->key_count; part++) {
        struct value v = w->row[part->column];

        if (v.type == VALUE_TEXT && sdb__part_is_time(table, part))
            v.size = (uint32_t)ordered_timestamp_size(v.data, v.size);
        TRY(stored_key_add(w->eval.run, table, table->keyspace, &w->key, part, &v));
    }
    if (is_key_of_row(&w->key, own)) return SDB_OK;
    TRY(sdb_put(writer_txn(w), table->keyspace, (sdb_slice){w->key.data, w->key.size},
                (sdb_slice){NULL, 0}));
    return sdb_del(writer_txn(w), table->keyspace, (sdb_slice){w->key.data, w->key.size});
}

sdb_status sdb__old_time_key_find(struct writer *w, sdb_slice own, bool *out_found)
{
    sdb_status status;

    *out_found = false;
    TRY(sdb__writer_key(w, w->row, 0, &w->key));
    if (is_key_of_row(&w->key, own)) return SDB_OK; /* a row that keeps its key adds no duplicate */
    status = sdb_get(writer_txn(w), w->table->keyspace, (sdb_slice){w->key.data, w->key.size},
                     &(sdb_slice){0});
    if (status == SDB_NOTFOUND) status = find_equal_row(w, own);
    *out_found = status == SDB_OK;
    return status == SDB_END ? lock_trimmed_key(w, own) : status;
}

sdb_status sdb__old_time_key_verify(struct writer *w)
{
    struct row_name names[2];
    sdb_slice own;
    sdb_status status;

    TRY(sdb__writer_key(w, w->row, 0, &w->other_key));
    own = (sdb_slice){w->other_key.data, w->other_key.size};
    status = find_equal_row(w, own);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(sdb__row_name(writer_txn(w), w->table, own, &names[0]));
    TRY(sdb__row_name(writer_txn(w), w->table, (sdb_slice){w->key.data, w->key.size}, &names[1]));
    return FAIL(SDB_CORRUPT, "table %s has equal primary keys %s and %s; change or delete such "
                "rows, then run REINDEX", w->table->name, names[0].text, names[1].text);
}
