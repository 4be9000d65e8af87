/* SPDX-License-Identifier: Apache-2.0 */
/* test_analytics.c: the functions from DuckDB and PostgreSQL. duckdb_functions.py has more. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <sdb/function.h>

#include "tests/sql/sql_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(id INTEGER, x INTEGER, price DECIMAL(6, 2), day DATE) STRICT;"
       "INSERT INTO t VALUES (1, 2, 9.5, '2024-01-31'), (2, 4, 100, '2024-02-29'),"
       "(3, 4, 20, '2024-12-30'), (4, 10, 20, NULL), (5, NULL, NULL, NULL)");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

static void random_pieces(unsigned *seed, const char *const *pieces, int count, char to[100])
{
    *to = '\0';
    for (int n = rand_r(seed) % 5, size = 0; n; n--)
        size += snprintf(to + size, 20, "%s", pieces[rand_r(seed) % count]);
}

START_TEST(text_functions_count_characters)
{
    GIVES("SELECT left('héllo', 2), right('héllo', -1), lpad(7, 4, 'é0'), rpad('abc', 2),"
          " reverse('aé')",
          "hé|éllo|é0é7|ab|éa");
    GIVES("SELECT split_part('a,b,', ',', -2), split_part('a', ',', 2), strpos('éab', "
          "'b'), strlen('é')",
          "b||3|2");
    GIVES("SELECT starts_with('ab', 'a'), ends_with('b', 'ab'), contains('', ''), "
          "left(NULL, 1), md5('')",
          "1|0|1|NULL|d41d8cd98f00b204e9800998ecf8427e");
    GIVES("SELECT right('a', -9223372036854775808), repeat('', 9e18), translate('abc', "
          "'ab', 'x')",
          "||xc");
    GIVES("SELECT left('75001', 2) = 75, strlen('ab') = '2'", "1|1");
    BALKS("SELECT repeat('abcd', 4611686018427387904)", "SDB_LIMIT");
    BALKS("SELECT lpad('a', 9e18)", "SDB_LIMIT");
    BALKS("SELECT left('a', 'x')", "left(): expected an integer, got 'x'");
}
END_TEST

START_TEST(regular_expressions_are_bounded)
{
    GIVES("SELECT regexp_replace('a1b2', '(\\d)', '<\\1>'), regexp_replace('ébc', 'b*', "
          "'-', 'g')",
          "a<1>b2|-é-c-");
    GIVES("SELECT regexp_extract('ab12', '([A-Z]+)1', 1, 'i'), regexp_matches('a' || "
          "char(10), 'a$'), regexp_full_match('ab', 'a|ab')",
          "ab|0|1");
    GIVES("SELECT hex(regexp_replace(x'61ff61', 'a', 'b', 'g'))", "62FF62");
    GIVES("SELECT count_if(regexp_full_match(range, range % 50)) FROM range(200)", "50");
    BALKS("SELECT regexp_matches('a', '(')", "invalid regular expression");
    BALKS("SELECT regexp_replace('a', 'a', '\\1')", "the number of a group");
    GIVES("SELECT regexp_matches(repeat('a', 50) || '!', '^(a+)+$')", "0");
    BALKS("SELECT regexp_matches(repeat('a', 50) || '!', '^(?=a)(a+)+$')", "SDB_LIMIT");
}
END_TEST

static int cancel_at_zero(void *polls) { return --*(int *)polls <= 0; }

static sdb_status check_often(sdb_call *call)
{
    sdb_status status = SDB_OK;

    for (int i = 0; i < 100 && status == SDB_OK; i++) status = sdb_call_check(call);
    return status;
}

/* Each statement has one row, so only the function itself can poll so often. */
START_TEST(slow_functions_are_cancelled_inside_one_value)
{
    static const char *const statements[] = {
        "SELECT unhex(b, a || 'z') FROM big", "SELECT ltrim(a, b || 'a') FROM big",
        "SELECT a LIKE '%' || substr(a, 1, 999) || 'b' FROM big", "SELECT check_often()",
        "SELECT translate(a, b, b) FROM big", "SELECT json_patch(o, o) FROM big",
        "SELECT list_transform(range(100), lambda x: length(a || x)) FROM big",
        "SELECT list_filter(range(100), lambda x: length(a || x) > 0) FROM big",
        "SELECT list_reduce(range(100), lambda x, y: length(a || y)) FROM big",
#ifdef HAVE_PCRE2
        "SELECT regexp_matches(a || ' @', '(\\w+)\\1@') FROM big",
        "SELECT regexp_replace(a || ' @', '\\w+@|a', '', 'g') FROM big",
#endif
    };
    const sdb_function own = {.size = sizeof own, .name = "check_often", .each = check_often};
    int polls;

    OK(sdb_sql_define(sql, &own));
    DO("CREATE TABLE big AS SELECT repeat('a', 20000) AS a, repeat('z', 20000) AS b,"
       "json_group_object(range, 1) AS o FROM range(3000)");
    sdb_sql_on_progress(sql, cancel_at_zero, &polls);
    polls = 30;
    GIVES("SELECT length(a || b || o) > 0 FROM big", "1");
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        polls = 30;
        BALKS(statements[i], "the progress handler cancelled");
    }
    sdb_sql_on_progress(sql, NULL, NULL);
}
END_TEST

START_TEST(statistics_survive_large_means_and_outliers)
{
    GIVES("SELECT format('%!.15g|%!.15g|%!.15g|%!.15g|%!.15g', variance(x), stddev_pop(x), "
          "covar_pop(x, id), regr_slope(x, id), regr_r2(x, id)) FROM t",
          "12.0|3.0|3.0|2.4|0.8");
    GIVES("SELECT stddev(1), corr(1, 2), regr_count(1, NULL), var_pop(1)", "NULL|NULL|0|0.0");
    GIVES("SELECT variance(1e12 + range) FROM range(3)", "1.0");
    GIVES("SELECT v FROM (SELECT id, variance(iif(id = 1, 1e100, id)) OVER (ORDER BY id "
          "ROWS 2 PRECEDING) AS v FROM t) WHERE id > 3",
          "1.0;1.0");
    BALKS("SELECT stddev(day) FROM t", "expected a number");
    BALKS("SELECT variance(x * 1e300) FROM t", "out of the range");
}
END_TEST

START_TEST(aggregates_keep_types_and_their_order)
{
    GIVES("SELECT arg_max(day, price), arg_min(price, id) < 10, mode(price), "
          "quantile_disc(price, 1), quantile_cont(price, 0.25), quantile_cont(day, 0.25) "
          "FROM t",
          "2024-02-29|1|20.00|100.00|17.37|2024-02-14 12:00:00");
    GIVES("SELECT greatest(price, 15), least(x, id) FROM t WHERE id IN (1, 5)", "15.00|1;15.00|5");
    GIVES("SELECT quantile_disc(range, 0.07), quantile_disc(range, -0.07) FROM range(1, "
          "101)",
          "7|94");
    GIVES("SELECT bool_and(x > 1), bool_or(x > 10), count_if(x = 4), any_value(x ORDER BY"
          " id DESC), last(x) FROM t",
          "1|0|2|10|NULL");
    GIVES("SELECT regr_count(DISTINCT x, 1), regr_count(DISTINCT x, id), "
          "string_agg(DISTINCT x, '+') FROM t",
          "3|4|2+4+10");
    GIVES("SELECT arg_max(id, price) OVER w, quantile_disc(x, 1) OVER w, first(id) OVER w"
          " FROM t WINDOW w AS (ORDER BY id ROWS 1 PRECEDING)",
          "1|2|1;2|4|1;2|4|2;3|10|3;4|10|4");
    BALKS("SELECT quantile_cont(x, 50) FROM t", "between -1 and 1");
}
END_TEST

START_TEST(distinct_counts_are_exact_and_then_close)
{
    GIVES("SELECT approx_count_distinct(range % 1024), abs(approx_count_distinct(range % "
          "1100) - 1100) < 30, abs(approx_count_distinct(range) - 50000) < 1500 FROM "
          "range(50000)",
          "1024|1|1");
    GIVES("SELECT approx_count_distinct(column1 COLLATE NOCASE) FROM (VALUES ('a'), "
          "('A'), (1), (1.0), (NULL))",
          "2");
}
END_TEST

START_TEST(spilled_groups_and_column_tables_agree)
{
    struct io *io = kv_disk(1);
    sdb_options options = kv_options(4096);
    const char *totals = "174056.436|234388|13383|24000|24000|300033";

    teardown();
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, &(sdb_sql_options){.size = sizeof(sdb_sql_options), .morsel_rows = 300},
                    &sql));
    DO("CREATE TABLE b AS SELECT range % 6000 AS g, range * 7 % 101 AS x, 's' || "
       "(range % 13) AS s FROM range(24000); CREATE VIEW q AS SELECT round(sum(a), 3),"
       " sum(b), sum(length(c)), sum(d), sum(e), sum(f) FROM (SELECT stddev(x) a, "
       "quantile_disc(x, 0.5) b, mode(s) c, approx_count_distinct(s) d, "
       "regr_count(DISTINCT x, g) e, arg_max(x, s) f FROM b WHERE regexp_matches(s, "
       "'\\d') GROUP BY g)");
    GIVES("SELECT * FROM q", totals);
    GIVES("PRAGMA soft_heap_limit = 1500000", "1500000");
    GIVES("SELECT * FROM q", totals);
    GIVES("PRAGMA soft_heap_limit = 100000000", "100000000");
    DO("CREATE TABLE c AS SELECT * FROM b; DROP TABLE b; CREATE TABLE b ENGINE = "
       "COLUMN AS SELECT * FROM c");
    GIVES("SELECT * FROM q", totals);
    teardown();
    sdb__io_free(io);
    setup();
}
END_TEST

START_TEST(dates_have_parts_and_differences)
{
    GIVES("SELECT date_trunc('week', day), yearweek(day), dayname(day), last_day(day), "
          "year(day) = '2024' FROM t WHERE id = 3",
          "2024-12-30 00:00:00|202501|Monday|2024-12-31|1");
    GIVES("SELECT date_diff('month', '2024-01-31', '2024-02-01'), date_sub('month', "
          "'2024-01-31', '2024-02-28'), age('2024-03-01', '2023-01-31 05:00')",
          "1|0|1 year 1 month 19:00:00");
    GIVES("SELECT make_date(2024, 2, 28) + 2, to_timestamp(-0.5), hour(age('2024-01-02 "
          "03:00', '2024-01-01'))",
          "2024-03-01|1969-12-31 23:59:59.5+00|3");
    GIVES("SELECT today() = date('now'), floor(epoch(now())) = unixepoch()", "1|1");
    BALKS("SELECT make_date(2023, 2, 29)", "date out of range");
    BALKS("SELECT year(20240101)", "to_timestamp()");
    BALKS("SELECT date_trunc(day, 'month') FROM t", "unknown date part");
}
END_TEST

START_TEST(only_deterministic_functions_can_be_indexed)
{
    DO("CREATE INDEX by_month ON t(month(day)); INSERT INTO t(id, day) VALUES (6, '2020-02-01')");
    GIVES("SELECT id FROM t WHERE date_part('month', day) = 2; PRAGMA integrity_check", "2;6;ok");
    BALKS("CREATE INDEX by_age ON t(age(day))", "non-deterministic");
}
END_TEST

START_TEST(formats_are_written_and_read)
{
    GIVES("SELECT strftime(day, '%a %-d %B %y'), strftime('%Y', day), "
          "strftime('2024-01-31', '%Y') FROM t WHERE id = 1",
          "Wed 31 January 24|2024|NULL");
    GIVES("SELECT strptime('5 march 69 12:02 am', '%d %B %y %I:%M %p'), strptime('2024 "
          "+0230', '%Y %z'), try_strptime('30.2.2024', '%d.%m.%Y')",
          "1969-03-05 00:02:00|2023-12-31 21:30:00+00|NULL");
    BALKS("SELECT strptime('2024x', '%Y')", "'2024x' is not a valid time");
    BALKS("SELECT try_strptime('1', '%Q')", "unsupported % code");
}
END_TEST

START_TEST(random_formats_give_a_time_or_an_error)
{
    static const char *const codes[] = {"%Y", "%y", "%-m", "%B", "%d", "%j", "%I%p", "%n", "%z",
                                        "%Z", "%c", "%a", "%", "%-", " ", "\xff"};
    static const char *const texts[] = {"0", "12", "366", "9999999999", "May", "Ma", "pm", "+",
                                        "-", ":", " ", "UTC", "%", "\xc3"};
    unsigned seed = (unsigned)suite_seed("test_analytics", 1);
    char format[100], text[100], query[600];

    for (uint64_t n = suite_count(1000, 100000); n; n--) {
        const char *result;

        random_pieces(&seed, codes, sizeof codes / sizeof *codes, format);
        random_pieces(&seed, texts, sizeof texts / sizeof *texts, text);
        (void)snprintf(query, sizeof query, "SELECT strftime(coalesce(try_strptime('%s', '%s'), "
                       "now()), '%s') NOT NULL", text, format, format);
        result = sql_rows(sql, query);
        ck_assert_msg(strcmp(result, "1") == 0 || strstr(result, "unsupported % code"), "%s: %s",
                      query, result);
    }
}
END_TEST

START_TEST(zones_follow_clock_changes)
{
    GIVES("SELECT timezone('Europe/Paris', '2024-03-31 02:30'), timezone('europe/paris', "
          "'2024-10-27 02:30'), timezone('Europe/Paris', '2024-10-27 00:30Z')",
          "2024-03-31 01:30:00+00|2024-10-27 01:30:00+00|2024-10-27 02:30:00");
    GIVES("SELECT date_trunc('day', '2024-03-31 12:00', 'Europe/Paris'), "
          "date_trunc('hour', '2024-10-27 00:30', 'Europe/Paris')",
          "2024-03-30 23:00:00+00|2024-10-27 00:00:00+00");
    GIVES("SELECT date_part('hour', '2024-07-01', 'Europe/Paris'), date_diff('hour', "
          "'2024-03-31', '2024-04-01', 'Europe/Paris')",
          "2|24");
    BALKS("SELECT timezone('Mars/Olympus', now())", "unknown time zone");
}
END_TEST

START_TEST(series_buckets_are_local_days)
{
    DO("CREATE TABLE m(time TIMESTAMP, v INTEGER) ENGINE = SERIES; INSERT INTO m "
       "VALUES ('2024-03-30 23:30', 1), ('2024-03-31 21:59', 2), ('2024-04-01 22:00', "
       "4)");
    GIVES("SELECT time_bucket('1 day', time, 'Europe/Paris'), sum(v) FROM m GROUP BY 1",
          "2024-03-30 23:00:00|3;2024-04-01 22:00:00|4");
    GIVES("SELECT time_bucket_gapfill('1d', time, 'Europe/Paris', '2024-03-30', "
          "'2024-04-02'), sum(v) FROM m GROUP BY 1",
          "2024-03-29 23:00:00|NULL;2024-03-30 23:00:00|3;2024-03-31 "
          "22:00:00|NULL;2024-04-01 22:00:00|4");
    GIVES("SELECT first(v), last(v, time) FROM m", "1|4");
}
END_TEST

START_TEST(ranges_step_through_integers_and_times)
{
    GIVES("SELECT * FROM range(5, 1, -2)", "5;3");
    GIVES("SELECT count(*) FROM range(9223372036854775800, 9223372036854775807, 5)", "2");
    GIVES("SELECT day(value) FROM generate_series((SELECT min(day) FROM t), '2024-03-29',"
          " '1 month')",
          "31;29;29");
    DO("CREATE TABLE plain(day); INSERT INTO plain VALUES ('2024-01-05')");
    GIVES("SELECT count(day) FROM generate_series(DATE '2024-01-04', DATE '2024-01-05', "
          "INTERVAL 1 DAY) AS g(d) LEFT JOIN plain ON day = d GROUP BY d",
          "0;1");
    GIVES("SELECT count(*) FROM t, range(day, day + 1, '6 hours')", "12");
    BALKS("SELECT * FROM generate_series(today(), today(), '1 month -30 days')",
          "positive or negative");
    BALKS("SELECT * FROM generate_series(today(), today())", "needs a step");
}
END_TEST

START_TEST(own_functions_win)
{
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "stddev",
                                           .args = 1, .each = give_seven}));
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "date_trunc",
                                           .args = SDB_ARGS_ANY, .each = give_seven}));
    GIVES("SELECT stddev(x), date_trunc('day', day) + 1 FROM t LIMIT 2", "7|8;7|8");
}
END_TEST

START_TEST(unknown_functions_get_a_suggestion)
{
    BALKS("SELECT LENGHT('a')", "no such function: LENGHT; did you mean length()?");
    BALKS("SELECT to_char(day, 'YYYY') FROM t", "did you mean strftime(time, format)?");
    BALKS("SELECT datediff(day, day) FROM t", "did you mean date_diff('day', start, end)?");
    BALKS("SELECT * FROM json_array_elements(1)", "did you mean FROM json_each(array)?");
}
END_TEST

int main(void)
{
    const bool has_zones = access("/usr/share/zoneinfo/Europe/Paris", R_OK) == 0;
    Suite *suite = suite_create("analytics");
    TCase *cases = tcase_create("functions");
    bool has_regex = false;

#ifdef HAVE_PCRE2
    has_regex = true;
#endif
    if (!has_zones || !has_regex) puts("# skipping the cases that need tzdata or PCRE2");
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, text_functions_count_characters);
    if (has_regex) tcase_add_test(cases, regular_expressions_are_bounded);
    tcase_add_test(cases, slow_functions_are_cancelled_inside_one_value);
    tcase_add_test(cases, statistics_survive_large_means_and_outliers);
    tcase_add_test(cases, aggregates_keep_types_and_their_order);
    tcase_add_test(cases, distinct_counts_are_exact_and_then_close);
    if (has_regex) tcase_add_test(cases, spilled_groups_and_column_tables_agree);
    tcase_add_test(cases, dates_have_parts_and_differences);
    tcase_add_test(cases, only_deterministic_functions_can_be_indexed);
    tcase_add_test(cases, formats_are_written_and_read);
    tcase_add_test(cases, random_formats_give_a_time_or_an_error);
    if (has_zones) tcase_add_test(cases, zones_follow_clock_changes);
    if (has_zones) tcase_add_test(cases, series_buckets_are_local_days);
    tcase_add_test(cases, ranges_step_through_integers_and_times);
    tcase_add_test(cases, own_functions_win);
    tcase_add_test(cases, unknown_functions_get_a_suggestion);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
