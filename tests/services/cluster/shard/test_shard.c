/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_shard.c: the simulations of sharding. tests/services/cluster/sim/README.md has the
 * variables.
 */
#include "index/kv/core/database.h"
#include "tests/lib/suite.h"
#include "tests/services/cluster/shard/shard_cases.h"
#include "tests/services/cluster/shard/shard_sim.h"

enum { SHARDS_PER_GROUP = 8, LARGE_SAMPLE = 8 };

static struct shard_sim simulation;

START_TEST(bank_keeps_its_total_under_faults_and_moves)
{
    const char *wanted = getenv("SIM_SEEDS");
    const uint64_t first = suite_seed("bank", 1);
    uint64_t count = getenv("SEED") ? 1 : suite_counts(2, LARGE_SAMPLE, 150);
    struct bank_counters total = {0};

    if (wanted) count = strtoull(wanted, NULL, 10);
    for (uint64_t seed = first; seed < first + count; seed++) {
        shard_bank_run(&simulation, seed, &total);
        ck_assert_msg(sim_is_sound(&simulation.run), "%s", simulation.run.failure);
    }
    printf("bank: %" PRIu64 " seeds", count);
#define REPORT(name)                                                                               \
    printf(", %" PRIu64 " " #name, total.name);                                                    \
    ck_assert_msg(total.name || count < LARGE_SAMPLE, "no " #name);
    BANK_COUNTERS(REPORT)
    printf("\n");
    (void)fflush(stdout);
}
END_TEST

START_TEST(equal_seeds_give_equal_event_hashes)
{
    struct bank_counters counters = {0};
    uint64_t hash;

    shard_bank_run(&simulation, 1, &counters);
    hash = simulation.run.hash;
    shard_bank_run(&simulation, 1, &counters);
    ck_assert_uint_eq(simulation.run.hash, hash);
}
END_TEST

START_TEST(transactions_go_on_while_a_link_is_cut)
{
    const uint64_t first = suite_seed("link", 1);
    const uint64_t count = getenv("SEED") ? 1 : suite_counts(1, 6, 60);
    struct bank_counters counters = {0};

    for (uint64_t seed = first; seed < first + count; seed++) {
        shard_bank_cut_link(&simulation, seed, &counters);
        ck_assert_msg(sim_is_sound(&simulation.run), "%s", simulation.run.failure);
    }
}
END_TEST

static sdb_status add_three_groups(struct shard_sim *sim, struct shard_catalog *catalog,
                                   const struct node_set *nodes)
{
    (void)sim;
    return sdb__shard_add_groups(catalog, nodes, 3);
}

static size_t count_led_groups(const struct shard_host *host)
{
    size_t count = 0;

    for (uint32_t group = 1; group <= host->catalog->group_count; group++)
        count += sdb__node_status(host_replica(host, group)->node)->role == NODE_LEADER;
    return count;
}

static void run_elections(uint64_t count)
{
    for (uint64_t ms = 0; ms < count * HOST_ELECTION_MS; ms++)
        ck_assert_msg(shard_sim_step(&simulation, UINT64_MAX, ""), "%s", simulation.run.failure);
}

/* Heartbeats still pass, and nothing is written that could stall a commit. */
START_TEST(a_node_that_gets_no_large_packets_gives_up_its_groups)
{
    const struct machine *machines = simulation.machines;

    shard_sim_begin(&simulation, 1);
    shard_sim_grow(&simulation, 3);
    shard_sim_settle(&simulation, add_three_groups);
    run_elections(10);
    ck_assert_uint_eq(count_led_groups(machines[2].shards), 1);
    for (size_t i = 0; i < 2; i++)
        ck_assert_int_eq(sdb__netsim_hold_large(simulation.base.network, &machines[i].host.address,
                                                &machines[2].host.address, 1400), SDB_OK);
    const uint64_t term = sdb__node_status(machines[0].host.node)->term;

    run_elections(30);
    ck_assert_uint_le(sdb__node_status(machines[0].host.node)->term, term + 1);
    for (size_t i = 0; i < 3; i++)
        ck_assert(sdb__shard_host_is_cut_off(machines[i].shards) == (i == 2));
    ck_assert_uint_eq(count_led_groups(machines[2].shards), 0);
    sdb__netsim_heal(simulation.base.network);
    run_elections(10);
    ck_assert(!sdb__shard_host_is_cut_off(machines[2].shards));
    ck_assert_uint_eq(count_led_groups(machines[2].shards), 1);
    shard_sim_end(&simulation);
}
END_TEST

/* ---- Many groups ---- */

/* The test has 10 groups for each node, and then adds a node with 10 more. */
static sdb_status add_groups(struct shard_sim *sim, struct shard_catalog *catalog,
                             const struct node_set *nodes)
{
    catalog->replicas = suite_count(1, 3);
    TRY(sdb__shard_add_groups(catalog, nodes, (uint32_t)sim->count * 10));
    if (catalog->keyspace_count) return sdb__shard_rebalance(catalog, nodes);
    return sdb__shard_add_keyspace(catalog, "keys", SDB_SHARD_HASH, 0);
}

static void on_loaded(void *is_done, sdb_status status, const struct shard_op *results,
                      size_t failed)
{
    (void)results;
    (void)failed;
    *(bool *)is_done = sim_ok(&simulation.run, status, "load");
}

static void wait_for(const bool *is_done)
{
    const uint64_t deadline_ms = simulation.run.now_ms + MAX_WAIT_MS;

    while (!*is_done && shard_sim_step(&simulation, deadline_ms, "a request")) continue;
    ck_assert_msg(*is_done, "%s", simulation.run.failure);
}

static void load_keys(uint32_t count)
{
    static struct shard_op ops[SHARD_MAX_OPS];
    static uint32_t keys[SHARD_MAX_OPS];

    for (uint32_t first = 0; first < count; first += SHARD_MAX_OPS) {
        bool is_done = false;

        for (uint32_t i = 0; i < SHARD_MAX_OPS; i++) {
            keys[i] = htobe32(first + i);
            ops[i] = (struct shard_op){SHARD_PUT, 1, .key = {&keys[i], sizeof *keys}};
        }
        ck_assert_int_eq(sdb__shard_transact(simulation.machines[0].shards, ops, SHARD_MAX_OPS,
                                             on_loaded, &is_done), SDB_OK);
        wait_for(&is_done);
    }
}

struct walk {
    struct shard_scan *scan;
    uint32_t next;
    bool is_done;
};

static void on_page(void *context, sdb_status status, sdb_slice entries, uint64_t count)
{
    struct walk *walk = context;
    struct field_reader in = {.rest = entries};
    struct shard_op entry;

    while (sdb__shard_read_op(&in, &entry))
        count -= __builtin_bswap32(get_u32(entry.key.data)) == walk->next++;
    ck_assert_uint_eq(count, 0);
    walk->is_done = status == SDB_END;
    if (!walk->is_done) ck_assert(status == SDB_OK && sdb__shard_scan_next(walk->scan) == SDB_OK);
}

static void assert_all_keys_in_order(uint32_t count)
{
    struct walk walk = {0};
    const struct shard_scan_options options = {.keyspace = 1, .limit = UINT64_MAX, .page = on_page,
                                               .context = &walk};

    ck_assert(sdb__shard_scan_new(simulation.machines[1].shards, &options, &walk.scan) == SDB_OK);
    ck_assert_int_eq(sdb__shard_scan_next(walk.scan), SDB_OK);
    wait_for(&walk.is_done);
    sdb__shard_scan_free(walk.scan);
    ck_assert_uint_eq(walk.next, count);
}

struct spread {
    uint64_t min, max, sum;
};

static void include(struct spread *spread, uint64_t value)
{
    if (value < spread->min) spread->min = value;
    if (value > spread->max) spread->max = value;
    spread->sum += value;
}

static void report_balance(uint32_t key_count)
{
    const uint32_t groups = simulation.machines[0].shards->catalog->group_count;
    const struct shard_stats stats = shard_sim_stats(&simulation);
    struct spread keys = {.min = UINT64_MAX}, replicas = keys, leaders = keys;

    assert_all_keys_in_order(key_count);
    for (uint32_t g = 1; g <= groups; g++) include(&keys, shard_sim_census(&simulation, g).keys);
    for (size_t i = 0; i < simulation.count; i++) {
        include(&replicas, sdb__shard_host_stats(simulation.machines[i].shards).replicas);
        include(&leaders, sdb__shard_host_stats(simulation.machines[i].shards).leaders);
    }
#define RANGE "%" PRIu64 " to %" PRIu64 " | "
    printf("| %zu | %u | " RANGE RANGE RANGE "%" PRIu64 " | %" PRIu64 " of %u |\n",
           simulation.count, groups, keys.min, keys.max, replicas.min, replicas.max, leaders.min,
           leaders.max, stats.moves, stats.moved_rows, key_count);
    (void)fflush(stdout);
    ck_assert_uint_eq(keys.sum, key_count);
    ck_assert_uint_le(keys.max, key_count / groups * 3 / 2);
    ck_assert_uint_ge(keys.min, key_count / groups / 2);
    ck_assert_uint_le(replicas.max, replicas.min + 1);
    ck_assert_uint_le(leaders.max, leaders.min + 2);
}

START_TEST(a_hundred_groups_are_balanced_and_grow_with_few_moves)
{
    const uint32_t nodes = suite_counts(2, 10, 10), keys = nodes * suite_count(1000, 10000);

    shard_sim_begin(&simulation, 1);
    shard_sim_grow(&simulation, nodes);
    shard_sim_settle(&simulation, add_groups);
    load_keys(keys);
    printf("| nodes | groups | keys per group | replicas per node | leaders per node | "
           "shards moved | keys moved |\n|---|---|---|---|---|---|---|\n");
    report_balance(keys);
    shard_sim_grow(&simulation, nodes + 1);
    shard_sim_settle(&simulation, add_groups);
    report_balance(keys);
    shard_sim_end(&simulation);
    ck_assert_msg(sim_is_sound(&simulation.run), "%s", simulation.run.failure);
    ck_assert_uint_eq(simulation.ended.moves,
                      (uint64_t)SHARDS_PER_GROUP * nodes / (nodes + 1) * 10);
    ck_assert_uint_le(simulation.ended.moved_rows, keys / (nodes + 1) * 11 / 10);
}
END_TEST

/* ---- Clocks ---- */

static _Atomic uint64_t group_time_ms;

static uint64_t tell_group_time(void)
{
    return group_time_ms;
}

static sdb_status add_one_group(struct shard_sim *sim, struct shard_catalog *catalog,
                                const struct node_set *nodes)
{
    (void)sim;
    catalog->replicas = 1;
    TRY(sdb__shard_add_groups(catalog, nodes, 1));
    return sdb__shard_add_keyspace(catalog, "keys", SDB_SHARD_HASH, 0);
}

START_TEST(a_queued_renewal_holds_the_groups_clock_and_gets_a_full_lease)
{
    enum { START = 1000000, LEASE = 1000, WAIT = 3000 };
    struct shard_op renewal = {SHARD_PUT, 1, .key = {"k", 1}, .number = START + LEASE};
    bool is_done = false;

    shard_sim_begin(&simulation, 1);
    shard_sim_grow(&simulation, 1);
    shard_sim_settle(&simulation, add_one_group);
    struct shard_host *host = simulation.machines[0].shards;
    struct group_replica *replica = host->slots[1].replica;

    group_time_ms = START;
    sdb__db_set_clock(replica->db, tell_group_time);
    ck_assert_int_eq(sdb__shard_transact(host, &renewal, 1, on_loaded, &is_done), SDB_OK);
    while (!replica->hold.is_active && !is_done)
        ck_assert(shard_sim_step(&simulation, simulation.run.now_ms + 1, "a request"));
    group_time_ms += WAIT;
    ck_assert_uint_eq(sdb__expiry_now_ms(&replica->db->expiry), START);
    wait_for(&is_done);
    ck_assert(!replica->hold.is_active);
    ck_assert_uint_eq(sdb__expiry_remaining_ms(&replica->db->expiry, START + LEASE), LEASE);
    shard_sim_end(&simulation);
    ck_assert_msg(sim_is_sound(&simulation.run), "%s", simulation.run.failure);
}
END_TEST

/* Otherwise, a restore to a time could include a commit but not an earlier one that caused it. */
START_TEST(a_commit_is_not_earlier_than_one_that_its_sender_knows)
{
    const struct shard_op put = {SHARD_PUT, 1, .key = {"k", 1}};
    sdb_replication_info info = {.size = sizeof info};
    bool is_done = false;

    shard_sim_begin(&simulation, 1);
    shard_sim_grow(&simulation, 2);
    shard_sim_settle(&simulation, add_one_group);
    const size_t holder = host_replica(simulation.machines[0].shards, 1) ? 0 : 1;
    const struct group_replica *replica = host_replica(simulation.machines[holder].shards, 1);
    struct shard_host *sender = simulation.machines[1 - holder].shards;

    sdb__netsim_skew_clock(sender->loop, (int64_t)60 * 1000 * NET_MS);
    const uint64_t sent_ms = sdb__shard_advance_clock(sender, 0); /* as a commit there does */

    ck_assert_int_eq(sdb__shard_transact(sender, &put, 1, on_loaded, &is_done), SDB_OK);
    wait_for(&is_done);
    sdb_replication_stat(sdb_replication_of(replica->db), &info);
    ck_assert_uint_ge(info.time_ms, sent_ms);
    shard_sim_end(&simulation);
    ck_assert_msg(sim_is_sound(&simulation.run), "%s", simulation.run.failure);
}
END_TEST

int main(void)
{
    static const char *const names[] = {"bank",  "repeat", "link", "packets",
                                        "scale", "expiry", "clock"};
    const TTest *const tests[] = {bank_keeps_its_total_under_faults_and_moves,
                                  equal_seeds_give_equal_event_hashes,
                                  transactions_go_on_while_a_link_is_cut,
                                  a_node_that_gets_no_large_packets_gives_up_its_groups,
                                  a_hundred_groups_are_balanced_and_grow_with_few_moves,
                                  a_queued_renewal_holds_the_groups_clock_and_gets_a_full_lease,
                                  a_commit_is_not_earlier_than_one_that_its_sender_knows};
    Suite *suite = suite_create("shard");

    suite_add_tcase(suite, shard_map_cases());
    suite_add_tcase(suite, group_store_cases());
    suite_add_tcase(suite, archive_cases());
    suite_add_tcase(suite, dependency_cases());
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TCase *cases = tcase_create(names[i]);

        tcase_set_timeout(cases, getenv("SIM_SEEDS") ? 0 : 280);
        tcase_add_test(cases, tests[i]);
        suite_add_tcase(suite, cases);
    }
    return suite_run(suite);
}
