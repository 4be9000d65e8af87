/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model_txn.c: untracked reads, lock keys and atomic groups of writes.
 *
 * A lock key is the deletion of a key that does not exist. It leaves nothing in the tree, but the
 * version store records it for open snapshots, so conflicts are detected as for any other write.
 */
#include <assert.h>
#include <sdb/replication.h>
#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/txn/txn.h"
#include "index/model/model.h"

enum { TRACKS_RANGES = 1, TRACKS_KEYS = 2 };
enum { DEFAULT_TXN_MEMORY = 64 * 1024 * 1024 };
enum { CHUNK_OVERHEAD = 48 }; /* a key, a slot, and a quarter of the page header and fences */

unsigned sdb__model_untracked_begin(sdb_txn *txn)
{
    const unsigned saved =
        (txn->reads.active ? TRACKS_RANGES : 0u) | (txn->reads.sees ? TRACKS_KEYS : 0u);

    txn->reads.active = txn->reads.sees = false;
    return saved;
}

void sdb__model_untracked_end(sdb_txn *txn, unsigned saved)
{
    txn->reads.active = saved & TRACKS_RANGES;
    txn->reads.sees = saved & TRACKS_KEYS;
}

/* Reads the transaction's own write. SDB_END if it has not written the key. */
static sdb_status get_own(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, struct buffer *value)
{
    struct kv_op op;

    TRY(sdb__writes_ready(&txn->writes, keyspace->tree.id));
    TRY(sdb__writes_find(&txn->writes, keyspace->tree.id, bytes_of(key), &op));
    if (op.code == OP_MERGE)
        return FAIL(SDB_INVALID, "a key of the model in keyspace \"%s\" was written by sdb_merge",
                    keyspace->name);
    if (op_is_gone(&op, txn_now_ms(txn))) return SDB_NOTFOUND;
    value->size = 0;
    return sdb__buffer_append(txn->db->allocator, value, op.value.data, op.value.size);
}

sdb_status sdb__model_get(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, struct buffer *value)
{
    sdb_status status;

    TRY(sdb__txn_may_read(txn, keyspace));
    status = get_own(txn, keyspace, key, value);
    if (status != SDB_END) return status;
    return sdb__read_committed(keyspace, bytes_of(key), &txn->snapshot, value);
}

sdb_status sdb__model_get_immutable(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                    struct buffer *value)
{
    sdb_status status;

    TRY(sdb__txn_may_read(txn, keyspace));
    status = sdb__read_committed(keyspace, bytes_of(key), &txn->snapshot, value);
    if (status == SDB_NOTFOUND) status = get_own(txn, keyspace, key, value);
    return status == SDB_END ? SDB_NOTFOUND : status;
}

sdb_status sdb__model_is_committed(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key)
{
    TRY(sdb__txn_may_read(txn, keyspace));
    return sdb__read_committed(keyspace, bytes_of(key), &txn->snapshot, NULL);
}

sdb_status sdb__model_may_write(const struct model *model, sdb_txn *txn)
{
    const sdb_slice none = {NULL, 0};

    TRY(sdb__txn_may_change(txn, model->keyspace, none, none));
    return sdb__txn_may_read(txn, model->keyspace);
}

sdb_status sdb__model_atomic_begin(sdb_txn *txn, uint64_t *out_savepoint)
{
    TRY(sdb__db_alive(txn->db));
    return sdb__writes_mark(&txn->writes, out_savepoint);
}

sdb_status sdb__model_atomic_end(sdb_txn *txn, uint64_t savepoint, sdb_status status)
{
    if (status != SDB_OK) {
        struct txn_hook *hooks = txn->hooks;

        txn->hooks = NULL;
        ASIDE(sdb__savepoint_rollback(txn, savepoint));
        txn->hooks = hooks;
    }
    sdb__savepoint_release(txn, savepoint);
    return status;
}

size_t sdb__model_chunk_size(const sdb_keyspace *keyspace)
{
    return sdb__pager_page_size(keyspace->db->pager) / 4 - CHUNK_OVERHEAD;
}

void sdb__model_limit_txn_memory(sdb_txn *txn, uint64_t bytes)
{
    if (bytes < txn->writes.limit_bytes && txn->writes.limit_bytes <= DEFAULT_TXN_MEMORY)
        txn->writes.limit_bytes = bytes;
}

sdb_status sdb__model_lock_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key)
{
    sdb__txn_keep_deletions(txn); /* the transaction may also put this key */
    return sdb__del_known(txn, keyspace, key);
}

void sdb__model_track(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice first, sdb_slice last)
{
    if (txn->reads.active)
        sdb__reads_add(&txn->reads, keyspace->tree.id, bytes_of(first), READ_WITH, bytes_of(last));
}

static sdb_status open_guards(sdb_txn *txn)
{
    struct read_set *guards = txn->reads.guards;

    if (!guards) {
        guards = sdb__mem_alloc(txn->db->allocator, sizeof *guards);
        if (!guards) return SDB_NOMEM;
        sdb__reads_init(guards, txn->db->allocator);
        guards->active = true;
        txn->reads.guards = guards;
    }
    return SDB_OK;
}

sdb_status sdb__model_guard(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice first, sdb_slice last)
{
    TRY(open_guards(txn));
    sdb__reads_add(txn->reads.guards, keyspace->tree.id, bytes_of(first), READ_WITH,
                   bytes_of(last));
    return SDB_OK;
}

sdb_status sdb__model_guard_name(sdb_txn *txn, const char *name)
{
    const struct bytes key = {(const uint8_t *)name, strlen(name)};

    TRY(open_guards(txn));
    sdb__reads_add(txn->reads.guards, CATALOG_NAME_GUARDS, key, READ_WITH, key);
    return SDB_OK;
}

static void exchange_read_sets(struct read_set *a, struct read_set *b)
{
    const struct read_set first = *a;

    *a = *b;
    *b = first;
}

/* The guards take the place of the read set, so the read paths need no second test. */
sdb_status sdb__model_guarded_begin(sdb_txn *txn, struct read_set **out_saved)
{
    *out_saved = NULL;
    if (txn->reads.active) return SDB_OK; /* its reads are validated anyway */
    TRY(open_guards(txn));
    *out_saved = txn->reads.guards;
    exchange_read_sets(&txn->reads, *out_saved);
    return SDB_OK;
}

void sdb__model_guarded_end(sdb_txn *txn, struct read_set *saved)
{
    if (!saved) return;
    assert(saved->guards == saved && !txn->reads.guards);
    exchange_read_sets(&txn->reads, saved);
}

sdb_status sdb_txn_guard(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key)
{
    if (!txn || !keyspace) return FAIL(SDB_INVALID, "sdb_txn_guard: an argument is NULL");
    TRY(sdb__txn_may_read(txn, keyspace));
    TRY(sdb__txn_may_change(txn, keyspace, key, (sdb_slice){NULL, 0}));
    return sdb__model_guard(txn, keyspace, key, key);
}
