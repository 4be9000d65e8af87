/* SPDX-License-Identifier: Apache-2.0 */
/* lag.c: what the activities may expect of a process whose database is a replicated copy. */
#include "tests/engine/sim/workload/activities.h"

bool reads_may_lag;

/* Since `noted`, this process has had all that was seen before `moment`. */
static struct {
    uint64_t moment, noted;
} caught_up;

uint64_t sighting_moment(const struct sightings *sightings)
{
    const unsigned machine = sim_machine_self();

    return sightings->processes[machine] == sim_process_self() ? sightings->moments[machine] : 0;
}

bool add_sighting(struct sightings *sightings)
{
    if (sighting_moment(sightings)) return false;
    sightings->processes[sim_machine_self()] = sim_process_self();
    sightings->moments[sim_machine_self()] = next_moment();
    return true;
}

void note_caught_up(uint64_t moment)
{
    caught_up.moment = moment;
    caught_up.noted = next_moment();
}

uint64_t current_moment(uint64_t moment)
{
    if (!reads_may_lag) return moment;
    return caught_up.noted < moment ? caught_up.moment : 0;
}

bool client_leads(const struct client *client)
{
    return !client->cluster_server || sdb_server_is_leader(client->cluster_server);
}

/* A crash can separate the commit of a replicated database from those of attached ones. */
bool suits_topology(const struct activity *activity)
{
    if (world->topology == TOPOLOGY_ONE_FILE) return activity != &http_clients;
    return activity != &attached_writers;
}
