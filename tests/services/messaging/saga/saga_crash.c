/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_crash.c: cuts the power at every disk operation of a saga, and fails each of its
 * allocations. The saga must then reach the same end, with each effect applied once or undone.
 */
#include "tests/services/messaging/saga/saga_shop.h"

static const struct scenario {
    const char *script, *effects;
    sdb_saga_state state;
    const char *events; /* when it is choreographed */
} scenarios[] = {
    {"... ...", "111", SDB_SAGA_COMPLETED, "placed created paid "},
    {"..r ...", "000", SDB_SAGA_COMPENSATED, "placed created paid unavailable unpaid "},
    {".u. ...", "000", SDB_SAGA_COMPENSATED, "placed created unpaid "},
    {"..r .r.", "110", SDB_SAGA_PARKED, "placed created paid unavailable "},
    {"fff ...", "111", SDB_SAGA_COMPLETED, "placed created paid "},
    {"..u f..", "000", SDB_SAGA_COMPENSATED, "placed created paid unavailable unpaid "},
};

enum { STYLES = 2, SCENARIOS = sizeof scenarios / sizeof *scenarios };

struct trial {
    const struct scenario *scenario;
    bool is_choreographed;
};

static sdb_status place_order(sdb_txn *txn, void *context)
{
    const struct trial *trial = context;
    const sdb_slice script = kv_slice(trial->scenario->script);
    const sdb_status status = sdb_put(txn, shop.effects, TEXT("placed"), TEXT(""));

    if (status != SDB_OK) return status;
    return trial->is_choreographed ? sdb_saga_publish(shop.db, txn, "placed", "0", script)
                                   : sdb_saga_start(shop.db, txn, "checkout", "0", script);
}

/* The saga exists exactly if the caller's own write does. */
static void check_end(const struct trial *trial, bool must_exist)
{
    const struct scenario *scenario = trial->scenario;
    char byte;
    size_t size;
    const bool exists = sdb_get_copy(shop.effects, TEXT("placed"), &byte, 1, &size) == SDB_OK;

    ck_assert(exists || !must_exist);
    IS(shop_run(shop.runner), SDB_END);
    ck_assert_int_eq(shop_state(trial->is_choreographed ? "payment" : "checkout", "0"),
                     exists ? scenario->state : SDB_SAGA_ANY);
    ck_assert_str_eq(shop_effects("0"), exists ? scenario->effects : "000");
    ck_assert_str_eq(shop_events("0"), exists && trial->is_choreographed ? scenario->events : "");
}

/* Returns false if the saga ended before that disk operation. */
static bool crash_at(struct trial *trial, uint64_t step, sdb_durability durability, uint64_t seed)
{
    sdb_status status;
    bool has_crashed;

    shop_init();
    shop.options.durability = durability;
    shop_open();
    OK(sdb_sync(shop.db));
    sdb__sim_power_off_at(shop.io, sdb__sim_steps(shop.io) + step);
    status = sdb_txn_run(shop.db, SDB_TXN_WRITE, place_order, trial, 0);
    has_crashed = status != SDB_OK || shop_run(shop.runner) != SDB_END;
    ck_assert(!has_crashed || sdb__sim_is_off(shop.io));
    OK(sdb__sim_restart(shop.io, seed));
    sdb__sim_power_off_at(shop.io, 0);
    shop_close();
    shop_open();
    check_end(trial, status == SDB_OK && durability == SDB_DURABILITY_FULL);
    shop_done();
    return has_crashed;
}

START_TEST(reaches_its_end_after_a_crash_at_any_point)
{
    struct trial trial = {&scenarios[_i / STYLES], _i % STYLES};
    const uint64_t seed = suite_seed("saga crashes", 1);
    unsigned crashes = 0;

    /* Unsynced writes are all lost, all kept, or partly kept. */
    for (unsigned round = 0; round < suite_counts(3, 6, 24); round++) {
        const sdb_durability durability = round % 2 ? SDB_DURABILITY_FULL : SDB_DURABILITY_NONE;
        const uint64_t fate = round == 0 || round == 3 ? 0 : round < 3 ? UINT64_MAX : seed + round;

        for (uint64_t step = 1; crash_at(&trial, step, durability, fate); step++) crashes++;
    }
    printf("%u crashes\n", crashes);
    ck_assert_uint_ge(crashes, 12);
}
END_TEST

START_TEST(reaches_its_end_after_any_allocation_fails)
{
    static struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    struct trial trial = {&scenarios[1], _i};
    bool has_failed = true;

    for (long allowed = 0; has_failed; allowed += suite_counts(23, 7, 1)) {
        sdb_status status;
        long before;

        ledger.left = -1;
        shop_init();
        shop.options.allocator = &allocator;
        shop_open();
        before = ledger.asked;
        ledger.once = true;
        ledger.left = allowed;
        status = sdb_txn_run(shop.db, SDB_TXN_WRITE, place_order, &trial, 0);
        (void)shop_run(shop.runner);
        has_failed = ledger.asked - before > allowed;
        ledger.left = -1;
        shop_close();
        shop_open();
        check_end(&trial, status == SDB_OK);
        shop_done();
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

TCase *saga_crash_cases(void)
{
    TCase *cases = tcase_create("crash");

    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, reaches_its_end_after_a_crash_at_any_point, 0,
                        STYLES * (int)suite_counts(2, 4, SCENARIOS));
    tcase_add_loop_test(cases, reaches_its_end_after_any_allocation_fails, 0, STYLES);
    return cases;
}
