/* SPDX-License-Identifier: Apache-2.0 */
/*
 * multileader_serve.c: answers the requests of the sync protocol (docs/format/sync.md).
 *
 * A request is one serializable transaction. If that conflicts with another writer, the request
 * runs again with a transaction for each key, so that a busy key cannot starve the whole batch.
 */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/edit_stamp.h"
#include "services/replication/multileader/store/synced_store.h"

enum { PREFIX_SIZE = sizeof SYNC_STATE_PREFIX - 1 };

struct sync_request {
    struct synced_store store;
    uint64_t type;
    sdb_conflict_policy policy; /* that the client expects; unset: any */
    char state_name[SDB_KEYSPACE_NAME_MAX + 1];
    const char *name; /* the end of state_name */
    sdb_slice body;
    struct varint_writer out;
};

/* ---- siblings ----------------------------------------------------------------------------- */

struct conflict_page {
    struct varint_writer keys;
    size_t count;
};

static sdb_status add_conflict(void *context, sdb_slice key, sdb_slice value)
{
    struct conflict_page *page = context;

    (void)value;
    sdb__varint_write_string(&page->keys, slice_after(key, 1));
    TRY(page->keys.status);
    return ++page->count < BATCH_NODES ? SDB_OK : SDB_END;
}

static sdb_status serve_conflicts(struct version_store *store, struct varint_reader *in,
                                  struct varint_writer *out)
{
    struct conflict_page page = {.keys.allocator = out->allocator};
    struct storage_key room;
    sdb_slice from = sdb__tagged_key(&room, TAG_CONFLICT, sdb__key_read(in));
    sdb_status status;

    if (sdb__varint_read(in, 1)) room.bytes[from.size++] = 0; /* the next possible key */
    TRY(sdb__message_end(in));
    status = storage_scan(store, from, 1, add_conflict, &page);
    sdb__varint_write(out, store->rules.policy);
    in->rest = written_bytes(&page.keys);
    while (status == SDB_OK && in->rest.size && out->bytes.size < BATCH_BYTES) {
        sdb_slice key = sdb__key_read(in), encoded = {NULL, 0};

        status = sdb__vstore_run(store, sdb__vstore_read, key, &encoded);
        sdb__varint_write_string(out, key);
        if (status == SDB_OK) sdb__varint_write_string(out, encoded);
    }
    sdb__buffer_done(out->allocator, &page.keys.bytes);
    return status;
}

struct resolution {
    sdb_slice context;
    sdb_sibling choice;
};

static sdb_status resolve_key(struct version_store *store, sdb_slice key, void *context)
{
    const struct resolution *resolution = context;
    struct key_version version = {sdb__synced_unique_dot(), resolution->choice};
    struct version_set set;
    sdb_siblings siblings;
    const char *current;
    sdb_vclock seen;

    TRY(sdb__sibling_check(store->rules.policy, key, &version.content, SDB_MULTILEADER_VALUE_MAX));
    TRY(store->methods->load(store, key, &set));
    TRY(sdb__vset_siblings(store->rules, &set, &siblings));
    if (siblings.count < 2) return FAIL(SDB_NOTFOUND, "the key has no conflict");
    TRY(sdb__context_format(store->rules.arena, key, &set, &current));
    if (resolution->context.size &&
        compare_slices(resolution->context, (sdb_slice){current, strlen(current)}) != 0)
        return FAIL(SDB_CONSTRAINT, "it has changed since its siblings were listed");
    TRY(sdb__synced_timestamp(store, &set, store->unix_ms, &version.content.timestamp));
    TRY(sdb__vset_clock(&set, &seen));
    TRY(sdb__vset_write(store->rules, &set, version, &seen));
    return sdb__vstore_save(store, key, &set);
}

static sdb_status serve_resolve(struct version_store *store, struct varint_reader *in)
{
    const sdb_slice key = sdb__key_read(in);
    struct resolution resolution = {.context = sdb__varint_read_string(in)};

    resolution.choice = sdb__sibling_read(in);
    TRY(sdb__message_end(in));
    return sdb__vstore_run(store, resolve_key, key, &resolution);
}

/* ---- requests on keys --------------------------------------------------------------------- */

static sdb_status not_synced(const struct sync_request *request)
{
    return FAIL(SDB_NOTFOUND, "keyspace \"%s\" is not synced", request->name);
}

static sdb_status read_config(struct sync_request *request, sdb_txn *txn)
{
    struct version_store *store = &request->store.base;

    sdb__synced_use_txn(&request->store, txn);
    TRY(sdb__vstore_get_config(store, &store->rules.policy));
    if (!store->rules.policy || !request->policy || store->rules.policy == request->policy)
        return SDB_OK;
    return FAIL(SDB_INVALID, "keyspace \"%s\" has the policy %s, not %s", request->name,
                sdb_conflict_policy_name(store->rules.policy),
                sdb_conflict_policy_name(request->policy));
}

static sdb_status save_clock(struct version_store *store, sdb_slice key, void *context)
{
    struct version_store stored = *store;

    (void)key, (void)context;
    TRY(sdb__vstore_get_config(&stored, &stored.rules.policy));
    return stored.clock.last < store->clock.last ? sdb__vstore_set_config(store) : SDB_OK;
}

static sdb_status serve_in_txn(struct sync_request *request, sdb_txn *txn)
{
    struct version_store *store = &request->store.base;
    struct varint_reader in = {.rest = request->body};

    request->out.bytes.size = 0;
    TRY(read_config(request, txn));
    if (!store->rules.policy) return not_synced(request);
    if (request->type == SYNC_SCAN) return sdb__synced_scan(&request->store, &in, &request->out);
    if (request->type == SYNC_CONFLICTS) return serve_conflicts(store, &in, &request->out);
    if (request->type == SYNC_RESOLVE) return serve_resolve(store, &in);
    TRY(sdb__vstore_serve(store, request->type, &in, &request->out));
    if (request->type != STORE_MERGE) return SDB_OK;
    return store->methods->run(store, save_clock, (sdb_slice){NULL, 0}, NULL);
}

static sdb_status attempt(struct sync_request *request, unsigned flags)
{
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(request->store.db, flags, &txn));
    status = serve_in_txn(request, txn);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status serve_keys(struct sync_request *request)
{
    const sdb_status status = attempt(request, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);

    if (status != SDB_CONFLICT) return status;
    request->store.commits_each_key = true;
    TRY(attempt(request, SDB_TXN_READ));
    return sdb_sync(request->store.db);
}

/* ---- requests on keyspaces ---------------------------------------------------------------- */

static sdb_status open_if_exists(sdb_db *db, const char *name, sdb_keyspace **out_keyspace)
{
    const sdb_status status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status describe(sdb_txn *txn, void *context)
{
    static const uint8_t tag = TAG_CONFLICT;
    struct sync_request *request = context;
    sdb_keyspace *state = request->store.state.keyspace;
    uint64_t conflicts = 0;

    if (state) {
        TRY(read_config(request, txn));
        TRY(sdb_count(txn, state, &(sdb_range){.prefix = {&tag, 1}}, &conflicts));
    }
    request->out.bytes.size = 0;
    sdb__varint_write_string(&request->out, (sdb_slice){request->name, strlen(request->name)});
    sdb__varint_write(&request->out, request->store.data != NULL);
    sdb__varint_write(&request->out, request->store.base.rules.policy);
    sdb__varint_write(&request->out, conflicts);
    return SDB_OK;
}

static sdb_status enable(sdb_txn *txn, void *context)
{
    struct sync_request *request = context;
    struct version_store *store = &request->store.base;

    TRY(read_config(request, txn));
    if (store->rules.policy) return SDB_OK;
    store->rules.policy = request->policy ? request->policy : SDB_POLICY_SIBLINGS;
    return sdb__vstore_set_config(store);
}

static sdb_status serve(struct sync_request *request)
{
    struct synced_store *store = &request->store;

    if (request->type == SYNC_NEXT) {
        const sdb_status status =
            sdb_keyspace_next(store->db, request->state_name, request->state_name);

        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        if (strncmp(request->state_name, SYNC_STATE_PREFIX, PREFIX_SIZE) != 0) return SDB_OK;
    }
    if (strncmp(request->name, "sql/", 4) == 0 || strncmp(request->name, "sdb/", 4) == 0)
        return FAIL(SDB_DENIED, "keyspaces that start with sql/ or sdb/ cannot be synced");
    TRY(open_if_exists(store->db, request->name, &store->data));
    TRY(open_if_exists(store->db, request->state_name, &store->state.keyspace));
    if (request->type == SYNC_NEXT || request->type == SYNC_DESCRIBE)
        return sdb_txn_run(store->db, SDB_TXN_READ, describe, request, 0);
    if (request->type != SYNC_ENABLE && !store->state.keyspace) return not_synced(request);
    if (request->type == SYNC_DISABLE) return sdb_keyspace_drop(store->state.keyspace);
    if (store->state.keyspace && !store->data)
        return FAIL(SDB_NOTFOUND, "keyspace \"%s\" was dropped: disable its sync here, or create "
                    "it again to delete its keys in all copies", request->name);
    if (request->type != SYNC_ENABLE) return serve_keys(request);
    TRY(sdb_keyspace_open(store->db, request->name, 0, &store->data));
    TRY(sdb_keyspace_open(store->db, request->state_name, 0, &store->state.keyspace));
    return sdb_txn_run(store->db, SDB_TXN_WRITE, enable, request, 0);
}

static sdb_status parse(sdb_slice bytes, struct sync_request *request)
{
    struct varint_reader in = {.rest = bytes};
    sdb_slice name;

    if (sdb__varint_read(&in, UINT64_MAX) != STORE_FORMAT)
        return FAIL(SDB_INVALID, "this is not a sync request of version %d", STORE_FORMAT);
    request->type = sdb__varint_read(&in, SYNC_DISABLE);
    request->policy = (sdb_conflict_policy)sdb__varint_read(&in, SDB_POLICY_CRDT);
    name = sdb__varint_read_string(&in);
    request->body = sdb__varint_read_string(&in);
    varint_require(&in, !memchr(name.data, 0, name.size));
    varint_require(&in, request->type < SYNC_DESCRIBE || !request->body.size);
    TRY(sdb__message_end(&in));
    if (name.size > SDB_KEYSPACE_NAME_MAX - PREFIX_SIZE)
        return FAIL(SDB_LIMIT, "the name of a synced keyspace can have at most %u bytes",
                    SDB_KEYSPACE_NAME_MAX - PREFIX_SIZE);
    memcpy(request->state_name + PREFIX_SIZE, name.data, name.size);
    return SDB_OK;
}

sdb_status sdb_multileader_request_keyspace(sdb_slice request,
                                            char out_name[SDB_KEYSPACE_NAME_MAX + 1])
{
    struct sync_request parsed = {.state_name = SYNC_STATE_PREFIX};
    const char *name;

    TRY(parse(request, &parsed));
    name = parsed.type == SYNC_NEXT ? "" : parsed.state_name + PREFIX_SIZE;
    memcpy(out_name, name, strlen(name) + 1);
    return SDB_OK;
}

sdb_status sdb_multileader_serve(sdb_db *db, sdb_slice request, sdb_encoded *out_reply)
{
    struct arena arena = {.allocator = sdb__db_allocator(db)};
    struct sync_request parsed = {
        .store = {.base = {.methods = &sdb__synced_methods, .rules.arena = &arena}, .db = db},
        .state_name = SYNC_STATE_PREFIX, .out = varint_writer_for(out_reply)};
    sdb_status status;

    parsed.name = parsed.state_name + PREFIX_SIZE;
    parsed.store.base.storage = sdb__keyspace_storage(&parsed.store.state);
    TRY(parse(request, &parsed));
    status = serve(&parsed);
    if (status != SDB_OK) parsed.out.status = status;
    sdb__arena_done(&arena);
    return sdb__varint_finish(&parsed.out, out_reply);
}
