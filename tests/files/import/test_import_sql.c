/* SPDX-License-Identifier: Apache-2.0 */
/* test_import_sql.c: sdb_import_table, read_csv() and read_json(). */
#include <sdb/access.h>
#include <sdb/function.h>
#include <sdb/hook.h>
#include <sdb/import.h>
#include <unistd.h>

#include "tests/files/import/scratch_file.h"
#include "tests/sql/sql_fixture.h"

enum { LONG_ROWS = 12000 }; /* more than the loader samples, in several batches */

static sdb_db *db;
static sdb_sql *sql;
static const char *path;
static sdb_import_result result;

static void open_database(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void close_database(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void write_file(const char *text)
{
    path = scratch_file(text, strlen(text));
}

/* A header, LONG_ROWS rows that are a number between two texts, and a last row. */
static void write_long_file(const char *header, const char *before, const char *after,
                            const char *last)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    ck_assert_ptr_nonnull(out);
    (void)fputs(header, out);
    for (int i = 1; i <= LONG_ROWS; i++) (void)fprintf(out, "%s%d%s\n", before, i, after);
    (void)fputs(last, out);
    ck_assert_int_eq(fclose(out), 0);
    write_file(text);
    free(text);
}

/* The statement with the file's path in place of each @. Valid until the next call. */
static const char *with_path(const char *text)
{
    static char statement[512];
    size_t size = 0;

    for (; *text; text++) {
        if (*text == '@')
            size += (size_t)snprintf(statement + size, sizeof statement - size, "'%s'", path);
        else
            statement[size++] = *text;
    }
    statement[size] = '\0';
    return statement;
}

static sdb_status load(const char *table, const char *engine, sdb_import_options options)
{
    options.size = sizeof options;
    result = (sdb_import_result){.size = sizeof result};
    return sdb_import_table(sql, path, table, engine, &options, &result);
}

static const sdb_import_options defaults;

#define TYPES_OF(table) "SELECT group_concat(type) FROM pragma_table_info('" table "')"

/* ---- tables ------------------------------------------------------------------------------- */

START_TEST(a_late_misfit_widens_its_column)
{
    const char *engine = _i == 2 ? "column" : NULL;
    const sdb_import_options options = {.batch_rows = _i == 1 ? 5000 : 0};

    write_long_file("a,b,c,d\n", "", ",7,2024-01-31,", "0.5,007,2024-01-31 10:00,true\n");
    OK(load("t", engine, options));
    ck_assert_uint_eq(result.rows, LONG_ROWS + 1);
    GIVES(TYPES_OF("t"), "REAL,TEXT,TIMESTAMP,BOOLEAN");
    GIVES("SELECT count(*), sum(a), min(b), min(c), sum(d) FROM t",
          "12001|72006000.5|007|2024-01-31 00:00:00|1");
    /* Every cell fits REAL, but the last would lose a digit. */
    write_long_file("a\n", "", ".5", "9007199254740993\n");
    OK(load("u", engine, options));
    GIVES("SELECT max(a) FROM u", "9007199254740993");
}
END_TEST

START_TEST(late_rows_settle_conventions_and_add_members)
{
    write_long_file("n,d\n", "", ",01/02/2024", "0,01/31/2024\n");
    OK(load("t", NULL, defaults));
    GIVES("SELECT min(d) FROM t", "2024-01-02");
    write_long_file("n,d\n", "", ",01.02.2024", "0,01.31.2024\n");
    OK(load("t", NULL, defaults));
    GIVES("SELECT count(*) FROM t WHERE d = '2024-01-02'", "24000");
    write_long_file("", "{\"n\":", "}", "{\"extra\":[1]}");
    OK(load("j", NULL, defaults));
    GIVES("SELECT count(n), max(extra) FROM j", "12000|[1]");
}
END_TEST

START_TEST(a_failed_load_changes_nothing)
{
    write_long_file("a,b\n", "", ",x", "1\n");
    SAYS(load("t", NULL, defaults), SDB_INVALID, "line 12002: found 1 column");
    BALKS("SELECT * FROM t", "no such table");
    DO(_i ? "CREATE TABLE t(a INT, b TEXT NOT NULL) ENGINE = COLUMN"
          : "CREATE TABLE t(a INT, b TEXT NOT NULL)");
    DO("BEGIN; INSERT INTO t VALUES (0, 'mine')");
    write_long_file("a,b\n", "", ",x", "1,\n2,y\n");
    SAYS(load("t", NULL, defaults), SDB_CONSTRAINT, "line 12002: NOT NULL");
    GIVES("COMMIT; SELECT * FROM t", "0|mine");
    OK(load("t", NULL, (sdb_import_options){.flags = SDB_IMPORT_KEEP_GOING}));
    ck_assert_uint_eq(result.rows, LONG_ROWS + 1);
    ck_assert_uint_eq(result.skipped, 1);
}
END_TEST

START_TEST(an_existing_table_decides_how_cells_are_read)
{
    DO("CREATE TABLE t(n INT, zip TEXT, ok BOOLEAN, price DECIMAL(6, 2), day DATE,"
       "               note TEXT DEFAULT 'none') STRICT");
    write_file("DAY;price;zip;n;ok\n31.01.2024;1.234,5;12345;007;yes\n");
    OK(load("t", NULL, defaults));
    ck_assert(!result.created);
    GIVES("SELECT *, typeof(zip) FROM t", "7|12345|1|1234.50|2024-01-31|none|text");
    write_file("n\n1.5\n");
    SAYS(load("t", NULL, defaults), SDB_INVALID, "line 2: \"1.5\" does not fit the INTEGER column");
    write_file("n,other\n1,2\n");
    SAYS(load("t", NULL, defaults), SDB_INVALID, "has no column \"other\"");
    DO("CREATE TABLE c(k INTEGER, price DECIMAL(15, 2), day DATE) ENGINE = COLUMN");
    write_file("1|17.00|1996-03-13|\n2|0.04||\n");
    OK(load("c", NULL, defaults));
    GIVES("SELECT * FROM c", "1|17|1996-03-13;2|0.04|NULL");
}
END_TEST

static int cancel_late(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return --*(int *)context < 0;
}

START_TEST(a_load_can_be_cancelled_at_any_call)
{
    sdb_status status = SDB_CANCELLED;

    write_long_file("a,b\n", "", ",x", "");
    for (int calls = 0; status == SDB_CANCELLED; calls += 4) {
        int left = calls;

        BALKS("SELECT * FROM t", "no such table");
        status = load("t", NULL, (sdb_import_options){.progress = cancel_late, .context = &left});
    }
    OK(status);
}
END_TEST

/* ---- functions ---------------------------------------------------------------------------- */

START_TEST(files_are_tables)
{
    write_long_file("n;x\n", "", ";1,5", "");
    GIVES(with_path("SELECT max(n), sum(x), max(rowid) FROM read_csv(@)"), "12000|18000.0|12001");
    GIVES(with_path("SELECT n FROM read_csv(@, types='n:text', header=true) LIMIT 1 OFFSET 5000"),
          "5001");
    GIVES(with_path("SELECT count(*) FROM read_csv(@) a JOIN read_csv(@) b ON a.n = b.n + 1"),
          "11999");
    GIVES(with_path("CREATE TABLE t AS SELECT * FROM read_csv(@); SELECT max(n) FROM t"), "12000");
    write_file("[{\"at\":\"2024-01-31T10:00\"}]");
    GIVES(with_path("SELECT count(*) FROM read_json(@) WHERE at = '2024-01-31T10:00'"), "1");
    BALKS(with_path("SELECT * FROM read_csv(@, colour='red')"), "unknown option \"colour\"");
    BALKS("SELECT * FROM read_csv(?)", "must be a file name");
    BALKS("SELECT * FROM 'missing.csv'", "missing.csv: cannot open file");
    BALKS("DELETE FROM 'missing.csv'", "no such table");
    GIVES("CREATE TABLE 'missing.csv' AS SELECT 1; SELECT * FROM 'missing.csv'", "1");
}
END_TEST

START_TEST(a_prepared_statement_notices_new_columns)
{
    sdb_stmt *stmt = NULL;

    write_file("a,b\n1,2\n");
    OK(sdb_stmt_prepare(sql, with_path("SELECT 0 UNION ALL SELECT a FROM read_csv(@)"),
                        SDB_SQL_WHOLE, &stmt, NULL));
    for (int round = 0; round < 2; round++) {
        OK(sdb_stmt_step(stmt));
        write_file(round ? "a,b\n2,1\n" : "b,a\n1,2\n");
        /* In the second round its instance is closed, and opened again. */
        for (int i = 0; i < 40 * round; i++) GIVES(with_path("SELECT b FROM read_csv(@)"), "1");
        SAYS(sdb_stmt_step(stmt), SDB_INVALID, "changed");
        OK(sdb_stmt_step(stmt));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(parameters_do_not_read_a_pipe_again)
{
    static const char rows[] = "a\n1\n2\n3\n";
    sdb_stmt *stmt = NULL;
    char query[100];
    int ends[2];

    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(write(ends[1], rows, strlen(rows)), (ssize_t)strlen(rows));
    ck_assert_int_eq(close(ends[1]), 0);
    (void)snprintf(query, sizeof query, "/* sdb:standard */ SELECT sum(a) "
                   "FROM read_csv('/dev/fd/%d') WHERE a + 0 > ?", ends[0]);
    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    for (int run = 0; run < 2; run++) {
        OK(run ? sdb_stmt_bind_text(stmt, 1, "1", 1) : sdb_stmt_bind_int(stmt, 1, 1));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 5);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
    ck_assert_int_eq(close(ends[0]), 0);
}
END_TEST

START_TEST(only_a_run_gives_a_statement_the_new_columns_of_its_file)
{
    sdb_stmt *stmt = NULL;

    write_file("a\n1\n");
    OK(sdb_stmt_prepare(sql, with_path("/* sdb:standard */ SELECT * FROM read_csv(@) WHERE a > ?"),
                        SDB_SQL_WHOLE, &stmt, NULL));
    write_file("c,b,a\n3,2,1\n");
    OK(sdb_stmt_bind_int(stmt, 1, 0));
    ck_assert_str_eq(sdb_stmt_result_type(stmt, 0).name, "INTEGER");
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 1);
    OK(sdb_stmt_step(stmt));
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 3);
    ck_assert_str_eq(sdb_stmt_name(stmt, 2), "a");
    sdb_stmt_free(stmt);
}
END_TEST

/* ---- warnings ----------------------------------------------------------------------------- */

#define WITH_SHORT_ROW "a,z\n1,1\n2,2\n3,3\n4,4\n5\n"
#define PADDED_FILE "read_csv(@, pad_rows = true)"

static unsigned warning_count;
static char last_warning[1024];

static void note_warning(void *context, const char *message)
{
    (void)context;
    ck_assert_uint_lt(strlen(message), sizeof last_warning);
    memcpy(last_warning, message, strlen(message) + 1);
    warning_count++;
}

static unsigned take_warnings(void)
{
    const unsigned count = warning_count;

    warning_count = 0;
    return count;
}

static unsigned warnings_of_run(sdb_stmt *stmt)
{
    sdb_status status;

    while ((status = sdb_stmt_step(stmt)) == SDB_OK) continue;
    ck_assert_int_eq(status, SDB_END);
    return take_warnings();
}

START_TEST(each_run_reports_the_warnings_of_the_current_file)
{
    sdb_stmt *stmt = NULL;

    sdb_sql_on_warning(sql, note_warning, NULL);
    write_file(WITH_SHORT_ROW);
    OK(sdb_stmt_prepare(sql, with_path("SELECT a FROM " PADDED_FILE), SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_uint_eq(take_warnings(), 1);
    ck_assert_ptr_nonnull(strstr(last_warning, "short row"));
    GIVES("CREATE TABLE replans(a)", "");
    ck_assert_uint_eq(warnings_of_run(stmt), 0);
    ck_assert_uint_eq(warnings_of_run(stmt), 1);
    write_file("a\n1\n");
    ck_assert_uint_eq(warnings_of_run(stmt), 0);
    write_file(WITH_SHORT_ROW);
    ck_assert_uint_eq(warnings_of_run(stmt), 1);
    sdb_stmt_free(stmt);
    GIVES(with_path("CREATE TABLE t AS SELECT a FROM " PADDED_FILE), "");
    ck_assert_uint_eq(take_warnings(), 1);
    OK(sdb_import_table(sql, path, "imported", NULL,
                        &(sdb_import_options){sizeof(sdb_import_options),
                                              .flags = SDB_IMPORT_RAGGED}, NULL));
    ck_assert_uint_eq(take_warnings(), 1);
}
END_TEST

START_TEST(a_run_with_other_parameters_repeats_the_warnings)
{
    sdb_stmt *stmt = NULL;

    sdb_sql_on_warning(sql, note_warning, NULL);
    write_file(WITH_SHORT_ROW);
    OK(sdb_stmt_prepare(sql, with_path("/* sdb:standard */ SELECT ? + 1 FROM " PADDED_FILE),
                        SDB_SQL_WHOLE, &stmt, NULL));
    for (int run = 0; run < 3; run++) {
        OK(run % 2 ? sdb_stmt_bind_real(stmt, 1, 0.5) : sdb_stmt_bind_int(stmt, 1, 1));
        ck_assert_uint_eq(warnings_of_run(stmt), 1);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(widening_a_column_keeps_its_values)
{
    sdb_sql_on_warning(sql, note_warning, NULL);
    GIVES("PRAGMA dialect = standard", "");
    GIVES("CREATE TABLE t(l BIGINT[], o STRUCT(day DATE, ok BOOLEAN))", "");
    write_file("{\"l\":[9007199254740993],\"o\":{\"day\":\"2020-01-31\",\"ok\":true}}");
    OK(load("t", NULL, defaults));
    (void)take_warnings();
    write_file("{\"l\":[0.5],\"o\":{\"day\":\"2020-02-01 10:00:00\"}}");
    OK(load("t", NULL, defaults));
    GIVES("SELECT l[1], o.day FROM t",
          "9007199254740993|2020-01-31 00:00:00;0.5|2020-02-01 10:00:00");
    ck_assert_uint_eq(take_warnings(), 0);
    write_file("{\"l\":[],\"o\":{\"ok\":7}}");
    ck_assert_int_eq(load("t", NULL, defaults), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "cannot keep the file's values"));
}
END_TEST

static void count_file_warning(void *count, sdb_import_notice kind, const char *text)
{
    *(int *)count += kind == SDB_NOTICE_WARNING && strstr(text, "short row");
}

START_TEST(a_notice_callback_takes_the_warnings_of_files)
{
    int count = 0;

    sdb_sql_on_warning(sql, note_warning, NULL);
    OK(sdb_import_on_notice(sql, count_file_warning, &count));
    write_file(WITH_SHORT_ROW);
    GIVES(with_path("SELECT count(*) FROM " PADDED_FILE), "5");
    ck_assert(count == 1 && take_warnings() == 0);
    GIVES("PRAGMA loading_dump = ON; BEGIN; CREATE TABLE t(id SERIAL);"
          "INSERT INTO t VALUES (NULL); COMMIT", "");
    ck_assert(count == 1 && take_warnings() == 1);
}
END_TEST

static sdb_status warn_of_argument(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);
    char message[2048];

    (void)snprintf(message, sizeof message, "%.*s", (int)text.size, (const char *)text.data);
    sdb_sql_warn(sql, message);
    return SDB_OK;
}

START_TEST(warnings_are_distinct_bounded_and_printable)
{
    sdb_sql_on_warning(sql, note_warning, NULL);
    OK(sdb_sql_define(sql, &(sdb_function){sizeof(sdb_function), "warn", 1,
                                           .each = warn_of_argument}));
    for (int i = 0; i < 3; i++) { /* the last comes from the plan cache */
        GIVES("SELECT count(warn(value % 3)) FROM generate_series(1, 500)", "0");
        ck_assert_uint_eq(take_warnings(), 3);
    }
    GIVES("SELECT count(warn(value)) FROM generate_series(1, 500)", "0");
    ck_assert_uint_eq(take_warnings(), 101);
    ck_assert_str_eq(last_warning, "further warnings are not shown");
    GIVES("SELECT count(warn(CAST(x'610aff1bc3a9c3' AS TEXT)))", "0");
    ck_assert_str_eq(last_warning, "a???\xc3\xa9?");
    GIVES("SELECT count(warn(replace(hex(zeroblob(400)), '0', char(233))))", "0");
    ck_assert_uint_eq(strlen(last_warning), 1022);
    ck_assert_uint_eq(take_warnings(), 2);
}
END_TEST

static sdb_verdict deny_attach(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_ATTACH ? SDB_DENY : SDB_ALLOW;
}

START_TEST(only_trusted_statements_read_files)
{
    write_file("a\n1\n");
    DO(with_path("CREATE VIEW v AS SELECT * FROM read_csv(@); CREATE TABLE t(a);"
                 "CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT * FROM read_csv(@); END;"
                 "CREATE TEMP VIEW mine AS SELECT * FROM read_csv(@)"));
    BALKS("SELECT * FROM v", "unsafe use of read_csv()");
    BALKS("INSERT INTO t VALUES (1)", "unsafe use of read_csv()");
    BALKS(with_path("CREATE VIRTUAL TABLE x USING read_csv(@)"), "read_csv");
    GIVES("SELECT * FROM mine", "1");
    sdb_sql_on_access(sql, deny_attach, NULL);
    BALKS(with_path("CREATE TABLE u AS SELECT * FROM read_csv(@)"), "not authorized");
    sdb_sql_on_access(sql, NULL, NULL);
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 0));
    BALKS("COPY (SELECT 1) TO '/dev/null'", "COPY is disabled");
    BALKS("SELECT * FROM mine", "is disabled");
    BALKS("SELECT * FROM 'any.csv'", "no such table");
}
END_TEST

static sdb_status give_one_row(sdb_call *call)
{
    sdb_give_int(call, 42);
    return sdb_give_row(call) == SDB_OK ? SDB_END : SDB_NOMEM;
}

START_TEST(a_program_keeps_its_own_function_of_that_name)
{
    const sdb_function own = {.size = sizeof own, .name = "read_csv", .args = 1,
                              .rows = give_one_row, .columns = "n"};

    OK(sdb_sql_define(sql, &own));
    GIVES("SELECT n FROM read_csv('missing.csv')", "42");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("import in SQL");
    TCase *cases[] = {tcase_create("tables"), tcase_create("functions")};

    tcase_add_loop_test(cases[0], a_late_misfit_widens_its_column, 0, 3);
    tcase_add_test(cases[0], an_existing_table_decides_how_cells_are_read);
    tcase_add_test(cases[0], a_load_can_be_cancelled_at_any_call);
    tcase_add_test(cases[0], late_rows_settle_conventions_and_add_members);
    tcase_add_loop_test(cases[0], a_failed_load_changes_nothing, 0, 2);
    tcase_add_test(cases[1], files_are_tables);
    tcase_add_test(cases[1], a_prepared_statement_notices_new_columns);
    tcase_add_test(cases[1], parameters_do_not_read_a_pipe_again);
    tcase_add_test(cases[1], only_a_run_gives_a_statement_the_new_columns_of_its_file);
    tcase_add_test(cases[1], each_run_reports_the_warnings_of_the_current_file);
    tcase_add_test(cases[1], a_run_with_other_parameters_repeats_the_warnings);
    tcase_add_test(cases[1], widening_a_column_keeps_its_values);
    tcase_add_test(cases[1], a_notice_callback_takes_the_warnings_of_files);
    tcase_add_test(cases[1], warnings_are_distinct_bounded_and_printable);
    tcase_add_test(cases[1], only_trusted_statements_read_files);
    tcase_add_test(cases[1], a_program_keeps_its_own_function_of_that_name);
    for (size_t i = 0; i < sizeof cases / sizeof(TCase *); i++) {
        tcase_add_checked_fixture(cases[i], open_database, close_database);
        tcase_set_timeout(cases[i], 120);
        suite_add_tcase(suite, cases[i]);
    }
    return suite_run(suite);
}
