/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health_check.c: one probe resolves the host, connects to an allowed address, and for HTTP reads
 * the reply. It follows no redirect and keeps nothing of the reply but its status code.
 *
 * A check has one timer, which starts the next probe or ends the running one. A callback of the
 * network only notes the result and fires that timer, so no connection is freed inside its own
 * callback.
 */
#include "services/cluster/discovery/health_check.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/http_client.h"
#include "engine/net/http.h"

#define CROWDED_DELAY_NS (100 * NET_MS)

enum { MAX_BODY_BYTES = 64 * 1024 };
enum probe_state { PROBE_IDLE, PROBE_RUNNING, PROBE_PASSED, PROBE_FAILED };

struct health_check {
    struct health_checker *checker;
    health_report *report;
    void *context;
    struct check_spec spec;
    struct net_timer timer;

    enum probe_state state;
    char reason[CATALOG_OUTPUT_MAX + 1];
    struct outbound_lookup *lookup;
    struct outbound_addresses addresses;
    size_t tried_addresses; /* by a TCP probe */
    struct net_stream *stream;
    struct http_client *client;
    size_t body_bytes;
    char target[];
};

sdb_status sdb__health_parse_target(const struct check_spec *spec, struct url *out_url)
{
    char text[URL_HOST_MAX + 32];
    const char *port = strrchr(spec->target, ':');

    if (spec->type == CHECK_HTTP) {
        if (sdb__url_parse(spec->target, out_url) == SDB_OK && !out_url->is_websocket)
            return SDB_OK;
        return FAIL(SDB_INVALID, "\"http\" must be a path, or an http or https URL without a user "
                                 "name, spaces or non-ASCII characters");
    }
    if ((size_t)snprintf(text, sizeof text, "http://%s", spec->target) >= sizeof text || !port ||
        !port[1] || port[1 + strspn(port + 1, "0123456789")] || strpbrk(spec->target, "/?#") ||
        sdb__url_parse(text, out_url) != SDB_OK)
        return FAIL(SDB_INVALID, "\"tcp\" must be true or HOST:PORT");
    out_url->target = "";
    return SDB_OK;
}

/* ---- results ------------------------------------------------------------------------------ */

/* Only the first result of a probe counts. `reason` is NULL for a pass. */
static void note_result(struct health_check *check, const char *reason)
{
    if (check->state != PROBE_RUNNING) return;
    check->state = reason ? PROBE_FAILED : PROBE_PASSED;
    (void)snprintf(check->reason, sizeof check->reason, "%s", reason ? reason : "");
}

static void finish_soon(struct health_check *check, const char *reason)
{
    note_result(check, reason);
    sdb__timer_start(check->checker->server->loop, &check->timer, 0);
}

static void on_connected(void *context)
{
    finish_soon(context, NULL);
}

static size_t ignore_input(void *context, uint8_t *data, size_t size) /* NOLINT(*-non-const-*) */
{
    (void)context;
    (void)data;
    return size;
}

static sdb_status connect_stream(struct health_check *check);

static void on_closed(void *context, sdb_status status)
{
    struct health_check *check = context;

    check->stream = NULL;
    while (status != SDB_CANCELLED && check->state == PROBE_RUNNING &&
           check->tried_addresses < check->addresses.count)
        if (connect_stream(check) == SDB_OK) return;
    finish_soon(check, status == SDB_OK ? "the connection was closed" : sdb_errmsg());
}

static void on_response(void *context, const struct http_response *response)
{
    char reason[32];

    (void)snprintf(reason, sizeof reason, "HTTP status %d", response->status);
    note_result(context, response->status / 100 == 2 ? NULL : reason);
}

/* The body is read only so that the service does not see a reset. */
static void on_body(void *context, const uint8_t *data, size_t size)
{
    struct health_check *check = context;

    (void)data;
    check->body_bytes += size;
    if (check->body_bytes > MAX_BODY_BYTES) finish_soon(check, NULL);
}

static void on_call_done(void *context, sdb_status status)
{
    (void)status;
    finish_soon(context, sdb_errmsg());
}

/* ---- probes ------------------------------------------------------------------------------- */

static sdb_status send_request(struct health_check *check)
{
    static const struct http_header headers[] = {{"User-Agent", "sdb-health-check"}};
    static const struct http_call_handler handler = {
        .response = on_response, .body = on_body, .done = on_call_done};
    struct http_client_options options = {.url = check->target, .max_connections = 1,
                                          .connect_timeout_ns = check->spec.timeout_ms * NET_MS};
    char path[CATALOG_TEXT_MAX + 2];
    const struct http_call_options call = {.target = path, .headers = headers, .header_count = 1,
                                           .timeout_ns = NET_FOREVER};
    struct url url;

    TRY(sdb__health_parse_target(&check->spec, &url));
    (void)snprintf(path, sizeof path, "%s%.*s", url.target_size && *url.target == '/' ? "" : "/",
                   (int)url.target_size, url.target);
    if (url.is_secure) TRY(sdb__outbound_tls(check->checker->outbound, &options.tls));
    TRY(sdb__outbound_new_client(check->checker->outbound, options, &check->addresses,
                                 check->spec.timeout_ms, &check->client));
    return sdb__http_call_start(check->client, &call, &handler, check, NULL);
}

static sdb_status connect_stream(struct health_check *check)
{
    static const struct net_stream_handler handler = {
        .data = ignore_input, .connected = on_connected, .closed = on_closed};
    const size_t index = check->tried_addresses++;
    struct net_connect_options options = {check->addresses.at[index],
                                          check->spec.timeout_ms * NET_MS, NULL, NULL};

    if (check->tried_addresses < check->addresses.count)
        options.timeout_ns = address_time_share_ns(options.timeout_ns, index);
    return sdb__stream_connect(check->checker->server->loop, &options, &handler, check,
                               &check->stream);
}

static void on_resolved(void *context, sdb_status status,
                        const struct outbound_addresses *addresses)
{
    struct health_check *check = context;

    check->lookup = NULL;
    check->addresses = *addresses;
    check->tried_addresses = 0;
    if (status == SDB_OK)
        status = check->spec.type == CHECK_HTTP ? send_request(check) : connect_stream(check);
    if (status != SDB_OK) finish_soon(check, status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
}

static void start_probe(struct health_check *check)
{
    struct health_checker *checker = check->checker;
    struct url url;

    if (checker->running >= checker->max_running) {
        sdb__timer_start(checker->server->loop, &check->timer, CROWDED_DELAY_NS);
        return;
    }
    checker->running++;
    check->state = PROBE_RUNNING;
    check->body_bytes = 0;
    sdb__timer_start(checker->server->loop, &check->timer, check->spec.timeout_ms * NET_MS);
    if (sdb__health_parse_target(&check->spec, &url) != SDB_OK ||
        sdb__outbound_resolve(checker->outbound, url.host, url.port, on_resolved, check,
                              &check->lookup) != SDB_OK)
        finish_soon(check, sdb_errmsg());
}

static void end_probe(struct health_check *check)
{
    if (check->lookup) sdb__outbound_cancel(check->lookup);
    if (check->stream) {
        sdb__stream_set_handler(check->stream, NULL, NULL);
        if (check->state == PROBE_PASSED)
            sdb__stream_close(check->stream);
        else
            sdb__stream_abort(check->stream);
    }
    sdb__http_client_free(check->client);
    check->lookup = NULL;
    check->stream = NULL;
    check->client = NULL;
    check->checker->running -= check->state != PROBE_IDLE;
    check->state = PROBE_IDLE;
}

static void on_timer(void *context)
{
    struct health_check *check = context;
    const bool has_passed = check->state == PROBE_PASSED;

    if (check->state == PROBE_IDLE) {
        start_probe(check);
        return;
    }
    note_result(check, "no answer within timeout_ms");
    end_probe(check);
    check->checker->probes++;
    check->checker->failures += !has_passed;
    sdb__timer_start(check->checker->server->loop, &check->timer, check->spec.interval_ms * NET_MS);
    check->report(check->context, has_passed, check->reason);
}

sdb_status sdb__health_check_new(struct health_checker *checker, const struct check_spec *spec,
                                 uint64_t delay_ms, health_report *report, void *context,
                                 struct health_check **out_check)
{
    const size_t size = strlen(spec->target) + 1;
    struct health_check *check =
        sdb__mem_zalloc(checker->server->allocator, 1, sizeof *check + size);

    if (!check) return SDB_NOMEM;
    check->checker = checker;
    check->report = report;
    check->context = context;
    check->spec = *spec;
    check->spec.target = memcpy(check->target, spec->target, size);
    check->timer = (struct net_timer){.run = on_timer, .context = check};
    sdb__timer_start(checker->server->loop, &check->timer, delay_ms * NET_MS);
    *out_check = check;
    return SDB_OK;
}

void sdb__health_check_free(struct health_check *check)
{
    if (!check) return;
    end_probe(check);
    sdb__timer_stop(check->checker->server->loop, &check->timer);
    sdb__mem_free(check->checker->server->allocator, check);
}
