/* SPDX-License-Identifier: Apache-2.0 */
/* test_kinds.c: copies and dumps into databases that are in use, and those that do not finish. */
#include <sdb/kinds.h>
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

static sdb_db *db, *source_db;
static sdb_sql *sql, *source;

static void open_both(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_open(":memory:", NULL, &source_db));
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_open(source_db, NULL, &source));
}

static void close_both(void)
{
    sdb_sql_close(sql);
    sdb_sql_close(source);
    OK(sdb_close(db));
    OK(sdb_close(source_db));
}

static int append_argument(void *text, sdb_slice statement)
{
    const char *argument = memchr(statement.data, '=', statement.size);
    const size_t size = statement.size - (size_t)(argument - (const char *)statement.data);

    (void)snprintf(strchr(text, 0), 100, "%.*s ", (int)size - 4, argument + 2);
    return 0;
}

static void fail_on_problem(void *context, const char *problem)
{
    (void)context;
    ck_abort_msg("%s", problem);
}

static const char *dumped(void)
{
    static char text[2000];

    *text = 0;
    OK(sdb_kinds_dump(sql, NULL, append_argument, fail_on_problem, text));
    return text;
}

#define KEYSPACE(settings, entry)                                                                  \
    "PRAGMA restore_keyspace='" settings "'; PRAGMA restore_entry='" entry "';"
#define LOAD(to, statements) OK(sdb_sql_exec(to, "BEGIN;" statements "COMMIT", NULL, NULL))

START_TEST(copy_replaces_everything_or_nothing)
{
    LOAD(source, KEYSPACE("2,0,0,0,5000,both", "0,01,01") KEYSPACE("0,0,1,0,0,new", "0,02,02"));
    LOAD(sql, KEYSPACE("1,0,0,0,0,both", "0,03,03") KEYSPACE("0,0,0,0,0,old", "0,04,04"));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    DO(_i ? "COMMIT" : "ROLLBACK");
    ck_assert_str_eq(dumped(), _i ? "2,0,0,0,5000,both 0,01,01 0,0,1,0,0,new 0,02,02 "
                                  : "1,0,0,0,0,both 0,03,03 0,0,0,0,0,old 0,04,04 ");
}
END_TEST

START_TEST(copy_keeps_the_tokens_unless_the_source_has_some)
{
    if (_i == 1) LOAD(source, "PRAGMA restore_keyspace='0,0,0,0,0,sdb/tokens';");
    if (_i == 2) LOAD(source, KEYSPACE("0,0,0,0,0,sdb/tokens", "0,01,01"));
    LOAD(sql, KEYSPACE("0,0,0,0,0,sdb/tokens", "0,02,02"));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    DO("COMMIT");
    ck_assert_str_eq(dumped(), _i == 2 ? "0,0,0,0,0,sdb/tokens 0,01,01 "
                                       : "0,0,0,0,0,sdb/tokens 0,02,02 ");
}
END_TEST

START_TEST(copy_refuses_another_engine)
{
    LOAD(source, KEYSPACE("1,0,0,0,0,a", "0,01,01"));
    LOAD(sql, KEYSPACE("0,0,0,0,0,a", "0,02,02"));
    DO("BEGIN");
    SAYS(sdb_kinds_copy(source, NULL, sql, NULL, NULL), SDB_EXISTS, "another engine");
}
END_TEST

START_TEST(copy_has_a_keyspace_that_was_dropped_after_its_snapshot)
{
    sdb_keyspace *keyspace;

    LOAD(source, KEYSPACE("0,0,0,0,0,a", "0,01,01"));
    OK(sdb_sql_exec(source, "BEGIN", NULL, NULL));
    OK(sdb_keyspace_open(source_db, "a", 0, &keyspace));
    OK(sdb_keyspace_drop(keyspace));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    ck_assert_str_eq(dumped(), "0,0,0,0,0,a 0,01,01 ");
}
END_TEST

START_TEST(new_messages_do_not_take_the_ids_of_copied_ones)
{
    (void)sql_rows(source, "SELECT queue_create('q'), queue_send('q', 'a'), queue_send('q', 'b')");
    (void)sql_rows(sql, "SELECT queue_create('q'), queue_send('q', 'old')");
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    GIVES("COMMIT; SELECT queue_send('q', 'c')", "3");
    GIVES("SELECT body FROM queue_messages('q')", "a;b;c");
}
END_TEST

START_TEST(dump_never_writes_into_other_data)
{
    LOAD(sql, KEYSPACE("0,0,0,0,0,a", "0,01,01"));
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,b'", "needs a transaction");
    DO("BEGIN; PRAGMA restore_keyspace='0,0,0,0,0,b'");
    DO("PRAGMA restore_keyspace='0,0,0,0,0,a'");
    BALKS("PRAGMA restore_entry='0,01,02'", "not empty");
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,sql/schema'", "belongs to SQL");
    BALKS("PRAGMA restore_entry='0,01,02'", "must follow");
    BALKS("PRAGMA restore_entry='0,1,02'", "EXPIRY,HEX,HEX");
    BALKS("PRAGMA restore_entry='99999999999999999999,01,02'", "EXPIRY,HEX,HEX");
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,b'; PRAGMA restore_part='01'; COMMIT", "incomplete");
    BALKS("PRAGMA query_only=1; BEGIN; PRAGMA restore_keyspace='0,0,0,0,0,c'", "readonly");
    ck_assert_str_eq(dumped(), "0,0,0,0,0,a 0,01,01 ");
}
END_TEST

START_TEST(objects_without_drives_are_dropped)
{
    (void)sql_rows(sql, "SELECT bucket_create('files')");
    ck_assert_str_ne(dumped(), "");
    OK(sdb_kind_drop(sql, "objects"));
    ck_assert_str_eq(dumped(), "");
    SAYS(sdb_kind_drop(sql, "things"), SDB_INVALID, "no kind of data");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kinds");
    TCase *cases = tcase_create("kinds");

    tcase_add_checked_fixture(cases, open_both, close_both);
    tcase_add_loop_test(cases, copy_replaces_everything_or_nothing, 0, 2);
    tcase_add_loop_test(cases, copy_keeps_the_tokens_unless_the_source_has_some, 0, 3);
    tcase_add_test(cases, copy_refuses_another_engine);
    tcase_add_test(cases, copy_has_a_keyspace_that_was_dropped_after_its_snapshot);
    tcase_add_test(cases, new_messages_do_not_take_the_ids_of_copied_ones);
    tcase_add_test(cases, dump_never_writes_into_other_data);
    tcase_add_test(cases, objects_without_drives_are_dropped);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
