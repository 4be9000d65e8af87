/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outbound.h: limits connections to addresses that clients supply to those that the operator allows
 * in the setting outbound.allow.
 *
 * A service resolves the host with sdb__outbound_resolve before every connection, including each
 * redirect, and connects only to the addresses that it gets. A name that changes its address
 * between the check and the connection therefore gains nothing.
 */
#ifndef SDB_SERVICES_CORE_OUTBOUND_H
#define SDB_SERVICES_CORE_OUTBOUND_H

#include "engine/net/http.h"
#include "services/core/service.h"

/* It only declares the settings. */
extern const struct service sdb__service_outbound;

/* ---- the list; any thread ----------------------------------------------------------------- */

enum { ALLOW_LIST_MAX_RULES = 64 };

struct allow_rule {
    uint8_t prefix[16]; /* IPv4 is mapped into ::ffff:0:0/96 */
    unsigned bits;
    uint16_t first_port, last_port;
    bool is_public; /* any globally routable address, instead of the prefix */
};

struct allow_list {
    size_t count;
    struct allow_rule rules[ALLOW_LIST_MAX_RULES + 1]; /* "loopback" takes two */
};

/*
 * Parses items separated by commas. Each is `loopback`, `public`, an IPv4 address or an IPv6
 * address in brackets with an optional /BITS, followed by an optional :PORT or :FIRST-LAST. An
 * empty text, or `none`, allows nothing. Fails with SDB_INVALID.
 */
sdb_status sdb__allow_list_parse(const char *text, struct allow_list *out_list);
/*
 * Unspecified, multicast and broadcast addresses are never allowed. A link-local address, where
 * clouds serve credentials, needs a rule that lies within the link-local range.
 */
bool sdb__allow_list_permits(const struct allow_list *list, const struct net_address *address);

/* ---- resolving; the loop's thread --------------------------------------------------------- */

struct outbound;
struct outbound_lookup;

enum { OUTBOUND_MAX_ADDRESSES = 4 };

/* The first allowed addresses of a host, in the order in which to try them. */
struct outbound_addresses {
    struct net_address at[OUTBOUND_MAX_ADDRESSES];
    size_t count;
};

/* Like sdb__address_resolve. It runs on a worker. */
typedef sdb_status outbound_resolver(const char *host, uint16_t port,
                                     struct net_address *out_addresses, size_t max,
                                     size_t *out_count);

sdb_status sdb__outbound_new(sdb_server *server, struct outbound **out_outbound);
/* For service.free, after all lookups have ended or were cancelled. Accepts NULL. */
void sdb__outbound_free(struct outbound *outbound);
/* Replaces the system's resolver, before the first lookup. */
void sdb__outbound_set_resolver(struct outbound *outbound, outbound_resolver *resolver);

/* Any thread. Fails with SDB_DENIED for an IP address, or localhost, that is not allowed. */
sdb_status sdb__outbound_precheck(const struct outbound *outbound, const char *host, uint16_t port);
/* The same, and returns the addresses. There are none if the host needs a lookup. */
sdb_status sdb__outbound_fixed_addresses(const struct outbound *outbound, const char *host,
                                         uint16_t port, struct outbound_addresses *out);

/* On SDB_OK, there is at least one address. SDB_DENIED: none is allowed. SDB_IO: no answer. */
typedef void outbound_resolved(void *context, sdb_status status,
                               const struct outbound_addresses *addresses);

/*
 * Calls `done` once, never before this returns, unless it fails with SDB_INVALID or SDB_NOMEM. At
 * most two names are looked up at a time, so a slow name server cannot occupy all workers.
 */
sdb_status sdb__outbound_resolve(struct outbound *outbound, const char *host, uint16_t port,
                                 outbound_resolved *done, void *context,
                                 struct outbound_lookup **out_lookup);
/* Before `done` was called. No callback follows. */
void sdb__outbound_cancel(struct outbound_lookup *lookup);

/* The client context for https, with the setting outbound.ca_file. `outbound` owns it. */
sdb_status sdb__outbound_tls(struct outbound *outbound, struct net_tls **out_tls);
/*
 * Like sdb__http_client_new, for a client that connects only to these addresses. They share
 * `timeout_ms`, the limit for a whole call, which the caller enforces.
 */
sdb_status sdb__outbound_new_client(const struct outbound *outbound,
                                    struct http_client_options options,
                                    const struct outbound_addresses *addresses, uint64_t timeout_ms,
                                    struct http_client **out_client);

#endif
