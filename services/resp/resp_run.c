/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_run.c: admits commands and runs them in transactions.
 *
 * Pipelined commands share one transaction, and their replies are queued only after it commits. If
 * the batch fails, its input is still unconsumed, and each of its commands is run again in a
 * transaction of its own. One command's failure therefore never affects another.
 */
#include "services/core/log.h"
#include "services/resp/resp.h"

enum {
    BATCH_COMMANDS = 256,
    BATCH_REPLY_BYTES = 256 * 1024,
    CONFLICT_ATTEMPTS = 100,
    ANONYMOUS_REQUEST_MAX = 16 * 1024,
    QUOTED_MAX = 128
};

static void call_init(struct resp_call *call, struct resp_connection *connection,
                      unsigned txn_flags)
{
    struct resp_service *service = connection->service;

    call->service = service;
    call->connection = connection;
    call->reply = &service->reply;
    call->txn_flags = txn_flags;
    call->txn = NULL;
    call->has_written = false;
    sdb__resp_use_space(call, connection->space ? connection->space : service->keyspace);
    call->has_selected = false;
    service->messages.size = 0;
}

/* Commits if `status` is SDB_OK, and aborts otherwise. */
static sdb_status call_finish(struct resp_call *call, sdb_status status)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    char *space = NULL;

    if (status == SDB_OK) status = call->reply->status;
    if (status == SDB_OK && call->has_selected) {
        space = sdb__mem_strdup(allocator, call->space);
        if (!space) status = FAIL(SDB_NOMEM, "out of memory for a keyspace name");
    }
    if (status == SDB_OK && call->has_written) {
        sdb_txn_set_durability(call->txn, SDB_DURABILITY_NONE);
        status = sdb_txn_commit(call->txn);
    } else {
        sdb_txn_abort(call->txn);
    }
    call->txn = NULL;
    call->has_selected = false;
    if (status != SDB_OK) {
        sdb__mem_free(allocator, space);
        call->has_written = false;
        call->service->messages.size = 0;
        /* A keyspace that is dropped during the transaction reports SDB_NOTFOUND. */
        return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace was dropped") : status;
    }
    if (space) {
        sdb__mem_free(allocator, call->connection->space);
        call->connection->space = space;
    }
    return SDB_OK;
}

static void truncate_reply(struct resp_reply *reply, size_t size)
{
    reply->bytes.size = size;
    reply->status = SDB_OK;
}

sdb_status sdb__resp_transact(struct resp_call *call, unsigned txn_flags,
                              sdb_status (*fn)(struct resp_call *call))
{
    size_t reply_size = call->reply->bytes.size;
    sdb_status status = SDB_CONFLICT;

    for (int attempt = 0; attempt < CONFLICT_ATTEMPTS && status == SDB_CONFLICT; attempt++) {
        call_init(call, call->connection, txn_flags);
        status = call_finish(call, fn(call));
        if (status != SDB_OK) truncate_reply(call->reply, reply_size);
    }
    return status;
}

/* Replaces the reply with the error of a failed command. */
static void reply_failure(struct resp_call *call, sdb_status status)
{
    const char *code = status == SDB_CONFLICT   ? "TRYAGAIN"
                       : status == SDB_READONLY ? "READONLY"
                       : status == SDB_NOMEM    ? "OOM"
                                                : "ERR";

    if (status == SDB_IO || status == SDB_CORRUPT || status == SDB_FULL)
        SERVER_LOG(call->service->server, LEVEL_ERROR, "Redis command failed",
                   LOG_TEXT("error", sdb_errmsg()));
    truncate_reply(call->reply, 0);
    (void)sdb__reply_error(call->reply, "%s %s", code, sdb_errmsg());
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

/* Returns whether the command may run. If it may not, the reply says why. */
static bool admit(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;
    const struct resp_command *command = call->command;
    struct resp_reply *reply = call->reply;
    uint64_t wait_ms;

    if (!command) {
        reply_unknown(call);
    } else if (command->arity < 0 ? call->count < (size_t)-command->arity
                                  : call->count != (size_t)command->arity) {
        (void)sdb__resp_wrong_arity(call);
    } else if (c->credential.role == SDB_ROLE_NONE && !(command->flags & RESP_NO_AUTH)) {
        (void)sdb__reply_error(reply, "NOAUTH Authentication required.");
    } else if (c->credential.role < SDB_ROLE_WRITE &&
               command->flags & (RESP_WRITE | RESP_PUBLISH)) {
        (void)sdb__reply_error(reply, "NOPERM the '%s' command needs a token with the write role",
                               command->name);
    } else if (!c->is_resp3 && resp_subscription_count(c) && !(command->flags & RESP_SUBSCRIBED)) {
        (void)sdb__reply_error(reply, "ERR Can't execute '%s': only (P)SUBSCRIBE / (P)UNSUBSCRIBE "
                               "/ PING / QUIT / RESET are allowed in this context", command->name);
    } else if (c->in_multi &&
               (command->flags & (RESP_SESSION | RESP_IMMEDIATE)) == RESP_SESSION) {
        (void)sdb__reply_error(reply, "ERR Command not allowed inside a transaction");
    } else if ((wait_ms = sdb__auth_throttle(call->service->server, c->credential)) != 0) {
        (void)sdb__reply_error(reply, "ERR max_request_rate exceeded; retry in %llu ms",
                               (unsigned long long)wait_ms);
    } else {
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
    call->command = call->count ? sdb__resp_find_command(service, call->args[0]) : NULL;
    /* A web page can make a browser send an HTTP request whose body holds commands. */
    if (call->count && !call->command &&
        (sdb__resp_is_word(call->args[0], "post") || sdb__resp_is_word(call->args[0], "host:")))
        return FAIL(SDB_INVALID, "this port speaks the Redis protocol, not HTTP");
    return SDB_OK;
}

static unsigned txn_flags_of(const struct resp_command *command)
{
    return command->flags & RESP_WRITE ? SDB_TXN_WRITE : SDB_TXN_READ;
}

static bool can_batch(const struct resp_call *call)
{
    return call->command && !(call->command->flags & RESP_SESSION);
}

/* Runs the parsed command and those that follow it. Returns the bytes consumed, or 0 on failure. */
static size_t run_batch(struct resp_call *call, const uint8_t *data, size_t size)
{
    size_t at = 0, count = 0;
    sdb_status status = SDB_OK;

    call->txn_flags = txn_flags_of(call->command);
    do {
        at += call->service->request.size;
        count++;
        if (admit(call)) status = call->command->run(call);
    } while (status == SDB_OK && count < BATCH_COMMANDS &&
             call->reply->bytes.size < BATCH_REPLY_BYTES &&
             read_command(call, data + at, size - at) == SDB_OK && can_batch(call) &&
             txn_flags_of(call->command) <= call->txn_flags);
    if (call_finish(call, status) == SDB_OK) {
        metric_add(&call->service->command_count, (int64_t)count);
        return at;
    }
    truncate_reply(call->reply, 0);
    call->connection->progress = (struct resp_progress){0};
    call->connection->unbatched = count;
    return 0;
}

static void run_alone(struct resp_call *call, const uint8_t *request, size_t size)
{
    struct resp_connection *c = call->connection;
    const struct resp_command *command = call->command;
    sdb_status status = SDB_OK;

    metric_add(&call->service->command_count, 1);
    if (!admit(call)) c->multi_failed = c->in_multi;
    else if (c->in_multi && !(command->flags & RESP_IMMEDIATE))
        status = sdb__resp_queue(call, request, size);
    else if (command->flags & RESP_SESSION) status = command->run(call);
    else status = sdb__resp_transact(call, txn_flags_of(command), command->run);
    if (status == SDB_OK) status = call->reply->status;
    if (status != SDB_OK) reply_failure(call, status);
}

/* Returns the bytes consumed. */
static size_t run_next(struct resp_call *call, const uint8_t *data, size_t size)
{
    struct resp_connection *c = call->connection;

    for (;;) {
        sdb_status status;
        size_t used;

        call_init(call, c, SDB_TXN_READ);
        status = read_command(call, data, size);
        if (status == SDB_END) return 0;
        if (status != SDB_OK) {
            (void)sdb__reply_error(call->reply, "ERR Protocol error: %s", sdb_errmsg());
            c->is_quitting = true;
            return size;
        }
        if (c->in_multi || c->unbatched || !can_batch(call)) {
            used = call->service->request.size;
            if (c->unbatched) c->unbatched--;
            if (call->count) run_alone(call, data, used);
            return used;
        }
        used = run_batch(call, data, size);
        if (used) return used;
    }
}

size_t sdb__resp_run(struct resp_connection *connection, const uint8_t *data, size_t size,
                     bool *out_has_written)
{
    struct resp_service *service = connection->service;
    struct resp_reply *reply = &service->reply;
    struct resp_call call = {.connection = connection};
    size_t used;

    truncate_reply(reply, 0);
    reply->is_resp3 = connection->is_resp3;
    used = run_next(&call, data, size);
    *out_has_written |= call.has_written;
    /* Without a reply, the client would take the next one for it. */
    if (reply->status != SDB_OK) connection->is_quitting = true;
    else if (reply->bytes.size)
        sdb__stream_write(connection->stream, reply->bytes.data, reply->bytes.size);
    if (service->messages.size) sdb__resp_deliver(service);
    return used;
}
