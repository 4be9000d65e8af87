/* SPDX-License-Identifier: Apache-2.0 */
/* test_keyspace_table.c: keyspaces as SQL tables. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sql/sql_fixture.h"

#define SLICE_OF(literal) ((sdb_slice){literal, sizeof(literal) - 1})
#define PLANS(query, part)                                                                         \
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN " query), part))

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
    DO("CREATE VIRTUAL TABLE t USING keyspace('it''s');"
       "CREATE VIRTUAL TABLE b USING keyspace(\"it's\", key BLOB, VALUE blob)");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static sdb_keyspace *viewed(void)
{
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_open(db, "it's", 0, &keyspace));
    return keyspace;
}

START_TEST(sql_and_the_key_value_api_share_entries)
{
    char value[4];
    size_t size;

    GIVES("SELECT count(*) FROM t", "0");
    DO("BEGIN IMMEDIATE; INSERT INTO t VALUES ('a', 12), ('', ''); COMMIT");
    OK(sdb_get_copy(viewed(), SLICE_OF("a"), value, sizeof value, &size));
    ck_assert_mem_eq(value, "12", 2);
    OK(sdb_put(NULL, viewed(), SLICE_OF("b"), SLICE_OF("\xff")));
    GIVES("SELECT quote(key) FROM keyspace('it''s')", "'';'a';'b'");
    GIVES("SELECT quote(value) FROM keyspace_blobs('it''s')", "X'';X'3132';X'FF'");
    BALKS("SELECT * FROM t", "value BLOB");
    BALKS("SELECT * FROM keyspace('it''s')", "use keyspace_blobs");
    DO("DELETE FROM t WHERE key = 'b'; DROP TABLE b; ALTER TABLE t RENAME TO u");
    GIVES("SELECT *, keyspace FROM u WHERE key > ''", "a|12|it's");
    OK(sdb_keyspace_drop(viewed()));
    GIVES("INSERT INTO u VALUES (1, 2); SELECT * FROM u WHERE key = 1", "1|2");
}
END_TEST

START_TEST(writes_obey_constraints_and_transactions)
{
    sdb_sql *other;

    DO("INSERT INTO t VALUES ('a', 1), ('b', 2)");
    BALKS("INSERT INTO t VALUES ('c', 3), ('a', 4)", "UNIQUE constraint failed: t.key");
    BALKS("UPDATE t SET key = 'b' WHERE key = 'a'", "UNIQUE constraint failed: t.key");
    BALKS("INSERT INTO t(key) VALUES ('c')", "NOT NULL constraint failed: t.value");
    BALKS("INSERT INTO t VALUES (x'ff', 1)", "key BLOB");
    BALKS("UPDATE t SET keyspace = 'other'", "read-only");
    DO("INSERT OR IGNORE INTO t VALUES ('a', 5); REPLACE INTO t VALUES ('b', 6);"
       "BEGIN; UPDATE t SET key = 'z' WHERE key = 'a'; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s");
    GIVES("SELECT * FROM t", "b|6;z|1");
    OK(sdb_sql_open(db, NULL, &other));
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES ('z', 7)"), "");
    sdb_sql_close(other);
    BALKS("COMMIT", "SDB_CONFLICT");
    GIVES("SELECT * FROM t", "a|1;b|6;z|7");
}
END_TEST

START_TEST(a_statement_does_not_read_its_own_writes)
{
    DO("INSERT INTO t SELECT value, value FROM generate_series(1, 3000);"
       "INSERT INTO t SELECT 'x' || key, value FROM keyspace('it''s');"
       "UPDATE t SET key = 'y' || key");
    GIVES("SELECT count(*), max(key) FROM t", "6000|yx999");
    GIVES("SELECT key FROM t ORDER BY key DESC LIMIT 2 OFFSET 2999", "yx1;y999");
}
END_TEST

START_TEST(expiries_are_read_kept_and_set)
{
    OK(sdb_keyspace_set_ttl(viewed(), 100000000));
    DO("INSERT INTO t VALUES ('default', 1);"
       "INSERT INTO t(key, value, expiry_ms) VALUES ('late', 1, 9e12), ('never', 1, NULL),"
       "('past', 1, 1); UPDATE t SET value = 2");
    GIVES("SELECT key, expiry_ms = 9e12 FROM t", "default|0;late|1;never|NULL");
    GIVES("UPDATE t SET expiry_ms = NULL; SELECT count(expiry_ms), sum(value) FROM t", "0|6");
    BALKS("UPDATE t SET expiry_ms = 'soon'", "positive integer");
}
END_TEST

START_TEST(returning_shows_what_was_stored)
{
    GIVES("INSERT INTO t VALUES (1, x'32') RETURNING quote(key), quote(value), keyspace, expiry_ms",
          "'1'|'2'|it's|NULL");
    GIVES("UPDATE t SET value = value + 1, expiry_ms = 9e12 RETURNING quote(value), expiry_ms",
          "'3'|9000000000000");
    OK(sdb_keyspace_set_ttl(viewed(), 100000000));
    GIVES("INSERT INTO b VALUES ('a', 1), ('b', 2) RETURNING quote(key), expiry_ms > 0",
          "X'61'|1;X'62'|1");
}
END_TEST

/* The unary plus keeps a term from the scan. No operand has an affinity that it would change. */
static void compare_with_full_scan(const char *table, const char *term, const char *direction)
{
    char query[256], *wanted;

    (void)snprintf(query, sizeof query, "SELECT hex(value) FROM %s WHERE +key %s ORDER BY +key %s",
                   table, term, direction);
    wanted = strdup(sql_rows(sql, query));
    ck_assert(wanted && !strstr(wanted, "SDB_"));
    for (char *plus; (plus = strchr(query, '+'));) *plus = ' ';
    ck_assert_msg(strcmp(sql_rows(sql, query), wanted) == 0, "%s: %s", query, sql_rows(sql, query));
    free(wanted);
}

START_TEST(ranges_agree_with_full_scans)
{
    static const char *const operators[] = {"=", "IS", "<", "<=", ">", ">=", "!=",
                                            "BETWEEN 'a' AND", "> 'A' AND +key >"};
    static const char *const operands[] = {
        "NULL", "''", "'a'", "'ab'", "'A' COLLATE NOCASE", "x''", "x'61'", "x'ff'",
        "printf('%.65536c', 'a')", "printf('%.65537c', 'a')"};
    static const char *const others[] = {"GLOB 'a*'", "GLOB 'a'", "GLOB '*b'", "GLOB 'é?'",
                                         "GLOB '[aA]'", "GLOB NULL", "IN ('b', x'61', 'b', NULL)"};
    const char *table = _i & 1 ? "b" : "t", *direction = _i & 2 ? "DESC" : "ASC";
    char term[64];

    DO("INSERT INTO t VALUES ('', 0), ('A', 1), ('a', 2), ('a' || char(0), 3), ('ab', 4),"
       "('b', 5), ('éa', 6), (printf('%.65536c', 'a'), 7)");
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        for (size_t j = 0; j < sizeof operands / sizeof *operands; j++) {
            (void)snprintf(term, sizeof term, "%s %s", operators[i], operands[j]);
            compare_with_full_scan(table, term, direction);
        }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        compare_with_full_scan(table, others[i], direction);
}
END_TEST

START_TEST(terms_on_the_key_are_pushed_down)
{
    DO("CREATE TABLE names(name TEXT)");
    PLANS("SELECT * FROM t WHERE key = ?", "one key");
    PLANS("SELECT * FROM t WHERE key IN ('a', 'b')", "one key");
    PLANS("SELECT * FROM names JOIN t ON key = name", "one key");
    PLANS("SELECT * FROM keyspace('x') WHERE key GLOB ?", "key range");
    PLANS("DELETE FROM t WHERE key BETWEEN 'a' AND 'b'", "key range");
}
END_TEST

START_TEST(internal_keyspaces_and_bad_arguments_are_refused)
{
    BALKS("SELECT * FROM keyspace_blobs('sql/schema')", "internal");
    BALKS("CREATE VIRTUAL TABLE x USING keyspace('sdb/tokens')", "internal");
    BALKS("CREATE VIRTUAL TABLE x USING keyspace", "expected keyspace(NAME");
    BALKS("CREATE VIRTUAL TABLE x USING keyspace(a, key INTEGER)", "unknown argument");
    BALKS("CREATE VIRTUAL TABLE temp.x USING keyspace(a)", "temporary");
    BALKS("SELECT * FROM keyspace('missing')", "no such keyspace: missing");
    BALKS("SELECT * FROM keyspace(NULL)", "a keyspace name is text");
    BALKS("SELECT * FROM keyspace", "needs the name");
    BALKS("INSERT INTO keyspace VALUES (1, 2)", "only reads");
    GIVES("CREATE TABLE keyspace AS SELECT 7; SELECT * FROM keyspace", "7");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("keyspace tables");
    TCase *cases = tcase_create("sql");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, sql_and_the_key_value_api_share_entries);
    tcase_add_test(cases, writes_obey_constraints_and_transactions);
    tcase_add_test(cases, a_statement_does_not_read_its_own_writes);
    tcase_add_test(cases, expiries_are_read_kept_and_set);
    tcase_add_test(cases, returning_shows_what_was_stored);
    tcase_add_loop_test(cases, ranges_agree_with_full_scans, 0, 4);
    tcase_add_test(cases, terms_on_the_key_are_pushed_down);
    tcase_add_test(cases, internal_keyspaces_and_bad_arguments_are_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
