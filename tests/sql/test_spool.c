/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_spool.c: what finds no room in a statement's memory goes on in the database file.
 *
 * Two connections are asked the same: one has a megabyte, the other as much as it likes. What they
 * answer has to be the same; and the first must have written, and given all of it back.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/digest.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

enum { ROWS_IN_T = 30000 };

static struct io *io;
static sdb_options how;
static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_db *db;
static sdb_sql *narrow, *wide;

static void setup(void)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    char text[300];

    io = kv_disk(9);
    how = kv_options(4096);
    how.cache_bytes = 8 * 1024 * 1024;
    atomic_store(&ledger.left, -1);
    allocator = kv_ledger_allocator(&ledger);
    how.allocator = &allocator;
    how.txn_memory_bytes = 2 * 1024 * 1024;
    db = kv_open(io, &how);
    OK(sdb_sql_open(db, NULL, &wide));
    options.memory_bytes = 1 << 20;
    OK(sdb_sql_open(db, &options, &narrow));
    (void)snprintf(text, sizeof text, "CREATE TABLE t(id INTEGER PRIMARY KEY, k, s, j); "
                   "INSERT INTO t SELECT value, value * 7919 %% 10007, "
                   "iif(value %% 11, hex(value * 31 %% 5003) || 'x', NULL), "
                   "json_array(value %% 3) FROM generate_series(1, %d)", ROWS_IN_T);
    ck_assert_str_eq(sql_rows(wide, text), "");
}

static void teardown(void)
{
    sdb_sql_close(narrow);
    sdb_sql_close(wide);
    OK(sdb_close(db));
    sdb__io_free(io);
    ck_assert_int_eq(atomic_load(&ledger.out), 0);
}

#define GIVES_ALSO(text, wanted) ck_assert_str_eq(sql_rows(narrow, text), wanted)

struct answer {
    uint64_t rows, digest;
};

static int take(void *context, sdb_stmt *stmt)
{
    struct answer *answer = context;

    answer->rows++;
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        sdb_slice text = sdb_stmt_text(stmt, i);
        sdb_type type = sdb_stmt_type(stmt, i);

        answer->digest = sdb__digest(&type, sizeof type, answer->digest);
        answer->digest = sdb__digest(text.data, text.size, answer->digest);
    }
    return 0;
}

/* Asks both. `spills`: whether the narrow one has no room for it. */
static void ask(const char *text, uint64_t rows, bool spills)
{
    struct answer answers[2] = {{0}};
    sdb_stats before = kv_stats(db), after;

    for (int i = 0; i < 2; i++)
        ck_assert_msg(sdb_sql_exec(i ? wide : narrow, text, take, &answers[i]) == SDB_OK, "%s: %s",
                      text, sdb_errmsg());
    after = kv_stats(db);
    ck_assert_msg((after.spilled_bytes > before.spilled_bytes) == spills, "%s", text);
    ck_assert_msg(answers[0].digest == answers[1].digest, "%s", text);
    ck_assert_uint_eq(answers[0].rows, rows);
    ck_assert_uint_le(after.used_bytes, before.used_bytes);
}

START_TEST(sorts)
{
    ask("SELECT * FROM t ORDER BY k", ROWS_IN_T, true);
    ask("SELECT id, s FROM t ORDER BY s DESC NULLS LAST, k", ROWS_IN_T, true);
    ask("SELECT id FROM t ORDER BY k, id DESC LIMIT 20000 OFFSET 500", 20000, true);
    ask("SELECT id FROM t ORDER BY k LIMIT 20", 20, false);
    ask("SELECT json_group_array(j) FROM (SELECT json(j) AS j FROM t ORDER BY s)", 1, true);
    ask("SELECT printf('%.*c', 300000, 'x') || id FROM t WHERE id < 20 ORDER BY k", 19, true);
    ask("SELECT printf('%.*c', 3000, 'x') || id FROM t WHERE id < 3000 ORDER BY k", 2999, true);
    ask("SELECT (SELECT count(*) FROM (SELECT k FROM t ORDER BY s) WHERE k = x.id) FROM t x "
        "WHERE id < 4", 3, true);
}
END_TEST

START_TEST(names_of_with_that_are_read_several_times)
{
    ask("WITH c AS (SELECT *, json(j) AS v FROM t) SELECT id, s, json_array(v) FROM c UNION ALL "
        "SELECT k, j, s FROM c", 2 * ROWS_IN_T, true);
    /* the one reads all of it while the other stands in the middle, in memory or in the file */
    ask("WITH c AS (SELECT * FROM t) SELECT id, (SELECT max(s) FROM c WHERE +k < o.id), s FROM c o "
        "WHERE id % 4000 = 3", (ROWS_IN_T + 3997) / 4000, true);
    ask("SELECT (WITH c AS (SELECT * FROM t WHERE id > o.id) SELECT (SELECT sum(k) FROM c) || "
        "(SELECT max(s) FROM c)) FROM t o WHERE id IN (1, 9, 1000000)", 2, true);
    ask("WITH c AS (SELECT * FROM t) SELECT (SELECT s FROM c), (SELECT k FROM c)", 1, false);
}
END_TEST

START_TEST(finds_what_is_distinct)
{
    ask("SELECT count(*), sum(id), sum(k) FROM (SELECT DISTINCT id, k FROM t)", 1, true);
    ask("SELECT DISTINCT k, s FROM t ORDER BY 1, 2", ROWS_IN_T, true);
    ask("SELECT DISTINCT j FROM t", 3, false);
}
END_TEST

START_TEST(groups)
{
    ask("SELECT id, count(*), max(s), k FROM t GROUP BY +id ORDER BY id", ROWS_IN_T, true);
    ask("SELECT id, count(*), max(s), k FROM t GROUP BY id ORDER BY id", ROWS_IN_T, false);
    ask("SELECT k, count(*), min(id), s, group_concat(id) FROM t GROUP BY k ORDER BY k", 10007,
        true);
    ask("SELECT id / 2, count(DISTINCT s), total(k) FILTER (WHERE k % 2) FROM t GROUP BY 1 "
        "ORDER BY 1", ROWS_IN_T / 2 + 1, true);
    ask("SELECT count(*), sum(n), sum(id) FROM (SELECT id, count(*) AS n FROM t GROUP BY k, id)", 1,
        true);
    ask("SELECT (SELECT count(*) FROM (SELECT id FROM t GROUP BY +id)) - id FROM t WHERE id < 4", 3,
        true);
    ask("SELECT k, id, count(*), min(s), GROUPING(id) FROM t GROUP BY ROLLUP(k, id) ORDER BY k, id",
        ROWS_IN_T + 10007 + 1, true);
    ask("SELECT t.j, sum(u.id), max(u.s) FROM t ASOF JOIN t u ON t.j = u.j AND t.id > u.id "
        "WHERE t.id % 50 = 0 GROUP BY ALL", 3, true);
    ask("SELECT j, count(*) FROM t GROUP BY j", 3, false);
    ask("SELECT count(*), avg(k) FROM t", 1, false);
}
END_TEST

/* Has the narrow one change the table, and tells what is in it then. */
static void change(const char *text, const char *wanted)
{
    sdb_stats before = kv_stats(db);

    ck_assert_str_eq(sql_rows(narrow, text), "");
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, before.spilled_bytes);
    ck_assert_str_eq(sql_rows(wide, "SELECT count(*), sum(id), sum(k) FROM t"), wanted);
}

START_TEST(changes_what_there_was)
{
    change("UPDATE t SET id = id + 100000, k = 1", "30000|3450015000|30000");
    change("INSERT INTO t SELECT id + 100000, 2, s, j FROM t", "60000|9900030000|90000");
    change("DELETE FROM t WHERE id > 200000 AND k", "30000|3450015000|30000");
}
END_TEST

START_TEST(compares_sets)
{
    ask("SELECT id, k FROM t UNION SELECT id + 100, k FROM t", 60000, true);
    ask("SELECT s FROM t UNION SELECT k FROM t", 15011, true);
    ask("SELECT id, s FROM t EXCEPT SELECT id, s FROM t WHERE k < 9000", 3019, true);
    ask("SELECT id + 5, id % 3 FROM t INTERSECT SELECT id, (id + 1) % 3 FROM t", 29995, true);
    ask("SELECT j FROM t UNION SELECT j FROM t", 3, false);
}
END_TEST

START_TEST(looks_through_windows)
{
    ask("SELECT id, k, row_number() OVER w, lag(s) OVER w, sum(id) OVER (PARTITION BY k) FROM t "
        "WINDOW w AS (PARTITION BY k ORDER BY s DESC)", ROWS_IN_T, true);
    ask("SELECT k % 5, s, group_concat(id) OVER (PARTITION BY k % 5, s ORDER BY id ROWS 1 "
        "PRECEDING) FROM t", ROWS_IN_T, true);
}
END_TEST

START_TEST(joins)
{
    ask("SELECT count(*), sum(a.id), sum(b.id) FROM t a JOIN t b ON a.k = b.k", 1, true);
    ask("SELECT a.id, b.s FROM t a LEFT JOIN t b ON a.s = b.s AND b.id > 7000 WHERE a.id < 9000 "
        "ORDER BY 1, b.id", 34532, true);
    ask("SELECT count(*), sum(b.k) FROM (VALUES(1), (2), (3)) LEFT JOIN t b ON b.k > column1",
        1, true);
    ask("SELECT count(*), total(a.k) FROM t a NATURAL JOIN t b", 1, false);
    /* left in the middle of what the file has for one key, and begun anew for another */
    ask("SELECT o.value, (SELECT x.id || ' ' || (y.id / 300) FROM t x JOIN t y ON y.id / 300 = "
        "x.id WHERE x.id = o.value AND y.s <> '' LIMIT 1) FROM generate_series(90, 95) o", 6, true);
}
END_TEST

START_TEST(reads_once_what_has_one_reader)
{
    GIVES_ALSO("WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 200000)"
                 "SELECT count(*), sum(i), max(i) FROM n", "200000|20000100000|200000");
    GIVES_ALSO("WITH c AS (SELECT t.id, t.s FROM t JOIN generate_series(1, 5)) "
                 "SELECT count(*), sum(id) FROM c", "150000|2250075000");
    GIVES_ALSO("WITH RECURSIVE n(i, s) AS (VALUES(1, 'x') UNION ALL SELECT i + 1, s FROM n JOIN "
                 "(VALUES(1), (2)) WHERE i < 12) SELECT count(*), sum(i) FROM n", "4095|45057");
}
END_TEST

#define RECURSIVE(start, how, step) "WITH RECURSIVE r(n, s) AS (" start " " how " " step ") "

START_TEST(a_recursion_remembers_what_it_has_seen)
{
    ask(RECURSIVE("SELECT 1, 0", "UNION", "SELECT n + 1, s FROM r WHERE n < 30000")
        "SELECT n FROM r", 30000, true);
    ask(RECURSIVE("SELECT 0, 0", "UNION", "SELECT (n * column1 + 1) % 20011, 0 FROM r, "
                  "(VALUES(1), (7), (300))") "SELECT n FROM r", 20011, true);
    ask(RECURSIVE("SELECT 0, ''", "UNION", "SELECT n % 40 + 1, printf('%.*c', 70000, 'x') || "
                  "(n % 40) FROM r") "SELECT n FROM r", 41, true);
}
END_TEST

START_TEST(a_step_of_a_recursion_is_larger_than_the_memory)
{
    ask(RECURSIVE("SELECT id, s FROM t", "UNION ALL",
                  "SELECT n + 30000, s || 'y' FROM r WHERE n <= 45000") "SELECT * FROM r",
        75000, true);
}
END_TEST

/* Many are equal in that order, and come as they were made. */
START_TEST(the_queue_of_a_recursion_keeps_its_order)
{
    ask(RECURSIVE("SELECT id, s FROM t", "UNION ALL", "SELECT n + 30000, substr(s, 2) FROM r "
                  "WHERE n <= 15000 ORDER BY 2 DESC") "SELECT * FROM r", 45000, true);
    ck_assert_ptr_nonnull(strstr(
        sql_rows(narrow, RECURSIVE("SELECT id, printf('%.*c', 70000, 'x') FROM t", "UNION ALL",
                                   "SELECT * FROM r WHERE 0 ORDER BY 2") "SELECT n FROM r"),
        "SDB_LIMIT: a recursive query cannot spill rows"));
}
END_TEST

START_TEST(a_recursion_has_several_readers_and_need_not_end)
{
    ask(RECURSIVE("SELECT 1, 'x'", "UNION", "SELECT n + 1, hex(n) FROM r ORDER BY 1")
        "SELECT * FROM (SELECT * FROM r LIMIT 20000) UNION ALL "
        "SELECT * FROM (SELECT * FROM r LIMIT 25000)", 45000, true);
}
END_TEST

/* Operators above each other share the memory; and keys may be longer than those of keyspaces. */
START_TEST(many_of_them_work_together)
{
    GIVES_ALSO("PRAGMA soft_heap_limit = 2000000", "2000000");
    ask("SELECT count(*) FROM (SELECT k, count(*) FROM (SELECT k, s, id, count(*) FROM t GROUP BY "
        "k, s, id) GROUP BY k)", 1, true);
    ask("SELECT count(*) FROM (SELECT DISTINCT k FROM (SELECT s, k, id, count(*) FROM t GROUP BY "
        "s, k, id))", 1, true);
    ask("SELECT count(*) FROM (SELECT k, id FROM t UNION SELECT k + 1, id FROM t UNION SELECT k + "
        "2, id FROM t UNION SELECT k + 3, id FROM t UNION SELECT k + 4, id FROM t UNION SELECT k + "
        "5, id FROM t UNION SELECT k + 6, id FROM t UNION SELECT k + 7, id FROM t)", 1, true);
    ask("SELECT x.id FROM t x JOIN t y ON x.id + 1 = y.id + 1 GROUP BY +x.id ORDER BY 1", ROWS_IN_T,
        true);
    ask("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 20000) SELECT "
        "count(*) FROM (VALUES(1), (2)) WHERE (SELECT count(*) FROM c WHERE i > column1) > 5", 1,
        true);
}
END_TEST

START_TEST(long_texts_are_sorted_and_grouped)
{
    ck_assert_str_eq(sql_rows(wide, "CREATE TABLE d(id INTEGER PRIMARY KEY, doc); INSERT INTO d "
                                    "SELECT value, char(65 + value * 7 % 20) || "
                                    "hex(zeroblob(35000)) || (value % 5) FROM "
                                    "generate_series(1, 40)"), "");
    ask("SELECT count(*) FROM (SELECT doc FROM d UNION SELECT doc FROM d)", 1, true);
    ask("SELECT sum(n), count(*) FROM (SELECT count(*) AS n FROM d GROUP BY doc)", 1, true);
    ask("SELECT id, length(doc) FROM d ORDER BY doc", 40, true);
    ask("SELECT count(*) FROM d a JOIN d b ON a.doc = b.doc", 1, true);
    ask("SELECT id FROM d ORDER BY substr(doc, 3)", 40, true);
}
END_TEST

START_TEST(a_pragma_says_how_much_memory_there_is)
{
    GIVES_ALSO("PRAGMA soft_heap_limit; PRAGMA soft_heap_limit = 9000000; PRAGMA soft_heap_limit",
               "1048576;9000000;9000000");
    ask("SELECT id FROM t ORDER BY k", ROWS_IN_T, false);
    GIVES_ALSO("PRAGMA soft_heap_limit(500000)", "500000");
    ask("SELECT id FROM t ORDER BY k", ROWS_IN_T, true);
    GIVES_ALSO("PRAGMA soft_heap_limit = 0", "1073741824");
}
END_TEST

START_TEST(a_pragma_says_how_much_a_transaction_keeps)
{
    sdb_stats before;

    for (int i = 0; i < 2; i++) {
        before = kv_stats(db);
        ck_assert_str_eq(sql_rows(wide, i ? "PRAGMA cache_size = -100000; UPDATE t SET k = -k"
                                          : "UPDATE t SET k = -k"), "");
        ck_assert((kv_stats(db).spilled_bytes > before.spilled_bytes) == !i);
    }
    ck_assert_str_eq(sql_rows(wide, "PRAGMA cache_size; PRAGMA cache_size = 500; PRAGMA "
                                    "cache_size"), "-100000;500");
}
END_TEST

START_TEST(without_a_file_there_is_a_limit)
{
    sdb_db *memory;
    sdb_sql *sql;

    OK(sdb_open(":memory:", NULL, &memory));
    OK(sdb_sql_open(memory, NULL, &sql));
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA soft_heap_limit = 100000; SELECT value FROM "
                                               "generate_series(1, 9999) ORDER BY -value"),
                                 "SDB_LIMIT: the statement needs more than 100000 bytes"));
    sdb_sql_close(sql);
    OK(sdb_close(memory));
}
END_TEST

START_TEST(the_file_has_a_limit_too)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    uint64_t used = kv_stats(db).used_bytes;
    sdb_sql *sql;

    options.memory_bytes = 500000;
    options.file_bytes = 300000;
    OK(sdb_sql_open(db, &options, &sql));
    ck_assert_str_eq(sql_rows(sql, "SELECT s FROM t ORDER BY k"),
                     "SDB_LIMIT: the statement needs more than 300000 bytes of temporary space in "
                     "the database file to sort, group or join: process fewer rows, or raise "
                     "file_bytes");
    ck_assert_uint_le(kv_stats(db).used_bytes, used);
    sdb_sql_close(sql);
}
END_TEST

START_TEST(counts_what_is_distinct)
{
    ask("SELECT count(DISTINCT id % 20000), sum(DISTINCT id % 20000), count(DISTINCT s || k), "
        "max(DISTINCT id) FROM t", 1, true);
    ask("SELECT j, count(DISTINCT id / 4), avg(DISTINCT k) FILTER (WHERE k % 2) FROM t GROUP BY j",
        3, true);
}
END_TEST

START_TEST(looks_into_lists)
{
    ask("SELECT id FROM t WHERE id IN (SELECT id % 20000 + 5000 FROM t) ORDER BY id", 20000, true);
    ask("SELECT id FROM t WHERE id + 0 NOT IN (SELECT id % 20000 + 5000 FROM t)", 10000, true);
    ask("SELECT (id + id % 2, s) IN (SELECT id, s FROM t) FROM t WHERE id > 29970", 30, true);
}
END_TEST

START_TEST(joins_to_the_right)
{
    ask("SELECT count(*), count(a.id), sum(b.id), max(b.s) FROM (SELECT * FROM t LIMIT 900) a "
        "FULL JOIN t b ON a.s = b.s AND b.id % 3", 1, true);
    ask("SELECT column1, id, s FROM (VALUES(1), (2)) RIGHT JOIN t ON k < column1 ORDER BY 2, 1",
        ROWS_IN_T + 2, true);
}
END_TEST

START_TEST(returns_what_it_has_changed)
{
    struct answer returned = {0}, selected = {0};

    OK(sdb_sql_exec(wide, "SELECT * FROM t WHERE id > 5", take, &selected));
    OK(sdb_sql_exec(narrow, "DELETE FROM t WHERE id > 5 RETURNING *", take, &returned));
    ck_assert_uint_eq(returned.digest, selected.digest);
    GIVES_ALSO("SELECT count(*) FROM t", "5");
}
END_TEST

/* One of each kind, all of which spill. */
static const char *const kinds[] = {
    RECURSIVE("SELECT id, s FROM t WHERE id < 4000", "UNION",
              "SELECT n + 1, s FROM r WHERE n % 9 = 0 ORDER BY 2") "SELECT * FROM r",
    "SELECT id, s FROM t ORDER BY k",
    "SELECT count(*) FROM (SELECT DISTINCT id, k FROM t)",
    "SELECT sum(c) FROM (SELECT k, count(*) AS c FROM t GROUP BY k, s)",
    "SELECT count(*) FROM (SELECT id, k FROM t INTERSECT SELECT id, k FROM t)",
    "SELECT count(*) FROM t a JOIN t b ON a.k = b.k WHERE a.id < 100",
    "SELECT sum(n) FROM (SELECT row_number() OVER (PARTITION BY k) AS n FROM t)",
    "SELECT count(DISTINCT s || id), sum(DISTINCT k) FROM t",
    "SELECT count(*) FROM t WHERE id < 100 AND (k, id) IN (SELECT k, id FROM t)",
    "SELECT count(*) FROM (VALUES(1)) RIGHT JOIN t ON k = column1 AND s <> j",
    "SELECT group_concat(DISTINCT id ORDER BY s) FROM t GROUP BY k % 50",
    "WITH c AS (SELECT * FROM t) SELECT (SELECT max(s) FROM c), (SELECT sum(k) FROM c)",
    "UPDATE t SET j = o.j FROM t o WHERE t.id = o.id % 9",
    "SELECT lag(s) OVER (ORDER BY s), sum(id) OVER (ORDER BY k RANGE 2 PRECEDING) FROM t",
    "UPDATE t SET id = -id RETURNING id < 0 LIMIT 0"
};

/* _i: 0 the disk fails, 1 it is full for a moment, 2 memory is refused once. */
START_TEST(a_failure_ends_the_statement_and_nothing_else)
{
    static const struct sim_faults none = {0};
    const char *kind = kinds[_i / (int)suite_count(1, 3)]; /* by default one failure per kind */
    const int how_it_fails = _i % 3;
    struct answer answer;
    sdb_status status = SDB_IO;
    uint64_t before = kv_stats(db).spilled_bytes;

    GIVES_ALSO("DELETE FROM t WHERE id > 8000; PRAGMA soft_heap_limit = 500000", "500000");
    for (uint64_t n = 1; n < 100000; n += n * suite_counts(18, 4, 1) / 2 + 1) {
        struct sim_faults faults = {.fail_at = how_it_fails == 0 ? n : 0,
                                    .fail_full_at = how_it_fails == 1 ? n : 0};

        answer = (struct answer){0};
        if (how_it_fails < 2) sdb__sim_set_faults(io, &faults);
        atomic_store(&ledger.once, true);
        atomic_store(&ledger.left, how_it_fails == 2 ? (long)n : -1);
        status = sdb_sql_exec(narrow, kind, take, &answer);
        atomic_store(&ledger.left, -1);
        sdb__sim_set_faults(io, &none);
        ck_assert_msg(status == SDB_OK || status == SDB_IO || status == SDB_FULL ||
                      status == SDB_NOMEM, "%s, %llu: %s", kind, (unsigned long long)n,
                      sdb_errmsg());
    }
    ck_assert_int_eq(status, SDB_OK); /* it came to its end before that many operations */
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, before);
    ask("SELECT id, s FROM t ORDER BY k", 8000, true);
    ck_assert_str_eq(sql_rows(narrow, "PRAGMA integrity_check"), "ok");
}
END_TEST

#define MERGED "SELECT a.id, b.s FROM m a LEFT JOIN m b USING(k) WHERE a.id <= 15000"

START_TEST(merges_with_many_rows_of_one_key)
{
    ck_assert_str_eq(sql_rows(wide, "CREATE TABLE m(k INT, id, s, PRIMARY KEY(k, id)) WITHOUT "
                                    "ROWID; INSERT INTO m SELECT iif(id > 15000, 77, id / 2), id, "
                                    "s FROM t"), "");
    ck_assert_ptr_nonnull(strstr(sql_rows(narrow, "EXPLAIN " MERGED), "MERGE FOR JOIN"));
    ask(MERGED, 59998, true);
}
END_TEST

START_TEST(changes_rows_by_those_of_others)
{
    GIVES_ALSO("CREATE TABLE w(s COLLATE NOCASE, id, k, PRIMARY KEY(s DESC, id)) WITHOUT ROWID;"
               "INSERT INTO w SELECT ifnull(s, ''), id, 0 FROM t", "");
    change("UPDATE t SET k = k * 0 + value FROM generate_series(1, 3)", "30000|450015000|90000");
    GIVES_ALSO("UPDATE w SET k = w.k + t.k FROM t WHERE w.id = t.id / 2;"
               "SELECT changes(), sum(k) FROM w", "15000|45000");
}
END_TEST

START_TEST(calls_in_order)
{
    ask("SELECT group_concat(k % 10, '' ORDER BY s DESC), sum(id ORDER BY k) FROM t", 1, true);
    ask("SELECT k % 99, group_concat(s || s || s ORDER BY k DESC), count(*), json_group_array("
        "json(j) ORDER BY s) FILTER (WHERE k % 3) FROM t GROUP BY 1", 99, true);
    ask("SELECT k, group_concat(s ORDER BY -id) FROM t GROUP BY k ORDER BY k", 10007, true);
    ask("SELECT id % 50, group_concat(DISTINCT id % 25000 ORDER BY k, id) FROM t GROUP BY 1", 50,
        true);
}
END_TEST

START_TEST(looks_through_one_large_partition)
{
    ask("SELECT id, s, rank() OVER w, dense_rank() OVER w, cume_dist() OVER w, ntile(7) OVER w, "
        "lag(s, 9000, j) OVER w, lead(s) OVER w, nth_value(s, 5000) OVER w, max(s) OVER w, "
        "count(*) OVER () FROM t WINDOW w AS (ORDER BY k DESC)", ROWS_IN_T, true);
    ask("SELECT sum(id) OVER (ORDER BY nullif(k, 5) RANGE BETWEEN 2 PRECEDING AND 1 FOLLOWING), "
        "group_concat(s) OVER (PARTITION BY j ORDER BY k GROUPS 2 PRECEDING EXCLUDE TIES), "
        "last_value(s) OVER (PARTITION BY s ROWS 3 PRECEDING EXCLUDE CURRENT ROW) FROM t",
        ROWS_IN_T, true);
    ask("SELECT id, percent_rank() OVER (PARTITION BY min(max(k, 4990), 5000) ORDER BY s) FROM t",
        ROWS_IN_T, true);
    ask("SELECT lag(printf('%.*c', 100000, 'x') || id) OVER (ORDER BY k) FROM t WHERE id < 40", 39,
        true);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spool");
    TCase *cases = tcase_create("spool");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, sorts);
    if (suite_runs_large_cases())
        tcase_add_test(cases, names_of_with_that_are_read_several_times);
    tcase_add_test(cases, finds_what_is_distinct);
    tcase_add_test(cases, groups);
    tcase_add_test(cases, changes_what_there_was);
    tcase_add_test(cases, reads_once_what_has_one_reader);
    if (suite_runs_large_cases())
        tcase_add_test(cases, a_recursion_remembers_what_it_has_seen);
    if (suite_runs_large_cases())
        tcase_add_test(cases, a_step_of_a_recursion_is_larger_than_the_memory);
    tcase_add_test(cases, the_queue_of_a_recursion_keeps_its_order);
    if (suite_runs_large_cases())
        tcase_add_test(cases, a_recursion_has_several_readers_and_need_not_end);
    tcase_add_test(cases, joins);
    tcase_add_test(cases, joins_to_the_right);
    tcase_add_test(cases, counts_what_is_distinct);
    tcase_add_test(cases, looks_into_lists);
    tcase_add_test(cases, returns_what_it_has_changed);
    tcase_add_test(cases, compares_sets);
    tcase_add_test(cases, looks_through_windows);
    if (suite_runs_large_cases())
        tcase_add_test(cases, many_of_them_work_together);
    tcase_add_test(cases, long_texts_are_sorted_and_grouped);
    tcase_add_test(cases, a_pragma_says_how_much_memory_there_is);
    tcase_add_test(cases, a_pragma_says_how_much_a_transaction_keeps);
    tcase_add_test(cases, without_a_file_there_is_a_limit);
    tcase_add_test(cases, the_file_has_a_limit_too);
    tcase_add_loop_test(cases, a_failure_ends_the_statement_and_nothing_else, 0,
                        (int)(suite_counts(1, 2, 6) * (sizeof kinds / sizeof *kinds) / 2));
    tcase_add_test(cases, merges_with_many_rows_of_one_key);
    if (suite_runs_large_cases())
        tcase_add_test(cases, changes_rows_by_those_of_others);
    tcase_add_test(cases, calls_in_order);
    if (suite_runs_large_cases())
        tcase_add_test(cases, looks_through_one_large_partition);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
