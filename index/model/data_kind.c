/* SPDX-License-Identifier: Apache-2.0 */
/* data_kind.c: scans that the callbacks of a kind of data share. */
#include "index/model/data_kind.h"

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_state.h"

/* Reports the name in `key`, and sets `next` to the lowest key that can have another name. */
static sdb_status take_name(struct kind_scope *scope, sdb_slice key, size_t offset,
                            struct buffer *next)
{
    const sdb_allocator *allocator = sdb__db_allocator(scope->db);
    const size_t size = strnlen((const char *)key.data + offset, key.size - offset);

    next->size = 0;
    TRY(sdb__buffer_append(allocator, next, key.data, offset + size));
    TRY(sdb__buffer_append(allocator, next, "\1", 1));
    return kind_item(scope, (sdb_slice){next->data + offset, size});
}

sdb_status sdb__kind_list_names(struct kind_scope *scope, sdb_slice prefix)
{
    sdb_status moved, status = SDB_OK;
    struct buffer next = {0};
    sdb_cursor *cursor;
    sdb_slice key;

    assert(prefix.size);
    TRY(sdb_cursor_open(scope->txn, scope->keyspace, &(sdb_range){.prefix = prefix}, &cursor));
    moved = sdb_cursor_next(cursor, &key, NULL);
    while (moved == SDB_OK && (status = take_name(scope, key, prefix.size, &next)) == SDB_OK)
        moved = next.size > SDB_KEY_MAX
                    ? sdb_cursor_next(cursor, &key, NULL)
                    : sdb_cursor_seek(cursor, (sdb_slice){next.data, next.size}, &key, NULL);
    sdb_cursor_close(cursor);
    sdb__buffer_done(sdb__db_allocator(scope->db), &next);
    return moved == SDB_OK || moved == SDB_END ? status : moved;
}

sdb_status sdb__kind_scan(struct kind_scope *scope, sdb_slice prefix, kind_entry_fn *fn)
{
    sdb_status moved = SDB_OK, status = SDB_OK;
    sdb_slice key, value;
    sdb_cursor *cursor;

    TRY(sdb_cursor_open(scope->txn, scope->keyspace, &(sdb_range){.prefix = prefix}, &cursor));
    while (status == SDB_OK && (moved = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = fn(scope, key, value);
    sdb_cursor_close(cursor);
    return moved == SDB_OK || moved == SDB_END ? status : moved;
}

sdb_status sdb__kind_has_entries(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    status = sdb_cursor_next(cursor, &key, NULL);
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__kind_drop_if_empty(sdb_db *db, sdb_keyspace *keyspace)
{
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    status = sdb__txn_claim(txn, keyspace); /* which stops transactions, but not batches */
    if (status == SDB_OK) status = sdb__kind_has_entries(txn, keyspace);
    if (status == SDB_END)
        status = sdb__keyspace_drop_unchanged(keyspace, txn->snapshot.commit,
                                              SDB_DURABILITY_DEFAULT);
    sdb_txn_abort(txn);
    return status;
}
