/* SPDX-License-Identifier: Apache-2.0 */
/* server_lifecycle.c: starts the parts of the core and the services, and shuts them down. */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/net/loop_threads.h"
#include "engine/net/tls.h"
#include "index/kv/core/database.h"
#include "index/kv/core/no_log.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/cluster/node/node.h"

/* ---- for services ------------------------------------------------------------------------- */

void sdb__server_hold(sdb_server *server)
{
    server->parts->holds++;
}

void sdb__server_release(sdb_server *server)
{
    server->parts->holds--;
}

void sdb__server_fail(sdb_server *server, sdb_status status, const char *message)
{
    struct server_parts *parts = server->parts;

    if (parts->failure != SDB_OK) return;
    parts->failure = status;
    (void)snprintf(parts->failure_message, sizeof parts->failure_message, "%s", message);
    sdb_server_stop(server);
}

sdb_status sdb__server_listen_address(sdb_server *server, const char *setting,
                                      struct net_address *out_address)
{
    const char *text = sdb__setting_text(server, setting);
    const sdb_status status = sdb__address_parse(text, out_address);

    if (status != SDB_OK) return sdb__status_add(status, "%s", setting);
    if (!server->requires_auth && !sdb__address_is_loopback(out_address))
        return FAIL(SDB_INVALID, "authentication can be turned off only on a loopback address, "
                                 "and %s is not one", text);
    return SDB_OK;
}

const char *sdb__server_record_address(sdb_server *server, const char *protocol,
                                       const struct net_address *address)
{
    struct server_parts *parts = server->parts;
    size_t slot = 0;

    while (slot < MAX_LISTENERS && parts->listeners[slot].protocol) slot++;
    assert(slot < MAX_LISTENERS);
    parts->listeners[slot].protocol = protocol;
    return sdb__address_format(address, parts->listeners[slot].address);
}

void sdb__server_listening(sdb_server *server, const char *protocol,
                           const struct net_address *address)
{
    const char *text = sdb__server_record_address(server, protocol, address);

    SERVER_LOG(server, LEVEL_INFO, "listening", LOG_TEXT("protocol", protocol),
               LOG_TEXT("address", text), LOG_TEXT("tls", server->tls ? "on" : "off"),
               LOG_TEXT("auth", server->requires_auth ? "on" : "off"));
    if (!server->tls && !sdb__address_is_loopback(address))
        SERVER_LOG(server, LEVEL_WARN, "tokens and data cross the network unencrypted; set "
                   "tls.certificate and tls.key", LOG_TEXT("address", text));
}

bool sdb__keyspace_is_public(const char *name)
{
    return strncmp(name, "sql/", 4) != 0 && strncmp(name, "sdb/", 4) != 0;
}

/* ---- starting ----------------------------------------------------------------------------- */

static sdb_status start_services(sdb_server *server, const struct service *const *services)
{
    struct server_parts *parts = server->parts;
    size_t count = 0;

    while (services[count]) count++;
    parts->services = sdb__mem_zalloc(server->allocator, count + 1, sizeof *parts->services);
    if (!parts->services) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        struct running_service *running = &parts->services[parts->service_count];

        if (services[i]->is_enabled && !services[i]->is_enabled(server)) continue;
        running->service = services[i];
        if (services[i]->start) TRY(services[i]->start(server, &running->state));
        parts->service_count++;
    }
    return SDB_OK;
}

/* Afterwards a server that leads has its first token. */
static sdb_status finish_start(sdb_server *server)
{
    struct server_parts *parts = server->parts;

    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service->listening)
            TRY(parts->services[i].service->listening(parts->services[i].state));
    if (parts->failure != SDB_OK) return FAIL(parts->failure, "%s", parts->failure_message);
    if (!parts->leadership.replicator->has_quorum_commits)
        return sdb__auth_create_first_token(server);
    if (sdb__server_is_leader(server)) sdb__auth_ensure_token(server);
    while (parts->auth.is_creating_token) TRY(sdb__loop_turn(server->loop, NET_SECOND));
    /* Another thread may run the loop, while this one goes on to commit. */
    if (server->node) sdb__node_set_loop_thread(server->node, false);
    if (parts->auth.creation_status == SDB_OK) return SDB_OK;
    return FAIL(parts->auth.creation_status, "%s", parts->auth.creation_error);
}

static sdb_status start(sdb_server *server, const struct service *const *services)
{
    struct server_parts *parts = server->parts;
    struct net_address address;

    TRY(sdb__config_new(server->allocator, services, &parts->config));
    if (parts->options.config) TRY(sdb__config_copy(parts->config, parts->options.config));
    parts->options.config = NULL;
    parts->start_ns = sdb_clock_ns();
    server->requires_auth = sdb__setting_number(server, "auth") != 0;
    server->syncs_commits = sdb__setting_number(server, "durability") == 0;
    server->max_connections = sdb__setting_number(server, "max_connections");
    TRY(sdb__logger_init(server));
    TRY(sdb__server_listen_address(server, "listen", &address));
    TRY(sdb__reloader_init(server));
    TRY(sdb__server_loop_init(server));
    sdb__leadership_init(server);
    sdb__batcher_init(server);
    TRY(sdb__auth_init(server));
    TRY(sdb__jobs_init(server));
    TRY(sdb__sql_pool_init(server));
    sdb__api_jobs_init(server);
    sdb__statements_init(server);
    TRY(start_services(server, services));
    TRY(sdb__server_prepare_io_threads(server));
    TRY(sdb__syncer_init(server));
    TRY(sdb__writer_start(server));
    TRY(sdb__router_init(server, &address));
    return finish_start(server);
}

sdb_status sdb__server_open(sdb_db *db, const sdb_server_options *options,
                            const struct service *const *services, sdb_server **out_server)
{
    struct whole {
        sdb_server server;
        struct server_parts parts;
    } *whole;
    sdb_server_options own = {0};
    sdb_status status;

    if (!db || !out_server) return FAIL(SDB_INVALID, "sdb_server_open: an argument is NULL");
    if (options && options->size < sizeof options->size)
        return FAIL(SDB_INVALID, "sdb_server_open: the size of the options is not set");
    TRY(db_require_log(db, "the server"));
    if (options) memcpy(&own, options, options->size < sizeof own ? options->size : sizeof own);
    if (!own.allocator) own.allocator = &sdb__mem_default;
    whole = sdb__mem_zalloc(own.allocator, 1, sizeof *whole);
    if (!whole) return SDB_NOMEM;
    whole->server = (sdb_server){.db = db, .allocator = own.allocator, .parts = &whole->parts};
    whole->parts.options = own;
    (void)pthread_mutex_init(&whole->parts.jobs.lock, NULL);
    (void)pthread_mutex_init(&whole->parts.readers.lock, NULL);
    (void)pthread_mutex_init(&whole->parts.statements.lock, NULL);
    (void)pthread_mutex_init(&whole->parts.reloader.lock, NULL);
    whole->parts.requests.db = db;
    whole->server.requests = &whole->parts.requests;
    status = start(&whole->server, services);
    if (status == SDB_OK) {
        sdb__logger_flush(&whole->server);
        *out_server = &whole->server;
    } else {
        sdb__status_aside_begin();
        sdb_server_close(&whole->server);
        sdb__status_aside_end();
    }
    return status;
}

const char *sdb_server_address(const sdb_server *server, const char *protocol)
{
    for (size_t i = 0; i < MAX_LISTENERS && server->parts->listeners[i].protocol; i++)
        if (strcmp(server->parts->listeners[i].protocol, protocol) == 0)
            return server->parts->listeners[i].address;
    return NULL;
}

int sdb_server_is_leader(const sdb_server *server)
{
    return server && sdb__server_is_leader(server);
}

const char *sdb_server_token_file(const sdb_server *server)
{
    return server->parts->token_file;
}

/* ---- stopping ----------------------------------------------------------------------------- */

static bool has_work(const struct server_parts *parts)
{
    return parts->jobs.count || parts->readers.count || parts->syncer.gathered.first ||
           parts->syncer.syncing || parts->batcher.hold.is_active;
}

static bool has_forwarded_requests(const struct server_parts *parts)
{
    return parts->router.forwarded &&
           sdb__http_server_stats(parts->router.forwarded).active_requests;
}

static void release_hold(void *server)
{
    sdb__server_release(server);
}

/* Lets running requests finish, for at most `shutdown_timeout`. */
static sdb_status drain(sdb_server *server)
{
    struct server_parts *parts = server->parts;
    const uint64_t deadline_ns =
        sdb_clock_ns() + sdb__setting_number(server, "shutdown_timeout") * NET_MS;

    sdb__log(server, LEVEL_INFO, "shutting down", NULL);
    server->is_draining = true;
    sdb__server_hold(server);
    sdb__http_server_drain(parts->router.http, release_hold, server);
    for (size_t i = parts->service_count; i--;)
        if (parts->services[i].service->drain)
            parts->services[i].service->drain(parts->services[i].state);
    while (parts->holds || has_work(parts) || has_forwarded_requests(parts)) {
        const uint64_t now_ns = sdb_clock_ns();

        if (now_ns >= deadline_ns) {
            SERVER_LOG(server, LEVEL_WARN, "shutdown_timeout has passed; cancelling the rest",
                       LOG_NUMBER("jobs", parts->jobs.count));
            break;
        }
        TRY(sdb__loop_turn(server->loop, deadline_ns - now_ns));
    }
    return SDB_OK;
}

/* Cancels what is left, and ends the threads. Afterwards no transaction of the core is open. */
static void stop(sdb_server *server)
{
    struct server_parts *parts = server->parts;

    if (parts->has_stopped || !server->loop) return;
    parts->has_stopped = server->is_draining = true;
    atomic_store(&parts->jobs.cancelled, true);
    sdb__timer_stop(server->loop, &parts->leadership.staleness_timer);
    sdb__http_server_close(parts->router.http);
    sdb__http_server_close(parts->router.forwarded);
    parts->router.http = parts->router.forwarded = NULL;
    for (size_t i = parts->service_count; i--;)
        if (parts->services[i].service->stop)
            parts->services[i].service->stop(parts->services[i].state);
    sdb__jobs_done(server);
    sdb__writer_stop(server);
    sdb__syncer_done(server);
    sdb__loop_stop_threads(server->loop);
    while (sdb__loop_turn(server->loop, 0) == SDB_OK && has_work(parts)) continue;
    /* If the loop has failed, the database must not keep a pointer into the server. */
    sdb__expiry_release(&server->db->expiry, &parts->batcher.hold);
}

static sdb_status run_until_stopped(sdb_server *server)
{
    sdb_status status;

    if (server->node) sdb__node_set_loop_thread(server->node, true);
    status = sdb__loop_start_threads(server->loop);
    (void)sdb__thread_forbid_waits(true);
    if (status == SDB_OK) status = sdb__loop_run(server->loop);
    if (status == SDB_OK) status = drain(server);
    (void)sdb__thread_forbid_waits(false);
    if (status != SDB_OK) {
        SERVER_LOG(server, LEVEL_ERROR, "the event loop failed", LOG_TEXT("error", sdb_errmsg()));
        stop(server);
        return FAIL(status, "the server's event loop failed");
    }
    stop(server);
    if (server->parts->failure != SDB_OK)
        return FAIL(server->parts->failure, "%s", server->parts->failure_message);
    TRY(sdb_sync(server->db));
    sdb__log(server, LEVEL_INFO, "stopped", NULL);
    return SDB_OK;
}

sdb_status sdb_server_run(sdb_server *server)
{
    sdb_status status;

    if (!server) return FAIL(SDB_INVALID, "sdb_server_run: server is NULL");
    if (server->is_draining) return FAIL(SDB_INVALID, "sdb_server_run: the server has already run");
    status = run_until_stopped(server);
    sdb__logger_flush(server);
    return status;
}

void sdb_server_stop(sdb_server *server)
{
    /* The log's callback may call this while sdb_server_close frees the loop. */
    if (server && !server->parts->has_stopped) sdb__loop_stop(server->loop);
}

void sdb_server_close(sdb_server *server)
{
    struct server_parts *parts;

    if (!server) return;
    parts = server->parts;
    stop(server);
    sdb__logger_drain(server); /* a callback may have begun before the stop, and use the loop */
    sdb__loop_free(server->loop);
    server->loop = NULL;
    sdb__router_done(server);
    for (size_t i = parts->service_count; i--;)
        if (parts->services[i].service->free)
            parts->services[i].service->free(parts->services[i].state);
    sdb__sql_pool_done(server);
    sdb__auth_done(server);
    sdb__tls_free(server->tls);
    sdb__logger_done(server);
    sdb_server_config_free(parts->config);
    (void)pthread_mutex_destroy(&parts->jobs.lock);
    (void)pthread_mutex_destroy(&parts->readers.lock);
    (void)pthread_mutex_destroy(&parts->statements.lock);
    (void)pthread_mutex_destroy(&parts->reloader.lock);
    sdb__mem_free(server->allocator, parts->reloader.contexts);
    sdb__mem_free(server->allocator, parts->services);
    sdb__mem_free(server->allocator, parts->token_file);
    sdb__mem_free(server->allocator, server);
}
