/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gateway_jwks.c: fetches the JSON Web Key Sets of identity providers, when requests need them.
 *
 * Routes with the same URL and refresh time share a set. Tokens that no key verifies cause at most
 * one fetch in a thirtieth of that time, so clients cannot flood the provider.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/outbound_http.h"
#include "services/web/gateway/gateway.h"

enum { JWKS_MAX_BYTES = 256 << 10, JWKS_TIMEOUT_MS = 10000, JWKS_FETCHES_PER_REFRESH = 30 };

/* How long keys outlast their refresh time while the provider fails. */
#define JWKS_GRACE_NS (86400 * NET_SECOND)

struct gateway_jwks {
    struct list_link link, waiters;
    struct gateway *gateway;
    size_t references;
    struct jwt_key_set keys;
    struct outbound_call *fetch;
    uint64_t refresh_ns, fetched_ns, attempted_ns; /* the last two are 0 at first */
    bool has_failed;
    char url[];
};

static uint64_t jwks_now_ns(const struct gateway_jwks *set)
{
    return sdb__loop_now_ns(set->gateway->server->loop);
}

static void end_fetch(struct gateway_jwks *set, sdb_status status)
{
    set->fetch = NULL;
    set->attempted_ns = jwks_now_ns(set);
    set->has_failed = status != SDB_OK;
    if (set->has_failed)
        SERVER_LOG(set->gateway->server, LEVEL_WARN, "cannot fetch a key set",
                   LOG_TEXT("url", set->url), LOG_TEXT("error", sdb_errmsg()));
    else
        set->fetched_ns = set->attempted_ns;
    sdb__gateway_wake(&set->waiters);
}

static void on_fetched(void *context, const struct outbound_reply *reply)
{
    struct gateway_jwks *set = context;
    struct jwt_key_set keys = {.arena.allocator = set->keys.arena.allocator};
    const sdb_status status =
        reply->http_status != 200            ? FAIL(SDB_IO, "%s", reply->summary)
        : reply->body.size >= JWKS_MAX_BYTES ? FAIL(SDB_LIMIT, "it has 256 KiB or more")
                                             : sdb__jwt_key_set_parse(reply->body, &keys);

    sdb__jwt_key_set_done(status == SDB_OK ? &set->keys : &keys);
    if (status == SDB_OK) set->keys = keys;
    end_fetch(set, status);
}

static bool may_fetch(const struct gateway_jwks *set)
{
    return !set->attempted_ns ||
           jwks_now_ns(set) - set->attempted_ns >= set->refresh_ns / JWKS_FETCHES_PER_REFRESH;
}

static void start_fetch(struct gateway_jwks *set)
{
    static const struct http_header headers[] = {{"Accept", "application/json"},
                                                 {"User-Agent", "sdb"}};
    const struct outbound_request request = {
        "GET", set->url, headers, sizeof headers / sizeof *headers, .timeout_ms = JWKS_TIMEOUT_MS,
        .done = on_fetched, .context = set, .max_reply_bytes = JWKS_MAX_BYTES};
    sdb_status status;

    if (set->fetch || !may_fetch(set)) return;
    status =
        sdb__outbound_http(set->gateway->server, set->gateway->outbound, &request, &set->fetch);
    if (status != SDB_OK) end_fetch(set, status);
}

static bool wait_for_keys(struct gateway_jwks *set, struct gateway_call *call)
{
    if (call->has_waited_for_keys) return false;
    start_fetch(set);
    if (!set->fetch) return false;
    call->has_waited_for_keys = true;
    link_append(&set->waiters, &call->link);
    return true;
}

sdb_status sdb__gateway_jwks_verify(struct gateway_call *call, const char *token, uint64_t now_ms)
{
    struct gateway_jwks *set = call->route->jwks;
    struct jwt_policy *policy = &call->route->rules.jwt;
    const uint64_t age_ns = set->fetched_ns ? jwks_now_ns(set) - set->fetched_ns : NET_FOREVER;
    const bool has_keys = age_ns < set->refresh_ns + JWKS_GRACE_NS;
    sdb_status status;

    /* After a quiet time, a key may have been withdrawn long ago. */
    if (age_ns / 2 >= set->refresh_ns && !set->has_failed && wait_for_keys(set, call))
        return SDB_END;
    if (age_ns >= set->refresh_ns) start_fetch(set);
    policy->fetched = has_keys ? &set->keys : NULL;
    status = sdb__jwt_verify(policy, token, now_ms, &call->arena, &call->values.claims);
    if (status != SDB_DENIED || (has_keys && !set->fetch && !may_fetch(set)) ||
        !sdb__jwt_lacks_key(policy, token, &call->arena))
        return status;
    if (wait_for_keys(set, call)) return SDB_END;
    return has_keys ? status : FAIL(SDB_BUSY, "the keys for this route's tokens are unavailable");
}

sdb_status sdb__gateway_jwks_open(struct gateway *gateway, const struct jwt_policy *policy,
                                  struct gateway_jwks **out_set)
{
    const uint64_t refresh_ns = policy->jwks_refresh_ms * NET_MS;
    const size_t size = strlen(policy->jwks_url) + 1;
    struct gateway_jwks *set;

    for (struct list_link *at = gateway->key_sets.next; at != &gateway->key_sets; at = at->next) {
        set = CONTAINER_OF(at, struct gateway_jwks, link);
        if (set->refresh_ns != refresh_ns || strcmp(set->url, policy->jwks_url) != 0) continue;
        set->references++;
        *out_set = set;
        return SDB_OK;
    }
    *out_set = set = sdb__mem_alloc(gateway->server->allocator, sizeof *set + size);
    if (!set) return SDB_NOMEM;
    *set = (struct gateway_jwks){.gateway = gateway, .references = 1, .refresh_ns = refresh_ns,
                                 .keys.arena.allocator = gateway->server->allocator};
    memcpy(set->url, policy->jwks_url, size);
    link_init(&set->waiters);
    link_append(&gateway->key_sets, &set->link);
    return SDB_OK;
}

void sdb__gateway_jwks_release(struct gateway_jwks *set)
{
    if (!set || --set->references) return;
    sdb__outbound_http_cancel(set->fetch);
    sdb__jwt_key_set_done(&set->keys);
    link_remove(&set->link);
    sdb__mem_free(set->gateway->server->allocator, set);
}

void sdb__gateway_jwks_stop(struct gateway *gateway)
{
    for (struct list_link *at = gateway->key_sets.next; at != &gateway->key_sets; at = at->next) {
        struct gateway_jwks *set = CONTAINER_OF(at, struct gateway_jwks, link);

        sdb__outbound_http_cancel(set->fetch);
        set->fetch = NULL;
        sdb__gateway_wake(&set->waiters);
    }
}
