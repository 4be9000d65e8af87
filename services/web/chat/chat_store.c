/* SPDX-License-Identifier: Apache-2.0 */
/* chat_store.c: reads and writes records: a version byte, six varints and a text. */
#include "services/web/chat/chat_store.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/record_version.h"
#include "engine/base/bytes.h"

enum { RECORD_VERSION = 1 };

struct chat_key sdb__chat_key(const char *format, ...)
{
    struct chat_key key;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(key.text, sizeof key.text, format, arguments);
    va_end(arguments);
    return key;
}

sdb_status sdb__chat_store_begin(sdb_db *db, struct chat_store *store)
{
    const sdb_status status =
        sdb_keyspace_open(db, CHAT_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store->keyspace);

    if (status != SDB_OK) store->keyspace = NULL;
    return status < SDB_OK ? status : sdb_txn_begin(db, SDB_TXN_READ, &store->txn);
}

void sdb__chat_store_end(struct chat_store *store)
{
    sdb_txn_abort(store->txn);
    store->txn = NULL;
    sdb__arena_done(&store->arena);
}

static sdb_status fail_damaged(void)
{
    return FAIL(SDB_CORRUPT, "a record in " CHAT_KEYSPACE " is damaged");
}

sdb_status sdb__chat_decode(sdb_slice value, struct chat_record *out_record)
{
    const uint8_t *bytes = value.data;
    size_t at = 1;

    TRY(record_check_version(bytes, value.size, RECORD_VERSION, "a record in " CHAT_KEYSPACE));
    if (!value.size || bytes[0] != RECORD_VERSION) return fail_damaged();
    for (size_t i = 0; i < CHAT_RECORD_NUMBERS; i++) {
        const size_t size =
            sdb__varint_get(bytes + at, bytes + value.size, &out_record->numbers[i]);

        if (!size) return fail_damaged();
        at += size;
    }
    out_record->text = (sdb_slice){bytes + at, value.size - at};
    return SDB_OK;
}

sdb_status sdb__chat_load(struct chat_store *store, struct chat_key key,
                          struct chat_record *out_record)
{
    sdb_slice value;
    char *copy;

    *out_record = (struct chat_record){.text = {"", 0}};
    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, chat_slice(key.text), &value));
    TRY(sdb__chat_decode(value, out_record));
    copy = sdb__arena_alloc(&store->arena, out_record->text.size + 1);
    if (!copy) return SDB_NOMEM;
    out_record->text.data = memcpy(copy, out_record->text.data, out_record->text.size);
    copy[out_record->text.size] = '\0';
    return SDB_OK;
}

sdb_status sdb__chat_load_or_empty(struct chat_store *store, struct chat_key key,
                                   struct chat_record *out_record)
{
    const sdb_status status = sdb__chat_load(store, key, out_record);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__chat_save(struct chat_store *store, struct chat_key key,
                          const struct chat_record *record)
{
    uint8_t *bytes =
        sdb__arena_alloc(&store->arena, 1 + CHAT_RECORD_NUMBERS * VARINT_MAX + record->text.size);
    size_t size = 0;

    if (!bytes) return SDB_NOMEM;
    bytes[size++] = RECORD_VERSION;
    for (size_t i = 0; i < CHAT_RECORD_NUMBERS; i++)
        size += sdb__varint_put(bytes + size, record->numbers[i]);
    if (record->text.size) memcpy(bytes + size, record->text.data, record->text.size);
    return sdb_put(store->txn, store->keyspace, chat_slice(key.text),
                   (sdb_slice){bytes, size + record->text.size});
}

sdb_status sdb__chat_remove(struct chat_store *store, struct chat_key key)
{
    const sdb_status status = sdb_del(store->txn, store->keyspace, chat_slice(key.text));

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status visit_all(sdb_cursor *cursor, size_t prefix_size, chat_visitor *visit,
                            void *context)
{
    for (;;) {
        struct chat_record record;
        struct chat_key copy;
        sdb_slice key, value;

        TRY(sdb_cursor_next(cursor, &key, &value));
        if (key.size >= sizeof copy.text) return fail_damaged();
        memcpy(copy.text, key.data, key.size);
        copy.text[key.size] = '\0';
        TRY(sdb__chat_decode(value, &record));
        TRY(visit(context, copy.text + prefix_size, &record));
    }
}

sdb_status sdb__chat_scan(struct chat_store *store, struct chat_key prefix, const char *after,
                          chat_visitor *visit, void *context)
{
    const struct chat_key last = sdb__chat_key("%s%s", prefix.text, after);
    const sdb_slice successor = {last.text, strlen(last.text) + 1};
    const sdb_range range = {.prefix = chat_slice(prefix.text), .lower = &successor};
    sdb_cursor *cursor;
    sdb_status status;

    if (!store->keyspace) return SDB_OK;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    status = visit_all(cursor, range.prefix.size, visit, context);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}
