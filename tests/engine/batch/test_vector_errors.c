/* SPDX-License-Identifier: Apache-2.0 */
/* test_vector_errors.c: which errors a typed pipeline raises, and when. */
#include <stdio.h>
#include <sdb/function.h>

#include "tests/sql/sql_memory.h"


static long calls;

static sdb_status is_number(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);

    calls++;
    sdb_give_int(call, text.size && *(const char *)text.data != 'n');
    return SDB_OK;
}

/* Every 500th fact has the attribute 9, and a value that is not a number. */
static void open_facts(void)
{
    const sdb_function function = {.size = sizeof function, .name = "is_number", .args = 1,
                                   .each = is_number};

    open_memory();
    OK(sdb_sql_define(sql, &function));
    DO("CREATE TABLE f(id INTEGER, a INTEGER, v TEXT) ENGINE = COLUMN;"
       "INSERT INTO f SELECT value, iif(value % 500, value % 2, 9), "
       "iif(value % 500, value % 100, 'n/a') FROM generate_series(1, 10000);"
       "CREATE TABLE attr(id INTEGER, kind TEXT) ENGINE = COLUMN;"
       "INSERT INTO attr VALUES (0, 'number'), (1, 'number'), (9, 'text')");
}

static const char *plan_of(const char *query)
{
    char text[512];

    (void)snprintf(text, sizeof text, "EXPLAIN ANALYZE %s", query);
    return sql_rows(sql, text);
}

START_TEST(rows_that_the_query_does_not_need_raise_no_error)
{
    /* A query, its result, and a line of its plan. */
    static const char *const cases[][3] = {
        {"SELECT count(*) FROM f WHERE v::INTEGER = 7 AND a < 9", "100", "VECTOR AGG"},
        {"SELECT max(CASE WHEN a < 9 THEN v::INTEGER END) FROM f", "99", "VECTOR AGG"},
        {"SELECT sum(iif(id < 0, json('{'), 1)) FROM f", "10000", "VECTOR AGG"},
        {"SELECT count(*) FROM f WHERE id > 0 OR a IN (1, (SELECT sum(v::INTEGER) FROM f))",
         "10000", "VECTOR AGG"},
        {"SELECT count(*) FROM f WHERE a > (SELECT sum(v::INTEGER) FROM f) AND id % 2 > 1", "0",
         "VECTOR AGG"},
        {"SELECT count(*) FROM attr JOIN f ON attr.id = a WHERE kind = 'number' AND v::INTEGER = 7",
         "100", "VECTOR HASH JOIN"},
        {"SELECT count(*) FROM f LEFT JOIN attr ON attr.id = a "
         "WHERE kind IS 'number' AND v::INTEGER = 7", "100", "VECTOR HASH JOIN"},
        {"SELECT count(*) FROM attr LEFT JOIN f ON attr.id = a AND v::INTEGER = 7 "
         "WHERE kind = 'number'", "101", "FOR LEFT JOIN"},
        {"SELECT id FROM attr WHERE kind = 'number' AND "
         "EXISTS (SELECT 1 FROM f WHERE a = attr.id AND v::INTEGER = 7)", "1", "FOR SEMI JOIN"},
        {"SELECT count(*) FROM f WHERE (SELECT kind FROM attr WHERE attr.id = a) = 'number' AND "
         "v::INTEGER = 7", "100", "VECTOR AGG"},
        {"SELECT id FROM f WHERE is_number(v) AND v::INTEGER + id = 9", "", "ROW BY ROW FILTER"},
        {"SELECT id FROM f WHERE v::INTEGER = 7 LIMIT 5", "7;107;207;307;407", "VECTOR SCAN"},
        {"SELECT DISTINCT v::INTEGER FROM f LIMIT 2", "1;2", "VECTOR SCAN"},
        {"SELECT v FROM f GROUP BY v HAVING v::INTEGER > 0 LIMIT 2", "1;10", "VECTOR HASH"},
        {"SELECT count(*) FROM f WHERE id IN (id, v::INTEGER)", "10000", "ROW BY ROW EXPRESSION"},
        {"SELECT id FROM attr WHERE kind = 'number' AND "
         "99 = (SELECT max(v::INTEGER) FROM f WHERE a = attr.id)", "1", "CORRELATED"},
        {"SELECT count(*) FROM attr JOIN f ON attr.id = a JOIN attr b ON b.id = v::INTEGER "
         "WHERE attr.kind = 'number'", "280", "a join key that may fail"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = sql_rows(sql, cases[i][0]);

        ck_assert_msg(strcmp(text, cases[i][1]) == 0, "%s: %s", cases[i][0], text);
        text = plan_of(cases[i][0]);
        ck_assert_msg(strstr(text, cases[i][2]), "%s: %s", cases[i][0],
                      text);
    }
}
END_TEST

START_TEST(a_deferred_error_is_raised_for_a_row_that_is_needed)
{
    static const char *const queries[] = {
        "SELECT count(*) FROM f WHERE v::INTEGER = 7",
        "SELECT id FROM f WHERE v::INTEGER = 7 LIMIT 6",
        "SELECT count(*) FROM attr JOIN f ON attr.id = a WHERE v::INTEGER = 7",
        "SELECT count(*) FROM attr JOIN f ON attr.id = a AND v::INTEGER > attr.id",
        "SELECT count(*) FROM attr LEFT JOIN f ON attr.id = a AND v::INTEGER = 7",
        "SELECT id FROM attr WHERE NOT EXISTS (SELECT 1 FROM f WHERE a = attr.id AND v::INTEGER)",
        "SELECT id FROM f WHERE id AND is_number(id) AND v::INTEGER = 7",
        "SELECT id FROM f WHERE id < (SELECT sum(id) FROM f g WHERE g.id = abs(f.v::INTEGER))",
        /* Neither zone maps nor ranges may take a failed constant for NULL. */
        "SELECT count(*) FROM f WHERE id > (SELECT sum(v::INTEGER) FROM f) AND id < 5",
        "SELECT count(*) FROM f WHERE id IN (-1, (SELECT sum(v::INTEGER) FROM f))",
        "SELECT max(id < 0 OR (SELECT sum(v::INTEGER) FROM f)) FROM f",
        "SELECT max(iif(id = 77, (SELECT sum(v::INTEGER) FROM f), 'x')) FROM f",
        "SELECT max(substr(v, (SELECT sum(v::INTEGER) FROM f))) FROM f"};

    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) BALKS(queries[i], "'n/a'");
}
END_TEST

/* The cache of a dictionary must not keep the results of a batch that has failed. */
START_TEST(a_deferred_error_leaves_the_other_rows_their_results)
{
    GIVES("SELECT count(*), sum(f.id) FROM attr JOIN f ON attr.id = a "
          "WHERE kind = 'number' AND v::INTEGER < 50", "4980|24777500");
    GIVES("SELECT count(*) FROM attr JOIN f ON attr.id = a "
          "WHERE kind = 'number' AND v::INTEGER + f.id % 1 < 50", "4980");
}
END_TEST

#define LARGE_JOIN "FROM f JOIN wide ON wide.id = f.id"

START_TEST(a_join_has_room_for_its_buffers_beyond_a_small_budget)
{
    DO("CREATE TABLE wide(id INTEGER PRIMARY KEY, note TEXT);"
       "INSERT INTO wide SELECT value, printf('%0200d', value) FROM generate_series(1, 9000)");
    GIVES("PRAGMA soft_heap_limit = 500000", "500000");
    GIVES("SELECT sum(length(note || v) > 0) " LARGE_JOIN, "9000");
    /* A function that may have side effects is not called twice for a row. */
    calls = 0;
    GIVES("SELECT sum(is_number(note || v)) " LARGE_JOIN, "9000");
    ck_assert_int_eq(calls, 9000);
    BALKS("SELECT length(group_concat(printf('%05000d', id))) FROM f", "SDB_LIMIT");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector errors");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_facts, close_memory);
    tcase_add_test(cases, rows_that_the_query_does_not_need_raise_no_error);
    tcase_add_test(cases, a_deferred_error_is_raised_for_a_row_that_is_needed);
    tcase_add_test(cases, a_deferred_error_leaves_the_other_rows_their_results);
    tcase_add_test(cases, a_join_has_room_for_its_buffers_beyond_a_small_budget);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
