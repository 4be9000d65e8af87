/* SPDX-License-Identifier: Apache-2.0 */
/* gossip_cases.h: the parts of test_gossip. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_GOSSIP_GOSSIP_CASES_H
#define SDB_TESTS_SERVICES_CLUSTER_GOSSIP_GOSSIP_CASES_H

#include <string.h>

#include "tests/lib/suite.h"

extern uint64_t gossip_seed;

#define MUST(call) ck_assert_msg((call) == SDB_OK, "%s: %s", #call, sdb_errmsg())
#define SLICE(literal) ((sdb_slice){literal, sizeof(literal) - 1})

void add_scale_cases(TCase *cases);
void add_swarm_cases(TCase *cases);

#endif
