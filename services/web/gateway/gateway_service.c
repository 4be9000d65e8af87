/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_service.c: the gateway's listener, and its table of routes. */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/core/log.h"
#include "services/core/outbound.h"
#include "services/core/settings.h"
#include "services/web/gateway/gateway.h"

enum { BUCKET_MEMORY = 32 << 20 };

/* ---- one route ---------------------------------------------------------------------------- */

static bool are_equal(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

static sdb_slice pool_of(const struct gateway_rules *rules)
{
    return (sdb_slice){rules->pool.from, json_size(rules->pool)};
}

static sdb_status parse_translation(const struct gateway_rules *rules,
                                    struct translation **out_translation)
{
    const sdb_allocator *allocator = rules->arena.allocator;

    if (rules->grpc.from)
        return sdb__translation_parse(allocator, TRANSLATE_GRPC, rules->grpc, out_translation);
    if (!rules->graphql.from) return SDB_OK;
    return sdb__translation_parse(allocator, TRANSLATE_GRAPHQL, rules->graphql, out_translation);
}

static sdb_status check_jwks_url(const struct gateway *gateway, const char *text)
{
    struct url url;

    TRY(sdb__url_parse(text, &url));
    return sdb__outbound_precheck(gateway->outbound, url.host, url.port);
}

sdb_status sdb__gateway_route_check(const struct gateway *gateway, sdb_slice definition)
{
    struct gateway_rules rules = {.arena.allocator = gateway->server->allocator};
    struct translation *translation = NULL;
    sdb_status status = sdb__gateway_rules_parse(definition, &rules);

    if (status == SDB_OK) status = parse_translation(&rules, &translation);
    if (status == SDB_OK && rules.pool.from && !rules.pool_name)
        status = sdb__balancer_check_pool(gateway->balancer, pool_of(&rules));
    if (status == SDB_OK && rules.jwt.jwks_url)
        status = check_jwks_url(gateway, rules.jwt.jwks_url);
    sdb__translation_release(translation);
    sdb__gateway_rules_done(&rules);
    return status;
}

void sdb__gateway_route_release(struct gateway_route *route)
{
    const sdb_allocator *allocator = route->rules.arena.allocator;

    if (--route->references) return;
    sdb_breaker_free(route->breaker);
    sdb__gateway_jwks_release(route->jwks);
    sdb__translation_release(route->translation);
    sdb__backend_pool_release(route->pool);
    sdb__gateway_rules_done(&route->rules);
    sdb__mem_free(allocator, route);
}

/* An unchanged pool keeps its connections and health states. */
static sdb_status connect_route(struct gateway *gateway, struct gateway_route *route,
                                const struct gateway_route *old)
{
    const struct gateway_rules *rules = &route->rules;

    if (rules->breaker.size)
        TRY(sdb_breaker_new(rules->arena.allocator, &rules->breaker, &route->breaker));
    if (rules->jwt.jwks_url) TRY(sdb__gateway_jwks_open(gateway, &rules->jwt, &route->jwks));
    TRY(parse_translation(rules, &route->translation));
    if (!rules->pool.from) return SDB_OK;
    if (rules->pool_name)
        return sdb__balancer_pool(gateway->balancer, rules->pool_name, &route->pool);
    if (!old || !old->pool || !are_equal(pool_of(rules), pool_of(&old->rules)))
        return sdb__balancer_private_pool(gateway->balancer, route->name, pool_of(rules),
                                          &route->pool);
    route->pool = old->pool;
    sdb__backend_pool_retain(route->pool);
    return SDB_OK;
}

/* ---- the table ---------------------------------------------------------------------------- */

struct gateway_route *sdb__gateway_route_find(const struct gateway *gateway, const char *name)
{
    for (size_t i = 0; i < gateway->table.count; i++)
        if (strcmp(gateway->table.routes[i]->name, name) == 0) return gateway->table.routes[i];
    return NULL;
}

struct reload {
    struct gateway *gateway;
    struct gateway_table table;
};

/* A route is never left out, because a broader one without authentication might take its place. */
static sdb_status load_route(void *context, const char *name, sdb_slice definition)
{
    struct gateway *gateway = ((struct reload *)context)->gateway;
    struct gateway_table *table = &((struct reload *)context)->table;
    struct gateway_route *old = sdb__gateway_route_find(gateway, name), *route = old;
    sdb_status status;

    if (table->count == GATEWAY_MAX_ROUTES)
        return FAIL(SDB_LIMIT, "there are more than %d routes", GATEWAY_MAX_ROUTES);
    if (!old || !are_equal(old->rules.definition, definition))
        route = sdb__mem_zalloc(gateway->server->allocator, 1, sizeof *route);
    if (!route) return SDB_NOMEM;
    table->routes[table->count++] = route;
    route->references++;
    if (route == old) return SDB_OK;
    (void)snprintf(route->name, sizeof route->name, "%s", name);
    route->version = ++gateway->last_version;
    route->rules.arena.allocator = gateway->server->allocator;
    if (old) route->counters = old->counters;
    status = sdb__gateway_rules_parse(definition, &route->rules);
    if (status != SDB_OK) return sdb__status_add(status, "route %s", name);
    status = connect_route(gateway, route, old);
    if (status == SDB_OK || status == SDB_NOMEM) return status;
    SERVER_LOG(gateway->server, LEVEL_ERROR, "cannot serve a gateway route",
               LOG_TEXT("route", name), LOG_TEXT("error", sdb_errmsg()));
    route->error = gateway_copy(&route->rules.arena, sdb_errmsg(), strlen(sdb_errmsg()));
    return route->error ? SDB_OK : SDB_NOMEM;
}

static int compare_routes(const void *left, const void *right)
{
    const struct gateway_route *const *a = left, *const *b = right;
    const int order = sdb__gateway_precedence(&(*a)->rules, &(*b)->rules);

    return order ? order : strcmp((*a)->name, (*b)->name);
}

static void clear_table(struct gateway_table *table)
{
    while (table->count) sdb__gateway_route_release(table->routes[--table->count]);
}

static sdb_status load_routes(void *context, const struct stored_copy *copy)
{
    struct reload reload = {.gateway = context};
    struct gateway_table *table = &reload.gateway->table;
    const sdb_status status = sdb__stored_copy_scan(copy, "route", load_route, &reload);

    if (status != SDB_OK) {
        clear_table(&reload.table);
        return status;
    }
    for (size_t i = 0; i < table->count; i++) table->routes[i]->is_current = false;
    clear_table(table);
    *table = reload.table;
    for (size_t i = 0; i < table->count; i++) table->routes[i]->is_current = true;
    qsort(table->routes, table->count, sizeof(struct gateway_route *), compare_routes);
    return SDB_OK;
}

/* ---- pools in use; on a worker ------------------------------------------------------------ */

static sdb_status refuse_pool_user(void *context, const char *name, sdb_slice definition)
{
    const char *pool = *(const char **)context;
    struct json_steps services = {.at = NULL};
    struct json route;
    bool is_used;

    TRY(sdb__fields_parse(definition.data, definition.size, &route));
    is_used = sdb__jwt_lists(json_member(route, "pool"), pool);
    services.of = json_member(json_member(route, "graphql"), "services");
    while (services.of.from && *services.of.from == '[' && sdb__json_next(&services))
        is_used |= sdb__jwt_lists(json_member(services.value, "pool"), pool);
    if (!is_used) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "the gateway route %s uses the pool %s", name, pool);
}

/* Reads the stored routes, because a node without a listener has no table. */
static sdb_status check_pool_unused(sdb_db *db, sdb_txn *txn, const char *pool)
{
    return sdb__stored_scan(&(struct stored_config){db, txn, GATEWAY_ROUTES}, "route",
                            refuse_pool_user, (void *)&pool);
}

/* ---- the service -------------------------------------------------------------------------- */

static void free_bucket(void *server, void *bucket)
{
    sdb__mem_free(((sdb_server *)server)->allocator, bucket);
}

static sdb_status open_listener(struct gateway *gateway)
{
    sdb_server *server = gateway->server;
    const sdb_cache_options buckets = {sizeof buckets, BUCKET_MEMORY, SDB_CACHE_LRU, .parts = 1,
                                       .drop = free_bucket, .context = server};
    struct http_server_options options = {
        .tls = server->tls, .on_request = sdb__gateway_on_request, .context = gateway,
        .max_connections = server->max_connections, .json_errors = true,
        .idle_timeout_ns = sdb__setting_number(server, "idle_timeout") * NET_MS};

    link_init(&gateway->translations);
    link_init(&gateway->key_sets);
    gateway->random = sdb__random_seed();
    gateway->writes_log = sdb__setting_number(server, "gateway.access_log") != 0;
    TRY(sdb__server_listen_address(server, "gateway.listen", &options.address));
    TRY(sdb__token_hasher_new(&gateway->hasher));
    TRY(sdb_cache_new(server->allocator, &buckets, &gateway->buckets));
    TRY(sdb__gateway_cache_init(gateway, sdb__setting_number(server, "gateway.cache")));
    TRY(sdb__gateway_log_init(gateway));
    TRY(sdb__translator_new(server, gateway->balancer, &gateway->translator));
    TRY(sdb__http_server_open(server->loop, &options, &gateway->http));
    sdb__balancer_offer_http2(gateway->balancer, gateway->http);
    sdb__server_listening(server, "gateway", sdb__http_server_address(gateway->http));
    sdb__stored_watch_start(server, &gateway->route_watch, GATEWAY_ROUTES, load_routes, gateway);
    sdb__balancer_add_dependent(gateway->balancer, &gateway->route_watch.refresher);
    sdb__stored_watch_start(server, &gateway->purge_watch, GATEWAY_PURGES, sdb__gateway_purge_load,
                            gateway);
    return SDB_OK;
}

static void free_gateway(void *state)
{
    struct gateway *gateway = state;

    sdb__translator_free(gateway->translator);
    clear_table(&gateway->table);
    sdb__outbound_free(gateway->outbound);
    sdb__gateway_cache_done(gateway);
    sdb_cache_free(gateway->buckets);
    sdb__token_hasher_free(gateway->hasher);
    sdb__mem_free(gateway->server->allocator, gateway->log);
    sdb__mem_free(gateway->server->allocator, gateway);
}

/* The management routes exist without a listener, because any node of a cluster may lead. */
static sdb_status start_gateway(sdb_server *server, void **out_state)
{
    struct gateway *gateway = sdb__mem_zalloc(server->allocator, 1, sizeof *gateway);
    sdb_status status;

    if (!gateway) return SDB_NOMEM;
    gateway->server = server;
    gateway->balancer = sdb__balancer_of(server);
    sdb__balancer_set_delete_check(gateway->balancer, check_pool_unused);
    status = sdb__outbound_new(server, &gateway->outbound);
    if (status == SDB_OK && *sdb__setting_text(server, "gateway.listen"))
        status = open_listener(gateway);
    if (status == SDB_OK) *out_state = gateway;
    else free_gateway(gateway);
    return status;
}

static void on_drained(void *server)
{
    sdb__server_release(server);
}

static void drain_gateway(void *state)
{
    struct gateway *gateway = state;

    if (!gateway->http) return;
    sdb__server_hold(gateway->server);
    sdb__http_server_drain(gateway->http, on_drained, gateway->server);
}

static void stop_gateway(void *state)
{
    struct gateway *gateway = state;

    if (!gateway->http) return;
    sdb__stored_watch_stop(&gateway->route_watch);
    sdb__stored_watch_stop(&gateway->purge_watch);
    for (struct list_link *link; (link = link_pop(&gateway->translations)) != NULL;)
        sdb__gateway_abort(CONTAINER_OF(link, struct gateway_call, link), 0, "the server stopped");
    sdb__gateway_jwks_stop(gateway);
    sdb__http_server_close(gateway->http);
    sdb__translator_stop(gateway->translator);
    gateway->http = NULL;
}

static const struct setting settings[] = {
    {"gateway.listen", SETTING_TEXT, "",
     .description = "HOST:PORT of the API gateway; empty turns it off"},
    {"gateway.cache", SETTING_BYTES, "64M", "Memory for the gateway's response cache",
     .min = 1 << 20, .max = UINT64_C(1) << 40},
    {"gateway.access_log", SETTING_FLAG, "on", .description = "Log each request to the gateway"},
    {.name = NULL}};

const struct service sdb__service_gateway = {
    .name = "gateway", .settings = settings, .routes = sdb__gateway_admin_routes,
    .start = start_gateway, .metrics = sdb__gateway_write_metrics, .drain = drain_gateway,
    .stop = stop_gateway, .free = free_gateway};
