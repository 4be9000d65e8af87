/* SPDX-License-Identifier: Apache-2.0 */
/* test_pragmas.c: what programs ask of the library and its settings, and that it is true. */
#include <inttypes.h>
#include <stdio.h>
#include <sdb/access.h>
#include <sdb/function.h>

#include "engine/io/file_view.h"
#include "engine/pager/mapped_read.h"
#include "sql-lite-frontend/schema/connection.h"
#include "tests/lib/sparing.h"
#include "tests/sql/sql_memory.h"

static long version_of(sdb_sql *of)
{
    return strtol(sql_rows(of, "PRAGMA data_version"), NULL, 10);
}

START_TEST(data_version_changes_with_the_commits_of_others)
{
    static const char *const changes[] = {
        "CREATE TABLE t(a)", "INSERT INTO t VALUES('a')", "BEGIN; UPDATE t SET a = 'b'; COMMIT",
        "PRAGMA user_version = 3", "CREATE INDEX i ON t(a)", "DROP TABLE t"};
    sdb_sql *other;
    long own, seen;

    OK(sdb_sql_open(db, NULL, &other));
    own = version_of(sql);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        seen = version_of(other);
        DO(changes[i]);
        ck_assert_int_ne(version_of(other), seen);
        ck_assert_int_eq(version_of(sql), own);
    }
    DO("CREATE TABLE t(a)");
    seen = version_of(other);
    DO("BEGIN; INSERT INTO t VALUES(1); ROLLBACK; BEGIN; SELECT * FROM t; COMMIT;"
       "CREATE TEMP TABLE own(a); INSERT INTO own VALUES(1)");
    ck_assert_int_eq(version_of(other), seen);
    sdb_sql_close(other);
}
END_TEST

START_TEST(data_version_is_as_old_as_the_rows_that_are_seen)
{
    sdb_sql *other;
    sdb_stmt *early;

    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE t(a); ATTACH ':memory:' AS m");
    OK(sdb_stmt_prepare(sql, "PRAGMA data_version", SDB_SQL_WHOLE, &early, NULL));
    GIVES("BEGIN; PRAGMA data_version", "1");
    OK(sdb_sql_exec(other, "INSERT INTO t VALUES(1)", NULL, NULL));
    GIVES("SELECT count(*) FROM t; PRAGMA data_version; COMMIT", "0;1");
    OK(sdb_stmt_step(early));
    ck_assert_int_eq(sdb_stmt_int(early, 0), 2);
    sdb_stmt_free(early);
    GIVES("SELECT * FROM pragma_data_version; PRAGMA m.data_version; PRAGMA temp.data_version",
          "2;1;1");
    sdb_sql_close(other);
}
END_TEST

START_TEST(what_cannot_be_obeyed_is_not_echoed)
{
    GIVES("PRAGMA mmap_size = 1000000; PRAGMA busy_timeout = 50;"
          "PRAGMA locking_mode = EXCLUSIVE; PRAGMA analysis_limit = 9; PRAGMA hard_heap_limit = 0",
          "0;0;normal;0;0");
    DO("PRAGMA temp_store = FILE; PRAGMA automatic_index = OFF;"
       "PRAGMA read_uncommitted = ON; PRAGMA full_column_names = ON; PRAGMA no_such");
    GIVES("PRAGMA temp_store; PRAGMA automatic_index;"
          "PRAGMA read_uncommitted; PRAGMA full_column_names", "2;1;1;0");
    GIVES("SELECT timeout, temp_store FROM pragma_busy_timeout, pragma_temp_store", "0|2");
}
END_TEST

START_TEST(the_log_is_told_as_the_database_was_opened)
{
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.page_size = 4096;
    options.checkpoint_bytes = (_i ? 64 : 1) * MIB;
    options.log_limit_bytes = 8 * MIB;
    options.scan_threads = 3;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("PRAGMA wal_autocheckpoint = 5", _i ? "1024" : "256");
    GIVES("PRAGMA journal_size_limit = 5; PRAGMA threads = 5", "8388608;2");
}
END_TEST

/* Runs the statement that each row of a query is. */
static int run_row(void *context, sdb_stmt *row)
{
    char text[200];
    sdb_slice given = sdb_stmt_text(row, 0);
    sdb_stmt *stmt;

    (void)snprintf(text, sizeof text, "%.*s", (int)given.size, (const char *)given.data);
    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_msg(sdb_stmt_columns(stmt) > 0, "%s gives nothing", text);
    ck_assert_int_ge(sdb_stmt_step(stmt), SDB_OK);
    sdb_stmt_free(stmt);
    ++*(int *)context;
    return 0;
}

START_TEST(what_is_listed_is_there)
{
    int count = 0;

    OK(sdb_sql_exec(sql, "SELECT 'PRAGMA ' || name FROM pragma_pragma_list "
                    "WHERE name <> 'case_sensitive_like' AND name NOT GLOB 'restore_*';"
                    "SELECT 'SELECT * FROM ' || name || '(1) LIMIT 1' FROM pragma_module_list "
                    "WHERE name GLOB 'json*_*' OR name = 'generate_series';"
                    "SELECT 'SELECT 1 COLLATE ' || name FROM pragma_collation_list",
                    run_row, &count));
    ck_assert_int_gt(count, 60);
    GIVES("SELECT * FROM pragma_function_list WHERE name IN ('max', 'random', 'rank', 'round', "
          "'setting', 'raise') ORDER BY name, narg",
          "max|1|s|utf8|-1|2048;max|1|w|utf8|1|0;random|1|s|utf8|0|0;rank|1|w|utf8|0|0;"
          "round|1|s|utf8|1|2048;round|1|s|utf8|2|2048");
}
END_TEST

static sdb_status nothing(sdb_call *call)
{
    (void)call;
    return SDB_OK;
}

START_TEST(what_a_program_defines_is_listed_while_it_is_there)
{
    const sdb_function own[] = {
        {sizeof *own, "each", SDB_ARGS_ANY, SDB_FUNCTION_PURE, .each = nothing},
        {sizeof *own, "many", 2, .step = nothing, .finish = nothing},
        {sizeof *own, "collate odd", 1, .each = nothing},
        {sizeof *own, "lines", 1, .rows = nothing, .columns = "a"}};
    const char *lists = "SELECT name, type, narg FROM pragma_function_list WHERE NOT builtin "
                        "ORDER BY 1; PRAGMA collation_list; SELECT * FROM pragma_module_list "
                        "WHERE name GLOB 'json*_*' OR name IN ('generate_series', 'lines')";

    for (int i = 0; i < 4; i++) OK(sdb_sql_define(sql, &own[i]));
    GIVES(lists, "each|s|-1;many|a|2;0|odd;1|DECIMAL;2|RTRIM;3|NOCASE;4|BINARY;"
          "generate_series;json_each;json_tree;jsonb_each;jsonb_tree;lines");
    for (int i = 0; i < 4; i++)
        OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof *own, own[i].name, own[i].args}));
    GIVES(lists, "0|DECIMAL;1|RTRIM;2|NOCASE;3|BINARY;generate_series;json_each;json_tree;"
          "jsonb_each;jsonb_tree");
}
END_TEST

START_TEST(compile_options_have_the_limits_that_hold)
{
    static const char *const names[] = {
        "LENGTH", "SQL_LENGTH", "COLUMN", "EXPR_DEPTH", "COMPOUND_SELECT", "FUNCTION_ARG",
        "ATTACHED", "LIKE_PATTERN_LENGTH", "VARIABLE_NUMBER", "TRIGGER_DEPTH"}; /* by sdb_limit */
    char text[100];

    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(text, sizeof text, "SELECT sqlite_compileoption_used('MAX_%s=%" PRIu64 "')",
                       names[i], sdb_sql_limit(sql, (sdb_limit)i));
        GIVES(text, "1");
    }
    GIVES("SELECT sqlite_compileoption_used(column1) FROM (VALUES('sqlite_threadsafe'), "
          "('THREAD'), ('THREADSAFE=0'), ('ENABLE_ICU'), (''), (NULL))", "1;0;0;0;0;NULL");
    GIVES("SELECT sqlite_compileoption_get(value) FROM generate_series(-1, 99) "
          "EXCEPT SELECT compile_options FROM pragma_compile_options", "NULL");
    GIVES("SELECT sqlite_compileoption_get(0), sqlite_source_id()", "ENABLE_COLUMN_METADATA|sdb");
}
END_TEST

START_TEST(tables_are_described_as_sqlite_does)
{
    DO("CREATE TABLE t(a integer REFERENCES p, g AS (a), b Text DEFAULT ( 1 + 2 ) REFERENCES q,"
       "c int(3) DEFAULT '(x)'); CREATE VIEW v AS SELECT a FROM t");
    GIVES("SELECT cid, name, type, dflt_value FROM pragma_table_info('t')",
          "0|a|INTEGER|NULL;1|b|TEXT|1 + 2;2|c|int(3)|'(x)'");
    GIVES("SELECT cid FROM pragma_table_xinfo('t') WHERE name = 'b'; PRAGMA table_info(v)",
          "2;0|a|INTEGER|0|NULL|0");
    GIVES("SELECT id, \"table\" FROM pragma_foreign_key_list('t')", "0|q;1|p");
    GIVES("SELECT name, type FROM pragma_table_info('sqlite_master')",
          "type|TEXT;name|TEXT;tbl_name|TEXT;rootpage|INT;sql|TEXT");
}
END_TEST

static sdb_verdict no_pragmas(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_PRAGMA ? SDB_DENY : SDB_ALLOW;
}

START_TEST(checks_are_tables_too)
{
    DO("CREATE TABLE p(a PRIMARY KEY); CREATE TABLE c(a REFERENCES p); INSERT INTO c VALUES(5);"
       "CREATE VIEW v AS SELECT parent FROM pragma_foreign_key_check('c')");
    GIVES("SELECT * FROM pragma_foreign_key_check; SELECT * FROM pragma_foreign_key_check('p')",
          "c|1|p|0");
    GIVES("SELECT c.a FROM c JOIN pragma_foreign_key_check() k ON k.rowid = c.rowid", "5");
    GIVES("ALTER TABLE p RENAME TO q; SELECT * FROM v, v w", "q|q");
    GIVES("SELECT integrity_check, quick_check FROM pragma_integrity_check, "
          "pragma_quick_check('c')", "ok|ok");
    GIVES("DELETE FROM c WHERE rowid IN (SELECT rowid FROM pragma_foreign_key_check) RETURNING a;"
          "SELECT * FROM v", "5");
    BALKS("PRAGMA foreign_key_check(typo)", "no such table: typo");
    BALKS("SELECT * FROM c, pragma_foreign_key_check(c.a)", "both as literals");
    sdb_sql_on_access(sql, no_pragmas, NULL);
    BALKS("SELECT * FROM pragma_foreign_key_check", "SDB_DENIED");
}
END_TEST

START_TEST(without_memory_they_fail)
{
    struct sparing sparing = {0};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.flags = SDB_OPEN_NO_THREADS;
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(a DEFAULT (1) REFERENCES p)");
    sparing.refusals = 0;
    for (int refused = 1; sparing.refusals <= 0; refused++) {
        sdb_status status;

        sparing.refusals = refused;
        status = sdb_sql_exec(sql, "PRAGMA function_list; PRAGMA data_version; PRAGMA temp_store;"
                              "SELECT * FROM pragma_pragma_list, pragma_locking_mode;"
                              "PRAGMA table_info(t); SELECT * FROM pragma_foreign_key_check;"
                              "SELECT sqlite_compileoption_used(1.5)", NULL, NULL);
        ck_assert(status == SDB_OK || (status == SDB_NOMEM && sparing.refusals <= 0));
    }
    sparing.refusals = 0;
    close_memory();
    ck_assert_int_eq(sparing.out, 0);
    open_memory();
}
END_TEST

/* Only the connections of the drop-in library see them. */
START_TEST(shadow_tables_are_listed_to_a_lookup_by_name)
{
    static const char *const lookups[] = {
        "SELECT sql FROM sqlite_master WHERE name=?1 AND type='table'",
        "select SQL from sqlite_schema where type = 'table' and \"name\" = ?",
        ("SELECT name, sql FROM sqlite_master WHERE sql NOTNULL AND type IN ('table', 'view') AND "
         "tbl_name LIKE ?1"),
        "SELECT sql FROM sqlite_master WHERE name = ?1"};
    sdb_stmt *stmt;

    if (!*sql_rows(sql, "SELECT 1 FROM pragma_module_list WHERE name = 'fts5'")) return;
    DO("CREATE VIRTUAL TABLE f USING fts5(a)");
    sql->guard.is_sqlite = true;
    DO("BEGIN");
    OK(sdb_stmt_prepare(sql, lookups[_i], SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_text(stmt, 1, "f_content", strlen("f_content")));
    OK(sdb_stmt_step(stmt));
    sdb_stmt_free(stmt);
    DO("ROLLBACK");
}
END_TEST

static void assert_removed(sdb_status status, const char *name)
{
    char expected[100];

    (void)snprintf(expected, sizeof expected, "the setting %s has been removed", name);
    ck_assert_int_eq(status, SDB_INVALID);
    ck_assert_msg(strstr(sdb_errmsg(), expected) && strstr(sdb_errmsg(), "CHANGELOG.md"), "%s",
                  sdb_errmsg());
}

static const char *const removed_uses[][2] = {
    {"compatibility", "PRAGMA compatibility"},
    {"compatibility", "PRAGMA compatibility = 0.3"},
    {"compatibility", "PRAGMA compatibility = 4"},
    {"compatibility", "PRAGMA compatibility = '0.4.0'"},
    {"compatibility", "PRAGMA main.Compatibility('integer_division')"},
    {"compatibility", "SELECT * FROM pragma_compatibility"},
    {"fp_digits", "PRAGMA fp_digits"},
    {"fp_digits", "PRAGMA fp_digits = 15"},
    {"write_order", "PRAGMA write_order"},
    {"write_order", "PRAGMA write_order = standard"},
    {"write_order", "PRAGMA dialect = standard; PRAGMA write_order = sqlite"},
    {"row_order", "PRAGMA row_order"},
    {"row_order", "PRAGMA temp.row_order = stable"},
    {"forget_deleted", "PRAGMA forget_deleted = OFF"},
    {"forget_deleted", "PRAGMA main.forget_deleted = 0"},
    {"forget_deleted", "PRAGMA forget_deleted = FALSE"}};

START_TEST(a_removed_pragma_is_refused)
{
    assert_removed(sdb_sql_exec(sql, removed_uses[_i][1], NULL, NULL), removed_uses[_i][0]);
}
END_TEST

START_TEST(a_removed_pragma_may_ask_for_the_only_behavior)
{
    GIVES("PRAGMA compatibility = 0.4; PRAGMA compatibility = '0.4'; PRAGMA row_order = ANY;"
          "PRAGMA forget_deleted = ON; PRAGMA forget_deleted = 1; PRAGMA forget_deleted = TRUE;"
          "SELECT count(*) FROM pragma_pragma_list WHERE name IN ('compatibility', 'row_order', "
          "'forget_deleted', 'legacy_behaviors')", "0");
    DO("PRAGMA legacy_behaviors"); /* sdb import of 0.6.0 asks a server for those that it has */
    GIVES("CREATE TABLE pragma_row_order(a); SELECT count(*) FROM pragma_row_order", "0");
    DO("PRAGMA fp_digits = 17; PRAGMA write_order = sqlite;"
       "PRAGMA dialect = standard; PRAGMA write_order = standard");
}
END_TEST

START_TEST(the_reserved_option_is_refused)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *other = NULL;

    options.compatibility = "0.3";
    assert_removed(sdb_sql_open(db, &options, &other), "compatibility");
    ck_assert_ptr_null(other);
    options.compatibility = "0.4";
    OK(sdb_sql_open(db, &options, &other));
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_noop_checkpoint_leaves_the_log)
{
    struct io *io = kv_disk(1);
    sdb_options options = kv_options(0);

    close_memory();
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t AS SELECT randomblob(500) AS a FROM generate_series(1, 10)");
    for (int i = 0; i < 2; i++)
        ck_assert_str_ne(sql_rows(sql, "PRAGMA wal_checkpoint(NOOP)"), "0|0|0");
    GIVES("PRAGMA wal_checkpoint; PRAGMA wal_checkpoint = noop", "0|0|0;0|0|0");
    close_memory();
    sdb__io_free(io);
    open_memory();
}
END_TEST

static sdb_status add_offset(sdb_call *call)
{
    sdb_give_int(call, sdb_arg_int(call, 0) + *(const int *)sdb_call_context(call));
    return SDB_OK;
}

START_TEST(reindex_expressions_repairs_an_expression_index)
{
    static int offset;
    const sdb_function shifted = {.size = sizeof shifted, .name = "shifted", .args = 1,
                                  .flags = SDB_FUNCTION_PURE, .each = add_offset,
                                  .context = &offset};

    offset = 0;
    OK(sdb_sql_define(sql, &shifted));
    DO("CREATE TABLE t(a); INSERT INTO t VALUES (1); CREATE INDEX computed ON t(shifted(a))");
    offset = 1;
    ck_assert_str_ne(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    GIVES("REINDEX EXPRESSIONS; PRAGMA integrity_check", "ok");
    GIVES("SELECT a FROM t INDEXED BY computed WHERE shifted(a) = 2", "1");
}
END_TEST

/* SQLite rounds the 18 digits 333333333333333315 once more. */
#define THIRD "0.33333333333333332"
#define SHORT_THIRD "0.3333333333333333"

START_TEST(a_real_has_the_text_of_sqlite_in_its_dialect)
{
    GIVES("SELECT 1 / 3.0, 1e15, 1e17, 1700000000.123456, 0.1 + 0.2",
          THIRD "|1000000000000000.0|1.0e+17|1700000000.123456|0.30000000000000004");
    GIVES("SELECT 49.47, -1e23, 1e-5, -0.0, 9e999", "49.47|-1.0e+23|1.0e-05|0.0|Inf");
    GIVES("SELECT CAST(x AS TEXT), x || '', length(x), concat(x, 1), group_concat(x), quote(x), "
          "format('%s %!.17g', x, x), json_array(x) FROM (SELECT 1 / 3.0 AS x)",
          THIRD "|" THIRD "|19|" THIRD "1|" THIRD "|" THIRD "|" THIRD " " THIRD "|[" THIRD "]");
    DO("CREATE TABLE t(x, a TEXT, g TEXT AS (x)); CREATE INDEX i ON t(CAST(x AS TEXT));"
       "INSERT INTO t VALUES (1 / 3.0, 1 / 3.0)");
    GIVES("SELECT a, g FROM t WHERE a = 1 / 3.0 AND a IN (1, 1 / 3.0)", THIRD "|" THIRD);
    GIVES("SELECT count(*) FROM t INDEXED BY i WHERE CAST(x AS TEXT) = '" THIRD "'", "1");
}
END_TEST

START_TEST(a_real_has_its_shortest_text_in_the_standard_dialect)
{
    DO("CREATE TABLE u(x); INSERT INTO u VALUES (1 / 3.0); PRAGMA dialect = standard;"
       "CREATE TABLE t(x DOUBLE, a TEXT); INSERT INTO t SELECT x, x FROM u");
    GIVES("SELECT 1e15, 1e16, 1e-5, 5e-324, pow(2, -24)",
          "1000000000000000.0|1e+16|1e-05|5e-324|5.960464477539063e-08");
    GIVES("SELECT x, a, x::TEXT, x || '', format('{}', x), json_array(x) FROM t",
          SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD
          "|[" SHORT_THIRD "]");
    GIVES("SELECT string_agg(x, ''), printf('%.1f %s', max(x), max(x)) FROM t",
          SHORT_THIRD "|0.3 " SHORT_THIRD);
    GIVES("SELECT x::JSON, json(x), upper(x), length(x), x LIKE '%3', right(x, 2) FROM t",
          SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD "|18|1|33");
    GIVES("CREATE TABLE j(a JSON, b DOUBLE, c INT); INSERT INTO j SELECT x, x, 1 FROM t;"
          "ALTER TABLE j ALTER b TYPE JSON; ALTER TABLE j ALTER c TYPE TEXT USING c / 3;"
          "SELECT * FROM j", SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD);
    GIVES("ALTER TABLE t ALTER x TYPE TEXT; SELECT x FROM t", SHORT_THIRD);
    GIVES("SELECT x, x::TEXT, x || '' FROM u", SHORT_THIRD "|" SHORT_THIRD "|" SHORT_THIRD);
}
END_TEST

START_TEST(a_new_type_converts_like_the_cast_of_its_dialect)
{
    DO("PRAGMA dialect = standard; CREATE TABLE t(b BLOB, s TEXT, x DOUBLE);"
       "INSERT INTO t VALUES (x'6100', '\\x41', 1 / 3)");
    GIVES("SELECT b::TEXT, hex(s::BLOB) FROM t", "a\\x00|41");
    GIVES("ALTER TABLE t ALTER b TYPE TEXT; ALTER TABLE t ALTER s TYPE BLOB;"
          "SELECT b, hex(s) FROM t", "a\\x00|41");
    DO("/* sdb:sqlite */ ALTER TABLE t ALTER x TYPE TEXT");
    GIVES("SELECT x FROM t", THIRD);
}
END_TEST

/* SQLite's text of this real is 9876543210987.6504. */
START_TEST(a_real_beside_a_decimal_means_its_shortest_text)
{
    DO("CREATE TABLE r(x); INSERT INTO r VALUES (9876543210987.65);"
       "CREATE TABLE t(a DECIMAL(20, 2) UNIQUE, b DECIMAL) STRICT;"
       "INSERT INTO t SELECT x, x FROM r; INSERT INTO t VALUES (1e-1 + 2e-1, 1700000000123456e-6)");
    GIVES("SELECT * FROM t ORDER BY rowid",
          "9876543210987.65|9876543210987.65;0.30|1700000000.123456");
    GIVES("SELECT count(*) FROM t, r WHERE a = x AND b <= x AND b IN (SELECT x FROM r)", "1");
    GIVES("SELECT count(*) FROM t WHERE a = 987654321098765e-2", "1");
    GIVES("SELECT x::DECIMAL FROM r", "9876543210987.65");
}
END_TEST

static void expect_mmap_size(sdb_sql *of, const char *text, bool can_map, const char *wanted)
{
    ck_assert_str_eq(sql_rows(of, text), can_map ? wanted : "0");
}

START_TEST(the_largest_mmap_size_of_an_open_connection_counts)
{
    sdb_options with_limit = SDB_OPTIONS_INIT;
    struct kv_folder folder;
    sdb_sql *first, *second;
    char attach[320];
    sdb_db *file;

    kv_folder_make(&folder);
    with_limit.mmap_bytes = 100;
    OK(sdb_open(kv_in(&folder, "main"), &with_limit, &file));
    OK(sdb_sql_open(file, NULL, &first));
    OK(sdb_sql_open(file, NULL, &second));
    const bool can_map = sdb__file_view_is_possible(file->file);

    expect_mmap_size(first, "PRAGMA mmap_size = 5000", can_map, "5000");
    expect_mmap_size(second, "PRAGMA mmap_size", can_map, "100");
    expect_mmap_size(second, "PRAGMA main.mmap_size = 3000", can_map, "3000");
    ck_assert_uint_eq(pager_mmap_limit(file->pager), can_map ? 5000 : 0);
    (void)snprintf(attach, sizeof attach, "ATTACH '%s' AS a; PRAGMA a.mmap_size",
                   kv_in(&folder, "attached"));
    expect_mmap_size(first, attach, can_map, "5000");
    sdb_sql_close(first);
    ck_assert_uint_eq(pager_mmap_limit(file->pager), can_map ? 3000 : 0);
    expect_mmap_size(second, "PRAGMA mmap_size = -1", can_map, "100");
    sdb__cache_keep_default(file);
    expect_mmap_size(second, "PRAGMA mmap_size = 7000", can_map, "100");
    ck_assert_uint_eq(pager_mmap_limit(file->pager), can_map ? 100 : 0);
    sdb_sql_close(second);
    OK(sdb_close(file));
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pragmas");
    TCase *cases = tcase_create("pragmas");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, data_version_changes_with_the_commits_of_others);
    tcase_add_test(cases, data_version_is_as_old_as_the_rows_that_are_seen);
    tcase_add_test(cases, what_cannot_be_obeyed_is_not_echoed);
    tcase_add_loop_test(cases, the_log_is_told_as_the_database_was_opened, 0, 2);
    tcase_add_test(cases, the_largest_mmap_size_of_an_open_connection_counts);
    tcase_add_test(cases, what_is_listed_is_there);
    tcase_add_test(cases, what_a_program_defines_is_listed_while_it_is_there);
    tcase_add_test(cases, compile_options_have_the_limits_that_hold);
    tcase_add_test(cases, tables_are_described_as_sqlite_does);
    tcase_add_test(cases, checks_are_tables_too);
    tcase_add_loop_test(cases, a_removed_pragma_is_refused, 0,
                        sizeof removed_uses / sizeof *removed_uses);
    tcase_add_test(cases, a_removed_pragma_may_ask_for_the_only_behavior);
    tcase_add_test(cases, the_reserved_option_is_refused);
    tcase_add_loop_test(cases, shadow_tables_are_listed_to_a_lookup_by_name, 0, 4);
    tcase_add_test(cases, without_memory_they_fail);
    tcase_add_test(cases, a_noop_checkpoint_leaves_the_log);
    tcase_add_test(cases, reindex_expressions_repairs_an_expression_index);
    tcase_add_test(cases, a_real_has_the_text_of_sqlite_in_its_dialect);
    tcase_add_test(cases, a_real_has_its_shortest_text_in_the_standard_dialect);
    tcase_add_test(cases, a_new_type_converts_like_the_cast_of_its_dialect);
    tcase_add_test(cases, a_real_beside_a_decimal_means_its_shortest_text);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
