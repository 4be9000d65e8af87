/* SPDX-License-Identifier: Apache-2.0 */
/* url.h: URLs, query strings and percent-encoding (RFC 3986). Any thread may call these. */
#ifndef SDB_ENGINE_NET_URL_H
#define SDB_ENGINE_NET_URL_H

#include <sdb/status.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { URL_HOST_MAX = 253 };

struct url {
    bool is_secure;                   /* https or wss */
    bool is_websocket;                /* ws or wss */
    char host[URL_HOST_MAX + 1];      /* lower case; IPv6 without brackets */
    uint16_t port;                    /* the scheme's default if the URL has none */
    char authority[URL_HOST_MAX + 9]; /* the value for a Host header */
    /* Path and query, without the fragment. It points into the text, and may be empty or "?a". */
    const char *target;
    size_t target_size;
};

/*
 * Parses an absolute http, https, ws or wss URL. Fails with SDB_INVALID on anything else, and on
 * user information, spaces, control characters, backslashes and bytes above 127.
 */
sdb_status sdb__url_parse(const char *text, struct url *out_url);

/*
 * Decodes %XX, and '+' as a space if `is_form`. `out` needs size + 1 bytes and may be `text`. The
 * result is NUL-terminated, but may also contain NUL bytes. Fails with SDB_INVALID on a bad escape.
 */
sdb_status sdb__url_decode(const char *text, size_t size, bool is_form, char *out,
                           size_t *out_size);

/* Escapes all but letters, digits and "-._~". `out` needs 3 * size + 1 bytes. Returns its size. */
size_t sdb__url_encode(const void *data, size_t size, char *out);

/* One pair of a query string, still encoded. Without '=', the value is empty. */
struct url_parameter {
    const char *name, *value;
    size_t name_size, value_size;
};

/* Reads the next pair of the NUL-terminated query at *cursor. Returns false at the end. */
bool sdb__url_query_next(const char **cursor, struct url_parameter *out_parameter);

/*
 * Decodes the first parameter called `name` into `out`, NUL-terminated. `out_size` may be NULL; a
 * NUL byte in the value is then an error. Returns SDB_NOTFOUND, SDB_INVALID for a bad escape, or
 * SDB_LIMIT if the value does not fit in `capacity` bytes.
 */
sdb_status sdb__url_query_get(const char *query, const char *name, char *out, size_t capacity,
                              size_t *out_size);

#endif
