/* SPDX-License-Identifier: Apache-2.0 */
/* test_methods.c: the SQL side of access methods, with the methods of toy_methods.h. */
#include <stdio.h>

#include "tests/sql/method/toy_methods.h"
#include "tests/sql/sql_fixture.h"

static struct kv_ledger ledger;
static sdb_allocator allocator;
static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void connect_with_toys(void)
{
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb__method_register(sql, &toy_bag, NULL));
    OK(sdb__method_register(sql, &toy_tens, NULL));
}

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(4096);
    ledger.left = -1;
    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    db = kv_open(io, &options);
    connect_with_toys();
    DO("CREATE VIRTUAL TABLE b USING bag; INSERT INTO b VALUES (1), (2), (3), (4);"
       "CREATE TABLE t(id INTEGER PRIMARY KEY, n INTEGER, note TEXT);"
       "INSERT INTO t VALUES (1, 11, 'a'), (2, 12, 'b'), (3, 25, 'c');"
       "CREATE INDEX i ON t USING tens(n)");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    ck_assert_int_eq(toy_counts.open_instances, 0);
    ck_assert_int_eq(toy_counts.open_cursors, 0);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void reopen(void)
{
    sdb_sql_close(sql);
    db = kv_lose_power(io, &options, db);
    connect_with_toys();
}

static unsigned count_keyspaces(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    unsigned count = 0;

    while (sdb_keyspace_next(db, name, name) == SDB_OK) count++;
    return count;
}

static void plan_has(const char *query, const char *wanted)
{
    char text[400];
    const char *plan;

    (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN %s", query);
    plan = sql_rows(sql, text);
    ck_assert_msg(strstr(plan, wanted + (*wanted == '!')) ? *wanted != '!' : *wanted == '!',
                  "%s: %s", query, plan);
}

START_TEST(a_virtual_table_is_read_and_written_like_any_other)
{
    GIVES("SELECT * FROM b", "1;2;3;4");
    GIVES("SELECT rowid, v, scale FROM b WHERE v > 3", "4|4|1");
    DO("UPDATE b SET v = v + 10 WHERE v < 3; DELETE FROM b WHERE rowid = 4");
    DO("UPDATE b SET rowid = 9 WHERE rowid = 3; INSERT INTO b(rowid, v) VALUES ('20', 5)");
    GIVES("SELECT rowid, v FROM b", "1|11;2|12;9|3;20|5");
    GIVES("SELECT last_insert_rowid(), changes()", "20|1");
    GIVES("DELETE FROM b WHERE v = 12 RETURNING rowid, v", "2|12");
    DO("INSERT INTO b SELECT v + 100 FROM b");
    GIVES("SELECT count(*), max(rowid), min(v) FROM b", "6|111|3");
    BALKS("INSERT INTO b(rowid, v) VALUES ('x', 1)", "datatype mismatch");
    GIVES("DELETE FROM b; SELECT changes(), count(*) FROM b", "6|0");
}
END_TEST

START_TEST(conflict_clauses_apply_to_a_virtual_table)
{
    BALKS("INSERT INTO b VALUES (5), (-1)", "negative");
    DO("INSERT OR IGNORE INTO b VALUES (6), (-1), (7)");
    BALKS("INSERT OR FAIL INTO b VALUES (8), (-1), (9)", "negative");
    BALKS("BEGIN; INSERT INTO b VALUES (10); INSERT OR ROLLBACK INTO b VALUES (-1)", "negative");
    BALKS("COMMIT", "no transaction");
    GIVES("SELECT v FROM b WHERE v > 4", "6;7;8");
}
END_TEST

START_TEST(terms_order_and_limit_are_pushed_down)
{
    toy_counts.rows_read = 0;
    GIVES("SELECT v FROM b WHERE 3 = rowid", "3");
    GIVES("SELECT v FROM b ORDER BY rowid DESC LIMIT 2", "4;3");
    ck_assert_uint_eq(toy_counts.rows_read, 3);
    ck_assert_uint_eq(toy_counts.last_limit, 2);
    GIVES("SELECT v FROM b WHERE v % 2 ORDER BY rowid DESC LIMIT 2", "3;1");
    ck_assert_uint_eq(toy_counts.last_limit, 0);
    GIVES("SELECT v FROM b ORDER BY rowid DESC, v LIMIT 2", "4;3");
    GIVES("SELECT v FROM b WHERE rowid IN (2, 4, 8) ORDER BY v", "2;4");
    GIVES("SELECT v FROM b WHERE rowid = 1 OR rowid = 1 + 2 ORDER BY v", "1;3");
    plan_has("SELECT v FROM b ORDER BY rowid DESC", "!ORDER BY");
    plan_has("SELECT v FROM t JOIN b ON b.rowid = t.id", "SCAN b VIRTUAL TABLE INDEX lookup");
    GIVES("SELECT note, v FROM t LEFT JOIN b ON b.rowid = t.id + 2", "a|3;b|4;c|NULL");
    GIVES("SELECT note, v FROM t RIGHT JOIN b ON b.rowid = t.id ORDER BY v",
          "a|1;b|2;c|3;NULL|4");
    GIVES("SELECT (SELECT v FROM b WHERE rowid = id * 2) FROM t", "2;4;NULL");
}
END_TEST

START_TEST(hidden_columns_are_arguments_in_any_join_order)
{
    GIVES("SELECT * FROM b(10)", "10;20;30;40");
    GIVES("SELECT sum(v) FROM b, t WHERE scale = id", "60");
    GIVES("SELECT sum(v) FROM t, b(id)", "60");
    GIVES("SELECT sum(v) FROM b(t.id) JOIN t", "60");
    GIVES("SELECT id, v FROM t LEFT JOIN b(n) ON v > 90", "1|NULL;2|NULL;3|100");
    GIVES("SELECT sum(v) FROM b WHERE scale IN (2, 3)", "50");
    GIVES("SELECT sum(x.v) FROM b x, b y WHERE x.scale IN (2, 3) AND y.scale IN (1, 2)", "400");
    GIVES("CREATE VIEW w AS SELECT v FROM b(2); SELECT max(v) FROM w", "8");
    BALKS("SELECT * FROM b(1, 2)", "too many arguments on b() - max 1");
    BALKS("SELECT * FROM b(y.v) AS x, b(x.v) AS y", "no query solution");
    GIVES("SELECT name, type, hidden FROM pragma_table_xinfo('b')", "v|INTEGER|0;scale||1");
    GIVES("SELECT name FROM pragma_table_info('b')", "v");
}
END_TEST

START_TEST(one_argument_can_take_its_value_from_another)
{
    GIVES("SELECT value FROM generate_series WHERE start = 3 AND stop = start", "3");
    BALKS("SELECT * FROM generate_series(1) WHERE stop = step AND step = 4", "takes one value");
    GIVES("SELECT value FROM generate_series(3, 9) WHERE step = start", "3;6;9");
    GIVES("SELECT id, value FROM t LEFT JOIN generate_series ON start = id AND stop = start",
          "1|1;2|2;3|3");
    GIVES("SELECT count(*) FROM generate_series(1, 3) JOIN generate_series USING (start, stop)",
          "9");
}
END_TEST

START_TEST(a_method_overloads_functions_of_its_columns)
{
    GIVES("SELECT twice(v) FROM b ORDER BY twice(v) DESC LIMIT 2", "8.04;6.03");
    GIVES("SELECT v FROM b WHERE twice(v) BETWEEN 4 AND 7", "2;3");
    GIVES("SELECT (SELECT twice(v)) FROM t LEFT JOIN b ON b.rowid = id + 2", "6.03;8.04;NULL");
    BALKS("SELECT twice(n) FROM t", "no such function: twice");
    BALKS("SELECT v FROM b WHERE v MATCH 1", "unable to use function MATCH");
}
END_TEST

START_TEST(an_index_method_follows_its_table)
{
    plan_has("SELECT note FROM t WHERE n = 12", "SEARCH t USING TENS INDEX i (lookup)");
    GIVES("SELECT note, tens FROM t WHERE n = 12", "b|1");
    GIVES("UPDATE t SET note = note WHERE n = 12 RETURNING tens", "1");
    GIVES("SELECT tens FROM t NOT INDEXED WHERE n = 12", "NULL");
    GIVES("SELECT 7 AS tens FROM t WHERE tens = 7 AND n = 12", "7");
    DO("UPDATE t SET n = 13 WHERE id = 3; REPLACE INTO t VALUES (1, 44, 'd');"
       "UPDATE t SET id = 8 WHERE id = 2");
    GIVES("SELECT id FROM t WHERE n = 13 UNION ALL SELECT id FROM t WHERE n = 12", "3;8");
    BALKS("INSERT OR FAIL INTO t VALUES (20, -1, '')", "negative");
    DO("CREATE INDEX partial ON t USING tens(n * 2) /* , */ WHERE note <> 'd' -- end");
    DO("INSERT INTO t VALUES (9, 50, 'd'), (10, 50, 'e'); UPDATE t SET note = 'f' WHERE id = 1");
    plan_has("SELECT id FROM t WHERE n * 2 = 100 AND note <> 'd'", "INDEX partial");
    GIVES("SELECT id FROM t WHERE n * 2 = 100 AND note <> 'd'", "10");
    GIVES("SELECT id FROM t WHERE n * 2 = 100", "9;10");
    DO("ALTER TABLE t RENAME n TO m; ALTER TABLE t RENAME TO u; ANALYZE; REINDEX");
    BALKS("ALTER TABLE u DROP COLUMN m", "index \"i\"");
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("DELETE FROM u; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(reindex_repairs_what_the_check_of_a_method_finds)
{
    sdb_keyspace *entries;

    OK(sdb_keyspace_open(db, "sql/i/3+1", SDB_KEYSPACE_MUST_EXIST, &entries));
    OK(sdb_del_range(NULL, entries, NULL));
    GIVES("REINDEX b; PRAGMA integrity_check", "index i: row 1 differs");
    GIVES("BEGIN; REINDEX t; PRAGMA integrity_check; ROLLBACK; PRAGMA integrity_check",
          "ok;index i: row 1 differs");
    GIVES("REINDEX i; PRAGMA integrity_check; SELECT note FROM t WHERE n = 12", "ok;b");
}
END_TEST

START_TEST(single_row_statements_share_one_flush)
{
    toy_counts.flushes = 0;
    DO("BEGIN; INSERT INTO b VALUES (5); INSERT INTO b VALUES (6); INSERT INTO b VALUES (7)");
    ck_assert_int_eq(toy_counts.flushes, 0);
    DO("COMMIT");
    ck_assert_int_eq(toy_counts.flushes, 1);
}
END_TEST

START_TEST(rollbacks_keep_exactly_the_earlier_buffered_rows)
{
    DO("CREATE TABLE parent(k PRIMARY KEY); INSERT INTO parent VALUES (1), (2);"
       "CREATE TABLE child(n REFERENCES parent ON UPDATE CASCADE);"
       "CREATE INDEX j ON child USING tens(n); PRAGMA foreign_keys = ON");
    DO("BEGIN; INSERT INTO b VALUES (5)");
    BALKS("INSERT INTO b SELECT 20 - value FROM generate_series(1, 30)", "negative");
    DO("INSERT INTO b VALUES (6)");
    BALKS("INSERT INTO t SELECT 100 + v, 5 - v, '' FROM b", "negative"); /* flushes b to read it */
    DO("INSERT INTO b VALUES (7); SAVEPOINT s; INSERT INTO b VALUES (8); ROLLBACK TO s");
    DO("INSERT INTO child VALUES (1), (2)");
    BALKS("UPDATE parent SET k = 15 - 10 * k", "negative"); /* fails in a nested statement */
    DO("ALTER TABLE b RENAME TO c; INSERT INTO c VALUES (9); COMMIT");
    GIVES("SELECT v FROM c WHERE v > 4", "5;6;7;9");
    GIVES("SELECT n FROM child; PRAGMA integrity_check", "1;2;ok");
    GIVES("BEGIN; INSERT INTO c VALUES (10); ROLLBACK; SELECT max(v) FROM c", "9");
}
END_TEST

START_TEST(clean_up_drops_only_the_keyspaces_of_dropped_objects)
{
    const unsigned before = count_keyspaces();
    sdb_keyspace *orphan;

    DO("BEGIN; CREATE VIRTUAL TABLE gone USING bag(); INSERT INTO gone VALUES (1); ROLLBACK");
    BALKS("CREATE VIRTUAL TABLE bad USING bag(, f(1, ')') x /**/ , z)", "argument [f(1, ')') x]");
    DO("BEGIN; DROP TABLE b; DROP INDEX i; ROLLBACK");
    ck_assert_uint_eq(count_keyspaces(), before);
    /* A crash leaves the keyspaces of an uncommitted table for the next connection to sweep. */
    OK(sdb_keyspace_open(db, "sql/lost/9", 0, &orphan));
    OK(sdb_keyspace_open(db, "sql/lost/9+1", 0, &orphan));
    reopen();
    ck_assert_uint_eq(count_keyspaces(), before);
    GIVES("SELECT count(*) FROM b; PRAGMA integrity_check", "4;ok");
    DO("DROP TABLE b; DROP TABLE t");
    ck_assert_uint_eq(count_keyspaces(), before - 5);
    ck_assert_int_eq(toy_counts.open_instances, 0);
}
END_TEST

/* `_i`: whether another table then takes the names of its keyspaces. */
START_TEST(an_older_transaction_reads_all_keyspaces_of_a_dropped_table)
{
    sdb_sql *dropper = sql;

    DO("CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('old')");
    connect_with_toys();
    GIVES("BEGIN; SELECT count(*) FROM t", "3");
    OK(sdb_sql_exec(dropper, "DROP TABLE f", NULL, NULL));
    if (_i)
        OK(sdb_sql_exec(dropper, "CREATE VIRTUAL TABLE f USING fts5(a);"
                                 "INSERT INTO f VALUES ('new')", NULL, NULL));
    GIVES("SELECT a FROM f; SELECT a FROM f('old'); COMMIT", "old;old");
    sdb_sql_close(dropper);
}
END_TEST

START_TEST(a_missing_method_blocks_only_its_own_objects)
{
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    BALKS("SELECT * FROM b", "no such module: bag");
    BALKS("DROP TABLE b", "no such module: bag");
    BALKS("INSERT INTO t VALUES (5, 5, '')", "no such index method: tens");
    BALKS("PRAGMA integrity_check", "SDB_INVALID");
    GIVES("SELECT count(*) FROM t", "3");
    GIVES("SELECT rootpage, sql FROM sqlite_schema WHERE name = 'b'",
          "0|CREATE VIRTUAL TABLE b USING bag");
    DO("DROP INDEX i; INSERT INTO t VALUES (5, 5, '')");
}
END_TEST

START_TEST(a_running_query_outlives_the_drop_of_its_table)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT v FROM b", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    DO("DROP TABLE b");
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
    sdb_stmt_reset(stmt);
    SAYS(sdb_stmt_step(stmt), SDB_INVALID, "no such table");
    sdb_stmt_free(stmt);
}
END_TEST

static const char *const refusals[][2] = {
    {"CREATE VIRTUAL TABLE x USING nope(a)", "no such module: nope"},
    {"CREATE VIRTUAL TABLE x USING bag(a", "incomplete input"},
    {"CREATE VIRTUAL TABLE x USING bag(a; SELECT 1)", "incomplete input"},
    {"CREATE VIRTUAL TABLE x USING bag('a)", "unrecognized token"},
    {"CREATE VIRTUAL TABLE b USING bag", "table b already exists"},
    {"CREATE INDEX x ON t USING bag(n)", "no such index method: bag"},
    {"CREATE INDEX x ON t USING tens(n) WITH (a = 1)", "unexpected argument [a = 1]"},
    {"CREATE INDEX x ON t USING tens(nope)", "no such column: nope"},
    {"CREATE INDEX x ON t USING tens(nope + 1)", "no such column: nope"},
    {"CREATE INDEX x ON t USING tens('n')", "cannot be a literal"},
    {"CREATE UNIQUE INDEX x ON t USING tens(n)", "cannot be UNIQUE"},
    {"CREATE TABLE k(a PRIMARY KEY) WITHOUT ROWID; CREATE INDEX x ON k USING tens(a)", "rowids"},
    {"CREATE INDEX x ON b(v)", "virtual tables may not be indexed"},
    {"CREATE TRIGGER x AFTER INSERT ON b BEGIN SELECT 1; END", "triggers on virtual tables"},
    {"ALTER TABLE b ADD COLUMN c", "virtual tables may not be altered"},
    {"ALTER TABLE b RENAME v TO c", "virtual tables may not be altered"},
    {"INSERT INTO b VALUES (1) ON CONFLICT DO NOTHING", "UPSERT not implemented"},
    {"INSERT INTO t(n) VALUES (1) RETURNING tens", "tens"},
    {"PRAGMA writable_schema = 1; UPDATE sqlite_schema SET sql = 'CREATE TABLE b(v)' "
     "WHERE name = 'b'", "cannot be edited"},
};

START_TEST(unsupported_statements_are_refused)
{
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        BALKS(refusals[i][0], refusals[i][1]);
    GIVES("SELECT count(*) FROM sqlite_schema WHERE name = 'x'; PRAGMA integrity_check", "0;ok");
    DO("CREATE TABLE virtual(virtual AS (1) VIRTUAL, a); CREATE INDEX v ON virtual(a)");
}
END_TEST

START_TEST(running_out_of_memory_changes_nothing)
{
    static const char script[] =
        "SAVEPOINT s; CREATE VIRTUAL TABLE c USING bag; INSERT INTO c SELECT twice(v) FROM b(3);"
        "CREATE INDEX j ON t USING tens(id); UPDATE t SET n = tens WHERE n = 12; RELEASE s";
    long allowed = 0;

    for (const char *result = "SDB_"; *result; allowed += 1 + allowed / suite_count(40, 4000)) {
        ledger.left = allowed;
        result = sql_rows(sql, script);
        ledger.left = -1;
        if (!*result) break;
        ck_assert_msg(strstr(result, "memory"), "%s", result);
        if (strstr(result, "SDB_IO")) reopen(); /* a commit ran out halfway */
        if (sdb_sql_txn(sql)) DO("ROLLBACK");
        if (strcmp(sql_rows(sql, "SELECT count(*) FROM sqlite_schema"), "3") != 0) break;
        GIVES("SELECT n FROM t WHERE id = 2; PRAGMA integrity_check", "12;ok");
    }
    ck_assert_int_gt(allowed, 20);
    GIVES("SELECT sum(v) FROM c; SELECT n FROM t WHERE id = 2; PRAGMA integrity_check", "60;1;ok");
}
END_TEST

START_TEST(a_statement_survives_running_out_of_memory_while_it_is_planned_again)
{
    sdb_status status = SDB_NOMEM;
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT count(*) FROM b", SDB_SQL_WHOLE, &stmt, NULL));
    for (long allowed = 0; status != SDB_OK; allowed++) {
        DO(allowed % 2 ? "DROP VIEW w" : "CREATE VIEW w AS SELECT 1");
        ledger.left = allowed;
        status = sdb_stmt_step(stmt);
        ledger.left = -1;
        if (status != SDB_OK) OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 4);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("methods");
    TCase *cases = tcase_create("methods");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, a_virtual_table_is_read_and_written_like_any_other);
    tcase_add_test(cases, conflict_clauses_apply_to_a_virtual_table);
    tcase_add_test(cases, terms_order_and_limit_are_pushed_down);
    tcase_add_test(cases, hidden_columns_are_arguments_in_any_join_order);
    tcase_add_test(cases, one_argument_can_take_its_value_from_another);
    tcase_add_test(cases, a_method_overloads_functions_of_its_columns);
    tcase_add_test(cases, an_index_method_follows_its_table);
    tcase_add_test(cases, reindex_repairs_what_the_check_of_a_method_finds);
    tcase_add_test(cases, single_row_statements_share_one_flush);
    tcase_add_test(cases, rollbacks_keep_exactly_the_earlier_buffered_rows);
    tcase_add_test(cases, clean_up_drops_only_the_keyspaces_of_dropped_objects);
    tcase_add_loop_test(cases, an_older_transaction_reads_all_keyspaces_of_a_dropped_table, 0, 2);
    tcase_add_test(cases, a_missing_method_blocks_only_its_own_objects);
    tcase_add_test(cases, a_running_query_outlives_the_drop_of_its_table);
    tcase_add_test(cases, unsupported_statements_are_refused);
    tcase_add_test(cases, running_out_of_memory_changes_nothing);
    tcase_add_test(cases, a_statement_survives_running_out_of_memory_while_it_is_planned_again);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
