/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/address.h"
#include "engine/net/url.h"
#include "engine/text/percent.h"

/* The messages do not quote the URL, because it may contain a credential. */
static sdb_status invalid_url(const char *why) { return FAIL(SDB_INVALID, "invalid URL: %s", why); }

static bool is_unreserved(int c)
{
    return ascii_is_alnum(c) || c == '-' || c == '.' || c == '_' || c == '~';
}

static sdb_status parse_scheme(const char **text, struct url *url)
{
    static const char *const schemes[] = {"http://", "https://", "ws://", "wss://"};

    for (unsigned i = 0; i < sizeof schemes / sizeof *schemes; i++) {
        if (ascii_ncasecmp(*text, schemes[i], strlen(schemes[i])) != 0) continue;
        *text += strlen(schemes[i]);
        url->is_secure = i & 1;
        url->is_websocket = i & 2;
        url->port = url->is_secure ? 443 : 80;
        return SDB_OK;
    }
    return invalid_url("it must start with http://, https://, ws:// or wss://");
}

static sdb_status parse_host(const char **text, const char *end, struct url *url)
{
    const char *at = *text;
    bool is_v6 = *at == '[';
    const char *stop = memchr(at, is_v6 ? ']' : ':', (size_t)(end - at));
    struct net_address address;
    size_t size;

    if (is_v6 && !stop) return invalid_url("']' is missing after the IPv6 address");
    if (!stop) stop = end;
    at += is_v6;
    size = (size_t)(stop - at);
    if (!size) return invalid_url("the host is empty");
    if (size > URL_HOST_MAX) return invalid_url("the host is longer than 253 bytes");
    for (size_t i = 0; i < size; i++) {
        if (!is_v6 && !is_unreserved(at[i])) return invalid_url("bad character in the host");
        url->host[i] = (char)ascii_to_lower(at[i]);
    }
    if (is_v6 && !(sdb__address_from_host(url->host, 0, &address) && address.is_v6))
        return invalid_url("bad IPv6 address");
    *text = stop + is_v6;
    return SDB_OK;
}

static sdb_status parse_port(const char *at, const char *end, struct url *url)
{
    uint32_t port = 0;

    if (at < end && *at++ != ':') return invalid_url("bad character after the host");
    if (at == end) return SDB_OK;
    for (; at < end; at++) {
        port = port * 10 + (uint32_t)(*at - '0');
        if (!ascii_is_digit(*at) || port > UINT16_MAX)
            return invalid_url("the port must be a number up to 65535");
    }
    url->port = (uint16_t)port;
    return SDB_OK;
}

sdb_status sdb__url_parse(const char *text, struct url *out_url)
{
    struct url url = {0};
    const char *end;
    uint16_t default_port;
    int size;

    for (const char *at = text; *at; at++)
        if (!ascii_is_print(*at) || *at == ' ' || *at == '\\')
            return invalid_url("percent-encode spaces, backslashes, control and non-ASCII bytes");
    TRY(parse_scheme(&text, &url));
    default_port = url.port;
    end = text + strcspn(text, "/?#");
    if (memchr(text, '@', (size_t)(end - text)))
        return invalid_url("a user name or password is not supported");
    TRY(parse_host(&text, end, &url));
    TRY(parse_port(text, end, &url));
    size = snprintf(url.authority, sizeof url.authority, strchr(url.host, ':') ? "[%s]" : "%s",
                    url.host);
    if (url.port != default_port)
        (void)snprintf(url.authority + size, sizeof url.authority - (size_t)size, ":%u",
                       (unsigned)url.port);
    url.target = end;
    url.target_size = strcspn(end, "#");
    *out_url = url;
    return SDB_OK;
}

static sdb_status bad_escape(void)
{
    return FAIL(SDB_INVALID, "invalid percent-encoding: '%%' needs two hexadecimal digits");
}

sdb_status sdb__url_decode(const char *text, size_t size, bool is_form, char *out,
                           size_t *out_size)
{
    return sdb__percent_decode(text, size, is_form, out, out_size) ? SDB_OK : bad_escape();
}

size_t sdb__url_encode(const void *data, size_t size, char *out)
{
    return sdb__percent_encode(data, size, PERCENT_UNRESERVED, out);
}

bool sdb__url_query_next(const char **cursor, struct url_parameter *out_parameter)
{
    const char *name = *cursor + strspn(*cursor, "&"), *value;
    size_t name_size = strcspn(name, "=&"), value_size;

    if (!*name) return false;
    value = name + name_size + (name[name_size] == '=');
    value_size = strcspn(value, "&");
    *out_parameter = (struct url_parameter){name, value, name_size, value_size};
    *cursor = value + value_size;
    return true;
}

static bool has_name(const struct url_parameter *parameter, const char *name)
{
    size_t at = 0;

    for (; at < parameter->name_size && *name; name++)
        if (percent_next(parameter->name, parameter->name_size, &at, true) != (uint8_t)*name)
            return false;
    return at == parameter->name_size && !*name;
}

sdb_status sdb__url_query_get(const char *query, const char *name, char *out, size_t capacity,
                              size_t *out_size)
{
    struct url_parameter parameter;
    size_t count = 0;

    do {
        if (!sdb__url_query_next(&query, &parameter)) return SDB_NOTFOUND;
    } while (!has_name(&parameter, name));
    for (size_t at = 0; at < parameter.value_size && count < capacity;) {
        int c = percent_next(parameter.value, parameter.value_size, &at, true);

        if (c < 0) return bad_escape();
        if (!c && !out_size) return FAIL(SDB_INVALID, "parameter %s contains a NUL byte", name);
        out[count++] = (char)c;
    }
    if (count == capacity)
        return FAIL(SDB_LIMIT, "parameter %s must be shorter than %zu bytes", name, capacity);
    out[count] = '\0';
    if (out_size) *out_size = count;
    return SDB_OK;
}
