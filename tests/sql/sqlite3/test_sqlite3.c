/* SPDX-License-Identifier: Apache-2.0 */
/* test_sqlite3.c: libsdb-sqlite3, as programs use it that were written for SQLite. */
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <sys/wait.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/lib/suite.h"

#define RUN(db, text) ck_assert_int_eq(sqlite3_exec(db, text, NULL, NULL, NULL), SQLITE_OK)
#define FAILS(db, text, code, message)                                                             \
    do {                                                                                           \
        ck_assert_int_eq(sqlite3_exec(db, text, NULL, NULL, NULL), code);                          \
        ck_assert_str_eq(sqlite3_errmsg(db), message);                                             \
    } while (0)

static char folder[] = "/tmp/sdb-sqlite3.XXXXXX", path[64];
static sqlite3 *db;

static void setup(void)
{
    (void)memcpy(strrchr(folder, '.') + 1, "XXXXXX", 6);
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/app.db", folder);
    ck_assert_int_eq(sqlite3_open(path, &db), SQLITE_OK);
}

static void teardown(void)
{
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    (void)unlink(path);
    ck_assert_int_eq(rmdir(folder), 0); /* nothing else is left */
}

/* The first value of a query, as text. */
static const char *first(sqlite3 *in, const char *text)
{
    static char value[200];
    sqlite3_stmt *stmt;

    ck_assert_int_eq(sqlite3_prepare_v2(in, text, -1, &stmt, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    (void)snprintf(value, sizeof value, "%s", (const char *)sqlite3_column_text(stmt, 0));
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
    return value;
}

/* ---- statements --------------------------------------------------------------------------- */

START_TEST(values_go_in_and_come_out)
{
    sqlite3_stmt *stmt;
    const char *tail;

    RUN(db, "CREATE TABLE t(a VARCHAR(9), b)");
    ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT ?1, ?2, :x, ?4, NULL, a FROM t; SELECT 2", -1,
                                        &stmt, &tail), SQLITE_OK);
    ck_assert_str_eq(tail, " SELECT 2");
    ck_assert_str_eq(sqlite3_column_decltype(stmt, 5), "VARCHAR(9)");
    ck_assert_int_eq(sqlite3_bind_parameter_index(stmt, ":x"), 3);
    ck_assert_int_eq(sqlite3_bind_int64(stmt, 1, 1LL << 40), SQLITE_OK);
    ck_assert_int_eq(sqlite3_bind_text(stmt, 2, strdup("long enough"), 4, free), SQLITE_OK);
    ck_assert_int_eq(sqlite3_bind_double(stmt, 3, 0.5), SQLITE_OK);
    ck_assert_int_eq(sqlite3_bind_blob(stmt, 4, "a\0b", 3, SQLITE_TRANSIENT), SQLITE_OK);
    ck_assert_int_eq(sqlite3_bind_int(stmt, 5, 1), SQLITE_RANGE);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_DONE);
    RUN(db, "INSERT INTO t VALUES('row', 1)");
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_int_eq(sqlite3_bind_int(stmt, 1, 1), SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_column_int64(stmt, 0), 1LL << 40);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 1), "long");
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 2), "0.5");
    ck_assert_int_eq(sqlite3_column_type(stmt, 3), SQLITE_BLOB);
    ck_assert_int_eq(sqlite3_column_bytes(stmt, 3), 3);
    ck_assert_int_eq(sqlite3_column_type(stmt, 4), SQLITE_NULL);
    ck_assert_ptr_null(sqlite3_column_text(stmt, 4));
    ck_assert_int_eq(sqlite3_data_count(stmt), 6);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_BUSY);
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
}
END_TEST

START_TEST(errors_have_the_words_that_programs_look_for)
{
    sqlite3 *other;

    RUN(db, "CREATE TABLE t(a UNIQUE NOT NULL, b CHECK(b > 0))");
    FAILS(db, "SELECT * FROM u", SQLITE_ERROR, "no such table: u");
    FAILS(db, "SELECT c FROM t", SQLITE_ERROR, "no such column: c");
    FAILS(db, "SELECT f(a) FROM t", SQLITE_ERROR, "no such function: f");
    FAILS(db, "CREATE TABLE t(a)", SQLITE_ERROR, "table t already exists");
    FAILS(db, "SELECT FROM t", SQLITE_ERROR, "near \"FROM\": syntax error");
    FAILS(db, "COMMIT", SQLITE_ERROR, "cannot commit - no transaction is active");
    FAILS(db, "INSERT INTO t VALUES(NULL, 1)", SQLITE_CONSTRAINT,
          "NOT NULL constraint failed: t.a");
    ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_CONSTRAINT_NOTNULL);
    ck_assert_int_eq(sqlite3_extended_result_codes(db, 1), SQLITE_OK);
    FAILS(db, "INSERT INTO t VALUES(1, 0)", SQLITE_CONSTRAINT_CHECK,
          "CHECK constraint failed: b > 0");
    ck_assert_int_eq(sqlite3_extended_result_codes(db, 0), SQLITE_OK);
    ck_assert_int_eq(sqlite3_open_v2("/nowhere/x.db", &other, SQLITE_OPEN_READWRITE, NULL),
                     SQLITE_CANTOPEN);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK); /* it is there for its error */
}
END_TEST

/* ---- transactions ------------------------------------------------------------------------- */

static void *commit_later(void *context)
{
    (void)usleep(100000);
    ck_assert_int_eq(sqlite3_exec(context, "COMMIT", NULL, NULL, NULL), SQLITE_OK);
    return NULL;
}

START_TEST(writers_wait_for_each_other)
{
    pthread_t thread;
    sqlite3 *other;

    RUN(db, "CREATE TABLE t(a INTEGER PRIMARY KEY, b)");
    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    RUN(db, "BEGIN; INSERT INTO t(b) VALUES(1)");
    ck_assert_int_eq(sqlite3_get_autocommit(db), 0);
    ck_assert_str_eq(first(other, "SELECT count(*) FROM t"), "0");
    FAILS(other, "INSERT INTO t(b) VALUES(2)", SQLITE_BUSY, "database is locked");
    FAILS(other, "BEGIN IMMEDIATE", SQLITE_BUSY, "database is locked");
    if (_i)
        RUN(other, "PRAGMA busy_timeout = 10000");
    else
        ck_assert_int_eq(sqlite3_busy_timeout(other, 10000), SQLITE_OK);
    ck_assert_int_eq(pthread_create(&thread, NULL, commit_later, db), 0);
    /* it began before the other one committed, and has read nothing yet */
    RUN(other, "BEGIN; SAVEPOINT a; INSERT INTO t(b) VALUES(2); RELEASE a; COMMIT");
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_str_eq(first(db, "SELECT group_concat(a || b) FROM t"), "11,22");
    RUN(db, "BEGIN; SAVEPOINT a; ROLLBACK TRANSACTION x TO a; COMMIT");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

START_TEST(pragmas_tell_what_calls_do)
{
    sqlite3 *other;

    ck_assert_int_eq(sqlite3_busy_timeout(db, 70), SQLITE_OK);
    ck_assert_str_eq(first(db, "PRAGMA busy_timeout"), "70");
    ck_assert_str_eq(first(db, "PRAGMA main.busy_timeout = '80'"), "80");
    ck_assert_str_eq(first(db, "PRAGMA busy_timeout(-1)"), "0");
    ck_assert_str_eq(first(db, "PRAGMA compile_options"), sqlite3_compileoption_get(0));
    ck_assert_str_eq(first(db, "SELECT sqlite_source_id()"), sqlite3_sourceid());
    ck_assert_int_eq(sqlite3_compileoption_used("SQLITE_THREADSAFE"), 1);
    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    RUN(db, "BEGIN; PRAGMA busy_timeout = 1"); /* which has not read anything */
    RUN(other, "CREATE TABLE t(a)");
    RUN(db, "INSERT INTO t SELECT timeout FROM pragma_busy_timeout; COMMIT");
    ck_assert_str_eq(first(db, "SELECT data_version || a FROM pragma_data_version, t"), "21");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

START_TEST(a_copy_is_made_beside_a_writer)
{
    char copy[64], text[80];
    sqlite3_stmt *stmt;
    sqlite3 *other;

    (void)snprintf(text, sizeof text, "VACUUM INTO '%s'",
                   sqlite3_snprintf(sizeof copy, copy, "%s/copy.db", folder));
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES(1); BEGIN; INSERT INTO t VALUES(2)");
    ck_assert_int_eq(sqlite3_open_v2(path, &other, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(other, text, NULL, NULL, NULL), SQLITE_CANTOPEN);
    ck_assert_int_ne(access(copy, F_OK), 0);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    ck_assert_int_eq(sqlite3_open(copy, &other), SQLITE_OK); /* SQLite would leave it empty */
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    ck_assert_int_eq(sqlite3_prepare_v2(other, text, -1, &stmt, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_stmt_readonly(stmt), 0);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_DONE);
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
    FAILS(other, text, SQLITE_ERROR, "output file already exists");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    ck_assert_int_eq(sqlite3_open(copy, &other), SQLITE_OK);
    ck_assert_str_eq(first(other, "SELECT group_concat(a) FROM t"), "1");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    ck_assert_int_eq(unlink(copy), 0);
}
END_TEST

START_TEST(who_has_read_before_another_wrote_cannot_write)
{
    sqlite3 *other;

    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    RUN(other, _i ? "PRAGMA journal_mode='WAL'; BEGIN; SELECT * FROM t" : "BEGIN; SELECT * FROM t");
    RUN(db, "UPDATE t SET a = a + 1");
    FAILS(other, "UPDATE t SET a = a + 1", SQLITE_BUSY, "database is locked");
    ck_assert_int_eq(sqlite3_extended_errcode(other), _i ? SQLITE_BUSY_SNAPSHOT : SQLITE_BUSY);
    RUN(other, "ROLLBACK; UPDATE t SET a = a + 1; BEGIN");
    FAILS(other, "DROP TABLE u", SQLITE_ERROR, "no such table: u");
    RUN(db, "UPDATE t SET a = a + 1"); /* that did not make it the writer */
    RUN(other, "COMMIT; UPDATE t SET a = a - 1");
    ck_assert_str_eq(first(db, "SELECT a FROM t"), "3");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

START_TEST(a_connection_for_reading_does_not_write)
{
    char uri[100];
    sqlite3 *other;

    RUN(db, "CREATE TABLE t(a)");
    (void)snprintf(uri, sizeof uri, "file:%s?mode=ro", path);
    ck_assert_int_eq(sqlite3_open_v2(uri, &other, SQLITE_OPEN_READWRITE | SQLITE_OPEN_URI, NULL),
                     SQLITE_OK);
    FAILS(other, "INSERT INTO t VALUES(1)", SQLITE_READONLY,
          "attempt to write a readonly database");
    ck_assert_int_eq(sqlite3_db_readonly(other, "main"), 1);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

static int name_the_holder(void *context)
{
    sqlite3 *inherited = context, *other;
    int code = sqlite3_open(path, &other);

    (void)sqlite3_close(other);
    (void)sqlite3_close(inherited); /* which is not his to close */
    return code;
}

START_TEST(another_process_and_another_file_can_be_opened)
{
    char moved[80];
    sqlite3 *other;
    int status;
    pid_t child;

    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    child = fork();
    if (!child) _exit(name_the_holder(db));
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(WEXITSTATUS(status), SQLITE_OK);
    RUN(db, "INSERT INTO t VALUES(2)");
    (void)snprintf(moved, sizeof moved, "%s/moved", folder);
    ck_assert_int_eq(rename(path, moved), 0);
    ck_assert_int_eq(sqlite3_open(path, &other) | sqlite3_close(db), SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    ck_assert_int_eq(rename(moved, path), 0);
    ck_assert_int_eq(sqlite3_open(path, &db), SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT count(*) FROM t"), "2");
}
END_TEST

static int say_stop(void *context)
{
    return *(int *)context;
}

START_TEST(who_is_interrupted_lets_others_write)
{
    int stop = 1;
    sqlite3 *other;

    RUN(db, "CREATE TABLE t(a)");
    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    sqlite3_progress_handler(db, 1, say_stop, &stop);
    FAILS(db, "INSERT INTO t VALUES(1)", SQLITE_INTERRUPT, "interrupted");
    RUN(other, "INSERT INTO t VALUES(2); PRAGMA user_version = 3");
    stop = 0;
    ck_assert_str_eq(first(db, "PRAGMA user_version"), "3");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

/* ---- functions, parts, copies ------------------------------------------------------------- */

static void join(sqlite3_context *context, int count, sqlite3_value **values)
{
    char *text = sqlite3_mprintf("%s-%s", sqlite3_value_text(values[0]),
                                 sqlite3_value_text(values[count - 1]));

    if (sqlite3_value_type(values[0]) == SQLITE_NULL)
        sqlite3_result_error(context, "nothing to join", -1);
    else
        sqlite3_result_text(context, text, -1, SQLITE_TRANSIENT);
    sqlite3_free(text);
}

static void sum_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_int64 *sum = sqlite3_aggregate_context(context, sizeof *sum);

    (void)count;
    *sum += sqlite3_value_int64(values[0]) * *(int *)sqlite3_user_data(context);
}

static void sum_finish(sqlite3_context *context)
{
    sqlite3_int64 *sum = sqlite3_aggregate_context(context, 0);

    if (sum) sqlite3_result_int64(context, *sum);
}

START_TEST(functions_of_a_program_are_called)
{
    int by = 10;

    ck_assert_int_eq(sqlite3_create_function(db, "join_ends", -1, SQLITE_DETERMINISTIC, NULL, join,
                                             NULL, NULL), SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT join_ends(1, 'x', 2.5)"), "1-2.5");
    FAILS(db, "SELECT join_ends(NULL)", SQLITE_ERROR, "nothing to join");
    ck_assert_int_eq(sqlite3_create_function(db, "sum_by", 1, 0, &by, NULL, sum_step, sum_finish),
                     SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT sum_by(column1) FROM (VALUES(1), (2))"), "30");
    ck_assert_int_eq(sqlite3_create_function(db, "bad", 1001, 0, NULL, join, NULL, NULL),
                     SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_create_collation(db, "own", 1, NULL, NULL), SQLITE_OK);
}
END_TEST

START_TEST(values_are_read_and_written_in_parts)
{
    sqlite3_blob *blob;
    char part[4] = "";

    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES(x'00010203'), (5)");
    ck_assert_int_eq(sqlite3_blob_open(db, "main", "t", "a", 2, 1, &blob), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "cannot open value of type integer");
    ck_assert_int_eq(sqlite3_blob_open(db, "main", "t", "a", 1, 1, &blob), SQLITE_OK);
    ck_assert_int_eq(sqlite3_blob_bytes(blob), 4);
    ck_assert_int_eq(sqlite3_blob_write(blob, "AB", 2, 1), SQLITE_OK);
    ck_assert_int_eq(sqlite3_blob_write(blob, "AB", 2, 3), SQLITE_ERROR);
    ck_assert_int_eq(sqlite3_blob_read(blob, part, 3, 1), SQLITE_OK);
    ck_assert_str_eq(part, "AB\3");
    ck_assert_str_eq(first(db, "SELECT hex(a) FROM t"), "00414203");
    RUN(db, "BEGIN; UPDATE t SET a = x'01020304' WHERE rowid = 1");
    ck_assert_int_eq(sqlite3_blob_read(blob, part, 1, 0), SQLITE_ABORT);
    RUN(db, "ROLLBACK");
    ck_assert_int_eq(sqlite3_blob_reopen(blob, 1), SQLITE_OK);
    ck_assert_int_eq(sqlite3_blob_write(blob, "C", 1, 3), SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT hex(a) FROM t"), "00414243");
    RUN(db, "DELETE FROM t");
    ck_assert_int_eq(sqlite3_blob_read(blob, part, 3, 1), SQLITE_ABORT);
    ck_assert_int_eq(sqlite3_blob_close(blob), SQLITE_OK);
}
END_TEST

START_TEST(a_database_is_copied_into_another_and_as_bytes)
{
    sqlite3_backup *backup;
    sqlite3_int64 size;
    unsigned char *data;
    sqlite3 *other;

    RUN(db, "CREATE TABLE a(x REFERENCES b(id)); CREATE TABLE b(id INTEGER PRIMARY KEY, \"y z\");"
            "CREATE TABLE c(k PRIMARY KEY, v) WITHOUT ROWID; CREATE INDEX i ON b(\"y z\");"
            "CREATE VIEW w AS SELECT count(*) FROM b; INSERT INTO b VALUES(7, 'seven');"
            "INSERT INTO a(rowid, x) VALUES(5, 7); INSERT INTO c VALUES('k', x'00');"
            "CREATE TRIGGER tr AFTER INSERT ON a BEGIN DELETE FROM b; END");
    ck_assert_int_eq(sqlite3_open(":memory:", &other), SQLITE_OK);
    RUN(other, "PRAGMA foreign_keys = ON; CREATE TABLE old(a); CREATE VIEW w AS SELECT 1");
    backup = sqlite3_backup_init(other, "main", db, "main");
    ck_assert_int_eq(sqlite3_backup_step(backup, 1), SQLITE_OK);
    RUN(db, "UPDATE c SET v = 1"); /* so it has to be made anew */
    ck_assert_int_eq(sqlite3_backup_step(backup, 1), SQLITE_OK);
    ck_assert_int_eq(sqlite3_backup_step(backup, 1), SQLITE_DONE);
    ck_assert_int_eq(sqlite3_backup_finish(backup), SQLITE_OK);
    ck_assert_str_eq(first(other, "SELECT a.rowid || x || \"y z\" || k || v || (SELECT * FROM w) "
                                  "FROM a, b, c"), "57sevenk11");
    ck_assert_str_eq(first(other, "SELECT count(*) FROM sqlite_schema WHERE sql NOT NULL"), "6");
    ck_assert_str_eq(first(other, "PRAGMA foreign_keys"), "1");
    data = sqlite3_serialize(db, "main", &size, 0);
    ck_assert_ptr_nonnull(data);
    ck_assert_int_eq(sqlite3_deserialize(other, "main", data, size, size,
                                         SQLITE_DESERIALIZE_FREEONCLOSE), SQLITE_OK);
    ck_assert_str_eq(first(other, "SELECT v FROM c"), "1");
    ck_assert_int_eq(sqlite3_deserialize(other, "main", (unsigned char *)"bad", 3, 3, 0),
                     SQLITE_NOTADB);
    ck_assert_str_eq(first(other, "SELECT v FROM c"), "1");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
}
END_TEST

/* ---- what a program is told --------------------------------------------------------------- */

static char events[400];

static void note(const char *what)
{
    size_t size = strlen(events);

    (void)snprintf(events + size, sizeof events - size, "%s;", what);
}

static void on_row(void *context, int what, const char *schema, const char *table,
                   sqlite3_int64 row)
{
    char text[100];

    ck_assert_ptr_eq(context, events);
    (void)snprintf(text, sizeof text, "%d %s.%s %lld", what, schema, table, row);
    note(text);
}

static int on_commit(void *refuses)
{
    note("commit");
    return *(int *)refuses;
}

static void on_rollback(void *context)
{
    (void)context;
    note("rollback");
}

#define TOLD(text, wanted)                                                                         \
    do {                                                                                           \
        *events = '\0';                                                                            \
        (void)sqlite3_exec(db, text, NULL, NULL, NULL);                                            \
        ck_assert_str_eq(events, wanted);                                                          \
    } while (0)

START_TEST(a_program_is_told_of_rows_and_transactions)
{
    int refuses = 0;

    RUN(db, "CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE); CREATE TABLE log(x);"
            "CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO log VALUES(old.a); END");
    ck_assert_ptr_null(sqlite3_update_hook(db, on_row, events));
    (void)sqlite3_commit_hook(db, on_commit, &refuses);
    (void)sqlite3_rollback_hook(db, on_rollback, NULL);
    TOLD("INSERT INTO t(b) VALUES('x'), ('y')", "18 main.t 1;18 main.t 2;commit;");
    TOLD("UPDATE t SET a = 7 WHERE a = 2", "23 main.t 7;commit;");
    TOLD("BEGIN; DELETE FROM t WHERE a = 7; SELECT 1", "9 main.t 7;18 main.log 1;");
    TOLD("ROLLBACK", "rollback;");
    TOLD("INSERT INTO t(b) VALUES('x')", "rollback;");
    TOLD("SELECT * FROM t; BEGIN; SELECT * FROM t; COMMIT", "");
    refuses = 1;
    TOLD("BEGIN; INSERT INTO t VALUES(9, 9); COMMIT", "18 main.t 9;commit;rollback;");
    ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_CONSTRAINT_COMMITHOOK);
    ck_assert_int_eq(sqlite3_get_autocommit(db), 1);
    TOLD("INSERT INTO t VALUES(9, 9)", "18 main.t 9;commit;rollback;");
    ck_assert_ptr_eq(sqlite3_commit_hook(db, NULL, NULL), &refuses);
    ck_assert_str_eq(first(db, "SELECT group_concat(a) FROM t"), "1,7");
}
END_TEST

START_TEST(columns_know_where_they_come_from)
{
    const char *type, *collation;
    int not_null, key, counts;
    sqlite3_stmt *stmt;

    RUN(db, "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b TEXT NOT NULL COLLATE NOCASE);"
            "CREATE VIEW v AS SELECT b AS c, a + 1 AS d FROM t");
    ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT x.c, d, u.rowid FROM v x, t AS u", -1, &stmt,
                                        NULL), SQLITE_OK);
    ck_assert_str_eq(sqlite3_column_table_name(stmt, 0), "t");
    ck_assert_str_eq(sqlite3_column_origin_name(stmt, 0), "b");
    ck_assert_str_eq(sqlite3_column_database_name(stmt, 0), "main");
    ck_assert_ptr_null(sqlite3_column_table_name(stmt, 1));
    ck_assert_str_eq(sqlite3_column_origin_name(stmt, 2), "a");
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
    ck_assert_int_eq(sqlite3_table_column_metadata(db, NULL, "t", "b", &type, &collation, &not_null,
                                                   &key, &counts), SQLITE_OK);
    ck_assert_str_eq(type, "TEXT");
    ck_assert_str_eq(collation, "NOCASE");
    ck_assert(not_null && !key && !counts);
    ck_assert_int_eq(sqlite3_table_column_metadata(db, "main", "t", "a", NULL, NULL, &not_null,
                                                   &key, &counts), SQLITE_OK);
    ck_assert(!not_null && key && counts);
    ck_assert_int_eq(sqlite3_table_column_metadata(db, NULL, "t", "z", &type, NULL, NULL, NULL,
                                                   NULL), SQLITE_ERROR);
}
END_TEST

static int compare_sizes(void *context, int a_size, const void *a, int b_size, const void *b)
{
    (void)context;
    (void)a;
    (void)b;
    return a_size - b_size;
}

static void make_collation(void *context, sqlite3 *in, int encoding, const char *name)
{
    ck_assert_str_eq(name, "size");
    ck_assert_int_eq(sqlite3_create_collation(in, name, encoding, context, compare_sizes),
                     SQLITE_OK);
}

START_TEST(collations_are_made_when_they_are_needed)
{
    static const char text[] = "SELECT group_concat(column1) FROM (SELECT * FROM (VALUES('ccc'), "
                               "('a'), ('bb'), ('dddd')) ORDER BY column1 COLLATE size)";

    FAILS(db, text, SQLITE_ERROR, "no such collation sequence: size");
    (void)sqlite3_collation_needed(db, NULL, make_collation);
    ck_assert_str_eq(first(db, text), "a,bb,ccc,dddd");
}
END_TEST

/* ---- text --------------------------------------------------------------------------------- */

START_TEST(formats_are_those_of_sqlite)
{
    char *text = sqlite3_mprintf("%q|%Q|%Q|%w|%z|%5.2s|%-4d|%05.1f|%lld|%c%%|%x", "it's", "it's",
                                 NULL, "a\"b", sqlite3_mprintf("z"), "abc", 7, 2.75, -(1LL << 40),
                                 'c', 255), room[8];

    ck_assert_str_eq(text, "it''s|'it''s'|NULL|a\"\"b|z|   ab|7   |002.8|-1099511627776|c%|ff");
    sqlite3_free(text);
    ck_assert_str_eq(sqlite3_snprintf(sizeof room, room, "%s", "longer than that"), "longer ");
    ck_assert_int_eq(sqlite3_complete("SELECT 1"), 0);
    ck_assert_int_eq(sqlite3_complete("SELECT ';' ; "), 1);
    ck_assert_int_eq(sqlite3_stricmp("ABC", "abc"), 0);
}
END_TEST

START_TEST(texts_are_given_and_taken_in_utf_16)
{
    static const uint16_t query[] = {'S', 'E', 'L', 'E', 'C', 'T', ' ', '?', ' ', 'A', 'S', ' ',
                                     0xe9, ';', ' ', 'x', 0};
    static const uint16_t value[] = {'a', 0x20ac, 0xd83d, 0xde00, 0xdc00, 0};
    static const uint16_t wanted[] = {'a', 0x20ac, 0xd83d, 0xde00, 0xfffd, 0};
    sqlite3_stmt *stmt;
    const void *tail;

    ck_assert_int_eq(sqlite3_prepare16_v2(db, query, -1, &stmt, &tail), SQLITE_OK);
    ck_assert_ptr_eq(tail, query + 14);
    ck_assert_int_eq(sqlite3_bind_text16(stmt, 1, value, -1, SQLITE_STATIC), SQLITE_OK);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0),
                     "a\xe2\x82\xac\xf0\x9f\x98\x80\xef\xbf\xbd");
    ck_assert_int_eq(sqlite3_column_bytes16(stmt, 0), 10);
    ck_assert_mem_eq(sqlite3_column_text16(stmt, 0), wanted, sizeof wanted);
    ck_assert_mem_eq(sqlite3_column_name16(stmt, 0), &query[12], 2);
    ck_assert_ptr_null(sqlite3_column_decltype16(stmt, 0));
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
    ck_assert_int_eq(sqlite3_prepare16_v2(db, &query[15], 2, &stmt, NULL), SQLITE_ERROR);
    ck_assert_int_eq(*(const uint16_t *)sqlite3_errmsg16(db), 'n'); /* near "x": syntax error */
}
END_TEST

START_TEST(patterns_are_those_of_like)
{
    ck_assert_int_eq(sqlite3_strlike("A%c", "abbc", 0), 0);
    ck_assert_int_eq(sqlite3_strlike("_%x", "\xc3\xa9x", 0), 0);
    ck_assert_int_eq(sqlite3_strlike("a\\%", "a%", '\\'), 0);
    ck_assert_int_ne(sqlite3_strlike("a\\%", "ab", '\\'), 0);
    ck_assert_int_ne(sqlite3_strlike("a%b", "ac", 0), 0);
    ck_assert_int_ne(sqlite3_strlike("a", "ab", 0), 0);
}
END_TEST

START_TEST(limits_are_lowered_by_the_numbers_that_sqlite_has)
{
    static const int at_first[] = {1 << 30, 1000000000, 2000,  1000, 500, 250000000, 1000,
                                   10,      50000,      250000, 1000, 0,   300,
                                   INT32_MAX, INT32_MAX, -1};
    for (int i = 0; i < 16; i++) ck_assert_int_eq(sqlite3_limit(db, i, INT32_MAX), at_first[i]);
    for (int i = 0; i < 16; i++)
        ck_assert_int_eq(sqlite3_limit(db, i, 20), i == 11 ? 8 : at_first[i]);
    ck_assert_int_eq(sqlite3_limit(db, 0, -1), 20);
    FAILS(db, "SELECT zeroblob(21)", SQLITE_TOOBIG, "string or blob too big");
    FAILS(db, "SELECT ?20, ?", SQLITE_ERROR, "too many SQL variables");
    ck_assert_int_eq(sqlite3_exec(db, "SELECT 1, 2, 3, 4, 5, 6", NULL, NULL, NULL), SQLITE_TOOBIG);
    RUN(db, "SELECT 1; SELECT 2; SELECT 3");
}
END_TEST

START_TEST(a_text_is_bound_in_the_encoding_that_is_said)
{
    static const uint16_t native[] = {'c', 0xe4};
    sqlite3_stmt *s;

    ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT ? || ? || ?", -1, &s, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_bind_text64(s, 1, "", 1ULL << 63, NULL, SQLITE_UTF16), SQLITE_TOOBIG);
    ck_assert_int_eq(sqlite3_bind_text64(s, 1, "a\0\xac\x20", 4, NULL, SQLITE_UTF16LE), 0);
    ck_assert_int_eq(sqlite3_bind_text64(s, 2, "\0b\xd8\x34\xdd\x1e", 6, NULL, SQLITE_UTF16BE), 0);
    ck_assert_int_eq(sqlite3_bind_text64(s, 3, (const char *)native, 4, NULL, SQLITE_UTF16), 0);
    ck_assert_int_eq(sqlite3_step(s), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(s, 0), "a€b𝄞cä");
    ck_assert_int_eq(sqlite3_finalize(s), SQLITE_OK);
}
END_TEST

START_TEST(no_statement_has_no_values)
{
    ck_assert_int_eq(sqlite3_bind_int(NULL, 1, 1), SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_bind_text(NULL, 1, strdup("a"), -1, free), SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_column_type(NULL, 0), SQLITE_NULL);
    ck_assert_ptr_null(sqlite3_column_text(NULL, 0));
    ck_assert_ptr_null(sqlite3_column_name(NULL, 0));
}
END_TEST

START_TEST(a_backup_keeps_its_source_open)
{
    sqlite3_backup *backup;
    sqlite3 *from;

    ck_assert_int_eq(sqlite3_open(":memory:", &from), SQLITE_OK);
    RUN(from, "CREATE TABLE t AS SELECT 7");
    backup = sqlite3_backup_init(db, "main", from, "main");
    ck_assert_int_eq(sqlite3_close(from), SQLITE_BUSY);
    ck_assert_int_eq(sqlite3_close_v2(from), SQLITE_OK);
    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    ck_assert_int_eq(sqlite3_backup_finish(backup), SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT * FROM t"), "7");
}
END_TEST

START_TEST(who_may_write_a_blob_is_the_writer)
{
    sqlite3_blob *blob;
    sqlite3 *other;

    ck_assert_int_eq(sqlite3_open(path, &other), SQLITE_OK);
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES('abc')");
    ck_assert_int_eq(sqlite3_blob_open(db, "main", "t", "b", 1, 1, &blob), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "no such column: \"b\"");
    ck_assert_int_eq(sqlite3_blob_open(other, "main", "t", "a", 1, 1, &blob), SQLITE_OK);
    ck_assert_int_eq(sqlite3_blob_write(blob, "A", 1, 0), SQLITE_OK);
    RUN(other, "BEGIN");
    ck_assert_int_eq(sqlite3_blob_write(blob, "B", 1, 1), SQLITE_OK);
    RUN(other, "ROLLBACK");
    FAILS(db, "DELETE FROM t", SQLITE_BUSY, "database is locked");
    ck_assert_int_eq(sqlite3_close(other), SQLITE_BUSY);
    ck_assert_int_eq(sqlite3_close_v2(other), SQLITE_OK);
    ck_assert_int_eq(sqlite3_blob_close(blob), SQLITE_OK);
    ck_assert_str_eq(first(db, "DELETE FROM t RETURNING a"), "Abc");
}
END_TEST

static int by_size(void *context, int a_size, const void *a, int b_size, const void *b)
{
    (void)context;
    (void)a;
    (void)b;
    return a_size - b_size;
}

static void make_by_size(void *context, sqlite3 *in, int encoding, const char *name)
{
    ck_assert_int_eq(sqlite3_create_collation(in, name, encoding, context, by_size), SQLITE_OK);
}

START_TEST(the_collation_of_a_column_is_asked_for)
{
    ck_assert_int_eq(sqlite3_collation_needed(db, NULL, make_by_size), SQLITE_OK);
    RUN(db, "CREATE TABLE t(s COLLATE size); INSERT INTO t VALUES('aaa'), ('z'), ('bb')");
    ck_assert_int_eq(sqlite3_create_collation(db, "size", SQLITE_UTF8, NULL, NULL), SQLITE_OK);
    ck_assert_str_eq(first(db, "SELECT s FROM t ORDER BY s"), "z");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3");
    TCase *cases = tcase_create("sqlite3");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, values_go_in_and_come_out);
    tcase_add_test(cases, errors_have_the_words_that_programs_look_for);
    tcase_add_loop_test(cases, writers_wait_for_each_other, 0, 2);
    tcase_add_test(cases, pragmas_tell_what_calls_do);
    tcase_add_test(cases, a_copy_is_made_beside_a_writer);
    tcase_add_loop_test(cases, who_has_read_before_another_wrote_cannot_write, 0, 2);
    tcase_add_test(cases, a_connection_for_reading_does_not_write);
    tcase_add_test(cases, another_process_and_another_file_can_be_opened);
    tcase_add_test(cases, who_is_interrupted_lets_others_write);
    tcase_add_test(cases, functions_of_a_program_are_called);
    tcase_add_test(cases, values_are_read_and_written_in_parts);
    tcase_add_test(cases, a_database_is_copied_into_another_and_as_bytes);
    tcase_add_test(cases, formats_are_those_of_sqlite);
    tcase_add_test(cases, a_program_is_told_of_rows_and_transactions);
    tcase_add_test(cases, columns_know_where_they_come_from);
    tcase_add_test(cases, collations_are_made_when_they_are_needed);
    tcase_add_test(cases, texts_are_given_and_taken_in_utf_16);
    tcase_add_test(cases, patterns_are_those_of_like);
    tcase_add_test(cases, limits_are_lowered_by_the_numbers_that_sqlite_has);
    tcase_add_test(cases, a_text_is_bound_in_the_encoding_that_is_said);
    tcase_add_test(cases, no_statement_has_no_values);
    tcase_add_test(cases, a_backup_keeps_its_source_open);
    tcase_add_test(cases, who_may_write_a_blob_is_the_writer);
    tcase_add_test(cases, the_collation_of_a_column_is_asked_for);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
