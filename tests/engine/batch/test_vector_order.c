/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_order.c: sorts, LIMITs, windows and subqueries must give the same rows in the same
 * order on column tables as on row tables, in memory and when they spill.
 */
#include "tests/engine/batch/vector_sides.h"

/* The query agrees with row tables, and runs on typed operators from start to end. */
static void check_typed(sdb_sql *sql, const char *text)
{
    const char *plan = plan_of(sql, "ANALYZE", text);

    ck_assert_msg(strstr(plan, "VECTOR SORT"), "%s\n%s", text, plan);
    ck_assert(agrees(sql, text));
}

/* ---- random queries ----------------------------------------------------------------------- */

static const char *const terms[] = {
    "i", "k", "b", "r", "n", "d", "s", "w", "c", "m", "i", "s", "-k", "i % 3", "r * n",
    "s COLLATE NOCASE", "m COLLATE RTRIM", "c || i", "nullif(i, 2)", "iif(k % 50, r, 1e300)"};

static void put_terms(unsigned count)
{
    static const char *const directions[] = {"", "", " DESC", " DESC", " NULLS LAST",
                                             " DESC NULLS FIRST"};

    for (unsigned i = 0; i < count; i++) {
        put("%s%s", i ? ", " : "", PICK(terms));
        put("%s", PICK(directions));
    }
}

static void put_frame(unsigned order_count)
{
    static const char *const units[] = {"ROWS", "GROUPS", "RANGE"};
    static const char *const frames[] = {
        "UNBOUNDED PRECEDING AND CURRENT ROW", "UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
        "CURRENT ROW AND UNBOUNDED FOLLOWING", "CURRENT ROW AND CURRENT ROW",
        "3 PRECEDING AND CURRENT ROW",         "2 PRECEDING AND 5 FOLLOWING",
        "4 PRECEDING AND 1 PRECEDING",         "1 FOLLOWING AND 2 FOLLOWING",
        "1 PRECEDING AND 3 PRECEDING",         "UNBOUNDED PRECEDING AND 1 PRECEDING",
        "0 PRECEDING AND 9223372036854775807 FOLLOWING"};
    const unsigned unit = (unsigned)random_below(&seed, 3);

    put(" %s BETWEEN %s", units[unit],
        unit == 2 && order_count != 1 ? frames[random_below(&seed, 4)] : PICK(frames));
}

static void put_window_call(void)
{
    static const char *const calls[] = {
        "row_number()", "rank()", "dense_rank()", "percent_rank()", "cume_dist()", "ntile(7)",
        "lag(@)", "lead(@, 2)", "lag(@, i, 'none')", "lead(@, 1, d)", "first_value(@)",
        "last_value(@)", "nth_value(@, 3)", "count(*)", "count(@)", "sum(@)", "sum(n)", "sum(r)",
        "avg(@)", "total(@)", "min(@)", "max(@)", "sum(i) FILTER (WHERE @ > 2)",
        "max(@) FILTER (WHERE i > 2)", "median(k + 0)", "sum(iif(k % 50, r, 1e300))"};
    const unsigned order_count = (unsigned)random_below(&seed, 3);

    for (const char *at = PICK(calls); *at; at++)
        if (*at == '@')
            put("%s", PICK(terms));
        else
            put("%c", *at);
    put(" OVER (");
    for (unsigned i = 0, count = (unsigned)random_below(&seed, 3); i < count; i++)
        put("%s%s", i ? ", " : "PARTITION BY ", PICK(terms));
    if (order_count) put(" ORDER BY ");
    put_terms(order_count);
    if (random_below(&seed, 3)) put_frame(order_count);
    put(")");
}

static void make_query(void)
{
    static const char *const sources[] = {
        "t", "t", "t", "t WHERE i > 0", "t WHERE k % 40 = 1", "t WHERE k < 0",
        "t GROUP BY k", "t GROUP BY i, s", "(SELECT * FROM t GROUP BY k) WHERE i <> 3",
        "(SELECT * FROM t ORDER BY r DESC LIMIT 2000)",
        "(SELECT *, rank() OVER (PARTITION BY s ORDER BY r) AS place FROM t) WHERE place < 200"};
    static const char *const limits[] = {"", "", " LIMIT 1", " LIMIT 10", " LIMIT 30 OFFSET 250",
                                         " LIMIT 1500"};
    const unsigned calls = (unsigned)random_below(&seed, 4);

    query.size = 0;
    put("SELECT k, %s", PICK(terms));
    for (unsigned i = 0; i < calls; i++) {
        put(", ");
        put_window_call();
    }
    put(" FROM %s", PICK(sources));
    if (calls && !random_below(&seed, 6))
        put(" QUALIFY rank() OVER (PARTITION BY i ORDER BY d) < 9");
    if (calls && random_below(&seed, 3)) return;
    put(" ORDER BY ");
    put_terms(1 + (unsigned)random_below(&seed, 3));
    put("%s", PICK(limits));
}

START_TEST(random_sorts_and_windows_agree_with_row_tables)
{
    const unsigned count = suite_counts(24, 160, 4000);
    unsigned compared = 0, typed = 0;

    seed = suite_seed("random_sorts_and_windows_agree_with_row_tables", 1);
    create_table("t" RANDOM_COLUMNS, false);
    insert_flavor(0, 1100, 0);
    insert_flavor(1100, 1100, 4);
    for (unsigned i = 0; i < count; i++) {
        if (i == count / 4) insert_flavor(600, 1100, 2);
        if (i == count / 2) {
            insert_flavor(2200, 520, 1);
            insert_flavor(2720, 520, 3);
            run_on_both("DELETE FROM t WHERE k % 7 = 3; UPDATE t SET i = 99 WHERE k % 200 = 1");
        }
        /* From here on, the table is too large for the small budget. */
        if (i == count / 8 * 7)
            run_on_both("INSERT INTO t SELECT * FROM t; INSERT INTO t SELECT * FROM t");
        make_query();
        compared += agrees(i % 3 && i < count / 8 * 7 ? sides[TYPED] : small, query.text);
        typed += strstr(plan_of(sides[TYPED], "QUERY PLAN", query.text), "VECTOR SORT") != NULL;
    }
    ck_assert_uint_gt(compared, count - count / 4);
    ck_assert_uint_gt(typed, count - count / 6);
}
END_TEST

/* ---- larger tables ------------------------------------------------------------------------ */

static const char *const log_queries[] = {
    "SELECT id, cost FROM log ORDER BY cost",
    "SELECT id FROM log ORDER BY cost / 3 DESC, day",
    "SELECT id FROM log ORDER BY path DESC, day",
    "WITH c AS (SELECT id, at, path, price FROM log WHERE who > 3) SELECT *, (SELECT max(path) "
    "FROM c) FROM c WHERE id % 500 = 0 ORDER BY price",
    "SELECT id, price FROM log ORDER BY who % 2, price DESC, at DESC",
    "SELECT * FROM log ORDER BY at DESC LIMIT 7",
    "SELECT * FROM log ORDER BY who DESC, day LIMIT 9000 OFFSET 11",
    "SELECT id, rank() OVER w, lag(at, 1, at) OVER w, sum(price) OVER w, avg(cost) OVER (w ROWS 9 "
    "PRECEDING) FROM log WINDOW w AS (PARTITION BY who ORDER BY day)",
    "SELECT id, max(path) OVER (PARTITION BY day ORDER BY cost RANGE 50.5 PRECEDING), "
    "stddev(cost) OVER (PARTITION BY who ORDER BY id ROWS 5 PRECEDING) FROM log",
    /* These have partitions that exceed the small budget. */
    "SELECT id, rank() OVER w, dense_rank() OVER w, sum(cost) OVER w, lead(path, 700) OVER w, "
    "max(at) OVER (w ROWS UNBOUNDED PRECEDING) FROM log WINDOW w AS (ORDER BY day)",
    "SELECT id, row_number() OVER w, lag(id, 3) OVER w, sum(price) OVER (w ROWS BETWEEN 40 "
    "PRECEDING AND 2 FOLLOWING) FROM log WINDOW w AS (PARTITION BY max(who, 170) ORDER BY cost)",
    "SELECT id, count(*) FILTER (WHERE cost > 9) OVER w, min(path) OVER w, lead(id) OVER w "
    "FROM log WINDOW w AS (PARTITION BY iif(who BETWEEN 20 AND 190, 20, who))",
    "SELECT id, path, cost / sum(cost) OVER () FROM log",
    "SELECT count(*), sum(id) FROM (SELECT id, row_number() OVER (PARTITION BY path ORDER BY at "
    "DESC) AS n FROM log) WHERE n = 1"};

START_TEST(large_sorts_and_windows_agree_in_memory_and_spilled)
{
    sdb_stats before = {.size = sizeof before}, after = before;

    fill_log(suite_counts(20000, 36000, 200000));
    for (size_t i = 0; i < sizeof log_queries / sizeof *log_queries; i++) {
        check_typed(sides[TYPED], log_queries[i]);
        OK(sdb_stat(dbs[TYPED], &before));
        check_typed(small, log_queries[i]);
        OK(sdb_stat(dbs[TYPED], &after));
        if (!strstr(log_queries[i], "LIMIT 7"))
            ck_assert_msg(after.spilled_bytes > before.spilled_bytes, "%s", log_queries[i]);
    }
    check_typed(sides[TYPED], "SELECT id, path, ntile(9) OVER (ORDER BY cost) FROM log");
    check_typed(small, "SELECT id, path, ntile(9) OVER (ORDER BY cost) FROM log");
}
END_TEST

START_TEST(limit_skips_row_groups_and_keeps_ties_in_order)
{
    static const char last[] = "SELECT n FROM many ORDER BY n DESC LIMIT 2";
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *sql;

    /* One thread reads more rows than a group can have, however the groups are merged. */
    options.morsel_rows = 1 << 30;
    OK(sdb_sql_open(dbs[TYPED], &options, &sql));
    DO("CREATE TABLE many(n INTEGER, is_last INTEGER) ENGINE = COLUMN; "
       "INSERT INTO many SELECT value, value = 132000 FROM generate_series(1, 132000)");
    GIVES(last, "132000;131999");
    GIVES("SELECT n FROM many ORDER BY is_last DESC LIMIT 2", "132000;1");
    ck_assert_ptr_nonnull(strstr(plan_of(sql, "ANALYZE", last), "VECTOR SCAN many (rows="));
    ck_assert_ptr_null(strstr(plan_of(sql, "ANALYZE", last), "VECTOR SCAN many (rows=132000"));
    sdb_sql_close(sql);
    fill_log(8000);
    check_typed(sides[TYPED], "SELECT id FROM log ORDER BY id / 1000 % 2 DESC LIMIT 5");
    check_typed(sides[TYPED], "SELECT path, count(*) FROM log GROUP BY 1 ORDER BY 2 DESC LIMIT 10");
    check_typed(sides[TYPED], "SELECT day, sum(sum(cost)) OVER (ORDER BY day) FROM log GROUP BY 1");
    check_typed(sides[TYPED], "WITH top AS (SELECT who, count(*) AS n FROM log GROUP BY 1) SELECT "
                              "id, n FROM log JOIN top USING (who) ORDER BY n, id DESC LIMIT 20");
}
END_TEST

START_TEST(insert_and_create_read_typed_queries)
{
    static const char insert[] = "INSERT INTO copy SELECT id + 1, path FROM log WHERE who < 100";

    fill_log(8000);
    create_table("copy(id INTEGER, path TEXT)", true);
    ck_assert_ptr_nonnull(strstr(plan_of(sides[TYPED], "QUERY PLAN", insert), "VECTOR SCAN log"));
    run_on_both(insert);
    run_on_both("INSERT INTO copy SELECT -id, path FROM copy WHERE id % 2");
    run_on_both("CREATE TABLE ranked AS SELECT id, rank() OVER (ORDER BY path) FROM copy");
    create_table("costs(at TIMESTAMP, price DECIMAL(9, 3), cost REAL NOT NULL)", true);
    run_on_both("INSERT INTO costs(cost, at, price) SELECT who, day, price FROM log WHERE id % 3");
    SAYS(sdb_sql_exec(sides[TYPED], "INSERT INTO costs SELECT at, price, nullif(id, 7000) FROM log",
                      NULL, NULL), SDB_CONSTRAINT, "NOT NULL");
    ck_assert(agrees(sides[TYPED], "SELECT * FROM costs"));
    ck_assert(agrees(sides[TYPED], "SELECT * FROM copy"));
    ck_assert(agrees(sides[TYPED], "SELECT * FROM ranked"));
}
END_TEST

START_TEST(window_errors_are_those_of_row_tables)
{
    static const char *const queries[] = {
        "SELECT ntile(who) OVER (ORDER BY id) FROM log",
        "SELECT nth_value(id, 0) OVER (ORDER BY id) FROM log",
        "SELECT sum(id) OVER (ORDER BY id ROWS -1 PRECEDING) FROM log",
        "SELECT sum(id) OVER (ORDER BY id, who RANGE 1 PRECEDING) FROM log",
        "SELECT sum(9223372036854775807 - id) OVER (ORDER BY id ROWS 1 PRECEDING) FROM log"};

    fill_log(400);
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) check_error(queries[i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_order");
    TCase *random = tcase_create("random"), *sql = tcase_create("sql");

    tcase_add_test(random, random_sorts_and_windows_agree_with_row_tables);
    tcase_add_test(sql, large_sorts_and_windows_agree_in_memory_and_spilled);
    tcase_add_test(sql, limit_skips_row_groups_and_keeps_ties_in_order);
    tcase_add_test(sql, insert_and_create_read_typed_queries);
    tcase_add_test(sql, window_errors_are_those_of_row_tables);
    for (int i = 0; i < 2; i++) {
        TCase *cases = i ? sql : random;

        tcase_set_timeout(cases, 600);
        tcase_add_checked_fixture(cases, open_sides, close_sides);
        suite_add_tcase(suite, cases);
    }
    return kv_main(suite);
}
