/* SPDX-License-Identifier: Apache-2.0 */
/* api_replies.c: JSON replies, errors, and query parameters for route handlers. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/core/leadership.h"
#include "services/core/server_parts.h"

int sdb__api_http_status(sdb_status status)
{
    switch (status) {
    case SDB_INVALID: return 400;
    case SDB_DENIED:
    case SDB_READONLY: return 403;
    case SDB_NOTFOUND: return 404;
    case SDB_EXISTS:
    case SDB_CONFLICT:
    case SDB_CONSTRAINT: return 409;
    case SDB_LIMIT: return 413;
    case SDB_BUSY:
    case SDB_NOMEM:
    case SDB_CANCELLED: return 503;
    case SDB_IN_DOUBT:
    case SDB_TIMEOUT: return 504; /* not 408, which browsers repeat by themselves */
    case SDB_FULL: return 507;
    default: return 500;
    }
}

void sdb__api_write_error(struct text_writer *out, sdb_status status, const char *message)
{
    write_text(out, "\"error\":");
    write_cstring(out, message);
    write_text(out, ",\"code\":\"");
    for (const char *at = sdb_status_name(status) + strlen("SDB_"); *at; at++) {
        const char letter = (char)ascii_to_lower(*at);

        sdb__write_bytes(out, &letter, 1);
    }
    write_text(out, "\"");
}

void sdb__api_write_outcome(struct text_writer *out, int http_status, sdb_status status)
{
    if (http_status < 500) return;
    write_text(out, sdb__outcome_is_unknown(status) ? ",\"outcome\":\"unknown\""
                                                    : ",\"outcome\":\"not_committed\"");
}

/* A 503 tells the client that nothing has changed, which need not be true of a write. */
static void reply_without_memory(struct api_request *request, int http_status)
{
    static const char unknown[] = "{\"error\":\"out of memory for the reply\","
                                  "\"code\":\"in_doubt\",\"outcome\":\"unknown\"}\n";

    if (!request->route || request->route->method[0] == 'G' || http_status / 100 == 4 ||
        http_status == 503 || MUTANT(lost_reply_says_not_committed))
        sdb__http_reply_error(request->http, 503, "out of memory");
    else
        sdb__http_reply(request->http, 504, CONTENT_JSON, unknown, sizeof unknown - 1);
}

void sdb__api_mark_stale(struct api_request *request)
{
    const char *reason = sdb__server_staleness(request->server);

    if (reason) (void)sdb__http_add_header(request->http, "Sdb-Stale", reason);
}

void sdb__api_reply(struct api_request *request, int http_status, struct text_writer *json)
{
    write_text(json, "\n");
    if (http_status == 503) (void)sdb__http_add_header(request->http, "Retry-After", "1");
    if (json->failed)
        reply_without_memory(request, http_status);
    else
        sdb__http_reply(request->http, http_status, CONTENT_JSON, json->buffer.data,
                        json->buffer.size);
    writer_done(json);
}

void sdb__api_error(struct api_request *request, int http_status, sdb_status status,
                    const char *format, ...)
{
    struct text_writer json = {.allocator = request->server->allocator};
    char message[512];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (http_status == 500 || http_status == 507)
        SERVER_LOG(request->server, LEVEL_ERROR, "a request failed",
                   LOG_TEXT("path", request->http->path), LOG_TEXT("error", message));
    write_text(&json, "{");
    sdb__api_write_error(&json, status, message);
    sdb__api_write_outcome(&json, http_status, status);
    write_text(&json, "}");
    sdb__api_reply(request, http_status, &json);
}

void sdb__api_fail(struct api_request *request, sdb_status status)
{
    if (status == SDB_READONLY && sdb__api_lost_leader(request))
        sdb__api_reroute(request);
    else
        sdb__api_error(request, sdb__api_http_status(status), status, "%s",
                       status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
}

void sdb__api_refuse_credentials(struct api_request *request, const char *message)
{
    (void)sdb__http_add_header(request->http, "WWW-Authenticate", "Bearer realm=\"sdb\"");
    sdb__api_error(request, 401, SDB_DENIED, "%s", message);
}

/* ---- query parameters --------------------------------------------------------------------- */

sdb_status sdb__api_query_number(const struct api_request *request, const char *name, uint64_t min,
                                 uint64_t max, uint64_t *out_number)
{
    char text[20]; /* 19 digits cannot overflow */
    const sdb_status status =
        sdb__url_query_get(request->http->query, name, text, sizeof text, NULL);
    uint64_t number = 0;
    size_t at = 0;

    if (status == SDB_NOTFOUND) return SDB_OK;
    for (; status == SDB_OK && ascii_is_digit(text[at]); at++)
        number = number * 10 + (uint64_t)(text[at] - '0');
    if (!at || text[at] || number < min || number > max)
        return FAIL(SDB_INVALID, "%s must be a whole number from %" PRIu64 " to %" PRIu64, name,
                    min, max);
    *out_number = number;
    return SDB_OK;
}

sdb_status sdb__api_query_flag(const struct api_request *request, const char *name, bool *out_flag)
{
    char text[8];
    const sdb_status status =
        sdb__url_query_get(request->http->query, name, text, sizeof text, NULL);

    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status == SDB_OK && (!*text || ascii_casecmp(text, "true") == 0 || strcmp(text, "1") == 0))
        *out_flag = true;
    else if (status == SDB_OK && (ascii_casecmp(text, "false") == 0 || strcmp(text, "0") == 0))
        *out_flag = false;
    else
        return FAIL(SDB_INVALID, "%s must be true or false", name);
    return SDB_OK;
}

sdb_status sdb__api_query_bytes(const struct api_request *request, const char *name,
                                struct arena *arena, sdb_slice *out_bytes)
{
    const size_t capacity = strlen(request->http->query) + 1;
    char *room = sdb__arena_alloc(arena, capacity);
    sdb_status status;
    size_t size = 0;

    if (!room) return SDB_NOMEM;
    status = sdb__url_query_get(request->http->query, name, room, capacity, &size);
    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status != SDB_OK) return FAIL(SDB_INVALID, "%s has a malformed %% escape", name);
    *out_bytes = (sdb_slice){room, size};
    return SDB_OK;
}
