/* SPDX-License-Identifier: Apache-2.0 */
/* s3_text.c: parsers and encoders of the short texts in S3 requests and replies. */
#include "engine/remote/s3/s3_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/ascii_text.h"
#include "engine/text/percent.h"
#include "engine/text/timestamp.h"

/* ---- URLs --------------------------------------------------------------------------------- */

static bool skip_prefix(const char **text, const char *prefix)
{
    const size_t size = strlen(prefix);

    if (ascii_ncasecmp(*text, prefix, size) != 0) return false;
    *text += size;
    return true;
}

/* Returns the length of the prefix that consists of letters, digits and `others`. */
static size_t span(const char *text, const char *others)
{
    size_t size = 0;

    while (text[size] && (ascii_is_alnum(text[size]) || strchr(others, text[size]))) size++;
    return size;
}

int sdb_s3_is_url(const char *text)
{
    return text && skip_prefix(&text, "s3://");
}

sdb_status sdb__s3_parse_url(const char *text, struct s3_url *out_url)
{
    size_t size;

    if (!text || !skip_prefix(&text, "s3://"))
        return FAIL(SDB_INVALID, "an S3 URL has the form s3://BUCKET/KEY");
    size = span(text, ".-_");
    if (strchr(text + size, '@') && text[size] != '/')
        return FAIL(SDB_INVALID, "an S3 URL cannot hold credentials; set AWS_ACCESS_KEY_ID and "
                                 "AWS_SECRET_ACCESS_KEY");
    if (!ascii_is_alnum(text[0]) || size > S3_BUCKET_MAX || (text[size] && text[size] != '/'))
        return FAIL(SDB_INVALID,
                    "the bucket in s3://BUCKET/KEY must begin with a letter or digit, and have at "
                    "most %d letters, digits, dots, hyphens and underscores",
                    S3_BUCKET_MAX);
    memcpy(out_url->bucket, text, size);
    out_url->bucket[size] = '\0';
    out_url->key = text + size + (text[size] == '/');
    if (strlen(out_url->key) > OBJECT_KEY_MAX)
        return FAIL(SDB_INVALID, "the key in an S3 URL has at most %d bytes", OBJECT_KEY_MAX);
    return SDB_OK;
}

static bool is_loopback(const char *host)
{
    return !strcmp(host, "localhost") || !strcmp(host, "[::1]") ||
           (!strncmp(host, "127.", 4) && !host[strspn(host, "0123456789.")]);
}

/* Reads HOST[:PORT]. */
static bool parse_authority(const char **text, struct s3_endpoint *endpoint)
{
    const char *at = *text;
    size_t size = *at == '[' ? span(at + 1, ":.") + 2 : span(at, ".-_");
    uint64_t port;

    if (!size || size > S3_HOST_MAX - 6 || (*at == '[' && at[size - 1] != ']')) return false;
    for (size_t i = 0; i < size; i++) endpoint->host[i] = (char)ascii_to_lower(at[i]);
    endpoint->is_loopback = is_loopback(endpoint->host);
    *text = at + size;
    if (!skip_prefix(text, ":")) return true;
    if (!ascii_read_number(text, &port) || !port || port > UINT16_MAX) return false;
    if (port != (endpoint->is_secure ? 443 : 80))
        (void)snprintf(endpoint->host + size, sizeof endpoint->host - size, ":%u", (uint16_t)port);
    return true;
}

sdb_status sdb__s3_parse_endpoint(const char *text, struct s3_endpoint *out_endpoint)
{
    *out_endpoint = (struct s3_endpoint){.is_secure = skip_prefix(&text, "https://")};
    if ((out_endpoint->is_secure || skip_prefix(&text, "http://")) &&
        parse_authority(&text, out_endpoint) && (!*text || *text == '/')) {
        size_t size = span(text, "/-._~");

        if (!text[size] && size <= S3_BASE_PATH_MAX) {
            while (size && text[size - 1] == '/') size--;
            memcpy(out_endpoint->path, text, size);
            return SDB_OK;
        }
    }
    return FAIL(SDB_INVALID, "the endpoint (AWS_ENDPOINT_URL) must have the form "
                             "http[s]://HOST[:PORT][/PATH], without credentials");
}

char *sdb__s3_format(struct arena *arena, const char *format, ...)
{
    va_list arguments;
    char small[512], *text; /* measuring without a buffer is slower than formatting */
    int size;

    va_start(arguments, format);
    size = vsnprintf(small, sizeof small, format, arguments);
    va_end(arguments);
    text = size < 0 ? NULL : sdb__arena_alloc(arena, (size_t)size + 1);
    if (text && (size_t)size < sizeof small) memcpy(text, small, (size_t)size + 1);
    explicit_bzero(small, sizeof small); /* it may hold a secret key */
    if (!text || (size_t)size < sizeof small) return text;
    va_start(arguments, format);
    (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    va_end(arguments);
    return text;
}

char *sdb__s3_encode(struct arena *arena, const char *text, bool keeps_slashes)
{
    const char *kept = keeps_slashes ? "/" PERCENT_UNRESERVED : PERCENT_UNRESERVED;
    char *encoded = sdb__arena_alloc(arena, 3 * strlen(text) + 1);

    if (encoded) sdb__percent_encode(text, strlen(text), kept, encoded);
    return encoded;
}

/* ---- values ------------------------------------------------------------------------------- */

bool sdb__s3_parse_etag(const char *text, struct object_etag *out_etag)
{
    size_t size = 0;

    for (; *text; text++) {
        if (*text == '"') continue;
        if (size == OBJECT_ETAG_MAX || !ascii_is_print(*text)) {
            out_etag->text[0] = '\0';
            return false;
        }
        out_etag->text[size++] = *text;
    }
    out_etag->text[size] = '\0';
    return true;
}

/* ---- headers ------------------------------------------------------------------------------ */

static bool parse_range(const char *text, struct s3_reply_head *head)
{
    return skip_prefix(&text, "bytes ") && ascii_read_number(&text, &head->range_first) &&
           skip_prefix(&text, "-") && ascii_read_number(&text, &head->range_last) &&
           skip_prefix(&text, "/") && ascii_read_number(&text, &head->range_total) && !*text &&
           head->range_first <= head->range_last && head->range_last < head->range_total;
}

void sdb__s3_parse_header(struct s3_reply_head *head, const char *line, size_t size)
{
    char copy[256];
    const char *name = copy, *value;
    uint64_t status;

    while (size && ascii_is_space(line[size - 1])) size--;
    if (size >= sizeof copy) size = sizeof copy - 1; /* longer than any valid value that we use */
    memcpy(copy, line, size);
    copy[size] = '\0';
    if (skip_prefix(&name, "HTTP/")) {
        *head = (struct s3_reply_head){0};
        name += span(name, ".");
        if (skip_prefix(&name, " ") && ascii_read_number(&name, &status) && status < 1000)
            head->status = (unsigned)status;
        return;
    }
    value = strchr(copy, ':');
    if (!value) return;
    copy[value - copy] = '\0';
    value += 1 + strspn(value + 1, " \t");
    if (!ascii_casecmp(name, "content-length"))
        head->has_length = ascii_read_number(&value, &head->length) && !*value;
    else if (!ascii_casecmp(name, "content-range"))
        head->has_range = parse_range(value, head);
    else if (!ascii_casecmp(name, "etag"))
        (void)sdb__s3_parse_etag(value, &head->etag);
    else if (!ascii_casecmp(name, "last-modified"))
        head->modified_ms = sdb__http_date_ms(value);
    else if (!ascii_casecmp(name, "date"))
        head->date_ms = sdb__http_date_ms(value);
    else if (!ascii_casecmp(name, "retry-after") && ascii_read_number(&value, &status))
        head->retry_after_s = status < 86400 ? status : 86400;
    else if (!ascii_casecmp(name, S3_WRITE_ID_HEADER) ||
             !ascii_casecmp(name, "x-goog-meta-sdb-write-id"))
        ascii_copy_printable(head->write_id, sizeof head->write_id, value);
    else if (!ascii_casecmp(name, "x-amz-bucket-region"))
        ascii_copy_printable(head->region, sizeof head->region, value);
}
