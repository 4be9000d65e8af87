/* SPDX-License-Identifier: Apache-2.0 */
/* discovery.h: service discovery and its DNS server. Other services read service_catalog.h. */
#ifndef SDB_SERVICES_CLUSTER_DISCOVERY_DISCOVERY_H
#define SDB_SERVICES_CLUSTER_DISCOVERY_DISCOVERY_H

#include <sdb/heap.h>
#include <sdb/table.h>

#include "services/core/leader_state.h"
#include "services/cluster/discovery/health_check.h"

extern const struct service sdb__service_discovery, sdb__service_dns;

/* The rest is shared by the files of the service. */

struct discovery {
    sdb_server *server;
    struct health_checker checker;

    /* The registry, which is loaded on the leader only. */
    struct leader_state stored;
    sdb_table *instances, *services; /* by their keys in the catalog */
    sdb_pairing expiries;
    uint64_t index, removal_index;
    uint64_t max_instances, max_service_instances;
    uint64_t unhealthy_count, expiry_count;

    /* The watches, on every node. */
    sdb_table *watch_groups;
    struct net_timer watch_timer;
    struct server_read poll; /* owns the next field */
    uint64_t polled_index;
    uint64_t watched_index; /* of the catalog, when the watches were last examined */
    size_t watch_count;
};

extern const struct route sdb__discovery_routes[];

/* ---- service_registry.c. The state must be loaded, and the names checked. ----------------- */

extern const struct leader_state_type sdb__registry_type;

/* Sets the health of `instance`. SDB_FULL: a limit on the number of instances. */
sdb_status sdb__registry_put(struct discovery *discovery, const char *service, const char *id,
                             struct catalog_instance *instance);
/* These return false if there is no such instance. */
bool sdb__registry_renew(struct discovery *discovery, const char *service, const char *id);
bool sdb__registry_remove(struct discovery *discovery, const char *service, const char *id);

/* ---- service_watch.c ---------------------------------------------------------------------- */

/*
 * Replies with the instances that match the filter, or with all services if its service is "". If
 * they have not changed since `index`, it first waits up to `wait_ms`.
 */
void sdb__watch_reply(struct api_request *request, const struct catalog_filter *filter,
                      uint64_t index, uint64_t wait_ms);
void sdb__watches_init(struct discovery *discovery);
/* service.stale: starts to answer the watches that are waiting. */
void sdb__watches_answer(void *discovery);
/* Starts to answer all watches, during a shutdown. */
void sdb__watches_end(struct discovery *discovery);

/* ---- instance_json.c ---------------------------------------------------------------------- */

/* The strings are allocated in the arena. */
sdb_status sdb__instance_parse(const char *body, size_t size, struct arena *arena,
                               struct catalog_instance *out_instance);
void sdb__instance_write(struct text_writer *out, const char *id,
                         const struct catalog_instance *instance);

#endif
