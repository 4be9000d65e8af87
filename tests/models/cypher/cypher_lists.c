/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_lists.c: the work and the results of queries that read or build long lists. */
#include "tests/models/cypher/cypher_fixture.h"
#include "tests/models/work_count.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

static sdb_db *db;
static sdb_sql *sql;

static void open_counted(void) { work_open(&db, &sql); }
static void close_counted(void) { work_close(db, sql); }

/* An initial value and a step. The first LINEAR_STEPS must take linear work. */
enum { LINEAR_STEPS = 7 };
static const char *const reductions[][2] = {
    {"[]", "[x, toString(x)] + a + [[x]]"},
    {"''", "x + a + CASE a WHEN '' THEN '' ELSE ',' END"},
    {"[]", "CASE WHEN x / 2 IN a THEN a ELSE a + x / 2 END"},
    {"[0]", "a + (last(a) + size(a))"},
    {"{n: 0, all: []}", "{all: a.all + a.n, n: size(a.all)}"},
    {"[[], []]", "CASE x % 3 WHEN 0 THEN a WHEN 1 THEN [a[0] + x, a[1]] ELSE [a[0], x + a[1]] END"},
    {"[]", "CASE WHEN x % 2 = 0 THEN a ELSE 0 + a END + x"},
    {"{p: [], q: []}", "{p: a.p + x, q: a.p}"},
    {"{p: [], q: ['a']}", "{p: a.q + x, q: a.p + size([y IN a.p WHERE y > 5])}"},
    {"{p: []}", "{p: a.p + size(keys(a))}"},
    {"{p: []}", "{p: a.p + COUNT { UNWIND a.p AS y RETURN y }}"},
    {"''", "a + CASE x WHEN 90 THEN [x] ELSE x END"},
    {"[]", "CASE WHEN x % 40 = 0 THEN a + a ELSE a + x END"},
};

/* Clauses that get l = [1, n], and must give n rows. */
static const char *const readers[] = {
    "UNWIND l AS x WITH l, x ORDER BY -x WHERE l[x - 1] = x",
    "UNWIND l AS x WITH l, x, count(*) AS k WHERE l[x - k] = x",
    "UNWIND l AS x WITH x WHERE -x IN [y IN l | -y]",
    "UNWIND l AS x WITH x WHERE x IN tail(l) + 1 AND reverse(l)[-x] = x",
    "UNWIND l AS x WITH x WHERE x <= reduce(s = 0, y IN l | s + 1) AND size(l[1..]) > 0",
    "UNWIND l AS x WITH x WHERE x IN COLLECT { UNWIND l AS y RETURN y }",
    "WITH {l: l} AS m UNWIND m.l AS x WITH m.l AS k, x WHERE x IN k",
    "UNWIND l AS x CALL (l) { RETURN l AS k } WITH x WHERE k = l",
    "WITH {l: l} AS m UNWIND m.l AS x WITH m, max(m.l) AS k UNWIND k AS y",
    "CREATE (n {l: l, k: 1}) WITH n UNWIND n.l AS x CREATE ({v: n.l[x - n.k]})",
    "UNWIND l AS x WITH x WHERE any(y IN l WHERE y = x) AND none(y IN l WHERE -x = y)",
    "UNWIND [x IN l WHERE x IN range(1, size(l))] AS y",
    "UNWIND l AS x WITH l, x ORDER BY l, -x",
    ("FOREACH (x IN l | CREATE (:Joined {k: x, size: size(l)})) WITH l UNWIND l AS x "
     "MATCH (n:Joined {k: x * 1.0}) WHERE n.size = size(l)"),
    "UNWIND [l + 2, l + 1] AS k UNWIND l AS x WITH k, x ORDER BY k DESC WHERE last(k) = 1",
    "UNWIND l AS x WITH x WHERE size(l[..x]) = last(l[..x]) AND head(l[x - 1..]) = l[..x][-1]",
    "UNWIND l AS x WITH x WHERE x IN l[..x] AND NOT x IN l[x..] AND NOT x IN l[..x - 1]",
    ("WITH l, l + [null] + l + [null] + l AS k UNWIND l AS x "
     "WITH x WHERE x IN k[x..-size(l)] AND NOT x IN k[size(l) + 1..size(l) + x]"),
    "CREATE (n) FOREACH (x IN l | SET n.l = coalesce(n.l, []) + x) WITH n UNWIND n.l AS y",
    ("CREATE ()-[r:R {l: []}]->() WITH r, l UNWIND l + l AS x SET r.l = CASE WHEN x IN r.l "
     "THEN r.l ELSE [x] + r.l END WITH DISTINCT r UNWIND r.l AS y"),
    ("CREATE (n {l: l, k: 0}) WITH n UNWIND n.l AS x SET n.k = n.l[n.k], n += {j: x} "
     "WITH n WHERE n.k = size(n.l) AND n.j = n.k"),
    ("CREATE (n {l: l}) WITH n UNWIND n.l AS x CREATE (m) SET m.v = n.l[x - 1] "
     "WITH m, x WHERE m.v = x AND x IN n.l"),
    "CREATE (n) WITH n, l UNWIND l AS x SET n.l = l",
    "CREATE (n:M {l: l}) WITH n UNWIND n.l AS x SET n:L, n.k = x REMOVE n:M",
    "CREATE (n {l: l, t: 1}) WITH n, l UNWIND l AS x REMOVE n.t",
    "CREATE (n) FOREACH (x IN l | SET n['k' + x] = x) WITH n UNWIND keys(n) AS k",
    ("CREATE ()-[r:R {l: l}]->() FOREACH (x IN l | SET r['k' + x] = x) "
     "FOREACH (x IN l | SET r['k' + x] = null) WITH r WHERE keys(r) = ['l'] UNWIND r.l AS y"),
    "CREATE (n {l: l}) WITH n, l UNWIND l AS x SET n += {a: x, b: CASE x % 2 WHEN 0 THEN x END}",
    "CREATE (n {l: l}) FOREACH (x IN l | SET n.t = x REMOVE n.t) WITH l UNWIND l AS y",
    ("CREATE (n)-[r:R]->() FOREACH (x IN l | SET n['k' + x] = 'v' + x, r['k' + x] = x) "
     "WITH n, r UNWIND keys(n) AS k WITH n, r, k WHERE n[k] = 'v' + r[k]"),
    ("CREATE (n) FOREACH (x IN l | SET n['k' + x] = x) FOREACH (k IN keys(n) | SET n[k] = -n[k]) "
     "WITH n UNWIND [k IN keys(n) WHERE k = 'k' + -n[k]] AS y"),
    ("CREATE (n) FOREACH (x IN l | SET n['k' + x % 2] = coalesce(n['k' + x % 2], []) + x) "
     "WITH n UNWIND n.k0 + n.k1 AS y"),
    ("CREATE (n {l: []}) FOREACH (x IN l | SET n += {l: n.l + x, k: size(n.l)}) "
     "WITH n WHERE n.k = size(n.l) - 1 UNWIND n.l AS y"),
};

/* Inside head(), a step is evaluated as a whole. */
START_TEST(growth_in_place_gives_the_result_of_copying)
{
    const char *initial = reductions[_i][0], *step = reductions[_i][1];
    char query[600];

    (void)snprintf(query, sizeof query, "WITH range(1, 150) AS l UNWIND [reduce(a = %s, x IN l | "
                   "%s), reduce(a = %s, x IN l | head([%s]))] AS r RETURN count(r), "
                   "count(DISTINCT r)", initial, step, initial, step);
    RETURNS(query, "2|1");
}
END_TEST

static void check_linear(const char *clauses)
{
    struct work work[2];
    char query[600];

    for (int i = 0; i < 2; i++) {
        const char *n = i ? "20000" : "2000";

        (void)snprintf(query, sizeof query, "WITH range(1, %s) AS l %s RETURN count(*)", n,
                       clauses);
        (void)work_take();
        RETURNS(query, n);
        work[i] = work_take();
    }
    work_check_tenfold(work, clauses);
}

START_TEST(reduce_takes_linear_work)
{
    char clauses[400];

    (void)snprintf(clauses, sizeof clauses, "WHERE reduce(a = %s, x IN l | %s) IS NOT NULL "
                   "UNWIND l AS y", reductions[_i][0], reductions[_i][1]);
    check_linear(clauses);
}
END_TEST

START_TEST(a_list_is_not_read_for_each_row) { check_linear(readers[_i]); }
END_TEST

START_TEST(labels_and_indexed_properties_change_without_copying_a_list)
{
    RUN("CREATE INDEX FOR (n:N) ON (n.u)");
    check_linear("CREATE (n:N {l: l}) FOREACH (x IN l | SET n.u = x) "
                 "WITH l MATCH (m:N {u: size(l)}) UNWIND m.l AS y");
    check_linear("CREATE (n {l: l}) WITH n, l UNWIND l AS x CALL (n) { SET n:L REMOVE n:L } "
                 "WITH DISTINCT n UNWIND n.l AS y");
}
END_TEST

START_TEST(a_join_on_a_property_sees_writes_and_keeps_its_guards)
{
    RUN("UNWIND range(1, 9) AS k CREATE (:A {k: k})");
    RETURNS("UNWIND [1, 1, 1, 1, 1, 0] AS x MATCH (n:A) WHERE n.z = 1 AND n.k = 1 / x "
            "RETURN count(*)", "0");
    RETURNS("UNWIND range(9, 20) AS x CALL (x) { MATCH (n:A {k: x}) CREATE (:A {k: x + 1}) } "
            "WITH DISTINCT 1 AS one MATCH (n:A) RETURN max(n.k)", "21");
}
END_TEST

START_TEST(a_failed_statement_restores_buffered_properties)
{
    RUN("CREATE INDEX FOR (n:N) ON (n.u)");
    DO("BEGIN");
    RUN("CREATE (:N {l: range(1, 600), u: 0})");
    ck_assert(strstr(cypher_rows(sql, "MATCH (n) UNWIND range(1, 30) AS i SET n.u = 99 / (30 - i)"),
                     "zero"));
    DO("COMMIT");
    RETURNS("MATCH (n:N {u: 0}) WHERE n.l = range(1, 600) RETURN count(*)", "1");
}
END_TEST

/* The records exceed the cache in number and in size. */
START_TEST(decoded_records_follow_changes_and_evictions)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;

    options.memory_bytes = 2 << 20;
    sdb_sql_close(sql);
    ck_assert_int_eq(sdb_sql_open(db, &options, &sql), SDB_OK);
    RUN("UNWIND range(1, 20) AS i CREATE (n) "
        "FOREACH (x IN range(1, 500) | SET n['k' + x] = 'k' + x + id(n))");
#define READ_ALL "MATCH (n) WHERE all(k IN keys(n) WHERE n[k] = k + id(n)) "
    ck_assert(strstr(cypher_rows(sql, READ_ALL "WITH last(collect(n)) AS m DELETE m RETURN m.k1"),
                     "deleted"));
    RETURNS(READ_ALL "SET n.k1 = 1 RETURN sum(n.k1)", "20");
}
END_TEST

static void expect_after_1000_rows(sdb_stmt *reader, int64_t expected)
{
    for (int i = 0; i < 1000; i++) ck_assert_int_eq(sdb_stmt_step(reader), SDB_OK);
    ck_assert_int_eq(sdb_stmt_int(reader, 0), expected);
}

START_TEST(decoded_records_follow_other_statements)
{
    sdb_stmt *reader;

    RUN("CREATE ({l: range(1, 600), v: 0})");
    DO("BEGIN");
    ck_assert_int_eq(sdb_cypher_prepare(sql, NULL, "MATCH (n) UNWIND range(1, 4000) AS i "
                                        "RETURN n.v", SDB_SQL_WHOLE, &reader, NULL), SDB_OK);
    expect_after_1000_rows(reader, 0);
    RUN("MATCH (n) SET n.v = 1");
    expect_after_1000_rows(reader, 1);
    RUN("MATCH (n) SET n.v = 2");
    DO("COMMIT");
    expect_after_1000_rows(reader, 2);
    sdb_stmt_free(reader);
}
END_TEST

START_TEST(a_node_is_deleted_with_the_last_of_many_relationships)
{
    RUN("CREATE CONSTRAINT FOR (n:H) REQUIRE n.k IS UNIQUE");
    RUN("CREATE (n:H {k: 1}) FOREACH (x IN range(1, 300) | CREATE (n)-[:R]->())");
#define HUB "MATCH (n:H)-[r]->() WITH n, collect(r) AS l "
    ck_assert(strstr(cypher_rows(sql, HUB "FOREACH (r IN l[..9] | DELETE r DELETE n)"),
                     "DeleteConnectedNode"));
    RUN(HUB "FOREACH (x IN [1] | FOREACH (r IN l | DELETE r DELETE n) CREATE (:H {k: 1}))");
    RETURNS("MATCH (n:H) RETURN COUNT { (n)--() }", "0");
}
END_TEST

START_TEST(foreach_runs_its_body_for_one_item_at_a_time)
{
    NESTS_DEEPLY();
    static char query[20000];
    char *end = stpcpy(query, "CREATE (n {v: 0}) ");

    RETURNS("CREATE (a)-[r:R]->(b)-[s:R]->() FOREACH (p IN [[s, b], [r, a]] | DELETE p[0] "
            "DELETE p[1]) WITH 1 AS one MATCH (n) RETURN count(n)", "1");
    RETURNS("CREATE (n {l: []}) FOREACH (x IN [1, 2] | SET n.a = x SET n.l = n.l + n.a) RETURN n.l",
            "[1, 2]");
    check_linear("CREATE (n {l: []}) FOREACH (x IN l | SET n.a = l[x - 1] SET n.l = n.l + n.a) "
                 "WITH n UNWIND n.l AS y");
    for (int i = 0; i < 330; i++) end = stpcpy(end, "FOREACH (x IN [1] | SET n.a=x SET n.v=n.v+1)");
    (void)stpcpy(end, " RETURN n.v");
    RETURNS(query, "330");
}
END_TEST

START_TEST(a_kept_result_follows_its_inputs)
{
    RETURNS("UNWIND [1, 1, 1, 1, 1.0, 'a', 'a', 'a', 'b'] AS k "
            "RETURN collect([y IN range(1, 40) | k][3])",
            "[1, 1, 1, 1, 1.0, 'a', 'a', 'a', 'b']");
    RETURNS("UNWIND range(1, 9) AS i WITH [y IN range(1, 40) | rand()] AS p, "
            "COLLECT { UNWIND range(1, 40) AS y RETURN rand() } AS q "
            "RETURN count(DISTINCT p), count(DISTINCT q)", "9|9");
    RETURNS("CREATE (n {v: 0}) FOREACH (i IN range(1, 9) | "
            "SET n.v = [y IN range(1, 40) | n.v + 1][0]) RETURN n.v", "9");
    RETURNS("CREATE (n {l: range(1, 3000), v: 0}) FOREACH (i IN range(1, 9) | SET n.v = n.v + 1) "
            "RETURN n.v", "9");
    RETURNS("RETURN reduce(a = [], x IN range(1, 50) | a + CASE WHEN x <> 45 THEN x END)", "null");
    RETURNS("CREATE (n {v: 1}) WITH n UNWIND range(1, 6) AS i CALL (n, i) { "
            "FOREACH (j IN CASE i WHEN 6 THEN [1] ELSE [] END | SET n = {}) "
            "RETURN [y IN range(1, 40) | n.v][0] AS v } RETURN count(v)", "5");
}
END_TEST

START_TEST(a_slice_is_read_as_its_copy_is)
{
    RETURNS("WITH [x IN range(0, 119) | CASE x WHEN 9 THEN null WHEN 99 THEN null WHEN 60 THEN "
            "[null] WHEN 3 THEN [1] ELSE x % 70 END] AS l UNWIND range(-130, 130, 10) + [null] "
            "AS i UNWIND [0, 50, 75, 76, 99, 100, 200, -1, null] AS j WITH l, i, j, l[i..j] AS c "
            "UNWIND [0, 5.0, 10, 49, 50, 500, null, [1], [2], 0.0 / 0] AS x WITH i, j, x, ["
            "[x IN c, size(c), head(c), last(c), c[-40], c[40]], [x IN l[i..j], size(l[i..j]), "
            "head(l[i..j]), last(l[i..j]), l[i..j][-40], l[i..j][40]]] AS both UNWIND both AS r "
            "WITH DISTINCT i, j, x, r RETURN count(*)", "2520");
}
END_TEST

/* With the small budget, the cache of pivots fills up during the sort. */
START_TEST(long_lists_sort_as_they_compare)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;

    if (_i) options.memory_bytes = 2 << 20;
    sdb_sql_close(sql);
    ck_assert_int_eq(sdb_sql_open(db, &options, &sql), SDB_OK);
#define LIST_OF(i) "range(1, " i " * 37 % 200) + (" i " % 3 * 100) + range(1, " i " % 4 * 70)"
    RETURNS("UNWIND range(1, 1500) AS i WITH i ORDER BY " LIST_OF("i") ", -i WITH collect(i) AS l "
            "UNWIND range(1, 1499) AS k WITH l[k - 1] AS i, l[k] AS j "
            "WHERE [" LIST_OF("i") ", -i] < [" LIST_OF("j") ", -j] RETURN count(*)", "1499");
}
END_TEST

/* Only a large record is buffered, so the size of `pad` must not change the outcome. */
START_TEST(buffered_properties_act_as_stored_ones)
{
    static const char *const clauses[] = {
        "SET n.l = coalesce(n.l, []) + i", "SET n.l = [size(n.l)] + n.l", "SET n.s = n.s + i",
        "SET n += {s: n.t, t: n.s}", "SET n['s'] = n.t", "SET n.t = left(n.s, 3)", "SET n:L",
        "SET r.l = n.l, n.l = r.l + 0", "SET r.k = r.k + 1", "SET n.k = size(properties(n).l)",
        "SET n.l = n.l + CASE WHEN i % 4 > 0 THEN i END", "SET n.u = i, n.k = n.k + 1",
        "SET n.t = toString(COUNT { MATCH (:N {u: i}) } + COUNT { MATCH (:N {k: i}) })",
        "FOREACH (x IN n.l[..2] | SET n.l = n.l + x)", "SET n.d = date('2020-01-0' + i)",
        "FOREACH (x IN [y IN [4] WHERE y = i] | SET n = {s: n.t, l: [1]}, r = properties(r))",
        "FOREACH (x IN [y IN [4] WHERE y = i] | REMOVE n.s)", "REMOVE n.t, r.l",
        "FOREACH (x IN [y IN [6] WHERE y = i] | DELETE r)",
        "FOREACH (x IN [y IN [6] WHERE y = i] | DETACH DELETE n)",
        "SET n['p' + i] = size(keys(n)), r['p' + i] = i", "SET n['p' + (i - 1)] = null",
        "SET n += {u: i, t: null}, r.k = size(keys(r))", "SET n += {l: null, s: n.p3}",
        "FOREACH (x IN range(i, 24) | SET n['p' + x] = coalesce(n['p' + x], 0) + 1)",
        "SET n.k = COUNT { CALL db.propertyKeys() YIELD propertyKey RETURN 1 }",
        "SET n += {l: n.l + i, m: n.l, s: n.s + size(n.l), u: n.s}",
        "SET n += {l: n.l + 1, l: n.l + 2}", "SET n += {l: n.l + CASE WHEN i < 5 THEN i END, u: i}",
        "SET n['q' + i % 2] = coalesce(n['q' + i % 2], []) + i", "SET n['s'] = n['t'] + i",
        "SET n.s = 's', n[n.s] = n[n.s] + i", "SET n['l'] = n.l + r['k']",
        "FOREACH (x IN [1] | SET n:M REMOVE n:M)",
        "FOREACH (x IN range(1, 5) | SET n.u = x, r.u = x)",
        "SET n.k = size([x IN range(1, 24) WHERE n['p' + x] > 1 OR r['p' + x] > 1])",
        "SET n.l = n.l + CASE i WHEN 5 THEN [{}] ELSE 1 END"};
    unsigned seed = (unsigned)suite_seed("buffered properties", 1);
    char query[700], outcomes[2][1000];

    RUN("CREATE INDEX FOR (n:N) ON (n.u)");
    RUN("CREATE INDEX FOR ()-[r:R]-() ON (r.u)");
    for (unsigned round = 0; round < suite_count(300, 10000); round++) {
        const char *chosen[4];

        for (int i = 0; i < COUNT(chosen); i++) chosen[i] = clauses[rand_r(&seed) % COUNT(clauses)];
        for (int i = 0; i < 2; i++) {
            int size;

            (void)snprintf(query, sizeof query, "WITH range(1, %s) AS pad CREATE (n:N {pad: pad, "
                           "l: [], s: 's', t: 't', k: 0})-[r:R {pad: pad, k: 0}]->() FOREACH "
                           "(i IN range(1, 6) | %s %s %s %s) RETURN 1", i ? "600" : "  1",
                           chosen[0], chosen[1], chosen[2], chosen[3]);
            size = snprintf(outcomes[i], sizeof *outcomes, "%.300s", cypher_rows(sql, query));
            (void)snprintf(outcomes[i] + size, sizeof *outcomes - (size_t)size, "%s",
                           cypher_rows(sql, "MATCH (n:N) OPTIONAL MATCH (n)-[r]->() "
                                            "RETURN n {.*, pad: n.pad[0]}, r {.*, pad: r.pad[0]}"));
            RUN("MATCH (n) DETACH DELETE n");
        }
        ck_assert_msg(!strstr(*outcomes, "Syntax") && strcmp(outcomes[0], outcomes[1]) == 0,
                      "%s: %s, %s", query, outcomes[0], outcomes[1]);
    }
}
END_TEST

START_TEST(a_full_property_buffer_is_flushed)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;

    options.memory_bytes = 2 << 20;
    sdb_sql_close(sql);
    ck_assert_int_eq(sdb_sql_open(db, &options, &sql), SDB_OK);
    RUN("UNWIND range(1, 300) AS i CREATE ({l: range(1, 600)})");
    RUN("MATCH (n) UNWIND range(601, 610) AS x SET n.l = n.l + x");
    RETURNS("MATCH (n) WHERE n.l = range(1, 610) RETURN count(*)", "300");
}
END_TEST

TCase *cypher_lists_case(void)
{
    TCase *cases = tcase_create("lists");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_counted, close_counted);
    tcase_add_loop_test(cases, growth_in_place_gives_the_result_of_copying, 0, COUNT(reductions));
    tcase_add_loop_test(cases, reduce_takes_linear_work, 0, LINEAR_STEPS);
    tcase_add_loop_test(cases, a_list_is_not_read_for_each_row, 0, COUNT(readers));
    tcase_add_test(cases, labels_and_indexed_properties_change_without_copying_a_list);
    tcase_add_test(cases, a_join_on_a_property_sees_writes_and_keeps_its_guards);
    tcase_add_test(cases, a_failed_statement_restores_buffered_properties);
    tcase_add_test(cases, decoded_records_follow_changes_and_evictions);
    tcase_add_test(cases, decoded_records_follow_other_statements);
    tcase_add_test(cases, a_node_is_deleted_with_the_last_of_many_relationships);
    tcase_add_test(cases, foreach_runs_its_body_for_one_item_at_a_time);
    tcase_add_test(cases, a_kept_result_follows_its_inputs);
    tcase_add_test(cases, a_slice_is_read_as_its_copy_is);
    tcase_add_loop_test(cases, long_lists_sort_as_they_compare, 0, 2);
    tcase_add_test(cases, buffered_properties_act_as_stored_ones);
    tcase_add_test(cases, a_full_property_buffer_is_flushed);
    return cases;
}
