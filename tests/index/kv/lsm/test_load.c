/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_load.c: sorted entries loaded into an LSM keyspace past the log: all of them or none,
 * whatever fails, and for whom. (prop_kv loads among other changes, and compares with a model.)
 */
#include <stdio.h>
#include <string.h>

#include "index/kv/lsm/lsm.h"
#include "tests/index/kv/lsm/lsm_fixture.h"

enum { KEYS = 5000, LARGE = 5000 };

static sdb_slice text_of(char room[32], const char *format, unsigned n)
{
    return (sdb_slice){room, (size_t)snprintf(room, 32, format, n)};
}

static sdb_load *begin_load(void)
{
    sdb_load *load;

    OK(sdb_load_begin(space, &load));
    return load;
}

/* Adds every second key, with "new N". */
static sdb_load *load_half(void)
{
    sdb_load *load = begin_load();
    char key[32], value[32];

    for (unsigned n = 0; n < KEYS; n += 2)
        MUST(sdb_load_put(load, text_of(key, "%06u", n), text_of(value, "new %u", n)));
    return load;
}

static void put_all(void)
{
    char key[32], value[32];

    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(NULL, space, text_of(key, "%06u", n), text_of(value, "old %u", n)));
}

/* All keys are there, with their old values; or every second with the new one. */
static void expect(sdb_txn *txn, bool loaded)
{
    char key[32], wanted[32];
    sdb_slice value;

    for (unsigned n = 0; n < KEYS; n++) {
        (void)text_of(wanted, loaded && n % 2 == 0 ? "new %u" : "old %u", n);
        MUST(sdb_get(txn, space, text_of(key, "%06u", n), &value));
        ck_assert_msg(kv_is(value, wanted), "key %u has not \"%s\"", n, wanted);
    }
}

static void expect_now(bool loaded)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    expect(txn, loaded);
    sdb_txn_abort(txn);
}

static uint64_t pages_used(void)
{
    sdb_stats stats = {.size = sizeof stats};

    for (int i = 0; i < 2; i++) OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &stats));
    return stats.pages;
}

/* ---- all or nothing ------------------------------------------------------------------------ */

START_TEST(a_load_replaces_what_its_keys_had)
{
    sdb_txn *before;

    lsm_begin(SDB_ENGINE_LSM);
    put_all();
    before = kv_begin(db, SDB_TXN_READ);
    OK(sdb_load_commit(load_half()));
    expect_now(true);
    expect(before, false);
    sdb_txn_abort(before);
    OK(sdb_sync(db));
    lsm_lose_power(); /* the log has it */
    expect_now(true);
    lsm_reopen(); /* and the catalog */
    expect_now(true);
    OK(sdb_compact(space, 0, NULL, NULL));
    expect_now(true);
    lsm_end();
}
END_TEST

START_TEST(a_load_that_does_not_end_leaves_nothing)
{
    uint64_t pages;
    sdb_load *load;

    lsm_begin(SDB_ENGINE_LSM);
    put_all();
    OK(sdb_compact(space, 0, NULL, NULL));
    pages = pages_used();
    sdb_load_abort(load_half());
    ck_assert_uint_eq(pages_used(), pages);
    load = load_half();
    SAYS(sdb_close(db), SDB_BUSY, "still open");
    OK(sdb_checkpoint(db));
    OK(sdb__sim_restart(io, 0));
    sdb_load_abort(load);
    (void)!sdb_close(db);
    db = kv_open(io, &options);
    space = kv_keyspace(db, "space");
    expect_now(false);
    ck_assert_uint_eq(pages_used(), pages);
    lsm_end();
}
END_TEST

/* ---- values of all kinds ------------------------------------------------------------------- */

START_TEST(large_values_come_and_go_with_a_load)
{
    static char large[LARGE];
    char key[32];
    sdb_slice value;
    sdb_load *load;
    sdb_txn *txn;

    lsm_begin(SDB_ENGINE_LSM);
    memset(large, 'l', sizeof large);
    for (unsigned n = 0; n < 100; n += 3)
        OK(sdb_put(NULL, space, text_of(key, "%06u", n), (sdb_slice){large, sizeof large}));
    load = begin_load();
    for (unsigned n = 0; n < 100; n++) /* each seventh has expired */
        OK(sdb_load_put_expiring(load, text_of(key, "%06u", n),
                                 (sdb_slice){large, n % 5 ? 10 : sizeof large}, n % 7 == 0));
    OK(sdb_load_commit(load));
    txn = kv_begin(db, SDB_TXN_READ);
    for (unsigned n = 0; n < 100; n++) {
        IS(sdb_get(txn, space, text_of(key, "%06u", n), &value), n % 7 ? SDB_OK : SDB_NOTFOUND);
        if (n % 7) ck_assert_uint_eq(value.size, n % 5 ? 10 : sizeof large);
    }
    sdb_txn_abort(txn);
    lsm_end();
}
END_TEST

START_TEST(loaded_values_expire)
{
    sdb_load *load;

    lsm_begin(SDB_ENGINE_LSM);
    load = begin_load();
    OK(sdb_load_put_expiring(load, TEXT("a"), TEXT("1"), 1000)); /* long ago */
    OK(sdb_load_put_expiring(load, TEXT("b"), TEXT("2"), UINT64_MAX));
    OK(sdb_load_put(load, TEXT("c"), TEXT("3")));
    OK(sdb_load_commit(load));
    kv_expect(space, "a", NULL);
    kv_expect(space, "b", "2");
    kv_expect(space, "c", "3");
    lsm_end();
}
END_TEST

/* What a snapshot reads was in the top, which the load has frozen, and small before that. */
START_TEST(a_snapshot_keeps_the_large_values_that_a_load_replaces)
{
    enum { MANY = 1500 }; /* more than are applied one by one */
    static char large[LARGE];
    char key[32];
    sdb_slice value;
    sdb_load *load;
    sdb_txn *before, *now;

    lsm_begin(SDB_ENGINE_LSM);
    for (unsigned n = 0; n < MANY; n++)
        MUST(sdb_put(NULL, space, text_of(key, "%06u", n), TEXT("0")));
    OK(sdb_compact(space, 0, NULL, NULL));
    for (unsigned n = 0; n < MANY; n++)
        MUST(sdb_put(NULL, space, text_of(key, "%06u", n), (sdb_slice){large, sizeof large}));
    before = kv_begin(db, SDB_TXN_READ);
    load = begin_load();
    for (unsigned n = 0; n < MANY; n++)
        MUST(sdb_load_put(load, text_of(key, "%06u", n), TEXT("new")));
    OK(sdb_load_commit(load));
    now = kv_begin(db, SDB_TXN_READ);
    for (unsigned n = 0; n < MANY; n++) {
        MUST(sdb_get(before, space, text_of(key, "%06u", n), &value));
        ck_assert_uint_eq(value.size, sizeof large);
        MUST(sdb_get(now, space, text_of(key, "%06u", n), &value));
        ck_assert(kv_is(value, "new"));
    }
    sdb_txn_abort(before);
    sdb_txn_abort(now);
    lsm_end();
}
END_TEST

/* Else a load, which replaces what there is of them, would take it for a change beside its own. */
START_TEST(a_small_value_leaves_no_version_among_the_large_ones)
{
    static const char large[LARGE];
    sdb_stats stats = {.size = sizeof stats};
    sdb_txn *reader;

    lsm_begin(SDB_ENGINE_LSM);
    OK(sdb_put(NULL, space, TEXT("a"), (sdb_slice){large, sizeof large}));
    reader = kv_begin(db, SDB_TXN_READ);
    OK(sdb_put(NULL, space, TEXT("b"), TEXT("small")));
    OK(sdb_stat(db, &stats));
    ck_assert_uint_eq(stats.version_entries, 1); /* that there was no b */
    sdb_txn_abort(reader);
    lsm_end();
}
END_TEST

/* ---- others ------------------------------------------------------------------------------- */

START_TEST(transactions_that_began_before_a_load_conflict_with_it)
{
    sdb_txn *writer, *reader;
    sdb_slice value;

    lsm_begin(SDB_ENGINE_LSM);
    put_all();
    writer = kv_begin(db, SDB_TXN_WRITE);
    reader = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    OK(sdb_get(writer, space, TEXT("000002"), &value));
    OK(sdb_get(reader, space, TEXT("000002"), &value));
    OK(sdb_load_commit(load_half()));
    OK(sdb_put(writer, space, TEXT("000002"), TEXT("x")));
    IS(sdb_txn_commit(writer), SDB_CONFLICT);
    OK(sdb_put(reader, kv_keyspace(db, "other"), TEXT("seen"), TEXT("x")));
    IS(sdb_txn_commit(reader), SDB_CONFLICT);
    expect_now(true);
    lsm_end();
}
END_TEST

START_TEST(a_stream_of_changes_tells_of_a_load)
{
    sdb_changes *changes;
    sdb_committed commit;

    lsm_begin(SDB_ENGINE_LSM);
    OK(sdb_changes_open(db, 0, MIB, &changes));
    OK(sdb_load_commit(load_half()));
    OK(sdb_sync(db));
    OK(sdb_changes_next(changes, 1000, &commit));
    ck_assert_uint_eq(commit.count, 1);
    ck_assert_int_eq(commit.changes[0].kind, SDB_CHANGE_KEYSPACE_LOAD);
    ck_assert_str_eq(commit.changes[0].keyspace_name, "space");
    ck_assert_uint_eq(commit.changes[0].value.size, 0);
    sdb_changes_close(changes);
    lsm_end();
}
END_TEST

START_TEST(a_load_that_lacks_an_entry_is_not_committed)
{
    static char key[SDB_KEY_MAX + 1];
    sdb_load *load;

    lsm_begin(SDB_ENGINE_LSM);
    load = begin_load();
    OK(sdb_load_put(load, TEXT("a"), TEXT("1")));
    IS(sdb_load_put(load, (sdb_slice){key, sizeof key}, TEXT("2")), SDB_LIMIT);
    IS(sdb_load_commit(load), SDB_INVALID);
    kv_expect(space, "a", NULL);
    lsm_end();
}
END_TEST

START_TEST(what_is_no_load_is_refused)
{
    static char large[LARGE];
    sdb_load *load;

    lsm_begin(SDB_ENGINE_BTREE);
    SAYS(sdb_load_begin(space, &load), SDB_INVALID, "is a B+tree");
    IS(sdb_load_begin(NULL, &load), SDB_INVALID);
    lsm_end();
    lsm_begin(SDB_ENGINE_LSM);
    load = begin_load();
    OK(sdb_load_put(load, TEXT("b"), TEXT("1")));
    SAYS(sdb_load_put(load, TEXT("a"), TEXT("2")), SDB_INVALID, "entry 2 of the bulk load");
    IS(sdb_load_put(load, TEXT("b"), TEXT("2")), SDB_INVALID);
    OK(sdb_load_put(load, TEXT("c"), TEXT("3")));
    OK(sdb_load_commit(load));
    kv_expect(space, "b", "1");
    kv_expect(space, "c", "3");
    OK(sdb_load_commit(begin_load())); /* of nothing */
    OK(sdb_close(db));
    options.txn_memory_bytes = 4096;
    db = kv_open(io, &options);
    space = kv_keyspace(db, "space");
    load = begin_load();
    SAYS(sdb_load_put(load, TEXT("d"), (sdb_slice){large, sizeof large}), SDB_LIMIT,
         "raise txn_memory_bytes");
    SAYS(sdb_load_commit(load), SDB_INVALID, "nothing was loaded");
    kv_expect(space, "d", NULL);
    sdb_load_abort(NULL);
    IS(sdb_load_commit(NULL), SDB_INVALID);
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("load");
    TCase *whole = tcase_create("whole"), *values = tcase_create("values");
    TCase *others = tcase_create("others");

    tcase_set_timeout(whole, 60);
    tcase_set_timeout(others, 60);
    tcase_add_test(whole, a_load_replaces_what_its_keys_had);
    tcase_add_test(whole, a_load_that_does_not_end_leaves_nothing);
    tcase_add_test(values, large_values_come_and_go_with_a_load);
    tcase_add_test(values, a_small_value_leaves_no_version_among_the_large_ones);
    tcase_add_test(values, a_snapshot_keeps_the_large_values_that_a_load_replaces);
    tcase_add_test(values, loaded_values_expire);
    tcase_add_test(others, transactions_that_began_before_a_load_conflict_with_it);
    tcase_add_test(others, a_stream_of_changes_tells_of_a_load);
    tcase_add_test(others, a_load_that_lacks_an_entry_is_not_committed);
    tcase_add_test(others, what_is_no_load_is_refused);
    suite_add_tcase(suite, whole);
    suite_add_tcase(suite, values);
    suite_add_tcase(suite, others);
    return kv_main(suite);
}
