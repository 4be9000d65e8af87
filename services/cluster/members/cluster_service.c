/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_service.c: runs the node on the server's loop, and makes it the server's replicator. */
#include <sdb/archive.h>
#include <sdb/cluster_admin.h>
#include <sdb/guard.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "services/cluster/members/cluster.h"
#include "services/cluster/node/node_files.h"
#include "services/core/log.h"
#include "services/core/readiness.h"
#include "services/core/server_parts.h"

/* How long sdb_server_open waits to lead or to have joined. After that it goes on in the loop. */
#define START_WAIT_NS (3 * NET_SECOND)
/* After handing over, the old leader keeps answering until the others have heard of the new one. */
#define LINGER_NS (50 * NET_MS)

/* ---- the node's state --------------------------------------------------------------------- */

void sdb__cluster_refresh(struct cluster *cluster)
{
    const struct node_status *node = sdb__node_status(cluster->node);

    sdb__server_set_leader(cluster->server, node->state == NODE_RUNNING && node->is_writable);
    if (node->state == NODE_FAILED) sdb__server_fail(cluster->server, node->failure, node->error);
    if (node->state == NODE_REMOVED) sdb_server_stop(cluster->server);
}

static void on_changed(void *context)
{
    sdb__cluster_refresh(context);
    sdb__forwarder_refresh(context);
}

static void on_leadership(void *state, bool is_leader)
{
    sdb__master_key_lead(&((struct cluster *)state)->master_key, is_leader);
}

static void on_log(void *context, enum node_log_level level, const char *message)
{
    static const enum log_level levels[] = {
        [NODE_LOG_ERROR] = LEVEL_ERROR, [NODE_LOG_WARN] = LEVEL_WARN, [NODE_LOG_INFO] = LEVEL_INFO};

    SERVER_LOG(((struct cluster *)context)->server, levels[level], "cluster",
               LOG_TEXT("event", message));
}

static void on_log_synced(void *context, uint64_t duration_ns)
{
    const struct cluster *cluster = context;

    sdb__metrics_observe_latency(&cluster->server->parts->syncer.latency, duration_ns);
}

/* ---- the replicator ----------------------------------------------------------------------- */

struct barrier_round {
    struct cluster *cluster;
    struct node_wait wait;
    struct durable_wait *first;
};

static void after_barrier(void *context, sdb_status status)
{
    struct barrier_round *round = context;
    char message[512] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    sdb__cluster_refresh(round->cluster);
    sdb__waits_complete(round->first, status == SDB_OK ? SDB_OK : SDB_BUSY, message);
    sdb__mem_free(round->cluster->server->allocator, round);
}

static void start_barrier(void *context)
{
    struct cluster *cluster = context;
    struct durable_wait *first = wait_list_take(&cluster->barriers);
    struct barrier_round *round;

    if (!cluster->peers) {
        sdb__waits_complete(first, SDB_BUSY, "the server is shutting down");
        return;
    }
    round = sdb__mem_alloc(cluster->server->allocator, sizeof *round);
    if (!round) {
        sdb__waits_complete(first, SDB_NOMEM, "out of memory");
        return;
    }
    *round = (struct barrier_round){cluster, {.done = after_barrier, .context = round}, first};
    sdb__node_read_barrier(cluster->node, &round->wait);
}

static void barrier(void *context, struct durable_wait *wait)
{
    struct cluster *cluster = context;

    wait_list_add(&cluster->barriers, wait);
    sdb__loop_defer(cluster->server->loop, &cluster->barrier_task);
}

sdb_status sdb_cluster_detach(sdb_db *db, uint64_t *out_commits)
{
    uint64_t commits = 0;

    if (!db) return FAIL(SDB_INVALID, "sdb_cluster_detach: db is NULL");
    TRY(sdb__node_exists(db) ? sdb__node_files_detach(db, &commits) : sdb_replication_detach(db));
    if (out_commits) *out_commits = commits;
    return SDB_OK;
}

/* ---- starting ----------------------------------------------------------------------------- */

static bool is_enabled(const sdb_server *server)
{
    return *sdb__setting_text(server, "cluster.listen") ||
           *sdb__setting_text(server, "cluster.join") ||
           sdb__setting_number(server, "cluster.bootstrap") ||
           sdb__setting_number(server, "cluster.force_new") || sdb__node_exists(server->db);
}

static void stop(void *state)
{
    struct cluster *cluster = state;
    struct peer_transport *peers = cluster->peers;

    sdb__timer_stop(cluster->server->loop, &cluster->linger_timer);
    sdb__timer_stop(cluster->server->loop, &cluster->seed_timer);
    sdb__timer_stop(cluster->server->loop, &cluster->health.timer);
    sdb__master_key_lead(&cluster->master_key, false);
    sdb__forwarder_stop(cluster);
    cluster->peers = cluster->server->peers = NULL;
    if (cluster->node) sdb__node_stop(cluster->node);
    sdb__server_set_leader(cluster->server, false);
    sdb__peer_close(peers);
}

static void free_cluster(void *state)
{
    struct cluster *cluster = state;

    sdb__node_free(cluster->node);
    sdb__tls_free(cluster->tls_server);
    sdb__tls_free(cluster->tls_client);
    sdb__mem_free(cluster->server->allocator, cluster);
}

static sdb_status open_member(struct cluster *cluster)
{
    sdb_server *server = cluster->server;
    struct node_options options = {.db = server->db, .loop = server->loop,
                                   .allocator = server->allocator, .changed = on_changed,
                                   .log = on_log, .synced = on_log_synced,
                                   .problem = sdb__cluster_problem, .context = cluster};
    sdb_archive_status archive = {.size = sizeof archive};

    if (sdb__setting_number(server, "durability"))
        return FAIL(SDB_INVALID, "a cluster syncs every commit; durability must be always");
    sdb_archive_stat(server->db, &archive);
    if (archive.role != SDB_ARCHIVE_NONE)
        return FAIL(SDB_INVALID, "open a member's database without an archive, and set archive.url "
                                 "for the server instead");
    return sdb__cluster_open(cluster, &options);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    static const struct replicator replicator = {
        .barrier = barrier, .has_quorum_commits = true,
        .forward = sdb__forward_request, .call = sdb__forward_call,
        .staleness = sdb__cluster_staleness};
    struct cluster *cluster = sdb__mem_zalloc(server->allocator, 1, sizeof *cluster);
    sdb_status status;

    if (!cluster) return SDB_NOMEM;
    cluster->server = server;
    cluster->barrier_task = (struct net_task){.run = start_barrier, .context = cluster};
    link_init(&cluster->forwarder.forwards);
    link_init(&cluster->forwarder.idle);
    status = open_member(cluster);
    if (status != SDB_OK) {
        sdb__status_aside_begin();
        stop(cluster);
        (void)!sdb__loop_turn(server->loop, 0);
        free_cluster(cluster);
        sdb__status_aside_end();
        return status;
    }
    server->peers = cluster->peers;
    server->node = cluster->node;
    server->requests = sdb__node_requests(cluster->node);
    sdb__server_set_replicator(server, &replicator, cluster);
    sdb__server_set_leader(server, false);
    sdb__server_listening(server, "cluster", &sdb__peer_self(cluster->peers)->address);
    sdb__forwarder_init(cluster);
    sdb__readiness_add(server, sdb__cluster_why_unready, cluster);
    *out_state = cluster;
    return SDB_OK;
}

/* A wildcard address is of no use to a client, so it is replaced by the advertised host. */
static void format_client_url(const struct cluster *cluster, char out_url[NODE_CLIENT_ADDRESS_MAX])
{
    struct net_address address = {0};
    char text[NET_ADDRESS_TEXT_MAX];

    (void)!sdb__address_parse(sdb_server_address(cluster->server, "http"), &address);
    if (sdb__cluster_is_wildcard(&address)) {
        const uint16_t port = address.port;

        address = sdb__peer_self(cluster->peers)->address;
        address.port = port;
    }
    (void)snprintf(out_url, NODE_CLIENT_ADDRESS_MAX, "%s://%s",
                   cluster->server->tls ? "https" : "http", sdb__address_format(&address, text));
}

static void check_seed(struct cluster *cluster);

/* A node that stops in a handshake closes the connection just like one that refuses it. */
static void after_seed_check(void *context, struct net_stream *stream, enum peer_loss loss,
                             const char *reason)
{
    struct cluster *cluster = context;
    char message[512];

    cluster->seed_check = NULL;
    if (stream) sdb__stream_abort(stream);
    if (stream || !peer_is_rejection(loss)) return;
    if (++cluster->seed_refusals < NODE_FINAL_REFUSALS) {
        check_seed(cluster);
        return;
    }
    (void)snprintf(message, sizeof message, "this database is already a member of a cluster, and "
                   "--join was refused: %s. Join with a new file, or leave out --join to stay in "
                   "the old cluster", reason);
    sdb__server_fail(cluster->server, SDB_DENIED, message);
}

/* A member needs no --join. If it names a node of another cluster, the operator must be told. */
static void check_seed(struct cluster *cluster)
{
    const struct peer_node seed = {.address = cluster->seeds[0]};
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count);

    if (cluster->is_new || !seed.address.port) return;
    for (size_t i = 0; i < count; i++)
        if (address_equals(&members[i].peer.address, &seed.address)) return;
    if (sdb__peer_dial(cluster->peers, PEER_CHANNEL_HTTP, &seed, after_seed_check, cluster,
                       &cluster->seed_check) != SDB_OK)
        cluster->seed_check = NULL;
}

/* A restarted member of several does not wait, because the others may start after it. */
static bool is_starting(struct cluster *cluster)
{
    const struct node_status *node = sdb__node_status(cluster->node);
    const struct node_member *self = sdb__node_member(cluster->node, node->id);
    size_t count;

    if (cluster->seed_check) return true;
    if (node->state != NODE_RUNNING) return node->state == NODE_JOINING;
    if (!self) return cluster->is_new;
    if (!self->is_voter) return cluster->is_new && !self->is_permanent_learner;
    (void)sdb__node_members(cluster->node, &count);
    return count == 1 && !node->is_writable;
}

static sdb_status listening(void *state)
{
    struct cluster *cluster = state;
    const uint64_t deadline_ns = sdb_clock_ns() + START_WAIT_NS;
    char url[NODE_CLIENT_ADDRESS_MAX];

    format_client_url(cluster, url);
    TRY(sdb__node_start(cluster->node, cluster->peers, url));
    check_seed(cluster);
    sdb__cluster_watch_seeds(cluster);
    sdb__cluster_health_start(cluster);
    while (is_starting(cluster) && sdb_clock_ns() < deadline_ns)
        TRY(sdb__loop_turn(cluster->server->loop, 10 * NET_MS));
    sdb__cluster_refresh(cluster);
    return SDB_OK;
}

/* ---- stopping ----------------------------------------------------------------------------- */

static void release_hold(void *context)
{
    sdb__server_release(((struct cluster *)context)->server);
}

static void after_handover(void *context, sdb_status status)
{
    struct cluster *cluster = context;

    cluster->linger_timer = (struct net_timer){.run = release_hold, .context = cluster};
    if (status == SDB_OK)
        sdb__timer_start(cluster->server->loop, &cluster->linger_timer, LINGER_NS);
    else
        release_hold(cluster);
}

/* A leader that hands over spares the cluster an election. */
static void drain(void *state)
{
    struct cluster *cluster = state;

    if (!sdb__server_is_leader(cluster->server)) return;
    sdb__server_hold(cluster->server);
    cluster->handover = (struct node_wait){.done = after_handover, .context = cluster};
    sdb__node_transfer(cluster->node, 0, &cluster->handover);
}

const struct service sdb__service_cluster = {.name = "cluster",
                                             .settings = sdb__cluster_settings,
                                             .routes = sdb__cluster_routes,
                                             .is_enabled = is_enabled,
                                             .start = start,
                                             .listening = listening,
                                             .metrics = sdb__cluster_write_metrics,
                                             .leadership = on_leadership,
                                             .drain = drain,
                                             .stop = stop,
                                             .free = free_cluster};
