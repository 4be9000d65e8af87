/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_forward.c: streams a write from a follower to the leader, over a connection between nodes.
 *
 * The head is passed on with the client's address added, and the leader verifies the signature
 * again. The body is not kept, so nothing is retried: a failure is a 503, which S3 clients retry.
 */
#include "engine/net/http_parser.h"
#include "engine/net/http_writer.h"
#include "services/cluster/node/node.h"
#include "services/core/leadership.h"
#include "services/objects/s3/s3_api.h"

#define CHECK_INTERVAL_NS (2 * NET_SECOND)

enum { MAX_REPLY_BYTES = 4 * XML_MAX_BYTES };

struct s3_forward {
    struct list_link link;
    struct s3api_request *request;
    uint64_t leader;
    struct peer_connection *dial;
    struct net_stream *stream;
    struct net_timer timer;
};

static void disconnect(struct s3_forward *f)
{
    if (f->dial) sdb__peer_cancel_dial(f->dial);
    if (f->stream) {
        sdb__stream_set_handler(f->stream, NULL, NULL);
        sdb__stream_abort(f->stream);
    }
    sdb__timer_stop(f->request->service->server->loop, &f->timer);
    link_remove(&f->link);
}

static void give_up(struct s3_forward *f, const char *why)
{
    disconnect(f);
    sdb__s3api_reply(f->request, FAIL(SDB_BUSY, "no reply from the leader: %s", why));
}

/* This node has already added the CORS headers. */
static void relay_reply(struct s3_forward *f, const struct http_head *head, char *text)
{
    struct s3api_request *r = f->request;
    struct http_header headers[HTTP_MAX_HEADERS];

    sdb__http_index_headers(head, text, headers);
    for (size_t i = 0; i < head->field_count; i++)
        if (s3_after(headers[i].name, "x-amz-") ||
            sdb__s3api_is_listed("content-type etag location", ' ', headers[i].name))
            (void)sdb__http_add_header(r->http, headers[i].name, headers[i].value);
    sdb__http_begin(r->http, head->status, NULL, head->content_length);
    (void)sdb__http_write(r->http, text + head->size, (size_t)head->content_length);
    disconnect(f);
    sdb__http_end(r->http);
}

/* The reply to a write is short and has a length, so it waits in the stream until it is whole. */
static size_t on_data(void *forward, uint8_t *data, size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct http_head head;

    for (size_t at = 0;; at += head.size) {
        size_t examined = 0;
        const int result =
            sdb__http_parse_response(data + at, size - at, &limits, &examined, &head);

        if (result == HTTP_INCOMPLETE) return at;
        if (result != HTTP_COMPLETE) {
            give_up(forward, "its reply is malformed");
            return size;
        }
        if (head.status < 200) continue;
        if (size - at - head.size < head.content_length) return at;
        relay_reply(forward, &head, (char *)data + at);
        return size;
    }
}

static void on_drained(void *forward)
{
    sdb__http_pause_body(((struct s3_forward *)forward)->request->http, false);
}

static void on_closed(void *forward, sdb_status status)
{
    (void)status;
    ((struct s3_forward *)forward)->stream = NULL;
    give_up(forward, "the connection was lost, so the outcome is unknown");
}

static void on_piece(struct http_request *http, const uint8_t *data, size_t size)
{
    struct net_stream *stream = ((struct s3api_request *)http->user)->forward->stream;

    if (http->content_length == HTTP_UNKNOWN_LENGTH) sdb__http_write_chunk(stream, data, size);
    else sdb__stream_write(stream, data, size);
    if (sdb__stream_is_full(stream)) sdb__http_pause_body(http, true);
}

static void after_body(struct http_request *http, sdb_status status)
{
    struct s3_forward *f = ((struct s3api_request *)http->user)->forward;

    if (status != SDB_OK) {
        disconnect(f);
        sdb__http_abort(http);
    } else if (http->content_length == HTTP_UNKNOWN_LENGTH) {
        sdb__http_write_chunk(f->stream, NULL, 0);
    }
}

static void on_dialed(void *forward, struct net_stream *stream, enum peer_loss loss,
                      const char *reason)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .drained = on_drained, .closed = on_closed};
    struct s3_forward *f = forward;
    struct s3api_request *r = f->request;

    (void)loss;
    f->dial = NULL;
    f->stream = stream;
    if (!stream) {
        give_up(f, S3_FORMAT(r, "%s (every node needs --s3)", reason));
        return;
    }
    sdb__stream_set_handler(stream, &handler, f);
    sdb__stream_keep_alive(stream, sdb__server_max_silence_ns(r->service->server));
    sdb__stream_set_input_limit(stream, MAX_REPLY_BYTES);
    sdb__stream_write(stream, r->out.buffer.data, r->out.buffer.size);
    sdb__http_stream_body(r->http, INT64_MAX, on_piece, after_body);
}

static void check_leader(void *forward)
{
    struct s3_forward *f = forward;
    sdb_server *server = f->request->service->server;

    if (sdb__node_status(server->node)->leader != f->leader)
        give_up(f, "it was replaced, so the outcome is unknown");
    else if (sdb__http_is_closed(f->request->http))
        give_up(f, "the client has left");
    else
        sdb__timer_start(server->loop, &f->timer, CHECK_INTERVAL_NS);
}

static sdb_status start_forward(struct s3api_request *r)
{
    sdb_server *server = r->service->server;
    const struct http_request *http = r->http;
    struct s3_forward *f = sdb__arena_alloc(&r->arena, sizeof *f);
    const struct node_member *leader;
    char client[NET_ADDRESS_TEXT_MAX];

    if (!r->service->listener) return FAIL(SDB_BUSY, "the server is shutting down");
    sdb__write_format(&r->out, "%s %s HTTP/1.1\r\n", http->method, http->target);
    /* It comes first, so the leader does not read a header of this name from the client. */
    sdb__write_format(&r->out, S3_CLIENT_HEADER ":%s://%s\r\n",
                      r->is_client_secure ? "https" : "http",
                      sdb__address_format(&r->client, client));
    for (size_t i = 0; i < http->header_count; i++)
        sdb__write_format(&r->out, "%s:%s\r\n", http->headers[i].name, http->headers[i].value);
    write_text(&r->out, "\r\n");
    if (!f || r->out.failed) return SDB_NOMEM;
    *f = (struct s3_forward){.request = r, .leader = sdb__node_status(server->node)->leader,
                             .timer = {.run = check_leader, .context = f}};
    leader = sdb__node_member(server->node, f->leader);
    if (!leader || f->leader == sdb__peer_self(server->peers)->id ||
        sdb__peer_dial(server->peers, PEER_CHANNEL_S3, &leader->peer, on_dialed, f, &f->dial) !=
            SDB_OK)
        return FAIL(SDB_BUSY, "not committed: no leader can be reached at the moment");
    r->forward = f;
    link_append(&r->service->forwards, &f->link);
    sdb__timer_start(server->loop, &f->timer, CHECK_INTERVAL_NS);
    metric_add(&r->service->forwarded, 1);
    return SDB_OK;
}

void sdb__s3api_forward(struct s3api_request *r)
{
    const sdb_status status = start_forward(r);

    if (status != SDB_OK) sdb__s3api_reply(r, status);
}

static void on_accepted(void *context, const struct peer_node *from, struct net_stream *stream)
{
    struct s3_service *service = context;

    (void)from;
    sdb__stream_keep_alive(stream, sdb__server_max_silence_ns(service->server));
    sdb__http_server_adopt(service->peer_listener, stream);
}

void sdb__s3api_forwarding_start(struct s3_service *service)
{
    const struct peer_channel_options options = {.accepted = on_accepted, .context = service};

    link_init(&service->forwards);
    if (service->server->node)
        sdb__peer_open_channel(service->server->peers, PEER_CHANNEL_S3, &options);
}

void sdb__s3api_forwarding_stop(struct s3_service *service)
{
    for (struct list_link *link; (link = link_pop(&service->forwards)) != NULL;)
        give_up(CONTAINER_OF(link, struct s3_forward, link), "this server is shutting down");
    if (service->server->node) sdb__peer_close_channel(service->server->peers, PEER_CHANNEL_S3);
}
