/* SPDX-License-Identifier: Apache-2.0 */
/* lag.c: what the activities may expect of a process whose database is a replicated copy. */
#include "tests/sim/workload/activities.h"

bool reads_may_lag;

/* Since `noted`, this process has had all that was seen before `moment`. */
static struct {
    uint64_t moment, noted;
} caught_up;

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

/* The others expect each read to be current. */
static bool tolerates_lag(const struct activity *activity)
{
    static const struct activity *const tolerant[] = {
        &range_writers, &snapshot_readers,   &point_readers,  &list_appenders,
        &quota_keepers, &keyspace_replacers, &administrators, &change_streams, NULL};

    for (const struct activity *const *a = tolerant; *a; a++)
        if (*a == activity) return true;
    return false;
}

bool suits_topology(const struct activity *activity)
{
    if (activity == &http_clients) return world->topology != TOPOLOGY_ONE_FILE;
    return (world->topology != TOPOLOGY_CLUSTER && !reads_may_lag) || tolerates_lag(activity);
}
