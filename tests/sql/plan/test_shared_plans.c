/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_shared_plans.c: statements that differ in their literals share a plan, with equal results.
 *
 * Each statement runs on two equal databases. The reference connection caches nothing, and its long
 * lists of VALUES end with a comment, which keeps them from being packed.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "tests/sql/sql_memory.h"

enum { PIECE_MAX = 1024, TEXT_MAX = 16 * 1024, REPORT_MAX = 64 * 1024 };

static sdb_db *reference_db;
static sdb_sql *reference;

static const char schema[] =
    "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, s TEXT COLLATE NOCASE, r REAL, x CHECK(x <> 7));"
    "CREATE INDEX t_n ON t(n); CREATE INDEX t_some ON t(r) WHERE s = 'a';"
    "CREATE INDEX t_negative ON t(s) WHERE r = -1; CREATE INDEX t_sum ON t(n + 1);"
    "INSERT INTO t SELECT value, value % 5, char(97 + value % 3), 4 - value % 6, value % 4 "
    "FROM generate_series(1, 24);"
    "CREATE TABLE k(a, b TEXT, c INT DEFAULT 3, PRIMARY KEY(a, b)) WITHOUT ROWID;"
    "INSERT INTO k SELECT n, s, x FROM t WHERE id <= 12;"
    "CREATE TABLE big(id INTEGER PRIMARY KEY, a INT, b INT);"
    "INSERT INTO big SELECT value, iif(value % 50, 1, 2), iif(value % 40, 2, 1) "
    "FROM generate_series(1, 1200); CREATE INDEX big_a ON big(a); CREATE INDEX big_b ON big(b, id);"
    "CREATE TABLE typed(id INT, d DATE, m DECIMAL(30,2), f BOOLEAN, s TEXT) STRICT;"
    "INSERT INTO typed VALUES(1, '2024-01-31', 1.5, 1, '1'), (2, '2024-02-01', 2, 0, 'a');"
    DIALECT_STANDARD " CREATE TABLE std(id SMALLINT, s VARCHAR, r DOUBLE, b BLOB, m DECIMAL(30,2));"
    "INSERT INTO std VALUES(1, '1', 1.5, x'00', 1.5), (2, '2', 2, NULL, 2);"
    "CREATE VIEW v AS SELECT id, 2 AS two, n FROM t UNION ALL SELECT id, 1, id FROM typed;"
    "CREATE VIEW flat AS SELECT id, 2 AS two, d FROM typed;"
    "PRAGMA foreign_keys = ON; CREATE TABLE tree(id INTEGER PRIMARY KEY, up REFERENCES tree "
    "ON DELETE CASCADE ON UPDATE SET NULL, s); INSERT INTO tree VALUES(1, NULL, 1), (2, 1, 2);"
    "CREATE TRIGGER copies AFTER INSERT ON tree BEGIN SELECT RAISE(ABORT, 'no') WHERE new.s = 7;"
    "INSERT INTO k SELECT new.s, 'a', 0 WHERE new.up = 1; END";

/* `#` is any literal, and `@` is many rows of three. */
static const char *const shapes[] = {
    "SELECT * FROM t WHERE id = # AND n > #",
    "SELECT id, # FROM t WHERE # <= n ORDER BY 1 DESC LIMIT #",
    "SELECT id FROM t WHERE s = # AND r > #",
    "SELECT id FROM t WHERE r = # AND s >= #",
    "SELECT id FROM t WHERE n + # = #",
    "SELECT id FROM t WHERE n = # OR n = # OR x IS #",
    "SELECT id FROM t WHERE (n = # AND x = #) OR (n = # AND s <> #)",
    "SELECT id FROM t WHERE n > # OR (n = # AND id > #) ORDER BY n, id",
    "SELECT id FROM t WHERE n BETWEEN # AND # AND NOT # BETWEEN x AND r",
    "SELECT id FROM t WHERE n IN (#, #) AND s NOT IN (#)",
    "SELECT id FROM t WHERE id IN (#,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,#)",
    "SELECT id FROM t WHERE s LIKE # AND x<#",
    "SELECT n, count(*), n = # FROM t WHERE x <> # GROUP BY n = #, n HAVING n > #",
    "SELECT 2 AS two, id FROM t WHERE two = # AND \"none\" < #",
    "SELECT max(n), (SELECT count(*) FROM k WHERE a = n) FROM t WHERE n = #",
    "SELECT id FROM t WHERE n = # AND x = (SELECT min(c) FROM k WHERE a = n)",
    "SELECT id, b FROM t LEFT JOIN k ON a = n AND c > # WHERE id < # AND b IS NOT #",
    "SELECT id, b FROM t FULL JOIN k ON a = id AND c = # WHERE n IS #",
    "SELECT * FROM k WHERE a = # AND b > #",
    "SELECT id FROM big WHERE a = # AND b = # LIMIT 3",
    "SELECT id FROM v WHERE two = # AND n < #",
    "SELECT id FROM flat WHERE two = # OR d > #",
    "SELECT id FROM typed WHERE id <= # AND s <> #",
    "SELECT id FROM typed WHERE d = # OR m > # OR f = #",
    "SELECT id FROM std WHERE id = # OR r < #",
    "SELECT id FROM std WHERE s IN (#, #) OR m = #",
    "INSERT INTO t VALUES(#, #, #, #, #) RETURNING *",
    "INSERT INTO t(n, s)VALUES(#,#),(#,(#)) RETURNING n, s",
    "INSERT INTO k VALUES(#, 'a', # + 1) ON CONFLICT DO UPDATE SET c = c - # RETURNING *",
    "INSERT INTO typed(id, m) VALUES(#, #) RETURNING *",
    "INSERT INTO typed(d) VALUES(DATE '2024-01-01'), (#) RETURNING *",
    "INSERT INTO std(id, s) VALUES(#, #) RETURNING *",
    "INSERT INTO std(b, m) VALUES(#, #) RETURNING *",
    "REPLACE INTO t(n, s, r) VALUES @ RETURNING n, s, r",
    "INSERT INTO t(n, s, r) VALUES @, (1, 2, 3 + #), @ RETURNING n, s, r",
    "INSERT INTO k VALUES @ ON CONFLICT DO NOTHING RETURNING *",
    "INSERT INTO t(n, s) VALUES @",
    "INSERT OR IGNORE INTO typed(s, m, id) VALUES @ RETURNING *",
    "UPDATE t SET x = #, n = n-# WHERE id = # RETURNING *",
    "UPDATE t SET (r, s) = (#, #) WHERE n < # RETURNING *",
    "UPDATE typed SET m = #, id = id * # WHERE id = # RETURNING *",
    "UPDATE typed SET m = m + # RETURNING *",
    "UPDATE std SET s = #, id = # RETURNING *",
    "INSERT INTO tree(up, s) VALUES(#, #) RETURNING *, (SELECT count(*) FROM k)",
    "UPDATE tree SET id = # WHERE id = # RETURNING *, (SELECT count(up) FROM tree)",
    "DELETE FROM tree WHERE id = # RETURNING *, (SELECT count(*) FROM tree)",
    "DELETE FROM t WHERE n = # AND s < # RETURNING id"};

/* The literals of a group have one class. */
static const char *const literals[][5] = {
    {"1", "2", "0", "7", "40000"},
    {"'a'", "'B'", "'1'", "'it''s'", "'2024-01-31'"},
    {"-1", "-2", "-0", "-4", "-40000"},
    {"1.5", "2.0", ".5", "1.005", "1."},
    {"1e0", "1.00000000000000000001", "9223372036854775807", "9223372036854775808",
     "12345678901234567890.12"},
    {"-9223372036854775808", "-0.0", "-1.0", "-1e999", "-9223372036854775809"},
    {"NULL", "x'00'", "X''", "''", "null"},
    {"0x1", "1_0", "x'0'", "- 1", "TRUE"}};
enum { GROUPS = sizeof literals / sizeof *literals, PLAIN_GROUPS = GROUPS - 1 };

static void open_both(void)
{
    open_memory();
    OK(sdb_open(":memory:", NULL, &reference_db));
    OK(sdb_sql_open(reference_db,
                    &(sdb_sql_options){.size = sizeof(sdb_sql_options), .plan_bytes = 1},
                    &reference));
    DO(schema);
    ck_assert_str_eq(sql_rows(reference, schema), "");
}

static void close_both(void)
{
    ck_assert_uint_eq(kv_stats(reference_db).plan_hits, 0);
    sdb_sql_close(reference);
    OK(sdb_close(reference_db));
    close_memory();
}

#define ADD(to, ...) ((to) += snprintf(to, PIECE_MAX, __VA_ARGS__))

/* Describes all that a program sees of a statement, and how many rows its plan has read. */
static void report(sdb_sql *connection, const char *text, char *to)
{
    const char *const start = to;
    sdb_stmt *stmt = NULL;
    size_t size = 0;
    sdb_status status = sdb_stmt_prepare(connection, text, SDB_SQL_WHOLE, &stmt, &size);
    const uint64_t rows_read = stmt ? stmt->run.rows_read : 0;

    if (!stmt) {
        ADD(to, "%s at %zu: %s", sdb_status_name(status), sdb_sql_wrong_at(connection),
            sdb_errmsg());
        return;
    }
    ck_assert(size == strlen(text) && strcmp(sdb_stmt_show(stmt).data, text) == 0);
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) ADD(to, "%s,", sdb_stmt_name(stmt, i));
    ck_assert_str_eq(sql_rows(connection, "BEGIN"), "");
    while ((status = sdb_stmt_step(stmt)) == SDB_OK && to - start < REPORT_MAX / 2)
        for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
            const int type = (int)sdb_stmt_type(stmt, i);
            const sdb_slice value = sdb_stmt_text(stmt, i);

            ADD(to, " %d:%zu:%.*s", type, value.size, (int)value.size,
                value.size ? (const char *)value.data : "");
        }
    ADD(to, " %s, %u parameters, %llu read", status == SDB_END ? "done" : sdb_errmsg(),
        sdb_stmt_params(stmt), (unsigned long long)(stmt->run.rows_read - rows_read));
    sdb_stmt_free(stmt);
    ck_assert_str_eq(sql_rows(connection, "ROLLBACK"), "");
}

static void add_rows(char **to, uint64_t *random)
{
    for (uint64_t i = 3 * (14 + random_below(random, 6) * 20); i > 0; i--)
        ADD(*to, "%s%s%s", i % 3 ? ", " : "(",
            literals[random_below(random, PLAIN_GROUPS)][random_below(random, 5)],
            i == 1 ? ")    " : i % 3 == 1 ? "),\n" : "");
}

/* `groups` decides the classes of the literals, so that the next text often has the same ones. */
static void write_text(char *to, const char *shape, uint64_t groups, uint64_t *random)
{
    for (; *shape; shape++) {
        const uint64_t group = random_below(&groups, 2) ? random_below(&groups, 2)
                                                        : random_below(&groups, GROUPS);

        if (*shape == '#')
            ADD(to, "%s", literals[group][random_below(random, 5)]);
        else if (*shape == '@')
            add_rows(&to, random);
        else
            ADD(to, "%c", *shape);
    }
}

static void compare(char *text)
{
    static char got[REPORT_MAX], wanted[REPORT_MAX];
    char *blanks = strstr(text, ")    ");

    report(sql, text, got);
    for (; blanks; blanks = strstr(blanks, ")    ")) memcpy(blanks, "/**/)", sizeof "/**/)" - 1);
    report(reference, text, wanted);
    ck_assert_msg(strcmp(got, wanted) == 0, "%.900s\ngave %.900s\nnot %.900s", text, got, wanted);
}

START_TEST(variants_agree_with_a_connection_that_caches_nothing)
{
    static char text[TEXT_MAX];
    const char *pragma = _i ? "PRAGMA dialect = standard" : "PRAGMA dialect = sqlite";
    uint64_t random = suite_seed("shared plans", 1);

    (void)sql_rows(sql, pragma);
    (void)sql_rows(reference, pragma);
    ck_assert_int_eq(sql->is_standard, _i);
    for (unsigned round = suite_counts(1, 2, 40); round > 0; round--)
        for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
            uint64_t groups = random_next(&random);

            for (int k = strchr(shapes[i], '@') ? 2 : 10; k > 0; k--) {
                write_text(text, shapes[i], k % 4 ? groups : random_next(&random), &random);
                compare(text);
            }
        }
    ck_assert_uint_gt(kv_stats(db).plan_hits, 20);
}
END_TEST

/* Runs `format`, whose `#` become 1 to 9 in turn. Returns how often a cached plan served. */
static uint64_t count_hits(const char *format)
{
    const uint64_t before = kv_stats(db).plan_hits;
    char text[200];

    for (int digit = '1'; digit <= '9'; digit++) {
        (void)snprintf(text, sizeof text, "%s", format);
        for (char *at = text; (at = strchr(at, '#')) != NULL;) *at = (char)digit;
        compare(text);
    }
    return kv_stats(db).plan_hits - before;
}

START_TEST(a_plan_is_shared_unless_it_depends_on_the_value)
{
    static const char *const shared[] = {
        "SELECT s FROM t WHERE id = # AND n > -#", "SELECT id FROM t WHERE n IN (#, 1#)",
        "SELECT id FROM t WHERE id BETWEEN # AND 1#", "SELECT * FROM k WHERE a = # AND b = '#'",
        "SELECT id FROM typed WHERE id = #", (DIALECT_STANDARD "SELECT s FROM std WHERE id = #"),
        "INSERT INTO t VALUES(10#, -#, '#', #.5, x'0#')", "INSERT INTO typed(m) VALUES(#.5)",
        "INSERT INTO k VALUES(#, 'b', 0) ON CONFLICT DO UPDATE SET c = c + #",
        "UPDATE t SET s = '#', n = n + # WHERE id = #", "DELETE FROM t WHERE id = #",
        "INSERT INTO tree VALUES(1#, #, #)", "DELETE FROM tree WHERE id = #"};
    static const char *const apart[] = {
        "SELECT # FROM t", "SELECT id FROM t LIMIT #", "SELECT id FROM t WHERE s = '#'",
        "SELECT id FROM t WHERE s LIKE '#%'", "SELECT id FROM typed WHERE d = '2024-01-0#'",
        "SELECT id FROM big WHERE a = # AND b = 1 LIMIT 1", "SELECT id FROM v WHERE n = #"};

    for (size_t i = 0; i < sizeof shared / sizeof *shared; i++)
        ck_assert_msg(count_hits(shared[i]) == 7, "%s", shared[i]);
    for (size_t i = 0; i < sizeof apart / sizeof *apart; i++)
        ck_assert_msg(count_hits(apart[i]) == 0, "%s", apart[i]);
}
END_TEST

START_TEST(a_script_shares_plans_and_ends_where_it_should)
{
    DO("CREATE TABLE u(a); INSERT INTO u VALUES(1); INSERT INTO u VALUES(2);"
       " INSERT INTO u VALUES('3);'); INSERT INTO u VALUES(NULL); INSERT INTO u VALUES(-5);");
    ck_assert_uint_eq(kv_stats(db).plan_hits, 3);
    BALKS("INSERT INTO u VALUES(1),(2),(3),(4),(5),(6),(7),(8),(9),(1),(2),(3),(4),(5),(6),,(7)",
          "near \",\"");
    GIVES("SELECT a FROM u", "1;2;3);;NULL;-5");
    for (int i = 0; i < 3; i++) GIVES("SELECT count(*) FROM u WHERE a = 1 -- ;", "1");
    GIVES("SELECT count(*) FROM u WHERE a = 1 -- ;\n OR a = 2", "2");
}
END_TEST

START_TEST(a_shared_plan_follows_the_schema_and_the_limits)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE u(a)");
    for (int i = 0; i < 2; i++) DO("INSERT INTO u(a) VALUES(0)");
    OK(sdb_stmt_prepare(sql, "INSERT INTO u(a) VALUES('new')", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_uint_eq(kv_stats(db).plan_hits, 1);
    DO("ALTER TABLE u ADD b DEFAULT 4");
    IS(sdb_stmt_step(stmt), SDB_END);
    sdb_stmt_free(stmt);
    GIVES("SELECT * FROM u", "0|4;0|4;new|4");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_SQL_BYTES, 30));
    for (int i = 0; i < 3; i++) DO("INSERT INTO u(a) VALUES(0)");
    BALKS("INSERT INTO u(a) VALUES(123456)", "statement too long");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 40));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_SQL_BYTES, 1000));
    for (int i = 0; i < 3; i++) DO("DELETE FROM u WHERE a = 'x'");
    BALKS("DELETE FROM u WHERE a = '12345678901234567890123456789012345678901'", "too big");
}
END_TEST

START_TEST(the_plans_of_a_cascade_count_towards_the_size_of_the_cache)
{
    NESTS_DEEPLY();
    DO("INSERT INTO tree SELECT value, value - 1, 0 FROM generate_series(3, 500)");
    for (int i = 0; i < 3; i++) {
        DO("BEGIN; DELETE FROM tree WHERE id = 1; ROLLBACK");
        ck_assert_ptr_null(sql->stmts);
    }
    ck_assert_uint_eq(kv_stats(db).plan_hits, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shared plans");
    TCase *tcase = tcase_create("literals");

    tcase_set_timeout(tcase, 300);
    tcase_add_checked_fixture(tcase, open_both, close_both);
    tcase_add_loop_test(tcase, variants_agree_with_a_connection_that_caches_nothing, 0, 2);
    tcase_add_test(tcase, a_plan_is_shared_unless_it_depends_on_the_value);
    tcase_add_test(tcase, a_script_shares_plans_and_ends_where_it_should);
    tcase_add_test(tcase, a_shared_plan_follows_the_schema_and_the_limits);
    tcase_add_test(tcase, the_plans_of_a_cascade_count_towards_the_size_of_the_cache);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
