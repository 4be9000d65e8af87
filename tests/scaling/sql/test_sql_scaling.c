/* SPDX-License-Identifier: Apache-2.0 */
/* test_sql_scaling.c: SQL whose cost must grow in proportion to its input. */
#include <stdarg.h>
#include <stdatomic.h>

#include "tests/scaling/sql/sql_scaling.h"

sdb_db *db;
sdb_sql *sql;
static struct io *io;
static atomic_uint_fast64_t calls, bytes;

uint64_t progress_calls(void)
{
    return calls;
}

uint64_t allocated_bytes(void)
{
    return bytes;
}

static int count_call(void *context)
{
    (void)context;
    calls++;
    return 0;
}

static void *count_bytes(void *context, void *memory, size_t size)
{
    (void)context;
    bytes += size;
    if (size) return realloc(memory, size);
    free(memory);
    return NULL;
}

const char *rows_of(const char *format, ...)
{
    char text[2000];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    ck_assert_int_lt(size, sizeof text);
    return sql_rows(sql, text);
}

static void setup(void)
{
    static const sdb_allocator allocator = {count_bytes, NULL};
    sdb_options options = kv_options(4096);

    options.allocator = &allocator;
    options.cache_bytes = 16 << 20;
    io = kv_disk(1);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    sdb_sql_on_progress(sql, count_call, NULL);
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void create_family(void)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY);"
       "CREATE TABLE c(id INTEGER PRIMARY KEY, p INT REFERENCES p DEFERRABLE INITIALLY DEFERRED)");
}

/* Progress calls of the COMMIT after `count` children have waited for their parents. */
static uint64_t commit_cost(unsigned count, const char *repair)
{
    uint64_t before;

    RUN("DELETE FROM c; DELETE FROM p; INSERT INTO p VALUES (0); BEGIN;"
        "INSERT INTO c SELECT value, value FROM generate_series(1, %u); %s", count, repair);
    before = progress_calls();
    DO("COMMIT");
    return progress_calls() - before;
}

START_TEST(deferred_checks_do_not_scan_the_children_for_each_key)
{
    const char *repair = _i ? "UPDATE c SET p = 0" : "INSERT INTO p SELECT p FROM c";

    create_family();
    ck_assert_uint_le(commit_cost(3000, repair), 15 * commit_cost(300, repair));
}
END_TEST

START_TEST(one_orphan_among_many_repaired_keys_fails_the_commit)
{
    create_family();
    DO("PRAGMA foreign_keys = OFF; INSERT INTO c VALUES (0, -1); PRAGMA foreign_keys = ON");
    DO("BEGIN; INSERT INTO c SELECT value, value FROM generate_series(1, 50);"
       "DELETE FROM c WHERE id > 1");
    BALKS("COMMIT", "FOREIGN KEY constraint failed");
    DO("INSERT INTO p VALUES (1); COMMIT"); /* the older orphan is not this transaction's */
}
END_TEST

START_TEST(an_argument_is_taken_from_a_list_of_one)
{
    static const char *const refused[] = {"stop IN (3, 5)", "stop IN (SELECT 5)", "stop IS 5",
                                          "(stop = 3 OR stop = 5)", "stop = 9 AND step IN (1, 2)"};

    GIVES("SELECT count(*) FROM generate_series WHERE start = 1 AND stop IN (5)", "5");
    GIVES("SELECT count(*) FROM json_each('[2, 3]') j, generate_series s "
          "WHERE s.start IN (1) AND s.stop IN (j.value)", "5");
    GIVES("SELECT count(*) FROM generate_series(1, 5) WHERE stop IN (3, 5)", "5");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        ck_assert(strstr(rows_of("SELECT count(*) FROM generate_series(1) WHERE %s", refused[i]),
                         "of generate_series() takes one value"));
}
END_TEST

START_TEST(a_bound_on_its_value_ends_a_series)
{
    GIVES("SELECT count(*) FROM generate_series(1) WHERE value < 5.5", "5");
    GIVES("SELECT count(*) FROM generate_series(1) WHERE value % 2 AND 5 > value", "2");
    GIVES("SELECT count(*) FROM generate_series(-9) WHERE value BETWEEN 3 AND 5", "3");
}
END_TEST

START_TEST(a_large_json_argument_is_not_repeated_for_each_row)
{
    uint64_t cost[2];

    for (unsigned i = 0, count = 200; i < 2; i++, count *= 10) {
        const uint64_t before = allocated_bytes();

        RUN("DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT json_group_array(value) AS j, "
            "count(*) AS n FROM generate_series(1, %u)", count);
        GIVES("SELECT min(same) FROM (SELECT row_number() OVER (ORDER BY value) = value AS same "
              "FROM t, json_each(j))", "1");
        GIVES("SELECT count(e.key) = (SELECT n FROM t) FROM generate_series(0, (SELECT n FROM t)) "
              "s LEFT JOIN json_each((SELECT j FROM t)) e ON e.value = s.value", "1");
        cost[i] = allocated_bytes() - before;
    }
    ck_assert_uint_le(cost[1], 15 * cost[0]);
    GIVES("SELECT DISTINCT length(j), count(*) OVER () FROM t, json_each(j)", "8894|2000");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sql_scaling");
    TCase *cases = tcase_create("sql_scaling");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 300);
    add_frame_tests(cases);
    add_schema_tests(cases);
    tcase_add_loop_test(cases, deferred_checks_do_not_scan_the_children_for_each_key, 0, 2);
    tcase_add_test(cases, one_orphan_among_many_repaired_keys_fails_the_commit);
    tcase_add_test(cases, an_argument_is_taken_from_a_list_of_one);
    tcase_add_test(cases, a_bound_on_its_value_ends_a_series);
    tcase_add_test(cases, a_large_json_argument_is_not_repeated_for_each_row);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
