/* SPDX-License-Identifier: Apache-2.0 */
/* test_large_commit.c: readers and small commits while a large commit is applied. */
#include <sched.h>
#include <sdb/changes.h>

#include "index/kv/read/read.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/index/kv/slow_commit.h"

enum { KEYS = 2 * LARGE_COMMIT_OPS, KEY_BYTES = 16, SPILLED = 1, LSM = 2, ENGINES = 3 };

#define FIRST_KEY "k000000"
#define LAST_KEY "k032767"

static struct scene {
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_keyspace *big, *small;
    sdb_txn *old, *large;
    pthread_t thread;
    sdb_status status;
    atomic_bool has_started;
} scene;

static _Thread_local void (*before_next_free)(void);

static void *resize(void *context, void *memory, size_t size)
{
    void (*const hook)(void) = size ? NULL : before_next_free;

    if (hook) {
        before_next_free = NULL;
        hook();
    }
    return slow_resize(context, memory, size);
}

static sdb_slice key_of(char text[KEY_BYTES], unsigned number)
{
    return (sdb_slice){text, (size_t)snprintf(text, KEY_BYTES, "k%06u", number)};
}

static void *read_once(void *unused)
{
    sdb_txn_abort(kv_begin(scene.db, SDB_TXN_READ));
    return unused;
}

/* No snapshot but its own is open when the large commit begins, but a second thread has had one. */
static void open_scene(int variant)
{
    static const sdb_allocator allocator = {.resize = resize};
    char text[KEY_BYTES];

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
    kv_put_text(scene.big, FIRST_KEY, "old");
    kv_put_text(scene.big, LAST_KEY, "old");
    OK(sdb_compact(scene.big, 0, NULL, NULL));
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, read_once, NULL), 0);
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    scene.large = kv_begin(scene.db, SDB_TXN_WRITE);
    for (unsigned i = 0; i < KEYS; i++)
        MUST(sdb_put(scene.large, scene.big, key_of(text, i * 7919 % KEYS), TEXT("large")));
}

static void *commit_large(void *unused)
{
    scene.status = sdb_txn_commit(scene.large);
    return unused;
}

static void start_large_commit(void)
{
    slow_arm(scene.db);
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, commit_large, NULL), 0);
    slow_await();
}

static void finish_large_commit(void)
{
    slow_release();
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

static uint64_t count_big(sdb_txn *txn)
{
    uint64_t count;

    OK(sdb_count(txn, scene.big, NULL, &count));
    return count;
}

struct waiter {
    pthread_t thread;
    sdb_txn *txn;
    sdb_status status;
};

static void *commit_waiter(void *context)
{
    struct waiter *waiter = context;

    waiter->status = sdb_txn_commit(waiter->txn);
    return NULL;
}

static sdb_status commit_behind_large(sdb_txn *txn)
{
    struct waiter waiter = {.txn = txn};

    ck_assert_int_eq(pthread_create(&waiter.thread, NULL, commit_waiter, &waiter), 0);
    while (!scene.db->commits_waiting) (void)sched_yield();
    finish_large_commit();
    ck_assert_int_eq(pthread_join(waiter.thread, NULL), 0);
    return waiter.status;
}

static void expect_copy(const char *key, const char *value)
{
    char copy[KEY_BYTES];
    size_t size;

    OK(sdb_get_copy(scene.big, kv_slice(key), copy, sizeof copy, &size));
    ck_assert_uint_eq(size, strlen(value));
    ck_assert_mem_eq(copy, value, size);
}

START_TEST(reads_do_not_wait_and_see_the_state_before)
{
    uint64_t count;

    open_scene(_i);
    start_large_commit();
    expect_copy(FIRST_KEY, "old");
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    kv_expect_in(scene.old, scene.big, FIRST_KEY, "old");
    kv_expect_in(scene.old, scene.big, "k000001", NULL);
    OK(sdb_count(scene.old, scene.big, &(sdb_range){.prefix = TEXT("k00000")}, &count));
    ck_assert_uint_eq(count, 1);
    finish_large_commit();
    expect_copy(FIRST_KEY, "large");
    kv_expect_in(scene.old, scene.big, LAST_KEY, "old");
    ck_assert_uint_eq(count_big(scene.old), 2);
    close_scene();
}
END_TEST

START_TEST(a_stream_opens_meanwhile_and_gets_the_commit)
{
    sdb_changes *stream;
    sdb_committed part;
    size_t changes = 0;

    open_scene(_i);
    start_large_commit();
    OK(sdb_changes_open(scene.db, 0, UINT64_C(64) * MIB, &stream));
    finish_large_commit();
    OK(sdb_sync(scene.db));
    while (sdb_changes_next_part(stream, 0, &part) == SDB_OK) changes += part.count;
    ck_assert_uint_eq(changes, KEYS);
    sdb_changes_close(stream);
    close_scene();
}
END_TEST

START_TEST(a_small_commit_comes_after_it)
{
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_BATCH);
    OK(sdb_put(txn, scene.big, TEXT(LAST_KEY), TEXT("small")));
    OK(commit_behind_large(txn));
    kv_expect(scene.big, LAST_KEY, "small");
    close_scene();
}
END_TEST

START_TEST(a_serializable_read_made_meanwhile_conflicts)
{
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    kv_expect_in(txn, scene.big, LAST_KEY, "old");
    OK(sdb_put(txn, scene.small, TEXT("s"), TEXT("stale")));
    IS(commit_behind_large(txn), SDB_CONFLICT);
    kv_expect(scene.small, "s", NULL);
    close_scene();
}
END_TEST

START_TEST(a_large_commit_conflicts_like_any_other)
{
    open_scene(_i);
    kv_put_text(scene.big, LAST_KEY, "first");
    IS(sdb_txn_commit(scene.large), SDB_CONFLICT);
    ck_assert(!db_has_large_commit(scene.db));
    kv_expect(scene.big, LAST_KEY, "first");
    kv_expect(scene.big, FIRST_KEY, "old");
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

    scene.has_started = true;
    scene.status = sdb__btree_get(&scene.big->tree, copy->key, sdb__copy_value, copy);
    return NULL;
}

static struct copying late_copy;

/* Called with the version store locked, so the reader gets in at the pruning's first pause. */
static void start_late_copy(void)
{
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, continue_copy, &late_copy), 0);
    while (!scene.has_started) (void)sched_yield();
    sdb__clock_sleep_ns(UINT64_C(20) * SDB_MS_NS);
}

START_TEST(a_copy_skips_a_commit_whose_versions_are_half_pruned)
{
    char text[KEY_BYTES];
    uint64_t value = 0;
    size_t size;
    sdb_txn *txn;

    open_scene(0);
    sdb_txn_abort(scene.large);
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    sdb__copy_begin(&late_copy, scene.big, bytes_of(TEXT("j")), &value, sizeof value);
    txn = kv_begin(scene.db, SDB_TXN_BATCH);
    change_twice(txn);
    for (unsigned i = 0; i < LARGE_COMMIT_OPS / 2; i++)
        MUST(sdb_put(txn, scene.big, key_of(text, i), TEXT("value")));
    OK(sdb_txn_commit(txn));
    before_next_free = start_late_copy;
    sdb_txn_abort(scene.old);
    scene.old = NULL;
    ck_assert(scene.has_started);
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    ck_assert_uint_eq(value, 2); /* before the end of the copy, which would read it again */
    OK(sdb__copy_end(&late_copy, scene.status, &size));
    ck_assert_uint_eq(value, 2);
    close_scene();
}
END_TEST

START_TEST(a_failure_halfway_is_not_read_and_recovery_completes_the_commit)
{
    sdb_slice value;
    sdb_txn *txn;

    open_scene(_i);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    OK(sdb_sync(scene.db));
    slow.lacks_memory = true;
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    slow_release();
    IS(scene.status, SDB_IO);
    IS(sdb_get(txn, scene.big, TEXT(FIRST_KEY), &value), SDB_NOMEM);
    sdb_txn_abort(txn);
    scene.db = kv_lose_power(scene.io, &scene.options, scene.db);
    scene.big = kv_keyspace(scene.db, "big");
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    ck_assert_uint_eq(count_big(scene.old), KEYS);
    close_scene();
}
END_TEST

/* The large commit deletes all keys, and then puts `puts` of them back. */
static void open_range_scene(int variant, unsigned puts)
{
    char text[KEY_BYTES];

    open_scene(variant);
    OK(sdb_txn_commit(scene.large));
    scene.large = kv_begin(scene.db, SDB_TXN_WRITE);
    OK(sdb_del_range(scene.large, scene.big, NULL));
    for (unsigned i = puts; i > 0; i--)
        MUST(sdb_put(scene.large, scene.big, key_of(text, i), TEXT("again")));
}

/* It deletes key by key: because of an older reader, or else because it has many other changes. */
START_TEST(nobody_sees_a_part_of_a_range_deletion)
{
    const unsigned puts = _i < ENGINES ? 1 : LARGE_COMMIT_OPS + 1;
    sdb_txn *txn;

    open_range_scene(_i % ENGINES, puts);
    if (_i < ENGINES) scene.old = kv_begin(scene.db, SDB_TXN_READ);
    start_large_commit();
    txn = kv_begin(scene.db, SDB_TXN_READ);
    sdb_txn_abort(scene.old);
    kv_expect_in(txn, scene.big, FIRST_KEY, "large");
    finish_large_commit();
    ck_assert_uint_eq(count_big(txn), KEYS);
    sdb_txn_abort(txn);
    scene.old = kv_begin(scene.db, SDB_TXN_READ);
    ck_assert_uint_eq(count_big(scene.old), puts);
    close_scene();
}
END_TEST

START_TEST(a_database_with_one_thread_keeps_no_versions)
{
    open_scene(_i);
    scene.db->shared = false;
    slow_arm(scene.db);
    slow.lacks_memory = true; /* as soon as it has versions */
    OK(sdb_txn_commit(scene.large));
    slow_release();
    close_scene();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large commit");
    const struct {
        const char *name;
        const TTest *test;
        int count;
    } cases[] = {
        {"readers", reads_do_not_wait_and_see_the_state_before, ENGINES},
        {"stream", a_stream_opens_meanwhile_and_gets_the_commit, ENGINES},
        {"writers", a_small_commit_comes_after_it, ENGINES},
        {"serializable", a_serializable_read_made_meanwhile_conflicts, ENGINES},
        {"conflict", a_large_commit_conflicts_like_any_other, ENGINES},
        {"batch", a_copy_never_gets_a_value_that_a_small_commit_replaces, 2},
        {"pruning", a_copy_skips_a_commit_whose_versions_are_half_pruned, 1},
        {"failure", a_failure_halfway_is_not_read_and_recovery_completes_the_commit, ENGINES},
        {"range", nobody_sees_a_part_of_a_range_deletion, 2 * ENGINES},
        {"alone", a_database_with_one_thread_keeps_no_versions, ENGINES}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        TCase *tcase = tcase_create(cases[i].name);

        tcase_set_timeout(tcase, 60);
        tcase_add_loop_test(tcase, cases[i].test, 0, cases[i].count);
        suite_add_tcase(suite, tcase);
    }
    return kv_main(suite);
}
