/* SPDX-License-Identifier: Apache-2.0 */
/* share_writers.c: writers without the write lock that overlap each other and a takeover. */
#include <sdb/replication.h>

#include "index/kv/share/share_guest.h"
#include "index/model/model.h"
#include "index/kv/share/share_guest.h"
#include "index/kv/core/txn_state.h"
#include "tests/index/share/share_fixture.h"

/* Whose transaction is open at the change. */
enum writer { GUEST_OF_CLOSED, GUEST_OF_DEPOSED, DEPOSED_OWNER, WRITER_KINDS };

static struct {
    sdb_db *db, *other_db;
    sdb_sql *sql, *other;
    sdb_db *owner;
} the;

static void open_writers(int kind, const char *schema)
{
    sdb_options options = share_options(SDB_OPEN_NO_THREADS);

    options.txn_memory_bytes = 64 * (uint64_t)KIB;
    OK(sdb_open(share_path, &options, &the.owner));
    the.db = the.owner;
    if (kind != DEPOSED_OWNER) OK(sdb_open(share_path, &options, &the.db));
    OK(sdb_open(share_path, &options, &the.other_db));
    the.sql = share_connect(the.db);
    the.other = share_connect(the.other_db);
    share_run(the.other, schema);
}

static void change_owner(int kind)
{
    if (kind != GUEST_OF_CLOSED) share_depose(the.owner);
    if (kind != DEPOSED_OWNER) OK(sdb_close(the.owner));
}

static void close_writers(void)
{
    sdb_sql_close(the.sql);
    sdb_sql_close(the.other);
    kv_check_sound(the.other_db);
    OK(sdb_close(the.db));
    ck_assert_uint_eq(kv_stats(the.other_db).open_snapshots, 0);
    OK(sdb_close(the.other_db));
}

/* _i: the writer; and whether it commits first. */
START_TEST(overlapping_inserts_both_commit)
{
    const int kind = _i % WRITER_KINDS;

    open_writers(kind, "CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(b)");
    share_run(the.sql, "BEGIN; INSERT INTO t VALUES (1); INSERT INTO f VALUES ('word')");
    share_run(the.other, "INSERT INTO t VALUES (10)");
    OK(sdb_checkpoint(the.owner));
    share_run(the.sql, "INSERT INTO t VALUES (100)");
    change_owner(kind);
    share_run(the.other, "BEGIN; INSERT INTO t VALUES (1000); INSERT INTO f VALUES ('word')");
    share_run(the.sql, "INSERT INTO t VALUES (10000); INSERT INTO f VALUES ('word')");
    share_run(_i / WRITER_KINDS ? the.sql : the.other, "COMMIT");
    share_run(_i / WRITER_KINDS ? the.other : the.sql, "COMMIT");
    ck_assert_int_eq(share_number(the.sql, "SELECT sum(a) FROM t"), 11111);
    ck_assert_int_eq(share_number(the.sql, "SELECT count(*) FROM f('word')"), 3);
    close_writers();
}
END_TEST

/* _i: whether the other commit comes before the change, or after it. */
START_TEST(deposed_owners_writer_still_meets_conflicts)
{
    open_writers(DEPOSED_OWNER, "CREATE TABLE t AS SELECT 1 a");
    share_run(the.sql, "BEGIN; UPDATE t SET a = a + 10");
    if (_i) change_owner(DEPOSED_OWNER);
    share_run(the.other, "UPDATE t SET a = a + 100");
    OK(sdb_checkpoint(the.other_db));
    if (!_i) change_owner(DEPOSED_OWNER);
    SAYS(sdb_sql_exec(the.sql, "COMMIT", NULL, NULL), SDB_CONFLICT, "write conflict");
    ck_assert_int_eq(share_number(the.sql, "SELECT a FROM t"), 101);
    close_writers();
}
END_TEST

/* _i: whether the other commit writes the table that gets an index. */
START_TEST(deposed_owners_claim_is_taken_again)
{
    open_writers(DEPOSED_OWNER, "CREATE TABLE t(a); CREATE TABLE u(a)");
    share_run(the.sql, "BEGIN; CREATE INDEX i ON t(a)");
    change_owner(DEPOSED_OWNER);
    share_run(the.other, _i ? "INSERT INTO t VALUES (1)" : "INSERT INTO u VALUES (1)");
    IS(sdb_sql_exec(the.sql, "COMMIT", NULL, NULL), _i ? SDB_CONFLICT : SDB_OK);
    ck_assert_int_eq(share_number(the.other, "SELECT count(*) FROM sqlite_schema"), 3 - _i);
    close_writers();
}
END_TEST

/* Without the fence, the merge would make one group of the rows before and after the load. */
START_TEST(column_load_overlaps_commits_and_merges)
{
    open_writers(_i, "CREATE TABLE c(a INTEGER) ENGINE = COLUMN; INSERT INTO c VALUES (1)");
    share_run(the.sql, "BEGIN; INSERT INTO c SELECT 1 FROM generate_series(1, 2000);"
                       "SELECT count(*) FROM c");
    change_owner(_i);
    for (unsigned i = 0; i < 4; i++)
        share_run(the.other, "INSERT INTO c SELECT 1 FROM generate_series(1, 400)");
    ck_assert_int_eq(share_number(the.other, "SELECT row_count FROM column_stats "
                                             "WHERE encoding = 'unmerged'"), 1601);
    share_run(the.other, "BEGIN; INSERT INTO c VALUES (1)");
    share_run(the.sql, "COMMIT");
    share_run(the.other, "COMMIT; VACUUM");
    ck_assert_int_eq(share_number(the.sql, "SELECT sum(a) FROM c"), 3602);
    ck_assert_int_eq(share_number(the.sql, "SELECT count(DISTINCT rowid) FROM c"), 3602);
    close_writers();
}
END_TEST

START_TEST(writer_overlaps_a_prepared_transaction)
{
    open_writers(_i, "CREATE TABLE t(a); CREATE TABLE u(a)");
    share_run(the.sql, "BEGIN; INSERT INTO t VALUES (1)");
    share_run(the.other, "BEGIN; INSERT INTO t VALUES (10); CREATE INDEX i ON u(a);"
                         "PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'");
    change_owner(_i);
    share_run(the.sql, "COMMIT");
    ck_assert_int_eq(share_number(the.sql, "SELECT sum(a) FROM t"), 11);
    close_writers();
}
END_TEST

START_TEST(claim_of_a_prepared_transaction_outlasts_the_owner)
{
    open_writers(_i, "CREATE TABLE t(a)");
    share_run(the.sql, "BEGIN; INSERT INTO t VALUES (1)");
    share_run(the.other, "BEGIN; CREATE INDEX i ON t(a); PREPARE TRANSACTION 'p';"
                         "COMMIT PREPARED 'p'");
    change_owner(_i);
    IS(sdb_sql_exec(the.sql, "COMMIT", NULL, NULL), SDB_CONFLICT);
    close_writers();
}
END_TEST

static sdb_status put_in_step(struct model *model, sdb_txn *txn, void *key)
{
    return sdb_put(txn, model->keyspace, (sdb_slice){key, 1}, TEXT("step"));
}

static sdb_status idle_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    (void)model;
    (void)txn;
    *out_backlog = MODEL_IDLE;
    return SDB_OK;
}

/* _i: the writer; and whether a user's commit follows the maintenance step. */
START_TEST(maintenance_step_is_no_conflict_after_the_change)
{
    static const struct model_type type = {.name = "test model", .step = idle_step};
    const int kind = _i % WRITER_KINDS;
    struct model *model;
    sdb_slice value;
    sdb_txn *txn;

    open_writers(kind, "SELECT 1");
    OK(sdb__model_open(kv_keyspace(the.other_db, "m"), &type, &model));
    txn = kv_begin(the.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    IS(sdb_get(txn, kv_keyspace(the.db, "m"), TEXT("k"), &value), SDB_NOTFOUND);
    OK(sdb_put(txn, kv_keyspace(the.db, "m"), TEXT("own"), TEXT("v")));
    OK(sdb__model_run_as_step(model, put_in_step, (char[]){"k"}));
    kv_expect(model->keyspace, "k", "step");
    kv_put_text(kv_keyspace(the.other_db, _i / WRITER_KINDS ? "m" : "apart"), "k", "user");
    change_owner(kind);
    IS(sdb_txn_commit(txn), _i / WRITER_KINDS ? SDB_CONFLICT : SDB_OK);
    close_writers();
}
END_TEST

/* _i: whether it has spilled before it is deposed. */
START_TEST(deposed_owners_writer_spills_elsewhere)
{
    const char *insert = "INSERT INTO t SELECT value, zeroblob(100) FROM generate_series(1, 3000)";

    open_writers(DEPOSED_OWNER, "CREATE TABLE t(a, b); CREATE TABLE u(a)");
    share_run(the.sql, "BEGIN; INSERT INTO t VALUES (0, 0)");
    if (_i) share_run(the.sql, insert);
    change_owner(DEPOSED_OWNER);
    share_run(the.other, "INSERT INTO u SELECT zeroblob(9000) FROM generate_series(1, 100)");
    OK(sdb_checkpoint(the.other_db));
    share_run(the.sql, insert);
    ck_assert_int_eq(share_number(the.sql, "SELECT count(*) FROM t"), 3001 + 3000 * _i);
    share_run(the.sql, "COMMIT");
    ck_assert_int_eq(share_number(the.other, "SELECT sum(a) FROM t"), (int64_t)4501500 * (1 + _i));
    close_writers();
}
END_TEST

START_TEST(transactions_outlast_a_primary)
{
    const sdb_replication_options options = {.size = sizeof options, .is_primary = 1};
    sdb_replication *replication;
    sdb_sql *reader;

    open_writers(GUEST_OF_CLOSED, "CREATE TABLE t(a)");
    OK(sdb_replication_open(the.owner, &options, &replication));
    reader = share_connect(the.db);
    share_run(reader, "BEGIN; SELECT * FROM t");
    share_run(the.sql, "BEGIN; INSERT INTO t VALUES (1)");
    share_run(the.other, "INSERT INTO t VALUES (10)");
    change_owner(GUEST_OF_CLOSED);
    share_run(the.sql, "COMMIT");
    ck_assert_int_eq(share_number(reader, "SELECT count(*) FROM t"), 0);
    ck_assert_int_eq(share_number(the.other, "SELECT sum(a) FROM t"), 11);
    sdb_sql_close(reader);
    close_writers();
}
END_TEST

/* The next transaction takes the entry on the board that the failed one still names. */
START_TEST(failed_hand_over_ends_no_other_transaction)
{
    struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = share_options(SDB_OPEN_NO_THREADS);
    sdb_txn *served, *failed, *next;
    sdb_db *owner, *db;
    sdb_status status;

    options.allocator = &allocator;
    OK(sdb_open(share_path, &options, &owner));
    kv_put_text(kv_keyspace(owner, "k"), "k", "0");
    db = share_open(0);
    served = kv_begin(db, SDB_TXN_READ); /* which uses up the session's free entry */
    failed = kv_begin(db, SDB_TXN_WRITE);
    ck_assert(failed->remote.id & TXN_UNSERVED);
    ledger.once = true; /* the end of the session needs memory to keep the other snapshots */
    ledger.left = 0;
    status = sdb__share_fence(failed);
    IS(status, SDB_NOMEM);
    next = kv_begin(db, SDB_TXN_READ);
    sdb_txn_abort(failed);
    OK(sdb__guest_refresh(db)); /* waits for the end, which was only posted */
    kv_put_text(kv_keyspace(owner, "k"), "k", "1");
    kv_expect_in(next, kv_keyspace(db, "k"), "k", "0");
    kv_expect_in(served, kv_keyspace(db, "k"), "k", "0");
    sdb_txn_abort(next);
    sdb_txn_abort(served);
    OK(sdb_close(db));
    OK(sdb_close(owner));
}
END_TEST

static void *commit_in_thread(void *txn)
{
    OK(sdb_txn_commit(txn));
    return NULL;
}

/* The owner publishes such a commit before it has applied it. _i: whether it leaves versions. */
START_TEST(guest_sees_a_large_commit_whole)
{
    sdb_db *owner = share_open(0), *db = share_open(0);
    sdb_keyspace *own = kv_keyspace(owner, "k"), *keyspace = kv_keyspace(db, "k");
    sdb_txn *large, *old = NULL, *reader = NULL;
    sdb_slice value = {NULL, 0};
    pthread_t thread;

    kv_put_text(keyspace, "a", "old");
    kv_put_text(keyspace, "z", "old");
    if (_i) old = kv_begin(db, SDB_TXN_READ);
    large = kv_begin(owner, SDB_TXN_WRITE);
    OK(sdb_put(large, own, TEXT("a"), TEXT("new")));
    for (unsigned i = 0; i < 2 * LARGE_COMMIT_OPS; i++) {
        char key[16];

        (void)snprintf(key, sizeof key, "m%u", i);
        MUST(sdb_put(large, own, kv_slice(key), TEXT("new")));
    }
    OK(sdb_put(large, own, TEXT("z"), TEXT("new")));
    ck_assert_int_eq(pthread_create(&thread, NULL, commit_in_thread, large), 0);
    while (!kv_is(value, "new")) {
        sdb_txn_abort(reader);
        kv_put_text(own, "~", "passes the large commit");
        reader = kv_begin(db, SDB_TXN_READ);
        MUST(sdb_get(reader, keyspace, TEXT("a"), &value));
    }
    kv_expect_in(reader, keyspace, "z", "new");
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    kv_put_text(keyspace, "z", "newer");
    share_depose(owner);
    kv_expect_in(reader, keyspace, "z", "new");
    if (old) kv_expect_in(old, keyspace, "z", "old");
    kv_expect(keyspace, "~", "passes the large commit");
    sdb_txn_abort(old);
    sdb_txn_abort(reader);
    OK(sdb_close(owner));
    OK(sdb_close(db));
}
END_TEST

/* The owner changes between two rounds. Row 1 is the only one that the snapshot has. */
START_TEST(writer_forgets_the_rows_that_it_has_replaced)
{
    const char *replace = "REPLACE INTO t SELECT value % 10, value FROM generate_series(1, 10000)";

    open_writers(_i, "CREATE TABLE t(k UNIQUE, v); INSERT INTO t VALUES (3, 0)");
    share_run(the.sql, "BEGIN; UPDATE t SET v = -1");
    share_run(the.sql, replace);
    change_owner(_i);
    share_run(the.sql, replace);
    struct write_set *writes = &sdb_sql_txn(the.sql)->writes;

    OK(sdb__writes_settle(writes));
    ck_assert_uint_lt(writes->count, 2500);
    share_run(the.sql, "COMMIT");
    ck_assert_int_eq(share_number(the.other, "SELECT sum(v - 9990) FROM t NOT INDEXED"), 55);
    close_writers();
}
END_TEST

TCase *share_writer_case(void)
{
    TCase *tcase = share_case("writers");

    tcase_add_loop_test(tcase, overlapping_inserts_both_commit, 0, 2 * WRITER_KINDS);
    tcase_add_loop_test(tcase, deposed_owners_writer_still_meets_conflicts, 0, 2);
    tcase_add_loop_test(tcase, deposed_owners_claim_is_taken_again, 0, 2);
    tcase_add_loop_test(tcase, column_load_overlaps_commits_and_merges, 0, WRITER_KINDS);
    tcase_add_loop_test(tcase, writer_overlaps_a_prepared_transaction, 0, WRITER_KINDS);
    tcase_add_loop_test(tcase, claim_of_a_prepared_transaction_outlasts_the_owner, 0, WRITER_KINDS);
    tcase_add_loop_test(tcase, maintenance_step_is_no_conflict_after_the_change, 0,
                        2 * WRITER_KINDS);
    tcase_add_loop_test(tcase, deposed_owners_writer_spills_elsewhere, 0, 2);
    tcase_add_loop_test(tcase, writer_forgets_the_rows_that_it_has_replaced, 0, WRITER_KINDS);
    tcase_add_test(tcase, transactions_outlast_a_primary);
    tcase_add_loop_test(tcase, guest_sees_a_large_commit_whole, 0, 2);
    tcase_add_test(tcase, failed_hand_over_ends_no_other_transaction);
    return tcase;
}
