/* SPDX-License-Identifier: Apache-2.0 */
/* obj_store.c: the transaction around each call, and helpers that all files share. */
#include "services/objects/store/obj_store.h"

#include "engine/base/clock.h"
#include "engine/text/utf8.h"
#include "index/kv/core/txn_state.h"
#include "index/model/model_transact.h"

struct store_call {
    struct obj_store initial;
    unsigned flags;
    obj_fn *fn;
    void *context;
};

static sdb_status run_call(sdb_txn *txn, void *context)
{
    const struct store_call *call = context;
    struct obj_store store = call->initial;
    sdb_status status = SDB_OK;

    store.txn = txn;
    store.now_ms = sdb__db_now_ms(store.db);
    store.arena.allocator = store.db->allocator;
    if (call->flags & OBJ_NO_SYNC) sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    if (call->flags & (OBJ_BUCKET | OBJ_KEY))
        status = sdb__obj_load_bucket(&store, call->flags & OBJ_WRITE);
    if (status == SDB_OK) status = call->fn(&store, call->context);
    sdb__arena_done(&store.arena);
    sdb__buffer_done(store.db->allocator, &store.value);
    return status;
}

static sdb_status check_key(const char *key)
{
    const size_t size = key ? strlen(key) : 0;

    if (size && size <= SDB_OBJECT_KEY_MAX && utf8_is_valid(key, size)) return SDB_OK;
    return FAIL(SDB_INVALID, "an object key must be 1 to %d bytes of UTF-8", SDB_OBJECT_KEY_MAX);
}

sdb_status sdb__obj_with(sdb_db *db, sdb_txn *txn, const sdb_object_name *name, unsigned flags,
                         obj_fn *fn, void *context)
{
    struct store_call call = {{.db = db}, flags, fn, context};
    sdb_status status;

    if (name) call.initial.name = *name;
    name = &call.initial.name;
    if (!db || (flags & (OBJ_BUCKET | OBJ_KEY) && !name->bucket))
        return FAIL(SDB_INVALID, "the database or the bucket name is NULL");
    if (flags & OBJ_KEY) TRY(check_key(name->key));
    if (name->is_private && flags & OBJ_WRITE) flags |= OBJ_CREATE;
    status = sdb_keyspace_open(db, OBJ_KEYSPACE, flags & OBJ_CREATE ? 0 : SDB_KEYSPACE_MUST_EXIST,
                               &call.initial.keyspace);
    if (status == SDB_NOTFOUND && name->bucket)
        return FAIL(status, "there is no bucket \"%.64s\"", name->bucket);
    TRY(status);
    return model_transact(db, txn, flags & OBJ_WRITE ? SDB_TXN_WRITE : SDB_TXN_READ, run_call,
                          &call);
}

bool sdb__obj_may_write(const sdb_txn *txn)
{
    return txn && txn->flags & SDB_TXN_WRITE;
}

/* Unlike sdb_get, this leaves the values valid that the caller has borrowed. */
sdb_status sdb__obj_get(struct obj_store *store, sdb_slice key)
{
    sdb__model_track(store->txn, store->keyspace, key, key);
    return sdb__model_get(store->txn, store->keyspace, key, &store->value);
}

sdb_status sdb__obj_seek(struct obj_store *store, struct obj_key *key, size_t prefix)
{
    const sdb_range range = {.prefix = {key->bytes, prefix}};
    sdb_slice found, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    status = sdb_cursor_seek(cursor, (sdb_slice){key->bytes, key->size}, &found, &value);
    if (status == SDB_OK && found.size >= sizeof key->bytes) status = obj_damaged();
    if (status == SDB_OK) {
        key->size = store->value.size = 0;
        (void)obj_key_add(key, found.data, found.size);
        status = sdb__buffer_append(store->db->allocator, &store->value, value.data, value.size);
    }
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__obj_guard_prefix(struct obj_store *store, sdb_slice prefix)
{
    struct obj_key last = {0};

    (void)obj_key_add(&last, prefix.data, prefix.size);
    return sdb__model_guard(store->txn, store->keyspace, prefix, obj_key_add(&last, "\xff", 1));
}

sdb_status sdb__obj_copy_options(const void *given, void *out_options, size_t size)
{
    const size_t known = given ? *(const size_t *)given : 0;

    memset(out_options, 0, size);
    if (!given) return SDB_OK;
    if (known < sizeof known) return FAIL(SDB_INVALID, "the size of the options is not set");
    memcpy(out_options, given, known < size ? known : size);
    return SDB_OK;
}

sdb_status sdb__obj_check_storage(sdb_storage_class storage)
{
    if ((unsigned)storage <= SDB_STORAGE_ERASURE) return SDB_OK;
    return FAIL(SDB_INVALID, "unknown storage class %d", (int)storage);
}

const char *sdb_storage_class_name(sdb_storage_class storage)
{
    if (storage == SDB_STORAGE_ERASURE) return "erasure";
    return storage == SDB_STORAGE_REPLICATED ? "replicated" : "database";
}

sdb_status sdb_storage_class_parse(const char *name, sdb_storage_class *out_storage)
{
    for (sdb_storage_class each = SDB_STORAGE_DATABASE; each <= SDB_STORAGE_ERASURE; each++) {
        if (!name || strcmp(name, sdb_storage_class_name(each)) != 0) continue;
        *out_storage = each;
        return SDB_OK;
    }
    return FAIL(SDB_INVALID, "storage must be database, replicated or erasure");
}

/* The time comes first, so that new data is written to few pages. */
struct obj_id sdb__obj_new_id(uint64_t now_ms)
{
    enum { TIME_BYTES = 6 };
    const uint64_t time = htobe64(now_ms << 16);
    struct obj_id id;

    memcpy(id.bytes, &time, TIME_BYTES);
    sdb__random_fill(id.bytes + TIME_BYTES, sizeof id.bytes - TIME_BYTES);
    return id;
}

sdb_status sdb__obj_check_task(const sdb_db *db, const sdb_objects_task *task)
{
    if (db && task && task->size >= sizeof *task) return SDB_OK;
    return FAIL(SDB_INVALID, "the database or the task is NULL, or the task's size is not set");
}

sdb_status sdb__obj_poll(const sdb_objects_task *task)
{
    if (!task->progress || !task->progress(task->context, task->scrubbed_bytes, 0)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "interrupted");
}
