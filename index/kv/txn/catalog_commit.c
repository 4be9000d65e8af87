/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog_commit.c: turns a transaction's catalog requests (core/catalog_change.h) into a commit.
 *
 * The result has the shape that replicas also commit: drops, then creates, then the data. So
 * recovery, change streams and archive followers read it like any other. The requests may come from
 * another process, and are validated here.
 *
 * Costs: two passes over the write set, before commit_lock is taken.
 */
#include <sdb/txn.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/invariant.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"
#include "index/kv/writeset/writeset_rename.h"

sdb_status sdb__catalog_allow_name(sdb_db *db, const char *name)
{
    char sync_state[sizeof SYNC_STATE_PREFIX + SDB_KEYSPACE_NAME_MAX];

    TRY(sdb__keyspace_check_name(name));
    if (keyspace_name_is_reserved(name))
        return catalog_refuse("names that begin with sdb/ or sql/ are reserved");
    (void)snprintf(sync_state, sizeof sync_state, SYNC_STATE_PREFIX "%s", name);
    return sdb__keyspace_by_name(db, sync_state) ? catalog_refuse("it has multi-leader sync")
                                                 : SDB_OK;
}

/* ---- translation -------------------------------------------------------------------------- */

struct catalog_request {
    uint32_t id, real_id, packing;
    uint64_t ttl_ms;
    bool is_dropped;
    char name[SDB_KEYSPACE_NAME_MAX + 1]; /* empty unless it is created */
};

struct catalog_translation {
    sdb_db *db;
    struct catalog_request *requests; /* one for each keyspace */
    size_t count, capacity;
    struct write_set data;
};

static sdb_status fail_malformed_request(void)
{
    return FAIL(SDB_PEER, "the commit has a malformed request to create or drop a keyspace");
}

static struct catalog_request *find_request(const struct catalog_translation *t, uint32_t id)
{
    for (size_t i = 0; i < t->count; i++)
        if (t->requests[i].id == id) return &t->requests[i];
    return NULL;
}

static sdb_status parse_create(struct bytes value, struct catalog_request *request)
{
    if (!id_is_provisional(request->id) || request->name[0] || value.size <= CATALOG_CREATE_HEAD ||
        value.size > CATALOG_CREATE_HEAD + SDB_KEYSPACE_NAME_MAX)
        return fail_malformed_request();
    const struct bytes name = {value.data + CATALOG_CREATE_HEAD, value.size - CATALOG_CREATE_HEAD};

    request->packing = get_u32(value.data);
    request->ttl_ms = get_u64(value.data + PACKING_SIZE);
    memcpy(request->name, name.data, name.size);
    return sdb__keyspace_judge_name(name) || !sdb__packing_is_known(request->packing)
               ? fail_malformed_request() : SDB_OK;
}

static sdb_status parse_request(void *context, const struct kv_op *op)
{
    struct catalog_translation *t = context;

    if (op->keyspace != CATALOG_REQUESTS || op->superseded) return SDB_OK;
    if (op->code != OP_PUT || op->key.size != CATALOG_REQUEST_KEY) return fail_malformed_request();
    const uint32_t id = get_u32(op->key.data + 1);
    struct catalog_request *request = find_request(t, id);

    if (!request) {
        if (t->count == SDB_TXN_KEYSPACE_CHANGES_MAX) return fail_malformed_request();
        TRY(sdb__mem_reserve(t->db->allocator, &t->requests, &t->capacity, t->count + 1,
                             sizeof *t->requests));
        request = &t->requests[t->count++];
        *request = (struct catalog_request){.id = id};
    }
    if (op->key.data[0] == CATALOG_CREATE) return parse_create(op->value, request);
    request->is_dropped = true;
    return op->key.data[0] == CATALOG_DROP && !op->value.size ? SDB_OK : fail_malformed_request();
}

static sdb_status add_create_ops(struct catalog_translation *t, struct catalog_request *request,
                                 struct write_set *catalog)
{
    uint8_t packing[PACKING_SIZE];

    for (const struct catalog_request *other = t->requests; other < request; other++)
        if (!other->is_dropped && strcmp(other->name, request->name) == 0)
            return fail_malformed_request();
    TRY(sdb__keyspace_take_id(t->db, &request->real_id));
    put_u32(packing, request->packing);
    TRY(sdb__writes_add(catalog, OP_MAKE, request->real_id,
                        (struct bytes){(const uint8_t *)request->name, strlen(request->name)},
                        (struct bytes){packing, request->packing ? sizeof packing : 0}, false));
    const struct kv_op ttl = {.code = OP_TTL, .keyspace = request->real_id,
                              .time = request->ttl_ms};

    return ttl.time ? sdb__writes_add_timed(catalog, &ttl, false) : SDB_OK;
}

/* Replaces the provisional id of an operation. SDB_END: the operation is not committed. */
static sdb_status translate_id(void *translation, enum op_code code, uint32_t *keyspace)
{
    const struct catalog_request *request = find_request(translation, *keyspace);

    if (*keyspace == CATALOG_REQUESTS || (request && request->is_dropped)) return SDB_END;
    if (!id_is_provisional(*keyspace)) return SDB_OK;
    if (!request || code == OP_MERGE) return fail_malformed_request();
    *keyspace = request->real_id;
    return SDB_OK;
}

static sdb_status translate_writes(struct catalog_translation *t, struct write_set *writes,
                                   struct write_set *catalog)
{
    const struct bytes none = {NULL, 0};

    TRY(sdb__commit_each_key(writes, parse_request, t));
    for (size_t i = 0; i < t->count; i++)
        if (!id_is_provisional(t->requests[i].id))
            TRY(sdb__writes_add(catalog, OP_DROP, t->requests[i].id, none, none, false));
    for (size_t i = 0; i < t->count; i++)
        if (!t->requests[i].is_dropped) TRY(add_create_ops(t, &t->requests[i], catalog));
    return sdb__writes_rename(writes, &t->data, translate_id, t);
}

sdb_status sdb__catalog_translate(sdb_db *db, struct write_set *writes, struct write_set *catalog)
{
    struct catalog_translation t = {.db = db};
    sdb_status status;

    assert(!catalog->count && !writes->lent);
    sdb__writes_init(&t.data, db->allocator, false);
    if (writes->pager)
        sdb__writes_may_spill(&t.data, writes->pager, writes->limit_bytes, writes->spilled_bytes);
    status = translate_writes(&t, writes, catalog);
    sdb__mem_free(db->allocator, t.requests);
    if (status != SDB_OK) {
        sdb__writes_done(&t.data);
        return status;
    }
    t.data.serial = writes->serial;
    t.data.id_ones |= CATALOG_REQUESTS; /* validation then expects keyspaces that do not exist */
    sdb__writes_done(writes);
    *writes = t.data; /* in place, because the pipeline finds the transaction by this address */
    return SDB_OK;
}

/* ---- validation --------------------------------------------------------------------------- */

struct catalog_validation {
    sdb_db *db;
    const struct snapshot *snapshot;
    uint32_t dropped[SDB_TXN_KEYSPACE_CHANGES_MAX];
    size_t dropped_count;
};

static sdb_status validate_drop(struct catalog_validation *v, uint32_t id)
{
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(v->db, id);
    const uint64_t since = v->snapshot->commit;

    if (!keyspace) return FAIL(SDB_CONFLICT, "another transaction has dropped the keyspace first");
    if (keyspace->state->last_user_commit > since ||
        sdb__keyspace_touched(keyspace, (struct bytes){NULL, 0}, NULL, since))
        return sdb__keyspace_conflict(keyspace);
    TRY(sdb__catalog_allow_name(v->db, keyspace->name));
    if (keyspace->state->attachment || keyspace->state->has_steps)
        return catalog_refuse("it belongs to a data model");
    assert(v->dropped_count < SDB_TXN_KEYSPACE_CHANGES_MAX);
    v->dropped[v->dropped_count++] = id;
    return sdb__claim_judge_locked(keyspace, v->snapshot);
}

static sdb_status validate_create(const struct catalog_validation *v, struct bytes name)
{
    char text[SDB_KEYSPACE_NAME_MAX + 1] = {0};
    const sdb_keyspace *holder;

    memcpy(text, name.data, name.size);
    TRY(sdb__catalog_allow_name(v->db, text));
    holder = sdb__keyspace_by_name(v->db, text);
    if (!holder) return SDB_OK;
    for (size_t i = 0; i < v->dropped_count; i++)
        if (v->dropped[i] == holder->tree.id) return SDB_OK;
    atomic_fetch_add_explicit(&v->db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT, "another transaction has created keyspace \"%s\" since this one "
                "began: retry it", text);
}

static sdb_status validate_catalog_op(void *context, const struct kv_op *op)
{
    if (op->code == OP_DROP) return validate_drop(context, op->keyspace);
    return op->code == OP_MAKE ? validate_create(context, op->key) : SDB_OK;
}

sdb_status sdb__catalog_validate(sdb_db *db, const struct write_set *catalog,
                                 const struct snapshot *snapshot)
{
    struct catalog_validation v = {.db = db, .snapshot = snapshot};

    ASSERT_HELD(&db->commit_lock);
    TRY(sdb__commit_each_op(catalog, validate_catalog_op, &v));
    return db->prepared.is_active ? sdb__prepared_validate(db, catalog, NULL, snapshot) : SDB_OK;
}
