/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_rest.c: libsdb-sqlite3: texts in pieces, names and URIs, the log, extensions of the
 * program, both orders of UTF-16.
 */
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <sys/resource.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/lib/suite.h"

#define OK(call) ck_assert_int_eq(call, SQLITE_OK)
#define RUN(text) OK(sqlite3_exec(db, text, NULL, NULL, NULL))

enum { WITH_URI = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_URI, LIMIT_LENGTH = 0 };

static sqlite3 *db;
static char *folder;

static void setup(void)
{
    folder = sqlite3_mprintf("%s/sdb-rest.XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    OK(chdir(folder));
    OK(sqlite3_open(":memory:", &db));
}

static void teardown(void)
{
    sqlite3_reset_auto_extension();
    OK(sqlite3_config(SQLITE_CONFIG_LOG, NULL, NULL));
    OK(sqlite3_close(db));
    (void)unlink("a b.db");
    (void)unlink("other.db");
    OK(chdir("/"));
    (void)rmdir(folder);
    sqlite3_free(folder);
}

static int reopen(const char *name)
{
    OK(sqlite3_close(db));
    return sqlite3_open_v2(name, &db, WITH_URI, NULL);
}

/* The first value of a query, or how it failed. */
static void gives(const char *text, const char *wanted)
{
    sqlite3_stmt *stmt;
    bool good = sqlite3_prepare_v2(db, text, -1, &stmt, NULL) == SQLITE_OK &&
                sqlite3_step(stmt) == SQLITE_ROW;

    ck_assert_str_eq(good ? (const char *)sqlite3_column_text(stmt, 0) : sqlite3_errmsg(db),
                     wanted);
    (void)sqlite3_finalize(stmt);
}

/* ---- texts in pieces ---------------------------------------------------------------------- */

START_TEST(a_text_is_built_in_pieces)
{
    sqlite3_str *str = sqlite3_str_new(NULL);
    char *text;

    ck_assert_ptr_null(sqlite3_str_value(str));
    sqlite3_str_appendall(str, "forgotten");
    sqlite3_str_reset(str);
    sqlite3_str_append(str, "a\0bc", 3);
    sqlite3_str_appendchar(str, -1, 'n');
    sqlite3_str_appendf(str, "%Q,%3d", "it's", 7);
    ck_assert_mem_eq(sqlite3_str_value(str), "a\0b'it''s',  7", 15);
    sqlite3_str_appendchar(str, 1000, 'x');
    ck_assert_int_eq(sqlite3_str_length(str), 1014);
    OK(sqlite3_str_errcode(str));
    text = sqlite3_str_finish(str);
    ck_assert_str_eq(text + 1012, "xx");
    ck_assert_uint_gt(sqlite3_msize(text), 1014);
    sqlite3_free(text);
    ck_assert_ptr_null(sqlite3_str_finish(sqlite3_str_new(db)));
    ck_assert_int_eq(sqlite3_str_errcode(NULL), SQLITE_NOMEM);
}
END_TEST

START_TEST(a_text_longer_than_its_connection_allows_is_none)
{
    sqlite3_str *str;

    (void)sqlite3_limit(db, LIMIT_LENGTH, 10);
    str = sqlite3_str_new(db);
    for (int i = 0; i < 10; i++) sqlite3_str_appendf(str, "%d", i);
    ck_assert_str_eq(sqlite3_str_value(str), "0123456789");
    sqlite3_str_appendall(str, "!");
    ck_assert_int_eq(sqlite3_str_length(str), 0);
    sqlite3_str_reset(str);
    sqlite3_str_appendall(str, "short");
    ck_assert_int_eq(sqlite3_str_errcode(str), SQLITE_TOOBIG);
    ck_assert_ptr_null(sqlite3_str_finish(str));
}
END_TEST

/* ---- connections -------------------------------------------------------------------------- */

static void set_rowid(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3_set_last_insert_rowid(db, sqlite3_value_int64(args[count - 1]));
    sqlite3_result_int(context, sqlite3_value_encoding(args[0]));
}

START_TEST(the_last_rowid_can_be_set_also_within_a_statement)
{
    RUN("CREATE TABLE t(a); INSERT INTO t VALUES(0)");
    sqlite3_set_last_insert_rowid(db, -5000000000);
    gives("SELECT last_insert_rowid()", "-5000000000");
    OK(sqlite3_create_function(db, "f", 1, SQLITE_UTF8, NULL, set_rowid, NULL, NULL));
    RUN("UPDATE t SET a = f(77)");
    ck_assert_int_eq(sqlite3_last_insert_rowid(db), 77);
    RUN("INSERT INTO t VALUES(f(88))");
    gives("SELECT last_insert_rowid() || ' ' || sum(a) FROM t", "2 2");
}
END_TEST

START_TEST(databases_have_numbers_without_gaps_and_each_its_file)
{
    OK(reopen(":memory:"));
    RUN("ATTACH ':memory:' AS gone; ATTACH 'file:other.db?k=v' AS x; ATTACH ':memory:' AS y;"
        "DETACH gone");
    for (int i = -1; i < 5; i++)
        ck_assert_pstr_eq(sqlite3_db_name(db, i),
                          ((const char *[]){NULL, "main", "temp", "x", "y", NULL})[i + 1]);
    ck_assert_str_eq(strrchr(sqlite3_db_filename(db, "X"), '/'), "/other.db");
    ck_assert_pstr_eq(sqlite3_uri_parameter(sqlite3_db_filename(db, "x"), "k"), "v");
    ck_assert_str_eq(sqlite3_db_filename(db, "y"), "");
    ck_assert_str_eq(sqlite3_db_filename(db, NULL), "");
    ck_assert_ptr_null(sqlite3_uri_key(sqlite3_db_filename(db, "temp"), 0));
    ck_assert_ptr_null(sqlite3_db_filename(db, "gone"));
}
END_TEST

START_TEST(what_is_attached_for_reading_is_not_changed)
{
    static const char *const changes[] = {
        "INSERT INTO t VALUES(2)", "DELETE FROM t", "CREATE TABLE x.u(a)", "DROP TABLE t",
        "CREATE INDEX x.i ON t(a)", "ALTER TABLE t ADD b", "PRAGMA x.user_version = 1", "VACUUM x"};
    sqlite3_blob *blob;
    sqlite3 *writer;

    OK(sqlite3_open("other.db", &writer));
    OK(sqlite3_exec(writer, "CREATE TABLE t(a); INSERT INTO t VALUES('one')", NULL, NULL, NULL));
    OK(reopen(":memory:"));
    RUN("ATTACH 'file:other.db?mode=ro' AS x; CREATE TABLE own AS SELECT * FROM t");
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
        ck_assert_msg(sqlite3_exec(db, changes[i], NULL, NULL, NULL) == SQLITE_READONLY, "%s: %s",
                      changes[i], sqlite3_errmsg(db));
    ck_assert_int_eq(sqlite3_blob_open(db, "x", "t", "a", 1, 1, &blob), SQLITE_READONLY);
    ck_assert_int_eq(sqlite3_db_readonly(db, "x"), 1);
    ck_assert_int_eq(sqlite3_db_readonly(db, "main"), 0);
    ck_assert_int_eq(sqlite3_db_readonly(db, "none"), -1);
    OK(sqlite3_exec(writer, "INSERT INTO t VALUES('two')", NULL, NULL, NULL));
    gives("SELECT group_concat(a) FROM t", "one,two");
    OK(sqlite3_close(writer));
}
END_TEST

START_TEST(the_name_of_a_file_has_the_options_that_its_connection_was_opened_with)
{
    const char *name;
    sqlite3 *plain;

    OK(reopen("file:a%20b.db?bare&=lost&&t%65xt=a%26b%00c&no=Off&zero=00x&one=010&big=-5000000000"
              "&hex=0x1F&over=9223372036854775808#last=1"));
    name = sqlite3_db_filename(db, "main");
    ck_assert_str_eq(strrchr(name, '/'), "/a b.db");
    ck_assert_pstr_eq(sqlite3_uri_key(name, 1), "text");
    ck_assert_pstr_eq(sqlite3_uri_key(name, 7), "over");
    ck_assert_ptr_null(sqlite3_uri_key(name, 8));
    ck_assert_pstr_eq(sqlite3_uri_parameter(name, "bare"), "");
    ck_assert_pstr_eq(sqlite3_uri_parameter(name, "text"), "a&b");
    ck_assert_ptr_null(sqlite3_uri_parameter(name, "Off"));
    ck_assert(!sqlite3_uri_boolean(name, "no", 1) && !sqlite3_uri_boolean(name, "zero", 1));
    ck_assert(sqlite3_uri_boolean(name, "one", 0) && sqlite3_uri_boolean(name, "text", 7) == 1);
    ck_assert_int_eq(sqlite3_uri_int64(name, "big", 3), -5000000000);
    ck_assert_int_eq(sqlite3_uri_int64(name, "hex", 3), 31);
    for (int i = 0; i < 4; i++)
        ck_assert_int_eq(
            sqlite3_uri_int64(name, ((const char *[]){"over", "zero", "bare", "last"})[i], 3), 3);
    OK(sqlite3_open("a b.db", &plain));
    ck_assert_str_eq(sqlite3_db_filename(plain, NULL), name);
    ck_assert_ptr_null(sqlite3_uri_key(sqlite3_db_filename(plain, NULL), 0));
    OK(sqlite3_close(plain));
}
END_TEST

START_TEST(a_name_is_no_uri_once_the_program_has_turned_uris_off)
{
    enum { CONFIG_URI = 17 };
    static const char name[] = "file:plain?mode=memory";
    sqlite3 *other;

    OK(sqlite3_config(CONFIG_URI, 0));
    OK(sqlite3_open(name, &other));
    OK(sqlite3_config(CONFIG_URI, 1));
    ck_assert_ptr_nonnull(strstr(sqlite3_db_filename(other, "main"), name));
    OK(sqlite3_close(other));
    ck_assert_int_eq(unlink(name), 0);
}
END_TEST

START_TEST(the_system_says_why_a_file_cannot_be_opened)
{
    ck_assert_int_eq(sqlite3_system_errno(db), 0);
    ck_assert_int_ne(sqlite3_exec(db, "ATTACH 'no/such' AS x", NULL, NULL, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_system_errno(db), ENOENT);
    ck_assert_int_eq(reopen("/dev/null/below"), SQLITE_CANTOPEN);
    ck_assert_int_eq(sqlite3_system_errno(db), ENOTDIR);
}
END_TEST

START_TEST(the_system_says_why_a_file_cannot_be_written)
{
    struct rlimit before, small;
    int code;

    OK(getrlimit(RLIMIT_FSIZE, &before));
    small = (struct rlimit){1000, before.rlim_max};
    (void)signal(SIGXFSZ, SIG_IGN);
    OK(sqlite3_close(db));
    OK(setrlimit(RLIMIT_FSIZE, &small));
    code = sqlite3_open("other.db", &db);
    OK(setrlimit(RLIMIT_FSIZE, &before));
    ck_assert_int_eq(code, SQLITE_CANTOPEN);
    ck_assert_int_eq(sqlite3_system_errno(db), EFBIG);
}
END_TEST

START_TEST(what_is_not_counted_is_refused)
{
    sqlite3_int64 now = -1, most = -1;
    int narrow;

    OK(sqlite3_status64(0, &now, &most, 0));
    ck_assert(now >= 0 && most >= now);
    ck_assert_int_eq(sqlite3_status64(10, &now, &most, 0), SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_status(-1, &narrow, &narrow, 0), SQLITE_MISUSE);
}
END_TEST

START_TEST(a_statement_does_not_expire)
{
    sqlite3_stmt *stmt;

    RUN("CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    OK(sqlite3_prepare(db, "SELECT * FROM t", -1, &stmt, NULL));
    RUN("ALTER TABLE t ADD COLUMN b");
    ck_assert(!sqlite3_expired(stmt));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_int_eq(sqlite3_column_count(stmt), 2);
    OK(sqlite3_finalize(stmt));
}
END_TEST

/* ---- for all connections ------------------------------------------------------------------ */

static void write_down(void *str, int code, const char *message)
{
    sqlite3_str_appendf(str, "%d %.60s;", code, message);
}

START_TEST(the_log_is_told_of_failures_and_of_what_the_program_says)
{
    sqlite3_str *str = sqlite3_str_new(NULL);

    sqlite3_log(SQLITE_NOTICE, "to nobody");
    OK(sqlite3_config(SQLITE_CONFIG_LOG, write_down, str));
    sqlite3_log(SQLITE_WARNING, "%Q", "own");
    RUN("CREATE TABLE t(a NOT NULL); SELECT 1");
    gives("SELECT b FROM t", "no such column: b");
    gives("INSERT INTO t SELECT NULL", "NOT NULL constraint failed: t.a");
    RUN("PRAGMA loading_dump = ON; BEGIN; CREATE TABLE n(id SERIAL);"
        "INSERT INTO n VALUES (NULL); COMMIT");
    ck_assert_int_eq(reopen("file:x?mode=odd"), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_str_value(str),
                     "28 'own';1 no such column: b in \"SELECT b FROM t\";"
                     "1299 NOT NULL constraint failed: t.a in \"INSERT INTO t SELECT NUL;"
                     "28 \"n\" is loaded as part of a dump, although a SERIAL column ho;"
                     "1 no such access mode: odd;");
    sqlite3_free(sqlite3_str_finish(str));
}
END_TEST

static int make_table(sqlite3 *of, char **error, const void *routines)
{
    ck_assert_ptr_nonnull(routines);
    return sqlite3_exec(of, "CREATE TEMP TABLE started(a)", NULL, NULL, error);
}

static int add_row(sqlite3 *of, char **error, const void *routines)
{
    (void)routines;
    return sqlite3_exec(of, "INSERT INTO started VALUES(1)", NULL, NULL, error);
}

START_TEST(extensions_of_the_program_start_once_for_each_connection_in_their_order)
{
    OK(sqlite3_auto_extension((void (*)(void))make_table));
    for (int i = 0; i < 2; i++) OK(sqlite3_auto_extension((void (*)(void))add_row));
    OK(reopen(":memory:"));
    gives("SELECT count(*) FROM started", "1");
    ck_assert_int_eq(sqlite3_cancel_auto_extension((void (*)(void))make_table), 1);
    ck_assert_int_eq(sqlite3_cancel_auto_extension((void (*)(void))make_table), 0);
    ck_assert_int_eq(reopen(":memory:"), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db),
                     "automatic extension loading failed: no such table: started");
    sqlite3_reset_auto_extension();
    OK(reopen(":memory:"));
}
END_TEST

/* ---- UTF-16 ------------------------------------------------------------------------------- */

/* Its first argument, read and given as the second says. */
static void turn(sqlite3_context *context, int count, sqlite3_value **args)
{
    const char *how = (const char *)sqlite3_value_text(args[count - 1]);
    const void *text = (how[0] == 'l' ? sqlite3_value_text16le : sqlite3_value_text16be)(args[0]);
    int bytes = sqlite3_value_bytes16(args[0]);

    if (how[1] == 'l') sqlite3_result_text16le(context, text, -1, SQLITE_TRANSIENT);
    if (how[1] == 'b') sqlite3_result_text16be(context, text, bytes, SQLITE_TRANSIENT);
    if (how[1] == 'x') sqlite3_result_blob(context, text, bytes, SQLITE_TRANSIENT);
    if (how[1] == 'e') sqlite3_result_error16(context, u"trop tôt", 14);
}

START_TEST(functions_read_and_give_both_orders_of_bytes)
{
    OK(sqlite3_create_function16(db, u"é", 2, SQLITE_UTF16, NULL, turn, NULL, NULL));
    gives("SELECT hex(é('a😀', 'lx')) || ' ' || hex(é('a😀', 'bx'))", "61003DD800DE 0061D83DDE00");
    gives("SELECT é('a😀', 'll') || é('a😀', 'bb') || é('', 'bb') || é('a', 'lb')", "a😀a😀愀");
    gives("SELECT é(char(65279) || 'a', 'lb') || é(char(65279) || 'b', 'bl')", "ab");
    gives("SELECT é(NULL, 'bb') IS NULL", "1");
    gives("SELECT é(1, 'le')", "trop tô");
    ck_assert_int_eq(sqlite3_create_function16(db, NULL, 1, SQLITE_UTF16, NULL, turn, NULL, NULL),
                     SQLITE_MISUSE);
}
END_TEST

static int by_bytes(void *context, int a_size, const void *a, int b_size, const void *b)
{
    int order = memcmp(a, b, (size_t)(a_size < b_size ? a_size : b_size));

    (void)context;
    ck_assert_int_eq(((uintptr_t)a | (uintptr_t)b | (unsigned)a_size | (unsigned)b_size) % 2, 0);
    return order ? order : a_size - b_size;
}

static void make_collation(void *encoding, sqlite3 *of, int stored, const void *name)
{
    ck_assert_int_eq(stored, SQLITE_UTF8);
    ck_assert_mem_eq(name, u"ü", 4);
    OK(sqlite3_create_collation16(of, name, *(int *)encoding, NULL, by_bytes));
}

START_TEST(a_collation_gets_texts_in_the_encoding_that_it_asked_for)
{
    int encoding = _i ? SQLITE_UTF16BE : SQLITE_UTF16LE;

    OK(sqlite3_collation_needed16(db, &encoding, make_collation));
    gives("SELECT group_concat(column1) FROM (SELECT * FROM (VALUES('Ａ'), ('a'), ('😀'), (''), "
          "('Ā')) ORDER BY 1 COLLATE ü)", _i ? ",a,Ā,😀,Ａ" : ",Ā,Ａ,😀,a");
    OK(sqlite3_create_collation(db, "even", SQLITE_UTF16_ALIGNED, NULL, by_bytes));
    gives("SELECT 'a' < 'b' COLLATE even", "1");
    ck_assert_int_eq(sqlite3_create_collation(db, "odd", 5, NULL, by_bytes), SQLITE_MISUSE);
    OK(sqlite3_collation_needed(db, NULL, NULL));
    gives("SELECT 'a' < 'b' COLLATE other", "no such collation sequence: other");
}
END_TEST

/* ---- several connections ------------------------------------------------------------------ */

/* Returns 0. If it was defined with a connection, it changes the source's tables through that. */
static void move_one(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3 *writer = sqlite3_user_data(context);

    (void)count;
    (void)values;
    if (writer)
        OK(sqlite3_exec(writer, "BEGIN; UPDATE a SET n = n - 1; UPDATE b SET n = n + 1; COMMIT",
                        NULL, NULL, NULL));
    sqlite3_result_int(context, 0);
}

START_TEST(a_backup_has_the_stored_rows_of_materialized_views)
{
    sqlite3 *from;

    OK(sqlite3_open(":memory:", &from));
    OK(sqlite3_exec(from, "CREATE TABLE m(x); INSERT INTO m VALUES ('2'), ('1');"
                    "CREATE MATERIALIZED VIEW d REFRESH ON DEMAND AS SELECT json(x), x / 2.0, "
                    "x::BOOLEAN FROM m WHERE x = '1' UNION ALL SELECT x'41', NULL, NULL;"
                    "CREATE MATERIALIZED VIEW c AS SELECT sum(length(x)) n FROM m;"
                    "CREATE INDEX c_n ON c(n);"
                    "UPDATE m SET x = 'bad'", NULL, NULL, NULL));
    OK(sqlite3_create_function(db, "length", 1, SQLITE_UTF8, NULL, move_one, NULL, NULL));
    for (int i = 0; i < 2; i++) {
        sqlite3_backup *backup = sqlite3_backup_init(db, "main", from, "main");

        ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
        OK(sqlite3_backup_finish(backup));
        gives("WITH r(a, b, c) AS (FROM d) SELECT group_concat(quote(a) || quote(b)) || sum(c = 1) "
              "FROM r", "'1'0.5,X'41'NULL1");
        gives("SELECT * FROM c INDEXED BY c_n", "6");
    }
    ck_assert_int_eq(sqlite3_exec(db, "CREATE MATERIALIZED VIEW o AS SELECT length(x) FROM m", NULL,
                                  NULL, NULL), SQLITE_ERROR);
    ck_assert(strstr(sqlite3_errmsg(db), "this connection defines: length"));
    OK(sqlite3_close(from));
}
END_TEST

START_TEST(a_backup_has_all_tables_as_of_one_instant)
{
    sqlite3 *from, *writer;
    sqlite3_backup *backup;

    OK(sqlite3_open("other.db", &from));
    OK(sqlite3_open("other.db", &writer));
    OK(sqlite3_create_function(writer, "move", 0, SQLITE_DETERMINISTIC, NULL, move_one, NULL,
                               NULL));
    OK(sqlite3_create_function(db, "move", 0, SQLITE_DETERMINISTIC, writer, move_one, NULL, NULL));
    OK(sqlite3_exec(writer, "CREATE TABLE a(n, m AS (move())); INSERT INTO a VALUES(5);"
                    "CREATE TABLE b AS SELECT 5 AS n", NULL, NULL, NULL));
    backup = sqlite3_backup_init(db, "main", from, "main");
    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    OK(sqlite3_backup_finish(backup));
    gives("SELECT a.n + b.n FROM a, b", "10");
    RUN("ATTACH 'other.db' AS source");
    gives("SELECT n > 5 FROM source.b", "1");
    ck_assert(sqlite3_get_autocommit(from));
    OK(sqlite3_close(from));
    OK(sqlite3_close(writer));
}
END_TEST

static void divide(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count;
    sqlite3_result_int(context, sqlite3_value_int(args[0]) / *(int *)sqlite3_user_data(context));
}

START_TEST(a_backup_fails_if_generated_columns_clash)
{
    enum { FLAGS = SQLITE_UTF8 | SQLITE_DETERMINISTIC };
    static int one = 1, two = 2;
    sqlite3_backup *backup;
    sqlite3 *from;

    OK(sqlite3_open(":memory:", &from));
    OK(sqlite3_create_function(from, "f", 1, FLAGS, &one, divide, NULL, NULL));
    OK(sqlite3_create_function(db, "f", 1, FLAGS, &two, divide, NULL, NULL));
    OK(sqlite3_exec(from, "CREATE TABLE t(x, y AS (f(x)) STORED UNIQUE ON CONFLICT REPLACE);"
                          "INSERT INTO t VALUES (2), (3)", NULL, NULL, NULL));
    backup = sqlite3_backup_init(db, "main", from, "main");
    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_CONSTRAINT);
    ck_assert_int_eq(sqlite3_backup_finish(backup), SQLITE_CONSTRAINT);
    OK(sqlite3_close(from));
}
END_TEST

START_TEST(a_backup_has_the_statistics_and_the_numbers_of_the_program)
{
    sqlite3_backup *backup;
    sqlite3 *from;

    OK(sqlite3_open(":memory:", &from));
    OK(sqlite3_exec(from, "CREATE TABLE t AS SELECT 1; ANALYZE; PRAGMA user_version = -7", NULL,
                    NULL, NULL));
    OK(sqlite3_exec(from, "PRAGMA inline_values = 1", NULL, NULL, NULL));
    RUN("CREATE TABLE old AS SELECT 1; ANALYZE; PRAGMA application_id = 3");
    backup = sqlite3_backup_init(db, "main", from, _i ? "temp" : "main");
    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    OK(sqlite3_backup_finish(backup));
    gives("SELECT group_concat(tbl || stat) FROM sqlite_stat1",
          _i ? "no such table: sqlite_stat1" : "t1");
    gives("PRAGMA user_version", _i ? "0" : "-7");
    gives("PRAGMA inline_values", _i ? "0" : "1");
    gives("PRAGMA application_id", "0");
    OK(sqlite3_close(from));
}
END_TEST

#define ANSWERS(who, text, code) ck_assert_int_eq(sqlite3_exec(who, text, NULL, NULL, NULL), code)

/* `db` has its database attached. */
static sqlite3 *open_owner(void)
{
    sqlite3 *owner;

    OK(sqlite3_open("other.db", &owner));
    ANSWERS(owner, "CREATE TABLE t(a); CREATE INDEX i ON t(a); INSERT INTO t VALUES('x');"
                   "CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; END", SQLITE_OK);
    RUN("ATTACH 'other.db' AS o; CREATE TABLE m(a); CREATE TABLE n(a);"
        "CREATE TEMP TRIGGER h AFTER INSERT ON n BEGIN DELETE FROM t; END");
    return owner;
}

static const char *const of_attached[] = {
    "INSERT INTO t VALUES(1)", "INSERT INTO n VALUES(1)", "CREATE TABLE O.u(a)",
    "CREATE INDEX j ON t(a)", "DROP TABLE t", "DROP INDEX i", "DROP TRIGGER g",
    "ALTER TABLE t ADD b", "ANALYZE", "PRAGMA o.user_version = 1", "BEGIN IMMEDIATE"};

START_TEST(an_attached_database_has_one_writer_too)
{
    sqlite3 *owner = open_owner();
    sqlite3_blob *blob;

    ANSWERS(owner, "BEGIN IMMEDIATE", SQLITE_OK);
    ANSWERS(db, of_attached[_i], SQLITE_BUSY);
    ck_assert_int_eq(sqlite3_blob_open(db, "o", "t", "a", 1, 1, &blob), SQLITE_BUSY);
    RUN("INSERT INTO m SELECT a FROM t; CREATE TABLE t2(a); DROP TABLE t2");
    ANSWERS(owner, "COMMIT", SQLITE_OK);
    if (strncmp(of_attached[_i], "BEGIN", 5) != 0) RUN("BEGIN");
    RUN(of_attached[_i]);
    ANSWERS(owner, "BEGIN IMMEDIATE", SQLITE_BUSY);
    RUN("COMMIT");
    ANSWERS(owner, "BEGIN IMMEDIATE", SQLITE_OK);
    OK(sqlite3_close(owner));
}
END_TEST

START_TEST(who_has_read_before_a_commit_through_attach_does_not_write)
{
    sqlite3 *owner = open_owner();

    ANSWERS(owner, "BEGIN; SELECT * FROM t", SQLITE_OK);
    RUN("INSERT INTO t VALUES(1)");
    ANSWERS(owner, "INSERT INTO t VALUES(2)", SQLITE_BUSY);
    RUN("BEGIN IMMEDIATE; DETACH o");
    ANSWERS(owner, "ROLLBACK; INSERT INTO t VALUES(2)", SQLITE_OK);
    OK(sqlite3_close(owner));
}
END_TEST

static int count_wait(void *waits, int tries)
{
    (void)tries;
    ++*(int *)waits;
    return 0;
}

START_TEST(two_that_have_attached_each_other_do_not_both_wait)
{
    sqlite3 *owner;
    int waits = 0;

    OK(reopen("a b.db"));
    owner = open_owner();
    OK(sqlite3_busy_handler(db, count_wait, &waits));
    OK(sqlite3_busy_handler(owner, count_wait, &waits));
    ANSWERS(owner, "ATTACH 'a b.db' AS d; BEGIN; DELETE FROM t", SQLITE_OK);
    RUN("BEGIN; DELETE FROM m");
    ANSWERS(owner, "DELETE FROM m", SQLITE_BUSY);
    ANSWERS(db, "DELETE FROM t", SQLITE_BUSY);
    ck_assert_int_eq(waits, 1);
    OK(sqlite3_close(owner));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_rest");
    TCase *cases = tcase_create("sqlite3_rest");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_text_is_built_in_pieces);
    tcase_add_test(cases, a_text_longer_than_its_connection_allows_is_none);
    tcase_add_test(cases, the_last_rowid_can_be_set_also_within_a_statement);
    tcase_add_test(cases, databases_have_numbers_without_gaps_and_each_its_file);
    tcase_add_test(cases, what_is_attached_for_reading_is_not_changed);
    tcase_add_test(cases, the_name_of_a_file_has_the_options_that_its_connection_was_opened_with);
    tcase_add_test(cases, a_name_is_no_uri_once_the_program_has_turned_uris_off);
    tcase_add_test(cases, the_system_says_why_a_file_cannot_be_opened);
    tcase_add_test(cases, the_system_says_why_a_file_cannot_be_written);
    tcase_add_test(cases, what_is_not_counted_is_refused);
    tcase_add_test(cases, a_statement_does_not_expire);
    tcase_add_test(cases, the_log_is_told_of_failures_and_of_what_the_program_says);
    tcase_add_test(cases, extensions_of_the_program_start_once_for_each_connection_in_their_order);
    tcase_add_test(cases, functions_read_and_give_both_orders_of_bytes);
    tcase_add_loop_test(cases, a_collation_gets_texts_in_the_encoding_that_it_asked_for, 0, 2);
    tcase_add_test(cases, a_backup_has_the_stored_rows_of_materialized_views);
    tcase_add_test(cases, a_backup_has_all_tables_as_of_one_instant);
    tcase_add_test(cases, a_backup_fails_if_generated_columns_clash);
    tcase_add_loop_test(cases, a_backup_has_the_statistics_and_the_numbers_of_the_program, 0, 2);
    tcase_add_loop_test(cases, an_attached_database_has_one_writer_too, 0,
                        sizeof of_attached / sizeof *of_attached);
    tcase_add_test(cases, who_has_read_before_a_commit_through_attach_does_not_write);
    tcase_add_test(cases, two_that_have_attached_each_other_do_not_both_wait);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
