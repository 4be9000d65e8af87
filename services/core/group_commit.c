/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_commit.c: one thread syncs the log on behalf of all waiting replies.
 *
 * Waits gather in a list. When no sync is running, the end of the turn hands the whole list to the
 * thread. A wait is never added to a running sync, which may have started before its commit. The
 * thread is separate from the workers, so that long queries cannot delay a commit.
 *
 * With durability = everysec, the thread syncs once a second and waits complete at once. In a
 * cluster it is idle, because a commit returns only when it is durable in the Raft log.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

/* ---- the thread --------------------------------------------------------------------------- */

/* Called with the lock held. Returns false when the thread should end. */
static bool wait_for_work(struct syncer *syncer)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + NET_SECOND;

    while (!syncer->is_requested && !syncer->is_stopping) {
        if (syncer->mode != SYNC_EVERY_SECOND)
            (void)pthread_cond_wait(&syncer->wake, &syncer->lock);
        else if (!sdb__cond_wait_until(&syncer->wake, &syncer->lock, deadline_ns))
            return true;
    }
    return syncer->is_requested;
}

static uint64_t count_disk_syncs(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    return sdb_stat(db, &stats) == SDB_OK ? stats.syncs : 0;
}

/* A periodic sync that had nothing to write says nothing about the disk. */
static sdb_status sync_and_measure(sdb_server *server, bool is_periodic)
{
    const uint64_t earlier_syncs = is_periodic ? count_disk_syncs(server->db) : 0;
    const uint64_t start_ns = sdb__clock_now_ns();
    uint64_t duration_ns;

    TRY(sdb_sync(server->db));
    duration_ns = sdb__clock_now_ns() - start_ns;
    if (!is_periodic || count_disk_syncs(server->db) != earlier_syncs)
        sdb__metrics_observe_latency(&server->parts->syncer.latency, duration_ns);
    return SDB_OK;
}

static sdb_status sync_and_log(sdb_server *server, bool is_periodic)
{
    const sdb_status status =
        MUTANT(server_replies_before_sync) ? SDB_OK : sync_and_measure(server, is_periodic);

    if (status != SDB_OK && !atomic_exchange(&server->parts->syncer.has_failed, true))
        SERVER_LOG(server, LEVEL_ERROR, "cannot sync the database; restart the server",
                   LOG_TEXT("error", sdb_errmsg()));
    return status;
}

sdb_status sdb__sync_log(sdb_server *server)
{
    return sync_and_log(server, false);
}

static void *run_syncer(void *context)
{
    sdb_server *server = context;
    struct syncer *syncer = &server->parts->syncer;

    sdb__thread_introduce("sdb-sync", false);
    (void)pthread_mutex_lock(&syncer->lock);
    while (wait_for_work(syncer)) {
        const bool was_requested = syncer->is_requested;
        sdb_status status;

        syncer->is_requested = false;
        (void)pthread_mutex_unlock(&syncer->lock);
        status = sync_and_log(server, !was_requested);
        (void)pthread_mutex_lock(&syncer->lock);
        if (status != SDB_OK && syncer->status == SDB_OK) {
            (void)snprintf(syncer->message, sizeof syncer->message, "%s", sdb_errmsg());
            syncer->status = status; /* it stays: the handle refuses all work from now on */
        }
        if (was_requested) sdb__loop_post(server->loop, &syncer->finish_task);
    }
    (void)pthread_mutex_unlock(&syncer->lock);
    return NULL;
}

/* ---- the loop ----------------------------------------------------------------------------- */

void sdb__waits_complete(struct durable_wait *first, sdb_status status, const char *message)
{
    for (struct durable_wait *wait = first, *next; wait; wait = next) {
        next = wait->next;
        wait->done(wait->context, status == SDB_OK ? SDB_OK : FAIL(status, "%s", message));
    }
}

static void complete_waits(const sdb_server *server, struct durable_wait *first, sdb_status status,
                           const char *message)
{
    const struct leadership *leadership = &server->parts->leadership;

    if (status != SDB_OK || !leadership->replicator->acknowledge) {
        sdb__waits_complete(first, status, message);
        return;
    }
    for (struct durable_wait *wait = first, *next; wait; wait = next) {
        next = wait->next;
        leadership->replicator->acknowledge(leadership->context, wait);
    }
}

static void start_sync(void *context)
{
    sdb_server *server = context;
    struct syncer *syncer = &server->parts->syncer;
    struct durable_wait *waits = syncer->syncing ? NULL : wait_list_take(&syncer->gathered);

    if (!waits) return;
    if (!syncer->has_thread) {
        complete_waits(server, waits, sdb_sync(server->db), "cannot sync the database");
    } else if (syncer->mode != SYNC_ALWAYS) {
        complete_waits(server, waits, SDB_OK, NULL);
    } else {
        syncer->syncing = waits;
        metric_add(&syncer->syncs, 1);
        (void)pthread_mutex_lock(&syncer->lock);
        syncer->is_requested = true;
        (void)pthread_mutex_unlock(&syncer->lock);
        (void)pthread_cond_signal(&syncer->wake);
    }
}

/* The thread is idle until the next request, so its results can be read without the lock. */
static void finish_sync(void *context)
{
    sdb_server *server = context;
    struct syncer *syncer = &server->parts->syncer;
    struct durable_wait *waits = syncer->syncing;

    syncer->syncing = NULL;
    sdb__loop_defer(server->loop, &syncer->start_task);
    complete_waits(server, waits, syncer->status, syncer->message);
}

void sdb__durable_wait(sdb_server *server, struct durable_wait *wait)
{
    struct syncer *syncer = &server->parts->syncer;

    wait_list_add(&syncer->gathered, wait);
    metric_add(&syncer->waits, 1);
    if (!syncer->syncing) sdb__loop_defer(server->loop, &syncer->start_task);
}

void sdb__durable_finish(sdb_server *server, struct durable_wait *wait, sdb_status status,
                         const char *message)
{
    metric_add(&server->parts->syncer.waits, 1);
    metric_add(&server->parts->syncer.syncs, 1);
    complete_waits(server, wait, status, message);
}

sdb_status sdb__syncer_init(sdb_server *server)
{
    struct syncer *syncer = &server->parts->syncer;

    syncer->mode = server->parts->leadership.replicator->has_quorum_commits ? SYNC_NEVER
                   : sdb__setting_number(server, "durability") ? SYNC_EVERY_SECOND : SYNC_ALWAYS;
    syncer->start_task = (struct net_task){.run = start_sync, .context = server};
    syncer->finish_task = (struct net_task){.run = finish_sync, .context = server};
    sdb__metric_register(server, &syncer->waits, METRIC_COUNTER, "sdb_group_commit_waits_total",
                         "Replies that waited for their commit to be durable.");
    sdb__metric_register(server, &syncer->syncs, METRIC_COUNTER, "sdb_group_commit_syncs_total",
                         "Syncs that served those replies.");
    if (!sdb__cond_init(&syncer->wake)) return sdb__thread_fail("syncing the log");
    (void)pthread_mutex_init(&syncer->lock, NULL);
    syncer->has_thread = sdb__thread_start(&syncer->thread, run_syncer, server);
    if (syncer->has_thread) return SDB_OK;
    (void)pthread_cond_destroy(&syncer->wake);
    (void)pthread_mutex_destroy(&syncer->lock);
    return sdb__thread_fail("syncing the log");
}

void sdb__syncer_done(sdb_server *server)
{
    struct syncer *syncer = &server->parts->syncer;

    if (!syncer->has_thread) return;
    (void)pthread_mutex_lock(&syncer->lock);
    syncer->is_stopping = true;
    (void)pthread_mutex_unlock(&syncer->lock);
    (void)pthread_cond_signal(&syncer->wake);
    (void)pthread_join(syncer->thread, NULL);
    (void)pthread_cond_destroy(&syncer->wake);
    (void)pthread_mutex_destroy(&syncer->lock);
    syncer->has_thread = false;
}
