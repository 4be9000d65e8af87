/* SPDX-License-Identifier: Apache-2.0 */
/* gossip_service.h: gossip, the coordinator and pub/sub between the nodes of a cluster. */
#ifndef SDB_SERVICES_CLUSTER_GOSSIP_GOSSIP_SERVICE_H
#define SDB_SERVICES_CLUSTER_GOSSIP_GOSSIP_SERVICE_H

#include <sdb/election.h>
#include <sdb/gossip.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/cluster/peer/fanout.h"
#include "services/core/api.h"

/* It starts after the service that sets server->peers, and before those that use server->fanout. */
extern const struct service sdb__service_gossip;

/* The rest is private to services/cluster/gossip. */

enum { GOSSIP_SERVICE_MEMBERS = 256 };

struct gossip_service {
    sdb_server *server;
    uint64_t id;
    sdb_gossip *gossip; /* NULL on a server that is not in a cluster, and after `stop` */
    sdb_election *election;
    uint32_t interval_ms;
    uint64_t seed;        /* the id of the member that sdb_gossip_join is called for */
    uint64_t coordinator; /* the last one that was logged */
    uint64_t next_upkeep_ms, reported_drops, bad_messages;
    bool has_news; /* the election and the fan-out need the current members */
    bool has_left;
    struct net_timer timer;
    uint64_t leave_by_ms; /* not 0 while shutdown waits for the last messages */
};

/* gossip_service.c */

/* Call it after each change of a core. */
void sdb__gossip_service_step(struct gossip_service *service);

/* gossip_routes.c */

extern const struct route sdb__gossip_routes[];

/* Checks that metadata is a JSON object, and returns it without surrounding space. */
sdb_status sdb__gossip_parse_metadata(sdb_slice text, sdb_slice *out_object);
void sdb__gossip_write_metrics(void *state, struct text_writer *out);

#endif
