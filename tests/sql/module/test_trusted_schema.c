/* SPDX-License-Identifier: Apache-2.0 */
/* test_trusted_schema.c: what stored SQL may use, and the pragmas that are set for safety. */
#include <sdb/connection.h>
#include <sdb/hook.h>
#include <sdb/module.h>
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define DISTRUST() DO("PRAGMA trusted_schema = OFF")

static int calls, warnings;
static char last_warning[1024];

static void count_warning(void *context, const char *message)
{
    (void)context;
    warnings++;
    (void)snprintf(last_warning, sizeof last_warning, "%s", message);
}

static sdb_status return_seven(sdb_call *call)
{
    calls++;
    sdb_give_int(call, 7);
    return SDB_OK;
}

static sdb_status name_column(sdb_call *call)
{
    calls++;
    sdb_give_text(call, "a", 1);
    return SDB_OK;
}

static sdb_status no_rows(sdb_call *call)
{
    (void)call;
    calls++;
    return SDB_END;
}

/* Defines the scalar function f, the aggregate agg and the table function rows_of. */
static void define(unsigned flags)
{
    const size_t size = sizeof(sdb_function);

    OK(sdb_sql_define(sql, &(sdb_function){size, "f", 1, flags, .each = return_seven}));
    OK(sdb_sql_define(sql, &(sdb_function){size, "agg", 1, flags, .step = return_seven,
                                           .finish = return_seven}));
    OK(sdb_sql_define(sql, &(sdb_function){size, "rows_of", 1, flags, .rows = no_rows,
                                           .head = name_column}));
    calls = warnings = 0;
}

static void setup(void)
{
    open_memory();
    sdb_sql_on_warning(sql, count_warning, NULL);
    define(SDB_FUNCTION_PURE);
}

/* ---- functions ---------------------------------------------------------------------------- */

/* In `schema`, @ stands for the database. `use` makes it call one of the functions. */
static const struct {
    const char *schema, *use;
} stored[] = {
    {"CREATE VIEW @.v AS SELECT f(1)", "SELECT * FROM v"},
    {"CREATE VIEW @.v AS SELECT agg(1)", "SELECT * FROM v"},
    {"CREATE VIEW @.v AS SELECT * FROM rows_of(1)", "SELECT * FROM v"},
    {"CREATE VIEW @.v AS SELECT list_transform(list_value(1), lambda x: f(x))", "SELECT * FROM v"},
    {"CREATE VIEW @.v AS SELECT f(1); CREATE TEMP VIEW w AS SELECT * FROM v", "SELECT * FROM w"},
    {"CREATE TABLE @.t(a); CREATE TRIGGER @.g AFTER INSERT ON t BEGIN SELECT f(1); END",
     "INSERT INTO t VALUES(1)"},
    {"CREATE VIEW @.v AS SELECT 1 AS a;"
     "CREATE TRIGGER @.g INSTEAD OF DELETE ON v WHEN f(1) BEGIN SELECT 1; END", "DELETE FROM v"},
    {"CREATE TABLE @.t(a CHECK(f(a)))", "INSERT INTO t VALUES(1)"},
    {"CREATE TABLE @.t(a DEFAULT (f(1)))", "INSERT INTO t DEFAULT VALUES"},
    {"CREATE TABLE @.t(a, b AS (f(a)))", "INSERT INTO t VALUES(1)"},
    {"CREATE TABLE @.t(a); CREATE INDEX @.i ON t(f(a))", "INSERT INTO t VALUES(1)"},
    {"CREATE TABLE @.t(a); CREATE INDEX @.i ON t(a) WHERE f(a)", "INSERT INTO t VALUES(1)"},
    {"CREATE TABLE @.t(a); CREATE INDEX @.i ON t(f(a)); INSERT INTO t VALUES(1)", "REINDEX i"},
    {"PRAGMA foreign_keys = 1; CREATE TABLE @.p(k PRIMARY KEY); INSERT INTO p VALUES(7);"
     "CREATE TABLE @.t(a DEFAULT (f(1)) REFERENCES p ON DELETE SET DEFAULT)",
     "INSERT OR IGNORE INTO p VALUES(1); INSERT INTO t VALUES(1); DELETE FROM p WHERE k = 1"},
    {"CREATE VIEW @.v AS SELECT 1 AS id, f(1) AS a;"
     "CREATE VIRTUAL TABLE @.x USING fts5(a, content = v, content_rowid = id)", "SELECT a FROM x"},
    {"CREATE TABLE @.t(a); INSERT INTO t VALUES(1), (2);"
     "CREATE INDEX @.i ON t USING vector(vector('[' || f(a) || ']')) WITH (dimensions = 1)",
     "SELECT * FROM vector_top_k('i', vector('[1]'), 1)"},
};

enum { STORED_COUNT = sizeof stored / sizeof *stored };

static void create_stored(int number, const char *database)
{
    char text[400];
    size_t size = 0;

    for (const char *c = stored[number].schema; *c; c++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%.*s", *c == '@' ? 4 : 1,
                                 *c == '@' ? database : c);
    DO("ATTACH ':memory:' AS aux");
    DO(text);
}

static void expect_calls(int number)
{
    const char *result;

    calls = warnings = 0;
    result = sql_rows(sql, stored[number].use);
    ck_assert_msg(!strstr(result, "SDB_"), "%s", result);
    ck_assert_int_gt(calls, 0);
}

/* The statement runs often enough for its plan to be cached. */
START_TEST(untrusted_definitions_cannot_call_a_program_function)
{
    const int number = _i % STORED_COUNT;

    create_stored(number, _i < STORED_COUNT ? "main" : "aux");
    for (int i = 0; i < 3; i++) expect_calls(number);
    ck_assert_int_eq(warnings, 0);
    DISTRUST();
    calls = 0;
    BALKS(stored[number].use, "cannot call it while trusted_schema is off");
    ck_assert_int_eq(calls, 0);
    GIVES("SELECT f(1)", "7");
    DO("PRAGMA trusted_schema = ON");
    expect_calls(number);
}
END_TEST

START_TEST(untrusted_definitions_can_call_an_innocuous_function)
{
    define(SDB_FUNCTION_PURE | SDB_FUNCTION_INNOCUOUS);
    DISTRUST();
    create_stored(_i, "main");
    expect_calls(_i);
}
END_TEST

START_TEST(temporary_definitions_are_always_trusted)
{
    DISTRUST();
    create_stored(_i, "temp");
    expect_calls(_i);
}
END_TEST

START_TEST(the_pragma_and_the_feature_are_one_setting)
{
    sdb_stmt *stmt;

    DO("CREATE VIEW v AS SELECT f(1)");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM v", SDB_SQL_WHOLE, &stmt, NULL));
    GIVES("PRAGMA trusted_schema; PRAGMA trusted_schema = 0; PRAGMA trusted_schema", "1;0");
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_TRUSTED_SCHEMA, -1), 0);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    ck_assert_int_eq(calls, 0);
    sdb_stmt_free(stmt);
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_TRUSTED_SCHEMA, 1), 1);
    GIVES("SELECT * FROM pragma_trusted_schema, v", "1|7");
}
END_TEST

START_TEST(schema_changes_and_listings_call_no_table_function)
{
    DO("CREATE TABLE t(a); CREATE VIEW v AS SELECT * FROM t, rows_of(1)");
    DISTRUST();
    calls = 0;
    (void)sql_rows(sql, "ALTER TABLE t RENAME TO u");
    (void)sql_rows(sql, "PRAGMA table_info(v)");
    DO("DROP VIEW v");
    ck_assert_int_eq(calls, 0);
}
END_TEST

/* Such a view is created with built-in functions, which a program may replace later. */
START_TEST(a_materialized_view_calls_no_program_function)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1);"
       "CREATE MATERIALIZED VIEW m REFRESH ON DEMAND AS SELECT abs(a) AS a FROM t;"
       "CREATE MATERIALIZED VIEW kept AS SELECT abs(a) AS a, count(*) AS n FROM t GROUP BY 1");
    OK(sdb_sql_define(sql, &(sdb_function){sizeof(sdb_function), "abs", 1, .each = return_seven}));
    DISTRUST();
    (void)sql_rows(sql, "REFRESH MATERIALIZED VIEW m");
    (void)sql_rows(sql, "INSERT INTO t VALUES(2)");
    (void)sql_rows(sql, "PRAGMA integrity_check");
    ck_assert_int_eq(calls, 0);
}
END_TEST

/* ---- side effects ------------------------------------------------------------------------- */

/* The first runs leave plans in the cache and in virtual tables. */
START_TEST(stored_sql_cannot_call_a_function_that_acts_outside)
{
    const int number = _i % STORED_COUNT;

    create_stored(number, _i / STORED_COUNT % 2 ? "aux" : "main");
    for (int i = 0; i < 3; i++) expect_calls(number);
    define(_i < 2 * STORED_COUNT ? SDB_FUNCTION_SIDE_EFFECTS | SDB_FUNCTION_INNOCUOUS
                                 : SDB_FUNCTION_DIRECT_ONLY | SDB_FUNCTION_PURE);
    BALKS(stored[number].use, "stored SQL cannot call a direct-only function");
    ck_assert_int_eq(calls, 0);
    GIVES("SELECT f(1)", "7");
}
END_TEST

START_TEST(temporary_views_and_triggers_can_have_side_effects)
{
    define(SDB_FUNCTION_SIDE_EFFECTS);
    DO("CREATE TABLE t(a); CREATE TEMP VIEW v AS SELECT f(1);"
       "CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN SELECT f(1); END");
    GIVES("SELECT * FROM v; INSERT INTO t VALUES(1)", "7");
    ck_assert_int_eq(calls, 2);
    ck_assert_int_eq(warnings, 0);
}
END_TEST

START_TEST(a_schema_change_asks_no_direct_only_function_for_its_columns)
{
    DO("CREATE TABLE t(a); CREATE VIEW v AS SELECT * FROM t, rows_of(1)");
    define(SDB_FUNCTION_DIRECT_ONLY);
    (void)sql_rows(sql, "ALTER TABLE t RENAME TO u");
    (void)sql_rows(sql, "PRAGMA table_info(v)");
    DO("DROP VIEW v");
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(a_function_can_be_direct_only_in_served_databases)
{
    sdb_keyspace *tokens;

    define(SDB_FUNCTION_DIRECT_ONLY_IF_SERVED);
    DO("CREATE VIEW v AS SELECT f(1)");
    GIVES("SELECT * FROM v", "7");
    OK(sdb_keyspace_open(db, "sdb/tokens", 0, &tokens));
    BALKS("SELECT 1 FROM v", "stored SQL cannot call a direct-only function");
}
END_TEST

static const char *const checks[] = {
    "PRAGMA integrity_check", "PRAGMA quick_check", "SELECT * FROM pragma_integrity_check",
    "SELECT integrity_check('', 1)", "PRAGMA foreign_key_check"};

START_TEST(a_check_has_no_side_effects)
{
    create_stored(_i, "main");
    expect_calls(_i);
    define(SDB_FUNCTION_SIDE_EFFECTS);
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) (void)sql_rows(sql, checks[i]);
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(a_check_skips_only_the_constraint_with_side_effects)
{
    DO("CREATE TABLE t(a CHECK(f(a)), b CHECK(b > 0)); INSERT INTO t VALUES(1, 1)");
    define(SDB_FUNCTION_SIDE_EFFECTS);
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert_ptr_nonnull(strstr(last_warning, "of table \"t\" was not verified"));
    define(0);
    DO("PRAGMA ignore_check_constraints = 1; UPDATE t SET b = 0;"
       "PRAGMA ignore_check_constraints = 0");
    define(SDB_FUNCTION_SIDE_EFFECTS);
    GIVES("PRAGMA integrity_check", "CHECK constraint failed in t");
    GIVES("SELECT f(quick_check) FROM pragma_quick_check", "7");
    DISTRUST();
    GIVES("PRAGMA integrity_check", "CHECK constraint failed in t");
}
END_TEST

START_TEST(temporary_sql_may_act_on_the_result_of_a_check)
{
    define(SDB_FUNCTION_SIDE_EFFECTS);
    DO("CREATE TABLE log(a);"
       "CREATE TEMP TRIGGER tell AFTER INSERT ON log BEGIN SELECT f(new.a); END;"
       "CREATE TEMP VIEW report AS SELECT f(integrity_check) FROM pragma_integrity_check");
    DO("INSERT INTO log SELECT * FROM pragma_integrity_check");
    GIVES("SELECT * FROM report", "7");
    ck_assert_int_eq(calls, 2);
}
END_TEST

START_TEST(a_check_fails_if_an_index_has_side_effects)
{
    DO("CREATE TABLE t(a); CREATE INDEX i ON t(f(a)); INSERT INTO t VALUES(1)");
    define(SDB_FUNCTION_SIDE_EFFECTS);
    BALKS("PRAGMA integrity_check", "unsafe use of f()");
}
END_TEST

/* ---- sources ------------------------------------------------------------------------------ */

static sdb_status open_table(void *context, sdb_vtab_info *info, void **out_table)
{
    *out_table = context;
    if (info->arg_count) sdb_vtab_set_innocuous(info, strcmp(info->args[0], "harmless") == 0);
    return sdb_vtab_declare(info, "CREATE TABLE x(a)");
}

static sdb_status start_scan(void *table, sdb_call *call, int number, const char *text,
                             void **cursor)
{
    (void)table, (void)call, (void)number, (void)text, (void)cursor;
    calls++;
    return SDB_OK;
}

static sdb_status next_row(void *cursor)
{
    (void)cursor;
    return SDB_END;
}

static sdb_status read_column(void *cursor, sdb_call *call, unsigned column)
{
    (void)cursor, (void)call, (void)column;
    return SDB_OK;
}

static void register_module(const char *name)
{
    OK(sdb_module_register(sql, &(sdb_module){sizeof(sdb_module), name, SDB_MODULE_EPONYMOUS,
                                              .open = open_table, .start = start_scan,
                                              .next = next_row, .column = read_column}));
}

START_TEST(untrusted_definitions_use_only_innocuous_modules)
{
    register_module("m");
    DO("CREATE VIRTUAL TABLE risky USING m; CREATE VIRTUAL TABLE safe USING m(harmless);"
       "CREATE VIEW of_risky AS SELECT * FROM risky; CREATE VIEW of_safe AS SELECT * FROM safe;"
       "CREATE VIEW of_m AS SELECT * FROM m; CREATE TEMP VIEW mine AS SELECT * FROM risky;"
       "CREATE TABLE t(a); CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT * FROM risky; END;"
       "SELECT * FROM of_risky; SELECT * FROM of_m; INSERT INTO t VALUES(1)");
    DISTRUST();
    calls = 0;
    BALKS("SELECT * FROM of_risky", "unsafe use of virtual table \"risky\"");
    BALKS("SELECT * FROM of_m", "unsafe use of virtual table \"m\"");
    BALKS("INSERT INTO t VALUES(1)", "unsafe use of virtual table \"risky\"");
    DO("CREATE VIRTUAL TABLE x USING fts5(a, content = risky)");
    BALKS("SELECT a FROM x", "unsafe use of virtual table \"risky\"");
    ck_assert_int_eq(calls, 0);
    DO("SELECT * FROM of_safe; SELECT * FROM risky; SELECT * FROM m; SELECT * FROM mine;"
       "ALTER TABLE risky RENAME TO other; DROP TABLE other");
    ck_assert_int_eq(calls, 4);
}
END_TEST

START_TEST(a_stored_table_cannot_name_a_function_that_reads_files)
{
    register_module("read_csv");
    DO("CREATE VIRTUAL TABLE t USING read_csv('data.csv')");
    sdb_module_unregister(sql, "read_csv");
    sdb_module_close_tables(sql);
    DO("CREATE TABLE u(a)");
    BALKS("SELECT * FROM t", "no such module: read_csv");
}
END_TEST

START_TEST(untrusted_definitions_cannot_read_pragmas)
{
    DO("CREATE VIEW files AS SELECT name FROM pragma_database_list;"
       "CREATE VIEW checked AS SELECT * FROM pragma_quick_check;"
       "CREATE VIEW listed AS SELECT value FROM json_each('[1]')");
    GIVES("SELECT * FROM files, checked", "main|ok");
    DISTRUST();
    BALKS("SELECT * FROM files", "unsafe use of virtual table \"pragma_database_list\"");
    BALKS("SELECT * FROM checked", "unsafe use of virtual table \"pragma_quick_check\"");
    GIVES("SELECT name, value FROM pragma_database_list, listed", "main|1");
}
END_TEST

/* ---- fixed pragmas ------------------------------------------------------------------------ */

START_TEST(a_safety_pragma_that_is_not_obeyed_warns)
{
    static const char *const ignored[] = {"PRAGMA journal_size_limit = 0",
                                          "PRAGMA locking_mode = EXCLUSIVE", "PRAGMA threads = 1"};
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.scan_threads = 3;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    sdb_sql_on_warning(sql, count_warning, NULL);
    GIVES("PRAGMA hard_heap_limit; PRAGMA hard_heap_limit = 0; PRAGMA threads = 2;"
          "PRAGMA locking_mode = NORMAL; PRAGMA mmap_size = 0; PRAGMA fullfsync = 1",
          "0;0;2;normal;0");
    ck_assert(strstr(sql_rows(sql, "PRAGMA hard_heap_limit = 1000000"), "is not supported"));
    (void)sql_rows(sql, "PRAGMA journal_size_limit = -1");
    ck_assert_int_eq(warnings, 0);
    for (int i = 0; i < (int)(sizeof ignored / sizeof *ignored); i++) {
        ck_assert_ptr_null(strstr(sql_rows(sql, ignored[i]), "SDB_"));
        ck_assert_int_eq(warnings, i + 1);
        ck_assert_ptr_nonnull(strstr(last_warning, " has no effect: "));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("trusted_schema");
    TCase *cases = tcase_create("trusted_schema");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_loop_test(cases, untrusted_definitions_cannot_call_a_program_function, 0,
                        2 * STORED_COUNT);
    tcase_add_loop_test(cases, untrusted_definitions_can_call_an_innocuous_function, 0,
                        STORED_COUNT);
    tcase_add_loop_test(cases, temporary_definitions_are_always_trusted, 0, STORED_COUNT);
    tcase_add_test(cases, the_pragma_and_the_feature_are_one_setting);
    tcase_add_test(cases, schema_changes_and_listings_call_no_table_function);
    tcase_add_test(cases, a_materialized_view_calls_no_program_function);
    tcase_add_loop_test(cases, stored_sql_cannot_call_a_function_that_acts_outside, 0,
                        4 * STORED_COUNT);
    tcase_add_test(cases, temporary_views_and_triggers_can_have_side_effects);
    tcase_add_test(cases, a_schema_change_asks_no_direct_only_function_for_its_columns);
    tcase_add_test(cases, a_function_can_be_direct_only_in_served_databases);
    tcase_add_loop_test(cases, a_check_has_no_side_effects, 0, STORED_COUNT);
    tcase_add_test(cases, a_check_skips_only_the_constraint_with_side_effects);
    tcase_add_test(cases, temporary_sql_may_act_on_the_result_of_a_check);
    tcase_add_test(cases, a_check_fails_if_an_index_has_side_effects);
    tcase_add_test(cases, untrusted_definitions_use_only_innocuous_modules);
    tcase_add_test(cases, a_stored_table_cannot_name_a_function_that_reads_files);
    tcase_add_test(cases, untrusted_definitions_cannot_read_pragmas);
    tcase_add_test(cases, a_safety_pragma_that_is_not_obeyed_warns);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
