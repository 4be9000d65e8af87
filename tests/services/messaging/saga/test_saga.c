/* SPDX-License-Identifier: Apache-2.0 */
/* test_saga.c: sagas with callbacks: outcomes, timeouts, operators, events, limits and threads. */
#include <pthread.h>

#include "engine/base/clock.h"
#include "services/messaging/saga/store/saga_store.h"
#include "tests/services/messaging/saga/saga_shop.h"

static void set_up(void)
{
    shop_init();
    shop_open();
}

static void start(const char *id, const char *script)
{
    OK(sdb_saga_start(shop.db, NULL, "checkout", id, kv_slice(script)));
}

static void expect_end(sdb_saga_state state, const char *trace, const char *effects)
{
    IS(shop_run(shop.runner), SDB_END);
    ck_assert_str_eq(shop.trace, trace);
    ck_assert_int_eq(shop_state("checkout", "0"), state);
    ck_assert_str_eq(shop_effects("0"), effects);
}

static void expect_message(unsigned step, const char *words)
{
    sdb_saga_info *saga;

    OK(sdb_saga_get(shop.db, NULL, "checkout", "0", &saga));
    ck_assert_msg(strstr(saga->steps[step].message, words), "%s", saga->steps[step].message);
    sdb_saga_free(saga);
}

/* ---- outcomes and time -------------------------------------------------------------------- */

static const struct {
    const char *script, *trace, *effects;
    sdb_saga_state state;
} outcomes[] = {
    {"... ...", "OPS", "111", SDB_SAGA_COMPLETED},
    {"fff ...", "OOPPSS", "111", SDB_SAGA_COMPLETED},
    {"r.. ...", "O", "000", SDB_SAGA_COMPENSATED},
    {".r. ...", "OPo", "000", SDB_SAGA_COMPENSATED},
    {"..r ff.", "OPSppoo", "000", SDB_SAGA_COMPENSATED},
    {"..u ...", "OPSSSpo", "000", SDB_SAGA_COMPENSATED},
    {".u. ...", "OPPPpo", "000", SDB_SAGA_COMPENSATED},
    {".x. ...", "OPPpo", "000", SDB_SAGA_COMPENSATED},
    {"..r .r.", "OPSp", "110", SDB_SAGA_PARKED},
    {"..r u..", "OPSpoo", "100", SDB_SAGA_PARKED},
};

START_TEST(compensates_what_may_have_taken_effect)
{
    start("0", outcomes[_i].script);
    expect_end(outcomes[_i].state, outcomes[_i].trace, outcomes[_i].effects);
}
END_TEST

START_TEST(backoff_doubles_up_to_its_limit_across_restarts)
{
    static const uint64_t pauses_ms[] = {200, 400, 800, 1000, 1000};
    sdb_saga_info *saga;

    shop.steps[0].attempts = 9;
    shop.steps[0].max_backoff_ms = 1000;
    shop_define();
    start("0", "u.. ...");
    for (size_t i = 0; i < sizeof pauses_ms / sizeof *pauses_ms; i++) {
        OK(sdb_saga_run(shop.runner, 0));
        OK(sdb_saga_get(shop.db, NULL, "checkout", "0", &saga));
        ck_assert_uint_ge(saga->due_ms - kv_clock_ms, pauses_ms[i] / 2);
        ck_assert_uint_le(saga->due_ms - kv_clock_ms, pauses_ms[i]);
        kv_clock_ms = saga->due_ms - 1;
        sdb_saga_free(saga);
        shop_close();
        shop_open();
        IS(sdb_saga_run(shop.runner, 0), SDB_TIMEOUT);
        kv_clock_ms++;
    }
}
END_TEST

static void take_too_long(sdb_saga_call *call)
{
    kv_clock_ms += call->timeout_ms + 1;
}

START_TEST(slow_local_step_is_rolled_back_and_retried)
{
    shop.during[0] = take_too_long;
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPLETED, "OOPS", "111");
    expect_message(0, "did not end within");
}
END_TEST

START_TEST(no_action_begins_after_the_deadline)
{
    shop.types[0].timeout_ms = 1000;
    shop_define();
    shop.during[1] = take_too_long;
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPENSATED, "OPpo", "000");
}
END_TEST

static void let_another_runner_finish(sdb_saga_call *call)
{
    sdb_saga_runner *other = shop_runner();

    (void)call;
    IS(sdb_saga_run(shop.runner, 0), SDB_INVALID);
    IS(sdb_saga_run(other, 0), SDB_TIMEOUT); /* the lease holds */
    IS(shop_run(other), SDB_END);
    sdb_saga_runner_close(other);
}

START_TEST(outcome_after_a_takeover_is_ignored)
{
    shop.during[1] = let_another_runner_finish;
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPLETED, "OPPS", "111");
}
END_TEST

START_TEST(failed_commit_counts_as_an_attempt)
{
    kv_put_text(shop.effects, "0/2", "\1"); /* the step's merge needs 8 bytes */
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPENSATED, "OPSSSpo", "001");
}
END_TEST

/* ---- operators ---------------------------------------------------------------------------- */

static void abort_meanwhile(sdb_saga_call *call)
{
    OK(sdb_saga_abort(shop.db, call->txn, "checkout", "0", NULL));
}

START_TEST(abort_waits_for_the_attempt_in_progress)
{
    static const char *const traces[] = {"Oo", "OPpo", "OPSspo"};

    shop.during[_i] = abort_meanwhile;
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPENSATED, traces[_i], "000");
}
END_TEST

START_TEST(parked_saga_waits_for_retry_or_resolve)
{
    start("0", "..r .r.");
    SAYS(sdb_saga_retry(shop.db, NULL, "checkout", "0"), SDB_CONSTRAINT, "running, not parked");
    expect_end(SDB_SAGA_PARKED, "OPSp", "110");
    expect_message(1, "declined");
    kv_clock_ms += 1000 * SAGA_DAY_MS;
    OK(sdb_saga_retry(shop.db, NULL, "checkout", "0"));
    expect_end(SDB_SAGA_PARKED, "OPSpp", "110");
    OK(sdb_saga_resolve(shop.db, NULL, "checkout", "0", "paid in cash"));
    expect_end(SDB_SAGA_COMPENSATED, "OPSppo", "010");
    expect_message(1, "paid in cash");
    kv_clock_ms += 30 * SAGA_DAY_MS;
    IS(sdb_saga_abort(shop.db, NULL, "checkout", "0", NULL), SDB_NOTFOUND);
}
END_TEST

START_TEST(saga_keeps_its_definition_and_parks_without_a_callback)
{
    start("0", "... ...");
    expect_end(SDB_SAGA_COMPLETED, "OPS", "111");
    shop.types[0].step_count = 2;
    shop_define();
    OK(sdb_saga_abort(shop.db, NULL, "checkout", "0", NULL));
    expect_end(SDB_SAGA_PARKED, "OPS", "111");
    expect_message(2, "no local callback for the step stock");
    shop.types[0].step_count = 3;
    OK(sdb_saga_undefine(shop.db, NULL, "checkout"));
    OK(sdb_saga_retry(shop.db, NULL, "checkout", "0"));
    expect_end(SDB_SAGA_COMPENSATED, "OPSspo", "000");
}
END_TEST

static int add_id(void *ids, const sdb_saga_info *saga)
{
    *strchr(ids, '\0') = *saga->id;
    return 0;
}

static void expect_list(sdb_saga_state state, const char *type, const char *after, const char *ids)
{
    char found[8] = "";

    OK(sdb_saga_list(shop.db, state, type, after, add_id, found));
    ck_assert_str_eq(found, ids);
}

START_TEST(list_filters_and_continues)
{
    start("1", "... ...");
    start("2", "..r .r.");
    start("3", "... ...");
    IS(shop_run(shop.runner), SDB_END);
    OK(sdb_saga_start(shop.db, NULL, "stock", "4", TEXT("")));
    expect_list(SDB_SAGA_ANY, NULL, NULL, "1234");
    expect_list(SDB_SAGA_ANY, "checkout", "checkout/1", "23");
    expect_list(SDB_SAGA_ANY, "checkout", "z", "");
    expect_list(SDB_SAGA_ANY, "check", NULL, "");
    expect_list(SDB_SAGA_RUNNING, NULL, NULL, "4");
    expect_list(SDB_SAGA_PARKED, NULL, NULL, "2");
    expect_list(SDB_SAGA_COMPLETED, NULL, "checkout/1", "3");
}
END_TEST

/* ---- events ------------------------------------------------------------------------------- */

START_TEST(publisher_that_commits_late_is_not_skipped)
{
    sdb_txn *late = kv_begin(shop.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    sdb_txn *aborted = kv_begin(shop.db, SDB_TXN_WRITE);

    OK(sdb_saga_publish(shop.db, late, "placed", "1", TEXT("... ...")));
    OK(sdb_saga_publish(shop.db, aborted, "placed", "2", TEXT("... ...")));
    OK(sdb_saga_start(shop.db, aborted, "checkout", "2", TEXT("... ...")));
    sdb_txn_abort(aborted);
    for (int i = 0; i < 2; i++) OK(sdb_saga_publish(shop.db, NULL, "placed", "3", TEXT("... ...")));
    IS(shop_run(shop.runner), SDB_END);
    OK(sdb_txn_commit(late));
    IS(shop_run(shop.runner), SDB_END);
    ck_assert_str_eq(shop_events("1"), "placed created paid ");
    ck_assert_str_eq(shop_effects("2"), "000");
    ck_assert_str_eq(shop_events("3"), "placed placed created paid ");
    ck_assert_str_eq(shop_effects("3"), "111");
}
END_TEST

START_TEST(abort_event_before_the_start_event_wins)
{
    OK(sdb_saga_publish(shop.db, NULL, "unavailable", "0", TEXT("")));
    OK(sdb_saga_publish(shop.db, NULL, "created", "0", TEXT("... ...")));
    OK(sdb_saga_undefine(shop.db, NULL, "order"));
    expect_end(SDB_SAGA_ANY, "", "000");
    ck_assert_int_eq(shop_state("payment", "0"), SDB_SAGA_COMPENSATED);
    ck_assert_int_eq(shop_state("order", "0"), SDB_SAGA_ANY);
}
END_TEST

static int expect_next_event(void *position, const sdb_saga_event *event)
{
    ck_assert_uint_eq(event->position, ++*(uint64_t *)position);
    ck_assert_uint_eq(strtoul(event->id, NULL, 10), event->position);
    return 0;
}

START_TEST(events_keep_their_order_and_report_expiry)
{
    uint64_t position = 10;
    char id[16];

    for (int i = 1; i <= 200; i++) {
        (void)snprintf(id, sizeof id, "%d", i);
        OK(sdb_saga_publish(shop.db, NULL, "other", id, TEXT("")));
        if (i == 100) OK(sdb_saga_run(shop.runner, 0));
    }
    IS(shop_run(shop.runner), SDB_END);
    OK(sdb_saga_events(shop.db, position, expect_next_event, &position));
    ck_assert_uint_eq(position, 200);
    kv_clock_ms += 30 * SAGA_DAY_MS;
    SAYS(sdb_saga_events(shop.db, 10, expect_next_event, &position), SDB_NOTFOUND, "event 11");
}
END_TEST

/* ---- bad input and the format ------------------------------------------------------------- */

START_TEST(bad_input_is_refused)
{
    static char large[SDB_SAGA_INPUT_MAX + 1];
    char name[16];

    start("0", "... ...");
    IS(sdb_saga_start(shop.db, NULL, "checkout", "0", TEXT("... ...")), SDB_EXISTS);
    SAYS(sdb_saga_start(shop.db, NULL, "checkout", "0", TEXT("")), SDB_CONSTRAINT, "different");
    SAYS(sdb_saga_start(shop.db, NULL, "other", "0", TEXT("")), SDB_NOTFOUND, "not defined");
    SAYS(sdb_saga_start(shop.db, NULL, "checkout", "a/b", TEXT("")), SDB_INVALID, "saga id");
    SAYS(sdb_saga_start(shop.db, NULL, "checkout", "1", (sdb_slice){large, sizeof large}),
         SDB_LIMIT, "65536");
    shop.steps[1].name = "order";
    SAYS(sdb_saga_define(shop.db, NULL, shop.types), SDB_INVALID, "step 2: the name order");
    shop.steps[0].action_url = "http://localhost/";
    SAYS(sdb_saga_define(shop.db, NULL, shop.types), SDB_INVALID, "callbacks and URLs");
    shop.types[3].name = name;
    for (int i = SHOP_TYPES; i <= SDB_SAGA_TYPES_MAX; i++) {
        sdb_txn *rival = NULL;

        if (i == SDB_SAGA_TYPES_MAX - 1) { /* two transactions want the last place */
            OK(sdb_txn_begin(shop.db, SDB_TXN_WRITE, &rival));
            (void)snprintf(name, sizeof name, "rival");
            OK(sdb_saga_define(shop.db, rival, &shop.types[3]));
        }
        (void)snprintf(name, sizeof name, "t%d", i);
        IS(sdb_saga_define(shop.db, NULL, &shop.types[3]),
           i < SDB_SAGA_TYPES_MAX ? SDB_OK : SDB_LIMIT);
        if (rival) IS(sdb_txn_commit(rival), SDB_CONFLICT);
    }
    shop.types[3].name = "stock";
}
END_TEST

START_TEST(reads_version_1_and_reports_damage)
{
    static const char record[] =
        "\1\10checkout\0\0\x64\0\0\0\0\0\0\0\0\1"        /* version, type */
        "\5order\0\0\1\0\0\0\0\0\0\x64\3\2\1\1"          /* its step */
        "\0010\0\04000112233445566778899aabbccddeeff\0"  /* id, key */
        "\7... ...\0\3\0\3why\0\1\2\0\5\0"               /* input, parked */
        "\2\3\2\0\0\4down\0";                            /* the step's progress */
    sdb_keyspace *keyspace = kv_keyspace(shop.db, SAGA_KEYSPACE);

    start("0", "... ...");
    for (size_t size = 0; size < sizeof record - 1; size++) {
        OK(sdb_put(NULL, keyspace, TEXT("scheckout/0"), (sdb_slice){record, size}));
        SAYS(sdb_saga_run(shop.runner, 0), SDB_CORRUPT, "scheckout/0");
    }
    OK(sdb_del(NULL, keyspace, TEXT("scheckout/0")));
    expect_end(SDB_SAGA_ANY, "", "000");
    OK(sdb_put(NULL, keyspace, TEXT("scheckout/0"), TEXT(record)));
    expect_end(SDB_SAGA_PARKED, "", "000");
    expect_message(0, "down");
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

static void *run_until_stopped(void *is_stopped)
{
    sdb_saga_runner *runner = shop_runner();

    while (!*(atomic_bool *)is_stopped) {
        const sdb_status status = sdb_saga_run(runner, 50);

        ck_assert_msg(status >= SDB_OK || status == SDB_TIMEOUT, "%s", sdb_errmsg());
    }
    sdb_saga_runner_close(runner);
    return NULL;
}

START_TEST(waiting_runners_share_the_work)
{
    const unsigned count = suite_count(16, SHOP_ORDERS);
    atomic_bool is_stopped = false;
    struct kv_folder folder;
    pthread_t threads[3];
    char id[16];

    shop_init();
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, "shop.sdb"), NULL, &shop.db));
    shop_attach();
    for (int i = 0; i < 3; i++)
        ck_assert(!pthread_create(&threads[i], NULL, run_until_stopped, &is_stopped));
    for (unsigned i = 1; i < count; i++) {
        (void)snprintf(id, sizeof id, "%u", i);
        OK(sdb_saga_publish(shop.db, NULL, "placed", id, kv_slice(i % 2 ? "... ..." : "..r ...")));
        if (i % 8 == 0) OK(sdb_checkpoint(shop.db));
    }
    for (unsigned i = 1; i < count; i++) {
        (void)snprintf(id, sizeof id, "%u", i);
        while (i % 2 ? shop_state("stock", id) != SDB_SAGA_COMPLETED
                     : shop_state("order", id) != SDB_SAGA_COMPENSATED)
            sdb__clock_sleep_ns(1000000);
        ck_assert_str_eq(shop_effects(id), i % 2 ? "111" : "000");
    }
    is_stopped = true;
    for (int i = 0; i < 3; i++) ck_assert(!pthread_join(threads[i], NULL));
    ck_assert_str_eq(shop_events("2"), "placed created paid unavailable unpaid ");
    shop_done();
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("saga");
    TCase *rules = tcase_create("rules"), *threads = tcase_create("threads");

    tcase_set_timeout(rules, 300);
    tcase_add_checked_fixture(rules, set_up, shop_done);
    tcase_add_loop_test(rules, compensates_what_may_have_taken_effect, 0,
                        sizeof outcomes / sizeof *outcomes);
    tcase_add_test(rules, backoff_doubles_up_to_its_limit_across_restarts);
    tcase_add_test(rules, slow_local_step_is_rolled_back_and_retried);
    tcase_add_test(rules, no_action_begins_after_the_deadline);
    tcase_add_test(rules, outcome_after_a_takeover_is_ignored);
    tcase_add_test(rules, failed_commit_counts_as_an_attempt);
    tcase_add_loop_test(rules, abort_waits_for_the_attempt_in_progress, 0, SHOP_STEPS);
    tcase_add_test(rules, parked_saga_waits_for_retry_or_resolve);
    tcase_add_test(rules, saga_keeps_its_definition_and_parks_without_a_callback);
    tcase_add_test(rules, list_filters_and_continues);
    tcase_add_test(rules, publisher_that_commits_late_is_not_skipped);
    tcase_add_test(rules, abort_event_before_the_start_event_wins);
    tcase_add_test(rules, events_keep_their_order_and_report_expiry);
    tcase_add_test(rules, bad_input_is_refused);
    tcase_add_test(rules, reads_version_1_and_reports_damage);
    suite_add_tcase(suite, rules);
    tcase_set_timeout(threads, 300);
    tcase_add_test(threads, waiting_runners_share_the_work);
    suite_add_tcase(suite, threads);
    if (!suite_is_quick_tsan()) suite_add_tcase(suite, saga_crash_cases());
    return suite_run(suite);
}
