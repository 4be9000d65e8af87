/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_spill.c: joins and window partitions that exceed the memory budget must give the rows
 * of row tables, and must run on vectors.
 */
#include "tests/engine/batch/vector_sides.h"

static uint64_t spilled_bytes(void)
{
    sdb_stats stats = {.size = sizeof stats};

    OK(sdb_stat(dbs[TYPED], &stats));
    return stats.spilled_bytes;
}

/* Within the small budget, the query spills, has a typed operator, and agrees with row tables. */
static void check_spilled(const char *text, const char *operator)
{
    const uint64_t before = spilled_bytes();
    const char *plan = plan_of(small, "ANALYZE", text);

    ck_assert_msg(strstr(plan, operator) &&
                      !strstr(plan, "ROW BY ROW SELECT") && !strstr(plan, "ROW BY ROW WINDOW"),
                  "%s\n%s", text, plan);
    ck_assert_msg(spilled_bytes() > before, "%s", text);
    ck_assert(agrees(small, text));
}

/* ---- joins -------------------------------------------------------------------------------- */

/* Key 7 of `hot` has a third of the rows, so its partition is loaded in chunks. */
static void fill_joined_tables(void)
{
    fill_log(suite_counts(16000, 24000, 120000));
    create_table("other(id INTEGER, hot INTEGER, path TEXT, at TIMESTAMP, m ANY)", true);
    run_on_both("INSERT INTO other SELECT iif(id % 50, id * 3 % 30011, NULL), iif(id % 3, id, 7), "
                "upper(path) || (id % 3), at, CASE id % 3 WHEN 0 THEN id WHEN 1 THEN id * 1.0 "
                "ELSE 'x' || id END FROM log");
    MUST(sdb_sql_exec(sides[ROWS_ONLY], "CREATE INDEX hot_rows ON other(hot)", NULL, NULL));
    run_on_both("CREATE TABLE few(n INTEGER); INSERT INTO few VALUES (3), (7), (7), (NULL), (-1), "
                "(9000), (15999)");
}

START_TEST(joins_over_the_budget_agree_with_row_tables)
{
#define SUMS "SELECT count(*), count(o.path), sum(l.id), max(l.path), min(o.path), sum(price) FROM "
#define ALONE "SELECT count(*), sum(id), max(path) FROM log l WHERE "
    static const char *const queries[] = {
        SUMS "log l JOIN other o ON l.id = o.id",
        SUMS "log l JOIN other o ON l.id = o.m",
        SUMS "log l JOIN other o ON l.at = o.at AND l.id % 3 = o.hot % 3",
        SUMS "log l JOIN other o ON l.path || 1 = o.path COLLATE NOCASE AND l.id < o.id",
        SUMS "log l LEFT JOIN other o ON nullif(l.id, 5) = o.id AND l.who < o.hot",
        SUMS "other o RIGHT JOIN log l ON l.id = o.id WHERE o.hot IS NOT 7",
        SUMS "log l LEFT JOIN other o ON l.id = o.hot",
        SUMS "log l JOIN other o ON l.id = o.id LEFT JOIN other p ON p.hot = o.id AND "
             "p.path > o.path LEFT JOIN few ON n = p.hot",
        SUMS "(SELECT * FROM log WHERE who > 3 LIMIT 900000) l JOIN other o USING (id)",
        SUMS "log l FULL JOIN other o ON l.id = o.id AND l.who < o.hot",
        SUMS "log l ASOF JOIN other o ON iif(l.id % 2, 7, l.id) = o.hot AND l.id > o.id",
        "SELECT l.id, o.* FROM log l ASOF LEFT JOIN other o ON l.at < o.at AND "
        "(l.id + o.hot) % 5 > 0 ORDER BY 1",
        ALONE "EXISTS (SELECT 1 FROM other o WHERE o.hot = l.id AND o.path < l.path)",
        ALONE "NOT EXISTS (SELECT 1 FROM other o WHERE o.hot = l.id AND o.path < l.path)",
        ALONE "upper(path) || (who % 3) IN (SELECT path FROM other)",
        ALONE "upper(path) || nullif(who % 4, 3) NOT IN (SELECT path FROM other)",
        ALONE "path NOT IN (SELECT iif(id, path, NULL) FROM other)",
        ALONE "path > (SELECT max(path) FROM other o WHERE o.id = l.id)",
        "SELECT l.id, l.path, o.* FROM log l LEFT JOIN other o ON l.id = o.id ORDER BY 1, o.at, m",
        "SELECT who, count(*), max(o.path || l.path) FROM log l JOIN other o USING (id) GROUP BY 1",
        /* Without a key, all rows are in one partition. Only early or late chunks match some. */
        "SELECT n, count(o.at), max(o.path) FROM few LEFT JOIN other o ON o.hot BETWEEN n + 1 AND "
        "n + 2 GROUP BY 1",
        "SELECT n FROM few JOIN log ON id = n WHERE EXISTS (SELECT 1 FROM other o WHERE "
        "o.hot > n * 2 AND o.path <> log.path) ORDER BY 1",
        "SELECT n FROM few JOIN log ON id = n WHERE NOT EXISTS (SELECT 1 FROM other o WHERE "
        "o.hot < n AND o.path <> log.path) ORDER BY 1"};

    fill_joined_tables();
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        check_spilled(queries[i], "VECTOR HASH JOIN");
        ck_assert(agrees(sides[TYPED], queries[i]));
    }
}
END_TEST

START_TEST(spilled_join_can_stop_early_and_feed_a_write)
{
    static const char limited[] = "SELECT count(*) FROM (SELECT l.path, o.path FROM log l JOIN "
                                  "other o USING (id) LIMIT 700)";
    static const char insert[] = "CREATE TABLE pairs AS SELECT l.id, l.path, o.path AS p FROM "
                                 "log l JOIN other o USING (id)";

    fill_joined_tables();
    ck_assert(agrees(small, limited));
    MUST(sdb_sql_exec(small, insert, NULL, NULL));
    MUST(sdb_sql_exec(sides[ROWS_ONLY], insert, NULL, NULL));
    ck_assert(agrees(small, "SELECT * FROM pairs ORDER BY 1, 3"));
}
END_TEST

/* The subquery first runs after rows were returned. */
START_TEST(spilled_join_leaves_memory_for_a_late_subquery)
{
#define LATE "SELECT l.path, o.path, CASE WHEN l.id = 9003 THEN l.id IN (SELECT id FROM log " \
             "WHERE who > 3) END FROM log l JOIN other o ON l.id = o.id"
    const char *plan;

    fill_joined_tables();
    plan = plan_of(small, "ANALYZE", LATE);
    ck_assert_msg(strstr(plan, "VECTOR HASH JOIN"), "%s", plan);
    ck_assert(agrees(small, LATE " ORDER BY 1, 2, 3"));
}
END_TEST

/* ---- windows ------------------------------------------------------------------------------ */

START_TEST(windows_over_large_partitions_agree_with_row_tables)
{
#define LONG "BETWEEN 9000 PRECEDING AND 500 FOLLOWING"
    static const char *const queries[] = {
        "SELECT id, path, ntile(9) OVER w, percent_rank() OVER w, cume_dist() OVER w, rank() OVER "
        "w, dense_rank() OVER w, row_number() OVER w FROM log WINDOW w AS (ORDER BY day DESC)",
        "SELECT id, first_value(path) OVER w, last_value(at) OVER w, nth_value(price, 5000) OVER "
        "w, lag(path, who, 'none') OVER w, lead(at, 70000, day) OVER w FROM log WINDOW w AS "
        "(PARTITION BY max(who, 190) ORDER BY who)",
        "SELECT id, sum(price) OVER w, count(cost) OVER w, max(path) OVER w, avg(cost) FILTER "
        "(WHERE who > 9) OVER w FROM log WINDOW w AS (ORDER BY cost DESC RANGE BETWEEN 5.5 "
        "PRECEDING AND 2 FOLLOWING)",
        "SELECT id, min(at) OVER w, sum(id) OVER w, stddev(cost) OVER w FROM log WINDOW w AS "
        "(ORDER BY day GROUPS BETWEEN 1 FOLLOWING AND 3 FOLLOWING)",
        /* The peers alone exceed the budget. */
        "SELECT id, path, sum(cost) OVER (ORDER BY who / 200) FROM log",
        /* These frames have more rows than their states keep, and rising or falling values. */
        "SELECT id, min(at) OVER w, max(-id) OVER w, min(path) OVER w, stddev(cost) OVER w, "
        "bit_xor(id) OVER w FROM log WINDOW w AS (ORDER BY id RANGE " LONG ")",
        "SELECT id, median(id) OVER w, percentile(cost, 90) OVER w, percentile_disc(-id, 0.2) OVER "
        "w, quantile_cont(price, 0.3) OVER w FROM log WINDOW w AS (ORDER BY id ROWS " LONG ")",
        "SELECT id, median(cost) OVER w, quantile_disc(path, -0.25) OVER w, quantile_cont(at, 0.5) "
        "OVER w, median(id) FILTER (WHERE who < 99) OVER w, arg_max(id, cost) OVER w FROM log "
        "WINDOW w AS (PARTITION BY id > 100)",
        "SELECT id, median(cost) OVER w, quantile_disc(who, 1) OVER (w ROWS 2 PRECEDING) FROM log "
        "WINDOW w AS (ORDER BY id)"};

    fill_log(suite_counts(20000, 24000, 120000));
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        check_spilled(queries[i], "VECTOR SORT FOR WINDOWS");
}
END_TEST

START_TEST(random_frames_over_large_partitions_agree_with_row_tables)
{
    static const char *const calls[] = {
        "count(cost)", "sum(price)", "total(cost)", "min(path)", "max(cost)", "var_pop(who)",
        "median(cost)", "quantile_disc(who, 0.9)", "first_value(day)", "last_value(path)",
        "nth_value(id, who + 1)", "cume_dist()"};
    static const char *const partitions[] = {"", "PARTITION BY min(who, 9)", "PARTITION BY id = 9"};
    static const char *const orders[] = {"id", "who DESC", "cost NULLS LAST", "id / 3 DESC"};
    static const char *const units[] = {"ROWS", "RANGE", "GROUPS"};
    static const char *const frames[] = {
        "UNBOUNDED PRECEDING AND 1 PRECEDING", "CURRENT ROW AND UNBOUNDED FOLLOWING",
        "2 PRECEDING AND 5 FOLLOWING",         "1 PRECEDING AND 3 PRECEDING",
        "4000 PRECEDING AND 1500 PRECEDING",   "1 FOLLOWING AND 70000 FOLLOWING"};

    seed = suite_seed("random_frames_over_large_partitions_agree_with_row_tables", 1);
    fill_log(16000);
    for (unsigned i = 0, count = suite_counts(3, 10, 400); i < count; i++) {
        query.size = 0;
        put("SELECT id, path, ntile(3) OVER w");
        for (unsigned call = 0; call < 3; call++) put(", %s OVER w", PICK(calls));
        put(" FROM log WINDOW w AS (%s", PICK(partitions));
        put(" ORDER BY %s", PICK(orders));
        put(" %s", PICK(units));
        put(" BETWEEN %s)", PICK(frames));
        check_spilled(query.text, "VECTOR SORT FOR WINDOWS");
    }
}
END_TEST

START_TEST(errors_over_large_partitions_are_those_of_row_tables)
{
    static const char *const queries[] = {
        "SELECT path, ntile(who) OVER (ORDER BY id) FROM log",
        "SELECT path, nth_value(id, 15000 - id) OVER (ORDER BY id) FROM log",
        "SELECT path, median(iif(id = 15000, 'x', id)) OVER () FROM log",
        "SELECT path, percentile(id, iif(id = 15000, 1, 2)) OVER () FROM log",
        "SELECT path, quantile_disc(id, 2) OVER () FROM log"};

    fill_log(16000);
    MUST(sdb_sql_exec(sides[TYPED], "PRAGMA soft_heap_limit = 1200000", NULL, NULL));
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) check_error(queries[i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_spill");
    TCase *joins = tcase_create("joins"), *windows = tcase_create("windows");

    tcase_add_test(joins, joins_over_the_budget_agree_with_row_tables);
    tcase_add_test(joins, spilled_join_can_stop_early_and_feed_a_write);
    tcase_add_test(joins, spilled_join_leaves_memory_for_a_late_subquery);
    tcase_add_test(windows, windows_over_large_partitions_agree_with_row_tables);
    tcase_add_test(windows, random_frames_over_large_partitions_agree_with_row_tables);
    tcase_add_test(windows, errors_over_large_partitions_are_those_of_row_tables);
    for (int i = 0; i < 2; i++) {
        TCase *cases = i ? windows : joins;

        /* The paged calls run on one thread. */
        if (i && suite_is_quick_tsan()) break;
        tcase_set_timeout(cases, 600);
        tcase_add_checked_fixture(cases, open_sides, close_sides);
        suite_add_tcase(suite, cases);
    }
    return kv_main(suite);
}
