/* SPDX-License-Identifier: Apache-2.0 */
/* test_sequence.c: numbers handed out once, or for a time, and limits that outlive the process. */
#include <pthread.h>

#include "engine/base/bytes.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/lib/suite.h"
#include <sdb/lease.h>
#include <sdb/limit.h>
#include <sdb/sequence.h>

enum { THREADS = 4, NUMBERS = 3000 };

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
    io = kv_disk(3);
    options = kv_options(4096);
    atomic_store(&kv_clock_ms, UINT64_C(1700000000000));
    use(kv_open(io, &options));
}

static void teardown(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

/* ---- sequences ---------------------------------------------------------------------------- */

static sdb_sequence *open_sequence(uint64_t block)
{
    sdb_sequence *sequence;

    OK(sdb_sequence_open(keyspace, TEXT("numbers"), block, &sequence));
    return sequence;
}

static uint64_t next(sdb_sequence *sequence)
{
    uint64_t number;

    OK(sdb_sequence_next(sequence, &number));
    return number;
}

START_TEST(numbers_go_on_where_they_ended)
{
    sdb_sequence *sequence = open_sequence(10);

    for (uint64_t i = 1; i <= 25; i++) ck_assert_uint_eq(next(sequence), i);
    sdb_sequence_close(sequence);
    use(kv_reopen(io, &options, db));
    sequence = open_sequence(0);
    ck_assert_uint_eq(next(sequence), 26);
    sdb_sequence_close(sequence);
}
END_TEST

/* The counter lives on though everything else there expires. */
START_TEST(none_is_given_twice_where_values_expire)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_sequence *first, *second;

    how.ttl_ms = 1000;
    OK(sdb_keyspace_make(db, "short", &how, &keyspace));
    first = open_sequence(10);
    ck_assert_uint_eq(next(first), 1);
    atomic_fetch_add(&kv_clock_ms, 5000);
    second = open_sequence(10);
    ck_assert_uint_eq(next(second), 11);
    sdb_sequence_close(first);
    sdb_sequence_close(second);
}
END_TEST

START_TEST(none_is_given_twice_after_a_crash)
{
    sdb_sequence *sequence = open_sequence(10);

    for (uint64_t i = 1; i <= 15; i++) ck_assert_uint_eq(next(sequence), i);
    OK(sdb__sim_restart(io, 0)); /* what is closed now changes nothing more */
    sdb_sequence_close(sequence);
    (void)!sdb_close(db);
    use(kv_open(io, &options));
    sequence = open_sequence(10);
    ck_assert_uint_eq(next(sequence), 21);
    sdb_sequence_close(sequence);
}
END_TEST

START_TEST(two_handles_share_and_who_is_first_to_close_gives_nothing_back)
{
    sdb_sequence *first = open_sequence(5), *second = open_sequence(5);

    ck_assert_uint_eq(next(first), 1);
    ck_assert_uint_eq(next(second), 6);
    ck_assert_uint_eq(next(first), 2);
    sdb_sequence_close(first);
    ck_assert_uint_eq(next(second), 7);
    sdb_sequence_close(second);
    first = open_sequence(5);
    ck_assert_uint_eq(next(first), 8);
    sdb_sequence_close(first);
}
END_TEST

static _Atomic unsigned char given[THREADS * NUMBERS + 1];

static void *take_many(void *context)
{
    for (int i = 0; i < NUMBERS; i++) {
        uint64_t number;

        MUST(sdb_sequence_next(context, &number));
        if (number == 0 || number > THREADS * NUMBERS) abort();
        atomic_fetch_add(&given[number], 1);
    }
    return NULL;
}

START_TEST(threads_get_each_number_once)
{
    sdb_sequence *sequence = open_sequence(7);
    pthread_t threads[THREADS];

    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, take_many, sequence), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    for (size_t i = 1; i <= THREADS * NUMBERS; i++) ck_assert_int_eq(given[i], 1);
    sdb_sequence_close(sequence);
}
END_TEST

START_TEST(a_sequence_ends_and_other_values_are_none)
{
    uint8_t last[8];
    sdb_sequence *sequence;
    uint64_t number;

    put_u64(last, UINT64_MAX - 3);
    OK(sdb_put(NULL, keyspace, TEXT("numbers"), (sdb_slice){last, sizeof last}));
    sequence = open_sequence(2);
    ck_assert_uint_eq(next(sequence), UINT64_MAX - 3);
    ck_assert_uint_eq(next(sequence), UINT64_MAX - 2);
    ck_assert_uint_eq(next(sequence), UINT64_MAX - 1);
    SAYS(sdb_sequence_next(sequence, &number), SDB_LIMIT, "no numbers left");
    OK(sdb_put(NULL, keyspace, TEXT("numbers"), TEXT("text")));
    SAYS(sdb_sequence_next(sequence, &number), SDB_INVALID, "is not a sequence");
    sdb_sequence_close(sequence);
    IS(sdb_sequence_open(NULL, TEXT("x"), 0, &sequence), SDB_INVALID);
    sdb_sequence_close(NULL);
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------- */

static unsigned lease(const char *owner)
{
    uint64_t until_ms;
    unsigned number;

    OK(sdb_lease_take(NULL, keyspace, kv_slice(owner), 2, 1000, &number, &until_ms));
    ck_assert_uint_eq(until_ms, atomic_load(&kv_clock_ms) + 1000);
    return number;
}

START_TEST(a_number_is_its_owners_until_its_time_is_over)
{
    unsigned number;

    ck_assert_uint_eq(lease("a"), 0);
    ck_assert_uint_eq(lease("b"), 1);
    ck_assert_uint_eq(lease("c"), 2);
    SAYS(sdb_lease_take(NULL, keyspace, TEXT("d"), 2, 1000, &number, NULL), SDB_LIMIT,
         "all lease numbers below 3");
    atomic_fetch_add(&kv_clock_ms, 600);
    ck_assert_uint_eq(lease("b"), 1); /* for a second more */
    atomic_fetch_add(&kv_clock_ms, 600);
    ck_assert_uint_eq(lease("d"), 0);
    ck_assert_uint_eq(lease("b"), 1);
    OK(sdb_lease_give(NULL, keyspace, TEXT("d")));
    SAYS(sdb_lease_give(NULL, keyspace, TEXT("d")), SDB_NOTFOUND, "the owner holds no lease");
    ck_assert_uint_eq(lease("e"), 0);
    use(kv_reopen(io, &options, db));
    ck_assert_uint_eq(lease("b"), 1);
    ck_assert_uint_eq(lease("f"), 2);
}
END_TEST

START_TEST(two_at_once_do_not_get_one_number)
{
    sdb_txn *first = kv_begin(db, SDB_TXN_WRITE), *second = kv_begin(db, SDB_TXN_WRITE);
    unsigned number;

    OK(sdb_lease_take(first, keyspace, TEXT("a"), 9, 1000, &number, NULL));
    OK(sdb_lease_take(second, keyspace, TEXT("b"), 9, 1000, &number, NULL));
    OK(sdb_txn_commit(first));
    IS(sdb_txn_commit(second), SDB_CONFLICT);
    ck_assert_uint_eq(lease("b"), 1);
}
END_TEST

START_TEST(what_is_no_lease_is_refused)
{
    static const char name[1025];
    unsigned number;

    IS(sdb_lease_take(NULL, NULL, TEXT("a"), 2, 1, &number, NULL), SDB_INVALID);
    IS(sdb_lease_take(NULL, keyspace, TEXT("a"), 2, 1, NULL, NULL), SDB_INVALID);
    SAYS(sdb_lease_take(NULL, keyspace, TEXT("a"), 2, 0, &number, NULL), SDB_INVALID, "duration");
    SAYS(sdb_lease_take(NULL, keyspace, TEXT("a"), 65536, 1, &number, NULL), SDB_INVALID, "65535");
    SAYS(sdb_lease_take(NULL, keyspace, TEXT(""), 2, 1, &number, NULL), SDB_INVALID, "got 0");
    SAYS(sdb_lease_take(NULL, keyspace, (sdb_slice){name, sizeof name}, 2, 1, &number, NULL),
         SDB_INVALID, "got 1025");
    kv_put_text(keyspace, "something", "else");
    SAYS(sdb_lease_take(NULL, keyspace, TEXT("a"), 2, 1, &number, NULL), SDB_INVALID,
         "a key of 9 bytes");
}
END_TEST

static bool passes(const sdb_rate *rate, const char *who, sdb_rate_answer *answer)
{
    int let;

    OK(sdb_limit_take(NULL, keyspace, kv_slice(who), rate, 1, &let, answer));
    return let;
}

/* Each case: a kind of limit; two a second, as a user of a service has them. */
START_TEST(each_key_has_a_limit_which_outlives_the_process)
{
    const sdb_rate rate = {.kind = (sdb_rate_kind)_i, .count = 2, .period_ns = SDB_SECOND_NS,
                           .burst = 1};
    unsigned most = _i == SDB_RATE_BUCKET ? 1 : 2; /* QUEUE: one goes, one waits */
    sdb_rate_answer answer;
    uint64_t left;

    for (unsigned i = 0; i < most; i++) ck_assert(passes(&rate, "ann", &answer));
    ck_assert(!passes(&rate, "ann", &answer));
    ck_assert(passes(&rate, "bob", NULL));
    use(kv_lose_power(io, &options, db));
    ck_assert(!passes(&rate, "ann", &answer));
    atomic_fetch_add(&kv_clock_ms, answer.wait_ns / SDB_MS_NS + 1);
    ck_assert(passes(&rate, "ann", &answer));
    atomic_fetch_add(&kv_clock_ms, 60000);
    OK(sdb_expire(db, 0, NULL));
    OK(sdb_count_approx(keyspace, NULL, &left));
    ck_assert_uint_eq(left, 0); /* who is gone takes no space */
}
END_TEST

START_TEST(what_is_taken_in_a_transaction_counts_if_it_commits)
{
    const sdb_rate rate = {SDB_RATE_LOG, 1, SDB_SECOND_NS, 0};
    const sdb_rate other = {SDB_RATE_LOG, 3, SDB_SECOND_NS, 0}, short_ = {SDB_RATE_LOG, 1, 5, 0};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    int let;

    OK(sdb_limit_take(txn, keyspace, TEXT("ann"), &rate, 1, &let, NULL));
    ck_assert(let);
    OK(sdb_limit_take(txn, keyspace, TEXT("ann"), &rate, 1, &let, NULL));
    ck_assert(!let);
    sdb_txn_abort(txn);
    ck_assert(passes(&rate, "ann", NULL));
    ck_assert(!passes(&rate, "ann", NULL));
    ck_assert(passes(&other, "ann", NULL)); /* another rate begins anew */
    SAYS(sdb_limit_take(NULL, keyspace, TEXT("a"), &short_, 1, &let, NULL), SDB_INVALID,
         "at least 1 ms");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sequence");
    TCase *sequences = tcase_create("sequences"), *limits = tcase_create("limits");
    TCase *leases = tcase_create("leases");

    tcase_add_checked_fixture(sequences, setup, teardown);
    tcase_add_test(sequences, numbers_go_on_where_they_ended);
    tcase_add_test(sequences, none_is_given_twice_where_values_expire);
    tcase_add_test(sequences, none_is_given_twice_after_a_crash);
    tcase_add_test(sequences, two_handles_share_and_who_is_first_to_close_gives_nothing_back);
    tcase_add_test(sequences, threads_get_each_number_once);
    tcase_add_test(sequences, a_sequence_ends_and_other_values_are_none);
    tcase_add_checked_fixture(leases, setup, teardown);
    tcase_add_test(leases, a_number_is_its_owners_until_its_time_is_over);
    tcase_add_test(leases, two_at_once_do_not_get_one_number);
    tcase_add_test(leases, what_is_no_lease_is_refused);
    tcase_add_checked_fixture(limits, setup, teardown);
    tcase_add_loop_test(limits, each_key_has_a_limit_which_outlives_the_process, 0,
                        SDB_RATE_LOG + 1);
    tcase_add_test(limits, what_is_taken_in_a_transaction_counts_if_it_commits);
    tcase_set_timeout(sequences, 60);
    suite_add_tcase(suite, sequences);
    suite_add_tcase(suite, leases);
    suite_add_tcase(suite, limits);
    return suite_run(suite);
}
