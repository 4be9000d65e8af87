/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_rewrites.c: FULL, RIGHT and ASOF joins, filtered CTEs and derived grouping sets must
 * give the rows of row tables, which use none of those rewrites.
 */
#include "tests/engine/batch/vector_sides.h"

/* Keys repeat and may be NULL. Equal values of `m` and `s` have several spellings. */
static void fill_table(const char *name, unsigned rows, unsigned step)
{
    query.size = 0;
    put("%s(id INTEGER, k INTEGER, t REAL, s TEXT COLLATE NOCASE, m)", name);
    create_table(query.text, false);
    query.size = 0;
    put("INSERT INTO %s SELECT i, nullif(n %% 23, 4), iif(i %% 11, n %% 37 / 2.0, NULL), "
        "char(65 + n %% 7 + i %% 2 * 32), CASE i %% 4 WHEN 0 THEN n %% 9 WHEN 1 THEN n %% 9 * 1.0 "
        "WHEN 2 THEN '' || (n %% 9) END FROM (SELECT value AS i, value * %u AS n "
        "FROM generate_series(1, %u))", name, step, rows);
    run_on_both(query.text);
}

static void fill_tables(void)
{
    fill_table("a", 40, 5);
    fill_table("b", 15, 13);
    fill_table("c", 50, 17);
    create_table("none(id INTEGER, k INTEGER, t REAL, s TEXT, m)", false);
    seed = 84;
}

static void check_typed(const char *text, const char *operator)
{
    const char *plan = plan_of(sides[TYPED], "QUERY PLAN", text);

    ck_assert_msg(strstr(plan, operator) && !strstr(plan, "ROW BY ROW SELECT") &&
                      !strstr(plan, "ROW BY ROW FILTER"), "%s\n%s", text, plan);
    ck_assert(agrees(sides[TYPED], text));
}

#define SHARED "WITH w AS (SELECT * FROM c WHERE id %% 3) "

static const char *const sources[] = {
    "a", "b", "c", "none", "w", "w", "(SELECT id, k + 1 AS k, t, s, 5 AS m FROM a WHERE id > 9)",
    "(SELECT min(id) AS id, k, max(t) AS t, 'b' AS s, count(*) AS m FROM c GROUP BY k)",
    "(SELECT * FROM b UNION ALL SELECT -id, k, t, s, m FROM b)"};

START_TEST(outer_joins_agree_with_row_tables)
{
    static const char *const joins[] = {"FULL", "FULL", "RIGHT", "LEFT", ""};
    static const char *const first[] = {
        "ON x.k = y.k", "USING (k)", "ON x.m = y.k AND y.id > 5", "ON x.k IS y.k AND x.id < 20",
        "ON x.s = y.s AND x.t < y.t", "ON x.t BETWEEN y.id AND y.id + 1", "ON 0",
        "ON x.id = y.k OR x.k = y.id"};
    static const char *const second[] = {"z.k = y.k", "z.id = coalesce(x.id, y.id)",
                                         "z.m = x.m AND z.s = y.s", "z.id = 3 AND x.id IS NULL"};
    static const char *const filters[] = {"1", "1", "x.id IS NULL", "y.s = 'B' OR z.k = '5'",
                                          "coalesce(y.k, 3) IN (SELECT k FROM b)"};

    fill_tables();
    for (unsigned i = 0; i < suite_counts(60, 200, 5000); i++) {
        query.size = 0;
        put(SHARED "SELECT %s FROM %s x ", i % 4 ? "x.id, y.id, z.id, *" : "count(*), 0, 0",
            PICK(sources));
        put("%s JOIN %s y %s ", PICK(joins), PICK(sources), PICK(first));
        put("%s JOIN %s z ON %s ", PICK(joins), PICK(sources), PICK(second));
        put("WHERE %s ORDER BY 1, 2, 3", PICK(filters));
        check_typed(query.text, "VECTOR HASH JOIN");
    }
    check_typed("SELECT k, count(a.rowid), sum(count(b.id)) OVER (ORDER BY k) FROM a FULL JOIN b "
                "USING (k) GROUP BY k", "FOR ANTI JOIN");
    check_typed("SELECT count(*), count(a.id) FROM none FULL JOIN a", "VECTOR HASH JOIN");
    ck_assert(agrees(sides[TYPED], "SELECT a.id, b.id, (SELECT count(*) FROM c WHERE c.k = b.k) "
                                   "FROM a FULL JOIN b ON a.id = b.k ORDER BY 1, 2"));
}
END_TEST

START_TEST(asof_joins_agree_with_row_tables)
{
    static const char *const bounds[] = {"x.t >= y.t", "x.t > y.t", "y.t >= x.k", "-x.id < -y.k",
                                         "y.s < x.s", "x.m >= y.t", "x.m <= y.m"};
    static const char *const terms[] = {"1", "x.k = y.k", "x.s = y.s", "x.m = y.m", "y.id % 2",
                                        "x.id > 9", "x.id <> y.id", "(x.id + y.id) % 3"};
    static const char *const filters[] = {"1", "1", "y.id > 7", "y.id IS NULL", "y.id = x.k"};

    fill_tables();
    for (unsigned i = 0; i < suite_counts(60, 200, 5000); i++) {
        const char *right = PICK(sources);

        query.size = 0;
        put(SHARED "SELECT * FROM (SELECT x.id, y.id, y.m FROM %s x ASOF %s JOIN %s y ",
            i % 3 ? "a" : "w", i % 2 ? "LEFT" : "", right);
        put("ON %s AND %s AND %s WHERE %s) ORDER BY 1", PICK(terms), PICK(bounds), PICK(terms),
            PICK(filters));
        if (*right == '(') /* a comparison may have to convert its computed columns */
            ck_assert(agrees(sides[TYPED], query.text));
        else
            check_typed(query.text, "ASOF SEARCH");
    }
    check_typed("SELECT a.id, b.id, c.id FROM a ASOF JOIN b USING (t) ASOF LEFT JOIN c "
                "ON c.s = a.s AND c.k > b.k", "ASOF SEARCH, ASOF SEARCH");
    /* These keys sort in another order than they compare, or have a value without a row. */
    ck_assert(agrees(sides[TYPED], "SELECT a.id, c.id FROM a ASOF JOIN c ON a.k >= c.m"));
    ck_assert(agrees(sides[TYPED], "SELECT a.id, c.id FROM a ASOF JOIN c ON a.k > ifnull(c.k, 2)"));
}
END_TEST

START_TEST(shared_cte_is_filtered_by_all_its_uses)
{
    static const char *const bodies[] = {
        "SELECT k, sum(id) FROM c GROUP BY k", "SELECT k, id FROM c LIMIT 30",
        "SELECT k, id FROM a UNION ALL SELECT k, count(*) FROM c GROUP BY k",
        "SELECT k, rank() OVER (ORDER BY id) FROM c", "SELECT k, sum(id) FROM c GROUP BY ROLLUP(k)",
        "SELECT k, id FROM a EXCEPT SELECT k, id FROM b"};
    static const char *const uses[] = {
        "w x, w y WHERE x.k = 1 AND y.k = 1 + 1", "w x, w y WHERE x.k = 1",
        "w x, w y WHERE x.k IS NULL AND y.n > 30 AND y.k < 9",
        "w x LEFT JOIN w y ON y.k = x.k + 1 WHERE x.k < 9 AND y.k IS NULL",
        "w x LEFT JOIN w y ON y.k = 3 AND x.k = 2 WHERE x.k < 9",
        "w x FULL JOIN w y ON y.k = 3 AND x.k = 2",
        "w x, w y WHERE x.k = 1 AND y.k = 2 AND (SELECT count(*) FROM w) > 12"};
    const char *plan;

    fill_tables();
    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        for (size_t k = 0; k < sizeof uses / sizeof *uses; k++) {
            query.size = 0;
            put("WITH w(k, n) AS (%s) SELECT * FROM %s ORDER BY 1, 2, 3, 4", bodies[i], uses[k]);
            ck_assert(agrees(sides[TYPED], query.text));
        }
    }
    plan = plan_of(sides[TYPED], "ANALYZE", "WITH w AS (SELECT id, count(*) FROM c GROUP BY id) "
                                            "SELECT * FROM w x, w y WHERE x.id < 4 AND y.id > 46");
    ck_assert_msg(strstr(plan, "VECTOR SCAN c (rows=7,"), "%s", plan);
}
END_TEST

/* As the budget falls, sets are derived at the end, in the middle of the input, or never. */
START_TEST(derived_grouping_sets_agree_with_row_tables)
{
    static const char *const sets[] = {
        "ROLLUP(s, m, day)", "CUBE(s, m, k)", "s, m, ROLLUP(l.id)", "s, m, who",
        "GROUPING SETS ((s), (s, who), (m, day), (s), (), (m))"};
    static const char *const budgets[] = {"PRAGMA soft_heap_limit = 200000000",
                                          "PRAGMA soft_heap_limit = 12000000",
                                          "PRAGMA soft_heap_limit = 2000000"};

    fill_tables();
    fill_log(suite_counts(6000, 8000, 100000));
    for (size_t i = 0; i < sizeof budgets / sizeof *budgets; i++) {
        MUST(sdb_sql_exec(sides[TYPED], budgets[i], NULL, NULL));
        for (size_t k = 0; k < sizeof sets / sizeof *sets; k++) {
            query.size = 0;
            put("SELECT s, m, path, count(*), sum(price), avg(l.id) FILTER (WHERE who > 9), "
                "count(cost) FROM log l LEFT JOIN c ON c.id = who %% 60 GROUP BY %s", sets[k]);
            check_typed(query.text, "HASH FOR GROUP BY");
        }
    }
}
END_TEST

START_TEST(grouping_sets_with_long_keys_spill)
{
    fill_log(2000);
    MUST(sdb_sql_exec(sides[TYPED], "PRAGMA soft_heap_limit = 16000000", NULL, NULL));
    ck_assert(agrees(sides[TYPED],
                     "SELECT count(*), sum(length(s)) FROM (SELECT printf('%3000d', id) s, "
                     "count(*) FROM log GROUP BY s, CUBE(id % 2, id % 3, id % 5, id % 7))"));
}
END_TEST

START_TEST(joins_do_not_evaluate_rows_that_nothing_needs)
{
    fill_tables();
    ck_assert(agrees(sides[TYPED],
                     "SELECT v FROM (SELECT value v FROM generate_series(1, 1e15) CROSS JOIN a "
                     "WHERE a.id = 1 LIMIT -1) FULL JOIN b ON v = b.id LIMIT 1"));
    ck_assert(agrees(sides[TYPED], "SELECT a.id FROM a ASOF JOIN b ON a.id >= b.id AND "
                                   "json('{' || b.id) WHERE a.id + 0 < -1"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_rewrites");
    TCase *cases = tcase_create("all");

    tcase_add_test(cases, outer_joins_agree_with_row_tables);
    tcase_add_test(cases, asof_joins_agree_with_row_tables);
    tcase_add_test(cases, shared_cte_is_filtered_by_all_its_uses);
    tcase_add_test(cases, derived_grouping_sets_agree_with_row_tables);
    tcase_add_test(cases, grouping_sets_with_long_keys_spill);
    tcase_add_test(cases, joins_do_not_evaluate_rows_that_nothing_needs);
    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_sides, close_sides);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
