/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_origin.c: keeps foreign web pages from driving the server.
 *
 * A page can reach a local server in two ways. It can send a cross-origin request, which carries
 * its Origin. Or it can make its own name resolve to the server (DNS rebinding), and then that name
 * is in Host. An IP address in Host is safe, because no DNS lookup was involved.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/core/server_parts.h"

/* Returns the size of the host name that `text` starts with. */
static size_t name_size(const char *text)
{
    size_t size = 0;

    while (ascii_is_alnum(text[size]) || (text[size] && strchr(".-_", text[size]))) size++;
    return size;
}

/* Returns the size of the origin that `text` starts with, or 0. */
static size_t origin_size(const char *text)
{
    size_t size = name_size(text);

    if (!size || strncmp(text + size, "://", 3) != 0) return 0;
    size += 3;
    while (text[size] && strchr("[]:", text[size])) size += 1 + name_size(text + size + 1);
    size += name_size(text + size);
    return text[size] == ':' ? size + 1 + strspn(text + size + 1, "0123456789") : size;
}

static bool is_list_of(const char *list, size_t (*item_size)(const char *text))
{
    for (list += strspn(list, ", \t"); *list; list += strspn(list, ", \t")) {
        const size_t size = item_size(list);

        list += size + strspn(list + size, " \t");
        if (!size || (*list && *list != ',')) return false;
    }
    return true;
}

sdb_status sdb__allowed_lists_check(const char *allowed_hosts, const char *allowed_origins)
{
    if (!is_list_of(allowed_hosts, name_size))
        return FAIL(SDB_INVALID, "allowed_hosts must be ASCII host names, separated by commas, "
                                 "without ports or wildcards");
    if (!is_list_of(allowed_origins, origin_size))
        return FAIL(SDB_INVALID, "allowed_origins must be origins such as https://app.example, "
                                 "separated by commas, without paths or wildcards");
    return SDB_OK;
}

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
