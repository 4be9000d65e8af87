/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slow_commits.c: commits that hold the commit lock for up to seconds.
 *
 * Computing takes almost no simulated time, so a large transaction is not slow here. A small one
 * sleeps in the pipeline instead. The other activities judge what happens to their calls meanwhile.
 */
#include "tests/engine/sim/workload/waiting/slow_commits.h"

#include <sdb/share.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/unshared.h"

static void announce(struct slow_commit *slow)
{
    slow->has_begun = true;
    sim_signal(slow);
}

/* The pipeline calls it under the commit lock. */
static sdb_status stall(void *context)
{
    struct slow_commit *slow = context;

    if (slow->has_begun) return SDB_OK;
    slow->until_ns = sim_now_ns() + slow->duration_ns;
    announce(slow);
    sim_count("slow commits");
    sim_sleep(slow->duration_ns);
    return SDB_OK;
}

static void *commit_slowly(void *context)
{
    struct slow_commit *slow = context;
    struct client *client = slow->client;
    sdb_keyspace *keyspace = find_keyspace(client, PROBE_KEYSPACE);
    sdb_txn *txn;

    if (keyspace && SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_WRITE, &txn))) {
        if (SUCCEEDS(client, sdb_put(txn, keyspace, slice_of("slow", 4), slice_of("", 0))))
            (void)SUCCEEDS(client, commit_with_callback(txn, stall, slow));
        else
            sdb_txn_abort(txn);
    }
    announce(slow);
    return NULL;
}

void slow_commit_begin(struct slow_commit *slow, struct client *client, uint64_t duration_ns)
{
    *slow = (struct slow_commit){client, .duration_ns = duration_ns};
    slow->thread = sim_thread_start("slow commit", commit_slowly, slow);
    while (!slow->has_begun) (void)sim_await(slow, SIM_FOREVER);
}

void slow_commit_join(struct slow_commit *slow)
{
    if (slow->thread) sim_thread_join(slow->thread);
}

/* A guest's commits run in its owner's pipeline. */
static void delay_others(struct worker *worker)
{
    struct client *client = worker->client;
    struct slow_commit slow;

    client_await_steps(client, sim_scale(8, 200));
    if (!client_goes_on(client) || sdb_share_is_guest(client->db) || !client_leads(client)) return;
    slow_commit_begin(&slow, client, sim_scale(20 * SIM_MS, 2 * SIM_SECOND));
    slow_commit_join(&slow);
}

static bool slow_commits_are_chosen(void)
{
    return sim_flag("slow_commits", 15);
}

const struct activity slow_committers = {"slow_committers", 1, 1, .needs_writable = true,
                                         .is_chosen = slow_commits_are_chosen,
                                         .step = delay_others};
