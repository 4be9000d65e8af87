/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_transport.c: one HTTP or SMTP exchange with a provider, through libcurl.
 *
 * The allow list is applied when libcurl asks for a socket, to the very address that it connects
 * to. Proxies and redirects are off, since they would reach other addresses.
 */
#include "services/messaging/notify/http/notify_transport.h"

#include "engine/base/status.h"
#include "engine/remote/http/curl_driver.h"

#if defined(HAVE_CURL)
#include <netinet/in.h>
#include <stdlib.h>

enum { MAX_REPLY = 16384, MAX_RETRY_AFTER_S = 86400 };

sdb_status sdb__notify_transport_load(void)
{
    const char *problem = sdb__curl_load();

    return problem ? FAIL(SDB_INVALID, "notifications need libcurl: %s", problem) : SDB_OK;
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

    if (notify_length(reply) >= MAX_REPLY) return 0;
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
    struct curl_slist *list = sdb__curl.slist_append(transfer->list, text);

    if (list) transfer->list = list;
    return list != NULL;
}

#define SET(option, value) (sdb__curl.easy_setopt(easy, CURLOPT_##option, value) == CURLE_OK)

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

static sdb_status check_client(void *client)
{
    return check_cancelled(client, 0, 0, 0, 0) ? SDB_CANCELLED : SDB_OK;
}

static CURLcode perform(struct notify_client *client, CURL *easy)
{
    CURLcode result = CURLE_ABORTED_BY_CALLBACK;
    const sdb_status status =
        sdb__curl_perform(client->connections, easy, check_client, client, &result);

    return status == SDB_NOMEM ? CURLE_OUT_OF_MEMORY : result;
}

sdb_status sdb__notify_exchange(struct notify_client *client, struct notify_exchange *exchange)
{
    struct notify_transfer transfer = {.client = client, .exchange = exchange};
    CURLcode result = CURLE_FAILED_INIT;
    curl_off_t seconds = 0;
    CURL *easy;

    TRY(sdb__notify_transport_load());
    if (exchange->reply.pool->failed) return FAIL(SDB_NOMEM, "out of memory");
    if (!client->connections) client->connections = sdb__curl.multi_init();
    easy = client->connections ? sdb__curl.easy_init() : NULL;
    if (easy && configure(easy, &transfer)) result = perform(client, easy);
    if (easy && !exchange->mail_to) {
        (void)sdb__curl.easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &exchange->code);
        (void)sdb__curl.easy_getinfo(easy, CURLINFO_RETRY_AFTER, &seconds);
        if (exchange->code >= 200) result = CURLE_OK; /* even if the body was cut short */
    }
    sdb__curl.easy_cleanup(easy);
    sdb__curl.slist_free_all(transfer.list);
    if (seconds > MAX_RETRY_AFTER_S) seconds = MAX_RETRY_AFTER_S;
    exchange->retry_after_ms = seconds > 0 ? (uint64_t)seconds * 1000 : 0;
    if (result == CURLE_OK) return SDB_OK;
    if (*transfer.denied && !transfer.was_allowed)
        return FAIL(SDB_DENIED, "%s is not allowed by the setting outbound.allow", transfer.denied);
    if (result == CURLE_USE_SSL_FAILED)
        return FAIL(SDB_IO, "the mail server does not offer STARTTLS; see \"starttls\"");
    return FAIL(result == CURLE_URL_MALFORMAT ? SDB_INVALID : SDB_IO, "%s",
                sdb__curl.easy_strerror(result));
}

void sdb__notify_client_done(struct notify_client *client)
{
    sdb__curl_close(client->connections, NULL);
    client->connections = NULL;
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
