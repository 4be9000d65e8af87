/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_blocking.c: the blocking pops, and the BLOCK option of XREAD and XREADGROUP.
 *
 * A blocked connection keeps a copy of its command, and tries it again after commits, for as long
 * as the reply would be null. It waits on its own node. A command that writes goes to the leader as
 * an ordinary write: once at first, and then only when this node has something that it could take.
 * Connections are tried in the order in which they blocked.
 */
#include "index/model/model.h"
#include "services/core/leadership.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp_slow_read.h"
#include "services/protocols/resp/resp_stream.h"

/* Replicated commits send no signal, so a follower looks for them more often. */
enum { FOLLOWER_POLL_MS = 5 };

#define LONGEST_TIMEOUT_MS (UINT64_C(1) << 40)

struct resp_blocked {
    struct net_link link;
    struct resp_connection *connection;
    struct net_timer timeout;
    bool is_over;          /* the next null reply is final */
    bool is_on_worker;     /* an attempt of XREAD */
    uint64_t tried_commit; /* the last commit before the last attempt */
    size_t size;
    uint8_t command[];
};

static bool asks_to_block(struct resp_call *call, uint64_t *out_timeout_ms)
{
    if (!(call->command->flags & RESP_MAY_BLOCK)) return false;
    if (resp_is_stream_command(call->command)) return sdb__xread_blocks(call, out_timeout_ms);
    return resp_arity_fits(call->command, call->count) &&
           !sdb__resp_pop_timeout(call, out_timeout_ms);
}

bool sdb__resp_blocks(struct resp_call *call)
{
    uint64_t timeout_ms;

    return !call->connection->has_hung_up && asks_to_block(call, &timeout_ms);
}

sdb_status sdb__resp_check_timeout(struct resp_call *call)
{
    uint64_t timeout_ms;
    const char *error =
        call->command->flags & RESP_MAY_BLOCK ? sdb__resp_pop_timeout(call, &timeout_ms) : NULL;

    return error ? REFUSE(call, "%s", error) : SDB_OK;
}

static bool is_null_reply(sdb_slice reply)
{
    return topic_text_is(reply, "*-1\r\n") || topic_text_is(reply, "_\r\n") ||
           topic_text_is(reply, "$-1\r\n");
}

bool sdb__resp_keeps_blocking(struct resp_connection *connection, sdb_slice reply)
{
    struct resp_blocked *blocked = connection->blocked;
    struct resp_service *service = connection->service;

    if (!blocked) return false;
    blocked->is_on_worker = false;
    if (!blocked->is_over && is_null_reply(reply)) return true;
    link_remove(&blocked->link);
    sdb__timer_stop(service->server->loop, &blocked->timeout);
    sdb__mem_free(service->server->allocator, blocked);
    connection->blocked = NULL;
    metric_add(&service->blocked_count, -1);
    return false;
}

static bool has_running_attempt(const struct resp_connection *connection)
{
    return connection->write || connection->blocked->is_on_worker;
}

void sdb__resp_unblock(struct resp_connection *connection)
{
    const char *reply = connection->is_resp3 ? "_\r\n" : "*-1\r\n";

    if (!connection->blocked) return;
    connection->blocked->is_over = true;
    sdb__timer_stop(connection->service->server->loop, &connection->blocked->timeout);
    if (has_running_attempt(connection)) return; /* its reply ends the wait */
    (void)sdb__resp_keeps_blocking(connection, topic_text(reply));
    if (connection->stream) sdb__stream_write(connection->stream, reply, strlen(reply));
    sdb__resp_wake(connection);
}

static void on_block_timeout(void *connection)
{
    sdb__resp_unblock(connection);
}

void sdb__resp_time_out(struct resp_connection *connection)
{
    sdb__timer_start(connection->service->server->loop, &connection->blocked->timeout, 0);
}

/* Replies with null if the pop would. */
static sdb_status predict_pop(struct resp_call *call)
{
    const enum resp_type type = call->command->name[1] == 'z' ? RESP_SORTED_SET : RESP_LIST;
    struct resp_entry entry;
    struct resp_keys keys;

    if (!sdb__resp_find_keys(call, &keys)) return SDB_OK;
    if (call->command->last_key == 2) keys.end--; /* a destination */
    for (size_t i = keys.first; i < keys.end; i++) {
        TRY(sdb__resp_find(call, call->args[i], &entry));
        if (entry.type == type) return SDB_OK;
    }
    return sdb__reply_null_array(call->reply);
}

/* Writes the command itself as the reply. */
static sdb_status echo_command(struct resp_call *call)
{
    if (resp_is_stream_command(call->command)) return sdb__xread_pin_ids(call);
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count));
    for (size_t i = 0; i < call->count; i++) TRY(sdb__reply_bulk(call->reply, call->args[i]));
    return SDB_OK;
}

static sdb_slice reply_of(const struct resp_service *service)
{
    return (sdb_slice){service->reply.bytes.data, service->reply.bytes.size};
}

/* Leaves the reply in the service's buffer, or starts a write or a long read. */
static sdb_status attempt(struct resp_connection *c, bool is_first)
{
    struct resp_service *service = c->service;
    const sdb_slice command = {c->blocked->command, c->blocked->size};
    struct resp_call call = {.service = service, .connection = c, .reply = &service->reply};

    sdb__resp_truncate_reply(call.reply, 0);
    call.reply->is_resp3 = c->is_resp3;
    TRY(sdb__resp_load_command(&call, command, 0));
    if (!(call.command->flags & RESP_WRITE)) {
        const sdb_status status = sdb__resp_read(&call, call.command->run);

        if (status == RESP_TOO_LONG && !sdb__reads_are_void()) {
            TRY(sdb__resp_read_for_blocked(c, command));
            c->blocked->is_on_worker = true;
            return SDB_OK;
        }
        if (status != SDB_OK) sdb__resp_offer_dry_run(c, (sdb_slice){NULL, 0}, command);
        return status;
    }
    if (!is_first)
        TRY(sdb__resp_read(&call, resp_is_stream_command(call.command) ? sdb__xread_predict
                                                                       : predict_pop));
    return is_null_reply(reply_of(service)) ? SDB_OK : sdb__resp_start_write(c, command, false);
}

/* Returns true if the service's buffer has the final reply. */
static bool is_answered(struct resp_connection *c, bool is_first)
{
    sdb_server *server = c->service->server;
    sdb_status status;

    if (!is_first) sdb__reads_try(server, c); /* the first is part of the command's own attempt */
    status = attempt(c, is_first);
    if (!is_first && sdb__reads_postpone_timer(server, &c->service->block_timer)) {
        sdb__resp_truncate_reply(&c->service->reply, 0);
        c->blocked->tried_commit = 0;
        return false;
    }
    if (status != SDB_OK) {
        sdb__resp_truncate_reply(&c->service->reply, 0);
        (void)sdb__resp_reply_failure(c->service, status);
    }
    if (!has_running_attempt(c) && !sdb__resp_keeps_blocking(c, reply_of(c->service))) return true;
    sdb__resp_truncate_reply(&c->service->reply, 0);
    return false;
}

static void start_polling(struct resp_service *service)
{
    const uint64_t ms = sdb__server_is_leader(service->server) ? SIGNAL_POLL_MS : FOLLOWER_POLL_MS;

    if (service->blocked_count.value && !service->block_timer.active)
        sdb__timer_start(service->server->loop, &service->block_timer, ms * NET_MS);
}

void sdb__resp_retry_blocked(void *context)
{
    struct resp_service *service = context;
    uint64_t commit = 0; /* after a failure, each attempt reports it */
    sdb_txn *txn;

    if (!service->blocked_count.value) return;
    sdb__reads_try(service->server, &service->block_timer);
    if (sdb_txn_begin(service->server->db, SDB_TXN_READ, &txn) == SDB_OK) {
        commit = sdb__model_snapshot(txn);
        sdb_txn_abort(txn);
    }
    if (sdb__reads_postpone_timer(service->server, &service->block_timer)) return;
    for (struct net_link *at = service->blocked.next, *next; at != &service->blocked; at = next) {
        struct resp_blocked *blocked = NET_CONTAINER(at, struct resp_blocked, link);
        struct resp_connection *c = blocked->connection;

        next = at->next;
        if (has_running_attempt(c) || (commit && blocked->tried_commit == commit)) continue;
        blocked->tried_commit = commit;
        if (!is_answered(c, false)) continue;
        if (service->reply.status != SDB_OK) c->is_quitting = true;
        else sdb__stream_write(c->stream, service->reply.bytes.data, service->reply.bytes.size);
        sdb__resp_wake(c);
    }
    start_polling(service);
}

sdb_status sdb__resp_start_blocking(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    struct resp_service *service = call->service;
    struct resp_blocked *blocked;
    uint64_t timeout_ms = 0;

    (void)asks_to_block(call, &timeout_ms);
    TRY(sdb__resp_read(call, echo_command));
    blocked = sdb__mem_alloc(service->server->allocator, sizeof *blocked + call->reply->bytes.size);
    if (!blocked) return FAIL(SDB_NOMEM, "out of memory for a blocked command");
    *blocked = (struct resp_blocked){.connection = c, .size = call->reply->bytes.size,
                                     .timeout = {.run = on_block_timeout, .context = c}};
    memcpy(blocked->command, call->reply->bytes.data, blocked->size);
    link_append(&service->blocked, &blocked->link);
    metric_add(&service->blocked_count, 1);
    c->blocked = blocked;
    if (timeout_ms && timeout_ms < LONGEST_TIMEOUT_MS)
        sdb__timer_start(service->server->loop, &blocked->timeout, timeout_ms * NET_MS);
    if (is_answered(c, true)) return SDB_OK;
    c->is_waiting = true;
    c->confirmed_bytes = 0;
    start_polling(service);
    return SDB_OK;
}
