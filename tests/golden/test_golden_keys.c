/* SPDX-License-Identifier: Apache-2.0 */
/* test_golden_keys.c: each form of SQL keys and large rows, and obsolete definitions. */
#include "engine/pager/superblock.h"
#include "tests/golden/golden_collated.h"
#include "tests/golden/golden_content.h"
#include "tests/golden/golden_file.h"
#include "tests/sql/sql_fixture.h"

#define INDEXES "SELECT substr(name, 18) FROM sqlite_schema WHERE type = 'index' ORDER BY 1"
#define OLDER "early_1;early_2;twin_1;twin_2;twin_3"
#define NEWER "early_2;early_3;twin_1;twin_3"

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(0);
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

static void open_golden(const char *name)
{
    static uint8_t bytes[ROOM];

    place(io, KV_PATH, bytes, read_golden(name, bytes));
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

/* Opens it so that it cannot be migrated. */
static void open_unmigrated(const char *name, bool is_readonly)
{
    if (is_readonly) options.flags |= SDB_OPEN_READONLY;
    open_golden(name);
    if (!is_readonly) DO("PRAGMA query_only = ON");
}

static bool is_newer(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_SQL_KEYS;
}

START_TEST(each_form_is_read_and_stays_when_it_is_altered)
{
    open_golden(_i ? "keys2.sdb" : "keys1.sdb");
    GIVES(INDEXES, _i ? NEWER : OLDER);
    DO("ALTER TABLE early DROP d; ALTER TABLE early RENAME b TO e; ALTER TABLE twin ADD f;"
       "ALTER TABLE twin RENAME TO pair; VACUUM");
    lose_power();
    GIVES("SELECT a FROM early WHERE e = 5; SELECT a FROM pair WHERE c = 3", "4;1");
    BALKS("INSERT INTO early VALUES(7, 8, 3)", "early.c");
    BALKS("INSERT INTO pair VALUES(1, 8, 9, 0)", "pair.a");
    GIVES("REPLACE INTO pair VALUES(1, 5, 9, 0); SELECT * FROM pair", "1|5|9|0");
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert_int_eq(is_newer(), _i);
}
END_TEST

START_TEST(the_newer_form_is_never_without_its_feature)
{
    open_golden("sql1.sdb");
    DO("DROP TABLE t; DROP TABLE w; CREATE TABLE same(a UNIQUE, b PRIMARY KEY) WITHOUT ROWID");
    DO("DROP TABLE same; VACUUM");
    ck_assert(!is_newer());
    DO(golden_keys);
    lose_power();
    ck_assert(is_newer());
    GIVES(INDEXES, NEWER);
}
END_TEST

START_TEST(what_is_refused_now_works_where_it_is_stored)
{
    open_golden("keys1.sdb");
    DO("ALTER TABLE word RENAME a TO z; ALTER TABLE word ADD c");
    GIVES("INSERT INTO word(z) VALUES(1); SELECT * FROM word, idle", "8|a|NULL|7");
    BALKS("ATTACH ':memory:' AS other; CREATE TABLE other.t AS SELECT 9 x; SELECT * FROM far",
          "stored SQL cannot name another database");
    GIVES("DROP VIEW far; CREATE TEMP VIEW far AS SELECT x FROM other.t; SELECT * FROM far", "9");
}
END_TEST

START_TEST(old_nocase_keys_are_migrated)
{
    open_golden("nocase1.sdb");
    if (_i == 1) DO("BEGIN; DELETE FROM e; ROLLBACK");
    if (_i == 2) DO("BEGIN; ALTER TABLE w ADD more; COMMIT");
    for (int round = 0; round < 2; round++) {
        GIVES("SELECT count(*) FROM t INDEXED BY by_a GROUP BY a ORDER BY a", "2;1");
        GIVES("SELECT b FROM t INDEXED BY by_a WHERE a > char(97, 0, 109)", "x");
        GIVES("SELECT rowid, is_same FROM t INDEXED BY same WHERE a = b", "1|1");
        GIVES("SELECT v FROM w WHERE n = 1 AND k >= char(97, 0, 99) ORDER BY k", "1;2;3");
        GIVES("SELECT hex(k), length(data) FROM w WHERE v = 1", "61007A|17000");
        lose_power();
    }
    ck_assert(sdb__pager_superblock(db->pager)->features & FEATURE_SQL_TYPES);
}
END_TEST

START_TEST(old_nocase_keys_give_right_results_without_a_migration)
{
    open_unmigrated("nocase1.sdb", _i);
    GIVES("SELECT count(*) FROM t INDEXED BY by_a GROUP BY a ORDER BY a", "2;1");
    GIVES("SELECT hex(max(a)) FROM t", "61006262");
    GIVES("SELECT rowid FROM t WHERE a = b", "1");
    GIVES("SELECT rowid FROM t INDEXED BY same WHERE a = b", "1");
    GIVES("SELECT v FROM w WHERE n = 1 ORDER BY k", "1;2;3");
    GIVES("SELECT count(*) FROM (SELECT DISTINCT k FROM clash ORDER BY k)", "1");
    GIVES("SELECT v FROM clash WHERE k = char(97, 0, 98) ORDER BY v", "1;2");
    GIVES("SELECT b FROM t INDEXED BY by_a WHERE a > char(97, 0, 109)", "x");
    GIVES("SELECT v FROM w WHERE n = 1 AND k >= char(97, 0, 99) ORDER BY k", "1;2;3");
}
END_TEST

START_TEST(nocase_keys_that_became_equal_keep_their_rows)
{
    open_golden("nocase1.sdb");
    GIVES("SELECT b FROM e; SELECT v FROM clash", "b;c;1;2");
    GIVES("SELECT count(*) FROM clash GROUP BY k; SELECT v FROM clash ORDER BY k, -v", "2;2;1");
    BALKS("REINDEX", "index 'joined' has duplicate");
    BALKS("DELETE FROM e WHERE b = 'b'; REINDEX", "table 'clash' has equal primary keys");
    BALKS("INSERT INTO clash VALUES (char(65, 0, 113), 3)", "UNIQUE constraint failed: clash.k");
    DO("INSERT INTO clash VALUES (char(97, 0, 113, 113), 3); DELETE FROM clash WHERE v = 3");
    GIVES("DELETE FROM clash WHERE v = 1; REINDEX; PRAGMA integrity_check", "ok");
    GIVES("SELECT v FROM clash WHERE k >= char(97, 0, 122)", "2");
}
END_TEST

START_TEST(nocase_keys_without_a_nul_are_checked_once)
{
    char *version;

    open_golden("sql1.sdb");
    version = strdup(sql_rows(sql, "DELETE FROM t WHERE 0; PRAGMA schema_version"));
    lose_power();
    GIVES("DELETE FROM t WHERE 0; PRAGMA schema_version", version);
    free(version);
}
END_TEST

#define TEN "'2024-05-01 10:00:00"

static bool has_time_keys(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_SQL_TIME_KEYS;
}

static void expect_times_are_found(void)
{
    GIVES("SELECT * FROM meter WHERE at = " TEN "'", "2024-05-01 10:00:00.000|1");
    GIVES("SELECT kwh FROM meter WHERE at > " TEN ".0'", "2");
    GIVES("SELECT n FROM twice WHERE at = " TEN ".0' ORDER BY at, n DESC", "2;1");
    GIVES("SELECT v FROM w WHERE at = " TEN "' ORDER BY at DESC, id", "a;b;c");
    GIVES("SELECT at FROM w WHERE v = 'a'", "2024-05-01 10:00:00.00");
    GIVES("SELECT id FROM clash WHERE id IN (1, 2) AND at = " TEN "'", "1;2;2");
    GIVES("SELECT count(*) FROM (SELECT DISTINCT id, at FROM clash ORDER BY id, at)", "2");
    GIVES("SELECT count(*) FROM child INDEXED BY latest WHERE coalesce(done, at) = " TEN "'", "1");
    DO("PRAGMA foreign_key_check");
}

START_TEST(old_timestamp_keys_give_right_results_without_a_migration)
{
    open_unmigrated("times1.sdb", _i);
    expect_times_are_found();
    ck_assert(!has_time_keys());
}
END_TEST

START_TEST(old_timestamp_keys_are_migrated)
{
    open_golden("times1.sdb");
    if (_i) { /* the migration joins a transaction, and is rolled back with it */
        DO("PRAGMA query_only = ON; BEGIN; PRAGMA query_only = OFF");
        DO("DELETE FROM w WHERE at = " TEN "'; ALTER TABLE meter RENAME TO m; ROLLBACK");
    }
    for (int round = 0; round < 2; round++) {
        expect_times_are_found();
        BALKS("INSERT INTO meter VALUES (" TEN "', 3)", "UNIQUE constraint failed: meter.at");
        BALKS("INSERT INTO w VALUES (" TEN "', 1, 'd')", "UNIQUE constraint failed: w.at");
        BALKS("INSERT INTO child VALUES (NULL, " TEN "')", "UNIQUE constraint failed");
        GIVES("PRAGMA integrity_check(meter); PRAGMA integrity_check(w)", "ok;ok");
        ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN FROM w WHERE at = ?"), "SEARCH"));
        ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN FROM meter WHERE at = ?"), "SEARCH"));
        DO("ALTER TABLE w RENAME TO x; ALTER TABLE x RENAME TO w; VACUUM");
        lose_power();
    }
    ck_assert(has_time_keys());
}
END_TEST

START_TEST(timestamp_keys_that_became_equal_keep_their_rows_and_are_named)
{
    open_golden("times1.sdb");
    ck_assert(strstr(sql_rows(sql, "PRAGMA integrity_check"),
                     "rows (rowid 1) and (rowid 2) of table twice have equal keys"));
    ck_assert(strstr(sql_rows(sql, "PRAGMA integrity_check"),
                     "clash has equal primary keys (2, " TEN ".0') and (2, " TEN ".00')"));
    BALKS("REINDEX", "has duplicate keys");
    BALKS("INSERT INTO twice VALUES (" TEN ".0', 3)", "UNIQUE constraint failed: twice.at");
    BALKS("INSERT INTO clash VALUES (1, " TEN "', NULL)", "UNIQUE constraint failed: clash.id");
    BALKS("INSERT INTO clash VALUES (3, " TEN "', '2024-06-01')", "failed: clash.seen");
    DO("INSERT INTO clash VALUES (3, " TEN ".00', NULL); UPDATE clash SET seen = NULL");
    BALKS("UPDATE clash SET id = 1 WHERE id = 3", "UNIQUE constraint failed: clash.id");
    DO("UPDATE clash SET at = " TEN ".000' WHERE id = 3");
    DO("INSERT INTO clash VALUES (1, " TEN "', NULL) ON CONFLICT DO UPDATE SET id = 4");
    GIVES("SELECT id, substr(at, 20) FROM clash", "2|.0;2|.00;3|.000;4|.0");
    BALKS("DELETE FROM twice WHERE rowid = 1; REINDEX",
          "'clash' has equal primary keys (2, " TEN ".0') and (2, " TEN ".00')");
    DO("DELETE FROM clash WHERE CAST(at AS TEXT) = " TEN ".00'; REINDEX");
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("SELECT id FROM clash WHERE at = " TEN "'; SELECT n FROM twice", "2;3;4;2");
}
END_TEST

static void expect_current_comparisons(void)
{
    GIVES("SELECT id FROM t INDEXED BY changed WHERE nullif(a, b) IS NULL", "1");
    GIVES("SELECT id FROM t INDEXED BY later WHERE greatest(a, b) = " TEN "'", "1");
    GIVES("SELECT id FROM t INDEXED BY same WHERE nullif(a, b) IS NULL", "1");
    GIVES("SELECT id FROM t INDEXED BY as_text WHERE b = trim(s)", "1");
    GIVES("SELECT s FROM other INDEXED BY listed WHERE trim(s) IN (flag, NULL)", "1.0");
    GIVES("SELECT s FROM other INDEXED BY chosen WHERE coalesce(zeroblob(1), p) = x'00'", "1.0");
}

START_TEST(old_comparisons_are_ignored_without_a_migration)
{
    open_unmigrated("times2.sdb", _i);
    expect_current_comparisons();
    GIVES("SELECT is_same FROM g", "1;0");
    GIVES("SELECT rowid FROM g INDEXED BY by_same WHERE is_same = 1", "1");
    ck_assert(!has_time_keys());
}
END_TEST

START_TEST(old_comparisons_are_migrated)
{
    open_golden("times2.sdb");
    if (_i) DO("REINDEX");
    for (int round = 0; round < 2; round++) {
        expect_current_comparisons();
        GIVES("SELECT rowid FROM g INDEXED BY by_same WHERE is_same = 1", "1");
        GIVES("PRAGMA integrity_check", "CHECK constraint failed in g");
        ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN FROM t WHERE nullif(a, b) IS NULL"),
                         "INDEX"));
        lose_power();
        ck_assert(has_time_keys());
    }
    GIVES("DELETE FROM t WHERE id = 1; DELETE FROM g WHERE is_same; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_definition_that_orders_a_decimal_and_a_blob_needs_repair)
{
    open_golden("times2.sdb");
    BALKS("INSERT INTO d VALUES (9.5, x'00')", "define it again");
    GIVES("SELECT is_greater FROM d", "1");
    GIVES("ALTER TABLE d DROP is_greater; INSERT INTO d VALUES (9.5, x'00');"
          "SELECT count(*) FROM d", "2");
}
END_TEST

START_TEST(greatest_and_least_give_one_key_for_one_instant)
{
    open_golden("times0.sdb");
    DO(_i ? "CREATE UNIQUE INDEX i ON note(least(at, at))"
          : "CREATE UNIQUE INDEX i ON note(greatest(at, at))");
    DO("INSERT INTO note VALUES (2, 'b', " TEN ".5')");
    BALKS("INSERT INTO note VALUES (3, 'c', " TEN ".50')", "UNIQUE constraint failed");
}
END_TEST

START_TEST(timestamp_keys_and_stored_results_need_their_feature)
{
    static const char *const keys[] = {
        "CREATE INDEX by_time ON note(at)", "CREATE TABLE t(at TIMESTAMP UNIQUE) STRICT",
        "CREATE TABLE t(at TIMESTAMP PRIMARY KEY) TYPED, WITHOUT ROWID",
        "CREATE INDEX recent ON note(id) WHERE at > trim(name)",
        "CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, later ANY AS (max(a, b))) STRICT"};
    char *version;

    open_golden("times0.sdb");
    DO("CREATE INDEX by_name ON note(name); CREATE TABLE plain(at TIMESTAMP PRIMARY KEY)");
    version = strdup(sql_rows(sql, "PRAGMA schema_version"));
    lose_power();
    DO("DELETE FROM note");
    GIVES("PRAGMA schema_version", version);
    free(version);
    ck_assert(!has_time_keys());
    DO(keys[_i]);
    lose_power();
    ck_assert(has_time_keys());
}
END_TEST

/* Each entry of the keyspace in the open transaction of `made` is in the golden file. */
static void expect_golden_entries(sdb_db *other, sdb_sql *made, const char *name, unsigned count)
{
    sdb_keyspace *fresh, *golden;
    sdb_slice key, value, stored;
    sdb_cursor *cursor;

    OK(sdb_keyspace_open(other, name, SDB_KEYSPACE_MUST_EXIST, &fresh));
    OK(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &golden));
    OK(sdb_cursor_open(sdb_sql_txn(made), fresh, NULL, &cursor));
    for (; sdb_cursor_next(cursor, &key, &value) == SDB_OK; count--) {
        OK(sdb_get(sdb_sql_txn(sql), golden, key, &stored));
        ck_assert(stored.size == value.size && memcmp(stored.data, value.data, value.size) == 0);
    }
    sdb_cursor_close(cursor);
    ck_assert_uint_eq(count, 0);
}

START_TEST(collated_keys_keep_their_encoding)
{
    sdb_sql *made;
    sdb_db *other;

    open_golden("collated1.sdb");
    OK(golden_define_collation(sql));
    OK(sdb_open(":memory:", NULL, &other));
    OK(sdb_sql_open(other, NULL, &made));
    OK(golden_define_collation(made));
    OK(sdb_sql_exec(made, golden_collated, NULL, NULL));
    OK(sdb_sql_exec(made, "BEGIN", NULL, NULL));
    DO("BEGIN");
    expect_golden_entries(other, made, "sql/w/1", 3);
    expect_golden_entries(other, made, "sql/i/2", 3);
    sdb_sql_close(made);
    OK(sdb_close(other));
    GIVES("COMMIT; SELECT length(data), after FROM large", "17000|7");
    DO("INSERT INTO w VALUES('df', char(97, 0, 1))");
    GIVES("SELECT k FROM w WHERE n = char(97, 0, 2) ORDER BY k", "ca;df;az");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

static bool has_chunks(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_SQL_CHUNKS;
}

START_TEST(an_old_large_row_is_read_as_it_is_and_converted_when_written)
{
    static const char query[] =
        "SELECT length(data), data = CAST(printf('%.17000c', 'x') AS BLOB), after FROM large";
    sdb_keyspace *chunks;

    open_golden("collated1.sdb");
    OK(golden_define_collation(sql));
    GIVES(query, "17000|1|7");
    ck_assert(!has_chunks());
    DO("UPDATE large SET after = 8");
    lose_power();
    ck_assert(has_chunks());
    OK(sdb_keyspace_open(db, "sql/large/3+chunks", SDB_KEYSPACE_MUST_EXIST, &chunks));
    GIVES(query, "17000|1|8");
}
END_TEST

START_TEST(chunked_values_keep_their_encoding)
{
    sdb_sql *made;
    sdb_db *other;

    open_golden("chunks1.sdb");
    ck_assert(has_chunks());
    OK(sdb_open(":memory:", NULL, &other));
    OK(sdb_sql_open(other, NULL, &made));
    OK(sdb_sql_exec(made, golden_chunks, NULL, NULL));
    OK(sdb_sql_exec(made, "BEGIN", NULL, NULL));
    DO("BEGIN");
    expect_golden_entries(other, made, "sql/c/1", 1);
    expect_golden_entries(other, made, "sql/c/1+chunks", 3);
    expect_golden_entries(other, made, "sql/w/2", 1);
    expect_golden_entries(other, made, "sql/w/2+chunks", 1);
    sdb_sql_close(made);
    OK(sdb_close(other));
    GIVES("COMMIT; SELECT length(t), substr(t, -3), n, typeof(b), length(b) FROM c",
          "17003|end|7|blob|4096");
    GIVES("SELECT k, v = printf('%.5000c', 'w') FROM w; PRAGMA integrity_check", "key|1;ok");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("golden keys");
    TCase *cases = tcase_create("keys");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, each_form_is_read_and_stays_when_it_is_altered, 0, 2);
    tcase_add_test(cases, the_newer_form_is_never_without_its_feature);
    tcase_add_test(cases, what_is_refused_now_works_where_it_is_stored);
    tcase_add_loop_test(cases, old_nocase_keys_are_migrated, 0, 3);
    tcase_add_loop_test(cases, old_nocase_keys_give_right_results_without_a_migration, 0, 2);
    tcase_add_test(cases, nocase_keys_that_became_equal_keep_their_rows);
    tcase_add_test(cases, nocase_keys_without_a_nul_are_checked_once);
    tcase_add_loop_test(cases, old_timestamp_keys_give_right_results_without_a_migration, 0, 2);
    tcase_add_loop_test(cases, old_timestamp_keys_are_migrated, 0, 2);
    tcase_add_test(cases, timestamp_keys_that_became_equal_keep_their_rows_and_are_named);
    tcase_add_loop_test(cases, old_comparisons_are_ignored_without_a_migration, 0, 2);
    tcase_add_loop_test(cases, old_comparisons_are_migrated, 0, 2);
    tcase_add_test(cases, a_definition_that_orders_a_decimal_and_a_blob_needs_repair);
    tcase_add_loop_test(cases, greatest_and_least_give_one_key_for_one_instant, 0, 2);
    tcase_add_loop_test(cases, timestamp_keys_and_stored_results_need_their_feature, 0, 5);
    tcase_add_test(cases, collated_keys_keep_their_encoding);
    tcase_add_test(cases, an_old_large_row_is_read_as_it_is_and_converted_when_written);
    tcase_add_test(cases, chunked_values_keep_their_encoding);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
