/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_metrics.c: sends the input to a server that has a few points. The first byte says as what:
 *
 *     q  InfluxQL          w  a message of remote write          s  its compressed body
 *     l  line protocol     r  a message of remote read
 *
 * No reply may be a 500, and those of InfluxQL must be JSON.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/utf8.h"
#include "engine/value/value.h"
#include "services/client/client_state.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#include "services/protocols/metrics/influxql.h"
enum { INPUT_MAX = 4000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds)
{
    if (!holds) abort();
}

static void *run_server(void *server)
{
    require(sdb_server_run(server) == SDB_OK);
    return NULL;
}

static sdb_slice post(sdb_client *client, const char *target, const void *body, size_t size)
{
    sdb_slice reply = {NULL, 0};
    const sdb_status status =
        sdb_client_call(client, "POST", target, (sdb_slice){body, size}, &reply);

    require(client->http_status != 500);
    return status == SDB_OK ? reply : (sdb_slice){NULL, 0};
}

static void post_query(sdb_client *client, const uint8_t *text, size_t size)
{
    char form[3 * INPUT_MAX + 3] = "q=";
    struct json json;
    sdb_slice reply;

    for (size_t i = 0; i < size; i++) (void)snprintf(form + 2 + 3 * i, 4, "%%%02x", text[i]);
    reply = post(client, "/query?db=db&params=%7B%22p%22:1%7D", form, 2 + 3 * size);
    require(!reply.size || (sdb__json_whole(reply.data, reply.size, &json) &&
                            utf8_is_valid(reply.data, reply.size)));
}

/* Snappy's form of one literal: the size as a varint, a tag, and the size less one. */
static void post_message(sdb_client *client, const char *target, const uint8_t *data, size_t size)
{
    uint8_t body[INPUT_MAX + 5] = {(uint8_t)(size | 0x80), (uint8_t)(size >> 7), 61 << 2,
                                   (uint8_t)(size - 1), (uint8_t)((size - 1) >> 8)};

    memcpy(body + 5, data, size);
    (void)post(client, target, body, size + 5);
}

static void send_input(sdb_client *client, uint8_t way, const uint8_t *data, size_t size)
{
    static const char lines[] = "m,k=a f=1.5,i=9223372036854775807i,s=\"x\",b=t 1\nm,j=b i=2i 2\n"
                                "prometheus,name=up,labels={\"k\":\"v\"} value=1,nan_bits=0i 1";
    static const char all[] = "SELECT * FROM /./; SHOW SERIES", read_all[] = "\n\2\20\177";

    (void)post(client, "/api/v2/write?bucket=db", lines, sizeof lines - 1);
    if (way == 'l') (void)post(client, "/write?db=db", data, size);
    if (way == 's') (void)post(client, "/api/v1/prom/write", data, size);
    if (way == 'w') post_message(client, "/api/v1/prom/write", data, size);
    if (way == 'r') post_message(client, "/api/v1/prom/read", data, size);
    if (way == 'q') post_query(client, data, size);
    if (way == 'l') post_query(client, (const uint8_t *)all, sizeof all - 1);
    if (way == 'w')
        post_message(client, "/api/v1/prom/read", (const uint8_t *)read_all, sizeof read_all - 1);
}

/* Most random text ends here, which is much faster than starting a server. */
static bool is_influxql(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    const char *text = sdb__string_keep(&arena, data, size);
    struct iql_statement *statements = NULL;
    sdb_status status;

    require(text);
    status = sdb__influxql_parse(text, (sdb_slice){"{\"p\":1}", 7}, &arena, &statements);
    require(status == SDB_OK || status == SDB_INVALID || status == SDB_LIMIT);
    sdb__arena_done(&arena);
    return status == SDB_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char settings[] = "listen = 127.0.0.1:0\nauth = off\nquery_timeout = 1s\n"
                                   "max_result = 64K\nshutdown_timeout = 0\nevent_loop = epoll";
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config = NULL;
    sdb_server *server = NULL;
    sdb_client *client = NULL;
    sdb_db *db = NULL;
    pthread_t thread;
    char url[100];

    if (size < 2 || size > INPUT_MAX || !*data || !strchr("qlwrs", *data)) return 0;
    if (*data == 'q' && !is_influxql(data + 1, size - 1)) return 0;
    require(sdb_open(":memory:", NULL, &db) == SDB_OK && sdb_server_config_new(&config) == SDB_OK);
    require(sdb__config_parse(config, settings, sizeof settings - 1) == SDB_OK);
    options.config = config;
    require(sdb_server_open(db, &options, &server) == SDB_OK);
    require(pthread_create(&thread, NULL, run_server, server) == 0);
    (void)snprintf(url, sizeof url, "http://%s", sdb_server_address(server, "http"));
    require(sdb_client_open(url, NULL, &client) == SDB_OK);
    send_input(client, *data, data + 1, size - 1);
    sdb_client_close(client);
    sdb_server_stop(server);
    require(pthread_join(thread, NULL) == 0);
    sdb_server_close(server);
    sdb_server_config_free(config);
    require(sdb_close(db) == SDB_OK);
    return 0;
}
