/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_databases.c: temporary tables, and databases that are attached: whose names mean what, and
 * one transaction over them all.
 */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <sdb/arrow.h>
#include <sdb/blob.h>
#include <sdb/function.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

enum { ROUNDS = 300 };

/* Databases by the names that ATTACH is told. */
static struct {
    const char *name;
    sdb_db *db;
    unsigned uses;
} handles[] = {{"one", NULL, 0}, {"two", NULL, 0}, {"three", NULL, 0}};

static sdb_sql *sql;
static char nowhere[] = "/there/is/no/such/folder/x";

static sdb_status attach(void *context, const char *path, sdb_db **out)
{
    for (int i = 0; i < 3; i++)
        if (strcmp(handles[i].name, path) == 0) {
            __atomic_add_fetch(&handles[i].uses, 1, __ATOMIC_RELAXED);
            *out = handles[i].db;
            return SDB_OK;
        }
    return sdb_open(context, NULL, out); /* which is no path */
}

static void detach(void *context, sdb_db *db)
{
    (void)context;
    for (int i = 0; i < 3; i++)
        if (handles[i].db == db) __atomic_sub_fetch(&handles[i].uses, 1, __ATOMIC_RELAXED);
}

static sdb_sql *connect(int number)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *made;

    options.attach = attach;
    options.detach = detach;
    options.context = nowhere;
    OK(sdb_sql_open(handles[number].db, &options, &made));
    return made;
}

static void setup(void)
{
    for (int i = 0; i < 3; i++) OK(sdb_open(":memory:", NULL, &handles[i].db));
    sql = connect(0);
}

static void teardown(void)
{
    sdb_sql_close(sql);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(handles[i].uses, 0);
        OK(sdb_close(handles[i].db));
    }
}

START_TEST(temporary_tables_hide_others_and_are_seen_by_nobody_else)
{
    sdb_sql *other = connect(0);

    DO("CREATE TABLE t(a); INSERT INTO t VALUES('lasting')");
    DO("CREATE TEMP TABLE t(b UNIQUE); INSERT INTO t VALUES('mine')");
    GIVES("SELECT b FROM t; SELECT a FROM main.t; SELECT * FROM temp.t", "mine;lasting;mine");
    ck_assert_str_eq(sql_rows(other, "SELECT * FROM t"), "lasting");
    ck_assert_str_eq(sql_rows(other, "SELECT count(*) FROM sqlite_temp_schema"), "0");
    GIVES("SELECT name FROM sqlite_temp_schema", "t;sqlite_autoindex_t_1");
    GIVES("SELECT name FROM sqlite_schema", "t");
    DO("DROP TABLE t");
    GIVES("SELECT * FROM t", "lasting");
    GIVES("CREATE TEMP TABLE main.u(a)",
          "SDB_INVALID: temporary table name must be unqualified");
    sdb_sql_close(other);
}
END_TEST

START_TEST(views_and_triggers_go_on_with_the_tables_that_they_were_made_for)
{
    DO("CREATE TABLE t(a); CREATE TABLE seen(a); INSERT INTO t VALUES(1)");
    DO("CREATE VIEW v AS SELECT a FROM t");
    DO("CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO seen SELECT count(*) FROM t; END");
    DO("CREATE TEMP TABLE t(a); CREATE TEMP TABLE seen(a)");
    DO("INSERT INTO main.t VALUES(2)");
    GIVES("SELECT * FROM v; SELECT * FROM main.seen; SELECT count(*) FROM seen", "1;2;2;0");
    /* temporary ones may name any table */
    DO("CREATE TEMP TRIGGER q AFTER DELETE ON main.t BEGIN INSERT INTO seen VALUES(old.a); END");
    DO("CREATE TEMP VIEW w AS SELECT a FROM main.t");
    GIVES("DELETE FROM main.t WHERE a = 1; SELECT * FROM seen; SELECT * FROM w", "1;2");
    GIVES("SELECT name FROM sqlite_schema WHERE type = 'trigger'", "r");
    DO("DROP TABLE main.t");
    GIVES("SELECT count(*) FROM sqlite_temp_schema WHERE type = 'trigger'", "0");
}
END_TEST

START_TEST(a_temporary_trigger_stays_listed_without_its_table)
{
    DO("ATTACH 'two' AS x; CREATE TABLE x.t(a)");
    DO("CREATE TEMP TRIGGER q AFTER DELETE ON x.t BEGIN SELECT 1; END; DETACH x");
    GIVES("SELECT name || ' on ' || tbl_name FROM sqlite_temp_schema", "q on t");
    GIVES("SELECT count(*) FROM sqlite_schema", "0");
    GIVES("DROP TRIGGER q; SELECT count(*) FROM sqlite_temp_schema", "0");
}
END_TEST

START_TEST(temporary_tables_come_and_go_all_day)
{
    DO("CREATE TABLE t(a)");
    for (int i = 0; i < 1500; i++) {
        if (i == 700) DO("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END");
        if (i == 1400) DO("DROP TRIGGER r");
        DO("CREATE TEMP TABLE q(a UNIQUE); INSERT INTO q VALUES(1)");
        GIVES("SELECT * FROM q; SELECT count(*) FROM sqlite_temp_schema",
              i >= 700 && i < 1400 ? "1;3" : "1;2");
        DO("DROP TABLE q");
    }
}
END_TEST

START_TEST(what_is_temporary_is_rolled_back_as_the_rest_is)
{
    DO("BEGIN; SAVEPOINT a; SAVEPOINT b; CREATE TEMP TABLE t(a); INSERT INTO t VALUES(1)");
    DO("SAVEPOINT c; INSERT INTO t VALUES(2); ROLLBACK TO c");
    GIVES("SELECT * FROM t", "1");
    GIVES("ROLLBACK TO b; SELECT * FROM t",
          "SDB_INVALID: line 1, column 16: no such table: t");
    DO("CREATE TEMP TABLE t(a); RELEASE a; COMMIT; BEGIN; INSERT INTO t VALUES(3); ROLLBACK");
    GIVES("SELECT count(*) FROM t; DROP TABLE t; SELECT count(*) FROM sqlite_temp_schema", "0;0");
}
END_TEST

START_TEST(names_find_attached_tables_behind_the_own_ones)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1); ATTACH 'two' AS x; ATTACH 'three' AS y");
    DO("CREATE TABLE x.t(a); CREATE TABLE x.u(a); CREATE TABLE y.u(a)");
    DO("INSERT INTO x.t VALUES(2); INSERT INTO u VALUES(3); INSERT INTO y.u VALUES(4)");
    GIVES("SELECT * FROM t, u; SELECT * FROM x.t, y.u", "1|3;2|4");
    GIVES("SELECT main.t.a, x.t.a FROM main.t, x.t", "1|2");
    GIVES("SELECT t.a FROM main.t, x.t",
          "SDB_INVALID: line 1, column 8: ambiguous column name: t.a");
    GIVES("PRAGMA database_list; SELECT name FROM pragma_database_list WHERE seq = 3",
          "0|main|;2|x|;3|y|;y");
    GIVES("PRAGMA x.table_info(t); SELECT name FROM pragma_table_info('u', 'y')",
          "0|a||0|NULL|0;a");
    GIVES("PRAGMA x.user_version = 5; PRAGMA x.user_version; PRAGMA user_version", "5;0");
    DO("DETACH x");
    GIVES("SELECT * FROM u; SELECT * FROM x.t",
          "SDB_INVALID: line 1, column 18: no such table: x.t");
}
END_TEST

START_TEST(definitions_stay_in_their_database)
{
    DO("PRAGMA foreign_keys = ON; ATTACH 'two' AS x; CREATE TABLE p(a PRIMARY KEY)");
    DO("CREATE TABLE x.p(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE)");
    DO("CREATE TABLE x.c(a REFERENCES p ON DELETE CASCADE); CREATE INDEX x.i ON c(a)");
    DO("INSERT INTO x.p(b) VALUES('k'); INSERT INTO x.c VALUES(1); INSERT INTO p VALUES(7)");
    GIVES("INSERT INTO x.c VALUES(7)", "SDB_CONSTRAINT: FOREIGN KEY constraint failed");
    DO("ALTER TABLE x.p RENAME TO q; ALTER TABLE x.q ADD COLUMN n DEFAULT 8");
    DO("ALTER TABLE x.q RENAME COLUMN b TO bb; CREATE VIEW x.v AS SELECT bb, n FROM q");
    GIVES("SELECT * FROM v; SELECT name FROM main.sqlite_schema", "k|8;p;sqlite_autoindex_p_1");
    GIVES("SELECT * FROM x.sqlite_sequence; DELETE FROM q; SELECT count(*) FROM c", "q|1;0");
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql); /* it is all there for whoever opens it */
    sql = connect(1);
    GIVES("SELECT name FROM sqlite_schema WHERE type <> 'index' ORDER BY name",
          "c;q;sqlite_sequence;v");
    DO("DROP TABLE c; DROP TABLE q");
}
END_TEST

START_TEST(what_is_in_use_stays)
{
    sdb_stmt *stmt;

    DO("ATTACH 'two' AS x; CREATE TABLE x.t(a); INSERT INTO t VALUES(1), (2)");
    GIVES("ATTACH 'two' AS y", "SDB_INVALID: database is already attached; two is open as \"x\"");
    GIVES("ATTACH 'three' AS X", "SDB_INVALID: database X is already in use");
    GIVES("DETACH main", "SDB_INVALID: cannot detach database main");
    GIVES("DETACH 'y' || 1", "SDB_INVALID: no such database: y1");
    GIVES("ATTACH NULL AS z",
          "SDB_INVALID: the file name and schema name of a database must not be NULL");
    ck_assert_str_eq(strstr(sql_rows(sql, "ATTACH 'four' AS z"), "No such"),
                     "No such file or directory; check the path, and that its directory exists");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    GIVES("DETACH x", "SDB_BUSY: database x is locked; finish the statements that read it and the "
          "transaction that changed it");
    sdb_stmt_reset(stmt);
    DO("BEGIN; INSERT INTO t VALUES(3)");
    ck_assert_int_eq(strncmp(sql_rows(sql, "DETACH x"), "SDB_BUSY", 8), 0);
    DO("ROLLBACK; BEGIN; DETACH x; COMMIT");
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    for (int i = 0; i < 10; i++) {
        char text[64];

        (void)snprintf(text, sizeof text, "ATTACH ':memory:' AS d%d", i);
        ck_assert_int_eq(strncmp(sql_rows(sql, text), "SDB_INVALID", 11), 0); /* see attach() */
    }
}
END_TEST

/* Adds one to a number in each of two databases, which connections have in turned order. */
static void *add_to_both(void *context)
{
    sdb_sql *own = context;

    for (int i = 0; i < ROUNDS;) {
        sdb_status status;

        OK(sdb_sql_exec(own, "BEGIN; UPDATE a SET n = n + 1; UPDATE b SET n = n + 1", NULL, NULL));
        status = sdb_sql_exec(own, "COMMIT", NULL, NULL);
        ck_assert_msg(status == SDB_OK || status == SDB_CONFLICT, "%s", sdb_errmsg());
        i += status == SDB_OK;
    }
    return NULL;
}

START_TEST(a_transaction_changes_all_databases_or_none)
{
    sdb_sql *other = connect(1);
    pthread_t thread;

    DO("ATTACH 'two' AS x; CREATE TABLE a(n); CREATE TABLE x.b(n)");
    DO("INSERT INTO a VALUES(0); INSERT INTO b VALUES(0)");
    ck_assert_str_eq(sql_rows(other, "ATTACH 'one' AS x; SELECT a.n + b.n FROM a, b"), "0");
    ck_assert_int_eq(pthread_create(&thread, NULL, add_to_both, other), 0);
    (void)add_to_both(sql);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    GIVES("SELECT a.n, b.n FROM a, b", "600|600");
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_conflict_in_one_database_undoes_the_others)
{
    sdb_sql *other = connect(1);

    DO("ATTACH 'two' AS x; CREATE TABLE a(n); CREATE TABLE x.b(n); CREATE TEMP TABLE c(n)");
    DO("INSERT INTO a VALUES(0); INSERT INTO b VALUES(0)");
    for (int i = 0; i < 2; i++) { /* the database in which it is: whichever is committed first */
        const char *theirs = i ? "ATTACH 'one' AS x; UPDATE a SET n = 5" : "UPDATE b SET n = 5";

        DO("BEGIN; UPDATE a SET n = 1; UPDATE b SET n = 1; INSERT INTO c VALUES(1)");
        ck_assert_str_eq(sql_rows(other, theirs), "");
        ck_assert_int_eq(strncmp(sql_rows(sql, "COMMIT"), "SDB_CONFLICT", 12), 0);
        GIVES("SELECT a.n, b.n FROM a, b; SELECT count(*) FROM c", i ? "5|5;0" : "0|5;0");
    }
    sdb_sql_close(other);
}
END_TEST

START_TEST(what_a_serializable_one_has_only_read_in_a_database_counts)
{
    sdb_sql *other = connect(1);

    DO("ATTACH 'two' AS two; CREATE TABLE a(n); CREATE TABLE two.b(n); CREATE TABLE two.c(n)");
    ck_assert_str_eq(sql_rows(other, "ATTACH 'one' AS one; BEGIN ISOLATION LEVEL SERIALIZABLE;"
                                     "INSERT INTO b SELECT count(*) FROM a"), "");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO a SELECT count(*) FROM b");
    ck_assert_str_eq(sql_rows(_i ? other : sql, "COMMIT"), "");
    ck_assert_ptr_nonnull(strstr(sql_rows(_i ? sql : other, "COMMIT"), "SDB_CONFLICT"));
    GIVES("SELECT count(*) FROM (SELECT * FROM a UNION ALL SELECT * FROM b)", "1");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO a SELECT count(*) FROM b");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO c VALUES(1)"), ""); /* which it has not read */
    DO("COMMIT");
    sdb_sql_close(other);
}
END_TEST

/* ---- files, and fork() -------------------------------------------------------------------- */

static sdb_status attach_file(sdb_sql *to, const char *path, const char *name)
{
    char text[600];

    (void)snprintf(text, sizeof text, "ATTACH '%s' AS %s", path, name);
    return sdb_sql_exec(to, text, NULL, NULL);
}

START_TEST(a_write_protected_file_is_attached_once_and_read_only)
{
    const bool is_root = geteuid() == 0;
    struct kv_folder folder;
    sdb_sql *own;

    kv_folder_make(&folder);
    OK(sdb_sql_open(handles[0].db, NULL, &own));
    OK(attach_file(own, kv_in(&folder, "a.sdb"), "a"));
    OK(sdb_sql_exec(own, "CREATE TABLE a.kept AS SELECT 5; DETACH a", NULL, NULL));
    ck_assert(!chmod(kv_in(&folder, "a.sdb"), 0444) && !chmod(kv_in(&folder, "."), 0755));
    ck_assert(!symlink("a.sdb", kv_in(&folder, "link")));
    if (is_root) ck_assert(!seteuid(65534));
    OK(attach_file(own, kv_in(&folder, "link"), "a"));
    ck_assert_str_eq(sql_rows(own, "SELECT * FROM kept"), "5");
    IS(sdb_sql_exec(own, "DELETE FROM kept", NULL, NULL), SDB_READONLY);
    SAYS(attach_file(own, kv_in(&folder, "a.sdb"), "b"), SDB_INVALID,
         "database is already attached");
    if (is_root) ck_assert(!seteuid(0));
    sdb_sql_close(own);
    kv_folder_remove(&folder);
}
END_TEST

/* A connection with one of each kind of handle in use. */
struct in_use {
    sdb_db *db;
    sdb_sql *sql;
    sdb_stmt *scan, *exported, *idle;
    struct ArrowArrayStream stream;
    sdb_blob *blob;
    int64_t rows; /* that `scan` has returned */
};

enum { SCANNED = 20000 };

/* `attached` NULL: the table is in the main database. */
static void start_using(struct in_use *u, const char *path, const char *attached)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
    sdb_stats stats = {.size = sizeof stats};
    char text[200];

    options.scan_threads = 3;
    sql_options.morsel_rows = 100;
    OK(sdb_open(path, &options, &u->db));
    OK(sdb_sql_open(u->db, &sql_options, &u->sql));
    if (attached) OK(attach_file(u->sql, attached, "a"));
    (void)snprintf(text, sizeof text, "CREATE TABLE %s.t AS SELECT value AS n, 'text' AS b FROM "
                   "generate_series(1, %d)", attached ? "a" : "main", SCANNED);
    OK(sdb_sql_exec(u->sql, text, NULL, NULL));
    OK(sdb_stmt_prepare(u->sql, "SELECT n FROM t WHERE n % 2 = 0", SDB_SQL_WHOLE, &u->scan, NULL));
    OK(sdb_stmt_prepare(u->sql, "SELECT b FROM t", SDB_SQL_WHOLE, &u->exported, NULL));
    OK(sdb_stmt_prepare(u->sql, "DELETE FROM t WHERE n > ?", SDB_SQL_WHOLE, &u->idle, NULL));
    for (u->rows = 0; u->rows < SCANNED / 4; u->rows++) MUST(sdb_stmt_step(u->scan));
    OK(sdb_stat(u->db, &stats));
    ck_assert_uint_gt(stats.scan_parts, 0);
    OK(sdb_stmt_arrow(u->exported, 10, &u->stream));
    OK(sdb_blob_open(u->sql, NULL, "t", "b", 1, SDB_BLOB_WRITE, &u->blob));
    OK(sdb_blob_write(u->blob, 0, "T", 1));
}

static void finish_scan(struct in_use *u)
{
    while (sdb_stmt_step(u->scan) == SDB_OK)
        ck_assert_int_eq(sdb_stmt_int(u->scan, 0), 2 * ++u->rows);
    ck_assert_int_eq(u->rows, SCANNED / 2);
    ck_assert_str_eq(sql_rows(u->sql, "SELECT count(*), min(b) FROM t"), "20000|Text");
}

static void assert_refused(struct in_use *u)
{
    struct ArrowArray batch;
    sdb_blob *blob;
    char byte;

    SAYS(sdb_stmt_step(u->scan), SDB_INVALID, "fork()");
    SAYS(sdb_stmt_bind_int(u->idle, 1, 0), SDB_INVALID, "fork()");
    SAYS(sdb_stmt_step(u->idle), SDB_INVALID, "fork()");
    SAYS(sdb_sql_exec(u->sql, "SELECT 1", NULL, NULL), SDB_INVALID, "fork()");
    SAYS(sdb_blob_read(u->blob, 0, &byte, 1), SDB_INVALID, "fork()");
    SAYS(sdb_blob_write(u->blob, 0, "x", 1), SDB_INVALID, "fork()");
    SAYS(sdb_blob_open(u->sql, NULL, "t", "b", 2, SDB_BLOB_READ, &blob), SDB_INVALID, "fork()");
    ck_assert_int_ne(u->stream.get_next(&u->stream, &batch), 0);
    ck_assert_ptr_nonnull(strstr(u->stream.get_last_error(&u->stream), "fork()"));
    sdb_stmt_reset(u->scan);
}

static void stop_using(struct in_use *u)
{
    u->stream.release(&u->stream);
    OK(sdb_blob_close(u->blob));
    sdb_stmt_free(u->scan);
    sdb_stmt_free(u->exported);
    sdb_stmt_free(u->idle);
    sdb_sql_close(u->sql);
    OK(sdb_close(u->db));
}

/* _i = 0: the main database is a file; 1: an attached one is; 2: there is no file. */
START_TEST(a_child_process_can_use_only_connections_without_files)
{
    struct kv_folder folder;
    struct in_use u;
    int status;
    pid_t child;

    kv_folder_make(&folder);
    start_using(&u, _i ? ":memory:" : kv_in(&folder, "a.sdb"),
                _i == 1 ? kv_in(&folder, "a.sdb") : NULL);
    child = fork();
    if (child == 0) {
        (_i == 2 ? finish_scan : assert_refused)(&u);
        stop_using(&u);
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
    finish_scan(&u);
    stop_using(&u);
    kv_folder_remove(&folder);
}
END_TEST

static sdb_status no_rows(sdb_call *call)
{
    (void)call;
    return SDB_END;
}

START_TEST(only_temporary_views_can_read_a_direct_only_table_function)
{
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "secrets",
                                           .flags = SDB_FUNCTION_DIRECT_ONLY, .rows = no_rows,
                                           .columns = "a"}));
    DO("CREATE VIEW v AS SELECT * FROM secrets(); CREATE TEMP VIEW w AS SELECT * FROM secrets()");
    BALKS("SELECT * FROM v", "unsafe use of secrets()");
    GIVES("SELECT count(*) FROM w, secrets()", "0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("databases");
    TCase *tcase = tcase_create("databases");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, temporary_tables_hide_others_and_are_seen_by_nobody_else);
    tcase_add_test(tcase, views_and_triggers_go_on_with_the_tables_that_they_were_made_for);
    tcase_add_test(tcase, a_temporary_trigger_stays_listed_without_its_table);
    if (!suite_is_quick_tsan())
        tcase_add_test(tcase, temporary_tables_come_and_go_all_day);
    tcase_add_test(tcase, what_is_temporary_is_rolled_back_as_the_rest_is);
    tcase_add_test(tcase, names_find_attached_tables_behind_the_own_ones);
    tcase_add_test(tcase, definitions_stay_in_their_database);
    tcase_add_test(tcase, what_is_in_use_stays);
    tcase_add_test(tcase, a_transaction_changes_all_databases_or_none);
    tcase_add_test(tcase, a_conflict_in_one_database_undoes_the_others);
    tcase_add_loop_test(tcase, what_a_serializable_one_has_only_read_in_a_database_counts, 0, 2);
    tcase_add_test(tcase, a_write_protected_file_is_attached_once_and_read_only);
#ifdef __SANITIZE_THREAD__ /* it cannot start threads in the child of a threaded process */
    tcase_add_loop_test(tcase, a_child_process_can_use_only_connections_without_files, 0, 2);
#else
    tcase_add_loop_test(tcase, a_child_process_can_use_only_connections_without_files, 0, 3);
#endif
    tcase_add_test(tcase, only_temporary_views_can_read_a_direct_only_table_function);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
