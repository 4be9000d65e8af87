/* SPDX-License-Identifier: Apache-2.0 */
/* discovery_service.c: the settings, metrics and life cycle of service discovery. */
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/cluster/discovery/discovery.h"

static const struct setting settings[] = {
    {"discovery.max_instances", SETTING_COUNT, "10000", "The most instances of all services", 1,
     1000000, NULL},
    {"discovery.max_service_instances", SETTING_COUNT, "1000", "The most instances of one service",
     1, 10000, NULL},
    {"discovery.max_probes", SETTING_COUNT, "256", "The most health checks that run at once", 1,
     10000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static void free_discovery(void *state)
{
    struct discovery *discovery = state;

    sdb__leader_state_done(&discovery->stored);
    sdb__outbound_free(discovery->checker.outbound);
    sdb_table_free(discovery->watch_groups);
    sdb__mem_free(discovery->server->allocator, discovery);
}

static sdb_status start_discovery(sdb_server *server, void **out_state)
{
    struct discovery *discovery = sdb__mem_alloc(server->allocator, sizeof *discovery);
    sdb_status status;

    if (!discovery) return SDB_NOMEM;
    *discovery = (struct discovery){
        .server = server,
        .checker = {server, .max_running = sdb__setting_number(server, "discovery.max_probes")},
        .max_instances = sdb__setting_number(server, "discovery.max_instances"),
        .max_service_instances = sdb__setting_number(server, "discovery.max_service_instances")};
    sdb__watches_init(discovery);
    sdb__leader_state_init(&discovery->stored, server, &sdb__registry_type, discovery);
    status = sdb__outbound_new(server, &discovery->checker.outbound);
    if (status == SDB_OK) status = sdb_table_new(server->allocator, &discovery->watch_groups);
    if (status == SDB_OK)
        *out_state = discovery;
    else
        free_discovery(discovery);
    return status;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct discovery *discovery = state;

    sdb__metric_write(out, METRIC_GAUGE, "sdb_discovery_instances",
                      "Registered instances; 0 on a follower.",
                      discovery->instances ? sdb_table_count(discovery->instances) : 0);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_discovery_unhealthy_instances",
                      "Instances that are starting or failing.", discovery->unhealthy_count);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_discovery_watches",
                      "Requests that wait for a change.", discovery->watch_count);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_discovery_expiries_total",
                      "Instances that were removed because of their TTL.", discovery->expiry_count);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_discovery_probes_total", "Health check probes.",
                      discovery->checker.probes);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_discovery_probe_failures_total",
                      "Health check probes that failed.", discovery->checker.failures);
}

static void on_leadership(void *state, bool is_leader)
{
    sdb__leader_state_lead(&((struct discovery *)state)->stored, is_leader);
}

static void stop_discovery(void *state)
{
    struct discovery *discovery = state;

    sdb__leader_state_lead(&discovery->stored, false);
    sdb__watches_end(discovery);
}

const struct service sdb__service_discovery = {
    .name = "discovery", .settings = settings, .routes = sdb__discovery_routes,
    .start = start_discovery, .metrics = write_metrics, .leadership = on_leadership,
    .stale = sdb__watches_answer,
    .drain = stop_discovery, .stop = stop_discovery, .free = free_discovery};
