/* SPDX-License-Identifier: Apache-2.0 */
/* node_write_cases.c: writes and reads under failures, compaction and snapshots. */
#include "engine/base/clock.h"
#include "services/cluster/node/node_state.h"
#include "tests/services/cluster/node/node_cases.h"

static uint64_t now_ms(void) { return sdb__netsim_now_ns(network) / NET_MS; }

static void put_range(unsigned from, unsigned to, size_t size)
{
    for (unsigned key = from; key < to; key++) MUST(host_put(cluster_leader(), key, size));
}

static void expect_range(struct host *host, unsigned from, unsigned to)
{
    RUN_UNTIL(status_of(host)->state == NODE_RUNNING && status_of(host)->leader);
    for (unsigned attempt = 0; host_barrier(host) != SDB_OK; attempt++) ck_assert(attempt < 5);
    for (unsigned key = from; key < to; key++) ck_assert_msg(host_has(host, key), "key %u", key);
}

START_TEST(a_write_is_visible_everywhere_after_a_barrier)
{
    cluster_form(3);
    for (unsigned key = 0; key < 12; key++) {
        put_range(key, key + 1, 100);
        expect_range(&hosts[key % 3], key, key + 1);
    }
    SAYS(host_put(cluster_other(cluster_leader()), 99, 1), SDB_READONLY, "not the leader");
    IS(sdb_put(NULL, host_keyspace(cluster_leader()), TEXT("blocks"), TEXT("")), SDB_INVALID);
}
END_TEST

START_TEST(concurrent_requests_share_syncs_and_rounds)
{
    static struct outcome writes[100], reads[100];
    struct node_status before;
    struct host *leader;

    cluster_form(3);
    leader = cluster_leader();
    before = *status_of(leader);
    for (unsigned i = 0; i < 100; i++) {
        host_begin_put(leader, i, 10, &writes[i]);
        sdb__node_read_barrier(leader->node, outcome_begin(&reads[i]));
    }
    for (unsigned i = 0; i < 100; i++) {
        OK(outcome_await(&writes[i]));
        OK(outcome_await(&reads[i]));
    }
    ck_assert_uint_le(status_of(leader)->log_syncs - before.log_syncs, 2);
    ck_assert_uint_eq(status_of(leader)->read_rounds - before.read_rounds, 1);
}
END_TEST

START_TEST(a_killed_leader_is_replaced_before_the_election_timeout)
{
    struct host *old;
    uint64_t start_ms;

    cluster_form(3);
    put_range(0, 5, 100);
    old = cluster_leader();
    host_kill(old, 0);
    start_ms = now_ms();
    put_range(5, 6, 100);
    ck_assert_uint_lt(now_ms() - start_ms, ELECTION_MS);
    OK(host_start(old));
    expect_range(old, 0, 6);
}
END_TEST

START_TEST(without_a_quorum_requests_fail_in_bounded_time)
{
    struct host *old;
    uint64_t start_ms;

    cluster_form(3);
    old = cluster_leader();
    cluster_isolate(old);
    start_ms = now_ms();
    SAYS(host_put(old, 1, 10), SDB_IN_DOUBT, "unknown");
    ck_assert_uint_le(now_ms() - start_ms, 5 * ELECTION_MS + 3 * HEARTBEAT_MS);
    SAYS(host_put(old, 2, 10), SDB_READONLY, "not committed");
    SAYS(host_barrier(old), SDB_TIMEOUT, "no quorum");
    put_range(3, 4, 10);
    sdb__netsim_heal(network);
    expect_range(old, 3, 4);
    ck_assert(!host_has(old, 1) && !host_has(old, 2));
}
END_TEST

/* In the first run the followers got the entry, and only their replies were lost. */
START_TEST(a_deposed_leader_learns_the_outcome)
{
    struct outcome write;
    struct host *old;
    uint64_t last;

    for (size_t i = 0; i < 3; i++) hosts[i].options.request_timeout_ms = 50 * ELECTION_MS;
    cluster_form(3);
    old = cluster_leader();
    last = status_of(old)->last_index;
    host_begin_put(old, 1, 10, &write);
    if (_i == 0)
        for (size_t i = 0; i < 3; i++) RUN_UNTIL(status_of(&hosts[i])->last_index > last);
    cluster_isolate(old);
    RUN_UNTIL(status_of(old)->role != NODE_LEADER);
    put_range(2, 3, 10);
    sdb__netsim_heal(network);
    IS(outcome_await(&write), _i == 0 ? SDB_OK : SDB_BUSY);
    expect_range(old, 2, 3);
    ck_assert(host_has(old, 1) == (_i == 0));
}
END_TEST

/*
 * A leader whose log lags a quorum's hands over by design. That cannot happen with two members
 * (the first run), or with three if the leader's log is fast (the second).
 */
START_TEST(a_slow_disk_causes_no_election)
{
    const size_t count = 2 + (size_t)_i;
    uint64_t term;

    for (size_t i = 0; i < count; i++) {
        hosts[i].options.request_timeout_ms = 100 * ELECTION_MS;
        hosts[i].options.chunk_bytes = MIB;
        hosts[i].options.disk_delay_ns = 4 * NET_MS * ELECTION_MS;
    }
    cluster_form(1);
    term = status_of(&hosts[0])->term;
    if (count == 3) hosts[0].node->log_worker.max_delay_ns = 0;
    for (size_t i = 1; i < count; i++) host_join(&hosts[i], &hosts[0]);
    RUN_UNTIL(cluster_voters(&hosts[0]) == count);
    put_range(0, 10, 10);
    for (size_t i = 0; i < count; i++) ck_assert_uint_eq(status_of(&hosts[i])->term, term);
}
END_TEST

START_TEST(a_leader_whose_disk_hangs_hands_over)
{
    struct host *old;

    cluster_form(3);
    old = cluster_leader();
    old->node->log_worker.max_delay_ns = 1000000 * NET_SECOND;
    IS(host_put(old, 1, 10), SDB_IN_DOUBT);
    RUN_UNTIL(status_of(old)->role != NODE_LEADER);
    put_range(2, 3, 10);
    expect_range(cluster_leader(), 1, 3);
}
END_TEST

START_TEST(a_large_transaction_is_atomic_across_a_restart)
{
    struct host *leader, *follower;
    struct outcome write;
    uint64_t applied;

    cluster_form(3);
    leader = cluster_leader();
    follower = cluster_other(leader);
    applied = status_of(leader)->applied_index;
    host_begin_put(leader, 1, (size_t)600 * KIB, &write);
    RUN_UNTIL(status_of(follower)->applied_index > applied + 10);
    host_kill(follower, node_seed);
    host_join(&hosts[3], leader);
    OK(outcome_await(&write));
    ck_assert_uint_gt(status_of(leader)->applied_index, applied + 150);
    OK(host_start(follower));
    expect_range(follower, 1, 2);
    expect_range(&hosts[3], 1, 2);
}
END_TEST

START_TEST(too_many_pending_bytes_are_refused)
{
    static struct outcome writes[40];
    unsigned refused = 0;

    hosts[0].options.max_pending_bytes = (uint64_t)20 * KIB;
    cluster_form(1);
    for (unsigned key = 0; key < 40; key++) host_begin_put(&hosts[0], key, KIB, &writes[key]);
    for (unsigned key = 0; key < 40; key++) {
        const sdb_status status = outcome_await(&writes[key]);

        ck_assert(status == SDB_OK || status == SDB_BUSY);
        refused += status == SDB_BUSY;
    }
    for (unsigned key = 0; key < 40; key++)
        ck_assert(host_has(&hosts[0], key) == (writes[key].status == SDB_OK));
    ck_assert(refused >= 15 && refused <= 25);
}
END_TEST

START_TEST(a_member_behind_the_compacted_log_resumes_its_snapshot)
{
    struct host *leader, *follower;
    uint64_t whole, first_part;

    cluster_form(3);
    leader = cluster_leader();
    follower = cluster_other(leader);
    host_stop(follower);
    sdb__netsim_run(network, 2 * NET_MS * ELECTION_MS);
    put_range(0, 60, 5000);
    ck_assert_uint_lt(status_of(leader)->log_bytes, 3 * leader->options.retained_log_bytes);
    whole = (uint64_t)60 * 5000;
    OK(host_start(follower));
    RUN_UNTIL(sdb__peer_stats(follower->transport)->bytes_received > whole * 3 / 4);
    first_part = sdb__peer_stats(follower->transport)->bytes_received;
    host_stop(follower);
    OK(host_start(follower));
    put_range(60, 62, 100);
    expect_range(follower, 0, 62);
    ck_assert_uint_eq(status_of(follower)->snapshots_received, 1);
    ck_assert_uint_lt(sdb__peer_stats(follower->transport)->bytes_received, first_part);
}
END_TEST

START_TEST(acknowledged_writes_survive_a_power_failure_everywhere)
{
    uint64_t random = node_seed;
    unsigned key = 0;

    cluster_form(3);
    for (unsigned round = 0; round < suite_count(6, 100); round++) {
        const unsigned end = key + 1 + (unsigned)random_below(&random, 30);

        put_range(key, end, 1500);
        key = end;
        for (size_t i = 0; i < 3; i++) host_kill(&hosts[i], round % 2 ? random_next(&random) : 0);
        for (size_t i = 0; i < 3; i++) OK(host_start(&hosts[i]));
        expect_range(&hosts[round % 3], 0, key);
    }
}
END_TEST

START_TEST(a_failing_disk_stops_only_its_node)
{
    struct host *old;

    cluster_form(3);
    put_range(0, 3, 100);
    old = cluster_leader();
    sdb__sim_set_faults(old->disk, _i ? &(struct sim_faults){.fail_full_at = 1}
                                      : &(struct sim_faults){.sync_error = 65536});
    IS(host_put(old, 3, 100), SDB_IN_DOUBT);
    ck_assert_int_eq(status_of(old)->state, NODE_FAILED);
    ck_assert_int_eq(status_of(old)->failure, _i ? SDB_FULL : SDB_IO);
    SAYS(host_barrier(old), SDB_READONLY, "cannot write the Raft log");
    ck_assert_int_lt(host_put(old, 4, 100), 0);
    put_range(3, 6, 100);
    host_stop(old);
    sdb__sim_set_faults(old->disk, &(struct sim_faults){0});
    OK(host_start(old));
    expect_range(old, 0, 6);
}
END_TEST

START_TEST(a_member_whose_database_fails_stops)
{
    struct host *failed;

    cluster_form(3);
    put_range(0, 3, 100);
    for (size_t i = 0; i < 3; i++) expect_range(&hosts[i], 0, 3);
    failed = _i ? cluster_other(cluster_leader()) : cluster_leader();
    /* The simulation does not run meanwhile, so the Raft log meets no failure. */
    sdb__sim_set_faults(failed->disk, &(struct sim_faults){.sync_error = 65536});
    IS(sdb_checkpoint(failed->db), SDB_IO);
    sdb__sim_set_faults(failed->disk, &(struct sim_faults){0});
    RUN_UNTIL(status_of(failed)->state == NODE_FAILED);
    ck_assert_int_eq(status_of(failed)->failure, SDB_IO);
    ck_assert_ptr_nonnull(strstr(status_of(failed)->error, "unusable after a failure"));
    put_range(3, 6, 100);
    host_stop(failed);
    OK(host_start(failed));
    expect_range(failed, 0, 6);
}
END_TEST

void add_write_cases(TCase *cases)
{
    tcase_add_test(cases, a_write_is_visible_everywhere_after_a_barrier);
    tcase_add_test(cases, concurrent_requests_share_syncs_and_rounds);
    tcase_add_test(cases, a_killed_leader_is_replaced_before_the_election_timeout);
    tcase_add_test(cases, without_a_quorum_requests_fail_in_bounded_time);
    tcase_add_loop_test(cases, a_deposed_leader_learns_the_outcome, 0, 2);
    tcase_add_loop_test(cases, a_slow_disk_causes_no_election, 0, 2);
    tcase_add_test(cases, a_leader_whose_disk_hangs_hands_over);
    tcase_add_test(cases, a_large_transaction_is_atomic_across_a_restart);
    tcase_add_test(cases, too_many_pending_bytes_are_refused);
    tcase_add_test(cases, a_member_behind_the_compacted_log_resumes_its_snapshot);
    tcase_add_test(cases, acknowledged_writes_survive_a_power_failure_everywhere);
    tcase_add_loop_test(cases, a_failing_disk_stops_only_its_node, 0, 2);
    tcase_add_loop_test(cases, a_member_whose_database_fails_stops, 0, 2);
}
