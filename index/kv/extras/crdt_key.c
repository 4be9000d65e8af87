/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crdt_key.c: updates of stored CRDTs. The time and the actor are chosen here and logged in the
 * operand, which keeps the merge operator deterministic.
 */
#include "index/kv/extras/crdt_key.h"

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/cluster/crdt/crdt_operator.h"
#include "index/kv/core/handle_state.h"

static sdb_status check_crdt_operand(const sdb_allocator *allocator, struct bytes operand)
{
    return sdb__crdt_check_operand(allocator, (sdb_slice){operand.data, operand.size});
}

static sdb_status merge_crdt(const sdb_allocator *allocator, const struct bytes *base,
                             struct bytes operand, sdb_merge_result *result)
{
    sdb_encoded merged = {.allocator = allocator};
    sdb_status status = sdb__crdt_evaluate(base ? &(sdb_slice){base->data, base->size} : NULL,
                                           (sdb_slice){operand.data, operand.size}, &merged);

    if (status == SDB_OK) status = sdb_merge_emit(result, merged.data, merged.size);
    sdb_encoded_done(&merged);
    return status;
}

const struct merge_extension sdb__merge_crdt = {SDB_MERGE_CRDT, check_crdt_operand, merge_crdt};

struct actor_source {
    _Atomic uint64_t seed, generation;
};

static const struct handle_state_type actor_source_type = {.size = sizeof(struct actor_source)};

/*
 * A dot must never be used twice. The writer half differs between handles, because a file may be a
 * copy or a restored backup, and between keys, because one may be merged into another. The
 * generation differs between calls, because the key may have been deleted with its counters.
 */
static sdb_status automatic_actor(sdb_keyspace *keyspace, sdb_slice key, uint64_t *out_actor)
{
    const char *name = sdb_keyspace_name(keyspace);
    uint64_t unset = 0, writer;
    struct actor_source *source;
    void *state;

    TRY(sdb__handle_state(keyspace->db, &actor_source_type, &state));
    source = state;
    if (!atomic_load(&source->seed))
        atomic_compare_exchange_strong(&source->seed, &unset, sdb__random_seed() | 1);
    writer = sdb__digest(name, strlen(name), atomic_load(&source->seed));
    writer = sdb__digest(key.data, key.size, writer) & ~CRDT_GENERATION_MASK;
    *out_actor = writer | (atomic_fetch_add(&source->generation, 1) % CRDT_GENERATION_MASK + 1);
    return SDB_OK;
}

sdb_status sdb_crdt_update_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                               sdb_crdt_type type, uint64_t actor, const sdb_crdt_update *update)
{
    struct crdt_author author = {actor, !actor};
    sdb_encoded operand = {0};
    sdb_crdt_update stamped = {0};
    sdb_status status;

    if (!keyspace || !update || (key.size && !key.data))
        return FAIL(SDB_INVALID, "sdb_crdt_update_key: an argument is NULL");
    memcpy(&stamped, update, update->size < sizeof stamped ? update->size : sizeof stamped);
    if (stamped.action == SDB_CRDT_ASSIGN && !stamped.timestamp)
        stamped.timestamp = SDB_HLC_FROM_MS(sdb__clock_unix_ms());
    if (author.is_automatic) TRY(automatic_actor(keyspace, key, &author.actor));
    operand.allocator = keyspace->db->allocator;
    TRY(sdb__crdt_encode_update(type, author, &stamped, &operand));
    status = sdb_merge(txn, keyspace, SDB_MERGE_CRDT, key, sdb_encoded_slice(&operand));
    sdb_encoded_done(&operand);
    return status;
}
