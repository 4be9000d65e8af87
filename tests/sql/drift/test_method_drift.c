/* SPDX-License-Identifier: Apache-2.0 */
/* test_method_drift.c: full-text, spatial and vector indexes whose keys or WHERE drift. */
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "tests/sql/drift/drift_fixture.h"
#include "tests/sql/sql_memory.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define POINT "ST_Point(90 * cos(x), acos(cos(x)))" /* NULL for one build, at 0 */
#define VECTOR "json_array(cos(x), 1)"
#define WORLD "ST_MakeEnvelope(-180, -90, 180, 90)"
#define CREATE_TABLE                                                                               \
    "CREATE TABLE t(id INTEGER PRIMARY KEY, x, g, body AS ('all'), p AS (ST_Point(x, g)), "        \
    "v VECTOR(2) AS (json_array(x, g)))"

static const struct {
    const char *index, *filter, *search;
} cases[] = {
    {"fulltext(body)", "cos(x) >= 1", "AND body MATCH 'all' AND highlight(i, 0, '', '') = 'all'"},
    {"fulltext(body)", "cos(x) > 0", "AND body MATCH 'all'"},
    {"spatial(" POINT ")", "1", "ORDER BY ST_Distance(" POINT ", ST_Point(0, 0))"},
    {"spatial(p)", "cos(x) >= 1", "AND ST_Intersects(p, " WORLD ")"},
    {"spatial(ST_Point(x, g))", "cos(x) > 0", "AND ST_Intersects(ST_Point(x, g), " WORLD ")"},
    {"quadtree(" POINT ")", "1", "ORDER BY ST_Distance(" POINT ", ST_Point(0, 0))"},
    {"spatial(" POINT ")", "cos(x) > 0", "ORDER BY ST_Distance(" POINT ", ST_Point(0, 0))"},
    {"quadtree(" POINT ")", "cos(x) > 0", "ORDER BY ST_Distance(" POINT ", ST_Point(0, 0))"},
    {"quadtree(p)", "cos(x) > 0", "ORDER BY ST_Distance(p, ST_Point(0, 0))"},
    {"vector(iif(cos(x) < 1, " VECTOR ", NULL)) WITH (dimensions = 2)", "1",
     "ORDER BY vector_distance_l2(iif(cos(x) < 1, " VECTOR ", NULL), '[0,0]') LIMIT 999"},
    {"vector(v)", "cos(x) > 0", "ORDER BY vector_distance_l2(v, '[0,0]') LIMIT 999"},
    {"vector(v) WITH (codes = stored)", "cos(x) >= 1",
     "ORDER BY vector_distance_l2(v, '[0,0]') LIMIT 999"}};

static const char *const writes[] = {
    "REPLACE INTO t VALUES (##, #, # % 3), (##, 0, 1), (##, 2, 2)",
    "UPDATE t SET x = # % 4 WHERE id BETWEEN ## AND ##",
    "UPDATE OR REPLACE t SET id = ## WHERE id = ##",
    "DELETE FROM t WHERE id % 10 = #",
    "BEGIN; UPDATE t SET x = # WHERE g = 1; UPDATE t SET x = 0 WHERE id < ##; COMMIT",
    "BEGIN; DELETE FROM t WHERE g = 1; ROLLBACK"};

static void create_case(int number)
{
    char text[400];

    drift_build = BUILD_EXACT;
    DO(CREATE_TABLE "; INSERT INTO t SELECT value, value % 4, value % 3 "
       "FROM generate_series(1, 99)");
    (void)snprintf(text, sizeof text, "CREATE INDEX i ON t USING %s%s%s", cases[number].index,
                   cases[number].filter[1] ? " WHERE " : "",
                   cases[number].filter[1] ? cases[number].filter : "");
    DO(text);
}

/* How many rows a search of the index finds. */
static long count_found(int number)
{
    char text[500];

    (void)snprintf(text, sizeof text, "SELECT count(*) FROM (SELECT id FROM t INDEXED BY i "
                   "WHERE %s %s)", cases[number].filter, cases[number].search);
    const char *rows = sql_rows(sql, text);

    ck_assert_msg(*rows >= '0' && *rows <= '9', "%s: %s", text, rows);
    return strtol(rows, NULL, 10);
}

START_TEST(every_build_removes_the_entries_of_the_others)
{
    char text[100];

    drift_random_state =
        suite_seed("every_build_removes_the_entries_of_the_others", 1 + (unsigned)_i);
    create_case(_i);
    for (unsigned step = 0; step < 120; step++) {
        drift_build = (enum build)drift_below(BUILDS);
        write_pattern(sql, writes[drift_below(COUNT(writes))]);
        if (step % 8) continue;
        require_no_damage(sql, "PRAGMA integrity_check");
        ck_assert_int_le(count_found(_i),
                         strtol(sql_rows(sql, "SELECT count(*) FROM t"), NULL, 10));
    }
    drift_build = BUILD_EXACT;
    DO("DELETE FROM t WHERE id >= 0");
    ck_assert_int_eq(check_for_drift(sql), 0);
    DO("INSERT INTO t VALUES (1, 0, 0), (2, 1, 0), (3, 3, 0)");
    drift_build = BUILD_NEGATED;
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("REINDEX");
    ck_assert_int_eq(check_for_drift(sql), 0);
    (void)snprintf(text, sizeof text, "SELECT count(*) FROM t WHERE %s", cases[_i].filter);
    ck_assert_int_eq(count_found(_i), strtol(sql_rows(sql, text), NULL, 10));
}
END_TEST

START_TEST(an_entry_without_a_row_is_damage)
{
    uint8_t key[ROW_NUMBER_SIZE];
    sdb_txn *txn;

    create_case(_i);
    put_row_number(key, 4);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_del(txn, sdb__schema_index(sql->schema, DATABASE_MAIN, "i")->table->keyspace,
               (sdb_slice){key, sizeof key}));
    OK(sdb_txn_commit(txn));
    drift_build = BUILD_NEGATED;
    ck_assert_int_eq(check_for_drift(sql), -1);
}
END_TEST

START_TEST(a_window_finds_a_point_that_was_stored_a_bit_outside)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x); INSERT INTO t VALUES (0)");
    DO(_i ? "CREATE INDEX i ON t USING spatial(ST_Point(1000 - 1000 * cos(x), 0))"
          : "CREATE INDEX i ON t USING quadtree(ST_Point(1000 - 1000 * cos(x), 0))");
    drift_build = BUILD_BIT_ABOVE;
    GIVES("SELECT count(*) FROM t INDEXED BY i WHERE ST_Intersects("
          "ST_Point(1000 - 1000 * cos(x), 0), ST_MakeEnvelope(-1, -1, -1e-13, 1))", "1");
}
END_TEST

START_TEST(keys_of_excluded_rows_may_be_invalid)
{
    DO("CREATE TABLE t(x, s); INSERT INTO t VALUES (3, 'no shape'), (0, 'POINT(1 1)');"
       "CREATE INDEX i ON t USING spatial(ST_GeomFromText(s)) WHERE cos(x) > 0;"
       "CREATE INDEX j ON t USING spatial(s) WHERE cos(x) > 5; DELETE FROM t WHERE x >= 0");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

/* More changes than the R-tree looks up in its buffer. */
START_TEST(a_transaction_moves_many_rows_twice)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x); INSERT INTO t SELECT value FROM generate_series(1, 6000);"
       "CREATE INDEX i ON t USING spatial(ST_Point(cos(x), x))");
    drift_build = BUILD_BIT_ABOVE;
    DO("BEGIN; UPDATE t SET x = x + 1; UPDATE t SET x = -x; DELETE FROM t WHERE x % 2; COMMIT");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

START_TEST(a_new_connection_finds_the_entries)
{
    create_case(_i);
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("DELETE FROM t WHERE id < 50");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

START_TEST(a_point_is_found_in_a_crowded_cell)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x); INSERT INTO t SELECT value % 4 FROM generate_series(1, 400);"
       "CREATE INDEX i ON t USING quadtree(ST_Point(180 * cos(x), 90 * cos(x)))");
    drift_build = BUILD_NEGATED;
    DO("DELETE FROM t WHERE rowid % 3");
    drift_build = BUILD_EXACT;
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

static uint64_t count_marks(void)
{
    sdb_txn *txn = kv_begin(db, 0);
    uint64_t count;

    OK(sdb_count(txn, sdb__schema_index(sql->schema, DATABASE_MAIN, "i")->keyspace,
                 &(sdb_range){.prefix = {"h", 1}}, &count));
    OK(sdb_txn_commit(txn));
    return count;
}

/* The index begins as release 0.5.0 would have stored it. */
START_TEST(an_entry_without_a_mark_is_found)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x); INSERT INTO t VALUES (0), (1), (1), (3)");
    DO(_i ? "CREATE INDEX i ON t USING spatial(" POINT ") WHERE cos(x) > 0"
          : "CREATE INDEX i ON t USING quadtree(" POINT ") WHERE cos(x) > 0");
    delete_records(db, sdb__schema_index(sql->schema, DATABASE_MAIN, "i")->keyspace, "h");
    ck_assert_uint_eq(count_marks(), 0);
    drift_build = BUILD_NEGATED;
    DO("DELETE FROM t WHERE rowid <> 2");
    ck_assert_uint_eq(count_marks(), 2); /* the marker, and that of the row */
    drift_build = BUILD_EXACT;
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

static sdb_status give_argument(sdb_call *call)
{
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

/* Only for `program` can the index drift, because it replaces abs(). */
START_TEST(every_connection_maintains_the_marks)
{
    const sdb_function function = {.size = sizeof function, .name = "abs", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = give_argument};
    sdb_sql *program;

    OK(sdb_sql_open(db, NULL, &program));
    OK(sdb_sql_define(program, &function));
    DO("CREATE TABLE t(x); CREATE INDEX i ON t USING spatial(ST_Point(abs(x), 0)) WHERE abs(x)");
    OK(sdb_sql_exec(program, "INSERT INTO t VALUES (1), (2)", NULL, NULL));
    DO("INSERT INTO t VALUES (3), (4); DELETE FROM t WHERE x = 1");
    ck_assert_uint_eq(count_marks(), 4);
    OK(sdb_sql_exec(program, "DELETE FROM t WHERE x = 3", NULL, NULL));
    ck_assert_int_eq(check_for_drift(sql), 0);
    sdb_sql_close(program);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("drift in index methods");
    TCase *methods = tcase_create("methods");

    tcase_set_timeout(methods, 600);
    tcase_add_checked_fixture(methods, open_memory, close_memory);
    tcase_add_loop_test(methods, every_build_removes_the_entries_of_the_others, 0, COUNT(cases));
    tcase_add_loop_test(methods, an_entry_without_a_row_is_damage, 0, COUNT(cases));
    tcase_add_loop_test(methods, a_window_finds_a_point_that_was_stored_a_bit_outside, 0, 2);
    tcase_add_test(methods, keys_of_excluded_rows_may_be_invalid);
    tcase_add_test(methods, a_transaction_moves_many_rows_twice);
    tcase_add_loop_test(methods, a_new_connection_finds_the_entries, 0, COUNT(cases));
    tcase_add_test(methods, a_point_is_found_in_a_crowded_cell);
    tcase_add_loop_test(methods, an_entry_without_a_mark_is_found, 0, 2);
    tcase_add_test(methods, every_connection_maintains_the_marks);
    suite_add_tcase(suite, methods);
    return suite_run(suite);
}
