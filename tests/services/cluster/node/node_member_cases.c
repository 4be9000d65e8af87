/* SPDX-License-Identifier: Apache-2.0 */
/* node_member_cases.c: joining, moving, leaving, leadership transfer and forced recovery. */
#include "engine/base/status.h"
#include "tests/services/cluster/node/node_cases.h"

static sdb_status remove_member(struct host *leader, uint64_t id)
{
    struct outcome outcome;

    sdb__node_remove_member(leader->node, id, outcome_begin(&outcome));
    return outcome_await(&outcome);
}

static sdb_status transfer(struct host *leader, uint64_t id)
{
    struct outcome outcome;

    sdb__node_transfer(leader->node, id, outcome_begin(&outcome));
    return outcome_await(&outcome);
}

static const struct node_member *seen_by(struct host *observer, uint64_t id)
{
    size_t count = 0;

    (void)sdb__node_members(observer->node, &count);
    return sdb__node_member(observer->node, id);
}

static void expect_failure(struct host *host, enum node_state state, const char *words)
{
    RUN_UNTIL(status_of(host)->state == state);
    ck_assert_msg(strstr(status_of(host)->error, words), "%s", status_of(host)->error);
    sdb__netsim_run(network, NET_MS);
}

static void delete_log(struct host *host)
{
    OK(sdb__io_rename(host->disk, HOST_PATH "-raft/manifest", "manifest"));
    for (unsigned number = 1; number < 20; number++) {
        char path[64];

        (void)snprintf(path, sizeof path, HOST_PATH "-raft/%08x.log", number);
        ck_assert_int_ge(sdb__io_remove(host->disk, path), 0);
    }
}

START_TEST(existing_data_reaches_a_node_that_joins_through_a_follower)
{
    host_open_database(&hosts[0]);
    kv_put_text(kv_keyspace(hosts[0].db, "old"), "key", "value");
    cluster_form(2);
    host_join(&hosts[2], cluster_other(cluster_leader()));
    ck_assert_int_eq(status_of(&hosts[2])->state, NODE_JOINING);
    SAYS(host_barrier(&hosts[2]), SDB_READONLY, "not joined");
    RUN_UNTIL(status_of(&hosts[2])->role == NODE_FOLLOWER);
    kv_expect(kv_keyspace(hosts[2].db, "old"), "key", "value");
    ck_assert_uint_eq(status_of(&hosts[2])->cluster_id, status_of(&hosts[0])->cluster_id);
}
END_TEST

START_TEST(a_restart_needs_no_options_and_keeps_the_ids)
{
    struct node_status before;

    SAYS(host_start(&hosts[0]), SDB_INVALID, "not a member");
    cluster_form(3);
    before = *status_of(&hosts[1]);
    for (size_t i = 0; i < 3; i++) {
        host_stop(&hosts[i]);
        hosts[i].options.bootstrap = false;
        hosts[i].options.join_count = 0;
    }
    host_open_database(&hosts[1]);
    ck_assert(sdb__node_exists(hosts[1].db));
    IS(sdb_put(NULL, host_keyspace(&hosts[1]), TEXT("a"), TEXT("b")), SDB_READONLY);
    for (size_t i = 0; i < 3; i++) OK(host_start(&hosts[i]));
    OK(host_put(cluster_leader(), 1, 10));
    ck_assert_uint_eq(status_of(&hosts[1])->id, before.id);
    ck_assert_uint_eq(status_of(&hosts[1])->cluster_id, before.cluster_id);
}
END_TEST

START_TEST(a_file_with_other_data_is_refused_and_unchanged)
{
    cluster_form(1);
    host_open_database(&hosts[1]);
    kv_put_text(kv_keyspace(hosts[1].db, "mine"), "key", "value");
    hosts[1].options.join = &hosts[0].address;
    hosts[1].options.join_count = 1;
    SAYS(host_start(&hosts[1]), SDB_INVALID, "holds data");
    host_open_database(&hosts[1]);
    kv_put_text(kv_keyspace(hosts[1].db, "mine"), "still", "writable");

    hosts[1].options.join_count = 0;
    hosts[1].options.bootstrap = true;
    OK(host_start(&hosts[1]));
    host_stop(&hosts[1]);
    delete_log(&hosts[1]);
    SAYS(host_start(&hosts[1]), SDB_INVALID, "is missing");
    host_join(&hosts[1], &hosts[0]);
    expect_failure(&hosts[1], NODE_FAILED, "holds the data of cluster");
    kv_expect(kv_keyspace(hosts[1].db, "mine"), "key", "value");
}
END_TEST

START_TEST(a_failed_join_leaves_an_ordinary_file)
{
    hosts[1].options.join_timeout_ms = 300;
    host_join(&hosts[1], &hosts[0]);
    expect_failure(&hosts[1], NODE_FAILED, "could not join the cluster within 300 ms");
    ck_assert(!sdb__node_exists(hosts[1].db));
    kv_put_text(kv_keyspace(hosts[1].db, "mine"), "key", "value");
}
END_TEST

static size_t close_without_answer(void *stream, uint8_t *data, size_t size)
{
    (void)data;
    sdb__stream_close(stream);
    return size;
}

static void accept_and_count(void *count, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {.data = close_without_answer};

    ++*(unsigned *)count;
    sdb__stream_set_handler(stream, &handler, stream);
}

START_TEST(a_join_ends_only_if_the_seed_keeps_closing_without_an_answer)
{
    const bool keeps_closing = _i;
    struct { unsigned count; } accepted = {0}; /* clang warns of a loop on a plain variable */
    const struct net_listen_options options = {hosts[0].address, .accepted = accept_and_count,
                                               .context = &accepted.count};
    struct net_listener *listener;
    struct net_loop *loop;

    OK(sdb__netsim_add_host(network, NULL, &hosts[0].address, &loop));
    OK(sdb__listener_open(loop, &options, &listener));
    host_join(&hosts[1], &hosts[0]);
    RUN_UNTIL(accepted.count == 2);
    if (keeps_closing) expect_failure(&hosts[1], NODE_FAILED, "without an answer");
    sdb__loop_free(loop);
    if (keeps_closing) return;
    cluster_form(1);
    RUN_UNTIL(status_of(&hosts[1])->state == NODE_RUNNING);
}
END_TEST

START_TEST(a_log_without_its_database_is_refused)
{
    cluster_form(1);
    host_stop(&hosts[0]);
    OK(sdb__io_remove(hosts[0].disk, HOST_PATH));
    SAYS(host_start(&hosts[0]), SDB_INVALID, "is new, or older than its Raft log");
}
END_TEST

START_TEST(a_permanent_learner_reads_and_never_votes)
{
    struct host *learner = &hosts[1];

    cluster_form(1);
    learner->options.is_learner = true;
    host_join(learner, &hosts[0]);
    RUN_UNTIL(status_of(learner)->state == NODE_RUNNING);
    host_stop(learner);
    OK(host_put(&hosts[0], 1, 10));
    learner->options.is_learner = false;
    learner->client_address = "second";
    OK(host_start(learner));
    sdb__netsim_run(network, 3 * NET_MS * ELECTION_MS);
    OK(host_barrier(learner));
    ck_assert(host_has(learner, 1));
    ck_assert_int_eq(status_of(learner)->role, NODE_LEARNER);
    SAYS(transfer(&hosts[0], status_of(learner)->id), SDB_INVALID, "is a learner");
    SAYS(remove_member(&hosts[0], status_of(&hosts[0])->id), SDB_INVALID, "last voter");
}
END_TEST

START_TEST(all_members_may_move_at_once)
{
    cluster_form(3);
    for (size_t i = 0; i < 3; i++) {
        host_stop(&hosts[i]);
        hosts[i].address.ip[2] = 9;
        hosts[i].client_address = "second";
    }
    OK(host_start(&hosts[0]));
    for (size_t i = 1; i < 3; i++) host_join(&hosts[i], &hosts[0]);
    for (size_t i = 0; i < 9; i++) {
        const uint64_t id = status_of(&hosts[i % 3])->id;

        RUN_UNTIL(strcmp(seen_by(&hosts[i / 3], id)->client_address, "second") == 0);
        ck_assert_int_eq(seen_by(&hosts[i / 3], id)->peer.address.ip[2], 9);
    }
    for (size_t i = 0; i < 3; i++) host_kill(&hosts[i], 0);
    for (size_t i = 1; i < 3; i++) OK(host_start(&hosts[i]));
    OK(host_put(cluster_leader(), 1, 10));
}
END_TEST

START_TEST(every_member_reports_roles_and_lag)
{
    struct host *leader, *follower = &hosts[1];
    uint64_t stopped;

    cluster_form(3);
    leader = cluster_leader();
    stopped = status_of(&hosts[2])->id;
    sdb__netsim_run(network, NET_MS * ELECTION_MS);
    host_stop(&hosts[2]);
    for (unsigned key = 0; key < 5; key++) OK(host_put(leader, key, 10));
    sdb__netsim_run(network, 2 * NET_MS * ELECTION_MS);
    ck_assert_uint_eq(seen_by(follower, stopped)->lag, 5);
    ck_assert(!seen_by(follower, stopped)->is_reachable);
    ck_assert(seen_by(follower, status_of(leader)->id)->is_reachable);
    ck_assert_uint_eq(seen_by(leader, status_of(follower)->id)->lag, 0);
    ck_assert_str_eq(sdb__node_role_name(status_of(follower)->role), "follower");
    SAYS(remove_member(leader, status_of(follower)->id), SDB_INVALID, "would lose the quorum");
    SAYS(transfer(leader, stopped), SDB_INVALID, "not reachable");
    SAYS(remove_member(leader, 12345), SDB_NOTFOUND, "no member");
    SAYS(remove_member(follower, stopped), SDB_READONLY, "not the leader");
}
END_TEST

/* In turn: a follower, a follower that is down, and the leader. */
START_TEST(a_removed_member_says_so_and_may_join_again)
{
    struct host *leader, *removed;
    uint64_t id;

    cluster_form(3);
    leader = cluster_leader();
    removed = _i == 2 ? leader : cluster_other(leader);
    id = status_of(removed)->id;
    if (_i == 1) host_stop(removed);
    OK(remove_member(leader, id));
    if (_i == 1) {
        sdb__netsim_run(network, 10 * NET_MS * ELECTION_MS);
        OK(host_start(removed));
    }
    expect_failure(removed, NODE_REMOVED, "was removed from cluster");
    OK(host_put(cluster_leader(), 1, 10));
    host_stop(removed);
    SAYS(host_start(removed), SDB_INVALID, "was removed from cluster");
    delete_log(removed);
    host_join(removed, cluster_leader());
    RUN_UNTIL(cluster_voters(removed) == 3);
    ck_assert(status_of(removed)->id != id && host_has(removed, 1));
}
END_TEST

START_TEST(a_removed_member_hears_it_from_a_new_node_at_its_seed)
{
    uint64_t id;

    cluster_form(3);
    id = status_of(&hosts[2])->id;
    host_stop(&hosts[2]);
    OK(remove_member(cluster_leader(), id));
    for (size_t i = 0; i < 2; i++) { /* all members that it knows get new ids */
        OK(remove_member(cluster_leader(), status_of(&hosts[i])->id));
        expect_failure(&hosts[i], NODE_REMOVED, "was removed from cluster");
        host_stop(&hosts[i]);
        delete_log(&hosts[i]);
        hosts[i].options.bootstrap = false;
        host_join(&hosts[i], cluster_leader());
        RUN_UNTIL(cluster_voters(&hosts[i]) == 2);
    }
    hosts[2].seed = hosts[0].address;
    OK(host_start(&hosts[2]));
    expect_failure(&hosts[2], NODE_REMOVED, "was removed from cluster");
}
END_TEST

START_TEST(the_last_member_restarts_after_a_removal)
{
    cluster_form(2);
    OK(remove_member(&hosts[0], status_of(&hosts[1])->id));
    host_kill(&hosts[0], 0);
    host_stop(&hosts[1]);
    OK(host_start(&hosts[0]));
    OK(host_put(cluster_leader(), 1, 10));
}
END_TEST

static sdb_status keep_two_members(void *unused)
{
    size_t count = 0;

    (void)unused;
    (void)sdb__node_members(hosts[0].node, &count);
    return count > 2 ? SDB_OK : FAIL(SDB_CONSTRAINT, "two members must stay");
}

START_TEST(the_condition_of_a_removal_sees_the_removal_before_it)
{
    struct outcome removals[2];

    cluster_form(3);
    sdb__netsim_run(network, NET_MS * ELECTION_MS);
    for (unsigned i = 0; i < 2; i++)
        sdb__node_remove_member_if(hosts[0].node, status_of(&hosts[1 + i])->id, keep_two_members,
                                   outcome_begin(&removals[i]));
    OK(outcome_await(&removals[0]));
    ck_assert_int_eq(outcome_await(&removals[1]), SDB_CONSTRAINT);
    OK(host_put(&hosts[0], 1, 10));
}
END_TEST

START_TEST(a_leader_that_removed_itself_stays_until_its_successor_knows)
{
    struct outcome removal;
    uint64_t last;

    cluster_form(2);
    sdb__netsim_run(network, NET_MS * ELECTION_MS);
    last = status_of(&hosts[0])->last_index;
    sdb__node_remove_member(hosts[0].node, status_of(&hosts[0])->id, outcome_begin(&removal));
    RUN_UNTIL(status_of(&hosts[0])->commit_index > last);
    host_kill(&hosts[1], 0);
    OK(outcome_await(&removal));
    host_kill(&hosts[0], 0);
    OK(host_start(&hosts[0]));
    OK(host_start(&hosts[1]));
    expect_failure(&hosts[0], NODE_REMOVED, "was removed from cluster");
    OK(host_put(cluster_leader(), 1, 10));
}
END_TEST

START_TEST(a_member_that_lost_its_disk_is_replaced)
{
    uint64_t id;

    cluster_form(3);
    OK(host_put(cluster_leader(), 1, 10));
    id = status_of(&hosts[2])->id;
    host_replace_disk(&hosts[2]);
    OK(host_start(&hosts[2]));
    RUN_UNTIL(status_of(&hosts[2])->role == NODE_FOLLOWER);
    ck_assert(cluster_voters(&hosts[2]) == 3 && !seen_by(&hosts[2], id) && host_has(&hosts[2], 1));
}
END_TEST

START_TEST(a_transfer_commits_the_writes_before_it)
{
    struct outcome writes[10];
    struct host *old, *next;

    cluster_form(3);
    old = cluster_leader();
    next = cluster_other(old);
    OK(transfer(old, status_of(old)->id));
    for (unsigned key = 0; key < 10; key++) host_begin_put(old, key, 6000, &writes[key]);
    OK(transfer(old, status_of(next)->id));
    for (unsigned key = 0; key < 10; key++) OK(outcome_await(&writes[key]));
    ck_assert_ptr_eq(cluster_leader(), next);
    OK(transfer(next, 0));
    ck_assert_ptr_ne(cluster_leader(), next);
}
END_TEST

/* The power fails at every few steps of the recovery, which is then repeated. */
START_TEST(a_survivor_forces_a_new_cluster)
{
    struct host *survivor = &hosts[1], *stale = &hosts[2];
    uint64_t old_cluster;

    cluster_form(3);
    host_stop(stale);
    for (unsigned key = 0; key < 5; key++) OK(host_put(&hosts[0], key, 10));
    old_cluster = status_of(survivor)->cluster_id;
    host_kill(survivor, 0);
    host_replace_disk(&hosts[0]);
    survivor->options.force_new_cluster = true;
    for (uint64_t steps = 1;; steps += 3) {
        host_open_database(survivor);
        sdb__sim_power_off_at(survivor->disk, sdb__sim_steps(survivor->disk) + steps);
        if (host_start(survivor) == SDB_OK) break;
        host_kill(survivor, steps);
    }
    host_kill(survivor, 0);
    survivor->options.force_new_cluster = false;
    OK(host_start(survivor));
    OK(host_start(stale));
    OK(host_put(cluster_leader(), 5, 10));
    ck_assert_uint_ne(status_of(survivor)->cluster_id, old_cluster);
    host_join(&hosts[0], survivor);
    RUN_UNTIL(cluster_voters(&hosts[0]) == 2);
    for (unsigned key = 0; key <= 5; key++) ck_assert(host_has(&hosts[0], key));
    ck_assert(!status_of(stale)->leader && !host_has(stale, 0));
}
END_TEST

/* A bootstrap, and then a join, that lose power at every few steps. */
START_TEST(an_interrupted_start_can_be_repeated)
{
    struct host *host = &hosts[_i];

    if (_i) cluster_form(1);
    host->options.bootstrap = !_i;
    host->options.is_learner = _i;
    host->options.join = &hosts[0].address;
    host->options.join_count = (size_t)_i;
    host->options.chunk_bytes = hosts[0].options.chunk_bytes;
    for (uint64_t steps = 1, is_off = true; is_off; steps += suite_count(5, 1)) {
        host_replace_disk(host);
        host_open_database(host);
        sdb__sim_power_off_at(host->disk, sdb__sim_steps(host->disk) + steps);
        if (host_start(host) == SDB_OK) RUN_UNTIL(status_of(host)->state != NODE_JOINING);
        is_off = sdb__sim_is_off(host->disk);
        host_kill(host, steps);
        OK(host_start(host));
        RUN_UNTIL(status_of(host)->state != NODE_JOINING && status_of(host)->leader);
        OK(host_barrier(host));
    }
}
END_TEST

void add_member_cases(TCase *cases)
{
    tcase_add_test(cases, existing_data_reaches_a_node_that_joins_through_a_follower);
    tcase_add_test(cases, a_restart_needs_no_options_and_keeps_the_ids);
    tcase_add_test(cases, a_file_with_other_data_is_refused_and_unchanged);
    tcase_add_test(cases, a_failed_join_leaves_an_ordinary_file);
    tcase_add_loop_test(cases, a_join_ends_only_if_the_seed_keeps_closing_without_an_answer, 0, 2);
    tcase_add_test(cases, a_log_without_its_database_is_refused);
    tcase_add_test(cases, a_permanent_learner_reads_and_never_votes);
    tcase_add_test(cases, all_members_may_move_at_once);
    tcase_add_test(cases, every_member_reports_roles_and_lag);
    tcase_add_loop_test(cases, a_removed_member_says_so_and_may_join_again, 0, 3);
    tcase_add_test(cases, a_removed_member_hears_it_from_a_new_node_at_its_seed);
    tcase_add_test(cases, the_last_member_restarts_after_a_removal);
    tcase_add_test(cases, a_leader_that_removed_itself_stays_until_its_successor_knows);
    tcase_add_test(cases, the_condition_of_a_removal_sees_the_removal_before_it);
    tcase_add_test(cases, a_member_that_lost_its_disk_is_replaced);
    tcase_add_test(cases, a_transfer_commits_the_writes_before_it);
    tcase_add_test(cases, a_survivor_forces_a_new_cluster);
    tcase_add_loop_test(cases, an_interrupted_start_can_be_repeated, 0, 2);
}
