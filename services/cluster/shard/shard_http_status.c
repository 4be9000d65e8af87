/* SPDX-License-Identifier: Apache-2.0 */
/* shard_http_status.c: GET /v1/shards: the catalog, with the leader and size of each group. */
#include <assert.h>
#include <inttypes.h>

#include "services/cluster/shard/shard_service.h"

enum { SURVEY_HEARTBEATS = 2 }; /* how long it looks for a group's leader */

const char *const sdb__shard_strategy_names[] = {"hash", "range", "directory"};

struct survey {
    struct api_request *request;
    size_t calls;
    struct {
        uint64_t leader, keys;
    } groups[SDB_SHARD_MAX_GROUPS + 1];
};

static void write_nodes(struct text_writer *out, const char *name, const uint64_t *nodes,
                        size_t count)
{
    sdb__write_format(out, ",\"%s\":[", name);
    for (size_t i = 0; i < count; i++)
        sdb__write_format(out, "%s\"%016" PRIx64 "\"", i ? "," : "", nodes[i]);
    write_text(out, "]");
}

/* A former member keeps its place in a group until another node can take it. */
static void write_vacant(struct text_writer *out, struct raft_node *node,
                         const struct shard_group *group)
{
    uint64_t vacant[GROUP_MAX_REPLICAS];
    size_t count = 0;

    assert(group->replica_count <= GROUP_MAX_REPLICAS);
    for (size_t i = 0; i < group->replica_count; i++)
        if (!sdb__node_member(node, group->nodes[i])) vacant[count++] = group->nodes[i];
    write_nodes(out, "vacant", vacant, count);
}

static void write_group(struct text_writer *out, const struct survey *survey, uint32_t number,
                        const struct shard_group *group)
{
    static const char *const states[] = {"forming", "ready", "changing"};

    sdb__write_format(out, "\n{\"id\":%u,\"state\":\"%s\"", number,
                      group_is_lost(group) ? "lost" : states[group->state]);
    write_nodes(out, "nodes", group->nodes, group->replica_count);
    write_vacant(out, survey->request->server->node, group);
    write_nodes(out, "leaving", group->nodes + group->replica_count,
                group_is_lost(group) ? 0 : group->node_count - group->replica_count);
    if (survey->groups[number].leader)
        sdb__write_format(out, ",\"leader\":\"%016" PRIx64 "\",\"keys\":%" PRIu64 "}",
                          survey->groups[number].leader, survey->groups[number].keys);
    else
        write_text(out, ",\"leader\":null,\"keys\":null}");
}

static void write_bound(struct text_writer *out, const char *name, sdb_slice key)
{
    if (!key.size) return;
    write_text(out, ",");
    sdb__write_bytes_member(out, name, key);
}

static void write_shard(struct text_writer *out, const sdb_shard_map *map, size_t index)
{
    static const char *const phases[] = {"stable", "queued", "copying", "frozen", "cleaning"};
    const struct shard *shard = &map->shards[index];
    const sdb_slice start = shard->start;

    sdb__write_format(out, "\n{\"id\":%u,\"group\":%u,\"state\":\"%s\"", shard->id, shard->group,
                      phases[shard->phase]);
    if (shard_destination(shard) != shard->group)
        sdb__write_format(out, ",\"moving_to\":%u", shard->other);
    if (map->strategy == SDB_SHARD_HASH) {
        sdb__write_format(out, ",\"slots\":[%u,%u]", sdb__shard_first_slot(map, index),
                          sdb__shard_first_slot(map, index + 1) - 1);
    } else if (map->strategy == SDB_SHARD_DIRECTORY && start.size &&
               ((const char *)start.data)[start.size - 1] == '/') {
        write_bound(out, "directory", (sdb_slice){start.data, start.size - 1});
    } else {
        write_bound(out, "from", start);
        write_bound(out, "to", sdb_shard_map_get(map, index).end);
    }
    write_text(out, "}");
}

static void reply(struct survey *survey)
{
    const struct shard_catalog *catalog = sdb__shard_host_catalog(host_of(survey->request));
    struct text_writer out = {.allocator = survey->request->server->allocator};

    sdb__write_format(&out, "{\"epoch\":%" PRIu64 ",\"pending\":%zu,\"replicas\":%u,\"groups\":[",
                      catalog->epoch, sdb__shard_catalog_pending(catalog), catalog->replicas);
    for (uint32_t i = 1; i <= catalog->group_count; i++) {
        if (i > 1) write_text(&out, ",");
        write_group(&out, survey, i, &catalog->groups[i]);
    }
    write_text(&out, "],\"keyspaces\":[");
    for (uint32_t k = 0; k < catalog->keyspace_count; k++) {
        const sdb_shard_map *map = &catalog->keyspaces[k].map;

        write_text(&out, k ? ",\n{\"name\":" : "\n{\"name\":");
        write_cstring(&out, catalog->keyspaces[k].name);
        sdb__write_format(&out, ",\"strategy\":\"%s\",\"shards\":[",
                          sdb__shard_strategy_names[map->strategy]);
        for (size_t i = 0; i < map->count; i++) {
            if (i) write_text(&out, ",");
            write_shard(&out, map, i);
        }
        write_text(&out, "]}");
    }
    write_text(&out, "]}");
    sdb__api_reply(survey->request, 200, &out);
    sdb__mem_free(out.allocator, survey);
}

static void on_status(void *context, const struct shard_message *status)
{
    struct survey *survey = context;

    survey->groups[status->group].leader = status->status == SDB_OK ? status->node : 0;
    survey->groups[status->group].keys = status->number;
    if (!--survey->calls) reply(survey);
}

void sdb__shard_http_status(struct api_request *request)
{
    const sdb_server *server = request->server;
    const uint64_t wait_ns =
        NET_MS * SURVEY_HEARTBEATS * sdb__node_options(server->node)->heartbeat_ms;
    const uint64_t deadline_ns = sdb__loop_now_ns(server->loop) + wait_ns;
    struct shard_host *host = host_of(request);
    struct shard_message question = {.type = SHARD_STATUS};
    struct survey *survey;

    question.group = sdb__shard_host_catalog(host)->group_count;
    survey = sdb__mem_zalloc(server->allocator, 1, sizeof *survey);
    if (!survey) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    survey->request = request;
    for (; question.group; question.group--)
        survey->calls += sdb__shard_call(host, question, deadline_ns, on_status, survey) == SDB_OK;
    if (!survey->calls) reply(survey);
}
