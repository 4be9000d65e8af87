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
 * A batch that would wait for the disk is undone and repeated. It does not grow
 * then, or new requests could keep it from ever finishing. If it keeps needing the disk, a worker
 * makes a dry run (engine/pager/held_reads.h) with copies of its requests and of the catalog.
 *
 * A batch takes its time from the host's hybrid clock before it runs, so its replies can carry
 * that.
 */
#include <assert.h>
#include <sdb/replication.h>
#include <stdio.h>

#include "index/kv/replication/replication_time.h"
#include "services/core/write_batch.h"
#include "services/cluster/shard/host_state.h"

enum { BATCH_BYTES = 256 * 1024, MAX_QUEUED = 8192, MAX_QUEUED_BYTES = 64 * 1024 * 1024 };

struct request {
    struct net_link link;
    struct peer_node from;
    struct shard_message message;
    uint64_t arrived_ns, first_sequence;
    struct text_writer reply;
    size_t size;
    uint8_t bytes[];
};

static struct request *request_of(struct net_link *link)
{
    return NET_CONTAINER(link, struct request, link);
}

/* Sends the stored replies, or else `status` and sdb_errmsg(). */
static void answer_all(struct group_replica *replica, struct net_link *list, sdb_status status)
{
    struct net_link taken, *link;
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
}

static sdb_status check_leader(const struct group_replica *replica)
{
    if (!replica->is_stopped && sdb__node_status(replica->node)->is_writable &&
        replica_is_recognized(replica))
        return SDB_OK;
    return FAIL(SDB_READONLY, "it has no leader");
}

sdb_status sdb__group_rows(const struct group_replica *replica, sdb_keyspace **out_rows)
{
    return sdb_keyspace_open(replica->db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, out_rows);
}

/* Returns SDB_END if the request goes on waiting. */
static sdb_status run_request(struct group_replica *replica, struct group_store *store,
                              struct request *request)
{
    struct shard_host *host = replica->host;
    const sdb_status status =
        sdb__group_store_run(store, &request->message, &request->first_sequence);

    if (status != SDB_END) TRY(status);
    else if (host_now_ns(host) - request->arrived_ns < host_election_ns(host) / 2) return SDB_END;
    else store->reply = sdb__shard_failure(FAIL(SDB_BUSY, "a transaction holds a lock on a key"));
    if (request->message.type == SHARD_STATUS) {
        store->reply.version = sdb__node_status(replica->node)->cluster_id;
        store->reply.flags = sdb__group_is_settled(replica) ? SHARD_SETTLED : 0;
    }
    if (request->message.type == SHARD_MARK) {
        store->reply.version = sdb__node_status(replica->node)->cluster_id;
        store->reply.number = replica->applied_index;
    }
    sdb__shard_write_reply(host, request->message.call, store->reply, &request->reply);
    return request->reply.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status run_requests(struct group_replica *replica, struct group_store *store)
{
    const uint64_t term = sdb__node_status(replica->node)->term;
    struct net_link *at = replica->queue.next;
    size_t bytes = 0, count = 0;

    TRY(sdb__group_store_begin(store));
    if (replica->batch_term != term) replica->inherited_sequence = store->state.sequence;
    store->inherited_sequence = replica->inherited_sequence;
    store->term = replica->batch_term = term;
    replica->has_waiters = false;
    while (at != &replica->queue && bytes < BATCH_BYTES && store->rows_examined < PAGE_ROWS) {
        struct request *request = request_of(at);
        /* A mark's entry has nothing else, so that an archive can tell that the group is idle. */
        const bool is_alone = request->message.type == SHARD_MARK && request->message.number;

        if (is_alone && !link_is_alone(&replica->batch)) break;
        const sdb_status status = run_request(replica, store, request);

        at = at->next;
        replica->has_waiters |= status == SDB_END;
        if (status == SDB_END) continue;
        TRY(status);
        link_remove(&request->link);
        link_append(&replica->batch, &request->link);
        bytes += request->size + request->reply.buffer.size + store->intent.buffer.size;
        if (is_alone || ++count == replica->repeated_count) break;
    }
    replica->has_work = at != &replica->queue;
    return SDB_OK;
}

/* A batch must see every earlier one, so none runs while one that timed out may still commit. */
static sdb_status check_nothing_pending(struct group_replica *replica)
{
    sdb_replication_info info = {.size = sizeof info};

    if (replica->is_in_doubt) sdb_replication_stat(sdb_replication_of(replica->db), &info);
    replica->is_in_doubt = info.pending_commits != 0;
    return replica->is_in_doubt ? FAIL(SDB_BUSY, "no quorum has confirmed a write") : SDB_OK;
}

static void end_batch(void *context, sdb_status status)
{
    struct group_replica *replica = context;

    if (status == SDB_OK && replica->is_confirming &&
        sdb__node_status(replica->node)->term != replica->batch_term)
        status = FAIL(SDB_READONLY, "its leader has changed");
    if (status != SDB_OK) {
        replica->is_in_doubt = !replica->is_confirming && sdb__outcome_is_unknown(status);
        status = replica->is_in_doubt ? SDB_IN_DOUBT : SDB_READONLY;
    }
    answer_all(replica, &replica->batch, status);
    if (replica->has_work) sdb__group_wake(replica);
}

static void choose_batch_time(struct group_replica *replica)
{
    sdb_replication *replication = sdb_replication_of(replica->db);
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(replication, &info);
    replica->applied_index = info.applied.index;
    sdb__replication_set_time(replication, sdb__shard_advance_clock(replica->host, info.time_ms),
                              true);
}

static void requeue_batch(struct group_replica *replica)
{
    struct net_link *front = replica->queue.next;
    size_t count = 0;

    for (struct net_link *link; (link = link_pop(&replica->batch)) != NULL; count++) {
        writer_reset(&request_of(link)->reply);
        link_append(front, link);
    }
    if (count) replica->repeated_count = count;
}

struct dry_batch {
    sdb_db *db;
    struct group_store store;
    struct text_writer catalog, requests;
};

static sdb_status run_dry_requests(struct group_store *store, sdb_slice requests)
{
    struct field_reader in = {.rest = requests};
    size_t bytes = 0;

    TRY(sdb__group_store_begin(store));
    while (in.rest.size && bytes < BATCH_BYTES && store->rows_examined < PAGE_ROWS) {
        uint64_t first_sequence = sdb__shard_read_number(&in, UINT64_MAX);
        const sdb_slice request = sdb__shard_read_bytes(&in, in.rest.size);
        struct shard_message message;
        sdb_status status;

        assert(!in.failed);
        (void)sdb__shard_read_message(request, &message);
        status = sdb__group_store_run(store, &message, &first_sequence);
        if (status != SDB_END) TRY(status);
        bytes += store->results.buffer.size + store->intent.buffer.size;
    }
    return SDB_OK;
}

static void run_dry_batch(void *context)
{
    struct dry_batch *dry = context;
    struct group_store *store = &dry->store;

    if (sdb__shard_catalog_decode(dry->catalog.allocator, written_bytes(&dry->catalog),
                                  &store->catalog) != SDB_OK)
        return;
    if (sdb_txn_begin(dry->db, SDB_TXN_WRITE, &store->txn) == SDB_OK) {
        (void)sdb__group_store_end(store, run_dry_requests(store, written_bytes(&dry->requests)));
        sdb_txn_abort(store->txn);
    }
    sdb__shard_catalog_free(store->catalog);
}

static void free_dry_batch(void *context)
{
    struct dry_batch *dry = context;
    const sdb_allocator *allocator = dry->catalog.allocator;

    writer_done(&dry->catalog);
    writer_done(&dry->requests);
    sdb__mem_free(allocator, dry);
}

/* Without memory, it leaves that to the next attempt. */
static void offer_dry_batch(struct group_replica *replica, const struct group_store *store)
{
    const sdb_allocator *allocator = replica->host->allocator;
    struct dry_batch *dry = sdb__mem_alloc(allocator, sizeof *dry);

    if (!dry) return;
    *dry = (struct dry_batch){replica->db,
                              {.rows = store->rows, .group = store->group, .term = store->term},
                              .catalog.allocator = allocator, .requests.allocator = allocator};
    sdb__shard_catalog_encode(store->catalog, &dry->catalog);
    for (struct net_link *at = replica->batch.next; at != &replica->batch; at = at->next) {
        const struct request *request = request_of(at);

        sdb__shard_write_number(&dry->requests, request->first_sequence);
        sdb__shard_write_bytes(&dry->requests, (sdb_slice){request->bytes, request->size});
    }
    if (dry->catalog.failed || dry->requests.failed) free_dry_batch(dry);
    else sdb__dry_run_offer((struct dry_run){run_dry_batch, free_dry_batch, dry});
}

/* Sets *out_commit to the result of sdb__node_commit, if the batch gets that far. */
static sdb_status propose_batch(struct group_replica *replica, struct group_store *store,
                                sdb_status *out_commit)
{
    sdb_status status;

    TRY(sdb_txn_begin(replica->db, SDB_TXN_WRITE, &store->txn));
    choose_batch_time(replica);
    status = sdb__group_store_end(store, run_requests(replica, store));
    if (status != SDB_OK || link_is_alone(&replica->batch) || replica->host->attempt.has_refused) {
        sdb_txn_abort(store->txn);
        if (sdb__dry_run_is_due()) offer_dry_batch(replica, store);
        return status == SDB_NOMEM ? FAIL(status, "its leader is out of memory") : status;
    }
    replica->batch_wait = (struct node_wait){.done = end_batch, .context = replica};
    *out_commit = sdb__node_commit(replica->node, store->txn, &replica->batch_wait);
    replica->is_confirming = *out_commit == SDB_END;
    return SDB_OK;
}

static sdb_status start_batch(struct group_replica *replica)
{
    struct group_store store = {.catalog = sdb__shard_host_catalog(replica->host),
                                .group = replica->group};
    sdb_status status, commit = SDB_OK;

    TRY(check_leader(replica));
    TRY(check_nothing_pending(replica));
    TRY(sdb__group_rows(replica, &store.rows));
    sdb__group_reads_try(&replica->batch_reads);
    status = propose_batch(replica, &store, &commit);
    if (sdb__group_reads_postpone(&replica->batch_reads)) {
        requeue_batch(replica);
        return SDB_OK;
    }
    replica->repeated_count = 0;
    if (commit == SDB_END) sdb__node_read_barrier(replica->node, &replica->batch_wait);
    else if (commit != SDB_OK) end_batch(replica, commit);
    return status;
}

static void run_queue(void *context)
{
    struct group_replica *replica = context;

    if (!link_is_alone(&replica->batch) || link_is_alone(&replica->queue) ||
        group_reads_are_waiting(&replica->batch_reads) || start_batch(replica) == SDB_OK)
        return;
    answer_all(replica, &replica->batch, SDB_READONLY);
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

sdb_status sdb__group_submit(struct group_replica *replica, const struct peer_node *from,
                             const struct shard_message *message, sdb_slice bytes)
{
    const bool is_second_phase = message->type >= SHARD_COMMIT && message->type <= SHARD_FORGET;
    const size_t share = is_second_phase ? 2 : 1; /* waiters must not keep out what they wait for */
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
                                .first_sequence = UINT64_MAX, .size = bytes.size};
    memcpy(request->bytes, bytes.data, bytes.size);
    (void)sdb__shard_read_message((sdb_slice){request->bytes, bytes.size}, &request->message);
    replica->queued_count++;
    replica->queued_bytes += bytes.size;
    link_append(is_second_phase ? replica->queue.next : &replica->queue, &request->link);
    if (!is_second_phase || replica->has_waiters) sdb__group_wake(replica);
    return SDB_OK;
}

void sdb__group_batch_init(struct group_replica *replica)
{
    link_init(&replica->queue);
    link_init(&replica->batch);
    replica->batch_task = (struct net_task){.run = run_queue, .context = replica};
}
