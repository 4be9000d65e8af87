/* SPDX-License-Identifier: Apache-2.0 */
/* shard_service.c: joins the shard host to the server: its life, hooks, settings and metrics. */
#include <assert.h>

#include "services/cluster/shard/shard_service.h"

#include "engine/base/status.h"
#include "services/core/fence.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/readiness.h"
#include "services/core/settings.h"

#define MIB (UINT64_C(1) << 20)

static const struct setting settings[] = {
    {"shard.cache", SETTING_BYTES, "64MiB", "Page cache of each replica of a shard group", MIB,
     MIB * MIB, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};

static bool intercept(void *context, struct api_request *request)
{
    const struct shard_service *service = context;
    const struct sharded_keyspace *keyspace =
        sdb__shard_keyspace_named(sdb__shard_host_catalog(service->host), request->captures[0]);

    if (!keyspace) return false;
    if (sdb__fence_is_requested(request->http) && request->route->role >= SDB_ROLE_WRITE)
        sdb__api_fail(request, FAIL(SDB_INVALID, "a write to a sharded keyspace cannot be fenced"));
    else if (request->captures[1].data)
        sdb__shard_http_key(request, keyspace->id);
    else
        sdb__shard_http_scan(request, keyspace->id);
    return true;
}

static bool is_reachable(struct raft_node *node, uint64_t id)
{
    size_t count;
    const struct node_member *members = sdb__node_members(node, &count);

    for (size_t i = 0; i < count; i++)
        if (members[i].peer.id == id) return members[i].is_reachable;
    return false;
}

/* A removed member exits at once. Removing one that is already down takes nothing from a group. */
static sdb_status check_removal(void *context, uint64_t member)
{
    const struct shard_service *service = context;
    const struct shard_catalog *catalog = sdb__shard_host_catalog(service->host);
    struct raft_node *node = service->server->node;

    for (uint32_t g = 1; g <= catalog->group_count && is_reachable(node, member); g++) {
        const struct shard_group *group = &catalog->groups[g];
        uint32_t others = 0;

        if (group_position(group, member) == group->node_count) continue;
        for (uint32_t i = 0; i < group->replica_count; i++)
            others += group->nodes[i] != member && is_reachable(node, group->nodes[i]);
        if (group->state != GROUP_READY || others <= group->replica_count / 2)
            return FAIL(SDB_INVALID, "shard group %u needs this member for its quorum; first move "
                        "the group with 'sdb cluster place', and wait until it is ready", g);
    }
    return SDB_OK;
}

static void set_check(void *context, struct sharding_check check)
{
    struct shard_service *service = context;

    assert(!service->check.run);
    service->check = check;
}

/* With many groups, their elections and joins would drown the rest of the log. */
static void on_log(void *context, enum node_log_level level, uint32_t group, const char *message)
{
    const enum log_level own = level == NODE_LOG_ERROR  ? LEVEL_ERROR
                               : level == NODE_LOG_WARN ? LEVEL_WARN
                                                        : LEVEL_DEBUG;

    SERVER_LOG(((struct shard_service *)context)->server, own, "sharding",
               LOG_NUMBER("group", group), LOG_TEXT("event", message));
}

static void on_failed(void *context, sdb_status status, const char *message)
{
    sdb__server_fail(((struct shard_service *)context)->server, status, message);
}

static const char *why_shards_are_unready(void *host)
{
    if (sdb__shard_host_is_adopting(host)) return UNREADY_JOINING;
    return sdb__shard_host_is_cut_off(host) ? UNREADY_CANNOT_FORWARD : NULL;
}

static bool is_enabled(const sdb_server *server)
{
    return server->node != NULL;
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct shard_service *service = sdb__mem_alloc(server->allocator, sizeof *service);
    const struct shard_host_options options = {
        .main_node = server->node, .transport = server->peers, .log = on_log, .failed = on_failed,
        .cache_bytes = sdb__setting_number(server, "shard.cache"), .context = service};

    if (!service) return SDB_NOMEM;
    *service = (struct shard_service){server,
                                      .hooks = {intercept, check_removal, set_check, service}};
    if (sdb__shard_host_open(&options, &service->host) != SDB_OK) {
        sdb__mem_free(server->allocator, service);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&service->lock, NULL);
    server->sharding = &service->hooks;
    sdb__readiness_add(server, why_shards_are_unready, service->host);
    *out_state = service;
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    struct shard_host *host = ((struct shard_service *)state)->host;
    const struct shard_stats stats = sdb__shard_host_stats(host);

    sdb__metric_write(out, METRIC_GAUGE, "sdb_shard_replicas",
                      "Shard groups with a replica on this node.", stats.replicas);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_shard_leaders", "Shard groups that this node leads.",
                      stats.leaders);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_shard_stalled_replicas",
                      "Replicas here that lag, or whose group cannot commit.",
                      stats.stalled_replicas);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_shard_pending_changes",
                      "Shards that are moving, and groups that are not ready.",
                      sdb__shard_catalog_pending(sdb__shard_host_catalog(host)));
    sdb__metric_write(out, METRIC_COUNTER, "sdb_shard_single_group_total",
                      "Reads and writes that used one group.", stats.single_commits);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_shard_cross_group_total",
                      "Two-phase commits that this node has coordinated.", stats.cross_commits);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_shard_retries_total",
                      "Requests that were routed again, as after a lock or a move.", stats.retries);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_shard_recoveries_total",
                      "Attempts to finish an interrupted two-phase commit.", stats.recoveries);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_shard_moved_bytes_total",
                      "Bytes that this node has relayed between groups.", stats.moved_bytes);
}

static void release_hold(void *context)
{
    sdb__server_release(((struct shard_service *)context)->server);
}

static void drain(void *state)
{
    struct shard_service *service = state;

    sdb__server_hold(service->server);
    sdb__shard_host_drain(service->host, release_hold);
}

static void stop(void *state)
{
    sdb__shard_host_stop(((struct shard_service *)state)->host);
}

static void free_service(void *state)
{
    struct shard_service *service = state;

    sdb__shard_host_free(service->host);
    (void)pthread_mutex_destroy(&service->lock);
    sdb__mem_free(service->server->allocator, service);
}

const struct service sdb__service_shard = {
    .name = "shard", .settings = settings, .routes = sdb__shard_routes, .is_enabled = is_enabled,
    .start = start, .metrics = write_metrics, .drain = drain, .stop = stop, .free = free_service};
