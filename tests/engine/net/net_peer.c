/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_peer.c: a small server and client for tests against other implementations.
 *
 *   net_peer serve auto|epoll [CERTIFICATE KEY]   prints "PORT BACKEND", and serves until SIGTERM
 *   net_peer get URL [CA]                         prints the status and the body
 *   net_peer talk URL [CA]                        checks that a WebSocket echoes messages
 *
 * The routes are in net_routes.c.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/net/tls.h"
#include "engine/net/url.h"
#include "tests/engine/net/net_routes.h"

static struct net_loop *loop;

static void require(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "net_peer: %s\n", sdb_errmsg());
    exit(1);
}

static void on_signal(int number)
{
    (void)number;
    sdb__loop_stop(loop); /* NOLINT(bugprone-signal-handler,cert-sig30-c): it is signal-safe */
}

static int serve(const char *backend, const char *certificate, const char *key)
{
    const struct net_tls_options files = {.certificate_file = certificate, .key_file = key};
    struct routes routes = {0};
    struct http_server_options options = {.on_request = routes_handle, .context = &routes};
    struct http_server *server;

    require(sdb__loop_new(NULL, strcmp(backend, "epoll") ? NET_BACKEND_AUTO : NET_BACKEND_EPOLL,
                          &loop));
    if (certificate) require(sdb__tls_new_server(NULL, &files, &options.tls));
    require(sdb__address_parse("127.0.0.1:0", &options.address));
    require(sdb__http_server_open(loop, &options, &server));
    (void)signal(SIGTERM, on_signal);
    printf("%u %s\n", (unsigned)sdb__http_server_address(server)->port, sdb__loop_backend(loop));
    (void)fflush(stdout);
    require(sdb__loop_run(loop));
    (void)signal(SIGTERM, SIG_IGN);
    sdb__http_server_close(server);
    sdb__loop_free(loop);
    sdb__tls_free(options.tls);
    return 0;
}

static int get(const char *text, struct net_tls *tls)
{
    const struct http_client_options options = {.url = text, .tls = tls};
    struct http_fetch_options fetch = {0};
    struct http_response response;
    struct http_client *client;
    struct url url;

    require(sdb__url_parse(text, &url));
    require(sdb__http_client_new(NULL, &options, &client));
    fetch.call.target = url.target;
    if (sdb__http_fetch(client, &fetch, &response) == SDB_OK)
        printf("%d %s\n", response.status, response.body);
    else
        printf("error: %s\n", sdb_errmsg());
    sdb__http_client_free(client);
    return 0;
}

static const size_t message_sizes[] = {0, 1, 125, 126, 4000, 65535, 65536, 500000};
static uint8_t message[500000];
static size_t echoed;
static struct websocket *ws;

static void send_next(void *context)
{
    (void)context;
    if (echoed == sizeof message_sizes / sizeof *message_sizes)
        sdb__ws_close(ws, 4000, "done");
    else
        (void)sdb__ws_send(ws, echoed % 2 ? WS_TEXT : WS_BINARY, message, message_sizes[echoed]);
}

static void on_echo(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    if (type != (echoed % 2 ? WS_TEXT : WS_BINARY) || size != message_sizes[echoed] ||
        memcmp(data, message, size) != 0) {
        sdb__ws_close(ws, WS_INVALID_DATA, "wrong echo");
        return;
    }
    echoed++;
    send_next(context);
}

static void on_closed(void *context, int code, const char *reason)
{
    (void)context;
    printf("%zu echoed, closed %d %s\n", echoed, code, reason);
    sdb__loop_stop(loop);
}

static int talk(const char *url, struct net_tls *tls)
{
    static const struct ws_handler handler = {
        .message = on_echo, .opened = send_next, .closed = on_closed};
    const struct ws_connect_options options = {.url = url, .tls = tls};

    for (size_t i = 0; i < sizeof message; i++) message[i] = (uint8_t)('a' + i * i % 1009 % 26);
    require(sdb__loop_new(NULL, NET_BACKEND_AUTO, &loop));
    require(sdb__ws_connect(loop, &options, &handler, NULL, &ws));
    require(sdb__loop_run(loop));
    sdb__loop_free(loop);
    return 0;
}

int main(int argc, char **argv)
{
    struct net_tls *tls = NULL;
    int result;

    if (argc < 3) return 2;
    if (strcmp(argv[1], "serve") == 0) return serve(argv[2], argv[3], argc > 4 ? argv[4] : NULL);
    if (argc > 3) {
        const struct net_tls_options files = {.ca_file = argv[3]};

        require(sdb__tls_new_client(NULL, &files, &tls));
    }
    result = strcmp(argv[1], "get") == 0 ? get(argv[2], tls) : talk(argv[2], tls);
    sdb__tls_free(tls);
    return result;
}
