/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_expiry.c: the handles of one file agree on when a lease ends.
 *
 * A *holder* has received a message with a lease of 1 s, and a *rival* watches it through another
 * handle. The tests move the time themselves.
 */
#include <pthread.h>
#include <sdb/scheduler.h>
#include <sdb/share.h>

#include "engine/base/clock.h"
#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

enum { LEASE_MS = 1000, WAIT_MS = 10000, POLL_NS = 100000 };
enum roles { HOLDER_IS_GUEST, RIVAL_IS_GUEST, BOTH_ARE_GUESTS, ROLES };

static const char renewal[] = "SELECT queue_extend('q', receipt, 1000) FROM held";
static sdb_db *handles[3], *holder, *rival;
static sdb_sql *holder_sql;
static uint64_t deadline_ms;
static pthread_t helper;

static sdb_db *open_with_clock(void)
{
    sdb_db *db = share_open(SDB_OPEN_TAKE_TURNS);

    sdb__db_set_clock(db, kv_tell_time);
    return db;
}

static void grant_lease(enum roles roles)
{
    kv_clock_ms = 2 * sdb__clock_unix_ms(); /* a new engine, with the real time, ends no hold */
    for (size_t i = 0; i < 3; i++) handles[i] = open_with_clock();
    holder = handles[roles == RIVAL_IS_GUEST ? 0 : 1];
    rival = handles[roles == HOLDER_IS_GUEST ? 0 : 2];
    holder_sql = share_connect(holder);
    share_run(holder_sql, "SELECT queue_create('q'); SELECT queue_send('q', 'x');"
                          "CREATE TABLE held(receipt);"
                          "INSERT INTO held SELECT receipt FROM queue_receive('q', 1, 1000)");
    deadline_ms = kv_clock_ms + LEASE_MS;
    kv_clock_ms += LEASE_MS / 2;
}

static void close_handles(void)
{
    sdb_sql_close(holder_sql);
    for (size_t i = 3; i-- > 0;) OK(sdb_close(handles[i]));
}

static bool rival_receives(void)
{
    sdb_sql *sql = share_connect(rival);
    const int64_t count = share_number(sql, "SELECT count(*) FROM queue_receive('q', 1, 1000)");

    sdb_sql_close(sql);
    return count != 0;
}

/* Unlike rival_receives, this cannot end the rival's write lock. */
static bool rival_sees_expiry(void)
{
    return sdb__expiry_now_ms(&rival->expiry) >= deadline_ms;
}

static void expect_full_lease(void)
{
    kv_clock_ms += LEASE_MS - 1;
    ck_assert(!rival_receives());
    kv_clock_ms += 1;
    ck_assert(rival_receives());
}

static void *renew_patiently(void *locks_first)
{
    sdb_share_set_timeout(holder, 3600000);
    if (*(const bool *)locks_first) OK(sdb_share_lock(holder, 3600000));
    share_run(holder_sql, renewal);
    return NULL;
}

/* It waits at its commit, or in odd runs before its transaction, as the shell and drivers do. */
START_TEST(a_renewal_that_waits_for_another_handle_wins_a_full_lease)
{
    bool locks_first = _i % 2;

    grant_lease((enum roles)(_i / 2));
    OK(sdb_share_lock(rival, 0));
    ck_assert_int_eq(pthread_create(&helper, NULL, renew_patiently, &locks_first), 0);
    while (!sdb__writing_member(rival)->board->lock.is_wanted) sdb__clock_sleep_ns(POLL_NS);
    kv_clock_ms += WAIT_MS;
    ck_assert(!rival_sees_expiry());
    sdb_share_unlock(rival);
    ck_assert_int_eq(pthread_join(helper, NULL), 0);
    expect_full_lease();
    close_handles();
}
END_TEST

/* A hold without a time limit stands for the commit of a stopped process. */
START_TEST(an_idle_or_stopped_handle_delays_expiry_for_a_limited_time)
{
    struct expiry_hold hold = {0};

    grant_lease(HOLDER_IS_GUEST);
    share_run(holder_sql, "BEGIN");
    if (_i) sdb__expiry_wait_begin(&holder->expiry, &hold);
    else share_run(holder_sql, renewal);
    kv_clock_ms += EXPIRY_MAX_HOLD_MS - 1;
    ck_assert(!rival_receives());
    kv_clock_ms += 1;
    ck_assert(rival_receives());
    sdb__expiry_release(&holder->expiry, &hold);
    close_handles();
}
END_TEST

/* The death of a process releases this lock. */
START_TEST(a_hold_ends_with_its_process)
{
    grant_lease(HOLDER_IS_GUEST);
    const struct member *member = sdb__writing_member(holder);

    share_run(holder_sql, "BEGIN");
    share_run(holder_sql, renewal);
    kv_clock_ms += WAIT_MS;
    ck_assert(!rival_receives());
    ck_assert_int_eq(sdb__file_lock_set(member->fd, F_UNLCK, LOCKS_ALIVE, member->id), 0);
    kv_clock_ms += 1;
    ck_assert(rival_receives());
    close_handles();
}
END_TEST

START_TEST(the_next_owner_obeys_a_hold)
{
    struct expiry_hold hold = {0};

    grant_lease(BOTH_ARE_GUESTS);
    OK(sdb_close(handles[0]));
    handles[0] = NULL;
    sdb__expiry_wait_begin(&holder->expiry, &hold);
    kv_clock_ms += WAIT_MS;
    ck_assert(!rival_receives());
    sdb_db *engine = rival->guest->hosted;

    sdb__db_set_clock(engine, kv_tell_time);
    ck_assert_uint_lt(sdb__expiry_now_ms(&engine->expiry), deadline_ms);
    sdb__expiry_release(&holder->expiry, &hold);
    ck_assert_uint_eq(sdb__expiry_now_ms(&engine->expiry), kv_clock_ms);
    close_handles();
}
END_TEST

/* A process that was stopped posts a hold for a time that has passed. This uses the real time. */
START_TEST(an_expired_value_stays_expired_under_the_next_owner)
{
    sdb_db *owner = share_open(0), *late = share_open(0), *heir = share_open(0);
    const uint64_t expiry_ms = sdb__clock_unix_ms() + 50;
    struct expiry_hold hold = {0};
    sdb_keyspace *keyspace = kv_keyspace(heir, "k");

    OK(sdb_put_expiring(NULL, keyspace, (sdb_slice){"key", 3}, (sdb_slice){"x", 1}, expiry_ms));
    sdb_txn *keeper = kv_begin(owner, SDB_TXN_READ); /* delays the value's removal */

    while (sdb__expiry_now_ms(&owner->expiry) < expiry_ms) sdb__clock_sleep_ns(POLL_NS);
    sdb__expiry_hold(&late->expiry, &hold, expiry_ms - 1, UINT64_MAX);
    kv_expect(keyspace, "key", NULL);
    sdb_txn_abort(keeper);
    OK(sdb_close(owner));
    kv_expect(keyspace, "key", NULL);
    ck_assert_uint_ge(sdb__expiry_now_ms(&heir->guest->hosted->expiry), expiry_ms);
    sdb__expiry_release(&late->expiry, &hold);
    OK(sdb_close(late));
    OK(sdb_close(heir));
}
END_TEST

/* ---- refusals. The holder is the owner, whose timeout affects only the write lock. --------- */

static void lock_out_holder(void)
{
    sdb_share_set_timeout(holder, 1);
    OK(sdb_share_lock(rival, 0));
}

/* In run 1, the holder gives up. */
START_TEST(a_refused_renewal_can_be_retried)
{
    grant_lease(RIVAL_IS_GUEST);
    lock_out_holder();
    for (unsigned i = 0; i < 3; i++, kv_clock_ms += EXPIRY_RETRY_MS - 1)
        IS(sdb_sql_exec(holder_sql, renewal, NULL, NULL), SDB_BUSY);
    sdb_share_unlock(rival);
    ck_assert(!rival_receives());
    if (_i) {
        kv_clock_ms += 1;
        ck_assert(rival_receives());
    } else {
        share_run(holder_sql, renewal);
        expect_full_lease();
    }
    close_handles();
}
END_TEST

/* In run 1, the refusals precede the transactions. */
START_TEST(endless_refusals_delay_expiry_for_a_limited_time)
{
    struct expiry_hold hold = {0};

    grant_lease(RIVAL_IS_GUEST);
    lock_out_holder();
    for (unsigned ms = 0; ms <= EXPIRY_MAX_HOLD_MS; ms += 2500) {
        if (ms < EXPIRY_MAX_HOLD_MS) ck_assert(!rival_sees_expiry());
        if (_i) sdb__expiry_lock_wait_begin(&holder->expiry, &hold);
        for (unsigned i = 0; i < 2; i++, kv_clock_ms += 1250)
            if (!_i) IS(sdb_sql_exec(holder_sql, renewal, NULL, NULL), SDB_BUSY);
            else if (i) sdb__expiry_lock_wait_end(&holder->expiry, &hold, true);
    }
    ck_assert(rival_sees_expiry());
    close_handles();
}
END_TEST

/* ---- jobs --------------------------------------------------------------------------------- */

static void await_two_turns(void)
{
    const struct turns *turns = &holder->turns;

    for (unsigned waits = 0; waits < 2; waits++)
        for (const uint64_t since_ns = turns->since_ns; turns->since_ns == since_ns;)
            sdb__clock_sleep_ns(POLL_NS);
}

static void *unlock_after_lease(void *unused)
{
    await_two_turns();
    kv_clock_ms += LEASE_MS + LEASE_MS / 2;
    await_two_turns();
    sdb_share_unlock(rival);
    return unused;
}

static sdb_status lock_out_outcome(const sdb_job_call *call)
{
    ck_assert_uint_eq(call->deadline_ms, kv_clock_ms + LEASE_MS);
    lock_out_holder();
    ck_assert_int_eq(pthread_create(&helper, NULL, unlock_after_lease, NULL), 0);
    return SDB_OK;
}

START_TEST(a_jobs_outcome_waits_for_the_write_lock_beyond_its_lease)
{
    static const sdb_job_callback callback = {"lock", lock_out_outcome};
    const sdb_job_runner_options options = {sizeof options, &callback, .callback_count = 1};
    const sdb_job job = {sizeof job, .kind = SDB_JOB_CALLBACK, .target = "lock",
                         .max_attempts = 1, .timeout_ms = LEASE_MS};
    sdb_job_runner *runner;

    grant_lease(RIVAL_IS_GUEST);
    OK(sdb_job_schedule(holder, NULL, "j", &job));
    OK(sdb_job_runner_open(holder, &options, &runner));
    OK(sdb_job_runner_step(runner, 0));
    ck_assert_int_eq(pthread_join(helper, NULL), 0);
    sdb_job_runner_close(runner);
    ck_assert_int_eq(share_number(holder_sql, "SELECT successes FROM job_list('j')"), 1);
    close_handles();
}
END_TEST

TCase *share_expiry_case(void)
{
    TCase *tcase = share_case("expiry");

    tcase_add_loop_test(tcase, a_renewal_that_waits_for_another_handle_wins_a_full_lease, 0,
                        2 * ROLES);
    tcase_add_loop_test(tcase, an_idle_or_stopped_handle_delays_expiry_for_a_limited_time, 0, 2);
    tcase_add_test(tcase, a_hold_ends_with_its_process);
    tcase_add_test(tcase, the_next_owner_obeys_a_hold);
    tcase_add_test(tcase, an_expired_value_stays_expired_under_the_next_owner);
    tcase_add_loop_test(tcase, a_refused_renewal_can_be_retried, 0, 2);
    tcase_add_loop_test(tcase, endless_refusals_delay_expiry_for_a_limited_time, 0, 2);
    tcase_add_test(tcase, a_jobs_outcome_waits_for_the_write_lock_beyond_its_lease);
    return tcase;
}
