/* SPDX-License-Identifier: Apache-2.0 */
/* resp_fixture.c: a server on a thread of the test, and a client that compares raw bytes. */
#include "tests/services/protocols/resp/resp_fixture.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

enum { CLIENTS_MAX = 64, LINE_BYTES = 1024 };

sdb_db *db;
static sdb_server *server;
static pthread_t thread;
static sdb_status served;
static int clients[CLIENTS_MAX];
static size_t client_count;

static void *serve(void *unused)
{
    served = sdb_server_run(server);
    return unused;
}

void server_start(const char *const *settings)
{
    server_start_at(":memory:", settings);
}

void server_start_at(const char *path, const char *const *settings)
{
    sdb_server_options options = {.size = sizeof options};
    sdb_server_config *config;
    char token[SDB_TOKEN_TEXT];

    OK(sdb_open(path, NULL, &db));
    /* With a token in the database, the server writes no token file. */
    OK(sdb_token_create(db, "first", SDB_ROLE_ADMIN, 0, token));
    OK(sdb_server_config_new(&config));
    OK(sdb_server_config_set(config, "listen", "127.0.0.1:0"));
    OK(sdb_server_config_set(config, "resp.listen", "127.0.0.1:0"));
    OK(sdb_server_config_set(config, "auth", "off"));
    for (; settings && *settings; settings += 2)
        OK(sdb_server_config_set(config, settings[0], settings[1]));
    options.config = config;
    OK(sdb_server_open(db, &options, &server));
    sdb_server_config_free(config);
    ck_assert_int_eq(pthread_create(&thread, NULL, serve, NULL), 0);
}

void server_finish(void)
{
    while (client_count) (void)close(clients[--client_count]);
    sdb_server_stop(server);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(served, SDB_OK);
    sdb_server_close(server);
    OK(sdb_close(db));
}

int client_open(void)
{
    long port = strtol(strrchr(sdb_server_address(server, "resp"), ':') + 1, NULL, 10);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int client = socket(AF_INET, SOCK_STREAM, 0), on = 1;

    ck_assert_int_ge(client, 0);
    ck_assert_uint_lt(client_count, CLIENTS_MAX);
    ck_assert_int_eq(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), 0);
    ck_assert_int_eq(connect(client, (const struct sockaddr *)&address, sizeof address), 0);
    return clients[client_count++] = client;
}

void client_send(int client, const void *data, size_t size)
{
    ck_assert_int_eq(send(client, data, size, MSG_NOSIGNAL), (ssize_t)size);
}

const char *client_line(int client)
{
    static char line[LINE_BYTES];
    size_t size = 0;

    while (size < 2 || line[size - 2] != '\r' || line[size - 1] != '\n') {
        ck_assert_uint_lt(size, sizeof line);
        ck_assert_msg(recv(client, &line[size++], 1, 0) == 1, "the connection has ended");
    }
    line[size - 2] = '\0';
    return line;
}

size_t client_drain(int client)
{
    char bytes[16384];
    size_t total = 0;
    ssize_t size;

    while ((size = recv(client, bytes, sizeof bytes, 0)) > 0) total += (size_t)size;
    return total;
}

void expect(int client, const char *command, const char *lines)
{
    if (command) {
        client_send(client, command, strlen(command));
        client_send(client, "\r\n", 2);
    }
    for (const char *want = lines;; want++) {
        size_t size = strcspn(want, "|");
        bool is_prefix = size >= 3 && !strncmp(want + size - 3, "...", 3);
        const char *got = client_line(client);

        ck_assert_msg(is_prefix ? !strncmp(got, want, size - 3)
                                : strlen(got) == size && !memcmp(got, want, size),
                      "%.80s: got \"%s\", expected \"%.*s\"", command ? command : "", got,
                      (int)size, want);
        want += size;
        if (!*want) return;
    }
}
