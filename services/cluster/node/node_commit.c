/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_commit.c: commits for the loop's thread.
 *
 * Validating a transaction takes the commit lock and may read the disk, so the apply worker does
 * that. The outcome comes from there too, when the entry is applied.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_state.h"
#include "services/cluster/node/node_state.h"

static void on_outcome(void *context, sdb_status status)
{
    struct node_wait *wait = context;

    sdb__node_finish_wait(wait->node, wait, status);
}

/* Takes the oldest queued commit, unless its deadline is after `until_ns`. */
static struct node_wait *take_commit(struct raft_node *node, uint64_t until_ns)
{
    struct net_link *queue = &node->shared.commits;
    struct node_wait *wait = NULL;

    (void)pthread_mutex_lock(&node->shared.lock);
    if (!link_is_alone(queue)) wait = NET_CONTAINER(queue->next, struct node_wait, link);
    if (wait && wait->deadline_ns > until_ns) wait = NULL;
    if (wait) link_remove(&wait->link);
    (void)pthread_mutex_unlock(&node->shared.lock);
    return wait;
}

static sdb_status propose_commits(void *context)
{
    for (struct node_wait *wait; (wait = take_commit(context, UINT64_MAX)) != NULL;) {
        const sdb_status status = sdb_txn_commit_async(wait->txn, on_outcome, wait);

        if (status != SDB_END) on_outcome(wait, status);
    }
    return SDB_OK;
}

static void after_proposals(void *context, sdb_status status)
{
    struct raft_node *node = context;
    bool has_more;

    (void)status;
    (void)pthread_mutex_lock(&node->shared.lock);
    has_more = !link_is_alone(&node->shared.commits);
    (void)pthread_mutex_unlock(&node->shared.lock);
    if (has_more) sdb__node_worker_submit(&node->apply_worker, &node->commit_job);
    node_schedule(node);
}

static sdb_status refuse_commit(const struct raft_node *node, sdb_txn *txn)
{
    sdb_txn_abort(txn);
    if (node->is_halted) return FAIL(SDB_READONLY, "%s", node->status.error);
    return FAIL(SDB_BUSY, "not committed: this member is still applying earlier commits");
}

sdb_status sdb__node_commit(struct raft_node *node, sdb_txn *txn, struct node_wait *wait)
{
    assert(!txn->hooks);
    if (!sdb__txn_has_changed(txn)) {
        TRY(sdb_txn_commit(txn));
        return SDB_END;
    }
    if (node->is_halted) return refuse_commit(node, txn);
    wait->node = node;
    wait->txn = txn;
    wait->deadline_ns = node_now_ns(node) + node->options.request_timeout_ms * NET_MS;
    (void)pthread_mutex_lock(&node->shared.lock);
    link_append(&node->shared.commits, &wait->link);
    (void)pthread_mutex_unlock(&node->shared.lock);
    if (node->commit_job.is_active) return SDB_OK;
    node->commit_job =
        (struct node_job){.run = propose_commits, .done = after_proposals, .context = node};
    sdb__node_worker_submit(&node->apply_worker, &node->commit_job);
    return SDB_OK;
}

void sdb__node_commits_expire(struct raft_node *node, uint64_t grace_ns)
{
    const uint64_t now_ns = node_now_ns(node);
    uint64_t until_ns = now_ns > grace_ns ? now_ns - grace_ns : 0;

    if (node->is_halted) until_ns = UINT64_MAX;
    for (struct node_wait *wait; (wait = take_commit(node, until_ns)) != NULL;)
        on_outcome(wait, refuse_commit(node, wait->txn));
}
