/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_run.c: admits commands and runs them in transactions.
 *
 * Pipelined reads share one transaction. If it fails, their input is still unconsumed, and each is
 * run again by itself. A command that writes, and the commands on keys that follow it, go to
 * resp_write.c. One command's failure never affects another.
 */
#include "engine/net/loop_threads.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp_command.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_slow_read.h"
#include "services/protocols/resp/resp_tracking.h"

enum {
    BATCH_COMMANDS = 1024,
    CONFLICT_ATTEMPTS = 100,
    ANONYMOUS_REQUEST_MAX = 16 * 1024,
    QUOTED_MAX = 128
};

static void call_init(struct resp_call *call, struct resp_connection *connection)
{
    struct resp_service *service = connection->service;

    call->service = service;
    call->connection = connection;
    call->reply = &service->reply;
    call->txn_flags = SDB_TXN_READ;
    call->txn = NULL;
    sdb__resp_use_space(call, connection->space ? connection->space : service->keyspace);
    call->has_selected = false;
    service->messages.size = 0;
}

/* Ends the transaction. If `status` is SDB_OK, a SELECT in it takes effect. */
static sdb_status call_finish(struct resp_call *call, sdb_status status)
{
    if (status == SDB_OK) status = call->reply->status;
    if (status == SDB_OK && call->has_selected)
        status = sdb__resp_select(call->connection, (sdb_slice){call->space, strlen(call->space)});
    sdb_txn_abort(call->txn);
    call->txn = NULL;
    call->has_selected = false;
    if (status == SDB_OK) return SDB_OK;
    call->service->messages.size = 0;
    /* A keyspace that is created or dropped during the transaction reports SDB_NOTFOUND. */
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace was dropped") : status;
}

void sdb__resp_truncate_reply(struct resp_reply *reply, size_t size)
{
    reply->bytes.size = size;
    reply->status = SDB_OK;
}

sdb_status sdb__resp_read(struct resp_call *call, sdb_status (*fn)(struct resp_call *call))
{
    size_t reply_size = call->reply->bytes.size;
    sdb_status status = SDB_CONFLICT;

    for (int attempt = 0; attempt < CONFLICT_ATTEMPTS && status == SDB_CONFLICT; attempt++) {
        call_init(call, call->connection);
        status = call_finish(call, fn(call));
        if (status != SDB_OK) sdb__resp_truncate_reply(call->reply, reply_size);
    }
    return status;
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

    if ((c->reads_stale && !sdb__server_is_joining(call->service->server)) ||
        c->credential.role == SDB_ROLE_NONE || !sdb__server_needs_barrier(call->service->server))
        return false;
    if (c->in_multi) return flags & RESP_MAY_READ && !c->queued_writes;
    return flags & (RESP_READ | RESP_MAY_READ) && !(flags & RESP_WRITE);
}

/* A barrier does no harm, so a token that is not in memory gets one without a look at the disk. */
static bool token_may_lag(sdb_server *server, sdb_slice text)
{
    bool may_lag;

    sdb__reads_try(server, NULL);
    may_lag = sdb__auth_may_lag(server, text.data, text.size) || sdb__reads_are_void();
    sdb__reads_finish(server);
    return may_lag;
}

/* Whether the parsed command, at offset `at` of the input, must first wait for a read barrier. */
static bool needs_barrier(const struct resp_call *call, size_t at)
{
    if (!call->command || !sdb__server_needs_barrier(call->service->server) ||
        at + call->service->request.size <= call->connection->confirmed_bytes)
        return false;
    for (size_t i = 1; call->command->flags & RESP_NO_AUTH && i < call->count; i++)
        if (token_may_lag(call->service->server, call->args[i])) return true;
    return reads_current_keys(call);
}

static void note_read_key(struct resp_call *call, sdb_slice key)
{
    const struct credential credential = call->connection->credential;
    const struct scope_need need = {SCOPE_KEYSPACE, scope_name(call->space), .prefix = key};

    /* A script may declare any key, and its client must not learn when that one changes. */
    if (credential.is_scoped && call->command->flags & RESP_SCRIPT &&
        sdb__auth_require(call->service->server, credential, need) != SDB_OK)
        return;
    if (call->service->eviction) sdb__eviction_note_read(call, key);
    if (call->connection->tracker) sdb__tracking_note_read(call, key);
}

static void note_admitted(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    struct resp_keys keys;

    c->last_command = call->command;
    c->active_ns = sdb__loop_now_ns(call->service->server->loop);
    if (!c->tracker && !call->service->eviction) return;
    if (call->command->flags & (RESP_READ | RESP_SCRIPT) && sdb__resp_find_keys(call, &keys)) {
        for (size_t i = keys.first; i < keys.end && i < RESP_LOOP_ARGS; i += keys.step)
            note_read_key(call, call->args[i]);
        if (c->tracker && keys.end > RESP_LOOP_ARGS) sdb__tracking_note_long_read(call);
    }
    if (c->tracker) sdb__tracking_note_command(call);
}

/* Returns 0, or the milliseconds after which the token's rate allows another command. */
static uint64_t charge_command(struct resp_connection *c)
{
    if (!c->prepaid) return sdb__auth_throttle(c->service->server, c->credential);
    c->prepaid--;
    return 0;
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
        (void)sdb__reply_error(reply, "TRYAGAIN the cluster has no quorum that confirms this "
                                      "read; READONLY allows stale reads");
    } else if ((wait_ms = charge_command(call->connection)) != 0) {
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
    call->command = call->count ? sdb__resp_resolve(service, call->args, call->count) : NULL;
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

static bool is_plain_read(struct resp_call *call)
{
    return call->command && !(call->command->flags & (RESP_SESSION | RESP_WRITE)) &&
           call->count <= RESP_LOOP_ARGS && !asks_to_wait(call);
}

/* Runs the parsed command and those that follow it. Returns the bytes consumed, or 0 on failure. */
static size_t run_reads(struct resp_call *call, const uint8_t *data, size_t size)
{
    size_t at = 0, count = 0, admitted = 0;
    sdb_status status = SDB_OK;

    sdb__reads_begin(call->service->server, RESP_LOOP_LEAVES + 2);
    do {
        at += call->service->request.size;
        count++;
        if (count > 1) sdb__reads_allow(call->service->server, 2);
        if (!admit(call, false)) continue;
        admitted++;
        status = call->command->run(call);
    } while (status == SDB_OK && count < BATCH_COMMANDS &&
             call->reply->bytes.size < RESP_BATCH_REPLY_BYTES &&
             read_command(call, data + at, size - at) == SDB_OK && is_plain_read(call) &&
             !needs_barrier(call, at));
    if (sdb__reads_end(call->service->server) != READS_DONE) status = SDB_BUSY;
    if (call_finish(call, status) == SDB_OK) {
        metric_add(&call->service->command_count, (int64_t)count);
        return at;
    }
    sdb__resp_truncate_reply(call->reply, 0);
    call->connection->progress = (struct resp_progress){0};
    call->connection->unbatched = count;
    call->connection->prepaid += admitted;
    return 0;
}

static bool joins_write(struct resp_call *call)
{
    return call->command && call->command->flags & (RESP_READ | RESP_WRITE) &&
           !(call->command->flags & RESP_CURSOR) && !asks_to_wait(call);
}

/* A command whose token is not in memory is not admitted here, and waits for it in its turn. */
static bool admit_to_write(struct resp_call *call)
{
    bool is_admitted;

    if (!call->connection->credential.is_scoped) return admit(call, true);
    sdb__reads_begin(call->service->server, 0);
    is_admitted = admit(call, true);
    if (sdb__reads_end(call->service->server) == READS_DONE) return is_admitted;
    call->connection->prepaid += is_admitted;
    return false;
}

/* Submits the admitted command, and those that can follow it. Moves *used past them. */
static sdb_status start_write(struct resp_call *call, const uint8_t *data, size_t size,
                              size_t *used)
{
    const bool is_alone = call->command->flags & RESP_CURSOR;
    size_t at = *used, count = 1;

    /* A command that is not admitted is left in the input, and gets its reply in its turn. */
    for (; !is_alone && at < size && count < BATCH_COMMANDS &&
           read_command(call, data + at, size - at) == SDB_OK && joins_write(call) &&
           admit_to_write(call);
         count++)
        at += call->service->request.size;
    sdb__resp_truncate_reply(call->reply, 0);
    call->connection->progress = (struct resp_progress){0};
    TRY(sdb__resp_start_write(call->connection, (sdb_slice){data, at}, false));
    metric_add(&call->service->command_count, (int64_t)count - 1);
    *used = at;
    return SDB_OK;
}

static void resume_connection(void *connection)
{
    sdb__resp_wake(connection);
}

/* A command that would wait for data gets no reply yet, and stays in the input. */
static sdb_status try_command(struct resp_call *call, sdb_status (*run)(struct resp_call *call),
                              size_t *used)
{
    sdb_server *server = call->service->server;
    struct resp_connection *c = call->connection;
    sdb_status status;

    sdb__reads_try(server, c);
    status = run(call);
    if (c->is_waiting) {
        sdb__reads_finish(server);
    } else if (sdb__reads_postpone(server, resume_connection, c)) {
        sdb__resp_truncate_reply(call->reply, 0);
        call->service->messages.size = 0;
        metric_add(&call->service->command_count, -1);
        c->prepaid++;
        c->is_waiting = true;
        *used = 0;
        return SDB_OK;
    }
    return status;
}

/* Returns false if the command stays in the input until its token's scope has been fetched. */
static bool try_admission(struct resp_call *call, bool *out_is_admitted)
{
    struct resp_connection *c = call->connection;
    const bool reads_token = c->credential.is_scoped;

    if (reads_token) sdb__reads_try(c->service->server, &c->credential);
    *out_is_admitted = admit(call, false);
    if (!reads_token || !sdb__reads_postpone(c->service->server, resume_connection, c)) return true;
    sdb__resp_truncate_reply(call->reply, 0);
    c->prepaid += *out_is_admitted;
    c->is_waiting = true;
    return false;
}

/* Returns the bytes consumed. */
static size_t run_one(struct resp_call *call, const uint8_t *data, size_t size)
{
    struct resp_connection *c = call->connection;
    const struct resp_command *command = call->command;
    size_t used = call->service->request.size;
    sdb_status status = SDB_OK;
    bool is_admitted;

    if (!try_admission(call, &is_admitted)) return 0;
    metric_add(&call->service->command_count, 1);
    if (!is_admitted) {
        c->multi_failed = c->in_multi;
        /* After a WATCH that failed, EXEC must fail too; and a failed EXEC ends its block. */
        if (c->has_barrier_failed && command && command->flags & RESP_MAY_READ) {
            c->watch_failed = true;
            if (!command->first_key) sdb__resp_discard(c);
        }
    } else if (c->in_multi && !(command->flags & RESP_IMMEDIATE)) {
        status = sdb__resp_queue(call, data, used);
    } else if (command->flags & RESP_SESSION) {
        status = try_command(call, command->run, &used);
    } else if (asks_to_wait(call)) {
        status = try_command(call, sdb__resp_start_blocking, &used);
    } else if (command->flags & RESP_WRITE) {
        status = start_write(call, data, size, &used);
    } else {
        status = sdb__resp_read_or_postpone(call, (sdb_slice){data, used});
    }
    if (status == SDB_OK) status = call->reply->status;
    if (status == SDB_OK) return used;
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

    for (;;) {
        sdb_status status;
        size_t used;

        call_init(call, c);
        status = read_command(call, data, size);
        if (status == SDB_END) return 0;
        if (status != SDB_OK) {
            (void)sdb__reply_error(call->reply, "ERR Protocol error: %s", sdb_errmsg());
            c->is_quitting = true;
            return size;
        }
        if (call->command) sdb__loop_label_callback(c->service->server->loop, call->command->name);
        if (needs_barrier(call, 0)) {
            start_barrier(c, size);
            return 0;
        }
        if (c->in_multi || c->unbatched || !is_plain_read(call)) {
            if (c->unbatched) c->unbatched--;
            return call->count ? run_one(call, data, size) : call->service->request.size;
        }
        used = run_reads(call, data, size);
        if (used) return used;
    }
}

size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size)
{
    struct resp_service *service = connection->service;
    struct resp_reply *reply = &service->reply;
    struct resp_call call = {.connection = connection};
    size_t used;

    sdb__resp_truncate_reply(reply, 0);
    reply->is_resp3 = connection->is_resp3;
    used = run_next(&call, data, size);
    connection->confirmed_bytes -= used < connection->confirmed_bytes ? used
                                                                      : connection->confirmed_bytes;
    if (!connection->confirmed_bytes) connection->has_barrier_failed = false;
    /* Without a reply, the client would take the next one for it. */
    if (reply->status != SDB_OK) connection->is_quitting = true;
    else if (reply->bytes.size)
        sdb__stream_write(connection->stream, reply->bytes.data, reply->bytes.size);
    if (connection->tracker) sdb__tracking_flush(connection);
    if (service->messages.size)
        sdb__resp_deliver(service, (sdb_slice){service->messages.data, service->messages.size});
    return used;
}
