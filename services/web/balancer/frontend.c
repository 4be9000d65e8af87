/* SPDX-License-Identifier: Apache-2.0 */
/* frontend.c: the listeners of the load balancer, each of which feeds one pool. */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/http2.h"
#include "services/web/balancer/balancer_parts.h"
#include "services/web/balancer/proxy.h"
#include "services/core/log.h"
#include "services/core/settings.h"

static void on_request(void *context, struct http_request *request)
{
    sdb__proxy_request(((struct frontend *)context)->pool, request, NULL, NULL, NULL);
}

static void on_accepted(void *context, struct net_stream *stream)
{
    sdb__tunnel_connect(((struct frontend *)context)->pool, stream);
}

static void on_accept_error(void *context, int error)
{
    const struct frontend *frontend = context;

    SERVER_LOG(frontend->balancer->server, LEVEL_WARN, "cannot accept a connection",
               LOG_TEXT("listener", frontend->name), LOG_TEXT("error", strerror(error)));
}

sdb_status sdb__frontend_check(const struct balancer *balancer, const struct frontend_spec *spec)
{
    if (!balancer->server->requires_auth && !sdb__address_is_loopback(&spec->address))
        return FAIL(SDB_INVALID, "while authentication is off, a listener needs a loopback "
                                 "address");
    if (spec->is_tls && !balancer->tls)
        return FAIL(SDB_INVALID, "a TLS listener needs the settings balancer.certificate and "
                                 "balancer.key");
    return SDB_OK;
}

void sdb__balancer_offer_http2(const struct balancer *balancer, struct http_server *listener)
{
    if (!sdb__setting_number(balancer->server, "balancer.http2")) return;
    if (sdb__http2_load() == SDB_OK) sdb__http_server_offer_http2(listener);
    else
        SERVER_LOG(balancer->server, LEVEL_WARN, "a listener serves only HTTP/1.1",
                   LOG_TEXT("error", sdb_errmsg()));
}

static sdb_status open_listener(struct frontend *frontend)
{
    const sdb_server *server = frontend->balancer->server;
    struct net_tls *tls = frontend->spec.is_tls ? frontend->balancer->tls : NULL;
    const struct net_listen_options tcp = {
        .address = frontend->spec.address, .tls = tls, .accepted = on_accepted,
        .failed = on_accept_error, .context = frontend};
    const struct http_server_options http = {
        .address = frontend->spec.address, .tls = tls, .on_request = on_request,
        .on_accept_error = on_accept_error, .context = frontend,
        .max_connections = server->max_connections};

    TRY(sdb__frontend_check(frontend->balancer, &frontend->spec));
    if (frontend->spec.is_tcp) {
        TRY(sdb__listener_open(server->loop, &tcp, &frontend->tcp));
        frontend->bound = *sdb__listener_address(frontend->tcp);
    } else {
        TRY(sdb__http_server_open(server->loop, &http, &frontend->http));
        sdb__balancer_offer_http2(frontend->balancer, frontend->http);
        frontend->bound = *sdb__http_server_address(frontend->http);
    }
    return SDB_OK;
}

static void try_to_listen(void *context)
{
    struct frontend *frontend = context;
    sdb_server *server = frontend->balancer->server;
    const sdb_status status = open_listener(frontend);
    const char *error = status == SDB_NOMEM ? "out of memory" : sdb_errmsg();
    char address[NET_ADDRESS_TEXT_MAX];

    if (status == SDB_OK) {
        *frontend->error = '\0';
        SERVER_LOG(server, LEVEL_INFO, "balancing", LOG_TEXT("listener", frontend->name),
                   LOG_TEXT("address", sdb__address_format(&frontend->bound, address)));
        return;
    }
    if (!*frontend->error)
        SERVER_LOG(server, LEVEL_ERROR, "cannot open a listener of the load balancer",
                   LOG_TEXT("listener", frontend->name), LOG_TEXT("error", error));
    (void)snprintf(frontend->error, sizeof frontend->error, "%s", error);
    sdb__timer_start(server->loop, &frontend->retry, NET_SECOND);
}

void sdb__frontend_free(struct frontend *frontend)
{
    sdb_server *server = frontend->balancer->server;

    if (frontend->is_retired) sdb__server_release(server);
    sdb__timer_stop(server->loop, &frontend->retry);
    sdb__http_server_close(frontend->http);
    sdb__listener_close(frontend->tcp);
    sdb__backend_pool_release(frontend->pool);
    link_remove(&frontend->link);
    sdb__mem_free(server->allocator, frontend);
}

static void on_drained(void *frontend)
{
    sdb__frontend_free(frontend);
}

void sdb__frontend_retire(struct frontend *frontend)
{
    if (!frontend->http) {
        sdb__frontend_free(frontend);
    } else if (!frontend->is_retired) {
        frontend->is_retired = true;
        sdb__server_hold(frontend->balancer->server);
        sdb__http_server_drain(frontend->http, on_drained, frontend);
    }
}

struct frontend *sdb__frontend_find(const struct balancer *balancer, const char *name)
{
    const struct list_link *list = &balancer->frontends;

    for (struct list_link *at = list->next; at != list; at = at->next) {
        struct frontend *frontend = CONTAINER_OF(at, struct frontend, link);

        if (!frontend->is_retired && strcmp(frontend->name, name) == 0) return frontend;
    }
    return NULL;
}

static bool is_same_socket(const struct frontend_spec *a, const struct frontend_spec *b)
{
    return address_equals(&a->address, &b->address) && a->is_tcp == b->is_tcp &&
           a->is_tls == b->is_tls;
}

sdb_status sdb__frontend_define(struct balancer *balancer, const char *name, sdb_slice json)
{
    struct frontend *old = sdb__frontend_find(balancer, name), *frontend = old;
    struct frontend_spec spec;
    struct backend_pool *pool;

    TRY(sdb__balancer_parse_frontend(balancer->server->allocator, json, &spec));
    TRY(sdb__balancer_pool(balancer, spec.pool, &pool));
    if (!old || !is_same_socket(&old->spec, &spec))
        frontend = sdb__mem_zalloc(balancer->server->allocator, 1, sizeof *frontend);
    if (!frontend) {
        sdb__backend_pool_release(pool);
        return SDB_NOMEM;
    }
    sdb__backend_pool_release(frontend->pool);
    frontend->pool = pool;
    frontend->spec = spec;
    frontend->generation = balancer->generation;
    if (frontend == old) return SDB_OK;
    if (old) sdb__frontend_retire(old);
    frontend->balancer = balancer;
    frontend->retry = (struct net_timer){.run = try_to_listen, .context = frontend};
    (void)snprintf(frontend->name, sizeof frontend->name, "%s", name);
    link_append(&balancer->frontends, &frontend->link);
    try_to_listen(frontend);
    return SDB_OK;
}
