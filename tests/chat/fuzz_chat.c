/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_chat.c: chat's readers of outside data. Every input is read as an image and as a record.
 * One of the form "METHOD PATH\nBODY" is also sent to /v1/chat/PATH, by the admin of a new group.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "services/chat/chat.h"
#include "services/chat/thumbnail.h"
#include "services/core/settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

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

static void use_server(const sdb_server *server, const char *method, const char *path,
                       const char *body)
{
    char url[100];
    struct http_client *client = NULL;

    (void)snprintf(url, sizeof url, "http://%s", sdb_server_address(server, "http"));
    require(sdb__http_client_new(NULL, &(struct http_client_options){.url = url}, &client) ==
            SDB_OK);
    require(call(client, "POST", "register", "{\"name\":\"b\",\"password\":\"12345678\"}") == 201);
    require(call(client, "POST", "register", "{\"name\":\"a\",\"password\":\"12345678\"}") == 201);
    require(call(client, "POST", "conversations", "{\"title\":\"t\",\"members\":[\"b\"]}") == 201);
    require(call(client, "POST", "conversations/1/messages", "{\"text\":\"one two\"}") == 201);
    (void)call(client, method, path, body);
    (void)call(client, "POST", "sync", "{\"tail\":9}");
    sdb__http_client_free(client);
}

static void serve_request(char *text)
{
    static const char settings[] = "listen = 127.0.0.1:0\nauth = off\nshutdown_timeout = 0\n"
                                   "event_loop = epoll\nchat = on\nchat.password_cost = 1";
    char *path = text + strcspn(text, " "), *body = path + strcspn(path, "\n");
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config = NULL;
    sdb_server *server = NULL;
    sdb_db *db = NULL;
    pthread_t thread;

    if (*text < 'A' || *text > 'Z' || !*body) return;
    *path++ = *body++ = '\0';
    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_server_config_new(&config) == SDB_OK);
    require(sdb__config_parse(config, settings, sizeof settings - 1) == SDB_OK);
    options.config = config;
    require(sdb_server_open(db, &options, &server) == SDB_OK);
    require(pthread_create(&thread, NULL, run_server, server) == 0);
    use_server(server, text, path, body);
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
    struct thumbnail thumbnail;
    struct chat_record record;

    require(text);
    if (size) memcpy(text, data, size);
    if (sdb__thumbnail_create(&arena, (sdb_slice){data, size}, 1 << 18, &thumbnail) == SDB_OK)
        require(thumbnail.width <= THUMBNAIL_MAX_SIDE && thumbnail.height <= THUMBNAIL_MAX_SIDE);
    if (sdb__chat_decode((sdb_slice){data, size}, &record) == SDB_OK)
        require(record.text.size < size);
    serve_request(text);
    sdb__arena_done(&arena);
    free(text);
    return 0;
}
