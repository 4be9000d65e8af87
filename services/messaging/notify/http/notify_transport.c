/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_transport.c: drives libcurl, which is loaded at first use as it is for S3.
 *
 * The allow list is applied when libcurl asks for a socket, to the very address that it connects
 * to. Proxies and redirects are off, since they would reach other addresses.
 */
#include "services/messaging/notify/http/notify_transport.h"

#include "engine/base/status.h"

#if defined(HAVE_CURL)
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>

#include "engine/base/dynamic_library.h"

enum { POLL_MS = 100, MAX_REPLY = 16384, MAX_RETRY_AFTER_S = 86400 };

#define CURL_FUNCTIONS(X)                                                                          \
    X(global_init) X(slist_append) X(slist_free_all) X(easy_init) X(easy_setopt) X(easy_getinfo)   \
    X(easy_strerror) X(easy_cleanup) X(multi_init) X(multi_add_handle) X(multi_perform)            \
    X(multi_poll) X(multi_info_read) X(multi_remove_handle) X(multi_cleanup)

static struct {
#define X(name) __typeof__(curl_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    CURL_FUNCTIONS(X)
#undef X
    struct library_problem problem;
} curl;

static void load_once(void)
{
#define X(name) {"curl_" #name, (void *)&curl.name, false},
    static const struct library_symbol symbols[] = {CURL_FUNCTIONS(X)};
#undef X

    sdb__library_load("libcurl.so.4", symbols, sizeof symbols / sizeof *symbols, &curl.problem);
    if (!*curl.problem.text && curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        curl.problem = (struct library_problem){"curl_global_init failed"};
}

sdb_status sdb__notify_transport_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_once);
    if (!*curl.problem.text) return SDB_OK;
    return FAIL(SDB_INVALID, "notifications need libcurl: %s", curl.problem.text);
}

struct notify_transfer {
    struct notify_client *client;
    struct notify_exchange *exchange;
    struct curl_slist *list; /* headers, or the recipient */
    size_t uploaded;
    bool was_allowed;
    char denied[NET_ADDRESS_TEXT_MAX];
};

static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *peer)
{
    struct notify_transfer *transfer = context;
    struct net_address address = {.is_v6 = peer->family == AF_INET6};
    union {
        struct sockaddr_in6 v6;
        struct sockaddr_in v4;
    } copy = {0};

    (void)purpose;
    if ((!address.is_v6 && peer->family != AF_INET) || peer->addrlen > sizeof copy)
        return CURL_SOCKET_BAD;
    memcpy(&copy, &peer->addr, peer->addrlen);
    if (address.is_v6) memcpy(address.ip, &copy.v6.sin6_addr, sizeof copy.v6.sin6_addr);
    else memcpy(address.ip, &copy.v4.sin_addr, sizeof copy.v4.sin_addr);
    address.port = ntohs(address.is_v6 ? copy.v6.sin6_port : copy.v4.sin_port);
    if (!sdb__allow_list_permits(transfer->client->allowed, &address)) {
        (void)sdb__address_format(&address, transfer->denied);
        return CURL_SOCKET_BAD;
    }
    transfer->was_allowed = true;
    return socket(peer->family, peer->socktype | SOCK_CLOEXEC, peer->protocol);
}

static size_t keep_reply(char *data, size_t size, size_t count, void *context)
{
    struct notify_text *reply = context;

    if (reply->size >= MAX_REPLY) return 0;
    sdb__notify_append(reply, data, size * count);
    return size * count;
}

/* CURLINFO_RESPONSE_CODE may hold the reply to the QUIT that follows an error. */
static size_t keep_smtp_error(char *line, size_t size, size_t count, void *context)
{
    struct notify_exchange *exchange = context;

    if (!exchange->code && size * count >= 3 && (*line == '4' || *line == '5'))
        exchange->code = strtol((char[]){line[0], line[1], line[2], '\0'}, NULL, 10);
    return size * count;
}

static size_t upload(char *data, size_t size, size_t count, void *context)
{
    struct notify_transfer *transfer = context;
    const sdb_slice body = transfer->exchange->body;
    const size_t left = body.size - transfer->uploaded;
    const size_t piece = left < size * count ? left : size * count;

    memcpy(data, (const char *)body.data + transfer->uploaded, piece);
    transfer->uploaded += piece;
    return piece;
}

/* libcurl blocks while it waits for a mail to be accepted, and calls only this. */
static int check_cancelled(void *client, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    (void)a, (void)b, (void)c, (void)d;
    return atomic_load(&((struct notify_client *)client)->is_cancelled);
}

static bool add_to_list(struct notify_transfer *transfer, const char *text)
{
    struct curl_slist *list = curl.slist_append(transfer->list, text);

    if (list) transfer->list = list;
    return list != NULL;
}

#define SET(option, value) (curl.easy_setopt(easy, CURLOPT_##option, value) == CURLE_OK)

static bool configure(CURL *easy, struct notify_transfer *transfer)
{
    struct notify_exchange *e = transfer->exchange;
    const char *ca_file = transfer->client->ca_file;
    bool is_set = SET(URL, e->url) && SET(PROXY, "") && SET(NOSIGNAL, 1L) &&
                  SET(TIMEOUT_MS, (long)e->timeout_ms) && SET(OPENSOCKETFUNCTION, open_socket) &&
                  SET(OPENSOCKETDATA, transfer) && SET(WRITEFUNCTION, keep_reply) &&
                  SET(WRITEDATA, &e->reply) &&
                  (!*ca_file || (SET(CAINFO, ca_file) && SET(CAPATH, NULL)));

    if (e->username && *e->username)
        is_set = is_set && SET(USERNAME, e->username) && SET(PASSWORD, e->password);
    /* An idle SMTP connection is not kept: closing it later would wait for the reply to QUIT. */
    if (e->mail_to)
        return is_set && add_to_list(transfer, e->mail_to) && SET(MAIL_RCPT, transfer->list) &&
               SET(MAIL_FROM, e->mail_from) && SET(UPLOAD, 1L) && SET(READFUNCTION, upload) &&
               SET(READDATA, transfer) && SET(HEADERFUNCTION, keep_smtp_error) &&
               SET(HEADERDATA, e) && SET(FORBID_REUSE, 1L) && SET(NOPROGRESS, 0L) &&
               SET(XFERINFOFUNCTION, check_cancelled) && SET(XFERINFODATA, transfer->client) &&
               SET(SERVER_RESPONSE_TIMEOUT, (long)(e->timeout_ms / 1000 + 1)) &&
               SET(USE_SSL, (long)(e->requires_starttls ? CURLUSESSL_ALL : CURLUSESSL_NONE));
    for (const char **header = e->headers; *header; header++)
        is_set = is_set && add_to_list(transfer, *header);
    return is_set && add_to_list(transfer, "Expect:") && SET(HTTPHEADER, transfer->list) &&
           SET(USERAGENT, "sdb") && SET(POSTFIELDSIZE, (long)e->body.size) &&
           SET(POSTFIELDS, e->body.data) &&
           SET(HTTP_VERSION, (long)(e->uses_http2 ? CURL_HTTP_VERSION_2 : CURL_HTTP_VERSION_1_1));
}

static CURLcode perform(struct notify_client *client, CURL *easy)
{
    CURLM *multi = client->connections;
    const CURLMsg *end;
    CURLcode result;
    int count = 0;

    if (curl.multi_add_handle(multi, easy) != CURLM_OK) return CURLE_OUT_OF_MEMORY;
    while (!atomic_load(&client->is_cancelled) && curl.multi_perform(multi, &count) == CURLM_OK &&
           count && curl.multi_poll(multi, NULL, 0, POLL_MS, NULL) == CURLM_OK)
        continue;
    end = curl.multi_info_read(multi, &count);
    result = end ? end->data.result : CURLE_ABORTED_BY_CALLBACK;
    (void)curl.multi_remove_handle(multi, easy);
    return result;
}

sdb_status sdb__notify_exchange(struct notify_client *client, struct notify_exchange *exchange)
{
    struct notify_transfer transfer = {.client = client, .exchange = exchange};
    CURLcode result = CURLE_FAILED_INIT;
    curl_off_t seconds = 0;
    CURL *easy;

    TRY(sdb__notify_transport_load());
    if (exchange->reply.pool->failed) return FAIL(SDB_NOMEM, "out of memory");
    if (!client->connections) client->connections = curl.multi_init();
    easy = client->connections ? curl.easy_init() : NULL;
    if (easy && configure(easy, &transfer)) result = perform(client, easy);
    if (easy && !exchange->mail_to) {
        (void)curl.easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &exchange->code);
        (void)curl.easy_getinfo(easy, CURLINFO_RETRY_AFTER, &seconds);
        if (exchange->code >= 200) result = CURLE_OK; /* even if the body was cut short */
    }
    curl.easy_cleanup(easy);
    curl.slist_free_all(transfer.list);
    if (seconds > MAX_RETRY_AFTER_S) seconds = MAX_RETRY_AFTER_S;
    exchange->retry_after_ms = seconds > 0 ? (uint64_t)seconds * 1000 : 0;
    if (result == CURLE_OK) return SDB_OK;
    if (*transfer.denied && !transfer.was_allowed)
        return FAIL(SDB_DENIED, "%s is not allowed by the setting outbound.allow", transfer.denied);
    if (result == CURLE_USE_SSL_FAILED)
        return FAIL(SDB_IO, "the mail server does not offer STARTTLS; see \"starttls\"");
    return FAIL(result == CURLE_URL_MALFORMAT ? SDB_INVALID : SDB_IO, "%s",
                curl.easy_strerror(result));
}

void sdb__notify_client_done(struct notify_client *client)
{
    sigset_t pipe, previous;

    if (!client->connections) return;
    /* This runs on the application's thread, and closing TLS writes to the sockets. */
    (void)sigemptyset(&pipe);
    (void)sigaddset(&pipe, SIGPIPE);
    (void)pthread_sigmask(SIG_BLOCK, &pipe, &previous);
    (void)curl.multi_cleanup(client->connections);
    client->connections = NULL;
    if (!sigismember(&previous, SIGPIPE)) (void)sigtimedwait(&pipe, NULL, &(struct timespec){0});
    (void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
}

#else

sdb_status sdb__notify_transport_load(void)
{
    return FAIL(SDB_INVALID, "notifications need libcurl, and sdb was built without it");
}

sdb_status sdb__notify_exchange(struct notify_client *client, struct notify_exchange *exchange)
{
    (void)client, (void)exchange;
    return sdb__notify_transport_load();
}

void sdb__notify_client_done(struct notify_client *client)
{
    (void)client;
}

#endif
