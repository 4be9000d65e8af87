/* SPDX-License-Identifier: Apache-2.0 */
/* test_quota.c: the room that changes may take: PRAGMA max_page_count, PRAGMA cache_spill. */
#include <stdlib.h>

#include "index/kv/core/above.h"
#include "tests/sql/sql_fixture.h"

#define ADD(rows, bytes)                                                                           \
    "INSERT INTO t SELECT randomblob(" #bytes ") FROM generate_series(1, " #rows ")"
#define FULL(text) BALKS(text, "SDB_FULL")

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(4096);
    options.txn_memory_bytes = 256 * KIB;
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("CREATE TABLE t(a); PRAGMA max_page_count = 200", "200");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void lose_power(void)
{
    sdb_sql_close(sql);
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
}

static long number(const char *text)
{
    return strtol(sql_rows(sql, text), NULL, 10);
}

/* Runs it until it is refused; returns how often it was not. */
static long fill(const char *text)
{
    long count = 0;

    while (!*sql_rows(sql, text)) ck_assert_int_lt(++count, 2000);
    FULL(text);
    return count;
}

START_TEST(a_database_grows_up_to_it_and_loses_nothing)
{
    const char *add = _i ? ADD(1, 20000) : ADD(1, 700);
    long count = fill(add);

    ck_assert_int_ge(number("PRAGMA page_count"), 195);
    ck_assert_uint_le(sdb__db_content_pages(db, 0), 201);
    OK(sdb_checkpoint(db));
    lose_power();
    ck_assert_int_eq(number("SELECT count(*) FROM t"), count);
    GIVES("PRAGMA max_page_count", "4294967294");
    ck_assert_int_ge(number("PRAGMA max_page_count = 1"), 195);
    FULL(add);
    GIVES("PRAGMA max_page_count = 300; PRAGMA max_page_count = 0", "300;300");
    DO(add);
}
END_TEST

START_TEST(deleting_makes_room)
{
    static const char *const ways[] = {"DELETE FROM t", "DELETE FROM t WHERE rowid > 9",
                                       "DROP TABLE t; CREATE TABLE t(a)", "DELETE FROM t; VACUUM"};
    long count;

    if (_i == 3) DO("DROP TABLE t; CREATE TABLE t(a) ENGINE = LSM");
    count = fill(ADD(5, 700));
    DO(ways[_i]);
    ck_assert_int_gt(fill(ADD(5, 700)), count * 9 / 10);
}
END_TEST

START_TEST(what_is_refused_is_undone_and_the_transaction_goes_on)
{
    DO("BEGIN;" ADD(700, 700));
    FULL(ADD(1000000000, 700));
    FULL("CREATE INDEX i ON t(a)");
    FULL("CREATE TABLE u AS SELECT randomblob(700) FROM generate_series(1, 1000000000)");
    DO(ADD(1, 700) "; COMMIT");
    FULL("CREATE INDEX i ON t(a)");
    FULL("UPDATE t SET a = zeroblob(2000)");
    DO(ADD(1, 700));
    lose_power();
    GIVES("SELECT count(*), max(length(a)) FROM t; SELECT name FROM sqlite_schema", "702|700;t");
}
END_TEST

START_TEST(a_full_database_hinders_no_other_and_no_delete)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(a PRIMARY KEY); INSERT INTO p VALUES (1);"
       "CREATE TABLE c(a REFERENCES p ON DELETE SET NULL); INSERT INTO c VALUES (1);"
       "CREATE TRIGGER r AFTER DELETE ON p BEGIN " ADD(1, 9000) "; END; ATTACH ':memory:' AS o");
    (void)fill(ADD(1, 700));
    DO("BEGIN; DELETE FROM p; CREATE TABLE o.u AS SELECT * FROM t; COMMIT");
    ck_assert_int_gt(number("PRAGMA o.max_page_count = 1"), 50);
    FULL("INSERT INTO u SELECT * FROM t");
    GIVES("SELECT * FROM pragma_max_page_count", "200");
    BALKS("PRAGMA absent.max_page_count = 1", "unknown database absent");
}
END_TEST

START_TEST(without_cache_spill_the_next_transaction_keeps_its_changes)
{
    uint64_t spilled;

    GIVES("PRAGMA max_page_count = 9999", "9999");
    DO("BEGIN; PRAGMA cache_spill = OFF;" ADD(2000, 700) "; COMMIT");
    spilled = kv_stats(db).spilled_bytes;
    ck_assert_uint_gt(spilled, 0);
    DO("BEGIN;" ADD(2000, 700) "; COMMIT;" ADD(2000, 700));
    ck_assert_uint_eq(kv_stats(db).spilled_bytes, spilled);
    DO("PRAGMA cache_spill = ON;" ADD(2000, 700));
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, spilled);
    lose_power();
    GIVES("SELECT count(*) FROM t", "8000");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("quota");
    TCase *cases = tcase_create("quota");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_database_grows_up_to_it_and_loses_nothing, 0, 2);
    tcase_add_loop_test(cases, deleting_makes_room, 0, 4);
    tcase_add_test(cases, what_is_refused_is_undone_and_the_transaction_goes_on);
    tcase_add_test(cases, a_full_database_hinders_no_other_and_no_delete);
    tcase_add_test(cases, without_cache_spill_the_next_transaction_keeps_its_changes);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
