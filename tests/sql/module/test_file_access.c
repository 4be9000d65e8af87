/* SPDX-License-Identifier: Apache-2.0 */
/* test_file_access.c: a connection that only reads reaches other files only if it is allowed to. */
#include <sdb/connection.h>
#include <unistd.h>

#include "tests/sql/sql_fixture.h"

static sdb_db *db;
static sdb_sql *sql;
static struct kv_folder folder;

static void open_file(const char *path, unsigned flags)
{
    OK(sdb_open(path, &(sdb_options){.size = sizeof(sdb_options), .flags = flags}, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void close_file(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void setup(void)
{
    kv_folder_make(&folder);
    ck_assert_int_eq(chdir(folder.path), 0);
    open_file("own.sdb", 0);
    DO("CREATE TABLE t(a); INSERT INTO t VALUES (1); VACUUM INTO 'other.sdb'");
    close_file();
}

static void teardown(void)
{
    close_file();
    ck_assert_int_eq(chdir("/"), 0);
    kv_folder_remove(&folder);
}

START_TEST(a_read_only_connection_opens_no_other_database)
{
    open_file("own.sdb", SDB_OPEN_READONLY);
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_FILES, -1), 0);
    BALKS("ATTACH 'other.sdb' AS other", "ATTACH is disabled, because this connection is read");
    BALKS("ATTACH 'new.sdb' AS new", "SDB_FEATURE_FILES");
    BALKS("VACUUM INTO 'new.sdb'", "SDB_DENIED");
    ck_assert_int_ne(access("new.sdb", F_OK), 0);
    GIVES("ATTACH ':memory:' AS scratch; CREATE TABLE scratch.u AS SELECT * FROM t;"
          "SELECT * FROM u", "1");
}
END_TEST

START_TEST(the_program_can_allow_that_and_take_it_back)
{
    open_file("own.sdb", SDB_OPEN_READONLY);
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_FILES, 1), 1);
    GIVES("VACUUM INTO 'new.sdb'; ATTACH 'new.sdb' AS new; SELECT * FROM new.t", "1");
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_FILES, 0), 0);
    BALKS("ATTACH 'other.sdb' AS other", "SDB_DENIED");
}
END_TEST

START_TEST(a_writable_connection_attaches_without_the_feature)
{
    open_file("own.sdb", 0);
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_FILES, 0), 0);
    GIVES("ATTACH 'other.sdb' AS other; SELECT * FROM other.t", "1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("file_access");
    TCase *cases = tcase_create("file_access");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_read_only_connection_opens_no_other_database);
    tcase_add_test(cases, the_program_can_allow_that_and_take_it_back);
    tcase_add_test(cases, a_writable_connection_attaches_without_the_feature);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
