/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_write.c: runs commands that change keys, in a write batch of this server or of the leader.
 *
 * A write is a MULTI block or a run of pipelined commands that were already admitted. It is kept as
 * one self-contained message, so it can outlive its connection and can be sent to the leader:
 *
 *     message:  version u8, flags u8, keyspace size u8, watches size u32, keyspace, watches,
 *               commands
 *     result:   status i32, bytes of commands that ran u32, keyspace size u8, published size u32,
 *               keyspace, replies, published messages
 *
 * The message of a scoped token has version 2, and its watches begin with the token's id as a u64.
 * A blocking command has the flag IS_BLOCKING, and runs only if its sender still waits for it.
 * After its first attempt it also has HAS_WAITED, and needs a confirmation as other waits do.
 * A result with a failed status has the error message in place of the replies. Pipelined commands
 * stop when their replies are large or they have taken long, and the rest is submitted when the
 * client has read the replies.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "services/core/leadership.h"
#include "services/protocols/resp/resp_read.h"
#include "services/protocols/resp/resp_snapshot.h"
#include "services/protocols/resp/resp_tracking.h"

#define PEER_PATH "/peer/resp"

enum { MESSAGE_VERSION = 1, SCOPED_VERSION = 2, MESSAGE_HEAD = 7, TOKEN_ID_SIZE = 8 };
enum { RESULT_HEAD = 13 };
enum { IS_RESP3 = 1, IS_BLOCK = 2, IS_BLOCKING = 4, HAS_WAITED = 8 };

struct resp_write {
    struct resp_service *service;
    struct resp_connection *connection; /* NULL if another node has sent the message */
    struct api_request *request;        /* of that node */
    struct server_write local;
    struct leader_call remote;

    struct credential credential;
    sdb_slice watches, commands; /* in `message` */
    bool has_killed_script; /* so it must not run again */
    bool is_abandoned;      /* as of the start of its attempt */
    size_t max_reply;       /* a larger one is undone with SDB_END, until its path is confirmed */
    struct buffer result;
    size_t size;
    uint8_t message[];
};

static void free_write(struct resp_write *write)
{
    const sdb_allocator *allocator = write->service->server->allocator;

    sdb__buffer_done(allocator, &write->result);
    sdb__mem_free(allocator, write);
}

static sdb_status locate_parts(struct resp_write *write)
{
    const uint8_t *message = write->message;
    size_t watches_at, watches_size;

    if (write->size < MESSAGE_HEAD ||
        (message[0] != MESSAGE_VERSION && message[0] != SCOPED_VERSION))
        return FAIL(SDB_INVALID, "the leader does not understand this version of a Redis write");
    watches_at = MESSAGE_HEAD + (size_t)message[2];
    watches_size = get_u32(message + 3);
    if (watches_at > write->size || watches_size > write->size - watches_at ||
        (message[0] == SCOPED_VERSION && watches_size < TOKEN_ID_SIZE) ||
        !sdb__resp_is_space_name((sdb_slice){message + MESSAGE_HEAD, message[2]}))
        return FAIL(SDB_INVALID, "a forwarded Redis write is malformed");
    if (message[0] == SCOPED_VERSION) {
        write->credential =
            (struct credential){SDB_ROLE_WRITE, get_u64(message + watches_at), true};
        watches_at += TOKEN_ID_SIZE;
        watches_size -= TOKEN_ID_SIZE;
    }
    write->watches = (sdb_slice){message + watches_at, watches_size};
    write->commands = (sdb_slice){message + watches_at + watches_size,
                                  write->size - watches_at - watches_size};
    return SDB_OK;
}

/* ---- on the writer ------------------------------------------------------------------------ */

static sdb_status set_result(struct resp_write *write, sdb_status status, size_t used,
                             const char *space, sdb_slice text)
{
    const size_t space_size = strlen(space), size = RESULT_HEAD + space_size + text.size;
    uint8_t *to;

    write->result.size = 0;
    if (sdb__buffer_reserve(write->service->server->allocator, &write->result, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a reply");
    to = write->result.data;
    put_u32(to, (uint32_t)status);
    put_u32(to + 4, (uint32_t)used);
    to[8] = (uint8_t)space_size;
    put_u32(to + 9, 0);
    to = mempcpy(to + RESULT_HEAD, space, space_size);
    if (text.size) memcpy(to, text.data, text.size);
    write->result.size = size;
    return SDB_OK;
}

static sdb_status run_write_commands(struct resp_write *write, struct resp_call *call)
{
    struct resp_service *writer = call->service;
    const bool is_block = write->message[1] & IS_BLOCK;
    size_t used = write->commands.size;

    TRY(sdb__resp_begin_write(call));
    memcpy(call->space, write->message + MESSAGE_HEAD, write->message[2]);
    call->reply->is_resp3 = writer->stand_in.is_resp3 = write->message[1] & IS_RESP3;
    writer->stand_in.credential = write->credential;
    if (!is_block) TRY(sdb__resp_run_pipeline(call, write->commands, &used));
    else if (write->connection && write->connection->watch_failed)
        TRY(sdb__reply_null_array(call->reply));
    else TRY(sdb__resp_run_block(call, write->watches, write->commands));
    if (call->reply->bytes.size > write->max_reply) return SDB_END;
    TRY(set_result(write, SDB_OK, used, call->has_selected ? call->space : "",
                   resp_bytes_of(&call->reply->bytes)));
    put_u32(write->result.data + 9, (uint32_t)writer->messages.size);
    if (sdb__buffer_append(writer->server->allocator, &write->result, writer->messages.data,
                           writer->messages.size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a message");
    /* A block's own changes must not fail it if its batch runs again. */
    return sdb__resp_fail_watchers(writer, is_block ? write->connection : NULL);
}

static sdb_status run_write(void *context, sdb_txn *txn)
{
    struct resp_write *write = context;
    struct resp_service *writer = write->service->writer;
    struct resp_call call = sdb__resp_begin_call(writer, txn);
    const size_t invalidated = writer->invalidated.size;
    sdb_status status;

    if (write->has_killed_script)
        return FAIL(SDB_CANCELLED, "a script was killed, and the commands that were pipelined with "
                                   "it have changed nothing");
    if (write->connection && write->connection->is_revoked)
        return FAIL(SDB_DENIED, "the token was revoked");
    if (write->is_abandoned) return FAIL(SDB_CANCELLED, "the client has left");
    writer->sender = write->connection;
    status = run_write_commands(write, &call);
    writer->sender = NULL;
    if (status != SDB_OK) writer->invalidated.size = invalidated;
    write->has_killed_script = writer->has_killed_script;
    sdb__resp_drop_snapshot(writer);
    sdb__resp_trim_scratch(writer, RESP_SCRATCH_KEPT_BYTES);
    return status;
}

static bool check_abandoned(void *context)
{
    struct resp_write *write = context;

    write->is_abandoned = write->message[1] & IS_BLOCKING &&
                          (write->request ? sdb__http_client_has_left(write->request->http)
                                          : sdb__resp_is_abandoned(write->connection));
    return write->is_abandoned;
}

static void prepare_resp_write(void *context)
{
    (void)check_abandoned(context);
    sdb__resp_before_write(((struct resp_write *)context)->service);
}

/* ---- on the node that has the connection -------------------------------------------------- */

/*
 * Returns 0 if the connection must close instead. Libraries take an error from a script for the
 * script's failure, and only a lost connection for an unknown outcome.
 */
static size_t count_replies(struct resp_write *write, bool is_in_doubt)
{
    struct resp_call call = {.service = write->service};
    size_t count = 0;

    for (size_t at = 0; at < write->commands.size; at += write->service->request.size, count++)
        if (sdb__resp_load_command(&call, write->commands, at) != SDB_OK ||
            (is_in_doubt && call.command->flags & RESP_SCRIPT))
            return 0;
    return write->message[1] & IS_BLOCK ? 1 : count;
}

/* Answers every command of the write with the error. */
static void report_failure(struct resp_write *write, sdb_status status)
{
    struct resp_reply *reply = &write->service->reply;
    struct net_stream *stream = write->connection->stream;
    size_t count;

    sdb__resp_truncate_reply(reply, 0);
    (void)sdb__resp_reply_failure(write->service, status);
    (void)sdb__resp_keeps_blocking(write->connection, topic_text(""));
    count = count_replies(write, status == SDB_IN_DOUBT);
    write->commands.size = 0;
    if (!stream) return;
    if (!count || reply->status != SDB_OK || status == SDB_IO) sdb__stream_abort(stream);
    while (count--) sdb__resp_send_bytes(write->connection, resp_bytes_of(&reply->bytes));
}

/* Sends the replies and messages, and removes the commands that they answer from the message. */
static sdb_status take_result(struct resp_write *write, sdb_slice result)
{
    struct resp_connection *c = write->connection;
    const uint8_t *bytes = result.data;
    uint8_t *commands = write->message + write->size - write->commands.size;
    const size_t text_at = result.size < RESULT_HEAD ? SIZE_MAX : RESULT_HEAD + (size_t)bytes[8];
    size_t used, text_end;

    if (text_at > result.size || get_u32(bytes + 4) > write->commands.size ||
        get_u32(bytes + 9) > result.size - text_at)
        return FAIL(SDB_IN_DOUBT, "the leader's reply is malformed");
    if (get_u32(bytes))
        return FAIL((sdb_status)(int32_t)get_u32(bytes), "%.*s", (int)(result.size - text_at),
                    (const char *)bytes + text_at);
    used = get_u32(bytes + 4);
    if (!used) return FAIL(SDB_IN_DOUBT, "the leader's reply answers no command");
    write->size -= used;
    write->commands.size -= used;
    memmove(commands, commands + used, write->commands.size);
    text_end = result.size - get_u32(bytes + 9);
    if (sdb__resp_keeps_blocking(c, (sdb_slice){bytes + text_at, text_end - text_at}))
        return SDB_OK;
    sdb__resp_send_bytes(c, (sdb_slice){bytes + text_at, text_end - text_at});
    sdb__resp_deliver(write->service, (sdb_slice){bytes + text_end, result.size - text_end});
    if (!c->stream) return SDB_OK;
    if (bytes[8] && sdb__resp_select(c, (sdb_slice){bytes + RESULT_HEAD, bytes[8]}) != SDB_OK)
        c->is_quitting = true;
    return SDB_OK;
}

static void finish_write(void *context, sdb_status status, sdb_slice result)
{
    struct resp_write *write = context;
    struct resp_connection *c = write->connection;

    if (status != SDB_OK && write->is_abandoned) {
        sdb__resp_drop_write(c);
        sdb__resp_unblock(c);
        return;
    }
    if (status == SDB_OK) status = take_result(write, result);
    if (status != SDB_OK) report_failure(write, status);
    if (write->message[1] & IS_BLOCK) sdb__resp_discard(c);
    if (!write->commands.size) sdb__resp_drop_write(c);
    if (c->blocked) sdb__timer_start(c->service->server->loop, &c->service->block_timer, 0);
    else sdb__resp_wake(c);
}

static void after_local_write(void *context, sdb_status status)
{
    struct resp_write *write = context;
    sdb_server *server = write->service->server;

    ASIDE((sdb__resp_after_write(write->service, &write->local), SDB_OK));
    if (status == SDB_READONLY && sdb__server_forwards(server)) {
        write->remote.body = (sdb_slice){write->message, write->size};
        status = sdb__leader_call(server, &write->remote);
        if (status == SDB_OK) return;
    }
    finish_write(write, status, (sdb_slice){write->result.data, write->result.size});
}

static void after_remote_write(void *context, sdb_status status, sdb_slice result)
{
    struct resp_write *write = context;

    if (status == SDB_READONLY)
        sdb__write_submit(write->service->server, &write->local);
    else
        finish_write(write, status, result);
}

void sdb__resp_continue_write(struct resp_connection *connection)
{
    connection->is_waiting = true;
    connection->write->remote.deadline_ns = 0;
    connection->write->has_killed_script = false;
    sdb__write_submit(connection->service->server, &connection->write->local);
}

void sdb__resp_drop_write(struct resp_connection *connection)
{
    if (connection->write) free_write(connection->write);
    connection->write = NULL;
}

static struct resp_write *new_write(struct resp_service *service, size_t size,
                                    void (*done)(void *context, sdb_status status))
{
    struct resp_write *write = sdb__mem_alloc(service->server->allocator, sizeof *write + size);

    if (!write) return NULL;
    *write = (struct resp_write){
        .service = service,
        .local = {.prepare = prepare_resp_write, .run = run_write, .done = done, .context = write},
        .remote = {.path = PEER_PATH, .done = after_remote_write, .is_abandoned = check_abandoned,
                   .context = write},
        .max_reply = SIZE_MAX,
        .size = size};
    return write;
}

static void write_after_lookups(struct resp_read *read, sdb_status status)
{
    struct resp_connection *c = read->connection;

    (void)status; /* keys that it could not look up have been invalidated */
    sdb__resp_drop_read(c);
    sdb__resp_continue_write(c);
}

/* The write may run on another node, so tracking looks up the keys that it reads before. */
static sdb_status submit_first(struct resp_connection *c)
{
    static const struct resp_read_steps lookups = {NULL, write_after_lookups};
    const sdb_slice none = {NULL, 0};
    sdb_status status = SDB_OK;

    if (sdb__tracking_has_new_keys(c)) status = sdb__resp_start_read(c, &lookups, none, none);
    else sdb__resp_continue_write(c);
    if (status != SDB_OK) sdb__resp_drop_write(c);
    return status;
}

sdb_status sdb__resp_start_write(struct resp_connection *connection, sdb_slice commands,
                                 bool is_block)
{
    const char *space = resp_space_of(connection);
    const size_t space_size = strlen(space), watches_size = is_block ? connection->watches.size : 0;
    const size_t token_size = connection->credential.is_scoped ? TOKEN_ID_SIZE : 0;
    struct resp_write *write = new_write(
        connection->service, MESSAGE_HEAD + space_size + token_size + watches_size + commands.size,
        after_local_write);
    uint8_t *to;

    if (!write) return FAIL(SDB_NOMEM, "out of memory for a command");
    to = write->message;
    *to++ = token_size ? SCOPED_VERSION : MESSAGE_VERSION;
    *to++ = (uint8_t)((connection->is_resp3 ? IS_RESP3 : 0) | (is_block ? IS_BLOCK : 0) |
                      (connection->blocked ? IS_BLOCKING : 0) |
                      (sdb__resp_has_waited(connection) ? HAS_WAITED : 0));
    *to++ = (uint8_t)space_size;
    put_u32(to, (uint32_t)(token_size + watches_size));
    to = mempcpy(to + 4, space, space_size);
    if (token_size) put_u64(to, connection->credential.token_id);
    to += token_size;
    if (watches_size) memcpy(to, connection->watches.data, watches_size);
    memcpy(to + watches_size, commands.data, commands.size);
    write->watches = (sdb_slice){to, watches_size};
    write->commands = (sdb_slice){to + watches_size, commands.size};
    write->credential = connection->credential;
    write->connection = connection;
    connection->write = write;
    connection->confirmed_bytes = 0; /* later reads must see this write */
    return submit_first(connection);
}

/* ---- on the leader, for another node ------------------------------------------------------ */

static void reply_to_peer(struct resp_write *write, sdb_status status)
{
    const char *message = sdb_errmsg();

    if (status == SDB_READONLY || write->is_abandoned) /* a sender that was only slow retries */
        sdb__api_reroute(write->request);
    else if (status != SDB_OK &&
             set_result(write, status, 0, "", (sdb_slice){message, strlen(message)}) != SDB_OK)
        sdb__http_abort(write->request->http);
    else
        sdb__http_reply(write->request->http, 200, NULL, write->result.data, write->result.size);
    free_write(write);
}

static void submit_confirmed(struct http_request *http, enum http_event event)
{
    const struct api_request *request = http->user;
    struct resp_write *write = request->user;

    (void)event;
    sdb__http_watch(http, NULL);
    write->max_reply = sdb__http_max_safe_reply(http);
    sdb__write_submit(request->server, &write->local);
}

static void confirm_and_submit(struct http_request *http, enum http_reply_size size)
{
    if (sdb__http_confirm_client(http, size)) submit_confirmed(http, HTTP_CONFIRMED);
    else sdb__http_watch(http, submit_confirmed);
}

static void after_peer_write(void *context, sdb_status status)
{
    struct resp_write *write = context;

    ASIDE((sdb__resp_after_write(write->service, &write->local), SDB_OK));
    if (status == SDB_END && write->max_reply != SIZE_MAX)
        confirm_and_submit(write->request->http, HTTP_LARGE_REPLY);
    else
        reply_to_peer(write, status);
}

static void write_for_peer(struct api_request *request)
{
    const struct http_request *http = request->http;
    struct resp_write *write = new_write(request->state, http->body_size, after_peer_write);
    sdb_status status;

    if (!write) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    write->request = request;
    if (http->body_size) memcpy(write->message, http->body, http->body_size);
    status = locate_parts(write);
    request->user = write;
    if (status == SDB_OK && write->message[1] & HAS_WAITED)
        sdb__http_forget_confirmation(request->http);
    if (status != SDB_OK)
        reply_to_peer(write, status);
    else if (write->message[1] & IS_BLOCKING)
        confirm_and_submit(request->http, HTTP_UNKNOWN_REPLY);
    else
        sdb__write_submit(request->server, &write->local);
}

const struct route sdb__resp_routes[] = {
    {"POST", PEER_PATH, SDB_ROLE_ADMIN, ROUTE_PEER | ROUTE_WRITE_BATCH, write_for_peer, NULL,
     .summary = "Run Redis commands for another node", .body = {"application/octet-stream", NULL}},
    {.method = NULL},
};
