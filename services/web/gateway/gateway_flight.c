/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gateway_flight.c: lets concurrent cache misses wait for one request to the back end.
 *
 * The first miss leads. The others then read the cache again, so they never get a response that the
 * cache would not have given them. A tag is a prefix of a cache key; a collision only costs a wait.
 */
#include "services/web/gateway/gateway.h"

/* A follower waits again if its leader fetched another variant, or was cancelled. */
enum { FLIGHT_MAX_WAITS = 3 };

static struct gateway_flights *flights_of(const struct gateway_call *call)
{
    return &call->gateway->cache.flights[call->flight.tag % GATEWAY_FLIGHT_BUCKETS];
}

static void stop_waiting(void *context)
{
    struct gateway_call *call = context;

    call->flight.waits = FLIGHT_MAX_WAITS;
    link_remove(&call->link);
    sdb__loop_defer(call->gateway->server->loop, &call->resume);
}

bool sdb__gateway_flight_join(struct gateway_call *call, uint64_t tag, uint64_t written_at,
                              bool may_lead)
{
    const uint64_t wait_ms = call->route->rules.cache_wait_ms;
    struct gateway_flight *flight = &call->flight;
    struct gateway_call *leader;

    flight->tag = tag;
    if (!wait_ms || flight->waits == FLIGHT_MAX_WAITS || flights_of(call)->uncacheable == tag)
        return false;
    for (leader = flights_of(call)->leaders; leader && leader->flight.tag != tag;)
        leader = leader->flight.next;
    if (leader && leader->cache_clock >= written_at &&
        leader->cache_clock >= call->gateway->cache.purged_at) {
        link_append(&leader->flight.followers, &call->link);
        if (flight->waits++) return true;
        flight->timer = (struct net_timer){.run = stop_waiting, .context = call};
        sdb__timer_start(call->gateway->server->loop, &flight->timer, wait_ms * NET_MS);
        return true;
    }
    if (!may_lead) return false;
    flight->is_leader = true;
    flight->next = flights_of(call)->leaders;
    flights_of(call)->leaders = call;
    link_init(&flight->followers);
    return false;
}

void sdb__gateway_flight_end(struct gateway_call *call, enum flight_outcome outcome)
{
    struct gateway_flight *flight = &call->flight;
    struct gateway_flights *flights = flights_of(call);
    struct gateway_call **place = &flights->leaders;

    if (outcome == FLIGHT_UNCACHEABLE) flights->uncacheable = flight->tag;
    if (outcome == FLIGHT_STORED && flights->uncacheable == flight->tag) flights->uncacheable = 0;
    if (!flight->is_leader) return;
    flight->is_leader = false;
    while (*place != call) place = &(*place)->flight.next;
    *place = flight->next;
    for (struct list_link *at = flight->followers.next;
         outcome >= FLIGHT_FAILED && at != &flight->followers; at = at->next)
        CONTAINER_OF(at, struct gateway_call, link)->flight.waits = FLIGHT_MAX_WAITS;
    sdb__gateway_wake(&flight->followers);
}
