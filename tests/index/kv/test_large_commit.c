/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_large_commit.c: small commits and readers while a large commit is applied.
 *
 * An old snapshot makes the large commit allocate a version for each key. The test's allocator
 * holds it there unless a commit wants to pass, so that the order of events does not depend on
 * timing. It holds locks there, so a test that reads first borrows commit_lock.
 */
#include <sched.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/read/loop_read.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/large_commit.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 2 * LARGE_COMMIT_OPS, KEY_BYTES = 16, SPILLED = 1, LSM = 2, MS = 1000000 };

#define LAST_KEY "k032767"

static struct scene {
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_keyspace *big, *small;
    sdb_txn *old, *large;
    pthread_t thread;
    sdb_status status;
    atomic_bool is_held, is_free, lacks_memory;
} scene;

static _Thread_local bool is_large_committer;

static void hold_large_commit(void)
{
    if (!is_large_committer || !scene.db->unapplied.spans) return;
    while (!scene.is_free && !scene.db->unapplied.borrowers) {
        scene.is_held = true;
        (void)sched_yield();
    }
}

static sdb_allocator plain;
static _Thread_local void (*before_next_free)(void);

static void *resize(void *context, void *memory, size_t size)
{
    void (*const hook)(void) = size ? NULL : before_next_free;

    if (hook) {
        before_next_free = NULL;
        hook();
    }
    if (!memory) hold_large_commit();
    if (!memory && is_large_committer && scene.lacks_memory) return NULL;
    return plain.resize(context, memory, size);
}

static sdb_slice key_of(char text[KEY_BYTES], unsigned number)
{
    return (sdb_slice){text, (size_t)snprintf(text, KEY_BYTES, "k%06u", number)};
}

static void open_scene(int variant)
{
    static struct kv_ledger ledger = {.left = -1};
    static sdb_allocator allocator;
    char text[KEY_BYTES];

    allocator = plain = kv_ledger_allocator(&ledger);
    allocator.resize = resize;
    memset(&scene, 0, sizeof scene);
    scene.io = kv_disk(1);
    scene.options = kv_options(4096);
    scene.options.allocator = &allocator;
    scene.options.cache_bytes = UINT64_C(16) * MIB;
    scene.options.txn_memory_bytes = variant == SPILLED ? 256 * KIB : 64 * MIB;
    if (variant == SPILLED) scene.options.version_bytes = UINT64_C(8) * MIB;
    scene.db = kv_open(scene.io, &scene.options);
    scene.big = kv_make(scene.db, "big", variant == LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    scene.small = kv_keyspace(scene.db, "small");
    kv_put_text(scene.big, "a", "before the span");
    kv_put_text(scene.big, LAST_KEY, "old");
    OK(sdb_compact(scene.big, 0, NULL, NULL));
    kv_expect(scene.big, LAST_KEY, "old"); /* which caches the table */
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    scene.large = kv_begin(scene.db, SDB_TXN_WRITE);
    for (unsigned i = 0; i < KEYS; i++)
        MUST(sdb_put(scene.large, scene.big, key_of(text, i * 7919 % KEYS), TEXT("large")));
}

static void *commit_large(void *unused)
{
    is_large_committer = true;
    scene.status = sdb_txn_commit(scene.large);
    return unused;
}

static void start_large_commit(void)
{
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, commit_large, NULL), 0);
    while (!scene.is_held) (void)sched_yield();
}

static void finish_large_commit(void)
{
    scene.is_free = true;
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    OK(scene.status);
}

static void close_scene(void)
{
    sdb_txn_abort(scene.old);
    kv_check_sound(scene.db);
    OK(sdb_close(scene.db));
    sdb__io_free(scene.io);
}

/* Returns when the large commit is published, and is held again. */
static void pass_large_commit(void)
{
    kv_put_text(scene.small, "s", "small");
    ck_assert_uint_ne(scene.db->unapplied.commit, 0);
}

/* Until sdb__commit_return_loan, the large commit rests between two operations. */
static void borrow(void)
{
    const struct write_set nothing = {0};

    ck_assert(sdb__commit_lock_or_borrow(scene.db, &nothing, NULL));
}

/* A call on a thread of its own, which is expected to wait for the large commit. */
struct waiter {
    pthread_t thread;
    sdb_txn *txn;
    sdb_status status;
    atomic_bool is_done;
};

static void *commit_waiter(void *context)
{
    struct waiter *waiter = context;

    waiter->status = sdb_txn_commit(waiter->txn);
    waiter->is_done = true;
    return NULL;
}

/* A commit that wrongly borrows the lock lets the large one run to its next pause, and passes. */
static sdb_status commit_beside_large(sdb_txn *txn)
{
    struct waiter waiter = {.txn = txn};

    ck_assert_int_eq(pthread_create(&waiter.thread, NULL, commit_waiter, &waiter), 0);
    while (!waiter.is_done && !scene.db->commits_waiting) (void)sched_yield();
    for (int i = 0; i < 20 && !waiter.is_done; i++) sdb__clock_sleep_ns(MS);
    finish_large_commit();
    ck_assert_int_eq(pthread_join(waiter.thread, NULL), 0);
    return waiter.status;
}

START_TEST(small_commits_pass_and_are_read_at_once)
{
    sdb_keyspace *created;

    open_scene(_i);
    start_large_commit();
    pass_large_commit();
    kv_put_text(scene.big, "z", "after the span");
    created = kv_keyspace(scene.db, "created");
    kv_put_text(created, "c", "new");
    borrow();
    kv_expect(scene.small, "s", "small");
    kv_expect(scene.big, "a", "before the span");
    kv_expect(scene.big, "z", "after the span");
    kv_expect_in(scene.old, scene.big, LAST_KEY, "old");
    sdb__commit_return_loan(scene.db);
    finish_large_commit();
    kv_expect(scene.big, LAST_KEY, "large");
    kv_expect(created, "c", "new");
    close_scene();
}
END_TEST

START_TEST(a_reader_that_sees_the_commit_never_gets_an_unapplied_key)
{
    struct large_value large;
    struct no_wait no_wait;
    sdb_cursor *cursor;
    sdb_slice value;
    char copy[KEY_BYTES];
    uint64_t count;
    size_t size;
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    borrow();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    sdb__loop_read_begin(scene.db, &no_wait, 1000);
    OK(sdb__get_part(txn, scene.big, TEXT("a"), 0, 0, &value, &large));
    ck_assert_uint_eq(value.size, strlen("before the span"));
    IS(sdb__get_part(txn, scene.big, TEXT(LAST_KEY), 0, 0, &value, &large), SDB_BUSY);
    IS(sdb_get(txn, scene.big, TEXT(LAST_KEY), &value), SDB_BUSY);
    IS(sdb_get_copy(scene.big, TEXT(LAST_KEY), copy, sizeof copy, &size), SDB_BUSY);
    IS(sdb_cursor_open(txn, scene.big, NULL, &cursor), SDB_BUSY);
    ck_assert(sdb__loop_read_end());
    scene.is_free = true;
    sdb__commit_return_loan(scene.db);
    OK(sdb_count(txn, scene.big, NULL, &count));
    ck_assert_uint_eq(count, KEYS + 1);
    kv_expect_in(txn, scene.big, LAST_KEY, "large");
    sdb_txn_abort(txn);
    finish_large_commit();
    close_scene();
}
END_TEST

/* The small commit's versions precede most of the large one's, although its number is higher. */
START_TEST(each_snapshot_keeps_its_state)
{
    sdb_txn *between;
    uint64_t count;

    open_scene(_i);
    start_large_commit();
    pass_large_commit();
    between = kv_begin(scene.db, SDB_TXN_READ);
    kv_put_text(scene.small, "s", "later");
    kv_put_text(scene.small, "t", "later");
    finish_large_commit();
    kv_expect_in(scene.old, scene.big, LAST_KEY, "old");
    kv_expect_in(scene.old, scene.small, "s", NULL);
    OK(sdb_count(scene.old, scene.big, NULL, &count));
    ck_assert_uint_eq(count, 2);
    kv_expect_in(between, scene.big, LAST_KEY, "large");
    kv_expect_in(between, scene.small, "s", "small");
    OK(sdb_count(between, scene.small, NULL, &count));
    ck_assert_uint_eq(count, 1);
    sdb_txn_abort(between);
    close_scene();
}
END_TEST

START_TEST(a_write_into_an_unapplied_span_comes_after_it)
{
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_BATCH);
    OK(sdb_put(txn, scene.big, TEXT(LAST_KEY), TEXT("small")));
    OK(commit_beside_large(txn));
    kv_expect(scene.big, LAST_KEY, "small");
    close_scene();
}
END_TEST

START_TEST(a_serializable_read_of_an_unapplied_span_conflicts)
{
    sdb_txn *txn;

    open_scene(_i);
    txn = kv_begin(scene.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    kv_expect_in(txn, scene.big, LAST_KEY, "old");
    OK(sdb_put(txn, scene.small, TEXT("s"), TEXT("stale")));
    start_large_commit();
    IS(commit_beside_large(txn), SDB_CONFLICT);
    kv_expect(scene.small, "s", NULL);
    close_scene();
}
END_TEST

START_TEST(a_large_commit_still_conflicts)
{
    open_scene(_i);
    kv_put_text(scene.big, LAST_KEY, "first");
    scene.is_free = true;
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, commit_large, NULL), 0);
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    IS(scene.status, SDB_CONFLICT);
    kv_expect(scene.big, LAST_KEY, "first");
    kv_expect(scene.big, "k000000", NULL);
    close_scene();
}
END_TEST

/* Without a time it would see expired values, and the reaper would remove others under it. */
START_TEST(a_snapshot_of_the_first_expiring_values_has_a_time)
{
    sdb_txn *txn;

    open_scene(_i);
    sdb__db_set_clock(scene.db, kv_tell_time);
    kv_clock_ms = 1000;
    OK(sdb_put_expiring(scene.large, scene.big, TEXT("l"), TEXT("expired"), 2000));
    kv_clock_ms = 3000;
    start_large_commit();
    borrow();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    scene.is_free = true;
    sdb__commit_return_loan(scene.db);
    kv_expect_in(txn, scene.big, LAST_KEY, "large");
    kv_expect_in(txn, scene.big, "l", NULL);
    sdb_txn_abort(txn);
    finish_large_commit();
    close_scene();
}
END_TEST

/* Sets "j" to 1 among the first operations, and to 2 after the last. */
static void change_twice(sdb_txn *txn)
{
    const uint64_t one = 1;

    OK(sdb_put(txn, scene.big, TEXT("j"), (sdb_slice){&one, sizeof one}));
    OK(sdb_merge(txn, scene.big, SDB_MERGE_ADD, TEXT("j"), (sdb_slice){&one, sizeof one}));
}

/* The read has begun before the commit was published, and reaches the key in a pause. */
START_TEST(a_copy_never_gets_a_value_that_its_own_commit_replaces)
{
    uint64_t value = 0;
    struct copying copy;
    sdb_status status;
    size_t size;

    open_scene(_i);
    change_twice(scene.large);
    sdb__copy_begin(&copy, scene.big, bytes_of(TEXT("j")), &value, sizeof value);
    start_large_commit();
    borrow();
    sdb_txn_abort(scene.old);
    scene.old = NULL;
    sdb__versions_prune(&scene.db->versions, scene.db->visible);
    status = sdb__btree_get(&scene.big->tree, copy.key, sdb__copy_value, &copy);
    scene.is_free = true;
    sdb__commit_return_loan(scene.db);
    OK(sdb__copy_end(&copy, status, &size));
    ck_assert_uint_eq(value, 2);
    finish_large_commit();
    close_scene();
}
END_TEST

static void check_copy_of_repeated_key(bool is_lsm, unsigned txn_flags)
{
    const struct btree_value midway = {.data = bytes_of(TEXT("1"))};
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *keyspace = kv_make(db, "small", is_lsm ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    sdb_txn *txn = kv_begin(db, txn_flags);
    struct copying copy;
    char value = 0;
    size_t size;

    OK(sdb_put(txn, keyspace, TEXT("j"), TEXT("1")));
    OK(sdb_put(txn, keyspace, TEXT("j"), TEXT("2")));
    sdb__copy_begin(&copy, keyspace, bytes_of(TEXT("j")), &value, 1);
    OK(sdb__copy_value(&copy, &midway));
    OK(sdb_txn_commit(txn));
    OK(sdb__copy_end(&copy, SDB_OK, &size));
    ck_assert_int_eq(value, '2');
    OK(sdb_close(db));
    sdb__io_free(io);
}

START_TEST(a_copy_never_gets_a_value_that_a_small_commit_replaces)
{
    check_copy_of_repeated_key(_i, SDB_TXN_BATCH);
    check_copy_of_repeated_key(_i, SDB_TXN_WRITE);
}
END_TEST

static void *continue_copy(void *context)
{
    struct copying *copy = context;

    scene.is_held = true;
    scene.status = sdb__btree_get(&scene.big->tree, copy->key, sdb__copy_value, copy);
    return NULL;
}

static struct copying late_copy;

/* Called with the version store locked, so the reader gets in at the pruning's first pause. */
static void start_late_copy(void)
{
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, continue_copy, &late_copy), 0);
    while (!scene.is_held) (void)sched_yield();
    sdb__clock_sleep_ns(UINT64_C(20) * MS);
}

START_TEST(a_copy_skips_a_commit_whose_versions_are_half_pruned)
{
    char text[KEY_BYTES];
    uint64_t value = 0;
    size_t size;
    sdb_txn *txn;

    open_scene(0);
    sdb_txn_abort(scene.large);
    sdb__copy_begin(&late_copy, scene.big, bytes_of(TEXT("j")), &value, sizeof value);
    txn = kv_begin(scene.db, SDB_TXN_BATCH);
    change_twice(txn);
    for (unsigned i = 0; i < LARGE_COMMIT_OPS / 2; i++)
        MUST(sdb_put(txn, scene.big, key_of(text, i), TEXT("value")));
    OK(sdb_txn_commit(txn));
    before_next_free = start_late_copy;
    sdb_txn_abort(scene.old);
    scene.old = NULL;
    ck_assert(scene.is_held);
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    ck_assert_uint_eq(value, 2); /* before the end of the copy, which would read it again */
    OK(sdb__copy_end(&late_copy, scene.status, &size));
    ck_assert_uint_eq(value, 2);
    close_scene();
}
END_TEST

/* The second read is one that passed sdb_get's first check just before the failure. */
START_TEST(no_part_of_a_published_commit_is_read_after_it_fails)
{
    sdb_slice value;
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    borrow();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    scene.lacks_memory = scene.is_free = true;
    sdb__commit_return_loan(scene.db);
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    IS(scene.status, SDB_IO);
    IS(sdb_get(txn, scene.big, TEXT(LAST_KEY), &value), SDB_NOMEM);
    IS(sdb__read_committed(scene.big, bytes_of(TEXT(LAST_KEY)), &txn->snapshot, NULL), SDB_NOMEM);
    sdb_txn_abort(txn);
    sdb_txn_abort(scene.old);
    (void)!sdb_close(scene.db); /* it may report the failure again */
    sdb__io_free(scene.io);
}
END_TEST

/* Only the small commit is synced, and nothing is written after it. */
START_TEST(a_power_failure_keeps_all_of_a_commit_that_was_passed)
{
    uint64_t count;
    sdb_txn *txn;

    open_scene(_i);
    sdb_txn_set_durability(scene.large, SDB_DURABILITY_NONE);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_WRITE);
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    OK(sdb_put(txn, scene.small, TEXT("s"), TEXT("small")));
    OK(sdb_txn_commit(txn));
    ck_assert_uint_ne(scene.db->unapplied.commit, 0);
    finish_large_commit();
    sdb_txn_abort(scene.old);
    scene.db = kv_lose_power(scene.io, &scene.options, scene.db);
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    kv_expect(kv_keyspace(scene.db, "small"), "s", "small");
    OK(sdb_count(scene.old, kv_keyspace(scene.db, "big"), NULL, &count));
    ck_assert_uint_eq(count, KEYS + 1);
    close_scene();
}
END_TEST

/* The large commit deletes the keys from "k" to `upper`, and then puts `puts` of them back. */
static void open_range_scene(int variant, const sdb_slice *upper, unsigned puts)
{
    const sdb_slice lower = TEXT("k");
    char text[KEY_BYTES];

    open_scene(variant);
    sdb_txn_abort(scene.old);
    OK(sdb_txn_commit(scene.large));
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    scene.large = kv_begin(scene.db, SDB_TXN_WRITE);
    OK(sdb_del_range(scene.large, scene.big, &(sdb_range){.lower = &lower, .upper = upper}));
    for (unsigned i = puts; i > 0; i--)
        MUST(sdb_put(scene.large, scene.big, key_of(text, i), TEXT("again")));
}

static uint64_t count_big(sdb_txn *txn)
{
    uint64_t count;

    OK(sdb_count(txn, scene.big, NULL, &count));
    return count;
}

START_TEST(small_commits_pass_a_range_deletion_and_nobody_sees_a_part_of_it)
{
    const sdb_slice upper = TEXT("l");
    struct no_wait no_wait;
    sdb_slice value;
    sdb_txn *txn;

    open_range_scene(_i, &upper, KEYS / 2);
    start_large_commit();
    pass_large_commit();
    kv_put_text(scene.big, "z", "after the span");
    borrow();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    ck_assert_uint_eq(count_big(scene.old), KEYS + 1);
    kv_expect_in(txn, scene.big, "a", "before the span");
    sdb__loop_read_begin(scene.db, &no_wait, 1000);
    IS(sdb_get(txn, scene.big, TEXT(LAST_KEY), &value), SDB_BUSY);
    ck_assert(sdb__loop_read_end());
    scene.is_free = true;
    sdb__commit_return_loan(scene.db);
    ck_assert_uint_eq(count_big(txn), KEYS / 2 + 2);
    kv_expect_in(txn, scene.big, "k000001", "again");
    sdb_txn_abort(txn);
    finish_large_commit();
    ck_assert_uint_eq(count_big(scene.old), KEYS + 1);
    kv_expect_in(scene.old, scene.big, "k000001", "large");
    close_scene();
}
END_TEST

START_TEST(a_write_into_an_unbounded_range_comes_after_its_deletion)
{
    sdb_txn *txn;

    open_range_scene(_i, NULL, 0);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_BATCH);
    OK(sdb_put(txn, scene.big, TEXT("\xff\xff"), TEXT("small")));
    OK(commit_beside_large(txn));
    kv_expect(scene.big, "\xff\xff", "small");
    kv_expect(scene.big, LAST_KEY, NULL);
    close_scene();
}
END_TEST

START_TEST(a_serializable_read_of_a_range_that_is_being_deleted_conflicts)
{
    sdb_txn *txn;

    open_range_scene(_i, NULL, 0);
    txn = kv_begin(scene.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    kv_expect_in(txn, scene.big, LAST_KEY, "large");
    OK(sdb_put(txn, scene.small, TEXT("s"), TEXT("stale")));
    start_large_commit();
    IS(commit_beside_large(txn), SDB_CONFLICT);
    close_scene();
}
END_TEST

START_TEST(a_range_deletion_outlives_its_last_older_reader)
{
    open_range_scene(_i, NULL, 1);
    kv_put_text(scene.small, "gone", "small");
    OK(sdb_del_range(scene.large, kv_keyspace(scene.db, "empty"), NULL));
    start_large_commit();
    OK(sdb_del_range(NULL, scene.small, NULL));
    borrow();
    sdb_txn_abort(scene.old);
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    sdb__commit_return_loan(scene.db);
    finish_large_commit();
    ck_assert_uint_eq(count_big(scene.old), 2);
    kv_expect(scene.small, "gone", NULL);
    close_scene();
}
END_TEST

/* Only the small commit is synced. With _i, the deletion stops halfway for lack of memory. */
START_TEST(recovery_completes_a_range_deletion_that_was_passed)
{
    sdb_txn *txn;

    open_range_scene(_i & LSM, NULL, 1);
    sdb_txn_set_durability(scene.large, SDB_DURABILITY_NONE);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_WRITE);
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    OK(sdb_put(txn, scene.big, TEXT("b"), TEXT("small")));
    OK(sdb_txn_commit(txn));
    ck_assert_uint_ne(scene.db->unapplied.commit, 0);
    scene.lacks_memory = _i;
    scene.is_free = true;
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    IS(scene.status, _i ? SDB_IO : SDB_OK);
    sdb_txn_abort(scene.old);
    scene.db = kv_lose_power(scene.io, &scene.options, scene.db);
    scene.big = kv_keyspace(scene.db, "big");
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    ck_assert_uint_eq(count_big(scene.old), 3);
    kv_expect(scene.big, "b", "small");
    kv_expect(scene.big, "k000001", "again");
    close_scene();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large commit");
    const struct {
        const char *name;
        const TTest *test;
    } cases[] = {{"passing", small_commits_pass_and_are_read_at_once},
                 {"readers", a_reader_that_sees_the_commit_never_gets_an_unapplied_key},
                 {"snapshots", each_snapshot_keeps_its_state},
                 {"overlap", a_write_into_an_unapplied_span_comes_after_it},
                 {"serializable", a_serializable_read_of_an_unapplied_span_conflicts},
                 {"conflict", a_large_commit_still_conflicts},
                 {"expiry", a_snapshot_of_the_first_expiring_values_has_a_time},
                 {"copy", a_copy_never_gets_a_value_that_its_own_commit_replaces},
                 {"batch", a_copy_never_gets_a_value_that_a_small_commit_replaces},
                 {"pruning", a_copy_skips_a_commit_whose_versions_are_half_pruned},
                 {"failure", no_part_of_a_published_commit_is_read_after_it_fails},
                 {"range", small_commits_pass_a_range_deletion_and_nobody_sees_a_part_of_it},
                 {"range-overlap", a_write_into_an_unbounded_range_comes_after_its_deletion},
                 {"range-read", a_serializable_read_of_a_range_that_is_being_deleted_conflicts},
                 {"range-alone", a_range_deletion_outlives_its_last_older_reader},
                 {"range-recovery", recovery_completes_a_range_deletion_that_was_passed},
                 {"power", a_power_failure_keeps_all_of_a_commit_that_was_passed}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        TCase *tcase = tcase_create(cases[i].name);

        tcase_set_timeout(tcase, 60);
        tcase_add_loop_test(tcase, cases[i].test, 0, LSM + 1);
        suite_add_tcase(suite, tcase);
    }
    return kv_main(suite);
}
