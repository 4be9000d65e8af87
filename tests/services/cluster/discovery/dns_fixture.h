/* SPDX-License-Identifier: Apache-2.0 */
/* dns_fixture.h: a zone with fixed services, and a reader of responses. They abort on a fault. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_DISCOVERY_DNS_FIXTURE_H
#define SDB_TESTS_SERVICES_CLUSTER_DISCOVERY_DNS_FIXTURE_H

#include "services/cluster/discovery/dns_zone.h"

enum { BIG_INSTANCES = 400 };

/*
 * The domain is "sdb". Close zone->db afterwards.
 *
 *     web    a 10.0.0.1:80 with the tag V1; b 10.0.0.1:81; c [fd00::1]:82; d db.example:83;
 *            e 10.0.0.5:84, failing
 *     down   a 10.0.1.1:80, failing
 *     big    i0 ... i399, 10.1.x.y:80
 */
void dns_fixture_open(struct dns_zone *out_zone);

struct dns_summary {
    unsigned rcode;
    bool is_authoritative, is_truncated;
    unsigned counts[DNS_ADDITIONAL + 1];
    char records[2000]; /* the first ones, as "|NAME TYPE DATA" */
};

/* Answers the query, checks every name and size in the response, and returns its size or 0. */
size_t dns_fixture_ask(struct dns_zone *zone, const uint8_t *query, size_t size, bool is_tcp,
                       struct dns_summary *out_summary);

#endif
