/* SPDX-License-Identifier: Apache-2.0 */
/* test_answers.c: answers that must not depend on a plan, and plans that must not be quadratic. */
#include <sdb/function.h>
#include <sdb/hook.h>
#include <stdio.h>

#include "sql-lite-frontend/exec/stmt_state.h"
#include "tests/sql/sql_memory.h"

#define STANDARD "PRAGMA dialect = standard;"
#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

/* Checks a query's only value, and returns how many rows it has visited. */
static uint64_t rows_visited(const char *query, int64_t answer)
{
    sdb_stmt *stmt;
    uint64_t rows;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), answer);
    rows = stmt->run.rows_read + stmt->run.rows_tried;
    sdb_stmt_free(stmt);
    return rows;
}

/* ---- settings ----------------------------------------------------------------------------- */

START_TEST(optimizations_are_disabled_by_name)
{
    GIVES("PRAGMA disabled_optimizations = 'Threads, indexes'; PRAGMA disabled_optimizations",
          "indexes,threads");
    BALKS("PRAGMA disabled_optimizations = 'indexes,fast'", "unknown optimization \"fast\"");
    GIVES("PRAGMA disabled_optimizations", "indexes,threads");
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY);"
       "INSERT INTO t SELECT value FROM generate_series(1, 99)");
    ck_assert_uint_eq(rows_visited("SELECT count(*) FROM t WHERE id < 3", 2), 99);
    DO("PRAGMA disabled_optimizations = ''");
    ck_assert_uint_le(rows_visited("SELECT count(*) FROM t WHERE id < 3", 2), 3);
}
END_TEST

START_TEST(a_prepared_statement_obeys_the_current_memory_limit)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT length(group_concat(value)) FROM generate_series(1, 99999)",
                        SDB_SQL_WHOLE, &stmt, NULL));
    for (int round = 0; round < 4; round++) {
        (void)sql_rows(sql, round % 2 ? "PRAGMA soft_heap_limit = 100000000"
                                      : "PRAGMA soft_heap_limit = 200000");
        ck_assert_int_eq(sdb_stmt_step(stmt), round % 2 ? SDB_OK : SDB_LIMIT);
        (void)sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_memory_limit_does_not_change_what_a_join_finds)
{
    char text[400];

    DO("CREATE TABLE owner(id INTEGER PRIMARY KEY, twice INT); CREATE TABLE pet(owner INT);"
       "INSERT INTO owner SELECT value, 2 * value FROM generate_series(1, 100000);"
       "INSERT INTO pet SELECT 1 + (value / 8 + value % 8) * 17 FROM generate_series(1, 40000)");
    for (int limit = 200000; limit < 1500000; limit += 100000) {
        (void)snprintf(text, sizeof text, "PRAGMA soft_heap_limit = %d", limit);
        (void)sql_rows(sql, text);
        GIVES("SELECT sum(twice IS 2 * owner) FROM pet LEFT JOIN owner ON id = owner", "40000");
    }
}
END_TEST

START_TEST(a_join_that_spills_reads_no_row_of_an_anti_join)
{
    char text[100];

    DO(STANDARD "CREATE TABLE sale(code TEXT, item INT) ENGINE = COLUMN;"
       "CREATE TABLE banned(code TEXT) ENGINE = COLUMN;"
       "CREATE TABLE item(id INT, name TEXT) ENGINE = COLUMN;"
       "INSERT INTO sale SELECT 'c' || value % 40, value FROM generate_series(1, 40000);"
       "INSERT INTO banned SELECT 'c' || value % 20 FROM generate_series(1, 3000);"
       "INSERT INTO item SELECT value, 'item ' || value FROM generate_series(1, 30000)");
    for (int limit = 600000; limit < 2000000; limit += 200000) {
        (void)snprintf(text, sizeof text, "PRAGMA soft_heap_limit = %d", limit);
        (void)sql_rows(sql, text);
        GIVES("SELECT count(name) FROM sale ANTI JOIN banned USING (code) "
              "LEFT JOIN item ON id = item", "15000");
    }
}
END_TEST

START_TEST(a_recursion_reads_a_cte_whole_in_each_step)
{
    char text[100];

    for (int limit = 150000; limit < 900000; limit += 50000) {
        (void)snprintf(text, sizeof text, "PRAGMA soft_heap_limit = %d", limit);
        (void)sql_rows(sql, text);
        const char *rows = sql_rows(
            sql, "WITH w(n) AS MATERIALIZED (FROM generate_series(1, 3000)), r(v) AS (SELECT 1 "
                 "UNION SELECT n + 1 FROM r JOIN w ON n = v WHERE v < 5) SELECT count(*) FROM r");

        ck_assert_msg(strcmp(rows, "5") == 0 || strstr(rows, "SDB_LIMIT"), "%d: %s", limit, rows);
    }
}
END_TEST

/* ---- wrong answers ------------------------------------------------------------------------ */

START_TEST(a_list_of_keys_does_not_replace_the_first_column)
{
    DO("CREATE TABLE member(card INT, mail TEXT, nick TEXT);"
       "CREATE INDEX by_mail ON member(mail); CREATE INDEX by_nick ON member(nick);"
       "INSERT INTO member SELECT 500 + value, 'm' || value, 'n' || value "
       "FROM generate_series(1, 2000);"
       "CREATE TABLE loan(card INT) ENGINE = COLUMN;"
       "INSERT INTO loan SELECT value FROM generate_series(1, 2000)");
    GIVES("SELECT sum(l.card) FROM member m JOIN loan l USING (card) "
          "WHERE mail = 'm4' OR nick = 'n9'", "1013");
    GIVES("SELECT sum(l.card) FROM member m JOIN loan l USING (card) WHERE mail IN ('m1', 'm2')",
          "1003");
}
END_TEST

START_TEST(a_cte_without_recursive_reads_the_table_of_its_name)
{
    DO(STANDARD "CREATE TABLE t(n INT); INSERT INTO t VALUES (1), (2), (3)");
    GIVES("WITH t AS (FROM t WHERE n > 1) SELECT sum(n) FROM t", "5");
    GIVES("WITH t AS (SELECT 9 AS n UNION ALL FROM t) SELECT sum(n) FROM t", "15");
    GIVES("WITH a AS (FROM t), t AS (SELECT 9 AS n) SELECT sum(n) FROM a", "6");
    GIVES("WITH t AS (SELECT 9 AS n), a AS (FROM t) SELECT sum(n) FROM a", "9");
    GIVES("WITH RECURSIVE t(n) AS (SELECT 8 UNION SELECT n + 1 FROM t WHERE n < 9) FROM t", "8;9");
    GIVES("WITH u(n) AS (SELECT 8 UNION SELECT n + 1 FROM u WHERE n < 9) FROM u", "8;9");
}
END_TEST

START_TEST(the_standard_dialect_takes_no_value_for_another)
{
    DO(STANDARD "CREATE TABLE t(note TEXT, tags TEXT[], at TEXT);"
       "INSERT INTO t VALUES ('room 12', ['a'], '6')");
    BALKS("SELECT substring(note FROM '[0-9]+') FROM t", "must be a number");
    GIVES("SELECT substr(note, at) FROM t", "12");
    BALKS("CREATE TABLE u(p); INSERT INTO u VALUES ('@.*'); SELECT substring('a@b' FROM p) FROM u",
          "must be a number");
    BALKS("SELECT tags || note FROM t", "list_append");
    BALKS("SELECT [1, 2] || 3", "list_append");
    BALKS("CREATE VIEW v AS SELECT substring(note FROM '[0-9]+') FROM t; FROM v", "be a number");
    BALKS("CREATE VIEW w AS SELECT tags || note FROM t; FROM w", "list_append");
    GIVES("SELECT len(tags || tags), 'tags: ' || tags FROM t", "2|tags: [\"a\"]");
}
END_TEST

START_TEST(files_are_sources_like_tables)
{
    struct kv_folder folder;
    char text[700];
    FILE *file;

    kv_folder_make(&folder);
    file = fopen(kv_in(&folder, "a.jsonl"), "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs("{\"id\":1,\"box\":{\"n\":4}}\n{\"id\":2,\"box\":{\"n\":\"6\"}}\n"
                           "{\"id\":3,\"box\":{\"n\":80}}\n", file), 0);
    ck_assert_int_eq(fclose(file), 0);
    DO(STANDARD "CREATE TABLE t(id INT); INSERT INTO t VALUES (1), (2), (3)");
    (void)snprintf(text, sizeof text, "DELETE FROM t USING '%s' a WHERE a.id = t.id AND box.n > 10;"
                   "FROM t ORDER BY id", kv_in(&folder, "a.jsonl"));
    GIVES(text, "1;2");
    (void)snprintf(text, sizeof text, "CREATE TABLE a AS FROM '%s'", kv_in(&folder, "a.jsonl"));
    DO(text);
    GIVES("CREATE VIEW v AS SELECT id FROM a WHERE box.n > 10; FROM v;"
          "CREATE MATERIALIZED VIEW d REFRESH ON DEMAND AS FROM v; FROM d", "3;3");
    kv_folder_remove(&folder);
}
END_TEST

static const char mixed_members[] =
    STANDARD "CREATE TABLE t(id INT, box STRUCT(n ANY), l ANY[]);"
    "INSERT INTO t VALUES (1, '{\"n\":\"7\"}', '[\"7\",12]'), (2, '{\"n\":12}', '[5]')";

START_TEST(a_quoted_number_is_compared_as_a_number)
{
    DO(mixed_members);
    GIVES("SELECT id FROM t WHERE coalesce(box.n, 0) > 8 AND CASE WHEN id > 0 THEN box.n END > 8",
          "2");
    GIVES("SELECT id FROM (SELECT id, box.n FROM t UNION ALL SELECT 3, 9) WHERE n > 8", "2;3");
    GIVES("SELECT x FROM t, unnest(l) u(x) WHERE x > 8", "12");
    GIVES("SELECT list_filter(l, lambda x: x > 8), 8 < ALL(l) FROM t WHERE id = 1", "[12]|0");
    GIVES("SELECT id, 7 IN (SELECT box.n FROM t) FROM t WHERE box.n IN (SELECT 7)", "1|1");
    GIVES("SELECT id FROM t WHERE box.n IN (1, '7') AND NOT box.n > ALL([8])", "1");
    GIVES("SELECT first(box.n) > 8 FROM t WHERE id = 1", "0");
    GIVES("CREATE TABLE y(v ANY); INSERT INTO y VALUES ('a'); FROM (SELECT max(v) v FROM y) "
          "WHERE v < 6", "");
    DO("INSERT INTO t SELECT value, {'n': value}, [] FROM generate_series(100, 3000);"
       "CREATE INDEX by_n ON t((box.n))");
    ck_assert_uint_le(rows_visited("SELECT sum(id) FROM t WHERE box.n BETWEEN 6 AND 20", 3), 9);
    ck_assert_uint_le(rows_visited("SELECT sum(id) FROM t WHERE box.n IN (7, 200)", 201), 9);
    ck_assert_uint_le(
        rows_visited("SELECT sum(id) FROM (SELECT id, box.n FROM t) WHERE n = 7 OR n = 200", 201),
        9);
}
END_TEST

START_TEST(stored_results_have_the_rules_of_queries)
{
    DO(mixed_members);
    GIVES("ALTER TABLE t ADD COLUMN g AS (box.n > 8); SELECT sum(g) FROM t", "1");
    DO("CREATE INDEX small ON t(id) WHERE box.n < 8");
    BALKS("CREATE INDEX joined ON t((l::TEXT[] || box.n::TEXT))", "list_append");
    BALKS("CREATE INDEX cut ON t(substring(l::TEXT FROM '[0-9]+'))", "must be a number");
    GIVES("SELECT id FROM t WHERE box.n < 8 AND id = 1", "1");
    BALKS("CREATE MATERIALIZED VIEW m AS SELECT substring(l::TEXT FROM 'a+') FROM t",
          "must be a number");
    DO("CREATE MATERIALIZED VIEW m AS SELECT id FROM t WHERE box.n > 8;"
       "INSERT INTO t(id, box) VALUES (3, '{\"n\":\"1\"}')");
    GIVES("DELETE FROM t WHERE id = 1; FROM m; PRAGMA integrity_check", "2;ok");
}
END_TEST

START_TEST(a_group_key_replaces_no_check_and_no_frame_offset)
{
    DO(STANDARD "CREATE TABLE t(k INT, s TEXT, p TEXT, box STRUCT(n ANY), l ANY[]);"
       "INSERT INTO t VALUES (1, 'abc1', '[0-9]+', '{\"n\":\"5\"}', '[\"7\"]'),"
       "  (2, 'abc2', '[0-9]+', '{\"n\":9}', '[9]')");
    GIVES("SELECT 1, sum(k) OVER (ORDER BY k ROWS 1 PRECEDING) FROM t GROUP BY 1, k", "1|1;1|3");
    BALKS("SELECT substring(s FROM p) FROM t GROUP BY s, p", "must be a number");
    GIVES("CREATE MATERIALIZED VIEW m AS SELECT box.n, count(*) FROM t GROUP BY box.n "
          "HAVING box.n > 8; FROM m", "9|1");
    GIVES("SELECT 1 AS one, k + 1, (SELECT count(*) FROM t u WHERE u.k = 1 LIMIT 1) FROM t "
          "GROUP BY k, ROLLUP(one) HAVING one IS NULL ORDER BY k", "NULL|2|1;NULL|3|1");
    GIVES("SELECT 2::DECIMAL(5, 2) IN (SELECT 1 AS c FROM t GROUP BY ROLLUP(c))", "NULL");
    GIVES("SELECT 'x', count(*) FROM t GROUP BY ROLLUP('x') HAVING 'x' IS NULL", "NULL|2");
    GIVES("CREATE INDEX by_n ON t((box.n));"
          "SELECT k FROM t WHERE box.n IN (5, 9) OR s::INT > 0", "1;2");
}
END_TEST

START_TEST(a_maintained_view_compares_members_as_its_query_does)
{
    DO(STANDARD "CREATE TABLE t(k INT, box STRUCT(n ANY), l ANY[]);"
       "INSERT INTO t SELECT value, json_object('n', value + 100), '[9, \"x\"]' "
       "  FROM generate_series(1, 500);"
       "CREATE MATERIALIZED VIEW listed AS SELECT k FROM t WHERE 9 = ANY(l)");
    GIVES("INSERT INTO t(l) VALUES ('[1, \"9\"]'); SELECT count(*) FROM listed", "501");
    DO("DROP MATERIALIZED VIEW listed; INSERT INTO t VALUES (0, '{\"n\":\"5\"}', '[\"7\"]');"
       "CREATE MATERIALIZED VIEW flags AS SELECT box.n, box.n < 8 AS b FROM t GROUP BY box.n;"
       "CREATE MATERIALIZED VIEW small AS SELECT box.n, sum(k) AS s FROM t GROUP BY box.n "
       "  HAVING box.n < 8;"
       "CREATE MATERIALIZED VIEW lists AS SELECT count(*) FROM t GROUP BY l HAVING 7 = ANY(l);"
       "CREATE INDEX by_flag ON flags(b); CREATE INDEX by_sum ON small(s)");
    GIVES("SELECT n FROM flags WHERE b = true; SELECT n FROM small WHERE s = 0;"
          "PRAGMA integrity_check", "5;5;ok");
    GIVES("FROM lists", "1");
    BALKS("INSERT INTO t(box) VALUES ('{\"n\":\"abc\"}'); FROM small", "cannot be compared");
}
END_TEST

START_TEST(an_index_on_a_member_runs_no_guarded_cast)
{
    DO(STANDARD "CREATE TABLE b(k INT, s TEXT, box STRUCT(n ANY));"
       "INSERT INTO b SELECT value, '1', json_object('n', value + 100) "
       "  FROM generate_series(1, 3000);"
       "INSERT INTO b VALUES (-1, 'abc', '{\"n\":\"5\"}'), (-2, 'abc', '{\"n\":7}');"
       "CREATE INDEX by_n ON b((box.n))");
    GIVES("SELECT sum(k) FROM b WHERE box.n > 3098 AND box.n > s::INT", "5999");
    GIVES("SELECT sum(k) FROM b WHERE (box.n > 3098 AND s::INT > 0) OR box.n = 200", "6099");
    GIVES("SELECT sum(k) FROM b WHERE s <> 'abc' AND box.n < 103 AND box.n > s::INT", "3");
    ck_assert_uint_le(rows_visited("SELECT sum(k) FROM b WHERE box.n = ANY([105, 106])", 11), 20);
    ck_assert_uint_le(
        rows_visited("SELECT sum(k) FROM b WHERE (box.n = 105 AND s LIKE '1%') OR box.n = 106", 11),
        20);
}
END_TEST

START_TEST(a_cte_keeps_the_large_values_of_all_its_readers)
{
    DO("CREATE TABLE u(id INT, body TEXT);"
       "INSERT INTO u VALUES (1, printf('%.5000c', 'a')), (2, printf('%.5000c', 'b'))");
    GIVES("WITH v AS NOT MATERIALIZED (WITH c AS MATERIALIZED (FROM u) FROM c) UPDATE u SET body ="
          " (SELECT body FROM v) WHERE id IN (SELECT id FROM v); SELECT length(body) FROM u",
          "5000;5000");
    GIVES("WITH c AS MATERIALIZED (FROM u) SELECT sum(id) OVER (ORDER BY id ROWS (SELECT "
          "length(body) FROM c) PRECEDING) FROM c", "1;3");
    GIVES("WITH c AS MATERIALIZED (FROM u) SELECT (SELECT sum(id) OVER (ORDER BY id ROWS "
          "length(c.body) PRECEDING) FROM u ORDER BY 1 DESC) FROM c", "3;3");
}
END_TEST

START_TEST(the_right_side_of_a_semi_join_runs_once)
{
    DO("CREATE TABLE t AS SELECT value AS id FROM generate_series(1, 100)");
    for (int round = 0; round < 9; round++)
        GIVES("SELECT count(*) FROM t SEMI JOIN (FROM t ORDER BY random() LIMIT 10) USING (id)",
              "10");
}
END_TEST

/* Changes the first letter of the name that a Parquet file gives for its writer. */
static void rename_writer(const char *path)
{
    static char bytes[4096];
    FILE *file = fopen(path, "r+");
    size_t size, at = 0;

    ck_assert_ptr_nonnull(file);
    size = fread(bytes, 1, sizeof bytes - 1, file);
    while (at < size && strncmp(bytes + at, "sdb version", strlen("sdb version")) != 0) at++;
    ck_assert_uint_lt(at, size);
    ck_assert_int_eq(fseek(file, (long)at, SEEK_SET), 0);
    ck_assert_int_eq(fputc('x', file), 'x');
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(only_a_parquet_file_that_sdb_wrote_has_its_recorded_types)
{
    struct kv_folder folder;
    char text[700];

    kv_folder_make(&folder);
    DO(STANDARD "CREATE TABLE t(d DECIMAL); INSERT INTO t VALUES (7)");
    for (int i = 0; i < 2; i++) {
        const char *path = kv_in(&folder, i ? "other.parquet" : "own.parquet");

        (void)snprintf(text, sizeof text, "COPY t TO '%s'", path);
        (void)sql_rows(sql, text);
        if (i) rename_writer(path);
        (void)snprintf(text, sizeof text, "SELECT typeof(d) FROM '%s'", path);
        GIVES(text, i ? "VARCHAR" : "DECIMAL");
    }
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(json_keeps_the_digits_of_a_real)
{
    GIVES("SELECT json_array(0.1 + 0.2)", "[0.30000000000000004]");
    GIVES("SELECT json_set('{}', '$.a', 0.1 + 0.2, '$.b', 0.5) ",
          "{\"a\":0.30000000000000004,\"b\":0.5}");
    GIVES("SELECT json_group_array(DISTINCT column1) FROM (VALUES (1), (1.0), (0.5), ('0.5'))",
          "[1,0.5,\"0.5\"]");
    BALKS("SELECT json_object(0.5, 1)", "TEXT");
}
END_TEST

START_TEST(json_each_compares_as_in_sqlite)
{
    DO("CREATE TABLE t(k INTEGER, s TEXT); INSERT INTO t VALUES (1, '1'), (2, '2')");
    GIVES("SELECT count(*) FROM t, json_each('[1, \"2\"]') WHERE value = s", "1");
    GIVES("SELECT count(*) FROM t, json_each(k) WHERE json = k + 0", "2");
    GIVES("SELECT count(*) FROM t, json_each WHERE json = k AND json = +k", "2");
}
END_TEST

static sdb_status count_row(sdb_call *call)
{
    int64_t *rows = sdb_call_state(call, sizeof *rows);

    if (!rows) return SDB_NOMEM;
    ++*rows;
    return SDB_OK;
}

static sdb_status give_count(sdb_call *call)
{
    const int64_t *rows = sdb_call_state(call, 0);

    sdb_give_int(call, rows ? *rows : 0);
    return SDB_OK;
}

START_TEST(a_programs_own_max_sees_every_row)
{
    OK(sdb_sql_define(sql, &(sdb_function){sizeof(sdb_function), "max", 1, .step = count_row,
                                           .finish = give_count}));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY); INSERT INTO t VALUES (7), (8), (9)");
    GIVES("SELECT max(id) FROM t", "3");
}
END_TEST

START_TEST(a_dropped_table_leaves_no_sequence)
{
    DO("PRAGMA foreign_keys = ON;"
       "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, up REFERENCES t ON DELETE CASCADE);"
       "CREATE TRIGGER again AFTER DELETE ON t BEGIN INSERT INTO t(up) VALUES (NULL); END");
    GIVES("DROP TABLE t; SELECT count(*) FROM sqlite_sequence", "0");
}
END_TEST

START_TEST(an_index_causes_no_error_and_no_conversion)
{
    DO("CREATE TABLE t(s TEXT PRIMARY KEY, u TEXT); CREATE INDEX by_u ON t(u); CREATE TABLE any(v);"
       "INSERT INTO t SELECT value, value FROM generate_series(1, 3000);"
       "INSERT INTO any VALUES (5), ('6')");
    GIVES("SELECT count(*) FROM t WHERE s = printf('%.70000c', '7')", "0");
    GIVES("SELECT count(*) FROM t WHERE u IN ('1', printf('%.70000c', '7'))", "1");
    ck_assert_uint_le(rows_visited("SELECT sum(s) FROM any JOIN t ON s = v", 6), 9);
    ck_assert_uint_le(rows_visited("SELECT count(*) FROM any JOIN t ON u < v AND u > '599'", 0), 9);
}
END_TEST

START_TEST(a_geography_column_is_checked_in_sqlites_dialect)
{
    DO("CREATE TABLE place(spot geography); INSERT INTO place VALUES (ST_Point(100, 80)), (NULL)");
    BALKS("INSERT INTO place VALUES (ST_Point(80, 100))", "place.spot: latitude 100");
}
END_TEST

START_TEST(an_offset_returns_whole_large_values)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT UNIQUE, body TEXT);"
       "INSERT INTO t SELECT value, 999 - value, printf('%.30000c', 'x') || value "
       "FROM generate_series(1, 90)");
    GIVES("SELECT id, substr(body, 30000) FROM (SELECT * FROM t ORDER BY name LIMIT 2 OFFSET 80)",
          "10|x10;9|x9");
    GIVES("SELECT substr(body, 30000) FROM t WHERE id % 2 LIMIT 2 OFFSET 40", "x81;x83");
    GIVES("SELECT id FROM t WHERE body LIKE '%7' LIMIT 9 OFFSET 7", "77;87");
    ck_assert_ptr_null(
        strstr(sql_rows(sql, "EXPLAIN SELECT * FROM t ORDER BY name LIMIT 2 OFFSET 80"), "SORT"));
}
END_TEST

START_TEST(a_call_is_not_computed_for_rows_that_the_query_does_not_reach)
{
    DO(STANDARD "CREATE TABLE t AS SELECT value AS k, value AS v FROM generate_series(1, 900);"
       "INSERT INTO t VALUES (0, 1099511627776)");
    GIVES("SELECT sum((SELECT count(*) FROM t WHERE k = o.k AND v::SMALLINT = o.k)) FROM t o "
          "WHERE k > 0", "900");
    GIVES("SELECT count(*) FROM t o WHERE k BETWEEN 1 AND 20 AND "
          "EXISTS (FROM t WHERE sqrt(k - 1) = o.k)", "20");
    DO("CREATE TABLE keyed(k INT PRIMARY KEY)");
    GIVES("SELECT (SELECT count(*) FROM (FROM keyed UNION ALL SELECT k FROM t) "
          "WHERE sign(k) > 0 AND sqrt(k - 1) = o.k) FROM t o WHERE k = 2", "1");
    /* A range key, a bound and a probe that fail; and an error that the query does reach. */
    GIVES("SELECT count(*) FROM t o JOIN t ON t.k > o.k - 999 AND sign(t.k) > o.k / 999 AND "
          "t.v::SMALLINT BETWEEN o.k AND o.k + 1 WHERE o.k > 0", "1799");
    GIVES("SELECT count(*) FROM t o WHERE EXISTS (FROM t WHERE sign(k * o.k) > 0 AND "
          "k BETWEEN o.v::SMALLINT AND o.v::SMALLINT + 1)", "900");
    GIVES("SELECT count(*) FROM (FROM t ORDER BY v) o WHERE EXISTS (FROM t WHERE "
          "sign(k * o.k) > 0 AND abs(k) = o.v::SMALLINT)", "900");
    GIVES("SELECT count(*) FROM t o SEMI JOIN (FROM t LIMIT 999) n ON n.v <= o.k AND "
          "n.v::SMALLINT > 0", "900");
    BALKS("SELECT count(*) FROM t o WHERE EXISTS (FROM t WHERE v::SMALLINT = o.k)", "out of range");
}
END_TEST

START_TEST(standardize_says_what_will_change)
{
    const char *findings;

    DO("CREATE TABLE p(id INTEGER PRIMARY KEY, n INT); CREATE INDEX half ON p(n / 2);"
       "CREATE INDEX next ON p(n + 1);"
       "CREATE TABLE c(p INT REFERENCES p ON DELETE CASCADE, q INT REFERENCES gone, s TEXT);"
       "CREATE VIEW w AS SELECT substr(s, s) FROM c, json_each(s) WHERE value = s");
    findings = sql_rows(sql, "ALTER DATABASE SET DIALECT standard DRY RUN");
    ck_assert_ptr_nonnull(strstr(findings, "can change its children"));
    ck_assert_ptr_nonnull(strstr(findings, "does not exist"));
    ck_assert_ptr_nonnull(strstr(findings, "p(n // 2)"));
    ck_assert_ptr_nonnull(strstr(findings, "from json_each()"));
    ck_assert_ptr_nonnull(strstr(findings, "position that is text"));
    ck_assert_ptr_null(strstr(findings, "next"));
    DO("CREATE VIEW v AS WITH\"p\"(n) AS (SELECT 1 UNION SELECT n + 1 FROM p WHERE n < 4) FROM p");
    (void)sql_rows(sql, "ALTER DATABASE SET DIALECT standard FORCE");
    GIVES("PRAGMA dialect; SELECT sum(n) FROM v", "standard;10");
}
END_TEST

START_TEST(a_materialized_view_adds_the_rates_of_its_series)
{
    DO("CREATE TABLE s(time TIMESTAMP, firmware TEXT, n REAL) ENGINE = SERIES; INSERT INTO s "
       "SELECT datetime('2024-01-01', value || ' minutes'), 'v' || (value / 5), value * 10 "
       "FROM generate_series(0, 9)");
    GIVES("SELECT increase(n, time), increase(n + 0, time) FROM s", "80.0|80.0");
    GIVES("CREATE MATERIALIZED VIEW v REFRESH ON DEMAND AS SELECT increase(n, time) FROM s;"
          "SELECT * FROM v", "80.0");
    GIVES("REFRESH MATERIALIZED VIEW v; SELECT * FROM v", "80.0");
}
END_TEST

/* ---- slow plans --------------------------------------------------------------------------- */

enum { TABLE_ROWS = 3000, VISITS_PER_ROW_MAX = 30, UNION_VISITS_PER_ROW_MAX = 50 };

static const struct counted_query {
    const char *query;
    int64_t answer;
} linear_queries[] = {
    {"SELECT count(*) FROM t WHERE EXISTS (FROM poor p WHERE p.kind = t.kind AND p.id = t.id)",
     3000},
    {"SELECT count(*) FROM timed s WHERE NOT EXISTS (FROM t WHERE t.tag = s.tag AND t.at = s.at)",
     0},
    {"SELECT sum((SELECT count(*) FROM mixed m WHERE m.id = t.id)) FROM t", 6000},
    {"SELECT count(*) FROM t a JOIN t b ON b.at BETWEEN a.at AND a.at + INTERVAL 1 MINUTE", 5999},
    {"SELECT count(*) FROM t WHERE EXISTS (FROM notes WHERE (doc ->> 'id')::INT = t.id)", 3000},
    {"SELECT count(*) FROM t a JOIN notes ON (doc ->> 'id')::INT IN (a.id, a.id + 1)", 5999},
    {"SELECT count(*) FROM t ANTI JOIN mixed m ON abs(m.id - 2) = t.id", 2},
    {"SELECT count(*) FROM t SEMI JOIN poor p ON p.kind = t.kind "
     "AND p.id BETWEEN t.id AND t.id + 2", 3000},
    {"SELECT count(*) FROM t WHERE EXISTS (FROM poor p WHERE kind < 1 AND abs(p.id) = t.id)", 1000},
    {"SELECT count(*) FROM t WHERE EXISTS (FROM (FROM notes UNION ALL SELECT 'broken') "
     "WHERE json_valid(doc) AND (doc ->> 'id')::INT = t.id)", 3000},
    {"SELECT count(*) FROM t JOIN poor p ON p.kind = t.kind AND p.id BETWEEN t.id AND t.id + 3",
     5997},
    {"SELECT count(*) FROM t JOIN poor p ON t.id BETWEEN p.id AND p.id + 3 AND p.kind = t.kind",
     5997},
    {"SELECT count(*) FROM t WHERE EXISTS (FROM (SELECT DISTINCT id, kind FROM t) p "
     "WHERE p.id + 1 = t.id AND p.kind <> t.kind)", 2999},
    {"SELECT count(*) FROM (FROM t LIMIT 9999) a JOIN poor p ON p.kind = a.kind AND p.id = a.id",
     3000},
    {"SELECT count(*) FROM t SEMI JOIN (SELECT DISTINCT id, tag, kind FROM poor) p "
     "ON p.id + 1 = t.id AND p.kind <> t.kind", 2999},
};

/* These search ranges in both arms of a UNION ALL. */
static const struct counted_query union_queries[] = {
    {"SELECT count(*) FROM t ANTI JOIN mixed m ON m.id = t.id + 1 OR m.id = -t.id", 1},
    {"SELECT count(*) FROM t ANTI JOIN mixed m "
     "ON m.at BETWEEN t.at + INTERVAL 1 MINUTE AND t.at + INTERVAL 2 MINUTE", 1},
};

static void create_joined_tables(void)
{
    DO(STANDARD "CREATE TABLE t(id INT, kind INT, tag TEXT, at TIMESTAMP);"
       "INSERT INTO t SELECT value, value % 3, 'a' || value % 3,"
       "  TIMESTAMP '2025-06-01' + INTERVAL (value) MINUTE FROM generate_series(1, 3000);"
       "CREATE TABLE poor AS FROM t; CREATE INDEX by_kind ON poor(kind);"
       "CREATE TABLE timed(at TIMESTAMP, tag TEXT, x DOUBLE) ENGINE = SERIES;"
       "INSERT INTO timed SELECT at, tag, id FROM t;"
       "CREATE TABLE columns ENGINE = COLUMN AS FROM t;"
       "CREATE TABLE notes AS SELECT json_object('id', id) AS doc FROM t;"
       "CREATE VIEW mixed AS FROM t UNION ALL FROM columns");
}

START_TEST(a_range_search_of_a_union_is_linear)
{
    create_joined_tables();
    ck_assert_uint_le(rows_visited(union_queries[_i].query, union_queries[_i].answer),
                      (uint64_t)UNION_VISITS_PER_ROW_MAX * TABLE_ROWS);
}
END_TEST

START_TEST(no_plan_runs_its_inner_side_for_each_row)
{
    create_joined_tables();
    ck_assert_uint_le(rows_visited(linear_queries[_i].query, linear_queries[_i].answer),
                      (uint64_t)VISITS_PER_ROW_MAX * TABLE_ROWS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("answers");
    TCase *cases = tcase_create("answers");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, optimizations_are_disabled_by_name);
    tcase_add_test(cases, a_prepared_statement_obeys_the_current_memory_limit);
    tcase_add_test(cases, a_memory_limit_does_not_change_what_a_join_finds);
    tcase_add_test(cases, a_join_that_spills_reads_no_row_of_an_anti_join);
    tcase_add_test(cases, a_recursion_reads_a_cte_whole_in_each_step);
    tcase_add_test(cases, a_list_of_keys_does_not_replace_the_first_column);
    tcase_add_test(cases, a_cte_without_recursive_reads_the_table_of_its_name);
    tcase_add_test(cases, the_standard_dialect_takes_no_value_for_another);
    tcase_add_test(cases, files_are_sources_like_tables);
    tcase_add_test(cases, a_quoted_number_is_compared_as_a_number);
    tcase_add_test(cases, stored_results_have_the_rules_of_queries);
    tcase_add_test(cases, a_group_key_replaces_no_check_and_no_frame_offset);
    tcase_add_test(cases, a_maintained_view_compares_members_as_its_query_does);
    tcase_add_test(cases, an_index_on_a_member_runs_no_guarded_cast);
    tcase_add_test(cases, a_cte_keeps_the_large_values_of_all_its_readers);
    tcase_add_test(cases, the_right_side_of_a_semi_join_runs_once);
    tcase_add_test(cases, only_a_parquet_file_that_sdb_wrote_has_its_recorded_types);
    tcase_add_test(cases, json_keeps_the_digits_of_a_real);
    tcase_add_test(cases, json_each_compares_as_in_sqlite);
    tcase_add_test(cases, a_programs_own_max_sees_every_row);
    tcase_add_test(cases, a_dropped_table_leaves_no_sequence);
    tcase_add_test(cases, an_index_causes_no_error_and_no_conversion);
    tcase_add_test(cases, a_geography_column_is_checked_in_sqlites_dialect);
    tcase_add_test(cases, an_offset_returns_whole_large_values);
    tcase_add_test(cases, a_call_is_not_computed_for_rows_that_the_query_does_not_reach);
    tcase_add_test(cases, standardize_says_what_will_change);
    tcase_add_test(cases, a_materialized_view_adds_the_rates_of_its_series);
    tcase_add_loop_test(cases, no_plan_runs_its_inner_side_for_each_row, 0, COUNT(linear_queries));
    tcase_add_loop_test(cases, a_range_search_of_a_union_is_linear, 0, COUNT(union_queries));
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
