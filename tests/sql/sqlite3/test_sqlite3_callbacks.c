/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_callbacks.c: libsdb-sqlite3 and a program's own state. The library's internal
 * statements ignore its temporary objects, authorizer, hooks and functions, and stored SQL cannot
 * call a SQLITE_DIRECTONLY function.
 */
#include "tests/sql/sqlite3/shim_fixture.h"

enum { DENY = 1, IGNORE = 2, TRANSACTION = 22, SAVEPOINT = 32, CONFIG_FOREIGN_KEYS = 1002 };

static sqlite3 *db, *other;
static int calls; /* of all the callbacks below */

static void setup(void)
{
    calls = 0;
    OK(sqlite3_open(":memory:", &db));
    OK(sqlite3_open(":memory:", &other));
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    OK(sqlite3_close(other));
}

static void return_seven(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    (void)values;
    calls++;
    sqlite3_result_int(context, 7);
}

static void define(sqlite3 *on, const char *name, int flags)
{
    OK(sqlite3_create_function(on, name, -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC | flags, NULL,
                               return_seven, NULL, NULL));
}

/* With a context, answers *context about transactions and allows the rest. Without, denies all. */
static int authorize(void *context, int action, const char *a, const char *b, const char *c,
                     const char *d)
{
    (void)a;
    (void)b;
    (void)c;
    (void)d;
    calls++;
    if (!context) return DENY;
    return action == TRANSACTION || action == SAVEPOINT ? *(int *)context : SQLITE_OK;
}

static int veto(void *context)
{
    (void)context;
    return ++calls;
}

static int trace(unsigned event, void *context, void *a, void *b)
{
    (void)event;
    (void)a;
    (void)b;
    return veto(context);
}

static void row_changed(void *context, int action, const char *schema, const char *table,
                        sqlite3_int64 row)
{
    (void)action;
    (void)schema;
    (void)table;
    (void)row;
    (void)veto(context);
}

/* Installs or removes callbacks that refuse everything. Overridden functions stay. */
static void obstruct(sqlite3 *on, bool enable)
{
    static const char *const names[] = {"instr", "like", "setting", "count", "coalesce"};

    for (size_t i = 0; enable && i < sizeof names / sizeof *names; i++) define(on, names[i], 0);
    OK(sqlite3_set_authorizer(on, enable ? authorize : NULL, NULL));
    OK(sqlite3_trace_v2(on, SQLITE_TRACE_STMT | SQLITE_TRACE_PROFILE, enable ? trace : NULL, NULL));
    sqlite3_progress_handler(on, 1, enable ? veto : NULL, NULL);
    (void)sqlite3_commit_hook(on, enable ? veto : NULL, NULL);
    (void)sqlite3_update_hook(on, enable ? row_changed : NULL, NULL);
}

/* ---- internal statements ------------------------------------------------------------------ */

static const char source_schema[] =
    "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a NOT NULL); CREATE INDEX i ON t(a);"
    "INSERT INTO t VALUES(4, 'main'); CREATE VIEW v AS SELECT a FROM t; PRAGMA user_version = 3;"
    "CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM t; END";

static void assert_copied(void)
{
    RETURNS(other, "SELECT * FROM main.t; SELECT * FROM main.v; PRAGMA user_version;"
            "SELECT * FROM main.sqlite_sequence", "4|main;main;3;t|4");
    RETURNS(other, "SELECT name FROM main.sqlite_schema ORDER BY 1", "g;i;sqlite_sequence;t;v");
}

START_TEST(backup_ignores_temporary_and_attached_objects)
{
    static const char shadows[] =
        "CREATE TEMP TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a); CREATE TEMP TABLE v(a);"
        "INSERT INTO temp.t VALUES(9, 'temp'); ATTACH '' AS aux; CREATE TABLE aux.t(a);"
        "CREATE TABLE aux.s(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO s VALUES(8)";

    RUN(db, source_schema);
    RUN(db, shadows);
    RUN(other, shadows);
    RUN(other, "CREATE TABLE main.t(old); CREATE TABLE main.v(old);"
        "CREATE TEMP TRIGGER spy BEFORE INSERT ON main.t BEGIN SELECT raise(IGNORE); END");
    ck_assert_int_eq(back_up(db, other), SQLITE_DONE);
    assert_copied();
    RETURNS(other, "SELECT * FROM temp.t; SELECT * FROM temp.sqlite_sequence;"
            "SELECT * FROM aux.sqlite_sequence; SELECT * FROM aux.t", "9|temp;t|9;s|8");
    RETURNS(other, "SELECT name FROM temp.sqlite_schema ORDER BY 1", "spy;sqlite_sequence;t;v");
}
END_TEST

START_TEST(backup_calls_no_callback_and_counts_no_change)
{
    RUN(db, source_schema);
    RUN(other, "CREATE TABLE old(a); INSERT INTO old(rowid) VALUES(55); PRAGMA count_changes = 1");
    obstruct(db, true);
    obstruct(other, true);
    ck_assert_int_eq(back_up(db, other), SQLITE_DONE);
    ck_assert_int_eq(calls, 0);
    ck_assert(sqlite3_get_autocommit(db) && sqlite3_get_autocommit(other));
    RETURNS(db, "SELECT 1", "not authorized");
    obstruct(other, false);
    assert_copied();
    RETURNS(other, "SELECT last_insert_rowid(), changes(), total_changes()", "55|1|1");
}
END_TEST

START_TEST(backup_keeps_rowids_and_rows_that_break_a_check)
{
    define(db, "only_here", 0);
    RUN(db, "CREATE TABLE t(rowid CHECK(rowid > 0), b, c AS (only_here(b)));"
        "CREATE INDEX i ON t(only_here(b)); PRAGMA ignore_check_constraints = 1;"
        "INSERT INTO t(oid, rowid, b) VALUES(40, -1, ''), (50, 1, x''), (60, 2, NULL)");
    ck_assert_int_eq(back_up(db, other), SQLITE_DONE);
    define(other, "only_here", 0);
    RETURNS(other, "SELECT oid, rowid, quote(b), c FROM t", "40|-1|''|7;50|1|X''|7;60|2|NULL|7");
}
END_TEST

START_TEST(failed_backup_reports_its_cause_and_changes_nothing)
{
    RUN(db, "CREATE TABLE t AS SELECT randomblob(2000) FROM generate_series(1, 500)");
    RETURNS(other, "CREATE TABLE old AS SELECT 1; PRAGMA max_page_count = 50", "50");
    ck_assert_int_eq(back_up(db, other), SQLITE_FULL);
    ck_assert_int_eq(sqlite3_errcode(other), SQLITE_FULL);
    RETURNS(other, "INSERT INTO old VALUES(2); SELECT * FROM old", "1;2");
}
END_TEST

START_TEST(metadata_and_settings_call_no_callback)
{
    int not_null, key, counts, enabled;

    RUN(db, source_schema);
    RUN(db, "CREATE TEMP TABLE t(id, a); CREATE TEMP TABLE pragma_table_info(x)");
    obstruct(db, true);
    OK(sqlite3_table_column_metadata(db, "main", "t", "id", NULL, NULL, &not_null, &key, &counts));
    ck_assert(!not_null && key && counts);
    OK(sqlite3_table_column_metadata(db, "main", "t", "a", NULL, NULL, &not_null, &key, &counts));
    ck_assert(not_null && !key && !counts);
    OK(sqlite3_db_config(db, CONFIG_FOREIGN_KEYS, 1, &enabled));
    ck_assert_int_eq(enabled, 1);
    OK(sqlite3_wal_checkpoint(db, NULL));
    ck_assert_int_eq(calls, 0);
}
END_TEST

/* ---- deferred BEGIN ----------------------------------------------------------------------- */

START_TEST(a_later_authorizer_cannot_undo_begin)
{
    static const char *const openers[] = {"BEGIN", "SAVEPOINT a", "BEGIN; SAVEPOINT a /* open"};
    int verdict = _i % 2 ? IGNORE : DENY;

    RUN(db, "CREATE TABLE t(a)");
    RUN(db, openers[_i / 2]);
    RUN(db, "SAVEPOINT b");
    OK(sqlite3_set_authorizer(db, authorize, &verdict));
    RUN(db, "INSERT INTO t VALUES(1); INSERT INTO t VALUES(2)");
    OK(sqlite3_set_authorizer(db, NULL, NULL));
    RETURNS(db, "ROLLBACK TO b; ROLLBACK; SELECT count(*) FROM t", "0");
}
END_TEST

START_TEST(the_authorizer_decides_on_begin_and_commit_when_they_run)
{
    sqlite3_stmt *begin = prepare(db, "BEGIN"), *commit = prepare(db, "COMMIT");
    int verdict = _i ? IGNORE : DENY;

    OK(sqlite3_set_authorizer(db, authorize, &verdict));
    ck_assert_int_eq(sqlite3_step(begin), _i ? SQLITE_DONE : SQLITE_AUTH);
    RETURNS(db, "SAVEPOINT a", _i ? "" : "not authorized");
    ck_assert(sqlite3_get_autocommit(db));
    OK(sqlite3_set_authorizer(db, NULL, NULL));
    ck_assert_int_eq(sqlite3_step(begin), SQLITE_DONE);
    OK(sqlite3_set_authorizer(db, authorize, &verdict));
    ck_assert_int_eq(sqlite3_step(commit), _i ? SQLITE_DONE : SQLITE_AUTH);
    ck_assert(!sqlite3_get_autocommit(db));
    (void)sqlite3_finalize(begin);
    (void)sqlite3_finalize(commit);
}
END_TEST

/* ---- SQLITE_DIRECTONLY -------------------------------------------------------------------- */

/* In `schema`, %s is the database. `use` makes it call f(). */
static const struct {
    const char *schema, *use;
    bool checked_on_create;
} stored[] = {
    {"CREATE VIEW %s.v AS SELECT f(1)", "SELECT * FROM v", false},
    {"CREATE VIEW %s.v AS WITH w AS (SELECT (SELECT f(1))) SELECT * FROM w;"
     "CREATE TEMP VIEW outer_view AS SELECT * FROM v", "SELECT * FROM outer_view", false},
    {"CREATE TABLE t(a); CREATE TRIGGER %s.g AFTER INSERT ON t BEGIN SELECT f(1); END",
     "INSERT INTO t VALUES(1)", false},
    {"CREATE TABLE t(a); CREATE TRIGGER %s.g AFTER INSERT ON t WHEN f(1) BEGIN SELECT 1; END",
     "INSERT INTO t VALUES(1)", false},
    {"CREATE TABLE t(a); CREATE TABLE u AS SELECT 1 AS b;"
     "CREATE TRIGGER %s.g AFTER INSERT ON t BEGIN UPDATE u SET b = f(b); END",
     "INSERT INTO t VALUES(1)", false},
    {"CREATE TABLE %s.t(a DEFAULT (f(1)))", "INSERT INTO t DEFAULT VALUES", false},
    {"PRAGMA foreign_keys = 1; CREATE TABLE %s.p(k PRIMARY KEY); INSERT INTO p VALUES(1), (7);"
     "CREATE TABLE %s.t(a DEFAULT (f(1)) REFERENCES p ON DELETE SET DEFAULT);"
     "INSERT INTO t VALUES(1)", "DELETE FROM p WHERE k = 1", false},
    {"CREATE TABLE %s.t(a CHECK(f(a)))", "INSERT INTO t VALUES(1)", true},
    {"CREATE TABLE %s.t(a, b AS (f(a)))", "INSERT INTO t VALUES(1)", true},
    {"CREATE TABLE %s.t(a); CREATE INDEX i ON t(f(a))", "INSERT INTO t VALUES(1)", true},
    {"CREATE TABLE %s.t(a); CREATE INDEX i ON t(a) WHERE f(a)", "INSERT INTO t VALUES(1)", true},
    {"CREATE TABLE %s.t(a); ALTER TABLE t ADD b CHECK(f(a))", "INSERT INTO t VALUES(1, 1)", true},
};

static const char *create_stored(sqlite3 *on, int number, const char *database)
{
    char text[400];

    return query(on, sqlite3_snprintf(sizeof text, text, stored[number].schema, database,
                                      database));
}

START_TEST(stored_sql_cannot_call_a_direct_only_function)
{
    define(db, "f", 0);
    ck_assert_str_eq(create_stored(db, _i, "main"), "");
    define(db, "f", SQLITE_DIRECTONLY);
    define(other, "f", SQLITE_DIRECTONLY);
    calls = 0;
    RETURNS(db, stored[_i].use, "unsafe use of f()");
    ck_assert_str_eq(create_stored(other, _i, "main"),
                     stored[_i].checked_on_create ? "unsafe use of f()" : "");
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(temporary_objects_can_call_a_direct_only_function)
{
    define(db, "f", SQLITE_DIRECTONLY);
    ck_assert_str_eq(create_stored(db, _i, "temp"), "");
    OK(sqlite3_exec(db, stored[_i].use, NULL, NULL, NULL));
    ck_assert_int_gt(calls, 0);
}
END_TEST

START_TEST(the_pragma_and_the_option_trusted_schema_are_one_setting)
{
    enum { DBCONFIG_TRUSTED_SCHEMA = 1017 };
    int is_trusted = 1;

    define(db, "f", 0);
    ck_assert_str_eq(create_stored(db, _i, "main"), "");
    RUN(db, "PRAGMA trusted_schema = OFF");
    OK(sqlite3_db_config(db, DBCONFIG_TRUSTED_SCHEMA, -1, &is_trusted));
    ck_assert_int_eq(is_trusted, 0);
    calls = 0;
    RETURNS(db, stored[_i].use, "unsafe use of f()");
    ck_assert_int_eq(calls, 0);
    OK(sqlite3_db_config(db, DBCONFIG_TRUSTED_SCHEMA, 1, NULL));
    RETURNS(db, "PRAGMA trusted_schema", "1");
    OK(sqlite3_exec(db, stored[_i].use, NULL, NULL, NULL));
}
END_TEST

START_TEST(a_backup_does_not_run_untrusted_definitions)
{
    sqlite3_backup *backup;

    define(db, "f", 0);
    RUN(db, "CREATE TABLE t(a); CREATE INDEX i ON t(f(a)); INSERT INTO t VALUES(1);"
            "PRAGMA trusted_schema = OFF");
    calls = 0;
    backup = sqlite3_backup_init(other, "main", db, "main");
    (void)sqlite3_backup_step(backup, -1);
    ck_assert_int_eq(sqlite3_backup_finish(backup), SQLITE_ERROR);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(other), "unsafe use of f()"));
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(direct_calls_and_schema_changes_are_allowed)
{
    define(db, "f", 0);
    RUN(db, "CREATE TABLE u AS SELECT 1 AS a; CREATE INDEX i ON u(f(a))");
    define(db, "f", SQLITE_DIRECTONLY);
    RETURNS(db, "SELECT a FROM u WHERE f(a) = 7; DROP INDEX i; DROP TABLE u", "1");
    RUN(db, "CREATE TABLE t AS SELECT f(1) AS a; CREATE VIEW v AS SELECT f(a) FROM t;"
        "CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT f(old.a); END");
    RUN(db, "ALTER TABLE t RENAME a TO b; ALTER TABLE t RENAME TO u");
    RETURNS(db, "UPDATE u SET b = b + f(b) RETURNING b, f(b); DROP VIEW v", "14|7");
}
END_TEST

/* ---- sqlite3_clear_bindings --------------------------------------------------------------- */

START_TEST(bindings_of_a_running_statement_are_cleared_when_it_ends)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT ?1 FROM generate_series(1, 2)");

    OK(sqlite3_bind_text(stmt, 1, "old", -1, SQLITE_STATIC));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    OK(sqlite3_clear_bindings(stmt));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(stmt, 0), "old");
    ck_assert_int_eq(_i ? sqlite3_reset(stmt) : sqlite3_step(stmt), _i ? SQLITE_OK : SQLITE_DONE);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_int_eq(sqlite3_column_type(stmt, 0), SQLITE_NULL);
    OK(sqlite3_clear_bindings(stmt));
    OK(sqlite3_reset(stmt));
    OK(sqlite3_bind_int(stmt, 1, 5)); /* a later value is not cleared */
    OK(sqlite3_reset(stmt));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_int_eq(sqlite3_column_int(stmt, 0), 5);
    OK(sqlite3_finalize(stmt));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_callbacks");
    TCase *cases = tcase_create("sqlite3_callbacks");
    const int kinds = sizeof stored / sizeof *stored;

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, backup_ignores_temporary_and_attached_objects);
    tcase_add_test(cases, backup_calls_no_callback_and_counts_no_change);
    tcase_add_test(cases, backup_keeps_rowids_and_rows_that_break_a_check);
    tcase_add_test(cases, failed_backup_reports_its_cause_and_changes_nothing);
    tcase_add_test(cases, metadata_and_settings_call_no_callback);
    tcase_add_loop_test(cases, a_later_authorizer_cannot_undo_begin, 0, 6);
    tcase_add_loop_test(cases, the_authorizer_decides_on_begin_and_commit_when_they_run, 0, 2);
    tcase_add_loop_test(cases, stored_sql_cannot_call_a_direct_only_function, 0, kinds);
    tcase_add_loop_test(cases, temporary_objects_can_call_a_direct_only_function, 0, kinds);
    tcase_add_loop_test(cases, the_pragma_and_the_option_trusted_schema_are_one_setting, 0, kinds);
    tcase_add_test(cases, a_backup_does_not_run_untrusted_definitions);
    tcase_add_test(cases, direct_calls_and_schema_changes_are_allowed);
    tcase_add_loop_test(cases, bindings_of_a_running_statement_are_cleared_when_it_ends, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
