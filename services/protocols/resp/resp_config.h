/* SPDX-License-Identifier: Apache-2.0 */
/* resp_config.h: the parameters of CONFIG SET, which are stored in the database. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_CONFIG_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_CONFIG_H

#include <sdb/status.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

enum resp_policy { RESP_NO_EVICTION, RESP_EVICT_LRU, RESP_EVICT_LFU, RESP_POLICY_COUNT };

struct resp_config {
    char events[16];    /* notify-keyspace-events, with "A" spelled out */
    uint64_t max_bytes; /* maxmemory; 0 means no limit */
    enum resp_policy policy;
};

struct resp_call;

static inline bool resp_reports(const struct resp_config *config, char letter)
{
    return config->events[0] && strchr(config->events, letter);
}

static inline bool resp_has_same_limit(const struct resp_config *a, const struct resp_config *b)
{
    return a->max_bytes == b->max_bytes && a->policy == b->policy;
}

static inline bool resp_config_equals(const struct resp_config *a, const struct resp_config *b)
{
    return resp_has_same_limit(a, b) && !strcmp(a->events, b->events);
}

static inline const char *resp_policy_name(enum resp_policy policy)
{
    static const char *const names[] = {"noeviction", "allkeys-lru", "allkeys-lfu"};

    return names[policy];
}

sdb_status sdb__resp_read_config(struct resp_call *call, struct resp_config *out_config);

#endif
