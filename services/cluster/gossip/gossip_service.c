/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gossip_service.c: runs the gossip and election cores over the transport between nodes.
 *
 * The members of the Raft group are the seeds: once per probe interval, this node exchanges state
 * with each one that it does not see as live. Gossip never changes the Raft group, and works
 * without a quorum.
 */
#include "services/cluster/gossip/gossip_service.h"

#include <inttypes.h>
#include <stdio.h>

#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/cluster/node/node.h"

/* The first byte of a message names its core. */
enum { FOR_GOSSIP, FOR_ELECTION };

enum { POLL_MS = 10, LEAVE_MS = 1000, SYNC_INTERVALS = 10 };

static const struct setting settings[] = {
    {"gossip.interval", SETTING_DURATION, "1s",
     "Time between probes, and between the coordinator's heartbeats", 10, 600000, NULL},
    {"gossip.metadata", SETTING_TEXT, "{}",
     "This node's metadata: a JSON object of up to 512 bytes", 0, 0, NULL},
    {"gossip.pubsub_buffer", SETTING_BYTES, "64MiB",
     "Published messages that other nodes have not acknowledged", 1 << 16, FANOUT_BUFFER_MAX, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static uint64_t now_ms(const struct gossip_service *service)
{
    return sdb__loop_now_ns(service->server->loop) / NET_MS;
}

static void log_node(const struct gossip_service *service, enum log_level level,
                     const char *message, uint64_t id, const char *state)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%016" PRIx64, id);
    SERVER_LOG(service->server, level, message, LOG_TEXT("node", text),
               LOG_TEXT(state ? "state" : NULL, state));
}

/* Messages */

static bool to_node(uint64_t id, sdb_slice address, struct peer_node *out_node)
{
    char text[SDB_GOSSIP_MAX_ADDRESS + 1];

    memcpy(text, address.data, address.size);
    text[address.size] = '\0';
    *out_node = (struct peer_node){.id = id};
    return sdb__address_parse(text, &out_node->address) == SDB_OK;
}

/* Both protocols tolerate loss, so a message that cannot be queued is dropped. */
static void transmit(const struct gossip_service *service, uint8_t core, uint64_t id,
                     sdb_slice address, sdb_slice bytes)
{
    const struct peer_part parts[] = {{&core, 1}, {bytes.data, bytes.size}};
    struct peer_node node;

    if (to_node(id, address, &node))
        ASIDE(sdb__peer_send_parts(service->server->peers, PEER_CHANNEL_GOSSIP, &node, parts, 2));
}

static void send_gossip(void *context, const sdb_gossip_message *message)
{
    struct gossip_service *service = context;

    transmit(service, FOR_GOSSIP, message->to ? message->to : service->seed, message->address,
             message->bytes);
}

static void send_election(void *context, uint64_t to, sdb_slice bytes)
{
    struct gossip_service *service = context;
    sdb_gossip_member member;

    if (sdb_gossip_find(service->gossip, to, &member) == SDB_OK)
        transmit(service, FOR_ELECTION, to, member.address, bytes);
}

static void on_message(void *context, const struct peer_node *from, const uint8_t *data,
                       size_t size)
{
    struct gossip_service *service = context;
    sdb_status status = SDB_OK;

    if (!size) return;
    if (data[0] == FOR_GOSSIP)
        status = sdb_gossip_receive(service->gossip, now_ms(service),
                                    (sdb_slice){data + 1, size - 1});
    else if (data[0] == FOR_ELECTION && !service->has_left)
        status = sdb_election_receive(service->election, now_ms(service),
                                      (sdb_slice){data + 1, size - 1});
    if (status != SDB_OK) {
        char address[NET_ADDRESS_TEXT_MAX];

        service->bad_messages++;
        SERVER_LOG(service->server, LEVEL_WARN, "ignored a gossip message",
                   LOG_TEXT("peer", sdb__address_format(&from->address, address)),
                   LOG_TEXT("error", sdb_errmsg()));
    }
    sdb__gossip_service_step(service);
}

/* Members */

static void on_change(void *context, const sdb_gossip_member *member)
{
    struct gossip_service *service = context;

    service->has_news = true;
    log_node(service, member->state == SDB_GOSSIP_DEAD ? LEVEL_WARN : LEVEL_INFO,
             "a gossip member has changed", member->id, sdb_gossip_state_name(member->state));
}

/* A member of the Raft group gets messages even before gossip has found it. */
static sdb_status pass_on_members(struct gossip_service *service)
{
    struct peer_node targets[GOSSIP_SERVICE_MEMBERS + NODE_MAX_MEMBERS];
    uint64_t ids[GOSSIP_SERVICE_MEMBERS];
    size_t count = 0, seed_count;
    const struct node_member *seeds = sdb__node_members(service->server->node, &seed_count);
    sdb_gossip_member member;

    for (size_t i = 0; sdb_gossip_member_at(service->gossip, i, &member) == SDB_OK; i++)
        if (member.state <= SDB_GOSSIP_SUSPECT && member.id != service->id &&
            to_node(member.id, member.address, &targets[count]))
            ids[count++] = member.id;
    if (!service->has_left)
        TRY(sdb_election_set_members(service->election, now_ms(service), ids, count));
    for (size_t i = 0; i < seed_count; i++)
        if (sdb_gossip_find(service->gossip, seeds[i].peer.id, &member) == SDB_NOTFOUND)
            targets[count++] = seeds[i].peer;
    return sdb__fanout_set_targets(service->server->fanout, targets, count);
}

/* Returns false while this node does not know its cluster yet. */
static bool contact_seeds(struct gossip_service *service)
{
    size_t count;
    const struct node_member *seeds = sdb__node_members(service->server->node, &count);

    if (!count || !sdb__peer_cluster_id(service->server->peers)) return false;
    for (size_t i = 0; i < count; i++) {
        char address[NET_ADDRESS_TEXT_MAX];
        sdb_gossip_member member;

        if (sdb_gossip_find(service->gossip, seeds[i].peer.id, &member) == SDB_OK &&
            member.state <= SDB_GOSSIP_SUSPECT)
            continue;
        service->seed = seeds[i].peer.id;
        (void)sdb__address_format(&seeds[i].peer.address, address);
        ASIDE(sdb_gossip_join(service->gossip, (sdb_slice){address, strlen(address)}));
    }
    return true;
}

static void keep_up(struct gossip_service *service)
{
    uint64_t dropped = sdb__fanout_stats(service->server->fanout)->dropped;
    bool is_member = !service->has_left && contact_seeds(service);

    service->next_upkeep_ms = now_ms(service) + (is_member ? service->interval_ms : POLL_MS);
    service->has_news = true;
    if (dropped != service->reported_drops)
        SERVER_LOG(service->server, LEVEL_WARN, "another node has missed published messages",
                   LOG_NUMBER("messages", dropped - service->reported_drops));
    service->reported_drops = dropped;
}

/* The timer */

void sdb__gossip_service_step(struct gossip_service *service)
{
    uint64_t at_ms = service->next_upkeep_ms, coordinator;

    if (service->has_news) service->has_news = pass_on_members(service) != SDB_OK;
    coordinator = sdb_election_coordinator(service->election);
    if (coordinator && coordinator != service->coordinator) {
        service->coordinator = coordinator;
        log_node(service, LEVEL_INFO, "the gossip coordinator has changed", coordinator, NULL);
    }
    if (sdb_gossip_deadline(service->gossip) < at_ms) at_ms = sdb_gossip_deadline(service->gossip);
    if (!service->has_left && sdb_election_deadline(service->election) < at_ms)
        at_ms = sdb_election_deadline(service->election);
    sdb__timer_start(service->server->loop, &service->timer,
                     at_ms > now_ms(service) ? (at_ms - now_ms(service)) * NET_MS : 0);
}

static void release_shutdown(struct gossip_service *service)
{
    if (!service->leave_by_ms) return;
    service->leave_by_ms = 0;
    sdb__server_release(service->server);
}

static void on_timer(void *context)
{
    struct gossip_service *service = context;

    if (now_ms(service) >= service->next_upkeep_ms) keep_up(service);
    sdb_gossip_tick(service->gossip, now_ms(service));
    if (!service->has_left) sdb_election_tick(service->election, now_ms(service));
    sdb__gossip_service_step(service);
    if (now_ms(service) >= service->leave_by_ms ||
        !sdb__fanout_stats(service->server->fanout)->buffered_bytes)
        release_shutdown(service);
}

/* The service */

static void stop(void *state)
{
    struct gossip_service *service = state;
    sdb_server *server = service->server;

    if (!service->gossip) return;
    release_shutdown(service);
    sdb__timer_stop(server->loop, &service->timer);
    sdb__peer_close_channel(server->peers, PEER_CHANNEL_GOSSIP);
    sdb__fanout_close(server->fanout);
    server->fanout = NULL;
    sdb_election_free(service->election);
    sdb_gossip_free(service->gossip);
    service->gossip = NULL;
}

/* Shutdown waits a moment for the announcement to leave, and for the last published messages. */
static void drain(void *state)
{
    struct gossip_service *service = state;

    if (!service->gossip) return;
    sdb_gossip_leave(service->gossip, now_ms(service));
    service->has_left = true;
    service->leave_by_ms = now_ms(service) + LEAVE_MS;
    service->next_upkeep_ms = now_ms(service) + POLL_MS;
    sdb__server_hold(service->server);
    sdb__gossip_service_step(service);
}

static sdb_status open_cores(struct gossip_service *service, sdb_slice metadata)
{
    sdb_server *server = service->server;
    const sdb_election_options election = {.size = sizeof election,
                                           .id = service->id,
                                           .allocator = server->allocator,
                                           .send = send_election,
                                           .context = service,
                                           .heartbeat_ms = service->interval_ms};
    char address[NET_ADDRESS_TEXT_MAX];
    sdb_gossip_options options = {.size = sizeof options,
                                  .id = service->id,
                                  .metadata = metadata,
                                  .incarnation = sdb__loop_unix_ns(server->loop) / NET_MS,
                                  .allocator = server->allocator,
                                  .send = send_gossip,
                                  .changed = on_change,
                                  .context = service,
                                  .probe_interval_ms = service->interval_ms,
                                  .sync_interval_ms = SYNC_INTERVALS * service->interval_ms,
                                  .max_members = GOSSIP_SERVICE_MEMBERS};

    (void)sdb__address_format(&sdb__peer_self(server->peers)->address, address);
    options.address = (sdb_slice){address, strlen(address)};
    sdb__loop_random(server->loop, &options.seed, sizeof options.seed);
    TRY(sdb_gossip_new(&options, now_ms(service), &service->gossip));
    TRY(sdb_election_new(&election, now_ms(service), &service->election));
    return sdb__fanout_open(server->loop, server->allocator, server->peers,
                            sdb__setting_number(server, "gossip.pubsub_buffer"), &server->fanout);
}

static void free_service(void *state)
{
    struct gossip_service *service = state;

    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    const char *text = sdb__setting_text(server, "gossip.metadata");
    struct peer_channel_options channel = {.message = on_message, .max_queued = NET_HIGH_WATER};
    struct gossip_service *service;
    sdb_slice metadata;
    sdb_status status = sdb__gossip_parse_metadata((sdb_slice){text, strlen(text)}, &metadata);

    if (status != SDB_OK) return sdb__status_add(SDB_INVALID, "gossip.metadata");
    channel.context = service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    if (!service) return FAIL(SDB_NOMEM, "out of memory for the gossip service");
    service->server = server;
    if (server->node) {
        service->id = sdb__peer_self(server->peers)->id;
        service->interval_ms = (uint32_t)sdb__setting_number(server, "gossip.interval");
        service->timer = (struct net_timer){.run = on_timer, .context = service};
        status = open_cores(service, metadata);
    }
    if (status != SDB_OK) {
        stop(service);
        free_service(service);
        return status;
    }
    if (server->node) {
        sdb__peer_open_channel(server->peers, PEER_CHANNEL_GOSSIP, &channel);
        sdb__timer_start(server->loop, &service->timer, 0);
    }
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_gossip = {.name = "gossip",
                                            .settings = settings,
                                            .routes = sdb__gossip_routes,
                                            .start = start,
                                            .metrics = sdb__gossip_write_metrics,
                                            .drain = drain,
                                            .stop = stop,
                                            .free = free_service};
