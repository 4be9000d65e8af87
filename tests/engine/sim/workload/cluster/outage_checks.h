/* SPDX-License-Identifier: Apache-2.0 */
/* outage_checks.h: one long partial failure, in which requests must progress or readiness fail. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_OUTAGE_CHECKS_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_OUTAGE_CHECKS_H

#include "tests/engine/sim/workload/nemesis.h"

/* Called by the supervisor of a cluster. It ends all other faults first. */
void run_outage(struct nemesis *nemesis);

#endif
