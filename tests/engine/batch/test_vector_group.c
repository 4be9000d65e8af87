/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_group.c: aggregates, DISTINCT and compound SELECTs must give the same rows in the
 * same order on column tables as on row tables, in memory and when they spill.
 */
#include "tests/engine/batch/vector_sides.h"

/* The query agrees with row tables, and its plan has a line and was not repeated. */
static void check_plan(sdb_sql *sql, const char *text, const char *line)
{
    const char *plan = plan_of(sql, "ANALYZE", text);

    ck_assert_msg(strstr(plan, line), "%s\n%s", text, plan);
    ck_assert(agrees(sql, text));
}

/* ---- random queries ----------------------------------------------------------------------- */

static const char *const terms[] = {
    "i", "k", "b", "r", "n", "d", "s", "w", "c", "m", "i", "s", "-k", "i % 3", "r * n",
    "s COLLATE NOCASE", "m COLLATE RTRIM", "c || i", "nullif(i, 2)", "w || k",
    "substr(w, 1, k % 15)"};
static const char *const numbers[] = {"(i + 0)", "(k + 0)", "(r + 0)", "(n + 0)", "(r * 1.5)",
                                      "nullif(k % 9, 2)"};

/* In a template, @ stands for any term and # for a number. */
static void put_template(const char *at)
{
    for (; *at; at++)
        if (*at == '@' || *at == '#')
            put("%s", *at == '@' ? PICK(terms) : PICK(numbers));
        else
            put("%c", *at);
}

static void put_group_query(void)
{
    static const char *const calls[] = {
        "count(*)", "count(@)", "sum(#)", "avg(#)", "min(@)", "max(@)", "count(DISTINCT @)",
        "sum(DISTINCT #)", "avg(DISTINCT #)", "decimal_sum(n)", "decimal_sum(k)", "decimal_sum(m)",
        "median(#)", "percentile(#, 95)", "percentile_disc(#, 0.3)", "quantile_cont(#, 0.25)",
        "quantile_cont(#, -0.25)", "quantile_disc(#, 1)", "quantile_disc(@, 0.5)", "mode(@)",
        "stddev(k + 0)", "var_pop(k * 0.5)", "regr_count(#, #)", "regr_avgy(k + 1, #)", "first(@)",
        "last(@)", "any_value(@)", "arg_min(@, @)", "arg_max(@, @)", "bool_or(i > 6)",
        "count_if(r < 2)", "bit_xor(length(w))", "approx_count_distinct(@)", "group_concat(@)",
        "string_agg(@, '-' ORDER BY @ DESC, @ NULLS LAST)", "group_concat(DISTINCT @)",
        "first(@ ORDER BY @)", "json_group_array(length(@))", "median(DISTINCT #)"};
    static const char *const tails[] = {"", "", "", " HAVING count(*) > 2", " ORDER BY count(*)",
                                        " HAVING count(DISTINCT i) > 1 ORDER BY 1 DESC LIMIT 9"};
    static const char *const set_kinds[] = {"", "", "", "", "ROLLUP (", "CUBE ("};
    const unsigned keys = (unsigned)random_below(&seed, 4);
    const char *sets = PICK(set_kinds), *key_terms[3];

    put("SELECT ");
    for (unsigned i = 0; i < keys; i++) {
        key_terms[i] = PICK(terms);
        put("%s, ", key_terms[i]);
    }
    for (unsigned i = 1 + (unsigned)random_below(&seed, 3); i; i--) {
        put_template(PICK(calls));
        if (!random_below(&seed, 5)) put_template(" FILTER (WHERE @ > 2)");
        put(", ");
    }
    put("%s FROM t", random_below(&seed, 4) ? "0" : "w");
    if (!random_below(&seed, 3)) put_template(" WHERE # < 4");
    if (keys) put(" GROUP BY %s", sets);
    for (unsigned i = 0; i < keys; i++) put("%s%s", i ? ", " : "", key_terms[i]);
    if (keys && *sets) put(")");
    put("%s", PICK(tails));
}

static void put_set_query(void)
{
    static const char *const operators[] = {"UNION", "UNION", "UNION ALL", "INTERSECT", "EXCEPT"};
    static const char *const sources[] = {"t", "t WHERE i > 2", "t WHERE k % 3 = 1", "x",
                                          "t WHERE k < 0"};
    static const char *const tails[] = {"", "", " ORDER BY 1 DESC", " LIMIT 50 OFFSET 3"};
    const unsigned sides_count = 1 + (unsigned)random_below(&seed, 3);
    const char *first = PICK(terms), *second = random_below(&seed, 2) ? PICK(terms) : "7";
    const unsigned outer = (unsigned)random_below(&seed, 5);

    if (outer < 2) put("SELECT count(*), %s FROM (", outer ? "count(y)" : "group_concat(x)");
    for (unsigned i = 0; i < sides_count; i++) {
        if (i) put(" %s ", PICK(operators));
        put("SELECT %s", sides_count == 1 || !random_below(&seed, 5) ? "DISTINCT " : "");
        put("%s AS x, %s AS y", random_below(&seed, 5) ? first : PICK(terms), second);
        put(" FROM %s", i ? PICK(sources) : "t");
    }
    put("%s", PICK(tails));
    if (outer < 2) put(")");
}

START_TEST(random_groups_and_sets_agree_with_row_tables)
{
    const unsigned count = suite_counts(40, 300, 6000);
    unsigned compared = 0;
    bool is_by_rows;

    seed = suite_seed("random_groups_and_sets_agree_with_row_tables", 1);
    create_table("t" RANDOM_COLUMNS, false);
    insert_flavor(0, 1100, 0);
    insert_flavor(1100, 1100, 4);
    run_on_both("CREATE TABLE x" RANDOM_COLUMNS "; INSERT INTO x SELECT * FROM t WHERE k % 50 = 1");
    for (unsigned i = 0; i < count; i++) {
        if (i == count / 4) insert_flavor(600, 1100, 2);
        if (i == count / 2) {
            insert_flavor(2200, 520, 1);
            insert_flavor(2720, 520, 3);
            run_on_both("DELETE FROM t WHERE k % 7 = 3; UPDATE t SET i = 99 WHERE k % 200 = 1");
        }
        query.size = 0;
        (i % 3 ? put_group_query : put_set_query)();
        /* Row operators group these, and change the order of DISTINCT values when they spill. */
        is_by_rows = strstr(query.text, ", w FROM t") &&
                     (strstr(query.text, " min(") || strstr(query.text, " max("));
        compared += agrees(i % 2 || is_by_rows ? sides[TYPED] : small, query.text);
    }
    ck_assert_uint_gt(compared, count - count / 10);
}
END_TEST

/* ---- larger tables ------------------------------------------------------------------------ */

static const struct {
    const char *text, *line;
} spilling_queries[] = {
    {"SELECT path, day, count(*), sum(price), any_value(at), last(cost), id FROM log GROUP BY 1, 2 "
     "HAVING count(*) > 0 AND arg_max(who, id) >= 0", "VECTOR HASH FOR GROUP BY"},
    {"SELECT id % 5000 || 'x', id, first(at), last(path) FROM log GROUP BY 1",
     "VECTOR HASH FOR GROUP BY"},
    {"SELECT id / 2, sum(price), max(path), first(at) FROM log GROUP BY 1",
     "VECTOR HASH FOR GROUP BY"},
    {"SELECT who, count(DISTINCT path), mode(day), avg(price) FROM log GROUP BY 1",
     "VECTOR HASH FOR GROUP BY"},
    {"SELECT who, median(cost), median(price), quantile_disc(at, 0.9), group_concat(path) FROM log "
     "GROUP BY 1", "VECTOR HASH FOR GROUP BY"},
    {"SELECT path, day, grouping(path, day), count(DISTINCT who), min(path), sum(price) FROM log "
     "GROUP BY CUBE (path, day)", "VECTOR HASH FOR GROUP BY"},
    {"SELECT DISTINCT path, who FROM log", "VECTOR HASH FOR DISTINCT"},
    {"SELECT path, at FROM log WHERE who < 150 UNION SELECT path, at FROM log WHERE who > 100",
     "VECTOR HASH FOR UNION"},
    {"SELECT path, day FROM log INTERSECT SELECT path, day FROM log WHERE id % 2",
     "VECTOR HASH FOR INTERSECT"},
    {"SELECT price, path FROM log EXCEPT SELECT price, path FROM log WHERE id % 3",
     "VECTOR HASH FOR EXCEPT"}};

START_TEST(large_groups_and_sets_agree_in_memory_and_spilled)
{
    sdb_stats before = {.size = sizeof before}, after = before;

    fill_log(suite_counts(20000, 36000, 200000));
    for (size_t i = 0; i < sizeof spilling_queries / sizeof *spilling_queries; i++) {
        check_plan(sides[TYPED], spilling_queries[i].text, spilling_queries[i].line);
        OK(sdb_stat(dbs[TYPED], &before));
        check_plan(small, spilling_queries[i].text, spilling_queries[i].line);
        OK(sdb_stat(dbs[TYPED], &after));
        ck_assert_msg(after.spilled_bytes > before.spilled_bytes, "%s", spilling_queries[i].text);
    }
}
END_TEST

/* The wide keys of one partition exceed a reader's table, which must then take it in parts. */
START_TEST(a_partition_over_the_budget_is_read_in_parts)
{
    fill_log(12000);
    check_plan(small, "SELECT count(*), sum(n), sum(length(wide)) FROM (SELECT id || "
                      "repeat('x', 2500) AS wide, count(*) AS n FROM log GROUP BY 1)",
               "VECTOR HASH FOR GROUP BY");
}
END_TEST

START_TEST(grouping_sets_have_their_totals_also_without_rows)
{
    fill_log(4000);
    for (int limit = 0; limit <= 300; limit += 300) {
        query.size = 0;
        put("SELECT who, day, grouping(day), count(*), sum(who), median(cost), count(DISTINCT "
            "path), group_concat(id), id FROM log WHERE who < %d GROUP BY GROUPING SETS ((who), "
            "(), (day, who), ())", limit);
        check_plan(sides[TYPED], query.text, "VECTOR HASH FOR GROUP BY");
        query.size = 0;
        put("SELECT who, sum(price) FROM log WHERE id < %d GROUP BY ROLLUP (who) HAVING "
            "grouping(who) OR who > 7 ORDER BY 2", limit);
        check_plan(sides[TYPED], query.text, "VECTOR HASH FOR GROUP BY");
    }
}
END_TEST

START_TEST(quantiles_of_many_values_are_exact)
{
    fill_log(40000);
    check_plan(sides[TYPED],
               "SELECT median(cost), quantile_disc(id, 0), quantile_disc(id, 0.999), "
               "quantile_cont(who, 1), percentile(id % 2, 50), median(price), median(at), "
               "quantile_disc(day, 0.4), quantile_disc(iif(id < 39000, id, 'text'), 0.7) FROM log",
               "VECTOR AGGREGATE");
}
END_TEST

START_TEST(statistics_agree_and_constants_have_no_variance)
{
    fill_log(8000);
    for (unsigned groups = 1; groups < 200; groups *= 7) {
        query.size = 0;
        put("SELECT who %% %u, stddev(cost + 1e9), corr(price, id), regr_slope(cost, id), "
            "var_pop(0.1 + id * 0), corr(0.1 + id * 0, id) FROM log GROUP BY 1", groups);
        check_plan(sides[TYPED], query.text, "VECTOR HASH FOR GROUP BY");
    }
}
END_TEST

START_TEST(sums_beyond_the_range_of_reals_follow_row_order)
{
    create_table("huge(k INTEGER, r REAL)", true);
    run_on_both("INSERT INTO huge SELECT value / 600, CASE WHEN value = 0 THEN -9e999 WHEN value < "
                "600 OR value % 2 THEN 1e308 ELSE -1e308 END FROM generate_series(0, 999)");
    check_plan(sides[TYPED], "SELECT k, total(r) FROM huge GROUP BY 1", "VECTOR HASH FOR GROUP BY");
    check_plan(sides[TYPED], "SELECT sum(r) FROM huge WHERE k = 1", "VECTOR AGGREGATE");
}
END_TEST

START_TEST(decimal_sums_are_exact_beyond_64_and_128_bits)
{
    create_table("money(k INTEGER, small DECIMAL(18, 2), large DECIMAL(60, 3), free DECIMAL)",
                 true);
    for (unsigned part = 0; part < 3; part++)
        run_on_both("INSERT INTO money SELECT value % 40, iif(value % 40 = 3, '-', '') || "
                    "'9999999999999999.' || (value % 90 + 10), "
                    "iif(value % 5, value, repeat('9', 50)) || '.125', "
                    "'-7.' || substr('3141592653589793238462', 1, value % 22 + 1) "
                    "FROM generate_series(1, 1100)");
    check_plan(sides[TYPED], "SELECT sum(small), sum(large), sum(free), avg(small) FROM money",
               "VECTOR AGGREGATE");
    check_plan(sides[TYPED], "SELECT k, sum(small), sum(large), sum(free), sum(DISTINCT small) "
                             "FROM money GROUP BY k", "VECTOR HASH FOR GROUP BY");
}
END_TEST

START_TEST(a_typed_query_reads_union_all_as_vectors)
{
    fill_log(8000);
    check_plan(sides[TYPED],
               "SELECT who, sum(n), first(n) FROM (SELECT who, cost AS n FROM log UNION ALL VALUES "
               "(3, 4) UNION ALL SELECT who, count(*) FROM log GROUP BY 1) GROUP BY 1",
               "VECTOR HASH FOR GROUP BY");
    check_plan(sides[TYPED], "SELECT id FROM log UNION ALL SELECT who FROM log LIMIT 8100",
               "VECTOR SCAN");
}
END_TEST

START_TEST(aggregate_errors_are_those_of_row_tables)
{
    static const char *const queries[] = {
        "SELECT who, median(path) FROM log GROUP BY 1", "SELECT percentile(id, 101) FROM log",
        "SELECT quantile_cont(id, id / 1000.0) FROM log", "SELECT stddev(path) FROM log",
        "SELECT stddev(id * 1e300) FROM log",
        "SELECT id % 2, sum(9223372036854775807 - id) FROM log GROUP BY 1",
        "SELECT who FROM log UNION SELECT json(path) FROM log"};

    fill_log(400);
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) check_error(queries[i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_group");
    TCase *random = tcase_create("random"), *sql = tcase_create("sql");
    TCase *parts = tcase_create("parts");
    TCase *const cases[] = {random, sql, parts};

    tcase_add_test(random, random_groups_and_sets_agree_with_row_tables);
    tcase_add_test(sql, large_groups_and_sets_agree_in_memory_and_spilled);
    tcase_add_test(sql, grouping_sets_have_their_totals_also_without_rows);
    tcase_add_test(sql, quantiles_of_many_values_are_exact);
    tcase_add_test(sql, statistics_agree_and_constants_have_no_variance);
    tcase_add_test(sql, sums_beyond_the_range_of_reals_follow_row_order);
    tcase_add_test(sql, decimal_sums_are_exact_beyond_64_and_128_bits);
    tcase_add_test(sql, a_typed_query_reads_union_all_as_vectors);
    tcase_add_test(sql, aggregate_errors_are_those_of_row_tables);
    tcase_add_test(parts, a_partition_over_the_budget_is_read_in_parts);
    for (size_t i = 0; i < sizeof cases / sizeof(TCase *); i++) {
        tcase_set_timeout(cases[i], 600);
        tcase_add_checked_fixture(cases[i], open_sides, close_sides);
        suite_add_tcase(suite, cases[i]);
    }
    return suite_run(suite);
}
