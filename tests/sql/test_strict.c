/* SPDX-License-Identifier: Apache-2.0 */
/* test_strict.c: what the types of STRICT tables mean in comparisons and sums. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define ID "'0189AB00-FFFF-7ABC-8DEF-001122334455'"
#define AT "'2026-01-02T03:04'"
#define EVENTS                                                                                     \
    "CREATE TABLE t(n INT, id UUID, at TIMESTAMP, day DATE, done BOOLEAN, price DECIMAL(9, 2)) "   \
    "STRICT; INSERT INTO t VALUES (1, " ID ", " AT ", '2026-01-02', '1', 1.5),"                    \
    "(2, x'000102030405060708090a0b0c0d0e0f', '2026-01-02 05:00', '2026-01-03', 0, 10);"           \
    "CREATE VIEW v AS SELECT * FROM t LIMIT 9;"
#define INDEXES                                                                                    \
    "CREATE INDEX a ON t(id); CREATE INDEX b ON t(at); CREATE INDEX c ON t(price);"                \
    "INSERT INTO t(n, at) SELECT 0, datetime(value, 'unixepoch') FROM generate_series(1, 300)"

static const struct {
    const char *where, *rows;
} conditions[] = {
    {"id = " ID, "1"},
    {ID " IS id", "1"},
    {"id <> " ID, "2"},
    {"id = x'000102030405060708090a0b0c0d0e0f'", "2"},
    {"id IN (NULL, " ID ")", "1"},
    {"at = " AT, "1"},
    {"at > " AT, "2"},
    {"n AND at <= '2026-01-02T05:04+02:00'", "1"},
    {"at BETWEEN " AT " AND '2026-01-02T05:00Z'", "1;2"},
    {"(at, n) = (" AT ", 1)", "1"},
    {"CASE at WHEN " AT " THEN 1 END", "1"},
    {"n = 1 AND " AT " IN (SELECT at FROM t)", "1"},
    {"n = 1 AND (1, " ID ") IN (SELECT n, id FROM t)", "1"},
    {"n = 1 AND (SELECT min(at) FROM t WHERE n) = " AT, "1"},
    {"at > '2026' AND at < '2026-01-02 04'", "1"}, /* which are no timestamps */
    {"day = '2026-01-02' AND done = '1'", "1"},
    {"price = 1.5 OR price IN ('10.0', 7)", "1;2"},
};

START_TEST(what_was_inserted_is_found_as_it_was_written)
{
    char text[300];

    DO(EVENTS);
    for (int i = 0; i < 4; i++) {
        if (i == 2) DO(INDEXES);
        (void)snprintf(text, sizeof text, "SELECT n FROM %c WHERE %s ORDER BY n", "tv"[i % 2],
                       conditions[_i].where);
        GIVES(text, conditions[_i].rows);
    }
}
END_TEST

START_TEST(a_parameter_is_taken_so_each_time_and_leads_to_an_index)
{
    static const char *const times[] = {"2026-01-02T03:04", "2026-01-02T00:00-05"};
    static const char *const texts[] = {
        "SELECT n, ?1 FROM t WHERE at = ?1", "SELECT n, ?1 FROM v WHERE at BETWEEN ?1 AND ?1",
        "SELECT n, ?1 FROM t WHERE at IN (?1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"};
    sdb_stmt *stmt;

    DO(EVENTS);
    if (_i % 2) {
        DO(INDEXES);
        ck_assert_ptr_nonnull(
            strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT n FROM t WHERE at = ?"), "b (at=?)"));
    }
    OK(sdb_stmt_prepare(sql, texts[_i / 2], SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 2; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, times[i], strlen(times[i])));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), i + 1);
        ck_assert(kv_is(sdb_stmt_text(stmt, 1), times[i]));
        IS(sdb_stmt_step(stmt), SDB_END);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(ordinary_tables_compare_as_written_and_definitions_by_type)
{
    DO("CREATE TABLE o(at TIMESTAMP, d TEXT COLLATE DECIMAL); INSERT INTO o VALUES (" AT ", 1.5)");
    GIVES("SELECT typeof(sum(d)) FROM o WHERE at = " AT, "real");
    DO("CREATE TABLE t(a INT, at TIMESTAMP) STRICT;"
       "CREATE UNIQUE INDEX i ON t(a) WHERE at > " AT "; INSERT INTO t VALUES (1, '2026-01-03'),"
       "(2, '2026-01-02 09:00'), (2, '2026-01-02 01:00')");
    BALKS("INSERT INTO t VALUES (2, '2026-01-02 09:00')", "UNIQUE");
    DO("INSERT INTO t VALUES (1, '2026-01-04') ON CONFLICT (a) WHERE at > " AT " DO NOTHING");
    GIVES("SELECT a FROM t WHERE a = 2 AND at > " AT "; PRAGMA integrity_check", "2;ok");
}
END_TEST

START_TEST(a_timestamp_is_stored_in_utc)
{
    DO("CREATE TABLE t(at TIMESTAMP) STRICT");
    GIVES("INSERT INTO t VALUES ('2026-01-02'), ('2026-01-02T03:04:05.25Z'),"
          "('2026-01-01 00:30+01:00'), ('2024-02-28T23:00:09.123456789-0130'),"
          "('0000-03-01 00:00+01') RETURNING at",
          "2026-01-02 00:00:00;2026-01-02 03:04:05.25;2025-12-31 23:30:00;"
          "2024-02-29 00:30:09.123456789;0000-02-29 23:00:00");
    BALKS("INSERT INTO t VALUES ('9999-12-31 23:30-01:00')", "cannot store");
    BALKS("INSERT INTO t VALUES ('2026-01-01 00:00+24:00')", "cannot store");
    BALKS("INSERT INTO t VALUES ('2026-01-01 00:00Z1')", "cannot store");
}
END_TEST

#define PRICES                                                                                     \
    "CREATE TABLE t(k INT, n INT, price DECIMAL(24, 2)) STRICT; INSERT INTO t VALUES"              \
    "(1, 3, '123456789012345678.91'), (1, 2, '0.01'), (2, 1, 9), (3, 1, -5), (4, 1, NULL)"

START_TEST(sums_of_decimals_are_exact)
{
    DO(PRICES);
    GIVES("SELECT sum(price), sum(price * n - 0.5), sum(-price) FROM t WHERE k = 1",
          "123456789012345678.92|370370367037037035.75|-123456789012345678.92");
    GIVES("SELECT sum(s) FROM (SELECT sum(price) s FROM t GROUP BY k)", "123456789012345682.92");
    GIVES("SELECT sum(price) OVER (ORDER BY rowid ROWS 1 PRECEDING) FROM t",
          "123456789012345678.91;123456789012345678.92;9.01;4.00;-5.00");
    GIVES("SELECT sum(DISTINCT price * 0 + n), sum(price) FILTER (WHERE k > 1) FROM t",
          "6.00|4.00");
    GIVES("SELECT sum(price), typeof(sum(price)) FROM t WHERE k = 4", "NULL|null");
    GIVES("SELECT sum(price / 2), avg(price), sum(price) + 1 FROM t WHERE k = 2", "4.5|9.0|10.00");
}
END_TEST

START_TEST(they_are_compared_and_ordered_as_numbers)
{
    DO(PRICES);
    GIVES("SELECT k FROM t GROUP BY k ORDER BY sum(price)", "4;3;2;1");
    GIVES("SELECT k FROM t GROUP BY k HAVING sum(price) BETWEEN 8 AND 10", "2");
    GIVES("SELECT k FROM t GROUP BY k HAVING 10 < max(price) OR sum(price) IN (-5)", "1;3");
    GIVES("SELECT k, coalesce(sum(price), 0) s FROM t GROUP BY k HAVING s < 10 ORDER BY s",
          "3|-5.00;4|0.00;2|9.00");
    GIVES("SELECT max(sum(price), 0), nullif(sum(price), -5) FROM t WHERE k = 3", "0.00|NULL");
    GIVES("SELECT (SELECT sum(price) FROM t WHERE k = 2) < 10, 9 IN (SELECT sum(price) FROM t "
          "GROUP BY k), CASE WHEN k THEN sum(price) END < 10 FROM t WHERE k = 2", "1|1|1");
    GIVES("SELECT sum(price) FROM t WHERE k = 2 UNION SELECT sum(price) FROM t WHERE k = 1 "
          "ORDER BY sum(price)", "9.00;123456789012345678.92");
}
END_TEST

START_TEST(a_primary_key_is_never_null)
{
    DO("CREATE TABLE k(a TEXT, b INT, PRIMARY KEY(a, b)) STRICT;"
       "CREATE TABLE n(a INTEGER PRIMARY KEY) STRICT");
    BALKS("INSERT INTO k VALUES('a', NULL)", "SDB_CONSTRAINT");
    GIVES("SELECT \"notnull\" FROM pragma_table_info('k')", "1;1");
    GIVES("INSERT INTO n VALUES(NULL) RETURNING a", "1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("strict");
    TCase *cases = tcase_create("strict");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, what_was_inserted_is_found_as_it_was_written, 0,
                        sizeof conditions / sizeof *conditions);
    tcase_add_loop_test(cases, a_parameter_is_taken_so_each_time_and_leads_to_an_index, 0, 6);
    tcase_add_test(cases, ordinary_tables_compare_as_written_and_definitions_by_type);
    tcase_add_test(cases, a_timestamp_is_stored_in_utc);
    tcase_add_test(cases, sums_of_decimals_are_exact);
    tcase_add_test(cases, they_are_compared_and_ordered_as_numbers);
    tcase_add_test(cases, a_primary_key_is_never_null);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
