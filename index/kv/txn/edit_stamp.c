/* SPDX-License-Identifier: Apache-2.0 */
/* edit_stamp.c: writes the stamps of synced keyspaces. See index/kv/core/edit_stamp.h. */
#include "index/kv/core/edit_stamp.h"

#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/txn/priority_wait.h"
#include "index/kv/txn/txn.h"

size_t sdb__stamp_prefix(sdb_slice key, uint8_t out_prefix[STAMP_KEY_MAX])
{
    out_prefix[0] = STAMP_TAG;
    put_u16(out_prefix + 1, (uint16_t)key.size);
    if (key.size) memcpy(out_prefix + STAMP_KEY_HEAD, key.data, key.size);
    return STAMP_KEY_HEAD + key.size;
}

static sdb_keyspace *find_keyspace(const sdb_db *db, const char *name)
{
    return sdb_trie_get(db->names, (sdb_slice){name, strlen(name)});
}

void sdb__stamps_link(sdb_keyspace *keyspace)
{
    const size_t prefix_size = strlen(SYNC_STATE_PREFIX);
    char state_name[sizeof SYNC_STATE_PREFIX + SDB_KEYSPACE_NAME_MAX];
    sdb_keyspace *state;

    if (strncmp(keyspace->name, SYNC_STATE_PREFIX, prefix_size) == 0)
        keyspace = find_keyspace(keyspace->db, keyspace->name + prefix_size);
    if (!keyspace || strncmp(keyspace->name, "sql/", 4) == 0) return;
    (void)snprintf(state_name, sizeof state_name, SYNC_STATE_PREFIX "%s", keyspace->name);
    state = find_keyspace(keyspace->db, state_name);
    if (state && !state->state->stamp_actor) state->state->stamp_actor = sdb__random_seed() | 1;
    atomic_store(&keyspace->state->edit_stamps, state);
}

/* The stamp of a merge is a merge too, so that it adds no conflict between transactions. */
static sdb_status add_stamp(sdb_txn *txn, sdb_keyspace *state, const struct kv_op *op)
{
    const bool is_merge = op->code == OP_MERGE;
    const uint64_t content = op->code == OP_PUT ? content_digest(slice_of(op->value))
                             : is_merge         ? CONTENT_MERGED
                                                : CONTENT_ABSENT;
    const struct edit_stamp stamp = {.counter = htobe64(++state->state->stamp_count),
                                     .commit = htobe64(sdb__snapshot_visible(txn->db)),
                                     .unix_ms = htobe64(sdb__db_now_ms(txn->db)),
                                     .content = htobe64(content)};
    uint8_t key[STAMP_KEY_MAX], operand[1 + sizeof stamp] = {SDB_MERGE_MAX};
    const size_t prefix_size = sdb__stamp_prefix(slice_of(op->key), key);
    const sdb_slice stamp_key = {key, prefix_size + sizeof state->state->stamp_actor};

    put_u64(key + prefix_size, state->state->stamp_actor);
    if (!is_merge)
        return sdb__txn_change(txn, state, OP_PUT, stamp_key, (sdb_slice){&stamp, sizeof stamp}, 0);
    memcpy(operand + 1, &stamp, sizeof stamp);
    return sdb__txn_change(txn, state, OP_MERGE, stamp_key, (sdb_slice){operand, sizeof operand},
                           0);
}

static sdb_status add_stamp_if_wanted(sdb_txn *txn, sdb_keyspace *state, const struct kv_op *op)
{
    const struct bytes marker = {(const uint8_t *)NO_STAMPS_KEY, 1};
    sdb_status status = SDB_END;
    struct kv_op found;

    if (txn->writes.indexed) {
        TRY(sdb__writes_ready(&txn->writes, state->tree.id));
        status = sdb__writes_find(&txn->writes, state->tree.id, marker, &found);
    }
    return status == SDB_END ? add_stamp(txn, state, op) : status;
}

static sdb_status add_both(sdb_txn *txn, sdb_keyspace *keyspace, const struct kv_op *op,
                           bool is_large)
{
    sdb_keyspace *state = atomic_load(&keyspace->state->edit_stamps);

    /* The owner of a shared database stamps its guests' writes. A sync reports a longer key. */
    if (state && !txn->db->guest && op->key.size <= SDB_VERSIONED_KEY_MAX)
        TRY(add_stamp_if_wanted(txn, state, op));
    if (op->time && txn_now_ms(txn) == 0) txn->own_ms = sdb__db_now_ms(txn->db);
    return sdb__writes_add_timed(&txn->writes, op, is_large);
}

sdb_status sdb__stamped_change(sdb_txn *txn, sdb_keyspace *keyspace, const struct kv_op *op,
                               bool is_large)
{
    sdb_status status;

    if (txn) return add_both(txn, keyspace, op, is_large);
    TRY(sdb_txn_begin(keyspace->db, SDB_TXN_BATCH, &txn));
    status = add_both(txn, keyspace, op, is_large);
    if (status == SDB_OK && priority_is_taken(txn->db))
        status = sdb__priority_before_commit(txn->db, txn);
    if (status == SDB_OK) status = sdb__turn_begin_txn(txn);
    if (status == SDB_OK) return sdb__txn_commit_with(txn, NULL);
    sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__stamp_range(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_keyspace *state = atomic_load(&keyspace->state->edit_stamps);
    uint64_t unix_ms;

    if (!state || txn->db->guest) return SDB_OK;
    unix_ms = htobe64(sdb__db_now_ms(txn->db));
    return sdb_merge(txn, state, SDB_MERGE_MAX, (sdb_slice){RANGE_STAMP_KEY, 1},
                     (sdb_slice){&unix_ms, sizeof unix_ms});
}
