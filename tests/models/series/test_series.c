/* SPDX-License-Identifier: Apache-2.0 */
/* test_series.c: series tables and the functions for time series, through SQL. */
#include <sdb/hook.h>
#include <stdarg.h>

#include "tests/models/series/series_test.h"

struct io *disk;
sdb_db *db;
sdb_sql *sql;

void series_reopen(void)
{
    sdb_options options = kv_options(4096);

    options.cache_bytes = UINT64_C(16) * MIB;
    sdb_sql_close(sql);
    db = db ? kv_reopen(disk, &options, db) : kv_open(disk, &options);
    sdb__db_set_clock(db, kv_tell_time);
    MUST(sdb_sql_open(db, NULL, &sql));
}

static void set_up(void)
{
    kv_clock_ms = START_MS;
    disk = kv_disk(1);
    series_reopen();
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    sdb__io_free(disk);
    sql = NULL;
    db = NULL;
}

TCase *series_case(Suite *suite, const char *name)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    suite_add_tcase(suite, cases);
    return cases;
}

const char *query(sdb_sql *connection, const char *format, ...)
{
    static char text[4096];
    va_list arguments;

    va_start(arguments, format);
    ck_assert_int_lt(vsnprintf(text, sizeof text, format, arguments), sizeof text);
    va_end(arguments);
    return sql_rows(connection, text);
}

void expect_rows(const char *text, const char *wanted, const char *file, int line)
{
    const char *rows = sql_rows(sql, text);

    if (strcmp(rows, wanted) != 0)
        ck_abort_msg("%s:%d: got \"%.900s\", wanted \"%s\"", file, line, rows, wanted);
}

void expect_error(const char *text, const char *part, const char *file, int line)
{
    const char *rows = sql_rows(sql, text);

    if (!strstr(rows, "SDB_") || !strstr(rows, part))
        ck_abort_msg("%s:%d: got \"%.900s\", wanted an error with \"%s\"", file, line, rows, part);
}

#define CPU "CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL) ENGINE = SERIES"

START_TEST(definitions_are_validated)
{
    FAILS("CREATE TABLE t(host TEXT, v REAL) ENGINE = SERIES", "exactly one TIMESTAMP");
    FAILS("CREATE TABLE t(a TIMESTAMP, b DATETIME) ENGINE = SERIES", "but t has 2");
    FAILS("CREATE TABLE t(a TIMESTAMP, b MONEY) ENGINE = SERIES", "t.b must be");
    FAILS("CREATE TABLE t(a TIMESTAMP, b TEXT COLLATE NOCASE) ENGINE = SERIES", "COLLATE");
    FAILS(CPU "(retention = 'soon')", "retention must be a duration");
    FAILS(CPU "(duplicates = 'both')", "duplicates must be");
    FAILS(CPU "(partition = '1ms')", "whole number of seconds");
    FAILS(CPU "(ttl = '1d')", "unknown option ttl");
    ROWS_ARE("SELECT count(*) FROM sqlite_schema", "0");
    RUN(CPU);
    FAILS("INSERT INTO cpu VALUES (NULL, 'a', 1)", "NOT NULL");
    FAILS("INSERT INTO cpu VALUES ('noon', 'a', 1)", "cannot store 'noon'");
    FAILS("INSERT INTO cpu VALUES ('1699-12-31', 'a', 1)", "1700 to 2199");
    FAILS("INSERT INTO cpu VALUES ('2024-01-01', 'a', 'high')", "cannot store");
    FAILS("INSERT INTO cpu VALUES ('2024-01-01', 'a' || char(0), 1)", "NUL");
    FAILS("INSERT INTO cpu VALUES ('2024-01-01', hex(zeroblob(2100)), 1)", "4096 bytes");
    FAILS("SELECT * FROM cpu WHERE time > 1700000000", "cannot be compared with a number");
    FAILS("ALTER TABLE cpu DROP COLUMN host", "cannot drop");
    FAILS("ALTER TABLE cpu ADD COLUMN x REAL DEFAULT 1", "cannot have a default");
}
END_TEST

START_TEST(times_keep_nanoseconds_and_compare_as_text)
{
    RUN(CPU "; INSERT INTO cpu VALUES ('2024-03-01T02:00:00.5+02:00', 'a', 1),"
            "('1700-01-01', 'a', 2), ('2199-12-31 23:59:59.999999999', 'a', 3),"
            "('2024-02-29 23:59:59.00025', 'a', 4)");
    for (int compacted = 0; compacted < 2; compacted++) {
        ROWS_ARE("SELECT time FROM cpu",
                 "1700-01-01 00:00:00;2024-02-29 23:59:59.000250;2024-03-01 00:00:00.500;"
                 "2199-12-31 23:59:59.999999999");
        ROWS_ARE("SELECT usage FROM cpu WHERE time >= '2024-03' AND time < '2025'", "1.0");
        ROWS_ARE("SELECT count(*) FROM cpu WHERE time > '0001-01-01' AND time < '9999-01-01'", "4");
        ROWS_ARE("SELECT count(*) FROM cpu WHERE time = NULL OR time = x'00'", "0");
        FAILS("SELECT count(*) FROM cpu WHERE time > x'00'", "cannot be compared with BLOB");
        ROWS_ARE("SELECT series_compact(); PRAGMA integrity_check", "NULL;ok");
    }
    RUN("CREATE VIRTUAL TABLE weeks USING series_rollup(cpu, '1w')");
    ROWS_ARE("SELECT count(*), series_compact() FROM cpu; SELECT count(*) FROM cpu;"
             "PRAGMA integrity_check", "4|NULL;4;ok");
}
END_TEST

START_TEST(duplicates_follow_the_policy)
{
    static const char *const cases[][2] = {{"last", "2.0|7"}, {"first", "3.0|7"}, {"min", "1.0|7"},
                                           {"max", "3.0|7"},  {"sum", "6.0|7"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_str_eq(query(sql, "DROP TABLE IF EXISTS t; CREATE TABLE t(at TIMESTAMP, x REAL, "
                               "n INT) ENGINE = SERIES(duplicates = %s)", cases[i][0]), "");
        RUN("INSERT INTO t VALUES ('2024-01-01', 3, NULL), ('2024-01-01', 1, 7)");
        RUN("INSERT INTO t VALUES ('2024-01-01', 2, NULL)");
        ROWS_ARE("SELECT x, n FROM t", cases[i][1]);
        ROWS_ARE("INSERT OR IGNORE INTO t VALUES ('2024-01-01', 9, 9); SELECT changes()", "0");
        ROWS_ARE("VACUUM; SELECT x, n FROM t", cases[i][1]);
        ROWS_ARE("REPLACE INTO t VALUES ('2024-01-01', 5, NULL); SELECT x, n FROM t", "5.0|NULL");
    }
    RUN(CPU "(duplicates = reject); INSERT INTO cpu VALUES ('2024-01-02', 'a', 1)");
    FAILS("INSERT INTO cpu VALUES ('2024-01-03', 'a', 1), ('2024-01-02', 'a', 2)",
          "already has a row with these tags at 2024-01-02");
    FAILS("INSERT INTO cpu VALUES ('2024-01-03', 'a', 1), ('2024-01-03', 'a', 2)", "UNIQUE");
    RUN("INSERT INTO cpu VALUES ('2024-01-02', 'b', 2), ('2024-01-01', 'a', 3)");
    FAILS("UPDATE cpu SET host = 'a'", "UNIQUE");
    ROWS_ARE("SELECT usage FROM cpu", "3.0;1.0;2.0");
}
END_TEST

START_TEST(only_changes_of_the_same_row_conflict)
{
    sdb_sql *other;

    MUST(sdb_sql_open(db, NULL, &other));
    RUN(CPU "; BEGIN; INSERT INTO cpu VALUES ('2024-01-01', 'a', 1); SAVEPOINT flushed");
    ck_assert_str_eq(query(other, "INSERT INTO cpu VALUES ('2024-01-02', 'a', 2); "
                           "SELECT count(*), series_compact() FROM cpu"), "1|NULL");
    ROWS_ARE("COMMIT; SELECT usage FROM cpu", "1.0;2.0");
    RUN("BEGIN; UPDATE cpu SET usage = 10 WHERE usage = 1");
    ck_assert_str_eq(query(other, "DELETE FROM cpu WHERE usage = 2; SELECT series_compact()"),
                     "NULL");
    RUN("COMMIT; BEGIN; UPDATE cpu SET usage = usage + 1");
    ck_assert_str_eq(query(other, "UPDATE cpu SET usage = usage + 5"), "");
    FAILS("COMMIT", "SDB_CONFLICT");
    ROWS_ARE("CREATE TABLE log(n); BEGIN ISOLATION LEVEL SERIALIZABLE;"
             "INSERT INTO log SELECT sum(usage) FROM cpu; SELECT n FROM log", "15.0");
    ck_assert_str_eq(query(other, "INSERT INTO cpu VALUES ('2024-01-03', 'b', 2)"), "");
    FAILS("COMMIT", "SDB_CONFLICT");
    sdb_sql_close(other);
}
END_TEST

START_TEST(rollups_outlive_their_rows)
{
    RUN(CPU "(retention = '2d', duplicates = last);"
            "CREATE VIRTUAL TABLE days USING series_rollup(cpu, '1d', retention = '10d');"
            "INSERT INTO cpu VALUES ('2024-01-01 01:00', 'a', 1), ('2024-01-01 02:00', 'a', 9),"
            "('2024-01-02 01:00', 'b', 5); INSERT INTO cpu VALUES ('2024-01-01 02:00', 'a', 3)");
    FAILS("CREATE VIRTUAL TABLE r USING series_rollup(cpu, '7h')", "must divide");
    FAILS("CREATE VIRTUAL TABLE r USING series_rollup(cpu, '24h')", "already has a rollup");
    FAILS("CREATE VIRTUAL TABLE r USING series_rollup(cpu, '1h', retention = '1d')", "shorter");
    FAILS("CREATE VIRTUAL TABLE r USING series_rollup(days, '1h')", "no such series table");
    FAILS("DROP TABLE cpu", "has rollups");
    FAILS("DELETE FROM days", "follows table cpu");
    FAILS("INSERT INTO days(bucket_state) SELECT bucket_state FROM days", "final bucket");
    kv_clock_ms += 3 * DAY_MS;
    ROWS_ARE("SELECT host FROM cpu; SELECT count(*) FROM cpu", "b;1");
    ROWS_ARE("SELECT series_compact(); SELECT row_count FROM series_stat('cpu')", "NULL;1");
    RUN("INSERT INTO cpu VALUES ('2024-01-01 00:30', 'a', 8)");
    for (int compacted = 0; compacted < 2; compacted++) {
        ROWS_ARE("SELECT *, is_final FROM days",
                 "2024-01-01 00:00:00|a|3|4.0|1.0|8.0|12.0|3|8.0|3.0|1;"
                 "2024-01-02 00:00:00|b|1|5.0|5.0|5.0|5.0|1|5.0|5.0|0");
        ROWS_ARE("SELECT sum(usage) FROM cpu; VACUUM; PRAGMA integrity_check", "5.0;ok");
    }
    RUN("CREATE TABLE saved AS SELECT bucket_state FROM days WHERE is_final; DELETE FROM cpu");
    ROWS_ARE("INSERT INTO days(bucket_state) SELECT * FROM saved; SELECT usage_sum FROM days",
             "12.0");
    kv_clock_ms += 9 * DAY_MS;
    ROWS_ARE("SELECT count(*) FROM days", "0");
    kv_clock_ms += 2000 * DAY_MS;
    ROWS_ARE("VACUUM; SELECT series, rollup_bytes + index_bytes FROM series_stat('cpu')", "0|0");
    RUN("DROP TABLE days; DROP TABLE cpu");
}
END_TEST

#define ROLLUPS                                                                                    \
    "SELECT group_concat(host || usage_sum, ' ') FROM days;"                                       \
    "SELECT group_concat(host || usage_sum, ' ') FROM hours"

/* The bits of _i compact before the rows expire, after that, and between the statements. */
START_TEST(a_series_can_be_erased_from_its_rollups)
{
    RUN(CPU "(retention = '2d'); CREATE VIRTUAL TABLE days USING series_rollup(cpu, '1d');"
            "CREATE VIRTUAL TABLE hours USING series_rollup(cpu, '1h', retention = '10d');"
            "INSERT INTO cpu VALUES ('2023-01-01', 'a', 7); VACUUM;"
            "INSERT INTO cpu VALUES ('2024-01-01 01:00', 'a', 1), ('2024-01-01 02:00', 'a', 2),"
            "('2024-01-01 01:00', 'b', 5), ('2024-01-02 01:00', 'a', 4)");
    if (_i & 1) RUN("VACUUM");
    kv_clock_ms += 3 * DAY_MS;
    if (_i & 2) RUN("VACUUM");
    ROWS_ARE(ROLLUPS, "a7.0 a3.0 a4.0 b5.0;a1.0 a2.0 a4.0 b5.0");
    FAILS("DELETE FROM days WHERE host = 'a'", "whose rows have expired");
    FAILS("UPDATE days SET usage_sum = 0 WHERE is_final", "follows table cpu");
    ROWS_ARE("BEGIN; DELETE FROM hours WHERE is_final; SELECT changes(); ROLLBACK", "3");
    RUN("DELETE FROM cpu WHERE host = 'a'");
    if (_i & 4) RUN("VACUUM");
    ROWS_ARE(ROLLUPS, "a7.0 a3.0 b5.0;a1.0 a2.0 b5.0");
    RUN("DELETE FROM days WHERE host = 'a'");
    if (_i & 4) RUN("VACUUM");
    ROWS_ARE(ROLLUPS, "b5.0;a1.0 a2.0 b5.0");
    RUN("DELETE FROM hours WHERE host = 'a'");
    ROWS_ARE(ROLLUPS "; PRAGMA integrity_check", "b5.0;b5.0;ok");
    ROWS_ARE("VACUUM;" ROLLUPS "; PRAGMA integrity_check; SELECT series FROM series_stat('cpu')",
             "b5.0;b5.0;ok;1");
    ROWS_ARE("INSERT INTO cpu VALUES ('2024-01-01 01:00', 'a', 9); VACUUM;" ROLLUPS,
             "a9.0 b5.0;a9.0 b5.0");
}
END_TEST

/* Lone rows take a path of their own: each compaction rewrites the small chunks at the end. */
START_TEST(rows_that_arrive_alone_end_up_compact)
{
    const unsigned count = suite_count(1100, 20000);
    const char *rows;

    RUN(CPU);
    for (unsigned i = 0; i < count; i++) {
        rows = query(sql, "INSERT INTO cpu VALUES (datetime(%u * 10, 'unixepoch'), 'a', %u)%s", i,
                     50 + i / 3 % 2, i % 3 ? "" : "; SELECT 1 WHERE series_compact()");
        if (*rows) ck_abort_msg("%s", rows);
    }
    ROWS_ARE("SELECT chunk_bytes < row_count / 2 + 200, chunks < row_count / 1024 + 8, "
             "pending_chunks < 3 FROM series_stat('cpu')", "1|1|1");
}
END_TEST

START_TEST(added_columns_are_null_in_old_rows)
{
    RUN(CPU "(duplicates = last); CREATE VIRTUAL TABLE r USING series_rollup(cpu, '1h');"
            "INSERT INTO cpu VALUES ('2024-01-01', 'a', 1); VACUUM;"
            "BEGIN; INSERT INTO cpu VALUES ('2024-01-01 00:01', 'a', 2);"
            "ALTER TABLE cpu ADD COLUMN n INTEGER; ALTER TABLE cpu ADD COLUMN dc TEXT;"
            "INSERT INTO cpu VALUES ('2024-01-01', 'a', NULL, 7, NULL),"
            "('2024-01-01', 'a', 3, 8, 'x'); COMMIT; ALTER TABLE cpu RENAME COLUMN usage TO u");
    for (int compacted = 0; compacted < 2; compacted++) {
        ROWS_ARE("SELECT u, n, dc FROM cpu", "1.0|7|NULL;2.0|NULL|NULL;3.0|8|x");
        ROWS_ARE("SELECT dc, u_sum, n_max FROM r", "NULL|3.0|7;x|3.0|8");
        ROWS_ARE("VACUUM; PRAGMA integrity_check", "ok");
    }
}
END_TEST

START_TEST(time_bucket_knows_the_calendar)
{
    ROWS_ARE("SELECT time_bucket(column1, '2024-02-29 13:47:11.5') FROM (VALUES ('15m'), ('1h30m'),"
             "('1 week'), ('1 month'), ('3mo'), ('1y'), (10), ('200ms'))",
             "2024-02-29 13:45:00;2024-02-29 13:30:00;2024-02-26 00:00:00;2024-02-01 00:00:00;"
             "2024-01-01 00:00:00;2024-01-01 00:00:00;2024-02-29 13:47:10;2024-02-29 13:47:11.400");
    ROWS_ARE("SELECT time_bucket('1d', '1969-12-31 05:00', '2000-01-01 06:00'), "
             "time_bucket('1h', -1), time_bucket('1h', NULL), epoch_ns('1970-01-01 00:00:01')",
             "1969-12-30 06:00:00|-3600|NULL|1000000000");
    FAILS("SELECT time_bucket('1M', '2024-01-01')", "needs an interval");
    FAILS("SELECT time_bucket('0s', '2024-01-01')", "needs an interval");
    FAILS("SELECT time_bucket('1h', '2023-02-29')", "needs a timestamp");
    FAILS("SELECT time_bucket('1h', 1700000000000)", "a number is seconds");
    FAILS("SELECT time_bucket('1mo', '2024-01-01', '2024-01-02')", "start of a month");
}
END_TEST

START_TEST(counters_allow_for_resets)
{
    RUN(CPU "; INSERT INTO cpu SELECT datetime(key * 60 + 30, 'unixepoch'), 'a', value "
            "FROM json_each('[100, 160, null, 40, 100]'); CREATE TABLE plain AS "
            "SELECT * FROM cpu ORDER BY usage");
    for (int i = 0; i < 2; i++)
        ck_assert_str_eq(
            query(sql, "SELECT increase(usage, time), round(rate(usage, time), 3), "
                  "increase(usage, time, '5m'), round(rate(usage, time, 0, 6000), 4), "
                  "first(usage, time), last(usage, time) FROM %s", i ? "cpu" : "plain"),
            "160.0|0.667|200.0|0.0344|100.0|100.0");
    ROWS_ARE("SELECT rate(usage, time) FROM cpu WHERE usage = 40", "NULL");
    ROWS_ARE("SELECT last(usage, time) OVER (ORDER BY time) FROM cpu",
             "100.0;160.0;160.0;40.0;100.0");
    FAILS("SELECT rate(usage, time, 60, 600) FROM cpu", "outside its window");
    FAILS("SELECT rate(usage, time) FROM cpu, (VALUES (1), (2))", "a row twice");
    FAILS("SELECT rate('NA', time) FROM plain", "needs a number, got 'NA'");
    FAILS("INSERT INTO plain SELECT time, 'b', usage FROM cpu; SELECT rate(usage, time) FROM plain",
          "column host varies");
    FAILS("SELECT rate(usage, time) FROM (SELECT time, usage FROM plain GROUP BY time, host)",
          "more than one series");
}
END_TEST

#define GROWTH "SELECT increase(usage, time), round(rate(usage, time), 2) FROM "
#define SAMPLES "SELECT time, usage FROM cpu"

START_TEST(counters_of_several_series_are_added)
{
    static const char *const queries[] = {
        GROWTH "cpu",
        GROWTH "cpu WHERE usage > 0",
        GROWTH "cpu JOIN team USING (host) GROUP BY name",
        GROWTH "team FULL JOIN cpu USING (host)",
        GROWTH "samples",
        GROWTH "(SELECT * FROM samples ORDER BY time LIMIT 9)",
        GROWTH "(SELECT DISTINCT * FROM cpu)",
        GROWTH "(SELECT time, max(usage) AS usage FROM cpu GROUP BY host, time)",
        GROWTH "(SELECT time, usage_last AS usage FROM r)",
        GROWTH "(" SAMPLES " WHERE usage < 105 UNION ALL "
               "SELECT * FROM (" SAMPLES " WHERE usage >= 105 LIMIT 9))",
        "WITH w AS MATERIALIZED (" SAMPLES ") " GROWTH "w",
        "WITH w AS (" SAMPLES ") " GROWTH "w WHERE time >= (SELECT min(time) FROM w)",
        ("SELECT DISTINCT increase(usage, time) OVER (), round(rate(usage, time) OVER (), 2) "
         "FROM cpu")};

    /* b follows a, and c overlaps both. */
    RUN(CPU "; CREATE VIRTUAL TABLE r USING series_rollup(cpu, '1m');"
            "CREATE VIEW samples AS " SAMPLES ";"
            "INSERT INTO cpu SELECT datetime(column1, 'unixepoch'), column2, column3 FROM (VALUES "
            "(0, 'a', 100), (60, 'a', 130), (120, 'b', 5000), (180, 'b', 5060), (60, 'c', 7), "
            "(180, 'c', 19), (240, 'd', 900));"
            "CREATE TABLE team AS SELECT DISTINCT host, 'x' AS name FROM cpu");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) ROWS_ARE(queries[i], "102.0|1.6");
    ROWS_ARE("SELECT host, increase(usage, time) FROM cpu GROUP BY ROLLUP(host) ORDER BY 2",
             "d|NULL;c|12.0;a|30.0;b|60.0;NULL|102.0");
    ROWS_ARE("SELECT increase(usage, time, '1h') = (SELECT sum(x) FROM (SELECT "
             "increase(usage, time, '1h') AS x FROM cpu GROUP BY host)) FROM cpu "
             "WHERE host IN ('a', 'b', 'c')", "1");
}
END_TEST

START_TEST(functions_read_text_times_and_decimals)
{
    ROWS_ARE("SELECT first(column1, column2), last(column1, column2) FROM (VALUES "
             "(1, '2024-01-01T09:00'), (2, '2024-01-01 10:00'), (0, '2024-01-01 10:30+02:00'))",
             "0|2");
    RUN("CREATE TABLE p(time TIMESTAMP, price DECIMAL(6, 2)) STRICT;"
        "INSERT INTO p VALUES ('2024-01-01 01:00', 9.5), ('2024-01-01 03:00', 10.5)");
    ROWS_ARE("SELECT last(time, price) FROM p", "2024-01-01 03:00:00");
    ROWS_ARE("SELECT interpolate(sum(price)) FROM p GROUP BY time_bucket_gapfill('1h', time)",
             "9.5;10.0;10.5");
}
END_TEST

#define HOURS "SELECT strftime('%H', time_bucket_gapfill('1h', time)) "

START_TEST(gaps_are_filled_for_each_series)
{
    RUN(CPU "; INSERT INTO cpu VALUES ('2024-01-01 01:10', 'a', 10), ('2024-01-01 04:20', 'a', 40),"
            "('2024-01-01 02:00', 'b', 7)");
    ROWS_ARE(HOURS ", host, avg(usage), locf(avg(usage)), interpolate(avg(usage)) FROM cpu "
                   "GROUP BY time_bucket_gapfill('1h', time), host",
             "01|a|10.0|10.0|10.0;02|a|NULL|10.0|20.0;03|a|NULL|10.0|30.0;04|a|40.0|40.0|40.0;"
             "02|b|7.0|7.0|7.0");
    ROWS_ARE(HOURS ", coalesce(count(*), 0), locf(max(host)) FROM cpu WHERE usage < 9 AND "
                   "time >= '2024-01-01 01:30' AND time < '2024-01-01 04:00' "
                   "GROUP BY time_bucket_gapfill('1h', time) ORDER BY 1 DESC",
             "03|0|b;02|1|b;01|0|NULL");
    ROWS_ARE("SELECT time_bucket_gapfill('1mo', time, '2023-01-01', '2023-03-01') AS m, sum(usage) "
             "FROM cpu WHERE host = 'none' GROUP BY m",
             "2023-01-01 00:00:00|NULL;2023-02-01 00:00:00|NULL");
    ROWS_ARE("SELECT v FROM (SELECT time_bucket_gapfill('1h', time) AS h, locf(sum(usage)) AS v "
             "FROM cpu GROUP BY h) WHERE h >= '2024-01-01 03'", "7.0;40.0");
    ROWS_ARE("SELECT time_bucket_gapfill(10, column1) AS t, count(*) FROM (VALUES (5), (31)) "
             "GROUP BY t", "0|1;10|NULL;20|NULL;30|1");
    FAILS("SELECT locf(usage) FROM cpu", "needs a query that groups by");
    FAILS("SELECT 1 FROM cpu GROUP BY time_bucket_gapfill(host, time)", "must be constants");
}
END_TEST

#define START "'2024-01-01 00:00:00'"
#define STOP "'2024-01-01 06:00:00'"
#define HOUR "time_bucket_gapfill('1h', time)"

START_TEST(the_range_of_gaps_does_not_depend_on_the_plan)
{
    static const char *const tables[] = {"cpu", "plain", "columns", "(SELECT DISTINCT * FROM cpu)"};
    static const char *const ranges[] = {
        "WHERE time >= " START " AND time < " STOP,
        "WHERE time >= '2024-01' AND time::TIMESTAMP <= '2024-01-01 05:00:00'",
        "WHERE time >= DATE '2024-01-01' AND time < TIMESTAMP " START " + INTERVAL 6 HOUR",
        "WHERE time >= (SELECT lo FROM period) AND time < (SELECT hi FROM period)",
        ", period WHERE time >= lo AND time < hi",
        "JOIN (SELECT max(time) AS hi FROM cpu) ON time >= " START " AND "
        "time < datetime(hi, '+100 minutes')",
        "JOIN hosts USING (host) WHERE time >= " START " AND time < " STOP,
        "RIGHT JOIN hosts ON time >= " START " AND time < " STOP};

    RUN(CPU "; INSERT INTO cpu VALUES ('2024-01-01 02:10', 'a', 1), ('2024-01-01 04:20', 'a', 4);"
            "CREATE TABLE plain(time TIMESTAMP, host TEXT, usage REAL);"
            "CREATE TABLE columns(time TIMESTAMP, host TEXT, usage REAL) ENGINE = COLUMN;"
            "INSERT INTO plain SELECT * FROM cpu; INSERT INTO columns SELECT * FROM cpu;"
            "CREATE TABLE hosts AS SELECT 'a' AS host");
    for (size_t t = 0; t < sizeof tables / sizeof *tables; t++)
        for (size_t r = 0; r < sizeof ranges / sizeof *ranges; r++) {
            const char *rows = query(
                sql, "WITH period AS (SELECT " START " AS lo, " STOP " AS hi) SELECT count(*) "
                "FROM %s %s GROUP BY time_bucket_gapfill('1h', time)", tables[t], ranges[r]);

            ck_assert_msg(strcmp(rows, "NULL;NULL;1;NULL;1;NULL") == 0, "%s %s: %s", tables[t],
                          ranges[r], rows);
        }
    ROWS_ARE("SELECT count(*) FROM cpu LEFT JOIN hosts ON time < " STOP
             " GROUP BY time_bucket_gapfill('1h', time)", "1;NULL;1");
    FAILS("CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM plain "
          "GROUP BY time_bucket_gapfill('1h', time)", "it uses gap filling");
    ROWS_ARE("SELECT count(*) FROM plain WHERE time > '0001-01-01' AND time < '9999-12-31' "
             "GROUP BY time_bucket_gapfill('1h', time)", "1;NULL;1");
    ROWS_ARE("PRAGMA loading_dump = ON; BEGIN; CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM "
             "plain GROUP BY time_bucket_gapfill('1y', time); COMMIT; SELECT * FROM v", "2");
}
END_TEST

#define BY_HOUR " GROUP BY " HOUR

START_TEST(gap_filling_refuses_a_range_that_it_cannot_read)
{
    static const char *const hidden[] = {
        "cpu WHERE date(time) = '2024-01-01'", "cpu WHERE date(time) IN ('2024-01-01')",
        "cpu WHERE time LIKE '2024-01-01%'", "cpu WHERE NOT time >= " STOP,
        "cpu WHERE time < " STOP " OR host = 'b'", "cpu, hosts WHERE time >= since",
        "cpu JOIN hosts ON date(time) = since",
        "(SELECT * FROM cpu WHERE time < " STOP " UNION ALL SELECT * FROM cpu)",
        "(SELECT time FROM cpu WHERE time < " STOP " GROUP BY time)"};

    RUN(CPU "; INSERT INTO cpu VALUES ('2024-01-01 02:10:00', 'a', 1);"
            "CREATE TABLE hosts(since TEXT); INSERT INTO hosts VALUES ('2024-01-01 02:10:00')");
    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++) {
        ck_assert_msg(strstr(query(sql, "SELECT 1 FROM %s" BY_HOUR, hidden[i]),
                             "cannot take its range"), "%s", hidden[i]);
        ck_assert_str_eq(query(sql, "SELECT 1 FROM %s GROUP BY time_bucket_gapfill('1h', time, "
                               START ", " STOP ")", hidden[i]), "1;1;1;1;1;1");
    }
    ROWS_ARE("SELECT 1 FROM cpu, hosts WHERE time >= since AND time BETWEEN " START " AND " STOP
             BY_HOUR, "1;1;1;1;1;1;1");
    ROWS_ARE("SELECT count(*) FROM cpu, hosts WHERE time = since AND since >= " START BY_HOUR,
             "NULL;NULL;1");
    ROWS_ARE("SELECT count(*) FROM cpu WHERE time IS NOT NULL AND time <> " STOP BY_HOUR, "1");
    FAILS("SELECT 1 FROM cpu GROUP BY strftime('%H', " HOUR ")", "whole term of GROUP BY");
    FAILS("SELECT " HOUR " AS h FROM cpu GROUP BY h, date(h)", "whole term of GROUP BY");
    FAILS("SELECT " HOUR " FROM cpu GROUP BY time_bucket('1h', time)", "whole term of GROUP BY");
    /* The table of a maintained view from an earlier release stays writable. */
    ROWS_ARE("CREATE TABLE p(time TIMESTAMP); PRAGMA loading_dump = ON; BEGIN;"
             "CREATE MATERIALIZED VIEW v AS SELECT date(" HOUR ") AS d, count(*) FROM p "
             "WHERE date(time) > '2000' GROUP BY d; COMMIT; INSERT INTO p VALUES (" START ");"
             "REFRESH MATERIALIZED VIEW v; SELECT * FROM v; PRAGMA integrity_check",
             "2024-01-01|1;ok");
}
END_TEST

START_TEST(counters_of_other_tables_are_not_mixed)
{
    static const char *const tags[][3] = {
        {"TEXT", "'a'", "'b'"}, {"INT", "1", "2"}, {"REAL", "1", "2"}, {"", "x'00'", "NULL"}};
    static const char *const mixed[] = {
        "SELECT increase(n, at) FROM p", "SELECT increase(n, at, '1h') FROM p GROUP BY site",
        "SELECT rate(n, at) OVER () FROM p",
        "SELECT rate(n, at) FROM (SELECT n, at FROM p LIMIT 9)",
        "WITH w AS MATERIALIZED (SELECT n, at FROM p) SELECT rate(n, at) FROM w",
        ("SELECT rate(n, at) FROM (SELECT n, at FROM p WHERE rowid < 3 "
         "UNION ALL SELECT n, at FROM p WHERE rowid >= 3)"),
        "SELECT increase(n, at) FROM p WHERE rowid < 3",
        "SELECT increase(n, at) FROM p GROUP BY rowid < 3",
        "SELECT increase(n, at) FROM p GROUP BY ROLLUP(host)"};
    const char *const *tag = tags[_i / 2];

    ck_assert_str_eq(
        query(sql, "CREATE TABLE p(at TEXT, site TEXT, host %s, n INT, load REAL) %s;"
              "INSERT INTO p VALUES ('2024-01-01 00:01', 'x', %s, 1000, 0.5), "
              "('2024-01-01 00:02', 'x', %s, 5, 1), ('2024-01-01 00:03', 'x', %s, 1010, 1), "
              "('2024-01-01 00:04', 'x', %s, 6, 2.5)", tag[0], _i % 2 ? "ENGINE = COLUMN" : "",
              tag[1], tag[2], tag[1], tag[2]), "");
    for (size_t i = 0; i < sizeof mixed / sizeof *mixed; i++)
        FAILS(mixed[i], "column host varies within a group");
    ROWS_ARE("SELECT increase(n, at) FROM p GROUP BY host ORDER BY 1", "1.0;10.0");
    ROWS_ARE("SELECT increase(n, at) FROM (SELECT n, at FROM p WHERE rowid = 1 "
             "UNION ALL SELECT n, at FROM p WHERE rowid = 3)", "10.0");
    ROWS_ARE("SELECT increase(n, at) FROM (SELECT DISTINCT at, n FROM p)", "1016.0");
}
END_TEST

START_TEST(keys_times_and_measurements_are_no_tags)
{
    RUN(CPU "; CREATE TABLE p(key TEXT PRIMARY KEY, at TEXT, seen DATETIME, n INT, errors INT);"
            "INSERT INTO p SELECT 'k' || value, datetime(value, 'unixepoch'), "
            "datetime(value / 9, 'unixepoch'), value * 2, 0 FROM generate_series(1, 100)");
    ROWS_ARE("SELECT increase(n, at) FROM p", "198.0");
    RUN("UPDATE p SET errors = n / 2");
    FAILS("SELECT increase(n, at) FROM p", "column errors varies");
    RUN("UPDATE p SET errors = 3 WHERE errors = 100");
    FAILS("SELECT increase(n, at) FROM p", "column errors varies");
    ROWS_ARE("SELECT increase(n, at), increase(errors, at) FROM p", "198.0|101.0");
    FAILS("SELECT rate(usage, time) FROM (SELECT DISTINCT time, usage FROM cpu)", "hides a tag");
}
END_TEST

START_TEST(the_scan_takes_filters_aggregates_and_limits)
{
    static const char *const cases[][2] = {
        {"* FROM cpu WHERE host = 'a' AND time < '2024'", "(tags, time range)"},
        {"time_bucket('1h', time), avg(usage) FROM cpu GROUP BY 1", "(all series, aggregates)"},
        {"DISTINCT host FROM cpu", "aggregates"},
        {"* FROM cpu ORDER BY time DESC LIMIT 1", "limit"},
        {"avg(usage) FROM cpu WHERE usage > 1", "VECTOR SCAN cpu"},
        {"time, max(usage) FROM cpu", "VECTOR SCAN cpu"}};

    RUN(CPU);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *plan = query(sql, "EXPLAIN QUERY PLAN SELECT %s", cases[i][0]);

        ck_assert_msg(strstr(plan, cases[i][1]), "%s: %s", cases[i][0], plan);
    }
    RUN("CREATE TABLE big(t TIMESTAMP, n INTEGER) ENGINE = SERIES; INSERT INTO big VALUES "
        "('2024-01-01', 9223372036854775807), ('2024-01-02', 1), ('2024-01-03', -2)");
    ROWS_ARE("SELECT sum(n) FROM big", "9223372036854775806");
    FAILS("SELECT sum(n) FROM big WHERE t < '2024-01-03'", "integer overflow");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("series");
    TCase *cases = series_case(suite, "sql");

    tcase_add_test(cases, definitions_are_validated);
    tcase_add_test(cases, times_keep_nanoseconds_and_compare_as_text);
    tcase_add_test(cases, duplicates_follow_the_policy);
    tcase_add_test(cases, only_changes_of_the_same_row_conflict);
    tcase_add_test(cases, rollups_outlive_their_rows);
    tcase_add_loop_test(cases, a_series_can_be_erased_from_its_rollups, 0, 8);
    tcase_add_test(cases, rows_that_arrive_alone_end_up_compact);
    tcase_add_test(cases, added_columns_are_null_in_old_rows);
    tcase_add_test(cases, time_bucket_knows_the_calendar);
    tcase_add_test(cases, counters_allow_for_resets);
    tcase_add_test(cases, counters_of_several_series_are_added);
    tcase_add_test(cases, functions_read_text_times_and_decimals);
    tcase_add_test(cases, the_range_of_gaps_does_not_depend_on_the_plan);
    tcase_add_test(cases, gaps_are_filled_for_each_series);
    tcase_add_test(cases, gap_filling_refuses_a_range_that_it_cannot_read);
    tcase_add_loop_test(cases, counters_of_other_tables_are_not_mixed, 0, 8);
    tcase_add_test(cases, keys_times_and_measurements_are_no_tags);
    tcase_add_test(cases, the_scan_takes_filters_aggregates_and_limits);
    add_api_tests(suite);
    add_codec_tests(suite);
    add_format_tests(suite);
    add_model_tests(suite);
    add_refusal_tests(suite);
    return kv_main(suite);
}
