/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_process.c: libsdb-sqlite3 and its host process: paths, empty and write-protected
 * files, the descriptor limit, and fork().
 */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "index/kv/core/priority.h"
#include "tests/safety/syscall_filter.h"
#include "tests/sql/sqlite3/shim_fixture.h"

enum { NOBODY = 65534 };

static char folder[PATH_MAX];
static sqlite3 *db, *other;

static void setup(void)
{
    const char *base = getenv("TMPDIR");
    char name[PATH_MAX];

    (void)sqlite3_snprintf(sizeof name, name, "%s/sdb-process.XXXXXX", base ? base : "/tmp");
    ck_assert(mkdtemp(name) && realpath(name, folder));
    OK(chdir(folder));
    db = other = NULL;
}

static int remove_entry(const char *path, const struct stat *about, int type, struct FTW *walk)
{
    (void)about;
    (void)type;
    (void)walk;
    return remove(path);
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    OK(sqlite3_close(other));
    OK(chmod(folder, 0700));
    OK(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS));
}

static void create_database(const char *path)
{
    sqlite3 *own;

    OK(sqlite3_open(path, &own));
    RUN(own, "CREATE TABLE t(a); INSERT INTO t VALUES('one'), ('two')");
    OK(sqlite3_close(own));
}

static void assert_filename(sqlite3 *of, const char *schema, const char *relative)
{
    char path[PATH_MAX];

    ck_assert_str_eq(sqlite3_db_filename(of, schema),
                     sqlite3_snprintf(sizeof path, path, "%s/%s", folder, relative));
}

/* ---- paths -------------------------------------------------------------------------------- */

START_TEST(every_path_to_a_file_reaches_one_database)
{
    static const char *const paths[] = {"a.db", "../link", "../chain", "../alias/./a.db"};

    OK(mkdir("data", 0700) | symlink("data/a.db", "link") | symlink("link", "chain") |
       symlink("data", "alias"));
    OK(sqlite3_open("chain", &db)); /* the file does not exist yet */
    RUN(db, "CREATE TABLE t(a)");
    OK(chdir("data"));
    assert_filename(db, "main", "data/a.db");
    OK(sqlite3_open(paths[_i], &other));
    assert_filename(other, "main", "data/a.db");
    RUN(other, "INSERT INTO t VALUES(1)");
    RETURNS(db, "SELECT a FROM t", "1");
    ck_assert_ptr_nonnull(strstr(query(db, "ATTACH '../link' AS again"),
                                 "database is already attached"));
    OK(sqlite3_close(other));
    OK(sqlite3_open(":memory:", &other));
    RETURNS(other, "ATTACH '../chain' AS aux; SELECT a FROM t", "1");
    assert_filename(other, "aux", "data/a.db");
}
END_TEST

START_TEST(one_relative_name_in_two_folders_is_two_databases)
{
    OK(sqlite3_open("a.db", &db));
    OK(mkdir("sub", 0700) | chdir("sub"));
    OK(sqlite3_open("a.db", &other));
    RUN(db, "CREATE TABLE t AS SELECT 1");
    RETURNS(other, "SELECT * FROM t", "no such table: t");
    ck_assert_int_eq(back_up(db, other), SQLITE_DONE);
    RETURNS(other, "SELECT * FROM t", "1");
}
END_TEST

START_TEST(a_deleted_open_file_is_recreated_through_a_link)
{
    OK(symlink("a.db", "link"));
    OK(sqlite3_open("a.db", &db));
    OK(unlink("a.db"));
    OK(sqlite3_open("link", &other));
    RUN(other, "CREATE TABLE t(a)");
    RETURNS(db, "CREATE TABLE u(a)", "attempt to write a readonly database");
    OK(access("a.db", F_OK));
}
END_TEST

START_TEST(a_write_to_a_replaced_or_deleted_file_fails)
{
    OK(sqlite3_open("a.db", &db));
    RUN(db, "CREATE TABLE t(a); VACUUM INTO 'b.db'; INSERT INTO t VALUES (1)");
    OK(_i ? unlink("a.db") : rename("b.db", "a.db"));
    RETURNS(db, "INSERT INTO t VALUES (2)", "attempt to write a readonly database");
    ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_READONLY_DBMOVED);
    RETURNS(db, "SELECT * FROM t", "1");
}
END_TEST

/* In round 1, the old connection has written. */
START_TEST(a_new_connection_gets_the_copy_that_has_overwritten_the_file)
{
    static char copy[1 << 20];
    int fd;

    OK(sqlite3_open("a.db", &db));
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES (1)");
    OK(sqlite3_close(db));
    const ssize_t size = read(fd = open("a.db", O_RDWR), copy, sizeof copy);

    OK(sqlite3_open("a.db", &db));
    RUN(db, "INSERT INTO t VALUES (zeroblob(20000))");
    if (!_i) OK(sqlite3_close(db) | sqlite3_open("a.db", &db));
    RETURNS(db, "SELECT count(*) FROM t", "2");
    ck_assert(ftruncate(fd, 0) == 0 && pwrite(fd, copy, (size_t)size, 0) == size);
    OK(sqlite3_open("a.db", &other));
    ck_assert_int_eq(sqlite3_exec(db, "INSERT INTO t VALUES (zeroblob(20000))", NULL, NULL, NULL),
                     SQLITE_IOERR);
    RUN(other, "INSERT INTO t VALUES (zeroblob(30000))");
    OK(sqlite3_close(db) | sqlite3_close(other) | sqlite3_open("a.db", &db) | close(fd));
    other = NULL;
    RETURNS(db, "SELECT sum(length(a)) FROM t", "30001");
    RETURNS(db, "PRAGMA integrity_check", "ok");
}
END_TEST

/* The backend is chosen by the URI in round 0, and by the environment in round 1. */
START_TEST(the_posix_backend_makes_no_io_uring_call)
{
    const pid_t child = fork();
    sqlite3_int64 size;
    int status;

    if (child == 0) {
        if (_i) OK(setenv("SDB_BACKEND", "posix", 1));
        if (!kill_at_io_uring()) _exit(0);
        OK(sqlite3_open(_i ? "a.db" : "file:a.db?sdb_backend=posix", &db));
        RUN(db, "CREATE TABLE t(a); CREATE TEMP TABLE u(a); VACUUM; VACUUM INTO 'b.db';"
                "ATTACH 'b.db' AS b; ATTACH '' AS c; INSERT INTO b.t VALUES (1)");
        unsigned char *image = sqlite3_serialize(db, "b", &size, 0);

        OK(sqlite3_deserialize(db, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE));
        RETURNS(db, "SELECT * FROM main.t", "1");
        _exit(sqlite3_close(db));
    }
    ck_assert(waitpid(child, &status, 0) == child);
    ck_assert_int_eq(status, 0);
    ck_assert_int_eq(sqlite3_open("file:a.db?sdb_backend=aio", &db), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "the backend must be auto, io_uring or posix, got aio");
}
END_TEST

START_TEST(a_uri_turns_the_log_off)
{
    ck_assert_int_eq(sqlite3_open("file:a.db?sdb_no_log=maybe", &db), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "sdb_no_log must be 0 or 1, got maybe");
    OK(sqlite3_close(db));
    OK(sqlite3_open("file:a.db?sdb_no_log=1", &db));
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES (1); VACUUM; VACUUM INTO 'b.db'");
    ck_assert_int_ne(access("a.db-sdblog", F_OK), 0);
    ck_assert_int_eq(sqlite3_open("a.db", &other), SQLITE_CANTOPEN);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(other), "has it open without a log"));
    OK(sqlite3_close(other));
    OK(sqlite3_open_v2("a.db", &other, SQLITE_OPEN_READONLY, NULL));
    RUN(db, "ATTACH 'b.db' AS b; INSERT INTO b.t VALUES (2)");
    OK(access("b.db-sdblog", F_OK));
    RUN(db, "BEGIN; INSERT INTO main.t VALUES (4); INSERT INTO b.t VALUES (4)");
    ck_assert_int_ne(sqlite3_exec(db, "COMMIT", NULL, NULL, NULL), SQLITE_OK);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "changes several files needs a log"));
    RETURNS(db, "SELECT sum(a) FROM b.t", "3");
    RETURNS(other, "SELECT sum(a) FROM t", "1");
    OK(sqlite3_close(db));
    OK(sqlite3_close(other));
    OK(sqlite3_open("a.db", &db));
    RETURNS(db, "SELECT sum(a) FROM t", "1");
    ck_assert_int_eq(sqlite3_open("file:a.db?sdb_no_log=1", &other), SQLITE_CANTOPEN);
}
END_TEST

START_TEST(a_child_keeps_its_commits_although_it_asks_for_no_log)
{
    const pid_t child = fork();
    int status;

    if (child == 0) {
        OK(sqlite3_open("file:a.db?sdb_no_log=1", &db));
        RETURNS(db, "CREATE TABLE t(a); INSERT INTO t VALUES (7); PRAGMA synchronous", "0");
        _exit(0);
    }
    ck_assert(waitpid(child, &status, 0) == child && status == 0);
    OK(sqlite3_open("a.db", &db));
    RETURNS(db, "SELECT a FROM t", "7");
}
END_TEST

/* The process that the runner forks for a test would keep a log. */
static bool passes_without_fork(void)
{
    Suite *suite = suite_create("sqlite3_process without fork");
    TCase *cases = tcase_create("sqlite3_process");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_uri_turns_the_log_off);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);

    srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_ENV);
    const bool has_passed = srunner_ntests_failed(runner) == 0;

    srunner_free(runner);
    return has_passed;
}

/* ---- files -------------------------------------------------------------------------------- */

START_TEST(no_file_is_created_without_the_permissions_of_modeof)
{
    OK(close(creat("b.db", 0600)));
    ck_assert_int_eq(sqlite3_open("file:a.db?modeof=b.db", &db), SQLITE_CANTOPEN);
    ck_assert_int_ne(access("a.db", F_OK), 0);
    OK(sqlite3_open("file:b.db?modeof=b.db", &other));
}
END_TEST

START_TEST(a_file_of_zero_bytes_is_an_empty_database)
{
    struct stat about;

    OK(close(creat("a.db", 0600)) | close(creat("b.db", 0600)));
    OK(sqlite3_open_v2("a.db", &db, _i ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE, NULL));
    RETURNS(db, "ATTACH 'b.db' AS b; SELECT count(*) FROM b.sqlite_schema", "0");
    RETURNS(db, "SELECT count(*) FROM sqlite_schema", "0");
    RETURNS(db, "CREATE TABLE t(a)", _i ? "attempt to write a readonly database" : "");
    OK(stat("a.db", &about));
    ck_assert_int_eq(about.st_size == 0, _i);
}
END_TEST

/* _i = 0: the file is write-protected; 1: its folder is. */
START_TEST(a_write_protected_database_opens_read_only)
{
    const bool is_root = geteuid() == 0;

    if (is_root) OK(chown(".", NOBODY, NOBODY) | seteuid(NOBODY));
    create_database("a.db");
    OK(_i ? chmod(".", 0500) : chmod("a.db", 0400));
    OK(sqlite3_open("a.db", &db));
    ck_assert_int_eq(sqlite3_db_readonly(db, "main"), 1);
    RETURNS(db, "SELECT a FROM t", "one;two");
    ck_assert_int_eq(sqlite3_exec(db, "DELETE FROM t", NULL, NULL, NULL), SQLITE_READONLY);
    RETURNS(db, "CREATE TABLE u(a)", "attempt to write a readonly database");
    RUN(db, "CREATE TEMP TABLE u AS SELECT * FROM t; ATTACH '' AS b; CREATE TABLE b.t(a)");
    ck_assert_int_eq(sqlite3_db_readonly(db, "b"), 0);
    OK(sqlite3_open(":memory:", &other));
    ck_assert_int_eq(back_up(other, db), SQLITE_READONLY);
    RETURNS(other, "ATTACH 'a.db' AS a; CREATE TABLE u AS SELECT * FROM t; SELECT * FROM u",
            "one;two");
    ck_assert_int_eq(sqlite3_db_readonly(other, "a"), 1);
    ck_assert_int_eq(sqlite3_db_readonly(other, "main"), 0);
    RETURNS(other, "DELETE FROM t", "attempt to write a readonly database");
    if (is_root) OK(seteuid(0));
}
END_TEST

static void assert_descriptor_error(sqlite3 *of)
{
    ck_assert_int_eq(sqlite3_errcode(of), SQLITE_CANTOPEN);
    ck_assert_int_eq(sqlite3_system_errno(of), EMFILE);
    ck_assert_msg(strstr(sqlite3_errmsg(of), "descriptor limit"), "%s", sqlite3_errmsg(of));
    ck_assert_ptr_null(strstr(sqlite3_errmsg(of), "out of memory"));
}

START_TEST(running_out_of_descriptors_is_named)
{
    struct rlimit saved, none;
    int opened, attached;

    OK(sqlite3_open(":memory:", &other));
    OK(getrlimit(RLIMIT_NOFILE, &saved));
    none = (struct rlimit){3, saved.rlim_max};
    OK(setrlimit(RLIMIT_NOFILE, &none));
    opened = sqlite3_open("a.db", &db);
    attached = sqlite3_exec(other, "ATTACH 'a.db' AS a", NULL, NULL, NULL);
    OK(setrlimit(RLIMIT_NOFILE, &saved));
    ck_assert(opened == SQLITE_CANTOPEN && attached == SQLITE_CANTOPEN);
    assert_descriptor_error(db);
    assert_descriptor_error(other);
    RUN(other, "ATTACH 'a.db' AS a");
}
END_TEST

/* ---- fork() ------------------------------------------------------------------------------- */

/* Runs fn in a child. A failed assertion there is reported through check's shared pipe. */
static void in_child(void (*fn)(void))
{
    const pid_t child = fork();
    int status;

    if (child == 0) {
        fn();
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}

static sqlite3_stmt *running, *idle;
static sqlite3_blob *blob;
static sqlite3_backup *backup;

#define REFUSED(call) ck_assert_int_eq(call, SQLITE_MISUSE)

static void use_inherited_handles(void)
{
    sqlite3_stmt *stmt;
    sqlite3 *fresh;
    char byte;

    REFUSED(sqlite3_step(running));
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "fork()"));
    ck_assert_ptr_null(sqlite3_column_text(running, 0));
    REFUSED(sqlite3_reset(running));
    REFUSED(sqlite3_bind_int(idle, 1, 1));
    REFUSED(sqlite3_step(idle));
    REFUSED(sqlite3_prepare_v2(db, "SELECT 1", -1, &stmt, NULL));
    REFUSED(sqlite3_exec(db, "COMMIT", NULL, NULL, NULL));
    REFUSED(sqlite3_wal_checkpoint(db, NULL));
    REFUSED(sqlite3_blob_read(blob, &byte, 1, 0));
    REFUSED(sqlite3_blob_write(blob, "x", 1, 0));
    REFUSED(sqlite3_blob_reopen(blob, 2));
    REFUSED(sqlite3_backup_step(backup, -1));
    ck_assert_ptr_null(sqlite3_backup_init(other, "main", db, "main"));
    REFUSED(sqlite3_errcode(other));
    ck_assert_ptr_null(sqlite3_serialize(db, "main", NULL, 0));
    OK(sqlite3_backup_finish(backup) | sqlite3_blob_close(blob));
    OK(sqlite3_finalize(running) | sqlite3_finalize(idle));
    ck_assert_ptr_null(sqlite3_next_stmt(db, NULL));
    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &fresh));
    RETURNS(fresh, "INSERT INTO t VALUES('child')", "database is locked");
    OK(sqlite3_close(fresh));
    RETURNS(other, "CREATE TABLE own AS SELECT 5; SELECT * FROM own", "5");
}

/* _i = 0: the file is the main database; 1: it is attached to one in memory. */
START_TEST(a_child_cannot_use_or_harm_inherited_handles)
{
    create_database("a.db");
    OK(sqlite3_open(_i ? ":memory:" : "a.db", &db) | sqlite3_open(":memory:", &other));
    if (_i) RUN(db, "ATTACH 'a.db' AS a");
    RUN(db, "BEGIN; INSERT INTO t VALUES('three')");
    running = prepare(db, "SELECT a FROM t");
    idle = prepare(db, "INSERT INTO t VALUES(?)");
    ck_assert_int_eq(sqlite3_step(running), SQLITE_ROW);
    backup = sqlite3_backup_init(other, "main", db, "main");
    ck_assert_int_eq(sqlite3_backup_step(backup, 1), SQLITE_OK);
    OK(sqlite3_blob_open(db, _i ? "a" : "main", "t", "a", 1, 1, &blob));
    OK(sqlite3_blob_write(blob, "O", 1, 0));
    in_child(use_inherited_handles);
    ck_assert_int_eq(sqlite3_step(running), SQLITE_ROW);
    OK(sqlite3_backup_finish(backup) | sqlite3_blob_close(blob));
    OK(sqlite3_finalize(running) | sqlite3_finalize(idle));
    RUN(db, "COMMIT");
    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &db));
    RETURNS(db, "SELECT a FROM t; PRAGMA integrity_check", "One;two;three;ok");
}
END_TEST

static pthread_barrier_t barrier;

static void *hold_mutex(void *connection)
{
    sqlite3_mutex_enter(sqlite3_db_mutex(connection));
    (void)pthread_barrier_wait(&barrier);
    (void)pthread_barrier_wait(&barrier);
    sqlite3_mutex_leave(sqlite3_db_mutex(connection));
    return NULL;
}

static void use_locked_connection(void)
{
    sqlite3_mutex_enter(sqlite3_db_mutex(db));
    sqlite3_mutex_leave(sqlite3_db_mutex(db));
    REFUSED(sqlite3_exec(db, "SELECT 1", NULL, NULL, NULL));
    OK(sqlite3_close_v2(db));
}

START_TEST(a_child_does_not_wait_for_a_thread_of_its_parent)
{
    pthread_t thread;

    OK(sqlite3_open(_i ? ":memory:" : "a.db", &db));
    OK(pthread_barrier_init(&barrier, NULL, 2));
    OK(pthread_create(&thread, NULL, hold_mutex, db));
    (void)pthread_barrier_wait(&barrier);
    in_child(use_locked_connection);
    (void)pthread_barrier_wait(&barrier);
    OK(pthread_join(thread, NULL));
    RETURNS(db, "SELECT 1", "1");
}
END_TEST

START_TEST(a_child_joins_its_copy_of_a_named_database_in_memory)
{
    static const char name[] = "file:forked?mode=memory&cache=shared";
    int status;
    pid_t child;

    OK(sqlite3_open(name, &db));
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES('parent')");
    child = fork();
    if (child == 0) {
        OK(sqlite3_open(name, &other));
        RUN(other, "INSERT INTO t VALUES('child')");
        RETURNS(db, "SELECT a FROM t", "parent;child");
        OK(sqlite3_close(db) | sqlite3_close(other));
        OK(sqlite3_open(name, &db));
        RETURNS(db, "SELECT a FROM t", "no such table: t");
        _exit(sqlite3_close(db));
    }
    ck_assert(waitpid(child, &status, 0) == child && status == 0);
    RETURNS(db, "SELECT a FROM t", "parent");
}
END_TEST

#define BUSY_NAME "file:busy?mode=memory&cache=shared"

static void open_busy_database(void)
{
    ck_assert_int_eq(sqlite3_open(BUSY_NAME, &other), SQLITE_CANTOPEN);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(other), "fork()"));
    OK(sqlite3_close(other));
    OK(sqlite3_open("file:idle?mode=memory&cache=shared", &other));
    ck_assert_ptr_nonnull(strstr(query(other, "ATTACH '" BUSY_NAME "' AS busy"), "fork()"));
}

START_TEST(a_child_cannot_open_a_database_in_memory_that_was_being_written)
{
    pthread_t thread;

    OK(sqlite3_open(BUSY_NAME, &db));
    RUN(db, "CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
    OK(pthread_barrier_init(&barrier, NULL, 2));
    OK(pthread_create(&thread, NULL, hold_mutex, db));
    (void)pthread_barrier_wait(&barrier);
    in_child(open_busy_database);
    (void)pthread_barrier_wait(&barrier);
    OK(pthread_join(thread, NULL));
    RETURNS(db, "COMMIT; SELECT a FROM t", "1");
}
END_TEST

START_TEST(a_child_opens_the_file_once_its_parent_has_closed_it)
{
    int closed[2], status;
    pid_t child;
    char byte;

    create_database("a.db");
    OK(sqlite3_open("a.db", &db));
    OK(pipe(closed));
    child = fork();
    if (child == 0) {
        OK(close(closed[1]));
        ck_assert_int_eq(read(closed[0], &byte, 1), 0);
        OK(sqlite3_open("a.db", &other));
        OK(sqlite3_close(db));
        RUN(other, "INSERT INTO t VALUES('child')");
        _exit(sqlite3_close(other));
    }
    RUN(db, "INSERT INTO t VALUES('parent')");
    OK(sqlite3_close(db));
    OK(close(closed[0]) | close(closed[1]));
    ck_assert(waitpid(child, &status, 0) == child && status == 0);
    OK(sqlite3_open("a.db", &db));
    RETURNS(db, "SELECT a FROM t", "one;two;parent;child");
}
END_TEST

/* _i = 0: the heir is a guest in a transaction when the owner dies; 1: it opens the file later. */
START_TEST(another_user_takes_over_in_a_sticky_folder)
{
    const char *const insert = "BEGIN IMMEDIATE; INSERT INTO t VALUES('heir')";
    int ready[2], status;
    pid_t owner;
    char byte;

    create_database("a.db");
    OK(chmod(".", 01777) | chmod("a.db", 0666) | socketpair(AF_UNIX, SOCK_STREAM, 0, ready));
    owner = fork();
    ck_assert_int_ge(owner, 0);
    if (!owner) {
        OK(close(ready[0]) | setuid(NOBODY - 1));
        OK(sqlite3_open("a.db", &other));
        RUN(other, "INSERT INTO t VALUES('owner')");
        ck_assert_int_eq(write(ready[1], "", 1), 1);
        _exit((int)read(ready[1], &byte, 1));
    }
    OK(close(ready[1]));
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    OK(seteuid(NOBODY));
    if (!_i) {
        OK(sqlite3_open("a.db", &db));
        RUN(db, insert);
    }
    OK(close(ready[0])); /* the owner then exits without closing the database */
    ck_assert(waitpid(owner, &status, 0) == owner && status == 0);
    if (_i) {
        OK(sqlite3_open("a.db", &db));
        RUN(db, insert);
    }
    RUN(db, "COMMIT");
    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &db));
    RETURNS(db, "INSERT INTO t VALUES('again'); SELECT a FROM t", "one;two;owner;heir;again");
    OK(seteuid(0));
}
END_TEST

START_TEST(a_failed_insert_keeps_the_write_lock_of_its_transaction)
{
    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &other));
    RUN(db, "CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES(1, 0); BEGIN");
    RETURNS(db, _i ? "INSERT INTO t VALUES('x', 1)" : "INSERT INTO t VALUES(1, 1)",
            _i ? "datatype mismatch" : "UNIQUE constraint failed: t.id");
    RETURNS(other, "UPDATE t SET n = 10", "database is locked");
    RUN(db, "UPDATE t SET n = n + 1; COMMIT");
    RETURNS(db, "INSERT INTO t VALUES(1, 1)", "UNIQUE constraint failed: t.id");
    RETURNS(other, "UPDATE t SET n = n + 10; SELECT n FROM t", "11");
}
END_TEST

START_TEST(a_transaction_finds_new_tables_until_it_has_read)
{
    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &other));
    RETURNS(db, "CREATE TABLE t(n); BEGIN; SELECT 1", "1");
    RUN(other, "CREATE TABLE u(n)");
    RETURNS(db, "SELECT count(*) FROM u", "0");
    RUN(other, "CREATE TABLE v(n)");
    RETURNS(db, "SELECT count(*) FROM v", "no such table: v");
}
END_TEST

START_TEST(a_write_that_is_refused_for_the_lock_has_changed_no_rows)
{
    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &other));
    RUN(db, "CREATE TABLE t(n); INSERT INTO t VALUES(1), (2)");
    RUN(other, "BEGIN IMMEDIATE");
    RETURNS(db, "CREATE TABLE u(n)", "database is locked");
    ck_assert_int_eq(sqlite3_changes(db), 2);
    RETURNS(db, "DELETE FROM t", "database is locked");
    ck_assert_int_eq(sqlite3_changes(db), 0);
    ck_assert_int_eq(sqlite3_total_changes(db), 2);
}
END_TEST

START_TEST(a_temporary_trigger_does_not_make_other_writes_lock_the_file)
{
    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &other));
    RUN(db, "PRAGMA foreign_keys = ON; CREATE TABLE log(n); CREATE TEMP TABLE scratch(n);"
            "CREATE TEMP TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES(1);"
            "CREATE TEMP TABLE child(p REFERENCES parent ON DELETE CASCADE);"
            "INSERT INTO child VALUES(1);"
            "CREATE TEMP TRIGGER gone AFTER DELETE ON child BEGIN INSERT INTO log VALUES(1); END");
    RUN(other, "BEGIN IMMEDIATE");
    RUN(db, "INSERT INTO scratch VALUES(1)");
    RETURNS(db, "DELETE FROM parent", "database is locked");
}
END_TEST

/* As the retry loop of a binding does after long attempts. */
static void *begin_with_priority(void *text)
{
    sdb__contention_request(&(struct contention){1, .longest_ns = UINT64_C(3600000000000)});
    OK(sqlite3_exec(other, text, NULL, NULL, NULL));
    return NULL;
}

static int interrupt_writer(void *writer)
{
    sqlite3_interrupt(writer);
    return 0;
}

START_TEST(priority_keeps_busy_errors_and_interrupts)
{
    static char begins[][32] = {"BEGIN IMMEDIATE", "BEGIN; SELECT * FROM t"};
    pthread_t thread;

    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &other));
    RUN(db, "CREATE TABLE t(n)");
    OK(pthread_create(&thread, NULL, begin_with_priority, begins[_i]));
    OK(pthread_join(thread, NULL));
    if (_i) sqlite3_progress_handler(db, 1, interrupt_writer, db);
    RETURNS(db, "INSERT INTO t VALUES (1)", _i ? "interrupted" : "database is locked");
    sqlite3_progress_handler(db, 0, NULL, NULL);
    RUN(other, "INSERT INTO t VALUES (2); COMMIT");
    RETURNS(db, "INSERT INTO t VALUES (3); SELECT n FROM t", "2;3");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_process");
    TCase *cases = tcase_create("sqlite3_process");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, every_path_to_a_file_reaches_one_database, 0, 4);
    tcase_add_test(cases, one_relative_name_in_two_folders_is_two_databases);
    tcase_add_test(cases, a_deleted_open_file_is_recreated_through_a_link);
    tcase_add_loop_test(cases, a_write_to_a_replaced_or_deleted_file_fails, 0, 2);
    tcase_add_loop_test(cases, a_new_connection_gets_the_copy_that_has_overwritten_the_file, 0, 2);
    tcase_add_loop_test(cases, the_posix_backend_makes_no_io_uring_call, 0, 2);
    tcase_add_test(cases, a_child_keeps_its_commits_although_it_asks_for_no_log);
    tcase_add_test(cases, no_file_is_created_without_the_permissions_of_modeof);
    tcase_add_loop_test(cases, a_file_of_zero_bytes_is_an_empty_database, 0, 2);
    tcase_add_loop_test(cases, a_write_protected_database_opens_read_only, 0, 2);
    tcase_add_loop_test(cases, a_failed_insert_keeps_the_write_lock_of_its_transaction, 0, 2);
    tcase_add_test(cases, a_write_that_is_refused_for_the_lock_has_changed_no_rows);
    tcase_add_loop_test(cases, priority_keeps_busy_errors_and_interrupts, 0, 2);
    tcase_add_test(cases, a_transaction_finds_new_tables_until_it_has_read);
    tcase_add_test(cases, a_temporary_trigger_does_not_make_other_writes_lock_the_file);
    tcase_add_test(cases, running_out_of_descriptors_is_named);
    tcase_add_loop_test(cases, a_child_cannot_use_or_harm_inherited_handles, 0, 2);
    tcase_add_loop_test(cases, a_child_does_not_wait_for_a_thread_of_its_parent, 0, 2);
    tcase_add_test(cases, a_child_joins_its_copy_of_a_named_database_in_memory);
    tcase_add_test(cases, a_child_cannot_open_a_database_in_memory_that_was_being_written);
    tcase_add_test(cases, a_child_opens_the_file_once_its_parent_has_closed_it);
    if (geteuid() == 0) /* it needs two users */
        tcase_add_loop_test(cases, another_user_takes_over_in_a_sticky_folder, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite) == EXIT_SUCCESS && passes_without_fork() ? EXIT_SUCCESS : EXIT_FAILURE;
}
