/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_stored_cases.c: CRDTs in a keyspace, through the merge operator. */
#include <pthread.h>

#include "tests/services/replication/crdt/crdt_tests.h"

static struct io *disk;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *keyspace;

static void set_up(void)
{
    disk = kv_disk(test_seed);
    options = kv_options(4096);
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "a");
}

static void tear_down(void)
{
    OK(sdb_close(db));
    sdb__io_free(disk);
}

static sdb_status increment(sdb_txn *txn, const char *key, int64_t amount)
{
    return sdb_crdt_update_key(txn, keyspace, kv_slice(key), SDB_CRDT_PN_COUNTER, 0,
                               SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = amount));
}

static sdb_slice stored(const char *key, char room[VALUE_TEXT_MAX])
{
    size_t size;

    OK(sdb_get_copy(keyspace, kv_slice(key), room, VALUE_TEXT_MAX, &size));
    return (sdb_slice){room, size};
}

static void expect_stored(const char *key, const char *expected)
{
    char room[VALUE_TEXT_MAX];
    sdb_crdt *crdt;

    OK(sdb_crdt_decode(stored(key, room), 0, NULL, &crdt));
    expect_value(crdt, expected);
    sdb_crdt_free(crdt);
}

START_TEST(overlapping_updates_commit_and_recover_to_the_same_bytes)
{
    char before[VALUE_TEXT_MAX], after[VALUE_TEXT_MAX];
    sdb_txn *first, *second;
    sdb_slice state;

    keyspace = kv_make(db, "b", _i);
    first = kv_begin(db, SDB_TXN_WRITE);
    second = kv_begin(db, SDB_TXN_WRITE);
    OK(increment(first, "n", 1));
    OK(increment(second, "n", 20));
    OK(increment(first, "n", 300));
    OK(sdb_txn_commit(second));
    OK(sdb_txn_commit(first));
    state = stored("n", before);
    db = kv_lose_power(disk, &options, db);
    keyspace = kv_keyspace(db, "b");
    ck_assert(same_bytes(stored("n", after), state));
    expect_stored("n", "321");
}
END_TEST

START_TEST(automatic_actors_survive_deletes_copies_and_restores)
{
    char rooms[2][VALUE_TEXT_MAX];
    sdb_slice backup, lost;

    OK(increment(NULL, "n", 1));
    lost = stored("n", rooms[0]);
    OK(sdb_del(NULL, keyspace, TEXT("n")));
    OK(increment(NULL, "n", 10));
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_CRDT, TEXT("n"), lost));
    expect_stored("n", "11");

    backup = stored("n", rooms[1]);
    OK(sdb_put(NULL, keyspace, TEXT("copy"), backup));
    OK(increment(NULL, "copy", 100));
    OK(increment(NULL, "n", 1000));
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_CRDT, TEXT("n"), stored("copy", rooms[0])));
    expect_stored("n", "1111");

    lost = stored("n", rooms[0]);
    OK(sdb_put(NULL, keyspace, TEXT("n"), backup));
    db = kv_reopen(disk, &options, db);
    keyspace = kv_keyspace(db, "a");
    OK(increment(NULL, "n", 10000));
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_CRDT, TEXT("n"), lost));
    expect_stored("n", "11111");
}
END_TEST

START_TEST(refused_merge_changes_nothing)
{
    sdb_crdt *remote = new_replica(SDB_CRDT_PN_COUNTER, 9);
    sdb_encoded operations[2] = {0};
    sdb_txn *txn;

    kv_put_text(keyspace, "plain", "text");
    OK(increment(NULL, "n", 1));
    txn = kv_begin(db, SDB_TXN_WRITE);
    SAYS(sdb_merge(txn, keyspace, SDB_MERGE_CRDT, TEXT("n"), TEXT("x")), SDB_INVALID, "not a CRDT");
    OK(increment(txn, "n", 1));
    OK(increment(txn, "plain", 1));
    SAYS(sdb_txn_commit(txn), SDB_INVALID, "the existing value: not a CRDT");
    SAYS(sdb_crdt_update_key(NULL, keyspace, TEXT("n"), SDB_CRDT_OR_SET, 0,
                             SDB_CRDT_UPDATE(SDB_CRDT_CLEAR)), SDB_INVALID, "type pn-counter");
    IS(increment(NULL, "n", INT64_MAX), SDB_LIMIT);
    for (int i = 0; i < 2; i++)
        OK(sdb_crdt_apply(remote, SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = 10), NULL,
                          &operations[i]));
    IS(sdb_merge(NULL, keyspace, SDB_MERGE_CRDT, TEXT("n"), BYTES(operations[1])), SDB_CONSTRAINT);
    expect_stored("n", "1");
    for (int i = 0; i < 4; i++)
        OK(sdb_merge(NULL, keyspace, SDB_MERGE_CRDT, TEXT("n"), BYTES(operations[i % 2])));
    db = kv_lose_power(disk, &options, db);
    keyspace = kv_keyspace(db, "a");
    expect_stored("n", "21");
    kv_expect(keyspace, "plain", "text");
    for (int i = 0; i < 2; i++) sdb_encoded_done(&operations[i]);
    sdb_crdt_free(remote);
}
END_TEST

static void *count_to_100(void *unused)
{
    for (int i = 0; i < 100; i++) MUST(increment(NULL, "n", 1));
    return unused;
}

START_TEST(threads_lose_no_increment_and_share_one_actor)
{
    char room[VALUE_TEXT_MAX];
    pthread_t threads[4];

    for (int i = 0; i < 4; i++) ck_assert(!pthread_create(&threads[i], NULL, count_to_100, NULL));
    for (int i = 0; i < 4; i++) ck_assert(!pthread_join(threads[i], NULL));
    expect_stored("n", "400");
    ck_assert_uint_le(stored("n", room).size, 32);
}
END_TEST

TCase *stored_cases(void)
{
    TCase *cases = tcase_create("stored");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_loop_test(cases, overlapping_updates_commit_and_recover_to_the_same_bytes,
                        SDB_ENGINE_BTREE, SDB_ENGINE_LSM + 1);
    tcase_add_test(cases, automatic_actors_survive_deletes_copies_and_restores);
    tcase_add_test(cases, refused_merge_changes_nothing);
    tcase_add_test(cases, threads_lose_no_increment_and_share_one_actor);
    return cases;
}
