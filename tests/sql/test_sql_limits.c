/* SPDX-License-Identifier: Apache-2.0 */
/* test_sql_limits.c: limits that a connection has lowered hold, and leave its schema alone. */
#include <pthread.h>
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define SCHEMA                                                                                     \
    "PRAGMA foreign_keys = ON; CREATE TABLE t(a PRIMARY KEY, b CHECK (max(b, 1, 2) + 1), c);"      \
    "INSERT INTO t VALUES ('abcd', 1, 1), ('efgh', 2, 2); CREATE TABLE two(a, b);"                 \
    "CREATE TABLE kid(p PRIMARY KEY REFERENCES t ON DELETE CASCADE); CREATE TABLE log(a);"         \
    "INSERT INTO kid VALUES ('abcd');"                                                             \
    "CREATE TRIGGER g AFTER DELETE ON kid BEGIN INSERT INTO log VALUES (1 + 1 + 1); END;"          \
    "CREATE VIEW v AS SELECT max(1, 2, 3) + 1 a, 'long' b UNION SELECT 5, 6"

/* Each needs just so much. */
static const struct need {
    sdb_limit which;
    unsigned count;
    const char *text;
} needs[] = {
    {SDB_LIMIT_VALUE_BYTES, 3, "SELECT 'abc'"},
    {SDB_LIMIT_VALUE_BYTES, 2, "SELECT x'4142'"},
    {SDB_LIMIT_VALUE_BYTES, 4, "SELECT 'ab' || 'cd'"},
    {SDB_LIMIT_VALUE_BYTES, 8, "SELECT hex(a) FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 6, "SELECT quote(a) FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 6, "SELECT replace(a, 'a', 'xyz') FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 9, "SELECT group_concat(a) FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 9, "SELECT group_concat(a) OVER () FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 15, "SELECT json_group_array(a) FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 4, "SELECT median(b), upper(a) FROM t"},
    {SDB_LIMIT_VALUE_BYTES, 50, "SELECT length(zeroblob(50))"},
    {SDB_LIMIT_VALUE_BYTES, 50, "SELECT length(randomblob(50))"},
    {SDB_LIMIT_VALUE_BYTES, 50, "SELECT format('%50d', 1)"},
    {SDB_LIMIT_SQL_BYTES, 10, "SELECT 1;SELECT 123"},
    {SDB_LIMIT_COLUMNS, 3, "SELECT * FROM t"},
    {SDB_LIMIT_COLUMNS, 3, "SELECT a FROM t ORDER BY a, b, c"},
    {SDB_LIMIT_COLUMNS, 3, "SELECT a FROM t GROUP BY a, b, c"},
    {SDB_LIMIT_COLUMNS, 2, "UPDATE t SET b = 1, c = 2"},
    {SDB_LIMIT_COLUMNS, 3, "UPDATE t SET b = 1 RETURNING *"},
    {SDB_LIMIT_COLUMNS, 3, "CREATE TABLE u(a, b, c)"},
    {SDB_LIMIT_COLUMNS, 3, "CREATE TABLE u AS SELECT * FROM t"},
    {SDB_LIMIT_COLUMNS, 2, "CREATE INDEX i ON t(b, c)"},
    {SDB_LIMIT_COLUMNS, 3, "ALTER TABLE two ADD c"},
    {SDB_LIMIT_EXPR_DEPTH, 3, "SELECT 1 + 2 + 3 + 4"},
    {SDB_LIMIT_EXPR_DEPTH, 2, "SELECT CASE WHEN 1 THEN 2 ELSE 3 + 4 END"},
    {SDB_LIMIT_COMPOUND_TERMS, 3, "SELECT 1 UNION SELECT 2 UNION VALUES (3), (4)"},
    {SDB_LIMIT_COMPOUND_TERMS, 2, "CREATE VIEW w AS SELECT 1 UNION SELECT 2"},
    {SDB_LIMIT_FUNCTION_ARGS, 3, "SELECT max(1, 2, 3)"},
    {SDB_LIMIT_FUNCTION_ARGS, 2, "SELECT group_concat(a, '' ORDER BY b, c) FROM t"},
    {SDB_LIMIT_FUNCTION_ARGS, 2, "SELECT * FROM generate_series(1, 2)"},
    {SDB_LIMIT_ATTACHED, 1, "ATTACH ':memory:' AS other"},
    {SDB_LIMIT_PATTERN_BYTES, 3, "SELECT 'a' LIKE 'ab%'"},
    {SDB_LIMIT_PATTERN_BYTES, 3, "SELECT a FROM t WHERE a GLOB 'ab*'"},
    {SDB_LIMIT_PARAM_NUMBER, 8, "SELECT ?7, :next"},
    {SDB_LIMIT_TRIGGER_DEPTH, 1, "DELETE FROM kid"},
    {SDB_LIMIT_TRIGGER_DEPTH, 2, "DELETE FROM t"},
    {SDB_LIMIT_QUERY_DEPTH, 2, "SELECT (SELECT a FROM v)"},
    {SDB_LIMIT_QUERY_DEPTH, 2, "WITH x AS (SELECT 1), y AS (SELECT * FROM x) SELECT * FROM x, y"},
};

START_TEST(a_limit_allows_so_much_and_no_more)
{
    const struct need *n = &needs[_i];

    DO(SCHEMA);
    if (strncmp(n->text, "SELECT", 6) == 0) /* its plan is kept then */
        for (int i = 0; i < 3; i++) OK(sdb_sql_exec(sql, n->text, NULL, NULL));
    OK(sdb_sql_set_limit(sql, n->which, n->count - 1));
    SAYS(sdb_sql_exec(sql, n->text, NULL, NULL), SDB_LIMIT,
         n->which == SDB_LIMIT_EXPR_DEPTH ? "too large (maximum depth "
         : n->which == SDB_LIMIT_ATTACHED ? "too many attached databases - max "
                                          : "the connection allows");
    OK(sdb_sql_set_limit(sql, n->which, n->count));
    OK(sdb_sql_exec(sql, n->text, NULL, NULL));
}
END_TEST

START_TEST(it_is_of_one_connection_and_never_higher_than_at_first)
{
    sdb_sql *other;

    OK(sdb_sql_set_limit(sql, SDB_LIMIT_COLUMNS, 1));
    BALKS("SELECT 1, 2", "too many columns; the connection allows 1 in one list");
    OK(sdb_sql_open(db, NULL, &other));
    ck_assert_str_eq(sql_rows(other, "SELECT 1, 2"), "1|2");
    sdb_sql_close(other);
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_COLUMNS, UINT64_MAX));
    ck_assert_uint_eq(sdb_sql_limit(sql, SDB_LIMIT_COLUMNS), 2000);
    IS(sdb_sql_set_limit(sql, (sdb_limit)15, 1), SDB_INVALID);
}
END_TEST

START_TEST(what_was_prepared_before_is_held_to_it)
{
    static const char *const texts[] = {"SELECT 1", "DELETE FROM two", "EXPLAIN DELETE FROM t",
                                        "SAVEPOINT s", "PRAGMA user_version", "DROP TABLE two"};
    sdb_stmt *stmt;

    DO(SCHEMA);
    OK(sdb_stmt_prepare(sql, texts[_i], SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_SQL_BYTES, 5));
    for (int i = 0; i < 2; i++) SAYS(sdb_stmt_step(stmt), SDB_LIMIT, "statement too long");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_SQL_BYTES, 100));
    ck_assert_int_ge(sdb_stmt_step(stmt), SDB_OK);
    sdb_stmt_free(stmt);
    GIVES("SELECT count(*) FROM t", "2");
}
END_TEST

START_TEST(parameters_are_held_to_it)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT ?", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 3));
    OK(sdb_stmt_bind_text(stmt, 1, "abc", 3));
    IS(sdb_stmt_bind_text(stmt, 1, "abcd", 4), SDB_LIMIT);
    IS(sdb_stmt_bind_blob(stmt, 1, "abcd", 4), SDB_LIMIT);
    ck_assert(kv_is(sdb_stmt_show(stmt), "SELECT 'abc'"));
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(what_is_stored_is_read_whatever_they_are)
{
    sdb_sql *other;

    for (int i = 0; i < SDB_LIMIT_TRIGGER_DEPTH; i++) OK(sdb_sql_set_limit(sql, (sdb_limit)i, 0));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_SQL_BYTES, 40));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_COLUMNS, 1));
    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_exec(other, SCHEMA, NULL, NULL));
    sdb_sql_close(other);
    GIVES("SELECT a FROM t; SELECT b FROM v", "abcd;efgh;long;6");
    GIVES("SELECT name FROM sqlite_schema LIMIT 1", "t");
    GIVES("PRAGMA table_info(log); PRAGMA foreign_key_check", "0|a||0|NULL|0");
    DO("PRAGMA foreign_keys = ON; UPDATE t SET b = 3; ALTER TABLE t RENAME b TO d");
    GIVES("DELETE FROM t; SELECT a FROM log", "3");
}
END_TEST

/* ---- queries within each other ------------------------------------------------------------ */

static char script[400000];

/* c0 … c`last`, views or names of WITH, each `body` with the one before for @; and then `end`. */
static const char *chain(bool of_views, const char *body, int last, const char *end)
{
    FILE *to = fmemopen(script, sizeof script, "w");

    ck_assert_ptr_nonnull(to);
    (void)fputs(of_views ? "CREATE VIEW c0 AS SELECT 1 a;" : "WITH c0 AS (SELECT 1 a)", to);
    for (int i = 1; i <= last; i++) {
        (void)fprintf(to, of_views ? "CREATE VIEW c%d AS " : ", c%d AS (", i);
        for (const char *at = body; *at; at++)
            (void)(*at == '@' ? fprintf(to, "c%d", i - 1) : fputc(*at, to));
        (void)fputc(of_views ? ';' : ')', to);
    }
    (void)fprintf(to, " %s c%d", end, last);
    ck_assert_int_eq(fclose(to), 0);
    return script;
}

/* `first`, and so many times `more`. */
static const char *repeated(const char *first, const char *more, int count)
{
    static char text[10000];
    int size = snprintf(text, sizeof text, "%s", first);

    while (count--) size += snprintf(text + size, sizeof text - (size_t)size, "%s", more);
    return text;
}

static void *give_one(void *text)
{
    GIVES(text, "1");
    return NULL;
}

START_TEST(a_hundred_levels_run_on_a_small_stack)
{
    static const char *const bodies[] = {
        "SELECT a FROM @", "SELECT max(a) a FROM @ GROUP BY a ORDER BY 1",
        "SELECT x.a FROM t x JOIN @ y ON x.a = y.a LIMIT 5", "SELECT sum(a) OVER () a FROM @"};
#if defined __OPTIMIZE__ && !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__ &&       \
    !defined __clang__
    const size_t stack_bytes = 512 << 10;
#else
    const size_t stack_bytes = 8 << 20; /* frames are of other sizes there */
#endif
    pthread_attr_t attributes;
    pthread_t thread;

    DO("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
    (void)chain(_i % 2, bodies[_i / 2], 99, "SELECT * FROM");
    ck_assert_int_eq(pthread_attr_init(&attributes), 0);
    ck_assert_int_eq(pthread_attr_setstacksize(&attributes, stack_bytes), 0);
    ck_assert_int_eq(pthread_create(&thread, &attributes, give_one, script), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(pthread_attr_destroy(&attributes), 0);
}
END_TEST

START_TEST(more_levels_are_refused)
{
    NESTS_DEEPLY();
    BALKS(chain(_i, "SELECT a FROM @", _i ? 100 : 5000, "SELECT * FROM"),
          "queries are nested too deeply; the connection allows 100 levels");
}
END_TEST

START_TEST(what_is_deep_at_each_level_adds_up)
{
    NESTS_DEEPLY();
    const char *body = _i / 2 ? repeated("SELECT a FROM @", " UNION SELECT 1", 400)
                              : repeated("SELECT (SELECT 1 FROM @)", " + 0", 400);

    BALKS(chain(_i % 2, body, 6, "SELECT * FROM"), "more than 2000 levels of operators");
}
END_TEST

START_TEST(what_doubles_at_each_level_is_done_once_or_refused)
{
    NESTS_DEEPLY();
    DO("CREATE TABLE t(a)");
    DO(chain(false, "SELECT x.a FROM @ x, @ y", 90, "INSERT INTO t SELECT * FROM"));
    GIVES(chain(false, "SELECT (SELECT a FROM @) BETWEEN 1 AND 2 a", 3, "SELECT * FROM"), "1");
    GIVES(repeated("SELECT 2", " BETWEEN 1 AND 2", 100), "1");
    BALKS(chain(false, "SELECT (SELECT a FROM @) a WHERE a AND a", 40, "SELECT * FROM"),
          "planned more than 10000 times");
    BALKS(chain(true, "SELECT x.a FROM @ x, @ y", 60, "SELECT * FROM"),
          "too many references to views");
}
END_TEST

START_TEST(a_view_that_reads_itself_is_told_so)
{
    BALKS("CREATE VIEW x AS SELECT * FROM y; CREATE VIEW y AS SELECT * FROM x; SELECT * FROM x",
          "view x is circularly defined");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sql limits");
    TCase *cases = tcase_create("limits");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, a_limit_allows_so_much_and_no_more, 0, sizeof needs / sizeof *needs);
    tcase_add_test(cases, it_is_of_one_connection_and_never_higher_than_at_first);
    tcase_add_loop_test(cases, what_was_prepared_before_is_held_to_it, 0, 6);
    tcase_add_test(cases, parameters_are_held_to_it);
    tcase_add_test(cases, what_is_stored_is_read_whatever_they_are);
    tcase_add_loop_test(cases, a_hundred_levels_run_on_a_small_stack, 0, 8);
    tcase_add_loop_test(cases, more_levels_are_refused, 0, 2);
    tcase_add_loop_test(cases, what_is_deep_at_each_level_adds_up, 0, 4);
    tcase_add_test(cases, what_doubles_at_each_level_is_done_once_or_refused);
    tcase_add_test(cases, a_view_that_reads_itself_is_told_so);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
