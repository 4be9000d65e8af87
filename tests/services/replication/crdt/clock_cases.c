/* SPDX-License-Identifier: Apache-2.0 */
/* clock_cases.c: logical clocks, compared with explicit causal histories (one bit an event). */
#include "tests/services/replication/crdt/crdt_tests.h"

enum { ACTORS = 4, STEPS = 60 };

START_TEST(vector_clocks_order_events_as_their_histories_do)
{
    static sdb_vclock clocks[STEPS + 1];
    uint64_t random = test_seed + (uint64_t)_i, past[STEPS + 1] = {0};
    size_t latest[ACTORS] = {0};

    for (size_t i = 1; i <= STEPS; i++) {
        size_t actor = random_below(&random, ACTORS), received = random_below(&random, i);

        clocks[i] = clocks[latest[actor]];
        OK(sdb_vclock_merge(&clocks[i], &clocks[received]));
        OK(sdb_vclock_tick(&clocks[i], UINT64_MAX - actor));
        past[i] = past[latest[actor]] | past[received] | UINT64_C(1) << i;
        latest[actor] = i;
    }
    for (size_t i = 0; i <= STEPS; i++) {
        for (size_t j = 0; j <= STEPS; j++) {
            int order = (past[j] & ~past[i] ? SDB_CLOCK_BEFORE : 0) |
                        (past[i] & ~past[j] ? SDB_CLOCK_AFTER : 0);
            size_t common = 63 - (size_t)__builtin_clzll((past[i] & past[j]) | 1);
            sdb_vclock a = clocks[i], b = clocks[j];

            ck_assert_int_eq(sdb_vclock_compare(&a, &b), order);
            (void)sdb_vclock_prune(&a, &clocks[common]);
            (void)sdb_vclock_prune(&b, &clocks[common]);
            ck_assert_int_eq(sdb_vclock_compare(&a, &b), order);
            ck_assert_int_eq(a.count == 0, i == common);
        }
    }
}
END_TEST

START_TEST(vector_clock_limits_and_malformed_input_change_nothing)
{
    sdb_vclock clock = {0}, other = {2, {{1, 9}, {999, 1}}}, copy;
    sdb_encoded bytes = {0};

    for (uint64_t i = SDB_VCLOCK_ACTORS_MAX; i; i--) OK(sdb_vclock_tick(&clock, i));
    OK(sdb_vclock_advance(&clock, (sdb_dot){2, SDB_DOT_COUNTER_MAX}));
    OK(sdb_vclock_encode(&clock, &bytes));
    SAYS(sdb_vclock_merge(&clock, &other), SDB_LIMIT, "256 actors");
    IS(sdb_vclock_tick(&clock, 999), SDB_LIMIT);
    IS(sdb_vclock_tick(&clock, 2), SDB_LIMIT);
    IS(sdb_vclock_tick(&clock, 0), SDB_INVALID);
    IS(sdb_vclock_decode(TEXT("\1\2\5\1\5\1"), &clock), SDB_INVALID); /* an actor twice */
    for (size_t size = 1; size < bytes.size; size++)
        IS(sdb_vclock_decode((sdb_slice){bytes.data, size}, &clock), SDB_INVALID);
    OK(sdb_vclock_decode(BYTES(bytes), &copy));
    ck_assert_int_eq(sdb_vclock_compare(&clock, &copy), SDB_CLOCK_EQUAL);
    sdb_encoded_done(&bytes);
}
END_TEST

struct key_copy {
    sdb_encoded set;
    uint64_t known, superseded;
};

static void expect_siblings(const struct key_copy *copy)
{
    sdb_dvv_reader reader;
    sdb_slice value;
    uint64_t found = 0;

    OK(sdb_dvv_read(BYTES(copy->set), &reader));
    while (sdb_dvv_next(&reader, NULL, &value)) found |= get_u64(value.data);
    ck_assert_uint_eq(found, copy->known & ~copy->superseded);
    ck_assert_uint_eq(reader.count, (size_t)__builtin_popcountll(found));
    ck_assert_uint_le(reader.context.count, ACTORS);
}

/* Clients read at one replica, and later write or delete at another. */
START_TEST(siblings_are_the_writes_that_no_client_had_read)
{
    struct key_copy copies[ACTORS] = {0};
    sdb_dvv_reader reads[ACTORS] = {0};
    uint64_t random = test_seed + (uint64_t)_i, read_events[ACTORS] = {0};
    sdb_encoded reversed = {0};

    for (uint64_t event = 1; event;) {
        size_t r = random_below(&random, ACTORS), other = random_below(&random, ACTORS);
        uint64_t action = random_below(&random, 8), id = htole64(event);
        struct key_copy *copy = &copies[r];

        if (action < 4) {
            OK(sdb_dvv_put(BYTES(copy->set), r + 1, &reads[other].context,
                           action ? &(sdb_slice){&id, sizeof id} : NULL, &copy->set));
            copy->known |= read_events[other] | event;
            copy->superseded |= read_events[other] | (action ? 0 : event);
            event <<= 1;
        } else if (action < 6) {
            OK(sdb_dvv_read(BYTES(copy->set), &reads[other]));
            read_events[other] = copy->known;
        } else {
            OK(sdb_dvv_merge(BYTES(copies[other].set), BYTES(copy->set), &reversed));
            OK(sdb_dvv_merge(BYTES(copy->set), BYTES(copies[other].set), &copy->set));
            ck_assert(same_bytes(BYTES(reversed), BYTES(copy->set)));
            copy->known |= copies[other].known;
            copy->superseded |= copies[other].superseded;
        }
        expect_siblings(copy);
    }
    for (int r = 0; r < ACTORS; r++) sdb_encoded_done(&copies[r].set);
    sdb_encoded_done(&reversed);
}
END_TEST

START_TEST(sibling_sets_keep_reused_dots_and_refuse_truncation_and_excess)
{
    sdb_encoded a = {0}, b = {0};
    sdb_dvv_reader reader;

    OK(sdb_dvv_put(TEXT(""), 7, NULL, &TEXT("x"), &a));
    OK(sdb_dvv_put(TEXT(""), 7, NULL, &TEXT("y"), &b));
    OK(sdb_dvv_merge(BYTES(a), BYTES(b), &a));
    ck_assert(same_bytes(BYTES(a), TEXT("\1\1\7\1" "\7\1\1x" "\7\1\1y" "\0")));
    for (size_t size = 1; size < a.size; size++)
        IS(sdb_dvv_merge(BYTES(a), (sdb_slice){a.data, size}, &a), SDB_INVALID);
    IS(sdb_dvv_read(TEXT("\1\1\7\1" "\7\2\1x" "\0"), &reader), SDB_INVALID);
    for (int i = 2; i < SDB_DVV_SIBLINGS_MAX; i++)
        OK(sdb_dvv_put(BYTES(a), 7, NULL, &TEXT(""), &a));
    SAYS(sdb_dvv_put(BYTES(a), 7, NULL, &TEXT(""), &a), SDB_LIMIT, "1024 siblings");
    OK(sdb_dvv_read(BYTES(a), &reader));
    ck_assert_uint_eq(reader.count, SDB_DVV_SIBLINGS_MAX);
    OK(sdb_dvv_put(BYTES(a), 7, &reader.context, &TEXT("resolved"), &a));
    sdb_encoded_done(&a);
    sdb_encoded_done(&b);
}
END_TEST

static void expect_now(sdb_hlc *clock, uint64_t wall_ms, uint64_t ms, unsigned counter)
{
    uint64_t timestamp;

    OK(sdb_hlc_now(clock, wall_ms, &timestamp));
    ck_assert_uint_eq(SDB_HLC_MS(timestamp), ms);
    ck_assert_uint_eq(SDB_HLC_COUNTER(timestamp), counter);
}

START_TEST(hybrid_clock_is_monotonic_and_limits_drift)
{
    sdb_hlc clock = {.max_drift_ms = 500};
    uint64_t timestamp;

    expect_now(&clock, 1000, 1000, 0);
    expect_now(&clock, 1000, 1000, 1);
    expect_now(&clock, 10, 1000, 2);
    SAYS(sdb_hlc_observe(&clock, 1000, SDB_HLC_FROM_MS(1501)), SDB_LIMIT, "501 ms ahead");
    expect_now(&clock, 1001, 1001, 0);
    OK(sdb_hlc_observe(&clock, 1000, SDB_HLC_FROM_MS(1500) + 0xffff));
    OK(sdb_hlc_observe(&clock, 1000, 5));
    expect_now(&clock, 1002, 1501, 0);
    IS(sdb_hlc_now(&clock, UINT64_C(1) << 48, &timestamp), SDB_LIMIT);
    clock.last = UINT64_MAX;
    IS(sdb_hlc_now(&clock, 1000, &timestamp), SDB_LIMIT);
}
END_TEST

TCase *clock_cases(void)
{
    TCase *cases = tcase_create("clocks");
    int rounds = (int)suite_counts(2, 8, 200);

    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, vector_clocks_order_events_as_their_histories_do, 0, rounds);
    tcase_add_test(cases, vector_clock_limits_and_malformed_input_change_nothing);
    tcase_add_loop_test(cases, siblings_are_the_writes_that_no_client_had_read, 0, rounds);
    tcase_add_test(cases, sibling_sets_keep_reused_dots_and_refuse_truncation_and_excess);
    tcase_add_test(cases, hybrid_clock_is_monotonic_and_limits_drift);
    return cases;
}
