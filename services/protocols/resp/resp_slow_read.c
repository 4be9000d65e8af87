/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_slow_read.c: read commands that would hold up the event loop.
 *
 * A command or read-only MULTI block that needs the disk, many pages or much CPU time runs again on
 * a worker. It gets a service and a connection of its own there, with copies of what it needs from
 * the loop. One that waits for a large commit is retried on the loop, unless it may publish: its
 * messages must be sent even if its connection closes meanwhile. The same goes for the first waits
 * for another process that owns the file.
 */
#include "services/core/jobs.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp.h"
#include "services/protocols/resp/resp_slow_read.h"
#include "services/protocols/resp/resp_snapshot.h"

struct slow_read {
    struct resp_connection *connection;
    struct resp_service *scratch; /* on a worker */
    bool is_block, uses_pubsub;
    size_t size, watches_size;
    uint8_t bytes[]; /* the commands, then the watches */
};

static sdb_status run_queued_block(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;

    if (c->watch_failed || c->watch_in_doubt) return sdb__reply_null_array(call->reply);
    if (!call->service->origin && c->queued.size > RESP_LOOP_BLOCK_BYTES)
        return FAIL(RESP_TOO_LONG, "the block takes long");
    TRY(sdb__resp_run_block(call, (sdb_slice){c->watches.data, c->watches.size},
                            (sdb_slice){c->queued.data, c->queued.size}));
    /* A SELECT must not take effect if the block is repeated. */
    return sdb__reads_are_void() ? FAIL(SDB_BUSY, "the block would have to wait") : SDB_OK;
}

static sdb_status run_short_command(struct resp_call *call)
{
    if (call->count > RESP_LOOP_ARGS) return FAIL(RESP_TOO_LONG, "the command takes long");
    return call->command->run(call);
}

static sdb_status read_without_waiting(struct resp_call *call, bool is_block,
                                       const struct slow_read *repeated,
                                       enum reads_outcome *out_outcome)
{
    sdb_server *server = call->service->server;
    sdb_status status;

    sdb__reads_begin(server, RESP_LOOP_LEAVES);
    if (repeated) sdb__reads_resume(server, repeated);
    status = sdb__resp_read(call, is_block ? run_queued_block : run_short_command);
    *out_outcome = sdb__reads_end(server);
    if (*out_outcome == READS_DONE && status == RESP_TOO_LONG) {
        *out_outcome = READS_TOO_LONG;
        sdb__reads_count_postponed(server);
    }
    if (*out_outcome != READS_DONE) sdb__resp_truncate_reply(call->reply, 0);
    return status;
}

static sdb_status load_read(const struct slow_read *read, struct resp_connection *connection,
                            struct resp_call *out_call)
{
    struct resp_service *service = connection->service;

    *out_call =
        (struct resp_call){.service = service, .connection = connection, .reply = &service->reply};
    sdb__resp_truncate_reply(&service->reply, 0);
    service->reply.is_resp3 = connection->is_resp3;
    if (read->is_block) return SDB_OK;
    return sdb__resp_load_command(out_call, (sdb_slice){read->bytes, read->size}, 0);
}

static void reply_if_failed(struct resp_service *service, sdb_status status)
{
    if (status == SDB_OK) return;
    sdb__resp_truncate_reply(&service->reply, 0);
    (void)sdb__resp_reply_failure(service, status);
}

static void finish_read(struct slow_read *read, const struct resp_reply *reply)
{
    struct resp_connection *c = read->connection;
    const sdb_allocator *allocator = c->service->server->allocator;
    const sdb_slice text = {reply->bytes.data, reply->bytes.size};
    const bool blocks = sdb__resp_keeps_blocking(c, text);

    if (reply->status != SDB_OK) c->is_quitting = true;
    else if (c->stream && !blocks) sdb__stream_write(c->stream, text.data, text.size);
    if (read->is_block) sdb__resp_discard(c);
    if (read->scratch)
        sdb__resp_deliver(c->service,
                          (sdb_slice){read->scratch->messages.data, read->scratch->messages.size});
    sdb__resp_rejoin(read->scratch);
    sdb__mem_free(allocator, read);
    if (blocks) sdb__timer_start(c->service->server->loop, &c->service->block_timer, 0);
    else sdb__resp_wake(c);
}

/* ---- on a worker -------------------------------------------------------------------------- */

static void read_on_worker(void *context)
{
    const struct slow_read *read = context;
    struct resp_call call;
    sdb_status status = load_read(read, &read->scratch->stand_in, &call);

    sdb__resp_freeze_time(read->scratch);
    if (status == SDB_OK)
        status = sdb__resp_read(&call, read->is_block ? run_queued_block : call.command->run);
    reply_if_failed(read->scratch, status);
}

/* The worker compares only values, so it misses a watched key that was changed and restored. */
static void after_worker(void *context)
{
    struct slow_read *read = context;
    struct resp_connection *c = read->connection;
    struct resp_service *scratch = read->scratch;
    const bool has_lost_watch = read->is_block && (c->watch_failed || c->watch_in_doubt);
    const sdb_status status = scratch->messages.size ? sdb__resp_admit_messages(scratch) : SDB_OK;

    if (has_lost_watch || status != SDB_OK) scratch->messages.size = 0;
    if (has_lost_watch) {
        sdb__resp_truncate_reply(&scratch->reply, 0);
        (void)sdb__reply_null_array(&scratch->reply);
    } else if (status != SDB_OK) {
        reply_if_failed(scratch, status);
    } else if (read->is_block && c->stream && !c->is_quitting) {
        char *selected = scratch->stand_in.space;

        scratch->stand_in.space = c->space;
        c->space = selected;
    }
    finish_read(read, &scratch->reply);
}

static sdb_status pass_to_worker(struct slow_read *read)
{
    const struct resp_connection *c = read->connection;
    struct resp_service *service = c->service, *scratch = sdb__resp_detach(service);

    read->scratch = scratch;
    if (scratch) {
        scratch->stand_in.credential = c->credential;
        scratch->stand_in.is_resp3 = c->is_resp3;
        scratch->stand_in.queued = (struct buffer){.data = read->bytes, .size = read->size};
        scratch->stand_in.watches =
            (struct buffer){.data = read->bytes + read->size, .size = read->watches_size};
        scratch->stand_in.space =
            sdb__mem_strdup(service->server->allocator, c->space ? c->space : service->keyspace);
        if (scratch->stand_in.space &&
            (!read->uses_pubsub || sdb__resp_take_snapshot(scratch) == SDB_OK) &&
            sdb__job_spawn(service->server, read_on_worker, after_worker, read) == SDB_OK)
            return SDB_OK;
    }
    sdb__resp_rejoin(scratch);
    read->scratch = NULL;
    return FAIL(SDB_NOMEM, "out of memory for a command");
}

sdb_status sdb__resp_read_for_blocked(struct resp_connection *connection, sdb_slice command)
{
    sdb_server *server = connection->service->server;
    struct slow_read *read = sdb__mem_alloc(server->allocator, sizeof *read + command.size);
    sdb_status status;

    if (!read) return FAIL(SDB_NOMEM, "out of memory for a command");
    *read = (struct slow_read){connection, .size = command.size};
    memcpy(read->bytes, command.data, command.size);
    status = pass_to_worker(read);
    if (status == SDB_OK) sdb__reads_count_postponed(server);
    else sdb__mem_free(server->allocator, read);
    return status;
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void retry_on_loop(void *context);

static sdb_status postpone(struct slow_read *read, enum reads_outcome outcome)
{
    sdb_server *server = read->connection->service->server;
    const bool stays = outcome == READS_NEED_COMMIT || sdb__reads_await_process(server);

    if (!stays || read->uses_pubsub) return pass_to_worker(read);
    return sdb__reads_retry(server, retry_on_loop, read);
}

static void retry_on_loop(void *context)
{
    struct slow_read *read = context;
    struct resp_connection *c = read->connection;
    enum reads_outcome outcome = READS_DONE;
    struct resp_call call;
    sdb_status status;

    /* The session of a connection that is closing has been cleared, with its selected keyspace. */
    if (!c->stream || c->is_quitting) {
        finish_read(read, &(struct resp_reply){0});
        return;
    }
    status = load_read(read, c, &call);
    if (status == SDB_OK) status = read_without_waiting(&call, read->is_block, read, &outcome);
    if (outcome != READS_DONE) {
        status = postpone(read, outcome);
        if (status == SDB_OK) return;
    }
    reply_if_failed(c->service, status);
    finish_read(read, &c->service->reply);
}

static sdb_status start_read(struct resp_call *call, sdb_slice commands, bool is_block)
{
    const sdb_server *server = call->service->server;
    const size_t watches_size = is_block ? call->connection->watches.size : 0;
    const bool uses_pubsub = is_block ? call->connection->queued_pubsub
                                      : call->command->flags & RESP_USES_PUBSUB;
    enum reads_outcome outcome;
    struct slow_read *read;
    sdb_status status = read_without_waiting(call, is_block, NULL, &outcome);

    if (outcome == READS_DONE) return status;
    read = sdb__mem_alloc(server->allocator, sizeof *read + commands.size + watches_size);
    if (!read) return FAIL(SDB_NOMEM, "out of memory for a command");
    *read = (struct slow_read){call->connection, NULL, is_block, uses_pubsub, commands.size,
                               watches_size};
    if (commands.size) memcpy(read->bytes, commands.data, commands.size);
    if (watches_size)
        memcpy(read->bytes + commands.size, call->connection->watches.data, watches_size);
    status = postpone(read, outcome);
    if (status == SDB_OK) call->connection->is_waiting = true;
    else sdb__mem_free(server->allocator, read);
    return status;
}

sdb_status sdb__resp_read_or_postpone(struct resp_call *call, sdb_slice command)
{
    if (!(call->command->flags & (RESP_READ | RESP_INSPECTS | RESP_PUBLISH)) &&
        call->count <= RESP_LOOP_ARGS)
        return sdb__resp_read(call, call->command->run);
    return start_read(call, command, false);
}

sdb_status sdb__resp_read_block_or_postpone(struct resp_call *call)
{
    const struct buffer *queued = &call->connection->queued;

    return start_read(call, (sdb_slice){queued->data, queued->size}, true);
}
