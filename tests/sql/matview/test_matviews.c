/* SPDX-License-Identifier: Apache-2.0 */
/* test_matviews.c: materialized views: results, refusals, definitions and concurrent writers. */
#include <sdb/access.h>
#include <sdb/blob.h>
#include <sdb/function.h>
#include <sdb/hook.h>

#include "engine/base/status.h"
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

/* ---- searches and indexes ----------------------------------------------------------------- */

static sdb_status count_visit(sdb_call *call)
{
    ++*(unsigned *)sdb_call_context(call);
    sdb_give_int(call, 1);
    return SDB_OK;
}

/* visit() must be the first filter. A full scan of these views visits 600 rows. */
START_TEST(a_search_visits_few_rows)
{
    static const char *const cases[][2] = {
        {"count(*) FROM v WHERE visit(n) AND day BETWEEN '2020-02-01' AND '2020-02-03'", "9"},
        {"count(*) FROM v WHERE visit(n) AND day = '2020-02-01' AND shop > 0", "2"},
        {"count(*) FROM v WHERE visit(n) AND day IN ('2020-01-05', '2020-03-01')", "6"},
        {"count(*) FROM v WHERE visit(n) AND day IS NULL", "0"},
        {"day, shop FROM v WHERE visit(n) ORDER BY day DESC LIMIT 2", "2020-07-18|0;2020-07-18|1"},
        {"shop FROM v WHERE visit(n) ORDER BY day, shop DESC LIMIT 4", "2;1;0;2"},
        {"min(day) FROM v WHERE visit(n)", "2020-01-01"},
        {"max(day) FROM v WHERE visit(n) AND day < '2020-03-01'", "2020-02-29"},
        {"sum(n) FROM v WHERE visit(n) GROUP BY day ORDER BY day DESC LIMIT 2", "6;6"},
        {"count(*) FROM p JOIN v ON day BETWEEN p.at AND p.at + 1 WHERE visit(n)", "12"},
        {"total FROM v WHERE visit(n) ORDER BY total DESC LIMIT 1", "598.75"},
        {"max(total) FROM v WHERE visit(n)", "598.75"},
        {"count(*) FROM v WHERE visit(n) AND total < 3", "3"},
        {"count(*) FROM v WHERE visit(n) AND total IN (0.75, 1.25, 7)", "2"},
        {"count(*) FROM v WHERE visit(n) AND high >= 299", "3"},
        {"day FROM v WHERE visit(n) AND shop = 1 ORDER BY day DESC LIMIT 1", "2020-07-18"},
        {"high FROM p JOIN v ON p.id = shop WHERE visit(n) ORDER BY high DESC LIMIT 1", "299.75"},
        {"count(*) FROM r WHERE visit(shop) AND day > '2020-07-16'", "12"},
        {"count(*) FROM r WHERE visit(shop) AND price <= 1", "5"},
        {"count(*) FROM d WHERE visit(n) AND high < 2", "3"}};
    static unsigned visits;
    char text[200];

    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "visit", .args = 1,
                                           .each = count_visit, .context = &visits}));
    DO("PRAGMA dialect = standard; CREATE TABLE s(day DATE, shop INT, price DECIMAL(8, 2));"
       "CREATE TABLE p(id INT PRIMARY KEY, at DATE);"
       "INSERT INTO p VALUES (1, '2020-02-01'), (2, '2020-03-01');"
       "INSERT INTO s SELECT DATE '2020-01-01' + i // 6, i % 3, i / 4 FROM range(1200) t(i);"
       VIEW "v AS SELECT day, shop, count(*) n, sum(price) total, max(price) high FROM s "
       "GROUP BY day, shop;" VIEW "r AS FROM s;" VIEW "d REFRESH ON DEMAND AS FROM v;"
       "CREATE INDEX ON v(total DESC); CREATE INDEX ON v(high); CREATE INDEX ON r(price);"
       "CREATE UNIQUE INDEX ON v(shop, day); CREATE INDEX ON d(high)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(text, sizeof text, "SELECT %s", cases[i][0]);
        visits = 0;
        GIVES(text, cases[i][1]);
        ck_assert_msg(visits <= 150, "%s: %u rows", text, visits);
    }
    visits = 0;
    GIVES("SELECT count(*) FROM v NOT INDEXED WHERE visit(n) AND total < 3", "3");
    ck_assert_uint_eq(visits, 600);
}
END_TEST

START_TEST(ranges_and_lists_add_no_error)
{
    DO("PRAGMA dialect = standard; CREATE TABLE many(id INTEGER PRIMARY KEY, a INT, b INT);"
       "CREATE INDEX many_a ON many(a); CREATE INDEX many_b ON many(b);"
       "INSERT INTO many SELECT i, 1000 - i, i % 100 FROM range(1000) r(i);"
       "CREATE TABLE few(id INTEGER PRIMARY KEY, k INT);"
       "INSERT INTO few SELECT i, 300 - i FROM range(300) r(i);"
       "CREATE TABLE none(id INTEGER PRIMARY KEY, at TIMESTAMP);"
       VIEW "v AS SELECT a, count(*) n FROM many GROUP BY a;"
       VIEW "w AS SELECT at, count(*) n FROM none GROUP BY at");
    GIVES("SELECT a FROM few JOIN v ON a BETWEEN k AND k + 1 WHERE id + 0 < 2 ORDER BY +a",
          "299;300;300;301");
    GIVES("SELECT m.id FROM few JOIN many m ON b = few.id WHERE m.id = ANY([99, 100]) "
          "ORDER BY +b", "100;99");
    GIVES("SELECT m.id FROM few JOIN many m ON m.id = ANY([k]) WHERE few.id + 0 < 2 "
          "ORDER BY +k", "299;300");
    GIVES("SELECT count(*) FROM w WHERE at > ('x' || 1)::TIMESTAMP", "0");
    GIVES("SELECT count(*) FROM none WHERE id = ANY(('[1' || ',')::INT[])", "0");
    DO("DELETE FROM none WHERE id = ANY(('[1' || ',')::INT[])");
    GIVES("SELECT 1 UNION ALL SELECT id FROM none WHERE id = ANY(('[1' || ',')::INT[])", "1");
    GIVES("SELECT 1 UNION ALL SELECT id FROM none WHERE id = ANY((SELECT '[1,')::INT[])", "1");
    GIVES("SELECT 1 UNION ALL SELECT 2 FROM w WHERE at > ('x' || 1)::TIMESTAMP", "1");
    DO("CREATE TABLE copied AS SELECT id FROM none WHERE id = ANY(('[1' || ',')::INT[])");
    DO("CREATE TABLE texts(list TEXT, bound TEXT);"
       "INSERT INTO texts VALUES ('[7]', '1'), ('', '')");
    GIVES("SELECT id FROM texts LEFT JOIN many ON list <> '' AND id = ANY(list::INT[])", "7;NULL");
    GIVES("SELECT a FROM texts LEFT JOIN v ON bound <> '' AND a <= bound::INT", "1;NULL");
}
END_TEST

/* The keys share more than the 64 bytes that are stored in order, and need several chunks. */
START_TEST(long_keys_come_in_order)
{
    sdb_sql *small;

    DO("INSERT INTO t(k, x) SELECT printf('%.70c%d', 'a', value * 7 % 500), value % 2 FROM "
       "generate_series(1, 1000); INSERT INTO t(k) VALUES (NULL), ('a'), ('b');"
       VIEW "v(k, x, n) AS SELECT k, x, count(*) FROM t GROUP BY k, x");
    OK(sdb_sql_open(db, &(sdb_sql_options){sizeof(sdb_sql_options), .memory_bytes = 100000},
                    &small));
    for (int i = 0; i < 3; i++) {
        static const char *const tails[] = {"ORDER BY k", "ORDER BY k DESC NULLS FIRST, x DESC",
                                            "WHERE k > printf('%.70c3', 'a') ORDER BY k DESC"};
        char text[200], *rows;

        (void)snprintf(text, sizeof text, "SELECT substr(k, 70), x FROM (SELECT DISTINCT k, x "
                       "FROM t) %s LIMIT 400", tails[i]);
        rows = strdup(sql_rows(sql, text));
        (void)snprintf(text, sizeof text, "SELECT substr(k, 70), x FROM v %s LIMIT 400", tails[i]);
        ck_assert(!strstr(rows, "SDB_") && strcmp(sql_rows(small, text), rows) == 0);
        free(rows);
    }
    sdb_sql_close(small);
}
END_TEST

START_TEST(only_an_index_on_an_aggregate_makes_writers_of_a_group_conflict)
{
    DO(VIEW "v(k, j, s) AS SELECT k, id % 2, sum(x) FROM t GROUP BY 1, 2; CREATE INDEX j ON v(j)");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t VALUES (1, 'a', 1)");
    OTHER("INSERT INTO t VALUES (3, 'a', 2)", "");
    GIVES("COMMIT; SELECT * FROM v INDEXED BY j", "a|1|3");
    DO("BEGIN; INSERT INTO t VALUES (5, 'a', 4)");
    OTHER("CREATE INDEX s ON v(s)", "");
    BALKS("COMMIT", "SDB_CONFLICT");
    DO("BEGIN; INSERT INTO t VALUES (7, 'b', 4)");
    OTHER("INSERT INTO t VALUES (5, 'a', 8)", "");
    DO("COMMIT; BEGIN; INSERT INTO t VALUES (9, 'c', 1)");
    OTHER("INSERT INTO t VALUES (11, 'c', 2)", "");
    BALKS("COMMIT", "SDB_CONFLICT");
    GIVES("SELECT k, s FROM v INDEXED BY s", "c|2;b|4;a|11");
}
END_TEST

/* Writers remember the cancelled values at each end of a group, until those return. */
START_TEST(an_index_follows_deleted_and_restored_extremes)
{
    static const char *const steps[][2] = {
        {"BEGIN; DELETE FROM t WHERE x < 30 OR x > 170", "30|170"},
        {"SAVEPOINT s; DELETE FROM t WHERE x < 60", "60|170"},
        {"ROLLBACK TO s; DELETE FROM t WHERE x > 140", "30|140"},
        {"DELETE FROM t WHERE x < 50; INSERT INTO t(k, x) VALUES (1, 5), (1, 190)", "5|190"},
        {"DELETE FROM t WHERE x IN (5, 190); REFRESH MATERIALIZED VIEW v", "50|140"},
        {"UPDATE t SET x = 200 - x; COMMIT", "60|150"}};

    DO("INSERT INTO t SELECT value, 1, iif(value > 100, 301 - value, value) FROM "
       "generate_series(1, 200);"
       VIEW "v(k, low, high) AS SELECT k, min(x), max(x) FROM t GROUP BY k;"
       "CREATE INDEX i ON v(low, high)");
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        DO(steps[i][0]);
        GIVES("SELECT low, high FROM v INDEXED BY i", steps[i][1]);
        GIVES("PRAGMA quick_check", "ok");
    }
}
END_TEST

START_TEST(a_failing_index_key_is_reported_to_readers)
{
    DO(VIEW "v(k, s) AS SELECT k, sum(x) FROM t GROUP BY k; CREATE INDEX s ON v(s);"
       "INSERT INTO t VALUES (1, 1, 9223372036854775807), (2, 1, 1), (3, 2, 5)");
    BALKS("SELECT k FROM v ORDER BY s LIMIT 1", "cannot search index s");
    GIVES("PRAGMA quick_check; DELETE FROM t WHERE id = 1; SELECT k FROM v ORDER BY s LIMIT 1",
          "ok;1");
    BALKS(VIEW "w AS SELECT x FROM t; CREATE INDEX x ON w(x); "
          "INSERT INTO t(x) VALUES (hex(zeroblob(40000)))", "a key of index x");
    GIVES("SELECT count(*) FROM w WHERE x > hex(zeroblob(40000)) OR x = hex(zeroblob(40000))", "0");
}
END_TEST

START_TEST(indexes_are_defined_listed_repaired_and_dropped)
{
    static const char *const refused[][2] = {
        {"CREATE INDEX n ON v(z)", "view \"v\": no such column: z"},
        {"CREATE INDEX n ON v(s + 1)", "cannot have an expression"},
        {"CREATE INDEX n ON v(s) WHERE s > 1", "cannot have WHERE"},
        {"CREATE INDEX n ON v USING vector(s)", "cannot have USING"},
        {"CREATE INDEX n ON v(k COLLATE other)", "user-defined collation"},
        {"CREATE UNIQUE INDEX n ON v(s)", "all terms of its GROUP BY"},
        {"CREATE UNIQUE INDEX n ON d(x)", "UNIQUE constraint failed"},
        {"REFRESH MATERIALIZED VIEW d INSERT VALUES (2, 0)", "UNIQUE constraint failed"},
        {"ALTER TABLE v RENAME TO n", "view"}};

    DO("INSERT INTO t VALUES (1, 'a', 5), (2, 'b', 5);"
       VIEW "v(k, s) AS SELECT k, sum(x) FROM t GROUP BY k;"
       VIEW "d REFRESH ON DEMAND AS SELECT id, x FROM t;"
       "CREATE INDEX i ON v(S DESC, \"k\" COLLATE NOCASE); CREATE UNIQUE INDEX u ON d(id)");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        BALKS(refused[i][0], refused[i][1]);
    OTHER("PRAGMA index_list(v); PRAGMA index_info(i); PRAGMA index_xinfo(i)",
          "0|i|0|c|0;0|1|s;1|0|k;0|1|s|1|BINARY|1;1|0|k|0|NOCASE|1");
    GIVES("REFRESH MATERIALIZED VIEW d INSERT VALUES (0, 7); SELECT x FROM d INDEXED BY u",
          "7;5;5");
    OK(sdb_put(NULL, kv_keyspace(db, "sql/i/4"), TEXT("G\x10\x10G\x10\0\0\0\0\0\0\0\0"),
               TEXT("\0\0\x02")));
    BALKS("SELECT * FROM v INDEXED BY i", "run REINDEX");
    ck_assert(strstr(sql_rows(sql, "PRAGMA quick_check"), "index i differs"));
    GIVES("REINDEX v; ANALYZE i; ALTER TABLE t ADD CONSTRAINT c UNIQUE (k); PRAGMA quick_check",
          "ok");
    GIVES("BEGIN; DROP INDEX i; INSERT INTO t VALUES (3, 'c', 1); ROLLBACK; DROP VIEW d;"
          "SELECT name FROM sqlite_schema WHERE type = 'index' AND sql NOT NULL", "i");
}
END_TEST

START_TEST(a_snapshot_searches_what_was_dropped_after_it)
{
    static const char *const drops[] = {"DROP INDEX i", "DROP VIEW v", "DROP VIEW v; DROP TABLE t"};

    DO("INSERT INTO t SELECT value, value, -value FROM generate_series(1, 500);"
       VIEW "v(k, s) AS SELECT k, sum(x) FROM t GROUP BY k; CREATE INDEX i ON v(s);"
       "CREATE INDEX j ON t(x)");
    GIVES("BEGIN; SELECT count(*) FROM v", "500");
    OTHER(drops[_i], "");
    GIVES("SELECT k FROM v WHERE s > -2; SELECT s FROM v WHERE k > 499;"
          "SELECT k FROM t WHERE x > -2 AND id < 9; COMMIT", "1;-500;1");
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
    tcase_add_test(cases, a_search_visits_few_rows);
    tcase_add_test(cases, ranges_and_lists_add_no_error);
    tcase_add_test(cases, long_keys_come_in_order);
    tcase_add_test(cases, only_an_index_on_an_aggregate_makes_writers_of_a_group_conflict);
    tcase_add_test(cases, an_index_follows_deleted_and_restored_extremes);
    tcase_add_test(cases, a_failing_index_key_is_reported_to_readers);
    tcase_add_test(cases, indexes_are_defined_listed_repaired_and_dropped);
    tcase_add_loop_test(cases, a_snapshot_searches_what_was_dropped_after_it, 0, 3);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
