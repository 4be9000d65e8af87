/* SPDX-License-Identifier: Apache-2.0 */
/* host_lock.c: what the owner arbitrates besides conflicts: counts, fences and counters. */
#include "engine/base/status.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/share/share_host.h"

static void count_commit(struct session *session)
{
    struct host *host = session->host;

    (void)pthread_mutex_lock(&host->mutex);
    atomic_fetch_add(session->commits, 1);
    atomic_fetch_add(host->commits, 1);
    (void)pthread_mutex_unlock(&host->mutex);
    atomic_fetch_add(&host->guest_commits, 1);
    atomic_fetch_add(&host->db->data_version, 1); /* for PRAGMA data_version */
}

void sdb__host_committed(struct host *host, struct session *session)
{
    if (session) {
        count_commit(session);
    } else {
        atomic_fetch_add_explicit(host->commits, 1, memory_order_release);
    }
    if (!host->board || host_is_deposed(host)) return;
    atomic_store_explicit(&host->board->last_counted, sdb__snapshot_visible(host->db),
                          memory_order_release);
    if (session)
        sdb__write_lock_end_hold(host->board, session->ending_hold);
    else if (host->standby && commit_ends_turns(host->db))
        sdb__write_lock_release(host->board, host->member->id);
}

/* ---- fences ------------------------------------------------------------------------------- */

static struct session *session_of(const sdb_txn *txn)
{
    return txn->session ? txn->session : &txn->db->host->local;
}

void sdb__host_fence(sdb_txn *txn)
{
    struct host *host = txn->db->host;

    if (txn->has_fence) return;
    txn->has_fence = true;
    if (txn->published) txn->published->holds |= HOLDS_FENCE;
    else if (host->board) host->board->lacks_counters = true;
    (void)pthread_mutex_lock(&host->mutex);
    host->fences++;
    session_of(txn)->fences++;
    (void)pthread_mutex_unlock(&host->mutex);
}

void sdb__host_unfence(sdb_txn *txn)
{
    struct host *host = txn->db->host;

    txn->has_fence = false;
    (void)pthread_mutex_lock(&host->mutex);
    host->fences--;
    session_of(txn)->fences--;
    host->fence_ended = sdb__snapshot_visible(txn->db);
    (void)pthread_mutex_unlock(&host->mutex);
}

bool sdb__host_is_fenced(sdb_txn *txn)
{
    struct host *host = txn->db->host;
    bool is_fenced;

    /* First, because a resumed transaction sets its fence before its orphan ends. */
    if (sdb__host_has_fenced_orphan(host)) return true;
    (void)pthread_mutex_lock(&host->mutex);
    is_fenced = host->fences > session_of(txn)->fences ||
                (host->has_had_guests && host->fence_ended > txn->snapshot.commit);
    (void)pthread_mutex_unlock(&host->mutex);
    return is_fenced;
}

sdb_status sdb__serve_fence(struct request *r)
{
    const bool sets = sdb__wire_get(&r->in, 1);

    TRY(sdb__wire_finish(&r->in));
    if (sets) sdb__host_fence(r->served->txn);
    sdb__wire_put(r->out, sdb__host_is_fenced(r->served->txn) ||
                              sdb__prepared_is_fenced(r->served->txn));
    return SDB_OK;
}

/* ---- counters ----------------------------------------------------------------------------- */

void sdb__host_note_schema(struct host *host, uint64_t version)
{
    if (host->board) (void)raise_counter(&host->board->schema, version);
}

/* NULL if the keyspace has no entry on the board, and gets none. */
static _Atomic uint64_t *board_counter(const sdb_keyspace *keyspace, unsigned which, bool creates)
{
    const struct host *host = keyspace->db->host;
    struct board *board = host ? host->board : NULL;

    if (!board) return NULL;
    for (unsigned i = 0; i < BOARD_MODELS; i++) {
        uint64_t id = board->models[i].keyspace;

        if (!id && !creates) return NULL;
        if (!id &&
            atomic_compare_exchange_strong(&board->models[i].keyspace, &id, keyspace->tree.id))
            id = keyspace->tree.id;
        if (id == keyspace->tree.id) return &board->models[i].counters[which];
    }
    if (creates) board->lacks_counters = true;
    return NULL;
}

/*
 * The counter on the board is the one that counts, because an open transaction of a deposed owner
 * takes numbers beside the next owner until its handle notices. The keyspace keeps an upper bound.
 */
uint64_t sdb__keyspace_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op,
                               uint64_t a, uint64_t b)
{
    _Atomic uint64_t *own = &keyspace->state->counters[which], *counter;
    uint64_t before = a;

    /* A follower does not see the leader's counters. */
    if (op == COUNTER_ADD && !a && atomic_load(&keyspace->db->is_follower)) return COUNTER_UNKNOWN;
    counter = board_counter(keyspace, which, a || b);
    if (!counter) counter = own;
    if (op == COUNTER_ADD && !a) return atomic_load(counter);
    if (op == COUNTER_SWAP)
        (void)atomic_compare_exchange_strong(counter, &before, b);
    else
        before = op == COUNTER_ADD ? atomic_fetch_add(counter, a) : raise_counter(counter, a);
    if (counter != own) (void)raise_counter(own, *counter);
    return before;
}

sdb_status sdb__serve_counter(struct request *r)
{
    const uint64_t id = sdb__wire_get(&r->in, UINT32_MAX);
    const unsigned which = (unsigned)sdb__wire_get(&r->in, KEYSPACE_COUNTERS - 1);
    const enum counter_op op = (enum counter_op)sdb__wire_get(&r->in, COUNTER_SWAP);
    const uint64_t a = sdb__wire_get(&r->in, UINT64_MAX), b = sdb__wire_get(&r->in, UINT64_MAX);
    sdb_keyspace *keyspace;

    TRY(sdb__wire_finish(&r->in));
    TRY(sdb__request_find(r, id, &keyspace));
    /* A guest that only reads may look. */
    sdb__wire_put(r->out, r->session->may_write ? sdb__keyspace_counter(keyspace, which, op, a, b)
                                                : atomic_load(&keyspace->state->counters[which]));
    return SDB_OK;
}
