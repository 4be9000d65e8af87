/* SPDX-License-Identifier: Apache-2.0 */
/* test_ended_objects.c: calls on an ended transaction or a closed cursor fail or do nothing. */
#include <pthread.h>
#include <sdb/prepared.h>
#include <sdb/replication.h>
#include <sdb/txn.h>

#include "tests/safety/safety_fixture.h"

enum ending { COMMITTED, CONFLICTED, ABORTED, READ_ABORTED, BATCH_COMMITTED, ENDINGS };

static sdb_txn *ended_txn(sdb_db *db, enum ending ending)
{
    sdb_txn *txn = kv_begin(db, ending == READ_ABORTED      ? SDB_TXN_READ
                                : ending == BATCH_COMMITTED ? SDB_TXN_BATCH : SDB_TXN_WRITE);

    if (ending != READ_ABORTED) OK(sdb_put(txn, kv_keyspace(db, "k"), TEXT("a"), TEXT("1")));
    if (ending == CONFLICTED) safety_put(db, "a", "2");
    if (ending == ABORTED || ending == READ_ABORTED) sdb_txn_abort(txn);
    else IS(sdb_txn_commit(txn), ending == CONFLICTED ? SDB_CONFLICT : SDB_OK);
    return txn;
}

#define REFUSED(call) SAYS(call, SDB_INVALID, "the transaction has ended")

/* The second half of the rounds is in a guest. */
START_TEST(an_ended_transaction_refuses_every_call)
{
    sdb_db *owner = _i < ENDINGS ? NULL : safety_open("a.sdb", SDB_OPEN_SHARED);
    sdb_db *db = safety_open("a.sdb", owner ? SDB_OPEN_SHARED : 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k"), *other;
    sdb_txn *txn = ended_txn(db, (enum ending)(_i % ENDINGS));
    const uint64_t one = 1;
    uint64_t number;
    sdb_cursor *cursor;
    sdb_slice value;

    REFUSED(sdb_put(txn, keyspace, TEXT("b"), TEXT("lost")));
    REFUSED(sdb_insert(txn, keyspace, TEXT("b"), TEXT("lost")));
    REFUSED(sdb_put_expiring(txn, keyspace, TEXT("b"), TEXT("lost"), UINT64_C(1) << 50));
    REFUSED(sdb_merge(txn, keyspace, SDB_MERGE_ADD, TEXT("b"), (sdb_slice){&one, sizeof one}));
    REFUSED(sdb_del(txn, keyspace, TEXT("a")));
    REFUSED(sdb_del_range(txn, keyspace, NULL));
    REFUSED(sdb_txn_commit_async(txn, NULL, NULL));
    REFUSED(sdb_get(txn, keyspace, TEXT("a"), &value));
    REFUSED(sdb_count(txn, keyspace, NULL, &number));
    REFUSED(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    REFUSED(sdb_savepoint_set(txn, &number));
    REFUSED(sdb_savepoint_rollback(txn, 1));
    REFUSED(sdb_txn_keyspace_open(txn, "k", &other));
    REFUSED(sdb_txn_keyspace_create(txn, "new", NULL, &other));
    REFUSED(sdb_txn_keyspace_drop(txn, keyspace));
    REFUSED(sdb_txn_prepare(txn, "id"));
    REFUSED(sdb_txn_commit(txn));
    sdb_txn_abort(txn);
    sdb_txn_abort(txn);

    sdb_txn *writer = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_put(writer, keyspace, TEXT("c"), TEXT("3")));
    sdb_txn_abort(kv_begin(db, SDB_TXN_WRITE));
    OK(sdb_txn_commit(writer));
    kv_expect(keyspace, "b", NULL);
    kv_expect(keyspace, "c", "3");
    OK(sdb_close(db));
    OK(sdb_close(owner));
}
END_TEST

static void *begin_and_put(void *db)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_put(txn, kv_keyspace(db, "k"), TEXT("b"), TEXT("3")));
    return txn;
}

START_TEST(a_late_abort_spares_the_transaction_of_another_thread)
{
    sdb_db *db = safety_open("a.sdb", 0);
    sdb_txn *ended = ended_txn(db, (enum ending)_i);
    pthread_t thread;
    void *other;

    SYSTEM_OK(pthread_create(&thread, NULL, begin_and_put, db));
    SYSTEM_OK(pthread_join(thread, &other));
    sdb_txn_abort(ended);
    OK(sdb_txn_commit(other));
    kv_expect(kv_keyspace(db, "k"), "b", "3");
    OK(sdb_close(db));
}
END_TEST

enum { THREADS = 3 * IDLE_TXNS_MAX };

struct late_abort {
    sdb_db *db;
    pthread_barrier_t ended, begun;
};

static void *end_and_abort_late(void *context)
{
    struct late_abort *shared = context;
    sdb_txn *txn = kv_begin(shared->db, SDB_TXN_WRITE);

    (void)pthread_barrier_wait(&shared->begun);
    OK(sdb_txn_commit(txn));
    (void)pthread_barrier_wait(&shared->ended);
    (void)pthread_barrier_wait(&shared->begun);
    sdb_txn_abort(txn);
    return NULL;
}

START_TEST(late_aborts_of_more_threads_than_stay_idle_do_nothing)
{
    struct late_abort shared = {.db = safety_open("a.sdb", 0)};
    pthread_t threads[THREADS];
    sdb_txn *txns[THREADS];

    SYSTEM_OK(pthread_barrier_init(&shared.ended, NULL, THREADS + 1));
    SYSTEM_OK(pthread_barrier_init(&shared.begun, NULL, THREADS + 1));
    for (unsigned i = 0; i < THREADS; i++)
        SYSTEM_OK(pthread_create(&threads[i], NULL, end_and_abort_late, &shared));
    (void)pthread_barrier_wait(&shared.begun);
    (void)pthread_barrier_wait(&shared.ended);
    for (unsigned i = 0; i < THREADS; i++) txns[i] = kv_begin(shared.db, SDB_TXN_WRITE);
    (void)pthread_barrier_wait(&shared.begun);
    for (unsigned i = 0; i < THREADS; i++) SYSTEM_OK(pthread_join(threads[i], NULL));
    for (unsigned i = 0; i < THREADS; i++) OK(sdb_txn_commit(txns[i]));
    SYSTEM_OK(pthread_barrier_destroy(&shared.ended) | pthread_barrier_destroy(&shared.begun));
    OK(sdb_close(shared.db));
}
END_TEST

START_TEST(more_transactions_than_stay_idle_can_be_ended_twice)
{
    enum { COUNT = 3 * IDLE_TXNS_MAX };
    sdb_db *db = safety_open("a.sdb", 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txns[COUNT];
    uint64_t count;

    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < COUNT; i++) {
            const unsigned key = round * COUNT + i;

            txns[i] = kv_begin(db, SDB_TXN_WRITE);
            sdb_txn_set_durability(txns[i], SDB_DURABILITY_NONE);
            MUST(sdb_put(txns[i], keyspace, (sdb_slice){&key, sizeof key}, TEXT("v")));
        }
        for (unsigned i = 0; i < COUNT; i++) MUST(sdb_txn_commit(txns[i]));
        for (unsigned i = 0; i < COUNT; i++) REFUSED(sdb_txn_commit(txns[i]));
    }
    txns[0] = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txns[0], keyspace, NULL, &count));
    ck_assert_uint_eq(count, (uint64_t)2 * COUNT);
    sdb_txn_abort(txns[0]);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_closed_cursor_refuses_to_move_and_can_be_closed_again)
{
    enum { COUNT = 3 };
    sdb_db *db = safety_open("a.sdb", 0);
    sdb_cursor *cursors[COUNT];
    sdb_slice key;

    safety_put(db, "a", "1");
    safety_put(db, "b", "2");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < COUNT; i++) {
            OK(sdb_cursor_open(txn, kv_keyspace(db, "k"), NULL, &cursors[i]));
            OK(sdb_cursor_next(cursors[i], &key, NULL));
            ck_assert(kv_is(key, "a"));
        }
        for (unsigned i = 0; i < 2 * COUNT; i++) sdb_cursor_close(cursors[i % COUNT]);
        for (unsigned i = 0; i < COUNT; i++) {
            SAYS(sdb_cursor_next(cursors[i], &key, NULL), SDB_INVALID, "has been closed");
            SAYS(sdb_cursor_prev(cursors[i], &key, NULL), SDB_INVALID, "has been closed");
            SAYS(sdb_cursor_seek(cursors[i], TEXT("a"), &key, NULL), SDB_INVALID, "been closed");
        }
    }
    OK(sdb_txn_commit(txn));
    sdb_cursor_close(cursors[1]);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ended objects");
    TCase *tests = safety_case(suite);

    tcase_add_loop_test(tests, an_ended_transaction_refuses_every_call, 0, 2 * ENDINGS);
    tcase_add_loop_test(tests, a_late_abort_spares_the_transaction_of_another_thread, 0, ENDINGS);
    tcase_add_test(tests, late_aborts_of_more_threads_than_stay_idle_do_nothing);
    tcase_add_test(tests, more_transactions_than_stay_idle_can_be_ended_twice);
    tcase_add_test(tests, a_closed_cursor_refuses_to_move_and_can_be_closed_again);
    return kv_main(suite);
}
