/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_http.c: drives libcurl's multi interface, so that cancellation and the timeout are checked
 * every POLL_MS even while a server is silent.
 *
 * Redirects are not followed, since they would carry the session token to another host. libcurl
 * takes a proxy from http_proxy, https_proxy and no_proxy, except for a loopback endpoint.
 */
#include "engine/remote/s3/s3_http.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <sdb/guard.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/dynamic_library.h"

#if defined(HAVE_CURL)
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

enum { POLL_MS = 25, PROGRESS_MIN = 1024, TRANSFER_BUFFER_SIZE = 256 << 10 };

#define CURL_FUNCTIONS(X)                                                                          \
    X(global_init) X(easy_init) X(easy_cleanup) X(easy_reset) X(easy_setopt) X(easy_strerror)      \
    X(multi_init) X(multi_cleanup) X(multi_add_handle) X(multi_remove_handle) X(multi_perform)     \
    X(multi_poll) X(multi_info_read) X(multi_strerror) X(slist_append) X(slist_free_all)

static struct {
#define X(name) __typeof__(curl_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    CURL_FUNCTIONS(X)
#undef X
    unsigned char *(*sha256)(const unsigned char *data, size_t size, unsigned char *digest);
} curl;
static struct library_problem curl_problem;

static void load_curl(void)
{
#define X(name) {"curl_" #name, (void *)&curl.name, false},
    static const struct library_symbol symbols[] = {{"SHA256", (void *)&curl.sha256, true},
                                                    CURL_FUNCTIONS(X)};
#undef X

    sdb__library_load("libcurl.so.4", symbols, sizeof symbols / sizeof *symbols, &curl_problem);
    if (!*curl_problem.text && curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        curl_problem = (struct library_problem){"curl_global_init failed"};
}

sdb_status sdb__s3_http_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_curl);
    return *curl_problem.text ? FAIL(SDB_INVALID, "S3 needs libcurl: %s", curl_problem.text)
                              : SDB_OK;
}

void sdb__s3_hash_payload(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE])
{
    uint8_t digest[32];

    if (size && curl.sha256 && curl.sha256(data, size, digest))
        sdb__sigv4_hex(digest, out_hex);
    else
        sdb__sigv4_hash(data, size, out_hex);
}

/* ---- SIGPIPE ------------------------------------------------------------------------------ */

/*
 * CURLOPT_NOSIGNAL keeps libcurl away from the process's signal handlers, but then a TLS library
 * that writes to a closed socket raises SIGPIPE. We block it in this thread, and discard it.
 */
struct signal_guard {
    sigset_t pipe, previous;
};

static void block_sigpipe(struct signal_guard *guard)
{
    (void)sigemptyset(&guard->pipe);
    (void)sigaddset(&guard->pipe, SIGPIPE);
    (void)pthread_sigmask(SIG_BLOCK, &guard->pipe, &guard->previous);
}

static void restore_sigpipe(const struct signal_guard *guard)
{
    if (sigismember(&guard->previous, SIGPIPE)) return;
    (void)sigtimedwait(&guard->pipe, NULL, &(struct timespec){0});
    (void)pthread_sigmask(SIG_UNBLOCK, &guard->pipe, NULL);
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

#define SET(option, value) (failures += curl.easy_setopt(easy, CURLOPT_##option, value) != CURLE_OK)

static sdb_status configure(CURL *easy, struct http_transfer *transfer)
{
    const struct s3_exchange *x = transfer->exchange;
    int failures = 0;

    for (size_t i = 0; i < x->header_count; i++) {
        struct curl_slist *longer = curl.slist_append(transfer->headers, x->header_lines[i]);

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
    if (x->config->endpoint.is_loopback) SET(PROXY, "");
    if (x->config->ca_bundle) {
        SET(CAINFO, x->config->ca_bundle);
        (void)curl.easy_setopt(easy, CURLOPT_CAPATH, NULL); /* not every TLS library has it */
    }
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
    sdb__s3_copy_printable(reason, sizeof reason,
                           *transfer->error && !strchr(transfer->error, '@')
                               ? transfer->error
                               : curl.easy_strerror(code));
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
        return FAIL(SDB_IO, "cannot verify the certificate of %s: %s; check AWS_CA_BUNDLE",
                    x->config->endpoint.host, reason);
    x->is_transient = true;
    return FAIL(SDB_IO, "the store at %s is unreachable: %s", x->config->endpoint.host, reason);
}

static sdb_status wait_for_reply(CURLM *multi, struct http_transfer *transfer)
{
    struct s3_exchange *x = transfer->exchange;

    transfer->progress_ns = sdb__clock_now_ns();
    for (;;) {
        const CURLMsg *message;
        int count;
        CURLMcode code;

        TRY(x->cancel.check(x->cancel.context));
        code = curl.multi_perform(multi, &count);
        message = code == CURLM_OK ? curl.multi_info_read(multi, &count) : NULL;
        if (message && message->msg == CURLMSG_DONE) return explain(transfer, message->data.result);
        if (sdb__clock_now_ns() - transfer->progress_ns > x->timeout_ms * SDB_MS_NS) {
            x->is_transient = true;
            return FAIL(SDB_TIMEOUT, "the store at %s made no progress for %llu ms",
                        x->config->endpoint.host, (unsigned long long)x->timeout_ms);
        }
        if (code == CURLM_OK) code = curl.multi_poll(multi, NULL, 0, POLL_MS, NULL);
        if (code != CURLM_OK) return FAIL(SDB_IO, "libcurl failed: %s", curl.multi_strerror(code));
    }
}

sdb_status sdb__s3_http_run(struct s3_connection *connection, struct s3_exchange *exchange)
{
    struct http_transfer transfer = {.exchange = exchange};
    struct signal_guard guard;
    sdb_status status;

    if (!connection->easy) connection->easy = curl.easy_init();
    if (!connection->multi) connection->multi = curl.multi_init();
    if (!connection->easy || !connection->multi) return FAIL(SDB_NOMEM, "out of memory in libcurl");
    block_sigpipe(&guard);
    status = configure(connection->easy, &transfer);
    if (status == SDB_OK && curl.multi_add_handle(connection->multi, connection->easy) != CURLM_OK)
        status = FAIL(SDB_NOMEM, "out of memory in libcurl");
    if (status == SDB_OK) {
        status = wait_for_reply(connection->multi, &transfer);
        (void)curl.multi_remove_handle(connection->multi, connection->easy);
    }
    curl.easy_reset(connection->easy); /* forgets the pointers into this frame */
    curl.slist_free_all(transfer.headers);
    restore_sigpipe(&guard);
    return status;
}

void sdb__s3_connection_done(struct s3_connection *connection)
{
    struct signal_guard guard;

    block_sigpipe(&guard);
    if (connection->easy) curl.easy_cleanup(connection->easy);
    if (connection->multi) (void)curl.multi_cleanup(connection->multi);
    restore_sigpipe(&guard);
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
