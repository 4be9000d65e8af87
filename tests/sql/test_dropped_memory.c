/* SPDX-License-Identifier: Apache-2.0 */
/* test_dropped_memory.c: what dropped tables and keyspaces leave behind; stale handles. */
#include <sdb/changes.h>
#include <sdb/connection.h>
#include <sdb/kinds.h>
#include <sdb/load.h>
#include <sdb/txn.h>
#include <stdio.h>
#include <stdlib.h>

#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "tests/sql/sql_fixture.h"

enum { WARM_ROUNDS = 80, ROUNDS = 120, HEADER_BYTES = 16 };
enum { TOMBSTONE_BYTES = 100 }; /* with its place in a table */

static _Atomic long heap_bytes;

static void *resize_counted(void *context, void *memory, size_t size)
{
    size_t *header = memory ? (size_t *)(void *)((char *)memory - HEADER_BYTES) : NULL;

    (void)context;
    if (header) heap_bytes -= (long)*header;
    if (!size) {
        free(header);
        return NULL;
    }
    header = realloc(header, size + HEADER_BYTES);
    if (!header) abort();
    *header = size;
    heap_bytes += (long)size;
    return (char *)header + HEADER_BYTES;
}

static const sdb_allocator counted = {resize_counted, NULL};
static struct kv_folder folder;

static void set_up(void)
{
    heap_bytes = 0;
    kv_folder_make(&folder);
}

static void tear_down(void)
{
    kv_folder_remove(&folder);
    ck_assert_int_eq(heap_bytes, 0);
}

static sdb_db *open_db(const char *name, unsigned flags)
{
    const sdb_options options = {.size = sizeof options, .flags = flags | SDB_OPEN_NO_THREADS,
                                 .durability = SDB_DURABILITY_NONE, .allocator = &counted,
                                 .log_limit_bytes = MIB};
    sdb_db *db;

    OK(sdb_open(name ? kv_in(&folder, name) : ":memory:", &options, &db));
    return db;
}

static sdb_sql *connect_to(sdb_db *db)
{
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    return sql;
}

static void repeat(sdb_sql *sql, const char *text, int rounds)
{
    while (rounds--) DO(text);
}

/* The memory that a connection keeps goes up and down with its schema, so it is closed. */
static long heap_after(sdb_db *db, const char *text, int rounds)
{
    sdb_sql *sql = connect_to(db);

    repeat(sql, text, rounds);
    sdb_sql_close(sql);
    OK(sdb_checkpoint(db));
    OK(sdb_checkpoint(db));
    return heap_bytes;
}

/* Commits enough for the log to lose all earlier segments. */
static void advance_log(sdb_db *db)
{
    static const char value[16 * 1024];
    sdb_keyspace *filler = kv_keyspace(db, "filler");

    for (int i = 0; i < 80; i++)
        OK(sdb_put(NULL, filler, kv_slice("k"), (sdb_slice){value, sizeof value}));
    OK(sdb_checkpoint(db));
}

static const char *const rounds_of_sql[] = {
    "CREATE TABLE t(a UNIQUE); CREATE INDEX i ON t(a); INSERT INTO t VALUES(1); DROP TABLE t",
    "BEGIN; CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES(1); ROLLBACK",
    "CREATE TABLE t(a) ENGINE = LSM; INSERT INTO t VALUES(1); DROP TABLE t",
    "CREATE TABLE t(a INT) ENGINE = COLUMN; INSERT INTO t VALUES(1); DROP TABLE t",
    "CREATE TABLE t(a); INSERT INTO t VALUES(zeroblob(20000)); UPDATE t SET a = ~a; DROP TABLE t",
    "CREATE VIRTUAL TABLE t USING fts5(a); INSERT INTO t VALUES('word'); DROP TABLE t",
    "CREATE VIRTUAL TABLE t USING rtree(id, x, y); INSERT INTO t VALUES(1, 2, 3); DROP TABLE t"};

START_TEST(dropped_tables_leave_nothing)
{
    sdb_db *db = open_db(NULL, 0);
    const long before = heap_after(db, rounds_of_sql[_i], WARM_ROUNDS);

    ck_assert_int_lt(heap_after(db, rounds_of_sql[_i], ROUNDS) - before, 8L * ROUNDS);
    ck_assert_uint_le(db->keyspace_count, 4);
    ck_assert_uint_eq(db->retired.handle_count + db->retired.name_count, 0);
    OK(sdb_close(db));
}
END_TEST

START_TEST(copied_tables_leave_nothing)
{
    sdb_db *handles[] = {open_db(NULL, 0), open_db(NULL, 0)};
    sdb_sql *sql = connect_to(handles[0]), *to = connect_to(handles[1]);

    for (int i = 0; i < 3; i++) {
        DO("CREATE TABLE t(a UNIQUE, b); INSERT INTO t VALUES(1, zeroblob(20000));"
           "CREATE VIRTUAL TABLE f USING fts5(a); BEGIN; SELECT a FROM t WHERE a = 0");
        repeat(to, "BEGIN", 1);
        OK(sdb_kinds_copy_tables(sql, NULL, to));
        ck_assert_str_eq(sql_rows(to, "COMMIT; SELECT length(hex(b)) FROM t"), "40000");
        repeat(to, "DROP TABLE t; DROP TABLE f", 1);
        DO("COMMIT; DROP TABLE t; DROP TABLE f");
    }
    sdb_sql_close(sql);
    sdb_sql_close(to);
    for (int i = 0; i < 2; i++) {
        OK(sdb_checkpoint(handles[i]));
        ck_assert_uint_eq(handles[i]->retired.handle_count + handles[i]->retired.waiting, 0);
        OK(sdb_close(handles[i]));
    }
}
END_TEST

/* _i: whether the tables are temporary, beside one that stays */
START_TEST(an_open_connection_keeps_few_dropped_tables)
{
    const char *round = _i ? "CREATE TEMP TABLE t(a UNIQUE); DROP TABLE t" : rounds_of_sql[0];
    sdb_db *db = open_db(NULL, 0), *used = NULL;
    sdb_sql *sql = connect_to(db);

    DO("CREATE TEMP TABLE stays(a)");
    ck_assert_ptr_nonnull(sdb_sql_database(sql, (unsigned)_i, &used));
    for (int i = 0; i < 4; i++) {
        repeat(sql, round, ROUNDS);
        ck_assert_uint_lt(used->keyspace_count, 300);
    }
    ck_assert_uint_gt(used->next_keyspace, 8UL * ROUNDS);
    ck_assert_uint_eq(used->retired.handle_count + used->retired.name_count, 0);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

static void expect_names_in_log(sdb_db *db, uint64_t lsn)
{
    sdb_changes *stream;
    sdb_committed commit;
    int rows = 0;

    OK(sdb_sync(db));
    OK(sdb_changes_open(db, lsn, 0, &stream));
    while (sdb_changes_next(stream, 0, &commit) == SDB_OK)
        for (size_t i = 0; i < commit.count; i++) {
            ck_assert_str_ne(commit.changes[i].keyspace_name, "");
            rows += commit.changes[i].kind == SDB_CHANGE_PUT &&
                    strncmp(commit.changes[i].keyspace_name, "sql/t/", 6) == 0;
        }
    sdb_changes_close(stream);
    ck_assert_int_eq(rows, 5);
}

/* _i: 0 the owner changes and reads; 1 an idle guest reads; 2 a guest changes and reads */
START_TEST(names_last_as_long_as_the_log)
{
    sdb_db *owner = open_db("db", SDB_OPEN_SHARED), *guest;
    const char *round = rounds_of_sql[0];

    advance_log(owner);
    guest = open_db("db", SDB_OPEN_SHARED);
    sdb_db *writer = _i == 2 ? guest : owner, *reader = _i ? guest : owner;
    const uint64_t lsn = sdb__wal_end(owner->wal);
    sdb_sql *sql = connect_to(writer);

    repeat(sql, round, 5);
    sdb_sql_close(sql);
    OK(sdb__db_tidy(owner));
    ck_assert_uint_ge(owner->retired.name_count, 15);
    (void)kv_keyspace(reader, "filler");
    expect_names_in_log(reader, lsn);
    for (int i = 0; i < 4; i++) { /* 60 keyspaces each time, of which a guest keeps two lots */
        (void)heap_after(writer, round, 20);
        advance_log(owner);
        (void)kv_keyspace(reader, "filler");
        ck_assert_uint_le(owner->retired.name_count, 15); /* those that the stream has returned */
        ck_assert_uint_le(reader->retired.name_count + reader->keyspace_count, 15 + 2 * 60 + 4);
    }
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

static void replace_keyspace(sdb_db *db, int engine, sdb_keyspace **out_provisional)
{
    const sdb_keyspace_options options = {.size = sizeof options, .engine = (sdb_engine)engine};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_keyspace *old;

    if (sdb_txn_keyspace_open(txn, "k", &old) == SDB_OK) OK(sdb_txn_keyspace_drop(txn, old));
    OK(sdb_txn_keyspace_create(txn, "k", &options, out_provisional));
    OK(sdb_put(txn, *out_provisional, kv_slice("key"), kv_slice("value")));
    OK(sdb_txn_commit(txn));
}

static void expect_dropped(sdb_db *db, sdb_keyspace *stale)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_level level = {.size = sizeof level};
    const sdb_slice key = kv_slice("key");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_cursor *cursor;
    sdb_slice value;
    sdb_load *load;
    uint64_t count;
    char room[8];
    size_t size;
    const sdb_status statuses[] = {
        sdb_get(txn, stale, key, &value),         sdb_put(txn, stale, key, key),
        sdb_cursor_open(txn, stale, NULL, &cursor), sdb_txn_keyspace_drop(txn, stale),
        sdb_put(NULL, stale, key, key),           sdb_get_copy(stale, key, room, 8, &size),
        sdb_count_approx(stale, NULL, &count),    sdb_keyspace_stat(stale, &stats),
        sdb_keyspace_settings(stale, &options),   sdb_keyspace_level(stale, 0, &level),
        sdb_compact(stale, 0, NULL, NULL),        sdb_keyspace_set_ttl(stale, 1000),
        sdb_load_begin(stale, &load),             sdb_keyspace_set_engine(stale, SDB_ENGINE_LSM),
        sdb_keyspace_drop(stale)};

    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++)
        ck_assert_msg(statuses[i] == SDB_NOTFOUND, "call %zu: %s", i, sdb_status_name(statuses[i]));
    sdb_txn_abort(txn);
    ck_assert_str_eq(sdb_keyspace_name(stale), "k");
}

/* _i: the engine */
START_TEST(a_stale_handle_costs_little_and_reports_the_drop)
{
    sdb_db *db = open_db(NULL, 0);
    sdb_keyspace *first_provisional, *provisional;

    replace_keyspace(db, _i, &first_provisional);
    sdb_keyspace *first = kv_keyspace(db, "k");
    const char *name = sdb_keyspace_name(first);
    sdb_txn *batch = kv_begin(db, SDB_TXN_BATCH);

    OK(sdb_put(batch, first, kv_slice("key"), kv_slice("late")));
    for (int i = 0; i < WARM_ROUNDS; i++) replace_keyspace(db, _i, &provisional);
    const long before = heap_bytes;

    for (int i = 0; i < ROUNDS; i++) replace_keyspace(db, _i, &provisional);
    ck_assert_int_lt(heap_bytes - before, 2L * ROUNDS * TOMBSTONE_BYTES);
    ck_assert_uint_le(db->keyspace_count, 6);
    ck_assert(keyspace_is_tombstone(first));
    ck_assert_int_ne(sdb_txn_commit(batch), SDB_OK);
    expect_dropped(db, first);
    expect_dropped(db, first_provisional);
    ck_assert_str_eq(name, "k");
    kv_expect(kv_keyspace(db, "k"), "key", "value");
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_table_outlasts_its_drop_for_those_who_use_it)
{
    sdb_db *db = open_db("db", 0);
    sdb_sql *sql = connect_to(db), *reader = connect_to(db), *idle = connect_to(db);
    sdb_keyspace *opened;
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a); INSERT INTO t VALUES(7); CREATE TABLE u(a); CREATE TABLE v(a)");
    OK(sdb_keyspace_open(db, "sql/v/3", SDB_KEYSPACE_MUST_EXIST, &opened));
    OK(sdb_stmt_prepare(idle, "SELECT * FROM u", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_str_eq(sql_rows(reader, "BEGIN; SELECT a FROM t"), "7");
    DO("DROP TABLE t; DROP TABLE u; DROP TABLE v");
    OK(sdb_checkpoint(db));
    ck_assert_str_eq(sql_rows(reader, "SELECT a FROM t; COMMIT"), "7");
    sdb_sql_close(reader);
    sdb_sql_close(sql);
    OK(sdb_checkpoint(db));
    ck_assert_uint_eq(db->retired.waiting, 3); /* for the idle connection's schema */
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    sdb_sql_close(idle);
    OK(sdb_checkpoint(db));
    ck_assert_uint_eq(db->retired.waiting, 0);
    ck_assert_int_eq(sdb_put(NULL, opened, kv_slice("k"), kv_slice("v")), SDB_NOTFOUND);
    ck_assert_str_eq(sdb_keyspace_name(opened), "sql/v/3");
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_statement_outlasts_the_database_that_was_detached)
{
    sdb_db *db = open_db(NULL, 0);
    sdb_sql *sql = connect_to(db);
    sdb_stmt *stmt;

    DO("ATTACH ':memory:' AS o; CREATE TABLE o.t(a); CREATE VIRTUAL TABLE o.f USING fts5(a)");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t, f", SDB_SQL_WHOLE, &stmt, NULL));
    DO("DETACH o");
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_statement_outlasts_the_database_that_was_replaced)
{
    sdb_db *first = open_db(NULL, 0), *second = open_db(NULL, 0);
    sdb_sql *sql = connect_to(first);
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a); PRAGMA cache_size = 1000");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_sql_replace(sql, "main", second));
    ck_assert_uint_eq(first->cache_requests.sizes.count, 0);
    ck_assert_uint_eq(second->cache_requests.sizes.count, 1);
    ck_assert_uint_eq(first->keyspaces[first->keyspace_count - 1]->holds & ~KEYSPACE_BORROWED, 0);
    OK(sdb_close(first));
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    OK(sdb_close(second));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("dropped memory");
    TCase *cases = tcase_create("dropped memory");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_loop_test(cases, dropped_tables_leave_nothing, 0,
                        sizeof rounds_of_sql / sizeof *rounds_of_sql);
    tcase_add_test(cases, copied_tables_leave_nothing);
    tcase_add_loop_test(cases, an_open_connection_keeps_few_dropped_tables, 0, 2);
    tcase_add_loop_test(cases, names_last_as_long_as_the_log, 0, 3);
    tcase_add_loop_test(cases, a_stale_handle_costs_little_and_reports_the_drop, SDB_ENGINE_BTREE,
                        SDB_ENGINE_LSM + 1);
    tcase_add_test(cases, a_table_outlasts_its_drop_for_those_who_use_it);
    tcase_add_test(cases, a_statement_outlasts_the_database_that_was_detached);
    tcase_add_test(cases, a_statement_outlasts_the_database_that_was_replaced);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
