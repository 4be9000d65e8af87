/* SPDX-License-Identifier: Apache-2.0 */
/* address.h: IPv4 and IPv6 socket addresses. Any thread may call these functions. */
#ifndef SDB_ENGINE_NET_ADDRESS_H
#define SDB_ENGINE_NET_ADDRESS_H

#include <sdb/status.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct net_address {
    uint8_t ip[16]; /* network byte order; IPv4 uses the first 4 bytes and the rest are 0 */
    uint16_t port;
    bool is_v6;
};

enum { NET_ADDRESS_TEXT_MAX = 56 };

/* Parses "127.0.0.1:80", "[::1]:80" or "localhost:80", without DNS. Fails with SDB_INVALID. */
sdb_status sdb__address_parse(const char *text, struct net_address *out_address);

/* Converts a numeric host (IPv6 without brackets) or "localhost". Returns false for other names. */
bool sdb__address_from_host(const char *host, uint16_t port, struct net_address *out_address);

/*
 * Looks up a name with the system's resolver, which blocks. Stores at least one and at most `max`
 * addresses, in order of preference. Fails with SDB_IO.
 */
sdb_status sdb__address_resolve(const char *host, uint16_t port, struct net_address *out_addresses,
                                size_t max, size_t *out_count);

/* Writes the form that sdb__address_parse reads, and returns `out_text`. */
char *sdb__address_format(const struct net_address *address, char out_text[NET_ADDRESS_TEXT_MAX]);

/* True for 127.0.0.0/8, ::1 and ::ffff:127.0.0.0/104. */
bool sdb__address_is_loopback(const struct net_address *address);

bool sdb__address_same_host(const struct net_address *a, const struct net_address *b);

static inline bool address_equals(const struct net_address *a, const struct net_address *b)
{
    return a->port == b->port && sdb__address_same_host(a, b);
}

#endif
