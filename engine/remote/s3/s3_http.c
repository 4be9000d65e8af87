/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_http.c: one HTTP exchange with an S3 store, through libcurl.
 *
 * Redirects are not followed, since they would carry the session token to another host. libcurl
 * takes a proxy from http_proxy, https_proxy and no_proxy, except for a loopback endpoint.
 */
#include "engine/remote/s3/s3_http.h"

#include <sdb/guard.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/remote/http/curl_driver.h"
#include "engine/text/ascii_text.h"
#include "engine/text/hex.h"

#if defined(HAVE_CURL)

enum { PROGRESS_MIN = 1024, TRANSFER_BUFFER_SIZE = 256 << 10 };

sdb_status sdb__s3_http_load(void)
{
    const char *problem = sdb__curl_load();

    return problem ? FAIL(SDB_INVALID, "S3 needs libcurl: %s", problem) : SDB_OK;
}

void sdb__s3_hash_payload(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE])
{
    uint8_t digest[32];

    if (size && sdb__curl.sha256 && sdb__curl.sha256(data, size, digest))
        hex_encode(digest, SHA256_SIZE, out_hex);
    else
        sdb__sigv4_hash(data, size, out_hex);
}

/* ---- one exchange ------------------------------------------------------------------------- */

struct http_transfer {
    struct s3_exchange *exchange;
    struct curl_slist *headers;
    sdb_status receive_status;
    curl_off_t moved;     /* bytes in both directions, at the last progress */
    uint64_t progress_ns; /* when that was */
    char error[CURL_ERROR_SIZE];
};

static size_t on_header(char *line, size_t size, size_t count, void *context)
{
    struct http_transfer *transfer = context;

    sdb__s3_parse_header(&transfer->exchange->head, line, size * count);
    return size * count;
}

static size_t on_body(char *data, size_t size, size_t count, void *context)
{
    struct http_transfer *transfer = context;
    const struct s3_exchange *exchange = transfer->exchange;

    transfer->receive_status = exchange->receive(exchange->context, data, size * count);
    return transfer->receive_status == SDB_OK ? size * count : 0;
}

static int on_progress(void *context, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    struct http_transfer *transfer = context;

    (void)to_receive, (void)to_send;
    if (received + sent < transfer->moved || received + sent >= transfer->moved + PROGRESS_MIN) {
        transfer->moved = received + sent;
        transfer->progress_ns = sdb__clock_now_ns();
    }
    return 0;
}

#define SET(option, value) \
    (failures += sdb__curl.easy_setopt(easy, CURLOPT_##option, value) != CURLE_OK)

static sdb_status configure(CURL *easy, struct http_transfer *transfer)
{
    const struct s3_exchange *x = transfer->exchange;
    int failures = 0;

    for (size_t i = 0; i < x->header_count; i++) {
        struct curl_slist *longer = sdb__curl.slist_append(transfer->headers, x->header_lines[i]);

        if (!longer) return FAIL(SDB_NOMEM, "out of memory in libcurl");
        transfer->headers = longer;
    }
    SET(URL, x->url);
    SET(PATH_AS_IS, 1L); /* a key may contain "/../" */
    SET(HTTPHEADER, transfer->headers);
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(USERAGENT, "sdb/" PACKAGE_VERSION);
    SET(NOSIGNAL, 1L);
    SET(TCP_KEEPALIVE, 1L);
    SET(SUPPRESS_CONNECT_HEADERS, 1L);
    SET(BUFFERSIZE, (long)TRANSFER_BUFFER_SIZE);
    SET(UPLOAD_BUFFERSIZE, (long)TRANSFER_BUFFER_SIZE);
    SET(ERRORBUFFER, transfer->error);
    SET(HEADERFUNCTION, on_header);
    SET(HEADERDATA, transfer);
    SET(WRITEFUNCTION, on_body);
    SET(WRITEDATA, transfer);
    SET(XFERINFOFUNCTION, on_progress);
    SET(XFERINFODATA, transfer);
    SET(NOPROGRESS, 0L);
    if (x->avoids_proxy || x->config->endpoint.is_loopback) SET(PROXY, "");
    failures += !sdb__curl_trust(easy, x->config->ca_bundle);
    if (x->method[0] == 'P') {
        SET(POSTFIELDSIZE_LARGE, (curl_off_t)x->body_size);
        SET(POSTFIELDS, x->body_size ? x->body : "");
    }
    if (!strcmp(x->method, "HEAD"))
        SET(NOBODY, 1L);
    else
        SET(CUSTOMREQUEST, x->method);
    return failures ? FAIL(SDB_IO, "libcurl rejected an option, or ran out of memory") : SDB_OK;
}

static sdb_status explain(struct http_transfer *transfer, CURLcode code)
{
    struct s3_exchange *x = transfer->exchange;
    char reason[160];

    if (transfer->receive_status != SDB_OK) return transfer->receive_status;
    if (code == CURLE_OK) return SDB_OK;
    if (code == CURLE_OUT_OF_MEMORY) return FAIL(SDB_NOMEM, "out of memory in libcurl");
    /* libcurl quotes a malformed proxy URL, with its password. */
    ascii_copy_printable(reason, sizeof reason,
                           *transfer->error && !strchr(transfer->error, '@')
                               ? transfer->error
                               : sdb__curl.easy_strerror(code));
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
        return FAIL(SDB_IO,
                    "cannot verify the certificate of %s: %s; check AWS_CA_BUNDLE or SSL_CERT_FILE",
                    x->config->endpoint.host, reason);
    x->is_transient = true;
    return FAIL(SDB_IO, "the store at %s is unreachable: %s", x->config->endpoint.host, reason);
}

static sdb_status check_progress(void *context)
{
    const struct http_transfer *transfer = context;
    struct s3_exchange *x = transfer->exchange;

    TRY(x->cancel.check(x->cancel.context));
    if (sdb__clock_now_ns() - transfer->progress_ns <= x->timeout_ms * SDB_MS_NS) return SDB_OK;
    x->is_transient = true;
    return FAIL(SDB_TIMEOUT, "the store at %s made no progress for %llu ms",
                x->config->endpoint.host, (unsigned long long)x->timeout_ms);
}

sdb_status sdb__s3_http_run(struct s3_connection *connection, struct s3_exchange *exchange)
{
    struct http_transfer transfer = {.exchange = exchange};
    CURLcode result = CURLE_OK;
    sdb_status status;

    if (!connection->easy) connection->easy = sdb__curl.easy_init();
    if (!connection->multi) connection->multi = sdb__curl.multi_init();
    if (!connection->easy || !connection->multi) return FAIL(SDB_NOMEM, "out of memory in libcurl");
    status = configure(connection->easy, &transfer);
    transfer.progress_ns = sdb__clock_now_ns();
    if (status == SDB_OK)
        status = sdb__curl_perform(connection->multi, connection->easy, check_progress, &transfer,
                                   &result);
    if (status == SDB_OK) status = explain(&transfer, result);
    sdb__curl.easy_reset(connection->easy); /* forgets the pointers into this frame */
    sdb__curl.slist_free_all(transfer.headers);
    return status;
}

void sdb__s3_connection_done(struct s3_connection *connection)
{
    sdb__curl_close(connection->multi, connection->easy);
}

#else

sdb_status sdb__s3_http_load(void)
{
    return FAIL(SDB_INVALID, "S3 needs libcurl, and this build of sdb was made without it");
}

sdb_status sdb__s3_http_run(struct s3_connection *connection, struct s3_exchange *exchange)
{
    (void)connection, (void)exchange;
    return sdb__s3_http_load();
}

void sdb__s3_connection_done(struct s3_connection *connection)
{
    (void)connection;
}

void sdb__s3_hash_payload(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE])
{
    sdb__sigv4_hash(data, size, out_hex);
}

#endif
