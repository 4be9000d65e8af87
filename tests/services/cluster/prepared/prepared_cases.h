/* SPDX-License-Identifier: Apache-2.0 */
/* prepared_cases.h: the parts of test_prepared. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_PREPARED_PREPARED_CASES_H
#define SDB_TESTS_SERVICES_CLUSTER_PREPARED_PREPARED_CASES_H

#include <sdb/prepared.h>

#include "tests/index/replication/replication_fixture.h"

unsigned count_prepared(sdb_db *db);

TCase *sql_cases(void);
TCase *attached_cases(void);
TCase *thread_cases(void);
TCase *coordinator_cases(void);

#endif
