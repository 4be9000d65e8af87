/* SPDX-License-Identifier: Apache-2.0 */
/* test_outdated.c: the migration after a raise of the semantics version, and equal keys. */
#include <sdb/function.h>
#include <time.h>

#include "sql-lite-frontend/legacy/api/old_formats.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/lib/suite.h"
#include "tests/sql/outdate.h"
#include "tests/sql/sql_fixture.h"

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void open_sql(void)
{
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void teardown(void)
{
    sdb_sql_close(sql);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

static sdb_status refuse(sdb_call *call)
{
    return sdb_call_fail(call, SDB_INVALID, "refused");
}

static void define(const char *name, int args, sdb_call_fn fn)
{
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = name, .args = args,
                                           .flags = SDB_FUNCTION_PURE, .each = fn}));
}

static void setup(void)
{
    io = kv_disk(2);
    options = kv_options(0);
    open_sql();
}

static void reopen(unsigned flags)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    options = kv_options(0);
    options.flags |= flags;
    open_sql();
}

static sdb_status count_table(void *count, const char *table, unsigned pending)
{
    (void)table, (void)pending;
    ++*(unsigned *)count;
    return SDB_OK;
}

static unsigned outdated_tables(void)
{
    unsigned count = 0;

    OK(sdb__old_formats_list(sql, count_table, &count));
    return count;
}

static void raise_version(void)
{
    DO("BEGIN");
    OK(outdate_entries(sql));
    DO("COMMIT");
}

static sdb_status give_old_sign(sdb_call *call)
{
    sdb_give_int(call, -7);
    return SDB_OK;
}

/* The program's sign() stands for a built-in function before its correction. */
START_TEST(raising_the_version_corrects_every_kind_of_stored_result)
{
    static const char *const queries[][2] = {
        {"SELECT g, s FROM t", "1|1"},
        {"SELECT x FROM t INDEXED BY by_g WHERE g = 1", "5"},
        {"SELECT x FROM u INDEXED BY by_sign WHERE sign(x) = 1", "5"},
        {"SELECT x FROM u INDEXED BY positive WHERE sign(x) > 0", "5"},
        {"SELECT g FROM c WHERE g > 0", "1"},
        {"SELECT total FROM v", "1"}};

    define("sign", 1, give_old_sign);
    DO("CREATE TABLE t(x, g AS (sign(x)), s TEXT AS (g) STORED); CREATE INDEX by_g ON t(g);"
       "CREATE TABLE u(x); CREATE INDEX by_sign ON u(sign(x));"
       "CREATE INDEX positive ON u(x) WHERE sign(x) > 0;"
       "CREATE TABLE c(x INT, g INT AS (sign(x))) ENGINE = COLUMN;"
       "CREATE MATERIALIZED VIEW v AS SELECT sum(g) AS total FROM t;"
       "INSERT INTO t VALUES (5); INSERT INTO u VALUES (5); INSERT INTO c VALUES (5)");
    raise_version();
    for (int is_writable = 0; is_writable < 2; is_writable++) {
        reopen(is_writable ? 0 : SDB_OPEN_READONLY);
        ck_assert_uint_eq(outdated_tables(), 4);
        for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
            GIVES(queries[i][0], queries[i][1]);
    }
    ck_assert_uint_eq(outdated_tables(), 0);
    GIVES("DELETE FROM t; DELETE FROM u; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_read_only_connection_searches_an_outdated_index_method)
{
    DO("CREATE TABLE t(body TEXT, is_shown); INSERT INTO t VALUES ('a word', 1), ('word', 0);"
       "CREATE INDEX words ON t USING fulltext(body) WHERE is_shown");
    raise_version();
    reopen(_i ? 0 : SDB_OPEN_READONLY);
    GIVES("SELECT rowid FROM t WHERE body MATCH 'word' AND is_shown", "1");
    ck_assert_uint_eq(outdated_tables(), !_i);
}
END_TEST

START_TEST(a_migration_keeps_failed_values_and_those_of_the_program)
{
    define("seven", 0, give_seven);
    DO("CREATE TABLE j(doc); INSERT INTO j VALUES ('bad'), ('[4]');"
       "ALTER TABLE j ADD first AS (doc ->> 0); CREATE TABLE p(x, g AS (seven() + x));"
       "INSERT INTO p VALUES (1)");
    raise_version();
    reopen(0);
    GIVES("SELECT g FROM p; SELECT first FROM j WHERE rowid = 2", "8;4");
    BALKS("SELECT first FROM j", "malformed JSON");
    define("seven", 0, refuse);
    GIVES("SELECT g FROM p", "8");
    ck_assert_uint_eq(outdated_tables(), 0);
}
END_TEST

START_TEST(results_of_case_sensitive_like_stay)
{
    DO("PRAGMA case_sensitive_like = ON; CREATE TABLE t(a TEXT, g AS (a LIKE 'A%') STORED);"
       "CREATE UNIQUE INDEX i ON t(length(a)) WHERE a LIKE 'A%';"
       "INSERT INTO t VALUES ('Ab'), ('ab')");
    raise_version();
    reopen(_i ? 0 : SDB_OPEN_READONLY);
    GIVES("SELECT g FROM t", "1;0");
    ck_assert_uint_eq(outdated_tables(), !_i);
    GIVES("PRAGMA case_sensitive_like = ON; PRAGMA integrity_check", "ok");
}
END_TEST

static void set_zone(const char *zone)
{
    ck_assert_int_eq(setenv("TZ", zone, 1), 0);
    tzset();
}

START_TEST(results_of_another_time_zone_stay)
{
    set_zone("JST-9");
    DO("PRAGMA loading_dump = ON; BEGIN;"
       "CREATE TABLE t(at TEXT, m TEXT, g AS (date(at, m)) STORED);"
       "CREATE UNIQUE INDEX i ON t(date(at, 'localtime')); COMMIT; INSERT INTO t VALUES"
       "('2024-01-01 20:00', 'localtime'), ('2024-01-01 10:00', 'localtime')");
    raise_version();
    set_zone("UTC0");
    reopen(0);
    GIVES("SELECT g FROM t", "2024-01-02;2024-01-01");
    ck_assert_uint_eq(outdated_tables(), 0);
    set_zone("JST-9");
    GIVES("SELECT count(*) FROM t INDEXED BY i WHERE date(at, 'localtime') = '2024-01-02';"
          "PRAGMA integrity_check", "1;ok");
}
END_TEST

START_TEST(results_of_a_replaced_lower_stay)
{
    define("lower", 1, give_seven);
    DO("CREATE TABLE t(a TEXT, g AS (lower(a)) STORED); CREATE INDEX i ON t(lower(a));"
       "INSERT INTO t VALUES ('A')");
    raise_version();
    reopen(0);
    GIVES("SELECT g FROM t", "7");
    ck_assert_uint_eq(outdated_tables(), 0);
    define("lower", 1, give_seven);
    GIVES("SELECT a FROM t INDEXED BY i WHERE lower(a) = 7; PRAGMA integrity_check", "A;ok");
}
END_TEST

START_TEST(a_missing_function_hinders_only_what_calls_it)
{
    define("seven", 0, give_seven);
    DO("CREATE TABLE t(x, g AS (seven() + x) STORED); CREATE INDEX by_g ON t(g);"
       "CREATE TABLE u(x); CREATE INDEX by_call ON u(seven() + x); CREATE INDEX by_x ON u(x);"
       "INSERT INTO t VALUES (1); INSERT INTO u VALUES (1)");
    raise_version();
    reopen(0);
    ck_assert(strstr(sql_rows(sql, "EXPLAIN SELECT x FROM t WHERE g = 8"), "by_g"));
    DO("REINDEX by_x");
    BALKS("REINDEX u", "no such function: seven");
}
END_TEST

/* That commit could be one of an earlier release, with an old result. */
START_TEST(an_adoption_ends_with_the_next_commit)
{
    sdb_keyspace *other;
    sdb_txn *txn;

    DO("CREATE TABLE t(x); CREATE INDEX by_sign ON t(sign(x)); INSERT INTO t VALUES (5)");
    raise_version();
    reopen(0);
    DO("PRAGMA query_only = ON");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN SELECT x FROM t WHERE sign(x) = 1"), "by_sign"));
    OK(sdb_keyspace_open(db, "other", 0, &other));
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_put(txn, other, (sdb_slice){"k", 1}, (sdb_slice){"v", 1}));
    OK(sdb_txn_commit(txn));
    ck_assert(!strstr(sql_rows(sql, "EXPLAIN SELECT x FROM t WHERE sign(x) = 1"), "by_sign"));
    GIVES("SELECT x FROM t WHERE sign(x) = 1", "5");
}
END_TEST

START_TEST(equal_entries_are_marked_together)
{
    for (int i = 0; i < 20; i++) {
        char text[128];

        (void)snprintf(text, sizeof text, "CREATE TABLE t%d(a, g AS (a + 1));"
                       "CREATE INDEX i%d ON t%d(abs(a))", i, i, i);
        DO(text);
    }
    raise_version();
    reopen(0);
    DO("SELECT 1 WHERE 0");
    ck_assert_uint_eq(outdated_tables(), 0);
    ck_assert_uint_eq(sql->databases[DATABASE_MAIN].own_commits, 2);
}
END_TEST

#define EQUAL_KEYS                                                                                 \
    "BEGIN; PRAGMA loading_dump = ON;"                                                             \
    "CREATE TABLE t(k TIMESTAMP PRIMARY KEY, v INT, n INT) STRICT, WITHOUT ROWID;"                 \
    "INSERT INTO t VALUES ('2024-01-01 00:00:00.5', 1, 0);"                                        \
    "INSERT INTO t VALUES ('2024-01-01 00:00:00.50', 2, 0); COMMIT;"

START_TEST(update_from_changes_each_equal_key_once)
{
    DO(EQUAL_KEYS "CREATE TABLE b(k TIMESTAMP) STRICT;"
       "INSERT INTO b SELECT '2024-01-01 00:00:00.5' FROM generate_series(1, 50)");
    GIVES("UPDATE t SET n = n + 1 FROM b WHERE b.k = t.k; SELECT changes()", "2");
}
END_TEST

START_TEST(children_stay_while_an_equal_parent_does)
{
    DO(EQUAL_KEYS "PRAGMA foreign_keys = ON;"
       "CREATE TABLE c(k TIMESTAMP REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE) STRICT;"
       "INSERT INTO c VALUES ('2024-01-01 00:00:00.5')");
    DO(_i ? "DELETE FROM t WHERE v = 2" : "UPDATE t SET k = '2025-01-01' WHERE v = 2");
    GIVES("SELECT v FROM c JOIN t USING (k)", "1");
    GIVES("DELETE FROM t WHERE v = 1; SELECT count(*) FROM c", "0");
}
END_TEST

START_TEST(a_file_without_outdated_definitions_is_not_written)
{
    DO("CREATE TABLE t(a TEXT COLLATE NOCASE PRIMARY KEY, at TIMESTAMP UNIQUE) STRICT;"
       "CREATE INDEX i ON t(lower(a)); CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t");
    reopen(0);
    GIVES("SELECT * FROM v", "0");
    ck_assert_uint_eq(sql->schema->outdated_entries, 0);
    ck_assert_uint_eq(sql->databases[DATABASE_MAIN].own_commits, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("outdated");
    TCase *cases = tcase_create("entries");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, raising_the_version_corrects_every_kind_of_stored_result);
    tcase_add_loop_test(cases, a_read_only_connection_searches_an_outdated_index_method, 0, 2);
    tcase_add_test(cases, a_migration_keeps_failed_values_and_those_of_the_program);
    tcase_add_loop_test(cases, results_of_case_sensitive_like_stay, 0, 2);
    tcase_add_test(cases, results_of_another_time_zone_stay);
    tcase_add_test(cases, results_of_a_replaced_lower_stay);
    tcase_add_test(cases, a_missing_function_hinders_only_what_calls_it);
    tcase_add_test(cases, an_adoption_ends_with_the_next_commit);
    tcase_add_test(cases, equal_entries_are_marked_together);
    tcase_add_test(cases, update_from_changes_each_equal_key_once);
    tcase_add_loop_test(cases, children_stay_while_an_equal_parent_does, 0, 2);
    tcase_add_test(cases, a_file_without_outdated_definitions_is_not_written);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
