/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_call.c: one request to the owner, and what becomes of it when the owner has gone.
 *
 * A call outside a transaction is repeated with the next owner. So is one in a transaction, after
 * that has been resumed there; if it cannot be, the call fails as retryable.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_guest.h"

enum { ATTEMPTS_MAX = 1000 }; /* owners that may come and go during one call */

static _Atomic uint64_t losses;

uint64_t sdb__guest_losses(void)
{
    return atomic_load_explicit(&losses, memory_order_relaxed);
}

sdb_status sdb__guest_fail_lost(const struct guest *guest)
{
    losses++;
    return FAIL(SDB_CONFLICT, "the process that owned %s has gone, and this transaction with it: "
                "retry it", guest->db->path);
}

void sdb__guest_fail_all(sdb_db *db)
{
    struct guest *guest = db->guest;

    atomic_fetch_add(&guest->failures, 1);
    sdb__guest_disconnect(guest, atomic_load(&guest->epoch));
}

sdb_status sdb__guest_refuse(sdb_db *db, const char *what)
{
    return FAIL(SDB_BUSY, "%s: another process opened it first, and only that one can %s", db->path,
                what);
}

/* ---- lanes -------------------------------------------------------------------------------- */

static struct lane *new_lane(struct guest *guest)
{
    const sdb_allocator *allocator = guest->db->allocator;
    struct lane *lane = sdb__mem_zalloc(allocator, 1, sizeof *lane);

    if (!lane) return NULL;
    lane->channel.socket.fd = -1;
    lane->guest = guest;
    lane->request.allocator = lane->reply.allocator = allocator;
    return lane;
}

sdb_status sdb__lane_take(struct guest *guest, struct lane **out_lane)
{
    struct lane *lane;

    (void)pthread_mutex_lock(&guest->mutex);
    lane = guest->lanes;
    if (lane) guest->lanes = lane->next;
    (void)pthread_mutex_unlock(&guest->mutex);
    if (!lane) lane = new_lane(guest);
    if (!lane) return SDB_NOMEM;
    *out_lane = lane;
    return SDB_OK;
}

/* The owner admits no new session while a channel of the old one is open. */
static void close_channel(struct lane *lane)
{
    sdb__channel_close(&lane->channel);
    lane->epoch = 0;
}

void sdb__lane_put(struct lane *lane)
{
    struct guest *guest = lane->guest;

    sdb__wire_trim(guest->db->allocator, &lane->request.buffer);
    sdb__wire_trim(guest->db->allocator, &lane->reply.buffer);
    (void)pthread_mutex_lock(&guest->mutex);
    if (!guest_is_in_epoch(guest, lane->epoch)) close_channel(lane);
    lane->next = guest->lanes;
    guest->lanes = lane;
    (void)pthread_mutex_unlock(&guest->mutex);
}

void sdb__lane_free(struct lane *lane)
{
    const sdb_allocator *allocator = lane->guest->db->allocator;

    sdb__channel_close(&lane->channel);
    sdb__buffer_done(allocator, &lane->request.buffer);
    sdb__buffer_done(allocator, &lane->reply.buffer);
    sdb__mem_free(allocator, lane);
}

/* ---- the exchange ------------------------------------------------------------------------- */

static bool never_goes(struct caller *caller)
{
    (void)caller;
    return false;
}

static sdb_status prepare(struct caller *caller, bool prepares)
{
    struct call *call = (struct call *)caller;

    if (!prepares) return SDB_OK;
    call->has_prepared = true;
    call->prepared = call->with->confirm(call->with->context);
    return call->prepared;
}

static bool is_repeatable(unsigned op)
{
    return request_only_reads(op) || op == REQUEST_BEGIN || op == REQUEST_END ||
           op == REQUEST_PING || op == REQUEST_CATALOG || op == REQUEST_COUNT;
}

static void leave_engine(struct guest *guest)
{
    (void)pthread_mutex_lock(&guest->mutex);
    if (--guest->local_calls == 0 && !atomic_load(&guest->is_connected))
        (void)pthread_cond_broadcast(&guest->changed);
    (void)pthread_mutex_unlock(&guest->mutex);
}

static enum channel_result serve_here(struct call *call, struct session *session)
{
    const struct buffer *request = &call->out->buffer;
    struct wire_out *reply = &call->lane->reply;
    const struct write_lease *lease = &session->host->db->io->lease;
    struct guest *guest = call->guest;
    /* A section keeps the outcome from being in doubt. Without one, the call can be repeated. */
    const bool has_section = !is_repeatable(*request->data);
    bool is_served = !has_section || sdb__write_lease_enter(lease);

    if (is_served) {
        is_served = sdb__host_serve(session, &call->caller,
                                    (struct bytes){request->data, request->size}, reply);
        if (has_section) sdb__write_lease_leave(lease);
    }
    leave_engine(guest);
    return !is_served ? CHANNEL_CLOSED : reply->status == SDB_OK ? CHANNEL_OK : CHANNEL_NOMEM;
}

static enum channel_result receive_reply(struct lane *lane)
{
    return sdb__channel_receive(&lane->channel, lane->reply.allocator, &lane->reply.buffer,
                                MESSAGE_MAX);
}

static enum channel_result exchange(struct call *call)
{
    struct lane *lane = call->lane;
    const struct buffer *reply = &lane->reply.buffer;
    enum channel_result result;

    result = lane->owes_reply ? receive_reply(lane) : CHANNEL_OK;
    if (result != CHANNEL_OK) return result;
    if (call->is_commit) sdb__channel_offer(&lane->channel);
    result = sdb__channel_send(&lane->channel, call->out->buffer.data, call->out->buffer.size);
    lane->owes_reply = call->is_posted;
    lane->channel.is_slow = call->is_slow && !call->with;
    if (result == CHANNEL_OK && !call->is_posted) result = receive_reply(lane);
    if (call->is_posted && lane->channel.has_lost_peer) return CHANNEL_CLOSED;
    if (result == CHANNEL_OK && call->with && reply->size == REPLY_HEAD &&
        reply->data[REPLY_FLAGS] == REPLY_PREPARED) {
        const uint8_t decision = prepare(&call->caller, true) == SDB_OK;

        result = sdb__channel_send(&lane->channel, &decision, sizeof decision);
        if (result == CHANNEL_OK) result = receive_reply(lane);
    }
    if (result != CHANNEL_OK && call->is_commit)
        call->is_in_doubt = !sdb__channel_withdraw(&lane->channel);
    return result;
}

void sdb__guest_note_visible(sdb_db *db, uint64_t commit)
{
    if (commit <= sdb__snapshot_visible(db)) return;
    atomic_store_explicit(&db->visible, commit, memory_order_release);
    atomic_store_explicit(&db->commits, commit, memory_order_relaxed);
}

void sdb__guest_continue_version(struct guest *guest, uint64_t commit, uint64_t version)
{
    (void)pthread_mutex_lock(&guest->mutex);
    guest->continued_commit = commit;
    guest->continued_version = version;
    guest->continues_version = true;
    (void)pthread_mutex_unlock(&guest->mutex);
}

/* Each engine or board counts from a random number, so any other offset shows a change. */
static uint64_t version_of_reply(struct guest *guest, const uint8_t *head)
{
    const uint64_t foreign = get_u64(head + REPLY_FOREIGN);

    if (guest->continues_version) {
        (void)pthread_mutex_lock(&guest->mutex);
        if (guest->continues_version && guest->continued_commit == get_u64(head + REPLY_VISIBLE))
            guest->version_offset = guest->continued_version - foreign;
        guest->continues_version = false;
        (void)pthread_mutex_unlock(&guest->mutex);
    }
    return foreign + guest->version_offset;
}

static sdb_status read_reply(struct call *call)
{
    const struct buffer *reply = &call->lane->reply.buffer;
    const uint8_t *head = reply->data;
    sdb_db *db = call->guest->db;
    sdb_status status;

    if (reply->size < REPLY_HEAD) return sdb__wire_fail();
    status = (sdb_status)(head[REPLY_STATUS] - STATUS_BIAS);
    if (status < SDB_WRONG_KEY || status > SDB_EXISTS) return sdb__wire_fail();
    call->has_reply = true;
    call->flags = head[REPLY_FLAGS];
    call->catalog_version = get_u64(head + REPLY_CATALOG);
    call->foreign = version_of_reply(call->guest, head);
    sdb__guest_note_visible(db, get_u64(head + REPLY_VISIBLE));
    if (call->txn && get_u32(head + REPLY_TXN))
        call->txn->remote.id = get_u32(head + REPLY_TXN) % TXN_READ_COUNT;
    /* After a failed hand-over, the entry that its id names may become another transaction's. */
    else if (call->txn && (call->txn->remote.id & TXN_HANDS_OVER) && !MUTANT(failed_hand_over_kept))
        sdb__guest_disconnect(call->guest, call->epoch);
    if (call->has_prepared && call->prepared != SDB_OK) return call->prepared;
    if (status == SDB_OK)
        call->in = (struct wire_in){head + REPLY_HEAD, head + reply->size, false};
    if (status == SDB_OK || reply->size == REPLY_HEAD) return status;
    (void)FAIL(status, "%.*s", (int)((reply->size - REPLY_HEAD) % 1024), head + REPLY_HEAD);
    return sdb__status_system(get_u16(head + REPLY_ERRNO), status);
}

sdb_status sdb__lane_exchange(struct lane *lane, enum request_op op, struct wire_in *out_results)
{
    struct call call = {.guest = lane->guest, .lane = lane, .out = &lane->request};

    TRY(call.out->status);
    call.out->buffer.data[0] = (uint8_t)op;
    const enum channel_result result = exchange(&call);

    if (result == CHANNEL_NOMEM) return SDB_NOMEM;
    if (result == CHANNEL_TIMEOUT && !sdb__guest_has_given_up(call.guest, &lane->link.address))
        return sdb__guest_fail_timeout(call.guest, lane->link.pid);
    if (result != CHANNEL_OK) return SDB_END;
    TRY(read_reply(&call));
    *out_results = call.in;
    return SDB_OK;
}

/* False if the call's session has ended. Sets *out_local if it is in this process. */
static bool find_session_of(struct call *call, struct session **out_local)
{
    struct guest *guest = call->guest;
    struct ticket *ticket = call->txn ? call->txn->remote.ticket : NULL;

    (void)pthread_mutex_lock(&guest->mutex);
    if (!ticket || !ticket->is_reader)
        ticket = guest_is_in_epoch(guest, call->epoch) ? guest->link.ticket : NULL;
    if (ticket) {
        *out_local = ticket->local;
        if (ticket->local) guest->local_calls++;
        else call->lane->link = guest->link;
        ticket->uses += call->takes_ticket;
        if (call->takes_ticket) call->ticket = ticket;
    }
    (void)pthread_mutex_unlock(&guest->mutex);
    return ticket != NULL;
}

/*
 * True if another thread ended the session while the owner began a transaction. An engine that has
 * been opened since may have missed that snapshot on the board, and could not resume it.
 */
static bool has_begun_too_late(const struct call *call)
{
    return *call->out->buffer.data == REQUEST_BEGIN && !call->txn && !call->by_reader &&
           !guest_is_in_epoch(call->guest, call->epoch);
}

/* Tries the call in call->epoch. Sets call->is_lost if that session has ended. */
static sdb_status attempt_call(struct call *call)
{
    struct guest *guest = call->guest;
    struct lane *lane = call->lane;
    enum channel_result result = CHANNEL_CLOSED;
    struct session *local = NULL;
    bool is_live = lane->epoch == call->epoch && guest_is_in_epoch(guest, call->epoch);

    if (!is_live || call->takes_ticket) is_live = find_session_of(call, &local);
    if (is_live && !local) is_live = !sdb__board_is_deposed(&guest->member, &lane->link.address);
    if (is_live && !local && lane->epoch != call->epoch) {
        const sdb_status status = sdb__lane_connect(lane);

        if (status != SDB_OK && status != SDB_END) return status;
        is_live = status == SDB_OK;
        if (is_live) lane->epoch = call->epoch;
    }
    call->engine = local ? local->host->db : NULL;
    call->by_reader = local && !local->may_write;
    if (is_live) result = local ? serve_here(call, local) : exchange(call);
    if (result == CHANNEL_OK && has_begun_too_late(call)) result = CHANNEL_CLOSED;
    if (result == CHANNEL_OK) {
        const sdb_status status = call->is_posted ? SDB_OK : read_reply(call);

        return status == SDB_READONLY && call->by_reader && !guest->db->readonly
                   ? sdb__call_refused_in_bypass(call) : status;
    }
    /* After a reply that was not read, the guest cannot know what the session holds. */
    sdb__guest_disconnect(guest, call->epoch);
    if (result == CHANNEL_TIMEOUT && sdb__guest_has_given_up(guest, &lane->link.address))
        result = CHANNEL_CLOSED;
    if (result == CHANNEL_TIMEOUT) return sdb__guest_fail_timeout(guest, lane->link.pid);
    call->is_lost = result == CHANNEL_CLOSED;
    return call->is_lost ? SDB_CONFLICT : SDB_NOMEM;
}

/* ---- calls -------------------------------------------------------------------------------- */

sdb_status sdb__call_begin(sdb_db *db, sdb_txn *txn, enum request_op op, struct call *call)
{
    *call = (struct call){.caller = {never_goes, prepare}, .guest = db->guest, .txn = txn};
    TRY(sdb__db_alive(db));
    if (txn && !txn->remote.ticket) TRY(sdb__guest_resume(txn)); /* it began in its own engine */
    call->epoch = txn ? txn->remote.epoch : 0;
    TRY(sdb__lane_take(call->guest, &call->lane));
    call->out = &call->lane->request;
    sdb__wire_start(call->out, REQUEST_HEAD);
    if (call->out->status == SDB_OK) call->out->buffer.data[0] = (uint8_t)op;
    return SDB_OK;
}

sdb_status sdb__call_run(struct call *call)
{
    const bool is_bound = call->epoch != 0;
    struct guest *guest = call->guest;
    sdb_txn *txn = call->txn;

    assert(sdb__thread_may_wait());
    TRY(call->out->status);
    if (txn && (txn->remote.id & (TXN_UNSERVED | TXN_HANDS_OVER)) == TXN_UNSERVED)
        txn->remote.id += request_only_reads(*call->out->buffer.data) ? TXN_READ_COUNT
                                                                      : TXN_HANDS_OVER;
    for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
        sdb_status status;

        if (!is_bound && !guest->is_connected) {
            close_channel(call->lane); /* another thread may have ended its session */
            TRY(sdb__guest_connect(guest));
        }
        if (call->begins_writer && guest->is_bypassing &&
            !guest->member.silent_has_role) { /* in the bypass, it could not commit later */
            TRY(sdb__share_admit_writer(guest->db));
            continue;
        }
        if (!is_bound) call->epoch = atomic_load(&guest->epoch);
        put_u32(call->out->buffer.data + REQUEST_TXN, txn ? txn->remote.id : 0);
        call->is_lost = false;
        call->was_repeated = i > 0;
        status = attempt_call(call);
        if (status != SDB_OK) {
            sdb__ticket_drop(guest, call->ticket);
            call->ticket = NULL;
        }
        if (!call->is_lost) return status;
        close_channel(call->lane);
        if (!is_bound) continue;
        if (call->is_posted) return SDB_OK;
        if (!txn || call->is_commit || call->is_final) return sdb__guest_fail_lost(guest);
        TRY(sdb__guest_resume(txn));
        call->epoch = txn->remote.epoch;
    }
    return FAIL(SDB_BUSY, "%s: the connection to its owner was lost %d times in a row",
                guest->db->path, ATTEMPTS_MAX);
}

sdb_status sdb__call_end(struct call *call, sdb_status status)
{
    if (status == SDB_OK) status = sdb__wire_finish(&call->in);
    sdb__lane_put(call->lane);
    return status;
}
