/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_pipeline.c: runs the commands of one write in its transaction.
 *
 * A command that fails is undone and gets an error reply, and the others of a pipeline go on.
 * Consecutive commands with RESP_JOINS on one key form a run. A run has one savepoint, and holds
 * its key, so that the header and the rank nodes are read and written once. If it fails, it is
 * undone, and its commands run one by one.
 */
#include "engine/base/clock.h"
#include "services/protocols/resp/resp_store.h"

/* Time stands still in a transaction, so after this long the next command gets another one. */
#define PIPELINE_NS (25 * NET_MS)

struct pipeline {
    sdb_slice commands;
    size_t at;      /* of the next command */
    bool is_loaded; /* that command is in the call */
};

sdb_status sdb__resp_load_command(struct resp_call *call, sdb_slice commands, size_t at)
{
    struct resp_request *request = &call->service->request;
    struct resp_progress progress = {0};
    const struct resp_command *command = NULL;
    const sdb_status status = sdb__resp_parse(request, &progress,
                                              (const uint8_t *)commands.data + at,
                                              commands.size - at, commands.size - at);

    if (status == SDB_NOMEM) return status;
    if (status == SDB_OK && request->count)
        command = sdb__resp_resolve(request->args, request->count);
    if (!command || command->flags & RESP_SESSION || !resp_arity_fits(command, request->count))
        return FAIL(SDB_INVALID, "a queued command is malformed, or unknown to the leader");
    call->args = request->args;
    call->count = request->count;
    call->command = command;
    return SDB_OK;
}

/*
 * Runs the loaded command, which ends at offset *at, and perhaps some that follow. A keyspace that
 * is dropped during the transaction reports SDB_NOTFOUND.
 */
static sdb_status run_command(struct resp_call *call, sdb_slice commands, size_t *at, size_t *count)
{
    sdb_status status;

    call->has_joined = false;
    status = call->command->run(call);
    if (status == SDB_OK) status = sdb__resp_join_appends(call, commands, at, count);
    if (status == SDB_NOTFOUND) return FAIL(SDB_CONFLICT, "the keyspace was dropped");
    return status == SDB_OK ? call->reply->status : status;
}

sdb_status sdb__resp_run_block(struct resp_call *call, sdb_slice watches, sdb_slice commands)
{
    const size_t start = call->reply->bytes.size;
    sdb_status status = sdb__resp_check_watches(call, watches);
    size_t count = 0;

    if (status != SDB_OK) return status == SDB_END ? sdb__reply_null_array(call->reply) : status;
    for (size_t at = 0; at < commands.size; count++) {
        TRY(sdb__resp_load_command(call, commands, at));
        at += call->service->request.size;
        TRY(run_command(call, commands, &at, &count));
    }
    return sdb__reply_end(call->reply, RESP_ARRAY, count, start);
}

static sdb_status load_next(struct resp_call *call, struct pipeline *pipeline)
{
    if (!pipeline->is_loaded) TRY(sdb__resp_load_command(call, pipeline->commands, pipeline->at));
    pipeline->is_loaded = true;
    return SDB_OK;
}

static sdb_status run_loaded(struct resp_call *call, struct pipeline *pipeline, size_t *joined)
{
    pipeline->at += call->service->request.size;
    pipeline->is_loaded = false;
    return run_command(call, pipeline->commands, &pipeline->at, joined);
}

static bool goes_on(const struct resp_call *call, const struct pipeline *pipeline)
{
    return pipeline->at < pipeline->commands.size &&
           call->reply->bytes.size < RESP_BATCH_REPLY_BYTES;
}

static sdb_status run_on_held_key(struct resp_call *call, struct pipeline *pipeline)
{
    struct resp_held held;
    sdb_status status;
    size_t joined = 0;

    TRY(sdb__resp_hold(call, call->args[1], &held));
    do {
        status = run_loaded(call, pipeline, &joined);
        if (status != SDB_OK || !goes_on(call, pipeline)) break;
        status = load_next(call, pipeline);
    } while (status == SDB_OK && call->command->flags & RESP_JOINS &&
             resp_is_same(call->args[1], held.entry.key));
    return sdb__resp_release(call, status);
}

sdb_status sdb__resp_run_pipeline(struct resp_call *call, sdb_slice commands, size_t *out_used)
{
    struct pipeline pipeline = {.commands = commands};
    const uint64_t end_ns = sdb__clock_now_ns() + PIPELINE_NS;
    size_t singly_until = 0;

    while (goes_on(call, &pipeline) && (!pipeline.at || sdb__clock_now_ns() < end_ns)) {
        const size_t reply_size = call->reply->bytes.size, published = call->service->messages.size;
        const size_t start = pipeline.at, touched = call->service->touched.size;
        const size_t invalidated = call->service->invalidated.size;
        size_t joined = 0;
        uint64_t savepoint = 0;
        sdb_status status;
        bool is_run;

        TRY(load_next(call, &pipeline));
        if (call->service->request.size != commands.size)
            TRY(sdb_savepoint_set(call->txn, &savepoint));
        is_run = call->command->flags & RESP_JOINS && start >= singly_until;
        status = is_run ? run_on_held_key(call, &pipeline) : run_loaded(call, &pipeline, &joined);
        if (status == SDB_OK) continue;
        if (status == SDB_CONFLICT || status == SDB_READONLY || !savepoint || joined)
            return status;
        call->service->messages.size = published;
        call->service->touched.size = touched;
        call->service->invalidated.size = invalidated;
        sdb__resp_truncate_reply(call->reply, reply_size);
        if (is_run) {
            singly_until = pipeline.at > start ? pipeline.at : start + 1;
            pipeline = (struct pipeline){commands, start, false};
        } else {
            TRY(sdb__resp_reply_failure(call->service, status));
        }
        TRY(sdb_savepoint_rollback(call->txn, savepoint));
    }
    *out_used = pipeline.at;
    return SDB_OK;
}
