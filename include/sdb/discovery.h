/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/discovery.h: a caching client for the service discovery of `sdb serve`. It is part of
 * libsdb-server. To register an instance, use sdb_client_call (docs/cluster/discovery.md).
 *
 *     sdb_discovery_open("http://10.0.0.1:7070,http://10.0.0.2:7070", "web", &options, &web);
 *     sdb_discovery_get(web, 0, 5000, &list);
 *     ... connect to list->instances[i]->address and ->port ...
 *     sdb_instances_free(list);
 *
 * A handle follows one service with a thread and a long poll, so a lookup does not use the network.
 * While no server answers, it returns the last list that it got, marked as stale. Any number of
 * threads may call sdb_discovery_get at once.
 */
#ifndef SDB_DISCOVERY_H
#define SDB_DISCOVERY_H

#include <sdb/client.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_discovery sdb_discovery;

/* Zero in a field selects its default. Set `size` to sizeof(sdb_discovery_options). All copied. */
typedef struct sdb_discovery_options {
    size_t size;
    const sdb_client_options *client; /* the token and certificates; `is_cancelled` is not used */
    const char *tag;                  /* only instances with this tag */
    int includes_unhealthy;
    /* The length of one long poll, up to 600,000: 5,000. A server that hangs is left 2 s after. */
    uint64_t poll_ms;
} sdb_discovery_options;

/* Later versions may add fields at the end of these two. */
typedef struct sdb_instance {
    const char *id;
    const char *address; /* an IP address or a host name */
    unsigned port, weight;
    int is_healthy;
    size_t tag_count, meta_count;
    const char *const *tags, *const *meta_keys, *const *meta_values;
} sdb_instance;

typedef struct sdb_instances {
    uint64_t version; /* increases whenever the list or is_stale may have changed */
    int is_stale;     /* no server has answered the latest request */
    uint64_t age_ms;  /* since a server last confirmed the list */
    size_t count;
    const sdb_instance *const *instances; /* in the order of their ids */
} sdb_instances;

/*
 * Starts to follow a service. `urls` is one server, or up to 16 nodes of one cluster, separated by
 * commas. It does not wait for them. `options` may be NULL. Errors: SDB_INVALID, SDB_IO, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_discovery_open(const char *urls, const char *service,
                                                   const sdb_discovery_options *options,
                                                   sdb_discovery **out_discovery);
/* No other call on the handle may be running. Lists stay valid. Accepts NULL. */
SDB_API void sdb_discovery_close(sdb_discovery *discovery);

/*
 * Returns the cached list as soon as its version is above `after_version`. With 0, it therefore
 * waits only for the first answer. The caller frees the list with sdb_instances_free.
 *
 * SDB_TIMEOUT: there is no such version after `timeout_ms`; before the first answer, the message
 * says why. A server's refusal of the first request, such as SDB_DENIED, is returned at once.
 */
SDB_API SDB_MUST_USE sdb_status sdb_discovery_get(sdb_discovery *discovery, uint64_t after_version,
                                                  uint64_t timeout_ms, sdb_instances **out_list);
/* Accepts NULL. */
SDB_API void sdb_instances_free(sdb_instances *list);

#ifdef __cplusplus
}
#endif
#endif
