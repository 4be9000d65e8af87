/* SPDX-License-Identifier: Apache-2.0 */
/* test_triggers.c: rows that change while a statement changes rows: by triggers, or others. */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

START_TEST(a_trigger_writes_where_its_statement_does)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, x UNIQUE); CREATE TRIGGER g AFTER INSERT ON t WHEN "
       "new.x < 10 BEGIN INSERT INTO t(x) VALUES(new.x + 100); END");
    DO("INSERT INTO t(x) VALUES(1), (2), (3)");
    GIVES("SELECT group_concat(x) FROM t; PRAGMA quick_check", "1,101,2,102,3,103;ok");
}
END_TEST

START_TEST(a_row_is_changed_as_it_is_by_then)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); CREATE INDEX i ON t(b); "
       "INSERT INTO t VALUES(1, 1, 1), (2, 2, 2), (3, 3, 3), (4, 4, 4)");
    DO("CREATE TRIGGER g BEFORE UPDATE OF a ON t BEGIN "
       "UPDATE t SET b = 70 + id WHERE id = new.id; END; UPDATE t SET a = a + 1 WHERE id < 3");
    GIVES("SELECT * FROM t; PRAGMA quick_check", "1|2|71;2|3|72;3|3|3;4|4|4;ok");
    DO("DROP TRIGGER g; CREATE TRIGGER g AFTER UPDATE ON t BEGIN "
       "DELETE FROM t WHERE id = new.id + 1; END; UPDATE t SET a = 0");
    GIVES("SELECT changes(); SELECT * FROM t; PRAGMA quick_check", "2;1|0|71;3|0|3;ok");
    DO("DROP TRIGGER g; CREATE TRIGGER g BEFORE DELETE ON t BEGIN "
       "UPDATE t SET b = 5 WHERE id = old.id; END; DELETE FROM t WHERE id = 1");
    GIVES("SELECT * FROM t; PRAGMA quick_check", "3|0|3;ok");
}
END_TEST

START_TEST(what_was_replaced_does_not_come_back)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE); INSERT INTO t VALUES(1, 1), (2, 2), "
       "(3, 3); UPDATE OR REPLACE t SET u = CASE id WHEN 1 THEN 2 WHEN 2 THEN 5 ELSE 6 END");
    GIVES("SELECT * FROM t; PRAGMA quick_check", "1|2;3|6;ok");
}
END_TEST

START_TEST(of_several_values_for_a_row_the_last_counts)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a); CREATE INDEX i ON t(a); CREATE TABLE s(k, x); "
       "INSERT INTO t VALUES(1, 1), (2, 2); INSERT INTO s VALUES(1, 10), (1, 11), (2, 20)");
    GIVES("UPDATE t SET a = s.x FROM s WHERE s.k = t.id RETURNING *; PRAGMA quick_check",
          "1|11;2|20;ok");
}
END_TEST

START_TEST(an_upsert_fires_triggers_of_both_kinds)
{
    DO("CREATE TABLE log(what); CREATE TABLE t(id INTEGER PRIMARY KEY, x);"
       "CREATE TRIGGER a BEFORE INSERT ON t BEGIN INSERT INTO log VALUES('insert'); END;"
       "CREATE TRIGGER b AFTER INSERT ON t BEGIN INSERT INTO log VALUES('inserted'); END;"
       "CREATE TRIGGER c BEFORE UPDATE ON t BEGIN INSERT INTO log VALUES('update'); END;"
       "CREATE TRIGGER d AFTER UPDATE OF x ON t BEGIN INSERT INTO log VALUES(old.x || new.x); END;"
       "CREATE TRIGGER e AFTER UPDATE OF id ON t BEGIN INSERT INTO log VALUES('never'); END");
    DO("INSERT INTO t VALUES(1, 1); DELETE FROM log");
    DO("INSERT INTO t VALUES(1, 2) ON CONFLICT(id) DO UPDATE SET x = excluded.x");
    GIVES("SELECT * FROM log; SELECT * FROM t", "insert;update;12;1|2");
}
END_TEST

START_TEST(a_statement_says_for_its_triggers_what_a_conflict_does)
{
    DO("CREATE TABLE t(a); CREATE TABLE u(a NOT NULL); "
       "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO u VALUES(new.a); END");
    GIVES("INSERT INTO t VALUES(NULL)", "SDB_CONSTRAINT: NOT NULL constraint failed: u.a");
    DO("INSERT OR IGNORE INTO t VALUES(NULL), (1)");
    GIVES("SELECT count(*) FROM t; SELECT * FROM u", "2;1");
}
END_TEST

START_TEST(a_number_is_given_once)
{
    sdb_stmt *stmt;
    sdb_sql *other;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, x UNIQUE)");
    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_stmt_prepare(sql, "INSERT INTO t(x) VALUES(?)", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_int(stmt, 1, 10));
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_END);
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t(x) VALUES('theirs')"), "");
    sdb_stmt_reset(stmt);
    OK(sdb_stmt_bind_int(stmt, 1, 20));
    DO("BEGIN");
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_END);
    DO("COMMIT");
    sdb_stmt_free(stmt);
    sdb_sql_close(other);
    GIVES("SELECT * FROM t; PRAGMA quick_check", "1|10;2|theirs;3|20;ok");
    DO("CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, x); INSERT INTO a VALUES(100, 1); "
       "DELETE FROM a");
    GIVES("INSERT INTO a(x) VALUES(1) RETURNING id", "101");
}
END_TEST

/* SQLite has it so: only a row's number is compared as one. */
START_TEST(new_and_old_are_compared_as_they_are)
{
    DO("CREATE TABLE n(a INT, b TEXT); CREATE TABLE said(x);"
       "CREATE TRIGGER put AFTER INSERT ON n BEGIN "
       "INSERT INTO said VALUES((new.a = '5') || (new.b = 5) || (new.rowid = '1')); END;"
       "CREATE TRIGGER set_ AFTER UPDATE ON n BEGIN "
       "INSERT INTO said VALUES((old.a = '5') || (SELECT count(*) FROM n WHERE b = old.a)); END;"
       "INSERT INTO n VALUES(5, 5); UPDATE n SET a = 6");
    GIVES("SELECT x FROM said", "001;01");
    DO("CREATE TABLE u(k PRIMARY KEY, n INT); INSERT INTO u VALUES(1, 5);"
       "INSERT INTO u VALUES(1, 5) ON CONFLICT DO UPDATE SET n = (excluded.n = '5') || (n = '5')");
    GIVES("SELECT n FROM u", "1");
}
END_TEST

START_TEST(triggers_see_what_is_there_when_they_fire)
{
    DO("CREATE TABLE p(a, b); CREATE TABLE l(x); CREATE TRIGGER few BEFORE INSERT ON p WHEN "
       "(SELECT count(*) FROM p) > 1 BEGIN SELECT RAISE(IGNORE); END");
    GIVES("INSERT INTO p VALUES (1, 1), (2, 2), (3, 3) RETURNING a", "1;2");
    DO("CREATE TRIGGER b BEFORE UPDATE OF a ON p BEGIN UPDATE p SET b = 9; END; CREATE TRIGGER "
       "a AFTER UPDATE OF a ON p BEGIN INSERT INTO l VALUES (old.b); END");
    GIVES("UPDATE p SET a = 0 WHERE a = 1 RETURNING (SELECT count(*) FROM l)", "0");
    GIVES("SELECT * FROM l", "1");
}
END_TEST

START_TEST(a_sequence_is_there_from_the_first_insert_until_the_drop)
{
    DO("CREATE TABLE Big(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO big SELECT 1 WHERE "
       "0");
    GIVES("SELECT * FROM sqlite_sequence", "Big|0");
    GIVES("INSERT INTO big VALUES (1); UPDATE big SET id = 10; INSERT INTO big VALUES (5); "
          "SELECT seq FROM sqlite_sequence", "5");
    GIVES("DROP TABLE big; SELECT count(*) FROM sqlite_sequence", "0");
}
END_TEST

/* In all of their orders they would be 20! plans. */
START_TEST(many_triggers_that_change_their_own_table_are_planned_as_they_fire)
{
    char text[200];

    DO("CREATE TABLE p(a); INSERT INTO p VALUES (-1)");
    for (int i = 0; i < 20; i++) {
        (void)snprintf(text, sizeof text, "CREATE TRIGGER t%d AFTER UPDATE ON p WHEN new.a = %d "
                       "BEGIN UPDATE p SET a = (a + 1) %% 20; END", i, i);
        DO(text);
    }
    GIVES("UPDATE p SET a = 3; SELECT a, total_changes() FROM p", "3|22");
}
END_TEST

START_TEST(they_are_listed_as_they_were_made)
{
    DO("CREATE TABLE listed(a); CREATE TRIGGER one AFTER INSERT ON listed BEGIN SELECT 1; END;"
       "CREATE TRIGGER two AFTER INSERT ON listed BEGIN SELECT 2; END");
    GIVES("SELECT name FROM sqlite_schema WHERE tbl_name = 'listed'", "listed;one;two");
}
END_TEST

START_TEST(a_view_is_not_set_where_no_trigger_is_for_it)
{
    DO("CREATE TABLE base(a, b); CREATE VIEW over_it AS SELECT * FROM base;"
       "CREATE TRIGGER of_a INSTEAD OF UPDATE OF a ON over_it BEGIN SELECT 1; END");
    BALKS("UPDATE over_it SET b = 1", "is a view");
    DO("UPDATE over_it SET b = 1, A = 2; ALTER TABLE base RENAME TO other_base");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("triggers");
    TCase *cases = tcase_create("triggers");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, a_trigger_writes_where_its_statement_does);
    tcase_add_test(cases, a_row_is_changed_as_it_is_by_then);
    tcase_add_test(cases, what_was_replaced_does_not_come_back);
    tcase_add_test(cases, of_several_values_for_a_row_the_last_counts);
    tcase_add_test(cases, an_upsert_fires_triggers_of_both_kinds);
    tcase_add_test(cases, a_statement_says_for_its_triggers_what_a_conflict_does);
    tcase_add_test(cases, a_number_is_given_once);
    tcase_add_test(cases, new_and_old_are_compared_as_they_are);
    tcase_add_test(cases, triggers_see_what_is_there_when_they_fire);
    tcase_add_test(cases, a_sequence_is_there_from_the_first_insert_until_the_drop);
    tcase_add_test(cases, many_triggers_that_change_their_own_table_are_planned_as_they_fire);
    tcase_add_test(cases, they_are_listed_as_they_were_made);
    tcase_add_test(cases, a_view_is_not_set_where_no_trigger_is_for_it);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
