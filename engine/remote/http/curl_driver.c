/* SPDX-License-Identifier: Apache-2.0 */
/* curl_driver.c: drives libcurl's multi interface, one transfer at a time. */
#include "engine/remote/http/curl_driver.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>

#include "engine/base/dynamic_library.h"
#include "engine/base/status.h"
#include "engine/base/trust_store.h"
#include "engine/platform/os.h"

#if defined(HAVE_CURL)

enum { POLL_MS = 25 };

struct curl_library sdb__curl;
static struct library_problem problem;

static void load_once(void)
{
#define X(name) {"curl_" #name, (void *)&sdb__curl.name, false},
    static const struct library_symbol symbols[] = {{"SHA256", (void *)&sdb__curl.sha256, true},
                                                    CURL_FUNCTIONS(X)};
#undef X

    sdb__library_load("libcurl.so.4", symbols, sizeof symbols / sizeof *symbols, &problem);
    if (!*problem.text && sdb__curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        problem = (struct library_problem){"curl_global_init failed"};
}

const char *sdb__curl_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_once);
    return *problem.text ? problem.text : NULL;
}

/* Not every TLS library has folders of certificates, or HTTPS proxies. */
static bool set_if_supported(CURL *easy, CURLoption option, const char *path)
{
    const CURLcode code = sdb__curl.easy_setopt(easy, option, path);

    return code == CURLE_OK || code == CURLE_NOT_BUILT_IN || code == CURLE_UNKNOWN_OPTION;
}

bool sdb__curl_trust(CURL *easy, const char *ca_file)
{
    struct trust_store built_in = {0}, proxy, server;
    char sample[PATH_MAX];

#if CURL_AT_LEAST_VERSION(7, 84, 0)
    (void)sdb__curl.easy_getinfo(easy, CURLINFO_CAINFO, &built_in.file);
    (void)sdb__curl.easy_getinfo(easy, CURLINFO_CAPATH, &built_in.folders);
#endif
    proxy = sdb__trust_store_find(built_in);
    /* Given no file, libcurl 8.21 uses its built-in one, and fails if that is missing. */
    if (!proxy.file && sdb__trust_store_sample(proxy.folders, sample)) proxy.file = sample;
    server = ca_file && *ca_file ? (struct trust_store){.file = ca_file} : proxy;
    return sdb__curl.easy_setopt(easy, CURLOPT_CAINFO, server.file) == CURLE_OK &&
           set_if_supported(easy, CURLOPT_CAPATH, server.folders) &&
           set_if_supported(easy, CURLOPT_PROXY_CAINFO, proxy.file) &&
           set_if_supported(easy, CURLOPT_PROXY_CAPATH, proxy.folders);
}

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
    sdb__os_discard_sigpipe();
    (void)pthread_sigmask(SIG_UNBLOCK, &guard->pipe, NULL);
}

static sdb_status wait_for_result(CURLM *multi, sdb_status (*check)(void *context), void *context,
                                  CURLcode *out_result)
{
    CURLMcode code;

    do {
        const CURLMsg *message;
        int count;

        code = sdb__curl.multi_perform(multi, &count);
        if (code != CURLM_OK) break;
        message = sdb__curl.multi_info_read(multi, &count);
        if (message && message->msg == CURLMSG_DONE) {
            *out_result = message->data.result;
            return SDB_OK;
        }
        TRY(check(context));
        code = sdb__curl.multi_poll(multi, NULL, 0, POLL_MS, NULL);
    } while (code == CURLM_OK);
    return FAIL(SDB_IO, "libcurl failed: %s", sdb__curl.multi_strerror(code));
}

sdb_status sdb__curl_perform(CURLM *multi, CURL *easy, sdb_status (*check)(void *context),
                             void *context, CURLcode *out_result)
{
    struct signal_guard guard;
    sdb_status status;

    TRY(check(context));
    if (sdb__curl.multi_add_handle(multi, easy) != CURLM_OK)
        return FAIL(SDB_NOMEM, "out of memory in libcurl");
    block_sigpipe(&guard);
    status = wait_for_result(multi, check, context, out_result);
    (void)sdb__curl.multi_remove_handle(multi, easy);
    restore_sigpipe(&guard);
    return status;
}

void sdb__curl_close(CURLM *multi, CURL *easy)
{
    struct signal_guard guard;

    block_sigpipe(&guard);
    if (easy) sdb__curl.easy_cleanup(easy);
    if (multi) (void)sdb__curl.multi_cleanup(multi);
    restore_sigpipe(&guard);
}

#endif
