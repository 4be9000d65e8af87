/* SPDX-License-Identifier: Apache-2.0 */
/* test_repack.c: a vacuum repacks sparse pages, and an overwritten large value leaves no trace. */
#include <pthread.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { PAGE = 4096, KEY_ROOM = 1024, WIDE = 600 };
enum shape { SHORT_KEYS, WIDE_KEYS, LAYERED_KEYS, LSM_KEYS, SHAPES };

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *keyspace;
static enum shape shape;
static unsigned key_count;
static uint64_t seed;

/* Keys sort as their numbers do. Wide ones make a deep tree, and layered ones nested trees. */
static sdb_slice key_of(unsigned i, char room[KEY_ROOM])
{
    const int group = (int)(i / 200);

    if (shape == WIDE_KEYS)
        return (sdb_slice){room, (size_t)snprintf(room, KEY_ROOM, "%03u%0200d%06u", i / 10, 0, i)};
    if (shape == LAYERED_KEYS)
        return (sdb_slice){room, (size_t)snprintf(room, KEY_ROOM, "%03d%0*d%06u", group,
                                                  group % 3 * 300 + 1, 0, i)};
    return (sdb_slice){room, (size_t)snprintf(room, KEY_ROOM, "%06u", i)};
}

/* The size of a key's final value; 0 if it is deleted. */
static size_t size_of(unsigned i)
{
    uint64_t state = seed + i;
    const uint64_t random = random_next(&state);

    return random % 4 == 0 ? 0 : 1 + (random >> 8) % 40;
}

static void put(sdb_txn *txn, sdb_keyspace *into, unsigned i, size_t size)
{
    uint8_t value[WIDE];
    char key[KEY_ROOM];

    kv_fill(value, size, i);
    MUST(size ? sdb_put(txn, into, key_of(i, key), (sdb_slice){value, size})
              : sdb_del(txn, into, key_of(i, key)));
}

static void put_all(sdb_keyspace *into, bool wide)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    for (unsigned i = 0; i < key_count; i++) put(txn, into, i, wide ? WIDE : size_of(i));
    OK(sdb_txn_commit(txn));
}

static void begin_sparse(enum shape of_keys, unsigned count)
{
    shape = of_keys;
    key_count = count;
    io = kv_disk(seed);
    options = kv_options(PAGE);
    db = kv_open(io, &options);
    keyspace = kv_make(db, "k", shape == LSM_KEYS ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    put_all(keyspace, true);
    if (shape == LSM_KEYS) OK(sdb_compact(keyspace, 0, NULL, NULL));
    put_all(keyspace, false);
    OK(sdb_checkpoint(db));
}

static void expect_all(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    char key[KEY_ROOM];
    sdb_slice value;

    for (unsigned i = 0; i < key_count; i++) {
        const sdb_status status = sdb_get(txn, keyspace, key_of(i, key), &value);

        ck_assert_int_eq(status, size_of(i) ? SDB_OK : SDB_NOTFOUND);
        ck_assert(status != SDB_OK ||
                  (value.size == size_of(i) && kv_is_filled(value.data, value.size, i)));
    }
    sdb_txn_abort(txn);
}

static void lose_power(void)
{
    db = kv_lose_power(io, &options, db);
    keyspace = kv_keyspace(db, "k");
}

static void end(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

START_TEST(a_vacuum_leaves_no_more_pages_than_a_fresh_load)
{
    sdb_stats before, after;
    uint64_t fresh_pages;

    begin_sparse((enum shape)_i, suite_count(2000, 9000));
    before = kv_stats(db);
    OK(sdb_vacuum(db, 0, NULL, NULL));
    after = kv_stats(db);
    ck_assert_uint_lt(after.file_bytes, before.file_bytes / 3);
    OK(sdb_vacuum(db, 0, NULL, NULL));
    if (shape != LSM_KEYS) /* a packed tree is left alone */
        ck_assert_uint_le(kv_stats(db).pages_written - after.pages_written, after.pages / 4);
    lose_power();
    expect_all();
    put_all(kv_keyspace(db, "fresh"), false);
    fresh_pages = kv_stats(db).pages - after.pages;
    if (shape == LSM_KEYS) fresh_pages *= 2; /* each small table has a root and a filter */
    ck_assert_uint_le(after.pages, fresh_pages + fresh_pages / 8 + 6);
    end();
}
END_TEST

static int cancel_after(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return --*(int *)context <= 0;
}

START_TEST(a_cancelled_vacuum_survives_commits_and_power_loss)
{
    sdb_status status = SDB_CANCELLED;
    int cancelled = -1;

    begin_sparse(LAYERED_KEYS, 3000);
    for (; status == SDB_CANCELLED; cancelled++) {
        int reports = cancelled + 2;

        status = sdb_vacuum(db, 0, cancel_after, &reports);
        put_all(keyspace, false); /* logged against the repacked tree, replayed on an older one */
        lose_power();
        expect_all();
        kv_check_sound(db);
    }
    OK(status);
    ck_assert_int_gt(cancelled, 0);
    end();
}
END_TEST

static _Atomic bool is_over;

static void *read_and_write(void *context)
{
    for (unsigned i = 0; !atomic_load(&is_over); i++) {
        for (unsigned n = 0; n < 50; n++) put(NULL, keyspace, (i * 50 + n) % key_count, WIDE);
        for (unsigned n = 0; n < 50; n++)
            put(NULL, keyspace, (i * 50 + n) % key_count, size_of((i * 50 + n) % key_count));
        expect_all();
    }
    return context;
}

START_TEST(readers_and_writers_go_on_during_a_vacuum)
{
    pthread_t other;

    begin_sparse(_i ? LAYERED_KEYS : WIDE_KEYS, 1200);
    ck_assert_int_eq(pthread_create(&other, NULL, read_and_write, NULL), 0);
    for (unsigned i = suite_count(4, 200); i > 0; i--) OK(sdb_vacuum(db, 0, NULL, NULL));
    atomic_store(&is_over, true);
    ck_assert_int_eq(pthread_join(other, NULL), 0);
    expect_all();
    end();
}
END_TEST

START_TEST(pages_that_a_named_snapshot_holds_are_not_copied)
{
    uint64_t pages;

    begin_sparse(SHORT_KEYS, 1000);
    OK(sdb_snapshot_make(db, "s"));
    pages = kv_stats(db).pages;
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert_uint_eq(kv_stats(db).pages, pages);
    OK(sdb_snapshot_drop(db, "s"));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert_uint_lt(kv_stats(db).pages, pages / 3);
    end();
}
END_TEST

static void put_large(const char *key, uint64_t number)
{
    static uint8_t value[100 * KIB];

    kv_fill(value, sizeof value, number);
    MUST(sdb_put(NULL, keyspace, kv_slice(key), (sdb_slice){value, sizeof value}));
}

static void expect_large(sdb_txn *txn, uint64_t number)
{
    sdb_slice value;

    OK(sdb_get(txn, keyspace, TEXT("large"), &value));
    ck_assert(kv_is_filled(value.data, value.size, number));
    sdb_txn_abort(txn);
}

START_TEST(overwriting_a_large_value_reuses_only_what_nobody_needs)
{
    sdb_txn *reader;

    begin_sparse(SHORT_KEYS, 1);
    put_large("large", 1);
    OK(sdb_checkpoint(db));
    put_large("large", 2);
    reader = kv_begin(db, SDB_TXN_READ);
    for (uint64_t i = 3; i < 6; i++) put_large("large", i);
    expect_large(reader, 2);
    for (uint64_t i = 6; i <= 40; i++) put_large("large", i);
    ck_assert_uint_lt(kv_stats(db).file_bytes, (uint64_t)700 * KIB);
    sdb__db_free(db);        /* as a killed process would */
    kv_check_file_sound(io); /* the checkpoint still has value 1 */
    db = kv_open(io, &options);
    keyspace = kv_keyspace(db, "k");
    expect_large(kv_begin(db, SDB_TXN_READ), 40);
    end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("repack");
    TCase *tests = tcase_create("repack");

    seed = suite_seed("repack", 1);
    tcase_set_timeout(tests, 300);
    suite_add_tcase(suite, tests);
    tcase_add_loop_test(tests, readers_and_writers_go_on_during_a_vacuum, 0, 2);
    if (suite_is_quick_tsan()) return kv_main(suite); /* the rest start no threads */
    tcase_add_loop_test(tests, a_vacuum_leaves_no_more_pages_than_a_fresh_load, 0, SHAPES);
    tcase_add_test(tests, a_cancelled_vacuum_survives_commits_and_power_loss);
    tcase_add_test(tests, pages_that_a_named_snapshot_holds_are_not_copied);
    tcase_add_test(tests, overwriting_a_large_value_reuses_only_what_nobody_needs);
    return kv_main(suite);
}
