/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The URL parser of the WHATWG URL Standard, reduced to http and https.
 *
 * It reads the parts from left to right and appends their normal form to the result. A relative
 * URL starts with a copy of the parts that it inherits. libcurl's parser follows RFC 3986 instead,
 * and reads backslashes, missing slashes and many other inputs differently from a browser.
 */
#include "engine/net/web_url.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/net/web_host.h"
#include "engine/text/percent.h"

/* What each part escapes, besides control characters, spaces and bytes above 126. */
#define FRAGMENT_ESCAPES "\"<>`"
#define QUERY_ESCAPES "\"<>'"
#define PATH_ESCAPES "\"<>^`{}"
#define USERINFO_ESCAPES PATH_ESCAPES ":;=@[]|"

struct parser {
    const char *at, *end; /* the unread input; *end is NUL */
    struct web_url *url;
    bool is_too_long;
};

static bool is_slash(char c) { return c == '/' || c == '\\'; }

static void append(struct parser *p, const char *text, size_t size)
{
    if (size > WEB_URL_MAX - p->url->size) {
        p->is_too_long = true;
        return;
    }
    memcpy(p->url->text + p->url->size, text, size);
    p->url->size += size;
}

/* Moves the input up to `stop` to the result. */
static void copy_escaped(struct parser *p, const char *stop, const char *escapes)
{
    for (; p->at < stop; p->at++) {
        const unsigned char c = (unsigned char)*p->at;

        if (ascii_is_alnum(c) || (c > ' ' && c <= '~' && !strchr(escapes, c))) append(p, p->at, 1);
        else append(p, percent_put(c, (char[3]){0}), 3);
    }
}

/* Returns the first of `delimiters` in the range, or `end`. The input may contain NUL bytes. */
static const char *find(const char *at, const char *end, const char *delimiters)
{
    while (at < end && (ascii_is_alnum(*at) || !*at || !strchr(delimiters, *at))) at++;
    return at;
}

static void parse_credentials(struct parser *p, const char *authority_end)
{
    const char *sign = memrchr(p->at, '@', (size_t)(authority_end - p->at));
    const size_t start = p->url->size;

    if (sign) {
        copy_escaped(p, find(p->at, sign, ":"), USERINFO_ESCAPES);
        if (++p->at < sign) append(p, ":", 1);
        copy_escaped(p, sign, USERINFO_ESCAPES);
        p->at = sign + 1;
    }
    p->url->has_credentials = p->url->size > start;
    if (p->url->has_credentials) append(p, "@", 1);
}

static sdb_status parse_port(struct parser *p, const char *colon, const char *end)
{
    const unsigned default_port = p->url->is_secure ? 443 : 80;
    unsigned port = end - colon > 1 ? 0 : default_port;
    char text[sizeof ":65535"];

    for (const char *at = colon + 1; at < end; at++) {
        port = port * 10 + (unsigned)(*at - '0');
        if (!ascii_is_digit(*at) || port > UINT16_MAX)
            return INVALID_WEB_URL("the port must be a number up to 65535");
    }
    p->url->port = (uint16_t)port;
    if (port != default_port)
        append(p, text, (size_t)snprintf(text, sizeof text, ":%u", p->url->port));
    return SDB_OK;
}

static sdb_status parse_authority(struct parser *p)
{
    struct web_url *url = p->url;
    const char *scheme = url->is_secure ? "https://" : "http://", *end, *colon;
    char host[WEB_HOST_MAX + 1];

    append(p, scheme, strlen(scheme));
    while (is_slash(*p->at)) p->at++;
    end = find(p->at, p->end, "/\\?#");
    parse_credentials(p, end);
    colon = find(*p->at == '[' ? find(p->at, end, "]") : p->at, end, ":");
    TRY(sdb__web_host_parse(p->at, (size_t)(colon - p->at), host));
    url->host = url->size;
    append(p, host, strlen(host));
    url->host_end = url->size;
    TRY(parse_port(p, colon, end));
    url->path = url->size;
    p->at = end;
    return SDB_OK;
}

/* Returns 1 for the segment ".", 2 for "..", and otherwise 0. A dot may be escaped. */
static int count_dots(const char *at, const char *end)
{
    int dots = 0;

    for (; at < end; dots++) {
        if (*at == '.') at++;
        else if (ascii_ncasecmp(at, "%2e", 3) == 0) at += 3;
        else return 0;
    }
    return dots <= 2 ? dots : 0;
}

static void remove_last_segment(struct web_url *url)
{
    while (url->size > url->path)
        if (url->text[--url->size] == '/') break;
}

/* Appends the segments of the input to the path so far. */
static void parse_path(struct parser *p)
{
    do {
        const char *end;
        int dots;

        if (is_slash(*p->at)) p->at++;
        end = find(p->at, p->end, "/\\?#");
        dots = count_dots(p->at, end);
        if (dots == 2) remove_last_segment(p->url);
        if (!dots || !is_slash(*end)) append(p, "/", 1);
        if (!dots) copy_escaped(p, end, PATH_ESCAPES);
        p->at = end;
    } while (is_slash(*p->at));
    p->url->query = p->url->size;
}

static void parse_relative(struct parser *p, const struct web_url *base)
{
    struct web_url *url = p->url;

    memcpy(url, base, offsetof(struct web_url, text) + base->fragment);
    if (p->at == p->end || *p->at == '#') {
        url->size = base->fragment;
    } else if (*p->at == '?') {
        url->size = base->query;
    } else {
        url->size = is_slash(*p->at) ? base->path : base->query;
        remove_last_segment(url);
        parse_path(p);
    }
}

/* Skips the scheme, if there is one. Clears *base if the URL cannot be relative to it. */
static sdb_status parse_scheme(struct parser *p, const struct web_url **base)
{
    const char *end = p->at;

    while (ascii_is_alnum(*end) || *end == '+' || *end == '-' || *end == '.') end++;
    if (*base && (!ascii_is_alpha(*p->at) || *end != ':')) {
        p->url->is_secure = (*base)->is_secure;
        return SDB_OK;
    }
    p->url->is_secure = ascii_ncasecmp(p->at, "https:", strlen("https:")) == 0;
    if (!p->url->is_secure && ascii_ncasecmp(p->at, "http:", strlen("http:")) != 0)
        return INVALID_WEB_URL("it must start with http:// or https://");
    if (*base && (*base)->is_secure != p->url->is_secure) *base = NULL;
    p->at = end + 1;
    return SDB_OK;
}

/* Drops spaces and control characters at both ends, and tabs and line breaks everywhere. */
static char *copy_trimmed(const char *text, size_t size, char *out)
{
    size_t i = 0;

    while (size && (unsigned char)text[size - 1] <= ' ') size--;
    while (i < size && (unsigned char)text[i] <= ' ') i++;
    for (; i < size; i++)
        if (text[i] != '\t' && text[i] != '\n' && text[i] != '\r') *out++ = text[i];
    *out = '\0';
    return out;
}

static sdb_status too_long(void)
{
    return FAIL(SDB_LIMIT, "a URL may have at most %d bytes, including escapes", WEB_URL_MAX);
}

sdb_status sdb__web_url_parse(const char *text, size_t size, const struct web_url *base,
                              struct web_url *out_url)
{
    char input[WEB_URL_MAX + 1];
    struct parser p = {.at = input, .url = out_url};

    if (size > WEB_URL_MAX) return too_long();
    p.end = copy_trimmed(text, size, input);
    out_url->size = 0;
    TRY(parse_scheme(&p, &base));
    if (base && !(is_slash(p.at[0]) && is_slash(p.at[1]))) {
        parse_relative(&p, base);
    } else {
        TRY(parse_authority(&p));
        parse_path(&p);
    }
    copy_escaped(&p, find(p.at, p.end, "#"), QUERY_ESCAPES);
    out_url->fragment = out_url->size;
    copy_escaped(&p, p.end, FRAGMENT_ESCAPES);
    out_url->text[out_url->size] = '\0';
    return p.is_too_long ? too_long() : SDB_OK;
}
