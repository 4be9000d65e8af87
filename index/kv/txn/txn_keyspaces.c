/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_keyspaces.c: creating, dropping and renaming keyspaces in a transaction.
 *
 * The requests are in the write set (core/catalog_change.h). A hook keeps a list of the same
 * changes, which answers lookups by name and handle. A provisional handle is in no table of the
 * database and is marked as dropped, so every call refuses it unless that list has it.
 */
#include <sdb/kinds.h>
#include <sdb/txn.h>
#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/handle_state.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/range.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/takeover.h"
#include "index/kv/txn/txn.h"

/* ---- provisional handles ------------------------------------------------------------------ */

/* The sdb_keyspace follows it in memory. */
struct provisional {
    _Alignas(sdb_keyspace) struct provisional *next;
};

struct provisional_list {
    struct provisional *_Atomic first;
};

static sdb_keyspace *handle_of(struct provisional *p)
{
    return (sdb_keyspace *)(p + 1);
}

static void free_provisionals(void *state, const sdb_allocator *allocator)
{
    const struct provisional_list *list = state;

    (void)allocator;
    for (struct provisional *p = list->first, *next; p; p = next) {
        next = p->next;
        sdb__keyspace_free(handle_of(p), sizeof *p);
    }
}

static void recycle_provisionals(sdb_db *db, const struct provisional_list *list)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (struct provisional *p = list->first; p; p = p->next)
        sdb__keyspace_recycle_state(handle_of(p));
    (void)pthread_mutex_unlock(&db->keyspace_lock);
}

/* Programs tend to use a handle after its commit, which must give an error and not a crash. */
static void keep_provisionals(struct provisional_list *from, struct provisional_list *kept)
{
    for (struct provisional *p = atomic_exchange(&from->first, NULL), *next; p; p = next) {
        next = p->next;
        p->next = atomic_exchange(&kept->first, p);
    }
}

static const struct handle_state_type provisional_list_type = {
    .size = sizeof(struct provisional_list), .done = free_provisionals};

static sdb_status new_provisional(sdb_db *db, struct provisional_list *list, const char *name,
                                  sdb_keyspace **out_keyspace)
{
    const struct bytes text = {(const uint8_t *)name, strlen(name)};
    struct provisional *p;
    sdb_keyspace *keyspace;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    keyspace = sdb__keyspace_new(db, 0, text, text.size, sizeof *p);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!keyspace) return SDB_NOMEM;
    p = (struct provisional *)keyspace - 1;
    p->next = atomic_exchange(&list->first, p);
    keyspace->tree.pager = db->pager;
    keyspace->dropped = 1;
    *out_keyspace = keyspace;
    return SDB_OK;
}

/* ---- the transaction's list of changes ---------------------------------------------------- */

struct keyspace_change {
    sdb_keyspace *keyspace;
    uint64_t savepoint; /* the last one that had been set */
    bool is_drop;
};

struct keyspace_changes {
    struct txn_hook hook; /* stays first */
    const sdb_txn *txn;
    sdb_db *db;
    const sdb_allocator *allocator;
    struct provisional_list handles, *kept_handles; /* its own, and the database's */
    struct keyspace_change *items;
    size_t count, capacity;
    uint32_t total; /* including those that were rolled back, whose ids are not reused */
};

/* The background thread frees what was dropped only now and then, which a loop would outrun. */
static void limit_unfreed(sdb_db *db)
{
    enum { UNFREED_MOST = 64 };

    if (atomic_load(&db->unfreed) > UNFREED_MOST && !db->guest) ASIDE(sdb__keyspaces_tidy(db));
}

static sdb_status notify_changes(struct txn_hook *hook, enum txn_hook_event event)
{
    struct keyspace_changes *changes = (struct keyspace_changes *)hook;

    if (event == TXN_AFTER_ROLLBACK) {
        const struct write_set *w = &changes->txn->writes;

        assert(w->mark_count > 0); /* a rollback keeps its savepoint */
        while (changes->count &&
               changes->items[changes->count - 1].savepoint >= w->marks[w->mark_count - 1].serial)
            changes->count--;
    } else if (event == TXN_COMMITTED || event == TXN_ABORTED) {
        recycle_provisionals(changes->db, &changes->handles);
        if (event == TXN_COMMITTED) keep_provisionals(&changes->handles, changes->kept_handles);
        if (event == TXN_COMMITTED) limit_unfreed(changes->db);
        free_provisionals(&changes->handles, changes->allocator);
        sdb__mem_free(changes->allocator, changes->items);
        sdb__mem_free(changes->allocator, changes);
    }
    return SDB_OK;
}

static struct keyspace_changes *changes_of(const sdb_txn *txn)
{
    return (struct keyspace_changes *)sdb__txn_hook_find(txn, &provisional_list_type);
}

/* Checks that the transaction may make one more change, and makes room for it. */
static sdb_status reserve_change(sdb_txn *txn, struct keyspace_changes **out_changes)
{
    struct keyspace_changes *changes = changes_of(txn);
    sdb_db *db = txn->db;

    TRY(sdb__db_alive(db));
    if (txn_has_ended(txn)) return txn_fail_ended();
    if (!txn->has_snapshot) return catalog_refuse("it is a batch");
    if (!(txn->flags & SDB_TXN_WRITE)) return FAIL(SDB_READONLY, "the transaction is read-only");
    if (db_is_replicated(db) || db_is_follower(db) || txn->remote.is_replicated)
        return catalog_refuse("the database is replicated");
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    if (txn->holds_file) sdb__share_before_change(txn);
    if (!changes) {
        void *kept;

        TRY(sdb__handle_state(db, &provisional_list_type, &kept));
        changes = sdb__mem_alloc(db->allocator, sizeof *changes);
        if (!changes) return SDB_NOMEM;
        *changes = (struct keyspace_changes){.hook = {&provisional_list_type, notify_changes, NULL},
                                             .txn = txn, .db = db, .allocator = db->allocator,
                                             .kept_handles = kept};
        sdb__txn_hook_add(txn, &changes->hook);
    }
    if (changes->total == SDB_TXN_KEYSPACE_CHANGES_MAX)
        return FAIL(SDB_LIMIT, "a transaction can create or drop at most %u keyspaces",
                    SDB_TXN_KEYSPACE_CHANGES_MAX);
    *out_changes = changes;
    return sdb__mem_reserve(db->allocator, &changes->items, &changes->capacity, changes->count + 1,
                            sizeof *changes->items);
}

static sdb_status record_change(sdb_txn *txn, struct keyspace_changes *changes, uint8_t kind,
                                sdb_keyspace *keyspace, struct bytes value)
{
    uint8_t key[CATALOG_REQUEST_KEY] = {kind};

    assert(changes->count < changes->capacity);
    put_u32(key + 1, keyspace->tree.id);
    TRY(sdb__writes_add(&txn->writes, OP_PUT, CATALOG_REQUESTS, (struct bytes){key, sizeof key},
                        value, false));
    changes->items[changes->count++] =
        (struct keyspace_change){keyspace, txn->writes.serial, kind == CATALOG_DROP};
    changes->total++;
    return SDB_OK;
}

sdb_status sdb__txn_keyspace_state(const sdb_txn *txn, const sdb_keyspace *keyspace)
{
    const struct keyspace_changes *changes = changes_of(txn);

    for (size_t i = changes ? changes->count : 0; i-- > 0;) {
        if (changes->items[i].keyspace != keyspace) continue;
        if (!changes->items[i].is_drop) return SDB_OK;
        return FAIL(SDB_NOTFOUND, "this transaction has dropped keyspace \"%s\"", keyspace->name);
    }
    return SDB_END;
}

/* No other transaction can write to the keyspace, so the result is known before the commit. */
sdb_status sdb__txn_merge_provisional(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                      struct bytes value)
{
    struct buffer result = {0}, own_key = {0};
    sdb_slice old = {NULL, 0};
    uint64_t expiry = 0;
    sdb_status status;

    TRY(sdb__buffer_set(txn->db->allocator, &own_key, bytes_of(key))); /* it may be borrowed */
    key.data = own_key.data;
    status = sdb__txn_get(txn, keyspace, key, &old, &expiry);
    const struct bytes base = bytes_of(old);

    if (status == SDB_NOTFOUND) expiry = sdb__keyspace_expiry(keyspace);
    if (status >= SDB_OK)
        status = sdb__merge_evaluate(txn->db, status == SDB_OK ? &base : NULL, value, &result);
    if (status == SDB_OK)
        status = sdb_put_expiring(txn, keyspace, key, slice_of(view(&result)), expiry);
    sdb__buffer_done(txn->db->allocator, &result);
    sdb__buffer_done(txn->db->allocator, &own_key);
    return status;
}

/* ---- the calls ---------------------------------------------------------------------------- */

sdb_status sdb_txn_keyspace_open(sdb_txn *txn, const char *name, sdb_keyspace **out_keyspace)
{
    if (!txn || !name || !out_keyspace)
        return FAIL(SDB_INVALID, "sdb_txn_keyspace_open: an argument is NULL");
    TRY(sdb__db_alive(txn->db));
    if (txn_has_ended(txn)) return txn_fail_ended();
    if (!txn->has_snapshot) return FAIL(SDB_INVALID, "a batch has no snapshot of the keyspaces");
    const struct keyspace_changes *changes = changes_of(txn);

    for (size_t i = changes ? changes->count : 0; i-- > 0;) {
        sdb_keyspace *keyspace = changes->items[i].keyspace;

        if (strcmp(keyspace->name, name) != 0) continue;
        TRY(sdb__txn_keyspace_state(txn, keyspace));
        *out_keyspace = keyspace;
        return SDB_OK;
    }
    return sdb__keyspace_seen(txn, name, out_keyspace);
}

static sdb_status create_in_txn(sdb_txn *txn, const char *name, uint32_t packing, uint64_t ttl_ms,
                                sdb_keyspace **out_keyspace)
{
    uint8_t request[CATALOG_CREATE_HEAD + SDB_KEYSPACE_NAME_MAX + 1];
    struct keyspace_changes *changes = NULL;
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(reserve_change(txn, &changes));
    TRY(sdb__catalog_allow_name(txn->db, name));
    status = sdb_txn_keyspace_open(txn, name, &keyspace);
    if (status == SDB_OK) return FAIL(SDB_EXISTS, "keyspace \"%s\" already exists", name);
    if (status != SDB_NOTFOUND) return status;
    TRY(new_provisional(txn->db, &changes->handles, name, &keyspace));
    keyspace->tree.id = CATALOG_REQUESTS + 1 + changes->total;
    keyspace->state->packing = packing; /* with the engine, unlike that of a real handle */
    keyspace->state->ttl_ms = ttl_ms;
    put_u32(request, packing);
    put_u64(request + PACKING_SIZE, ttl_ms);
    memcpy(request + CATALOG_CREATE_HEAD, name, strlen(name) + 1);
    TRY(record_change(txn, changes, CATALOG_CREATE, keyspace,
                      (struct bytes){request, CATALOG_CREATE_HEAD + strlen(name)}));
    *out_keyspace = keyspace;
    return SDB_OK;
}

sdb_status sdb_txn_keyspace_create(sdb_txn *txn, const char *name,
                                   const sdb_keyspace_options *options, sdb_keyspace **out_keyspace)
{
    uint32_t packing;

    if (!txn || !name || !out_keyspace)
        return FAIL(SDB_INVALID, "sdb_txn_keyspace_create: an argument is NULL");
    TRY(sdb__packing_of_options(options, &packing));
    return create_in_txn(txn, name, packing, sdb__keyspace_options_ttl(options), out_keyspace);
}

/* A keyspace that a later commit has dropped passes, and then conflicts at the commit. */
static sdb_status check_droppable(sdb_txn *txn, sdb_keyspace *keyspace)
{
    TRY(sdb__txn_may_read(txn, keyspace));
    if (keyspace->state->attachment) return catalog_refuse("it belongs to a data model");
    return sdb__catalog_allow_name(txn->db, keyspace->name);
}

sdb_status sdb_txn_keyspace_drop(sdb_txn *txn, sdb_keyspace *keyspace)
{
    struct keyspace_changes *changes = NULL;

    if (!txn || !keyspace) return FAIL(SDB_INVALID, "sdb_txn_keyspace_drop: an argument is NULL");
    TRY(reserve_change(txn, &changes));
    TRY(check_droppable(txn, keyspace));
    return record_change(txn, changes, CATALOG_DROP, keyspace, (struct bytes){NULL, 0});
}

static sdb_status copy_keyspace_entries(sdb_txn *txn, sdb_keyspace *from, sdb_keyspace *to)
{
    const bool may_expire = txn_now_ms(txn) != 0;
    struct buffer own_key = {0}; /* a put may spill the write set, which may hold the key */
    sdb_slice key, value = {NULL, 0};
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, from, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, may_expire ? NULL : &value)) == SDB_OK) {
        uint64_t expiry = 0;

        status = sdb__buffer_set(txn->db->allocator, &own_key, bytes_of(key));
        key.data = own_key.data;
        if (status == SDB_OK && may_expire) status = sdb__txn_get(txn, from, key, &value, &expiry);
        if (status == SDB_OK) status = sdb_put_expiring(txn, to, key, value, expiry);
        if (status != SDB_OK) break;
    }
    sdb_cursor_close(cursor);
    sdb__buffer_done(txn->db->allocator, &own_key);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status move_keyspace(sdb_txn *txn, sdb_keyspace *from, const char *name,
                                sdb_keyspace **out_keyspace)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;

    if (id_is_provisional(from->tree.id)) {
        TRY(create_in_txn(txn, name, from->state->packing, from->state->ttl_ms, out_keyspace));
    } else {
        TRY(sdb_keyspace_settings(from, &options));
        TRY(sdb_txn_keyspace_create(txn, name, &options, out_keyspace));
    }
    TRY(copy_keyspace_entries(txn, from, *out_keyspace));
    return sdb_txn_keyspace_drop(txn, from);
}

sdb_status sdb_txn_keyspace_rename(sdb_txn *txn, sdb_keyspace *keyspace, const char *name,
                                   sdb_keyspace **out_keyspace)
{
    sdb_keyspace *renamed = NULL;
    uint64_t savepoint;
    sdb_status status;

    if (!txn || !keyspace || !name)
        return FAIL(SDB_INVALID, "sdb_txn_keyspace_rename: an argument is NULL");
    TRY(check_droppable(txn, keyspace));
    TRY(sdb__savepoint_set(txn, &savepoint));
    status = move_keyspace(txn, keyspace, name, &renamed);
    if (status != SDB_OK) TRY(sdb__savepoint_rollback(txn, savepoint));
    sdb__savepoint_release(txn, savepoint);
    if (status == SDB_OK && out_keyspace) *out_keyspace = renamed;
    return status;
}
