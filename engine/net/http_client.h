/* SPDX-License-Identifier: Apache-2.0 */
/* http_client.h: the client's state, shared by http_client.c and http_fetch.c. */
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

    sdb_pool *pool;
    unsigned free_slots; /* connections that can be taken without waiting */
    struct net_link waiting, active;
    struct net_task dispatch;

    struct arena fetched_head; /* the last response of sdb__http_fetch */
    struct buffer fetched_body;
};

/* Adds an address for when the earlier ones take no connection. Call it before the first call. */
void sdb__http_client_add_address(struct http_client *client, const struct net_address *address);

#endif
