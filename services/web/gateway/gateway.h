/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gateway.h: the state of the API gateway and of its requests. README.md has the design.
 * Functions are for the loop's thread, unless they say otherwise.
 */
#ifndef SDB_SERVICES_WEB_GATEWAY_GATEWAY_H
#define SDB_SERVICES_WEB_GATEWAY_GATEWAY_H

#include <sdb/cache.h>

#include "engine/base/list.h"
#include "services/web/balancer/config_store.h"
#include "services/web/balancer/proxy.h"
#include "services/core/api.h"
#include "services/core/token_store.h"
#include "services/web/gateway/gateway_rules.h"
#include "services/web/translate/translate.h"

#define GATEWAY_ROUTES "sdb/gateway"
#define GATEWAY_KEYS "sdb/gateway-keys"
#define GATEWAY_PURGES "sdb/gateway-purges"
/* An API key is this prefix and the text of a token, so the log hides its secret too. */
#define GATEWAY_KEY_PREFIX "gw_"

enum {
    GATEWAY_MAX_ROUTES = 1000,
    GATEWAY_LOG_ENTRIES = 200,
    GATEWAY_PATH_BUCKETS = 16384,
    GATEWAY_FLIGHT_BUCKETS = 4096,
    GATEWAY_REQUEST_ID_MAX = 64,
    GATEWAY_CACHE_KEY_BYTES = 32
};

struct gateway_counters {
    uint64_t replies[6]; /* by the first digit of the status; 0 if the client left first */
    uint64_t requests, duration_us, denied, limited, cache_hits, cache_misses, retries;
};

/* One version of a route. The table and each running request hold a reference. */
struct gateway_route {
    struct gateway_rules rules;
    char name[STORED_NAME_MAX + 1];
    uint64_t version; /* unique in this process */
    size_t references;
    bool is_current;
    const char *error; /* why this node cannot serve the route, which then answers 503 */
    struct backend_pool *pool;
    struct translation *translation;
    struct gateway_jwks *jwks; /* optional */
    sdb_breaker *breaker;
    struct gateway_counters counters;
};

struct gateway_table {
    size_t count;
    struct gateway_route *routes[GATEWAY_MAX_ROUTES]; /* in order of precedence */
};

/* The cache misses that are in progress, for the tags with one hash. */
struct gateway_flights {
    struct gateway_call *leaders;
    uint64_t uncacheable; /* the tag of the last response that could not be stored */
};

/* A request's part in one of them. */
struct gateway_flight {
    uint64_t tag;
    bool is_leader;
    struct gateway_call *next; /* leader */
    struct list_link followers;
    unsigned waits; /* of a follower, so far */
    struct net_timer timer;
};

struct gateway_cache {
    sdb_cache *responses;
    struct gateway_flights *flights;
    struct list_link entries;
    uint64_t capacity, filling_bytes;
    uint64_t clock;       /* counts invalidations */
    uint64_t purged_at;   /* the clock after the last purge */
    uint64_t *written_at; /* the clock after the last write, by the hash of the path */
    uint64_t last_purge;  /* the number of the last stored purge that was applied */
};

/* Without the setting gateway.listen, only the first three members are set. */
struct gateway {
    sdb_server *server;
    struct balancer *balancer;
    struct outbound *outbound;
    struct http_server *http;
    struct list_link key_sets;
    struct translator *translator;
    struct list_link translations; /* the calls that are in the translator */
    struct stored_watch route_watch, purge_watch;
    struct gateway_table table;
    uint64_t last_version, random;
    struct token_hasher *hasher;
    size_t key_reads;   /* in flight */
    sdb_cache *buckets; /* of the rate limits */
    struct gateway_cache cache;
    struct gateway_counters unrouted;
    struct gateway_log_entry *log; /* a ring */
    uint64_t logged;
    bool writes_log;
};

/* One request. */
struct gateway_call {
    struct gateway *gateway;
    struct http_request *http;
    struct gateway_route *route;
    struct arena arena;
    struct gateway_values values;
    const char *credential; /* the verified key or token */
    char client_ip[NET_ADDRESS_TEXT_MAX], request_id[GATEWAY_REQUEST_ID_MAX + 1];
    int error_status; /* of a failed step; 0 derives it from the sdb_status */

    bool has_passed_address_limits;    /* so a repeated admission does not count again */
    const struct gateway_limit *limit; /* the one with the fewest requests left */
    sdb_rate_answer allowance;
    unsigned breaker_ticket;

    struct proxy_options upstream;
    struct gateway_list response_headers; /* expanded */
    struct translate_call *translation;
    struct list_link link;  /* among the translations, or those that wait for the same event */
    struct net_task resume; /* after such a wait */
    bool has_waited_for_keys;
    struct server_read key_read; /* of an API key that is not cached; `run` is NULL before it */
    sdb_slice key_record;        /* what it found, in the arena; NULL data if nothing */

    struct gateway_flight flight;
    enum { CACHE_UNUSED, CACHE_BYPASS, CACHE_MISS, CACHE_HIT } cache_result;
    uint8_t cache_key[GATEWAY_CACHE_KEY_BYTES];
    uint64_t cache_clock;
    struct gateway_entry *filling; /* the response that is being copied for the cache */
};

static inline const char *gateway_cache_result(const struct gateway_call *call)
{
    static const char *const names[] = {"", "BYPASS", "MISS", "HIT"};

    return names[call->cache_result];
}

extern const struct service sdb__service_gateway;
extern const struct route sdb__gateway_admin_routes[];

/* ---- gateway_service.c -------------------------------------------------------------------- */

/* Any thread. Checks a definition, with its pool and its translation. */
sdb_status sdb__gateway_route_check(const struct gateway *gateway, sdb_slice definition);
/* Returns the current version without a reference, or NULL. */
struct gateway_route *sdb__gateway_route_find(const struct gateway *gateway, const char *name);
void sdb__gateway_route_release(struct gateway_route *route);

/* ---- gateway_request.c and gateway_response.c --------------------------------------------- */

void sdb__gateway_on_request(void *gateway, struct http_request *http);
/* Empties a list of waiting calls, which continue at the end of the turn. */
void sdb__gateway_wake(struct list_link *calls);
/* True if the Content-Type is JSON. */
bool sdb__gateway_is_json(const struct http_header *headers, size_t count);
/* Adds a header to the reply. */
void sdb__gateway_add_number(struct gateway_call *call, const char *name, uint64_t number);

/* Each of these ends the call, now or later. */

/* Sends the prepared request to the pool or the translator. */
void sdb__gateway_forward(struct gateway_call *call);
/* Transforms and sends a complete response. */
void sdb__gateway_deliver(struct gateway_call *call, const struct proxy_response *original);
/* Replies with sdb_errmsg(). */
void sdb__gateway_fail(struct gateway_call *call, sdb_status status);
/* Closes the connection. `http_status` is for the log. */
void sdb__gateway_abort(struct gateway_call *call, int http_status, const char *error);

/* ---- gateway_access.c --------------------------------------------------------------------- */

/* Checks the credential, its scopes and the rate limits. SDB_END: the call will be resumed. */
sdb_status sdb__gateway_admit(struct gateway_call *call);
/* Any thread. Returns the JSON that follows the hash in the record of an API key. */
sdb_status sdb__gateway_key_info(sdb_slice record, struct json *out_info);

/* ---- gateway_jwks.c ----------------------------------------------------------------------- */

/* Returns a reference to the key set of a policy with a URL. */
sdb_status sdb__gateway_jwks_open(struct gateway *gateway, const struct jwt_policy *policy,
                                  struct gateway_jwks **out_set);
/* Accepts NULL. */
void sdb__gateway_jwks_release(struct gateway_jwks *set);
/* As sdb__jwt_verify. SDB_END: the call waits for a fetch. SDB_BUSY: there are no keys. */
sdb_status sdb__gateway_jwks_verify(struct gateway_call *call, const char *token, uint64_t now_ms);
void sdb__gateway_jwks_stop(struct gateway *gateway);

/* ---- gateway_cors.c ----------------------------------------------------------------------- */

/* The method that a preflight asks for, or NULL for another request. */
const char *sdb__gateway_preflight_method(const struct http_request *http);
/* Ends the call. */
void sdb__gateway_answer_preflight(struct gateway_call *call);
/* Adds the route's CORS headers, if it has any, to whatever the reply will be. */
void sdb__gateway_cors_mark(const struct gateway_call *call);

/* ---- gateway_flight.c --------------------------------------------------------------------- */

/* After the last two, the followers go to the back end without waiting for each other. */
enum flight_outcome { FLIGHT_STORED, FLIGHT_CANCELLED, FLIGHT_FAILED, FLIGHT_UNCACHEABLE };

/* Returns true if the call now waits for a request that began after `written_at`. */
bool sdb__gateway_flight_join(struct gateway_call *call, uint64_t tag, uint64_t written_at,
                              bool may_lead);
/* Notes what became of a miss, and wakes its followers. */
void sdb__gateway_flight_end(struct gateway_call *call, enum flight_outcome outcome);

/* ---- gateway_cache.c ---------------------------------------------------------------------- */

sdb_status sdb__gateway_cache_init(struct gateway *gateway, uint64_t capacity);
void sdb__gateway_cache_done(struct gateway *gateway);
/* Returns true if it has answered and so ended the call, or if the call waits for another. */
bool sdb__gateway_cache_answer(struct gateway_call *call);
/* A response from the back end passes through these three, before it is transformed. */
void sdb__gateway_cache_head(struct gateway_call *call, const struct proxy_response *response);
void sdb__gateway_cache_body(void *call, const uint8_t *data, size_t size);
void sdb__gateway_cache_end(struct gateway_call *call, bool is_complete);
/* Invalidates the path of a request with an unsafe method. */
void sdb__gateway_cache_invalidate(struct gateway_call *call);
/* Any thread. How long a response stays fresh, and its age. Returns 0 if it may not be stored. */
uint64_t sdb__gateway_freshness_ms(const struct proxy_response *response, uint64_t default_ms,
                                   uint64_t now_ms, uint64_t *out_age_seconds);

/* A purge covers the responses that meet all of its conditions. Each may be NULL. */
struct gateway_purge {
    const char *route, *path, *prefix, *tag;
};

void sdb__gateway_cache_purge(struct gateway_cache *cache, const struct gateway_purge *purge);

/* ---- gateway_purge.c ---------------------------------------------------------------------- */

/* On a worker. Checks the JSON of a purge, and stores it for all nodes. */
sdb_status sdb__gateway_purge_store(const struct stored_config *config, sdb_slice json,
                                    struct arena *arena);
sdb_status sdb__gateway_purge_load(void *gateway, const struct stored_copy *copy);

/* ---- gateway_report.c --------------------------------------------------------------------- */

sdb_status sdb__gateway_log_init(struct gateway *gateway);
/* Counts and logs a request. */
void sdb__gateway_record(const struct gateway_call *call, const struct proxy_result *result);
void sdb__gateway_write_metrics(void *gateway, struct text_writer *out);
void sdb__gateway_get_status(struct api_request *request);
void sdb__gateway_get_log(struct api_request *request);

#endif
