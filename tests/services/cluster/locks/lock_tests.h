/* SPDX-License-Identifier: Apache-2.0 */
/* lock_tests.h: the parts of test_locks. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_LOCKS_LOCK_TESTS_H
#define SDB_TESTS_SERVICES_CLUSTER_LOCKS_LOCK_TESTS_H

#include "tests/index/kv/kv_fixture.h"

void add_lock_simulation(Suite *suite);
void add_lock_server_tests(Suite *suite);

#endif
