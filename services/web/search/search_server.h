/* SPDX-License-Identifier: Apache-2.0 */
/* search_server.h: the state that the routes of the search service share. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_SERVER_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_SERVER_H

#include "engine/base/list.h"
#include "services/core/api.h"
#include "services/core/embedded_files.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/wakeup.h"
#include "services/web/search/crawler.h"

enum { SEARCH_NODES_MAX = 64 };

struct search_node {
    const char *url, *authorization; /* the second may be NULL */
    struct http_client *client;
};

struct search_server {
    sdb_server *server;
    struct arena arena;
    sdb_search_access access;
    struct metric queries, added, visited, missing;

    struct outbound *outbound; /* for its TLS context */
    struct search_node nodes[SEARCH_NODES_MAX];
    size_t node_count;
    uint64_t node_timeout_ms;
    struct list_link scatters;

    /* One job at a time gives each crawl a step. It alone uses the next three members. */
    struct crawler *crawler;
    const char *first_crawl; /* the options for search.source, until that has started */
    uint64_t wait_ms;
    struct server_read check; /* whether there is anything to crawl */
    struct job job;
    struct net_timer timer;
    struct wakeup wakeup;
    bool is_running, was_woken;
    atomic_bool is_stopping;
};

extern const struct route sdb__site_routes[];
extern const struct embedded_file sdb__search_files[];

/* Opens the index that the path names. */
sdb_status sdb__site_open_named(const struct api_request *request, unsigned flags,
                                sdb_search **out_index);

sdb_status sdb__scatter_start(struct search_server *service);
/* Ends the requests to other nodes. */
void sdb__scatter_stop(struct search_server *service);
/* Answers a query from all nodes if its index is distributed, and otherwise from this one. */
void sdb__scatter_query(struct api_request *request, bool is_suggestion);

#endif
