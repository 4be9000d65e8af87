/* SPDX-License-Identifier: Apache-2.0 */
/* test_sim.c: runs the two simulators over a range of seeds. README.md has the variables. */
#include "tests/lib/suite.h"
#include "tests/services/cluster/sim/core_sim.h"
#include "tests/services/cluster/sim/node_sim.h"

typedef void (*simulator)(struct sim_run *run, uint64_t seed);

static struct sim_run run;

static uint64_t seed_count(unsigned otherwise)
{
    const char *count = getenv("SIM_SEEDS");

    if (count) return strtoull(count, NULL, 10);
    return getenv("SEED") ? 1 : otherwise;
}

/* A large sample must have exercised everything that is counted. */
static void run_seeds(const char *name, simulator simulate, uint64_t count, uint64_t large)
{
    uint64_t first = suite_seed(name, 1), failures = 0, hash = 0;
    struct sim_counters total = {0};

    for (uint64_t seed = first; seed < first + count; seed++) {
        simulate(&run, seed);
        hash = hash * 31 + run.hash;
#define ADD(counter) total.counter += run.counters.counter;
        SIM_COUNTERS(ADD)
        if (sim_is_sound(&run)) continue;
        ck_assert_msg(getenv("SIM_KEEP_GOING"), "%s", run.failure);
        printf("%s\n", run.failure);
        failures++;
    }
    printf("%s: %" PRIu64 " seeds, event hash %016" PRIx64, name, count, hash);
#define PRINT(counter) printf(", %" PRIu64 " " #counter, total.counter);
    SIM_COUNTERS(PRINT)
    printf("\n");
    (void)fflush(stdout);
    ck_assert_uint_eq(failures, 0);
#define REQUIRE(counter) ck_assert_msg(total.counter || count < large, "no " #counter);
    SIM_COUNTERS(REQUIRE)
}

static void assert_repeatable(simulator simulate, uint64_t count)
{
    uint64_t previous = 0;

    for (uint64_t seed = 1; seed <= count; seed++) {
        simulate(&run, seed);
        ck_assert_uint_ne(run.hash, previous);
        previous = run.hash;
        simulate(&run, seed);
        ck_assert_uint_eq(run.hash, previous);
    }
}

START_TEST(cores_stay_safe_and_recover)
{
    run_seeds("cores", core_sim_run, seed_count(suite_counts(20, 200, 2000)), 20);
}
END_TEST

START_TEST(nodes_stay_safe_and_recover)
{
    run_seeds("nodes", node_sim_run, seed_count(suite_counts(3, 30, 400)), 30);
}
END_TEST

START_TEST(equal_seeds_give_equal_event_hashes)
{
    assert_repeatable(core_sim_run, suite_counts(2, 5, 50));
    assert_repeatable(node_sim_run, suite_counts(1, 2, 20));
}
END_TEST

static void add_case(Suite *suite, const char *name, const TTest *test)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, getenv("SIM_SEEDS") ? 0 : 280);
    tcase_add_test(cases, test);
    suite_add_tcase(suite, cases);
}

int main(void)
{
    Suite *suite = suite_create("sim");

    add_case(suite, "cores", cores_stay_safe_and_recover);
    add_case(suite, "nodes", nodes_stay_safe_and_recover);
    add_case(suite, "repeat", equal_seeds_give_equal_event_hashes);
    return suite_run(suite);
}
