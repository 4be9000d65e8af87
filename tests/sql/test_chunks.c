/* SPDX-License-Identifier: Apache-2.0 */
/* test_chunks.c: what statements on chunked values read and log, and that no chunk is left over. */
#include <stdio.h>
#include <sdb/function.h>
#include <sdb/hook.h>

#include "engine/pager/superblock.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "tests/sql/sql_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { BODY_BYTES = 50000, FEW_BYTES = 15000, TEXT_BYTES = 600 };

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

/* big(n, c): n times the character c. */
static sdb_status give_repeated(sdb_call *call)
{
    static char text[2 * BODY_BYTES];
    const size_t size = (size_t)sdb_arg_int(call, 0);

    ck_assert_uint_le(size, sizeof text);
    memset(text, *(const char *)sdb_arg_text(call, 1).data, size);
    sdb_give_text(call, text, size);
    return SDB_OK;
}

static sdb_sql *open_connection(void)
{
    sdb_sql *opened;

    OK(sdb_sql_open(db, NULL, &opened));
    OK(sdb_sql_define(opened, &(sdb_function){.size = sizeof(sdb_function), .name = "big",
                                              .args = 2, .flags = SDB_FUNCTION_PURE,
                                              .each = give_repeated}));
    return opened;
}

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(4096);
    db = kv_open(io, &options);
    sql = open_connection();
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void make_mail(const char *kind)
{
    char text[TEXT_BYTES];

    (void)snprintf(text, sizeof text, "CREATE TABLE m(id INTEGER PRIMARY KEY, body TEXT NOT NULL, "
                   "flag INT, file BLOB) %s", kind);
    DO(text);
    DO("INSERT INTO m SELECT value, big(50000, char(96 + value)), 0, zeroblob(20000) "
       "FROM generate_series(1, 3)");
}

static uint64_t count_chunks(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t total = 0;

    while (sdb_keyspace_next(db, name, name) == SDB_OK) {
        uint64_t count = 0;

        if (strstr(name, CHUNK_KEYSPACE_SUFFIX))
            OK(sdb_count(txn, kv_keyspace(db, name), NULL, &count));
        total += count;
    }
    sdb_txn_abort(txn);
    return total;
}

/* The values of m can be read, and the database has no other chunks. */
static void expect_no_orphans(void)
{
    char text[TEXT_BYTES], count[32];

    (void)snprintf(text, sizeof text, "SELECT CAST(total((n + %d) / %d) AS INT) FROM (SELECT "
                   "length(body || '') AS n FROM m UNION ALL SELECT length(hex(file)) / 2 FROM m) "
                   "WHERE n >= %d", CHUNK_BYTES - 1, CHUNK_BYTES, CHUNKED_VALUE_MIN);
    (void)snprintf(count, sizeof count, "%llu", (unsigned long long)count_chunks());
    GIVES(text, count);
    GIVES("PRAGMA integrity_check", "ok");
}

/* Runs statements on a cold cache. Returns the bytes that they read; *out_logged: and logged. */
static uint64_t bytes_read_by(const char *text, const char *expected, uint64_t *out_logged)
{
    sdb_stats before;

    sdb_sql_close(sql);
    db = kv_reopen(io, &options, db);
    sql = open_connection();
    DO("PRAGMA foreign_keys = ON; SELECT 1 FROM m WHERE flag = -1");
    before = kv_stats(db);
    GIVES(text, expected);
    *out_logged = kv_stats(db).log_bytes - before.log_bytes;
    return kv_stats(db).bytes_read - before.bytes_read;
}

#define BODIES "SELECT id, length(body), substr(body, -1), flag, length(file) FROM m"

static const char *const kinds[] = {"", "WITHOUT ROWID", "ENGINE = LSM", "STRICT"};

/* What to prepare, a change that needs no chunk, and its result. */
static const char *const small_changes[][3] = {
    {"", "UPDATE m SET flag = 1 WHERE id = 2", ""},
    {"", "UPDATE m SET flag = 1 WHERE id = 2 RETURNING flag", "1"},
    {"", "UPDATE m SET flag = value - 1 FROM generate_series(2, 2) WHERE id = value", ""},
    {"", "INSERT INTO m VALUES(2, '', 1, 0) ON CONFLICT DO UPDATE SET flag = excluded.flag", ""},
    {"", "MERGE INTO m USING generate_series(2, 2) ON id = value WHEN MATCHED AND flag THEN DELETE "
     "WHEN MATCHED THEN UPDATE SET flag = 1", ""},
    {"", "SAVEPOINT s; UPDATE m SET flag = 5; ROLLBACK TO s; UPDATE m SET flag = id = 2; RELEASE s",
     ""},
    {"CREATE TRIGGER t AFTER UPDATE ON m WHEN new.flag = 7 BEGIN "
     "UPDATE m SET flag = 1 WHERE id = old.id; END", "UPDATE m SET flag = 7 WHERE id = 2", ""},
    {"CREATE MATERIALIZED VIEW v AS SELECT flag, count(*) AS n FROM m GROUP BY flag",
     "UPDATE m SET flag = 1 WHERE id = 2; SELECT n FROM v ORDER BY flag", "2;1"},
    {"CREATE INDEX words ON m USING fulltext(body)", "UPDATE m SET flag = 1 WHERE id = 2", ""}};

START_TEST(a_change_to_another_column_reads_and_logs_no_chunk)
{
    const size_t change = _i < (int)COUNT(kinds) ? 0 : (size_t)_i - COUNT(kinds) + 1;
    uint64_t logged;

    make_mail(change ? "" : kinds[_i]);
    DO(small_changes[change][0]);
    ck_assert_uint_lt(bytes_read_by(small_changes[change][1], small_changes[change][2], &logged),
                      FEW_BYTES);
    ck_assert_uint_lt(logged, FEW_BYTES);
    GIVES(BODIES, "1|50000|a|0|20000;2|50000|b|1|20000;3|50000|c|0|20000");
    expect_no_orphans();
}
END_TEST

START_TEST(a_new_value_logs_only_the_chunks_that_differ)
{
    uint64_t logged;

    make_mail("");
    (void)bytes_read_by("UPDATE m SET body = body || 'z', file = zeroblob(20000)", "", &logged);
    ck_assert_uint_lt(logged, FEW_BYTES);
    (void)bytes_read_by("UPDATE m SET body = 'y' || substr(body, 2) WHERE id = 1", "", &logged);
    ck_assert_uint_gt(logged, CHUNK_BYTES);
    ck_assert_uint_lt(logged, (uint64_t)2 * CHUNK_BYTES);
    GIVES("SELECT replace(body, 'a', '') FROM m WHERE id = 1", "yz");
}
END_TEST

START_TEST(a_query_reads_only_the_values_that_it_uses)
{
    static const struct {
        const char *query, *result;
        uint64_t bytes;
    } queries[] = {
        {"SELECT id, flag FROM m", "1|0;2|1;3|0", 0},
        {"SELECT typeof(body), length(file) FROM m WHERE id = 3", "text|20000", 0},
        {"SELECT flag FROM m WHERE body IS NOT NULL", "0;1;0", 0},
        {"SELECT count(body), count(file) FROM m", "3|3", 0},
        {"SELECT id FROM (SELECT * FROM m ORDER BY flag, id LIMIT 2)", "1;3", 0},
        {"SELECT sum(id) FROM (SELECT * FROM m UNION ALL SELECT * FROM (SELECT * FROM m LIMIT 1))",
         "7", 0},
        {"WITH c AS (SELECT * FROM m) SELECT sum(a.flag) FROM c a JOIN c b USING(id)", "1", 0},
        {"WITH c AS (SELECT * FROM m) SELECT id FROM c WHERE id IN (SELECT id FROM c WHERE body"
         " LIKE '%b')", "2", UINT64_C(3) * BODY_BYTES},
        {"SELECT id FROM (SELECT *, rank() OVER (ORDER BY flag DESC) r FROM m) WHERE r = 1",
         "2", 0},
        {"SELECT id FROM (SELECT *, rank() OVER w r FROM m WINDOW w AS (ORDER BY body DESC))"
         " WHERE r = 1", "3", UINT64_C(3) * BODY_BYTES},
        {"SELECT id FROM (SELECT * FROM m ORDER BY body DESC LIMIT 1)",
         "3", UINT64_C(3) * BODY_BYTES},
        {"SELECT count(DISTINCT body) FROM (SELECT * FROM m UNION ALL SELECT * FROM m LIMIT 9)",
         "3", UINT64_C(6) * BODY_BYTES},
        {"SELECT count(*) FROM (SELECT body FROM m UNION SELECT 1)",
         "4", UINT64_C(3) * BODY_BYTES},
        {"WITH c AS MATERIALIZED (FROM m), d AS MATERIALIZED (FROM c) SELECT sum(id), count(body)"
         " FROM (FROM d) WHERE EXISTS (FROM c WHERE c.id = flag + 1)", "6|3", 0},
        {"WITH c AS MATERIALIZED (FROM m) UPDATE m SET flag = 1 WHERE id IN (SELECT id FROM c"
         " WHERE flag)", "", 0},
        {"WITH c AS MATERIALIZED (FROM m WHERE id = 3) UPDATE m SET flag = 0 WHERE id IN (SELECT id"
         " FROM c) RETURNING (SELECT substr(body, -1) FROM c)", "c", BODY_BYTES + 20000},
        {"SELECT CASE WHEN flag THEN substr(body, -1) END FROM m", "NULL;b;NULL", BODY_BYTES},
        {"SELECT max(CASE id WHEN 1 THEN 0 WHEN 2 THEN 1 ELSE instr(body, 'c') END) FROM m",
         "1", BODY_BYTES},
        {"SELECT iif(typeof(file) = 'blob', '?', file), coalesce(id, body) FROM m",
         "?|1;?|2;?|3", 0},
        {"SELECT iif(abs(-9223372036854775807 - flag), substr(body, -1), 0) FROM m WHERE NOT flag",
         "a;c", UINT64_C(2) * BODY_BYTES},
        {"SELECT iif(flag, substr(lag(body) OVER (ORDER BY id), -1), 0) FROM m",
         "0;a;0", UINT64_C(3) * BODY_BYTES},
        {"SELECT iif(flag = 0, substr(max(body), -1), 0) FROM m WHERE id < 3 GROUP BY flag < 0",
         "0", UINT64_C(2) * BODY_BYTES},
        {"SELECT substr(body, -1) FROM m WHERE flag = 1", "b", BODY_BYTES},
        {"SELECT substr(body, -1) FROM m WHERE hex(file) <> '' AND flag", "b", BODY_BYTES + 60000}};
    uint64_t logged;

    make_mail(kinds[_i]);
    DO("UPDATE m SET flag = 1 WHERE id = 2");
    for (size_t i = 0; i < COUNT(queries); i++)
        ck_assert_uint_lt(bytes_read_by(queries[i].query, queries[i].result, &logged),
                          queries[i].bytes + FEW_BYTES);
}
END_TEST

/* Statements, and then the rows of m. */
static const char *const rewrites[][2] = {
    {"UPDATE m SET id = id + 10 WHERE id < 3; DELETE FROM m WHERE id = 11",
     "3|50000|c|0|20000;12|50000|b|0|20000"},
    {"UPDATE OR REPLACE m SET id = 3 WHERE id = 1; REPLACE INTO m VALUES(2, big(5000, 'x'), 1, 7)",
     "2|5000|x|1|1;3|50000|a|0|20000"},
    {"UPDATE m SET body = 'small', file = body WHERE id = 1; DELETE FROM m WHERE id > 1",
     "1|5|l|0|50000"},
    {"DELETE FROM m; INSERT INTO m VALUES(1, big(4096, 'x'), 0, NULL)", "1|4096|x|0|NULL"},
    {"DELETE FROM m WHERE id > 1; ALTER TABLE m DROP body; ALTER TABLE m RENAME TO n;"
     "ALTER TABLE n ADD body; UPDATE n SET body = big(20000, 'y'); ALTER TABLE n RENAME TO m;"
     "VACUUM", "1|20000|y|0|20000"},
    {"ALTER TABLE m ADD UNIQUE(body); INSERT OR IGNORE INTO m VALUES(4, big(50000, 'b'), 0, 0);"
     "UPDATE m SET flag = 1; DELETE FROM m WHERE body <> big(50000, 'b')", "2|50000|b|1|20000"},
    {"BEGIN; DROP TABLE m; ROLLBACK; CREATE TABLE n AS SELECT * FROM m WHERE id = 3;"
     "DROP TABLE m; ALTER TABLE n RENAME TO m;"
     "BEGIN; CREATE TABLE o AS SELECT * FROM m; ROLLBACK", "3|50000|c|0|20000"}};

START_TEST(chunks_follow_their_rows)
{
    make_mail(kinds[_i / (int)COUNT(rewrites)]);
    DO(rewrites[(size_t)_i % COUNT(rewrites)][0]);
    GIVES(BODIES, rewrites[(size_t)_i % COUNT(rewrites)][1]);
    expect_no_orphans();
}
END_TEST

static void add_body_sizes(void *total, const sdb_row_update *update)
{
    *(size_t *)total += sdb_arg_text(update->old_row, 1).size;
    if (update->new_row) *(size_t *)total += sdb_arg_text(update->new_row, 1).size;
}

START_TEST(everything_that_reads_a_changed_row_sees_whole_values)
{
    size_t total = 0;

    make_mail("");
    GIVES("UPDATE m SET flag = 1 WHERE id = 1 RETURNING length(body)", "50000");
    GIVES("INSERT INTO m VALUES(1, '', 0, 0) ON CONFLICT DO UPDATE SET flag = length(body);"
          "SELECT flag FROM m WHERE id = 1", "50000");
    sdb_sql_before_row(sql, add_body_sizes, &total);
    DO("UPDATE m SET flag = 0 WHERE id = 1");
    sdb_sql_before_row(sql, NULL, NULL);
    ck_assert_uint_eq(total, (size_t)2 * BODY_BYTES);
    DO("CREATE TABLE log(n); CREATE TRIGGER t AFTER UPDATE ON m BEGIN "
       "INSERT INTO log VALUES(length(old.body) + length(new.file)); END");
    GIVES("UPDATE m SET flag = 2 WHERE id = 2; SELECT n FROM log; DROP TRIGGER t", "70000");
    DO("CREATE MATERIALIZED VIEW v AS SELECT flag, sum(length(body)) AS n FROM m GROUP BY flag");
    GIVES("UPDATE m SET flag = 2 WHERE id = 3; SELECT n FROM v ORDER BY flag", "50000;100000");
    DO("CREATE INDEX last ON m(substr(hex(file), -2)); UPDATE m SET flag = 3;"
       "UPDATE m SET body = body || ' needle' WHERE id = 3;"
       "CREATE INDEX w ON m USING fulltext(body);"
       "DROP MATERIALIZED VIEW v; UPDATE m SET id = 9 WHERE id = 3; DELETE FROM m WHERE id = 1");
    GIVES("SELECT id, length(body) FROM m WHERE body MATCH 'needle'", "9|50007");
    expect_no_orphans();
}
END_TEST

START_TEST(the_last_clauses_of_a_write_read_whole_values_of_a_cte)
{
    make_mail("");
    GIVES("CREATE TABLE o(id INTEGER PRIMARY KEY, body);"
          "WITH c AS MATERIALIZED (SELECT * FROM m) INSERT INTO o(id) SELECT id FROM c "
          "RETURNING (SELECT substr(body, -1) FROM c WHERE c.id = o.id)", "a;b;c");
    DO("WITH c AS MATERIALIZED (SELECT * FROM m) INSERT INTO o(id) SELECT id FROM c WHERE true "
       "ON CONFLICT DO UPDATE SET body = (SELECT body FROM c WHERE c.id = excluded.id)");
    GIVES("SELECT length(body) FROM o", "50000;50000;50000");
}
END_TEST

START_TEST(each_action_of_a_merge_gets_the_values_that_it_needs)
{
    make_mail("");
    DO("CREATE INDEX w ON m USING fulltext(body)");
    GIVES("MERGE INTO m USING generate_series(1, 3) ON id = value "
          "WHEN MATCHED AND id = 1 THEN DELETE WHEN MATCHED AND id = 2 THEN UPDATE SET id = 7 "
          "WHEN MATCHED THEN UPDATE SET file = x'' RETURNING id", "1;7;3");
    DO("DROP INDEX w; MERGE INTO m USING (SELECT 7 AS k) ON id = k AND body LIKE '%b' "
       "WHEN MATCHED THEN UPDATE SET flag = length(hex(file))");
    GIVES("MERGE INTO m USING (SELECT 7 AS k) ON id = k WHEN MATCHED THEN UPDATE SET id = 8 "
          "RETURNING length(body)", "50000");
    GIVES(BODIES, "3|50000|c|0|0;8|50000|b|40000|20000");
    expect_no_orphans();
}
END_TEST

START_TEST(typed_temporary_and_attached_tables_keep_their_values)
{
    DO("ATTACH ':memory:' AS other; CREATE TEMP TABLE t(n INT, doc JSON) STRICT;"
       "CREATE TABLE other.o(n, body); INSERT INTO t VALUES(1, json_array(big(9000, 'j')));"
       "INSERT INTO o SELECT * FROM t; UPDATE t SET n = 2; UPDATE o SET n = 3");
    GIVES("SELECT t.n, o.n, length(doc ->> 0), length(body) FROM t, o", "2|3|9000|9004");
}
END_TEST

START_TEST(a_scan_returns_each_row_of_a_mixed_table_once)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t SELECT value, "
       "iif(value % 50 > 40, big(60000, 'v'), 'small') FROM generate_series(1, 120)");
    GIVES("SELECT count(*), sum(id), sum(length(v)) FROM t", "120|7260|1080510");
    GIVES("SELECT count(*), sum(length(v)) FROM t WHERE id % 2 = 0", "60|480260");
}
END_TEST

START_TEST(an_index_scan_holds_few_large_values)
{
    enum { STEPS = 22, AHEAD = 12 };
    sdb_stmt *stmt;
    uint64_t before;

    make_mail("");
    DO("CREATE INDEX by_flag ON m(flag); INSERT INTO m SELECT value, big(50000, 'v'), 1, NULL "
       "FROM generate_series(4, 100)");
    (void)bytes_read_by("SELECT 1", "1", &before);
    OK(sdb_stmt_prepare(sql, "SELECT body FROM m INDEXED BY by_flag WHERE flag = 1", SDB_SQL_WHOLE,
                        &stmt, NULL));
    before = kv_stats(db).bytes_read;
    for (int i = 0; i < STEPS; i++) OK(sdb_stmt_step(stmt));
    ck_assert_uint_lt(kv_stats(db).bytes_read - before, (uint64_t)(STEPS + AHEAD) * BODY_BYTES);
    sdb_stmt_free(stmt);
    GIVES("SELECT count(*), sum(length(body)) FROM m WHERE flag = 1", "97|4850000");
}
END_TEST

static sdb_status delete_first_row(sdb_call *call)
{
    OK(sdb_sql_exec(sql, "DELETE FROM m WHERE id = 1", NULL, NULL));
    sdb_give_int(call, 1);
    return SDB_OK;
}

START_TEST(a_query_survives_the_writes_of_its_connection)
{
    static const char query[] = "SELECT body FROM m WHERE flag = 0";
    sdb_stmt *stmt;

    make_mail("");
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "delete_first",
                                           .each = delete_first_row}));
    GIVES("BEGIN; SELECT length(body) FROM m WHERE delete_first(); ROLLBACK", "NULL;50000;50000");
    DO("BEGIN");
    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    DO("UPDATE m SET body = 'gone' WHERE id = 1; UPDATE m SET body = body || body WHERE id = 3;"
       "DELETE FROM m WHERE id = 2");
    ck_assert_uint_eq(sdb_stmt_text(stmt, 0).size, BODY_BYTES);
    OK(sdb_stmt_step(stmt));
    ck_assert_uint_eq(sdb_stmt_text(stmt, 0).size, (size_t)2 * BODY_BYTES);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(only_writers_of_one_row_conflict)
{
    sdb_sql *other = open_connection();

    DO("CREATE TABLE m(id INTEGER PRIMARY KEY, body, flag, file); INSERT INTO m(id) VALUES(1), (2);"
       "UPDATE m SET flag = 0 WHERE id = 1; BEGIN");
    ck_assert_str_eq(sql_rows(other, "BEGIN; UPDATE m SET body = big(9000, 'b') WHERE id = 2"), "");
    DO("UPDATE m SET body = big(20000, 'a') WHERE id = 1; COMMIT");
    ck_assert_str_eq(sql_rows(other, "COMMIT; BEGIN; DELETE FROM m WHERE id = 2"), "");
    DO("UPDATE m SET body = big(40000, 'b') WHERE id = 2; UPDATE m SET flag = 0 WHERE id = 1");
    ck_assert_ptr_nonnull(strstr(sql_rows(other, "COMMIT"), "SDB_CONFLICT"));
    sdb_sql_close(other);
    GIVES("SELECT length(body) FROM m", "20000;40000");
    expect_no_orphans();
}
END_TEST

START_TEST(small_values_and_rows_that_expire_get_no_chunks)
{
    DO("CREATE TABLE m(body, flag, file); INSERT INTO m VALUES(big(4095, 'a'), 0, zeroblob(4095))");
    ck_assert(!(sdb__pager_superblock(db->pager)->features & FEATURE_SQL_CHUNKS));
    DO("UPDATE m SET body = big(50000, 'a')");
    ck_assert_uint_eq(count_chunks(), chunk_count(BODY_BYTES));
    OK(sdb_keyspace_set_ttl(kv_keyspace(db, "sql/m/1"), 3600000));
    DO("UPDATE m SET flag = 1; INSERT INTO m SELECT * FROM m");
    ck_assert_uint_eq(count_chunks(), 0);
    GIVES("SELECT body = big(50000, 'a') FROM m", "1;1");
}
END_TEST

START_TEST(a_pragma_keeps_whole_values_in_records)
{
    make_mail("");
    GIVES("PRAGMA inline_values; PRAGMA inline_values = 1; PRAGMA inline_values", "0;1");
    DO("UPDATE m SET flag = 1; INSERT INTO m VALUES(4, big(9000, 'd'), 0, NULL)");
    ck_assert_uint_eq(count_chunks(), 0);
    GIVES("SELECT sum(length(body)) FROM m", "159000");
    DO("PRAGMA inline_values = 0; UPDATE m SET flag = flag");
    expect_no_orphans();
}
END_TEST

START_TEST(a_missing_chunk_is_an_error_until_the_value_is_replaced)
{
    static const uint8_t key[] = {0x80, 0, 0, 0, 0, 0, 0, 2, 0, 1, 0, 0, 0, 1};

    make_mail("");
    OK(sdb_del(NULL, kv_keyspace(db, "sql/m/1+chunks"), (sdb_slice){key, sizeof key}));
    BALKS("SELECT length(body) FROM m", "chunk 1 of a large value in row 2 of table \"m\"");
    DO("UPDATE m SET flag = 1; UPDATE m SET body = big(50000, 'b') WHERE id = 2");
    expect_no_orphans();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("chunks");
    TCase *cases = tcase_create("chunks");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_change_to_another_column_reads_and_logs_no_chunk, 0,
                        COUNT(kinds) + COUNT(small_changes) - 1);
    tcase_add_test(cases, a_new_value_logs_only_the_chunks_that_differ);
    tcase_add_loop_test(cases, a_query_reads_only_the_values_that_it_uses, 0, 3);
    tcase_add_loop_test(cases, chunks_follow_their_rows, 0, 3 * COUNT(rewrites));
    tcase_add_test(cases, everything_that_reads_a_changed_row_sees_whole_values);
    tcase_add_test(cases, the_last_clauses_of_a_write_read_whole_values_of_a_cte);
    tcase_add_test(cases, each_action_of_a_merge_gets_the_values_that_it_needs);
    tcase_add_test(cases, typed_temporary_and_attached_tables_keep_their_values);
    tcase_add_test(cases, a_scan_returns_each_row_of_a_mixed_table_once);
    tcase_add_test(cases, an_index_scan_holds_few_large_values);
    tcase_add_test(cases, a_query_survives_the_writes_of_its_connection);
    tcase_add_test(cases, only_writers_of_one_row_conflict);
    tcase_add_test(cases, small_values_and_rows_that_expire_get_no_chunks);
    tcase_add_test(cases, a_pragma_keeps_whole_values_in_records);
    tcase_add_test(cases, a_missing_chunk_is_an_error_until_the_value_is_replaced);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
