/* SPDX-License-Identifier: Apache-2.0 */
/* test_types.c: expressions over dates, times, intervals, decimals, booleans and UUIDs. */
#include <sdb/hook.h>
#include <stdio.h>

#include "engine/text/datetime.h"
#include "engine/value/value.h"
#include "tests/sql/sql_memory.h"

#define COLUMNS                                                                                    \
    "(n INT, d DATE, ts TIMESTAMP, tz TIMESTAMPTZ, tm TIME, i INTERVAL, p DECIMAL(10, 2), "        \
    "b BOOLEAN, u UUID) STRICT"
#define ROWS_OF_T                                                                                  \
    "; INSERT INTO t VALUES (1, '2024-01-31', '2024-03-01 10:00:00.500', "                         \
    "'2024-03-01 12:00:00.5+02', '23:00', '1 month', 9.5, 1, "                                     \
    "'0189ab00-ffff-7abc-8def-001122334455'), (2, '2024-02-01', '2024-02-01 00:00:00.000', "       \
    "'2024-01-01', '7:30', '9 days', 100, 0, NULL), (3, '2024-03-16', '2024-03-16 08:30', NULL, "  \
    "NULL, '100 hours', 20, 1, NULL)"
#define FIRST(list) "SELECT " list " FROM t WHERE n = 1"
#define WHERE(condition) "SELECT n FROM t WHERE " condition " ORDER BY n"

static const char *const tables[] = {
    "CREATE TABLE t" COLUMNS ROWS_OF_T,
    "CREATE TABLE t" COLUMNS ", ENGINE = COLUMN" ROWS_OF_T,
    "CREATE TABLE t" COLUMNS ROWS_OF_T "; CREATE INDEX a ON t(ts); CREATE INDEX b ON t(i);"
    "CREATE INDEX c ON t(p * n); CREATE INDEX d ON t(CAST(ts AS DATE)); CREATE INDEX e ON t(d)"};

static const char *const answers[][2] = {
    {FIRST("CAST(d AS INTEGER), CAST(ts AS BIGINT), CAST(tz AS NUMERIC), CAST(tm AS REAL)"),
     "2024|2024|2024|23.0"},
    {WHERE("d <> 'unknown' AND ts <> 'never' AND d NOT IN ('n/a', '2024-02-01')"), "1;3"},
    {WHERE("p <> '' AND b <> '' AND u NOT IN ('none')"), "1"},
    {WHERE("d = '0000-00-00' OR tz IS '-' OR CASE d WHEN 'none' THEN 1 ELSE n = 2 END"), "2"},
    {FIRST("d + 30, 1 + d, d - '2023-12-31', d + i, d + tm"),
     "2024-03-01|2024-02-01|31|2024-02-29 00:00:00|2024-01-31 23:00:00"},
    {FIRST("ts - d, tz - i, tm + '2 hours', i * 1.5, -i"),
     "30 days 10:00:00.5|2024-02-01 10:00:00.5+00|01:00:00|1 month 15 days|-1 month"},
    {FIRST("CAST(ts AS DATE), CAST(ts AS TIME), CAST(p AS INT), CAST(b AS TEXT), date(tz) + 1"),
     "2024-03-01|10:00:00.5|10|true|2024-03-02"},
    {FIRST("p * 1.10, p * (1 + 0.1), p % 4, -p, p / 2, round(p), floor(-p), p * 1e0"),
     "10.4500|10.450|1.50|-9.50|4.75|10|-10|9.5"},
    {FIRST("p + 123456789012345678.91, json_array(p * 2)"), "123456789012345688.41|[19.00]"},
    {"SELECT max(p * n), max(d) - min(d), sum(i), max(i), avg(d) FROM t",
     "200.00|45|1 month 9 days 100:00:00|1 month|2024-02-15 08:00:00"},
    {FIRST("strftime('%-d %b %y', d), strftime('%%b %f', ts), date_add(d, n)"),
     "31 Jan 24|%b 00.500|2024-02-01"},
    {"SELECT n FROM t, (SELECT date('2024-03-01') s) WHERE d > s", "3"},
    {"SELECT n FROM t ORDER BY i", "3;2;1"},
    {"SELECT p + 1, count(*) FROM t GROUP BY p + 1 ORDER BY 1", "10.50|1;21.00|1;101.00|1"},
    {"SELECT CASE n WHEN 1 THEN d WHEN 2 THEN '2024-5-1' ELSE ts END FROM t ORDER BY n",
     "2024-01-31 00:00:00;2024-05-01 00:00:00;2024-03-16 08:30:00"},
    {"SELECT coalesce(tz, 'never') FROM t WHERE n = 3", "never"},
    {FIRST("date(coalesce(tz, 'never'))"), "2024-03-01"},
    {"SELECT 20 UNION SELECT p FROM t UNION SELECT 50.125 ORDER BY 1",
     "9.500;20.000;50.125;100.000"},
    {"SELECT count(DISTINCT x) FROM (SELECT d x FROM t UNION ALL SELECT ts FROM t)", "5"},
    {"SELECT d FROM t INTERSECT SELECT ts FROM t", "2024-02-01 00:00:00"},
    {"WITH c(x) AS (SELECT 50 UNION ALL SELECT p FROM t) SELECT max(x) FROM c", "100.00"},
    {"WITH c(x) AS (SELECT min(d) FROM t UNION ALL SELECT x + '1 day' FROM c "
     "WHERE x < '2024-2-1') SELECT x FROM c", "2024-01-31;2024-02-01"},
    {"WITH c(x) AS (SELECT min(d) FROM t UNION ALL SELECT datetime(x, '+12 hours') FROM c "
     "WHERE x < '2024-02-01' LIMIT 9) SELECT x FROM c",
     "2024-01-31;2024-01-31 12:00:00;2024-02-01 00:00:00"},
    {"SELECT median(p), median(DISTINCT p ORDER BY n) + 1, median(p * n) FROM t",
     "20.00|21.00|60.00"},
    {FIRST("percentile(n, p * 2)"), "1.0"},
    {"SELECT CAST(min(n) AS DECIMAL(9, 2)) / CAST(count(*) + 1 AS DECIMAL(9, 2)), "
     "CAST(min(n) AS DECIMAL) * 10 / 4, CAST(min(n) AS DECIMAL(9, 2)) FROM t", "0.25|2.5|1"},
    {"WITH c(x) AS (SELECT 1 UNION ALL SELECT CAST(n AS DECIMAL(9, 2)) FROM t) "
     "SELECT sum(x) / 2 FROM c", "3.5"},
    {"SELECT CAST((SELECT count(*) FROM t) AS DECIMAL(9, 2)) / 2", "1.5"},
    {"SELECT CAST(3 AS DECIMAL(9, 2)) / 2", "1"},
    {"SELECT max(d) > 2030, max(d) >= 2024 FROM t", "0|1"},
    {"SELECT n FROM t, (SELECT '2024-03-01T10:00:00.5' s UNION SELECT '2024-2-1') WHERE ts = s "
     "AND s IN (SELECT ts FROM t) AND nullif(ts, s) IS NULL ORDER BY n", "1;2"},
    {WHERE("n <= '1.99999999999999999999'::DECIMAL AND ifnull(d, 0) > 0"), "1"},
    {"SELECT ts FROM t INTERSECT SELECT '2024-03-16T08:' || 30", "2024-03-16 08:30:00"},
    {WHERE("json_array(p * 1)::JSON -> 0 > 19.5"), "2;3"},
    {WHERE("d < 'never' || '' AND d > '2024-02' || ''"), "2;3"},
    {"SELECT month(CAST(s AS DATE)), count(*) FROM (SELECT d || '' s FROM t) "
     "GROUP BY CAST(s AS DATE) ORDER BY 1", "1|1;2|1;3|1"},
    {"SELECT n * 1.5, sum(n * 1.5 * p) FROM t WHERE n = 1 GROUP BY ROLLUP (n * 1.5) ORDER BY ALL",
     "1.5|14.250;NULL|14.250"},
    {"WITH c(x) AS (SELECT 0 UNION ALL SELECT x + p FROM c, t WHERE n = 1 AND x < 10) "
     "SELECT count(*) FROM c", "3"},
    {"SELECT count(*) OVER (ORDER BY d RANGE '1 day' PRECEDING), "
     "count(*) OVER (ORDER BY p RANGE 10.5 PRECEDING) FROM t ORDER BY n", "1|1;2|1;1|2"},
    {WHERE("ts = '2024-03-01 10:00:00.5'"), "1"},
    {WHERE("ts IS '2024-03-01 10:00:00.5'"), "1"},
    {WHERE("ts IS NOT '2024-02-01'"), "1;3"},
    {"SELECT ts IS '2024-02-01' FROM (SELECT 1) LEFT JOIN t ON n = 9", "0"},
    {WHERE("d <> '' AND ts NOT IN ('') AND p <> '' AND b <> '' AND u <> ''"), "1"},
    {WHERE("p IN (SELECT n * 10 FROM t UNION SELECT 100 ORDER BY 1 LIMIT 2)"), "3"},
    {WHERE("ts <= '2024-02-01'"), "2"},
    {WHERE("ts <> '2024-02-01'"), "1;3"},
    {WHERE("ts = d OR ts = tz"), "1;2"},
    {WHERE("ts IN (SELECT d FROM t) AND d IN (SELECT ts FROM t)"), "2"},
    {WHERE("d BETWEEN CAST('2024-03-01' AS DATE) - 29 AND current_date - 1"), "2;3"},
    {WHERE("CAST(ts AS DATE) BETWEEN '2024-3-1' AND '2025'"), "1;3"},
    {WHERE("b = 'true' AND tm > '9:00' AND u = '0189AB00FFFF7ABC8DEF001122334455'"), "1"},
    {WHERE("i IN ('30 days', '4 days 4 hours')"), "1;3"},
    {WHERE("p * n < 9e999 AND p < n * 9e999 AND -p > -9e999"), "1;2;3"},
    {WHERE("p * n > 10"), "2;3"},
    {WHERE("20 IN (p, 7) AND p IN (SELECT n * 10 FROM t)"), "3"},
    {"SELECT n FROM (SELECT avg(p) a FROM t), t WHERE a < p", "2"},
};

static const char *const refusals[][2] = {
    {FIRST("d * 2"), "operator * is not defined for DATE and INTEGER"},
    {"WITH c(x) AS (SELECT min(d) FROM t UNION ALL SELECT x + '1 hour' FROM c LIMIT 9) "
     "SELECT max(x) FROM c", "cast its first value"},
    {"SELECT n * 1.5 + sum(p) FROM t GROUP BY ROLLUP (n * 1.5)", "has another type"},
    {FIRST("ts + 1"), "not defined for TIMESTAMP"},
    {FIRST("sum(d)"), "sum() is not defined"},
    {FIRST("d::INTEGER"), "cannot cast DATE"},
    {FIRST("CAST(i AS INTEGER)"), "cannot cast INTERVAL"},
    {WHERE("d = 'today'"), "cannot be compared"},
    {WHERE("d < 'unknown'"), "cannot be compared"},
    {FIRST("CAST(p * 10 AS DECIMAL(2, 1))"), "cannot convert '95.00'"},
    {FIRST("d + 9223372036854775807"), "out of range"},
    {FIRST("i * 1e30"), "out of range"},
    {WHERE("d = '01/31/2024'"), "cannot be compared"},
    {WHERE("d > (SELECT current_date - 7)"), "becomes a number"},
    {"SELECT d - s FROM t, (SELECT CAST('2024-01-01' AS DATE) s)", "becomes a number"},
    {"WITH c(s) AS (VALUES (current_date)) SELECT n FROM t, (SELECT * FROM c) "
     "WHERE ts BETWEEN s - 7 AND s", "becomes a number"},
    {WHERE("d > n"), "cannot be compared"},
    {WHERE("ts > unixepoch()"), "cannot be compared with"},
    {WHERE("ts > strftime('%s', 'now') - 3600"), "cannot be compared with a number"},
    {WHERE("ts > strftime('%s', 'now')"), "cannot be compared with '"},
    {WHERE("d > ANY (SELECT n || '' FROM t)"), "cannot be compared with '1'"},
    {WHERE("coalesce(tz, 0) > 1700000000 + n"), "a number cannot be compared with '"},
    {"SELECT n FROM (SELECT n, coalesce(ts, 0) AS x FROM t) WHERE x > unixepoch()",
     "a number cannot be compared"},
    {WHERE("likely(ts) > unixepoch()"), "cannot be compared with"},
    {WHERE("d < 'Jan ' || n"), "cannot be compared with 'Jan 1'"},
    {WHERE("p < 'x' || n"), "DECIMAL cannot be compared with 'x1'"},
    {WHERE("b < 'x' || n"), "BOOLEAN cannot be compared with 'x1'"},
    {WHERE("d < x'00'"), "DATE cannot be compared with BLOB"},
    {FIRST("max(d, n)"), "DATE cannot be compared with INT"},
    {WHERE("b = 'on'"), "cannot convert"},
    {WHERE("b <> 'flase'"), "cannot convert 'flase'"},
    {WHERE("p <> '0,00'"), "cannot convert '0,00'"},
    {WHERE("p NOT IN ('n/a')"), "cannot convert 'n/a'"},
    {WHERE("p < 'n/a'"), "cannot convert"},
    {WHERE("u IN ('0189ab00')"), "cannot convert"},
    {WHERE("p > '1,5'"), "cannot convert"},
};

START_TEST(expressions_keep_their_types)
{
    DO(tables[_i]);
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        const char *rows = sql_rows(sql, answers[i][0]);

        ck_assert_msg(strcmp(rows, answers[i][1]) == 0, "%s gives %s", answers[i][0], rows);
    }
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        BALKS(refusals[i][0], refusals[i][1]);
}
END_TEST

START_TEST(typed_conditions_use_indexes)
{
    static const char *const conditions[] = {"ts = CAST(? AS DATE)", "i = '1 day'", "p * n = 60",
                                             "CAST(ts AS DATE) = ?", "d = current_date - 1",
                                             "ts IS '2024-02-01'", "p * n = ?"};
    char text[100];

    DO(tables[2]);
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++) {
        (void)snprintf(text, sizeof text, "EXPLAIN SELECT * FROM t WHERE %s", conditions[i]);
        ck_assert_msg(strstr(sql_rows(sql, text), "=?)") != NULL, "%s", text);
    }
}
END_TEST

START_TEST(plain_tables_keep_the_meaning_of_sqlite)
{
    DO("CREATE TABLE o(d DATE, p DECIMAL(9, 2), b BOOLEAN);"
       "INSERT INTO o VALUES ('2024-01-31', 9.5, 1); CREATE TABLE c AS SELECT * FROM o");
    GIVES("SELECT d + 30, CAST(d AS DATE), p * 2, CAST(p AS INT), b = 'true' FROM o",
          "2054|2024|19.0|9|0");
    GIVES("SELECT sql FROM sqlite_master WHERE name = 'c'", "CREATE TABLE c(d NUM,p NUM,b NUM)");
}
END_TEST

START_TEST(series_and_unchecked_columns_compute_or_refuse)
{
    BALKS("CREATE TABLE login(expires TIMESTAMP) ENGINE = COLUMN;"
          "INSERT INTO login VALUES ('2001-01-01 00:00:00');"
          "SELECT * FROM login WHERE expires > unixepoch()", "a number cannot be compared");
    DO("CREATE TABLE m(time TIMESTAMP, v INT) ENGINE = SERIES;"
       "CREATE TABLE c(d DATE, ts TIMESTAMP, unix TIMESTAMP) ENGINE = COLUMN;"
       "INSERT INTO m VALUES ('2024-01-31 10:00:00.5', 1);"
       "INSERT INTO c VALUES ('2024-01-31', '2024-01-31T09:00', 60)");
    GIVES("SELECT d + 1, time - ts, unix + 1 FROM m, c WHERE CAST(time AS DATE) = d",
          "2024-02-01|01:00:00.5|61");
    BALKS("SELECT ts + 1 FROM c", "has no type");
    GIVES("UPDATE c SET d = 2460000.5; SELECT d + 1, d - d, d - 1 > 7 FROM c", "2460001.5|0.0|1");
    GIVES("CREATE TABLE k ENGINE = SERIES AS SELECT * FROM m; SELECT max(time) - min(time) FROM k",
          "00:00:00");
}
END_TEST

START_TEST(copies_views_and_results_have_types)
{
    sdb_stmt *stmt;

    DO(tables[0]);
    DO("CREATE VIEW v AS SELECT d + 1 e, p * p q, p > 10 big, ts - d span, n FROM t;"
       "CREATE TABLE c ENGINE = COLUMN AS SELECT *, iif(b, 1, 'x') mixed FROM v JOIN "
       "(SELECT n, b FROM t) USING (n); CREATE VIEW wrong AS SELECT d * 2 x FROM t");
    GIVES("SELECT type FROM pragma_table_info('c')",
          "DATE;DECIMAL(20,4);BOOLEAN;INTERVAL;INT;BOOLEAN;");
    GIVES("SELECT name FROM pragma_table_info('wrong')", "x");
    BALKS("SELECT * FROM wrong", "not defined");
    OK(sdb_stmt_prepare(sql, "SELECT sum(q), ?1, min(e + ?1) FROM v", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_str_eq(sdb_stmt_result_type(stmt, 0).name, "DECIMAL");
    ck_assert_uint_eq(sdb_stmt_result_type(stmt, 0).scale, 4);
    ck_assert_ptr_null(sdb_stmt_result_type(stmt, 1).name);
    OK(sdb_stmt_bind_int(stmt, 1, 2));
    OK(sdb_stmt_step(stmt));
    ck_assert(kv_is(sdb_stmt_text(stmt, 2), "2024-02-03"));
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(constraints_triggers_and_upserts_are_typed)
{
    DO("CREATE TABLE t(d DATE PRIMARY KEY CHECK (d - '2024-01-01' < 90 AND d <> ''), "
       "p DECIMAL(24, 2), due DATE AS (d + 30)) STRICT; CREATE TABLE log(x);"
       "CREATE TRIGGER g AFTER UPDATE ON t WHEN new.p > 9 BEGIN "
       "INSERT INTO log VALUES (new.d - old.d); END;"
       "INSERT INTO t VALUES ('2024-01-31', 123456789012345678.91)");
    GIVES("INSERT INTO t VALUES ('2024-01-31', 0.1) ON CONFLICT DO UPDATE SET p = p + excluded.p, "
          "d = excluded.d + '1 month' RETURNING *; SELECT x FROM log",
          "2024-02-29|123456789012345679.01|2024-03-30;29");
    BALKS("UPDATE t SET d = d + 60", "CHECK");
    BALKS("UPDATE t SET d = d + '1 hour'", "cannot store");
}
END_TEST

START_TEST(assigned_casts_take_the_type_of_the_column)
{
    DO("CREATE TABLE t(d DATE, p DECIMAL(6, 2), b BOOLEAN, j JSON) STRICT;"
       "CREATE TABLE raw(d, p, b, j); INSERT INTO raw VALUES ('2024-01-31', 1.239, 'true', '[1]')");
    GIVES("INSERT INTO t SELECT CAST(d AS DATE), CAST(p AS DECIMAL(6, 2)), CAST(b AS BOOLEAN), "
          "CAST(j AS JSON) FROM raw RETURNING *", "2024-01-31|1.24|1|[1]");
    GIVES("UPDATE t SET d = current_date + 30 RETURNING d - current_date", "30");
    BALKS("INSERT INTO t(p) VALUES (CAST('1,200.50' AS DECIMAL(6, 2)))", "cannot convert");
    BALKS("INSERT INTO t(d) SELECT CAST(d AS DATE) FROM raw GROUP BY 1", "cannot store");
}
END_TEST

START_TEST(new_definitions_do_not_take_times_for_numbers)
{
    BALKS("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, n INT AS (b - a)) STRICT",
          "cannot hold a time");
    BALKS("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, CHECK (b - a < 3600)) STRICT", "be compared");
    BALKS("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP CHECK (b < a + 60)) TYPED", "not defined");
    BALKS("CREATE TABLE t(a TIMESTAMP CHECK (a > 1700000000)) STRICT", "with a number");
    BALKS("CREATE TABLE t(a DATE, year INT AS (a + 0)) STRICT", "use year()");
    BALKS("CREATE TABLE t(a DATE, n INT, r REAL AS (CAST(n AS DECIMAL(9, 2)) / 4)) STRICT",
          "write n::DECIMAL");
    DO("CREATE TABLE t(a TIMESTAMP CHECK (a > ''), b TIMESTAMP, year INT AS (year(a)), "
       "n INT AS (unixepoch(b) - unixepoch(a)), CHECK (b - a < '3 hours')) STRICT");
    BALKS("ALTER TABLE t ADD hours REAL AS ((b - a) / 3600)", "cannot hold a time");
    BALKS("ALTER TABLE t ADD CHECK (abs(b - a) < 5)", "not defined for INTERVAL");
    GIVES("INSERT INTO t VALUES ('2024-01-01 10:00', '2024-01-01 12:00') RETURNING *",
          "2024-01-01 10:00:00|2024-01-01 12:00:00|2024|7200");
}
END_TEST

START_TEST(a_difference_of_times_compares_with_zero)
{
    DO("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, took INT AS (0 < b - a), CHECK (b - a >= 0)) "
       "STRICT; INSERT INTO t VALUES ('2024-01-01 10:00', '2024-01-01 12:00'), "
       "('2024-01-01', '2024-01-01')");
    BALKS("INSERT INTO t VALUES ('2024-06-01', '2024-05-01')", "CHECK constraint failed");
    GIVES("SELECT took, b - a = 0, b - a BETWEEN 0 AND '1 hour' FROM t", "1|0|0;0|1|1");
    /* An earlier release compared the years, so its dump may have such a row. */
    DO("PRAGMA loading_dump=ON; BEGIN; CREATE TABLE u(a TIMESTAMP, b TIMESTAMP, "
       "CHECK (b - a >= 0)) STRICT; INSERT INTO \"u\" VALUES('2024-06-01','2024-05-01'); COMMIT");
    GIVES("UPDATE u SET b = a RETURNING b - a = 0", "1");
}
END_TEST

START_TEST(a_decimal_is_a_number_in_a_column_without_a_type)
{
    DO(_i ? "PRAGMA dialect = standard" : "PRAGMA dialect = sqlite");
    DO("CREATE TABLE t(p DECIMAL(30, 2), zip TEXT, copy ANY AS (p), "
       "chosen ANY AS (CASE WHEN zip <> '' THEN p END)) STRICT; CREATE TABLE log(x);"
       "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO log VALUES (old.p), (old.zip); END;"
       "INSERT INTO t VALUES (9.5, '007'); UPDATE t SET p = 100");
    GIVES("SELECT quote(copy), quote(chosen) FROM t", "100.0|100.0");
    GIVES("INSERT INTO log SELECT max(p) FROM t; SELECT quote(x) FROM log", "9.5;'007';100.0");
    DO("CREATE VIEW v AS SELECT x FROM log; CREATE TRIGGER h INSTEAD OF INSERT ON v BEGIN "
       "SELECT RAISE(ABORT, 'text') WHERE new.x > 500; END; INSERT INTO v SELECT p FROM t");
    GIVES("UPDATE log SET x = (SELECT p FROM t) WHERE x = 9.5 RETURNING quote(x)", "100.0");
    BALKS("INSERT INTO log VALUES ('123456789012345678.91'::DECIMAL(30, 2))", "as text");
}
END_TEST

START_TEST(the_bucket_of_an_untyped_time_compares_as_a_time)
{
    DO("CREATE TABLE t(at TIMESTAMP, s TEXT, unix);"
       "INSERT INTO t VALUES ('2024-10-29 05:00:00', '2024-10-29 05:00:00', 5000)");
    GIVES("SELECT time_bucket('1 day', at) = '2024-10-29', time_bucket('1 day', s) <= date(at), "
          "time_bucket(INTERVAL '1 day', at) IN ('2024-10-29'), time_bucket(60, unix) / 60, "
          "time_bucket(60, unix) = 4980 FROM t", "1|1|1|83|1");
}
END_TEST

START_TEST(a_column_without_a_type_refuses_values_that_lose_their_order)
{
    DO("CREATE TABLE s(i INTERVAL, d DECIMAL(30, 2)) STRICT; CREATE TABLE u(x);"
       "INSERT INTO s VALUES ('2 days', '1234567890123456789'), ('10 days', '9.5');"
       "INSERT INTO u SELECT d FROM s; UPDATE s SET d = '1234567890123456789.25'");
    BALKS("INSERT INTO u SELECT d FROM s", "u.x: a DECIMAL of more than 15 digits");
    BALKS("INSERT OR IGNORE INTO u SELECT i FROM s", "u.x: an INTERVAL would compare as text");
    BALKS("UPDATE u SET x = '1 day'::INTERVAL", "u.x: an INTERVAL");
    DO("INSERT INTO u SELECT i FROM s WHERE i IS NULL; INSERT INTO u SELECT min(i)::TEXT FROM s");
    GIVES("SELECT x, typeof(x) FROM u ORDER BY x",
          "9.5|real;1234567890123456789|integer;2 days|text");
    DO("PRAGMA dialect = standard; CREATE TABLE g(a DATE, b TIMESTAMP, c AS (b - a));"
       "CREATE TABLE d(n INT, x DEFAULT (INTERVAL '1 day')); INSERT INTO d VALUES (1, 2)");
    BALKS("INSERT INTO g VALUES ('2024-01-01', '2024-01-11')", "g.c: an INTERVAL");
    BALKS("INSERT INTO d(n) VALUES (1)", "d.x: an INTERVAL");
    GIVES("CREATE TABLE copy AS SELECT i FROM s; SELECT max(i) FROM copy", "10 days");
}
END_TEST

START_TEST(a_spatial_column_refuses_other_values)
{
    if (sdb_sql_exec(sql, "SELECT st_point(1, 2)", NULL, NULL) != SDB_OK) return;
    DO("CREATE TABLE plain(b geography); PRAGMA dialect = standard;"
       "CREATE TABLE g(a geometry(Point), b geography, c geography DEFAULT 'POINT(0 0)');"
       "INSERT INTO g(a, b) VALUES ('POINT(1 200)', 'POINT(1 2)'), (NULL, NULL)");
    BALKS("INSERT INTO g(a) VALUES ('junk')", "g.a");
    BALKS("INSERT INTO g(a) VALUES ('LINESTRING(0 0, 1 1)')", "g.a");
    BALKS("UPDATE g SET b = a", "latitude");
    BALKS("INSERT INTO plain SELECT a FROM g", "plain.b");
    BALKS("ALTER TABLE g ADD d geography DEFAULT 'unknown'", "g.d");
    GIVES("SELECT count(*), max(b) FROM g", "2|POINT(1 2)");
    GIVES("PRAGMA ignore_check_constraints = ON; UPDATE g SET b = 'old';"
          "PRAGMA ignore_check_constraints = OFF; UPDATE g SET a = NULL; SELECT max(b) FROM g",
          "old");
}
END_TEST

START_TEST(a_serial_column_that_numbers_nothing_refuses_null)
{
    static const char *const definitions[] = {
        "CREATE TABLE t(id SERIAL PRIMARY KEY, v)", "CREATE TABLE t(id bigserial, v)",
        "CREATE TABLE t(id SMALLSERIAL, v) ENGINE = COLUMN",
        "CREATE TEMP TABLE t(v); ALTER TABLE t ADD id serial4"};

    DO(definitions[_i]);
    BALKS("INSERT INTO t(v) VALUES (1)", "t.id: the value is NULL");
    BALKS("INSERT OR IGNORE INTO t(id, v) SELECT NULL, 1", "INTEGER PRIMARY KEY");
    DO("INSERT INTO t(id, v) VALUES (7, 1)");
    BALKS("UPDATE t SET id = NULL", "t.id");
    BALKS("ALTER TABLE t ADD other SERIAL", "t.other");
    /* A row of an earlier release stays usable. */
    DO("PRAGMA ignore_check_constraints = ON; INSERT INTO t(v) VALUES (2);"
       "PRAGMA ignore_check_constraints = OFF; UPDATE t SET v = v + 1;"
       "ALTER TABLE t ADD n SERIAL DEFAULT 5");
    if (_i != 2) DO("ALTER TABLE t ADD g AS (v + 1)");
    GIVES("SELECT id, v, n FROM t ORDER BY v; PRAGMA integrity_check", "7|2|5;NULL|3|5;ok");
}
END_TEST

START_TEST(quoted_numbers_are_ordered_as_numbers)
{
    DO("PRAGMA dialect = standard; CREATE TABLE t(id INT, box STRUCT(n ANY, m ANY), l ANY[]);"
       "INSERT INTO t VALUES (1, '{\"n\":9,\"m\":\"9\"}', '[9,\"x\"]'),"
       "(2, '{\"n\":\"7\",\"m\":8}', '[9,\"7\"]'), (3, '{\"n\":100,\"m\":\"20\"}', '[]')");
    GIVES("SELECT min(box.n), max(box.n), median(box.n), arg_max(id, box.n), first(id, box.n), "
          "string_agg(id::TEXT, '' ORDER BY box.n) FROM t", "7|100|9.0|3|2|213");
    GIVES("SELECT id FROM t ORDER BY box.n DESC", "3;1;2");
    GIVES("SELECT n, typeof(n) = 'VARCHAR' FROM (SELECT DISTINCT box.n FROM t) ORDER BY 1 LIMIT 1",
          "7|1");
    GIVES("SELECT rank() OVER w, max(box.n) OVER w FROM t WINDOW w AS (ORDER BY box.n) ORDER BY id",
          "2|9;1|7;3|100");
    GIVES("SELECT greatest(box.n, 8), box.n < box.m, box.n = box.m, box.n IN (7, 'x', '100') "
          "FROM t ORDER BY id", "9|0|1|0;8|1|0|1;100|0|0|1");
    GIVES("CREATE MATERIALIZED VIEW v AS SELECT max(box.n) FROM t; DELETE FROM t WHERE id = 3;"
          "FROM v", "9");
    BALKS("SELECT box.n FROM t UNION ALL SELECT 1 ORDER BY 1", "the quoted number \"7\"");
    BALKS("SELECT id FROM t ORDER BY box", "the quoted number");
    BALKS("SELECT list_max(l) FROM t", "the quoted number \"7\"");
    BALKS("SELECT list_aggregate(l, 'min') FROM t", "the quoted number");
    GIVES("SELECT list_min(l) FROM t WHERE id = 1; SELECT list_max(l::DOUBLE[]) FROM t "
          "WHERE id = 2", "9;9.0");
}
END_TEST

START_TEST(dates_and_numbers_of_documents_compare_by_value)
{
    DO(_i ? "PRAGMA dialect = standard" : "PRAGMA dialect = sqlite");
    DO("CREATE VIRTUAL TABLE c USING collection; INSERT INTO c(doc) VALUES "
       "('{\"_id\":1,\"at\":{\"$date\":\"2026-01-05T10:00:00Z\"},\"n\":{\"$numberLong\":\"7\"}}'),"
       "('{\"_id\":2,\"at\":{\"$date\":\"1960-02-02T00:00:00Z\"},"
       "\"n\":{\"$numberDecimal\":\"1.5\"}}'),"
       "('{\"_id\":3,\"at\":\"2026-1-5\",\"n\":9}');"
       "CREATE VIEW v AS SELECT id, doc ->> 'at' AS at, doc ->> 'n' AS n FROM c");
    GIVES("SELECT at < '2026-01-05T10:01:00Z', at IN ('1960-02-02', '2026-01-05'), n > 5, "
          "at BETWEEN DATE '2026-01-01' AND DATE '2026-01-31' FROM v ORDER BY id",
          "1|0|1|1;1|1|0|0;0|0|1|1");
    GIVES("SELECT date(at), at FROM v WHERE at = '{\"$date\":\"2026-01-05T10:00:00Z\"}'",
          "2026-01-05|{\"$date\":\"2026-01-05T10:00:00Z\"}");
    GIVES("SELECT id FROM c ORDER BY doc ->> 'at'", "2;1;3");
    GIVES("SELECT DISTINCT n FROM v WHERE id > 1 ORDER BY 1 DESC LIMIT 1", "9");
    GIVES("SELECT rank() OVER (ORDER BY n) FROM v ORDER BY id; "
          "SELECT group_concat(id ORDER BY at) FROM v", "2;1;3;2,1,3");
    GIVES("SELECT min(at), max(at), min(n), max(n) FROM v WHERE id < 3",
          "{\"$date\":{\"$numberLong\":\"-312854400000\"}}|{\"$date\":\"2026-01-05T10:00:00Z\"}|"
          "{\"$numberDecimal\":\"1.5\"}|{\"$numberLong\":\"7\"}");
    if (!_i) GIVES("SELECT id, max(n) FROM v", "3|9");
    BALKS("SELECT at FROM v UNION ALL SELECT at FROM v ORDER BY 1", "Extended JSON");
    BALKS("SELECT max(at) OVER () FROM v", "Extended JSON");
    GIVES("SELECT n FROM v WHERE id = 3 UNION SELECT 1 ORDER BY 1", "1;9");
    GIVES("CREATE TABLE plain AS SELECT doc FROM c; "
          "SELECT count(*) FROM plain WHERE doc ->> 'at' > '2026'", "3");
}
END_TEST

/* A dump of an earlier release begins with that pragma. */
START_TEST(definitions_that_expect_numbers_load_and_can_be_repaired)
{
    static const char insert[] = "INSERT INTO t VALUES ('2022-01-31', '2024-06-01', 9.5)";

    DO("PRAGMA loading_dump=ON; BEGIN;"
       "CREATE TABLE t(d DATE, ts TIMESTAMP, p DECIMAL(9, 2), year INT AS (d + 0), "
       "age INT AS (ts - d), twice ANY AS (iif(p > 0, p * 2, 0)), "
       "CONSTRAINT young CHECK (ts - d BETWEEN 1 AND 3)) STRICT");
    DO(insert);
    GIVES("COMMIT; ALTER TABLE t ADD CHECK (p > 0); SELECT year, age, twice FROM t", "2022|2|19.0");
    BALKS(insert, "of table \"t\" that has this error, and define it again");
    BALKS("UPDATE t SET d = '2000-01-01'", "define it again");
    DO("ALTER TABLE t DROP CONSTRAINT young; ALTER TABLE t DROP year; ALTER TABLE t DROP age");
    DO(insert);
    GIVES("SELECT count(*) FROM t; PRAGMA integrity_check", "2;ok");
}
END_TEST

START_TEST(a_dump_loads_a_row_that_a_definition_now_refuses)
{
    static const char insert[] = "INSERT INTO t VALUES (9.5, 'n/a')";

    DO("PRAGMA loading_dump=ON; BEGIN; CREATE TABLE t(p DECIMAL(9, 2), s TEXT, low INT AS (p < s), "
       "CHECK (p < s OR true)) STRICT; CREATE INDEX i ON t(p) WHERE p > s");
    DO(insert);
    GIVES("COMMIT; SELECT s FROM t", "n/a");
    BALKS(insert, "cannot be compared with 'n/a'");
}
END_TEST

START_TEST(definitions_over_booleans_and_decimals_compute_like_queries)
{
    DO("CREATE TABLE t(b BOOLEAN CHECK (b || '' IN ('false', 'true')), p DECIMAL(9, 2), "
       "x TEXT AS (CAST(b AS TEXT)), y TEXT AS (concat(b, p > 1)), word TEXT AS (b::TEXT), "
       "third DECIMAL(9, 2) AS (p * 0.3333333333333333), odd INT AS (p % 2)) STRICT");
    GIVES("INSERT INTO t VALUES (1, 3.3) RETURNING *", "1|3.30|true|truetrue|true|1.10|1");
    GIVES("ALTER TABLE t ADD z INT CHECK (b || '' = 'true'); PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(assigned_arithmetic_may_be_as_inexact_as_a_real)
{
    DO("CREATE TABLE t(p DECIMAL(30, 2)) STRICT; INSERT INTO t VALUES (3.3), (-30), (0)");
    GIVES("UPDATE t SET p = p * 0.3333333333333333 RETURNING p", "1.10;-10.00;0.00");
    BALKS("UPDATE t SET p = p * 0.3333333333333333", "cannot store");
    GIVES("UPDATE t SET p = p * 1.0 + 100000000000000000 WHERE p > 0 RETURNING p",
          "100000000000000001.10");
}
END_TEST

START_TEST(is_with_a_parameter_ignores_trailing_zeros)
{
    static const char time[] = "2024-01-31 10:00:00.50";
    sdb_stmt *stmt;

    DO("CREATE TABLE t(ts TIMESTAMP) STRICT; CREATE INDEX i ON t(ts);"
       "INSERT INTO t VALUES (NULL), ('2024-01-31'), "
       "('2024-01-31 10:00:00.5'), ('2024-01-31 10:00:00.500')");
    GIVES("SELECT sum(ts IS ?), count(ts IS ?), sum(ts IS NOT ?) FROM t", "1|4|3");
    GIVES("INSERT INTO t VALUES (NULL); SELECT count(*) FROM t WHERE ts IS ?", "2");
    ck_assert(!strstr(sql_rows(sql, "EXPLAIN SELECT * FROM t WHERE ts IS ?"), "SCAN"));
    OK(sdb_stmt_prepare(sql, "SELECT count(*), sum(ts IS NOT ?1) FROM t WHERE ts IS ?1",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_text(stmt, 1, time, strlen(time)));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
    ck_assert_int_eq(sdb_stmt_int(stmt, 1), 0);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(typed_tables_check_only_their_typed_columns)
{
    DO(tables[0]);
    DO("CREATE TABLE c(d DATE, n INT) TYPED; INSERT INTO c SELECT d, n FROM t;"
       "ALTER TABLE c ADD note; ALTER TABLE c ADD code VARCHAR(9)");
    GIVES("INSERT INTO c VALUES ('2024-01-01', 'n/a', 1.5, 7) RETURNING d + 1, n, typeof(code)",
          "2024-01-02|n/a|text");
    GIVES("SELECT d + n FROM c WHERE n = '2'", "2024-02-03");
    BALKS("UPDATE c SET d = 'soon'", "cannot store");
    BALKS("CREATE TABLE u(d DATE) UNCHECKED", "UNCHECKED needs TYPED");
    BALKS("CREATE TABLE u(d DATE) TYPED, UNCHECKED, STRICT", "excludes STRICT");
}
END_TEST

START_TEST(a_copy_keeps_values_that_do_not_fit_its_types)
{
    DO(tables[0]);
    DO(_i ? "CREATE TABLE c ENGINE = COLUMN AS SELECT n, d, ts, p, b FROM t"
          : "CREATE TABLE c AS SELECT n, d, ts, p, b FROM t; CREATE INDEX k ON c(ts, d, p)");
    DO("INSERT INTO c VALUES (4, '2024-04-01 00:00:00', '2024-04-01T09:30', 0.5, 0);"
       "INSERT INTO c SELECT 5, 'total', 1704067200, avg(p), sum(b) FROM t");
    GIVES("SELECT * FROM c WHERE n > 3 ORDER BY n",
          "4|2024-04-01|2024-04-01 09:30:00|0.50|0;5|total|2024-01-01 00:00:00|43.1666666666667|2");
    GIVES("SELECT n FROM c ORDER BY p", "4;1;3;5;2");
    GIVES("SELECT sum(p), count(TRY_CAST(d AS DATE)) FROM c", "173.1666666666667|4");
    GIVES("SELECT p FROM c WHERE n > 3 UNION SELECT 1::DECIMAL(9, 4) ORDER BY 1",
          "0.5000;1.0000;43.1666666666667");
    GIVES("SELECT coalesce(p, 1::DECIMAL(9, 4)) FROM c WHERE n > 3 ORDER BY n",
          "0.5000;43.1666666666667");
    GIVES("SELECT max(d + 1) FROM c WHERE d <> 'total'", "2024-04-02");
    BALKS("SELECT max(d + 1) FROM c", "cannot convert 'total'");
    GIVES("UPDATE c SET d = substr(d, 1, 7), p = p / 8 WHERE n = 1 RETURNING d, p",
          "2024-01|1.1875");
    GIVES("UPDATE c SET d = '2020/1/31', ts = '2020-1-31 9:30', b = 'true' WHERE n = 1 "
          "RETURNING d, ts, b", "2020-01-31|2020-01-31 09:30:00|1");
    GIVES("UPDATE c SET d = '2020-01-31T09:30' WHERE n = 1 RETURNING d", "2020-01-31 09:30:00");
    BALKS("INSERT INTO c(d) VALUES ('31.01.2020')", "cannot store '31.01.2020' in DATE");
    BALKS("INSERT INTO c(d) SELECT 20200130 + n FROM t", "cannot store '20200131' in DATE");
    BALKS("UPDATE c SET d = '2024-02-30'", "cannot store '2024-02-30' in DATE");
    BALKS("UPDATE c SET ts = 'Jan 31, 2020'", "cannot store 'Jan 31, 2020' in TIMESTAMP");
    BALKS("UPDATE c SET p = '1,5'", "cannot store '1,5' in DECIMAL");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

#define STEPS(start, step, condition)                                                              \
    "WITH c(x) AS (" FIRST(start) " UNION ALL SELECT " step " FROM c WHERE " condition             \
    " LIMIT 999) SELECT count(*), max(x)::DECIMAL(9, 4) FROM c"

START_TEST(recursive_decimals_are_rounded_only_on_request)
{
    DO(tables[0]);
    GIVES(STEPS("p", "x + 0.001", "x < 9.51"), "11|9.5100");
    GIVES(STEPS("p", "x / 2", "x > 0.001"), "15|9.5000");
    GIVES(STEPS("p", "x * 1.001", "x < 19"), "695|19.0096");
    GIVES(STEPS("p::DECIMAL(9, 2)", "x * 1.05", "x < 10"), "3|10.4800");
}
END_TEST

/* Each query must give the same rows before and after the trailing zeros are removed. */
START_TEST(trailing_zeros_of_stored_timestamps_do_not_count)
{
    static const char *const layouts[] = {
        "", ", ENGINE = COLUMN", "; CREATE INDEX a ON t(ts, k); CREATE INDEX b ON t(k, other)"};
    static const char *const queries[] = {
        "SELECT count(*) FROM t GROUP BY ts ORDER BY ts LIMIT 9",
        "SELECT sum(n) FROM t GROUP BY ts, k ORDER BY 1",
        "SELECT count(*) FROM (SELECT 1 FROM t GROUP BY ts, k ORDER BY ts, k LIMIT 20)",
        "SELECT ts IS NULL, grouping(ts), sum(n) FROM t GROUP BY ROLLUP (ts) ORDER BY 3",
        "SELECT ifnull(ts, ts) IS NULL, sum(n) FROM t GROUP BY CUBE (ifnull(ts, ts)) ORDER BY 2",
        "SELECT count(DISTINCT ts), count(DISTINCT ifnull(ts, other)) FROM t",
        "SELECT count(*) FROM (SELECT DISTINCT ts FROM t)",
        "SELECT count(*) FROM (SELECT DISTINCT ts, k FROM t ORDER BY ts, k LIMIT 20)",
        "SELECT count(*) FROM (SELECT DISTINCT ON (ts) n FROM t)",
        "SELECT count(*) FROM (SELECT ts FROM t UNION SELECT other FROM t ORDER BY 1 LIMIT 9)",
        "SELECT ts FROM t EXCEPT SELECT other FROM t ORDER BY 1 LIMIT 9",
        "SELECT rank() OVER (ORDER BY ts), sum(n) OVER (PARTITION BY ts) FROM t ORDER BY n",
        "SELECT sum(ts = other), sum(ts < other), sum(ts IS NOT other) FROM t",
        "SELECT sum(ts IN (other, NULL)), sum(ts BETWEEN other AND other) FROM t",
        "SELECT count(CASE ts WHEN other THEN 1 END) FROM t",
        "SELECT count(*) FROM t WHERE ts >= other",
        "SELECT sum(n) FROM (SELECT * FROM t) WHERE ts >= other GROUP BY ts ORDER BY 1",
        "SELECT sum(n) FROM (SELECT n, ifnull(ts, other) x FROM t) GROUP BY x ORDER BY 1",
        "SELECT row_number() OVER w > 0, rank() OVER w FROM t WINDOW w AS (ORDER BY ts) ORDER BY n",
        "SELECT count(*) FROM t WHERE ts >= (SELECT max(other) FROM t)",
        "SELECT count(*) FROM t WHERE ts = (SELECT min(other) FROM t)",
        "SELECT count(*) FROM t WHERE (SELECT max(ts) FROM t u WHERE u.k = t.k) IS ts",
        "WITH c AS MATERIALIZED (FROM t) SELECT sum(n) FROM t WHERE ts = (SELECT max(ts) FROM c)",
        "SELECT count(*) FROM t WHERE ts IN (SELECT other FROM t WHERE k)",
        "SELECT count(*) FROM t WHERE ts NOT IN (SELECT other FROM t WHERE k)",
        "SELECT count(*) FROM t WHERE (ts, k) IN (SELECT other, k FROM t)",
        "SELECT count(*) FROM t WHERE ifnull(ts, other) IN (SELECT other FROM t)",
        "SELECT count(*) FROM t JOIN t u USING (ts)",
        "SELECT count(*) FROM t LEFT JOIN t u ON t.ts = u.other AND t.k = u.k",
        "SELECT count(*) FROM t JOIN t u ON t.ts BETWEEN u.other AND u.ts",
        "SELECT count(*) FROM t JOIN t u ON (t.ts, t.n) > (u.other, u.n)",
        "SELECT count(*) FROM t ASOF JOIN t u ON t.ts > u.other AND t.k = u.k",
        "SELECT count(*) FROM t WHERE NOT EXISTS (SELECT 1 FROM t u WHERE u.other = t.ts)"};
    char text[1000];

    (void)snprintf(text, sizeof text, "CREATE TABLE t(n INT, k INT, ts TIMESTAMP, "
                   "other TIMESTAMP) STRICT%s", layouts[_i]);
    DO(text);
    DO("INSERT INTO t SELECT value, value % 2, printf('2024-01-31 10:00:0%.*f', 1 + value % 5, "
       "value % 3 * 0.5), printf('2024-01-31 10:00:0%.3f', value % 4 * 0.5) "
       "FROM generate_series(1, 40)");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        (void)snprintf(text, sizeof text, "%s", sql_rows(sql, queries[i]));
        DO("BEGIN; UPDATE t SET ts = ts::TIMESTAMP, other = other::TIMESTAMP");
        ck_assert_msg(!strstr(text, "SDB_"), "%s", text);
        ck_assert_msg(strcmp(text, sql_rows(sql, queries[i])) == 0, "%s: %s", queries[i], text);
        DO("ROLLBACK");
    }
}
END_TEST

/* Fuzzes the parsers: what they accept must survive printing, and sort by its length. */
START_TEST(random_intervals_and_times_round_trip)
{
    static const char *const pieces[] = {"1", "59", "0", "2147483647", "9223372036854775807", " ",
                                         "-", ":", ":07", ".5", " days ", "y", " mon ", "us", "h",
                                         " ago"};
    uint64_t seed = suite_seed("types", 1);

    for (unsigned round = suite_count(50000, 5000000); round--;) {
        char text[200], out[INTERVAL_TEXT_MAX];
        struct interval span, again;
        struct datetime t, u;
        __extension__ __int128 length;
        uint8_t key[ORDERED_INTERVAL_SIZE];
        size_t size = 0;

        for (unsigned i = 0; i < round % 9; i++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            size += (size_t)snprintf(text + size, sizeof text - size, "%s", pieces[seed >> 60]);
        }
        if (sdb__time_of_day_parse(text, size, &t))
            ck_assert(sdb__time_of_day_parse(out, sdb__time_of_day_write(t, out), &u) &&
                      t.seconds == u.seconds && t.nanos == u.nanos);
        if (!sdb__interval_parse(text, size, &span)) continue;
        size = sdb__interval_write(span, out);
        ck_assert(sdb__interval_parse(out, size, &again));
        ck_assert_mem_eq(&span, &again, sizeof span);
        sdb__ordered_interval((const uint8_t *)out, size, key);
        length = (int64_t)span.months * 30 + span.days;
        length = length * DATETIME_DAY_US + span.micros;
        ck_assert_int_eq(key[0], length < 0 ? 0x7f : 0x80);
        for (size_t i = sizeof key; --i; length >>= 8) ck_assert(key[i] == (uint8_t)length);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("types");
    TCase *cases = tcase_create("types");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, expressions_keep_their_types, 0, 3);
    tcase_add_test(cases, a_column_without_a_type_refuses_values_that_lose_their_order);
    tcase_add_test(cases, a_spatial_column_refuses_other_values);
    tcase_add_loop_test(cases, a_serial_column_that_numbers_nothing_refuses_null, 0, 4);
    tcase_add_test(cases, quoted_numbers_are_ordered_as_numbers);
    tcase_add_test(cases, typed_conditions_use_indexes);
    tcase_add_test(cases, plain_tables_keep_the_meaning_of_sqlite);
    tcase_add_test(cases, series_and_unchecked_columns_compute_or_refuse);
    tcase_add_test(cases, copies_views_and_results_have_types);
    tcase_add_test(cases, constraints_triggers_and_upserts_are_typed);
    tcase_add_test(cases, assigned_casts_take_the_type_of_the_column);
    tcase_add_test(cases, new_definitions_do_not_take_times_for_numbers);
    tcase_add_test(cases, a_difference_of_times_compares_with_zero);
    tcase_add_loop_test(cases, a_decimal_is_a_number_in_a_column_without_a_type, 0, 2);
    tcase_add_test(cases, the_bucket_of_an_untyped_time_compares_as_a_time);
    tcase_add_loop_test(cases, dates_and_numbers_of_documents_compare_by_value, 0, 2);
    tcase_add_test(cases, definitions_that_expect_numbers_load_and_can_be_repaired);
    tcase_add_test(cases, definitions_over_booleans_and_decimals_compute_like_queries);
    tcase_add_test(cases, assigned_arithmetic_may_be_as_inexact_as_a_real);
    tcase_add_test(cases, is_with_a_parameter_ignores_trailing_zeros);
    tcase_add_test(cases, typed_tables_check_only_their_typed_columns);
    tcase_add_loop_test(cases, a_copy_keeps_values_that_do_not_fit_its_types, 0, 2);
    tcase_add_test(cases, recursive_decimals_are_rounded_only_on_request);
    tcase_add_loop_test(cases, trailing_zeros_of_stored_timestamps_do_not_count, 0, 3);
    tcase_add_test(cases, random_intervals_and_times_round_trip);
    tcase_add_test(cases, a_dump_loads_a_row_that_a_definition_now_refuses);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
