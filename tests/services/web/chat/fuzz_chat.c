/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_chat.c: chat's readers of outside data. Every input is read as an image and as a record.
 * One of the form "METHOD PATH\nBODY" is also sent to /v1/chat/PATH, by the admin of a new group.
 * That user's WebSocket sends the command in "WS COMMAND". It is also open when the event in
 * "EVENT " SIZE HEADER FRAME arrives as if from another node; SIZE is the header's, in one byte.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/utf8.h"
#include "services/web/chat/chat.h"
#include "services/web/chat/thumbnail.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    const char *method, *path, *body;
    sdb_slice rest; /* what follows the method and its space, with any NUL bytes */
    sdb_server *server;
    struct net_task event_task;
    struct websocket *ws;
    bool is_event, is_sent, is_closed;
};

static char authorization[100];

static void require(bool holds)
{
    if (!holds) abort();
}

static void *run_server(void *server)
{
    require(sdb_server_run(server) == SDB_OK);
    return NULL;
}

/* Whatever the request, the reply is not a 500, and one that claims to be JSON is. */
static int call(struct http_client *client, const char *method, const char *path, const char *body)
{
    char target[1024];
    const struct http_header header = {"Authorization", authorization};
    const struct http_fetch_options options = {
        .call = {method, target, &header, 1, body, .body_size = strlen(body)}};
    struct http_response reply;
    const char *type, *token;
    struct json json;

    (void)snprintf(target, sizeof target, "/v1/chat/%s", path);
    if (sdb__http_fetch(client, &options, &reply) != SDB_OK) return 0;
    require(reply.status != 500);
    type = sdb__http_find_header(reply.headers, reply.header_count, "content-type");
    if (!reply.body_size || !type || strcmp(type, CONTENT_JSON) != 0) return reply.status;
    require(sdb__fields_parse(reply.body, reply.body_size, &json) == SDB_OK);
    token = strstr(reply.body, "\"token\":\"");
    if (token) (void)snprintf(authorization, sizeof authorization, "Bearer %.69s", token + 9);
    return reply.status;
}

/* Runs on the server's loop. */
static void deliver_event(void *context)
{
    const struct input *input = context;
    const struct running_service *chat = input->server->parts->services;
    const uint8_t *bytes = input->rest.data;

    if (!input->rest.size || bytes[0] >= input->rest.size) return;
    while (strcmp(chat->service->name, "chat") != 0) chat++;
    sdb__chat_receive(chat->state, (sdb_slice){bytes + 1, bytes[0]},
                      (sdb_slice){bytes + 1 + bytes[0], input->rest.size - 1 - bytes[0]});
}

static void send_command(const struct input *input, sdb_slice text)
{
    const enum ws_type type = utf8_is_valid(text.data, text.size) ? WS_TEXT : WS_BINARY;

    (void)sdb__ws_send(input->ws, type, text.data, text.size);
}

static void on_opened(void *input)
{
    send_command(input, chat_slice("{\"op\":\"watch\",\"users\":[\"b\"]}"));
}

/* The input follows the reply to "watch", and a pong ends the exchange. */
static void on_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    static const char pong[] = "{\"type\":\"pong\"}";
    struct input *input = context;
    struct json json;

    require(type == WS_TEXT);
    /* Nodes trust each other, so the frame of an event is passed on unchecked. */
    require(input->is_event || sdb__fields_parse(data, size, &json) == SDB_OK);
    if (size == strlen(pong) && memcmp(data, pong, size) == 0)
        sdb__ws_close(input->ws, WS_NORMAL, NULL);
    if (input->is_sent) return;
    input->is_sent = true;
    if (input->is_event) sdb__loop_post(input->server->loop, &input->event_task);
    else send_command(input, input->rest);
    send_command(input, chat_slice("{\"op\":\"ping\"}"));
}

static void on_closed(void *context, int code, const char *reason)
{
    struct input *input = context;

    (void)code;
    (void)reason;
    input->is_closed = true;
}

static void use_socket(struct input *input)
{
    static const struct ws_handler handler = {on_message, on_opened, .closed = on_closed};
    char url[100];
    const struct http_header header = {"Authorization", authorization};
    const struct ws_connect_options options = {url, .headers = &header, .header_count = 1};
    struct net_loop *loop = NULL;

    (void)snprintf(url, sizeof url, "ws://%s/v1/chat/ws",
                   sdb_server_address(input->server, "http"));
    require(sdb__loop_new(NULL, NET_BACKEND_EPOLL, &loop) == SDB_OK);
    require(sdb__ws_connect(loop, &options, &handler, input, &input->ws) == SDB_OK);
    while (!input->is_closed) require(sdb__loop_turn(loop, NET_SECOND) == SDB_OK);
    require(input->is_sent);
    sdb__loop_free(loop);
}

static void use_server(struct input *input)
{
    char url[100];
    struct http_client *client = NULL;

    (void)snprintf(url, sizeof url, "http://%s", sdb_server_address(input->server, "http"));
    require(sdb__http_client_new(NULL, &(struct http_client_options){.url = url}, &client) ==
            SDB_OK);
    require(call(client, "POST", "register", "{\"name\":\"b\",\"password\":\"12345678\"}") == 201);
    require(call(client, "POST", "register", "{\"name\":\"a\",\"password\":\"12345678\"}") == 201);
    require(call(client, "POST", "conversations", "{\"title\":\"t\",\"members\":[\"b\"]}") == 201);
    require(call(client, "POST", "conversations/1/messages", "{\"text\":\"one two\"}") == 201);
    if (input->path) (void)call(client, input->method, input->path, input->body);
    else use_socket(input);
    (void)call(client, "POST", "sync", "{\"tail\":9}");
    sdb__http_client_free(client);
}

/* Splits `text`, a NUL-terminated copy of the data. Returns false if it is not for the server. */
static bool parse_input(char *text, const uint8_t *data, size_t size, struct input *input)
{
    char *path = text + strcspn(text, " "), *body = path + strcspn(path, "\n");

    if (*text < 'A' || *text > 'Z' || !*path) return false;
    *path++ = '\0';
    input->method = text;
    input->rest = (sdb_slice){data + (path - text), size - (size_t)(path - text)};
    input->is_event = !strcmp(text, "EVENT");
    if (input->is_event || !strcmp(text, "WS")) return true;
    if (!*body) return false;
    *body++ = '\0';
    input->path = path;
    input->body = body;
    return true;
}

static void serve_input(struct input *input)
{
    static const char settings[] = "listen = 127.0.0.1:0\nauth = off\nshutdown_timeout = 0\n"
                                   "event_loop = epoll\nchat = on\nchat.password_cost = 1";
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config = NULL;
    sdb_server *server = NULL;
    sdb_db *db = NULL;
    pthread_t thread;

    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_server_config_new(&config) == SDB_OK);
    require(sdb__config_parse(config, settings, sizeof settings - 1) == SDB_OK);
    options.config = config;
    require(sdb_server_open(db, &options, &server) == SDB_OK);
    require(pthread_create(&thread, NULL, run_server, server) == 0);
    input->server = server;
    use_server(input);
    sdb_server_stop(server);
    require(pthread_join(thread, NULL) == 0);
    sdb_server_close(server);
    sdb_server_config_free(config);
    require(sdb_close(db) == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    char *text = calloc(1, size + 1);
    struct input input = {.event_task = {.run = deliver_event, .context = &input}};
    struct thumbnail thumbnail;
    struct chat_record record;

    require(text);
    if (size) memcpy(text, data, size);
    if (sdb__thumbnail_create(&arena, (sdb_slice){data, size}, 1 << 18, &thumbnail) == SDB_OK)
        require(thumbnail.width <= THUMBNAIL_MAX_SIDE && thumbnail.height <= THUMBNAIL_MAX_SIDE);
    if (sdb__chat_decode((sdb_slice){data, size}, &record) == SDB_OK)
        require(record.text.size < size);
    if (parse_input(text, data, size, &input)) serve_input(&input);
    sdb__arena_done(&arena);
    free(text);
    return 0;
}
