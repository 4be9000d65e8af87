/* SPDX-License-Identifier: Apache-2.0 */
/* swarm_cases.c: groups of gossip and election cores under loss, failures and partitions. */
#include "engine/base/clock.h"
#include "tests/services/cluster/gossip/gossip_cases.h"
#include "tests/services/cluster/gossip/swarm.h"

/* Waits in virtual time, and prints how long it took. */
static void expect(const char *what, bool (*condition)(void), uint64_t limit_s)
{
    uint64_t waited_ms = swarm_run_until(condition, limit_s * 1000);

    ck_assert_msg(waited_ms != UINT64_MAX, "%s: not within %llu s", what,
                  (unsigned long long)limit_s);
    if (swarm.count < SWARM_MAX) return;
    printf("# %zu members, %s: %.1f s\n", swarm.count, what, (double)waited_ms / 1000);
    (void)fflush(stdout);
}

static void start_all(void)
{
    for (size_t i = 0; i < swarm.count; i++) swarm_start(i, 0);
}

static void set_metadata(size_t index, const char *text)
{
    MUST(sdb_gossip_set_metadata(swarm.members[index].gossip, (sdb_slice){text, strlen(text)}));
    swarm_touch(index);
}

static void partition(bool is_split)
{
    for (size_t i = 0; i < swarm.count; i++) swarm.members[i].side = is_split && i % 3 == 0;
}

START_TEST(a_large_group_converges_after_each_kind_of_change)
{
    uint64_t bytes;

    swarm_open(suite_counts(20, 40, SWARM_MAX), gossip_seed);
    for (size_t i = 0; i < swarm.count; i++) {
        swarm_start(i, i ? random_below(&swarm.random, i) : 0);
        swarm_run(20);
    }
    swarm.loss_percent = 5;
    swarm.duplicate_percent = 1;
    expect("all have joined", swarm_has_converged, 600);
    swarm_run(30000);
    bytes = swarm.gossip_bytes;
    swarm_run(10000);
    if (swarm.count == SWARM_MAX)
        printf("# at rest: %llu bytes/s from each member\n",
               (unsigned long long)(swarm.gossip_bytes - bytes) / 10 / SWARM_MAX);
    set_metadata(7, "zone=b");
    expect("new metadata has spread", swarm_has_converged, 30);
    swarm_kill(3);
    expect("1 crash is known", swarm_has_converged, 120);
    for (size_t i = 5; i < swarm.count; i += 10) swarm_kill(i);
    expect("the crash of a tenth is known", swarm_has_converged, 400);
    ck_assert_uint_eq(swarm.false_deaths, 0);

    partition(true);
    expect("each side of a partition has dropped the other", swarm_has_converged, 1800);
    set_metadata(0, "changed on the small side");
    set_metadata(1, "changed on the large side");
    swarm_run(30000);
    partition(false);
    expect("the partition has healed", swarm_has_converged, 900);
    swarm_close();
}

START_TEST(push_pull_repairs_what_rumors_missed)
{
    swarm_open(5, gossip_seed);
    start_all();
    expect("join", swarm_has_converged, 5);
    swarm.members[4].side = 1;
    swarm.cut_a = 1;
    swarm.cut_b = 5;
    set_metadata(0, "missed");
    swarm_run(2000); /* the rumor ends, and the author itself never reaches member 5 */
    swarm.members[4].side = 0;
    expect("repair", swarm_has_converged, 120);
    swarm_close();
}

START_TEST(indirect_probes_bridge_a_broken_link)
{
    swarm_open(4, gossip_seed);
    start_all();
    expect("join", swarm_has_converged, 5);
    swarm.cut_a = 1;
    swarm.cut_b = 2;
    swarm_run(120000);
    ck_assert_uint_eq(swarm.false_suspicions, 0);
    swarm_close();
}

START_TEST(a_restarted_member_outbids_its_earlier_run)
{
    sdb_gossip_member seen;

    swarm_open(5, gossip_seed);
    start_all();
    for (int i = 0; i < 5; i++) set_metadata(2, i % 2 ? "old" : "older");
    expect("join", swarm_has_converged, 5);
    swarm_kill(2);
    swarm_start(2, 0);
    expect("a restart that nobody noticed", swarm_has_converged, 5);

    sdb_gossip_leave(swarm.members[2].gossip, swarm.now_ms);
    swarm_kill(2);
    expect("leave", swarm_has_converged, 2);
    MUST(sdb_gossip_find(swarm.members[4].gossip, 3, &seen));
    ck_assert_int_eq(seen.state, SDB_GOSSIP_LEFT);
    swarm_start(2, 0);
    expect("a restart after leaving", swarm_has_converged, 5);
    swarm_close();
}

START_TEST(dead_members_are_forgotten_for_good)
{
    sdb_gossip_member seen;

    swarm_open(6, gossip_seed);
    swarm.options.forget_after_ms = 40000;
    swarm.options.sync_interval_ms = 1000;
    start_all();
    expect("join", swarm_has_converged, 5);
    swarm_kill(5);
    expect("crash", swarm_has_converged, 30);
    MUST(sdb_gossip_find(swarm.members[0].gossip, 6, &seen));
    swarm_run(41000);
    for (size_t i = 0; i < 5; i++)
        ck_assert_int_eq(sdb_gossip_find(swarm.members[i].gossip, 6, &seen), SDB_NOTFOUND);
    swarm_close();
}

/* Counts the reports that a healthy member is dead, while an eighth of the group keeps stalling. */
static uint64_t count_false_deaths(bool has_lifeguard)
{
    uint64_t count;

    swarm_open(suite_count(24, 128), gossip_seed);
    swarm.options.no_lifeguard = !has_lifeguard;
    start_all();
    expect("join", swarm_has_converged, 300);
    for (unsigned round = 0; round < suite_count(5, 20); round++) {
        for (size_t i = 0; i < swarm.count; i += 8) swarm_stall(i, true);
        swarm_run(16000);
        for (size_t i = 0; i < swarm.count; i += 8) swarm_stall(i, false);
        swarm_run(1000);
    }
    count = swarm.false_deaths;
    expect("recovery", swarm_has_converged, 600);
    swarm_close();
    return count;
}

START_TEST(lifeguard_lowers_false_positives)
{
    uint64_t without = count_false_deaths(false), with = count_false_deaths(true);

    printf("# false reports of death: %llu without Lifeguard, %llu with it\n",
           (unsigned long long)without, (unsigned long long)with);
    (void)fflush(stdout);
    ck_assert(without > 20 && with * 10 < without);
}

START_TEST(the_highest_member_coordinates_each_side)
{
    uint64_t messages;

    swarm_open(suite_count(12, 200), gossip_seed);
    swarm.elects = true;
    start_all();
    expect("first election", swarm_has_elected, 300);
    expect("join", swarm_has_converged, 300);
    messages = swarm.election_messages;
    swarm_kill(swarm.count - 1);
    expect("failover", swarm_has_elected, 6);
    ck_assert_uint_lt(swarm.election_messages - messages, 12 * swarm.count);

    swarm.loss_percent = 5;
    for (size_t i = 2; i <= 8; i++) swarm_kill(swarm.count - i);
    expect("many of the highest fail", swarm_has_elected, 30);
    partition(true);
    expect("two coordinators", swarm_has_elected, 30);
    expect("partition", swarm_has_converged, 900);
    partition(false);
    swarm_start(swarm.count - 1, 0);
    expect("one coordinator", swarm_has_elected, 600);
    swarm_close();
}

static uint64_t run_random_faults(uint64_t seed)
{
    uint64_t hash;

    swarm_open(7, seed);
    swarm.elects = true;
    swarm.options.sync_interval_ms = 5000;
    start_all();
    expect("join", swarm_has_converged, 30);
    swarm.loss_percent = 20;
    swarm.duplicate_percent = 10;
    for (int i = 0; i < 30; i++) {
        size_t index = 1 + random_below(&swarm.random, 6);
        struct swarm_member *member = &swarm.members[index];
        uint64_t action = random_below(&swarm.random, 5);

        if (!member->gossip) swarm_start(index, 0);
        else if (action == 0) swarm_kill(index);
        else if (action == 1) member->side ^= 1;
        else if (action == 2) swarm_stall(index, !member->is_stalled);
        else set_metadata(index, &"abcdefghijklmnopqrstuvwxyz0123456789"[i]);
        swarm_run(random_below(&swarm.random, 4000));
    }
    swarm.loss_percent = 0;
    partition(false);
    for (size_t i = 1; i < swarm.count; i++) {
        swarm_stall(i, false);
        if (swarm.members[i].gossip) MUST(sdb_gossip_join(swarm.members[i].gossip, SLICE("1")));
    }
    swarm_run(1000);
    expect("healing", swarm_has_converged, 120);
    expect("election", swarm_has_elected, 60);
    hash = swarm.hash;
    swarm_close();
    return hash;
}

START_TEST(random_faults_heal_and_a_seed_repeats)
{
    ck_assert(run_random_faults(gossip_seed) == run_random_faults(gossip_seed));
    for (unsigned i = 1; i < suite_counts(3, 10, 2000); i++)
        (void)run_random_faults(gossip_seed + i);
}

void add_scale_cases(TCase *cases)
{
    tcase_add_test(cases, a_large_group_converges_after_each_kind_of_change);
}

void add_swarm_cases(TCase *cases)
{
    tcase_add_test(cases, push_pull_repairs_what_rumors_missed);
    tcase_add_test(cases, indirect_probes_bridge_a_broken_link);
    tcase_add_test(cases, a_restarted_member_outbids_its_earlier_run);
    tcase_add_test(cases, dead_members_are_forgotten_for_good);
    tcase_add_test(cases, lifeguard_lowers_false_positives);
    tcase_add_test(cases, the_highest_member_coordinates_each_side);
    tcase_add_test(cases, random_faults_heal_and_a_seed_repeats);
}
