/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_slow_read.c: read commands that would hold up the event loop.
 *
 * A command that needs the disk or many pages runs again on a worker. It gets a service and a
 * connection of its own there, which have only scratch space and settings. A cursor command needs
 * the real ones, so it is retried on the loop when its pages are fetched. So is any command that
 * waits for a large commit.
 */
#include "services/core/jobs.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp.h"
#include "services/protocols/resp/resp_slow_read.h"

struct slow_read {
    struct resp_connection *connection;
    struct resp_service *scratch; /* on a worker */
    size_t size;
    uint8_t command[];
};

static sdb_status read_without_waiting(struct resp_call *call, const struct slow_read *resumed,
                                       enum reads_outcome *out_outcome)
{
    sdb_server *server = call->service->server;
    sdb_status status;

    sdb__reads_begin(server, call->command->flags & RESP_CURSOR ? 0 : RESP_LOOP_LEAVES);
    if (resumed) sdb__reads_resume(server, resumed);
    status = sdb__resp_read(call, call->command->run);
    if (resumed)
        sdb__resp_offer_dry_run(call->connection, (sdb_slice){NULL, 0},
                                (sdb_slice){resumed->command, resumed->size});
    *out_outcome = sdb__reads_end(server);
    if (*out_outcome == READS_DONE && status == RESP_TOO_LONG) *out_outcome = READS_TOO_LONG;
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
    return sdb__resp_load_command(out_call, (sdb_slice){read->command, read->size}, 0);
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

    if (reply->status != SDB_OK) c->is_quitting = true;
    else if (c->stream) sdb__stream_write(c->stream, reply->bytes.data, reply->bytes.size);
    sdb__resp_rejoin(read->scratch);
    sdb__mem_free(allocator, read);
    sdb__resp_wake(c);
}

/* ---- on a worker -------------------------------------------------------------------------- */

static void read_on_worker(void *context)
{
    const struct slow_read *read = context;
    struct resp_call call;
    sdb_status status = load_read(read, &read->scratch->stand_in, &call);

    if (status == SDB_OK) status = sdb__resp_read(&call, call.command->run);
    reply_if_failed(read->scratch, status);
}

static void after_worker(void *context)
{
    struct slow_read *read = context;

    finish_read(read, &read->scratch->reply);
}

static sdb_status pass_to_worker(struct slow_read *read)
{
    const struct resp_connection *c = read->connection;
    struct resp_service *service = c->service, *scratch = sdb__resp_detach(service);

    read->scratch = scratch;
    if (scratch) {
        scratch->stand_in.credential = c->credential;
        scratch->stand_in.is_resp3 = c->is_resp3;
        scratch->stand_in.space =
            sdb__mem_strdup(service->server->allocator, c->space ? c->space : service->keyspace);
        if (scratch->stand_in.space &&
            sdb__job_spawn(service->server, read_on_worker, after_worker, read) == SDB_OK)
            return SDB_OK;
    }
    sdb__resp_rejoin(scratch);
    read->scratch = NULL;
    return FAIL(SDB_NOMEM, "out of memory for a command");
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void retry_on_loop(void *context);

static sdb_status postpone(struct slow_read *read, const struct resp_command *command,
                           enum reads_outcome outcome)
{
    if (outcome != READS_NEED_COMMIT && !(command->flags & RESP_CURSOR))
        return pass_to_worker(read);
    return sdb__reads_retry(read->connection->service->server, retry_on_loop, read);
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
    if (status == SDB_OK) status = read_without_waiting(&call, read, &outcome);
    if (outcome != READS_DONE) {
        status = postpone(read, call.command, outcome);
        if (status == SDB_OK) return;
    }
    reply_if_failed(c->service, status);
    finish_read(read, &c->service->reply);
}

sdb_status sdb__resp_read_or_postpone(struct resp_call *call, sdb_slice command)
{
    const sdb_server *server = call->service->server;
    enum reads_outcome outcome;
    struct slow_read *read;
    sdb_status status;

    if (!(call->command->flags & RESP_READ)) return sdb__resp_read(call, call->command->run);
    status = read_without_waiting(call, NULL, &outcome);
    if (outcome == READS_DONE) return status;
    read = sdb__mem_alloc(server->allocator, sizeof *read + command.size);
    if (!read) return FAIL(SDB_NOMEM, "out of memory for a command");
    *read = (struct slow_read){.connection = call->connection, .size = command.size};
    memcpy(read->command, command.data, command.size);
    status = postpone(read, call->command, outcome);
    if (status == SDB_OK) call->connection->is_waiting = true;
    else sdb__mem_free(server->allocator, read);
    return status;
}
