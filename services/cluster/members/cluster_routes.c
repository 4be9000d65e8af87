/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_routes.c: /v1/cluster: status, removal and leadership transfer; and the metrics. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/cluster/members/cluster.h"
#include "services/core/format_json.h"
#include "services/core/readiness.h"
#include "services/core/sharded.h"

enum { ID_TEXT = 17, MIN_ID_PREFIX = 4 };

static const char *format_id(uint64_t id, char out_text[ID_TEXT])
{
    (void)snprintf(out_text, ID_TEXT, "%016" PRIx64, id);
    return out_text;
}

/* ---- status ------------------------------------------------------------------------------- */

static void write_id(struct text_writer *out, const char *name, uint64_t id)
{
    char text[ID_TEXT];

    if (id) sdb__write_format(out, "\"%s\":\"%s\"", name, format_id(id, text));
    else sdb__write_format(out, "\"%s\":null", name);
}

static const char *role_of(const struct node_status *node, const struct node_member *member)
{
    if (member->peer.id == node->id) return sdb__node_role_name(node->role);
    return sdb__node_role_name(member->peer.id == node->leader ? NODE_LEADER
                               : member->is_voter              ? NODE_FOLLOWER
                                                               : NODE_LEARNER);
}

static const char *health_of(struct cluster *cluster, const struct node_member *member)
{
    const bool is_self = member->peer.id == sdb__node_status(cluster->node)->id;
    const unsigned problem = is_self ? sdb__cluster_problem(cluster) : member->problem;

    if (member->is_too_old) return "too_old";
    if (!sdb__node_status(cluster->node)->leader) return "unknown";
    if (!member->is_reachable) return "unreachable";
    if (member->is_receiving_snapshot) return "snapshot";
    return problem ? sdb__cluster_problem_reason(problem) : "ok";
}

static void write_milliseconds(struct text_writer *out, const char *name, uint64_t value_ms)
{
    if (value_ms == UINT64_MAX) sdb__write_format(out, ",\"%s\":null", name);
    else sdb__write_format(out, ",\"%s\":%" PRIu64, name, value_ms);
}

static void write_readiness(struct text_writer *out, struct cluster *cluster)
{
    const char *reason = sdb__readiness_reason(cluster->server);
    const char *message = reason ? sdb__cluster_problem_message(cluster, reason) : NULL;

    sdb__write_format(out, ",\"ready\":%s", reason ? "false" : "true");
    if (reason) sdb__write_format(out, ",\"reason\":\"%s\"", reason);
    if (!message) return;
    write_text(out, ",\"message\":");
    write_cstring(out, message);
}

/* The leader measures progress and contact, so they are unknown while there is none. */
static void write_member(struct text_writer *out, struct cluster *cluster,
                         const struct node_member *member)
{
    const struct node_status *node = sdb__node_status(cluster->node);
    char address[NET_ADDRESS_TEXT_MAX];

    write_text(out, "\n{");
    write_id(out, "id", member->peer.id);
    sdb__write_format(out, ",\"role\":\"%s\",\"address\":\"%s\",\"url\":", role_of(node, member),
                      sdb__address_format(&member->peer.address, address));
    write_cstring(out, member->client_address);
    write_format_level(out, "format", member->format_level);
    sdb__write_format(out, ",\"health\":\"%s\"", health_of(cluster, member));
    if (!node->leader) {
        write_text(out, ",\"match_index\":null,\"lag\":null,\"silence_ms\":null}");
        return;
    }
    sdb__write_format(out, ",\"match_index\":%" PRIu64 ",\"lag\":%" PRIu64, member->match_index,
                      member->lag);
    write_milliseconds(out, "silence_ms", member->silence_ms);
    write_text(out, "}");
}

static void get_status(struct api_request *request)
{
    static const char *const states[] = {
        [NODE_JOINING] = "joining", [NODE_RUNNING] = "running", [NODE_REMOVED] = "removed",
        [NODE_FAILED] = "failed",   [NODE_STOPPED] = "stopped"};
    struct cluster *cluster = request->state;
    const struct node_status *node = sdb__node_status(cluster->node);
    struct text_writer out = {.allocator = request->server->allocator};
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count);

    write_text(&out, "{");
    write_id(&out, "cluster", node->cluster_id);
    write_text(&out, ",");
    write_id(&out, "id", node->id);
    write_text(&out, ",");
    write_id(&out, "leader", node->leader);
    sdb__write_format(&out, ",\"state\":\"%s\",\"role\":\"%s\",\"term\":%" PRIu64
                      ",\"commit_index\":%" PRIu64 ",\"applied_index\":%" PRIu64,
                      states[node->state], sdb__node_role_name(node->role), node->term,
                      node->commit_index, node->applied_index);
    write_format_version(&out, request->server->db);
    write_readiness(&out, cluster);
    write_milliseconds(&out, "age_ms", node->report_age_ms);
    write_text(&out, ",\"members\":[");
    for (size_t i = 0; i < count; i++) {
        if (i) write_text(&out, ",");
        write_member(&out, cluster, &members[i]);
    }
    write_text(&out, "\n]}");
    sdb__api_reply(request, 200, &out);
}

static void write_lag(const struct cluster *cluster, struct text_writer *out)
{
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count);
    char id[ID_TEXT];

    write_text(out, "# HELP sdb_cluster_member_lag Committed entries that a member lacks.\n"
                    "# TYPE sdb_cluster_member_lag gauge\n");
    for (size_t i = 0; i < count; i++)
        sdb__write_format(out, "sdb_cluster_member_lag{member=\"%s\"} %" PRIu64 "\n",
                          format_id(members[i].peer.id, id), members[i].lag);
}

void sdb__cluster_write_metrics(void *cluster, struct text_writer *out)
{
    struct raft_node *member = ((struct cluster *)cluster)->node;
    const struct node_status *node = sdb__node_status(member);
    size_t count, reachable = 0;
    const struct node_member *members = sdb__node_members(member, &count);
    const struct {
        const char *name, *help;
        uint64_t value;
    } values[] = {
        {"sdb_cluster_is_leader", "1 on the leader.", node->role == NODE_LEADER},
        {"sdb_cluster_has_leader", "1 if this node knows a leader.", node->leader != 0},
        {"sdb_cluster_term", "The Raft term.", node->term},
        {"sdb_cluster_members", "Voters and learners.", count},
        {"sdb_cluster_commit_index", "The last committed entry.", node->commit_index},
        {"sdb_cluster_applied_index", "The last applied entry.", node->applied_index},
        {"sdb_cluster_log_bytes", "The size of the Raft log.", node->log_bytes},
        {"sdb_cluster_leader_changes_total", "New leaders seen.", node->leader_changes},
        {"sdb_cluster_commit_stalls_total", "Times that this node could not commit and stepped "
         "down.", node->commit_stalls},
        {"sdb_cluster_proposals_total", "Entries proposed.", node->proposals},
        {"sdb_cluster_log_syncs_total", "Syncs of the Raft log.", node->log_syncs},
        {"sdb_cluster_read_rounds_total", "Rounds of read barriers.", node->read_rounds},
        {"sdb_cluster_snapshots_sent_total", "Snapshots sent.", node->snapshots_sent},
        {"sdb_cluster_snapshots_received_total", "Snapshots installed.", node->snapshots_received}};

    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        sdb__metric_write(out, strstr(values[i].name, "_total") ? METRIC_COUNTER : METRIC_GAUGE,
                          values[i].name, values[i].help, values[i].value);
    for (size_t i = 0; i < count; i++) reachable += node->leader && members[i].is_reachable;
    sdb__metric_write(out, METRIC_GAUGE, "sdb_cluster_reachable_members",
                      "Members that the leader hears from.", reachable);
    write_lag(cluster, out);
}

/* ---- changes ------------------------------------------------------------------------------ */

static bool has_name(const struct node_member *member, const char *name)
{
    const char *host = strstr(member->client_address, "://");
    char id[ID_TEXT], address[NET_ADDRESS_TEXT_MAX];
    const size_t size = strlen(name);

    return (size >= MIN_ID_PREFIX && strncmp(format_id(member->peer.id, id), name, size) == 0) ||
           strcmp(sdb__address_format(&member->peer.address, address), name) == 0 ||
           (host && (strcmp(member->client_address, name) == 0 || strcmp(host + 3, name) == 0));
}

sdb_status sdb__cluster_find_member(const struct node_member *members, size_t count,
                                    const char *name, const struct node_member **out_member)
{
    size_t matches = 0;

    for (size_t i = 0; i < count; i++) {
        if (!has_name(&members[i], name)) continue;
        *out_member = &members[i];
        matches++;
    }
    if (matches == 1) return SDB_OK;
    if (matches) return FAIL(SDB_INVALID, "'%.80s' names %zu members; use the id", name, matches);
    return FAIL(SDB_NOTFOUND, "no member has the id or address '%.80s'", name);
}

struct cluster_change {
    struct node_wait wait;
    struct api_request *request;
    uint64_t removed; /* 0 for a transfer */
};

static void after_change(void *context, sdb_status status)
{
    const struct cluster_change change = *(struct cluster_change *)context;
    struct api_request *request = change.request;
    struct cluster *cluster = request->state;
    struct text_writer out = {.allocator = request->server->allocator};

    sdb__mem_free(out.allocator, context);
    sdb__cluster_refresh(cluster);
    if (status == SDB_READONLY) {
        sdb__api_reroute(request);
    } else if (status != SDB_OK) {
        sdb__api_fail(request, status);
    } else {
        write_text(&out, "{");
        write_id(&out, change.removed ? "removed" : "leader",
                 change.removed ? change.removed : sdb__node_status(cluster->node)->leader);
        write_text(&out, "}");
        sdb__api_reply(request, 200, &out);
    }
}

static sdb_status check_shard_quorums(void *context)
{
    const struct cluster_change *change = context;
    const struct sharding_hooks *sharding = change->request->server->sharding;

    return sharding ? sharding->check_removal(sharding->context, change->removed) : SDB_OK;
}

static sdb_status start_change(struct api_request *request, const char *name, bool is_removal)
{
    struct cluster *cluster = request->state;
    struct cluster_change *change;
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count), *member = NULL;

    if (name) TRY(sdb__cluster_find_member(members, count, name, &member));
    const uint64_t id = member ? member->peer.id : 0;

    change = sdb__mem_alloc(request->server->allocator, sizeof *change);
    if (!change) return SDB_NOMEM;
    *change = (struct cluster_change){{.done = after_change, .context = change}, request,
                                      is_removal ? id : 0};
    if (is_removal)
        sdb__node_remove_member_if(cluster->node, id, check_shard_quorums, &change->wait);
    else
        sdb__node_transfer(cluster->node, id, &change->wait);
    return SDB_OK;
}

static void remove_member(struct api_request *request)
{
    const sdb_slice name = request->captures[0];
    const sdb_status status =
        start_change(request, strlen(name.data) == name.size ? name.data : "", true);

    if (status != SDB_OK) sdb__api_fail(request, status);
}

static void transfer_leadership(struct api_request *request)
{
    struct json_field to = {.name = "to"};
    struct arena arena = {.allocator = request->server->allocator};
    const char *name = NULL;
    sdb_status status = sdb__fields_of_body(request->http->body, request->http->body_size, &to, 1);

    if (status == SDB_OK) status = sdb__field_text(&to, &arena, &name);
    if (status == SDB_OK) status = start_change(request, name, false);
    sdb__arena_done(&arena);
    if (status != SDB_OK) sdb__api_fail(request, status);
}

/* A member of release 0.6.0 takes a node without this route for a much older one. */
static void confirm_route(struct api_request *request)
{
    sdb__http_reply(request->http, 204, NULL, NULL, 0);
}

#define TEXT(name) "\"" name "\":{\"type\":[\"string\",\"null\"]}"
#define NUMBER(name) "\"" name "\":{\"type\":[\"integer\",\"null\"]}"
#define OBJECT(members) "{\"type\":\"object\",\"properties\":{" members "}}"

static const char status_schema[] = OBJECT(
    TEXT("cluster") "," TEXT("id") "," TEXT("leader") "," TEXT("state") "," TEXT("role") ","
    NUMBER("term") "," NUMBER("commit_index") "," NUMBER("applied_index") ","
    TEXT("format") "," TEXT("format_limited_by") ","
    "\"ready\":{\"type\":\"boolean\"}," TEXT("reason") "," TEXT("message") "," NUMBER("age_ms") ","
    "\"members\":{\"type\":\"array\",\"items\":" OBJECT(
        TEXT("id") "," TEXT("role") "," TEXT("address") "," TEXT("url") "," TEXT("health") ","
        NUMBER("match_index") "," NUMBER("lag") "," NUMBER("silence_ms") "," TEXT("format")) "}");

const struct route sdb__cluster_routes[] = {
    {"GET", "/v1/cluster", SDB_ROLE_READ, ROUTE_LOCAL, get_status, NULL,
     .summary = "This node's view of the cluster: the leader, and each member's role and lag",
     .reply = {CONTENT_JSON, status_schema}},
    {"DELETE", "/v1/cluster/members/{member}", SDB_ROLE_ADMIN, ROUTE_LEADER, remove_member, NULL,
     .summary = "Remove a member, named by its id or address",
     .reply = {CONTENT_JSON, OBJECT(TEXT("removed"))}},
    {"POST", "/v1/cluster/transfer", SDB_ROLE_ADMIN, ROUTE_LEADER, transfer_leadership, NULL,
     .summary = "Hand the leadership to a member, or else to the most current one",
     .body = {CONTENT_JSON, OBJECT(TEXT("to"))}, .reply = {CONTENT_JSON, OBJECT(TEXT("leader"))}},
    {"GET", "/v1/cluster/states-level", SDB_ROLE_ADMIN, ROUTE_PEER | ROUTE_LOCAL, confirm_route,
     .summary = "For other members: this node states its format level", .status = 204},
    {"GET", CLUSTER_PROBE_PATH, SDB_ROLE_ADMIN, ROUTE_PEER | ROUTE_LOCAL | ROUTE_UNRECORDED,
     sdb__forward_probe_reply, NULL, .summary = "For other members: shows that forwarding works"},
    {.method = NULL},
};
