/* SPDX-License-Identifier: Apache-2.0 */
/* redis_url.c: parses the URL of a Redis or Valkey server. */
#include "services/protocols/resp/import/redis_url.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "services/protocols/resp/resp_parse.h"

enum { DEFAULT_PORT = 6379 };

#define BAD_URL                                                                                    \
    "expected redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], or rediss://, valkey:// or "       \
    "valkeys://"

static bool take_prefix(const char **text, const char *prefix)
{
    if (strncmp(*text, prefix, strlen(prefix)) != 0) return false;
    *text += strlen(prefix);
    return true;
}

static sdb_status decode_credential(char *text, size_t size, sdb_slice *out_text)
{
    out_text->data = text;
    return sdb__url_decode(text, size, false, text, &out_text->size);
}

static sdb_status split_credentials(struct redis_url *url)
{
    char *colon = strchr(url->credentials, ':'), *password = colon ? colon + 1 : url->credentials;

    if (colon)
        TRY(decode_credential(url->credentials, (size_t)(colon - url->credentials), &url->user));
    return decode_credential(password, strlen(password), &url->password);
}

static sdb_status name_database(struct redis_url *url, sdb_slice text)
{
    int64_t number;

    if (!sdb__resp_parse_integer(text, &number) || number < 0 || number > INT32_MAX)
        return FAIL(SDB_INVALID, BAD_URL);
    if (url->database >= 0 && url->database != number)
        return FAIL(SDB_INVALID, "the URL names two databases");
    url->database = (int)number;
    return SDB_OK;
}

static sdb_status read_url_target(struct redis_url *url, const char *target)
{
    const size_t path_size = strcspn(target, "?");
    const char *query = target + path_size + (target[path_size] == '?');
    struct url_parameter pair;

    if (path_size > 1) TRY(name_database(url, (sdb_slice){target + 1, path_size - 1}));
    while (sdb__url_query_next(&query, &pair)) {
        if (pair.name_size != 2 || memcmp(pair.name, "db", 2) != 0)
            return FAIL(SDB_INVALID, "the query of a Redis URL supports only db=NUMBER");
        TRY(name_database(url, (sdb_slice){pair.value, pair.value_size}));
    }
    return SDB_OK;
}

sdb_status sdb__redis_url_parse(const char *text, struct redis_url *out_url)
{
    char http[REDIS_URL_MAX + sizeof "http://"];
    const char *at, *bracket;
    bool is_secure;

    *out_url = (struct redis_url){.database = -1};
    if (strlen(text) >= REDIS_URL_MAX)
        return FAIL(SDB_INVALID, "a Redis URL must have under %d bytes", REDIS_URL_MAX);
    is_secure = take_prefix(&text, "rediss://") || take_prefix(&text, "valkeys://");
    if (!is_secure && !take_prefix(&text, "redis://") && !take_prefix(&text, "valkey://"))
        return FAIL(SDB_INVALID, BAD_URL);
    at = strrchr(text, '@');
    if (at) {
        memcpy(out_url->credentials, text, (size_t)(at - text));
        TRY(split_credentials(out_url));
        text = at + 1;
    }
    (void)snprintf(http, sizeof http, "http://%.*s", (int)strcspn(text, "#"), text);
    if (sdb__url_parse(http, &out_url->parts) != SDB_OK) return FAIL(SDB_INVALID, BAD_URL);
    bracket = strchr(text, ']');
    if (!strchr(bracket ? bracket : text, ':')) out_url->parts.port = DEFAULT_PORT;
    out_url->parts.is_secure = is_secure;
    at = out_url->parts.target;
    out_url->parts.target = NULL;
    return read_url_target(out_url, at);
}
