/* SPDX-License-Identifier: Apache-2.0 */
/* test_matviews.c: materialized views: results, refusals, definitions and concurrent writers. */
#include <sdb/access.h>
#include <sdb/blob.h>

#include "index/model/model.h"
#include "tests/sql/sql_memory.h"

#define VIEW "CREATE MATERIALIZED VIEW "
#define OTHER(text, wanted) ck_assert_str_eq(sql_rows(other, text), wanted)

static sdb_sql *other;

static void open_two(void)
{
    open_memory();
    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, k, x)");
}

static void close_two(void)
{
    GIVES("PRAGMA quick_check", "ok");
    sdb_sql_close(other);
    close_memory();
}

START_TEST(sums_do_not_drift)
{
    DO(VIEW "v AS SELECT count(*), sum(x), avg(x), total(x) FROM t");
    GIVES("SELECT * FROM v", "0|NULL|NULL|0.0");
    DO("INSERT INTO t(x) VALUES (3), (1e100), (0.1), (-1e-300), (9e999)");
    GIVES("SELECT * FROM v", "5|Inf|Inf|Inf");
    GIVES("DELETE FROM t WHERE x > 9; SELECT \"sum(x)\" = 3.1 FROM v", "1");
    GIVES("DELETE FROM t WHERE id > 1; SELECT * FROM v", "1|3|3.0|3.0");
    BALKS("INSERT INTO t(x) VALUES (9223372036854775807); SELECT * FROM v", "integer overflow");
    GIVES("INSERT INTO t(x) VALUES (-4); SELECT \"sum(x)\" FROM v", "9223372036854775806");
    DO("CREATE TABLE p(d DECIMAL(30, 2)) STRICT; " VIEW "w(s, m) AS SELECT sum(d), max(d) FROM p");
    DO("INSERT INTO p VALUES ('123456789012345678901234.10'), (-0.2), (9), (10)");
    GIVES("SELECT s + 1 FROM w", "123456789012345678901253.90");
    GIVES("DELETE FROM p WHERE d > 10; SELECT * FROM w", "18.80|10.00");
    GIVES("TRUNCATE p; SELECT * FROM w", "NULL|NULL");
}
END_TEST

START_TEST(a_deleted_spelling_is_not_shown)
{
    DO(VIEW "v(k, n, m) AS SELECT k COLLATE NOCASE, count(*), min(x) FROM t GROUP BY 1");
    DO("INSERT INTO t(k, x) VALUES ('A', 1), ('a', 1.0), (NULL, NULL), (NULL, 5)");
    GIVES("SELECT n FROM v WHERE k = 'a'; SELECT * FROM v WHERE k IS NULL", "2;NULL|2|5");
    GIVES("DELETE FROM t WHERE id = 1; SELECT * FROM v WHERE k = 'A'", "a|1|1.0");
    GIVES("SELECT * FROM v WHERE k = 'A' COLLATE BINARY", "");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT * FROM v WHERE k = ?"), "by key"));
}
END_TEST

START_TEST(long_values_are_stored_or_refused)
{
    DO(VIEW "v AS SELECT k FROM t; " VIEW "w(k, m) AS SELECT k, max(x) FROM t GROUP BY k");
    DO("INSERT INTO t(k) SELECT hex(zeroblob(50000)) || (value % 2) FROM generate_series(1, 3)");
    GIVES("SELECT count(*) FROM v WHERE k = hex(zeroblob(50000)) || 1", "2");
    BALKS("INSERT INTO t(x) VALUES (zeroblob(70000))", "limit of 65527 bytes");
    GIVES("SELECT count(*) FROM w", "2");
}
END_TEST

START_TEST(unsupported_queries_are_refused_or_refreshed)
{
    static const char *const cases[][2] = {
        {"SELECT a.k FROM t a LEFT JOIN t b USING (x)", "outer join"},
        {"SELECT k FROM t UNION SELECT x FROM t", "UNION"},
        {"WITH c AS (SELECT * FROM t) SELECT * FROM c", "WITH"},
        {"SELECT * FROM (SELECT k FROM t)", "subquery in FROM"},
        {"SELECT k FROM t WHERE x IN (SELECT k FROM t)", "subquery"},
        {"SELECT rank() OVER (ORDER BY k) FROM t", "window function: rank"},
        {"SELECT count(DISTINCT k) FROM t", "DISTINCT: count"},
        {"SELECT group_concat(k) FROM t", "aggregate: group_concat"},
        {"SELECT k, max(x) FROM t", "neither grouped nor aggregated: k"},
        {"SELECT k FROM t GROUP BY ROLLUP (k)", "ROLLUP"},
        {"SELECT k FROM t WHERE random() NOT NULL", "non-deterministic function: random"},
        {"SELECT k FROM t WHERE x < date('now')", "current time"},
        {"SELECT k FROM t WHERE x < current_date", "current time"},
        {"SELECT date(x, 'localtime') FROM t", "time zone"},
        {"SELECT date(x, k) FROM t", "computed date modifier"},
        {"SELECT json_array(max(json_array(k))) FROM t", "a JSON function"},
        {"SELECT 1 FROM t a, t b, t c, t d, t e", "more than 4 times"},
        {"SELECT * FROM plain", "ordinary row table: plain"},
        {"SELECT value FROM t, json_each(x)", "table-valued"}};
    char text[200], expected[200];

    DO("CREATE VIEW plain AS SELECT k FROM t; INSERT INTO t VALUES (1, 2, 2), (2, 3, 4)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(text, sizeof text, VIEW "v AS %s", cases[i][0]);
        BALKS(text, cases[i][1]);
        (void)snprintf(text, sizeof text, VIEW "v REFRESH ON DEMAND AS %s", cases[i][0]);
        (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, cases[i][0]));
        DO(text);
        GIVES("UPDATE t SET k = k + 1; SELECT * FROM v", expected);
        (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, cases[i][0]));
        GIVES("REFRESH MATERIALIZED VIEW v; SELECT * FROM v", expected);
        BALKS("DROP TABLE t", "\"v\" depends on it");
        DO("DROP MATERIALIZED VIEW v");
    }
    BALKS("REFRESH MATERIALIZED VIEW plain", "no such materialized view");
    BALKS("DROP MATERIALIZED VIEW plain", "use DROP VIEW");
    BALKS(VIEW "v(a, b) AS SELECT k FROM t", "expected 2 columns");
    BALKS(VIEW "temp.v AS SELECT k FROM t", "temporary");
}
END_TEST

START_TEST(results_do_not_depend_on_the_connection)
{
    DO(VIEW "v AS SELECT date(x), id / 2 FROM t WHERE k LIKE 'a%'");
    OTHER("PRAGMA case_sensitive_like = ON; CREATE TEMP TABLE t(y); "
          "INSERT INTO main.t VALUES (1, 'A', '2024-01-02 03:04'); PRAGMA quick_check", "ok");
    BALKS("INSERT INTO t VALUES (2, 'a', 'now')", "current time");
    GIVES("SELECT * FROM v", "2024-01-02|0");
}
END_TEST

START_TEST(a_view_keeps_its_dialect)
{
    DO(VIEW "v AS SELECT CAST(k AS DATE), max(x / 2) FROM t GROUP BY 1");
    OK(sdb_sql_exec(sql, "PRAGMA dialect = standard", NULL, NULL));
    DO(VIEW "w AS SELECT CAST(k AS DATE), max(x / 2) FROM t GROUP BY 1");
    DO("INSERT INTO t VALUES (1, '2000-01-02', 3)");
    OK(sdb_sql_exec(sql, "PRAGMA dialect = sqlite", NULL, NULL));
    DO("INSERT INTO t VALUES (2, '2000-01-03', 5)");
    GIVES("SELECT * FROM v; SELECT * FROM w", "2000|2;2000-01-02|1.5;2000-01-03|2.5");
}
END_TEST

START_TEST(base_tables_keep_what_views_read)
{
    static const char *const refused[] = {
        "DROP TABLE t", "CREATE OR REPLACE TABLE t(k)", "ALTER TABLE t RENAME TO u",
        "ALTER TABLE t RENAME k TO j", "ALTER TABLE t RENAME x TO n", "ALTER TABLE t DROP k",
        "ALTER TABLE t ADD n", "ALTER TABLE t ALTER k TYPE TEXT", "ALTER TABLE t ALTER x TYPE TEXT",
        "DELETE FROM sqlite_schema WHERE name = 't'",
        "UPDATE sqlite_schema SET sql = replace(sql, 'k,', 'k TEXT,') WHERE name = 't'"};
    sdb_blob *blob;

    DO("INSERT INTO t VALUES (1, 'a', 'b'); PRAGMA writable_schema = ON");
    DO(VIEW "v AS SELECT k, count(*) AS n FROM t GROUP BY k");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        BALKS(refused[i], "materialized view \"v\" depends on it");
    BALKS("UPDATE sqlite_schema SET sql = sql || ', x' WHERE name = 'v'", "cannot be edited");
    BALKS("DELETE FROM v", "because it is a view");
    SAYS(sdb_blob_open(sql, NULL, "t", "k", 1, SDB_BLOB_WRITE, &blob), SDB_INVALID, "use UPDATE");
    OK(sdb_blob_open(sql, NULL, "t", "x", 1, SDB_BLOB_WRITE, &blob));
    OK(sdb_blob_close(blob));
    DO("ALTER TABLE t ADD y DEFAULT 7; " VIEW "s AS SELECT sum(y) FROM t");
    DO("ALTER TABLE t ALTER y SET DEFAULT 1; ALTER TABLE t ALTER k SET NOT NULL");
    DO("ALTER TABLE t RENAME x TO z; ALTER TABLE t DROP z; INSERT INTO t(k) VALUES ('a')");
    GIVES("SELECT * FROM v, s; PRAGMA quick_check", "a|2|8;ok");
    DO("DROP VIEW v; CREATE OR REPLACE MATERIALIZED VIEW s AS SELECT * FROM t");
    BALKS("ALTER TABLE t ADD w", "depends on it");
    DO("BEGIN; DROP VIEW s; DELETE FROM t; ROLLBACK; DELETE FROM t WHERE id = 1");
    GIVES("SELECT * FROM s; DROP VIEW s; DROP TABLE t", "2|a|1");
}
END_TEST

START_TEST(a_statement_does_not_read_its_own_rows)
{
    DO(VIEW "v AS SELECT x FROM t; INSERT INTO t(x) SELECT value FROM generate_series(1, 300)");
    GIVES("INSERT INTO t(x) SELECT x + 300 FROM v LIMIT 999; SELECT changes()", "300");
}
END_TEST

START_TEST(writers_of_one_group_do_not_conflict)
{
    DO(VIEW "v AS SELECT k, count(*), sum(x), min(x), max(x) FROM t GROUP BY k");
    DO("INSERT INTO t VALUES (1, 'a', 1), (2, 'a', 9)");
    GIVES("BEGIN; INSERT INTO t VALUES (3, 'a', 5); SELECT * FROM v", "a|3|15|1|9");
    OTHER("DELETE FROM t; SELECT * FROM v", "");
    OK(sdb__model_maintain(kv_keyspace(db, "sql/v/2"), 0));
    GIVES("COMMIT; SELECT * FROM v", "a|1|5|5|5");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE t SET x = 6 WHERE id = 3");
    OTHER("INSERT INTO t VALUES (9, 'a', 1)", "");
    GIVES("COMMIT; SELECT * FROM v", "a|2|7|1|6");
}
END_TEST

START_TEST(writers_of_matching_rows_of_a_join_conflict)
{
    DO("CREATE TABLE u(k INTEGER PRIMARY KEY, name); CREATE TABLE s(k INT, x); "
       "CREATE INDEX s_k ON s(k); INSERT INTO u VALUES (1, 'a'), (5, 'b')");
    DO(VIEW "v AS SELECT name, sum(x) FROM s JOIN u USING (k) GROUP BY name");
    DO("BEGIN; INSERT INTO s VALUES (1, 1)");
    OTHER("INSERT INTO s VALUES (1, 2); UPDATE u SET name = 'c' WHERE k = 5", "");
    DO("COMMIT; BEGIN; INSERT INTO s VALUES (2, 4)");
    OTHER("INSERT INTO u VALUES (2, 'a')", "");
    BALKS("COMMIT", "SDB_CONFLICT");
    DO("BEGIN; UPDATE u SET name = 'd' WHERE k = 1");
    OTHER("INSERT INTO s VALUES (1, 8)", "");
    BALKS("COMMIT", "SDB_CONFLICT");
    GIVES("SELECT * FROM v", "a|11");
}
END_TEST

START_TEST(no_writer_misses_a_new_view)
{
    DO("BEGIN; INSERT INTO t(x) VALUES (1)");
    OTHER(VIEW "v AS SELECT sum(x) FROM t", "");
    BALKS("COMMIT", "SDB_CONFLICT");
    DO("BEGIN; SELECT * FROM t");
    OTHER("INSERT INTO t(x) VALUES (2)", "");
    BALKS(VIEW "w AS SELECT x FROM t", "SDB_CONFLICT");
    GIVES("ROLLBACK; SELECT * FROM v", "2");
}
END_TEST

START_TEST(deltas_and_empty_groups_do_not_accumulate)
{
    uint64_t count;
    sdb_txn *txn;

    DO(VIEW "v AS SELECT k, sum(x) FROM t GROUP BY k; INSERT INTO t VALUES (1, 0, 1)");
    for (int i = 0; i < 500; i++) DO("UPDATE t SET k = k + 1; BEGIN; DELETE FROM t; ROLLBACK");
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txn, kv_keyspace(db, "sql/v/2"), NULL, &count));
    sdb_txn_abort(txn);
    ck_assert_uint_lt(count, 400);
}
END_TEST

/* These bytes are the example of docs/format/materialized-views.md. */
START_TEST(check_finds_a_wrong_counter)
{
    const sdb_slice key = TEXT("G\x21\x02\x01\x02\0\0\0\0\0\0\0\0");
    const sdb_slice value = TEXT("\x02\x01\x02\x00\x02\x01\x02\x81\x10\x02\xa6\x10\x80\x80\x60");
    char stored[64];
    size_t size;

    DO("INSERT INTO t VALUES (1, 1, 3); " VIEW "v AS SELECT k, count(*), sum(x) FROM t GROUP BY k");
    OK(sdb_get_copy(kv_keyspace(db, "sql/v/2"), key, stored, sizeof stored, &size));
    ck_assert(size == value.size && memcmp(stored, value.data, size) == 0);
    stored[size - 1] = 0x40;
    OK(sdb_put(NULL, kv_keyspace(db, "sql/v/2"), key, (sdb_slice){stored, size}));
    GIVES("SELECT * FROM v", "1|1|2");
    ck_assert(strstr(sql_rows(sql, "PRAGMA quick_check"), "differ from its query"));
    GIVES("REFRESH MATERIALIZED VIEW v; SELECT * FROM v", "1|1|3");
}
END_TEST

static sdb_verdict hide_x(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_READ && strcmp(access->detail, "x") == 0 ? SDB_IGNORE : SDB_ALLOW;
}

START_TEST(a_hidden_column_does_not_leak)
{
    DO(VIEW "v AS SELECT sum(x) FROM t");
    sdb_sql_on_access(sql, hide_x, NULL);
    DO("INSERT INTO t(x) VALUES (5)");
    BALKS("SELECT * FROM v", "SDB_DENIED");
    BALKS(VIEW "w AS SELECT x AS y FROM t", "SDB_DENIED");
    OTHER("SELECT * FROM v", "5");
}
END_TEST

static void use_standard_dialect(void)
{
    OK(sdb_sql_exec(sql, "PRAGMA dialect = standard", NULL, NULL));
}

START_TEST(names_in_lists_and_structs_are_dependencies)
{
    sdb_blob *blob;

    DO("CREATE TABLE u(z); INSERT INTO t VALUES (1, 'a', 'b')");
    DO(VIEW "v AS SELECT {a:hex(x), b:\"y\"} FROM t, u");
    BALKS("ALTER TABLE t RENAME x TO j", "depends on it");
    BALKS("ALTER TABLE u ADD x", "depends on it");
    BALKS("ALTER TABLE t ADD y DEFAULT 5", "depends on it");
    SAYS(sdb_blob_open(sql, NULL, "t", "x", 1, SDB_BLOB_WRITE, &blob), SDB_INVALID, "use UPDATE");
    use_standard_dialect();
    DO(VIEW "w AS SELECT [']', k::TEXT] FROM t, u");
    BALKS("ALTER TABLE u ADD k TEXT", "depends on it");
}
END_TEST

START_TEST(a_filter_sees_only_joined_rows)
{
    DO("CREATE INDEX i ON t(k); CREATE TABLE u(j PRIMARY KEY) WITHOUT ROWID; CREATE TABLE e(z)");
    DO("INSERT INTO t VALUES (1, 2, 'bad'), (2, 3, 'bad'); INSERT INTO u VALUES (9)");
    DO(VIEW "v AS SELECT k FROM u CROSS JOIN t ON k = j WHERE json_extract(x, '$[0]')");
    DO(VIEW "w AS SELECT k FROM e CROSS JOIN t WHERE json_extract(x, '$[0]')");
    DO(VIEW "g AS SELECT k FROM t JOIN u ON j = x ->> 0 WHERE json_valid(x)");
    DO(VIEW "s AS SELECT k FROM t WHERE x ->> 0 AND k = 7");
    BALKS("INSERT INTO u VALUES (2)", "malformed JSON");
    DO("DELETE FROM t WHERE id = 1; UPDATE t SET x = '[9]'; INSERT INTO u VALUES (2), (3)");
    GIVES("INSERT INTO e VALUES (NULL); SELECT * FROM v, w, g", "3|3|3");
}
END_TEST

START_TEST(a_row_that_fails_a_join_can_be_removed)
{
    static const char *const joins[] = {
        "a.id = e.body ->> 'a'", "a.id = coalesce(e.body ->> 'a', 1)", "a.id IS e.body ->> 'a'",
        "a.name = CAST(e.body ->> 'a' AS INT)", "a.id = e.body ->> 'a' OR a.id = e.id + 100"};
    char text[200];

    DO("CREATE TABLE e(id INTEGER PRIMARY KEY, kind, body);"
       "CREATE TABLE a(id INTEGER PRIMARY KEY, kind, name TEXT); CREATE INDEX e_kind ON e(kind);"
       "INSERT INTO e VALUES (1, 'x', '{\"a\": 1}'), (2, 'x', '{'), (3, 'x', '{'), (4, 'y', '{')");
    (void)snprintf(text, sizeof text, VIEW "v AS SELECT a.id, count(*) FROM a CROSS JOIN e "
                   "ON a.kind = e.kind AND (%s) GROUP BY a.id", joins[_i]);
    DO(text);
    BALKS("INSERT INTO a VALUES (1, 'x', '01')", "malformed JSON");
    DO("DELETE FROM e WHERE id = 2; UPDATE e SET body = '{\"a\": 1}' WHERE id = 3");
    GIVES("INSERT INTO a VALUES (1, 'x', '01'); SELECT * FROM v", "1|2");
    GIVES("DELETE FROM e WHERE id > 1; SELECT * FROM v", "1|1");
    GIVES("DELETE FROM a; SELECT * FROM v", "");
}
END_TEST

START_TEST(an_overflow_in_a_join_does_not_keep_a_row)
{
    DO("PRAGMA dialect = standard; CREATE TABLE e(n BIGINT);"
       "CREATE TABLE a(id INTEGER PRIMARY KEY);"
       "INSERT INTO e VALUES (1), (9223372036854775807);"
       VIEW "v AS SELECT count(*) FROM a CROSS JOIN e WHERE a.id = e.n + 1");
    GIVES("UPDATE e SET n = 1 WHERE n > 1; INSERT INTO a VALUES (2); SELECT * FROM v", "2");
}
END_TEST

START_TEST(create_refuses_case_sensitive_like)
{
    DO("PRAGMA case_sensitive_like = ON; INSERT INTO t(x) VALUES ('a')");
    BALKS(VIEW "v AS SELECT count(*) FROM t WHERE x LIKE 'A'", "case_sensitive_like");
    use_standard_dialect();
    DO(VIEW "v AS SELECT x LIKE 'A', x ILIKE 'A' FROM t");
    GIVES("SELECT * FROM v EXCEPT SELECT x LIKE 'A', x ILIKE 'A' FROM t", "");
}
END_TEST

START_TEST(rows_are_loaded_only_into_on_demand_views)
{
    DO("INSERT INTO t(x) VALUES (1); " VIEW "w AS SELECT x FROM t");
    DO("CREATE DEFERRED MATERIALIZED VIEW v REFRESH ON DEMAND AS SELECT x FROM t");
    DO("REFRESH MATERIALIZED VIEW v INSERT VALUES (7), (7)");
    GIVES("REFRESH MATERIALIZED VIEW v INSERT VALUES (-2); SELECT * FROM v", "7;7;-2");
    BALKS("REFRESH MATERIALIZED VIEW v INSERT VALUES (1, 2)", "expected 1 values");
    BALKS("REFRESH MATERIALIZED VIEW v INSERT VALUES ((SELECT x FROM v))", "subquery");
    BALKS("REFRESH MATERIALIZED VIEW w INSERT VALUES (1)", "REFRESH ON DEMAND");
    BALKS("REFRESH MATERIALIZED VIEW w v", "SDB_INVALID");
    GIVES("REFRESH MATERIALIZED VIEW CONCURRENTLY v; SELECT * FROM v", "1");
}
END_TEST

START_TEST(unrelated_migrations_succeed)
{
    static const char *const affected[] = {
        "FROM t", "SELECT * FROM t QUALIFY rank() OVER () = 1", "SELECT q FROM named",
        "WITH c AS (SELECT DISTINCT * FROM t) SELECT k FROM c", "SELECT DISTINCT ON (k) * FROM t",
        "SELECT 1 WHERE (1, 2, 3) IN t", "SELECT 1 FROM t NATURAL JOIN t b",
        "PIVOT t ON k IN (1) USING sum(x)"};
    char text[200];

    DO("CREATE VIEW named(q) AS SELECT \"note\" FROM t; INSERT INTO t VALUES (1, 2, 3), (2, 2, 4)");
    for (size_t i = 0; i < sizeof affected / sizeof *affected; i++) {
        (void)snprintf(text, sizeof text, VIEW "d REFRESH ON DEMAND AS %s", affected[i]);
        DO(text);
        BALKS("ALTER TABLE t ADD note TEXT", "depends on it");
        DO("DROP VIEW d");
    }
    DO(VIEW "d REFRESH ON DEMAND AS SELECT count(*) FROM t; " VIEW "v AS SELECT sum(x) FROM t");
    DO("INSERT INTO t(x) VALUES (10); ALTER TABLE t ADD note TEXT");
    BALKS("ALTER TABLE t ADD CONSTRAINT c UNIQUE (k)", "UNIQUE constraint failed");
    GIVES("ALTER TABLE t ADD CONSTRAINT c UNIQUE (x); SELECT * FROM d, v", "2|17");
    GIVES("DELETE FROM t WHERE x = 3; SELECT * FROM v", "14");
}
END_TEST

START_TEST(lists_and_lambdas_are_maintained)
{
    use_standard_dialect();
    DO("CREATE TABLE s(a INT, l INT[]); INSERT INTO s VALUES (1, [1, 2]), (5, [1, 2])");
    DO(VIEW "v(m) AS SELECT list_transform(l, y -> y + a) FROM s");
    DO(VIEW "w(m, n) AS SELECT list_filter(l, y -> y > 1), count(*) FROM s GROUP BY 1");
    DO("INSERT INTO s VALUES (2, [7]); DELETE FROM s WHERE a = 1");
    GIVES("SELECT m[1] FROM v ORDER BY 1; SELECT m[1], n FROM w ORDER BY 1", "6;9;2|1;7|1");
    BALKS(VIEW "u AS SELECT unnest(l) FROM s", "it uses unnest");
}
END_TEST

START_TEST(a_primary_key_determines_its_row)
{
    DO("CREATE TABLE n(p TEXT PRIMARY KEY, g)");
    BALKS(VIEW "v AS SELECT g, count(*) FROM n GROUP BY p", "neither grouped");
    use_standard_dialect();
    DO("CREATE TABLE s(p TEXT PRIMARY KEY, g INT); INSERT INTO s VALUES ('a', 1)");
    DO(VIEW "v AS SELECT count(*), g + 1 FROM s JOIN t ON k = p GROUP BY p");
    DO(VIEW "w AS SELECT id, x, count(*) FROM t GROUP BY id");
    BALKS(VIEW "u AS SELECT x FROM s, t GROUP BY p", "GROUP BY");
    DO("INSERT INTO t VALUES (1, 'a', 5), (2, 'a', 6); UPDATE s SET g = 8");
    GIVES("SELECT * FROM v; SELECT * FROM w", "2|9;1|5|1;2|6|1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("materialized views");
    TCase *cases = tcase_create("materialized views");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_two, close_two);
    tcase_add_test(cases, sums_do_not_drift);
    tcase_add_test(cases, a_deleted_spelling_is_not_shown);
    tcase_add_test(cases, long_values_are_stored_or_refused);
    tcase_add_test(cases, unsupported_queries_are_refused_or_refreshed);
    tcase_add_test(cases, results_do_not_depend_on_the_connection);
    tcase_add_test(cases, a_view_keeps_its_dialect);
    tcase_add_test(cases, base_tables_keep_what_views_read);
    tcase_add_test(cases, a_statement_does_not_read_its_own_rows);
    tcase_add_test(cases, writers_of_one_group_do_not_conflict);
    tcase_add_test(cases, writers_of_matching_rows_of_a_join_conflict);
    tcase_add_test(cases, no_writer_misses_a_new_view);
    tcase_add_test(cases, deltas_and_empty_groups_do_not_accumulate);
    tcase_add_test(cases, check_finds_a_wrong_counter);
    tcase_add_test(cases, a_hidden_column_does_not_leak);
    tcase_add_test(cases, names_in_lists_and_structs_are_dependencies);
    tcase_add_test(cases, a_filter_sees_only_joined_rows);
    tcase_add_loop_test(cases, a_row_that_fails_a_join_can_be_removed, 0, 5);
    tcase_add_test(cases, an_overflow_in_a_join_does_not_keep_a_row);
    tcase_add_test(cases, create_refuses_case_sensitive_like);
    tcase_add_test(cases, rows_are_loaded_only_into_on_demand_views);
    tcase_add_test(cases, unrelated_migrations_succeed);
    tcase_add_test(cases, lists_and_lambdas_are_maintained);
    tcase_add_test(cases, a_primary_key_determines_its_row);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
