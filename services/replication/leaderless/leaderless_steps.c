/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leaderless_steps.c: runs the events of the cores in order, on a thread of their own.
 *
 * A step reads and commits, and cannot be repeated, so it must not run on the event loop. The loop
 * hands the waiting events to the thread as one batch. A batch ends early at a step with results,
 * which are valid only until the next step. Confirmations wait for group commit.
 */
#include <assert.h>
#include <sdb/sync.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/replication/leaderless/leaderless.h"

/* Messages beyond it are dropped; the core repeats what is lost. */
#define MAX_WAITING_BYTES ((size_t)64 << 20)

enum { BATCH_STEPS = 64 };

/* A message of a step, until it is sent. */
struct held_message {
    struct leaderless_keyspace *keyspace;
    struct held_message *next;
    struct durable_wait wait;
    unsigned to;
    bool needs_sync;
    size_t size;
    uint8_t data[];
};

struct quorum_step {
    struct quorum_step *next;
    struct leaderless_keyspace *keyspace;
    sdb_quorum_event event;
    bool has_run;
    sdb_quorum_output output;
    sdb_quorum_stats stats;
    struct held_message *messages;
    size_t size;
    uint8_t data[]; /* of a message; a request keeps its own */
};

struct leaderless_steps {
    sdb_workers *thread; /* NULL once the service has stopped */
    sdb_task run_task;
    struct net_task start_task, finish_task;
    struct net_timer retry_timer;
    struct quorum_step *first, *last; /* that wait */
    struct quorum_step *batch;        /* belongs to the thread until finish_task runs */
    size_t waiting_bytes;
};

/* ---- on the thread ------------------------------------------------------------------------ */

static sdb_status commit_step(struct leaderless_keyspace *keyspace, const sdb_quorum_event *event,
                              sdb_quorum_output *output)
{
    sdb_txn *txn = NULL;
    sdb_status status = sdb_txn_begin(keyspace->owner->server->db, SDB_TXN_WRITE, &txn);

    if (status == SDB_OK)
        status = sdb_quorum_step_txn(keyspace->quorum, txn, keyspace->storage, event, output);
    else
        ASIDE(sdb_quorum_step_txn(keyspace->quorum, NULL, keyspace->storage, event, output));
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    status = sdb_txn_commit(txn);
    if (status != SDB_OK) output->messages = NULL;
    return status;
}

static void copy_messages(struct quorum_step *step)
{
    const sdb_allocator *allocator = step->keyspace->owner->server->allocator;
    struct held_message **end = &step->messages;

    for (const sdb_quorum_message *each = step->output.messages; each; each = each->next) {
        struct held_message *held = sdb__mem_alloc(allocator, sizeof *held + each->data.size);

        if (!held) return;
        *held = (struct held_message){step->keyspace, .to = each->to,
                                      .needs_sync = each->needs_sync, .size = each->data.size};
        memcpy(held->data, each->data.data, held->size);
        *end = held;
        end = &held->next;
    }
}

static void run_quorum_step(struct quorum_step *step)
{
    struct leaderless_keyspace *keyspace = step->keyspace;
    const struct leaderless *service = keyspace->owner;
    const unsigned member =
        step->event.type == SDB_QUORUM_MESSAGE ? step->event.member : service->self;

    if (commit_step(keyspace, &step->event, &step->output) != SDB_OK)
        SERVER_LOG(service->server, LEVEL_WARN, "leaderless replication",
                   LOG_TEXT("keyspace", keyspace->name),
                   LOG_TEXT("member", service->member_names[member]),
                   LOG_TEXT("error", sdb_errmsg()));
    copy_messages(step);
    step->stats.size = sizeof step->stats;
    sdb_quorum_stat(keyspace->quorum, &step->stats);
    step->has_run = true;
}

static void run_step_batch(void *context, sdb_status status)
{
    const struct leaderless *service = context;

    (void)status; /* the task has no deadline, and the thread is drained before it is freed */
    for (struct quorum_step *step = service->steps->batch; step; step = step->next) {
        run_quorum_step(step);
        if (step->output.results) break;
    }
    sdb__loop_post(service->server->loop, &service->steps->finish_task);
}

/* ---- sending ------------------------------------------------------------------------------ */

/* The core repeats what is lost. */
static void transmit(const struct leaderless_keyspace *keyspace, unsigned to, sdb_slice data)
{
    const struct peer_part parts[] = {{keyspace->name, strlen(keyspace->name) + 1},
                                      {data.data, data.size}};

    ASIDE(sdb__peer_send_parts(keyspace->owner->peers, PEER_CHANNEL_LEADERLESS,
                               &keyspace->owner->members[to], parts, 2));
}

static void release(void *context, sdb_status status)
{
    struct held_message *held = context;
    const struct leaderless *service = held->keyspace->owner;
    const sdb_quorum_event event = {SDB_QUORUM_MESSAGE, .member = service->self,
                                    .data = {held->data, held->size}};

    if (status == SDB_OK && service->peers) {
        if (held->to == service->self)
            sdb__leaderless_step(held->keyspace, event);
        else
            transmit(held->keyspace, held->to, event.data);
    }
    sdb__mem_free(service->server->allocator, held);
}

static void send_messages(struct held_message *first)
{
    for (struct held_message *held = first, *next; held; held = next) {
        const struct leaderless *service = held->keyspace->owner;

        next = held->next;
        held->wait = (struct durable_wait){.done = release, .context = held};
        if (service->peers && held->needs_sync && service->server->syncs_commits)
            sdb__durable_wait(service->server, &held->wait);
        else
            release(held, SDB_OK);
    }
}

/* ---- on the loop -------------------------------------------------------------------------- */

/* Once the service has stopped, its clock jumps ahead, which ends the pending requests. */
static void set_times(const struct leaderless *service, sdb_quorum_event *event)
{
    struct net_loop *loop = service->server->loop;

    event->now_ms = service->peers ? sdb__loop_now_ns(loop) / NET_MS : INT64_MAX;
    event->unix_ms = sdb__loop_unix_ns(loop) / NET_MS;
}

static void finish_quorum_step(struct quorum_step *step)
{
    struct leaderless_keyspace *keyspace = step->keyspace;
    const struct leaderless *service = keyspace->owner;
    const uint64_t now_ms = sdb__loop_now_ns(service->server->loop) / NET_MS;
    const uint64_t tick_ms = step->output.tick_ms;

    keyspace->stats = step->stats;
    for (const sdb_quorum_result *result = step->output.results; result; result = result->next)
        sdb__leaderless_reply(result);
    send_messages(step->messages);
    if (service->peers)
        sdb__timer_start(service->server->loop, &keyspace->timer,
                         tick_ms > now_ms ? (tick_ms - now_ms) * NET_MS : 0);
    service->steps->waiting_bytes -= step->size;
    sdb__mem_free(service->server->allocator, step);
}

/* The steps that have not run return to the front of the queue. */
static void requeue_steps(struct leaderless_steps *steps)
{
    struct quorum_step *last = steps->batch;

    if (!last) return;
    while (last->next) last = last->next;
    if (!steps->first) steps->last = last;
    last->next = steps->first;
    steps->first = steps->batch;
    steps->batch = NULL;
}

static void start_step_batch(void *context)
{
    const struct leaderless *service = context;
    struct leaderless_steps *steps = service->steps;
    struct quorum_step *last = steps->first;

    if (steps->batch || !last) return;
    set_times(service, &last->event);
    for (unsigned count = 1; count < BATCH_STEPS && last->next; count++) {
        last = last->next;
        set_times(service, &last->event);
    }
    steps->batch = steps->first;
    steps->first = last->next;
    last->next = NULL;
    steps->run_task = (sdb_task){.run = run_step_batch, .context = context};
    if (sdb_workers_give(steps->thread, &steps->run_task) == SDB_OK) return;
    requeue_steps(steps); /* the system has refused a thread */
    sdb__timer_start(service->server->loop, &steps->retry_timer, NET_SECOND / 10);
}

static void finish_step_batch(void *context)
{
    const struct leaderless *service = context;
    struct leaderless_steps *steps = service->steps;

    for (struct quorum_step *step; (step = steps->batch) != NULL && step->has_run;) {
        steps->batch = step->next;
        finish_quorum_step(step);
    }
    requeue_steps(steps);
    if (steps->thread) sdb__loop_defer(service->server->loop, &steps->start_task);
}

static void run_waiting_steps(const struct leaderless *service)
{
    for (struct quorum_step *step; (step = service->steps->first) != NULL;) {
        service->steps->first = step->next;
        set_times(service, &step->event);
        run_quorum_step(step);
        finish_quorum_step(step);
    }
}

void sdb__leaderless_step(struct leaderless_keyspace *keyspace, sdb_quorum_event event)
{
    const struct leaderless *service = keyspace->owner;
    struct leaderless_steps *steps = service->steps;
    const size_t size = event.type == SDB_QUORUM_MESSAGE ? event.data.size : 0;
    const bool is_dropped = size && steps->waiting_bytes > MAX_WAITING_BYTES;
    struct quorum_step *step =
        is_dropped ? NULL : sdb__mem_alloc(service->server->allocator, sizeof *step + size);

    if (!step) {
        if (event.request) sdb__api_fail(event.request, SDB_NOMEM);
        if (service->peers && !keyspace->timer.active)
            sdb__timer_start(service->server->loop, &keyspace->timer, NET_SECOND);
        return;
    }
    *step = (struct quorum_step){NULL, keyspace, event, .size = size};
    if (size) step->event.data.data = memcpy(step->data, event.data.data, size);
    steps->waiting_bytes += size;
    *(steps->first ? &steps->last->next : &steps->first) = step;
    steps->last = step;
    if (steps->thread) sdb__loop_defer(service->server->loop, &steps->start_task);
    else run_waiting_steps(service);
}

sdb_status sdb__leaderless_first_step(struct leaderless_keyspace *keyspace)
{
    sdb_quorum_event event = {.type = SDB_QUORUM_TICK};
    sdb_quorum_output output;

    set_times(keyspace->owner, &event);
    TRY(commit_step(keyspace, &event, &output));
    keyspace->stats.size = sizeof keyspace->stats;
    sdb_quorum_stat(keyspace->quorum, &keyspace->stats);
    keyspace->policy = keyspace->stats.policy;
    return SDB_OK;
}

sdb_status sdb__leaderless_steps_start(struct leaderless *service)
{
    const sdb_workers_options options = {.size = sizeof options, .threads = 1};
    struct leaderless_steps *steps = sdb__mem_zalloc(service->server->allocator, 1, sizeof *steps);

    if (!steps) return SDB_NOMEM;
    service->steps = steps;
    steps->start_task = (struct net_task){.run = start_step_batch, .context = service};
    steps->retry_timer = (struct net_timer){.run = start_step_batch, .context = service};
    steps->finish_task = (struct net_task){.run = finish_step_batch, .context = service};
    return sdb_workers_new(service->server->allocator, &options, &steps->thread);
}

void sdb__leaderless_steps_stop(struct leaderless *service)
{
    struct leaderless_steps *steps = service->steps;

    assert(!service->peers);
    sdb_workers_drain(steps->thread);
    sdb_workers_free(steps->thread);
    steps->thread = NULL;
    sdb__timer_stop(service->server->loop, &steps->retry_timer);
    sdb__loop_undefer(service->server->loop, &steps->start_task);
    finish_step_batch(service); /* the posted task then finds nothing to do */
    run_waiting_steps(service);
}

void sdb__leaderless_steps_free(struct leaderless *service)
{
    if (service->steps) sdb_workers_free(service->steps->thread);
    sdb__mem_free(service->server->allocator, service->steps);
}
