/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_run.c: admits commands on the loop, and passes them on.
 *
 * A command that writes, and the commands on keys that follow it, go to resp_write.c. A run of
 * reads goes to resp_read.c. The loop itself runs the commands that use no data, and a GET
 * whose answer is cached.
 */
#include "engine/net/loop_threads.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/protocols/resp/resp_command.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_read.h"
#include "services/protocols/resp/resp_tracking.h"

enum {
    BATCH_COMMANDS = 1024,
    NOTED_ARGS_MAX = 8192, /* of one read, for tracking and the size limit */
    ANONYMOUS_REQUEST_MAX = 16 * 1024,
    QUOTED_MAX = 128
};

void sdb__resp_truncate_reply(struct resp_reply *reply, size_t size)
{
    reply->bytes.size = size;
    reply->status = SDB_OK;
}

sdb_status sdb__resp_reply_failure(struct resp_service *service, sdb_status status)
{
    const char *code = status == SDB_CONFLICT || status == SDB_BUSY ? "TRYAGAIN"
                       : status == SDB_IN_DOUBT                     ? "INDOUBT"
                       : status == SDB_READONLY                     ? "READONLY"
                       : status == SDB_NOMEM                        ? "OOM"
                                                                    : "ERR";

    if (status == SDB_IO || status == SDB_CORRUPT || status == SDB_FULL)
        SERVER_LOG(service->server, LEVEL_ERROR, "Redis command failed",
                   LOG_TEXT("error", sdb_errmsg()));
    return sdb__reply_error(&service->reply, "%s %s", code, sdb_errmsg());
}

static int quoted_size(sdb_slice text)
{
    return text.size < QUOTED_MAX ? (int)text.size : QUOTED_MAX;
}

static void reply_unknown(struct resp_call *call)
{
    char list[2 * QUOTED_MAX + 8] = "";
    size_t size = 0;

    for (size_t i = 1; i < call->count && size < QUOTED_MAX; i++) {
        size_t part = (size_t)quoted_size(call->args[i]);

        list[size++] = '\'';
        memcpy(list + size, call->args[i].data, part);
        size += part;
        memcpy(list + size, "' ", 3);
        size += 2;
    }
    (void)sdb__reply_error(call->reply, "ERR unknown command '%.*s', with args beginning with: %s",
                           quoted_size(call->args[0]), (const char *)call->args[0].data, list);
}

/* Whether the command reads keys on this node now, and needs them to be current. */
static bool reads_current_keys(const struct resp_call *call)
{
    const struct resp_connection *c = call->connection;
    const unsigned flags = call->command->flags;

    if ((c->reads_stale && sdb__server_allows_stale_reads(call->service->server)) ||
        c->credential.role == SDB_ROLE_NONE || !sdb__server_needs_barrier(call->service->server))
        return false;
    if (c->in_multi) return flags & RESP_MAY_READ && !c->queued_writes;
    return flags & (RESP_READ | RESP_MAY_READ) && !(flags & RESP_WRITE);
}

/* Whether the parsed command, at offset `at` of the input, must first wait for a read barrier. */
static bool needs_barrier(const struct resp_call *call, size_t at)
{
    return call->command && at + call->service->request.size > call->connection->confirmed_bytes &&
           reads_current_keys(call);
}

static void note_read_key(struct resp_call *call, sdb_slice key)
{
    const struct credential credential = call->connection->credential;
    const struct scope_need need = {SCOPE_KEYSPACE, scope_name(call->space), .prefix = key};

    /* A script may declare any key, and its client must not learn when that one changes. */
    if (credential.is_scoped && call->command->flags & RESP_SCRIPT &&
        sdb__auth_cached_require(call->service->server, credential, need) != SDB_OK)
        return;
    if (call->service->stats.has_used_bytes) sdb__eviction_note_read(call, key);
    if (call->connection->tracker) sdb__tracking_note_read(call, key);
}

static void note_admitted(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    struct resp_keys keys;

    c->last_command = call->command;
    c->active_ns = sdb__loop_now_ns(call->service->server->loop);
    if (!c->tracker && !call->service->stats.has_used_bytes) return;
    if (call->command->flags & (RESP_READ | RESP_SCRIPT) && sdb__resp_find_keys(call, &keys)) {
        for (size_t i = keys.first; i < keys.end && i < NOTED_ARGS_MAX; i += keys.step)
            note_read_key(call, call->args[i]);
        if (c->tracker && keys.end > NOTED_ARGS_MAX) sdb__tracking_note_long_read(call);
    }
    if (c->tracker) sdb__tracking_note_command(call);
}

static void reply_unconfirmed(struct resp_call *call)
{
    const sdb_status status = sdb__server_check_current(call->service->server);

    if (status != SDB_OK) (void)sdb__resp_reply_failure(call->service, status);
    else (void)sdb__reply_error(call->reply, "TRYAGAIN the cluster has no quorum that confirms "
                                             "this read; READONLY allows stale reads");
}

/* Returns whether the command may run. If it may not, the reply says why. */
static bool admit(struct resp_call *call, bool is_in_write)
{
    const struct resp_connection *c = call->connection;
    const struct resp_command *command = call->command;
    struct resp_reply *reply = call->reply;
    sdb_status status;
    uint64_t wait_ms;

    if (!command) {
        reply_unknown(call);
    } else if (!resp_arity_fits(command, call->count)) {
        (void)sdb__resp_wrong_arity(call);
    } else if (c->credential.role == SDB_ROLE_NONE && !(command->flags & RESP_NO_AUTH)) {
        (void)sdb__reply_error(reply, "NOAUTH Authentication required.");
    } else if (c->credential.role < SDB_ROLE_WRITE &&
               command->flags & (RESP_WRITE | RESP_PUBLISH)) {
        (void)sdb__reply_error(reply, "NOPERM the '%s' command needs a token with the write role",
                               command->name);
    } else if (c->credential.is_scoped && (status = sdb__resp_check_scope(call)) != SDB_OK) {
        (void)sdb__reply_error(reply, "%s %s", status == SDB_DENIED ? "NOPERM" : "ERR",
                               sdb_errmsg());
    } else if (!c->is_resp3 && resp_subscription_count(c) && !(command->flags & RESP_SUBSCRIBED)) {
        (void)sdb__reply_error(reply, "ERR Can't execute '%s': only (P)SUBSCRIBE / (P)UNSUBSCRIBE "
                               "/ PING / QUIT / RESET are allowed in this context", command->name);
    } else if (c->in_multi &&
               (command->flags & (RESP_SESSION | RESP_IMMEDIATE)) == RESP_SESSION) {
        (void)sdb__reply_error(reply, "ERR Command not allowed inside a transaction");
    } else if (c->in_multi && c->tracker && strcmp(command->name, "select") == 0) {
        (void)sdb__reply_error(reply, "ERR a client with tracking cannot SELECT inside MULTI");
    } else if (c->has_barrier_failed && !is_in_write && reads_current_keys(call)) {
        reply_unconfirmed(call);
    } else if ((wait_ms = sdb__auth_throttle(call->service->server, c->credential)) != 0) {
        (void)sdb__reply_error(reply, "ERR max_request_rate exceeded; retry in %llu ms",
                               (unsigned long long)wait_ms);
    } else {
        note_admitted(call);
        return true;
    }
    return false;
}

/* Parses the next request into the call. */
static sdb_status read_command(struct resp_call *call, const uint8_t *data, size_t size)
{
    struct resp_service *service = call->service;
    struct resp_connection *c = call->connection;
    bool is_anonymous = c->credential.role == SDB_ROLE_NONE;

    TRY(sdb__resp_parse(&service->request, &c->progress, data, size,
                        is_anonymous ? ANONYMOUS_REQUEST_MAX : service->max_request));
    call->args = service->request.args;
    call->count = service->request.count;
    call->command = call->count ? sdb__resp_resolve(call->args, call->count) : NULL;
    /* A web page can make a browser send an HTTP request whose body holds commands. */
    if (call->count && !call->command &&
        (sdb__resp_is_word(call->args[0], "post") || sdb__resp_is_word(call->args[0], "host:")))
        return FAIL(SDB_INVALID, "this port speaks the Redis protocol, not HTTP");
    return SDB_OK;
}

static bool asks_to_wait(struct resp_call *call)
{
    return call->command->flags & RESP_MAY_BLOCK && sdb__resp_blocks(call);
}

/* Answers a run of cached GETs, from the parsed command on. Returns the bytes consumed. */
static size_t run_cached_gets(struct resp_call *call, const uint8_t *data, size_t size)
{
    char value[RESP_CACHED_VALUE_MAX];
    size_t at = 0, count = 0, value_size = 0;
    sdb_status status;

    while (!needs_barrier(call, at) &&
           (status = sdb__resp_get_cached(call, value, &value_size)) != SDB_BUSY) {
        at += call->service->request.size;
        if (admit(call, false))
            (void)(status == SDB_OK ? sdb__reply_bulk(call->reply, (sdb_slice){value, value_size})
                                    : sdb__reply_null(call->reply));
        if (++count == BATCH_COMMANDS || call->reply->bytes.size >= RESP_BATCH_REPLY_BYTES ||
            at == size || read_command(call, data + at, size - at) != SDB_OK)
            break;
    }
    if (count) metric_add(&call->service->command_count, (int64_t)count);
    return at;
}

static bool uses_data(const struct resp_command *command)
{
    return command->flags & (RESP_READ | RESP_WRITE | RESP_INSPECTS);
}

/* Whether the parsed command, at offset `at` of the input, can join a write or a read before it. */
static bool can_join(struct resp_call *call, bool is_write, size_t at)
{
    const struct resp_command *command = call->command;

    if (!command || !uses_data(command) || asks_to_wait(call)) return false;
    if (is_write) return !(command->flags & (RESP_CURSOR | RESP_INSPECTS));
    return !(command->flags & RESP_WRITE) && !needs_barrier(call, at);
}

/* Submits the admitted command, and those that can follow it. Moves *used past them. */
static sdb_status submit_commands(struct resp_call *call, const uint8_t *data, size_t size,
                                  size_t *used)
{
    const bool is_write = call->command->flags & RESP_WRITE;
    const bool is_alone = is_write && call->command->flags & RESP_CURSOR;
    struct resp_connection *c = call->connection;
    size_t at = *used, count = 1;

    /* A command that is not admitted is left in the input, and gets its reply in its turn. */
    for (; !is_alone && at < size && count < BATCH_COMMANDS &&
           read_command(call, data + at, size - at) == SDB_OK && can_join(call, is_write, at) &&
           admit(call, is_write);
         count++)
        at += call->service->request.size;
    sdb__resp_truncate_reply(call->reply, 0);
    c->progress = (struct resp_progress){0};
    TRY(is_write ? sdb__resp_start_write(c, (sdb_slice){data, at}, false)
                 : sdb__resp_read_commands(c, (sdb_slice){data, at}));
    metric_add(&call->service->command_count, (int64_t)count - 1);
    *used = at;
    return SDB_OK;
}

static sdb_status run_without_data(struct resp_call *call)
{
    TRY(call->command->run(call));
    TRY(call->reply->status);
    if (!call->has_selected) return SDB_OK;
    return sdb__resp_select(call->connection, topic_text(call->space));
}

/* Returns the bytes consumed. */
static size_t run_one(struct resp_call *call, const uint8_t *data, size_t size)
{
    struct resp_connection *c = call->connection;
    const struct resp_command *command = call->command;
    size_t used = call->service->request.size;
    sdb_status status = SDB_OK;

    metric_add(&call->service->command_count, 1);
    if (!admit(call, false)) {
        c->multi_failed = c->in_multi;
        /* After a WATCH that failed, EXEC must fail too; and a failed EXEC ends its block. */
        if (c->has_barrier_failed && command && command->flags & RESP_MAY_READ) {
            c->watch_failed = true;
            if (!command->first_key) sdb__resp_discard(c);
        }
    } else if (c->in_multi && !(command->flags & RESP_IMMEDIATE)) {
        status = sdb__resp_queue(call, data, used);
    } else if (!uses_data(command)) {
        status = run_without_data(call);
    } else if (asks_to_wait(call)) {
        status = sdb__resp_start_blocking(call, (sdb_slice){data, used});
    } else {
        status = submit_commands(call, data, size, &used);
    }
    if (status == SDB_OK) status = call->reply->status;
    if (status == SDB_OK) return used;
    call->service->messages.size = 0;
    sdb__resp_truncate_reply(call->reply, 0);
    (void)sdb__resp_reply_failure(call->service, status);
    return used;
}

static void after_barrier(void *context, sdb_status status)
{
    struct resp_connection *c = context;

    c->has_barrier_failed = status != SDB_OK;
    sdb__resp_wake(c);
}

static void start_barrier(struct resp_connection *c, size_t input_size)
{
    c->is_waiting = true;
    c->confirmed_bytes = input_size;
    c->barrier = (struct durable_wait){.done = after_barrier, .context = c};
    sdb__read_barrier(c->service->server, &c->barrier);
}

/* Returns the bytes consumed. */
static size_t run_next(struct resp_call *call, const uint8_t *data, size_t size)
{
    struct resp_connection *c = call->connection;
    const sdb_status status = read_command(call, data, size);
    size_t used;

    if (status == SDB_END) return 0;
    if (status != SDB_OK) {
        (void)sdb__reply_error(call->reply, "ERR Protocol error: %s", sdb_errmsg());
        c->is_quitting = true;
        return size;
    }
    if (!call->count) return call->service->request.size;
    if (call->command) sdb__loop_label_callback(c->service->server->loop, call->command->name);
    if (needs_barrier(call, 0)) {
        start_barrier(c, size);
        return 0;
    }
    if (c->reply_mode == RESP_REPLY_SKIP) {
        c->reply_mode = RESP_REPLY_ON;
        size = call->service->request.size; /* so that no other command joins this one */
    }
    /* Tracking must register a key, and learn its expiry, before the read. */
    used = c->in_multi || c->tracker ? 0 : run_cached_gets(call, data, size);
    return used ? used : run_one(call, data, size);
}

size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size)
{
    struct resp_service *service = connection->service;
    struct resp_reply *reply = &service->reply;
    struct resp_call call = {.service = service, .connection = connection, .reply = reply};
    size_t used;

    sdb__resp_use_space(&call, resp_space_of(connection));
    call.has_selected = false;
    service->messages.size = 0;
    sdb__resp_truncate_reply(reply, 0);
    reply->is_resp3 = connection->is_resp3;
    connection->is_muted = connection->reply_mode != RESP_REPLY_ON;
    used = run_next(&call, data, size);
    connection->confirmed_bytes -= used < connection->confirmed_bytes ? used
                                                                      : connection->confirmed_bytes;
    if (!connection->confirmed_bytes) connection->has_barrier_failed = false;
    sdb__resp_send_reply(connection, reply);
    if (connection->tracker) sdb__tracking_flush(connection);
    if (service->messages.size)
        sdb__resp_deliver(service, (sdb_slice){service->messages.data, service->messages.size});
    return used;
}
