/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_stop.c: stops and frees a node.
 *
 * Halting ends its part in the group, and does not wait. Closing waits for its workers and writes
 * its files, so only the final stop does that on the loop. A further group is closed on a worker of
 * its owner, and another node that ends by itself on a worker of its own.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

static sdb_status record_removal(struct raft_node *node)
{
    const struct raft_log_base base = sdb__raft_log_base(node->storage.log);
    struct node_metadata metadata;

    TRY(sdb__node_metadata_decode(base.metadata, &metadata));
    metadata.is_removed = true;
    return sdb__node_store_base(node, (sdb_position){base.term, base.index}, &metadata, true);
}

/* The files are consistent without any of this, so a failure is only logged. */
static sdb_status leave_files(struct raft_node *node)
{
    /* A failed start leaves an ordinary database, unless it got as far as a log on disk. */
    if (!node->storage.log)
        return node->replication && !node->join.label && !sdb__node_exists(node->options.db)
                   ? sdb_replication_detach(node->options.db) : SDB_OK;
    /* The owner of a further group deletes its files. After a crash, it learns of this again. */
    if ((node->status.state == NODE_REMOVED || node->is_rolled_back) && !node->options.send)
        return record_removal(node);
    return node->status.state == NODE_STOPPED ? sdb__raft_log_seal(node->storage.log) : SDB_OK;
}

/* A node that was never started has no waits or timers, so any thread may halt it. */
static void halt_member(struct raft_node *node)
{
    if (node->is_halted) return;
    node->is_halted = true;
    node->status.leader = 0;
    sdb__node_drop_proposals(node);
    sdb__timer_stop(node->loop, &node->core_timer);
    sdb__timer_stop(node->loop, &node->tick_timer);
    sdb__timer_stop(node->loop, &node->notice_timer);
    if (node->status.state == NODE_FAILED) sdb__node_close_channels(node); /* a quick failover */
    sdb__node_worker_cancel(&node->log_worker);
    sdb__node_worker_cancel(&node->apply_worker);
    sdb__node_worker_cancel(&node->copy_worker);
    sdb__node_worker_cancel(&node->read_worker);
}

void sdb__node_close(struct raft_node *node)
{
    assert(node->is_halted);
    if (node->is_closed) return;
    node->is_closed = true;
    sdb__keepalive_stop(node->keepalive);
    sdb__node_worker_join(&node->log_worker);
    sdb__node_worker_join(&node->apply_worker);
    sdb__node_worker_join(&node->copy_worker);
    sdb__node_worker_join(&node->read_worker);
    sdb__node_unspool_done(node);
    sdb_transfer_close(node->source.transfer);
    sdb_transfer_close(node->receiver.transfer);
    for (size_t i = 0; i < NODE_MAX_READERS; i++) sdb_transfer_close(node->readers[i].transfer);
    sdb_replication_close(node->replication);
    if (leave_files(node) != SDB_OK)
        sdb__node_log(node, NODE_LOG_WARN, "while stopping: %s", sdb_errmsg());
}

static sdb_status close_halted(void *node)
{
    sdb__node_close(node);
    return SDB_OK;
}

/* The step calls back the commits that were pending. */
static void after_halted_close(void *node, sdb_status status)
{
    (void)status;
    node_schedule(node);
}

void sdb__node_halt(struct raft_node *node)
{
    if (node->is_halted) return;
    halt_member(node);
    sdb__node_waits_expire(node);
    if (node->options.send) return;
    if (!node->options.has_no_threads &&
        sdb__node_worker_start_thread(&node->close_worker, "sdb-raft-close") != SDB_OK) {
        sdb__node_warn(node, "pending commits end only with their timeout");
        return;
    }
    node->close_job = (struct node_job){close_halted, after_halted_close, .context = node};
    sdb__node_worker_submit(&node->close_worker, &node->close_job);
}

void sdb__node_begin_stop(struct raft_node *node)
{
    if (!node) return;
    if (node_is_live(node))
        sdb__node_end(node, NODE_STOPPED, FAIL(SDB_CANCELLED, "this member has stopped"));
    halt_member(node);
    sdb__node_waits_expire(node);
    sdb__node_close_channels(node);
    node->has_changed = false;
    sdb__loop_undefer(node->loop, &node->step_task);
    sdb__node_waits_run(node);
}

void sdb__node_stop(struct raft_node *node)
{
    if (!node) return;
    sdb__node_begin_stop(node);
    sdb__node_worker_stop(&node->close_worker);
    sdb__node_close(node);
    sdb__node_waits_run(node);
}

void sdb__node_free(struct raft_node *node)
{
    const sdb_allocator *allocator;

    if (!node) return;
    allocator = node->allocator;
    if (node_is_live(node)) node->status.state = NODE_STOPPED;
    halt_member(node);
    sdb__node_close(node);
    sdb_raft_free(node->raft);
    sdb__raft_log_close(node->storage.log);
    sdb__buffer_done(allocator, &node->header);
    sdb__buffer_done(allocator, &node->encoded);
    sdb__buffer_done(allocator, &node->storage.gathering.items);
    sdb__buffer_done(allocator, &node->storage.writing.items);
    sdb__buffer_done(allocator, &node->apply.gathering);
    sdb__buffer_done(allocator, &node->apply.applying);
    sdb__buffer_done(allocator, &node->receiver.chunk);
    sdb__buffer_done(allocator, &node->receiver.message);
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++)
        sdb__buffer_done(allocator, &node->source.senders[i].chunk);
    for (size_t i = 0; i < NODE_MAX_READERS; i++)
        sdb__buffer_done(allocator, &node->readers[i].chunk);
    for (size_t i = 0; i < NODE_MAX_WINDOWS; i++)
        sdb__buffer_done(allocator, &node->windows[i].items);
    (void)pthread_mutex_destroy(&node->storage.read_lock);
    sdb__node_spool_done(&node->shared.spool);
    (void)pthread_mutex_destroy(&node->shared.lock);
    sdb__mem_free(allocator, node);
}
