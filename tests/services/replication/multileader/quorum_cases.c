/* SPDX-License-Identifier: Apache-2.0 */
/* quorum_cases.c: each repair mechanism alone, and then all of them under random faults. */
#include "engine/cluster/quorum/version_store.h"
#include "tests/services/replication/multileader/quorum_sim.h"

enum { VALUES = 64, KEYS = 8, CALLS_MAX = 512 };

/* Keys and values are single bytes, and a set of values is a bit mask. */
struct call {
    sdb_quorum_event_type type;
    uint8_t key, value, quorum;
    const struct call *read; /* whose context a write passes */
    uint64_t confirmed;      /* the key's writes that had succeeded when the call began */

    bool is_done;
    sdb_status status;
    uint64_t values;
    char context[4096];
};

static uint64_t bit(unsigned value)
{
    return UINT64_C(1) << value;
}

static sdb_status add_value(void *values, sdb_slice value)
{
    *(uint64_t *)values |= bit(*(const uint8_t *)value.data);
    return SDB_OK;
}

static void record_result(struct quorum_sim *sim, const sdb_quorum_result *result)
{
    struct call *call = result->request;

    ck_assert(!call->is_done);
    call->is_done = true;
    call->status = result->status;
    if (result->siblings.context)
        (void)snprintf(call->context, sizeof call->context, "%s", result->siblings.context);
    for (size_t i = 0; i < result->siblings.count; i++) {
        sdb_crdt *set;

        ck_assert(!result->siblings.items[i].is_deleted);
        if (sim->options.policy != SDB_POLICY_SIBLINGS) ck_assert_uint_eq(i, 0);
        if (sim->options.policy != SDB_POLICY_CRDT) {
            OK(add_value(&call->values, result->siblings.items[i].value));
            continue;
        }
        OK(sdb_crdt_decode(result->siblings.items[i].value, 0, NULL, &set));
        OK(sdb_crdt_values(set, NULL, add_value, &call->values));
        sdb_crdt_free(set);
    }
}

/* Under the CRDT policy, a put adds its value to a set. */
static void begin_call(struct quorum_sim *sim, unsigned member, struct call *call)
{
    sdb_quorum_event event = {call->type, .key = {&call->key, 1}, .data = {&call->value, 1},
                              .context = call->read ? call->read->context : NULL,
                              .quorum = call->quorum, .request = call};
    sdb_encoded delta = {0};
    sdb_crdt *set = NULL;

    if (sim->options.policy == SDB_POLICY_CRDT && call->type == SDB_QUORUM_PUT) {
        OK(sdb_crdt_new(SDB_CRDT_G_SET, call->value + 1U, NULL, &set));
        OK(sdb_crdt_apply(set, SDB_CRDT_UPDATE(SDB_CRDT_ADD, .value = event.data), &delta, NULL));
        event.data = sdb_encoded_slice(&delta);
    }
    OK(sim_step(sim, member, event));
    sdb_crdt_free(set);
    sdb_encoded_done(&delta);
}

static struct call finish_call(struct quorum_sim *sim, unsigned member, struct call call)
{
    begin_call(sim, member, &call);
    for (int i = 0; !call.is_done && i <= SIM_TIMEOUT_MS; i++) sim_run(sim, 1);
    ck_assert(call.is_done);
    return call;
}

#define CALL(sim, member, ...) finish_call(sim, member, (struct call){.type = __VA_ARGS__})
#define PUT(sim, member, ...) CALL(sim, member, SDB_QUORUM_PUT, __VA_ARGS__).status
#define LOCAL(sim, member, k) CALL(sim, member, SDB_QUORUM_GET_LOCAL, .key = (k)).values

static void open_three(struct quorum_sim *sim, uint32_t handoff_ms, uint32_t anti_entropy_ms)
{
    *sim = (struct quorum_sim){{.member_count = 3, .policy = SDB_POLICY_SIBLINGS,
                                .handoff_ms = handoff_ms, .anti_entropy_ms = anti_entropy_ms},
                               .random = 1, .report = record_result};
    sim_open(sim);
}

static uint64_t stored_count(const struct quorum_sim *sim, uint8_t tag)
{
    uint64_t total = 0, count;
    sdb_txn *txn;

    for (const struct sim_member *m = sim->members; m < sim->members + SIM_MEMBERS; m++) {
        OK(sdb_txn_begin(m->db, SDB_TXN_READ, &txn));
        OK(sdb_count(txn, m->storage, &(sdb_range){.prefix = {&tag, 1}}, &count));
        sdb_txn_abort(txn);
        total += count;
    }
    return total;
}

/* ---- examples ----------------------------------------------------------------------------- */

enum { NO_REPAIR, READ_REPAIR, HANDOFF, ANTI_ENTROPY, MECHANISMS };

START_TEST(each_mechanism_alone_repairs_a_replica)
{
    struct quorum_sim sim;

    open_three(&sim, _i == HANDOFF ? 50 : SIM_NEVER_MS, _i == ANTI_ENTROPY ? 50 : SIM_NEVER_MS);
    sim_crash(&sim, C);
    OK(PUT(&sim, A, .value = 1));
    sim_run(&sim, 500);
    sim_crash(&sim, A);
    sim_start(&sim, A);
    sim_start(&sim, C);
    if (_i == READ_REPAIR) ck_assert_uint_eq(CALL(&sim, C, SDB_QUORUM_GET).values, bit(1));
    sim_run(&sim, 500);
    ck_assert_uint_eq(LOCAL(&sim, C, 0), _i == NO_REPAIR ? 0 : bit(1));
    ck_assert_uint_eq(stored_count(&sim, TAG_HINT), _i != HANDOFF);
    sim_close(&sim);
}
END_TEST

START_TEST(a_context_replaces_only_what_was_read)
{
    struct quorum_sim sim;

    open_three(&sim, 0, 0);
    OK(PUT(&sim, A, .value = 1));
    const struct call read = CALL(&sim, B, SDB_QUORUM_GET);

    OK(PUT(&sim, A, .value = 2, .read = &read));
    OK(PUT(&sim, A, .value = 3, .read = &read));
    ck_assert_uint_eq(CALL(&sim, C, SDB_QUORUM_GET).values, bit(2) | bit(3));
    EXPECT(SDB_INVALID, PUT(&sim, A, .key = 1, .read = &read));
    EXPECT(SDB_INVALID, PUT(&sim, A, .quorum = 4));
    for (int i = 2; i < SDB_QUORUM_SIBLINGS_MAX; i++) OK(PUT(&sim, A, .value = 4));
    EXPECT(SDB_LIMIT, PUT(&sim, A, .value = 5));
    OK(CALL(&sim, B, SDB_QUORUM_DELETE).status);
    EXPECT(SDB_NOTFOUND, CALL(&sim, C, SDB_QUORUM_GET).status);
    OK(PUT(&sim, A, .value = 6));
    ck_assert_uint_eq(CALL(&sim, C, SDB_QUORUM_GET).values, bit(6));
    sim_close(&sim);
}
END_TEST

/* The anomaly that docs/replication/leaderless.md describes: R + W > N is not linearizable. */
START_TEST(a_failed_write_can_appear_and_vanish_again)
{
    struct quorum_sim sim;

    open_three(&sim, SIM_NEVER_MS, SIM_NEVER_MS);
    sim.cut[A][B] = sim.cut[A][C] = true;
    EXPECT(SDB_IN_DOUBT, PUT(&sim, A, .value = 1));
    EXPECT(SDB_BUSY, CALL(&sim, A, SDB_QUORUM_GET).status);
    sim.cut[A][B] = false;
    ck_assert_uint_eq(CALL(&sim, A, SDB_QUORUM_GET).values, bit(1));
    sim.cut[A][B] = true;
    EXPECT(SDB_NOTFOUND, CALL(&sim, C, SDB_QUORUM_GET).status);
    sim_close(&sim);
}
END_TEST

START_TEST(a_silent_replica_does_not_use_up_the_pending_requests)
{
    static struct call calls[SDB_QUORUM_PENDING_MAX];
    struct quorum_sim sim;

    open_three(&sim, 0, 0);
    sim_crash(&sim, C);
    for (int i = 0; i < SDB_QUORUM_PENDING_MAX; i++) {
        calls[i] = (struct call){.type = SDB_QUORUM_GET};
        begin_call(&sim, A, &calls[i]);
    }
    EXPECT(SDB_BUSY, PUT(&sim, A, .value = 1));
    sim_run(&sim, 10);
    OK(PUT(&sim, A, .value = 1));
    sim_close(&sim);
}
END_TEST

START_TEST(keys_move_to_new_members)
{
    struct quorum_sim sim = {{.member_count = 1, .n = 1, .handoff_ms = 50}, .random = 1,
                             .report = record_result};

    sim_open(&sim);
    for (uint8_t key = 0; key != VALUES; key++) OK(PUT(&sim, A, .key = key, .value = key));
    sim_crash(&sim, A);
    sim.options.member_count = SIM_MEMBERS;
    for (unsigned i = 0; i < SIM_MEMBERS; i++) sim_start(&sim, i);
    sim_run(&sim, 500);
    for (uint8_t key = 0; key != VALUES; key++)
        ck_assert_uint_eq(CALL(&sim, B, SDB_QUORUM_GET, .key = key).values, bit(key));
    ck_assert_uint_eq(stored_count(&sim, TAG_SET), VALUES);
    sim_close(&sim);
}
END_TEST

START_TEST(truncated_and_foreign_messages_change_nothing)
{
    sdb_quorum_event event = {SDB_QUORUM_PUT, .key = text("k"), .data = text("\1")};
    sdb_quorum_output output;
    struct quorum_sim sim;

    open_three(&sim, 0, 0);
    sim_crash(&sim, C);
    sim.options.n = 2;
    sim_start(&sim, C);
    OK(sim_step(&sim, A, (sdb_quorum_event){0}));
    OK(sdb_quorum_step_txn(sim.members[A].quorum, sim.members[A].unsynced, sim.members[A].storage,
                           &event, &output));
    event = (sdb_quorum_event){SDB_QUORUM_MESSAGE, .data.data = output.messages->data.data};
    for (; event.data.size < output.messages->data.size; event.data.size++)
        EXPECT(SDB_INVALID, sim_step(&sim, B, event));
    EXPECT(SDB_INVALID, sim_step(&sim, C, event));
    ck_assert_uint_eq(LOCAL(&sim, B, 'k') | LOCAL(&sim, C, 'k'), 0);
    OK(sim_step(&sim, B, event));
    ck_assert_uint_eq(LOCAL(&sim, B, 'k'), bit(1));
    sim_close(&sim);
}
END_TEST

/* ---- random faults ------------------------------------------------------------------------ */

struct key_history {
    uint8_t writes;
    uint64_t confirmed;
    uint64_t replaceable;      /* values whose context some write has passed */
    uint64_t precedes[VALUES]; /* the writes that had succeeded when each one began */
    const struct call *last_read;
};

struct chaos {
    struct quorum_sim sim; /* first */
    struct key_history keys[KEYS];
    struct call calls[CALLS_MAX];
    unsigned call_count, checked_reads;
};

/* A read has every write that succeeded before it began, or one that was allowed to replace it. */
static void check_result(struct quorum_sim *sim, const sdb_quorum_result *result)
{
    struct chaos *chaos = (struct chaos *)sim;
    const struct call *call = result->request;
    struct key_history *key = &chaos->keys[call->key];

    record_result(sim, result);
    if (call->status < SDB_OK || call->type == SDB_QUORUM_DELETE) return;
    if (call->type == SDB_QUORUM_PUT) {
        key->confirmed |= bit(call->value);
        return;
    }
    if (call->type == SDB_QUORUM_GET) key->last_read = call;
    chaos->checked_reads += call->confirmed != 0;
    if (sim->options.policy != SDB_POLICY_LAST_WRITER)
        ck_assert_uint_eq(call->confirmed & ~key->replaceable & ~call->values, 0);
    for (unsigned i = 0; sim->options.policy == SDB_POLICY_LAST_WRITER && i < VALUES; i++)
        if (call->confirmed & bit(i)) ck_assert(call->values & ~key->precedes[i]);
}

static void random_call(struct chaos *chaos, unsigned member)
{
    struct quorum_sim *sim = &chaos->sim;
    struct call *call = &chaos->calls[chaos->call_count++];
    const uint8_t number = (uint8_t)random_below(&sim->random, KEYS);
    const uint64_t action = random_below(&sim->random, 10);
    struct key_history *key = &chaos->keys[number];

    *call = (struct call){SDB_QUORUM_GET, number, .confirmed = key->confirmed};
    if (action < 5 && key->writes < VALUES) {
        if (sim->options.policy == SDB_POLICY_SIBLINGS && action < 3) call->read = key->last_read;
        if (call->read) key->replaceable |= call->read->values;
        call->type = call->read && action == 0 ? SDB_QUORUM_DELETE : SDB_QUORUM_PUT;
        call->value = key->writes++;
        key->precedes[call->value] = key->confirmed;
    }
    begin_call(sim, member, call);
}

static void random_fault(struct quorum_sim *sim, unsigned member)
{
    const uint64_t fault = random_below(&sim->random, 100), side = random_next(&sim->random);

    if (fault < 3) sim_crash(sim, member);
    if (fault >= 70) sim_start(sim, member);
    for (unsigned i = 0; fault == 3 && i < SIM_MEMBERS; i++) { /* a power failure */
        sim_crash(sim, i);
        sim_start(sim, i);
    }
    /* 4 splits the network, 5 cuts random links in one direction, and 6 and 7 heal it. */
    for (unsigned i = 0; fault >= 4 && fault <= 7 && i < SIM_MEMBERS; i++)
        for (unsigned j = 0; j < SIM_MEMBERS; j++)
            sim->cut[i][j] = fault == 4 ? (side >> i ^ side >> j) & 1
                                        : fault == 5 && i != j && !random_below(&sim->random, 3);
}

static void check_convergence(struct chaos *chaos)
{
    struct quorum_sim *sim = &chaos->sim;

    for (uint8_t key = 0; key != KEYS; key++) {
        unsigned replicas[SDB_QUORUM_REPLICAS_MAX];
        unsigned n = sdb_quorum_replicas(sim->members->quorum, (sdb_slice){&key, 1}, replicas);
        const struct call wanted = {SDB_QUORUM_GET_LOCAL, key,
                                    .confirmed = chaos->keys[key].confirmed};
        const struct call first = finish_call(sim, replicas[0], wanted);

        for (unsigned i = 1; i < n; i++) {
            const struct call other = finish_call(sim, replicas[i], wanted);

            ck_assert_uint_eq(other.values, first.values);
            ck_assert_str_eq(other.context, first.context);
        }
    }
    ck_assert_uint_eq(stored_count(sim, TAG_HINT), 0);
    ck_assert_uint_le(stored_count(sim, TAG_SET), (uint64_t)3 * KEYS);
}

/* Returns the trace. */
static uint64_t run_chaos(uint64_t seed, sdb_conflict_policy policy, unsigned *checked_reads)
{
    static const unsigned read_quorums[] = {2, 2, 2, 1, 3};
    static struct chaos chaos;
    struct quorum_sim *sim = &chaos.sim;
    const unsigned r = read_quorums[seed % (policy == SDB_POLICY_LAST_WRITER ? 4 : 5)];

    memset(chaos.keys, 0, sizeof chaos.keys);
    chaos.call_count = chaos.checked_reads = 0;
    *sim = (struct quorum_sim){{.member_count = SIM_MEMBERS, .r = r, .w = 4 - r, .policy = policy,
                                .handoff_ms = 200, .anti_entropy_ms = 200},
                               .random = seed, .report = check_result, .fault_percent = 8};
    sim_open(sim);
    while (chaos.call_count < CALLS_MAX) {
        const unsigned member = (unsigned)random_below(&sim->random, SIM_MEMBERS);

        random_fault(sim, member);
        if (sim->members[member].quorum) random_call(&chaos, member);
        sim_run(sim, random_below(&sim->random, 12));
    }
    *checked_reads += chaos.checked_reads;
    sim->fault_percent = 0;
    memset(sim->cut, 0, sizeof sim->cut);
    for (unsigned i = 0; i < SIM_MEMBERS; i++) sim_start(sim, i);
    sim_run(sim, 3000);
    check_convergence(&chaos);
    OK(CALL(sim, A, SDB_QUORUM_DELETE).status);
    sim_close(sim);
    return sim->trace;
}

START_TEST(confirmed_writes_survive_drops_partitions_and_crashes)
{
    const uint64_t seed = suite_seed("quorum simulation", 1);
    const unsigned runs = suite_counts(2, 10, 300);
    unsigned checked_reads = 0;
    const uint64_t trace = run_chaos(seed, (unsigned)_i, &checked_reads);

    for (unsigned i = 0; i < runs; i++)
        ck_assert_int_eq(run_chaos(seed + i, (unsigned)_i, &checked_reads) == trace, i == 0);
    ck_assert_uint_gt(checked_reads, (uint64_t)50 * runs);
}
END_TEST

void add_quorum_cases(Suite *suite)
{
    TCase *quorum = tcase_create("quorum");

    tcase_set_timeout(quorum, 120);
    tcase_add_loop_test(quorum, each_mechanism_alone_repairs_a_replica, 0, MECHANISMS);
    tcase_add_test(quorum, a_context_replaces_only_what_was_read);
    tcase_add_test(quorum, a_failed_write_can_appear_and_vanish_again);
    tcase_add_test(quorum, a_silent_replica_does_not_use_up_the_pending_requests);
    tcase_add_test(quorum, keys_move_to_new_members);
    tcase_add_test(quorum, truncated_and_foreign_messages_change_nothing);
    tcase_add_loop_test(quorum, confirmed_writes_survive_drops_partitions_and_crashes,
                        SDB_POLICY_SIBLINGS, SDB_POLICY_CRDT + 1);
    suite_add_tcase(suite, quorum);
}
