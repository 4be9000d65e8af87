/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link_redirect.c: answers visitors, from the cache or with one indexed read on a reader.
 *
 * A cached link is used until links.cache_ttl after the arrival of the request that loaded it. In
 * a cluster the load follows a read barrier, so that bound also holds on a node that lags or is
 * cut off. Unknown codes are not cached: a new link works at once on every node.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/web/links/links_service.h"

enum { LOOKUP_TIMEOUT_MS = 1000, LOOKUP_MEMORY_BYTES = 16 << 20, LOOKUP_BATCH_MAX = 64 };
enum { LINK_PARAMETERS_MAX = 64, LINK_PARAMETER_NAME_MAX = 255 }; /* that are passed on */

struct target {
    int64_t id, expires_ms;
    uint64_t generation, fresh_until_ns;
    bool is_permanent;
    char url[];
};

struct visit {
    struct list_link link;
    struct links *links;
    struct http_request *http;
    sdb_status status; /* of the lookup */
    struct target *target;
    struct durable_wait barrier;
};

/* One trailing slash is ignored. */
static sdb_slice code_of(const struct http_request *http)
{
    const size_t size = http->path_size - 1;

    return (sdb_slice){http->path + 1, size && http->path[size] == '/' ? size - 1 : size};
}

static void refuse(struct http_request *http, int status, const char *message)
{
    (void)sdb__http_add_header(http, "Cache-Control", "no-store");
    sdb__http_reply_error(http, status, message);
}

/* Any thread. */
static void log_failed_visit(struct links *links, const struct http_request *http,
                             sdb_status status)
{
    SERVER_LOG(links->server, LEVEL_WARN, "cannot read a short link", LOG_TEXT("path", http->path),
               LOG_TEXT("error", status == SDB_NOMEM ? "out of memory" : sdb_errmsg()));
}

static void refuse_visit(struct http_request *http, sdb_status status)
{
    if (status == SDB_NOTFOUND) refuse(http, 404, "This link does not exist.");
    else refuse(http, 503, "This link is not available now. Please try again later.");
}

static void reply_with_failure(struct links *links, struct http_request *http, sdb_status status)
{
    log_failed_visit(links, http, status);
    refuse_visit(http, status);
}

/* Only the last item was written by the proxy; the client can forge the earlier ones. */
static struct net_address forwarded_address(const struct http_request *http)
{
    const char *list = "", *last;
    struct net_address address;

    for (size_t i = 0; i < http->header_count; i++)
        if (strcmp(http->headers[i].name, "x-forwarded-for") == 0) list = http->headers[i].value;
    last = strrchr(list, ',');
    last = last ? last + strspn(last, ", \t") : list;
    return sdb__address_from_host(last, 0, &address) ? address : http->peer;
}

static struct net_address visitor_address(const struct links *links,
                                          const struct http_request *http)
{
    return links->is_behind_proxy ? forwarded_address(http) : http->peer;
}

static bool has_parameter(const char *query, const char *name)
{
    char value[1];

    return sdb__url_query_get(query, name, value, sizeof value, NULL) != SDB_NOTFOUND;
}

/* A visitor cannot replace a parameter of the link. `query` is the link's, without a fragment. */
static void write_passed_parameters(const char *query, const char *passed, struct text_writer *out)
{
    const char *separator = !query ? "?" : *query ? "&" : "";
    char name[LINK_PARAMETER_NAME_MAX + 1];

    for (size_t count = 0; *passed && count < LINK_PARAMETERS_MAX; count++) {
        const size_t size = strcspn(passed, "&");
        size_t name_size = strcspn(passed, "=&");

        if (name_size && name_size < sizeof name &&
            sdb__url_decode(passed, name_size, true, name, &name_size) == SDB_OK &&
            !(query && has_parameter(query, name))) {
            write_text(out, separator);
            sdb__write_bytes(out, passed, size);
            separator = "&";
        }
        passed += size + (passed[size] == '&');
    }
}

static sdb_status add_location(const struct links *links, struct http_request *http,
                               const char *url)
{
    const size_t size = strcspn(url, "#");
    struct text_writer own = {.allocator = links->server->allocator}, out = own;
    const char *query;
    sdb_status status = SDB_NOMEM;

    if (!links->passes_query || !*http->query) return sdb__http_add_header(http, "Location", url);
    sdb__write_bytes(&own, url, size);
    sdb__write_bytes(&own, "", 1);
    sdb__write_bytes(&out, url, size);
    query = own.failed ? NULL : strchr((const char *)own.buffer.data, '?');
    write_passed_parameters(query ? query + 1 : NULL, http->query, &out);
    sdb__write_bytes(&out, url + size, strlen(url + size) + 1);
    if (!own.failed && !out.failed)
        status = sdb__http_add_header(http, "Location", (const char *)out.buffer.data);
    writer_done(&own);
    writer_done(&out);
    return status;
}

static void redirect(struct links *links, struct http_request *http, const struct target *target)
{
    const uint64_t now_ms = sdb__clock_unix_ms();
    char caching[48] = "no-store";

    if (target->expires_ms <= (int64_t)now_ms) {
        refuse(http, 410, "This link has expired.");
        return;
    }
    if (target->is_permanent) {
        const uint64_t left_ms = (uint64_t)target->expires_ms - now_ms;

        (void)snprintf(caching, sizeof caching, "private, max-age=%" PRIu64,
                       (left_ms < links->max_age_ms ? left_ms : links->max_age_ms) / 1000);
    }
    if (add_location(links, http, target->url) != SDB_OK) {
        reply_with_failure(links, http, SDB_NOMEM);
        return;
    }
    links->redirects++;
    if (!http->is_head)
        sdb__clicks_count(links->clicks, target->id, now_ms, http_request_header(http, "referer"),
                          links->countries
                              ? sdb__countries_find(links->countries, visitor_address(links, http))
                              : (struct country_code){""});
    (void)sdb__http_add_header(http, "Cache-Control", caching);
    sdb__http_reply(http, target->is_permanent ? 301 : 302, NULL, NULL, 0);
}

/* Clients can redefine the tables, so this connection has no access to files and cannot write. */
static sdb_status open_reader(struct link_reader *reader)
{
    const sdb_sql_options options = {.size = sizeof options, .time_ms = LOOKUP_TIMEOUT_MS,
                                     .memory_bytes = LOOKUP_MEMORY_BYTES};
    sdb_sql *sql;
    sdb_status status;

    TRY(sdb_sql_open(reader->links->server->db, &options, &sql));
    status = sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 0);
    if (status == SDB_OK) status = sdb_sql_exec(sql, "PRAGMA query_only = ON", NULL, NULL);
    if (status == SDB_OK) reader->sql = sql;
    else sdb_sql_close(sql);
    return status;
}

/* The URL is checked again, because the row may have been written with SQL. */
static sdb_status read_target(void *context, sdb_stmt *row)
{
    struct visit *visit = context;
    struct target *target;
    struct web_url url;

    TRY(sdb__link_parse_target(sdb_stmt_text(row, 1), &url));
    target = sdb__mem_alloc(visit->links->server->allocator, sizeof *target + url.size + 1);
    if (!target) return SDB_NOMEM;
    target->id = sdb_stmt_int(row, 0);
    target->is_permanent = sdb_stmt_int(row, 2) == 301;
    target->expires_ms = sdb_stmt_type(row, 3) == SDB_NULL ? INT64_MAX : sdb_stmt_int(row, 3);
    target->fresh_until_ns = visit->http->start_ns + visit->links->cache_ttl_ns;
    memcpy(target->url, url.text, url.size + 1);
    visit->target = target;
    return SDB_END;
}

static sdb_status load_target(struct link_reader *reader, struct visit *visit)
{
    const uint64_t generation = atomic_load(&visit->links->generation); /* before the read */
    const sdb_slice code = code_of(visit->http);
    char text[LINK_CODE_MAX + 1] = "";

    memcpy(text, code.data, code.size);
    if (!reader->sql) TRY(open_reader(reader));
    TRY(sdb__link_look_up(reader->sql, &reader->lookup, text, read_target, visit));
    visit->target->generation = generation;
    return SDB_OK;
}

static sdb_status load_targets(void *context)
{
    struct link_reader *reader = context;

    for (struct list_link *at = reader->visits.next; at != &reader->visits; at = at->next) {
        struct visit *visit = CONTAINER_OF(at, struct visit, link);

        visit->status = load_target(reader, visit);
        if (visit->status != SDB_OK && visit->status != SDB_NOTFOUND)
            log_failed_visit(visit->links, visit->http, visit->status);
    }
    return SDB_OK;
}

static void finish_visit(struct visit *visit)
{
    struct links *links = visit->links;
    sdb_cached *cached = NULL;

    if (visit->status == SDB_OK) {
        visit->status = sdb_cache_put(links->targets, code_of(visit->http), visit->target,
                                      sizeof *visit->target + strlen(visit->target->url), 0,
                                      &cached);
        if (visit->status != SDB_OK) log_failed_visit(links, visit->http, visit->status);
    }
    if (visit->status == SDB_OK) {
        redirect(links, visit->http, cached->value);
        sdb_cache_unpin(links->targets, cached);
    } else {
        refuse_visit(visit->http, visit->status);
        sdb__mem_free(links->server->allocator, visit->target);
    }
    links->loading--;
    sdb__mem_free(links->server->allocator, visit);
}

static void after_targets(void *context, sdb_status status);

static void start_lookups(struct links *links)
{
    for (size_t i = 0; i < LINK_READERS && !link_is_alone(&links->waiting); i++) {
        struct link_reader *reader = &links->readers[i];

        if (reader->links) continue;
        reader->links = links;
        link_init(&reader->visits);
        for (size_t count = 0; count < LOOKUP_BATCH_MAX && !link_is_alone(&links->waiting); count++)
            link_append(&reader->visits, link_pop(&links->waiting));
        reader->read =
            (struct server_read){.run = load_targets, .done = after_targets, .context = reader};
        sdb__read_submit(links->server, &reader->read);
    }
}

static void after_targets(void *context, sdb_status status)
{
    struct link_reader *reader = context;
    struct links *links = reader->links;

    (void)status; /* each visit has its own */
    for (struct list_link *link; (link = link_pop(&reader->visits)) != NULL;)
        finish_visit(CONTAINER_OF(link, struct visit, link));
    reader->links = NULL;
    start_lookups(links);
}

static void queue_visit(void *context, sdb_status status)
{
    struct visit *visit = context;

    visit->status = status;
    if (status != SDB_OK) {
        log_failed_visit(visit->links, visit->http, status);
        finish_visit(visit);
        return;
    }
    link_append(&visit->links->waiting, &visit->link);
    start_lookups(visit->links);
}

static void redirect_from_database(struct links *links, struct http_request *http)
{
    struct visit *visit;

    /* A visit outlasts its connection, so the limit of the listener does not bound them. */
    if (links->loading >= links->server->max_connections) {
        reply_with_failure(links, http,
                           FAIL(SDB_BUSY, "too many visits wait for a lookup (max_connections)"));
        return;
    }
    visit = sdb__mem_alloc(links->server->allocator, sizeof *visit);
    if (!visit) {
        reply_with_failure(links, http, SDB_NOMEM);
        return;
    }
    links->lookups++;
    links->loading++;
    *visit = (struct visit){
        .links = links, .http = http, .barrier = {.done = queue_visit, .context = visit}};
    link_init(&visit->link);
    if (sdb__server_needs_barrier(links->server)) sdb__read_barrier(links->server, &visit->barrier);
    else queue_visit(visit, SDB_OK);
}

static bool redirect_from_cache(struct links *links, struct http_request *http)
{
    sdb_cached *cached = sdb_cache_pin(links->targets, code_of(http));
    const struct target *target;
    bool is_fresh;

    if (!cached) return false;
    target = cached->value;
    is_fresh = (http->start_ns < target->fresh_until_ns || MUTANT(links_caches_forever)) &&
               target->generation == atomic_load(&links->generation);
    if (is_fresh) redirect(links, http, target);
    sdb_cache_unpin(links->targets, cached);
    return is_fresh;
}

static bool admit_visitor(struct links *links, struct http_request *http)
{
    struct net_address address = visitor_address(links, http);

    /* An IPv6 client has a whole /64. Addresses that embed IPv4 start with a zero byte. */
    if (address.is_v6 && address.ip[0]) memset(address.ip + 8, 0, 8);
    return sdb__links_admit(links, &links->visit_rate, (sdb_slice){address.ip, sizeof address.ip},
                            http);
}

void sdb__links_visit(void *context, struct http_request *http)
{
    struct links *links = context;

    if (!http->is_head && strcmp(http->method, "GET") != 0) {
        (void)sdb__http_add_header(http, "Allow", "GET, HEAD");
        refuse(http, 405, "A short link accepts only GET and HEAD.");
    } else if (!sdb__link_code_is_valid(code_of(http))) {
        refuse_visit(http, SDB_NOTFOUND);
    } else if (!admit_visitor(links, http)) {
        refuse(http, 429, "Too many requests. Please try again later.");
    } else if (!redirect_from_cache(links, http)) {
        redirect_from_database(links, http);
    }
}
