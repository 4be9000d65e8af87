/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_blocking.c: the blocking pops, and the BLOCK option of XREAD and XREADGROUP.
 *
 * A blocked connection keeps a copy of its command, and tries it again after commits, for as long
 * as the reply would be null. It waits on its own node. A command that writes goes to the leader as
 * an ordinary write: once at first, and then only when this node has something that it could take.
 *
 * One read, the poll, predicts for all blocked commands whether they would get data. Those that
 * would are then tried, in the order in which they blocked.
 */
#include "index/model/model.h"
#include "services/core/leadership.h"
#include "services/protocols/resp/resp_read.h"
#include "services/protocols/resp/resp_stream.h"

/* Replicated commits send no signal, so a follower looks for them more often. */
enum { FOLLOWER_POLL_MS = 5 };

#define LONGEST_TIMEOUT_MS (UINT64_C(1) << 40)

struct resp_blocked {
    struct list_link link;
    struct resp_connection *connection;
    struct net_timer timeout;
    uint64_t start_ns;
    bool writes;
    bool is_over;   /* the next null reply is final */
    bool fails;     /* an error replaces that reply */
    bool is_polled; /* the poll has the fields below */

    struct resp_blocked *next_polled;
    bool is_ready;
    uint64_t tried_commit; /* the last commit before the last prediction */
    char space[RESP_SPACE_NAME_MAX + 1];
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
    if ((!blocked->is_over || blocked->fails) && is_null_reply(reply)) return true;
    link_remove(&blocked->link);
    sdb__timer_stop(service->server->loop, &blocked->timeout);
    sdb__mem_free(service->server->allocator, blocked);
    connection->blocked = NULL;
    metric_add(&service->blocked_count, -1);
    return false;
}

bool sdb__resp_has_waited(const struct resp_connection *connection)
{
    return connection->blocked && connection->blocked->tried_commit != UINT64_MAX;
}

/* A client may send a command, half-close, and read the reply to its first attempt. */
bool sdb__resp_is_abandoned(const struct resp_connection *connection)
{
    const struct resp_blocked *blocked = connection->blocked;
    const uint64_t now_ns = sdb__loop_now_ns(connection->service->server->loop);

    if (!blocked || (connection->stream && !connection->has_hung_up)) return false;
    return sdb__resp_has_waited(connection) || now_ns - blocked->start_ns > HTTP_HALF_CLOSE_NS;
}

static bool has_running_attempt(const struct resp_connection *connection)
{
    return connection->write || connection->read || connection->blocked->is_polled;
}

void sdb__resp_unblock(struct resp_connection *connection)
{
    const char *reply = connection->is_resp3 ? "_\r\n" : "*-1\r\n";

    if (!connection->blocked) {
        sdb__resp_end_wait(connection);
        return;
    }
    connection->blocked->is_over = true;
    /* The error needs one more poll, which a server that is stopping may not run. */
    if (connection->service->server->is_draining) connection->blocked->fails = false;
    sdb__timer_stop(connection->service->server->loop, &connection->blocked->timeout);
    if (has_running_attempt(connection)) return; /* its reply ends the wait */
    if (connection->blocked->fails) reply = "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n";
    (void)sdb__resp_keeps_blocking(connection, topic_text(reply));
    sdb__resp_send_bytes(connection, topic_text(reply));
    sdb__resp_wake(connection);
}

static void on_block_timeout(void *connection)
{
    sdb__resp_unblock(connection);
}

void sdb__resp_time_out(struct resp_connection *connection, bool with_error)
{
    connection->blocked->fails = with_error;
    sdb__timer_start(connection->service->server->loop, &connection->blocked->timeout, 0);
}

/* ---- the poll ----------------------------------------------------------------------------- */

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

/* After a failure, the attempt reports it. */
static bool may_get_data(struct resp_call *call, const struct resp_blocked *blocked)
{
    sdb_status status;

    sdb__resp_truncate_reply(call->reply, 0);
    sdb__resp_use_space(call, blocked->space);
    status = sdb__resp_load_command(call, (sdb_slice){blocked->command, blocked->size}, 0);
    if (status != SDB_OK) return true;
    status = resp_is_stream_command(call->command) ? sdb__xread_predict(call) : predict_pop(call);
    return status != SDB_OK || !is_null_reply(resp_bytes_of(&call->reply->bytes));
}

static sdb_status poll_blocked(void *context)
{
    const struct resp_poll *poll = &((struct resp_service *)context)->poll;
    struct resp_call call = sdb__resp_begin_call(poll->context, NULL);
    uint64_t commit;

    TRY(sdb_txn_begin(poll->context->server->db, SDB_TXN_READ, &call.txn));
    commit = sdb__model_snapshot(call.txn);
    for (struct resp_blocked *blocked = poll->first; blocked; blocked = blocked->next_polled) {
        blocked->is_ready = blocked->tried_commit != commit && may_get_data(&call, blocked);
        blocked->tried_commit = commit;
    }
    sdb_txn_abort(call.txn);
    sdb__resp_trim_scratch(poll->context, RESP_SCRATCH_KEPT_BYTES);
    return SDB_OK;
}

/* Ends the connection's wait with the error of a call that has just failed. */
static void fail_blocked(struct resp_connection *c, sdb_status status)
{
    sdb__resp_truncate_reply(&c->service->reply, 0);
    (void)sdb__resp_reply_failure(c->service, status);
    (void)sdb__resp_keeps_blocking(c, RESP_EMPTY);
    sdb__resp_send_reply(c, &c->service->reply);
    sdb__resp_wake(c);
}

static sdb_status start_attempt(struct resp_connection *c)
{
    const sdb_slice command = {c->blocked->command, c->blocked->size};

    return c->blocked->writes ? sdb__resp_start_write(c, command, false)
                              : sdb__resp_read_commands(c, command);
}

static void start_polling(struct resp_service *service)
{
    const uint64_t ms = sdb__server_is_leader(service->server) ? SIGNAL_POLL_MS : FOLLOWER_POLL_MS;

    if (service->blocked_count.value && !service->block_timer.active)
        sdb__timer_start(service->server->loop, &service->block_timer, ms * NET_MS);
}

/* A member that is not current would miss the data. Clients of stale reads have accepted that. */
static sdb_status check_may_wait(const struct resp_connection *c)
{
    const sdb_server *server = c->service->server;
    const char *reason = sdb__server_staleness(server);

    if (!reason || !server->node || (c->reads_stale && !c->blocked->writes)) return SDB_OK;
    return FAIL(SDB_BUSY, "the wait has ended, because this node cannot follow its cluster (%s)",
                reason);
}

static void after_poll(void *context, sdb_status poll_status)
{
    struct resp_service *service = context;

    for (struct resp_blocked *blocked = service->poll.first, *next; blocked; blocked = next) {
        struct resp_connection *c = blocked->connection;
        sdb_status status = SDB_OK;

        next = blocked->next_polled;
        blocked->is_polled = false;
        if (blocked->is_over) sdb__resp_unblock(c);
        else if (blocked->is_ready || poll_status != SDB_OK) status = start_attempt(c);
        else status = check_may_wait(c);
        if (status != SDB_OK) fail_blocked(c, status);
    }
    if (service->poll.is_due) sdb__timer_start(service->server->loop, &service->block_timer, 0);
    else start_polling(service);
}

void sdb__resp_retry_blocked(void *context)
{
    struct resp_service *service = context;
    struct resp_poll *poll = &service->poll;
    struct resp_blocked **last = &poll->first;

    poll->is_due = read_is_running(&poll->read);
    if (poll->is_due) return;
    for (struct list_link *at = service->blocked.next; at != &service->blocked; at = at->next) {
        struct resp_blocked *blocked = CONTAINER_OF(at, struct resp_blocked, link);

        if (has_running_attempt(blocked->connection)) continue; /* its end starts a poll */
        blocked->is_polled = true;
        *last = blocked;
        last = &blocked->next_polled;
    }
    *last = NULL;
    if (!poll->first) return;
    poll->read = (struct server_read){.run = poll_blocked, .done = after_poll, .context = service};
    sdb__read_submit(service->server, &poll->read);
}

/* ---- starting ----------------------------------------------------------------------------- */

/* Blocks the connection in the parsed command, without trying it. */
static sdb_status add_blocked(struct resp_call *call, sdb_slice command)
{
    struct resp_connection *c = call->connection;
    struct resp_service *service = call->service;
    struct resp_blocked *blocked =
        sdb__mem_alloc(service->server->allocator, sizeof *blocked + command.size);
    const char *space = resp_space_of(c);
    uint64_t timeout_ms = 0;

    if (!blocked) return FAIL(SDB_NOMEM, "out of memory for a blocked command");
    (void)asks_to_block(call, &timeout_ms);
    *blocked = (struct resp_blocked){
        .connection = c, .timeout = {.run = on_block_timeout, .context = c},
        .writes = call->command->flags & RESP_WRITE, .is_over = c->has_hung_up,
        .start_ns = sdb__loop_now_ns(service->server->loop), .tried_commit = UINT64_MAX,
        .size = command.size};
    memcpy(blocked->space, space, strlen(space) + 1);
    memcpy(blocked->command, command.data, command.size);
    link_append(&service->blocked, &blocked->link);
    metric_add(&service->blocked_count, 1);
    c->blocked = blocked;
    if (timeout_ms && timeout_ms < LONGEST_TIMEOUT_MS)
        sdb__timer_start(service->server->loop, &blocked->timeout, timeout_ms * NET_MS);
    return SDB_OK;
}

static sdb_status pin_stream_ids(struct resp_read *read, struct resp_call *call)
{
    TRY(sdb__resp_load_command(call, resp_bytes_of(&read->commands), 0));
    return sdb__xread_pin_ids(call);
}

/* The reply is the XREAD itself, with an id in place of each "$". */
static void block_in_xread(struct resp_read *read, sdb_status status)
{
    struct resp_connection *c = read->connection;
    struct resp_call call = {.service = c->service, .connection = c, .reply = &c->service->reply};
    const sdb_slice command = resp_bytes_of(&read->context->reply.bytes);

    if (status == SDB_OK && (!c->stream || c->is_quitting)) {
        sdb__resp_truncate_reply(&read->context->reply, 0);
        (void)sdb__reply_null_array(&read->context->reply);
        status = SDB_END;
    }
    if (status != SDB_OK) {
        sdb__resp_finish_read(read, status);
        return;
    }
    status = sdb__resp_load_command(&call, command, 0);
    if (status == SDB_OK) status = add_blocked(&call, command);
    sdb__resp_drop_read(c);
    if (status == SDB_OK) status = start_attempt(c);
    if (status != SDB_OK) fail_blocked(c, status);
}

sdb_status sdb__resp_start_blocking(struct resp_call *call, sdb_slice command)
{
    static const struct resp_read_steps steps = {pin_stream_ids, block_in_xread};
    struct resp_connection *c = call->connection;
    sdb_status status;

    c->confirmed_bytes = 0;
    if (!(call->command->flags & RESP_WRITE))
        return sdb__resp_start_read(c, &steps, command, RESP_EMPTY);
    TRY(add_blocked(call, command));
    status = start_attempt(c);
    if (status != SDB_OK) (void)sdb__resp_keeps_blocking(c, RESP_EMPTY);
    return status;
}
