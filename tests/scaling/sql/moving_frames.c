/* SPDX-License-Identifier: Apache-2.0 */
/* moving_frames.c: aggregates over moving window frames, against a subquery for each row. */
#include "tests/scaling/sql/sql_scaling.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char *const aggregates[] = {
    "count(*)", "count(v)", "sum(v)", "total(v)", "avg(v)", "sum(s)", "min(v)", "max(v)",
    "min(s COLLATE nocase)", "max(s COLLATE nocase)", "first(id, v)", "last(id, v)", "median(v)",
    "percentile(v, 30)", "percentile_disc(v, 0.8)", "decimal_sum(v)", "group_concat(v)",
    "group_concat(s, id)", "json_group_array(v)", "median(v::DECIMAL(8, 2))",
    "quantile_cont((v / 7.0)::DECIMAL(9, 3), 0.3)", "quantile_disc(v::DECIMAL(8, 2), 0.7)",
    "median((v * 1e10)::DECIMAL(18, 2))", "quantile_disc((id / 4.0)::DECIMAL, 0.5)",
    "quantile_cont(v::DECIMAL, 0.5)", "quantile_disc(id || '', 0.5)"};

/* Rows are ordered by id, and then also by k. `g` numbers the groups of k in a partition. */
static void fill(uint64_t *random)
{
    static const char *const values[] = {"NULL", "1", "1.0", "-3", "2.25", "-0.5", "7", "1000"};
    static const char *const texts[] = {"NULL", "'a'", "'A'", "'b'", "'B'", "'12'", "'1.5'"};
    unsigned k = 0, g = 0;

    DO("DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY KEY, part, k, g, v, s)");
    for (unsigned id = 0; id < 30; id++) {
        const unsigned step = (unsigned)random_below(random, 5) / 2;

        k += step;
        g += step > 0;
        RUN("INSERT INTO t VALUES (%u, %d, %u, %u, %s, %s)", id, id > 20, k, g,
            values[random_below(random, COUNT(values))], texts[random_below(random, COUNT(texts))]);
    }
}

/* An offset of -6 or 6 stands for UNBOUNDED. */
static int describe_bound(int offset, char *text, size_t size)
{
    const char *side = offset < 0 ? "PRECEDING" : "FOLLOWING";

    if (abs(offset) == 6)
        (void)snprintf(text, size, "UNBOUNDED %s", side);
    else if (offset)
        (void)snprintf(text, size, "%d %s", abs(offset), side);
    else
        (void)snprintf(text, size, "CURRENT ROW");
    return abs(offset) == 6 ? 1000 * offset : offset;
}

static void check_random_frame(uint64_t *random, const char *aggregate)
{
    static const char *const units[][2] = {{"ROWS", "id"}, {"RANGE", "k"}, {"GROUPS", "g"}};
    static const char *const excludes[][2] = {{"NO OTHERS", "1"}, {"CURRENT ROW", "id <> o.id"},
                                              {"GROUP", "k <> o.k"},
                                              {"TIES", "(k <> o.k OR id = o.id)"}};
    const char *const *unit = units[random_below(random, 3)];
    const char *const *exclude = excludes[random_below(random, 4)];
    const char *filter = random_below(random, 3) ? "" : "FILTER (WHERE id % 3)";
    int from = (int)random_below(random, 12) - 6, to = (int)random_below(random, 12) - 5;
    char start[32], end[32], window[200], expected[8000];

    if ((from > 0 && to <= 0) || (from == 0 && to < 0)) from = -from - 1;
    from = describe_bound(from, start, sizeof start);
    to = describe_bound(to, end, sizeof end);
    (void)snprintf(window, sizeof window, "PARTITION BY part ORDER BY k %s BETWEEN %s AND %s "
                   "EXCLUDE %s", unit[0], start, end, exclude[0]);
    (void)snprintf(expected, sizeof expected, "%s",
                   rows_of("SELECT (SELECT %s %s FROM t WHERE part = o.part AND %s - o.%s BETWEEN "
                           "%d AND %d AND %s) FROM t o", aggregate, filter, unit[1], unit[1], from,
                           to, exclude[1]));
    ck_assert_msg(!strstr(expected, "SDB_"), "%s", expected);
    ck_assert_msg(!strcmp(rows_of("SELECT %s %s OVER (%s) FROM t ORDER BY id", aggregate, filter,
                                  window), expected), "%s %s OVER (%s)", aggregate, filter, window);
    (void)snprintf(expected, sizeof expected, "%s",
                   rows_of("SELECT json_group_array(id) OVER w ->> 1, json_group_array(id) OVER w "
                           "->> '$[#-1]' FROM t WINDOW w AS (%s)", window));
    ck_assert_str_eq(rows_of("SELECT nth_value(id, 2) OVER w, last_value(id) OVER w FROM t "
                             "WINDOW w AS (%s)", window), expected);
}

START_TEST(random_frames_equal_their_subqueries)
{
    uint64_t random = suite_seed("moving frames", 1);

    for (unsigned round = suite_count(15, 500); round--;) {
        fill(&random);
        for (size_t i = 0; i < COUNT(aggregates); i++) check_random_frame(&random, aggregates[i]);
    }
}
END_TEST

static const char *pair_sums(const char *values)
{
    return rows_of("SELECT sum(column1) OVER (ROWS 1 PRECEDING) FROM (VALUES %s)", values);
}

START_TEST(a_value_that_has_left_the_frame_leaves_no_trace)
{
    ck_assert_str_eq(pair_sums("(1e100), (1.5), (2), (3)"), "1.0e+100;1.0e+100;3.5;5");
    ck_assert_str_eq(pair_sums("(1e999), (-1e999), (1), (2)"), "Inf;NULL;-Inf;3");
    ck_assert_str_eq(pair_sums("(1e308), (1e308), (-1e308), (NULL), (NULL)"),
                     "1.0e+308;Inf;0.0;-1.0e+308;NULL");
    ck_assert_str_eq(pair_sums("(9223372036854775807), (-1), (-9223372036854775807)"),
                     "9223372036854775807;9223372036854775806;-9223372036854775808");
    ck_assert(strstr(pair_sums("(9223372036854775807), (1)"), "integer overflow"));
}
END_TEST

/* One floating-point addition is rounded correctly, as the accumulator must be. */
START_TEST(sums_are_rounded_to_nearest)
{
    GIVES("CREATE TABLE r AS SELECT (value * 7919 % 2003 - 1001) / 3.0 * "
          "pow(2, value / 2 - 1090 + value * 31 % 61) AS x FROM generate_series(1, 4000);"
          "SELECT count(*) FROM (SELECT sum(x) OVER w = x + lag(x, 1, 0) OVER w AS same FROM r "
          "WINDOW w AS (ROWS 1 PRECEDING)) WHERE same", "4000");
}
END_TEST

START_TEST(a_percentile_is_checked_within_each_frame)
{
    GIVES("SELECT percentile(column1, column2) OVER (ROWS CURRENT ROW) "
          "FROM (VALUES (1, 10), (2, 20), (3, 30))", "1.0;2.0;3.0");
    BALKS("SELECT percentile(column1, column2) OVER (ROWS 1 PRECEDING) "
          "FROM (VALUES (1, 10), (2, 20))", "not the same for all input rows");
    BALKS("SELECT median(column1) OVER (ROWS 1 PRECEDING) FROM (VALUES (1), ('x'))", "not numeric");
}
END_TEST

START_TEST(a_full_queue_still_finds_the_minimum)
{
    GIVES("PRAGMA soft_heap_limit = 262144", "262144");
    GIVES("SELECT count(*) FROM (SELECT value, min(value) OVER (ORDER BY value ROWS BETWEEN "
          "CURRENT ROW AND UNBOUNDED FOLLOWING) AS least FROM generate_series(1, 6000)) "
          "WHERE least = value", "6000");
    /* A frame with EXCLUDE has a queue for each of its pieces (window_slide.c). */
    GIVES("SELECT count(*) FROM (SELECT value, min(value) OVER (ORDER BY value ROWS BETWEEN "
          "CURRENT ROW AND UNBOUNDED FOLLOWING EXCLUDE CURRENT ROW) AS least "
          "FROM generate_series(1, 6000)) WHERE least = value + 1", "5999");
}
END_TEST

START_TEST(a_wide_frame_is_not_read_for_each_row)
{
    static const char *const calls[] = {"sum(v / 3.0)", "count(v)", "max(-v)", "median(v)",
                                        "decimal_sum(v)", "group_concat(iif(v = 9, v, NULL))",
                                        "median(v::DECIMAL(8, 2))",
                                        "quantile_disc(v::DECIMAL(8, 2), 0.9)"};
    static const char *const frames[] = {
        "ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING", "RANGE 1500 PRECEDING",
        "GROUPS BETWEEN UNBOUNDED PRECEDING AND 900 FOLLOWING EXCLUDE TIES"};

    for (size_t i = 0; i < COUNT(calls) * COUNT(frames); i++) {
        const uint64_t before = progress_calls();

        ck_assert_str_eq(rows_of("SELECT count(ifnull(x, 0)) FROM (SELECT %s OVER (ORDER BY v %s) "
                                 "x FROM (SELECT value v FROM generate_series(1, 3000)))",
                                 calls[i / COUNT(frames)], frames[i % COUNT(frames)]), "3000");
        ck_assert_uint_lt(progress_calls() - before, 6000);
    }
}
END_TEST

void add_frame_tests(TCase *cases)
{
    tcase_add_test(cases, random_frames_equal_their_subqueries);
    tcase_add_test(cases, a_value_that_has_left_the_frame_leaves_no_trace);
    tcase_add_test(cases, sums_are_rounded_to_nearest);
    tcase_add_test(cases, a_percentile_is_checked_within_each_frame);
    tcase_add_test(cases, a_full_queue_still_finds_the_minimum);
    tcase_add_test(cases, a_wide_frame_is_not_read_for_each_row);
}
