/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_service.c: the settings, routes and life cycle of the service for libSQL's clients. */
#include <assert.h>

#include "engine/base/status.h"
#include "services/core/settings.h"
#include "services/protocols/hrana/hrana_session.h"
#include "services/protocols/hrana/hrana_socket.h"

#define HRANA_TRIM_INTERVAL_NS (60 * NET_SECOND)

static const struct setting hrana_settings[] = {
    {"libsql", SETTING_FLAG, "on", "Whether libSQL's clients are served.", 0, 0, NULL},
    {"libsql.foreign_keys", SETTING_FLAG, "on", "Whether a new stream enforces foreign keys.", 0, 0,
     NULL},
    {"libsql.max_streams", SETTING_COUNT, "1024",
     "The streams that have a running request, a transaction, a cursor or stored SQL.", 1, 16384,
     NULL},
    {"libsql.idle_timeout", SETTING_DURATION, "60s",
     "The silence after which such a stream expires.", 10, 86400000, NULL},
    {"libsql.transaction_timeout", SETTING_DURATION, "5s",
     "The same for a write transaction that others wait for.", 10, 86400000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static bool hrana_is_enabled(const sdb_server *server)
{
    return sdb__setting_number(server, "libsql") != 0;
}

static void close_idle_connections(void *context)
{
    const struct hrana_service *service = context;

    (void)!sdb_pool_tend(service->pool); /* it fails only to open, and opens none here */
}

static void schedule_trim(void *context)
{
    struct hrana_service *service = context;

    if (!service->server->is_draining)
        sdb__timer_start(service->server->loop, &service->trim_timer, HRANA_TRIM_INTERVAL_NS);
}

static void start_trim(void *context)
{
    struct hrana_service *service = context;

    if (sdb__job_spawn(service->server, close_idle_connections, schedule_trim, service) != SDB_OK)
        schedule_trim(service);
}

static sdb_status hrana_start(sdb_server *server, void **out_state)
{
    struct hrana_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    sdb_status status;

    if (!service) return FAIL(SDB_NOMEM, "out of memory for the libSQL service");
    service->server = server;
    service->foreign_keys = sdb__setting_number(server, "libsql.foreign_keys") != 0;
    service->max_sessions = sdb__setting_number(server, "libsql.max_streams");
    service->idle_timeout_ns = sdb__setting_number(server, "libsql.idle_timeout") * NET_MS;
    service->transaction_timeout_ns =
        sdb__setting_number(server, "libsql.transaction_timeout") * NET_MS;
    status = sdb__sql_pool_new(server, (unsigned)service->max_sessions, &service->pool);
    if (status != SDB_OK) {
        sdb__mem_free(server->allocator, service);
        return status;
    }
    link_init(&service->calls);
    link_init(&service->sockets);
    sdb__hrana_sessions_init(service);
    service->trim_timer = (struct net_timer){.run = start_trim, .context = service};
    schedule_trim(service);
    sdb__metric_register(server, &service->session_count, METRIC_GAUGE, "sdb_libsql_streams",
                         "Streams that count towards libsql.max_streams.");
    sdb__metric_register(server, &service->socket_count, METRIC_GAUGE, "sdb_libsql_connections",
                         "WebSocket connections of libSQL's clients.");
    sdb__metric_register(server, &service->expired_count, METRIC_COUNTER,
                         "sdb_libsql_expired_total", "Streams that were idle for too long.");
    *out_state = service;
    return SDB_OK;
}

static void hrana_metrics(void *state, struct text_writer *out)
{
    const struct hrana_service *service = state;

    sdb__metric_write(out, METRIC_GAUGE, "sdb_libsql_waiting_writers",
                      "Streams that wait for the write lock.", service->lock_queue_length);
}

static void hrana_revoked(void *state, uint64_t token_id)
{
    struct hrana_service *service = state;

    HRANA_EACH(hrana_socket, socket, &service->sockets)
        if (socket->credential.token_id == token_id)
            sdb__hrana_socket_close(socket, WS_POLICY_VIOLATION,
                                    "the token has expired or was revoked");
    HRANA_EACH(hrana_session, session, &service->sessions)
        if (session->credential.token_id == token_id)
            sdb__hrana_session_interrupt(session, HRANA_REVOKED);
}

static void hrana_leadership(void *state, bool is_leader)
{
    struct hrana_service *service = state;

    if (is_leader || !sdb__server_forwards(service->server)) return;
    HRANA_EACH(hrana_session, session, &service->sessions)
        sdb__hrana_session_interrupt(session, HRANA_DEPOSED);
}

/* An idle transaction cannot continue, and would hold up the writers that wait for it. */
static void hrana_drain(void *state)
{
    struct hrana_service *service = state;

    HRANA_EACH(hrana_socket, socket, &service->sockets)
        if (socket->ws) sdb__hrana_socket_settle(socket);
    HRANA_EACH(hrana_session, session, &service->sessions)
        if (!session->call && !session->has_cursor)
            sdb__hrana_session_interrupt(session, HRANA_STOPPING);
}

static void hrana_stop(void *state)
{
    struct hrana_service *service = state;

    sdb__timer_stop(service->server->loop, &service->trim_timer);
    HRANA_EACH(hrana_socket, socket, &service->sockets) {
        sdb__hrana_socket_close(socket, WS_GOING_AWAY, "the server is shutting down");
        if (socket->ws) sdb__ws_abort(socket->ws);
    }
    HRANA_EACH(hrana_session, session, &service->sessions)
        sdb__hrana_session_interrupt(session, HRANA_STOPPING);
}

static void hrana_free(void *state)
{
    struct hrana_service *service = state;

    assert(link_is_alone(&service->sessions) && link_is_alone(&service->calls));
    assert(link_is_alone(&service->sockets) && !service->stored_bytes);
    sdb_pool_free(service->pool);
    sdb__mem_free(service->server->allocator, service);
}

static void confirm_version(struct api_request *request)
{
    sdb__http_reply(request->http, 200, NULL, NULL, 0);
}

/* All routes are local, because hrana_call.c finds the leader for both transports. */
static const struct route hrana_routes[] = {
    {"GET", "/v2", SDB_ROLE_NONE, ROUTE_PUBLIC, confirm_version, NULL,
     .summary = "Check that Hrana 2, the protocol of libSQL, is served"},
    {"GET", "/v3", SDB_ROLE_NONE, ROUTE_PUBLIC, confirm_version, NULL,
     .summary = "Check that Hrana 3 is served"},
    {"POST", "/v2/pipeline", SDB_ROLE_READ, ROUTE_LOCAL, sdb__hrana_handle_pipeline, NULL,
     .summary = "Run Hrana 2 requests on a stream; changes need the write role",
     .body = {CONTENT_JSON, NULL}, .reply = {CONTENT_JSON, NULL},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"POST", "/v3/pipeline", SDB_ROLE_READ, ROUTE_LOCAL, sdb__hrana_handle_pipeline, NULL,
     .summary = "Run Hrana 3 requests on a stream; changes need the write role",
     .body = {CONTENT_JSON, NULL}, .reply = {CONTENT_JSON, NULL},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"POST", "/v3/cursor", SDB_ROLE_READ, ROUTE_LOCAL, sdb__hrana_handle_cursor, NULL,
     .summary = "Run a Hrana 3 batch and stream its rows", .body = {CONTENT_JSON, NULL},
     .reply = {"application/x-ndjson", NULL}, .scope = {.rule = SCOPE_BY_HANDLER}},
    {"GET", "/v3/ws", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ROOT_SOCKET, sdb__hrana_handle_socket,
     NULL, .summary = "Open a Hrana WebSocket, as at /; the first message has the token",
     .status = 101},
    {"POST", HRANA_PEER_PATH, SDB_ROLE_ADMIN, ROUTE_PEER | ROUTE_LOCAL, sdb__hrana_handle_peer,
     NULL, .summary = "Run Hrana requests for another node",
     .body = {"application/octet-stream", NULL}},
    {.method = NULL}};

const struct service sdb__service_hrana = {.name = "libsql",
                                           .settings = hrana_settings,
                                           .routes = hrana_routes,
                                           .is_enabled = hrana_is_enabled,
                                           .start = hrana_start,
                                           .metrics = hrana_metrics,
                                           .revoked = hrana_revoked,
                                           .leadership = hrana_leadership,
                                           .drain = hrana_drain,
                                           .stop = hrana_stop,
                                           .free = hrana_free};
