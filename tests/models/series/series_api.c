/* SPDX-License-Identifier: Apache-2.0 */
/* series_api.c: sdb/series.h: batches and line protocol. */
#include <math.h>
#include <sdb/series.h>

#include "tests/models/series/series_test.h"

#define MERGING "(time TIMESTAMP, k TEXT, v REAL) ENGINE = SERIES(duplicates = last)"

static sdb_status write_lines(const char *text, unsigned flags, sdb_series_result *result)
{
    sdb_series_options options = SDB_SERIES_OPTIONS_INIT;

    options.flags = flags;
    options.precision_ns = 1000000000;
    options.now_ns = INT64_C(99000000000);
    return sdb_series_write_lines(sql, text, SDB_SQL_WHOLE, &options, result);
}

START_TEST(a_batch_is_one_insert)
{
    int64_t times[] = {2000000000, 1000000000, 1}, counts[] = {7, 8, 9};
    const sdb_slice hosts[] = {TEXT("a"), TEXT("a"), TEXT("b")}, dc = TEXT("x");
    const double values[] = {1.5, NAN, 3};
    const uint8_t nulls[] = {0, 0, 2};
    const sdb_series_column columns[] = {
        {"time", SDB_SERIES_TIMES, times, NULL}, {"host", SDB_SERIES_TAGS, hosts, nulls},
        {"v", SDB_SERIES_REALS, values, NULL},   {"n", SDB_SERIES_INTEGERS, counts, NULL},
        {"dc", SDB_SERIES_ONE_TAG, &dc, NULL},   {"other", SDB_SERIES_REALS, values, NULL}};

    RUN("CREATE TABLE t(time TIMESTAMP, dc TEXT DEFAULT 'd', host TEXT, n INTEGER, v REAL) "
        "ENGINE = SERIES; BEGIN");
    OK(sdb_series_append(sql, "t", columns, 5, 3));
    ROWS_ARE("SELECT changes(); SELECT * FROM t",
             "3;1970-01-01 00:00:00.000000001|x|NULL|9|3.0;1970-01-01 00:00:01|x|a|8|NULL;"
             "1970-01-01 00:00:02|x|a|7|1.5");
    ROWS_ARE("ROLLBACK; SELECT count(*) FROM t", "0");
    OK(sdb_series_append(sql, "t", columns, 3, 1));
    ROWS_ARE("SELECT dc, n FROM t", "d|NULL");
    SAYS(sdb_series_append(sql, "t", columns, 6, 3), SDB_INVALID, "other");
    SAYS(sdb_series_append(sql, "none", columns, 5, 3), SDB_INVALID, "no such table");
    SAYS(sdb_series_append(sql, "t", &(sdb_series_column){0}, 1, 3), SDB_INVALID, "lacks a name");
    times[2] = INT64_MAX;
    SAYS(sdb_series_append(sql, "t", columns, 5, 3), SDB_CONSTRAINT, "row 2");
    ROWS_ARE("SELECT count(*) FROM t", "1");
}
END_TEST

/* The batch is larger than the write buffer, so the failure comes after a flush. */
START_TEST(a_failed_batch_keeps_the_rows_before_it)
{
    enum { COUNT = 2200, TAG_SIZE = 2000 };
    static char text[TAG_SIZE + COUNT];
    static int64_t times[COUNT];
    static sdb_slice tags[COUNT];
    const sdb_series_column columns[] = {{"time", SDB_SERIES_TIMES, times, NULL},
                                         {"tag", SDB_SERIES_TAGS, tags, NULL}};

    memset(text, 'a', sizeof text);
    for (size_t i = 0; i < COUNT; i++) {
        tags[i] = (sdb_slice){text, TAG_SIZE + i % 2000};
        times[i] = (int64_t)i;
    }
    tags[COUNT - 1].size = sizeof text;
    RUN("CREATE TABLE t(time TIMESTAMP, tag TEXT) ENGINE = SERIES;"
        "BEGIN; INSERT INTO t VALUES ('2024-01-01', 'kept')");
    SAYS(sdb_series_append(sql, "t", columns, 2, COUNT), SDB_LIMIT, "4096");
    ROWS_ARE("COMMIT; SELECT tag FROM t", "kept");
}
END_TEST

START_TEST(lines_create_tables_and_columns)
{
    sdb_series_result result = {.size = sizeof result};

    OK(write_lines("# a comment\r\n\n"
                   "cpu,host=a\\ b\\,c\\=d,path=C:\\dir usage=1.5e1,n=-3i,up=T 1\r\n"
                   "my\\ \"disk\" free=18u\n"
                   "CPU,dc=x  n=4,note=\"a, \\\"b\\\"\",usage=2i,up=false  -2",
                   SDB_SERIES_SKIP_STRINGS, &result));
    ck_assert(result.rows == 3 && result.values == 7 && result.tables == 2 &&
              result.skipped_strings == 1);
    ROWS_ARE("SELECT * FROM cpu; SELECT * FROM [my \"disk\"]",
             "1970-01-01 00:00:01|a b,c=d|C:\\dir|15.0|-3|1|NULL;"
             "1969-12-31 23:59:58|NULL|NULL|2.0|4|0|x;1970-01-01 00:01:39|18");
    RUN("ALTER TABLE cpu ADD COLUMN note TEXT");
    OK(write_lines("cpu note=\"a, \\\"b\\\"\"", SDB_SERIES_FIXED_SCHEMA, NULL));
    ROWS_ARE("SELECT max(note) FROM cpu", "a, \"b\"");
    SAYS(write_lines("mem used=1", SDB_SERIES_FIXED_SCHEMA, NULL), SDB_INVALID, "no such table");
    SAYS(write_lines("cpu new=1", SDB_SERIES_FIXED_SCHEMA, NULL), SDB_INVALID, "with no column");
}
END_TEST

START_TEST(a_later_call_keeps_a_value_that_an_alias_wrote)
{
    static const char *const aliased[] = {"M,k=a v=1 0", "m,K=a v=1 0", "m,k=a V=1 0",
                                          "m k=\"a\",v=1 0"};

    RUN(_i % 2 ? "ATTACH ':memory:' AS o; CREATE TABLE o.m" MERGING : "CREATE TABLE m" MERGING);
    RUN("BEGIN");
    OK(write_lines("m V=1 -1", 0, NULL));
    RUN("ROLLBACK");
    OK(write_lines(aliased[_i], 0, NULL));
    SAYS(write_lines("m,k=a v=2 0", 0, NULL), SDB_INVALID, "in another case");
    OK(write_lines("m v=9 -1\nm v=2 -1\nm,k=a v=1 0\nm,k=b v=4 0\nm v=9 86400\nm v=8 86400", 0,
                   NULL));
    ROWS_ARE("VACUUM; ALTER TABLE m RENAME TO n; SELECT sum(v) FROM n; PRAGMA integrity_check",
             "15.0;ok");
    SAYS(write_lines("n v=3 -1\nn,k=a v=2 0", 0, NULL), SDB_INVALID, "line 2: a value in n");
    RUN("DELETE FROM n");
    OK(write_lines("n,k=a v=2 0\nn,k=a v=3 0", 0, NULL));
    ROWS_ARE("SELECT v FROM n", "3.0");
}
END_TEST

START_TEST(one_spelling_replaces_its_own_values)
{
    static const char *const lines[][2] = {
        {"CPU,k=a v=2 0\nCPU,k=a v=3,w=1 0", "CPU,k=a v=4 0"},
        {"cpu,k=a V=2 0\ncpu,k=a w=2 0", "cpu,k=a V=4,w=1 0"},
        {"cpu k=\"a\",v=2 0\ncpu w=0 86400", "cpu k=\"a\",v=4,w=1 0"}};

    RUN("CREATE TABLE cpu" MERGING "; INSERT INTO cpu VALUES ('1970-01-01', 'a', 1)");
    for (int i = 0; i < 4; i++) OK(write_lines(lines[_i][i / 2], 0, NULL));
    RUN("VACUUM");
    SAYS(write_lines("Cpu,K=a v=9 0", 0, NULL), SDB_INVALID, "would be lost");
    SAYS(write_lines("cpu,k=a v=9 0", 0, NULL), SDB_INVALID, "would be lost");
    ROWS_ARE("SELECT sum(v), sum(w) FROM cpu; PRAGMA integrity_check", "4.0|1.0;ok");
}
END_TEST

static sdb_status write_to(sdb_sql *connection, const char *text)
{
    return sdb_series_write_lines(connection, text, SDB_SQL_WHOLE, NULL, NULL);
}

/* Each transaction makes two calls. */
static const struct {
    const char *earlier, *calls[2][2];
    bool conflicts;
} races[] = {
    {"", {{"", "m,k=a v=1 0"}, {"", "m,k=a V=2 0"}}, true},
    {"", {{"", "m,K=a v=1 0"}, {"", "m k=\"a\",v=2 0"}}, true},
    {"m,k=b v=0 0", {{"", "m,k=a v=1 0"}, {"", "M,k=a v=2 0"}}, true},
    {"m,k=b V=0 0", {{"", "m,k=a v=1 0"}, {"", "m,k=a V=2 0"}}, true},
    {"m v=0 0", {{"", "m v=1 1"}, {"", "m V=2 1"}}, true},
    {"m,k=b v=0 0", {{"", "m,k=a v=1 0"}, {"m,k=c V=0 0", "m,k=a V=2 0"}}, true},
    {"m,k=b v=0 0\nm V=0 -1", {{"", "m,k=a v=1 0"}, {"", "m,k=a V=2 0"}}, true},
    {"m,k=b v=0 0\nm V=0 0", {{"", "m,k=a v=1 0"}, {"", "m,k=a V=2 0"}}, true},
    {"", {{"", "m,k=a v=1 0"}, {"", "m,k=a v=2 0"}}, false},
    {"", {{"", "M,k=a V=1 0"}, {"", "M,k=a V=2 0"}}, false},
    {"", {{"", "m k=\"a\",v=1 0"}, {"", "m k=\"a\",v=2 0"}}, false},
    {"M,k=a V=0 -1", {{"", "M,k=a V=1 0"}, {"", "M,k=a V=2 0"}}, false},
    {"m,k=b v=0 0\nm V=0 -1", {{"", "m,k=a v=1 0"}, {"", "m,k=a v=2 0"}}, false},
    {"m,k=b v=0 0\nm V=0 0", {{"m v=0 1", "m,k=a v=1 0"}, {"m V=0 2", "m,k=a V=2 1"}}, false},
};

START_TEST(concurrent_writers_conflict_only_over_spellings)
{
    const int race = _i / 2, first = _i % 2, second = 1 - first;
    sdb_sql *writers[2];

    RUN("CREATE TABLE m" MERGING);
    OK(write_to(sql, races[race].earlier));
    for (int i = 0; i < 2; i++) {
        OK(sdb_sql_open(db, NULL, &writers[i]));
        OK(sdb_sql_exec(writers[i], "BEGIN", NULL, NULL));
        for (int call = 0; call < 2; call++) OK(write_to(writers[i], races[race].calls[i][call]));
    }
    OK(sdb_sql_exec(writers[first], "COMMIT; SELECT series_compact()", NULL, NULL));
    ck_assert_int_eq(sdb_sql_exec(writers[second], "COMMIT", NULL, NULL),
                     races[race].conflicts ? SDB_CONFLICT : SDB_OK);
    for (int i = 0; i < 2; i++) sdb_sql_close(writers[i]);
    if (races[race].conflicts) {
        SAYS(write_to(sql, races[race].calls[second][1]), SDB_INVALID, "would be lost");
        ROWS_ARE("SELECT sum(v) FROM m", first ? "2.0" : "1.0");
    }
    ROWS_ARE("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_bad_line_undoes_all)
{
    static const char *const cases[][2] = {
        {"m", "expected field=value"},       {"m,t v=1", "expected tag=value"},
        {"m,t= v=1", "a tag has no value"},  {",t=a v=1", "expected a measurement"},
        {"m v=", "has no value"},            {"m v=1,", "expected field=value"},
        {"m v=nan", "not a finite number"},  {"m v=1e999", "not a finite number"},
        {"m v=0x10", "not a finite number"}, {"m v=9223372036854775808i", "64 signed bits"},
        {"m v=-1u", "malformed"},            {"m v=\"open", "closing quote"},
        {"m v=1 1.5", "integer timestamp"},  {"m v=1 99999999999", "check the precision"},
        {"m v=1,V=2", "already in the line"}, {"m v=true", "does not fit"},
        {"m,v=a x=1", "does not fit"},       {"m time=1", "does not fit"},
        {"m v=\"a\"", "does not fit"},       {"plain v=1", "ENGINE = SERIES"}};

    RUN("CREATE TABLE plain(v)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[100];

        (void)snprintf(text, sizeof text, "m v=1 1\n%s", cases[i][0]);
        if (i % 2) RUN("BEGIN; INSERT INTO plain VALUES (1)");
        SAYS(write_lines(text, 0, NULL), SDB_INVALID, cases[i][1]);
        ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "line 2: "));
        if (i % 2) ROWS_ARE("SELECT v FROM plain; ROLLBACK", "1");
        ck_assert_ptr_null(sdb_sql_txn(sql));
        ROWS_ARE("SELECT name FROM sqlite_schema", "plain");
    }
}
END_TEST

static sdb_status use_everything(sdb_sql *connection)
{
    sdb_status status = sdb_series_write_lines(connection, "m,h=b v=2 2\nm,h=a v=1.5,n=1i 1",
                                               SDB_SQL_WHOLE, NULL, NULL);

    if (status != SDB_OK) return status;
    return sdb_sql_exec(connection,
                        "CREATE VIRTUAL TABLE r USING series_rollup(m, '1h');"
                        "SELECT series_compact(); UPDATE m SET v = 3;"
                        "SELECT *, bucket_state FROM r;"
                        "SELECT locf(rate(v, time)) FROM m WHERE h = 'a' "
                        "GROUP BY time_bucket_gapfill('1h', time)", NULL, NULL);
}

START_TEST(running_out_of_memory_is_an_error)
{
    const long stride = suite_count(23, 1);
    bool has_failed = true;

    for (long allowed = 0; has_failed; allowed += stride) {
        struct kv_ledger ledger = {.left = -1, .once = true};
        const sdb_allocator allocator = kv_ledger_allocator(&ledger);
        sdb_options options = kv_options(4096);
        struct io *io = kv_disk(1);
        sdb_sql *connection;
        sdb_status status;
        sdb_db *own;

        options.allocator = &allocator;
        own = kv_open(io, &options);
        MUST(sdb_sql_open(own, NULL, &connection));
        ledger.left = allowed;
        ledger.asked = 0;
        status = use_everything(connection);
        has_failed = ledger.asked > allowed;
        ledger.left = -1;
        /* A commit that fails after it was logged stops the handle, and recovery finishes it. */
        if (status == SDB_IO && strstr(sdb_errmsg(), "out of memory")) {
            sdb_sql_close(connection);
            (void)!sdb_close(own);
            own = kv_open(io, &options);
            MUST(sdb_sql_open(own, NULL, &connection));
            status = SDB_NOMEM;
        }
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%ld: %s", allowed, sdb_errmsg());
        ck_assert_str_eq(sql_rows(connection, "PRAGMA integrity_check"), "ok");
        sdb_sql_close(connection);
        MUST(sdb_close(own));
        sdb__io_free(io);
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

void add_api_tests(Suite *suite)
{
    TCase *cases = series_case(suite, "api");

    tcase_add_test(cases, a_batch_is_one_insert);
    tcase_add_test(cases, a_failed_batch_keeps_the_rows_before_it);
    tcase_add_test(cases, lines_create_tables_and_columns);
    tcase_add_loop_test(cases, a_later_call_keeps_a_value_that_an_alias_wrote, 0, 4);
    tcase_add_loop_test(cases, one_spelling_replaces_its_own_values, 0, 3);
    tcase_add_loop_test(cases, concurrent_writers_conflict_only_over_spellings, 0,
                        2 * (int)(sizeof races / sizeof *races));
    tcase_add_test(cases, a_bad_line_undoes_all);
    tcase_add_test(cases, running_out_of_memory_is_an_error);
}
