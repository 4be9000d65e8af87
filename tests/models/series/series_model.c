/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_model.c: random changes go to a series table and to a row table, and random queries must
 * give the same answers on both. The values are multiples of 1/4, so that sums are exact.
 */
#include <sdb/series.h>
#include <stdarg.h>

#include "engine/base/clock.h"
#include "tests/models/series/series_test.h"

enum { SPAN = 9000 /* minutes: a little over six partitions */, TEXT_MAX = 1500 };

static uint64_t random_state;
static bool in_transaction, has_savepoint;

static unsigned below(unsigned limit) { return (unsigned)random_below(&random_state, limit); }

#define PICK(...)                                                                                  \
    ((const char *const[]){__VA_ARGS__})[below(sizeof((const char *const[]){__VA_ARGS__}) /        \
                                               sizeof(char *))]

static int print_row(void *file, sdb_stmt *row)
{
    for (unsigned i = 0; i < sdb_stmt_columns(row); i++) {
        const sdb_slice text = sdb_stmt_type(row, i) == SDB_NULL ? TEXT("NULL")
                                                                 : sdb_stmt_text(row, i);

        (void)fputc(i ? '|' : ';', file);
        (void)fwrite(text.data, 1, text.size, file);
    }
    return 0;
}

/* Runs a statement in which @ stands for the table. The caller frees the result. */
static char *run_on(char table, const char *pattern)
{
    char text[TEXT_MAX], *rows;
    size_t size;
    FILE *file = open_memstream(&rows, &size);

    (void)snprintf(text, sizeof text, "%s", pattern);
    for (char *at = strchr(text, '@'); at; at = strchr(at, '@')) *at = table;
    if (sdb_sql_exec(sql, text, print_row, file) != SDB_OK)
        ck_abort_msg("%s: %s", text, sdb_errmsg());
    (void)fclose(file);
    return rows;
}

static void expect_same(const char *on_series, const char *on_rows)
{
    char *got = run_on('s', on_series), *wanted = run_on('r', on_rows);
    size_t at = 0;

    while (got[at] && got[at] == wanted[at]) at++;
    if (got[at] != wanted[at])
        ck_abort_msg("%s: at %zu: got %.200s, wanted %.200s", on_series, at,
                     got + (at > 60 ? at - 60 : 0), wanted + (at > 60 ? at - 60 : 0));
    free(got);
    free(wanted);
}

__attribute__((format(printf, 1, 2))) static void on_both(const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    expect_same(text, text);
}

static const char *random_filter(void)
{
    static char text[300];
    const unsigned unit = below(2) ? 60 : 1, from = below(SPAN) / unit * unit;
    const int size = snprintf(
        text, sizeof text, "%s",
        PICK("true", "true", "host = 'a'", "dc = 'x'", "host = 'b' AND dc = 'y'", "host IS NULL",
             "host IN ('a', 'b')", "host > 'a'", "(host = 'a' OR dc = 'y')", "host IS NOT 'a'"));

    if (below(4))
        (void)snprintf(text + size, sizeof text - (size_t)size,
                       " AND time %s datetime(%u * 60, 'unixepoch') AND "
                       "time %s datetime(%u * 60, 'unixepoch')", PICK(">", ">="), from,
                       PICK("<", "<="), from + below(below(2) ? 200 : SPAN) / unit * unit);
    return text;
}

static void insert_rows(bool sums)
{
    const unsigned count = below(5) ? 1 + below(40) : 1 + below(2500);
    const bool replaces = below(6) == 0;
    char rows[700], plain[TEXT_MAX];

    (void)snprintf(rows, sizeof rows,
                   "%s INTO @ WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n "
                   "WHERE i + 1 < %u) SELECT datetime((%u + i * %s) %% %d * 30, 'unixepoch'), %s, "
                   "%s, iif(i %% %u = 1, NULL, (i * %u %% 200 - 50) / 4.0), i %% %u FROM n WHERE 1",
                   replaces ? "REPLACE" : "INSERT", count, below(2 * SPAN),
                   PICK("1", "1", "2", "0", "4001", "17999"), 2 * SPAN,
                   PICK("'a'", "'a'", "'b'", "NULL", "char(97 + i % 3)"), PICK("'x'", "'x'", "'y'"),
                   1 + below(5), below(9), 1 + below(300));
    (void)snprintf(plain, sizeof plain, "%s %s", rows,
                   replaces ? ""
                   : sums   ? "ON CONFLICT DO UPDATE SET n = n + excluded.n, "
                              "x = coalesce(x + excluded.x, x, excluded.x)"
                            : "ON CONFLICT DO UPDATE SET n = excluded.n, "
                              "x = ifnull(excluded.x, x)");
    expect_same(rows, plain);
}

static void change_transaction(void)
{
    if (!in_transaction) {
        RUN("BEGIN");
    } else if (!has_savepoint && below(2)) {
        RUN("SAVEPOINT p");
        has_savepoint = true;
        return;
    } else if (has_savepoint && below(2)) {
        RUN("ROLLBACK TO p");
        return;
    } else {
        RUN(below(4) ? "COMMIT" : "ROLLBACK");
    }
    in_transaction = !in_transaction;
    has_savepoint = false;
}

/* Compaction cannot commit while the open transaction has the whole table locked. */
static void compact(void)
{
    const sdb_status status = sdb_series_compact(sql, NULL, NULL);

    ck_assert_msg(status == SDB_OK || (status == SDB_CONFLICT && in_transaction), "%s",
                  sdb_errmsg());
}

static void change_something(bool sums)
{
    switch (below(16)) {
    case 0: on_both("DELETE FROM @ WHERE %s AND n %% %u = 0; SELECT changes()", random_filter(),
                    1 + below(9)); break;
    case 1: on_both("UPDATE @ SET x = n / 4.0, n = n + 1 WHERE %s AND n %% 7 = 0; "
                    "SELECT changes()", random_filter()); break;
    case 2: /* a statement that fails after it has written */
        FAILS("INSERT INTO s SELECT time, 'c', 'z', 1, 1 FROM "
              "(SELECT time FROM s ORDER BY time LIMIT 3) UNION ALL "
              "VALUES ('2024-01-01', 'c', 'z', 1, 'bad')", "cannot store");
        break;
    case 3:
    case 4: change_transaction(); break;
    case 5:
    case 6: compact(); break;
    case 7:
        if (!in_transaction && below(2)) series_reopen();
        if (below(3) == 0) RUN("DROP TABLE h; CREATE VIRTUAL TABLE h USING series_rollup(s, '1h')");
        if (below(12) == 0) on_both("DELETE FROM @; SELECT changes()");
        break;
    default: insert_rows(sums);
    }
}

static void compare_rollup(const char *rollup, const char *width)
{
    const char *filter = random_filter();
    char series[TEXT_MAX], plain[TEXT_MAX];

    (void)snprintf(series, sizeof series, "SELECT * FROM %s WHERE %s ORDER BY 1, 2, 3", rollup,
                   filter);
    (void)snprintf(plain, sizeof plain,
                   "SELECT * FROM (SELECT time_bucket('%s', r.time) AS time, host, dc, count(*), "
                   "avg(x), min(x), max(x), sum(x), count(x), first(x, r.time), last(x, r.time), "
                   "avg(n), min(n), max(n), sum(n), count(n), first(n, r.time), last(n, r.time) "
                   "FROM r GROUP BY 1, 2, 3) WHERE %s ORDER BY 1, 2, 3", width, filter);
    expect_same(series, plain);
}

static void compare_something(void)
{
    const char *width = PICK("'1h'", "'2h'", "'1d'", "'7m'", "'1 month'");

    switch (below(9)) {
    case 0: on_both("SELECT * FROM @ WHERE %s AND n %% 5 = 0 ORDER BY time, host, dc",
                    random_filter()); break;
    case 1: on_both("SELECT count(*), count(x), sum(x), total(n), min(x), max(n), min(time), "
                    "max(time), count(DISTINCT host) FROM @ WHERE %s", random_filter()); break;
    case 2: on_both("SELECT time_bucket(%s, time%s) AS t, host, avg(x), max(x), sum(n), count(*) "
                    "FROM @ WHERE %s GROUP BY t, host HAVING count(x) > 1 ORDER BY 1, 2", width,
                    PICK("", "", ", '1970-01-01'"), random_filter()); break;
    case 3: on_both("SELECT host, dc, time_bucket(%s, time), first(x, time), last(n, time), "
                    "increase(x, time), rate(n, time, %s) FROM @ WHERE %s GROUP BY 1, 2, 3 "
                    "ORDER BY 1, 2, 3", width, width, random_filter()); break;
    case 4: on_both("SELECT host, dc, last(x, time), max(time) FROM @ WHERE %s GROUP BY 1, 2 "
                    "ORDER BY 1, 2", random_filter()); break;
    case 5: on_both("SELECT * FROM @ WHERE %s ORDER BY time %s, host, dc LIMIT %u OFFSET %u",
                    random_filter(), PICK("ASC", "DESC", "DESC"), below(5), below(2) * 1100); break;
    case 6: on_both("SELECT DISTINCT dc, host FROM @ WHERE %s ORDER BY 2 DESC, 1", random_filter());
        break;
    case 7: compare_rollup("h", "1h"); break;
    default: compare_rollup("d", "1d");
    }
}

/* With `_i`, duplicates are summed, which shows any change that is applied twice. */
START_TEST(queries_match_a_row_table)
{
    random_state = suite_seed("series_model", 1) * 2 + (uint64_t)_i;
    in_transaction = has_savepoint = false;
    ck_assert_str_eq(
        query(sql, "CREATE TABLE s(time TIMESTAMP, host TEXT, dc TEXT, x REAL, n INTEGER) "
              "ENGINE = SERIES(partition = '1d', duplicates = %s);"
              "CREATE VIRTUAL TABLE h USING series_rollup(s, '1h');"
              "CREATE VIRTUAL TABLE d USING series_rollup(s, '1d');"
              "CREATE TABLE r(time TIMESTAMP, host TEXT, dc TEXT, x REAL, n INTEGER) STRICT;"
              "CREATE UNIQUE INDEX k ON r(time, ifnull(host, ''), dc)", _i ? "sum" : "last"), "");
    for (unsigned i = 0, rounds = suite_counts(40, 90, 1000); i < rounds; i++) {
        change_something(_i);
        compare_something();
        if (i % 30 == 29) ROWS_ARE("PRAGMA integrity_check(s)", "ok");
    }
    on_both("SELECT * FROM @ ORDER BY time, host, dc");
}
END_TEST

/* The index gives up on a tag with too many series, and the list then reads them all. */
START_TEST(many_series_are_found_by_any_tag)
{
    const unsigned count = suite_count(600, 140000);
    char wanted[64];

    ck_assert_str_eq(
        query(sql, "CREATE TABLE s(time TIMESTAMP, a TEXT, b TEXT, c TEXT, x REAL) ENGINE = SERIES;"
              "WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i + 1 < %u) "
              "INSERT INTO s SELECT '2024-01-01', i %% 3, i, i %% 2, i FROM n", count), "");
    (void)snprintf(wanted, sizeof wanted, "77.0;77.0;%u;%u", count / 2, (count + 4) / 6);
    for (int compacted = 0; compacted < 2; compacted++)
        ROWS_ARE("SELECT x FROM s WHERE b = 77; SELECT x FROM s WHERE c = '1' AND a = '2' AND "
                 "b = '77'; SELECT count(*) FROM s WHERE c = '1'; SELECT count(*) FROM s WHERE "
                 "a = '1' AND c = '1'; VACUUM", wanted);
    ROWS_ARE("SELECT series = row_count, pending_chunks FROM series_stat('s');"
             "PRAGMA integrity_check", "1|0;ok");
}
END_TEST

void add_model_tests(Suite *suite)
{
    TCase *cases = series_case(suite, "model");

    tcase_add_loop_test(cases, queries_match_a_row_table, 0, 2);
    tcase_add_test(cases, many_series_are_found_by_any_tag);
}
