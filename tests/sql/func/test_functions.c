/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_functions.c: functions of time, numbers and formats, as SQLite has them: what each of their
 * rules does, at the edges where they have been wrong.
 */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

START_TEST(dates_are_read_and_written)
{
    GIVES("SELECT date('2024-02-29'), time('12:34'), datetime('2024-12-22T10:00:59.5+02:00')",
          "2024-02-29|12:34:00|2024-12-22 08:00:59");
    GIVES("SELECT julianday('2000-01-01 12:00'), date(2460000.5), date(-1), date('2024-13-01')",
          "2451545.0|2023-02-25|NULL|NULL");
    GIVES("SELECT unixepoch('1969-12-31 23:59:59'), date('-0044-03-15'), date('10000-01-01')",
          "-1|-0044-03-15|NULL");
    GIVES("SELECT strftime('%Y/%j/%W/%w %H:%M:%f %s %%', '2024-12-22 23:59:59.987')",
          "2024/357/51/0 23:59:59.987 1734911999 %");
    GIVES("SELECT strftime('%x', 'now')", "NULL");
}
END_TEST

START_TEST(modifiers_move_a_time)
{
    GIVES("SELECT date('2024-01-31', '+1 month'), date('2024-02-29', '-1 year'), "
          "date('2024-01-15', '-13 months')", "2024-03-02|2023-03-01|2022-12-15");
    GIVES("SELECT datetime('2024-05-17 11:22:33', 'start of month', '-1 day', '+01:30')",
          "2024-04-30 01:30:00");
    GIVES("SELECT date('2024-12-22', 'weekday 0'), date('2024-12-22', 'weekday 6')",
          "2024-12-22|2024-12-28");
    GIVES("SELECT datetime(1700000000, 'unixepoch'), datetime(1700000000, 'auto'), "
          "datetime('2024-01-01', 'unixepoch')", "2023-11-14 22:13:20|2023-11-14 22:13:20|NULL");
    GIVES("SELECT datetime('2024-01-01', '+1 fortnight'), datetime('9999-12-31', '+1 day')",
          "NULL|NULL");
}
END_TEST

START_TEST(months_end_where_they_are_told_to)
{
    GIVES(
        "SELECT date('2024-01-31', '+1 month', 'floor'), date('2024-01-31', '1 month', 'ceiling'), "
        "date('2024-02-29', '-1 year', '+1 day', 'floor')",
        "2024-02-29|2024-03-02|2023-03-02");
    GIVES("SELECT datetime('2024-01-31', '-0001-02-03 04:05'), date('2024-01-31', '0001-02-03')",
          "2022-11-27 19:55:00|NULL");
    GIVES("SELECT timediff('2024-05-31 12:00', '2023-02-28 13:30:15.5'), "
          "timediff('2024-01-31', '2024-03-30')",
          "+0001-03-02 22:29:44.500|-0000-01-30 00:00:00.000");
}
END_TEST

START_TEST(formats_have_weeks_and_halves_of_days)
{
    GIVES("SELECT strftime('%e %F %G %g %I %k %l %p %P %R %T %U %u %V', '2021-01-03 15:04:05')",
          " 3 2021-01-03 2020 20 03 15  3 PM pm 15:04 15:04:05 01 7 53");
    GIVES("SELECT time('12:13:14.567', 'subsec'), unixepoch('1970-01-02', 'subsec')",
          "12:13:14.567|86400.0");
}
END_TEST

START_TEST(what_is_not_needed_is_not_looked_at)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES('{\"x\":5}'), ('no')");
    GIVES("SELECT iif(json_valid(a), a ->> 'x', 'none') FROM t", "5;none");
    GIVES("SELECT coalesce(nullif(a, 'no'), abs(-9223372036854775807 - (a = 'no'))) FROM t",
          "SDB_LIMIT: integer overflow");
    GIVES("SELECT coalesce(a, abs(-9223372036854775808)), ifnull(NULL, 2) FROM t LIMIT 1",
          "{\"x\":5}|2");
    GIVES("SELECT iif(0, 1), iif(0, 1, 1, 2), if(0, 1, 0, 2, 3)", "NULL|2|3");
}
END_TEST

START_TEST(aggregates_take_rows_in_an_order)
{
    DO("CREATE TABLE t(g, a, b); INSERT INTO t VALUES(1, 'x', 2), (2, 'p', NULL), (1, 'y', 1), "
       "(1, 'Z', 3), (2, 'q', 5), (1, 'x', 0)");
    GIVES(
        "SELECT g, group_concat(a, '-' ORDER BY b), group_concat(a ORDER BY a COLLATE nocase DESC, "
        "b) FROM t GROUP BY g",
        "1|x-y-x-Z|Z,y,x,x;2|p-q|q,p");
    GIVES("SELECT group_concat(DISTINCT a ORDER BY a), json_group_array(b ORDER BY b DESC NULLS "
          "FIRST) FILTER (WHERE g = 2) FROM t",
          "Z,p,q,x,y|[null,5]");
    GIVES("SELECT max(b ORDER BY a), a FROM t", "5|q");
    GIVES("SELECT abs(b ORDER BY a) FROM t",
          "SDB_INVALID: line 1, column 8: ORDER BY may not be used with non-aggregate abs()");
    GIVES("SELECT median(b), percentile(b, 25), percentile_cont(b, 0.9), percentile_disc(b, 0.9) "
          "FROM t",
          "2.0|1.0|4.2|3.0");
}
END_TEST

START_TEST(now_stands_still_in_a_statement)
{
    DO("CREATE TABLE t(a, at DEFAULT CURRENT_TIMESTAMP); INSERT INTO t(a) VALUES(1)");
    GIVES("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 50000) "
          "SELECT count(DISTINCT julianday('now')) FROM n", "1");
    GIVES("SELECT date(at) = current_date, count(*) FROM t GROUP BY date(at)", "1|1");
}
END_TEST

START_TEST(formats_are_those_of_c_and_more)
{
    GIVES("SELECT format('%5d|%-5d|%05d|%+d|%x|%#o', 42, 42, -42, 5, 255, 8)",
          "   42|42   |-0042|+5|ff|010");
    GIVES("SELECT format('%,d|%,d|%.3f|%e|%g', 1234567, -999, 3.14159, 12345.678, 0.0001)",
          "1,234,567|-999|3.142|1.234568e+04|0.0001");
    GIVES("SELECT format('%.2f|%.2f|%.0f|%.0f|%.1f|%.2f', 0.125, -0.125, 2.5, 0.5, 0.25, 0.145)",
          "0.13|-0.13|3|1|0.3|0.14");
    GIVES("SELECT format('%q|%Q|%w|%Q', 'it''s', 'it''s', 'a\"b', NULL)",
          "it''s|'it''s'|a\"\"b|NULL");
    GIVES("SELECT format('%*d|%.*s|%!.2s|%c', 4, 7, 2, 'abc', 'äöü', 'xyz')", "   7|ab|äö|x");
    GIVES("SELECT format('%d %s|%'), format('100%%'), format(NULL)", "0 |%|100%|NULL");
}
END_TEST

START_TEST(mathematics_have_no_answer_rather_than_a_wrong_one)
{
    GIVES("SELECT sqrt(2) * sqrt(2) > 1.99, log(100), log(2, 8), ln(0), log(1, 5), sqrt(-1)",
          "1|2.0|3.0|NULL|NULL|NULL");
    GIVES("SELECT ceil(1.2), floor(-1.5), trunc(-1.5), ceil(3), mod(7, 3), pow(2, 10)",
          "2.0|-2.0|-1.0|3|1.0|1024.0");
    GIVES("SELECT degrees(pi()), sin('x'), abs(NULL)", "180.0|NULL|NULL");
}
END_TEST

START_TEST(quote_gives_what_reads_back)
{
    GIVES("SELECT quote('it''s'), quote(x'00ff'), quote(NULL), quote(1.5), quote(0.1 + 0.2)",
          "'it''s'|X'00FF'|NULL|1.5|0.30000000000000004");
    GIVES("SELECT unhex('41 42', ' '), unhex('4'), unistr('\\0041\\u0042\\\\'), "
          "unistr_quote('a' || char(10))",
          "AB|NULL|AB\\|unistr('a\\u000a')");
    GIVES("SELECT soundex('Robert'), soundex('Tymczak'), soundex('')", "R163|T522|?000");
}
END_TEST

START_TEST(printf_writes_digits_as_sqlite_does)
{
    GIVES("SELECT printf('%05d|%+d|%,d|%.3d', -42, 7, 1234567, 5)", "-0042|+7|1,234,567|005");
    GIVES("SELECT printf('%,.2f|%,015.1f|%,f', -1234567.891, 1234.5, 1.5)",
          "-1,234,567.89|000000001,234.5|1.500000");
    GIVES("SELECT printf('%.17e', 1.0000000000000001e-20), printf('%.1f', 1e23)",
          "1.00000000000000000e-20|99999999999999990000000.0");
    GIVES("SELECT printf('%.17e', 1e-12), printf('%.1e', 1250.0)", /* 9.99…98e-13 */
          "1.00000000000000000e-12|1.3e+03");
    GIVES("SELECT printf('%.20f', 0.1), printf('%!.20f', 0.1), printf('%.0f', 2.5)",
          "0.10000000000000000000|0.10000000000000000555|3");
    GIVES("SELECT printf('%p|%X|%o', 255, 255, 8), printf('%q|%Q', 'it''s', NULL)",
          "FF|FF|10|it''s|NULL");
}
END_TEST

START_TEST(pragmas_tell_what_they_were_set_to)
{
    GIVES("PRAGMA query_only; PRAGMA query_only = ON; PRAGMA query_only", "0;1");
    ck_assert_int_lt(sdb_sql_exec(sql, "CREATE TABLE t(a)", NULL, NULL), SDB_OK);
    DO("PRAGMA query_only = 0; CREATE TABLE t(a); INSERT INTO t VALUES('A')");
    GIVES("SELECT 'A' LIKE 'a'; PRAGMA case_sensitive_like = 1; SELECT 'A' LIKE 'a'", "1;0");
    GIVES("PRAGMA count_changes = 1; INSERT INTO t VALUES(1), (2); DELETE FROM t", "2;3");
    GIVES("PRAGMA page_size; PRAGMA auto_vacuum", "8192;0");
    GIVES("PRAGMA table_list(sqlite_schema)", "main|sqlite_schema|table|5|0|0");
}
END_TEST

START_TEST(infinity_behind_zeros_is_a_number)
{
    GIVES("SELECT format('%012.1E|%+0g|%5f', -9e999, 9e999, 9e999)", "-0009.0E+999|+9e+999|  Inf");
    GIVES("SELECT length(t), t + 0 > 1e308 FROM (SELECT format('%0.2f', 9e999) t)", "1003|1");
}
END_TEST

START_TEST(what_lacks_a_blank_or_a_type_is_as_in_sqlite)
{
    GIVES("SELECT date('2024-01-01', '+1day'), date('2024-01-01', '+1  day')", "NULL|2024-01-02");
    GIVES("SELECT typeof(CAST('1' AS))", "integer");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("functions");
    TCase *cases = tcase_create("functions");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, dates_are_read_and_written);
    tcase_add_test(cases, modifiers_move_a_time);
    tcase_add_test(cases, months_end_where_they_are_told_to);
    tcase_add_test(cases, formats_have_weeks_and_halves_of_days);
    tcase_add_test(cases, what_is_not_needed_is_not_looked_at);
    tcase_add_test(cases, aggregates_take_rows_in_an_order);
    tcase_add_test(cases, now_stands_still_in_a_statement);
    tcase_add_test(cases, formats_are_those_of_c_and_more);
    tcase_add_test(cases, mathematics_have_no_answer_rather_than_a_wrong_one);
    tcase_add_test(cases, quote_gives_what_reads_back);
    tcase_add_test(cases, printf_writes_digits_as_sqlite_does);
    tcase_add_test(cases, pragmas_tell_what_they_were_set_to);
    tcase_add_test(cases, infinity_behind_zeros_is_a_number);
    tcase_add_test(cases, what_lacks_a_blank_or_a_type_is_as_in_sqlite);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
