/* SPDX-License-Identifier: Apache-2.0 */
/* test_view_drift.c: materialized views of functions that another build computes differently. */
#include "sql-lite-frontend/dml/matview/matview_store.h"
#include "sql-lite-frontend/schema/connection.h"
#include "tests/sql/drift/drift_fixture.h"
#include "tests/sql/sql_memory.h"
#include "tests/sql/outdate.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char tables[] =
    "CREATE TABLE a(id INTEGER PRIMARY KEY, x, g);"
    "CREATE TABLE b(k TEXT COLLATE NOCASE, n, y, PRIMARY KEY (k, n)) WITHOUT ROWID;"
    "CREATE TABLE c(z) ENGINE = LSM;"
    "INSERT INTO a SELECT value, value % 5, value % 3 FROM generate_series(1, 20);"
    "INSERT INTO b SELECT printf('%.70c', 'k') || g, id, x FROM a WHERE id < 9;"
    "INSERT INTO c SELECT x FROM a WHERE id < 4";

/* A view, its index, and a query that has no rows, whichever builds have computed the view. */
static const char *const views[][3] = {
    {"SELECT cos(x), count(*) FROM a GROUP BY 1", "c2",
     "SELECT total(c2) FROM v EXCEPT SELECT count(*) FROM a"},
    {"SELECT g, count(*) + 0 * (sum(cos(x)) + min(cos(x))) FROM a GROUP BY g", "c1",
     "SELECT * FROM v EXCEPT SELECT g, count(*) FROM a GROUP BY g"},
    {"SELECT id, x FROM a WHERE cos(x) >= 1", "c2", "SELECT * FROM v EXCEPT SELECT id, x FROM a"},
    {"SELECT DISTINCT g, cos(x) > 0 FROM a", "c2", "SELECT c1 FROM v EXCEPT SELECT g FROM a"},
    {"SELECT id, k || n FROM a JOIN b ON cos(x) >= cos(y) AND g = n % 3 JOIN c ON z < 2", "c2",
     "SELECT * FROM v EXCEPT SELECT id, k || n FROM a, b, c"},
    {"SELECT p.id, q.id FROM a p JOIN a q ON p.g = q.g AND cos(p.x - q.x) < 1", "c2",
     "SELECT c1, c2, count(*) FROM v GROUP BY 1, 2 EXCEPT SELECT p.id, q.id, 1 FROM a p, a q"},
    {"SELECT g, cos(sum(x)) FROM a GROUP BY g", "c2",
     "SELECT count(*) FROM v INDEXED BY i EXCEPT SELECT count(DISTINCT g) FROM a"},
    {"SELECT g, count(*) FROM a GROUP BY g HAVING cos(sum(x)) > 0", "c2",
     "SELECT * FROM v INDEXED BY i EXCEPT SELECT g, count(*) FROM a GROUP BY g"}};

static const char *const writes[] = {
    "REPLACE INTO a VALUES (#, # % 5, # % 3), (1#, 0, #)",
    "UPDATE a SET x = # % 5 WHERE id % 5 = # % 5",
    "UPDATE OR REPLACE a SET id = 1# WHERE id = #",
    "DELETE FROM a WHERE id % 10 = #",
    "REPLACE INTO b VALUES ('K#', #, # % 5)",
    "UPDATE OR REPLACE b SET k = iif(# < 5, upper(k), lower(k)), n = # WHERE n = #",
    "DELETE FROM b WHERE n = #",
    "UPDATE c SET z = # % 3 WHERE rowid = # % 4",
    "BEGIN; DELETE FROM a WHERE g = 1; ROLLBACK"};

static void create_view(unsigned number)
{
    char text[400];

    drift_build = BUILD_EXACT;
    DO(tables);
    (void)snprintf(text, sizeof text, "CREATE MATERIALIZED VIEW v(c1, c2) AS %s; CREATE VIEW q AS "
                   "%s; CREATE INDEX i ON v(%s)", views[number][0], views[number][0],
                   views[number][1]);
    DO(text);
}

/* Leaves the view and its index as release 0.5.0 stored them. */
static void delete_recorded_inputs(void)
{
    static const char tags[][2] = {{MATVIEW_INPUT}, {MATVIEW_RECORDED}};

    OK(sdb__session_look(sql));
    const struct table *view = sdb__schema_table(sql->schema, DATABASE_MAIN, "v");
    const struct index *index = sdb__schema_index(sql->schema, DATABASE_MAIN, "i");

    for (size_t i = 0; i < COUNT(tags); i++) {
        delete_records(db, view->keyspace, tags[i]);
        if (index) delete_records(db, index->keyspace, tags[i]);
    }
}

static void require_view_as_query(void)
{
    DO("SELECT * FROM v EXCEPT SELECT * FROM q; SELECT * FROM q EXCEPT SELECT * FROM v");
    ck_assert_int_eq(check_for_drift(sql), 0);
}

/* In the second half of the loop, the view begins as release 0.5.0 would have stored it. */
START_TEST(every_build_removes_the_rows_of_the_others)
{
    const unsigned number = (unsigned)_i % COUNT(views);

    drift_random_state = suite_seed("every_build_removes_the_rows_of_the_others", 1 + (unsigned)_i);
    create_view(number);
    if (_i >= (int)COUNT(views)) delete_recorded_inputs();
    for (unsigned step = 0; step < suite_count(80, 3000); step++) {
        drift_build = (enum build)drift_below(BUILDS);
        require_no_damage(sql, "PRAGMA quick_check");
        write_pattern(sql, writes[drift_below(COUNT(writes))]);
        DO(views[number][2]);
    }
    GIVES("BEGIN; DELETE FROM a; SELECT count(*) FROM v; SELECT count(*) FROM v INDEXED BY i;"
          "PRAGMA quick_check; ROLLBACK", "0;0;ok");
    DO("REINDEX");
    require_view_as_query();
    for (unsigned step = 0; step < 40; step++) {
        write_pattern(sql, writes[drift_below(COUNT(writes))]);
        require_view_as_query();
    }
}
END_TEST

START_TEST(reindex_settles_the_views_that_it_names)
{
    static const char *const statements[] = {"REINDEX", "REINDEX v", "REINDEX main.a",
                                             "REINDEX EXPRESSIONS", "REFRESH MATERIALIZED VIEW v"};

    create_view(0);
    DO("DROP INDEX i");
    drift_build = BUILD_BIT_ABOVE;
    DO("REINDEX b");
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO(statements[_i]);
    require_view_as_query();
}
END_TEST

START_TEST(reindex_of_a_table_settles_the_index_of_its_view)
{
    create_view(6);
    drift_build = BUILD_BIT_ABOVE;
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("REINDEX a");
    require_view_as_query();
}
END_TEST

START_TEST(an_old_view_stays_migrated_after_a_failed_write)
{
    create_view(0);
    delete_recorded_inputs();
    DO("BEGIN");
    OK(outdate_entries(sql));
    DO("COMMIT");
    drift_build = BUILD_BIT_ABOVE;
    BALKS("INSERT INTO a VALUES (30, 0, 0), (1, 0, 0)", "UNIQUE");
    require_view_as_query();
}
END_TEST

/* Deletes a keyspace's first key from a tag on, past SQL. */
static void delete_first_key(const char *table, const char *tag)
{
    sdb_keyspace *keyspace = sdb__schema_table(sql->schema, DATABASE_MAIN, table)->keyspace;
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor;
    sdb_slice key;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    OK(sdb_cursor_seek(cursor, (sdb_slice){tag, strlen(tag)}, &key, NULL));
    OK(sdb_del(NULL, keyspace, key));
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

START_TEST(a_check_tells_drift_from_damage)
{
    static const char *const losses[][2] = {{"v", "G"}, {"v", "I"}, {"a", ""}};

    create_view(0);
    DO("DROP INDEX i");
    drift_build = BUILD_BIT_ABOVE;
    ck_assert_int_eq(check_for_drift(sql), 1);
    delete_first_key(losses[_i][0], losses[_i][1]);
    ck_assert_int_eq(check_for_drift(sql), -1);
    DO("REINDEX");
    require_view_as_query();
}
END_TEST

START_TEST(a_row_that_fails_an_old_view_can_be_deleted)
{
    drift_build = BUILD_EXACT;
    DO(tables);
    DO("CREATE MATERIALIZED VIEW v AS SELECT id FROM a WHERE json(iif(cos(x) = -1, '{', 1))");
    delete_recorded_inputs();
    drift_build = BUILD_NEGATED; /* the query now fails where x is 0 */
    DO("DELETE FROM a WHERE x = 1");
    GIVES("SELECT count(*) FROM v", "16");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("drift in views");
    TCase *cases = tcase_create("views");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, every_build_removes_the_rows_of_the_others, 0, 2 * COUNT(views));
    tcase_add_loop_test(cases, reindex_settles_the_views_that_it_names, 0, 5);
    tcase_add_test(cases, reindex_of_a_table_settles_the_index_of_its_view);
    tcase_add_test(cases, an_old_view_stays_migrated_after_a_failed_write);
    tcase_add_loop_test(cases, a_check_tells_drift_from_damage, 0, 3);
    tcase_add_test(cases, a_row_that_fails_an_old_view_can_be_deleted);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
