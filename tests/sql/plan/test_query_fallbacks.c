/* SPDX-License-Identifier: Apache-2.0 */
/* test_query_fallbacks.c: queries whose first plan would exceed memory or raise an error. */
#include <sdb/function.h>

#include "tests/sql/sql_memory.h"

static long calls, open_states;

static sdb_status counted(sdb_call *call)
{
    calls++;
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

struct sum_state {
    int64_t sum, rows;
};

static sdb_status sum_step(sdb_call *call)
{
    struct sum_state *state = sdb_call_state(call, sizeof *state);

    if (!state) return SDB_NOMEM;
    if (!state->rows++) open_states++;
    state->sum += sdb_arg_int(call, 0);
    return SDB_OK;
}

static sdb_status sum_finish(sdb_call *call)
{
    const struct sum_state *state = sdb_call_state(call, sizeof *state);

    if (!state) return SDB_NOMEM;
    if (state->rows) open_states--;
    sdb_give_int(call, state->sum);
    return SDB_OK;
}

static void open_with_functions(void)
{
    open_memory();
    calls = open_states = 0;
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "counted",
                                           .args = 1, .each = counted}));
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "own_sum",
                                           .args = 1, .step = sum_step, .finish = sum_finish}));
}

START_TEST(an_own_aggregate_holds_its_groups_and_not_their_rows)
{
    DO("CREATE TABLE t AS SELECT value AS n, value % 3 AS g FROM generate_series(1, 30000)");
    GIVES("PRAGMA soft_heap_limit = 100000", "100000");
    GIVES("SELECT g, own_sum(n), own_sum(DISTINCT n % 6), max(n), n, "
          "own_sum(1) FILTER (WHERE n < 9) FROM t GROUP BY g",
          "0|150015000|3|30000|30000|2;1|149995000|5|29998|29998|3;2|150005000|7|29999|29999|3");
    GIVES("SELECT g, own_sum(1) FROM t GROUP BY ROLLUP(g) ORDER BY 2, 1",
          "0|10000;1|10000;2|10000;NULL|30000");
    GIVES("SELECT g, own_sum(1) FROM t WHERE n < 0 GROUP BY ROLLUP(g)", "NULL|0");
    GIVES("SELECT own_sum(1) FROM t GROUP BY g LIMIT 1", "10000");
    BALKS("SELECT own_sum(1) FROM t GROUP BY n", "SDB_LIMIT");
    ck_assert_int_eq(open_states, 0);
}
END_TEST

#define NUMBERS(filter)                                                                            \
    "SELECT count(*) FROM attr JOIN (SELECT DISTINCT a, v::INTEGER n FROM f WHERE " filter ") s "  \
    "ON s.a = attr.id WHERE "

START_TEST(a_subquery_that_is_not_needed_raises_no_error)
{
    static const char with_call[] = NUMBERS("counted(a)") "kind = 'none'";
    sdb_stmt *stmt;

    DO("CREATE TABLE f(a INTEGER, v TEXT) ENGINE = COLUMN; INSERT INTO f VALUES (1, 'n/a');"
       "CREATE TABLE attr(id INTEGER, kind TEXT) ENGINE = COLUMN;"
       "INSERT INTO attr VALUES (1, 'text'), (2, 'other')");
    OK(sdb_stmt_prepare(sql, NUMBERS("a") "kind = ?", SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 4; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, i % 2 ? "text" : "none", 4));
        IS(sdb_stmt_step(stmt), i % 2 ? SDB_INVALID : SDB_OK);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
    /* A function that may have side effects is not called twice. */
    BALKS(with_call, "'n/a'");
}
END_TEST

#define WIDE_JOIN "FROM f JOIN wide ON wide.id = f.id"

START_TEST(a_join_that_cannot_be_loaded_runs_by_rows)
{
    DO("CREATE TABLE f(id INTEGER) ENGINE = COLUMN; CREATE TABLE out(n);"
       "INSERT INTO f SELECT value FROM generate_series(1, 10000);"
       "CREATE TABLE wide(id INTEGER PRIMARY KEY, note TEXT);"
       "INSERT INTO wide SELECT value, hex(zeroblob(2500)) || value "
       "FROM generate_series(1, 9000)");
    GIVES("PRAGMA soft_heap_limit = 2000000", "2000000");
    GIVES("SELECT sum(length(note || f.id) > 0) " WIDE_JOIN, "9000");
    DO("INSERT INTO out SELECT sum(length(note || f.id) > 0) " WIDE_JOIN);
    GIVES("SELECT n FROM out", "9000");
    GIVES("SELECT sum(counted(length(note || f.id) > 0)) " WIDE_JOIN, "9000");
    ck_assert_int_eq(calls, 9000);
    GIVES("SELECT count(*) FROM (SELECT DISTINCT hex(zeroblob(2500)) || (id % 200) FROM f)",
          "200");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("query fallbacks");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_with_functions, close_memory);
    tcase_add_test(cases, an_own_aggregate_holds_its_groups_and_not_their_rows);
    tcase_add_test(cases, a_subquery_that_is_not_needed_raises_no_error);
    tcase_add_test(cases, a_join_that_cannot_be_loaded_runs_by_rows);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
