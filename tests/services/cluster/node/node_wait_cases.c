/* SPDX-License-Identifier: Apache-2.0 */
/* node_wait_cases.c: work that leaves the loop, because it would wait for the disk or a lock. */
#include "index/kv/core/database.h"
#include "services/cluster/node/node_state.h"
#include "tests/services/cluster/node/node_cases.h"

enum { BACKLOG_KEYS = 40, BACKUP_ID = 77 };

static void hang_reads(struct host *host)
{
    host->node->read_worker.max_delay_ns = 1000000000 * NET_SECOND;
}

static void resume_reads(struct host *host)
{
    host->node->read_worker.max_delay_ns = 0;
    sdb__timer_start(host->loop, &host->node->read_worker.timer, 0);
}

/* Stops host 2, and commits more than the core caches. Returns the first of those indexes. */
static uint64_t leave_a_follower_behind(void)
{
    uint64_t first;

    for (size_t i = 0; i < 3; i++) {
        hosts[i].options.retained_log_bytes = MIB;
        hosts[i].options.segment_bytes = 8192;
    }
    cluster_form(3);
    ck_assert(cluster_leader() == &hosts[0]);
    host_stop(&hosts[2]);
    first = status_of(&hosts[0])->last_index + 1;
    for (unsigned key = 0; key < BACKLOG_KEYS; key++) MUST(host_put(&hosts[0], key, 500));
    return first;
}

START_TEST(commits_pass_a_follower_that_waits_for_the_disk)
{
    (void)leave_a_follower_behind();
    hang_reads(&hosts[0]);
    OK(host_start(&hosts[2]));
    RUN_UNTIL(hosts[0].node->read_worker.first != NULL);
    sdb__netsim_run(network, 5 * NET_SECOND);
    OK(host_put(&hosts[0], BACKLOG_KEYS, 10));
    ck_assert(!host_has(&hosts[2], BACKLOG_KEYS - 1));
    resume_reads(&hosts[0]);
    RUN_UNTIL(host_has(&hosts[2], BACKLOG_KEYS));
    for (unsigned key = 0; key < BACKLOG_KEYS; key++) ck_assert(host_has(&hosts[2], key));
    ck_assert_uint_eq(status_of(&hosts[2])->snapshots_received, 0);
    sdb__netsim_run(network, 5 * NET_SECOND);
    for (size_t i = 0; i < NODE_MAX_WINDOWS; i++)
        ck_assert_ptr_null(hosts[0].node->windows[i].items.data);
}
END_TEST

START_TEST(an_unreadable_log_fails_a_backup_and_stops_a_leader)
{
    const uint64_t first = leave_a_follower_behind();
    struct raft_node *node = hosts[0].node;
    sdb_raft_entry entry;

    IS(sdb__node_export_entry(node, BACKUP_ID, first + 20, &entry), SDB_BUSY);
    RUN_UNTIL(!node->read_worker.first);
    for (uint64_t index = first + 22; index >= first + 20; index--) {
        OK(sdb__node_export_entry(node, BACKUP_ID, index, &entry));
        ck_assert(entry.index == index && entry.data.size > 500);
    }
    sdb__sim_set_faults(hosts[0].disk, &(struct sim_faults){.read_error = 65536});
    IS(sdb__node_export_entry(node, BACKUP_ID, first, &entry), SDB_BUSY);
    RUN_UNTIL(!node->read_worker.first);
    IS(sdb__node_export_entry(node, BACKUP_ID, first, &entry), SDB_IO);
    ck_assert_int_eq(node->status.state, NODE_RUNNING);
    OK(host_start(&hosts[2]));
    RUN_UNTIL(node->status.state == NODE_FAILED);
    ck_assert_ptr_nonnull(strstr(node->status.error, "cannot read Raft log entry"));
}
END_TEST

START_TEST(a_window_does_not_return_a_replaced_entry)
{
    struct host *old = &hosts[0];
    struct outcome lost;
    sdb_raft_entry entry;
    uint64_t index, term;

    cluster_form(3);
    cluster_isolate(old);
    index = status_of(old)->last_index + 1;
    host_begin_put(old, 1, 10, &lost);
    RUN_UNTIL(node_core(old->node).durable_index == index);
    RUN_UNTIL(sdb__node_fetch_entry(old->node, BACKUP_ID, index, &entry) == SDB_OK);
    term = entry.term;
    RUN_UNTIL(status_of(&hosts[1])->commit_index >= index);
    sdb__netsim_heal(network);
    RUN_UNTIL(lost.is_done && status_of(old)->applied_index >= index);
    RUN_UNTIL(sdb__node_fetch_entry(old->node, BACKUP_ID, index, &entry) == SDB_OK);
    ck_assert_uint_gt(entry.term, term);
}
END_TEST

START_TEST(a_spooled_commit_can_be_dropped_during_its_read)
{
    struct host *old = &hosts[0];
    struct outcome write;

    cluster_form(3);
    hang_reads(old);
    host_begin_put(old, 1, (size_t)100 * KIB, &write);
    RUN_UNTIL(old->node->spool_reader.job.is_active);
    cluster_isolate(old);
    RUN_UNTIL(!old->node->shared.first);
    resume_reads(old);
    RUN_UNTIL(sdb__node_spool_bytes(&old->node->shared.spool) == 0);
    ck_assert_int_ne(outcome_await(&write), SDB_OK);
    ck_assert_int_eq(status_of(old)->state, NODE_RUNNING);
}
END_TEST

/* The loop runs on this thread, so it would deadlock if it took the lock. */
START_TEST(a_commit_waits_for_the_worker_and_not_on_the_loop)
{
    struct host *leader = &hosts[0];
    struct node_worker *worker;
    struct outcome write;

    cluster_form(3);
    sdb__netsim_run(network, NET_SECOND);
    OK(host_put(leader, 0, 10));
    sdb__netsim_run(network, NET_SECOND);
    worker = &leader->node->apply_worker;
    const uint64_t usual_delay_ns = worker->max_delay_ns;

    worker->max_delay_ns = 1000000000 * NET_SECOND;
    ck_assert_int_eq(pthread_mutex_lock(&leader->db->commit_lock), 0);
    host_begin_put(leader, 2, 10, &write);
    sdb__netsim_run(network, 10 * NET_MS);
    ck_assert_int_eq(pthread_mutex_unlock(&leader->db->commit_lock), 0);
    ck_assert(!write.is_done && !host_has(leader, 2));
    if (_i) IS(outcome_await(&write), SDB_BUSY); /* the worker stays away for too long */
    worker->max_delay_ns = usual_delay_ns;
    sdb__timer_start(leader->loop, &worker->timer, 0);
    if (_i) OK(host_put(leader, 3, 10));
    else OK(outcome_await(&write));
    ck_assert(host_has(leader, 2) == !_i);
}
END_TEST

static sdb_status await_quorum_check(struct host *host)
{
    struct outcome check;

    sdb__node_check_quorum(host->node, outcome_begin(&check));
    return outcome_await(&check);
}

/* The runs end with an apply that hangs, and with a lost quorum. */
START_TEST(only_a_leader_checks_its_quorum_during_an_apply)
{
    static struct outcome write, read, follower_check; /* they may end with the fixture */
    struct host *leader = &hosts[0], *follower = &hosts[1];

    cluster_form(3);
    sdb__netsim_run(network, NET_SECOND);
    OK(await_quorum_check(follower));
    host_begin_put(leader, 1, 10, &write); /* the worker proposes it, and then hangs */
    leader->node->apply_worker.max_delay_ns = 1000000000 * NET_SECOND;
    follower->node->apply_worker.max_delay_ns = 1000000000 * NET_SECOND;
    RUN_UNTIL(leader->node->apply.job.is_active);
    sdb__node_read_barrier(leader->node, outcome_begin(&read));
    sdb__node_check_quorum(follower->node, outcome_begin(&follower_check));
    OK(await_quorum_check(leader));
    ck_assert(!write.is_done && !read.is_done);
    if (_i == 0) IS(outcome_await(&read), SDB_TIMEOUT);
    else cluster_isolate(leader);
    IS(await_quorum_check(leader), SDB_TIMEOUT);
    IS(outcome_await(&follower_check), SDB_TIMEOUT);
}
END_TEST

static uint64_t leader_wall_ms(void)
{
    return 1000000;
}

static uint64_t follower_wall_ms;

static uint64_t read_follower_wall(void)
{
    return follower_wall_ms;
}

/* The follower's wall clock is a minute behind the leader's, or ahead of it. */
START_TEST(a_barrier_gives_a_follower_the_leaders_expiry_clock)
{
    struct expiry_hold hold = {0};

    cluster_form(3);
    struct host *leader = cluster_leader(), *follower = cluster_other(leader);
    struct expiry_clock *clock = &follower->db->expiry;

    follower_wall_ms = _i ? 940000 : 1060000;
    sdb__db_set_clock(leader->db, leader_wall_ms);
    sdb__db_set_clock(follower->db, read_follower_wall);
    leader->db->has_deadlines = true;
    sdb__expiry_hold(&leader->db->expiry, &hold, 997000, UINT64_MAX);
    ck_assert_uint_eq(sdb__expiry_now_ms(clock), follower_wall_ms);
    OK(host_barrier(follower));
    ck_assert_uint_eq(sdb__expiry_now_ms(clock), 997000);
    sdb__expiry_release(&leader->db->expiry, &hold);
    OK(host_barrier(follower));
    ck_assert_uint_eq(sdb__expiry_now_ms(clock), 1000000);
    ck_assert_uint_eq(sdb__expiry_remaining_ms(clock, 1000300), 300);
    follower_wall_ms += 1000; /* stale reads do not stay at that time */
    ck_assert_uint_eq(sdb__expiry_now_ms(clock), follower_wall_ms);
}
END_TEST

static uint64_t wall_ms;

static uint64_t read_wall_clock(void)
{
    return wall_ms;
}

/* The follower applies the index of the leader's reply in time, or after its read has timed out. */
START_TEST(a_follower_takes_the_leaders_time_only_for_a_read_that_waits)
{
    static struct outcome read; /* it may end with the fixture */
    struct host *leader = &hosts[0], *follower = &hosts[1];
    const uint64_t asked_ms = wall_ms = 1700000000000;

    cluster_form(3);
    sdb__netsim_run(network, NET_SECOND);
    struct node_worker *worker = &follower->node->apply_worker;

    sdb__db_set_clock(leader->db, read_wall_clock);
    sdb__db_set_clock(follower->db, read_wall_clock);
    atomic_store(&leader->db->has_deadlines, true);
    worker->max_delay_ns = 1000000000 * NET_SECOND;
    OK(host_put(leader, 1, 10));
    sdb__node_read_barrier(follower->node, outcome_begin(&read));
    RUN_UNTIL(follower->node->oldest_time.time_ms == asked_ms);
    if (_i) IS(outcome_await(&read), SDB_TIMEOUT);
    wall_ms += 20000;
    worker->max_delay_ns = 0;
    sdb__timer_start(follower->loop, &worker->timer, 0);
    sdb__netsim_run(network, NET_SECOND);
    ck_assert(read.is_done && host_has(follower, 1));
    ck_assert_uint_eq(sdb__expiry_now_ms(&follower->db->expiry), _i ? wall_ms : asked_ms);
}
END_TEST

void add_wait_cases(TCase *cases)
{
    tcase_add_loop_test(cases, a_barrier_gives_a_follower_the_leaders_expiry_clock, 0, 2);
    tcase_add_loop_test(cases, a_follower_takes_the_leaders_time_only_for_a_read_that_waits, 0, 2);
    tcase_add_loop_test(cases, only_a_leader_checks_its_quorum_during_an_apply, 0, 2);
    tcase_add_test(cases, commits_pass_a_follower_that_waits_for_the_disk);
    tcase_add_test(cases, an_unreadable_log_fails_a_backup_and_stops_a_leader);
    tcase_add_test(cases, a_window_does_not_return_a_replaced_entry);
    tcase_add_test(cases, a_spooled_commit_can_be_dropped_during_its_read);
    tcase_add_loop_test(cases, a_commit_waits_for_the_worker_and_not_on_the_loop, 0, 2);
}
