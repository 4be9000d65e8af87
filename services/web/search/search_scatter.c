/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_scatter.c: the scatter half of scatter-gather.
 *
 * The loop sends a query to the other nodes while a worker runs it here. No worker waits for the
 * network, so nodes that query each other cannot exhaust each other's pools.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "services/core/api_job.h"
#include "services/core/settings.h"
#include "services/web/search/search_query.h"
#include "services/web/search/search_server.h"

enum { NODE_REPLY_MAX = 64 << 20 };

struct node_call {
    struct scatter *scatter;
    struct node_reply *reply;
    struct http_call *http; /* NULL when it has ended */
};

struct scatter {
    struct search_server *service;
    struct api_request *request;
    sdb_search *index;
    bool is_suggestion;
    struct arena arena;
    struct query_parameters parameters;
    struct text_writer target, out;
    struct list_link link;
    struct net_timer timer;
    struct job job;
    uint64_t deadline_ns;
    size_t pending;
    sdb_status status; /* of the local search, and then of the merge */
    struct node_call calls[SEARCH_NODES_MAX];
    struct node_reply replies[]; /* this node's is the first */
};

static void free_scatter(struct scatter *s)
{
    for (size_t i = 0; i <= s->service->node_count; i++) writer_done(&s->replies[i].body);
    writer_done(&s->target);
    writer_done(&s->out);
    sdb__arena_done(&s->arena);
    sdb_search_close(s->index);
    sdb__mem_free(s->service->server->allocator, s);
}

static void set_error(struct node_reply *reply, const char *message)
{
    (void)snprintf(reply->error, sizeof reply->error, "%s", *message ? message : "out of memory");
}

static int is_late(void *context, uint64_t done, uint64_t total)
{
    const struct scatter *s = context;

    (void)done;
    (void)total;
    return sdb__clock_now_ns() > s->deadline_ns || sdb__jobs_cancelled(s->service->server);
}

static void search_here(void *context)
{
    struct scatter *s = context;
    const char *query = strchr(written(&s->target).data, '?') + 1;
    sdb_slice reply;

    sdb_search_on_progress(s->index, is_late, s);
    s->status = (s->is_suggestion ? sdb_search_suggest : sdb_search_query)(s->index, NULL, query,
                                                                           &reply);
    if (s->status == SDB_OK) sdb__write_bytes(&s->replies->body, reply.data, reply.size);
    else set_error(s->replies, sdb_errmsg());
}

/* A bad query fails the request. After any other error, this node is missing like another. */
static void merge(void *context)
{
    struct scatter *s = context;

    if (s->status == SDB_INVALID || s->status == SDB_LIMIT) return;
    s->status = sdb__site_merge(&s->parameters, s->is_suggestion, s->replies,
                                s->service->node_count + 1, &s->out);
    for (size_t i = 0; i <= s->service->node_count; i++)
        if (*s->replies[i].error) metric_add(&s->service->missing, 1);
    if (s->status != SDB_OK) set_error(s->replies, sdb_errmsg());
}

static void send_reply(void *context)
{
    struct scatter *s = context;

    if (s->status == SDB_OK) sdb__api_reply(s->request, 200, &s->out);
    else sdb__api_fail(s->request, FAIL(s->status, "%s", s->replies->error));
    free_scatter(s);
}

static void release(void *context)
{
    struct scatter *s = context;

    if (--s->pending) return;
    link_remove(&s->link);
    sdb__timer_stop(s->service->server->loop, &s->timer);
    s->job = (struct job){.run = merge, .done = send_reply, .context = s};
    sdb__job_continue(s->service->server, &s->job);
}

static void on_done(void *context, sdb_status status)
{
    struct node_call *call = context;

    call->http = NULL;
    if (status != SDB_OK) set_error(call->reply, sdb_errmsg());
    release(call->scatter);
}

static void on_body(void *context, const uint8_t *data, size_t size)
{
    struct node_call *call = context;

    sdb__write_bytes(&call->reply->body, data, size);
    if (call->reply->body.buffer.size <= NODE_REPLY_MAX) return;
    sdb__http_call_cancel(call->http);
    on_done(call, FAIL(SDB_LIMIT, "the reply is larger than %d bytes", NODE_REPLY_MAX));
}

static void give_up(void *context)
{
    struct scatter *s = context;

    s->pending++;
    for (size_t i = 0; i < s->service->node_count; i++) {
        if (!s->calls[i].http) continue;
        sdb__http_call_cancel(s->calls[i].http);
        on_done(&s->calls[i], FAIL(SDB_TIMEOUT, "no reply within search.node_timeout"));
    }
    release(s);
}

static void ask_node(struct scatter *s, size_t i)
{
    static const struct http_call_handler handler = {.body = on_body, .done = on_done};
    const struct search_node *node = &s->service->nodes[i];
    const struct http_header header = {"Authorization", node->authorization};
    const struct http_call_options options = {"GET", written(&s->target).data, &header,
                                              node->authorization != NULL,
                                              .timeout_ns = NET_FOREVER};
    struct node_call *call = &s->calls[i];
    sdb_status status;

    *call = (struct node_call){s, &s->replies[i + 1], NULL};
    *call->reply = (struct node_reply){node->url, .body.allocator = s->out.allocator};
    s->pending++;
    status = sdb__http_call_start(node->client, &options, &handler, call, &call->http);
    if (status != SDB_OK) on_done(call, status);
}

/* On a reader. Returns SDB_END if the query is for this node alone. */
static sdb_status plan_scatter(void *context)
{
    struct scatter *s = context;
    const struct query_parameters *p = &s->parameters;
    const struct http_request *http = s->request->http;

    TRY(sdb__site_parameters(NULL, http->query, &s->arena, &s->parameters));
    if (p->is_local) return SDB_END;
    TRY(sdb__site_open_named(s->request, SDB_KEYSPACE_MUST_EXIST, &s->index));
    if (!s->index->options.is_distributed) return SDB_END;
    if (p->offset + p->limit > QUERY_LIMIT_MAX)
        return FAIL(SDB_INVALID, "offset plus limit may be at most %d on a distributed index",
                    QUERY_LIMIT_MAX);
    sdb__write_format(&s->target, "/v1/search/%s/%s?", s->index->name,
                      s->is_suggestion ? "suggest" : "query");
    write_text(&s->target, http->query); /* the later parameters override these */
    sdb__write_format(&s->target, "%slocal=true&limit=%" PRIu64, *http->query ? "&" : "",
                      s->is_suggestion && p->limit < 100 ? 100 : p->offset + p->limit);
    if (!s->is_suggestion)
        sdb__write_format(&s->target, "&offset=0&facet_limit=%d", QUERY_LIMIT_MAX);
    if (p->name_count && query_is_strict(p, s->index)) {
        s->parameters.unknown_members = UNKNOWN_REFUSED;
        write_text(&s->target, "&strict=report");
    }
    sdb__write_bytes(&s->target, "", 1);
    return s->target.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status begin(struct scatter *s)
{
    struct search_server *service = s->service;

    if (!service->nodes->client) return FAIL(SDB_CANCELLED, "the server is shutting down");
    *s->replies = (struct node_reply){"local", .body.allocator = s->out.allocator};
    s->deadline_ns =
        sdb__clock_now_ns() + sdb__setting_number(service->server, "query_timeout") * NET_MS;
    TRY(sdb__job_submit(service->server, &s->job));
    link_init(&s->link);
    link_append(&service->scatters, &s->link);
    sdb__timer_start(service->server->loop, &s->timer, service->node_timeout_ms * NET_MS);
    for (size_t i = 0; i < service->node_count; i++) ask_node(s, i);
    return SDB_OK;
}

static void after_plan(void *context, sdb_status status)
{
    struct scatter *s = context;

    if (status == SDB_OK) status = begin(s);
    if (status == SDB_OK) return;
    if (status == SDB_END) sdb__api_job_handle(s->request);
    else sdb__api_fail(s->request, status);
    free_scatter(s);
}

void sdb__scatter_query(struct api_request *request, bool is_suggestion)
{
    struct search_server *service = request->state;
    const sdb_allocator *a = request->server->allocator;
    struct scatter *s;

    if (!service->node_count) {
        sdb__api_job_handle(request);
        return;
    }
    s = sdb__mem_zalloc(a, 1, sizeof *s + (service->node_count + 1) * sizeof *s->replies);
    if (!s) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *s = (struct scatter){service, request, .is_suggestion = is_suggestion, .arena.allocator = a,
                          .target.allocator = a, .out.allocator = a, .pending = 1,
                          .timer = {.run = give_up, .context = s},
                          .job = {.run = search_here, .done = release, .context = s}};
    request->read = (struct server_read){.run = plan_scatter, .done = after_plan, .context = s};
    sdb__read_submit(request->server, &request->read);
}

/* ---- the nodes ---------------------------------------------------------------------------- */

static sdb_status read_token(const char *path, struct arena *arena, const char **out_header)
{
    char header[256] = "Bearer ";
    const size_t prefix = strlen(header);
    FILE *file = fopen(path, "re");
    size_t size;

    if (!file) return FAIL(SDB_IO, "cannot read %s: %s", path, strerror(errno));
    size = fread(header + prefix, 1, sizeof header - prefix - 1, file);
    (void)fclose(file);
    if (!size) return FAIL(SDB_INVALID, "%s has no token", path);
    return keep_slice(arena, (sdb_slice){header, strcspn(header, "\r\n")}, out_header);
}

static sdb_status add_node(struct search_server *service, sdb_slice item)
{
    struct search_node *node = &service->nodes[service->node_count];
    struct http_client_options options = {.max_connections = 32};
    const char *text;
    size_t size;

    if (service->node_count == SEARCH_NODES_MAX)
        return FAIL(SDB_LIMIT, "there may be at most %d nodes", SEARCH_NODES_MAX);
    TRY(keep_slice(&service->arena, item, &text));
    size = strcspn(text, "=");
    TRY(keep_slice(&service->arena, (sdb_slice){text, size}, &node->url));
    if (text[size]) TRY(read_token(text + size + 1, &service->arena, &node->authorization));
    if (!service->outbound) TRY(sdb__outbound_new(service->server, &service->outbound));
    if (!ascii_ncasecmp(text, "https:", 6)) TRY(sdb__outbound_tls(service->outbound, &options.tls));
    options.url = node->url;
    TRY(sdb__http_client_new(service->server->loop, &options, &node->client));
    service->node_count++;
    return SDB_OK;
}

sdb_status sdb__scatter_start(struct search_server *service)
{
    const char *list = sdb__setting_text(service->server, "search.nodes");

    link_init(&service->scatters);
    service->node_timeout_ms = sdb__setting_number(service->server, "search.node_timeout");
    for (; *(list += strspn(list, ", ")); list += strcspn(list, ",")) {
        const sdb_status status = add_node(service, (sdb_slice){list, strcspn(list, ",")});

        if (status != SDB_OK) return sdb__status_add(status, "search.nodes");
    }
    return SDB_OK;
}

void sdb__scatter_stop(struct search_server *service)
{
    while (!link_is_alone(&service->scatters))
        give_up(CONTAINER_OF(link_pop(&service->scatters), struct scatter, link));
    for (size_t i = 0; i < service->node_count; i++) {
        sdb__http_client_free(service->nodes[i].client);
        service->nodes[i].client = NULL;
    }
}
