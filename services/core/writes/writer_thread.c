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
#include "index/kv/txn/txn.h"
#include "services/core/server_parts.h"

#define LONG_BATCH_NS (100 * NET_MS)

sdb_status sdb__write_keyspace(sdb_server *server, const char *name, sdb_keyspace **out_keyspace)
{
    const sdb_status status = sdb_keyspace_open(server->db, name, 0, out_keyspace);

    /* Even if the keyspace may appear later, the write itself was never proposed. */
    return status == SDB_IN_DOUBT ? SDB_BUSY : status;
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
    if (write->status == SDB_CONFLICT && ++write->attempts < WRITE_ATTEMPTS_MAX)
        write->state = WRITE_QUEUED;
    else
        write->message = sdb__mem_strdup(server->allocator, sdb_errmsg());
    return sdb_savepoint_rollback(txn, savepoint);
}

static sdb_status run_and_commit(sdb_server *server, struct write_batch *batch)
{
    sdb_txn *txn = NULL;
    sdb_status status;
    uint64_t start_ns;
    bool has_changes;

    if (!sdb__server_is_leader(server)) return sdb__server_refuse_write(server);
    status = sdb_txn_begin(server->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &txn);
    if (status == SDB_OK) batch->snapshot = txn->snapshot.commit;
    start_ns = sdb_clock_ns();
    for (struct server_write *write = batch->first; write && status == SDB_OK; write = write->next)
        status = run_write(server, write, txn);
    if (sdb_clock_ns() - start_ns >= LONG_BATCH_NS)
        metric_add(&server->parts->batcher.long_batches, 1);
    if (status == SDB_OK) status = sdb__txn_before_commit(txn);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    has_changes = sdb__txn_has_changed(txn);
    if (db_has_large_commit(server->db))
        for (const struct server_write *write = batch->first; write; write = write->next)
            metric_add(&server->parts->batcher.blocked_writes, 1);
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    TRY(sdb__txn_commit_with(txn, NULL));
    batch->outcome = has_changes ? BATCH_COMMITTED : BATCH_UNCHANGED;
    /* Also without changes: the writes may have read a commit that is not durable yet. */
    return batch->syncs ? sdb__sync_log(server) : SDB_OK;
}

static void run_batch(sdb_server *server, struct write_batch *batch)
{
    batch->outcome = BATCH_FAILED;
    batch->status = run_and_commit(server, batch);
    if (batch->status != SDB_OK)
        (void)snprintf(batch->message, sizeof batch->message, "%s", sdb_errmsg());
    sdb__loop_post(server->loop, &batch->finish_task);
}

static void *run_writer(void *context)
{
    sdb_server *server = context;
    struct writer *writer = &server->parts->writer;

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
        run_batch(server, batch);
    }
}

/* ---- on the loop -------------------------------------------------------------------------- */

void sdb__writer_submit(sdb_server *server, struct write_batch *batch)
{
    struct writer *writer = &server->parts->writer;

    if (!writer->is_running) {
        run_batch(server, batch);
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
