/* SPDX-License-Identifier: Apache-2.0 */
/* test_golden_keys.c: both forms of tables WITHOUT ROWID, and definitions that are made no more. */
#include "engine/pager/superblock.h"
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
    GIVES("ATTACH ':memory:' AS other; CREATE TABLE other.t AS SELECT 9 x; SELECT * FROM far", "9");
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
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
