/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_batch.c: the leader of a group runs its requests in batches, one batch at a time.
 *
 * A batch is one transaction and one Raft entry. No reply is sent before it has committed, or if it
 * changed nothing, before a quorum has confirmed the leader's term. A request that meets a lock
 * stays in the queue, and runs again with each batch.
 *
 * The second phase of a commit does not start a batch unless a request waits for a lock. It runs
 * at the front of the next one, so under load it costs no sync of its own.
 *
 * The group's apply worker runs the batch. The loop hands it the queue and a copy of what it needs
 * of the host's state, and takes back the requests that have not run when the batch has ended.
 *
 * A batch takes its time from the host's hybrid clock before it runs, so its replies can carry
 * that.
 *
 * The group's expiry clock stays at the arrival of the oldest transaction that has no reply yet.
 */
#include <assert.h>
#include <sdb/replication.h>
#include <stdio.h>

#include "index/kv/core/txn_state.h"
#include "index/kv/replication/replication_time.h"
#include "services/core/write_batch.h"
#include "services/cluster/shard/host_state.h"

enum { BATCH_BYTES = 256 * 1024, MAX_QUEUED = 8192, MAX_QUEUED_BYTES = 64 * 1024 * 1024 };

struct request {
    struct list_link link;
    struct peer_node from;
    struct shard_message message;
    uint64_t arrived_ns, first_sequence;
    uint64_t arrived_ms; /* by the wall clock; UINT64_MAX if it can renew no key */
    struct text_writer reply;
    size_t size;
    uint8_t bytes[];
};

static struct request *request_of(struct list_link *link)
{
    return CONTAINER_OF(link, struct request, link);
}

static uint64_t first_arrival_ms(struct list_link *list)
{
    uint64_t first_ms = UINT64_MAX;

    for (struct list_link *at = list->next; at != list; at = at->next)
        if (request_of(at)->arrived_ms < first_ms) first_ms = request_of(at)->arrived_ms;
    return first_ms;
}

static void move_group_hold(struct group_replica *replica)
{
    const uint64_t first_ms = first_arrival_ms(&replica->queue);

    assert(!replica->batch.catalog);
    if (first_ms == UINT64_MAX) sdb__expiry_release(&replica->db->expiry, &replica->hold);
    else sdb__expiry_hold(&replica->db->expiry, &replica->hold, first_ms, UINT64_MAX);
}

/* Sends the stored replies, or else `status` and sdb_errmsg(). */
static void answer_all(struct group_replica *replica, struct list_link *list, sdb_status status)
{
    struct list_link taken, *link;
    char message[512] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    link_init(&taken); /* a local caller may submit again at once */
    while ((link = link_pop(list))) link_append(&taken, link);
    while ((link = link_pop(&taken))) {
        struct request *request = request_of(link);

        replica->queued_count--;
        replica->queued_bytes -= request->size;
        if (status == SDB_OK)
            sdb__shard_send_reply(replica->host, &request->from, written_bytes(&request->reply));
        else
            sdb__shard_refuse(replica->host, &request->from, &request->message,
                              FAIL(status, "%s", message));
        writer_done(&request->reply);
        sdb__mem_free(replica->host->allocator, request);
    }
    if (replica->hold.is_active && !replica->batch.catalog) move_group_hold(replica);
    if (status != SDB_OK) (void)FAIL(status, "%s", message); /* the callers may have changed it */
}

static bool is_second_phase(const struct shard_message *message)
{
    return message->type >= SHARD_COMMIT && message->type <= SHARD_FORGET;
}

/*
 * A message of a later term changes the role and the term at once, but `is_writable` only in the
 * node's next step. A batch that began in between would pass its confirmation with stale rows.
 */
static sdb_status check_leader(const struct group_replica *replica)
{
    const struct node_status *node = replica->is_stopped ? NULL : sdb__node_status(replica->node);

    if (node && node->is_writable && node->role == NODE_LEADER && replica_is_recognized(replica))
        return SDB_OK;
    return FAIL(SDB_READONLY, "it has no leader");
}

sdb_status sdb__group_rows(const struct group_replica *replica, sdb_keyspace **out_rows)
{
    return sdb_keyspace_open(replica->db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, out_rows);
}

/* ---- On the apply worker ---- */

/* Returns SDB_END if the request goes on waiting. */
static sdb_status run_request(const struct group_replica *replica, struct group_store *store,
                              struct request *request)
{
    const struct group_batch *batch = &replica->batch;
    struct shard_message *reply = &store->reply;
    const sdb_status status =
        sdb__group_store_run(store, &request->message, &request->first_sequence);

    if (status != SDB_END) TRY(status);
    else if (batch->now_ns - request->arrived_ns < host_election_ns(replica->host) / 2)
        return SDB_END;
    else *reply = sdb__shard_failure(FAIL(SDB_BUSY, "a transaction holds a lock on a key"));
    if (request->message.type == SHARD_STATUS) {
        reply->version = batch->cluster_id;
        reply->flags = batch->is_settled ? SHARD_SETTLED : 0;
    }
    if (request->message.type == SHARD_MARK) {
        reply->version = batch->cluster_id;
        reply->number = batch->applied_index;
    }
    reply->call = request->message.call;
    reply->epoch = batch->catalog->epoch;
    reply->txn.random = batch->clock_ms;
    sdb__shard_write_message(&request->reply, reply);
    return request->reply.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status run_requests(struct group_replica *replica, struct group_store *store)
{
    struct group_batch *batch = &replica->batch;
    struct list_link *at = batch->pending.next;
    size_t bytes = 0;

    TRY(sdb__group_rows(replica, &store->rows));
    TRY(sdb__group_store_begin(store));
    if (batch->inherited_term != batch->term) batch->inherited_sequence = store->state.sequence;
    batch->inherited_term = batch->term;
    store->inherited_sequence = batch->inherited_sequence;
    while (at != &batch->pending && bytes < BATCH_BYTES && store->rows_examined < PAGE_ROWS) {
        struct request *request = request_of(at);
        /* A mark's entry has nothing else, so that an archive can tell that the group is idle. */
        const bool is_alone = request->message.type == SHARD_MARK && request->message.number;

        if (is_alone && !link_is_alone(&batch->members)) break;
        const sdb_status status = run_request(replica, store, request);

        at = at->next;
        batch->has_waiters |= status == SDB_END;
        if (status == SDB_END) continue;
        TRY(status);
        link_remove(&request->link);
        link_append(&batch->members, &request->link);
        bytes += request->size + request->reply.buffer.size + store->intent.buffer.size;
        if (is_alone) break;
    }
    batch->is_full = at != &batch->pending;
    return SDB_OK;
}

/* Returns SDB_END if all requests go on waiting. */
static sdb_status run_group_batch(void *context, sdb_txn *txn)
{
    struct group_replica *replica = context;
    struct group_batch *batch = &replica->batch;
    struct group_store store = {.txn = txn, .catalog = batch->catalog, .group = replica->group,
                                .term = batch->term};
    const sdb_status status = sdb__group_store_end(&store, run_requests(replica, &store));

    if (status == SDB_NOMEM) return FAIL(SDB_READONLY, "its leader is out of memory");
    if (status != SDB_OK) return SDB_READONLY; /* nothing is in doubt, even after SDB_IO */
    batch->deadlines = txn->expiry.written;
    return link_is_alone(&batch->members) ? SDB_END : SDB_OK;
}

/* ---- On the loop ---- */

/* A batch must see every earlier one, so none runs while one that timed out may still commit. */
static sdb_status check_nothing_pending(struct group_replica *replica)
{
    sdb_replication_info info = {.size = sizeof info};

    if (replica->is_in_doubt) sdb_replication_stat(sdb_replication_of(replica->db), &info);
    replica->is_in_doubt = info.pending_commits != 0;
    return replica->is_in_doubt ? FAIL(SDB_BUSY, "no quorum has confirmed a write") : SDB_OK;
}

/* The requests that have not run follow the second phases that have arrived meanwhile. */
static void requeue_pending(struct group_replica *replica)
{
    struct list_link *place = replica->queue.next;

    while (place != &replica->queue && is_second_phase(&request_of(place)->message))
        place = place->next;
    for (struct list_link *link; (link = link_pop(&replica->batch.pending)) != NULL;)
        link_append(place, link);
}

/* After a failure, the callers of the requests that have not run look for a leader again. */
static void end_batch(struct group_replica *replica, sdb_status status)
{
    struct group_batch *batch = &replica->batch;

    if (status != SDB_OK) answer_all(replica, &batch->pending, SDB_READONLY);
    replica->has_waiters = batch->has_waiters;
    replica->has_work |= batch->is_full || (batch->has_waiters && !link_is_alone(&replica->queue));
    requeue_pending(replica);
    sdb__shard_catalog_free(batch->catalog);
    batch->catalog = NULL;
    answer_all(replica, &batch->members, status);
    if (replica->has_work || check_leader(replica) != SDB_OK) sdb__group_wake(replica);
}

static void after_confirmation(void *context, sdb_status status)
{
    struct group_replica *replica = context;

    if (status == SDB_OK && sdb__node_status(replica->node)->term != replica->batch.term)
        status = FAIL(SDB_READONLY, "its leader has changed");
    end_batch(replica, status == SDB_OK ? SDB_OK : SDB_READONLY);
}

static void after_batch_commit(void *context, sdb_status status)
{
    struct group_replica *replica = context;
    struct group_batch *batch = &replica->batch;

    /* The coordinators have counted the deadlines from before their requests arrived. */
    if (status == SDB_OK)
        sdb__expiry_extend(&replica->db->expiry, batch->deadlines,
                           first_arrival_ms(&batch->members));
    if (status == SDB_OK || (status == SDB_END && link_is_alone(&batch->members))) {
        end_batch(replica, SDB_OK);
    } else if (status != SDB_END) {
        replica->is_in_doubt = sdb__outcome_is_unknown(status);
        end_batch(replica, replica->is_in_doubt ? SDB_IN_DOUBT : SDB_READONLY);
    } else if (replica->is_stopped) {
        end_batch(replica, check_leader(replica));
    } else {
        batch->wait.done = after_confirmation;
        sdb__node_read_barrier(replica->node, &batch->wait);
    }
}

static void choose_batch_time(struct group_replica *replica)
{
    sdb_replication *replication = sdb_replication_of(replica->db);
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(replication, &info);
    replica->batch.applied_index = info.applied.index;
    replica->batch.clock_ms = sdb__shard_advance_clock(replica->host, info.time_ms);
    sdb__replication_set_time(replication, replica->batch.clock_ms, true);
}

static void start_batch(struct group_replica *replica)
{
    struct group_batch *batch = &replica->batch;
    const struct node_status *node = sdb__node_status(replica->node);
    bool asks_status = false;

    assert(link_is_alone(&batch->pending) && link_is_alone(&batch->members));
    for (struct list_link *link; (link = link_pop(&replica->queue)) != NULL;) {
        asks_status |= request_of(link)->message.type == SHARD_STATUS;
        link_append(&batch->pending, link);
    }
    batch->catalog = replica->host->catalog;
    batch->catalog->shares++;
    batch->now_ns = host_now_ns(replica->host);
    batch->term = node->term;
    batch->cluster_id = node->cluster_id;
    batch->is_settled = asks_status && sdb__group_is_settled(replica);
    batch->has_waiters = batch->is_full = replica->has_work = false;
    choose_batch_time(replica);
    batch->wait = (struct node_wait){.done = after_batch_commit, .context = replica};
    sdb__node_commit(replica->node, run_group_batch, &batch->wait);
}

static void run_queue(void *context)
{
    struct group_replica *replica = context;

    if (replica->batch.catalog || link_is_alone(&replica->queue)) return;
    (void)sdb__shard_host_catalog(replica->host);
    if (check_leader(replica) == SDB_OK && check_nothing_pending(replica) == SDB_OK)
        start_batch(replica);
    else
        answer_all(replica, &replica->queue, SDB_READONLY);
}

void sdb__group_wake(struct group_replica *replica)
{
    replica->has_work = !link_is_alone(&replica->queue);
    if (!replica->has_work) return;
    if (check_leader(replica) != SDB_OK) answer_all(replica, &replica->queue, SDB_READONLY);
    else sdb__loop_defer(replica->host->loop, &replica->batch_task);
}

/* What it reads is committed, so it needs no batch. */
static void answer_export(struct group_replica *replica, const struct peer_node *from,
                          const struct shard_message *message)
{
    struct text_writer ops = {.allocator = replica->host->allocator}, reply = {0};

    sdb__shard_write_reply(replica->host, message->call,
                           sdb__group_export(replica->node, message, &ops), &reply);
    writer_done(&ops);
    if (!reply.failed) sdb__shard_send_reply(replica->host, from, written_bytes(&reply));
    writer_done(&reply);
}

static void hold_for_request(struct group_replica *replica, struct request *request)
{
    struct expiry_clock *clock = &replica->db->expiry;

    request->arrived_ms = sdb__expiry_start_ms(clock);
    if (!replica->hold.is_active)
        sdb__expiry_hold(clock, &replica->hold, request->arrived_ms, UINT64_MAX);
}

sdb_status sdb__group_submit(struct group_replica *replica, const struct peer_node *from,
                             const struct shard_message *message, sdb_slice bytes)
{
    const bool goes_first = is_second_phase(message);
    const size_t share = goes_first ? 2 : 1; /* waiters must not keep out what they wait for */
    struct request *request;

    TRY(check_leader(replica));
    if (message->type >= SHARD_COPY) {
        answer_export(replica, from, message);
        return SDB_OK;
    }
    if (replica->queued_count >= share * MAX_QUEUED ||
        replica->queued_bytes >= share * MAX_QUEUED_BYTES)
        return FAIL(SDB_BUSY, "its queue has reached %d requests or %d bytes", MAX_QUEUED,
                    MAX_QUEUED_BYTES);
    request = sdb__mem_alloc(replica->host->allocator, sizeof *request + bytes.size);
    if (!request) return FAIL(SDB_NOMEM, "its leader is out of memory");
    *request = (struct request){.from = *from, .arrived_ns = host_now_ns(replica->host),
                                .first_sequence = UINT64_MAX, .arrived_ms = UINT64_MAX,
                                .size = bytes.size, .reply.allocator = replica->host->allocator};
    memcpy(request->bytes, bytes.data, bytes.size);
    (void)sdb__shard_read_message((sdb_slice){request->bytes, bytes.size}, &request->message);
    if (message->type <= SHARD_DECIDE) hold_for_request(replica, request);
    replica->queued_count++;
    replica->queued_bytes += bytes.size;
    link_append(goes_first ? replica->queue.next : &replica->queue, &request->link);
    if (!goes_first || replica->has_waiters) sdb__group_wake(replica);
    return SDB_OK;
}

void sdb__group_batch_init(struct group_replica *replica)
{
    link_init(&replica->queue);
    link_init(&replica->batch.pending);
    link_init(&replica->batch.members);
    replica->batch_task = (struct net_task){.run = run_queue, .context = replica};
}
