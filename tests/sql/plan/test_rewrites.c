/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_rewrites.c: a query that the planner turns into another one gives what it does where that is
 * not possible, and reads few rows.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

enum { TEXT = 800, READ_MOST = 300 /* rows, of tables with 6000 */ };

#define COUNT(list) (sizeof(list) / sizeof *(list))

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b TEXT NOT NULL, w TEXT COLLATE NOCASE);"
       "INSERT INTO t SELECT value, nullif(value % 100, 7), 'b' || (value * 7 % 6007), "
       "char(65 + value % 2 * 32) FROM generate_series(1, 6000);"
       "CREATE TABLE u(id INTEGER PRIMARY KEY, t INT, x);"
       "INSERT INTO u SELECT value, nullif(value * 2, 12), value % 5 FROM generate_series(1, 6000);"
       "CREATE TABLE none(id INTEGER PRIMARY KEY);"
       "CREATE INDEX by_b ON t(b); CREATE INDEX by_t ON u(t);"
       "CREATE VIEW sorted AS SELECT id, a FROM t ORDER BY b DESC");
}

/* What stands in braces keeps the planner from it, and is only there if it is `walled`. */
static const char *ask(const char *before, const char *query, bool walled)
{
    char text[TEXT], *end = stpcpy(text, before);
    bool within = false;

    for (; *query; query++) {
        if (*query == '{' || *query == '}') within = *query == '{';
        else if (walled || !within) *end++ = *query;
    }
    *end = '\0';
    return sql_rows(sql, text);
}

static void expect_same(const char *query)
{
    char *wanted = strdup(ask("", query, true));

    ck_assert_msg(!strstr(wanted, "SDB_"), "%s: %s", query, wanted);
    ck_assert_msg(strcmp(ask("", query, false), wanted) == 0, "%s", query);
    free(wanted);
}

/* The rows that all scans and searches of a query give. */
static long rows_read(const char *query)
{
    long rows = 0;

    for (const char *at = ask("EXPLAIN ANALYZE ", query, false); (at = strchr(at + 1, 'S'));)
        if (!strncmp(at, "SCAN ", 5) || !strncmp(at, "SEARCH ", 7))
            rows += atol(strstr(at, "rows=") + 5);
    return rows;
}

static const char *const read_little[] = {
    /* a name that is read twice, and is not to be kept */
    ("WITH w AS {/*}NOT{*/} MATERIALIZED (SELECT id, a + 1 n FROM t) "
     "SELECT * FROM w x, w y WHERE x.id = 50 AND y.id = x.n"),
    ("WITH w AS {/*}NOT{*/} MATERIALIZED (SELECT t.id, x FROM t, u WHERE u.t = t.id) "
     "SELECT id, (SELECT id + x FROM w i WHERE i.id = w.id + 2) FROM w WHERE id = 8"),
    ("WITH w AS {/*}NOT{*/} MATERIALIZED (SELECT t, count(*) n FROM u GROUP BY t) "
     "SELECT * FROM w WHERE t = 4 UNION ALL SELECT * FROM w WHERE t = 8"),
    ("WITH v AS {/*}NOT{*/} MATERIALIZED (SELECT * FROM t), w AS NOT MATERIALIZED "
     "(SELECT id, a FROM v) SELECT * FROM w x, w y WHERE x.id = 150 AND y.id = x.a"),
    /* outer joins that are none */
    "SELECT * FROM t LEFT JOIN u ON u.t = t.id WHERE {coalesce(}u.id = 5{, 0)}",
    "SELECT * FROM t LEFT JOIN u ON u.t = t.id WHERE {coalesce(}u.id = 5 OR u.id = 6{, 0)}",
    "SELECT * FROM t FULL JOIN u ON u.t = t.id WHERE {coalesce(}t.id = 5{, 0)}",
    "SELECT * FROM t RIGHT JOIN u ON u.t = t.id WHERE {coalesce(}t.id = 4{, 0)}",
    ("SELECT * FROM t LEFT JOIN u ON u.t = t.id LEFT JOIN t v ON v.id = u.id "
     "WHERE {coalesce(}v.id = 9{, 0)}"),
    ("SELECT * FROM (SELECT t.id, u.id n FROM t LEFT JOIN u ON u.t = t.id{ LIMIT -1}) "
     "WHERE n = 5"),
    /* an inner join before one that stays outer */
    "SELECT * FROM u LEFT JOIN t v ON v.id = u.t {CROSS }JOIN t ON t.id = u.id WHERE t.b = 'b42'",
    /* the table with the order first */
    "SELECT * FROM t JOIN u ON u.t = t.id ORDER BY {+}u.id LIMIT 3",
    "SELECT * FROM u JOIN t ON u.t = t.id ORDER BY {+}t.b LIMIT 3 OFFSET 9",
    "SELECT * FROM t LEFT JOIN u ON u.t = t.id ORDER BY {+}t.b DESC, u.x LIMIT 4",
    "SELECT * FROM t ORDER BY {+}b NULLS LAST LIMIT 3",
    /* views */
    "SELECT * FROM {(SELECT * FROM }sorted{ LIMIT -1)} LIMIT 3",
    "SELECT * FROM {(SELECT * FROM }sorted{ LIMIT -1)} WHERE id < 9 ORDER BY a DESC",
    ("SELECT * FROM u LEFT JOIN (SELECT id, a + 1, 'there', coalesce(a, 0) FROM t{ LIMIT -1}) v "
     "ON v.id = u.t WHERE u.id < 9"),
    "SELECT t, count(*) FROM u GROUP BY t HAVING {+}t IN (4, 6) AND count(*) > 0",
    ("SELECT * FROM (SELECT t, rank() OVER (PARTITION BY x, t ORDER BY id), "
     "sum(x) OVER (PARTITION BY t) FROM u{ LIMIT -1}) WHERE t = 8"),
    /* windows */
    "SELECT id, row_number() OVER (ORDER BY {+}b DESC) FROM t LIMIT 5 OFFSET 20",
    ("SELECT b, sum(a) OVER w, row_number() OVER w FROM t WINDOW w AS (ORDER BY {+}id "
     "ROWS UNBOUNDED PRECEDING) ORDER BY id LIMIT 9"),
    /* lists */
    "SELECT * FROM t WHERE ({+}id, a) IN (VALUES (5, 5), (6, 0), (5, 5), (107, NULL), (8, 8))",
    "SELECT * FROM t WHERE (a, {+}b) IN (SELECT id, 'b' || id * 7 FROM u WHERE id < 9) ORDER BY 1",
    "SELECT * FROM t WHERE id = 4 AND a IN (SELECT {+}t FROM u)",
    "SELECT * FROM t WHERE id = 5 AND a IN (SELECT {+}t FROM u)",
    "SELECT * FROM t WHERE id = 5 AND a NOT IN (SELECT {+}t FROM u)",
    "SELECT * FROM t WHERE id = 100 AND a NOT IN (SELECT {+}id FROM u)",
    "SELECT * FROM t WHERE id = 7 AND a NOT IN (SELECT {+}id FROM u)"};

START_TEST(few_rows_are_read_for_the_same_answer)
{
    for (size_t i = 0; i < COUNT(read_little); i++) {
        expect_same(read_little[i]);
        ck_assert_msg(rows_read(read_little[i]) < READ_MOST, "%s", read_little[i]);
    }
}
END_TEST

START_TEST(an_outer_join_stays_where_its_rows_may_be_wanted)
{
    static const char *const conditions[] = {
        "u.id IS NULL", "u.id = 5 OR t.id = 7", "u.x IS NOT 3", "NOT u.x NOTNULL",
        "u.x IS NOT TRUE",
        "u.x NOT IN (SELECT id FROM none)", "NOT (u.x = 1 AND t.a = 3)", "3 NOT BETWEEN u.x AND 2"};
    char query[TEXT];

    for (size_t i = 0; i < COUNT(conditions); i++) {
        (void)snprintf(query, sizeof query, "SELECT count(*), sum(t.id) FROM t LEFT JOIN u ON "
                       "u.t = t.id WHERE {coalesce(}%s{, 0)}", conditions[i]);
        expect_same(query);
    }
    GIVES("SELECT count(*) FROM t LEFT JOIN u ON u.t = t.id LEFT JOIN t v ON v.id = u.id", "6000");
    /* it would be cheaper to begin with u */
    GIVES("SELECT t.id FROM t LEFT JOIN u ON u.id = 0 WHERE t.id = coalesce(u.t, 7)", "7");
    GIVES("SELECT count(*) FROM json_each(t.a) j LEFT JOIN u ON u.id = 0 JOIN t "
          "WHERE t.id = coalesce(u.t, 8)", "1");
    GIVES("SELECT count(*) FROM t FULL JOIN u ON u.t = t.id WHERE u.id > 0", "6000");
}
END_TEST

START_TEST(a_condition_stays_where_it_would_change_what_is_computed)
{
    expect_same("SELECT * FROM (SELECT t, count(*) OVER (PARTITION BY t), "
                "count(*) OVER (PARTITION BY x) FROM u{ LIMIT -1}) WHERE t = 8");
    expect_same("SELECT count(*) FROM t GROUP BY w HAVING {+}w >= 'A' COLLATE BINARY AND "
                "{+}w <> 'A' COLLATE BINARY");
    expect_same("SELECT row_number() OVER (ORDER BY {+}b) FROM t ORDER BY a, id LIMIT 5");
    expect_same("SELECT count(*) OVER (ORDER BY {+}t), row_number() OVER (ORDER BY {+}t) FROM u "
                "WHERE t < 9");
    expect_same("SELECT row_number() OVER (ORDER BY {+}id), row_number() OVER (ORDER BY {+}b) "
                "FROM t ORDER BY id LIMIT 5");
    GIVES("SELECT id FROM t WHERE (a, b) IN (SELECT 5, 'B35' COLLATE NOCASE)", "5");
    expect_same("SELECT group_concat(id) FROM {(SELECT * FROM }sorted{ LIMIT -1)} WHERE id > 850 "
                "AND id < 870");
}
END_TEST

START_TEST(a_query_that_leads_to_rows_is_run_once)
{
    static const char *const queries[] = {
        "SELECT b FROM t WHERE {+}id = (SELECT sum(x) / 4 FROM u)",
        "SELECT id FROM t WHERE {+}b IS (SELECT 'b' || sum(x) / 4 FROM u)",
        "SELECT id FROM t WHERE {+}id > (SELECT sum(x) / 2 - 2.5 FROM u)",
        "SELECT count(*) FROM t WHERE {+}b < (SELECT 'b' || sum(x) / 12 FROM u)"};

    for (size_t i = 0; i < COUNT(queries); i++) {
        expect_same(queries[i]);
        ck_assert_msg(rows_read(queries[i]) < 6000 + READ_MOST, "%s", queries[i]);
    }
    DO("INSERT INTO none VALUES(-9223372036854775808), (0), (9223372036854775807)");
    GIVES("SELECT count(*) FROM none WHERE id < (SELECT -9223372036854775808.0)", "0");
    GIVES("SELECT count(*) FROM none WHERE id > (SELECT -9223372036854775808.0)", "2");
    GIVES("SELECT count(*) FROM none WHERE id < (SELECT 9223372036854775808.0)", "3");
    GIVES("SELECT count(*) FROM none WHERE id > (SELECT NULL)", "0");
}
END_TEST

START_TEST(what_several_uses_of_a_name_read_is_still_computed_once)
{
    GIVES("WITH r AS (SELECT random() n FROM t WHERE id = 1), w AS NOT MATERIALIZED "
          "(SELECT n FROM r) SELECT x.n = y.n FROM w x, w y", "1");
    GIVES("WITH w AS NOT MATERIALIZED (SELECT id FROM t WHERE id < 4 AND (WITH i AS (SELECT a) "
          "SELECT * FROM i) > 1) SELECT x.id, y.id FROM w x, w y WHERE x.id < y.id", "2|3");
    GIVES("WITH w(n) AS NOT MATERIALIZED (SELECT 1 UNION SELECT n + 1 FROM w WHERE n < 3) "
          "SELECT count(*) FROM w x, w y", "9");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rewrites");
    TCase *cases = tcase_create("rewrites");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, few_rows_are_read_for_the_same_answer);
    tcase_add_test(cases, an_outer_join_stays_where_its_rows_may_be_wanted);
    tcase_add_test(cases, a_condition_stays_where_it_would_change_what_is_computed);
    tcase_add_test(cases, a_query_that_leads_to_rows_is_run_once);
    tcase_add_test(cases, what_several_uses_of_a_name_read_is_still_computed_once);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
