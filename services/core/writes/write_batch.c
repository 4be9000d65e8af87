/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_batch.c: runs the queued writes in one transaction, with one commit in flight at a time.
 *
 * Each write has a savepoint, so its own failure undoes only its changes. If the commit fails and
 * is certain to have changed nothing, the writes run again: together after the first conflicts, and
 * otherwise each in a transaction of its own, so that no write fails because of another.
 *
 * A write that would wait for the disk is undone, and joins a later batch.
 *
 * The clients of a large batch tend to write again as soon as they have their replies. The next
 * batch waits briefly for them, because a sync costs as much CPU time as a dozen requests.
 *
 * In a cluster, a commit proves that the transaction read current data. A batch that changes
 * nothing has no such proof, so it waits for a read barrier and runs once more.
 */
#include "services/core/write_batch.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/extras/txn_inspect.h"
#include "services/core/jobs.h"
#include "services/core/loop_reads.h"
#include "services/core/writes/batcher.h"

enum {
    BATCH_WRITES = 1024,
    LOOP_LEAVES = 512, /* that the cursors of a write may visit, if it can leave the loop */
    LOOP_FETCHES = 16, /* after which such a write leaves it too */
    LARGE_BATCH = 24,
    SHARED_ATTEMPTS = 3, /* later ones run alone */
    MAX_ATTEMPTS = 100
};

/* For another thread's commit to be applied, after a conflict with it. */
#define PAUSE_NS NET_MS
/* The wait for returning clients is at most this, and at most twice as long as their commit. */
#define MAX_GATHER_NS (2 * NET_MS)

static bool is_in_cluster(const sdb_server *server)
{
    return server->parts->leadership.replicator->has_quorum_commits;
}

void sdb__batcher_schedule(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    if ((batcher->queue.first || long_write_is_due(server)) && !batcher->running.first &&
        !batcher->pause_timer.active && !batcher->is_blocked)
        sdb__loop_defer(server->loop, &batcher->start_task);
}

void sdb__write_submit(sdb_server *server, struct server_write *write)
{
    struct batcher *batcher = &server->parts->batcher;

    if (batcher->expected && !--batcher->expected)
        sdb__timer_stop(server->loop, &batcher->pause_timer);
    write->server = server;
    write->attempts = write->fetches = write->long_runs = 0;
    write->message = NULL;
    write->is_confirmed = write->is_long = false;
    add_write(&batcher->queue, write);
    metric_add(&batcher->writes, 1);
    sdb__batcher_schedule(server);
}

/* Reports a failure of the batch, or else the result of the write's own function. */
static void finish_write(sdb_server *server, struct server_write *write, sdb_status status,
                         const char *message)
{
    if (status == SDB_OK) {
        status = write->status;
        message = write->message ? write->message : sdb_status_name(status);
    }
    if (status != SDB_OK) (void)FAIL(status, "%s", message);
    sdb__mem_free(server->allocator, write->message);
    write->done(write->context, status);
}

/* ---- missing keyspaces -------------------------------------------------------------------- */

sdb_status sdb__write_keyspace(sdb_server *server, const char *name, sdb_keyspace **out_keyspace)
{
    struct batcher *batcher = &server->parts->batcher;
    const sdb_status status =
        sdb_keyspace_open(server->db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);

    if (status != SDB_NOTFOUND || sdb__in_dry_run()) return status;
    if (!batcher->parked.first)
        (void)snprintf(batcher->missing_keyspace, sizeof batcher->missing_keyspace, "%s", name);
    batcher->lacks_keyspace = true;
    return FAIL(SDB_CONFLICT, "the keyspace %s does not exist yet", name);
}

static void create_keyspace(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    sdb_keyspace *keyspace;

    batcher->creation_status =
        sdb_keyspace_open(server->db, batcher->missing_keyspace, 0, &keyspace);
    if (batcher->creation_status != SDB_OK)
        (void)snprintf(batcher->creation_error, sizeof batcher->creation_error, "%s", sdb_errmsg());
}

/* A failure belongs to the first parked write. The others may be waiting for another keyspace. */
static void after_creation(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    const sdb_status status = batcher->creation_status;
    struct server_write *failed = status == SDB_OK ? NULL : take_write(&batcher->parked);

    batcher->is_creating = false;
    requeue(batcher, &batcher->parked);
    /* Even if the keyspace may appear later, the write itself was never proposed. */
    if (failed)
        finish_write(server, failed, status == SDB_IN_DOUBT ? SDB_BUSY : status,
                     batcher->creation_error);
    sdb__batcher_schedule(server);
}

static void start_creation(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    if (!batcher->parked.first || batcher->is_creating) return;
    batcher->is_creating = true;
    if (sdb__job_spawn(server, create_keyspace, after_creation, server) != SDB_OK) {
        batcher->creation_status = SDB_NOMEM;
        (void)snprintf(batcher->creation_error, sizeof batcher->creation_error, "out of memory");
        after_creation(server);
    }
}

/* ---- the end of a batch ------------------------------------------------------------------- */

static unsigned count_running(const sdb_server *server)
{
    unsigned count = 0;

    for (const struct server_write *w = server->parts->batcher.running.first; w; w = w->next)
        count++;
    return count;
}

static void await_returning_clients(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;
    const uint64_t wait_ns = 2 * (sdb__loop_now_ns(server->loop) - batcher->start_ns);
    const size_t count = count_running(server);

    if (count < LARGE_BATCH || count >= BATCH_WRITES / 2 || !wait_ns) return;
    /* Without a sync, a long batch gains nothing from waiting, which idles the server. */
    if (wait_ns > MAX_GATHER_NS / 2 && !server->syncs_commits && !is_in_cluster(server)) return;
    batcher->expected = count;
    sdb__timer_start(server->loop, &batcher->pause_timer,
                     wait_ns < MAX_GATHER_NS ? wait_ns : MAX_GATHER_NS);
}

static void finish_batch(void *context, sdb_status status)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    struct write_list list = batcher->running;
    char message[512] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    else await_returning_clients(server);
    batcher->running.first = NULL;
    for (struct server_write *write; (write = take_write(&list)) != NULL;)
        finish_write(server, write, status, message);
    sdb__batcher_schedule(server);
}

static void after_barrier(void *context, sdb_status status)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;

    if (status != SDB_OK) {
        finish_batch(server, status);
        return;
    }
    for (struct server_write *write = batcher->running.first; write; write = write->next)
        write->is_confirmed = true;
    requeue(batcher, &batcher->running);
    sdb__batcher_schedule(server);
}

static void confirm_reads(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;
    const struct server_write *write = batcher->running.first;

    while (write && write->is_confirmed) write = write->next;
    if (!write || MUTANT(server_trusts_empty_commit)) {
        finish_batch(server, SDB_OK);
        return;
    }
    batcher->wait.done = after_barrier;
    sdb__read_barrier(server, &batcher->wait);
}

/* The running writes have changed nothing, and `status` might not recur. */
static void retry_batch(sdb_server *server, sdb_status status)
{
    struct batcher *batcher = &server->parts->batcher;
    struct server_write *first = batcher->running.first;

    if (first->next) {
        for (struct server_write *write = first; write; write = write->next)
            write->attempts = status == SDB_CONFLICT ? write->attempts + 1 : SHARED_ATTEMPTS;
        requeue(batcher, &batcher->running);
    } else if (status == SDB_CONFLICT && ++first->attempts < MAX_ATTEMPTS + first->extra_attempts) {
        add_write(&batcher->queue, take_write(&batcher->running));
    } else {
        finish_batch(server, status);
        return;
    }
    if (status == SDB_CONFLICT && is_in_cluster(server))
        sdb__timer_start(server->loop, &batcher->pause_timer, PAUSE_NS);
    sdb__batcher_schedule(server);
}

static void after_commit(void *context, sdb_status status)
{
    sdb_server *server = context;

    /* The metric counts replies, and the whole batch has one wait. */
    if (server->syncs_commits && server->parts->committer.is_committed) {
        metric_add(&server->parts->syncer.waits, count_running(server) - 1);
        finish_batch(server, status);
    } else if (status == SDB_END) {
        confirm_reads(server);
    } else if (status == SDB_BUSY && !sdb__server_is_leader(server)) { /* it was discarded */
        finish_batch(server, sdb__server_refuse_write(server));
    } else if (status == SDB_OK || status == SDB_READONLY || status == SDB_BUSY ||
               sdb__outcome_is_unknown(status)) {
        finish_batch(server, status);
    } else { /* SDB_NOTFOUND: a keyspace was dropped meanwhile */
        retry_batch(server, status == SDB_NOTFOUND ? SDB_CONFLICT : status);
    }
}

static void commit_batch(sdb_server *server, sdb_txn *txn)
{
    struct batcher *batcher = &server->parts->batcher;

    metric_add(&batcher->batches, 1);
    if (db_has_large_commit(server->db))
        metric_add(&batcher->blocked_writes, count_running(server));
    batcher->wait.done = after_commit;
    sdb__commit_submit(server, txn, &batcher->wait);
}

/* ---- the start of a batch ----------------------------------------------------------------- */

static void resume_write(void *context)
{
    struct server_write *write = context;
    struct write_list list = {0};

    add_write(&list, write);
    requeue(&write->server->parts->batcher, &list);
    sdb__batcher_schedule(write->server);
}

static void run_write_dry(void *context)
{
    const struct server_write *write = context;
    sdb_txn *txn;

    if (sdb_txn_begin(write->server->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &txn) != SDB_OK)
        return;
    (void)write->run(write->context, txn);
    sdb_txn_abort(txn);
}

static sdb_status run_after_fetch(struct server_write *write, sdb_txn *txn)
{
    sdb_status status;

    sdb__reads_resume(write->server, write);
    status = write->run(write->context, txn);
    if (write->allows_dry_run && sdb__dry_run_is_due())
        sdb__dry_run_offer((struct dry_run){run_write_dry, NULL, write});
    return status;
}

/* Sets the write's status. Returns false if it has to wait, and will be queued again. */
static bool try_write(sdb_server *server, struct server_write *write, sdb_txn *txn)
{
    enum reads_outcome outcome;

    sdb__reads_begin(server, write->leave_loop ? LOOP_LEAVES : 0);
    write->status = write->fetches ? run_after_fetch(write, txn) : write->run(write->context, txn);
    outcome = sdb__reads_end(server);
    if (write->leave_loop &&
        (outcome == READS_TOO_LONG || write->status == WRITE_TOO_LONG ||
         (outcome == READS_NEED_DISK && write->fetches + 1 == LOOP_FETCHES))) {
        if (outcome == READS_DONE) sdb__reads_count_postponed(server);
        write->is_long = true;
        add_write(&server->parts->batcher.repeated, write);
        return false;
    }
    if (outcome == READS_DONE) return true;
    write->fetches += outcome == READS_NEED_DISK;
    write->status = sdb__reads_retry(server, resume_write, write);
    return write->status != SDB_OK;
}

/* Moves the write to the list on which it belongs. Fails if the transaction is no longer usable. */
static sdb_status run_write(sdb_server *server, struct server_write *write, sdb_txn *txn)
{
    struct batcher *batcher = &server->parts->batcher;
    uint64_t savepoint = 0;
    const sdb_status status = sdb_savepoint_set(txn, &savepoint);

    sdb__mem_free(server->allocator, write->message);
    write->message = NULL;
    batcher->lacks_keyspace = false;
    write->status = status;
    if (status == SDB_OK && !try_write(server, write, txn))
        return MUTANT(postponed_write_not_undone) ? SDB_OK : sdb_savepoint_rollback(txn, savepoint);
    if (write->status == SDB_CONFLICT && batcher->lacks_keyspace)
        add_write(&batcher->parked, write);
    else if (write->status == SDB_CONFLICT && ++write->attempts < MAX_ATTEMPTS)
        add_write(&batcher->repeated, write);
    else
        add_write(&batcher->running, write);
    if (write->status == SDB_OK || status != SDB_OK) return status;
    write->message = sdb__mem_strdup(server->allocator, sdb_errmsg());
    return sdb_savepoint_rollback(txn, savepoint);
}

static sdb_status run_writes(sdb_server *server, sdb_txn *txn)
{
    struct write_list *queue = &server->parts->batcher.queue;
    const bool is_alone = queue->first->attempts >= SHARED_ATTEMPTS;
    size_t count = 0;

    do {
        struct server_write *write = take_write(queue);

        TRY(run_write(server, write, txn));
        if (write->status == SDB_OK && write->attempts >= SHARED_ATTEMPTS) break;
        if (sdb__txn_savepoint_may_wait(txn)) break;
    } while (!is_alone && queue->first && queue->first->attempts < SHARED_ATTEMPTS &&
             !queue->first->is_long && ++count < BATCH_WRITES);
    return SDB_OK;
}

void sdb__batcher_end_long_write(sdb_server *server, sdb_txn *txn)
{
    const sdb_status status = server->parts->batcher.running.first->status;

    if (status == SDB_OK) {
        commit_batch(server, txn);
        return;
    }
    sdb_txn_abort(txn);
    if (status == SDB_CONFLICT) retry_batch(server, FAIL(status, "the write keeps conflicting"));
    else finish_batch(server, SDB_OK);
}

static void unblock_batches(void *context)
{
    sdb_server *server = context;

    server->parts->batcher.is_blocked = false;
    sdb__batcher_schedule(server);
}

static sdb_status begin_batch(sdb_server *server, sdb_txn **out_txn)
{
    sdb_status status;

    if (!sdb__server_is_leader(server)) return sdb__server_refuse_write(server);
    sdb__reads_begin(server, 0);
    sdb__reads_resume(server, server);
    status = sdb_txn_begin(server->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, out_txn);
    if (sdb__reads_end(server) == READS_DONE) return status;
    TRY(sdb__reads_retry(server, unblock_batches, server));
    server->parts->batcher.is_blocked = true;
    return SDB_OK;
}

static void start_batch(void *context)
{
    sdb_server *server = context;
    struct batcher *batcher = &server->parts->batcher;
    sdb_txn *txn = NULL;
    sdb_status status;

    batcher->expected = 0;
    while (batcher->long_write.write && batcher->queue.first && batcher->queue.first->is_long)
        add_write(&batcher->long_write.waiting, take_write(&batcher->queue));
    if (batcher->running.first || batcher->is_blocked) return;
    batcher->start_ns = sdb__loop_now_ns(server->loop);
    if (long_write_is_due(server)) {
        sdb__long_write_resume(server);
        return;
    }
    if (!batcher->queue.first) return;
    status = begin_batch(server, &txn);
    if (batcher->is_blocked) return;
    if (status == SDB_OK && batcher->queue.first->is_long) {
        status = sdb__long_write_start(server, txn);
        if (status == SDB_OK) return;
    } else if (status == SDB_OK) {
        batcher->long_write.is_overtaken = batcher->long_write.write != NULL;
        status = run_writes(server, txn);
    } else {
        batcher->running = batcher->queue;
        batcher->queue.first = NULL;
    }
    requeue(batcher, &batcher->repeated);
    if (status == SDB_OK && batcher->running.first) {
        commit_batch(server, txn);
    } else {
        sdb_txn_abort(txn);
        finish_batch(server, status);
    }
    start_creation(server);
}

void sdb__batcher_init(sdb_server *server)
{
    struct batcher *batcher = &server->parts->batcher;

    batcher->start_task = (struct net_task){.run = start_batch, .context = server};
    batcher->pause_timer = (struct net_timer){.run = start_batch, .context = server};
    batcher->wait.context = server;
    sdb__metric_register(server, &batcher->writes, METRIC_COUNTER, "sdb_batched_writes_total",
                         "Small writes that ran on the event loop.");
    sdb__metric_register(server, &batcher->batches, METRIC_COUNTER, "sdb_write_batches_total",
                         "Transactions that those writes shared.");
    sdb__metric_register(server, &batcher->blocked_writes, METRIC_COUNTER,
                         "sdb_blocked_writes_total",
                         "Small writes whose commit had to wait for a large one.");
    sdb__metric_register(server, &batcher->exclusive_writes, METRIC_COUNTER,
                         "sdb_exclusive_writes_total",
                         "Runs of long writes during which small writes had to wait.");
}
