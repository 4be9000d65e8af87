/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_thread.c: commits the loop's write batch, so that the loop never waits for the commit
 * lock or the log.
 *
 * It takes one transaction at a time. It also syncs, which saves a hand-over to the sync thread.
 * A commit that needs no sync and changes only memory costs less than the hand-over to this thread,
 * so the loop tries it itself. In a cluster the loop proposes all but large transactions itself.
 *
 * A large commit can be published before it is applied (index/kv/txn/large_commit.c). It is then
 * logged and visible, so it is acknowledged as soon as the log is durable. Its thread applies it in
 * the *background*, and a second thread, started at that point, takes over. Thus commits are still
 * acknowledged one at a time, in commit order. At most one is in the background.
 */
#include <assert.h>
#include <sdb/share.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/extras/long_commit.h"
#include "services/core/log.h"
#include "services/core/loop_reads.h"
#include "services/core/server_parts.h"

/* ---- the threads -------------------------------------------------------------------------- */

/* Returns COMMIT_DONE if the commit should go ahead. */
static enum commit_outcome screen_commit(const struct commit_thread *thread, sdb_txn *txn)
{
    const struct change_count changes = sdb__txn_count_changes(txn);
    const bool is_large = changes.all >= LARGE_COMMIT_OPS;

    if (!is_large && !changes.ranges) return COMMIT_DONE;
    if (!(thread->flags & COMMIT_IS_ALONE) && sdb__txn_has_long_ranges(txn))
        return COMMIT_HAS_LONG_RANGES;
    if ((thread->flags & COMMIT_MAY_YIELD) && sdb__commit_blocker(thread->server->db) &&
        (is_large || ((thread->flags & COMMIT_IS_ALONE) && sdb__txn_has_long_ranges(txn))))
        return COMMIT_BLOCKED;
    return COMMIT_DONE;
}

static void commit_and_sync(struct commit_thread *thread, sdb_txn *txn)
{
    bool is_blocked;

    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    thread->status = sdb__commit_unless_blocked(txn, &is_blocked);
    thread->outcome = thread->status == SDB_OK ? COMMIT_DONE
                      : is_blocked             ? COMMIT_BLOCKED
                                               : COMMIT_FAILED;
    if (thread->status == SDB_OK && thread->syncs) thread->status = sdb__sync_log(thread->server);
    if (thread->status != SDB_OK)
        (void)snprintf(thread->message, sizeof thread->message, "%s", sdb_errmsg());
}

/* If the log cannot be written, the end of the commit reports that. */
static void post_publication(void *context)
{
    struct commit_thread *thread = context;

    sdb__commit_set_publication_hook(NULL); /* a data model's step may commit after this one */
    /* The owner has settled a guest's commit before it reports the publication. */
    if (sdb_share_is_guest(thread->server->db) ||
        sdb__commit_settle_published(thread->server->db) == SDB_OK)
        sdb__loop_post(thread->server->loop, &thread->published_task);
}

static void *run_commit_thread(void *context)
{
    struct commit_thread *thread = context;

    sdb__thread_introduce("sdb-commit", false);
    for (;;) {
        sdb_txn *txn;

        (void)pthread_mutex_lock(&thread->lock);
        while (!thread->txn && !thread->is_stopping)
            (void)pthread_cond_wait(&thread->wake, &thread->lock);
        txn = thread->txn;
        thread->txn = NULL;
        (void)pthread_mutex_unlock(&thread->lock);
        if (!txn) return NULL;
        sdb__commit_set_publication_hook(thread->flags & COMMIT_IS_ALONE ? &thread->hook : NULL);
        thread->status = SDB_BUSY;
        thread->outcome = screen_commit(thread, txn);
        if (thread->outcome == COMMIT_DONE) commit_and_sync(thread, txn);
        else sdb_txn_abort(txn);
        sdb__loop_post(thread->server->loop, &thread->finish_task);
    }
}

static sdb_status start_commit_thread(struct commit_thread *thread)
{
    if (thread->is_running) return SDB_OK;
    if (!sdb__cond_init(&thread->wake)) return sdb__thread_fail("committing writes");
    (void)pthread_mutex_init(&thread->lock, NULL);
    thread->is_running = sdb__thread_start(&thread->id, run_commit_thread, thread);
    if (thread->is_running) return SDB_OK;
    (void)pthread_cond_destroy(&thread->wake);
    (void)pthread_mutex_destroy(&thread->lock);
    return sdb__thread_fail("committing writes");
}

static void stop_commit_thread(struct commit_thread *thread)
{
    if (!thread->is_running) return;
    (void)pthread_mutex_lock(&thread->lock);
    thread->is_stopping = true;
    (void)pthread_mutex_unlock(&thread->lock);
    (void)pthread_cond_signal(&thread->wake);
    (void)pthread_join(thread->id, NULL);
    (void)pthread_cond_destroy(&thread->wake);
    (void)pthread_mutex_destroy(&thread->lock);
    thread->is_running = false;
}

/* ---- the loop ----------------------------------------------------------------------------- */

static struct durable_wait *take_commit_wait(struct committer *committer,
                                             enum commit_outcome outcome)
{
    struct durable_wait *wait = committer->wait;

    assert(wait);
    committer->wait = NULL;
    committer->outcome = outcome;
    wait->next = NULL;
    return wait;
}

static void move_to_background(void *context)
{
    struct commit_thread *thread = context;
    sdb_server *server = thread->server;
    struct committer *committer = &server->parts->committer;
    struct commit_thread *other = &committer->threads[thread == committer->threads];
    struct durable_wait *wait;

    assert(thread == committer->current);
    if (committer->background || server->parts->has_stopped) return;
    if (start_commit_thread(other) != SDB_OK) {
        SERVER_LOG(server, LEVEL_WARN, "writes have to wait for a large commit",
                   LOG_TEXT("error", sdb_errmsg()));
        return;
    }
    committer->background = thread;
    committer->current = other;
    wait = take_commit_wait(committer, COMMIT_PUBLISHED);
    if (server->syncs_commits) sdb__durable_wait(server, wait);
    else sdb__waits_complete(wait, SDB_OK, NULL);
}

/* The commit is in the log, so after a failure, recovery applies it. */
static void finish_background_commit(const struct commit_thread *thread)
{
    sdb_server *server = thread->server;

    server->parts->committer.background = NULL;
    if (thread->status != SDB_OK)
        SERVER_LOG(server, LEVEL_ERROR, "cannot finish a logged commit; restart the server",
                   LOG_TEXT("error", thread->message));
    sdb__batcher_release_blocked(server);
}

static void finish_commit(void *context)
{
    const struct commit_thread *thread = context;
    sdb_server *server = thread->server;
    struct committer *committer = &server->parts->committer;
    struct durable_wait *wait;

    if (thread == committer->background) {
        finish_background_commit(thread);
        return;
    }
    wait = take_commit_wait(committer, thread->outcome);
    if (thread->outcome == COMMIT_DONE && thread->syncs)
        sdb__durable_finish(server, wait, thread->status, thread->message);
    else if (thread->outcome == COMMIT_DONE && server->syncs_commits)
        sdb__durable_wait(server, wait);
    else
        sdb__waits_complete(wait, thread->status, thread->message);
}

void sdb__commit_submit(sdb_server *server, sdb_txn *txn, unsigned flags, struct durable_wait *wait)
{
    struct committer *committer = &server->parts->committer;
    struct commit_thread *thread = committer->current;

    assert(!committer->wait && thread != committer->background);
    committer->wait = wait;
    thread->flags = flags;
    thread->syncs = server->syncs_commits && server->parts->syncer.mode == SYNC_ALWAYS;
    if (committer->outcome != COMMIT_REFUSED && !server->syncs_commits &&
        sdb__commit_is_quick(txn)) {
        sdb__reads_begin(server, 0);
        server->parts->reads.no_wait.covers_commit = true;
        commit_and_sync(thread, txn);
        if (sdb__reads_end(server) != READS_DONE && thread->outcome == COMMIT_FAILED)
            thread->outcome = COMMIT_REFUSED;
        sdb__loop_defer(server->loop, &thread->finish_task);
        return;
    }
    if (!thread->is_running) {
        commit_and_sync(thread, txn);
        sdb__loop_post(server->loop, &thread->finish_task);
        return;
    }
    sdb__commit_request_publication(server->db, &thread->hook, flags & COMMIT_HAS_WAITERS);
    (void)pthread_mutex_lock(&thread->lock);
    thread->txn = txn;
    (void)pthread_mutex_unlock(&thread->lock);
    (void)pthread_cond_signal(&thread->wake);
}

sdb_status sdb__commit_propose(sdb_server *server, sdb_txn *txn, struct durable_wait *wait,
                               bool *out_is_blocked)
{
    const struct leadership *leadership = &server->parts->leadership;
    sdb_status status;

    sdb__reads_cover_commit(server);
    sdb__span_refusal_begin(txn);
    status = leadership->replicator->commit(leadership->context, txn, wait);
    *out_is_blocked = sdb__span_refusal_end();
    return status;
}

void sdb__commit_note_waiter(sdb_server *server)
{
    const struct committer *committer = &server->parts->committer;

    if (committer->wait)
        sdb__commit_request_publication(server->db, &committer->current->hook, true);
}

void sdb__committer_init(sdb_server *server)
{
    struct committer *committer = &server->parts->committer;

    for (size_t i = 0; i < COMMIT_THREADS; i++) {
        struct commit_thread *thread = &committer->threads[i];

        *thread = (struct commit_thread){
            .server = server,
            .hook = {.published = post_publication, .context = thread},
            .published_task = {.run = move_to_background, .context = thread},
            .finish_task = {.run = finish_commit, .context = thread}};
    }
    committer->current = committer->threads;
}

sdb_status sdb__committer_start(sdb_server *server)
{
    return start_commit_thread(server->parts->committer.current);
}

void sdb__committer_done(sdb_server *server)
{
    for (size_t i = 0; i < COMMIT_THREADS; i++)
        stop_commit_thread(&server->parts->committer.threads[i]);
}
