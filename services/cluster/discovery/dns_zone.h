/* SPDX-License-Identifier: Apache-2.0 */
/* dns_zone.h: answers DNS queries from the service catalog. It does no network I/O. */
#ifndef SDB_SERVICES_CLUSTER_DISCOVERY_DNS_ZONE_H
#define SDB_SERVICES_CLUSTER_DISCOVERY_DNS_ZONE_H

#include <sdb/db.h>

#include "services/cluster/discovery/dns_message.h"

/* It leaves room in a name for an id, a service and "instance". */
enum { DNS_DOMAIN_MAX = 100 };

/* One thread at a time may use a zone. */
struct dns_zone {
    sdb_db *db;
    const sdb_allocator *allocator;
    const char *domain;   /* valid for sdb__dns_name_append, and at most DNS_DOMAIN_MAX bytes */
    uint32_t ttl_seconds;
    uint64_t random;      /* shuffles the records */
    uint64_t queries, nxdomains, errors, truncations;
};

/* Writes the response as sdb__dns_begin describes, and returns its size, or 0 for none. */
size_t sdb__dns_answer(struct dns_zone *zone, const uint8_t *query, size_t size, bool is_tcp,
                       uint8_t *out);

#endif
