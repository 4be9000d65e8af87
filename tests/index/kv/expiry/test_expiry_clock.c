/* SPDX-License-Identifier: Apache-2.0 */
/* test_expiry_clock.c: how renewals and steps of the wall clock affect the time of expiry. */
#include <sdb/replication.h>

#include "index/kv/core/txn_expiry.h"
#include "tests/index/kv/kv_fixture.h"

enum { START = 1000000 };

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *keyspace;

static void use(sdb_db *opened)
{
    db = opened;
    sdb__db_set_clock(db, kv_tell_time);
    keyspace = kv_keyspace(db, "a");
}

static void setup(void)
{
    io = kv_disk(7);
    options = kv_options(4096);
    kv_clock_ms = START;
    use(kv_open(io, &options));
}

static void teardown(void)
{
    ck_assert_ptr_null(db->expiry.holds);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void put_until(const char *key, const char *value, uint64_t expiry)
{
    OK(sdb_put_expiring(NULL, keyspace, kv_slice(key), kv_slice(value), expiry));
}

static void expect_expiry(const char *key, uint64_t expiry)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t found = 1;

    OK(sdb_expiry_get(txn, keyspace, kv_slice(key), &found));
    ck_assert_uint_eq(found, expiry);
    sdb_txn_abort(txn);
}

static bool is_visible(const char *key)
{
    char value[16];
    size_t size;
    const sdb_status status = sdb_get_copy(keyspace, kv_slice(key), value, sizeof value, &size);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    ck_assert_int_eq(sdb_get(txn, keyspace, kv_slice(key), &(sdb_slice){0}), status);
    sdb_txn_abort(txn);
    return status == SDB_OK;
}

START_TEST(value_does_not_expire_between_its_renewal_and_the_commit)
{
    sdb_txn *txn;

    put_until("early", "v", START + 10);
    put_until("k", "v", START + 100);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_expiry_set(txn, keyspace, TEXT("k"), START + 9000));
    kv_clock_ms += 5000;
    ck_assert(is_visible("k") && !is_visible("early"));
    if (_i) sdb_txn_abort(txn);
    else OK(sdb_txn_commit(txn));
    ck_assert(is_visible("k") == !_i);
}
END_TEST

START_TEST(forgotten_transaction_delays_expiry_for_a_limited_time)
{
    sdb_txn *txn;

    put_until("k", "v", START + 100);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_expiry_set(txn, keyspace, TEXT("k"), 0));
    kv_clock_ms += TXN_MAX_HOLD_MS - 1;
    ck_assert(is_visible("k"));
    kv_clock_ms += 1;
    ck_assert(!is_visible("k"));
    sdb_txn_abort(txn);
}
END_TEST

/* Each transaction reads "k", and writes another key before the previous one commits. */
START_TEST(overlapping_transactions_do_not_stop_expiry)
{
    sdb_txn *previous = NULL;

    put_until("k", "v", START + 100);
    for (uint8_t i = 0; i < 10; i++, kv_clock_ms += 50) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        IS(sdb_get(txn, keyspace, TEXT("k"), &(sdb_slice){0}), i < 3 ? SDB_OK : SDB_NOTFOUND);
        OK(sdb_put(txn, keyspace, (sdb_slice){&i, 1}, TEXT("v")));
        if (previous) OK(sdb_txn_commit(previous));
        previous = txn;
    }
    ck_assert(!is_visible("k"));
    sdb_txn_abort(previous);
}
END_TEST

static sdb_status pass_time(void *context, sdb_txn *txn)
{
    (void)context;
    (void)txn;
    kv_clock_ms += 5000;
    return SDB_OK;
}

/* The hook stands for a wait behind another commit. In run 1, there is no second attempt. */
START_TEST(renewal_that_waits_and_conflicts_can_be_retried)
{
    put_until("k", "v", START + 100);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_expiry_set(txn, keyspace, TEXT("k"), START + 1000));
    OK(sdb_put(txn, keyspace, TEXT("contested"), TEXT("mine")));
    put_until("contested", "theirs", START + 2000);
    sdb_commit_hook_set(db, pass_time, NULL);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    sdb_commit_hook_set(db, NULL, NULL);
    kv_clock_ms += 20;
    ck_assert(is_visible("k"));
    txn = kv_begin(db, SDB_TXN_WRITE);
    if (!_i) OK(sdb_expiry_set(txn, keyspace, TEXT("k"), START + 9000));
    kv_clock_ms += 500;
    ck_assert(is_visible("k") == !_i);
    OK(sdb_txn_commit(txn));
    ck_assert(is_visible("k") == !_i && !is_visible("contested"));
}
END_TEST

START_TEST(merge_finds_what_readers_see_while_the_clock_is_held)
{
    struct expiry_hold hold = {0};

    put_until("k", "a", START + 100);
    sdb__expiry_hold(&db->expiry, &hold, START, UINT64_MAX);
    kv_clock_ms += 5000;
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, TEXT("k"), TEXT("b")));
    expect_expiry("k", START + 100);
    sdb__expiry_release(&db->expiry, &hold);
    use(kv_lose_power(io, &options, db));
    ck_assert(!is_visible("k"));
}
END_TEST

START_TEST(small_step_back_revives_no_value_and_shortens_no_lease)
{
    put_until("old", "v", START);
    ck_assert(!is_visible("old"));
    kv_clock_ms -= EXPIRY_MAX_STEP_BACK_MS;
    OK(sdb_keyspace_set_ttl(keyspace, 10));
    OK(sdb_put(NULL, keyspace, TEXT("new"), TEXT("v")));
    ck_assert(is_visible("new") && !is_visible("old"));
    kv_clock_ms -= 1; /* now it counts as a correction */
    OK(sdb_put(NULL, keyspace, TEXT("new"), TEXT("v")));
    expect_expiry("new", kv_clock_ms + 10);
    kv_clock_ms += 10;
    ck_assert(!is_visible("new"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("expiry_clock");
    TCase *cases = tcase_create("clock");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, value_does_not_expire_between_its_renewal_and_the_commit, 0, 2);
    tcase_add_test(cases, forgotten_transaction_delays_expiry_for_a_limited_time);
    tcase_add_test(cases, overlapping_transactions_do_not_stop_expiry);
    tcase_add_loop_test(cases, renewal_that_waits_and_conflicts_can_be_retried, 0, 2);
    tcase_add_test(cases, merge_finds_what_readers_see_while_the_clock_is_held);
    tcase_add_test(cases, small_step_back_revives_no_value_and_shortens_no_lease);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
