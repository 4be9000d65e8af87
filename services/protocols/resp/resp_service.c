/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_service.c: the listener and the connections of the Redis service.
 *
 * A connection stops reading while its output is full, and while it waits for a write, a read, a
 * barrier, a token or data to pop. When its client goes, it still runs the commands that have
 * arrived. In a cluster the service runs even without a listener, for the writes of other nodes.
 */
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_read.h"
#include "services/protocols/resp/resp_sharding.h"
#include "services/protocols/resp/resp_tracking.h"

static const struct setting settings[] = {
    {"resp.listen", SETTING_TEXT, "", "The HOST:PORT of the Redis protocol; empty means off.", 0, 0,
     NULL},
    {"resp.keyspace", SETTING_TEXT, "redis", "The keyspace of Redis database 0.", 0, 0, NULL},
    {"resp.max_request", SETTING_BYTES, "64MiB", "The largest command or MULTI block.", 1 << 16,
     1 << 30, NULL},
    {"resp.max_reply", SETTING_BYTES, "256MiB", "The largest reply.", 1 << 20, UINT64_C(1) << 32,
     NULL},
    {"resp.max_backlog", SETTING_BYTES, "32MiB",
     "The unsent output at which a subscriber is disconnected.", 1 << 16, 1 << 30, NULL},
    {"resp.timeout", SETTING_DURATION, "30s",
     "The time allowed for authenticating, and for sending one command.", 10, 3600000, NULL},
    {"resp.script_timeout", SETTING_DURATION, "5s", "The longest time that a Lua script may run.",
     10, 3600000, NULL},
    {"resp.script_memory", SETTING_BYTES, "256MiB", "The most memory that a Lua script may use.",
     1 << 20, UINT64_C(1) << 32, NULL},
    {"resp.chunk_strings", SETTING_FLAG, "off",
     "Let APPEND and SETRANGE store long strings in chunks, which only Redis clients see.", 0, 0,
     NULL},
    {"resp.dump_format", SETTING_CHOICE, "redis",
     "The server that can restore what DUMP returns for a hash with expiring fields.", 0, 0,
     "redis|valkey"},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static void free_connection(struct resp_connection *c)
{
    sdb__resp_drop_write(c);
    sdb__resp_drop_read(c);
    sdb__mem_free(c->service->server->allocator, c);
}

/* Pauses, resumes or closes the stream, as the connection's state requires. */
static void update_stream(struct resp_connection *c)
{
    if (c->is_waiting || (!c->is_quitting && sdb__stream_is_full(c->stream)))
        sdb__stream_pause(c->stream);
    else if (c->is_quitting) sdb__stream_close(c->stream);
}

static void quit(struct resp_connection *c, const char *last_words)
{
    if (c->is_quitting || !sdb__stream_is_open(c->stream)) return;
    if (last_words) sdb__stream_write(c->stream, last_words, strlen(last_words));
    c->is_quitting = true;
    sdb__resp_clear_session(c);
    if (c->blocked) sdb__resp_unblock(c);
    else update_stream(c);
}

static void on_timeout(void *context)
{
    quit(context, "-ERR resp.timeout passed before a complete, authenticated command\r\n");
}

static void on_drained(void *context)
{
    struct resp_connection *c = context;

    if (c->is_waiting || c->is_quitting) return;
    if (c->write) sdb__resp_continue_write(c);
    else if (c->read) sdb__resp_continue_read(c);
    else sdb__stream_resume(c->stream);
}

/* Times authentication from its start, and an incomplete command from its first byte. */
static void update_timer(struct resp_connection *c, bool has_advanced, bool is_incomplete)
{
    struct net_loop *loop = c->service->server->loop;
    bool is_anonymous = c->credential.role == SDB_ROLE_NONE;

    if (!is_anonymous && !is_incomplete) {
        if (c->timer.active) sdb__timer_stop(loop, &c->timer);
    } else if (!c->timer.active || (has_advanced && !is_anonymous)) {
        sdb__timer_start(loop, &c->timer, c->service->timeout_ns);
    }
}

void sdb__resp_send_bytes(struct resp_connection *connection, sdb_slice replies)
{
    if (connection->stream && replies.size && !connection->is_muted)
        sdb__stream_write(connection->stream, replies.data, replies.size);
}

void sdb__resp_send_reply(struct resp_connection *connection, const struct resp_reply *reply)
{
    /* Without a reply, the client would take the next one for it. */
    if (reply->status != SDB_OK) connection->is_quitting = true;
    else sdb__resp_send_bytes(connection, resp_bytes_of(&reply->bytes));
}

void sdb__resp_wake(struct resp_connection *connection)
{
    connection->is_waiting = false;
    sdb__resp_trim_scratch(connection->service, RESP_SCRATCH_KEPT_BYTES);
    if (!connection->stream) {
        free_connection(connection);
    } else if (sdb__stream_is_open(connection->stream)) {
        sdb__tracking_flush(connection);
        if (!sdb__stream_is_full(connection->stream)) on_drained(connection);
        update_stream(connection);
    }
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct resp_connection *c = context;
    bool is_incomplete = false;
    size_t at = 0;

    while (at < size && !is_incomplete && !c->is_waiting && !c->is_quitting &&
           sdb__stream_is_open(c->stream) && !sdb__stream_is_full(c->stream)) {
        size_t used = sdb__resp_run(c, data + at, size - at);

        is_incomplete = !used;
        at += used;
    }
    sdb__resp_trim_scratch(c->service, RESP_SCRATCH_KEPT_BYTES);
    if (!sdb__stream_is_open(c->stream)) return size;
    update_timer(c, at > 0, is_incomplete && !c->is_waiting);
    update_stream(c);
    return at;
}

/* A consumer that has gone must not take any more entries. */
static void on_hangup(void *context)
{
    struct resp_connection *c = context;

    c->has_hung_up = true;
    sdb__resp_unblock(c);
}

static void on_eof(void *context)
{
    quit(context, NULL);
}

static void on_closed(void *context, sdb_status status)
{
    struct resp_connection *c = context;
    struct resp_service *service = c->service;

    (void)status;
    sdb__timer_stop(service->server->loop, &c->timer);
    sdb__resp_clear_session(c);
    *c->link = c->next;
    if (c->next) c->next->link = c->link;
    c->stream = NULL;
    metric_add(&service->connection_count, -1);
    sdb__server_release(service->server);
    if (!c->is_waiting) free_connection(c);
    else sdb__resp_unblock(c);
}

static size_t discard_data(void *context, uint8_t *data, size_t size)
{
    (void)context;
    (void)data;
    return size;
}

static void refuse(struct net_stream *stream, const char *reply)
{
    static const struct net_stream_handler handler = {.data = discard_data};

    sdb__stream_set_handler(stream, &handler, NULL);
    sdb__stream_write(stream, reply, strlen(reply));
    sdb__stream_close(stream);
}

static void on_accepted(void *context, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .drained = on_drained, .hangup = on_hangup, .eof = on_eof,
        .closed = on_closed};
    struct resp_service *service = context;
    sdb_server *server = service->server;
    struct resp_connection *c;

    if ((size_t)service->connection_count.value >= server->max_connections) {
        refuse(stream, "-ERR max number of clients reached\r\n");
        return;
    }
    c = sdb__mem_alloc(server->allocator, sizeof *c);
    if (!c) {
        refuse(stream, "-OOM out of memory for a connection\r\n");
        return;
    }
    *c = (struct resp_connection){
        .service = service, .next = service->connections, .link = &service->connections,
        .stream = stream, .id = ++service->last_id, .credential = auth_anonymous(server),
        .accepted_ns = sdb__loop_now_ns(server->loop), .active_ns = sdb__loop_now_ns(server->loop),
        .timer = {.run = on_timeout, .context = c},
        .channels = {.context = c}, .patterns = {.context = c}, .watched = {.context = c}};
    if (c->next) c->next->link = &c->next;
    service->connections = c;
    metric_add(&service->connection_count, 1);
    sdb__server_hold(server);
    sdb__stream_set_handler(stream, &handler, c);
    sdb__stream_outlive_peer(stream);
    sdb__stream_set_input_limit(stream, service->max_request + NET_INPUT_LIMIT);
    update_timer(c, false, false);
}

static void on_accept_failed(void *context, int error)
{
    struct resp_service *service = context;

    SERVER_LOG(service->server, LEVEL_WARN, "cannot accept a Redis connection",
               LOG_NUMBER("errno", (uint64_t)error));
}

static bool is_enabled(const sdb_server *server)
{
    return sdb__setting_text(server, "resp.listen")[0] != '\0' || sdb__server_forwards(server);
}

static void free_service(void *state)
{
    struct resp_service *service = state;

    sdb__topics_done(&service->channels);
    sdb__topics_done(&service->patterns);
    sdb__topics_done(&service->watched);
    if (service->upkeep.context) sdb__eviction_stop(service->upkeep.context);
    sdb__resp_free_context(service->upkeep.context);
    sdb__resp_free_context(service->poll.context);
    sdb__resp_free_context(service->writer);
    sdb__resp_free_idle_reads(service);
    sdb__resp_trim_scratch(service, 0);
    sdb__mem_free(service->server->allocator, service);
}

/* The name leaves room for the suffix of the other databases. */
sdb_status sdb__resp_check_keyspace(const struct resp_service *service)
{
    if (sdb__resp_is_space_name(topic_text(service->keyspace)) &&
        strlen(service->keyspace) <= RESP_SPACE_NAME_MAX - 3)
        return SDB_OK;
    return FAIL(SDB_INVALID, "resp.keyspace must name a public keyspace in 1 to %d bytes",
                RESP_SPACE_NAME_MAX - 3);
}

static sdb_status open_listener(struct resp_service *service)
{
    sdb_server *server = service->server;
    struct net_listen_options options = {.tls = server->tls, .accepted = on_accepted,
                                         .failed = on_accept_failed, .context = service};

    TRY(sdb__resp_check_keyspace(service));
    TRY(sdb__topics_init(&service->channels, server->allocator));
    TRY(sdb__topics_init(&service->patterns, server->allocator));
    TRY(sdb__topics_init(&service->watched, server->allocator));
    if (!*sdb__setting_text(server, "resp.listen")) return SDB_OK;
    TRY(sdb__server_listen_address(server, "resp.listen", &options.address));
    return sdb__listener_open(server->loop, &options, &service->listener);
}

static sdb_status create_contexts(struct resp_service *service)
{
    service->topics_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    service->watched_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    service->writer = sdb__resp_new_context(service);
    service->upkeep.context = sdb__resp_new_context(service);
    service->poll.context = sdb__resp_new_context(service);
    if (service->writer && service->upkeep.context && service->poll.context) return SDB_OK;
    return FAIL(SDB_NOMEM, "out of memory for the Redis service");
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct resp_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    sdb_status status;

    if (!service) return FAIL(SDB_NOMEM, "out of memory for the Redis service");
    service->server = server;
    service->started_ns = sdb__loop_now_ns(server->loop);
    service->keyspace = sdb__setting_text(server, "resp.keyspace");
    service->max_request = sdb__setting_number(server, "resp.max_request");
    service->max_backlog = sdb__setting_number(server, "resp.max_backlog");
    service->timeout_ns = sdb__setting_number(server, "resp.timeout") * NET_MS;
    service->script_timeout_ns = sdb__setting_number(server, "resp.script_timeout") * NET_MS;
    service->script_memory = sdb__setting_number(server, "resp.script_memory");
    service->chunks_strings = sdb__setting_number(server, "resp.chunk_strings");
    service->dumps_for_valkey = sdb__setting_number(server, "resp.dump_format");
    service->reply.max_size = sdb__setting_number(server, "resp.max_reply");
    sdb__resp_init_scratch(service);
    status = create_contexts(service);
    if (status == SDB_OK) status = open_listener(service);
    if (status != SDB_OK) {
        free_service(service);
        return status;
    }
    if (server->fanout) sdb__fanout_listen(server->fanout, FANOUT_REDIS, sdb__resp_relay, service);
    if (service->listener)
        sdb__server_listening(server, "resp", sdb__listener_address(service->listener));
    sdb__metric_register(server, &service->connection_count, METRIC_GAUGE, "sdb_resp_connections",
                         "Open Redis protocol connections.");
    sdb__metric_register(server, &service->command_count, METRIC_COUNTER, "sdb_resp_commands_total",
                         "Redis commands received.");
    sdb__metric_register(server, &service->dropped_count, METRIC_COUNTER,
                         "sdb_resp_slow_subscribers_total", "Subscribers that were disconnected.");
    sdb__metric_register(server, &service->blocked_count, METRIC_GAUGE, "sdb_resp_blocked_clients",
                         "Connections that wait in a blocking command.");
    sdb__metric_register(server, &service->evicted_count, METRIC_COUNTER,
                         "sdb_resp_evicted_keys_total", "Keys that the size limit has evicted.");
    link_init(&service->blocked);
    service->block_timer = (struct net_timer){.run = sdb__resp_retry_blocked, .context = service};
    sdb__wakeup_start(server, &service->wakeup, TOPIC_KEYSPACE, sdb__resp_retry_blocked, service);
    sdb__resp_start_upkeep(service);
    sdb__resp_set_sharding_check(service);
    *out_state = service;
    return SDB_OK;
}

static void revoked(void *state, uint64_t token_id)
{
    struct resp_service *service = state;

    for (struct resp_connection *c = service->connections; c; c = c->next) {
        if (c->credential.token_id != token_id) continue;
        c->is_revoked = true;
        quit(c, NULL);
    }
}

static void drain(void *state)
{
    struct resp_service *service = state;

    sdb__listener_close(service->listener);
    service->listener = NULL;
    for (struct resp_connection *c = service->connections; c; c = c->next) quit(c, NULL);
}

static void stop(void *state)
{
    struct resp_service *service = state;

    sdb__listener_close(service->listener);
    service->listener = NULL;
    for (struct resp_connection *c = service->connections; c; c = c->next) {
        sdb__stream_abort(c->stream);
        sdb__resp_unblock(c);
    }
    sdb__timer_stop(service->server->loop, &service->upkeep.timer);
    sdb__wakeup_stop(&service->wakeup);
    sdb__timer_stop(service->server->loop, &service->block_timer);
}

const struct service sdb__service_resp = {.name = "resp",
                                          .settings = settings,
                                          .routes = sdb__resp_routes,
                                          .is_enabled = is_enabled,
                                          .start = start,
                                          .revoked = revoked,
                                          .leadership = sdb__resp_follow_leadership,
                                          .stale = sdb__resp_retry_blocked,
                                          .drain = drain,
                                          .stop = stop,
                                          .free = free_service};
