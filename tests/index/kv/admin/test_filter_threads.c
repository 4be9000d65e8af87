/* SPDX-License-Identifier: Apache-2.0 */
/* test_filter_threads.c: compaction filters in the background, and in shared files. */
#include <sdb/monitor.h>
#include <sdb/replication.h>
#include <signal.h>
#include <sys/wait.h>

#include "engine/base/clock.h"
#include "tests/index/kv/admin/filter_fixture.h"

enum { ENTRIES = 3000, ENGINES = 2 };

/* A wait that is in vain fails before the test's timeout, which would not count for a mutant. */
enum { POLLS_MAX = 40000 };
#define AWAIT(condition)                                                                           \
    for (unsigned polls = 0; sdb__clock_sleep_ns(SDB_MS_NS), !(condition);)                        \
    ck_assert_msg(++polls < POLLS_MAX, "never true: %s", #condition)

static const sdb_compaction_filter_options often = {.size = sizeof often, .interval_ms = 1};
static struct kv_folder folder;

static void make_folder(void)
{
    kv_folder_make(&folder);
}

static void remove_folder(void)
{
    kv_folder_remove(&folder);
}

static sdb_db *open_file(unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.flags = flags;
    options.durability = SDB_DURABILITY_NONE;
    OK(sdb_open(kv_in(&folder, "db"), &options, &db));
    return db;
}

static sdb_keyspace *create_data(sdb_db *db, const char *name, int engine, unsigned count)
{
    sdb_keyspace *keyspace = kv_make(db, name, engine);

    put_entries(keyspace, count);
    return keyspace;
}

/* Waits for a pass that has begun after the call. */
static void await_new_pass(sdb_keyspace *keyspace)
{
    const uint64_t passes = filter_stats(keyspace).passes + 2;

    AWAIT(filter_stats(keyspace).passes >= passes);
}

static void expect_child_succeeds(pid_t child)
{
    int status;

    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}

/* ---- scheduling --------------------------------------------------------------------------- */

START_TEST(passes_repeat_in_the_background)
{
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", _i, ENTRIES);

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    for (unsigned round = 0; round < 2; round++) {
        await_new_pass(data);
        expect_entries(data, 0, ENTRIES, values_after);
        put_entries(data, ENTRIES);
        OK(sdb_compaction_filter_run(data, NULL, NULL, NULL));
        expect_entries(data, 0, ENTRIES, values_after);
        put_entries(data, ENTRIES);
    }
    OK(sdb_close(db));
}
END_TEST

START_TEST(filters_that_rest_do_not_hold_up_another)
{
    static const char large[3600] = "";
    const sdb_compaction_filter_options resting[] = {
        {.size = sizeof *resting, .interval_ms = UINT64_MAX},
        {.size = sizeof *resting, .interval_ms = 1, .bytes_per_second = 1},
        {.size = sizeof *resting, .interval_ms = 1, .flags = SDB_COMPACTION_FILTER_MANUAL}};
    sdb_db *db = open_file(0);
    sdb_keyspace *busy = create_data(db, "busy", SDB_ENGINE_BTREE, 3);
    sdb_keyspace *data = kv_keyspace(db, "data");
    atomic_uint calls = 0;

    OK(sdb_put(NULL, data, TEXT("large"), (sdb_slice){large, sizeof large}));
    OK(sdb_compaction_filter_set(data, obey_value, &calls, &resting[_i]));
    OK(sdb_compaction_filter_set(busy, obey_value, NULL, &often));
    AWAIT(filter_stats(busy).passes > 20);
    ck_assert_uint_eq(calls, resting[_i].flags ? 0 : 1);
    OK(sdb_close(db));
}
END_TEST

static sdb_status write_all_entries(sdb_txn *txn, void *keyspace)
{
    sdb_status status = SDB_OK;

    for (unsigned n = 0; n < 30 && status == SDB_OK; n++) {
        const struct numbered_key key = key_of(n);

        status = sdb_put(txn, keyspace, kv_slice(key.text), TEXT("user"));
    }
    sdb__clock_sleep_ns(10 * SDB_MS_NS);
    return status;
}

static sdb_status always_change(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                                sdb_compaction_decision *decision)
{
    (void)context;
    (void)txn;
    (void)key;
    return sdb_compaction_change(decision, kv_is(value, "a") ? TEXT("b") : TEXT("a"));
}

START_TEST(a_slow_transaction_wins_against_a_restless_filter)
{
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, 30);

    OK(sdb_compaction_filter_set(data, always_change, NULL, &often));
    await_new_pass(data);
    OK(sdb_txn_run(db, SDB_TXN_WRITE, write_all_entries, data, 0));
    await_new_pass(data);
    OK(sdb_close(db));
}
END_TEST

/* ---- ending ------------------------------------------------------------------------------- */

struct slow_calls {
    atomic_uint begun, ended;
};

static sdb_status decide_slowly(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                                sdb_compaction_decision *decision)
{
    struct slow_calls *calls = context;

    calls->begun++;
    sdb__clock_sleep_ns(100 * SDB_MS_NS);
    return obey_value(&calls->ended, txn, key, value, decision);
}

enum { BY_CLEAR, BY_SET, BY_DROP, BY_CLOSE, ENDINGS };

START_TEST(ending_a_filter_waits_for_its_call)
{
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, ENTRIES);
    struct slow_calls calls = {0};

    OK(sdb_compaction_filter_set(data, decide_slowly, &calls, &often));
    AWAIT(calls.begun);
    OK(_i == BY_CLEAR  ? sdb_compaction_filter_clear(data)
       : _i == BY_SET  ? sdb_compaction_filter_set(data, obey_value, NULL, NULL)
       : _i == BY_DROP ? sdb_keyspace_drop(data)
                       : sdb_close(db));
    const unsigned ended = calls.ended;

    if (_i == BY_SET) AWAIT(filter_stats(data).passes);
    if (_i != BY_CLOSE) OK(sdb_close(db));
    ck_assert_uint_eq(calls.begun, ended);
}
END_TEST

static void *run_until_cancelled(void *keyspace)
{
    SAYS(sdb_compaction_filter_run(keyspace, NULL, NULL, NULL), SDB_CANCELLED, "removed");
    return NULL;
}

START_TEST(a_clear_cancels_a_pass_that_waits_for_its_rate)
{
    const sdb_compaction_filter_options slow = {
        .size = sizeof slow, .bytes_per_second = 1, .flags = SDB_COMPACTION_FILTER_MANUAL};
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, ENTRIES);
    pthread_t thread;

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &slow));
    ck_assert_int_eq(pthread_create(&thread, NULL, run_until_cancelled, data), 0);
    AWAIT(filter_stats(data).kept);
    IS(sdb_close(db), SDB_BUSY);
    OK(sdb_compaction_filter_clear(data));
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    OK(sdb_close(db));
}
END_TEST

START_TEST(passes_go_on_after_a_refused_close)
{
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, 3);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    IS(sdb_close(db), SDB_BUSY);
    await_new_pass(data);
    sdb_txn_abort(txn);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_drop_by_another_handle_ends_the_filter)
{
    sdb_db *owner = open_file(SDB_OPEN_SHARED), *guest = open_file(SDB_OPEN_SHARED);
    sdb_keyspace *data = create_data(_i ? guest : owner, "data", SDB_ENGINE_BTREE, 3);
    sdb_compaction_filter_stats stats = {.size = sizeof stats};

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    await_new_pass(data);
    OK(sdb_keyspace_drop(kv_keyspace(_i ? owner : guest, "data")));
    AWAIT(sdb_compaction_filter_stat(data, &stats) == SDB_NOTFOUND);
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

/* ---- errors and roles --------------------------------------------------------------------- */

static sdb_status fail_twice(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                             sdb_compaction_decision *decision)
{
    if (kv_is(key, "02000") && ++*(unsigned *)context <= 2) return SDB_LIMIT;
    return obey_value(NULL, txn, key, value, decision);
}

static void count_error(void *context, const sdb_background_error *error)
{
    ck_assert_int_eq(error->job, SDB_BACKGROUND_FILTER);
    ck_assert_int_eq(error->status, SDB_LIMIT);
    ck_assert(!error->is_fatal && strstr(error->message, "keyspace \"data\""));
    ++*(atomic_uint *)context;
}

/* The second time, the handle has been deposed. */
START_TEST(an_error_is_reported_once_and_the_batch_is_retried)
{
    sdb_db *db = open_file(SDB_OPEN_SHARED);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, ENTRIES);
    sdb_db *other = _i ? open_file(SDB_OPEN_SHARED | SDB_OPEN_BECOME_OWNER) : NULL;
    atomic_uint reports = 0;
    unsigned attempts = 0;

    OK(sdb_on_background_error(db, count_error, &reports));
    OK(sdb_compaction_filter_set(kv_keyspace(db, "healthy"), obey_value, NULL, &often));
    OK(sdb_compaction_filter_set(data, fail_twice, &attempts, NULL));
    AWAIT(filter_stats(data).passes);
    ck_assert_uint_eq(reports, 1);
    ck_assert_uint_eq(filter_stats(data).errors, 2);
    ck_assert_uint_eq(filter_stats(data).kept, ENTRIES / 3);
    expect_entries(data, 0, ENTRIES, values_after);
    OK(sdb_close(db));
    OK(sdb_close(other));
}
END_TEST

START_TEST(a_follower_begins_to_filter_when_it_can_write)
{
    const sdb_replication_options options = {.size = sizeof options};
    sdb_db *db = open_file(0);
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, 3);
    sdb_replication *replication;
    atomic_uint calls = 0;

    OK(sdb_replication_open(db, &options, &replication));
    OK(sdb_compaction_filter_set(data, obey_value, &calls, NULL));
    sdb__clock_sleep_ns(50 * SDB_MS_NS);
    ck_assert_uint_eq(calls + filter_stats(data).errors, 0);
    sdb_replication_close(replication);
    OK(sdb_replication_detach(db));
    AWAIT(filter_stats(data).passes);
    expect_entries(data, 0, 3, values_after);
    OK(sdb_close(db));
}
END_TEST

/* ---- processes ---------------------------------------------------------------------------- */

START_TEST(a_guest_filters_and_outlasts_the_owner)
{
    sdb_db *owner = open_file(SDB_OPEN_SHARED), *guest = open_file(SDB_OPEN_SHARED);
    sdb_keyspace *owned = create_data(owner, "data", _i, ENTRIES);
    sdb_keyspace *data = kv_keyspace(guest, "data");

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    await_new_pass(data);
    expect_entries(owned, 0, ENTRIES, values_after);
    put_entries(owned, ENTRIES);
    OK(sdb_close(owner));
    await_new_pass(data);
    expect_entries(data, 0, ENTRIES, values_after);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(a_deposed_owner_goes_on_filtering)
{
    sdb_db *first = open_file(SDB_OPEN_SHARED);
    sdb_keyspace *data = create_data(first, "data", _i, ENTRIES);

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    sdb_db *second = open_file(SDB_OPEN_SHARED | SDB_OPEN_BECOME_OWNER);

    put_entries(kv_keyspace(second, "data"), ENTRIES);
    await_new_pass(data);
    expect_entries(kv_keyspace(second, "data"), 0, ENTRIES, values_after);
    OK(sdb_close(first));
    OK(sdb_close(second));
}
END_TEST

START_TEST(a_pass_leaves_the_write_lock_to_the_program)
{
    const unsigned flags = SDB_OPEN_SHARED | (_i / 2 ? SDB_OPEN_TAKE_TURNS : 0);
    sdb_db *owner = open_file(flags), *guest = open_file(flags), *db = _i % 2 ? guest : owner;
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, 3);

    OK(sdb_share_lock(db, 0));
    OK(sdb_compaction_filter_set(data, obey_value, NULL, NULL));
    AWAIT(filter_stats(data).removed);
    ck_assert(sdb_share_has_lock(db));
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

static sdb_status die_halfway(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                              sdb_compaction_decision *decision)
{
    if (kv_is(key, "02000")) (void)raise(SIGKILL);
    return obey_value(context, txn, key, value, decision);
}

START_TEST(another_process_finishes_after_a_kill)
{
    sdb_db *db = open_file(0);
    int status;

    (void)create_data(db, "data", _i, ENTRIES);
    OK(sdb_close(db));
    const pid_t child = fork();

    if (child == 0) {
        OK(sdb_compaction_filter_set(kv_keyspace(open_file(SDB_OPEN_SHARED), "data"), die_halfway,
                                     NULL, NULL));
        for (;;) (void)pause();
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    db = open_file(SDB_OPEN_SHARED);
    sdb_keyspace *data = kv_keyspace(db, "data");

    expect_entries(data, 0, 900, values_after);
    expect_entries(data, 2000, ENTRIES, values_before);
    OK(sdb_compaction_filter_set(data, obey_value, NULL, NULL));
    AWAIT(filter_stats(data).passes);
    expect_entries(data, 0, ENTRIES, values_after);
    kv_check_sound(db);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_child_cannot_use_a_memory_database_that_has_the_thread)
{
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    sdb_keyspace *data = create_data(db, "data", SDB_ENGINE_BTREE, 3);

    OK(sdb_compaction_filter_set(data, obey_value, NULL, &often));
    await_new_pass(data);
    const pid_t child = fork();

    if (child == 0)
        _exit(!sdb_is_inherited(db) ||
              sdb_compaction_filter_run(data, NULL, NULL, NULL) != SDB_INVALID ||
              sdb_compaction_filter_set(data, obey_value, NULL, NULL) != SDB_INVALID ||
              sdb_compaction_filter_clear(data) != SDB_OK || sdb_close(db) != SDB_OK);
    expect_child_succeeds(child);
    await_new_pass(data);
    expect_entries(data, 0, 3, values_after);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("filter_threads");
    TCase *threads = tcase_create("threads");

    tcase_set_timeout(threads, 60);
    tcase_add_checked_fixture(threads, make_folder, remove_folder);
    tcase_add_loop_test(threads, passes_repeat_in_the_background, 0, ENGINES);
    tcase_add_loop_test(threads, filters_that_rest_do_not_hold_up_another, 0, 3);
    tcase_add_test(threads, a_slow_transaction_wins_against_a_restless_filter);
    tcase_add_loop_test(threads, ending_a_filter_waits_for_its_call, 0, ENDINGS);
    tcase_add_test(threads, a_clear_cancels_a_pass_that_waits_for_its_rate);
    tcase_add_test(threads, passes_go_on_after_a_refused_close);
    tcase_add_loop_test(threads, a_drop_by_another_handle_ends_the_filter, 0, 2);
    tcase_add_loop_test(threads, an_error_is_reported_once_and_the_batch_is_retried, 0, 2);
    tcase_add_test(threads, a_follower_begins_to_filter_when_it_can_write);
    tcase_add_loop_test(threads, a_guest_filters_and_outlasts_the_owner, 0, ENGINES);
    tcase_add_loop_test(threads, a_deposed_owner_goes_on_filtering, 0, ENGINES);
    tcase_add_loop_test(threads, a_pass_leaves_the_write_lock_to_the_program, 0, 4);
    tcase_add_loop_test(threads, another_process_finishes_after_a_kill, 0, ENGINES);
    tcase_add_test(threads, a_child_cannot_use_a_memory_database_that_has_the_thread);
    suite_add_tcase(suite, threads);
    return kv_main(suite);
}
