/* SPDX-License-Identifier: Apache-2.0 */
/* test_standard.c: PRAGMA dialect = standard. The expected results are DuckDB's. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

static void open_standard(void)
{
    open_memory();
    DO("PRAGMA dialect = standard");
}

START_TEST(casts_and_literals_mean_what_they_say)
{
    GIVES("SELECT CAST('2024-03-01' AS DATE) + 1, CAST(1.9 AS INTEGER), CAST('true' AS BOOLEAN), "
          "CAST(5 AS DECIMAL(9, 2)) / 2", "2024-03-02|2|1|2.5");
    GIVES("SELECT CURRENT_DATE - 7 = today() - 7, (1 = 1) || '', 1 = '1'", "1|true|1");
    GIVES("SELECT 0.1 + 0.2 = 0.3, 1.50, -1.50 * 2, 1e-1 + 2e-1 = 0.3", "1|1.50|-3.00|0");
    GIVES("SELECT sum(x) FROM (VALUES (0.1), (0.25), (1)) t(x)", "1.35");
    GIVES("SELECT TRY_CAST(300 AS TINYINT), 300::SMALLINT, json_array(true, 1.5)",
          "NULL|300|[true,1.5]");
    GIVES("SELECT (1, 2) = ('1', '2'), 0.10000000000000000001 > 0.1, TRY_CAST('a\\b' AS BLOB)",
          "1|1|NULL");
    BALKS("SELECT 1 << 64", "integer overflow");
    BALKS("SELECT CAST('x' AS INTEGER)", "cannot convert 'x'");
    BALKS("SELECT (-1)::UINTEGER", "out of range for UINTEGER");
    BALKS("SELECT \"word\"", "no such column");
}
END_TEST

START_TEST(operators_agree_on_rows_and_columns)
{
    DO(_i ? "CREATE TABLE t(a BIGINT, b INT, x DOUBLE, s VARCHAR) ENGINE = COLUMN"
          : "CREATE TABLE t(a BIGINT, b INT, x DOUBLE, s VARCHAR)");
    DO("INSERT INTO t VALUES (7, 2, 9.5, 'Äb'), (0, 0, NULL, 'ab'), (85, 0, 1.25, 'AB')");
    GIVES("SELECT a / b, a // b, x % 2, a || b + 1, b ^ 3 FROM t WHERE b <> 0 AND a / b > 3",
          "3.5|3|1.5|73|8.0");
    GIVES("SELECT a / b, a % b, round(a, -1), round(x, 1) FROM t WHERE a = 85", "inf|NULL|90|1.3");
    GIVES("SELECT lower(s), s LIKE 'a%', s ~ '.b' FROM t ORDER BY x", "ab|0|0;äb|0|1;ab|1|1");
    GIVES("SELECT a, rank() OVER (ORDER BY x) FROM t ORDER BY x DESC", "7|2;85|1;0|3");
    BALKS("SELECT a / b FROM t", "division by zero");
    BALKS("SELECT sum(a * 9223372036854775807) FROM t", "integer overflow");
    BALKS("SELECT s + 1 FROM t", "not a number");
    BALKS("SELECT sqrt(-a) FROM t", "outside its domain");
}
END_TEST

START_TEST(every_operand_counts_for_the_type)
{
    DO(_i ? "CREATE TABLE t(b BOOLEAN, p DECIMAL(8, 2), x BLOB, d DATE, n INT) ENGINE = COLUMN"
          : "CREATE TABLE t(b BOOLEAN, p DECIMAL(8, 2), x BLOB, d DATE, n INT)");
    DO("INSERT INTO t VALUES (NULL, NULL, '\\x5C\\xFF', '2024-01-31', 1)");
    GIVES("SELECT CASE WHEN coalesce(b, 'true') THEN 'yes' END, coalesce(b, 'unknown') FROM t",
          "yes|unknown");
    GIVES("SELECT coalesce(p, '2.5'), coalesce(p, '2.125'), coalesce(1.00, '20.25') FROM t",
          "2.50|2.125|1.00");
    GIVES("SELECT median(9.50), arg_min(1.250, n), typeof(max(n - NULL)) FROM t",
          "9.50|1.250|INTEGER");
    GIVES("SELECT (x || x)::TEXT, x < x || x FROM t", "\\x5C\\xFF\\x5C\\xFF|1");
    GIVES("SELECT coalesce(d, NULL::TIMESTAMP), (true IS NOT TRUE)::TEXT, d || {'a': n} FROM t",
          "2024-01-31 00:00:00|false|2024-01-31{'a': 1}");
}
END_TEST

START_TEST(guessed_parameter_types_do_not_fail_windows_or_unnest)
{
    static const char *const cases[][3] = {
        {"SELECT sum(DATE '2024-01-31' - ?1) OVER ()", "DATE", "2024-01-24"},
        {"SELECT unnest(?1 || ?1)", "INTEGER[]", "[7]"},
        {"INSERT INTO t VALUES ([DATE '2024-01-31' - ?1]) RETURNING l[1]", "DATE", "2024-01-24"},
        {"SELECT list_transform((SELECT ?1), lambda v: v.a)[1]", "STRUCT(a INTEGER)[]",
         "[{\"a\": 7}]"}};
    sdb_stmt *stmt;

    DO("CREATE TABLE t(l INT[])");
    OK(sdb_stmt_prepare(sql, cases[_i][0], SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_typed(stmt, 1, cases[_i][1], cases[_i][2], SDB_SQL_WHOLE));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 7);
    sdb_stmt_free(stmt);
    BALKS("SELECT sum(DATE '2024-01-31' - ?1) OVER ()", "not defined for DATE");
}
END_TEST

START_TEST(a_deferred_type_error_is_not_lost_by_create_table_as)
{
    BALKS("CREATE TABLE u AS SELECT DATE '2024-01-31' + DATE '2024-01-31' AS x, ? AS y",
          "not defined for DATE");
}
END_TEST

START_TEST(the_type_of_a_parameter_can_add_columns)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT unnest(coalesce({'a': 1, 'b': 2, 'c': 3}, "
                             "{'a': 1, 'b': 2, 'c': DATE '2024-01-31' - ?}))",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_typed(stmt, 1, "DATE", "2024-01-24", SDB_SQL_WHOLE));
    OK(sdb_stmt_step(stmt));
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 3);
    ck_assert_str_eq(sdb_stmt_name(stmt, 0), "a");
    ck_assert_str_eq(sdb_stmt_name(stmt, 2), "c");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_bound_integer_from_a_subquery_widens_to_a_decimal)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT coalesce((SELECT min(v) FROM (SELECT ? AS v)), 1.50)::TEXT "
                             "= '2.00'", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_int(stmt, 1, 2));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 1);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_bound_null_keeps_an_integer_result)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE t(n INT); INSERT INTO t VALUES (3)");
    OK(sdb_stmt_prepare(sql, "SELECT typeof(n * ?) = 'INTEGER' FROM t", SDB_SQL_WHOLE, &stmt,
                        NULL));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 1);
    sdb_stmt_reset(stmt);
    OK(sdb_stmt_bind_real(stmt, 1, 0.5));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 0);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(functions_give_the_results_of_duckdb)
{
    GIVES("SELECT format('{} {{}} {}', 1, true), printf('%s', NULL), hex(255), ucase('é'), "
          "levenshtein('kitten', 'sitting'), xor(6, 3), isinf(1 / 0), random() < 1",
          "1 {} true|NULL|FF|É|3|5|1|1");
    GIVES("SELECT typeof(1.50), typeof(NULL::DATE), typeof('a'), FROM (SELECT 1)",
          "DECIMAL(3,2)|DATE|VARCHAR");
    GIVES("SELECT hex('a\\x00'::BLOB), 'a\\xff'::BLOB::TEXT", "6100|a\\xFF");
    BALKS("SELECT 'a\\'::BLOB", "backslash");
    GIVES("SELECT j ->> 0 = '5.4', j ->> 0 > 5, j ->> 1, j ->> 2, j ->> 3 "
          "FROM (SELECT '[5.4, true, null, \"a\"]' AS j)", "1|1|true|NULL|a");
    GIVES("SELECT 1234567890123456::DOUBLE::TEXT, (1 / 3) || '', concat(1e16, ' ', 1e2, ' ', 1e-5)",
          "1234567890123456.0|0.3333333333333333|1e+16 100.0 1e-05");
    BALKS("SELECT date('2024-02-30')", "cannot convert");
    BALKS("SELECT format('%s', 1)", "use printf()");
    BALKS("SELECT printf('%hd', 1)", "unsupported conversion");
    BALKS("SELECT 'a' COLLATE NOCASE LIKE 'A'", "does not support COLLATE");
}
END_TEST

START_TEST(order_by_takes_a_name_from_the_results_before_the_tables)
{
    DO("CREATE TABLE a(id INT, p DECIMAL(4, 1)); INSERT INTO a VALUES (4, 10), (1, 9);"
       "CREATE TABLE b(id INT, p DECIMAL(4, 1)); INSERT INTO b VALUES (1, 1), (2, 2)");
    GIVES("SELECT a.id FROM a, b ORDER BY id", "1;1;4;4");
    GIVES("SELECT a.p, count(*) FROM a, b GROUP BY a.p ORDER BY p", "9.0|2;10.0|2");
    GIVES("SELECT b.id FROM a LEFT JOIN b USING (id) ORDER BY id DESC", "1;NULL");
    GIVES("SELECT a.id FROM a FULL JOIN b USING (id) ORDER BY id", "1;4;NULL");
    GIVES("SELECT id, a.id FROM a FULL JOIN b USING (id) ORDER BY id", "1|1;2|NULL;4|4");
    BALKS("SELECT a.id, b.id FROM a, b ORDER BY id", "ambiguous");
    BALKS("/* sdb:sqlite */ SELECT a.id FROM a, b ORDER BY id", "ambiguous");
    GIVES("CREATE VIEW v AS SELECT a.p FROM a, b ORDER BY p DESC LIMIT 1;"
          "ALTER TABLE a RENAME p TO price; SELECT * FROM v", "10.0");
}
END_TEST

START_TEST(queries_follow_the_standard)
{
    DO("CREATE TABLE t(id INT PRIMARY KEY, g INT, n INT); INSERT INTO t VALUES (1, 1, 6), "
       "(2, 1, 6), (3, 2, 1)");
    GIVES("SELECT g, sum(n) AS n FROM t GROUP BY g HAVING n > 9", "1|12");
    GIVES("SELECT n * 2 AS twice, twice + 1 FROM t GROUP BY id HAVING id = 3", "2|3");
    GIVES("SELECT 1 UNION SELECT 2 INTERSECT SELECT 3 INTERSECT SELECT 3", "1");
    GIVES("SELECT 10 UNION SELECT '9' ORDER BY 1", "10;9");
    GIVES("SELECT (SELECT n FROM t WHERE g = 2)", "1");
    GIVES("SELECT column_type FROM (DESCRIBE SELECT n, n / 2, 'a' FROM t)",
          "INTEGER;DOUBLE;VARCHAR");
    BALKS("SELECT (SELECT n FROM t WHERE g = 1)", "more than one row");
    GIVES("SELECT generate_series * 0.10 FROM generate_series(2)", "0.00;0.10;0.20");
    BALKS("WITH r AS (SELECT 1 UNION (WITH i AS (FROM r) FROM i)) FROM r", "inner WITH");
    BALKS("SELECT n FROM t GROUP BY g QUALIFY rank() OVER () = 1", "n must be in GROUP BY");
    BALKS("SELECT n FROM t GROUP BY g", "n must be in GROUP BY");
    BALKS("SELECT (SELECT t.n), count(*) FROM t", "n must be in GROUP BY");
    BALKS("SELECT * FROM t POSITIONAL JOIN t u", "POSITIONAL JOIN");
    BALKS("SELECT * FROM t, t u RIGHT JOIN t v ON false", "cannot follow a comma");
}
END_TEST

START_TEST(assignment_converts_or_fails)
{
    DO("CREATE TABLE t(n SMALLINT, p NUMERIC(5, 2), s VARCHAR(9), d DATE, b BOOL, j JSON)");
    GIVES("INSERT INTO t VALUES (2.5, 1.005, true, '2024-1-2 10:00', 'yes', '[]') RETURNING *",
          "3|1.01|true|2024-01-02|1|[]");
    GIVES("UPDATE t SET p = p / 3, n = '7' RETURNING n, p", "7|0.34");
    BALKS("UPDATE t SET n = 40000", "40000 is out of range for SMALLINT");
    BALKS("UPDATE t SET n = 'x'", "cannot store 'x'");
    BALKS("UPDATE t SET p = 1000", "cannot store");
    BALKS("UPDATE t SET j = '['", "cannot store");
    BALKS("CREATE TABLE u(a MONEY)", "unknown datatype");
    DO("CREATE TABLE u AS SELECT p, n > 1 AS b, n / 2 AS h FROM t");
    GIVES("SELECT type FROM pragma_table_info('u')", "DECIMAL(5,2);BOOLEAN;REAL");
}
END_TEST

START_TEST(defaults_are_converted_like_assigned_values)
{
    DO("CREATE TABLE t(a INT DEFAULT 2.5, b TEXT DEFAULT true, c TEXT AS (a > 0), "
       "d DECIMAL(20, 2) DEFAULT 12345678901234567.89); INSERT INTO t DEFAULT VALUES;"
       "ALTER TABLE t ADD e DECIMAL(20, 2) DEFAULT 12345678901234567.89");
    GIVES("SELECT a, b, c, d, e = d FROM t WHERE b", "3|true|true|12345678901234567.89|1");
    GIVES("ALTER TABLE t ADD j JSONB DEFAULT '{}'::jsonb NOT NULL; SELECT j FROM t", "{}");
}
END_TEST

START_TEST(serial_and_identity_columns_count)
{
    DO("CREATE TABLE a(id SERIAL PRIMARY KEY, s TEXT); INSERT INTO a(s) VALUES ('x'), ('y');"
       "DELETE FROM a");
    GIVES("INSERT INTO a VALUES (DEFAULT, 'z') RETURNING id", "3");
    DO("CREATE TABLE b(k INTEGER PRIMARY KEY, id INT GENERATED ALWAYS AS IDENTITY (START WITH 10));"
       "CREATE TABLE c(k INT REFERENCES b)");
    GIVES("INSERT INTO b(k) VALUES (7), (5) RETURNING *", "7|10;5|11");
    BALKS("INSERT INTO b VALUES (1, 1)", "takes only DEFAULT");
    BALKS("CREATE OR REPLACE TABLE b(k INT)", "a foreign key of c refers to it");
    BALKS("INSERT INTO c VALUES (10)", "FOREIGN KEY");
    GIVES("INSERT INTO c VALUES (7), (5); ALTER TABLE c ADD id BIGSERIAL; FROM c", "7|1;5|2");
    GIVES("DROP TABLE c; ALTER TABLE b ALTER k TYPE DOUBLE USING k / 2; FROM b ORDER BY id",
          "3.5|10;2.5|11");
    BALKS("CREATE TABLE d(a SERIAL, b SERIAL)", "only one");
    BALKS("CREATE TABLE d(a INT GENERATED ALWAYS AS IDENTITY (INCREMENT BY 2))", "INCREMENT BY 1");
}
END_TEST

START_TEST(definitions_keep_their_dialect)
{
    DO("CREATE TABLE t(a INT, half DOUBLE AS (a / 2)); CREATE TABLE log(x);"
       "CREATE VIEW new_view AS SELECT a / 2 AS x FROM t; CREATE INDEX new_index ON t(a / 2);"
       "CREATE TRIGGER new_trigger AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.a / 2); END;"
       "PRAGMA dialect = sqlite;"
       "CREATE VIEW old_view AS SELECT a / 2 AS x FROM t; CREATE INDEX old_index ON t(a / 2);"
       "CREATE TRIGGER old_trigger AFTER INSERT ON t BEGIN INSERT INTO log SELECT new.a / 2; END");
    if (_i) DO("PRAGMA dialect = standard");
    DO("ALTER TABLE t RENAME a TO n; ALTER TABLE t ALTER n TYPE BIGINT; INSERT INTO t VALUES (7)");
    GIVES("SELECT half, new_view.x, old_view.x FROM t, new_view, old_view", "3.5|3.5|3");
    GIVES("SELECT x FROM log ORDER BY x; PRAGMA integrity_check", "3;3.5;ok");
    GIVES("SELECT count(*) FROM t WHERE n / 2 = 3; SELECT count(*) FROM t WHERE n / 2 = 3.5",
          _i ? "0;1" : "1;0");
    GIVES("/* sdb:sqlite */ SELECT 7 / 2; /* sdb:standard */ SELECT 7 / 2", "3;3.5");
    BALKS("/* sdb:sqlite */ ALTER TABLE t ADD CHECK (n / 2 = 3)", "other dialect");
}
END_TEST

START_TEST(the_setting_is_transactional_and_shared)
{
    sdb_stmt *follows, *fixed;
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    ck_assert_str_eq(sql_rows(other, "PRAGMA dialect; PRAGMA foreign_keys"), "standard;1");
    OK(sdb_stmt_prepare(other, "SELECT 7 / 2", SDB_SQL_WHOLE, &follows, NULL));
    OK(sdb_stmt_prepare_sqlite(other, "SELECT 7 / 2", SDB_SQL_WHOLE, &fixed, NULL));
    ck_assert(sdb_stmt_is_standard(follows) && !sdb_stmt_is_standard(fixed));
    GIVES("BEGIN; PRAGMA dialect = sqlite; SELECT 7 / 2; ROLLBACK; SELECT 7 / 2", "3;3.5");
    GIVES("PRAGMA dialect = sqlite; PRAGMA foreign_keys", "0");
    OK(sdb_stmt_step(follows));
    ck_assert_int_eq(sdb_stmt_type(follows, 0), SDB_INTEGER);
    BALKS("PRAGMA dialect = oracle", "sqlite or standard");
    sdb_stmt_free(follows);
    sdb_stmt_free(fixed);
    sdb_sql_close(other);
}
END_TEST

START_TEST(dollar_parameters_have_their_number)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT $2::int - $1", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_int(stmt, 1, 1));
    OK(sdb_stmt_bind_text(stmt, 2, "10", 2));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 9);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_cte_without_recursive_reads_the_table_of_its_name)
{
    GIVES("CREATE TABLE c(n INTEGER); INSERT INTO c VALUES (7);"
          "WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 3) SELECT sum(n) FROM c",
          "1");
}
END_TEST

START_TEST(a_type_without_a_zone_takes_the_written_time)
{
#define EVENING "'2024-01-31 23:30:00-02:00'"
    DO(_i ? "CREATE TABLE t(s TEXT, d DATE, at TIMESTAMP, z TIMESTAMPTZ) ENGINE = COLUMN"
          : "CREATE TABLE t(s TEXT, d DATE, at TIMESTAMP, z TIMESTAMPTZ)");
    DO("INSERT INTO t VALUES (" EVENING ", " EVENING ", " EVENING ", " EVENING ");"
       "INSERT INTO t SELECT s, s, s, s FROM t");
    GIVES("SELECT DISTINCT d, at, z FROM t",
          "2024-01-31|2024-01-31 23:30:00|2024-02-01 01:30:00+00");
    GIVES("SELECT DISTINCT s::DATE, TRY_CAST(s AS TIMESTAMP), s::TIME, z::DATE FROM t",
          "2024-01-31|2024-01-31 23:30:00|23:30:00|2024-02-01");
    GIVES("SELECT " EVENING "::DATE, TIMESTAMP " EVENING ", ([" EVENING "]::DATE[])[1]",
          "2024-01-31|2024-01-31 23:30:00|2024-01-31");
    GIVES("SELECT count(*) FROM t WHERE d = " EVENING " AND at IN (" EVENING ") AND z = " EVENING,
          "2");
    GIVES("SELECT DISTINCT d < '2024-01-31 10:00', coalesce(NULL::DATE, " EVENING ") FROM t",
          "0|2024-01-31");
    GIVES("ALTER TABLE t ALTER s TYPE TIMESTAMP; SELECT DISTINCT s FROM t", "2024-01-31 23:30:00");
}
END_TEST

START_TEST(text_functions_read_past_a_nul)
{
    DO(_i ? "CREATE TABLE t(s TEXT) ENGINE = COLUMN" : "CREATE TABLE t(s TEXT)");
    DO("INSERT INTO t VALUES ('a.png' || chr(0) || '.txt')");
    GIVES("SELECT length(s), substr(s, 7), substr(s, -3), replace(s, chr(0), '-'), "
          "unicode(substr(s, 6)), rtrim(s, chr(0) || '.tx') FROM t",
          "10|.txt|txt|a.png-.txt|0|a.png");
    GIVES("SELECT s LIKE '%.png', s ILIKE '%.TXT', s GLOB '*.txt', s LIKE 'a.png_.txt' FROM t",
          "0|1|1|1");
    GIVES("SELECT count(*) FROM t WHERE s LIKE '%.txt' AND s NOT LIKE 'a.png'", "1");
    GIVES("/* sdb:sqlite */ SELECT length(s) FROM t WHERE s LIKE '%.png'", "5");
    BALKS("SELECT printf('%s', s) FROM t", "NUL");
}
END_TEST

static const char *const refused_definitions[][2] = {
    {"CREATE TABLE t(s TEXT, a DATE, l INT[], g TEXT AS (substring(s FROM '[0-9]+')))", "position"},
    {"CREATE TABLE t(s TEXT, a DATE, l INT[], g TEXT AS (l || 3))", "list_append"},
    {"/* sdb:sqlite */ CREATE TABLE t(s TEXT, a DATE, l TEXT, CHECK (a <> 20240131)) STRICT",
     "with a number"},
    {"CREATE TABLE t(s TEXT, a DATE, l INT[], g TEXT DEFAULT (substr('abc', 'b')))", "position"},
    {"/* sdb:sqlite */ CREATE TABLE t(s TEXT, a DATE, l TEXT) STRICT;"
     "/* sdb:sqlite */ CREATE UNIQUE INDEX i ON t(s) WHERE a * 2 > 1", "not defined"},
    {"CREATE TABLE t(s TEXT, a DATE, l INT[]); CREATE INDEX i ON t(substr(s, 'x'))", "position"}};

START_TEST(a_definition_is_refused_as_its_query_is)
{
    static const char insert[] = "INSERT INTO t(s, a, l) VALUES ('no 7', '2024-01-02', '[1]')";

    BALKS(refused_definitions[_i][0], refused_definitions[_i][1]);
    /* An earlier release has stored it, and its dump loads. */
    DO("DROP TABLE IF EXISTS t; PRAGMA loading_dump = ON; BEGIN");
    DO(refused_definitions[_i][0]);
    DO(insert);
    GIVES("COMMIT; SELECT s FROM t", "no 7");
    BALKS(insert, "and define it again");
    DO("DROP TABLE t");
}
END_TEST

START_TEST(a_maintained_view_is_refused_as_its_query_is)
{
    static const char view[] = "CREATE MATERIALIZED VIEW v AS SELECT l || 3 AS m FROM t";

    DO("CREATE TABLE t(l INT[])");
    BALKS(view, "list_append");
    DO("INSERT INTO t VALUES ([1]); PRAGMA loading_dump = ON; BEGIN");
    DO(view);
    DO("CREATE INDEX i ON v(m); COMMIT; INSERT INTO t VALUES ([2])");
    BALKS("SELECT * FROM v", "list_append");
    DO("DROP VIEW v");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("standard");
    TCase *cases = tcase_create("standard");

    tcase_add_checked_fixture(cases, open_standard, close_memory);
    tcase_add_test(cases, casts_and_literals_mean_what_they_say);
    tcase_add_loop_test(cases, operators_agree_on_rows_and_columns, 0, 2);
    tcase_add_loop_test(cases, every_operand_counts_for_the_type, 0, 2);
    tcase_add_loop_test(cases, guessed_parameter_types_do_not_fail_windows_or_unnest, 0, 4);
    tcase_add_test(cases, a_deferred_type_error_is_not_lost_by_create_table_as);
    tcase_add_test(cases, the_type_of_a_parameter_can_add_columns);
    tcase_add_test(cases, a_bound_integer_from_a_subquery_widens_to_a_decimal);
    tcase_add_test(cases, a_bound_null_keeps_an_integer_result);
    tcase_add_test(cases, functions_give_the_results_of_duckdb);
    tcase_add_test(cases, order_by_takes_a_name_from_the_results_before_the_tables);
    tcase_add_test(cases, queries_follow_the_standard);
    tcase_add_test(cases, assignment_converts_or_fails);
    tcase_add_test(cases, defaults_are_converted_like_assigned_values);
    tcase_add_test(cases, serial_and_identity_columns_count);
    tcase_add_loop_test(cases, definitions_keep_their_dialect, 0, 2);
    tcase_add_test(cases, the_setting_is_transactional_and_shared);
    tcase_add_test(cases, dollar_parameters_have_their_number);
    tcase_add_test(cases, a_cte_without_recursive_reads_the_table_of_its_name);
    tcase_add_loop_test(cases, a_type_without_a_zone_takes_the_written_time, 0, 2);
    tcase_add_loop_test(cases, text_functions_read_past_a_nul, 0, 2);
    tcase_add_loop_test(cases, a_definition_is_refused_as_its_query_is, 0,
                        sizeof refused_definitions / sizeof *refused_definitions);
    tcase_add_test(cases, a_maintained_view_is_refused_as_its_query_is);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
