/* SPDX-License-Identifier: Apache-2.0 */
/* test_column.c: column tables through SQL and sdb/column.h. The other parts are listed in main. */
#include <math.h>
#include <stdarg.h>

#include "engine/base/bytes.h"
#include "tests/models/column/column_tests.h"

sdb_db *db;
sdb_sql *sql;
static struct io *disk;

sdb_sql *new_connection(void)
{
    sdb_sql *connection;

    OK(sdb_sql_open(db, NULL, &connection));
    return connection;
}

void open_database(void)
{
    const sdb_options options = kv_options(4096);

    disk = kv_disk(1);
    db = kv_open(disk, &options);
    sql = new_connection();
}

void reopen_database(void)
{
    const sdb_options options = kv_options(4096);

    sdb_sql_close(sql);
    db = kv_reopen(disk, &options, db);
    sql = new_connection();
}

void close_database(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(disk);
}

const char *format(const char *pattern, ...)
{
    static char text[2000];
    va_list args;

    va_start(args, pattern);
    (void)vsnprintf(text, sizeof text, pattern, args);
    va_end(args);
    return text;
}

static int digest_row(void *context, sdb_stmt *row)
{
    uint64_t *digest = context;

    for (unsigned i = 0; i < sdb_stmt_columns(row); i++) {
        const sdb_type type = sdb_stmt_type(row, i);
        const int64_t n = type == SDB_INTEGER ? sdb_stmt_int(row, i) : 0;
        const double r = type == SDB_REAL ? sdb_stmt_real(row, i) : 0;
        const sdb_slice bytes = type >= SDB_TEXT   ? sdb_stmt_text(row, i)
                                : type == SDB_REAL ? (sdb_slice){&r, sizeof r}
                                                   : (sdb_slice){&n, sizeof n};

        *digest = sdb__digest(bytes.data, bytes.size, *digest + type);
    }
    return 0;
}

uint64_t query_digest(sdb_sql *connection, const char *query)
{
    uint64_t digest = 0;

    if (sdb_sql_exec(connection, query, digest_row, &digest) != SDB_OK)
        ck_abort_msg("%s: %s", query, sdb_errmsg());
    return digest;
}

sdb_keyspace *keyspace_of(const char *table)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    OK(sdb_keyspace_next(db, format("sql/%s/", table), name));
    return kv_keyspace(db, name);
}

void expect_rows(sdb_sql *connection, const char *text, const char *wanted)
{
    const char *rows = sql_rows(connection, text);

    if (strcmp(rows, wanted) != 0) ck_abort_msg("%s: %.500s, not %s", text, rows, wanted);
}

void expect_error(sdb_sql *connection, const char *text, const char *part)
{
    const char *said = sql_rows(connection, text);

    if (!strstr(said, "SDB_") || !strstr(said, part)) ck_abort_msg("%s: %.500s", text, said);
}

TCase *new_case(Suite *suite, const char *name)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_database, close_database);
    suite_add_tcase(suite, cases);
    return cases;
}

/* ---- definitions -------------------------------------------------------------------------- */

START_TEST(rows_are_validated_as_in_a_row_table)
{
    expect_rows(sql, "CREATE TABLE t(a INT NOT NULL CHECK (a < 9), b TEXT DEFAULT 'x', c REAL, "
                     "d AS (a * 2)) ENGINE = COLUMN;"
                     "INSERT INTO t(a, c) VALUES ('1', 2) RETURNING rowid, *", "1|1|x|2.0|2");
    expect_error(sql, "INSERT INTO t(a) VALUES (2), (NULL)", "NOT NULL constraint failed: t.a");
    expect_error(sql, "UPDATE t SET a = 9", "CHECK constraint failed");
    expect_rows(sql, "INSERT OR IGNORE INTO t(a, b) VALUES (10, 0), (3, 4);"
                     "UPDATE t SET a = a + 1; SELECT rowid, a, quote(b), d FROM t",
                "1|2|'x'|4;2|4|'4'|8");
    expect_rows(sql, "CREATE TABLE s(p DECIMAL(5, 2), d DATE) STRICT, ENGINE = COLUMN;"
                     "INSERT INTO s VALUES (10, '2026-01-31'), (9.5, NULL); VACUUM;"
                     "SELECT * FROM s WHERE p > 9 ORDER BY p", "9.50|NULL;10.00|2026-01-31");
    expect_error(sql, "INSERT INTO s VALUES (1, '2026-02-30')", "cannot store");
}
END_TEST

START_TEST(unsupported_features_are_refused_by_name)
{
    static const char *const cases[][2] = {
        {"CREATE TABLE u(a INTEGER PRIMARY KEY) ENGINE = COLUMN", "PRIMARY KEY"},
        {"CREATE TABLE u(a, b, PRIMARY KEY (a, b)) ENGINE = COLUMN", "PRIMARY KEY"},
        {"CREATE TABLE u(a UNIQUE) ENGINE = COLUMN", "UNIQUE"},
        {"CREATE TABLE u(a PRIMARY KEY) ENGINE = COLUMN, WITHOUT ROWID", "WITHOUT ROWID"},
        {"CREATE TABLE u(a) ENGINE = COLUMN(b)", "no arguments"},
        {"CREATE TABLE u(a) ENGINE = COLUMN, ENGINE = LSM", "only one ENGINE"},
        {"CREATE TABLE u(a) ENGINE = heap", "unknown storage engine"},
        {"CREATE VIRTUAL TABLE u USING column(a)", "no such module"},
        {"CREATE INDEX i ON t(a)", "indexes"},
        {"INSERT INTO t(rowid, a) VALUES (7, 7)", "rowid"},
        {"UPDATE t SET rowid = 7", "rowid"},
        {"INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", "ON CONFLICT"}};

    expect_rows(sql, "CREATE TABLE t(a) ENGINE = COLUMN; INSERT INTO t VALUES (1)", "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(sql, cases[i][0], cases[i][1]);
    expect_rows(sql, "SELECT name FROM sqlite_schema; SELECT rowid, a FROM t", "t;1|1");
}
END_TEST

START_TEST(tables_can_be_altered_in_a_transaction)
{
    expect_rows(sql, "CREATE TABLE t ENGINE = COLUMN AS " NUMBERS(600) "SELECT i, -i AS j FROM n;"
                     "UPDATE t SET j = 0 WHERE i = 2; BEGIN; INSERT INTO t VALUES (601, 1);"
                     "ALTER TABLE t ADD k DEFAULT 'old'; INSERT INTO t VALUES (602, 2, 'new');"
                     "ALTER TABLE t DROP COLUMN j; ALTER TABLE t RENAME COLUMN i TO id;"
                     "ALTER TABLE t ADD g AS (id + 1); ALTER TABLE t RENAME TO u;"
                     "SELECT * FROM u WHERE id IN (1, 2, 601, 602) ORDER BY id",
                "1|old|2;2|old|3;601|old|602;602|new|603");
    expect_rows(sql, "ROLLBACK; SELECT count(*), sum(j) FROM t", "600|-180298");
    expect_rows(sql, "ALTER TABLE t DROP COLUMN i; ALTER TABLE t ADD i DEFAULT 5;"
                     "SELECT sum(i), sum(j) FROM t WHERE i = 5; PRAGMA integrity_check; VACUUM;"
                     "SELECT sum(i), sum(j) FROM t; PRAGMA integrity_check",
                "3000|-180298;ok;3000|-180298;ok");
    expect_error(sql, "ALTER TABLE t ADD CHECK (j < 0)", "constraint failed");
    expect_rows(sql, "ALTER TABLE t ALTER j SET NOT NULL", "");
    expect_error(sql, "INSERT INTO t(i) VALUES (1)", "NOT NULL");
    expect_rows(sql, "DROP TABLE t; SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

START_TEST(triggers_and_foreign_keys_apply)
{
    expect_rows(sql, "PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY);"
                     "CREATE TABLE t(a REFERENCES p ON DELETE CASCADE, b) ENGINE = COLUMN;"
                     "CREATE TABLE log(x); INSERT INTO p VALUES (1), (2), (3);"
                     "INSERT INTO t VALUES (1, 'one'), (2, 'two'), (3, 'three');"
                     "CREATE TRIGGER d AFTER DELETE ON t BEGIN INSERT INTO log VALUES (old.b); END;"
                     "CREATE TRIGGER u BEFORE UPDATE ON t WHEN old.a = 2 "
                     "BEGIN DELETE FROM t WHERE a = 3; END;"
                     "DELETE FROM p WHERE id = 1; UPDATE t SET b = upper(b);"
                     "SELECT * FROM t; SELECT * FROM log", "2|TWO;one;three");
    expect_error(sql, "INSERT INTO t VALUES (9, 9)", "FOREIGN KEY");
    expect_rows(sql, "DROP TABLE t; SELECT name FROM sqlite_schema", "p;log");
}
END_TEST

START_TEST(each_column_gets_the_encoding_that_suits_it)
{
    expect_rows(sql, "CREATE TABLE t ENGINE = COLUMN AS " NUMBERS(3000)
                     "SELECT 7 a, i * 7919 % 1000 b, i * 60 c, i / 300 * 7919 % 1000 d, "
                     "'name ' || (i % 9) e, i * 7919 % 1000 / 100.0 f, "
                     "'https://example.org/page/' || i g, randomblob(9) h FROM n;"
                     "SELECT group_concat(encoding) FROM column_stats",
                "constant,bit-packing,delta,run-length,dictionary,ALP,FSST,plain");
    expect_rows(sql, "DELETE FROM t WHERE b = 1; SELECT encoding, row_count FROM column_stats "
                     "WHERE column_name IS NULL", "unmerged|3");
    OK(sdb_column_merge(sql, NULL, "t"));
    expect_rows(sql, "SELECT count(*), min(row_count), sum(column_name = 'rowid') "
                     "FROM column_stats", "9|2997|1");
}
END_TEST

/* ---- transactions ------------------------------------------------------------------------- */

START_TEST(writers_conflict_only_on_the_same_row)
{
    sdb_sql *other = new_connection(), *third = new_connection();

    expect_rows(sql, "CREATE TABLE t ENGINE = COLUMN AS " NUMBERS(600) "SELECT i, 0 v FROM n;"
                     "UPDATE t SET v = 1 WHERE i < 9; BEGIN; UPDATE t SET v = 2 WHERE i = 1;"
                     "INSERT INTO t VALUES (-1, 0)", "");
    expect_rows(other, "UPDATE t SET v = 3 WHERE i = 2; INSERT INTO t VALUES (-2, 0)", "");
    OK(sdb_column_merge(other, NULL, "t"));
    expect_rows(sql, "SELECT v FROM t WHERE i = 2; COMMIT; SELECT i, v FROM t WHERE i < 3",
                "1;1|2;2|3;-1|0;-2|0");
    expect_rows(sql, "BEGIN; UPDATE t SET v = 4 WHERE i = 5", "");
    expect_rows(other, "DELETE FROM t WHERE i = 5", "");
    OK(sdb_column_merge(third, NULL, "t"));
    expect_error(sql, "COMMIT", "SDB_CONFLICT");
    expect_rows(sql, "SELECT count(*) FROM t WHERE i = 5; PRAGMA integrity_check", "0;ok");
    sdb_sql_close(other);
    sdb_sql_close(third);
}
END_TEST

START_TEST(a_serializable_scan_conflicts_with_an_insert_but_not_a_merge)
{
    sdb_sql *other = new_connection();

    expect_rows(sql, "CREATE TABLE t(a) ENGINE = COLUMN; INSERT INTO t VALUES (1);"
                     "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t SELECT sum(a) FROM t", "");
    OK(sdb_column_merge(other, NULL, "t"));
    expect_rows(sql, "COMMIT; BEGIN ISOLATION LEVEL SERIALIZABLE;"
                     "INSERT INTO t SELECT sum(a) FROM t", "");
    expect_rows(other, "INSERT INTO t VALUES (5)", "");
    expect_error(sql, "COMMIT", "SDB_CONFLICT");
    sdb_sql_close(other);
}
END_TEST

/* With `_i`, the merge comes before the load has enough rows to set its barrier. */
START_TEST(a_merge_does_not_overlap_a_concurrent_load)
{
    static const char load[] = NUMBERS(700) "INSERT INTO t SELECT 1 FROM n";
    sdb_sql *other = new_connection();

    expect_rows(sql, "CREATE TABLE t(a) ENGINE = COLUMN; INSERT INTO t VALUES (0); BEGIN", "");
    expect_rows(sql, _i ? NUMBERS(300) "INSERT INTO t SELECT 1 FROM n" : load, "");
    expect_rows(other, "INSERT INTO t VALUES (0)", "");
    OK(sdb_column_merge(other, NULL, "t"));
    expect_rows(sql, load, "");
    expect_rows(sql, "COMMIT", "");
    for (int merged = 0; merged < 2; merged++) {
        expect_rows(sql, "PRAGMA integrity_check; SELECT count(DISTINCT rowid) - 2, sum(a) FROM t",
                    _i ? "ok;1000|1000" : "ok;1400|1400");
        ck_assert(query_digest(sql, "SELECT rowid FROM t") ==
                  query_digest(sql, "SELECT rowid FROM t ORDER BY rowid + 0"));
        OK(sdb_column_merge(other, NULL, "t"));
    }
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_failed_statement_keeps_the_rows_buffered_before_it)
{
    expect_rows(sql, "CREATE TABLE t(a CHECK (a < 70000)) ENGINE = COLUMN; BEGIN;"
                     "INSERT INTO t VALUES (-1), (-2)", "");
    expect_error(sql, NUMBERS(70000) "INSERT INTO t SELECT i FROM n", "CHECK");
    expect_rows(sql, "INSERT INTO t VALUES (-3); COMMIT; SELECT a FROM t", "-1;-2;-3");
}
END_TEST

START_TEST(small_commits_are_merged_into_few_groups)
{
    expect_rows(sql, "CREATE TABLE t(a) ENGINE = COLUMN", "");
    for (int i = 0; i < 64; i++) expect_rows(sql, NUMBERS(200) "INSERT INTO t SELECT i FROM n", "");
    expect_rows(sql, "SELECT sum(segments) < 8, total(row_count) FILTER (WHERE NOT segments) < 2000"
                     " FROM column_stats; SELECT count(*), sum(a) FROM t", "1|1;12800|1286400");
}
END_TEST

/* ---- the C API ---------------------------------------------------------------------------- */

/* A column table takes whole vectors. With a CHECK, or in a row table, they go row by row. */
START_TEST(arrays_are_appended_as_one_insert)
{
    enum { COUNT = 2500 };
    static const char *const endings[] = {") ENGINE = COLUMN", " CHECK (1)) ENGINE = COLUMN", ")"};
    static int64_t ints[COUNT];
    static double reals[COUNT];
    static sdb_slice texts[COUNT];
    static uint8_t nulls[COUNT];
    sdb_column_array arrays[] = {{SDB_INTEGER, ints, NULL}, {SDB_REAL, reals, NULL},
                                 {SDB_TEXT, texts, nulls},  {SDB_NULL, NULL, NULL}};

    for (int i = 0; i < COUNT; i++) {
        ints[i] = i;
        reals[i] = i == 1 ? NAN : i / 2.0;
        texts[i] = i % 2 ? TEXT("12") : (sdb_slice){NULL, 0};
    }
    nulls[COUNT - 1] = 1;
    expect_rows(sql, format("CREATE TABLE t(a INT NOT NULL, b NUMERIC, c INT, d%s", endings[_i]),
                "");
    OK(sdb_column_append(sql, NULL, "t", arrays, 4, COUNT));
    ck_assert_int_eq(sdb_sql_changes(sql), COUNT);
    ck_assert_int_eq(sdb_sql_last_rowid(sql), COUNT);
    expect_rows(sql, "SELECT a, b, quote(c), d FROM t WHERE a < 3 OR a = 2499",
                "0|0|''|NULL;1|NULL|12|NULL;2|1|''|NULL;2499|1249.5|NULL|NULL");
    expect_rows(sql, "BEGIN", "");
    OK(sdb_column_append(sql, "main", "t", arrays, 4, 10));
    arrays[0].nulls = nulls;
    SAYS(sdb_column_append(sql, NULL, "t", arrays, 4, COUNT), SDB_CONSTRAINT, "NOT NULL");
    expect_rows(sql, "SELECT count(*) FROM t; ROLLBACK; SELECT count(*) FROM t", "2510;2500");
    SAYS(sdb_column_append(sql, NULL, "t", arrays, 3, 1), SDB_INVALID, "4 columns");
    SAYS(sdb_column_append(sql, NULL, "no\"ne", arrays, 4, 1), SDB_INVALID, "no such table");
    IS(sdb_column_merge(sql, NULL, "t"), _i == 2 ? SDB_INVALID : SDB_OK);
}
END_TEST

START_TEST(running_out_of_memory_loses_nothing)
{
    static const char work[] = "BEGIN;" NUMBERS(600) "INSERT INTO t SELECT i / 8.0, 'text number '"
        " || i, (i % 3) || 'x' FROM n; UPDATE t SET a = 1 WHERE rowid % 200 = 0; COMMIT; VACUUM";
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    sdb_status status = SDB_NOMEM;

    options.allocator = &allocator;
    for (long allowed = 0; status != SDB_OK; allowed += suite_count(13, 1)) {
        sdb_sql *own;
        sdb_db *memory;

        MUST(sdb_open(":memory:", &options, &memory));
        MUST(sdb_sql_open(memory, NULL, &own));
        expect_rows(own, "CREATE TABLE t(a, b, c) ENGINE = COLUMN", "");
        ledger.once = true;
        ledger.left = allowed;
        status = sdb_sql_exec(own, work, NULL, NULL);
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%s", sdb_errmsg());
        if (ledger.left < 0) status = SDB_NOMEM; /* a merge may have absorbed the failure */
        ledger.left = -1;
        if (sdb_sql_txn(own)) expect_rows(own, "COMMIT", "");
        expect_rows(own, "SELECT count(*) % 600 FROM t; PRAGMA quick_check", "0;ok");
        sdb_sql_close(own);
        MUST(sdb_close(memory));
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("column");
    TCase *cases = new_case(suite, "sql");

    tcase_add_test(cases, rows_are_validated_as_in_a_row_table);
    tcase_add_test(cases, unsupported_features_are_refused_by_name);
    tcase_add_test(cases, tables_can_be_altered_in_a_transaction);
    tcase_add_test(cases, triggers_and_foreign_keys_apply);
    tcase_add_test(cases, each_column_gets_the_encoding_that_suits_it);
    tcase_add_loop_test(cases, arrays_are_appended_as_one_insert, 0, 3);
    tcase_add_test(cases, running_out_of_memory_loses_nothing);
    cases = new_case(suite, "transactions");
    tcase_add_test(cases, writers_conflict_only_on_the_same_row);
    tcase_add_test(cases, a_serializable_scan_conflicts_with_an_insert_but_not_a_merge);
    tcase_add_loop_test(cases, a_merge_does_not_overlap_a_concurrent_load, 0, 2);
    tcase_add_test(cases, a_failed_statement_keeps_the_rows_buffered_before_it);
    tcase_add_test(cases, small_commits_are_merged_into_few_groups);
    add_segment_cases(suite);
    add_model_cases(suite);
    add_format_cases(suite);
    add_crash_cases(suite);
    return kv_main(suite);
}
