/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_forward_probe.c: finds out, without any client's help, whether forwarding works.
 *
 * A probe opens a new stream to the leader, and sends and receives a few KB on it. So it also fails
 * if only new connections do, or only large packets. Its reply says how often the leader pings.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "services/cluster/members/cluster.h"
#include "services/core/log.h"

#define INTERVAL_HEADER "sdb-ping-interval"
#define MAX_PING_INTERVAL_MS UINT64_C(3600000)

enum {
    PADDING_BYTES = 4096,
    MIN_PERIOD_MS = 1000,
    FAILURES_PER_PROBLEM = 2,
    PERIODS_PER_PROBLEM = 2,
    PERIODS_PER_TIMEOUT = 2,
    RETRIES_PER_PERIOD = 4
};

static const char padding[PADDING_BYTES] = {0};

void sdb__forward_probe_reply(struct api_request *request)
{
    const uint64_t interval_ns = sdb__server_ping_interval_ns(request->server);
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, (interval_ns + NET_MS - 1) / NET_MS);
    if (interval_ns) (void)sdb__http_add_header(request->http, INTERVAL_HEADER, text);
    sdb__http_reply(request->http, 200, "application/octet-stream", padding, sizeof padding);
}

static uint64_t probe_period_ms(const struct cluster *cluster)
{
    return cluster->election_timeout_ms > MIN_PERIOD_MS ? cluster->election_timeout_ms
                                                        : MIN_PERIOD_MS;
}

static void close_probe(struct forward_probe *probe)
{
    sdb__cluster_disconnect(&probe->dial, &probe->stream);
}

void sdb__forward_probe_forget(struct cluster *cluster)
{
    cluster->forwarder.path.failures = 0;
    *cluster->forwarder.path.problem = '\0';
}

static void pass_probe(struct cluster *cluster)
{
    struct forward_probe *probe = &cluster->forwarder.path;

    close_probe(probe);
    if (*probe->problem)
        SERVER_LOG(cluster->server, LEVEL_INFO, "cluster",
                   LOG_TEXT("event", "forwarding to the leader works again"));
    sdb__forward_probe_forget(cluster);
    sdb__timer_start(cluster->server->loop, &probe->timer, probe_period_ms(cluster) * NET_MS);
}

static void fail_probe(struct cluster *cluster, const char *reason)
{
    struct forward_probe *probe = &cluster->forwarder.path;
    const uint64_t period_ns = probe_period_ms(cluster) * NET_MS;
    const bool was_reported = *probe->problem;

    if (!probe->failures++) probe->failing_since_ns = probe->started_ns;
    if (probe->failures >= FAILURES_PER_PROBLEM &&
        sdb__loop_now_ns(cluster->server->loop) - probe->failing_since_ns >=
            PERIODS_PER_PROBLEM * period_ns)
        (void)snprintf(probe->problem, sizeof probe->problem,
                       "cannot forward writes to the leader: %s", reason);
    close_probe(probe);
    if (*probe->problem && !was_reported)
        SERVER_LOG(cluster->server, LEVEL_WARN, "cluster", LOG_TEXT("event", probe->problem));
    sdb__timer_start(cluster->server->loop, &probe->timer, period_ns / RETRIES_PER_PERIOD);
}

static void send_probe(struct forward_probe *probe)
{
    char text[PADDING_BYTES + 128];
    const int size = snprintf(text, sizeof text,
                              "GET %s HTTP/1.1\r\nhost: leader\r\npadding: %0*d\r\n\r\n",
                              CLUSTER_PROBE_PATH, PADDING_BYTES, 0);

    probe->examined = 0;
    probe->status = 0;
    sdb__stream_write(probe->stream, text, (size_t)size);
}

/* Returns the bytes consumed, or SIZE_MAX if the reply is malformed. */
static size_t read_probe_head(struct forward_probe *probe, uint8_t *data, size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct http_header headers[HTTP_MAX_HEADERS];
    struct http_head head;
    const int result = sdb__http_parse_response(data, size, &limits, &probe->examined, &head);
    const char *interval;
    uint64_t interval_ms;

    if (result == HTTP_INCOMPLETE) return 0;
    if (result != HTTP_COMPLETE || head.status < 200) return SIZE_MAX;
    probe->status = head.status;
    probe->body = sdb__http_response_body(&head, false);
    sdb__http_index_headers(&head, (char *)data, headers);
    interval = sdb__http_find_header(headers, head.field_count, INTERVAL_HEADER);
    interval_ms = interval ? strtoull(interval, NULL, 10) : 0;
    probe->ping_interval_ms = interval_ms <= MAX_PING_INTERVAL_MS ? interval_ms : 0;
    return head.size;
}

static size_t on_probe_data(void *context, uint8_t *data, size_t size)
{
    struct cluster *cluster = context;
    struct forward_probe *probe = &cluster->forwarder.path;
    size_t at = probe->status ? 0 : read_probe_head(probe, data, size), used, piece;

    while (probe->status &&
           (used = sdb__http_body_next(&probe->body, data + at, size - at, &piece)) != 0)
        at += used;
    if (at == SIZE_MAX || (probe->status && probe->body.state == BODY_INVALID)) {
        fail_probe(cluster, "its reply to a probe is malformed");
        return size;
    }
    if (!probe->status || probe->body.state != BODY_DONE) return at;
    pass_probe(cluster);
    return size;
}

static void on_probe_eof(void *cluster)
{
    fail_probe(cluster, "the connection of a probe was closed without a reply");
}

static void on_probe_closed(void *cluster, sdb_status status)
{
    (void)status;
    ((struct cluster *)cluster)->forwarder.path.stream = NULL;
    on_probe_eof(cluster);
}

static void on_probe_dialed(void *context, struct net_stream *stream, enum peer_loss loss,
                            const char *reason)
{
    static const struct net_stream_handler handler = {
        .data = on_probe_data, .eof = on_probe_eof, .closed = on_probe_closed};
    struct cluster *cluster = context;
    struct forward_probe *probe = &cluster->forwarder.path;

    probe->dial = NULL;
    probe->stream = stream;
    probe->met_expiry = !stream && loss == PEER_EXPIRED;
    if (!stream) {
        fail_probe(cluster, reason);
    } else {
        sdb__stream_set_handler(stream, &handler, cluster);
        send_probe(probe);
    }
}

static void on_probe_timer(void *context)
{
    struct cluster *cluster = context;
    struct forward_probe *probe = &cluster->forwarder.path;
    const uint64_t timeout_ms = PERIODS_PER_TIMEOUT * probe_period_ms(cluster);
    const struct node_member *leader = sdb__node_member(cluster->node, cluster->forwarder.leader);
    char reason[160];

    if (probe->dial || probe->stream) {
        (void)snprintf(reason, sizeof reason, "%s within %" PRIu64 " ms%s",
                       probe->dial ? "a new connection got no answer"
                                   : "a connection was opened, but a probe of 4 KiB got no reply",
                       timeout_ms, probe->dial ? "" : "; the network may drop large packets");
        fail_probe(cluster, reason);
        return;
    }
    probe->started_ns = sdb__loop_now_ns(cluster->server->loop);
    sdb__timer_start(cluster->server->loop, &probe->timer, timeout_ms * NET_MS);
    /* A joining node learns the leader's address later. */
    if (leader && sdb__peer_dial(cluster->peers, PEER_CHANNEL_HTTP, &leader->peer, on_probe_dialed,
                                 cluster, &probe->dial) != SDB_OK) {
        probe->dial = NULL;
        fail_probe(cluster, sdb_errmsg());
    }
}

void sdb__forward_probe_stop(struct cluster *cluster)
{
    close_probe(&cluster->forwarder.path);
    sdb__timer_stop(cluster->server->loop, &cluster->forwarder.path.timer);
}

static bool follows_leader(struct cluster *cluster)
{
    return cluster->forwarder.leader &&
           cluster->forwarder.leader != sdb__node_status(cluster->node)->id;
}

/* Failures stand until a probe passes: a fault that also deposes each leader must not hide. */
void sdb__forward_probe_restart(struct cluster *cluster)
{
    struct forward_probe *probe = &cluster->forwarder.path;

    sdb__forward_probe_stop(cluster);
    probe->timer = (struct net_timer){.run = on_probe_timer, .context = cluster};
    probe->ping_interval_ms = 0;
    if (follows_leader(cluster) && !cluster->forwarder.is_stopped)
        sdb__timer_start(cluster->server->loop, &probe->timer, 0);
}

const char *sdb__forwarder_problem(struct cluster *cluster)
{
    const char *problem = cluster->forwarder.path.problem;

    return *problem && follows_leader(cluster) ? problem : NULL;
}
