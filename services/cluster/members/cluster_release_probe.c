/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_release_probe.c: tells a member that runs release 0.4.0 from one that runs an older one.
 *
 * Those releases state no format level, and their messages are the same. But they differ in a file
 * of the web console, which needs no token. The probe asks for it on the channel for forwarded
 * requests, after a route that only later releases have. One probe runs at a time.
 */
#include "engine/net/http_parser.h"
#include "services/cluster/members/cluster.h"

#define HEAD_REQUEST(path) "HEAD " path " HTTP/1.1\r\nhost: member\r\n\r\n"

static const char later_request[] = HEAD_REQUEST(CLUSTER_LEVELS_PATH);
static const char release_0_4_request[] = HEAD_REQUEST("/console/grid.js");

static void end_probe(struct release_probe *probe)
{
    sdb__cluster_disconnect(&probe->dial, &probe->stream);
    probe->examined = 0;
    probe->is_old_release = false;
}

static void finish(struct cluster *cluster)
{
    end_probe(&cluster->probe);
    sdb__timer_start(cluster->server->loop, &cluster->probe.timer, 0);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct cluster *cluster = context;
    struct release_probe *probe = &cluster->probe;
    struct http_head head;
    const int result = sdb__http_parse_response(data, size, &limits, &probe->examined, &head);
    const int status = result == HTTP_COMPLETE ? head.status : 0;

    if (result == HTTP_INCOMPLETE) return 0;
    if (!probe->is_old_release && status == 404) {
        probe->is_old_release = true;
        probe->examined = 0;
        sdb__stream_write(probe->stream, release_0_4_request, sizeof release_0_4_request - 1);
        return size;
    }
    if (probe->is_old_release && (status == 200 || status == 404))
        sdb__node_note_probe(cluster->node, probe->id, status == 200);
    finish(cluster);
    return size;
}

static void on_eof(void *cluster)
{
    finish(cluster);
}

static void on_closed(void *cluster, sdb_status status)
{
    (void)status;
    ((struct cluster *)cluster)->probe.stream = NULL;
    finish(cluster);
}

static void on_dialed(void *context, struct net_stream *stream, enum peer_loss loss,
                      const char *reason)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .eof = on_eof, .closed = on_closed};
    struct cluster *cluster = context;

    (void)loss;
    (void)reason;
    cluster->probe.dial = NULL;
    cluster->probe.stream = stream;
    if (!stream) {
        finish(cluster);
        return;
    }
    sdb__stream_set_handler(stream, &handler, cluster);
    sdb__stream_write(stream, later_request, sizeof later_request - 1);
}

/* Gives up on the running probe, if there is one, and starts the next. */
static void probe_next(void *context)
{
    struct cluster *cluster = context;
    struct release_probe *probe = &cluster->probe;
    uint64_t wait_ms = sdb__node_options(cluster->node)->heartbeat_ms;
    struct peer_node peer;

    end_probe(probe);
    if (sdb__node_take_probe(cluster->node, &peer) &&
        sdb__peer_dial(cluster->peers, PEER_CHANNEL_HTTP, &peer, on_dialed, cluster,
                       &probe->dial) == SDB_OK) {
        probe->id = peer.id;
        wait_ms = cluster->request_timeout_ms;
    } else {
        probe->dial = NULL;
    }
    sdb__timer_start(cluster->server->loop, &probe->timer, wait_ms * NET_MS);
}

void sdb__release_probe_start(struct cluster *cluster)
{
    cluster->probe.timer = (struct net_timer){.run = probe_next, .context = cluster};
    sdb__timer_start(cluster->server->loop, &cluster->probe.timer, 0);
}

void sdb__release_probe_stop(struct cluster *cluster)
{
    sdb__timer_stop(cluster->server->loop, &cluster->probe.timer);
    end_probe(&cluster->probe);
}
