/* SPDX-License-Identifier: Apache-2.0 */
/* guest_loop.c: which calls are refused, and how long the others wait. See guest_loop.h. */
#include "index/kv/share/guest_loop.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/share/late_calls.h"

enum {
    CALL_LIMIT_NS = 2000000,
    SHORT_LIMIT_NS = 250000, /* for a first attempt while other calls are late */
    BURST_CALLS = 4,         /* after so many late ones in a row, such an attempt only spins */
    SPIN_ONLY_NS = 1,
    FREE_STALLS = 3,         /* each further one doubles the limit */
    DOUBLINGS_MAX = 20,
    /* What counts as one visited leaf, so that long reads move to a worker as in an owner. */
    CALLS_PER_LEAF = 8,
    SCAN_BYTES_PER_LEAF = 8192
};

static _Thread_local uint64_t *tracked_expiry_ms;

/* ---- calls -------------------------------------------------------------------------------- */

/* The others change the database. Like a commit, they wait in any thread. */
static bool is_refusable(const struct call *call)
{
    const uint8_t *arguments = call_arguments(call).data;

    switch (call_op(call)) {
    case REQUEST_PING:
    case REQUEST_CATALOG:
    case REQUEST_BEGIN:
    case REQUEST_COUNT:
    case REQUEST_COUNTER: return true; /* which at worst skips some ids */
    case REQUEST_CLAIM: return *arguments == CLAIM_TEST;
    case REQUEST_ADMIN:
        return *arguments != ADMIN_SYNC && sdb__admin_only_reads((enum admin_op)(*arguments));
    default: return request_only_reads(call_op(call));
    }
}

/* Moves the request to a lane that has a channel, if its own has none. */
static void prefer_open_channel(struct call *call)
{
    struct lane *other = call->lane->epoch ? NULL : sdb__lane_take_idle(call->guest, true);
    const struct wire_out request = *call->out;

    if (!other) return;
    call->lane->request = other->request;
    sdb__lane_put(call->lane);
    other->request = request;
    call->lane = other;
    call->out = &other->request;
}

static sdb_status refuse_until(struct no_wait *no_wait, uint64_t id)
{
    assert(id && !no_wait->miss_count);
    no_wait->guest.awaited = id;
    no_wait->misses[no_wait->miss_count++] = (struct stored_ref){0};
    return sdb__no_wait_refuse(no_wait);
}

static uint64_t call_limit_ns(const struct late_calls *calls, const struct guest_waits *waits)
{
    unsigned doublings = waits->stalls > FREE_STALLS ? waits->stalls - FREE_STALLS : 0;

    if (!waits->furthest && calls->count)
        return calls->in_a_row < BURST_CALLS ? SHORT_LIMIT_NS : SPIN_ONLY_NS;
    if (MUTANT(late_call_limit_fixed)) doublings = 0;
    return (uint64_t)CALL_LIMIT_NS << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX);
}

static void count_as_leaves(const struct call *call, struct no_wait *no_wait)
{
    size_t leaves = no_wait->guest.answers % CALLS_PER_LEAF == 0;

    if (call_op(call) == REQUEST_SCAN)
        leaves += call->lane->reply.buffer.size / SCAN_BYTES_PER_LEAF;
    no_wait->leaves_left -= leaves < no_wait->leaves_left ? (unsigned)leaves : no_wait->leaves_left;
}

/* The reply was made for another transaction, so it says nothing about the id of this one. */
static sdb_status read_kept_reply(struct call *call)
{
    call->txn = NULL;
    return sdb__call_read_reply(call);
}

static sdb_status ask_briefly(struct call *call, struct no_wait *no_wait)
{
    const struct guest_waits waits = no_wait->held ? no_wait->held->guest : (struct guest_waits){0};
    struct late_calls *calls = late_calls_of(call->guest);
    uint64_t id = waits.awaited ? waits.awaited : sdb__late_calls_find_same(call);
    sdb_status status;

    if (id && sdb__late_calls_is_pending(calls, id)) return refuse_until(no_wait, id);
    /* The next attempt has another transaction, and need not wait for the call of this one. */
    if (calls->count >= LATE_CALLS_MAX || sdb__late_calls_has_txn(calls, call->txn))
        return sdb__no_wait_refuse(no_wait);
    prefer_open_channel(call);
    call->limit_ns = call_limit_ns(calls, &waits);
    status = sdb__call_run_directly(call);
    if (call->is_late) {
        TRY(sdb__late_calls_start(call, &id));
        no_wait->guest.was_late = true;
        calls->in_a_row++;
    } else if (call->needs_channel) {
        if (waits.awaited) TRY(sdb__late_calls_failure(calls, waits.since_ns));
        TRY(sdb__late_calls_connect(calls, &id));
    } else {
        if (calls->in_a_row) calls->in_a_row = 0;
        if (call->engine && no_wait->miss_count) no_wait->guest.missed_in_engine = true;
        return status;
    }
    return refuse_until(no_wait, id);
}

static sdb_status run_in_attempt(struct call *call, struct no_wait *no_wait)
{
    sdb_status status;

    if (no_wait->has_refused || !no_wait->leaves_left) return sdb__no_wait_refuse(no_wait);
    status = sdb__late_calls_find_reply(call) ? read_kept_reply(call) : ask_briefly(call, no_wait);
    if (no_wait->has_refused || !call->has_reply) return status;
    no_wait->guest.answers++;
    if (!call->engine) count_as_leaves(call, no_wait);
    return status;
}

static sdb_status run_in_dry_run(struct call *call)
{
    const uint64_t begun_ns = sdb__clock_now_ns();
    sdb_status status;

    if (sdb__late_calls_find_reply(call)) return read_kept_reply(call);
    status = sdb__call_run_directly(call);
    if (!call->engine && sdb__clock_now_ns() - begun_ns > SHORT_LIMIT_NS)
        sdb__late_calls_keep_reply(call, status);
    return status;
}

/* A loop also ends transactions outside its attempts, so this applies to every thread. */
static sdb_status post_end(struct call *call)
{
    struct ticket *ticket = call->txn->remote.ticket;
    sdb_status status;

    assert(call_op(call) == REQUEST_END);
    prefer_open_channel(call);
    call->limit_ns = SPIN_ONLY_NS;
    status = sdb__call_run_directly(call);
    if (!call->is_late && !call->needs_channel) return status;
    assert(!call->is_sent);
    ticket->uses++;
    if (sdb__late_calls_end(late_calls_of(call->guest), call->txn)) return SDB_OK;
    ticket->uses--;
    return SDB_NOMEM;
}

/* The caller parses the reply again, and reports it if it is malformed. */
static void track_expiry(const struct call *call)
{
    struct wire_in reply = call->in;

    if (call_op(call) == REQUEST_GET ||
        (call_op(call) == REQUEST_PART && !sdb__wire_get(&reply, UINT64_MAX))) {
        const uint64_t expiry_ms = sdb__wire_get(&reply, UINT64_MAX);

        if (expiry_ms && expiry_ms < *tracked_expiry_ms) *tracked_expiry_ms = expiry_ms;
    }
}

static sdb_status run_hooked_call(struct call *call)
{
    struct no_wait *no_wait = sdb__no_wait_of(call->guest->db->pager);

    if (call->is_posted && !sdb__late_calls_is_own_thread()) return post_end(call);
    if (no_wait && is_refusable(call)) {
        call->no_wait = no_wait;
        return sdb__in_dry_run() ? run_in_dry_run(call) : run_in_attempt(call, no_wait);
    }
    sdb__late_calls_await(late_calls_of(call->guest), call->txn);
    TRY(sdb__call_run_directly(call));
    if (tracked_expiry_ms) track_expiry(call);
    return SDB_OK;
}

static bool defer_txn_end(sdb_txn *txn)
{
    struct late_calls *calls = late_calls_of(txn->db->guest);

    if (!txn->remote.ticket || sdb__late_calls_is_own_thread()) return false;
    if (txn->remote.has_claims) {
        sdb__late_calls_await(calls, txn);
        return false;
    }
    /* The last transaction of an earlier session may have to close its engine. */
    return sdb__late_calls_adopt(calls, txn) ||
           (!guest_is_in_epoch(calls->guest, txn->remote.epoch) && sdb__late_calls_end(calls, txn));
}

static void remove_guest_hooks(struct guest *guest)
{
    sdb__late_calls_free(late_calls_of(guest));
    guest->hooks = NULL;
}

/* ---- for the loop ------------------------------------------------------------------------- */

sdb_status sdb__guest_loop_enable(sdb_db *db)
{
    struct guest *guest = db->host ? db->host->standby : db->guest;
    struct guest_hooks *none = NULL;
    struct late_calls *calls;

    if (!guest) return SDB_OK;
    TRY(sdb__late_calls_new(guest, &calls));
    calls->hooks = (struct guest_hooks){run_hooked_call, defer_txn_end, remove_guest_hooks};
    if (!atomic_compare_exchange_strong(&guest->hooks, &none, &calls->hooks))
        sdb__late_calls_free(calls);
    return SDB_OK;
}

void sdb__guest_loop_note_wait(struct guest_waits *waits, const struct guest_attempt *attempt)
{
    assert(attempt->awaited);
    if (!waits->awaited) waits->since_ns = sdb__clock_now_ns();
    waits->awaited = attempt->awaited;
    if (!attempt->was_late) return;
    if (attempt->answers < waits->furthest) waits->stalls++;
    else waits->furthest = attempt->answers + 1;
}

bool sdb__guest_loop_is_pending(sdb_db *db, uint64_t awaited)
{
    return sdb__late_calls_is_pending(late_calls_of(db->guest), awaited);
}

/* If the engine has gone meanwhile, the next attempt does not need its pages. */
void sdb__guest_loop_fetch(sdb_db *db, const sdb_allocator *allocator, struct held_read *list)
{
    struct guest *guest = db->guest;
    const struct session *local;

    (void)pthread_mutex_lock(&guest->mutex);
    local = guest->is_connected ? guest->link.ticket->local : NULL;
    if (local) guest->local_calls++;
    (void)pthread_mutex_unlock(&guest->mutex);
    if (!local) return;
    sdb__held_read_list(allocator, local->host->db->pager, list);
    sdb__guest_leave_engine(guest);
    sdb__held_run_dry(allocator, db->pager, list);
}

void sdb__guest_track_expiries(uint64_t *first_ms)
{
    tracked_expiry_ms = first_ms;
}

bool sdb__guest_tracks_expiries(const sdb_txn *txn)
{
    if (!tracked_expiry_ms || !txn->snapshot.is_remote || !txn->snapshot.now_ms) return false;
    assert(txn->db->guest->hooks);
    return true;
}

sdb_status sdb__guest_loop_status(sdb_db *db)
{
    struct late_calls *calls = db->guest ? late_calls_of(db->guest) : NULL;

    return calls ? sdb__late_calls_failure(calls, 0) : SDB_OK;
}
