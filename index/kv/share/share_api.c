/* SPDX-License-Identifier: Apache-2.0 */
/* share_api.c: calls that work alike in an owner, a guest and a handle that is not shared. */
#include <sdb/share.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/share/share_guest.h"

int sdb_share_is_guest(const sdb_db *db)
{
    return db && db_reads_as_guest((sdb_db *)db);
}

void sdb_share_set_timeout(sdb_db *db, unsigned timeout_ms)
{
    if (db && atomic_load(&db->owner_timeout_ms) != timeout_ms)
        atomic_store_explicit(&db->owner_timeout_ms, timeout_ms, memory_order_relaxed);
}

struct member *sdb__writing_member(const sdb_db *db)
{
    struct guest *guest = db->host ? db->host->standby : db->guest;

    return guest && guest->member.board && !(db->options.flags & SDB_OPEN_READONLY)
               ? &guest->member : NULL;
}

sdb_status sdb_share_version(sdb_db *db, uint64_t *out_version)
{
    struct call call;

    if (!db || !out_version) return FAIL(SDB_INVALID, "sdb_share_version: an argument is NULL");
    if (!db_reads_as_guest(db)) {
        *out_version = db->host ? atomic_load(&db->host->guest_commits) : 0;
        return SDB_OK;
    }
    TRY(sdb__db_alive(db));
    if (sdb__guest_peek_version(db->guest, out_version)) return SDB_OK;
    TRY(sdb__call_begin(db, NULL, REQUEST_PING, &call));
    TRY(sdb__call_end(&call, sdb__call_run(&call)));
    *out_version = call.foreign;
    return SDB_OK;
}

bool sdb__share_holds_lock(sdb_db *db)
{
    const struct member *member = sdb__writing_member(db);

    return member && write_lock_hold(member->board, member->id);
}

_Atomic uint32_t *sdb__share_exclusion_hint(const sdb_db *db)
{
    const struct member *member = sdb__writing_member(db);

    return member ? &member->board->has_exclusions : NULL;
}

/* ---- for SQL ------------------------------------------------------------------------------ */

uint64_t sdb__txn_foreign_commits(const sdb_txn *txn)
{
    return txn->remote.foreign;
}

uint64_t sdb__txn_epoch(const sdb_txn *txn)
{
    return txn->remote.epoch + atomic_load(&txn->db->role_epoch);
}

/* ---- for data models ---------------------------------------------------------------------- */

uint64_t sdb__share_epoch(const sdb_db *db)
{
    return 1 + (db->guest ? atomic_load(&db->guest->epoch) : atomic_load(&db->role_epoch));
}

bool sdb__share_has_others(sdb_db *db)
{
    return db->guest || (db->host && (db->host->has_had_guests || host_is_deposed(db->host)));
}

struct counting {
    unsigned which;
    enum counter_op op;
    uint64_t a, b;
    uint64_t epoch; /* of the guest; 0: any */
};

/* SDB_END if the session may not write, so the counter was only read. */
static sdb_status ask_counter(const sdb_keyspace *keyspace, struct counting c, uint64_t *out_before)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(keyspace->db, NULL, REQUEST_COUNTER, &call));
    call.epoch = c.epoch;
    sdb__wire_put(call.out, keyspace->tree.id);
    sdb__wire_put(call.out, c.which);
    sdb__wire_put(call.out, c.op);
    sdb__wire_put(call.out, c.a);
    sdb__wire_put(call.out, c.b);
    status = sdb__call_run(&call);
    if (status == SDB_OK) *out_before = sdb__wire_get(&call.in, UINT64_MAX);
    TRY(sdb__call_end(&call, status));
    if (!call.by_reader && !keyspace->db->readonly) return SDB_OK;
    if (c.op != COUNTER_SWAP && c.a) (void)raise_counter(&call.guest->own_ids_epoch, call.epoch);
    return SDB_END;
}

/* A guest's own counters serve one that only reads, and transactions that cannot commit. */
uint64_t sdb__share_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op, uint64_t a)
{
    sdb_db *db = keyspace->db;
    uint64_t before = 0;
    sdb_status status;

    if (op == COUNTER_ADD && a) sdb__share_end_laziness(db);
    if (!db->guest && sdb__share_is_lazy_reader(db))
        return sdb__lazy_counter(keyspace, which, op, a);
    if (db->guest) {
        ASIDE(status = ask_counter(keyspace, (struct counting){which, op, a, 0, 0}, &before));
        if (status == SDB_OK) return before;
        if (status == SDB_END && op == COUNTER_ADD && !a && !db->readonly)
            return COUNTER_UNKNOWN; /* it bypasses the owner */
        if (status == SDB_END) /* it cannot raise the owner's to what is stored */
            (void)sdb__keyspace_counter(keyspace, which, COUNTER_RAISE, before, 0);
        else if (status != SDB_NOTFOUND) /* nothing can be committed to a dropped keyspace */
            sdb__guest_fail_all(db);
    }
    return sdb__keyspace_counter(keyspace, which, op, a, 0);
}

void sdb__share_swap(sdb_keyspace *keyspace, unsigned which, uint64_t epoch, uint64_t a, uint64_t b)
{
    uint64_t before;

    if (!keyspace->db->guest)
        (void)sdb__keyspace_counter(keyspace, which, COUNTER_SWAP, a, b);
    else if (epoch > 1)
        ASIDE(ask_counter(keyspace, (struct counting){which, COUNTER_SWAP, a, b, epoch - 1},
                          &before));
}

static sdb_status ask_fence(sdb_txn *txn, bool sets, bool *out_fenced)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(txn->db, txn, REQUEST_FENCE, &call));
    sdb__wire_put(call.out, sets);
    status = sdb__call_run(&call);
    if (status == SDB_OK) *out_fenced = sdb__wire_get(&call.in, 1);
    return sdb__call_end(&call, status);
}

sdb_status sdb__share_fence(sdb_txn *txn)
{
    bool is_fenced;

    txn->remote.has_fence = txn->db->guest != NULL;
    if (txn->db->guest) return ask_fence(txn, true, &is_fenced);
    if (txn->db->host) sdb__host_fence(txn);
    txn->fenced_after = txn->snapshot.commit + 1;
    return SDB_OK;
}

sdb_status sdb__share_is_fenced(sdb_txn *txn, bool *out_fenced)
{
    if (txn->db->guest) return ask_fence(txn, false, out_fenced);
    *out_fenced = (txn->db->host && sdb__host_is_fenced(txn)) || sdb__prepared_is_fenced(txn);
    return SDB_OK;
}

sdb_db *sdb__share_public_handle(sdb_db *db)
{
    return db->host && db->host->member ? db->host->member->db : db;
}
