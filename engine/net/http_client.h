/* SPDX-License-Identifier: Apache-2.0 */
/* http_client.h: the HTTP client's state, and its fallback between addresses. */
#ifndef SDB_ENGINE_NET_HTTP_CLIENT_H
#define SDB_ENGINE_NET_HTTP_CLIENT_H

#include <sdb/sync.h>

#include "engine/net/http.h"
#include "engine/net/net_backend.h"
#include "engine/net/url.h"

enum { HTTP_MAX_ADDRESSES = 4 };

struct http_client {
    struct net_loop *loop;
    struct net_tls *tls; /* NULL for http */
    bool owns_loop, owns_tls;
    struct url url; /* without its target */
    struct net_address addresses[HTTP_MAX_ADDRESSES];
    size_t address_count, preferred_address;
    uint64_t connect_timeout_ns, idle_timeout_ns;
    uint64_t fallback_budget_ns; /* 0 if each address gets the whole connect timeout */

    sdb_pool *pool;
    unsigned free_slots; /* connections that can be taken without waiting */
    struct list_link waiting, active;
    struct net_task dispatch;

    struct arena fetched_head; /* the last response of sdb__http_fetch */
    struct buffer fetched_body;
};

/* The time that an address, unless it is the last, has to accept a TCP connection. */
static inline uint64_t address_time_share_ns(uint64_t budget_ns, size_t earlier_addresses)
{
    return budget_ns >> (earlier_addresses + 1);
}

/*
 * Before the first call: sets the addresses to try in turn. `budget_ns` is the caller's limit for
 * a whole call, so that an address that does not answer leaves time for the next.
 */
void sdb__http_client_set_addresses(struct http_client *client, const struct net_address *addresses,
                                    size_t count, uint64_t budget_ns);

#endif
