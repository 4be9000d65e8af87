/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_access_paths.c: selective queries read few rows, and return what they do without indexes.
 */
#include <sdb/blob.h>
#include "sql-lite-frontend/api/session.h"
#include "engine/value/record.h"
#include "tests/sql/sql_fixture.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

enum { FEW = 400 }; /* rows that a query may read, of 3,000 in each table */

static sdb_db *db, *plain_db;
static sdb_sql *sql, *plain;

/* `key` declares the ids; `plain` has none, so that its plans share nothing with the others. */
static void open_filled(const char *key, const char *before_rows, sdb_db **out_db,
                        sdb_sql **out_sql)
{
    char text[200];

    OK(sdb_open(":memory:", NULL, out_db));
    OK(sdb_sql_open(*out_db, NULL, out_sql));
    (void)snprintf(text, sizeof text, "CREATE TABLE a(id %s, k TEXT, g INT, at INT, state TEXT, v);"
                   "CREATE TABLE b(id %s, k TEXT, g INT, at INT, state TEXT, v)", key, key);
    OK(sdb_sql_exec(*out_sql, text, NULL, NULL));
    OK(sdb_sql_exec(*out_sql, before_rows, NULL, NULL));
    OK(sdb_sql_exec(*out_sql,
        "INSERT INTO a SELECT value, iif(value % 2, 'k', 'K') || value, nullif(value % 30, 0), "
        "value * 7 % 3000, iif(value > 2990, 'new', 'done'), value FROM generate_series(1, 3000);"
        "INSERT INTO b SELECT id + 1500, k, iif(id % 50, NULL, id), at, state, v FROM a;"
        "CREATE TABLE p(id INT, k TEXT);"
        "INSERT INTO p VALUES(7, 'k7'), (2000, 'k9'), (2000, NULL), (NULL, 'K8'), (9999, 'none');"
        "CREATE VIEW w AS SELECT * FROM a UNION ALL SELECT * FROM b;"
        "CREATE VIEW totals AS SELECT at, count(*) AS n FROM a GROUP BY at", NULL, NULL));
}

#define INDEXES                                                                                    \
    "CREATE INDEX a_k ON a(k); CREATE INDEX a_n ON a(k COLLATE NOCASE);"                           \
    "CREATE INDEX a_l ON a(lower(k)); CREATE INDEX a_g ON a(g, at); CREATE INDEX a_t ON a(at);"    \
    "CREATE INDEX a_s ON a(state); CREATE INDEX b_k ON b(k); CREATE INDEX b_g ON b(g);"            \
    "CREATE INDEX b_new ON b(at) WHERE state = 'new';"

/* What runs before and after the tables are filled. */
static const char *const states[][2] = {{"", INDEXES},
                                        {INDEXES "BEGIN", ""},
                                        {"BEGIN", INDEXES},
                                        {INDEXES "BEGIN", "CREATE TEMP TABLE rereads_schema(x)"},
                                        {"", "BEGIN;" INDEXES},
                                        {"", "PRAGMA dialect = standard;" INDEXES}};

static void open_in_state(int state)
{
    open_filled("INT", "", &plain_db, &plain);
    open_filled("INTEGER PRIMARY KEY", states[state][0], &db, &sql);
    OK(sdb_sql_exec(sql, states[state][1], NULL, NULL));
}

static void open_both(void)
{
    open_in_state(0);
}

static void close_both(void)
{
    sdb_sql_close(sql);
    sdb_sql_close(plain);
    OK(sdb_close(db));
    OK(sdb_close(plain_db));
}

static sdb_stmt *prepare(const char *text)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    return stmt;
}

/* Runs a statement; returns the rows that its scans read. *out_first: its first value, or -1. */
static uint64_t run_counted(sdb_stmt *stmt, int64_t *out_first)
{
    sdb_status status;

    stmt->run.rows_read = 0;
    *out_first = -1;
    while ((status = sdb_stmt_step(stmt)) == SDB_OK)
        if (*out_first < 0) *out_first = sdb_stmt_int(stmt, 0);
    IS(status, SDB_END);
    sdb_stmt_reset(stmt);
    return stmt->run.rows_read;
}

static void expect_same(const char *query)
{
    char *wanted = strdup(sql_rows(plain, query));
    const char *got = sql_rows(sql, query);

    ck_assert_msg(!strstr(wanted, "SDB_") && strcmp(got, wanted) == 0, "%s: %.200s, not %.200s",
                  query, got, wanted);
    free(wanted);
}

static const char *const selective[] = {
    /* a rare value, and ranges */
    "SELECT v FROM a WHERE state = 'new' ORDER BY v",
    "SELECT v FROM a WHERE state = 'new' ORDER BY id LIMIT 1",
    "SELECT v FROM a WHERE state = 'new' ORDER BY at LIMIT 1",
    "SELECT v FROM a WHERE state = 'failed' LIMIT 1",
    "SELECT v FROM a WHERE state IN ('new', 'again') ORDER BY v",
    "SELECT v FROM a WHERE state = (SELECT 'new') ORDER BY at LIMIT 2",
    "SELECT max(id) FROM a WHERE state = 'failed'",
    "SELECT v FROM a WHERE state = 'done' AND id > 2900 ORDER BY id LIMIT 3",
    "SELECT v FROM a WHERE state = 'done' AND id <= 99.5 ORDER BY id DESC LIMIT 3",
    "SELECT sum(v) FROM a WHERE at > 2990", "SELECT sum(v) FROM a WHERE unlikely(at < 5)",
    "SELECT sum(b.v) FROM a JOIN b ON b.g = a.id WHERE a.id > 2900",
    "SELECT min(g) FROM b", "SELECT min(g), v FROM b", "SELECT DISTINCT state FROM a ORDER BY 1",
    /* the latest row per key */
    "SELECT (SELECT v FROM a WHERE g = p.id ORDER BY at DESC LIMIT 1) FROM p",
    "SELECT (SELECT v FROM a WHERE g = p.id ORDER BY at DESC) FROM p",
    "SELECT (SELECT max(at) FROM a WHERE g = p.id) FROM p",
    "SELECT id FROM a x WHERE id < 9 AND NOT EXISTS (SELECT 1 FROM a WHERE g = x.g AND at > x.at)",
    ("SELECT count(*) FROM a x WHERE state = 'done' AND "
     "id = (SELECT max(id) FROM a WHERE state = x.state)"),
    "SELECT id FROM a WHERE g IN (1, 2, 3, 4, 5, 6, 6) ORDER BY at DESC LIMIT 3 OFFSET 2",
    /* OR and IN in joins */
    "SELECT a.v FROM p JOIN a ON a.id = p.id OR a.k = p.k ORDER BY 1",
    "SELECT p.id, a.v FROM p LEFT JOIN a ON a.id = p.id OR a.k = p.k ORDER BY 1, 2",
    "SELECT p.id, a.v FROM p LEFT JOIN a ON a.id IN (p.id, p.id + 1, '' || p.id) ORDER BY 1, 2",
    "SELECT (SELECT count(*) FROM a WHERE a.id = p.id OR a.k = p.k) FROM p",
    "SELECT (SELECT sum(v) FROM a WHERE id IN (SELECT v FROM b WHERE b.k = p.k)) FROM p",
    "SELECT v FROM a WHERE k = 'k5' OR id IN (SELECT id FROM p) ORDER BY 1",
    ("SELECT sum(v) FROM a WHERE id IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, "
     "18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, "
     "41, 42, 43, 44, 45, 46, 47, 48, 49, 50)"),
    "SELECT v FROM a WHERE k = 'k5' OR id = 7", "SELECT v FROM a WHERE state = 'done' AND at = 7",
    /* lists */
    "SELECT v FROM a WHERE id = ANY(list_value(9, 3, NULL, 9))",
    "SELECT v FROM a WHERE list_contains(list_value('k9', 'K8', 'k8', 'k11'), k) ORDER BY v",
    "SELECT v FROM a WHERE at = ANY(json_array(70, '7', 14.0, json('[21]')) ->> '$')",
    "SELECT v FROM a WHERE lower(k) = ANY(string_split('k2,k1', ',')) OR id = 5",
    "SELECT v FROM a WHERE state = ANY(list_value('new'))",
    "SELECT v FROM a WHERE at = ANY((SELECT list(id) FROM p))",
    "SELECT id FROM a WHERE g = ANY(list_value(1, 2, 3, 4, 5, 6)) ORDER BY at LIMIT 3",
    "SELECT p.id, a.v FROM p LEFT JOIN a ON a.at = ANY(list_value(p.id, p.id + 1)) ORDER BY 1, 2",
    "SELECT v FROM w WHERE k = ANY(list_value('k7', 'k5'))",
    "SELECT at, n FROM totals WHERE at = ANY(list_value(70, 7, NULL, 7))",
    "SELECT * FROM (SELECT DISTINCT k FROM a) WHERE list_contains(list_value('k9', 'k8'), k)",
    "SELECT a.v FROM a JOIN a b ON b.id = a.id WHERE b.at = ANY(list_value(70, 7))",
    /* NULL at the other end */
    "SELECT id FROM a ORDER BY g NULLS LAST, at NULLS LAST LIMIT 3",
    "SELECT id FROM a ORDER BY g DESC NULLS FIRST, at DESC NULLS FIRST LIMIT 3",
    "SELECT id FROM a WHERE g IN (1, 2, 3, 4, 5, 6) ORDER BY at NULLS LAST LIMIT 3",
    "SELECT id FROM a WHERE (g, at) > (3, 900) ORDER BY g NULLS LAST, at NULLS LAST LIMIT 3",
    "SELECT g, at, count(*) FROM a GROUP BY 1, 2 ORDER BY g NULLS LAST, at NULLS LAST LIMIT 3",
    /* collations and expressions */
    "SELECT id FROM a WHERE k COLLATE NOCASE = 'K77'",
    "SELECT id FROM a WHERE k COLLATE NOCASE IN ('K77', 'k77', 'k8') ORDER BY 1",
    "SELECT id FROM a ORDER BY lower(k) DESC LIMIT 3", "SELECT max(lower(k)) FROM a",
    "SELECT id FROM a WHERE lower(k) IN ('k1', 'k2') ORDER BY 1",
    /* views */
    "SELECT p.id, w.v FROM p LEFT JOIN w ON w.id = p.id ORDER BY 1, 2",
    "SELECT v FROM w WHERE id IN (SELECT id FROM p) ORDER BY 1",
    "SELECT v FROM w WHERE k = 'k5' OR k = 'k7' ORDER BY 1",
    "SELECT (SELECT sum(v) FROM w WHERE w.id = p.id) FROM p",
    "SELECT id FROM w WHERE v % 2 ORDER BY id DESC LIMIT 3 OFFSET 2",
    "SELECT p.id, n FROM p JOIN totals ON at = p.id ORDER BY 1",
    /* the first groups and windows */
    "SELECT a.id, count(b.id) FROM a LEFT JOIN b ON b.g = a.id GROUP BY 1 ORDER BY 1 DESC LIMIT 9",
    "SELECT k, count(*) FROM a GROUP BY k HAVING sum(v) > 5 ORDER BY k DESC LIMIT 9",
    "SELECT DISTINCT a.* FROM a JOIN b ON b.k = a.k ORDER BY a.id DESC LIMIT 3",
    "SELECT lag(v) OVER x, lead(v, 3) OVER x FROM a WINDOW x AS (ORDER BY id) ORDER BY id LIMIT 5",
    "SELECT g, sum(v) OVER (ORDER BY g DESC) FROM a ORDER BY g DESC LIMIT 2 OFFSET 1",
    "SELECT g, count(*) OVER (PARTITION BY g) FROM a ORDER BY g LIMIT 2",
    "SELECT min(k) FROM a UNION ALL SELECT max(k) FROM a"};

static void expect_few_rows(const char *query)
{
    sdb_stmt *stmt = prepare(query);
    int64_t first;
    const uint64_t rows = run_counted(stmt, &first);

    ck_assert_msg(rows < FEW, "%s reads %llu rows", query, (unsigned long long)rows);
    sdb_stmt_free(stmt);
}

START_TEST(selective_queries_read_few_rows)
{
    for (size_t i = 0; i < 2 * COUNT(selective); i++) {
        if (i == COUNT(selective)) DO("ANALYZE");
        if (i < COUNT(selective)) expect_same(selective[i]);
        expect_few_rows(selective[i % COUNT(selective)]);
    }
}
END_TEST

/* The standard dialect puts NULL last, so its answers are compared too. */
START_TEST(they_read_few_rows_in_every_state)
{
    const bool is_standard = _i == COUNT(states) - 1;

    open_in_state(_i);
    if (is_standard) OK(sdb_sql_exec(plain, "PRAGMA dialect = standard", NULL, NULL));
    for (size_t i = 0; i < COUNT(selective); i++) {
        if (is_standard && (!strstr(selective[i], "ORDER BY") || !strstr(selective[i], "LIMIT")))
            continue;
        if (is_standard) expect_same(selective[i]);
        expect_few_rows(selective[i]);
    }
    close_both();
}
END_TEST

START_TEST(a_search_of_reals_rounds_no_listed_integer)
{
    DO("CREATE TABLE r(x REAL UNIQUE); INSERT INTO r SELECT v FROM a UNION ALL SELECT 1 << 53");
    ck_assert_str_eq(sql_rows(sql, "SELECT x FROM r WHERE x IN ((1 << 53) + 1, '2')"), "2.0");
}
END_TEST

START_TEST(a_list_parameter_is_searched_like_in)
{
    static const char *const queries[] = {
        "SELECT sum(v) FROM a WHERE id = ANY(?)",
        "SELECT sum(v) FROM a WHERE at IN ? AND at NOT IN ?2",
        "UPDATE a SET v = v WHERE list_contains(?, at) RETURNING v"};
    static const int64_t firsts[] = {7 + 14, 1 + 2, 1}, firsts_of_text[] = {7, 1, -1};

    for (size_t i = 0; i < COUNT(queries); i++) {
        sdb_stmt *stmt = prepare(queries[i]);
        int64_t first;

        if (i == 1) OK(sdb_stmt_bind_text(stmt, 2, "[]", 2));
        OK(sdb_stmt_bind_text(stmt, 1, "[14, null, 7]", 13));
        ck_assert_uint_lt(run_counted(stmt, &first), 10);
        ck_assert_int_eq(first, firsts[i]);
        OK(sdb_stmt_bind_text(stmt, 1, "[\"7\"]", 5));
        ck_assert_uint_lt(run_counted(stmt, &first), 10);
        ck_assert_int_eq(first, firsts_of_text[i]);
        sdb_stmt_free(stmt);
    }
}
END_TEST

START_TEST(a_later_arm_is_searched_unless_its_list_is_malformed)
{
    sdb_stmt *stmt = prepare("SELECT 1 UNION ALL SELECT v FROM a WHERE v + 0 < 0 AND id = ANY(?)");
    int64_t first;

    OK(sdb_stmt_bind_text(stmt, 1, "[7,", 3));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_END);
    sdb_stmt_reset(stmt);
    OK(sdb_stmt_bind_text(stmt, 1, "[7]", 3));
    ck_assert_uint_lt(run_counted(stmt, &first), 10);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_list_on_a_group_key_changes_no_group_and_no_error)
{
    sdb_stmt *stmt = prepare("SELECT at FROM totals WHERE n > 1 AND at IN ?");
    int64_t first;

    OK(sdb_stmt_bind_text(stmt, 1, "[7,", 3));
    (void)run_counted(stmt, &first);
    ck_assert_int_eq(first, -1);
    sdb_stmt_free(stmt);
    DO("CREATE TABLE c(k TEXT COLLATE NOCASE); CREATE INDEX c_k ON c(k);"
       "INSERT INTO c VALUES('a'), ('A')");
    ck_assert_str_eq(sql_rows(sql, "SELECT n FROM (SELECT k, count(*) AS n FROM c GROUP BY k) "
                                   "WHERE k = ANY(list_value('a'))"), "2");
}
END_TEST

START_TEST(a_view_loaded_in_the_open_transaction_is_searched)
{
    DO("CREATE TABLE c(at INT);"
       "CREATE MATERIALIZED VIEW written AS SELECT at, count(*) AS n FROM c GROUP BY at; BEGIN;"
       "INSERT INTO c SELECT at FROM a; CREATE MATERIALIZED VIEW filled AS SELECT at, v FROM a");
    expect_few_rows("SELECT n FROM written WHERE at IN (7, 2999)");
    expect_few_rows("SELECT v FROM filled WHERE at = ANY(list_value(7, 2999))");
    DO("ROLLBACK");
}
END_TEST

static void expect_as_sorted(const char *columns, const char *indexed, const char *clauses)
{
    char query[300], *wanted;

    (void)snprintf(query, sizeof query, "SELECT %s FROM n NOT INDEXED %s", columns, clauses);
    wanted = strdup(sql_rows(sql, query));
    (void)snprintf(query, sizeof query, "SELECT %s FROM n %s %s", columns, indexed, clauses);
    ck_assert_msg(!strstr(wanted, "SDB_") && !strcmp(sql_rows(sql, query), wanted), "%s", query);
    free(wanted);
    (void)snprintf(query, sizeof query, "EXPLAIN SELECT %s FROM n %s %s", columns, indexed,
                   clauses);
    ck_assert_msg(!strstr(sql_rows(sql, query), "SORT"), "%s", query);
}

START_TEST(an_index_returns_nulls_at_either_end_of_each_part)
{
    static const char *const filters[] = {"1", "x > 0", "x IS NULL", "x = 1 AND y < 2"};
    static const char *const ends[] = {"FIRST", "LAST"}, *const ways[] = {"ASC", "DESC"};
    char clauses[200];

    DO("CREATE TABLE n AS SELECT nullif(id % 5, 4) AS x, iif(id % 5 = 2, NULL, nullif(id % 3, "
       "id % 5)) AS y, nullif(id % 7 / 3, id % 4) AS z FROM a WHERE id < 120;"
       "CREATE INDEX n_all ON n(x, y DESC, z)");
    for (unsigned i = 0; i < 16 * COUNT(filters); i++) {
        const char *way = ways[i & 1];

        (void)snprintf(clauses, sizeof clauses, "WHERE %s ORDER BY x %s NULLS %s, y %s NULLS %s, "
                       "z %s NULLS %s, rowid %s", filters[i / 16], way, ends[i >> 1 & 1],
                       ways[~i & 1], ends[i >> 2 & 1], way, ends[i >> 3 & 1], way);
        expect_as_sorted("rowid", "INDEXED BY n_all", clauses);
    }
}
END_TEST

START_TEST(wide_rows_are_not_sorted_if_an_index_has_their_order)
{
    static const char *const orders[] = {"ORDER BY name", "ORDER BY g", "ORDER BY g NULLS LAST",
                                         "ORDER BY g DESC, rowid DESC",
                                         "ORDER BY g DESC NULLS FIRST, rowid DESC",
                                         "WHERE rowid % 2 ORDER BY g DESC, rowid DESC"};

    DO("CREATE TABLE n(name TEXT PRIMARY KEY, g INT, data BLOB); CREATE INDEX n_g ON n(g);"
       "INSERT INTO n SELECT k, nullif(id % 7, 3), zeroblob(id * 400) FROM a WHERE id < 40");
    for (size_t i = 0; i < COUNT(orders); i++) expect_as_sorted("name, data", "", orders[i]);
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "EXPLAIN SELECT name FROM n ORDER BY g"), "SORT"));
}
END_TEST

START_TEST(rewrites_that_do_not_apply_change_nothing)
{
    static const char *const queries[] = {
        "SELECT at FROM a WHERE g IN (1, 2) ORDER BY at LIMIT 4",
        "SELECT id FROM a WHERE k COLLATE RTRIM IN ('k7 ', 'K7')",
        "SELECT count(*), max(v) FROM (SELECT v FROM w WHERE random() <> v AND v > 9 LIMIT 20)",
        "SELECT sum(v) FROM (SELECT DISTINCT g AS v FROM a WHERE g < 9 AND v < 5)",
        "SELECT ntile(4) OVER (ORDER BY id DESC), v FROM a ORDER BY id LIMIT 2 OFFSET 2",
        "SELECT lag(v, -2) OVER (ORDER BY id) FROM a ORDER BY id LIMIT 3",
        ("SELECT sum(v) OVER (ORDER BY at RANGE BETWEEN CURRENT ROW AND 9 FOLLOWING) FROM a "
         "ORDER BY at LIMIT 2")};

    for (size_t i = 0; i < COUNT(queries); i++) expect_same(queries[i]);
    GIVES("SELECT id FROM w WHERE id > 2000 + random() * 0 ORDER BY id LIMIT 2", "2001;2001");
    GIVES("SELECT count(*) FROM (SELECT CAST(5 AS TEXT) AS x UNION ALL SELECT 5) WHERE x <> 5",
          "1");
}
END_TEST

static uint64_t run_with(sdb_stmt *stmt, const char *text, int64_t wanted)
{
    int64_t first;
    uint64_t rows;

    OK(sdb_stmt_bind_text(stmt, 1, text, strlen(text)));
    rows = run_counted(stmt, &first);
    ck_assert_int_eq(first, wanted);
    return rows;
}

START_TEST(a_plan_follows_its_parameters_and_keeps_its_column_names)
{
    sdb_stmt *oldest = prepare("SELECT v AS job FROM a WHERE state = ? ORDER BY at LIMIT 1");
    sdb_stmt *partial = prepare("SELECT count(*) FROM b WHERE state = ?");
    const char *name = sdb_stmt_name(oldest, 0);

    for (int round = 0; round < 2; round++) {
        ck_assert_uint_lt(run_with(oldest, "new", 3000), FEW);
        ck_assert_uint_lt(run_with(oldest, "done", 2143), FEW);
        ck_assert_uint_lt(run_with(oldest, "failed", -1), FEW);
        ck_assert_uint_lt(run_with(partial, "new", 10), FEW);
        (void)run_with(partial, "done", 2990);
    }
    ck_assert_ptr_eq(name, sdb_stmt_name(oldest, 0));
    ck_assert_str_eq(name, "job");
    sdb_stmt_free(oldest);
    sdb_stmt_free(partial);
}
END_TEST

START_TEST(a_plan_follows_a_value_that_becomes_rare)
{
    sdb_stmt *stmt = prepare("SELECT v FROM a WHERE state = 'done' ORDER BY at LIMIT 1");
    int64_t first;

    ck_assert_uint_lt(run_counted(stmt, &first), FEW);
    DO("UPDATE a SET state = 'archived' WHERE at < 2995");
    for (int run = 0; run < 64; run++) (void)run_counted(stmt, &first);
    ck_assert_uint_lt(run_counted(stmt, &first), FEW);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_queue_is_drained_through_its_index)
{
    static const char *const heads[] = {"id FROM a WHERE state = 'done' LIMIT 1",
                                        "v FROM a WHERE state = 'done' ORDER BY id LIMIT 1",
                                        "min(id) FROM a WHERE state = 'done'"};
    char text[200];
    sdb_stmt *stmt;
    int64_t first;

    (void)snprintf(text, sizeof text, "UPDATE a SET state = 'taken' WHERE id = (SELECT %s)",
                   heads[_i]);
    stmt = prepare(text);
    DO("BEGIN; UPDATE a SET state = 'taken' WHERE id < 2000");
    for (int run = 0; run < 3; run++) ck_assert_uint_lt(run_counted(stmt, &first), 10);
    GIVES("SELECT max(id) FROM a WHERE state = 'taken'; COMMIT", "2002");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_trigger_searches_for_each_row)
{
    static const char script[] =
        "CREATE TABLE log(n); CREATE TRIGGER t AFTER INSERT ON p BEGIN "
        "DELETE FROM b WHERE id IN (SELECT v FROM a WHERE k = new.k) OR k = new.k;"
        "INSERT INTO log SELECT count(*) FROM b WHERE id IN (SELECT id FROM p); END";
    static const char insert[] = "INSERT INTO p VALUES(1601, 'k1'), (1602, 'k1601'), (3, 'k2')";
    sdb_stmt *stmt;
    int64_t first;

    DO(script);
    OK(sdb_sql_exec(plain, script, NULL, NULL));
    OK(sdb_sql_exec(plain, insert, NULL, NULL));
    stmt = prepare(insert);
    ck_assert_uint_lt(run_counted(stmt, &first), FEW);
    sdb_stmt_free(stmt);
    expect_same("SELECT n FROM log UNION ALL SELECT sum(id) FROM b");
}
END_TEST

/* ---- large values ------------------------------------------------------------------------- */

static const char *const outlines[][2] = {
    {"SELECT length(b), typeof(b), length(c), typeof(t) FROM f",
     "300000|blob|200000|text;4|blob|NULL|text;NULL|null|300001|null;5|text|1|integer"},
    {"SELECT id FROM f WHERE b IS NOT NULL ORDER BY octet_length(b) DESC", "1;4;2"},
    {"SELECT sum(length(c)), count(*) FROM f WHERE id <> 2", "500002|3"},
    {"SELECT length(b) FROM f WHERE id = 1", "300000"},
    {"SELECT length(x.b), length(y.c) FROM f x JOIN f y ON y.id = x.id + 2", "300000|300001;4|1"},
    {"SELECT substr(t, -2), length(t), length(b), length(c) FROM f WHERE id = 1",
     "00|18000|300000|200000"},
    {"SELECT t, length(c) FROM f WHERE id > 2 ORDER BY t", "NULL|300001;7|1"},
    {"SELECT b, t FROM f WHERE id = 3", "NULL|NULL"},
    {"SELECT sum(id) FROM f", "10"}};

static struct io *open_large_row(bool is_inline)
{
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);

    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    if (is_inline) DO("PRAGMA inline_values = 1");
    DO("CREATE TABLE f(b BLOB, n); INSERT INTO f VALUES(CAST(printf('%.*c', 1000000, 'a') || 'xyz' "
       "AS BLOB), 2.5)");
    OK(sdb_checkpoint(db));
    return io;
}

static void close_large_row(struct io *io, sdb_blob *blob)
{
    OK(sdb_blob_close(blob));
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void expect_blob_end(sdb_blob *blob, const char *expected)
{
    char end[4];

    OK(sdb_blob_read(blob, 999999, end, sizeof end));
    ck_assert_mem_eq(end, expected, sizeof end);
}

START_TEST(a_blob_handle_reads_only_its_range)
{
    struct io *io = open_large_row(_i);
    const uint64_t before = kv_stats(db).bytes_read;
    sdb_blob *reader, *writer;
    sdb_sql *other;

    OK(sdb_blob_open(sql, NULL, "f", "b", 1, SDB_BLOB_READ, &reader));
    OK(sdb_blob_open(sql, NULL, "f", "b", 1, SDB_BLOB_WRITE, &writer));
    expect_blob_end(writer, "axyz");
    GIVES("SELECT n, length(b) FROM f", "2.5|1000003");
    ck_assert_uint_lt(kv_stats(db).bytes_read - before, 50000);
    OK(sdb_blob_write(writer, 1000000, "X", 1));
    expect_blob_end(reader, "aXyz");
    OK(sdb_blob_close(writer));
    OK(sdb_blob_reopen(reader, 1));
    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_exec(other, "UPDATE f SET b = zeroblob(1000003)", NULL, NULL));
    sdb_sql_close(other);
    expect_blob_end(reader, "aXyz");
    close_large_row(io, reader);
}
END_TEST

START_TEST(a_partial_read_detects_damage)
{
    static char middle[900000];
    struct io *io = open_large_row(_i);
    sdb_blob *blob;

    OK(sdb__sim_flip(io, KV_PATH, 500000, 1));
    OK(sdb_blob_open(sql, NULL, "f", "b", 1, SDB_BLOB_READ, &blob));
    expect_blob_end(blob, "axyz");
    ck_assert_int_eq(sdb_blob_read(blob, 5, middle, sizeof middle), SDB_CORRUPT);
    close_large_row(io, blob);
}
END_TEST

START_TEST(a_row_without_block_checksums_is_read_whole)
{
    static uint8_t bytes[1000003];
    const struct value values[] = {value_blob(bytes, sizeof bytes), value_real(2.5)};
    const sdb_slice key = {"\x80\0\0\0\0\0\0\x01", 8};
    struct io *io = open_large_row(false);
    struct buffer record = {0};
    sdb_keyspace *rows;
    sdb_blob *blob;

    for (int i = 0; i < 4; i++) bytes[999999 + i] = (uint8_t)"axyz"[i];
    OK(sdb__record_put(&sdb__mem_default, &record, values, 2));
    DO("BEGIN; DELETE FROM f");
    OK(sdb_keyspace_open(db, "sql/f/1", SDB_KEYSPACE_MUST_EXIST, &rows));
    OK(sdb_put(sdb_sql_txn(sql), rows, key, (sdb_slice){record.data, record.size}));
    sdb__buffer_done(&sdb__mem_default, &record);
    GIVES("COMMIT; SELECT n, length(b) FROM f", "2.5|1000003");
    GIVES("SELECT length(b) FROM f", "1000003");
    OK(sdb_blob_open(sql, NULL, "f", "b", 1, SDB_BLOB_READ, &blob));
    expect_blob_end(blob, "axyz");
    close_large_row(io, blob);
}
END_TEST

START_TEST(length_and_typeof_do_not_read_large_blobs)
{
    static const char *const kinds[] = {"", "WITHOUT ROWID", "ENGINE = LSM"};
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    char text[100];

    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    (void)snprintf(text, sizeof text, "CREATE TABLE f(id INTEGER PRIMARY KEY, b, t, c BLOB) %s",
                   kinds[_i % 3]);
    DO(text);
    if (_i >= 3) DO("PRAGMA inline_values = 1");
    DO("BEGIN; INSERT INTO f VALUES(1, zeroblob(300000), hex(zeroblob(9000)), zeroblob(200000)), "
       "(2, x'01020304', 'x', NULL), (3, NULL, NULL, zeroblob(300001)), (4, 'hello', 7, 8)");
    GIVES(outlines[0][0], outlines[0][1]);
    DO("COMMIT");
    OK(sdb_checkpoint(db));
    for (size_t i = 0; i < COUNT(outlines); i++) {
        const uint64_t before = kv_stats(db).bytes_read;

        GIVES(outlines[i][0], outlines[i][1]);
        ck_assert_uint_lt(kv_stats(db).bytes_read - before, 100000);
    }
    GIVES("SELECT length(t), typeof(b) FROM f WHERE id = 1", "18000|blob");
    GIVES("SELECT length(b) FROM f GROUP BY id", "300000;4;NULL;5");
    GIVES("SELECT length(b), hex(substr(b, 2, 2)) FROM f WHERE id < 3", "300000|0000;4|0203");
    DO("ALTER TABLE f ADD COLUMN d DEFAULT x'0102'; CREATE UNIQUE INDEX by_id ON f(id + 10)");
    GIVES("SELECT id, length(b), typeof(c) FROM f WHERE id + 10 IN (11, 12, 14)",
          "1|300000|blob;2|4|null;4|5|integer");
    GIVES("SELECT length(d), typeof(b) FROM f WHERE id < 3", "2|blob;2|blob");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("access_paths");
    TCase *indexes = tcase_create("indexes"), *blobs = tcase_create("blobs");
    TCase *crossed = tcase_create("states");

    tcase_set_timeout(indexes, 120);
    tcase_add_checked_fixture(indexes, open_both, close_both);
    tcase_add_test(indexes, selective_queries_read_few_rows);
    tcase_add_test(indexes, rewrites_that_do_not_apply_change_nothing);
    tcase_add_test(indexes, a_plan_follows_its_parameters_and_keeps_its_column_names);
    tcase_add_test(indexes, a_plan_follows_a_value_that_becomes_rare);
    tcase_add_loop_test(indexes, a_queue_is_drained_through_its_index, 0, 3);
    tcase_add_test(indexes, a_trigger_searches_for_each_row);
    tcase_add_test(indexes, a_search_of_reals_rounds_no_listed_integer);
    tcase_add_test(indexes, a_list_parameter_is_searched_like_in);
    tcase_add_test(indexes, a_later_arm_is_searched_unless_its_list_is_malformed);
    tcase_add_test(indexes, a_list_on_a_group_key_changes_no_group_and_no_error);
    tcase_add_test(indexes, a_view_loaded_in_the_open_transaction_is_searched);
    tcase_add_test(indexes, an_index_returns_nulls_at_either_end_of_each_part);
    tcase_add_test(indexes, wide_rows_are_not_sorted_if_an_index_has_their_order);
    suite_add_tcase(suite, indexes);
    tcase_set_timeout(crossed, 120);
    tcase_add_loop_test(crossed, they_read_few_rows_in_every_state, 1, COUNT(states));
    suite_add_tcase(suite, crossed);
    tcase_set_timeout(blobs, 120);
    tcase_add_loop_test(blobs, a_blob_handle_reads_only_its_range, 0, 2);
    tcase_add_loop_test(blobs, a_partial_read_detects_damage, 0, 2);
    tcase_add_test(blobs, a_row_without_block_checksums_is_read_whole);
    tcase_add_loop_test(blobs, length_and_typeof_do_not_read_large_blobs, 0, 6);
    suite_add_tcase(suite, blobs);
    return suite_run(suite);
}
