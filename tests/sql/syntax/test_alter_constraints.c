/* SPDX-License-Identifier: Apache-2.0 */
/* test_alter_constraints.c: ALTER TABLE that adds or drops NOT NULL and CHECK constraints. */
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))
#define DEFINITION "SELECT sql FROM sqlite_schema WHERE name = 't'"

/* `after` is what SQLite 3.53 stores. */
static const struct {
    const char *before, *action, *after;
} rewrites[] = {
    {"(a, b)", "ALTER COLUMN a SET NOT NULL", "(a NOT NULL, b)"},
    {"(a, b DECIMAL(9, 2) )", "ALTER b SET not  null /* x */ ;",
     "(a, b DECIMAL(9, 2)  not  null /* x */)"},
    {"(a CONSTRAINT n NOT NULL ON CONFLICT FAIL DEFAULT 5)",
     "ALTER a SET NOT NULL ON CONFLICT IGNORE -- x", "(a DEFAULT 5 NOT NULL ON CONFLICT IGNORE)"},
    {"(a -- x\n, b)", "ALTER a SET NOT NULL", "(a -- x\n NOT NULL, b)"},
    {"(a INT NOT NULL /* x */, b NOT NULL)", "ALTER a DROP NOT NULL", "(a INT, b NOT NULL)"},
    {"(a CHECK(a IS NOT NULL) DEFAULT 'NOT NULL')", "ALTER a DROP NOT NULL",
     "(a CHECK(a IS NOT NULL) DEFAULT 'NOT NULL')"},
    {"(a REFERENCES p ON DELETE SET NULL NOT NULL NOT DEFERRABLE)", "ALTER a DROP NOT NULL",
     "(a REFERENCES p ON DELETE SET NULL NOT DEFERRABLE)"},
    {"(\"a,(\", [column] NOT NULL)", "ALTER COLUMN \"COLUMN\" DROP NOT NULL",
     "(\"a,(\", [column])"},
    {"(a PRIMARY KEY) WITHOUT ROWID", "ADD CHECK (a > 0)",
     "(a PRIMARY KEY, CHECK (a > 0)) WITHOUT ROWID"},
    {"(a, UNIQUE(a) )", "ADD CONSTRAINT \"x y\" CHECK(a <> ';') ON CONFLICT FAIL;",
     "(a, UNIQUE(a) , CONSTRAINT \"x y\" CHECK(a <> ';') ON CONFLICT FAIL)"},
    {"(a, CONSTRAINT \"x y\" CHECK((a) > 0) )", "DROP CONSTRAINT [X Y]", "(a)"},
    {"(a, CONSTRAINT c CHECK(a), UNIQUE(a))", "DROP CONSTRAINT c", "(a, UNIQUE(a))"},
    {"(a, CONSTRAINT c CHECK(a) CHECK(2))", "DROP CONSTRAINT c", "(a, CHECK(2))"},
    {"(a CONSTRAINT c NOT NULL UNIQUE)", "DROP CONSTRAINT c", "(a UNIQUE)"},
    {"(a CONSTRAINT c DEFAULT 5)", "DROP CONSTRAINT c", "(a DEFAULT 5)"},
    {"(a CONSTRAINT c CHECK(a), b CONSTRAINT c CHECK(b))", "DROP CONSTRAINT c",
     "(a, b CONSTRAINT c CHECK(b))"}};

START_TEST(the_definition_is_rewritten_as_in_sqlite)
{
    char text[200];

    (void)snprintf(text, sizeof text, "CREATE TABLE t%s", rewrites[_i].before);
    DO(text);
    (void)snprintf(text, sizeof text, "ALTER TABLE t %s", rewrites[_i].action);
    DO(text);
    (void)snprintf(text, sizeof text, "CREATE TABLE t%s", rewrites[_i].after);
    GIVES(DEFINITION, text);
}
END_TEST

START_TEST(constraints_take_effect_and_can_be_dropped)
{
    DO("CREATE TABLE t(a, b NOT NULL NOT NULL); CREATE INDEX i ON t(a); INSERT INTO t VALUES(1, 1);"
       "ALTER TABLE t ALTER a SET NOT NULL; ALTER TABLE t ADD CONSTRAINT small CHECK(a < 9)");
    BALKS("INSERT INTO t VALUES(NULL, 1)", "NOT NULL constraint failed: t.a");
    BALKS("UPDATE t SET a = 9", "CHECK constraint failed: small");
    DO("ALTER TABLE t ALTER a DROP NOT NULL; ALTER TABLE t ALTER b DROP NOT NULL;"
       "ALTER TABLE t DROP CONSTRAINT small; INSERT INTO t VALUES(NULL, NULL), (9, 2)");
    GIVES("SELECT count(*) FROM t WHERE a IS NULL; PRAGMA integrity_check", "1;ok");
}
END_TEST

START_TEST(a_column_is_redefined_and_keeps_its_values)
{
    DO("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(a TEXT UNIQUE /* c */);"
       "INSERT INTO t VALUES(NULL); ALTER TABLE t ADD b INT DEFAULT 1; CREATE INDEX i ON t(b);"
       "ALTER TABLE t ALTER COLUMN b TO b BIGINT NOT NULL DEFAULT 2 REFERENCES p -- c");
    DO("ALTER TABLE t ALTER a TO a CHAR(9) UNIQUE DEFAULT 'x'; INSERT INTO t DEFAULT VALUES");
    BALKS("ALTER TABLE t ALTER a TO a TEXT UNIQUE NOT NULL", "NOT NULL constraint failed: t.a");
    BALKS("ALTER TABLE t ALTER b TO b INT CHECK(b > 1)", "CHECK constraint failed");
    BALKS("ALTER TABLE t ALTER b TO c INT", "cannot change its name");
    BALKS("ALTER TABLE t ALTER a TO a TEXT", "UNIQUE constraints cannot be changed");
    BALKS("ALTER TABLE t ALTER z TO z", "no such column: z");
    GIVES(DEFINITION, "CREATE TABLE t(a CHAR(9) UNIQUE DEFAULT 'x' /* c */, "
                      "b BIGINT NOT NULL DEFAULT 2 REFERENCES p)");
    GIVES("SELECT b FROM t NOT INDEXED; PRAGMA integrity_check", "1;2;ok");
    BALKS("PRAGMA foreign_keys = ON; INSERT INTO t VALUES('y', 3)", "FOREIGN KEY");
}
END_TEST

START_TEST(a_new_affinity_converts_rows_and_indexes)
{
    static const char *const tables[] = {
        "CREATE TABLE t(k INTEGER PRIMARY KEY, v TEXT UNIQUE, g AS (typeof(v)))",
        "CREATE TABLE t(k INT PRIMARY KEY, v TEXT UNIQUE, g AS (typeof(v))) WITHOUT ROWID",
        "BEGIN; CREATE TEMP TABLE t(k INT PRIMARY KEY, v TEXT UNIQUE, g AS (typeof(v)))"};
    static const char values[] = "SELECT quote(v) FROM t ORDER BY v; PRAGMA integrity_check";

    DO(tables[_i]);
    DO("INSERT INTO t VALUES(1, '10'), (2, '9'), (3, 'x'), (4, NULL), (5, '09');"
       "ALTER TABLE t ADD d TEXT DEFAULT '7'; CREATE INDEX whole ON t(v, g, d, k);"
       "CREATE INDEX part ON t(g) WHERE v < 10;"
       "CREATE TRIGGER r AFTER UPDATE ON t BEGIN SELECT RAISE(ABORT, 'fired'); END");
    BALKS("ALTER TABLE t ALTER v TO v INT UNIQUE", "UNIQUE constraint failed: t.v");
    BALKS("ALTER TABLE t ALTER v TO v INT UNIQUE CHECK(g <> 'integer')", "CHECK constraint failed");
    BALKS("ALTER TABLE t ALTER k TO k TEXT PRIMARY KEY", "cannot change its type");
    GIVES(values, "NULL;'09';'10';'9';'x';ok");
    DO("DELETE FROM t WHERE k = 5; ALTER TABLE t ALTER v TO v INT UNIQUE");
    GIVES(values, "NULL;9;10;'x';ok");
    GIVES("SELECT k FROM t WHERE g = 'integer' AND v < 10", "2");
    DO("SAVEPOINT s; ALTER TABLE t ALTER v TO v REAL UNIQUE");
    GIVES(values, "NULL;9.0;10.0;'x';ok");
    DO("ALTER TABLE t ALTER v TO v TEXT UNIQUE");
    GIVES(values, "NULL;'10.0';'9.0';'x';ok");
    DO("ROLLBACK TO s; RELEASE s; ALTER TABLE t ALTER d TO d REAL DEFAULT 8");
    GIVES(values, "NULL;9;10;'x';ok");
    GIVES("SELECT DISTINCT quote(d) FROM t", "7.0");
}
END_TEST

START_TEST(a_new_affinity_is_refused_under_foreign_keys_and_strict)
{
    DO("CREATE TABLE p(a TEXT UNIQUE); CREATE TABLE c(a TEXT REFERENCES p(a));"
       "CREATE TABLE s(a TEXT) STRICT; PRAGMA foreign_keys = ON");
    BALKS("ALTER TABLE p ALTER a TO a INT UNIQUE", "turn foreign keys off");
    BALKS("ALTER TABLE c ALTER a TO a INT REFERENCES p(a)", "turn foreign keys off");
    BALKS("ALTER TABLE s ALTER a TO a INT", "cannot change its type");
    DO("PRAGMA foreign_keys = OFF; ALTER TABLE p ALTER a TO a INT UNIQUE");
    BALKS("ALTER TABLE c ALTER a TO a INT CHECK(nope)", "no such column");
}
END_TEST

START_TEST(existing_rows_are_validated)
{
    DO("CREATE TABLE t(a, b AS (a + 1)); INSERT INTO t VALUES(1), (NULL); ALTER TABLE t ADD c;"
       "CREATE TEMP TABLE t(a, b, c); PRAGMA ignore_check_constraints = ON");
    BALKS("ALTER TABLE main.t ALTER a SET NOT NULL", "NOT NULL constraint failed: t.a");
    BALKS("ALTER TABLE main.t ALTER b SET NOT NULL", "NOT NULL constraint failed: t.b");
    BALKS("ALTER TABLE main.t ALTER c SET NOT NULL ON CONFLICT IGNORE", "NOT NULL constraint");
    BALKS("ALTER TABLE main.t ADD CHECK(t.b > 2)", "CHECK constraint failed: t.b > 2");
    GIVES(DEFINITION, "CREATE TABLE t(a, b AS (a + 1), c)");
    DO("ALTER TABLE main.t ADD CHECK(a > 0 -- NULL passes, as on INSERT\n)");
    DO("ALTER TABLE t ADD CHECK(a > 1)");
}
END_TEST

START_TEST(invalid_statements_change_nothing)
{
    DO("CREATE TABLE t(a CONSTRAINT u UNIQUE, CONSTRAINT f FOREIGN KEY(a) REFERENCES p);"
       "CREATE VIEW v AS SELECT 1 AS a; ANALYZE; BEGIN");
    BALKS("ALTER TABLE t ALTER b SET NOT NULL", "no such column: b");
    BALKS("ALTER TABLE t ALTER rowid DROP NOT NULL", "no such column: rowid");
    BALKS("ALTER TABLE t ADD CONSTRAINT U CHECK(a)", "constraint U already exists");
    BALKS("ALTER TABLE t ADD CHECK(b)", "no such column: b");
    BALKS("ALTER TABLE t ADD CHECK((SELECT 1))", "subqueries prohibited in CHECK constraints");
    BALKS("ALTER TABLE t ADD CHECK(count(*))", "aggregate");
    BALKS("ALTER TABLE t ADD CHECK(?)", "parameters are not allowed");
    BALKS("ALTER TABLE t ADD UNIQUE(b)", "no such column: b");
    BALKS("ALTER TABLE t ADD CONSTRAINT g", "incomplete input");
    BALKS("ALTER TABLE t DROP CONSTRAINT a", "no such constraint: a");
    BALKS("ALTER TABLE v ADD CHECK(a)", "view v may not be altered");
    BALKS("ALTER TABLE sqlite_stat1 ALTER idx SET NOT NULL", "may not be altered");
    GIVES("COMMIT;" DEFINITION,
          "CREATE TABLE t(a CONSTRAINT u UNIQUE, CONSTRAINT f FOREIGN KEY(a) REFERENCES p)");
}
END_TEST

START_TEST(an_unterminated_comment_is_not_stored)
{
    DO("CREATE TABLE t(a, b); ALTER TABLE t ALTER a SET NOT NULL /*/");
    GIVES(DEFINITION, "CREATE TABLE t(a NOT NULL, b)");
}
END_TEST

START_TEST(rollback_restores_the_constraints)
{
    DO("CREATE TABLE t(a, b CONSTRAINT c CHECK(b > 0)); BEGIN; ALTER TABLE t DROP CONSTRAINT c;"
       "SAVEPOINT s; ALTER TABLE t ALTER a SET NOT NULL; ROLLBACK TO s;"
       "INSERT INTO t VALUES(NULL, 0); ROLLBACK");
    BALKS("INSERT INTO t VALUES(NULL, 0)", "CHECK constraint failed: c");
}
END_TEST

/* Every pair of clauses, with each kind of separator, stays readable through all four forms. */
START_TEST(any_mix_of_clauses_survives_the_edits)
{
    static const char *const clauses[] = {
        "", "NOT NULL", "CONSTRAINT k NOT NULL ON CONFLICT FAIL", "NULL", "DEFAULT -1", "UNIQUE",
        "DEFAULT NULL", "CHECK(a NOT NULL OR 1)", "REFERENCES p(x) NOT DEFERRABLE", "CONSTRAINT k",
        "COLLATE nocase", "CONSTRAINT \"not\" DEFAULT ','"};
    static const char *const gaps[] = {" ", "/*,)*/", "--(\n"};
    char text[300];

    for (size_t i = 0; i < COUNT(clauses); i++)
        for (size_t k = 0; k < COUNT(clauses); k++) {
            const char *gap = gaps[(i + k) % COUNT(gaps)];

            (void)snprintf(text, sizeof text, "BEGIN; CREATE TABLE t(z NOT NULL,a%s%s%s%s%s)", gap,
                           clauses[i], gap, clauses[k], gap);
            DO(text);
            GIVES("ALTER TABLE t ALTER a SET NOT NULL; ALTER TABLE t ADD CONSTRAINT c CHECK(0);"
                  "SELECT \"notnull\" FROM pragma_table_info('t')", "1;1");
            GIVES("ALTER TABLE t ALTER a DROP NOT NULL; ALTER TABLE t DROP CONSTRAINT c;"
                  "INSERT INTO t VALUES(1, NULL);"
                  "SELECT \"notnull\" FROM pragma_table_info('t'); ROLLBACK", "1;0");
        }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("alter_constraints");
    TCase *cases = tcase_create("alter_constraints");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, the_definition_is_rewritten_as_in_sqlite, 0, COUNT(rewrites));
    tcase_add_test(cases, constraints_take_effect_and_can_be_dropped);
    tcase_add_test(cases, a_column_is_redefined_and_keeps_its_values);
    tcase_add_loop_test(cases, a_new_affinity_converts_rows_and_indexes, 0, 3);
    tcase_add_test(cases, a_new_affinity_is_refused_under_foreign_keys_and_strict);
    tcase_add_test(cases, existing_rows_are_validated);
    tcase_add_test(cases, invalid_statements_change_nothing);
    tcase_add_test(cases, an_unterminated_comment_is_not_stored);
    tcase_add_test(cases, rollback_restores_the_constraints);
    tcase_add_test(cases, any_mix_of_clauses_survives_the_edits);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
