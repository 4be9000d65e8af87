/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_read.c: runs a connection's reads on a reader thread.
 *
 * A read has a context and copies of all that it needs, because the connection may close meanwhile.
 * Finished reads are kept for reuse. Pipelined commands share one hand-over and one transaction.
 * They stop when their replies are large, and the rest is submitted when the client has read them.
 */
#include "services/protocols/resp/resp_read.h"

#include <assert.h>

#include "index/kv/core/retry_policy.h"
#include "services/protocols/resp/resp_snapshot.h"
#include "services/protocols/resp/resp_tracking.h"

enum { IDLE_READS_MAX = 64, IDLE_BUFFER_BYTES = 128 * 1024 };

/* ---- on the reader ------------------------------------------------------------------------ */

/* The transaction begins first, so that a missing keyspace is also empty in its snapshot. */
static sdb_status attempt_read(struct resp_read *read)
{
    struct resp_service *context = read->context;
    struct resp_call call = sdb__resp_begin_call(context, NULL);
    sdb_status status;

    context->messages.size = 0;
    TRY(sdb_txn_begin(context->server->db, SDB_TXN_READ, &call.txn));
    if (read->tracked.size) sdb__tracking_look_up(&call, &read->tracked);
    sdb__resp_use_space(&call, read->selection.space);
    call.has_selected = false;
    status = read->steps->run ? read->steps->run(read, &call) : SDB_OK;
    if (status == SDB_OK) status = call.reply->status;
    if (status == SDB_OK && call.has_selected) read->selection = resp_selection_of(&call);
    sdb_txn_abort(call.txn);
    sdb__resp_drop_snapshot(context);
    /* A keyspace that is dropped during the transaction reports SDB_NOTFOUND. */
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace was dropped") : status;
}

static sdb_status run_connection_read(void *context)
{
    struct resp_read *read = context;
    const size_t used = read->used;
    struct contention contention = {0};
    sdb_status status;

    do {
        read->used = used;
        sdb__resp_truncate_reply(&read->context->reply, 0);
        status = attempt_read(read);
        contention.conflicts += status == SDB_CONFLICT;
    } while (status == SDB_CONFLICT && retry_at_once(&contention));
    if (status == SDB_OK) return SDB_OK;
    read->used = used;
    read->context->messages.size = 0;
    sdb__resp_truncate_reply(&read->context->reply, 0);
    (void)sdb__resp_reply_failure(read->context, status);
    return status;
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void after_connection_read(void *context, sdb_status status)
{
    struct resp_read *read = context;

    if (read->tracked.size) sdb__tracking_watch_expiries(read->connection, &read->tracked);
    read->steps->done(read, status);
}

static void free_read(struct resp_read *read)
{
    const sdb_allocator *allocator = read->context->server->allocator;

    sdb__buffer_done(allocator, &read->commands);
    sdb__buffer_done(allocator, &read->watches);
    sdb__resp_free_context(read->context);
    sdb__mem_free(allocator, read);
}

static struct resp_read *take_idle_read(struct resp_service *service)
{
    struct resp_read *read = service->idle_reads;

    if (!read) return NULL;
    service->idle_reads = read->next_idle;
    service->idle_read_count--;
    return read;
}

static struct resp_read *new_read(struct resp_service *service)
{
    struct resp_read *read = sdb__mem_alloc(service->server->allocator, sizeof *read);

    if (!read) return NULL;
    *read = (struct resp_read){
        .context = sdb__resp_new_context(service),
        .read = {.run = run_connection_read, .done = after_connection_read, .context = read}};
    if (read->context) return read;
    sdb__mem_free(service->server->allocator, read);
    return NULL;
}

void sdb__resp_free_idle_reads(struct resp_service *service)
{
    for (struct resp_read *read; (read = take_idle_read(service)) != NULL;) free_read(read);
}

void sdb__resp_drop_read(struct resp_connection *connection)
{
    struct resp_service *service = connection->service;
    struct resp_read *read = connection->read;

    if (!read) return;
    assert(!read_is_running(&read->read) && !read->tracked.size);
    connection->read = NULL;
    if (service->idle_read_count == IDLE_READS_MAX ||
        read->commands.capacity + read->watches.capacity > IDLE_BUFFER_BYTES) {
        free_read(read);
        return;
    }
    sdb__resp_trim_scratch(read->context, IDLE_BUFFER_BYTES);
    read->next_idle = service->idle_reads;
    service->idle_reads = read;
    service->idle_read_count++;
}

void sdb__resp_continue_read(struct resp_connection *connection)
{
    struct resp_service *context = connection->read->context;

    sdb__resp_update_context(context);
    context->script_flushes = connection->service->script_flushes;
    connection->is_waiting = true;
    sdb__read_submit(context->server, &connection->read->read);
}

static bool copy_input(const sdb_allocator *allocator, struct buffer *to, sdb_slice from)
{
    to->size = 0;
    return !from.size || sdb__buffer_append(allocator, to, from.data, from.size) == SDB_OK;
}

sdb_status sdb__resp_start_read(struct resp_connection *connection,
                                const struct resp_read_steps *steps, sdb_slice commands,
                                sdb_slice watches)
{
    struct resp_service *service = connection->service;
    const char *space = resp_space_of(connection);
    struct resp_read *read = take_idle_read(service);

    assert(!connection->read);
    connection->read = read = read ? read : new_read(service);
    if (!read || !copy_input(service->server->allocator, &read->commands, commands) ||
        !copy_input(service->server->allocator, &read->watches, watches)) {
        sdb__resp_drop_read(connection);
        return FAIL(SDB_NOMEM, "out of memory for a command");
    }
    read->connection = connection;
    read->steps = steps;
    read->used = 0;
    memcpy(read->selection.space, space, strlen(space) + 1);
    read->selection.has_selected = false;
    read->context->stand_in.credential = connection->credential;
    read->context->reply.is_resp3 = read->context->stand_in.is_resp3 = connection->is_resp3;
    if (connection->tracker) read->tracked = sdb__tracking_take_new_keys(connection);
    sdb__resp_continue_read(connection);
    return SDB_OK;
}

static void send_read_reply(const struct resp_read *read)
{
    struct resp_connection *c = read->connection;
    const struct resp_reply *reply = &read->context->reply;

    if (!sdb__resp_keeps_blocking(c, resp_bytes_of(&reply->bytes))) sdb__resp_send_reply(c, reply);
}

void sdb__resp_finish_read(struct resp_read *read, sdb_status status)
{
    struct resp_connection *c = read->connection;

    send_read_reply(read);
    if (status == SDB_OK && read->selection.has_selected && c->stream &&
        sdb__resp_select(c, topic_text(read->selection.space)) != SDB_OK)
        c->is_quitting = true;
    sdb__resp_deliver(c->service, resp_bytes_of(&read->context->messages));
    sdb__resp_drop_read(c);
    if (c->blocked) sdb__timer_start(c->service->server->loop, &c->service->block_timer, 0);
    else sdb__resp_wake(c);
}

/* ---- pipelined commands ------------------------------------------------------------------- */

/* A failure ends the run, so that the next command gets a new transaction. */
static sdb_status run_read_commands(struct resp_read *read, struct resp_call *call)
{
    while (read->used < read->commands.size && call->reply->bytes.size < RESP_BATCH_REPLY_BYTES) {
        const size_t reply_size = call->reply->bytes.size;
        sdb_status status;

        TRY(sdb__resp_load_command(call, resp_bytes_of(&read->commands), read->used));
        read->used += call->service->request.size;
        status = call->command->run(call);
        if (status == SDB_OK) status = call->reply->status;
        if (status == SDB_OK) continue;
        if (status == SDB_NOTFOUND || status == SDB_CONFLICT) return status;
        sdb__resp_truncate_reply(call->reply, reply_size);
        return sdb__resp_reply_failure(call->service, status);
    }
    return SDB_OK;
}

static void after_read_commands(struct resp_read *read, sdb_status status)
{
    struct resp_connection *c = read->connection;

    if (status != SDB_OK) { /* the error answers the first command */
        struct resp_call call = {.service = c->service};

        if (sdb__resp_load_command(&call, resp_bytes_of(&read->commands), read->used) != SDB_OK)
            c->is_quitting = true;
        read->used += c->service->request.size;
    }
    if (read->used >= read->commands.size) {
        sdb__resp_finish_read(read, status);
        return;
    }
    send_read_reply(read);
    sdb__resp_wake(c);
}

sdb_status sdb__resp_read_commands(struct resp_connection *connection, sdb_slice commands)
{
    static const struct resp_read_steps steps = {run_read_commands, after_read_commands};

    return sdb__resp_start_read(connection, &steps, commands, (sdb_slice){NULL, 0});
}
