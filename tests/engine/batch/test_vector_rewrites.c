/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_rewrites.c: FULL, RIGHT and ASOF joins, filtered CTEs, derived grouping sets and
 * joins that use both engines must give the rows of row tables, which use no such rewrite.
 */
#include <sdb/module.h>
#include <stdlib.h>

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

/* ---- joins of both engines ---------------------------------------------------------------- */

static sdb_status third(sdb_call *call)
{
    sdb_give_int(call, sdb_arg_int(call, 0) / 3);
    return SDB_OK;
}

/* The module `lookup` has a row for each key that it is asked for, and cannot list them. */
struct lookup_cursor {
    int64_t key;
    bool has_row;
};

static sdb_status lookup_open(void *context, sdb_vtab_info *info, void **out_table)
{
    *out_table = context;
    return sdb_vtab_declare(info, "CREATE TABLE x(id INTEGER, k INTEGER)");
}

static sdb_status lookup_plan(void *table, sdb_call *call, sdb_scan_plan *plan)
{
    (void)table;
    (void)call;
    plan->rows = plan->cost = 1000;
    for (sdb_term *t = plan->terms; t < plan->terms + plan->term_count && !plan->number; t++) {
        if (t->column || t->op != SDB_TERM_EQ || !t->usable) continue;
        t->arg = 1;
        plan->rows = plan->cost = plan->number = 1;
    }
    return SDB_OK;
}

static sdb_status lookup_start(void *table, sdb_call *call, int number, const char *text,
                               void **cursor)
{
    (void)table;
    (void)text;
    if (!number) return sdb_call_fail(call, SDB_INVALID, "lookup needs a key");
    if (!*cursor) *cursor = malloc(sizeof(struct lookup_cursor));
    if (!*cursor) return SDB_NOMEM;
    *(struct lookup_cursor *)*cursor = (struct lookup_cursor){sdb_arg_int(call, 0), true};
    return SDB_OK;
}

static sdb_status lookup_next(void *cursor)
{
    struct lookup_cursor *c = cursor;
    const bool has_row = c->has_row;

    c->has_row = false;
    return has_row ? SDB_OK : SDB_END;
}

static sdb_status lookup_column(void *cursor, sdb_call *call, unsigned column)
{
    sdb_give_int(call, ((const struct lookup_cursor *)cursor)->key * (column + 1));
    return SDB_OK;
}

/* `f` and `b` are column tables. Every other table has `id` and `k` too, and is stored in rows. */
static void fill_mixed_tables(void)
{
    const sdb_function function = {.size = sizeof function, .name = "third", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = third};

    fill_table("f", 1500, 7);
    fill_table("b", 15, 13);
    run_on_both(
        "CREATE TABLE doc(id INTEGER PRIMARY KEY, k, body TEXT, tags TEXT, e VECTOR(2));"
        "INSERT INTO doc SELECT value, value % 5, 'w' || (value % 4) || ' v' || value, "
        "json_array(value % 3, json_array(value), 'w1'), json_array(value, 1) "
        "FROM generate_series(0, 19);"
        "CREATE INDEX doc_body ON doc USING fulltext(body);"
        "CREATE INDEX doc_e ON doc USING vector(e);"
        "CREATE VIRTUAL TABLE ft USING fts5(id UNINDEXED, k UNINDEXED, body);"
        "INSERT INTO ft(rowid, id, k, body) SELECT id, id, k, body FROM doc;"
        "CREATE VIRTUAL TABLE box USING rtree(id, k, hi);"
        "INSERT INTO box SELECT value, value * 3, value * 3 + 4 FROM generate_series(0, 5);"
        "CREATE TABLE big(id INTEGER PRIMARY KEY, k);"
        "INSERT INTO big SELECT value, value % 11 FROM generate_series(1, 10500);"
        "CREATE TABLE keyed(id INTEGER PRIMARY KEY, k) WITHOUT ROWID;"
        "INSERT INTO keyed SELECT id, k FROM doc WHERE id % 3;"
        "CREATE TEMP TABLE passing AS SELECT id, k FROM doc WHERE id > 4;"
        "ATTACH ':memory:' AS other; CREATE TABLE other.far AS SELECT id, k FROM doc");
    for (int i = 0; i < 2; i++) OK(sdb_sql_define(sides[i], &function));
    seed = suite_seed("mixed joins", 1);
}

/* In a template, @ is the alias of the new source, and # that of an earlier one. */
static void put_template(const char *text, unsigned alias)
{
    const unsigned earlier = (unsigned)random_below(&seed, alias ? alias : 1);

    for (; *text; text++)
        if (*text == '@' || *text == '#')
            put("s%u", *text == '@' ? alias : earlier);
        else
            put("%c", *text);
}

static void put_mixed_join(unsigned count)
{
    static const char *const firsts[] = {"f", "f", "f", "f", "doc", "(SELECT * FROM f LIMIT 900)"};
    static const char *const joins[] = {"", "", "", "", "", "", "LEFT", "LEFT", "CROSS", "RIGHT",
                                        "FULL"};
    static const char *const independent[] = {
        "f @ ON @.id = #.id + 1", "b @ ON @.id = #.k", "doc @ ON @.id = #.k",
        "doc @ ON @.id = #.k AND @.body MATCH 'w1'", "ft('w2 OR w3') @ ON @.rowid = #.k",
        "ft @ ON @.id = #.k AND @.body MATCH 'w' || ifnull(#.k & 3, 0)",
        "doc @ ON @.id = #.k AND (@.body MATCH 'w0' OR #.id < 9)", "box @ ON @.id = #.k",
        "box @ ON @.k <= #.k AND @.hi >= #.k", "big @ ON @.id = #.id * 7", "big @ ON @.id = #.k",
        "keyed @ ON @.id = #.k", "passing @ ON @.id = third(#.k)", "far @ ON @.id = #.k AND @.k",
        "b @ ON @.id = #.k AND #.id = #.id + random() * 0",
        "b @ ON @.id = json_extract('[' || #.k || ']', '$[0]') AND @.k <> #.id",
        "n @ ON @.id = #.k"};
    static const char *const dependent[] = {
        "LATERAL (SELECT value AS id, key AS k FROM json_each(json_array(#.k, 2))) @ ON @.id > 1",
        "LATERAL (SELECT count(*) AS id, max(k) AS k FROM b WHERE b.id < #.k) @ ON 1",
        "LATERAL (SELECT id, k FROM keyed WHERE id > #.k ORDER BY id LIMIT 1) @ ON 1"};

    put(" FROM %s s0", PICK(firsts));
    for (unsigned i = 1; i < count; i++) {
        const char *join = PICK(joins);

        put(" %s JOIN ", join);
        put_template(*join == 'R' || *join == 'F' || random_below(&seed, 4) ? PICK(independent)
                                                                            : PICK(dependent), i);
    }
}

static void put_mixed_query(void)
{
    static const char *const filters[] = {
        "1", "#.id % 3 = 1", "#.id % 5 = 1 AND #.k % 2 = 0", "#.k IS NULL OR @.id > 3",
        "#.k IN (SELECT doc.k FROM f JOIN doc ON doc.id = f.k WHERE f.id % 9 = 0)",
        "EXISTS (SELECT 1 FROM b WHERE b.k = #.k)", "third(#.id) <> @.k",
        "#.id % 7 < (SELECT count(*) % 9 FROM f WHERE f.k = @.k)",
        "#.id % 50 = 0 AND (SELECT count(*) FROM f WHERE f.k % 7 <> #.k) > 1300"};
    const unsigned count = 2 + (unsigned)random_below(&seed, 3);
    const bool is_grouped = random_below(&seed, 3) != 0;

    query.size = 0;
    put("WITH RECURSIVE n(id, k) AS (SELECT 1, 3 UNION ALL SELECT id + 1, k + 2 FROM n "
        "WHERE id < 9) SELECT ");
    put_template(is_grouped ? "#.k + 0, count(*), count(@.id), " : "#.k + 0, @.id + 0, ",
                 count - 1);
    put_template(is_grouped ? "total(#.id)" : "#.id + 0", count);
    put_mixed_join(count);
    put(" WHERE (");
    put_template(PICK(filters), count - 1);
    put(is_grouped ? ") GROUP BY 1" : ") ORDER BY 1, 2, 3");
    if (!random_below(&seed, 4)) put(" LIMIT 7");
}

START_TEST(mixed_joins_agree_with_row_tables)
{
    const unsigned count = suite_counts(25, 120, 3000);
    unsigned pipelines = 0, row_joins = 0;

    fill_mixed_tables();
    for (unsigned i = 0; i < count; i++) {
        const char *plan;

        put_mixed_query();
        ck_assert(agrees(sides[TYPED], query.text));
        plan = plan_of(sides[TYPED], "QUERY PLAN", query.text);
        pipelines += strstr(plan, "(vector pipeline)") != NULL;
        row_joins += strstr(plan, "(row join)") != NULL;
    }
    ck_assert(count < 100 || (pipelines && row_joins));
}
END_TEST

static void check_plan(const char *text, const char *line)
{
    const char *plan = plan_of(sides[TYPED], "QUERY PLAN", text);

    ck_assert_msg(strstr(plan, line), "%s\n%s", text, plan);
}

START_TEST(an_obstacle_excludes_only_its_source)
{
#define F_DOC " FROM f JOIN doc ON doc.id = f.k "
    static const char *const cases[][2] = {
        {"SELECT body, sum(t)" F_DOC "GROUP BY doc.id", "VECTOR HASH JOIN, HASH"},
        {"SELECT body, sum(t)" F_DOC "WHERE body MATCH 'w1' GROUP BY f.k",
         "VECTOR HASH JOIN, HASH"},
        {"SELECT highlight(ft, 2, '<', '>'), rank FROM f JOIN ft ON ft.rowid = f.k "
         "WHERE ft = (SELECT 'w1') ORDER BY f.rowid", "VECTOR HASH JOIN"},
        {"SELECT json_array(j.value)" F_DOC ", json_each(tags) j ORDER BY f.id, j.key, 1",
         "(row join)"},
        {"SELECT j.value, count(*)" F_DOC ", json_each(json_array(f.t)) j WHERE f.id % 9 = 0 "
         "GROUP BY 1", "ROW BY ROW JOIN OF j: a LATERAL join"},
        {"SELECT sum(big.k) FROM f JOIN big ON big.id = f.id WHERE f.id % 9 = 0",
         "ROW BY ROW JOIN OF big"},
        {"SELECT count(*)" F_DOC "AND doc.k = 1 FULL JOIN keyed ON keyed.id = f.id",
         "ROW BY ROW JOIN OF keyed: a FULL JOIN"},
        {"SELECT (SELECT sum(t) FROM f WHERE f.k % 5 <> doc.k) FROM doc", "VECTOR AGGREGATE"},
        {"SELECT count(*) FROM (SELECT DISTINCT body, t" F_DOC ")", "VECTOR HASH JOIN"},
        {"SELECT s, body, lag(t) OVER (ORDER BY f.rowid)" F_DOC "ORDER BY t, f.rowid",
         "VECTOR HASH JOIN"},
        {"SELECT group_concat(body ORDER BY t, doc.id)" F_DOC, "VECTOR HASH JOIN"},
        {"SELECT doc.id" F_DOC "ORDER BY l2_distance(e, '[1, 1]') LIMIT 3", "USING VECTOR INDEX"}};

    fill_mixed_tables();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_plan(cases[i][0], cases[i][1]);
        ck_assert(agrees(sides[TYPED], cases[i][0]));
    }
    /* No row of `f` reaches this document, but the row join does. */
    run_on_both("UPDATE doc SET tags = '[' WHERE id = 4");
    ck_assert(agrees(sides[TYPED], "SELECT count(*)" F_DOC "CROSS JOIN json_each(tags)"));
    /* After a first row, there is no second plan. */
    ck_assert(agrees(sides[TYPED], "SELECT 1 UNION ALL SELECT count(*)" F_DOC
                                   "CROSS JOIN json_each(tags)"));
    ck_assert(agrees(sides[TYPED], "SELECT iif(id < 900, 0, (SELECT count(*)" F_DOC
                                   "CROSS JOIN json_each(tags))) FROM big WHERE id <= 900"));
    query.size = 0;
    put("SELECT count(*) FROM f");
    for (unsigned i = 0; i < 34; i++) put(" JOIN b b%u ON b%u.id = f.k", i, i);
    check_plan(query.text, "a join of more than 32 tables");
    check_plan(query.text, "(vector pipeline)");
    ck_assert(agrees(sides[TYPED], query.text));
}
END_TEST

START_TEST(no_pipeline_fails_where_there_is_no_second_plan)
{
#define TAG_COUNT "SELECT count(*) AS n" F_DOC "CROSS JOIN json_each(tags)"
    fill_mixed_tables();
    run_on_both("UPDATE doc SET tags = '[' WHERE id = 4"); /* which no row of `f` reaches */
    run_on_both("CREATE TABLE copied AS " TAG_COUNT);
    run_on_both("CREATE MATERIALIZED VIEW stored REFRESH ON DEMAND AS " TAG_COUNT);
    ck_assert(agrees(sides[TYPED], "SELECT * FROM copied, stored"));
    ck_assert(agrees(sides[TYPED], "WITH c AS MATERIALIZED (" TAG_COUNT ") SELECT "
                                   "iif(id < 900, 0, (SELECT n FROM c)) FROM big WHERE id <= 900"));
}
END_TEST

START_TEST(a_constant_list_is_sorted_once_in_either_engine)
{
    static const char *const tests[] = {"k = ANY(l)", "k <> ALL(l)", "list_contains(l, k)"};
    static const char *const lists[] = {"NULL", "'[]'", "'[null]'", "'[22, 3, 1, 3, 9]'",
                                        "'[9, null, 1]'", "to_json((SELECT list(id * 2) FROM f))"};
    /* The last two hide the test from the planner, so that the list is walked. */
    static const char *const forms[] = {"id = 5 OR ", "NOT ", "id = 5 OR +", "NOT +"};
    char answers[2][100];

    fill_table("f", 60, 7);
    for (size_t i = 0; i < 3 * sizeof lists / sizeof *lists; i++) {
        for (size_t k = 0; k < 4; k++) {
            const char *test = tests[i % 3], *list = strstr(test, "(l") + 1;

            query.size = 0;
            put("SELECT count(*), sum(id) FROM f WHERE %s(%.*s%s::INT[]%s)", forms[k],
                (int)(list - test), test, lists[i / 3], list + 1);
            if (k >= 2) {
                ck_assert_str_eq(sql_rows(sides[ROWS_ONLY], query.text), answers[k - 2]);
                continue;
            }
            /* The subquery that sorts is shown only if it holds another. */
            for (int side = 0; side < 2 && strstr(lists[i / 3], "SELECT"); side++) {
                const char *first = strstr(plan_of(sides[side], "", query.text), "SCALAR");

                ck_assert_msg(first && strstr(first + 1, "SCALAR"), "%s", query.text);
            }
            ck_assert(agrees(sides[TYPED], query.text));
            (void)snprintf(answers[k], sizeof *answers, "%s", sql_rows(sides[TYPED], query.text));
        }
    }
}
END_TEST

START_TEST(a_module_gets_the_terms_that_it_needs)
{
    static const char *const cases[][2] = {
        {"SELECT sum(l.k) FROM f CROSS JOIN lookup l ON l.id = f.k WHERE f.id % 9 = 0",
         "ROW BY ROW JOIN OF l: a join condition searches"},
        {"SELECT sum(l.k)" F_DOC "CROSS JOIN lookup l ON l.id = doc.k + random() * 0",
         "(row join)"},
        {"SELECT sum(t) FROM lookup l JOIN f ON f.k = l.k WHERE l.id IN (SELECT k FROM doc)",
         "VECTOR HASH JOIN"}};
    const sdb_module module = {.size = sizeof module, .name = "lookup", .open = lookup_open,
                               .flags = SDB_MODULE_EPONYMOUS_ONLY, .plan = lookup_plan,
                               .start = lookup_start, .next = lookup_next,
                               .column = lookup_column, .close_cursor = free};

    fill_mixed_tables();
    for (int i = 0; i < 2; i++) OK(sdb_module_register(sides[i], &module));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_plan(cases[i][0], cases[i][1]);
        ck_assert(agrees(sides[TYPED], cases[i][0]));
    }
}
END_TEST

START_TEST(correlated_subqueries_search_groups)
{
    static const char *const forms[] = {
        "SELECT id, (SELECT count(*) + total(t) FROM f WHERE %s) FROM doc",
        "SELECT id, (SELECT max(f.id) || min(b.id) FROM f JOIN b ON b.t < f.t WHERE %s) FROM doc",
        "SELECT id, x.* FROM doc, LATERAL (SELECT count(t), avg(t) FROM f WHERE %s) x",
        "SELECT id, (SELECT sum(t) FROM f WHERE %s AND t % 2 UNION SELECT 1 LIMIT 1) FROM doc",
        "SELECT id FROM doc WHERE id < (SELECT avg(t) FROM f WHERE %s) ORDER BY 1"};
    static const char *const keys[] = {"f.k = doc.id", "doc.id + 9 = f.k AND f.id % 5 = doc.k",
                                       "f.m = doc.id", "f.s = char(90 + doc.id)"};
    /* These compare other values than they would group, or need the outer row in a group. */
    static const char *const others[] = {"f.m = doc.id || ''", "f.k = doc.id AND f.id > doc.k",
                                         "char(90 + doc.id) COLLATE BINARY = f.s"};

    fill_mixed_tables();
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        for (size_t k = 0; k < 7; k++) {
            const char *key = k < 4 ? keys[k] : others[k - 4], *at = strstr(forms[i], "%s");

            query.size = 0;
            put("%.*s%s%s", (int)(at - forms[i]), forms[i], key, at + 2);
            if (!k) check_plan(query.text, "CO-ROUTINE (groups)");
            ck_assert(agrees(sides[TYPED], query.text));
        }
    }
    /* No row asks for the group whose sum overflows. */
    run_on_both("UPDATE f SET m = iif(k = 22, 9223372036854775807, 1)");
    ck_assert(agrees(sides[TYPED], "SELECT (SELECT sum(m) FROM f WHERE k = doc.id) FROM doc"));
    ck_assert(agrees(sides[TYPED], "SELECT 1 UNION ALL SELECT (SELECT sum(m) FROM f "
                                   "WHERE k = doc.id) FROM doc"));
#define LATE(result) "SELECT iif(id < 900, 0, (SELECT " result " FROM f WHERE k = big.k)) " \
                     "FROM big WHERE id < 920"
    check_plan(LATE("sum(m)"), "CO-ROUTINE (groups)");
    ck_assert(agrees(sides[TYPED], LATE("sum(m)")));
    ck_assert(agrees(sides[TYPED], LATE("max(abs(-m - 1))")));
    run_on_both("CREATE TABLE late(n); INSERT INTO late " LATE("sum(m)"));
    ck_assert_int_eq(sdb_sql_exec(sides[TYPED], "SELECT (SELECT sum(m) FROM f WHERE k = big.id) "
                                                "FROM big", NULL, NULL), SDB_LIMIT);
}
END_TEST

START_TEST(a_join_whose_row_order_shows_is_vectorized)
{
    static const char *const queries[] = {
        "SELECT body" F_DOC, "SELECT DISTINCT body" F_DOC,
        "SELECT s, count(*)" F_DOC "GROUP BY body",
        "SELECT group_concat(f.id)" F_DOC "GROUP BY body ORDER BY 1",
        "SELECT row_number() OVER (PARTITION BY body), f.id" F_DOC "ORDER BY 2",
        "SELECT f.id" F_DOC "ORDER BY body", "SELECT s" F_DOC "ORDER BY s",
        "SELECT s, count(*)" F_DOC "GROUP BY s", "SELECT max(s)" F_DOC,
        "SELECT group_concat(f.id ORDER BY body)" F_DOC,
        "SELECT sum(id * n) FROM (SELECT f.id, row_number() OVER (ORDER BY t) n" F_DOC ")",
        "SELECT sum(id) FROM (SELECT f.id" F_DOC "LIMIT 9)"};

    fill_mixed_tables();
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        check_plan(queries[i], "VECTOR HASH JOIN");
}
END_TEST

START_TEST(pipelines_in_writes_see_the_earlier_writes)
{
    static const char *const writes[] = {
        "INSERT INTO passing VALUES (1, 1), (2, 2), (3, 3)",
        "UPDATE f SET t = (SELECT total(g.t) FROM f g WHERE g.k % 5 <> f.k) WHERE id % 300 = 0",
        "DELETE FROM f WHERE id IN (SELECT f.id + 1" F_DOC "WHERE doc.k % 2)",
        "INSERT INTO f(id, k) SELECT f.id, j.key" F_DOC ", json_each(tags) j ORDER BY 1, 2"};

    fill_mixed_tables();
    run_on_both("CREATE TEMP TRIGGER adds AFTER INSERT ON passing BEGIN INSERT INTO f(id, k, t) "
                "SELECT -new.id, k, total(t) FROM f WHERE id % 3 <> new.k GROUP BY k; END");
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        check_plan(writes[i], "VECTOR SCAN");
        run_on_both(writes[i]);
        ck_assert(agrees(sides[TYPED], "SELECT id, k, t FROM f ORDER BY 1, 2, 3"));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_rewrites");
    TCase *cases = tcase_create("all"), *mixed = tcase_create("mixed");

    tcase_add_test(cases, outer_joins_agree_with_row_tables);
    tcase_add_test(cases, asof_joins_agree_with_row_tables);
    tcase_add_test(cases, shared_cte_is_filtered_by_all_its_uses);
    tcase_add_test(cases, derived_grouping_sets_agree_with_row_tables);
    tcase_add_test(cases, grouping_sets_with_long_keys_spill);
    tcase_add_test(cases, joins_do_not_evaluate_rows_that_nothing_needs);
    tcase_add_test(mixed, mixed_joins_agree_with_row_tables);
    tcase_add_test(mixed, an_obstacle_excludes_only_its_source);
    tcase_add_test(mixed, no_pipeline_fails_where_there_is_no_second_plan);
    tcase_add_test(mixed, a_constant_list_is_sorted_once_in_either_engine);
    tcase_add_test(mixed, a_module_gets_the_terms_that_it_needs);
    tcase_add_test(mixed, correlated_subqueries_search_groups);
    tcase_add_test(mixed, a_join_whose_row_order_shows_is_vectorized);
    tcase_add_test(mixed, pipelines_in_writes_see_the_earlier_writes);
    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_sides, close_sides);
    suite_add_tcase(suite, cases);
    tcase_set_timeout(mixed, 600);
    tcase_add_checked_fixture(mixed, open_sides, close_sides);
    suite_add_tcase(suite, mixed);
    add_json_cases(suite);
    return kv_main(suite);
}
