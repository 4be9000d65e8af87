/* SPDX-License-Identifier: Apache-2.0 */
/* test_migration.c: indexes and generated columns of semantics version 0 (semantics0.sql). */
#include <sdb/function.h>
#include <sdb/hook.h>

#include "engine/pager/superblock.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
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

/* Writes that change no row. */
#define MIGRATE "DELETE FROM price WHERE 0; DELETE FROM due WHERE 0; DELETE FROM clash WHERE 0"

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

START_TEST(reads_have_current_results_and_write_nothing)
{
    char *version = strdup(sql_rows(sql, "PRAGMA schema_version"));

    expect_current_results();
    GIVES("SELECT count(*) FROM due WHERE made = made_copy", "2");
    GIVES("PRAGMA schema_version", version);
    free(version);
    DO("CREATE TABLE other(a); INSERT INTO other SELECT next FROM due");
    ck_assert(!has_feature());
}
END_TEST

START_TEST(a_write_migrates_only_the_tables_that_it_reaches)
{
    DO("CREATE TABLE other(a); CREATE TRIGGER copy AFTER INSERT ON other WHEN new.a "
       "BEGIN INSERT INTO clash(x) VALUES (new.a); END; INSERT INTO other VALUES (0)");
    ck_assert(!has_feature());
    if (_i) DO("BEGIN");
    GIVES("INSERT INTO other VALUES (0), (9) RETURNING a", "0;9");
    BALKS("INSERT INTO other VALUES (9.01)", "UNIQUE");
    GIVES("SELECT count(*), total_changes() FROM other", "3|4");
    expect_current_results();
    ck_assert_int_eq(has_feature(), !_i);
    if (_i) DO("COMMIT");
    ck_assert(has_feature() && !uses_index());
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

static sdb_status add_price(sdb_call *call)
{
    sdb_give_int(call, ++effects);
    return sdb_sql_exec(sql, "INSERT INTO price VALUES (4, 9, NULL)", NULL, NULL);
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
    ck_assert(!has_feature());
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

START_TEST(a_table_is_migrated_after_a_statement_that_cannot_run_again)
{
    define_effect(add_price);
    DO("CREATE TABLE other(a)");
    if (_i) DO("BEGIN");
    GIVES("INSERT INTO other VALUES (effect()) RETURNING a; SELECT changes()", "1;1");
    if (_i) DO("COMMIT");
    ck_assert(uses_index());
    GIVES("SELECT id FROM price INDEXED BY price_rounded WHERE round(x, 1) = 9", "4");
    expect_migrated();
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

START_TEST(first_write_migrates_and_later_opens_do_not)
{
    uint64_t steps;

    DO("PRAGMA foreign_keys = ON");
    ck_assert(!has_feature());
    DO(MIGRATE);
    expect_migrated();
    GIVES("SELECT count(*) FROM due WHERE made = made_copy", "2");
    GIVES("SELECT changes(), total_changes()", "0|0");
    sdb_sql_close(sql);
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

START_TEST(migrated_golden_file_is_trusted_as_it_is)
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
    BALKS("REINDEX", "cannot rebuild index \"custom_rounded\": one() refuses");
    DO("DELETE FROM custom WHERE y > 0; DROP TABLE clash; DROP TABLE clash_column; REINDEX");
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
    BALKS(MIGRATE, "");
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

START_TEST(only_affected_definitions_exclude_earlier_releases)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
    io = kv_disk(2);
    open_sql();
    DO("CREATE TABLE date(date DEFAULT (date('now')) CHECK(date LIKE '2%'), g AS (abs(date)));"
       "CREATE INDEX time ON date(date, lower(date), CAST(date AS INTEGER))");
    ck_assert(!has_feature());
    DO("CREATE INDEX i ON date(substr(date, 1, 4))");
    ck_assert(has_feature());
}
END_TEST

START_TEST(every_spelling_of_a_changed_operation_is_found)
{
    static const char *const indexes[] = {
        "(a ->> 'k')", "(a) WHERE b NOT GLOB 'x'", "([round] /**/ (a))", "(`JSONB_set`(a))",
        "(CAST(a AS DECIMAL(5)))", "(a + -9_223_372_036_854_775_808)", "((a), like(a, b))"};

    for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++)
        ck_assert_msg(sdb__semantics_needed("index", indexes[i]) == 1, "%s", indexes[i]);
    ck_assert_int_eq(sdb__semantics_needed("table", "t(a, b AS (a), c as -- c\n(time(a)))"), 1);
    ck_assert_int_eq(sdb__semantics_needed("table", "t(a, c as /* c */ (time(a)))"), 1);
    ck_assert_int_eq(sdb__semantics_needed("table", "t(a, b AS (a) CHECK(time(a)))"), 0);
    ck_assert_int_eq(sdb__semantics_needed("index", "(a) WHERE b = 'round(a)'"), 0);
    ck_assert_int_eq(sdb__semantics_needed("view", "v AS (round(1))"), 0);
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

static bool excludes_release_0_4(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_SQL_3_54;
}

START_TEST(only_what_release_0_4_would_misread_excludes_it)
{
    static const char *const statements[] = {
        "CREATE INDEX i ON x(date(a, 'End of month'))",
        "CREATE INDEX i ON x(a) WHERE date(trim(a, 'x'), '+1 day', 'weekday -1') > ''",
        "CREATE INDEX i ON x(strftime('%d', a, \"b\"))",
        "CREATE INDEX i ON x(time(a, b || ' day'))",
        "CREATE INDEX i ON x(printf(a, b))",
        "ALTER TABLE x ADD c AS (format('%-3J', a))",
        "ALTER TABLE x ADD c AS (a ->> 'k')",
        "INSERT INTO f VALUES (fts5_locale('de', 'Tag'))"};

    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
    io = kv_disk(2);
    open_sql();
    DO("CREATE TABLE x(a, b, g AS (date(a, '+' || b || ' day', b || ' days', 'weekday 1')));"
       "CREATE INDEX j ON x(strftime('%j', a || b), printf('%dj', b)) WHERE a <> 'end of day';"
       "INSERT INTO x VALUES ('text', 1);"
       "CREATE VIRTUAL TABLE f USING fts5(a, locale = 1); INSERT INTO f VALUES ('plain')");
    ck_assert(!excludes_release_0_4());
    DO(statements[_i]);
    ck_assert(excludes_release_0_4());
}
END_TEST

START_TEST(results_without_the_newer_modifiers_are_migrated)
{
    teardown();
    open_golden("semantics4.db", 0);
    for (int is_migrated = 0; is_migrated < 2; is_migrated++) {
        GIVES("SELECT due FROM bill", "2024-02-29");
        GIVES("SELECT id FROM note WHERE date(day, 'weekday -1') = '2024-03-04'", "1");
        GIVES("SELECT id FROM note WHERE format('%J', body) = json_quote('a\"b')", "1");
        GIVES("SELECT due FROM task WHERE strftime('%d', day, rule) = '29'", "2024-02-29");
        ck_assert_int_eq(excludes_release_0_4(), is_migrated);
        DO("DELETE FROM note WHERE id = 2; UPDATE bill SET id = 2; UPDATE task SET id = 2");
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
    tcase_add_test(cases, reads_have_current_results_and_write_nothing);
    tcase_add_loop_test(cases, a_write_migrates_only_the_tables_that_it_reaches, 0, 2);
    tcase_add_loop_test(cases, a_migration_repeats_no_side_effect, 0, 3);
    tcase_add_test(cases, the_action_of_a_foreign_key_migrates_its_table);
    tcase_add_loop_test(cases, a_function_of_a_query_migrates_the_table_that_it_writes, 0, 2);
    tcase_add_loop_test(cases, a_table_is_migrated_after_a_statement_that_cannot_run_again, 0, 2);
    tcase_add_loop_test(cases, columns_of_a_table_engine_are_recomputed_for_a_read, 0, 2);
    tcase_add_test(cases, first_write_migrates_and_later_opens_do_not);
    tcase_add_test(cases, read_only_connection_ignores_stale_indexes);
    tcase_add_test(cases, migrated_golden_file_is_trusted_as_it_is);
    tcase_add_test(cases, colliding_keys_keep_their_rows_and_admit_no_more);
    tcase_add_test(cases, concurrent_writers_add_no_duplicate);
    tcase_add_loop_test(cases, index_waits_for_its_user_defined_function, 0, 2);
    tcase_add_test(cases, failed_rebuild_is_reported_and_can_be_repaired);
    tcase_add_loop_test(cases, parent_keys_and_local_times_keep_their_values, 0, 2);
    tcase_add_test(cases, attached_database_is_migrated);
    tcase_add_test(cases, power_failure_at_any_step_loses_nothing);
    tcase_add_test(cases, full_disk_postpones_the_migration);
    tcase_add_test(cases, only_affected_definitions_exclude_earlier_releases);
    tcase_add_test(cases, every_spelling_of_a_changed_operation_is_found);
    tcase_add_test(cases, new_builtin_does_not_stand_in_for_a_stored_function);
    tcase_add_loop_test(cases, only_what_release_0_4_would_misread_excludes_it, 0, 8);
    tcase_add_test(cases, results_without_the_newer_modifiers_are_migrated);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
