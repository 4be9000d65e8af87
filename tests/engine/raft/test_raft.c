/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_raft.c: the promises of sdb/raft.h that random runs do not check: costs, failover time,
 * errors, and rare orders of events. Safety under faults is the subject of
 * tests/services/cluster/sim.
 */
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/engine/raft/raft_fixture.h"

static struct group group;
static const uint8_t payload[1000];
static const sdb_slice no_context;

static sdb_raft *core(uint64_t id)
{
    return group.nodes[id].raft;
}

static sdb_status propose(uint64_t id, size_t size)
{
    return sdb_raft_propose(core(id), (sdb_slice){payload, size}, NULL);
}

static sdb_status change(uint64_t id, unsigned roles)
{
    return sdb_raft_change(core(group_leader(&group)), &(sdb_raft_member){id, roles}, 1, no_context,
                           NULL);
}

static void close_group(void)
{
    group_close(&group);
    group = (struct group){0};
}

START_TEST(proposals_between_polls_share_a_write_and_a_message)
{
    group_open(&group, 3, NULL);
    for (int i = 0; i < 1000; i++) ck_assert_int_eq(propose(1, 100), SDB_OK);
    group_settle(&group);
    for (uint64_t id = 1; id <= 3; id++) {
        ck_assert_uint_eq(group_info(&group, id).applied, 1002);
        ck_assert_uint_eq(group.nodes[id].writes, 1);
    }
    ck_assert_uint_eq(group.nodes[1].sent[SDB_RAFT_APPEND], 4); /* entries and commit, for each */
    ck_assert_uint_eq(group.nodes[2].sent[SDB_RAFT_APPEND_REPLY], 1);
}
END_TEST

START_TEST(reads_share_a_round_and_write_nothing)
{
    group_open(&group, 3, NULL);
    for (int i = 0; i < 1000; i++) {
        sdb_raft_read(core(1));
        sdb_raft_read(core(2));
    }
    group_poll(&group, 2);
    group_settle(&group);
    ck_assert_uint_eq(group.nodes[1].read_ticket, 1000);
    ck_assert_uint_eq(group.nodes[2].read_ticket, 1000);
    ck_assert_uint_eq(group.nodes[2].sent[SDB_RAFT_READ], 1);
    ck_assert_uint_eq(group.nodes[1].sent[SDB_RAFT_HEARTBEAT], 2);
    ck_assert_uint_eq(group.nodes[1].writes + group.nodes[2].writes, 0);
}
END_TEST

START_TEST(a_leader_without_a_quorum_serves_no_read_and_steps_down)
{
    group_open(&group, 3, NULL);
    group.nodes[1].is_cut = true;
    sdb_raft_read(core(1));
    group_run(&group, 3 * (uint64_t)ELECTION_MS);
    ck_assert_uint_eq(group.nodes[1].read_ticket, 0);
    ck_assert_int_eq(propose(1, 1), SDB_READONLY);
    ck_assert_uint_eq(group_info(&group, 1).term, 2); /* pre-vote has kept its term down */
    group.nodes[1].is_cut = false;
    group_run(&group, 2 * (uint64_t)HEARTBEAT_MS);
    ck_assert_uint_eq(group.nodes[1].read_ticket, 1);
}
END_TEST

START_TEST(slow_disks_delay_commits_but_not_reads_or_heartbeats)
{
    group_open(&group, 3, NULL);
    group.nodes[1].disk_is_slow = group.nodes[2].disk_is_slow = true;
    ck_assert_int_eq(propose(1, 1), SDB_OK);
    sdb_raft_read(core(1));
    group_run(&group, 5 * (uint64_t)ELECTION_MS);
    ck_assert_uint_eq(group_leader(&group), 1);
    ck_assert_uint_eq(group.nodes[1].read_ticket, 1);
    ck_assert_uint_eq(group_info(&group, 1).commit, 2);
    group.nodes[2].disk_is_slow = false;
    group_settle(&group);
    ck_assert_uint_eq(group_info(&group, 2).applied, 3);
    ck_assert_uint_eq(group_info(&group, 1).applied, 2);
}
END_TEST

START_TEST(a_leader_whose_disk_hangs_hands_over)
{
    group_open(&group, 3, NULL);
    group.nodes[1].disk_is_slow = true;
    ck_assert_int_eq(propose(1, 1), SDB_OK);
    group_run(&group, ELECTION_MS);
    ck_assert_uint_eq(group_leader(&group), 1);
    group_run(&group, ELECTION_MS);
    ck_assert_uint_gt(group_leader(&group), 1);
    ck_assert_uint_eq(group_info(&group, 2).applied, 4);
}
END_TEST

START_TEST(a_candidate_leads_only_after_its_term_is_durable)
{
    group_start(&group, 3, NULL);
    group.nodes[1].disk_is_slow = true;
    sdb_raft_campaign(core(1), 0);
    group_settle(&group);
    ck_assert_uint_eq(group_info(&group, 2).vote + group_info(&group, 3).vote, 2);
    ck_assert_uint_eq(group_leader(&group), 0);
    group.nodes[1].disk_is_slow = false;
    group_settle(&group);
    ck_assert_uint_eq(group_leader(&group), 1);
}
END_TEST

/* The followers learn of the failure at different times, and either may have the longer log. */
START_TEST(a_reported_failure_is_repaired_by_one_early_election)
{
    uint64_t round = (uint64_t)_i;
    uint64_t first = 2 + round % 2, behind = 2 + round / 2 % 3, lag_ms = 7 * (round / 6);

    group_open(&group, 3, &(sdb_raft_options){.seed = round});
    group.nodes[behind].is_cut = true;
    ck_assert_int_eq(propose(1, 1), SDB_OK);
    group_settle(&group);
    group.nodes[behind].is_cut = false;
    group.nodes[1].is_cut = true;
    sdb_raft_peer_down(core(first), group.now_ms, 1);
    group_run(&group, lag_ms);
    sdb_raft_peer_down(core(5 - first), group.now_ms, 1);
    group_run(&group, HEARTBEAT_MS / 4);
    ck_assert_uint_ne(group_leader(&group), 0);
    ck_assert_uint_eq(group_info(&group, group_leader(&group)).term, 3);
    ck_assert_uint_eq(group_info(&group, group_leader(&group)).applied, 4);
}
END_TEST

START_TEST(a_false_report_of_failure_changes_nothing)
{
    group_open(&group, 3, NULL);
    sdb_raft_peer_down(core(2), 0, 1);
    sdb_raft_peer_down(core(1), 0, 2);
    group_run(&group, 3 * (uint64_t)ELECTION_MS);
    ck_assert_uint_gt(group.nodes[2].sent[SDB_RAFT_PRE_VOTE], 0);
    ck_assert_uint_eq(group_info(&group, 2).leader, 1);
    ck_assert_uint_eq(group_info(&group, 1).term, 2);
}
END_TEST

START_TEST(a_transfer_waits_for_the_target_and_times_out)
{
    group_open(&group, 3, NULL);
    ck_assert_int_eq(sdb_raft_transfer(core(1), 0, 4), SDB_INVALID);
    ck_assert_int_eq(sdb_raft_transfer(core(2), 0, 3), SDB_READONLY);
    group.nodes[3].is_cut = true;
    ck_assert_int_eq(sdb_raft_transfer(core(1), 0, 3), SDB_OK);
    ck_assert_int_eq(propose(1, 1), SDB_BUSY);
    group_run(&group, ELECTION_MS);
    ck_assert_int_eq(propose(1, 1), SDB_OK);
    group_settle(&group);
    group.nodes[3].is_cut = false;
    ck_assert_int_eq(sdb_raft_transfer(core(1), group.now_ms, 3), SDB_OK);
    group_run(&group, HEARTBEAT_MS);
    ck_assert_uint_eq(group_leader(&group), 3);
}
END_TEST

START_TEST(all_voters_can_be_replaced_at_once)
{
    const sdb_raft_member changes[] = {{1, 0}, {2, 0}, {3, SDB_RAFT_LEARNER},
                                       {4, SDB_RAFT_VOTER}, {5, SDB_RAFT_VOTER}};
    sdb_raft_config config;
    sdb_slice context;
    uint64_t index;

    group_open(&group, 3, NULL);
    ck_assert_int_eq(sdb_raft_change(core(1), changes, 5, (sdb_slice){"abc", 3}, &index), SDB_OK);
    ck_assert_int_eq(change(2, 0), SDB_BUSY);
    group_settle(&group); /* no time passes: the old leader hands over */
    ck_assert_uint_ge(group_leader(&group), 4);
    ck_assert_uint_eq(group_info(&group, 3).config->count, 3);
    ck_assert(!group_info(&group, 3).change_pending);
    ck_assert_int_eq(
        sdb_raft_config_decode(memory_log_at(&group.nodes[3].log, index)->data, &config, &context),
        SDB_OK);
    ck_assert_uint_eq(sdb_raft_config_roles(&config, 3), SDB_RAFT_OUTGOING | SDB_RAFT_LEARNER);
    ck_assert_uint_eq(context.size, 3);
    ck_assert_mem_eq(context.data, "abc", 3);
}
END_TEST

/* Node 2 needs the vote of node 1, whose log is longer, until it learns that 1 was removed. */
START_TEST(the_last_voter_takes_over_although_it_missed_the_commit)
{
    group_open(&group, 2, NULL);
    ck_assert_int_eq(change(1, 0), SDB_OK);
    group_poll(&group, 1);
    while (group_poll(&group, 2)) continue;
    group.nodes[1].is_cut = true;
    ck_assert_int_eq(propose(1, 1), SDB_OK);
    group_settle(&group);
    ck_assert_uint_eq(group_info(&group, 1).config->count, 1);
    ck_assert_uint_eq(group_info(&group, 2).config->count, 2);
    group.nodes[1].is_cut = false;
    group_run(&group, 2 * (uint64_t)ELECTION_MS);
    ck_assert_uint_eq(group_leader(&group), 2);
}
END_TEST

START_TEST(a_handover_may_overtake_the_commit_of_the_removal)
{
    sdb_raft_output output = {.size = sizeof output};
    uint64_t index;

    group_open(&group, 2, NULL);
    ck_assert_int_eq(sdb_raft_change(core(1), &(sdb_raft_member){1, 0}, 1, no_context, &index),
                     SDB_OK);
    group_poll(&group, 1);
    while (group_poll(&group, 2)) continue;
    group.nodes[1].is_cut = true;
    group_poll(&group, 1);
    ck_assert_int_eq(sdb_raft_poll(core(1), 0, &output), SDB_OK);
    ck_assert_uint_eq(output.message_count, 1);
    ck_assert_int_eq(output.messages[0].type, SDB_RAFT_TIMEOUT_NOW);
    ck_assert_int_eq(sdb_raft_step(core(2), 0, &output.messages[0]), SDB_OK);
    group_settle(&group);
    ck_assert_uint_eq(group_leader(&group), 2);
    ck_assert_uint_gt(group_info(&group, 2).applied, index);
}
END_TEST

START_TEST(memory_and_bytes_in_flight_stay_within_their_limits)
{
    enum { LIMIT = 20000, ENTRIES = 2000 };

    group_open(&group, 3, &(sdb_raft_options){.max_message_bytes = LIMIT / 4,
                                              .max_inflight_bytes = LIMIT,
                                              .max_pending_bytes = LIMIT,
                                              .cache_bytes = LIMIT});
    group.nodes[3].disk_is_slow = true;
    for (int i = 0; i < ENTRIES; i++) {
        sdb_status status = propose(1, sizeof payload);

        if (status == SDB_OK) continue;
        ck_assert_int_eq(status, SDB_BUSY);
        ck_assert_uint_le(group_info(&group, 1).cached_bytes, 2 * (size_t)LIMIT);
        group_settle(&group);
        ck_assert_int_eq(propose(1, sizeof payload), SDB_OK);
    }
    group_run(&group, ELECTION_MS);
    ck_assert_uint_le(group_info(&group, 3).cached_bytes, 2 * (size_t)LIMIT);
    ck_assert_uint_eq(group.nodes[1].log.reads, 0);
    group.nodes[3].disk_is_slow = false;
    group_settle(&group);
    ck_assert_uint_eq(group_info(&group, 3).applied, 2 + ENTRIES);
    ck_assert_uint_gt(group.nodes[1].log.reads, ENTRIES / 2);
    ck_assert_uint_le(group_info(&group, 1).cached_bytes, LIMIT);
}
END_TEST

/* A log that exists only as a formula: the term rises every 10^11 entries. */
static sdb_status read_computed(void *context, uint64_t index, sdb_raft_entry *out_entry)
{
    ++*(unsigned *)context;
    *out_entry = (sdb_raft_entry){index, 1 + index / 100000000000, SDB_RAFT_ENTRY_DATA, {0}};
    return SDB_OK;
}

START_TEST(a_log_of_a_trillion_entries_opens_with_a_few_hundred_reads)
{
    unsigned reads = 0;
    sdb_raft_options options = {.size = sizeof options, .id = 1, .read_entry = read_computed};
    sdb_raft *raft;

    options.context = &reads;
    options.last_index = 1000000000000;
    options.applied = options.last_index - 10;
    ck_assert_int_eq(sdb_raft_new(&options, 0, &raft), SDB_OK);
    ck_assert_uint_lt(reads, 600);
    ck_assert_uint_eq(sdb_raft_term_at(raft, 299999999999), 3);
    ck_assert_uint_eq(sdb_raft_term_at(raft, 300000000000), 4);
    ck_assert_uint_eq(sdb_raft_term_at(raft, options.last_index), 11);
    sdb_raft_free(raft);
}
END_TEST

static void assert_refused(sdb_raft_options options, sdb_status status, const char *text)
{
    sdb_raft *raft;

    ck_assert_int_eq(sdb_raft_new(&options, 0, &raft), status);
    ck_assert_msg(strstr(sdb_errmsg(), text), "%s", sdb_errmsg());
}

START_TEST(bad_options_and_damaged_logs_are_refused)
{
    struct memory_log log = {0};
    sdb_raft_config unordered = {2, false, {{2, SDB_RAFT_VOTER}, {1, SDB_RAFT_VOTER}}};
    sdb_raft_options options = group_options(1, NULL, &log);

    assert_refused((sdb_raft_options){0}, SDB_INVALID, "size");
    assert_refused(group_options(0, NULL, &log), SDB_INVALID, "id");
    assert_refused(group_options(1, &unordered, &log), SDB_INVALID, "ascending");
    options.election_ms = HEARTBEAT_MS;
    assert_refused(options, SDB_INVALID, "2 heartbeats");
    options.election_ms = 0;
    options.applied = 1;
    assert_refused(options, SDB_CORRUPT, "outside");
    options.last_index = 1;
    assert_refused(options, SDB_IO, "entry 1");
    memory_log_put(&log, &(sdb_raft_entry){1, 2, SDB_RAFT_ENTRY_CONFIG, {"x", 1}});
    assert_refused(group_options(1, NULL, &log), SDB_CORRUPT, "configuration");
    memory_log_put(&log, &(sdb_raft_entry){1, 2, SDB_RAFT_ENTRY_NOOP, {0}});
    memory_log_put(&log, &(sdb_raft_entry){2, 1, SDB_RAFT_ENTRY_NOOP, {0}});
    assert_refused(group_options(1, NULL, &log), SDB_CORRUPT, "out of order");
    memory_log_done(&log);
}
END_TEST

START_TEST(bad_requests_change_nothing)
{
    const sdb_raft_message misdirected = {
        .type = SDB_RAFT_HEARTBEAT, .from = 2, .to = 3, .term = 9};
    sdb_raft_member many[SDB_RAFT_MAX_MEMBERS];

    group_open(&group, 1, NULL);
    for (size_t i = 0; i < SDB_RAFT_MAX_MEMBERS; i++)
        many[i] = (sdb_raft_member){i + 2, SDB_RAFT_LEARNER};
    ck_assert_int_eq(sdb_raft_change(core(1), many, SDB_RAFT_MAX_MEMBERS, no_context, NULL),
                     SDB_LIMIT);
    ck_assert_int_eq(change(1, 0), SDB_INVALID);
    ck_assert_int_eq(change(0, SDB_RAFT_VOTER), SDB_INVALID);
    ck_assert_int_eq(change(2, SDB_RAFT_OUTGOING), SDB_INVALID);
    ck_assert_int_eq(propose(1, (size_t)SDB_RAFT_MAX_ENTRY_BYTES + 1), SDB_LIMIT);
    ck_assert_int_eq(propose(2, 1), SDB_READONLY);
    ck_assert_int_eq(sdb_raft_transfer(core(1), 0, 0), SDB_INVALID);
    ck_assert_int_eq(sdb_raft_compact(core(1), 3), SDB_INVALID);
    ck_assert_int_eq(sdb_raft_step(core(1), 0, &misdirected), SDB_INVALID);
    ck_assert(!group_poll(&group, 1));
}
END_TEST

START_TEST(a_message_decodes_only_at_its_exact_size)
{
    const sdb_raft_entry entries[] = {{301, 7, SDB_RAFT_ENTRY_NOOP, {0}},
                                      {302, 200, SDB_RAFT_ENTRY_DATA, {"data", 4}}};
    const sdb_raft_snapshot snapshot = {300, 7, {1, false, {{UINT64_MAX, SDB_RAFT_VOTER}}}};
    sdb_raft_message message = {.type = (sdb_raft_message_type)_i, .from = UINT64_MAX, .to = 1,
                                .term = 200, .index = 300, .log_term = 7, .commit = 299, .hint = 5,
                                .entries = entries, .entry_count = 2, .snapshot = &snapshot};
    size_t size = sdb_raft_encoded_size(&message);
    uint8_t bytes[100] = {0}, again[sizeof bytes] = {0};
    sdb_raft_message decoded;

    group_start(&group, 1, NULL);
    sdb_raft_encode(&message, bytes);
    for (size_t given = 0; given < sizeof bytes; given++)
        ck_assert_int_eq(sdb_raft_decode(core(1), (sdb_slice){bytes, given}, &decoded),
                         given == size ? SDB_OK : SDB_CORRUPT);
    ck_assert_int_eq(sdb_raft_decode(core(1), (sdb_slice){bytes, size}, &decoded), SDB_OK);
    ck_assert_uint_eq(decoded.from, UINT64_MAX);
    sdb_raft_encode(&decoded, again);
    ck_assert_mem_eq(bytes, again, sizeof bytes);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("raft");
    TCase *cases = tcase_create("raft");

    tcase_add_checked_fixture(cases, NULL, close_group);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, proposals_between_polls_share_a_write_and_a_message);
    tcase_add_test(cases, reads_share_a_round_and_write_nothing);
    tcase_add_test(cases, a_leader_without_a_quorum_serves_no_read_and_steps_down);
    tcase_add_test(cases, slow_disks_delay_commits_but_not_reads_or_heartbeats);
    tcase_add_test(cases, a_leader_whose_disk_hangs_hands_over);
    tcase_add_test(cases, a_candidate_leads_only_after_its_term_is_durable);
    tcase_add_loop_test(cases, a_reported_failure_is_repaired_by_one_early_election, 0, 30);
    tcase_add_test(cases, a_false_report_of_failure_changes_nothing);
    tcase_add_test(cases, a_transfer_waits_for_the_target_and_times_out);
    tcase_add_test(cases, all_voters_can_be_replaced_at_once);
    tcase_add_test(cases, the_last_voter_takes_over_although_it_missed_the_commit);
    tcase_add_test(cases, a_handover_may_overtake_the_commit_of_the_removal);
    tcase_add_test(cases, memory_and_bytes_in_flight_stay_within_their_limits);
    tcase_add_test(cases, a_log_of_a_trillion_entries_opens_with_a_few_hundred_reads);
    tcase_add_test(cases, bad_options_and_damaged_logs_are_refused);
    tcase_add_test(cases, bad_requests_change_nothing);
    tcase_add_loop_test(cases, a_message_decodes_only_at_its_exact_size, SDB_RAFT_APPEND,
                        SDB_RAFT_READ_REPLY + 1);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
