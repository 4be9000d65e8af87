/* SPDX-License-Identifier: Apache-2.0 */
/* test_edge_values.c: built-in functions on edge inputs. The values are those of SQLite 3.53. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/sql/sql_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

START_TEST(exact_ties_round_away_from_zero)
{
    GIVES("SELECT round(0.25, 1), round(-8.125, 2), round(0.375, 2), round(0.0625, 3)",
          "0.3|-8.13|0.38|0.063");
    GIVES("SELECT round(0.15, 1), round(1.005, 2), round(0.25, 2)", "0.1|1.0|0.25");
    GIVES("SELECT printf('%.2g %.1g %.1f', 0.125, 25, 0.25)", "0.13 3e+01 0.3");
    GIVES("SELECT format('%!.17G %!.16e %!.16E %!.16e', 1e-7, 0.1, -49.47, 0.0)",
          "1.0E-07 1.0e-01 -4.947E+01 0.0e+00");
}
END_TEST

START_TEST(cast_to_numeric_keeps_large_reals)
{
    GIVES("SELECT typeof(CAST(column1 AS NUMERIC)) FROM (VALUES('2251799813685247.0'),"
          "('2251799813685248.0'), ('-2251799813685248.0'), ('1e18'), ('1000000000000000000'))",
          "integer;real;integer;real;integer");
}
END_TEST

START_TEST(text_ends_at_nul)
{
    DO("CREATE TABLE t AS SELECT 'ab' || char(0) || 'cd' AS s");
    GIVES("SELECT s LIKE 'AB', s LIKE '%d', 'ab' GLOB s, s GLOB 'ab?*' FROM t", "1|0|1|0");
    GIVES("SELECT hex(substr(s, -1)), hex(substr(s, 2)), hex(substr(CAST(s AS BLOB), 2, 2)) FROM t",
          "62|62|6200");
    GIVES("SELECT hex(printf('%s%q', s, s)), hex(printf(s)), trim('abc', s), soundex(s) FROM t",
          "61626162|6162|c|A100");
    GIVES("SELECT unicode(char(0, 65)), hex(unhex('41' || char(0) || 'x')),"
          "json_valid('1' || char(0)), hex(strftime('%d' || char(0) || 'x', '2020-01-02'))",
          "NULL|41|1|3032");
    GIVES("CREATE INDEX i ON t(s); SELECT count(*) FROM t WHERE s GLOB 'ab'", "1");
    GIVES("SELECT 'a!' LIKE 'a!' ESCAPE '!'", "0");
}
END_TEST

START_TEST(printf_is_whole_up_to_the_length_limit)
{
    static const char *const too_long[] = {"%*s", "%.*c", "%.*d", "%0*d", "%.*f", "%#.*g"};
    char text[100];

    GIVES("SELECT length(printf('%.1100000s', hex(zeroblob(600000)))),"
          "length(printf('%-1100000d', 1)), length(printf('%.*c', 1100000, 'é'))",
          "1100000|1100000|1100000");
    GIVES("SELECT length(printf('%.2000d', 1)), length(printf('%,.2000d', 1)),"
          "length(printf('%.2000f', 1)), substr(printf('%.2000e', 1), -6)",
          "2000|2666|2002|00e+00");
    for (size_t i = 0; i < sizeof too_long / sizeof *too_long; i++) {
        (void)snprintf(text, sizeof text, "SELECT printf('%s', 9000000000, 1)", too_long[i]);
        BALKS(text, "too big");
    }
}
END_TEST

START_TEST(printf_has_the_conversions_of_sqlite)
{
    GIVES("SELECT printf('%#Q %#Q %#q %#Q', 'a\\''' || char(10), 'a\\', 'a\\', NULL)",
          "unistr('a\\\\''\\u000a') 'a\\' a\\\\ NULL");
    GIVES("SELECT printf('%#.1f %.1f', -0.01, -0.01)", "0.0 -0.0");
    GIVES("SELECT printf('%r %r %r|%3%|%.20g|%!4q', 1, 12, 23, 1e18, 'é')",
          "1st 12th 23rd|  %|1000000000000000000|   é");
}
END_TEST

START_TEST(modifiers_see_the_date_as_written)
{
    GIVES("SELECT date('2023-02-30'), date('2023-02-30', '+1 month'),"
          "date('2023-02-29', '+1 year'), date('2023-02-30', 'start of month'),"
          "date('2023-02-30', '+0000-01-00'), date('2023-02-30', '+1 day', '+1 month')",
          "2023-03-02|2023-03-30|2024-02-29|2023-02-01|2023-03-30|2023-04-03");
    GIVES("SELECT date('2023-01-31', '+1 month', 'ceiling', 'floor'),"
          "date('2023-01-01 24:00', 'start of day'), date('2023-01-01', 'weekday 3.0')",
          "2023-03-03|2023-01-02|2023-01-04");
    GIVES("SELECT datetime('2023-12-31 24:00'), time('24:00'), time('24:01'), time('24:00:00.1'),"
          "time('12:00', '+24:30'), date('2023-01-01', '.5 days')",
          "2024-01-01 00:00:00|00:00:00|NULL|NULL|NULL|NULL");
}
END_TEST

START_TEST(calendar_has_exact_ends)
{
    GIVES("SELECT julianday(-210866760000, 'auto'), date(-210866760001, 'unixepoch'),"
          "date('-4713-11-24 11:59'), date('9999-12-31 23:00-05:00')", "0.0|NULL|NULL|NULL");
    GIVES("SELECT strftime('%s', -1.25, 'unixepoch', 'subsec'),"
          "time('10:00:00.' || printf('%.99c', '1'), 'subsec')", "-1.250|10:00:00.111");
    GIVES("SELECT date('2024-05-15', '+5000000 days', '-5000000 days'), date('-0001-02-03'),"
          "date('2024-05-15', '+8000 years', '-8000 years'), strftime('%Y', '-0001-02-03'),"
          "date(253402300799.5, 'auto')", "2024-05-15|-0001-02-03|NULL|-001|NULL");
}
END_TEST

START_TEST(time_zone_is_converted_once)
{
    ck_assert_int_eq(setenv("TZ", "EST5", 1), 0);
    tzset();
    GIVES("SELECT time('12:00Z', 'utc'), time('12:00', 'utc', 'utc'),"
          "time('12:00', 'localtime', 'localtime'), time('12:00', 'localtime', 'utc')",
          "12:00:00|17:00:00|07:00:00|12:00:00");
}
END_TEST

START_TEST(skipped_and_repeated_hours_convert_as_in_sqlite)
{
    ck_assert_int_eq(setenv("TZ", "EST5EDT,M3.2.0,M11.1.0", 1), 0);
    tzset();
    GIVES("SELECT time('2024-03-10 02:30', 'utc'), time('2024-11-03 01:30', 'utc')",
          "07:30:00|05:30:00");
    ck_assert_int_eq(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    GIVES("SELECT time('2024-03-31 02:30', 'utc'), time('2024-10-27 02:30', 'utc')",
          "00:30:00|01:30:00");
}
END_TEST

START_TEST(quoted_keys_of_paths_have_escapes)
{
    DO("CREATE TABLE t AS SELECT json_object('a\"b', 1, 'c\\', 2, char(10), json('{\"é\":3}')) j");
    GIVES("SELECT j ->> fullkey FROM t, json_tree(j) WHERE atom", "1;2;3");
    GIVES("SELECT j ->> '$.\"\\n\".\"\\u00e9\"' FROM t", "3");
    GIVES("SELECT json_set('{}', '$.\"a\\\"\".\"\\\\\"', 1)", "{\"a\\\"\":{\"\\\\\":1}}");
    GIVES("SELECT j ->> 'c\\' FROM t", "2"); /* sdb's own: SQLite refuses it */
    BALKS("SELECT json_extract('{}', '$.\"a')", "path");
}
END_TEST

START_TEST(json_patch_applies_repeated_keys_in_order)
{
    GIVES("SELECT json_patch('{\"a\":1,\"a\":2}', '{\"a\":null}')", "{\"a\":2}");
    GIVES("SELECT json_patch('{\"a\":1,\"b\":2}', '{\"a\":null,\"\\u0061\":3}')",
          "{\"b\":2,\"\\u0061\":3}");
    GIVES("SELECT json_patch('1', '{\"a\":{\"x\":1},\"a\":{\"y\":2,\"z\":null}}')",
          "{\"a\":{\"x\":1,\"y\":2}}");
}
END_TEST

START_TEST(json_paths_may_be_null_or_lead_nowhere)
{
    GIVES("SELECT json_extract('1'), jsonb_extract('[1]', NULL, '$[0]')", "NULL|NULL");
    GIVES("SELECT json_set('{\"b\":0}', '$.a[1]', 1, '$.b', 2)", "{\"b\":2}");
}
END_TEST

START_TEST(json_array_insert_shifts_elements)
{
    GIVES("SELECT json_array_insert('[1,2]', '$[0]', 'a', '$[#]', 'z', '$[#-1]', 'y', '$[9]', 0)",
          "[\"a\",1,2,\"y\",\"z\"]");
    GIVES("SELECT json(jsonb_array_insert('{}', '$.a[0]', 1))", "{\"a\":[1]}");
    BALKS("SELECT json_array_insert('{\"a\":1}', '$.a', 1)", "not an array element");
}
END_TEST

START_TEST(a_call_takes_1000_arguments)
{
    char text[8192] = "SELECT max(1";
    size_t size = strlen(text);

    for (int i = 2; i <= 1000; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, ",%d", i);
    (void)snprintf(text + size, sizeof text - size, ")");
    GIVES(text, "1000");
    (void)snprintf(text + size, sizeof text - size, ",0)");
    BALKS(text, "argument");
}
END_TEST

START_TEST(dates_move_to_the_end_of_a_period_or_back_to_a_weekday)
{
    GIVES("SELECT datetime('2024-02-06 10:00', column1, 'subsec') FROM (VALUES ('end of day'), "
          "('END OF month'), ('end of year'), ('end of week'), ('end of '))",
          "2024-02-06 23:59:59.999;2024-02-29 23:59:59.999;2024-12-31 23:59:59.999;NULL;NULL");
    GIVES("SELECT date('2023-02-31', 'end of month'), date('2023-12-06', 'end of month')",
          "2023-02-28|2023-12-31");
    GIVES("SELECT date('2024-03-06', 'weekday ' || value) FROM generate_series(-7, -1)",
          "NULL;2024-03-02;2024-03-01;2024-02-29;2024-03-06;2024-03-05;2024-03-04");
    GIVES("SELECT date('2024-05-15', 'weekday -0'), date('2024-05-12', 'weekday -0'),"
          "date('2024-05-15', 'weekday 0'), date('2023-02-31', 'end of month', 'floor')",
          "2024-05-12|2024-05-12|2024-05-19|2023-02-28");
}
END_TEST

START_TEST(format_writes_json_strings)
{
    GIVES("SELECT format('%J|%j|%J|%j|', char(1, 34, 92, 10), 'a\"/', NULL, NULL)",
          "\"\\u0001\\\"\\\\\\n\"|a\\\"/|null||");
    GIVES("SELECT format('%5J|%-3j|%.2J|%!.2J|%!3j|%J', 'a', 'b', 'éab', 'éab', 'é', 1.5)",
          "  \"a\"|b  |\"é\"|\"éa\"|  é|\"1.5\"");
    GIVES("SELECT count(*) FROM generate_series(1, 300) "
          "WHERE format('%J', char(value)) ->> '$' = char(value)", "300");
}
END_TEST

START_TEST(an_object_aggregate_skips_null_labels)
{
    GIVES("SELECT json_group_object(column1, 1), json(jsonb_group_object(column1, 1)), "
          "json_group_object(NULL, 1) FROM (VALUES (NULL), ('a'), (NULL))",
          "{\"a\":1}|{\"a\":1}|{}");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("edge values");
    TCase *cases = tcase_create("functions");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, exact_ties_round_away_from_zero);
    tcase_add_test(cases, cast_to_numeric_keeps_large_reals);
    tcase_add_test(cases, text_ends_at_nul);
    tcase_add_test(cases, printf_is_whole_up_to_the_length_limit);
    tcase_add_test(cases, printf_has_the_conversions_of_sqlite);
    tcase_add_test(cases, modifiers_see_the_date_as_written);
    tcase_add_test(cases, calendar_has_exact_ends);
    tcase_add_test(cases, time_zone_is_converted_once);
    tcase_add_test(cases, skipped_and_repeated_hours_convert_as_in_sqlite);
    tcase_add_test(cases, quoted_keys_of_paths_have_escapes);
    tcase_add_test(cases, json_patch_applies_repeated_keys_in_order);
    tcase_add_test(cases, json_paths_may_be_null_or_lead_nowhere);
    tcase_add_test(cases, json_array_insert_shifts_elements);
    tcase_add_test(cases, a_call_takes_1000_arguments);
    tcase_add_test(cases, dates_move_to_the_end_of_a_period_or_back_to_a_weekday);
    tcase_add_test(cases, format_writes_json_strings);
    tcase_add_test(cases, an_object_aggregate_skips_null_labels);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
