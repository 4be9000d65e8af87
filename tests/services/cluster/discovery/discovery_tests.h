/* SPDX-License-Identifier: Apache-2.0 */
/* discovery_tests.h: the parts of test_discovery. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_DISCOVERY_DISCOVERY_TESTS_H
#define SDB_TESTS_SERVICES_CLUSTER_DISCOVERY_DISCOVERY_TESTS_H

#include "tests/index/kv/kv_fixture.h"

void add_dns_tests(Suite *suite);
void add_outbound_tests(Suite *suite);

#endif
