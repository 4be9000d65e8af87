/* SPDX-License-Identifier: Apache-2.0 */
/* test_migrations.c: ALTER TABLE of types, defaults and keys. */
#include <sdb/access.h>
#include <sdb/hook.h>
#include <stdio.h>
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static const char *const options[] = {"", "WITHOUT ROWID", "STRICT", "ENGINE = LSM"};
enum { OPTION_COUNT = sizeof options / sizeof *options };

static void setup(void)
{
    open_memory();
}

static void create_member(const char *option)
{
    char text[200];

    (void)snprintf(text, sizeof text, "CREATE TABLE m(id INTEGER PRIMARY KEY, login TEXT, "
                   "age TEXT NOT NULL CHECK (m.age <> 99)) %s", option);
    DO(text);
    DO("CREATE INDEX by_age ON m(age); CREATE TABLE log(x); CREATE VIEW v AS SELECT age FROM m;"
       "INSERT INTO m VALUES (1, 'a', '100'), (5, 'b', '9');"
       "CREATE TRIGGER one AFTER INSERT ON m BEGIN INSERT INTO log VALUES (1); END;"
       "CREATE TEMP TRIGGER two AFTER INSERT ON main.m BEGIN INSERT INTO log VALUES (2); END");
}

START_TEST(a_new_type_keeps_what_depends_on_the_table)
{
    create_member(options[_i]);
    DO("ALTER TABLE m ALTER COLUMN age TYPE INTEGER");
    GIVES("SELECT id, age, typeof(age) FROM m INDEXED BY by_age WHERE age > 0 ORDER BY age",
          "5|9|integer;1|100|integer");
    GIVES("SELECT count(*) FROM log; SELECT max(age) FROM v", "0;100");
    GIVES("INSERT INTO m VALUES (6, 'c', 1); SELECT sum(x) FROM log", "3");
    BALKS("INSERT INTO m VALUES (7, 'd', 99)", "CHECK constraint failed");
    DO("ALTER TABLE m ALTER id SET DATA TYPE TEXT USING 'k' || m.id");
    GIVES("SELECT id FROM m ORDER BY 1; PRAGMA integrity_check", "k1;k5;k6;ok");
    GIVES("SELECT count(*) FROM sqlite_schema WHERE name LIKE '%before%'", "0");
}
END_TEST

START_TEST(failure_and_rollback_change_nothing)
{
    create_member(options[_i]);
    DO("BEGIN; INSERT INTO m VALUES (7, 'a', '1')");
    BALKS("ALTER TABLE m ALTER login TYPE INTEGER", "'a'");
    BALKS("ALTER TABLE m ADD UNIQUE (login) ON CONFLICT REPLACE", "UNIQUE constraint failed: m.");
    BALKS("ALTER TABLE m ALTER age TYPE INT USING NULL", "NOT NULL constraint failed");
    BALKS("ALTER TABLE m ALTER age TYPE INT USING max(age)", "misuse of aggregate");
    BALKS("ALTER TABLE m ALTER age TYPE INT USING (SELECT 1)", "subqueries prohibited");
    BALKS("ALTER TABLE m ALTER id TYPE INTEGER USING nullif(id, 5)", "part of the primary key");
    GIVES("ALTER TABLE m ALTER age TYPE REAL; SELECT age FROM m WHERE id = 7", "1.0");
    GIVES("ROLLBACK; SELECT id, quote(age) FROM m; PRAGMA integrity_check", "1|'100';5|'9';ok");
    GIVES("INSERT INTO m VALUES (6, 'c', 1); SELECT sum(x) FROM log", "3");
}
END_TEST

START_TEST(keys_come_and_go)
{
    DO("CREATE TABLE t(a INTEGER, b); INSERT INTO t(rowid, a, b) VALUES (7, 1, 'x'), (9, NULL, 2)");
    DO("ALTER TABLE t ADD CONSTRAINT one_b UNIQUE (b)");
    GIVES("SELECT rowid FROM t ORDER BY 1", "7;9");
    BALKS("INSERT INTO t VALUES (3, 'x')", "UNIQUE constraint failed: t.b");
    BALKS("ALTER TABLE t ADD CONSTRAINT one_b UNIQUE (a)", "already exists");
    BALKS("ALTER TABLE t ADD PRIMARY KEY (a)", "NOT NULL constraint failed: t.a");
    DO("UPDATE t SET a = 2 WHERE a IS NULL; ALTER TABLE t ADD CONSTRAINT pk PRIMARY KEY (a)");
    GIVES("SELECT rowid FROM t", "1;2");
    BALKS("ALTER TABLE t ALTER a TYPE BIGINT", "no longer number new rows");
    DO("CREATE TABLE c(x REFERENCES t(b))");
    BALKS("ALTER TABLE t DROP CONSTRAINT one_b", "foreign key mismatch");
    DO("DROP TABLE c; ALTER TABLE t DROP CONSTRAINT one_b; ALTER TABLE t DROP CONSTRAINT pk;"
       "ALTER TABLE t DROP CONSTRAINT IF EXISTS pk; INSERT INTO t VALUES (1, 'x')");
    GIVES("SELECT sql FROM sqlite_schema", "CREATE TABLE t(a INTEGER, b)");
}
END_TEST

START_TEST(foreign_keys_come_and_go)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, n);"
       "CREATE TABLE c(a CONSTRAINT old REFERENCES p ON DELETE SET NULL ON UPDATE NO ACTION NOT "
       "DEFERRABLE NOT NULL, b); INSERT INTO p VALUES (1, 1), (8, 2); DELETE FROM p WHERE id = 8;"
       "INSERT INTO c VALUES (1, 2); ALTER TABLE c DROP CONSTRAINT old");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'c'", "CREATE TABLE c(a NOT NULL, b)");
    BALKS("ALTER TABLE c ADD FOREIGN KEY (b) REFERENCES p", "FOREIGN KEY constraint failed");
    DO("ALTER TABLE c ADD CONSTRAINT k FOREIGN KEY (a) REFERENCES p(id) ON DELETE CASCADE");
    BALKS("INSERT INTO c VALUES (3, 3)", "FOREIGN KEY constraint failed");
    BALKS("ALTER TABLE p ALTER id TYPE INTEGER USING id + 1", "a row of c has no parent");
    GIVES("ALTER TABLE p ALTER n TYPE TEXT; SELECT count(*) FROM c", "1");
    GIVES("INSERT INTO p(n) VALUES (3) RETURNING id", "9");
    DO("ALTER TABLE c DROP CONSTRAINT k; INSERT INTO c VALUES (3, 3)");
}
END_TEST

START_TEST(a_default_applies_to_new_rows)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES (1);"
       "ALTER TABLE t ADD b CONSTRAINT d DEFAULT -5 NOT NULL;"
       "ALTER TABLE t ALTER b SET DEFAULT 2 + 4; INSERT INTO t(a) VALUES (2)");
    GIVES("SELECT * FROM t; SELECT sql FROM sqlite_schema",
          "1|-5;2|6;CREATE TABLE t(a, b NOT NULL DEFAULT (2 + 4))");
    BALKS("ALTER TABLE t ALTER b SET DEFAULT a + 1", "is not constant");
    DO("ALTER TABLE t ALTER b DROP DEFAULT; ALTER TABLE t ALTER b DROP DEFAULT");
    BALKS("INSERT INTO t(a) VALUES (3)", "NOT NULL constraint failed");
    DO("ALTER TABLE t ADD COLUMN IF NOT EXISTS b TEXT; ALTER TABLE t DROP COLUMN IF EXISTS z;"
       "ALTER TABLE t ADD COLUMN IF NOT EXISTS r NOT NULL DEFAULT (hex(randomblob(16)));"
       "ALTER TABLE t ADD if; ALTER TABLE t DROP if; ALTER TABLE t DROP IF EXISTS b");
    GIVES("SELECT count(DISTINCT r), min(length(r)) FROM t", "2|32");
    GIVES("SELECT name FROM pragma_table_info('t')", "a;r");
}
END_TEST

START_TEST(tables_with_engines_change_too)
{
    DO("CREATE TABLE c(a TEXT, b INT) STRICT, ENGINE = COLUMN; INSERT INTO c VALUES ('1.5', 2);"
       "BEGIN; INSERT INTO c VALUES ('2', 3); ALTER TABLE c ALTER a TYPE NUMERIC(9, 2);"
       "ALTER TABLE c ALTER b SET DEFAULT 7; INSERT INTO c(a) VALUES (4); COMMIT");
    GIVES("SELECT * FROM c", "1.50|2;2.00|3;4.00|7");
    BALKS("ALTER TABLE c ADD UNIQUE (a)", "does not support UNIQUE");
    DO("CREATE TABLE s(time TIMESTAMP, host TEXT, n INTEGER) ENGINE = SERIES;"
       "INSERT INTO s VALUES ('2024-01-01', '1', 5), ('2024-01-01', '2', 6);"
       "ALTER TABLE s ALTER n TYPE REAL");
    BALKS("ALTER TABLE s ALTER host TYPE TEXT USING 'x'", "already has a row with these tags");
    BALKS("CREATE TABLE l ENGINE = SERIES(duplicates = last) AS SELECT * FROM s;"
          "ALTER TABLE l ALTER host TYPE TEXT USING 'x'", "would replace each other");
    GIVES("SELECT host, n FROM s; PRAGMA integrity_check", "1|5.0;2|6.0;ok");
}
END_TEST

START_TEST(searches_follow_the_rows)
{
    DO("CREATE TABLE t(body TEXT, n INTEGER); INSERT INTO t(rowid, body, n) VALUES (4, 'fox', 1);"
       "CREATE INDEX words ON t USING fulltext(body);"
       "CREATE VIRTUAL TABLE f USING fts5(body, content = 't');"
       "INSERT INTO f(f) VALUES ('rebuild'); ALTER TABLE t ADD UNIQUE (n)");
    GIVES("SELECT n FROM t WHERE body MATCH 'fox'; SELECT body FROM f('fox')", "1;fox");
    BALKS("ALTER TABLE t ADD PRIMARY KEY (n)", "virtual table \"f\" reads t");
    DO("DROP TABLE f; CREATE VIEW v AS SELECT rowid r, body FROM t;"
       "CREATE VIRTUAL TABLE g USING fts5(body, content = 'v', content_rowid = 'r')");
    BALKS("ALTER TABLE t ALTER body TYPE TEXT USING upper(body)", "virtual table \"g\" reads t");
}
END_TEST

static sdb_verdict hide_secret(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_READ && strcmp(access->detail, "secret") == 0 ? SDB_IGNORE
                                                                               : SDB_ALLOW;
}

START_TEST(a_conversion_loses_and_leaks_nothing)
{
    DO("CREATE TABLE t(secret TEXT, d TEXT, r REAL);"
       "INSERT INTO t VALUES ('007', '12345678901234567.89', 1234567.123456789);"
       "CREATE TABLE s(e VECTOR(2)) STRICT; INSERT INTO s VALUES ('[1,2]')");
    BALKS("ALTER TABLE t ALTER secret TYPE STRING", "would not store every value exactly");
    BALKS("ALTER TABLE t ALTER d TYPE DECIMAL(30, 2)", "would not store every value exactly");
    GIVES("ALTER TABLE t ALTER r TYPE TEXT; ALTER TABLE t ALTER r TYPE REAL;"
          "SELECT r = 1234567.123456789 FROM t", "1");
    GIVES("ALTER TABLE s ALTER e TYPE TEXT; SELECT e FROM s", "[1,2]");
    sdb_sql_on_access(sql, hide_secret, NULL);
    BALKS("ALTER TABLE t ALTER d TYPE TEXT USING secret", "access to t.secret is prohibited");
}
END_TEST

static void count_change(void *count, sdb_action action, const char *database, const char *table,
                         int64_t rowid)
{
    (void)action, (void)database, (void)table, (void)rowid;
    ++*(int *)count;
}

START_TEST(a_hook_is_not_told_of_the_copy)
{
    int count = 0;

    create_member("");
    sdb_sql_on_row(sql, count_change, &count);
    DO("ALTER TABLE m ALTER age TYPE INTEGER; DELETE FROM m WHERE id = 1");
    ck_assert_int_eq(count, 1);
}
END_TEST

START_TEST(strict_tables_take_the_usual_names)
{
    DO("CREATE TABLE t(a BIGINT PRIMARY KEY, b VARCHAR(40)NOT NULL, c DOUBLE PRECISION, "
       "d numeric(10, 2), e DATETIME) STRICT; ALTER TABLE t ADD f BOOL");
    GIVES("SELECT type FROM pragma_table_info('t')",
          "INT;TEXT;REAL;DECIMAL(10,2);TIMESTAMP;BOOLEAN");
    BALKS("INSERT INTO t(a, b, e) VALUES (1, 'x', 'soon')", "TIMESTAMP");
    GIVES("CREATE TABLE u(b VARCHAR(40)); SELECT type FROM pragma_table_info('u')", "VARCHAR(40)");
}
END_TEST

START_TEST(an_index_gets_a_name)
{
    DO("CREATE TABLE t(a, b); CREATE INDEX ON t(a, b + 1); CREATE UNIQUE INDEX ON t(a);"
       "CREATE INDEX ON t(a) WHERE b; ALTER TABLE t RENAME a TO c");
    GIVES("SELECT sql FROM sqlite_schema WHERE type = 'index'",
          "CREATE INDEX t_a_expr_idx ON t(c, b + 1);CREATE UNIQUE INDEX t_a_idx ON t(c);"
          "CREATE INDEX t_a_idx1 ON t(c) WHERE b");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("migrations");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_loop_test(cases, a_new_type_keeps_what_depends_on_the_table, 0, OPTION_COUNT);
    tcase_add_loop_test(cases, failure_and_rollback_change_nothing, 0, OPTION_COUNT);
    tcase_add_test(cases, keys_come_and_go);
    tcase_add_test(cases, foreign_keys_come_and_go);
    tcase_add_test(cases, a_default_applies_to_new_rows);
    tcase_add_test(cases, tables_with_engines_change_too);
    tcase_add_test(cases, searches_follow_the_rows);
    tcase_add_test(cases, a_conversion_loses_and_leaks_nothing);
    tcase_add_test(cases, a_hook_is_not_told_of_the_copy);
    tcase_add_test(cases, strict_tables_take_the_usual_names);
    tcase_add_test(cases, an_index_gets_a_name);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
