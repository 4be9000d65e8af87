/* SPDX-License-Identifier: Apache-2.0 */
/* shard_cases.h: the cases of test_shard that need no cluster. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SHARD_SHARD_CASES_H
#define SDB_TESTS_SERVICES_CLUSTER_SHARD_SHARD_CASES_H

#include "tests/lib/suite.h"

#define TEXT(literal) ((sdb_slice){literal, sizeof(literal) - 1})
#define SUCCEEDS(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())

TCase *shard_map_cases(void);
TCase *group_store_cases(void);
TCase *archive_cases(void);
TCase *dependency_cases(void);

#endif
