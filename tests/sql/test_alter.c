/* SPDX-License-Identifier: Apache-2.0 */
/* test_alter.c: ALTER TABLE: what is there stays, under its new name, with what belongs to it. */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static void setup(void)
{
    open_memory();
    DO("PRAGMA foreign_keys = ON");
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT UNIQUE, c INT CHECK(t.c > 0 AND c < 99), "
       "up REFERENCES t(a), CHECK(b <> 'c'))");
    DO("CREATE INDEX i ON t(c, b) WHERE c > 1; CREATE TABLE child(x REFERENCES t(b))");
    DO("CREATE TRIGGER r AFTER DELETE ON t BEGIN DELETE FROM child; END");
    DO("INSERT INTO t VALUES(1, 'one', 1, NULL), (2, 'two', 2, 1)");
    DO("INSERT INTO child VALUES('one')");
}

START_TEST(a_table_takes_all_with_it_to_its_new_name)
{
    DO("ALTER TABLE t RENAME TO 'new name'");
    GIVES("SELECT a, b FROM \"new name\" WHERE b = 'two'", "2|two");
    GIVES("SELECT * FROM t", "SDB_INVALID: line 1, column 15: no such table: t");
    GIVES("INSERT INTO \"new name\" VALUES(3, 'one', 1, 1)",
          "SDB_CONSTRAINT: UNIQUE constraint failed: new name.b");
    GIVES("INSERT INTO \"new name\" VALUES(3, 'x', 0, 1)",
          "SDB_CONSTRAINT: CHECK constraint failed: \"new name\".c > 0 AND c < 99");
    GIVES("INSERT INTO child VALUES('nobody')", "SDB_CONSTRAINT: FOREIGN KEY constraint failed");
    GIVES("SELECT sql FROM sqlite_schema WHERE name IN ('i', 'child', 'r')",
          "CREATE INDEX i ON \"new name\"(c, b) WHERE c > 1;"
          "CREATE TRIGGER r AFTER DELETE ON \"new name\" BEGIN DELETE FROM child; END;"
          "CREATE TABLE child(x REFERENCES \"new name\"(b))");
    DO("CREATE TABLE t(z)"); /* its name is free */
}
END_TEST

START_TEST(a_column_is_renamed_wherever_it_stands)
{
    DO("ALTER TABLE t RENAME COLUMN c TO d; ALTER TABLE t RENAME b TO \"b b\"");
    GIVES("SELECT d, \"b b\" FROM t WHERE d > 1", "2|two");
    GIVES("SELECT sql FROM sqlite_schema WHERE name IN ('t', 'i', 'child')",
          "CREATE TABLE t(a INTEGER PRIMARY KEY, \"b b\" TEXT UNIQUE, "
          "d INT CHECK(t.d > 0 AND d < 99), up REFERENCES t(a), "
          "CHECK(\"b b\" <> 'c'));CREATE INDEX i ON t(d, \"b b\") WHERE d > 1;"
          "CREATE TABLE child(x REFERENCES t(\"b b\"))");
    GIVES("ALTER TABLE t RENAME a TO d", "SDB_INVALID: duplicate column name: d");
}
END_TEST

START_TEST(a_column_that_is_added_has_its_default)
{
    DO("ALTER TABLE t ADD COLUMN n INT NOT NULL DEFAULT -5 CHECK(n < 7)");
    DO("ALTER TABLE t ADD note -- for whom it may concern\n; -- and more");
    GIVES("SELECT a, n, note FROM t", "1|-5|NULL;2|-5|NULL");
    DO("INSERT INTO t(a, n) VALUES(3, 6); UPDATE t SET note = 'x' WHERE a = 1");
    GIVES("SELECT a, n, note FROM t WHERE n = 6 OR note = 'x'", "1|-5|x;3|6|NULL");
    DO("CREATE INDEX ns ON t(n)");
    GIVES("SELECT count(*) FROM t WHERE n = -5", "2");
    GIVES("ALTER TABLE t ADD m NOT NULL",
          "SDB_INVALID: Cannot add a NOT NULL column with default value NULL");
    GIVES("ALTER TABLE t ADD m DEFAULT 3 CHECK(m > 3)",
          "SDB_CONSTRAINT: CHECK constraint failed: m > 3");
    GIVES("ALTER TABLE t ADD m UNIQUE",
          "SDB_INVALID: Cannot add a UNIQUE column");
    GIVES("SELECT m FROM t", "SDB_INVALID: line 1, column 8: no such column: m");
}
END_TEST

START_TEST(a_column_that_is_dropped_leaves_the_others)
{
    DO("CREATE TABLE d(x, k TEXT PRIMARY KEY, 'y z' INT CHECK(\"y z\" <> 0), w DEFAULT 7, "
       "CHECK(w > 0))");
    DO("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 3000) "
       "INSERT INTO d SELECT 'x' || i, 'k' || i, i, 2 * i FROM n");
    DO("ALTER TABLE d DROP COLUMN \"y z\"");
    GIVES("SELECT * FROM d WHERE k = 'k9'", "x9|k9|18");
    DO("ALTER TABLE d DROP x");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'd'",
          "CREATE TABLE d(k TEXT PRIMARY KEY, w DEFAULT 7, CHECK(w > 0))");
    GIVES("SELECT count(*), sum(w), max(k) FROM d", "3000|9003000|k999");
    DO("INSERT INTO d(k) VALUES('new')");
    GIVES("SELECT w FROM d WHERE k = 'new'; PRAGMA quick_check", "7;ok");
    GIVES("ALTER TABLE d DROP w",
          "SDB_INVALID: cannot drop column \"w\": a CHECK constraint, an index or a generated "
          "column uses it");
    GIVES("ALTER TABLE t DROP b", "SDB_INVALID: index \"sqlite_autoindex_t_1\" uses the name "
          "\"b\"; drop it first and recreate it afterwards");
    GIVES("ALTER TABLE t DROP a",
          "SDB_INVALID: cannot drop PRIMARY KEY column: \"a\"");
    GIVES("SELECT count(*) FROM d WHERE w = 7", "1"); /* and nothing came of what failed */
}
END_TEST

START_TEST(what_is_altered_can_be_rolled_back)
{
    DO("BEGIN; ALTER TABLE t ADD n DEFAULT 1; ALTER TABLE t RENAME TO u");
    GIVES("SELECT n FROM u", "1;1");
    DO("ROLLBACK");
    GIVES("SELECT * FROM t", "1|one|1|NULL;2|two|2|1");
}
END_TEST

START_TEST(views_and_triggers_follow)
{
    DO("CREATE TABLE q(b); CREATE VIEW v(n) AS SELECT t.b || main.t.a FROM t JOIN q ON q.b = t.b "
       "WHERE t.b IN (SELECT b FROM t AS b); "
       "CREATE TRIGGER g AFTER UPDATE OF b ON t WHEN new.b <> 'b' BEGIN "
       "UPDATE t SET b = new.b WHERE b = old.b; INSERT INTO q(b) SELECT b FROM t; END");
    DO("ALTER TABLE t RENAME b TO z; ALTER TABLE t RENAME TO u; ALTER TABLE child RENAME TO kid");
    GIVES("SELECT sql FROM sqlite_schema WHERE name IN ('v', 'g', 'r')",
          "CREATE TRIGGER r AFTER DELETE ON \"u\" BEGIN DELETE FROM \"kid\"; END;"
          "CREATE TRIGGER g AFTER UPDATE OF z ON \"u\" WHEN new.z <> 'b' BEGIN "
          "UPDATE \"u\" SET z = new.z WHERE z = old.z; INSERT INTO q(b) SELECT z FROM \"u\"; END;"
          "CREATE VIEW v(n) AS SELECT \"u\".z || main.\"u\".a FROM \"u\" JOIN q ON q.b = \"u\".z "
          "WHERE \"u\".z IN (SELECT z FROM \"u\" AS b)");
    DO("INSERT INTO q VALUES('two')");
    GIVES("SELECT * FROM v", "two2");
}
END_TEST

START_TEST(what_cannot_follow_is_told)
{
    DO("CREATE VIEW v AS SELECT b FROM t; CREATE VIEW w AS SELECT b FROM v");
    GIVES("ALTER TABLE t RENAME b TO bb",
          "SDB_INVALID: error in view w: view \"w\": line 1, column 25: no such column: b");
    GIVES("ALTER TABLE t DROP c",
          "SDB_INVALID: index \"i\" uses the name \"c\"; drop it first and recreate it afterwards");
    GIVES("SELECT count(*) FROM w", "2");
}
END_TEST

START_TEST(views_and_triggers_mind_only_what_they_mean)
{
    DO("CREATE TABLE p(a, b, c); CREATE TABLE q(b); INSERT INTO p VALUES (1, 2, 3); CREATE "
       "INDEX pa ON p(date(a))");
    DO("CREATE VIEW pv AS SELECT a FROM p UNION SELECT b FROM q ORDER BY a; CREATE TRIGGER pg "
       "INSTEAD OF UPDATE ON pv BEGIN UPDATE p SET a = 7; END");
    DO("ALTER TABLE p DROP COLUMN b; ALTER TABLE p RENAME a TO date; ALTER TABLE p RENAME TO r");
    GIVES("UPDATE pv SET date = 0; SELECT * FROM r", "7|3");
    DO("CREATE VIEW whole AS SELECT * FROM r; CREATE VIEW part AS SELECT c FROM whole");
    BALKS("ALTER TABLE r DROP COLUMN c", "error in view part:");
    DO("CREATE VIEW own AS SELECT f(b) FROM q ORDER BY b COLLATE c; ALTER TABLE q RENAME b TO e");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'own'",
          "CREATE VIEW own AS SELECT f(e) FROM q ORDER BY e COLLATE c");
    BALKS("CREATE VIEW odd AS SELECT gone, e FROM q; ALTER TABLE q RENAME e TO b", "odd");
    BALKS("ALTER TABLE r ADD d AS (NULL) NOT NULL", "NOT NULL");
    GIVES("PRAGMA legacy_alter_table = ON; ALTER TABLE r RENAME TO old; CREATE TABLE r AS "
          "SELECT 5 c; SELECT * FROM part", "5");
    DO("DROP VIEW odd; DROP VIEW pv");
    GIVES("CREATE TABLE z('a'\"b\"); CREATE INDEX za ON z(a); ALTER TABLE z RENAME a TO x; "
          "SELECT count(x) FROM z", "0");
}
END_TEST

START_TEST(a_strict_table_judges_the_default_that_its_rows_get)
{
    DO("CREATE TABLE s(a INT) STRICT; INSERT INTO s VALUES (1)");
    BALKS("ALTER TABLE s ADD b INT DEFAULT 'x'", "cannot store TEXT value in INT column s.b");
    BALKS("ALTER TABLE s ADD b DATE DEFAULT 'soon'", "cannot store 'soon'");
    DO("ALTER TABLE s ADD b INT DEFAULT '2'; ALTER TABLE s ADD c DECIMAL(5, 2) DEFAULT '1.5'");
    GIVES("INSERT INTO s(a) VALUES (3); SELECT * FROM s", "1|2|1.50;3|2|1.50");
}
END_TEST

START_TEST(what_names_nothing_stands_in_the_way)
{
    DO("CREATE VIEW stale AS SELECT x, lost FROM child");
    BALKS("ALTER TABLE t RENAME TO u", "error in view stale:");
    DO("PRAGMA writable_schema = ON; ALTER TABLE child RENAME x TO y; PRAGMA writable_schema = 0");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'stale'",
          "CREATE VIEW stale AS SELECT x, lost FROM child");
    DO("DROP VIEW stale; CREATE VIEW ring AS SELECT 1 FROM ring");
    BALKS("ALTER TABLE t RENAME c TO d", "error in view ring:");
    DO("DROP VIEW ring; DROP TABLE child; CREATE TABLE pair(m, n)");
    BALKS("ALTER TABLE pair DROP n", "trigger \"r\"");
    DO("CREATE TEMP TABLE apart(m); ALTER TABLE apart RENAME TO elsewhere");
    BALKS("PRAGMA legacy_alter_table = ON; ALTER TABLE t RENAME TO u", "refers to t.c");
}
END_TEST

START_TEST(a_column_that_a_trigger_only_writes_can_be_dropped)
{
    DO("CREATE TABLE log(what, who, day); CREATE TRIGGER note AFTER INSERT ON child BEGIN "
       "UPDATE log SET who = 1 WHERE day; END");
    BALKS("ALTER TABLE log DROP day", "trigger \"note\"");
    DO("ALTER TABLE log DROP who; ALTER TABLE t RENAME TO u");
    BALKS("INSERT INTO child VALUES ('two')", "no such column: who");
}
END_TEST

START_TEST(a_window_that_nobody_uses_follows)
{
    DO("CREATE VIEW v AS SELECT c IN () FROM t WINDOW w AS (ORDER BY c)");
    GIVES("ALTER TABLE t RENAME c TO d; SELECT sql FROM sqlite_schema WHERE name = 'v'",
          "CREATE VIEW v AS SELECT c IN () FROM t WINDOW w AS (ORDER BY d)");
    GIVES("SELECT * FROM v; SELECT max(a) NOT IN () FROM t", "0;0;1");
    BALKS("SELECT 1 WINDOW w AS (), later AS (absent)", "no such window: absent");
}
END_TEST

START_TEST(a_text_in_double_quotes_stays_one_in_an_index)
{
    DO("CREATE TABLE job(state, n); INSERT INTO job VALUES ('open', 1), ('done', 2)");
    DO("CREATE INDEX due ON job(\"done\", \"Open\" COLLATE NOCASE) WHERE \"state\" = \"open\"");
    DO("ALTER TABLE job ADD open; ALTER TABLE job RENAME n TO done");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'due'; PRAGMA quick_check",
          "CREATE INDEX due ON job(+'done', +'Open' COLLATE NOCASE) WHERE \"state\" = 'open';ok");
    BALKS("ALTER TABLE job DROP state", "index \"due\"");
}
END_TEST

START_TEST(no_column_takes_a_word_from_an_index)
{
    DO("CREATE INDEX late ON t(c) WHERE rowid > 1 AND true");
    BALKS("ALTER TABLE t ADD rowid", "index \"late\"");
    BALKS("ALTER TABLE t RENAME up TO 'true'", "index \"late\"");
}
END_TEST

START_TEST(each_database_tells_the_version_of_its_own_schema)
{
    GIVES("ATTACH ':memory:' AS other; PRAGMA other.schema_version", "0");
}
END_TEST

START_TEST(a_view_may_group_by_an_outer_column)
{
    DO("CREATE VIEW v AS SELECT (SELECT 7 FROM child GROUP BY x > b) FROM t");
    GIVES("ALTER TABLE t RENAME b TO d; SELECT * FROM v", "7;7");
}
END_TEST

START_TEST(rows_that_are_there_get_a_default_with_casts_and_signs)
{
    DO("CREATE TABLE few(a); INSERT INTO few VALUES(1);"
       "ALTER TABLE few ADD b DEFAULT (CAST('12x' AS INT));"
       "ALTER TABLE few ADD c TEXT NOT NULL DEFAULT (- -CAST(1.5 AS INT));"
       "ALTER TABLE few ADD d DEFAULT +'a'; INSERT INTO few(a) VALUES(2)");
    GIVES("SELECT b, quote(c), d FROM few", "12|'1'|a;12|'1'|a");
    BALKS("ALTER TABLE few ADD e NOT NULL DEFAULT (CAST(NULL AS INT))",
          "NOT NULL column with default value NULL");
    GIVES("ALTER TABLE few ADD e DEFAULT (CAST(1 + 1 AS INT)); SELECT e FROM few", "2;2");
}
END_TEST

START_TEST(a_column_is_dropped_whatever_else_has_its_name)
{
    DO("CREATE TABLE n(a, lower, nocase, k, n, watched, parent, child, "
       "FOREIGN KEY(child) REFERENCES t(a)); CREATE TABLE below(x REFERENCES n(parent));"
       "CREATE INDEX k ON n(lower(a) || 'n' COLLATE nocase); CREATE TABLE log(x);"
       "CREATE TRIGGER g AFTER UPDATE OF watched ON n BEGIN INSERT INTO log VALUES (1); END");
    DO("ALTER TABLE n DROP lower; ALTER TABLE n DROP nocase; ALTER TABLE n DROP k;"
       "ALTER TABLE n DROP n; ALTER TABLE n DROP watched; ALTER TABLE n DROP parent;"
       "DROP TABLE below");
    BALKS("ALTER TABLE n DROP a", "index \"k\"");
    BALKS("ALTER TABLE n DROP child", "SDB_INVALID: error in table n after drop column:");
    GIVES("INSERT INTO n(a) VALUES (1); UPDATE n SET a = 2; SELECT count(*) FROM log", "0");
    GIVES("ALTER TABLE n ADD watched; UPDATE n SET watched = 1; SELECT count(*) FROM log", "1");
    DO("CREATE TABLE keyed(a PRIMARY KEY) WITHOUT ROWID");
    BALKS("DROP INDEX IF EXISTS sqlite_autoindex_keyed_1", "cannot be dropped");
}
END_TEST

START_TEST(a_renamed_column_does_not_capture_a_string)
{
    DO("CREATE TABLE s(a, b CHECK(b <> \"z\"), g AS (a || \"z\")); CREATE TABLE log(x);"
       "CREATE VIEW v AS SELECT a, \"z\"'alias' FROM s;"
       "CREATE TRIGGER n AFTER INSERT ON s BEGIN INSERT INTO log SELECT \"Z\" FROM s; END;"
       "ALTER TABLE s RENAME a TO z");
    BALKS("INSERT INTO s VALUES (1, 'z')", "CHECK");
    GIVES("INSERT INTO s VALUES (1, 1); SELECT * FROM s, v, log", "1|1|1z|1|z|Z");
}
END_TEST

#define MALFORMED(text) BALKS(text, "malformed JSON")

static void add_failing_column(void)
{
    DO("CREATE TABLE doc(id INTEGER PRIMARY KEY, spare, j);"
       "INSERT INTO doc VALUES (1, 0, '{\"k\":\"Ab\"}'), (2, 0, 'text'), (3, 0, '{}');"
       "ALTER TABLE doc ADD k TEXT COLLATE NOCASE AS (j ->> 'k')");
}

START_TEST(a_virtual_column_fails_only_where_it_is_read)
{
    add_failing_column();
    GIVES("SELECT id, k FROM doc WHERE json_valid(j); PRAGMA integrity_check", "1|Ab;3|NULL;ok");
    GIVES("SELECT id FROM (SELECT * FROM doc WHERE id = 1) WHERE k = 'aB'", "1");
    GIVES("SELECT d.k FROM t LEFT JOIN doc d ON d.id = 4 * a - 3", "Ab;NULL");
    MALFORMED("SELECT * FROM doc");
    MALFORMED("SELECT count(*) FROM doc WHERE k IS NULL");
    MALFORMED("SELECT count(*) FROM doc JOIN doc AS other USING (k)");
    MALFORMED("DELETE FROM doc WHERE k IS NULL");
    MALFORMED("UPDATE doc SET spare = 1");
    MALFORMED("INSERT INTO doc(j) VALUES ('more text')");
    MALFORMED("CREATE INDEX by_k ON doc(k)");
    MALFORMED("CREATE INDEX by_k ON doc(length(k))");
    DO("UPDATE doc SET j = '{\"k\":7}' WHERE NOT json_valid(j); CREATE INDEX by_k ON doc(k)");
    GIVES("SELECT id FROM doc INDEXED BY by_k WHERE k = 7", "2");
}
END_TEST

START_TEST(a_failed_value_survives_other_changes_of_its_table)
{
    add_failing_column();
    DO("ALTER TABLE doc ADD longer AS (ifnull(k, '') || '!'); ALTER TABLE doc ADD n AS (id * 2);"
       "ALTER TABLE doc DROP spare; ALTER TABLE doc RENAME j TO body; ALTER TABLE doc RENAME TO d");
    GIVES("SELECT n FROM d; SELECT longer FROM d WHERE id <> 2", "2;4;6;Ab!;!");
    MALFORMED("SELECT longer FROM d WHERE id = 2");
    MALFORMED("ALTER TABLE d ADD kept AS (k) STORED");
    MALFORMED("ALTER TABLE d ADD needed AS (ifnull(k, 0)) NOT NULL");
    MALFORMED("ALTER TABLE d ADD checked AS (body ->> 'n') CHECK (checked > 0)");
    GIVES("DELETE FROM d WHERE id = 2; SELECT k, longer FROM d", "Ab|Ab!;NULL|!");
}
END_TEST

START_TEST(triggers_and_joins_read_a_column_with_failed_values)
{
    add_failing_column();
    GIVES("SELECT a.k FROM doc a NATURAL JOIN (SELECT j FROM doc) WHERE id = 1", "Ab");
    GIVES("SELECT b.k FROM doc a JOIN doc b USING (j) WHERE a.id = 1", "Ab");
    DO("CREATE TABLE log(k); CREATE TRIGGER gone AFTER DELETE ON doc BEGIN "
       "INSERT INTO log VALUES (old.k); END");
    GIVES("DELETE FROM doc WHERE id = 1 RETURNING k; SELECT * FROM log", "Ab;Ab");
    MALFORMED("DELETE FROM doc");
}
END_TEST

START_TEST(a_value_that_failed_for_a_limit_is_never_read_as_null)
{
    DO("CREATE TABLE s(n); INSERT INTO s VALUES (1), (5000)");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 1000));
    DO("ALTER TABLE s ADD size AS (length(zeroblob(ifnull(n, 2))))");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 100000));
    BALKS("SELECT size FROM s", "UPDATE the row");
    GIVES("SELECT size FROM t LEFT JOIN s ON n = a", "1;NULL");
    GIVES("UPDATE s SET n = n; SELECT size FROM s", "1;5000");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("alter");
    TCase *cases = tcase_create("alter");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, a_table_takes_all_with_it_to_its_new_name);
    tcase_add_test(cases, a_column_is_renamed_wherever_it_stands);
    tcase_add_test(cases, a_column_that_is_added_has_its_default);
    tcase_add_test(cases, a_column_that_is_dropped_leaves_the_others);
    tcase_add_test(cases, what_is_altered_can_be_rolled_back);
    tcase_add_test(cases, views_and_triggers_follow);
    tcase_add_test(cases, what_cannot_follow_is_told);
    tcase_add_test(cases, views_and_triggers_mind_only_what_they_mean);
    tcase_add_test(cases, a_strict_table_judges_the_default_that_its_rows_get);
    tcase_add_test(cases, what_names_nothing_stands_in_the_way);
    tcase_add_test(cases, a_column_that_a_trigger_only_writes_can_be_dropped);
    tcase_add_test(cases, a_window_that_nobody_uses_follows);
    tcase_add_test(cases, a_text_in_double_quotes_stays_one_in_an_index);
    tcase_add_test(cases, no_column_takes_a_word_from_an_index);
    tcase_add_test(cases, each_database_tells_the_version_of_its_own_schema);
    tcase_add_test(cases, a_view_may_group_by_an_outer_column);
    tcase_add_test(cases, rows_that_are_there_get_a_default_with_casts_and_signs);
    tcase_add_test(cases, a_column_is_dropped_whatever_else_has_its_name);
    tcase_add_test(cases, a_renamed_column_does_not_capture_a_string);
    tcase_add_test(cases, a_virtual_column_fails_only_where_it_is_read);
    tcase_add_test(cases, a_failed_value_survives_other_changes_of_its_table);
    tcase_add_test(cases, triggers_and_joins_read_a_column_with_failed_values);
    tcase_add_test(cases, a_value_that_failed_for_a_limit_is_never_read_as_null);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
