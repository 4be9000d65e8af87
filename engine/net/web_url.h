/* SPDX-License-Identifier: Apache-2.0 */
/*
 * web_url.h: http and https URLs as browsers read them (the WHATWG URL Standard).
 *
 * Use it for URLs that come from people and web pages; url.h is the strict parser for
 * configuration. Any thread may call it.
 */
#ifndef SDB_ENGINE_NET_WEB_URL_H
#define SDB_ENGINE_NET_WEB_URL_H

#include <sdb/status.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { WEB_URL_MAX = 8192 };

/*
 * A normalized URL and the offsets of its parts. It holds no pointers, so it can be copied.
 * An absent part is empty: it starts where the next one does.
 *
 *     https://user:secret@example.com:8443/a/b?q=1#top
 *                         |          |    |   |   |   size
 *                         host  host_end  |   |   fragment
 *                                      path   query
 */
struct web_url {
    size_t host, host_end; /* lower case; IPv6 has its brackets */
    size_t path;           /* never empty; the scheme's default port is not written before it */
    size_t query, fragment;
    size_t size;
    uint16_t port; /* the scheme's default if the URL has none */
    bool is_secure;
    bool has_credentials;
    char text[WEB_URL_MAX + 1]; /* printable ASCII without spaces, NUL-terminated */
};

/*
 * Parses `size` bytes of UTF-8 and resolves them against `base`, which may be NULL but must not be
 * `out_url`. Parsing the resulting text gives the same text.
 *
 * Fails with SDB_INVALID if the URL is malformed or has another scheme, and with SDB_LIMIT if the
 * input or the result is longer than WEB_URL_MAX. A host name that is not ASCII is converted by
 * libidn2, which is loaded at first use; without it, such a name is SDB_INVALID.
 */
sdb_status sdb__web_url_parse(const char *text, size_t size, const struct web_url *base,
                              struct web_url *out_url);

static inline void web_url_remove_fragment(struct web_url *url)
{
    url->size = url->fragment;
    url->text[url->size] = '\0';
}

#endif
