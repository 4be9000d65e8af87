/* SPDX-License-Identifier: Apache-2.0 */
/* series_refusals.c: a series table stores each row of a statement that succeeds. */
#include <sdb/series.h>

#include "engine/base/clock.h"
#include "tests/models/series/series_test.h"

#define PROBE "CREATE TABLE probe(time TIMESTAMP, site TEXT, unit INT, v REAL) ENGINE = SERIES"
#define DUPLICATE "already has a row with these tags"

START_TEST(a_second_row_is_refused_wherever_the_first_is)
{
    static const char *const between[] = {"", "BEGIN", "VACUUM"};

    RUN(PROBE);
    FAILS("INSERT INTO probe VALUES ('2024-01-01', 'a', 1, 5), ('2024-01-01', 'a', 2, 6)",
          "PRIMARY KEY; to overwrite");
    if (_i == 3) RUN("BEGIN");
    RUN("INSERT INTO probe VALUES ('2024-01-01', 'a', 1, NULL)");
    RUN(between[_i % 3]);
    FAILS("INSERT INTO probe VALUES ('2024-01-01', 'a', NULL, 7)", DUPLICATE);
    FAILS("INSERT INTO probe SELECT * FROM probe", DUPLICATE);
    ROWS_ARE("INSERT OR IGNORE INTO probe VALUES ('2024-01-01', 'a', 3, 3); SELECT changes()", "0");
    ROWS_ARE("SELECT unit, v FROM probe", "1|NULL");
    ROWS_ARE("REPLACE INTO probe VALUES ('2024-01-01', 'a', 4, 4); SELECT unit FROM probe", "4");
    ROWS_ARE("DELETE FROM probe WHERE unit = 4; INSERT INTO probe VALUES ('2024-01-01', 'a', 5, 5);"
             "SELECT unit FROM probe", "5");
}
END_TEST

/* A savepoint flushes, so each row goes into a pending chunk of its own. */
static void append_days(int first, int last)
{
    for (int day = first; day <= last; day++)
        ck_assert_str_eq(query(sql, "INSERT INTO probe(time) VALUES ('2024-01-%02d');"
                                    "SAVEPOINT d; RELEASE d", day), "");
}

#define REFUSES_DAY(day) FAILS("INSERT INTO probe(time) VALUES ('2024-01-" day "')", DUPLICATE)

START_TEST(the_known_end_of_a_series_hides_no_row)
{
    sdb_sql *other;

    RUN(PROBE "; BEGIN");
    append_days(1, 4);
    RUN("COMMIT");
    OK(sdb_sql_open(db, NULL, &other));
    ck_assert_str_eq(query(other, "INSERT INTO probe(time) VALUES ('2024-01-09')"), "");
    sdb_sql_close(other);
    RUN("BEGIN");
    REFUSES_DAY("09");
    append_days(10, 13);
    REFUSES_DAY("13");
    RUN("REPLACE INTO probe(time) VALUES ('2024-01-20'); SAVEPOINT s");
    REFUSES_DAY("20");
    RUN(_i ? "DELETE FROM probe" : "DELETE FROM probe WHERE v IS NULL");
    append_days(1, 4);
    RUN("ROLLBACK TO s");
    REFUSES_DAY("20");
    ROWS_ARE("COMMIT; SELECT count(*) FROM probe", "10");
}
END_TEST

START_TEST(a_row_that_nothing_keeps_is_refused)
{
    const int64_t time = (START_MS - 40 * DAY_MS) * 1000000;
    const sdb_series_column column = {"time", SDB_SERIES_TIMES, &time, NULL};

    RUN(PROBE "(retention = '3d', duplicates = last);"
              "INSERT INTO probe(time) VALUES ('2023-12-29')");
    FAILS("INSERT INTO probe(time) VALUES ('2024-01-01'), ('2023-12-28')", "before 2023-12-29");
    FAILS("REPLACE INTO probe(time) VALUES ('2023-12-28')", "retention");
    FAILS("UPDATE probe SET time = '2023-12-28'", "has expired");
    ROWS_ARE("INSERT OR IGNORE INTO probe(time) VALUES ('2023-12-28'); SELECT changes()", "0");
    RUN("BEGIN; CREATE VIRTUAL TABLE days USING series_rollup(probe, '1d', retention = '10d');"
        "INSERT INTO probe(time) VALUES ('2023-12-22')");
    FAILS("INSERT INTO probe(time) VALUES ('2023-12-21')", "before 2023-12-22");
    SAYS(sdb_series_append(sql, "probe", &column, 1, 1), SDB_CONSTRAINT, "has expired");
    SAYS(sdb_series_write_lines(sql, "probe v=1 5", SDB_SQL_WHOLE, NULL, NULL), SDB_INVALID,
         "line 1: the row at 1970");
    ROWS_ARE("COMMIT; SELECT date(time) FROM days", "2023-12-22;2023-12-29");
}
END_TEST

#define DUMP                                                                                       \
    "BEGIN;" PROBE "(retention = '3d'); INSERT INTO probe(time, v) VALUES ('2020-01-01', 7);"      \
    "CREATE VIRTUAL TABLE days USING series_rollup(probe, '1d'); COMMIT"

START_TEST(rows_that_expire_in_a_dump_reach_its_rollups)
{
    FAILS("PRAGMA foreign_keys = OFF;" DUMP, "run PRAGMA loading_dump = ON");
    RUN("ROLLBACK; PRAGMA loading_dump = ON;" DUMP);
    for (int compacted = 0; compacted < 2; compacted++)
        ROWS_ARE("SELECT count(*) FROM probe; SELECT v_sum, is_final FROM days;"
                 "VACUUM; PRAGMA integrity_check", "0;7.0|1;ok");
    FAILS("DROP TABLE days; PRAGMA loading_dump = ON; BEGIN;"
          "INSERT INTO probe(time) VALUES ('2020-01-02')", "has expired");
}
END_TEST

static sdb_status write_text(const char *lines)
{
    return sdb_series_write_lines(sql, lines, SDB_SQL_WHOLE, NULL, NULL);
}

START_TEST(an_expired_row_with_only_strings_is_refused)
{
    RUN("CREATE TABLE m(time TIMESTAMP, site TEXT, s STRING, b BOOLEAN) "
        "ENGINE = SERIES(retention = '1d'); CREATE VIRTUAL TABLE days USING series_rollup(m, '1d');"
        "INSERT INTO m(time, s) VALUES ('2024-01-01', 'x')");
    FAILS("INSERT INTO m(time, s) VALUES ('2023-12-01', 'x')", "only strings, which no rollup");
    FAILS("UPDATE m SET time = '2023-12-01'", "such rows before 2023-12-31");
    SAYS(write_text("m s=\"x\" 5"), SDB_INVALID, "line 1: the row at 1970");
    OK(write_text("m site=\"a\" 5\nm s=\"x\",b=true 6"));
    RUN("ALTER TABLE m ADD COLUMN v REAL; INSERT INTO m(time, s, v) VALUES ('2023-12-01', 'x', 2)");
    ROWS_ARE("SELECT sum(row_count), sum(b_count), sum(v_sum) FROM days", "4|1|2.0");
}
END_TEST

START_TEST(a_first_line_may_not_repeat_a_name)
{
    SAYS(write_text("m,h=a v=1,v=2 1"), SDB_INVALID,
         "line 1: m.v is a float whose name is already in the line");
    SAYS(write_text("m,h=a H=1i 1"), SDB_INVALID, "m.H is an integer whose name is already");
    SAYS(write_text("m time=1 1"), SDB_INVALID, "m.time is a float with the name of the time");
    ROWS_ARE("SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

START_TEST(lines_may_add_values_to_a_row_but_replace_none)
{
    OK(write_text("m a=1 7\nm s=\"x\" 7\nm a=1 7"));
    if (_i) RUN("VACUUM");
    OK(write_text("m a=1,s=\"x\",b=2i 7"));
    SAYS(write_text("m a=2 7"), SDB_CONSTRAINT, "with another value");
    SAYS(write_text("m s=\"y\" 7"), SDB_CONSTRAINT, "with another value");
    SAYS(write_text("m a=1 8\nm b=1i 8\nm a=2 8"), SDB_CONSTRAINT, "duplicates = last");
    ROWS_ARE("SELECT a, s, b FROM m", "1.0|x|2");
}
END_TEST

/* Each transaction inserts the minutes from `first` to `last`. More than 16 take span locks. */
static const struct {
    int first[2], last[2];
    bool conflicts;
} overlaps[] = {{{5, 5}, {5, 5}, true},           {{5, 6}, {5, 6}, false},
                {{0, 50}, {99, 50}, true},        {{0, 30}, {99, 60}, true},
                {{0, 99}, {99, 199}, true},       {{0, 15000}, {30000, 15020}, true},
                {{0, 100}, {99, 100}, false},     {{0, 20000}, {99, 20099}, false}};

START_TEST(concurrent_inserts_of_one_row_conflict)
{
    const int pair = _i / 2, winner = _i % 2;
    sdb_sql *writers[2];

    RUN(PROBE);
    for (int i = 0; i < 2; i++) {
        OK(sdb_sql_open(db, NULL, &writers[i]));
        ck_assert_str_eq(query(writers[i], "BEGIN; INSERT INTO probe(time, unit) SELECT datetime("
                               "'2024-01-01', value || ' minutes'), %d "
                               "FROM generate_series(%d, %d)",
                               i, overlaps[pair].first[i], overlaps[pair].last[i]), "");
    }
    OK(sdb_sql_exec(writers[winner], "COMMIT; SELECT series_compact()", NULL, NULL));
    ck_assert_int_eq(sdb_sql_exec(writers[1 - winner], "COMMIT", NULL, NULL),
                     overlaps[pair].conflicts ? SDB_CONFLICT : SDB_OK);
    ROWS_ARE("SELECT count(DISTINCT unit) FROM probe", overlaps[pair].conflicts ? "1" : "2");
    for (int i = 0; i < 2; i++) sdb_sql_close(writers[i]);
}
END_TEST

/* Times ascend, descend or jump, over rows that are buffered, pending, compacted or deleted. */
START_TEST(refusals_match_a_row_table)
{
    static const char *const others[] = {"SAVEPOINT s", "ROLLBACK TO s",
                                         "COMMIT; BEGIN; SAVEPOINT s",
                                         "COMMIT; VACUUM; BEGIN; SAVEPOINT s",
                                         ("DELETE FROM probe WHERE unit % 3 = 0;"
                                          "DELETE FROM plain WHERE unit % 3 = 0")};
    static const unsigned strides[] = {1, 7, 39999, 39991, 17011};
    uint64_t random = suite_seed("series_refusals", 1);

    RUN(PROBE "; CREATE TABLE plain(time TIMESTAMP, site TEXT, unit INT, v REAL, "
              "PRIMARY KEY(site, time)) STRICT; BEGIN; SAVEPOINT s");
    for (unsigned i = 0, rounds = suite_counts(30, 60, 600); i < rounds; i++) {
        const bool ignores = random_below(&random, 2);
        const unsigned start = (unsigned)random_below(&random, 40000);
        const unsigned stride = strides[random_below(&random, 5)];
        const unsigned count = (unsigned)random_below(&random, ignores ? 3000 : 20);
        bool is_refused[2];

        for (int plain = 0; plain < 2; plain++)
            is_refused[plain] = *query(
                sql, "INSERT %s INTO %s SELECT datetime((%u + value * %u) %% 40000 * 600, "
                "'unixepoch'), value %% 9 = 0, value, %u FROM generate_series(0, %u)",
                ignores ? "OR IGNORE" : "", plain ? "plain" : "probe", start, stride, i, count);
        ck_assert_int_eq(is_refused[0], is_refused[1]);
        if (random_below(&random, 2)) RUN(others[random_below(&random, 5)]);
    }
    ROWS_ARE("SELECT count(*) = (SELECT count(*) FROM probe) FROM plain;"
             "SELECT * FROM plain EXCEPT SELECT * FROM probe", "1");
}
END_TEST

void add_refusal_tests(Suite *suite)
{
    TCase *cases = series_case(suite, "refusals");

    tcase_add_loop_test(cases, a_second_row_is_refused_wherever_the_first_is, 0, 4);
    tcase_add_loop_test(cases, the_known_end_of_a_series_hides_no_row, 0, 2);
    tcase_add_test(cases, a_row_that_nothing_keeps_is_refused);
    tcase_add_test(cases, rows_that_expire_in_a_dump_reach_its_rollups);
    tcase_add_test(cases, an_expired_row_with_only_strings_is_refused);
    tcase_add_test(cases, a_first_line_may_not_repeat_a_name);
    tcase_add_loop_test(cases, lines_may_add_values_to_a_row_but_replace_none, 0, 2);
    tcase_add_loop_test(cases, concurrent_inserts_of_one_row_conflict, 0,
                        2 * (int)(sizeof overlaps / sizeof *overlaps));
    tcase_add_test(cases, refusals_match_a_row_table);
}
