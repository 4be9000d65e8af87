/* SPDX-License-Identifier: Apache-2.0 */
/* openapi.c: describes the route table as an OpenAPI 3.1 document. */
#include "engine/base/ascii.h"
#include "services/core/server_parts.h"

/* OpenAPI has no notation for {name...}, so it becomes {name}. */
static void write_path(struct text_writer *out, const char *path)
{
    const char *rest = strstr(path, "...}");

    write_text(out, "\"");
    sdb__write_bytes(out, path, rest ? (size_t)(rest - path) : strlen(path));
    write_text(out, rest ? "}\"" : "\"");
}

/* For client generators: GET /v1/kv/{keyspace} is get_v1_kv_keyspace. */
static void write_operation_id(struct text_writer *out, const char *method, const char *path)
{
    bool is_new_word = true;

    sdb__write_format(out, "\"operationId\":\"%s", method);
    for (const char *at = path; *at; at++) {
        if (ascii_is_alnum(*at)) sdb__write_format(out, "%s%c", is_new_word ? "_" : "", *at);
        is_new_word = !ascii_is_alnum(*at);
    }
    write_text(out, "\"");
}

#define FENCE_PARAMETER                                                                            \
    ",\"in\":\"header\",\"schema\":{\"type\":\"string\"},"                                         \
    "\"description\":\"NAME=TOKEN of a lock; 412 if the token is stale\"}"

static void write_parameters(struct text_writer *out, const struct route_entry *entry)
{
    const struct route *route = entry->route;
    const char *separator = "";
    size_t start;

    write_text(out, ",\"parameters\":[");
    start = out->buffer.size;
    for (const char *at = strchr(route->path, '{'); at; at = strchr(at + 1, '{')) {
        sdb__write_format(out, "%s{\"name\":\"%.*s\",\"in\":\"path\",\"required\":true,"
                          "\"schema\":{\"type\":\"string\"}}", separator,
                          (int)strcspn(at + 1, ".}"), at + 1);
        separator = ",";
    }
    for (const struct route_parameter *p = route->query; p && p->name; p++) {
        sdb__write_format(out, "%s{\"name\":\"%s\",\"in\":\"query\",\"schema\":{\"type\":\"%s\"},"
                          "\"description\":", separator, p->name, p->type);
        write_cstring(out, p->description);
        write_text(out, "}");
        separator = ",";
    }
    if (sdb__route_placement(route) == ROUTE_READS)
        sdb__write_format(out, "%s{\"name\":\"" CONSISTENCY_PARAMETER "\",\"in\":\"query\","
                          "\"schema\":{\"enum\":[\"linearizable\",\"stale\"]},\"description\":"
                          "\"In a cluster, stale reads this node's data at once\"}", separator);
    if (entry->owner->service->accepts_fences && route->method[0] != 'G')
        sdb__write_format(out, "%s{\"name\":\"Sdb-Fence\"" FENCE_PARAMETER
                          ",{\"name\":\"Sdb-External-Fence\"" FENCE_PARAMETER,
                          out->buffer.size == start ? "" : ",");
    write_text(out, "]");
}

static void write_content(struct text_writer *out, const struct route_content *content)
{
    if (content->type)
        sdb__write_format(out, ",\"content\":{\"%s\":{\"schema\":%s}}", content->type,
                          content->schema ? content->schema : "{}");
}

static void write_operation(struct text_writer *out, const struct route_entry *entry)
{
    const struct route *route = entry->route;
    const int status = route->status ? route->status : 200;
    char method[16] = "";

    for (size_t i = 0; i + 1 < sizeof method && route->method[i]; i++)
        method[i] = (char)ascii_to_lower(route->method[i]);
    sdb__write_format(out, "\n\"%s\":{", method);
    write_operation_id(out, method, route->path);
    write_text(out, ",\"summary\":");
    write_cstring(out, route->summary);
    sdb__write_format(out, ",\"tags\":[\"%s\"],\"x-role\":\"%s\",\"security\":[%s]",
                      entry->owner->service->name, sdb_role_name(route->role),
                      route->flags & ROUTE_ACCOUNT  ? "{\"account\":[]}"
                      : route->flags & ROUTE_PUBLIC ? ""
                                                    : "{\"token\":[]}");
    if (route->scope.rule != SCOPE_UNDECLARED)
        sdb__write_format(out, ",\"x-scope\":\"%s\"",
                          route->scope.rule == SCOPE_BY_HANDLER
                              ? "any" : sdb__scope_kind_name(route->scope.kind));
    write_parameters(out, entry);
    if (route->body.type) {
        write_text(out, ",\"requestBody\":{\"required\":true");
        write_content(out, &route->body);
        write_text(out, "}");
    }
    sdb__write_format(out, ",\"responses\":{\"%d\":{\"description\":\"%s\"", status,
                      sdb__http_reason(status));
    write_content(out, &route->reply);
    write_text(out, "},\"default\":{\"$ref\":\"#/components/responses/Error\"}}}");
}

/* Returns the first entry from `from` on that has the path, or router->count. */
static size_t next_with_path(const struct router *router, size_t from, const char *path)
{
    while (from < router->count && strcmp(router->entries[from].route->path, path) != 0) from++;
    return from;
}

void sdb__openapi_write(const sdb_server *server, struct text_writer *out)
{
    const struct router *router = &server->parts->router;

    sdb__write_format(out, "{\"openapi\":\"3.1.0\",\"info\":{\"title\":\"sdb\",\"version\":\"%s\","
                      "\"description\":\"x-role is the lowest role that may call an operation.\"},"
                      "\"paths\":{", sdb_version());
    for (size_t first = 0; first < router->count; first++) {
        const char *path = router->entries[first].route->path;

        if (router->entries[first].route->flags & ROUTE_PEER) continue;
        if (next_with_path(router, 0, path) != first) continue;
        write_text(out, first ? ",\n" : "\n");
        write_path(out, path);
        for (size_t i = first; i < router->count; i = next_with_path(router, i + 1, path)) {
            write_text(out, i == first ? ":{" : ",");
            write_operation(out, &router->entries[i]);
        }
        write_text(out, "}");
    }
    write_text(out, "},\n\"components\":{"
                    "\"securitySchemes\":{\"token\":{\"type\":\"http\",\"scheme\":\"bearer\"},"
                    "\"account\":{\"type\":\"http\",\"scheme\":\"bearer\","
                    "\"description\":\"A login token, not a database token\"}},"
                    "\"responses\":{\"Error\":{\"description\":\"The request failed.\","
                    "\"content\":{\"" CONTENT_JSON "\":{\"schema\":{\"type\":\"object\","
                    "\"required\":[\"error\"],\"properties\":{\"error\":{\"type\":\"string\"},"
                    "\"code\":{\"type\":\"string\"},"
                    "\"outcome\":{\"enum\":[\"not_committed\",\"unknown\"]}}}}}}}}}");
}
