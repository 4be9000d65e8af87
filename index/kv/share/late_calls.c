/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/share/late_calls.h"

#include <assert.h>
#include <stdio.h>
#include <sys/socket.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"

enum { SPARE_CHANNELS_MIN = 4, SPARE_CHANNELS_MAX = 16 };
enum { RECONNECT_MS = 100, KEEP_REPLIES_MS = 5000 };

struct late_call {
    struct late_call *next;
    uint64_t id;
    pthread_t thread;
    struct call call;
    sdb_txn *txn;     /* the caller's, until that ends */
    sdb_txn stand_in; /* what `call` uses in its place */
};

struct late_end {
    struct late_end *next;
    sdb_txn stand_in;
};

static _Thread_local bool is_late_thread;

bool sdb__late_calls_is_own_thread(void)
{
    return is_late_thread;
}

static void copy_remote(sdb_txn *stand_in, const sdb_txn *txn)
{
    *stand_in = (sdb_txn){.db = txn->db, .remote = txn->remote};
    stand_in->snapshot.commit = txn->snapshot.commit;
    stand_in->snapshot.now_ms = txn->snapshot.now_ms;
}

/* Under the mutex. */
static void record_outcome(struct late_calls *calls, sdb_status status)
{
    calls->failure.status = status;
    if (status == SDB_OK) return;
    calls->failure.error = sdb_errno();
    calls->failure.time_ns = sdb__clock_now_ns();
    (void)snprintf(calls->failure.message, sizeof calls->failure.message, "%s", sdb_errmsg());
}

sdb_status sdb__late_calls_failure(struct late_calls *calls, uint64_t since_ns)
{
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&calls->mutex);
    if (calls->failure.status != SDB_OK && calls->failure.time_ns >= since_ns)
        status = sdb__status_system(calls->failure.error,
                                    FAIL(calls->failure.status, "%s", calls->failure.message));
    (void)pthread_mutex_unlock(&calls->mutex);
    return status;
}

/* ---- spare channels ----------------------------------------------------------------------- */

struct lane *sdb__lane_take_idle(struct guest *guest, bool has_channel)
{
    struct lane **link = &guest->lanes, *lane;

    (void)pthread_mutex_lock(&guest->mutex);
    while ((lane = *link) != NULL && (lane->epoch != 0) != has_channel) link = &lane->next;
    if (lane) *link = lane->next;
    (void)pthread_mutex_unlock(&guest->mutex);
    return lane;
}

static unsigned count_spare_channels(struct guest *guest)
{
    unsigned count = 0;

    (void)pthread_mutex_lock(&guest->mutex);
    for (const struct lane *lane = guest->lanes; lane; lane = lane->next) count += lane->epoch != 0;
    (void)pthread_mutex_unlock(&guest->mutex);
    return count;
}

/* A request on a lane without a channel opens one. SDB_END: the engine is in this process. */
static sdb_status add_spare_channel(struct guest *guest)
{
    struct call call = {.guest = guest, .lane = sdb__lane_take_idle(guest, false)};
    sdb_status status;

    if (!call.lane) call.lane = sdb__lane_new(guest);
    if (!call.lane) return SDB_NOMEM;
    call.out = &call.lane->request;
    sdb__wire_start(call.out, REQUEST_HEAD);
    if (call.out->status == SDB_OK) call.out->buffer.data[0] = REQUEST_PING;
    status = sdb__call_end(&call, sdb__call_run(&call));
    return status == SDB_OK && call.engine ? SDB_END : status;
}

/* ---- the connector ------------------------------------------------------------------------ */

/* These three are called under the mutex, and release it for a while. */
static void run_connector_round(struct late_calls *calls)
{
    struct guest *guest = calls->guest;
    sdb_status status;

    (void)pthread_mutex_unlock(&calls->mutex);
    status = sdb__guest_refresh(guest->db);
    for (unsigned i = count_spare_channels(guest); status == SDB_OK && i < SPARE_CHANNELS_MIN; i++)
        status = add_spare_channel(guest);
    if (status == SDB_END || (status == SDB_NOMEM && count_spare_channels(guest))) status = SDB_OK;
    (void)pthread_mutex_lock(&calls->mutex);
    record_outcome(calls, status);
    calls->round_id = 0;
}

static void release_finished(struct late_calls *calls)
{
    const sdb_allocator *allocator = calls->guest->db->allocator;
    struct late_call *late = calls->finished;
    struct late_end *end = calls->ends;

    calls->finished = NULL;
    calls->ends = NULL;
    (void)pthread_mutex_unlock(&calls->mutex);
    for (struct late_call *next; late; late = next) {
        next = late->next;
        (void)pthread_join(late->thread, NULL);
        sdb__mem_free(allocator, late);
    }
    for (struct late_end *next; end; end = next) {
        next = end->next;
        sdb__guest_end(&end->stand_in, false);
        sdb__mem_free(allocator, end);
    }
    (void)pthread_mutex_lock(&calls->mutex);
}

/* After a failure it keeps trying, so that a health check does not report an outdated one. */
static void await_connector_work(struct late_calls *calls)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    const uint64_t expiry_ns = calls->replies.added_ns + KEEP_REPLIES_MS * SDB_MS_NS;

    if (now_ns >= expiry_ns) sdb__late_replies_clear(&calls->replies, calls->guest->db->allocator);
    if (calls->failure.status != SDB_OK) {
        (void)sdb__cond_wait_until(&calls->has_work, &calls->mutex,
                                   now_ns + RECONNECT_MS * SDB_MS_NS);
        if (!calls->round_id) calls->round_id = ++calls->last_id;
    } else if (calls->replies.table) {
        (void)sdb__cond_wait_until(&calls->has_work, &calls->mutex, expiry_ns);
    } else {
        (void)pthread_cond_wait(&calls->has_work, &calls->mutex);
    }
}

static void *run_connector(void *context)
{
    struct late_calls *calls = context;

    sdb__thread_introduce("sdb-connect", false);
    is_late_thread = true;
    (void)pthread_mutex_lock(&calls->mutex);
    while (!calls->is_closing || calls->pending || calls->finished || calls->ends) {
        if (calls->round_id && !calls->is_closing) run_connector_round(calls);
        else if (!calls->finished && !calls->ends) await_connector_work(calls);
        release_finished(calls);
    }
    (void)pthread_mutex_unlock(&calls->mutex);
    return NULL;
}

/* Under the mutex. False if there is no thread for it. */
static bool wake_connector(struct late_calls *calls)
{
    if (!calls->has_connector)
        calls->has_connector = sdb__thread_start(&calls->connector, run_connector, calls);
    (void)pthread_cond_signal(&calls->has_work);
    return calls->has_connector;
}

static bool request_connector_round(struct late_calls *calls)
{
    if (!calls->round_id && wake_connector(calls)) calls->round_id = ++calls->last_id;
    return calls->round_id != 0;
}

sdb_status sdb__late_calls_connect(struct late_calls *calls, uint64_t *out_id)
{
    (void)pthread_mutex_lock(&calls->mutex);
    *out_id = request_connector_round(calls) ? calls->round_id : 0;
    (void)pthread_mutex_unlock(&calls->mutex);
    return *out_id ? SDB_OK : sdb__thread_fail("connecting to the owner of the database");
}

bool sdb__late_calls_end(struct late_calls *calls, const sdb_txn *txn)
{
    struct late_end *end = NULL;

    assert(!txn->remote.has_claims);
    (void)pthread_mutex_lock(&calls->mutex);
    if (wake_connector(calls)) end = sdb__mem_alloc(txn->db->allocator, sizeof *end);
    if (end) {
        copy_remote(&end->stand_in, txn);
        end->next = calls->ends;
        calls->ends = end;
    }
    (void)pthread_mutex_unlock(&calls->mutex);
    return end != NULL;
}

/* ---- replies ------------------------------------------------------------------------------ */

void sdb__late_calls_keep_reply(const struct call *call, sdb_status status)
{
    struct late_calls *calls = late_calls_of(call->guest);
    struct late_reply *reply = sdb__late_reply_new(call, status);

    if (!reply) return;
    (void)pthread_mutex_lock(&calls->mutex);
    if (!calls->replies.table) (void)wake_connector(calls); /* which frees them later */
    sdb__late_replies_add(&calls->replies, call, reply);
    (void)pthread_mutex_unlock(&calls->mutex);
}

bool sdb__late_calls_find_reply(const struct call *call)
{
    struct late_calls *calls = late_calls_of(call->guest);
    bool is_found;

    if (!calls->replies.table) return false;
    (void)pthread_mutex_lock(&calls->mutex);
    is_found = sdb__late_replies_find(&calls->replies, call);
    (void)pthread_mutex_unlock(&calls->mutex);
    return is_found;
}

/* ---- late calls --------------------------------------------------------------------------- */

/* Returns true if the caller's transaction has ended meanwhile. */
static bool finish_late_call(struct late_calls *calls, struct late_call *late, sdb_status status)
{
    struct late_call **link = &calls->pending;

    (void)pthread_mutex_lock(&calls->mutex);
    if (!late->call.has_reply && !late->call.is_lost) record_outcome(calls, status);
    if (late->txn) late->txn->remote.id = late->stand_in.remote.id; /* after TXN_HANDS_OVER */
    while (*link != late) link = &(*link)->next;
    *link = late->next;
    late->next = calls->finished;
    calls->finished = late;
    calls->count--;
    (void)pthread_cond_broadcast(&calls->has_finished);
    (void)pthread_cond_signal(&calls->has_work);
    (void)pthread_mutex_unlock(&calls->mutex);
    return late->call.txn && !late->txn;
}

static void *run_late_call(void *context)
{
    struct late_call *late = context;
    struct call *call = &late->call;
    struct guest *guest = call->guest;
    sdb_txn begun = {.db = guest->db, .remote.epoch = call->epoch};
    sdb_status status;
    bool has_ended;

    sdb__thread_introduce("sdb-late-call", false);
    is_late_thread = true;
    status = sdb__call_attempt(call);
    assert(!call->is_late && !call->engine);
    sdb__late_calls_keep_reply(call, status);
    begun.remote.ticket = call->ticket;
    if (status == SDB_OK && call_op(call) == REQUEST_BEGIN && !MUTANT(late_begin_left_open))
        begun.remote.id = (uint32_t)sdb__wire_get(&call->in, TXNS_MAX);
    has_ended = finish_late_call(late_calls_of(guest), late, status);
    if (count_spare_channels(guest) < SPARE_CHANNELS_MAX) sdb__lane_put(call->lane);
    else sdb__lane_free(call->lane);
    if (begun.remote.ticket) sdb__guest_end(&begun, false);
    if (has_ended) sdb__guest_end(&late->stand_in, false);
    return NULL;
}

static sdb_status launch_late_call(struct late_call *late, const struct call *call,
                                   uint64_t *out_id)
{
    struct late_calls *calls = late_calls_of(call->guest);
    bool has_thread;

    *late = (struct late_call){.call = *call, .txn = call->txn};
    late->call.no_wait = NULL;
    late->call.limit_ns = 0;
    late->call.is_late = false;
    if (call->txn) {
        copy_remote(&late->stand_in, call->txn);
        late->call.txn = &late->stand_in;
    }
    (void)pthread_mutex_lock(&calls->mutex);
    has_thread =
        request_connector_round(calls) && sdb__thread_start(&late->thread, run_late_call, late);
    if (has_thread) {
        *out_id = late->id = ++calls->last_id;
        late->next = calls->pending;
        calls->pending = late;
        calls->count++;
    }
    (void)pthread_mutex_unlock(&calls->mutex);
    return has_thread ? SDB_OK : sdb__thread_fail("waiting for the owner of the database");
}

sdb_status sdb__late_calls_start(struct call *call, uint64_t *out_id)
{
    struct guest *guest = call->guest;
    struct late_call *late = sdb__mem_alloc(guest->db->allocator, sizeof *late);
    struct lane *other = NULL;
    sdb_status status = late ? sdb__lane_take(guest, &other) : SDB_NOMEM;

    assert(call->is_late && !call->is_posted && !call->is_commit && !call->ticket);
    if (status == SDB_OK) status = launch_late_call(late, call, out_id);
    if (status == SDB_OK) {
        call->lane = other;
        call->out = &other->request;
        return SDB_OK;
    }
    sdb__guest_disconnect(guest, call->epoch); /* as after any reply that was not read */
    if (other) sdb__lane_put(other);
    sdb__mem_free(guest->db->allocator, late);
    return status;
}

bool sdb__late_calls_is_pending(struct late_calls *calls, uint64_t id)
{
    bool is_pending;

    assert(id);
    (void)pthread_mutex_lock(&calls->mutex);
    is_pending = id == calls->round_id;
    for (const struct late_call *late = calls->pending; late && !is_pending; late = late->next)
        is_pending = late->id == id;
    (void)pthread_mutex_unlock(&calls->mutex);
    return is_pending;
}

/* Under the mutex. */
static struct late_call *late_call_in(const struct late_calls *calls, const sdb_txn *txn)
{
    struct late_call *late = txn ? calls->pending : NULL;

    while (late && late->txn != txn) late = late->next;
    return late;
}

uint64_t sdb__late_calls_find_same(const struct call *call)
{
    struct late_calls *calls = late_calls_of(call->guest);
    const sdb_slice wanted = call_arguments(call);
    uint64_t id = 0;

    if (!calls->count) return 0;
    (void)pthread_mutex_lock(&calls->mutex);
    for (const struct late_call *late = calls->pending; late && !id; late = late->next) {
        const sdb_slice sent = call_arguments(&late->call);

        if (call_op(&late->call) == call_op(call) && sent.size == wanted.size &&
            memcmp(sent.data, wanted.data, sent.size) == 0)
            id = late->id;
    }
    (void)pthread_mutex_unlock(&calls->mutex);
    return id;
}

bool sdb__late_calls_has_txn(struct late_calls *calls, const sdb_txn *txn)
{
    bool has_call;

    if (!calls->count) return false;
    (void)pthread_mutex_lock(&calls->mutex);
    has_call = late_call_in(calls, txn) != NULL;
    (void)pthread_mutex_unlock(&calls->mutex);
    return has_call;
}

void sdb__late_calls_await(struct late_calls *calls, const sdb_txn *txn)
{
    if (!calls->count) return;
    (void)pthread_mutex_lock(&calls->mutex);
    while (late_call_in(calls, txn)) (void)pthread_cond_wait(&calls->has_finished, &calls->mutex);
    (void)pthread_mutex_unlock(&calls->mutex);
}

bool sdb__late_calls_adopt(struct late_calls *calls, const sdb_txn *txn)
{
    struct late_call *late;

    if (!calls->count) return false;
    (void)pthread_mutex_lock(&calls->mutex);
    late = late_call_in(calls, txn);
    if (late) late->txn = NULL;
    (void)pthread_mutex_unlock(&calls->mutex);
    return late != NULL;
}

/* ---- setting up --------------------------------------------------------------------------- */

sdb_status sdb__late_calls_new(struct guest *guest, struct late_calls **out_calls)
{
    struct late_calls *calls = sdb__mem_zalloc(guest->db->allocator, 1, sizeof *calls);

    if (!calls || !sdb__cond_init(&calls->has_work)) {
        sdb__mem_free(guest->db->allocator, calls);
        return SDB_NOMEM;
    }
    (void)pthread_cond_init(&calls->has_finished, NULL);
    (void)pthread_mutex_init(&calls->mutex, NULL);
    calls->guest = guest;
    *out_calls = calls;
    return SDB_OK;
}

void sdb__late_calls_free(struct late_calls *calls)
{
    const sdb_allocator *allocator = calls->guest->db->allocator;

    (void)pthread_mutex_lock(&calls->mutex);
    calls->is_closing = true;
    for (const struct late_call *late = calls->pending; late; late = late->next)
        (void)shutdown(late->call.lane->channel.socket.fd, SHUT_RDWR);
    (void)pthread_cond_signal(&calls->has_work);
    (void)pthread_mutex_unlock(&calls->mutex);
    if (calls->has_connector) (void)pthread_join(calls->connector, NULL);
    assert(!calls->pending && !calls->finished && !calls->ends);
    sdb__late_replies_clear(&calls->replies, allocator);
    (void)pthread_cond_destroy(&calls->has_work);
    (void)pthread_cond_destroy(&calls->has_finished);
    (void)pthread_mutex_destroy(&calls->mutex);
    sdb__mem_free(allocator, calls);
}
