/* SPDX-License-Identifier: Apache-2.0 */
#include "services/web/balancer/proxy_headers.h"

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/net/http_parser.h"
#include "engine/net/http_writer.h"

enum { FIXED_ROOM = 384 }; /* for the literal text, numbers and address that are written here */

/* CGI and WSGI give X_User and X-User the same variable, so '_' matches '-'. */
static inline const char *skip_prefix(const char *name, const char *prefix)
{
    for (; *prefix; name++, prefix++)
        if (*name != *prefix && (*name == '_' ? '-' : ascii_to_lower(*name)) !=
                                    (*prefix == '_' ? '-' : ascii_to_lower(*prefix)))
            return NULL;
    return name;
}

static inline bool is_named(const char *name, const char *other)
{
    const char *rest = skip_prefix(name, other);

    return rest && !*rest;
}

static bool is_hop_by_hop(const char *name)
{
    switch (ascii_to_lower(*name)) {
    case 'c': return is_named(name, "connection") || is_named(name, "content-length");
    case 'k': return is_named(name, "keep-alive");
    case 'p': /* CGI turns Proxy into the variable HTTP_PROXY */
        return is_named(name, "proxy") || is_named(name, "proxy-connection") ||
               is_named(name, "proxy-authenticate") || is_named(name, "proxy-authorization");
    case 't':
        return is_named(name, "te") || is_named(name, "trailer") ||
               is_named(name, "transfer-encoding");
    case 'u': return is_named(name, "upgrade");
    default: return false;
    }
}

size_t sdb__proxy_end_to_end(const struct http_header *headers, size_t count,
                             struct http_header *out_headers)
{
    const char *lists[HTTP_MAX_HEADERS];
    size_t list_count = 0, kept = 0;

    for (size_t i = 0; i < count; i++)
        if (*headers[i].name == 'c' && strcmp(headers[i].name, "connection") == 0 &&
            strcmp(headers[i].value, "keep-alive") != 0)
            lists[list_count++] = headers[i].value;
    for (size_t i = 0; i < count; i++) {
        bool is_dropped = is_hop_by_hop(headers[i].name);

        for (size_t j = 0; j < list_count && !is_dropped; j++)
            is_dropped = sdb__http_has_token(lists[j], headers[i].name);
        if (!is_dropped) out_headers[kept++] = headers[i];
    }
    return kept;
}

/* No other upgrade is passed on: through h2c, a client could send requests that no route checks. */
bool sdb__proxy_is_websocket(const struct http_request *request)
{
    return sdb__http_has_token(http_request_header(request, "upgrade"), "websocket") &&
           sdb__http_has_token(http_request_header(request, "connection"), "upgrade") &&
           request->minor_version && !request->content_length &&
           strcmp(request->method, "GET") == 0;
}

int64_t sdb__proxy_max_forwards(const struct http_request *request)
{
    const char *text;
    int64_t count = 0;

    if (strcmp(request->method, "OPTIONS") != 0 && strcmp(request->method, "TRACE") != 0) return -1;
    text = http_request_header(request, "max-forwards");
    if (!text || !*text) return -1;
    for (; ascii_is_digit(*text); text++)
        if (count < INT32_MAX / 10) count = count * 10 + (*text - '0');
    return *text ? -1 : count;
}

/* ---- request heads ------------------------------------------------------------------------ */

static bool is_visible_ascii(const char *text)
{
    for (; *text; text++)
        if ((uint8_t)*text <= ' ' || (uint8_t)*text >= 0x7f) return false;
    return true;
}

bool sdb__proxy_options_are_valid(const struct proxy_options *options)
{
    for (size_t i = 0; i < options->header_count; i++)
        if (!sdb__http_is_token(options->headers[i].name) ||
            (options->headers[i].value && !sdb__http_is_field_value(options->headers[i].value)))
            return false;
    return (!options->method || sdb__http_is_token(options->method)) &&
           (!options->target || (*options->target && is_visible_ascii(options->target))) &&
           (!options->host || is_visible_ascii(options->host));
}

static size_t size_of_text(const char *text)
{
    return text ? strlen(text) : 0;
}

static size_t size_of_headers(const struct http_header *headers, size_t count)
{
    size_t size = 0;

    for (size_t i = 0; i < count; i++)
        size += strlen(headers[i].name) + size_of_text(headers[i].value) + 4;
    return size;
}

size_t sdb__proxy_head_room(const struct head_source *source)
{
    const struct proxy_options *options = source->options;
    const struct http_request *origin = source->origin;
    const size_t size = FIXED_ROOM + strlen(source->method) + size_of_text(source->host) +
                        size_of_text(options->target) +
                        size_of_headers(options->headers, options->header_count);

    if (!origin) return size;
    return size + strlen(origin->target) + strlen(origin->host) +
           size_of_headers(origin->headers, origin->header_count);
}

static inline char *put_header(char *to, const char *name, const char *value)
{
    return http_put_text(http_put_text(http_put_text(http_put_text(to, name), ": "), value),
                         "\r\n");
}

static char *put_target(char *to, const struct head_source *source)
{
    const struct http_request *request = source->request;

    if (source->options->target) return http_put_text(to, source->options->target);
    if (!request) return http_put_text(to, "/");
    if (*request->target == '/') return http_put_text(to, request->target);
    to = http_put_text(to, request->path);
    return *request->query ? http_put_text(http_put_text(to, "?"), request->query) : to;
}

static char *put_ip_address(char *to, const struct net_address *address)
{
    static const uint8_t mapped_prefix[12] = {[10] = 0xff, [11] = 0xff};
    const uint8_t *bytes = address->ip + (address->is_v6 ? sizeof mapped_prefix : 0);
    char text[NET_ADDRESS_TEXT_MAX];

    if (address->is_v6 && memcmp(address->ip, mapped_prefix, sizeof mapped_prefix) != 0) {
        const char *start = sdb__address_format(address, text) + 1;

        return http_put(to, start, strcspn(start, "]"));
    }
    for (int i = 0; i < 4; i++) {
        if (i) *to++ = '.';
        to = sdb__http_put_number(to, bytes[i]);
    }
    return to;
}

static bool is_replaced(const struct proxy_options *options, const char *name)
{
    for (size_t i = 0; i < options->header_count; i++)
        if (is_named(name, options->headers[i].name)) return true;
    return false;
}

/* Writes what a trusted client sent, or else `value`. */
static char *put_forwarded(char *to, const struct head_source *source, const char *name,
                           const char *value)
{
    const char *given = source->trusts_forwarded ? http_request_header(source->origin, name) : NULL;

    if (given) value = given;
    return *value && !is_replaced(source->options, name) ? put_header(to, name, value) : to;
}

static char *put_origin(char *to, const struct head_source *source)
{
    const struct http_request *origin = source->origin;

    if (!is_replaced(source->options, "x-forwarded-for")) {
        to = http_put_text(to, "x-forwarded-for: ");
        for (size_t i = 0; i < origin->header_count; i++)
            if ((source->trusts_forwarded || MUTANT(proxy_trusts_every_client)) &&
                strcmp(origin->headers[i].name, "x-forwarded-for") == 0)
                to = http_put_text(http_put_text(to, origin->headers[i].value), ", ");
        to = http_put_text(put_ip_address(to, &origin->peer), "\r\n");
    }
    to = put_forwarded(to, source, "x-forwarded-proto", origin->is_tls ? "https" : "http");
    return put_forwarded(to, source, "x-forwarded-host", origin->host);
}

static bool is_for_this_hop(const char *name)
{
    return is_named(name, "host") || is_named(name, "expect");
}

static bool is_passed_on(const struct head_source *source, const char *name)
{
    const char *suffix = skip_prefix(name, "x-forwarded-");

    if (is_for_this_hop(name) || is_replaced(source->options, name)) return false;
    if (!source->trusts_forwarded)
        return !suffix && !is_named(name, "forwarded") && !is_named(name, "x-real-ip");
    return !suffix ||
           !(is_named(suffix, "for") || is_named(suffix, "proto") || is_named(suffix, "host"));
}

static char *put_framing(char *to, const struct head_source *source)
{
    const struct http_request *request = source->request;
    const uint64_t length = source->options->has_body ? source->options->body.size
                            : request                 ? request->content_length
                                                      : 0;

    if (!length && (strcmp(source->method, "GET") == 0 || strcmp(source->method, "HEAD") == 0))
        return to;
    return sdb__http_put_framing(to, length);
}

size_t sdb__proxy_write_head(const struct head_source *source, char *out)
{
    const struct proxy_options *options = source->options;
    const struct http_request *request = source->request;
    struct http_header kept[HTTP_MAX_HEADERS];
    const size_t count =
        request ? sdb__proxy_end_to_end(request->headers, request->header_count, kept) : 0;
    const int64_t forwards = request ? sdb__proxy_max_forwards(request) : -1;
    char *to = http_put_text(http_put_text(out, source->method), " ");

    to = http_put_text(put_target(to, source), " HTTP/1.1\r\n");
    if (source->host) to = put_header(to, "Host", source->host);
    for (size_t i = 0; i < count; i++)
        if (is_passed_on(source, kept[i].name) &&
            (forwards <= 0 || strcmp(kept[i].name, "max-forwards") != 0))
            to = put_header(to, kept[i].name, kept[i].value);
    if (forwards > 0 && !is_replaced(options, "max-forwards")) {
        to = sdb__http_put_number(http_put_text(to, "max-forwards: "), (uint64_t)forwards - 1);
        to = http_put_text(to, "\r\n");
    }
    if (request && source->adds_via)
        to = put_header(to, "via", request->minor_version ? "1.1 sdb" : "1.0 sdb");
    for (size_t i = 0; i < options->header_count; i++) {
        const struct http_header *header = &options->headers[i];

        if (header->value && !is_hop_by_hop(header->name) && !is_for_this_hop(header->name))
            to = put_header(to, header->name, header->value);
    }
    if (source->origin) to = put_origin(to, source);
    if (source->is_websocket)
        to = http_put_text(to, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
    return (size_t)(http_put_text(put_framing(to, source), "\r\n") - out);
}
