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
    NESTS_DEEPLY();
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

static void choose_order(int is_sqlite)
{
    DO(is_sqlite ? "PRAGMA dialect = sqlite" : "PRAGMA dialect = standard");
}

/* Changing row 1 adds 100 to row 3. */
static void create_rows_with_trigger(void)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3);"
       "CREATE TRIGGER g AFTER UPDATE ON t WHEN new.id = 1 BEGIN "
       "UPDATE t SET n = n + 100 WHERE id = 3; END");
}

static const struct {
    const char *statement, *standard, *sqlite;
} later_rows[] = {
    {"UPDATE t SET n = n + 10", "11;12;113", "11;12;113"},
    {"UPDATE t SET n = n + (SELECT sum(n) FROM t)", "7;8;109", "7;8;109"},
    {"UPDATE t SET n = n + (SELECT sum(n) FROM t AS o WHERE o.id <= t.id)", "2;5;109", "2;6;214"},
    {"UPDATE t SET n = (SELECT sum(n) FROM t AS o WHERE o.id <= t.id)", "1;3;6", "1;3;107"},
    {"UPDATE t SET n = (SELECT t.n + 10)", "11;12;113", "11;12;113"},
    {"UPDATE t SET (id, n) = (SELECT t.id, t.n * 2)", "2;4;206", "2;4;206"},
    {"UPDATE t SET n = n + iif(id > 5, (SELECT json('{' || t.id)), 1)", "2;3;104", "2;3;104"},
    {"UPDATE t SET n = t.n + s.k FROM (SELECT 5 AS k) AS s", "6;7;108", "6;7;8"},
    {"UPDATE t SET n = t.n + s.k * (SELECT sum(n) FROM t AS o WHERE o.id <= s.k) "
     "FROM (SELECT id AS k FROM t) AS s WHERE s.k = t.id", "2;8;121", "2;8;21"},
    {"UPDATE t SET n = t.n + row_number() OVER (ORDER BY s.k DESC) "
     "FROM (SELECT id AS k FROM t) AS s WHERE s.k = t.id", "4;4;104", "4;4;4"},
    {"MERGE INTO t USING (SELECT id AS k FROM t) AS s ON s.k = t.id "
     "WHEN MATCHED AND k = 2 THEN DELETE "
     "WHEN MATCHED THEN UPDATE SET n = n + k * (SELECT sum(n) FROM t AS o WHERE o.id <= k)",
     "2;121", "2;121"},
    {"INSERT INTO t VALUES (1, 10), (3, 10) ON CONFLICT DO UPDATE SET n = n + excluded.n",
     "11;2;113", "11;2;113"},
};

START_TEST(update_keeps_what_a_trigger_stored_in_a_later_row)
{
    choose_order(_i % 2);
    create_rows_with_trigger();
    DO(later_rows[_i / 2].statement);
    GIVES("SELECT n FROM t", _i % 2 ? later_rows[_i / 2].sqlite : later_rows[_i / 2].standard);
}
END_TEST

START_TEST(sqlite_order_checks_types_before_triggers_and_generated_columns)
{
    const char *const wanted = _i ? "cannot store TEXT" : "NOT NULL";

    choose_order(_i);
    DO("CREATE TABLE g(a INT NOT NULL, b INT, c INT AS (a)) STRICT;"
       "CREATE TABLE t(a INT NOT NULL, b INT) STRICT; INSERT INTO t VALUES (1, 1)");
    BALKS("INSERT INTO g VALUES (NULL, 'x')", wanted);
    DO("CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; END");
    BALKS("INSERT INTO t VALUES (NULL, 'x')", "NOT NULL");
    DO("CREATE TRIGGER i BEFORE INSERT ON t BEGIN SELECT 1; END;"
       "CREATE TRIGGER u BEFORE UPDATE ON t BEGIN SELECT 1; END");
    BALKS("INSERT INTO t VALUES (NULL, 'x')", wanted);
    BALKS("UPDATE t SET a = NULL, b = 'x'", wanted);
}
END_TEST

START_TEST(an_upsert_that_cannot_update_starts_no_sequence_of_a_trigger)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, n);"
       "CREATE TABLE log(id INTEGER PRIMARY KEY AUTOINCREMENT);"
       "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO log VALUES (NULL); END;"
       "INSERT INTO t VALUES (1, 0) ON CONFLICT DO NOTHING;"
       "INSERT INTO t(n) VALUES (0) ON CONFLICT DO UPDATE SET n = 1");
    GIVES("SELECT count(*) FROM sqlite_sequence", "0");
    DO("PRAGMA foreign_keys = ON; CREATE TABLE c(p REFERENCES t ON UPDATE CASCADE);"
       "CREATE TRIGGER h AFTER UPDATE ON c BEGIN INSERT INTO log VALUES (NULL); END;"
       "INSERT INTO t(n) VALUES (0) ON CONFLICT DO UPDATE SET id = 9");
    GIVES("SELECT count(*) FROM sqlite_sequence", "0");
    DO("INSERT INTO t(rowid) VALUES (1) ON CONFLICT DO UPDATE SET n = 1");
    GIVES("SELECT * FROM sqlite_sequence", "log|1");
}
END_TEST

START_TEST(raise_rollback_ends_the_transaction_of_drop_table)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY);"
       "CREATE TABLE c(p REFERENCES p ON DELETE CASCADE);"
       "CREATE TRIGGER g BEFORE DELETE ON c BEGIN SELECT RAISE(ROLLBACK, 'kept'); END;"
       "BEGIN; INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)");
    BALKS("DROP TABLE p", "kept");
    GIVES("BEGIN; SELECT count(*) FROM p", "0");
}
END_TEST

START_TEST(a_query_ends_deferred_foreign_keys_in_sqlite_order)
{
    choose_order(_i);
    DO("CREATE TABLE t(n); PRAGMA defer_foreign_keys = ON");
    GIVES("SELECT 1; PRAGMA defer_foreign_keys", "1;1");
    GIVES("SELECT n FROM t; PRAGMA defer_foreign_keys", _i ? "0" : "1");
}
END_TEST

START_TEST(a_statement_that_no_longer_fits_the_schema_leaves_changes)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE t(n); INSERT INTO t VALUES (1), (2)");
    OK(sdb_stmt_prepare(sql, "INSERT INTO t(n) VALUES (3)", SDB_SQL_WHOLE, &stmt, NULL));
    DO("ALTER TABLE t RENAME n TO m");
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    GIVES("SELECT changes()", "2");
}
END_TEST

START_TEST(triggers_inherit_the_replace_of_a_key_in_sqlite_order)
{
    choose_order(_i);
    DO("PRAGMA recursive_triggers = ON; CREATE TABLE t(k UNIQUE ON CONFLICT REPLACE, n);"
       "CREATE TABLE log(k UNIQUE, n); CREATE TRIGGER g AFTER DELETE ON t BEGIN "
       "INSERT OR IGNORE INTO log VALUES (old.k, old.n); END;"
       "INSERT INTO t VALUES (0, 1), (0, 2), (0, 3)");
    GIVES("SELECT n FROM log", _i ? "2" : "1");
}
END_TEST

START_TEST(raise_ignore_keeps_a_row_from_being_replaced)
{
    DO("PRAGMA recursive_triggers = ON; CREATE TABLE t(k UNIQUE, n); INSERT INTO t VALUES (0, 1);"
       "CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT RAISE(IGNORE); END");
    BALKS("REPLACE INTO t VALUES (0, 2)", "UNIQUE constraint failed: t.k");
    GIVES("SELECT n FROM t", "1");
}
END_TEST

START_TEST(a_cascade_that_fails_halfway_is_not_counted)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY);"
       "CREATE TABLE c(n, p REFERENCES p ON DELETE CASCADE);"
       "INSERT INTO p VALUES (1); INSERT INTO c VALUES (1, 1), (2, 1);"
       "CREATE TRIGGER g BEFORE DELETE ON c WHEN old.n = 2 BEGIN SELECT RAISE(FAIL, 'no'); END");
    BALKS("DELETE FROM p", "FOREIGN KEY");
    GIVES("SELECT total_changes()", "3");
}
END_TEST

START_TEST(excluded_rowid_has_no_affinity_in_sqlite_order)
{
    choose_order(_i);
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0);"
       "INSERT INTO t VALUES (1, 0) ON CONFLICT DO UPDATE SET n = excluded.id = '1'");
    GIVES("SELECT n FROM t", _i ? "0" : "1");
}
END_TEST

START_TEST(newest_trigger_of_a_temporary_table_fires_first_in_sqlite_order)
{
    choose_order(_i);
    DO("CREATE TEMP TABLE t(n); CREATE TABLE log(n);"
       "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (1); END;"
       "CREATE TRIGGER h AFTER INSERT ON t BEGIN INSERT INTO log VALUES (2); END;"
       "INSERT INTO t VALUES (0)");
    GIVES("SELECT n FROM log", _i ? "2;1" : "1;2");
}
END_TEST

START_TEST(one_row_without_its_parent_leaves_last_insert_rowid)
{
    choose_order(_i);
    DO("PRAGMA foreign_keys = ON; CREATE TABLE t(id INTEGER PRIMARY KEY, up REFERENCES t);"
       "INSERT INTO t VALUES (5, NULL)");
    BALKS("INSERT INTO t VALUES (6, 99)", "FOREIGN KEY");
    BALKS("INSERT OR REPLACE INTO t(up) VALUES (99)", "FOREIGN KEY");
    BALKS("INSERT INTO t(up) VALUES (99) ON CONFLICT DO UPDATE SET up = 5", "FOREIGN KEY");
    GIVES("SELECT last_insert_rowid()", "5");
    BALKS("INSERT INTO t VALUES (7, 99) ON CONFLICT DO UPDATE SET up = 5", "FOREIGN KEY");
    GIVES("SELECT last_insert_rowid()", "7");
    BALKS("INSERT OR REPLACE INTO t VALUES (8, 99)", "FOREIGN KEY");
    GIVES("SELECT last_insert_rowid()", "8");
    DO("CREATE TABLE u(a REFERENCES t, b REFERENCES t DEFERRABLE INITIALLY DEFERRED)");
    BALKS("INSERT INTO u VALUES (5, 99)", "FOREIGN KEY");
    GIVES("SELECT last_insert_rowid()", "1");
}
END_TEST

START_TEST(cascade_fires_a_running_trigger_only_if_triggers_are_recursive)
{
    DO(_i ? "PRAGMA recursive_triggers = ON" : "PRAGMA recursive_triggers = OFF");
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE log(n);"
       "CREATE TABLE c(p REFERENCES p ON DELETE CASCADE); INSERT INTO p VALUES (1), (2);"
       "INSERT INTO c VALUES (1), (2); CREATE TRIGGER g AFTER DELETE ON c BEGIN "
       "INSERT INTO log VALUES (old.p); DELETE FROM p WHERE id = old.p + 1; END;"
       "DELETE FROM c WHERE p = 1");
    GIVES("SELECT count(*) FROM c; SELECT n FROM log", _i ? "0;1;2" : "0;1");
}
END_TEST

START_TEST(update_keeps_what_a_cascade_stored)
{
    choose_order(_i);
    DO("PRAGMA foreign_keys = ON; CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE, seen, "
       "up REFERENCES t ON UPDATE CASCADE ON DELETE SET NULL);"
       "INSERT INTO t VALUES (1, 'a', 0, NULL), (2, 'b', 0, 1); "
       "UPDATE t SET id = id + 10, seen = up");
    GIVES("SELECT * FROM t", "11|a|NULL|NULL;12|b|11|11");
    DO("UPDATE OR REPLACE t SET u = 'a' WHERE id = 12");
    GIVES("SELECT * FROM t; PRAGMA quick_check; PRAGMA foreign_key_check", "12|a|11|NULL;ok");
}
END_TEST

START_TEST(counters_revert_after_each_trigger_and_survive_a_failure)
{
    choose_order(_i);
    DO("PRAGMA foreign_keys = ON; /* sdb:sqlite */ CREATE TABLE t(id INTEGER PRIMARY KEY);"
       "CREATE TABLE log(a, b); CREATE TRIGGER g AFTER INSERT ON t BEGIN "
       "INSERT INTO log VALUES (last_insert_rowid(), changes()); END;"
       "CREATE TRIGGER h AFTER INSERT ON t BEGIN "
       "INSERT INTO log VALUES (last_insert_rowid(), changes()); END; INSERT INTO t VALUES (70)");
    GIVES("SELECT * FROM log; SELECT last_insert_rowid(), total_changes()", "70|0;70|0;70|3");
    BALKS("INSERT INTO t VALUES (80), (70)", "UNIQUE");
    GIVES("SELECT last_insert_rowid(), changes(), total_changes()", "80|0|5");
    DO("CREATE TABLE child(id REFERENCES t ON DELETE CASCADE); INSERT INTO child VALUES (70);"
       "CREATE TRIGGER i AFTER DELETE ON child BEGIN "
       "INSERT INTO log VALUES (last_insert_rowid(), total_changes()); END;"
       "CREATE TABLE job(x); CREATE TRIGGER j AFTER INSERT ON job BEGIN "
       "DELETE FROM log; DELETE FROM t; END; INSERT INTO job(rowid) VALUES (90)");
    GIVES("SELECT * FROM log", "90|8");
    DO("INSERT INTO t VALUES (1), (2); DROP TABLE log; DROP TRIGGER i;"
       "INSERT INTO child VALUES (1)");
    GIVES("SELECT total_changes(); /* sdb:sqlite */ DROP TABLE t;"
          "SELECT changes(), total_changes()", "19;2|22");
}
END_TEST

/* The rows are visited as 3, 1, 2 by the index on k, and as 1, 2, 3 by rowid. */
static const char *const row_orders[][2] = {
    {"SET seen = %s", "1;2;3"},
    {"SET seen = %s WHERE k > 0", "2;3;1"},
    {"SET seen = %s WHERE k IN (7, 8, 9)", "2;3;1"},
    {"NOT INDEXED SET seen = %s WHERE k > 0", "1;2;3"},
    {"SET seen = %s, k = k WHERE k > 0", "1;2;3"},
    {"SET seen = %s WHERE k > (SELECT 0)", "1;2;3"},
    {"SET seen = %s WHERE k > 0 ORDER BY k LIMIT 3", "1;2;3"},
    {"SET seen = (SELECT n FROM (SELECT id, rank() OVER (ORDER BY seen, k) AS n FROM t) AS s "
     "WHERE s.id = t.id) + 0 * %s", "2;3;1"},
};

START_TEST(sqlite_order_visits_rows_as_sqlite_does)
{
    char format[300], text[400];

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, k, seen);"
       "CREATE INDEX i ON t(k); INSERT INTO t VALUES (1, 8, 0), (2, 9, 0), (3, 7, 0)");
    (void)snprintf(format, sizeof format, "%s", row_orders[_i][0]);
    *strchr(format, '%') = 0;
    (void)snprintf(text, sizeof text, "UPDATE t %s(SELECT max(seen) + 1 FROM t AS o WHERE "
                   "o.id <> t.id)%s", format, strchr(row_orders[_i][0], '%') + 2);
    DO(text);
    GIVES("SELECT seen FROM t ORDER BY id", row_orders[_i][1]);
}
END_TEST

static int count_call(void *calls)
{
    ++*(unsigned *)calls;
    return 0;
}

/* The subqueries cannot see what these statements write, and have no index. */
static const char *const unaffected_subqueries[] = {
    "UPDATE t SET a = (SELECT o.id FROM t AS o WHERE o.k = t.k)",
    "UPDATE t SET b = (SELECT sum(id) FROM child WHERE child.id = t.id)",
};

START_TEST(sqlite_order_does_not_scan_for_each_row_what_stays_the_same)
{
    unsigned calls[2] = {0};

    DO("PRAGMA foreign_keys = ON; CREATE TABLE t(id INTEGER PRIMARY KEY, k, a, b);"
       "CREATE TABLE child(id INT REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE);"
       "INSERT INTO t(k) SELECT value FROM generate_series(1, 2000);"
       "INSERT INTO child SELECT id FROM t;"
       "CREATE TRIGGER g AFTER UPDATE OF b ON t BEGIN SELECT 1; END");
    for (int is_sqlite = 0; is_sqlite < 2; is_sqlite++) {
        choose_order(is_sqlite);
        DO("UPDATE t SET a = NULL, b = NULL");
        sdb_sql_on_progress(sql, count_call, &calls[is_sqlite]);
        DO(unaffected_subqueries[_i]);
        sdb_sql_on_progress(sql, NULL, NULL);
        GIVES("SELECT count(*) FROM t WHERE coalesce(a, b) = id", "2000");
    }
    ck_assert_uint_le(calls[1] / 2, calls[0] + 5);
}
END_TEST

/* Each finds column n of the row before, which the statement has changed by then. */
static const char *const earlier_values[] = {
    "SELECT n FROM v WHERE v.id = t.id - 1",
    "WITH w AS NOT MATERIALIZED (SELECT * FROM t) SELECT n FROM w WHERE w.id = t.id - 1",
    "SELECT g - 1 FROM t AS o WHERE o.id = t.id - 1",
    ("SELECT value FROM t AS o JOIN (SELECT value, value AS n FROM generate_series(1, 9)) "
     "USING (n) WHERE o.id = t.id - 1"),
};

START_TEST(sqlite_order_sees_a_changed_column_however_it_is_read)
{
    char text[300];

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, n, g AS (n + 1));"
       "CREATE VIEW v AS SELECT * FROM t; INSERT INTO t(n) VALUES (1), (1), (1)");
    (void)snprintf(text, sizeof text, "UPDATE t SET n = 1 + coalesce((%s), 0)", earlier_values[_i]);
    DO(text);
    GIVES("SELECT n FROM t", "1;2;3");
}
END_TEST

START_TEST(sqlite_order_computes_a_row_after_inserting_the_one_before)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, d);"
       "INSERT INTO t(d) VALUES (0);"
       "INSERT INTO t(d) VALUES (last_insert_rowid()), (last_insert_rowid());"
       "INSERT INTO t(d) SELECT last_insert_rowid() FROM json_each('[1,2]');"
       "CREATE TABLE u(x); INSERT INTO u(rowid) VALUES (3), (4), (5);"
       "INSERT INTO t(d) SELECT last_insert_rowid() FROM u");
    GIVES("SELECT group_concat(d) FROM t", "0,1,2,3,4,5,6,7");
    GIVES("INSERT INTO t(d) VALUES (last_insert_rowid()), (last_insert_rowid()) RETURNING d",
          "8;8");
}
END_TEST

START_TEST(sqlite_order_checks_types_first_for_generated_columns)
{
    DO("CREATE TABLE t(a INT NOT NULL, b INT) STRICT;"
       "INSERT OR IGNORE INTO t VALUES (NULL, 'x'); ALTER TABLE t ADD g INT AS (a)");
    BALKS("INSERT OR IGNORE INTO t VALUES (NULL, 'x')", "cannot store TEXT");
}
END_TEST

/* The unique key is the narrowest, but SQLite scans the index on k. */
START_TEST(sqlite_order_does_not_scan_a_unique_constraint_for_the_primary_key)
{
    DO("CREATE TABLE t(id INT PRIMARY KEY, k TEXT, u INT UNIQUE, pad TEXT) WITHOUT ROWID;"
       "CREATE INDEX i ON t(k); INSERT INTO t(id, k) VALUES (1, 'b'), (2, 'a');"
       "UPDATE OR IGNORE t SET u = 7 WHERE id <> 9");
    GIVES("SELECT id FROM t WHERE u = 7", "2");
}
END_TEST

/* Only the last column lets SQLite search its index for IS NOT NULL. */
START_TEST(sqlite_order_scans_an_index_for_not_null_only_if_that_is_a_bound)
{
    static const char *const columns[] = {"k TEXT NOT NULL", "k TEXT COLLATE NOCASE", "k TEXT"};
    char create[100];

    (void)snprintf(create, sizeof create, "CREATE TABLE t(%s, u INT UNIQUE)", columns[_i]);
    DO(create);
    DO("CREATE INDEX i ON t(k COLLATE BINARY); INSERT INTO t(k) VALUES ('b'), ('a');"
       "UPDATE OR IGNORE t SET u = 7 WHERE k IS NOT NULL");
    GIVES("SELECT k FROM t WHERE u = 7", _i == 2 ? "a" : "b");
}
END_TEST

START_TEST(write_order_decides_which_key_is_named)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b UNIQUE); INSERT INTO t VALUES (1, 1, 1);"
       "CREATE TABLE w(a UNIQUE, k PRIMARY KEY, b UNIQUE) WITHOUT ROWID;"
       "INSERT INTO w VALUES (1, 1, 1)");
    choose_order(_i);
    BALKS("INSERT INTO t VALUES (1, 1, 1)", "t.id");
    BALKS("INSERT INTO t VALUES (2, 1, 1)", _i ? "t.b" : "t.a");
    BALKS("INSERT INTO w VALUES (1, 1, 1)", _i ? "w.b" : "w.k");
    BALKS("INSERT INTO w VALUES (1, 1, 2)", "w.k");
    DO("INSERT INTO t VALUES (1, 1, 1) ON CONFLICT (a) DO NOTHING");
}
END_TEST

#define ADD_PREVIOUS "UPDATE t SET n = n + coalesce((SELECT n FROM t e WHERE e.id = t.id - 1), 0)"

START_TEST(a_statement_and_a_trigger_have_the_order_of_their_own_dialect)
{
    const char *const sums[] = {"1;2;2", "1;2;3"};
    const int is_sqlite = _i % 2, fires_in_sqlite = _i / 2;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, n INT); CREATE TABLE go(a INT);"
       "INSERT INTO t VALUES (1, 1), (2, 1), (3, 1)");
    choose_order(is_sqlite);
    DO("CREATE TRIGGER r AFTER INSERT ON go BEGIN " ADD_PREVIOUS "; END");
    choose_order(fires_in_sqlite);
    GIVES("INSERT INTO go VALUES (1); SELECT n FROM t ORDER BY id", sums[is_sqlite]);
    DO("UPDATE t SET n = 1");
    DO(is_sqlite ? "/* sdb:sqlite */ " ADD_PREVIOUS : "/* sdb:standard */ " ADD_PREVIOUS);
    GIVES("SELECT n FROM t ORDER BY id", sums[is_sqlite]);
}
END_TEST

START_TEST(prepared_and_cached_statements_follow_the_dialect)
{
    static const char insert[] = "INSERT INTO t VALUES (1, 1)";
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a UNIQUE, b UNIQUE); INSERT INTO t VALUES (1, 1)");
    OK(sdb_stmt_prepare(sql, insert, SDB_SQL_WHOLE, &stmt, NULL));
    for (int round = 0; round < 4; round++) {
        const char *named = round % 2 ? "t.b" : "t.a";

        choose_order(round % 2);
        for (int i = 0; i < 3; i++) BALKS(insert, named);
        ck_assert_int_eq(sdb_stmt_step(stmt), SDB_CONSTRAINT);
        ck_assert_ptr_nonnull(strstr(sdb_errmsg(), named));
    }
    sdb_stmt_free(stmt);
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
    tcase_add_loop_test(cases, update_keeps_what_a_trigger_stored_in_a_later_row, 0,
                        2 * sizeof later_rows / sizeof *later_rows);
    tcase_add_loop_test(cases, excluded_rowid_has_no_affinity_in_sqlite_order, 0, 2);
    tcase_add_loop_test(cases, sqlite_order_checks_types_before_triggers_and_generated_columns, 0,
                        2);
    tcase_add_test(cases, an_upsert_that_cannot_update_starts_no_sequence_of_a_trigger);
    tcase_add_test(cases, a_cascade_that_fails_halfway_is_not_counted);
    tcase_add_test(cases, raise_ignore_keeps_a_row_from_being_replaced);
    tcase_add_loop_test(cases, triggers_inherit_the_replace_of_a_key_in_sqlite_order, 0, 2);
    tcase_add_test(cases, raise_rollback_ends_the_transaction_of_drop_table);
    tcase_add_loop_test(cases, a_query_ends_deferred_foreign_keys_in_sqlite_order, 0, 2);
    tcase_add_test(cases, a_statement_that_no_longer_fits_the_schema_leaves_changes);
    tcase_add_loop_test(cases, newest_trigger_of_a_temporary_table_fires_first_in_sqlite_order, 0,
                        2);
    tcase_add_loop_test(cases, one_row_without_its_parent_leaves_last_insert_rowid, 0, 2);
    tcase_add_loop_test(cases, cascade_fires_a_running_trigger_only_if_triggers_are_recursive, 0,
                        2);
    tcase_add_loop_test(cases, update_keeps_what_a_cascade_stored, 0, 2);
    tcase_add_loop_test(cases, counters_revert_after_each_trigger_and_survive_a_failure, 0, 2);
    tcase_add_loop_test(cases, sqlite_order_visits_rows_as_sqlite_does, 0,
                        sizeof row_orders / sizeof *row_orders);
    tcase_add_loop_test(cases, sqlite_order_does_not_scan_for_each_row_what_stays_the_same, 0,
                        sizeof unaffected_subqueries / sizeof *unaffected_subqueries);
    tcase_add_loop_test(cases, sqlite_order_sees_a_changed_column_however_it_is_read, 0,
                        sizeof earlier_values / sizeof *earlier_values);
    tcase_add_test(cases, sqlite_order_computes_a_row_after_inserting_the_one_before);
    tcase_add_test(cases, sqlite_order_checks_types_first_for_generated_columns);
    tcase_add_loop_test(cases, write_order_decides_which_key_is_named, 0, 2);
    tcase_add_test(cases, sqlite_order_does_not_scan_a_unique_constraint_for_the_primary_key);
    tcase_add_loop_test(cases, sqlite_order_scans_an_index_for_not_null_only_if_that_is_a_bound, 0,
                        3);
    tcase_add_loop_test(cases, a_statement_and_a_trigger_have_the_order_of_their_own_dialect, 0, 4);
    tcase_add_test(cases, prepared_and_cached_statements_follow_the_dialect);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
