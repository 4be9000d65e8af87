/* SPDX-License-Identifier: Apache-2.0 */
/* gossip_routes.c: the routes and metrics that show this node's view. None needs a quorum. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "services/core/metrics.h"
#include "services/cluster/gossip/gossip_service.h"

enum { ID_DIGITS = 16 };

sdb_status sdb__gossip_parse_metadata(sdb_slice text, sdb_slice *out_object)
{
    struct json value;

    TRY(sdb__fields_parse(text.data, text.size, &value));
    if (*value.from != '{') return FAIL(SDB_INVALID, "metadata must be a JSON object");
    if (json_size(value) > SDB_GOSSIP_MAX_METADATA)
        return FAIL(SDB_LIMIT, "metadata has %zu bytes; the limit is %d", json_size(value),
                    SDB_GOSSIP_MAX_METADATA);
    *out_object = (sdb_slice){value.from, json_size(value)};
    return SDB_OK;
}

/* What another node sent is checked again before it becomes part of a reply. */
static void write_metadata(struct text_writer *out, const sdb_gossip_member *member)
{
    sdb_slice object;

    if (sdb__gossip_parse_metadata(member->metadata, &object) == SDB_OK)
        sdb__write_bytes(out, object.data, object.size);
    else
        write_text(out, "null");
}

static void write_member(struct text_writer *out, const struct gossip_service *service,
                         const sdb_gossip_member *member)
{
    sdb__write_format(out, "{\"id\":\"%016" PRIx64 "\",\"address\":", member->id);
    sdb__write_string(out, member->address.data, member->address.size);
    sdb__write_format(out, ",\"state\":\"%s\",\"state_age_ms\":%" PRIu64,
                      sdb_gossip_state_name(member->state),
                      sdb__loop_now_ns(service->server->loop) / NET_MS - member->since_ms);
    sdb__write_format(out, ",\"incarnation\":%" PRIu64 ",\"metadata\":", member->incarnation);
    write_metadata(out, member);
    write_text(out, "}");
}

/* Opens an object with the members that the list and the coordinator's route share. */
static void write_view(struct text_writer *out, const struct gossip_service *service)
{
    uint64_t coordinator = sdb_election_coordinator(service->election);

    sdb__write_format(out, "{\"self\":\"%016" PRIx64 "\",\"coordinator\":", service->id);
    if (coordinator)
        sdb__write_format(out, "\"%016" PRIx64 "\"", coordinator);
    else
        write_text(out, "null");
}

static sdb_status list_members(struct api_request *request, struct text_writer *out)
{
    const struct gossip_service *service = request->state;
    sdb_gossip_member member;

    write_view(out, service);
    write_text(out, ",\"members\":[");
    for (size_t i = 0; sdb_gossip_member_at(service->gossip, i, &member) == SDB_OK; i++) {
        if (i) write_text(out, ",");
        write_member(out, service, &member);
    }
    write_text(out, "]}");
    return SDB_OK;
}

static sdb_status get_member(struct api_request *request, struct text_writer *out)
{
    const struct gossip_service *service = request->state;
    const sdb_slice wanted = request->captures[0];
    sdb_gossip_member member;

    for (size_t i = 0; sdb_gossip_member_at(service->gossip, i, &member) == SDB_OK; i++) {
        char id[ID_DIGITS + 1];

        (void)snprintf(id, sizeof id, "%016" PRIx64, member.id);
        if (wanted.size != ID_DIGITS || ascii_casecmp(id, wanted.data) != 0) continue;
        write_member(out, service, &member);
        return SDB_OK;
    }
    return FAIL(SDB_NOTFOUND, "no gossip member has this id; an id has 16 hexadecimal digits");
}

static sdb_status get_metadata(struct api_request *request, struct text_writer *out)
{
    const struct gossip_service *service = request->state;
    sdb_gossip_member self;

    TRY(sdb_gossip_find(service->gossip, service->id, &self));
    write_metadata(out, &self);
    return SDB_OK;
}

static sdb_status set_metadata(struct api_request *request, struct text_writer *out)
{
    struct gossip_service *service = request->state;
    sdb_slice object;

    TRY(sdb__gossip_parse_metadata((sdb_slice){request->http->body, request->http->body_size},
                                   &object));
    if (service->has_left) return FAIL(SDB_BUSY, "the server is shutting down");
    TRY(sdb_gossip_set_metadata(service->gossip, object));
    sdb__gossip_service_step(service);
    return get_metadata(request, out);
}

static sdb_status get_coordinator(struct api_request *request, struct text_writer *out)
{
    const struct gossip_service *service = request->state;
    uint64_t coordinator = sdb_election_coordinator(service->election);
    sdb_gossip_member member;

    write_view(out, service);
    sdb__write_format(out, ",\"is_self\":%s,\"member\":",
                      coordinator == service->id ? "true" : "false");
    if (sdb_gossip_find(service->gossip, coordinator, &member) == SDB_OK)
        write_member(out, service, &member);
    else
        write_text(out, "null");
    write_text(out, "}");
    return SDB_OK;
}

struct action {
    sdb_status (*run)(struct api_request *request, struct text_writer *out);
};

static void handle(struct api_request *request)
{
    const struct gossip_service *service = request->state;
    const struct action *action = request->route->argument;
    struct text_writer out = {.allocator = request->server->allocator};
    sdb_status status =
        service->gossip ? action->run(request, &out)
                        : FAIL(SDB_NOTFOUND, "this server is not in a cluster; see --cluster");

    if (status == SDB_OK) {
        sdb__api_reply(request, 200, &out);
        return;
    }
    writer_done(&out);
    sdb__api_fail(request, status);
}

#define ACTION(function) ROUTE_LOCAL, handle, &(const struct action){function}

const struct route sdb__gossip_routes[] = {
    {"GET", "/v1/gossip/members", SDB_ROLE_READ, ACTION(list_members),
     .summary = "List the gossip members as this node sees them", .reply = {CONTENT_JSON, NULL}},
    {"GET", "/v1/gossip/members/{id}", SDB_ROLE_READ, ACTION(get_member),
     .summary = "Get one gossip member, with its metadata", .reply = {CONTENT_JSON, NULL}},
    {"GET", "/v1/gossip/metadata", SDB_ROLE_READ, ACTION(get_metadata),
     .summary = "Get this node's metadata", .reply = {CONTENT_JSON, NULL}},
    {"PUT", "/v1/gossip/metadata", SDB_ROLE_WRITE, ACTION(set_metadata),
     .summary = "Replace this node's metadata, until it restarts",
     .body = {CONTENT_JSON, "{\"type\":\"object\"}"}, .reply = {CONTENT_JSON, NULL}},
    {"GET", "/v1/gossip/coordinator", SDB_ROLE_READ, ACTION(get_coordinator),
     .summary = "Get the coordinator as this node sees it", .reply = {CONTENT_JSON, NULL}},
    {.method = NULL}};

/* Metrics */

struct row {
    const char *name, *help;
    uint64_t value;
};

static void write_rows(struct text_writer *out, const struct row *rows)
{
    for (; rows->name; rows++)
        sdb__metric_write(out, strstr(rows->name, "_total") ? METRIC_COUNTER : METRIC_GAUGE,
                          rows->name, rows->help, rows->value);
}

static void write_transport_metrics(const sdb_server *server, struct text_writer *out)
{
    const struct peer_stats *peers = sdb__peer_stats(server->peers);
    const struct fanout_stats *fanout = sdb__fanout_stats(server->fanout);
    const struct row rows[] = {
        {"sdb_peer_connections", "Connections that carry messages to other nodes.",
         peers->connections},
        {"sdb_peer_sent_bytes_total", "Bytes in messages to other nodes.", peers->bytes_sent},
        {"sdb_peer_received_bytes_total", "Bytes in messages from other nodes.",
         peers->bytes_received},
        {"sdb_peer_lost_connections_total", "Connections and attempts to connect that failed.",
         peers->connections_lost},
        {"sdb_peer_rejections_total", "Incoming connections that failed to authenticate.",
         peers->rejections},
        {"sdb_pubsub_published_total", "Messages published to other nodes.", fanout->published},
        {"sdb_pubsub_received_total", "Messages that other nodes published.", fanout->received},
        {"sdb_pubsub_dropped_total", "Messages given up for an unreachable node.", fanout->dropped},
        {"sdb_pubsub_buffered_bytes", "Published messages that await an acknowledgement.",
         fanout->buffered_bytes},
        {NULL, NULL, 0}};

    write_rows(out, rows);
}

static void write_gossip_metrics(const struct gossip_service *service,
                                 const sdb_gossip_stats *stats, struct text_writer *out)
{
    const struct row rows[] = {
        {"sdb_gossip_alive_members", "Members that are alive, this node included.", stats->alive},
        {"sdb_gossip_suspect_members", "Members that are suspected.", stats->suspect},
        {"sdb_gossip_dead_members", "Members that were declared dead.", stats->dead},
        {"sdb_gossip_left_members", "Members that have left.", stats->left},
        {"sdb_gossip_health_score", "Local health, from 0 (healthy) to 7.", stats->health_score},
        {"sdb_gossip_is_coordinator", "1 if this node takes itself for the coordinator.",
         sdb_election_coordinator(service->election) == service->id},
        {"sdb_gossip_messages_total", "Gossip messages sent.", stats->messages_sent},
        {"sdb_gossip_bad_messages_total", "Gossip messages ignored.", service->bad_messages},
        {"sdb_gossip_probes_total", "Probes started.", stats->probes},
        {"sdb_gossip_failed_probes_total", "Probes without an answer.", stats->failed_probes},
        {"sdb_gossip_refutations_total", "Accusations that this node refuted.", stats->refutations},
        {NULL, NULL, 0}};

    write_rows(out, rows);
}

void sdb__gossip_write_metrics(void *state, struct text_writer *out)
{
    const struct gossip_service *service = state;
    sdb_gossip_stats stats = {.size = sizeof stats};

    if (!service->gossip) return;
    sdb_gossip_stat(service->gossip, &stats);
    write_gossip_metrics(service, &stats, out);
    write_transport_metrics(service->server, out);
}
