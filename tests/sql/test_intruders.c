/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_intruders.c: what another thread could do in the middle of a call. Another connection does
 * it within the call's first allocation, then within the second one, and so on.
 */
#include <stdlib.h>

#include "index/kv/core/database.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

static sdb_db *db;
static sdb_sql *sql, *other;
static void (*intruder)(void); /* NULL: it has come, or is not to */
static unsigned turn, left;    /* allocations before it comes */

#define RUN(who, text) OK(sdb_sql_exec(who, text, NULL, NULL))

static bool is_free(pthread_mutex_t *lock)
{
    return pthread_mutex_trylock(lock) == 0 && pthread_mutex_unlock(lock) == 0;
}

static void *resize(void *context, void *memory, size_t size)
{
    void (*fn)(void) = intruder;

    (void)context;
    if (!size) {
        free(memory);
        return NULL;
    }
    if (fn && is_free(&db->commit_lock) && is_free(&db->snapshot_lock) &&
        is_free(&db->keyspace_lock) && !left--) {
        intruder = NULL;
        fn();
    }
    return realloc(memory, size);
}

/* A new database, with one connection. */
static void begin_turn(void)
{
    static const sdb_allocator allocator = {resize, NULL};
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_NO_THREADS;
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(a UNIQUE, b); INSERT INTO t VALUES(1, 1)");
}

static void let_in(void (*fn)(void))
{
    left = turn++;
    intruder = fn;
}

/* False: the call has ended before its turn, so all have been tried. */
static bool has_come(void)
{
    const bool has = !intruder;

    intruder = NULL;
    ck_assert(has || turn > 3);
    if (!has) turn = 0;
    return has;
}

static void end_turn(void)
{
    sdb_sql_close(other);
    other = NULL;
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void define_and_stay(void)
{
    OK(sdb_sql_open(db, NULL, &other));
    RUN(other, "BEGIN; CREATE TABLE u(a UNIQUE); INSERT INTO u VALUES(7)");
}

static void define_and_go(void)
{
    define_and_stay();
    RUN(other, "COMMIT");
    sdb_sql_close(other);
    other = NULL;
}

START_TEST(the_first_connection_leaves_what_the_second_one_makes)
{
    for (bool more = true; more; end_turn()) {
        begin_turn();
        sdb_sql_close(sql);
        let_in(_i ? define_and_stay : define_and_go);
        OK(sdb_sql_open(db, NULL, &sql));
        more = has_come();
        if (other) RUN(other, "COMMIT");
        if (more) GIVES("SELECT * FROM u", "7");
    }
}
END_TEST

static void define_in_vain(void)
{
    define_and_stay();
    RUN(other, "ROLLBACK");
}

START_TEST(a_new_table_is_not_the_one_that_another_has_rolled_back)
{
    for (bool more = true; more; end_turn()) {
        begin_turn();
        DO("BEGIN");
        let_in(define_in_vain);
        RUN(sql, "CREATE TABLE u(a UNIQUE)");
        more = has_come();
        GIVES("INSERT INTO u VALUES(1); COMMIT; SELECT * FROM u", "1");
    }
}
END_TEST

/* `other` is left with a snapshot that has the table, whose schema it has not read yet. */
static void define_and_drop(void)
{
    sdb_stmt *begin;
    sdb_sql *third;

    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_open(db, NULL, &third));
    OK(sdb_stmt_prepare(other, "BEGIN", SDB_SQL_WHOLE, &begin, NULL));
    RUN(third, "CREATE TABLE u AS SELECT 7");
    ck_assert_int_eq(sdb_stmt_step(begin), SDB_END);
    sdb_stmt_free(begin);
    RUN(third, "DROP TABLE u");
    sdb_sql_close(third);
}

START_TEST(a_snapshot_has_its_own_of_two_tables_that_were_made_at_once)
{
    for (bool more = true; more; end_turn()) {
        begin_turn();
        DO("BEGIN");
        let_in(define_and_drop);
        RUN(sql, "CREATE TABLE u(a)");
        more = has_come();
        DO("ROLLBACK");
        if (more) ck_assert_str_eq(sql_rows(other, "SELECT * FROM u"), "7");
    }
}
END_TEST

static void make_index(void)
{
    RUN(other, "CREATE INDEX i ON t(b)");
}

static void drop_table(void)
{
    RUN(other, "DROP TABLE t");
}

START_TEST(a_check_goes_by_the_schema_of_its_snapshot)
{
    for (bool more = true; more; end_turn()) {
        begin_turn();
        OK(sdb_sql_open(db, NULL, &other));
        let_in(_i ? drop_table : make_index);
        GIVES("PRAGMA quick_check", "ok");
        more = has_come();
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("intruders");
    TCase *cases = tcase_create("intruders");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, the_first_connection_leaves_what_the_second_one_makes, 0, 2);
    tcase_add_test(cases, a_new_table_is_not_the_one_that_another_has_rolled_back);
    tcase_add_test(cases, a_snapshot_has_its_own_of_two_tables_that_were_made_at_once);
    tcase_add_loop_test(cases, a_check_goes_by_the_schema_of_its_snapshot, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
