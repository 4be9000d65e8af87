/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_contract.c: what sqlite3.h promises about codes, opening, interrupts, destructors,
 * pointers and deserializing. The program also passes when it is linked with SQLite 3.40.
 */
#include <limits.h>
#include <math.h>
#include <unistd.h>

#include "tests/sql/sqlite3/shim_fixture.h"

#define EQ ck_assert_int_eq
#define DEFINE(name, args, fn) OK(sqlite3_create_function(db, name, args, 1, NULL, fn, NULL, NULL))

enum { RW = SQLITE_OPEN_READWRITE, RWC = RW | SQLITE_OPEN_CREATE };

static char folder[PATH_MAX];
static sqlite3 *db, *other;
static int destroyed;

static void setup(void)
{
    (void)sqlite3_snprintf(sizeof folder, folder, "%s/sdb-contract.XXXXXX",
                           getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    ck_assert(mkdtemp(folder) && chdir(folder) == 0);
    OK(sqlite3_open(":memory:", &db));
    other = NULL;
    destroyed = 0;
}

static void teardown(void)
{
    OK(sqlite3_close(other));
    OK(sqlite3_close(db));
    (void)unlink("a.db");
    (void)unlink("b.db");
    OK(chdir(".."));
    OK(rmdir(folder));
}

static void destroy(void *object)
{
    (void)object;
    destroyed++;
}

/* Returns "extended code: message" for a script. */
static const char *outcome(sqlite3 *on, const char *script)
{
    static char text[300];

    (void)sqlite3_exec(on, script, NULL, NULL, NULL);
    return sqlite3_snprintf(sizeof text, text, "%d: %s", sqlite3_extended_errcode(on),
                            sqlite3_errmsg(on));
}

#define ENDS(script, wanted) ck_assert_str_eq(outcome(db, script), wanted)

/* ---- errors ------------------------------------------------------------------------------- */

START_TEST(constraints_have_their_extended_codes)
{
    RUN(db, "CREATE TABLE i(a INTEGER PRIMARY KEY); CREATE TABLE r(a UNIQUE);"
            "CREATE TABLE k(a PRIMARY KEY); CREATE TABLE w(a PRIMARY KEY, b UNIQUE) WITHOUT ROWID;"
            "INSERT INTO i VALUES(1); INSERT INTO r VALUES(1); INSERT INTO k VALUES(1);"
            "INSERT INTO w VALUES(1, 1); CREATE TRIGGER g BEFORE DELETE ON i BEGIN "
            "SELECT RAISE(FAIL, 'UNIQUE constraint failed: i.a'); END");
    ENDS("INSERT INTO i VALUES(1)", "1555: UNIQUE constraint failed: i.a");
    ENDS("INSERT INTO r VALUES(1)", "2067: UNIQUE constraint failed: r.a");
    ENDS("INSERT INTO r(rowid) VALUES(1)", "2579: UNIQUE constraint failed: r.rowid");
    ENDS("INSERT INTO k VALUES(1)", "1555: UNIQUE constraint failed: k.a");
    ENDS("INSERT INTO w VALUES(1, 2)", "1555: UNIQUE constraint failed: w.a");
    ENDS("INSERT INTO w VALUES(2, 1)", "2067: UNIQUE constraint failed: w.b");
    ENDS("DELETE FROM i", "1811: UNIQUE constraint failed: i.a");
    ENDS("ATTACH 'none/a.db' AS a", "14: unable to open database: none/a.db");
    ENDS("SELECT load_extension('x')", "1: not authorized");
}
END_TEST

static void refuse(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count;
    if (sqlite3_value_text(args[0]))
        sqlite3_result_error(context, (const char *)sqlite3_value_text(args[0]), -1);
    if (sqlite3_value_int(args[1])) sqlite3_result_error_code(context, sqlite3_value_int(args[1]));
}

START_TEST(a_function_chooses_code_and_message)
{
    DEFINE("fail", 2, refuse);
    ENDS("SELECT fail('mine', 275)", "275: mine");
    ENDS("SELECT fail('mine', 0)", "1: mine");
    ENDS("SELECT fail(NULL, 5)", "5: database is locked");
    EQ(sqlite3_exec(db, "SELECT fail(printf('%.3000c', 'x'), 0)", NULL, NULL, NULL), SQLITE_ERROR);
    ck_assert_uint_eq(strlen(sqlite3_errmsg(db)), 3000);
}
END_TEST

START_TEST(reset_and_finalize_restore_the_error)
{
    sqlite3_stmt *stmt;

    RUN(db, "CREATE TABLE t(a NOT NULL)");
    OK((_i ? sqlite3_prepare : sqlite3_prepare_v2)(db, "INSERT INTO t VALUES(?)", -1, &stmt, NULL));
    EQ(sqlite3_step(stmt), _i ? SQLITE_ERROR : SQLITE_CONSTRAINT);
    RETURNS(db, "SELECT 1", "1");
    EQ(sqlite3_reset(stmt), SQLITE_CONSTRAINT);
    ck_assert_str_eq(sqlite3_errmsg(db), "NOT NULL constraint failed: t.a");
    OK(sqlite3_bind_int(stmt, 1, 1));
    EQ(sqlite3_step(stmt), SQLITE_DONE);
    EQ(sqlite3_errcode(db), SQLITE_DONE);
    OK(sqlite3_finalize(stmt));
    OK(sqlite3_errcode(db));
}
END_TEST

/* ---- interrupts --------------------------------------------------------------------------- */

static void interrupt(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count, (void)args;
    sqlite3_interrupt(sqlite3_context_db_handle(context));
    EQ(sqlite3_exec(db, "SELECT 1", NULL, NULL, NULL), SQLITE_INTERRUPT);
}

START_TEST(an_interrupt_lasts_while_a_statement_is_active)
{
    sqlite3_stmt *stmt = prepare(db, "VALUES(1), (2), (3)");

    sqlite3_interrupt(db);
    EQ(sqlite3_step(stmt), SQLITE_ROW);
    sqlite3_interrupt(db);
    RETURNS(db, "SELECT 1", "interrupted");
    EQ(sqlite3_step(stmt), SQLITE_INTERRUPT);
    EQ(sqlite3_finalize(stmt), SQLITE_INTERRUPT);
    DEFINE("interrupt", 0, interrupt);
    RUN(db, "CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
    ENDS("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
         "INSERT INTO t SELECT interrupt() FROM n", "9: interrupted");
    ck_assert(sqlite3_get_autocommit(db));
    RETURNS(db, "SELECT count(*) FROM t", "0");
}
END_TEST

/* ---- opening ------------------------------------------------------------------------------ */

static const char *opening(const char *name, int flags)
{
    static char text[300];
    int code;

    OK(sqlite3_close(other));
    code = sqlite3_open_v2(name, &other, flags, NULL);
    return sqlite3_snprintf(sizeof text, text, "%d: %s", code, sqlite3_errmsg(other));
}

#define OPENS(name, flags, wanted) ck_assert_str_eq(opening(name, flags), wanted)

#define REMOVED(name)                                                                              \
    "the setting " name " has been removed; see \"Upgrading from 0.6.0\" in the changelog "        \
    "(CHANGELOG.md)"

START_TEST(removed_settings_are_refused)
{
    static const char *const uses[][2] = {
        {"PRAGMA compatibility = '0.4.0'", REMOVED("compatibility")},
        {"PRAGMA main.row_order = stable", REMOVED("row_order")},
        {"PRAGMA forget_deleted = 0", REMOVED("forget_deleted")},
        {"SELECT * FROM pragma_compatibility", REMOVED("compatibility")}};

    OPENS("file:a.db?mode=rwc&compatibility=0.5.0", RWC, "1: " REMOVED("compatibility"));
    EQ(access("a.db", F_OK), -1);
    OPENS("file:a.db?row_order=any", RWC, "0: not an error");
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
        EQ(sqlite3_exec(other, uses[i][0], NULL, NULL, NULL), SQLITE_ERROR);
        ck_assert_str_eq(sqlite3_errmsg(other), uses[i][1]);
    }
    ck_assert_int_ne(sqlite3_exec(other, "ATTACH 'file:b.db?row_order=stable' AS b", NULL, NULL,
                                  NULL), SQLITE_OK);
    ck_assert_str_eq(sqlite3_errmsg(other), REMOVED("row_order"));
}
END_TEST

START_TEST(other_digits_of_reals_are_refused)
{
    enum { DBCONFIG_FP_DIGITS = 1023 };
    int digits = 0;

    OPENS("a.db", RWC, "0: not an error");
    EQ(sqlite3_db_config(other, DBCONFIG_FP_DIGITS, 15, &digits), SQLITE_ERROR);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(other), "supports only 17 digits, got 15"));
    EQ(sqlite3_db_config(other, DBCONFIG_FP_DIGITS, 0, &digits), SQLITE_OK);
    EQ(digits, 17);
}
END_TEST

START_TEST(flags_and_uri_parameters_are_checked)
{
    OPENS("a.db", SQLITE_OPEN_CREATE, "21: bad parameter or other API misuse");
    OPENS("a.db", RW, "14: unable to open database file");
    OPENS("file:a.db?mode=rwc", RW, "3: access mode not allowed: rwc");
    OPENS("file:a.db?mode=x", RWC, "1: no such access mode: x");
    OPENS("file:a.db?cache=x", RWC, "1: no such cache mode: x");
    OPENS("file:a.db?vfs=x", RWC, "1: no such vfs: x");
    OPENS("file://host/a.db", RWC, "1: invalid uri authority: host");
    OPENS("file:a.db?vfs=memdb", RWC, "0: not an error");
    RUN(other, "CREATE TABLE t(a)");
    EQ(access("a.db", F_OK), -1);
    OPENS("file:a%2Edb", RWC, "0: not an error");
    RUN(other, "CREATE TABLE t(a)");
    OPENS("file:a.db?immutable=yes", RWC, "0: not an error");
    RETURNS(other, "INSERT INTO t VALUES(1)", "attempt to write a readonly database");
    OK(symlink("a.db", "b.db"));
    OPENS("b.db", RW | SQLITE_OPEN_NOFOLLOW | SQLITE_OPEN_EXRESCODE,
          "1550: unable to open database file");
}
END_TEST

START_TEST(memory_databases_are_shared_by_name)
{
    static const struct { const char *name; int flags; bool is_shared; } cases[] = {
        {"file:m?mode=memory", SQLITE_OPEN_SHAREDCACHE, true}, {"file:m?mode=memory", 0, false},
        {"file:m?mode=memory&cache=private", SQLITE_OPEN_SHAREDCACHE, false},
        {":memory:", SQLITE_OPEN_SHAREDCACHE, false}, {"file:?cache=shared", 0, false},
        {"file:/m?vfs=memdb", 0, true}, {"file:m?vfs=memdb", 0, false}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        OK(sqlite3_close(db));
        OK(sqlite3_close(other));
        OK(sqlite3_open_v2(cases[i].name, &db, RWC | cases[i].flags, NULL));
        OK(sqlite3_open_v2(cases[i].name, &other, RWC | cases[i].flags, NULL));
        RUN(db, "CREATE TABLE t(a)");
        RETURNS(other, "SELECT * FROM t", cases[i].is_shared ? "" : "no such table: t");
    }
}
END_TEST

START_TEST(a_path_is_free_once_its_file_has_gone)
{
    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &db));
    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES('old')");
    OK(_i ? rename("a.db", "b.db") : unlink("a.db"));
    OK(sqlite3_open("a.db", &other));
    RUN(other, "CREATE TABLE t(a); INSERT INTO t VALUES('new')");
    RETURNS(db, "SELECT * FROM t", "old");
    ENDS("DELETE FROM t", "1032: attempt to write a readonly database");
    OK(sqlite3_close(db));
    RETURNS(other, "INSERT INTO t VALUES('newer'); SELECT * FROM t", "new;newer");
    OK(sqlite3_open("b.db", &db));
    RETURNS(db, "SELECT * FROM t", _i ? "old" : "no such table: t");
}
END_TEST

START_TEST(deserializing_keeps_the_rest_of_the_connection)
{
    sqlite3_stmt *stmt;
    sqlite3_int64 size;
    unsigned char *image;

    OK(sqlite3_open(":memory:", &other));
    RUN(other, "ATTACH ':memory:' AS a; CREATE TABLE a.t(a); INSERT INTO t VALUES('image')");
    image = sqlite3_serialize(other, "A", &size, 0);
    DEFINE("fail", 2, refuse);
    RUN(db, "PRAGMA foreign_keys = ON; ATTACH ':memory:' AS x; CREATE TABLE t(a);"
            "CREATE TEMP TABLE m(a); INSERT INTO m VALUES(1)");
    stmt = prepare(db, "SELECT ? || a FROM main.t");
    OK(sqlite3_bind_text(stmt, 1, "an ", -1, SQLITE_STATIC));
    OK(sqlite3_deserialize(db, "x", image, size, size, SQLITE_DESERIALIZE_READONLY));
    OK(sqlite3_deserialize(db, "main", image, size, size, 0));
    EQ(sqlite3_deserialize(db, "temp", image, size, size, 0), SQLITE_ERROR);
    EQ(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), "an image");
    OK(sqlite3_finalize(stmt));
    RETURNS(db, "SELECT *, fail(NULL, 0) FROM m, x.t, pragma_foreign_keys", "1|image|1|NULL");
    RETURNS(db, "DELETE FROM x.t", "attempt to write a readonly database");
    OK(sqlite3_close(db));
    db = NULL;
    sqlite3_free(image);
}
END_TEST

START_TEST(an_image_has_the_writes_of_an_open_blob_handle)
{
    sqlite3_blob *blob;
    sqlite3_int64 size;
    unsigned char *image;

    RUN(db, "CREATE TABLE t(a); INSERT INTO t VALUES(zeroblob(50000))");
    OK(sqlite3_blob_open(db, "main", "t", "a", 1, 1, &blob));
    OK(sqlite3_blob_write(blob, "AB", 2, 0));
    image = sqlite3_serialize(db, "main", &size, 0);
    OK(sqlite3_blob_close(blob));
    OK(sqlite3_open(":memory:", &other));
    OK(sqlite3_deserialize(other, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE));
    RETURNS(other, "SELECT hex(substr(a, 1, 3)) FROM t", "414200");
}
END_TEST

/* ---- values ------------------------------------------------------------------------------- */

static void wrap(sqlite3_context *context, int count, sqlite3_value **args)
{
    if (count) sqlite3_result_value(context, args[0]);
    else sqlite3_result_pointer(context, (void *)"returned", "word", destroy);
    if (count > 1) sqlite3_result_subtype(context, (unsigned)sqlite3_value_int(args[1]));
}

static void inspect(sqlite3_context *context, int count, sqlite3_value **args)
{
    ck_assert(count == 1 && !sqlite3_value_pointer(args[0], "other"));
    sqlite3_result_text(context, sqlite3_mprintf("%s/%u/%d", sqlite3_value_pointer(args[0], "word"),
                                                 sqlite3_value_subtype(args[0]),
                                                 sqlite3_value_frombind(args[0])),
                        -1, sqlite3_free);
}

START_TEST(pointers_and_subtypes_reach_functions)
{
    sqlite3_stmt *stmt;

    DEFINE("wrap", -1, wrap);
    DEFINE("inspect", 1, inspect);
    RETURNS(db, "SELECT inspect(wrap()), typeof(wrap()), inspect(wrap(5, 300)), inspect(json(1))",
            "returned/112/0|null|/44/0|/74/0");
    EQ(destroyed, 2);
    RETURNS(db, "SELECT json_array(wrap('[1]', 74), wrap('[1]', 1))", "[[1],\"[1]\"]");
    RETURNS(db, "SELECT 1 IN pragma_user_version(), 0 IN pragma_user_version()", "0|1");
    RETURNS(db, "CREATE TABLE t AS SELECT wrap() AS a; SELECT inspect(a) FROM t", "/0/0");
    stmt = prepare(db, "SELECT inspect(?1), ?1");
    destroyed = 0;
    OK(sqlite3_bind_pointer(stmt, 1, (void *)"bound", "word", destroy));
    EQ(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), "bound/112/1");
    ck_assert_str_eq(sqlite3_value_pointer(sqlite3_column_value(stmt, 1), "word"), "bound");
    OK(sqlite3_reset(stmt) + destroyed);
    OK(sqlite3_finalize(stmt));
    EQ(destroyed, 1);
}
END_TEST

START_TEST(a_bound_value_is_destroyed_when_it_is_replaced)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT ?");

    OK(sqlite3_bind_text(stmt, 1, NULL, 0, destroy));
    OK(sqlite3_bind_blob(stmt, 1, "a", 1, destroy) + destroyed);
    EQ(sqlite3_bind_text(stmt, 2, "b", 1, destroy), SQLITE_RANGE);
    EQ(destroyed, 1);
    OK(sqlite3_bind_text(stmt, 1, "c", 1, destroy));
    EQ(destroyed, 2);
    OK(sqlite3_clear_bindings(stmt));
    EQ(destroyed, 3);
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_numbered_parameter_has_a_name)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT ?3, '?1', :a, ? /* ?2 */");

    ck_assert_str_eq(sqlite3_bind_parameter_name(stmt, 3), "?3");
    ck_assert(!sqlite3_bind_parameter_name(stmt, 1) && !sqlite3_bind_parameter_name(stmt, 5));
    EQ(sqlite3_bind_parameter_index(stmt, "?3"), 3);
    EQ(sqlite3_bind_parameter_index(stmt, "?2"), 0);
    OK(sqlite3_finalize(stmt));
}
END_TEST

static void remember(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count, (void)args;
    sqlite3_result_int(context, sqlite3_get_auxdata(context, 0) != NULL);
    if (!sqlite3_get_auxdata(context, 0)) sqlite3_set_auxdata(context, 0, &destroyed, destroy);
}

START_TEST(auxiliary_data_is_kept_for_a_constant)
{
    DEFINE("remember", 2, remember);
    RETURNS(db, "CREATE TABLE t(a); INSERT INTO t VALUES(1), (2), (3);"
                "SELECT remember('x', a), remember(a, a) FROM t", "0|0;1|0;1|0");
    EQ(destroyed, 4);
}
END_TEST

/* ---- queries of state --------------------------------------------------------------------- */

static const char *metadata(const char *table, const char *column)
{
    static char text[100];
    const char *type, *collation;
    int not_null, key, counts;

    if (sqlite3_table_column_metadata(db, NULL, table, column, &type, &collation, &not_null, &key,
                                      &counts) != SQLITE_OK)
        return sqlite3_errmsg(db);
    return sqlite3_snprintf(sizeof text, text, "%s %s %d%d%d", type, collation, not_null, key,
                            counts);
}

START_TEST(column_metadata_comes_from_the_schema)
{
    RUN(db, "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, b Text COLLATE nocase NOT NULL);"
            "CREATE TABLE w(autoincrement_ PRIMARY KEY) WITHOUT ROWID; CREATE TABLE r(a);"
            "CREATE VIEW v AS SELECT * FROM r");
    ck_assert_str_eq(metadata("a", "oid"), "INTEGER BINARY 011");
    ck_assert_str_eq(metadata("A", "B") + 1 + 3, " nocase 100");
    ck_assert_str_eq(metadata("w", "autoincrement_"), " BINARY 110");
    ck_assert_str_eq(metadata("r", "rowid"), "INTEGER BINARY 010");
    ck_assert_str_eq(metadata("w", "rowid"), "no such table column: w.rowid");
    ck_assert_str_eq(metadata("v", "a"), "no such table column: v.a");
    ck_assert_str_eq(metadata("sqlite_master", "rootpage") + 3, " BINARY 000");
}
END_TEST

static int config(int what, int on)
{
    int state = -1;

    OK(sqlite3_db_config(db, what, on, &state));
    return state;
}

START_TEST(db_config_switches_features)
{
    enum { TRIGGERS = 1003, DEFENSIVE = 1010, DQS_DML = 1013, VIEWS = 1015, TRUSTED = 1017 };

    DEFINE("wrap", -1, wrap);
    RUN(db, "CREATE TABLE t(a CHECK(a <> \"text\")); CREATE VIEW v AS SELECT wrap(1);"
            "CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT RAISE(FAIL, 'fired'); END");
    EQ(config(TRIGGERS, 0) + config(DQS_DML, 0) + config(TRUSTED, 0), 0);
    RETURNS(db, "INSERT INTO t VALUES(1); SELECT \"b\" FROM t", "no such column: b");
    RETURNS(db, "SELECT * FROM v", "unsafe use of wrap()");
    EQ(config(VIEWS, -1) + config(VIEWS, 0) + config(TRUSTED, 1), 2);
    RETURNS(db, "SELECT * FROM v", "access to view \"v\" prohibited");
    EQ(config(DEFENSIVE, 1) + config(TRIGGERS, 1), 2);
    RETURNS(db, "PRAGMA writable_schema = ON; DELETE FROM sqlite_master",
            "table sqlite_master may not be modified");
    RETURNS(db, "INSERT INTO t VALUES(1)", "fired");
}
END_TEST

START_TEST(transaction_state_and_deferred_keys_are_reported)
{
    enum { DEFERRED_FKS = 10 };
    int now, most;

    RUN(db, "ATTACH ':memory:' AS x; PRAGMA foreign_keys = ON; CREATE TABLE p(a PRIMARY KEY);"
            "CREATE TABLE c(a REFERENCES p DEFERRABLE INITIALLY DEFERRED); BEGIN");
    EQ(sqlite3_txn_state(db, NULL) + sqlite3_txn_state(db, "x"), 0);
    EQ(sqlite3_txn_state(db, "y"), -1);
    RUN(db, "INSERT INTO c VALUES(1); SAVEPOINT s; INSERT INTO p VALUES(1)");
    EQ(sqlite3_txn_state(db, "MAIN"), 2);
    OK(sqlite3_db_status(db, DEFERRED_FKS, &now, &most, 0) + now);
    RUN(db, "ROLLBACK TO s");
    OK(sqlite3_db_status(db, DEFERRED_FKS, &now, &most, 0));
    EQ(now, 1);
    EQ(sqlite3_db_status(db, 99, &now, &most, 0), SQLITE_ERROR);
}
END_TEST

START_TEST(names_and_parameters_reach_sqlites_limits)
{
    char *name = sqlite3_mprintf("x%.400c\n", 0xe9);
    char *script = sqlite3_mprintf(
        "CREATE TABLE \"%w\"(a UNIQUE, b UNIQUE); CREATE TABLE \"%w2\"(a UNIQUE);"
        "CREATE INDEX \"%w3\" ON \"%w\"(b, a); INSERT INTO \"%w\" VALUES(1, 2);"
        "PRAGMA integrity_check(%Q); SELECT count(DISTINCT name), ?250000 FROM sqlite_master",
        name, name, name, name, name, name);

    RETURNS(db, script, "ok;6|NULL");
    RETURNS(db, "SELECT ?250000, ?", "too many SQL variables");
    sqlite3_free(script);
    sqlite3_free(name);
}
END_TEST

/* ---- text --------------------------------------------------------------------------------- */

#define PRINTS(wanted, ...)                                                                        \
    ck_assert_str_eq(sqlite3_snprintf(sizeof text, text, __VA_ARGS__), wanted)

START_TEST(printf_has_sqlites_forms)
{
    char text[200];
    int count = 0;

    PRINTS("-1,234,567|00,012|0x00ff|0|1st 12th|+7", "%,d|%,05d|%#04x|%.0d|%r %r|%+i", -1234567, 12,
           255, 0, 1, 12, 7);
    PRINTS("1.0|1.0e+20|3|0.13|1e-05|100000|1.50E+00|-001.5",
           "%!.15g|%!g|%.0f|%.2f|%g|%g|%.2E|%06.1f", 1.0, 1e20, 2.5, 0.125, 1e-5, 1e5, 1.5, -1.5);
    PRINTS("0.10000000000000000000|10.0|0.00|1.00000", "%.20f|%.1f|%.2f|%#g", 0.1, 9.96, 1e-9, 1.0);
    PRINTS("Inf| -Inf|NaN", "%f|%5g|%e", INFINITY, -INFINITY, NAN);
    PRINTS("  x|\xe2\x82\xac\xe2\x82\xac| \xc3\xa9|ab", "%3c|%.2c|%!2.1s|a%nb%y", 'x', 0x20ac,
           "\xc3\xa9z", &count);
    EQ(count, 16);
    OK(sqlite3_strlike("%a\xc3\xa9%_", "xA%\xc3\xa9", 0xe9));
    ck_assert(sqlite3_strlike("%a%a%a%a%a%a%a%a%a%a%a%a%b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", 0));
    sqlite3_randomness(4, NULL);
}
END_TEST

/* ---- the WAL hook and the flags of prepare ------------------------------------------------- */

static int log_commit(void *log, sqlite3 *on, const char *schema, int pages)
{
    ck_assert_int_gt(pages, 0);
    sqlite3_str_appendf(log, "%s ", schema);
    OK(sqlite3_wal_checkpoint(on, schema));
    return strcmp(schema, "main") == 0 ? SQLITE_OK : SQLITE_FULL;
}

START_TEST(the_wal_hook_follows_commits_to_files)
{
    sqlite3_str *log = sqlite3_str_new(NULL);

    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &db));
    ENDS("ATTACH 'b.db' AS b; PRAGMA journal_mode = wal", "0: not an error");
    ck_assert_ptr_null(sqlite3_wal_hook(db, log_commit, log));
    ENDS("CREATE TABLE t(a); CREATE TEMP TABLE u(a); SELECT * FROM t; BEGIN IMMEDIATE; COMMIT;"
         "BEGIN; INSERT INTO t VALUES(1); ROLLBACK;"
         "SAVEPOINT s; INSERT INTO t VALUES(1); INSERT INTO t VALUES(2); RELEASE s",
         "0: not an error");
    ENDS("CREATE TABLE b.v(a)", "13: database or disk is full");
    ENDS("SELECT * FROM v", "0: not an error");
    ck_assert_str_eq(sqlite3_str_value(log), "main main b ");
    ck_assert_ptr_eq(sqlite3_wal_hook(db, log_commit, NULL), log);
    sqlite3_free(sqlite3_str_finish(log));
}
END_TEST

static int prepare_without_vtabs(const char *text)
{
    enum { NO_VTAB = 4 };
    sqlite3_stmt *stmt;
    const int code = sqlite3_prepare_v3(db, text, -1, NO_VTAB, &stmt, NULL);

    EQ(stmt != NULL, code == SQLITE_OK);
    OK(sqlite3_finalize(stmt));
    return code;
}

START_TEST(a_statement_can_be_denied_virtual_tables)
{
    ENDS("CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(a); CREATE TEMP TABLE u(a);"
         "CREATE VIEW plain AS SELECT * FROM t; CREATE VIEW v AS SELECT * FROM f;"
         "CREATE TRIGGER g AFTER DELETE ON t BEGIN DELETE FROM f; END; SELECT * FROM v",
         "0: not an error");
    OK(prepare_without_vtabs("WITH c AS (SELECT * FROM PLAIN) SELECT 1 FROM c, u, sqlite_schema"));
    OK(prepare_without_vtabs("INSERT INTO MAIN.t SELECT count(*) FROM TEMP.u"));
    OK(prepare_without_vtabs("CREATE TABLE w(a CHECK (a > 0), b AS (a) UNIQUE)"));
    EQ(prepare_without_vtabs("SELECT count(*) FROM f"), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "no such table: f");
    EQ(prepare_without_vtabs("SELECT * FROM v"), SQLITE_ERROR);
    EQ(prepare_without_vtabs("DELETE FROM t"), SQLITE_ERROR);
    EQ(prepare_without_vtabs("SELECT * FROM json_each('[]')"), SQLITE_ERROR);
}
END_TEST

START_TEST(virtual_tables_stay_denied_after_a_schema_change)
{
    enum { NO_VTAB = 4 };
    sqlite3_stmt *stmt;
    sqlite3 *peer;

    OK(sqlite3_close(db));
    OK(sqlite3_open("a.db", &db));
    OK(sqlite3_open("a.db", &peer));
    ENDS("CREATE TABLE t(a); BEGIN", "0: not an error");
    OK(sqlite3_prepare_v3(db, "INSERT INTO t VALUES(1)", -1, NO_VTAB, &stmt, NULL));
    OK(sqlite3_exec(peer, "INSERT INTO t VALUES(2)", NULL, NULL, NULL));
    EQ(sqlite3_step(stmt), SQLITE_DONE);
    ENDS("COMMIT", "0: not an error");
    OK(sqlite3_exec(peer, "DROP TABLE t; CREATE VIRTUAL TABLE t USING fts5(a)", NULL, NULL, NULL));
    EQ(sqlite3_step(stmt), SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "no such table: t");
    ENDS("DROP TABLE t; CREATE TABLE t(a)", "0: not an error");
    EQ(sqlite3_step(stmt), SQLITE_DONE);
    OK(sqlite3_finalize(stmt));
    OK(sqlite3_close(peer));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_contract");
    TCase *cases = tcase_create("sqlite3_contract");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, constraints_have_their_extended_codes);
    tcase_add_test(cases, a_function_chooses_code_and_message);
    tcase_add_loop_test(cases, reset_and_finalize_restore_the_error, 0, 2);
    tcase_add_test(cases, an_interrupt_lasts_while_a_statement_is_active);
    tcase_add_test(cases, removed_settings_are_refused);
    tcase_add_test(cases, other_digits_of_reals_are_refused);
    tcase_add_test(cases, flags_and_uri_parameters_are_checked);
    tcase_add_test(cases, memory_databases_are_shared_by_name);
    tcase_add_loop_test(cases, a_path_is_free_once_its_file_has_gone, 0, 2);
    tcase_add_test(cases, deserializing_keeps_the_rest_of_the_connection);
    tcase_add_test(cases, an_image_has_the_writes_of_an_open_blob_handle);
    tcase_add_test(cases, pointers_and_subtypes_reach_functions);
    tcase_add_test(cases, a_bound_value_is_destroyed_when_it_is_replaced);
    tcase_add_test(cases, a_numbered_parameter_has_a_name);
    tcase_add_test(cases, auxiliary_data_is_kept_for_a_constant);
    tcase_add_test(cases, column_metadata_comes_from_the_schema);
    tcase_add_test(cases, db_config_switches_features);
    tcase_add_test(cases, transaction_state_and_deferred_keys_are_reported);
    tcase_add_test(cases, names_and_parameters_reach_sqlites_limits);
    tcase_add_test(cases, printf_has_sqlites_forms);
    tcase_add_test(cases, the_wal_hook_follows_commits_to_files);
    tcase_add_test(cases, a_statement_can_be_denied_virtual_tables);
    tcase_add_test(cases, virtual_tables_stay_denied_after_a_schema_change);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
