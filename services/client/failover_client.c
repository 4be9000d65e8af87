/* SPDX-License-Identifier: Apache-2.0 */
/* failover_client.c: adds time limits, retries and a list of servers to sdb/client.h. */
#include "services/client/failover_client.h"

#include <inttypes.h>
#include <time.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"

enum { FIRST_PAUSE_MS = 20, MAX_PAUSE_MS = 100 };

uint64_t sdb__failover_now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static bool is_cancelled(void *context)
{
    const sdb_client_options *options = &((const struct failover_client *)context)->options;

    return options->is_cancelled && options->is_cancelled(options->context);
}

static int must_stop(void *context)
{
    const struct failover_client *client = context;

    return sdb__failover_now_ms() >= client->deadline_ms || is_cancelled(context);
}

/* ---- opening ------------------------------------------------------------------------------ */

/* Replaces *text, unless it is NULL, with a copy of up to `max_size` bytes. */
static sdb_status copy_text(struct failover_client *client, const char **text, size_t max_size)
{
    const size_t size = *text ? strnlen(*text, max_size) : 0;
    char *copy = sdb__arena_alloc(&client->strings, size + 1);

    if (!copy) return SDB_NOMEM;
    if (!*text) return SDB_OK;
    memcpy(copy, *text, size);
    copy[size] = '\0';
    *text = copy;
    return SDB_OK;
}

static sdb_status open_server(struct failover_client *client, size_t server)
{
    sdb_client_options options = client->options;

    options.size = sizeof options;
    options.is_cancelled = must_stop;
    options.context = client;
    return sdb_client_open(client->urls[server], &options, &client->clients[server]);
}

static sdb_status add_server(struct failover_client *client, const char *text, size_t size)
{
    struct url url, other;
    sdb_status status;

    if (client->count == FAILOVER_MAX_SERVERS)
        return FAIL(SDB_INVALID, "at most %d URLs may be given", FAILOVER_MAX_SERVERS);
    TRY(copy_text(client, &text, size));
    TRY(sdb__url_parse(text, &url));
    for (size_t i = 0; i < client->count; i++) {
        TRY(sdb__url_parse(client->urls[i], &other));
        if (strcmp(url.host, other.host) == 0 && url.port == other.port)
            return FAIL(SDB_INVALID, "%s is given twice", text);
    }
    client->urls[client->count] = text;
    status = open_server(client, client->count++);
    /* A host name that does not resolve is looked up again at each call. */
    return status == SDB_IO && !url.is_secure ? SDB_OK : status;
}

sdb_status sdb__failover_init(struct failover_client *client, const char *urls,
                              const sdb_client_options *options)
{
    sdb_client_options *own = &client->options;

    client->strings.allocator = &sdb__mem_default;
    if (options && options->size < sizeof options->size)
        return FAIL(SDB_INVALID, "the size of the client options is not set");
    if (options) memcpy(own, options, options->size < sizeof *own ? options->size : sizeof *own);
    TRY(copy_text(client, &own->token, SIZE_MAX / 2));
    TRY(copy_text(client, &own->ca_file, SIZE_MAX / 2));
    TRY(copy_text(client, &own->certificate_file, SIZE_MAX / 2));
    TRY(copy_text(client, &own->key_file, SIZE_MAX / 2));
    do {
        size_t size;

        urls += strspn(urls, " ");
        size = strcspn(urls, ",");
        TRY(add_server(client, urls, size));
        urls += size;
    } while (*urls++);
    return SDB_OK;
}

void sdb__failover_done(struct failover_client *client)
{
    for (size_t i = 0; i < client->count; i++) sdb_client_close(client->clients[i]);
    sdb__arena_done(&client->strings);
}

/* ---- calls -------------------------------------------------------------------------------- */

bool sdb__failover_is_transient(sdb_status status)
{
    switch (status) {
    case SDB_OK:
    case SDB_CANCELLED:
    case SDB_CONFLICT:
    case SDB_DENIED:
    case SDB_INVALID:
    case SDB_LIMIT:
    case SDB_NOTFOUND: return false;
    default: return true;
    }
}

sdb_status sdb__failover_ask(struct failover_client *client, size_t server,
                             struct failover_call *call)
{
    sdb_status status = client->clients[server] ? SDB_OK : open_server(client, server);
    sdb_slice reply = {NULL, 0};

    call->attempts++;
    call->sent_ms = sdb__failover_now_ms();
    client->deadline_ms = call->sent_ms + call->timeout_ms;
    if (status == SDB_OK)
        status = sdb_client_call(client->clients[server], call->method, call->target, call->body,
                                 &reply);
    if (status == SDB_OK &&
        (!sdb__json_whole(reply.data, reply.size, &call->reply) || *call->reply.from != '{'))
        status = FAIL(SDB_PEER, "the reply is not a JSON object");
    if (status == SDB_CANCELLED && !is_cancelled(client))
        status = must_stop(client)
                     ? FAIL(SDB_TIMEOUT, "no reply within %" PRIu64 " ms", call->timeout_ms)
                     : SDB_BUSY; /* the server has cancelled it */
    if (!sdb__failover_is_transient(status)) return status;
    return sdb__status_add(status, "%s", client->urls[server]);
}

sdb_status sdb__failover_sleep(const struct failover_client *client, uint64_t duration_ms)
{
    if (sdb__clock_sleep_unless(duration_ms * 1000000, is_cancelled, (void *)client)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "interrupted");
}

sdb_status sdb__failover_call(struct failover_client *client, struct failover_call *call,
                              uint64_t deadline_ms)
{
    uint64_t timeout_ms = call->timeout_ms, pause_ms = FIRST_PAUSE_MS;
    uint64_t now_ms = sdb__failover_now_ms();

    for (size_t asked = 1;; asked++) {
        const uint64_t left_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 1;
        sdb_status status;

        call->timeout_ms = timeout_ms < left_ms ? timeout_ms : left_ms;
        status = sdb__failover_ask(client, client->current, call);
        if (!sdb__failover_is_transient(status)) return status;
        client->current = (client->current + 1) % client->count;
        /* Servers that are merely slow must not be given up on forever. */
        if (status == SDB_TIMEOUT && timeout_ms < left_ms) timeout_ms += timeout_ms / 2;
        if (asked % client->count == 0 && sdb__failover_now_ms() + pause_ms < deadline_ms) {
            TRY(sdb__failover_sleep(client, pause_ms));
            if (pause_ms < MAX_PAUSE_MS) pause_ms += FIRST_PAUSE_MS;
        } else if (asked % client->count == 0) {
            return SDB_TIMEOUT;
        }
        now_ms = sdb__failover_now_ms();
        if (now_ms >= deadline_ms) return SDB_TIMEOUT;
    }
}

/* ---- replies ------------------------------------------------------------------------------ */

sdb_status sdb__reply_number(struct json object, const char *name, uint64_t *out_number)
{
    const struct json_field field = {name, json_member(object, name)};

    if (field.value.from && sdb__field_number(&field, 0, INT64_MAX, out_number) == SDB_OK)
        return SDB_OK;
    return FAIL(SDB_PEER, "the server's reply has no valid \"%s\"", name);
}
