/* SPDX-License-Identifier: Apache-2.0 */
/*
 * long_write.c: runs a write that is too long for the event loop on a worker, one at a time.
 *
 * The first run is optimistic: batches go on while it computes. It then becomes the next batch, so
 * replies and messages keep the order of the commits. Its transaction is serializable, so it fails
 * if a batch has changed what it read or wrote. The next run is exclusive: it counts as the running
 * batch from the start, so batches cannot starve it. Exclusion does not help against other threads
 * and processes, so of the reruns only numbers 1, 2, 4, 8 and so on are exclusive.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/extras/txn_inspect.h"
#include "index/kv/read/keyspace_lookup.h"
#include "services/core/jobs.h"
#include "services/core/writes/batcher.h"

static void set_long_write_status(struct server_write *write, sdb_status status)
{
    write->status = status;
    if (status != SDB_OK) write->message = sdb__mem_strdup(write->server->allocator, sdb_errmsg());
}

static void run_long_write(void *context)
{
    const struct long_write *run = context;
    const sdb_status status = run->write->run(run->write->context, run->txn);

    set_long_write_status(run->write, status == SDB_OK ? sdb__txn_merge_spill(run->txn) : status);
}

/* A read set does not record that a keyspace was missing, or which keyspaces were listed. */
static sdb_status accept_long_write(const struct long_write *run)
{
    const struct server_write *write = run->write;

    if (write->was_overtaken && sdb__txn_has_changed(run->txn) &&
        sdb__keyspace_catalog_version(write->server->db) != run->catalog_version)
        return FAIL(SDB_CONFLICT, "a keyspace was created or altered during the write");
    return write->return_to_loop ? write->return_to_loop(write->context) : SDB_OK;
}

static void end_long_write(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;
    struct long_write run = batcher->long_write;

    assert(run.write && batcher->running.first == run.write && !run.write->next);
    batcher->long_write = (struct long_write){0};
    requeue(batcher, &run.waiting);
    assert(!run.is_overtaken || !run.write->is_exclusive);
    run.write->was_overtaken = run.is_overtaken;
    if (run.write->status == SDB_OK) set_long_write_status(run.write, accept_long_write(&run));
    sdb__batcher_end_long_write(server, run.txn);
}

void sdb__long_write_resume(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    assert(long_write_is_due(server) && !batcher->running.first);
    add_write(&batcher->running, batcher->long_write.write);
    end_long_write(server);
}

static void after_long_write(void *context)
{
    struct long_write *run = context;
    sdb_server *server = run->write->server;

    if (server->parts->batcher.running.first == run->write) {
        end_long_write(server);
        return;
    }
    run->is_computed = true;
    sdb__batcher_schedule(server);
}

/* Runs that are repeated for a read barrier or for a conflict of the write's own do not count. */
static bool is_next_run_exclusive(const struct server_write *write)
{
    const unsigned uncounted = write->extra_attempts + write->is_confirmed;
    const unsigned rerun = write->long_runs > uncounted ? write->long_runs - uncounted : 0;

    return rerun && !(rerun & (rerun - 1));
}

sdb_status sdb__long_write_start(sdb_server *server, sdb_txn *txn)
{
    struct batcher *batcher = &server->parts->batcher;
    struct server_write *write = take_write(&batcher->queue);
    struct long_write *run = &batcher->long_write;
    sdb_status status;

    assert(write && !run->write && !batcher->running.first);
    add_write(&batcher->running, write);
    sdb__mem_free(server->allocator, write->message);
    write->message = NULL;
    TRY(write->leave_loop(write->context));
    write->is_exclusive = is_next_run_exclusive(write);
    *run = (struct long_write){
        .write = write, .txn = txn, .catalog_version = sdb__keyspace_catalog_version(server->db)};
    status = sdb__job_spawn(server, run_long_write, after_long_write, run);
    if (status != SDB_OK) {
        *run = (struct long_write){0};
        return status;
    }
    if (write->is_exclusive) metric_add(&batcher->exclusive_writes, 1);
    else batcher->running.first = NULL;
    write->long_runs++;
    sdb__batcher_schedule(server);
    return SDB_OK;
}
