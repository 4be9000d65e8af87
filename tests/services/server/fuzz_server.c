/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_server.c: the server's readers of outside text. The first byte selects one:
 *
 *     c  a config file                      r, b  a server's reply to one statement or to a batch
 *     h  a host or origins                  other "METHOD TARGET\nBODY", sent to a running server
 *     s  a token's scope
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/utf8.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/client/client_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds)
{
    if (!holds) abort();
}

static void read_config(const char *text, size_t size)
{
    sdb_server_config *config = NULL;

    require(sdb_server_config_new(&config) == SDB_OK);
    (void)sdb__config_parse(config, text, size);
    sdb_server_config_free(config);
}

static void read_names(const char *text)
{
    (void)sdb__host_is_allowed(text, "a.example, b.example");
    (void)sdb__allowed_lists_check(text, "");
    (void)sdb__allowed_lists_check("", text);
}

/* A client without a call reads `input` as a whole reply. */
static void read_reply(const char *text, size_t size, bool is_batch)
{
    sdb_client *client = NULL;

    require(sdb_client_open("http://127.0.0.1:1", NULL, &client) == SDB_OK); /* never connects */
    sdb__write_bytes(&client->input, text, size);
    client->is_batch = is_batch;
    client->is_cypher = size % 2;
    if (sdb__client_begin_results(client) == SDB_OK)
        while (sdb_client_next_result(client) == SDB_OK)
            while (sdb_client_next_row(client) == SDB_OK)
                require(sdb_client_column(client, 0).type <= SDB_BLOB);
    sdb_client_close(client);
}

static void *run_server(void *server)
{
    require(sdb_server_run(server) == SDB_OK);
    return NULL;
}

/* Whatever the request, the reply is not a 500, and one that claims to be JSON is. */
static void call_route(const sdb_server *server, char *text, size_t size)
{
    char url[100], *target = text + strcspn(text, " "), *body = target + strcspn(target, "\n");
    sdb_client *client = NULL;
    sdb_slice reply = {NULL, 0};
    struct json json;

    if (!*target || !*body) return;
    *target++ = *body++ = '\0';
    (void)snprintf(url, sizeof url, "http://%s", sdb_server_address(server, "http"));
    require(sdb_client_open(url, NULL, &client) == SDB_OK);
    if (sdb_client_call(client, text, target, (sdb_slice){body, size - (size_t)(body - text)},
                        &reply) == SDB_OK && reply.size && strcmp(text, "POST") == 0)
        require(sdb__json_whole(reply.data, reply.size, &json) &&
                utf8_is_valid(reply.data, reply.size));
    require(client->http_status != 500);
    sdb_client_close(client);
}

static void serve_request(char *text, size_t size)
{
    static const char settings[] = "listen = 127.0.0.1:0\nauth = off\nquery_timeout = 100ms\n"
                                   "sql.memory = 4M\nshutdown_timeout = 0\nevent_loop = epoll";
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
    call_route(server, text, size);
    sdb_server_stop(server);
    require(pthread_join(thread, NULL) == 0);
    sdb_server_close(server);
    sdb_server_config_free(config);
    require(sdb_close(db) == SDB_OK);
}

/* A stored scope may be damaged, so an invalid one is matched too. */
static void read_scope(const char *text)
{
    struct token_scope scope;
    sdb_role role;
    const bool reads_only = sdb__scope_validate(text, &role) == SDB_OK && role == SDB_ROLE_READ;

    (void)snprintf(scope.text, sizeof scope.text, "%s", text);
    for (enum scope_kind kind = SCOPE_TABLE; kind < SCOPE_KINDS; kind++) {
        const struct scope_need need = {kind, {"k:", 2}, true, {"a/\0b", 4}, false};

        if (sdb__scope_check(&scope, need) == SDB_OK)
            require(!reads_only && sdb__scope_lists(&scope, kind, "k:"));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(1, size + 1);

    require(text);
    if (size) memcpy(text, data, size);
    if (*text == 'c')
        read_config(text + 1, size - 1);
    else if (*text == 'r' || *text == 'b')
        read_reply(text + 1, size - 1, *text == 'b');
    else if (*text == 's')
        read_scope(text + 1);
    else if (*text == 'h')
        read_names(text + 1);
    else if (*text >= 'A' && *text <= 'Z')
        serve_request(text, size);
    free(text);
    return 0;
}
