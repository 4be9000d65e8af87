/* SPDX-License-Identifier: Apache-2.0 */
/* ws_handshake.c: the WebSocket opening handshake, for servers and clients. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/md.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"
#include "engine/net/url.h"
#include "engine/net/ws_connection.h"
#include "engine/text/base64.h"

enum { NONCE_SIZE = 16, KEY_SIZE = 24, ACCEPT_SIZE = 28, HANDSHAKE_HEADERS = 6 };

#define DEFLATE_TERMS "permessage-deflate; server_no_context_takeover; client_no_context_takeover"

static void compute_accept(const char *key, char out[ACCEPT_SIZE + 1])
{
    static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    uint8_t digest[SHA1_SIZE];

    sdb__sha1(key, KEY_SIZE, guid, sizeof guid - 1, digest);
    sdb__base64_write(digest, sizeof digest, out);
}

/* A list may be spread over several headers. */
static bool lists_token(const struct http_header *headers, size_t count, const char *name,
                        const char *token)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(headers[i].name, name) == 0 && sdb__http_has_token(headers[i].value, token))
            return true;
    return false;
}

static bool announces_upgrade(const struct http_header *headers, size_t count)
{
    return lists_token(headers, count, "upgrade", "websocket") &&
           lists_token(headers, count, "connection", "upgrade");
}

/* Returns NULL unless there is exactly one such header. */
static const char *only_header(const struct http_header *headers, size_t count, const char *name)
{
    const char *value = NULL;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(headers[i].name, name) != 0) continue;
        if (value) return NULL;
        value = headers[i].value;
    }
    return value;
}

/* Extension negotiation */

enum deflate_parameter {
    SERVER_NO_TAKEOVER,
    CLIENT_NO_TAKEOVER,
    SERVER_WINDOW,
    CLIENT_WINDOW,
    PARAMETER_COUNT
};

struct deflate_terms {
    bool has[PARAMETER_COUNT];
    int bits[PARAMETER_COUNT]; /* 0 without a value */
};

/* Skips the word and the blanks around it, if it comes next. */
static bool skip_word(const char **cursor, const char *word)
{
    const char *at = *cursor + strspn(*cursor, " \t");
    size_t size = strcspn(at, " \t;,=");

    if (size != strlen(word) || ascii_ncasecmp(at, word, size) != 0) return false;
    *cursor = at + size + strspn(at + size, " \t");
    return true;
}

/* Returns a window size from 8 to 15, which may be quoted, or -1. */
static int read_window_bits(const char **cursor)
{
    for (int bits = 8; bits <= 15; bits++) {
        char plain[4], quoted[6];

        (void)snprintf(plain, sizeof plain, "%d", bits);
        (void)snprintf(quoted, sizeof quoted, "\"%d\"", bits);
        if (skip_word(cursor, plain) || skip_word(cursor, quoted)) return bits;
    }
    return -1;
}

/* Reads one element of the list. Returns false unless it is a valid permessage-deflate. */
static bool read_deflate_terms(const char **cursor, struct deflate_terms *terms)
{
    static const char *const names[PARAMETER_COUNT] = {
        "server_no_context_takeover", "client_no_context_takeover", "server_max_window_bits",
        "client_max_window_bits"};

    *terms = (struct deflate_terms){0};
    if (!skip_word(cursor, "permessage-deflate")) return false;
    while (**cursor == ';') {
        int i = 0;

        ++*cursor;
        while (i < PARAMETER_COUNT && !skip_word(cursor, names[i])) i++;
        if (i == PARAMETER_COUNT || terms->has[i]) return false;
        terms->has[i] = true;
        if (**cursor == '=') {
            ++*cursor;
            terms->bits[i] = read_window_bits(cursor);
            if (terms->bits[i] < 0 || i < SERVER_WINDOW) return false;
        }
    }
    if (terms->has[SERVER_WINDOW] && !terms->bits[SERVER_WINDOW]) return false;
    return !**cursor || **cursor == ',';
}

static bool find_deflate_offer(const struct http_request *request, struct deflate_terms *out_terms)
{
    for (size_t i = 0; i < request->header_count; i++) {
        const char *at = request->headers[i].value;

        if (strcmp(request->headers[i].name, "sec-websocket-extensions") != 0) continue;
        do {
            if (read_deflate_terms(&at, out_terms)) return true;
            at += strcspn(at, ",");
        } while (*at++);
    }
    return false;
}

/* Server */

bool sdb__ws_is_upgrade(const struct http_request *request)
{
    return announces_upgrade(request->headers, request->header_count);
}

static bool is_valid_key(const char *key)
{
    size_t size = 0;

    while (key && (ascii_is_alnum(key[size]) || key[size] == '+' || key[size] == '/')) size++;
    return size == KEY_SIZE - 2 && strcmp(key + size, "==") == 0;
}

static sdb_status refuse(struct http_request *request, int status, const char *message)
{
    if (status == 426) {
        (void)sdb__http_add_header(request, "Upgrade", "websocket");
        (void)sdb__http_add_header(request, "Sec-WebSocket-Version", "13");
    }
    sdb__http_reply_error(request, status, message);
    return FAIL(status == 503 ? SDB_NOMEM : SDB_INVALID, "%s", message);
}

static void negotiate_deflate(struct websocket *ws, struct http_request *request)
{
    char answer[sizeof DEFLATE_TERMS + 32] = DEFLATE_TERMS;
    struct deflate_terms terms;

    ws->uses_deflate = find_deflate_offer(request, &terms);
    if (!ws->uses_deflate) return;
    if (terms.has[SERVER_WINDOW]) {
        /* A message that fits in the client's window cannot refer to anything outside it. */
        if (terms.bits[SERVER_WINDOW] < 15)
            ws->max_deflate_input = (size_t)1 << terms.bits[SERVER_WINDOW];
        (void)snprintf(answer, sizeof answer, DEFLATE_TERMS "; server_max_window_bits=%d",
                       terms.bits[SERVER_WINDOW]);
    }
    (void)sdb__http_add_header(request, "Sec-WebSocket-Extensions", answer);
}

sdb_status sdb__ws_accept(struct http_request *request, const struct ws_options *options,
                          const struct ws_handler *handler, void *context,
                          struct websocket **out_ws)
{
    static const struct ws_options defaults;
    const struct http_header *headers = request->headers;
    const size_t count = request->header_count;
    const char *key = only_header(headers, count, "sec-websocket-key");
    const char *version = only_header(headers, count, "sec-websocket-version");
    char accept[ACCEPT_SIZE + 1];
    struct net_stream *stream;
    struct websocket *ws;

    if (!options) options = &defaults;
    if (!sdb__ws_is_upgrade(request)) return refuse(request, 426, "this URL needs a WebSocket");
    if (strcmp(request->method, "GET") != 0)
        return refuse(request, 400, "a WebSocket handshake must use GET");
    if (!version || strcmp(version, "13") != 0)
        return refuse(request, 426, "only WebSocket version 13 is supported");
    if (!is_valid_key(key)) return refuse(request, 400, "invalid Sec-WebSocket-Key");
    ws = sdb__ws_alloc(sdb__http_loop(request), options, handler, context);
    if (!ws) return refuse(request, 503, "out of memory for the WebSocket");
    compute_accept(key, accept);
    (void)sdb__http_add_header(request, "Sec-WebSocket-Accept", accept);
    if (options->protocol &&
        lists_token(headers, count, "sec-websocket-protocol", options->protocol))
        (void)sdb__http_add_header(request, "Sec-WebSocket-Protocol", options->protocol);
    if (!options->no_deflate) negotiate_deflate(ws, request);
    stream = sdb__http_upgrade(request, "websocket");
    if (!stream) {
        sdb__mem_free(ws->loop->allocator, ws);
        return FAIL(SDB_IO, "the connection cannot be upgraded to a WebSocket");
    }
    sdb__ws_start(ws, stream);
    *out_ws = ws;
    return SDB_OK;
}

/* Client */

struct ws_handshake {
    struct http_client *client;
    struct net_task report_failure;
    bool offered_deflate;
    char key[KEY_SIZE + 1];
    char protocol[]; /* empty if none was offered */
};

static void free_handshake(struct websocket *ws)
{
    sdb__http_client_free(ws->handshake->client);
    sdb__mem_free(ws->loop->allocator, ws->handshake);
    ws->handshake = NULL;
}

static void report_failure(void *context)
{
    free_handshake(context);
    sdb__ws_finish(context);
}

void sdb__ws_cancel_handshake(struct websocket *ws)
{
    if (!ws->handshake) return;
    sdb__http_client_free(ws->handshake->client);
    ws->handshake->client = NULL;
    sdb__loop_defer(ws->loop, &ws->handshake->report_failure);
}

static void fail_handshake(struct websocket *ws, const char *reason)
{
    sdb__ws_set_outcome(ws, WS_ABNORMAL, reason);
    sdb__ws_abort(ws);
}

static const char *check_response(struct websocket *ws, const struct http_response *response)
{
    const struct http_header *headers = response->headers;
    const size_t count = response->header_count;
    const char *accept = only_header(headers, count, "sec-websocket-accept"), *value;
    char expected[ACCEPT_SIZE + 1];
    struct deflate_terms terms;

    compute_accept(ws->handshake->key, expected);
    if (!announces_upgrade(headers, count)) return "the server switched to another protocol";
    if (!accept || strcmp(accept, expected) != 0) return "wrong Sec-WebSocket-Accept";
    value = only_header(headers, count, "sec-websocket-protocol");
    if (sdb__http_find_header(headers, count, "sec-websocket-protocol") &&
        (!value || !*value || strcmp(value, ws->handshake->protocol) != 0))
        return "the server selected a subprotocol that was not offered";
    ws->uses_deflate = sdb__http_find_header(headers, count, "sec-websocket-extensions") != NULL;
    value = only_header(headers, count, "sec-websocket-extensions");
    if (ws->uses_deflate &&
        (!value || !ws->handshake->offered_deflate || !read_deflate_terms(&value, &terms) ||
         *value || !terms.has[SERVER_NO_TAKEOVER] || terms.has[CLIENT_WINDOW]))
        return "the server selected an extension or parameter that was not offered";
    return NULL;
}

static void on_upgraded(void *context, const struct http_response *response,
                        struct net_stream *stream)
{
    struct websocket *ws = context;
    const char *error = check_response(ws, response);

    if (error) {
        sdb__stream_abort(stream);
        fail_handshake(ws, error);
        return;
    }
    free_handshake(ws);
    sdb__ws_start(ws, stream);
    if (ws->handler->opened) ws->handler->opened(ws->context);
}

static void on_refusal(void *context, const struct http_response *response)
{
    char reason[80];

    (void)snprintf(reason, sizeof reason, "the server answered %d %s", response->status,
                   sdb__http_reason(response->status));
    fail_handshake(context, reason);
}

static void on_failure(void *context, sdb_status status)
{
    (void)status;
    fail_handshake(context, sdb_errmsg());
}

static sdb_status send_handshake(struct websocket *ws, const struct ws_connect_options *options,
                                 const struct url *url)
{
    static const struct http_call_handler handler = {
        .response = on_refusal, .done = on_failure, .upgraded = on_upgraded};
    struct http_header headers[HTTP_MAX_HEADERS] = {{"Upgrade", "websocket"},
                                                    {"Connection", "Upgrade"},
                                                    {"Sec-WebSocket-Version", "13"},
                                                    {"Sec-WebSocket-Key", ws->handshake->key}};
    struct http_call_options call = {.headers = headers, .header_count = 4};
    uint8_t nonce[NONCE_SIZE];
    sdb_status status;
    char *target;

    if (options->header_count >= HTTP_MAX_HEADERS - HANDSHAKE_HEADERS)
        return FAIL(SDB_INVALID, "a WebSocket handshake can have at most 100 headers");
    sdb__loop_random(ws->loop, nonce, sizeof nonce);
    sdb__base64_write(nonce, sizeof nonce, ws->handshake->key);
    if (ws->handshake->offered_deflate)
        headers[call.header_count++] = (struct http_header){"Sec-WebSocket-Extensions",
                                                            DEFLATE_TERMS};
    if (options->ws.protocol)
        headers[call.header_count++] = (struct http_header){"Sec-WebSocket-Protocol",
                                                            options->ws.protocol};
    for (size_t i = 0; i < options->header_count; i++)
        headers[call.header_count++] = options->headers[i];
    call.target = target = sdb__mem_strdup(ws->loop->allocator, url->target);
    if (!target) return SDB_NOMEM;
    target[url->target_size] = '\0';
    status = sdb__http_call_start(ws->handshake->client, &call, &handler, ws, NULL);
    sdb__mem_free(ws->loop->allocator, target);
    return status;
}

sdb_status sdb__ws_connect(struct net_loop *loop, const struct ws_connect_options *options,
                           const struct ws_handler *handler, void *context,
                           struct websocket **out_ws)
{
    const struct http_client_options client = {
        .url = options->url, .tls = options->tls, .address = options->address};
    const char *protocol = options->ws.protocol ? options->ws.protocol : "";
    struct ws_handshake *handshake;
    struct websocket *ws;
    sdb_status status;
    struct url url;

    TRY(sdb__url_parse(options->url, &url));
    ws = sdb__ws_alloc(loop, &options->ws, handler, context);
    if (!ws) return SDB_NOMEM;
    ws->is_client = true;
    ws->handshake = handshake =
        sdb__mem_zalloc(loop->allocator, 1, sizeof *handshake + strlen(protocol) + 1);
    status = handshake ? sdb__http_client_new(loop, &client, &handshake->client) : SDB_NOMEM;
    if (status == SDB_OK) {
        handshake->report_failure = (struct net_task){.run = report_failure, .context = ws};
        handshake->offered_deflate = !options->ws.no_deflate;
        memcpy(handshake->protocol, protocol, strlen(protocol) + 1);
        status = send_handshake(ws, options, &url);
    }
    if (status != SDB_OK) {
        if (handshake) free_handshake(ws);
        sdb__mem_free(loop->allocator, ws);
        return status;
    }
    *out_ws = ws;
    return SDB_OK;
}
