/* SPDX-License-Identifier: Apache-2.0 */
/* test_job_settings.c: a job's SQL does what it would do on the connection that scheduled it. */
#include <sdb/connection.h>
#include <sdb/function.h>

#include "services/messaging/scheduler/store/job_store.h"
#include "tests/index/kv/kv_fixture.h"

#define SCHEMA                                                                                     \
    "CREATE TABLE log(value CHECK (value IS NOT 'bad'));"                                          \
    "CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1);"                  \
    "CREATE TABLE child(id REFERENCES parent ON DELETE CASCADE); INSERT INTO child VALUES (1);"    \
    "CREATE TABLE chain(n); CREATE VIEW of_chain AS SELECT * FROM chain;"                          \
    "CREATE TRIGGER grow AFTER INSERT ON chain WHEN new.n < 3 "                                    \
    "BEGIN INSERT INTO chain VALUES (new.n + 1); END"
#define CASCADE "DELETE FROM parent; INSERT INTO log SELECT count(*) FROM child"
#define CHAIN "INSERT INTO chain VALUES (0); INSERT INTO log SELECT count(*) FROM chain"
#define SETTINGS_KEY ((sdb_slice){"sj", 3})
#define START_MS UINT64_C(4000000000000)

/* From index/kv/core/database.h, which cannot be included with sdb/function.h. */
void sdb__db_set_clock(sdb_db *db, uint64_t (*clock)(void));

static struct io *disk;
static sdb_db *db;
static sdb_sql *sql;
static char answer[512], report[512], seven[] = "seven", builtin[] = "abs";

static int keep_answer(void *context, sdb_stmt *stmt)
{
    const sdb_slice text = sdb_stmt_text(stmt, 0);

    (void)context;
    (void)snprintf(answer, sizeof answer, "%.*s", (int)text.size,
                   text.size ? (const char *)text.data : "");
    return 0;
}

static const char *ask(const char *text)
{
    *answer = '\0';
    OK(sdb_sql_exec(sql, text, keep_answer, NULL));
    return answer;
}

#define LOGGED "SELECT group_concat(value, ' ') FROM log"
#define STATE "SELECT state || ' ' || (SELECT count(*) FROM job_history('j')) FROM job_list('j')"

static void schedule_as(const char *name, const char *when, const char *job_sql)
{
    char text[1024];

    (void)snprintf(text, sizeof text, "SELECT job_schedule('%s', '{%s, \"sql\": \"%s\"}')", name,
                   when, job_sql);
    ask(text);
}

/* Quotes in the SQL are doubled. */
static void schedule(const char *job_sql)
{
    schedule_as("j", "\"in\": \"0s\", \"max_attempts\": 1", job_sql);
}

static void keep_report(void *context, const char *job, int has_failed, const char *message)
{
    (void)context;
    (void)snprintf(report, sizeof report, "%s %d %s", job, has_failed, message);
}

static void work(sdb_status (*prepare)(void *, sdb_sql *), const void *context)
{
    const sdb_job_runner_options options = {sizeof options, .prepare_sql = prepare,
                                            .context = (void *)context};
    sdb_job_runner *runner;
    sdb_status status;

    kv_clock_ms += 1000;
    OK(sdb_job_runner_open(db, &options, &runner));
    sdb_job_runner_on_report(runner, keep_report, NULL);
    while ((status = sdb_job_runner_step(runner, 0)) == SDB_OK) continue;
    ck_assert_int_eq(status, SDB_TIMEOUT);
    sdb_job_runner_close(runner);
}

static sdb_status run_setup(void *text, sdb_sql *connection)
{
    return sdb_sql_exec(connection, text, NULL, NULL);
}

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

static sdb_status define_seven(void *name, sdb_sql *connection)
{
    return sdb_sql_define(connection,
                          &(sdb_function){sizeof(sdb_function), name, 1, .each = give_seven});
}

static uint64_t count_keys(void)
{
    uint64_t count;

    ask("BEGIN");
    OK(sdb_count(sdb_sql_txn(sql), kv_keyspace(db, JOB_KEYSPACE), NULL, &count));
    ask("COMMIT");
    return count;
}

static void set_up(void)
{
    sdb_options options = kv_options(4096);

    disk = kv_disk(1);
    db = kv_open(disk, &options);
    kv_clock_ms = START_MS;
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_sql_open(db, NULL, &sql));
    ask(SCHEMA);
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(disk);
}

static const struct {
    const char *setting, *job_sql, *with, *without;
} cases[] = {
    {"PRAGMA foreign_keys = ON", CASCADE, "0", "1"},
    {"PRAGMA recursive_triggers = ON", CHAIN, "4", "2"},
    {"PRAGMA case_sensitive_like = ON", "INSERT INTO log VALUES (''a'' LIKE ''A'')", "0", "1"},
    {"PRAGMA ignore_check_constraints = ON", "INSERT OR IGNORE INTO log VALUES (''bad'')", "bad",
     ""},
    {"PRAGMA legacy_alter_table = ON",
     "ALTER TABLE chain RENAME TO other; INSERT INTO log SELECT instr(sql, ''other'') > 0 "
     "FROM sqlite_schema WHERE type = ''view''", "0", "1"}};

START_TEST(job_has_the_setting_of_its_scheduler)
{
    ask(cases[_i].setting);
    schedule(cases[_i].job_sql);
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), cases[_i].with);
}
END_TEST

START_TEST(runner_supplies_what_the_scheduler_has_not_set)
{
    schedule(cases[_i].job_sql);
    work(run_setup, cases[_i].setting);
    ck_assert_str_eq(ask(LOGGED), cases[_i].with);
}
END_TEST

START_TEST(setting_ends_with_its_job)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    OK(run_setup((void *)cases[_i].setting, other));
    OK(run_setup((void *)"SELECT job_schedule('a', json_object('in', '0s', 'sql', 'SELECT 1'))",
                 other));
    sdb_sql_close(other);
    schedule(cases[_i].job_sql);
    work(NULL, NULL);
    ck_assert_str_eq(ask(STATE), "succeeded 1");
    ck_assert_str_eq(ask(LOGGED), cases[_i].without);
}
END_TEST

START_TEST(job_without_settings_has_those_of_its_runner)
{
    schedule_as("a", "\"in\": \"0s\"", "SELECT 1");
    OK(sdb_job_schedule(db, NULL, "j", &(sdb_job){sizeof(sdb_job), .target = CASCADE,
                                                  .delay_ms = 10}));
    work(run_setup, "PRAGMA foreign_keys = ON");
    ck_assert_str_eq(ask(LOGGED), "0");
}
END_TEST

START_TEST(job_that_a_job_schedules_inherits_its_settings)
{
    ask("PRAGMA foreign_keys = ON");
    schedule("SELECT job_schedule(''k'', json_object(''in'', ''0s'', ''sql'', ''" CASCADE "''))");
    work(NULL, NULL);
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "0");
}
END_TEST

START_TEST(repeated_definition_updates_only_the_settings)
{
    schedule_as("j", "\"every\": \"2s\"", CASCADE);
    work(NULL, NULL);
    ask("PRAGMA foreign_keys = ON");
    schedule_as("j", "\"every\": \"2s\"", CASCADE);
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "0");
}
END_TEST

START_TEST(settings_last_as_long_as_their_job)
{
    ask("PRAGMA case_sensitive_like = ON");
    schedule_as("j", "\"in\": \"0s\", \"retention\": \"5s\"", cases[2].job_sql);
    work(NULL, NULL);
    ask("SELECT job_run_now('j')");
    kv_clock_ms += 60000;
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "0 0");
    kv_clock_ms += 60000;
    ck_assert_uint_eq(count_keys(), 0);
    schedule("SELECT 1");
    ask("SELECT job_schedule('j', json_object('in', '1s', 'callback', 'f'))");
    ck_assert_uint_eq(count_keys(), 2);
    schedule("SELECT 1");
    ask("SELECT job_delete('j')");
    ck_assert_uint_eq(count_keys(), 0);
}
END_TEST

/* Replaces the text in the settings record of the job "j", which has `expected`. */
static void replace_settings(const char *expected, const char *text)
{
    char record[256];
    size_t size;

    OK(sdb_get_copy(kv_keyspace(db, JOB_KEYSPACE), SETTINGS_KEY, record, sizeof record, &size));
    const size_t at = size - strlen(expected) - 1;

    ck_assert_int_eq(record[0], 1);
    ck_assert_str_eq(record + at, expected);
    size = at + (size_t)snprintf(record + at, sizeof record - at, "%s", text) + 1;
    OK(sdb_put(NULL, kv_keyspace(db, JOB_KEYSPACE), SETTINGS_KEY, (sdb_slice){record, size}));
}

START_TEST(foreign_keys_are_on_if_either_connection_turns_them_on)
{
    ask("PRAGMA foreign_keys = OFF");
    schedule(CASCADE);
    replace_settings("no_foreign_keys", "no_foreign_keys");
    work(run_setup, "PRAGMA foreign_keys = ON");
    ck_assert_str_eq(ask(LOGGED), "0");
}
END_TEST

START_TEST(job_with_an_unknown_setting_waits)
{
    OK(define_seven(seven, sql));
    (void)sdb_sql_feature(sql, SDB_FEATURE_QUOTED_STRINGS, 0);
    ask("PRAGMA foreign_keys = ON");
    schedule("SELECT seven(1)");
    replace_settings("foreign_keys no_quoted_strings function=seven", "writable_schema");
    work(define_seven, "seven");
    ck_assert_str_eq(ask(STATE), "scheduled 0");
    ck_assert_str_eq(report, "j 0 waiting for another runner: this release does not know the "
                             "setting writable_schema");
}
END_TEST

/* Release 0.6.0 stored these. With either, the number from json_each was equal to the text. */
static const char *const removed_settings[] = {
    "foreign_keys compatibility=0.4.0", "foreign_keys compatibility=json_each_affinity,tie_order"};

START_TEST(job_with_a_removed_setting_runs_with_a_warning)
{
    ask("PRAGMA foreign_keys = ON");
    schedule(CASCADE "; INSERT INTO log SELECT count(*) FROM json_each(''[1]'') "
             "WHERE value = CAST(1 AS TEXT)");
    replace_settings("foreign_keys", removed_settings[_i]);
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "0 0");
    ck_assert_ptr_nonnull(strstr(report, "j 0 "));
    ck_assert_ptr_nonnull(strstr(report, "compatibility has been removed, and is ignored"));
    ck_assert_ptr_nonnull(strstr(ask("SELECT message FROM job_history('j')"), "changelog"));
}
END_TEST

START_TEST(job_with_a_stored_write_order_and_digits_follows_its_dialect)
{
    ask("PRAGMA foreign_keys = ON");
    schedule("INSERT INTO log VALUES ((0.1 + 0.2) || '''')");
    replace_settings("foreign_keys", "foreign_keys sqlite_write_order fp_digits=4");
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "0.30000000000000004");
}
END_TEST

START_TEST(a_job_may_not_discard_messages)
{
    ask("SELECT queue_create('q'); SELECT queue_send('q', 'a')");
    schedule("SELECT body FROM queue_receive(''q'')");
    work(NULL, NULL);
    ck_assert_ptr_nonnull(strstr(report, "a job could drop the messages"));
    ck_assert_str_eq(ask("SELECT body || ' ' || attempts FROM queue_receive('q')"), "a 1");
}
END_TEST

START_TEST(scheduling_again_drops_a_removed_setting)
{
    static const char when[] = "\"every\": \"1s\"";

    ask("PRAGMA foreign_keys = ON");
    schedule_as("j", when, "SELECT 1");
    replace_settings("foreign_keys", removed_settings[0]);
    schedule_as("j", when, "SELECT 1");
    work(NULL, NULL);
    ck_assert_str_eq(report, "");
    ck_assert_str_eq(ask("SELECT message FROM job_history('j')"), "rows changed: 0");
}
END_TEST

/* An earlier release leaves the record in place when it replaces a job. */
START_TEST(settings_of_another_definition_are_ignored)
{
    static const char record[] = "\1\5foreign_keys";

    schedule(CASCADE);
    OK(sdb_put(NULL, kv_keyspace(db, JOB_KEYSPACE), SETTINGS_KEY,
               (sdb_slice){record, sizeof record}));
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "1");
    ck_assert_uint_eq(count_keys(), 2);
}
END_TEST

START_TEST(settings_give_no_rights)
{
    ask("PRAGMA writable_schema = ON");
    schedule("DELETE FROM sqlite_schema");
    work(NULL, NULL);
    ck_assert_str_eq(ask(STATE), "failed 1");

    ask("CREATE TRIGGER plant AFTER DELETE ON child BEGIN SELECT job_schedule('j', json_object("
        "'in', '0s', 'max_attempts', 1, 'sql', 'INSERT INTO log VALUES (''bad'')')); END;"
        "PRAGMA ignore_check_constraints = ON; DELETE FROM child");
    work(NULL, NULL);
    ck_assert_str_eq(ask(STATE), "failed 2");
}
END_TEST

static sdb_status define_and_distrust(void *name, sdb_sql *connection)
{
    (void)sdb_sql_feature(connection, SDB_FEATURE_TRUSTED_SCHEMA, 0);
    return define_seven(name, connection);
}

START_TEST(schema_is_untrusted_if_either_connection_says_so)
{
    OK((_i ? define_and_distrust : define_seven)(seven, sql));
    ask("CREATE VIEW calling AS SELECT seven(1)");
    schedule("INSERT INTO log SELECT * FROM calling");
    work(_i ? define_seven : define_and_distrust, "seven");
    ck_assert_ptr_nonnull(strstr(ask("SELECT error FROM job_list('j')"), "unsafe use of seven"));
}
END_TEST

static sdb_status define_direct_only(void *name, sdb_sql *connection)
{
    return sdb_sql_define(connection, &(sdb_function){sizeof(sdb_function), name, 1,
                                                      SDB_FUNCTION_DIRECT_ONLY,
                                                      .each = give_seven});
}

START_TEST(a_job_is_stored_sql)
{
    schedule("INSERT INTO log VALUES (seven(1))");
    work(_i ? define_direct_only : define_and_distrust, "seven");
    ck_assert_ptr_nonnull(strstr(ask("SELECT error FROM job_list('j')"), "unsafe use of seven"));
}
END_TEST

static const struct {
    const char *function, *setup, *job_sql, *reason;
} needs[] = {
    {"seven", "", "INSERT INTO log VALUES (SEVEN(1))", "no such function: SEVEN"},
    {"seven", "CREATE TRIGGER t AFTER DELETE ON child BEGIN INSERT INTO log VALUES (seven(1)); END",
     "DELETE FROM child", "no such function: seven"},
    {"collate same", "", "INSERT INTO log SELECT 7 WHERE ''a'' = ''b'' COLLATE same",
     "no such collation sequence: same"}};

START_TEST(job_waits_for_a_runner_that_has_its_function)
{
    OK(define_seven((void *)needs[_i].function, sql));
    ask(needs[_i].setup);
    schedule(needs[_i].job_sql);
    work(NULL, NULL);
    ck_assert_ptr_nonnull(strstr(report, needs[_i].reason));
    ck_assert_ptr_nonnull(strstr(ask("SELECT error FROM job_list('j')"), needs[_i].reason));
    ck_assert_str_eq(ask(STATE), "scheduled 0");
    work(define_seven, needs[_i].function);
    ck_assert_str_eq(ask(STATE), "succeeded 1");
    ck_assert_str_eq(ask(LOGGED), "7");
}
END_TEST

START_TEST(replaced_builtin_does_not_hold_up_the_job)
{
    OK(define_seven(builtin, sql));
    schedule("INSERT INTO log VALUES (abs(-1)), (''abs'')");
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "1 abs");
}
END_TEST

static const char *const mistakes[] = {"SELECT sevn(1)", "DELETE FROM child", "SELECT seven",
                                       "SELECT * FROM seven"};

START_TEST(name_that_the_scheduler_lacks_fails_the_job)
{
    OK(define_seven(seven, sql));
    ask("CREATE TRIGGER t AFTER DELETE ON child BEGIN SELECT sevn(1); END");
    schedule(mistakes[_i]);
    work(NULL, NULL);
    ck_assert_str_eq(ask(STATE), "failed 1");
}
END_TEST

START_TEST(many_waiting_jobs_do_not_block_others)
{
    OK(define_seven(seven, sql));
    ask("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300) "
        "SELECT job_schedule('a' || i, json_object('in', '0s', 'sql', 'SELECT seven(1)')) FROM n");
    schedule("INSERT INTO log VALUES (1)");
    work(NULL, NULL);
    ck_assert_str_eq(ask(LOGGED), "1");
    ck_assert_str_eq(ask("SELECT count(*) FROM job_list() WHERE state = 'scheduled'"), "300");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("job settings");
    TCase *all = tcase_create("settings");

    tcase_set_timeout(all, 300);
    tcase_add_checked_fixture(all, set_up, tear_down);
    suite_add_tcase(suite, all);
    tcase_add_loop_test(all, job_has_the_setting_of_its_scheduler, 0, sizeof cases / sizeof *cases);
    tcase_add_loop_test(all, runner_supplies_what_the_scheduler_has_not_set, 0,
                        sizeof cases / sizeof *cases);
    tcase_add_loop_test(all, setting_ends_with_its_job, 0, sizeof cases / sizeof *cases);
    tcase_add_test(all, foreign_keys_are_on_if_either_connection_turns_them_on);
    tcase_add_test(all, replaced_builtin_does_not_hold_up_the_job);
    tcase_add_test(all, job_without_settings_has_those_of_its_runner);
    tcase_add_test(all, job_that_a_job_schedules_inherits_its_settings);
    tcase_add_test(all, repeated_definition_updates_only_the_settings);
    tcase_add_test(all, settings_last_as_long_as_their_job);
    tcase_add_test(all, job_with_an_unknown_setting_waits);
    tcase_add_loop_test(all, job_with_a_removed_setting_runs_with_a_warning, 0,
                        sizeof removed_settings / sizeof *removed_settings);
    tcase_add_test(all, scheduling_again_drops_a_removed_setting);
    tcase_add_test(all, settings_of_another_definition_are_ignored);
    tcase_add_test(all, job_with_a_stored_write_order_and_digits_follows_its_dialect);
    tcase_add_test(all, a_job_may_not_discard_messages);
    tcase_add_test(all, settings_give_no_rights);
    tcase_add_loop_test(all, a_job_is_stored_sql, 0, 2);
    tcase_add_loop_test(all, schema_is_untrusted_if_either_connection_says_so, 0, 2);
    tcase_add_loop_test(all, job_waits_for_a_runner_that_has_its_function, 0,
                        sizeof needs / sizeof *needs);
    tcase_add_loop_test(all, name_that_the_scheduler_lacks_fails_the_job, 0,
                        sizeof mistakes / sizeof *mistakes);
    tcase_add_test(all, many_waiting_jobs_do_not_block_others);
    return suite_run(suite);
}
