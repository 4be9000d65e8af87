/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_hrana.c: sends each line of the input to a server, whose every answer must be JSON.
 *
 * The first byte selects the way: p for pipelines, c for cursors, n for calls from another node,
 * and w for the messages of one WebSocket. The server's assertions check that nothing is left.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/net/websocket.h"
#include "engine/text/utf8.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/protocols/hrana/hrana.h"

enum { LINES_MAX = 32, PARTS_MAX = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct client {
    struct websocket *ws;
    sdb_slice input;
    size_t unanswered;
};

static void require(bool holds)
{
    if (!holds) abort();
}

static void require_json(const uint8_t *text, size_t size)
{
    struct json json;

    require(sdb__json_whole(text, size, &json) && utf8_is_valid(text, size));
}

static sdb_slice take_line(sdb_slice *text)
{
    const char *start = text->data, *end = memchr(start, '\n', text->size);
    const size_t size = end ? (size_t)(end - start) + 1 : text->size;

    *text = (sdb_slice){start + size, text->size - size};
    return (sdb_slice){start, size};
}

static void on_opened(void *context)
{
    struct client *client = context;

    for (; client->input.size && client->unanswered < LINES_MAX; client->unanswered++) {
        const sdb_slice line = take_line(&client->input);

        require(sdb__ws_send(client->ws, WS_TEXT, line.data, line.size));
    }
}

static void on_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct client *client = context;

    require(type == WS_TEXT && client->unanswered);
    require_json(data, size);
    if (!--client->unanswered) sdb__ws_abort(client->ws);
}

static void on_closed(void *context, int code, const char *reason)
{
    (void)code;
    (void)reason;
    ((struct client *)context)->ws = NULL;
}

static void send_messages(const sdb_server *server, sdb_slice input)
{
    static const struct ws_handler handler = {
        .message = on_message, .opened = on_opened, .closed = on_closed};
    char url[100];
    const struct ws_connect_options options = {.url = url, .ws.protocol = "hrana3"};
    struct client client = {.input = input};

    (void)snprintf(url, sizeof url, "ws://%s/", sdb_server_address(server, "http"));
    require(sdb__ws_connect(server->loop, &options, &handler, &client, &client.ws) == SDB_OK);
    while (client.ws) require(sdb__loop_turn(server->loop, NET_MS) == SDB_OK);
}

static void check_output(void *context)
{
    const struct hrana_call *call = context;
    sdb_slice output = {call->out.buffer.data, call->out.buffer.size};

    while (output.size && call->kind != HRANA_CALL_SINGLE) {
        const sdb_slice line = take_line(&output);
        struct text_writer array = {.allocator = &sdb__mem_default};

        write_text(&array, "[");
        sdb__write_bytes(&array, line.data, line.size);
        write_text(&array, "]");
        require_json(array.buffer.data, array.buffer.size);
        writer_done(&array);
    }
}

static void make_calls(const sdb_server *server, char way, sdb_slice input)
{
    const struct running_service *running = server->parts->services;
    struct hrana_call call;

    while (strcmp(running->service->name, "libsql") != 0) running++;
    sdb__hrana_call_init(&call, running->state, check_output, &call);
    call.credential = auth_anonymous(server);
    for (int i = 0; input.size && i < LINES_MAX && call.status == SDB_OK; i++) {
        const sdb_slice line = take_line(&input);

        if (way == 'n') (void)sdb__hrana_call_start_for_peer(&call, line);
        if (way == 'c') sdb__hrana_call_start(&call, HRANA_CALL_CURSOR, line);
        if (way == 'p') sdb__hrana_call_start(&call, HRANA_CALL_PIPELINE, line);
        for (int parts = 0; call.is_active;) {
            require(sdb__loop_turn(server->loop, NET_MS) == SDB_OK);
            if (!call.is_active && call.has_more && ++parts < PARTS_MAX)
                sdb__hrana_call_start(&call, HRANA_CALL_FETCH, line);
        }
    }
    writer_done(&call.out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char settings[] = "listen = 127.0.0.1:0\nauth = off\nquery_timeout = 100ms\n"
                                   "sql.memory = 4M\nmax_result = 1M\nevent_loop = epoll";
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config = NULL;
    sdb_server *server = NULL;
    sdb_db *db = NULL;

    if (size < 2 || !strchr("pcnw", *data)) return 0;
    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_server_config_new(&config) == SDB_OK);
    require(sdb__config_parse(config, settings, sizeof settings - 1) == SDB_OK);
    options.config = config;
    require(sdb_server_open(db, &options, &server) == SDB_OK);
    if (*data == 'w') send_messages(server, (sdb_slice){data + 1, size - 1});
    else make_calls(server, (char)*data, (sdb_slice){data + 1, size - 1});
    sdb_server_close(server);
    sdb_server_config_free(config);
    require(sdb_close(db) == SDB_OK);
    return 0;
}
