/* SPDX-License-Identifier: Apache-2.0 */
/*
 * curl_driver.h: loads libcurl at first use, and runs blocking transfers that can be cancelled.
 * The caller sets the options of a transfer. Without HAVE_CURL this header declares nothing.
 */
#ifndef SDB_ENGINE_REMOTE_HTTP_CURL_DRIVER_H
#define SDB_ENGINE_REMOTE_HTTP_CURL_DRIVER_H

#include <sdb/status.h>
#include <stdbool.h>

#if defined(HAVE_CURL)
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#define CURL_FUNCTIONS(X)                                                                          \
    X(global_init) X(easy_init) X(easy_cleanup) X(easy_reset) X(easy_setopt) X(easy_strerror)      \
    X(multi_init) X(multi_cleanup) X(multi_add_handle) X(multi_remove_handle) X(multi_perform)     \
    X(multi_poll) X(multi_info_read) X(multi_strerror) X(slist_append) X(slist_free_all)           \
    X(easy_getinfo)

struct curl_library {
#define X(name) __typeof__(curl_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    CURL_FUNCTIONS(X)
#undef X
    /* From libcurl's TLS library. May be NULL. */
    unsigned char *(*sha256)(const unsigned char *data, size_t size, unsigned char *digest);
};

/* Set by sdb__curl_load, and read-only afterwards. */
extern struct curl_library sdb__curl;

/* Returns NULL, or why libcurl is unavailable. Any thread may call it. */
const char *sdb__curl_load(void);

/*
 * Makes a transfer trust only `ca_file`, or the default trust store if that is NULL or "". An HTTPS
 * proxy is always verified against the default. Returns false if libcurl rejects an option.
 */
bool sdb__curl_trust(CURL *easy, const char *ca_file);

/*
 * Runs a transfer on the connections of `multi`. `check` is called every 25 ms even while the
 * server is silent, and an error from it ends the transfer. Only SDB_OK sets `out_result`.
 */
sdb_status sdb__curl_perform(CURLM *multi, CURL *easy, sdb_status (*check)(void *context),
                             void *context, CURLcode *out_result);

/* Frees the handles and closes their connections. Either may be NULL. */
void sdb__curl_close(CURLM *multi, CURL *easy);
#endif

#endif
