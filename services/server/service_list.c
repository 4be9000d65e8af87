/* SPDX-License-Identifier: Apache-2.0 */
/* service_list.c: the services of `sdb serve`, and the public functions that need the list. */
#include "engine/base/status.h"
#include "services/replication/archive/http/archive_service.h"
#include "services/web/balancer/balancer.h"
#include "services/web/chat/chat_service.h"
#include "services/cluster/members/cluster.h"
#include "services/console/console.h"
#include "services/core/outbound.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/replication/crdt/crdt_service.h"
#include "services/cluster/discovery/discovery.h"
#include "services/messaging/events/http/events_service.h"
#include "services/web/gateway/gateway.h"
#include "services/cluster/gossip/gossip_service.h"
#include "services/replication/leaderless/leaderless.h"
#include "services/web/links/links_service.h"
#include "services/protocols/live/live.h"
#include "services/cluster/locks/locks.h"
#include "services/messaging/notify/http/notify_service.h"
#include "services/objects/http/objects_service.h"
#include "services/cluster/prepared/prepared_routes.h"
#include "services/messaging/queue/http/dispatcher.h"
#include "services/messaging/queue/http/queue_service.h"
#include "services/replication/replica/replica_service.h"
#include "services/protocols/resp/resp.h"
#include "services/protocols/rest/rest.h"
#include "services/objects/s3/s3_service.h"
#include "services/messaging/saga/http/saga_service.h"
#include "services/messaging/scheduler/http/scheduler_service.h"
#include "services/web/search/search_service.h"
#include "services/cluster/shard/shard_service.h"
#include "services/replication/multileader/http/sync_service.h"
#include "services/messaging/topic/http/topic_service.h"

/* Services start in this order and stop in reverse. Routes are matched in this order too. */
static const struct service *const services[] = {
    &sdb__service_cluster,
    &sdb__service_shard,
    &sdb__service_gossip,
    &sdb__service_archive,
    &sdb__service_replica,
    &sdb__service_kv,
    &sdb__service_query,
    &sdb__service_prepared,
    &sdb__service_docs,
    &sdb__service_series,
    &sdb__service_crdt,
    &sdb__service_clocks,
    &sdb__service_system,
    &sdb__service_live,
    &sdb__service_resp,
    &sdb__service_sync,
    &sdb__service_leaderless,
    &sdb__service_locks,
    &sdb__service_outbound,
    &sdb__service_saga,
    &sdb__service_outbox,
    &sdb__service_queues,
    &sdb__service_notify,
    &sdb__service_notify_hooks,
    &sdb__service_scheduler,
    &sdb__service_topic,
    &sdb__service_search,
    &sdb__service_links,
    &sdb__service_discovery,
    &sdb__service_dns,
    &sdb__service_balancer,
    &sdb__service_gateway,
    &sdb__service_events,
    &sdb__service_objects,
    &sdb__service_object_drive,
    &sdb__service_s3,
    &sdb__service_chat,
    &sdb__service_console,
    NULL,
};

sdb_status sdb_server_config_new(sdb_server_config **out_config)
{
    if (!out_config) return FAIL(SDB_INVALID, "sdb_server_config_new: out_config is NULL");
    return sdb__config_new(&sdb__mem_default, services, out_config);
}

sdb_status sdb_server_open(sdb_db *db, const sdb_server_options *options, sdb_server **out_server)
{
    return sdb__server_open(db, options, services, out_server);
}
