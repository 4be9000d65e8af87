/* SPDX-License-Identifier: Apache-2.0 */
/* test_redefine.c: writing to sqlite_schema: rules change, what is stored means what it did. */
#include <stdio.h>
#include <sdb/access.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

#define TABLE                                                                                      \
    "CREATE TABLE t(id INTEGER PRIMARY KEY, a VARCHAR(9) NOT NULL UNIQUE, b INT CHECK(b > 0), "    \
    "up REFERENCES t, g AS (b * (2 + 1)), UNIQUE(b, up))"
/* In the text of what has that name, `old` becomes `new`. */
#define EDIT(name, old, new)                                                                       \
    "UPDATE sqlite_schema SET sql = replace(sql, '" old "', '" new "') WHERE name = '" name "';"

static void setup(void)
{
    open_memory();
    DO(TABLE "; CREATE INDEX i ON t(g); CREATE VIEW v AS SELECT max(b) FROM t; CREATE TABLE log(x);"
       "CREATE TRIGGER r AFTER DELETE ON t BEGIN INSERT INTO log VALUES(old.a); END;"
       "INSERT INTO t VALUES(1, 'one', 1, NULL), (2, 'two', 2, 1);"
       "PRAGMA foreign_keys = ON; PRAGMA writable_schema = ON");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("PRAGMA integrity_check", "ok");
    close_memory();
}

START_TEST(rules_go_also_for_statements_that_another_connection_has_prepared)
{
    sdb_sql *other;
    sdb_stmt *insert;

    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_exec(other, "PRAGMA foreign_keys = ON", NULL, NULL));
    OK(sdb_stmt_prepare(other, "INSERT INTO t VALUES(3, NULL, -1, 99)", SDB_SQL_WHOLE, &insert,
                        NULL));
    SAYS(sdb_stmt_step(insert), SDB_CONSTRAINT, "NOT NULL");
    DO(EDIT("t", "(9) NOT NULL", "(99)"));
    SAYS(sdb_stmt_step(insert), SDB_CONSTRAINT, "CHECK");
    DO(EDIT("t", " CHECK(b > 0)", ""));
    SAYS(sdb_stmt_step(insert), SDB_CONSTRAINT, "FOREIGN KEY");
    DO(EDIT("t", " REFERENCES t", "") EDIT("t", "(2 + 1)", "( 2+1 /* three */)"));
    IS(sdb_stmt_step(insert), SDB_END);
    sdb_stmt_free(insert);
    sdb_sql_close(other);
    GIVES("SELECT id FROM t WHERE a IS NULL; SELECT id FROM t WHERE g = 6", "3;2");
    GIVES("DELETE FROM t WHERE id = 1; SELECT * FROM log", "one");
}
END_TEST

START_TEST(a_new_rule_has_to_hold_of_the_rows)
{
    BALKS(EDIT("t", "up REF", "up NOT NULL REF"), "NOT NULL constraint failed: t.up");
    BALKS(EDIT("t", "b > 0", "t.b > 1 -- more\n"), "CHECK constraint failed: t.b > 1");
    BALKS(EDIT("t", "b > 0", "c > 0"), "no such column: c");
    DO(EDIT("t", "b INT CHECK(b > 0)", "b INT NOT NULL CHECK(b < 3) CHECK(up > 0)"));
    BALKS("INSERT INTO t(a) VALUES('x')", "NOT NULL constraint failed: t.b");
    BALKS("INSERT INTO t(a, b) VALUES('x', 3)", "CHECK constraint failed: b < 3");
}
END_TEST

START_TEST(rows_that_are_older_than_a_column_keep_the_default_that_they_had)
{
    DO("CREATE TABLE w(k PRIMARY KEY, n CHECK(n)) WITHOUT ROWID;"
       "PRAGMA ignore_check_constraints = ON; INSERT INTO w VALUES(1, 0);"
       "PRAGMA ignore_check_constraints = OFF; ALTER TABLE w ADD c DEFAULT 5;"
       "ALTER TABLE t ADD c DEFAULT 5; ALTER TABLE t ADD d; CREATE INDEX ic ON t(c);"
       "INSERT INTO t(id, a) VALUES(0, 'new')");
    DO("UPDATE sqlite_schema SET sql = replace(replace(sql, ' CHECK(n)', ''), 'DEFAULT 5', "
       "'DEFAULT 5.0') WHERE name IN (SELECT 't' FROM t UNION SELECT 'w' FROM w)");
    GIVES("SELECT changes(), last_insert_rowid(), total_changes()", "2|0|6");
    DO("INSERT INTO t(a) VALUES('last'); INSERT INTO w(k) VALUES(2)");
    GIVES("SELECT c FROM t NOT INDEXED; SELECT c FROM w", "5;5;5;5.0;5;5.0");
}
END_TEST

START_TEST(autoincrement_comes_and_goes)
{
    DO(EDIT("t", "PRIMARY KEY", "PRIMARY KEY AUTOINCREMENT"));
    DO("INSERT INTO t(a) VALUES('x'); DELETE FROM t WHERE id = 3");
    GIVES("INSERT INTO t(a) VALUES('y') RETURNING id; SELECT * FROM sqlite_sequence", "4;t|4");
    BALKS(EDIT("sqlite_sequence", "seq)", "seq NOT NULL)"), "a system table");
    BALKS("DELETE FROM sqlite_schema WHERE name = 'sqlite_sequence'", "\"t\" depends on it");
    DO(EDIT("t", " AUTOINCREMENT", "") "SELECT * FROM sqlite_sequence");
}
END_TEST

START_TEST(views_and_triggers_are_edited_and_kept_as_create_keeps_them)
{
    DO(EDIT("r", "old.a", "old.b * 7"));
    DO("UPDATE sqlite_master SET sql = ' create view if not exists v as select sum(x) from log; ' "
       "WHERE type = 'view'");
    GIVES("DELETE FROM t WHERE id = 2; SELECT * FROM v", "14");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'v'",
          "CREATE VIEW v as select sum(x) from log");
}
END_TEST

static const char *const refused[][2] = {
    {EDIT("t", "VARCHAR(9)", "INT"), "column \"a\" cannot change its type"},
    {EDIT("t", "up", "down"), "column \"up\" cannot change its name or position"},
    {EDIT("t", "b INT", "b INT COLLATE NOCASE"), "cannot change its collation"},
    {EDIT("t", "(2 + 1))", "(2 + 1) + 1)"), "cannot change its generating expression"},
    {EDIT("t", " AS (b * (2 + 1))", ""), "cannot change its generating expression"},
    {EDIT("t", ", UNIQUE(b", ", more, UNIQUE(b"), "have 5 columns, not 6"},
    {EDIT("t", "NULL UNIQUE", "NULL"), "UNIQUE constraints cannot be changed"},
    {EDIT("t", ", UNIQUE(b, up)", ""), "UNIQUE constraints cannot be changed"},
    {EDIT("t", "(b, up)", "(b, up), UNIQUE(up)"), "UNIQUE constraints cannot be changed"},
    {EDIT("t", "(b, up)", "(up, b)"), "UNIQUE constraints cannot be changed"},
    {EDIT("t", "(b, up)", "(b, up DESC)"), "UNIQUE constraints cannot be changed"},
    {EDIT("t", "(b, up)", "(b COLLATE NOCASE, up)"), "UNIQUE constraints cannot be changed"},
    {EDIT("t", " PRIMARY KEY", ""), "PRIMARY KEY"},
    {EDIT("t", "up))", "up)) WITHOUT ROWID"), "WITHOUT ROWID, STRICT and ENGINE"},
    {EDIT("t", "up))", "up)) ENGINE = LSM"), "WITHOUT ROWID, STRICT and ENGINE"},
    {EDIT("w", "KEY(k, d)", "KEY(d, k)"), "PRIMARY KEY"},
    {EDIT("w", "(5, 2)", "(5, 1)"), "cannot change its type"},
    {EDIT("t", "b INT", "b INT DEFAULT (a)"), "is not constant"},
    {EDIT("t", "up))", "up)); DROP TABLE log"), "must be one CREATE statement"},
    {EDIT("t", "up))", "up)"), "incomplete input"},
    {EDIT("t", "TABLE t", "TABLE u"), "keep the name"},
    {EDIT("t", "TABLE t", "TEMP TABLE t"), "keep the name"},
    {EDIT("t", "CREATE", "EXPLAIN CREATE"), "for the same type of object"},
    {EDIT("log", "(x)", " AS SELECT 1 AS x"), "for the same type of object"},
    {EDIT("v", "VIEW", "TABLE"), "for the same type of object"},
    {EDIT("v", "max(b)", "?"), "without parameters"},
    {EDIT("v", "FROM t", "FROM temp.t"), "cannot reference objects in database"},
    {EDIT("r", "ON t", "ON log"), "must stay on \"t\""},
    {EDIT("r", "AFTER", "INSTEAD OF"), "cannot create INSTEAD OF trigger on table"},
    {EDIT("i", "(g)", "(b)"), "drop the index and recreate it"},
    {"UPDATE sqlite_schema SET sql = NULL WHERE name = 'v'", "non-empty text"},
    {"UPDATE sqlite_schema SET sql = '--' WHERE name = 'v'", "for the same type of object"},
    {"UPDATE sqlite_schema SET sql = sql || char(0) WHERE name = 'v'", "non-empty text"},
    {"UPDATE sqlite_schema SET sql = replace(replace(sql, 'b > 0', '1'), '(x)', '(y)')", "log"},
    {"UPDATE sqlite_schema SET sql = max(sql)", "misuse of aggregate"},
    {"UPDATE sqlite_schema SET sql = sql, rootpage = 2", "only the sql column"},
    {"UPDATE OR IGNORE sqlite_schema SET sql = sql", "OR, FROM and RETURNING are not supported"},
    {"DELETE FROM sqlite_schema RETURNING name", "OR, FROM and RETURNING are not supported"},
    {"DELETE FROM sqlite_schema WHERE name = 't'", "\"sqlite_autoindex_t_1\" depends on it"},
    {"DELETE FROM sqlite_schema WHERE type <> 'trigger'", "\"r\" depends on it"},
    {"DELETE FROM sqlite_schema WHERE sql IS NULL", "\"t\" depends on it"},
    {"DELETE FROM nowhere.sqlite_schema", "no such table: nowhere.sqlite_schema"},
    {"INSERT INTO sqlite_schema SELECT * FROM sqlite_schema", "may not be modified"},
    {"CREATE TABLE sqlite_sequence(name PRIMARY KEY, seq)", "sqlite_sequence(name,seq)"},
    {"CREATE TABLE sqlite_sequence(name)", "sqlite_sequence(name,seq)"},
};

START_TEST(what_would_give_stored_bytes_another_meaning_is_refused_and_changes_nothing)
{
    char before[1000];

    DO("CREATE TABLE w(k INT, d DECIMAL(5, 2), PRIMARY KEY(k, d)) WITHOUT ROWID, STRICT; BEGIN");
    (void)snprintf(before, sizeof before, "%s", sql_rows(sql, "SELECT * FROM sqlite_schema"));
    BALKS(refused[_i][0], refused[_i][1]);
    GIVES("COMMIT; SELECT * FROM sqlite_schema", before);
}
END_TEST

START_TEST(what_is_deleted_is_dropped_once_that_is_committed)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";

    GIVES("BEGIN; DELETE FROM sqlite_schema; SELECT changes(); ROLLBACK; SELECT * FROM v", "7;2");
    DO("DELETE FROM sqlite_schema WHERE name IN ('i', 'r'); DELETE FROM t WHERE g = 6;"
       "SELECT * FROM log");
    DO("DELETE FROM sqlite_master WHERE type IN ('table', 'index', 'trigger')");
    GIVES("SELECT name FROM sqlite_schema", "v");
    while (sdb_keyspace_next(db, name, name) == SDB_OK) ck_assert_str_eq(name, "sql/schema");
}
END_TEST

START_TEST(each_database_has_its_own)
{
    DO("DELETE FROM sqlite_temp_schema; ATTACH ':memory:' AS x; CREATE TABLE x.t(a NOT NULL);"
       "CREATE TEMP TRIGGER q AFTER INSERT ON log BEGIN SELECT raise(ABORT, 'old'); END");
    DO("UPDATE x.sqlite_schema AS s SET sql = 'CREATE TABLE t(a)' WHERE s.name = 't';"
       "INSERT INTO x.t VALUES(NULL)");
    DO("WITH sqlite_temp_schema(w) AS (SELECT 'new') UPDATE sqlite_temp_schema "
       "SET sql = replace(sql, 'old', (SELECT w FROM sqlite_temp_schema))");
    BALKS("INSERT INTO log VALUES(1)", "new");
    BALKS("DELETE FROM sqlite_schema WHERE name = 'log'", "\"q\" depends on it");
    DO("DELETE FROM temp.sqlite_master; INSERT INTO log VALUES(1)");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 't'", TABLE);
}
END_TEST

static sdb_verdict guard(void *context, const sdb_access *access)
{
    (void)context;
    return (access->action == SDB_UPDATE || access->action == SDB_DELETE) &&
                   strcmp(access->what, "sqlite_master") == 0 ? SDB_DENY : SDB_ALLOW;
}

START_TEST(it_takes_the_pragma_a_statement_of_the_program_and_the_authorizer)
{
    static const char text[] = "UPDATE sqlite_schema SET sql = sql || ?1 WHERE name = 'v'";
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_text(stmt, 1, ", t AS u", 8));
    IS(sdb_stmt_step(stmt), SDB_END);
    DO("PRAGMA writable_schema = RESET");
    SAYS(sdb_stmt_step(stmt), SDB_INVALID, "table sqlite_schema may not be modified");
    sdb_stmt_free(stmt);
    BALKS("CREATE TABLE sqlite_sequence(name,seq)", "reserved for internal use");
    DO("PRAGMA writable_schema = ON;"
       "CREATE TRIGGER bad AFTER INSERT ON log BEGIN DELETE FROM sqlite_schema; END");
    BALKS("INSERT INTO log VALUES(1)", "may not be modified");
    BALKS("PRAGMA query_only = ON; DELETE FROM sqlite_schema", "PRAGMA query_only = OFF");
    DO("PRAGMA query_only = OFF");
    sdb_sql_on_access(sql, guard, NULL);
    BALKS("DELETE FROM sqlite_schema", "not authorized");
    BALKS(text, "not authorized");
}
END_TEST

START_TEST(it_is_explained_and_counted_as_other_changes_are)
{
    ck_assert_ptr_null(strstr(sql_rows(sql, "EXPLAIN DELETE FROM sqlite_schema"), "SDB_"));
    ck_assert_ptr_null(strstr(sql_rows(sql, "EXPLAIN ANALYZE " EDIT("v", "max", "min")), "SDB_"));
    GIVES("SELECT * FROM v; PRAGMA count_changes = ON; UPDATE sqlite_schema SET sql = sql", "1;7");
}
END_TEST

START_TEST(a_foreign_key_that_waits_for_the_commit_stays)
{
    DO("BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO t(a, up) VALUES('x', 99)");
    DO(EDIT("t", " REFERENCES t", " REFERENCES t ON DELETE CASCADE"));
    BALKS("COMMIT", "FOREIGN KEY");
}
END_TEST

START_TEST(a_script_may_make_sqlite_sequence_before_it_is_needed)
{
    DO("CREATE TABLE sqlite_sequence(name,seq); INSERT INTO sqlite_sequence VALUES('n', 41);"
       "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq)");
    BALKS("CREATE TABLE sqlite_sequence(name,seq)", "already");
    GIVES("CREATE TABLE n(id INTEGER PRIMARY KEY AUTOINCREMENT);"
          "INSERT INTO n DEFAULT VALUES RETURNING id", "42");
}
END_TEST

START_TEST(without_memory_all_is_changed_or_nothing)
{
    static struct kv_ledger ledger = {.left = -1, .once = true}; /* teardown needs them, too */
    static sdb_allocator allocator;
    sdb_options options = SDB_OPTIONS_INIT;
    bool whole = false;

    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    options.flags = SDB_OPEN_NO_THREADS;
    for (long n = 0; !whole; n++) {
        sdb_status status;

        close_memory();
        OK(sdb_open(":memory:", &options, &db));
        OK(sdb_sql_open(db, NULL, &sql));
        DO("CREATE TABLE t(a); INSERT INTO t VALUES(0); ALTER TABLE t ADD b DEFAULT 1 CHECK(b > 0);"
           "CREATE VIEW v AS SELECT 1; PRAGMA writable_schema = ON; BEGIN");
        atomic_store(&ledger.left, n);
        status = sdb_sql_exec(sql, "UPDATE sqlite_schema SET sql = replace(replace(sql, '1', '2'), "
                              "'> 0', '< 9')", NULL, NULL);
        whole = atomic_load(&ledger.left) > 0;
        atomic_store(&ledger.left, -1);
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%ld: %s", n, sdb_errmsg());
        GIVES("INSERT INTO t(a) VALUES(0); SELECT b FROM t; SELECT * FROM v",
              status == SDB_OK ? "1;2;2" : "1;1;1");
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("redefine");
    TCase *cases = tcase_create("redefine");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, rules_go_also_for_statements_that_another_connection_has_prepared);
    tcase_add_test(cases, a_new_rule_has_to_hold_of_the_rows);
    tcase_add_test(cases, rows_that_are_older_than_a_column_keep_the_default_that_they_had);
    tcase_add_test(cases, autoincrement_comes_and_goes);
    tcase_add_test(cases, views_and_triggers_are_edited_and_kept_as_create_keeps_them);
    tcase_add_loop_test(cases,
                        what_would_give_stored_bytes_another_meaning_is_refused_and_changes_nothing,
                        0, sizeof refused / sizeof *refused);
    tcase_add_test(cases, what_is_deleted_is_dropped_once_that_is_committed);
    tcase_add_test(cases, each_database_has_its_own);
    tcase_add_test(cases, it_takes_the_pragma_a_statement_of_the_program_and_the_authorizer);
    tcase_add_test(cases, it_is_explained_and_counted_as_other_changes_are);
    tcase_add_test(cases, a_foreign_key_that_waits_for_the_commit_stays);
    tcase_add_test(cases, a_script_may_make_sqlite_sequence_before_it_is_needed);
    tcase_add_test(cases, without_memory_all_is_changed_or_nothing);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
