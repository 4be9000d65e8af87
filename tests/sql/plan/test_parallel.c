/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_parallel.c: scans and joins by several threads give what one thread does, in the same order,
 * whoever writes meanwhile.
 */
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/function.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

enum { ROWS_IN_T = 60000, ACCOUNTS = 40000, SUM = 100 * ACCOUNTS };

static sdb_db *dbs[2]; /* read by one thread, and by four */
static sdb_sql *sqls[2];

static void open_one(int i, const sdb_allocator *allocator, unsigned threads)
{
    const sdb_options options = {.size = sizeof options, .allocator = allocator,
                                 .scan_threads = threads};

    OK(sdb_open(":memory:", &options, &dbs[i]));
    OK(sdb_sql_open(dbs[i], NULL, &sqls[i]));
}

static void close_one(int i)
{
    sdb_sql_close(sqls[i]);
    OK(sdb_close(dbs[i]));
}

static void setup(void)
{
    open_one(0, NULL, 1);
    open_one(1, NULL, 4);
}

static void teardown(void)
{
    close_one(0);
    close_one(1);
}

/* Makes the second one anew. */
static void reopen(const sdb_allocator *allocator, unsigned threads)
{
    close_one(1);
    open_one(1, allocator, threads);
}

static int add_row(void *context, sdb_stmt *stmt)
{
    uint64_t *digest = context;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        sdb_slice text = sdb_stmt_text(stmt, i);

        *digest = sdb__digest(text.data, text.size, *digest + 1);
    }
    return 0;
}

/* Both give the same rows, in the same order. */
static void ask(const char *text)
{
    uint64_t digests[2] = {0, 0};

    for (int i = 0; i < 2; i++)
        ck_assert_msg(sdb_sql_exec(sqls[i], text, add_row, &digests[i]) == SDB_OK, "%s: %s", text,
                      sdb_errmsg());
    ck_assert_msg(digests[0] == digests[1], "%s", text);
    ck_assert_msg(digests[0] != 0 || text[0] != 'S', "%s: no rows", text);
}

/* The same, and other threads are offered a part in it, or none. */
static void ask_if_helped(const char *text, bool wanted)
{
    uint64_t before = kv_stats(dbs[1]).scan_parts;

    ask(text);
    ck_assert_msg((kv_stats(dbs[1]).scan_parts > before) == wanted, "%s: %s", text,
                  wanted ? "nobody helped" : "it was helped");
}

/* The same for a reader who will want all rows: a window does, and this one keeps their order. */
static void ask_for_all(const char *text, bool wanted)
{
    char all[600];

    (void)snprintf(all, sizeof all, "SELECT *, count(*) OVER () FROM (%s)", text);
    ask_if_helped(all, wanted);
}

/* Orders, of which a third has no lines; `few` is too small to be shared by itself. */
static void make_shop(void)
{
    ask("CREATE TABLE few(id INTEGER PRIMARY KEY, name); CREATE TABLE orders(id INTEGER PRIMARY "
        "KEY, day INT, who INT, note TEXT); CREATE TABLE line(of INT, n INT, price, what TEXT);"
        "INSERT INTO few SELECT value, 'name ' || value FROM generate_series(0, 19);"
        "INSERT INTO orders SELECT value, value * 7 % 100, value % 20, 'note ' || value "
        "FROM generate_series(1, 9000);"
        "INSERT INTO line SELECT id, value, (id + value) % 97 * 0.1, 'what ' || (id * value) "
        "FROM orders, generate_series(1, 2) WHERE id % 3;"
        "CREATE INDEX by_day ON orders(day); CREATE INDEX by_who ON orders(who);"
        "CREATE INDEX by_order ON line(of, n)");
}

/* Morsels as they are, or so small that there are thousands. */
static void choose_morsels(bool small)
{
    const sdb_sql_options options = {.size = sizeof options, .morsel_rows = small ? 300 : 0};

    sdb_sql_close(sqls[1]);
    OK(sdb_sql_open(dbs[1], &options, &sqls[1]));
}

START_TEST(joins_and_searches_are_shared)
{
    static const char *const queries[] = {
        "SELECT id, note FROM orders INDEXED BY by_day WHERE day > 20 AND note LIKE '%1%'",
        "SELECT note FROM orders INDEXED BY by_day WHERE day < 90",
        "SELECT name, note FROM few CROSS JOIN orders INDEXED BY by_who ON who = few.id",
        "SELECT value, what FROM generate_series(1, 9000) LEFT JOIN line INDEXED BY by_order "
        "ON of = value AND price > n",
        "SELECT k, s, note FROM (SELECT 7 AS k, 'left ' || value AS s, value FROM "
        "generate_series(1, 9000) LIMIT 8000) CROSS JOIN orders ON id = value + k - 7 AND day > k "
        "AND note < s || 'x' = 0",
        "SELECT sum(price * day), group_concat(what) FROM few CROSS JOIN orders INDEXED BY by_who "
        "ON who = few.id CROSS JOIN line INDEXED BY by_order ON of = orders.id",
        "SELECT name, (SELECT sum(id) FROM orders NOT INDEXED WHERE 'name ' || who = name AND "
        "day + 0 > few.id) FROM few WHERE id < 3"};

    choose_morsels(_i);
    make_shop();
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) ask_for_all(queries[i], true);
}
END_TEST

START_TEST(conditions_with_queries_within_are_shared)
{
    static const char *const conditions[] = {
        "EXISTS (SELECT 1 FROM line WHERE of = o.id AND price > 5)",
        "(SELECT avg(price) FROM line WHERE of = o.id) > 4",
        "(SELECT max(what) || n FROM line WHERE of = o.id) LIKE '%2'",
        "(SELECT what FROM line WHERE of = o.id LIMIT 1 OFFSET 1) > note",
        "day > (SELECT avg(id) FROM few)",
        "note > (SELECT max(name) FROM few)",
        "+day IN (SELECT id * 3 FROM few)",
        "(day NOT IN (SELECT nullif(id, 5) FROM few)) IS NULL",
        "day IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18)",
        ("EXISTS (SELECT 1 FROM line WHERE of = o.id AND "
         "NOT EXISTS (SELECT 1 FROM line l WHERE l.of = o.id + line.n AND l.price < o.who))"),
        "CASE day + 1 WHEN 0 THEN 0 WHEN 7 THEN 1 END",
        "day + who BETWEEN 50 AND 60"};
    char text[400];

    choose_morsels(true);
    make_shop();
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++) {
        (void)snprintf(text, sizeof text, "SELECT id, note FROM orders o NOT INDEXED WHERE "
                       "coalesce(%s, 0) AND id < %u", conditions[i],
                       suite_counts(1000, 3000, 3000));
        ask_for_all(text, true);
    }
}
END_TEST

static pthread_t own_thread;

static sdb_status tell_thread(sdb_call *call)
{
    sdb_give_int(call, pthread_equal(pthread_self(), own_thread) != 0);
    return SDB_OK;
}

START_TEST(what_has_no_twin_stays_with_its_thread)
{
    const sdb_function here = {.size = sizeof here, .name = "here", .args = 1,
                               .flags = SDB_FUNCTION_PURE, .each = tell_thread};
    static const char *const within[] = {
        "SELECT id FROM orders o WHERE (SELECT group_concat(n) FROM line WHERE of = o.id) > '1'",
        "SELECT id FROM orders o WHERE who IN (SELECT n FROM line WHERE of = o.id)"};

    own_thread = pthread_self();
    for (int i = 0; i < 2; i++) OK(sdb_sql_define(sqls[i], &here));
    make_shop();
    ask_if_helped("SELECT count(*) FROM orders WHERE here(id)", false);
    ask_if_helped("SELECT count(*) FROM orders WHERE random() IS NOT id", false);
    for (size_t i = 0; i < sizeof within / sizeof *within; i++) {
        ask_if_helped(within[i], false);
        ask_for_all(within[i], false); /* where no reader stands in the way */
    }
    ask_if_helped("UPDATE orders SET day = day + 1 WHERE note LIKE '%7'", false);
    ask_if_helped("BEGIN; DELETE FROM orders WHERE day = 5; SELECT sum(day + id) FROM orders "
                  "WHERE note > ''; COMMIT", false);
}
END_TEST

/* Between two steps the program may do anything: here what the threads read is taken away. */
START_TEST(nothing_runs_between_two_steps)
{
    sdb_stmt *stmt;
    uint64_t pages;
    unsigned rows = 0;

    choose_morsels(true);
    make_shop();
    OK(sdb_stmt_prepare(sqls[1], "SELECT what FROM line WHERE n > 0", SDB_SQL_WHOLE, &stmt, NULL));
    while (sdb_stmt_step(stmt) == SDB_OK) {
        if (++rows % 500) continue;
        pages = sdb__db_pages(dbs[1]);
        sdb__clock_sleep_ns(500000);
        ck_assert_uint_eq(sdb__db_pages(dbs[1]), pages);
        if (rows == 10000) ck_assert_str_eq(sql_rows(sqls[1], "DELETE FROM line"), "");
    }
    ck_assert_uint_eq(rows, 12000);
    ck_assert_uint_gt(kv_stats(dbs[1]).scan_parts, 10);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_join_fails_as_with_one_thread)
{
    static const char *const joins[] = {
        "generate_series(1, 9000) CROSS JOIN line INDEXED BY by_order ON of = value AND "
        "abs(n - 1 - (value = 7001) * 9223372036854775807 - (value = 7001)) >= 0",
        "generate_series(1, 9000) CROSS JOIN line INDEXED BY by_order ON of = value WHERE "
        "abs(-(value = 7001) * 9223372036854775807 - 1) > 0"};
    char text[400];

    make_shop();
    for (int i = 0; i < 2; i++) {
        (void)snprintf(text, sizeof text, "SELECT max(what) FROM %s", joins[i]);
        ck_assert_str_eq(sql_rows(sqls[1], text), "SDB_LIMIT: integer overflow");
    }
}
END_TEST

/* The rows that it does not want may take any time, or never come. */
START_TEST(nothing_is_joined_for_a_reader_who_may_stop)
{
    choose_morsels(true);
    make_shop();
    ask_if_helped("SELECT max(note) FROM (SELECT note FROM generate_series(1, 3000000) CROSS JOIN "
                  "orders ON id = value WHERE value + 0 <= 1000 LIMIT 1 OFFSET 500)", false);
    ask_if_helped("SELECT count(*) FROM few WHERE EXISTS (SELECT 1 FROM orders o WHERE who = "
                  "few.id AND (SELECT max(of) FROM line WHERE of = o.id) > 8000)", false);
    ask_if_helped("SELECT id FROM orders WHERE note LIKE '%8000' LIMIT 1", true);
}
END_TEST

static _Atomic long large_now, large_most; /* pieces of memory */

static void *count_large(void *context, void *memory, size_t size)
{
    enum { LARGE = 3 << 20 };
    long now, most = atomic_load(&large_most);

    (void)context;
    if (memory && malloc_usable_size(memory) >= LARGE) atomic_fetch_sub(&large_now, 1);
    if (!size) {
        free(memory);
        return NULL;
    }
    memory = realloc(memory, size);
    if (!memory || malloc_usable_size(memory) < LARGE) return memory;
    now = atomic_fetch_add(&large_now, 1) + 1;
    while (most < now && !atomic_compare_exchange_weak(&large_most, &most, now)) continue;
    return memory;
}

/* A batch of these is copied in one piece: by each thread, and by the reader for himself. */
START_TEST(large_rows_do_not_pile_up)
{
    const sdb_allocator allocator = {count_large, NULL};

    reopen(&allocator, 4);
    ask("CREATE TABLE b(id INTEGER PRIMARY KEY, x); INSERT INTO b SELECT value, "
        "iif(value, 'x', zeroblob(50000)) FROM generate_series(0, 1000)");
    ask_if_helped("SELECT sum(length(x)) FROM generate_series(1, 6000) CROSS JOIN b "
                  "ON id = iif(value > 800, 0, value) AND length(x) < value + 50000", true);
    ck_assert_int_gt(atomic_load(&large_most), 0);
    ck_assert_int_le(atomic_load(&large_most), 4 + 1);
    reopen(NULL, 4);
}
END_TEST

/* Whichever allocation fails, on whichever thread: the answer is right, or it is told. */
START_TEST(without_memory_there_is_no_wrong_answer)
{
    static const char query[] =
        "SELECT count(*) || max(what) FROM orders o CROSS JOIN line INDEXED BY by_order ON of = id "
        "WHERE id < 300 AND (SELECT count(*) FROM few WHERE few.id = o.who) AND "
        "+day IN (SELECT id * 3 FROM few)";
    struct kv_ledger ledger = {.left = -1, .once = _i};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    char wanted[100];

    reopen(&allocator, 2);
    choose_morsels(true);
    make_shop();
    ask_if_helped(query, true);
    (void)snprintf(wanted, sizeof wanted, "%s", sql_rows(sqls[0], query));
    for (long n = 0, left = -1; left < 10; n++) {
        const char *given;

        atomic_store(&ledger.left, n);
        given = sql_rows(sqls[1], query);
        left = atomic_exchange(&ledger.left, -1);
        if (!strstr(given, "SDB_NOMEM")) ck_assert_str_eq(given, wanted);
    }
    reopen(NULL, 2);
    ck_assert_int_eq(atomic_load(&ledger.out), 0);
}
END_TEST

START_TEST(many_threads_read_what_one_does)
{
    char text[400];

    (void)snprintf(text, sizeof text, "CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, s TEXT, r);"
                   "INSERT INTO t SELECT value * 3, value %% 1000, 'text ' || value, "
                   "iif(value %% 7, value * 0.5, NULL) FROM generate_series(1, %d)",
                   suite_is_quick_tsan() ? ROWS_IN_T / 3 : ROWS_IN_T);
    ask(text);
    ask("SELECT * FROM t WHERE a < 10");
    ask("SELECT s, id FROM t WHERE s LIKE '%77%' AND r IS NOT NULL");
    ask("SELECT rowid, id, a FROM t WHERE a IN (1, 5, 7) OR s > 'text 99'");
    ask("SELECT count(*), sum(id), total(r) FROM t WHERE a % 10 = 3");
    ask("SELECT id FROM t WHERE id > 1000 AND id < 150000 AND a = 500");
    ask("SELECT id FROM t WHERE a = 7 LIMIT 40 OFFSET 10");
    ask("SELECT count(*), sum(x.a) FROM t x JOIN t y ON y.a = x.id WHERE x.a < 50 AND y.a < 900");
    ask("SELECT a, (SELECT count(*) FROM t y WHERE y.a = x.a AND y.id < x.id) FROM t x WHERE a = 3 "
        "AND id < 9100");
    ask("SELECT a, count(*), min(s) FROM t WHERE round(r) > 5 GROUP BY a ORDER BY 2 DESC, 1");
    /* numbers far apart, up to the last one that there is */
    ask("DELETE FROM t WHERE a > 20; INSERT INTO t SELECT 1000000 + value * value * 1000003, "
        "value, 'far', 1 FROM generate_series(1, 40000); INSERT INTO t "
        "VALUES(9223372036854775807, 1, 'z', 0), (9223372036854775800, 2, 'y', 0)");
    ask("SELECT id, s FROM t WHERE a < 3");
    ask("SELECT count(*), max(id) FROM t WHERE s <> 'q' AND id < 9223372036854775807");
}
END_TEST

/* What is large or fails comes to the reader as with one thread: when he gets there. */
START_TEST(nothing_is_read_before_its_time)
{
    ask("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b); INSERT INTO t SELECT value, value, "
        "iif(value > 17000, zeroblob(5000), 'x') FROM generate_series(1, 40000);"
        "UPDATE t SET a = -9223372036854775807 - 1 WHERE id = 25000");
    ask("SELECT count(*), sum(length(b)) FROM (SELECT a, b FROM t WHERE abs(a) > 0 LIMIT 17500)");
    ck_assert_str_eq(sql_rows(sqls[1], "SELECT count(*) FROM t WHERE abs(a) > 0"),
                     "SDB_LIMIT: integer overflow");
    ask("SELECT sum(id), sum(length(b)), hex(max(b)) FROM t WHERE b <> 'y'");
    /* far apart, then close together */
    ask(suite_count(false, true)
            ? "INSERT INTO t SELECT 1e12 + value, value, 'far' FROM generate_series(1, 300000)"
            : "INSERT INTO t SELECT 1e12 + value, value, 'far' FROM generate_series(270000, 3e5)");
    ask("SELECT count(*), sum(id) FROM t WHERE a % 1000 = 7 AND b = 'far'");
    ask("SELECT id FROM t WHERE a = 299999 AND b = 'far'");
}
END_TEST

static int stop_soon(void *context)
{
    return ++*(int *)context > 20;
}

START_TEST(a_scan_that_gives_nothing_can_be_ended)
{
    for (int i = suite_is_quick_tsan(); i < 2; i++) { /* the first has one thread */
        int asked = 0;

        ck_assert_str_eq(sql_rows(sqls[i], "CREATE TABLE t(a); INSERT INTO t SELECT value FROM "
                                  "generate_series(1, 200000)"), "");
        sdb_sql_on_progress(sqls[i], stop_soon, &asked);
        ck_assert_int_eq(sdb_sql_exec(sqls[i], "SELECT * FROM t WHERE a LIKE '%x%'", NULL, NULL),
                         SDB_CANCELLED);
        sdb_sql_on_progress(sqls[i], NULL, NULL);
    }
}
END_TEST

static _Atomic int over;

/* Moves money between accounts, so that the sum stays. */
static void *move_money(void *context)
{
    sdb_sql *sql;

    OK(sdb_sql_open(context, NULL, &sql));
    for (int i = 0; !atomic_load(&over); i++) {
        char text[200];

        (void)snprintf(text, sizeof text, "UPDATE account SET money = money + iif(id = %d, 7, -7) "
                       "WHERE id IN (%d, %d)", i * 97 % ACCOUNTS + 1, i * 97 % ACCOUNTS + 1,
                       (i * 31 + 5) % ACCOUNTS + 1);
        if (i * 97 % ACCOUNTS != (i * 31 + 5) % ACCOUNTS)
            ck_assert_int_eq(sdb_sql_exec(sql, text, NULL, NULL), SDB_OK);
    }
    sdb_sql_close(sql);
    return NULL;
}

START_TEST(all_threads_see_the_same_moment)
{
    pthread_t thread;
    char text[300];

    (void)snprintf(text, sizeof text, "CREATE TABLE account(id INTEGER PRIMARY KEY, money INT, "
                   "kind); INSERT INTO account SELECT value, 100, value %% 2 "
                   "FROM generate_series(1, %d)", ACCOUNTS);
    ck_assert_str_eq(sql_rows(sqls[1], text), "");
    ck_assert_int_eq(pthread_create(&thread, NULL, move_money, dbs[1]), 0);
    (void)snprintf(text, sizeof text, "%d|%d", ACCOUNTS, SUM);
    for (unsigned i = 0; i < 30; i++)
        ck_assert_str_eq(sql_rows(sqls[1], "SELECT count(*), sum(money) FROM account WHERE money < "
                                  "1000000"), text);
    atomic_store(&over, 1);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
}
END_TEST

/* Freed each time, so that from the third on it is one that was kept. */
static int64_t sum_above(int i, int least, const char *note)
{
    sdb_stmt *stmt;
    int64_t sum;

    OK(sdb_stmt_prepare(sqls[i], "SELECT sum(c.x + o.day) FROM far.copy c CROSS JOIN main.orders o "
                        "ON o.id = c.id WHERE c.x > ? AND o.note <> ?", SDB_SQL_WHOLE, &stmt,
                        NULL));
    OK(sdb_stmt_bind_int(stmt, 1, least));
    OK(sdb_stmt_bind_text(stmt, 2, note, strlen(note)));
    OK(sdb_stmt_step(stmt));
    sum = sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return sum;
}

START_TEST(threads_have_the_parameters_and_databases_of_each_run)
{
    make_shop();
    ask("ATTACH ':memory:' AS far; CREATE TABLE far.copy(id INT, x); INSERT INTO copy "
        "SELECT value * 7 % 9000, value % 10 FROM generate_series(1, 40000)");
    for (int run = 0; run < 5; run++) {
        uint64_t before = kv_stats(dbs[1]).scan_parts;
        char note[20];

        (void)snprintf(note, sizeof note, "note %d", 63 + 70 * run);
        ck_assert_int_eq(sum_above(1, run, note), sum_above(0, run, note));
        ck_assert_uint_gt(kv_stats(dbs[1]).scan_parts, before);
        ask("UPDATE copy SET x = x + 1 WHERE rowid > 39990");
    }
    ck_assert_uint_ge(kv_stats(dbs[1]).plan_hits, 3);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("parallel");
    TCase *cases = tcase_create("parallel");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 300);
    tcase_add_test(cases, many_threads_read_what_one_does);
    tcase_add_loop_test(cases, joins_and_searches_are_shared, 0, 2);
    tcase_add_test(cases, conditions_with_queries_within_are_shared);
    tcase_add_test(cases, what_has_no_twin_stays_with_its_thread);
    tcase_add_test(cases, nothing_runs_between_two_steps);
    tcase_add_test(cases, a_join_fails_as_with_one_thread);
    tcase_add_test(cases, nothing_is_joined_for_a_reader_who_may_stop);
    if (suite_runs_large_cases())
        tcase_add_test(cases, large_rows_do_not_pile_up);
    tcase_add_loop_test(cases, without_memory_there_is_no_wrong_answer, 0, 2);
    if (suite_runs_large_cases())
        tcase_add_test(cases, nothing_is_read_before_its_time);
    tcase_add_test(cases, a_scan_that_gives_nothing_can_be_ended);
    tcase_add_test(cases, all_threads_see_the_same_moment);
    tcase_add_test(cases, threads_have_the_parameters_and_databases_of_each_run);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
