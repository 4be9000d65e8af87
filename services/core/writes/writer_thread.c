/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writer_thread.c: runs a batch. Each of its writes has a savepoint, so its own failure undoes only
 * its changes. The thread also syncs, which saves a hand-over to the sync thread.
 */
#include "services/core/writer_thread.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/core/retry_policy.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"
#include "services/core/server_parts.h"

#define LONG_BATCH_NS (100 * NET_MS)

sdb_status sdb__write_keyspace(sdb_server *server, const char *name, sdb_keyspace **out_keyspace)
{
    const sdb_status status = sdb_keyspace_open(server->db, name, 0, out_keyspace);

    /* Even if the keyspace may appear later, the write itself was never proposed. */
    return status == SDB_IN_DOUBT ? SDB_BUSY : status;
}

/* A write's lock is a batch of its own, in which no other write can cause a conflict. */
bool sdb__write_retries(struct server_write *write)
{
    static const struct retry_limits limits = {.attempts = RETRY_SERVER_ATTEMPTS, .lock_after = 3};
    const struct contention contention = {.conflicts = ++write->conflicts};
    const enum retry_action action = sdb__retry_decide(&limits, &contention, 0).action;

    write->runs_alone |= action == RETRY_LOCK;
    return action != RETRY_GIVE_UP;
}

/* Fails if the transaction is no longer usable. */
static sdb_status run_write(const sdb_server *server, struct server_write *write, sdb_txn *txn)
{
    uint64_t savepoint = 0;

    assert(write->state == WRITE_BATCHED && !write->message);
    TRY(sdb_savepoint_set(txn, &savepoint));
    write->status = write->run(write->context, txn);
    write->state = WRITE_RAN;
    if (write->status == SDB_OK) return SDB_OK;
    if (write->status == SDB_CONFLICT && sdb__write_retries(write))
        write->state = WRITE_QUEUED;
    else
        write->message = sdb__mem_strdup(server->allocator, sdb_errmsg());
    return sdb_savepoint_rollback(txn, savepoint);
}

/*
 * The time for which a write itself runs is no wait. As in Redis, it counts against the deadlines
 * that the write sets, and against the requests that its client has pipelined behind it.
 */
static sdb_status run_writes(sdb_server *server, struct write_batch *batch, sdb_txn *txn)
{
    uint64_t start_ms = sdb__expiry_start_ms(&server->db->expiry);

    for (struct server_write *write = batch->first; write; write = write->next) {
        const bool has_deadlines = txn->expiry.written.last_ms != 0;

        TRY(run_write(server, write, txn));
        const uint64_t end_ms = sdb__expiry_start_ms(&server->db->expiry);

        if (end_ms > start_ms) write->submitted_ms += end_ms - start_ms;
        if (!has_deadlines) batch->run_ms = end_ms;
        start_ms = end_ms;
    }
    return SDB_OK;
}

/* The writes run after the wait, so that the deadlines which they store count from its end. */
static void wait_for_commit(sdb_db *db)
{
    sdb__commit_lock(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
}

static void count_blocked_writes(sdb_server *server, const struct write_batch *batch)
{
    for (const struct server_write *write = batch->first; write; write = write->next)
        metric_add(&server->parts->batcher.blocked_writes, 1);
}

static sdb_status run_and_commit(sdb_server *server, struct write_batch *batch)
{
    sdb_txn *txn = NULL;
    sdb_status status;
    uint64_t start_ns;
    bool has_changes;

    if (!sdb__server_is_leader(server)) return sdb__server_refuse_write(server);
    const bool is_blocked = db_has_large_commit(server->db);

    if (is_blocked) {
        count_blocked_writes(server, batch);
        wait_for_commit(server->db);
    }
    status = sdb_txn_begin(server->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &txn);
    if (status == SDB_OK) batch->snapshot = txn->snapshot.commit;
    start_ns = sdb_clock_ns();
    if (status == SDB_OK) status = run_writes(server, batch, txn);
    if (sdb_clock_ns() - start_ns >= LONG_BATCH_NS)
        metric_add(&server->parts->batcher.long_batches, 1);
    if (status == SDB_OK) status = sdb__txn_before_commit(txn);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    has_changes = sdb__txn_has_changed(txn);
    batch->deadlines = txn->expiry.written;
    if (!is_blocked && db_has_large_commit(server->db)) count_blocked_writes(server, batch);
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    TRY(sdb__txn_commit_with(txn, NULL));
    batch->outcome = has_changes ? BATCH_COMMITTED : BATCH_UNCHANGED;
    /* Also without changes: the writes may have read a commit that is not durable yet. */
    return batch->syncs ? sdb__sync_log(server) : SDB_OK;
}

/* `lost` is about the writes that are being retried, which other batches may come between. */
static void run_batch(sdb_server *server, struct write_batch *batch, struct contention *lost)
{
    struct contention contention = {0};

    for (const struct server_write *write = batch->first; write; write = write->next)
        if (write->conflicts > contention.conflicts) contention.conflicts = write->conflicts;
    if (contention.conflicts) contention.longest_ns = lost->longest_ns;
    batch->outcome = BATCH_FAILED;
    sdb__attempt_begin(&contention, sdb_clock_ns());
    batch->status = run_and_commit(server, batch);
    sdb__attempt_end(&contention, batch->status);
    if (batch->status == SDB_CONFLICT && contention.longest_ns > lost->longest_ns)
        *lost = contention;
    else if (batch->status != SDB_CONFLICT && contention.conflicts)
        *lost = (struct contention){0};
    if (batch->status != SDB_OK)
        (void)snprintf(batch->message, sizeof batch->message, "%s", sdb_errmsg());
    sdb__loop_post(server->loop, &batch->finish_task);
}

static void *run_writer(void *context)
{
    sdb_server *server = context;
    struct writer *writer = &server->parts->writer;
    struct contention lost = {0};

    sdb__thread_introduce("sdb-commit", false);
    for (;;) {
        struct write_batch *batch;

        (void)pthread_mutex_lock(&writer->lock);
        while (!writer->batch && !writer->is_stopping)
            (void)pthread_cond_wait(&writer->wake, &writer->lock);
        batch = writer->batch;
        writer->batch = NULL;
        (void)pthread_mutex_unlock(&writer->lock);
        if (!batch) return NULL;
        run_batch(server, batch, &lost);
    }
}

/* ---- on the loop -------------------------------------------------------------------------- */

void sdb__writer_submit(sdb_server *server, struct write_batch *batch)
{
    struct writer *writer = &server->parts->writer;

    if (!writer->is_running) {
        run_batch(server, batch, &(struct contention){0});
        return;
    }
    (void)pthread_mutex_lock(&writer->lock);
    assert(!writer->batch);
    writer->batch = batch;
    (void)pthread_mutex_unlock(&writer->lock);
    (void)pthread_cond_signal(&writer->wake);
}

sdb_status sdb__writer_start(sdb_server *server)
{
    struct writer *writer = &server->parts->writer;

    if (!sdb__cond_init(&writer->wake)) return sdb__thread_fail("committing writes");
    (void)pthread_mutex_init(&writer->lock, NULL);
    writer->is_running = sdb__thread_start(&writer->thread, run_writer, server);
    if (writer->is_running) return SDB_OK;
    (void)pthread_cond_destroy(&writer->wake);
    (void)pthread_mutex_destroy(&writer->lock);
    return sdb__thread_fail("committing writes");
}

void sdb__writer_stop(sdb_server *server)
{
    struct writer *writer = &server->parts->writer;

    if (!writer->is_running) return;
    (void)pthread_mutex_lock(&writer->lock);
    writer->is_stopping = true;
    (void)pthread_mutex_unlock(&writer->lock);
    (void)pthread_cond_signal(&writer->wake);
    (void)pthread_join(writer->thread, NULL);
    (void)pthread_cond_destroy(&writer->wake);
    (void)pthread_mutex_destroy(&writer->lock);
    writer->is_running = false;
}
