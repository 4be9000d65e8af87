/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_wait.c: WAIT, which counts the other servers that have this connection's writes on disk.
 *
 * A connection does not know its commits, so it waits for the newest one after a read barrier.
 */
#include "services/core/leadership.h"
#include "services/protocols/resp/resp_command.h"

enum { COPIES_POLL_MS = 5 };

static void answer_wait(struct resp_connection *c, sdb_status status, size_t copies)
{
    struct resp_reply *reply = &c->service->reply;

    sdb__timer_stop(c->service->server->loop, &c->copies.timer);
    sdb__resp_truncate_reply(reply, 0);
    (void)(status == SDB_OK ? sdb__reply_integer(reply, (int64_t)copies)
                            : sdb__resp_reply_failure(c->service, status));
    sdb__resp_send_reply(c, reply);
    sdb__resp_wake(c);
}

static void poll_copies(void *connection)
{
    struct resp_connection *c = connection;
    struct resp_copies *wait = &c->copies;
    const sdb_server *server = c->service->server;
    const uint64_t waited_ms = (sdb__loop_now_ns(server->loop) - c->active_ns) / NET_MS;

    wait->found = sdb__server_count_copies(server, wait->position);
    if ((int64_t)wait->found >= wait->wanted || c->has_hung_up || c->is_quitting ||
        (wait->timeout_ms && waited_ms >= wait->timeout_ms))
        answer_wait(c, SDB_OK, wait->found);
    else sdb__timer_start(server->loop, &wait->timer, COPIES_POLL_MS * NET_MS);
}

void sdb__resp_end_wait(struct resp_connection *connection)
{
    if (connection->copies.timer.active) answer_wait(connection, SDB_OK, connection->copies.found);
}

static void start_counting_copies(void *connection, sdb_status status)
{
    struct resp_connection *c = connection;

    if (status != SDB_OK || !c->stream || !sdb__stream_is_open(c->stream)) {
        answer_wait(c, status, 0);
        return;
    }
    c->copies.position = sdb__server_position(c->service->server);
    poll_copies(c);
}

static sdb_status wait_for_copies(struct resp_call *call)
{
    struct resp_connection *c = call->connection;

    if (!sdb__resp_is_master(call->service->server))
        return REFUSE(call, "ERR WAIT cannot be used with replica instances.");
    c->copies = (struct resp_copies){.timer = {.run = poll_copies, .context = c}};
    TRY(sdb__resp_integer_arg(call, 1, &c->copies.wanted));
    TRY(sdb__resp_count_arg(call, 2, 0, "ERR timeout is negative, or not an integer",
                            &c->copies.timeout_ms));
    c->is_waiting = true;
    c->barrier = (struct durable_wait){.done = start_counting_copies, .context = c};
    sdb__read_barrier(call->service->server, &c->barrier);
    return SDB_OK;
}

RESP_COMMAND(wait_for_copies)

const struct resp_command sdb__resp_wait_commands[] = {
    {"wait", run_wait_for_copies, 3, RESP_SESSION, 0, 0, 0, 0}, {0}};
