/* SPDX-License-Identifier: Apache-2.0 */
/* test_vector.c: plans, limits and failures of typed pipelines. */
#include "tests/engine/batch/vector_tests.h"

#define PLAN_HAS(query, line) ck_assert_msg(plan_has("EXPLAIN QUERY PLAN " query, line), query)

static struct kv_ledger ledger;
static sdb_allocator allocator;
static struct kv_folder folder;
static sdb_db *db;
static sdb_sql *sql;

static bool plan_has(const char *explain, const char *line)
{
    return strstr(sql_rows(sql, explain), line) != NULL;
}

static void add_facts(unsigned first, unsigned count)
{
    char text[256];

    (void)snprintf(text, sizeof text,
                   "INSERT INTO f SELECT value, value %% 10, value / 4.0, 'n' || (value %% 3) "
                   "FROM generate_series(%u, %u)",
                   first, first + count - 1);
    DO(text);
}

static void open_tables(void)
{
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;

    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    options.scan_threads = 2;
    sql_options.morsel_rows = 64;
    kv_folder_make(&folder); /* row operators can spill only to a file */
    options.durability = SDB_DURABILITY_NONE;
    OK(sdb_open(kv_in(&folder, "vector.sdb"), &options, &db));
    OK(sdb_sql_open(db, &sql_options, &sql));
    DO("CREATE TABLE f(id INTEGER, d INTEGER, price DECIMAL(9,2), name TEXT) ENGINE = COLUMN;"
       "CREATE TABLE d(id INTEGER PRIMARY KEY, label TEXT);"
       "INSERT INTO d VALUES (1, 'one'), (2, 'two'), (77, 'none')");
    add_facts(1, 2000);
}

static void close_tables(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
    ck_assert_int_eq(ledger.out, 0);
}

START_TEST(explain_shows_which_operators_run)
{
    PLAN_HAS("SELECT sum(price) FROM f", "VECTOR AGGREGATE");
    PLAN_HAS("SELECT name, count(*) FROM f GROUP BY 1", "VECTOR HASH FOR GROUP BY");
    PLAN_HAS("SELECT label FROM f JOIN d ON d.id = f.d", "VECTOR HASH JOIN");
    PLAN_HAS("SELECT 1 FROM f WHERE id < 3 OR EXISTS (SELECT 1 FROM f g WHERE g.id = f.d)",
             "VECTOR HASH JOIN");
    PLAN_HAS("SELECT 1 FROM f WHERE EXISTS (SELECT 1 FROM f g WHERE g.id = f.d)",
             "VECTOR SCAN g FOR SEMI JOIN");
    PLAN_HAS("SELECT 1 FROM f WHERE id > (SELECT avg(id) FROM f g WHERE g.d = f.d)",
             "VECTOR SCAN g;");
    PLAN_HAS("SELECT 1 FROM (SELECT 1 AS x) JOIN f ON id = x", "VECTOR HASH JOIN");
    PLAN_HAS("SELECT group_concat(name) FROM f", "VECTOR AGGREGATE");
    PLAN_HAS("SELECT name, max(id) FROM f", "|AGGREGATE");
    PLAN_HAS("SELECT 1 FROM f WHERE id > (SELECT max(id) FROM d WHERE d.id < f.d)", "CORRELATED");
    ck_assert(!plan_has("EXPLAIN QUERY PLAN SELECT * FROM d", "VECTOR"));
    ck_assert(plan_has("EXPLAIN QUERY PLAN SELECT rank() OVER () FROM f", "VECTOR SORT"));
    add_facts(2001, 10000);
    ck_assert(!plan_has("EXPLAIN QUERY PLAN SELECT * FROM f WHERE rowid = 5", "VECTOR"));
    ck_assert(!plan_has("EXPLAIN QUERY PLAN SELECT * FROM f ORDER BY rowid LIMIT 5", "VECTOR"));
    ck_assert(!plan_has("EXPLAIN QUERY PLAN SELECT lag(id) OVER (ORDER BY rowid) FROM f LIMIT 5",
                        "VECTOR SCAN"));
    PLAN_HAS("SELECT lag(id) OVER (ORDER BY name) FROM f LIMIT 5", "VECTOR SORT");
}
END_TEST

START_TEST(a_join_over_the_budget_spills)
{
#define GROUPS "SELECT count(*), sum(n) FROM (SELECT count(*) n " \
               "FROM f JOIN f g USING (id) GROUP BY id, f.name, g.name, f.price, g.price)"
    add_facts(2001, 18000);
    GIVES(GROUPS, "20000|20000");
    GIVES("PRAGMA soft_heap_limit = 1000000", "1000000");
    GIVES(GROUPS, "20000|20000");
}
END_TEST

START_TEST(errors_are_those_of_the_row_executor)
{
    DO("INSERT INTO f VALUES (9223372036854775807, 50, 0, '{')");
    BALKS("SELECT sum(id) FROM f", "integer overflow");
    GIVES("SELECT avg(id) > 4e15 FROM f", "1");
    /* The group that overflows belongs to no outer row. */
    DO("INSERT INTO f VALUES (1, 50, 0, '[1]')");
#define UNUSED_GROUP "SELECT count(*) FROM f WHERE id < 4 AND d < 50 AND " \
                     "id < (SELECT sum(id) FROM f g WHERE g.d = abs(f.d))"
    GIVES(UNUSED_GROUP, "3");
    GIVES("SELECT count(*) FROM f WHERE json_valid(name) AND json_extract(name, '$[0]') = 1", "1");
    BALKS("SELECT count(*) FROM f WHERE json_extract(name, '$[0]') = 1", "JSON");
}
END_TEST

START_TEST(parameters_and_own_writes_are_seen_by_each_run)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT count(*) FROM f WHERE id <= ?1 AND name IN (?2, 'n0')",
                        SDB_SQL_WHOLE, &stmt, NULL));
    DO("BEGIN");
    for (int i = 1; i <= 2; i++) {
        DO("INSERT INTO f VALUES (0, 0, 0, 'n0')");
        OK(sdb_stmt_bind_int(stmt, 1, 300 * (int64_t)i));
        OK(sdb_stmt_bind_text(stmt, 2, i == 1 ? "n1" : "no", 2));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 200 + i);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
    DO("INSERT INTO f(id, name) SELECT -count(*), name FROM f GROUP BY name; COMMIT");
    GIVES("SELECT id FROM f WHERE id < 0", "-668;-667;-667");
}
END_TEST

START_TEST(an_unnested_subquery_without_rows_has_its_usual_value)
{
    GIVES("SELECT count(*) FROM f WHERE 0 = (SELECT count(*) FROM f g WHERE g.d = f.id)", "1991");
    GIVES("SELECT count(*) FROM f WHERE (SELECT sum(id) FROM f g WHERE g.d = f.id) IS NULL",
          "1991");
    GIVES("SELECT count(*) FROM f WHERE d NOT IN (SELECT nullif(id, 77) FROM d)", "0");
    GIVES("SELECT count(*) FROM f WHERE nullif(d, 3) NOT IN (SELECT id FROM d WHERE 0)", "2000");
}
END_TEST

START_TEST(strict_types_keep_their_exact_rules)
{
    DO("CREATE TABLE s(p DECIMAL(30,2), day DATE) STRICT, ENGINE = COLUMN;"
       "INSERT INTO s SELECT '100000000000000000000.0' || (id % 3), "
       "date('2024-02-27', '+' || (id % 4) || ' days') FROM f;"
       "INSERT INTO s VALUES ('9.5', '2023-01-01')");
    GIVES("SELECT sum(p), min(p), count(*) FROM s WHERE day = '2024-02-29' OR p < 10",
          "50000000000000000000014.50|9.50|501");
    GIVES("SELECT p, count(DISTINCT day) FROM s WHERE p <> '100000000000000000000.010' GROUP BY p",
          "9.50|1;100000000000000000000.00|4;100000000000000000000.02|4");
}
END_TEST

/* Keys that rise within each row group are grouped without hashing. The groups overlap. */
START_TEST(groups_of_several_threads_are_merged)
{
    static const char *const keys[] = {"id / 7", "(id / 7) || ''", "-(id / 7)"};
    char text[256];

    for (unsigned i = 1; i < 6; i++) add_facts(1 + i * 1000, 2000);
    (void)snprintf(text, sizeof text,
                   "SELECT count(*), sum(n), max(n), sum(kinds) FROM "
                   "(SELECT count(*) n, count(DISTINCT name) kinds FROM f GROUP BY %s)",
                   keys[_i]);
    for (unsigned round = 0; round < 5; round++) GIVES(text, "1001|12000|14|3001");
}
END_TEST

/* With three row groups and two threads, some thread sees two dictionaries. */
START_TEST(equal_codes_of_different_dictionaries_are_different_groups)
{
    DO("INSERT INTO f(name) SELECT 'o' || (value % 2) FROM generate_series(1, 1000);"
       "INSERT INTO f(name) SELECT 'p' || (value % 2) FROM generate_series(1, 1000)");
    GIVES("SELECT name, count(*) FROM f GROUP BY name",
          "n0|666;n1|667;n2|667;o0|500;o1|500;p0|500;p1|500");
}
END_TEST

static int cancel_later(void *calls_left) { return --*(int *)calls_left < 0; }

START_TEST(a_long_join_can_be_cancelled)
{
    int calls_left = 50;

    add_facts(2001, 2000);
    sdb_sql_on_progress(sql, cancel_later, &calls_left);
    BALKS("SELECT count(*) FROM f a, f b, f c WHERE a.id + b.id + c.id < 0", "interrupted");
}
END_TEST

START_TEST(every_failed_allocation_is_reported)
{
    /* The count is text, because sdb_stmt_text cannot report a failure to convert it. */
    static const char query[] =
        "SELECT upper(name), count(DISTINCT f.d) || '', max(label) "
        "FROM f LEFT JOIN d ON d.id = f.d "
        "WHERE f.id IN (SELECT id FROM f WHERE name LIKE '%1') AND "
        "price < (SELECT avg(price) FROM f g WHERE g.d = f.d) GROUP BY 1";
    const char *rows = "SDB_NOMEM";

    for (long allowed = 0; strstr(rows, "SDB_NOMEM"); allowed += suite_counts(7, 3, 1)) {
        ledger.once = true;
        ledger.left = allowed;
        rows = sql_rows(sql, query);
        if (ledger.left < 0 && !strstr(rows, "SDB_")) { /* a cache has done without */
            ck_assert_str_eq(rows, "N1|10|two");
            rows = "SDB_NOMEM";
        }
        ledger.left = -1;
    }
    ck_assert_str_eq(rows, "N1|10|two");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_tables, close_tables);
    tcase_add_test(cases, explain_shows_which_operators_run);
    tcase_add_test(cases, a_join_over_the_budget_spills);
    tcase_add_test(cases, errors_are_those_of_the_row_executor);
    tcase_add_test(cases, parameters_and_own_writes_are_seen_by_each_run);
    tcase_add_test(cases, an_unnested_subquery_without_rows_has_its_usual_value);
    tcase_add_test(cases, strict_types_keep_their_exact_rules);
    tcase_add_loop_test(cases, groups_of_several_threads_are_merged, 0, 3);
    tcase_add_test(cases, equal_codes_of_different_dictionaries_are_different_groups);
    tcase_add_test(cases, a_long_join_can_be_cancelled);
    tcase_add_test(cases, every_failed_allocation_is_reported);
    suite_add_tcase(suite, cases);
    if (!suite_is_quick_tsan()) add_kernel_cases(suite); /* these have one thread */
    add_random_cases(suite);
    return kv_main(suite);
}
