/* SPDX-License-Identifier: Apache-2.0 */
/* balancer_service.c: the load balancer's settings, life cycle, and reloads of its definitions. */
#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "services/web/balancer/balancer_parts.h"
#include "services/core/log.h"
#include "services/core/reload.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

enum { MAX_RUNNING_PROBES = 256 };

static const struct setting settings[] = {
    {"balancer.proxy", SETTING_TEXT, "",
     "A load balancer that is not stored: [https://|tcp://|tls://]HOST:PORT=BACKEND,BACKEND...", 0,
     0, NULL},
    {"balancer.algorithm", SETTING_CHOICE, "weighted", "How balancer.proxy picks a back end", 0, 0,
     POOL_ALGORITHMS},
    {"balancer.health", SETTING_TEXT, "",
     "The path that balancer.proxy probes; without one, it only connects", 0, 0, NULL},
    {"balancer.http2", SETTING_FLAG, "on",
     .description = "Accept HTTP/2 from the clients of the load balancer and the gateway"},
    {"balancer.certificate", SETTING_TEXT, "",
     "The PEM certificate chain of the balancer's TLS listeners; by default tls.certificate", 0, 0,
     NULL},
    {"balancer.key", SETTING_TEXT, "", "The PEM private key of balancer.certificate", 0, 0, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

struct balancer *sdb__balancer_of(const sdb_server *server)
{
    for (size_t i = 0; i < server->parts->service_count; i++)
        if (server->parts->services[i].service == &sdb__service_balancer)
            return server->parts->services[i].state;
    return NULL;
}

void sdb__balancer_add_dependent(struct balancer *balancer, struct refresher *refresher)
{
    refresher->before = &balancer->watch.refresher;
    refresher->after = &balancer->catalog;
}

void sdb__balancer_set_delete_check(struct balancer *balancer, pool_delete_check *check)
{
    balancer->delete_check = check;
}

static sdb_slice text_of(const struct text_writer *writer)
{
    return (sdb_slice){writer->buffer.data, writer->buffer.size};
}

/* ---- loading ------------------------------------------------------------------------------ */

struct load {
    struct balancer *balancer;
    const struct stored_copy *copy;
};

static sdb_status load_pool(void *context, const char *name, sdb_slice json)
{
    const struct load *load = context;
    struct backend_pool *pool;
    const sdb_slice draining = sdb__stored_copy_get(load->copy, KIND_DRAINING, name);
    sdb_status status;

    TRY(sdb__balancer_pool(load->balancer, name, &pool));
    pool->generation = load->balancer->generation;
    status = sdb__backend_pool_define(pool, json, draining);
    sdb__backend_pool_release(pool);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "pool %s", name);
}

static sdb_status load_listener(void *context, const char *name, sdb_slice json)
{
    const sdb_status status = sdb__frontend_define(((struct load *)context)->balancer, name, json);

    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "listener %s", name);
}

/* Loads the stored definitions of a kind, and that of balancer.proxy unless one replaces it. */
static sdb_status load_kind(struct load *load, const char *kind, stored_document_fn *fn,
                            sdb_slice from_setting)
{
    TRY(sdb__stored_copy_scan(load->copy, kind, fn, load));
    if (!from_setting.size) return SDB_OK;
    if (!sdb__stored_copy_get(load->copy, kind, DEFAULT_NAME).data)
        return fn(load, DEFAULT_NAME, from_setting);
    SERVER_LOG(load->balancer->server, LEVEL_WARN, "a stored definition overrides balancer.proxy",
               LOG_TEXT(kind, DEFAULT_NAME));
    return SDB_OK;
}

static void retire_old_listeners(struct balancer *balancer)
{
    struct list_link *list = &balancer->frontends;

    for (struct list_link *at = list->next, *next; at != list; at = next) {
        struct frontend *frontend = CONTAINER_OF(at, struct frontend, link);

        next = at->next;
        if (frontend->generation != balancer->generation) sdb__frontend_retire(frontend);
    }
}

static void undefine_old_pools(struct balancer *balancer)
{
    for (struct list_link *at = balancer->pools.next, *next; at != &balancer->pools; at = next) {
        struct backend_pool *pool = CONTAINER_OF(at, struct backend_pool, link);

        next = at->next;
        if (balancer->is_stopped || (!pool->is_private && pool->generation != balancer->generation))
            sdb__backend_pool_undefine(pool);
    }
}

static sdb_status load_all(void *context, const struct stored_copy *copy)
{
    struct balancer *balancer = context;
    struct load load = {balancer, copy};

    balancer->generation++;
    TRY(load_kind(&load, KIND_POOL, load_pool, text_of(&balancer->default_pool)));
    TRY(load_kind(&load, KIND_LISTENER, load_listener, text_of(&balancer->default_listener)));
    retire_old_listeners(balancer);
    undefine_old_pools(balancer);
    return SDB_OK;
}

/* ---- the setting balancer.proxy ----------------------------------------------------------- */

static void write_default_listener(const char *text, struct text_writer *out)
{
    static const char *const schemes[][2] = {{"http://", ""},
                                             {"https://", "\"tls\":true,"},
                                             {"tcp://", "\"protocol\":\"tcp\","},
                                             {"tls://", "\"protocol\":\"tcp\",\"tls\":true,"},
                                             {"", ""}};
    size_t i = 0;

    while (*schemes[i][0] && strncmp(text, schemes[i][0], strlen(schemes[i][0])) != 0) i++;
    text += strlen(schemes[i][0]);
    sdb__write_format(out, "{%s\"pool\":\"" DEFAULT_NAME "\",\"listen\":", schemes[i][1]);
    sdb__write_string(out, text, strcspn(text, "="));
    write_text(out, "}");
}

static void write_default_pool(const sdb_server *server, const char *list, struct text_writer *out)
{
    const char *path = sdb__setting_text(server, "balancer.health");

    write_text(out, "{\"backends\":[");
    do {
        list += strspn(list, " ");
        sdb__write_string(out, list, strcspn(list, ","));
        list += strcspn(list, ",");
        write_text(out, *list ? "," : "],\"algorithm\":");
    } while (*list++);
    write_cstring(out, sdb__setting_text(server, "balancer.algorithm"));
    write_text(out, *path ? ",\"health\":{\"http\":" : ",\"health\":{");
    if (*path) write_cstring(out, path);
    write_text(out, "}}");
}

static sdb_status read_proxy_setting(struct balancer *balancer, const char *text)
{
    const char *equals = strchr(text, '=');
    struct frontend_spec spec;

    if (!equals) return FAIL(SDB_INVALID, "expected HOST:PORT=BACKEND,BACKEND..., got '%s'", text);
    write_default_listener(text, &balancer->default_listener);
    write_default_pool(balancer->server, equals + 1, &balancer->default_pool);
    if (balancer->default_listener.failed || balancer->default_pool.failed) return SDB_NOMEM;
    TRY(sdb__balancer_parse_frontend(balancer->server->allocator,
                                     text_of(&balancer->default_listener), &spec));
    TRY(sdb__frontend_check(balancer, &spec));
    return sdb__balancer_check_pool(balancer, text_of(&balancer->default_pool));
}

/* ---- life cycle --------------------------------------------------------------------------- */

static void free_balancer(void *state)
{
    struct balancer *balancer = state;

    writer_done(&balancer->default_pool);
    writer_done(&balancer->default_listener);
    sdb__tls_free(balancer->own_tls);
    sdb__outbound_free(balancer->checker.outbound);
    sdb__mem_free(balancer->server->allocator, balancer);
}

static sdb_status read_settings(struct balancer *balancer)
{
    sdb_server *server = balancer->server;
    static const struct tls_settings tls = {.certificate = "balancer.certificate",
                                            .key = "balancer.key"};
    const bool has_key = *sdb__setting_text(server, tls.key);
    const char *proxy = sdb__setting_text(server, "balancer.proxy");
    sdb_status status;

    if (!*sdb__setting_text(server, tls.certificate) != !has_key)
        return FAIL(SDB_INVALID, "balancer.certificate and balancer.key must be set together");
    if (has_key) TRY(sdb__server_tls_new(server, &tls, true, &balancer->own_tls));
    balancer->tls = balancer->own_tls ? balancer->own_tls : server->tls;
    TRY(sdb__outbound_new(server, &balancer->checker.outbound));
    status = *proxy ? read_proxy_setting(balancer, proxy) : SDB_OK;
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "balancer.proxy");
}

static sdb_status start_balancer(sdb_server *server, void **out_state)
{
    struct balancer *balancer = sdb__mem_alloc(server->allocator, sizeof *balancer);
    sdb_status status;

    if (!balancer) return SDB_NOMEM;
    *balancer = (struct balancer){
        .server = server, .checker = {server, .max_running = MAX_RUNNING_PROBES},
        .default_pool.allocator = server->allocator,
        .default_listener.allocator = server->allocator};
    sdb__refresher_start(server, &balancer->catalog, &sdb__catalog_refresher, balancer);
    link_init(&balancer->pools);
    link_init(&balancer->frontends);
    sdb__loop_random(server->loop, &balancer->random, sizeof balancer->random);
    status = read_settings(balancer);
    if (status == SDB_OK)
        *out_state = balancer;
    else
        free_balancer(balancer);
    return status;
}

/* This follows the server's own listeners, so that a stored one cannot take their ports. */
static sdb_status start_listening(void *state)
{
    struct balancer *balancer = state;
    const struct frontend *frontend;

    sdb__stored_watch_start(balancer->server, &balancer->watch, BALANCER_KEYSPACE, load_all, state);
    balancer->watch.refresher.after = &balancer->catalog;
    if (!balancer->default_listener.buffer.size) return SDB_OK;
    if (!balancer->generation) TRY(load_all(balancer, &(struct stored_copy){0}));
    frontend = sdb__frontend_find(balancer, DEFAULT_NAME);
    if (!frontend || *frontend->error)
        return FAIL(SDB_IO, "balancer.proxy: %s",
                    frontend ? frontend->error : "cannot load the stored configuration");
    (void)sdb__server_record_address(balancer->server, "balancer", &frontend->bound);
    return SDB_OK;
}

static void drain_balancer(void *state)
{
    struct balancer *balancer = state;

    sdb__stored_watch_stop(&balancer->watch);
    balancer->generation++;
    retire_old_listeners(balancer);
}

/* Tunnels and calls end when the loop aborts their streams. */
static void stop_balancer(void *state)
{
    struct balancer *balancer = state;

    balancer->is_stopped = true;
    sdb__stored_watch_stop(&balancer->watch);
    sdb__refresher_stop(&balancer->catalog);
    while (!link_is_alone(&balancer->frontends))
        sdb__frontend_free(CONTAINER_OF(balancer->frontends.next, struct frontend, link));
    undefine_old_pools(balancer);
}

const struct service sdb__service_balancer = {
    .name = "balancer", .settings = settings, .routes = sdb__balancer_routes,
    .start = start_balancer, .listening = start_listening, .metrics = sdb__balancer_write_metrics,
    .drain = drain_balancer, .stop = stop_balancer, .free = free_balancer};
