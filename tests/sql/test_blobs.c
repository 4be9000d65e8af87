/* SPDX-License-Identifier: Apache-2.0 */
/* test_blobs.c: values that are read and written in pieces (sdb/blob.h). */
#include <sdb/blob.h>

#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_db *db;
static sdb_sql *sql;
static sdb_blob *blob; /* t.a of row 1 */

#define OPEN(table, column, row, out)                                                              \
    sdb_blob_open(sql, NULL, table, column, row, SDB_BLOB_WRITE, out)

static void setup(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    atomic_store(&ledger.left, -1);
    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); CREATE TABLE log(n UNIQUE);"
       "INSERT INTO t VALUES(1, 'abcd', 'efgh'), (2, x'3132', NULL)");
    OK(OPEN("t", "a", 1, &blob));
}

static void teardown(void)
{
    OK(sdb_blob_close(blob));
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(atomic_load(&ledger.out), 0);
}

static const char *all_of(sdb_blob *of)
{
    static char text[16];
    sdb_status status = sdb_blob_read(of, 0, memset(text, 0, sizeof text), sdb_blob_size(of));

    return status == SDB_OK ? text : sdb_status_name(status);
}

#define HAS(of, text) ck_assert_str_eq(all_of(of), text)

START_TEST(what_is_written_is_seen)
{
    DO("CREATE TRIGGER told AFTER UPDATE ON t BEGIN INSERT INTO log VALUES(1); END");
    OK(sdb_blob_write(blob, 1, "BC", 2));
    SAYS(sdb_blob_write(blob, 3, "DE", 2), SDB_INVALID, "has 4 bytes");
    SAYS(sdb_blob_write(blob, SIZE_MAX, "DE", 2), SDB_INVALID, "has 4 bytes");
    GIVES("SELECT (SELECT a FROM t), count(*) FROM log", "aBCd|0");
    OK(sdb_blob_write(blob, 3, "D", 1));
    OK(sdb_blob_reopen(blob, 2));
    OK(sdb_blob_write(blob, 0, "0", 1));
    SAYS(sdb_blob_reopen(blob, 3), SDB_NOTFOUND, "no such rowid: 3");
    HAS(blob, "SDB_CANCELLED");
    GIVES("SELECT quote(a) FROM t", "'aBCD';X'3032'");
}
END_TEST

START_TEST(a_lookup_by_key_sees_what_is_written)
{
    DO("BEGIN");
    OK(sdb_blob_write(blob, 0, "A", 1));
    GIVES("SELECT a FROM t WHERE id = 1", "Abcd");
    OK(sdb_blob_write(blob, 1, "B", 1));
    GIVES("INSERT INTO log SELECT a FROM t WHERE id = 1; SELECT n FROM log", "ABcd");
    DO("COMMIT");
}
END_TEST

START_TEST(a_foreign_key_check_sees_what_is_written)
{
    DO("CREATE TABLE p(k PRIMARY KEY); INSERT INTO p VALUES('key'); CREATE TABLE c(k REFERENCES p);"
       "INSERT INTO c VALUES('key'); CREATE TABLE e(k INT REFERENCES p) ENGINE = COLUMN; BEGIN");
    OK(sdb_blob_close(blob));
    OK(OPEN("c", "k", 1, &blob));
    OK(sdb_blob_write(blob, 0, "K", 1));
    GIVES("SELECT * FROM pragma_foreign_key_check", "c|1|p|0");
}
END_TEST

START_TEST(handles_of_one_row_agree)
{
    sdb_blob *twin, *added;

    DO("ALTER TABLE t ADD c DEFAULT 'ij'");
    OK(sdb_blob_write(blob, 0, "A", 1));
    OK(sdb_blob_open(sql, "main", "T", "A", 1, SDB_BLOB_READ, &twin));
    OK(OPEN("t", "c", 1, &added));
    OK(sdb_blob_write(blob, 1, "B", 1));
    OK(sdb_blob_write(added, 1, "J", 1));
    HAS(twin, "ABcd");
    SAYS(sdb_blob_write(twin, 0, "x", 1), SDB_READONLY, "read-only");
    OK(sdb_blob_close(added));
    GIVES("SELECT * FROM t LIMIT 1", "1|ABcd|efgh|iJ");
    OK(sdb_blob_close(twin));
}
END_TEST

START_TEST(it_expires_with_its_row)
{
    static const char *const changes[] = {
        "UPDATE t SET b = b", "UPDATE t SET id = -id", "DELETE FROM t", "DELETE FROM t WHERE id",
        "REPLACE INTO t VALUES(1, 'Abcd', 0)", "DROP TABLE t", "CREATE INDEX i ON t(a)",
        "INSERT INTO t(id) VALUES(1) ON CONFLICT DO UPDATE SET b = 1", "ROLLBACK TO s",
        "ROLLBACK; BEGIN"};

    for (unsigned i = 0; i < sizeof changes / sizeof *changes; i++) {
        OK(sdb_blob_reopen(blob, 1));
        DO("SAVEPOINT s; UPDATE t SET b = 1 WHERE id = 2");
        HAS(blob, "abcd");
        OK(sdb_blob_write(blob, 0, "A", 1));
        DO(changes[i]);
        ck_assert_msg(strcmp(all_of(blob), "SDB_CANCELLED") == 0, "%s", changes[i]);
        DO("ROLLBACK");
    }
}
END_TEST

START_TEST(it_belongs_to_the_transaction_that_wrote_it)
{
    OK(sdb_blob_write(blob, 0, "A", 1));
    DO("BEGIN; ROLLBACK; BEGIN");
    OK(sdb_blob_write(blob, 1, "B", 1));
    BALKS("INSERT INTO log VALUES(1), (1)", "UNIQUE");
    BALKS("INSERT INTO t(id) VALUES(2)", "UNIQUE");
    DO("COMMIT; BEGIN");
    OK(sdb_blob_write(blob, 2, "C", 1));
    BALKS("INSERT OR ROLLBACK INTO log VALUES(1), (1)", "UNIQUE");
    GIVES("SELECT a FROM t LIMIT 1", "ABcd");
}
END_TEST

START_TEST(what_another_has_written_stays)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_blob_write(blob, 0, "A", 1));
    OK(sdb_sql_exec(other, "UPDATE t SET b = 7", NULL, NULL));
    GIVES("SELECT a, b FROM t LIMIT 1", "Abcd|7");
    OK(sdb_blob_write(blob, 1, "B", 1));
    OK(sdb_sql_exec(other, "UPDATE t SET a = 'mine'", NULL, NULL));
    BALKS("SELECT a FROM t", "SDB_CONFLICT");
    SAYS(sdb_blob_reopen(blob, 1), SDB_CANCELLED, "before its writes were stored");
    GIVES("SELECT a FROM t LIMIT 1", "mine");
    sdb_sql_close(other);
}
END_TEST

START_TEST(not_everything_can_be_opened)
{
    static const char *const refused[][3] = {
        {"no", "a", "no such table: main.no"}, {"t", "no", "no such column: \"no\""}, {"t", "id",
            "type integer"},
        {"v", "a", "view"}, {"w", "a", "without rowid"}, {"u", "a", "indexed"},
        {"u", "b", "indexed"}, {"u", "c", "indexed"}, {"u", "d", "foreign key"},
        {"u", "e", "generated"}, {"u", "f", "generated"}};
    sdb_blob *other;

    DO("CREATE VIEW v AS SELECT a FROM t; CREATE TABLE w(a PRIMARY KEY) WITHOUT ROWID;"
       "CREATE TABLE u(a UNIQUE, b, c, d REFERENCES w, e, f AS (e || 1));"
       "CREATE INDEX i ON u(lower(b)) WHERE c; PRAGMA foreign_keys = ON");
    for (unsigned i = 0; i < sizeof refused / sizeof *refused; i++)
        SAYS(OPEN(refused[i][0], refused[i][1], 1, &other), SDB_INVALID, refused[i][2]);
    DO("PRAGMA query_only = ON");
    ck_assert_int_eq(OPEN("t", "a", 1, &other), SDB_READONLY);
    ck_assert_int_eq(sdb_blob_write(blob, 0, "A", 1), SDB_READONLY);
}
END_TEST

START_TEST(each_database_has_its_own)
{
    sdb_blob *other;

    DO("ATTACH ':memory:' AS x; CREATE TABLE x.t AS SELECT 'far' a; CREATE TEMP TABLE t(a)");
    OK(sdb_blob_open(sql, "x", "t", "a", 1, SDB_BLOB_WRITE, &other));
    OK(sdb_blob_write(other, 0, "c", 1));
    GIVES("SELECT a FROM x.t; DETACH x", "car");
    HAS(blob, "abcd");
    HAS(other, "SDB_CANCELLED");
    OK(sdb_blob_close(other));
}
END_TEST

START_TEST(pieces_cost_no_more_than_the_whole)
{
    enum { SIZE = 16000000, PIECE = 500 }; /* each time the whole would be 500 GB */
    char piece[PIECE];

    DO("BEGIN; UPDATE t SET a = zeroblob(16000000) WHERE id = 1");
    OK(sdb_blob_reopen(blob, 1));
    for (size_t at = 0; at < SIZE; at += PIECE) {
        OK(sdb_blob_write(blob, at, memset(piece, (int)(at % 101), PIECE), PIECE));
        DO("REPLACE INTO log VALUES(1); SELECT 1 FROM log WHERE n = 2");
    }
    DO("COMMIT");
    OK(sdb_blob_reopen(blob, 1));
    for (size_t at = 0; at < SIZE; at += PIECE) {
        OK(sdb_blob_read(blob, at, piece, PIECE));
        ck_assert_int_eq(piece[PIECE - 1], (int)(at % 101));
    }
}
END_TEST

START_TEST(memory_may_run_out)
{
    sdb_status status = SDB_NOMEM;

    DO("BEGIN");
    for (long n = 0; status != SDB_OK; n++) {
        sdb_blob *other;

        ck_assert_int_eq(status, SDB_NOMEM);
        atomic_store(&ledger.left, n);
        status = OPEN("t", "b", 1, &other);
        if (status == SDB_OK) {
            OK(sdb_blob_write(other, 0, "E", 1));
            status = sdb_blob_close(other);
        }
        atomic_store(&ledger.left, -1);
        GIVES("SELECT b FROM t LIMIT 1", status == SDB_OK ? "Efgh" : "efgh");
    }
}
END_TEST

/* ---- values in chunks ---- */

enum { LARGE = 40 * CHUNK_BYTES + 7, EDGE = 2 * CHUNK_BYTES - 1 /* two bytes span two chunks */ };

static void make_large(void)
{
    char text[100];

    (void)snprintf(text, sizeof text, "UPDATE t SET a = printf('%%.%dc', '-') WHERE id = 1", LARGE);
    DO(text);
    OK(sdb_blob_reopen(blob, 1));
}

static const char *around_edge(sdb_blob *of)
{
    static char text[5];
    const sdb_status status = sdb_blob_read(of, EDGE - 1, text, 4);

    return status == SDB_OK ? text : sdb_status_name(status);
}

static const char *stored_edge(void)
{
    static char query[100];

    (void)snprintf(query, sizeof query, "SELECT substr(a, %d, 4) FROM t WHERE id = 1", EDGE);
    return query;
}

#define EDGE_HAS(of, text) ck_assert_str_eq(around_edge(of), text)

static uint64_t written_bytes(void)
{
    return sdb__txn_written_bytes(sdb_sql_txn(sql));
}

START_TEST(a_patch_and_a_savepoint_cost_only_the_chunks)
{
    make_large();
    DO("BEGIN");
    OK(sdb_blob_write(blob, EDGE, "ab", 2));
    DO("SAVEPOINT s; SAVEPOINT unused; RELEASE unused");
    ck_assert_uint_lt(written_bytes(), 2 * CHUNK_BYTES + 500);
    OK(sdb_blob_write(blob, EDGE + 1, "c", 1));
    GIVES(stored_edge(), "-ac-");
    ck_assert_uint_lt(written_bytes(), 3 * CHUNK_BYTES + 1000);
    DO("ROLLBACK TO s; COMMIT");
    EDGE_HAS(blob, "SDB_CANCELLED");
    GIVES(stored_edge(), "-ab-");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_stream_is_stored_as_it_goes)
{
    static char piece[CHUNK_BYTES / 4];

    make_large();
    DO("BEGIN");
    memset(piece, 'x', sizeof piece);
    for (size_t at = 1; at + sizeof piece <= LARGE; at += sizeof piece)
        OK(sdb_blob_write(blob, at, piece, sizeof piece));
    ck_assert_uint_gt(written_bytes(), LARGE / 2);
    DO(_i ? "SAVEPOINT s" : "ROLLBACK; BEGIN");
    ck_assert_uint_lt(written_bytes(), LARGE + CHUNK_BYTES);
    DO("COMMIT");
    EDGE_HAS(blob, _i ? "xxxx" : "SDB_CANCELLED");
    GIVES("SELECT replace(substr(a, 1, 9) || substr(a, -9), 'x', '') FROM t LIMIT 1",
          _i ? "-------" : "------------------");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(only_a_change_of_the_same_value_conflicts)
{
    sdb_blob *theirs;
    sdb_sql *other;

    make_large();
    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_blob_write(blob, EDGE, "ab", 2));
    OK(sdb_sql_exec(other, "UPDATE t SET b = zeroblob(50000)", NULL, NULL));
    GIVES(stored_edge(), "-ab-");
    OK(sdb_blob_open(other, NULL, "t", "a", 1, SDB_BLOB_WRITE, &theirs));
    OK(sdb_blob_write(theirs, EDGE, "cd", 2));
    OK(sdb_blob_close(theirs));
    EDGE_HAS(blob, "-ab-");
    OK(sdb_blob_write(blob, LARGE - 1, "z", 1));
    SAYS(sdb_blob_reopen(blob, 1), SDB_CONFLICT, "changed while a blob handle was open");
    GIVES("SELECT substr(a, -1), length(b) FROM t LIMIT 1", "-|50000");
    GIVES(stored_edge(), "-cd-");
    sdb_sql_close(other);
}
END_TEST

/* The value is committed, outdated, new, or patched when the transaction ends. */
START_TEST(a_handle_keeps_its_value_after_the_commit)
{
    static const char *const deletion = "DELETE FROM t";
    sdb_sql *other;

    make_large();
    OK(sdb_sql_open(db, NULL, &other));
    DO("BEGIN");
    OK(sdb_blob_reopen(blob, 1));
    if (_i == 1) OK(sdb_sql_exec(other, deletion, NULL, NULL));
    if (_i == 2) DO("UPDATE t SET a = a || 'more'");
    if (_i == 2) OK(sdb_blob_reopen(blob, 1));
    if (_i == 3) OK(sdb_blob_write(blob, 0, "A", 1));
    DO("COMMIT");
    OK(sdb_sql_exec(other, deletion, NULL, NULL));
    sdb_sql_close(other);
    EDGE_HAS(blob, "----");
    DO("VACUUM");
    EDGE_HAS(blob, "----");
}
END_TEST

START_TEST(handles_of_one_large_row_agree)
{
    sdb_blob *twin, *neighbour;

    DO("UPDATE t SET b = printf('%.100000c', '=')");
    make_large();
    OK(sdb_blob_open(sql, NULL, "t", "a", 1, SDB_BLOB_READ, &twin));
    OK(OPEN("t", "b", 1, &neighbour));
    EDGE_HAS(twin, "----");
    OK(sdb_blob_write(blob, EDGE, "ab", 2));
    OK(sdb_blob_write(neighbour, EDGE, "cd", 2));
    OK(sdb_blob_reopen(blob, 2));
    EDGE_HAS(twin, "-ab-");
    DO("ALTER TABLE t ADD c; ALTER TABLE t DROP c");
    EDGE_HAS(neighbour, "=cd=");
    OK(sdb_blob_close(neighbour));
    OK(sdb_blob_close(twin));
    GIVES("SELECT trim(a, '-'), trim(b, '=') FROM t LIMIT 1", "ab|cd");
}
END_TEST

START_TEST(an_old_large_row_is_converted_by_its_first_write)
{
    static char text[LARGE];
    const struct value row[] = {{.type = VALUE_NULL}, value_text(memset(text, '-', LARGE), LARGE)};
    const sdb_slice key = {"\x80\0\0\0\0\0\0\x01", 8};
    struct buffer record = {0};
    sdb_keyspace *rows;

    OK(sdb_keyspace_open(db, "sql/t/1", SDB_KEYSPACE_MUST_EXIST, &rows));
    OK(sdb__record_put(&allocator, &record, row, 2));
    OK(sdb_put(NULL, rows, key, (sdb_slice){record.data, record.size}));
    sdb__buffer_done(&allocator, &record);
    DO("BEGIN");
    OK(sdb_blob_reopen(blob, 1));
    EDGE_HAS(blob, "----");
    ck_assert_uint_eq(written_bytes(), 0);
    OK(sdb_blob_write(blob, EDGE, "a", 1));
    DO("COMMIT; BEGIN");
    OK(sdb_blob_write(blob, EDGE + 1, "b", 1));
    GIVES(stored_edge(), "-ab-");
    ck_assert_uint_lt(written_bytes(), CHUNK_BYTES + 500);
    GIVES("COMMIT; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_patch_that_runs_out_of_memory_changes_nothing)
{
    static char piece[CHUNK_BYTES + 2];
    sdb_status status = SDB_NOMEM;

    make_large();
    memset(piece, 'x', sizeof piece);
    OK(sdb_blob_reopen(blob, 2));
    DO("BEGIN");
    for (long n = 0; status != SDB_OK; n++) {
        sdb_blob *other;

        ck_assert_int_eq(status, SDB_NOMEM);
        atomic_store(&ledger.left, n);
        status = OPEN("t", "a", 1, &other);
        if (status == SDB_OK) {
            const sdb_status written = sdb_blob_write(other, EDGE, piece, sizeof piece);

            status = sdb_blob_close(other);
            if (written != SDB_OK) status = written;
        }
        atomic_store(&ledger.left, -1);
        GIVES(stored_edge(), status == SDB_OK ? "-xxx" : "----");
    }
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("blobs");
    TCase *cases = tcase_create("blobs");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, what_is_written_is_seen);
    tcase_add_test(cases, a_lookup_by_key_sees_what_is_written);
    tcase_add_test(cases, a_foreign_key_check_sees_what_is_written);
    tcase_add_test(cases, handles_of_one_row_agree);
    tcase_add_test(cases, it_expires_with_its_row);
    tcase_add_test(cases, it_belongs_to_the_transaction_that_wrote_it);
    tcase_add_test(cases, what_another_has_written_stays);
    tcase_add_test(cases, not_everything_can_be_opened);
    tcase_add_test(cases, each_database_has_its_own);
    tcase_add_test(cases, pieces_cost_no_more_than_the_whole);
    tcase_add_test(cases, memory_may_run_out);
    tcase_add_test(cases, a_patch_and_a_savepoint_cost_only_the_chunks);
    tcase_add_loop_test(cases, a_stream_is_stored_as_it_goes, 0, 2);
    tcase_add_test(cases, only_a_change_of_the_same_value_conflicts);
    tcase_add_loop_test(cases, a_handle_keeps_its_value_after_the_commit, 0, 4);
    tcase_add_test(cases, handles_of_one_large_row_agree);
    tcase_add_test(cases, an_old_large_row_is_converted_by_its_first_write);
    tcase_add_test(cases, a_patch_that_runs_out_of_memory_changes_nothing);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
