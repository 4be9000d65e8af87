/* SPDX-License-Identifier: Apache-2.0 */
/* test_retry_policy.c: the decision after a conflict, under the limits of each kind of caller. */
#include "tests/index/kv/kv_fixture.h"

#include "engine/base/clock.h"
#include "index/kv/core/retry_policy.h"

#define MS SDB_MS_NS

static const struct {
    struct retry_limits limits;
    unsigned conflicts, priority_conflicts;
    uint64_t elapsed_ns;
    enum retry_action action;
    uint64_t max_pause_ns;
} decisions[] = {
    /* Pauses double up to a maximum, and end by the timeout. */
    {{.timeout_ms = 100}, 1, 0, 0, RETRY_PAUSE, 20000},
    {{.timeout_ms = 100}, 4, 0, 0, RETRY_PAUSE, 160000},
    {{.timeout_ms = 100}, 100000, 0, 0, RETRY_PAUSE, 20 * MS},
    {{.timeout_ms = 100}, 100, 0, 99 * MS, RETRY_PAUSE, MS},
    {{.timeout_ms = 100}, 1, 0, 100 * MS, RETRY_GIVE_UP, 0},
    {{.timeout_ms = UINT64_C(1) << 58U}, 1, 0, MS, RETRY_PAUSE, 20000},
    /* Promised attempts outlast the timeout, and the timeout outlasts them. */
    {{.timeout_ms = 1, .attempts = 5}, 4, 0, MS, RETRY_PAUSE, 0},
    {{.timeout_ms = 1, .attempts = 5}, 5, 0, MS, RETRY_GIVE_UP, 0},
    {{.timeout_ms = 100, .attempts = 5}, 5, 0, MS, RETRY_PAUSE, 320000},
    {{.timeout_ms = 1, .priority_attempts = 3}, 18, 2, MS, RETRY_PAUSE, 0},
    {{.timeout_ms = 1, .priority_attempts = 3}, 19, 3, MS, RETRY_GIVE_UP, 0},
    /* Only a lock that follows the first conflict comes without a pause. */
    {{.timeout_ms = 100, .lock_after = 1}, 1, 0, 0, RETRY_LOCK, 0},
    {{.timeout_ms = 100, .lock_after = 3}, 2, 0, 0, RETRY_PAUSE, MS},
    {{.timeout_ms = 100, .lock_after = 3}, 3, 0, 0, RETRY_LOCK, 2 * MS},
    {{.timeout_ms = 100, .lock_after = 3}, 4, 0, 0, RETRY_LOCK, 4 * MS},
    {{.lock_after = 1}, 1, 0, 0, RETRY_GIVE_UP, 0},
};

START_TEST(a_decision_keeps_the_limits_and_spreads_its_pauses)
{
    const struct contention contention = {.conflicts = decisions[_i].conflicts,
                                          .priority_conflicts = decisions[_i].priority_conflicts};
    uint64_t longest_ns = 0;

    for (int i = 0; i < 100 || (i < 1000000 && longest_ns < decisions[_i].max_pause_ns / 2); i++) {
        const struct retry_decision next =
            sdb__retry_decide(&decisions[_i].limits, &contention, decisions[_i].elapsed_ns);

        ck_assert_int_eq(next.action, decisions[_i].action);
        if (next.pause_ns > longest_ns) longest_ns = next.pause_ns;
    }
    ck_assert_uint_le(longest_ns, decisions[_i].max_pause_ns);
    ck_assert_uint_ge(longest_ns, decisions[_i].max_pause_ns / 2);
}
END_TEST

START_TEST(the_server_makes_100_attempts_without_pauses)
{
    ck_assert(retry_at_once(&(struct contention){.conflicts = 99}));
    ck_assert(!retry_at_once(&(struct contention){.conflicts = 100}));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("retry_policy");
    TCase *cases = tcase_create("retry_policy");

    tcase_add_loop_test(cases, a_decision_keeps_the_limits_and_spreads_its_pauses, 0,
                        sizeof decisions / sizeof *decisions);
    tcase_add_test(cases, the_server_makes_100_attempts_without_pauses);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
