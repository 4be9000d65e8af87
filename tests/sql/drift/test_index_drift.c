/* SPDX-License-Identifier: Apache-2.0 */
/* test_index_drift.c: B-tree indexes on functions that another build computes differently. */
#include <sdb/function.h>
#include <sdb/hook.h>

#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "tests/sql/drift/drift_fixture.h"
#include "tests/sql/sql_memory.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define FILL(rows, x)                                                                              \
    "INSERT INTO t SELECT value, " x ", value - value / 3 * 3 FROM generate_series(1, " rows ")"

static const char *const tables[] = {
    "CREATE TABLE t(id INTEGER PRIMARY KEY, x, g)",
    "CREATE TABLE t(id PRIMARY KEY, x, g) WITHOUT ROWID",
    "CREATE TABLE t(id INTEGER PRIMARY KEY, x, g) ENGINE = LSM"};

/* The second text selects all rows that the index may have. */
static const char *const indexes[][2] = {
    {"INDEX i ON t(cos(x))", "1"},
    {"INDEX i ON t(g, cos(x) DESC, x)", "1"},
    {"INDEX i ON t(cos(x), g, cos(id))", "1"},
    {"INDEX i ON t(acos(cos(x)), 'k' || cos(x))", "1"}, /* NULL for one build, at 0 */
    {"UNIQUE INDEX i ON t(acos(cos(id)))", "1"},
    {"INDEX i ON t(cos(x)) WHERE g", "g"},
    {"INDEX i ON t(g) WHERE cos(x) >= 1", "cos(x) >= 1"},
    {"UNIQUE INDEX i ON t(id + 1) WHERE cos(x) < 0", "cos(x) < 0"},
    {"INDEX i ON t(cos(x), x) WHERE cos(x) > 0", "cos(x) > 0"},
    {"UNIQUE INDEX i ON t(cos(id) DESC) WHERE cos(x) > 0", "cos(x) > 0"}};

static const char *const writes[] = {
    "REPLACE INTO t VALUES (##, #, # % 3), (##, 0, 1), (##, 2, 2), (#, NULL, 0)",
    "INSERT INTO t VALUES (##, #.#, 1) ON CONFLICT DO UPDATE SET x = excluded.x",
    "UPDATE t SET x = # % 4 WHERE id BETWEEN ## AND ##",
    "UPDATE OR REPLACE t SET id = ## WHERE id = ##",
    "UPDATE t SET g = (g + 1) % 3 WHERE cos(x) > 0.#",
    "DELETE FROM t WHERE id % 10 = #",
    "BEGIN; DELETE FROM t WHERE g = 1; ROLLBACK"};

static uint64_t count_entries(void)
{
    const struct index *index = sdb__schema_index(sql->schema, DATABASE_MAIN, "i");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count;

    OK(sdb_count(txn, index->keyspace, &(sdb_range){.upper = entries_end(index)}, &count));
    sdb_txn_abort(txn);
    return count;
}

START_TEST(every_build_removes_the_entries_of_the_others)
{
    const unsigned number = (unsigned)_i;
    const char *const *index = indexes[number % COUNT(indexes)];
    char text[300];

    drift_random_state = suite_seed("every_build_removes_the_entries_of_the_others", 1 + number);
    drift_build = BUILD_EXACT;
    DO(tables[number / COUNT(indexes)]);
    (void)snprintf(text, sizeof text, FILL("99", "value %% 4") "; CREATE %s", index[0]);
    DO(text);
    (void)snprintf(text, sizeof text, "SELECT count(*) - count(DISTINCT id), total(id NOT IN "
                   "(SELECT id FROM t NOT INDEXED)) FROM t INDEXED BY i WHERE %s", index[1]);
    for (unsigned step = 0; step < suite_count(60, 3000); step++) {
        drift_build = (enum build)drift_below(BUILDS);
        write_pattern(sql, writes[drift_below(COUNT(writes))]);
        GIVES(text, "0|0.0");
        require_no_damage(sql, "PRAGMA quick_check");
    }
    DO("DELETE FROM t WHERE id >= 0");
    ck_assert_uint_eq(count_entries(), 0);
}
END_TEST

/* In the second run, the index begins as release 0.5.0 would have stored it. */
START_TEST(an_entry_is_found_although_its_key_and_its_filter_have_drifted)
{
    drift_build = BUILD_EXACT;
    DO(tables[0]);
    DO(FILL("300", "value / 200.0") "; CREATE INDEX i ON t(g, cos(x), x) WHERE cos(x) > 0");
    const struct index *index = sdb__schema_index(sql->schema, DATABASE_MAIN, "i");

    if (_i) delete_records(db, index->keyspace, entries_end(index)->data);
    drift_build = BUILD_NEGATED;
    DO("DELETE FROM t WHERE id > 3; INSERT INTO t(x, g) VALUES (0, 9)");
    ck_assert_uint_eq(count_entries(), 3);
    drift_build = BUILD_EXACT;
    GIVES("SELECT id FROM t INDEXED BY i WHERE cos(x) > 0 ORDER BY g DESC", "2;1;3");
    GIVES("SELECT DISTINCT g FROM t INDEXED BY i WHERE cos(x) > 0", "0;1;2");
    GIVES("SELECT count(*) FROM t INDEXED BY i WHERE cos(x) > 0 AND g > 0", "2");
    GIVES("ANALYZE; SELECT stat FROM sqlite_stat1 WHERE idx = 'i'", "3 1 1 1");
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("REINDEX");
    ck_assert_uint_eq(count_entries(), 4);
}
END_TEST

START_TEST(a_check_for_drift_judges_no_constraint)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x, c CHECK (c = cos(x))); CREATE INDEX i ON t(cos(x));"
       "INSERT INTO t VALUES (1, cos(1))");
    drift_build = BUILD_BIT_ABOVE;
    ck_assert_int_eq(check_for_drift(sql), 1);
}
END_TEST

START_TEST(a_search_jumps_over_equal_results)
{
    drift_build = BUILD_EXACT;
    DO(tables[0]);
    DO(FILL("30000", "value % 2") "; CREATE INDEX i ON t(cos(x), g)");
    drift_warnings = 0;
    sdb_sql_on_warning(sql, count_drift_warning, NULL);
    for (drift_build = BUILD_BIT_ABOVE; drift_build < BUILDS; drift_build++)
        write_pattern(sql, "DELETE FROM t WHERE id IN (15##0, 15##1)");
    ck_assert_uint_eq(drift_warnings, 0);
    require_no_damage(sql, "PRAGMA quick_check");
    drift_build = BUILD_EXACT;
    DO("DELETE FROM t; " FILL("30000", "value / 30000.0"));
    drift_build = BUILD_NEGATED;
    DO("DELETE FROM t WHERE id = 1");
    ck_assert_uint_eq(drift_warnings, 1); /* a long search advises REINDEX */
    ck_assert_uint_eq(count_entries(), 29999);
}
END_TEST

static void put_entry(sdb_slice key, bool is_deleted)
{
    sdb_keyspace *keyspace = sdb__schema_index(sql->schema, DATABASE_MAIN, "i")->keyspace;

    OK(is_deleted ? sdb_del(NULL, keyspace, key) : sdb_put(NULL, keyspace, key, (sdb_slice){0}));
}

START_TEST(a_check_tells_drift_from_damage)
{
    /* The integers 1 and 2, then the real 1.0 as an integer, and the rowids 1 and 7. */
    static const char entry[] = "\x21\x02\x21\x02\x80\0\0\0\0\0\0\x01";
    static const char *const damaged[] = {"\x21\x04\x21\x02\x80\0\0\0\0\0\0\x01",
                                          "\x21\x02\x21\x02\x80\0\0\0\0\0\0\x07"};
    const size_t size = sizeof entry - 1;

    drift_build = BUILD_EXACT;
    DO(tables[0]);
    DO("INSERT INTO t VALUES (1, 0, 1), (2, 1, 1); CREATE INDEX i ON t(g, cos(x))");
    ck_assert_int_eq(check_for_drift(sql), 0);
    drift_build = BUILD_BIT_ABOVE;
    ck_assert_int_eq(check_for_drift(sql), 1);
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA integrity_check"), "index i has drifted"));
    put_entry((sdb_slice){entry, size}, true);
    ck_assert_int_eq(check_for_drift(sql), -1);
    put_entry((sdb_slice){damaged[_i], size}, false);
    ck_assert_int_eq(check_for_drift(sql), -1);
    DO("REINDEX");
    ck_assert_int_eq(check_for_drift(sql), 0);
}
END_TEST

static sdb_status add_offset(sdb_call *call)
{
    sdb_give_int(call, sdb_arg_int(call, 0) + *(int *)sdb_call_context(call));
    return SDB_OK;
}

START_TEST(a_function_of_the_program_may_drift)
{
    int offset = 0;
    const sdb_function function = {.size = sizeof function, .name = "abs", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = add_offset,
                                   .context = &offset};

    OK(sdb_sql_define(sql, &function));
    DO(tables[0]);
    DO(FILL("50", "value") "; CREATE UNIQUE INDEX i ON t(abs(x))");
    offset = 1; /* the key of the next row */
    DO("DELETE FROM t WHERE id % 2");
    GIVES("SELECT count(x), total(id % 2) FROM t INDEXED BY i", "25|0.0");
    ck_assert_int_eq(check_for_drift(sql), 1);
    DO("CREATE TABLE u(x, n, a AS (abs(x)), b AS (floor(exp(a)))); INSERT INTO u VALUES (0, 0)");
    offset = 2;
    DO("UPDATE u SET n = 1");
    GIVES("SELECT a, b FROM u", "2|7.0");
}
END_TEST

/* Only for `program` can the index drift, because it replaces abs(). */
START_TEST(every_connection_maintains_the_locators)
{
    int offset = 0;
    const sdb_function function = {.size = sizeof function, .name = "abs", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = add_offset,
                                   .context = &offset};
    sdb_sql *program;

    OK(sdb_sql_open(db, NULL, &program));
    OK(sdb_sql_define(program, &function));
    DO(tables[0]);
    DO("CREATE INDEX i ON t(abs(x)) WHERE abs(g) = 1");
    OK(sdb_sql_exec(program, "INSERT INTO t VALUES (1, 1, 1), (2, 2, 1)", NULL, NULL));
    DO("INSERT INTO t VALUES (3, 3, 1); DELETE FROM t WHERE id = 1; UPDATE t SET x = x + 5");
    GIVES("PRAGMA integrity_check", "ok");
    OK(sdb_sql_exec(program, "DELETE FROM t WHERE id > 1", NULL, NULL));
    ck_assert_uint_eq(count_entries(), 0);
    ck_assert_int_eq(check_for_drift(program), 0);
    sdb_sql_close(program);
}
END_TEST

START_TEST(functions_of_libraries_are_known_to_drift)
{
    static const char *const drifting[] = {
        "exp(x)", "x ^ 1.5", "x ** 1.5", "cbrt(x)", "upper(s)", "lcase(s)", "s ILIKE 'a'", "ln(x)",
        "s ~ 'a'", "at AT TIME ZONE s", "date_trunc('day', at, s)", "date_part('day', at, s)"};
    static const char *const exact[] = {"sqrt(x)", "x * 2", "substr(s, 2)", "date_trunc('day', at)",
                                        "s LIKE 'a'", "round(x, 2)", "s ->> 'a'"};
    char text[200];

    DO("PRAGMA dialect = standard; CREATE TABLE t(x DOUBLE, s TEXT, at TIMESTAMP)");
    for (size_t i = 0; i < COUNT(drifting) + COUNT(exact); i++) {
        const bool drifts = i < COUNT(drifting);

        (void)snprintf(text, sizeof text, "DROP INDEX IF EXISTS i; CREATE INDEX i ON t((%s))",
                       drifts ? drifting[i] : exact[i - COUNT(drifting)]);
        DO(text);
        ck_assert_msg(sdb__index_drift(sql, sdb__schema_index(sql->schema, DATABASE_MAIN, "i")) ==
                          (drifts ? DRIFT_KEYS : 0), "%s", text);
    }
}
END_TEST

/* `big` is large enough to be stored in chunks. */
START_TEST(an_update_keeps_generated_values_whose_inputs_it_does_not_set)
{
    static const char *const updates[] = {
        "UPDATE p SET n = 1", "INSERT INTO p(id, x) VALUES (1, 5) ON CONFLICT DO UPDATE SET n = 1",
        "MERGE INTO p USING (SELECT 1 AS k) ON id = k WHEN MATCHED THEN UPDATE SET n = 1",
        "CREATE TRIGGER b BEFORE UPDATE ON p BEGIN SELECT new.c; END; UPDATE p SET n = 1"};
    static const char signs[] = "SELECT sign(p.c), sign(total - n), substr(big, 1, 1), "
                                "length(big) > 2e6, sign(child.c) FROM p, child";

    drift_build = BUILD_EXACT;
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY, x, n, y AS (x + 0), "
       "c AS (cos(y)) UNIQUE, total AS (c + n), big AS (cos(x) || hex(zeroblob(1000000))));"
       "CREATE TABLE child(c REFERENCES p(c) ON UPDATE SET NULL);"
       "INSERT INTO p VALUES (1, 1, 0); INSERT INTO child SELECT c FROM p");
    drift_build = BUILD_NEGATED;
    DO(updates[_i]);
    GIVES("SELECT n, total > 1 FROM p", "1|1");
    GIVES(signs, "1|1|0|1|1");
    DO("UPDATE p SET x = x");
    GIVES("SELECT sign(c), sign(total - n), substr(big, 1, 1), (SELECT count(c) FROM child) FROM p",
          "-1|-1|-|0");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(an_update_recomputes_generated_values_that_read_the_clock)
{
    drift_build = BUILD_EXACT;
    DO("PRAGMA loading_dump = ON; BEGIN;"
       "CREATE TABLE t(n, a AS (cos(0 * julianday('now'))), b AS (julianday()), c AS (cos(0 * b)),"
       "d AS (cos(0 * length(current_timestamp)))); COMMIT; INSERT INTO t VALUES (0)");
    drift_build = BUILD_NEGATED;
    DO("UPDATE t SET n = 1");
    GIVES("SELECT a, c, d FROM t", "-1.0|-1.0|-1.0");
}
END_TEST

START_TEST(an_update_follows_an_input_that_a_pragma_has_changed)
{
    DO("CREATE TABLE t(x, n, a AS (x LIKE 'a'), b AS (exp(a))); CREATE UNIQUE INDEX i ON t(exp(a));"
       "INSERT INTO t VALUES ('A', 0); PRAGMA case_sensitive_like = 1; UPDATE t SET n = 1");
    GIVES("SELECT a, b FROM t INDEXED BY i WHERE exp(a) = 1", "0|1.0");
}
END_TEST

START_TEST(an_update_leaves_a_unique_index_of_other_columns_alone)
{
    drift_build = BUILD_EXACT;
    DO("CREATE TABLE t(x, n); CREATE UNIQUE INDEX i ON t(cos(x)); INSERT INTO t VALUES (1, 0)");
    drift_build = BUILD_BIT_ABOVE;
    DO("INSERT INTO t VALUES (1, 0); UPDATE t SET n = 7; UPDATE OR REPLACE t SET n = n + 1");
    GIVES("SELECT count(*), sum(n) FROM t", "2|16");
    ck_assert_int_eq(sdb_sql_exec(sql, "UPDATE t SET x = x", NULL, NULL), SDB_CONSTRAINT);
    DO("DELETE FROM t WHERE n");
    ck_assert_uint_eq(count_entries(), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("drift in indexes");
    TCase *cases = tcase_create("indexes");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, every_build_removes_the_entries_of_the_others, 0,
                        COUNT(tables) * COUNT(indexes));
    tcase_add_loop_test(cases, an_entry_is_found_although_its_key_and_its_filter_have_drifted, 0,
                        2);
    tcase_add_test(cases, a_check_for_drift_judges_no_constraint);
    tcase_add_test(cases, a_search_jumps_over_equal_results);
    tcase_add_loop_test(cases, a_check_tells_drift_from_damage, 0, 2);
    tcase_add_test(cases, a_function_of_the_program_may_drift);
    tcase_add_test(cases, every_connection_maintains_the_locators);
    tcase_add_test(cases, functions_of_libraries_are_known_to_drift);
    tcase_add_loop_test(cases, an_update_keeps_generated_values_whose_inputs_it_does_not_set, 0, 4);
    tcase_add_test(cases, an_update_recomputes_generated_values_that_read_the_clock);
    tcase_add_test(cases, an_update_follows_an_input_that_a_pragma_has_changed);
    tcase_add_test(cases, an_update_leaves_a_unique_index_of_other_columns_alone);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
