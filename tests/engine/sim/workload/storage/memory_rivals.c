/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory_rivals.c: another database competes for the process's memory budget.
 *
 * It reports misses instead of making them, so it needs no data. Its thread then evicts the pages
 * of the other handles, whatever they are doing. A listener on the client's handle comes and goes.
 */
#include <inttypes.h>
#include <sdb/listener.h>
#include <stdio.h>

#include "index/kv/core/shared_budget.h"
#include "tests/engine/sim/workload/activities.h"

struct hearing {
    bool is_listening, is_in_call;
};

static void hear(void *context, const sdb_activity *activity)
{
    struct hearing *hearing = context;

    if (!hearing->is_listening || hearing->is_in_call)
        sim_fail("a %s was reported to a listener that is removed or running",
                 sdb_activity_name(activity->kind));
    hearing->is_in_call = true;
    sim_sleep(SIM_US);
    hearing->is_in_call = false;
}

static sdb_db *open_rival(void)
{
    struct client rival = {.name = "rival"};
    sdb_options options = world_options(SDB_OPEN_NO_THREADS | SDB_OPEN_NO_LOG);
    char path[40];

    options.cache_bytes = 0;
    (void)snprintf(path, sizeof path, "/data/rival%" PRIu64, ++world->last_name);
    return SUCCEEDS(&rival, sdb_open(path, &options, &rival.db)) ? rival.db : NULL;
}

static void close_rival(struct worker *worker)
{
    struct client rival = {.name = "rival"};

    (void)CALL(&rival, sdb_close(worker->state));
    worker->state = NULL;
}

static void compete(struct worker *worker)
{
    sdb_memory_budget *budget = world_options(0).memory_budget;
    sdb_memory_budget_stats stats = {.size = sizeof stats};
    struct hearing hearing = {.is_listening = true};
    struct client *client = worker->client;

    if (!worker->state) worker->state = open_rival();
    if (!worker->state) {
        client_sleep(client, SIM_SECOND);
        return;
    }
    (void)CALL(client, sdb_listener_add(client->db, hear, &hearing));
    for (uint64_t left = sim_scale(1, 80); left; left--)
        sdb__budget_on_pressure(worker->state, sdb__budget_bytes(budget));
    client_sleep(client, sim_scale(SIM_US, 50 * SIM_MS));
    sdb_listener_remove(client->db, hear, &hearing);
    hearing.is_listening = false;
    REQUIRE(sdb_memory_budget_stat(budget, &stats));
    if (!stats.databases || stats.least_bytes > stats.assigned_bytes)
        sim_fail("%" PRIu64 " databases need %" PRIu64 " bytes, and have %" PRIu64, stats.databases,
                 stats.least_bytes, stats.assigned_bytes);
    if (sim_one_in(30)) close_rival(worker);
}

const struct activity memory_rivals = {"memory_rivals", 1, 1, .is_chosen = shares_memory,
                                       .step = compete, .leave = close_rival};
