/* SPDX-License-Identifier: Apache-2.0 */
/* server_waits.c: the loop goes on while other threads wait. */
#include "services/core/server_parts.h"
#include "tests/services/server/scheduler_lock.h"
#include "tests/services/server/server_fixture.h"

START_TEST(the_loop_passes_a_worker_that_looks_for_a_job)
{
    server_start(NULL, "");
    (void)pthread_mutex_lock(scheduler_lock(served.server));
    ck_assert_int_eq(client_call(ADMIN, "PUT /v1/jobs/j",
                                 "{\"cron\":\"0 0 1 1 *\",\"sql\":\"SELECT tick()\"}").status / 100,
                     2);
    ck_assert_int_eq(client_call(ADMIN, "POST /v1/jobs/j/run", "{}").status / 100, 2);
    for (int i = 0; i < 3; i++) EXPECT(client_call(READER, "GET /health", ""), 200, "");
    ck_assert_int_eq(served.ticks, 0);
    (void)pthread_mutex_unlock(scheduler_lock(served.server));
    WAIT_UNTIL(served.ticks == 1);
    server_finish();
}
END_TEST

void add_wait_tests(Suite *suite)
{
    TCase *tcase = tcase_create("waits");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, the_loop_passes_a_worker_that_looks_for_a_job);
    suite_add_tcase(suite, tcase);
}
