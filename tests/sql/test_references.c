/* SPDX-License-Identifier: Apache-2.0 */
/* test_references.c: foreign keys: nothing that refers to a row is left without it. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

#define BROKEN "SDB_CONSTRAINT: FOREIGN KEY constraint failed"

static void setup(void)
{
    open_memory();
    DO("PRAGMA foreign_keys = ON; CREATE TABLE artist(id INTEGER PRIMARY KEY, name TEXT UNIQUE)");
    DO("INSERT INTO artist VALUES(1, 'ann'), (2, 'bob'), (3, 'cy')");
}

START_TEST(a_child_needs_its_parent)
{
    DO("CREATE TABLE song(title, artist REFERENCES artist)");
    DO("INSERT INTO song VALUES('a', 1), ('b', 2), ('traditional', NULL)");
    GIVES("INSERT INTO song VALUES('c', 9)", BROKEN);
    GIVES("UPDATE song SET artist = 9 WHERE title = 'a'", BROKEN);
    GIVES("DELETE FROM artist WHERE id = 1", BROKEN);
    GIVES("UPDATE artist SET id = 9 WHERE id = 2", BROKEN);
    GIVES("DROP TABLE artist", BROKEN);
    DO("UPDATE artist SET name = 'dora' WHERE id = 1; DELETE FROM artist WHERE id = 3");
    GIVES("SELECT * FROM song, artist ON artist = id", "a|1|1|dora;b|2|2|bob");
    DO("DROP TABLE song; DROP TABLE artist");
}
END_TEST

START_TEST(it_does_not_matter_in_which_order_rows_come)
{
    DO("CREATE TABLE node(id INTEGER PRIMARY KEY, up REFERENCES node)");
    DO("INSERT INTO node VALUES(2, 1), (1, 3), (3, 3)");
    GIVES("DELETE FROM node WHERE id < 3 AND id > 1; SELECT count(*) FROM node", "2");
    DO("DELETE FROM node");
    DO("INSERT INTO node VALUES(1, 1); REPLACE INTO node VALUES(1, NULL)");
}
END_TEST

START_TEST(children_follow_if_they_are_told_to)
{
    DO("CREATE TABLE song(title, artist REFERENCES artist(name) "
       "ON UPDATE CASCADE ON DELETE SET NULL)");
    DO("CREATE TABLE fan(name, artist DEFAULT 2 REFERENCES artist ON DELETE SET DEFAULT)");
    DO("CREATE TABLE label(name, artist INT REFERENCES artist ON DELETE CASCADE)");
    DO("INSERT INTO song VALUES('a', 'ann'), ('b', 'bob'); INSERT INTO fan VALUES('f', 1)");
    DO("INSERT INTO label VALUES('l', 1), ('m', 3)");
    DO("UPDATE artist SET name = 'anna' WHERE id = 1");
    GIVES("SELECT * FROM song", "a|anna;b|bob");
    DO("DELETE FROM artist WHERE id = 1");
    GIVES("SELECT * FROM song", "a|NULL;b|bob");
    GIVES("SELECT * FROM fan", "f|2");
    GIVES("SELECT * FROM label", "m|3");
    GIVES("DELETE FROM artist WHERE id = 2", BROKEN); /* the default is gone as well */
    DO("REPLACE INTO artist VALUES(4, 'bob')"
       "ON CONFLICT DO NOTHING; REPLACE INTO artist VALUES(3, 'cyd')");
    GIVES("SELECT * FROM label", ""); /* a row that is replaced has gone */
}
END_TEST

START_TEST(what_is_deferred_is_asked_at_the_end)
{
    DO("CREATE TABLE song(title, artist REFERENCES artist DEFERRABLE INITIALLY DEFERRED)");
    GIVES("INSERT INTO song VALUES('c', 9)", BROKEN);
    DO("BEGIN; INSERT INTO song VALUES('c', 9)");
    GIVES("COMMIT", BROKEN);
    GIVES("COMMIT", BROKEN); /* it is still open, to be put right */
    DO("INSERT INTO artist VALUES(9, 'late'); COMMIT");
    DO("BEGIN; DELETE FROM artist WHERE id = 9; DELETE FROM song; COMMIT");
    DO("CREATE TABLE now(artist REFERENCES artist); BEGIN; PRAGMA defer_foreign_keys = ON");
    DO("INSERT INTO now VALUES(10); ROLLBACK");
    GIVES("BEGIN; INSERT INTO now VALUES(10)", BROKEN); /* that was for one transaction */
    DO("COMMIT; PRAGMA defer_foreign_keys = ON; DELETE FROM now; BEGIN");
    GIVES("INSERT INTO now VALUES(10)", BROKEN);
    DO("COMMIT; CREATE TABLE firm(artist REFERENCES artist ON DELETE RESTRICT); "
       "INSERT INTO firm VALUES(3)");
    GIVES("BEGIN; DELETE FROM artist WHERE id = 3", BROKEN);
    DO("PRAGMA defer_foreign_keys = ON; DELETE FROM artist WHERE id = 3; "
       "INSERT INTO artist VALUES(3, 'dee'); COMMIT");
}
END_TEST

START_TEST(keys_of_several_columns_refer_as_a_whole)
{
    DO("CREATE TABLE p(a, b COLLATE NOCASE, PRIMARY KEY(a, b)) WITHOUT ROWID");
    DO("CREATE TABLE c(x, y, z, FOREIGN KEY(y, x) REFERENCES p ON UPDATE CASCADE)");
    DO("INSERT INTO p VALUES(1, 'one'); INSERT INTO c VALUES('ONE', 1, 0), (NULL, 7, 0)");
    GIVES("INSERT INTO c VALUES('one', 2, 0)", BROKEN);
    DO("UPDATE p SET b = 'One'");
    GIVES("SELECT x FROM c WHERE y = 1", "ONE"); /* the same, as p has it */
    DO("UPDATE p SET b = 'two'");
    GIVES("SELECT x FROM c WHERE y = 1", "two");
    DO("CREATE TABLE bad(x REFERENCES p(a))");
    GIVES("INSERT INTO bad VALUES(1)",
          "SDB_INVALID: foreign key mismatch - \"bad\" referencing \"p\"; the parent columns must "
          "exist and have a PRIMARY KEY or UNIQUE constraint");
}
END_TEST

START_TEST(what_stays_of_a_statement_that_failed_holds)
{
    DO("CREATE TABLE album(id INTEGER PRIMARY KEY, artist REFERENCES artist)");
    GIVES("INSERT OR FAIL INTO album VALUES(1, 99), (1, NULL)", BROKEN);
    GIVES("BEGIN; INSERT OR FAIL INTO album VALUES(1, 99), (1, NULL)", BROKEN);
    GIVES("COMMIT; SELECT count(*) FROM album", "0");
    GIVES("INSERT OR FAIL INTO album VALUES(1, NULL), (1, NULL)",
          "SDB_CONSTRAINT: UNIQUE constraint failed: album.id");
    GIVES("SELECT count(*) FROM album", "1");
}
END_TEST

START_TEST(what_came_before_is_found_when_asked)
{
    DO("CREATE TABLE song(title, artist REFERENCES artist, a2 REFERENCES artist(name))");
    DO("PRAGMA foreign_keys = OFF; INSERT INTO song VALUES('a', 1, 'x'), ('b', 7, 'ann')");
    GIVES("PRAGMA foreign_key_check", "song|2|artist|1;song|1|artist|0");
    GIVES("PRAGMA foreign_key_check(artist)", "");
    GIVES("PRAGMA foreign_key_list(song)",
          "0|0|artist|a2|name|NO ACTION|NO ACTION|NONE;"
          "1|0|artist|artist|NULL|NO ACTION|NO ACTION|NONE");
}
END_TEST

/* One takes the parent away while the other gives it a child: only one of them can. */
START_TEST(two_writers_cannot_break_what_neither_broke_alone)
{
    sdb_sql *other;

    DO("CREATE TABLE song(title, artist REFERENCES artist)");
    OK(sdb_sql_open(db, NULL, &other));
    ck_assert_str_eq(sql_rows(other, "PRAGMA foreign_keys = ON; BEGIN; "
                                     "INSERT INTO song VALUES('a', 3)"), "");
    DO("BEGIN; DELETE FROM artist WHERE id = 3; COMMIT");
    ck_assert(strstr(sql_rows(other, "COMMIT"), "SDB_CONFLICT"));
    sdb_sql_close(other);
    GIVES("PRAGMA foreign_key_check", "");
}
END_TEST

START_TEST(a_long_chain_is_removed_or_refused)
{
    DO("CREATE TABLE node(id INTEGER PRIMARY KEY, up REFERENCES node ON DELETE CASCADE)");
    DO("CREATE INDEX ups ON node(up)");
    DO("WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "
       "INSERT INTO node SELECT i, nullif(i - 1, 0) FROM n");
    BALKS("DELETE FROM node WHERE id = 1", "SDB_LIMIT: too many levels");
    GIVES("SELECT count(*) FROM node", "2000");
    DO("DELETE FROM node WHERE id = 1900");
    GIVES("SELECT count(*) FROM node", "1899");
}
END_TEST

START_TEST(no_way_round_leaves_an_orphan)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE kid(p REFERENCES mum DEFERRABLE INITIALLY "
       "DEFERRED CHECK (p)); CREATE TABLE mum(id INTEGER PRIMARY KEY)");
    BALKS("BEGIN; INSERT INTO kid VALUES ('1'), (2); ALTER TABLE kid RENAME TO son; COMMIT",
          "FOREIGN KEY");
    BALKS("SAVEPOINT s; INSERT INTO mum VALUES (2); COMMIT", "FOREIGN KEY");
    BALKS("ROLLBACK TO s; INSERT INTO mum VALUES (1); COMMIT", "FOREIGN KEY");
    DO("INSERT INTO mum VALUES (2); COMMIT");
    BALKS("DELETE FROM mum WHERE id = 1", "FOREIGN KEY");
}
END_TEST

START_TEST(triggers_hear_of_rows_that_go_with_a_table)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE mum(id INTEGER PRIMARY KEY); CREATE TABLE kid(p "
       "INT REFERENCES mum ON DELETE CASCADE); CREATE TRIGGER stay BEFORE DELETE ON kid BEGIN "
       "SELECT RAISE(ROLLBACK, 'stay'); END");
    DO("BEGIN; INSERT INTO mum VALUES (1); INSERT INTO kid VALUES (1)");
    BALKS("DROP TABLE mum", "stay");
    BALKS("DELETE FROM mum", "stay");
    GIVES("SELECT count(*) FROM mum", "0");
}
END_TEST

START_TEST(a_key_without_a_parent_hinders_only_who_needs_it)
{
    DO("PRAGMA foreign_keys = OFF; CREATE TABLE kid(id INTEGER PRIMARY KEY REFERENCES gone, p "
       "REFERENCES mum(none), n); INSERT INTO kid VALUES (1, 2, 3); CREATE TABLE mum AS SELECT 1");
    GIVES("PRAGMA foreign_keys = ON; UPDATE kid SET n = 4 RETURNING n", "4");
    BALKS("UPDATE kid SET p = 5", "mismatch");
    BALKS("UPDATE kid SET rowid = 5", "no such table: main.");
    BALKS("DELETE FROM mum", "mismatch");
    DO("DROP TABLE mum");
}
END_TEST

START_TEST(an_action_that_passes_over_a_child_leaves_no_orphan)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE up(a PRIMARY KEY); INSERT INTO up VALUES(1), (2);"
       "CREATE TABLE down(a REFERENCES up ON UPDATE CASCADE ON DELETE CASCADE);"
       "INSERT INTO down VALUES(1), (2);"
       "CREATE TRIGGER g BEFORE UPDATE ON down WHEN old.a = 1 BEGIN SELECT RAISE(IGNORE); END;"
       "CREATE TRIGGER h BEFORE DELETE ON down WHEN old.a = 1 BEGIN SELECT RAISE(IGNORE); END");
    BALKS("UPDATE up SET a = 5 WHERE a = 1", "FOREIGN KEY");
    BALKS("DELETE FROM up WHERE a = 1", "FOREIGN KEY");
    GIVES("UPDATE up SET a = 6 WHERE a = 2; SELECT a FROM down", "1;6");
    DO("CREATE TABLE lax(a NOT NULL ON CONFLICT IGNORE REFERENCES up ON DELETE SET NULL);"
       "INSERT INTO lax VALUES(6)");
    BALKS("DELETE FROM up WHERE a = 6", "NOT NULL");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("references");
    TCase *cases = tcase_create("references");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, a_child_needs_its_parent);
    tcase_add_test(cases, it_does_not_matter_in_which_order_rows_come);
    tcase_add_test(cases, children_follow_if_they_are_told_to);
    tcase_add_test(cases, what_is_deferred_is_asked_at_the_end);
    tcase_add_test(cases, keys_of_several_columns_refer_as_a_whole);
    tcase_add_test(cases, what_stays_of_a_statement_that_failed_holds);
    tcase_add_test(cases, what_came_before_is_found_when_asked);
    tcase_add_test(cases, two_writers_cannot_break_what_neither_broke_alone);
    tcase_add_test(cases, a_long_chain_is_removed_or_refused);
    tcase_add_test(cases, no_way_round_leaves_an_orphan);
    tcase_add_test(cases, triggers_hear_of_rows_that_go_with_a_table);
    tcase_add_test(cases, a_key_without_a_parent_hinders_only_who_needs_it);
    tcase_add_test(cases, an_action_that_passes_over_a_child_leaves_no_orphan);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
