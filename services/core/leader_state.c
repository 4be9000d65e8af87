/* SPDX-License-Identifier: Apache-2.0 */
/* leader_state.c: loads a service's state on the leader, and commits its writes in order. */
#include "services/core/leader_state.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/write_batch.h"

#define MAX_GAP_NS NET_SECOND
#define RELOAD_DELAY_NS (500 * NET_MS)

enum { MAX_SLEEP_MS = 250, MAX_TICKS_PER_TURN = 1024, CHANGE_HEAD = 8 };

static const sdb_slice stamp_key = {"#", 1};

struct state_batch {
    struct server_write write;
    struct leader_state *state;
    struct state_batch *next;
    uint64_t generation, previous_stamp, stamp;
    bool is_incomplete;    /* it, or a batch that could not be opened before it, lacks a write */
    struct buffer changes;
    struct expiry_hold hold;
    struct durable_wait *waits, **waits_end;
    char cause[512]; /* why the batch before it has failed, or empty */
};

/* ---- buffers of records: the sizes of a key and a value (u32), and their bytes ------------- */

static sdb_status append_record(const sdb_allocator *allocator, struct buffer *records,
                                sdb_slice key, sdb_slice value)
{
    const size_t size = CHANGE_HEAD + key.size + value.size;
    uint8_t *head;

    TRY(sdb__buffer_reserve(allocator, records, records->size + size));
    head = records->data + records->size;
    put_u32(head, (uint32_t)key.size);
    put_u32(head + 4, (uint32_t)value.size);
    if (key.size) memcpy(head + CHANGE_HEAD, key.data, key.size);
    if (value.size) memcpy(head + CHANGE_HEAD + key.size, value.data, value.size);
    records->size += size;
    return SDB_OK;
}

static bool next_record(const struct buffer *records, size_t *at, sdb_slice *out_key,
                        sdb_slice *out_value)
{
    if (*at == records->size) return false;
    const uint8_t *head = records->data + *at;

    *out_key = (sdb_slice){head + CHANGE_HEAD, get_u32(head)};
    *out_value = (sdb_slice){head + CHANGE_HEAD + out_key->size, get_u32(head + 4)};
    *at += CHANGE_HEAD + out_key->size + out_value->size;
    return true;
}

/* ---- loading ------------------------------------------------------------------------------ */

static void drop_memory(struct leader_state *state)
{
    state->generation++;
    state->open = NULL;
    state->is_loaded = state->has_lost_write = false;
    state->type->drop(state->context);
    sdb__leader_state_schedule(state);
}

/* The stamp is 0 before the first batch. */
static sdb_status read_stamp(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_stamp)
{
    sdb_slice value = {NULL, 0};
    const sdb_status status = sdb_get(txn, keyspace, stamp_key, &value);

    *out_stamp = status == SDB_OK && value.size == sizeof *out_stamp ? get_u64(value.data) : 0;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status copy_records(struct leader_state *state, sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK && compare_bytes(key.data, key.size, stamp_key.data, 1) != 0)
            status = append_record(state->server->allocator, &state->load.records, key, value);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status read_state_in(sdb_txn *txn, void *context)
{
    struct leader_state *state = context;
    struct state_load *load = &state->load;
    sdb_keyspace *keyspace = NULL;
    sdb_status status = sdb_keyspace_open(state->server->db, state->type->keyspace,
                                          SDB_KEYSPACE_MUST_EXIST, &keyspace);

    load->stamp = load->records.size = 0;
    if (status == SDB_OK) status = read_stamp(txn, keyspace, &load->stamp);
    if (status < SDB_OK) return status;
    load->has_records = !load->has_known_stamp || load->stamp != load->known_stamp;
    return load->has_records && keyspace ? copy_records(state, txn, keyspace) : SDB_OK;
}

static sdb_status read_state(void *context)
{
    struct leader_state *state = context;

    return sdb_txn_run(state->server->db, SDB_TXN_READ, read_state_in, state, 0);
}

static sdb_status restore_memory(struct leader_state *state)
{
    sdb_slice key, value;
    sdb_status status;

    if (state->is_loaded) drop_memory(state);
    status = state->type->create(state->context);
    for (size_t at = 0; status == SDB_OK && next_record(&state->load.records, &at, &key, &value);)
        status = state->type->restore(state->context, key, value);
    if (status != SDB_OK) {
        drop_memory(state);
        return status;
    }
    state->stamp = state->load.stamp;
    state->is_loaded = true;
    return SDB_OK;
}

/* A pending batch is going to check the stamp, and a read would not find the latest one. */
static bool needs_no_read(const struct leader_state *state)
{
    return state->is_loaded && state->first && !state->has_lost_write;
}

static void cover_requests(struct state_load *load)
{
    for (struct durable_wait *wait = wait_list_take(&load->later), *next; wait; wait = next) {
        next = wait->next;
        wait_list_add(&load->covered, wait);
    }
}

static void start_load(struct leader_state *state)
{
    struct state_load *load = &state->load;

    assert(!read_is_running(&load->read));
    if (state->has_lost_write) drop_memory(state);
    cover_requests(load);
    load->generation = state->generation;
    load->passed_ms = state->passed_ms;
    load->has_known_stamp = state->is_loaded;
    load->known_stamp = state->stamp;
    sdb__read_submit(state->server, &load->read);
}

static void refuse_as_follower(const struct leader_state *state, struct api_request *request)
{
    if (!state->server->is_draining && !sdb__server_is_leader(state->server))
        sdb__api_reroute(request);
    else
        sdb__api_error(request, 503, SDB_BUSY,
                       "this server is shutting down, or is not the leader; try again");
}

/* Handles the covered requests, or fails them with `status` and sdb_errmsg(). */
static void release_requests(struct leader_state *state, sdb_status status)
{
    char message[512] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    for (struct durable_wait *wait = wait_list_take(&state->load.covered), *next; wait;
         wait = next) {
        struct api_request *request = wait->context;

        next = wait->next;
        state->admitted = request;
        if (request->is_revoked) sdb__api_error(request, 401, SDB_DENIED, "the token was revoked");
        else if (!state->is_leader) refuse_as_follower(state, request);
        else if (status != SDB_OK) sdb__api_fail(request, FAIL(status, "%s", message));
        else request->route->handle(request);
    }
    state->admitted = NULL;
}

/* All requests that arrived before `handled_ms` have been handled. */
static void run_ticks(struct leader_state *state, uint64_t handled_ms)
{
    sdb__expiry_hold(&state->expiry, &state->unhandled, handled_ms, UINT64_MAX);
    for (unsigned i = 0; state->is_loaded && i < MAX_TICKS_PER_TURN; i++) {
        if (state->type->deadline_ms(state->context) >= sdb__expiry_now_ms(&state->expiry)) break;
        state->type->tick(state->context);
    }
    sdb__leader_state_schedule(state);
}

/* A batch that was opened during the read checks the stamp itself. */
static void after_load(void *context, sdb_status status)
{
    struct leader_state *state = context;
    struct state_load *load = &state->load;
    const bool is_outdated = load->generation != state->generation;

    if (status == SDB_OK && !is_outdated && load->has_records && load->known_stamp == state->stamp)
        status = restore_memory(state);
    sdb__buffer_done(state->server->allocator, &load->records);
    if (!state->is_leader) {
        cover_requests(load);
        release_requests(state, SDB_OK);
        return;
    }
    if (is_outdated) {
        start_load(state);
        return;
    }
    if (status != SDB_OK && !load->covered.first)
        SERVER_LOG(state->server, LEVEL_ERROR, "cannot load the state of a service",
                   LOG_TEXT("keyspace", state->type->keyspace), LOG_TEXT("error", sdb_errmsg()));
    release_requests(state, status);
    if (status == SDB_OK) run_ticks(state, load->passed_ms);
    else sdb__timer_start(state->server->loop, &state->timer, 10 * RELOAD_DELAY_NS);
    if (needs_no_read(state)) {
        cover_requests(load);
        release_requests(state, SDB_OK);
    } else if (load->later.first && !read_is_running(&load->read)) {
        start_load(state);
    }
}

bool sdb__leader_state_admit(struct leader_state *state, struct api_request *request)
{
    struct state_load *load = &state->load;

    if (state->admitted == request ||
        (needs_no_read(state) && !load->covered.first && !load->later.first))
        return true;
    if (!state->is_leader) {
        refuse_as_follower(state, request);
        return false;
    }
    request->wait = (struct durable_wait){.context = request};
    wait_list_add(&load->later, &request->wait);
    if (!read_is_running(&load->read)) start_load(state);
    return false;
}

/* ---- time --------------------------------------------------------------------------------- */

/* The loop's own time is that of the start of the turn, which may precede a client's request. */
uint64_t sdb__leader_state_now_ms(struct leader_state *state)
{
    const uint64_t now_ns = sdb__clock_now_ns(), gap_ns = now_ns - state->read_ns;

    if (gap_ns <= MAX_GAP_NS) state->clock_ns += gap_ns;
    state->read_ns = now_ns;
    return state->clock_ns / NET_MS;
}

void sdb__leader_state_schedule(struct leader_state *state)
{
    struct net_loop *loop = state->server->loop;
    const uint64_t deadline_ms =
        state->is_loaded ? state->type->deadline_ms(state->context) : UINT64_MAX;

    if (state->is_leader && (!state->is_loaded || state->has_lost_write)) {
        sdb__timer_start(loop, &state->timer, RELOAD_DELAY_NS);
    } else if (deadline_ms == UINT64_MAX) {
        sdb__timer_stop(loop, &state->timer);
    } else {
        /* The extra millisecond makes up for the rounding of the time at which a lease began. */
        const uint64_t delay_ms = sdb__expiry_remaining_ms(&state->expiry, deadline_ms) + 1;
        const uint64_t delay_ns = (delay_ms < MAX_SLEEP_MS ? delay_ms : MAX_SLEEP_MS) * NET_MS;

        if (!state->timer.active || state->timer.deadline_ns > sdb__loop_now_ns(loop) + delay_ns)
            sdb__timer_start(loop, &state->timer, delay_ns);
    }
}

/* The end of a read runs the ticks too. */
static void load_or_tick(struct leader_state *state)
{
    if (read_is_running(&state->load.read)) return;
    if (needs_no_read(state)) run_ticks(state, state->passed_ms);
    else start_load(state);
}

static void after_barrier(void *context, sdb_status status)
{
    struct leader_state *state = context;

    if (status == SDB_OK) state->passed_ms = state->barrier_ms;
    state->barrier_ms = 0;
    if (status == SDB_OK && state->is_leader) load_or_tick(state);
    else sdb__leader_state_schedule(state);
    sdb__server_release(state->server);
}

/* A renewal may be waiting in a read barrier, so a deadline that is due takes the same way. */
static void on_timer(void *context)
{
    struct leader_state *state = context;
    const uint64_t now_ms = sdb__leader_state_now_ms(state);

    if (!sdb__server_needs_barrier(state->server)) {
        state->passed_ms = now_ms;
    } else if (state->is_loaded && state->type->deadline_ms(state->context) < now_ms) {
        /* The clock must be read meanwhile, or it would skip the time as a gap. */
        sdb__timer_start(state->server->loop, &state->timer, MAX_SLEEP_MS * NET_MS);
        if (state->barrier_ms) return;
        state->barrier_ms = now_ms;
        state->barrier = (struct durable_wait){.done = after_barrier, .context = state};
        sdb__server_hold(state->server);
        sdb__read_barrier(state->server, &state->barrier);
        return;
    }
    load_or_tick(state);
}

static uint64_t read_source(void *state)
{
    return sdb__leader_state_now_ms(state);
}

void sdb__leader_state_init(struct leader_state *state, sdb_server *server,
                            const struct leader_state_type *type, void *context)
{
    state->server = server;
    state->type = type;
    state->context = context;
    state->timer = (struct net_timer){.run = on_timer, .context = state};
    state->load.read =
        (struct server_read){.run = read_state, .done = after_load, .context = state};
    sdb__expiry_clock_init(&state->expiry, read_source, state);
}

void sdb__leader_state_done(struct leader_state *state)
{
    sdb__expiry_release(&state->expiry, &state->unhandled);
    sdb__expiry_clock_done(&state->expiry);
}

void sdb__leader_state_lead(struct leader_state *state, bool is_leader)
{
    state->is_leader = is_leader && !state->server->is_draining;
    drop_memory(state);
    if (state->is_leader) on_timer(state);
}

/* ---- batches ------------------------------------------------------------------------------ */

static sdb_status apply_changes(const struct buffer *changes, sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_slice key, value;

    for (size_t at = 0; next_record(changes, &at, &key, &value);) {
        const sdb_status status =
            value.size ? sdb_put(txn, keyspace, key, value) : sdb_del(txn, keyspace, key);

        if (status < SDB_OK) return status;
    }
    return SDB_OK;
}

static void close_batch(void *context)
{
    const struct state_batch *batch = context;

    if (batch->state->open == batch) batch->state->open = NULL;
}

static sdb_status run_batch(void *context, sdb_txn *txn)
{
    const struct state_batch *batch = context;
    const struct leader_state *state = batch->state;
    sdb_keyspace *keyspace;
    uint8_t bytes[sizeof batch->stamp];
    uint64_t stamp;

    if (batch->is_incomplete) return FAIL(SDB_NOMEM, "out of memory");
    TRY(sdb__write_keyspace(state->server, state->type->keyspace, &keyspace));
    TRY(read_stamp(txn, keyspace, &stamp));
    if (stamp != batch->previous_stamp && !MUTANT(stale_leader_state_commits))
        return FAIL(SDB_BUSY, "%s",
                    *batch->cause ? batch->cause : "the leader has changed; try again");
    TRY(apply_changes(&batch->changes, txn, keyspace));
    put_u64(bytes, batch->stamp);
    return sdb_put(txn, keyspace, stamp_key, (sdb_slice){bytes, sizeof bytes});
}

static void finish_batch(void *context, sdb_status status)
{
    struct state_batch *batch = context;
    struct leader_state *state = batch->state;
    char message[sizeof batch->cause] = "";

    state->first = batch->next;
    if (state->first) sdb__write_submit(state->server, &state->first->write);
    assert(state->open != batch);
    if (status == SDB_CONFLICT) status = SDB_BUSY; /* services give conflicts their own meaning */
    if (status != SDB_OK) {
        memcpy(message, sdb_errmsg(), strnlen(sdb_errmsg(), sizeof message - 1));
        if (batch->next) memcpy(batch->next->cause, message, sizeof message);
        if (batch->generation == state->generation) drop_memory(state);
    }
    for (struct durable_wait *wait = batch->waits, *next; wait; wait = next) {
        next = wait->next;
        wait->done(wait->context, status == SDB_OK ? SDB_OK : FAIL(status, "%s", message));
    }
    sdb__expiry_release(&state->expiry, &batch->hold);
    sdb__buffer_done(state->server->allocator, &batch->changes);
    sdb__mem_free(state->server->allocator, batch);
}

static struct state_batch *open_batch(struct leader_state *state)
{
    struct state_batch *batch = state->open;

    if (batch) return batch;
    batch = sdb__mem_zalloc(state->server->allocator, 1, sizeof *batch);
    if (!batch) return NULL;
    batch->write = (struct server_write){.prepare = close_batch, .run = run_batch,
                                         .done = finish_batch, .context = batch};
    batch->state = state;
    batch->generation = state->generation;
    batch->previous_stamp = state->stamp;
    sdb__loop_random(state->server->loop, &state->stamp, sizeof state->stamp);
    batch->stamp = state->stamp;
    batch->is_incomplete = state->has_lost_write;
    batch->waits_end = &batch->waits;
    sdb__expiry_hold(&state->expiry, &batch->hold, sdb__leader_state_now_ms(state), UINT64_MAX);
    *(state->first ? &state->last->next : &state->first) = batch;
    state->open = state->last = batch;
    /* One at a time, because a write that is retried loses its place among the others. */
    if (state->first == batch) sdb__write_submit(state->server, &batch->write);
    return batch;
}

void sdb__leader_state_write(struct leader_state *state, sdb_slice key, sdb_slice value)
{
    struct state_batch *batch = open_batch(state);

    if (batch && append_record(state->server->allocator, &batch->changes, key, value) == SDB_OK)
        return;
    state->has_lost_write = true;
    if (batch) batch->is_incomplete = true;
    sdb__leader_state_schedule(state);
}

sdb_status sdb__leader_state_wait(struct leader_state *state, struct durable_wait *wait)
{
    struct state_batch *batch = state->has_lost_write ? NULL : open_batch(state);

    if (!batch) return SDB_NOMEM;
    wait->next = NULL;
    *batch->waits_end = wait;
    batch->waits_end = &wait->next;
    return SDB_OK;
}

struct held_reply {
    struct durable_wait wait;
    struct api_request *request;
    int http_status;
    struct text_writer json;
    const struct leader_state *state;
    void (*restart)(struct api_request *request); /* or NULL */
};

static void send_held_reply(void *context, sdb_status status)
{
    struct held_reply *held = context;
    const sdb_allocator *allocator = held->request->server->allocator;

    if (status == SDB_OK && held->restart && held->state->is_loaded) held->restart(held->request);
    if (status != SDB_OK)
        sdb__api_fail(held->request, status);
    else if (held->http_status == 204)
        sdb__http_reply(held->request->http, 204, NULL, NULL, 0);
    else
        sdb__api_reply(held->request, held->http_status, &held->json);
    writer_done(&held->json);
    sdb__mem_free(allocator, held);
}

static void hold_reply(struct leader_state *state, struct api_request *request, int http_status,
                       struct text_writer *json, void (*restart)(struct api_request *request))
{
    struct held_reply *held = sdb__mem_alloc(state->server->allocator, sizeof *held);

    if (held) {
        *held = (struct held_reply){{.done = send_held_reply, .context = held}, request,
                                    http_status, *json, state, restart};
        if (sdb__leader_state_wait(state, &held->wait) == SDB_OK) return;
    }
    sdb__mem_free(state->server->allocator, held);
    writer_done(json);
    sdb__api_fail(request, SDB_NOMEM);
}

void sdb__leader_state_reply(struct leader_state *state, struct api_request *request,
                             int http_status, struct text_writer *json)
{
    hold_reply(state, request, http_status, json, NULL);
}

void sdb__leader_state_reply_lease(struct leader_state *state, struct api_request *request,
                                   struct text_writer *json,
                                   void (*restart)(struct api_request *request))
{
    hold_reply(state, request, 200, json, restart);
}
