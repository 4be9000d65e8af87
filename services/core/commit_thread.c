/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_thread.c: commits the loop's write batches, one at a time, so that the loop never waits
 * for the commit lock, the log or a quorum. It also syncs, which saves a hand-over to the sync
 * thread.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/txn.h"
#include "services/core/server_parts.h"

/* In a cluster, SDB_END means that the transaction had no changes. */
static sdb_status commit_and_sync(sdb_server *server, sdb_txn *txn)
{
    const sdb_status status = sdb__txn_before_commit(txn);
    const bool has_changes = sdb__txn_has_changed(txn);

    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    TRY(sdb__txn_commit_with(txn, NULL));
    server->parts->committer.is_committed = true;
    if (server->parts->committer.needs_quorum) return has_changes ? SDB_OK : SDB_END;
    return server->parts->committer.syncs ? sdb__sync_log(server) : SDB_OK;
}

static void run_commit(sdb_server *server, sdb_txn *txn)
{
    struct committer *committer = &server->parts->committer;

    committer->status = commit_and_sync(server, txn);
    if (committer->status != SDB_OK)
        (void)snprintf(committer->message, sizeof committer->message, "%s", sdb_errmsg());
    sdb__loop_post(server->loop, &committer->finish_task);
}

static void *run_commit_thread(void *context)
{
    sdb_server *server = context;
    struct committer *committer = &server->parts->committer;

    sdb__thread_introduce("sdb-commit", false);
    for (;;) {
        sdb_txn *txn;

        (void)pthread_mutex_lock(&committer->lock);
        while (!committer->txn && !committer->is_stopping)
            (void)pthread_cond_wait(&committer->wake, &committer->lock);
        txn = committer->txn;
        committer->txn = NULL;
        (void)pthread_mutex_unlock(&committer->lock);
        if (!txn) return NULL;
        run_commit(server, txn);
    }
}

/* ---- the loop ----------------------------------------------------------------------------- */

static void finish_commit(void *context)
{
    sdb_server *server = context;
    struct committer *committer = &server->parts->committer;
    struct durable_wait *wait = committer->wait;

    assert(wait);
    committer->wait = NULL;
    wait->next = NULL;
    if (committer->is_committed && committer->syncs)
        sdb__durable_finish(server, wait, committer->status, committer->message);
    else if (committer->is_committed && server->syncs_commits)
        sdb__durable_wait(server, wait);
    else
        sdb__waits_complete(wait, committer->status, committer->message);
}

void sdb__commit_submit(sdb_server *server, sdb_txn *txn, struct durable_wait *wait)
{
    struct committer *committer = &server->parts->committer;

    assert(!committer->wait);
    committer->wait = wait;
    committer->is_committed = false;
    committer->needs_quorum = server->parts->leadership.replicator->has_quorum_commits;
    committer->syncs = server->syncs_commits && server->parts->syncer.mode == SYNC_ALWAYS;
    if (!committer->is_running) {
        run_commit(server, txn);
        return;
    }
    (void)pthread_mutex_lock(&committer->lock);
    committer->txn = txn;
    (void)pthread_mutex_unlock(&committer->lock);
    (void)pthread_cond_signal(&committer->wake);
}

void sdb__committer_init(sdb_server *server)
{
    server->parts->committer.finish_task =
        (struct net_task){.run = finish_commit, .context = server};
    db_expect_readers(server->db);
}

sdb_status sdb__committer_start(sdb_server *server)
{
    struct committer *committer = &server->parts->committer;

    if (!sdb__cond_init(&committer->wake)) return sdb__thread_fail("committing writes");
    (void)pthread_mutex_init(&committer->lock, NULL);
    committer->is_running = sdb__thread_start(&committer->thread, run_commit_thread, server);
    if (committer->is_running) return SDB_OK;
    (void)pthread_cond_destroy(&committer->wake);
    (void)pthread_mutex_destroy(&committer->lock);
    return sdb__thread_fail("committing writes");
}

void sdb__committer_done(sdb_server *server)
{
    struct committer *committer = &server->parts->committer;

    if (!committer->is_running) return;
    (void)pthread_mutex_lock(&committer->lock);
    committer->is_stopping = true;
    (void)pthread_mutex_unlock(&committer->lock);
    (void)pthread_cond_signal(&committer->wake);
    (void)pthread_join(committer->thread, NULL);
    (void)pthread_cond_destroy(&committer->wake);
    (void)pthread_mutex_destroy(&committer->lock);
    committer->is_running = false;
}
