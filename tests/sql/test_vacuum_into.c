/* SPDX-License-Identifier: Apache-2.0 */
/* test_vacuum_into.c: copies that SQL makes, and who may make them. */
#include <stdio.h>
#include <unistd.h>
#include <sdb/access.h>

#include "tests/sql/sql_fixture.h"

#define IS_COPY(name)                                                                              \
    GIVES("ATTACH '" name "' AS c; SELECT count(*), sum(a) FROM c.t; DETACH c", "100|5050")
#define IS_MISSING(name) ck_assert_int_ne(access(name, F_OK), 0)

static struct kv_folder folder;
static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    kv_folder_make(&folder);
    ck_assert_int_eq(chdir(folder.path), 0);
    allocator = kv_ledger_allocator(&ledger);
    ledger.left = -1;
    options.allocator = &allocator;
    options.flags = SDB_OPEN_NO_THREADS;
    OK(sdb_open("main", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(a UNIQUE); INSERT INTO t SELECT value FROM generate_series(1, 100)");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(ledger.out, 0);
    ck_assert_int_eq(chdir("/"), 0);
    kv_folder_remove(&folder);
}

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(name, "w");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(the_copy_has_what_was_committed)
{
    sdb_sql *other;
    sdb_stmt *stmt;

    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_exec(other, "BEGIN; DELETE FROM t", NULL, NULL));
    DO("PRAGMA user_version = 7; VACUUM INTO 'a'; VACUUM main INTO 'b' || (SELECT max(a) FROM t)");
    sdb_sql_close(other);
    IS_COPY("a");
    IS_COPY("b100");
    GIVES("ATTACH 'a' AS a; PRAGMA a.user_version; PRAGMA integrity_check", "7;ok");
    OK(sdb_stmt_prepare(sql, "VACUUM a INTO ?", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert(!sdb_stmt_reads_only(stmt));
    OK(sdb_stmt_bind_text(stmt, 1, "c", 1));
    IS(sdb_stmt_step(stmt), SDB_END);
    sdb_stmt_free(stmt);
    IS_COPY("c");
    DO("VACUUM temp INTO 'none'; CREATE TEMP TABLE t AS SELECT * FROM t; VACUUM temp INTO 'd'");
    IS_COPY("d");
}
END_TEST

START_TEST(only_what_is_empty_is_written_over)
{
    char text[8] = "";
    FILE *file;

    write_file("empty", "");
    DO("VACUUM INTO 'empty'; ATTACH 'unused' AS u; DETACH u; VACUUM INTO 'unused'");
    IS_COPY("unused");
    DO("DELETE FROM t");
    BALKS("VACUUM INTO 'empty'", "output file already exists");
    IS_COPY("empty");
    BALKS("VACUUM INTO 'main'", "SDB_BUSY");
    write_file("letter", "dear");
    BALKS("VACUUM INTO 'letter'", "letter");
    file = fopen("letter", "r");
    ck_assert_ptr_nonnull(file);
    ck_assert_str_eq(fgets(text, sizeof text, file), "dear");
    ck_assert_int_eq(fclose(file), 0);
}
END_TEST

static int stop_once_begun(void *context)
{
    (void)context;
    return access("a", F_OK) == 0;
}

START_TEST(what_is_refused_leaves_no_file)
{
    BALKS("BEGIN; VACUUM INTO 'a'", "transaction");
    BALKS("COMMIT; VACUUM other INTO 'a'", "unknown database other");
    BALKS("VACUUM INTO NULL", "non-text filename");
    BALKS("VACUUM INTO 1", "non-text filename");
    BALKS("VACUUM INTO a", "column");
    BALKS("VACUUM INTO ':memory:'", "requires a file name");
    BALKS("VACUUM INTO ''", "requires a file name");
    BALKS("VACUUM INTO 'a/b'", "a/b");
    BALKS("PRAGMA query_only = ON; VACUUM INTO 'a'", "SDB_READONLY");
    OK(sdb_sql_exec(sql, "PRAGMA query_only = OFF; EXPLAIN VACUUM INTO 'a'", NULL, NULL));
    IS_MISSING("a");
    sdb_sql_on_progress(sql, stop_once_begun, NULL);
    BALKS("VACUUM INTO 'a'", "SDB_CANCELLED");
    IS_MISSING("a");
}
END_TEST

static sdb_verdict judge(void *context, const sdb_access *asked)
{
    if (asked->action != SDB_ATTACH || (asked->what && strcmp(asked->what, "good") == 0))
        return SDB_ALLOW;
    return *(sdb_verdict *)context;
}

START_TEST(who_may_not_attach_writes_no_file)
{
    sdb_verdict verdict = SDB_DENY;

    OK(sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 0));
    BALKS("VACUUM INTO 'a'", "too many attached databases");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 1));
    sdb_sql_on_access(sql, judge, &verdict);
    BALKS("VACUUM INTO 'a'", "SDB_DENIED");
    BALKS("VACUUM INTO 'good' || '/../a'", "SDB_DENIED");
    verdict = SDB_IGNORE;
    DO("VACUUM INTO 'a'; VACUUM INTO 'good'");
    IS_MISSING("a");
    IS_COPY("good");
}
END_TEST

/* `context`: a handle that the program keeps. */
static sdb_status open_own(void *context, const char *path, sdb_db **out_db)
{
    if (strcmp(path, "nickname") == 0) return sdb_open("real", NULL, out_db);
    *out_db = context;
    return strcmp(path, "kept") == 0 ? SDB_OK : SDB_DENIED;
}

static void close_own(void *context, sdb_db *of)
{
    if (of != context) OK(sdb_close(of));
}

START_TEST(the_program_says_where_files_are)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *own;
    sdb_db *kept;

    OK(sdb_open("kept", NULL, &kept));
    options.attach = open_own;
    options.detach = close_own;
    options.context = kept;
    OK(sdb_sql_open(db, &options, &own));
    IS(sdb_sql_exec(own, "VACUUM INTO 'a'", NULL, NULL), SDB_DENIED);
    IS(sdb_sql_exec(own, "VACUUM INTO 'kept'", NULL, NULL), SDB_BUSY);
    OK(sdb_sql_exec(own, "VACUUM INTO 'nickname'", NULL, NULL));
    sdb_sql_close(own);
    OK(sdb_close(kept));
    IS_MISSING("a");
    IS_MISSING("nickname");
    IS_COPY("real");
}
END_TEST

START_TEST(without_memory_it_can_be_tried_again)
{
    sdb_status status = SDB_NOMEM;

    OK(sdb_checkpoint(db));
    for (long left = 0; status == SDB_NOMEM; left++) {
        ledger.left = left;
        status = sdb_sql_exec(sql, "VACUUM INTO 'a'", NULL, NULL);
        ledger.left = -1;
    }
    OK(status);
    IS_COPY("a");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vacuum into");
    TCase *cases = tcase_create("vacuum into");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, the_copy_has_what_was_committed);
    tcase_add_test(cases, only_what_is_empty_is_written_over);
    tcase_add_test(cases, what_is_refused_leaves_no_file);
    tcase_add_test(cases, who_may_not_attach_writes_no_file);
    tcase_add_test(cases, the_program_says_where_files_are);
    tcase_add_test(cases, without_memory_it_can_be_tried_again);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
