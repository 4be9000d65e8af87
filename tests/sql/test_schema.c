/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_schema.c: a new connection parses definitions as it needs them, and does what one does that
 * has all of them.
 */
#include <stdlib.h>

#include "sql-lite-frontend/schema/schema.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static const char definitions[] =
    "CREATE TABLE log(n INTEGER PRIMARY KEY AUTOINCREMENT, what);"
    "CREATE TABLE Parent(id INTEGER PRIMARY KEY, name UNIQUE); CREATE TABLE idle(x);"
    "CREATE TABLE child(parent REFERENCES parent ON DELETE CASCADE, x);"
    "CREATE VIEW names AS SELECT name FROM parent; CREATE INDEX xs ON CHILD(x);"
    "CREATE TRIGGER told AFTER INSERT ON PARENT BEGIN INSERT INTO log(what) VALUES (new.name); END;"
    "CREATE TRIGGER named INSTEAD OF INSERT ON names BEGIN "
    "INSERT INTO parent(name) VALUES (new.name); END;"
    "INSERT INTO parent VALUES (1, 'one'); INSERT INTO child VALUES (1, 5)";

/* Each as the first statements of a connection, and what they give. */
static const char *const uses[][2] = {
    {"SELECT * FROM NAMES", "one"},
    {"INSERT INTO names VALUES ('two'); SELECT * FROM log", "1|one;2|two"},
    {"INSERT INTO child VALUES (1, 6); SELECT count(*) FROM child INDEXED BY xs WHERE x > 0", "2"},
    {"INSERT OR IGNORE INTO parent VALUES (2, 'one'); SELECT count(*) FROM parent", "1"},
    {"PRAGMA foreign_keys = ON; DELETE FROM parent; SELECT count(*) FROM child", "0"},
    {"SELECT x FROM child; SELECT group_concat(name) FROM sqlite_schema WHERE type = 'table'",
     "5;log,sqlite_sequence,Parent,idle,child"},
    {"SELECT name FROM pragma_index_list('child')", "xs"},
    {"PRAGMA index_info(xs)", "0|1|x"},
    {"CREATE TABLE IF NOT EXISTS idle(y); SELECT count(x) FROM idle", "0"},
    {"SELECT x FROM child; CREATE TEMP TABLE child AS SELECT 7 x; SELECT x FROM child", "5;7"}};

static void connect_anew(void)
{
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void setup(void)
{
    open_memory();
    DO(definitions);
    connect_anew();
}

START_TEST(a_first_statement_has_all_that_it_needs)
{
    GIVES(uses[_i][0], uses[_i][1]);
}
END_TEST

START_TEST(what_others_define_is_seen)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    GIVES("SELECT * FROM child", "1|5");
    ck_assert_str_eq(sql_rows(other, "ALTER TABLE parent RENAME TO elder; DROP TABLE child"), "");
    BALKS("SELECT * FROM child", "no such table: child");
    GIVES("INSERT INTO elder VALUES (2, 'two'); SELECT count(*) FROM log", "2");
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_damaged_definition_hides_no_other_table)
{
    struct entry entry = {.id = 100, .kind = "view", .name = "v", .table = "v", .text = "CREATE"};
    sdb_txn *txn;

    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb__schema_put(db, txn, &entry));
    OK(sdb_txn_commit(txn));
    connect_anew();
    for (int i = 0; i < 2; i++) {
        BALKS("SELECT * FROM v", "SDB_CORRUPT");
        BALKS("PRAGMA integrity_check", "malformed database schema (view v)");
        GIVES("SELECT * FROM child", "1|5");
    }
}
END_TEST

START_TEST(a_table_for_which_memory_ended_is_parsed_again)
{
    const struct database databases[DATABASES_MOST] = {{.name = (char[]){"main"}, .db = db}};

    for (int n = 1;; n++) {
        struct sparing sparing = {0};
        const sdb_allocator allocator = sparing_allocator(&sparing);
        struct schema *schema;
        sdb_txn *txns[DATABASES_MOST] = {0};
        struct table *table;
        bool refused;

        OK(sdb_txn_begin(db, SDB_TXN_READ, txns));
        OK(sdb__schema_read(databases, txns, 0, &allocator, NULL, &schema));
        sdb_txn_abort(txns[0]);
        sparing.refusals = n;
        refused = sdb__schema_use(schema, DATABASE_ANY, "parent", &table) != SDB_OK ||
                  sdb__schema_parse(schema, NULL) != SDB_OK;
        sparing.refusals = 0;
        OK(sdb__schema_parse(schema, NULL));
        OK(sdb__schema_use(schema, DATABASE_ANY, "parent", &table));
        ck_assert(table->triggers && !table->triggers->next && !table->indexes->next);
        ck_assert_ptr_nonnull(sdb__schema_index(schema, DATABASE_ANY, "xs"));
        sdb__schema_free(schema, &allocator);
        ck_assert(refused || n > 2);
        if (!refused) break;
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("schema");
    TCase *cases = tcase_create("schema");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_loop_test(cases, a_first_statement_has_all_that_it_needs, 0,
                        sizeof uses / sizeof *uses);
    tcase_add_test(cases, what_others_define_is_seen);
    tcase_add_test(cases, a_damaged_definition_hides_no_other_table);
    tcase_add_test(cases, a_table_for_which_memory_ended_is_parsed_again);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
