/* SPDX-License-Identifier: Apache-2.0 */
/* node_cases.h: the parts of test_raft_node. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_NODE_NODE_CASES_H
#define SDB_TESTS_SERVICES_CLUSTER_NODE_NODE_CASES_H

#include "tests/index/kv/kv_fixture.h"
#include "tests/services/cluster/node/node_fixture.h"

extern uint64_t node_seed;

void add_log_cases(TCase *cases);
void add_request_cases(TCase *cases);
void add_write_cases(TCase *cases);
void add_member_cases(TCase *cases);
void add_wait_cases(TCase *cases);
void add_health_cases(TCase *cases);
void add_level_cases(TCase *cases);

#endif
