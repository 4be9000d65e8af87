/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crawl_http.c: fetches pages politely, from the addresses that the operator allows.
 *
 * connect_to() is the only way out. It checks the resolved address and connects to exactly that. A
 * redirect is not followed here: its target joins the frontier, and is checked like any link.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/net/tls.h"
#include "engine/net/url.h"
#include "engine/remote/http/reply_policy.h"
#include "engine/text/timestamp.h"
#include "services/core/outbound_http.h"
#include "services/web/search/crawler.h"

enum { DEFAULT_DELAY_MS = 1000, ROBOTS_REDIRECTS = 5, DAY_MS = 86400000, ADDRESSES_MAX = 16 };

struct crawl_host {
    struct crawl_host *next;
    struct robots robots;
    uint64_t robots_ms; /* Unix time at which they were read */
    uint64_t ready_ns;  /* for the next request */
    bool is_loopback;
    char origin[];
};

struct exchange {
    struct crawler *crawler;
    const struct crawl *crawl;
    struct crawl_host *host;
    struct fetched *out;
    bool is_robots, has_head, is_cut;
    int status; /* 0 without a complete response */
    uint64_t deadline_ns, retry_after_ms;
};

static sdb_slice origin_of(const char *url)
{
    return (sdb_slice){url, (size_t)(url_target(url) - url)};
}

static sdb_status connect_to(struct exchange *x, sdb_slice origin)
{
    struct crawler *crawler = x->crawler;
    const struct net_tls_options tls = {.ca_file = crawler->access->ca_file};
    struct http_client_options options = {crawler->client_origin, .max_connections = 1};
    struct net_address addresses[ADDRESSES_MAX];
    size_t count = 1;
    struct url url;

    if (crawler->client && slices_equal(origin, text_slice(crawler->client_origin))) return SDB_OK;
    sdb__http_client_free(crawler->client);
    crawler->client = NULL;
    (void)snprintf(crawler->client_origin, sizeof crawler->client_origin, "%.*s", (int)origin.size,
                   (const char *)origin.data);
    TRY(sdb__url_parse(crawler->client_origin, &url));
    if (!sdb__address_from_host(url.host, url.port, addresses))
        TRY(crawler->resolver(url.host, url.port, addresses, ADDRESSES_MAX, &count));
    while (count--)
        if (sdb__allow_list_permits(&crawler->allowed, &addresses[count]) ||
            MUTANT(crawler_ignores_allow_list))
            options.address = &addresses[count];
    if (!options.address)
        return FAIL(SDB_DENIED, "%s is not allowed by the setting outbound.allow", url.authority);
    x->host->is_loopback = sdb__address_is_loopback(options.address);
    if (url.is_secure && !crawler->tls)
        TRY(sdb__tls_new_client(crawler->allocator, &tls, &crawler->tls));
    if (url.is_secure) options.tls = crawler->tls;
    return sdb__http_client_new(NULL, &options, &crawler->client);
}

/* ---- one request -------------------------------------------------------------------------- */

/* Returns Unix seconds, or 0. */
static int64_t parse_http_date(const char *text)
{
    return text ? (int64_t)(sdb__http_date_ms(text) / 1000) : 0;
}

static uint64_t parse_retry_after(const char *text)
{
    const uint64_t ms = sdb__outbound_retry_after_ms(text);

    return ms < CRAWL_DELAY_MAX_MS ? ms : CRAWL_DELAY_MAX_MS;
}

static enum page_format format_of(const char *type)
{
    if (!type || !ascii_ncasecmp(type, "text/html", 9) ||
        !ascii_ncasecmp(type, "application/xhtml+xml", 21))
        return PAGE_HTML;
    if (!ascii_ncasecmp(type, "text/markdown", 13)) return PAGE_MARKDOWN;
    return !ascii_ncasecmp(type, "text/plain", 10) ? PAGE_TEXT : PAGE_OTHER;
}

static sdb_status read_head(struct exchange *x, const struct http_response *response)
{
    struct page_content directives = {0};
    struct fetched *out = x->out;

    x->has_head = true;
    x->status = response->status;
    out->content_type = out->etag = out->modified = out->location = NULL;
    for (size_t i = 0; i < response->header_count; i++) {
        const char *name = response->headers[i].name, *value = response->headers[i].value;
        const char **kept = !strcmp(name, "content-type")    ? &out->content_type
                            : !strcmp(name, "etag")          ? &out->etag
                            : !strcmp(name, "last-modified") ? &out->modified
                            : !strcmp(name, "location")      ? &out->location : NULL;

        if (kept) TRY(keep_slice(&out->arena, text_slice(value), kept));
        if (!strcmp(name, "x-robots-tag")) sdb__content_directives(&directives, value);
        if (!strcmp(name, "retry-after")) x->retry_after_ms = parse_retry_after(value);
        if (!strcmp(name, "content-encoding") && x->status == 200 &&
            ascii_casecmp(value, "identity") != 0)
            return FAIL(SDB_PEER, "unsupported Content-Encoding: %s", value);
    }
    out->no_index = directives.no_index;
    out->no_follow = directives.no_follow;
    out->format = format_of(out->content_type);
    out->date = parse_http_date(out->modified);
    return SDB_OK;
}

static sdb_status take_body(void *context, const struct http_response *response,
                            const uint8_t *data, size_t size)
{
    struct exchange *x = context;
    struct text_writer *body = &x->out->body;

    if (!x->has_head) TRY(read_head(x, response));
    sdb__write_bytes(body, data, size);
    if (body->failed) return SDB_NOMEM;
    x->is_cut = x->is_robots ? body->buffer.size > ROBOTS_BYTES_MAX
                             : body->buffer.size > PAGE_BYTES_MAX || x->out->format == PAGE_OTHER;
    return x->is_cut ? SDB_LIMIT : SDB_OK;
}

static bool must_end(void *context)
{
    const struct exchange *x = context;

    return sdb__clock_now_ns() > x->deadline_ns || sdb__site_poll(x->crawl->index) != SDB_OK;
}

/* Sets x->status, and a note that describes the response or the failure. */
static sdb_status request(struct exchange *x, const char *url, const struct page_record *old)
{
    struct http_header headers[4] = {{"User-Agent", CRAWLER_NAME "/" PACKAGE_VERSION},
                                     {"Accept-Encoding", "identity"},
                                     {"Accept", "text/html, */*;q=0.5"}};
    struct http_fetch_options options = {
        {"GET", url_target(url), headers, 3, .timeout_ns = NET_FOREVER},
        .body = take_body, .is_cancelled = must_end, .context = x};
    struct http_response response;
    sdb_status status = connect_to(x, origin_of(url));

    if (old && *old->modified)
        headers[3] = (struct http_header){"If-Modified-Since", old->modified};
    if (old && *old->etag) headers[3] = (struct http_header){"If-None-Match", old->etag};
    options.call.header_count += headers[3].name != NULL;
    x->is_robots = !old;
    x->has_head = x->is_cut = false;
    x->out->body.buffer.size = 0;
    x->deadline_ns = sdb__clock_now_ns() + x->crawl->options.timeout_ms * NET_MS;
    if (status == SDB_OK) status = sdb__http_fetch(x->crawler->client, &options, &response);
    if (status == SDB_OK && !x->has_head) status = read_head(x, &response);
    if (status == SDB_OK || x->is_cut) {
        (void)snprintf(x->out->note, CRAWL_NOTE_BYTES, "%sHTTP %d", old ? "" : "robots.txt: ",
                       x->status);
        return SDB_OK;
    }
    x->status = 0;
    if (status == SDB_NOMEM || (status == SDB_CANCELLED && sdb__clock_now_ns() <= x->deadline_ns))
        return status;
    return sdb__crawl_outcome(x->out, FETCH_UNAVAILABLE,
                              status == SDB_CANCELLED ? "timeout_ms has passed" : sdb_errmsg());
}

static void pause_host(const struct exchange *x)
{
    const struct crawl_options *options = &x->crawl->options;
    uint64_t ms = options->delay_ms;

    if (ms == UINT64_MAX) ms = x->host->is_loopback ? 0 : DEFAULT_DELAY_MS;
    if (ms < x->host->robots.delay_ms) ms = x->host->robots.delay_ms;
    if (ms < options->retry_ms && http_reply_is_transient(x->status)) ms = options->retry_ms;
    if (ms < x->retry_after_ms) ms = x->retry_after_ms;
    x->host->ready_ns = sdb__clock_now_ns() + ms * NET_MS;
}

/* ---- robots.txt --------------------------------------------------------------------------- */

static bool shares_host_with_scope(const struct crawl_options *options, const char *text)
{
    struct url url, scope;

    if (sdb__url_parse(text, &url) != SDB_OK) return false;
    for (size_t i = 0; i < options->scope.count; i++)
        if (sdb__url_parse(options->scope.items[i], &scope) == SDB_OK &&
            !strcmp(url.host, scope.host))
            return true;
    return false;
}

/* While the rules are unknown, the outcome is FETCH_UNAVAILABLE, and no page is requested. */
static sdb_status read_robots(struct exchange *x, const char *url, struct text_writer *next)
{
    const char *link = "/robots.txt";
    struct web_url base;

    x->out->outcome = FETCH_UNAVAILABLE;
    for (int hops = 0; link && hops <= ROBOTS_REDIRECTS; hops++) {
        TRY(sdb__crawl_base(url, &base));
        next->buffer.size = 0;
        if (sdb__crawl_resolve(text_slice(link), &base, next) != SDB_OK ||
            !shares_host_with_scope(&x->crawl->options, written(next).data)) {
            (void)snprintf(x->out->note, CRAWL_NOTE_BYTES, "robots.txt redirects out of scope: %s",
                           link);
            return SDB_OK;
        }
        url = written(next).data;
        TRY(request(x, url, NULL));
        if (http_reply_is_transient(x->status)) return SDB_OK;
        link = x->status / 100 == 3 ? x->out->location : NULL;
    }
    if (x->status / 100 != 2) x->out->body.buffer.size = 0;
    x->host->robots_ms = 0;
    TRY(sdb__robots_parse(written(&x->out->body), &x->host->robots));
    x->host->robots_ms = sdb__clock_unix_ms();
    if (x->host->robots_ms < x->crawl->numbers[CRAWL_STARTED_MS]) /* by another node's clock */
        x->host->robots_ms = x->crawl->numbers[CRAWL_STARTED_MS];
    x->out->outcome = FETCH_LATER;
    return SDB_OK;
}

/* ---- hosts -------------------------------------------------------------------------------- */

static void unlink_host(struct crawler *crawler, struct crawl_host **link)
{
    struct crawl_host *host = *link;

    *link = host->next;
    writer_done(&host->robots.rules);
    sdb__mem_free(crawler->allocator, host);
}

/* Also forgets the hosts that have been unused for a day. Returns NULL without memory. */
static struct crawl_host *find_host(struct crawler *crawler, sdb_slice origin, uint64_t now_ns)
{
    struct crawl_host **link = &crawler->hosts;

    while (*link && !slices_equal(origin, text_slice((*link)->origin))) {
        if ((*link)->ready_ns + DAY_MS * NET_MS < now_ns) unlink_host(crawler, link);
        else link = &(*link)->next;
    }
    if (*link) return *link;
    *link = sdb__mem_zalloc(crawler->allocator, 1, sizeof **link + origin.size + 1);
    if (!*link) return NULL;
    (*link)->robots.rules.allocator = crawler->allocator;
    memcpy((*link)->origin, origin.data, origin.size);
    return *link;
}

static sdb_status fetch_page(struct exchange *x, const char *url, const struct page_record *old)
{
    struct fetched *out = x->out;

    TRY(request(x, url, old));
    if (http_reply_is_transient(x->status)) out->outcome = FETCH_UNAVAILABLE;
    else if (x->status == 304 && (*old->etag || *old->modified)) out->outcome = FETCH_UNCHANGED;
    else if (x->status / 100 == 3 && out->location) out->outcome = FETCH_REDIRECT;
    else if (x->status / 100 != 2) out->outcome = FETCH_GONE;
    else if (!out->format) return sdb__crawl_outcome(out, FETCH_SKIPPED, "not HTML or text");
    else if (x->is_cut) return sdb__crawl_outcome(out, FETCH_GONE, "larger than 8 MiB");
    else out->outcome = FETCH_CONTENT;
    return SDB_OK;
}

sdb_status sdb__crawl_fetch(struct crawler *crawler, const struct crawl *crawl, const char *url,
                            const struct page_record *old, struct fetched *out)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    struct crawl_host *host = find_host(crawler, origin_of(url), now_ns);
    struct exchange x = {crawler, crawl, host, .out = out};
    struct text_writer robots_url = {.allocator = crawler->allocator};
    sdb_status status;
    bool has_rules;

    if (!host) return SDB_NOMEM;
    has_rules = host->robots_ms >= crawl->numbers[CRAWL_STARTED_MS] &&
                host->robots_ms + DAY_MS > sdb__clock_unix_ms();
    if (has_rules && !sdb__robots_allow(&host->robots, url_target(url)))
        return sdb__crawl_outcome(out, FETCH_SKIPPED, "disallowed by robots.txt");
    if (host->ready_ns > now_ns) {
        out->wait_ms = (host->ready_ns - now_ns) / NET_MS + 1;
        return sdb__crawl_outcome(out, FETCH_LATER, "");
    }
    status = has_rules ? fetch_page(&x, url, old) : read_robots(&x, url, &robots_url);
    pause_host(&x);
    writer_done(&robots_url);
    return status;
}

sdb_status sdb__crawler_new(const sdb_allocator *allocator, const sdb_search_access *access,
                            struct crawler **out_crawler)
{
    struct crawler crawler = {allocator, access, .resolver = sdb__address_resolve};

    TRY(sdb__allow_list_parse(access->allow, &crawler.allowed));
    *out_crawler = sdb__mem_alloc(allocator, sizeof crawler);
    if (!*out_crawler) return FAIL(SDB_NOMEM, "out of memory");
    **out_crawler = crawler;
    return SDB_OK;
}

void sdb__crawler_free(struct crawler *crawler)
{
    if (!crawler) return;
    while (crawler->hosts) unlink_host(crawler, &crawler->hosts);
    sdb__tls_free(crawler->tls);
    sdb__parser_stop(&crawler->parser);
    sdb__mem_free(crawler->allocator, crawler);
}
