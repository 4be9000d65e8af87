/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_forward.c: the messages of a forwarded Redis write (resp_write.c), on a server with a mock
 * replicator. After 'm', a leader gets the input as a message. After 'r', a follower gets it as the
 * leader's result. Either must answer its client, or close the connection.
 */
#include <stdio.h>
#include <stdlib.h>

#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/protocols/resp/resp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_slice input;
static struct net_task result_task;
static bool is_answered;

static void require(bool holds)
{
    if (!holds) abort();
}

static void deliver_result(void *context)
{
    struct leader_call *call = context;

    call->done(call->context, SDB_OK, input);
    is_answered = true;
}

/* The mock leader answers once. */
static sdb_status call_leader(void *server, struct leader_call *call)
{
    if (is_answered) return SDB_BUSY;
    result_task = (struct net_task){.run = deliver_result, .context = call};
    sdb__loop_defer(((sdb_server *)server)->loop, &result_task);
    return SDB_OK;
}

static sdb_status start_mock(sdb_server *server, void **out_state)
{
    static const struct replicator replicator = {.call = call_leader};

    (void)out_state;
    sdb__server_set_replicator(server, &replicator, server);
    return SDB_OK;
}

static void adopt(void *server, struct net_stream *stream)
{
    sdb__server_adopt_forwarded(server, stream);
}

static size_t on_reply(void *context, uint8_t *data, size_t size)
{
    (void)context;
    (void)data;
    is_answered = true;
    return size;
}

static void exchange(sdb_server *server, const struct net_address *address, const char *head,
                     sdb_slice body)
{
    static const struct net_stream_handler handler = {.data = on_reply};
    const struct net_connect_options options = {.address = *address};
    struct net_stream *stream = NULL;

    require(sdb__stream_connect(server->loop, &options, &handler, NULL, &stream) == SDB_OK);
    sdb__stream_write(stream, head, strlen(head));
    if (body.size) sdb__stream_write(stream, body.data, body.size);
    for (is_answered = false; !is_answered;)
        require(sdb__loop_turn(server->loop, NET_SECOND) == SDB_OK);
}

static void send_message(sdb_server *server)
{
    struct net_listen_options options = {.accepted = adopt, .context = server};
    struct net_listener *listener = NULL;
    char head[96];

    require(sdb__address_parse("127.0.0.1:0", &options.address) == SDB_OK &&
            sdb__listener_open(server->loop, &options, &listener) == SDB_OK);
    (void)snprintf(head, sizeof head,
                   "POST /peer/resp HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n",
                   input.size);
    exchange(server, sdb__listener_address(listener), head, input);
    sdb__listener_close(listener);
}

static void receive_result(sdb_server *server)
{
    struct net_address address;

    sdb__server_set_leader(server, false);
    require(sdb__address_parse(sdb_server_address(server, "resp"), &address) == SDB_OK);
    exchange(server, &address, "SET a 1\r\nGET a\r\n", (sdb_slice){NULL, 0});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char settings[] = "listen = 127.0.0.1:0\nresp.listen = 127.0.0.1:0\nauth = off\n"
                                   "resp.max_request = 64K\nworkers = 1\nevent_loop = epoll";
    static const struct service mock = {.name = "mock", .start = start_mock};
    const struct service *const services[] = {&mock, &sdb__service_resp, NULL};
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config = NULL;
    sdb_server *server = NULL;
    sdb_db *db = NULL;

    if (!size || (*data != 'm' && *data != 'r')) return 0;
    input = (sdb_slice){data + 1, size - 1};
    require(sdb_open(":memory:", NULL, &db) == SDB_OK &&
            sdb__config_new(&sdb__mem_default, services, &config) == SDB_OK &&
            sdb__config_parse(config, settings, sizeof settings - 1) == SDB_OK);
    options.config = config;
    require(sdb__server_open(db, &options, services, &server) == SDB_OK);
    if (*data == 'm') send_message(server);
    else receive_result(server);
    sdb_server_close(server);
    sdb_server_config_free(config);
    require(sdb_close(db) == SDB_OK);
    return 0;
}
