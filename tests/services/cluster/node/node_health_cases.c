/* SPDX-License-Identifier: Apache-2.0 */
/* node_health_cases.c: faults that let heartbeats pass. */
#include "services/cluster/node/node_state.h"
#include "tests/services/cluster/node/node_cases.h"

enum { MTU = 1400, LARGE_ROW = 3000 };

#define NEVER_NS (1000000000 * NET_SECOND)

static void drop_large(const struct host *from, const struct host *to)
{
    MUST(sdb__netsim_hold_large(network, &from->address, &to->address, MTU));
}

static void await_faults(size_t count, enum node_fault fault)
{
    for (size_t i = 0; i < count; i++)
        RUN_UNTIL(!hosts[i].node || status_of(&hosts[i])->fault == fault);
}

static void resume_worker(struct host *host, struct node_worker *worker)
{
    worker->max_delay_ns = NET_MS;
    sdb__timer_start(host->loop, &worker->timer, 0);
}

/* In a cluster of five, one follower still gets the entry, which is no majority. */
START_TEST(a_leader_whose_entries_are_dropped_steps_down)
{
    const size_t count = _i ? 5 : 3;
    struct host *old = &hosts[0];

    cluster_form(count);
    for (size_t i = _i ? 2 : 1; i < count; i++) drop_large(old, &hosts[i]);
    ck_assert_int_ne(host_put(old, 1, LARGE_ROW), SDB_OK);
    RUN_UNTIL(status_of(old)->commit_stalls == 1);
    ck_assert(cluster_leader() != old);
    OK(host_put(cluster_leader(), 2, LARGE_ROW));
    sdb__netsim_heal(network);
    RUN_UNTIL(host_has(old, 2));
    await_faults(count, NODE_HEALTHY);
}
END_TEST

START_TEST(each_member_reports_that_none_can_commit)
{
    cluster_form(3);
    host_stop(&hosts[2]);
    drop_large(&hosts[0], &hosts[1]);
    ck_assert_int_ne(host_put(&hosts[0], 1, LARGE_ROW), SDB_OK);
    await_faults(2, NODE_CANNOT_COMMIT);
    for (unsigned i = 0; i < 300; i++) { /* through further elections */
        sdb__netsim_run(network, HEARTBEAT_MS * NET_MS);
        ck_assert(status_of(&hosts[0])->fault && status_of(&hosts[1])->fault);
    }
    ck_assert_uint_gt(status_of(&hosts[0])->commit_stalls, 1);
    sdb__netsim_heal(network);
    await_faults(2, NODE_HEALTHY);
    OK(host_put(cluster_leader(), 2, LARGE_ROW));
}
END_TEST

/* Each new leader commits its first, small entry, and then meets a large one. */
START_TEST(a_leader_that_stalls_again_reports_it_before_it_resigns)
{
    static struct outcome write; /* it may end with the fixture */
    struct host *leader;

    cluster_form(3);
    for (size_t i = 0; i < 9; i++) drop_large(&hosts[i / 3], &hosts[i % 3]);
    while (!status_of(leader = cluster_leader())->commit_stalls) {
        ck_assert_int_ne(host_put(leader, 1, LARGE_ROW), SDB_OK);
        RUN_UNTIL(status_of(leader)->role != NODE_LEADER);
    }
    host_begin_put(leader, 1, LARGE_ROW, &write);
    RUN_UNTIL(status_of(leader)->fault == NODE_CANNOT_COMMIT);
    ck_assert(status_of(leader)->role == NODE_LEADER && status_of(leader)->commit_stalls == 1);
}
END_TEST

START_TEST(a_sole_voter_with_a_hung_disk_reports_it_and_keeps_leading)
{
    struct host *leader = &hosts[0];

    cluster_form(1);
    leader->node->log_worker.max_delay_ns = NEVER_NS;
    IS(host_put(leader, 1, 10), SDB_IN_DOUBT);
    await_faults(1, NODE_CANNOT_COMMIT);
    OK(host_barrier(leader));
    resume_worker(leader, &leader->node->log_worker);
    await_faults(1, NODE_HEALTHY);
    ck_assert_uint_eq(status_of(leader)->commit_stalls, 0);
}
END_TEST

START_TEST(a_follower_that_gets_no_entries_lags)
{
    cluster_form(3);
    drop_large(&hosts[0], &hosts[2]);
    OK(host_put(&hosts[0], 1, LARGE_ROW));
    RUN_UNTIL(status_of(&hosts[2])->fault == NODE_LAGGING);
    ck_assert(!status_of(&hosts[0])->fault && !status_of(&hosts[1])->fault);
    ck_assert_uint_lt(status_of(&hosts[2])->report_age_ms, ELECTION_MS);
    sdb__netsim_heal(network);
    await_faults(3, NODE_HEALTHY);
    ck_assert(host_has(&hosts[2], 1) && cluster_leader() == &hosts[0]);
}
END_TEST

/* First it hears nobody, and then nobody hears it. */
START_TEST(a_follower_that_is_cut_off_one_way_has_no_quorum)
{
    struct host *follower = &hosts[2];

    cluster_form(3);
    for (size_t i = 0; i < 2; i++)
        MUST(_i ? sdb__netsim_partition(network, &follower->address, &hosts[i].address)
                : sdb__netsim_partition(network, &hosts[i].address, &follower->address));
    RUN_UNTIL(status_of(follower)->fault == NODE_NO_QUORUM);
    if (!_i) ck_assert_uint_gt(status_of(follower)->report_age_ms, ELECTION_MS);
    ck_assert_uint_eq(status_of(&hosts[0])->report_age_ms, 0);
    sdb__netsim_heal(network);
    await_faults(3, NODE_HEALTHY);
}
END_TEST

START_TEST(a_leader_that_cannot_apply_hands_over)
{
    static struct outcome write; /* it may end with the fixture */
    struct host *old = &hosts[0];

    cluster_form(3);
    sdb__netsim_run(network, NET_SECOND);
    host_begin_put(old, 1, 10, &write);
    old->node->apply_worker.max_delay_ns = NEVER_NS;
    RUN_UNTIL(status_of(old)->role != NODE_LEADER);
    ck_assert_int_eq(status_of(old)->fault, NODE_LAGGING);
    OK(host_put(cluster_leader(), 2, 10));
    resume_worker(old, &old->node->apply_worker);
    RUN_UNTIL(host_has(old, 1) && host_has(old, 2));
}
END_TEST

/* The only other voter needs many entries, or a snapshot, over a slow link. */
START_TEST(a_leader_waits_for_a_voter_that_catches_up)
{
    const struct net_sim_faults slow = {.min_delay_ns = 10 * NET_MS, .window = 2048};
    struct host *leader = &hosts[0];
    uint64_t term;

    for (size_t i = 0; !_i && i < 3; i++) hosts[i].options.retained_log_bytes = MIB;
    cluster_form(3);
    host_stop(&hosts[2]);
    for (unsigned key = 0; key < 100; key++) MUST(host_put(leader, key, LARGE_ROW));
    term = status_of(leader)->term;
    sdb__netsim_set_faults(network, &slow);
    OK(host_start(&hosts[2]));
    RUN_UNTIL(sdb__node_is_reachable(leader->node, status_of(&hosts[2])->id));
    host_stop(&hosts[1]);
    IS(host_put(leader, 100, 10), SDB_IN_DOUBT);
    RUN_UNTIL(status_of(leader)->fault == NODE_CANNOT_COMMIT);
    RUN_UNTIL(host_has(leader, 100));
    ck_assert_uint_eq(status_of(leader)->term, term);
    ck_assert_uint_eq(status_of(&hosts[2])->snapshots_received, (unsigned)_i);
}
END_TEST

/* One entry takes several request timeouts. */
START_TEST(a_slow_link_deposes_no_leader)
{
    const struct net_sim_faults slow = {.min_delay_ns = 10 * NET_MS, .window = 1024};
    struct host *leader = &hosts[0];
    uint64_t term;

    for (size_t i = 0; i < 3; i++) hosts[i].options.chunk_bytes = MIB;
    cluster_form(3);
    term = status_of(leader)->term;
    sdb__netsim_set_faults(network, &slow);
    IS(host_put(leader, 1, (size_t)200 * KIB), SDB_IN_DOUBT);
    RUN_UNTIL(host_has(leader, 1));
    ck_assert_uint_eq(status_of(leader)->term, term);
}
END_TEST

START_TEST(a_bootstrap_that_fails_at_any_step_can_be_repeated)
{
    struct host *host = &hosts[0];
    sdb_status status = SDB_IO;

    host->options.bootstrap = true;
    for (uint64_t step = 1; status != SDB_OK; step++) {
        host_replace_disk(host);
        host_open_database(host);
        sdb__sim_set_faults(host->disk, &(struct sim_faults){.fail_at = step});
        status = host_start(host);
        sdb__sim_set_faults(host->disk, &(struct sim_faults){0});
        if (status != SDB_OK) MUST(host_start(host));
        host_stop(host);
    }
}
END_TEST

START_TEST(a_failover_is_no_fault)
{
    cluster_form(3);
    sdb__netsim_run(network, 10 * NET_SECOND);
    host_stop(&hosts[0]);
    for (unsigned i = 0; i < 300; i++) {
        sdb__netsim_run(network, HEARTBEAT_MS * NET_MS);
        ck_assert(!status_of(&hosts[1])->fault && !status_of(&hosts[2])->fault);
    }
}
END_TEST

void add_health_cases(TCase *cases)
{
    tcase_add_loop_test(cases, a_leader_whose_entries_are_dropped_steps_down, 0, 2);
    tcase_add_test(cases, each_member_reports_that_none_can_commit);
    tcase_add_test(cases, a_leader_that_stalls_again_reports_it_before_it_resigns);
    tcase_add_test(cases, a_sole_voter_with_a_hung_disk_reports_it_and_keeps_leading);
    tcase_add_test(cases, a_follower_that_gets_no_entries_lags);
    tcase_add_loop_test(cases, a_follower_that_is_cut_off_one_way_has_no_quorum, 0, 2);
    tcase_add_test(cases, a_leader_that_cannot_apply_hands_over);
    tcase_add_loop_test(cases, a_leader_waits_for_a_voter_that_catches_up, 0, 2);
    tcase_add_test(cases, a_slow_link_deposes_no_leader);
    tcase_add_test(cases, a_bootstrap_that_fails_at_any_step_can_be_repeated);
    tcase_add_test(cases, a_failover_is_no_fault);
}
