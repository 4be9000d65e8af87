/* SPDX-License-Identifier: Apache-2.0 */
/* test_migration.c: indexes and generated columns of semantics version 0 (semantics0.sql). */
#include <sdb/function.h>
#include <sdb/hook.h>

#include "engine/pager/superblock.h"
#include "tests/golden/golden_file.h"
#include "tests/sql/sql_fixture.h"

#define BY_ROUND "SELECT id FROM price INDEXED BY price_rounded WHERE round(x, 1) = 1.3"
#define BY_LIKE "SELECT id FROM price INDEXED BY price_partial WHERE note LIKE 'a' ORDER BY id"
#define BY_MONTH "SELECT k, next FROM due INDEXED BY due_month WHERE month = '2021-05-31'"

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void open_sql(void)
{
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void open_golden(const char *name, unsigned flags)
{
    static uint8_t bytes[ROOM];
    char path[64];

    (void)snprintf(path, sizeof path, "../sql/func/%s", name);
    io = kv_disk(1);
    options = kv_options(0);
    place(io, KV_PATH, bytes, read_golden(path, bytes));
    OK(sdb__sim_restart(io, UINT64_MAX)); /* makes the file durable */
    options.flags |= flags;
    open_sql();
}

static void setup(void)
{
    open_golden("semantics0.db", 0);
}

static void teardown(void)
{
    sdb_sql_close(sql);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static sdb_status give_one(sdb_call *call)
{
    sdb_give_int(call, 1);
    return SDB_OK;
}

static sdb_status refuse(sdb_call *call)
{
    return sdb_call_fail(call, SDB_INVALID, "one() refuses");
}

static void define_one(sdb_call_fn fn)
{
    const sdb_function f = {.size = sizeof f, .name = "one", .args = 0, .each = fn,
                            .flags = SDB_FUNCTION_PURE};

    OK(sdb_sql_define(sql, &f));
}

static bool uses_index(void)
{
    return strstr(sql_rows(sql, "EXPLAIN " BY_ROUND), "price_rounded") != NULL;
}

static bool has_feature(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_SQL_SEMANTICS;
}

#define MIGRATE "SELECT 1 WHERE 0"

static void expect_current_results(void)
{
    GIVES(BY_ROUND, "1");
    GIVES(BY_LIKE, "1;2");
    GIVES(BY_MONTH, "a|2021-05-31");
    GIVES("SELECT id FROM clash WHERE round(x, 1) = 1.3 ORDER BY 1", "1;2");
    GIVES("SELECT count(*) FROM clash_column WHERE r = 1.3", "2");
    GIVES("PRAGMA integrity_check(price); PRAGMA integrity_check(due)", "ok;ok");
}

static void expect_migrated(void)
{
    expect_current_results();
    ck_assert(uses_index());
    ck_assert(has_feature());
}

START_TEST(reads_that_cannot_migrate_have_current_results_and_write_nothing)
{
    if (_i == 0) {
        teardown();
        open_golden("semantics0.db", SDB_OPEN_READONLY);
    } else {
        DO("PRAGMA query_only = ON");
        if (_i == 2) DO("BEGIN; PRAGMA query_only = OFF");
    }
    char *version = strdup(sql_rows(sql, "PRAGMA schema_version"));

    expect_current_results();
    GIVES("SELECT count(*) FROM due WHERE made = made_copy", "2");
    GIVES("SELECT d.next, count(*) FROM price LEFT JOIN due d ON id = 1 AND k = 'a' GROUP BY 1",
          "NULL|2;2021-05-31|1");
    GIVES("SELECT a.k FROM due a JOIN due b USING (day, month) WHERE b.next = '2021-05-31'", "a");
    GIVES("SELECT * FROM (SELECT * FROM clash_column) ORDER BY r, x", "1.25|1.3;1.3|1.3");
    ck_assert(!uses_index() && !has_feature());
    ck_assert(strstr(sql_rows(sql, "EXPLAIN FROM price WHERE lower(note) = 'c'"), "price_lower"));
    GIVES("PRAGMA schema_version", version);
    free(version);
}
END_TEST

START_TEST(a_write_migrates_in_an_open_transaction)
{
    DO("PRAGMA query_only = ON; BEGIN; PRAGMA query_only = OFF");
    for (int round = 0; round < 2; round++) {
        BALKS("INSERT INTO clash(x) VALUES (5.01)", "UNIQUE constraint failed");
        ck_assert(uses_index() && !has_feature());
        DO(round ? "COMMIT"
                 : "PRAGMA query_only = ON; ROLLBACK; BEGIN; PRAGMA query_only = OFF");
    }
    expect_migrated();
}
END_TEST

static unsigned effects;

static sdb_status count_call(sdb_call *call)
{
    sdb_give_int(call, ++effects);
    return SDB_OK;
}

static void count_row(void *context, sdb_action action, const char *database, const char *table,
                      int64_t row)
{
    (void)context, (void)action, (void)database, (void)row;
    effects += strcmp(table, "other") == 0;
}

static sdb_status add_clash(sdb_call *call)
{
    sdb_give_int(call, 1);
    return sdb_sql_exec(sql, "INSERT INTO clash(x) VALUES (9)", NULL, NULL);
}

static void define_effect(sdb_call_fn fn)
{
    effects = 0;
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "effect",
                                           .each = fn}));
}

START_TEST(a_migration_repeats_no_side_effect)
{
    static const char *const writes[] = {
        "INSERT INTO other VALUES (9)", "INSERT INTO other VALUES (8 + effect())",
        ("MERGE INTO clash USING (SELECT 8 + effect() AS a) ON false "
         "WHEN NOT MATCHED THEN INSERT (x) VALUES (a)")};

    DO("CREATE TABLE other(a); CREATE TRIGGER copy AFTER INSERT ON other "
       "BEGIN INSERT INTO clash(x) VALUES (new.a); END");
    effects = 0;
    if (_i) define_effect(count_call);
    else sdb_sql_on_row(sql, count_row, NULL);
    DO(writes[_i]);
    ck_assert_uint_eq(effects, 1);
    GIVES("SELECT id FROM clash WHERE round(x, 1) = 9", "6");
}
END_TEST

START_TEST(the_action_of_a_foreign_key_migrates_its_table)
{
    DO("CREATE TABLE parent(k REAL PRIMARY KEY); INSERT INTO parent VALUES (5);"
       "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, 'x REAL', "
       "'x REAL REFERENCES parent ON UPDATE CASCADE') WHERE name = 'clash'");
    DO("PRAGMA foreign_keys = ON; UPDATE parent SET k = 9");
    GIVES("SELECT id FROM clash WHERE round(x, 1) = 9", "3");
}
END_TEST

START_TEST(a_function_of_a_query_migrates_the_table_that_it_writes)
{
    define_effect(add_clash);
    if (_i) DO("BEGIN");
    GIVES("SELECT effect() FROM clash WHERE id = 1", "1");
    BALKS("SELECT effect()", "UNIQUE constraint");
    if (_i) DO("COMMIT");
    GIVES("SELECT id FROM clash WHERE round(x, 1) = 9", "6");
}
END_TEST

START_TEST(columns_of_a_table_engine_are_recomputed_for_a_read)
{
    teardown();
    open_golden("../types/untyped.db", _i ? SDB_OPEN_READONLY : 0);
    GIVES("SELECT due FROM c WHERE due > '2024-02-15' ORDER BY due; SELECT max(due) FROM c",
          "2024-03-01;2024-03-01");
}
END_TEST

START_TEST(first_statement_migrates_and_later_opens_do_not)
{
    uint64_t steps;

    DO("PRAGMA foreign_keys = ON");
    ck_assert(!has_feature());
    DO(MIGRATE);
    expect_migrated();
    GIVES("SELECT count(*) FROM due WHERE made = made_copy", "2");
    GIVES("SELECT changes(), total_changes()", "0|0");
    sdb_sql_close(sql);
    OK(sdb_sync(db));
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    steps = sdb__sim_steps(io);
    expect_migrated();
    ck_assert_uint_eq(sdb__sim_steps(io), steps);
}
END_TEST

START_TEST(read_only_connection_ignores_stale_indexes)
{
    teardown();
    open_golden("semantics0.db", SDB_OPEN_READONLY);
    GIVES(BY_ROUND, "1");
    GIVES(BY_LIKE, "1;2");
    GIVES("SELECT count(*) FROM price WHERE round(x, 1) = 1.2", "1");
    ck_assert(!uses_index());
    GIVES("PRAGMA integrity_check(price); PRAGMA integrity_check(clash)", "ok;ok");
    BALKS("REINDEX", "read-only");
}
END_TEST

START_TEST(results_of_version_1_are_used_without_a_migration)
{
    teardown();
    open_golden("semantics1.db", SDB_OPEN_READONLY);
    expect_migrated();
}
END_TEST

START_TEST(colliding_keys_keep_their_rows_and_admit_no_more)
{
    DO(MIGRATE);
    ck_assert(strstr(sql_rows(sql, "PRAGMA integrity_check(clash)"),
                     "non-unique entry in index clash_rounded"));
    BALKS("INSERT INTO clash(x) VALUES(1.31)", "UNIQUE");
    BALKS("UPDATE clash SET x = 5 WHERE id = 1", "UNIQUE");
    BALKS("INSERT INTO clash_column VALUES(1.31)", "UNIQUE");
    DO("INSERT INTO clash(x) VALUES(6), (NULL); UPDATE clash SET note = 'n'");
    DO("ALTER TABLE clash RENAME x TO y; DELETE FROM clash WHERE id = 1");
    BALKS("INSERT INTO clash(y) VALUES(1.31)", "UNIQUE");
    GIVES("INSERT INTO clash(y) VALUES(6.01) ON CONFLICT DO UPDATE SET y = 8 RETURNING id", "6");
    GIVES("PRAGMA integrity_check(clash)", "ok");
    define_one(give_one);
    BALKS("REINDEX", "clash_column_1' has duplicate keys");
    DO("UPDATE clash_column SET x = 2 WHERE x = 1.25; REINDEX");
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN SELECT id FROM clash INDEXED BY clash_rounded "
                                   "WHERE round(y, 1) = 5"), "clash_rounded"));
}
END_TEST

START_TEST(concurrent_writers_add_no_duplicate)
{
    sdb_sql *other;

    DO(MIGRATE);
    OK(sdb_sql_open(db, NULL, &other));
    DO("BEGIN; INSERT INTO clash VALUES(10, 9, NULL)");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO clash VALUES(11, 9, NULL)"), "");
    BALKS("COMMIT", "CONFLICT");
    sdb_sql_close(other);
}
END_TEST

START_TEST(index_waits_for_its_user_defined_function)
{
    GIVES("SELECT x FROM custom WHERE round(x, 1) = 1.3", "1.25");
    DO("DROP TABLE clash; DROP TABLE clash_column");
    BALKS("REINDEX", "no such function: one");
    if (_i) DO("BEGIN");
    define_one(give_one);
    if (_i) DO("INSERT INTO custom VALUES(2); ROLLBACK; BEGIN");
    BALKS("INSERT INTO custom VALUES(1.3)", "UNIQUE constraint");
    GIVES("PRAGMA integrity_check(custom)", "ok");
}
END_TEST

START_TEST(failed_rebuild_is_reported_and_can_be_repaired)
{
    define_one(refuse);
    DO(MIGRATE);
    expect_migrated();
    DO("ALTER TABLE custom RENAME x TO y"); /* it stays stale */
    ck_assert(strstr(sql_rows(sql, "PRAGMA integrity_check(custom)"), "run REINDEX"));
    BALKS("INSERT INTO custom VALUES(1.3)", "cannot be enforced");
    DO("DROP TABLE clash; DROP TABLE clash_column");
    BALKS("REINDEX", "cannot rebuild index \"custom_rounded\": one() refuses");
    DO("DELETE FROM custom WHERE y > 0; REINDEX");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

static sdb_status attach_file(void *context, const char *path, sdb_db **out)
{
    (void)path;
    *out = context;
    return SDB_OK;
}

static void keep_open(void *context, sdb_db *attached)
{
    ck_assert_ptr_eq(context, attached);
}

START_TEST(attached_database_is_migrated)
{
    const sdb_sql_options how = {
        .size = sizeof how, .attach = attach_file, .detach = keep_open, .context = db};
    sdb_db *memory;

    sdb_sql_close(sql);
    OK(sdb_open(":memory:", NULL, &memory));
    OK(sdb_sql_open(memory, &how, &sql));
    DO("ATTACH 'old' AS old");
    DO(MIGRATE);
    expect_migrated();
    sdb_sql_close(sql);
    sql = NULL;
    OK(sdb_close(memory));
}
END_TEST

START_TEST(power_failure_at_any_step_loses_nothing)
{
    bool was_cut = true;

    for (uint64_t step = 1; was_cut; step++) {
        sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
        (void)sql_rows(sql, MIGRATE);
        was_cut = sdb__sim_is_off(io);
        ck_assert(was_cut || step > 4);
        sdb_sql_close(sql);
        ck_assert(sdb_close(db) == SDB_OK || sdb__sim_is_off(io));
        sdb__sim_power_off_at(io, 0);
        OK(sdb__sim_restart(io, step));
        open_sql();
        expect_current_results();
        DO(MIGRATE);
        expect_migrated();
        teardown();
        setup();
    }
}
END_TEST

START_TEST(full_disk_postpones_the_migration)
{
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = 1});
    DO(MIGRATE);
    expect_current_results();
    GIVES(BY_ROUND, "1");
    GIVES(BY_LIKE, "1;2");
    sdb__sim_set_faults(io, &(struct sim_faults){0});
    sdb_sql_close(sql);
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    DO(MIGRATE);
    expect_migrated();
}
END_TEST

START_TEST(parent_keys_and_local_times_keep_their_values)
{
    teardown();
    open_golden("semantics0_kept.db", 0);
    ck_assert_int_eq(setenv("TZ", "UTC0", 1), 0);
    if (_i) DO("REINDEX");
    GIVES("SELECT g, h FROM parent ORDER BY x", "1.2|1.3;1.3|1.3");
    GIVES("SELECT shown FROM zoned", "2020-01-01 09:00:00");
    DO("PRAGMA foreign_keys = ON; DELETE FROM parent WHERE x = 1.25");
    GIVES("SELECT r FROM child", "1.3");
}
END_TEST

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

static void define_seven(const char *name)
{
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = name, .args = 1,
                                           .flags = SDB_FUNCTION_PURE, .each = give_seven}));
}

/* Turns xd5 into md5 in the last schema entry, which is then what 0.2.0 would have written. */
static void rename_stored_call(void)
{
    sdb_keyspace *schema;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_txn *txn;
    char record[256], id[4];

    OK(sdb_keyspace_open(db, "sql/schema", 0, &schema));
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_cursor_open(txn, schema, NULL, &cursor));
    OK(sdb_cursor_last(cursor, &key, &value));
    memcpy(id, key.data, sizeof id);
    memcpy(record, value.data, value.size);
    sdb_cursor_close(cursor);
    *(char *)memmem(record, value.size, "xd5", 3) = 'm';
    OK(sdb_put(txn, schema, (sdb_slice){id, sizeof id}, (sdb_slice){record, value.size}));
    OK(sdb_txn_commit(txn));
}

START_TEST(new_builtin_does_not_stand_in_for_a_stored_function)
{
    define_seven("xd5");
    DO("CREATE TABLE fresh(a); CREATE INDEX reversed ON fresh(reverse(a));"
       "CREATE TABLE hashed(a); CREATE INDEX hashes ON hashed(xd5(a))");
    sdb_sql_close(sql);
    rename_stored_call();
    OK(sdb_close(db));
    open_sql();
    DO("INSERT INTO fresh VALUES ('x'); ALTER TABLE hashed RENAME a TO b");
    ck_assert_int_eq(sdb_sql_exec(sql, "INSERT INTO hashed VALUES ('x')", NULL, NULL), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "hashes needs"));
    define_seven("md5");
    DO("INSERT INTO hashed VALUES ('x')");
    GIVES("SELECT b FROM hashed INDEXED BY hashes WHERE md5(b) = 7", "x");
}
END_TEST

START_TEST(results_without_the_newer_modifiers_are_migrated)
{
    teardown();
    open_golden("semantics4.db", 0);
    DO("PRAGMA query_only = ON");
    for (int is_migrated = 0; is_migrated < 2; is_migrated++) {
        GIVES("SELECT due FROM bill", "2024-02-29");
        GIVES("SELECT id FROM note WHERE date(day, 'weekday -1') = '2024-03-04'", "1");
        GIVES("SELECT id FROM note WHERE format('%J', body) = json_quote('a\"b')", "1");
        GIVES("SELECT due FROM task WHERE strftime('%d', day, rule) = '29'", "2024-02-29");
        DO("PRAGMA query_only = OFF; DELETE FROM note WHERE id = 2; UPDATE bill SET id = 2;"
           "UPDATE task SET id = 2");
    }
    GIVES("PRAGMA integrity_check; SELECT id FROM note INDEXED BY note_week "
          "WHERE date(day, 'weekday -1') > ''", "ok;1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("migration");
    TCase *cases = tcase_create("semantics");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, reads_that_cannot_migrate_have_current_results_and_write_nothing, 0,
                        3);
    tcase_add_loop_test(cases, a_migration_repeats_no_side_effect, 0, 3);
    tcase_add_test(cases, the_action_of_a_foreign_key_migrates_its_table);
    tcase_add_loop_test(cases, a_function_of_a_query_migrates_the_table_that_it_writes, 0, 2);
    tcase_add_loop_test(cases, columns_of_a_table_engine_are_recomputed_for_a_read, 0, 2);
    tcase_add_test(cases, first_statement_migrates_and_later_opens_do_not);
    tcase_add_test(cases, read_only_connection_ignores_stale_indexes);
    tcase_add_test(cases, results_of_version_1_are_used_without_a_migration);
    tcase_add_test(cases, colliding_keys_keep_their_rows_and_admit_no_more);
    tcase_add_test(cases, concurrent_writers_add_no_duplicate);
    tcase_add_loop_test(cases, index_waits_for_its_user_defined_function, 0, 2);
    tcase_add_test(cases, failed_rebuild_is_reported_and_can_be_repaired);
    tcase_add_loop_test(cases, parent_keys_and_local_times_keep_their_values, 0, 2);
    tcase_add_test(cases, attached_database_is_migrated);
    tcase_add_test(cases, power_failure_at_any_step_loses_nothing);
    tcase_add_test(cases, full_disk_postpones_the_migration);
    tcase_add_test(cases, new_builtin_does_not_stand_in_for_a_stored_function);
    tcase_add_test(cases, results_without_the_newer_modifiers_are_migrated);
    tcase_add_test(cases, a_write_migrates_in_an_open_transaction);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
