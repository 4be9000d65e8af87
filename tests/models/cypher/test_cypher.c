/* SPDX-License-Identifier: Apache-2.0 */
/* test_cypher.c: <sdb/cypher.h>: parameters, transactions, plans, limits, and cypher() in SQL. */
#include <sdb/access.h>

#include "tests/models/cypher/cypher_fixture.h"

static char rows[8192];

static int add_row(void *context, sdb_stmt *stmt)
{
    (void)context;
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_slice text = sdb_stmt_text(stmt, i);
        const size_t size = strlen(rows);

        (void)snprintf(rows + size, sizeof rows - size, "%s%.*s", i ? "|" : size ? ";" : "",
                       (int)text.size, (const char *)text.data);
    }
    return 0;
}

const char *cypher_rows(sdb_sql *sql, const char *text)
{
    sdb_cypher_options options = SDB_CYPHER_OPTIONS_INIT;
    sdb_status status;

    options.notation = SDB_CYPHER_LITERAL;
    rows[0] = '\0';
    status = sdb_cypher_exec(sql, &options, text, add_row, NULL);
    if (status != SDB_OK)
        (void)snprintf(rows, sizeof rows, "%s: %s", sdb_status_name(status), sdb_errmsg());
    return rows;
}

sdb_sql *cypher_open(const sdb_sql_options *options)
{
    sdb_sql *sql;
    sdb_db *db;

    MUST(sdb_open(":memory:", NULL, &db));
    MUST(sdb_sql_open(db, options, &sql));
    return sql;
}

void cypher_close(sdb_sql *sql)
{
    sdb_db *db;

    (void)sdb_sql_database(sql, 0, &db);
    sdb_sql_close(sql);
    MUST(sdb_close(db));
}

static void expect_error(sdb_sql *sql, const char *text, sdb_status status, const char *words)
{
    SAYS(sdb_cypher_exec(sql, NULL, text, NULL, NULL), status, words);
}

static sdb_stmt *prepare(sdb_sql *sql, const char *text)
{
    sdb_stmt *stmt;

    MUST(sdb_cypher_prepare(sql, NULL, text, SDB_SQL_WHOLE, &stmt, NULL));
    return stmt;
}

static const char *run(sdb_stmt *stmt)
{
    sdb_status status;

    rows[0] = '\0';
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) (void)add_row(NULL, stmt);
    return status == SDB_END ? rows : sdb_errmsg();
}

/* ---- statements --------------------------------------------------------------------------- */

START_TEST(parameters_and_columns_keep_their_types)
{
    sdb_sql *sql = cypher_open(NULL);
    sdb_stmt *stmt = prepare(sql, "RETURN $a AS a, $b, $`c d`.k, 0.0 / 0.0");

    ck_assert_uint_eq(sdb_stmt_param(stmt, "$c d"), 3);
    ck_assert_str_eq(sdb_stmt_name(stmt, 1), "$b");
    SAYS(sdb_stmt_step(stmt), SDB_INVALID, "has no value");
    OK(sdb_cypher_bind_bool(stmt, 1, 7));
    OK(sdb_stmt_bind_blob(stmt, 2, "x", 1));
    SAYS(sdb_cypher_bind_json(stmt, 3, "{\"k\": ", SDB_SQL_WHOLE), SDB_INVALID, "malformed JSON");
    OK(sdb_cypher_bind_json(stmt, 3, "{\"k\": [1, 2.5, \"\\u00e9\", {\"z\": null}]}",
                            SDB_SQL_WHOLE));
    SAYS(sdb_stmt_step(stmt), SDB_INVALID, "$b is a blob");
    OK(sdb_stmt_bind_null(stmt, 2));
    ck_assert_str_eq(run(stmt), "1||[1,2.5,\"\xc3\xa9\",{\"z\":null}]|");
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_cypher_column_type(stmt, 0), SDB_CYPHER_BOOLEAN);
    ck_assert_int_eq(sdb_cypher_column_type(stmt, 1), SDB_CYPHER_NULL);
    ck_assert_int_eq(sdb_cypher_column_type(stmt, 2), SDB_CYPHER_LIST);
    ck_assert_int_eq(sdb_cypher_column_type(stmt, 3), SDB_CYPHER_FLOAT);
    ck_assert_str_eq(sdb_stmt_show(stmt).data, "RETURN $a AS a, $b, $`c d`.k, 0.0 / 0.0");
    sdb_stmt_free(stmt);
    expect_error(sql, "MATCH (n)\nRETURN 'é', m", SDB_INVALID, "line 2, column 13: variable `m`");
    ck_assert_uint_eq(sdb_sql_wrong_at(sql), 23);
    expect_error(sql, "UNWIND [1, 0] AS x\n RETURN 1 + (2 / x)", SDB_INVALID, "line 2, column 14");
    cypher_close(sql);
}
END_TEST

START_TEST(a_failed_statement_changes_nothing)
{
    sdb_sql *sql = cypher_open(NULL);

    expect_error(sql, "UNWIND [1, 0] AS x CREATE ({v: 1 / x})", SDB_INVALID, "division by zero");
    GIVES("SELECT name FROM sqlite_schema", "");
    DO("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES (1)");
    RUN("CREATE CONSTRAINT FOR (n:A) REQUIRE n.v IS UNIQUE; CREATE (:A {v: 3})-[:R]->()");
    expect_error(sql, "UNWIND [1, 2, 3] AS x CREATE (:A {v: x})", SDB_CONSTRAINT, "column 30");
    expect_error(sql, "MATCH (n:A) SET n.v = 4 DELETE n", SDB_CONSTRAINT, "DETACH DELETE");
    DO("SAVEPOINT s");
    RUN("MATCH (n) DETACH DELETE n");
    DO("ROLLBACK TO s");
    RETURNS("MATCH p = (:A)-->() RETURN p", "<(:A {v: 3})-[:R]->()>");
    DO("ROLLBACK");
    RETURNS("MATCH (n) RETURN count(*)", "0");
    DO("PRAGMA query_only = 1");
    expect_error(sql, "CREATE ()", SDB_READONLY, "");
    ck_assert_int_eq(sdb_sql_exec(sql, "SELECT * FROM cypher('CREATE ()')", NULL, NULL),
                     SDB_READONLY);
    RETURNS("MATCH (n) RETURN count(*)", "0");
    cypher_close(sql);
}
END_TEST

START_TEST(batches_do_not_change_the_meaning)
{
    sdb_sql *sql = cypher_open(NULL);

    RUN("CREATE ({v: 0})");
    RUN("UNWIND range(1, 300) AS i MATCH (n) WHERE n.v = 0 SET n.v = i");
    RETURNS("MATCH (n) RETURN n.v", "300");
    RETURNS("UNWIND range(1, 150) AS i UNWIND [[[1], 2], [[1, 2]]] AS l RETURN l, count(*) "
            "ORDER BY l", "[[1], 2]|150;[[1, 2]]|150");
    cypher_close(sql);
}
END_TEST

START_TEST(transactions_conflict_only_on_the_same_data)
{
    sdb_sql *sql = cypher_open(NULL), *other;
    sdb_stmt *reader = prepare(sql, "UNWIND range(1, 200) AS i MATCH (n:B) RETURN n.v");
    unsigned count = 1;
    sdb_db *db;

    (void)sdb_sql_database(sql, 0, &db);
    OK(sdb_sql_open(db, NULL, &other));
    RUN("CREATE CONSTRAINT FOR (n:A) REQUIRE n.v IS UNIQUE");
    DO("BEGIN");
    RUN("CREATE (:B {v: 1})");
    ck_assert_str_eq(cypher_rows(other, "CREATE (:B {v: 2})"), "");
    OK(sdb_stmt_step(reader));
    DO("COMMIT"); /* the reader keeps the rest of its rows */
    while (sdb_stmt_step(reader) == SDB_OK) count++;
    ck_assert_uint_eq(count, 200);
    DO("BEGIN");
    RUN("MERGE (:A {v: 1})");
    ck_assert_str_eq(cypher_rows(other, "MERGE (:A {v: 1})"), "");
    IS(sdb_sql_exec(sql, "COMMIT", NULL, NULL), SDB_CONFLICT);
    ck_assert_str_eq(cypher_rows(other, "MATCH (n) RETURN count(*)"), "3");
    sdb_stmt_free(reader);
    sdb_sql_close(other);
    cypher_close(sql);
}
END_TEST

START_TEST(plans_follow_the_indexes)
{
    sdb_sql *sql = cypher_open(NULL);
    sdb_stmt *plan = prepare(sql, "EXPLAIN MATCH (a)-[:R]->(b:B {k: $k}) RETURN a");
    sdb_stmt *query = prepare(sql, "MATCH (a)-[:R]->(b:B {k: 1}) RETURN a.n");
    sdb_stmt *write = prepare(sql, "CREATE ({n: 7})-[:R]->(:B {k: 1})");

    ck_assert_str_eq(run(query), "");
    ck_assert_str_eq(run(write), "");
    ck_assert_uint_eq(sdb_cypher_count(write, SDB_CYPHER_NODES_CREATED), 2);
    ck_assert_str_eq(run(plan), "SCAN (b:B);EXPAND (b)<-[:R]-(a)");
    RUN("CREATE INDEX by_k FOR (n:B) ON (n.k)");
    ck_assert_str_eq(run(plan), "SEEK INDEX (b:B) ON k;EXPAND (b)<-[:R]-(a)");
    ck_assert_str_eq(run(query), "7");
    RUN("DROP INDEX by_k");
    ck_assert_str_eq(run(query), "7");
    DO("DROP TABLE graph");
    ck_assert_str_eq(run(query), "");
    RUN("CREATE (:Other {names: 'come first'})");
    ck_assert_str_eq(run(write), "");
    ck_assert_str_eq(run(query), "7");
    RETURNS("EXPLAIN MATCH (a)-[*]->(b) WHERE id(a) = 1 RETURN count(DISTINCT b)",
            "SEEK BY ID (a);REACH (a)-[*1..]->(b);AGGREGATE");
    RETURNS("UNWIND [-1, 99, 0.5] AS x MATCH (a)-[*0..1]-() WHERE id(a) = x RETURN a", "");
    RETURNS("MATCH (a)--(b) WHERE id(a) IN range(0, 99) RETURN count(*)", "2");
    ck_assert_ptr_nonnull(strstr(cypher_rows(sql, "PROFILE MATCH (n) RETURN n"), "(n) (rows=3,"));
    sdb_stmt_free(plan);
    sdb_stmt_free(query);
    sdb_stmt_free(write);
    cypher_close(sql);
}
END_TEST

static sdb_verdict forbid_writes(void *context, const sdb_access *access)
{
    (void)context;
    if (access->action == SDB_DELETE || access->action == SDB_CREATE_INDEX) return SDB_DENY;
    return SDB_ALLOW;
}

START_TEST(sql_reads_and_writes_through_cypher)
{
    sdb_sql *sql = cypher_open(NULL);

    GIVES("SELECT * FROM cypher('UNWIND $v AS v CREATE (:A {v: v})', '{\"v\": [1, 2]}')", "6");
    GIVES("SELECT s.value, c.n FROM generate_series(1, 2) s, cypher('MATCH (a:A) WHERE a.v >= $low "
          "RETURN count(*) AS n', json_object('low', s.value)) c", "1|2;2|1");
    GIVES("SELECT a ->> '$.properties.v' FROM cypher('MATCH (a) RETURN a ORDER BY a.v DESC')",
          "2;1");
    GIVES("SELECT cypher('MATCH (a {v: $v}) RETURN a.v > 0 AS t, labels(a) AS l', '{\"v\": 2}')",
          "[{\"t\":true,\"l\":[\"A\"]}]");
    GIVES("SELECT * FROM cypher('CREATE (n {v: 5}) RETURN n.v', NULL, 'other')", "5");
    DO("CREATE TABLE t(v); CREATE VIEW w AS SELECT * FROM cypher('MATCH (a) RETURN a.v AS v')");
    DO("BEGIN; INSERT INTO t SELECT * FROM cypher('CREATE (a {v: 3}) RETURN a.v')");
    GIVES("SELECT sum(v) FROM w; ROLLBACK; SELECT sum(v) FROM w", "6;3");
    BALKS("CREATE VIEW x AS SELECT * FROM cypher('CREATE ()'); SELECT * FROM x", "unsafe use");
    BALKS("SELECT cypher('CREATE ()')", "cannot write");
    BALKS("SELECT * FROM cypher('RETURN 1; RETURN 2')", "exactly one statement");
    BALKS("SELECT * FROM t, cypher(t.v)", "must be literals");
    BALKS("SELECT * FROM cypher('RETURN $x', '[1]')", "must be a JSON object");
    BALKS("SELECT * FROM cypher('RETURN 1', NULL, 'missing')", "no such graph: missing");
    BALKS("SELECT * FROM cypher('RETURN 1', NULL, 't')", "not a graph");
    sdb_sql_on_access(sql, forbid_writes, NULL);
    RETURNS("MATCH (a) RETURN count(a)", "2");
    expect_error(sql, "MATCH (a) DELETE a", SDB_DENIED, "not authorized");
    expect_error(sql, "CREATE INDEX ON :A(v)", SDB_DENIED, "not authorized");
    BALKS("SELECT * FROM cypher('CREATE ()')", "not authorized");
    cypher_close(sql);
}
END_TEST

/* ---- limits ------------------------------------------------------------------------------- */

static int stop_soon(void *calls)
{
    return ++*(int *)calls > 200;
}

START_TEST(long_queries_can_be_cancelled)
{
    static const char *const endless[] = {
        "UNWIND range(1, 9223372036854775807) AS i RETURN count(*)",
        "MATCH (a)-[*40..]-(b) WHERE b = a RETURN count(*)",
        "MATCH (a), (b), (c), (d), (e), (f), (g), (h), (i), (j) RETURN count(*)",
        "WITH range(1, 5000) AS l RETURN any(a IN l WHERE any(b IN l WHERE -a - b IN l))",
        "UNWIND range(1, 1000000000) AS i CREATE ()"};
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *sql = cypher_open(NULL);
    int calls;

    RUN("UNWIND range(1, 9) AS i CREATE (); MATCH (a), (b) CREATE (a)-[:R]->(b)");
    sdb_sql_on_progress(sql, stop_soon, &calls);
    for (size_t i = 0; i < sizeof endless / sizeof *endless; i++) {
        calls = 0;
        expect_error(sql, endless[i], SDB_CANCELLED, "interrupted");
    }
    cypher_close(sql);
    options.time_ms = 20;
    sql = cypher_open(&options);
    expect_error(sql, endless[0], SDB_TIMEOUT, "time limit");
    cypher_close(sql);
}
END_TEST

START_TEST(large_results_spill_or_fail_within_the_budget)
{
    const sdb_options db_options = kv_options(4096);
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &db_options);
    sdb_sql *sql;

    options.memory_bytes = MIB;
    OK(sdb_sql_open(db, &options, &sql));
    RETURNS("UNWIND range(1, 9000) AS i WITH {k: [i % 4500]} AS m ORDER BY m DESC "
            "WITH m, count(*) AS c WITH DISTINCT m, c RETURN count(DISTINCT m), sum(c), max(m)",
            "4500|9000|{k: [4499]}");
    RETURNS("UNWIND [[1], [1.0], [2]] AS l RETURN count(DISTINCT l)", "2");
    RETURNS("MERGE (n) WITH n UNWIND range(1, 4000) AS i WITH n, range(i, i + 9) AS l "
            "SET n.v = l[0] RETURN sum(l[9]), min(n.v)", "8038000|4000");
    expect_error(sql, "UNWIND range(1, 99999) AS i RETURN collect(i)", SDB_LIMIT, "memory_bytes");
    expect_error(sql, "RETURN size(range(1, 99999))", SDB_LIMIT, "memory_bytes");
    expect_error(sql, "RETURN reduce(s = 'x', i IN range(1, 60) | s + s)", SDB_LIMIT,
                 "memory_bytes");
    RETURNS("RETURN size(reduce(l = [], i IN range(1, 1000) | l + i))", "1000");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* `before`, `count` times `open`, `middle`, and as often `close`. */
static void expect_limit(sdb_sql *sql, const char *before, const char *open, const char *middle,
                         const char *close, const char *words)
{
    enum { COUNT = 3000 };
    static char text[COUNT * 32];
    char *end = stpcpy(text, before);

    for (int i = 0; i < COUNT; i++) end = stpcpy(end, open);
    end = stpcpy(end, middle);
    for (int i = 0; i < COUNT; i++) end = stpcpy(end, close);
    expect_error(sql, text, SDB_LIMIT, words);
}

START_TEST(nesting_is_limited)
{
    NESTS_DEEPLY();
    sdb_sql *sql = cypher_open(NULL);

    expect_limit(sql, "RETURN ", "(", "1", ")", "200 levels");
    expect_limit(sql, "RETURN ", "NOT ", "true", "", "200 levels");
    expect_limit(sql, "RETURN ", "", "1", " + 1", "200 levels");
    expect_limit(sql, "RETURN ", "", "{}", ".a", "200 levels");
    expect_limit(sql, "RETURN ", "COUNT { RETURN ", "1", " }", "200 levels");
    expect_limit(sql, "", "FOREACH (i IN [] | ", "CREATE ()", ")", "200 levels");
    expect_limit(sql, "MATCH ", "()-->", "() RETURN 1", "", "256 nodes and relationships");
    expect_limit(sql, "WITH 1 AS x ", "WITH x + 1 AS x ", "RETURN x", "", "2000 operators");
    expect_error(sql, "RETURN reduce(l = [], i IN range(1, 300) | [l])", SDB_LIMIT, "200 levels");
    cypher_close(sql);
}
END_TEST

START_TEST(running_out_of_memory_is_an_error)
{
    static const char *const script[] = {
        "CREATE INDEX IF NOT EXISTS FOR (n:A) ON (n.v)",
        "UNWIND ['a', 'b'] AS v MERGE (n:A {v: v}) MERGE (n)-[:R {l: [1]}]->(n) RETURN n",
        "MATCH (a:A) WHERE a.v IN ['a', 'b'] MATCH (b) OPTIONAL MATCH p = allShortestPaths("
        "(a)-[*0..]-(b)) RETURN a{.*}, collect(DISTINCT p) AS x ORDER BY x UNION MATCH (a) "
        "RETURN a{.*}, [(a)-[r*]->() | [x IN r | x.l]] AS x",
        "MATCH (a)-[r]->() DELETE a, r"};
    struct kv_ledger ledger = {.left = -1, .once = true};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    long failures = 0;
    sdb_sql *sql;
    sdb_db *db;

    options.allocator = &allocator;
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE VIRTUAL TABLE graph USING graph; BEGIN");
    for (size_t i = 0; i < sizeof script / sizeof *script; i++)
        for (long left = 0;; left++, failures++) {
            sdb_status status;

            ledger.left = left;
            status = sdb_cypher_exec(sql, NULL, script[i], NULL, NULL);
            ledger.left = -1;
            if (status == SDB_OK) break;
            IS(status, SDB_NOMEM);
            RETURNS("MATCH (n) RETURN count(*)", i < 2 ? "0" : "2");
        }
    ck_assert_int_gt(failures, 100);
    RETURNS("MATCH (n) RETURN count(*)", "0");
    cypher_close(sql);
    sdb__io_free(io);
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cypher");
    TCase *c = tcase_create("api");

    tcase_set_timeout(c, 120);
    tcase_add_test(c, parameters_and_columns_keep_their_types);
    tcase_add_test(c, a_failed_statement_changes_nothing);
    tcase_add_test(c, batches_do_not_change_the_meaning);
    tcase_add_test(c, transactions_conflict_only_on_the_same_data);
    tcase_add_test(c, plans_follow_the_indexes);
    tcase_add_test(c, sql_reads_and_writes_through_cypher);
    tcase_add_test(c, long_queries_can_be_cancelled);
    tcase_add_test(c, large_results_spill_or_fail_within_the_budget);
    tcase_add_test(c, nesting_is_limited);
    tcase_add_test(c, running_out_of_memory_is_an_error);
    suite_add_tcase(suite, c);
    suite_add_tcase(suite, cypher_model_case());
    suite_add_tcase(suite, cypher_lists_case());
    return kv_main(suite);
}
