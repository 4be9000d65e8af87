/* SPDX-License-Identifier: Apache-2.0 */
/* cron_cases.h: the tests of cron expressions and time zones. */
#ifndef SDB_TESTS_SERVICES_MESSAGING_SCHEDULER_CRON_CASES_H
#define SDB_TESTS_SERVICES_MESSAGING_SCHEDULER_CRON_CASES_H

#include "tests/lib/suite.h"

TCase *cron_cases(void);

#endif
