/* SPDX-License-Identifier: Apache-2.0 */
/* search_service.c: the settings and life cycle of the service, and its background crawls. */
#include "services/web/search/search_service.h"

#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/web/search/page_content.h"
#include "services/web/search/search_server.h"

#define SOURCE_INDEX "site"

enum { RETRY_MS = 1000 };

static const struct setting settings[] = {
    {"search.source", SETTING_TEXT, "",
     "A URL or folder to crawl into the search index " SOURCE_INDEX " at each start", 0, 0, NULL},
    {"search.folders", SETTING_TEXT, "",
     "The folders that clients may have indexed, separated by commas", 0, 0, NULL},
    {"search.nodes", SETTING_TEXT, "",
     "The other servers of distributed indexes, as URL or URL=TOKEN_FILE, separated by commas",
     0, 0, NULL},
    {"search.node_timeout", SETTING_DURATION, "2s",
     "How long a search waits for those servers before it reports them as missing", 1, 600000,
     NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

/* ---- on a worker -------------------------------------------------------------------------- */

static bool may_crawl(const struct search_server *service)
{
    return !service->is_stopping && sdb__server_is_leader(service->server);
}

static int must_stop(void *service, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return !may_crawl(service);
}

struct index_step {
    struct search_server *service;
    sdb_search *index;
};

static sdb_status start_source(sdb_txn *txn, void *context)
{
    const struct index_step *p = context;

    return sdb__crawl_start(txn, p->index, text_slice(p->service->first_crawl),
                            &p->service->access);
}

static void step_index(struct search_server *service, const char *name, bool is_source)
{
    sdb_db *db = service->server->db;
    struct index_step p = {.service = service};
    sdb_status status =
        sdb_search_open(db, name, is_source ? 0 : SDB_KEYSPACE_MUST_EXIST, &p.index);
    uint64_t wait_ms = CRAWL_IDLE;

    sdb_search_on_progress(p.index, must_stop, service);
    if (status == SDB_OK)
        status = is_source ? sdb_txn_run(db, SDB_TXN_WRITE, start_source, &p, 0)
                           : sdb__crawl_step(service->crawler, p.index, &wait_ms);
    if (status != SDB_OK) wait_ms = CRAWL_IDLE;
    if (status < 0 && status != SDB_READONLY && may_crawl(service)) {
        SERVER_LOG(service->server, LEVEL_WARN, "a crawl failed", LOG_TEXT("index", name),
                   LOG_TEXT("error", sdb_errmsg()));
        if (p.index || status == SDB_NOMEM) wait_ms = RETRY_MS;
    }
    if (wait_ms < service->wait_ms) service->wait_ms = wait_ms;
    service->visited.value = service->crawler->visits;
    sdb_search_close(p.index);
}

static void run_round(void *context)
{
    struct search_server *service = context;
    char name[SEARCH_NAME_MAX + 1] = "";

    service->wait_ms = CRAWL_IDLE;
    if (service->first_crawl) step_index(service, SOURCE_INDEX, true);
    service->first_crawl = NULL;
    while (may_crawl(service) && sdb__site_next_index(service->server->db, name) == SDB_OK)
        step_index(service, name, false);
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void after_round(void *context)
{
    struct search_server *service = context;
    const uint64_t wait_ms = service->was_woken ? 0 : service->wait_ms;

    service->is_running = false;
    if (wait_ms != CRAWL_IDLE && may_crawl(service))
        sdb__timer_start(service->server->loop, &service->timer, wait_ms * NET_MS);
}

/* On a reader, so that a server without an index takes no worker from its clients. */
static sdb_status find_any_index(void *context)
{
    const struct search_server *service = context;
    char name[SEARCH_NAME_MAX + 1] = "";

    return service->first_crawl ? SDB_OK : sdb__site_next_index(service->server->db, name);
}

static void start_round(void *context, sdb_status status)
{
    struct search_server *service = context;

    if (status != SDB_END && may_crawl(service) &&
        sdb__job_submit(service->server, &service->job) == SDB_OK)
        return;
    service->wait_ms = status == SDB_END ? CRAWL_IDLE : RETRY_MS;
    after_round(service);
}

static void wake(void *context)
{
    struct search_server *service = context;

    service->was_woken = service->is_running;
    if (service->is_running || !may_crawl(service)) return;
    service->is_running = true;
    service->check =
        (struct server_read){.run = find_any_index, .done = start_round, .context = service};
    sdb__read_submit(service->server, &service->check);
}

static void on_leadership(void *state, bool is_leader)
{
    if (is_leader) wake(state);
}

/* Turns search.source into the options of a crawl. Naming a folder there also allows it. */
static sdb_status read_source(struct search_server *service, struct text_writer *text)
{
    const char *source = sdb__setting_text(service->server, "search.source");
    const bool is_url = strstr(source, "://") != NULL;
    struct crawl crawl = {.arena.allocator = text->allocator};
    sdb_status status;

    if (!*source) return SDB_OK;
    write_text(text, is_url ? "{\"url\":" : "{\"folder\":");
    write_cstring(text, source);
    sdb__write_bytes(text, "}", 2);
    write_text(text, service->access.folders);
    write_text(text, ",");
    if (!is_url) write_text(text, source);
    if (text->failed) return SDB_NOMEM;
    TRY(keep_slice(&service->arena, written(text), &crawl.json));
    service->first_crawl = crawl.json;
    service->access.folders = crawl.json + strlen(crawl.json) + 1;
    status = sdb__crawl_read_options(&crawl, &service->access);
    sdb__arena_done(&crawl.arena);
    return status;
}

static void drain(void *state)
{
    struct search_server *service = state;

    service->is_stopping = true;
    sdb__timer_stop(service->server->loop, &service->timer);
    sdb__wakeup_stop(&service->wakeup);
}

static void stop(void *state)
{
    drain(state);
    sdb__scatter_stop(state);
}

static void free_service(void *state)
{
    struct search_server *service = state;

    sdb__crawler_free(service->crawler);
    sdb__outbound_free(service->outbound);
    sdb__arena_done(&service->arena);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct search_server *service = sdb__mem_alloc(server->allocator, sizeof *service);
    const char *ca_file = sdb__setting_text(server, "outbound.ca_file");
    struct text_writer text = {.allocator = server->allocator};
    sdb_status status;

    if (!service) return SDB_NOMEM;
    *service = (struct search_server){
        server, .arena.allocator = server->allocator,
        .access = {sizeof service->access, sdb__setting_text(server, "outbound.allow"),
                   *ca_file ? ca_file : NULL, sdb__setting_text(server, "search.folders")},
        .job = {.run = run_round, .done = after_round, .context = service},
        .timer = {.run = wake, .context = service}};
    status = sdb__scatter_start(service);
    if (status == SDB_OK) status = read_source(service, &text);
    if (status == SDB_OK)
        status = sdb__crawler_new(server->allocator, &service->access, &service->crawler);
    writer_done(&text);
    if (status != SDB_OK) {
        stop(service);
        free_service(service);
        return status;
    }
    sdb__wakeup_start(server, &service->wakeup, CRAWL_CHANNEL, wake, service);
    sdb__metric_register(server, &service->queries, METRIC_COUNTER, "sdb_search_queries_total",
                         "Searches, without requests for suggestions.");
    sdb__metric_register(server, &service->added, METRIC_COUNTER,
                         "sdb_search_documents_added_total", "Documents that clients added.");
    sdb__metric_register(server, &service->visited, METRIC_COUNTER, "sdb_search_crawl_visits_total",
                         "URLs and files that crawls have visited.");
    sdb__metric_register(server, &service->missing, METRIC_COUNTER,
                         "sdb_search_missing_nodes_total", "Nodes that a search had to leave out.");
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_search = {
    .name = "search", .settings = settings, .routes = sdb__site_routes, .start = start,
    .leadership = on_leadership, .drain = drain, .stop = stop, .free = free_service,
    .parser = &sdb__parser_html};
