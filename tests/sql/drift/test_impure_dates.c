/* SPDX-License-Identifier: Apache-2.0 */
/* test_impure_dates.c: stored expressions that read the clock or the process's time zone. */
#include <stdlib.h>
#include <time.h>
#include <sdb/hook.h>

#include "sql-lite-frontend/legacy/api/dump_needs.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "tests/sql/drift/drift_fixture.h"
#include "tests/sql/sql_memory.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
/* What a dump creates has no mark, like the definitions of releases up to 0.6.0. */
#define AS_OLD(text) "PRAGMA loading_dump = ON; BEGIN;" text "; COMMIT"

static void use_zone(const char *rule)
{
    ck_assert_int_eq(setenv("TZ", rule, 1), 0);
    tzset();
}

/* Each has the text before and after an expression, and SQLite's name for the place. */
static const char *const places[][3] = {
    {"); CREATE INDEX i ON t(", ")", "an index"},
    {"); CREATE UNIQUE INDEX i ON t(m, ", ")", "an index"},
    {"); CREATE INDEX i ON t(at) WHERE ", " > ''", "an index"},
    {"); CREATE INDEX i ON t USING fulltext(m) WHERE ", " > ''", "an index"},
    {"); CREATE INDEX i ON t USING spatial(ST_Point(length(", "), 0))", "an index"},
    {", g AS (", "))", "a generated column"},
    {", g AS (", ") STORED) ENGINE = LSM", "a generated column"},
    {"); ALTER TABLE t ADD g AS (", ")", "a generated column"},
    {", CHECK (", " NOT NULL))", "a CHECK constraint"}};

/* Each has an expression, a row that it refuses, and the function to blame. */
static const char *const uses[][3] = {
    {"date(at, 'localtime')", "'2026-07-01', NULL", "date"},
    {"unixepoch(at, '+1 day', 'UTC')", "'2026-07-01', NULL", "unixepoch"},
    {"strftime('%H', at, m)", "'2026-07-01', 'LocalTime'", "strftime"},
    {"time(at, m)", "'2026-07-01', CAST('utc' AS BLOB)", "time"},
    {"datetime(at)", "'NOW', NULL", "datetime"},
    {"julianday(at)", "'subsec', NULL", "julianday"},
    {"timediff('2026-01-01', at)", "'now', NULL", "timediff"},
    {"(at || date('now'))", "1, NULL", "date"},
    {"(at || strftime('%Y'))", "1, NULL", "strftime"}};

START_TEST(a_new_definition_refuses_the_row)
{
    const char *const *place = places[(size_t)_i % COUNT(places)];
    const char *const *use = uses[(size_t)_i / COUNT(places)];
    char text[300], error[100];

    (void)snprintf(text, sizeof text, "CREATE TABLE t(at, m%s%s%s", place[0], use[0], place[1]);
    DO(text);
    (void)snprintf(text, sizeof text, "INSERT INTO t(at, m) VALUES (%s)", use[1]);
    (void)snprintf(error, sizeof error, "non-deterministic use of %s() in %s;", use[2], place[2]);
    BALKS(text, error);
    GIVES("SELECT count(*) FROM t", "0");
}
END_TEST

START_TEST(a_new_index_refuses_an_existing_row)
{
    char text[300];

    DO("CREATE TABLE t(at, m); INSERT INTO t VALUES ('2026-07-01', 'localtime')");
    (void)snprintf(text, sizeof text, "%sdate(at, m)%s", places[_i][0] + strlen("); "),
                   places[_i][1]);
    BALKS(text, "index \"i\" must not depend on the time zone");
    GIVES("SELECT count(*) FROM sqlite_schema", "1");
}
END_TEST

START_TEST(other_uses_of_dates_stay)
{
    DO("CREATE TABLE t(at DEFAULT (datetime('now', 'localtime')) CHECK (at < current_date || 'x'),"
       "m, g AS (strftime('now', at))); CREATE INDEX i ON t(date(at, m));"
       "INSERT INTO t VALUES ('2001-01-01', '+1 day'), (NULL, 'localtime'), ('0', 'utc?')");
    GIVES("SELECT g FROM t INDEXED BY i WHERE date(at, m) = '2001-01-02'", "now");
    BALKS("UPDATE t SET m = 'utc' WHERE rowid = 1", "non-deterministic use of date()");
    DO("ALTER TABLE t RENAME TO u; ALTER TABLE u RENAME m TO n; REINDEX");
    BALKS("UPDATE u SET n = 'utc' WHERE rowid = 1", "non-deterministic use of date()");
}
END_TEST

START_TEST(a_function_of_the_clock_is_refused_at_once)
{
    BALKS("CREATE TABLE t(a, g AS (current_date))", "prohibited in generated columns");
    DO("CREATE TABLE t(a)");
    BALKS("ALTER TABLE t ADD g AS (now())", "prohibited in generated columns");
    BALKS("CREATE INDEX i ON t(a) WHERE a < current_timestamp", "prohibited in partial index");
    BALKS("PRAGMA dialect = standard; CREATE TABLE u(a DATE, g INTERVAL AS (age(a)))",
          "prohibited in generated columns");
}
END_TEST

static const char *const old_indexes[] = {
    AS_OLD("CREATE INDEX i ON t(date(at, 'unixepoch', 'localtime'))"),
    AS_OLD("CREATE INDEX i ON t(date(at, 'unixepoch', m))"),
    AS_OLD("CREATE UNIQUE INDEX i ON t(date(at, 'unixepoch', 'localtime'), id)"),
    AS_OLD("CREATE INDEX i ON t(at) WHERE date(at, 'unixepoch', m) = '1970-01-02'"),
    AS_OLD("CREATE INDEX i ON t USING fulltext(m) WHERE date(at, 'unixepoch', m) = '1970-01-02'")};

START_TEST(an_old_index_gives_the_answer_of_a_scan)
{
    use_zone("JST-9");
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, at, m DEFAULT 'localtime');"
       "INSERT INTO t(at) SELECT value * 3600 FROM generate_series(1, 60)");
    DO(old_indexes[_i]);
    use_zone("UTC0");
    DO("DELETE FROM t WHERE id = 30; INSERT INTO t(at) VALUES (86400);"
       "UPDATE t SET at = at + 1 WHERE id = 20; ALTER TABLE t RENAME at TO seen");
    GIVES("SELECT count(*), min(seen), max(seen) FROM t "
          "WHERE date(seen, 'unixepoch', 'localtime') = '1970-01-02';"
          "SELECT count(*), min(seen), max(seen) FROM t INDEXED BY i "
          "WHERE date(seen, 'unixepoch', m) = '1970-01-02' AND seen > 0",
          "24|86400|169200;24|86400|169200");
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert_int_eq(check_for_drift(sql), 0);
    GIVES("REINDEX; DELETE FROM t WHERE id > 0; PRAGMA integrity_check; DROP INDEX i", "ok");
}
END_TEST

/* Without locators, these deletes would search so far that they warn. */
START_TEST(an_old_index_needs_no_search_for_a_delete)
{
    use_zone("AAA-1");
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, at);"
       "INSERT INTO t SELECT value, 1700000000 + value / 5 FROM generate_series(1, 10000);"
       AS_OLD("CREATE INDEX i ON t(datetime(at, 'unixepoch', 'localtime'))"));
    const struct index *index = sdb__schema_index(sql->schema, DATABASE_MAIN, "i");

    delete_records(db, index->keyspace, entries_end(index)->data);
    use_zone("BBB-2");
    drift_warnings = 0;
    sdb_sql_on_warning(sql, count_drift_warning, NULL);
    DO("DELETE FROM t WHERE id % 2 = 0");
    ck_assert_uint_eq(drift_warnings, 0);
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(an_old_index_is_read_if_no_modifier_can_be_a_zone)
{
    DO(AS_OLD("CREATE TABLE t(at, n); CREATE INDEX i ON t(date(at, n || ' days'))"));
    ck_assert(index_is_readable(sdb__schema_index(sql->schema, DATABASE_MAIN, "i")));
}
END_TEST

/* Each has a table with the column `at`, and a value for it. The last needs no exception. */
static const char *const old_tables[][2] = {
    {"at, g AS (date(at, 'localtime'))", "2026-07-01"}, {"at, g AS (current_date)", ""},
    {"at CHECK (at < date('now'))", "2001-01-01"},      {"at CHECK (at < date())", "2001-01-01"},
    {"at, g AS (date(at))", "now"},                     {"at, g AS (date(at))", "2026-07-01"}};

START_TEST(an_old_table_accepts_writes_and_its_dump_asks_for_the_exception)
{
    char text[300];
    bool needs;

    (void)snprintf(text, sizeof text, AS_OLD("CREATE TABLE t(%s)") "; INSERT INTO t VALUES ('%s');"
                   "ALTER TABLE t ADD n; UPDATE t SET at = at; BEGIN; SELECT count(*) FROM t",
                   old_tables[_i][0], old_tables[_i][1]);
    GIVES(text, "1");
    OK(sdb__dump_needs_exceptions(sql, "t", &needs));
    ck_assert(needs == ((size_t)_i + 1 < COUNT(old_tables)));
    DO("COMMIT");
}
END_TEST

START_TEST(the_error_names_the_pragma_where_a_dump_is_possible)
{
    BALKS("PRAGMA foreign_keys = OFF; BEGIN; CREATE TABLE t(at); INSERT INTO t VALUES (1);"
          "CREATE INDEX i ON t(date(at, 'localtime'))", "PRAGMA loading_dump");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("impure dates");
    TCase *cases = tcase_create("definitions");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, a_new_definition_refuses_the_row, 0, COUNT(places) * COUNT(uses));
    tcase_add_loop_test(cases, a_new_index_refuses_an_existing_row, 0, 5);
    tcase_add_test(cases, other_uses_of_dates_stay);
    tcase_add_test(cases, a_function_of_the_clock_is_refused_at_once);
    tcase_add_loop_test(cases, an_old_index_gives_the_answer_of_a_scan, 0, COUNT(old_indexes));
    tcase_add_test(cases, an_old_index_needs_no_search_for_a_delete);
    tcase_add_test(cases, an_old_index_is_read_if_no_modifier_can_be_a_zone);
    tcase_add_loop_test(cases, an_old_table_accepts_writes_and_its_dump_asks_for_the_exception, 0,
                        COUNT(old_tables));
    tcase_add_test(cases, the_error_names_the_pragma_where_a_dump_is_possible);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
