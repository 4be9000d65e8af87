/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_forward.c: passes requests to the leader, and its replies back.
 *
 * A request travels as HTTP on an authenticated stream to the leader's cluster address, with the
 * client's token, which the leader checks again. A stream carries one request at a time, so a long
 * poll or a slow reader delays nobody else. Idle streams are pooled.
 *
 * A request is tried again only if it is certain to have changed nothing: it was not sent, or the
 * reply was 421, or it is a GET. Once it has been sent, any other failure has an unknown outcome.
 *
 * The leader pings a stream while it owes a reply (http_presence.h). So each end notices a dead
 * stream, even while heartbeats pass.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/members/cluster_forward.h"

#define MAX_PAUSE_NS (200 * NET_MS)
#define IDLE_NS (30 * NET_SECOND)

enum { MAX_CONNECTIONS = 2048 };

/* ---- streams ------------------------------------------------------------------------------ */

void sdb__cluster_disconnect(struct peer_connection **dial, struct net_stream **stream)
{
    if (*dial) sdb__peer_cancel_dial(*dial);
    if (*stream) {
        sdb__stream_set_handler(*stream, NULL, NULL);
        sdb__stream_abort(*stream);
    }
    *dial = NULL;
    *stream = NULL;
}

static void close_upstream(struct upstream *upstream)
{
    struct cluster *cluster = upstream->cluster;

    sdb__cluster_disconnect(&upstream->dial, &upstream->stream);
    if (upstream->forward) upstream->forward->upstream = NULL;
    sdb__timer_stop(loop_of(cluster), &upstream->idle_timer);
    link_remove(&upstream->link);
    cluster->forwarder.connection_count--;
    sdb__mem_free(cluster->server->allocator, upstream);
}

static void close_idle(void *upstream)
{
    close_upstream(upstream);
}

void sdb__forwarder_close_idle(struct forwarder *forwarder)
{
    for (struct list_link *link; (link = link_pop(&forwarder->idle)) != NULL;)
        close_upstream(CONTAINER_OF(link, struct upstream, link));
}

/* Pools the stream if its reply was read to the end, and closes it otherwise. */
static void release_upstream(struct forward *forward)
{
    struct upstream *upstream = forward->upstream;
    struct forwarder *forwarder = &forward->cluster->forwarder;

    if (!upstream) return;
    if (!forward->is_reusable || forward->body.state != BODY_DONE || forward->has_hung_up ||
        !upstream->stream || upstream->node_id != forwarder->leader) {
        close_upstream(upstream);
        return;
    }
    forward->upstream = NULL;
    upstream->forward = NULL;
    upstream->idle_since_ns = sdb__loop_now_ns(loop_of(forward->cluster));
    sdb__stream_resume(upstream->stream);
    link_append(&forwarder->idle, &upstream->link);
    sdb__timer_start(loop_of(forward->cluster), &upstream->idle_timer, IDLE_NS);
}

/* ---- endings ------------------------------------------------------------------------------ */

static void free_forward(struct forward *forward)
{
    release_upstream(forward);
    sdb__timer_stop(loop_of(forward->cluster), &forward->timer);
    link_remove(&forward->link);
    writer_done(&forward->collected);
    sdb__mem_free(forward->cluster->server->allocator, forward);
}

static void fail_forward(struct forward *forward, sdb_status status, const char *message)
{
    struct api_request *request = forward->request;
    struct leader_call *call = forward->call;
    const bool is_relaying = forward->is_relaying;

    free_forward(forward);
    if (!request)
        call->done(call->context, FAIL(status, "%s", message), (sdb_slice){NULL, 0});
    else if (is_relaying)
        sdb__http_abort(request->http);
    else
        sdb__api_error(request, sdb__api_http_status(status), status, "%s", message);
}

/* The request has changed nothing. */
static void try_later(struct forward *forward)
{
    struct cluster *cluster = forward->cluster;
    const uint64_t now_ns = sdb__loop_now_ns(loop_of(cluster));
    char message[160];

    release_upstream(forward);
    if (cluster->forwarder.is_stopped) {
        fail_forward(forward, SDB_BUSY, "not committed: the server is shutting down");
    } else if (now_ns >= forward->deadline_ns) {
        (void)snprintf(message, sizeof message, "not committed: no leader accepted the request "
                       "within %" PRIu64 " ms; the cluster may have lost its quorum",
                       cluster->request_timeout_ms);
        fail_forward(forward, SDB_BUSY, message);
    } else {
        const uint64_t left_ns = forward->deadline_ns - now_ns;

        sdb__timer_start(loop_of(cluster), &forward->timer,
                         forward->pause_ns < left_ns ? forward->pause_ns : left_ns);
        if (forward->pause_ns < MAX_PAUSE_NS) forward->pause_ns *= 2;
    }
}

/* The time since this node last heard from the stream's other end, on any connection. */
static uint64_t leader_silence_ms(const struct upstream *upstream)
{
    size_t count;
    const struct node_member *members = sdb__node_members(upstream->cluster->node, &count);

    for (size_t i = 0; i < count; i++)
        if (members[i].peer.id == upstream->node_id) return members[i].silence_ms;
    return UINT64_MAX;
}

void sdb__forward_give_up(struct forward *forward, bool was_sent)
{
    const bool is_read = forward->request && forward->request->route->method[0] == 'G';

    if (forward->upstream) close_upstream(forward->upstream);
    if (!was_sent || forward->status == HTTP_NOT_LEADER ||
        (!forward->is_relaying && (is_read || MUTANT(cluster_repeats_sent_write)))) {
        metric_add(&forward->cluster->forwarder.retries, 1);
        try_later(forward);
        return;
    }
    fail_forward(forward, SDB_IN_DOUBT, "the outcome is unknown: the leader was lost after the "
                                        "request had been sent to it");
}

static void finish_call(struct forward *forward)
{
    struct leader_call *call = forward->call;
    struct text_writer reply = forward->collected;
    const int status = forward->status;

    forward->collected.buffer = (struct buffer){0};
    free_forward(forward);
    if (status == 200 && !reply.failed)
        call->done(call->context, SDB_OK, (sdb_slice){reply.buffer.data, reply.buffer.size});
    else
        call->done(call->context,
                   FAIL(status / 100 == 4 || status == 503 ? SDB_BUSY : SDB_IN_DOUBT,
                        "cannot use the leader's reply, which has the status %d", status),
                   (sdb_slice){NULL, 0});
    writer_done(&reply);
}

/* ---- the reply ---------------------------------------------------------------------------- */

/* Each end of a connection writes these headers for itself. */
static bool is_hop_header(const char *name)
{
    return sdb__http_has_token("connection, content-length, cross-origin-resource-policy, date, "
                               "expect, host, keep-alive, te, trailer, transfer-encoding, upgrade, "
                               "x-content-type-options, " HTTP_IDLE_HEADER, name);
}

/* Copies the headers to the client's reply, and returns the content type or NULL. */
static const char *copy_headers(struct http_request *http, const struct http_head *head, char *text)
{
    struct http_header headers[HTTP_MAX_HEADERS];
    const char *type = NULL;

    sdb__http_index_headers(head, text, headers);
    for (size_t i = 0; i < head->field_count; i++) {
        if (strcmp(headers[i].name, "content-type") == 0) type = headers[i].value;
        else if (!is_hop_header(headers[i].name))
            (void)sdb__http_add_header(http, headers[i].name, headers[i].value);
    }
    return type;
}

/* After a request or a confirmation the leader may hand something over, so its reply is awaited. */
static void promise_to_wait(struct forward *forward)
{
    const struct cluster *cluster = forward->cluster;

    forward->promised_ns =
        sdb__loop_now_ns(loop_of(cluster)) + cluster->election_timeout_ms * NET_MS;
}

static void answer_ping(struct forward *forward, bool is_confirmation)
{
    sdb__stream_write(forward->upstream->stream, HTTP_PING_ANSWER, sizeof HTTP_PING_ANSWER - 1);
    forward->has_pings = true;
    forward->examined = 0;
    if (is_confirmation) promise_to_wait(forward);
}

/* Reads a ping or the head. Returns the bytes consumed, or SIZE_MAX if they are malformed. */
static size_t read_head(struct forward *forward, uint8_t *data, size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct http_head head;
    const int result = sdb__http_parse_response(data, size, &limits, &forward->examined, &head);

    if (result == HTTP_INCOMPLETE) return 0;
    if (result == HTTP_COMPLETE && head.status == HTTP_PING_STATUS) {
        answer_ping(forward, head.field_count != 0);
        return head.size;
    }
    if (result != HTTP_COMPLETE || head.status < 200) return SIZE_MAX;
    forward->status = head.status;
    forward->body = sdb__http_response_body(&head, false);
    forward->is_reusable = !head.wants_close;
    if (forward->request && head.status != HTTP_NOT_LEADER) {
        struct http_request *http = forward->request->http;
        const char *type = copy_headers(http, &head, (char *)data);

        forward->is_relaying = true;
        sdb__http_begin(http, head.status, type,
                        forward->body.state == BODY_DONE ? 0
                        : head.has_length                ? head.content_length
                                                         : HTTP_UNKNOWN_LENGTH);
    }
    return head.size;
}

static size_t read_body(struct forward *forward, const uint8_t *data, size_t size)
{
    size_t at = 0, used, piece = 0;

    while ((used = sdb__http_body_next(&forward->body, data + at, size - at, &piece)) != 0) {
        if (!forward->is_relaying)
            sdb__write_bytes(&forward->collected, data + at, piece);
        else if (piece && !sdb__http_write(forward->request->http, data + at, piece))
            forward->is_paused = true;
        at += used;
        piece = 0;
    }
    if (forward->is_paused) sdb__stream_pause(forward->upstream->stream);
    return at;
}

static void finish_reply(struct forward *forward)
{
    struct api_request *request = forward->request;

    if (forward->status == HTTP_NOT_LEADER) {
        metric_add(&forward->cluster->forwarder.retries, 1);
        try_later(forward);
    } else if (request) {
        free_forward(forward);
        sdb__http_end(request->http);
    } else {
        finish_call(forward);
    }
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct upstream *upstream = context;
    struct forward *forward = upstream->forward;
    size_t at = 0;

    if (!forward) {
        close_upstream(upstream);
        return size;
    }
    forward->silent_ticks = 0;
    while (!forward->status && at != SIZE_MAX) {
        const size_t used = at < size ? read_head(forward, data + at, size - at) : 0;

        if (!used) return at;
        at = used == SIZE_MAX ? used : at + used;
    }
    if (at != SIZE_MAX) at += read_body(forward, data + at, size - at);
    if (at == SIZE_MAX || forward->body.state == BODY_INVALID) {
        sdb__forward_give_up(forward, true);
        return size;
    }
    if (forward->body.state == BODY_DONE) {
        forward->is_reusable &= at == size;
        finish_reply(forward);
    } else if (forward->timer.active) { /* a former leader is still sending */
        sdb__timer_start(loop_of(forward->cluster), &forward->timer,
                         forward->cluster->election_timeout_ms * NET_MS);
    }
    return at;
}

static void on_eof(void *context)
{
    struct upstream *upstream = context;

    if (upstream->forward) sdb__forward_give_up(upstream->forward, true);
    else close_upstream(upstream);
}

static void on_closed(void *context, sdb_status status)
{
    struct upstream *upstream = context;

    upstream->stream = NULL;
    /* What has broken this stream may have broken the pooled ones too. */
    if (upstream->forward && !upstream->forward->has_hung_up && status != SDB_OK)
        sdb__forwarder_close_idle(&upstream->cluster->forwarder);
    on_eof(upstream);
}

/* ---- the request -------------------------------------------------------------------------- */

static void send_text(struct net_stream *stream, const char *text)
{
    sdb__stream_write(stream, text, strlen(text));
}

/* The answer tells this from a stream that was given up, if a proxy turns resets into FINs. */
static void pass_on_hangup(struct net_stream *stream)
{
    send_text(stream, HTTP_PING_ANSWER);
    sdb__stream_shutdown(stream);
}

/* This spares the request a confirmation, so it is withheld if replies may not be getting here. */
static void send_idle_time(const struct upstream *upstream, uint64_t now_ns)
{
    const uint64_t idle_ms = (now_ns - upstream->idle_since_ns) / NET_MS;
    char line[48];

    if (!upstream->idle_since_ns || !idle_ms ||
        leader_silence_ms(upstream) > silence_tick_ns(upstream->cluster) / NET_MS)
        return;
    (void)snprintf(line, sizeof line, HTTP_IDLE_HEADER ": %" PRIu64 "\r\n", idle_ms);
    send_text(upstream->stream, line);
}

static void send_request(struct forward *forward)
{
    struct net_stream *stream = forward->upstream->stream;
    struct forwarder *forwarder = &forward->cluster->forwarder;
    const struct http_request *http = forward->request ? forward->request->http : NULL;
    const sdb_slice body = http ? (sdb_slice){http->body, http->body_size} : forward->call->body;
    char length[48];

    forward->sent_ns = sdb__loop_now_ns(loop_of(forward->cluster));
    sdb__timer_stop(loop_of(forward->cluster), &forward->timer);
    send_text(stream, http ? forward->request->route->method : "POST");
    send_text(stream, " ");
    send_text(stream, http ? http->path : forward->call->path);
    if (http && *http->query) {
        send_text(stream, "?");
        send_text(stream, http->query);
    }
    send_text(stream, " HTTP/1.1\r\nhost: " FORWARDED_HOST "\r\n");
    for (size_t i = 0; http && i < http->header_count; i++) {
        if (is_hop_header(http->headers[i].name)) continue;
        send_text(stream, http->headers[i].name);
        send_text(stream, ": ");
        send_text(stream, http->headers[i].value);
        send_text(stream, "\r\n");
    }
    send_idle_time(forward->upstream, forward->sent_ns);
    (void)snprintf(length, sizeof length, "content-length: %zu\r\n\r\n", body.size);
    send_text(stream, length);
    if (body.size) sdb__stream_write(stream, body.data, body.size);
    if (forward->has_hung_up) pass_on_hangup(stream);
    promise_to_wait(forward);
    forward->silent_ticks = 0;
    forward->has_pings = forwarder->path.ping_interval_ms != 0;
    if (!forwarder->silence_timer.active)
        sdb__timer_start(loop_of(forward->cluster), &forwarder->silence_timer,
                         silence_tick_ns(forward->cluster));
    if (!forwarder->probe_timer.active && !forwarder->is_probing)
        sdb__timer_start(loop_of(forward->cluster), &forwarder->probe_timer,
                         forward->cluster->election_timeout_ms * NET_MS);
}

static void on_dialed(void *context, struct net_stream *stream, enum peer_loss loss,
                      const char *reason)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .eof = on_eof, .closed = on_closed};
    struct upstream *upstream = context;

    (void)loss;
    (void)reason;
    upstream->dial = NULL;
    upstream->stream = stream;
    if (!stream) {
        sdb__forward_give_up(upstream->forward, false);
        return;
    }
    sdb__stream_set_handler(stream, &handler, upstream);
    if (!MUTANT(forwarded_work_outlives_requester)) {
        const uint64_t timeout_ns = sdb__server_max_silence_ns(upstream->cluster->server);

        sdb__stream_keep_alive(stream, timeout_ns);
        sdb__stream_set_ack_timeout(stream, timeout_ns);
    }
    send_request(upstream->forward);
}

/* Returns NULL if no connection can be opened now. */
static struct upstream *take_upstream(struct cluster *cluster, const struct peer_node *leader)
{
    struct forwarder *forwarder = &cluster->forwarder;
    struct upstream *upstream;

    if (!link_is_alone(&forwarder->idle)) {
        upstream = CONTAINER_OF(forwarder->idle.previous, struct upstream, link);
        link_remove(&upstream->link);
        sdb__timer_stop(loop_of(cluster), &upstream->idle_timer);
        return upstream;
    }
    if (forwarder->connection_count == MAX_CONNECTIONS) return NULL;
    upstream = sdb__mem_zalloc(cluster->server->allocator, 1, sizeof *upstream);
    if (!upstream) return NULL;
    link_init(&upstream->link);
    upstream->cluster = cluster;
    upstream->node_id = leader->id;
    upstream->idle_timer = (struct net_timer){.run = close_idle, .context = upstream};
    forwarder->connection_count++;
    if (sdb__peer_dial(cluster->peers, PEER_CHANNEL_HTTP, leader, on_dialed, upstream,
                       &upstream->dial) == SDB_OK)
        return upstream;
    upstream->dial = NULL;
    close_upstream(upstream);
    return NULL;
}

static void attempt(struct forward *forward)
{
    struct cluster *cluster = forward->cluster;
    const uint64_t id = cluster->forwarder.leader, now_ns = sdb__loop_now_ns(loop_of(cluster));
    const struct node_member *leader = id ? sdb__node_member(cluster->node, id) : NULL;

    forward->examined = forward->collected.buffer.size = 0;
    forward->status = 0;
    forward->is_reusable = false;
    if (leader && id != sdb__peer_self(cluster->peers)->id && now_ns < forward->deadline_ns)
        forward->upstream = take_upstream(cluster, &leader->peer);
    if (!forward->upstream) {
        try_later(forward);
        return;
    }
    forward->upstream->forward = forward;
    if (forward->upstream->stream)
        send_request(forward);
    else
        sdb__timer_start(loop_of(cluster), &forward->timer, forward->deadline_ns - now_ns);
}

static bool is_abandoned(const struct forward *forward)
{
    const struct leader_call *call = forward->call;

    if (forward->request)
        return forward->request->route->flags & ROUTE_TAKES &&
               sdb__http_client_has_left(forward->request->http);
    return call->is_abandoned && call->is_abandoned(call->context);
}

static void on_timer(void *context)
{
    struct forward *forward = context;
    struct cluster *cluster = forward->cluster;
    struct api_request *request = forward->request;
    const uint64_t now_ns = sdb__loop_now_ns(loop_of(cluster));

    if (forward->upstream && forward->upstream->stream && now_ns < forward->promised_ns) {
        sdb__timer_start(loop_of(cluster), &forward->timer, forward->promised_ns - now_ns);
    } else if (forward->upstream) {
        sdb__forward_give_up(forward, forward->upstream->stream != NULL);
    } else if (cluster->forwarder.is_stopped || now_ns >= forward->deadline_ns) {
        try_later(forward);
    } else if (is_abandoned(forward)) {
        fail_forward(forward, SDB_CANCELLED, "not committed: the client has closed the connection");
    } else if (!sdb__server_is_leader(cluster->server)) {
        attempt(forward);
    } else if (request) {
        free_forward(forward);
        sdb__http_watch(request->http, NULL);
        sdb__api_dispatch(request);
    } else {
        fail_forward(forward, SDB_READONLY, "this node is the leader");
    }
}

static void on_client_event(struct http_request *http, enum http_event event)
{
    struct forward *forward = ((struct api_request *)http->user)->user;
    struct net_stream *stream = forward->upstream ? forward->upstream->stream : NULL;

    if (event == HTTP_CLOSED) {
        free_forward(forward);
        sdb__http_abort(http);
    } else if (event == HTTP_HANGUP) {
        forward->has_hung_up = true;
        if (stream) pass_on_hangup(stream);
    } else if (stream) {
        forward->is_paused = false;
        sdb__stream_resume(stream);
    }
}

/* The first attempt runs in a timer, so that no callback is made inside the caller. */
static struct forward *new_forward(struct cluster *cluster, uint64_t *deadline_ns)
{
    struct forward *forward = sdb__mem_alloc(cluster->server->allocator, sizeof *forward);
    const bool is_repeated = *deadline_ns != 0;

    if (!forward) return NULL;
    if (!is_repeated)
        *deadline_ns = sdb__loop_now_ns(loop_of(cluster)) + cluster->request_timeout_ms * NET_MS;
    *forward = (struct forward){.cluster = cluster,
                                .deadline_ns = *deadline_ns,
                                .pause_ns = FIRST_PAUSE_NS,
                                .timer = {.run = on_timer, .context = forward},
                                .collected.allocator = cluster->server->allocator};
    link_append(&cluster->forwarder.forwards, &forward->link);
    metric_add(&cluster->forwarder.forwarded, !is_repeated);
    sdb__timer_start(loop_of(cluster), &forward->timer, is_repeated ? FIRST_PAUSE_NS : 0);
    return forward;
}

void sdb__forward_request(void *cluster, struct api_request *request)
{
    struct forward *forward;

    if (sdb__http_is_closed(request->http)) {
        sdb__http_abort(request->http);
        return;
    }
    forward = new_forward(cluster, &request->forward_deadline_ns);
    if (!forward) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    forward->request = request;
    forward->has_hung_up = sdb__http_has_hung_up(request->http);
    request->user = forward;
    sdb__http_watch(request->http, on_client_event);
}

sdb_status sdb__forward_call(void *cluster, struct leader_call *call)
{
    struct forward *forward;

    if (((struct cluster *)cluster)->forwarder.is_stopped)
        return FAIL(SDB_BUSY, "not committed: the server is shutting down");
    forward = new_forward(cluster, &call->deadline_ns);
    if (!forward) return FAIL(SDB_NOMEM, "out of memory for a forwarded command");
    forward->call = call;
    return SDB_OK;
}
