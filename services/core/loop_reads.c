/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_reads.c: reads that give up instead of waiting, and their retries.
 *
 * A wait for a commit uses a timer, not a worker, so that many of them cannot fill the pool.
 */
#include "services/core/loop_reads.h"

#include <limits.h>

#include "engine/base/status.h"
#include "services/core/jobs.h"
#include "services/core/server_parts.h"

#define COMMIT_POLL_NS (2 * NET_MS)

struct read_retry {
    sdb_server *server;
    void (*run)(void *context);
    void *context;
    struct net_timer timer;
    struct no_wait missing;
};

void sdb__reads_begin(sdb_server *server, unsigned max_leaves)
{
    sdb__loop_read_begin(server->db, &server->parts->reads.no_wait,
                         max_leaves ? max_leaves : UINT_MAX);
}

void sdb__reads_allow(sdb_server *server, unsigned more_leaves)
{
    struct no_wait *no_wait = &server->parts->reads.no_wait;

    if (no_wait->leaves_left) no_wait->leaves_left += more_leaves;
}

static bool needs_disk(const struct no_wait *no_wait)
{
    return no_wait->page_count || no_wait->extent_size;
}

enum reads_outcome sdb__reads_end(sdb_server *server)
{
    struct loop_reads *reads = &server->parts->reads;

    if (!sdb__loop_read_end()) return READS_DONE;
    metric_add(&reads->postponed, 1);
    if (needs_disk(&reads->no_wait)) return READS_NEED_DISK;
    return reads->no_wait.leaves_left ? READS_NEED_COMMIT : READS_TOO_LONG;
}

static void fetch_missing(void *context)
{
    const struct read_retry *retry = context;

    sdb__loop_read_fetch(retry->server->db, &retry->missing);
}

static void run_retry(void *context)
{
    struct read_retry *retry = context;
    sdb_server *server = retry->server;

    server->parts->reads.waiting--;
    retry->run(retry->context);
    sdb__mem_free(server->allocator, retry);
}

sdb_status sdb__reads_retry(sdb_server *server, void (*retry)(void *context), void *context)
{
    struct loop_reads *reads = &server->parts->reads;
    struct read_retry *pending = sdb__mem_alloc(server->allocator, sizeof *pending);

    if (!pending) return SDB_NOMEM;
    *pending = (struct read_retry){server, retry, context, {.run = run_retry, .context = pending},
                                   reads->no_wait};
    if (!needs_disk(&reads->no_wait)) {
        sdb__timer_start(server->loop, &pending->timer, COMMIT_POLL_NS);
    } else if (sdb__job_spawn(server, fetch_missing, run_retry, pending) != SDB_OK) {
        sdb__mem_free(server->allocator, pending);
        return SDB_NOMEM;
    }
    reads->waiting++;
    return SDB_OK;
}

sdb_status sdb__database_check(sdb_server *server)
{
    sdb_txn *txn = NULL;
    sdb_status status;

    sdb__reads_begin(server, 0);
    status = sdb_txn_begin(server->db, SDB_TXN_READ, &txn);
    if (sdb__reads_end(server) != READS_DONE) status = SDB_OK;
    sdb_txn_abort(txn);
    return status;
}
