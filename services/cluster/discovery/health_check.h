/* SPDX-License-Identifier: Apache-2.0 */
/* health_check.h: periodic HTTP and TCP probes, on the loop's thread. */
#ifndef SDB_SERVICES_CLUSTER_DISCOVERY_HEALTH_CHECK_H
#define SDB_SERVICES_CLUSTER_DISCOVERY_HEALTH_CHECK_H

#include "engine/net/url.h"
#include "services/core/outbound.h"
#include "services/cluster/discovery/service_catalog.h"

/* What the checks of a server share. */
struct health_checker {
    sdb_server *server;
    struct outbound *outbound;
    size_t running, max_running;
    uint64_t probes, failures;
};

struct health_check;

/* Called after each probe, with the reason if it failed. It must not free the check. */
typedef void health_report(void *context, bool has_passed, const char *reason);

/* Finds the host and port of a check. Fails with SDB_INVALID. */
sdb_status sdb__health_parse_target(const struct check_spec *spec, struct url *out_url);

/* Probes after `delay_ms`, and then interval_ms after the end of each probe. Copies the spec. */
sdb_status sdb__health_check_new(struct health_checker *checker, const struct check_spec *spec,
                                 uint64_t delay_ms, health_report *report, void *context,
                                 struct health_check **out_check);
/* No report follows. Accepts NULL. */
void sdb__health_check_free(struct health_check *check);

#endif
