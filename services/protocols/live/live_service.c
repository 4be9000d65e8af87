/* SPDX-License-Identifier: Apache-2.0 */
/* live_service.c: accepts WebSocket clients and dispatches their messages. */
#include "services/core/settings.h"
#include "services/protocols/live/live.h"

enum { ID_MAX = 256 };

static const struct setting settings[] = {
    {"ws.max_message", SETTING_BYTES, "1MiB", "The largest WebSocket message from a client.", 1024,
     1 << 30, NULL},
    {"ws.max_backlog", SETTING_BYTES, "4MiB",
     "The unsent output at which a WebSocket client is dropped.", 1 << 19, 1 << 30, NULL},
    {"ws.heartbeat", SETTING_DURATION, "30s",
     "The silence after which a client is pinged; after twice that, it is dropped.", 10, 86400000,
     NULL},
    {"ws.deflate", SETTING_FLAG, "on", "Whether permessage-deflate is accepted.", 0, 0, NULL},
    {"ws.max_feeds", SETTING_COUNT, "256", "The number of change feeds.", 0, 100000, NULL},
    {"ws.feed_resume", SETTING_DURATION, "5m",
     "How long the log is kept, so that a change feed can resume.", 10, 86400000, NULL},
    {"ws.feed_log", SETTING_BYTES, "256MiB", "The most log that is kept for change feeds.", 0,
     UINT64_C(1) << 40, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

void sdb__live_send(struct live_client *client, const struct text_writer *text)
{
    if (text->failed) sdb__ws_close(client->ws, WS_INTERNAL_ERROR, "out of memory");
    else (void)sdb__ws_send(client->ws, WS_TEXT, text->buffer.data, text->buffer.size);
}

/* Browsers cannot send ping frames. */
static sdb_status ping(struct live_request *request)
{
    write_text(&request->reply, "{\"type\":\"pong\"");
    return SDB_OK;
}

static const struct {
    const char *name;
    sdb_role role;
    bool honors_scope;
    sdb_status (*run)(struct live_request *request);
} operations[] = {{"send", SDB_ROLE_WRITE, false, sdb__live_broadcast},
                  {"join", SDB_ROLE_READ, false, sdb__live_join},
                  {"leave", SDB_ROLE_READ, false, sdb__live_leave},
                  {"subscribe", SDB_ROLE_READ, true, sdb__live_subscribe},
                  {"unsubscribe", SDB_ROLE_READ, true, sdb__live_unsubscribe},
                  {"ping", SDB_ROLE_READ, true, ping}};

static sdb_status dispatch(struct live_request *request, const uint8_t *data, size_t size)
{
    const struct live_client *client = request->client;
    struct json_field *fields = request->fields;
    const char *name = "";
    struct json message;
    uint64_t wait_ms;

    TRY(sdb__fields_parse(data, size, &message));
    TRY(sdb__fields_find(message, fields, LIVE_MEMBERS));
    if (fields[LIVE_ID].value.from && json_size(fields[LIVE_ID].value) > ID_MAX) {
        fields[LIVE_ID].value.from = NULL;
        return FAIL(SDB_LIMIT, "\"id\" is longer than %d bytes", ID_MAX);
    }
    wait_ms = sdb__auth_throttle(client->service->server, client->credential);
    if (wait_ms)
        return FAIL(SDB_LIMIT, "max_request_rate exceeded; retry in %llu ms",
                    (unsigned long long)wait_ms);
    TRY(sdb__field_text(&fields[LIVE_OP], &request->arena, &name));
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        if (strcmp(name, operations[i].name) != 0) continue;
        if (client->credential.is_scoped && !operations[i].honors_scope)
            return FAIL(SDB_DENIED, "a scoped token cannot use \"%s\"", name);
        if (client->credential.role >= operations[i].role) return operations[i].run(request);
        return FAIL(SDB_DENIED, "\"%s\" needs the %s role", name,
                    sdb_role_name(operations[i].role));
    }
    return FAIL(SDB_INVALID, "\"op\" must be join, leave, send, subscribe, unsubscribe or ping");
}

static void on_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct live_client *client = context;
    const sdb_allocator *allocator = client->service->server->allocator;
    struct live_request request = {
        .client = client,
        .fields = {{.name = "op"}, {.name = "id"}, {.name = "room"}, {.name = "data"},
                   {.name = "echo"}, {.name = "from"}, {.name = "keyspaces"}, {.name = "tables"}},
        .arena = {.allocator = allocator},
        .reply = {.allocator = allocator}};
    const struct json *id = &request.fields[LIVE_ID].value;
    struct text_writer *reply = &request.reply;
    sdb_status status;

    if (type != WS_TEXT) {
        sdb__ws_close(client->ws, WS_UNSUPPORTED_DATA, "messages must be JSON text");
        return;
    }
    metric_add(&client->service->message_count, 1);
    status = dispatch(&request, data, size);
    if (status != SDB_OK) {
        reply->buffer.size = 0;
        write_text(reply, "{\"type\":\"error\",");
        sdb__api_write_error(reply, status, sdb_errmsg());
    }
    if (reply->buffer.size || reply->failed) {
        if (id->from) write_text(reply, ",\"id\":");
        if (id->from) sdb__write_bytes(reply, id->from, json_size(*id));
        write_text(reply, "}");
        sdb__live_send(client, reply);
    }
    writer_done(reply);
    sdb__arena_done(&request.arena);
}

static void on_echo_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct live_client *client = context;

    metric_add(&client->service->message_count, 1);
    (void)sdb__ws_send(client->ws, type, data, size);
    if (sdb__ws_is_full(client->ws)) sdb__ws_pause(client->ws, true);
}

static void on_drained(void *context)
{
    struct live_client *client = context;

    sdb__ws_pause(client->ws, false);
    sdb__feed_flush(client);
}

static void on_closed(void *context, int code, const char *reason)
{
    struct live_client *client = context;
    struct live_service *service = client->service;

    (void)reason;
    if (code == WS_POLICY_VIOLATION) metric_add(&service->dropped_count, 1);
    sdb__feed_detach(client);
    sdb__topics_unsubscribe_all(&service->rooms, &client->rooms);
    link_remove(&client->link);
    metric_add(&service->client_count, -1);
    sdb__mem_free(service->server->allocator, client);
    sdb__server_release(service->server);
}

/* Returns false after it has finished the request. */
static bool check_upgrade(struct api_request *request, bool *out_echoes)
{
    const struct live_service *service = request->state;
    sdb_status status = sdb__api_query_flag(request, "echo", out_echoes);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
    } else if (!sdb__ws_is_upgrade(request->http)) {
        (void)sdb__http_add_header(request->http, "Upgrade", "websocket");
        sdb__api_error(request, 426, SDB_INVALID, "this route needs a WebSocket client");
    } else if (request->server->is_draining) {
        sdb__api_error(request, 503, SDB_BUSY, "the server is shutting down");
    } else if ((size_t)service->client_count.value >= request->server->max_connections) {
        sdb__api_error(request, 503, SDB_LIMIT, "too many WebSocket clients (max_connections)");
    } else {
        return true;
    }
    return false;
}

static void upgrade(struct api_request *request)
{
    static const struct ws_handler handlers[] = {
        {.message = on_message, .drained = on_drained, .closed = on_closed},
        {.message = on_echo_message, .drained = on_drained, .closed = on_closed}};
    struct live_service *service = request->state;
    sdb_server *server = request->server;
    struct live_client *client;
    struct token_scope scope;
    bool echoes = false;
    const sdb_status status = sdb__auth_cached_scope(server, request->credential, &scope);
    const size_t scope_size = strlen(scope.text) + 1;

    if (status != SDB_OK) sdb__api_fail(request, status);
    if (status != SDB_OK || !check_upgrade(request, &echoes)) return;
    client = sdb__mem_alloc(server->allocator, sizeof *client + scope_size);
    if (!client) {
        sdb__api_error(request, 503, SDB_NOMEM, "out of memory for a connection");
        return;
    }
    *client = (struct live_client){.service = service, .id = ++service->last_id,
                                   .credential = request->credential, .rooms = {.context = client}};
    memcpy(client->scope, scope.text, scope_size);
    if (sdb__ws_accept(request->http, &service->options, &handlers[echoes], client, &client->ws) !=
        SDB_OK) {
        sdb__mem_free(server->allocator, client);
        return;
    }
    link_append(&service->clients, &client->link);
    metric_add(&service->client_count, 1);
    sdb__server_hold(server);
}

static void free_service(void *state)
{
    struct live_service *service = state;

    sdb__feeds_done(service);
    sdb__topics_done(&service->rooms);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct live_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    sdb_status status;

    if (!service) return FAIL(SDB_NOMEM, "out of memory for the WebSocket service");
    service->server = server;
    service->options = (struct ws_options){
        .max_message_bytes = sdb__setting_number(server, "ws.max_message"),
        .max_queue_bytes = sdb__setting_number(server, "ws.max_backlog"),
        .heartbeat_ns = sdb__setting_number(server, "ws.heartbeat") * NET_MS,
        .no_deflate = !sdb__setting_number(server, "ws.deflate"),
        .protocol = "sdb"};
    link_init(&service->clients);
    sdb__feeds_init(service);
    status = sdb__topics_init(&service->rooms, server->allocator);
    if (status != SDB_OK) {
        free_service(service);
        return status;
    }
    sdb__metric_register(server, &service->client_count, METRIC_GAUGE, "sdb_ws_connections",
                         "Open WebSocket connections.");
    sdb__metric_register(server, &service->message_count, METRIC_COUNTER, "sdb_ws_messages_total",
                         "WebSocket messages received.");
    sdb__metric_register(server, &service->dropped_count, METRIC_COUNTER, "sdb_ws_dropped_total",
                         "WebSocket clients dropped for being slow or for a revoked token.");
    if (server->fanout) sdb__fanout_listen(server->fanout, FANOUT_ROOM, sdb__live_relay, service);
    *out_state = service;
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct live_service *service = state;

    sdb__metric_write(out, METRIC_GAUGE, "sdb_ws_rooms", "Rooms with members.",
                      service->rooms.count);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_ws_feeds", "Open change feeds.",
                      service->feeds.count);
}

static struct live_client *next_client(struct live_service *service, struct list_link *after)
{
    return after->next == &service->clients ? NULL
                                            : CONTAINER_OF(after->next, struct live_client, link);
}

static void revoked(void *state, uint64_t token_id)
{
    struct live_service *service = state;

    for (struct live_client *c = next_client(service, &service->clients); c;
         c = next_client(service, &c->link))
        if (c->credential.token_id == token_id)
            sdb__ws_close(c->ws, WS_POLICY_VIOLATION, "the token was revoked");
}

static void drain(void *state)
{
    struct live_service *service = state;

    /* A client with a feed is closed when it has been sent the end of the log. */
    for (struct live_client *c = next_client(service, &service->clients); c;
         c = next_client(service, &c->link))
        if (!c->feed) sdb__ws_close(c->ws, WS_GOING_AWAY, LIVE_SHUTDOWN);
}

static void stop(void *state)
{
    struct live_service *service = state;

    sdb__feeds_stop(service);
    for (struct live_client *c = next_client(service, &service->clients); c;
         c = next_client(service, &c->link))
        sdb__ws_abort(c->ws);
}

static const struct route_parameter parameters[] = {
    {"echo", "boolean", "Only send each message back, to test a client or a proxy"},
    {NULL, NULL, NULL}};

static const struct route routes[] = {
    {"GET", "/v1/ws", SDB_ROLE_READ, ROUTE_WEBSOCKET | ROUTE_LOCAL, upgrade, NULL,
     .summary = "Open a WebSocket for rooms and the change feed", .query = parameters,
     .status = 101, .scope = {.rule = SCOPE_BY_HANDLER}},
    {.method = NULL}};

const struct service sdb__service_live = {.name = "ws",
                                          .settings = settings,
                                          .routes = routes,
                                          .start = start,
                                          .metrics = write_metrics,
                                          .revoked = revoked,
                                          .drain = drain,
                                          .stop = stop,
                                          .free = free_service};
