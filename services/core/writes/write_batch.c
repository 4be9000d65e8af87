/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_batch.c: forms batches of the queued writes on the loop, and acts on their outcomes.
 *
 * A write is in the queue or in the one batch in flight. If the batch fails and is certain to have
 * changed nothing, its writes run again: together after the first conflicts, and otherwise each in
 * a batch of its own, so that no write fails because of another.
 *
 * The clients of a large batch tend to write again as soon as they have their replies. The next
 * batch waits briefly for them, because a sync costs as much CPU time as a dozen requests.
 *
 * In a cluster, a commit proves that the transaction read current data. A batch that changes
 * nothing has no such proof, so it waits for a read barrier. If the database has changed by then,
 * the batch runs once more.
 */
#include "services/core/write_batch.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/core/server_parts.h"

enum { BATCH_WRITES = 1024, LARGE_BATCH = 24 };

/* For another thread's commit to be applied, after a conflict with it. */
#define PAUSE_NS NET_MS
/* The wait for returning clients is at most this, and at most twice as long as their commit. */
#define MAX_GATHER_NS (2 * NET_MS)

static bool is_in_cluster(const sdb_server *server)
{
    return server->parts->leadership.replicator->has_quorum_commits;
}

/* ---- the hold on the expiry clock --------------------------------------------------------- */

/*
 * A connection's next request waits in its buffer until the previous write is done, and may have
 * arrived right after that write. It is submitted before the hold moves on.
 */
static void hold_for_write(sdb_server *server, struct server_write *write)
{
    struct batcher *batcher = &server->parts->batcher;

    write->submitted_ms = sdb__expiry_start_ms(&server->db->expiry);
    write->arrival_ms = sdb__expiry_arrival_ms(&server->db->expiry);
    if (batcher->resumed_ms && batcher->resumed_ms < write->arrival_ms)
        write->arrival_ms = batcher->resumed_ms;
    if (!batcher->hold.is_active || write->arrival_ms < batcher->hold.limit_ms)
        sdb__expiry_hold(&server->db->expiry, &batcher->hold, write->arrival_ms, UINT64_MAX);
}

static uint64_t oldest_arrival_ms(const struct server_write *write, uint64_t oldest_ms)
{
    for (; write; write = write->next)
        if (write->arrival_ms < oldest_ms) oldest_ms = write->arrival_ms;
    return oldest_ms;
}

/* A batch has ended, and its connections are about to go on with what they have buffered. */
static void hold_for_next_requests(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    batcher->resumed_ms = UINT64_MAX;
    for (const struct server_write *write = batcher->batch.first; write; write = write->next)
        if (write->submitted_ms < batcher->resumed_ms) batcher->resumed_ms = write->submitted_ms;
    sdb__expiry_hold(&server->db->expiry, &batcher->hold,
                     oldest_arrival_ms(batcher->first, batcher->resumed_ms), UINT64_MAX);
}

static void move_hold(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    const uint64_t oldest_ms =
        oldest_arrival_ms(batcher->first, oldest_arrival_ms(batcher->batch.first, UINT64_MAX));

    batcher->resumed_ms = 0;
    if (oldest_ms == UINT64_MAX) sdb__expiry_release(&server->db->expiry, &batcher->hold);
    else sdb__expiry_hold(&server->db->expiry, &batcher->hold, oldest_ms, UINT64_MAX);
}

/* ---- the queue ---------------------------------------------------------------------------- */

static void schedule_batch(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    if (batcher->first && !batcher->batch.first && !batcher->pause_timer.active)
        sdb__loop_defer(server->loop, &batcher->start_task);
}

static void append_write(struct batcher *batcher, struct server_write *write)
{
    write->state = WRITE_QUEUED;
    write->next = NULL;
    *(batcher->first ? &batcher->last->next : &batcher->first) = write;
    batcher->last = write;
}

void sdb__write_submit(sdb_server *server, struct server_write *write)
{
    struct batcher *batcher = &server->parts->batcher;

    if (batcher->expected && !--batcher->expected)
        sdb__timer_stop(server->loop, &batcher->pause_timer);
    write->conflicts = 0;
    write->runs_alone = false;
    write->message = NULL;
    hold_for_write(server, write);
    append_write(batcher, write);
    metric_add(&batcher->writes, 1);
    schedule_batch(server);
}

/* Moves the batch's writes that are WRITE_QUEUED to the front of the queue, in their order. */
static void requeue_writes(struct batcher *batcher)
{
    struct server_write **place = &batcher->first;

    for (struct server_write **link = &batcher->batch.first, *write; (write = *link) != NULL;) {
        if (write->state != WRITE_QUEUED) {
            link = &write->next;
            continue;
        }
        *link = write->next;
        write->next = *place;
        *place = write;
        place = &write->next;
        if (!write->next) batcher->last = write;
    }
}

/* ---- the start of a batch ----------------------------------------------------------------- */

static void submit_batch(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    for (struct server_write *write = batcher->batch.first; write; write = write->next) {
        sdb__mem_free(server->allocator, write->message);
        write->message = NULL;
        write->status = SDB_OK;
        write->state = WRITE_BATCHED;
        if (write->prepare) write->prepare(write->context);
    }
    metric_add(&batcher->batches, 1);
    batcher->batch.syncs = server->syncs_commits && server->parts->syncer.mode == SYNC_ALWAYS;
    sdb__writer_submit(server, &batcher->batch);
}

static void start_batch(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    struct server_write *last = batcher->first;

    batcher->expected = 0;
    if (!last || batcher->batch.first) return;
    for (size_t count = 1; count < BATCH_WRITES && !last->runs_alone && last->next &&
                           !last->next->runs_alone; count++)
        last = last->next;
    batcher->batch.first = batcher->first;
    batcher->first = last->next;
    last->next = NULL;
    batcher->start_ns = sdb__loop_now_ns(server->loop);
    batcher->follows_barrier = false;
    submit_batch(server);
}

/* ---- the end of a batch ------------------------------------------------------------------- */

static unsigned count_writes(const struct write_batch *batch)
{
    unsigned count = 0;

    for (const struct server_write *write = batch->first; write; write = write->next) count++;
    return count;
}

static void await_returning_clients(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;
    const uint64_t wait_ns = 2 * (sdb__loop_now_ns(server->loop) - batcher->start_ns);
    const size_t count = count_writes(&batcher->batch);

    if (count < LARGE_BATCH || count >= BATCH_WRITES / 2 || !wait_ns) return;
    /* Without a sync, a long batch gains nothing from waiting, which idles the server. */
    if (wait_ns > MAX_GATHER_NS / 2 && !server->syncs_commits && !is_in_cluster(server)) return;
    batcher->expected = count;
    sdb__timer_start(server->loop, &batcher->pause_timer,
                     wait_ns < MAX_GATHER_NS ? wait_ns : MAX_GATHER_NS);
}

/* Reports a failure of the batch, or else the result of the write's own function. */
static void finish_write(sdb_server *server, struct server_write *write, sdb_status status,
                         const char *message)
{
    if (status == SDB_OK) {
        assert(write->state == WRITE_RAN);
        status = write->status;
        message = write->message ? write->message : sdb_status_name(status);
    }
    if (status != SDB_OK) (void)FAIL(status, "%s", message);
    sdb__mem_free(server->allocator, write->message);
    write->state = WRITE_IDLE;
    write->done(write->context, status);
}

/* The number is known if no other commit has followed the batch's snapshot. */
static uint64_t find_own_commit(const sdb_server *server, const struct write_batch *batch)
{
    for (const struct server_write *write = batch->first; write; write = write->next)
        if (write->run != batch->first->run) return 0;
    if (batch->outcome != BATCH_COMMITTED) return 0;
    return sdb__snapshot_visible(server->db) == batch->snapshot + 1 ? batch->snapshot + 1 : 0;
}

static void finish_batch(void *context, sdb_status status)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    struct server_write *write = batcher->batch.first;
    const uint64_t commit = status == SDB_OK ? find_own_commit(server, &batcher->batch) : 0;
    char message[512] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    else await_returning_clients(server);
    assert(batcher->hold.is_active);
    if (status == SDB_OK)
        sdb__expiry_extend(&server->db->expiry, batcher->batch.deadlines, batcher->batch.run_ms);
    hold_for_next_requests(server);
    batcher->batch.first = NULL;
    for (struct server_write *next; write; write = next) {
        next = write->next;
        write->own_commit = commit;
        finish_write(server, write, status, message);
    }
    sdb__loop_defer(server->loop, &batcher->hold_task);
    schedule_batch(server);
}

static void after_barrier(void *context, sdb_status status)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;

    if (status != SDB_OK || sdb__snapshot_visible(server->db) == batcher->batch.snapshot) {
        finish_batch(server, status);
        return;
    }
    batcher->follows_barrier = true;
    submit_batch(server);
}

/* The writes have changed nothing, and `status` might not recur. */
static void retry_batch(sdb_server *server, sdb_status status)
{
    struct batcher *batcher = &server->parts->batcher;
    struct server_write *first = batcher->batch.first;

    if (first->next) {
        for (struct server_write *write = first; write; write = write->next) {
            if (status != SDB_CONFLICT || !sdb__write_retries(write)) write->runs_alone = true;
            write->state = WRITE_QUEUED;
        }
        requeue_writes(batcher);
    } else if (status == SDB_CONFLICT && sdb__write_retries(first)) {
        batcher->batch.first = NULL;
        append_write(batcher, first);
    } else {
        finish_batch(server, status);
        return;
    }
    if (status == SDB_CONFLICT && is_in_cluster(server))
        sdb__timer_start(server->loop, &batcher->pause_timer, PAUSE_NS);
    schedule_batch(server);
}

static void after_failure(sdb_server *server, sdb_status status)
{
    if (status == SDB_BUSY && !sdb__server_is_leader(server)) /* it was discarded */
        finish_batch(server, sdb__server_refuse_write(server));
    else if (status == SDB_READONLY || status == SDB_BUSY || sdb__outcome_is_unknown(status))
        finish_batch(server, status);
    else /* SDB_NOTFOUND: a keyspace was dropped meanwhile */
        retry_batch(server, status == SDB_NOTFOUND ? SDB_CONFLICT : status);
}

static void after_writer(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    const struct write_batch *batch = &batcher->batch;

    requeue_writes(batcher);
    batcher->wait = (struct durable_wait){.done = finish_batch, .context = server};
    if (!batch->first) {
        schedule_batch(server);
    } else if (batch->outcome == BATCH_FAILED) {
        after_failure(server, FAIL(batch->status, "%s", batch->message));
    } else if (batch->outcome == BATCH_UNCHANGED && is_in_cluster(server) &&
               !batcher->follows_barrier && !MUTANT(server_trusts_empty_commit)) {
        batcher->wait.done = after_barrier;
        sdb__read_barrier(server, &batcher->wait);
    } else if (server->syncs_commits) {
        /* The metric counts replies, and the whole batch has one wait. */
        metric_add(&server->parts->syncer.waits, count_writes(batch) - 1);
        if (batch->syncs)
            sdb__durable_finish(server, &batcher->wait, batch->status, batch->message);
        else
            sdb__durable_wait(server, &batcher->wait);
    } else {
        finish_batch(server, SDB_OK);
    }
}

void sdb__batcher_init(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    batcher->start_task = (struct net_task){.run = start_batch, .context = server};
    batcher->hold_task = (struct net_task){.run = move_hold, .context = server};
    batcher->pause_timer = (struct net_timer){.run = start_batch, .context = server};
    batcher->batch.finish_task = (struct net_task){.run = after_writer, .context = server};
    db_expect_readers(server->db);
    sdb__metric_register(server, &batcher->writes, METRIC_COUNTER, "sdb_batched_writes_total",
                         "Writes that ran on the writer thread.");
    sdb__metric_register(server, &batcher->batches, METRIC_COUNTER, "sdb_write_batches_total",
                         "Transactions that those writes shared.");
    sdb__metric_register(server, &batcher->blocked_writes, METRIC_COUNTER,
                         "sdb_blocked_writes_total",
                         "Small writes whose commit had to wait for a large one.");
    sdb__metric_register(server, &batcher->long_batches, METRIC_COUNTER,
                         "sdb_exclusive_writes_total",
                         "Batches that computed for 100 ms or more, while other writes waited.");
}
