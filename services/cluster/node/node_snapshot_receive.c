/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_snapshot_receive.c: receives a copy of the leader's database, and installs it.
 *
 * The database gets the snapshot before the core hears of it. That is safe, because the copy holds
 * only committed state and is installed only if it is newer. A crash in between leaves a database
 * that is ahead of its log, and which skips the entries that it has.
 */
#include <stdatomic.h>

#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

static void reply(struct raft_node *node, const struct peer_node *to, uint64_t id,
                  enum snapshot_result result, uint64_t offset)
{
    (void)sdb__node_send(node, to,
                         (struct node_message){.type = MESSAGE_SNAPSHOT_REPLY, .id = id,
                                               .code = (uint8_t)result, .offset = offset});
}

/* ---- On the workers ---- */

static void close_transfer(struct snapshot_receiver *receiver)
{
    sdb_transfer_close(receiver->transfer);
    receiver->transfer = NULL;
}

static bool is_needed(const struct raft_node *node)
{
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(node->replication, &info);
    return node->receiver.is_forced || info.applied.index < node->receiver.index;
}

static sdb_status open_transfer(void *context)
{
    struct raft_node *node = context;
    struct snapshot_receiver *receiver = &node->receiver;

    close_transfer(receiver);
    receiver->offset = receiver->bytes;
    if (!is_needed(node)) return SDB_OK;
    return sdb_transfer_receive(node->replication, receiver->id, receiver->bytes,
                                &receiver->offset, &receiver->transfer);
}

static sdb_status write_chunk(void *context)
{
    struct snapshot_receiver *receiver = &((struct raft_node *)context)->receiver;

    TRY(sdb_transfer_write(receiver->transfer, receiver->offset,
                           (sdb_slice){receiver->chunk.data, receiver->chunk.size}));
    receiver->offset += receiver->chunk.size;
    return SDB_OK;
}

/* It runs on the apply worker, so that no entry is applied between the check and the install. */
static sdb_status install(void *context)
{
    struct raft_node *node = context;
    struct snapshot_receiver *receiver = &node->receiver;
    sdb_status status = SDB_OK;
    sdb_position position;

    if (receiver->transfer && is_needed(node)) {
        status = sdb_transfer_install(receiver->transfer);
        receiver->has_installed |= status == SDB_OK;
    }
    close_transfer(receiver);
    TRY(status);
    if (node->apply.observer) node->apply.observer(node->apply.observer_context);
    TRY(sdb_replication_sync(node->replication, &position));
    if (position.index >= receiver->index) return SDB_OK;
    return FAIL(SDB_CORRUPT, "it is older than its description");
}

/* ---- On the loop ---- */

static void submit(struct raft_node *node, struct node_worker *worker,
                   sdb_status (*run)(void *context), void (*done)(void *context, sdb_status status))
{
    node->receiver.job = (struct node_job){.run = run, .done = done, .context = node};
    sdb__node_worker_submit(worker, &node->receiver.job);
}

bool sdb__node_is_installing(const struct raft_node *node)
{
    return node->receiver.job.is_active && node->receiver.job.run == install;
}

/* After a passing failure the leader offers the same copy again, and the transfer resumes. */
static void on_failure(struct raft_node *node, sdb_status status)
{
    struct snapshot_receiver *receiver = &node->receiver;

    if (status == SDB_IO || status == SDB_FULL || status == SDB_WRONG_KEY) {
        sdb__node_end(node, NODE_FAILED, sdb__status_add(status, "cannot store a snapshot"));
        return;
    }
    sdb__node_warn(node, "cannot store a snapshot");
    if (status != SDB_LIMIT && status != SDB_NOMEM)
        reply(node, &receiver->from, receiver->id, SNAPSHOT_FAILED, 0);
    receiver->id = 0;
}

static void on_installed(void *context, sdb_status status)
{
    struct raft_node *node = context;
    struct snapshot_receiver *receiver = &node->receiver;
    sdb_raft_message message;

    node_schedule(node);
    sdb__buffer_done(node->allocator, &receiver->chunk);
    if (status == SDB_OK)
        status = sdb_raft_decode(
            node->raft, (sdb_slice){receiver->message.data, receiver->message.size}, &message);
    if (status == SDB_OK) status = sdb_raft_step(node->raft, node_now_ms(node), &message);
    if (status != SDB_OK) {
        on_failure(node, status);
        return;
    }
    receiver->stepped_table = receiver->table;
    node->status.snapshots_received++;
    atomic_store(&node->requests.last_restore_ms, sdb__loop_unix_ns(node->loop) / NET_MS);
    sdb__node_log(node, NODE_LOG_INFO, "installed a snapshot of %" PRIu64 " bytes at index "
                  "%" PRIu64, receiver->bytes, receiver->index);
    reply(node, &receiver->from, receiver->id, SNAPSHOT_INSTALLED, 0);
    receiver->id = 0;
}

static void on_stored(void *context, sdb_status status)
{
    struct raft_node *node = context;
    const struct snapshot_receiver *receiver = &node->receiver;

    if (status != SDB_OK)
        on_failure(node, status);
    else if (receiver->offset < receiver->bytes)
        reply(node, &receiver->from, receiver->id, SNAPSHOT_CONTINUE, receiver->offset);
    else
        submit(node, &node->apply_worker, install, on_installed);
}

static sdb_status check_offer(struct raft_node *node, const struct peer_node *from,
                              const struct node_message *offer, uint64_t *out_index)
{
    const sdb_raft_info core = node_core(node);
    sdb_raft_message message;

    TRY(sdb_raft_decode(node->raft, offer->data, &message));
    if (message.type != SDB_RAFT_SNAPSHOT || message.from != from->id ||
        message.to != node->status.id || offer->table->index > message.snapshot->index ||
        sdb__member_table_find(offer->table, node->status.id) == offer->table->count)
        return FAIL(SDB_INVALID, "it is not for this member");
    if (message.term < core.term || core.role == SDB_RAFT_LEADER)
        return FAIL(SDB_INVALID, "its sender is no longer the leader");
    *out_index = message.snapshot->index;
    return SDB_OK;
}

void sdb__node_on_snapshot_offer(struct raft_node *node, const struct peer_node *from,
                                 const struct node_message *message)
{
    struct snapshot_receiver *receiver = &node->receiver;
    uint64_t index = 0;

    if (check_offer(node, from, message, &index) != SDB_OK) {
        sdb__node_warn(node, "refused a snapshot");
        reply(node, from, message->id, SNAPSHOT_FAILED, 0);
        return;
    }
    if (receiver->job.is_active) {
        reply(node, from, message->id, SNAPSHOT_BUSY, 0);
        return;
    }
    receiver->message.size = 0;
    if (sdb__buffer_append(node->allocator, &receiver->message, message->data.data,
                           message->data.size) != SDB_OK) {
        receiver->id = 0;
        return;
    }
    receiver->from = *from;
    receiver->table = *message->table;
    receiver->index = index;
    /* The core ignores a snapshot whose term has ended during the transfer. */
    receiver->is_forced = node_core(node).compacted_index == 0 && !receiver->has_installed;
    if (receiver->id == message->id && receiver->bytes == message->offset) {
        on_stored(node, SDB_OK);
        return;
    }
    receiver->id = message->id;
    receiver->bytes = message->offset;
    submit(node, &node->copy_worker, open_transfer, on_stored);
}

/* A chunk that does not fit gets no reply, so that a repeated request does not double the rest. */
void sdb__node_on_snapshot_chunk(struct raft_node *node, const struct node_message *message)
{
    struct snapshot_receiver *receiver = &node->receiver;

    if (receiver->job.is_active || message->id != receiver->id ||
        message->offset != receiver->offset ||
        message->data.size > receiver->bytes - receiver->offset)
        return;
    receiver->chunk.size = 0;
    if (sdb__buffer_append(node->allocator, &receiver->chunk, message->data.data,
                           message->data.size) == SDB_OK)
        submit(node, &node->copy_worker, write_chunk, on_stored);
}
