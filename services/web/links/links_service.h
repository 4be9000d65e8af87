/* SPDX-License-Identifier: Apache-2.0 */
/* links_service.h: the URL shortener. Functions are for the loop thread, unless noted. */
#ifndef SDB_SERVICES_WEB_LINKS_LINKS_SERVICE_H
#define SDB_SERVICES_WEB_LINKS_LINKS_SERVICE_H

#include <sdb/cache.h>
#include <sdb/guard.h>

#include "engine/base/list.h"
#include "services/core/api_job.h"
#include "services/core/metrics.h"
#include "services/web/links/link_countries.h"
#include "services/web/links/link_store.h"

#define LINK_CLICKS_PEER_PATH "/peer/link-clicks"

enum { LINK_READERS = 8 };

struct click_counter;

/* Looks up a batch of visits on a reader thread. */
struct link_reader {
    struct links *links; /* NULL while it is free */
    sdb_sql *sql;        /* opened at its first visit */
    sdb_stmt *lookup;    /* optional */
    struct list_link visits;
    struct server_read read;
};

struct links {
    sdb_server *server;
    struct http_server *http; /* the listener for visitors */
    struct link_reader readers[LINK_READERS];
    struct list_link waiting; /* visits for which no reader is free */
    size_t loading;           /* visits that the cache has missed, until their replies */
    sdb_cache *targets;       /* by code */
    sdb_cache *buckets;       /* the rate limiters' state, by client address or token */
    struct click_counter *clicks;
    struct country_map *countries; /* optional */
    /* Workers increase it after they change or delete a link, which invalidates `targets`. */
    _Atomic uint64_t generation;
    uint64_t redirects, lookups, refusals; /* for metrics */

    /* The settings, which workers may read. */
    sdb_rate create_rate, visit_rate; /* a count of 0 means no limit */
    uint64_t cache_ttl_ns, max_age_ms;
    size_t code_length;
    bool is_sequential, is_behind_proxy, passes_query;
    char base_url[512]; /* ends with a slash */
};

extern const struct service sdb__service_links;
extern const struct route sdb__links_routes[];

/* Charges one request to `client`. If that exceeds the rate, adds Retry-After and returns false. */
bool sdb__links_admit(struct links *links, const sdb_rate *rate, sdb_slice client,
                      struct http_request *http);

/* Answers a visitor. `context` is the struct links. */
void sdb__links_visit(void *context, struct http_request *http);

sdb_status sdb__clicks_new(sdb_server *server, struct click_counter **out_counter);
/* `referer` is the header's value, or NULL. */
void sdb__clicks_count(struct click_counter *counter, int64_t link, uint64_t now_ms,
                       const char *referer, struct country_code country);
/* Stores the remaining clicks, and delays the shutdown until then. */
void sdb__clicks_drain(struct click_counter *counter);
void sdb__clicks_stop(struct click_counter *counter);
void sdb__clicks_free(struct click_counter *counter); /* accepts NULL */
void sdb__clicks_write_metrics(const struct click_counter *counter, struct text_writer *out);

#endif
