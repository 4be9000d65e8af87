/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sql_txn.c: statements and transactions: what fails leaves nothing behind, what is committed
 * survives, definitions included, and writers do not wait for each other.
 */
#include "tests/sql/sql_fixture.h"

#include <pthread.h>
#include <stdio.h>

#include "tests/lib/suite.h"

enum { ADDS = 200 };

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(4096);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void lose_power(void)
{
    sdb_sql_close(sql);
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
}

static unsigned count_keyspaces(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    unsigned count = 0;

    while (sdb_keyspace_next(db, name, name) == SDB_OK) count++;
    return count;
}

START_TEST(rolling_back_takes_definitions_with_it)
{
    unsigned before;

    DO("CREATE TABLE kept(a UNIQUE); INSERT INTO kept VALUES(1)");
    before = count_keyspaces();
    DO("BEGIN; CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES(1); DROP TABLE kept");
    GIVES("SELECT * FROM t", "1");
    DO("ROLLBACK");
    ck_assert_uint_eq(count_keyspaces(), before);
    GIVES("SELECT * FROM kept", "1");
    GIVES("SELECT name FROM sqlite_schema WHERE type = 'table'", "kept");
    GIVES("PRAGMA user_version = 7; BEGIN; PRAGMA user_version = -1; PRAGMA user_version; "
          "ROLLBACK; PRAGMA user_version", "-1;7");
    DO("BEGIN; DROP TABLE kept; COMMIT");
    ck_assert_uint_eq(count_keyspaces(), 2); /* the schema's own, and that number's */
}
END_TEST

START_TEST(a_table_that_was_dropped_comes_back_with_its_rows)
{
    sdb_sql *other;

    DO("PRAGMA foreign_keys = ON; CREATE TABLE t(a PRIMARY KEY); INSERT INTO t VALUES(1), (2)");
    DO("SAVEPOINT s; DROP TABLE t; CREATE TABLE t(b); ROLLBACK TO s; COMMIT");
    GIVES("SELECT * FROM t WHERE a > 0; PRAGMA integrity_check", "1;2;ok");
    DO("CREATE TABLE child(a REFERENCES t); INSERT INTO child VALUES(1); BEGIN");
    GIVES("DROP TABLE t", "SDB_CONSTRAINT: FOREIGN KEY constraint failed");
    DO("COMMIT");
    GIVES("SELECT * FROM t; PRAGMA integrity_check", "1;2;ok");
    /* nor does a connection go on with a schema that was rolled back */
    OK(sdb_sql_open(db, NULL, &other));
    GIVES("BEGIN; CREATE VIEW v AS SELECT 'mine'; SELECT * FROM v; ROLLBACK", "mine");
    ck_assert_str_eq(sql_rows(other, "CREATE VIEW v AS SELECT 'theirs'"), "");
    GIVES("SELECT * FROM v", "theirs");
    sdb_sql_close(other);
}
END_TEST

START_TEST(savepoints_nest)
{
    DO("CREATE TABLE t(a); SAVEPOINT one; INSERT INTO t VALUES(1); SAVEPOINT two");
    DO("INSERT INTO t VALUES(2); ROLLBACK TO two; INSERT INTO t VALUES(3); RELEASE two");
    ck_assert_ptr_nonnull(sdb_sql_txn(sql));
    DO("RELEASE one");
    ck_assert_ptr_null(sdb_sql_txn(sql));
    GIVES("SELECT a FROM t", "1;3");
    GIVES("ROLLBACK TO one", "SDB_INVALID: no such savepoint: one");
}
END_TEST

START_TEST(a_statement_that_fails_leaves_the_transaction_as_it_was)
{
    DO("CREATE TABLE t(a UNIQUE); BEGIN; INSERT INTO t VALUES(1)");
    GIVES("INSERT INTO t VALUES(2), (1)", "SDB_CONSTRAINT: UNIQUE constraint failed: t.a");
    GIVES("INSERT OR FAIL INTO t VALUES(3), (1)", "SDB_CONSTRAINT: UNIQUE constraint failed: t.a");
    GIVES("SELECT a FROM t", "1;3");
    GIVES("INSERT OR ROLLBACK INTO t VALUES(1)", "SDB_CONSTRAINT: UNIQUE constraint failed: t.a");
    GIVES("COMMIT", "SDB_INVALID: cannot commit - no transaction is active");
    GIVES("SELECT count(*) FROM t", "0");
}
END_TEST

START_TEST(what_was_committed_survives_a_power_failure)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE); INSERT INTO t(b) VALUES('x'), ('y')");
    DO("BEGIN; CREATE TABLE lost(a); INSERT INTO t(b) VALUES('z')");
    OK(sdb_sync(db));
    /* the process dies with the transaction open */
    lose_power();
    GIVES("SELECT * FROM t WHERE b > 'a'", "1|x;2|y");
    ck_assert_uint_eq(count_keyspaces(), 3);
    kv_check_sound(db);
}
END_TEST

START_TEST(keyspaces_of_nobody_are_swept)
{
    sdb_keyspace *keyspace;

    DO("CREATE TABLE t(a)");
    OK(sdb_keyspace_open(db, "sql/orphan/99", SDB_KEYSPACE_MUST_MAKE, &keyspace));
    OK(sdb_keyspace_open(db, "other", SDB_KEYSPACE_MUST_MAKE, &keyspace));
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    ck_assert_uint_eq(count_keyspaces(), 3);
}
END_TEST

START_TEST(rows_and_keys_change_in_one_transaction)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "plain");

    DO("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
    OK(sdb_put(sdb_sql_txn(sql), keyspace, TEXT("k"), TEXT("v")));
    DO("ROLLBACK");
    kv_expect(keyspace, "k", NULL);
    DO("BEGIN; INSERT INTO t VALUES(2)");
    OK(sdb_put(sdb_sql_txn(sql), keyspace, TEXT("k"), TEXT("v")));
    DO("COMMIT");
    kv_expect(keyspace, "k", "v");
    GIVES("SELECT a FROM t", "2");
}
END_TEST

START_TEST(what_a_select_began_to_read_outlives_its_transaction)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1), (2), (3)");
    OK(sdb_stmt_prepare(sql, "SELECT a FROM t", SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 2; i++) {
        DO("BEGIN; DELETE FROM t WHERE a = 1");
        OK(sdb_stmt_step(stmt));
        DO(i ? "COMMIT" : "ROLLBACK");
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 3);
        IS(sdb_stmt_step(stmt), SDB_END);
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), i ? 2 : 1);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

static int count_to_three(void *context)
{
    return ++*(int *)context == 3;
}

START_TEST(a_program_may_end_a_statement_that_runs)
{
    int calls = 0;

    sdb_sql_on_progress(sql, count_to_three, &calls);
    GIVES("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n",
          "SDB_CANCELLED: interrupted; the progress handler cancelled the statement");
    ck_assert_int_eq(calls, 3);
    sdb_sql_on_progress(sql, NULL, NULL);
    GIVES("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT 9999) "
          "SELECT count(*) FROM n", "9999");
}
END_TEST

static int cancel_after_many_calls(void *context)
{
    return ++*(int *)context >= 40;
}

/* The operators of these statements call the handler only a few times. */
START_TEST(a_long_text_function_can_be_cancelled)
{
    static const char *const conditions[] = {
        "s LIKE '%' || printf('%.*c', 500, 'a') || 'ba%'",
        "s ILIKE '%' || printf('%.*c', 500, '_') || 'b'",
        "s GLOB '*[' || printf('%.*c', 500, 'b') || ']'",
        "ltrim(s, printf('%.*c', 500, 'b') || 'a') <> ''",
        "rtrim(s, printf('%.*c', 500, 'b') || 'a') <> ''"};

    DO("CREATE TABLE texts(s TEXT); INSERT INTO texts VALUES(printf('%.*c', 10000, 'a'))");
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++) {
        char query[128];
        int calls = 0;

        (void)snprintf(query, sizeof query, "SELECT count(*) FROM texts WHERE %s", conditions[i]);
        sdb_sql_on_progress(sql, cancel_after_many_calls, &calls);
        GIVES("SELECT count(*) FROM texts WHERE s LIKE '%b'", "0");
        GIVES(query, "SDB_CANCELLED: interrupted; the progress handler cancelled the statement");
        sdb_sql_on_progress(sql, NULL, NULL);
        GIVES(query, "0");
    }
    GIVES("SELECT instr('a' || x'808080', '' || x'80'), instr('' || x'8080', '' || x'80')", "0|1");
}
END_TEST

static void *add(void *context)
{
    sdb_sql *own;

    (void)context;
    MUST(sdb_sql_open(db, NULL, &own));
    for (int i = 0; i < ADDS; i++)
        MUST(sdb_sql_exec(own, "UPDATE t SET a = a + 1; INSERT INTO log VALUES(1)", NULL, NULL));
    sdb_sql_close(own);
    return NULL;
}

START_TEST(statements_that_meet_are_run_again)
{
    pthread_t threads[3];

    DO("CREATE TABLE t(a); INSERT INTO t VALUES(0); CREATE TABLE log(b)");
    for (int i = 0; i < 3; i++) ck_assert_int_eq(pthread_create(&threads[i], NULL, add, NULL), 0);
    for (int i = 0; i < 3; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    GIVES("SELECT a, (SELECT count(*) FROM log) FROM t", "600|600");
}
END_TEST

/* Rows that transactions add at the same time get numbers of their own. */
START_TEST(who_adds_rows_does_not_meet_others)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, who); INSERT INTO t(who) VALUES('first')");
    ck_assert_str_eq(sql_rows(other, "BEGIN; SELECT count(*) FROM t"), "1");
    DO("BEGIN; INSERT INTO t(who) VALUES('a'), ('b'); COMMIT");
    DO("BEGIN; INSERT INTO t(who) VALUES('c')");
    /* it does not see a and b, but leaves their numbers alone, and that of c */
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t(who) VALUES('other'); COMMIT"), "");
    DO("INSERT INTO t(who) VALUES('d'); COMMIT");
    GIVES("SELECT id, who FROM t", "1|first;2|a;3|b;4|c;5|other;6|d");
    /* who is alone takes the next one, whatever was there before */
    DO("BEGIN; INSERT INTO t(who) VALUES('gone'); ROLLBACK; DELETE FROM t WHERE id = 6;"
       "INSERT INTO t(who) VALUES('e')");
    GIVES("SELECT max(id), who FROM t", "6|e");
    /* a number that somebody chose is not gone on with by others, nor after it is gone */
    ck_assert_str_eq(sql_rows(other, "BEGIN; INSERT INTO t(who) VALUES('open')"), "");
    DO("BEGIN; INSERT INTO t VALUES(9223372036854775805, 'high'); INSERT INTO t(who) VALUES('up');"
       "ROLLBACK; INSERT INTO t(who) VALUES('low')");
    GIVES("SELECT max(id) < 100 FROM t", "1");
    sdb_sql_close(other);
}
END_TEST

/* CREATE TABLE commits a keyspace, so the other connection's snapshot is no longer the newest. */
START_TEST(rowids_that_were_rolled_back_are_reused_by_an_older_transaction)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY)");
    ck_assert_str_eq(sql_rows(other, "BEGIN; SELECT count(*) FROM t"), "0");
    DO("BEGIN; INSERT INTO t VALUES (NULL); CREATE TABLE u(a)");
    DO(_i ? "ROLLBACK" : "ROLLBACK; SAVEPOINT s; INSERT INTO t VALUES (NULL); ROLLBACK TO s; END");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES (NULL) RETURNING id; COMMIT"), "1");
    sdb_sql_close(other);
}
END_TEST

/* Two that each change what the other has read: who ends last is told, if he asked to be. */
START_TEST(a_transaction_may_be_serializable)
{
    static const char *const levels[] = {"SNAPSHOT", "SERIALIZABLE"};
    sdb_sql *other;
    char begin[60];

    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE duty(who PRIMARY KEY, there)");
    for (int i = 0; i < 2; i++) {
        (void)snprintf(begin, sizeof begin, "BEGIN TRANSACTION ISOLATION LEVEL %s", levels[i]);
        DO("REPLACE INTO duty VALUES('ann', 1), ('bob', 1)");
        DO(begin);
        ck_assert_str_eq(sql_rows(other, begin), "");
        GIVES("SELECT sum(there) FROM duty; UPDATE duty SET there = 0 WHERE who = 'ann'", "2");
        ck_assert_str_eq(sql_rows(other, "SELECT sum(there) FROM duty; UPDATE duty SET there = 0 "
                                  "WHERE who = 'bob'; COMMIT"), "2");
        if (i)
            ck_assert_ptr_nonnull(strstr(sql_rows(sql, "COMMIT"), "SDB_CONFLICT"));
        else
            DO("COMMIT");
        GIVES("SELECT sum(there) FROM duty", i ? "1" : "0");
    }
    /* it was asked for one transaction */
    GIVES("UPDATE duty SET there = 1; BEGIN; SELECT sum(there) FROM duty;"
          "UPDATE duty SET there = 0 WHERE who = 'ann'", "2");
    ck_assert_str_eq(sql_rows(other, "UPDATE duty SET there = 0 WHERE who = 'bob'"), "");
    DO("COMMIT; BEGIN TRANSACTION isolate; COMMIT");
    GIVES("BEGIN ISOLATION LEVEL 'none'",
          "SDB_INVALID: line 1, column 17: unknown isolation level; use ISOLATION LEVEL SNAPSHOT "
          "or SERIALIZABLE");
    sdb_sql_close(other);
}
END_TEST

/*
 * The n-th request for memory is refused, for every n. Whoever opens the database next finds a
 * table whole, or none.
 */
START_TEST(without_memory_nothing_is_half_done)
{
    static struct kv_ledger ledger = {.left = -1, .once = true}; /* teardown needs them, too */
    static sdb_allocator allocator;
    unsigned refused = 0;
    long n = 1;

    allocator = kv_ledger_allocator(&ledger);
    for (bool whole = false; !whole; n += 1 + n / 40) {
        sdb_status status;

        teardown();
        setup();
        sdb_sql_close(sql);
        OK(sdb_close(db));
        options.allocator = &allocator;
        db = kv_open(io, &options);
        OK(sdb_sql_open(db, NULL, &sql));
        atomic_store(&ledger.left, n);
        status = sdb_sql_exec(sql, "CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE);"
                                   "INSERT INTO t(b) VALUES('x'), ('y');"
                                   "SELECT a, count(*) FROM t WHERE b > 'a' GROUP BY a ORDER BY b;"
                                   "SELECT a, GROUPING(b) FROM t GROUP BY ROLLUP(a, b) ORDER BY 2;"
                                   "UPDATE t SET b = b || 'z' WHERE a IN (SELECT a FROM t);"
                                   "DROP TABLE t", NULL, NULL);
        whole = atomic_load(&ledger.left) > 0;
        atomic_store(&ledger.left, -1);
        if (status == SDB_IO && atomic_load(&db->dead) == SDB_NOMEM) status = SDB_NOMEM;
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "request %ld: %s (%s)", n,
                      sdb_status_name(status), sdb_errmsg());
        refused += status == SDB_NOMEM;
        sdb_sql_close(sql);
        (void)!sdb_close(db);
        db = kv_open(io, &options);
        OK(sdb_sql_open(db, NULL, &sql));
        DO("CREATE TABLE IF NOT EXISTS t(a, b); SELECT * FROM t WHERE b = 'never'; DROP TABLE t");
        ck_assert_uint_le(count_keyspaces(), 1);
        kv_check_sound(db);
    }
    ck_assert_uint_gt(refused, 30);
}
END_TEST

static const char *const rewritten[] = {
    "WITH w AS (SELECT a, b + 1 c FROM t WHERE b) SELECT c FROM w LEFT JOIN (SELECT a FROM t) "
    "USING (a), (SELECT a x FROM t UNION SELECT b FROM t) WHERE x IN (1, 2) AND c > 1 LIMIT 1",
    "SELECT a + b k, rank() OVER (ORDER BY b) r FROM (t FULL JOIN t u USING (a, b)) "
    "WHERE k AND random() BETWEEN 1 AND 2 AND a IN (SELECT b COLLATE NOCASE) ORDER BY r + 1",
    "INSERT INTO t VALUES (1, 2) ON CONFLICT (a + 1) WHERE b DO UPDATE SET (a, b) = (SELECT 1, 2)",
    "SELECT a IN (), count() OVER (v ROWS b PRECEDING), (SELECT a, b) < (1, 2) FROM t "
    "WINDOW w AS (ORDER BY a), v AS (w) ORDER BY b, rowid, a + 1",
    "INSERT INTO t SELECT * FROM t RETURNING (SELECT max(a) FROM t, pragma_page_size ORDER BY b)",
    ("SELECT * FROM t LEFT JOIN (SELECT 1 one, a FROM t) v ON v.a = t.b WHERE t.rowid = 1 AND "
     "t.a NOT IN (SELECT rowid FROM big) GROUP BY t.a HAVING t.a = 1"),
    "SELECT * FROM big WHERE (rowid, a) IN (SELECT a, b FROM (SELECT * FROM t ORDER BY a))",
    "WITH w AS NOT MATERIALIZED (SELECT a FROM t WHERE b) SELECT (WITH r(n) AS (SELECT w.a UNION "
    "SELECT n FROM r) SELECT n FROM r) FROM w, w v RIGHT JOIN json_each('1')",
    ("SELECT a FROM big EXCEPT SELECT a FROM t INTERSECT SELECT rowid FROM big "
     "ORDER BY 1 NULLS LAST LIMIT 1"),
    ("SELECT DISTINCT ON (a) * EXCLUDE b FROM t ASOF JOIN t u USING (a) ANTI JOIN t v(c) ON c = a "
     "GROUP BY ALL QUALIFY rank() OVER () > ANY (FROM (DESCRIBE t) SELECT 1) ORDER BY ALL"),
    "SELECT grouping(a, b), position(a IN b), date '2024-01-31' FROM t GROUP BY CUBE (a, b)",
    "UPDATE t SET b = (a, b) IN ((1, 2), (3, 4), (5, 6))"};

/* A plan takes its memory in few large pieces: a list that grows has them end at each step. */
START_TEST(planning_may_run_out_of_memory_anywhere)
{
    NESTS_DEEPLY();
    static struct kv_ledger ledger = {.left = -1, .once = true};
    static sdb_allocator allocator;
    char text[4000] = "WITH p(a";
    const char *statement = rewritten[_i];
    bool has_with = strncmp(statement, "WITH", 4) == 0;

    allocator = kv_ledger_allocator(&ledger);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    options.allocator = &allocator;
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(a, b); CREATE UNIQUE INDEX i ON t(a + 1) WHERE b;"
       "CREATE TRIGGER g AFTER UPDATE ON t WHEN new.a BEGIN DELETE FROM t; END; SELECT 1 FROM t;"
       "CREATE TABLE big AS SELECT value a FROM generate_series(1, 1000);"
       "CREATE INDEX by_a ON big(a)");
    for (size_t size = strlen("WITH p(a"); size < 2400; size += strlen(",a")) {
        (void)snprintf(text + size, sizeof text - size, ",a) AS (SELECT 1)%s%s",
                       has_with ? "," : " ", statement + 4 * has_with);
        if (size / 2 % suite_count(7, 1) != 0) continue;
        for (long n = 0;; n++) {
            sdb_stmt *stmt = NULL;
            sdb_status status;

            atomic_store(&ledger.left, n);
            status = sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL);
            atomic_store(&ledger.left, -1);
            sdb_stmt_free(stmt);
            if (status == SDB_OK) break;
            ck_assert_msg(status == SDB_NOMEM, "%s", sdb_errmsg());
        }
    }
}
END_TEST

START_TEST(synchronous_is_of_one_database_of_a_connection)
{
    GIVES("PRAGMA synchronous; PRAGMA synchronous = extra; PRAGMA synchronous", "2;3");
    DO("ATTACH ':memory:' AS other; PRAGMA synchronous = 'Normal'");
    GIVES("PRAGMA synchronous; PRAGMA other.synchronous", "1;2");
    GIVES("PRAGMA other.synchronous(0); PRAGMA synchronous; PRAGMA other.synchronous", "1;0");
    BALKS("PRAGMA synchronous = ful", "OFF, NORMAL");
    BALKS("PRAGMA synchronous = NULL", "OFF, NORMAL");
    BALKS("PRAGMA none.synchronous = 1", "unknown database none");
    BALKS("PRAGMA none.wal_checkpoint", "unknown database none");
    BALKS("BEGIN; PRAGMA synchronous = OFF", "within a transaction");
}
END_TEST

START_TEST(commits_are_as_durable_as_synchronous_says)
{
    DO("CREATE TABLE t(a); PRAGMA synchronous = OFF; INSERT INTO t VALUES (1)");
    GIVES("BEGIN; INSERT INTO t VALUES (2); PRAGMA wal_checkpoint; COMMIT", "0|0|0");
    options.durability = SDB_DURABILITY_NONE;
    lose_power();
    GIVES("SELECT a FROM t; PRAGMA synchronous", "1;0");
    DO("PRAGMA synchronous = FULL; INSERT INTO t VALUES (3)");
    lose_power();
    DO("PRAGMA synchronous = EXTRA; PRAGMA user_version = 7");
    lose_power();
    GIVES("PRAGMA synchronous = NORMAL; INSERT INTO t VALUES (4); INSERT INTO t VALUES (5);"
          "PRAGMA main.wal_checkpoint(TRUNCATE)", "0|0|0");
    lose_power();
    GIVES("SELECT a FROM t; PRAGMA user_version", "1;3;4;5;7");
}
END_TEST

/* One case has one thread, and would take that sanitizer ten times as long as all others. */
#ifdef __SANITIZE_THREAD__
enum { LOOKS_FOR_RACES = 1 };
#else
enum { LOOKS_FOR_RACES = 0 };
#endif

int main(void)
{
    Suite *suite = suite_create("sql_txn");
    TCase *cases = tcase_create("txn");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, rolling_back_takes_definitions_with_it);
    tcase_add_test(cases, a_table_that_was_dropped_comes_back_with_its_rows);
    tcase_add_test(cases, savepoints_nest);
    tcase_add_test(cases, a_statement_that_fails_leaves_the_transaction_as_it_was);
    tcase_add_test(cases, what_was_committed_survives_a_power_failure);
    tcase_add_test(cases, keyspaces_of_nobody_are_swept);
    tcase_add_test(cases, rows_and_keys_change_in_one_transaction);
    tcase_add_test(cases, what_a_select_began_to_read_outlives_its_transaction);
    tcase_add_test(cases, a_program_may_end_a_statement_that_runs);
    tcase_add_test(cases, a_long_text_function_can_be_cancelled);
    tcase_add_test(cases, statements_that_meet_are_run_again);
    tcase_add_test(cases, who_adds_rows_does_not_meet_others);
    tcase_add_loop_test(cases, rowids_that_were_rolled_back_are_reused_by_an_older_transaction, 0,
                        2);
    tcase_add_test(cases, a_transaction_may_be_serializable);
    tcase_add_test(cases, without_memory_nothing_is_half_done);
    if (!LOOKS_FOR_RACES)
        tcase_add_loop_test(cases, planning_may_run_out_of_memory_anywhere, 0,
                            sizeof rewritten / sizeof *rewritten);
    tcase_add_test(cases, synchronous_is_of_one_database_of_a_connection);
    tcase_add_test(cases, commits_are_as_durable_as_synchronous_says);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
