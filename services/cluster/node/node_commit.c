/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_commit.c: commits for the loop's thread.
 *
 * The apply worker runs and validates the transaction, which may read the disk and takes the commit
 * lock. The outcome comes from there too, when the entry is applied.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/priority.h"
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
    struct list_link *queue = &node->shared.commits;
    struct node_wait *wait = NULL;

    (void)pthread_mutex_lock(&node->shared.lock);
    if (!link_is_alone(queue)) wait = CONTAINER_OF(queue->next, struct node_wait, link);
    if (wait && wait->deadline_ns > until_ns) wait = NULL;
    if (wait) link_remove(&wait->link);
    (void)pthread_mutex_unlock(&node->shared.lock);
    return wait;
}

/* The wait's `index` is the term in which this member led when the commit was asked for, or 0. */
static sdb_status run_and_propose(const struct raft_node *node, struct node_wait *wait)
{
    sdb_txn *txn = NULL;
    sdb_status status;

    if (wait->index != node->apply.role_term)
        return FAIL(SDB_READONLY, "the leader has changed; the write was not committed");
    TRY(sdb_txn_begin(node->options.db, SDB_TXN_WRITE, &txn));
    status = wait->run(wait->context, txn);
    if (status != SDB_OK || !sdb__txn_has_changed(txn)) {
        sdb_txn_abort(txn);
        return status == SDB_OK ? SDB_END : status;
    }
    assert(!txn->hooks);
    status = sdb_txn_commit_async(txn, on_outcome, wait);
    if (status != SDB_END) on_outcome(wait, status);
    return SDB_OK;
}

static sdb_status propose_commits(void *context)
{
    const bool ignored = sdb__priority_ignore(true); /* its holder's commit needs this thread */

    for (struct node_wait *wait; (wait = take_commit(context, UINT64_MAX)) != NULL;) {
        const sdb_status status = run_and_propose(context, wait);

        if (status != SDB_OK) on_outcome(wait, status);
    }
    (void)sdb__priority_ignore(ignored);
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

static sdb_status refuse_commit(const struct raft_node *node)
{
    if (node->is_halted) return FAIL(SDB_READONLY, "%s", node->status.error);
    return FAIL(SDB_BUSY, "not committed: this member is still applying earlier commits");
}

void sdb__node_commit(struct raft_node *node, sdb_status (*run)(void *context, sdb_txn *txn),
                      struct node_wait *wait)
{
    wait->node = node;
    if (node->is_halted) {
        on_outcome(wait, refuse_commit(node));
        node_schedule(node);
        return;
    }
    wait->run = run;
    wait->index = node->apply.leading_term;
    wait->deadline_ns = node_now_ns(node) + node->options.request_timeout_ms * NET_MS;
    (void)pthread_mutex_lock(&node->shared.lock);
    link_append(&node->shared.commits, &wait->link);
    (void)pthread_mutex_unlock(&node->shared.lock);
    if (node->commit_job.is_active) return;
    node->commit_job =
        (struct node_job){.run = propose_commits, .done = after_proposals, .context = node};
    sdb__node_worker_submit(&node->apply_worker, &node->commit_job);
}

void sdb__node_commits_expire(struct raft_node *node, uint64_t grace_ns)
{
    const uint64_t now_ns = node_now_ns(node);
    uint64_t until_ns = now_ns > grace_ns ? now_ns - grace_ns : 0;

    if (node->is_halted) until_ns = UINT64_MAX;
    for (struct node_wait *wait; (wait = take_commit(node, until_ns)) != NULL;)
        on_outcome(wait, refuse_commit(node));
}
