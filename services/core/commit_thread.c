/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_thread.c: commits the loop's write batch, so that the loop never waits for the commit
 * lock or the log.
 *
 * It takes one transaction at a time. It also syncs, which saves a hand-over to the sync thread.
 * A commit that needs no sync and changes only memory costs less than the hand-over to this thread,
 * so the loop tries it itself. A second committer takes the solo writes (write_batch.c).
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/txn/loop_commit.h"
#include "services/core/loop_reads.h"
#include "services/core/server_parts.h"

static void commit_and_sync(struct committer *committer, sdb_txn *txn)
{
    sdb_server *server = committer->server;

    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    committer->status = sdb__commit_unless_blocked(txn, &committer->was_blocked);
    committer->is_committed = committer->status == SDB_OK;
    if (committer->is_committed && committer->syncs) committer->status = sdb__sync_log(server);
    if (committer->status != SDB_OK)
        (void)snprintf(committer->message, sizeof committer->message, "%s", sdb_errmsg());
}

static void *run_committer(void *context)
{
    struct committer *committer = context;
    sdb_server *server = committer->server;

    sdb__thread_introduce("sdb-commit", false);
    sdb__commit_set_publication_hook(committer->hook);
    for (;;) {
        sdb_txn *txn;

        (void)pthread_mutex_lock(&committer->lock);
        while (!committer->txn && !committer->is_stopping)
            (void)pthread_cond_wait(&committer->wake, &committer->lock);
        txn = committer->txn;
        committer->txn = NULL;
        (void)pthread_mutex_unlock(&committer->lock);
        if (!txn) return NULL;
        commit_and_sync(committer, txn);
        sdb__loop_post(server->loop, &committer->finish_task);
    }
}

static void finish_commit(void *context)
{
    struct committer *committer = context;
    sdb_server *server = committer->server;
    struct durable_wait *wait = committer->wait;

    committer->wait = NULL;
    wait->next = NULL;
    if (committer->is_committed && committer->syncs)
        sdb__durable_finish(server, wait, committer->status, committer->message);
    else if (committer->is_committed && server->syncs_commits)
        sdb__durable_wait(server, wait);
    else
        sdb__waits_complete(wait, committer->status, committer->message);
}

void sdb__commit_submit(struct committer *committer, sdb_txn *txn, struct durable_wait *wait)
{
    sdb_server *server = committer->server;

    assert(!committer->wait);
    committer->wait = wait;
    committer->syncs = server->syncs_commits && server->parts->syncer.mode == SYNC_ALWAYS;
    committer->finish_task = (struct net_task){.run = finish_commit, .context = committer};
    if (!committer->was_refused && !server->syncs_commits && sdb__commit_is_quick(txn)) {
        sdb__reads_begin(server, 0);
        server->parts->reads.no_wait.covers_commit = true;
        commit_and_sync(committer, txn);
        committer->was_refused = sdb__reads_end(server) != READS_DONE && !committer->is_committed;
        sdb__loop_defer(server->loop, &committer->finish_task);
        return;
    }
    committer->was_refused = false;
    if (!committer->has_thread) {
        commit_and_sync(committer, txn);
        sdb__loop_post(server->loop, &committer->finish_task);
        return;
    }
    (void)pthread_mutex_lock(&committer->lock);
    committer->txn = txn;
    (void)pthread_mutex_unlock(&committer->lock);
    (void)pthread_cond_signal(&committer->wake);
}

sdb_status sdb__committer_init(sdb_server *server, struct committer *committer)
{
    committer->server = server;
    if (server->parts->leadership.replicator->commit) return SDB_OK;
    if (!sdb__cond_init(&committer->wake)) return sdb__thread_fail("committing writes");
    (void)pthread_mutex_init(&committer->lock, NULL);
    committer->has_thread = sdb__thread_start(&committer->thread, run_committer, committer);
    if (committer->has_thread) return SDB_OK;
    (void)pthread_cond_destroy(&committer->wake);
    (void)pthread_mutex_destroy(&committer->lock);
    return sdb__thread_fail("committing writes");
}

void sdb__committer_done(struct committer *committer)
{
    if (!committer->has_thread) return;
    (void)pthread_mutex_lock(&committer->lock);
    committer->is_stopping = true;
    (void)pthread_mutex_unlock(&committer->lock);
    (void)pthread_cond_signal(&committer->wake);
    (void)pthread_join(committer->thread, NULL);
    (void)pthread_cond_destroy(&committer->wake);
    (void)pthread_mutex_destroy(&committer->lock);
    committer->has_thread = false;
}
