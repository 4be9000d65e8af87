/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_errors.c: sqlite3_errmsg() returns SQLite's text, without position or hint.
 *
 * The expected messages are those of SQLite 3.53.4 for the same statements.
 */
#include "tests/sql/sqlite3/shim_fixture.h"

static const char schema[] =
    "PRAGMA foreign_keys = ON;"
    "CREATE TABLE t(a UNIQUE, b NOT NULL CHECK (b > 0));"
    "CREATE TABLE u(a REFERENCES t(a), g AS (a + 1));"
    "CREATE TABLE s(n int) STRICT;"
    "CREATE INDEX partial ON t(b) WHERE b > 5;"
    "CREATE VIEW v AS SELECT a FROM t;"
    "CREATE TRIGGER g AFTER UPDATE ON s BEGIN SELECT 1; END;"
    "INSERT INTO t VALUES (1, 1);";

static const struct {
    const char *sql, *message;
} errors[] = {
    {"SELECT * FROM nope", "no such table: nope"},
    {"SELECT * FROM main.nope", "no such table: main.nope"},
    {"SELECT * FROM \"a; b\"", "no such table: a; b"},
    {"SELECT x FROM t", "no such column: x"},
    {"SELECT t.x FROM t", "no such column: t.x"},
    {"SELECT a FROM t, u", "ambiguous column name: a"},
    {"SELECT z.* FROM t", "no such table: z"},
    {"SELECT *", "no tables specified"},
    {"SELECT 1 AS n, n", "no such column: n"},
    {"SELECT count(DISTINCT (a, a)) FROM t", "row value misused"},
    {"SELECT string_agg(a) FROM t", "wrong number of arguments to function string_agg()"},
    {"SELECT * FROM information_schema.tables", "no such table: information_schema.tables"},
    {"PIVOT t", "near \"PIVOT\": syntax error"},
    {"SELECT count(a FROM t WHERE a", "near \"FROM\": syntax error"},
    {"SELECT 2 ^ 3", "unrecognized token: \"^\""},
    {"SELECT 1::", "unrecognized token: \":\""},
    {"SELECT [1, 2]", "no such column: 1, 2"},
    {"SELECT * form t", "near \"form\": syntax error"},
    {"SELECT 1 +", "incomplete input"},
    {"SELECT 'open", "unrecognized token: \"'open\""},
    {"SELECT 1 ! 2", "unrecognized token: \"!\""},
    {"SELECT 12abc", "unrecognized token: \"12abc\""},
    {"SELECT x'123'", "unrecognized token: \"x'123'\""},
    {"SELECT x'zz'", "unrecognized token: \"x'zz'\""},
    {"SELECT 0x11111111111111111", "hex literal too big: 0x11111111111111111"},
    {"SELECT nope(1)", "no such function: nope"},
    {"SELECT lenght(1)", "no such function: lenght"},
    {"SELECT 'a' REGEXP 'a'", "no such function: REGEXP"},
    {"SELECT * FROM nope(1)", "no such table: nope"},
    {"SELECT abs(1, 2)", "wrong number of arguments to function abs()"},
    {"SELECT abs(*)", "wrong number of arguments to function abs()"},
    {"SELECT abs(1) OVER ()", "abs() may not be used as a window function"},
    {"SELECT abs(1) FILTER (WHERE 1)", "FILTER may not be used with non-aggregate abs()"},
    {"SELECT abs(1 ORDER BY 1)", "ORDER BY may not be used with non-aggregate abs()"},
    {"SELECT rank()", "misuse of window function rank()"},
    {"SELECT rank() FILTER (WHERE 1) OVER ()",
     "FILTER clause may only be used with aggregate window functions"},
    {"SELECT a FROM t WHERE rank() OVER ()", "misuse of window function rank()"},
    {"SELECT count(DISTINCT a) OVER () FROM t", "DISTINCT is not supported for window functions"},
    {"SELECT group_concat(DISTINCT a, b) FROM t",
     "DISTINCT aggregates must have exactly one argument"},
    {"SELECT a FROM t WHERE count(*) > 1", "misuse of aggregate function count()"},
    {"SELECT count(count(a)) FROM t", "misuse of aggregate function count()"},
    {"SELECT a FROM t GROUP BY count(*)",
     "aggregate functions are not allowed in the GROUP BY clause"},
    {"SELECT RAISE(IGNORE)", "RAISE() may only be used within a trigger-program"},
    {"SELECT a FROM t ORDER BY 1, 2", "2nd ORDER BY term out of range - should be between 1 and 1"},
    {"SELECT a, b FROM t GROUP BY 1, 2, 3",
     "3rd GROUP BY term out of range - should be between 1 and 2"},
    {"SELECT 1 UNION SELECT 2 ORDER BY 1, 3",
     "2nd ORDER BY term out of range - should be between 1 and 1"},
    {"SELECT 1 UNION SELECT 2 ORDER BY x",
     "1st ORDER BY term does not match any column in the result set"},
    {"SELECT 1 EXCEPT SELECT 1, 2",
     "SELECTs to the left and right of EXCEPT do not have the same number of result columns"},
    {"VALUES (1), (1, 2)", "all VALUES must have the same number of terms"},
    {"SELECT (SELECT 1, 2)", "sub-select returns 2 columns - expected 1"},
    {"SELECT 1 IN (SELECT 1, 2)", "sub-select returns 2 columns - expected 1"},
    {"SELECT (1, 2)", "row value misused"},
    {"SELECT (1, 2) = (1, 2, 3)", "row value misused"},
    {"SELECT * FROM t JOIN u USING (b)",
     "cannot join using column b - column not present in both tables"},
    {"SELECT * FROM t LEFT INNER JOIN u", "unknown join type: LEFT INNER"},
    {"SELECT * FROM t ON 1", "a JOIN clause is required before ON"},
    {"SELECT * FROM t LEFT JOIN u ON s.n JOIN s", "ON clause references tables to its right"},
    {"SELECT * FROM t INDEXED BY nope", "no such index: nope"},
    {"SELECT * FROM t INDEXED BY partial", "no query solution"},
    {"SELECT a FROM t ORDER BY a COLLATE nope", "no such collation sequence: nope"},
    {"SELECT 1 LIMIT 'x'", "datatype mismatch"},
    {"SELECT sum(1) OVER nope", "no such window: nope"},
    {"SELECT sum(1) OVER (w ORDER BY 1) WINDOW w AS (ORDER BY 1)",
     "cannot override ORDER BY clause of window: w"},
    {"SELECT sum(1) OVER (w PARTITION BY 1) WINDOW w AS (ORDER BY 1)",
     "cannot override PARTITION clause of window: w"},
    {"SELECT sum(1) OVER (w) WINDOW w AS (ROWS 1 PRECEDING)",
     "cannot override frame specification of window: w"},
    {"SELECT sum(1) OVER (ROWS BETWEEN 1 FOLLOWING AND CURRENT ROW)",
     "unsupported frame specification"},
    {"SELECT sum(1) OVER (RANGE 1 PRECEDING)",
     "RANGE with offset PRECEDING/FOLLOWING requires one ORDER BY expression"},
    {"SELECT sum(1) OVER (ROWS -1 PRECEDING)",
     "frame starting offset must be a non-negative integer"},
    {"SELECT ntile(0) OVER ()", "argument of ntile must be a positive integer"},
    {"SELECT nth_value(1, 0) OVER ()", "second argument to nth_value must be a positive integer"},
    {"WITH c AS (SELECT 1), c AS (SELECT 2) SELECT 1", "duplicate WITH table name: c"},
    {"WITH c(x, y) AS (SELECT 1) SELECT * FROM c", "table c has 1 values for 2 columns"},
    {"WITH c AS (SELECT * FROM c) SELECT * FROM c", "circular reference: c"},
    {"WITH c(x) AS (SELECT 1 UNION SELECT max(x) FROM c) SELECT * FROM c",
     "recursive aggregate queries not supported"},
    {"WITH c(x) AS (SELECT 1 UNION SELECT rank() OVER () FROM c) SELECT * FROM c",
     "cannot use window functions in recursive queries"},
    {"CREATE VIEW w(x, y) AS SELECT 1; SELECT * FROM w", "expected 2 columns for 'w' but got 1"},
    {"CREATE VIEW w AS SELECT * FROM w; SELECT * FROM w", "view w is circularly defined"},
    {"CREATE VIEW w AS SELECT x FROM t; SELECT * FROM w", "no such column: x"},
    {"SELECT abs(-9223372036854775807 - 1)", "integer overflow"},
    {"SELECT 'a' LIKE 'a' ESCAPE 'ab'", "ESCAPE expression must be a single character"},
    {"SELECT unistr('\\x')", "invalid Unicode escape"},
    {"SELECT json('{')", "malformed JSON"},
    {"SELECT json_array(x'ff')", "JSON cannot hold BLOB values"},
    {"SELECT json_extract('{}', 'x')", "bad JSON path: 'x'"},
    {"SELECT json_object(1, 2)", "json_object() labels must be TEXT"},
    {"SELECT json_object('a')", "json_object() requires an even number of arguments"},
    {"SELECT json_set('{}', '$.a')", "json_set() needs an odd number of arguments"},
    {"SELECT json_valid('1', 99)", "FLAGS parameter to json_valid() must be between 1 and 15"},
    {"SELECT percentile(1, 101)",
     "the fraction argument to percentile() is not between 0.0 and 100.0"},
    {"SELECT median('x')", "input to median() is not numeric"},
    {"SELECT zeroblob(2000000000)", "string or blob too big"},
    {"INSERT INTO t(z) VALUES (1)", "table t has no column named z"},
    {"INSERT INTO t VALUES (1)", "table t has 2 columns but 1 values were supplied"},
    {"INSERT INTO t(a) VALUES (1, 2)", "2 values for 1 columns"},
    {"INSERT INTO t VALUES (1, 2)", "UNIQUE constraint failed: t.a"},
    {"INSERT INTO t VALUES (2, NULL)", "NOT NULL constraint failed: t.b"},
    {"INSERT INTO t VALUES (2, -1)", "CHECK constraint failed: b > 0"},
    {"INSERT INTO t(rowid, a, b) VALUES ('x', 2, 2)", "datatype mismatch"},
    {"INSERT INTO s VALUES ('x')", "cannot store TEXT value in INT column s.n"},
    {"INSERT INTO u(a) VALUES (7)", "FOREIGN KEY constraint failed"},
    {"INSERT INTO u(g) VALUES (1)", "cannot INSERT into generated column \"g\""},
    {"INSERT INTO v VALUES (1)", "cannot modify v because it is a view"},
    {"INSERT INTO t VALUES (2, 2) ON CONFLICT (b) DO NOTHING",
     "ON CONFLICT clause does not match any PRIMARY KEY or UNIQUE constraint"},
    {"UPDATE t SET z = 1", "no such column: z"},
    {"UPDATE u SET g = 1", "cannot UPDATE generated column \"g\""},
    {"UPDATE t SET (a, b) = (1, 2, 3)", "2 columns assigned 3 values"},
    {"DELETE FROM sqlite_master", "table sqlite_master may not be modified"},
    {"CREATE TABLE c(x REFERENCES t(b)); INSERT INTO c VALUES (1)",
     "foreign key mismatch - \"c\" referencing \"t\""},
    {"CREATE TABLE c(x REFERENCES nope); INSERT INTO c VALUES (1)", "no such table: main.nope"},
    {"CREATE TABLE t(x)", "table t already exists"},
    {"CREATE TABLE \"main\" . [T](x)", "table [T] already exists"},
    {"CREATE TABLE 'a''b'(x); CREATE VIEW 'a''b' AS SELECT 1", "table 'a''b' already exists"},
    {"CREATE TABLE v(x)", "view v already exists"},
    {"CREATE TABLE partial(x)", "there is already an index named partial"},
    {"CREATE TABLE sqlite_x(x)", "object name reserved for internal use: sqlite_x"},
    {"CREATE TABLE nope.n(x)", "unknown database nope"},
    {"CREATE TEMP TABLE main.n(x)", "temporary table name must be unqualified"},
    {"CREATE TABLE n(x, x)", "duplicate column name: x"},
    {"CREATE TABLE n(x PRIMARY KEY, y PRIMARY KEY)", "table \"n\" has more than one primary key"},
    {"CREATE TABLE n(x, PRIMARY KEY (y))", "no such column: y"},
    {"CREATE TABLE n(x, UNIQUE (x + 1))",
     "expressions prohibited in PRIMARY KEY and UNIQUE constraints"},
    {"CREATE TABLE n(x TEXT PRIMARY KEY AUTOINCREMENT)",
     "AUTOINCREMENT is only allowed on an INTEGER PRIMARY KEY"},
    {"CREATE TABLE n(x) WITHOUT ROWID", "PRIMARY KEY missing on table n"},
    {"CREATE TABLE n(x) fast", "unknown table option: fast"},
    {"CREATE TABLE n(x) STRICT", "missing datatype for n.x"},
    {"CREATE TABLE n(x WORD) STRICT", "unknown datatype for n.x: \"WORD\""},
    {"CREATE TABLE n(x CHECK ((SELECT 1)))", "subqueries prohibited in CHECK constraints"},
    {"CREATE TABLE n(x, y DEFAULT (x))", "default value of column [y] is not constant"},
    {"CREATE TABLE n(x AS (1))", "must have at least one non-generated column"},
    {"CREATE TABLE n(x, y AS (random()))",
     "non-deterministic functions prohibited in generated columns"},
    {"CREATE TABLE n(x, y AS (1) PRIMARY KEY)",
     "generated columns cannot be part of the PRIMARY KEY"},
    {"CREATE TABLE n(x, FOREIGN KEY (y) REFERENCES t)",
     "unknown column \"y\" in foreign key definition"},
    {"CREATE TABLE n(x, FOREIGN KEY (x) REFERENCES t(a, b))",
     "number of columns in foreign key does not match "
     "the number of columns in the referenced table"},
    {"CREATE TABLE n(x UNIQUE ON CONFLICT FAIL, UNIQUE (x) ON CONFLICT IGNORE)",
     "conflicting ON CONFLICT clauses specified"},
    {"CREATE VIRTUAL TABLE IF NOT EXISTS main.n USING nope(x)", "no such module: nope"},
    {"CREATE VIEW n AS SELECT ?", "parameters are not allowed in views"},
    {"CREATE INDEX partial ON t(a)", "index partial already exists"},
    {"CREATE INDEX t ON t(a)", "there is already a table named t"},
    {"CREATE INDEX n ON nope(a)", "no such table: main.nope"},
    {"CREATE INDEX n ON v(a)", "views may not be indexed"},
    {"CREATE INDEX n ON t(z)", "no such column: z"},
    {"CREATE INDEX n ON t(random())",
     "non-deterministic functions prohibited in index expressions"},
    {"CREATE INDEX n ON t(a) WHERE random()",
     "non-deterministic functions prohibited in partial index WHERE clauses"},
    {"CREATE INDEX n ON t(a) WHERE (SELECT 1)",
     "subqueries prohibited in partial index WHERE clauses"},
    {"CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; END", "trigger g already exists"},
    {"CREATE TRIGGER n AFTER DELETE ON nope BEGIN SELECT 1; END", "no such table: main.nope"},
    {"CREATE TRIGGER n AFTER DELETE ON v BEGIN SELECT 1; END",
     "cannot create AFTER trigger on view: v"},
    {"CREATE TRIGGER n INSTEAD OF DELETE ON t BEGIN SELECT 1; END",
     "cannot create INSTEAD OF trigger on table: t"},
    {"CREATE TRIGGER n AFTER DELETE ON t BEGIN SELECT ?; END", "trigger cannot use variables"},
    {"CREATE TRIGGER n AFTER DELETE ON t BEGIN SELECT x; END; DELETE FROM t", "no such column: x"},
    {"DROP TABLE nope", "no such table: nope"},
    {"DROP VIEW nope", "no such view: nope"},
    {"DROP INDEX nope", "no such index: nope"},
    {"DROP TRIGGER nope", "no such trigger: nope"},
    {"DROP TABLE v", "use DROP VIEW to delete view v"},
    {"DROP VIEW t", "use DROP TABLE to delete table t"},
    {"DROP INDEX sqlite_autoindex_t_1",
     "index associated with UNIQUE or PRIMARY KEY constraint cannot be dropped"},
    {"ALTER TABLE nope RENAME TO n", "no such table: nope"},
    {"ALTER TABLE t RENAME TO u", "there is already another table or index with this name: u"},
    {"ALTER TABLE v RENAME TO n", "view v may not be altered"},
    {"ALTER TABLE t RENAME z TO y", "no such column: \"z\""},
    {"ALTER TABLE t ADD a", "duplicate column name: a"},
    {"ALTER TABLE t ADD c UNIQUE", "Cannot add a UNIQUE column"},
    {"ALTER TABLE t ADD c PRIMARY KEY", "Cannot add a PRIMARY KEY column"},
    {"ALTER TABLE t ADD c NOT NULL", "Cannot add a NOT NULL column with default value NULL"},
    {"ALTER TABLE t ADD c REFERENCES t(a) DEFAULT 1",
     "Cannot add a REFERENCES column with non-NULL default value"},
    {"ALTER TABLE s DROP n", "cannot drop column \"n\": no other columns exist"},
    {"ALTER TABLE t DROP CONSTRAINT nope", "no such constraint: nope"},
    {"CREATE VIEW w AS SELECT x FROM t; ALTER TABLE t RENAME a TO c",
     "error in view w: no such column: x"},
    {"ANALYZE nope", "no such table: nope"},
    {"COMMIT", "cannot commit - no transaction is active"},
    {"ROLLBACK", "cannot rollback - no transaction is active"},
    {"BEGIN; BEGIN", "cannot start a transaction within a transaction"},
    {"BEGIN; VACUUM", "cannot VACUUM from within a transaction"},
    {"RELEASE nope", "no such savepoint: nope"},
    {"VACUUM INTO 1", "non-text filename"},
    {"ATTACH ':memory:' AS main", "database main is already in use"},
    {"DETACH nope", "no such database: nope"},
    {"DETACH main", "cannot detach database main"},
    {"PRAGMA nope.synchronous = 1", "unknown database nope"},
    {"PRAGMA query_only = ON; DELETE FROM t", "attempt to write a readonly database"},
    {"SELECT x'ab", "unrecognized token: \"x'ab\""},
    {"SELECT [a", "unrecognized token: \"[a\""},
};

static sqlite3 *open_with_schema(void)
{
    sqlite3 *db;

    OK(sqlite3_open(":memory:", &db));
    RUN(db, schema);
    return db;
}

START_TEST(messages_equal_those_of_sqlite)
{
    int mismatches = 0;

    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        sqlite3 *db = open_with_schema();
        const char *message = query(db, errors[i].sql);

        if (strcmp(message, errors[i].message) != 0) {
            (void)fprintf(stderr, "%s\n  got:      %s\n  expected: %s\n", errors[i].sql, message,
                          errors[i].message);
            mismatches++;
        }
        OK(sqlite3_close(db));
    }
    ck_assert_int_eq(mismatches, 0);
}
END_TEST

static void fail_with_argument(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count;
    sqlite3_result_error(context, (const char *)sqlite3_value_text(args[0]), -1);
}

START_TEST(messages_of_the_application_are_unchanged)
{
    static const char *const messages[] = {
        "clerk 7 is not authorized to refund", "not authorized; ask a manager", "CHECK the date",
        "UNIQUE names only", "cannot store that", "line 2, column 3: bad input",
        "view \"a\": hidden",
    };
    sqlite3 *db = open_with_schema();

    OK(sqlite3_create_function(db, "reject", 1, SQLITE_UTF8, NULL, fail_with_argument, NULL, NULL));
    RUN(db, "CREATE TABLE m(text);"
            "CREATE TRIGGER n BEFORE INSERT ON m BEGIN SELECT RAISE(ABORT, new.text); END");
    for (size_t i = 0; i < sizeof messages / sizeof *messages; i++) {
        char text[100];

        (void)sqlite3_snprintf(sizeof text, text, "INSERT INTO m VALUES (%Q)", messages[i]);
        RETURNS(db, text, messages[i]);
        ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_CONSTRAINT_TRIGGER);
        (void)sqlite3_snprintf(sizeof text, text, "SELECT reject(%Q)", messages[i]);
        RETURNS(db, text, messages[i]);
        RETURNS(db, "SELECT x", "no such column: x");
    }
    OK(sqlite3_close(db));
}
END_TEST

START_TEST(deleting_the_row_being_updated_is_constraint_pinned)
{
    sqlite3 *db = open_with_schema();

    RUN(db, "PRAGMA recursive_triggers = ON; INSERT INTO t VALUES (2, 2);"
            "CREATE TRIGGER h AFTER DELETE ON t BEGIN DELETE FROM t; END");
    RETURNS(db, "UPDATE OR REPLACE t SET a = 2", "constraint failed: a trigger or foreign key "
            "action run by REPLACE deleted the row being updated");
    ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_CONSTRAINT_PINNED);
    OK(sqlite3_close(db));
}
END_TEST

static int refuse_commit(void *context)
{
    (void)context;
    return 1;
}

START_TEST(a_refused_commit_has_its_own_code_after_or_fail)
{
    sqlite3 *db = open_with_schema();

    (void)sqlite3_commit_hook(db, refuse_commit, NULL);
    RETURNS(db, "INSERT OR FAIL INTO s(rowid) VALUES (1), (1)", "constraint failed");
    ck_assert_int_eq(sqlite3_extended_errcode(db), SQLITE_CONSTRAINT_COMMITHOOK);
    OK(sqlite3_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_errors");
    TCase *cases = tcase_create("sqlite3_errors");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, messages_equal_those_of_sqlite);
    tcase_add_test(cases, messages_of_the_application_are_unchanged);
    tcase_add_test(cases, deleting_the_row_being_updated_is_constraint_pinned);
    tcase_add_test(cases, a_refused_commit_has_its_own_code_after_or_fail);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
