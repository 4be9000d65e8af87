/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_paths.c: ways to rows that leave most of them unread: patterns, skipped parts of keys, what
 * a join tells a scan, groups that come in order. Answers are those of reading all.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"
#include "tests/sql/sql_memory.h"

/* `plain` has the rows of t, and no key. */
static void fill(const char *definition)
{
    DO(definition);
    DO("WITH l(c) AS (VALUES(''), ('a'), ('A'), ('b'), ('B'), ('%'), ('é'), ('1'), ('-'), (' '))"
       "INSERT INTO t SELECT row_number() OVER (), value, x.c || y.c || z.c, 0 "
       "FROM l x, l y, l z, generate_series(-1, 2);"
       "UPDATE t SET n = id * 7 % 500, few = iif(few = 2, 'two', few), word = CASE id % 19 "
       "WHEN 0 THEN CAST(word AS BLOB) WHEN 1 THEN id - 200 WHEN 2 THEN 9e999 "
       "WHEN 3 THEN CAST(x'c1a1' AS TEXT) ELSE word END;"
       "CREATE TABLE plain AS SELECT * FROM t");
}

static const char *ask(const char *before, const char *table, const char *where)
{
    char text[500];

    (void)snprintf(text, sizeof text, "%s count(*), sum(id), sum(length(hex(word))), "
                   "sum(unicode(word)) FROM %s WHERE %s", before, table, where);
    return sql_rows(sql, text);
}

static void expect_same(const char *where)
{
    char *wanted = strdup(ask("SELECT", "plain", where));

    ck_assert_msg(!strstr(wanted, "SDB_"), "%s", wanted);
    ck_assert_msg(strcmp(ask("SELECT", "t", where), wanted) == 0, "%s", where);
    free(wanted);
}

#define HAS(text, part) ck_assert_msg(strstr(text, part), "%s", text)
#define PLANS(table, where, part) HAS(ask("EXPLAIN SELECT", table, where), part)

#define TYPED "CREATE TABLE t(id INTEGER PRIMARY KEY, few, word TEXT, n INT);"
#define UNTYPED "CREATE TABLE t(id, few, word, n"

static const char *const by_word[] = {
    TYPED "CREATE INDEX i ON t(word)",
    TYPED "CREATE INDEX i ON t(word DESC)",
    TYPED "CREATE INDEX i ON t(word COLLATE NOCASE)",
    TYPED "CREATE INDEX i ON t(few DESC, word)",
    UNTYPED "); CREATE INDEX i ON t(word COLLATE NOCASE DESC, n)",
    UNTYPED ", PRIMARY KEY(few, word, id)) WITHOUT ROWID",
};

START_TEST(a_pattern_leads_to_what_begins_like_it)
{
    static const char *const patterns[] = {
        "LIKE 'ab%'", "LIKE 'B_a'", "LIKE 'aBa'", "LIKE 'a%'", "LIKE 'éA%'", "LIKE '1%'",
        "LIKE '-1%'", "LIKE 'in%'", "LIKE 'a %'", "LIKE '%a'", "LIKE ''", "LIKE NULL", "LIKE 11",
        "LIKE 'a!%%' ESCAPE '!'", "LIKE 'a%%' ESCAPE '%'", "LIKE 'a!' || '%b' ESCAPE '!'",
        "LIKE 'aéb%' ESCAPE 'é'", "LIKE 'b' || few || '%'", "GLOB 'Ab*'", "GLOB 'a[a-b]?'",
        "NOT LIKE 'a%'", "LIKE 'a%' AND word > 'Ab'", "LIKE 'ab%' AND few = 'two'",
        "LIKE 'ab%' OR word GLOB 'Ba*'", "LIKE 'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa%'"};
    char where[100];

    fill(by_word[_i]);
    PLANS("t", "word LIKE 'ab%'", "word>? AND word<?)");
    PLANS("t", "word LIKE '%b'", "SCAN t");
    for (int exact = 0; exact < 2; exact++) {
        for (size_t k = 0; k < sizeof patterns / sizeof *patterns; k++) {
            (void)snprintf(where, sizeof where, "word %s", patterns[k]);
            expect_same(where);
        }
        DO("PRAGMA case_sensitive_like = ON");
    }
    GIVES("SELECT hex(word) FROM t WHERE word GLOB 'ab*' AND typeof(word) = 'text' "
          "ORDER BY word DESC LIMIT 1", "6162C3A9");
}
END_TEST

START_TEST(a_parameter_decides_whether_its_pattern_leads)
{
    static const char *const cases[][2] = {{"ab", "SEARCH"}, {"%b", "SCAN"}, {"b", "SEARCH"}};
    sdb_stmt *stmt;

    fill(by_word[0]);
    OK(sdb_stmt_prepare(sql, "EXPLAIN ANALYZE SELECT n FROM t WHERE word LIKE ? || '%'",
                        SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 3; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, cases[i][0], strlen(cases[i][0])));
        OK(sdb_stmt_step(stmt));
        ck_assert_mem_eq(sdb_stmt_text(stmt, 3).data, cases[i][1], 4);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

static const char *const by_few[] = {
    TYPED "CREATE INDEX i ON t(few, n)",
    TYPED "CREATE UNIQUE INDEX i ON t(few DESC, n DESC, id)",
    TYPED "CREATE INDEX i ON t(nullif(id % 2, 0), few, n, word)",
    UNTYPED ", PRIMARY KEY(few, n, id)) WITHOUT ROWID",
};

START_TEST(parts_of_a_key_that_have_few_values_are_skipped)
{
    static const char *const conditions[] = {
        "n = 7", "n = 0", "n = 499", "n = 7.5", "n = NULL", "n IS NULL", "n BETWEEN 10 AND 20",
        "n > 10 AND n < 12", "n > 20 AND n < 10", "n < 3", "n >= 498", "n IN (1, 2, 3)",
        "n = 7 AND id > 2000", "n = 14 AND word LIKE 'a%'"};

    fill(by_few[_i]);
    PLANS("t", "n = 7", "ANY(few) AND n=?)");
    for (size_t k = 0; k < sizeof conditions / sizeof *conditions; k++) expect_same(conditions[k]);
    GIVES("SELECT n FROM t WHERE n BETWEEN 7 AND 9 ORDER BY n LIMIT 3 OFFSET 6", "7;7;8");
    GIVES("DELETE FROM t WHERE n = 7; SELECT changes(); PRAGMA integrity_check", "8;ok");
}
END_TEST

START_TEST(a_statement_may_say_which_index_it_wants)
{
    fill(TYPED "CREATE INDEX by_n ON t(n, few); CREATE INDEX by_word ON t(word)");
    PLANS("t", "few = 1", "SCAN t;"); /* n has too many values to be skipped */
    PLANS("t NOT INDEXED", "n = 1 OR word = 'a'", "SCAN t;");
    PLANS("t NOT INDEXED", "id = 1", "INTEGER PRIMARY KEY");
    PLANS("t INDEXED BY by_word", "id = 1 AND n = 7", "SCAN t USING INDEX by_word");
    PLANS("t INDEXED BY by_n", "n > 1 AND word = 'a'", "by_n (n>?)");
    HAS(sql_rows(sql, "EXPLAIN DELETE FROM t NOT INDEXED WHERE n = 1"), "SCAN t");
    GIVES("SELECT id FROM t INDEXED BY by_n LIMIT 1", "500");
}
END_TEST

/* Rows that the scan of t has given. */
static long scanned(const char *query)
{
    char text[300];
    const char *at;

    (void)snprintf(text, sizeof text, "EXPLAIN ANALYZE %s", query);
    at = strstr(sql_rows(sql, text), "SCAN t (rows=");
    ck_assert_msg(at, "%s", sql_rows(sql, text));
    return strtol(strchr(at, '=') + 1, NULL, 10);
}

START_TEST(a_join_tells_a_scan_which_rows_it_wants)
{
    const char *join = "SELECT count(*), sum(t.rowid) FROM t JOIN u ON t.k = u.k";

    DO("CREATE TABLE t(k); CREATE TABLE u(k INT); INSERT INTO u VALUES(5), (6.0), ('x'), (NULL);"
       "INSERT INTO t SELECT value % 1000 FROM generate_series(1, 60000);"
       "INSERT INTO t VALUES(5.0), ('6'), ('x'), (NULL), (7.0)");
    GIVES(join, "123|3720666");
    ck_assert_int_lt(scanned(join), 1000);
    GIVES("SELECT count(*), count(u.k) FROM t LEFT JOIN u ON t.k = u.k", "60005|123");
    GIVES("SELECT count(*) FROM t JOIN u ON t.k + 1 = u.k", "121");
    GIVES("WITH RECURSIVE r(k) AS (VALUES(500) UNION SELECT t.k + 1 FROM t CROSS JOIN r "
          "ON t.k = r.k WHERE r.k < 505) SELECT max(k) FROM r", "505");
}
END_TEST

START_TEST(groups_that_come_in_order_are_given_as_they_end)
{
    const char *first = "SELECT a, sum(b) FROM t GROUP BY a ORDER BY a LIMIT 2";

    DO("CREATE TABLE t(a, b, PRIMARY KEY(a, b)) WITHOUT ROWID;"
       "INSERT INTO t SELECT value / 3, value % 1000 FROM generate_series(0, 29999)");
    GIVES(first, "0|3;1|12");
    ck_assert_int_lt(scanned(first), 2000);
    GIVES("SELECT count(*) FROM (SELECT b FROM t GROUP BY b)", "1000");
    GIVES("SELECT a, sum(b) FROM t GROUP BY a ORDER BY a DESC LIMIT 1", "9999|2994");
    GIVES("PRAGMA soft_heap_limit = 200000; SELECT count(*), min(n), max(n) FROM "
          "(SELECT count(DISTINCT b) AS n FROM t GROUP BY a)", "200000;10000|3|3");
}
END_TEST

static const struct {
    const char *text; /* of x, which is t with or without its indexes */
    bool is_near;     /* the beginning of an index has its rows */
} pages[] = {
    {"SELECT * FROM x WHERE (a, b) > (500, 3) ORDER BY a, b, id LIMIT 9", true},
    {"SELECT * FROM x WHERE (a, b, id) <= ('500', 3, 9000) ORDER BY a DESC, b DESC, id DESC "
     "LIMIT 9", true},
    {"SELECT * FROM x WHERE a > 500 OR (a = 500 AND b > 3) ORDER BY a, b, id LIMIT 9", true},
    {"SELECT count(*) FROM x WHERE a > 500 OR (a = 7 AND b > 3)", false},
    {"SELECT count(*) FROM x WHERE s > 'K5' OR (s COLLATE NOCASE = 'K5' COLLATE RTRIM)", false},
    {"SELECT DISTINCT a FROM x ORDER BY a LIMIT 5", true},
    {"SELECT DISTINCT b, a FROM x ORDER BY a DESC, b DESC LIMIT 5 OFFSET 9", true},
    {"SELECT lower(s) FROM (SELECT DISTINCT s FROM x ORDER BY s LIMIT 5)", true},
    {"SELECT count(*) FROM (SELECT DISTINCT a, id % 2 FROM x WHERE a < 9 ORDER BY a)", true},
    {"SELECT count(*) FROM (SELECT DISTINCT b FROM x WHERE a < 9 ORDER BY a, b)", true},
    {"SELECT a, count(*), sum(id) FROM x GROUP BY a ORDER BY a LIMIT 3", true},
    {"SELECT a, b, count(*) FROM x GROUP BY a, b ORDER BY a, b LIMIT 40", true},
    {"SELECT a, count(*) FROM x GROUP BY a ORDER BY a DESC LIMIT 3", false},
    {"SELECT DISTINCT count(*) FROM x GROUP BY a ORDER BY a LIMIT 3", false}};

START_TEST(a_page_of_a_list_is_read_without_the_others)
{
    char text[200], plan[220], wanted[1000];
    const char *at;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b, s TEXT COLLATE NOCASE);"
       "INSERT INTO t SELECT value, nullif(value * 7919 % 1001, 3), value % 6, "
       "iif(value % 2, 'k', 'K') || (value % 999) FROM generate_series(1, 30000);"
       "CREATE INDEX ab ON t(a, b); CREATE INDEX s ON t(s)");
    (void)snprintf(text, sizeof text, "WITH x AS (SELECT * FROM t NOT INDEXED) %s", pages[_i].text);
    (void)snprintf(wanted, sizeof wanted, "%s", sql_rows(sql, text));
    ck_assert_msg(*wanted && !strstr(wanted, "SDB_"), "%s", wanted);
    (void)snprintf(text, sizeof text, "WITH x AS (SELECT * FROM t) %s", pages[_i].text);
    GIVES(text, wanted);
    if (!pages[_i].is_near) return;
    (void)snprintf(plan, sizeof plan, "EXPLAIN ANALYZE %s", text);
    at = strstr(sql_rows(sql, plan), strstr(text, "WHERE") ? "SEARCH t USING" : "SCAN t USING");
    ck_assert_msg(at && atol(strstr(at, "rows=") + 5) < 1000, "%s", sql_rows(sql, plan));
}
END_TEST

START_TEST(keys_that_differ_at_their_end_are_spread)
{
    /* in a few slots of a hash they would take minutes */
    GIVES("SELECT count(*) FROM (SELECT DISTINCT value + (1 << 50) "
          "FROM generate_series(1, 1000000))", "1000000");
}
END_TEST

START_TEST(the_key_of_a_table_can_be_asked_for_by_name)
{
    DO("CREATE TABLE w(a PRIMARY KEY, b UNIQUE, UNIQUE(a)) WITHOUT ROWID;"
       "INSERT INTO w VALUES (1, 9), (2, 8)");
    GIVES("SELECT a FROM w INDEXED BY sqlite_autoindex_w_1 WHERE b > 0", "1;2");
}
END_TEST

static const struct fit {
    const char *index, *query;
    bool fits;
} fits[] = {
    {"b > 1", "1 < b", true},
    {"b ISNULL", "likely(b IS NULL)", true},
    {"b > 1", "coalesce(b > 1, 1)", false},
    {"b > 1", "iif(b > 1, 0, 1)", false},
    {"b > 1", "1 > b", false},
    {"b = 1 OR b = 2", "b = 1 OR b = 2", true},
    {"b = 1 OR a = 2", "a = 2", true},
    {"b = 1 AND a = 2", "a = 2", false},
    {"b NOT NULL", "-b + 1 NOT IN (0, 7)", true},
    {"b NOT NULL", "b NOT IN (SELECT 1 WHERE 0)", false},
    {"b NOT NULL", "b IS NOT 1", false},
    {"b NOT NULL", "b OR a", false},
};

START_TEST(a_partial_index_that_is_asked_for_has_to_fit)
{
    char text[200];

    DO("CREATE TABLE t(a, b)");
    (void)snprintf(text, sizeof text, "CREATE INDEX i ON t(a) WHERE %s;"
                   "EXPLAIN SELECT * FROM t INDEXED BY i WHERE %s", fits[_i].index, fits[_i].query);
    HAS(sql_rows(sql, text), fits[_i].fits ? "INDEX i" : "no query solution");
}
END_TEST

START_TEST(it_fits_a_left_join_only_if_that_has_to_find_a_row)
{
    DO("CREATE TABLE t(a, b); CREATE INDEX i ON t(a) WHERE b IS NULL;"
       "INSERT INTO t VALUES (1, NULL), (2, 2)");
    BALKS("SELECT 1 FROM t u LEFT JOIN t INDEXED BY i USING (a) WHERE t.b IS NULL",
          "does not imply the WHERE clause");
    GIVES("SELECT a FROM t u LEFT JOIN t INDEXED BY i USING (a) WHERE t.b IS NULL AND t.a", "1");
    GIVES("SELECT count(*) FROM t INDEXED BY i", "2");
    GIVES("CREATE VIEW v AS SELECT a FROM t INDEXED BY i; SELECT * FROM v", "1;2");
}
END_TEST

START_TEST(exists_reads_no_columns_for_its_result)
{
    DO("CREATE TABLE t(a INT, b); CREATE INDEX i ON t(a); INSERT INTO t VALUES (1, 2)");
    HAS(sql_rows(sql, "EXPLAIN SELECT EXISTS (SELECT * FROM t WHERE a = 1)"), "COVERING INDEX i");
    GIVES("SELECT EXISTS (SELECT b AS c FROM t WHERE a = 1 AND c = 2)", "1");
}
END_TEST

START_TEST(a_pattern_is_found_at_any_place_of_a_long_text)
{
    GIVES("WITH t(x) AS (SELECT hex(zeroblob(a.value / 2)) || iif(a.value % 2, 'a', '') || 'aB' || "
          "hex(zeroblob(b.value)) FROM generate_series(0, 39) a, generate_series(0, 9) b) "
          "SELECT sum(x LIKE '%Ab%'), sum(x LIKE '%ab'), sum(x LIKE '%b%'), sum(x GLOB '*aB*'), "
          "sum(x GLOB '*ab*'), sum(x LIKE '%ba%') FROM t", "400|40|400|400|0|0");
}
END_TEST

START_TEST(a_cross_join_gives_way_only_to_an_argument)
{
    DO("CREATE TABLE t(w); INSERT INTO t VALUES ('x'); CREATE TABLE u AS SELECT * FROM t;"
       "CREATE VIRTUAL TABLE ft USING fts5(w); INSERT INTO ft VALUES ('x'), ('y')");
    GIVES("SELECT ft.w FROM u CROSS JOIN ft CROSS JOIN t WHERE ft MATCH t.w", "x");
    GIVES("SELECT ft.w FROM u, ft CROSS JOIN t WHERE ft = t.w AND t.w = u.w", "x");
    GIVES("SELECT ft.w FROM ft(t.w) CROSS JOIN t", "x");
    HAS(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT 1 FROM u CROSS JOIN ft, t AS last "
                             "WHERE ft IN ('x', 'y') AND last.w = u.w"), "ft"), "last");
}
END_TEST

START_TEST(a_search_waits_for_a_source_that_no_term_joins)
{
    static const char *const firsts[] = {"t", "t, u", "t CROSS JOIN u", "t LEFT JOIN u ON b = t.a"};

    DO("CREATE TABLE t(a, words); INSERT INTO t VALUES (1, '[\"x\", \"y\"]'), (2, '[\"y\"]');"
       "CREATE VIRTUAL TABLE ft USING fts5(a, body); INSERT INTO ft VALUES (1, 'x'), (3, 'y')");
    GIVES("SELECT t.a, ft.a FROM t, json_each(words) j, ft WHERE body MATCH j.value AND "
          "t.a <> ft.a ORDER BY 1", "1|3;2|3");
    GIVES("SELECT t.a, ft.a FROM t, LATERAL (SELECT max(value) AS w FROM json_each(words)), ft "
          "WHERE body MATCH w AND t.a <> ft.a ORDER BY 1", "1|3;2|3");
    DO("CREATE VIRTUAL TABLE fa USING fts5(tag, word); INSERT INTO fa VALUES ('new', 'y');"
       "CREATE TABLE u(b); INSERT INTO u VALUES (7)");
    for (size_t i = 0; i < sizeof firsts / sizeof *firsts; i++) {
        char text[200];

        (void)snprintf(text, sizeof text, "SELECT t.a, ft.a FROM %s, fa, ft WHERE fa MATCH 'new' "
                       "AND ft MATCH word || ' OR w' || t.a AND t.a <> ft.a ORDER BY 1", firsts[i]);
        GIVES(text, "1|3;2|3");
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("paths");
    TCase *cases = tcase_create("paths");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_pattern_leads_to_what_begins_like_it, 0,
                        sizeof by_word / sizeof *by_word);
    tcase_add_test(cases, a_parameter_decides_whether_its_pattern_leads);
    tcase_add_loop_test(cases, parts_of_a_key_that_have_few_values_are_skipped, 0,
                        sizeof by_few / sizeof *by_few);
    tcase_add_test(cases, a_statement_may_say_which_index_it_wants);
    tcase_add_test(cases, a_join_tells_a_scan_which_rows_it_wants);
    tcase_add_test(cases, groups_that_come_in_order_are_given_as_they_end);
    tcase_add_loop_test(cases, a_page_of_a_list_is_read_without_the_others, 0,
                        sizeof pages / sizeof *pages);
    tcase_add_test(cases, keys_that_differ_at_their_end_are_spread);
    tcase_add_test(cases, the_key_of_a_table_can_be_asked_for_by_name);
    tcase_add_loop_test(cases, a_partial_index_that_is_asked_for_has_to_fit, 0,
                        sizeof fits / sizeof *fits);
    tcase_add_test(cases, it_fits_a_left_join_only_if_that_has_to_find_a_row);
    tcase_add_test(cases, exists_reads_no_columns_for_its_result);
    tcase_add_test(cases, a_pattern_is_found_at_any_place_of_a_long_text);
    tcase_add_test(cases, a_cross_join_gives_way_only_to_an_argument);
    tcase_add_test(cases, a_search_waits_for_a_source_that_no_term_joins);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
