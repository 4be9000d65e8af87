/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_reads.c: reads a group's database on the loop without waiting for the disk.
 *
 * These are the attempts of services/core/loop_reads.h for a host, which has no server. One worker
 * fetches for all of its replicas, and for the catalog.
 */
#include <assert.h>
#include <limits.h>

#include "services/cluster/shard/host_state.h"

static sdb_status fetch_for_group(void *context)
{
    const struct group_reads *reads = context;

    sdb__loop_read_fetch(reads->db, reads->held.allocator, reads->missing);
    return SDB_OK;
}

static void after_group_fetch(void *context, sdb_status status)
{
    struct group_reads *reads = context;

    (void)status;
    sdb__held_add(&reads->held, reads->missing, host_now_ns(reads->host));
    reads->missing = NULL;
    reads->pause.run(reads->pause.context);
}

void sdb__group_reads_init(struct group_reads *reads, struct shard_host *host, sdb_db *db,
                           void (*resume)(void *context), void *context)
{
    *reads = (struct group_reads){
        host, db, .held.allocator = host->allocator,
        .fetch = {.run = fetch_for_group, .done = after_group_fetch, .context = reads},
        .pause = {.run = resume, .context = context}};
}

void sdb__group_reads_done(struct group_reads *reads)
{
    sdb__held_free_list(reads->held.allocator, reads->missing);
    sdb__held_done(&reads->held);
}

void sdb__group_reads_try(struct group_reads *reads)
{
    struct no_wait *attempt = &reads->host->attempt;

    assert(!group_reads_are_waiting(reads));
    sdb__loop_read_begin(reads->db, attempt, UINT_MAX);
    attempt->held = &reads->held;
}

bool sdb__group_reads_postpone(struct group_reads *reads)
{
    struct shard_host *host = reads->host;
    const bool is_void = sdb__loop_read_end();

    sdb__held_trim(&reads->held, !is_void, host_now_ns(host));
    if (!is_void) return false;
    if (host->attempt.miss_count && sdb__shard_start_threads(host) == SDB_OK)
        reads->missing = sdb__held_plan(host->allocator, &host->attempt);
    if (reads->missing) sdb__node_worker_submit(&host->read_worker, &reads->fetch);
    else sdb__timer_start(host->loop, &reads->pause, NET_MS);
    return true;
}
