/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_origin.c: keeps foreign web pages from driving the server.
 *
 * A page can reach a local server in two ways. It can send a cross-origin request, which carries
 * its Origin. Or it can make its own name resolve to the server (DNS rebinding), and then that name
 * is in Host. An IP address in Host is safe, because no DNS lookup was involved.
 */
#include "engine/base/ascii.h"
#include "engine/net/url.h"
#include "services/core/server_parts.h"

static bool is_port(const char *text)
{
    return !*text || (*text == ':' && !text[1 + strspn(text + 1, "0123456789")]);
}

bool sdb__host_is_allowed(const char *host, const char *allowed_hosts)
{
    const bool is_v6 = *host == '[';
    const char *name = host + is_v6, *end = name + strcspn(name, is_v6 ? "]" : ":");
    const size_t size = (size_t)(end - name);
    char copy[URL_HOST_MAX + 1];
    struct net_address address;

    if (!*host) return true; /* HTTP/1.0; a browser always sends one */
    if (!size || size > URL_HOST_MAX || (is_v6 && *end != ']') || !is_port(end + is_v6))
        return false;
    for (size_t i = 0; i < size; i++) copy[i] = (char)ascii_to_lower(name[i]);
    copy[size] = '\0';
    return sdb__address_from_host(copy, 0, &address) || sdb__http_has_token(allowed_hosts, copy);
}

bool sdb__origin_is_own(const struct http_request *request, const char *origin)
{
    /* An https page may reach a plain listener through a proxy, but never the reverse. */
    const size_t scheme = strncmp(origin, "https://", 8) == 0                      ? 8
                          : strncmp(origin, "http://", 7) == 0 && !request->is_tls ? 7
                                                                                   : 0;

    return scheme && *request->host && ascii_casecmp(origin + scheme, request->host) == 0;
}
