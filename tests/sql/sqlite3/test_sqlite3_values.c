/* SPDX-License-Identifier: Apache-2.0 */
/* test_sqlite3_values.c: libsdb-sqlite3: values that are handed on, tables, mutexes, keywords. */
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <sys/stat.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/lib/suite.h"

#define OK(call) ck_assert_int_eq(call, SQLITE_OK)
#define RUN(text) OK(sqlite3_exec(db, text, NULL, NULL, NULL))

static sqlite3 *db;

static void setup(void)
{
    OK(sqlite3_open(":memory:", &db));
}

static void teardown(void)
{
    OK(sqlite3_close(db));
}

/* A query at its first row. */
static sqlite3_stmt *row_of(const char *text)
{
    sqlite3_stmt *stmt;

    OK(sqlite3_prepare_v2(db, text, -1, &stmt, NULL));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    return stmt;
}

static void gives(const char *text, const char *wanted)
{
    sqlite3_stmt *stmt = row_of(text);

    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), wanted);
    OK(sqlite3_finalize(stmt));
}

/* ---- values ------------------------------------------------------------------------------- */

static const char *const literals[] = {"NULL", "-9007199254740993", "2.5", "'it''s'", "''",
                                       "X'00FF'", "X''"};

START_TEST(a_value_goes_from_one_statement_into_another_and_its_copy_outlives_both)
{
    char *text = sqlite3_mprintf("SELECT 0, %s", literals[_i]);
    sqlite3_stmt *from = row_of(text), *to;
    sqlite3_value *value = sqlite3_column_value(from, 1), *own = sqlite3_value_dup(value);

    ck_assert_int_eq(sqlite3_value_type(sqlite3_column_value(from, 2)), SQLITE_NULL);
    ck_assert_int_eq(sqlite3_value_type(sqlite3_column_value(from, 0)), SQLITE_INTEGER);
    ck_assert_int_eq(sqlite3_value_int64(own), sqlite3_column_int64(from, 1));
    ck_assert_pstr_eq((const char *)sqlite3_value_text(own),
                      (const char *)sqlite3_column_text(from, 1));
    OK(sqlite3_prepare_v2(db, "SELECT quote(?), quote(?)", -1, &to, NULL));
    OK(sqlite3_bind_value(to, 1, value));
    OK(sqlite3_finalize(from));
    OK(sqlite3_bind_value(to, 2, own));
    ck_assert_int_eq(sqlite3_bind_value(to, 3, own), SQLITE_RANGE);
    sqlite3_value_free(own);
    ck_assert_int_eq(sqlite3_step(to), SQLITE_ROW);
    for (int i = 0; i < 2; i++)
        ck_assert_str_eq((const char *)sqlite3_column_text(to, i), literals[_i]);
    OK(sqlite3_finalize(to));
    sqlite3_free(text);
}
END_TEST

static void as_number(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count;
    (void)sqlite3_value_numeric_type(args[0]);
    sqlite3_result_value(context, args[0]);
}

START_TEST(a_text_becomes_a_number_if_all_of_it_is_one)
{
    OK(sqlite3_create_function(db, "n", 1, SQLITE_UTF8, NULL, as_number, NULL, NULL));
    gives("SELECT group_concat(quote(n(column1)), ' ') FROM (VALUES (' -12 '), ('1.0'), ('.5e1'), "
          "('1e'), ('12a'), ('.'), (''), ('0x10'), (x'31'), (NULL), (7))",
          "-12 1.0 5.0 '1e' '12a' '.' '' '0x10' X'31' NULL 7");
    gives("SELECT typeof(n('9223372036854775807')) || typeof(n('9223372036854775808'))",
          "integerreal");
}
END_TEST

static int given_back;

static void give_back(void *memory)
{
    (void)memory;
    given_back++;
}

/* Gives something of the size that it is told, in the way that it is told. */
static void make(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3_uint64 size = (sqlite3_uint64)sqlite3_value_int64(args[count - 1]);

    switch (sqlite3_value_int(args[0])) {
    case 0: sqlite3_result_text64(context, "abc", size, give_back, SQLITE_UTF8); break;
    case 1: sqlite3_result_text64(context, "\0a\0\344", size, give_back, SQLITE_UTF16BE); break;
    case 2: sqlite3_result_blob64(context, "abc", size, give_back); break;
    default: (void)sqlite3_result_zeroblob64(context, size);
    }
}

START_TEST(sizes_of_64_bits_are_not_cut_to_32)
{
    static const char *const made[] = {"'ab'", "'a'", "X'6162'", "X'0000'"};
    sqlite3_stmt *stmt;
    char text[60];

    given_back = 0;
    OK(sqlite3_create_function(db, "make", 2, SQLITE_UTF8, NULL, make, NULL, NULL));
    for (int way = 0; way < 4; way++) {
        gives(sqlite3_snprintf(sizeof text, text, "SELECT quote(make(%d, 2))", way), made[way]);
        (void)sqlite3_snprintf(sizeof text, text, "SELECT make(%d, 0x100000002)", way);
        ck_assert_int_eq(sqlite3_exec(db, text, NULL, NULL, NULL), SQLITE_TOOBIG);
    }
    ck_assert_int_eq(given_back, 6);
    OK(sqlite3_prepare_v2(db, "SELECT hex(?)", -1, &stmt, NULL));
    ck_assert_int_eq(sqlite3_bind_zeroblob64(stmt, 1, 0x100000002), SQLITE_TOOBIG);
    OK(sqlite3_bind_zeroblob64(stmt, 1, 2));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), "0000");
    OK(sqlite3_finalize(stmt));
}
END_TEST

static void behind_first(sqlite3_context *context, int count, sqlite3_value **args)
{
    const uint16_t *text = sqlite3_value_text16(args[count - 1]);

    sqlite3_result_text16(context, text + 1, sqlite3_value_bytes16(args[0]) - 2, SQLITE_TRANSIENT);
}

START_TEST(functions_and_origins_speak_utf_16)
{
    sqlite3_stmt *stmt;

    OK(sqlite3_create_function(db, "rest", 1, SQLITE_UTF16, NULL, behind_first, NULL, NULL));
    gives("SELECT rest(char(228, 128512, 98))", "\360\237\230\200b");
    ck_assert_int_eq(sqlite3_complete16(u"SELECT ';'"), 0);
    ck_assert_int_eq(sqlite3_complete16(u"SELECT 1;"), 1);
    RUN("CREATE TABLE t(a)");
    OK(sqlite3_prepare16_v3(db, u"SELECT a AS b FROM t", -1, 0, &stmt, NULL));
    ck_assert_mem_eq(sqlite3_column_database_name16(stmt, 0), u"main", 10);
    ck_assert_mem_eq(sqlite3_column_origin_name16(stmt, 0), u"a", 4);
    OK(sqlite3_finalize(stmt));
}
END_TEST

/* ---- statements --------------------------------------------------------------------------- */

START_TEST(a_table_has_names_and_then_the_rows_of_all_its_queries)
{
    static const char *const wanted[] = {"a", "b", "1", NULL, "x", "2.5"};
    char **cells, *error;
    int rows, columns;

    OK(sqlite3_get_table(db, "SELECT 1 AS a, NULL AS b; CREATE TABLE t(a); SELECT 'x', 2.5", &cells,
                         &rows, &columns, &error));
    ck_assert(rows == 2 && columns == 2 && !error);
    for (int i = 0; i < 6; i++) ck_assert_pstr_eq(cells[i], wanted[i]);
    sqlite3_free_table(cells);
    OK(sqlite3_get_table(db, "SELECT * FROM generate_series(1, 999)", &cells, NULL, NULL, NULL));
    ck_assert_str_eq(cells[999], "999");
    sqlite3_free_table(cells);
    OK(sqlite3_get_table(db, "SELECT * FROM t", &cells, &rows, &columns, NULL));
    ck_assert(cells && rows == 0 && columns == 0);
    sqlite3_free_table(cells);
}
END_TEST

START_TEST(a_table_that_fails_is_none)
{
    static const char *const texts[] = {"SELECT 1; SELECT 1, 2", "SELECT 1; SELECT * FROM t"};
    char **cells, *error;
    int rows;

    ck_assert_int_eq(sqlite3_get_table(db, texts[_i], &cells, &rows, NULL, &error), SQLITE_ERROR);
    ck_assert(!cells && rows == 0);
    ck_assert_ptr_nonnull(strstr(error, _i ? "no such table: t"
                                 : "two or more incompatible queries"));
    sqlite3_free(error);
}
END_TEST

static int abort_at_b(void *context, int count, char **values, char **names)
{
    (void)context, (void)count, (void)names;
    return *values[0] == 'b';
}

START_TEST(a_script_loses_no_message)
{
    static const char consume[] = "SELECT value FROM topic_consume('t', 'g')";
    sqlite3_stmt *stmt;
    char **cells;

    OK(sqlite3_exec(db, "SELECT topic_create('t'); SELECT topic_publish('t', char(value)) "
                    "FROM generate_series(97, 99)", NULL, NULL, NULL));
    ck_assert_int_eq(sqlite3_exec(db, consume, NULL, NULL, NULL), SQLITE_ERROR);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "without a callback could drop the messages"));
    ck_assert_int_eq(sqlite3_get_table(db, consume, &cells, NULL, NULL, NULL), SQLITE_ERROR);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "sqlite3_get_table() could drop"));
    ck_assert_int_eq(sqlite3_exec(db, consume, abort_at_b, NULL, NULL), SQLITE_ABORT);
    OK(sqlite3_prepare_v2(db, "SELECT group_concat(value) FROM topic_poll('t', 'g')", -1, &stmt,
                          NULL));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), "b,c");
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_statement_knows_whether_it_explains)
{
    static const char *const texts[] = {"SELECT 'explain'", "/**/ explain SELECT 1",
                                        "EXPLAIN QUERY PLAN SELECT 1"};
    sqlite3_stmt *stmt;

    OK(sqlite3_prepare_v2(db, texts[_i], -1, &stmt, NULL));
    ck_assert_int_eq(sqlite3_stmt_isexplain(stmt), _i);
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_checkpoint_brings_commits_into_the_file_of_the_database_that_is_named)
{
    char folder[] = "/tmp/sdb-sqlite3.XXXXXX", path[64], text[100];
    struct stat facts;
    int frames, written;

    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/app.db", folder);
    RUN(sqlite3_snprintf(sizeof text, text, "ATTACH %Q AS 'a\"b'", path));
    RUN("CREATE TABLE t(a); CREATE TABLE 'a\"b'.u AS SELECT randomblob(500) "
        "FROM generate_series(1, 1000)");
    OK(sqlite3_wal_checkpoint(db, "main"));
    ck_assert(stat(path, &facts) == 0 && facts.st_size < 500000);
    OK(sqlite3_wal_checkpoint_v2(db, _i ? "a\"b" : NULL, SQLITE_CHECKPOINT_TRUNCATE, &frames,
                                 &written));
    ck_assert(stat(path, &facts) == 0 && facts.st_size > 500000);
    ck_assert(frames == 0 && written == 0);
    ck_assert_int_eq(sqlite3_wal_checkpoint_v2(db, "none", 0, &frames, NULL), SQLITE_ERROR);
    ck_assert_int_eq(frames, -1);
    ck_assert_int_eq(sqlite3_wal_checkpoint_v2(db, NULL, 4, NULL, NULL), SQLITE_MISUSE);
    RUN("DETACH 'a\"b'");
    ck_assert(unlink(path) == 0 && rmdir(folder) == 0);
}
END_TEST

/* ---- the library -------------------------------------------------------------------------- */

static void *try_once(void *mutex)
{
    if (sqlite3_mutex_try(mutex) != SQLITE_OK) return NULL;
    sqlite3_mutex_leave(mutex);
    return mutex;
}

static int is_free_for_others(sqlite3_mutex *mutex)
{
    pthread_t thread;
    void *got;

    ck_assert_int_eq(pthread_create(&thread, NULL, try_once, mutex), 0);
    ck_assert_int_eq(pthread_join(thread, &got), 0);
    return got != NULL;
}

START_TEST(a_mutex_keeps_other_threads_out)
{
    sqlite3_mutex *mutex = sqlite3_mutex_alloc(_i);

    sqlite3_mutex_enter(mutex);
    if (_i == SQLITE_MUTEX_RECURSIVE) {
        OK(sqlite3_mutex_try(mutex));
        sqlite3_mutex_leave(mutex);
    }
    ck_assert(!is_free_for_others(_i < SQLITE_MUTEX_STATIC_MAIN ? mutex : sqlite3_mutex_alloc(_i)));
    sqlite3_mutex_leave(mutex);
    ck_assert(is_free_for_others(mutex));
    if (_i < SQLITE_MUTEX_STATIC_MAIN) sqlite3_mutex_free(mutex);
    ck_assert(sqlite3_mutex_alloc(13) && !sqlite3_mutex_alloc(14) && !sqlite3_mutex_alloc(-1));
}
END_TEST

static void is_idle(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count, (void)args;
    sqlite3_result_int(context, is_free_for_others(sqlite3_db_mutex(db)));
}

START_TEST(the_mutex_of_a_connection_is_the_one_that_its_statements_hold)
{
    OK(sqlite3_create_function(db, "is_idle", 0, SQLITE_UTF8, NULL, is_idle, NULL, NULL));
    gives("SELECT is_idle()", "0");
    ck_assert(is_free_for_others(sqlite3_db_mutex(db)));
}
END_TEST

START_TEST(keywords_are_listed_and_known_in_any_case)
{
    const char *word;
    int size, count = 0;

    for (; sqlite3_keyword_name(count, &word, &size) == SQLITE_OK; count++)
        ck_assert(sqlite3_keyword_check(word, size));
    ck_assert_int_eq(count, sqlite3_keyword_count());
    ck_assert_int_eq(sqlite3_keyword_name(-1, &word, &size), SQLITE_ERROR);
    ck_assert(sqlite3_keyword_check("Selected", 6));
    ck_assert(!sqlite3_keyword_check("Selected", 8) && !sqlite3_keyword_check("Selected", 5));
}
END_TEST

/* Writes one byte of the large value through a handle of its own. */
static void patch_blob(int offset, const char *byte)
{
    sqlite3_blob *blob;

    OK(sqlite3_blob_open(db, "main", "t", "a", 1, 1, &blob));
    OK(sqlite3_blob_write(blob, byte, 1, offset));
    OK(sqlite3_blob_close(blob));
}

static void expect_blob_start(const char *expected)
{
    sqlite3_stmt *stmt = row_of("SELECT substr(a, 1, 4) FROM t");

    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), expected);
    OK(sqlite3_finalize(stmt));
}

START_TEST(closed_blobs_belong_to_their_savepoint)
{
    sqlite3_blob *reader;
    char byte;

    RUN("CREATE TABLE t(a); INSERT INTO t VALUES(printf('%.100000c', '-')); BEGIN");
    patch_blob(0, "a");
    RUN("CREATE TABLE u(x UNIQUE); UPDATE t SET a = a");
    patch_blob(1, "b");
    RUN("INSERT INTO u VALUES(1)");
    ck_assert_int_eq(sqlite3_exec(db, "INSERT INTO u VALUES(1)", NULL, NULL, NULL),
                     SQLITE_CONSTRAINT);
    RUN("SAVEPOINT s");
    patch_blob(2, "c");
    OK(sqlite3_blob_open(db, "main", "t", "a", 1, 0, &reader));
    OK(sqlite3_blob_read(reader, &byte, 1, 2));
    ck_assert_int_eq(byte, 'c');
    OK(sqlite3_blob_close(reader));
    patch_blob(0, "x");
    RUN("ROLLBACK TO s");
    patch_blob(3, "d");
    RUN("COMMIT; BEGIN");
    expect_blob_start("ab-d");
    patch_blob(0, "y");
    RUN("ROLLBACK; BEGIN");
    expect_blob_start("ab-d");
    patch_blob(0, "z"); /* the connection closes with it */
}
END_TEST

/* ---- copies of rows and arguments --------------------------------------------------------- */

static void first_text(sqlite3_context *context, int count, sqlite3_value **args)
{
    const char *first = (const char *)sqlite3_value_text(args[0]);

    for (int i = 1; i < count; i++)
        ck_assert_int_eq((int)strlen((const char *)sqlite3_value_text(args[i])),
                         sqlite3_value_bytes(args[i]));
    sqlite3_result_text(context, first, -1, SQLITE_TRANSIENT);
}

START_TEST(texts_of_each_size_pass_through_arguments_and_columns)
{
    sqlite3_stmt *stmt;

    OK(sqlite3_create_function(db, "first_text", -1, SQLITE_UTF8, NULL, first_text, NULL, NULL));
    stmt = row_of("SELECT first_text(t, t, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, t), "
                  "first_text(t), value FROM (SELECT value, substr(hex(zeroblob(300)), 1, value) "
                  "AS t FROM generate_series(0, 600))");
    for (int size = 0; size <= 600; size++) {
        for (int column = 0; column < 2; column++) {
            const char *text = (const char *)sqlite3_column_text(stmt, column);

            ck_assert_int_eq(sqlite3_column_bytes(stmt, column), size);
            ck_assert_int_eq((int)strspn(text, "0"), size);
            ck_assert_int_eq(text[size], 0);
        }
        ck_assert_int_eq(strtol((const char *)sqlite3_column_text(stmt, 2), NULL, 10), size);
        ck_assert_int_eq(sqlite3_column_type(stmt, 2), SQLITE_INTEGER);
        ck_assert_int_eq(sqlite3_step(stmt), size < 600 ? SQLITE_ROW : SQLITE_DONE);
    }
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_row_ends_with_a_reset_or_the_last_step)
{
    sqlite3_stmt *stmt = row_of("SELECT 7, 'a', 1.5");

    ck_assert_int_eq(sqlite3_column_int(stmt, 2), 1);
    ck_assert(sqlite3_column_double(stmt, 0) == 7);
    ck_assert_int_eq(sqlite3_column_type(stmt, -1), SQLITE_NULL);
    ck_assert_ptr_null(sqlite3_column_text(stmt, 3));
    if (_i) OK(sqlite3_reset(stmt));
    else ck_assert_int_eq(sqlite3_step(stmt), SQLITE_DONE);
    ck_assert_int_eq(sqlite3_column_int(stmt, 0), 0);
    ck_assert_int_eq(sqlite3_column_type(stmt, 1), SQLITE_NULL);
    ck_assert_ptr_null(sqlite3_column_text(stmt, 1));
    ck_assert_int_eq(sqlite3_column_bytes(stmt, 1), 0);
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_parsed_schema_works_after_the_first_temporary_table)
{
    sqlite3_stmt *insert;

    RUN("CREATE TABLE t(a UNIQUE); CREATE TABLE log(a); CREATE VIEW v AS SELECT sum(a) FROM log;"
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(new.a); END;"
        "PRAGMA table_list");
    OK(sqlite3_prepare_v2(db, "INSERT INTO main.t VALUES(1)", -1, &insert, NULL));
    if (_i) RUN("BEGIN");
    RUN("CREATE TEMP TABLE t(a); INSERT INTO t VALUES(5)");
    ck_assert_int_eq(sqlite3_step(insert), SQLITE_DONE);
    ck_assert_int_eq(sqlite3_step(insert), SQLITE_CONSTRAINT);
    ck_assert_int_eq(sqlite3_finalize(insert), SQLITE_CONSTRAINT);
    gives("SELECT (SELECT * FROM v) || (SELECT a FROM t)", "15");
}
END_TEST

/* Its columns are a long text and a number, whose texts are copied by the first to ask. */
static void *read_texts(void *stmt)
{
    const bool is_right = strlen((const char *)sqlite3_column_text(stmt, 0)) == 2000 &&
                          strcmp((const char *)sqlite3_column_text(stmt, 1), "12") == 0 &&
                          sqlite3_column_bytes(stmt, 0) == 2000;

    return is_right ? stmt : NULL;
}

START_TEST(two_threads_read_one_row)
{
    sqlite3_stmt *stmt = row_of("SELECT hex(zeroblob(1000)), 12");
    pthread_t threads[2];
    void *got;

    for (int i = 0; i < 2; i++) OK(pthread_create(&threads[i], NULL, read_texts, stmt));
    for (int i = 0; i < 2; i++) {
        OK(pthread_join(threads[i], &got));
        ck_assert_ptr_nonnull(got);
    }
    OK(sqlite3_finalize(stmt));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_values");
    TCase *cases = tcase_create("sqlite3_values");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases,
                        a_value_goes_from_one_statement_into_another_and_its_copy_outlives_both, 0,
                        sizeof literals / sizeof *literals);
    tcase_add_test(cases, closed_blobs_belong_to_their_savepoint);
    tcase_add_test(cases, a_text_becomes_a_number_if_all_of_it_is_one);
    tcase_add_test(cases, sizes_of_64_bits_are_not_cut_to_32);
    tcase_add_test(cases, functions_and_origins_speak_utf_16);
    tcase_add_test(cases, a_table_has_names_and_then_the_rows_of_all_its_queries);
    tcase_add_loop_test(cases, a_table_that_fails_is_none, 0, 2);
    tcase_add_loop_test(cases, a_statement_knows_whether_it_explains, 0, 3);
    tcase_add_loop_test(
        cases, a_checkpoint_brings_commits_into_the_file_of_the_database_that_is_named, 0, 2);
    tcase_add_loop_test(cases, a_mutex_keeps_other_threads_out, 0, 3);
    tcase_add_test(cases, the_mutex_of_a_connection_is_the_one_that_its_statements_hold);
    tcase_add_test(cases, keywords_are_listed_and_known_in_any_case);
    tcase_add_test(cases, texts_of_each_size_pass_through_arguments_and_columns);
    tcase_add_loop_test(cases, a_row_ends_with_a_reset_or_the_last_step, 0, 2);
    tcase_add_test(cases, a_script_loses_no_message);
    tcase_add_test(cases, two_threads_read_one_row);
    tcase_add_loop_test(cases, a_parsed_schema_works_after_the_first_temporary_table, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
