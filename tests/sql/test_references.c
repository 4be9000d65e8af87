/* SPDX-License-Identifier: Apache-2.0 */
/* test_references.c: foreign keys: nothing that refers to a row is left without it. */
#include <stdio.h>
#include <sdb/connection.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

#define COUNT_OF(array) ((int)(sizeof(array) / sizeof *(array)))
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
    NESTS_DEEPLY();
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
    GIVES("SELECT count(*) FROM mum", "0");
    DO("BEGIN; INSERT INTO mum VALUES (1); INSERT INTO kid VALUES (1)");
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

static const char *formatted(const char *format, const char *a, const char *b)
{
    static char text[1000];

    ck_assert_int_lt(snprintf(text, sizeof text, format, a, b), sizeof text);
    return text;
}

/* ---- pending checks ----------------------------------------------------------------------- */

#define DEFERRED " DEFERRABLE INITIALLY DEFERRED"

static const char *const migrations[] = {
    "ALTER TABLE c ADD COLUMN z REFERENCES artist",
    "ALTER TABLE c DROP COLUMN first",
    "ALTER TABLE c RENAME COLUMN k TO other; ALTER TABLE c RENAME COLUMN first TO k",
    "ALTER TABLE c RENAME TO d; ALTER TABLE d DROP COLUMN first",
    "ALTER TABLE p RENAME COLUMN id TO n; ALTER TABLE p RENAME TO q; CREATE TABLE p(id UNIQUE)",
    "ALTER TABLE c ADD UNIQUE (k)",
    "ALTER TABLE c ALTER k TYPE TEXT",
    "ALTER TABLE c ADD COLUMN made DEFAULT CURRENT_TIMESTAMP",
    "ALTER TABLE c ALTER first SET DEFAULT 1",
    "ALTER TABLE c DROP CONSTRAINT early",
    "ALTER TABLE c ADD FOREIGN KEY (first) REFERENCES artist(name)",
    "ALTER TABLE p ADD UNIQUE (note)",
    "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, 'p(id)', 'p')",
    "DROP TABLE p; CREATE TABLE p(id INTEGER PRIMARY KEY, note)",
    "SAVEPOINT s; ALTER TABLE c RENAME COLUMN k TO other; ROLLBACK TO s",
    "SAVEPOINT s; ALTER TABLE c ADD UNIQUE (k); ROLLBACK TO s",
    "SAVEPOINT s; DROP TABLE c; ROLLBACK TO s"};

/* Each migration runs with a check from the child's side, and with one from the parent's. */
START_TEST(a_deferred_check_survives_a_migration)
{
    const char *const migration = migrations[_i / 2];

    DO("CREATE TABLE p(id INTEGER PRIMARY KEY, note); CREATE TABLE c(first CONSTRAINT early "
       "REFERENCES artist, k INT, FOREIGN KEY (k) REFERENCES p(id)" DEFERRED ")");
    DO(_i % 2 ? "INSERT INTO p(id) VALUES (5); INSERT INTO c(k) VALUES (5); BEGIN; DELETE FROM p"
              : "BEGIN; INSERT INTO c(k) VALUES (5)");
    DO(migration);
    GIVES("COMMIT", BROKEN);
    DO(formatted("INSERT INTO %s(rowid) VALUES (5); %s", strstr(migration, "TO q") ? "q" : "p",
                 "COMMIT; PRAGMA foreign_key_check"));
}
END_TEST

START_TEST(a_deferred_check_follows_converted_values)
{
    DO("CREATE TABLE c(k INT REFERENCES artist" DEFERRED "); BEGIN; INSERT INTO c VALUES (5);"
       "ALTER TABLE c ALTER k TYPE INT USING k + 1; INSERT INTO artist VALUES (5, 'e')");
    GIVES("COMMIT", BROKEN);
    DO("INSERT INTO artist VALUES (6, 'f'); COMMIT");
}
END_TEST

START_TEST(a_new_parent_table_must_have_all_children)
{
    DO("CREATE TABLE p(k TEXT COLLATE NOCASE PRIMARY KEY); CREATE TABLE c(k REFERENCES p" DEFERRED
       "); INSERT INTO p VALUES ('a'); INSERT INTO c VALUES ('A'); BEGIN; DROP TABLE p");
    GIVES("COMMIT", BROKEN);
    GIVES("CREATE TABLE p(k TEXT PRIMARY KEY); INSERT INTO p VALUES ('a'); COMMIT", BROKEN);
    DO("INSERT INTO p VALUES ('A'); COMMIT");
}
END_TEST

/* An orphan from before would show a check that was not undone. */
START_TEST(checks_are_undone_with_their_changes)
{
    DO("PRAGMA foreign_keys = OFF; CREATE TABLE c(k REFERENCES artist" DEFERRED ", n CHECK (n));"
       "INSERT INTO c VALUES (9, 1); PRAGMA foreign_keys = ON");
    DO("BEGIN; SAVEPOINT s; INSERT INTO c VALUES (9, 1); ROLLBACK TO s; COMMIT");
    BALKS("BEGIN; INSERT INTO c VALUES (9, 1), (1, 0)", "CHECK");
    DO("COMMIT; BEGIN; INSERT INTO c VALUES (8, 1); SAVEPOINT s");
    sdb_sql_waive_foreign_keys(sql);
    OK(sdb_sql_check_foreign_keys(sql));
    GIVES("ROLLBACK TO s; COMMIT", BROKEN);
    DO("ALTER TABLE c ADD COLUMN z REFERENCES artist; DELETE FROM c WHERE k = 8; COMMIT");
}
END_TEST

START_TEST(raise_fail_in_an_action_keeps_only_what_holds)
{
    DO("CREATE TABLE later(k REFERENCES artist ON DELETE CASCADE" DEFERRED ");"
       "CREATE TABLE c(k REFERENCES artist ON DELETE CASCADE); INSERT INTO c VALUES (1), (2);"
       "CREATE TRIGGER t AFTER DELETE ON c BEGIN SELECT RAISE(FAIL, 'stop'); END;"
       "INSERT INTO later VALUES (2)");
    BALKS("DELETE FROM artist WHERE id = 1", "stop");
    GIVES("SELECT id FROM artist", "2;3");
    GIVES("DELETE FROM artist WHERE id = 2", BROKEN);
    GIVES("SELECT id FROM artist; PRAGMA foreign_key_check", "2;3");
}
END_TEST

/* ---- comparing keys ----------------------------------------------------------------------- */

/* The definition and value of a parent, then the type of a child, and values that refer to it. */
static const struct {
    const char *parent, *key, *child, *values;
} spellings[] = {
    {"INTEGER", "100", "TEXT", "('100'), ('0100'), (' +1e2 '), ('100.0'), ('.1E3'), "
                               "('99.99999999999999999999')"},
    {"INT", "-12", "ANY", "(-12), (-12.0), ('-12'), ('-012.00')"},
    {"INT", "0", "TEXT COLLATE NOCASE", "('0'), ('-0'), ('0E9')"},
    {"REAL", "1.5", "TEXT", "('1.5'), ('1.50'), ('15e-1')"},
    {"TEXT", "'7'", "ANY", "(7), ('7')"},
    {"TEXT", "0.1 + 0.2", "REAL", "(0.1 + 0.2)"},
    {"TEXT COLLATE NOCASE", "'a'", "TEXT", "('a'), ('A')"},
    {"BOOLEAN", "TRUE", "TEXT", "('1'), ('true')"},
    {"DECIMAL(6, 2)", "5", "ANY", "(5), (5.0), ('5.000')"},
    {"DATE", "'2024-05-01'", "TEXT", "('2024-05-01'), ('2024-05-01 00:00:00')"},
    {"TIME", "'10:00'", "TEXT", "('10:00'), ('10:00:00')"},
    {"TIME", "'09:05'", "ANY", "('9:5'), (' 09:05:0.0 '), ('2024-05-01 11:05+02:00')"},
    {"INTERVAL", "'1 day'", "TEXT", "('1 day'), ('24:00'), ('2 Days -1440 min'), ('-1 d ago')"},
    {"UUID", "'aaaaaaaa-0000-4000-8000-000000000001'", "TEXT",
     "('AAAAAAAA-0000-4000-8000-000000000001')"}};

START_TEST(a_parent_finds_every_spelling_of_its_key)
{
    const char *const child = spellings[_i / 2].child, *const values = spellings[_i / 2].values;

    DO(formatted("CREATE TABLE p(k %s PRIMARY KEY) STRICT; INSERT INTO p VALUES (%s)",
                 spellings[_i / 2].parent, spellings[_i / 2].key));
    DO(formatted("CREATE TABLE kept(k %s REFERENCES p) STRICT; INSERT INTO kept VALUES %s", child,
                 values));
    DO(formatted("CREATE TABLE c(k %s REFERENCES p ON DELETE CASCADE) STRICT;"
                 "INSERT INTO c VALUES %s; PRAGMA foreign_key_check", child, values));
    if (_i % 2) DO("CREATE INDEX i ON kept(k); CREATE INDEX j ON c(k DESC)");
    GIVES("DELETE FROM kept WHERE rowid < (SELECT max(rowid) FROM kept); DELETE FROM p", BROKEN);
    GIVES("DELETE FROM kept; DELETE FROM p; SELECT count(*) FROM c", "0");
}
END_TEST

START_TEST(the_affinity_of_a_child_does_not_apply_to_its_parent)
{
    DO("CREATE TABLE p(k TEXT PRIMARY KEY); INSERT INTO p VALUES ('1'), ('01');"
       "CREATE TABLE c(k INT REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE);"
       "CREATE TABLE loose(k REFERENCES p); INSERT INTO c VALUES (1); INSERT INTO loose FROM c");
    GIVES("DELETE FROM p WHERE k = '01'; SELECT k FROM c", "1");
    GIVES("UPDATE loose SET k = 1.0", BROKEN);
    GIVES("DELETE FROM loose; UPDATE p SET k = '01'", BROKEN);
    GIVES("PRAGMA foreign_keys = OFF; UPDATE p SET k = '01'; PRAGMA foreign_key_check", "c|1|p|0");
}
END_TEST

START_TEST(a_composite_key_converts_each_column)
{
    DO("CREATE TABLE p(a INT, b INT, PRIMARY KEY (a, b)); CREATE TABLE c(a TEXT, b, FOREIGN KEY "
       "(a, b) REFERENCES p ON DELETE CASCADE); CREATE INDEX i ON c(a, b);"
       "INSERT INTO p VALUES (1, 2), ('x', 2), (1, 'y'), ('x', 'y'), (0, 0);"
       "INSERT INTO c VALUES ('01', '2.0'), ('x', '02'), ('1.', 'y'), ('x', 'y'), ('0', 0)");
    GIVES("DELETE FROM p WHERE a <> 0; SELECT * FROM c", "0|0");
}
END_TEST

static int count_call(void *calls)
{
    ++*(unsigned *)calls;
    return 0;
}

/* The types of a parent and a child. A scan of the child would call the progress handler often. */
static const char *const indexed_types[][2] = {{"INTEGER", "TEXT"}, {"INTEGER", ""},
                                               {"TEXT", "INT"},     {"TEXT", ""}, {"", "INT"}};

START_TEST(a_cascade_uses_the_index_of_a_child_of_another_type)
{
    unsigned with_index = 0, without_index = 0;

    DO(formatted("CREATE TABLE p(k %s PRIMARY KEY); CREATE TABLE c(k %s REFERENCES p ON DELETE "
                 "CASCADE); CREATE INDEX i ON c(k)", indexed_types[_i][0], indexed_types[_i][1]));
    DO("PRAGMA foreign_keys = OFF; INSERT INTO p SELECT value + 0.5 * (value = 7 AND "
       "(SELECT type FROM pragma_table_info('p')) = 'TEXT') FROM generate_series(1, 10);"
       "INSERT INTO c SELECT value FROM generate_series(1, 20000); PRAGMA foreign_keys = ON");
    sdb_sql_on_progress(sql, count_call, &with_index);
    DO("DELETE FROM p WHERE rowid IN (2, 7)");
    sdb_sql_on_progress(sql, NULL, NULL);
    DO("DROP INDEX i");
    sdb_sql_on_progress(sql, count_call, &without_index);
    DO("DELETE FROM p WHERE rowid = 3");
    sdb_sql_on_progress(sql, NULL, NULL);
    ck_assert_uint_lt(with_index, without_index);
}
END_TEST

/* A parent's type, and the text of its key number `value`. */
static const char *const clock_keys[][2] = {
    {"TIME", "printf('%02d:%02d:00', value % 20, value % 100 / 20)"},
    {"INTERVAL", "(value % 100) || ' days'"}};

START_TEST(a_cascade_uses_the_index_of_a_text_child_of_a_time_or_interval)
{
    unsigned with_index = 0, without_index = 0;

    DO(formatted("CREATE TABLE p(k %s PRIMARY KEY) STRICT; CREATE TABLE c(k %s REFERENCES p ON "
                 "DELETE CASCADE); CREATE INDEX i ON c(k)", clock_keys[_i / 2][0],
                 _i % 2 ? "TEXT" : ""));
    DO(formatted("INSERT INTO p SELECT %s FROM generate_series(1, 100); INSERT INTO c SELECT %s "
                 "FROM generate_series(1, 20000)", clock_keys[_i / 2][1], clock_keys[_i / 2][1]));
    sdb_sql_on_progress(sql, count_call, &with_index);
    DO("DELETE FROM p WHERE rowid = 2");
    sdb_sql_on_progress(sql, NULL, NULL);
    GIVES("DROP INDEX i; SELECT count(*) FROM c", "19800");
    sdb_sql_on_progress(sql, count_call, &without_index);
    DO("DELETE FROM p WHERE rowid = 3");
    sdb_sql_on_progress(sql, NULL, NULL);
    ck_assert_uint_lt(with_index, without_index / 2);
}
END_TEST

/* The type of the second parent column, the child's columns, and its index. */
static const char *const composite_keys[][3] = {
    {"INT", "a, b", "a, b"},           {"INT", "a TEXT, b TEXT", "a, b"},
    {"INT", "a, b INT", "a DESC, b"},  {"INT", "a TEXT, b INT", "a, b DESC"},
    {"TEXT", "a, b TEXT", "a, b"},     {"INT", "a, b", "a DESC, b DESC"}};

START_TEST(a_cascade_searches_each_column_of_a_child_of_other_types)
{
    unsigned with_index = 0, without_index = 0;

    DO(formatted("CREATE TABLE p(a INT, b %s, PRIMARY KEY(a, b)); CREATE TABLE c(%s, FOREIGN KEY"
                 "(a, b) REFERENCES p ON DELETE CASCADE)", composite_keys[_i][0],
                 composite_keys[_i][1]));
    DO(formatted("CREATE INDEX i ON %s(%s)", "c", composite_keys[_i][2]));
    DO("PRAGMA foreign_keys = OFF; INSERT INTO p VALUES (1, 70), (1, 3);"
       "INSERT INTO c SELECT 1, value FROM generate_series(1, 20000);"
       "INSERT INTO c VALUES ('1', '70'), ('01', 70), ('01', 69), ('01', 71), ('1.0', 7),"
       "('1.0', 70), ('1e0', 700), (' 1', NULL), ('10', 70), (2, 70); PRAGMA foreign_keys = ON");
    sdb_sql_on_progress(sql, count_call, &with_index);
    DO("DELETE FROM p WHERE b = 70");
    sdb_sql_on_progress(sql, NULL, NULL);
    GIVES("SELECT count(*), sum(b + 0 = 70) FROM c", "20006|2");
    DO("DROP INDEX i");
    sdb_sql_on_progress(sql, count_call, &without_index);
    DO("DELETE FROM p");
    sdb_sql_on_progress(sql, NULL, NULL);
    ck_assert_uint_lt(with_index, without_index / 2);
}
END_TEST

START_TEST(a_standard_table_gets_its_default)
{
    DO("DROP TABLE artist; PRAGMA dialect = standard; CREATE TABLE p(k INTEGER PRIMARY KEY);"
       "CREATE TABLE c(k TEXT DEFAULT (2 * (7 / 2)::INTEGER) REFERENCES p ON DELETE SET DEFAULT);"
       "INSERT INTO p VALUES (1), (6), (8); INSERT INTO c VALUES ('01'), (DEFAULT)");
    GIVES("DELETE FROM p WHERE k = 1; SELECT count(DISTINCT k), count(k) FROM c", "1|2");
}
END_TEST

/* ---- concurrent inserts ------------------------------------------------------------------- */

static const char *const inserted_tables[] = {
    "CREATE TABLE p(id INTEGER PRIMARY KEY, n); CREATE TABLE c(p REFERENCES p)",
    "CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, n UNIQUE); CREATE TABLE c(id INTEGER "
    "PRIMARY KEY AUTOINCREMENT, p INT REFERENCES p" DEFERRED "); CREATE INDEX i ON c(p)",
    "CREATE TABLE p(id INTEGER PRIMARY KEY, n INT UNIQUE) ENGINE = LSM;"
    "CREATE TABLE c(p REFERENCES p(n)) ENGINE = LSM",
    "DROP TABLE artist; PRAGMA dialect = standard; CREATE TABLE p(id SERIAL PRIMARY KEY, n INT);"
    "CREATE TABLE c(id SERIAL PRIMARY KEY, p INTEGER REFERENCES p)"};

START_TEST(inserts_with_automatic_rowids_do_not_conflict)
{
    static const char inserts[] = "%s; INSERT INTO c(p) VALUES (1), (1); INSERT INTO p(n) VALUES "
                                  "(%s); INSERT INTO c(p) VALUES (last_insert_rowid())";
    sdb_sql *other;

    DO(inserted_tables[_i]);
    DO("INSERT INTO p(n) VALUES (1)");
    OK(sdb_sql_open(db, NULL, &other));
    DO(formatted(inserts, "BEGIN", "2"));
    ck_assert_str_eq(sql_rows(other, formatted(inserts, "PRAGMA foreign_keys = ON; BEGIN", "3")),
                     "");
    ck_assert_str_eq(sql_rows(other, "COMMIT"), "");
    GIVES("COMMIT; SELECT count(*) FROM c; PRAGMA foreign_key_check", "6");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO c(p) VALUES (1)");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO c(p) VALUES (1)"), "");
    BALKS("COMMIT", "SDB_CONFLICT");
    DO("INSERT INTO p(id, n) VALUES (50, 50); BEGIN; DELETE FROM p WHERE id = 50");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO c(p) VALUES ('050')"), "");
    BALKS("COMMIT", "SDB_CONFLICT");
    sdb_sql_close(other);
}
END_TEST

/* ---- sqlite_sequence ---------------------------------------------------------------------- */

START_TEST(a_counter_is_stored_when_its_statement_succeeds)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, n CHECK (n))");
    BALKS("INSERT OR FAIL INTO t VALUES (90, 0)", "CHECK");
    GIVES("SELECT count(*) FROM sqlite_sequence; INSERT INTO t(n) VALUES (1) RETURNING id", "0;1");
    BALKS("BEGIN; INSERT OR FAIL INTO t VALUES (5, 1), (90, 0)", "CHECK");
    GIVES("SELECT seq FROM sqlite_sequence; INSERT INTO t(n) VALUES (1) RETURNING id", "1;6");
    GIVES("INSERT OR IGNORE INTO t VALUES (20, 0); SELECT seq FROM sqlite_sequence", "20");
    GIVES("CREATE TABLE seen(seq); CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO seen "
          "SELECT seq FROM sqlite_sequence; DELETE FROM t WHERE id = new.id; END;"
          "INSERT INTO t(n) VALUES (1), (1); COMMIT; SELECT seq FROM seen;"
          "SELECT seq FROM sqlite_sequence", "20;20;22");
    GIVES("DELETE FROM t; UPDATE sqlite_sequence SET seq = -9; INSERT INTO t VALUES (-7, 1);"
          "SELECT seq FROM sqlite_sequence", "-7");
}
END_TEST

START_TEST(triggers_and_actions_share_the_counters_of_their_statement)
{
    DO("CREATE TABLE log(id INTEGER PRIMARY KEY AUTOINCREMENT, n);"
       "CREATE TABLE c(k REFERENCES artist ON DELETE CASCADE); INSERT INTO c VALUES (1), (2);"
       "CREATE TRIGGER g AFTER DELETE ON c BEGIN DELETE FROM log;"
       "INSERT INTO log(n) VALUES (old.k); END");
    GIVES("DELETE FROM artist WHERE 0; SELECT * FROM sqlite_sequence", "log|0");
    GIVES("DELETE FROM artist; SELECT id FROM log; SELECT * FROM sqlite_sequence", "2;log|2");
    GIVES("DELETE FROM sqlite_sequence; DELETE FROM c; SELECT * FROM sqlite_sequence", "log|0");
    DO("DELETE FROM sqlite_sequence; PRAGMA recursive_triggers = ON; INSERT INTO c VALUES (NULL);"
       "SELECT * FROM sqlite_sequence"); /* only REPLACE could fire the trigger */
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
    tcase_add_loop_test(cases, a_deferred_check_survives_a_migration, 0,
                        2 * COUNT_OF(migrations));
    tcase_add_test(cases, a_deferred_check_follows_converted_values);
    tcase_add_test(cases, a_new_parent_table_must_have_all_children);
    tcase_add_test(cases, checks_are_undone_with_their_changes);
    tcase_add_test(cases, raise_fail_in_an_action_keeps_only_what_holds);
    tcase_add_loop_test(cases, a_parent_finds_every_spelling_of_its_key, 0,
                        2 * COUNT_OF(spellings));
    tcase_add_test(cases, the_affinity_of_a_child_does_not_apply_to_its_parent);
    tcase_add_test(cases, a_composite_key_converts_each_column);
    tcase_add_loop_test(cases, a_cascade_uses_the_index_of_a_child_of_another_type, 0,
                        COUNT_OF(indexed_types));
    tcase_add_loop_test(cases, a_cascade_uses_the_index_of_a_text_child_of_a_time_or_interval, 0,
                        2 * COUNT_OF(clock_keys));
    tcase_add_loop_test(cases, a_cascade_searches_each_column_of_a_child_of_other_types, 0,
                        COUNT_OF(composite_keys));
    tcase_add_test(cases, a_standard_table_gets_its_default);
    tcase_add_loop_test(cases, inserts_with_automatic_rowids_do_not_conflict, 0,
                        COUNT_OF(inserted_tables));
    tcase_add_test(cases, a_counter_is_stored_when_its_statement_succeeds);
    tcase_add_test(cases, triggers_and_actions_share_the_counters_of_their_statement);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
